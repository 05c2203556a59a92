package payments_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// decideSQL calls payments.decide_attempt with the time fixed at noon, and with fencing token 1. Unless an example
// overrides it, the attempt is a card charge that was sent at 11:59:50 under that same token.
const decideSQL = `
SELECT to_jsonb(d.attempt) || jsonb_build_object('ignored', d.ignored, 'journal', d.journal_event, 'reschedule', d.reschedule)
  FROM payments.decide_attempt(
           p_attempt => jsonb_populate_record(NULL::payments.movements, '{
               "movement_id": "ch_1", "order_id": "o", "number": "o_1", "kind": "charge", "status": "processing", "origin": "client", "request_state": "in_flight",
               "attempt": 1,
               "fence": 1, "amount": 100, "direct": true, "debiting": false, "spent": false, "unmarked": false, "rechecks": 0, "inquiries": 0,
               "created_at": "2026-01-01T11:59:50Z", "sent_at": "2026-01-01T11:59:50Z"}' || $1::jsonb),
           p_evidence => jsonb_populate_record(NULL::payments.evidence, '{"source": "query"}' || $2::jsonb),
           p_fence => 1, p_now => '2026-01-01T12:00:00Z') AS d`

// connectWithoutTables connects as a role that may call every function but may not touch any table. That proves that
// the function under test decides from its arguments alone.
func connectWithoutTables(t *testing.T) *pgx.Conn {
	t.Helper()
	conn := pgtest.New(t).Conn(t)
	_, err := conn.Exec(t.Context(), `DO $$ DECLARE v regprocedure; BEGIN
		FOR v IN SELECT oid FROM pg_proc WHERE pronamespace = 'payments'::regnamespace AND prokind = 'f' LOOP
			EXECUTE format('ALTER FUNCTION %1$s SECURITY INVOKER; GRANT EXECUTE ON FUNCTION %1$s TO payonce_app', v);
		END LOOP; END $$; SET ROLE payonce_app`)
	require.NoError(t, err)
	return conn
}

