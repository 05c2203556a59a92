package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// The names of the figures and operations that only the distant experiment has.
const (
	figureRoundTrips = "round trips"
	figureCommits    = "commits"
	opEmptyStatement = "empty statement"
	opCommittedRow   = "committed INSERT"
)

// slowFlushSQL simulates a disk that takes 1 ms longer to flush. PostgreSQL sleeps for commit_delay before each WAL
// flush, and other commits wait meanwhile. With commit_siblings = 0, it sleeps even if no other transaction is open.
const slowFlushSQL = `ALTER DATABASE %[1]s SET commit_delay = 1000; ALTER DATABASE %[1]s SET commit_siblings = 0; CREATE EXTENSION pg_walinspect`

// countCommitsSQL counts the commit records in the WAL. Every transaction that wrote leaves one, in whichever database
// it ran.
const countCommitsSQL = `SELECT count(*) FROM pg_get_wal_records_info($1::text::pg_lsn, pg_current_wal_flush_lsn())
 WHERE resource_manager = 'Transaction' AND record_type = 'COMMIT'`

// Each request takes several milliseconds, most of which are fixed delays, so a few rounds are enough.
var distantPace = pace{Name: backToBack.Name, turns: load.Turns{Unmeasured: 1, Measured: 3}, seconds: 0.12, rounds: 5}

// measureDistant runs the apps with 1 ms added to each round trip and to each WAL flush.
func measureDistant(ctx context.Context, s *suite.Suite) error {
	versions, err := findVersions(ctx, s)
	if err != nil {
		return err
	}
	current := versions[0]
	if err := current.install(ctx, s.Postgres, "bench_distant"); err != nil {
		return err
	}
	address, err := current.db.Address()
	if err != nil {
		return err
	}
	wire, err := benchdb.StartWire(ctx, address, time.Millisecond)
	if err != nil {
		return err
	}
	defer func() { _ = wire.Close() }()
	if err := current.db.Exec(ctx, fmt.Sprintf(slowFlushSQL, current.db.Name)); err != nil {
		return err
	}
	if current.db, err = current.db.At(wire.Address()); err != nil {
		return err
	}
	db := current.db
	if err := probeDistance(ctx, s, db); err != nil {
		return err
	}
	return runApps(ctx, s, versions[:1], nil, func(ops, _ [][]*load.Op) error {
		ops = omitMixed(ops)
		if err := compareFrameworks(ctx, s, "distant", distantPace, ops); err != nil {
			return err
		}
		return db.With(ctx, func(conn *pgx.Conn) error {
			return recordTraffic(ctx, s, wire, conn, slices.Concat(ops...))
		})
	})
}

// probeDistance measures the actual round-trip delay and WAL flush delay.
func probeDistance(ctx context.Context, s *suite.Suite, db *benchdb.DB) error {
	if err := db.Exec(ctx, "CREATE TABLE probes (key text); GRANT INSERT ON probes TO payonce_app"); err != nil {
		return err
	}
	conn, err := pgx.Connect(ctx, db.AppURL)
	if err != nil {
		return fmt.Errorf("connect through the relay: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	return distantPace.measure(ctx, s, "distant", []*load.Op{
		load.NewOp(opEmptyStatement, func(ctx context.Context, _ int, _ int64) error { return conn.Ping(ctx) }),
		load.NewOp(opCommittedRow, func(ctx context.Context, _ int, _ int64) error {
			_, err := conn.Exec(ctx, "INSERT INTO probes VALUES ($1)", uuid.NewString())
			return err
		}),
	})
}

// recordTraffic counts the round trips and commits that one request causes. It takes the median of five requests,
// because a pool's health check or autovacuum can add to a single count.
func recordTraffic(ctx context.Context, s *suite.Suite, wire benchdb.Wire, conn *pgx.Conn, ops []*load.Op) error {
	const requests = 5
	for _, op := range ops {
		var roundTrips, commits []float64
		for range requests {
			var start string
			if err := conn.QueryRow(ctx, "SELECT pg_current_wal_flush_lsn()::text").Scan(&start); err != nil {
				return fmt.Errorf("read the WAL's position: %w", err)
			}
			before := wire.RoundTrips()
			if err := op.Warm(ctx, 1, 1); err != nil {
				return fmt.Errorf("%s: %w", op.Name, err)
			}
			time.Sleep(5 * time.Millisecond) // An app may reset its connection after the response.
			roundTrips = append(roundTrips, float64(wire.RoundTrips()-before))
			var committed float64
			if err := conn.QueryRow(ctx, countCommitsSQL, start).Scan(&committed); err != nil {
				return fmt.Errorf("count the commits of %s: %w", op.Name, err)
			}
			commits = append(commits, committed)
		}
		s.Record(report.Figure{Experiment: "distant", Name: op.Name, Column: figureRoundTrips, Value: report.Median(roundTrips)})
		s.Record(report.Figure{Experiment: "distant", Name: op.Name, Column: figureCommits, Value: report.Median(commits)})
	}
	return nil
}
