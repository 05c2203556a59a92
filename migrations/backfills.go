package migrations

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	listUnsettledOrders = `
SELECT array_agg(DISTINCT ARRAY[r.merchant, r.order_id]) FROM payments.returns AS r WHERE r.excess IS NULL`

	// The order of a held payment may not exist.
	lockUnsettledOrder = `
SELECT (NOT o.withheld AND o.refused_at IS NULL AND o.status <> 'refunded') IS TRUE, clock_timestamp()
  FROM payments.lock_order(p_merchant => $1::text, p_order_id => $2::text) AS o`

	// dropNewEvents runs under the order's lock, so it finds only the events of its own transaction.
	dropNewEvents = `
WITH dropped AS (
    DELETE FROM payments.outbox AS e WHERE e.merchant = $1::text AND e.order_id = $2::text AND e.created_at >= $3)
SELECT bool_or(o.withheld) IS TRUE FROM payments.orders AS o WHERE o.merchant = $1::text AND o.order_id = $2::text`
)

// settleAccounts brings the cases and debts of stored payments in line with their new accounts. It sends no event, so
// it reports each order that is no longer deliverable. It locks one order at a time.
func settleAccounts(ctx context.Context, m Migrator) error {
	var orders [][]string
	err := pgx.BeginTxFunc(ctx, m.Conn, upgradeOptions, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SET LOCAL statement_timeout = 0"); err != nil {
			return err
		}
		return tx.QueryRow(ctx, listUnsettledOrders).Scan(&orders)
	})
	for i := 0; err == nil && i < len(orders); i++ {
		merchant, id := orders[i][0], orders[i][1]
		var wasDeliverable, isWithheld bool
		err = pgx.BeginTxFunc(ctx, m.Conn, upgradeOptions, func(tx pgx.Tx) error {
			var lockedAt time.Time
			if err := tx.QueryRow(ctx, lockUnsettledOrder, merchant, id).Scan(&wasDeliverable, &lockedAt); err != nil {
				return err
			}
			if _, err := tx.Exec(ctx, "SELECT payments.settle_payments($1, $2)", merchant, id); err != nil {
				return err
			}
			return tx.QueryRow(ctx, dropNewEvents, merchant, id, lockedAt).Scan(&isWithheld)
		})
		if err == nil && wasDeliverable && isWithheld {
			m.report("order %q of merchant %q is not deliverable: its money is missing or may have gone back",
				id, merchant)
		}
	}
	if err != nil {
		return fmt.Errorf("settle the accounts of the stored payments: %w", err)
	}
	return nil
}

// backfillSignedFigures stores the figures of the months that were signed off without them. It reads all their lines,
// so it runs after the upgrade has released its locks.
func backfillSignedFigures(ctx context.Context, m Migrator) error {
	for more := true; more; {
		err := pgx.BeginTxFunc(ctx, m.Conn, upgradeOptions, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "SET LOCAL statement_timeout = 0"); err != nil {
				return err
			}
			return tx.QueryRow(ctx, "SELECT payments.statement_backfill_figures()").Scan(&more)
		})
		if err != nil {
			return fmt.Errorf("store the figures of signed months: %w", err)
		}
	}
	return nil
}
