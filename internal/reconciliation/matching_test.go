package reconciliation_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/statementtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/tests/upgrade"
)

const (
	chargeID     = "ch_00000000000000000000000000000001"
	stripeHeader = "balance_transaction_id,created_utc,currency,fee,gross,reporting_category,payment_intent_id,source_id," +
		"payment_metadata[order_id],payment_metadata[charge_id]\n"
)

// stripeReport builds a Stripe report. Each row gives the columns from the gross amount onwards.
func stripeReport(rows ...string) string {
	text := stripeHeader
	for i, row := range rows {
		text += fmt.Sprintf("txn_%d,2025-11-18 06:0%[1]d:00,usd,0.00,%s\n", i, row)
	}
	return text
}

// openStripeShop opens a shop with one order, order-1, which was paid with 100.00 USD and refunded by 30.00.
func openStripeShop(t *testing.T) *shop {
	t.Helper()
	s := openShop(t)
	s.Record(chargeID, "charge", "1", "", "stripe", chargeID, 10_000, "USD", "pi_1", noon)
	s.Record("rf-1", "refund", "1", chargeID, "stripe", "rf-1", 3000, "USD", "re_1", noon)
	s.Commit()
	return s
}

func TestWhatALineMeans(t *testing.T) {
	t.Parallel()
	s := openStripeShop(t)
	s.Record("dp-1", "dispute", "1", chargeID, "stripe", "du_1", 7000, "USD", "du_1", noon)
	s.Commit()
	const disputed, won = "-70.00,dispute,pi_1,du_1", "70.00,dispute_reversal,pi_1,du_1"
	require.NoError(t, apikeys.Store(t.Context(), s.Conn, "sk_test_of_the_tea_shop_0123456789", "tea", ""))
	markOf := func(prefix string) string {
		return s.Query("SELECT 'ch_000000000000800000000000' || left(payments.derive_digits(ARRAY[$1, 'tea', 'order-1']), 8)", prefix)[0]
	}
	const paid, bounced = "100.00,charge,pi_1,ch_1", "-100.00,charge_failure,pi_1,ch_1"
	const refunded, returned = "-30.00,refund,pi_1,re_1", "30.00,refund_failure,pi_1,re_1"
	for _, test := range []struct {
		name, state string
		rows        []string
		// want lists the match result of each line. cases lists the kinds of case that must be open an hour later,
		// when payonce has stopped waiting for the result of a status query.
		want, cases string
	}{
		{"no metadata", "", []string{paid, refunded}, "ok ok", ""},
		{"no payment intent", "", []string{"100.00,charge,,ch_1,order-1," + chargeID}, "ok", ""},
		{"changed amount", "", []string{"1.00,charge,pi_1,ch_1"}, "other_amount", "other_amount"},
		{"another program's order ID", "", []string{"100.00,charge,pi_2,ch_2,order-1"}, "foreign", ""},
		{"another payonce", "", []string{"100.00,charge,pi_2,ch_2,order-1," + markOf("x"), "-5.00,refund,pi_2,re_2,order-1," + markOf("x")}, "foreign foreign", ""},
		{"our lost attempt", "", []string{"100.00,charge,pi_2,ch_2,order-1," + markOf("tea")}, "paid_twice", "paid_twice"},
		{
			"our lost attempt, refunded", "",
			[]string{"100.00,charge,pi_2,ch_2,order-1," + markOf("tea"), "-100.00,refund,pi_2,re_2,order-1," + markOf("tea")},
			"unknown_payment unknown_refund", "unknown_payment unknown_refund",
		},
		{"one payment under another ID", "", []string{"100.00,charge,pi_2,ch_2,order-1," + chargeID}, "unknown_payment", "unknown_payment"},
		{"two payments", "", []string{"100.00,charge,pi_2,ch_2,order-1," + chargeID, paid}, "paid_twice ok", "paid_twice"},
		{"debit in progress", "status = 'pending', debiting = true", []string{paid}, "awaited", ""},
		{"payment that we missed", "status = 'pending'", []string{paid}, "awaited", "unknown_payment"},
		{"failed debit", "status = 'failed'", []string{paid, bounced}, "ok ok", ""},
		{"failed debit, then paid", "", []string{paid, bounced, paid}, "ok ok ok", ""},
		{"reversal that we missed", "", []string{paid, bounced}, "ok awaited", "payment_reversed"},
		{"reversed by our cancel", "status = 'failed', failure_kind = 'returned'", []string{paid, "-100.00,refund,pi_1,re_9"}, "ok ok", ""},
		{"won dispute", "status = 'failed' WHERE kind = 'dispute'", []string{disputed, won}, "ok ok", ""},
		{"won dispute that we missed", "", []string{disputed, won}, "ok disputed", "disputed"},
		{"failed refund", "status = 'failed' WHERE kind = 'refund'", []string{refunded, returned}, "ok ok", ""},
		{"failed refund that we missed", "", []string{refunded, returned}, "ok awaited", "refund_failed"},
		{
			"refunds known only by their total", "idempotency_key = '', origin = 'external', trade_no = NULL WHERE kind = 'refund'",
			[]string{"-10.00,refund,pi_1,re_7", "-20.00,refund,pi_1,re_8", "-5.00,refund,pi_1,re_9"}, "ok ok unknown_refund",
			"unknown_refund refunded_twice", // With the lost dispute, 105.00 has gone back.
		},
		{"such a refund failed", "", []string{refunded, returned}, "ok awaited", "refund_failed"},
		{"and only a part was refunded again", "", []string{refunded, returned, "-5.00,refund,pi_1,re_9"}, "ok awaited ok", "refund_failed"},
		{"and all was refunded again", "", []string{refunded, returned, "-5.00,refund,pi_1,re_9", "-25.00,refund,pi_1,re_10"}, "ok ok ok ok", ""},
	} {
		s.Exec("UPDATE payments.movements SET status = 'succeeded', debiting = false, failure_kind = NULL, due_at = NULL")
		if test.state != "" {
			s.Exec("UPDATE payments.movements SET " + test.state)
		}
		imported := s.Import([]byte(stripeReport(test.rows...)), noDay)
		require.Equal(t, strings.Fields(test.want), s.Query(`
SELECT coalesce(difference, CASE WHEN known IS NULL THEN 'foreign' ELSE 'ok' END) FROM payments.statement_lines WHERE in_force ORDER BY at`), test.name)
		queries := strings.Count(test.want, "awaited") + strings.Count(test.want, "disputed")
		require.Len(t, s.Query("SELECT kind FROM payments.movements WHERE due_at IS NOT NULL"), queries, test.name)
		s.Exec("UPDATE payments.statement_lines SET queried_at = queried_at - interval '1 hour'")
		require.NoError(t, s.Books.Review(t.Context()))
		require.Equal(t, strings.Fields(test.cases), s.Query("SELECT kind FROM payments.cases WHERE resolved_at IS NULL"), test.name)
		requireShortcutsEqualMatcher(s)
		require.NoError(t, s.Owner.Undo(t.Context(), imported.ID, "ann"))
	}
}

