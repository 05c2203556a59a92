//go:build slow

// Package sql_test runs the programs that docs/sql.md links to against the real drivers.
package sql_test

import (
	"bytes"
	"flag"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

var update = flag.Bool("update", false, "write the outputs of the programs anew")

func TestMain(m *testing.M) { pgtest.Main(m) }

// programs are the examples, each with what runs it.
var programs = map[string]func(*testing.T, *url.URL) *exec.Cmd{
	"psql/example.sql":  psql,
	"python/example.py": python,
	"node/example.js":   node,
	"java/Example.java": java,
}

func TestExamples(t *testing.T) {
	t.Parallel()
	for file, run := range programs {
		t.Run(filepath.Dir(file), func(t *testing.T) {
			t.Parallel()
			database, err := url.Parse(pgtest.New(t).AppURL)
			require.NoError(t, err)
			command := run(t, database)
			command.Args = append(command.Args, file)
			var stderr bytes.Buffer
			command.Stderr = &stderr
			output, err := command.Output()
			require.NoError(t, err, "%s\n%s", output, stderr.String())
			require.Empty(t, stderr.String())

			expected := strings.TrimSuffix(file, filepath.Ext(file)) + ".out"
			if *update {
				require.NoError(t, os.WriteFile(expected, output, 0o600))
			}
			want, err := os.ReadFile(expected)
			require.NoError(t, err)
			require.Equal(t, string(want), string(output))
		})
	}
}

func psql(t *testing.T, database *url.URL) *exec.Cmd {
	require.True(t, installed("psql"), "install psql: apt-get install postgresql-client")
	return exec.CommandContext(t.Context(), "psql", "-X", "-v", "ON_ERROR_STOP=1", "-d", database.String(), "-f")
}

func python(t *testing.T, database *url.URL) *exec.Cmd {
	for _, interpreter := range []string{"/usr/bin/python3", "python3"} {
		if exec.CommandContext(t.Context(), interpreter, "-c", "import psycopg").Run() == nil {
			command := exec.CommandContext(t.Context(), interpreter)
			command.Env = append(os.Environ(), libpq(database)...)
			return command
		}
	}
	require.Fail(t, "no Python has psycopg 3, install it: apt-get install python3-psycopg")
	return nil
}

func node(t *testing.T, database *url.URL) *exec.Cmd {
	require.True(t, installed("node"), "install Node.js: apt-get install nodejs npm")
	folder, err := exec.CommandContext(t.Context(), "../../scripts/npm-packages.sh", "node", "path").Output()
	require.NoError(t, err)
	modules := strings.TrimSpace(string(folder))
	require.FileExists(t, filepath.Join(filepath.Dir(modules), "complete"),
		"the driver pg is not installed, install it: scripts/npm-packages.sh examples/sql/node")
	command := exec.CommandContext(t.Context(), "node")
	command.Env = append(append(os.Environ(), "NODE_PATH="+modules), libpq(database)...)
	return command
}

func java(t *testing.T, database *url.URL) *exec.Cmd {
	const driver = "/usr/share/java/postgresql.jar"
	require.True(t, installed("javac"), "install a JDK: apt-get install default-jdk-headless")
	require.FileExists(t, driver, "the JDBC driver is not installed, install it: apt-get install libpostgresql-jdbc-java")
	password, _ := database.User.Password()
	query := database.Query()
	query.Set("user", database.User.Username())
	query.Set("password", password)
	jdbc := url.URL{Scheme: "jdbc:postgresql", Host: database.Host, Path: database.Path, RawQuery: query.Encode()}
	command := exec.CommandContext(t.Context(), "java", "-cp", driver)
	command.Env = append(os.Environ(), "JDBC_URL="+jdbc.String())
	return command
}

func installed(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

// libpq returns the PG* environment variables with which libpq and similar drivers connect to a database.
func libpq(database *url.URL) []string {
	password, _ := database.User.Password()
	return []string{
		"PGHOST=" + database.Hostname(), "PGPORT=" + database.Port(), "PGDATABASE=" + strings.TrimPrefix(database.Path, "/"),
		"PGUSER=" + database.User.Username(), "PGPASSWORD=" + password,
	}
}
