//go:build slow

package console_test

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/statementtest"
)

var screenshots = flag.String("screenshots", "", "write a screenshot of each page of the layout test into this folder")

// height is the height of a phone's screen, in CSS pixels.
const height = 844

// fillShop makes a day with five currencies, a refund, a dispute and 15 cases.
func (r *running) fillShop() {
	r.t.Helper()
	for i, currency := range []string{"USD", "USD", "USD", "USD", "EUR", "EUR", "JPY", "GBP", "SGD", "USD"} {
		card, want := "pm_card_visa", http.StatusCreated
		if i == 2 {
			card, want = "pm_card_chargeDeclinedInsufficientFunds", http.StatusPaymentRequired
		}
		require.Equal(r.t, want, charge(r.t, r.URL(), apiKey, fmt.Sprint("pay-", i), fmt.Sprintf(
			`{"order_id":"tea-100%d","provider":"stripe","amount":%d,"currency":%q,"payment_method":%q,"subject":"Longjing green tea, %d g","metadata":{"email":"mei@example.com"}}`,
			i, 123_450+1990*i, currency, card, 100+50*i)))
	}
	refund := apiclient.Client{URL: r.URL(), APIKey: apiKey}.Post(r.t.Context(), "/v1/refunds", "back", `{"order_id":"tea-1001","amount":2500,"reason":"Broken cup"}`)
	require.Equal(r.t, http.StatusCreated, refund.Status, refund.Body)
	_, err := r.conn.Exec(r.t.Context(), `
		SELECT payments.open_case('shop', 'disputed', order_id, NULL, 'line', jsonb_build_object('provider', provider, 'amount', -amount, 'trade_no', trade_no))
		  FROM payments.movements WHERE order_id = 'tea-1008';
		INSERT INTO payments.movements (merchant, order_id, of_id, movement_id, kind, status, origin, idempotency_key,
		                                fence, provider, amount, currency, created_at, updated_at)
		SELECT merchant, order_id, movement_id, 'st_1_line', 'provisional_dispute', 'pending', 'external', '',
		       0, provider, amount, currency, now(), now()
		  FROM payments.movements WHERE order_id = 'tea-1008';
		SELECT payments.open_case('shop', 'unexpected_fee', 'tea-1000', NULL, i::text, '{"provider": "stripe", "amount": 1990, "fee": "1.18", "agreed_fee": "0.88"}')
		  FROM generate_series(1, 14) AS i`)
	require.NoError(r.t, err)
	r.awaitFigures()
}

// awaitFigures updates the start page's figures until they include every payment so far. It loops, because
// update_summaries does nothing while the server is running the same function.
func (r *running) awaitFigures() {
	r.t.Helper()
	for start, since := time.Now(), r.one(`SELECT now()::text`); r.one(`SELECT (summarized_at > $1::text::timestamptz IS TRUE)::text FROM payments.installation`, since) != "true"; {
		require.Less(r.t, time.Since(start), patience)
		r.one(`SELECT payments.update_summaries()::text`)
	}
}

