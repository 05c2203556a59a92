//go:build slow

package sql_test

import (
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// programs return the command line of each example. `make tools` installs what they need.
var programs = map[string]func(*testing.T) []string{
	"psql":   func(*testing.T) []string { return []string{"psql", "-Xq", "-f", "psql/example.sql"} },
	"python": func(*testing.T) []string { return []string{"/usr/bin/python3", "python/example.py"} },
	"php":    func(*testing.T) []string { return []string{"php", "php/example.php"} },
	"ruby":   func(*testing.T) []string { return []string{"ruby", "ruby/example.rb"} },
	"node": func(t *testing.T) []string {
		modules, err := exec.CommandContext(t.Context(), "../../scripts/npm-packages.sh", "node", "path").Output()
		require.NoError(t, err)
		return []string{"env", "NODE_PATH=" + strings.TrimSpace(string(modules)), "node", "node/example.js"}
	},
	"java": func(t *testing.T) []string {
		classes := t.TempDir()
		output, err := exec.CommandContext(t.Context(), "javac", "-d", classes, "java/Example.java").CombinedOutput()
		require.NoError(t, err, "%s", output)
		return []string{"java", "-XX:TieredStopAtLevel=1", "-cp", "/usr/share/java/postgresql.jar:" + classes, "Example"}
	},
}

// describeDatabase returns the environment variables with which the examples connect to a database.
func describeDatabase(t *testing.T, address string) []string {
	database, err := url.Parse(address)
	require.NoError(t, err)
	password, _ := database.User.Password()
	login := url.Values{"user": {database.User.Username()}, "password": {password}}
	return []string{
		"PGHOST=" + database.Hostname(), "PGPORT=" + database.Port(), "PGDATABASE=" + database.Path[1:],
		"PGUSER=" + database.User.Username(), "PGPASSWORD=" + password,
		"JDBC_URL=jdbc:postgresql://" + database.Host + database.Path + "?" + login.Encode(),
	}
}
