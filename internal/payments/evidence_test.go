package payments_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

const checkViolation = "23514"

// Records of money cannot be altered. Even the tables' owner cannot change the journal,
// delete an order that has charges, or store an impossible amount or state.
func TestEvidenceStays(t *testing.T) {
	t.Parallel()
	owner := pgtest.New(t).Conn(t)
	_, err := owner.Exec(t.Context(), charge, "o1", "alipay")
	require.NoError(t, err)
	for statement, code := range map[string]string{
		"UPDATE payments.journal SET event = 'nothing'":     pgtest.JournalIsAppendOnly,
		"DELETE FROM payments.journal":                      pgtest.JournalIsAppendOnly,
		"TRUNCATE payments.journal":                         pgtest.JournalIsAppendOnly,
		"DELETE FROM payments.orders WHERE order_id = 'o1'": pgtest.OrderHasCharges,
		"UPDATE payments.orders SET amount = -5":            checkViolation,
		"UPDATE payments.orders SET status = 'banana'":      checkViolation,
		"UPDATE payments.movements SET amount = 0":          checkViolation,
		"UPDATE payments.movements SET status = 'banana'":   checkViolation,
	} {
		_, err := owner.Exec(t.Context(), statement)
		require.Equal(t, code, postgres.SQLState(err), statement)
	}

	_, err = owner.Exec(t.Context(), `INSERT INTO payments.orders (order_id, merchant, amount, currency, status, created_at, updated_at)
	VALUES ('o2', 'm', 1, 'CNY', 'pending', pg_catalog.now(), pg_catalog.now())`)
	require.NoError(t, err)
	removed, err := owner.Exec(t.Context(), "DELETE FROM payments.orders WHERE order_id = 'o2'")
	require.NoError(t, err)
	require.EqualValues(t, 1, removed.RowsAffected(), "one that nobody charged may go")
}

// A webhook resolves an attempt, but the reconciler has not yet stored the response under the attempt's key. The
// result is known, so the operator's list of attempts in doubt must omit this attempt.
func TestWhatANotificationDecidedIsNotInDoubt(t *testing.T) {
	t.Parallel()
	owner := pgtest.New(t).Conn(t)
	for _, id := range []string{"paid", "pending", "lost"} {
		_, err := owner.Exec(t.Context(), charge, id, "wechat")
		require.NoError(t, err)
	}
	_, err := owner.Exec(t.Context(), helpers)
	require.NoError(t, err)
	_, err = owner.Exec(t.Context(), `SELECT test.answer('paid'), test.answer('pending');
		SELECT test.notify('wechat', 'event', 'paid', 'paid', 't', 1000, 'CNY', NULL, NULL, NULL, NULL);
		SELECT test.finish('lost', '{"result": "unknown", "in_flight": true}')`)
	require.NoError(t, err)
	var inDoubt []string
	require.NoError(t, owner.QueryRow(t.Context(), "SELECT array_agg(order_id) FROM payments.operator_in_doubt()").Scan(&inDoubt))
	require.Equal(t, []string{"lost"}, inDoubt)
}
