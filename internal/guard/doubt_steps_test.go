package guard_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

const (
	purgeAll   = "deleted FROM guard.purge_batch(100, '-infinity', '30 days')"
	listDrops  = "reason, request_hash = sha256('body') FROM guard.dropped_doubts"
	openOther  = "guard.open_request_with_note('scope', 'key', 'POST /v1/charges', sha256('other')"
	downstream = "guard.downstream_key('scope', 'key', 'POST /v1/charges', sha256('body'))"
)

func TestRenewalSteps(t *testing.T) {
	t.Parallel()
	const retry = "open_key('key', 'transactional')"
	renew := step{"guard.renew_request('scope', 'key', fence()::text, 86400)", "t"}
	leaseIs := func(want string) step { return step{"lease_until - locked_at" + fromKeys, want} }
	takeOver := step{retry, "claimed recovered"}
	runSteps(t, map[string][]step{
		"every report honors a renewal": {
			{"open_noted()", ""}, snapshot, renew, unchanged, elapse("1 hour"),
			{"key_state(), guard.is_held('scope', 'key')", "held t"}, {"held, in_doubt FROM guard.stats()", "1 0"},
			{"state FROM guard.operator_list(p_state => 'held')", "held"},
			{"state FROM guard.operator_list('scope', p_state => 'in_doubt')", "no rows"},
			{"outcome FROM guard.operator_take('scope', 'key', 'release', 'Ann', 'checked')", "held"},
			{"key FROM guard.next_doubt()", "no rows"}, {"outcome, in_doubt FROM " + openOther + ")", "mismatch f"},
			{"guard.abandon('scope', 'key', fence())", "t"}, renew,
			{"key_state(), guard.is_held('scope', 'key')", "in_doubt f"}, {"held, in_doubt FROM guard.stats()", "0 1"},
			{"state FROM guard.operator_list(p_state => 'in_doubt')", "in_doubt"}, {"key FROM guard.next_doubt()", "key"},
		},
		"the purge spares a renewed key, and deletes old renewals": {
			{retry, ""}, elapse("40 days"), renew, {purgeAll, "0"}, {"outcome FROM " + openOther + ")", "mismatch"},
			elapse("2 days"), {purgeAll, "1"}, {"count(*) FROM guard.renewals", "0"},
		},
		"a takeover doubles a lapsed lease, up to ten leases": {
			{retry, "claimed"}, elapse("1 hour"), takeOver, leaseIs("00:02:00"), elapse("1 hour"), takeOver,
			elapse("1 hour"), takeOver, leaseIs("00:08:00"), elapse("1 hour"), takeOver, leaseIs("00:10:00"),
			elapse("5 minutes"), {"guard.abandon('scope', 'key', fence())", "t"}, takeOver, leaseIs("00:01:00"),
			elapse("1 hour"), {"open_key('key', 'transactional recovers')", "claimed recovered"}, leaseIs("00:01:00"),
		},
		"invalid arguments": {
			{"guard.renew_request('scope', 'key', '1', 0)", "IK005"}, {"guard.renew_request('scope', 'key', '1', 'NaN')", "IK005"},
			{"guard.renew_request('scope', 'key', NULL, 1)", "IK007"}, {"guard.renew_request('', 'key', '1', 1)", "IK001"},
		},
	})
}

func TestASerializationFailureIsNoRenewal(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	retry, writer, purge := db.Conn(t), db.Conn(t), db.Conn(t)
	const (
		begin = "BEGIN ISOLATION LEVEL SERIALIZABLE; "
		claim = "SELECT outcome::text FROM guard.claim('s', 'k', '/', sha256(''), p_recovers => true)"
	)
	run(t, retry, "CREATE TABLE public.stock (items int)")
	run(t, retry, claim)
	run(t, retry, "UPDATE guard.idempotency_keys SET lease_until = now() - interval '1 hour'")
	// The retry reads what one transaction writes, and then writes what another has read.
	run(t, retry, begin+"TABLE public.stock")
	run(t, writer, begin+"INSERT INTO public.stock VALUES (1); COMMIT")
	run(t, purge, begin+"TABLE guard.renewals")
	var outcome string
	err := retry.QueryRow(t.Context(), claim).Scan(&outcome)
	require.Empty(t, outcome, "nobody holds the key")
	requireSQLState(t, err, "40001", "")

	run(t, retry, "ROLLBACK; "+begin)
	require.Equal(t, []string{"claimed"}, rows(t, retry, claim))
}

