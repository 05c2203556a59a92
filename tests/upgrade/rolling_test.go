//go:build slow

package upgrade

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

var (
	rollFor = flag.Duration("for", 4*time.Second, "how long TestRollingRestart charges while servers are replaced")
	clients = flag.Int("clients", 4, "how many clients charge in TestRollingRestart")
)

// Two servers handle charges while their database is migrated again, and while they are replaced one by one.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	program := servertest.Build(t)
	r := startRolling(t, pgtest.New(t), program, program, "none")
	shopping, close := context.WithCancel(t.Context())
	defer close()
	var everybody sync.WaitGroup
	for i := range *clients {
		everybody.Go(func() { r.shop(t.Context(), shopping, i) })
	}
	time.Sleep(*rollFor / 4)
	t.Log(runCommand(t, r.db, r.newer, "migrate"))
	time.Sleep(*rollFor / 4)
	probe := call{Method: http.MethodPost, Path: "/v1/charges", Key: "probe", Body: describeCharge("probe")}
	got, err := probe.send(t.Context(), r.servers[0])
	require.NoError(t, err)
	require.Equal(t, http.StatusCreated, got.Status, "the server keeps charging")
	for i := range r.running {
		require.NoError(t, r.running[i].Stop())
		require.NoError(t, r.start(i, r.newer))
		time.Sleep(*rollFor / 8)
	}
	close()
	everybody.Wait()

	r.requireReplays()
	charged := map[string]int{}
	for _, entry := range r.simulator.Ledger() {
		if entry.Kind == "charge" {
			charged[entry.OutTradeNo]++
		}
	}
	for order, times := range charged {
		require.Equal(t, 1, times, "charges of order %s", order)
	}
	require.Len(t, charged, r.orders+1, "the orders and the probe")
	t.Logf("%d orders, %d answers, of which %d said: try again", r.orders, r.answers.Load(), r.busy.Load())
}

// rolling holds the servers and database of a rolling-upgrade test, and the results that its clients have seen.
type rolling struct {
	t               *testing.T
	db              *pgtest.DB
	simulator       *demoenv.Simulator
	released, newer string // the paths of the two payonce programs
	options         []demoenv.ServerOptions
	environment     []string // overrides the simulator's settings
	running         []*demoenv.Server

	servers       []string
	answers, busy atomic.Int64

	mu     sync.Mutex
	orders int
	faults []call
	stored []call
}

// startReleased starts two servers of the released version.
func startReleased(t *testing.T, release Release) *rolling {
	t.Helper()
	db, released := pgtest.Empty(t), releasedProgram(t, release)
	require.Contains(t, runCommand(t, db, released, "migrate"), fmt.Sprintf("schema version %d ", release.Schema))
	prefix := ""
	if release.Schema >= 43 { // Since 0.12.0, a new database needs this choice.
		prefix = "none"
	}
	return startRolling(t, db, released, servertest.Build(t), prefix)
}

// startRolling starts two servers of the program that has migrated the database. Their merchant gets the prefix,
// unless it is empty.
func startRolling(t *testing.T, db *pgtest.DB, released, newer, prefix string) *rolling {
	t.Helper()
	dir := folder(t)
	r := &rolling{
		t: t, db: db, released: released, newer: newer, options: make([]demoenv.ServerOptions, 2),
	}
	_, err := r.db.Conn(t).Exec(t.Context(), "SELECT payments.create_api_key(sha256($1), 'shop')", []byte(apiKey))
	require.NoError(t, err)

	keys, err := simulatorKeys()
	require.NoError(t, err)
	for i := range r.options {
		r.options[i] = demoenv.ServerOptions{Binary: r.released, Args: []string{"serve"}, Dir: dir, Name: "server-" + strconv.Itoa(i)}
		server, err := demoenv.NewServer(t.Context(), r.options[i])
		require.NoError(t, err)
		r.options[i].Address = server.Address()
		r.servers = append(r.servers, server.URL())
	}
	r.simulator, err = demoenv.NewSimulator(t.Context(), keys, r.servers[0])
	require.NoError(t, err)
	t.Cleanup(r.simulator.Close)
	if queryStrings(t, db.Conn(t), "SELECT extname::text FROM pg_extension ORDER BY 1")[0] == "citus" {
		r.environment = append(r.environment, "PAYONCE_MERCHANTS="+r.listMerchant(dir, prefix))
	} else if prefix != "" {
		r.environment = append(r.environment, "PAYONCE_NUMBER_PREFIX="+prefix)
	}
	r.running = make([]*demoenv.Server, len(r.options))
	for i := range r.running {
		require.NoError(t, r.start(i, r.released))
	}
	return r
}

