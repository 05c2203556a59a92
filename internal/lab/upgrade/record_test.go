//go:build slow

package upgrade

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/cluster/freeport"
	"github.com/payonce/payonce/internal/lab/pgtest"
	"github.com/payonce/payonce/internal/lab/pspsim"
	"github.com/payonce/payonce/internal/lab/stage"
)

var record = flag.Bool("record", false, "make testdata/ anew with the released version, instead of testing")

// Where the released version's database stands, and what its clients were told.
const (
	recordedDump    = "testdata/schema3.sql"
	recordedAnswers = "testdata/schema3.json"
)

// recorder drives the released server against the released simulator.
type recorder struct {
	t                 *testing.T
	server, simulator string
	db                *pgtest.DB
	calls             []call
}

// TestRecord is no test but the way in which testdata/ was made:
//
//	go test ./internal/lab/upgrade -run TestRecord -record
func TestRecord(t *testing.T) {
	if !*record {
		t.Skip("only with -record")
	}
	dir := folder(t)
	program := filepath.Join(released(t), "payonce")
	r := &recorder{t: t, db: pgtest.Empty(t)}
	r.command(program, "migrate")

	// Unpaid until the buyer is told to pay. It makes the keys of both sides.
	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	r.simulator = "http://" + address
	serverAddress, err := freeport.Address(t.Context())
	require.NoError(t, err)
	keysDir := filepath.Join(dir, "keys")
	simulator := exec.CommandContext(t.Context(), filepath.Join(released(t), "pspsim"), "--buyer", "manual", "--listen", address,
		"--keys-dir", keysDir, "--notify-url", "http://"+serverAddress)
	require.NoError(t, simulator.Start())
	t.Cleanup(func() { _ = simulator.Process.Kill(); _ = simulator.Wait() })
	require.Eventually(t, func() bool {
		_, err := call{Method: http.MethodGet, Path: "/healthz"}.send(t.Context(), r.simulator)
		return err == nil
	}, time.Minute, 50*time.Millisecond)
	keys, err := pspsim.LoadOrCreateKeys(keysDir)
	require.NoError(t, err)

	options := stage.ServerOptions{
		Binary: program, Dir: dir, Name: "server", Address: serverAddress,
		// What was stored now is still there in ten years.
		Args:        []string{"serve", "--key-ttl", "87000h", "--event-ttl", "87000h"},
		Environment: []string{"PAYONCE_DATABASE_URL=" + r.db.AppURL},
	}
	for name, value := range keys.Environment(r.simulator, "http://"+serverAddress) {
		options.Environment = append(options.Environment, name+"="+value)
	}
	server, err := stage.NewServer(t.Context(), options)
	require.NoError(t, err)
	t.Cleanup(server.Kill)
	r.server = server.URL()
	r.sql(`SELECT payments.create_api_key(sha256('` + apiKey + `'), 'shop', 'in use');
		SELECT payments.create_api_key(sha256('sk_revoked'), 'shop', 'old');
		SELECT payments.revoke_api_key(left(encode(sha256('sk_revoked'), 'hex'), 16));
		SELECT payments.set_stock('tea', 100), payments.set_stock('rare', 1)`)
	require.NoError(t, server.Start(t.Context()))
	r.live()
	r.command(program, "keys", "release", "shop", "charge-given-up", "--actor", "ann", "--reason", "the buyer gave up", "--yes")
	server.Kill()

	dump, err := exec.CommandContext(t.Context(), "pg_dump", "--inserts", "--no-owner", "--dbname="+r.db.URL).Output()
	require.NoError(t, err)
	dump = regexp.MustCompile(`(?m)^\\.*\n`).ReplaceAll(dump, nil) // a command of psql
	require.NoError(t, os.WriteFile(recordedDump, dump, 0o600))
	answers, err := json.MarshalIndent(r.calls, "", " ")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(recordedAnswers, append(answers, '\n'), 0o600))
	kept := promises(t, program, filepath.Join(released(t), "sources"))
	require.NoError(t, os.WriteFile(recordedPromises, []byte(strings.Join(kept, "\n")+"\n"), 0o600))
}

func (r *recorder) command(program string, args ...string) {
	r.t.Helper()
	output, err := exec.CommandContext(r.t.Context(), program, append(args, "--database-url", r.db.URL)...).CombinedOutput()
	require.NoError(r.t, err, "%s", output)
}

func (r *recorder) sql(sql string) {
	r.t.Helper()
	_, err := r.db.Conn(r.t).Exec(r.t.Context(), sql)
	require.NoError(r.t, err, sql)
}

