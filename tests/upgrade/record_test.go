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
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/statementtest"
)

// recorder drives the newest release's server against that release's simulator.
type recorder struct {
	scenario
	program string
	keys    *pspsim.Keys
	db      *pgtest.DB
	conn    *pgx.Conn
}

// TestRecordData writes the database dump and the responses of the newest release to testdata. Run it on the oldest
// supported PostgreSQL. The files of older releases never change.
func TestRecordData(t *testing.T) {
	release := lastRelease
	r := &recorder{scenario: scenario{t: t, release: release}, program: releasedProgram(t, release), db: pgtest.Empty(t)}
	r.conn = r.db.Conn(t)
	// Only an upgrade from 0.8.0 gives guard.upgrades a row, which decides the meaning of these keys.
	oldGuard, err := exec.CommandContext(t.Context(),
		"git", "show", findLastReleaseWithoutHolds().Commit+":clients/guard.sql").Output()
	require.NoError(t, err)
	r.exec(string(oldGuard))
	r.makeRepeatedKeys("8,8", "7,7")
	runCommand(t, r.db, r.program, "migrate")
	r.exec(`SELECT payments.create_api_key(sha256('` + apiKey + `'), 'shop', 'in use');
		SELECT payments.create_api_key(sha256('sk_revoked'), 'shop', 'old');
		SELECT payments.revoke_api_key(left(encode(sha256('sk_revoked'), 'hex'), 16));
		SELECT payments.set_stock('tea', 100), payments.set_stock('rare', 1)`)
	r.exec(`SELECT payments.create_api_key(sha256('sk_other'), 'other', '', 'read')`)
	// The database dump must include a recovery window that ended as "harmless", meaning that nothing was lost. Create
	// that window first: the test later loses a charge on purpose, and after that no window can end as harmless.
	runCommand(t, r.db, r.program, "recover", "--since", "1h")
	runCommand(t, r.db, r.program, "recover", "--end", "--yes")
	server := r.start()
	r.makeFinishedWork()
	r.makePartlyWonDispute()
	r.makeRenewals()
	r.makeRepayments()
	r.makeListedPayment()
	r.makeRefusedOrders()
	r.makeDeclinedRuns()
	r.makeRejectedMerchant()
	r.makeWrongAmounts()
	r.makeHalfPaidOrders()
	r.makeStrayPayments()
	r.makeWriteOffs()
	r.makeRedirectedRefund()
	r.plantStatementMoney()
	r.makeStatements()
	r.signOffMonth()
	r.makeCases()
	r.makeUndeliverableOrders()
	r.makeHeldOrders()
	r.makeOversoldOrder()
	r.makeOwedBuyers()
	r.importCharges()
	r.makeSlowPayments()
	r.crashWithWorkInFlight(server)
	r.leaveStatementMoney()
	for _, key := range []string{"charge-given-up", "refund-given-up-1"} {
		runCommand(t, r.db, r.program, "keys", "release", "shop", key, "--actor", "ann", "--reason", "the buyer gave up",
			"--yes", "--recent")
	}
	runCommand(t, r.db, r.program, "recover", "--since", "1h")
	runCommand(t, r.db, r.program, "recover", "--end", "--force", "--yes")
	r.leaveBackgroundWork()
	r.leaveDueRefusals()
	r.leaveLongPendingRefund()
	r.makeTenantKeys()
	r.makeJobKeys()
	r.makeDroppedDoubts()
	r.makeNotedKeys()
	r.makeRenewedLeases()
	r.makeRepeatedKeys("6,6", "5,5")
	r.makeReleasedKey()

	dump, err := exec.CommandContext(t.Context(), "pg_dump", "--inserts", "--no-owner", "--dbname="+r.db.URL).Output()
	require.NoError(t, err)
	dump = regexp.MustCompile(`(?m)^\\.*\n`).ReplaceAll(dump, nil) // psql commands
	writeCompressed(t, r.release.file("sql"), dump)
	responses, err := json.MarshalIndent(r.calls, "", " ")
	require.NoError(t, err)
	writeCompressed(t, r.release.file("json"), responses)
}

func writeCompressed(t *testing.T, name string, content []byte) {
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, err := writer.Write(content)
	require.NoError(t, errors.Join(err, writer.Close()))
	require.NoError(t, os.WriteFile(name, compressed.Bytes(), 0o600))
}

