package payments_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// finish_attempt has a fast path, which it may take when it gets evidence and a response in one call. That path must
// store the same rows as the general one, apply_evidence, except that it omits the journal entry charge_pending.
func TestFastPathEqualsTheTransitionTable(t *testing.T) {
	t.Parallel()
	_, pool := setup(t)
	const (
		paid    = `"result": "succeeded", "trade_no": "t", "currency": "CNY"`
		waiting = `"result": "pending", "next_action": {"code_url": "u"}`
		stored  = `SELECT jsonb_build_array(
			(SELECT to_jsonb(o) - '{fast_path,due_at,cancelled_at,created_at,updated_at,expires_at}'::text[] FROM payments.orders AS o),
			(SELECT jsonb_agg(to_jsonb(m) - '{movement_id,number,fence,due_at,payable_until,sent_at,earlier_sent_at,created_at,updated_at}'::text[]
			        || jsonb_build_object('due', m.due_at IS NOT NULL, 'payable', m.payable_until = '2099-01-01Z')
			        ORDER BY m.kind) FROM payments.movements AS m),
			(SELECT jsonb_agg(jsonb_build_array(event, charge_id, detail - 'refund_id' - 'key') ORDER BY entry_id)
			   FROM payments.journal WHERE event <> 'charge_pending'),
			test.summary(), test.events())::text`
	)
	run := func(statements ...string) string {
		tx, err := pool.Begin(t.Context())
		require.NoError(t, err)
		defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
		for _, statement := range statements {
			_, err := tx.Exec(t.Context(), statement)
			require.NoError(t, err, statement)
		}
		var state string
		require.NoError(t, tx.QueryRow(t.Context(), stored).Scan(&state))
		return state
	}
	for _, before := range []string{
		``, `test.event('closed')`, `test.event('paid')`, `payments.cancel_order('m', 'o')`,
		`test.finish('k', '{"result": "unknown", "in_flight": true, "code": "X"}'), test.start('o', 'k', 'alipay', false)`,
	} {
		for _, evidence := range []string{
			paid + `, "amount": 1000, "mark": "ch_k"`, paid + `, "amount": 999, "mark": "ch_k"`, paid + `, "amount": 1000`,
			paid + `, "amount": 1000, "mark": "ch_other"`, paid + `, "amount": 1000, "mark": "ch_k", "refunded": true, "refunded_total": 1000`,
			waiting, waiting + `, "trade_no": "t", "payable_until": "2099-01-01Z"`, waiting + `, "debiting": true`, waiting + `, "mark": "ch_other"`,
		} {
			start := `SELECT test.start('o', 'k', 'alipay', false); SELECT ` + before
			fast := run(start, fmt.Sprintf(`
				SELECT payments.finish_attempt('m', 'k', i.fence, 'o', 'ch_k', NULL, (r.movement).status, 201)
				  FROM guard.inspect('m', 'k') AS i,
				       payments.finish_attempt('m', 'k', i.fence, 'o', 'ch_k', '{%[1]s}', '{%[1]s}'::jsonb ->> 'result', 201) AS r
				 WHERE r.outcome = 'superseded'`, evidence))
			require.JSONEq(t, run(start, `SELECT test.finish('k', '{`+evidence+`}')`), fast, "%s, then %s", before, evidence)
		}
	}
}
