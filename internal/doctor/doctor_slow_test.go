//go:build slow

package doctor

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

// The test starts with a correctly configured PostgreSQL server, which has no findings. Each subtest breaks one thing,
// expects the matching finding, and repairs the server.
func TestFindingsOfAServer(t *testing.T) {
	t.Parallel()
	conn := healthy(t)
	for _, p := range ofTheServer {
		t.Run(string(p.code), func(t *testing.T) {
			require.Empty(t, codes(t, conn))
			t.Cleanup(func() { makeHealthy(t, conn) })
			p.fires(t, conn)
		})
	}
	for _, p := range withPgCron {
		t.Run(string(p.code), func(t *testing.T) {
			require.Empty(t, codes(t, conn))
			t.Cleanup(func() { makeHealthy(t, conn) })
			p.fires(t, conn)
		})
	}
	report, err := Examine(t.Context(), conn)
	require.NoError(t, err)
	require.True(t, report.Healthy())
	require.Equal(t, len(checks()), report.Checks)
}

func TestPgCronAbsent(t *testing.T) {
	t.Parallel()
	none := pgtest.Server(t, pgtest.WithSetting("shared_preload_libraries", "")).New(t).Conn(t)
	require.Contains(t, codes(t, none), PgCronAbsent)

	conn, err := pgx.Connect(t.Context(), pgtest.Server(t).URL())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
	require.NoError(t, migrations.Apply(t.Context(), conn))
	require.Contains(t, codes(t, conn), PgCronAbsent, "loaded, not created")
	run(t, conn, "CREATE EXTENSION pg_cron")
	require.NotContains(t, codes(t, conn), PgCronAbsent)
}

func TestWALLevel(t *testing.T) {
	t.Parallel()
	conn := pgtest.Server(t, pgtest.WithSetting("wal_level", "minimal"), pgtest.WithSetting("max_wal_senders", "0")).New(t).Conn(t)
	require.Contains(t, codes(t, conn), WALMinimal)
	require.NotContains(t, codes(t, pgtest.New(t).Conn(t)), WALMinimal)
}

// A database that has the guard schema without the payments schema is a
// complete installation.
func TestTheGuardAloneIsFine(t *testing.T) {
	t.Parallel()
	conn := healthy(t)
	run(t, conn, "DROP SCHEMA payments CASCADE; DROP TABLE public.payonce_schema_version")
	require.Empty(t, codes(t, conn))
}
