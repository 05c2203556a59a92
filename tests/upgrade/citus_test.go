//go:build slow && citus

package upgrade

import (
	"net/url"
	"os"
	"os/exec"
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

func TestTheLastReleasesServersWriteNothingOnCitus(t *testing.T) {
	upgradeUnderOldServers(t, startCluster(t), "--distribute")
}

func TestRollbackOfALaterReleaseOnCitus(t *testing.T) {
	rollBackALaterRelease(t, startCluster(t), "--distribute")
}

func TestLaterReleaseWithAMigrationOnCitus(t *testing.T) {
	serveOnALaterSchema(t, startCluster(t), "--distribute")
}
