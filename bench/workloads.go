package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"
	"uuid"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// workload is a kind of request whose instructions are counted. Each of its calls commits by itself.
type workload struct {
	Name     string
	isReplay bool
	send     func(w workload, ctx context.Context, pool *pgxpool.Pool, key uuid.UUID) error
}

// The order matters: each replay reuses the keys that the workload before it completed.
var workloads = []workload{
	{Name: "new key in the safe checkout", send: workload.callCheckout},
	{Name: "replay in the safe checkout", send: workload.callCheckout, isReplay: true},
	{Name: "new key with `transaction`", send: workload.callWithTransaction},
	{Name: "replay with `transaction`", send: workload.callWithTransaction, isReplay: true},
	{Name: "new key without `transaction`", send: workload.callWithoutTransaction},
	{Name: "replay without `transaction`", send: workload.callWithoutTransaction, isReplay: true},
	{Name: "new key with `start` and `finish`", send: workload.callPair},
	{Name: "replay with `start`", send: workload.callPair, isReplay: true},
	{Name: "charge through the payment API", send: workload.callPaymentAPI},
}

const (
	workloadScope  = "bench"
	workloadTarget = "POST /v1/charges"
)

// packageCalls are the SQL calls that a package makes for one request. The safe checkout has a note, and recovers.
type packageCalls struct{ inTransaction, isCheckout bool }

func (w workload) callCheckout(ctx context.Context, pool *pgxpool.Pool, key uuid.UUID) error {
	return packageCalls{inTransaction: true, isCheckout: true}.send(ctx, w, pool, key)
}

func (w workload) callWithTransaction(ctx context.Context, pool *pgxpool.Pool, key uuid.UUID) error {
	return packageCalls{inTransaction: true}.send(ctx, w, pool, key)
}

func (w workload) callWithoutTransaction(ctx context.Context, pool *pgxpool.Pool, key uuid.UUID) error {
	return packageCalls{}.send(ctx, w, pool, key)
}

func (c packageCalls) send(ctx context.Context, w workload, pool *pgxpool.Pool, key uuid.UUID) error {
	const (
		openSQL = `SELECT outcome, body, fence
  FROM guard.open_request_with_note($1, $2, $3, $4, NULL, $5, $6, $7, $8, $9, $10, $11)`
		completeSQL = "SELECT guard.complete_request($1, $2, $3::text::bigint, $4, $5::text::jsonb, $6, $7)"
	)
	hash, response := sha256.Sum256(key[:]), guardops.Response()
	var schema, note any
	if c.inTransaction {
		schema = "public"
	}
	if c.isCheckout {
		note = `{"kind": "checkout", "order": "` + key.String() + `"}`
	}
	var outcome, fence string
	var stored []byte
	err := pool.QueryRow(ctx, openSQL, workloadScope, key.String(), workloadTarget, hash[:], key[:], c.isCheckout,
		c.inTransaction, guardops.Lease.Seconds(), guardops.TTL.Seconds(), schema, note).Scan(&outcome, &stored, &fence)
	switch {
	case err != nil:
		return err
	case w.isReplay && outcome == "replay" && bytes.Equal(stored, response.Body):
		return nil
	case w.isReplay || outcome != "claimed":
		return fmt.Errorf("the claim returned %s with the body %q", outcome, stored)
	}
	headers, err := guard.EncodeHeaders(response.Headers)
	if err != nil {
		return err
	}
	err = pool.QueryRow(ctx, completeSQL, workloadScope, key.String(), fence, response.Status, headers, response.Body,
		c.inTransaction).Scan(&outcome)
	if err == nil && outcome != "completed" {
		return fmt.Errorf("storing the response returned %s", outcome)
	}
	return err
}

func (w workload) callPair(ctx context.Context, pool *pgxpool.Pool, key uuid.UUID) error {
	want := pairResponse{http.StatusCreated, `{"Content-Type": "application/json"}`, string(guardops.Response().Body)}
	got, hasRun, err := runPair(ctx, pool, key.String(), body(key.String(), 1000), want)
	if err == nil && (hasRun == w.isReplay || got.status != want.status || got.body != want.body) {
		return fmt.Errorf("the pair returned %v, and the work ran: %t", got, hasRun)
	}
	return err
}

// callPaymentAPI makes the two calls of a charge that succeeds at once, without batching.
func (workload) callPaymentAPI(ctx context.Context, pool *pgxpool.Pool, _ uuid.UUID) error {
	limits := payments.DefaultConfig()
	limits.BatchSize = 1
	service, err := payments.New(pool, []psp.Provider{instant{}}, limits, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	orderID := uuid.New().String()
	hash := sha256.Sum256([]byte(orderID))
	request := payments.ChargeRequest{
		Guard:    guard.Request{Scope: merchant, Key: orderID, Path: workloadTarget, Hash: hash[:]},
		Provider: "instant", OrderID: orderID, Money: money.Money{Amount: 1000, Currency: "CNY"},
	}
	result, err := service.ChargeOrder(ctx, request, api.Stored)
	for retry := 0; errors.Is(err, postgres.ErrBusy) && retry < busyRetries; retry++ {
		time.Sleep(time.Second)
		result, err = service.ChargeOrder(ctx, request, api.Stored)
	}
	if err == nil && result.Outcome != guard.Completed {
		return fmt.Errorf("a charge with a new key ended as %s", result.Outcome)
	}
	return err
}

func (w workload) callFloor(ctx context.Context, pool *pgxpool.Pool, key uuid.UUID) error {
	if w.isReplay {
		return pool.QueryRow(ctx, "SELECT body FROM floor_keys WHERE key = $1", key.String()).Scan(new([]byte))
	}
	if _, err := pool.Exec(ctx, "INSERT INTO floor_keys (key) VALUES ($1)", key.String()); err != nil {
		return err
	}
	_, err := pool.Exec(ctx, "UPDATE floor_keys SET body = $2 WHERE key = $1", key.String(), guardops.Response().Body)
	return err
}
