package stripe

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Statements = (*Provider)(nil)

// StatementReports implements psp.Statements.
func (p *Provider) StatementReports() []string { return []string{"balance_transactions"} }

// statementColumns are named as in Stripe's own report
// balance_change_from_activity.itemized, so that one parser can read both that report and
// the files that Statement writes.
var statementColumns = []string{
	"balance_transaction_id", "created_utc", "currency", "gross", "fee", "net", "reporting_category", "source_id", "charge_id",
	"payment_intent_id", "payment_metadata[" + metaOrder + "]", "payment_metadata[" + metaCharge + "]", "refund_metadata[" + metaRefund + "]",
	"customer_facing_amount", "customer_facing_currency", feeTaxColumn, "card_country",
}

// Statement implements psp.Statements. It writes the balance transactions of a UTC day in
// the format of Stripe's own report, newest first.
func (p *Provider) Statement(ctx context.Context, _ string, day time.Time, into io.Writer) error {
	begins := time.Date(day.Year(), day.Month(), day.Day(), 0, 0, 0, 0, time.UTC)
	file := csv.NewWriter(into)
	if err := file.Write(statementColumns); err != nil {
		return fmt.Errorf("stripe: write the statement: %w", err)
	}
	last, err := "", error(nil)
	for limit := int64(pageSize); limit > 0; limit /= 5 {
		// Expanded objects can make a page exceed the response size limit. In that case,
		// smaller pages are requested.
		last, err = p.transactions(ctx, begins, last, limit, file)
		if !errors.Is(err, psp.ErrAnswerTooLarge) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("stripe: list the balance transactions: %w", concealed{err})
	}
	file.Flush()
	if err := file.Error(); err != nil {
		return fmt.Errorf("stripe: write the statement: %w", err)
	}
	return nil
}

// transactions writes the day's balance transactions to file. If last is not empty, it starts after the transaction
// with that ID. It returns the ID to resume from, even on an error.
func (p *Provider) transactions(
	ctx context.Context, begins time.Time, last string, limit int64, file *csv.Writer,
) (string, error) {
	params := &sdk.BalanceTransactionListParams{
		CreatedRange: &sdk.RangeQueryParams{GreaterThanOrEqual: begins.Unix(), LesserThan: begins.AddDate(0, 0, 1).Unix()},
		Expand:       expandSources(),
	}
	params.Limit = sdk.Int64(limit)
	if last != "" {
		params.StartingAfter = sdk.String(last)
	}
	for transaction, err := range p.client.V1BalanceTransactions.List(ctx, params).All(ctx) {
		if err != nil {
			return last, err
		}
		refunded, err := p.readRefundedBeforeDispute(ctx, transaction)
		if err != nil {
			return last, err
		}
		if err := file.Write(statementRow(transaction, refunded)); err != nil {
			return last, err
		}
		last = transaction.ID
	}
	return last, nil
}

func expandSources() []*string {
	return []*string{sdk.String("data.source"), sdk.String("data.source.payment_intent")}
}

// readRefundedBeforeDispute returns the refunded amount that sumReinstated needs, if the transaction returns a part of
// a lost dispute in another currency. For any other transaction it returns 0 without a call.
func (p *Provider) readRefundedBeforeDispute(ctx context.Context, t *sdk.BalanceTransaction) (int64, error) {
	if t.Source == nil || t.Source.Dispute == nil || t.Amount <= 0 {
		return 0, nil
	}
	dispute := t.Source.Dispute
	if dispute.Status != sdk.DisputeStatusLost || dispute.Currency == t.Currency || dispute.PaymentIntent == nil {
		return 0, nil
	}
	intent, err := p.identifyIntent(ctx, dispute.PaymentIntent.ID)
	return intent.refunded, err
}

func statementRow(t *sdk.BalanceTransaction, refunded int64) []string {
	var of origin
	if t.Source != nil {
		of = originOf(t.Source)
		if dispute := t.Source.Dispute; dispute != nil && t.Amount > 0 { // Only a part may have come back.
			if t.Currency == dispute.Currency {
				of.amount = t.Amount
			} else if returned := sumReinstated(dispute, refunded); returned > 0 && dispute.Status == sdk.DisputeStatusLost {
				of.amount = returned
			}
		}
	}
	customerAmount, customerCurrency := "", ""
	if of.currency != "" {
		if t.Amount < 0 {
			of.amount = -of.amount
		}
		customerAmount, customerCurrency = majorText(of.amount, of.currency), string(of.currency)
	}
	var tax int64
	for _, part := range t.FeeDetails {
		if part.Type == "tax" {
			tax += part.Amount
		}
	}
	return []string{
		t.ID, time.Unix(t.Created, 0).UTC().Format(time.DateTime), string(t.Currency), majorText(t.Amount, t.Currency),
		majorText(t.Fee, t.Currency), majorText(t.Net, t.Currency), string(t.ReportingCategory), of.id, of.charge, of.intent,
		of.order, of.mark, of.refund, customerAmount, customerCurrency, majorText(tax, t.Currency), of.cardCountry,
	}
}

// origin is what a balance transaction came from. amount is positive, in the currency that
// the buyer paid in, which may differ from the currency of the balance.
type origin struct {
	id, charge, intent, order, mark, refund, cardCountry string
	amount                                               int64
	currency                                             sdk.Currency
}

func originOf(source *sdk.BalanceTransactionSource) origin {
	of := origin{id: source.ID}
	var intent *sdk.PaymentIntent
	var charge *sdk.Charge
	switch {
	case source.Charge != nil:
		charge, intent = source.Charge, source.Charge.PaymentIntent
		of.amount, of.currency = charge.Amount, charge.Currency
		if details := charge.PaymentMethodDetails; details != nil && details.Card != nil {
			of.cardCountry = details.Card.Country
		}
	case source.Refund != nil:
		charge, intent = source.Refund.Charge, source.Refund.PaymentIntent
		of.amount, of.currency, of.refund = source.Refund.Amount, source.Refund.Currency, source.Refund.Metadata[metaRefund]
	case source.Dispute != nil:
		charge, intent = source.Dispute.Charge, source.Dispute.PaymentIntent
		of.amount, of.currency = source.Dispute.Amount, source.Dispute.Currency
	}
	if charge != nil {
		of.charge = charge.ID
	}
	if intent != nil {
		of.intent, of.order, of.mark = intent.ID, intent.Metadata[metaOrder], intent.Metadata[metaCharge]
	}
	return of
}

// majorText formats an amount given in Stripe's units as a decimal in the currency's major
// unit.
func majorText(amount int64, currency sdk.Currency) string {
	decimals := stripeDecimals(strings.ToUpper(string(currency)))
	sign := ""
	if amount < 0 {
		sign, amount = "-", -amount
	}
	digits := strconv.FormatInt(amount, 10)
	if decimals == 0 {
		return sign + digits
	}
	digits = strings.Repeat("0", max(0, decimals+1-len(digits))) + digits
	return sign + digits[:len(digits)-decimals] + "." + digits[len(digits)-decimals:]
}
