//go:build slow && manual

package upgrade

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

// recorder drives the newest release's server against that release's simulator.
type recorder struct {
	scenario
	program string
	db      *pgtest.DB
	conn    *pgx.Conn
}

// TestRecordData writes the dump and the responses of the newest release. Use the
// oldest supported PostgreSQL. The records of older releases never change.
func TestRecordData(t *testing.T) {
	release := Releases[len(Releases)-1]
	r := &recorder{scenario: scenario{t: t, release: release}, program: releasedProgram(t, release), db: pgtest.Empty(t)}
	r.conn = r.db.Conn(t)
	runCommand(t, r.db, r.program, "migrate")
	r.exec(`SELECT payments.create_api_key(sha256('` + apiKey + `'), 'shop', 'in use');
		SELECT payments.create_api_key(sha256('sk_revoked'), 'shop', 'old');
		SELECT payments.revoke_api_key(left(encode(sha256('sk_revoked'), 'hex'), 16));
		SELECT payments.set_stock('tea', 100), payments.set_stock('rare', 1)`)
	runCommand(t, r.db, r.program, "apikey", "create", "--merchant", "other", "--may", "read")
	server := r.start()
	r.makeFinishedWork()
	r.makeListedPayment()
	r.makeStatements()
	r.makeCases()
	r.crashWithWorkInFlight(server)
	for _, key := range []string{"charge-given-up", "refund-given-up-1"} {
		runCommand(t, r.db, r.program, "keys", "release", "shop", key, "--actor", "ann", "--reason", "the buyer gave up", "--yes")
	}
	runCommand(t, r.db, r.program, "recover", "--since", "1h")
	runCommand(t, r.db, r.program, "recover", "--end", "--yes")

	dump, err := exec.CommandContext(t.Context(), "pg_dump", "--inserts", "--no-owner", "--dbname="+r.db.URL).Output()
	require.NoError(t, err)
	dump = regexp.MustCompile(`(?m)^\\.*\n`).ReplaceAll(dump, nil) // psql commands
	r.writeRecord("sql", dump)
	responses, err := json.MarshalIndent(r.calls, "", " ")
	require.NoError(t, err)
	r.writeRecord("json", responses)
}

func (r *recorder) writeRecord(extension string, content []byte) {
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, err := writer.Write(content)
	require.NoError(r.t, errors.Join(err, writer.Close()))
	require.NoError(r.t, os.WriteFile(r.release.file(extension), compressed.Bytes(), 0o600))
}

// TestRecordNames writes the public names of the newest release. It needs the
// embedded dump, so run it in a second `go test`, after TestRecordData.
func TestRecordNames(t *testing.T) {
	release := Releases[len(Releases)-1]
	program := releasedProgram(t, release)
	names := promises(t, release, program)
	variables, err := exec.CommandContext(t.Context(), "git", "-C", "../../..", "grep", "-ohE", `"PAYONCE_[A-Z0-9_]*[A-Z0-9]"`,
		release.Commit, "--", "cmd/payonce", "internal", ":!internal/lab", ":!*_test.go").Output()
	require.NoError(t, err)
	for _, name := range strings.Fields(string(variables)) {
		names = append(names, "environment "+strings.Trim(name, `"`))
	}
	slices.Sort(names)
	require.NoError(t, os.WriteFile("testdata/"+release.Name()+".txt", []byte(strings.Join(slices.Compact(names), "\n")+"\n"), 0o600))
}

