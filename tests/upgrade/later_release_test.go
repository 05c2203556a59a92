//go:build slow && (nightly || citus)

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
	"github.com/payonce/payonce/migrations"
)

// buildLaterRelease compiles today's program as the next revision, with a changed function, a new function, and the
// given migration unless that is empty.
func buildLaterRelease(t *testing.T, migration string) string {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	edit := func(name, old, new string) string {
		content, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		require.Contains(t, string(content), old)
		return strings.Replace(string(content), old, new, 1)
	}
	const revision, charge = "migrations/installed.go", "sql/payments/charges/start_charge.sql"
	files := map[string]string{
		revision: edit(revision, fmt.Sprintf("const revision = %d", migrations.Own.Revision),
			fmt.Sprintf("const revision = %d", migrations.Own.Revision+1)),
		charge: edit(charge, "\nBEGIN\n", "\nBEGIN\n    PERFORM payments.added_later();\n"),
		"sql/payments/added_later.sql": "CREATE OR REPLACE FUNCTION payments.added_later()\nRETURNS void " +
			"LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS 'BEGIN END';\n",
	}
	if migration != "" {
		files[fmt.Sprintf("migrations/%03d_later.sql", migrations.Newest+1)] = migration
	}
	dir, replaced := t.TempDir(), map[string]string{}
	for name, content := range files {
		replaced[filepath.Join(root, name)] = filepath.Join(dir, filepath.Base(name))
		require.NoError(t, os.WriteFile(filepath.Join(dir, filepath.Base(name)), []byte(content), 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(dir+"/overlay.json", overlay, 0o600))
	_, err = process.Run(t.Context(), root,
		"go", "build", "-buildvcs=false", "-ldflags=-w", "-overlay", dir+"/overlay.json", "-o", dir, "./cmd/payonce")
	require.NoError(t, err)
	return dir + "/payonce"
}

// deployLaterRelease ends with both servers back on today's program, and with the later release's functions.
func deployLaterRelease(t *testing.T, db *pgtest.DB, migration string, firstFlags ...string) *deployment {
	today := servertest.Build(t)
	runCommand(t, db, today, append([]string{"migrate"}, firstFlags...)...)
	d := startDeployment(t, db, today, buildLaterRelease(t, migration), "none")
	d.upgrade()
	d.restart(0, today)
	require.Contains(t, d.running[0].ReadLog(), "the database has a newer release")
	require.Equal(t, []string{"release_newer warning"}, d.examine(today))
	d.handOver(true)

	d.restart(0, today, "--auto-migrate")
	require.Contains(t, runCommand(t, db, today, "migrate"), "a newer release is installed, and was kept")
	require.Equal(t, d.newFunctions, d.readFunctions())
	d.restart(1, d.newer)
	d.handOver(true)
	d.restart(1, today)
	return d
}

func TestRollbackOfALaterRelease(t *testing.T) {
	t.Parallel()
	rollBackALaterRelease(t, createOwnedDatabase(t))
}

func rollBackALaterRelease(t *testing.T, db *pgtest.DB, firstFlags ...string) {
	d := deployLaterRelease(t, db, "", firstFlags...)
	require.Contains(t, d.runPrinted("rollback"), "rolled the payment functions back")
	require.Contains(t, d.runPrinted("rollback"), "nothing to roll back")
	d.requireRolledBack()
	d.upgradeAgain()
}

// requireRolledBack allows the functions that only the newer release has. They stay, and nothing calls them.
func (d *deployment) requireRolledBack() {
	require.Subset(d.t, d.readFunctions(), d.oldFunctions)
	require.True(d.t, d.findsOldFunctions("confirm"))
	d.restart(0, d.released)
	require.Empty(d.t, d.examine(d.released))
	d.handOver(true)
	d.requireSales()
}

func TestLaterReleaseWithAMigration(t *testing.T) {
	t.Parallel()
	serveOnALaterSchema(t, createOwnedDatabase(t))
}

func serveOnALaterSchema(t *testing.T, db *pgtest.DB, firstFlags ...string) {
	d := deployLaterRelease(t, db, "ALTER TABLE payments.orders ADD COLUMN added_later int;", firstFlags...)
	output, err := exec.CommandContext(t.Context(), d.released, "migrate", "--rollback", "--database-url", db.URL).
		CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(output), "the newer release has migrated the tables")
	require.Equal(t, d.newFunctions, d.readFunctions())
	require.Equal(t, []string{fmt.Sprint(migrations.Newest + 1)},
		queryStrings(t, db.Conn(t), "SELECT version::text FROM "+migrations.VersionTable))
	d.handOver(true)
	d.requireSales()
	d.upgradeAgain()
}