// post sends a request and keeps what came of it.
func (r *recorder) post(path, key string, want int, body string, values ...any) {
	r.t.Helper()
	c := call{Method: http.MethodPost, Path: path, Key: key, Body: fmt.Sprintf(body, values...)}
	var err error
	c.Answer, err = c.send(r.t.Context(), r.server)
	require.NoError(r.t, err)
	require.Equal(r.t, want, c.Answer.Status, "%s %s: %s", path, key, c.Answer.Body)
	if want >= http.StatusInternalServerError { // not stored: the next one may have another
		c.Answer = answer{}
	}
	r.calls = append(r.calls, c)
}

// control tells the simulator what happens next.
func (r *recorder) control(path, body string, values ...any) {
	r.t.Helper()
	got, err := call{Method: http.MethodPost, Path: path, Body: fmt.Sprintf(body, values...)}.send(r.t.Context(), r.simulator)
	require.NoError(r.t, err)
	require.Equal(r.t, http.StatusOK, got.Status, got.Body)
}

// await waits until an order is what its buyer made it.
func (r *recorder) await(order, status string) {
	r.t.Helper()
	require.Eventually(r.t, func() bool {
		got, err := call{Method: http.MethodGet, Path: "/v1/orders/" + order}.send(r.t.Context(), r.server)
		return err == nil && strings.Contains(got.Body, `"status":"`+status+`"`)
	}, time.Minute, 50*time.Millisecond, "%s is not %s", order, status)
}

func (r *recorder) charge(order, provider string, want int) {
	r.t.Helper()
	currency, method := "CNY", ""
	if provider == "stripe" {
		currency, method = "USD", `"payment_method":"pm_card_visa",`
	}
	r.post("/v1/charges", "charge-"+order, want,
		`{"order_id":%q,"provider":%q,%s"amount":1000,"currency":%q,"subject":"Tea"}`, order, provider, method, currency)
}

func (r *recorder) refund(order, refund string, amount, want int) {
	r.t.Helper()
	r.post("/v1/refunds", "refund-"+refund, want, "%s", refundBody(order, refund, amount))
}

func refundBody(order, refund string, amount int) string {
	return fmt.Sprintf(`{"order_id":%q,"refund_id":%q,"amount":%d}`, order, refund, amount)
}

// pay charges an order and has its buyer pay.
func (r *recorder) pay(order, provider string) {
	r.t.Helper()
	r.charge(order, provider, http.StatusCreated)
	r.control("/buyer", `{"provider":%q,"out_trade_no":%q,"action":"pay"}`, provider, order)
	r.await(order, "paid")
}

