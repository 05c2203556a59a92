//go:build slow

package upgrade

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// restoreMoneyInCases returns the dump of 0.12.0, which kept some money only in cases (record_accounts_test.go).
func restoreMoneyInCases(t *testing.T) *pgtest.DB {
	db := pgtest.Empty(t)
	release := Releases[slices.IndexFunc(Releases, func(r Release) bool { return r.Schema == 43 })]
	require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
	return db
}

const reviewStatements = "SELECT payments.statement_review(account) FROM payments.statements GROUP BY account"

// describeMoney returns each payment of an order, and then the order's open cases.
const describeMoney = `
SELECT concat_ws('; ', (
    SELECT string_agg(concat_ws(', ', coalesce(a.held, a.reason, 'deliverable') || ' ' || a.paid,
                                'returned ' || nullif(a.returned, 0), 'owes ' || nullif(a.owed, 0),
                                'written off ' || nullif(a.written_off - a.replaced, 0), 'hold ' || a.hold), '; ')
      FROM payments.movements AS m, payments.get_account(m.merchant, m.movement_id) AS a
     WHERE m.order_id = '%[1]s' AND m.of_id IS NULL AND m.status = 'succeeded'), (
    SELECT 'case ' || string_agg(c.kind, ' ' ORDER BY c.kind)
      FROM payments.cases AS c WHERE c.order_id = '%[1]s' AND c.resolved_at IS NULL))`

func TestMoneyInCasesIsBooked(t *testing.T) {
	t.Parallel()
	db := restoreMoneyInCases(t)
	conn := db.Conn(t)
	const sent = `SELECT (order_id, kind, reference)::text FROM payments.outbox
		UNION ALL SELECT movement_id FROM payments.movements WHERE kind = 'refund'`
	before := queryStrings(t, conn, sent)
	require.ElementsMatch(t, []string{"shop halfpaid", "shop halfpaidresolved"}, migrateAndList(t, db))
	conn = db.Conn(t)
	require.ElementsMatch(t, before, queryStrings(t, conn, sent))
	pgtest.RunScript(t, conn, reviewStatements) // A server does this next, which ends the cases of matched lines.

	// Nobody knows what has gone back of a payment that stood in a case, so none is offered to its buyer.
	for order, want := range map[string]string{
		"less-stripe":          "amount_mismatch 700, hold unconfirmed; case amount_mismatch",
		"less-alipay":          "amount_mismatch 700, hold unconfirmed; case amount_mismatch",
		"less-stripe-resolved": "amount_mismatch 700, written off 700, hold unconfirmed",
		"less-alipay-resolved": "amount_mismatch 700, written off 700, hold unconfirmed",
		"short-transfer":       "case amount_mismatch",
		"halfpaid":             "unconfirmed 1000, hold amount_mismatch; case order_held",
		"halfpaidresolved":     "unconfirmed 1000, hold amount_mismatch; case order_held",
		"no-such-order":        "unknown_order 1000, hold unconfirmed; case unknown_order",
		"paid-earlier":         "earlier_payment 1000, hold unconfirmed; case earlier_payment",

		"written-off":          "deliverable 1000, written off 300",
		"written-off-reopened": "deliverable 1000, owes 300; case refund_failed",
		"written-off-refunded": "deliverable 1000, returned 300",

		"statement-refund":          "deliverable 1000, returned 300; case unknown_refund",
		"statement-refund-resolved": "deliverable 1000, returned 300",
		"chargebackresolved":        "returned 1000, returned 1000, hold returned",
	} {
		assert.Equal(t, []string{want}, queryStrings(t, conn, fmt.Sprintf(describeMoney, order)), order)
	}
}

func TestBookingChangesNoSignedFigure(t *testing.T) {
	t.Parallel()
	review := func(migrates bool) []string {
		db := restoreMoneyInCases(t)
		pgtest.RunScript(t, db.Conn(t), `
			INSERT INTO payments.statement_signoffs (month, provider, account, step, signed_off, actor, reason, at)
			SELECT DISTINCT date_trunc('month', t.day)::date, t.provider, t.account, 1, true, 'ann', '', now()
			  FROM payments.statement_lines AS t WHERE t.day > '2025-12-01'`)
		if migrates {
			migrateAndList(t, db)
		}
		conn := db.Conn(t)
		pgtest.RunScript(t, conn, reviewStatements)
		return queryStrings(t, conn, `
			SELECT (l.line_id, l.difference, l.known)::text FROM payments.statement_lines AS l
			UNION ALL SELECT t::text FROM payments.statements AS t
			UNION ALL SELECT figures::text FROM payments.statement_signoffs WHERE month < '2025-12-01'`)
	}
	require.ElementsMatch(t, review(false), review(true))
}

// The adapters decide which rejections may mean that money has gone back, and the migration has its own list of them.
func TestUpgradeHoldsEachRejectionThatMayMeanARefund(t *testing.T) {
	t.Parallel()
	type rejection struct{ provider, code, message string }
	held := []rejection{{"wechat", "INVALID_REQUEST", "订单已全额退款"}, {"wechat", "INVALID_REQUEST", ""}}
	for _, provider := range providers.All() {
		for _, failure := range []psp.RefundFailure{psp.RefundAlreadyMade, psp.RefundTooLarge} {
			for _, code := range provider.RefundFailures[failure] {
				if code != "payonce_fully_refunded" { // Its rows have had their hold from the start.
					held = append(held, rejection{provider.Name, code, ""})
				}
			}
		}
	}
	rejections := slices.Concat(held, []rejection{{"wechat", "INVALID_REQUEST", "超过退款期限"}, {"alipay", "49", ""}})
	db := restoreHistories(t, slices.Repeat([]string{"rejected"}, len(rejections)))
	var want []string
	for i, r := range rejections {
		_, err := db.Conn(t).Exec(t.Context(), `
			UPDATE payments.movements SET provider = $2, failure_code = $3, failure_message = $4
			 WHERE order_id = $1 AND kind = 'refund'`, fmt.Sprint("h", i), r.provider, r.code, r.message)
		require.NoError(t, err)
		if i < len(held) {
			want = append(want, fmt.Sprint("owes h", i))
		}
	}
	require.ElementsMatch(t, want, migrateAndList(t, db))
}
