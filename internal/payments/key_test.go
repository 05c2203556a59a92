package payments_test

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/lab/pgtest"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// A charge writes the key's row itself when it begins and when it ends, since a call of
// the guard costs each charge more than the row. Both write the same.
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
		require.Equal(t, 13, columns, "a new column is for both")
	}
	_, err := owner.Exec(t.Context(), charge, "o1", "alipay")
	require.NoError(t, err)
	_, err = owner.Exec(t.Context(), "SELECT guard.claim('m', 'k', 'POST /v1/charges', sha256('a'))")
	require.NoError(t, err)
	same()
	_, err = owner.Exec(t.Context(), `
		SELECT payments.finish('m', 'o1', i.fence, 'o1', 'ch_o1', 'succeeded', 't', '{}', NULL, NULL, NULL, 201, '{"A": "b"}', 'done')
		  FROM guard.inspect('m', 'o1') AS i`)
	require.NoError(t, err)
	_, err = owner.Exec(t.Context(), `SELECT guard.complete('m', 'k', i.fence, 201, '{"A": "b"}', 'done') FROM guard.inspect('m', 'k') AS i`)
	require.NoError(t, err)
	same()
}

// paying takes every payment and notes its number.
type paying struct {
	psp.Provider
	number string
}

func (*paying) Name() string { return "alipay" }

func (*paying) Numbers(string) psp.Numbers { return psp.Numbers{} }

func (p *paying) Charge(_ context.Context, request psp.ChargeRequest) psp.Result {
	p.number = request.Number
	return psp.Result{Verdict: psp.Succeeded, TradeNo: "t"}
}

// The number of a new order is that of another order's charge already.
func TestANewOrderWhoseNumberIsTaken(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	_, err := db.Conn(t).Exec(t.Context(), `
		SELECT payments.begin_charge(p_scope => 'm', p_key => 'k', p_request_path => 'p', p_request_hash => sha256('a'), p_merchant => 'm',
		       p_order_id => 'o1', p_charge_id => 'ch_1', p_provider => 'alipay', p_method => '', p_terms => '', p_amount => 1000,
		       p_currency => 'CNY', p_number => 'o2', p_spare => 'o2-spare')`)
	require.NoError(t, err)
	provider := &paying{}
	service, err := payments.New(db.Pool(t), []psp.Provider{provider}, payments.DefaultLimits(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	hash := sha256.Sum256(nil)
	result, err := service.ChargeOrder(t.Context(), payments.ChargeRequest{
		Guard:    guard.Request{Scope: "m", Key: "k2", Path: "p", Hash: hash[:]},
		Provider: "alipay", OrderID: "o2", Money: money.Money{Amount: 1000, Currency: "CNY"},
	}, func(payments.Movement) (guard.Response, error) { return guard.Response{Status: 201}, nil })
	require.NoError(t, err)
	require.Equal(t, guard.Completed, result.Outcome)
	require.NotEqual(t, "o2", provider.number)
	require.NotEmpty(t, provider.number)
}