func TestDecideAttempt(t *testing.T) {
	t.Parallel()
	type fields = map[string]any
	conn := connectWithoutTables(t)

	for name, example := range map[string]struct {
		attempt, evidence string
		want              fields
	}{
		"a success ends the attempt": {
			`{}`, `{"result": "succeeded", "trade_no": "t"}`,
			fields{"status": "succeeded", "trade_no": "t", "request_state": "settled", "rechecks": 0., "journal": "charge_succeeded", "reschedule": true},
		},
		"not found proves nothing while the request may be in flight": {
			`{}`, `{"result": "not_applied", "in_flight": true, "in_flight_window": "1 minute"}`, fields{"status": "in_doubt", "journal": "charge_in_doubt"},
		},
		"after the in-flight window it fails the attempt, which is still watched": {
			`{}`, `{"result": "not_applied", "in_flight": true, "in_flight_window": "5 seconds"}`,
			fields{"status": "failed", "failure_kind": "unsent", "rechecks": 3., "journal": "charge_released"},
		},
		"a holder that left nothing in flight frees the attempt at once": {
			`{}`, `{"result": "not_applied", "in_flight_window": "1 minute"}`, fields{"failure_kind": "unsent", "rechecks": 0.},
		},
		"unless an earlier holder's request may be in flight": {
			`{"earlier_sent_at": "2026-01-01T11:59:30Z"}`, `{"result": "declined", "in_flight_window": "1 minute"}`, fields{"status": "in_doubt"},
		},
		"a conclusive decline needs no wait": {
			`{}`, `{"result": "declined", "conclusive": true, "in_flight": true, "in_flight_window": "1 minute", "code": "no_funds"}`,
			fields{"failure_kind": "refused", "failure_code": "no_funds", "rechecks": 0.},
		},
		"only the holder may conclude that nothing was sent": {
			`{"fence": 2}`, `{"result": "not_applied", "conclusive": true}`, fields{"status": "processing", "ignored": true, "journal": nil},
		},
		"the webhook of our own cancel is no decline": {
			`{"fence": 2, "earlier_sent_at": "2026-01-01T11:50:00Z"}`, `{"source": "webhook", "result": "closed"}`, fields{"ignored": true},
		},
		"a webhook's result stays due until the key has a response": {
			`{"fence": 2}`, `{"source": "webhook", "result": "succeeded"}`, fields{"status": "succeeded", "reschedule": false},
		},
		"a late report changes nothing": {
			`{"status": "succeeded", "trade_no": "t"}`, `{"result": "pending", "trade_no": "other", "debiting": true}`,
			fields{"status": "succeeded", "trade_no": "t", "debiting": false, "journal": nil, "reschedule": false},
		},
		"a debit that succeeds late is watched for a reversal": {
			`{"status": "failed", "failure_kind": "unsent", "created_at": "2026-01-01T11:00:00Z"}`, `{"result": "succeeded"}`,
			fields{"status": "succeeded", "failure_kind": nil, "rechecks": 3.},
		},
		"a bank debit starts": {
			`{"status": "pending", "direct": false}`, `{"result": "pending", "debiting": true}`, fields{"debiting": true, "journal": nil, "reschedule": true},
		},
		"a payment under the bare order ID needs passback metadata": {`{"number": "o"}`, `{"result": "succeeded"}`, fields{"unmarked": true}},
		"a prefix proves nothing": {
			`{"number": "liveo"}`, `{"result": "succeeded"}`, fields{"unmarked": true},
		},
		"which a later report can supply": {
			`{"number": "o", "status": "succeeded", "unmarked": true}`, `{"result": "succeeded", "mark": "ch_1"}`, fields{"unmarked": false},
		},
		"a failed query uses up no recheck": {
			`{"status": "failed", "failure_kind": "unsent", "rechecks": 1, "due_at": "2026-01-02T12:00:00Z"}`, `{"result": "unknown"}`, fields{"rechecks": 1.},
		},
		"one that worked does": {
			`{"status": "failed", "failure_kind": "unsent", "rechecks": 1, "due_at": "2026-01-02T12:00:00Z", "stalled_since": "2026-01-01T11:00:00Z"}`,
			`{"result": "not_applied"}`, fields{"rechecks": 0., "stalled_since": nil, "reschedule": true},
		},
		"unless another was requested meanwhile": {
			`{"status": "failed", "failure_kind": "unsent", "rechecks": 1, "due_at": "2026-01-01T11:59:59Z"}`, `{"result": "not_applied"}`, fields{"rechecks": 1.},
		},
		"a final state stands after a month of failed queries": {
			`{"status": "failed", "failure_kind": "unsent", "rechecks": 3, "stalled_since": "2025-12-01T11:00:00Z"}`, `{"result": "unknown"}`, fields{"rechecks": 0.},
		},
		"a refund stays open while the reconciler may resend it": {`{"kind": "refund"}`, `{"result": "not_applied", "resending": true}`, fields{"status": "in_doubt"}},
		"an automatic refund that may not be resent is refused": {
			`{"kind": "refund", "origin": "automatic"}`, `{"result": "not_applied"}`, fields{"failure_kind": "refused", "journal": "refund_failed"},
		},
		"a bank returns a refund":           {`{"kind": "refund", "status": "succeeded"}`, `{"result": "returned"}`, fields{"failure_kind": "returned"}},
		"a reversed payment stays recorded": {`{"status": "succeeded"}`, `{"result": "returned"}`, fields{"status": "succeeded", "journal": nil}},
	} {
		var got fields
		require.NoError(t, conn.QueryRow(t.Context(), decideSQL, example.attempt, example.evidence).Scan(&got), name)
		for field, want := range example.want {
			require.Equal(t, want, got[field], "%s: %s", name, field)
		}
	}
}

func TestADerivedSuffixThatEndsLikeTheOrderIDIsProof(t *testing.T) {
	t.Parallel()
	var isPlain bool
	require.NoError(t, pgtest.New(t).Conn(t).QueryRow(t.Context(), `
		SELECT payments.has_plain_reference(jsonb_populate_record(NULL::payments.movements,
		           jsonb_build_object('movement_id', 'ch_1', 'attempt', 2, 'number', n, 'order_id', right(n, 1))))
		  FROM payments.derive_reference('o_', 'ch_1', 2) AS n`).Scan(&isPlain))
	require.False(t, isPlain)
}
