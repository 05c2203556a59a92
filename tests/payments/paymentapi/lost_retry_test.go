package paymentapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// loseRetry simulates a failover that loses the retry of a refund. It saves the refund rows, calls the function retry,
// and puts the saved rows back. It then runs the recovery, which looks the order up at the providers. The
// look-up must finish for every provider except those named in unchecked.
func (p *purchase) loseRetry(retry func(), unchecked ...string) {
	p.t.Helper()
	p.deliver(p.takeWebhooks())
	var backup, merchant string
	err := p.owner.QueryRow(p.t.Context(), "SELECT jsonb_agg(m)::text, min(merchant) FROM payments.movements AS m WHERE kind = 'refund'").Scan(&backup, &merchant)
	require.NoError(p.t, err)
	retry()
	p.takeWebhooks()
	p.exec("DELETE FROM payments.movements WHERE kind = 'refund'")
	p.exec("INSERT INTO payments.movements SELECT * FROM jsonb_populate_recordset(NULL::payments.movements, $1::jsonb)", backup)
	p.exec("UPDATE payments.orders SET refunded = 0, status = 'paid'")
	p.exec("UPDATE payments.cases SET resolved_at = NULL")
	p.exec("DELETE FROM guard.idempotency_keys")
	p.exec("SELECT payments.open_recovery(now())")
	lookup, err := p.served.Recovery.LookUp(p.t.Context(), merchant, "order1", false)
	require.NoError(p.t, err)
	require.ElementsMatch(p.t, unchecked, lookup.Unchecked)
}

func TestRecoveryFindsTheLostRetryOfARefund(t *testing.T) {
	t.Parallel()
	refuse := func(p *purchase) {
		p.fail("refund", "decline", 1)
		p.expect(p.refund("k1", "R1"), http.StatusPaymentRequired)
	}
	bounce := func(p *purchase) { p.failRefund("k1") }
	lackFunds := func(p *purchase) {
		p.fail("refund", "low_balance", 1)
		p.expect(p.refund("k1", "R1"), http.StatusPaymentRequired)
	}
	for name, test := range map[string]struct {
		methods []payMethod
		fail    func(*purchase)
		status  string
	}{
		"refused, then paid":    {buyerMethods, refuse, "succeeded"},
		"refused, then pending": {delayedRefundMethods, refuse, "pending"},
		// Stripe is left out, because it accepts a refund even if the merchant's balance is too low.
		"no funds, then paid":    {[]payMethod{alipayQR, wechatQR, twoctwopHosted}, lackFunds, "succeeded"},
		"no funds, then pending": {[]payMethod{wechatQR, twoctwopHosted}, lackFunds, "pending"},
		"bounced, then paid":     {delayedRefundMethods, bounce, "succeeded"},
		"bounced, then pending":  {delayedRefundMethods, bounce, "pending"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, test.methods, func(t *testing.T, p *purchase) {
				p.complete()
				test.fail(p)
				p.loseRetry(func() {
					p.advance(2 * time.Minute)
					if test.status == "pending" {
						p.fail("refund", "pending", 1)
					}
					p.expect(p.refund("k2", "R1"), http.StatusCreated)
				})
				p.expect(p.get("/v1/refunds/R1"), http.StatusOK, "status", test.status)
				p.expectOrder("refunded", map[string]int{"succeeded": 300}[test.status])
				p.expectCases()
				require.Zero(t, p.sum("SELECT count(*) FROM payments.movements WHERE status = 'pending' AND due_at IS NULL"))
				require.Equal(t, 2, p.calls("refund"))
			})
		})
	}
}

// The look-up times out while Stripe's event list is being read. The client's retry must wait for that list.
func TestLostRetryIsNotPaidAgainWhileTheEventListHangs(t *testing.T) {
	t.Parallel()
	released := make(chan struct{})
	release := sync.OnceFunc(func() { close(released) })
	defer release()
	p := newPurchase(t, stripeElement, func(o *setupOptions) {
		o.seen = func(r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/events") {
				<-released
			}
		}
	})
	p.served.Recovery.WithLookupTime(100 * time.Millisecond)
	p.complete()
	p.failRefund("k1")
	p.loseRetry(func() {
		p.advance(2 * time.Minute)
		p.expect(p.refund("k2", "R1"), http.StatusCreated)
	}, "stripe")
	p.expect(p.refund("k2", "R1"), http.StatusServiceUnavailable)

	p.served.Recovery.WithLookupTime(time.Minute)
	release()
	p.expect(p.refund("k2", "R1"), http.StatusCreated, "status", "succeeded")
	p.expectOrder("refunded", 300)
	require.Equal(t, 2, p.calls("refund"))
	p.expectLedger("charge 1000", "refund 300")
}

