//go:build slow

package doctor

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// TestStandbys runs a primary with up to two real standbys, and checks the findings for each form of
// synchronous_standby_names.
func TestStandbys(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.Durable(), pgtest.WithSetting("shared_preload_libraries", ""))
	primary := server.New(t).Conn(t)
	run(t, primary, here("REVOKE CONNECT ON DATABASE %I FROM PUBLIC"))
	run(t, primary, here("GRANT CONNECT ON DATABASE %I TO payonce_app"))
	unattached := codes(t, primary)
	require.Equal(t, []Code{PgCronAbsent}, unattached)

	one := startStandby(t, server, primary, "one")
	require.Equal(t, []Code{StandbyAsynchronous, PgCronAbsent}, codes(t, primary))
	onStandby := codes(t, one)
	require.Contains(t, onStandby, OnStandby)
	require.NotContains(t, onStandby, CheckFailed)
	app := again(t, primary, "payonce_test_app")
	require.Equal(t, []Code{StandbysHidden, PgCronAbsent}, codes(t, app))

	synchronous := func(names string, states ...string) {
		t.Helper()
		set(t, primary, "synchronous_standby_names", names)
		require.Eventually(t, func() bool {
			rows, err := primary.Query(t.Context(), `SELECT sync_state FROM pg_stat_replication ORDER BY application_name`)
			if err != nil {
				return false
			}
			now, err := pgx.CollectRows(rows, pgx.RowTo[string])
			return err == nil && fmt.Sprint(now) == fmt.Sprint(states)
		}, 20*time.Second, 20*time.Millisecond)
	}
	synchronous("one", "sync")
	require.Equal(t, []Code{PgCronAbsent}, codes(t, primary))

	for _, value := range []string{"local", "remote_write"} {
		run(t, primary, here(`ALTER DATABASE %I SET synchronous_commit = `+value))
		require.Equal(t, []Code{CommitNotReplicated, PgCronAbsent}, codes(t, again(t, primary, "")))
	}
	run(t, primary, here(`ALTER DATABASE %I RESET synchronous_commit`))

	startStandby(t, server, primary, "two")
	synchronous("one", "sync", "async")
	require.Equal(t, []Code{StandbyAsynchronous, PgCronAbsent}, codes(t, primary))
	synchronous("FIRST 1 (one, two)", "sync", "potential")
	require.Equal(t, []Code{StandbyAsynchronous, PgCronAbsent}, codes(t, primary))
	synchronous("FIRST 2 (one, two)", "sync", "sync")
	require.Equal(t, []Code{PgCronAbsent}, codes(t, primary))
	synchronous("ANY 1 (one, two)", "quorum", "quorum")
	require.Equal(t, []Code{StandbyQuorum, PgCronAbsent}, codes(t, primary))
	synchronous("ANY 2 (one, two)", "quorum", "quorum")
	require.Equal(t, []Code{PgCronAbsent}, codes(t, primary))
	synchronous("three", "async", "async")
	require.Equal(t, []Code{StandbyAsynchronous, StandbyAsynchronous, StandbyMissing, PgCronAbsent}, codes(t, primary))
	// Stop requiring the missing standby. Otherwise every commit would hang, including the one that drops this test's
	// database.
	synchronous("", "async", "async")
}

// startStandby starts a streaming standby of the server and returns a connection to it. That connection uses the same
// database name as the connection in the primary argument.
func startStandby(t *testing.T, server *pgtest.Instance, primary *pgx.Conn, name string) *pgx.Conn {
	t.Helper()
	dir, err := os.MkdirTemp("", "payonce-standby-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	require.NoError(t, os.Chmod(dir, 0o755)) // PostgreSQL's account must be able to enter the folder
	standby, err := server.Replicate(t.Context(), name, "", localpg.Options{
		DataDir: dir,
		Settings: map[string]string{
			"max_connections": "300", "max_prepared_transactions": "1", "shared_preload_libraries": "",
		},
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = standby.Stop(context.WithoutCancel(t.Context())) })

	config, err := pgx.ParseConfig(standby.URL())
	require.NoError(t, err)
	config.Database = primary.Config().Database
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
	require.Eventually(t, func() bool {
		var streaming bool
		err := primary.QueryRow(t.Context(), `
			SELECT EXISTS (SELECT FROM pg_stat_replication WHERE application_name = $1 AND state = 'streaming')`, name).Scan(&streaming)
		return err == nil && streaming
	}, 30*time.Second, 20*time.Millisecond, "the standby does not stream")
	return conn
}
