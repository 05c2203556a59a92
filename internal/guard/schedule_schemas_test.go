//go:build slow

package guard_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard/guardsql"
)

func TestTwoGuardsKeepSeparatePurgeJobs(t *testing.T) {
	t.Parallel()
	super, owner := cronDatabase(t)
	run(t, super, "CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO guard_owner")
	var script strings.Builder
	require.NoError(t, guardsql.Print(&script, guardsql.Options{Schema: "other"}))
	run(t, owner, script.String())
	const (
		jobs         = "SELECT jobname || ' ' || left(command, 10) FROM cron.job"
		trim         = "payonce-purge-log DELETE FRO"
		scheduleBoth = "SELECT guard.schedule_purge('0 1 1 1 *'), other.schedule_purge('0 2 1 1 *')"
		failing      = ".check_installation() WHERE code = 'purge_job_failing'"
	)
	run(t, owner, scheduleBoth)
	require.ElementsMatch(t, []string{"payonce-purge CALL guard", "payonce-purge/other CALL other", trim},
		rows(t, owner, jobs))

	run(t, super, `INSERT INTO cron.job_run_details (jobid, username, status, return_message)
		SELECT jobid, username, 'failed', 'connection failed' FROM cron.job WHERE jobname = 'payonce-purge/other'`)
	require.Empty(t, rows(t, owner, "SELECT problem FROM guard"+failing))
	require.Equal(t, []string{"The last purge by pg_cron failed: connection failed."},
		rows(t, owner, "SELECT problem FROM other"+failing))

	require.True(t, unschedule(t, owner))
	require.ElementsMatch(t, []string{"payonce-purge/other CALL other", trim}, rows(t, owner, jobs))
	run(t, owner, "SELECT other.unschedule_purge()")
	require.Empty(t, rows(t, owner, jobs))

	// Before 0.7.0, any schema used the short name.
	run(t, owner, "SELECT cron.schedule('payonce-purge', '0 3 1 1 *', 'CALL other.purge()');"+scheduleBoth)
	require.ElementsMatch(t, []string{"payonce-purge/guard CALL guard", "payonce-purge CALL other", trim},
		rows(t, owner, jobs))
}
