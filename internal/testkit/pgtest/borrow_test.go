package pgtest_test

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

var lender = &pgtest.Lender{OpenApp: pgxpool.New}

func TestMain(m *testing.M) { pgtest.Main(m, lender) }

func TestBorrowedDatabaseKeepsNothingOfTheLastTest(t *testing.T) {
	const state = `SELECT ROW((SELECT count(*) FROM guard.idempotency_keys), (SELECT count(*) FROM payments.inventory),
		(SELECT i FROM payments.installation AS i), (SELECT ROW(stamp = xmin, loss_detected_at) FROM guard.continuity),
		(SELECT count(last_value) FROM pg_sequences))::text`
	var fresh string
	require.NoError(t, pgtest.New(t).Conn(t).QueryRow(t.Context(), state).Scan(&fresh))

	for change, reusable := range map[string]bool{
		"SELECT guard.claim('s', 'k', '/', sha256(''))":                                  true,
		"SELECT payments.set_stock('tea', 1)":                                            true,
		"UPDATE payments.installation SET automatic_recovery = false":                    true,
		"DELETE FROM guard.continuity":                                                   true,
		"SELECT nextval(oid) FROM pg_class WHERE relkind = 'S'":                          true,
		"TRUNCATE payments.outbox":                                                       false,
		"ALTER TABLE payments.outbox RENAME merchant TO gone":                            false,
		"REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA guard FROM payonce_app":               false,
		"UPDATE pg_proc SET proconfig = NULL WHERE pronamespace = 'guard'::regnamespace": false,
		"SELECT pg_advisory_lock(1)":                                                     false,
	} {
		var first *pgtest.Loan
		t.Run(change, func(t *testing.T) {
			first = lender.Borrow(t)
			_, err := first.Owner.Exec(t.Context(), change)
			require.NoError(t, err)
		})
		t.Run("after "+change, func(t *testing.T) {
			second := lender.Borrow(t)
			require.Equal(t, reusable, second == first)
			var got string
			require.NoError(t, second.Owner.QueryRow(t.Context(), state).Scan(&got))
			require.Equal(t, fresh, got)
		})
	}
}

// failures collects a test's errors instead of failing it.
type failures struct {
	testing.TB
	errors []any
}

func (f *failures) Error(errors ...any) { f.errors = append(f.errors, errors...) }

func TestBorrowedDatabaseIsAudited(t *testing.T) {
	var audited failures
	t.Run("store a hash that is too short", func(t *testing.T) {
		audited.TB = t
		_, err := lender.Borrow(&audited).Owner.Exec(t.Context(),
			"SELECT guard.claim('s', 'k', '/', sha256('')); UPDATE guard.idempotency_keys SET request_hash = 'x'")
		require.NoError(t, err)
	})
	require.Len(t, audited.errors, 1)
	require.ErrorContains(t, audited.errors[0].(error), "request_hash_is_sha256")
}
