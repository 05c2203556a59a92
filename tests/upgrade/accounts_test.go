//go:build slow

package upgrade

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

const listDeliverable = `SELECT o.merchant || ' ' || o.order_id
	FROM payments.orders AS o, payments.get_order(o.merchant, o.order_id) AS s WHERE s.deliverable ORDER BY 1`

var listedOrder = regexp.MustCompile(`^order "([^"]+)" of merchant "([^"]+)" is not deliverable`)

// migrateAndList returns the orders that the upgrade has reported as not deliverable, as listDeliverable does.
func migrateAndList(t *testing.T, db *pgtest.DB) (listed []string) {
	m := migrations.Migrator{Conn: db.Conn(t)}
	_, err := m.Upgrade(t.Context())
	require.NoError(t, err)
	m.Report = func(message string) {
		if match := listedOrder.FindStringSubmatch(message); match != nil {
			listed = append(listed, match[2]+" "+match[1])
		}
	}
	require.NoError(t, m.Finish(t.Context()))
	return listed
}

func TestAccountsChangeNoDeliveryAndSendNothing(t *testing.T) {
	forEachRelease(t, Releases, func(t *testing.T, release Release) {
		before, after := pgtest.Empty(t), pgtest.Empty(t)
		require.NoError(t, release.Restore(t.Context(), before.Conn(t)))
		require.NoError(t, release.Restore(t.Context(), after.Conn(t)))
		runCommand(t, before, releasedProgram(t, lastRelease), "migrate")
		listed := migrateAndList(t, after)
		want, got := before.Conn(t), after.Conn(t)
		require.Equal(t, queryStrings(t, want, listDeliverable), queryStrings(t, got, listDeliverable))
		for _, order := range listed {
			require.NotContains(t, queryStrings(t, got, listDeliverable), order)
		}
		// The last release announced the cases of the orders that an older one had left held.
		const events = "SELECT (order_id, kind, reference)::text FROM payments.outbox"
		require.ElementsMatch(t, queryStrings(t, got, events), queryStrings(t, want,
			events+fmt.Sprintf(" WHERE NOT (%t AND starts_with(reference, 'order_held:'))", release.Schema < 36)))
		const due = "SELECT (order_id, tries, due_at)::text FROM payments.%s WHERE due_at IS NOT NULL"
		require.Subset(t, queryStrings(t, want, fmt.Sprintf(due, "refusals")),
			queryStrings(t, got, fmt.Sprintf(due, "returns")))

		const rows = `SELECT r::text FROM payments.returns AS r UNION ALL SELECT c::text FROM payments.cases AS c
			UNION ALL SELECT e::text FROM payments.outbox AS e`
		settled := queryStrings(t, got, rows)
		pgtest.RunScript(t, got, "SELECT payments.settle_payments(merchant, order_id) FROM payments.orders")
		require.ElementsMatch(t, settled, queryStrings(t, got, rows), "the next change finds nothing to catch up on")
	})
}

