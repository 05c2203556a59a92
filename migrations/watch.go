package migrations

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// watchEvery exceeds the duration of a usual upgrade, which therefore opens no second connection.
const watchEvery = 3 * time.Second

// listOwnSession is a query for watch.
const listOwnSession = "SELECT $1::bigint"

// describeBlockers leaves out the sessions' queries, which may contain secrets. PostgreSQL shows when a transaction
// began only to its own role and to pg_read_all_stats.
const describeBlockers = `
SELECT pg_catalog.concat('session ', a.pid, ' (', pg_catalog.concat_ws(', ', 'role ' || a.usename,
           'application ' || nullif(a.application_name, ''),
           'in a transaction since ' || pg_catalog.date_trunc('second', a.xact_start)), ')')
  FROM pg_catalog.pg_stat_activity AS a
 WHERE a.pid IN (SELECT pg_catalog.unnest(pg_catalog.pg_blocking_pids(known.pid))
                   FROM (%s) AS w (pid) JOIN pg_catalog.pg_stat_activity AS known USING (pid))
 ORDER BY a.pid`

func (m Migrator) report(format string, values ...any) {
	if m.Report != nil {
		m.Report(fmt.Sprintf(format, values...))
	}
}

// watch reports the sessions that block some work, whenever they change, until stop is called. The query listWorkers
// returns the process IDs that do the work; its $1 is that of m.Conn.
func (m Migrator) watch(ctx context.Context, work, listWorkers string) (stop func()) {
	if m.Report == nil {
		return func() {}
	}
	config, pid := m.Conn.Config(), int64(m.Conn.PgConn().PID())
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for reported := ""; pause(ctx, watchEvery) == nil; {
			blockers := queryAside(ctx, config, fmt.Sprintf(describeBlockers, listWorkers), pid)
			if blockers != "" && blockers != reported {
				m.report("%s waits for %s", work, blockers)
				reported = blockers
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// queryAside runs a query on a connection of its own. It ignores errors, because the work can do without a report.
func queryAside(ctx context.Context, config *pgx.ConnConfig, query string, pid int64) string {
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	rows, _ := queryTexts(ctx, conn, query, pid)
	return strings.Join(rows, " and ")
}
