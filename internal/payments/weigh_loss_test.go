package payments_test

import (
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/sql"
)

func TestChargesAndRefundsDoNotReadTheRecoveryWindows(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"charges", "refunds", "reconciler", "movements"} {
		files, err := fs.Glob(sql.Files, "payments/"+folder+"/*.sql")
		require.NoError(t, err)
		require.NotEmpty(t, files, folder)
		for _, file := range files {
			source, err := fs.ReadFile(sql.Files, file)
			require.NoError(t, err)
			require.NotRegexp(t, `payments\.(recoveries|list_recoveries)\b`, string(source), "%s must ask a function of sql/payments/recovery", file)
		}
	}
}

func TestWhatALossMeansForARefund(t *testing.T) {
	t.Parallel()
	// weighed returns a step that calls payments.weigh_loss for the payment and its refund. want is text such as
	// "ask_first 00:07:00 needs_client". Here, ask_first and needs_client are the result's columns that must be true,
	// and 00:07:00 is how long a lost refund request may still be in flight.
	weighed := func(want string) step {
		return step{`concat_ws(' ', CASE WHEN w.ask_first THEN 'ask_first' END, w.in_flight_until - w.lost_at, CASE WHEN w.needs_client THEN 'needs_client' END)
			FROM payments.movements AS c, payments.movements AS r, payments.weigh_loss(c, r, '{"alipay": "7 min"}') AS w WHERE r.of_id = c.movement_id`, want}
	}
	judged := func(want string) step { return step{`payments.judge_loss()`, want} }
	const lost = "ask_first 00:07:00 needs_client"
	refunding := then(orderPaid, step{`test.refund('o', 'k1', 'r')`, "claimed"})
	opened := step{`count(*) FROM payments.open_recovery(now())`, "1"}
	// A charge ID encodes its creation time, so this one is built from now(). The time is rounded down, as NewChargeID
	// does. Rounding up could place the charge after the start of the recovery window.
	adopted := step{`test.event('paid', jsonb_build_object('order_id', 'o', 'mark',
		'ch_' || lpad(to_hex(floor(extract(epoch FROM now()) * 1000)::bigint), 12, '0') || substr(` + ownMark + `, 16)))`, "applied"}
	timeIsOver := step{`payments.end_recovery()`, "true"}
	runScenarios(t, map[string][]step{
		"no loss":                    then(refunding, weighed(""), judged("null")),
		"an open window":             then(refunding, opened, weighed(lost)),
		"the timer gives no verdict": then(refunding, opened, timeIsOver, weighed(lost), judged("null"), weighed(lost)),
		"a harmless failover":        then(refunding, opened, judged("harmless"), weighed("ask_first")),
		"a payment after the window": then(then([]step{opened, timeIsOver}, refunding...), weighed("")),
		"a second window takes over": then(refunding, opened, opened, judged("took_over"), weighed(lost)),
		"a harmless failover does not excuse an earlier loss": then(refunding, opened, timeIsOver, opened, judged("harmless"), weighed(lost)),
		"nor a later one": then(refunding, opened, judged("harmless"), opened, timeIsOver, weighed(lost)),
		"a refund was adopted": then(refunding, opened,
			step{`test.event('refund_partial', '{"refund_number": "lost", "refund_amount": 100}')`, "applied"}, judged("adopted")),
		"and a retry has taken it over": then(orderPaid, opened, lookedUp("{}"),
			step{`test.event('refund_partial', '{"refund_number": "r", "refund_amount": 300}')`, "applied"},
			step{`test.refund('o', 'k1', 'r')`, "claimed"}, judged("adopted")),
		"a payment was adopted": then(merchantKnown, opened,
			adopted, judged("adopted")),
		"a payment that is adopted later withdraws the verdict": then(merchantKnown, opened, judged("harmless"),
			adopted,
			step{`verdict FROM payments.recovery_status()`, "adopted"}),
		"no cancel is lost in a harmless failover": then(codeShown, opened, judged("harmless"),
			step{`test.event('paid')`, "applied"}, step{`rechecks FROM payments.movements`, "0"}),
	})
}

func TestRefundIsSentOnlyAfterAListThatCanBeComplete(t *testing.T) {
	t.Parallel()
	start := func(arguments, want string) step {
		return step{`outcome FROM payments.start_refund('m', 'k1', 'p', sha256('a'), 'o', 'r', 'k1', 300, ` + arguments + `)`, want}
	}
	ended := then(orderPaid, commitsLost, step{`payments.end_recovery()`, "true"})
	runScenarios(t, map[string][]step{
		"a lost request may be in flight": then(ended, start(`p_listed => 'applied'`, "list_first")),
		"the provider's wait is over":     then(ended, start(`p_listed => 'applied', p_lost_waits => '{"alipay": "0"}'`, "claimed")),
		"a query is no list":              then(ended, start(`p_queried => 'r', p_lost_waits => '{"alipay": "0"}'`, "list_first")),
		"without a list, a refusal stays in doubt even after the window": then(ended, start(`p_listed => 'no_list'`, "claimed"),
			step{`test.finish('k1', '{"result": "declined"}')`, "left_in_doubt in_doubt"}),
		"but not after a harmless failover": then(orderPaid, commitsLost, step{`payments.judge_loss()`, "harmless"},
			start(`p_listed => 'no_list'`, "claimed"), step{`test.finish('k1', '{"result": "declined"}')`, "completed refused"}),
	})
}
