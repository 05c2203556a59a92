package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

const (
	latencyRounds = 16
	// primedClients covers the requests that overlap at 100 a second.
	primedClients = 3
	// warmRequests is a count for each route, because a runtime compiles code after a number of calls, not after a time.
	warmRequests = 1000
	warmClients  = 4
	// perFloor names the ratio of a way's added p50 to its floor's.
	perFloor = "added p50 / floor"
)

// appTables are the tables that the benchmark routes write.
const appTables = `CREATE TABLE floor_keys (key text PRIMARY KEY, body bytea);
CREATE TABLE orders (order_id text);
GRANT SELECT, INSERT, UPDATE ON floor_keys, orders TO payonce_app`

// pace is how requests follow each other.
type pace struct {
	Name          string
	clients, rate int
	// seconds is the length of a slice.
	seconds float64
}

var (
	backToBack = pace{"back to back", 1, 0, 0.05}
	paces      = []pace{backToBack, {"100 requests a second", manyClients, 100, 0.2}}
)

func (p pace) condition(experiment string) report.Condition {
	return report.Condition{Experiment: experiment, Clients: p.clients, Rate: p.rate, Offered: float64(p.rate)}
}

// measure interleaves operations. Each has been idle while the others ran, so each slice is primed.
func (p pace) measure(ctx context.Context, s *suite.Suite, experiment string, ops []*load.Op) error {
	s.Step("%d operations, %s", len(ops), p.Name)
	rounds := latencyRounds
	if s.Quick {
		rounds = 1
	}
	point := suite.Point{Condition: p.condition(experiment), Slice: s.Seconds(p.seconds), Primed: min(p.clients, primedClients), WithoutCPU: p != backToBack}
	return s.CompareAll(ctx, []suite.Point{point}, rounds, ops...)
}

// recordRatio keeps the ratio of the p50 latencies that two operations add to their baselines.
func (p pace) recordRatio(s *suite.Suite, experiment, name string, of, to comparison) {
	find := func(operation string) *report.Series { return s.Result.Lookup(p.condition(experiment), operation) }
	f := report.EstimateAddedRatio(find(of.operation), find(of.baseline), find(to.operation), find(to.baseline))
	f.Name, f.Column = name, p.Name
	s.Record(f)
}

// measureLatency measures every way of using the guard, and its floor, by one method.
func measureLatency(ctx context.Context, s *suite.Suite) error {
	db, err := s.Postgres.Database(ctx, "bench_latency")
	if err != nil {
		return err
	}
	if err := db.Exec(ctx, appTables); err != nil {
		return err
	}
	if err := storeAPIKey(ctx, db); err != nil {
		return err
	}
	servers, err := startFleet(ctx, s, db)
	defer servers.stop()
	if err != nil {
		return err
	}
	s.Step("warming up")
	var ops, replays []*load.Op
	for _, u := range usages {
		replay, err := u.prepareReplay(ctx, servers.clients[u.Name])
		if err != nil {
			return err
		}
		own := u.listOperations(servers.clients[u.Name])
		if u.hasJIT && !s.Quick {
			for _, op := range slices.Concat(own, []*load.Op{replay}) {
				if err := op.Warm(ctx, warmClients, warmRequests/warmClients); err != nil {
					return fmt.Errorf("warm up %s: %w", op.Name, err)
				}
			}
		}
		ops, replays = append(ops, own...), append(replays, replay)
	}
	for _, p := range paces {
		measured := ops
		if p == backToBack {
			measured = slices.Concat(ops, replays)
		}
		if err := p.measure(ctx, s, "latency", measured); err != nil {
			return err
		}
		recordWays(s, p)
	}
	return checkWrites(ctx, db, ops, int64(len(replays)))
}

func recordWays(s *suite.Suite, p pace) {
	condition := p.condition("latency")
	for _, u := range usages {
		for _, route := range []string{routeNewKey, routeFloor, routeOneTransaction, routeReplay} {
			if s.Result.Lookup(condition, nameOperation(u.Name, route)) != nil {
				c := u.compare(route)
				s.RecordAdded(condition, p.Name, c.operation, c.baseline)
			}
		}
		p.recordRatio(s, "latency", nameOperation(u.Name, perFloor), u.compare(routeNewKey), u.compare(routeFloor))
	}
}

// checkWrites verifies that each request wrote its rows once. A route that skipped its work would look fast.
func checkWrites(ctx context.Context, db *benchdb.DB, ops []*load.Op, replayedKeys int64) error {
	count := func(routes ...string) (calls int64) {
		for _, op := range ops {
			if slices.ContainsFunc(routes, func(route string) bool { return strings.HasSuffix(op.Name, route) }) {
				calls += op.Calls()
			}
		}
		return calls
	}
	for _, table := range []struct {
		rows, from string
		want       int64
	}{
		{"completed keys", "guard.idempotency_keys WHERE completed_at IS NOT NULL", count(routeNewKey, routeOneTransaction) + replayedKeys},
		{"floor rows", "floor_keys WHERE body IS NOT NULL", count(routeFloor)},
		{"orders", "orders", count(routeOwnTransaction, routeOneTransaction)},
		{"charges", "payments.charges", count(nameOperation(wayAPI, routeNewKey)) + 1},
	} {
		got, err := queryNumber(ctx, db, "SELECT count(*) FROM "+table.from)
		if err != nil {
			return err
		}
		if got != table.want {
			return fmt.Errorf("the requests left %d %s, not %d", got, table.rows, table.want)
		}
	}
	return nil
}

func queryNumber(ctx context.Context, db *benchdb.DB, sql string, args ...any) (number int64, err error) {
	if err := db.With(ctx, func(conn *pgx.Conn) error { return conn.QueryRow(ctx, sql, args...).Scan(&number) }); err != nil {
		return 0, fmt.Errorf("run %.60q: %w", sql, err)
	}
	return number, nil
}
