//go:build slow && nightly

package upgrade

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// 0.9.0 knows no revisions, so it reinstalls its functions whenever it migrates.
func TestRollbackToTheLastReleaseWithoutARevision(t *testing.T) {
	t.Parallel()
	release := Releases[slices.IndexFunc(Releases, func(r Release) bool { return r.Revision > 0 })-1]
	d := deployRelease(t, createOwnedDatabase(t), release)
	d.upgrade()
	d.restart(0, d.released)
	require.Equal(t, d.newFunctions, d.readFunctions())
	d.handOver(true)

	d.restart(0, d.released, "--auto-migrate")
	require.Subset(t, d.readFunctions(), d.oldFunctions, "0.9.0 reinstalls its functions")
	d.restart(1, d.newer)
	require.Contains(t, d.running[1].ReadLog(), "the database has the functions of an earlier release")
	require.Equal(t, []string{"functions_old warning"}, d.examine(d.newer))
	d.handOver(true)

	d.restart(1, d.newer, "--auto-migrate")
	require.Equal(t, d.newFunctions, d.readFunctions())
	d.handOver(true)

	d.restart(1, d.released)
	d.runPrinted("rollback to 0.9.0")
	d.requireRolledBack()
	d.upgradeAgain()
}
