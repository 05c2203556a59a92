//go:build slow

package guardsql

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestInstallWithFewRights(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t)
	db := server.Empty(t)
	conn := db.Conn(t)
	exec1(t, conn, "ALTER ROLE payonce_app RENAME TO payonce_app_elsewhere")
	exec1(t, conn, "CREATE ROLE plain LOGIN PASSWORD 'plain'")
	plain := role{"plain"}.in(db)

	output, err := psql(t, plain, current(t))
	require.Error(t, err)
	require.Contains(t, output, "permission denied for database")
	require.False(t, hasGuard(t, conn), "an install is all or nothing")

	exec1(t, conn, `DO $do$ BEGIN EXECUTE format('GRANT CREATE ON DATABASE %I TO plain', current_database()); END $do$`)

	// A managed database often provides only one role, which may not create other roles. The install must work for it.
	for _, options := range []Options{{}, {NoTransaction: true}, {Role: "plain"}} {
		output, err = psql(t, plain, printed(t, options))
		require.NoError(t, err, output)
		require.Empty(t, output)
		output, err = psql(t, plain, `SELECT outcome FROM guard.enter_request('s', 'k', 'POST /', sha256(''));
			SELECT guard.once('s', 'k'); DELETE FROM guard.idempotency_keys`)
		require.NoError(t, err, output)
		require.Contains(t, output, "claimed")
	}

	// An install for a named role does not create payonce_app, even if it may.
	install(t, server.Empty(t).URL, printed(t, Options{Role: "plain"}))
	exec1(t, conn, "CREATE ROLE payonce_app NOLOGIN")
	install(t, plain, printed(t, Options{Role: "payonce_app"}))
	exec1(t, conn, "SET ROLE payonce_app; SELECT guard.once('s', 'k')")
}
