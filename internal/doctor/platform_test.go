package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// Some hosting platforms, such as Neon and Aurora, manage their own storage and need no fsync. The doctor and the SQL
// functions must recognize the same platforms.
func TestFsyncIsNeedlessOnlyWhereTheStorageIsManaged(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	for sign, want := range map[string]struct{ managed, survives bool }{
		"neon.timeline_id = '4a1b0c'":                          {managed: true},
		"rds.extensions = 'amcheck, aurora_stat_utils, bloom'": {managed: true, survives: true},
		"rds.extensions = 'amcheck, bloom, rds_tools'":         {},
		"neon.timeline_id = ''":                                {},
	} {
		conn := db.Conn(t)
		run(t, conn, "SET synchronous_commit = on; SET "+sign)
		var fsync string
		require.NoError(t, conn.QueryRow(t.Context(), "SHOW fsync").Scan(&fsync))
		if fsync != "off" {
			t.Skip("the server of PAYONCE_TEST_DATABASE_URL has fsync on")
		}
		found, err := checkCrashSafety(t.Context(), &target{conn: conn})
		require.NoError(t, err)
		require.Equal(t, want.managed, Report{Findings: found}.Healthy(), sign)
		require.Equal(t, map[bool]Code{true: StorageManaged, false: FsyncOff}[want.managed], found[0].Code, sign)
		found, err = checkContinuity(t.Context(), &target{conn: conn})
		require.NoError(t, err)
		require.Equal(t, want.survives, len(found) > 0, sign)

		var canProve, lossSuspected bool
		run(t, conn, "BEGIN; SELECT payments.check_in('a', NULL)")
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT can_prove FROM payments.servers WHERE server_id = 'a'").Scan(&canProve))
		run(t, conn, "UPDATE guard.continuity SET started_at = '2020-01-01', stamp = pg_current_xact_id()::xid") // a clean restart
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT guard.detect_loss() IS NOT NULL").Scan(&lossSuspected))
		run(t, conn, "ROLLBACK")
		require.Equal(t, want.managed, canProve, sign)
		require.Equal(t, want.survives, lossSuspected, sign)
	}
}
