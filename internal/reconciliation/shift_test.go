package reconciliation_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

func TestAMonthFromAnotherTimeZoneLeavesItsEdgeIncomplete(t *testing.T) {
	t.Parallel()
	const singapore, losAngeles = 8 * time.Hour, -8 * time.Hour
	for name, test := range map[string]struct {
		// paid lists the times of the payments. A payment marked with * appears in the imported statement.
		paid, columns string
		zone          time.Duration
		partial       string
		missing       int
	}{
		"a line before the month":    {"10-31T20* 11-15T12* 11-30T20", "created_utc", singapore, "2025-11-30", 0},
		"a line after the month":     {"11-01T04 11-15T12* 12-01T04*", "created_utc", losAngeles, "2025-11-01", 0},
		"both times":                 {"11-15T12* 11-30T20", "created_utc,created", singapore, "2025-11-30", 0},
		"only local times":           {"10-31T20* 11-15T12* 11-30T20", "created", singapore, "2025-11-30", 0},
		"only local times, westward": {"11-01T04 11-15T12*", "created", losAngeles, "2025-11-01", 0},
		"one more day at each end":   {"10-31T20* 11-15T12* 11-30T12 11-30T20*", "created_utc,created", singapore, "", 1},
		"a longer file":              {"10-20T12* 11-15T12* 11-30T20", "created_utc", 0, "", 1},
		"UTC":                        {"11-15T12* 11-30T20", "created", 0, "", 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := openShop(t)
			text := test.columns + ",balance_transaction_id,currency,gross,fee,reporting_category,payment_intent_id\n"
			listed := map[string]time.Time{}
			for i, paid := range strings.Fields(test.paid) {
				at, err := time.Parse("2006-01-02T15", "2025-"+strings.TrimSuffix(paid, "*"))
				require.NoError(t, err)
				if id := s.Pay("stripe", fmt.Sprint("tea", i), 1000, at, true); strings.HasSuffix(paid, "*") {
					listed[id] = at
				}
			}
			s.Commit()
			for id, at := range listed {
				times := strings.NewReplacer("created_utc", at.Format(time.DateTime), "created", at.Add(test.zone).Format(time.DateTime)).Replace(test.columns)
				text += fmt.Sprintf("%s,txn_%s,usd,10.00,0.30,charge,%s\n", times, id, s.Query("SELECT trade_no FROM payments.movements WHERE movement_id = $1", id)[0])
			}
			november := reconciliation.File{Period: statements.MonthOf(noon)}
			imported, err := importText(s, text, november)
			require.NoError(t, err)
			require.NoError(t, s.Books.DeclareEmpty(t.Context(), "stripe", statements.OneDay(time.Date(2025, 12, 2, 0, 0, 0, 0, time.UTC)), "ann"))
			require.Len(t, s.OpenCases(), test.missing)
			require.Equal(t, test.partial, statements.OneDay(imported.PartialDay).String())
			require.Equal(t, strings.Fields(test.partial), append([]string{}, s.Query(`
				SELECT d::date::text FROM generate_series('2025-11-01'::date, '2025-11-30', '1 day') AS d EXCEPT SELECT day::text FROM payments.statements`)...))

			again, err := importText(s, text, november)
			require.NoError(t, err)
			require.True(t, again.Duplicate)
		})
	}
}
