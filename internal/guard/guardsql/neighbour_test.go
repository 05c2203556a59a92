package guardsql

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

func printed(t *testing.T, options Options) string {
	t.Helper()
	var out bytes.Buffer
	require.NoError(t, Print(&out, options))
	return out.String()
}

// If the name guard or payments belongs to another application's schema, the
// install changes nothing. The guard can then be installed under another name.
func TestFF52_SchemaOfSomebodyElse(t *testing.T) {
	t.Parallel()
	db := closed(t, pgtest.Empty(t))
	conn := db.Conn(t)
	exec1(t, conn, `CREATE SCHEMA guard; CREATE TABLE guard.dogs (name text); GRANT USAGE ON SCHEMA guard TO PUBLIC;
		CREATE FUNCTION guard.version() RETURNS int LANGUAGE sql AS 'SELECT 1 / 0'`)
	before := dump(t, db)
	output, err := psql(t, db.URL, current(t))
	require.Error(t, err)
	require.Contains(t, output, "schema guard has objects, and none of payonce")
	require.Contains(t, output, "payonce sql --schema payonce_guard")
	require.ErrorContains(t, migrations.Apply(t.Context(), conn), "schema guard has objects, and none of payonce")
	require.Equal(t, before, dump(t, db))

	elsewhere := printed(t, Options{Schema: "payonce_guard"})
	install(t, db.URL, elsewhere)
	install(t, db.URL, elsewhere)
	require.Equal(t, before, dump(t, db))
	var outcome string
	require.NoError(t, db.AppConn(t).QueryRow(t.Context(),
		`SELECT outcome FROM payonce_guard.claim('s', 'k', 'POST /p', pg_catalog.sha256('b'))`).Scan(&outcome))
	require.Equal(t, "claimed", outcome)
	exec1(t, conn, `SELECT payonce_guard.stats()`)
	exec1(t, conn, `CALL payonce_guard.purge()`)

	db = closed(t, pgtest.Empty(t))
	conn = db.Conn(t)
	exec1(t, conn, `CREATE SCHEMA payments; CREATE TABLE payments.invoices (id int)`)
	require.ErrorContains(t, migrations.Apply(t.Context(), conn), "schema payments has objects, and none of payonce")
	require.False(t, hasGuard(t, conn))
	install(t, db.URL, current(t))
	requireWorks(t, db)
}

func TestNamesThatCannotBe(t *testing.T) {
	t.Parallel()
	for _, options := range []Options{
		{Schema: "Guard"}, {Schema: "a-b"}, {Schema: "pg_guard"}, {Schema: "a;b"}, {Role: `a"b`}, {Role: "a'b"}, {Role: `a\b`}, {Role: strings.Repeat("a", 64)},
	} {
		var out bytes.Buffer
		require.Error(t, Print(&out, options), "%+v", options)
		require.Empty(t, out.String())
	}
}

// With NoTransaction, the file is a single statement. It becomes part of any surrounding transaction, and changes none
// of that transaction's settings.
func TestInstallInsideAMigration(t *testing.T) {
	t.Parallel()
	file := printed(t, Options{NoTransaction: true})
	require.NotRegexp(t, `(?m)^(BEGIN .*|COMMIT);$`, file)
	db := closed(t, pgtest.Empty(t))
	conn := db.Conn(t)
	const settings = `SELECT concat_ws(', ', current_setting('role'), current_setting('client_min_messages'), current_setting('search_path'),
		current_setting('standard_conforming_strings'), current_setting('check_function_bodies'), current_setting('lock_timeout'))`
	read := func() (all string) {
		require.NoError(t, conn.QueryRow(t.Context(), settings).Scan(&all))
		return all
	}
	// PostgreSQL 19 no longer lets standard_conforming_strings be turned off.
	exec1(t, conn, `BEGIN; SET LOCAL lock_timeout = '3s';
		SELECT set_config('standard_conforming_strings', 'off', true)
		 WHERE current_setting('server_version_num')::int < 190000`)
	before := read()
	exec1(t, conn, file)
	require.Equal(t, before, read())
	exec1(t, conn, "ROLLBACK")
	require.False(t, hasGuard(t, conn))

	install(t, db.URL, file)
	install(t, db.URL, file)
	requireWorks(t, db)
	require.Equal(t, dump(t, migrated(t)), dump(t, db))
}

// The install removes the privileges that ALTER DEFAULT PRIVILEGES would give other roles on the guard's objects. It
// keeps privileges that were granted explicitly.
func TestDefaultPrivilegesOpenNothing(t *testing.T) {
	t.Parallel()
	reader := newOwner(t).name
	db := pgtest.Empty(t)
	conn := db.Conn(t)
	exec1(t, conn, fmt.Sprintf(`ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO %[1]s;
		ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO %[1]s; ALTER DEFAULT PRIVILEGES GRANT USAGE ON SCHEMAS TO %[1]s`, reader))
	install(t, db.URL, current(t))
	open := func() (names []string) {
		require.NoError(t, conn.QueryRow(t.Context(), `
			SELECT coalesce(array_agg(name), '{}')
			  FROM (SELECT oid::regprocedure::text, has_function_privilege($1, oid, 'EXECUTE') FROM pg_proc WHERE pronamespace = 'guard'::regnamespace
			        UNION ALL
			        SELECT oid::regclass::text, has_table_privilege($1, oid, 'SELECT') FROM pg_class WHERE relnamespace = 'guard'::regnamespace AND relkind = 'r'
			        UNION ALL
			        SELECT 'guard', has_schema_privilege($1, 'guard', 'USAGE')) AS o (name, open) WHERE open`, reader).Scan(&names))
		return names
	}
	require.Empty(t, open())
	exec1(t, conn, "GRANT EXECUTE ON FUNCTION guard.is_held TO "+reader)
	install(t, db.URL, current(t))
	require.Equal(t, []string{"guard.is_held(text,text)"}, open())
}