// live brings orders, charges, refunds, keys, notifications and cases into every state.
func (r *recorder) live() {
	const fault = `{"provider":%q,"op":%q,"fault":%q,"times":%d}`
	r.post("/v1/orders", "order-new", 201, `{"order_id":"new","amount":1000,"currency":"CNY","items":[{"sku":"tea","quantity":2}]}`)
	r.post("/v1/orders", "order-waiting", 201, `{"order_id":"waiting","amount":1000,"currency":"CNY","items":[{"sku":"tea","quantity":3}]}`)
	r.post("/v1/orders", "order-sold-out", 201, `{"order_id":"sold-out","amount":1000,"currency":"CNY","items":[{"sku":"rare","quantity":1}]}`)
	for _, order := range []string{"sold-out", "closed"} {
		r.charge(order, "alipay", 201)
		r.control("/buyer", `{"provider":"alipay","out_trade_no":%q,"action":"cancel"}`, order)
		r.await(order, "closed")
	}
	r.post("/v1/orders", "order-stocked", 201, `{"order_id":"stocked","amount":1000,"currency":"CNY","items":[{"sku":"rare","quantity":1}]}`)
	r.pay("stocked", "wechat")
	r.charge("waiting", "wechat", 201)
	for _, provider := range []string{"alipay", "wechat", "stripe"} {
		r.pay("paid-"+provider, provider)
	}
	r.pay("parted", "wechat")
	r.refund("parted", "parted-1", 300, 201)
	r.await("parted", "partially_refunded")
	r.pay("repaid", "stripe")
	r.refund("repaid", "repaid-1", 1000, 201)
	r.await("repaid", "refunded")
	r.pay("returned", "stripe")
	r.refund("returned", "returned-1", 1000, 201)
	r.await("returned", "refunded")
	r.control("/faults", fault, "stripe", "charge", "decline", 1)
	r.charge("declined", "stripe", 402)
	r.control("/faults", fault, "wechat", "charge", "error_before", 1)
	r.charge("unsent", "wechat", 503)

	r.pay("refusing", "wechat")
	r.control("/faults", fault, "wechat", "refund", "decline", 1)
	r.refund("refusing", "refusing-1", 300, 402)
	r.control("/faults", fault, "wechat", "query", "drop_after", 100)
	r.control("/faults", fault, "wechat", "charge", "drop_after", 2)
	r.charge("in-doubt", "wechat", 504)
	r.charge("given-up", "wechat", 504)

	// The ends of refunds that no provider can be made to leave open, as a server
	// stores them.
	for refund, end := range map[string]string{
		"pending-1": "finish_refund('shop', 'refund-pending-1', b.fence, 'pending-1', 'pending', 't1', NULL, NULL, 201, '{}', '{}')",
		"unsent-1":  "release_refund('shop', 'refund-unsent-1', b.fence, 'unsent-1', 'SYSTEM_ERROR', 'not sent')",
		"unclear-1": "abandon_refund('shop', 'refund-unclear-1', b.fence, 'unclear-1', 'timeout', 'no answer')",
	} {
		order := "paid-wechat"
		if refund == "unsent-1" {
			order = "paid-alipay"
		}
		r.sql(fmt.Sprintf(`SELECT payments.%s FROM payments.begin_refund('shop', 'refund-%s', 'POST /v1/refunds', sha256('%s'),
			'%s', '%[2]s', '%[2]s', 300, p_ttl => '87000 hours') AS b`, end, refund, refundBody(order, refund, 300), order))
	}

	// What providers tell late, twice, or of nothing that is here.
	notify := func(provider, event, what string) {
		r.sql(fmt.Sprintf("SELECT payments.apply_notification('%s', 'webhook:%[1]s:%s', %s)", provider, event, what))
	}
	trade := func(order string) string {
		return "(SELECT trade_no FROM payments.charges WHERE order_id = '" + order + "')"
	}
	notify("wechat", "second", "'paid', 'paid-wechat', 't2', 1000, 'CNY', NULL, NULL, NULL, NULL")
	notify("wechat", "other-amount", "'paid', 'waiting', 't3', 999, 'CNY', NULL, NULL, NULL, NULL")
	notify("wechat", "unknown", "'paid', 'nowhere', 't4', 1000, 'CNY', NULL, NULL, NULL, NULL")
	notify("alipay", "unknown", "'paid', 'new', 't5', 1000, 'CNY', NULL, NULL, NULL, NULL")
	notify("alipay", "late", "'paid', 'sold-out', "+trade("sold-out")+", 1000, 'CNY', NULL, NULL, NULL, NULL")
	notify("wechat", "undelivered", "'refund_undelivered', 'stocked', "+trade("stocked")+", 1000, 'CNY', 'stocked-1', 500, NULL, 'ABNORMAL'")
	notify("stripe", "failed", "'refund_failed', 'returned', "+trade("returned")+", 1000, 'USD', 'returned-1', 1000, NULL, 'failed'")
	r.sql(`SELECT payments.operator_resolve_case((SELECT max(case_id) FROM payments.cases), 'ann', 'sent by bank transfer');
		SELECT payments.outbox_delivered('stocked', 'order_confirmation', '')`)

	// The server dies while these two are at their provider.
	r.pay("dying", "stripe")
	r.control("/faults", `{"provider":"stripe","op":"refund","fault":"delay","delay_ms":600000}`)
	r.control("/faults", `{"provider":"stripe","op":"charge","fault":"delay","delay_ms":600000}`)
	for _, c := range []call{
		{Path: "/v1/charges", Key: "charge-running", Body: `{"order_id":"running","provider":"stripe","payment_method":"pm_card_visa","amount":1000,"currency":"USD","subject":"Tea"}`},
		{Path: "/v1/refunds", Key: "refund-dying-1", Body: `{"order_id":"dying","refund_id":"dying-1","amount":300}`},
	} {
		c.Method = http.MethodPost
		r.calls = append(r.calls, c)
		go func() { _, _ = c.send(context.WithoutCancel(r.t.Context()), r.server) }()
	}
	for _, order := range []string{"new", "paid-wechat", "paid-alipay", "paid-stripe", "parted", "repaid", "closed"} {
		c := call{Method: http.MethodGet, Path: "/v1/orders/" + order}
		var err error
		c.Answer, err = c.send(r.t.Context(), r.server)
		require.NoError(r.t, err)
		r.calls = append(r.calls, c)
	}
	conn := r.db.Conn(r.t)
	require.Eventually(r.t, func() bool {
		var begun int
		err := conn.QueryRow(r.t.Context(), `SELECT (SELECT count(*) FROM payments.charges WHERE status = 'processing')
			+ (SELECT count(*) FROM payments.refunds WHERE status = 'processing')`).Scan(&begun)
		return err == nil && begun == 2
	}, time.Minute, 50*time.Millisecond)
}
