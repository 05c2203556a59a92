package operator_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// notified applies two Stripe webhooks: one for a known order and one for an unknown order. Their idempotency keys,
// such as webhook:stripe:evt_1, contain Stripe's event ID and no order ID.
const notified = `
SELECT payments.start_charge('shop', 'Key-1', 'POST /v1/charges', sha256('x'), 'Órder\1', 'ch_01a2939da68b7905b38e47c4c18737a7',
			'stripe', 1234, 'CNY', 'Órder\1', 'stem', true);
SELECT payments.apply_webhook('webhook:stripe:evt_1', 'paid',
			jsonb_build_object('provider', 'stripe', 'number', 'Órder\1', 'order_id', 'Órder\1', 'trade_no', 'pi_1', 'amount', 1234, 'currency', 'CNY'));
SELECT payments.apply_webhook('webhook:stripe:evt_2', 'finished',
			jsonb_build_object('provider', 'stripe', 'number', 'ch_2', 'order_id', 'nobodys', 'trade_no', 'pi_2', 'amount', 1234, 'currency', 'CNY'))`

// manyNotified fills the journal and the table of cases to the size that a large shop has.
const manyNotified = `
INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
SELECT '', 'order-' || i, 'ch_' || i, 'notified', jsonb_build_object('provider', 'stripe', 'event', 'paid', 'key', 'webhook:stripe:evt_many' || i), now()
  FROM generate_series(1, 100000) AS i;
INSERT INTO payments.cases (merchant, kind, order_id, event_key, detail, opened_at)
SELECT '', 'second_payment', 'order-' || i, 'webhook:stripe:evt_many' || i, '{}', now() FROM generate_series(1, 50000) AS i;
ANALYZE payments.journal, payments.cases`

// Given a provider webhook's idempotency key, Desk.Key finds its order without reading the whole journal. For a recent
// webhook, that works even after the key has been deleted.
func TestOrdersOfNotification(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	conn := db.Conn(t)
	_, err := conn.Exec(t.Context(), notified)
	require.NoError(t, err)
	desk := deskOf(t, db)
	requireOrders := func(key string, orders ...string) {
		t.Helper()
		story, err := desk.Key(t.Context(), "webhook", key)
		require.NoError(t, err)
		require.Equal(t, orders, story.Orders, key)
	}
	requireOrders("webhook:stripe:evt_1", `Órder\1`)
	requireOrders("webhook:stripe:evt_2", "nobodys")

	_, err = conn.Exec(t.Context(), manyNotified)
	require.NoError(t, err)
	requireOrders("webhook:stripe:evt_1", `Órder\1`)
	requireOrders("webhook:stripe:evt_2", "nobodys")
	const question = "SELECT payments.operator_orders_of('webhook', 'webhook:stripe:%s')"
	for key, most := range map[string]int{"evt_1": 10, "evt_2": 10, "evt_none": 500} {
		read := pgtest.Pages(t, conn, fmt.Sprintf(question, key))
		t.Logf("%d pages: %s", read, key)
		require.Less(t, read, most, key)
	}

	_, err = conn.Exec(t.Context(), "DELETE FROM guard.idempotency_keys")
	require.NoError(t, err)
	requireOrders("webhook:stripe:evt_many99999", "order-99999")
	requireOrders("webhook:stripe:evt_many49999", "order-49999")
}
