package paymentapi_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

var (
	stripeCheckout = payMethod{"stripe checkout", "stripe", "checkout", `,"return_url":"https://shop.example/thanks"`}
	twoctwopWallet = payMethod{"2c2p wallet", "2c2p", "EWALLET", ""}
)

func TestPageThat2C2PDoesNotFindIsClosed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.simulator.SetCardRules(pspsim.CardRules{NullInvoiceNo: true})
	charge := p.start().header.Get("Location")
	p.cancel()
	// Time passes only in payonce's database, not in the simulator. So 2C2P still reports "not found", not "expired".
	p.later("2 hours")
	p.reconcile()
	p.expect(p.get(charge), http.StatusOK, "status", "failed")
	p.expectOrder("status", "closed")
}

func TestLost2C2PTokenDoesNotBlockTheOrder(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.simulator.SetCardRules(pspsim.CardRules{NullInvoiceNo: true})
	p.fail("charge", "drop_after", 1)
	p.expect(p.tap("k1"), http.StatusServiceUnavailable)
	p.payMethod = stripeVisa
	p.complete()
	p.expectLedger("charge 1000")
}

func TestConverted2C2PPaymentPaysItsOrder(t *testing.T) {
	t.Parallel()
	for source, report := range map[string]func(*purchase){
		"webhook": func(p *purchase) { p.deliver(p.takeWebhooks()) },
		"query":   func(p *purchase) { p.reconcile() },
	} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, twoctwopHosted)
			p.start()
			p.act("pay_fx")
			report(p)
			p.expectOrder("status", "paid")
			p.expectCases()
			p.expect(p.refund("k1", ""), http.StatusPaymentRequired, "provider_code", "payonce_converted_payment")
			p.act("chargeback")
			p.deliver(p.takeWebhooks())
			p.expectOrder("disputed", 1000)
			p.expectLedger("charge 1000", "dispute 1000")
		})
	}
}

func TestCardRejectionKeepsItsCode(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeVisa, twoctwopHosted}, func(t *testing.T, p *purchase) {
		p.simulator.SetCardRules(pspsim.CardRules{NullInvoiceNo: true, UnsignedErrors: true})
		for _, code := range psptest.CardRejections(p.provider, "charge") {
			require.NoError(t, p.simulator.Arm(pspsim.Fault{Provider: p.provider, Op: "charge", Fault: "decline", Code: code}))
			status := http.StatusPaymentRequired
			switch code {
			case "9010": // the currency is invalid
				status = http.StatusBadRequest
			case "9059": // the account lacks the payment channel
				status = http.StatusBadGateway
			}
			p.expect(p.tap(code), status, "provider_code", code)
		}
		p.complete()
	})
}

func TestPaymentAfterADeclineIsFoundWithoutAWebhook(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{twoctwopHosted, stripeCheckout, stripeElement, stripeVisa}, func(t *testing.T, p *purchase) {
		started := p.start()
		p.act("decline")
		p.deliver(p.takeWebhooks())
		p.advance(time.Minute)
		p.expect(p.get(started.header.Get("Location")), http.StatusOK, "status", "pending", "next_action", started.field(t, "next_action"))
		p.act("pay")
		p.advance(2 * time.Minute)
		p.expectOrder("status", "paid")
		p.expectCases()
	})
}

func TestDeclineAfterAuthenticationCancelsTheIntent(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeVisa)
	charge := p.start().header.Get("Location")
	p.act("issuer_declines")
	p.advance(time.Minute)
	require.Contains(t, p.expect(p.get(charge), http.StatusOK, "status", "failed").body, "insufficient_funds")
	require.False(t, p.simulator.Trades()[0].Payable)
}

func TestStoredStripeErrorEndsWithOneDebit(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeVisa)
	p.simulator.SetBuyer(pspsim.BuyerAtOnce)
	p.fail("charge", "error_then_apply", 1)
	p.expect(p.tap("k1"), http.StatusGatewayTimeout)
	p.expect(p.tap("k1"), http.StatusCreated, "status", "succeeded") // The retry cancels the first intent and uses a new one.
	p.deliver(p.takeWebhooks())
	p.runLateWork()
	p.expectLedger("charge 1000")
}

// WeChat Pay is not tested here, because it sends no webhook for a closed trade.
func TestPaymentClosedAtTheProviderIsNotOfferedAgain(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeElement, stripeCheckout, twoctwopHosted, alipayQR}, func(t *testing.T, p *purchase) {
		p.simulator.SetWalletRules(pspsim.WalletRules{AllAlipayWebhooks: true})
		dead := p.start()
		p.act("cancel")
		p.deliver(p.takeWebhooks())
		p.expect(p.get(dead.header.Get("Location")), http.StatusOK, "status", "failed")
		require.NotEqual(t, dead.field(t, "next_action"), p.expect(p.tap("k2"), http.StatusCreated).field(t, "next_action"))
	})
}

func TestConfirmationTokenOfEachStripeJS(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, types     string
		status, charges int
		ledger          []string
	}{
		{"Endive", "allowed_payment_method_types", http.StatusCreated, 2, []string{"charge 1000"}},
		{"Dahlia", "payment_method_types", http.StatusCreated, 1, []string{"charge 1000"}},
		{"Elements that are not limited to cards", "", http.StatusBadRequest, 2, nil},
	} {
		for _, fault := range []string{"", "drop_after", "error_before"} {
			t.Run(test.name+" "+fault, func(t *testing.T) {
				t.Parallel()
				var token struct{ ID string }
				p := newPurchase(t, stripeVisa)
				p.simulator.SetBuyer(pspsim.BuyerAtOnce)
				p.tellSim(fmt.Sprint("/stripe.js/confirmation_tokens?payment_method=pm_card_visa&types=", test.types), nil, &token)
				p.fields = `,"confirmation_token":"` + token.ID + `"`
				if fault != "" {
					p.fail("charge", fault, 1)
				}
				p.expect(p.tapUntilFinal("k1"), test.status)
				p.deliver(p.takeWebhooks())
				p.expectLedger(test.ledger...)
				p.expectCases()
				if fault == "" {
					require.Equal(t, test.charges, p.sum("SELECT count(*) FROM payments.movements"))
				}
				if test.status == http.StatusCreated { // The server remembers the Stripe.js variant, so one attempt is enough.
					p.tellSim(fmt.Sprint("/stripe.js/confirmation_tokens?payment_method=pm_card_visa&types=", test.types), nil, &token)
					p.expect(p.charge("k2", way("stripe", "card", "order2", `,"confirmation_token":"`+token.ID+`"`)), http.StatusCreated)
					require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.movements WHERE order_id = 'order2'"))
				}
			})
		}
	}
}
