package paymentapi_test

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator/timeline"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// scanned returns the request of a till that has scanned a WeChat Pay payment code.
func scanned(prefix string, serial int) payMethod {
	return payMethod{"wechat code " + prefix, "wechat", "", fmt.Sprintf(`,"store_id":"S1","auth_code":"%s%016d"`, prefix, serial)}
}

var (
	codeWithPassword    = scanned("13", 1)
	codeWithoutPassword = scanned(pspsim.WeChatCodeNoPassword, 2)
	passwordCodes       = []payMethod{codeWithPassword, scanned(pspsim.WeChatCodePasswordError, 3)}
)

// pastDeadline is longer than the time that the buyer has to enter the password.
const pastDeadline = 50 * time.Second

func (p *purchase) expectPaidOnce() {
	p.t.Helper()
	p.advance(time.Hour)
	p.expectOrder("status", "paid")
	p.expectLedger("charge 1000")
	p.expectEvents("order_confirmation", 1)
	p.expectCases()
}

func (p *purchase) expectBlocked() {
	p.t.Helper()
	p.expect(p.chargeBy("another code", scanned(pspsim.WeChatCodeNoPassword, 99)), http.StatusConflict, "code", "charge_in_progress")
	p.expect(p.chargeBy("another provider", alipayQR), http.StatusConflict, "code", "charge_in_progress")
	p.expectEvents("order_confirmation", 0)
}

// expectReversed checks that the only charge was reversed, and that the shop was not told of a payment. ledger lists
// the expected money movements at the provider.
func (p *purchase) expectReversed(ledger ...string) {
	p.t.Helper()
	require.Equal(p.t, 1, p.sum("SELECT count(*) FROM payments.movements WHERE status = 'failed' AND failure_code = 'REVOKED'"))
	p.expectOrder("status", "pending")
	p.expectLedger(ledger...)
	p.expectEvents("order_confirmation", 0)
	p.expectCases()
}

func (p *purchase) lagQueries(times int) {
	p.t.Helper()
	require.NoError(p.t, p.simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "query", Fault: "stale", DelayMS: 600_000, Times: times}))
}

func (p *purchase) tellStory(language i18n.Language) (story string) {
	for _, line := range timeline.Lines(i18n.Locale{Language: language}, p.readOrder()) {
		story += line.Text + "\n"
	}
	return story
}

func TestTillScansOneCodeTwice(t *testing.T) {
	t.Parallel()
	t.Run("without a password", func(t *testing.T) {
		t.Parallel()
		p := newPurchase(t, codeWithoutPassword)
		first := p.expect(p.tap("k1"), http.StatusCreated, "status", "succeeded")
		require.Equal(t, first.body, p.tap("k1").body)
		p.expect(p.tap("k2"), http.StatusConflict, "code", "order_paid")
		require.Equal(t, 1, p.calls("charge"))
		require.Empty(t, p.takeWebhooks())
		p.expect(p.charge("k3", way("wechat", "codepay", "order2", p.fields)), http.StatusPaymentRequired, "provider_code", "AUTH_CODE_INVALID")
		p.expectPaidOnce()
		p.expect(p.refund("r1", "R1"), http.StatusCreated)
	})
	forEachMethod(t, passwordCodes, func(t *testing.T, p *purchase) {
		first := p.expect(p.start(), http.StatusCreated, "debit_in_progress", true)
		again := p.tap("k2")
		require.Contains(t, []int{http.StatusCreated, http.StatusConflict}, again.status)
		require.Equal(t, first.field(t, "charge_id"), again.field(t, "charge_id"))
		p.act("pay")
		p.advance(5 * time.Second)
		p.expectOrder("status", "paid")
		require.Equal(t, 1, p.calls("charge"))
		p.expectPaidOnce()
		require.Zero(t, p.calls("close"))
	})
}

func TestTillScansASecondCodeDuringThePassword(t *testing.T) {
	t.Parallel()
	forEachMethod(t, passwordCodes, func(t *testing.T, p *purchase) {
		p.start()
		for range 3 {
			before := p.calls("query")
			p.advance(5 * time.Second)
			require.Greater(t, p.calls("query"), before)
			p.expectBlocked()
		}
		require.Zero(t, p.calls("close"))
		p.fail("close", "error_before", 1)
		p.advance(pastDeadline)
		p.expectBlocked()
		p.advance(5 * time.Second)
		p.expectReversed()
		require.Error(t, p.simulator.Act("wechat", "order1", "pay"))
		require.Contains(t, p.tellStory(i18n.English), "The buyer is not charged.")
		require.Contains(t, p.tellStory(i18n.Chinese), "买家未被扣款")
		p.expect(p.chargeBy("k2", codeWithoutPassword), http.StatusCreated, "status", "succeeded")
		p.expectPaidOnce()
	})
}

