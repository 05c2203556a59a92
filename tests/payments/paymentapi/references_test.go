package paymentapi_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

var (
	alipayWap    = payMethod{"alipay wap", "alipay", "wap", ""}
	alipayCreate = payMethod{"alipay create", "alipay", "create", `,"buyer_id":"2088102146225135"`}
)

// freshCode returns a payment code of its own for each serial number. It pays without a password.
func freshCode(provider string, serial int) payMethod {
	if provider == "wechat" {
		return scanned(pspsim.WeChatCodeNoPassword, serial)
	}
	fields := fmt.Sprintf(`,"auth_code":"%s%016d"`, pspsim.AlipayCodeNoPassword, serial)
	return payMethod{"alipay payment code", "alipay", "", fields}
}

// shownNumbers remembers the charge that the API showed with each number.
type shownNumbers map[any]any

func (s shownNumbers) check(p *purchase, orderID string) {
	p.t.Helper()
	ids := p.column("charges", "charge_id", "order_id="+orderID)
	for n, number := range p.column("charges", "number", "order_id="+orderID) {
		for earlierNumber, earlierID := range s {
			require.Equal(p.t, earlierID == ids[n], earlierNumber == number,
				"%v showed %v, and %v shows %v", earlierID, earlierNumber, ids[n], number)
		}
		s[number] = ids[n]
	}
}

// openLink does what the buyer's browser does with a link that payonce has signed.
func (p *purchase) openLink(charge answer) {
	p.t.Helper()
	next, _ := charge.field(p.t, "next_action").(map[string]any)
	request, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, fmt.Sprint(next["payment_url"]), nil)
	require.NoError(p.t, err)
	response, err := p.sim.Client().Do(request)
	require.NoError(p.t, err)
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(response.Body)
	require.NoError(p.t, err)
	require.NotContains(p.t, string(page), "ACQ.")
}

func TestFreshCodePaysAfterExpiredCodes(t *testing.T) {
	t.Parallel()
	for _, expired := range []int{1, 2, 3, 15} {
		t.Run(fmt.Sprint(expired), func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, codeWithoutPassword)
			for n := range expired {
				p.expect(p.chargeBy(fmt.Sprint(n), scanned(pspsim.WeChatCodeExpired, n)), http.StatusPaymentRequired)
			}
			p.expect(p.tap("fresh"), http.StatusCreated, "status", "succeeded")
			p.expectPaidOnce()
		})
	}
}

func TestDeclinedCodesKeepTheirNumbers(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{alipayCode, wechatCode}, func(_ *testing.T, p *purchase) {
		shown := shownNumbers{}
		for n := range 2 {
			p.rejectNextCharge("")
			p.expect(p.chargeBy(fmt.Sprint(n), freshCode(p.provider, n)), http.StatusPaymentRequired)
			shown.check(p, "order1")
		}
		p.expect(p.chargeBy("good", freshCode(p.provider, 2)), http.StatusCreated, "status", "succeeded")
		shown.check(p, "order1")
		require.Len(p.t, shown, 3)
	})
}

func TestReferenceThatIsCalledTakenIsNotSentAgain(t *testing.T) {
	t.Parallel()
	// WeChat Pay uses both codes for a reference that was sent with other parameters.
	for code, status := range map[string]int{"OUT_TRADE_NO_USED": 402, "INVALID_REQUEST": 502} {
		t.Run(code, func(t *testing.T) {
			t.Parallel()
			p, shown := newPurchase(t, wechatQR), shownNumbers{}
			for n := range 2 {
				p.rejectNextCharge(code)
				p.expect(p.tap(fmt.Sprint(n)), status)
				shown.check(p, "order1")
			}
			p.complete()
			shown.check(p, "order1")
			require.Len(t, shown, 3)
		})
	}
}

// The taken reference may hide a debit that no query shows yet, so the till must wait.
func TestFreshCodePaysAfterATakenReference(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, codeWithoutPassword)
	p.rejectNextCharge("OUT_TRADE_NO_USED")
	p.expect(p.tap("k1"), http.StatusGatewayTimeout)
	p.advance(12 * time.Minute)
	p.expect(p.chargeBy("k2", freshCode("wechat", 9)), http.StatusCreated, "status", "succeeded")
	p.expectPaidOnce()
}

func TestAlipayLinkOpensAfterALateTrade(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayWap)
	p.fail("charge", "error_then_apply", 1)
	p.expect(p.chargeBy("k1", alipayCreate), http.StatusServiceUnavailable)
	p.fail("charge", "error_before", 1)
	p.expect(p.chargeBy("k2", alipayQR), http.StatusServiceUnavailable)
	p.runLateWork()
	p.openLink(p.start())
	p.act("pay")
	p.deliver(p.takeWebhooks())
	p.expectPaidOnce()
}

// rejectionReplayer repeats a rejection to each request with the same idempotency ID, as 2C2P may do.
type rejectionReplayer struct {
	psp.Provider
	rejections map[string]psp.ChargeResult
}

func (r rejectionReplayer) Charge(ctx context.Context, request psp.ChargeRequest) psp.ChargeResult {
	result, isStored := r.rejections[request.TryID]
	if !isStored {
		result = r.Provider.Charge(ctx, request)
	}
	if result.Verdict == psp.Terminal {
		r.rejections[request.TryID] = result
	}
	return result
}

