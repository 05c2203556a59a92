//go:build slow

package oracle

// A template is a call. Each {name} is an input, or a value that an earlier call returned. Everything after a "|" is
// optional, so that defaults are compared too.
const (
	pair = "{scope}, {header}, {target}, {body}, {attempt}|p_note => {note}|p_recovers => {flag}" +
		"|p_lease_seconds => {lease}|p_ttl_seconds => {ttl}"
	request = "{scope}, {key}, {target}, {hash}"
	opening = request + "|p_token => {token}|p_recovers => {flag}|p_transactional => {flag}" +
		"|p_lease_seconds => {lease}|p_ttl_seconds => {ttl}|p_schema => {schema}"
	holder  = "{scope}, {key}, {fence}"
	locker  = "{scope}, {key}, {lock_ticket}, {target}, {hash}"
	stored  = "{status}, {headers}, {bytes}"
	verdict = "{scope}, {key}, {doubt_ticket}, {verdict}, " + stored + "|p_schema => {schema}"
	signed  = "'ann', 'a reason'"
)

// families are the calls that one kind of caller makes. The first of each is its usual start.
var families = [][]string{
	{
		"start(" + pair + ")",
		"start_in_transaction(" + pair + "|p_schema => {schema})",
		"finish({ticket}, {status}, {response}, {headers}|p_result => {result})",
		"finish({ticket}, {status}|p_body => {response}|p_headers => {headers}|p_result => {result})",
		"renew({ticket})",
	},
	{
		"open_request_with_note(" + opening + "|p_note => {note})",
		"open_request(" + opening + "|p_previous_hash => sha256(''))",
		"resolve_key({scope}, {header})",
		"close_request(" + holder + ", {recovered}, {target}, {hash}, " + stored + "|p_result => {result}" +
			"|p_transaction => {transaction}|p_recovers => {flag}|p_store_408 => {flag}|p_ttl_seconds => {ttl}" +
			"|p_schema => {schema})",
		"complete_request(" + holder + ", " + stored + "|p_committing => {flag})",
		"renew_request(" + holder + ", {lease})",
		"extend_request(" + holder + ", {lease})",
		"hold_request(" + holder + ")",
		"record_commit(" + holder + ")",
		"cancel_request({scope}, {key}, {token})",
	},
	{
		"open_requests(ARRAY[{scope}], ARRAY[{key}], ARRAY[{target}], ARRAY[{hash}], ARRAY[{token}::bytea], " +
			"ARRAY[{flag}::bool], ARRAY[{lease}::float8], ARRAY[{ttl}::float8])",
		"close_requests(ARRAY[{scope}], ARRAY[{key}], ARRAY[{fence}], ARRAY[{status}::int], ARRAY[{headers}], " +
			"ARRAY[{bytes}])",
	},
	{
		"claim(" + request + "|p_lease => {lease}|p_ttl => {ttl})",
		"complete(" + holder + ", " + stored + ")",
		"extend(" + holder + ", {lease})",
		"hold(" + holder + ")",
		"release(" + holder + ")",
		"abandon(" + holder + ")",
		"is_held({scope}, {key})",
		"once({scope}, {key}|p_ttl => {ttl})",
	},
	{
		"enter_request(" + request + "|p_lease_seconds => {lease}|p_ttl_seconds => {ttl}|p_schema => {schema})",
		"store_request(" + locker + ", " + stored + "|p_result => {result}|p_transaction => {transaction})",
		"record_claim(" + locker + "|p_has_effects => {flag}|p_lease_seconds => {lease})",
	},
	{
		"start({scope}, {key}, {target}, {body}, {attempt}, {note})",
		"next_doubt(|p_match => {note}|p_schema => {schema})",
		"lock_doubt({scope}, {key}, {doubt_ticket}|p_schema => {schema})",
		"settle_doubt(" + verdict + ")",
		"settle_doubt_with_remark(" + verdict + ")",
		"reference({downstream_key}, {step})",
	},
	{
		"open_request_with_note(" + request + "|p_note => {note})",
		"inspect({scope}, {key})",
		"operator_take({scope}, {key}, {action}, " + signed + "|p_force => {flag})",
		"operator_take_attempt(" + holder + ", {action}, " + signed + "|p_force => {flag})",
		"operator_forget({scope}, {key}, " + signed + ")",
		"operator_erase_note({scope}, {key}, " + signed + ")",
		"operator_describe({scope}, {key})",
		"operator_history({scope}, {key})",
		"operator_list(|p_scope => {scope}|p_prefix => {key}|p_state => {state})",
		"operator_find(|p_text => {key}|p_state => {state}|p_route => {target})",
		"operator_search(|p_text => {downstream_key}|p_state => {state}|p_scope => {scope})",
		"stats()", "count_doubts()", "purge_expired()", "purge()",
		"mark_loss(oracle.now())", "detect_loss()", "is_recovering(|p_ttl => {ttl})",
	},
}

// notCompared are the public routines that describe or change the installation, and touch no key.
var notCompared = []string{
	"sqlstates", // Only the last release has it.
	"version", "require_version", "check_installation", "grant_access", "missing_indexes",
	"distribute", "is_distributed", "purge_job", "schedule_purge", "unschedule_purge",
}
