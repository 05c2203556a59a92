//go:build slow

package browser_test

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestForm(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T, ...string) *shop{"Express": startShop, "Django": startDjango} {
		t.Run(name, func(t *testing.T) {
			s := start(t, "wait: 10", "wait: 120", "wait=10", "wait=120") // for a busy machine
			t.Run("four clicks end on the paid page", s.checkClicks)
			t.Run("a corrected field is accepted", s.checkCorrection)
			t.Run("a decline renders a new key", s.checkDecline)
			t.Run("another tab pays nothing", s.checkOtherTabs)
			t.Run("going back after an error pays nothing", s.checkGoingBack)
		})
	}
}

func (s *shop) checkClicks(t *testing.T) {
	p := s.begin(t, "form")
	click, release := p.holdCharge(2)
	for clicks := 2; clicks <= 4; clicks++ {
		p.do(click)
		p.waitFor("the request", func() bool { return p.countPosts() == clicks })
		time.Sleep(300 * time.Millisecond) // the pace of an impatient buyer
	}
	release()
	p.waitForText("Paid for 2.")
	p.do(chromedp.Reload())
	p.waitForText("Paid for 2.")
	p.requireCharges(2)
}

func (s *shop) checkCorrection(t *testing.T) {
	p := s.begin(t, "form")
	p.runScript("document.forms[0].noValidate = true")
	p.pay(0)
	p.waitForText("greater than")
	p.pay(3)
	p.waitForText("Paid for 3.")
	p.requireCharges(3)
}

func (s *shop) checkDecline(t *testing.T) {
	p := s.begin(t, "form")
	p.pay(6)
	p.waitForText("Declined.")
	p.pay(1)
	p.waitForText("Paid for 1.")
	p.requireCharges(1)
}

func (s *shop) checkOtherTabs(t *testing.T) {
	late := s.begin(t, "form")
	second, first := late.openTab(), late.openTab()
	first.pay(2)
	first.waitForText("Paid for 2.")
	second.pay(3)
	second.waitForText("Paid for 2.")
	pgtest.RunScript(t, late.conn, "DELETE FROM guard.idempotency_keys") // as the purge does after the TTL
	late.pay(4)
	late.waitForText("Paid for 2.")
	late.requireCharges(2)
}

func (s *shop) checkGoingBack(t *testing.T) {
	p := s.begin(t, "form")
	pgtest.RunScript(t, p.conn, "ALTER TABLE public.ticket_orders ADD CONSTRAINT broken CHECK (paid IS NULL) NOT VALID")
	p.pay(2)
	p.waitForText("Server Error")
	pgtest.RunScript(t, p.conn, "ALTER TABLE public.ticket_orders DROP CONSTRAINT broken")
	p.runScript("setTimeout(() => history.back()) > 0")
	p.waitForText("Pay")
	p.do(chromedp.Reload())
	p.pay(3)
	p.waitForProblem("outcome_unknown")
	p.requireCharges(2)
}

func TestFormWithoutWaitEndsOnAnError(t *testing.T) {
	t.Parallel()
	p := startShop(t, ", wait: 10", "").begin(t, "form")
	click, release := p.holdCharge(2)
	p.do(click)
	p.waitForProblem("key_in_progress")
	release()
	p.requireCharges(2)
}

// runScript evaluates an expression that must be true.
func (p *purchase) runScript(script string) {
	p.t.Helper()
	holds, err := evaluate[bool](p, script)
	require.NoError(p.t, err)
	require.True(p.t, holds, script)
}

// waitForProblem waits for the guard's error, and checks that it is a page instead of JSON.
func (p *purchase) waitForProblem(code string) {
	p.t.Helper()
	p.waitForText(code)
	p.runScript("document.contentType === 'text/html'")
}
