package guard_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// openNoted claims the key $1 as the manual's checkout does.
const openNoted = `guard.open_request_with_note('scope', $1, 'POST /', sha256(''), p_token => uuid_send(md5('')::uuid),
    p_recovers => true, p_transactional => true, p_lease_seconds => 7.5, p_schema => 'shop', p_note => '{"order": 1}')`

func TestRecommendedCallsStayOnTheFastPaths(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	run(t, conn, "BEGIN; SET LOCAL track_functions = 'pl'")
	defer run(t, conn, "ROLLBACK")
	require.Equal(t, []string{"completed"}, rows(t, conn,
		"SELECT guard.complete_request('scope', $1, fence::bigint, 201, '{}', '') FROM "+openNoted, "checkout"))
	require.Equal(t, []string{"replay"}, rows(t, conn, "SELECT outcome FROM "+openNoted, "checkout"))
	require.Equal(t, []string{"201"}, rows(t, conn, `SELECT f.status::text
		FROM guard.start_in_transaction('scope', 'pair', 'POST /', '', gen_random_uuid()), guard.finish(ticket, 201) AS f`))

	called := rows(t, conn, "SELECT funcname::text FROM pg_stat_xact_user_functions WHERE calls > 0")
	require.Subset(t, called, []string{"open_request_with_note", "complete_request"})
	for _, general := range []string{"claim_key", "close_request", "end_request", "hold", "parse_key", "parse_ticket"} {
		require.NotContains(t, called, general)
	}
}

// A key of 255 characters is too long for the fast path.
func TestFastPathStoresANoteAsTheRulesDo(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	const describe = `SELECT concat_ws(' ', note, app_schema, claim_token, has_effects, lookups, verdict,
		       due_at - locked_at, deadline - locked_at, expires_at - locked_at, created_at - locked_at)
		  FROM guard.idempotency_keys WHERE key = $1`
	want := `{"order": 1} shop \xd41d8cd98f00b204e9800998ecf8427e 00:00:07.5 00:01:15 1 day 00:00:00`
	for _, key := range []string{"short", strings.Repeat("k", 255)} {
		require.Equal(t, []string{"claimed"}, rows(t, conn, "SELECT outcome FROM "+openNoted, key))
		require.Equal(t, []string{want}, rows(t, conn, describe, key))
	}
}

// start prints its ticket by hand, and skips the parser for a plain header.
func TestATicketIsWhatJSONBPrints(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	const start = `SELECT (ticket = ticket::jsonb::text AND ticket::jsonb @> jsonb_build_object(
		       'scope', $1::text, 'key', guard.parse_key($2), 'target', $1::text, 'schema', nullif($1, 'plain')))::text
		  FROM guard.start_in_transaction($1, $2, $1, '', gen_random_uuid(), p_lease_seconds => 0.001,
		                                  p_ttl_seconds => 315360000, p_schema => nullif($1, 'plain'))`
	for _, text := range []string{"plain", `a"b\c`, "商户\t\n", "%s %1$s 50%", `", "fence": "1`} {
		for _, header := range []string{"A-z_0:9.", strings.Repeat("k", 255), `"quoted"`, `a\b"%s`, "a b"} {
			require.Equal(t, []string{"true"}, rows(t, conn, start, text, header), "%q, %q", text, header)
		}
	}
}