// oweSQL runs on the functions of the last release. Each order is paid with 10.00, and its name says what happens.
const oweSQL = `
CREATE FUNCTION pg_temp.refund(p_order text, p_id text, p_amount int, p_result text, p_code text DEFAULT 'no')
RETURNS void LANGUAGE sql AS $$
    SELECT payments.finish_attempt('owes', p_id, r.fence, p_order, p_id,
               jsonb_build_object('result', p_result, 'code', p_code), replace(p_result, 'declined', 'failed'), 201)
      FROM payments.start_refund('owes', p_id, 'POST', sha256('a'), p_order, p_id, p_id, p_amount,
                                 p_listed => 'no_list') AS r
$$;
CREATE FUNCTION pg_temp.tell(p_order text, p_event text, p_facts jsonb) RETURNS void LANGUAGE sql AS $$
    SELECT payments.apply_webhook(gen_random_uuid()::text, p_event, jsonb_build_object(
        'provider', 'stripe', 'number', p_order, 'trade_no', p_order, 'amount', 1000, 'currency', 'USD') || p_facts)
$$;
DO $do$
DECLARE
    v_id text;
BEGIN
    PERFORM payments.get_recovery(); -- Restoring the dump counts as a loss of commits.
    PERFORM payments.end_recovery();
    FOREACH v_id IN ARRAY '{rejected,rejected-repaid,rejected-part-repaid,gone,failed,failed-closed,failed-halves,
                            undelivered,extra,extra-closed,extra-lost,pending}'::text[] LOOP
        PERFORM payments.finish_attempt('owes', v_id, r.fence, v_id, 'ch_' || v_id,
            jsonb_build_object('result', 'succeeded', 'trade_no', v_id, 'mark', 'ch_' || v_id), 'succeeded', 201)
           FROM payments.start_charge('owes', v_id, 'POST /v1/charges', sha256('a'), v_id, 'ch_' || v_id, 'stripe',
                                      1000, 'USD', v_id, 'tea', false) AS r;
        IF v_id LIKE 'rejected%' THEN
            PERFORM pg_temp.refund(v_id, 'r-' || v_id, CASE v_id WHEN 'rejected' THEN 1000 ELSE 300 END, 'declined');
        ELSIF v_id LIKE 'failed%' THEN
            PERFORM pg_temp.refund(v_id, 'r-' || v_id, 500, 'succeeded');
            PERFORM pg_temp.tell(v_id, 'refund_failed', jsonb_build_object('refund_number', 'r-' || v_id));
        ELSIF v_id LIKE 'extra%' THEN
            PERFORM pg_temp.tell(v_id, 'paid', jsonb_build_object('trade_no', 't-' || v_id, 'mark', 'ch_' || v_id));
        END IF;
    END LOOP;
    PERFORM payments.operator_record_repayment('owes', 'rejected-repaid', 'T1', 100, 'Ann', 'a transfer');
    PERFORM payments.operator_record_repayment('owes', 'rejected-repaid', 'T2', 200, 'Ann', 'a transfer');
    PERFORM payments.operator_record_repayment('owes', 'rejected-part-repaid', 'T1', 100, 'Ann', 'a transfer');
    PERFORM pg_temp.refund('gone', 'r-gone', 1000, 'declined', 'charge_already_refunded');
    PERFORM pg_temp.refund('failed-halves', 'r-half', 500, 'succeeded');
    PERFORM pg_temp.refund('pending', 'r-pending', 300, 'pending');
    PERFORM pg_temp.refund('undelivered', 'r-undelivered', 1000, 'pending');
    PERFORM pg_temp.tell('undelivered', 'refund_undelivered', '{"refund_number": "r-undelivered"}');
    PERFORM pg_temp.tell('extra-lost', 'refund_full',
        '{"number": null, "trade_no": "t-extra-lost", "refund_trade_no": "re_1", "refund_amount": 1000}');
    PERFORM pg_temp.tell('extra-lost', 'dispute_lost',
        '{"number": null, "trade_no": "t-extra-lost", "dispute_id": "du_x", "dispute_amount": 1000}');
    PERFORM payments.operator_resolve_case(c.case_id, 'Ann', 'sent by bank transfer')
       FROM payments.cases AS c WHERE c.merchant = 'owes' AND c.order_id LIKE '%-closed';
END;
$do$`

func TestStoredDebtsBecomeAccounts(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	require.NoError(t, lastRelease.Restore(t.Context(), db.Conn(t)))
	pgtest.RunScript(t, db.Conn(t), oweSQL)
	deliverable := queryStrings(t, db.Conn(t), listDeliverable)
	listed := migrateAndList(t, db)
	conn := db.Conn(t)
	require.ElementsMatch(t, []string{"owes gone", "owes extra-lost"}, listed)
	require.ElementsMatch(t, deliverable, append(queryStrings(t, conn, listDeliverable), listed...))

	const debts = `SELECT concat(r ->> 'order_id', ' ', r -> 'amount')
		FROM jsonb_array_elements(payments.operator_orders('owes', 'owed') -> 'rows') AS r`
	require.ElementsMatch(t, []string{"failed 500", "failed-halves 500", "undelivered 1000", "extra 1000"},
		queryStrings(t, conn, debts))
	require.ElementsMatch(t, []string{"failed-closed 500", "extra-closed 0"}, queryStrings(t, conn,
		`SELECT o.order_id || ' ' || a.refundable FROM payments.orders AS o, payments.list_payments(o) AS a
		  WHERE o.merchant = 'owes' AND a.written_off > 0`))

	for order, want := range map[string]string{
		"rejected": "claimed", "rejected-repaid": "refund_exists", "rejected-part-repaid": "refund_exists",
		"failed": "claimed", "failed-closed": "refund_exists",
	} {
		require.Equal(t, []string{want}, queryStrings(t, conn, `
			SELECT r.outcome FROM payments.movements AS m, payments.start_refund('owes', 'again-' || m.order_id, 'POST',
			    sha256('a'), m.order_id, m.movement_id, 'token', m.amount, p_listed => 'no_list') AS r
			 WHERE m.merchant = 'owes' AND m.movement_id = 'r-`+order+`'`), order)
	}
	pgtest.RunScript(t, conn, `SELECT payments.record_evidence('owes', 'pending', 'r-pending', '{"result": "returned"}')`)
	require.ElementsMatch(t,
		[]string{"failed-halves 500", "undelivered 1000", "extra 1000", "rejected-part-repaid 200", "pending 300"},
		queryStrings(t, conn, debts))
}