// Attempt 1 of a refund is declined, attempt 2 is accepted, and the database loses both. A day later, the client
// retries. payonce must find attempt 2 at the provider, and not send attempt 1 again. Stripe and 2C2P would treat
// attempt 1 as a new refund: they do not store a declined refund, and have forgotten its idempotency key by then.
func TestRefundWhoseAttemptsAreAllLostIsNotPaidAgain(t *testing.T) {
	t.Parallel()
	for status, methods := range map[string][]payMethod{"succeeded": buyerMethods, "pending": delayedRefundMethods} {
		t.Run(status, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, methods, func(t *testing.T, p *purchase) {
				p.complete()
				p.fail("refund", "decline", 1)
				p.expect(p.refund("k1", "R1"), http.StatusPaymentRequired)
				p.advance(2 * time.Minute)
				if status == "pending" {
					p.fail("refund", "pending", 1)
				}
				p.expect(p.refund("k2", "R1"), http.StatusCreated)
				p.loseRefundsUnnoticed()

				p.expect(p.refund("k2", "R1"), http.StatusCreated, "status", status)
				require.Equal(t, 2, p.calls("refund"))
				p.deliver(p.takeWebhooks())
				p.expectOrder("refunded", map[string]int{"succeeded": 300}[status])
				p.expectCases()
			})
		})
	}
}

// A refund fails, its retry succeeds under a second reference, and the database loses both attempts. WeChat Pay still
// reports the first reference as failed, so payonce must also look for the second.
func TestLostRetryIsFoundBehindALostFailure(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*purchase){
		"in the window": func(p *purchase) { p.loseRefunds() },
		"after it":      (*purchase).loseRefundsUnnoticed,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, delayedRefundMethods, func(t *testing.T, p *purchase) {
				p.complete()
				p.failRefund("k1")
				p.deliver(p.takeWebhooks())
				p.advance(2 * time.Minute)
				p.expect(p.refund("k2", "R1"), http.StatusCreated)
				p.takeWebhooks()
				lose(p)

				p.fail("query", "error_before", 1)
				if response := p.refund("k2", "R1"); response.status != http.StatusCreated {
					p.expect(response, http.StatusServiceUnavailable, "code", "recovery_in_progress")
				}
				p.expect(p.refund("k2", "R1"), http.StatusCreated, "status", "succeeded")
				require.Equal(t, 2, p.calls("refund"))
				p.expectOrder("refunded", 300)
			})
		})
	}
}

// loseRefundsUnnoticed deletes all refunds, as a failover can. It then opens and ends a recovery window in which
// nobody looks for the refunds, and advances time by 25 hours.
func (p *purchase) loseRefundsUnnoticed() {
	p.t.Helper()
	p.exec("TRUNCATE payments.returns, payments.cases")
	p.exec("DELETE FROM payments.movements WHERE kind = 'refund'")
	p.exec("UPDATE payments.orders SET refunded = 0, status = 'paid'")
	p.exec("DELETE FROM guard.idempotency_keys")
	p.exec("SELECT payments.open_recovery(now())")
	p.exec("SELECT payments.end_recovery()")
	p.ageLoss(25 * time.Hour)
}

// ageLoss advances time by d, as p.age does. It also backdates the moment when payonce detected the lost commits.
func (p *purchase) ageLoss(d time.Duration) {
	p.t.Helper()
	p.age(d)
	p.execOnEachNode(fmt.Sprintf("UPDATE payments.recoveries SET detected_at = detected_at - interval '%d ms'", d.Milliseconds()))
}