func TestCompleteRequestSteps(t *testing.T) {
	t.Parallel()
	complete := func(arguments, want string) step {
		return step{"guard.complete_request('scope', 'key', " + arguments + ")", want}
	}
	open := step{"open_noted()", ""}
	runSteps(t, map[string][]step{
		"a repeated call changes nothing": {
			open, complete("fence(), 201, '{}', 'a'", "completed"), {"response_status, note IS NULL" + fromKeys, "201 t"},
			snapshot, complete("fence(), 200, '{}', 'b', true", "completed"), unchanged,
		},
		"a lost claim stores nothing": {
			complete("1, 201, '{}', 'a'", "conflict"), open, snapshot,
			complete("fence() - 1, 201, '{}', 'a'", "conflict"), complete("fence() - 1, 201, '{}', 'a', true", "IK019"),
			unchanged, complete("fence(), 201, '{}', 'a'", "completed"), complete("fence() - 1, 201, '{}', 'a'", "conflict"),
		},
		"a body that was too large": {
			open, complete("fence(), 201, '{}', NULL", "completed"), {"response_status" + fromKeys, "409"},
		},
		"invalid arguments": {
			open, snapshot, complete("NULL, 201, '{}', 'a'", "IK007"), complete("fence(), 99, '{}', 'a'", "IK008"),
			complete("fence(), 201, '[]', 'a'", "IK009"), unchanged,
		},
	})
}

func TestDoubtSteps(t *testing.T) {
	t.Parallel()
	const (
		allButExpiry = "(to_jsonb(k) - 'expires_at')::text"
		describe     = "outcome, in_doubt, downstream_key = " + downstream +
			", round((date_part('epoch', now()) - first_attempt_at) / 86400) FROM "
	)
	open := step{"open_key()", "claimed"}
	runSteps(t, map[string][]step{
		"a refusal only extends the TTL, and describes the first attempt": {
			open, elapse("2 days"), {"remember(" + allButExpiry + ")" + fromKeys, ""},
			{describe + openOther + ")", "in_doubt t t 2"}, {describe + openOther + ")", "mismatch t t 2"},
			{"open_key()", "in_doubt recovered"}, {allButExpiry + " = recall(), expires_at > now()" + fromKeys, "t t"},
		},
		"a late retry keeps the first attempt's time and downstream key": {
			open, elapse("2 days"), {describe + openOther + ", sha256('body'), p_recovers => true)", "claimed f t 2"},
			{listDrops, "no rows"},
		},
		"purged doubt leaves a record for 90 days": {
			open, elapse("32 days"), {purgeAll, "1"}, elapse("89 days"), {purgeAll, "0"}, {listDrops, "purged t"},
			elapse("2 days"), {purgeAll, "0"}, {listDrops, "no rows"},
		},
		"overwritten doubt leaves a record": {
			open, elapse("2 days"), {"outcome FROM " + openOther + ", NULL, decode(md5('token'), 'hex'), true)", "claimed"},
			{listDrops, "overwritten t"}, {"cancel('key')", "false held"},
		},
		"a retry's failure leaves a record": {
			{"open_key('a'), open_key('b'), open_key('c')", ""}, elapse("1 hour"),
			{"open_key(k, 'transactional') FROM unnest('{a,b,c,d}'::text[]) AS k", ""},
			{"close_key('a', fence('a'), 409, 'by_status', 'ended', 'recovered')", "completed completed"},
			{"close_key('b', fence('b'), 500, 'by_status', 'ended', 'recovered')", "released absent"},
			{"close_key('c', fence('c'), 201, 'by_status', 'open', 'recovered')", "completed completed"},
			{"close_key('d', fence('d'), 409, 'by_status', 'ended')", "completed completed"},
			{"key, reason FROM guard.dropped_doubts ORDER BY 1", "a covered, b covered"},
		},
		"an operator's decision names its attempt": {
			open, {"remember(fence())", ""}, elapse("1 hour"), {"open_key('key', 'recovers')", ""}, elapse("1 hour"),
			{"outcome FROM guard.operator_take_attempt('scope', 'key', recall()::bigint, 'release', 'Ann', 'checked')", "stale"},
			{"outcome FROM guard.operator_take_attempt('scope', 'key', fence(), 'release', 'Ann', 'checked')", "taken"},
			{"outcome FROM guard.operator_take_attempt('scope', 'none', 1, 'release', 'Ann', 'checked')", "gone"},
		},
	})
}

