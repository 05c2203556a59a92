// Package operator implements what the console and the commands do: list keys, read the timeline of a key or order, and
// resolve a key manually. It connects as the owner of the schemas, and also works if only the guard is installed.
package operator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/payments"
)

// ErrNotFound reports that a key or order does not exist.
var ErrNotFound = errors.New("not found")

// ErrNoPayments reports an operation on orders in a database that has only the guard.
var ErrNoPayments = errors.New("schema payments is not installed in this database: it has keys and no orders")

// Desk runs an operator's queries and actions.
type Desk struct {
	pool     *pgxpool.Pool
	db       postgres.SanitizingDB // wraps pool for statements that store operator input
	payments bool
	respond  payments.Respond
	seen     *string // see Expecting
}

// Expecting returns a Desk for acting on what a page showed. If the order no longer has the given Order.Version, its
// actions on an order or a case change nothing, and have the outcome "changed".
func (d *Desk) Expecting(version string) *Desk {
	expecting := *d
	expecting.seen = &version
	return &expecting
}

// New makes a Desk over a pool whose role owns the schemas. The respond function builds the
// stored response of a charge or refund that is resolved manually.
func New(ctx context.Context, pool *pgxpool.Pool, respond payments.Respond) (*Desk, error) {
	d := &Desk{pool: pool, db: postgres.SanitizingDB{DB: pool}, respond: respond}
	var hasGuard bool
	err := pool.QueryRow(ctx, `
		SELECT count(*) FILTER (WHERE n.nspname = 'payments' AND p.proname = 'operator_take') > 0,
		       count(*) FILTER (WHERE n.nspname = 'guard' AND p.proname = 'operator_search') > 0
		  FROM pg_catalog.pg_proc AS p JOIN pg_catalog.pg_namespace AS n ON n.oid = p.pronamespace
		 WHERE p.proname IN ('operator_take', 'operator_search')`).Scan(&d.payments, &hasGuard)
	if err == nil && !hasGuard {
		return nil, errors.New("payonce is not installed in this database, or schema guard is too old: " +
			"check the database's name, or run your package's installer, `payonce sql | psql` or `payonce migrate`")
	}
	return d, wrapError("look for schema payments", err)
}

// IsOwner reports whether the pool's role may call the functions for operators.
func (d *Desk) IsOwner(ctx context.Context) (may bool, err error) {
	err = d.pool.QueryRow(ctx, `
		SELECT pg_catalog.has_function_privilege('guard.operator_history(text, text)', 'EXECUTE')`).Scan(&may)
	return may, wrapError("check the role", err)
}

// Key is one idempotency key, without its response.
type Key struct {
	Scope          string     `json:"scope"`
	Key            string     `json:"key"`
	State          string     `json:"state"`
	RequestPath    string     `json:"request"`
	Fence          int64      `json:"fence"`
	ResponseStatus *int       `json:"response_status"`
	CreatedAt      time.Time  `json:"created_at"`
	LeaseUntil     time.Time  `json:"lease_until"`
	CompletedAt    *time.Time `json:"completed_at"`
	ExpiresAt      time.Time  `json:"expires_at"`
	// Age is how long ago the key was claimed, by the database's clock.
	Age time.Duration `json:"-"`

	Trace
}

// Filter selects keys. An empty field matches all.
type Filter struct {
	Scope, Prefix, State string
	OlderThan            time.Duration
	Limit                int
	// guard.operator_search documents these.
	Text, Route, Status string
	From, Until         time.Time
	// Step is the step of the references that Text may be, and that the keys get. Empty means UsualSteps.
	Step string
}

const keyColumns = `k.scope, k.key, k.state, k.request_path, k.fence, k.response_status, k.created_at, k.lease_until,
       k.completed_at, k.expires_at, pg_catalog.clock_timestamp() - k.created_at`

// Keys lists keys, newest first. With the state in_doubt, it omits a key whose charge or refund has a known outcome,
// even if no response is stored for that key yet.
func (d *Desk) Keys(ctx context.Context, f Filter) ([]Key, error) {
	if f.needsSearch() {
		keys, _, err := d.searchKeys(ctx, f, 0)
		return keys, err
	}
	const call = `guard.operator_list(p_scope => nullif($1::text, ''), p_prefix => nullif($2::text, ''),
		p_state => nullif($3::text, ''), p_older_than => nullif($4::interval, '0'), p_limit => $5::int)`
	keys, err := d.queryKeys(ctx, d.selectKeys(call)+d.omitDecided(f), f.Scope, f.Prefix, f.State, f.OlderThan, f.Limit)
	if err != nil {
		return nil, wrapError("list the keys", err)
	}
	return keys, d.AddReferences(ctx, keys, f.Step)
}

