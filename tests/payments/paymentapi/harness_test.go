package paymentapi_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/payments/reconciler"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func TestMain(m *testing.M) { pgtest.Main(m, databases) }

var databases = &pgtest.Lender{OpenApp: func(ctx context.Context, url string) (*pgxpool.Pool, error) {
	return server.OpenPool(ctx, url, server.DefaultConfig())
}}

const (
	apiKey      = "sk_test_merchant"
	otherAPIKey = "sk_test_other_merchant"
)

// harness is the API with its own database and simulator.
type harness struct {
	t     *testing.T
	api   *httptest.Server
	sim   *httptest.Server
	owner *pgxpool.Pool
	pool  *pgxpool.Pool // the API's

	simulator  *pspsim.Simulator
	served     *server.Server
	handler    *api.API
	service    *payments.Service
	reconciler *reconciler.Reconciler
}

// shortLease is for tests that wait for a lease to expire. It is the shortest that a service accepts, and
// long enough for a provider's response on a slow machine.
var shortLease = payments.Policy{Lease: 13 * time.Second, TTL: time.Hour, EventTTL: time.Hour, Deadline: 3 * time.Second}

// option changes how the API is set up for one test.
type option func(*setupOptions)

type setupOptions struct {
	config server.Config
	wrap   func(psp.Provider) psp.Provider
	sim    pspsim.Options

	simKeys func() (*pspsim.Keys, error)
	// apiKeys replaces the keys that the API has for the providers.
	apiKeys *pspsim.Keys
	log     *slog.Logger
	// undescribed means that the test sends requests that openapi.yaml does not describe.
	undescribed bool
	// seen is called with each request that reaches the simulator.
	seen func(*http.Request)
}

// withNotifications makes the simulator send its webhooks to the API by itself, as providers do.
func withNotifications() option {
	return func(o *setupOptions) { o.sim.Quiet = false }
}

// withSimulatorKeys gives the simulator other keys than the API has.
func withSimulatorKeys(keys func() (*pspsim.Keys, error)) option {
	return func(o *setupOptions) { o.simKeys = keys }
}

func withProvider(wrap func(psp.Provider) psp.Provider) option {
	return func(o *setupOptions) { o.wrap = wrap }
}

// only wraps one provider.
func only(name string, wrap func(psp.Provider) psp.Provider) func(psp.Provider) psp.Provider {
	return func(p psp.Provider) psp.Provider {
		if p.Name() != name {
			return p
		}
		return wrap(p)
	}
}

func withLimits(limits payments.Policy) option {
	return func(o *setupOptions) { o.config.Policy = limits }
}

// setup sets the API up on a borrowed database. A test that traces, measures or disturbs the API's connections needs setupAlone.
func setup(t *testing.T, options ...option) *harness {
	t.Helper()
	loan := databases.Borrow(t)
	return assemble(t, loan.Owner, loan.App, applyOptions(options))
}

// setupAlone sets the API up on a new database, with new connections.
func setupAlone(t *testing.T, options ...option) *harness {
	t.Helper()
	db := pgtest.Audited(t)
	return setupOn(t, db.URL, db.AppURL, options...)
}

