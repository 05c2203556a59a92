package outbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

// MaxListed is the largest limit that List accepts.
const MaxListed = 10000

// The reasons why Resend refuses.
var (
	ErrUnknownEvent = errors.New("the order has no such event")
	ErrWithdrawn    = errors.New("the event was withdrawn, because a later one supersedes it")
)

// Filter selects all events of one order or, if OrderID is empty, the events that wait for delivery. An empty Merchant
// means all merchants.
type Filter struct{ Merchant, OrderID string }

// Delivery is an event with the state of its webhook.
type Delivery struct {
	Event

	// State is pending, delivered or withdrawn.
	State         string     `json:"state"`
	Attempts      int        `json:"attempts"`
	LastResult    string     `json:"last_result,omitempty"`
	LastAttemptAt *time.Time `json:"last_attempt_at,omitempty"`
	NextAttemptAt *time.Time `json:"next_attempt_at,omitempty"`
}

func listRows(ctx context.Context, db guard.DB, f Filter, limit int) ([]eventRow, error) {
	var rows []eventRow
	err := db.QueryRow(ctx, `SELECT payments.operator_events(p_merchant => nullif($1::text, ''), p_order_id => nullif($2::text, ''), p_limit => $3::int)`,
		f.Merchant, f.OrderID, limit).Scan(&rows)
	if err != nil {
		return nil, fmt.Errorf("list events: %w", err)
	}
	return rows, nil
}

// List returns events for an operator, oldest first. It needs the role that owns the schemas.
func List(ctx context.Context, db guard.DB, f Filter, limit int) ([]Delivery, error) {
	rows, err := listRows(ctx, db, f, limit)
	if err != nil {
		return nil, err
	}
	deliveries := make([]Delivery, len(rows))
	for i, row := range rows {
		d := Delivery{Attempts: row.Attempts, LastResult: row.LastResult, LastAttemptAt: row.LastAttemptAt}
		if d.Event, err = row.event(); err != nil {
			return nil, err
		}
		switch {
		case !row.WithdrawnAt.IsZero():
			d.State = "withdrawn"
		case !row.DeliveredAt.IsZero():
			d.State = "delivered"
		default:
			d.State, d.NextAttemptAt = "pending", &row.DueAt
		}
		deliveries[i] = d
	}
	return deliveries, nil
}

type resendParams struct {
	Merchant   string `sql:"p_merchant,text"`
	OrderID    string `sql:"p_order_id,text"`
	Kind       string `sql:"p_kind,text"`
	Reference  string `sql:"p_reference,text"`
	Occurrence int    `sql:"p_occurrence,int"`
	Actor      string `sql:"p_actor,text"`
}

var resendEvent = postgres.Named[resendParams](`SELECT payments.operator_resend_event(...)`)

// Resend queues an event's merchant webhook again, and records in the journal who asked for it. It needs the role that
// owns the schemas.
func Resend(ctx context.Context, db guard.DB, f Filter, id, actor string) error {
	rows, err := listRows(ctx, db, f, MaxListed)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(rows, func(row eventRow) bool { return row.id() == id })
	if i < 0 {
		return ErrUnknownEvent
	}
	row, queued := rows[i], false
	err = db.QueryRow(ctx, resendEvent.SQL, resendEvent.Args(resendParams{
		Merchant: row.Merchant, OrderID: row.OrderID, Kind: row.Kind, Reference: row.Reference, Occurrence: row.Occurrence, Actor: actor,
	})...).Scan(&queued)
	if err != nil {
		return fmt.Errorf("resend event %s: %w", id, err)
	}
	if !queued {
		return ErrWithdrawn
	}
	return nil
}