func TestTillLosesTheResponse(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"drop_after", "error_after", "drop_then_apply", "error_then_apply"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, codeWithoutPassword)
			p.fail("charge", fault, 1)
			p.lagQueries(2)
			p.expect(p.tap("k1"), http.StatusGatewayTimeout)
			p.expect(p.tap("k1"), http.StatusGatewayTimeout)
			p.expectBlocked()
			p.runLateWork()
			p.expect(p.tap("k1"), http.StatusCreated, "status", "succeeded")
			require.Equal(t, 1, p.calls("charge"))
			p.expectPaidOnce()
		})
	}
}

func TestPaymentCodeThatNeverArrives(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T, rules pspsim.WalletRules) *purchase {
		t.Parallel()
		p := newPurchase(t, codeWithoutPassword)
		p.simulator.SetWalletRules(rules)
		p.fail("charge", "drop_then_apply", 1)
		p.expect(p.tap("k1"), http.StatusGatewayTimeout)
		p.advance(pastDeadline)
		require.Equal(t, 1, p.calls("close"))
		return p
	}
	t.Run("the reversal bars it", func(t *testing.T) {
		p := start(t, pspsim.WalletRules{ReversalBarsReference: true})
		p.runLateWork()
		p.expectReversed()
		p.expect(p.tap("k1"), http.StatusPaymentRequired, "provider_code", "REVOKED")
	})
	t.Run("only the window ends it", func(t *testing.T) {
		p := start(t, pspsim.WalletRules{})
		p.expectBlocked()
		p.advance(12 * time.Minute)
		p.expect(p.chargeBy("k2", scanned(pspsim.WeChatCodeNoPassword, 7)), http.StatusCreated, "status", "succeeded")
		p.expectPaidOnce()
	})
	t.Run("it arrives after the refused reversal", func(t *testing.T) {
		p := start(t, pspsim.WalletRules{})
		p.runLateWork()
		p.advance(time.Minute)
		p.expectPaidOnce()
	})
}

func TestCancelledOrderIsNotReversedBeforeWeChatPayAllowsIt(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithPassword)
	p.start()
	p.exec("UPDATE payments.movements SET updated_at = now() + interval '1 hour'") // The charge stays recent, even in a slow test.
	p.cancel()
	p.advance(5 * time.Second)
	require.Zero(t, p.calls("close"))
	p.exec("UPDATE payments.movements SET updated_at = created_at")
	p.advance(15 * time.Second)
	p.expectOrder("status", "closed")
	p.expectLedger()
}

func TestBuyerWhoDismissesThePromptIsReversedSooner(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithPassword)
	p.start()
	p.act("cancel")
	p.advance(16 * time.Second)
	p.advance(5 * time.Second)
	p.expectReversed()
}

func TestDeclinedPaymentCodeFreesTheOrder(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithoutPassword)
	for prefix, code := range map[string]string{pspsim.WeChatCodeNoFunds: "NOTENOUGH", pspsim.WeChatCodeExpired: "AUTHCODEEXPIRE", "16": "AUTH_CODE_INVALID"} {
		p.expect(p.chargeBy(code, scanned(prefix, 1)), http.StatusPaymentRequired, "provider_code", code)
	}
	p.expect(p.tap("k1"), http.StatusCreated, "status", "succeeded")
	p.expectPaidOnce()
}

func TestPaymentDuringTheReversalIsReturned(t *testing.T) {
	t.Parallel()
	for name, arrange := range map[string]func(*purchase){
		"the reversal is confirmed": func(*purchase) {},
		"its response is lost":      func(p *purchase) { p.fail("close", "drop_after", 1) },
		"the query after it fails":  func(p *purchase) { p.lagQueries(1); p.fail("query", "error_before", 1) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, codeWithPassword)
			p.simulator.SetBuyer(pspsim.BuyerLate)
			p.start()
			arrange(p)
			p.advance(pastDeadline)
			p.advance(5 * time.Second)
			p.expectReversed("charge 1000", "refund 1000")
			require.Contains(t, p.tellStory(i18n.English), "reversed the payment and returned")
		})
	}
}

func TestRejectedReversalKeepsThePayment(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithPassword)
	p.simulator.SetWalletRules(pspsim.WalletRules{RefuseReversalWhilePaying: true})
	p.start()
	p.advance(pastDeadline)
	p.advance(5 * time.Second)
	require.Equal(t, 2, p.calls("close"))
	p.expectBlocked()
	p.act("pay")
	p.advance(5 * time.Second)
	p.expectPaidOnce()
	require.Equal(t, 2, p.calls("close"))
}