// measure returns the position of an element's edge, such as "bottom", in pixels from the top of the page.
func (b *browser) measure(selector, edge string) float64 {
	b.t.Helper()
	return eval[float64](b, fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().%s + scrollY`, selector, edge))
}

func (b *browser) saveScreenshot(name string, width int64) {
	b.t.Helper()
	if *screenshots != "" {
		require.NoError(b.t, os.WriteFile(filepath.Join(*screenshots, name+".png"), b.picture(width, int64(min(3000, b.measure("body", "bottom")))), 0o644))
		b.do(chromedp.EmulateViewport(width, height))
	}
}

// On a phone and on a desktop, in both languages, each page shows its main content without scrolling.
func layout(t *testing.T, program string) {
	t.Helper()
	r := serve(t, program)
	r.fillShop()
	b := newBrowser(t)
	b.open(r.URL() + "/console")
	b.logIn("Ann", password)
	for _, width := range []int64{390, 1280} {
		for _, language := range []string{"en", "zh"} {
			b.do(chromedp.EmulateViewport(width, height))
			for name, page := range map[string]struct {
				path        string
				firstScreen []string
			}{
				"overview": {"?", []string{".top details", "#todo .count", ".case"}},
				"cases":    {"/cases?", []string{".download", ".chips", ".case"}},
				"orders":   {"/orders?", []string{".download", "tbody tr:nth-child(3)"}},
				"payments": {"/payments?", []string{".download", "tbody tr:nth-child(3)"}},
				"refunds":  {"/refunds?", []string{".download", "tbody tr"}},
				"search":   {"/search?q=mei@example.com&", []string{"tbody tr:nth-child(3)"}},
				"order":    {"/order?id=tea-1001&", []string{".answer", ".bought"}},
				"upkeep":   {"/upkeep?", nil},
			} {
				where := fmt.Sprintf("%s-%d-%s", name, width, language)
				b.open(r.URL() + "/console" + page.path + "lang=" + language)
				for _, selector := range page.firstScreen {
					assert.LessOrEqual(t, b.measure(selector, "bottom"), float64(height), "%s: %s", where, selector)
				}
				assert.Empty(t, eval[[]string](b, cutOff), where)
				assert.InDelta(t, b.measure("header li", "top"), b.measure("header li:last-child", "top"), 1, where)
				if name == "overview" {
					assert.Less(t, b.measure("body", "bottom"), float64(map[int64]int{390: 3000, 1280: 1500}[width]), where)
				}
				b.saveScreenshot(where, width)
			}
		}
	}

	b.open(r.URL() + "/console?lang=en")
	b.looksWell("the overview with figures and many cases")
	b.open(r.URL() + "/console/payments")
	b.do(chromedp.EmulateViewport(1280, 800))
	assert.LessOrEqual(t, b.measure("tbody tr:nth-child(10)", "bottom"), 800.0, "a laptop shows ten payments")
	assert.Regexp(t, `tea-1001 .* mei@example.com .* US\$25.00 refunded`, b.text("tbody tr:nth-child(9)"))
	assert.True(t, eval[bool](b, `document.querySelector("td.provider code").textContent = "cs_test_" + "a".repeat(58);
		document.documentElement.scrollWidth <= innerWidth`), "the ID of a Checkout Session does not widen the page")
	const showsFilters = `document.querySelector("select[name=state]").checkVisibility()`
	require.True(t, eval[bool](b, showsFilters), "a desktop has room for the filters")
	b.do(chromedp.EmulateViewport(390, height))
	require.False(t, eval[bool](b, showsFilters))
	b.click(".fold summary")
	b.script(`document.querySelector("select[name=state]").value = "disputed"`)
	b.submit(".filter button")
	require.Equal(t, "Filters 1", b.text(".fold summary"))
	require.Regexp(t, "^tea-1008 .* charged back", b.text("tbody"))

	b.open(r.URL() + "/console")
	b.submit(".chips a[href*=unexpected_fee]")
	b.click("#select-all")
	require.LessOrEqual(t, eval[float64](b, `document.querySelector("#close-cases").getBoundingClientRect().bottom`), float64(height), "the form is in view")
	require.Equal(t, "Close the selected cases (14)", b.text("#close-cases button"))
	b.fill("#reason", "The contract has a higher rate for foreign cards")
	b.submit("#close-cases button")
	require.Equal(t, "The selected cases are closed.", b.text(".notice"))
	require.Equal(t, "1", r.one(`SELECT count(*)::text FROM payments.cases WHERE resolved_at IS NULL`))

	s := statementtest.NewShop(t, r.db)
	s.Plant("stripe", "tea1", "fee")
	s.Pay("stripe", "tea2", 1_234_500, statementtest.Noon, true)
	s.Commit()
	s.Import(s.Download("stripe", statementtest.Noon), statementtest.Noon)
	for _, width := range []int64{390, 1280} {
		for _, language := range []string{"en", "zh"} {
			b.do(chromedp.EmulateViewport(width, height))
			b.open(r.URL() + "/console/statements?month=2025-11&lang=" + language)
			assert.Empty(t, eval[[]string](b, cutOff), "statements at %d pixels", width)
			assert.Contains(t, b.text(".sums .payments"), "US$12,445.00")
			b.saveScreenshot(fmt.Sprintf("statements-%d-%s", width, language), width)
		}
	}
	b.quiet()
}
