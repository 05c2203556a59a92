package main

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/payonce/payonce/clients/go/guard"
)

// findings are the provider's charges for an order.
type findings struct {
	orderID  string
	payments []payment
}

func lookUp(ctx context.Context, doubt *guard.Doubt) (findings, error) {
	var p purchase
	if err := json.Unmarshal(doubt.Note, &p); err != nil {
		return findings{}, err
	}
	payments, err := listPayments(ctx, p.OrderID, doubt.Reference("charge"))
	return findings{p.OrderID, payments}, err
}

func settle(ctx context.Context, doubt *guard.Doubt, found findings) (guard.Verdict, error) {
	decide, result := guard.Paid, "refunded"
	if len(found.payments) == 0 {
		decide, result = guard.Unpaid, "unpaid"
	}
	for _, paid := range found.payments {
		if paid.Status == "pending" {
			return guard.Verdict{}, nil
		}
		recorded, err := recordPayment(ctx, doubt.Tx, paid, doubt.Response != nil)
		if err != nil {
			return guard.Verdict{}, err
		}
		if recorded == "ordered" {
			result = recorded
		}
	}
	if doubt.IsJob {
		return decide(http.StatusOK, result), nil
	}
	return decide(describeResult(found.orderID, result)), nil
}

func (s *shop) addReconciler() {
	reconciler := guard.Reconciler{Guard: s.guard, Database: guard.JoinPool(s.pool)}
	http.HandleFunc("POST /reconcile", func(w http.ResponseWriter, r *http.Request) {
		counts, err := guard.Reconcile(r.Context(), reconciler, lookUp, settle)
		respond(w, http.StatusOK, counts, err)
	})
	http.HandleFunc("POST /webhook", func(w http.ResponseWriter, r *http.Request) {
		var event struct {
			Key    string
			Charge payment
		}
		err := json.NewDecoder(r.Body).Decode(&event)
		if err == nil {
			err = guard.ConfirmPaid(r.Context(), reconciler, "shop", event.Key,
				func(ctx context.Context, doubt *guard.Doubt) (guard.Verdict, error) {
					return settle(ctx, doubt, findings{event.Charge.OrderID, []payment{event.Charge}})
				})
		}
		respond(w, http.StatusNoContent, nil, err)
	})
}
