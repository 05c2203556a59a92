package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	merchant = "bench"
	apiKey   = "sk_bench"
	// manyClients is the number of clients in the throughput experiments. In experiments at a fixed rate, it limits
	// the requests in flight.
	manyClients = 64
	// overheadRounds is how many times each operation is measured at each rate.
	overheadRounds = 25
	// remoteColumn labels the figures that are measured with a delayed database connection.
	remoteColumn = "200/s, database 1 ms away"
)

// overheadRates are the offered loads, in requests per second.
var overheadRates = []int{100, 200, 400, 800}

// The operations of the HTTP experiment.
const (
	opUnguarded = "unguarded, new order"
	// opControl repeats the baseline. The difference between the two shows the measurement noise.
	opControl = "unguarded, control"
	// opGuarded does the same work as opUnguarded, but also claims a key and stores the response.
	opGuarded = "guarded, new key"
	// payonce's own API.
	opNewKey   = "API, new key"
	opReplay   = "API, replay"
	opConflict = "API, conflict"
	opMismatch = "API, mismatch"
)

// instant is a provider that accepts every payment without delay.
type instant struct{ psp.Provider }

func (instant) Name() string                          { return "instant" }
func (instant) Validate(psp.ChargeRequest) error      { return nil }
func (instant) Numbers(string) psp.Numbers            { return psp.Numbers{Min: 1, Max: 64, Also: "-_"} }
func (instant) Policy() psp.Policy                    { return psp.Policy{} }
func (instant) DebitsDirectly(psp.ChargeRequest) bool { return true }
func (instant) Charge(_ context.Context, request psp.ChargeRequest) psp.Result {
	return psp.Result{Verdict: psp.Succeeded, TradeNo: "trade-" + request.Number, Paid: request.Money, Mark: request.Mark}
}

// atRate describes a load that starts requests at a fixed rate, however slow the responses are. A low rate is measured
// for longer, to collect enough samples.
func atRate(s *suite.Suite, experiment string, rate int) suite.Point {
	return suite.Point{
		Condition: report.Condition{Experiment: experiment, Clients: manyClients, Rate: rate, Offered: float64(rate)},
		Slice:     s.Seconds(max(0.4, 100/float64(rate))),
	}
}

func formatRate(rate int) string { return fmt.Sprintf("%d/s", rate) }

// measureOverhead records, at each rate, how much slower each operation is than ops[0], the baseline.
func measureOverhead(ctx context.Context, s *suite.Suite, experiment string, ops ...*load.Op) error {
	var points []suite.Point
	for _, rate := range overheadRates {
		points = append(points, atRate(s, experiment, rate))
	}
	if s.Quick {
		points = points[:1]
	}
	if err := s.CompareAll(ctx, points, overheadRounds, ops...); err != nil {
		return err
	}
	for _, op := range ops[1:] {
		for _, point := range points {
			s.RecordAdded(point.Condition, formatRate(point.Rate), op.Name, ops[0].Name)
		}
	}
	return nil
}

// measureHTTP compares a handler without the guard, the same handler with it, and the API.
func measureHTTP(ctx context.Context, s *suite.Suite) error {
	db, err := s.Postgres.Database(ctx, "bench_http")
	if err != nil {
		return err
	}
	if err := storeAPIKey(ctx, db); err != nil {
		return err
	}
	server, err := startHandlers(ctx, db.AppURL)
	if err != nil {
		return err
	}
	defer server.stop()
	if err := measureOverhead(ctx, s, "http", server.listCharges()...); err != nil {
		return err
	}
	retries, err := server.prepareRetries(ctx, db)
	if err != nil {
		return err
	}
	if err := s.CompareAll(ctx, []suite.Point{atRate(s, "http", 400)}, 5, retries...); err != nil {
		return err
	}
	if err := measureRemoteDatabase(ctx, s, db); err != nil {
		return err
	}
	return chargedOnce(ctx, db)
}

func storeAPIKey(ctx context.Context, db *benchdb.DB) error {
	return db.With(ctx, func(conn *pgx.Conn) error { return apikeys.Store(ctx, conn, apiKey, merchant, "benchmark") })
}

