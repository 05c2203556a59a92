package guard_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestCheckInstallationFindsEachProblemAndItsRemedyWorks(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner, app := db.Conn(t), db.AppConn(t)
	run(t, app, "SET synchronous_commit = on")
	const problems = " FROM guard.check_installation() WHERE code NOT IN ('fsync_off', 'full_page_writes_off')"
	require.ElementsMatch(t, rows(t, app, `
		SELECT name || '_off' FROM pg_settings WHERE name IN ('fsync', 'full_page_writes') AND setting = 'off'`),
		rows(t, app, "SELECT code FROM guard.check_installation()"))

	for _, test := range []struct{ code, damage, repair string }{
		{"grants_missing", "REVOKE EXECUTE ON FUNCTION guard.close_request FROM payonce_app", ""},
		{"reconciler_grant_missing",
			"GRANT EXECUTE ON FUNCTION guard.next_doubt, guard.lock_doubt, guard.settle_doubt TO payonce_app", ""},
		{"keys_unlogged", "ALTER TABLE guard.idempotency_keys SET UNLOGGED", ""},
		{"indexes_missing", "DROP INDEX guard.idempotency_keys_expiry", ""},
		{"primary_key_missing", "ALTER TABLE guard.idempotency_keys DROP CONSTRAINT idempotency_keys_pkey", ""},
		{"primary_key_missing", "ALTER TABLE guard.renewals DROP CONSTRAINT renewals_pkey", ""},
		{"open_to_public", "GRANT DELETE ON guard.idempotency_keys TO PUBLIC",
			"REVOKE ALL ON guard.idempotency_keys FROM PUBLIC"},
		{"open_to_public", "GRANT SELECT (response_body) ON guard.idempotency_keys TO PUBLIC",
			"REVOKE ALL ON guard.idempotency_keys FROM PUBLIC"},
		{"not_purged", "SELECT guard.once('s', 'k', '1 day'); UPDATE guard.idempotency_keys SET " + longAgo,
			"SELECT guard.purge_expired()"},
		{"notes_overdue", `SELECT guard.open_request_with_note('s', 'k', 'RUN', sha256(''), p_note => '{}');
			UPDATE guard.idempotency_keys SET ` + pgtest.Backdate("4 hours", "deadline"),
			"SELECT guard.settle_doubt('s', 'k', NULL, 'paid', 200, NULL, '')"},
	} {
		if pgtest.OnCitus() && strings.HasPrefix(test.damage, "GRANT SELECT (") {
			continue // Citus has no grants on columns.
		}
		pgtest.RunScript(t, owner, test.damage)
		require.Equal(t, []string{test.code}, rows(t, app, "SELECT code"+problems))
		if test.repair == "" {
			_, test.repair, _ = strings.Cut(rows(t, app, "SELECT remedy"+problems)[0], ": ")
		}
		run(t, owner, test.repair)
		require.Empty(t, rows(t, app, "SELECT problem"+problems))
	}
}

var longAgo = pgtest.Backdate("40 days", "created_at", "locked_at", "lease_until", "completed_at", "expires_at")

func TestTheCheckForOverdueNotesReadsFewKeys(t *testing.T) {
	t.Parallel()
	if pgtest.OnCitus() {
		t.Skip("the coordinator does not count the workers' pages")
	}
	conn := pgtest.Unused(t).Conn(t)
	fill(t, conn, 30_000)
	const problem = "SELECT problem FROM guard.check_installation() WHERE code = 'notes_overdue'"
	for _, test := range []struct{ keys, count string }{{"key = 'k1'", "(1)"}, {"key > 'k7'", "(1000 or more)"}} {
		run(t, conn, "UPDATE guard.idempotency_keys SET note = '{}', deadline = '2020-01-01' WHERE "+test.keys)
		require.Contains(t, rows(t, conn, problem)[0], test.count)
		require.Less(t, pgtest.Pages(t, conn, "SELECT guard.count_overdue_notes(1000)"), 100)
	}
	require.Equal(t, []string{"3333"}, rows(t, conn, "SELECT notes_overdue::text FROM guard.count_doubts()"))
}

func TestPurgeExpiredWorksInBatches(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner, app := db.Conn(t), db.AppConn(t)
	run(t, app, "SELECT guard.once('s', n::text, '1 day') FROM generate_series(0, 1001) AS n")
	run(t, app, "SELECT guard.claim('s', 'in doubt', 'POST /', sha256(''), p_ttl => '30 days')")
	run(t, owner, "UPDATE guard.idempotency_keys SET "+longAgo+" WHERE key <> '0'")
	for _, deleted := range []string{"1000", "1", "0"} {
		require.Equal(t, []string{deleted}, rows(t, app, "SELECT guard.purge_expired()::text"))
	}
	require.Equal(t, []string{"0", "in doubt"}, rows(t, owner, "SELECT key FROM guard.idempotency_keys ORDER BY 1"))
}

func TestGrantAccessRejectsBadArguments(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	for arguments, message := range map[string]string{
		"'public'": "role public does not exist", "NULL": "does not exist", "user, 'all'": "p_access must be",
	} {
		_, err := conn.Exec(t.Context(), "SELECT guard.grant_access("+arguments+")")
		require.ErrorContains(t, err, message)
	}
}

// A role that serves only webhooks needs no next_doubt, and a reconciler in SQL needs no settle_doubt_with_remark.
func TestNarrowGrantsOfAReconcilerAreNoError(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	const check = "SELECT severity FROM guard.check_installation('payonce_app') WHERE code LIKE '%grant%'"
	run(t, conn, "GRANT EXECUTE ON FUNCTION guard.lock_doubt, guard.settle_doubt TO payonce_app")
	require.Equal(t, []string{"warning"}, rows(t, conn, check))
	run(t, conn, "GRANT EXECUTE ON FUNCTION guard.settle_doubt_with_remark TO payonce_app")
	require.Empty(t, rows(t, conn, check))
}

func TestTheOldestExpiredKeyCostsFewPagesWithAnyStatistics(t *testing.T) {
	t.Parallel()
	const fillExpired = `
		INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, created_at, locked_at,
		                                    lease_until, completed_at, expires_at, response_status)
		SELECT 's', n, '/', sha256(''), 1, t, t, t, t, t, 200
		  FROM generate_series(1, 5000) AS n, LATERAL (SELECT now() - make_interval(days => 9, secs => n)) AS s (t)`
	const check = "SELECT 1 / count(*) FROM guard.check_installation() WHERE code = 'not_purged'"
	db := pgtest.Unused(t)
	owner := db.Conn(t)
	run(t, owner, "ALTER TABLE guard.idempotency_keys SET (autovacuum_enabled = off)")
	for _, statistics := range []string{"SELECT", "DELETE FROM guard.idempotency_keys; ANALYZE guard.idempotency_keys"} {
		run(t, owner, statistics)
		run(t, owner, fillExpired)
		conn := db.Conn(t)
		run(t, conn, check) // The first scan marks the index's dead entries.
		require.Less(t, pgtest.Pages(t, conn, check), 40, statistics)
		whole := pgtest.Pages(t, conn, "SELECT count(note) FROM guard.idempotency_keys")
		require.Less(t, pgtest.Pages(t, conn, "SELECT * FROM guard.stats()"), whole+40, "one pass counts the keys")
	}
}
