package reconciliation

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/statements"
)

// Movement is one line of the complete log.
type Movement struct {
	// Day is the provider's own.
	Day             time.Time
	Provider        string
	At              time.Time
	Kind            string
	OrderID         string
	MovementID      *string
	Number, TradeNo string
	RefundNo        string
	Currency        string
	Amount          int64
	Fee             statements.Amount
	FeeIn           string
	// Known is the amount as payonce has it; nil: payonce keeps no record of it, such
	// as a payout.
	Known      *int64
	Difference *string
	// Booked tells that it stands in a statement.
	Booked bool
}

// Log hands over all money that moved on some days, each movement once, the oldest
// first.
func (b *Books) Log(ctx context.Context, first, last time.Time, each func(Movement) error) error {
	counted := providers.Names()
	zones := make([]string, len(counted))
	for i, provider := range counted {
		zones[i] = providers.Describe(provider).Zone.String()
	}
	rows, err := b.DB.Query(ctx, `
SELECT l.day, l.provider, l.at, l.kind, l.order_id, l.movement_id, l.number, l.trade_no, l.refund_no, l.currency,
       CASE WHEN l.booked THEN l.amount ELSE l.known END, l.fee, l.fee_in, l.known, l.difference, l.booked
  FROM payments.statement_log(p_first => $1::date, p_last => $2::date, p_providers => $3::text[], p_zones => $4::text[]) AS l`,
		first, last, counted, zones)
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	var m Movement
	_, err = pgx.ForEachRow(rows, []any{
		&m.Day, &m.Provider, &m.At, &m.Kind, &m.OrderID, &m.MovementID, &m.Number, &m.TradeNo, &m.RefundNo, &m.Currency,
		&m.Amount, &m.Fee, &m.FeeIn, &m.Known, &m.Difference, &m.Booked,
	}, func() error { return each(m) })
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	return nil
}