// listMerchant writes a merchants file, because a cluster refuses the charges of an unlisted merchant.
func (r *rolling) listMerchant(dir, prefix string) (path string) {
	accounts := map[string]map[string]string{"alipay": {}, "wechat": {}, "stripe": {}, "2c2p": {}}
	for _, variable := range r.simulator.Environment(r.servers[0]) {
		name, value, _ := strings.Cut(strings.TrimPrefix(variable, "PAYONCE_"), "=")
		provider, key, _ := strings.Cut(strings.ToLower(name), "_")
		if key == "notify_url" {
			value += "/shop"
		}
		accounts[provider][key] = value
	}
	merchant := map[string]any{"providers": accounts}
	if prefix != "" {
		merchant["number_prefix"] = prefix
	}
	file, err := yaml.Marshal(map[string]any{"merchants": map[string]any{"shop": merchant}})
	require.NoError(r.t, err)
	path = filepath.Join(dir, "merchants.yaml")
	require.NoError(r.t, os.WriteFile(path, file, 0o600))
	return path
}

// start starts a program as server number i. With --auto-migrate, it connects as the owner.
func (r *rolling) start(i int, program string, flags ...string) error {
	url := r.db.AppURL
	if slices.Contains(flags, "--auto-migrate") {
		url = r.db.URL
	}
	r.options[i].Binary, r.options[i].Args = program, append([]string{"serve"}, flags...)
	r.options[i].Environment = append(r.simulator.Environment(r.servers[i]), "PAYONCE_DATABASE_URL="+url)
	if slices.ContainsFunc(r.environment, func(v string) bool { return strings.HasPrefix(v, "PAYONCE_MERCHANTS=") }) {
		r.options[i].Environment = []string{"PAYONCE_DATABASE_URL=" + url}
	}
	r.options[i].Environment = append(r.options[i].Environment, r.environment...)
	var err error
	r.running[i], err = demoenv.NewServer(r.t.Context(), r.options[i])
	require.NoError(r.t, err)
	r.t.Cleanup(r.running[i].Kill)
	return r.running[i].Start(r.t.Context())
}

// requireReplays requires that every request so far got its status, and that every key replays its response.
func (r *rolling) requireReplays() {
	r.t.Helper()
	r.mu.Lock()
	faults, stored := slices.Clone(r.faults), slices.Clone(r.stored)
	r.mu.Unlock()
	require.Empty(r.t, faults)
	for _, first := range stored {
		again, err := first.send(r.t.Context(), r.servers[rand.IntN(2)])
		require.NoError(r.t, err)
		require.Equal(r.t, first.Answer, again, first.Key)
	}
}

func describeCharge(order string) string {
	return fmt.Sprintf(`{"order_id":%q,"provider":"stripe","payment_method":"pm_card_visa","amount":1000,"currency":"USD","subject":"Tea"}`, order)
}

// shop charges one order after another, reads each back, and refunds some of them.
func (r *rolling) shop(ctx, open context.Context, client int) {
	for n := 0; open.Err() == nil; n++ {
		order := fmt.Sprintf("client%dorder%d", client, n)
		r.mu.Lock()
		r.orders++
		r.mu.Unlock()
		r.insist(ctx, http.MethodPost, "/v1/charges", "charge-"+order, http.StatusCreated, describeCharge(order))
		r.insist(ctx, http.MethodGet, "/v1/orders/"+order, "", http.StatusOK, "")
		if n%3 == 0 {
			r.insist(ctx, http.MethodPost, "/v1/refunds", "refund-"+order, http.StatusCreated, fmt.Sprintf(
				`{"order_id":%q,"refund_id":"r%s","amount":300}`, order, order))
		}
	}
}

// insist sends a request to random servers until it gets a response that does not ask for a retry. If that response
// does not have the wanted status, it is added to r.faults. It returns the response's body.
func (r *rolling) insist(ctx context.Context, method, path, key string, want int, body string) string {
	c := call{Method: method, Path: path, Key: key, Body: body}
	for ctx.Err() == nil {
		got, err := c.send(ctx, r.servers[rand.IntN(len(r.servers))])
		if err != nil { // the server is being replaced, so try another, as a load balancer would
			time.Sleep(10 * time.Millisecond)
			continue
		}
		r.answers.Add(1)
		if got.RetryAfter != "" && (got.Status == http.StatusServiceUnavailable || got.Status == http.StatusConflict) {
			r.busy.Add(1)
			time.Sleep(50 * time.Millisecond)
			continue
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if c.Answer = got; got.Status != want {
			r.faults = append(r.faults, c)
		} else if key != "" {
			r.stored = append(r.stored, c)
		}
		return got.Body
	}
	return ""
}
