//go:build slow

package growth

import (
	"context"
	_ "embed"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/console"
	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

//go:embed multiply.sql
var multiplySQL string

// The merchant "shop" has every kind of order, "plain" only paid ones, and "small" no history. A merchant's API key is
// its name with a prefix.
var merchants = []string{"shop", "plain", "small"}

// shop is a server with its console, its providers and a database of its own.
type shop struct {
	t         *testing.T
	conn      *pgx.Conn
	served    *server.Server
	console   *console.Console
	app       *pgxpool.Pool
	owner     *pgxpool.Pool
	scans     scanCounter
	url       string
	simulator string
	made      int
}

func openShop(t *testing.T) *shop {
	ctx, db := t.Context(), pgtest.Unused(t)
	s := &shop{t: t, conn: db.Conn(t)}
	s.forEachTable("ALTER TABLE %s SET (autovacuum_enabled = false)")
	for _, merchant := range merchants {
		require.NoError(t, apikeys.Store(ctx, s.conn, "sk_test_"+merchant, merchant, ""))
	}
	routes := http.NewServeMux()
	web := httptest.NewServer(routes)
	t.Cleanup(web.Close)
	_, simulator := psptest.Simulate(t, pspsim.Options{Quiet: true, NotifyURL: web.URL})
	s.url, s.simulator = web.URL, simulator.URL
	all, err := providers.Configured(psptest.Keys(t).Configure(s.simulator, s.url), http.DefaultClient)
	require.NoError(t, err)
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	s.served, s.app = servertest.New(t, db.AppURL+"&pool_max_conns=2", all, server.DefaultConfig(), log)

	config, err := pgxpool.ParseConfig(db.URL + "&pool_max_conns=1")
	require.NoError(t, err)
	config.ConnConfig.Tracer = &s.scans
	s.owner, err = pgxpool.NewWithConfig(ctx, config)
	require.NoError(t, err)
	t.Cleanup(s.owner.Close)
	s.console, err = s.served.NewConsole(ctx, s.owner, console.Access{
		UserHeader: "X-User", TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
		Operators: []string{"ann"},
	})
	require.NoError(t, err)
	routes.Handle("/", servertest.AddMetrics(s.served.API, s.served))
	routes.Handle(console.Root, s.console)
	routes.Handle(console.Root+"/", s.console)
	routes.HandleFunc("/endpoint", func(http.ResponseWriter, *http.Request) {})
	return s
}

func (s *shop) exec(sql string, args ...any) {
	s.t.Helper()
	_, err := s.conn.Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err, sql)
}

func (s *shop) read(sql string) (text string) {
	s.t.Helper()
	require.NoError(s.t, s.conn.QueryRow(s.t.Context(), "SELECT ("+sql+")::text").Scan(&text), sql)
	return text
}

func (s *shop) forEachTable(statement string) {
	s.exec(`DO $$ DECLARE v regclass; BEGIN
		FOR v IN SELECT relid FROM pg_stat_user_tables LOOP EXECUTE format('` + statement + `', v); END LOOP; END $$`)
}

// name returns an unused ID.
func (s *shop) name() string {
	s.made++
	return fmt.Sprintf("o%03d", s.made)
}

// send makes a request of the API or the console, which must succeed.
func (s *shop) send(merchant, method, path, body string) string {
	s.t.Helper()
	client := apiclient.Client{URL: s.url, APIKey: "sk_test_" + merchant, Header: apiclient.JSON.Clone()}
	client.Header.Set("X-User", "ann")
	key := ""
	if method != http.MethodGet {
		key = "key-" + s.name()
	}
	got := client.Send(s.t.Context(), method, path, key, body)
	require.Equal(s.t, 2, got.Status/100, "%s %s: %.2000s", method, path, got)
	return got.Body
}

func (s *shop) post(path, body string) { s.send("shop", http.MethodPost, path, body) }

// The ways to pay. A card is charged at once, and a QR code waits for its buyer.
const (
	card = `"provider":"stripe","payment_method":"pm_card_visa"`
	code = `"provider":"alipay","method":"precreate"`
)

