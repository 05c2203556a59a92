//go:build slow

package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// mostClicks is the maximum number of clicks from pasting a customer's transaction ID
// to a confirmed refund.
const mostClicks = 6

// A support agent has a customer on the phone, who gives a transaction ID from WeChat
// and needs a partial refund.
func supportStaff(t *testing.T, program string) {
	t.Helper()
	r := serve(t, program)
	require.Equal(t, http.StatusCreated, r.charge("wechat", "pay-1", "tea-1"))
	require.Equal(t, http.StatusCreated, r.charge("wechat", "pay-2", "tea-2"))
	for start := time.Now(); r.one(`SELECT pg_catalog.count(*)::text FROM payments.orders WHERE status = 'paid'`) != "2"; time.Sleep(100 * time.Millisecond) {
		require.Less(t, time.Since(start), patience, "the buyers pay, and the server asks")
		r.makePendingDue()
	}
	number := r.one(`SELECT trade_no FROM payments.movements WHERE order_id = 'tea-2'`)

	b := newBrowser(t)
	b.open(r.URL() + "/console")
	b.logIn("Mei", password)
	var clicks int
	click := func(selector string) {
		t.Helper()
		clicks++
		b.submit(selector)
	}
	b.press(" " + number + " ") // the field has the focus already
	click("form[role=search] button")
	require.Equal(t, "Order tea-2", b.text("h1"))
	require.True(t, strings.HasPrefix(b.text(".answer"), "Paid ¥10.50 with WeChat Pay on "), b.text(".answer"))

	clicks++
	b.click("#amount")
	b.press("2,50")
	click("#refund button")
	require.Equal(t, "Refund ¥2.50?", b.text("h1"))
	require.Contains(t, b.text("main"), "on a bank card after 1 to 3 working days")
	click("button.grave")
	require.Contains(t, b.text(".answer"), "A refund of ¥2.50 is on its way: WeChat Pay is working on it.")
	click("form[action='/console/ask'] button") // the refund's webhook never arrives in this test
	b.eventually("#refunded", "¥2.50 was refunded.")
	require.Contains(t, b.text(".answer"), "¥2.50 of it was refunded.")
	require.LessOrEqual(t, clicks, mostClicks)
	require.Equal(t, "250", r.one(`SELECT pg_catalog.sum(amount)::text FROM payments.refunds WHERE status = 'succeeded'`))

	b.do(chromedp.Reload())
	require.Equal(t, "1", r.one(`SELECT pg_catalog.count(*)::text FROM payments.refunds`), "a reload refunds nothing")
	b.quiet()
}
