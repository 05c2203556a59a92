package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

const (
	purgeClients = 8
	// purgeBatches is how many batches one run of the purge deletes. That takes about a second, mostly spent in pauses.
	purgeBatches = 40
	purgeTurns   = 12
	expiredKeys  = 1_000_000
	// days is the number of days that simulateWeek runs. Each day has traffic, followed by a purge.
	days = 7
)

// The operations of the purge experiment. All of them claim new keys: with no purge running, during a purge that
// pauses for 95 % of the time, and during a purge without pauses.
const (
	opAlone    = "claim, no purge"
	opBeside   = "claim, purge running"
	opRestless = "claim, purge without rests"
)

// measurePurge deletes a million expired keys while claims continue. It alternates between claims alone and claims
// during a purge, and then purges the remaining keys at full speed.
func measurePurge(ctx context.Context, s *suite.Suite) error {
	db, err := s.Postgres.Database(ctx, "bench_purge")
	if err != nil {
		return err
	}
	expired := s.Rows(expiredKeys)
	s.Step("filling a table with %d expired keys", expired)
	if err := fillKeys(ctx, db, filling{scope: "bench", keys: expired, expired: expired, withResponse: expired}); err != nil {
		return err
	}
	if err := purgeUnderTraffic(ctx, s, db, expired); err != nil {
		return err
	}
	return simulateWeek(ctx, s)
}

func purgeUnderTraffic(ctx context.Context, s *suite.Suite, db *benchdb.DB, expired int64) error {
	pool, err := db.Pool(ctx, purgeClients)
	if err != nil {
		return err
	}
	defer pool.Close()
	// Give the purge its own connection. A real purge also occupies one connection for as long as it runs.
	own, err := db.Pool(ctx, 1)
	if err != nil {
		return err
	}
	defer own.Close()
	claim := func(name string) *load.Op {
		return load.NewOp(name, func(ctx context.Context, _ int, _ int64) error {
			_, err := guardops.Claim(ctx, pool, guardops.NewRequest())
			return err
		})
	}
	alone, beside, restless := claim(opAlone), claim(opBeside), claim(opRestless)
	plan := load.Plan{Clients: purgeClients, For: max(s.Seconds(0.5), 100*time.Millisecond), Work: s.Postgres.Work}
	calibration, err := load.Run(ctx, plan, alone)
	if err != nil {
		return err
	}
	plan.Rate, plan.For = calibration.Rate()*utilisation, s.Seconds(1)
	s.Step("%d clients, %.0f claims/s offered, with and without a purge", plan.Clients, plan.Rate)
	var quiet, busy []load.Sample
	// For the baseline without a purge, the connection just sleeps, so that both cases are measured in the same way.
	idle := purging{pool: own, sql: fmt.Sprintf("SELECT pg_catalog.pg_sleep(%.3f)", plan.For.Seconds())}
	gentle := purging{pool: own, sql: fmt.Sprintf("CALL guard.purge(p_max_batches => %d, p_share => 0.05)", max(1, int(purgeBatches*s.Scale)))}
	for range purgeTurns {
		sample, err := idle.beside(ctx, plan, alone)
		if err != nil {
			return err
		}
		quiet = append(quiet, sample)
		if sample, err = gentle.beside(ctx, plan, beside); err != nil {
			return err
		}
		busy = append(busy, sample)
	}
	left, err := countExpired(ctx, db)
	if err != nil {
		return err
	}
	full := purging{pool: own, sql: "CALL guard.purge(p_batch => 1000, p_share => 1)"}
	last, err := full.beside(ctx, plan, restless)
	if err != nil {
		return err
	}
	condition := report.Condition{Experiment: "purge", Clients: plan.Clients, Offered: plan.Rate}
	err = errors.Join(s.Keep(condition, opAlone, quiet), s.Keep(condition, opBeside, busy),
		s.Keep(condition, opRestless, []load.Sample{last}), s.ShowLast(3))
	if err != nil {
		return err
	}
	after, err := countExpired(ctx, db)
	if err != nil {
		return err
	}
	s.Figure("purge", "rate", float64(expired-left)/gentle.took.Seconds(), "rows/s", "while claims went on, resting for most of the time")
	s.Figure("purge", "rate without rests", float64(left-after)/full.took.Seconds(), "rows/s", "while claims went on, p_batch => 1000, p_share => 1")
	if after > 0 {
		return fmt.Errorf("the purge left %d of %d expired keys", after, expired)
	}
	with, without := &s.Result.Series[len(s.Result.Series)-2], &s.Result.Series[len(s.Result.Series)-3]
	s.Figure("purge", "claim p99 while a purge runs / without", report.Ratio(with, without, report.P99), "×", "")
	return nil
}

