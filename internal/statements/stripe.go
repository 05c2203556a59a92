package statements

import (
	"strings"
	"time"

	"github.com/payonce/payonce/internal/money"
)

// stripeActivity is balance_change_from_activity.itemized: all but payouts.
var stripeActivity = &report{
	provider: "stripe", name: "balance change from activity", zone: time.UTC,
	columns: map[field][]string{
		timeField: {"created"}, kindField: {"reporting_category"}, currencyField: {"currency"},
		numberField: {"payment_metadata[order_id]"}, refundField: {"refund_metadata[refund_id]"},
		tradeField: {"payment_intent_id", "charge_id", "source_id"}, amountField: {"gross"}, feeField: {"fee"},
		idField: {"balance_transaction_id"}, markField: {"payment_metadata[charge_id]"}, sourceField: {"source_id"},
		paidField: {"customer_facing_amount"}, paidInField: {"customer_facing_currency"},
	},
	needed: []field{timeField, kindField, currencyField, amountField, feeField},
	entry:  stripeEntry,
	totals: noTotals,
}

// stripePayouts is payouts.itemized.
var stripePayouts = &report{
	provider: "stripe", name: "payouts", zone: time.UTC,
	columns: map[field][]string{
		timeField: {"effective_at"}, kindField: {"reporting_category"}, currencyField: {"currency"}, tradeField: {"payout_id"},
		amountField: {"gross"}, feeField: {"fee"}, idField: {"balance_transaction_id"},
	},
	needed: []field{timeField, kindField, currencyField, tradeField, amountField},
	entry:  stripeEntry,
	totals: noTotals,
}

func stripeEntry(r row, _ *tally) (Entry, error) {
	e, err := r.entry("")
	if err != nil {
		return e, err
	}
	if e.Kind = stripeKinds[r.text(kindField)]; e.Kind == "" {
		e.Kind = Other
	}
	source := r.text(sourceField)
	if e.Kind == Refund && e.RefundNo == "" {
		e.RefundNo = source // made in the dashboard
	}
	if e.TradeNo == "" {
		e.TradeNo = source
	}
	currency := strings.ToUpper(r.text(paidInField))
	if currency == "" || currency == e.Currency {
		return e, nil
	}
	if _, err := money.Exponent(currency); err != nil {
		return e, err
	}
	e.Currency = currency
	e.Amount, err = r.amount(paidField)
	return e, err
}

func noTotals(row, *tally) (int, bool, error) { return 0, false, nil }

var stripeKinds = map[string]Kind{
	"charge": Payment, "refund": Refund, "refund_failure": Refund, "dispute": Dispute, "dispute_reversal": DisputeWon,
	"fee": Fee, "tax": Fee, "payout": Payout, "payout_reversal": Payout,
}
