package console_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
	"github.com/payonce/payonce/internal/testkit/statementtest"
)

const signOffRoute = "/console/statements/sign-off"

// insertPayment records a payment of 100.00 at Alipay, as an import of old orders does.
func (h *harness) insertPayment(at time.Time) {
	h.exec(fmt.Sprintf(`
		INSERT INTO payments.movements (movement_id, order_id, merchant, idempotency_key, fence, provider, number,
		                                trade_no, amount, currency, status, created_at, updated_at)
		VALUES ('ch_1', 'old1', 'shop', 'k', 1, 'alipay', 'old1', 'Told1', 10000, 'CNY', 'succeeded', '%s', '%[1]s')`,
		at.Format(time.RFC3339)))
}

func (h *harness) declareEmpty(provider string, days statements.Period) {
	require.NoError(h.t, (&reconciliation.Books{DB: h.conn}).DeclareEmpty(h.t.Context(), provider, days, "ann"))
}

// awaitOverview waits for the background check of the signed-off months.
func (v *visitor) awaitOverview(want string) (text string) {
	v.t.Helper()
	require.Eventually(v.t, func() bool {
		text = v.get("/console").text()
		return strings.Contains(text, want)
	}, time.Minute, 200*time.Millisecond, want)
	return text
}

func TestAMonthThatChangesAfterItsSignOffSaysSoOnEveryPage(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.declareEmpty("alipay", november)
	h.declareEmpty("wechat", november)
	page := ann.get(novemberPage)
	require.Regexp(t, "Sign off 2025-11 for Alipay .* Sign off 2025-11 for WeChat Pay", page.text())
	require.Contains(t, ann.submit(page, signOffRoute, nil).text(), "2025-11 is signed off for Alipay.")
	page = ann.submit(ann.get(novemberPage+"&lang=zh"), signOffRoute, nil)
	require.Contains(t, page.text(), "2025-11 已结账（微信支付）。")
	ann.get("/console?lang=en")
	ann.awaitOverview("Nothing is waiting")

	h.insertPayment(november.Last.Add(4 * time.Hour))
	text := ann.get(novemberPage).text()
	require.Contains(t, text, "2025-11 changed since the sign-off")
	require.Contains(t, text, "In no statement ¥0.00 ¥100.00 ¥100.00")
	require.Contains(t, ann.get(novemberPage+"&format=csv").body, "adjustment of unconfirmed,,,,,,100.00")
	require.Contains(t, ann.get(novemberPage+"&format=csv&log").body, "adjustment,2025-11-30,,alipay,payment,")
	text = ann.awaitOverview("2025-11 has changed since it was signed off for Alipay.")
	require.NotRegexp(t, "Nothing is waiting|signed off for WeChat", text)

	ann.submit(ann.get(novemberPage), "/console/statements/reopen", url.Values{"reason": {"old order"}})
	ann.awaitOverview("Nothing is waiting")
}

func TestAFailedCheckOfTheMonthsEndsTheAllClear(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	ann.awaitOverview("Nothing is waiting")
	h.exec("ALTER TABLE payments.statement_signoffs RENAME month TO hidden")
	require.NotContains(t, ann.awaitOverview("months are still being checked"), "Nothing is waiting")
	h.exec("ALTER TABLE payments.statement_signoffs RENAME hidden TO month")
	ann.awaitOverview("Nothing is waiting")
}

func TestASignOffIsRefusedIfMoneyHasMovedBetweenDays(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	importFee := func(day string, replaces int64) {
		bill := "balance_transaction_id,created,currency,gross,fee,reporting_category\n" +
			"txn_1," + day + " 09:20:11,usd,-300.00,0.00,fee\n"
		_, err := (&reconciliation.Books{DB: h.conn}).ImportFile(t.Context(), reconciliation.File{
			Content: strings.NewReader(bill), Size: int64(len(bill)), Period: november, Replaces: replaces,
		})
		require.NoError(t, err)
	}
	importFee("2025-11-10", 0)
	older := ann.get(novemberPage)
	importFee("2025-11-11", 1)
	refused := ann.submit(older, signOffRoute, url.Values{"reason": {"checked <twice>"}})
	require.Contains(t, refused.text(), booksChanged)
	require.Contains(t, refused.body, `name="reason" value="checked &lt;twice&gt;"`)
	require.Equal(t, "0", h.one("SELECT count(*)::text FROM payments.statement_signoffs"))
	require.Contains(t, ann.submit(refused, signOffRoute, nil).text(), "2025-11 is signed off for Stripe.")
}

func TestTheRunningMonthNamesEarlierMissingDays(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	// The period of this page has a past day even on the first of a month.
	today := statements.DayOf(time.Now().UTC())
	running := statements.Period{First: today.AddDate(0, 0, -4), Last: today.AddDate(0, 0, 2)}
	h.declareEmpty("stripe", statements.Period{First: running.First, Last: today.AddDate(0, 0, -1)})
	path := "/console/statements?month=" + running.String()
	require.Contains(t, ann.get(path).text(), "agrees up to and including")

	missing := statements.Period{First: today.AddDate(0, 0, -25), Last: today.AddDate(0, 0, -5)}
	h.insertPayment(missing.First.Add(4 * time.Hour))
	text := ann.get(path).text()
	require.NotContains(t, text, "agrees up to and including")
	require.Contains(t, text, "Alipay has no complete statement before this period: "+missing.String())
	require.Contains(t, ann.get(path+"&lang=zh").text(), "支付宝在本期之前缺少完整账单： "+missing.String())
}

func TestARefusedFormOfTheBooksKeepsItsFields(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.insertPayment(november.First.AddDate(0, 0, 18).Add(4 * time.Hour))
	paid := statementtest.Line{Kind: "payment", At: "2025-11-19 12:00:00", Reference: "old1", Amount: 9000}
	h.importBill(statements.Period{}, statementtest.TradeBill("alipay", paid))
	h.declareEmpty("alipay", statements.OneDay(november.First))
	older := ann.get(novemberPage)
	h.declareEmpty("alipay", statements.OneDay(november.First.AddDate(0, 0, 1)))
	refused := ann.submit(older, "/console/statements/empty", url.Values{"days": {"2025-11-20..2025-11-30"}})
	require.Contains(t, refused.text(), booksChanged)
	require.Regexp(t, `(?s)<details class="empty" open>.*<option selected>2025-11-20\.\.2025-11-30<`, refused.body)

	day := ann.get("/console/statements?day=2025-11-19")
	refused = ann.sendMultipart(day, "/console/statements",
		"file", "nonsense", "period", "2025-11-19", "replaces", "7", "without_totals", "on")
	require.Contains(t, refused.text(), "Nothing was changed")
	for _, kept := range []string{
		`name="day" type="date" value="2025-11-19"`, `name="period" value="2025-11-19"`, `name="replaces" value="7"`,
		`name="without_totals" type="checkbox" checked`, `name="same_account" type="checkbox">`,
	} {
		require.Contains(t, refused.body, kept)
	}

	require.Contains(t, day.text(), "Resolve the cases")
	id := h.one("SELECT case_id::text FROM payments.cases")
	h.exec("SELECT payments.operator_resolve_case(" + id + ", 'ann', 'not ours')")
	text := ann.get(novemberPage).text()
	require.Contains(t, text, "Differences")
	require.NotContains(t, text, "Resolve the cases")
}
