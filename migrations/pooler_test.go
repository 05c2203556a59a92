//go:build slow

package migrations_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/tests/upgrade"
)

// pooled is a real PgBouncer in transaction mode that sends each transaction to the next of three sessions.
type pooled struct {
	t     *testing.T
	conns []*pgx.Conn
}

func startPooler(t *testing.T, direct *pgx.Conn) pooled {
	config := direct.Config()
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	pgtest.PgBouncer(t, config, "server_round_robin = 1\ndefault_pool_size = 3\nignore_startup_parameters = search_path")
	p := pooled{t: t}
	for range 3 {
		conn, err := pgx.ConnectConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
		p.conns = append(p.conns, conn)
	}
	p.requireCleanSessions()
	return p
}

// requireCleanSessions occupies all three sessions, and looks for locks and settings in each.
func (p pooled) requireCleanSessions() {
	p.t.Helper()
	for _, conn := range p.conns {
		pgtest.RunScript(p.t, conn, "BEGIN")
		require.Empty(p.t, listTexts(p.t, conn, `
			SELECT objid::text FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()
			UNION ALL SELECT name FROM pg_settings WHERE source = 'session'
			UNION ALL SELECT current_user::text WHERE current_user <> session_user`))
	}
	for _, conn := range p.conns {
		pgtest.RunScript(p.t, conn, "COMMIT")
	}
}

func TestAServerLeavesNothingInAPooler(t *testing.T) {
	t.Parallel()
	last := upgrade.Releases[len(upgrade.Releases)-1]
	for name, release := range map[string]upgrade.Release{"new": {}, "old": upgrade.Releases[2], "last": last} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := pgtest.Empty(t)
			if release.Schema > 0 {
				require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
			}
			p := startPooler(t, db.Conn(t))
			server := migrations.Migrator{Conn: p.conns[0], InServer: true}
			_, err := server.Upgrade(t.Context())
			require.NoError(t, err)
			p.requireCleanSessions()
			if release.Schema == 0 {
				require.NoError(t, server.Finish(t.Context()), "a new database has all its indexes")
			}
			pgtest.RunScript(t, db.Conn(t), "DROP INDEX payments.cases_kind")
			require.ErrorIs(t, server.Finish(t.Context()), migrations.ErrPooled)
			p.requireCleanSessions()

			require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
			require.NoError(t, server.Finish(t.Context()))
			p.requireCleanSessions()
		})
	}
}

func TestAFailedStartLeavesNoLockInAPooler(t *testing.T) {
	t.Parallel()
	p := startPooler(t, pgtest.Empty(t).AppConn(t))
	_, err := migrations.Migrator{Conn: p.conns[0], InServer: true}.Upgrade(t.Context())
	require.ErrorContains(t, err, "permission denied for schema public")
	p.requireCleanSessions()
}

// The manual advises against a transaction pooler, but the command has always worked through one.
func TestTheCommandBuildsIndexesThroughAPooler(t *testing.T) {
	t.Parallel()
	conn := pgtest.Unused(t).Conn(t)
	pgtest.RunScript(t, conn, "DROP INDEX payments.cases_kind")
	require.NoError(t, migrations.Apply(t.Context(), startPooler(t, conn).conns[0]))
	indexes, err := migrations.InspectIndexes(t.Context(), conn)
	require.NoError(t, err)
	require.Zero(t, indexes, "nothing is missing, and no session has the lock")
}
