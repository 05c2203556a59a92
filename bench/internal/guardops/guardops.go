// Package guardops makes the guard's calls for the experiments. It uses new random keys and a response of typical size,
// and checks every result.
package guardops

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"
	"uuid"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

// The lease and the TTL of a key, equal to the product's defaults.
const (
	Lease = 60 * time.Second
	TTL   = 24 * time.Hour
)

// UnbatchedName is the name in the results for Serve on a Direct route.
const UnbatchedName = "payonce, batching off"

// NewRequest returns a request whose key is a new random UUID, like a real client's.
func NewRequest() guard.Request {
	key := uuid.New().String()
	hash := sha256.Sum256([]byte(key))
	return guard.Request{Scope: "bench", Key: key, Path: "POST /v1/charges", Hash: hash[:]}
}

// Response returns the response to store: a charge in the API's format.
func Response() guard.Response {
	return guard.Response{
		Status:  201,
		Headers: map[string]string{"Content-Type": "application/json", "Location": "/v1/charges/ch_01a231e6fd5d7115a9ea99d3f7dfe8c0"},
		Body: []byte(`{"charge_id":"ch_01a231e6fd5d7115a9ea99d3f7dfe8c0","order_id":"order-1","provider":"alipay",` +
			`"status":"pending","amount":1000,"currency":"CNY","trade_no":"20261201135911000000000001",` +
			`"created_at":"2026-12-01T13:59:11.456438Z"}`),
	}
}

// Route returns the database handles for a key's first call (the claim) and its second call (the completion).
type Route func(key string) (start, finish guard.DB)

// Direct returns a Route that sends each call straight to db, without batching.
func Direct(db guard.DB) Route { return func(string) (guard.DB, guard.DB) { return db, db } }

// Batched returns a Route that batches the calls as payonce serve and payonce proxy do, with the default batch size.
func Batched(pool *pgxpool.Pool) Route {
	batcher := postgres.NewBatcher(pool, 0)
	starts, finishes := batcher.Queue(postgres.Starting, time.Minute), batcher.Queue(postgres.Finishing, time.Minute)
	return func(key string) (guard.DB, guard.DB) { return starts.For(key), finishes.For(key) }
}

// Serve claims a new key and stores its response, with the functions that the packages and the proxy call.
func Serve(ctx context.Context, route Route, request guard.Request) error {
	start, finish := route(request.Key)
	attempt := guard.Attempt{Request: request, Lease: Lease, TTL: TTL}
	result, err := attempt.Open(ctx, start)
	if err != nil {
		return err
	}
	if result.Outcome != guard.Claimed || result.Recovered {
		return fmt.Errorf("claiming a new key gave %s, recovered %t", result.Outcome, result.Recovered)
	}
	if result, err = attempt.Store(ctx, finish, Response()); err != nil {
		return err
	}
	if result.Outcome != guard.Completed {
		return fmt.Errorf("storing a response gave %s", result.Outcome)
	}
	return nil
}

// Replay claims a key that Serve has completed, and checks that it gets a replay.
func Replay(ctx context.Context, db guard.DB, request guard.Request) error {
	result, err := guard.Claim(ctx, db, request, Lease, TTL)
	if err != nil {
		return err
	}
	if result.Outcome != guard.Replay {
		return fmt.Errorf("claiming a completed key gave %s", result.Outcome)
	}
	if !bytes.Equal(result.Response.Body, Response().Body) {
		return errors.New("the replay has other bytes than were stored")
	}
	return nil
}
