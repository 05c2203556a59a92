//go:build slow

package main

import (
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

func TestTenClicks(t *testing.T) {
	t.Parallel()
	b := open(t).buyer("en")
	require.NoError(t, b.simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "charge", Fault: "delay", DelayMS: 500}))
	b.pays("wechat", 10)
	b.code()
	b.do(chromedp.Reload()) // a repeat that reaches payonce even if a slow shop has dropped nine clicks
	b.press(b.code(), "pay")
	b.sees("shipped")
	keys := b.attempts()
	require.Greater(t, len(keys), 1, "the browser drops what the next click has overtaken")
	for _, key := range keys {
		require.Equal(t, keys[0], key)
	}
	require.Equal(t, []string{"wechat charge"}, b.charged())
	require.Eventually(t, func() bool {
		b.do(chromedp.Reload())
		b.sees("shipped")
		return b.readDuplicates() == strconv.FormatInt(b.chargeRequests.Load()-1, 10)
	}, patience, tick, "the page counts every request to payonce but the first")
}

func TestReloadInTheMiddle(t *testing.T) {
	t.Parallel()
	b := open(t).buyer("en")
	require.NoError(t, b.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "charge", Fault: "delay", DelayMS: 1000}))
	b.pays("alipay", 1)
	b.do(chromedp.Reload())
	code := b.code()
	b.do(chromedp.Reload())
	require.Equal(t, code, b.code(), "the same code is shown again")
	b.press(code, "pay")
	b.sees("shipped")
	b.do(chromedp.Reload())
	b.sees("shipped")
	require.Equal(t, []string{"alipay charge"}, b.charged())
}

func TestNetworkOffAndOn(t *testing.T) {
	t.Parallel()
	b := open(t).buyer("en")
	b.online(false)
	b.pays("wechat", 3)
	b.reads("no connection")
	require.Empty(t, b.attempts())
	b.online(true)
	code := b.code()
	b.online(false)
	b.press(code, "pay")
	b.reads("no connection")
	b.online(true)
	b.sees("shipped")
	require.Equal(t, []string{"wechat charge"}, b.charged())
}

// The buyer opens WeChat Pay's QR code, switches to Alipay, and then pays in WeChat after all. This is a variant of
// FF-43 in tests/fault-patterns.md.
func TestAnotherWayFF43(t *testing.T) {
	t.Parallel()
	b := open(t).buyer("en")
	b.pays("wechat", 1)
	first := b.code()
	b.pays("alipay", 1)
	require.Eventually(t, func() bool { return b.code() != first }, patience, tick)
	b.takesPhone()
	b.pays("wechat", 1)
	b.confirms()
	b.sees("shipped")
	require.Equal(t, []string{"wechat charge"}, b.charged())
}

// On a phone, Pay opens the wallet app, which returns the buyer to the shop after the payment.
func TestOnAPhone(t *testing.T) {
	t.Parallel()
	b := open(t).buyer("en")
	b.takesPhone()
	for _, way := range []string{"alipay", "wechat"} {
		b.pays(way, 1)
		b.confirms()
		b.sees("shipped")
		b.accessible()
		b.do(chromedp.Click(chromedp.CSS(".again button")))
		b.sees("new")
	}
	require.Equal(t, []string{"alipay charge", "wechat charge"}, b.charged())
}

// On a computer, the buyer can also log in and pay on Alipay's own page.
func TestAlipaysPage(t *testing.T) {
	t.Parallel()
	b := open(t).buyer("en")
	b.pays("alipay-page", 1)
	b.do(chromedp.Click(chromedp.CSS("button[value=scan]"))) // the buyer could also log in instead
	b.confirms()
	b.sees("shipped")
	require.Equal(t, []string{"alipay charge"}, b.charged())
}

// A card is declined in the shop's own form, and the order stays open. The buyer switches to WeChat Pay's QR code,
// switches back, and pays with another card.
func TestCardsInOurPage(t *testing.T) {
	t.Parallel()
	b := open(t).buyer("en")
	try := func(card string) {
		b.do(chromedp.WaitVisible(chromedp.CSS("#card button:enabled")), chromedp.SetValue(chromedp.CSS("#card select"), card), chromedp.Click(chromedp.CSS("#card button")))
	}
	b.pays("card", 2)
	try("pm_card_chargeDeclined")
	b.do(chromedp.WaitVisible(chromedp.CSS("#card p:not(:empty)")))
	b.accessible()
	b.pays("wechat", 1)
	b.code()
	b.pays("card", 1)
	try("pm_card_visa")
	b.sees("shipped")
	require.Equal(t, []string{"stripe charge"}, b.charged())
}

// FF-44: a QR code expires unused, and the page gets a new one by itself. When that one has expired too, the buyer pays
// by card.
func TestCodeRunsOutFF44(t *testing.T) {
	t.Parallel()
	b := open(t).buyer("en")
	b.pays("wechat", 1)
	first := b.code()
	b.weekLater()
	require.Eventually(t, func() bool { return b.code() != first }, patience, tick)
	b.weekLater()
	b.pays("2c2p", 1)
	b.confirms()
	b.sees("shipped")
	require.Equal(t, []string{"2c2p charge"}, b.charged())
}

// FF-45: the first payment is declined. The buyer tries a card, but leaves 2C2P's page without paying. The buyer
// then reopens that page from the shop, and pays.
func TestDeclinedFF45(t *testing.T) {
	t.Parallel()
	b := open(t).buyer("en")
	require.NoError(t, b.simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "charge", Fault: "decline"}))
	b.pays("wechat", 1)
	b.reads("Nothing was paid")
	b.pays("2c2p", 1)
	waits := chromedp.WaitVisible(chromedp.CSS("#state[data-state=waiting]"))
	b.do(waits, chromedp.Click(chromedp.CSS("#back")))
	b.do(chromedp.Click(chromedp.CSS("#link")))
	b.confirms()
	b.sees("shipped")
	require.Equal(t, []string{"2c2p charge"}, b.charged())
}

// FF-46: two tabs show the same payment attempt. A change of method or a payment in one tab also shows in the other.
func TestTwoTabsFF46(t *testing.T) {
	t.Parallel()
	first := open(t).buyer("en")
	second := first.tabTo(first.shop)
	first.pays("wechat", 1)
	old := first.code()
	require.Equal(t, old, second.code())
	second.pays("alipay", 1)
	require.Eventually(t, func() bool { return first.code() != old && first.code() == second.code() }, patience, tick)
	first.press(first.code(), "pay")
	first.sees("shipped")
	second.sees("shipped")
	require.Len(t, first.charged(), 1)
}

func TestLanguagesKeyboardAndAccessibility(t *testing.T) {
	t.Parallel()
	s := open(t)
	for language, outcome := range map[string]string{"en-GB,en": "on its way", "zh-CN,zh,en": "已发货"} {
		b := s.buyer(language)
		b.accessible()
		// Use only the keyboard: tab to the payment methods, select the next one, tab to the button and press it.
		b.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.ArrowRight), chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Enter))
		code := b.code()
		b.accessible()
		b.press(code, "pay")
		b.reads(outcome)
		b.accessible()
	}
	require.Equal(t, []string{"alipay charge", "alipay charge"}, s.charged())
}
