//go:build slow

package shops

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
)

// Each scenario runs with all four providers.
func TestEachPaymentShipsOnceOrIsRefunded(t *testing.T) {
	t.Parallel()
	forEachShop(t, func(_ *testing.T, w *world) {
		w.exec(w.shopDB, pauseInTransactions)
		w.run("double click", w.clickTwice)
		w.run("payments in two tabs", w.payInTwoTabs)
		w.run("two status pages and the webhook at once", w.syncAtOnce)
		w.run("buyer leaves and pays later", w.payLater)
		w.run("sold out", w.sellOut)
		w.run("refund is first rejected", w.rejectFirstRefund)
		w.run("staff refund before the shop hears of the payment", w.refundByStaff)
		w.requireRepeatsChangeNothing()
	})
}

func (w *world) clickTwice(t *testing.T) {
	for _, provider := range providers.Names() {
		b := w.newBuyer(provider)
		require.NoError(t, w.simulator.Arm(pspsim.Fault{Provider: provider, Op: "charge", Fault: "delay", DelayMS: 100}))
		var offers [2]offer
		var clicks sync.WaitGroup
		for i := range offers {
			clicks.Go(func() { offers[i], _ = w.program.pay(b, provider, "key") })
		}
		clicks.Wait()
		b.offer = b.click(provider, "key")
		for _, offered := range offers {
			require.Contains(t, []offer{{}, b.offer}, offered, "a click gets the one offer, or is told to retry")
		}
		b.pay()
		w.settle()
		requireTally(shipped, b)
		require.Equal(t, "shipped", b.readState())
	}
}

func (w *world) payInTwoTabs(t *testing.T) {
	names := providers.Names()
	for i, b := range w.offerToAll() {
		w.setStock(2)
		first := b.offer
		b.offer = b.click(names[(i+1)%len(names)], "other-key")
		b.pay()
		b.tryToPay(first)
		want := shipped
		if b.provider == "alipay" || b.provider == "2c2p" { // their first offer cannot be closed
			want = tally{charges: 2, refunds: 1, shipments: 1}
		}
		w.await("the extra payment's refund", func() bool {
			w.settle()
			return b.countAll().refunds >= want.refunds
		})
		requireTally(want, b)
		require.Equal(t, 1, w.readStock())
		if _, tellsOfExtras := w.program.(checkout); tellsOfExtras {
			page := w.program.look(b).Body
			require.Equal(t, want.refunds > 0, strings.Contains(page, `"extra":"refunded"`), page)
		}
	}
}

// Without the row lock, the second sync would find the stock empty, and refuse an order that has shipped.
func (w *world) syncAtOnce(t *testing.T) {
	for _, b := range w.offerToAll() {
		w.setStock(1)
		b.pay()
		w.holdAt("before commit")
		var running sync.WaitGroup
		running.Go(func() { assert.NoError(t, w.payonce.Sender.DeliverDue(t.Context())) })
		for range 2 {
			running.Go(func() { assert.Contains(t, w.program.look(b).Body, `"shipped"`) })
		}
		w.awaitHeld(3)
		w.release()
		running.Wait()
		w.settle()
		requireTally(shipped, b)
	}
}

// The price rises while the buyers are away. They come back, pay while the shop is down, and never open its page again.
func (w *world) payLater(t *testing.T) {
	buyers := w.offerToAll()
	w.settle()
	requireTally(tally{}, buyers...)
	w.exec(w.shopDB, "UPDATE products SET price = 9999, stock = $1", len(buyers))
	for _, b := range buyers {
		b.offer = b.click(b.provider, "later-key")
	}
	w.shop.Kill()
	payAll(buyers)
	w.work()
	requireTally(paidOnly, buyers...)
	w.startShop()
	w.settle()
	requireTally(shipped, buyers...)
	require.Zero(t, w.readStock())
}

func (w *world) sellOut(t *testing.T) {
	quick, late := w.offerToAll(), w.offerToAll()
	w.setStock(len(quick))
	payAll(quick)
	w.settle()
	payAll(late)
	w.settle()
	requireTally(shipped, quick...)
	requireTally(refunded, late...)
	for _, b := range late {
		require.Equal(t, "refunded", b.readState())
	}
}

func (w *world) rejectFirstRefund(t *testing.T) {
	buyers := w.offerToAll()
	w.setStock(0)
	before := w.simulator.Requests()
	for _, b := range buyers {
		fault := pspsim.Fault{Provider: b.provider, Op: "refund", Fault: "low_balance"}
		if b.provider == "stripe" { // which keeps a refund pending while the balance is low
			fault.Fault = "decline"
		}
		require.NoError(t, w.simulator.Arm(fault))
	}
	payAll(buyers)
	w.settle()
	requireTally(refunded, buyers...)
	for _, b := range buyers {
		call := b.provider + "/refund"
		require.Equal(t, 2, w.simulator.Requests()[call]-before[call], call)
	}
}

// Stripe's refund is still pending when the shop reads the order, so that order's status is paid.
func (w *world) refundByStaff(t *testing.T) {
	buyers := w.offerToAll()
	w.setStock(len(buyers))
	payAll(buyers)
	require.NoError(t, w.simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "refund", Fault: "pending"}))
	for _, b := range buyers {
		got := b.refund(b.amount)
		require.Equal(t, http.StatusCreated, got.Status, got)
		require.NotEqual(t, "shipped", b.readState())
		if b.provider == "stripe" {
			b.awaitInOrder(`"status":"paid"`)
			require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "refund_succeeds"))
		}
	}
	w.settle()
	requireTally(refunded, buyers...)
}
