package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/guard"
)

type purchase struct {
	OrderID string `json:"order_id"`
}

type payment struct {
	ID      string `json:"id"`
	OrderID string `json:"order_id"`
	Status  string `json:"status"`
}

func listPayments(ctx context.Context, orderID, key string) ([]payment, error) {
	var found struct{ Charges []payment }
	status, err := callProvider(ctx, http.MethodGet, url.Values{"order": {orderID}, "key": {key}}, &found)
	if err == nil && status != http.StatusOK && status != http.StatusNotFound {
		err = fmt.Errorf("the look-up got status %d", status)
	}
	return found.Charges, err
}

func pay(ctx context.Context, claim *guard.Claim, p purchase) (paid payment, err error) {
	key := claim.Reference("charge")
	if claim.Recovered {
		if found, err := listPayments(ctx, p.OrderID, key); err != nil || len(found) > 0 {
			return cmp.Or(found...), err
		}
	}
	status, err := callProvider(ctx, http.MethodPost, url.Values{"order": {p.OrderID}, "key": {key}}, &paid)
	if err == nil && status != http.StatusCreated {
		err = fmt.Errorf("the charge got status %d", status)
	}
	return paid, err
}

func recordPayment(ctx context.Context, tx pgx.Tx, p payment, hasResponse bool) (result string, err error) {
	err = tx.QueryRow(ctx, "SELECT record_charge($1, $2, $3, $4)", p.ID, p.OrderID, p.Status, hasResponse).Scan(&result)
	return result, err
}

func (p purchase) checkOut(ctx context.Context, claim *guard.Claim) (string, error) {
	var isForSale bool
	if err := claim.Tx.QueryRow(ctx, "SELECT is_for_sale($1)", p.OrderID).Scan(&isForSale); !isForSale {
		return "sold_out", err
	}
	paid, err := pay(ctx, claim, p)
	if err == nil {
		err = claim.Hold(ctx, claim.Tx)
	}
	if err != nil {
		return "", err
	}
	return recordPayment(ctx, claim.Tx, paid, false)
}

func describeResult(orderID, result string) (status int, body any) {
	statuses := map[string]int{"ordered": http.StatusCreated, "pending": http.StatusAccepted}
	return cmp.Or(statuses[result], http.StatusPaymentRequired), map[string]string{"order_id": orderID, "result": result}
}

func (s *shop) guardCheckout(options []guard.Option) http.Handler {
	note := guard.Note(func(_ *http.Request, body []byte) any { return json.RawMessage(body) })
	guarded := s.guard.Middleware(findScope, slices.Concat(options, []guard.Option{note})...)
	return guarded(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var p purchase
		result, err := "", json.NewDecoder(r.Body).Decode(&p)
		if err == nil {
			result, err = p.checkOut(r.Context(), guard.Of(r))
		}
		status, body := describeResult(p.OrderID, result)
		respond(w, status, body, err)
	}))
}