func (s *shop) charge(merchant, order, way string) string {
	s.send(merchant, http.MethodPost, "/v1/charges", fmt.Sprintf(
		`{"order_id":%q,%s,"amount":1000,"currency":"CNY","subject":"Tea","metadata":{"cart":"c1"}}`, order, way))
	return order
}

func (s *shop) pay() string { return s.charge("shop", s.name(), card) }

func (s *shop) create() string {
	order := s.name()
	s.post("/v1/orders", fmt.Sprintf(
		`{"order_id":%q,"amount":1000,"currency":"CNY","items":[{"sku":"tea","quantity":1}]}`, order))
	return order
}

func (s *shop) refund(order string, amount int) {
	s.post("/v1/refunds", fmt.Sprintf(`{"order_id":%q,"refund_id":"r%[1]s","amount":%d}`, order, amount))
}

// report makes Alipay report that the order is paid.
func (s *shop) report(order string) {
	psptest.Control(s.t, s.simulator+"/notify",
		fmt.Sprintf(`{"provider":"alipay","out_trade_no":%q,"event":"paid"}`, order), nil)
}

// dispute makes the buyer's bank act, and the server learn of it.
func (s *shop) dispute(order string, actions ...string) {
	for _, action := range actions {
		psptest.Control(s.t, s.simulator+"/buyer",
			fmt.Sprintf(`{"provider":"stripe","out_trade_no":%q,"action":%q}`, order, action), nil)
		s.served.Reconciler.CheckDisputes(s.t.Context(), 0)
	}
}

func (s *shop) reconcile() {
	_, err := s.served.Reconciler.Once(s.t.Context())
	require.NoError(s.t, err)
}

// deliver sends the due events to an endpoint, which the server has only meanwhile.
func (s *shop) deliver() {
	receiver, err := outbox.NewReceiver(s.url+"/endpoint", "whsec_"+strings.Repeat("abcd", 8))
	require.NoError(s.t, err)
	s.served.Sender.SetEndpoints(outbox.Endpoints{"": receiver})
	defer s.served.Sender.SetEndpoints(outbox.Endpoints{})
	require.NoError(s.t, s.served.Sender.DeliverDue(s.t.Context()))
}

func (s *shop) callUntilDone(ctx context.Context, call string) {
	for more := true; more; {
		require.NoError(s.t, s.app.QueryRow(ctx, "SELECT "+call).Scan(&more))
	}
}

// grow makes a few finished orders through the API, copies them until there are about so many, and then adds the same
// unfinished work at every size. The planner's statistics are from the start, when all buyers paid by QR code.
func (s *shop) grow(orders int, step time.Duration) {
	s.send("shop", http.MethodPut, "/v1/stock/tea", `{"on_hand":1000}`)
	for range 2 {
		s.report(s.charge("shop", s.name(), code))
		s.report(s.charge("shop", s.create(), code))
	}
	s.exec("ANALYZE")
	s.refund(s.pay(), 1000)
	s.refund(s.pay(), 300)
	s.post("/v1/orders/"+s.pay()+"/refuse", "")
	s.dispute(s.pay(), "dispute", "dispute_won")
	s.dispute(s.pay(), "dispute", "dispute_lost")
	s.post("/v1/orders/"+s.create()+"/cancel", "")
	s.exec("UPDATE payments.orders SET expires_at = now(), due_at = now() WHERE order_id = $1", s.create())
	s.reconcile()
	s.deliver()
	for range 3 {
		s.pay()
		s.charge("plain", s.name(), card)
		s.charge("plain", s.name(), card)
	}
	for _, merchant := range merchants {
		s.send(merchant, http.MethodGet, "/v1/events", "")
	}
	s.callUntilDone(s.t.Context(), "payments.update_summaries()")
	require.Equal(s.t, "20 closed,paid,partially_refunded,refunded 2 0 0", s.read(`
		SELECT concat_ws(' ', count(*), string_agg(DISTINCT status, ','),
		       (SELECT count(resolved_at) FROM payments.cases), (SELECT count(due_at) FROM payments.movements),
		       (SELECT count(due_at) FROM payments.returns))
		  FROM payments.orders`))
	s.exec(multiplySQL)
	s.exec("SELECT pg_temp.multiply($1, $2)", orders/seedOrders-1, step)
	s.exec(addDormant)
	s.exec("SELECT brin_summarize_new_values('payments.movements_created')") // as autovacuum does, at any moment
	require.NoError(s.t, apikeys.Store(s.t.Context(), s.conn, "sk_test_dormant", "dormant", ""))

	s.create()
	s.charge("shop", s.create(), code)
	s.charge("shop", s.name(), `"provider":"wechat"`)
	s.charge("small", s.name(), card)
	s.dispute(s.pay(), "dispute")
	require.NoError(s.t, apikeys.Store(s.t.Context(), s.conn, "sk_test_busy", "busy", ""))
	s.charge("busy", s.name(), code)
	s.exec("UPDATE payments.movements SET due_at = now() + interval '1 day' WHERE due_at IS NOT NULL")
	s.exec(addOpenCharges)
	s.exec("SELECT brin_summarize_new_values('payments.movements_created')")
}

