package outbox

import (
	"cmp"
	"encoding/json"
	"net/url"
	"strconv"
	"time"
)

// Event is what a merchant receives, either as the body of a webhook or by polling the event feed.
type Event struct {
	ID        string          `json:"id"`
	OrderID   string          `json:"order_id"`
	Kind      string          `json:"kind"`
	Reference string          `json:"reference,omitempty"`
	Payload   json.RawMessage `json:"payload"`
	Merchant  string          `json:"merchant"`
	CreatedAt time.Time       `json:"created_at"`
	// Sequence increases from one event of an order to the next. It is a timestamp, because a counter would repeat its
	// values after a database restore.
	Sequence    int64             `json:"sequence"`
	OrderStatus string            `json:"order_status,omitempty"`
	Metadata    map[string]string `json:"metadata,omitempty"`
	WithdrawnAt time.Time         `json:"withdrawn_at,omitzero"`
}

// eventRow is the result of payments.describe_event.
type eventRow struct {
	Merchant      string            `json:"merchant"`
	OrderID       string            `json:"order_id"`
	Kind          string            `json:"kind"`
	Reference     string            `json:"reference"`
	Occurrence    int               `json:"occurrence"`
	RetryOf       string            `json:"retry_of"`
	RefundAttempt int               `json:"refund_attempt"`
	Listed        bool              `json:"listed"`
	Snapshot      json.RawMessage   `json:"snapshot"`
	OrderStatus   string            `json:"order_status"`
	Metadata      map[string]string `json:"metadata"`
	CreatedAt     time.Time         `json:"created_at"`
	AsOf          time.Time         `json:"as_of"`
	Position      int64             `json:"feed_position"`
	WithdrawnAt   time.Time         `json:"withdrawn_at"`
	DeliveredAt   time.Time         `json:"delivered_at"`
	DueAt         time.Time         `json:"due_at"`
	Attempts      int               `json:"attempts"`
	LastAttemptAt *time.Time        `json:"last_attempt_at"`
	LastResult    string            `json:"last_result"`
}

// id returns the event's ID, which is printable ASCII without spaces. The ID is derived from what the event is about,
// so an event that is created again after a restore has the same ID. PathEscape escapes "/" and "#", so they can serve
// as separators.
func (r eventRow) id() string {
	subject := url.PathEscape(cmp.Or(r.RetryOf, r.Reference, r.OrderID))
	if r.Listed {
		subject = url.PathEscape(r.Merchant) + "/" + subject
	}
	if r.RefundAttempt > 1 || r.Occurrence > 1 {
		subject += "#" + strconv.Itoa(r.RefundAttempt)
	}
	if r.Occurrence > 1 {
		subject += "-" + strconv.Itoa(r.Occurrence)
	}
	return r.Kind + ":" + subject
}

func (r eventRow) event() (event Event, err error) {
	event = Event{
		ID: r.id(), OrderID: r.OrderID, Kind: r.Kind, Reference: cmp.Or(r.RetryOf, r.Reference), Payload: r.Snapshot,
		Merchant: r.Merchant, CreatedAt: r.CreatedAt.UTC(), Sequence: r.AsOf.UnixMicro(), OrderStatus: r.OrderStatus,
		Metadata: r.Metadata, WithdrawnAt: r.WithdrawnAt.UTC(),
	}
	if r.Kind == caseOpened {
		event.Payload, err = addAdvice(r.Snapshot)
	}
	return event, err
}
