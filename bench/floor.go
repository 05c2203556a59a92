package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed" // the tables and functions to compare with
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/demo/unguarded"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

//go:embed floor.sql
var floorSchema string

// The operations of the floor experiment: each guard call, next to the baseline that it is compared with.
const (
	opInsert       = "bare INSERT"
	opInsertCall   = "smallest function that inserts"
	opClaim        = "claim"
	opInsertUpdate = "bare INSERT + UPDATE"
	opPair         = "claim + complete"
	opSelect       = "bare SELECT"
	opSelectCall   = "smallest function that selects"
	opSQLReplay    = "replay"
	opOrderWrites  = "unguarded order writes"
	opChargeRows   = "a charge's rows, no key"
	opBeginFinish  = "begin + finish"
)

const (
	floorInsertSQL = `INSERT INTO floor.keys (scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
VALUES ($1::text, $2::text, $3::text, $4::bytea, $5::bigint, $6::timestamptz, $7::timestamptz, $6::timestamptz, $8::timestamptz)`
	floorUpdateSQL = `UPDATE floor.keys SET response_status = $3::int, response_headers = $4::jsonb, response_body = $5::bytea,
       completed_at = $6::timestamptz, expires_at = $7::timestamptz
 WHERE scope = $1::text AND key = $2::text`
	floorSelectSQL     = `SELECT response_status, response_headers, response_body FROM floor.keys WHERE scope = $1::text AND key = $2::text`
	floorInsertCallSQL = `SELECT floor.insert_key(p_scope => $1::text, p_key => $2::text, p_request_path => $3::text,
       p_request_hash => $4::bytea, p_lease => $5::interval, p_ttl => $6::interval)`
	floorSelectCallSQL = `SELECT response_status, response_headers, response_body
  FROM floor.select_key(p_scope => $1::text, p_key => $2::text)`
	floorBeginSQL  = `SELECT floor.begin_rows(p_merchant => $1::text, p_charge_id => $2::text, p_order_id => $3::text)`
	floorFinishSQL = `SELECT floor.finish_rows(p_charge_id => $1::text, p_order_id => $2::text)`
)

// floor holds the database and the payment service that measureFloor uses.
type floor struct {
	db      *benchdb.DB
	pool    *pgxpool.Pool
	service *payments.Service
}

// measureFloor compares the guard's calls with the cheapest SQL that could do the same writes.
func measureFloor(ctx context.Context, s *suite.Suite) error {
	f, err := newFloor(ctx, s)
	if err != nil {
		return err
	}
	defer f.pool.Close()
	ops, err := f.operations(ctx)
	if err != nil {
		return err
	}
	clients, repetitions := []int{1, 8}, 15
	if s.Quick {
		clients, repetitions = clients[:1], 5
	}
	for _, n := range clients {
		s.Step("%d clients, as fast as they go", n)
		condition := report.Condition{Experiment: "floor", Clients: n}
		if err := s.Compare(ctx, condition, s.Seconds(0.2), repetitions, ops...); err != nil {
			return err
		}
	}
	for _, pair := range floorPairs() {
		s.RecordRatio(report.Condition{Experiment: "floor", Clients: 1}, pair.of, pair.to, report.P50)
	}
	return f.footprints(ctx, s, ops)
}