// TestRecordNames writes the public names of the last release to namesFile. It reads the release's dump, which is
// embedded at compile time, so run it in a separate `go test` after TestRecordData.
func TestRecordNames(t *testing.T) {
	release := lastRelease
	program := releasedProgram(t, release)
	names := promises(t, program)
	variables, err := exec.CommandContext(t.Context(), "git", "-C", "../..", "grep", "-ohE", `"PAYONCE_[A-Z0-9_]*[A-Z0-9]"`,
		release.Commit, "--", "cmd/payonce", "internal", ":!internal/lab", ":!internal/demo", ":!internal/pspsim", ":!internal/suites",
		":!internal/testkit", ":!internal/rig", ":!*_test.go").Output()
	require.NoError(t, err)
	for _, name := range strings.Fields(string(variables)) {
		names = append(names, "environment "+strings.Trim(name, `"`))
	}
	// The providers build their variable names at run time, so the full names appear only in their documentation.
	variables, err = exec.CommandContext(t.Context(), "git", "-C", "../..", "grep", "-ohE", `PAYONCE_[A-Z0-9_]*[A-Z0-9]\b`, release.Commit, "--", "docs/psp").Output()
	require.NoError(t, err)
	reads := findVariables(t, program)
	for _, name := range strings.Fields(string(variables)) {
		if reads(name) {
			names = append(names, "environment "+name)
		}
	}
	slices.Sort(names)
	writeCompressed(t, namesFile, []byte(strings.Join(slices.Compact(names), "\n")+"\n"))
}

func (r *recorder) start() *demoenv.Server {
	t, dir := r.t, folder(r.t)
	simulatorAddress, err := freeport.Address(t.Context())
	require.NoError(t, err)
	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	r.simulator, r.server = "http://"+simulatorAddress, "http://"+address
	require.NoError(t, os.Mkdir(filepath.Join(dir, "keys"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "keys", "stripe-secret-key.txt"), []byte(stripeKey), 0o600))
	keys, err := pspsim.LoadOrCreateKeys(filepath.Join(dir, "keys"))
	require.NoError(t, err)
	r.keys = keys
	environment := []string{"PAYONCE_DATABASE_URL=" + r.db.AppURL, "PAYONCE_NUMBER_PREFIX=none"}
	for name, value := range keys.Environment(r.simulator, r.server) {
		environment = append(environment, name+"="+value)
		t.Setenv(name, value) // for `payonce statement`
	}
	startServer(t, demoenv.ServerOptions{
		Binary: filepath.Join(filepath.Dir(r.program), "pspsim"), Dir: dir, Name: "simulator", Address: simulatorAddress,
		Args: []string{"--buyer", string(pspsim.BuyerAtOnce), "--keys-dir", filepath.Join(dir, "keys"), "--notify-url", r.server},
	})
	const tenYears = "87000h" // nothing in the record expires while tests use it
	return startServer(t, demoenv.ServerOptions{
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
	}, 2*time.Minute, 50*time.Millisecond, condition)
}

func (r *recorder) createOrder(order, sku string) {
	r.send(call{Method: http.MethodPost, Path: "/v1/orders", Key: "order-" + order, Body: fmt.Sprintf(
		`{"order_id":%q,"amount":1000,"currency":"CNY","items":[{"sku":%q,"quantity":1}],"metadata":{"cart":"7"}}`, order, sku)}, http.StatusCreated)
}

func (r *recorder) actAsBuyer(provider, order, action string) {
	r.control("/buyer", `{"provider":%q,"out_trade_no":%q,"action":%q}`, provider, order, action)
}

func (r *recorder) makeFinishedWork() {
	r.createOrder("new", "tea")
	r.createOrder("sold-out", "rare")
	for _, order := range []string{"sold-out", "closed", "too-late"} {
		r.holdBuyer(order)
		r.send(chargeCall(order, "wechat"), http.StatusCreated)
		r.poll(call{Method: http.MethodPost, Path: "/v1/orders/" + order + "/cancel", Key: "cancel-" + order}, http.StatusOK, `"closed"`)
	}
	r.createOrder("stocked", "rare")
	r.pay("stocked", "wechat")
	r.pay("paid-wechat", "wechat")
	r.pay("parted", "wechat")
	r.pay("lost", "wechat")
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
	r.pay("inquired", "stripe")
	r.actAsBuyer("stripe", "inquired", "inquiry")
	for _, order := range []string{"closed", "paid-wechat", "parted", "repaid", "dispute_open", "dispute_won", "dispute_lost"} {
		r.send(orderCall(order), http.StatusOK)
	}
}

