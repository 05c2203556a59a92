//go:build slow && nightly

package guardsql

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/tests/upgrade"
)

// migrationTool adds a script to the migrations in a folder, as the given step from 1, and applies them.
type migrationTool func(t *testing.T, db *pgtest.DB, folder string, step int, script string)

func runTool(t *testing.T, folder string, command ...string) string {
	t.Helper()
	run := exec.CommandContext(t.Context(), command[0], command[1:]...)
	var complaints strings.Builder
	run.Dir, run.Stderr = folder, &complaints
	output, err := run.Output()
	require.NoError(t, err, "%.3000s", &complaints)
	return strings.TrimSpace(string(output))
}

func writeFile(t *testing.T, folder, name, content string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600))
}

// useFlyway uses the Flyway that a version of Spring Boot brings.
func useFlyway(boot string) migrationTool {
	return func(t *testing.T, db *pgtest.DB, folder string, step int, script string) {
		cache := runTool(t, ".", "../../../clients/java/install-needs.sh", "path")
		classpath, err := os.ReadFile(filepath.Join(cache, boot+"-junit.classpath"))
		require.NoError(t, err)
		address, err := url.Parse(db.URL)
		require.NoError(t, err)
		password, _ := address.User.Password()
		writeFile(t, folder, fmt.Sprintf("V%d__guard.sql", step), script)
		writeFile(t, folder, "Migrate.java", `class Migrate {
			public static void main(String[] args) {
				org.flywaydb.core.Flyway.configure()
					.dataSource(args[0], args[1], args[2]).locations("filesystem:.").load().migrate();
			}
		}`)
		runTool(t, folder, "java", "-XX:TieredStopAtLevel=1", "-cp", string(classpath), "Migrate.java",
			"jdbc:postgresql://"+address.Host+address.Path, address.User.Username(), password)
	}
}

// useAlembic runs a statement of docs/reference/sql-calls.md in a project that `alembic init` has made.
func useAlembic(driver, statement string) migrationTool {
	return func(t *testing.T, db *pgtest.DB, folder string, step int, script string) {
		page, err := os.ReadFile("../../../docs/reference/sql-calls.md")
		require.NoError(t, err)
		require.Contains(t, string(page), "`"+statement+"`")
		python := runTool(t, ".", "../../../clients/python/install-needs.sh", "path") + "/bin/python"
		previous := fmt.Sprintf("'%d'", step-1)
		if step == 1 {
			previous = "None"
			runTool(t, folder, python, "-m", "alembic", "init", "changes")
			settings, err := os.ReadFile(filepath.Join(folder, "alembic.ini"))
			require.NoError(t, err)
			_, address, _ := strings.Cut(db.URL, "://")
			writeFile(t, folder, "alembic.ini", strings.Replace(string(settings), "driver://user:pass@localhost/dbname",
				"postgresql+"+driver+"://"+strings.ReplaceAll(address, "%", "%%"), 1))
		}
		writeFile(t, folder, fmt.Sprint(step, ".sql"), script)
		writeFile(t, folder, fmt.Sprintf("changes/versions/%d.py", step), fmt.Sprintf(`
from alembic import op
revision, down_revision = '%[1]d', %[2]s
def upgrade():
    script, connection = open('%[1]d.sql').read(), op.get_bind()
    %[3]s
`, step, previous, statement))
		runTool(t, folder, python, "-m", "alembic", "upgrade", "head")
	}
}

func TestMigrationToolsInstallAndUpgrade(t *testing.T) {
	t.Parallel()
	const execute = "op.execute(script)"
	const withoutParameters = "connection.execution_options(no_parameters=True).exec_driver_sql(script)"
	script := printed(t, Options{NoTransaction: true})
	released := readReleasedScript(t, upgrade.Releases[5]) // 0.6.0, because Flyway could not install 0.7.0
	want := dump(t, migrated(t))
	for name, apply := range map[string]migrationTool{
		"Flyway of Boot 3":     useFlyway("boot3"),
		"Flyway of Boot 4":     useFlyway("boot4"),
		"Alembic on psycopg":   useAlembic("psycopg", execute),
		"Alembic on psycopg2":  useAlembic("psycopg2", execute),
		"SQLAlchemy's own way": useAlembic("psycopg", withoutParameters),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			installed, upgraded, folder := closed(t, pgtest.Empty(t)), closed(t, pgtest.Empty(t)), t.TempDir()
			apply(t, installed, t.TempDir(), 1, script)
			require.Equal(t, want, dump(t, installed))

			apply(t, upgraded, folder, 1, released)
			requireWorks(t, upgraded)
			apply(t, upgraded, folder, 2, script)
			var state string
			require.NoError(t, upgraded.AppConn(t).QueryRow(t.Context(), `SELECT guard.version() || ' ' || outcome
				FROM guard.claim('s', 'k', 'POST /p', sha256('b'))`).Scan(&state))
			require.Equal(t, fmt.Sprint(Version, " replay"), state)
		})
	}
}