func (r *recorder) start() *testenv.Server {
	t, dir := r.t, folder(r.t)
	simulatorAddress, err := freeport.Address(t.Context())
	require.NoError(t, err)
	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	r.simulator, r.server = "http://"+simulatorAddress, "http://"+address
	keys, err := pspsim.LoadOrCreateKeys(filepath.Join(dir, "keys"))
	require.NoError(t, err)
	environment := []string{"PAYONCE_DATABASE_URL=" + r.db.AppURL}
	for name, value := range keys.Environment(r.simulator, r.server) {
		environment = append(environment, name+"="+value)
		t.Setenv(name, value) // for `payonce statement`
	}
	startServer(t, testenv.ServerOptions{
		Binary: filepath.Join(filepath.Dir(r.program), "pspsim"), Dir: dir, Name: "simulator", Address: simulatorAddress,
		Args: []string{"--buyer", string(pspsim.BuyerAtOnce), "--keys-dir", filepath.Join(dir, "keys"), "--notify-url", r.server},
	})
	const tenYears = "87000h" // nothing in the record expires while tests use it
	return startServer(t, testenv.ServerOptions{
		Binary: r.program, Dir: dir, Name: "server", Address: address, Environment: environment,
		Args: []string{"serve", "--key-ttl", tenYears, "--event-ttl", tenYears, "--checkout-time", tenYears},
	})
}

func (r *recorder) exec(sql string) {
	r.t.Helper()
	_, err := r.conn.Exec(r.t.Context(), sql)
	require.NoError(r.t, err, sql)
}

func (r *recorder) awaitMovements(condition string, want int) {
	r.t.Helper()
	require.Eventually(r.t, func() bool {
		var found int
		err := r.conn.QueryRow(r.t.Context(), "SELECT count(*) FROM payments.movements WHERE "+condition).Scan(&found)
		return err == nil && found == want
	}, time.Minute, 50*time.Millisecond, condition)
}

func (r *recorder) createOrder(order, sku string) {
	r.send(call{Method: http.MethodPost, Path: "/v1/orders", Key: "order-" + order, Body: fmt.Sprintf(
		`{"order_id":%q,"amount":1000,"currency":"CNY","items":[{"sku":%q,"quantity":1}],"metadata":{"cart":"7"}}`, order, sku)}, http.StatusCreated)
}

func (r *recorder) holdBuyer(order string) {
	got, err := call{Method: http.MethodPut, Path: "/buyer", Body: `{"buyer":"waits","orders":"` + order + `"}`}.send(r.t.Context(), r.simulator)
	require.NoError(r.t, err)
	require.Equal(r.t, http.StatusOK, got.Status, got.Body)
}

func (r *recorder) actAsBuyer(provider, order, action string) {
	r.control("/buyer", `{"provider":%q,"out_trade_no":%q,"action":%q}`, provider, order, action)
}

func (r *recorder) makeFinishedWork() {
	r.createOrder("new", "tea")
	r.createOrder("sold-out", "rare")
	for _, order := range []string{"sold-out", "closed"} {
		r.holdBuyer(order)
		r.send(chargeCall(order, "wechat"), http.StatusCreated)
		r.poll(call{Method: http.MethodPost, Path: "/v1/orders/" + order + "/cancel", Key: "cancel-" + order}, http.StatusOK, `"closed"`)
	}
	r.createOrder("stocked", "rare")
	r.pay("stocked", "wechat")
	r.pay("paid-wechat", "wechat")
	r.pay("parted", "wechat")
	r.send(refundCall("parted", "parted-1", 300), http.StatusCreated)
	r.poll(orderCall("parted"), http.StatusOK, "partially_refunded")
	for _, order := range []string{"repaid", "returned"} {
		r.pay(order, "stripe")
		r.send(refundCall(order, order+"-1", 1000), http.StatusCreated)
	}
	r.armFault("stripe", "charge", "decline", 1)
	r.send(chargeCall("declined", "stripe"), http.StatusPaymentRequired)
	r.createOrder("unsent", "tea")
	r.armFault("wechat", "refund", "decline", 1)
	r.send(refundCall("paid-wechat", "refused-1", 300), http.StatusPaymentRequired)

	for i, order := range []string{"dispute_open", "dispute_won", "dispute_lost"} {
		r.pay(order, "stripe")
		r.actAsBuyer("stripe", order, "dispute")
		r.awaitMovements("kind = 'dispute'", i+1)
	}
	r.actAsBuyer("stripe", "dispute_won", "dispute_won")
	r.actAsBuyer("stripe", "dispute_lost", "dispute_lost")
	r.awaitMovements("kind = 'dispute' AND status IN ('succeeded', 'failed')", 2)
	r.pay("warned", "stripe")
	r.actAsBuyer("stripe", "warned", "fraud_warning")
	for _, order := range []string{"new", "closed", "paid-wechat", "parted", "repaid", "dispute_open", "dispute_won", "dispute_lost"} {
		r.send(orderCall(order), http.StatusOK)
	}
}

