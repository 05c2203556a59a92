//go:build slow && nightly

package drills

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

const upgradePage = "upgrading.md"

// Orders that were paid before a major upgrade, and are refused after it, are refunded without a person.
func TestMajorUpgradeOfPostgreSQL(t *testing.T) {
	t.Parallel()
	// The new version's tools fail on some builds of Debian's, so the old server is conda-forge's too.
	prefix, err := process.Run(t.Context(), root,
		"scripts/conda-packages.sh", "internal/testkit/pgtest/versions/15", "path")
	require.NoError(t, err)
	oldBin, newBin := filepath.Join(prefix, "bin"), pgtest.Programs(t, 18)
	for name, move := range map[string]func(*installation, *cluster){
		"pg_upgrade":          func(in *installation, to *cluster) { runPgUpgrade(in, to, oldBin, newBin) },
		"dump":                moveByDump,
		"logical replication": moveByReplication,
	} {
		t.Run(name, func(t *testing.T) {
			in, upgraded := installOn(t, startCluster(t, oldBin).runChecklistStep()), startCluster(t, newBin)
			old := in.db
			in.restart()
			sold := in.sellAtEach("old")
			move(in, upgraded)
			require.NoError(t, old.Stop(t.Context()))
			in.pointAt(upgraded)
			in.run(readBlocks(t, upgradePage, "3. Migrate", "sh")[0])
			require.Contains(t, in.run(readBlocks(t, upgradePage, "4. End the recovery window", "sh")[0]),
				"declared harmless")
			in.restart()
			require.Contains(t, in.run(readBlocks(t, upgradePage, "5. Start the servers", "sh")[0]), "18.")

			in.requireKept("old", sold)
			in.sellAtEach("new")
			for _, provider := range providers.Names() {
				got := in.api.Post(t.Context(), "/v1/orders/old-"+provider+"/refuse", "", "{}")
				require.Equal(t, http.StatusOK, got.Status, got)
			}
			for _, provider := range providers.Names() {
				await(t, "the refund at "+provider, func() bool { return in.countLedger(provider, "refund") > 0 })
			}
			in.requireLedger(2, 1)
			require.Equal(t, "0", in.db.query("SELECT count(*) FROM payments.cases"))
		})
	}
}

func runPgUpgrade(in *installation, to *cluster, oldBin, newBin string) {
	t := in.t
	in.stop()
	require.NoError(t, in.db.Stop(t.Context()))
	require.NoError(t, to.Stop(t.Context()))
	shell := exec.CommandContext(t.Context(), "bash", "-ec", readBlocks(t, upgradePage, "With pg_upgrade", "sh")[0])
	shell.Dir, shell.Env = filepath.Dir(to.dataDir), []string{
		"PATH=" + os.Getenv("PATH"), "PGUSER=" + admin, "PGPASSWORD=" + password,
		"old_bin=" + oldBin, "new_bin=" + newBin, "old_data=" + in.db.dataDir, "new_data=" + to.dataDir,
	}
	if os.Geteuid() == 0 {
		info, err := os.Stat(to.dataDir)
		require.NoError(t, err)
		owner := info.Sys().(*syscall.Stat_t)
		shell.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid}}
	}
	output, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.NoError(t, to.Restart(t.Context()))
}

func moveByDump(in *installation, to *cluster) {
	in.stop()
	in.run(formatRunbook(in.t, "Taking a backup", 0))
	in.pointAt(to.runChecklistStep())
	in.run(formatRunbook(in.t, "Restoring a dump", 0))
}

func moveByReplication(in *installation, to *cluster) {
	to.runChecklistStep()
	in.run(fmt.Sprintf("old_url=%s new_url=%s\n", in.read("owner-url.txt"), to.formatURL("payonce_owner", "payonce")) +
		readBlocks(in.t, upgradePage, "With logical replication", "sh")[0])
	in.db.query("CREATE PUBLICATION everything FOR ALL TABLES")
	source := in.db.formatURL(admin, "payonce")
	to.query("CREATE SUBSCRIPTION everything CONNECTION '" + source + "' PUBLICATION everything")
	await(in.t, "the first copy", func() bool {
		return to.query("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel") == "t"
	})
	in.stop()
	end := in.db.query("SELECT pg_current_wal_lsn()")
	await(in.t, "the last commit", func() bool {
		return in.db.query("SELECT bool_and(replay_lsn >= '"+end+"') FROM pg_stat_replication") == "t"
	})
	to.query("DROP SUBSCRIPTION everything")
}