// setupOn sets the API up on a migrated database: the API connects as a role
// that has no more than payonce_app.
func setupOn(t *testing.T, ownerURL, appURL string, options ...option) *harness {
	t.Helper()
	o := applyOptions(options)
	owner, err := pgxpool.New(t.Context(), ownerURL)
	require.NoError(t, err)
	t.Cleanup(owner.Close)
	pool, err := server.OpenPool(t.Context(), appURL, o.config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return assemble(t, owner, pool, o)
}

func applyOptions(options []option) setupOptions {
	o := setupOptions{
		config: server.DefaultConfig(),
		wrap:   func(p psp.Provider) psp.Provider { return p },
		sim:    pspsim.Options{Quiet: true},
		log:    slog.New(slog.DiscardHandler),
		seen:   func(*http.Request) {},
	}
	o.config.AutoRefund = false // An extra payment then stays visible as a case. withAutoRefund restores the default.
	for _, option := range options {
		option(&o)
	}
	return o
}

func assemble(t *testing.T, owner, pool *pgxpool.Pool, o setupOptions) *harness {
	t.Helper()
	ctx := t.Context()
	require.NoError(t, apikeys.Store(ctx, owner, apiKey, "merchant", ""))
	require.NoError(t, apikeys.Store(ctx, owner, otherAPIKey, "other", ""))

	keys, err := pspsim.SharedKeys()
	require.NoError(t, err)
	web := httptest.NewUnstartedServer(nil)
	address := "http://" + web.Listener.Addr().String()
	o.sim.Keys, o.sim.NotifyURL = keys, address
	if o.simKeys != nil {
		o.sim.Keys, err = o.simKeys()
		require.NoError(t, err)
	}
	simulator := pspsim.New(o.sim)
	simulated := simulator.Handler()
	sim := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		o.seen(r)
		simulated.ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		simulator.Close()
		sim.Close()
	})
	all, err := providers.Configured(cmp.Or(o.apiKeys, keys).Configure(sim.URL, address), o.config.Tracing.Client())
	require.NoError(t, err)
	for i := range all {
		all[i] = o.wrap(all[i])
	}

	h := &harness{t: t, api: web, sim: sim, simulator: simulator, owner: owner, pool: pool}
	h.served = servertest.NewOn(t, pool, all, o.config, o.log)
	h.service, h.reconciler, h.handler = h.served.Service, h.served.Reconciler, h.served.API
	web.Config.Handler = h.handler
	if !o.undescribed {
		web.Config.Handler = conforming(t, h.handler)
	}
	web.Config.Handler = servertest.AddMetrics(o.config.Tracing.Handler(web.Config.Handler), h.served)
	web.Start()
	t.Cleanup(web.Close)
	return h
}

// connected opens all of the API's database connections and caches the API key. On a slow machine,
// concurrent requests would otherwise time out while they wait for that.
func (h *harness) connected() {
	h.t.Helper()
	var all []*pgxpool.Conn
	for range h.pool.Config().MaxConns {
		conn, err := h.pool.Acquire(h.t.Context())
		require.NoError(h.t, err)
		all = append(all, conn)
	}
	for _, conn := range all {
		conn.Release()
	}
	require.Equal(h.t, http.StatusNotFound, h.get("/v1/orders/none").status)
}

// answer is a response, read to its end.
type answer struct {
	status int
	header http.Header
	body   string
}

func (a answer) replayed() bool { return a.header.Get("Idempotency-Replayed") == "true" }

func (a answer) field(t *testing.T, name string) any {
	t.Helper()
	var object map[string]any
	require.NoError(t, json.Unmarshal([]byte(a.body), &object), a.body)
	return object[name]
}

// send sends one request; header values replace the usual ones, an empty one
// removes it.
func (h *harness) send(ctx context.Context, method, path, body string, header http.Header) (answer, error) {
	client := apiclient.Client{URL: h.api.URL, HTTP: h.api.Client(), Header: apiclient.JSON.Clone()}
	client.Header.Set("Authorization", "Bearer "+apiKey)
	maps.Copy(client.Header, header)
	got := client.Send(ctx, method, path, "", body)
	return answer{status: got.Status, header: got.Header, body: got.Body}, got.Err
}

func (h *harness) get(path string) answer {
	h.t.Helper()
	got, err := h.send(h.t.Context(), http.MethodGet, path, "", nil)
	require.NoError(h.t, err)
	return got
}

func chargeBody(orderID string, amount int) string {
	return fmt.Sprintf(`{"order_id":%q,"provider":"alipay","amount":%d,"currency":"CNY","subject":"Tea"}`, orderID, amount)
}

func key(value string) http.Header { return http.Header{"Idempotency-Key": {value}} }

func (h *harness) charge(idempotencyKey, body string) answer {
	h.t.Helper()
	return h.post("/v1/charges", idempotencyKey, body)
}

// arm makes the simulator's next calls of op fail.
func (h *harness) arm(op, fault string, times int) {
	h.t.Helper()
	h.armWith(map[string]any{"provider": "alipay", "op": op, "fault": fault, "times": times})
}

