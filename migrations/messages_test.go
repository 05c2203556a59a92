package migrations_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/migrations"
)

func TestUpgradeErasesTheMessagesOfErasedOrders(t *testing.T) {
	t.Parallel()
	conn := restoreLastRelease(t, `
		DO $do$
		DECLARE
		    v_id text;
		BEGIN
		    PERFORM payments.get_recovery(); -- Restoring the dump counts as a loss of commits.
		    PERFORM payments.end_recovery();
		    FOREACH v_id IN ARRAY '{m-erased,m-old,m-kept}'::text[] LOOP
		        PERFORM payments.finish_attempt('quoted', v_id, r.fence, v_id, 'ch_' || v_id,
		                    '{"result": "declined", "code": "x", "message": "Mei Lin"}', 'failed', 402)
		           FROM payments.start_charge('quoted', v_id, 'POST /v1/charges', sha256('a'), v_id, 'ch_' || v_id,
		                                      'stripe', 1000, 'USD', v_id, 'tea', false) AS r;
		    END LOOP;
		    UPDATE payments.orders SET metadata = '{"name": "Mei Lin"}' WHERE order_id = 'm-erased';
		    PERFORM payments.erase_order('quoted', 'm-erased');
		    UPDATE payments.movements SET created_at = '2020-01-01' WHERE order_id = 'm-old';
		    UPDATE payments.installation SET erased_until = '2021-01-01';
		END;
		$do$`).Conn(t)
	const quoting = "SELECT order_id FROM payments.movements WHERE failure_message = 'Mei Lin'"
	require.Len(t, listTexts(t, conn, quoting), 3)
	require.NoError(t, migrations.Apply(t.Context(), conn))
	require.Equal(t, []string{"m-kept"}, listTexts(t, conn, quoting))
}
