//go:build slow

package shops

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

const (
	apiKey   = "sk_test_shops"
	secret   = "whsec_dGhlIHNob3BzJyB0ZXN0cyBzaWduIHdpdGggdGhpcw=="
	patience = 90 * time.Second
)

// world is a shop, payonce and the simulated providers. payonce does its background work only when a test asks.
type world struct {
	// t is the running subtest, and owner the test that lasts as long as the world.
	t, owner  *testing.T
	program   program
	shop      *process.Server
	shopDB    *pgx.Conn
	payonce   *server.Server
	payonceDB *pgx.Conn
	// serve replaces payonce with a new server on the given database. address is where the shop reaches it.
	serve           func(*pgtest.DB)
	address, prefix string
	// api calls payonce as the shop's staff, without passing the gate.
	api       apiclient.Client
	gate      *gate
	simulator *pspsim.Simulator
	buyers    []*buyer

	simulatorURL string
}

func newWorld(t *testing.T, shop program) *world {
	t.Helper()
	db, shopDB := pgtest.Audited(t), pgtest.Empty(t)
	w := &world{t: t, owner: t, program: shop, shopDB: shopDB.Conn(t), gate: &gate{}}
	web := httptest.NewUnstartedServer(nil)
	address := "http://" + web.Listener.Addr().String()
	simulator, simulated := psptest.Simulate(t, pspsim.Options{NotifyURL: address, Buyer: pspsim.BuyerWaits})
	all, err := providers.Configured(psptest.Keys(t).Configure(simulated.URL, address), nil)
	require.NoError(t, err)
	require.NoError(t, apikeys.Store(t.Context(), db.Conn(t), apiKey, "shop", ""))
	listen, err := freeport.Address(t.Context())
	require.NoError(t, err)
	receiver, err := outbox.NewReceiver("http://"+listen+"/webhook", secret)
	require.NoError(t, err)
	instructions := readPage(t, shop.instructions())
	if flag := regexp.MustCompile(`--number-prefix (\w+)`).FindStringSubmatch(instructions); flag != nil {
		w.prefix = flag[1]
	}
	config := server.DefaultConfig()
	config.Webhooks, config.NumberPrefix = w.gate, w.prefix
	var current atomic.Pointer[server.Server]
	w.serve = func(db *pgtest.DB) {
		w.payonceDB = db.Conn(t)
		w.payonce, _ = servertest.New(t, db.AppURL, all, config, slog.New(slog.DiscardHandler))
		w.payonce.Recovery.WithListLag(0) // the simulator's lists are current
		w.payonce.Sender.SetEndpoints(outbox.Endpoints{"": receiver})
		w.api = servertest.NewClient(w.payonce.API, apiKey)
		current.Store(w.payonce)
	}
	w.serve(db)
	w.simulator, w.simulatorURL, w.address = simulator, simulated.URL, address
	web.Config.Handler = w.gate.wrap(http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		current.Load().API.ServeHTTP(response, r)
	}))
	web.Start()
	t.Cleanup(web.Close)
	t.Cleanup(w.gate.open)

	w.shop = &process.Server{
		Listen: listen, ProbePath: "/probe", StartTimeout: patience, LogFile: filepath.Join(t.TempDir(), "shop.log"),
		Env: []string{
			"PAYONCE_URL=" + address, "PAYONCE_API_KEY=" + apiKey, "PAYONCE_OUTBOX_SECRET=" + secret,
			"DATABASE_URL=" + shopDB.URL,
		},
	}
	shop.prepare(t, w.shop)
	w.startShop()
	t.Cleanup(func() {
		w.shop.Kill()
		if log := w.shop.ReadLog(); t.Failed() {
			t.Log(log[max(0, len(log)-3000):])
		}
	})
	pgtest.RunScript(t, w.shopDB, "SET search_path = shop, public")
	return w
}

// run runs a subtest in this world. After a failure the world's state is unknown, so the whole test ends.
func (w *world) run(name string, test func(t *testing.T)) {
	parent := w.t
	passed := parent.Run(name, func(t *testing.T) {
		w.t = t
		test(t)
	})
	if w.t = parent; !passed {
		parent.FailNow()
	}
}