func TestStripeReportsOverlap(t *testing.T) {
	t.Parallel()
	s := openStripeShop(t)
	exact := stripeReport("100.00,charge,pi_1,ch_1", "-95.00,payout,,po_1")
	const payouts = "balance_transaction_id,payout_id,effective_at,currency,gross,fee,reporting_category\ntxn_1,po_1,2025-11-20,usd,95.00,0.00,payout\n"
	for _, file := range []string{exact, strings.NewReplacer("created_utc", "created", "18 06", "17 22").Replace(exact), payouts} {
		s.Import([]byte(file), noDay)
		require.Equal(t, "payments=100.00 payout=-95.00 net=5.00", totalsOf(s))
		require.Equal(t, []string{"2025-11-18"}, s.Query("SELECT DISTINCT day::text FROM payments.statement_sums"))
	}
	_, err := importText(s, payouts, reconciliation.File{Period: statements.OneDay(noon)})
	require.ErrorContains(t, err, "never lists a whole day")
	s.Books.Providers = nil
	_, err = importText(s, strings.ReplaceAll(exact, "payment_", "x"), reconciliation.File{})
	require.ErrorContains(t, err, "needs the columns payment_intent_id and source_id")
}

func wechatBill(rows ...string) string {
	return "交易时间,商户号,微信订单号,商户订单号,交易状态,应结订单金额,订单金额,商户退款单号,退款金额,手续费\n" +
		strings.Join(rows, "\n") + fmt.Sprintf("\n总交易单数,手续费总金额\n%d,0.00\n", len(rows))
}

func TestWeChatBillsOverlap(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.Record(chargeID, "charge", "1", "", "wechat", "tea1", 20_000, "CNY", "42", noon)
	s.Record("rf-1", "refund", "1", chargeID, "wechat", "rf-1", 3000, "CNY", "50", noon)
	s.Commit()
	const paid, refunded = "2025-11-18 14:00,7,42,tea1,SUCCESS,200.00,200.00,0,0,0", "2025-11-18 15:00,7,42,tea1,REFUND,0,0,rf-1,30.00,0"
	bill := wechatBill(paid, refunded)
	_, err := importText(s, bill, reconciliation.File{})
	require.ErrorContains(t, err, `belongs to merchant account "7", not to`)
	s.Books.Providers = nil
	refundBill := strings.Replace(wechatBill("2025-10-28 09:00,"+refunded), "交易时间", "交易时间,退款申请时间", 1)
	for _, file := range []string{bill, refundBill, strings.ReplaceAll(bill, "11-18", "11-19")} {
		s.Import([]byte(file), noDay)
		require.Equal(t, "payments=200.00 refunds=-30.00 net=170.00", totalsOf(s))
		require.Empty(t, s.OpenCases())
	}
	before := stateOf(s)
	_, err = importText(s, strings.ReplaceAll(bill, ",7,42,", ",8,43,"), reconciliation.File{})
	require.ErrorContains(t, err, "unlike earlier imports")
	require.Equal(t, before, stateOf(s))
	s.Import([]byte(wechatBill(paid, refunded, paid)), noDay)
	require.Equal(t, []string{"duplicate_line wechat tea1 20000 0"}, s.OpenCases())
}

