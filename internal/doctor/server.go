package doctor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// oldestServer is the minimum server_version_num that the SQL functions need.
	oldestServer = 150000
	// clockTolerance is how far this machine's clock may differ from the database's. It is well below the five minutes
	// by which providers allow a signature's timestamp to be off.
	clockTolerance = 5 * time.Second
)

func checkServerVersion(ctx context.Context, p *target) ([]Finding, error) {
	var number int
	err := p.conn.QueryRow(ctx, `SELECT pg_catalog.current_setting('server_version_num')::pg_catalog.int4`).Scan(&number)
	if err != nil {
		return nil, fmt.Errorf("read the server's version: %w", err)
	}
	return evaluateVersion(number), nil
}

func evaluateVersion(number int) []Finding {
	if number >= oldestServer {
		return nil
	}
	return []Finding{ServerUnsupported.newFinding("the server is PostgreSQL %d", number/10000)}
}

// platformSQL detects Aurora and Neon. It repeats the test of guard.detect_platform, because that function may be
// missing or this role may be unable to call it.
const platformSQL = `
CASE WHEN pg_catalog.to_regproc('pg_catalog.aurora_version') IS NOT NULL
          OR pg_catalog.strpos(pg_catalog.current_setting('rds.extensions', true), 'aurora_stat_utils') > 0 THEN 'Aurora'
     WHEN pg_catalog.current_setting('neon.timeline_id', true) <> '' THEN 'Neon'
     ELSE '' END`

// checkCrashSafety checks fsync and full_page_writes:
// https://www.postgresql.org/docs/current/runtime-config-wal.html#GUC-FSYNC
func checkCrashSafety(ctx context.Context, p *target) ([]Finding, error) {
	var fsync, pages, platform string
	err := p.conn.QueryRow(ctx, `
		SELECT pg_catalog.current_setting('fsync'), pg_catalog.current_setting('full_page_writes'), `+platformSQL).Scan(&fsync, &pages, &platform)
	if err != nil {
		return nil, fmt.Errorf("read the server's settings: %w", err)
	}
	if platform != "" && (fsync == "off" || pages == "off") {
		return []Finding{StorageManaged.newFinding("this is %s, where fsync is %s and full_page_writes is %s", platform, fsync, pages)}, nil
	}
	var found []Finding
	if fsync == "off" {
		found = append(found, FsyncOff.newFinding("fsync is off"))
	}
	if pages == "off" {
		found = append(found, FullPageWritesOff.newFinding("full_page_writes is off"))
	}
	return found, nil
}

// commitSettings lists every value of synchronous_commit that a payonce server could get in this database, and where
// it is set. It lists the values from ALTER ROLE and ALTER DATABASE. It adds this session's value if that has another
// source, such as postgresql.conf.
const commitSettings = `
SELECT s.setting, 'here, by ' || s.source
  FROM pg_catalog.pg_settings AS s
 WHERE s.name = 'synchronous_commit' AND s.source NOT IN ('database', 'user', 'database user')
UNION ALL
SELECT pg_catalog.split_part(c.entry, '=', 2),
       'for ' || pg_catalog.concat_ws(' in ', 'role ' || r.rolname, 'database ' || d.datname)
  FROM pg_catalog.pg_db_role_setting AS s
 CROSS JOIN LATERAL pg_catalog.unnest(s.setconfig) AS c (entry)
  LEFT JOIN pg_catalog.pg_database AS d ON d.oid = s.setdatabase
  LEFT JOIN pg_catalog.pg_roles AS r ON r.oid = s.setrole
 WHERE pg_catalog.split_part(c.entry, '=', 1) = 'synchronous_commit'
   AND (s.setdatabase = 0 OR d.datname = pg_catalog.current_database())
 ORDER BY 2`

// checkSynchronousCommit finds the values of synchronous_commit that skip a synchronous standby. The SQL functions
// raise the value off by themselves.
// https://www.postgresql.org/docs/current/runtime-config-wal.html#GUC-SYNCHRONOUS-COMMIT
func checkSynchronousCommit(ctx context.Context, p *target) ([]Finding, error) {
	names, err := synchronousNames(ctx, p)
	if err != nil || names == "" {
		return nil, err
	}
	rows, err := p.conn.Query(ctx, commitSettings)
	if err != nil {
		return nil, fmt.Errorf("read synchronous_commit: %w", err)
	}
	var found []Finding
	var value, place string
	_, err = pgx.ForEachRow(rows, []any{&value, &place}, func() error {
		if value = strings.ToLower(value); value == "local" || value == "remote_write" {
			found = append(found, CommitNotReplicated.newFinding(
				"synchronous_commit is %s %s, with synchronous_standby_names = %s", value, place, names))
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read synchronous_commit: %w", err)
	}
	return found, nil
}

func synchronousNames(ctx context.Context, p *target) (string, error) {
	var names string
	err := p.conn.QueryRow(ctx, `SELECT pg_catalog.current_setting('synchronous_standby_names')`).Scan(&names)
	if err != nil {
		return "", fmt.Errorf("read synchronous_standby_names: %w", err)
	}
	return names, nil
}

func checkReadOnly(ctx context.Context, p *target) ([]Finding, error) {
	var recovering bool
	var setting string
	err := p.conn.QueryRow(ctx, `
		SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.current_setting('default_transaction_read_only')`).
		Scan(&recovering, &setting)
	if err != nil {
		return nil, fmt.Errorf("check whether the server accepts writes: %w", err)
	}
	switch {
	case recovering:
		return []Finding{OnStandby.newFinding("this server is a standby")}, nil
	case setting == "on":
		return []Finding{ReadOnly.newFinding("default_transaction_read_only is on for this role in this database")}, nil
	}
	return nil, nil
}

func checkWALLevel(ctx context.Context, p *target) ([]Finding, error) {
	var level string
	if err := p.conn.QueryRow(ctx, `SELECT pg_catalog.current_setting('wal_level')`).Scan(&level); err != nil {
		return nil, fmt.Errorf("read wal_level: %w", err)
	}
	if level != "minimal" {
		return nil, nil
	}
	return []Finding{WALMinimal.newFinding("wal_level is minimal")}, nil
}

// checkPooler detects a connection pooler. PostgreSQL sends each new client a process ID for cancel requests. A pooler
// makes that ID up, so it differs from pg_backend_pid().
func checkPooler(ctx context.Context, p *target) ([]Finding, error) {
	var backend uint32
	if err := p.conn.QueryRow(ctx, `SELECT pg_catalog.pg_backend_pid()`).Scan(&backend); err != nil {
		return nil, fmt.Errorf("query the session's process: %w", err)
	}
	if backend == p.conn.PgConn().PID() {
		return nil, nil
	}
	return []Finding{Pooler.newFinding("the backend process changed after connecting")}, nil
}

// checkClock compares this machine's clock with the database's, allowing for the round trip.
func checkClock(ctx context.Context, p *target) ([]Finding, error) {
	var there time.Time
	before := p.now()
	if err := p.conn.QueryRow(ctx, `SELECT pg_catalog.clock_timestamp()`).Scan(&there); err != nil {
		return nil, fmt.Errorf("query the server's time: %w", err)
	}
	after := p.now()
	ahead := there.Sub(after)
	if behind := before.Sub(there); behind > ahead {
		ahead = behind
	}
	if ahead <= clockTolerance {
		return nil, nil
	}
	return []Finding{ClockSkew.newFinding("this machine's clock and the database's differ by %s", ahead.Round(time.Second))}, nil
}
