package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"uuid"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/testkit/clientapps"
)

const (
	// walRequests is the number of requests in five minutes (PostgreSQL's default checkpoint interval) at 100 requests
	// a second.
	walRequests = 30_000
	walClients  = 8
	// appScope is the scope that the Go app derives from the harness's requests.
	appScope = "Bearer " + apiKey
)

// The figures of the fulltable experiment.
const (
	figureKeys        = "keys"
	figureSlowdown    = "added p50, full table / empty table"
	figureWALRequest  = "WAL: claim and completion"
	figureWALPurge    = "WAL: purge"
	figureWALTable    = "WAL: vacuum of the table"
	figureWALIndexes  = "WAL: vacuum of the indexes"
	figureWALSum      = "WAL: sum"
	figureVacuumEvery = "requests between vacuums"
	columnRandom      = "random keys"
	columnOrdered     = "time-ordered keys"
)

// vacuumIntervalSQL computes the number of requests between two autovacuum runs, for a table that stays at $1 keys.
// Each request inserts one row and leaves two dead row versions: one when its key is completed, and one when the key
// is purged.
const vacuumIntervalSQL = `WITH s AS (
    SELECT jsonb_object_agg(g.name, coalesce(o.option_value, g.setting)) AS v
      FROM pg_settings AS g
      LEFT JOIN pg_options_to_table((SELECT reloptions FROM pg_class WHERE oid = 'guard.idempotency_keys'::regclass)) AS o
        ON o.option_name = g.name
     WHERE g.name LIKE 'autovacuum_vacuum_%')
SELECT least(((v ->> 'autovacuum_vacuum_threshold')::float8 + (v ->> 'autovacuum_vacuum_scale_factor')::float8 * $1::bigint) / 2,
             (v ->> 'autovacuum_vacuum_insert_threshold')::float8 + (v ->> 'autovacuum_vacuum_insert_scale_factor')::float8 * $1::bigint,
             $1::bigint)::bigint
  FROM s`

// fullTable is a database whose table of keys is filled with many random keys.
type fullTable struct {
	db             *benchdb.DB
	keys, requests int64
}

// measureFullTable measures the latency and the WAL of a request when the table is full.
func measureFullTable(ctx context.Context, s *suite.Suite) error {
	db, err := s.Postgres.Database(ctx, "bench_full")
	if err != nil {
		return err
	}
	t := fullTable{db: db, keys: s.Rows(s.MostKeys)}
	t.requests = min(walRequests, max(100, t.keys/1000*3))
	// Turn autovacuum off. The experiment runs VACUUM explicitly, so that it can count that WAL separately.
	if err := db.Exec(ctx, "ALTER TABLE guard.idempotency_keys SET (autovacuum_enabled = off)"); err != nil {
		return err
	}
	s.Step("filling a table with %d keys", t.keys)
	if err := fillKeys(ctx, db, filling{scope: appScope, keys: t.keys, expired: t.requests, withResponse: t.requests}); err != nil {
		return err
	}
	s.Figure("fulltable", figureKeys, float64(t.keys), "", "")
	if err := t.measureLatency(ctx, s); err != nil {
		return err
	}
	return t.measureWAL(ctx, s)
}

// measureLatency runs the Go app on the full table and on an empty table, and compares the latency that the guard
// adds.
func (t fullTable) measureLatency(ctx context.Context, s *suite.Suite) error {
	emptyDB, err := s.Postgres.Database(ctx, "bench_empty")
	if err != nil {
		return err
	}
	servers := &fleet{clients: map[string]*harness{}}
	defer servers.stop()
	command, err := buildGoApp(ctx, s)
	if err != nil {
		return err
	}
	full, empty := usage{Name: "full table"}, usage{Name: "empty table"}
	for u, db := range map[usage]*benchdb.DB{full: t.db, empty: emptyDB} {
		if _, err := servers.startApp(ctx, u.Name, command, "DATABASE_URL="+db.AppURL, "SCHEMA=guard"); err != nil {
			return err
		}
	}
	var ops []*load.Op
	for _, u := range []usage{full, empty} {
		for _, route := range []string{routeUnguarded, routeNewKey} {
			ops = append(ops, load.NewOp(nameOperation(u.Name, route), servers.clients[u.Name].postNewKey(routePaths[route])))
		}
	}
	if err := backToBack.measure(ctx, s, "fulltable", ops); err != nil {
		return err
	}
	for _, u := range []usage{full, empty} {
		backToBack.recordAdded(s, "fulltable", u.compare(routeNewKey))
	}
	backToBack.recordRatio(s, "fulltable", figureSlowdown, full.compare(routeNewKey), empty.compare(routeNewKey))
	// Check that all keys have the same scope. New keys in another scope would cluster in one part of the index, which
	// would make the inserts unrealistically cheap.
	foreign, err := queryNumber(ctx, t.db, "SELECT (min(scope) <> max(scope))::int FROM guard.idempotency_keys")
	if err == nil && foreign != 0 {
		err = errors.New("the app's keys have another scope than the table's")
	}
	return err
}

