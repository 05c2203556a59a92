//go:build simulation

package simulation

// knownFaults lists the violations that do not fail a run, by the start of their
// signature. The default run fails if an entry no longer occurs.
var knownFaults = []string{
	"confirmed_after_cancel",
	"confirmed_unpaid",
	"debit_cancelled",
	"disputed_total",
	"double_debit",
	"double_refund",
	"false_case",
	"false_denial",
	"false_success",
	"final_state",
	"foreign_trade_touched",
	"harmful_advice",
	"late_double_refund",
	"payment_returned",
	"refund_lost",
	"refund_stuck",
	"refunded_total",
	"shop_state",
	"unbounded_calls",
	"webhook_rejected",
}