// chargedOnce checks that there is exactly one payment for each completed key, by comparing row counts. For the API, it
// counts charges, paid orders and outbox events. For the guarded handler, it counts paid orders.
func chargedOnce(ctx context.Context, db *benchdb.DB) error {
	return db.With(ctx, func(conn *pgx.Conn) error {
		var keys, charges, orders, confirmations, own, ownOrders int64
		err := conn.QueryRow(ctx, `SELECT count(*) FILTER (WHERE scope = $1), (SELECT count(*) FROM payments.charges),
       (SELECT count(*) FROM payments.orders WHERE status = 'paid'), (SELECT count(*) FROM payments.outbox),
       count(*) FILTER (WHERE scope <> $1),
       (SELECT count(*) FROM unguarded.orders WHERE reference LIKE 'own-%' AND status = 'succeeded')
  FROM guard.idempotency_keys WHERE completed_at IS NOT NULL`, merchant).
			Scan(&keys, &charges, &orders, &confirmations, &own, &ownOrders)
		if err != nil {
			return fmt.Errorf("count what was charged: %w", err)
		}
		if keys == 0 || charges != keys || orders != keys || confirmations != keys {
			return fmt.Errorf("%d keys were completed, with %d charges, %d paid orders and %d confirmations",
				keys, charges, orders, confirmations)
		}
		if own == 0 || own != ownOrders {
			return fmt.Errorf("the guarded handler completed %d keys, with %d paid orders", own, ownOrders)
		}
		return nil
	})
}

// measureRemoteDatabase delays each database round trip by 1 ms, and measures the added latency at 200 requests/s.
func measureRemoteDatabase(ctx context.Context, s *suite.Suite, db *benchdb.DB) error {
	address, err := db.Address()
	if err != nil {
		return err
	}
	wire, err := benchdb.StartWire(ctx, address, time.Millisecond)
	if err != nil {
		return err
	}
	defer func() { _ = wire.Close() }()
	if db, err = db.At(wire.Address()); err != nil {
		return err
	}
	server, err := startHandlers(ctx, db.AppURL)
	if err != nil {
		return err
	}
	defer server.stop()
	point, ops := atRate(s, "http", 200), server.listCharges()
	point.RTT = time.Millisecond.String()
	if err := s.Compare(ctx, point.Condition, point.Slice/2, overheadRounds, ops...); err != nil {
		return err
	}
	for _, op := range ops[1:] {
		s.RecordAdded(point.Condition, remoteColumn, op.Name, opUnguarded)
	}
	return nil
}

// listCharges returns the ways to charge a new order, the baseline first.
func (h *harness) listCharges() []*load.Op {
	return []*load.Op{
		load.NewOp(opUnguarded, h.postNew("/unguarded/charges", "", body)),
		load.NewOp(opGuarded, h.postNew("/guarded/charges", "own-", body)),
		load.NewOp(opNewKey, h.postNew("/v1/charges", "", body)),
		load.NewOp(opControl, h.postNew("/unguarded/charges", "", body)),
	}
}

// prepareRetries completes one key and leaves another in progress. It returns three operations that reuse those keys,
// and get a replay, a 409 conflict and a 422 mismatch.
func (h *harness) prepareRetries(ctx context.Context, db *benchdb.DB) ([]*load.Op, error) {
	const known, held = "known", "held"
	pool, err := db.Pool(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	stored, err := h.post(ctx, "/v1/charges", known, body(known, 1000))
	if err != nil {
		return nil, err
	}
	if stored.status != http.StatusCreated {
		return nil, fmt.Errorf("charge the order to be replayed: answered %d: %s", stored.status, stored.body)
	}
	heldBody := body(held, 1000)
	hash := sha256.Sum256(heldBody)
	claim, err := guard.Claim(ctx, pool,
		guard.Request{Scope: merchant, Key: held, Path: "POST /v1/charges", Hash: hash[:]}, time.Hour, 2*time.Hour)
	if err != nil {
		return nil, err
	}
	if claim.Outcome != guard.Claimed {
		return nil, fmt.Errorf("claim the key to be held: %s", claim.Outcome)
	}
	other := body(known, 999)
	return []*load.Op{
		load.NewOp(opReplay, func(ctx context.Context, _ int, _ int64) error {
			got, err := h.post(ctx, "/v1/charges", known, body(known, 1000))
			return got.expect(err, http.StatusCreated, "true", stored.body)
		}),
		load.NewOp(opConflict, func(ctx context.Context, _ int, _ int64) error {
			got, err := h.post(ctx, "/v1/charges", held, heldBody)
			return got.expect(err, http.StatusConflict, "", nil)
		}),
		load.NewOp(opMismatch, func(ctx context.Context, _ int, _ int64) error {
			got, err := h.post(ctx, "/v1/charges", known, other)
			return got.expect(err, http.StatusUnprocessableEntity, "", nil)
		}),
	}, nil
}
