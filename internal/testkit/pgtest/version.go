package pgtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Programs returns the folder with the binaries of a major version of PostgreSQL, for WithBinDir. It prefers the
// system's package, and falls back to the build from conda-forge.
func Programs(t testing.TB, major int) string {
	t.Helper()
	system := filepath.Join("/usr/lib/postgresql", strconv.Itoa(major), "bin")
	if _, err := os.Stat(filepath.Join(system, "initdb")); err == nil {
		return system
	}
	root, err := moduleRoot()
	require.NoError(t, err)
	prefix, err := exec.CommandContext(t.Context(), filepath.Join(root, "scripts/conda-packages.sh"),
		filepath.Join(root, "internal/testkit/pgtest/versions", strconv.Itoa(major)), "path").Output()
	require.NoError(t, err)
	dir := filepath.Join(strings.TrimSpace(string(prefix)), "bin")
	require.DirExists(t, dir, "PostgreSQL %d is missing: run `make tools`", major)
	return dir
}
