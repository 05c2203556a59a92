package pgtest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// LoseStandby makes commits wait for a synchronous standby that does not exist.
// It returns only once commits really wait, because the server's processes
// reload their settings asynchronously.
func (db *DB) LoseStandby(t testing.TB) {
	t.Helper()
	owner, asking := db.Conn(t), db.Conn(t)
	for _, sql := range []string{"ALTER SYSTEM SET synchronous_standby_names = 'nobody'", "SELECT pg_catalog.pg_reload_conf()"} {
		_, err := owner.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	for waited := 0; waited == 0; {
		done := make(chan error, 1)
		go func() {
			_, err := asking.Exec(t.Context(), "SELECT pg_catalog.pg_logical_emit_message(true, 'test', '')")
			done <- err
		}()
		for ended := false; !ended; {
			select {
			case err := <-done:
				require.NoError(t, err)
				ended = true
			case <-time.After(5 * time.Millisecond):
				var now int
				require.NoError(t, owner.QueryRow(t.Context(), `
					SELECT count(pg_catalog.pg_cancel_backend(a.pid)) FROM pg_catalog.pg_stat_activity AS a
					 WHERE a.pid = $1 AND a.wait_event = 'SyncRep'`, asking.PgConn().PID()).Scan(&now))
				waited += now
			}
		}
	}
}