// makePartlyWonDispute loses a dispute over a partly refunded payment. The merchant gets the refunded part back.
func (r *recorder) makePartlyWonDispute() {
	const order = "dispute_partly_won"
	r.pay(order, "stripe")
	r.send(refundCall(order, order+"-1", 300), http.StatusCreated)
	r.actAsBuyer("stripe", order, "dispute")
	r.awaitMovements("kind = 'dispute' AND order_id = '"+order+"'", 1)
	r.actAsBuyer("stripe", order, "dispute_lost")
	r.awaitMovements("kind = 'dispute' AND status = 'succeeded' AND order_id = '"+order+"'", 1)
	r.actAsBuyer("stripe", order, "dispute_partly_won")
	r.awaitMovements("reinstated = 300", 1)
	r.send(orderCall(order), http.StatusOK)
	runCommand(r.t, r.db, r.program, "reconcile") // records a check of each account's disputes
}

// chargeWith is a charge of 1000 with the given fields.
func chargeWith(order, provider, fields string) call {
	c := chargeCall(order, provider)
	c.Body = fmt.Sprintf(`{"order_id":%q,"provider":%q,"amount":1000,"currency":%q,"subject":"Tea",%s}`, order, provider, currencies[provider], fields)
	return c
}

// createAtStripe calls the simulated Stripe as a shop would, and returns the ID of the object.
func (r *recorder) createAtStripe(path, form string) string {
	request, err := http.NewRequestWithContext(r.t.Context(), http.MethodPost, r.simulator+"/stripe/v1"+path, strings.NewReader(form))
	require.NoError(r.t, err)
	request.SetBasicAuth(r.keys.StripeSecretKey, "")
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := http.DefaultClient.Do(request)
	require.NoError(r.t, err)
	var object struct {
		ID string `json:"id"`
	}
	require.NoError(r.t, errors.Join(json.NewDecoder(response.Body).Decode(&object), response.Body.Close()))
	require.NotEmpty(r.t, object.ID, path)
	return object.ID
}

// makeRenewals saves a card, and makes one off-session charge that succeeds and one that needs the buyer's action.
func (r *recorder) makeRenewals() {
	customer := r.createAtStripe("/customers", "")
	r.send(chargeWith("saved", "stripe", `"payment_method":"pm_card_visa","setup_future_usage":"off_session","customer":"`+customer+`"`), http.StatusCreated)
	for card, status := range map[string]int{"visa": http.StatusCreated, "chargeDeclinedStolenCard": http.StatusPaymentRequired} {
		method := r.createAtStripe("/payment_methods/pm_card_"+card+"/attach", "customer="+customer)
		r.send(chargeWith("renewed-"+card, "stripe", fmt.Sprintf(`"off_session":true,"customer":%q,"payment_method":%q`, customer, method)), status)
	}
	r.send(orderCall("saved"), http.StatusOK)
}

// makeRepayments records two repayments, and corrects one of them. A repayment is money that the shop returned to the
// buyer without the provider, for example by bank transfer.
func (r *recorder) makeRepayments() {
	r.pay("by-hand", "wechat")
	for _, args := range []string{"record-repayment by-hand 2.00 --reference t1", "record-repayment by-hand 3.00 --reference t2", "reverse-repayment by-hand --reference t1"} {
		runCommand(r.t, r.db, r.program, strings.Fields("orders "+args+" --reason transfer --actor ann --yes")...)
	}
	runCommand(r.t, r.db, r.program, strings.Fields(
		"orders record-repayment by-hand 2.50 --reference t1 --reason corrected --actor ann --yes")...)
	r.send(orderCall("by-hand"), http.StatusOK)
}

// makeSlowPayments creates three charges:
//   - a Stripe voucher that the buyer has not paid yet
//   - a WeChat Pay payment-code charge that is paid
//   - another such charge that payonce is trying to cancel, with no result yet
func (r *recorder) makeSlowPayments() {
	r.holdBuyer("voucher")
	r.send(chargeWith("voucher", "stripe", `"method":"element"`), http.StatusCreated)
	r.actAsBuyer("stripe", "voucher", "voucher")
	r.awaitMovements("submitted", 1)

	r.send(chargeWith("till-paid", "wechat", `"method":"codepay","auth_code":"100000000000000001","store_id":"s1"`), http.StatusCreated)
	r.holdBuyer("till-reversing")
	r.armFault("wechat", "close", "error_before", 1000)
	r.send(chargeWith("till-reversing", "wechat", `"method":"codepay","auth_code":"110000000000000001","store_id":"s1"`), http.StatusCreated)
	r.awaitMovements("reversal_sent_at IS NOT NULL", 1)
	r.holdBuyer("waiting")
}

