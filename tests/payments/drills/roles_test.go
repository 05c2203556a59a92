//go:build slow

package drills

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

const closingHeading = "Closing the database to other applications"

// An application in another database may be a member of payonce_app, for its own guard.
func TestRecipesCloseANewDatabase(t *testing.T) {
	t.Parallel()
	db := startCluster(t, "")
	// The rest of this script needs Citus.
	citusNode, _, _ := strings.Cut(readFile(t, root+"deploy/citus/node.sql"), `\connect`)
	db.run(admin, "postgres", "CREATE ROLE blog LOGIN PASSWORD 'secret'")
	requireClosed := func() {
		t.Helper()
		db.run(admin, "postgres", "GRANT payonce_app TO blog")
		db.run("blog", "postgres", "SELECT")
		output, _ := db.try("blog", "payonce", "SELECT")
		require.Contains(t, output, "does not have CONNECT privilege")
		require.Equal(t, "UTF8", db.run("payonce_owner", "payonce", "SHOW server_encoding"))
		db.run("payonce_server", "payonce", "SELECT")
	}
	for _, create := range []func(){
		func() { db.runSetupScript() },
		func() { db.run(admin, "postgres", citusNode) },
		func() { // as on a managed service
			db.run(admin, "postgres", "CREATE ROLE master LOGIN CREATEROLE CREATEDB PASSWORD 'secret'")
			db.run("master", "postgres", readBlocks(t, "going-live.md", "1. Create the database", "sql")[0])
			db.run("master", "payonce", "SELECT")
		},
	} {
		db.run(admin, "postgres", `
			DROP DATABASE IF EXISTS payonce WITH (FORCE);
			DROP ROLE IF EXISTS payonce_server, payonce_owner, payonce_app`)
		create()
		requireClosed()
	}
	requireOtherRolesConnect(t, db)

	// An existing database stays open until its owner closes it.
	db.query("GRANT CONNECT ON DATABASE payonce TO PUBLIC; REVOKE CONNECT ON DATABASE payonce FROM payonce_server")
	db.run(admin, "postgres", citusNode)
	db.run("blog", "payonce", "SELECT")
	db.run("payonce_owner", "payonce", readBlocks(t, "roles.md", closingHeading, "sql")[1])
	requireClosed()
}

// requireOtherRolesConnect creates the roles that docs/roles.md names, which must need and get its grant.
func requireOtherRolesConnect(t *testing.T, db *cluster) {
	roles := []string{"pgbouncer", "backup", "monitoring", "my_service"}
	for _, role := range roles {
		db.query("CREATE ROLE " + role + " LOGIN PASSWORD 'secret'")
		_, err := db.try(role, "payonce", "SELECT")
		require.Error(t, err, role)
	}
	db.run("payonce_owner", "payonce", readBlocks(t, "roles.md", closingHeading, "sql")[0])
	for _, role := range roles {
		db.run(role, "payonce", "SELECT")
	}

	// PgBouncer looks the server's password up as its auth_user, in the database that the server asks for.
	db.query("GRANT SELECT ON pg_catalog.pg_shadow TO pgbouncer")
	config, err := pgx.ParseConfig(db.formatURL("pgbouncer", "payonce") + "?sslmode=disable")
	require.NoError(t, err)
	pgtest.PgBouncer(t, config, "auth_type = scram-sha-256\nauth_user = pgbouncer\n"+
		"auth_query = SELECT usename, passwd FROM pg_catalog.pg_shadow WHERE usename = $1")
	config.User = "payonce_server"
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	require.NoError(t, conn.Ping(t.Context()))
	require.NoError(t, conn.Close(t.Context()))
}
