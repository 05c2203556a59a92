//go:build slow

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
	"github.com/payonce/payonce/internal/testkit/tier"
	"github.com/payonce/payonce/migrations"
)

// restoreWithOrders returns the database of 0.8.0, with more copies of a paid order. Above 1,000 orders, its upgrade
// leaves the indexes to a concurrent build.
func restoreWithOrders(t *testing.T, orders int) *pgtest.DB {
	db := pgtest.Empty(t)
	conn := db.Conn(t)
	require.NoError(t, findLastReleaseWithoutHolds().Restore(t.Context(), conn))
	pgtest.RunScript(t, conn, fmt.Sprintf(`
		SELECT payments.get_recovery(); -- Restoring the dump counts as a loss of commits.
		SELECT payments.end_recovery();
		SET session_replication_role = replica;
		INSERT INTO payments.orders SELECT r.*
		  FROM payments.orders AS o, generate_series(1, %[1]d) AS n,
		       jsonb_populate_record(o, jsonb_build_object('order_id', 'many-' || n, 'paid_charge_id', 'many-' || n,
		                                                   'created_at', o.created_at + n * interval '1 ms')) AS r
		 WHERE o.order_id = 'quicker';
		INSERT INTO payments.outbox SELECT r.*
		  FROM payments.outbox AS e, generate_series(1, %[1]d) AS n,
		       jsonb_populate_record(e, jsonb_build_object('order_id', 'many-' || n, 'delivered_at', now())) AS r
		 WHERE e.order_id = 'quicker' AND e.kind = 'order_confirmation';
		INSERT INTO payments.movements SELECT r.*
		  FROM payments.movements AS m, generate_series(1, %[1]d) AS n, concat('many-', n) AS id,
		       jsonb_populate_record(m, jsonb_build_object('order_id', id, 'movement_id', id, 'number', id,
		                                                   'trade_no', id)) AS r
		 WHERE m.order_id = 'quicker';
		CREATE TABLE public.report (i int)`, orders))
	require.NoError(t, conn.Close(t.Context()))
	return db
}

// beginReport opens a transaction that reads none of payonce's tables. Every concurrent index build waits for it.
func beginReport(t *testing.T, db *pgtest.DB) *pgx.Conn {
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM public.report")
	return conn
}

func readUnusableIndexes(t *testing.T, conn *pgx.Conn) []string {
	indexes, err := migrations.InspectIndexes(t.Context(), conn)
	require.NoError(t, err)
	return indexes.Unusable
}

func awaitText(t *testing.T, read func() string, text string) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) { assert.Contains(c, read(), text) },
		2*time.Minute, 100*time.Millisecond)
}

func TestThreeMigratorsAtOnce(t *testing.T) {
	t.Parallel()
	program, rounds := servertest.Build(t), 1
	if tier.Includes(false) {
		rounds = 20
	}
	for range rounds {
		t.Run("", func(t *testing.T) {
			db := restoreWithOrders(t, 20_000)
			var migrators sync.WaitGroup
			for range 3 {
				migrators.Go(func() {
					output, err := exec.CommandContext(t.Context(), program, "migrate", "--database-url", db.URL).
						CombinedOutput()
					assert.NoError(t, err, "%s", output)
				})
			}
			migrators.Wait()
			require.Empty(t, readUnusableIndexes(t, db.Conn(t)))
		})
	}
}

// The session of a killed process goes on building, unless it is ended too.
func TestTheNextMigratorFinishesAnIndexBuild(t *testing.T) {
	t.Parallel()
	program, db := servertest.Build(t), restoreWithOrders(t, 1_100)
	conn, report := db.Conn(t), beginReport(t, db)
	waits := fmt.Sprintf("the index build waits for session %d (role ", report.PgConn().PID())
	start := func(texts ...string) *exec.Cmd {
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		require.NoError(t, err)
		migrate := exec.CommandContext(t.Context(), program, "migrate", "--database-url", db.URL)
		migrate.Stderr = log
		require.NoError(t, migrate.Start())
		require.NoError(t, log.Close())
		for _, text := range texts {
			awaitText(t, func() string { content, _ := os.ReadFile(log.Name()); return string(content) }, text)
		}
		return migrate
	}
	kill := func(migrate *exec.Cmd) {
		require.NoError(t, migrate.Process.Kill())
		require.Error(t, migrate.Wait())
	}

	kill(start("building the index outbox_undelivered", waits))
	require.Equal(t, []string{"index_building note"}, examine(t, db, program))
	pgtest.RunScript(t, conn, `SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_progress_create_index
		WHERE datname = current_database()`)
	require.Equal(t, []string{"index_missing warning"}, examine(t, db, program))
	require.Subset(t, readUnusableIndexes(t, conn), []string{"outbox_undelivered (invalid)", "orders_lanes"})

	interrupted := start("building the index outbox_undelivered", waits)
	require.NoError(t, interrupted.Process.Signal(os.Interrupt))
	require.Error(t, interrupted.Wait())
	awaitText(t, func() string { return strings.Join(examine(t, db, program), " ") }, "index_missing")

	kill(start("building the index outbox_undelivered", waits))
	next := start("waiting for another process, which builds indexes", waits)
	pgtest.RunScript(t, report, "COMMIT")
	require.NoError(t, next.Wait())
	require.Empty(t, readUnusableIndexes(t, conn))
	require.Empty(t, examine(t, db, program))
}

func TestServersTakePaymentsWhileTheirBuildWaits(t *testing.T) {
	t.Parallel()
	program, db, dir := servertest.Build(t), restoreWithOrders(t, 1_100), folder(t)
	conn, report := db.Conn(t), beginReport(t, db)
	nowhere := "http://" + freeport.Closed()
	simulator := servertest.StartSimulator(t, nowhere)
	read := func(sql string) func() string {
		return func() string { return strings.Join(queryStrings(t, conn, sql), " ") }
	}
	serve := func(name string) *demoenv.Server {
		server := startServer(t, demoenv.ServerOptions{
			Binary: program, Dir: dir, Name: name, Args: []string{"serve", "--auto-migrate"},
			Environment: append(simulator.Environment(nowhere), "PAYONCE_DATABASE_URL="+db.URL),
		})
		awaitText(t, server.ReadLog, fmt.Sprintf("the index build waits for session %d ", report.PgConn().PID()))
		s := scenario{t: t, server: server.URL()}
		s.poll(chargeCall(name, "stripe"), http.StatusCreated, `"succeeded"`)
		return server
	}
	const areReviewed = "SELECT bool_and(excess IS NOT NULL)::text FROM payments.returns"

	first := serve("first")
	require.Equal(t, "true", read(areReviewed)())

	// The second server's review fails at first. Its retry must not wait for the index build.
	pgtest.RunScript(t, conn, `UPDATE payments.returns SET excess = NULL WHERE order_id = 'refused-blocked';
		ALTER TABLE payments.returns ADD CONSTRAINT planted CHECK (excess IS NULL OR order_id <> 'refused-blocked')`)
	second := serve("second")
	require.Contains(t, second.ReadLog(), "a step of the upgrade failed, and will be retried")
	pgtest.RunScript(t, conn, "ALTER TABLE payments.returns DROP CONSTRAINT planted")
	awaitText(t, read(areReviewed), "true")

	require.NoError(t, first.Stop(), "a waiting build does not delay the shutdown")
	require.NotEmpty(t, readUnusableIndexes(t, conn))
	pgtest.RunScript(t, report, "COMMIT")
	require.Eventually(t, func() bool { return len(readUnusableIndexes(t, conn)) == 0 }, 2*time.Minute, time.Second/10)
}
