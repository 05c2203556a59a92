//go:build slow

package guardsql

import (
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// Since PostgreSQL 16, CREATEROLE is not enough to run GRANT payonce_app if someone else created payonce_app.
// Options.Role makes that GRANT unnecessary, by giving the privileges directly to the service's own role.
func TestInstallForARole(t *testing.T) {
	t.Parallel()
	for _, version := range []int{15, 16, 17, 18} {
		t.Run(strconv.Itoa(version), func(t *testing.T) {
			t.Parallel()
			server := pgtest.Server(t, pgtest.WithBinDir(pgtest.Programs(t, version)))
			admin := server.Empty(t).Conn(t)
			exec1(t, admin, `CREATE ROLE team LOGIN CREATEROLE PASSWORD 'team'; CREATE ROLE "my-service@shop" LOGIN PASSWORD 'my-service@shop'`)
			db := server.Empty(t)
			exec1(t, db.Conn(t), `DO $do$ BEGIN EXECUTE format('GRANT CREATE ON DATABASE %I TO team', current_database()); END $do$`)

			output, err := psql(t, role{"team"}.in(db), `BEGIN; GRANT payonce_app TO "my-service@shop"; ROLLBACK`)
			require.Equal(t, version >= 16, err != nil, output)

			output, err = psql(t, role{"team"}.in(db), printed(t, Options{Role: "my-servce@shop"}))
			require.Error(t, err)
			require.Contains(t, output, "my-servce@shop")
			require.Contains(t, output, "does not exist")

			file := printed(t, Options{Role: "my-service@shop"})
			install(t, role{"team"}.in(db), file)
			install(t, role{"team"}.in(db), file)
			service, err := pgx.Connect(t.Context(), role{"my-service@shop"}.in(db))
			require.NoError(t, err)
			defer func() { _ = service.Close(t.Context()) }()
			var outcome string
			require.NoError(t, service.QueryRow(t.Context(), `SELECT outcome FROM guard.claim('s', 'k', 'POST /p', sha256('b'))`).Scan(&outcome))
			require.Equal(t, "claimed", outcome)
			_, err = service.Exec(t.Context(), `SELECT FROM guard.idempotency_keys`)
			require.ErrorContains(t, err, "permission denied")
		})
	}
}
