package guard_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// startBlocked starts a query and returns once that query is waiting for a lock. The returned function waits for the
// query's result or error text.
func startBlocked(t *testing.T, db *pgtest.DB, sql string) (wait func() string) {
	t.Helper()
	conn, observer, done := db.Conn(t), db.Conn(t), make(chan string, 1)
	pid := conn.PgConn().PID()
	go func() {
		var result string
		if err := conn.QueryRow(t.Context(), sql).Scan(&result); err != nil {
			result = err.Error()
		}
		done <- result
	}()
	require.Eventually(t, func() bool {
		var blocked bool
		return observer.QueryRow(t.Context(), "SELECT pg_blocking_pids($1) <> '{}'", int(pid)).Scan(&blocked) == nil && blocked
	}, time.Minute, time.Millisecond)
	return func() string { return <-done }
}

// newPatientDB returns a database in which open_request and open_requests have no lock timeout. On a busy machine, a
// timeout could change the outcome of the races that these tests stage.
func newPatientDB(t *testing.T) (*pgtest.DB, *pgx.Conn) {
	t.Helper()
	db := pgtest.New(t)
	conn := db.Conn(t)
	run(t, conn, "ALTER FUNCTION guard.open_request_with_note RESET lock_timeout; ALTER FUNCTION guard.open_requests RESET lock_timeout")
	return db, conn
}

func TestHandlersCommitRacesWithOtherCalls(t *testing.T) {
	t.Parallel()
	const (
		retry = "SELECT outcome FROM guard.open_request('s', 'k', 'POST /', sha256(''), p_transactional => true)"
		fail  = "SELECT outcome FROM guard.close_request('s', 'k', '7', false, 'POST /', sha256(''), 500, '{}', '', p_transaction => 'ended')"
		stall = `TRUNCATE guard.idempotency_keys; SELECT guard.open_request('s', 'k', 'POST /', sha256(''));
			UPDATE guard.idempotency_keys SET fence = 7, lease_until = locked_at`
		record = "SELECT guard.record_commit('s', 'k', '7')::text"
	)
	db, conn := newPatientDB(t)
	for _, level := range []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"} {
		for _, c := range []struct{ second, end, want string }{
			{retry, "COMMIT", "in_doubt"}, {retry, "ROLLBACK", "claimed"}, {fail, "COMMIT", "abandoned"}, {fail, "ROLLBACK", "released"},
		} {
			run(t, conn, stall)
			run(t, conn, "BEGIN ISOLATION LEVEL "+level)
			require.Equal(t, []string{"true"}, rows(t, conn, record))
			wait := startBlocked(t, db, c.second)
			run(t, conn, c.end)
			require.Equal(t, c.want, wait(), "%s, %+v", level, c)
		}

		// Request A stalls after its transaction has taken a snapshot. Retry B then takes the key over. A's call of
		// record_commit must be refused, even though A's snapshot may not show the takeover.
		run(t, conn, stall)
		run(t, conn, "BEGIN ISOLATION LEVEL "+level+"; SELECT 1")
		require.Equal(t, []string{"claimed"}, rows(t, db.Conn(t), retry))
		var recorded string
		if err := conn.QueryRow(t.Context(), record).Scan(&recorded); level == "READ COMMITTED" {
			require.Equal(t, "false", recorded, err)
		} else {
			requireSQLState(t, err, "40001", "")
		}
		run(t, conn, "ROLLBACK")
	}
}

func TestCancelWaitsForAnUncommittedClaim(t *testing.T) {
	t.Parallel()
	db, conn := newPatientDB(t)
	run(t, conn, "BEGIN; SELECT guard.open_request('s', 'k', 'POST /', sha256(''), p_token => '0123456789abcdef')")
	wait := startBlocked(t, db, "SELECT guard.cancel_request('s', 'k', '0123456789abcdef')::text")
	run(t, conn, "COMMIT")
	require.Equal(t, "true", wait())
	require.Empty(t, rows(t, conn, "SELECT key FROM guard.idempotency_keys"))
}

// Two batches claim the same keys in opposite order. If open_requests inserted them in the order given, each batch
// would lock its first key and later wait for the other batch's first key.
func TestBatchesInOppositeOrderDoNotDeadlock(t *testing.T) {
	t.Parallel()
	open := func(keys string) string {
		return `SELECT string_agg(outcome, ' ' ORDER BY member) FROM guard.open_requests('{s,s,s}', '` + keys + `', '{/,/,/}',
			array_fill(sha256(''), '{3}'), '{NULL,NULL,NULL}', '{f,f,f}', '{3600,3600,3600}', '{3600,3600,3600}')`
	}
	db, conn := newPatientDB(t)
	run(t, conn, "BEGIN; SELECT guard.claim('s', 'b', '/', sha256(''))")
	first := startBlocked(t, db, open("{a,b,c}"))
	second := startBlocked(t, db, open("{c,b,a}"))
	run(t, conn, "ROLLBACK")
	require.Equal(t, "claimed claimed claimed", first())
	require.Equal(t, "conflict conflict conflict", second())
}
