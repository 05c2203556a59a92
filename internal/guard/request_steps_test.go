package guard_test

import "testing"

// TestRequestFunctions covers the cases that TestAttempts in package guardmodel leaves out. Examples are a stale
// fencing token, and a retry that matches the stored key only by p_previous_hash.
func TestRequestFunctions(t *testing.T) {
	t.Parallel()
	const (
		a          = "('scope', 'key', 'POST /', sha256('a')"
		b          = "('scope', 'key', 'POST /', sha256('b')"
		downstream = "424f70cc-9d25-8e8c-825a-d63af0cc1b25" // It must never change.
	)
	claim, complete, stall := step{"claim()", ""}, step{"complete(fence())", ""}, elapse("2 minutes")
	runSteps(t, map[string][]step{
		"open_request after an attempt that did not finish": {
			{"downstream_key FROM guard.open_request" + a + ")", downstream},
			{"downstream_key <> '" + downstream + "' FROM guard.open_request('scop', 'ekey', 'POST /', sha256('a'))", "t"},
			{"outcome FROM guard.open_request" + b + ", sha256('a'))", "conflict"},
			{"remember(fence())", ""}, stall,
			{"outcome FROM guard.open_request" + a + ")", "in_doubt"}, {"guard.hold('scope', 'key', recall()::bigint)", "t"},
			{"recovered, downstream_key FROM guard.open_request" + a + ", p_recovers => true)", "t " + downstream},
			{"guard.hold('scope', 'key', recall()::bigint)", "f"}, elapse("2 days"),
			{"outcome FROM guard.open_request" + b + ")", "in_doubt"}, {"guard.hold('scope', 'key', recall()::bigint + 1)", "t"},
		},
		"close_request with a stale fencing token": {
			{"respond('408', (claim('408')).fence, 408, 'none', 'store 408')", "completed completed"},
			{"respond('403', (claim('403')).fence, 403)", "completed completed"},
			{"remember((claim()).fence)", ""}, stall, claim,
			{"respond('key', recall()::bigint, 201)", "conflict held"}, stall,
			{"respond('key', recall()::bigint, 201, 'open')", "conflict in_doubt"},
			{"respond('key', recall()::bigint, 201, 'ended')", "conflict in_doubt"},
			{"respond('key', recall()::bigint, 201)", "completed completed"},
			{"respond('key', recall()::bigint, 201, 'open')", "replay completed"},
			{"respond('key', recall()::bigint, 500)", "replay completed"},
			{"respond('key', fence(), 201, 'ended')", "completed completed"},
			{"respond('released', 1, 201)", "completed completed"},
			{"complete((claim('reused', 'another body')).fence, p_key => 'reused')", ""},
			{"respond('reused', 1, 201)", "conflict completed"},
		},
		"open_request": {
			{"outcome, status, headers, body, fence::bigint > 0, recovered, downstream_key, check_first FROM guard.open_request" + a + ")", "claimed 0 {} null t f " + downstream + " f"},
			{"lease_until - locked_at, expires_at - locked_at, created_at = locked_at" + fromKeys, "00:01:00 1 day t"},
			{"outcome FROM guard.open_request" + b + ", sha256('a'))", "conflict"}, complete,
			{"* FROM guard.open_request" + a + ")", `replay 201 {"Location": "/1"} \x646f6e65 0 f  f`},
			{`DISTINCT downstream_key = guard.downstream_key(left(n, 20), left(n, 20), guard.request_path(n), sha256('a'))
				FROM unnest(ARRAY['NULL', 'a "b", {c}\', '订单', repeat('x', 3000)]) AS n, guard.open_request(left(n, 20), left(n, 20), n, sha256('a'))`, "t"},
			{"guard.mark_loss(clock_timestamp())", ""},
			{"check_first, recovered FROM guard.open_request('scope', 'lost', 'POST /', sha256('a'), p_recovers => true)", "t f"},
			{"check_first FROM guard.open_request('scope', 'new', 'POST /', sha256('a'), p_transactional => true)", "f"},
		},
		"the shortcuts of open_request equal claim_key": {{
			`state, target, body, previous
			   FROM unnest('{absent,held,past its lease,past its TTL,completed,completed past its lease,completed past its TTL,empty response}'::text[]) AS state,
			        (VALUES ('POST /v1/charges', 'body'::bytea, NULL::bytea), ('POST /', 'body', NULL),
			                ('POST /v1/charges', 'other', NULL), ('POST /v1/charges', 'other', 'body')) AS r (target, body, previous)
			  WHERE (try_key(state, target, body, previous, false) = try_key(state, target, body, previous, true)) IS NOT TRUE`, "no rows",
		}},
		"request_path": {
			{"guard.request_path(p) = p FROM repeat('é', 2048) AS p", "t"},
			{`guard.request_path(p) = 'sha256:' || encode(sha256(convert_to(p, 'UTF8')), 'hex') FROM repeat('é\x', 683) AS p`, "t"},
		},
		"a recorded commit marks the key until it is completed and expires": {
			{"open_key(), remember(fence())", ""}, {"guard.record_commit('scope', 'key', recall())", "t"}, stall,
			{"open_key('key', 'transactional')", "in_doubt recovered"}, {"guard.hold_request('scope', 'key', recall())", "t"},
			{"open_key('key', 'transactional recovers'), key_state()", "claimed recovered held effects"}, elapse("2 days"),
			{"open_key('key', 'transactional')", "in_doubt recovered"},
			{"guard.operator_take('scope', 'key', 'resolve', 'Ann', 'checked')", ""}, {"key_state()", "held effects"},
			complete, elapse("4 days"), {"open_key('key', 'transactional'), key_state()", "claimed held"},
		},
		"record_commit, hold_request and extend_request": {
			{"remember((claim()).fence)", ""},
			{"guard.record_commit('scope', 'key', '1'), guard.hold_request('scope', 'key', '1'), guard.extend_request('scope', 'key', '1', 60)", "f f f"},
			{"guard.record_commit('scope', 'missing', recall()), key_state(), key_state('missing')", "f held absent"}, stall,
			{"guard.record_commit('scope', 'key', recall()), guard.record_commit('scope', 'key', recall())", "t t"},
			{"guard.extend_request('scope', 'key', recall(), 30.5), key_state()", "t held effects"},
			complete, {"guard.record_commit('scope', 'key', recall())", "f"},
		},
		"close_request": {
			{"close_key('a', (claim('a')).fence, 201, NULL, 'none')", "completed completed"},
			{"close_key('b', (claim('b')).fence, 504, 'by_status', 'none', 'recovers')", "abandoned held effects"},
			{"close_key('c', (claim('c')).fence, 408, 'by_status', 'none', 'recovers, store 408')", "completed completed"},
			{"close_key('d', (claim('d')).fence, 503, 'unknown', 'none', 'recovers')", "abandoned in_doubt effects"},
			{"close_key('e', (claim('e')).fence, 503, 'no_effect', 'none', 'recovers')", "released absent"},
			{"close_key('f', (claim('f')).fence, 200, 'no_effect', 'none', 'recovered')", "abandoned in_doubt"},
			{"close_key('g', (claim('g')).fence, 429, 'failure', 'none')", "completed completed"},
			{"close_key('h', (claim('h')).fence, 201, 'by_status', 'open', 'committed')", "completed completed effects"},
			{"close_key('i', (claim('i')).fence, 402, 'by_status', 'ended', 'committed')", "completed completed effects"},
			{"remember((claim()).fence)", ""}, stall, {"open_key('key', 'transactional')", "claimed recovered"},
			{"guard.record_commit('scope', 'key', recall())", "f"},
			{"close_key('key', recall()::bigint, 201, 'success', 'open')", "conflict held"},
			{"close_key('key', recall()::bigint, 500, 'by_status', 'ended')", "released held"},
			{"close_key('key', recall()::bigint, 500, 'unknown', 'ended')", "abandoned held"},
			{"close_key('key', fence(), 201, 'by_status', 'open')", "completed completed"},
			{"close_key('key', fence(), 201, 'by_status', 'ended')", "completed completed"},
			{"* FROM guard.close_request('scope', 'key', recall(), false, 'POST /v1/charges', sha256('body'), 200, '{}', 'late')", `replay 201 {"a": "b"} \x646f6e65`},
			{"guard.close_request('scope', 'large', (claim('large')).fence::text, false, 'POST /v1/charges', sha256('body'), 200, '{}', NULL)", ""},
			{"(claim('large')).response_status", "409"},
		},
		"cancel_request": {
			{"open_key(k) FROM unnest('{new,completed,expired,taken,claimed,operator,old}'::text[]) AS k", ""},
			{"complete(fence(k), p_key => k) FROM unnest('{completed,expired}'::text[]) AS k", ""},
			{"cancel('new', 'another')", "false held"}, {"cancel('new')", "true absent"}, {"cancel('new')", "false absent"},
			{"cancel('completed')", "false completed"}, stall,
			{"open_key('taken', 'recovers', 'second'), claim('claimed'), guard.operator_take('scope', 'operator', 'resolve', 'Ann', 'checked')", ""},
			{"cancel('taken')", "false held"}, {"cancel('claimed')", "false held"}, {"cancel('operator')", "false held"},
			{"cancel('taken', 'second')", "true in_doubt"}, elapse("2 days"),
			{"open_key('old', 'recovers', 'second'), open_key('expired', '', 'second')", ""},
			{"cancel('old', 'second')", "true in_doubt"}, {"cancel('expired', 'second')", "true absent"},
		},
		"open_requests": {
			{"open_keys('{b,a}'), open_key('single')", "1 claimed, 2 claimed claimed"},
			{"count(DISTINCT (request_path, request_hash, claim_token, has_effects, lease_until - locked_at, expires_at - locked_at, created_at - locked_at))" + fromKeys, "1"},
			{"complete(fence('a'), p_key => 'a')", ""}, stall, {"claim('held'), claim('other', 'another body')", ""},
			{"open_keys(ARRAY['a', 'new', 'b', 'held', 'other', 'new', '', NULL, repeat('k', 256)])", "1 replay 201 done, 2 claimed, 4 conflict, 5 mismatch, 6 conflict"},
			elapse("2 days"), {"open_keys('{a}')", "null"}, {"guard.mark_loss(clock_timestamp())", ""},
			{"open_keys('{c}', true)", "1 claimed check"}, {"open_keys('{c,d}', true)", "1 conflict, 2 claimed check"}, {"open_keys('{e}')", "1 claimed"},
			{"* FROM guard.open_requests('{s}', '{x,y}', '{/}', ARRAY[sha256('')], '{NULL}', '{f}', '{1}', '{1}')", "no rows"},
			{"* FROM guard.open_requests('{}', '{}', '{}', '{}', '{}', '{}', '{}', '{}')", "no rows"},
		},
		"close_requests stores only the valid results of lease holders, once": {
			{"claim(k) FROM unnest('{a,twice,stale,status,headers,body}'::text[]) AS k", ""},
			{`member FROM guard.close_requests(array_fill('scope'::text, '{8}'), '{a,stale,status,headers,body,missing,twice,twice}',
				ARRAY[fence('a'), 1, fence('status'), fence('headers'), fence('body'), 1, fence('twice'), fence('twice')]::text[],
				'{201,201,99,201,201,201,201,202}', ARRAY['{"a": "b"}', '{}', '{}', '[]', '{}', '{}', '{}', '{}'], '{done,x,x,x,NULL,x,x,x}')`, "1, 7"},
			{"words(claim('a'))", `replay 201 {"a": "b"} done`},
			{"count(*) FILTER (WHERE completed_at IS NULL), min(expires_at - completed_at) FILTER (WHERE key = 'a')" + fromKeys, "4 1 day"},
		},
	})
}