// Event is one entry of a timeline.
type Event struct {
	At      time.Time `json:"at"`
	Source  string    `json:"source"`
	Event   string    `json:"event"`
	Subject string    `json:"subject"`
	// Detail holds facts of the event, by name.
	Detail map[string]any `json:"detail"`
}

// Fact is one detail of an event or a case.
type Fact struct{ Name, Value string }

// Facts formats the entries of a detail map as text, sorted by name.
func Facts(detail map[string]any) []Fact {
	facts := make([]Fact, 0, len(detail))
	for _, name := range slices.Sorted(maps.Keys(detail)) {
		value := fmt.Sprint(detail[name])
		if number, ok := detail[name].(float64); ok {
			value = strconv.FormatFloat(number, 'f', -1, 64)
		}
		facts = append(facts, Fact{name, value})
	}
	return facts
}

// KeyTimeline is a key with its history. Key is nil if the key was released or purged.
type KeyTimeline struct {
	Key      *Key     `json:"key"`
	Merchant string   `json:"merchant,omitempty"`
	Orders   []string `json:"orders"`
	Story    []Event  `json:"story"`
	// Earlier has the key's requests that were released, forgotten or dropped, newest first.
	Earlier []Key `json:"earlier,omitempty"`
	Work    Work  `json:"-"`
}

// Key returns the timeline of a key, or ErrNotFound.
func (d *Desk) Key(ctx context.Context, scope, key string) (KeyTimeline, error) {
	story, err := d.readKey(ctx, scope, key)
	if err != nil {
		return story, err
	}
	if story.Earlier, err = d.listEarlier(ctx, scope, key); err != nil {
		return story, err
	}
	if len(story.Orders) > 0 {
		err := d.pool.QueryRow(ctx, `SELECT coalesce(payments.operator_key_merchant(p_scope => $1, p_key => $2), '')`, scope, key).Scan(&story.Merchant)
		if err != nil {
			return story, wrapError("find the key's merchant", err)
		}
	}
	if story.Story, err = d.keyEvents(ctx, scope, key, story.Merchant, story.Orders); err != nil {
		return story, err
	}
	if story.Latest() == nil && len(story.Story) == 0 {
		return story, ErrNotFound
	}
	return story, nil
}

func (d *Desk) ordersOf(ctx context.Context, scope, key string) ([]string, error) {
	if !d.payments {
		return []string{}, nil
	}
	rows, _ := d.pool.Query(ctx, `SELECT payments.operator_orders_of(p_scope => $1, p_key => $2) AS o ORDER BY o`, scope, key)
	orders, err := pgx.CollectRows(rows, pgx.RowTo[string])
	return orders, wrapError("look for the key's orders", err)
}

// keyEventsSQL lists the events of the key's own row and the operators' actions on it.
const keyEventsSQL = `
SELECT e.at, e.source, e.event, e.subject, e.detail
  FROM (SELECT 0, h.at, 'operator', 'operator_' || h.action, $2::text,
               pg_catalog.jsonb_build_object('actor', h.actor, 'reason', h.reason, 'forced', h.forced)
          FROM guard.operator_history(p_scope => $1::text, p_key => $2::text) AS h
        UNION ALL
        SELECT t.place, t.at, 'key', t.event, $2::text, t.detail
          FROM guard.inspect(p_scope => $1::text, p_key => $2::text) AS k
         CROSS JOIN LATERAL (VALUES
               (0, k.created_at, 'key_claimed', pg_catalog.jsonb_build_object('request', k.request_path)),
               (0, CASE WHEN k.locked_at > k.created_at THEN k.locked_at END, 'key_taken_over',
                pg_catalog.jsonb_build_object('fence', k.fence)),
               (2, CASE k.state WHEN 'in_doubt' THEN k.lease_until END, 'lease_ended', '{}'),
               (2, k.completed_at, 'response_stored',
                pg_catalog.jsonb_build_object('status', k.response_status, 'bytes', k.response_bytes))
               ) AS t (place, at, event, detail)
         WHERE t.at IS NOT NULL
       ) AS e (place, at, source, event, subject, detail)
 ORDER BY e.at, e.place`

