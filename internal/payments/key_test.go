package payments_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// start_charge and finish_attempt write the key's row themselves, because the call to a guard function would cost more
// than the write itself. They must write the same row as the guard does.
func TestAChargeWritesItsKeyAsTheGuardDoes(t *testing.T) {
	t.Parallel()
	owner := pgtest.New(t).Conn(t)
	same := func() {
		t.Helper()
		var kinds, columns int
		require.NoError(t, owner.QueryRow(t.Context(), `
			SELECT count(DISTINCT to_jsonb(k) - ARRAY['key', 'fence', 'locked_at', 'lease_until', 'created_at', 'completed_at', 'expires_at']
			       || jsonb_build_object('fence is the time', k.fence = (extract(epoch FROM k.locked_at) * 1000000)::bigint,
			              'created', k.created_at - k.locked_at, 'lease', k.lease_until - k.locked_at,
			              'life', k.expires_at - coalesce(k.completed_at, k.locked_at), 'done', k.completed_at > k.locked_at)),
			       (SELECT count(*) FROM pg_catalog.pg_attribute
			         WHERE attrelid = 'guard.idempotency_keys'::regclass AND attnum > 0 AND NOT attisdropped)
			  FROM guard.idempotency_keys AS k`).Scan(&kinds, &columns))
		require.Equal(t, 1, kinds)
		require.Equal(t, 22, columns, "a new column is for both")
	}
	_, err := owner.Exec(t.Context(), charge, "o1", "alipay")
	require.NoError(t, err)
	_, err = owner.Exec(t.Context(), "SELECT guard.claim('m', 'k', 'POST /v1/charges', sha256('a'))")
	require.NoError(t, err)
	same()
	_, err = owner.Exec(t.Context(), `
		SELECT payments.finish_attempt('m', 'o1', i.fence, 'o1', 'ch_o1',
			'{"result": "succeeded", "amount": 1000, "currency": "CNY"}', 'succeeded', 201, '{"A": "b"}', 'done')
		  FROM guard.inspect('m', 'o1') AS i`)
	require.NoError(t, err)
	_, err = owner.Exec(t.Context(), `SELECT guard.complete('m', 'k', i.fence, 201, '{"A": "b"}', 'done') FROM guard.inspect('m', 'k') AS i`)
	require.NoError(t, err)
	same()
}