// makeTenantKeys creates idempotency keys as the client packages do inside an application's transaction: one with a
// stored response, one in doubt, and one that an operator removes with `keys forget`.
func (r *recorder) makeTenantKeys() {
	const entered = ` FROM (VALUES %s) AS k (key), guard.enter_request('app', key, 'POST /', sha256(''), p_schema => 'tenant')`
	r.exec(`SELECT guard.store_request('app', key, ticket, 'POST /', sha256(''), 201, '{"location": "/1"}', 'made', p_ttl_seconds => 3e8)` +
		fmt.Sprintf(entered, "('stored'), ('forgotten')"))
	r.exec(`SELECT guard.record_claim('app', key, ticket, 'POST /', sha256(''), p_ttl_seconds => 3e8)` + fmt.Sprintf(entered, "('recorded')"))
	runCommand(r.t, r.db, r.program, "keys", "forget", "app", "forgotten", "--actor", "ann", "--reason", "the buyer asked", "--yes")
}

// makeJobKeys creates the keys of two jobs that use a transaction: one has finished, and one was interrupted.
func (r *recorder) makeJobKeys() {
	const opened = ` FROM guard.open_request('app', '%s', 'RUN', sha256(''),
		p_token => uuid_send(gen_random_uuid()), p_ttl_seconds => 3e8)`
	r.exec(`SELECT guard.close_request('app', 'job-done', fence, false, 'RUN', sha256(''), 200, '{}', '{"paid":1}',
		p_transaction => 'committing', p_ttl_seconds => 3e8)` + fmt.Sprintf(opened, "job-done"))
	r.exec(`SELECT fence` + fmt.Sprintf(opened, "job-running"))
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

// makeStatements imports three days of statements from each provider, with several kinds of discrepancy.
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
		r.runStatement(day, "statement")
		r.runStatement(day, "statement", "import", file)
	}
}

// runStatement runs a command that imports a day's statements.
func (r *recorder) runStatement(day string, args ...string) {
	args = append(args, "--day", day, "--fees", "wechat=0.6%", "--database-url", r.db.URL)
	command := exec.CommandContext(r.t.Context(), r.program, args...)
	output, _ := command.CombinedOutput()
	require.Contains(r.t, []int{0, 2}, command.ProcessState.ExitCode(), "%s", output) // 2: discrepancies
}

// signOffMonth imports the statements of October 2025, and signs that month off as reconciled. They include a refund
// made just before the month ends, which is deducted from the balance only in November.
func (r *recorder) signOffMonth() {
	trades, funds := statementtest.October()
	refund, _ := statementtest.MidnightRefund()
	for _, report := range []string{
		statementtest.TradeBill("wechat", append(trades, refund)...), statementtest.FundsReport("wechat", funds...),
	} {
		file := filepath.Join(r.t.TempDir(), "report.csv")
		require.NoError(r.t, os.WriteFile(file, []byte(report), 0o600))
		runCommand(r.t, r.db, r.program, "statement", "import", file, "--day", "2025-10")
	}
	runCommand(r.t, r.db, r.program, "statement", "sign-off", "2025-10", "--provider", "wechat", "--actor", "ann")
}

// applyWebhook applies a provider webhook directly in SQL, for events that the simulator does not send. The webhook
// describes the order's payment, and the given JSON members override its values.
func (r *recorder) applyWebhook(provider, event, order, fields string, autoRefund bool) {
	r.exec(fmt.Sprintf(`SELECT payments.apply_webhook('webhook:%[1]s:' || gen_random_uuid(), '%[2]s', jsonb_build_object(
		'provider', '%[1]s', 'number', '%[3]s', 'order_id', '%[3]s', 'amount', 1000, 'currency', '%[4]s',
		'trade_no', (SELECT min(trade_no) FROM payments.movements WHERE kind = 'charge' AND order_id = '%[3]s')) || '{%[5]s}', p_auto_refund => %[6]t)`,
		provider, event, order, currencies[provider], fields, autoRefund))
}

