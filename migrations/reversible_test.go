package migrations_test

import (
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/sql"
	"github.com/payonce/payonce/tests/upgrade"
)

// isReversible is what the changelog says of the coming release: that each release with the newest schema version can
// bring its functions back. If you need a migration, set it to false and correct the changelog.
const isReversible = true

var lastRelease = upgrade.Releases[len(upgrade.Releases)-1]

// describeInterface lists what the last release's install and servers rely on. A line's subject ends at " = ".
const describeInterface = `
SELECT format('function %s.%s = %s', p.pronamespace::regnamespace, p.proname,
           string_agg(format('(%s) returns %s, for the server: %s', pg_get_function_arguments(p.oid),
                             pg_get_function_result(p.oid), has_function_privilege('payonce_app', p.oid, 'EXECUTE')),
                      ' or ' ORDER BY pg_get_function_arguments(p.oid)))
  FROM pg_proc AS p WHERE p.pronamespace IN ('guard'::regnamespace, 'payments'::regnamespace)
 GROUP BY p.pronamespace, p.proname
UNION ALL
SELECT format('columns of %s = %s', c.oid::regclass,
           string_agg(a.attname || ' ' || format_type(a.atttypid, a.atttypmod), ', ' ORDER BY a.attnum))
  FROM pg_class AS c JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
 WHERE c.relnamespace IN ('guard'::regnamespace, 'payments'::regnamespace) AND c.relkind IN ('r', 'v', 'c')
 GROUP BY c.oid
UNION ALL
SELECT 'triggers = ' || string_agg(d, '; ' ORDER BY d) FROM pg_trigger AS t, pg_get_triggerdef(t.oid) AS d
 WHERE NOT t.tgisinternal
UNION ALL
SELECT 'kinds of case = ' || string_agg(k, ' ' ORDER BY k) FROM unnest(payments.case_kinds()) AS k
UNION ALL
SELECT 'schema version = ' || version FROM public.payonce_schema_version
UNION ALL
-- The migrate of 0.9.0 refuses a newer guard. Those of later releases keep it, so the next migration ends this rule.
SELECT 'guard version = ' || guard.version()`

// findObstacles upgrades a release's database with the given functions. It returns the subjects whose change
// would make a rollback fail, or would stop that release's servers after it.
func findObstacles(t *testing.T, release upgrade.Release, functions fs.FS) (subjects []string) {
	db := pgtest.Empty(t)
	require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
	conn := db.Conn(t)
	before, released := listTexts(t, conn, describeInterface), inspect(t, conn)
	require.Equal(t, migrations.Installed{Schema: int32(release.Schema), Revision: release.Revision}, released)
	require.NoError(t, migrations.ApplyFiles(t.Context(), conn, migrations.Files, functions))
	require.Greater(t, inspect(t, conn).Revision, released.Revision, "raise the revision in get_installation.sql")
	after := listTexts(t, conn, describeInterface)
	for _, line := range before {
		if !slices.Contains(after, line) {
			subject, _, _ := strings.Cut(line, " = ")
			subjects = append(subjects, subject)
		}
	}
	return subjects
}

func inspect(t *testing.T, conn *pgx.Conn) migrations.Installed {
	t.Helper()
	installed, err := migrations.Inspect(t.Context(), conn)
	require.NoError(t, err)
	return installed
}

func TestTheComingReleaseCanBeRolledBack(t *testing.T) {
	t.Parallel()
	for _, release := range upgrade.Releases {
		if release.Schema != lastRelease.Schema {
			continue
		}
		obstacles := findObstacles(t, release, sql.Files)
		if isReversible {
			require.Empty(t, obstacles, `%s: see "Keeping a release reversible" in the guide`, release.Name())
		} else {
			require.Contains(t, obstacles, "schema version", "only a migration makes a release refuse --rollback")
		}
	}
}

func TestChangesThatPreventARollbackAreFound(t *testing.T) {
	t.Parallel()
	functions := upgrade.Copy(sql.Files)
	edit := func(name, old, new string) {
		require.Contains(t, string(functions[name].Data), old)
		functions[name].Data = []byte(strings.Replace(string(functions[name].Data), old, new, 1))
	}
	edit("payments/charges/start_charge.sql", "\n)\nRETURNS", ",\n    p_planted int DEFAULT 0\n)\nRETURNS")
	edit("payments/charges/start_charge.sql", "text, boolean) IS", "text, boolean, int) IS")
	edit("payments/grants.sql", "'authorize',", "'authorize', 'advance_counters',")
	edit("payments/cases/list_case_kinds.sql", "'oversold'", "'planted'")
	edit("payments/grants.sql", "GRANT USAGE ON SCHEMA", `
		CREATE TRIGGER planted BEFORE DELETE ON payments.orders EXECUTE FUNCTION payments.refuse_journal_change();
		GRANT USAGE ON SCHEMA`)
	edit("payments/installation/record_policy.sql", "CREATE OR REPLACE FUNCTION payments.record_policy(p_policy jsonb)\n"+
		"RETURNS boolean", "DROP FUNCTION payments.record_policy;\n"+
		"CREATE OR REPLACE FUNCTION payments.record_policy(p_policy jsonb)\nRETURNS text")
	require.Subset(t, findObstacles(t, lastRelease, functions), []string{
		"function payments.start_charge", "function payments.advance_counters", "function payments.record_policy",
		"kinds of case", "triggers",
	})
}
