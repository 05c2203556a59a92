//go:build slow

package guardsql

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/tier"
	"github.com/payonce/payonce/tests/upgrade"
)

// readReleasedScript returns the script with which a release installed the guard.
func readReleasedScript(t *testing.T, release upgrade.Release) string {
	t.Helper()
	script, err := exec.CommandContext(t.Context(), "git", "show", release.Commit+":clients/guard.sql").Output()
	if err == nil {
		return string(script)
	}
	// The first releases only had the command.
	programs, err := release.Build(t.Context())
	require.NoError(t, err)
	script, err = exec.CommandContext(t.Context(), filepath.Join(programs, "payonce"), "sql").Output()
	require.NoError(t, err)
	return string(script)
}

// Each change tries the newest release. The nightly run tries the others, and a first install.
func TestUpgradeLeavesTheApplicationAlone(t *testing.T) {
	t.Parallel()
	scripts := map[string]string{}
	if !testing.Short() {
		scripts["nothing"] = ""
	}
	for i, release := range upgrade.Releases {
		if tier.Includes(i == len(upgrade.Releases)-1) {
			scripts[release.Name()] = readReleasedScript(t, release)
		}
	}
	for _, major := range []int{15, 18} {
		programs := pgtest.Programs(t, major)
		server := pgtest.Server(t, pgtest.WithBinDir(programs))
		reference := newIsolation(t, server.Empty, filepath.Join(programs, "pg_dump"))
		for name, script := range scripts {
			for placement := range placements {
				t.Run(fmt.Sprintf("%d/%s/%s", major, name, placement), func(t *testing.T) {
					reference.check(t, script, placement)
				})
			}
		}
	}
}

func TestGrantsOfAReleaseSurvive(t *testing.T) {
	t.Parallel()
	service := newOwner(t)
	released := readReleasedScript(t, upgrade.Releases[4]) // 0.5.0
	for name, script := range map[string]string{
		"named role": strings.ReplaceAll(released, "payonce_app", service.name),
		"direct grants": released + fmt.Sprintf(`
			GRANT USAGE ON SCHEMA guard TO %[1]s; GRANT EXECUTE ON ALL ROUTINES IN SCHEMA guard TO %[1]s;
			ALTER DEFAULT PRIVILEGES IN SCHEMA guard GRANT EXECUTE ON ROUTINES TO %[1]s;`, service.name),
	} {
		db := pgtest.Empty(t)
		install(t, db.URL, script+current(t))
		conn := db.Conn(t)
		require.Empty(t, listErrors(t, conn, service.name), name)
		require.Equal(t, name == "direct grants", mayCall(t, conn, service.name, "operator_list"), name)
		require.Equal(t, name == "direct grants", mayCall(t, conn, "payonce_app", "claim"), name)
		require.False(t, mayCall(t, conn, service.name, "grant_access"), name)
	}
}

// runRepairQuery runs the query under a heading of the page about earlier installs, and returns its rows.
func runRepairQuery(t *testing.T, db *pgtest.DB, heading string) []string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/earlier-releases.md")
	require.NoError(t, err)
	query := regexp.MustCompile("(?s)## " + heading + ".*?```sql(.*?)```").FindSubmatch(page)[1]
	output, err := psql(t, db.URL, `\a \t`+string(query))
	require.NoError(t, err, output)
	return strings.FieldsFunc(output, func(c rune) bool { return c == '\n' })
}

func TestRepairOfAnInstallInASavepoint(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	conn := db.Conn(t)
	const defaults = "ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON ROUTINES TO pg_monitor;"
	install(t, db.URL, placements["in a savepoint"](defaults, readReleasedScript(t, upgrade.Releases[5])))
	require.True(t, mayCall(t, conn, "payonce_app", "operator_forget"))
	install(t, db.URL, current(t))
	require.False(t, mayCall(t, conn, "payonce_app", "operator_forget"))
	require.Empty(t, listErrors(t, conn, "payonce_app"))
	require.Equal(t, []string{"pg_monitor"}, runRepairQuery(t, db, "An install"))
	exec1(t, conn, "REVOKE ALL ON ALL ROUTINES IN SCHEMA guard FROM pg_monitor")
	require.Empty(t, runRepairQuery(t, db, "An install"))
}

func TestRepairOfADamagedPaymentsSchema(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	released := readReleasedScript(t, upgrade.Releases[5]) // 0.6.0
	install(t, db.URL, earlierMigration+placements[withMigrations](laterMigration, released)+current(t))
	require.ElementsMatch(t, []string{
		"overwritten|payments.total()", "no grants|payments.total()", "no grants|payments.touch()",
		"no grants|payments", "no grants|payments.orders", "no grants|payments.refunds", "no grants|payments.state",
	}, runRepairQuery(t, db, "Your own"))
	install(t, db.URL, `
		CREATE OR REPLACE FUNCTION payments.total() RETURNS int LANGUAGE sql AS 'SELECT 7';
		GRANT EXECUTE ON ALL ROUTINES IN SCHEMA payments TO PUBLIC; GRANT USAGE ON TYPE payments.state TO PUBLIC;
		GRANT USAGE ON SCHEMA payments TO pg_monitor; GRANT ALL ON ALL TABLES IN SCHEMA payments TO pg_monitor;`)
	require.Empty(t, runRepairQuery(t, db, "Your own"))
}
