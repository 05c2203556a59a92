//go:build slow

package payments_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/tier"
)

// The final state is the same for every ordering of the events, including a duplicate payment webhook, and the status
// never moves backward. Each change tries every seventh ordering, and the nightly run tries the others.
func TestEveryOrderOfEventsEndsTheSame(t *testing.T) {
	t.Parallel()
	_, pool := setup(t)
	// This trigger fails any update that moves an order's status backward, or changes its amount or currency.
	_, err := pool.Exec(t.Context(), `CREATE FUNCTION test.forward() RETURNS trigger LANGUAGE plpgsql AS $$
	DECLARE v_rank jsonb := '{"pending": 1, "processing": 1, "closed": 2, "paid": 3, "partially_refunded": 4, "refunded": 5}';
	BEGIN
		IF (v_rank ->> new.status)::int < (v_rank ->> old.status)::int OR new.amount <> old.amount OR new.currency <> old.currency THEN
			RAISE EXCEPTION 'order % moved from % to %', new.order_id, old.status, new.status;
		END IF;
		RETURN new;
	END $$;
	CREATE TRIGGER forward BEFORE UPDATE ON payments.orders FOR EACH ROW EXECUTE FUNCTION test.forward()`)
	require.NoError(t, err)

	type life struct {
		provider string
		events   map[string]string
		order    []string
	}
	orders := make(chan life)
	var workers sync.WaitGroup
	var mu sync.Mutex
	count := 0
	for worker := range 4 {
		workers.Go(func() {
			for one := range orders {
				mu.Lock()
				count++
				id := fmt.Sprintf("o%d-%d", worker, count)
				mu.Unlock()
				batch := &pgx.Batch{}
				batch.Queue(begin, id, fmt.Sprintf("tea-%d", worker))
				batch.Queue(charge, id, one.provider)
				for _, event := range one.order {
					batch.Queue(one.events[event], id)
				}
				if err := pool.SendBatch(t.Context(), batch).Close(); err != nil {
					t.Errorf("%s, %v: %v", one.provider, one.order, err)
				}
			}
		})
	}
	listed := 0
	for _, of := range lives {
		for _, names := range of.happens {
			permutations(names, func(order []string) {
				if listed++; tier.Includes(listed%7 == 0) {
					orders <- life{of.provider, of.events, order}
				}
			})
		}
	}
	close(orders)
	workers.Wait()
	t.Logf("%d orders of events", count)
	require.Equal(t, 2520+2520+720+360+720+360+60+2520+360+120, listed)
	require.GreaterOrEqual(t, count, listed/7)

	for _, of := range lives {
		var elsewhere int
		require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM payments.orders AS o
		  JOIN payments.charges AS c ON c.charge_id = o.paid_charge_id
		 WHERE c.provider = $1 AND o.status <> $2`, of.provider, of.end).Scan(&elsewhere))
		require.Zero(t, elsewhere, "%s orders that are not %s", of.provider, of.end)
	}
	for what, sql := range map[string]string{
		"order not paid":       `SELECT count(*) FROM payments.orders WHERE paid_charge_id IS NULL`,
		"charge not succeeded": `SELECT count(*) FROM payments.charges WHERE status <> 'succeeded'`,
		"confirmation not once": `SELECT count(*) FROM payments.orders AS o WHERE (SELECT (j.detail ->> 'event' <> 'refund_full')::int FROM payments.journal AS j
			WHERE j.order_id = o.order_id AND j.detail ->> 'event' ~ '^(paid|refund)' ORDER BY j.entry_id LIMIT 1) -- none if first seen refunded
			<> (SELECT count(*) FROM payments.outbox AS b WHERE b.order_id = o.order_id AND b.kind = 'order_confirmation')`,
		"payment not once":         `SELECT count(*) FROM payments.orders AS o WHERE 1 <> (SELECT count(*) FROM payments.journal AS j WHERE j.order_id = o.order_id AND j.event = 'charge_succeeded')`,
		"refunds not the capture":  `SELECT count(*) FROM payments.orders AS o WHERE o.amount <> (SELECT sum(r.amount) FROM payments.refunds AS r WHERE r.order_id = o.order_id AND r.status = 'succeeded')`,
		"stock not taken once":     `SELECT count(*) FROM payments.order_items WHERE stock <> 'taken'`,
		"stock reserved":           `SELECT sum(reserved) FROM payments.inventory`,
		"stock lost or multiplied": `SELECT 4000000 - sum(on_hand) - (SELECT count(*) FROM payments.orders) FROM payments.inventory`,
		"key without an answer":    `SELECT count(*) FROM guard.idempotency_keys WHERE completed_at IS NULL`,
	} {
		var wrong int
		require.NoError(t, pool.QueryRow(t.Context(), sql).Scan(&wrong))
		require.Zero(t, wrong, what)
	}
}
