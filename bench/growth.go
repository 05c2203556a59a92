package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/guard"
)

const (
	// utilisation is the fraction of the measured maximum throughput at which calls are sent.
	utilisation   = 0.5
	growthClients = 8
	hotClients    = 256
	// One key in every expiredPart is created already expired, so that the purge has a backlog to clear.
	expiredPart = 10
	// sampled is roughly how many keys are drawn at random from a table. Only the unexpired ones are replayed.
	sampled = 5000

	opHotClaim  = "hot key: claim or conflict"
	opHotReplay = "hot key: replay"
)

// growthSizes returns the number of keys in each of the compared tables.
func growthSizes(s *suite.Suite, most int64) []int64 {
	var sizes []int64
	for _, rows := range []int64{1e4, 1e6, 1e7, 1e8} {
		if rows <= most {
			sizes = append(sizes, s.Rows(rows))
		}
	}
	return sizes
}

// grown is a database with many keys.
type grown struct {
	keys   int64
	db     *benchdb.DB
	pool   *pgxpool.Pool
	sample []guard.Request
}

// measureGrowth compares tables of different sizes, which all exist at the same time.
func measureGrowth(ctx context.Context, s *suite.Suite) error {
	var tables []*grown
	defer func() {
		for _, t := range tables {
			t.pool.Close()
		}
	}()
	for _, keys := range growthSizes(s, s.MostKeys) {
		s.Step("filling a table with %d keys", keys)
		t, err := grow(ctx, s.Postgres, keys)
		if err != nil {
			return err
		}
		tables = append(tables, t)
	}
	if err := compareGrown(ctx, s, tables); err != nil {
		return err
	}
	largest := tables[len(tables)-1]
	found, err := sizeOf(ctx, largest.db)
	if err != nil {
		return err
	}
	s.Figure("growth", "table", found.table/found.rows, "bytes/key", fmt.Sprintf("of %.0f keys", found.rows))
	s.Figure("growth", "index", found.index/found.rows, "bytes/key", fmt.Sprintf("of %.0f keys, freshly built", found.rows))
	if err := measureHotKey(ctx, s, largest.db); err != nil {
		return err
	}
	return measureOperators(ctx, s, largest)
}

// measureOperators times an operator's queries on a large table, and then times the purge of its expired keys.
func measureOperators(ctx context.Context, s *suite.Suite, t *grown) error {
	return t.db.With(ctx, func(conn *pgx.Conn) error {
		note := fmt.Sprintf("of %d keys, median of 9 calls", t.keys)
		for _, question := range []struct{ name, sql string }{
			{"guard.stats()", "SELECT * FROM guard.stats()"},
			{"a page of keys", "SELECT * FROM guard.operator_list()"},
			{"a page of a scope's completed keys", "SELECT * FROM guard.operator_list(p_scope => 'bench', p_state => 'completed')"},
			{"a page of keys in doubt", "SELECT * FROM guard.operator_list(p_state => 'in_doubt')"},
			{"a page of a scope's keys with a prefix", "SELECT * FROM guard.operator_list(p_scope => 'bench', p_prefix => 'ab')"},
		} {
			var took []float64
			for range 9 {
				start := time.Now()
				if _, err := conn.Exec(ctx, question.sql); err != nil {
					return fmt.Errorf("ask for %s: %w", question.name, err)
				}
				took = append(took, float64(time.Since(start).Microseconds())/1e3)
			}
			slices.Sort(took)
			s.Figure("growth", question.name, took[4], "ms", note)
		}

		start := time.Now()
		if _, err := conn.Exec(ctx, "CALL guard.purge()"); err != nil {
			return fmt.Errorf("purge a large table: %w", err)
		}
		expired := t.keys / expiredPart
		rate := float64(expired) / time.Since(start).Seconds()
		s.Figure("growth", "purge that is behind", rate, "rows/s", fmt.Sprintf("%d of %d keys, CALL guard.purge()", expired, t.keys))
		return nil
	})
}

func grow(ctx context.Context, l *benchdb.Server, keys int64) (*grown, error) {
	db, err := l.Database(ctx, fmt.Sprintf("bench_growth_%d", keys))
	if err != nil {
		return nil, err
	}
	if err := fillKeys(ctx, db, filling{scope: "bench", keys: keys, expired: keys / expiredPart, withResponse: keys}); err != nil {
		return nil, err
	}
	pool, err := db.Pool(ctx, growthClients)
	if err != nil {
		return nil, err
	}
	t := &grown{keys: keys, db: db, pool: pool}
	if err := t.choose(ctx); err != nil {
		pool.Close()
		return nil, err
	}
	return t, nil
}