// makeListedPayment records a payment of a merchant with its own provider account.
func (r *recorder) makeListedPayment() {
	r.exec(`SELECT payments.finish_attempt(
		           p_merchant => 'teahouse', p_key => 'k', p_fence => s.fence, p_order_id => 'listed', p_movement_id => 'ch_listed', p_status => 'succeeded',
		           p_evidence => '{"result": "succeeded", "mark": "ch_listed", "amount": 1000, "currency": "CNY"}', p_response_status => 201)
		  FROM payments.start_charge(
		           p_merchant => 'teahouse', p_key => 'k', p_request_path => 'POST /v1/charges', p_request_hash => sha256(''), p_order_id => 'listed',
		           p_charge_id => 'ch_listed', p_provider => 'alipay', p_amount => 1000, p_currency => 'CNY', p_number => 'listed', p_stem => 'listed_', p_direct => true,
		           p_account => 'teahouse', p_ttl => '3600 days') AS s`)
}

// makeStatements imports three days from each provider, with discrepancies of each kind.
func (r *recorder) makeStatements() {
	for difference, provider := range map[string]string{
		"missing": "wechat", "amount": "alipay", "fee": "wechat", "refund_missing": "alipay", "disputed": "2c2p", "refunded": "stripe",
	} {
		order := "differs" + strings.ReplaceAll(difference, "_", "")
		r.pay(order, provider)
		if difference == "refund_missing" {
			r.send(refundCall(order, order+"1", 300), http.StatusCreated)
		}
		r.control("/differences", `{"provider":%q,"out_trade_no":%q,"difference":%q}`, provider, order, difference)
	}
	for _, order := range []string{"unsent", "stocked", "another-program"} {
		r.control("/payments", `{"provider":"alipay","out_trade_no":%q,"amount":1000,"currency":"CNY"}`, order)
	}
	r.control("/clock", `{"pass":"120h"}`)
	for days := range 3 {
		day := time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly)
		got, err := call{Method: http.MethodGet, Path: "/statements/2c2p/" + day + "/SGD"}.send(r.t.Context(), r.simulator)
		require.NoError(r.t, err)
		file := filepath.Join(r.t.TempDir(), "settlement.csv")
		require.NoError(r.t, os.WriteFile(file, []byte(got.Body), 0o600))
		for _, args := range [][]string{{"statement"}, {"statement", "import", file}} {
			command := exec.CommandContext(r.t.Context(), r.program, append(args, "--day", day, "--fees", "wechat=0.6%", "--database-url", r.db.URL)...)
			output, _ := command.CombinedOutput()
			require.Contains(r.t, []int{0, 2}, command.ProcessState.ExitCode(), "%s", output) // 2: discrepancies
		}
	}
}

