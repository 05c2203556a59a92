package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// payment is an order as payonce reports it.
type payment struct {
	Status        string    `json:"status"`
	OpenCharge    string    `json:"open_charge_id"`
	Deliverable   *bool     `json:"deliverable"`
	PaymentStatus string    `json:"payment_status"`
	CancelledAt   time.Time `json:"cancelled_at"`
}

// sync ships a deliverable order, or refuses it if it is sold out. payonce then refunds it. sync is safe to call at
// any time, however often. It returns the order as it read it, which is empty if payonce has no such order.
func (s shop) sync(ctx context.Context, orderID string) (payment, error) {
	var order payment
	var refused problem
	path := "/v1/orders/" + url.PathEscape(orderID)
	switch err := s.payonce.get(ctx, path, &order); {
	case errors.As(err, &refused) && refused.Code == "not_found":
		return order, nil
	case err != nil:
		return order, fmt.Errorf("read order %q: %w", orderID, err)
	case order.Deliverable == nil:
		return order, errors.New("the order has no field deliverable: is PAYONCE_URL the address of payonce?")
	case !*order.Deliverable:
		return order, nil
	}
	// The decision is committed before money moves. If the shop dies in between, the next call refuses the order.
	state, err := s.store.decideOrder(ctx, orderID)
	if err != nil || state != soldOut {
		return order, err
	}
	if _, err := s.payonce.send(ctx, http.MethodPost, path+"/refuse", "", nil, &order); err != nil {
		return order, fmt.Errorf("refuse order %q: %w", orderID, err)
	}
	return order, nil
}

// event is a merchant webhook. It only says which order to sync, so it may come twice, late or out of order.
type event struct {
	Kind      string    `json:"kind"`
	OrderID   string    `json:"order_id"`
	CreatedAt time.Time `json:"created_at"`
	Payload   struct {
		// Since is the start of the period whose changes payonce may have lost. Only recovery_started has it.
		Since time.Time `json:"since"`
		// ChargeID is the extra payment that payment_not_taken reports.
		ChargeID string `json:"charge_id"`
	} `json:"payload"`
}

const maxEventBytes = 1 << 20

// receiveWebhook responds 500 until the event has been handled, so that payonce delivers it again.
func (s shop) receiveWebhook(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxEventBytes))
	if err != nil || s.signatures.Verify(body, r.Header) != nil {
		http.Error(w, "invalid signature", http.StatusUnauthorized)
		return
	}
	var received event
	if err = json.Unmarshal(body, &received); err == nil {
		err = s.handleEvent(r.Context(), received)
	}
	if err != nil {
		log.Print("webhook: ", err)
		http.Error(w, "try again", http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s shop) handleEvent(ctx context.Context, e event) error {
	if e.Kind == "recovery_started" {
		return s.syncAfterRecovery(ctx, e.CreatedAt, e.Payload.Since)
	}
	if e.OrderID == "" || strings.HasPrefix(e.OrderID, "payonceverify") { // a test order of `payonce verify`
		return nil
	}
	if e.Kind == "payment_not_taken" {
		if err := s.store.noteExtra(ctx, e.OrderID, e.Payload.ChargeID); err != nil {
			return err
		}
	}
	// A paid order that the shop does not know is never refused, because it may have been shipped. If its ID is one of
	// ours, the row was lost. The event then keeps failing, which raises payonce's alert for undelivered webhooks.
	order, err := s.sync(ctx, e.OrderID)
	isOurs := strings.HasPrefix(e.OrderID, orderPrefix)
	if errors.Is(err, errUnknownOrder) && !isOurs {
		log.Printf("Order %q is paid. The shop did not place it, and ships nothing for it.", e.OrderID)
		return nil
	}
	if err == nil && isOurs && order.Status == "" && e.Kind == "order_confirmation" {
		return fmt.Errorf("order %q is paid, but our API key cannot see it: is the key another merchant's?", e.OrderID)
	}
	return err
}

// syncAfterRecovery repeats the refusals that payonce's database may have lost. It also reads the recent undecided
// orders, which makes payonce look for their payments at the providers. It records its progress, so that the next
// delivery of the event continues if this one times out.
func (s shop) syncAfterRecovery(ctx context.Context, recovery, since time.Time) error {
	orderIDs, err := s.store.listAtRisk(ctx, recovery, since)
	if err != nil {
		return err
	}
	for _, orderID := range orderIDs {
		if _, err := s.sync(ctx, orderID); err != nil {
			return err
		}
		if err := s.store.markSynced(ctx, orderID, recovery); err != nil {
			return err
		}
	}
	return nil
}

// replayEvents handles all past events again, for use after the shop's database has been restored.
func (s shop) replayEvents(ctx context.Context) (failures error) {
	for query := ""; ; {
		var page struct {
			Events  []event `json:"events"`
			Next    string  `json:"next"`
			HasMore bool    `json:"has_more"`
		}
		if err := s.payonce.get(ctx, "/v1/events"+query, &page); err != nil {
			return errors.Join(failures, fmt.Errorf("list the events: %w", err))
		}
		for _, e := range page.Events {
			failures = errors.Join(failures, s.handleEvent(ctx, e))
		}
		if !page.HasMore {
			return failures
		}
		query = "?cursor=" + url.QueryEscape(page.Next)
	}
}
