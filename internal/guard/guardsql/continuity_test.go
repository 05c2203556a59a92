package guardsql

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestInstallNeitherHidesNorInventsALoss(t *testing.T) {
	t.Parallel()
	original, restored := pgtest.Empty(t), pgtest.Empty(t)
	installAfter := func(db *pgtest.DB, sql string) (recovering bool) {
		conn := db.Conn(t)
		exec1(t, conn, sql)
		exec1(t, conn, printed(t, Options{NoTransaction: true})+"COMMIT")
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT guard.is_recovering()").Scan(&recovering))
		return recovering
	}
	require.False(t, installAfter(original, "BEGIN; SAVEPOINT migration"))
	require.False(t, installAfter(original, "VACUUM FULL FREEZE guard.continuity"))
	output, err := exec.CommandContext(t.Context(), "sh", "-c", `pg_dump "$0" | psql -Xq -v ON_ERROR_STOP=1 "$1"`, original.URL, restored.URL).CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.True(t, installAfter(restored, "SELECT FROM guard.continuity"))
	require.True(t, installAfter(original, "TRUNCATE guard.continuity"))
}
