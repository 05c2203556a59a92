package guardsql

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/tests/upgrade"
)

func mayCall(t *testing.T, conn *pgx.Conn, role, function string) (may bool) {
	t.Helper()
	require.NoError(t, conn.QueryRow(t.Context(), `
		SELECT has_schema_privilege($1, 'guard', 'USAGE') AND has_function_privilege($1, oid, 'EXECUTE')
		  FROM pg_proc WHERE pronamespace = 'guard'::regnamespace AND proname = $2 AND prosecdef`,
		role, function).Scan(&may))
	return may
}

func listErrors(t *testing.T, conn *pgx.Conn, role string) (codes []string) {
	t.Helper()
	require.NoError(t, conn.QueryRow(t.Context(),
		"SELECT array_agg(code) FROM guard.check_installation($1) WHERE severity = 'error'", role).Scan(&codes))
	return codes
}

func TestAnOpenDatabaseAdmitsMembersOnlyByName(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	conn, member := db.Conn(t), db.AppConn(t)
	install(t, db.URL, current(t))
	first := dump(t, db)
	install(t, db.URL, current(t))
	require.Equal(t, first, dump(t, db))
	_, err := member.Exec(t.Context(), "SELECT guard.inspect('s', 'k')")
	require.ErrorContains(t, err, "permission denied for schema guard")

	var remedy string
	const check = "SELECT remedy FROM guard.check_installation($1) WHERE code = 'grants_missing'"
	require.NoError(t, conn.QueryRow(t.Context(), check, member.Config().User).Scan(&remedy))
	exec1(t, conn, strings.TrimPrefix(remedy, "Run as the owner: "))
	install(t, db.URL, next(t, Version+1))
	requireWorks(t, db)
	require.False(t, mayCall(t, conn, "payonce_app", "claim"))
}

func TestAnOpenDatabaseKeepsTheAccessThatItHad(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	require.NoError(t, upgrade.Releases[len(upgrade.Releases)-1].Restore(t.Context(), db.Conn(t)))
	exec1(t, db.Conn(t), "SELECT guard.grant_access('payonce_app')")
	install(t, db.URL, current(t))
	requireWorks(t, db)
}

func TestANamedRoleKeepsTheGuardToItself(t *testing.T) {
	t.Parallel()
	service := newOwner(t).name
	require.Equal(t, 1, strings.Count(current(t), roleMarker))
	for name, script := range map[string]string{
		"by a setting": "SET payonce.role = " + service + ";" + current(t),
		"as the owner": "CREATE SCHEMA guard AUTHORIZATION " + service + ";" + printed(t, Options{Role: service}),
		"afterwards": current(t) + printed(t, Options{Role: service}) +
			"REVOKE USAGE ON SCHEMA guard FROM payonce_app",
		"by grants alone": current(t) + "DO $$BEGIN PERFORM guard.grant_access('" + service + "'); END$$;" +
			"REVOKE USAGE ON SCHEMA guard FROM payonce_app",
	} {
		db := closed(t, pgtest.Empty(t))
		conn := db.Conn(t)
		install(t, db.URL, script)
		exec1(t, conn, "DROP FUNCTION guard.once") // The next version then seems to add it.
		install(t, db.URL, next(t, Version+1))
		require.Empty(t, listErrors(t, conn, service), name)
		require.False(t, mayCall(t, conn, "payonce_app", "claim"), name)
	}
}

