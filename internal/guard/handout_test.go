package guard_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// fillDoubts inserts due keys with a note, numbered from first to last. A third belong to another tenant, and a third
// to none.
func fillDoubts(t *testing.T, conn *pgx.Conn, first, last int) {
	t.Helper()
	run(t, conn, fmt.Sprintf(`
		INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, locked_at, lease_until,
		                                    created_at, expires_at, note, deadline, due_at, app_schema)
		SELECT 's', 'k' || n, '/', sha256(''), 1, at, at, at, at, '{"kind": "checkout"}', at, at,
		       (ARRAY[coalesce(current_schema()::text, ''), 'acme', NULL])[1 + n %% 3]
		  FROM generate_series(%d, %d) AS n, (VALUES (now() - interval '2 hours')) AS v (at)`, first, last))
}

func TestHandOutReadsFewPages(t *testing.T) {
	t.Parallel()
	conn := pgtest.Unused(t).Conn(t)
	countPages := func() (pages float64) {
		const calls = 20
		for range calls {
			// The division fails unless a key is handed out.
			const next = `SELECT 1 / count(*) FROM guard.next_doubt('{"kind": "checkout"}')`
			pages += float64(pgtest.Pages(t, conn, next)) / calls
		}
		return pages
	}
	fillDoubts(t, conn, 1, 100)
	few := countPages()
	fillDoubts(t, conn, 101, 100_000)
	for _, statement := range []string{"SELECT", "ANALYZE guard.idempotency_keys"} {
		run(t, conn, statement)
		countPages()
		many := countPages()
		t.Logf("pages: %.0f with 100 doubts, %.0f with 100,000", few, many)
		require.Less(t, many, 2.5*few, "only the indexes are deeper")
	}
}

func TestALockedOrFailingKeyBlocksNoOther(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	conn, stuck := db.Conn(t), db.Conn(t)
	fillDoubts(t, conn, 1, 6)
	run(t, stuck, "BEGIN; SELECT guard.lock_doubt('s', 'k2'), guard.lock_doubt('s', 'k3')")
	drain := func() (keys []string) {
		for range 6 {
			keys = append(keys, rows(t, conn, "SELECT key FROM guard.next_doubt()")...)
		}
		return keys
	}
	require.ElementsMatch(t, []string{"k5", "k6"}, drain())
	run(t, stuck, "ROLLBACK")
	require.ElementsMatch(t, []string{"k2", "k3"}, drain(), "keys without a verdict pause")
}

func TestHandOutFindsTheKeyAfterOneThatAnotherReconcilerTook(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	first, second := db.Conn(t), db.Conn(t)
	fillDoubts(t, first, 3, 3)
	fillDoubts(t, first, 6, 6)
	// Pause next_doubt after it has skipped a locked key.
	run(t, first, rows(t, first, `SELECT replace(pg_get_functiondef('guard.next_doubt'::regproc),
		'IF NOT FOUND THEN', 'IF NOT FOUND THEN PERFORM pg_advisory_xact_lock(1);')`)[0])
	run(t, first, "BEGIN; SELECT pg_advisory_xact_lock(1)")
	require.Equal(t, []string{"k3"}, rows(t, first, "SELECT key FROM guard.next_doubt()"))

	var key string
	waiter, done := second.PgConn().PID(), make(chan error, 1)
	go func() { done <- second.QueryRow(t.Context(), "SELECT key FROM guard.next_doubt()").Scan(&key) }()
	require.Eventually(t, func() bool {
		return len(rows(t, first, fmt.Sprintf("SELECT unnest(pg_blocking_pids(%d))::text", waiter))) > 0
	}, time.Minute, 10*time.Millisecond)
	run(t, first, "COMMIT")
	require.NoError(t, <-done)
	require.Equal(t, "k6", key)
}

// PostgreSQL plans a statement for its actual parameters at first, and drops whatever they make redundant.
func TestThePackagesClaimsAlwaysCheckTheVersion(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("../../clients/contract.json")
	require.NoError(t, err)
	var contract struct{ Statements map[string]string }
	require.NoError(t, json.Unmarshal(file, &contract))
	conn := pgtest.Unused(t).AppConn(t)
	for name, rest := range map[string][]any{"claim": {nil, nil}, "claim_here": {nil}} {
		newer := strings.Replace(contract.Statements[name], "require_version(", "require_version(1000 + ", 1)
		for _, recovers := range []bool{false, true} {
			arguments := append([]any{"s", "k", "/", make([]byte, 32), nil, nil, recovers, false, 60, 60}, rest...)
			_, err := conn.Exec(t.Context(), newer, arguments...)
			require.ErrorContains(t, err, "the caller needs version")
			_, err = conn.Exec(t.Context(), contract.Statements[name], arguments...)
			require.NoError(t, err)
		}
	}
}
