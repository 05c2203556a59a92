package verify

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
)

// records reads one merchant's orders directly from the database, for the details that the API does not show.
type records struct {
	db       guard.DB
	merchant string
}

func openRecords(ctx context.Context, db guard.DB, apiKey string) (records, error) {
	var caller apikeys.Caller
	hash := sha256.Sum256([]byte(apiKey))
	if err := db.QueryRow(ctx, apikeys.AuthorizeSQL, hash[:]).Scan(&caller.Merchant, &caller.May); err != nil {
		return records{}, fmt.Errorf("look up the API key: %w", err)
	}
	switch {
	case caller.Merchant == "":
		return records{}, errors.New("--api-key is revoked, or is not a key of this database")
	case !caller.May.Includes(apikeys.MayRefund):
		return records{}, errors.New("--api-key may not refund, so the test payment could not be returned")
	}
	// Try reading the journal now. If the database role lacks that permission, the run fails before any money moves.
	r := records{db, caller.Merchant}
	_, err := r.readHistory(ctx, OrderPrefix)
	return r, err
}

// history holds the fields of an order that verification needs, as payments.operator_order returns them.
type history struct {
	// Listed means that the server found the merchant in its merchants file.
	Listed  bool `json:"listed"`
	Refunds []struct {
		Number string `json:"number"`
		Status string `json:"status"`
	} `json:"refunds"`
	Timeline []struct {
		Event  string `json:"event"`
		Detail struct {
			Event     psp.Event `json:"event"`
			RequestID string    `json:"request_id"`
		} `json:"detail"`
	} `json:"story"`
}

func (r records) readHistory(ctx context.Context, orderID string) (h history, err error) {
	err = r.db.QueryRow(ctx, `SELECT coalesce(payments.operator_order(p_order_id => $1::text, p_merchant => $2::text), '{}')`,
		orderID, r.merchant).Scan(&h)
	if err != nil {
		return h, fmt.Errorf("read the order's journal: %w", err)
	}
	return h, nil
}

// hasWebhook reports whether the journal shows that the server accepted a provider webhook for one of these events. It
// is false if the server learned of the event only through a status query.
func (h history) hasWebhook(events []psp.Event) bool {
	for _, entry := range h.Timeline {
		if entry.Event == "notified" && slices.Contains(events, entry.Detail.Event) {
			return true
		}
	}
	return false
}

// findRequestID returns the provider's ID of the last request that failed, if the journal has one.
func (r records) findRequestID(ctx context.Context, orderID string) string {
	h, _ := r.readHistory(ctx, orderID) // on an error, the failure is reported without a request ID
	for _, entry := range slices.Backward(h.Timeline) {
		if entry.Detail.RequestID != "" {
			return entry.Detail.RequestID
		}
	}
	return ""
}

// listLeftovers finds the orders of earlier runs that are paid or may still be paid. An order must have both
// OrderPrefix and MetadataKey, so that a real order of the shop is never returned.
func (r records) listLeftovers(ctx context.Context, provider string) ([]string, error) {
	var ids string
	err := r.db.QueryRow(ctx, `
		SELECT coalesce(string_agg(o.order_id, ' ' ORDER BY o.created_at), '')
		  FROM payments.orders AS o
		 WHERE o.merchant = $1::text AND o.order_id > $2::text AND o.order_id < ($2::text || '~') AND o.order_id ~ '^[a-z0-9]+$'
		   AND o.metadata ->> $3::text = $4::text AND o.status::text IN ('processing', 'paid', 'partially_refunded')`,
		r.merchant, OrderPrefix, MetadataKey, provider).Scan(&ids)
	if err != nil {
		return nil, fmt.Errorf("list the orders of earlier runs: %w", err)
	}
	return strings.Fields(ids), nil
}

// requestQuery asks the server's reconciler to query the status of a charge or a refund now. Pass either chargeID or
// refundID, and leave the other empty.
func (r records) requestQuery(ctx context.Context, orderID, chargeID, refundID string) error {
	var outcome string
	err := r.db.QueryRow(ctx, `SELECT payments.operator_ask(p_charge_id => nullif($1::text, ''), p_refund_id => nullif($2::text, ''),
		p_actor => 'payonce verify', p_merchant => $3::text, p_order_id => $4::text)`, chargeID, refundID, r.merchant, orderID).Scan(&outcome)
	if err != nil {
		return fmt.Errorf("request a status query: %w", err)
	}
	return nil
}

// delivery is the state of a merchant webhook.
type delivery struct {
	Kind        string     `json:"kind"`
	Attempts    int        `json:"attempts"`
	DeliveredAt *time.Time `json:"delivered_at"`
	WithdrawnAt *time.Time `json:"withdrawn_at"`
	LastResult  string     `json:"last_result"`
}

func (r records) listDeliveries(ctx context.Context, orderID string) (all []delivery, err error) {
	err = r.db.QueryRow(ctx, `SELECT payments.operator_events(p_merchant => $1::text, p_order_id => $2::text, p_limit => 100)`,
		r.merchant, orderID).Scan(&all)
	if err != nil {
		return nil, fmt.Errorf("read the order's events: %w", err)
	}
	return all, nil
}
