// Command nethttp is the tutorial app with net/http and pgx.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/tests/packages/conformance/frameworks/go/shop"
)

// handler is a handler that returns its error to the global error handler.
type handler func(http.ResponseWriter, *http.Request) error

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := h(w, r); err != nil {
		status, body := shop.DescribeError(r, err)
		_ = respond(w, status, body)
	}
}

func respond(w http.ResponseWriter, status int, body any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(body)
}

func recoverPanics(next http.Handler) handler {
	return func(w http.ResponseWriter, r *http.Request) (err error) {
		defer func() {
			if reason := recover(); reason != nil {
				err = fmt.Errorf("panic: %v", reason)
			}
		}()
		next.ServeHTTP(w, r)
		return nil
	}
}

type userKey struct{}

type server struct{ shop.Store }

func main() {
	pool := shop.NewPool()
	s, join, short := server{shop.Store{Pool: pool, Guard: shop.NewGuard()}}, guard.JoinPool(pool), guard.Lease(time.Second)
	protect := func(next handler, options ...guard.Option) http.Handler {
		userID := func(r *http.Request) string { return fmt.Sprint(r.Context().Value(userKey{})) }
		return s.logIn(s.Guard.Middleware(userID, options...)(next))
	}
	mux := http.NewServeMux()
	mux.Handle("POST /purchases", protect(s.purchase, join))
	mux.Handle("POST /purchases/short-lease", protect(s.purchase, join, short))
	mux.Handle("POST /purchases/waiting", protect(s.purchase, join, guard.Wait(time.Minute)))
	mux.Handle("POST /purchases/unguarded", s.logIn(handler(s.purchase)))
	mux.Handle("POST /enveloped", protect(s.purchase, shop.Enveloped(join)...))
	mux.Handle("POST /held", protect(s.purchaseHeld, short))
	mux.Handle("POST /webhooks", handler(s.deliver))
	shop.Serve(guard.StoreResponses(recoverPanics(mux)))
}

func (s server) logIn(next http.Handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		user, refusal, err := s.LogIn(r)
		if refusal != 0 {
			w.WriteHeader(refusal)
		} else if err == nil {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), userKey{}, user)))
		}
		return err
	}
}

func (s server) purchase(w http.ResponseWriter, r *http.Request) error {
	var order shop.Order
	if err := json.NewDecoder(r.Body).Decode(&order); err != nil {
		return err
	}
	id, err := s.Purchase(r.Context(), r.Context().Value(userKey{}).(int64), order)
	if err != nil {
		return err
	}
	status, body := shop.DescribePurchase(r, id)
	return respond(w, status, body)
}

func (s server) purchaseHeld(w http.ResponseWriter, r *http.Request) error {
	var order shop.Order
	if err := json.NewDecoder(r.Body).Decode(&order); err != nil {
		return err
	}
	if err := s.PurchaseHeld(r.Context(), r.Context().Value(userKey{}).(int64), order); err != nil {
		return err
	}
	return respond(w, http.StatusCreated, order)
}

func (s server) deliver(w http.ResponseWriter, r *http.Request) error {
	var event shop.Event
	if err := json.NewDecoder(r.Body).Decode(&event); err != nil {
		return err
	}
	if err := s.Deliver(r.Context(), event); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
