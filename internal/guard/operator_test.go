package guard_test

import "testing"

func TestOperatorFunctions(t *testing.T) {
	t.Parallel()
	const (
		inspected = " FROM guard.inspect('scope', 'key') AS i"
		history   = "action, actor, reason, forced FROM guard.operator_history('scope', 'key')"
		take      = "outcome FROM guard.operator_take('scope', 'key', "
		forget    = "forgotten, unfinished FROM guard.operator_forget('scope', 'key', ' ann ', 'a secret')"
		list      = "key, state FROM guard.operator_list"
	)
	claim, complete := step{"claim()", ""}, step{"complete(fence())", ""}
	runSteps(t, map[string][]step{
		"inspect": {
			{"*" + inspected, "no rows"}, claim,
			{`i::text = (k.scope, k.key, 'held', k.request_path, k.request_hash, k.fence, NULL, NULL, NULL, k.locked_at, k.lease_until,
				k.completed_at, k.created_at, k.expires_at)::text` + inspected + ", guard.idempotency_keys AS k", "t"},
			{"i.* FROM (VALUES ('another', 'key'), (NULL, 'key'), ('scope', NULL), ('scope', '')) AS v (s, k), guard.inspect(s, k) AS i", "no rows"},
			elapse("61 seconds"), {"state" + inspected, "in_doubt"}, elapse("25 hours"), {"state" + inspected, "in_doubt"}, complete,
			{"state, response_status, response_headers, response_bytes, completed_at = (SELECT k.completed_at" + fromKeys + ")" + inspected, `completed 201 {"Location": "/1"} 4 t`},
			elapse("25 hours"), {"state" + inspected, "expired"},
		},
		"operator_take": {
			{take + "'release', 'ann', 'why')", "gone"}, claim, snapshot,
			{take + "'release', 'ann', 'why')", "held"}, {take + "'release', 'ann', 'why', NULL)", "held"}, unchanged,
			{"* FROM guard.operator_log", "no rows"}, {"remember(fence())", ""},
			{take + "'release', 'ann', 'first', true)", "taken"},
			{"fence() - recall()::bigint, guard.release('scope', 'key', recall()::bigint), words(claim())", "1 f conflict retry"},
			{"fence = fence() FROM guard.operator_log", "t"}, elapse("25 hours"),
			{take + "'resolve', ' bob ', 'second')", "taken"},
			{history, "release ann first t, resolve bob second f"},
			{"(complete(fence())).outcome", "completed"}, {"expires_at > clock_timestamp() + interval '23 hours'" + fromKeys, "t"},
			{take + "'release', 'ann', 'why', true)", "completed"}, {"words(claim())", `replay 201 {"Location": "/1"} done`},
		},
		"operator_forget and operator_history": {
			{history, "no rows"}, {forget, "0 0"}, claim, {forget, "0 1"}, elapse("2 minutes"), {forget, "0 1"},
			{take + "'resolve', 'bob', 'it was paid')", "taken"}, complete,
			{"complete((claim('second')).fence, p_key => 'second'), guard.once('other scope', 'key')", ""},
			{forget, "1 0"}, {history, "resolve bob it was paid f, forget ann a secret f"},
			{"words(claim()), key_state('second')", "claimed fence completed"},
			{"forgotten, unfinished FROM guard.operator_forget('scope', NULL, 'ann', 'why', true)", "1 1"},
			{"count(*) FROM guard.operator_history('scope', 'second')", "1"}, {"guard.once('other scope', 'key')", "f"},
		},
		"operator_search finds a key by its reference, also after its release": {
			claim, elapse("2 minutes"),
			{`remember(guard.reference(guard.downstream_key(scope, key, request_path, request_hash), 'pay'))` +
				fromKeys, ""},
			{"key FROM guard.operator_search(recall())", "no rows"},
			{"key, state FROM guard.operator_search(recall(), p_steps => '{pay}')", "key in_doubt"},
			{take + "'release', 'ann', 'why')", "taken"}, {"guard.release('scope', 'key', fence())", "t"},
			{"state, actor, reason FROM guard.operator_search(recall(), p_steps => '{pay}')", "released ann why"},
			{"state FROM guard.operator_find('scope')", "released"},
		},
		"operator_list": {
			{list + "()", "no rows"}, {"claim('b%1')", ""}, {"complete((claim('a1')).fence, 'done', 'a1')", ""},
			elapse("2 hours"), {"claim('a2')", ""}, {"claim('a3', p_scope => 'other')", ""},
			{list + "(p_scope => 'scope')", "a2 held, a1 completed, b%1 in_doubt"},
			{list + "(p_prefix => 'a')", "a3 held, a2 held, a1 completed"},
			{list + "(p_prefix => 'b%')", "b%1 in_doubt"},
			{list + "(p_prefix => '%')", "no rows"},
			{list + "(p_state => 'in_doubt')", "b%1 in_doubt"},
			{list + "(p_older_than => '1 hour')", "a1 completed, b%1 in_doubt"},
			{list + "(p_limit => 1)", "a3 held"},
			{list + "('scope', 'a', 'held', '1 hour')", "no rows"},
		},
		"stats": {
			{"* FROM guard.stats()", "0 0 0 0 0 null null null"},
			{"claim(k) FROM unnest('{doubt 1,doubt 2,done 1,done 2,done 3}'::text[]) AS k", ""},
			{"complete(fence(k), 'done', k) FROM unnest('{done 1,done 2}'::text[]) AS k", ""}, elapse("30 hours"),
			{"complete(fence('done 3'), 'done', 'done 3')", ""}, elapse("1 hour"), {"claim('held ' || n) FROM generate_series(1, 4) AS n", ""},
			{`total, held, in_doubt, completed, expired, oldest_expired_at = (SELECT min(expires_at)` + fromKeys + ` WHERE key LIKE 'done _'),
				oldest_lease_past_due = (SELECT min(lease_until)` + fromKeys + ` WHERE key LIKE 'doubt _') FROM guard.stats()`, "9 4 2 1 2 t t"},
		},
		"stats counts a key as in doubt while its next holder runs": {
			claim, {"in_doubt_since FROM guard.stats()", "null"}, elapse("2 minutes"), claim,
			{"held, in_doubt_since = created_at" + fromKeys + ", guard.stats()", "1 t"},
		},
	})
}

