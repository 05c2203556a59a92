package ledger

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const paidTwice, paidOnce = "c00order00001", "c00order00002"

// storeOrdersSQL stores two orders. Payment A pays the first order, B is a duplicate payment of that order, and C
// pays the second order.
const storeOrdersSQL = `
INSERT INTO payments.orders (merchant, order_id, amount, currency, status, paid_charge_id, created_at, updated_at)
VALUES ('shop', 'c00order00001', 100, 'CNY', 'paid', 'ch_A', now(), now()), ('shop', 'c00order00002', 100, 'CNY', 'paid', 'ch_C', now(), now());
INSERT INTO payments.movements (merchant, order_id, movement_id, number, trade_no, attempt, direct, idempotency_key, fence, provider, amount,
                                currency, status, created_at, updated_at)
SELECT 'shop', order_id, 'ch_' || name, order_id || name, name, attempt, false, name, 1, 'alipay', 100, 'CNY', 'succeeded', now(), now()
  FROM (VALUES ('c00order00001', 'A', 1), ('c00order00001', 'B', 2), ('c00order00002', 'C', 1)) AS p (order_id, name, attempt);`

func openCaseSQL(kind, orderID, payment string) string {
	return fmt.Sprintf(`SELECT payments.open_case('shop', '%s', '%s', 'ch_%s', '%[3]s', '{"trade_no": "%[3]s"}');`, kind, orderID, payment)
}

// inventEvidence stores the orders of storeOrdersSQL, runs the script, and reads the result as Evidence. It adds a
// provider ledger in which A, B and C are paid and not refunded. declined names the payment, if any, whose refund the
// provider declined.
func inventEvidence(t *testing.T, conn *pgx.Conn, script, declined string) *Evidence {
	t.Helper()
	tx, err := conn.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	_, err = tx.Exec(t.Context(), storeOrdersSQL+script)
	require.NoError(t, err)
	var trades []pspsim.Trade
	for name, orderID := range map[string]string{"A": paidTwice, "B": paidTwice, "C": paidOnce} {
		trades = append(trades, pspsim.Trade{
			Provider: "alipay", OutTradeNo: orderID + name, TradeNo: name, RefundDeclined: name == declined,
			Entries: []pspsim.Entry{{Provider: "alipay", OutTradeNo: orderID + name, Kind: "charge", Amount: 100}},
		})
	}
	e := &Evidence{OrderOf: func(reference string) string { return reference[:len(paidOnce)] }}
	e.Accounts = Group(trades, func(t pspsim.Trade) string { return e.OrderOf(t.OutTradeNo) })
	require.NoError(t, e.Read(t.Context(), conn))
	return e
}

func TestOnlyACaseAboutThePaymentExcusesIt(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	for name, test := range map[string]struct{ script, excusedBy string }{
		"no case":                   {"", ""},
		"oversold":                  {openCaseSQL("oversold", paidTwice, "A"), ""},
		"another kind":              {openCaseSQL("fraud_warning", paidTwice, "B"), ""},
		"the payment that pays":     {openCaseSQL("paid_after_close", paidTwice, "A"), ""},
		"another order":             {openCaseSQL("second_payment", paidOnce, "C"), ""},
		"no payment":                {openCaseSQL("unverified_payment", paidTwice, "D"), ""},
		"resolved without a refund": {openCaseSQL("second_payment", paidTwice, "B") + "UPDATE payments.cases SET resolved_at = now()", ""},
		"no statement was read":     {openCaseSQL("paid_twice", paidTwice, "B"), ""},
		"all payments are marked":   {openCaseSQL("earlier_payment", paidTwice, "B"), ""},
		"no refund bounced":         {openCaseSQL("refund_failed", paidTwice, "B"), ""},
		"no transaction ID":         {openCaseSQL("second_payment", paidTwice, "B") + "UPDATE payments.cases SET detail = '{}'", ""},
		"another charge":            {openCaseSQL("second_payment", paidTwice, "B") + "UPDATE payments.cases SET charge_id = 'ch_A'", ""},
		"the second payment":        {openCaseSQL("second_payment", paidTwice, "B"), "second_payment"},
		"a case without its payment": {
			`SELECT payments.open_case('shop', 'unverified_payment', 'c00order00001', NULL, 'B', '{"trade_no": "B"}')`, "",
		},
	} {
		e := inventEvidence(t, conn, test.script, "")
		violations, used := 1, []Exemption{}
		if test.excusedBy != "" {
			violations, used = 0, []Exemption{{ruleCase, paidTwice, "alipay payment B, case " + test.excusedBy}}
		}
		require.Len(t, e.run(checkOnePayment, "").Violations, violations, name)
		require.Len(t, e.run(checkEachPayment, "").Violations, violations, name)
		require.Len(t, e.run(checkPaidOnce, "").Violations, violations, name)
		require.Equal(t, used, e.ListExemptions(), name)
	}
}