// payBehindALateReversal makes the buyer pay at WeChat Pay while a reversal of the charge is still in flight.
func (p *purchase) payBehindALateReversal() {
	p.t.Helper()
	p.start()
	p.fail("close", "drop_then_apply", 1)
	p.advance(pastDeadline)
	p.act("pay")
}

func TestPaymentBehindALateReversalConfirmsNothing(t *testing.T) {
	t.Parallel()
	t.Run("the reversal is repeated", func(t *testing.T) {
		t.Parallel()
		p := newPurchase(t, codeWithPassword)
		p.simulator.SetWalletRules(pspsim.WalletRules{OmitReversedPayment: true})
		p.payBehindALateReversal()
		p.exec("UPDATE payments.movements SET queried_at = NULL")
		p.expectBlocked() // These requests query the charge, and see the payment.
		p.advance(5 * time.Second)
		p.runLateWork()
		p.expectReversed("charge 1000", "refund 1000")
		require.Contains(t, p.tellStory(i18n.English), "reversed the payment and returned")
	})
	for name, arrives := range map[string]bool{"repetitions are refused, and it arrives": true, "repetitions are refused, and it is lost": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, codeWithPassword, withProvider(func(p psp.Provider) psp.Provider { return rejectingPaidReversals{p} }))
			p.payBehindALateReversal()
			for range 3 {
				p.advance(3 * time.Minute)
				p.expectBlocked()
			}
			if !arrives {
				p.advance(15 * time.Minute)
				p.expectPaidOnce()
				return
			}
			p.runLateWork()
			p.advance(15 * time.Minute)
			p.expectReversed("charge 1000", "refund 1000")
		})
	}
}

// rejectingPaidReversals is a provider that refuses to reverse a charge once the buyer has paid it.
type rejectingPaidReversals struct{ psp.Provider }

func (r rejectingPaidReversals) Close(ctx context.Context, trade psp.Trade) psp.CloseResult {
	if !trade.Reverse || trade.TradeNo == "" {
		return r.Provider.Close(ctx, trade)
	}
	return psp.CloseResult{ChargeResult: r.Query(ctx, trade), Reversal: psp.ReversalRefused}
}

// The reconciler has found the charge unpaid and is about to reverse it. At that moment the buyer pays, and another
// request stores the payment. The reversal must not be sent.
func TestPaymentThatWinsTheRaceIsNotReversed(t *testing.T) {
	t.Parallel()
	var then atomic.Pointer[func()]
	p := newPurchase(t, codeWithPassword, withInterception(&then))
	number, _ := p.start().field(t, "number").(string)
	var second answer
	then.Store(new(func() {
		if p.simulator.Act("wechat", number, "pay") == nil {
			second, _ = p.send(t.Context(), http.MethodPost, "/v1/charges", way("wechat", "", "order1", codeWithoutPassword.fields),
				http.Header{"Idempotency-Key": {"k2"}})
		}
	}))
	p.advance(pastDeadline)
	p.expect(second, http.StatusConflict, "code", "order_paid")
	require.Zero(t, p.calls("close"))
	p.expectPaidOnce()
}

// Server A learns that the buyer has paid. Before A stores that result, server B sends a reversal. The order must not
// become paid, whether A stores the result before or after the reversal takes effect.
func TestReportOfAPaymentThatLosesTheRaceConfirmsNothing(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithPassword)
	p.payBehindALateReversal()
	merchant, chargeID := p.findOnlyCharge()
	for range 2 {
		p.exec(`SELECT payments.record_evidence($1, 'order1', $2,
			'{"source": "query", "result": "succeeded", "amount": 1000, "currency": "CNY"}')`, merchant, chargeID)
		p.advance(5 * time.Second)
		p.expectReversed("charge 1000", "refund 1000")
	}
}

// loseCommitsSince takes a snapshot of the order's charge. The returned function restores the snapshot, as a failover
// to a lagging standby would.
func (p *purchase) loseCommitsSince() func() {
	p.t.Helper()
	var backup, chargeID string
	require.NoError(p.t, p.owner.QueryRow(p.t.Context(), "SELECT jsonb_agg(m)::text, min(movement_id) FROM payments.movements AS m").Scan(&backup, &chargeID))
	return func() {
		p.exec("DELETE FROM payments.outbox")
		p.exec("DELETE FROM payments.movements")
		p.exec("INSERT INTO payments.movements SELECT * FROM jsonb_populate_recordset(NULL::payments.movements, $1::jsonb)", backup)
		p.exec("UPDATE payments.orders SET status = 'processing', paid_charge_id = NULL, open_charge_id = $1", chargeID)
		p.exec("SELECT payments.open_recovery(now())")
		p.exec("SELECT payments.end_recovery()")
	}
}

