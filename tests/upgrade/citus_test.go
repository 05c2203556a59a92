//go:build slow && citus

package upgrade

import (
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// startCluster sets up a coordinator and two workers with the scripts of deploy/citus.
func startCluster(t *testing.T) *pgtest.DB {
	nodes := pgtest.StartCitus(t, map[string]string{"citus.node_connection_timeout": "10s"}).Nodes
	address, err := url.Parse(nodes[0].URL())
	require.NoError(t, err)
	password, _ := address.User.Password()
	run := func(node int, script string, args ...string) {
		psql := exec.CommandContext(t.Context(), "psql",
			append(args, "-Xq", "-f", "../../deploy/citus/"+script, nodes[node].URL())...)
		psql.Env = os.Environ()
		for _, name := range []string{"PG", "POSTGRES_", "OWNER_", "SERVER_"} {
			psql.Env = append(psql.Env, name+"PASSWORD="+password)
		}
		output, err := psql.CombinedOutput()
		require.NoError(t, err, "%s", output)
	}
	for node := range nodes {
		run(node, "node.sql")
	}
	for _, worker := range nodes[1:] {
		run(0, "join.sql", "-v", "coordinator="+nodes[0].Address(), "-v", "workers="+worker.Address())
	}
	urlOf := func(role string) string {
		address.Path, address.User = "/payonce", url.UserPassword(role, password)
		return address.String()
	}
	return &pgtest.DB{URL: urlOf("payonce_owner"), AppURL: urlOf("payonce_server")}
}

func TestUpgradeUnderTheLastReleasesServersOnCitus(t *testing.T) {
	upgradeUnderOldServers(t, startCluster(t), "--distribute")
}

func TestStoredDebtsBecomeAccountsOnCitus(t *testing.T) {
	db, released := startCluster(t), releasedProgram(t, lastRelease)
	histories := slices.Sorted(maps.Keys(storedAccounts))
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, "SET citus.enable_ddl_propagation = off")
	require.NoError(t, findLastReleaseWithoutAccounts().Restore(t.Context(), conn))
	addHistories(t, conn, histories)
	// A merchant with a key would have to be listed.
	pgtest.RunScript(t, conn, "UPDATE payments.api_keys SET revoked_at = now()")
	runCommand(t, db, released, "migrate", "--distribute")

	migrateAndList(t, db)
	conn = db.Conn(t)
	for i, history := range histories {
		reason := queryStrings(t, conn, fmt.Sprintf(
			"SELECT coalesce(undeliverable_reason, 'deliverable') FROM payments.get_order('owes', 'h%d')", i))[0]
		owed := queryStrings(t, conn, fmt.Sprintf(
			"SELECT sum(owed)::text FROM payments.returns WHERE merchant = 'owes' AND order_id = 'h%d'", i))[0]
		require.Contains(t, storedAccounts[history], reason+", owes "+owed+",", history)
	}
}

func TestRollbackOfALaterReleaseOnCitus(t *testing.T) {
	rollBackALaterRelease(t, startCluster(t), "--distribute")
}

func TestLaterReleaseWithAMigrationOnCitus(t *testing.T) {
	serveOnALaterSchema(t, startCluster(t), "--distribute")
}