func buildGoApp(ctx context.Context, s *suite.Suite) ([]string, error) {
	root, err := findRoot(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(s.Postgres.Dir(), "app-")
	if err != nil {
		return nil, fmt.Errorf("create a folder for the Go app: %w", err)
	}
	return clientapps.Build(ctx, root, dir, "go")
}

// measureWAL adds up the WAL that a key causes from its claim until it is purged and vacuumed. Each phase starts with a
// checkpoint, so that it includes all its full-page images.
func (t fullTable) measureWAL(ctx context.Context, s *suite.Suite) error {
	const vacuumTable = "VACUUM (INDEX_CLEANUP OFF) guard.idempotency_keys"
	interval, err := queryNumber(ctx, t.db, vacuumIntervalSQL, t.keys)
	if err != nil {
		return err
	}
	s.Figure("fulltable", figureVacuumEvery, float64(interval), "", "from the table's autovacuum settings")
	run := func(sql string) func(context.Context) error {
		return func(ctx context.Context) error { return t.db.Exec(ctx, sql) }
	}
	const tableSize = "SELECT pg_relation_size('guard.idempotency_keys')"
	sizeBefore, err := queryNumber(ctx, t.db, tableSize)
	if err != nil {
		return err
	}
	sums := map[string]float64{}
	for _, part := range []struct {
		figure, column string
		requests       int64
		prepare        []string
		work           func(context.Context) error
	}{
		{figureWALRequest, columnRandom, t.requests, []string{vacuumTable}, t.sendRequests(uuid.NewV4)},
		{figureWALPurge, "", t.requests, nil, t.purge},
		{figureWALTable, "", t.requests, nil, run(vacuumTable)},
		{figureWALRequest, columnOrdered, t.requests, nil, t.sendRequests(uuid.NewV7)},
		// VACUUM cleans an index page once, however many dead rows it has, so the cost per request depends on how many
		// keys were purged. To be realistic, first delete as many keys as are purged between two autovacuum runs.
		{figureWALIndexes, "", interval, []string{fmt.Sprintf(`DELETE FROM guard.idempotency_keys
 WHERE created_at <= (SELECT created_at FROM guard.idempotency_keys ORDER BY created_at OFFSET %d LIMIT 1)`, interval-1), vacuumTable},
			run("VACUUM (INDEX_CLEANUP ON) guard.idempotency_keys")},
	} {
		s.Step("%s", part.figure)
		written, err := t.countWAL(ctx, part.prepare, part.work)
		if err != nil {
			return fmt.Errorf("%s: %w", part.figure, err)
		}
		if part.figure == figureWALTable {
			// The measured VACUUM skipped the indexes, so add an estimate of the extra WAL that cleaning them would
			// cause. VACUUM would pass over the table a second time, and would write a full-page image for each table
			// page that the requests filled. Those images are about as large as the table's growth.
			size, err := queryNumber(ctx, t.db, tableSize)
			if err != nil {
				return err
			}
			written += size - sizeBefore
		}
		perRequest := float64(written) / 1e3 / float64(part.requests)
		sums[part.column] += perRequest
		recordWAL(s, part.figure, part.column, perRequest)
	}
	for _, column := range []string{columnRandom, columnOrdered} {
		recordWAL(s, figureWALSum, column, sums[column]+sums[""])
	}
	return nil
}

func recordWAL(s *suite.Suite, name, column string, kilobytes float64) {
	s.Record(report.Figure{Experiment: "fulltable", Name: name, Column: column, Value: kilobytes, Unit: "kB", Note: "per request"})
}

// countWAL returns the bytes of WAL that the work function writes. Before it starts counting, it runs the given
// statements and a checkpoint.
func (t fullTable) countWAL(ctx context.Context, prepare []string, work func(context.Context) error) (int64, error) {
	for _, sql := range append(prepare, "CHECKPOINT") {
		if err := t.db.Exec(ctx, sql); err != nil {
			return 0, err
		}
	}
	before, err := queryNumber(ctx, t.db, walPosition)
	if err != nil {
		return 0, err
	}
	if err := work(ctx); err != nil {
		return 0, err
	}
	after, err := queryNumber(ctx, t.db, walPosition)
	return after - before, err
}

// sendRequests returns work that claims and completes new keys, with a commit for each call.
func (t fullTable) sendRequests(newKey func() uuid.UUID) func(context.Context) error {
	return func(ctx context.Context) error {
		pool, err := t.db.Pool(ctx, walClients)
		if err != nil {
			return err
		}
		defer pool.Close()
		var sent atomic.Int64
		clients, ctx := errgroup.WithContext(ctx)
		for range walClients {
			clients.Go(func() error {
				for sent.Add(1) <= t.requests {
					request := guardops.NewRequest()
					request.Scope, request.Key = appScope, newKey().String()
					if err := guardops.Serve(ctx, guardops.Direct(pool), request); err != nil {
						return err
					}
				}
				return nil
			})
		}
		return clients.Wait()
	}
}

// purge deletes the expired keys, and checks that it deleted exactly t.requests of them.
func (t fullTable) purge(ctx context.Context) error {
	const count = "SELECT count(*) FROM guard.idempotency_keys WHERE response_status IS NOT NULL AND expires_at <= now()"
	before, err := queryNumber(ctx, t.db, count)
	if err != nil {
		return err
	}
	if err := t.db.Exec(ctx, "CALL guard.purge(p_share => 1)"); err != nil {
		return err
	}
	after, err := queryNumber(ctx, t.db, count)
	if err == nil && before-after != t.requests {
		err = fmt.Errorf("purge deleted %d keys, not %d", before-after, t.requests)
	}
	return err
}