func TestLostConfirmationIsNotReversed(t *testing.T) {
	t.Parallel()
	t.Run("the query lags", func(t *testing.T) {
		t.Parallel()
		p := newPurchase(t, codeWithPassword)
		p.start()
		lose := p.loseCommitsSince()
		p.act("pay")
		p.advance(5 * time.Second)
		p.expectOrder("status", "paid")
		lose()
		p.lagQueries(1)
		p.advance(pastDeadline)
		p.advance(5 * time.Second)
		require.Zero(t, p.calls("close"))
		p.expectPaidOnce()
	})
	t.Run("the refusal of a reversal is lost too", func(t *testing.T) {
		t.Parallel()
		p := newPurchase(t, codeWithPassword)
		p.start()
		p.exec("UPDATE payments.movements SET reversal_sent_at = now()")
		p.act("pay")
		p.loseCommitsSince()()
		for range 2 {
			p.ageLoss(2 * time.Minute)
			p.advance(0)
			p.expectBlocked()
		}
		p.ageLoss(15 * time.Minute)
		p.expectPaidOnce()
		require.Zero(t, p.calls("close"))
	})
}

// The buyer takes too long to enter the password, so payonce asks the provider to reverse the charge. That request is
// delayed, and the buyer pays. A failover loses the record of the request, so payonce marks the order as paid. When
// the reversal finally returns the money, a case must open.
func TestLostReversalThatReturnsAPaymentOpensACase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithPassword)
	p.start()
	lose := p.loseCommitsSince()
	p.fail("close", "drop_then_apply", 1)
	p.advance(pastDeadline)
	p.act("pay")
	lose()
	p.advance(5 * time.Second)
	p.expectOrder("status", "paid")
	p.runLateWork()
	p.advance(11 * time.Minute)
	p.expectOrder("status", "refunded")
	p.expectCases("refunded_at_provider")
}

func TestSecondCodeMeetsTheChargeThatAFailoverLost(t *testing.T) {
	t.Parallel()
	for action, status := range map[string]string{"pay": "succeeded", "scan": "pending", "cancel": "succeeded"} {
		t.Run(action, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, codeWithPassword)
			p.start()
			p.act(action)
			p.exec("TRUNCATE payments.orders, payments.movements, payments.outbox, guard.idempotency_keys CASCADE")
			p.expect(p.chargeBy("k2", codeWithoutPassword), http.StatusCreated, "status", status)
			if status == "pending" {
				p.act("pay")
			}
			p.advance(5 * time.Second)
			p.expectPaidOnce()
			p.expectPaidOnce() // The recheck of a used reference has run by now.
		})
	}
}

func TestPaymentCodeNeverHasTheOrderIDAsItsReference(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithPassword)
	require.Regexp(t, "^order1-[a-z2-7]{6}$", p.start().field(t, "number"))
}

// Charge A of an order was declined, and charge B is waiting for the buyer's password. A failover loses both. payonce
// would treat a new charge as the order's first, and give it A's reference. The provider would accept that charge
// while B is still payable. So payonce itself must refuse it, or the buyer could pay twice.
func TestSecondCodeWaitsForTheLostPasswordPrompt(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithPassword)
	p.expect(p.chargeBy("declined", scanned(pspsim.WeChatCodeExpired, 4)), http.StatusPaymentRequired)
	p.start()
	p.exec("TRUNCATE payments.orders, payments.movements, payments.outbox, guard.idempotency_keys CASCADE")
	p.execOnEachNode("SELECT payments.open_recovery(now() - interval '1 minute')")
	p.ageLoss(time.Minute)
	p.expect(p.chargeBy("k2", codeWithoutPassword), http.StatusServiceUnavailable, "code", "recovery_in_progress")
	p.act("pay")
	p.ageLoss(time.Minute)
	p.expect(p.chargeBy("k2", codeWithoutPassword), http.StatusConflict, "code", "order_paid")
	p.expectLedger("charge 1000")
}

func TestPaymentCodeIsNotStored(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithPassword)
	p.start()
	p.advance(pastDeadline)
	for _, table := range []string{"payments.orders", "payments.movements", "payments.journal", "payments.outbox", "guard.idempotency_keys"} {
		require.Zero(t, p.sum("SELECT count(*) FROM "+table+" AS t WHERE t::text LIKE '%130000000000000001%'"), table)
	}
}
