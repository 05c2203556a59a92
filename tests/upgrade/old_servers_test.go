//go:build slow

package upgrade

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

// The last release's servers are left running during the upgrade. They go on serving, or else they write nothing.
func TestUpgradeUnderTheLastReleasesServers(t *testing.T) {
	t.Parallel()
	upgradeUnderOldServers(t, createOwnedDatabase(t))
}

// listMoneyRows reads every row that says what has happened to money.
const listMoneyRows = `SELECT m::text FROM payments.movements AS m UNION ALL SELECT o::text FROM payments.orders AS o
	UNION ALL SELECT c::text FROM payments.cases AS c UNION ALL SELECT r::text FROM payments.returns AS r`

func upgradeUnderOldServers(t *testing.T, db *pgtest.DB, firstFlags ...string) {
	released := releasedProgram(t, lastRelease)
	runCommand(t, db, released, append([]string{"migrate"}, firstFlags...)...)
	d := startDeployment(t, db, released, servertest.Build(t), "none")
	if serversStopFirst {
		d.requireOldServersWriteNothing()
		return
	}
	d.upgrade()
	startProxy(t, db, released, d.servers[1])
	d.upgradeAgain()
}

// requireOldServersWriteNothing upgrades the database. Each request that would write must get a retryable error.
func (d *deployment) requireOldServersWriteNothing() {
	t, db, released := d.t, d.db, d.released
	d.handOver(true)
	d.stop()
	sales := d.requireSales()
	s := &scenario{t: t, release: lastRelease, server: d.servers[0], simulator: d.simulator.URL()}
	retry := s.leaveFailedRefund("alipay")
	s.pay("paid", "stripe")
	s.holdBuyer("waiting")
	s.send(chargeCall("waiting", "wechat"), http.StatusCreated)

	d.runPrinted("upgrade")
	require.False(t, d.findsOldFunctions("check"))
	require.Empty(t, d.examine(d.newer))
	d.newFunctions = d.readFunctions()
	conn := db.Conn(t)
	rows, entries := queryStrings(t, conn, listMoneyRows), len(d.simulator.Ledger())
	for _, c := range []call{chargeCall("new", "stripe"), refundCall("paid", "paid1", 300), retry} {
		got, err := c.send(t.Context(), d.servers[0])
		require.NoError(t, err)
		require.Equal(t, http.StatusServiceUnavailable, got.Status, got.Body)
		require.NotEmpty(t, got.RetryAfter)
	}
	require.Len(t, d.simulator.Ledger(), entries, "no request reached a provider")
	require.NoError(t, d.simulator.Act("wechat", "waiting", "pay"))
	awaitText(t, d.running[0].ReadLog, "could not apply a webhook")
	require.ElementsMatch(t, rows, queryStrings(t, conn, listMoneyRows))

	require.NoError(t, d.running[0].Stop())
	require.Error(t, d.start(0, released, "--auto-migrate"))
	output, err := d.tryPrinted("rollback")
	require.Error(t, err)
	require.Contains(t, output, "the newer release has migrated the tables")
	require.Equal(t, d.newFunctions, d.readFunctions())
	startProxy(t, db, released, d.servers[1])

	require.NoError(t, d.start(0, d.newer, "--auto-migrate"))
	d.restart(1, d.newer)
	s.poll(orderCall("waiting"), http.StatusOK, `"deliverable":true`)
	s.poll(retry, http.StatusCreated, "")
	s.poll(orderCall("latealipay"), http.StatusOK, `"refunded":300`)
	require.Equal(t, int64(300), d.sumLedger()["refund latealipay"])
	d.handOver(false)
	require.Greater(t, len(d.requireSales()), len(sales))
}

// startProxy requires that a program's proxy becomes ready on the database.
func startProxy(t *testing.T, db *pgtest.DB, program, upstream string) {
	proxy, err := demoenv.NewServer(t.Context(), demoenv.ServerOptions{
		Binary: program, Dir: folder(t), Name: "proxy", Environment: []string{"PAYONCE_DATABASE_URL=" + db.AppURL},
		Args: []string{"proxy", "--upstream", upstream, "--routes", "testdata/routes.yaml"},
	})
	require.NoError(t, err)
	t.Cleanup(proxy.Kill)
	require.NoError(t, proxy.Start(t.Context()))
}
