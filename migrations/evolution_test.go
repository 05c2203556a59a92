package migrations_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/tests/upgrade"
)

func listTexts(t *testing.T, conn *pgx.Conn, sql string) []string {
	t.Helper()
	rows, err := conn.Query(t.Context(), sql)
	require.NoError(t, err)
	texts, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return texts
}

// A parameter such as `p payments.orders DEFAULT NULL` makes PostgreSQL store a value of the table's row type.
// PostgreSQL 15.20 then refuses to alter the table. This test looks for such defaults in the catalog, so it finds them
// on every PostgreSQL version.
func TestNoRowParameterHasADefault(t *testing.T) {
	t.Parallel()
	const listDefaults = `
		SELECT p.oid::regproc::text
		  FROM pg_proc AS p, unnest(p.proargtypes::oid[]) WITH ORDINALITY AS a (type, position), pg_type AS t
		 WHERE p.pronamespace IN ('guard'::regnamespace, 'payments'::regnamespace) AND a.position > p.pronargs - p.pronargdefaults
		   AND t.typtype = 'c' AND a.type IN (t.oid, t.typarray)`
	conn := pgtest.New(t).Conn(t)
	require.Empty(t, listTexts(t, conn, listDefaults), "pass NULL explicitly instead")
	_, err := conn.Exec(t.Context(), "CREATE FUNCTION payments.planted(int, payments.orders DEFAULT NULL) RETURNS int RETURN 1")
	require.NoError(t, err)
	require.Equal(t, []string{"payments.planted"}, listTexts(t, conn, listDefaults))
}

// A database may publish all its tables, for change data capture or for an upgrade by logical replication. PostgreSQL
// refuses to update a published table that has no replica identity, so every table needs one.
func TestMigrateUnderAPublicationOfAllTables(t *testing.T) {
	t.Parallel()
	for _, release := range append([]upgrade.Release{{}}, upgrade.Releases...) {
		t.Run(release.Name(), func(t *testing.T) {
			db := pgtest.Empty(t)
			if release.Schema > 0 {
				require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
			}
			conn := db.Conn(t)
			_, err := conn.Exec(t.Context(), "CREATE PUBLICATION everything FOR ALL TABLES")
			require.NoError(t, err)
			for range 2 {
				require.NoError(t, migrations.Apply(t.Context(), conn))
			}
			require.Empty(t, listTexts(t, conn, `
				SELECT c.oid::regclass::text FROM pg_class AS c
				 WHERE c.relnamespace::regnamespace::text IN ('guard', 'payments', 'public') AND c.relkind = 'r' AND c.relpersistence = 'p'
				   AND c.relreplident <> 'f'
				   AND NOT EXISTS (SELECT FROM pg_index AS i WHERE i.indrelid = c.oid AND i.indisprimary)`))
		})
	}
}

func TestMigrateAdvancesCountersThatALogicalReplicaLacks(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	require.NoError(t, upgrade.Releases[len(upgrade.Releases)-1].Restore(t.Context(), db.Conn(t)))
	conn := db.Conn(t)
	require.NoError(t, migrations.Apply(t.Context(), conn))
	const listLagging = "SELECT table_name FROM payments.list_lagging_counters()"
	require.Empty(t, listTexts(t, conn, listLagging))

	listTexts(t, conn, "SELECT setval(oid, 1, false)::text FROM pg_class WHERE relkind = 'S' AND relnamespace = 'payments'::regnamespace")
	require.Equal(t, []string{"payments.cases", "payments.journal", "payments.statement_imports"}, listTexts(t, db.AppConn(t), listLagging))
	require.NoError(t, migrations.Apply(t.Context(), conn))
	require.Equal(t, []string{"1", "1", "1"}, listTexts(t, conn, `
		SELECT (nextval(pg_get_serial_sequence('payments.cases', 'case_id')) - max(case_id))::text FROM payments.cases UNION ALL
		SELECT (nextval(pg_get_serial_sequence('payments.journal', 'entry_id')) - max(entry_id))::text FROM payments.journal UNION ALL
		SELECT (nextval(pg_get_serial_sequence('payments.statement_imports', 'import_id')) - max(import_id))::text FROM payments.statement_imports`))
}