func TestOnlyAFaultOfThatPaymentExplainsItsCase(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	during, before := Period{time.Now(), time.Now().Add(time.Hour)}, Period{time.Now().Add(-time.Hour), time.Now().Add(-time.Minute)}
	for name, test := range map[string]struct {
		kind, script, declined string
		outage                 Period
		rule                   string
	}{
		"its refund was declined":   {"second_payment", "", "B", before, ruleDeclined},
		"another's was declined":    {"second_payment", "", "A", during, ""},
		"a second direct debit":     {"second_payment", "UPDATE payments.movements SET direct = true", "B", before, ""},
		"an outage during a charge": {"unverified_payment", "", "", during, ruleOutage},
		"an earlier outage":         {"unverified_payment", "", "B", before, ""},
		"refunded twice":            {"refunded_twice", "", "B", during, ""},
	} {
		e := inventEvidence(t, conn, openCaseSQL(test.kind, paidTwice, "B")+test.script, test.declined)
		e.Outages = []Period{test.outage}
		violations, used := 1, []Exemption{}
		if test.rule != "" {
			violations, used = 0, []Exemption{{test.rule, paidTwice, "alipay payment B"}}
		}
		require.Len(t, e.run(checkCases, "").Violations, violations, name)
		require.Equal(t, used, e.ListExemptions(), name)
	}
}

func TestRefundFailedWebhookNeedsAFailedRefund(t *testing.T) {
	t.Parallel()
	e := inventEvidence(t, pgtest.New(t).Conn(t), `
		INSERT INTO payments.movements (merchant, order_id, kind, movement_id, of_id, idempotency_key, fence, provider, amount, currency,
		                                status, failure_kind, created_at, updated_at)
		VALUES ('shop', 'c00order00002', 'refund', 'failed', 'ch_C', 'k1', 0, 'alipay', 10, 'CNY', 'failed', 'refused', now(), now()),
		       ('shop', 'c00order00002', 'refund', 'made', 'ch_C', 'k2', 0, 'alipay', 10, 'CNY', 'succeeded', NULL, now(), now())`, "")
	require.False(t, e.excuseRefundFailed(paidOnce+" refund_failed failed", 2))
	require.False(t, e.excuseRefundFailed(paidOnce+" refund_failed made", 1))
	require.False(t, e.excuseRefundFailed(paidTwice+" refund_failed failed", 1))
	require.Empty(t, e.ListExemptions())
	require.True(t, e.excuseRefundFailed(paidOnce+" refund_failed failed", 1))
}

func TestDeliverableWebhookNeedsARefundThatWasNotMade(t *testing.T) {
	t.Parallel()
	e := inventEvidence(t, pgtest.New(t).Conn(t), `INSERT INTO payments.journal (merchant, order_id, event, at)
		VALUES ('shop', 'c00order00002', 'refund_released', now())`, "")
	e.Events = nil
	for violations, orders := range [][]string{{paidOnce}, {paidOnce, paidTwice}, {paidOnce, paidOnce, paidTwice}} {
		e.Webhooks = nil
		for _, orderID := range orders {
			e.Webhooks = append(e.Webhooks, demoenv.Mail{OrderID: orderID, Kind: "order_deliverable"})
		}
		require.Len(t, e.run(checkWebhooks, "").Violations, violations, orders)
	}
}

func TestReopenedRefundNeedsItsFailureAndAnInterruptedRequest(t *testing.T) {
	t.Parallel()
	e := inventEvidence(t, pgtest.New(t).Conn(t), `
		INSERT INTO payments.movements (merchant, order_id, kind, movement_id, of_id, idempotency_key, fence, provider, amount, currency,
		                                status, created_at, updated_at)
		VALUES ('shop', 'c00order00002', 'refund', 'made', 'ch_C', 'k2', 0, 'alipay', 10, 'CNY', 'succeeded', now(), now());
		INSERT INTO payments.journal (merchant, order_id, event, detail, at)
		SELECT 'shop', 'c00order00002', event, '{"refund_id": "made"}', clock_timestamp()
		  FROM unnest('{refund_started, refund_released, refund_started, refund_released, refund_released}'::text[])
		       AS event`, "")
	call := &apiclient.Call{OrderID: paidOnce}
	e.Calls = append(e.Calls, call)
	call.Record(apiclient.Response{Status: 201, Body: `{"refund_id":"made"}`})
	require.False(t, e.excuseRefundFailed(paidOnce+" refund_failed made", 1), "only payonce says that it failed")
	call.Record(apiclient.Response{Status: 504, Body: `{"retry":"same_key"}`})
	require.True(t, e.excuseRefundFailed(paidOnce+" refund_failed made", 1))
	require.False(t, e.excuseRefundFailed(paidOnce+" refund_failed made", 2))
	for range 2 {
		call.Record(apiclient.Response{Status: 504, Body: `{"retry":"same_key"}`})
	}
	require.True(t, e.excuseRefundFailed(paidOnce+" refund_failed made", 2))
	require.False(t, e.excuseRefundFailed(paidOnce+" refund_failed made", 3), "it was started only twice")
}