// keyOrdersSQL lists the events of a key's orders, except those that keyEventsSQL covers.
const keyOrdersSQL = `
SELECT e.at, e.source, e.event, e.subject, e.detail
  FROM pg_catalog.unnest($1::text[]) AS o (order_id)
 CROSS JOIN LATERAL payments.order_story(p_order_id => o.order_id, p_merchant => nullif($2::text, '')) AS e
 WHERE e.source <> 'key' AND pg_catalog.left(e.event, 9) <> 'operator_'
 ORDER BY e.at`

func (d *Desk) keyEvents(ctx context.Context, scope, key, merchant string, orders []string) ([]Event, error) {
	events, err := d.events(ctx, keyEventsSQL, scope, key)
	if err != nil || len(orders) == 0 {
		return events, err
	}
	others, err := d.events(ctx, keyOrdersSQL, orders, merchant)
	return merge(events, others), err
}

func (d *Desk) events(ctx context.Context, sql string, args ...any) ([]Event, error) {
	rows, _ := d.pool.Query(ctx, sql, args...)
	events, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Event])
	return events, wrapError("read the timeline", err)
}

// merge joins two sorted timelines. On equal times, a comes first.
func merge(a, b []Event) []Event {
	merged := make([]Event, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if b[0].At.Before(a[0].At) {
			merged, b = append(merged, b[0]), b[1:]
		} else {
			merged, a = append(merged, a[0]), a[1:]
		}
	}
	return append(append(merged, a...), b...)
}

// Order is an order with its items, movements, cases and timeline.
type Order struct {
	ID           string  `json:"order_id"`
	Merchant     string  `json:"merchant"`
	Amount       int64   `json:"amount"`
	Currency     string  `json:"currency"`
	Status       string  `json:"status"`
	PaidChargeID *string `json:"paid_charge_id"`
	// Version changes whenever the order is paid or refused, or what its buyer gets back changes.
	Version string `json:"version"`
	// OpenChargeID is the charge that the buyer is asked to pay.
	OpenChargeID *string `json:"open_charge_id"`
	Refunded     int64   `json:"refunded"`
	// Refundable is the most that can still be refunded, after all known refunds, repayments and disputes.
	Refundable int64 `json:"refundable"`
	// Refunding is the amount of the refunds that have no final result yet.
	Refunding int64 `json:"refunding"`
	// Deliverable says whether the shop may deliver the order. If it may not, UndeliverableReason says why.
	Deliverable         bool       `json:"deliverable"`
	UndeliverableReason string     `json:"undeliverable_reason,omitempty"`
	RefusedAt           *time.Time `json:"refused_at"`
	// NextStep says what happens next to a paid order, as payments.decide_next_step documents. KeptBy is the operator
	// who wrote off the rest of an undeliverable order's payment.
	NextStep string `json:"next_step,omitempty"`
	KeptBy   string `json:"kept_by,omitempty"`
	// Payments has the account of each successful charge, the order's own first.
	Payments []Account `json:"payments"`
	// Hold is nil unless DeliverOrder can withdraw a debt or end a hold now.
	Hold *Hold `json:"hold,omitempty"`
	// RefundDueAt is when the reconciler next tries to refund a refused order. Nil means that it plans no try.
	RefundDueAt *time.Time `json:"refund_due_at,omitempty"`
	// ExpiresAt is when the order closes if it is unpaid. Nil means never.
	ExpiresAt   *time.Time `json:"expires_at"`
	CancelledAt *time.Time `json:"cancelled_at"`
	CreatedAt   time.Time  `json:"created_at"`
	UpdatedAt   time.Time  `json:"updated_at"`
	Items       []struct {
		SKU      string `json:"sku"`
		Quantity int64  `json:"quantity"`
		Stock    string `json:"stock"`
	} `json:"items"`
	Metadata map[string]string `json:"metadata,omitempty"`
	Charges  []Movement        `json:"charges"`
	Refunds  []Movement        `json:"refunds"`
	// Disputes are chargebacks. A dispute with the status "succeeded" is one that the merchant lost.
	Disputes []Movement `json:"disputes"`
	Cases    []Case     `json:"cases"`
	Story    []Event    `json:"story"`
}

