//go:build slow

package console_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// A support agent finds a buyer by email address and refunds the buyer's second payment. The test uses a phone-sized
// screen and both languages. If PAYONCE_TEST_SCREENSHOTS names a folder, it saves screenshots there.
func doublePayment(t *testing.T, program string) {
	t.Helper()
	r := serve(t, program)
	waitFor := func(want, sql string, args ...any) {
		t.Helper()
		for start := time.Now(); r.one(sql, args...) != want; time.Sleep(200 * time.Millisecond) {
			require.Less(t, time.Since(start), patience, sql)
			r.makePendingDue()
		}
	}
	languages := []struct{ code, order, twice, refunded, today string }{
		{"en", "Order tea-en", "Paid twice", "¥236.00 was refunded.", "Today"},
		{"zh", "订单 tea-zh", "重复付款", "已退款 ¥236.00。", "今日"},
	}
	r.simulator.SetBuyer(pspsim.BuyerWaits)
	for _, l := range languages {
		for _, provider := range []string{"2c2p", "wechat"} {
			require.Equal(t, http.StatusCreated, charge(t, r.URL(), apiKey, provider+l.code, fmt.Sprintf(
				`{"order_id":"tea-%s","provider":%q,"amount":23600,"currency":"CNY","subject":"Longjing tea 龙井茶, 400 g","metadata":{"email":"%[1]s@example.com"}}`,
				l.code, provider)))
		}
	}
	for _, provider := range []string{"wechat", "2c2p"} {
		for _, l := range languages {
			number := r.one(`SELECT number FROM payments.movements WHERE provider = $1 AND order_id = $2`, provider, "tea-"+l.code)
			require.NoError(t, r.simulator.Act(provider, number, "pay"))
		}
		waitFor("2", `SELECT count(*)::text FROM payments.movements WHERE provider = $1 AND status = 'succeeded'`, provider)
	}
	waitFor("4", `SELECT coalesce(sum(attempts), 0)::text FROM payments.summaries WHERE merchant = '' AND status = 'succeeded'`)

	b := newBrowser(t)
	b.open(r.URL() + "/console")
	b.logIn("Mei", password)
	for _, l := range languages {
		look := func(name string) {
			t.Helper()
			require.Empty(t, b.violations(), name)
			require.Empty(t, eval[[]string](b, cutOff), name)
			if dir := os.Getenv("PAYONCE_TEST_SCREENSHOTS"); dir != "" {
				height := int64(eval[float64](b, `document.documentElement.scrollHeight`))
				require.NoError(t, os.WriteFile(filepath.Join(dir, name+"."+l.code+".png"), b.picture(390, height), 0o644))
				b.do(chromedp.EmulateViewport(390, 844))
			}
		}
		b.do(chromedp.EmulateViewport(390, 844))
		b.open(r.URL() + "/console?lang=" + l.code)
		require.Equal(t, l.today, b.text("#today h2"))
		require.Contains(t, b.text("#month .figures"), "¥944.00")
		look("start")
		b.fill("#q", l.code+"@example.com")
		b.submit("form[role=search] button")
		require.Equal(t, l.order, b.text("h1"))
		require.Contains(t, b.text(".bought"), "Longjing tea 龙井茶, 400 g")
		require.Equal(t, l.twice, b.text(".case h3"))
		require.NotEmpty(t, b.text("#refund .problem"))
		look("order")
		b.submit(".case a[href^='/console/refund-extra']")
		look("confirm")
		b.submit("button.grave")
		waitFor("0", `SELECT count(*)::text FROM payments.cases WHERE order_id = $1 AND resolved_at IS NULL`, "tea-"+l.code)
		b.do(chromedp.Reload())
		require.Contains(t, b.text("#refunded"), l.refunded)
		require.Empty(t, b.text(".case"))
		look("refunded")
	}
	var refunds []string
	for _, entry := range r.simulator.Ledger() {
		if entry.Kind == "refund" {
			refunds = append(refunds, entry.Provider)
		}
	}
	require.Equal(t, []string{"2c2p", "2c2p"}, refunds)
	b.quiet()
}