func (h *harness) armWith(fault map[string]any) {
	h.t.Helper()
	h.tellSim("/faults", fault, &struct{}{})
}

// acknowledgement is the API's response to a webhook.
type acknowledgement struct {
	Status      int    `json:"status"`
	ContentType string `json:"content_type"`
	Body        string `json:"body"`
	Error       string `json:"error"`
}

func (a acknowledgement) accepted() bool { return a.Status == http.StatusOK && a.Body == "success" }

// notify makes the simulator send one webhook several times.
func (h *harness) notify(orderID, event string, times int, parallel bool) []acknowledgement {
	h.t.Helper()
	return h.notifyFor("alipay", orderID, event, times, parallel)
}

// notifyFor is notify for any provider.
func (h *harness) notifyFor(provider, orderID, event string, times int, parallel bool) []acknowledgement {
	h.t.Helper()
	var told struct {
		Acknowledgements []acknowledgement `json:"acknowledgements"`
	}
	h.tellSim("/notify", map[string]any{
		"provider": provider, "out_trade_no": orderID, "event": event, "times": times, "parallel": parallel,
	}, &told)
	require.Len(h.t, told.Acknowledgements, times)
	for i, one := range told.Acknowledgements {
		if parallel && one.Status == http.StatusServiceUnavailable { // it conflicted with the other deliveries, so send it again, as providers do
			told.Acknowledgements[i] = h.notifyFor(provider, orderID, event, 1, false)[0]
		}
	}
	return told.Acknowledgements
}

// notifyOnce sends one webhook, which must be acknowledged.
func (h *harness) notifyOnce(orderID, event string) {
	h.t.Helper()
	told := h.notify(orderID, event, 1, false)
	require.True(h.t, told[0].accepted(), "%s: %+v", event, told[0])
}

// told applies a webhook directly, for events that the simulator does not send.
func (h *harness) told(provider string, n psp.Notification) {
	h.t.Helper()
	effect, err := h.service.ApplyNotification(h.t.Context(), "", provider, n)
	require.NoError(h.t, err)
	require.True(h.t, effect.Acknowledged(), effect)
}

func fen(amount int64) money.Money { return money.Money{Amount: amount, Currency: "CNY"} }

func (h *harness) tellSim(path string, tell, into any) {
	h.t.Helper()
	body, err := json.Marshal(tell)
	require.NoError(h.t, err)
	psptest.Control(h.t, h.sim.URL+path, string(body), into)
}

// sum reads one number from the database.
func (h *harness) sum(sql string, args ...any) int {
	h.t.Helper()
	var n int
	require.NoError(h.t, h.owner.QueryRow(h.t.Context(), sql, args...).Scan(&n))
	return n
}

// countLockWaits counts the sessions that wait for a lock, including those on the workers of Citus.
func (h *harness) countLockWaits() int {
	h.t.Helper()
	const count = "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()"
	return h.sum(count) + h.sum("SELECT coalesce(sum(n::int), 0) FROM payments.run_on_workers($1) AS n", count)
}

// orderStatus is the status of an order as its merchant sees it.
func (h *harness) orderStatus(orderID string) string {
	h.t.Helper()
	return h.get("/v1/orders/"+orderID).field(h.t, "status").(string)
}

// reconcile runs the reconciler once over all unresolved attempts, whether or not they are due.
func (h *harness) reconcile() []payments.Inquiry {
	h.t.Helper()
	h.exec("UPDATE payments.movements SET due_at = now() WHERE due_at IS NOT NULL")
	found, err := h.reconciler.Once(h.t.Context())
	require.NoError(h.t, err)
	return found
}

// holderDies expires all leases, as if their holders had died, and lets the in-flight windows of their
// requests pass.
func (h *harness) holderDies() {
	h.t.Helper()
	h.exec("UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE completed_at IS NULL")
	h.timePasses()
}

// timePasses backdates every request to a provider, so that none can still be in flight.
func (h *harness) timePasses() {
	h.t.Helper()
	h.exec("UPDATE payments.movements SET " + pgtest.Backdate("25 hours", "sent_at"))
}