// addOrdersSQL runs on the last release's tables. Of a hundred orders, five are refunded, one has a rejected refund,
// and one has a failed refund with an open case.
const addOrdersSQL = `
SET session_replication_role = replica;
CREATE TEMP TABLE many AS SELECT 'many-' || n AS id, n %% 100 AS lot, now() - n * interval '1 minute' AS at
  FROM generate_series(1, %d) AS n;
INSERT INTO payments.orders (merchant, order_id, amount, currency, status, paid_charge_id, lane, uneventful, created_at,
                             updated_at)
SELECT 'many', id, 1000, 'USD', 'paid', id, 'paid stripe', lot > 6, at, at FROM many;
INSERT INTO payments.movements (merchant, movement_id, order_id, of_id, kind, idempotency_key, fence, provider, amount,
                                currency, status, failure_kind, created_at, updated_at)
SELECT 'many', id, id, NULL, 'charge', id, 0, 'stripe', 1000, 'USD', 'succeeded', NULL, at, at FROM many
UNION ALL
SELECT 'many', 'r-' || id, id, id, 'refund', id, 0, 'stripe', 300, 'USD',
       CASE WHEN lot < 2 THEN 'failed' ELSE 'succeeded' END, CASE WHEN lot < 2 THEN 'refused' END, at, at
  FROM many WHERE lot <= 6;
INSERT INTO payments.outbox (merchant, order_id, kind, created_at, due_at, delivered_at)
SELECT 'many', id, 'order_confirmation', at, at, at FROM many WHERE lot <= 6;
INSERT INTO payments.cases (merchant, order_id, charge_id, kind, event_key, detail, opened_at)
SELECT 'many', id, id, 'refund_failed', 'r-' || id, jsonb_build_object('refund_id', 'r-' || id, 'amount', 300), at
  FROM many WHERE lot = 0;
RESET session_replication_role;
ANALYZE payments.orders, payments.movements, payments.cases, payments.outbox`

// With -v and -orders, this also times the migration.
func TestOwedListOfAnUpgradedShopReadsTheSameForEachRow(t *testing.T) {
	t.Parallel()
	const list = "SELECT payments.operator_orders(p_status => 'owed', p_merchant => 'many', p_limit => 5)"
	measure := func(orders int) int {
		db := pgtest.Empty(t)
		require.NoError(t, lastRelease.Restore(t.Context(), db.Conn(t)))
		pgtest.RunScript(t, db.Conn(t), fmt.Sprintf(addOrdersSQL, orders))
		m, began := migrations.Migrator{Conn: db.Conn(t)}, time.Now()
		_, err := m.Upgrade(t.Context())
		require.NoError(t, err)
		upgraded := time.Now()
		require.NoError(t, m.Finish(t.Context()))
		t.Logf("%d orders: %s for the upgrade, %s for its steps", orders, upgraded.Sub(began), time.Since(upgraded))
		require.Equal(t, []string{fmt.Sprint(orders / 100 * 300)},
			queryStrings(t, m.Conn, "SELECT sum(owed)::text FROM payments.returns WHERE merchant = 'many'"))
		return countBuffers(t, m.Conn, list)
	}
	small, large := measure(*listedOrders/10), measure(*listedOrders)
	t.Logf("five debts read %d and then %d buffers", small, large)
	require.LessOrEqual(t, large, small*3/2)
}

func countBuffers(t *testing.T, conn *pgx.Conn, sql string) int {
	pgtest.RunScript(t, conn, sql) // A connection's first call also plans its queries.
	var plans []struct {
		Plan struct {
			Hit  int `json:"Shared Hit Blocks"`
			Read int `json:"Shared Read Blocks"`
		}
	}
	require.NoError(t, conn.QueryRow(t.Context(), "EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "+sql).Scan(&plans))
	return plans[0].Plan.Hit + plans[0].Plan.Read
}
