//go:build slow

package shops

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

func TestTheBuyersPageTellsTheTruth(t *testing.T) {
	t.Parallel()
	forEachShop(t, func(_ *testing.T, w *world) {
		w.run("cancelled, and paid all the same", w.payAfterCancel)
		w.run("refunded by staff", w.showStaffRefund)
		w.run("disputed", w.showDisputes)
		w.run("disputed and refused", w.showDisputeOfARefusedOrder)
		w.run("the refund comes back", w.showFailedRefund)
		w.run("a bank debit", w.showBankDebit)
		w.run("a new value, or none", w.showOtherVersions)
		w.run("payonce is down", w.showWithoutPayonce)
	})
}

func requireState(want string, buyers ...*buyer) {
	for _, b := range buyers {
		b.t.Helper()
		require.Equal(b.t, want, b.readState(), b.provider)
	}
}

// passSecond lets the clock move on. Providers give times in whole seconds, and payonce refunds a payment by itself
// only if it is clearly later than the cancellation.
func passSecond() { time.Sleep(2 * time.Second) }

// Alipay's code and 2C2P's page cannot be closed, so they can still be paid.
func (w *world) payAfterCancel(t *testing.T) {
	buyers := w.offerToAll()
	requireState("waiting", buyers...)
	for _, b := range buyers {
		got := w.api.Post(t.Context(), "/v1/orders/"+b.readOrderID()+"/cancel", "", "")
		require.Less(t, got.Status, http.StatusMultipleChoices, got)
	}
	passSecond()
	for _, b := range buyers {
		if b.provider == "wechat" || b.provider == "stripe" {
			w.await("the order's end", func() bool {
				w.work()
				return b.readState() == "closed"
			})
			requireTally(tally{}, b)
			continue
		}
		requireState("closed", b)
		b.tryToPay(b.offer)
		w.await("the refund", func() bool {
			w.settle()
			return b.countAll() == refunded
		})
		w.settle()
		requireState("refunded", b)
	}
}

func (w *world) showStaffRefund(t *testing.T) {
	buyers := w.offerToAll()
	payAll(buyers)
	require.NoError(t, w.simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "refund", Fault: "pending"}))
	for _, b := range buyers {
		require.Equal(t, http.StatusCreated, b.refund(b.amount).Status)
		if b.provider == "stripe" {
			requireState("refunding", b)
			require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "refund_succeeds"))
		}
	}
	w.settle()
	requireState("refunded", buyers...)
}

func (w *world) showDisputes(t *testing.T) {
	b := w.newPaidBuyer("stripe")
	require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "dispute"))
	b.awaitInOrder(`"undeliverable_reason":"disputed"`)
	requireState("under_review", b)
	require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "dispute_lost"))
	b.awaitInOrder(`"undeliverable_reason":"returned"`)
	requireState("refunded", b)
	w.settle()
}

func (w *world) showDisputeOfARefusedOrder(t *testing.T) {
	b := w.newPaidBuyer("stripe")
	require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "dispute"))
	b.awaitInOrder(`"undeliverable_reason":"disputed"`)
	got := w.api.Post(t.Context(), "/v1/orders/"+b.readOrderID()+"/refuse", "", "")
	require.Equal(t, http.StatusOK, got.Status, got)
	requireState("under_review", b)
	require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "dispute_lost"))
	w.await("the lost dispute", func() bool {
		return strings.Contains(w.api.Get(t.Context(), "/v1/disputes?order_id="+b.readOrderID()).Body, `"lost"`)
	})
	requireState("refunded", b)
	w.settle()
}

// No automatic refund follows, so the page must not promise one, even in the minute after the refusal.
func (w *world) showFailedRefund(t *testing.T) {
	b := w.newPaidBuyer("stripe")
	w.setStock(0)
	w.settle()
	requireState("refunded", b)
	require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "refund_finds_no_card"))
	b.awaitInOrder(`"status":"paid"`)
	requireState("under_review", b)
	w.settle()
}

func (w *world) showBankDebit(t *testing.T) {
	b := w.newBuyer("stripe")
	b.offer = b.click("stripe", "key")
	require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "debit"))
	b.awaitInOrder(`"confirming"`)
	requireState("confirming", b)
	w.setStock(1)
	require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "debit_succeeds"))
	b.awaitInOrder(`"paid_charge_id"`)
	w.settle()
	requireState("shipped", b)
}

// Without payment_status, a closed order may have a late payment, and a refund may be done or may have failed.
func (w *world) showOtherVersions(t *testing.T) {
	b := w.newPaidBuyer("alipay")
	w.setStock(0)
	w.settle()
	for _, status := range []string{"paid", "refunded", "closed"} {
		w.gate.fake("read", http.StatusOK, `{"status":"`+status+`","deliverable":false}`)
		requireState("unknown", b)
	}
	w.gate.fake("read", http.StatusOK, `{"status":"paid","deliverable":false,"payment_status":"brand_new"}`)
	if _, isTutorial := w.program.(tutorial); isTutorial {
		page := b.browser.Get(t.Context(), b.path+"/page").Body
		require.Contains(t, page, "If you have paid, do not pay again.")
		require.NotContains(t, page, "<button")
	} else {
		requireState("under_review", b)
	}
	w.gate.open()
}

func (w *world) showWithoutPayonce(t *testing.T) {
	quick, late, undecided := w.offerToAll(), w.offerToAll(), w.offerToAll()
	w.setStock(len(quick))
	payAll(quick)
	w.settle()
	payAll(late)
	requireState("refunding", late...)
	for status, body := range map[int]string{
		0: "", http.StatusBadGateway: "<html>no upstream</html>", http.StatusServiceUnavailable: `{"code":"stopping"}`,
	} {
		w.gate.fake("read", status, body)
		requireState("shipped", quick...)
		requireState("refunding", late...)
		require.Equal(t, http.StatusServiceUnavailable, w.program.look(undecided[0]).Status)
	}
	w.gate.open()
	w.settle()
	requireState("refunded", late...)
}
