package stripe

import (
	"cmp"
	"maps"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/statements"
)

var downloadAdvice = i18n.Text{
	`download "Balance change from activity", itemized and with all columns, at https://dashboard.stripe.com/reports/balance`,
	"请在 https://dashboard.stripe.com/reports/balance 下载包含全部列的“Balance change from activity”明细报表",
}

var (
	errNoIntentID = i18n.Errorf(i18n.Text{
		"payment_intent_id and source_id, or Stripe's secret key to look them up: %s", "payment_intent_id 和 source_id（或配置 Stripe 密钥以便查询）：%s",
	}, downloadAdvice)
	errNoTransactionID = i18n.Errorf(i18n.Text{"balance_transaction_id: %s", "balance_transaction_id：%s"}, downloadAdvice)
)

var statementFormats = []*statements.Format{
	newReportFormat("balance change from activity", statements.WholeDays, readTransaction, map[statements.Field][]string{
		statements.TimeField:         {"created_utc", "created"},
		statements.LocalTimeField:    {"created"},
		statements.CardCountryField:  {"card_country"},
		statements.TradeField:        {"payment_intent_id"},
		statements.SourceField:       {"source_id", "refund_id"},
		statements.OrderField:        {"payment_metadata[" + metaOrder + "]"},
		statements.MarkField:         {"payment_metadata[" + metaCharge + "]"},
		statements.RefundField:       {"refund_metadata[" + metaRefund + "]"},
		statements.PaidField:         {"customer_facing_amount"},
		statements.PaidCurrencyField: {"customer_facing_currency"},
	}),
	newReportFormat("payouts", statements.Subset, readPayout, map[statements.Field][]string{
		statements.TimeField:  {"effective_at_utc", "effective_at"},
		statements.TradeField: {"payout_id"},
	}, statements.TradeField),
	newReportFormat("balance history", statements.WholeDays, readTransaction, map[statements.Field][]string{
		statements.TimeField:         {"created_utc"},
		statements.IDField:           {"id"},
		statements.KindField:         {"type"},
		statements.SourceField:       {"source"},
		statements.AmountField:       {"amount"},
		statements.PaidField:         {"customerfacingamount"},
		statements.PaidCurrencyField: {"customerfacingcurrency"},
	}, statements.IDField, statements.SourceField, statements.NetField),
	{
		Provider: Name, Name: "payments export", Refusal: downloadAdvice,
		Columns: map[statements.Field][]string{
			statements.IDField: {"id"}, statements.AmountField: {"amount"}, statements.RefundedField: {"amountrefunded"},
		},
		Required: []statements.Field{statements.IDField, statements.AmountField, statements.RefundedField},
	},
}

// newReportFormat returns the format of a report that lists balance transactions. All such reports share a set of
// columns. The argument `special` adds columns to that set, or overrides them.
func newReportFormat(
	name string, coverage statements.Coverage, read func(statements.Row, *statements.Entry, *statements.Tally) error,
	special map[statements.Field][]string, required ...statements.Field,
) *statements.Format {
	columns := map[statements.Field][]string{
		statements.IDField: {"balance_transaction_id"}, statements.KindField: {"reporting_category"}, statements.CurrencyField: {"currency"},
		statements.AmountField: {"gross"}, statements.FeeField: {"fee"}, statements.NetField: {"net"}, statements.TaxField: {feeTaxColumn},
	}
	maps.Copy(columns, special)
	return &statements.Format{
		Provider: Name, Name: name, Coverage: coverage, UniqueIDs: true, Zone: time.UTC, Columns: columns, Entry: read,
		Required: append(required, statements.TimeField, statements.KindField, statements.CurrencyField, statements.AmountField, statements.FeeField),
	}
}

// feeTaxColumn names the column with the part of the fee that is tax. Only the files that Provider.Statement writes
// have this column.
const feeTaxColumn = "fee_details[tax]"

// transactionKinds maps a row's reporting category or type, whichever the report has, to the kind of its entry
// (docs.stripe.com/reports/balance-transaction-types). Any other name is of the kind Other.
var transactionKinds = map[string]statements.Kind{
	"charge": statements.Payment, "payment": statements.Payment,
	"charge_failure": statements.Payment, "payment_failure_refund": statements.Payment,
	"refund": statements.Refund, "payment_refund": statements.Refund, "refund_failure": statements.Refund,
	"dispute": statements.Dispute, "dispute_reversal": statements.DisputeWon,
	"fee": statements.Fee, "tax": statements.Fee, "stripe_fee": statements.Fee, "tax_fee": statements.Fee,
	"network_cost": statements.Fee, "stripe_fx_fee": statements.Fee,
	"payout": statements.Payout, "payout_reversal": statements.Payout,
	"payout_failure": statements.Payout, "payout_cancel": statements.Payout,
}

