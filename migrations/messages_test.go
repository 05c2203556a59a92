package migrations_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/migrations"
)

func TestUpgradeErasesMessagesOfErasedOrdersAndSecretsOfPaidOnes(t *testing.T) {
	t.Parallel()
	conn := restoreBeforeFill(t, `
		DO $do$
		DECLARE
		    v_id text;
		BEGIN
		    PERFORM payments.get_recovery(); -- Restoring the dump counts as a loss of commits.
		    PERFORM payments.end_recovery();
		    FOREACH v_id IN ARRAY '{m-erased,m-untraced,m-kept,m-paid}'::text[] LOOP
		        PERFORM payments.finish_attempt('quoted', v_id, r.fence, v_id, 'ch_' || v_id,
		                    '{"result": "declined", "code": "x", "message": "Mei Lin"}', 'failed', 402)
		           FROM payments.start_charge('quoted', v_id, 'POST /v1/charges', sha256('a'), v_id, 'ch_' || v_id,
		                                      'stripe', 1000, 'USD', v_id, 'tea', false) AS r;
		    END LOOP;
		    UPDATE payments.movements SET subject = 'Tea for Mei' WHERE order_id IN ('m-erased', 'm-kept');
		    PERFORM payments.erase_order('quoted', 'm-erased'), payments.erase_order('quoted', 'm-untraced');
		    UPDATE payments.movements
		       SET status = 'succeeded', failure_kind = NULL, failure_code = NULL, failure_message = NULL,
		           next_action = '{"client_secret": "pi_1_secret_1"}'
		     WHERE order_id = 'm-paid';
		END;
		$do$`).Conn(t)
	const quoting = `SELECT order_id FROM payments.movements AS m
		WHERE merchant = 'quoted' AND m::text ~ 'Mei Lin|_secret_'`
	require.Len(t, listTexts(t, conn, quoting), 4)
	require.NoError(t, migrations.Apply(t.Context(), conn))
	require.Equal(t, []string{"m-kept"}, listTexts(t, conn, quoting))
}
