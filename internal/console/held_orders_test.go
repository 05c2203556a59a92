//go:build slow

package console_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// A member of staff holds three orders by a mistaken repayment, and takes each to another end, on a phone-sized screen.
// If PAYONCE_TEST_SCREENSHOTS names a folder, the test saves screenshots there.
func heldOrders(t *testing.T, program string) {
	t.Helper()
	r, b := serve(t, program), newBrowser(t)
	b.do(chromedp.EmulateViewport(390, 844))
	b.open(r.URL() + "/console")
	b.logIn("Mei", password)
	look := func(name string) {
		t.Helper()
		require.Empty(t, b.violations(), name)
		require.Empty(t, eval[[]string](b, cutOff), name)
		if dir := os.Getenv("PAYONCE_TEST_SCREENSHOTS"); dir != "" {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name+".png"), b.picture(390, 1500), 0o644))
			b.do(chromedp.EmulateViewport(390, 844))
		}
	}
	closeCase := func(reason string) {
		t.Helper()
		b.click(".case summary")
		b.fill(".case input[name=reason]", reason)
		b.submit(".case form button")
	}
	hold := func(order, language, title string) {
		t.Helper()
		require.Equal(t, http.StatusCreated, charge(t, r.URL(), apiKey, order, fmt.Sprintf(
			`{"order_id":%q,"provider":"stripe","payment_method":"pm_card_visa","amount":1000,"currency":"USD"}`,
			order)))
		b.open(r.URL() + "/console/order?id=" + order + "&lang=" + language)
		b.click("#repayment summary")
		b.fill("#repaid", "10.00")
		b.fill("#repayment-reference", "T1")
		b.fill("#repayment-reason", "card closed")
		b.submit("#repayment button")
		b.submit("button.grave")
		b.submit("a[href^='/console/reverse-repayment']")
		b.fill("#reason", "wrong order")
		b.submit("button.grave")
		require.Equal(t, title, b.text(".case h3"))
	}

	hold("delivered", "en", "Repayment reversed")
	look("held")
	b.submit(".case a[href^='/console/deliver']")
	look("deliver")
	b.fill("#reason", "the buyer wants the tea")
	b.submit("button.grave")
	require.Equal(t, "Deliverable.", b.text("#delivery"))
	require.Contains(t, b.text(".happened"),
		"Mei released the order for delivery, and withdrew a refund of US$10.00: the buyer wants the tea.")

	hold("refunded", "en", "Repayment reversed")
	require.Equal(t, "Refund…", b.text(".case a[href$='#refund']"))
	b.fill("#amount", "10.00")
	b.submit("#refund button")
	b.submit("button.grave")
	require.Equal(t, "Nothing has to be done.", b.text("#next"))

	hold("kept", "zh", "线下退款已撤销")
	require.Equal(t, "核销…", b.text(".case summary"))
	closeCase("store credit")
	require.Contains(t, b.text("#next"), "这是 Mei 的决定")
	require.Equal(t, "放行发货…", b.text("a[href^='/console/deliver']"))
	look("kept")

	require.Equal(t, "0", r.one("SELECT count(*)::text FROM payments.cases WHERE resolved_at IS NULL"))
	require.Equal(t, "delivered",
		r.one("SELECT string_agg(order_id, ' ') FROM payments.outbox WHERE kind = 'order_deliverable'"))
	var refunds []int64
	for _, entry := range r.simulator.Ledger() {
		if entry.Kind == "refund" {
			refunds = append(refunds, entry.Amount)
		}
	}
	require.Equal(t, []int64{1000}, refunds)
	b.quiet()
}
