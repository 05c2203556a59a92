package operator

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// maxShownBody limits how much of a stored body is read for display.
const maxShownBody = 8 << 10

// StoredResponse is the beginning of a key's response, without its other headers, which may hold cookies.
type StoredResponse struct {
	ContentType string
	Body        []byte
	Size        int
}

// ReadResponse returns the response that a key's retries get, or nil.
func (d *Desk) ReadResponse(ctx context.Context, scope, key string) (*StoredResponse, error) {
	var stored StoredResponse
	var headers map[string]any
	err := d.pool.QueryRow(ctx, `
		SELECT response_headers, pg_catalog.substr(response_body, 1, $3::int), pg_catalog.octet_length(response_body)
		  FROM guard.idempotency_keys WHERE scope = $1 AND key = $2 AND completed_at IS NOT NULL`,
		scope, key, maxShownBody).Scan(&headers, &stored.Body, &stored.Size)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	for name, value := range headers {
		if text, ok := value.(string); ok && strings.EqualFold(name, "Content-Type") {
			stored.ContentType = text
		}
	}
	return &stored, wrapError("read the stored response", err)
}

// IsOverdue reports whether a reconciler should have settled a key with a note by now. It applies the rule of
// guard.count_overdue_notes, which installed guards offer only as a total.
func (d *Desk) IsOverdue(ctx context.Context, scope, key string) (bool, error) {
	found, err := d.pool.Exec(ctx, `
		SELECT 1 FROM guard.idempotency_keys
		 WHERE scope = $1 AND key = $2 AND note IS NOT NULL
		   AND (greatest(due_at, deadline) + interval '15 minutes' < pg_catalog.now()
		        OR deadline + CASE WHEN verdict IS NULL THEN 3 ELSE 26 END * interval '1 hour' < pg_catalog.now())`,
		scope, key)
	return found.RowsAffected() > 0, wrapError("check whether the key is overdue", err)
}

// listEarlier returns the records of a key's requests that were released, forgotten or dropped, newest first.
func (d *Desk) listEarlier(ctx context.Context, scope, key string) (earlier []Key, err error) {
	if scope == "" || key == "" {
		return nil, nil
	}
	for _, state := range []string{Released, Dropped} {
		found, err := d.querySearch(ctx, Filter{Scope: scope, Prefix: key, Text: key, State: state, Limit: MaxListed})
		if err != nil {
			return nil, err
		}
		earlier = append(earlier, slices.DeleteFunc(found, func(k Key) bool { return k.Key != key })...)
	}
	slices.SortStableFunc(earlier, func(a, b Key) int { return b.ExpiresAt.Compare(a.ExpiresAt) })
	return earlier, nil
}

// readKey returns a key with what a decision about it depends on, but without its history.
func (d *Desk) readKey(ctx context.Context, scope, key string) (story KeyTimeline, err error) {
	story = KeyTimeline{Orders: []string{}, Story: []Event{}}
	found, err := d.queryKeys(ctx, d.selectKeys(`guard.inspect(p_scope => $1, p_key => $2)`), scope, key)
	if err != nil {
		return story, wrapError("look the key up", err)
	}
	if story.Orders, err = d.ordersOf(ctx, scope, key); err != nil || len(found) == 0 {
		return story, err
	}
	if story.Key = &found[0]; story.Key.RequestPath == jobRequest {
		story.Work = Job
	}
	if len(story.Orders) == 0 {
		return story, nil
	}
	// payments.operator_take finds the same charge or refund.
	movement, err := d.pool.Exec(ctx, `
		SELECT 1 FROM payments.movements
		 WHERE merchant = $1 AND order_id = ANY ($4::text[])
		   AND due_at IS NOT NULL AND idempotency_key = $2 AND fence = $3`,
		scope, key, story.Key.Fence, story.Orders)
	if movement.RowsAffected() > 0 {
		story.Work = Payment
	}
	return story, wrapError("look for the key's charge or refund", err)
}

// jobRequest is what the packages store as the request of a job.
const jobRequest = "RUN"

// IsOfPayments reports whether the key belongs to the payment API.
func (t KeyTimeline) IsOfPayments() bool { return t.Work == Payment || len(t.Orders) > 0 }

// Latest returns the key, or else the newest record of it, or nil.
func (t KeyTimeline) Latest() *Key {
	if t.Key == nil && len(t.Earlier) > 0 {
		return &t.Earlier[0]
	}
	return t.Key
}
