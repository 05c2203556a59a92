package guard_test

import (
	"strings"
	"testing"
)

// TestKeyFunctions covers what the model-based tests in package guardmodel do not: the exact contents of a key's row,
// and the SQL functions that are not modelled.
func TestKeyFunctions(t *testing.T) {
	t.Parallel()
	const (
		periods  = "lease_until - locked_at, expires_at - locked_at, "
		request  = "('scope', 'key', 'POST /', sha256('')"
		response = "num_nulls(completed_at, response_status, response_headers, response_body)"
	)
	claim, complete := step{"claim()", ""}, step{"complete(fence())", ""}
	mismatches := step{"words(claim(p_body => 'other')), words(claim(p_path => 'PUT /v1/charges')), words(claim('key', 'other', 'PUT /'))", "mismatch mismatch mismatch"}
	claimFor := func(ttl string) string {
		return "words(guard.claim('scope', 'key', 'POST /', sha256(''), p_ttl => '" + ttl + "'))"
	}
	cases := map[string][]step{
		"claim": {
			claim,
			{periods + "created_at = locked_at, locked_at BETWEEN now() AND clock_timestamp(), " + response + fromKeys, "00:01:00 1 day t t 4"},
			snapshot, {"(claim()).retry_after_ms", "1000"}, mismatches, unchanged,
			elapse("61 seconds"), snapshot, mismatches, unchanged,
			{"words(claim())", "claimed fence recovered"},
			{periods + "locked_at > now(), created_at < now()" + fromKeys, "00:01:00 1 day t t"},
			complete,
			{"completed_at BETWEEN now() AND clock_timestamp(), expires_at - completed_at" + fromKeys, "t 1 day"},
			elapse("23 hours 59 minutes"), snapshot, {"(claim()).outcome", "replay"}, mismatches, unchanged,
			elapse("2 minutes"),
			{"words(claim('key', 'other', 'PUT /'))", "claimed fence"},
			{"request_path, request_hash = sha256('other'), created_at > now(), " + response + fromKeys, "PUT / t t 4"},
			elapse("25 hours"),
			{"words(claim())", "claimed fence recovered"},
			{"created_at > now()" + fromKeys, "t"},
		},
		"a key in doubt is claimed only by a caller that recovers": {
			{"words(guard.claim" + request + "))", "claimed fence"},
			{"(guard.claim" + request + ")).outcome", "conflict"},
			elapse("61 seconds"), snapshot, {"guard.claim" + request + ")", "IK022"}, unchanged,
			{"remember(fence())", ""},
			{"words(guard.claim" + request + ", p_recovers => false))", "in_doubt"},
			{"guard.hold('scope', 'key', recall()::bigint)", "t"}, elapse("2 days"),
			{"guard.claim('scope', 'key', 'POST /', sha256('other'))", "IK022"},
			{"words(guard.claim" + request + ", p_recovers => true))", "claimed fence recovered"}, complete,
			{"(guard.claim" + request + ")).outcome", "replay"}, elapse("2 days"),
			{"words(guard.claim" + request + "))", "claimed fence"},
		},
		"a key is its exact text": {
			{`DISTINCT words(claim(k)) FROM unnest(ARRAY['key', 'KEY', 'key ', ' key', 'ｋｅｙ', '''; --', U&'e\0301', U&'\00E9']) AS k`, "claimed fence"},
		},
		"the TTL counts hours, also where the clocks change": {
			{"set_config('TimeZone', format('AAA0BBB,J%s/0,J%s/0', (d + 10) % 365 + 1, (d + 200) % 365 + 1), true) FROM CAST(extract(doy FROM now()) AS int) AS d", ""},
			{"now() + interval '30 days' <> now() + interval '720 hours'", "t"},
			{claimFor("720 hours"), ""}, complete,
			{"expires_at - completed_at" + fromKeys, "30 days"},
		},
		"FF-16 FF-32 any response is replayed as it was": {
			{`DISTINCT (guard.complete('scope', md5(b), c.fence, 200, NULL, b)).response_body = b, (claim(md5(b))).response_body = b
				FROM unnest(ARRAY['\x00', '\xfffec0af', '\x1f8b0800000000000003030000000000000000', '{"e": 1E400, "z": 1.0}',
					'{"a": "\\u0000"}', 'success', repeat('0123456789abcdef', 65536)::bytea]) AS b, claim(md5(b)) AS c`, "t t"},
			{"words(guard.complete('scope', 'key', fence, 204, NULL, NULL)), words(claim()) FROM claim()", "completed fence 204 {}  replay 204 {} "},
			{
				`words(guard.complete('scope', 'h', fence, 100, '{"X": "é\"", "x": [1]}', 'b')), words(claim('h')) FROM claim('h')`,
				`completed fence 100 {"X": "é\"", "x": [1]} b replay 100 {"X": "é\"", "x": [1]} b`,
			},
		},
		"abandon": {
			claim, {"guard.abandon('scope', 'key', fence())", "t"},
			{"lease_until BETWEEN now() AND clock_timestamp(), expires_at - locked_at, completed_at" + fromKeys, "t 1 day null"},
			{"remember(lease_until)" + fromKeys, ""}, {"guard.abandon('scope', 'key', fence())", "t"}, {"lease_until::text = recall()" + fromKeys, "t"},
			elapse("30 hours"),
			{"remember(lease_until)" + fromKeys, ""}, {"guard.abandon('scope', 'key', fence())", "t"}, {"lease_until::text = recall()" + fromKeys, "t"},
		},
		"extend": {
			claim, elapse("50 seconds"), {"guard.extend('scope', 'key', fence(), '60 seconds')", "t"},
			{"lease_until - interval '60 seconds' BETWEEN now() AND clock_timestamp(), expires_at - locked_at" + fromKeys, "t 1 day"},
			{"guard.extend('scope', 'key', fence(), '1 second')", "t"},
			{"lease_until <= clock_timestamp() + interval '1 second'" + fromKeys, "t"},
		},
		"hold and holder_row": {
			{"guard.holder_row('scope', 'key', 1)", "(0,0)"}, {"count(*)" + fromKeys, "0"},
			claim, {"remember(k)" + fromKeys, ""},
			{"guard.hold('scope', 'key', fence())", "t"}, {"k::text = recall()" + fromKeys, "t"},
			{"set_config('test.address', guard.holder_row('scope', 'key', fence())::text, true)", ""},
			{"ctid::text = current_setting('test.address'), k::text = recall()" + fromKeys, "t t"},
			{"guard.holder_row('scope', 'key', fence() - 1), guard.holder_row('another', 'key', fence())", "null (0,0)"},
			elapse("30 hours"),
			{"guard.hold('scope', 'key', fence()), guard.abandon('scope', 'key', fence()), guard.hold('scope', 'key', fence())", "t t t"},
			complete, {"guard.holder_row('scope', 'key', fence())", "null"}, {"count(*)" + fromKeys, "1"},
		},
		"FF-07 a stale completion writes nothing": {
			claim, elapse("61 seconds"), claim, snapshot, {"words(complete(fence() - 1))", "conflict retry"}, unchanged,
			elapse("61 seconds"), snapshot, {"words(complete(fence() - 1)), words(complete(fence() + 1))", "conflict retry conflict retry"}, unchanged,
			complete, snapshot, {"(complete(fence() - 1, 'stale')).outcome, (complete(fence(), 'again')).outcome", "replay replay"}, unchanged,
		},
		"is_held": {
			{"guard.is_held('scope', 'key')", "f"}, claim,
			{"guard.is_held('another', 'key'), guard.is_held(NULL, 'key'), guard.is_held('scope', NULL), guard.is_held('scope', '')", "f f f f"},
			elapse("50 seconds"), {"guard.is_held('scope', 'key')", "t"},
			elapse("11 seconds"), {"guard.is_held('scope', 'key')", "f"},
			claim, {"guard.is_held('scope', 'key')", "t"},
			complete, {"guard.is_held('scope', 'key')", "f"},
		},
		"once": {
			{"SAVEPOINT work; SELECT guard.once('scope', 'event'); ROLLBACK TO work", ""},
			{"guard.once('scope', 'event'), guard.once('scope', 'event'), guard.once('other', 'event')", "t f t"},
			elapse("1094 days"), {"guard.once('scope', 'event')", "f"},
			elapse("2 days"), {"guard.once('scope', 'event')", "t"},
			claim, {"guard.once('scope', 'key')", "IK015"},
		},
		"purge_batch takes the oldest first, from where the last batch ended": {
			{"complete(c.fence, 'done', k::text) FROM generate_series(1, 5) AS k, claim(k::text) AS c", ""}, elapse("30 hours"),
			{"UPDATE guard.idempotency_keys SET expires_at = expires_at + key::int * interval '1 second'", ""},
			{"remember(max(expires_at))" + fromKeys, ""},
			{`a.deleted, b.deleted, c.deleted, c.last::text = recall() FROM guard.purge_batch(2, '-infinity', '0') AS a,
				guard.purge_batch(2, a.last, '0') AS b, guard.purge_batch(2, b.last, '0') AS c`, "2 2 1 t"},
		},
		"retry_after_ms": {
			{"guard.retry_after_ms(unnest('{1 day,1 s,999.001 ms,300 ms,1 microsecond,0,-1 hour}'::interval[]))", "1000, 1000, 1000, 300, 1, 1, 1"},
		},
		"state": {{
			`guard.state(done, now() + lease::interval, now() + life::interval, now()) FROM (VALUES
				(NULL, '1 us', '12 h'), (NULL, '0', '12 h'), (NULL, '1 min', '-12 h'), (NULL, '-1 min', '-12 h'),
				(now() - interval '1 h', '1 min', '12 h'), (now() - interval '1 h', '-59 min', '1 us'),
				(now() - interval '1 h', '-59 min', '0'), (now() - interval '1 h', '1 min', '-30 min')) AS c (done, lease, life)`,
			"held, in_doubt, held, in_doubt, completed, completed, expired, expired",
		}},
	}
	for _, function := range []string{"guard.abandon(?)", "guard.extend(?, '1 hour')", "guard.hold(?)", "guard.release(?)"} {
		refuse := func(holder string) step { return step{strings.Replace(function, "?", holder, 1), "f"} }
		cases["FF-07 a refused "+function+" writes nothing"] = []step{
			claim, {"remember(fence()), guard.release('scope', 'key', fence())", ""}, refuse("'scope', 'key', recall()::bigint"),
			claim, elapse("61 seconds"), claim, snapshot,
			refuse("'scope', 'key', fence() - 1"), refuse("'scope', 'key', fence() + 1"),
			refuse("'another', 'key', fence()"), refuse("'scope', 'never claimed', 1"), unchanged,
			complete, snapshot, refuse("'scope', 'key', fence() - 1"), refuse("'scope', 'key', fence()"), unchanged,
		}
	}
	runSteps(t, cases)
}
