package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/lab"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	merchant = "bench"
	apiKey   = "sk_bench"
	// httpPool is how many connections each handler has to the database.
	httpPool = 16
	// utilisation is the offered rate as a part of what the API can do at most: busy, not saturated.
	utilisation = 0.5
	// loadClients is with how many clients a new charge is measured at several loads,
	// for longer: the targets are about these.
	loadClients = 8
)

// The offered rates in percent of what is possible: a calm machine, a busy one,
// and one where requests queue.
const (
	calm = 10
	busy = 50
)

var loads = []int{calm, busy, 75}

// The operations of the HTTP experiment.
const (
	opUnguarded = "unguarded, new order"
	// The same handler with the guard in its two statements.
	opGuarded = "guarded, new key"
	// payonce's own API.
	opNewKey   = "API, new key"
	opReplay   = "API, replay"
	opConflict = "API, conflict"
	opMismatch = "API, mismatch"
)

// instant is a provider that takes every payment at once, in no time.
type instant struct{ psp.Provider }

func (instant) Name() string                          { return "instant" }
func (instant) Validate(psp.ChargeRequest) error      { return nil }
func (instant) Numbers(string) psp.Numbers            { return psp.Numbers{Min: 1, Max: 64, Also: "-_"} }
func (instant) Policy() psp.Policy                    { return psp.Policy{} }
func (instant) DebitsDirectly(psp.ChargeRequest) bool { return true }
func (instant) Charge(_ context.Context, request psp.ChargeRequest) psp.Result {
	return psp.Result{Verdict: psp.Succeeded, TradeNo: "trade-" + request.Number, Paid: request.Money, Mark: request.Mark}
}

// httpConditions are the clients and added round trips that are measured.
func httpConditions(quick bool) (clients []int, roundTrips []time.Duration) {
	if quick {
		return []int{8}, []time.Duration{0}
	}
	return []int{1, 8, 32, 128}, []time.Duration{0, 500 * time.Microsecond, time.Millisecond}
}

// measureHTTP runs a handler without the guard, the same handler with it, and the
// API side by side.
func measureHTTP(ctx context.Context, s *suite.Suite) error {
	db, err := s.Lab.Database(ctx, "bench_http")
	if err != nil {
		return err
	}
	err = db.With(ctx, func(conn *pgx.Conn) error {
		return payments.StoreAPIKey(ctx, conn, apiKey, merchant, "benchmark")
	})
	if err != nil {
		return err
	}
	clients, roundTrips := httpConditions(s.Quick)
	for _, roundTrip := range roundTrips {
		if err := measureOverWire(ctx, s, db, roundTrip, clients); err != nil {
			return err
		}
	}
	return chargedOnce(ctx, db)
}

