package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// The names of the distant experiment's figures and probes. The overhead command has probes of the same names.
const (
	figureRoundTrips = "round trips"
	figureCommits    = "commits"
	opEmptyStatement = "empty statement"
	opDirect         = "empty statement without the relay"
	opCommittedRow   = "committed INSERT"
)

// distance is what the relay should add to each round trip. It stands for a database in the same data center.
const distance = 350 * time.Microsecond

// countCommitsSQL counts the commit records in the WAL. Every transaction that wrote leaves one, in whichever database
// it ran.
const countCommitsSQL = `SELECT count(*) FROM pg_get_wal_records_info($1::text::pg_lsn, pg_current_wal_flush_lsn())
 WHERE resource_manager = 'Transaction' AND record_type = 'COMMIT'`

// measureDistant times payonce and the textbook guard through a relay that delays each round trip. It also counts the
// round trips and commits of every app.
func measureDistant(ctx context.Context, s *suite.Suite) error {
	stage, err := installOverhead(ctx, s, false)
	if err != nil {
		return err
	}
	if err := errors.Join(stage.db.Grant(ctx, "guard"), stage.db.Exec(ctx, s.Postgres.Then)); err != nil {
		return err
	}
	wire, err := startCalibratedWire(ctx, stage.db)
	if err != nil {
		return err
	}
	defer func() { _ = wire.Close() }()
	if stage.db, err = stage.db.At(wire.Address()); err != nil {
		return err
	}
	if err := measureDistantSQL(ctx, s, stage); err != nil {
		return err
	}
	versions, err := findVersions(ctx, s)
	if err != nil {
		return err
	}
	current := versions[0]
	if err := current.install(ctx, s.Postgres, "bench_distant"); err != nil {
		return err
	}
	if current.db, err = current.db.At(wire.Address()); err != nil {
		return err
	}
	return runApps(ctx, s, versions[:1], "", func(ops, _ [][]*load.Op) error {
		lacksTextbook := func(app []*load.Op) bool { return countCalls(app, textbookSuffix) == 0 }
		timed := slices.DeleteFunc(slices.Clone(ops), lacksTextbook)
		for _, p := range paces {
			if err := compareFrameworks(ctx, s, "distant", p, timed); err != nil {
				return err
			}
		}
		return current.db.With(ctx, func(conn *pgx.Conn) error {
			if _, err := conn.Exec(ctx, "CREATE EXTENSION pg_walinspect"); err != nil {
				return fmt.Errorf("create extension pg_walinspect: %w", err)
			}
			return recordTraffic(ctx, s, wire, conn, slices.Concat(ops...))
		})
	})
}

// startCalibratedWire starts a relay that adds about the distance to a round trip. How much a relay adds beyond its
// delay depends on the machine, so a first relay measures that.
func startCalibratedWire(ctx context.Context, db *benchdb.DB) (wire benchdb.Wire, err error) {
	address, err := db.Address()
	if err != nil {
		return wire, err
	}
	const delay = distance / 2
	first, err := benchdb.StartWire(ctx, address, delay)
	if err != nil {
		return wire, err
	}
	defer func() { _ = first.Close() }()
	if db, err = db.At(first.Address()); err != nil {
		return wire, err
	}
	var added time.Duration
	err = withProbes(ctx, db, func(relayed, direct *load.Op) error {
		samples, err := load.Interleave(ctx, load.Plan{Clients: 1, For: time.Second / 2}, 1, relayed, direct)
		if err == nil {
			added = time.Duration(samples[0][0].Histogram.ValueAtQuantile(50) - samples[1][0].Histogram.ValueAtQuantile(50))
		}
		return err
	})
	if err != nil {
		return wire, err
	}
	return benchdb.StartWire(ctx, address, max(0, distance-(added-delay)))
}

// withProbes passes two operations that time an empty statement: through the database's relay, and without it.
func withProbes(ctx context.Context, db *benchdb.DB, do func(relayed, direct *load.Op) error) error {
	relayed, err := pgx.Connect(ctx, db.AppURL)
	if err != nil {
		return fmt.Errorf("connect through the relay: %w", err)
	}
	defer func() { _ = relayed.Close(context.WithoutCancel(ctx)) }()
	return db.With(ctx, func(direct *pgx.Conn) error {
		return do(newPing(opEmptyStatement, relayed), newPing(opDirect, direct))
	})
}

func newPing(name string, conn *pgx.Conn) *load.Op {
	return load.NewOp(name, func(ctx context.Context, _ int, _ int64) error { return conn.Ping(ctx) })
}

// measureDistantSQL times the routes of sqlDuels, and the round trip that they had.
func measureDistantSQL(ctx context.Context, s *suite.Suite, stage overheadStage) error {
	servers := &fleet{clients: map[string]*harness{}}
	defer servers.stop()
	if err := stage.startHandlers(ctx, servers); err != nil {
		return err
	}
	h := servers.clients[waySQL]
	replay, err := usageSQL.prepareReplay(ctx, h)
	pairReplay, pairErr := usagePair.prepareReplay(ctx, h)
	textbookReplay, textbookErr := h.prepareReplay(ctx, nameOperation(waySQL, routeTextbookReplay),
		routePaths[routeTextbookSQL], http.StatusNoContent)
	if err := errors.Join(err, pairErr, textbookErr); err != nil {
		return err
	}
	ops := slices.Concat(usageSQL.listOperations(servers), usagePair.listOperations(servers))
	err = withProbes(ctx, stage.db, func(relayed, direct *load.Op) error {
		measured := slices.Concat(ops, []*load.Op{replay, pairReplay, textbookReplay, relayed, direct})
		for _, p := range paces {
			if err := p.measure(ctx, s, "distant", measured); err != nil {
				return err
			}
			p.recordAdded(s, "distant", comparison{opEmptyStatement, opDirect})
			for _, d := range sqlDuels {
				p.recordAdded(s, "distant", d.guard)
				p.recordAdded(s, "distant", d.textbook)
				p.recordRatio(s, "distant", d.ratio, d.guard, d.textbook)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return checkRows(ctx, stage.db, []rowCount{ // Each replay has a row too.
		{"completed keys", completedKeys, countCalls(ops, routeNewKey) + 2},
		{"textbook rows", "textbook.keys WHERE completed_at IS NOT NULL", countCalls(ops, routeTextbookSQL) + 1},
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
