package migrations

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// reviewEarlierOrders opens the cases of the orders that an earlier release left held. It runs after the upgrade has
// released its locks, and locks one order at a time.
func reviewEarlierOrders(ctx context.Context, m Migrator) error {
	var orders [][]string
	err := pgx.BeginTxFunc(ctx, m.Conn, upgradeOptions, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SET LOCAL statement_timeout = 0"); err != nil {
			return err
		}
		const list = "SELECT array_agg(DISTINCT ARRAY[o.merchant, o.order_id]) FROM payments.list_earlier_orders() AS o"
		return tx.QueryRow(ctx, list).Scan(&orders)
	})
	for i := 0; err == nil && i < len(orders); i++ {
		err = pgx.BeginTxFunc(ctx, m.Conn, upgradeOptions, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, "SELECT payments.review_earlier_order($1, $2)", orders[i][0], orders[i][1])
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("review the held orders: %w", err)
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
