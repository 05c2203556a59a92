//go:build slow

package guardsql

import (
	"fmt"
	"os/exec"
	"path/filepath"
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