func TestAnUpgradeKeepsNarrowGrants(t *testing.T) {
	t.Parallel()
	monitor := newOwner(t).name
	db := closed(t, pgtest.Empty(t))
	conn := db.Conn(t)
	install(t, db.URL, current(t))
	exec1(t, conn, "GRANT USAGE ON SCHEMA guard TO "+monitor+"; GRANT EXECUTE ON FUNCTION guard.stats TO "+monitor)
	require.False(t, mayCall(t, conn, "payonce_app", "next_doubt"))
	exec1(t, conn, "SELECT guard.grant_access('payonce_app', 'reconciler')")
	exec1(t, conn, "GRANT EXECUTE ON FUNCTION guard.operator_list TO payonce_app; DROP FUNCTION guard.once")
	install(t, db.URL, next(t, Version+1))
	require.True(t, mayCall(t, conn, monitor, "stats"), "the upgrade dropped and created this function")
	require.False(t, mayCall(t, conn, monitor, "once"))
	for _, function := range []string{"operator_list", "next_doubt", "lock_doubt", "settle_doubt"} {
		require.True(t, mayCall(t, conn, "payonce_app", function), function)
	}
}

// A role that serves only webhooks needs no next_doubt.
func TestAnUpgradeKeepsARoleAbleToSettle(t *testing.T) {
	t.Parallel()
	webhook := newOwner(t).name
	db := closed(t, pgtest.Empty(t))
	conn := db.Conn(t)
	install(t, db.URL, current(t))
	exec1(t, conn, "DROP FUNCTION guard.settle_doubt_with_remark; GRANT USAGE ON SCHEMA guard TO "+webhook+
		"; GRANT EXECUTE ON FUNCTION guard.lock_doubt, guard.settle_doubt TO "+webhook)
	install(t, db.URL, next(t, Version+1))
	require.True(t, mayCall(t, conn, webhook, "settle_doubt_with_remark"))
	require.False(t, mayCall(t, conn, webhook, "next_doubt"))
	require.False(t, mayCall(t, conn, "payonce_app", "settle_doubt_with_remark"))
}

func TestInstallRepairsARestoreWithoutPrivileges(t *testing.T) {
	t.Parallel()
	original, restored := closed(t, pgtest.Empty(t)), closed(t, pgtest.Empty(t))
	install(t, original.URL, current(t))
	const restore = `pg_dump --no-acl "$0" | psql -Xq -v ON_ERROR_STOP=1 "$1"`
	output, err := exec.CommandContext(t.Context(), "sh", "-c", restore, original.URL, restored.URL).CombinedOutput()
	require.NoError(t, err, "%s", output)
	conn := restored.Conn(t)
	require.Equal(t, []string{"grants_missing", "open_to_public"}, listErrors(t, conn, "payonce_app"))
	require.True(t, mayCall(t, conn, "pg_read_all_data", "operator_forget"))
	install(t, restored.URL, current(t))
	require.Empty(t, listErrors(t, conn, "payonce_app"))
	require.False(t, mayCall(t, conn, "pg_read_all_data", "operator_forget"))
}

func TestASecondServiceRunsTheScript(t *testing.T) {
	t.Parallel()
	owner, second, third := newOwner(t), newRole(t, "second"), newRole(t, "third")
	db := pgtest.Empty(t)
	conn := db.Conn(t)
	exec1(t, conn, "CREATE SCHEMA guard AUTHORIZATION "+owner.name)
	requireRemedy := func(script, role string) {
		t.Helper()
		output, err := psql(t, second.in(db), script)
		require.Error(t, err)
		require.Contains(t, output, "Role "+owner.name+" owns the guard")
		require.Contains(t, output, "guard.grant_access('"+role+"')")
	}
	requireRemedy(current(t), second.name)
	install(t, owner.in(db), current(t))
	requireRemedy(current(t), second.name)

	exec1(t, conn, "SELECT guard.grant_access('"+second.name+"')")
	before := dump(t, db)
	for _, script := range []string{current(t), printed(t, Options{Role: second.name})} {
		output, err := psql(t, second.in(db), script)
		require.NoError(t, err, output)
		require.Contains(t, output, "nothing was changed")
	}
	requireRemedy(printed(t, Options{Role: third.name}), third.name)
	requireRemedy(next(t, Version+1), second.name)
	require.Equal(t, before, dump(t, db))
}