func TestOutgoingMoneyOfAnAccountBill(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.Import([]byte(`账务流水号,业务流水号,商户订单号,发生时间,收入金额,支出金额,账户余额,业务类型
1,21,buy-1,2025-11-18 10:00:00,0.00,-97.00,4903.00,在线支付
2,22,transfer-1,2025-11-18 10:00:00,0.00,-1500.00,3403.00,转账
3,22,transfer-1,2025-11-18 10:00:00,0.00,-1.50,3401.50,收费
#支出合计：3笔，共-1598.50元
`), noon)
	require.Equal(t, "fees=1.50 other=-1597.00 net=-1598.50", totalsOf(s))
	require.Equal(t, "opening_balance=5000.00 movements=-1598.50 closing_balance=3401.50",
		figuresOf(reportOf(s, statements.OneDay(noon)).Accounts[0].Balances[0].Figures()))
	require.Equal(t, []string{"No complete statement: 2025-11-18."}, findingsOf(s))
}

func TestForeignLineBecomesOurs(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.Pay("alipay", "1001", 1000, noon, true)
	s.Fetch(noon)
	require.Contains(t, totalsOf(s), "other_programs=10.00")
	s.Commit()
	s.Fetch(noon.AddDate(0, 0, 1))
	require.Contains(t, totalsOf(s), "payments=10.00")
	require.Empty(t, s.Query("SELECT kind FROM payments.cases"))
}

func TestReleasedLinesMigrate(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	require.NoError(t, upgrade.Releases[1].Restore(t.Context(), db.Conn(t)))
	require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
	s := statementtest.NewShop(t, db)
	s.Books.Prefix = ""
	const state = `SELECT (day, provider, kind, entries, amount, fee, known)::text FROM payments.statement_sums
UNION ALL SELECT (case_id, kind, resolved_at IS NULL)::text FROM payments.cases ORDER BY 1`
	// The dump has payments that were made after its statements were imported. Move them to a later day, so that
	// they do not count as missing from those statements.
	s.Exec(`UPDATE payments.movements SET updated_at = (updated_at AT TIME ZONE 'UTC' + interval '9 days') AT TIME ZONE 'UTC'
 WHERE created_at > (SELECT max(imported_at) FROM payments.statements)`)
	cases := strings.ReplaceAll(strings.Join(s.OpenCases(), "\n"), "paid_twice", "unknown_payment")
	s.Exec("SELECT payments.statement_review('')")
	require.ElementsMatch(t, strings.Split(cases, "\n"), s.OpenCases(), "only the unproven advice to refund is withdrawn")
	before := s.Query(state)

	// Import the same transactions again, this time with the IDs that schema version 7 did not store.
	rows := s.Query(`
SELECT concat_ws(',', line_id, at AT TIME ZONE 'UTC', currency, round(fee / 1e5, 2), round(amount / 1e2, 2), replace(kind, 'payment', 'charge'),
                 trade_no, refund_no, order_id, number)
  FROM payments.statement_lines WHERE provider = 'stripe' AND kind = 'payment' OR provider = 'stripe' AND difference = 'unknown_refund'`)
	require.Greater(t, len(rows), 2)
	imported := s.Import([]byte(stripeHeader+strings.Join(rows, "\n")+"\n"), noDay)
	require.Equal(t, before, s.Query(state))
	require.Len(t, s.Query("SELECT kind FROM payments.statement_lines WHERE NOT in_force"), len(rows))
	require.NoError(t, s.Owner.Undo(t.Context(), imported.ID, "ann"))
	require.Equal(t, before, s.Query(state))

	s.Exec("SELECT payments.statement_undo(import_id, 'ann') FROM payments.statement_imports")
	require.Empty(t, s.Query("SELECT kind FROM payments.statement_sums UNION ALL SELECT kind FROM payments.cases WHERE detail ? 'day' AND resolved_at IS NULL"))
}

func TestLinesThatMayBeLostAreLookedUp(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.Books.Prefix = ""
	s.Exec("INSERT INTO payments.recoveries (detected_at, since) VALUES (now(), $1)", noon)
	s.Pay("alipay", "before", 700, noon.Add(-time.Hour), false)
	s.Pay("alipay", "coffee", 900, noon, false)
	s.Pay("alipay", "unmarked", 1000, noon, true)
	s.Pay("wechat", "marked", 1000, noon, true)
	s.Fetch(noon)
	require.Equal(t, []string{"coffee", "marked", "unmarked"}, s.Query("SELECT number FROM payments.reference_lookups ORDER BY 1"))
	require.Equal(t, []string{"unknown_payment wechat marked 1000 0"}, s.OpenCases())

	s.Commit()
	s.Exec("UPDATE payments.statement_lines SET queried_at = queried_at - interval '1 hour'")
	s.Exec("SELECT payments.statement_review('')")
	require.Empty(t, s.OpenCases())
	require.Regexp(t, "payments=10.00 .* other_programs=16.00", totalsOf(s))
	require.True(t, reportOf(s, statements.OneDay(noon)).Reconciled())
}