func TestFunctionsThatDescribeTheInstallation(t *testing.T) {
	t.Parallel()
	const (
		open   = "CREATE INDEX CONCURRENTLY idempotency_keys_open ON guard.idempotency_keys (created_at) WHERE response_status IS NULL"
		newest = `CREATE INDEX CONCURRENTLY idempotency_keys_newest ON guard.idempotency_keys (created_at, scope COLLATE "POSIX")`
	)
	intact, lost, recovered := step{"guard.detect_loss()", "null"}, step{"guard.detect_loss() IS NOT NULL", "t"}, step{"guard.mark_loss(NULL)", ""}
	restart := step{"UPDATE guard.continuity SET started_at = 'epoch'", ""}
	runSteps(t, map[string][]step{
		"detect_loss": {
			intact, {"DELETE FROM guard.continuity", ""},
			{"SAVEPOINT nested; SELECT remember(guard.detect_loss()); RELEASE nested", ""},
			{"recall()::timestamptz >= now(), guard.detect_loss()::text = recall()", "t t"},
			{"UPDATE guard.continuity SET stamp = stamp", ""}, {"guard.detect_loss() > recall()::timestamptz", "t"},
			recovered, restart, intact,
			{"UPDATE guard.continuity SET started_at = 'epoch', lineage = lineage || '2'", ""}, lost,
			{"ALTER TABLE guard.continuity SET LOGGED", ""}, recovered, intact, restart, lost,
		},
		"mark_loss and is_recovering": {
			{"guard.is_recovering()", "f"}, {"guard.mark_loss(now() - interval '2 days')", ""},
			{"guard.detect_loss() = now() - interval '2 days', guard.is_recovering(), guard.is_recovering('3 days')", "t f t"},
			recovered, intact,
		},
		"detect_platform": {
			{"guard.detect_platform()", "null"},
			{"SET LOCAL rds.extensions = 'bloom, rds_tools'", ""}, {"guard.detect_platform()", "null"},
			{"SET LOCAL neon.timeline_id = '4a1b0c'", ""}, {"guard.detect_platform()", "neon"},
			{"SET LOCAL rds.extensions = 'aurora_stat_utils, bloom'", ""}, {"guard.detect_platform()", "aurora"},
		},
		"get_lineage, also on a service that refuses WAL functions": {
			{"guard.get_lineage() = system_identifier || '/00000001' FROM pg_control_system()", "t"},
			{"ALTER FUNCTION guard.get_lineage() OWNER TO payonce_app; REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn() FROM PUBLIC", ""},
			{"guard.get_lineage() ~ '^[0-9]+/unknown$'", "t"},
		},
		"missing_indexes": {
			{"guard.missing_indexes()", "no rows"},
			{"DROP INDEX guard.idempotency_keys_open", ""}, {"guard.missing_indexes()", open},
			{"UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'guard.idempotency_keys_newest'::regclass", ""},
			{"guard.missing_indexes()", "DROP INDEX CONCURRENTLY guard.idempotency_keys_newest, " + newest + ", " + open},
		},
		"table_pages": {
			{"guard.table_pages()", "0"}, {"claim(k::text) FROM generate_series(1, 200) AS k", ""},
			{"guard.table_pages() - max((ctid::text::point)[0])" + fromKeys, "1"},
		},
		"version and is_distributed": {{"guard.version() >= 1, guard.require_version(guard.version()), guard.is_distributed()", "t t f"}},
	})
}