// chargedOnce holds what is stored against what was asked for: in the API one
// charge, one order and one confirmation a key, and nothing under the keys that
// were only held; in the guarded handler one order a key.
func chargedOnce(ctx context.Context, db *lab.DB) error {
	return db.With(ctx, func(conn *pgx.Conn) error {
		var keys, charges, orders, confirmations, own, ownOrders int64
		err := conn.QueryRow(ctx, `SELECT count(*) FILTER (WHERE scope = $1), (SELECT count(*) FROM payments.charges),
       (SELECT count(*) FROM payments.orders WHERE status = 'paid'), (SELECT count(*) FROM payments.outbox),
       count(*) FILTER (WHERE scope <> $1),
       (SELECT count(*) FROM unguarded.orders WHERE reference LIKE '%-own-%' AND status = 'succeeded')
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

func measureOverWire(ctx context.Context, s *suite.Suite, db *lab.DB, roundTrip time.Duration, clients []int) error {
	if roundTrip > 0 {
		address, err := db.Address()
		if err != nil {
			return err
		}
		wire, err := lab.StartWire(ctx, address, roundTrip)
		if err != nil {
			return err
		}
		defer func() { _ = wire.Close() }()
		if db, err = db.At(wire.Address()); err != nil {
			return err
		}
	}
	pool, err := db.Pool(ctx, 1)
	if err != nil {
		return err
	}
	defer pool.Close()
	ping, err := pingTime(ctx, pool)
	if err != nil {
		return err
	}
	s.Step("HTTP, %s of added network round trip to the database", roundTrip)
	s.Figure("http", "round trip to the database, "+roundTrip.String()+" added", ping, "µs", "median of an empty statement")
	server, err := startHandlers(ctx, db.AppURL)
	if err != nil {
		return err
	}
	s.Lab.Handlers = server.process.Process.Pid
	defer func() { s.Lab.Handlers = 0 }()
	h := newHarness(server.address)
	for _, n := range clients {
		if err := h.measure(ctx, s, pool, n, roundTrip); err != nil {
			return errors.Join(err, server.stop())
		}
	}
	h.client.CloseIdleConnections()
	return server.stop()
}

// pingTime is the median time of an empty statement, in microseconds.
func pingTime(ctx context.Context, pool *pgxpool.Pool) (float64, error) {
	op := load.NewOp("ping", func(ctx context.Context, _ int, _ int64) error { return pool.Ping(ctx) })
	sample, err := load.Run(ctx, load.Plan{Clients: 1, For: 200 * time.Millisecond}, op)
	if err != nil {
		return 0, err
	}
	return float64(sample.Histogram.ValueAtQuantile(50)) / 1e3, nil
}

// harness is a client of an HTTP server.
type harness struct {
	client *http.Client
	url    string
	// run tells the keys of one harness from another's.
	run int64
}

func newHarness(address string) *harness {
	return &harness{
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}, Timeout: time.Minute},
		url:    "http://" + address, run: time.Now().UnixNano(),
	}
}

// measure offers all operations at one rate, half of what the API managed just
// before with that many clients, and a new charge at other rates too.
func (h *harness) measure(ctx context.Context, s *suite.Suite, pool *pgxpool.Pool, clients int, roundTrip time.Duration) error {
	prefix := fmt.Sprintf("%d-%d-", h.run, clients)
	ops, err := h.operations(ctx, pool, prefix)
	if err != nil {
		return err
	}
	most := load.Plan{Clients: clients, For: max(s.Seconds(0.5), 200*time.Millisecond)}
	calibration, err := load.Interleave(ctx, []load.Plan{most}, 3, load.NewOp("calibration", h.newKey(prefix+"calibration-")))
	if err != nil {
		return err
	}
	var rates []float64
	for _, sample := range calibration[0] {
		rates = append(rates, sample.Rate())
	}
	possible := report.Median(rates)
	condition := report.Condition{Experiment: "http", Clients: clients, RTT: roundTrip.String(), Offered: possible * utilisation}
	s.Step("%d clients, %.0f requests/s offered, %.0f/s possible", clients, condition.Offered, possible)
	if clients != loadClients {
		ops = ops[:newCharges]
	}
	if err := s.Compare(ctx, condition, s.Seconds(0.4), 5, ops...); err != nil {
		return err
	}
	if s.Quick || clients != loadClients || roundTrip > 0 {
		return nil
	}
	var conditions []report.Condition
	for _, percent := range loads {
		condition.Load, condition.Offered = percent, possible*float64(percent)/100
		conditions = append(conditions, condition)
	}
	s.Step("%d clients at %v %% of what is possible, in turn", clients, loads)
	return s.CompareAll(ctx, conditions, s.Seconds(4), 9, ops[:newCharges]...)
}

// newCharges is how many of the operations, the first ones, are charges of new orders;
// the others are measured with loadClients only.
const newCharges = 3

// operations makes the keys that the operations run into, and the operations.
func (h *harness) operations(ctx context.Context, pool *pgxpool.Pool, prefix string) ([]*load.Op, error) {
	known, held := prefix+"known", prefix+"held"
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
		load.NewOp(opUnguarded, h.unguarded(prefix+"plain-")),
		load.NewOp(opGuarded, h.newOrder("/guarded/charges", prefix+"own-")),
		load.NewOp(opNewKey, h.newKey(prefix+"new-")),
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

func (h *harness) newKey(prefix string) load.Call { return h.newOrder("/v1/charges", prefix) }

func (h *harness) newOrder(path, prefix string) load.Call {
	return func(ctx context.Context, _ int, number int64) error {
		key := fmt.Sprintf("%s%d", prefix, number)
		got, err := h.post(ctx, path, key, body(key, 1000))
		return got.expect(err, http.StatusCreated, "", nil)
	}
}

func (h *harness) unguarded(prefix string) load.Call {
	return func(ctx context.Context, _ int, number int64) error {
		got, err := h.post(ctx, "/unguarded/charges", "", body(fmt.Sprintf("%s%d", prefix, number), 1000))
		return got.expect(err, http.StatusCreated, "", nil)
	}
}

func body(orderID string, amount int) []byte {
	return fmt.Appendf(nil, `{"order_id":%q,"provider":"instant","amount":%d,"currency":"CNY","subject":"Tea"}`, orderID, amount)
}

// answer is a response, read to its end.
type answer struct {
	status   int
	replayed string
	body     []byte
}

// expect tells what is wrong with an answer; a nil body is not compared.
func (a answer) expect(err error, status int, replayed string, body []byte) error {
	switch {
	case err != nil:
		return err
	case a.status != status:
		return fmt.Errorf("answered %d, not %d: %s", a.status, status, a.body)
	case a.replayed != replayed:
		return fmt.Errorf("the answer's Idempotency-Replayed is %q, not %q", a.replayed, replayed)
	case body != nil && !bytes.Equal(a.body, body):
		return errors.New("the replay has other bytes than the first answer")
	}
	return nil
}

func (h *harness) post(ctx context.Context, path, key string, body []byte) (answer, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, h.url+path, bytes.NewReader(body))
	if err != nil {
		return answer{}, fmt.Errorf("make a request: %w", err)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+apiKey)
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := h.client.Do(request)
	if err != nil {
		return answer{}, fmt.Errorf("send a request: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	read, err := io.ReadAll(response.Body)
	if err != nil {
		return answer{}, fmt.Errorf("read an answer: %w", err)
	}
	return answer{status: response.StatusCode, replayed: response.Header.Get("Idempotency-Replayed"), body: read}, nil
}

func httpCondition(clients int, roundTrip time.Duration) report.Condition {
	return report.Condition{Experiment: "http", Clients: clients, RTT: roundTrip.String()}
}

// loadCondition is that of one of the loads.
func loadCondition(percent int) report.Condition {
	condition := httpCondition(loadClients, 0)
	condition.Load = percent
	return condition
}
