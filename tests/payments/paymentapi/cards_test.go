package paymentapi_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// buyerOf2C2P performs a buyer's action at 2C2P. The action "late" only advances the simulator's clock past
// the payment page's expiry.
func (h *harness) buyerOf2C2P(orderID, action string) {
	h.t.Helper()
	if action == "late" {
		h.tellSim("/clock", map[string]string{"pass": "25h"}, &struct{}{})
		return
	}
	h.buyer("2c2p", orderID, action)
}

// Fault pattern FF-51: if the buyer pays too much or too little, a case opens. A payment of the right amount is
// accepted, even after the page has expired (the "late" scenario), after a decline or after an unclear result.
//
// The scenarios run with and without webhooks. The "late" scenario runs only with webhooks, because payonce does not
// query a charge that has ended.
func TestPaidOtherwiseThanAsked(t *testing.T) {
	t.Parallel()
	for _, told := range []bool{true, false} {
		t.Run(fmt.Sprintf("told %t", told), func(t *testing.T) {
			t.Parallel()
			h := setup(t, func(o *setupOptions) { o.sim = pspsim.Options{ManualBuyer: true, Quiet: !told} })
			for name, test := range map[string]struct {
				actions []string
				status  string // of the order
				kind    string // of the case, if there is one
			}{
				"more":      {[]string{"pay_more"}, "pending", "amount_mismatch"},
				"less":      {[]string{"pay_less"}, "pending", "amount_mismatch"},
				"part":      {[]string{"pay_part"}, "pending", "amount_mismatch"},
				"late":      {[]string{"late", "pay_late"}, "paid", ""},
				"secondtry": {[]string{"decline", "pay"}, "paid", ""},
				"unclear":   {[]string{"unclear", "pay"}, "paid", ""},
			} {
				if !told && name == "late" {
					continue // a charge that has ended is not queried
				}
				begun := h.charge("k-"+name, providerCases["2c2p"].body(t, "2c2p", name, 1000))
				require.Equal(t, http.StatusCreated, begun.status, begun.body)
				for _, action := range test.actions {
					h.buyerOf2C2P(name, action)
					if action == "late" {
						require.Eventually(t, func() bool { return h.orderStatus(name) == "pending" }, time.Minute, 10*time.Millisecond)
					}
				}
				require.Eventually(t, func() bool {
					if !told {
						h.reconcile()
					}
					return h.orderStatus(name) == test.status && (test.kind == "" ||
						h.sum("SELECT count(*) FROM payments.cases WHERE kind = $1 AND order_id = $2", test.kind, name) == 1)
				}, time.Minute, 10*time.Millisecond, "%s: %s", name, h.orderStatus(name))
				if test.kind == "" {
					require.Zero(t, h.sum("SELECT count(*) FROM payments.cases WHERE order_id = $1", name))
				}
			}
		})
	}
}

// A refund succeeds, but days later the buyer's bank sends the money back to Stripe. The order becomes paid again, and
// a case opens. The test uses an old and a new version of Stripe's webhooks, because old versions report this failure
// only with the event charge.refund.updated.
func TestRefundThatBounces(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"2023-10-16", "2025-08-27.basil"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			h := setup(t, withNotifications(), func(o *setupOptions) { o.sim.StripeVersion = version })
			require.Equal(t, http.StatusCreated, h.charge("k1", stripeCharge("order-1", "pm_card_visa")).status)
			require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 1000)).status)
			// The refund of pm_card_refundFail fails by a timer, which can overtake the response on a slow machine.
			h.buyer("stripe", "order-1", "refund_finds_no_card")
			require.Eventually(t, func() bool {
				return h.orderStatus("order-1") == "paid" && h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'refund_failed'") == 1
			}, time.Minute, 10*time.Millisecond)
		})
	}
}
