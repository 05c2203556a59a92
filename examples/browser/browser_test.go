//go:build slow

package browser_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

const unknown = "may have gone through"

func TestFetch(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	// finish checks that the order was paid once, that the given number of keys was used, and that the browser has no
	// key left.
	finish := func(p *purchase, quantity, keys int) {
		p.t.Helper()
		p.waitForText(fmt.Sprintf("Paid for %d.", quantity))
		p.requireCharges(quantity)
		require.Equal(p.t, keys, p.countKeys())
		kept, err := evaluate[int](p, "localStorage.length")
		require.NoError(p.t, err)
		require.Zero(p.t, kept)
	}
	t.Run("a reload during the payment", func(t *testing.T) {
		p := s.begin(t, "fetch")
		_, release := p.holdCharge(2)
		p.do(chromedp.Reload())
		p.pay(2)
		p.waitFor("the second request", func() bool { return p.countPosts() == 2 })
		release()
		finish(p, 2, 1)
	})
	t.Run("a second tab during and after the payment", func(t *testing.T) {
		p := s.begin(t, "fetch")
		_, release := p.holdCharge(2)
		second := p.openTab()
		second.pay(3)
		second.waitForText("Paying")
		stale := p.openTab()
		release()
		finish(second, 2, 1)
		stale.pay(4)
		finish(stale, 2, 1)
	})
	t.Run("a second tab after the first was left", func(t *testing.T) {
		p := s.begin(t, "fetch")
		_, release := p.holdCharge(2)
		p.do(chromedp.Navigate(s.url))
		second := p.openTab()
		second.pay(3)
		second.waitFor("the second request", func() bool { return p.countPosts() == 2 })
		release()
		finish(second, 2, 1)
	})
	t.Run("a second device during and after the payment", func(t *testing.T) {
		p := s.begin(t, "fetch")
		_, release := p.holdCharge(2)
		p.runScript("localStorage.clear() ?? true") // The other device has the same login, but not the key.
		p.do(chromedp.Reload())
		p.pay(3)
		p.waitForText(unknown)
		release()
		p.requireCharges(2)
		p.runScript("fetch(document.forms[0].dataset.order, { method: 'POST', body: '{\"quantity\": 4}', headers: " +
			"{ 'Content-Type': 'application/json', 'Idempotency-Key': 'late' } }).then((got) => got.status === 409)")
		p.pay(3)
		p.waitForText("Paid for 2.")
		p.requireCharges(2)
	})
	for _, c := range []struct {
		name                      string
		disturb                   disturbance
		first, second, paid, keys int
	}{
		{"a lost response", loseResponse, 2, 2, 2, 1},
		{"an edit after a lost request", loseRequest, 2, 3, 2, 1},
		{"an edit after a lost decline", loseResponse, 6, 3, 3, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := s.begin(t, "fetch")
			p.setNetwork(c.disturb)
			p.pay(c.first)
			p.waitForText(unknown)
			p.setNetwork(nil)
			p.pay(c.second)
			finish(p, c.paid, c.keys)
		})
	}
	t.Run("errors keep the key", func(t *testing.T) {
		p := s.begin(t, "fetch")
		for i, status := range []int{401, 403, 408, 409, 422, 429, 500, 503} {
			p.setNetwork(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { http.Error(w, "{}", status) })
			p.pay(2)
			p.waitFor("the request", func() bool { return p.countPosts() > i })
			p.waitForText(unknown)
		}
		p.setNetwork(nil)
		p.pay(2)
		finish(p, 2, 1)
	})
	t.Run("a decline drops the key", func(t *testing.T) {
		p := s.begin(t, "fetch")
		p.pay(6)
		p.waitForText("Declined.")
		p.pay(6)
		p.waitFor("a new key", func() bool { return p.countKeys() == 2 })
		p.waitForText("Declined.")
		p.requireCharges()
	})
}

// This shows that the checks above can fail: without the stored key and the reservation, the order is paid twice.
func TestFetchWithoutTheStoredKeyPaysTwice(t *testing.T) {
	t.Parallel()
	p := startShop(t, "localStorage.setItem", "void ", "!await reserveOrder", "void ").begin(t, "fetch")
	_, release := p.holdCharge(2)
	p.do(chromedp.Reload())
	p.pay(2)
	p.waitFor("a new key", func() bool { return p.countKeys() == 2 })
	release()
	p.waitForText("Paid for 2.")
	p.requireCharges(2, 2)
}
