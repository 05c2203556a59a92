//go:build slow

package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// The role blog is a member of payonce_app for a database of its own.
func TestMigrateAdmitsOnlyNamedRoles(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t)
	shared, created := server.New(t), server.Empty(t)
	run(t, shared.Conn(t), "CREATE ROLE blog LOGIN IN ROLE payonce_app")
	migrate := func(db *pgtest.DB, wantCode int, flags ...string) string {
		text, code := command(t, "", append([]string{"migrate", "--database-url", db.URL}, flags...)...)
		require.Equal(t, wantCode, code, text)
		return text
	}
	requireBlogIsOut := func(db *pgtest.DB) {
		conn := db.Conn(t)
		run(t, conn, "SET ROLE blog")
		for _, call := range []string{"SELECT payments.get_order('shop', '1')", "SELECT guard.version()"} {
			_, err := conn.Exec(t.Context(), call)
			require.ErrorContains(t, err, "permission denied for schema")
		}
	}

	migrate(created, 0)
	requireBlogIsOut(created)
	text, _ := command(t, "", "keys", "list", "--database-url", created.AppURL)
	require.Contains(t, text, "migrate --role")
	require.Contains(t, migrate(created, exitFailed, "--role", "nobody"), "member of payonce_app")
	require.Contains(t, migrate(shared, exitFailed), "blog, payonce_test_app")

	for _, db := range []*pgtest.DB{created, shared} {
		migrate(db, 0, "--role", "payonce_test_app")
		migrate(db, 0)
		requireBlogIsOut(db)
		s := newShop(t, pspsim.BuyerAtOnce)
		s.db = db
		require.NoError(t, apikeys.Store(t.Context(), db.Conn(t), "sk_test_shop", "shop", ""))
		s.mustServe("--number-prefix", "none")
		s.expect(201, "/v1/charges", "k", cardCharge("order1"))
		text, _ = command(t, "", "doctor", "--database-url", db.AppURL)
		require.NotRegexp(t, "grants|connect_open|check_failed", text)
	}
}