// transactionSigns gives the sign that an amount must have in each payment and refund category. Stripe lists a
// reversal under a category of its own, so a row with the opposite sign was altered and is rejected.
var transactionSigns = map[string]int{
	"charge": 1, "payment": 1, "refund_failure": 1,
	"refund": -1, "payment_refund": -1, "charge_failure": -1, "payment_failure_refund": -1,
}

// readCategory returns a row's category or type. The balance history has the type "adjustment" for several categories,
// which the source's prefix and the amount's sign tell apart.
func readCategory(r statements.Row, amount statements.Amount) string {
	category := strings.ToLower(r.Text(statements.KindField))
	if category != "adjustment" {
		return category
	}
	prefix, _, _ := strings.Cut(r.Text(statements.SourceField), "_")
	switch isDispute := prefix == "du" || prefix == "dp"; {
	case isDispute && amount > 0:
		return "dispute_reversal"
	case isDispute && amount < 0:
		return "dispute"
	case (prefix == "re" || prefix == "pyr") && amount > 0:
		return "refund_failure"
	default:
		return category
	}
}

func readTransaction(r statements.Row, e *statements.Entry, _ *statements.Tally) error {
	if r.Text(statements.NetField) != "" && e.Amount-e.Fee != r.Amount(statements.NetField) {
		return i18n.Errorf(i18n.Text{"gross minus fee is not net: the row is truncated or was changed", "总额减手续费不等于净额：该行不完整或被改动"})
	}
	category := readCategory(r, e.Amount)
	if transactionSigns[category]*cmp.Compare(e.Amount, 0) < 0 {
		return i18n.Errorf(i18n.Text{"the amount has the wrong sign for a %s: the row was changed", "金额的正负号与类别 %s 不符：该行被改动"}, category)
	}
	e.Kind, e.Number = transactionKinds[category], e.Mark
	switch source := r.Text(statements.SourceField); e.Kind {
	case statements.Refund:
		e.RefundNo, e.RefundTradeNo = cmp.Or(e.RefundNo, source), source
		fallthrough
	case statements.Payment, statements.Dispute, statements.DisputeWon:
		// payonce stores a payment's intent ID (pi_…), not Stripe's charge ID (ch_…). If this line has no ID that
		// payonce stores, set MissingColumns. The import must then get the missing IDs from a report that it downloads
		// from Stripe.
		if !r.Has(statements.TradeField) && !e.HasMark || e.Kind == statements.Refund && e.RefundNo == "" {
			e.MissingColumns = errNoIntentID
		}
	default:
		e.TradeNo = cmp.Or(e.TradeNo, source)
	}
	if currency := strings.ToUpper(r.Text(statements.PaidCurrencyField)); currency != "" && currency != e.Currency && r.Text(statements.PaidField) != "" {
		if e.Currency, e.Amount = currency, r.Amount(statements.PaidField).Abs(); e.Settled < 0 {
			e.Amount = -e.Amount
		}
	}
	e.ZoneUnknown = !r.HasColumn("created_utc") // the file does not say which time zone the column "created" is in
	// Several reports may list the same transaction with the same amounts. The entry with the highest e.Detail then
	// counts as the most exact. The conditions below are ordered by importance. Each adds one bit to e.Detail, so it
	// outweighs all later conditions together.
	e.Detail = 1
	for _, present := range []bool{!e.ZoneUnknown, r.Has(statements.PaidField), e.HasMark, r.Has(statements.TradeField), r.Has(statements.TaxField)} {
		if e.Detail *= 2; present {
			e.Detail++
		}
	}
	requireTransactionID(e)
	return nil
}

// readPayout completes a payout entry. It takes the direction from the category, because the report
// lists all payouts as positive.
func readPayout(r statements.Row, e *statements.Entry, _ *statements.Tally) error {
	category := strings.ToLower(r.Text(statements.KindField))
	if e.Kind = transactionKinds[category]; e.Kind == statements.Payout {
		if e.Amount = e.Amount.Abs(); category == "payout" {
			e.Amount, e.Fee = -e.Amount, e.Fee.Abs()
		}
		e.Settled = e.Amount
	}
	requireTransactionID(e)
	return nil
}

func requireTransactionID(e *statements.Entry) {
	if e.ID == "" {
		e.MissingColumns = errNoTransactionID
	}
}