// Movement is a charge, a refund or a dispute.
type Movement struct {
	ChargeID       string  `json:"charge_id"`
	RefundID       string  `json:"refund_id,omitempty"`
	IdempotencyKey string  `json:"idempotency_key"`
	Provider       string  `json:"provider,omitempty"`
	Amount         int64   `json:"amount"`
	Currency       string  `json:"currency"`
	Attempt        int     `json:"attempt,omitempty"`
	Status         string  `json:"status"`
	TradeNo        *string `json:"trade_no"`
	// Reason is why a refund was made.
	Reason string `json:"reason,omitempty"`
	// Subject is what the buyer pays for. It is empty for a refund.
	Subject string `json:"subject,omitempty"`
	// Debiting means that the charge is pending because a debit is in progress. The buyer has nothing more to do.
	Debiting bool `json:"debiting,omitempty"`
	// Submitted says that a pending charge awaits the money of a voucher, a bank transfer or a bank debit.
	Submitted bool `json:"submitted,omitempty"`
	// StalledSince is set while status queries give no result, or an expired charge cannot be closed.
	StalledSince *time.Time `json:"stalled_since,omitempty"`
	// SavedMethod is the provider's ID of a payment method that was saved for later charges. Advice is the provider's
	// code for whether to retry a decline. NeedsBuyer means that the card must not be retried without the buyer.
	SavedMethod string `json:"saved_method,omitempty"`
	Advice      string `json:"failure_advice,omitempty"`
	NeedsBuyer  bool   `json:"needs_buyer,omitempty"`
	// Origin says who started the movement, such as "client" for an API request. It is OriginManual for a repayment
	// that was made outside the provider.
	Origin string `json:"origin,omitempty"`
	// Held says why this payment matches no request. AmountUnknown means that Amount only stands in for what was paid.
	Held          string `json:"held,omitempty"`
	AmountUnknown bool   `json:"amount_unknown,omitempty"`
	// Destination is "waiting" for a refund that cannot reach the buyer, and "merchant" for one sent to the merchant.
	Destination string `json:"destination,omitempty"`
	// RequestState is "unsent" while the provider has not been asked.
	RequestState string `json:"request_state,omitempty"`
	// Superseded marks a refund attempt that another attempt has replaced.
	Superseded bool              `json:"superseded,omitempty"`
	Metadata   map[string]string `json:"metadata,omitempty"`
	// FailureKind is refused, unsent, closed or returned.
	FailureKind    *string    `json:"failure_kind"`
	FailureCode    *string    `json:"failure_code"`
	FailureMessage *string    `json:"failure_message"`
	DueAt          *time.Time `json:"due_at"`
	Inquiries      int        `json:"inquiries"`
	CreatedAt      time.Time  `json:"created_at"`
	UpdatedAt      time.Time  `json:"updated_at"`
}

// ID returns the refund ID, or else the charge ID.
func (m Movement) ID() string {
	if m.RefundID != "" {
		return m.RefundID
	}
	return m.ChargeID
}

// IsOpen reports whether m has no final status yet.
func (m Movement) IsOpen() bool { return m.Status != "succeeded" && m.Status != "failed" }

// IsQueued reports whether m is a refund that waits for the interval which its provider requires between refunds.
func (m Movement) IsQueued() bool {
	return m.RefundID != "" && m.Status == "pending" && m.RequestState == "unsent"
}

// AmbiguousError reports that several merchants use an order ID.
type AmbiguousError struct {
	OrderID   string
	Merchants []string
}

func (e *AmbiguousError) Error() string {
	return fmt.Sprintf("%d merchants have an order %q, such as %q", len(e.Merchants), e.OrderID, e.Merchants[:min(len(e.Merchants), 10)])
}

// Order returns an order, or ErrNotFound. The merchant may be empty, but the result is then an AmbiguousError if
// several merchants use the ID.
func (d *Desk) Order(ctx context.Context, merchant, id string) (Order, error) {
	var order Order
	if !d.payments {
		return order, ErrNoPayments
	}
	if merchant == "" {
		var owners []string
		if err := d.pool.QueryRow(ctx, `SELECT payments.operator_merchants(p_order_id => $1)`, id).Scan(&owners); err != nil {
			return order, wrapError("look the order up", err)
		}
		switch len(owners) {
		case 0:
			return order, ErrNotFound
		case 1:
			merchant = owners[0]
		default:
			return order, &AmbiguousError{OrderID: id, Merchants: owners}
		}
	}
	err := d.pool.QueryRow(ctx, `SELECT coalesce(payments.operator_order(p_merchant => $1, p_order_id => $2), '{}')`,
		merchant, id).Scan(&order)
	if err == nil && order.ID == "" {
		return order, ErrNotFound
	}
	return order, wrapError("look the order up", err)
}

// wrapError adds context to err and passes nil through.
func wrapError(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}