// stopResends puts the refunds into the state that they reach after a day of resends. The reconciler then only queries
// them.
func (h *harness) stopResends() {
	h.t.Helper()
	h.exec("UPDATE payments.movements SET inquiries = 36 WHERE kind = 'refund'")
}

// endRefundInterval lets the provider's interval between two refunds pass.
func (h *harness) endRefundInterval() {
	h.t.Helper()
	h.exec("UPDATE payments.movements SET " + pgtest.Backdate("1 minute", "updated_at") + " WHERE kind = 'refund'")
}

// later backdates all orders and charges, as if the given time had passed.
func (h *harness) later(passed string) {
	h.t.Helper()
	h.exec("UPDATE payments.movements SET " + pgtest.Backdate(passed, "created_at", "payable_until"))
	h.exec("UPDATE payments.orders SET " + pgtest.Backdate(passed, "expires_at", "due_at"))
}

func (h *harness) exec(sql string, args ...any) {
	h.t.Helper()
	_, err := h.owner.Exec(h.t.Context(), sql, args...)
	require.NoError(h.t, err)
}

// execOnEachNode is exec for the recovery state, which each Citus worker keeps for itself.
func (h *harness) execOnEachNode(sql string) {
	h.t.Helper()
	h.exec(sql)
	h.exec("SELECT payments.run_on_workers($1)", sql)
}

// stock sets the quantity on hand of a SKU.
func (h *harness) stock(sku string, onHand int) {
	h.t.Helper()
	_, err := h.owner.Exec(h.t.Context(), "SELECT payments.set_stock($1, $2)", sku, onHand)
	require.NoError(h.t, err)
}

func (h *harness) post(path, idempotencyKey, body string) answer {
	h.t.Helper()
	got, err := h.send(h.t.Context(), http.MethodPost, path, body, key(idempotencyKey))
	require.NoError(h.t, err)
	return got
}

// ofOrder reports whether a merchant reference belongs to an order: it is the order ID, with or without a
// suffix.
func ofOrder(number, orderID string) bool {
	rest, begins := strings.CutPrefix(number, orderID)
	return begins && regexp.MustCompile(`^([_-]?[a-z2-7]{6})?$`).MatchString(rest)
}

// charges counts an order's charges in the simulator's ledger.
func (h *harness) charges(orderID string) int {
	h.t.Helper()
	var ledger []struct {
		OutTradeNo string `json:"out_trade_no"`
		Kind       string `json:"kind"`
	}
	h.readSim("/ledger", &ledger)
	count := 0
	for _, entry := range ledger {
		if ofOrder(entry.OutTradeNo, orderID) && entry.Kind == "charge" {
			count++
		}
	}
	return count
}

func (h *harness) readSim(path string, into any) {
	h.t.Helper()
	got := apiclient.Client{HTTP: h.sim.Client()}.Get(h.t.Context(), h.sim.URL+path)
	require.NoError(h.t, json.Unmarshal([]byte(got.Body), into), got)
}

// keyState is the state of an idempotency key, or empty when there is none.
func (h *harness) keyState(idempotencyKey string) string {
	h.t.Helper()
	var state string
	err := h.owner.QueryRow(h.t.Context(),
		"SELECT coalesce((SELECT state FROM guard.inspect('merchant', $1)), '')", idempotencyKey).Scan(&state)
	require.NoError(h.t, err)
	return state
}

func (h *harness) countKeys() int {
	h.t.Helper()
	return h.sum("SELECT count(*) FROM guard.idempotency_keys")
}

// gate returns the channels at which a held provider waits. They are released at the end of the test at the
// latest, so that a failed test does not hang.
func gate(t *testing.T) (running, release chan struct{}, letGo func()) {
	t.Helper()
	running, release = make(chan struct{}), make(chan struct{})
	letGo = sync.OnceFunc(func() { close(release) })
	t.Cleanup(letGo)
	return running, release, letGo
}

// reached waits until the provider is called, or fails with the response if the request ended first.
func reached(t *testing.T, running <-chan struct{}, first <-chan answer) {
	t.Helper()
	select {
	case <-running:
	case got := <-first:
		t.Fatalf("the charge never reached the provider: %+v", got)
	}
}
