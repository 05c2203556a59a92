package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/http"

	"github.com/payonce/payonce/clients/go/guard"
)

func (s *shop) serveJob(w http.ResponseWriter, r *http.Request) {
	var o order
	form, err := r.PathValue("form"), json.NewDecoder(r.Body).Decode(&o)
	if err == nil {
		work := func(ctx context.Context, claim *guard.Claim) (string, error) { return o.ID, s.buy(ctx, form, claim, o) }
		_, _, err = guard.Run(context.WithoutCancel(r.Context()), s.guard, "shop", o.ID, o.ID, work, s.forms[form]...)
	}
	respond(w, http.StatusOK, map[string]string{"outcome": nameOutcome(err)}, nil)
}

func (s *shop) serveCheckoutJob(w http.ResponseWriter, r *http.Request) {
	var p purchase
	value, err := "", json.NewDecoder(r.Body).Decode(&p)
	if err == nil {
		key := r.Header.Get("Idempotency-Key")
		options := append([]guard.Option{guard.JobNote(p)}, s.forms[r.PathValue("form")]...)
		value, _, err = guard.Run(context.WithoutCancel(r.Context()), s.guard, "shop", key, p.OrderID, p.checkOut, options...)
	}
	respond(w, http.StatusOK, map[string]string{"outcome": nameOutcome(err), "value": value}, nil)
}

func nameOutcome(err error) string {
	switch {
	case err == nil:
		return "done"
	case errors.Is(err, guard.ErrInProgress):
		return "in_progress"
	case errors.Is(err, guard.ErrUnavailable):
		return "unavailable"
	case errors.Is(err, guard.ErrMismatch):
		return "mismatch"
	case errors.Is(err, guard.ErrInDoubt):
		return "in_doubt"
	}
	log.Print(err)
	return "error"
}