func TestRepeatedRequestReopensItsCharge(t *testing.T) {
	t.Parallel()
	replaying := withProvider(only("2c2p", func(p psp.Provider) psp.Provider {
		return rejectionReplayer{p, map[string]psp.ChargeResult{}}
	}))
	methods := []payMethod{alipayQR, alipayCode, wechatQR, wechatCode, twoctwopHosted}
	forEachMethod(t, methods, func(t *testing.T, p *purchase) {
		if p.payMethod != alipayCode && p.payMethod != wechatCode { // A debit would be in doubt.
			p.fail("charge", "error_before", 1)
			p.expect(p.tap("k1"), http.StatusServiceUnavailable)
		}
		p.simulator.SuspendAccount(p.provider, true)
		for range 12 {
			p.expect(p.tap("k1"), http.StatusBadGateway)
		}
		p.simulator.SuspendAccount(p.provider, false)
		p.expect(p.tap("k1"), http.StatusCreated)
		require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.movements"))
	}, replaying)
}

// listRejections returns the faults with which a provider can turn a request down. Those that would leave a debit in
// doubt apply only to other requests.
func listRejections(provider string, isDebit bool) []pspsim.Fault {
	faults := []pspsim.Fault{{Fault: "decline"}}
	codes := map[string][]string{
		"alipay": {
			"ACQ.ACCESS_FORBIDDEN", "ACQ.INVALID_PARAMETER", "ACQ.PAYMENT_AUTH_CODE_INVALID", "ACQ.TOTAL_FEE_EXCEED",
			"ACQ.CONTEXT_INCONSISTENT", "ACQ.TRADE_HAS_CLOSE", "isv.app-call-limited",
		},
		"wechat": {"NO_AUTH", "INVALID_REQUEST", "PARAM_ERROR", "AUTH_CODE_INVALID", "TRADE_ERROR", "FREQUENCY_LIMITED"},
		"2c2p":   {"9004", "9007", "9009", "9015"},
	}[provider]
	if !isDebit {
		faults = append(faults, pspsim.Fault{Fault: "error_before"}, pspsim.Fault{Fault: "drop_after"},
			pspsim.Fault{Fault: "error_then_apply"})
		if provider == "wechat" {
			codes = append(codes, "OUT_TRADE_NO_USED", "ORDER_CLOSED")
		}
	}
	for _, code := range codes {
		faults = append(faults, pspsim.Fault{Fault: "decline", Code: code})
	}
	return faults
}

// rejectAtRandom sends a seeded sequence of requests that the provider turns down. Then the buyer must be able to pay
// with the next request. The zero payMethod stands for a payment code.
func (p *purchase) rejectAtRandom(seed int, methods []payMethod) {
	r, shown := rand.New(rand.NewPCG(uint64(seed), 0)), shownNumbers{}
	orderID, serial, steps := fmt.Sprint("seed", 100+seed), 100*seed, 1+r.IntN(6)
	var got answer
	var method payMethod
	for step := range steps + 1 {
		method = methods[r.IntN(len(methods))]
		isDebit := method == payMethod{}
		if isDebit {
			serial += max(r.IntN(2), step/steps) // The till may send a code again, but its last one is fresh.
			method = freshCode(p.provider, serial)
		}
		faults := listRejections(p.provider, isDebit)
		fault := faults[r.IntN(len(faults))]
		if fault.Provider, fault.Op = p.provider, "charge"; step < steps {
			require.NoError(p.t, p.simulator.Arm(fault))
		} else {
			fault = pspsim.Fault{}
			p.runLateWork()
		}
		got = p.charge(fmt.Sprint(orderID, "-", step), way(method.provider, method.method, orderID, method.fields))
		p.t.Logf("%s: %s%s meets %s %s: %d", orderID, method.name, method.fields, fault.Fault, fault.Code, got.status)
		p.simulator.Disarm()
		shown.check(p, orderID)
		if got.field(p.t, "status") == "succeeded" { // The reference was called taken, and the next one paid.
			break
		}
	}
	p.expect(got, http.StatusCreated)
	if method == alipayWap {
		p.openLink(got)
	}
	if got.field(p.t, "status") == "pending" {
		require.NoError(p.t, p.simulator.Act(p.provider, fmt.Sprint(got.field(p.t, "number")), "pay"))
	}
	p.deliver(p.takeWebhooks())
	p.expect(p.get("/v1/orders/"+orderID), http.StatusOK, "status", "paid")
	shown.check(p, orderID)
}

func TestNoSequenceOfRejectionsBlocksAnOrder(t *testing.T) {
	t.Parallel()
	const seeds = 30
	for _, methods := range [][]payMethod{
		{alipayQR, alipayCreate, alipayWap, {}},
		{wechatQR, {"wechat with a tag", "wechat", "native", `,"goods_tag":"t"`}, {}, {}},
		{twoctwopHosted, {"2c2p card", "2c2p", "CC", ""}, {"2c2p in Thai", "2c2p", "", `,"locale":"th"`}},
	} {
		t.Run(methods[0].provider, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, methods[0])
			for seed := range seeds {
				p.rejectAtRandom(seed, methods)
			}
			require.Len(t, p.simulator.Ledger(), seeds)
			p.expectCases()
		})
	}
}
