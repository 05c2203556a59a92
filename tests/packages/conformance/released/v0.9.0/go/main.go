// This program serves the checkout that 0.9.0 printed. Do not adapt it to later versions.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/guard"
)

// ledger is the provider client. A card names an account of the tests' ledger.
type ledger struct{ client http.Client }

type reply struct {
	Charge
	Charges []Charge
}

func (l *ledger) call(ctx context.Context, method, path string, query url.Values) (got reply, err error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+os.Getenv("PROVIDER")+path+"?"+query.Encode(), nil)
	if err != nil {
		return got, err
	}
	response, err := l.client.Do(request)
	if err != nil {
		return got, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode >= http.StatusBadRequest && response.StatusCode != http.StatusNotFound {
		return got, fmt.Errorf("the provider responded %d", response.StatusCode)
	}
	err = json.NewDecoder(response.Body).Decode(&got)
	return got, err
}

func (l *ledger) Charge(ctx context.Context, reference string, amount int, card, _ string) (Charge, error) {
	query := url.Values{"order": {card}, "key": {reference}, "amount": {fmt.Sprint(amount)}}
	got, err := l.call(ctx, http.MethodPost, "/charges", query)
	return got.Charge, err
}

func (l *ledger) FindCharges(ctx context.Context, reference string, _ time.Time, _ string) ([]Charge, error) {
	got, err := l.call(ctx, http.MethodGet, "/charges", url.Values{"key": {reference}})
	return got.Charges, err
}

func (l *ledger) Refund(ctx context.Context, reference, charge string) (string, error) {
	got, err := l.call(ctx, http.MethodPost, "/refunds", url.Values{"key": {reference}, "charge": {charge}})
	return got.Status, err
}

func (l *ledger) FindRefund(ctx context.Context, reference, charge string) (string, error) {
	got, err := l.call(ctx, http.MethodGet, "/refunds", url.Values{"key": {reference}, "charge": {charge}})
	return got.Status, err
}

func findNothing(context.Context, *guard.Doubt) ([]Charge, error) { return nil, nil }

func main() {
	ctx, address := context.Background(), os.Getenv("DATABASE_URL")
	pool, err := pgxpool.New(ctx, address)
	if err != nil {
		log.Fatal(err)
	}
	checkout := Checkout{Pool: pool, Guard: guard.Must(guard.New(ctx, address)), Provider: &ledger{}}
	checkout.Guard.SetHTMLRefusals(false)
	checkout.AddRoutes(http.DefaultServeMux)
	http.Handle("POST /json-only", checkout.Guard.Middleware(buyer)(http.NotFoundHandler()))
	http.HandleFunc("POST /reconcile", func(w http.ResponseWriter, r *http.Request) {
		if err := checkout.FinishPayments(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	http.HandleFunc("POST /reconcile-blindly", func(w http.ResponseWriter, r *http.Request) {
		blind := guard.Reconciler{Guard: checkout.Guard, Database: guard.JoinPool(pool), Match: object{"kind": "checkout"}}
		counts, err := guard.Reconcile(r.Context(), blind, findNothing, settleCharges)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
		_, _ = fmt.Fprint(w, counts.Contradicted)
	})
	log.Fatal((&http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), ReadHeaderTimeout: time.Minute}).ListenAndServe())
}