// makeCases applies, as a server would, webhooks that the simulator does not send.
func (r *recorder) makeCases() {
	r.holdBuyer("waiting")
	r.createOrder("waiting", "tea")
	r.send(chargeCall("waiting", "wechat"), http.StatusCreated)
	trade := func(order string) string {
		return "'" + order + "', (SELECT trade_no FROM payments.movements WHERE kind = 'charge' AND order_id = '" + order + "')"
	}
	for i, event := range [][2]string{
		{"wechat", "'paid', 'paid-wechat', 't1', 1000, 'CNY', NULL, NULL, NULL, NULL"},
		{"wechat", "'paid', 'waiting', 't2', 999, 'CNY', NULL, NULL, NULL, NULL"},
		{"wechat", "'paid', 'waiting', 't3', 1000, 'CNY', NULL, NULL, NULL, NULL, p_paid_at => now() - interval '1 day'"},
		{"wechat", "'paid', 'nowhere', 't4', 1000, 'CNY', NULL, NULL, NULL, NULL"},
		{"alipay", "'paid', 'new', 't5', 1000, 'CNY', NULL, NULL, NULL, NULL"},
		{"wechat", "'paid', 'sold-out', 't6', 1000, 'CNY', NULL, NULL, NULL, NULL"},
		{"wechat", "'refund_undelivered', " + trade("stocked") + ", 1000, 'CNY', 'stocked-1', 500, NULL, 'ABNORMAL'"},
		{"stripe", "'refund_failed', " + trade("returned") + ", 1000, 'USD', 'returned-1', 1000, NULL, 'failed'"},
	} {
		r.exec(fmt.Sprintf("SELECT payments.apply_notification('%s', 'webhook:%[1]s:%d', %s)", event[0], i, event[1]))
	}
	// The remaining kinds need lost commits or faulty statements.
	r.exec(`SELECT payments.open_case('shop', k, 'paid-wechat', NULL, 'planted', '{"provider": "wechat", "amount": 1000, "currency": "CNY"}')
		  FROM unnest(payments.case_kinds()) AS k WHERE k NOT IN (SELECT kind FROM payments.cases)`)
	r.exec(`SELECT payments.operator_resolve_case((SELECT max(case_id) FROM payments.cases WHERE kind = 'refund_failed'), 'ann', 'sent by bank transfer');
		SELECT payments.record_delivery('shop', 'stocked', 'order_confirmation', '', 1, true, 'HTTP 204')`)
	r.poll(call{Method: http.MethodGet, Path: "/v1/events?limit=3"}, http.StatusOK, "")
}

// crashWithWorkInFlight leaves charges and refunds in flight at every provider.
func (r *recorder) crashWithWorkInFlight(server *testenv.Server) {
	running := []call{}
	for provider := range currencies {
		r.pay("late"+provider, provider)
		r.armFault(provider, "refund", "decline", 1)
		r.send(refundCall("late"+provider, "late"+provider+"1", 300), http.StatusPaymentRequired)
		r.pay("paid"+provider, provider)
		r.pay("dying"+provider, provider)
		r.send(chargeCall("waiting"+provider, provider), http.StatusCreated)
		order := "running" + strings.TrimPrefix(provider, "stripe")
		running = append(running, chargeCall(order, provider), refundCall("dying"+provider, "dying"+provider+"1", 300))
	}
	r.pay("refunding", "wechat")
	r.pay("given-back", "wechat")
	defer failWebhooks(r.t, r.conn)()
	r.send(refundCall("refunding", "pending-1", 300), http.StatusCreated)
	for provider := range currencies {
		for _, op := range []string{"charge", "refund"} {
			r.control("/faults", `{"provider":%q,"op":%q,"fault":"delay","delay_ms":600000}`, provider, op)
		}
	}
	for _, c := range running {
		r.calls = append(r.calls, c)
		go func() { _, _ = c.send(r.t.Context(), r.server) }()
	}
	r.awaitMovements("status = 'processing'", len(running))
	time.Sleep(3 * time.Second) // until the delayed calls have reached the simulator
	for provider := range currencies {
		r.leaveInDoubt(provider, "paid"+provider, "paid"+provider+"1")
	}
	r.armFault("wechat", "charge", "drop_after", 2)
	r.send(chargeCall("in-doubt", "wechat"), http.StatusGatewayTimeout)
	r.send(chargeCall("given-up", "wechat"), http.StatusGatewayTimeout)
	r.armFault("wechat", "refund", "drop_after", 1)
	r.send(refundCall("given-back", "given-up-1", 300), http.StatusGatewayTimeout)
	server.Kill()
}