// purging runs a statement in the background and adds up its duration. The statement is a purge or, for the baseline,
// a sleep.
type purging struct {
	pool *pgxpool.Pool
	sql  string
	took time.Duration
}

// beside runs p.sql once, and measures the operation for as long as that statement runs.
func (p *purging) beside(ctx context.Context, plan load.Plan, op *load.Op) (load.Sample, error) {
	done := make(chan error, 1)
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		done <- p.turn(ctx)
	}()
	merged := load.Sample{Histogram: load.NewHistogram()}
	slice := plan
	slice.For = plan.For / 5
	for running := true; running; {
		sample, err := load.Run(ctx, slice, op)
		if err != nil {
			return load.Sample{}, errors.Join(err, <-done)
		}
		merged.Histogram.Merge(sample.Histogram)
		merged.Elapsed += sample.Elapsed
		select {
		case <-finished:
			running = false
		default:
		}
	}
	return merged, <-done
}

func (p *purging) turn(ctx context.Context) error {
	start := time.Now()
	if _, err := p.pool.Exec(ctx, p.sql); err != nil {
		return fmt.Errorf("delete expired keys: %w", err)
	}
	p.took += time.Since(start)
	return nil
}

func countExpired(ctx context.Context, db *benchdb.DB) (int64, error) {
	var n int64
	return n, db.With(ctx, func(conn *pgx.Conn) error {
		err := conn.QueryRow(ctx, "SELECT count(*) FROM guard.idempotency_keys WHERE expires_at <= now()").Scan(&n)
		if err != nil {
			return fmt.Errorf("count the expired keys: %w", err)
		}
		return nil
	})
}

// simulateWeek creates, expires and purges a day's keys seven times, and records the table's size. Steady traffic must
// not make the table grow.
func simulateWeek(ctx context.Context, s *suite.Suite) error {
	db, err := s.Postgres.Database(ctx, "bench_week")
	if err != nil {
		return err
	}
	perDay := s.Rows(20_000)
	s.Step("a week of %d keys a day, purged each night", perDay)
	var first, last size
	for day := range days {
		if err := liveOneDay(ctx, db, perDay); err != nil {
			return err
		}
		if last, err = sizeOf(ctx, db); err != nil {
			return err
		}
		if int64(last.rows) != perDay {
			return fmt.Errorf("after day %d the table has %.0f keys, not the day's %d", day+1, last.rows, perDay)
		}
		if day == 0 {
			first = last
		}
		if err := night(ctx, db); err != nil {
			return err
		}
	}
	s.Figure("purge", "table after day 1", first.table/first.rows, "bytes/key", "claimed and completed one by one")
	s.Figure("purge", "index after day 1", first.index/first.rows, "bytes/key", "claimed and completed one by one")
	s.Figure("purge", "size after day 7 / day 1", (last.table+last.index)/(first.table+first.index), "×", "with the day's keys in it")
	return nil
}

// liveOneDay claims and completes keys one by one, with asynchronous commits, because only the table's size is measured
// here.
func liveOneDay(ctx context.Context, db *benchdb.DB, keys int64) error {
	const sql = `DO $do$
DECLARE
    v_key   text;
    v_claim guard.result;
BEGIN
    FOR v_i IN 1..%d LOOP
        v_key := gen_random_uuid()::text;
        v_claim := guard.claim('bench', v_key, 'POST /v1/charges', sha256(v_key::bytea), '1 minute', '1 day');
        COMMIT;
        PERFORM guard.complete('bench', v_key, v_claim.fence, 201, '{"Content-Type": "application/json"}',
                               convert_to(repeat('payonce ', 28), 'UTF8'));
        COMMIT;
    END LOOP;
END;
$do$`
	return db.With(ctx, func(conn *pgx.Conn) error {
		if _, err := conn.Exec(ctx, "SET synchronous_commit = off"); err != nil {
			return fmt.Errorf("prepare a day: %w", err)
		}
		if _, err := conn.Exec(ctx, fmt.Sprintf(sql, keys)); err != nil {
			return fmt.Errorf("live a day: %w", err)
		}
		return nil
	})
}

// night expires the day's keys, purges them, and vacuums the table as autovacuum would have by the next day. Expiring
// the keys with an UPDATE creates an extra version of each row, so the measured size overestimates the real one.
func night(ctx context.Context, db *benchdb.DB) error {
	return db.With(ctx, func(conn *pgx.Conn) error {
		for _, sql := range []string{
			"UPDATE guard.idempotency_keys SET expires_at = now() - interval '1 second'",
			"CALL guard.purge(p_batch => 1000, p_share => 1)",
			"VACUUM guard.idempotency_keys",
		} {
			if _, err := conn.Exec(ctx, sql); err != nil {
				return fmt.Errorf("spend the night: %w", err)
			}
		}
		return nil
	})
}
