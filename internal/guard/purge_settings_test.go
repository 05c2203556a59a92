//go:build slow

package guard_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// Fault pattern FF-54: the role has a short statement_timeout, which a procedure cannot lift. So guard.purge must
// return before that timeout cancels it, and the next call must continue the work.
func TestFF54_PurgeEndsBeforeStatementTimeout(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner, app := db.Conn(t), db.AppConn(t)
	run(t, owner, `
		INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, response_status, response_headers,
		    response_body, locked_at, lease_until, completed_at, created_at, expires_at)
		SELECT 's', n::text, 'POST /p', sha256('a'), 1, 200, '{}', '', now(), now(), now(), now(), now() - n * interval '1 second'
		  FROM generate_series(1, 2000) AS n`)
	run(t, app, `SET statement_timeout = '4s'`)
	run(t, app, `SET default_transaction_isolation = 'repeatable read'`)
	left := 2000
	for range 2 {
		run(t, app, `CALL guard.purge(p_batch => 1, p_share => 0.01)`) // this would take minutes if it did not stop early
		var now int
		require.NoError(t, owner.QueryRow(t.Context(), `SELECT count(*) FROM guard.idempotency_keys`).Scan(&now))
		require.Less(t, now, left)
		require.Positive(t, now)
		left = now
	}
	run(t, app, `CALL guard.purge()`)
	require.NoError(t, owner.QueryRow(t.Context(), `SELECT count(*) FROM guard.idempotency_keys`).Scan(&left))
	require.Zero(t, left)
}
