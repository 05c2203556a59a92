//go:build slow

// Package failover_test runs payonce's programs on a primary whose synchronous standby stops, restarts, and is then
// promoted.
package failover_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/replication"
	"github.com/payonce/payonce/internal/testkit/servertest"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const each = 10

// world runs `payonce serve` and `payonce proxy` on a PostgreSQL primary that has one synchronous standby.
type world struct {
	t         *testing.T
	primary   *pgtest.Instance
	standby   *localpg.Cluster
	server    *demoenv.Server
	proxy     *demoenv.Server
	simulator *pspsim.Simulator
	simURL    string

	mu sync.Mutex
	// worked counts how often the proxied service executed each request.
	worked map[string]int
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, worked: map[string]int{}}
	settings := map[string]string{"max_connections": "300", "shared_preload_libraries": ""}
	w.primary = pgtest.Server(t, pgtest.Durable(), pgtest.WithSetting("shared_preload_libraries", ""))
	db := w.primary.New(t)
	require.NoError(t, apikeys.Store(t.Context(), db.Conn(t), "sk_test", "merchant", ""))
	_, err := db.Conn(t).Exec(t.Context(), testenv.ShortenLostRefundWaitSQL)
	require.NoError(t, err)
	dir, remove, err := demoenv.Folder("")
	require.NoError(t, err)
	t.Cleanup(func() { _ = remove() })
	w.standby, err = w.primary.Replicate(t.Context(), "standby", "", localpg.Options{DataDir: dir, Settings: settings})
	require.NoError(t, err)
	t.Cleanup(func() { _ = w.standby.Stop(context.Background()) })
	require.NoError(t, replication.Await(t.Context(), w.primary, "standby"))
	// Turn the standby wait off, so that the databases can be dropped.
	t.Cleanup(func() { _ = replication.Await(context.Background(), w.primary, "") })

	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	simulator, simulated := psptest.Simulate(t, pspsim.Options{Quiet: true, NotifyURL: "http://" + address})
	w.simulator, w.simURL = simulator, simulated.URL
	service := httptest.NewServer(http.HandlerFunc(func(answer http.ResponseWriter, r *http.Request) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.worked[r.Header.Get("Idempotency-Key")]++
		answer.WriteHeader(http.StatusCreated)
	}))
	t.Cleanup(service.Close)

	// Put both the primary and the standby in the URL. Make the pool large enough for all requests at once, so that a
	// blocked request is waiting for the standby and not for a free connection.
	at, err := url.Parse(db.AppURL)
	require.NoError(t, err)
	at.Host += "," + w.standby.Address()
	query := at.Query()
	query.Set("pool_max_conns", "80")
	at.RawQuery = query.Encode()

	binary := servertest.Build(t)
	start := func(name string, args ...string) *demoenv.Server {
		options := demoenv.ServerOptions{
			Binary: binary, Args: append([]string{name}, args...),
			Environment: []string{"PAYONCE_DATABASE_URL=" + at.String()},
		}
		if name == "serve" {
			options.Address = address
			for variable, value := range psptest.Keys(t).Environment(w.simURL, "http://"+address) {
				options.Environment = append(options.Environment, variable+"="+value)
			}
		}
		return servertest.Start(t, options)
	}
	w.server = start("serve", "--number-prefix", "none", "--lease", "14s", "--provider-deadline", "4s")
	routes := filepath.Join(t.TempDir(), "routes.yaml")
	const routesFile = "{service: upstream, defaults: {scope: 'header:Authorization'}}"
	require.NoError(t, os.WriteFile(routes, []byte(routesFile), 0o600))
	w.proxy = start("proxy", "--upstream", service.URL, "--routes", routes)
	return w
}

func (w *world) post(to, key, body string) (status int, read string) {
	got := apiclient.Client{APIKey: "sk_test"}.Post(w.t.Context(), to, key, body)
	return got.Status, got.Body
}

// notify sends a payment's webhook once, and returns the server's response.
func (w *world) notify(order string) (status int, read string) {
	_, body := w.post(w.simURL+"/notify", "", fmt.Sprintf(
		`{"provider":"alipay","out_trade_no":%q,"event":"paid","times":1}`, order))
	var told struct {
		Acknowledgements []struct{ Status int }
	}
	if json.Unmarshal([]byte(body), &told) != nil || len(told.Acknowledgements) != 1 {
		return 0, body
	}
	return told.Acknowledgements[0].Status, body
}

// moved counts an order's entries of one kind, such as "refund", in the providers' ledger.
func (w *world) moved(order, kind string) int {
	n := 0
	for _, entry := range w.simulator.Ledger() {
		if entry.OutTradeNo == order && entry.Kind == kind {
			n++
		}
	}
	return n
}

