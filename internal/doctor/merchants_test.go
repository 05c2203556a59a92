package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMissingAccountIsFound(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	_, err := db.Conn(t).Exec(t.Context(), `
		INSERT INTO payments.movements (movement_id, order_id, merchant, account, idempotency_key, fence, provider, amount, currency,
		    status, due_at, created_at, updated_at)
		SELECT 'ch_' || a, 'o' || a, 'tea', a, '', 0, 'stripe', 100, 'USD', 'pending', now(), now(), now() FROM unnest(ARRAY['', 'tea']) AS a`)
	require.NoError(t, err)
	stripe, err := providers.FromMap("stripe", map[string]string{"secret_key": "sk_test_a", "webhook_secret": "whsec_a"}, nil)
	require.NoError(t, err)
	for configured, missing := range map[string]string{"tea": "the environment", "": "the merchants file"} {
		report, err := CheckAccounts(t.Context(), db.AppConn(t), Accounts{configured: {stripe}})
		require.NoError(t, err)
		require.Len(t, report.Findings, 1)
		require.Equal(t, "merchant tea: 1 unresolved charges or refunds need a stripe account that is missing from "+missing, report.Findings[0].What)
	}
}
