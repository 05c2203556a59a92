//go:build citus

package migrations_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

func TestLaterMigrationOnCitus(t *testing.T) {
	db := pgtest.New(t)
	tables, functions := next(t, `
		ALTER TABLE payments.orders ADD COLUMN note text;
		CREATE INDEX orders_note ON payments.orders (note);
		DROP TRIGGER IF EXISTS late_data_is_erased ON payments.movements;
		ALTER TYPE payments.evidence ADD ATTRIBUTE note text;
		ALTER TABLE payments.installation ADD COLUMN note text DEFAULT 'added'`, map[string]string{
		"payments/orders/cancel_order.sql": `
			CREATE OR REPLACE FUNCTION payments.cancel_order(p_merchant text, p_order_id text, p_more int DEFAULT 0) RETURNS text
			LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
			BEGIN
			    PERFORM note FROM payments.orders WHERE merchant = p_merchant;
			    RETURN (SELECT note || ' on the ' || payments.get_node_role() FROM payments.installation);
			END $$;`,
	})
	require.NoError(t, migrations.ApplyFiles(t.Context(), db.Conn(t), tables, functions))
	var result string
	require.NoError(t, db.AppConn(t).QueryRow(t.Context(), "SELECT payments.cancel_order('shop', 'order')").Scan(&result))
	require.Equal(t, "added on the worker", result)
}