// TestNoteSteps covers what the model of notes in package guardmodel leaves out: older callers, operators, tenants and
// invalid arguments.
func TestNoteSteps(t *testing.T) {
	t.Parallel()
	const request = "('scope', 'key', 'POST /v1/charges', sha256('body')"
	open, handOut := step{"open_noted()", "claimed"}, step{"remember(ticket) <> '' FROM guard.next_doubt()", "t"}
	runSteps(t, map[string][]step{
		"older callers obey the note": {
			open, elapse("1 hour"), {"words(claim())", "conflict retry"},
			{"outcome FROM guard.enter_request" + request + ")", "in_doubt"},
			{"open_key('key', 'transactional')", "in_doubt recovered"}, {"open_key('key', 'recovers')", "claimed recovered"},
			{"guard.release('scope', 'key', fence())", "f"}, {"cancel('key')", "true in_doubt"},
			elapse("400 days"), {"words(claim('key', 'another body'))", "mismatch"}, {purgeAll, "0"},
		},
		"a stored decline does not expire before it is reconciled": {
			open, {"close_key('key', fence(), 402, 'by_status', 'ended')", ""}, elapse("400 days"),
			{purgeAll, "0"}, {"open_key(), key_state()", "replay completed"},
			{"expired, oldest_expired_at FROM guard.stats()", "0 null"}, {"state FROM guard.operator_list()", "completed"},
			handOut, {"settle('unpaid', 409)", "settled"}, elapse("29 days"), {"(claim()).response_status", "402"},
			elapse("2 days"), {purgeAll, "1"},
		},
		"a refused retry adds its note, and the first note stays": {
			{"open_key('key', 'transactional')", ""}, elapse("25 hours"), {"open_noted('recovers')", "in_doubt check"},
			{`open_noted('recovers', '{"order": 2}')`, "in_doubt check"},
			{"note, downstream_key = " + downstream + " FROM guard.next_doubt()", `{"order": 1} t`},
		},
		"a claim that never ran is cancelled": {open, {"cancel('key')", "true absent"}},
		"after lost commits, a new key may have run": {
			{"guard.mark_loss(clock_timestamp())", ""}, {"open_noted()", "claimed check"},
		},
		"a reconciler gets only its own keys": {
			{`open_noted('', '{"kind": "payout"}', 'key', 'acme')`, ""}, elapse("2 hours"),
			{"key FROM guard.next_doubt()", "no rows"}, {"key FROM guard.next_doubt('{}', NULL)", "no rows"},
			{`key FROM guard.next_doubt('{"kind": "checkout"}', 'acme')`, "no rows"},
			{`remember(ticket) <> '' FROM guard.next_doubt('{"kind": "payout"}', 'acme')`, "t"},
			{"outcome, note FROM guard.lock_doubt('scope', 'key', recall())", "other_schema null"},
			{"outcome FROM guard.lock_doubt('scope', 'key', NULL, NULL)", "other_schema"},
			{"settle('paid', 201), settle('paid', 201, NULL)", "other_schema other_schema"},
			{"outcome FROM guard.lock_doubt('scope', 'key', recall(), 'acme')", "locked"},
		},
		"a webhook does not end a hand-out's pause": {
			open, elapse("2 days"), handOut, {"settle('paid', 201, NULL), settle('paid', 201)", "settled stale"},
			{"key FROM guard.next_doubt()", "no rows"}, elapse("1 minute"), handOut,
		},
		"an operator can release a key": {
			open, elapse("1 hour"), handOut, {"guard.operator_take('scope', 'key', 'release', 'Ann', 'checked')", ""},
			{"guard.release('scope', 'key', fence())", "t"}, {"settle('paid', 201)", "stale"},
		},
		"a key that an operator resolved is still reconciled": {
			open, elapse("1 hour"), {"guard.operator_take('scope', 'key', 'resolve', 'Ann', 'checked')", ""},
			{"complete(fence())", ""}, handOut, {"status FROM guard.lock_doubt('scope', 'key', recall())", "201"},
		},
		"an erased note leaves its key in doubt": {
			open, {"guard.operator_erase_note('scope', 'key', 'Ann', 'asked')", "IK014"}, elapse("1 hour"),
			{"guard.operator_erase_note('scope', 'key', 'Ann', 'asked')", "t"},
			{"guard.operator_erase_note('scope', 'key', 'Ann', 'asked')", "f"}, {"note" + fromKeys, "null"},
			{"action FROM guard.operator_history('scope', 'key')", "erase_note"},
			{"open_key('key', 'transactional')", "in_doubt recovered"},
		},
		"invalid arguments": {
			{"open_noted('', '{')", "IK020"}, {"open_noted('', '[]')", "IK020"}, {"open_noted('', '')", "IK020"},
			{`open_noted('', '{"a": "\u0000"}')`, "IK020"}, {`open_noted('', '{"a": 1e100000}')`, "IK020"},
			{`open_noted('', '{"a": "' || repeat('é', 1020) || '"}')`, "IK020"}, {"key_state()", "absent"},
			{`open_noted('', '{"a":"' || repeat('é', 1020) || '"}')`, "claimed"},
			{"settle('unpaid', 402, NULL)", "IK021"}, {"settle('unknown', 402, '1:final')", "IK021"},
			{"settle('paid', 201, '')", "IK021"}, {"settle('paid', NULL, NULL)", "IK008"},
			{"guard.next_doubt('kind')", "IK020"}, {"guard.reference('a', '')", "IK021"}, {"guard.reference(NULL, 'a')", "IK021"},
		},
	})
}