func (w *world) startShop() { require.NoError(w.t, w.shop.Start(w.t.Context())) }

func (w *world) exec(db *pgx.Conn, sql string, args ...any) {
	w.t.Helper()
	_, err := db.Exec(w.t.Context(), sql, args...)
	require.NoError(w.t, err)
}

func (w *world) count(db *pgx.Conn, sql string, args ...any) (n int) {
	w.t.Helper()
	require.NoError(w.t, db.QueryRow(w.t.Context(), sql, args...).Scan(&n))
	return n
}

func (w *world) setStock(units int) { w.exec(w.shopDB, "UPDATE products SET stock = $1", units) }

func (w *world) readStock() int { return w.count(w.shopDB, "SELECT stock FROM products") }

// await polls a condition on the test's goroutine.
func (w *world) await(what string, condition func() bool) {
	w.t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(20 * time.Millisecond) {
		require.False(w.t, time.Now().After(deadline), "still waiting for: %s", what)
	}
}

// work ends all of payonce's pauses, runs its reconciler once, and sends its webhooks.
func (w *world) work() {
	w.t.Helper()
	w.exec(w.payonceDB, `
		UPDATE payments.movements SET due_at = now() WHERE due_at IS NOT NULL;
		UPDATE payments.returns SET due_at = now() WHERE due_at IS NOT NULL;
		UPDATE payments.outbox SET due_at = now() WHERE delivered_at IS NULL`)
	_, err := w.payonce.Reconciler.Once(w.t.Context())
	require.NoError(w.t, err)
	require.NoError(w.t, w.payonce.Sender.DeliverDue(w.t.Context()))
}

// settle lets payonce work until the shop has acknowledged every event, and no refund is left to make.
func (w *world) settle() {
	w.t.Helper()
	w.await("all events and refunds", func() bool {
		w.work()
		return w.count(w.payonceDB, `
			SELECT (SELECT count(*) FROM payments.outbox WHERE delivered_at IS NULL AND withdrawn_at IS NULL)
			     + (SELECT count(*) FROM payments.returns WHERE due_at IS NOT NULL)
			     + (SELECT count(*) FROM payments.movements
			         WHERE kind = 'refund' AND status NOT IN ('succeeded', 'failed'))`) == 0
	})
}

// requireRepeatsChangeNothing delivers every past event again, and lets every buyer reload the status page.
func (w *world) requireRepeatsChangeNothing() {
	w.t.Helper()
	ledger, shipments := w.simulator.Ledger(), w.count(w.shopDB, "SELECT count(*) FROM shipments")
	w.setStock(100)
	w.exec(w.payonceDB, "UPDATE payments.outbox SET delivered_at = NULL WHERE delivered_at IS NOT NULL")
	for _, b := range w.buyers {
		b.readState()
	}
	w.settle()
	require.Equal(w.t, ledger, w.simulator.Ledger())
	require.Equal(w.t, shipments, w.count(w.shopDB, "SELECT count(*) FROM shipments"))
	require.Equal(w.t, 100, w.readStock())
}

// sendEvent posts a webhook to the shop, and returns the response's status.
func (w *world) sendEvent(signingSecret string, at time.Time, body string) int {
	w.t.Helper()
	signer, err := standardwebhooks.NewWebhook(signingSecret)
	require.NoError(w.t, err)
	signature, err := signer.Sign("id", at, []byte(body))
	require.NoError(w.t, err)
	request, err := http.NewRequestWithContext(w.t.Context(), http.MethodPost, w.shop.URL()+"/webhook",
		strings.NewReader(body))
	require.NoError(w.t, err)
	request.Header = http.Header{
		"Content-Type": {"application/json"}, "Webhook-Id": {"id"}, "Webhook-Signature": {signature},
		"Webhook-Timestamp": {strconv.FormatInt(at.Unix(), 10)},
	}
	response, err := newConnections.RoundTrip(request)
	require.NoError(w.t, err)
	_, _ = io.Copy(io.Discard, response.Body)
	require.NoError(w.t, response.Body.Close())
	return response.StatusCode
}
