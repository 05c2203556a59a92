package ledger

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// Case is a row of payments.cases, or the payload of a case_opened event.
type Case struct {
	ID         int64      `json:"case_id"`
	Kind       string     `json:"kind"`
	Merchant   string     `json:"merchant"`
	OrderID    string     `json:"order_id"`
	OpenedAt   time.Time  `json:"opened_at"`
	ResolvedAt *time.Time `json:"resolved_at"`
	Detail     struct {
		Provider string `json:"provider"`
		TradeNo  string `json:"trade_no"`
		Amount   int64  `json:"amount"`
		Excess   int64  `json:"excess"`
		// Announced is set only in a refunded_twice case, which reports that the buyer was refunded twice. It says
		// whether the shop can see both refunds in its refund webhooks. It is false if both have the same refund_id,
		// because a shop records one amount per refund_id.
		Announced *bool `json:"announced"`
	} `json:"detail"`
	// Charge is the attempt or the held payment that the case refers to, if any.
	Charge struct {
		TradeNo   string    `json:"trade_no"`
		Direct    bool      `json:"direct"`
		CreatedAt time.Time `json:"created_at"`
	} `json:"charge_row"`
}

// ReadCases lists all cases, oldest first.
func ReadCases(ctx context.Context, conn *pgx.Conn) ([]Case, error) {
	rows, _ := conn.Query(ctx, `SELECT to_jsonb(c) || jsonb_build_object('charge_row', to_jsonb(m))
  FROM payments.cases AS c LEFT JOIN payments.movements AS m ON m.merchant = c.merchant AND m.movement_id = c.charge_id ORDER BY c.case_id`)
	return pgx.CollectRows(rows, pgx.RowTo[Case])
}

// IsOpen reports whether the case is unresolved and has one of the kinds.
func (c Case) IsOpen(kinds ...string) bool {
	return c.ResolvedAt == nil && slices.Contains(kinds, c.Kind)
}

// Rules describe the features that a test run uses. The features decide which kinds of open case are accepted as
// the explanation of an excess payment. The zero value accepts the fewest kinds.
type Rules struct {
	// Statements means that the run imports the providers' statements.
	Statements bool
	// Unmarked means that a provider may report a payment without its mark, the charge ID that proves it is ours.
	Unmarked bool
}

// ReportsExcess reports whether c is an open case that tells an operator that payment p may need a refund. The checker
// treats an excess payment as a violation unless it was refunded or has such a case.
func (r Rules) ReportsExcess(c Case, p *Payment) bool {
	switch {
	case c.Detail.TradeNo != p.TradeNo:
		return false
	case c.IsOpen("second_payment", "paid_after_close", "unverified_payment", "unknown_order", "unknown_charge"):
		return c.Charge.TradeNo == p.TradeNo
	case c.IsOpen("paid_twice", "unknown_payment"):
		return r.Statements
	case c.IsOpen("refund_failed"):
		return p.Bounced && c.Detail.Amount >= p.Kept()
	}
	return c.IsOpen("earlier_payment") && r.Unmarked && c.Charge.TradeNo == p.TradeNo
}

// Order combines the providers' and payonce's records of one order.
type Order struct {
	Payments []*Payment
	// Paying is the payment that pays the order according to payonce, or nil.
	Paying *Payment
	// Refunded and Disputed are the order's totals in payonce. SucceededRefunds is the sum of the refunds of Paying
	// that payonce records as successful.
	Refunded, Disputed, SucceededRefunds int64
	Cases                                []Case
}

// HasOpenCase reports whether the order has an unresolved case of one of the kinds.
func (o Order) HasOpenCase(kinds ...string) bool {
	return slices.ContainsFunc(o.Cases, func(c Case) bool { return c.IsOpen(kinds...) })
}

// Compare reports each difference between payonce's and the providers' records of an order, unless an open case
// explains the difference.
func (r Rules) Compare(o Order, report func(signature, format string, args ...any)) {
	for _, p := range o.Payments {
		if p != o.Paying && p.Kept() > 0 && !slices.ContainsFunc(o.Cases, func(c Case) bool { return r.ReportsExcess(c, p) }) {
			report("payment_kept/"+p.Provider, "%d of a payment that pays nothing was not refunded", p.Kept())
		}
	}
	p := o.Paying
	if p == nil {
		return
	}
	explained := o.HasOpenCase("unknown_refund", "refunded_at_provider")
	if o.Refunded > p.Refunded {
		// payonce's refund total is higher than the provider's. An open missing_refund case explains that. So does an
		// open refund_failed case, if payonce still records the failed refund as successful.
		explained = o.HasOpenCase("missing_refund") || o.SucceededRefunds > p.Refunded && o.HasOpenCase("refund_failed")
	}
	if o.Refunded != p.Refunded && !explained {
		report("refunded_total/"+p.Provider, "refunded is %d, the ledger has %d", o.Refunded, p.Refunded)
	}
	if o.Disputed != p.Disputed && !o.HasOpenCase("dispute", "disputed") {
		report("disputed_total/"+p.Provider, "disputed is %d, the ledger has %d", o.Disputed, p.Disputed)
	}
}
