package payments_test

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// helpers creates the schema test. Its functions call the payment functions for merchant m, and fill in the arguments
// that no test varies.
const helpers = `CREATE SCHEMA test;
CREATE FUNCTION test.start(p_order text, p_key text, p_provider text, p_direct boolean, p_checked text DEFAULT NULL) RETURNS text LANGUAGE sql AS $$
	SELECT outcome FROM payments.start_charge('m', p_key, 'POST /v1/charges', sha256('a'), p_order, 'ch_' || p_key, p_provider, 1000, 'CNY',
		p_order, p_order || '-', p_direct, p_checkout => '1 day', p_checked => p_checked) $$;
-- With p_queried, the caller has queried that attempt, and its provider has no list of refunds.
CREATE FUNCTION test.refund(p_order text, p_key text, p_id text, p_queried text DEFAULT NULL)
RETURNS text LANGUAGE sql AS $$
	SELECT outcome FROM payments.start_refund('m', p_key, 'POST /v1/refunds', sha256('a'), p_order, p_id, p_key, 300,
		p_queried => p_queried, p_listed => CASE WHEN p_queried IS NOT NULL THEN 'no_list' END) $$;
-- Ends the key's attempt as the server does, and returns the outcome with the attempt's state.
CREATE FUNCTION test.finish(p_key text, p_evidence jsonb) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	v_row    payments.movements;
	v_result payments.movement_result;
BEGIN
	SELECT m.* INTO STRICT v_row FROM payments.movements AS m, guard.inspect('m', p_key) AS i
	 WHERE m.due_at IS NOT NULL AND m.idempotency_key = p_key AND m.fence = i.fence;
	v_result := payments.finish_attempt('m', p_key, v_row.fence, v_row.order_id, v_row.movement_id,
		jsonb_build_object('in_flight_window', '10 min', 'amount', 1000, 'currency', 'CNY') || p_evidence);
	IF v_result.outcome = 'superseded' THEN
		v_result := payments.finish_attempt('m', p_key, v_row.fence, v_row.order_id, v_row.movement_id, NULL, (v_result.movement).status, 201);
	END IF;
	RETURN v_result.outcome || ' ' || coalesce((v_result.movement).failure_kind, (v_result.movement).status);
END $$;
CREATE FUNCTION test.answer(p_order text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	v_fence  bigint := (SELECT i.fence FROM guard.inspect('m', p_order) AS i);
	v_result payments.movement_result;
BEGIN
	v_result := payments.finish_attempt('m', p_order, v_fence, p_order, 'ch_' || p_order, '{"result": "pending"}', 'pending', 201);
	IF v_result.outcome = 'superseded' THEN
		v_result := payments.finish_attempt('m', p_order, v_fence, p_order, 'ch_' || p_order, NULL, (v_result.movement).status, 201);
	END IF;
	ASSERT v_result.outcome = 'completed', v_result.outcome;
	RETURN v_result.outcome;
END $$;
-- A webhook that carries the mark of the charge with this reference.
CREATE FUNCTION test.notify(p_provider text, p_key text, p_event text, p_number text, p_trade_no text, p_amount bigint, p_currency text,
                            p_refund text, p_refunded bigint, p_total bigint, p_code text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	RETURN payments.apply_webhook(p_key, p_event, jsonb_build_object(
		'provider', p_provider, 'number', p_number, 'trade_no', p_trade_no, 'amount', p_amount, 'currency', p_currency, 'code', p_code,
		'refund_number', p_refund, 'refund_amount', p_refunded, 'refunded_total', p_total,
		'mark', (SELECT movement_id FROM payments.movements WHERE order_id = p_number AND provider = p_provider AND number = p_number)));
END $$ SET enable_seqscan = off;
-- A webhook about Alipay's payment of order o, with automatic refunds on.
CREATE FUNCTION test.event(p_event text, p_more jsonb DEFAULT '{}') RETURNS text LANGUAGE sql AS $$
	SELECT payments.apply_webhook(gen_random_uuid()::text, p_event,
		'{"provider": "alipay", "number": "o", "trade_no": "t", "mark": "ch_k", "amount": 1000, "currency": "CNY"}' || p_more, p_auto_refund => true) $$;
CREATE FUNCTION test.age(p_by interval) RETURNS text LANGUAGE sql AS $$
	UPDATE payments.movements SET sent_at = sent_at - p_by, due_at = due_at - p_by, payable_until = payable_until - p_by;
	UPDATE payments.orders SET expires_at = expires_at - p_by, reserved_until = reserved_until - p_by, due_at = due_at - p_by;
	SELECT '' $$;
CREATE FUNCTION test.make_legacy(p_id text) RETURNS text LANGUAGE sql AS $$
	UPDATE payments.movements SET origin = 'legacy', direct = NULL WHERE movement_id = p_id RETURNING '' $$;
CREATE FUNCTION test.summary() RETURNS text LANGUAGE sql AS $$
	SELECT concat_ws('; ', (SELECT status || ' ' || refunded FROM payments.orders WHERE order_id = 'o'),
		(SELECT string_agg(kind || ' ' || coalesce(failure_kind, CASE WHEN held <> '' THEN 'held' END, status), ', '
		                   ORDER BY created_at) FROM payments.movements),
		(SELECT 'case ' || string_agg(kind, ', ' ORDER BY case_id) FROM payments.cases WHERE resolved_at IS NULL)) $$;
CREATE FUNCTION test.events() RETURNS text LANGUAGE sql AS $$
	SELECT coalesce(string_agg(kind, ', ' ORDER BY created_at), '') FROM payments.outbox WHERE kind <> 'case_opened' $$`

// charge starts a charge of order $1 at provider $2, under the key $1.
const charge = `SELECT payments.start_charge('m', $1::text, 'POST /v1/charges', sha256('a'), $1, 'ch_' || $1, $2::text, 1000, 'CNY', $1, $1 || '-', false)`

func setup(t *testing.T) (*pgtest.DB, *pgxpool.Pool) {
	t.Helper()
	db := pgtest.Audited(t)
	pool, err := pgxpool.New(t.Context(), db.URL)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, err = pool.Exec(t.Context(), helpers+"; SELECT payments.set_stock('tea-' || n, 1000000) FROM generate_series(0, 3) AS n")
	require.NoError(t, err)
	return db, pool
}

// step is an SQL query without its SELECT, and the text that it must return.
type step [2]string

// runScenarios runs each list of steps in a transaction of its own, and rolls it back.
func runScenarios(t *testing.T, scenarios map[string][]step) {
	t.Helper()
	_, pool := setup(t)
	for name, steps := range scenarios {
		t.Run(name, func(t *testing.T) {
			tx, err := pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
			for _, s := range steps {
				var got string
				require.NoError(t, tx.QueryRow(t.Context(), "SELECT coalesce((SELECT "+s[0]+")::text, 'null')").Scan(&got), s[0])
				require.Equal(t, s[1], got, s[0])
			}
		})
	}
}
