//go:build slow

package migrations_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

// If the key table is large, an upgrade builds its indexes only after the migration has committed, so that the build
// does not block claims.
func TestLargeTableGetsItsIndexes(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	_, err := conn.Exec(t.Context(), `
		DROP INDEX guard.idempotency_keys_newest, guard.idempotency_keys_open;
		INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, response_status, response_headers,
		    response_body, locked_at, lease_until, completed_at, created_at, expires_at)
		SELECT 's', n::text, 'POST /p', sha256('a'), 1, 200, '{}', decode(repeat('00', 1500), 'hex'), now(), now(), now(), now(), now() + interval '1 day'
		  FROM generate_series(1, 50000) AS n`)
	require.NoError(t, err)
	var large bool
	require.NoError(t, conn.QueryRow(t.Context(), `SELECT guard.table_pages() > 8192`).Scan(&large))
	require.True(t, large)
	require.NoError(t, migrations.Apply(t.Context(), conn))
	var missing int
	require.NoError(t, conn.QueryRow(t.Context(), `SELECT count(*) FROM guard.missing_indexes()`).Scan(&missing))
	require.Zero(t, missing)
}
