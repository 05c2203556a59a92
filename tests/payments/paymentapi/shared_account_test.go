package paymentapi_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

type installation struct {
	method     payMethod
	prefix     string
	autoRefund bool
}

func (i installation) configure(o *setupOptions) {
	o.config.NumberPrefix, o.config.AutoRefund = i.prefix, i.autoRefund
}

// newInstallations returns two payonce installations with separate databases and the same provider accounts. They
// share one simulator, so ours.takeWebhooks returns the webhooks of both.
func newInstallations(t *testing.T, first, second installation) (ours, theirs *purchase) {
	t.Helper()
	accounts := map[string]psp.Provider{}
	ours = newPurchase(t, first.method, first.configure,
		withProvider(func(p psp.Provider) psp.Provider {
			accounts[p.Name()] = p
			return p
		}))
	theirs = newPurchase(t, second.method, second.configure,
		withProvider(func(p psp.Provider) psp.Provider { return accounts[p.Name()] }))
	theirs.simulator = ours.simulator
	return ours, theirs
}

func TestAnotherInstallationsRefundChangesNothing(t *testing.T) {
	t.Parallel()
	for state, prepare := range map[string]func(*purchase){
		"no order": func(*purchase) {},
		"unpaid":   func(p *purchase) { p.start() },
		"paid":     (*purchase).complete,
		"closed": func(p *purchase) {
			p.start()
			p.cancel()
			p.advance(3 * time.Hour)
			p.expectOrder("status", "closed")
		},
	} {
		methods := []payMethod{stripeCheckout}
		if state == "unpaid" {
			methods = append(methods, alipayQR, wechatQR, twoctwopWallet)
		}
		for _, method := range methods {
			t.Run(method.name+"/"+state, func(t *testing.T) {
				t.Parallel()
				ours, theirs := newInstallations(t, installation{method: method, prefix: "a", autoRefund: true}, installation{method: method, prefix: "b"})
				prepare(ours)
				before := ours.get("/v1/orders/order1")
				const rows = "SELECT (SELECT count(*) FROM payments.movements) + (SELECT count(*) FROM payments.outbox)"
				rowsBefore := ours.sum(rows)

				theirs.start()
				theirs.act("pay")
				theirs.reconcile()
				theirs.expect(theirs.refund("k1", "R1"), http.StatusCreated)
				ours.runLateWork()
				webhooks := ours.takeWebhooks()
				require.GreaterOrEqual(t, len(webhooks), 2, "their payment and their refund")
				ours.deliver(webhooks)
				ours.reconcile()

				require.Equal(t, before.field(t, "status"), ours.get("/v1/orders/order1").field(t, "status"))
				require.Equal(t, rowsBefore, ours.sum(rows))
				require.Equal(t, 1, ours.calls("refund"), "only theirs")
				ours.expectCases()
			})
		}
	}
}

// Two payonce installations share an Alipay account, and use the same order ID. One of them asks Alipay to close an
// unscanned QR code. That code has no trade_no yet, so the close request names only the reference. If the request
// arrives late, it closes the other installation's charge, unless a reference prefix tells the two charges apart.
func TestLateCloseEndsAnotherInstallationsChargeOnlyWithoutAPrefix(t *testing.T) {
	t.Parallel()
	opensTrade := payMethod{"alipay mini program", "alipay", "create", `,"buyer_id":"2088102146225135"`}
	for prefix, want := range map[string]string{"": "failed", "b": "pending"} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			ours, theirs := newInstallations(t, installation{method: alipayQR}, installation{method: opensTrade, prefix: prefix})
			ours.start()
			ours.fail("close", "error_then_apply", 1)
			ours.advance(5 * time.Hour)
			ours.reconcile()

			charge := theirs.start()
			ours.runLateWork()
			theirs.reconcile()
			theirs.expect(theirs.get(charge.header.Get("Location")), http.StatusOK, "status", want)
			theirs.expectLedger()

			theirs.expect(theirs.tap("again"), http.StatusCreated)
			theirs.act("pay")
			theirs.reconcile()
			theirs.expectOrder("status", "paid")
			theirs.expectLedger("charge 1000")
		})
	}
}

func TestOwnLostPaymentIsAdoptedDespiteAPrefix(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(_ *testing.T, p *purchase) {
		p.start()
		p.exec("TRUNCATE payments.movements") // as a failover can
		p.act("pay")
		p.deliver(p.takeWebhooks())
		p.expectOrder("status", "paid")
		p.expectCases()
	}, func(o *setupOptions) { o.config.NumberPrefix = "a" })
}

// A wallet notifies one address, so payonce is the only one to hear of a payment for the shop's earlier system.
func TestAPaymentWithoutAChargeOpensACase(t *testing.T) {
	t.Parallel()
	for _, provider := range []string{"alipay", "wechat", "2c2p"} {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			h := waiting(t, func(o *setupOptions) { o.config.NumberPrefix = "live" })
			require.Equal(t, http.StatusCreated, h.charge("k1", way("alipay", "precreate", "ORDER-1")).status)
			for _, number := range []string{"ORDER-1", "ORDER-2"} {
				effect, err := h.service.ApplyNotification(t.Context(), "", provider, psp.Notification{
					Event: psp.EventPaid, Key: "webhook:" + number, Number: number, TradeNo: number, Money: fen(1000),
				})
				require.NoError(t, err)
				require.Equal(t, payments.Recorded, effect)
			}
			require.EqualValues(t, 2, h.sum(`SELECT count(*) FROM payments.cases
				WHERE (kind, order_id) IN (('unknown_charge', 'ORDER-1'), ('unknown_order', 'ORDER-2'))`))
			require.Equal(t, "processing", h.orderStatus("ORDER-1"))
		})
	}
}
