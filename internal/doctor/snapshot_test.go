//go:build slow

package doctor

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/telemetry/metrics"
	"github.com/payonce/payonce/internal/testkit/metricstest"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

const (
	snapshotGauge = "db_oldest_snapshot_age_transactions"
	readSnapshot  = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1"
)

// snapshotScene is a server in which a superuser holds snapshots, and a role without any privilege looks for them.
type snapshotScene struct {
	owner, onlooker *pgx.Conn
}

func (s snapshotScene) connect(t *testing.T, database string) *pgx.Conn {
	t.Helper()
	config := s.owner.Config().Copy()
	if database != "" {
		config.Database = database
	}
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		_, _ = s.owner.Exec(ctx, "SELECT pg_terminate_backend($1, 60000)", int(conn.PgConn().PID()))
	})
	return conn
}

func (s snapshotScene) await(t *testing.T, rows string) {
	t.Helper()
	require.Eventually(t, func() (found bool) {
		return s.owner.QueryRow(t.Context(), "SELECT EXISTS (SELECT FROM "+rows+")").Scan(&found) == nil && found
	}, time.Minute, 20*time.Millisecond, rows)
}

func (s snapshotScene) look(t *testing.T) ([]Finding, metricstest.Scraped) {
	t.Helper()
	found, err := checkSnapshot(t.Context(), &target{conn: s.onlooker})
	require.NoError(t, err)
	config, err := pgxpool.ParseConfig("")
	require.NoError(t, err)
	config.ConnConfig = s.onlooker.Config().Copy()
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	defer pool.Close()
	page := httptest.NewRecorder()
	metrics.New(pool, slog.New(slog.DiscardHandler)).Handler().
		ServeHTTP(page, httptest.NewRequestWithContext(t.Context(), "GET", "/metrics", nil))
	return found, metricstest.Parse(t, page.Body.String())
}

// expect empties a queue and runs many transactions. Then the doctor must name the holder if, and only if, PostgreSQL
// really keeps reading the queue's dead rows. An empty holder means none.
func (s snapshotScene) expect(t *testing.T, holder string) {
	t.Helper()
	run(t, s.owner, `DROP TABLE IF EXISTS queue;
		CREATE TABLE queue (n int PRIMARY KEY, filler char(1000)) WITH (autovacuum_enabled = off);
		INSERT INTO queue SELECT n, '' FROM generate_series(1, 700) AS n`)
	run(t, s.owner, "DELETE FROM queue")
	run(t, s.owner, `DO $$ BEGIN FOR n IN 0..`+strconv.Itoa(snapshotAge)+` LOOP
		PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$`)
	const poll = "SELECT filler FROM queue ORDER BY n LIMIT 1"
	pgtest.Pages(t, s.owner, poll)
	require.Equal(t, holder != "", pgtest.Pages(t, s.owner, poll) > 50, "the poll reads dead rows")

	found, scraped := s.look(t)
	require.Equal(t, holder != "", scraped.Value(snapshotGauge) > snapshotAge)
	if holder == "" {
		require.Empty(t, found)
		return
	}
	require.Len(t, found, 1)
	require.Equal(t, SnapshotOld, found[0].Code)
	require.Regexp(t, "^"+holder, found[0].What)
	require.True(t, Report{Findings: found}.Healthy(), "a backup must not change the exit code")
}

func processOf(conn *pgx.Conn) string {
	return "process " + strconv.Itoa(int(conn.PgConn().PID())) + " "
}

func TestOldSnapshots(t *testing.T) {
	t.Parallel()
	for _, major := range []int{15, 16, 17, 18} {
		t.Run(strconv.Itoa(major), func(t *testing.T) {
			t.Parallel()
			server := pgtest.Server(t, pgtest.WithBinDir(pgtest.Programs(t, major)),
				pgtest.WithSetting("shared_preload_libraries", ""), pgtest.WithSetting("wal_level", "logical"),
				pgtest.WithSetting("max_prepared_transactions", "1"), pgtest.WithSetting("autovacuum", "off"))
			s := snapshotScene{owner: server.Empty(t).Conn(t)}
			run(t, s.owner, "SET search_path = public; SET enable_seqscan = off")
			run(t, s.owner, "CREATE ROLE onlooker LOGIN PASSWORD 'onlooker'")
			s.onlooker = again(t, s.owner, "onlooker")
			t.Run("ordinary work", s.testOrdinaryWork)
			t.Run("session", s.testSession)
			t.Run("writer in another database", s.testWriter)
			t.Run("standby", func(t *testing.T) { s.testStandby(t, server) })

			run(t, s.owner, "REVOKE SELECT ON pg_stat_activity FROM PUBLIC")
			found, scraped := s.look(t)
			require.Empty(t, found)
			require.False(t, scraped.Has(snapshotGauge))
			require.False(t, scraped.Has("db_reading_success"), "a revoked view must not raise an alert")
		})
	}
}

func (s snapshotScene) testOrdinaryWork(t *testing.T) {
	run(t, s.owner, "SELECT pg_create_logical_replication_slot('changes', 'pgoutput')")
	defer run(t, s.owner, "SELECT pg_drop_replication_slot('changes')")
	run(t, s.connect(t, "template1"), readSnapshot)
	run(t, s.connect(t, ""), "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT count(*) FROM pg_class")

	run(t, s.owner, "CREATE TABLE large AS SELECT generate_series(1, 200000)")
	vacuum := s.connect(t, "")
	run(t, vacuum, "SET vacuum_cost_delay = 100; SET vacuum_cost_limit = 1")
	go func() { _, _ = vacuum.Exec(context.WithoutCancel(t.Context()), "VACUUM public.large") }()
	const running = "pg_stat_progress_vacuum JOIN pg_stat_activity USING (pid) WHERE backend_xmin IS NOT NULL"
	s.await(t, running)
	s.expect(t, "")
	s.await(t, running)
}

func (s snapshotScene) testSession(t *testing.T) {
	dump := s.connect(t, "")
	run(t, dump, readSnapshot)
	found, _ := s.look(t)
	require.Empty(t, found, "a short dump, or a long one of an idle shop")
	s.expect(t, processOf(dump))
}

func (s snapshotScene) testWriter(t *testing.T) {
	writer := s.connect(t, "template1")
	run(t, writer, "BEGIN; CREATE TABLE public.unfinished ()")
	s.expect(t, processOf(writer))
	run(t, writer, "PREPARE TRANSACTION 'forgotten'")
	s.expect(t, "prepared transaction 'forgotten' in database template1")
	run(t, writer, "ROLLBACK PREPARED 'forgotten'")
}

func (s snapshotScene) testStandby(t *testing.T, server *pgtest.Instance) {
	run(t, s.owner, "SELECT pg_create_physical_replication_slot('reports')")
	t.Run("running", func(t *testing.T) {
		standby := startStandby(t, server, s.owner, "reports")
		run(t, again(t, standby, ""), readSnapshot)
		set(t, standby, "wal_receiver_status_interval", "1s")
		set(t, standby, "hot_standby_feedback", "on")
		s.await(t, "pg_stat_replication WHERE backend_xmin IS NOT NULL")
		s.expect(t, `process .*application "reports"`)
		set(t, standby, "primary_slot_name", "reports")
		s.await(t, "pg_replication_slots WHERE xmin IS NOT NULL")
	})
	s.await(t, "pg_replication_slots WHERE NOT active")
	s.expect(t, "replication slot reports")
}
