//go:build slow

package guardsql

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestInstallWithoutTheRightsSaysWhatToDo(t *testing.T) {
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

	exec1(t, conn, `DO $do$ BEGIN EXECUTE format('GRANT CREATE ON DATABASE %I TO plain', current_database()); END $do$`)
	output, err = psql(t, plain, current(t))
	require.Error(t, err)
	require.Contains(t, output, "role payonce_app does not exist and plain may not create it")
	require.Contains(t, output, "CREATE ROLE payonce_app NOLOGIN;")
	require.False(t, hasGuard(t, conn), "an install is all or nothing")

	exec1(t, conn, "CREATE ROLE payonce_app NOLOGIN")
	install(t, plain, current(t))
	require.True(t, hasGuard(t, conn))
}
