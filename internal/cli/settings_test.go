package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// parseServerFlags returns the settings of payonce serve with these arguments, on a free port.
func parseServerFlags(t *testing.T, args ...string) *settings {
	t.Helper()
	s, flags := new(settings), pflag.NewFlagSet("serve", pflag.ContinueOnError)
	s.serverFlags(flags)
	require.NoError(t, flags.Parse(append([]string{"--listen", "127.0.0.1:0"}, args...)))
	return s
}

// everyFlag calls the given function for every flag of cmd and of its subcommands.
func everyFlag(cmd *cobra.Command, each func(*cobra.Command, *pflag.Flag)) {
	cmd.Flags().VisitAll(func(flag *pflag.Flag) { each(cmd, flag) })
	for _, below := range cmd.Commands() {
		everyFlag(below, each)
	}
}

// Every flag whose value is or may hold a secret can be given in a file.
func TestEverySecretFlagTakesAFile(t *testing.T) {
	t.Parallel()
	mayBeSecret := regexp.MustCompile(`url|password|secret|token|credential|api-?key$`)
	// These flags have names that suggest a secret, but hold none.
	harmless := map[string]string{
		"console-password-file":      "names the file itself",
		"console-read-password-file": "names the file itself",
	}
	found := map[string]bool{}
	everyFlag(newRoot(), func(cmd *cobra.Command, flag *pflag.Flag) {
		if !mayBeSecret.MatchString(flag.Name) || harmless[flag.Name] != "" {
			return
		}
		found[flag.Name] = true
		require.NotNil(t, flag.Annotations[secretFlag], "%s --%s", cmd.CommandPath(), flag.Name)
		require.Contains(t, flag.Usage, variable(flag)+"_FILE", "%s --%s", cmd.CommandPath(), flag.Name)
	})
	require.Equal(t, map[string]bool{
		"database-url": true, "outbox-url": true, "outbox-secret": true, "console-database-url": true, "api-key": true, "url": true,
	}, found)
}

func TestMistakesGetAdvice(t *testing.T) {
	t.Parallel()
	empty, newer := pgtest.Empty(t), pgtest.New(t)
	_, err := newer.Conn(t).Exec(t.Context(), "UPDATE public.payonce_schema_version SET version = version + 1")
	require.NoError(t, err)
	proxy := func(upstream, database string, flags ...string) []string {
		return append([]string{"proxy", proxyRoutes, "--upstream", upstream, "--database-url", database}, flags...)
	}
	for says, args := range map[string][]string{
		"unknown flag: --port (see payonce serve --help)": {"serve", "--port", "80"},
		"payonce is not installed in this database":       {"keys", "list", "--database-url", empty.URL},
		"(SQLSTATE 42501): connect as the owner":          {"migrate", "--database-url", empty.AppURL},
		"a newer payonce has migrated the database":       {"migrate", "--database-url", newer.URL},
		"Use the newer one":                               proxy("http://"+freeport.Closed(), newer.URL, "--auto-migrate"),
		"the guard is missing or too old":                 proxy("http://"+freeport.Closed(), empty.AppURL),
		"--upstream must be http://HOST or https://HOST":  proxy("127.0.0.1:9000", empty.URL),
		"add only what it lacks of {service: upstream":    {"proxy", "--upstream", "http://" + freeport.Closed()},
		"docs/operations.md#leaving-a-private-database":   {"serve", "--data-dir", ".payonce"},
	} {
		text, code := command(t, "", args...)
		require.Equal(t, exitFailed, code)
		require.Contains(t, text, says)
	}
}

// Behind a transaction pooler, a session may already have another client's prepared statements, so preparing one fails
// with "already exists". payonce's message for that error must name the pooler as the cause.
func TestAPoolerInBetweenIsNamed(t *testing.T) {
	t.Parallel()
	_, err := pgtest.Empty(t).Conn(t).Exec(t.Context(), "PREPARE s AS SELECT 1; PREPARE s AS SELECT 1")
	require.ErrorContains(t, explainSQLError(newRoot(), err), "a transaction pooler such as PgBouncer is in between")
}

// This test is not parallel, because it sets environment variables.
func TestDatabaseURLFromAFile(t *testing.T) {
	db := pgtest.New(t)
	path := filepath.Join(t.TempDir(), "url")
	require.NoError(t, os.WriteFile(path, []byte(db.URL+"\n"), 0o600))
	t.Setenv("PAYONCE_DATABASE_URL_FILE", path)
	text, code := command(t, "", "keys", "list")
	require.Zero(t, code, text)
	require.Equal(t, "no such keys\n", text)

	text, code = command(t, "", "keys", "list", "--database-url", "postgres://"+freeport.Closed()+"/x?connect_timeout=2")
	require.Equal(t, exitFailed, code, "a flag counts for more than the environment: %s", text)
	t.Setenv("PAYONCE_DATABASE_URL", db.URL)
	text, code = command(t, "", "keys", "list")
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "PAYONCE_DATABASE_URL and PAYONCE_DATABASE_URL_FILE are both set")
	require.NotContains(t, text, db.URL)
}
