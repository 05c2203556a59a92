//go:build slow

package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// This test follows the steps under "Try it" in the English and the Chinese README. With -update, it also
// writes their screenshots.
func TestReadmeSteps(t *testing.T) {
	t.Parallel()
	for language, readme := range map[string]string{"en": "README.md", "zh": "README.zh-CN.md"} {
		page, err := os.ReadFile("../../" + readme)
		require.NoError(t, err)
		requireNamed := func(tab *buyer, selector string) {
			tab.do(chromedp.WaitVisible(chromedp.CSS(selector)))
			label, _, _ := strings.Cut(eval[string](tab, `document.querySelector("`+selector+`").innerText`), " (")
			label, _, _ = strings.Cut(label, "（")
			require.Contains(t, string(page), strings.TrimSpace(label), "%s names the control by its label", readme)
		}
		b := open(t).buyer(language)
		b.pays("wechat", 10)
		first := b.code()
		b.do(chromedp.Reload())
		require.Equal(t, first, b.code())

		requireNamed(b, "label:has([value=alipay])")
		b.pays("alipay", 1)
		require.Eventually(t, func() bool { return b.code() != first }, patience, tick)
		b.picture("../../docs/images/checkout." + language + ".png")

		requireNamed(b, "#link .scan")
		simulator := b.tabTo(b.code())
		for _, button := range []string{"button[value=scan]", "button[value=pay]"} {
			requireNamed(simulator, button)
			simulator.do(chromedp.Click(chromedp.CSS(button)))
		}
		b.sees("shipped")
		requireNamed(b, "[role=status]")
		b.picture("../../docs/images/shipped." + language + ".png")
		require.Equal(t, 1, b.countShipments())
		require.Equal(t, []string{"alipay charge"}, b.charged())

		requireNamed(b, ".again button")
		b.do(chromedp.Click(chromedp.CSS(".again button")))
		b.sees("new")
		b.pays("alipay", 1)
		alipayCode := b.code()
		alipay := b.tabTo(alipayCode)
		b.pays("wechat", 1)
		require.Eventually(t, func() bool { return b.code() != alipayCode }, patience, tick)
		for _, wallet := range []*buyer{alipay, b.tabTo(b.code())} {
			wallet.scansAndConfirms()
		}
		b.sees("shipped")
		// This shop gets no webhooks, so it reads the events.
		require.Eventually(t, func() bool {
			return b.own.replayEvents(t.Context()) == nil && eval[bool](b, `!document.querySelector("[data-extra]").hidden`)
		}, patience, tick)
		require.Eventually(t, func() bool {
			_, err := b.reconcile.Once(t.Context())
			return err == nil && strings.Contains(b.staff.Get(t.Context(), "/v1/refunds").Body, `"succeeded"`)
		}, patience, tick)
		b.do(chromedp.WaitVisible(chromedp.CSS("[data-extra=refunded]"))) // without a reload
		text := eval[string](b, `document.querySelector("[data-extra=refunded]").innerText`)
		quoted := map[string]string{"en": "We have refunded the extra payment", "zh": "多付的款项已退回"}[language]
		require.Contains(t, text, quoted)
		require.Contains(t, string(page), quoted)
		b.fitsScreens("extra." + language)
		require.Equal(t, 2, b.countShipments())
		require.Equal(t, []string{"alipay charge", "alipay charge", "wechat charge", "wechat refund"}, b.charged())
	}
}

// A phone shows no code, so the READMEs give it steps of its own.
func TestReadmeStepsOnAPhone(t *testing.T) {
	t.Parallel()
	for language, readme := range map[string]string{"en": "README.md", "zh": "README.zh-CN.md"} {
		page, err := os.ReadFile("../../" + readme)
		require.NoError(t, err)
		steps := regexp.MustCompile(`(On a phone|在手机上).*`).FindString(string(page))
		b := open(t).buyer(language)
		b.takesPhone()
		b.pays("wechat", 1)
		for _, control := range []string{"button[value=pay]", "#back"} {
			b.do(chromedp.WaitVisible(chromedp.CSS(control)))
			require.Contains(t, steps, eval[string](b, `document.querySelector("`+control+`").innerText`), readme)
			b.do(chromedp.Click(chromedp.CSS(control)), chromedp.WaitVisible(chromedp.CSS(
				"#state[data-state=paid], main[data-state=shipped]")))
		}
		b.sees("shipped")
		require.Equal(t, []string{"wechat charge"}, b.charged())
	}
}

// scansAndConfirms pays on a simulated wallet's page. Only Alipay's has a button for the scan.
func (b *buyer) scansAndConfirms() {
	b.t.Helper()
	if eval[bool](b, `!!document.querySelector("button[value=scan]")`) {
		b.do(chromedp.Click(chromedp.CSS("button[value=scan]")))
	}
	b.do(chromedp.Click(chromedp.CSS("button[value=pay]")), chromedp.WaitVisible(chromedp.CSS("#state[data-state=paid]")))
}
