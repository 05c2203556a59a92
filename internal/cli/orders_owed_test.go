package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// payTea pays the order "tea" with the given report of its provider. The returned function runs a command whose
// question is answered with no.
func payTea(t *testing.T, db *pgtest.DB, evidence string) func(args ...string) string {
	t.Helper()
	var fence string
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, `SELECT payments.start_charge(
		'shop', 'k', 'POST /v1/charges', sha256('a'), 'tea', 'ch_tea', 'stripe', 1000, 'USD', 'tea', 'tea', false)`)
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT fence::text FROM payments.movements").Scan(&fence))
	pgtest.RunScript(t, conn,
		`SELECT payments.finish_attempt('shop', 'k', `+fence+`, 'tea', 'ch_tea',
			'{"amount": 1000, "currency": "USD"}'::jsonb || '`+evidence+`', 'succeeded', 201)`)
	return func(args ...string) string {
		text, _ := command(t, "no\n", append(args, "--reason", "r", "--database-url", db.URL)...)
		return text
	}
}

func TestRecordingARepaymentWarnsOfAnAutomaticRefund(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	run := payTea(t, db, `{"result": "succeeded"}`)
	record := []string{"orders", "record-repayment", "tea", "10.00", "--reference", "T1"}
	require.NotContains(t, run(record...), "Warning")
	pgtest.RunScript(t, db.Conn(t), `
		INSERT INTO payments.movements (movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider,
		       amount, currency, origin, status, due_at, created_at, updated_at)
		VALUES ('ch_2', 'charge', 'tea', NULL, 'shop', '', 0, 'alipay', 1000, 'USD', 'external', 'succeeded', NULL,
		        now(), now()),
		       ('rf_2', 'refund', 'tea', 'ch_2', 'shop', '', 0, 'alipay', 1000, 'USD', 'automatic', 'in_doubt', now(),
		        now(), now());
		SELECT payments.open_account('shop', 'ch_2')`)
	require.Regexp(t, `(?s)US\$10\.00 of this payment is still being refunded.*the extra payment ch_2`, run(record...))
}

func TestDecisionsStateNoRemainderThatIsUnknown(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	run := payTea(t, db, `{"result": "succeeded", "refunded": true}`)
	findCase := func() (id string) {
		const sql = "SELECT case_id::text FROM payments.cases WHERE resolved_at IS NULL"
		require.NoError(t, db.Conn(t).QueryRow(t.Context(), sql).Scan(&id))
		return id
	}
	for _, question := range []string{run("orders", "deliver", "tea"), run("cases", "resolve", findCase())} {
		require.Contains(t, question, "gone back")
		require.NotRegexp(t, `10\.00|amount`, question)
	}
}
