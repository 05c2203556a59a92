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
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

// In the dumps from before order_held, the last release opened that case for the order "returned". Staff have resolved
// its failed refund, which now writes the money off, so nothing is left to decide.
var comparedTables = []string{
	"guard.idempotency_keys", "payments.orders", "payments.order_items", "payments.movements",
	"payments.cases WHERE NOT (kind = 'order_held' AND order_id = 'returned' AND opened_at > $began)",
	"payments.journal WHERE NOT (event = 'case_order_held' AND order_id = 'returned' AND at > $began)",
}

// comparedAs has the columns whose values may differ, each with the part that must be equal.
var comparedAs = map[string]string{
	// The last release left these unfilled in older dumps. TestUpgradeFillsEveryOrder checks their values.
	"payments.orders.lane": "NULL", "payments.orders.uneventful": "NULL",
	// The column is gone. TestAccountsChangeNoDeliveryAndSendNothing compares what it decided.
	"payments.cases.stops_delivery": "NULL",
	// A refused order now counts as withheld too. Its flag sends no event.
	"payments.orders.withheld": "withheld OR refused_at IS NOT NULL",
	// An open debt's case now names the provider, says that it is about a repayment also in older dumps, and has a
	// failure code only if its refund has failed.
	"payments.cases.detail": `CASE WHEN resolved_at IS NOT NULL THEN detail
		WHEN kind = 'refund_failed' THEN detail - 'provider' - 'manual'
		WHEN kind = 'refund_undelivered' THEN detail - 'provider' - 'failure_code' ELSE detail END`,
	// Without the rows of the order "returned", the upgrade's later rows get lower IDs.
	"payments.cases.case_id":    "CASE WHEN opened_at < $began THEN case_id END",
	"payments.journal.entry_id": "CASE WHEN at < $began THEN entry_id END",
}

func listComparedColumns(t *testing.T, conn *pgx.Conn, table string) string {
	columns := queryStrings(t, conn, `SELECT quote_ident(attname) FROM pg_attribute
		WHERE attrelid = '`+table+`'::regclass AND attnum > 0 AND NOT attisdropped`)
	for i, column := range columns {
		columns[i] = cmp.Or(comparedAs[table+"."+column], column) + " AS " + column
	}
	return strings.Join(columns, ", ")
}

// eraseAsIntended removes what the last release kept too long: paid charges' secrets, and the messages of orders that
// may have been erased.
const eraseAsIntended = `
UPDATE payments.movements SET failure_message = ''
 WHERE (failure_message IS NOT NULL OR status NOT IN ('succeeded', 'failed'))
   AND concat(metadata, subject, reason, saved_method) = '' AND next_action = '{}';
UPDATE payments.movements SET next_action = '{}' WHERE status = 'succeeded' AND next_action ? 'client_secret'`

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
	query := strings.ReplaceAll("SELECT to_jsonb(r)::text FROM (SELECT "+columns+" FROM "+table+") AS r",
		"$began", began.Format("'"+time.RFC3339+"'"))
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
		pgtest.RunScript(t, want, eraseAsIntended)
		for _, table := range comparedTables {
			columns := listComparedColumns(t, want, strings.Fields(table)[0])
			rows := readRows(t, want, table, columns, began)
			require.Equal(t, rows, readRows(t, got, table, columns, began), table)
			compared += len(rows)
		}
		require.Greater(t, compared, 100)
		t.Logf("%d rows are equal", compared)
	})
}
