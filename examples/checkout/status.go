package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"
)

const (
	// patienceOnceDecided is how long the page of a sold-out order waits for news of its refund.
	patienceOnceDecided = 10 * time.Second
	// refundStart is how soon payonce begins a refused order's refund, unless something is in the way.
	refundStart = time.Minute
)

// look syncs the visitor's order, and reports how far the order, or the charge that the page is showing, has come.
// Once the shop has decided the order, look responds even if payonce does not.
func (s shop) look(r *http.Request) (told, error) {
	id, shown := orderOf(r), r.FormValue("charge")
	if id == "" {
		return told{State: "closed"}, nil
	}
	ctx := r.Context()
	own, err := s.store.readOffer(ctx, id)
	if err != nil || own.State == shipped {
		return told{State: "shipped", Order: id, Duplicates: own.Duplicates}, err
	}
	if own.State == soldOut {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patienceOnceDecided)
		defer cancel()
	}
	var state string
	order, payonceErr := s.sync(ctx, id)
	if payonceErr == nil || errors.Is(payonceErr, errUnknownOrder) {
		state, payonceErr = s.tracePayment(ctx, id, order)
	}
	if own, err = s.store.readOffer(r.Context(), id); err != nil {
		return told{}, err
	}
	result := told{State: state, Order: id, Duplicates: own.Duplicates}
	switch {
	case own.State == shipped:
		result.State = "shipped"
	case own.State == soldOut && state == "returned":
		result.State = "refunded"
	case own.State == soldOut && state != "held":
		result.State = "refunding"
	case payonceErr != nil:
		return told{}, payonceErr
	case state != "":
	case order.Status == "closed":
		result.State, result.Order = "closed", ""
	case own.State == "" && own.Stock == 0:
		result.State, result.Order = "unavailable", ""
	case shown != "" && shown != order.OpenCharge:
		result.State, result.Order = "failed", ""
	default:
		result.Order = ""
	}
	return result, nil
}

// tracePayment says where the buyer's money is if the order does not ship: returned, returning or held. It returns ""
// if nothing was paid. It adds up the charges and refunds, because the order does not show a payment after its end.
func (s shop) tracePayment(ctx context.Context, orderID string, order payment) (string, error) {
	if order.PaidCharge == "" && order.Status != "closed" && order.CancelledAt.IsZero() {
		return "", nil
	}
	charges, err := s.addUp(ctx, "charges", orderID)
	if err != nil || charges.succeeded == 0 {
		return "", err
	}
	disputes, err := s.addUp(ctx, "disputes", orderID)
	if err != nil {
		return "", err
	}
	if order.Reason == "returned" { // No dispute is open, and the order's sum also has those from statements.
		disputes.lost = max(disputes.lost, order.Disputed)
	}
	refunds, err := s.addUp(ctx, "refunds", orderID)
	refunds.succeeded += disputes.lost // The buyer's bank took that back.
	isRefundDue := order.Disputed == 0 && refunds.failed == 0 && time.Since(order.RefusedAt) < refundStart
	switch {
	case err != nil:
		return "", err
	case refunds.succeeded >= charges.succeeded:
		return "returned", nil
	case refunds.succeeded+refunds.unfinished >= charges.succeeded, isRefundDue:
		return "returning", nil
	}
	return "held", nil
}

// sums holds the amounts of an order's charges, refunds or disputes, by result.
type sums struct{ succeeded, unfinished, failed, lost int64 }

// addUp adds up an order's charges, refunds or disputes, of which it reads the newest 100.
func (s shop) addUp(ctx context.Context, list, orderID string) (sums, error) {
	type movement struct {
		Status string `json:"status"`
		Amount int64  `json:"amount"`
	}
	var page struct {
		Charges  []movement `json:"charges"`
		Refunds  []movement `json:"refunds"`
		Disputes []movement `json:"disputes"`
	}
	if err := s.payonce.get(ctx, "/v1/"+list+"?order_id="+url.QueryEscape(orderID), &page); err != nil {
		return sums{}, fmt.Errorf("list the %s of order %q: %w", list, orderID, err)
	}
	var total sums
	for _, m := range slices.Concat(page.Charges, page.Refunds, page.Disputes) {
		switch m.Status {
		case "succeeded":
			total.succeeded += m.Amount
		case "failed":
			total.failed += m.Amount
		case "lost":
			total.lost += m.Amount
		default:
			total.unfinished += m.Amount
		}
	}
	return total, nil
}