func TestRefundWaitsWhileItsLostRetryMayBeInFlight(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeElement, twoctwopHosted}, func(_ *testing.T, p *purchase) {
		p.complete()
		p.fail("refund", "decline", 1)
		p.expect(p.refund("k1", "R1"), http.StatusPaymentRequired)
		p.fail("refund", "drop_then_apply", 1)
		p.expect(p.refund("k2", "R1"), http.StatusGatewayTimeout)
		p.loseRefunds()

		p.expect(p.refund("k2", "R1"), http.StatusServiceUnavailable, "code", "recovery_in_progress")
		p.ageLoss(5 * time.Minute)
		p.expect(p.refund("k3", "R1"), http.StatusServiceUnavailable, "code", "recovery_in_progress")
		p.runLateWork()
		p.expect(p.refund("k3", "R1"), http.StatusCreated, "status", "succeeded")
		p.expect(p.refund("k4", "R2"), http.StatusServiceUnavailable, "code", "recovery_in_progress")
		p.expectLedger("charge 1000", "refund 300")

		p.ageLoss(5 * time.Minute)
		p.expect(p.refund("k4", "R2"), http.StatusCreated, "status", "succeeded")
		p.expectLedger("charge 1000", "refund 300", "refund 300")
	})
}

func TestHeldRefundListsOnceAndSaysWhenToRetry(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeElement, twoctwopHosted}, func(t *testing.T, p *purchase) {
		p.complete()
		p.loseRefunds()
		p.expect(p.refund("k1", "R1"), http.StatusServiceUnavailable, "code", "recovery_in_progress")

		before := p.calls("query")
		held := p.expect(p.refund("k1", "R1"), http.StatusServiceUnavailable, "code", "recovery_in_progress")
		require.Equal(t, map[string]int{"stripe": 1, "2c2p": 2}[p.provider], p.calls("query")-before, "the calls of one list")
		require.Equal(t, "30", held.header.Get("Retry-After"))
	})
}

// The buyer pays an order twice, with payments A and B. payonce credits A to the order, and the shop refunds 300 of A.
// The database then loses both payments and the refund, and the recovery credits B to the order instead. A is now an
// extra payment, which the buyer must get back in full, so the 300 refunded from A no longer counts as the shop's
// refund. When the shop retries its refund, payonce must therefore refund 300 of B.
func TestLostRefundOfAnOrderPaidTwiceGoesToTheOtherPayment(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.start()
	p.fail("close", "error_before", 1)
	require.NoError(t, p.simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "charge", Fault: "error_before", Times: 1}))
	p.expect(p.chargeBy("card", stripeElement), http.StatusServiceUnavailable)
	p.expect(p.tap("second"), http.StatusCreated)
	for _, trade := range p.simulator.Trades() {
		require.NoError(t, p.simulator.Act(p.provider, trade.TradeNo, "pay"))
		p.deliver(p.takeWebhooks())
	}
	p.expect(p.refund("k1", "R1"), http.StatusCreated)

	p.exec("TRUNCATE payments.orders, payments.movements, payments.outbox, payments.cases, guard.idempotency_keys CASCADE")
	p.execOnEachNode("SELECT guard.mark_loss(now() - interval '1 minute')")
	// The shop retries its lost refund twice. The first retry gets 503 and refunds nothing, because the lost refund
	// has already used the reference. The second retry gets a different reference. It refunds payment B, which the
	// recovery has credited to the order.
	p.expect(p.refund("k1", "R1"), http.StatusServiceUnavailable)
	p.expect(p.refund("k1", "R1"), http.StatusCreated)
	p.deliver(p.takeWebhooks())
	p.expectOrder("refunded", 300)
	p.expectEvents("payment_not_taken", 1)
	p.expectCases("second_payment")
	for _, trade := range p.simulator.Trades() {
		require.Len(t, trade.Entries, 2, "each payment has its charge and one refund")
	}
}

func TestRefundAfterALossWaitsForTheListOfRefunds(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeElement, twoctwopHosted}, func(t *testing.T, p *purchase) {
		p.complete()
		p.loseRefundsUnnoticed()
		p.fail("query", "error_before", 1)
		unlisted := p.expect(p.refund("k1", "R1"), http.StatusServiceUnavailable, "code", "recovery_in_progress")
		require.Equal(t, "2", unlisted.header.Get("Retry-After"))
		require.Zero(t, p.calls("refund"))
		p.expect(p.refund("k1", "R1"), http.StatusCreated, "status", "succeeded")
		p.expectLedger("charge 1000", "refund 300")
	})
}