// addDormant gives the merchant "dormant" 2,000 copies of the oldest order of "plain", and nothing since.
const addDormant = `
WITH copies AS (
    SELECT o, m, jsonb_build_object(
               'merchant', 'dormant', 'order_id', 'd' || n, 'number', 'd' || n, 'trade_no', 'd' || n,
               'movement_id', m.movement_id || n, 'paid_charge_id', m.movement_id || n) AS ids
      FROM (SELECT * FROM payments.movements WHERE merchant = 'plain' ORDER BY created_at LIMIT 1) AS m
      JOIN payments.orders AS o USING (merchant, order_id), generate_series(1, 2000) AS n
), orders AS (
    INSERT INTO payments.orders SELECT r.* FROM copies, jsonb_populate_record(o, ids) AS r
)
INSERT INTO payments.movements
SELECT r.* FROM copies, jsonb_populate_record(NULL::payments.movements, to_jsonb(m) || ids) AS r`

// addOpenCharges gives the merchant "busy" 3,000 copies of its only order, which is processing. The suffixes have one
// length, so that the IDs sort in the order of insertion, as real ones do.
const addOpenCharges = `
WITH copies AS (
    SELECT o, m, jsonb_build_object(
               'order_id', 'b' || n, 'number', 'b' || n, 'created_at', o.created_at - n * interval '1 millisecond',
               'movement_id', m.movement_id || n, 'open_charge_id', m.movement_id || n) AS ids
      FROM payments.movements AS m JOIN payments.orders AS o USING (merchant, order_id),
           generate_series(1001, 4000) AS n
     WHERE merchant = 'busy'
), orders AS (
    INSERT INTO payments.orders SELECT r.* FROM copies, jsonb_populate_record(o, ids) AS r
)
INSERT INTO payments.movements
SELECT r.* FROM copies, jsonb_populate_record(NULL::payments.movements, to_jsonb(m) || ids) AS r`

// seedOrders is how many orders grow copies.
const seedOrders = 20

// countBuffers returns how many pages of our tables and indexes all connections have read so far.
func (s *shop) countBuffers() (count int) {
	ctx := s.t.Context()
	for _, pool := range []*pgxpool.Pool{s.app, s.owner} {
		require.Eventually(s.t, func() bool { return pool.Stat().AcquiredConns() == 0 }, time.Minute, time.Millisecond)
		for _, conn := range pool.AcquireAllIdle(ctx) {
			_, err := conn.Exec(ctx, "SELECT pg_stat_force_next_flush()")
			conn.Release()
			require.NoError(s.t, err)
		}
	}
	s.exec("SELECT pg_stat_force_next_flush()")
	require.NoError(s.t, s.conn.QueryRow(ctx, `SELECT sum(pg_stat_get_blocks_fetched(oid))::bigint FROM pg_class
		WHERE relnamespace IN ('payments'::regnamespace, 'guard'::regnamespace)`).Scan(&count))
	return count
}

// scanCounter counts the console's scans of a list. A page repeats them for a fixed time, so their number depends on
// the machine.
type scanCounter struct{ atomic.Int64 }

func (c *scanCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	if strings.Contains(data.SQL, "p_after =>") {
		c.Add(1)
	}
	return ctx
}

func (*scanCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}