// request is a test request that is retried until it succeeds.
type request struct {
	name string
	send func() (int, string)
	// done returns how many times the request's work was done.
	done func() int
	// before is the value of done() from before the test stopped the standby.
	before int
}

func charge(order, provider string) string {
	method := ""
	if provider == "stripe" {
		method = `"payment_method":"pm_card_visa",`
	}
	return fmt.Sprintf(`{"order_id":%q,"provider":%q,%s"amount":1000,"currency":"CNY","subject":"Tea"}`, order, provider, method)
}

// requests creates a few requests of each kind, with the orders that they need.
func (w *world) requests(series string) []request {
	w.t.Helper()
	charges := w.server.URL() + "/v1/charges"
	begin := func(order, provider string) {
		require.Eventually(w.t, func() bool {
			status, _ := w.post(charges, order, charge(order, provider))
			return status == http.StatusCreated
		}, time.Minute, 100*time.Millisecond, order)
	}
	var all []request
	for i := range each {
		name := func(kind string) string { return fmt.Sprintf("%s%s%d", series, kind, i) }
		anew, again, refund, notified, proxied := name("charge"), name("replay"), name("refund"), name("notified"), name("proxied")
		begin(again, "stripe")
		begin(refund, "stripe")
		begin(notified, "alipay")
		all = append(all,
			request{anew, func() (int, string) { return w.post(charges, anew, charge(anew, "stripe")) },
				func() int { return w.moved(anew, "charge") }, 0},
			request{again, func() (int, string) { return w.post(charges, again, charge(again, "stripe")) },
				func() int { return w.moved(again, "charge") }, 1},
			request{refund, func() (int, string) {
				return w.post(w.server.URL()+"/v1/refunds", refund+"r", fmt.Sprintf(`{"order_id":%q,"amount":1000}`, refund))
			}, func() int { return w.moved(refund, "refund") }, 0},
			request{notified, func() (int, string) { return w.notify(notified) },
				func() int { return w.moved(notified, "charge") }, 1},
			request{proxied, func() (int, string) { return w.post(w.proxy.URL()+"/orders", proxied, "{}") },
				func() int {
					w.mu.Lock()
					defer w.mu.Unlock()
					return w.worked[proxied]
				}, 0},
		)
	}
	return all
}

// together runs a step for all requests at the same time.
func together(all []request, step func(request)) {
	var running sync.WaitGroup
	for _, r := range all {
		running.Go(func() { step(r) })
	}
	running.Wait()
}

// rejected sends each request twice while the standby is down, and checks that it is refused.
func (w *world) rejected(all []request) {
	w.t.Helper()
	for _, try := range []string{"first", "second"} {
		together(all, func(r request) {
			status, body := r.send()
			assert.Equal(w.t, http.StatusServiceUnavailable, status, "%s, %s try: %s", r.name, try, body)
			assert.Equal(w.t, r.before, r.done(), "%s: money moved", r.name)
		})
	}
	require.False(w.t, w.t.Failed())
}

// succeed retries each request until it succeeds, and checks that its work was done once. Only a few are sent at a time:
// after a promotion, each one makes the simulator sign a dozen responses, which must all arrive within the look-up's
// timeout.
func (w *world) succeed(all []request) {
	w.t.Helper()
	sending := make(chan struct{}, 2)
	together(all, func(r request) {
		sending <- struct{}{}
		defer func() { <-sending }()
		assert.EventuallyWithT(w.t, func(t *assert.CollectT) {
			status, body := r.send()
			assert.Contains(t, []int{http.StatusCreated, http.StatusOK}, status, body)
		}, 5*time.Minute, time.Second, "%s", r.name)
		assert.Equal(w.t, 1, r.done(), r.name)
	})
}

// While the synchronous standby is down, nothing is charged, refunded, acknowledged, replayed or forwarded, however
// often it is retried. Afterwards each request takes effect once, even if the standby has been promoted. This covers
// the fault patterns FF-33 and FF-34.
func TestNothingRestsOnWhatTheStandbyDoesNotHave(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	returning, failing := w.requests("a"), w.requests("b")
	require.NoError(t, w.standby.Stop(t.Context()))
	w.rejected(returning)
	require.NoError(t, w.standby.Restart(t.Context()))
	w.succeed(returning)

	require.NoError(t, w.standby.Stop(t.Context()))
	w.rejected(failing)
	w.primary.Kill()
	require.NoError(t, w.standby.Restart(t.Context()))
	require.NoError(t, replication.Promote(t.Context(), w.standby))
	w.succeed(failing)
}
