package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMigrateGrantsWhatARestoreHasLost(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	for _, sql := range []string{ // as pg_dump --no-privileges leaves it
		"REVOKE USAGE ON SCHEMA guard, payments FROM payonce_app",
		"REVOKE ALL ON ALL ROUTINES IN SCHEMA guard, payments FROM payonce_app",
		"GRANT EXECUTE ON ALL ROUTINES IN SCHEMA guard, payments TO PUBLIC",
		"REVOKE SELECT ON public.payonce_schema_version FROM payonce_app",
	} {
		_, err := db.Conn(t).Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	text, code := command(t, "", "doctor", "--database-url", db.AppURL)
	require.Equal(t, exitFound, code)
	require.Contains(t, text, "role_without_grants")
	_, code = command(t, "", "migrate", "--database-url", db.URL, "--role", "payonce_test_app")
	require.Zero(t, code)
	text, _ = command(t, "", "doctor", "--database-url", db.AppURL)
	require.NotRegexp(t, "grants|schema_hidden", text)
}

// If pg_cron cannot run the purge, the schema is still migrated, and the error
// says what to do. compose-check.sh tests the case in which pg_cron works.
func TestMigrateSchedulesThePurge(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	root := newRoot()
	var output strings.Builder
	root.SetOut(&output)
	root.SetArgs([]string{"migrate", "--schedule-purge", "--database-url", db.URL})
	err := root.ExecuteContext(t.Context())
	require.Contains(t, output.String(), "schema version ")
	require.ErrorContains(t, err, "schedule the purge: ")
	require.Regexp(t, `\n.*(schedule_in_database|cron\.database_name)`, err.Error(), "the hint")
}
