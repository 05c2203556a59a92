//go:build slow

package upgrade

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

// hasNoBookedMoney leaves out the orders whose money the last release kept in cases, or wrote off. This upgrade books
// that money, which held_payments_test.go checks. Compare all rows again after a release.
const hasNoBookedMoney = ` WHERE order_id NOT IN (SELECT order_id FROM payments.cases WHERE written_off > 0 OR kind IN (
	'amount_mismatch', 'earlier_payment', 'unknown_order', 'unknown_charge', 'unknown_payment', 'paid_twice',
	'unknown_refund', 'disputed'))`

var comparedTables = []string{
	"guard.idempotency_keys", "payments.order_items", "payments.orders" + hasNoBookedMoney,
	"payments.movements" + hasNoBookedMoney, "payments.returns" + hasNoBookedMoney,
	"payments.cases" + hasNoBookedMoney, "payments.journal" + hasNoBookedMoney,
}

// comparedAs has the columns whose values may differ, each with the part that must be equal. Empty it after a release.
var comparedAs = map[string]string{}

func listComparedColumns(t *testing.T, conn *pgx.Conn, table string) string {
	columns := queryStrings(t, conn, `SELECT quote_ident(attname) FROM pg_attribute
		WHERE attrelid = '`+table+`'::regclass AND attnum > 0 AND NOT attisdropped`)
	for i, column := range columns {
		columns[i] = cmp.Or(comparedAs[table+"."+column], column) + " AS " + column
	}
	return strings.Join(columns, ", ")
}

// readRows returns sorted rows as JSON. It hides the times at which the test itself ran.
func readRows(t *testing.T, conn *pgx.Conn, table, columns string, began time.Time) (rows []string) {
	var hide func(any) any
	hide = func(value any) any {
		switch value := value.(type) {
		case map[string]any:
			for name, member := range value {
				value[name] = hide(member)
			}
		case string:
			if at, err := time.Parse(time.RFC3339, value); err == nil && at.After(began) && at.Before(time.Now()) {
				return "now"
			}
		}
		return value
	}
	query := "SELECT to_jsonb(r)::text FROM (SELECT " + columns + " FROM " + table + ") AS r"
	for _, text := range queryStrings(t, conn, query) {
		var row any
		require.NoError(t, json.Unmarshal([]byte(text), &row))
		encoded, err := json.Marshal(hide(row))
		require.NoError(t, err)
		rows = append(rows, string(encoded))
	}
	slices.Sort(rows)
	return rows
}

// Each release's data is the same after this version's upgrade as after the last release's.
func TestUpgradeStoresWhatTheLastReleaseStored(t *testing.T) {
	forEachRelease(t, Releases, func(t *testing.T, release Release) {
		began := time.Now()
		before, after := pgtest.Empty(t), pgtest.Empty(t)
		require.NoError(t, release.Restore(t.Context(), before.Conn(t)))
		require.NoError(t, release.Restore(t.Context(), after.Conn(t)))
		runCommand(t, before, releasedProgram(t, lastRelease), "migrate")
		require.NoError(t, migrations.Apply(t.Context(), after.Conn(t)))
		want, got, compared := before.Conn(t), after.Conn(t), 0
		for _, table := range comparedTables {
			columns := listComparedColumns(t, want, strings.Fields(table)[0])
			rows := readRows(t, want, table, columns, began)
			assert.ElementsMatch(t, rows, readRows(t, got, table, columns, began), table)
			compared += len(rows)
		}
		require.Greater(t, compared, 100)
		t.Logf("%d rows are equal", compared)
	})
}