func TestRemarkSteps(t *testing.T) {
	t.Parallel()
	route, day := step{"open_noted()", "claimed"}, elapse("2 days")
	job := step{"guard.open_request_with_note('scope', 'key', 'RUN', sha256('body'), p_note => '{}')", ""}
	webhook := step{"settle('paid', 409, NULL)", "settled"}
	handOut := step{"remember(ticket) <> '' FROM guard.next_doubt()", "t"}
	give := func(verdict, want string) step {
		return step{"concat_ws(' ', outcome, nullif(remark, '')) FROM guard.settle_doubt_with_remark(" +
			"'scope', 'key', recall(), '" + verdict + "', 200, NULL, '')", want}
	}
	soon := elapse("20 minutes")
	runSteps(t, map[string][]step{
		"a job's unpaid result, once": {
			job, soon, handOut, give("unpaid", "too_early"), give("closed", "settled job_unpaid"),
			give("closed", "stale"), day, handOut, give("unpaid", "settled"),
		},
		"a job's paid result": {job, soon, handOut, give("paid", "settled")},
		"a route's decline, whatever its status": {
			route, soon, handOut, give("closed", "settled"), day, handOut, give("unpaid", "settled"),
		},
		"a stored decline": {
			route, {"close_key('key', fence(), 402, 'by_status', 'ended')", ""}, day, handOut,
			give("unpaid", "settled"),
		},
		"a stored success, once": {
			job, {"complete(fence())", ""}, soon, handOut, give("unpaid", "too_early"), elapse("2 hours"), handOut,
			give("unpaid", "settled contradicted"), day, handOut, give("unpaid", "settled"),
		},
		"a paid verdict with a decline": {route, webhook, day, handOut, give("closed", "settled contradicted")},
		"a late charge that the look-up misses": {
			route, soon, handOut, give("closed", "settled"), webhook, day, handOut,
			give("unpaid", "settled contradicted"),
		},
	})
}

// The packages test their own formula against the same file.
func TestReferences(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("../../clients/testdata/references.json")
	require.NoError(t, err)
	var examples []map[string]string
	require.NoError(t, json.Unmarshal(file, &examples))
	require.NotEmpty(t, examples)
	conn := pgtest.New(t).AppConn(t)
	for _, e := range examples {
		require.Equal(t, []string{e["reference"]}, rows(t, conn, "SELECT guard.reference($1, $2)", e["downstream_key"], e["step"]))
	}
}
