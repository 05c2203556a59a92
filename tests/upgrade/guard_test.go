//go:build slow

package upgrade

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

// Notes, renewals and tickets of a release keep their meaning. The dump contains the release's functions, so the work
// before the migration runs on them.
func TestGuardWorkInFlight(t *testing.T) {
	withNotes := slices.DeleteFunc(slices.Clone(Releases), func(r Release) bool { return r.Schema < 29 })
	forEachRelease(t, withNotes, func(t *testing.T, release Release) {
		db := pgtest.Empty(t)
		require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
		conn := db.Conn(t)
		query := func(sql string) string {
			t.Helper()
			rows := queryStrings(t, conn, "SELECT "+sql)
			require.Len(t, rows, 1, sql)
			return rows[0]
		}
		retry := func(key string) string {
			t.Helper()
			return query(`concat_ws(' ', outcome, nullif(status, 0), encode(body, 'escape'))
				FROM guard.open_request_with_note('app', '` + key + `', 'POST /', sha256(''))`)
		}
		const listReferences = `SELECT guard.reference(d.downstream_key, 'charge')
			FROM guard.idempotency_keys AS k, guard.lock_doubt(k.scope, k.key) AS d WHERE k.note IS NOT NULL`
		references := queryStrings(t, conn, listReferences)
		require.NotEmpty(t, references)
		handOut := query(`ticket FROM guard.next_doubt('{"order": "noted"}')`)
		var ticket string
		const start = "CALL guard.start('app', 'started', 'POST /', '', gen_random_uuid(), p_lease_seconds => 3600)"
		require.NoError(t, conn.QueryRow(t.Context(), start).Scan(&ticket, nil, nil, nil, nil, nil))

		require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))

		require.ElementsMatch(t, references, queryStrings(t, conn, listReferences))
		for key, want := range map[string]string{
			"renewed": "conflict", "abandoned": "in_doubt", "noted": "in_doubt", "erased": "in_doubt",
			"paid": "replay 201 paid", "final": "replay 201 final", "unpaid": "replay 402 unpaid",
			"closed": "replay 402 closed", "declined": "replay 402 ended",
		} {
			require.Equal(t, want, retry(key), key)
		}
		verdict := query("guard.settle_doubt('app', 'noted', '" + handOut + "', 'paid', 201, '{}', 'found')")
		require.Equal(t, "settled", verdict)
		require.Equal(t, "replay 201 found", retry("noted"))
		for _, key := range []string{"declined", "handed-out"} {
			require.Equal(t, key, query(`key FROM guard.next_doubt('{"order": "`+key+`"}')`))
		}
		require.Equal(t, "201", query("status::text FROM guard.finish($t$"+ticket+"$t$, 201, 'made')"))
		var replay string
		require.NoError(t, conn.QueryRow(t.Context(), start).Scan(nil, nil, nil, nil, nil, &replay))
		require.Equal(t, "made", replay)
	})
}

// The dump contains the release's functions, so they store the two new keys.
func TestKeysOfEveryRelease(t *testing.T) {
	forEachRelease(t, Releases, func(t *testing.T, release Release) {
		db := pgtest.Empty(t)
		require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
		conn := db.Conn(t)
		pgtest.RunScript(t, conn, `
			SELECT guard.complete('app', 'ended', fence, 201, '{}', 'made')
			  FROM guard.claim('app', 'ended', 'POST /', sha256(''));
			SELECT guard.abandon('app', 'unclear', fence) FROM guard.claim('app', 'unclear', 'POST /', sha256(''))`)
		const completed = ` FROM (SELECT * FROM guard.idempotency_keys
			WHERE completed_at IS NOT NULL AND expires_at > now() + interval '1 hour' OFFSET 0) AS k`
		want := queryStrings(t, conn, "SELECT (k.key, 'replay', k.response_status, k.response_body)::text"+completed)
		require.Greater(t, len(want), 20)

		require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))

		require.ElementsMatch(t, want, queryStrings(t, conn,
			"SELECT (k.key, c.outcome, c.response_status, c.response_body)::text"+completed+
				", guard.claim(k.scope, k.key, k.request_path, k.request_hash) AS c"))
		for key, want := range map[string]struct {
			status int
			text   string
		}{"ended": {201, "made"}, "unclear": {409, "outcome_unknown"}} {
			var status int
			var body string
			const start = "CALL guard.start('app', $1, 'POST /', '', gen_random_uuid())"
			require.NoError(t, conn.QueryRow(t.Context(), start, key).Scan(nil, nil, nil, &status, nil, &body), key)
			require.Equal(t, want.status, status, key)
			require.Contains(t, body, want.text, key)
		}
	})
}

// Release 0.8.0 stored the header "7,7" as the key "7". A retry after the upgrade must find that key.
func TestShortRepeatedKeyOfARelease(t *testing.T) {
	shortened := slices.DeleteFunc(slices.Clone(Releases), func(r Release) bool { return r.Schema != 32 })
	forEachRelease(t, shortened, func(t *testing.T, release Release) {
		db := pgtest.Empty(t)
		require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
		require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
		conn := db.Conn(t)
		for header, want := range map[string]string{"7,7": "seven", "7": "seven", "8,8": "outcome_unknown"} {
			var body string
			const start = "CALL guard.start('app', $1, 'POST /', '', gen_random_uuid())"
			require.NoError(t, conn.QueryRow(t.Context(), start, header).Scan(nil, nil, nil, nil, nil, &body), header)
			require.Contains(t, body, want, header)
		}
	})
}