func (r *recorder) makeCases() {
	r.holdBuyer("waiting")
	r.createOrder("waiting", "tea")
	r.send(chargeCall("waiting", "wechat"), http.StatusCreated)
	r.applyWebhook("wechat", "paid", "paid-wechat", `"trade_no": "t1"`, false)
	r.applyWebhook("wechat", "paid", "waiting", `"trade_no": "t2", "amount": 999`, false)
	r.applyWebhook("wechat", "paid", "waiting", `"trade_no": "t3", "paid_at": "yesterday"`, false)
	r.applyWebhook("wechat", "paid", "nowhere", `"trade_no": "t4"`, false)
	r.applyWebhook("alipay", "paid", "new", `"trade_no": "t5"`, false)
	r.applyWebhook("wechat", "paid", "sold-out", `"trade_no": "t6"`, false)
	r.applyWebhook("wechat", "refund_undelivered", "stocked", `"refund_number": "stocked-1", "refund_amount": 500, "code": "ABNORMAL"`, false)
	r.applyWebhook("stripe", "refund_failed", "returned", `"number": null, "refund_number": "returned-1", "refund_amount": 1000, "code": "failed"`, false)
	// Open the remaining kinds of case directly, because they would need lost commits or faulty statements.
	r.exec(`SELECT payments.open_case('shop', k, 'paid-wechat', NULL, 'planted', '{"provider": "wechat", "amount": 1000, "currency": "CNY"}')
		  FROM unnest(payments.list_case_kinds(NULL)) AS k WHERE k NOT IN (SELECT kind FROM payments.cases)`)
	r.exec(`SELECT payments.operator_resolve_case((SELECT max(case_id) FROM payments.cases WHERE kind = 'refund_failed'), 'ann', 'sent by bank transfer');
		SELECT payments.record_delivery('shop', 'stocked', 'order_confirmation', '', 1, true, 'HTTP 204')`)
	r.send(orderCall("new"), http.StatusOK) // Its case has changed its payment_status.
	r.poll(call{Method: http.MethodGet, Path: "/v1/events?limit=3"}, http.StatusOK, "")
}

// crashWithWorkInFlight leaves charges and refunds in flight at every provider.
func (r *recorder) crashWithWorkInFlight(server *demoenv.Server) {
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
	r.pay("long-pending", "wechat")
	r.pay("given-back", "wechat")
	defer failWebhooks(r.t, r.conn)()
	r.send(refundCall("refunding", "pending-1", 300), http.StatusCreated)
	r.send(refundCall("long-pending", "long-pending-1", 300), http.StatusCreated)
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
	r.control("/faults", `{"provider":"wechat","op":"charge","fault":"decline","code":"NEW_CODE"}`)
	const paymentCode = `"method":"codepay","auth_code":"100000000000000002","store_id":"s1"`
	r.send(chargeWith("till-rejected", "wechat", paymentCode), http.StatusGatewayTimeout)
	server.Kill()
}

// leaveBackgroundWork adds unfinished background work to the database. Stop the server first, or it would finish that
// work. The function also adds rows that only operators and the middleware create.
func (r *recorder) leaveBackgroundWork() {
	marks := queryStrings(r.t, r.conn, `SELECT format('"mark": "%s", "trade_no": "t-%s", "paid_at": "now"', movement_id, order_id)
		FROM payments.movements WHERE order_id IN ('lost', 'too-late') ORDER BY order_id`)
	r.applyWebhook("wechat", "paid", "too-late", marks[1], true)
	for _, table := range []string{"outbox", "journal", "movements", "orders"} {
		r.exec("SET LOCAL session_replication_role = replica; DELETE FROM payments." + table + " WHERE order_id = 'lost'")
	}
	runCommand(r.t, r.db, r.program, "recover", "--since", "1h")
	r.applyWebhook("wechat", "paid", "lost", marks[0], false)
	r.exec(`SELECT payments.claim_list(detected_at, 'stripe', '', true, 'server', '1 minute'),
		       payments.report_list(detected_at, 'stripe', '', 'server', 'failed', '0', 'HTTP 500'),
		       payments.record_lookup('shop', 'lost', detected_at, '{alipay}', 'HTTP 500') FROM payments.get_recovery();
		SELECT payments.request_order_lookup('shop', 'not-passed-on');
		SELECT payments.update_summaries(), payments.erase_order('shop', 'stocked', 'ann', 'the buyer asked'),
		       payments.apply_retention('shop', 'saved', now() - interval '1 day');
		SELECT guard.record_commit('app', 'committed', fence)
		  FROM guard.open_request('app', 'committed', 'POST /', sha256(''), p_token => uuid_send(gen_random_uuid()), p_ttl_seconds => 3e8);
		UPDATE payments.orders SET reserved_until = now() WHERE order_id = 'waiting'`)
}
