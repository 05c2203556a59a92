//go:build slow

package drills

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg"
)

// admin is the superuser of a cluster that localpg starts.
const admin = "payonce"

// cluster is a durable PostgreSQL server without payonce's roles at first. It loads pg_cron if its build has that.
type cluster struct {
	*localpg.Cluster
	t       *testing.T
	dataDir string
}

// startCluster uses the programs in binDir, or the system's if that is empty.
func startCluster(t *testing.T, binDir string) *cluster {
	t.Helper()
	folder := makeOpenFolder(t)
	started, err := localpg.Start(t.Context(), localpg.Options{
		DataDir: folder, Database: "postgres", BinDir: binDir, Password: password, NoChecksums: true,
		Settings: map[string]string{"cron.database_name": "payonce", "wal_level": "logical"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = started.Stop(context.WithoutCancel(t.Context())) })
	return &cluster{Cluster: started, t: t, dataDir: filepath.Join(folder, "postgres", "data")}
}

// makeOpenFolder returns a temporary folder that a server's own system user may enter.
func makeOpenFolder(t *testing.T) string {
	folder, err := os.MkdirTemp("", "payonce-drill-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	require.NoError(t, os.Chmod(folder, 0o755))
	return folder
}

func (c *cluster) formatURL(role, database string) string {
	return "postgres://" + role + ":" + password + "@" + c.Address() + "/" + database
}

// try runs a script with psql, and returns what it printed.
func (c *cluster) try(role, database, script string) (string, error) {
	psql := exec.CommandContext(c.t.Context(), "psql", "-XAtq", "--set=ON_ERROR_STOP=1", c.formatURL(role, database))
	psql.Stdin = strings.NewReader(script)
	psql.Env = append(os.Environ(), "OWNER_PASSWORD="+password, "SERVER_PASSWORD="+password)
	output, err := psql.CombinedOutput()
	return strings.TrimSpace(string(output)), err
}

func (c *cluster) run(role, database, script string) string {
	c.t.Helper()
	output, err := c.try(role, database, script)
	require.NoError(c.t, err, "%s\n%s", script, output)
	return output
}

// query runs a script in payonce's database as the superuser.
func (c *cluster) query(script string) string {
	c.t.Helper()
	return c.run(admin, "payonce", script)
}

func (c *cluster) runSetupScript() *cluster {
	c.run(admin, "postgres", readFile(c.t, root+"deploy/database/setup.sql"))
	return c
}

func (c *cluster) runChecklistStep() *cluster {
	c.run(admin, "postgres", readBlocks(c.t, "going-live.md", "1. Create the database", "sql")[0])
	return c
}

// runPurgeJob makes pg_cron run the scheduled purge now. A restart starts a job whose schedule is @reboot.
func (c *cluster) runPurgeJob() {
	c.t.Helper()
	const runs = `SELECT count(*) FROM cron.job_run_details WHERE command LIKE '%guard.purge(%' AND status = 'succeeded'`
	before := c.query(runs)
	require.Equal(c.t, "payonce_owner", c.query(
		`UPDATE cron.job SET schedule = '@reboot' WHERE jobname = 'payonce-purge' RETURNING username`))
	require.NoError(c.t, c.Restart(c.t.Context()))
	await(c.t, "pg_cron's purge", func() bool { return c.query(runs) != before })
}