// createFloorDatabase creates a migrated database, and adds the baseline tables and functions of floor.sql.
func createFloorDatabase(ctx context.Context, s *suite.Suite, name string) (*benchdb.DB, error) {
	db, err := s.Postgres.Database(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := db.Exec(ctx, floorSchema); err != nil {
		return nil, err
	}
	return db, db.Grant(ctx, "floor")
}

func newFloor(ctx context.Context, s *suite.Suite) (*floor, error) {
	db, err := createFloorDatabase(ctx, s, "bench_floor")
	if err != nil {
		return nil, err
	}
	pool, err := db.Pool(ctx, 8, floorInsertSQL, floorUpdateSQL, floorSelectSQL, floorInsertCallSQL, floorSelectCallSQL,
		floorBeginSQL, floorFinishSQL)
	if err != nil {
		return nil, err
	}
	service, err := newService(pool, 1)
	if err != nil {
		pool.Close()
		return nil, err
	}
	return &floor{db: db, pool: pool, service: service}, nil
}

func (f *floor) operations(ctx context.Context) ([]*load.Op, error) {
	known := guardops.NewRequest()
	if err := guardops.Pair(ctx, f.pool, known); err != nil {
		return nil, err
	}
	if err := f.insertUpdate(ctx, known); err != nil {
		return nil, err
	}
	simple := func(call func(context.Context) error) load.Call {
		return func(ctx context.Context, _ int, _ int64) error { return call(ctx) }
	}
	return []*load.Op{
		load.NewOp(opInsert, simple(func(ctx context.Context) error { return f.insert(ctx, guardops.NewRequest()) })),
		load.NewOp(opInsertCall, simple(f.insertCall)),
		load.NewOp(opClaim, simple(func(ctx context.Context) error {
			_, err := guardops.Claim(ctx, f.pool, guardops.NewRequest())
			return err
		})),
		load.NewOp(opInsertUpdate, simple(func(ctx context.Context) error {
			return f.insertUpdate(ctx, guardops.NewRequest())
		})),
		load.NewOp(opPair, simple(func(ctx context.Context) error {
			return guardops.Pair(ctx, f.pool, guardops.NewRequest())
		})),
		load.NewOp(opSelect, simple(func(ctx context.Context) error { return f.read(ctx, floorSelectSQL, known) })),
		load.NewOp(opSelectCall, simple(func(ctx context.Context) error { return f.read(ctx, floorSelectCallSQL, known) })),
		load.NewOp(opSQLReplay, simple(func(ctx context.Context) error { return guardops.Replay(ctx, f.pool, known) })),
		load.NewOp(opOrderWrites, simple(f.orderWrites)),
		load.NewOp(opChargeRows, writeChargeRows(guardops.Direct(f.pool))),
		load.NewOp(opBeginFinish, chargeOrder(f.service)),
	}, nil
}

func (f *floor) insert(ctx context.Context, r guard.Request) error {
	now := time.Now()
	_, err := f.pool.Exec(ctx, floorInsertSQL, r.Scope, r.Key, r.Path, r.Hash, now.UnixMicro(), now,
		now.Add(guardops.Lease), now.Add(guardops.TTL))
	return err
}

func (f *floor) insertCall(ctx context.Context) error {
	r := guardops.NewRequest()
	_, err := f.pool.Exec(ctx, floorInsertCallSQL, r.Scope, r.Key, r.Path, r.Hash, guardops.Lease, guardops.TTL)
	return err
}

func (f *floor) insertUpdate(ctx context.Context, r guard.Request) error {
	if err := f.insert(ctx, r); err != nil {
		return err
	}
	response := guardops.Response()
	headers, err := guard.EncodeHeaders(response.Headers)
	if err != nil {
		return err
	}
	now := time.Now()
	_, err = f.pool.Exec(ctx, floorUpdateSQL, r.Scope, r.Key, response.Status, headers, response.Body, now, now.Add(guardops.TTL))
	return err
}

func (f *floor) read(ctx context.Context, sql string, r guard.Request) error {
	var got guard.Response
	err := f.pool.QueryRow(ctx, sql, r.Scope, r.Key).Scan(&got.Status, &got.Headers, &got.Body)
	if err != nil {
		return err
	}
	if !bytes.Equal(got.Body, guardops.Response().Body) {
		return errors.New("the bare table gave other bytes than were stored")
	}
	return nil
}

// orderWrites runs the two statements with which the unguarded handler records an order and its payment.
func (f *floor) orderWrites(ctx context.Context) error {
	statements, orderID := unguarded.Statements(), uuid.NewString()
	if _, err := f.pool.Exec(ctx, statements[0], orderID, orderID, "instant", 1000, "CNY"); err != nil {
		return err
	}
	_, err := f.pool.Exec(ctx, statements[1], orderID, "succeeded", "trade-"+orderID)
	return err
}

// writeChargeRows returns the baseline for chargeOrder. It writes the same rows in the same two database calls, but
// does not claim or complete an idempotency key.
func writeChargeRows(route guardops.Route) load.Call {
	return func(ctx context.Context, _ int, _ int64) error {
		orderID := uuid.NewString()
		start, finish := route(orderID)
		if err := start.QueryRow(ctx, floorBeginSQL, merchant, "ch_"+orderID, orderID).Scan(nil); err != nil {
			return err
		}
		return finish.QueryRow(ctx, floorFinishSQL, "ch_"+orderID, orderID).Scan(nil)
	}
}

// chargeOrder returns a call that charges a new order. That takes two database calls, "begin + finish": one before the
// provider is called and one after.
func chargeOrder(service *payments.Service) load.Call {
	return func(ctx context.Context, _ int, _ int64) error {
		orderID := uuid.NewString()
		hash := sha256.Sum256([]byte(orderID))
		request := payments.ChargeRequest{
			Guard:    guard.Request{Scope: merchant, Key: orderID, Path: "POST /v1/charges", Hash: hash[:]},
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
}

// floorPairs pairs each guard call with its baselines: the bare statement and, where one was measured, the cheapest
// equivalent function.
func floorPairs() []struct{ of, to string } {
	return []struct{ of, to string }{
		{opClaim, opInsertCall},
		{opClaim, opInsert},
		{opPair, opInsertUpdate},
		{opSQLReplay, opSelectCall},
		{opSQLReplay, opSelect},
		{opBeginFinish, opChargeRows},
		{opBeginFinish, opOrderWrites},
	}
}

// footprints records how many bytes of WAL each operation writes per call, and how many pages it reads.
func (f *floor) footprints(ctx context.Context, s *suite.Suite, ops []*load.Op) error {
	calls := 300
	if s.Quick {
		calls = 20
	}
	for _, op := range ops {
		err := f.db.With(ctx, func(conn *pgx.Conn) error {
			// Count only the second half of the calls. The first write to a page after a checkpoint logs the whole
			// page, which would overstate a call's cost.
			for i := range calls {
				if i == calls/2 {
					if _, err := conn.Exec(ctx, "SELECT pg_stat_statements_reset()"); err != nil {
						return fmt.Errorf("reset the statistics: %w", err)
					}
				}
				if err := op.Call(ctx, 0, int64(i)); err != nil {
					return err
				}
			}
			var wal, buffers float64
			err := conn.QueryRow(ctx, `SELECT sum(wal_bytes), sum(shared_blks_hit + shared_blks_read)
  FROM pg_stat_statements AS s JOIN pg_catalog.pg_roles AS r ON r.oid = s.userid WHERE r.rolname <> current_user`).Scan(&wal, &buffers)
			if err != nil {
				return fmt.Errorf("read the statistics: %w", err)
			}
			s.Figure("floor", op.Name+": WAL", wal/float64(calls/2), "bytes/call", "pg_stat_statements")
			s.Figure("floor", op.Name+": buffers", buffers/float64(calls/2), "pages/call", "pg_stat_statements")
			return nil
		})
		if err != nil {
			return fmt.Errorf("footprint of %s: %w", op.Name, err)
		}
	}
	return nil
}

// newService returns a payment service whose provider responds instantly. Batch size 0 is the default, and 1 turns
// batching off.
func newService(pool *pgxpool.Pool, batchSize int) (*payments.Service, error) {
	limits := payments.DefaultConfig()
	limits.BatchSize = batchSize
	return payments.New(pool, []psp.Provider{instant{}}, limits, slog.New(slog.DiscardHandler))
}