// choose picks the keys to replay, as a sample from across the table.
func (t *grown) choose(ctx context.Context) error {
	hash := sha256.Sum256([]byte("bench"))
	part := min(100, 100*float64(sampled)/float64(t.keys))
	return t.db.With(ctx, func(conn *pgx.Conn) error {
		rows, err := conn.Query(ctx, "SELECT key FROM guard.idempotency_keys TABLESAMPLE BERNOULLI ($1) WHERE expires_at > now()", part)
		if err != nil {
			return fmt.Errorf("choose keys to replay: %w", err)
		}
		keys, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return fmt.Errorf("choose keys to replay: %w", err)
		}
		for _, key := range keys {
			t.sample = append(t.sample, guard.Request{Scope: "bench", Key: key, Path: "POST /v1/charges", Hash: hash[:]})
		}
		return nil
	})
}

func (t *grown) operations() (claim, replay *load.Op) {
	claim = load.NewOp(opClaim, func(ctx context.Context, _ int, _ int64) error {
		_, err := guardops.Claim(ctx, t.pool, guardops.NewRequest())
		return err
	})
	replay = load.NewOp(opSQLReplay, func(ctx context.Context, _ int, number int64) error {
		return guardops.Replay(ctx, t.pool, t.sample[number%int64(len(t.sample))])
	})
	return claim, replay
}

func compareGrown(ctx context.Context, s *suite.Suite, tables []*grown) error {
	plan := load.Plan{Clients: growthClients, For: max(s.Seconds(0.5), 100*time.Millisecond), Work: s.Postgres.Work}
	var ops []*load.Op
	for _, t := range tables {
		claim, replay := t.operations()
		ops = append(ops, claim, replay)
	}
	calibration, err := load.Run(ctx, plan, ops[0])
	if err != nil {
		return err
	}
	plan.Rate, plan.For = calibration.Rate()*utilisation, s.Seconds(0.7)
	s.Step("%d clients, %.0f calls/s offered to each table in turn", plan.Clients, plan.Rate)
	samples, err := load.Interleave(ctx, []load.Plan{plan}, 7, ops...)
	if err != nil {
		return err
	}
	for i, op := range ops {
		condition := report.Condition{
			Experiment: "growth", Clients: plan.Clients, Keys: tables[i/2].keys, Offered: plan.Rate,
		}
		if err := s.Keep(condition, op.Name, samples[i]); err != nil {
			return err
		}
	}
	return s.ShowLast(len(ops))
}

// measureHotKey makes many clients claim the same key. One gets the key and the others get a conflict; after the key
// is completed, all get the replay.
func measureHotKey(ctx context.Context, s *suite.Suite, db *benchdb.DB) error {
	pool, err := db.Pool(ctx, hotClients)
	if err != nil {
		return err
	}
	defer pool.Close()
	request := guardops.NewRequest()
	var claimed atomic.Int64
	var fence atomic.Int64
	storm := load.NewOp(opHotClaim, func(ctx context.Context, _ int, _ int64) error {
		result, err := guard.Claim(ctx, pool, request, guardops.Lease, guardops.TTL)
		switch {
		case err != nil:
			return err
		case result.Outcome == guard.Claimed:
			claimed.Add(1)
			fence.Store(result.Fence)
		case result.Outcome != guard.Conflict:
			return fmt.Errorf("a held key gave %s", result.Outcome)
		}
		return nil
	})
	condition := report.Condition{Experiment: "growth", Clients: hotClients}
	s.Step("%d clients on one key", hotClients)
	if err := s.Compare(ctx, condition, s.Seconds(0.8), 1, storm); err != nil {
		return err
	}
	if claimed.Load() != 1 {
		return fmt.Errorf("a key was claimed %d times at once", claimed.Load())
	}
	holder := guard.Holder{Scope: request.Scope, Key: request.Key, Fence: fence.Load()}
	completed, err := guard.Complete(ctx, pool, holder, guardops.Response())
	if err != nil {
		return err
	}
	if completed.Outcome != guard.Completed {
		return fmt.Errorf("completing the hot key gave %s", completed.Outcome)
	}
	return s.Compare(ctx, condition, s.Seconds(0.8), 1, load.NewOp(opHotReplay,
		func(ctx context.Context, _ int, _ int64) error { return guardops.Replay(ctx, pool, request) }))
}
