package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/payonce/payonce/clients/go/guard"
)

var statuses = map[string]int{"ordered": 201, "unpaid": 402, "unavailable": 409, "refunded": 409, "pending": 503}

type Charge struct{ ID, Status string }

type Provider interface {
	Charge(ctx context.Context, reference string, amount int, card, customer string) (Charge, error)
	FindCharges(ctx context.Context, reference string, since time.Time, customer string) ([]Charge, error)
	Refund(ctx context.Context, reference, charge string) (status string, err error)
	FindRefund(ctx context.Context, reference, charge string) (status string, err error)
}

type Checkout struct {
	Pool     *pgxpool.Pool
	Guard    *guard.Guard
	Provider Provider
}

type object = map[string]string

func buyer(r *http.Request) string { return r.Header.Get("X-User") } // stands for your authentication

// customer stands for the provider's customer ID in that buyer's account.
func customer(r *http.Request) string { return r.Header.Get("X-Customer") }

func (c Checkout) AddRoutes(mux *http.ServeMux) {
	join, note := guard.JoinPool(c.Pool), guard.Note(func(r *http.Request, _ []byte) any {
		return object{"kind": "checkout", "order": r.PathValue("order"), "customer": customer(r)}
	})
	mux.Handle("POST /orders", c.Guard.Middleware(buyer, join)(serve(createOrder)))
	mux.Handle("POST /orders/{order}/pay", c.Guard.Middleware(buyer, join, note, guard.Recovers())(serve(c.pay)))
}

func serve(handle func(*http.Request, object) (int, object, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var request object
		if json.NewDecoder(r.Body).Decode(&request) != nil {
			w.WriteHeader(400)
		} else if status, response, err := handle(r, request); err != nil {
			log.Print(err)
			w.WriteHeader(500)
		} else {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			json.NewEncoder(w).Encode(response)
		}
	}
}

func createOrder(r *http.Request, request object) (int, object, error) {
	var order string
	err := guard.Of(r).Tx.QueryRow(r.Context(), `INSERT INTO orders (buyer, sku, amount)
		SELECT $1, sku, price FROM products WHERE sku = $2 RETURNING id`, buyer(r), request["sku"]).Scan(&order)
	if errors.Is(err, pgx.ErrNoRows) {
		return 404, nil, nil
	}
	return 201, object{"order": order}, err
}

func record(ctx context.Context, tx pgx.Tx, order string, charges []Charge, isLate bool) (int, object, error) {
	var ids, states []string
	for _, charge := range charges {
		ids, states = append(ids, charge.ID), append(states, charge.Status)
	}
	var result string
	err := tx.QueryRow(ctx, "SELECT record_purchase($1, $2, $3, $4)", order, ids, states, isLate).Scan(&result)
	return statuses[result], object{"order": order, "result": result}, err
}

func (c Checkout) pay(r *http.Request, request object) (int, object, error) {
	ctx, claim, order := r.Context(), guard.Of(r), r.PathValue("order")
	if claim.Recovered { // an earlier try may have charged
		charges, err := c.Provider.FindCharges(ctx, claim.Reference("charge"), claim.FirstAttemptAt, customer(r))
		if err != nil {
			return 0, nil, err
		} else if len(charges) > 0 {
			return record(ctx, claim.Tx, order, charges, false)
		}
	}
	var amount int
	err := claim.Tx.QueryRow(ctx, `SELECT amount FROM orders JOIN products USING (sku)
		WHERE id = $1 AND buyer = $2 AND charge IS NULL AND stock > 0
		FOR UPDATE OF orders`, order, buyer(r)).Scan(&amount)
	if errors.Is(err, pgx.ErrNoRows) {
		return statuses["unavailable"], object{"order": order, "result": "unavailable"}, nil
	} else if err != nil {
		return 0, nil, err
	}
	charge, err := c.Provider.Charge(ctx, claim.Reference("charge"), amount, request["card"], customer(r))
	if err != nil {
		return 0, nil, err
	}
	return record(ctx, claim.Tx, order, []Charge{charge}, false)
}

func readNote(doubt *guard.Doubt) (note object) {
	json.Unmarshal(doubt.Note, &note)
	return note
}

func (c Checkout) lookUp(ctx context.Context, doubt *guard.Doubt) ([]Charge, error) {
	return c.Provider.FindCharges(ctx, doubt.Reference("charge"), doubt.FirstAttemptAt, readNote(doubt)["customer"])
}

func settleCharges(ctx context.Context, doubt *guard.Doubt, charges []Charge) (guard.Verdict, error) {
	isLate := doubt.Response != nil // the buyer already has another response
	status, response, err := record(ctx, doubt.Tx, readNote(doubt)["order"], charges, isLate)
	switch response["result"] {
	case "pending":
		return guard.Verdict{}, err // unknown
	case "unpaid":
		return guard.Unpaid(status, response), err
	}
	return guard.Paid(status, response), err
}

type refund struct {
	Charge string
	Tries  int
}

func (c Checkout) sendRefund(ctx context.Context, r refund) error {
	send := func(ctx context.Context, claim *guard.Claim) (string, error) {
		status, err := c.Provider.Refund(ctx, claim.Reference("refund"), r.Charge)
		if err == nil && status != "refunded" && status != "failed" {
			err = errors.New("the refund is pending")
		}
		return status, err
	}
	note := guard.JobNote(object{"kind": "refund", "charge": r.Charge})
	status, _, err := guard.Run(ctx, c.Guard, "refunds", fmt.Sprint(r.Charge, ":", r.Tries), r.Charge, send, note)
	if err != nil {
		return err
	}
	sql := "DELETE FROM refunds"
	if status != "refunded" {
		log.Printf("the refund of %s failed on try %d", r.Charge, r.Tries+1)
		sql = "UPDATE refunds SET tries = tries + 1, due_at = now() + '1 hour'"
	}
	_, err = c.Pool.Exec(ctx, sql+" WHERE charge = $1 AND tries = $2", r.Charge, r.Tries)
	return err
}

func (c Checkout) lookUpRefund(ctx context.Context, doubt *guard.Doubt) (string, error) {
	return c.Provider.FindRefund(ctx, doubt.Reference("refund"), readNote(doubt)["charge"])
}

func settleRefund(_ context.Context, _ *guard.Doubt, status string) (guard.Verdict, error) {
	verdicts := map[string]guard.Verdict{"refunded": guard.Paid(200, status), "failed": guard.Unpaid(200, status)}
	return verdicts[status], nil
}

func (c Checkout) FinishPayments(ctx context.Context) error {
	match := func(kind string) guard.Reconciler {
		return guard.Reconciler{Guard: c.Guard, Database: guard.JoinPool(c.Pool), Match: object{"kind": kind}}
	}
	_, errCharges := guard.Reconcile(ctx, match("checkout"), c.lookUp, settleCharges)
	_, errRefunds := guard.Reconcile(ctx, match("refund"), c.lookUpRefund, settleRefund)
	rows, _ := c.Pool.Query(ctx, `SELECT charge, tries FROM refunds LEFT JOIN orders USING (charge)
		WHERE due_at <= now() AND orders.id IS NULL`)
	due, errDue := pgx.CollectRows(rows, pgx.RowToStructByPos[refund])
	for _, r := range due {
		if err := c.sendRefund(ctx, r); err != nil {
			log.Print(err)
		}
	}
	_, errPurge := c.Guard.Purge(ctx)
	return errors.Join(errCharges, errRefunds, errDue, errPurge)
}