func TestUnpaidRefundNeedsAPendingResponseAWebhookAndACause(t *testing.T) {
	t.Parallel()
	e := inventEvidence(t, pgtest.New(t).Conn(t), `
		INSERT INTO payments.movements (merchant, order_id, kind, movement_id, of_id, idempotency_key, fence, provider, amount, currency,
		                                status, failure_kind, created_at, updated_at)
		VALUES ('shop', 'c00order00002', 'refund', 'R1', 'ch_C', 'k1', 0, 'alipay', 10, 'CNY', 'failed', 'refused', now(), now())`, "")
	sent := time.Now()
	excuse := func(status string) bool {
		call := &apiclient.Call{OrderID: paidOnce}
		call.Record(apiclient.Response{Status: http.StatusCreated, Sent: sent, Body: `{"refund_id": "R1", "status": "` + status + `"}`})
		return e.excusePendingRefund(call)
	}
	payment := e.Accounts[paidOnce].Payments[0]
	payment.RefundDeclined = true
	require.False(t, excuse("pending"), "no webhook")
	e.Webhooks = append(e.Webhooks, demoenv.Mail{OrderID: paidOnce, Kind: "refund_failed", Reference: "R1", CreatedAt: sent.Add(time.Minute)})
	require.False(t, excuse("succeeded"))
	require.True(t, excuse("pending"))

	payment.RefundDeclined = false
	e.Outages = []Period{{From: sent.Add(-time.Minute), Until: sent.Add(-time.Second)}}
	require.False(t, excuse("pending"), "neither a decline nor an outage since the request")
	e.Outages[0].Until = sent.Add(time.Second)
	require.True(t, excuse("pending"))
}

// After a database crash, payonce waits up to 10 seconds for the servers to confirm that no commits were lost. During
// that wait, the recovery window is "provisional" and the recovery_started webhook has not been sent. The checker must
// therefore count the window as unfinished work.
func TestAProvisionalWindowIsNotSettled(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	checkAfter := func(sql string) []string {
		_, err := conn.Exec(t.Context(), sql)
		require.NoError(t, err)
		var e Evidence
		require.NoError(t, e.Read(t.Context(), conn))
		return e.CheckFinished().Violations
	}
	require.Equal(t, []string{"1 recovery windows are neither dismissed nor announced"},
		checkAfter("INSERT INTO payments.recoveries (detected_at, since, awaited) VALUES (now(), now(), '{stopped}')"))
	require.Empty(t, checkAfter("SELECT payments.add_recovery(detected_at, since) FROM payments.recoveries"))
}

// Order 1 was paid twice, and the database lost some of its commits. Order 2 lost no commits. Neither order's
// confirmation webhook was delivered. The checker must excuse only order 1's missing webhook. It must still report the
// double payment and order 2's missing webhook.
func TestLostCommitsExcuseOneOrderAndNoDoublePayment(t *testing.T) {
	t.Parallel()
	e := inventEvidence(t, pgtest.New(t).Conn(t), openCaseSQL("fraud_warning", paidTwice, "A"), "")
	e.Exposed, e.Unfinished = map[string]bool{paidTwice: true}, Unfinished{}
	var violations []string
	for _, verdict := range e.Check() {
		violations = append(violations, verdict.Violations...)
	}
	require.Equal(t, []string{
		"c00order00002 order_confirmation : sent 0 times", "order c00order00001 keeps 2 payments that no case names as an excess",
	}, violations)
	require.Len(t, e.ListExemptions(), 5)
	for _, used := range e.ListExemptions() {
		require.Equal(t, Exemption{ruleLostCommits, paidTwice, used.Detail}, used)
	}
}

func TestOnlyOrdersThatWereActiveAreExposed(t *testing.T) {
	t.Parallel()
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	request := func(orderID string, sent, ended int64, status int) *apiclient.Call {
		call := &apiclient.Call{OrderID: orderID}
		call.Record(apiclient.Response{Status: status, Sent: at(sent), Ended: at(ended)})
		return call
	}
	var trades []pspsim.Trade
	for orderID, second := range map[string]int64{"before": 99, "refunded": 107, "after": 107} {
		trades = append(trades, pspsim.Trade{OutTradeNo: orderID, TradeNo: orderID, Entries: []pspsim.Entry{{Kind: "charge", At: at(second)}}})
	}
	e := Evidence{Webhooks: []demoenv.Mail{{OrderID: "before", CreatedAt: at(99)}, {OrderID: "expired", CreatedAt: at(102)}}}
	e.Accounts = Group(trades, func(t pspsim.Trade) string { return t.OutTradeNo })
	e.FindExposed([]Period{{at(100), at(105)}}, []*apiclient.Call{
		request("before", 98, 99, 201), request("before", 200, 201, 201), request("during", 99, 101, 201), request("hung up", 98, 99, 0),
		request("refunded", 10, 11, 201), request("expired", 10, 11, 201), request("after", 106, 107, 0),
	}, 12*time.Second)
	require.Equal(t, []string{"during", "expired", "hung up", "refunded"}, slices.Sorted(maps.Keys(e.Exposed)))
}
