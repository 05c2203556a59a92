package pspsim_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// loseCharge sends a charge, and injects the given fault so that the response is lost. It returns once the simulator
// has created the trade. If the fault is "delay", the caller disconnects before the response arrives.
func loseCharge(t *testing.T, buyer pspsim.Buyer, name, fault string, request psp.ChargeRequest) (*pspsim.Simulator, psp.Provider) {
	t.Helper()
	keys := psptest.Keys(t)
	sim := pspsim.New(pspsim.Options{Keys: keys, Buyer: buyer, Quiet: true})
	armed := pspsim.Fault{Provider: name, Op: "charge", Fault: fault}
	if fault == "delay" {
		armed.DelayMS = 600_000
	}
	require.NoError(t, sim.Arm(armed))
	ctx, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	handler, handled := sim.Handler(), make(chan struct{})
	var called atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !called.Swap(true) {
			defer close(handled)
			if fault == "delay" {
				r.Body = hangUpAtEOF{r.Body, hangUp}
				context.AfterFunc(r.Context(), sim.Hurry)
			}
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	t.Cleanup(sim.Close)
	all, err := providers.Configured(keys.Configure(server.URL, "https://pay.example"), server.Client())
	require.NoError(t, err)
	provider := all[slices.IndexFunc(all, func(p psp.Provider) bool { return p.Name() == name })]
	require.NotContains(t, []psp.Verdict{psp.Pending, psp.Succeeded}, provider.Charge(ctx, request).Verdict)
	<-handled
	require.Eventually(t, func() bool { return len(sim.Trades()) > 0 }, time.Minute, time.Millisecond)
	return sim, provider
}

// hangUpAtEOF makes the caller disconnect once its whole request has arrived.
type hangUpAtEOF struct {
	io.ReadCloser
	hangUp func()
}

func (b hangUpAtEOF) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	if err != nil {
		b.hangUp()
	}
	return n, err
}

func newChargeRequest(provider, method string, fields map[string]string) psp.ChargeRequest {
	request := psp.ChargeRequest{
		Number: "order1", Mark: psp.Mark{ChargeID: "ch_" + strings.Repeat("1", 32), OrderID: "order1"},
		Money: money.Money{Amount: 1000, Currency: "CNY"}, Subject: "Tea", Method: method, Fields: fields,
	}
	if provider == "stripe" {
		request.Number = request.Mark.ChargeID
	}
	return request
}

func TestBuyerPaysOnlyADeliveredCode(t *testing.T) {
	t.Parallel()
	for name, fields := range map[string]map[string]string{
		"alipay precreate": nil, "alipay create": {"buyer_id": alipayBuyer}, "wechat native": nil, "wechat app": nil,
		"stripe element": nil, "stripe checkout": {"return_url": "https://shop.example/back"}, "2c2p CC": nil,
	} {
		for _, fault := range []string{"error_after", "drop_after", "error_then_apply", "drop_then_apply", "delay"} {
			t.Run(name+" "+fault, func(t *testing.T) {
				t.Parallel()
				name, method, _ := strings.Cut(name, " ")
				request := newChargeRequest(name, method, fields)
				sim, provider := loseCharge(t, pspsim.BuyerAtOnce, name, fault, request)
				require.Empty(t, sim.Ledger())
				result := provider.Charge(t.Context(), request)
				require.Len(t, sim.Ledger(), 1, "the repeated request delivers a code: %+v", result)
			})
		}
	}
}

func TestListDoesNotDeliverAReplacedCode(t *testing.T) {
	t.Parallel()
	for method, fields := range map[string]map[string]string{"element": nil, "checkout": {"return_url": "https://shop.example/back"}} {
		request := newChargeRequest("stripe", method, fields)
		sim, provider := loseCharge(t, pspsim.BuyerAtOnce, "stripe", "error_then_apply", request)
		request.Mark.ChargeID = "ch_" + strings.Repeat("2", 32)
		request.Number = request.Mark.ChargeID
		provider.Charge(t.Context(), request)
		require.Len(t, sim.Trades(), 2, method)

		other := psp.Trade{Number: "ch_" + strings.Repeat("3", 32), Money: request.Money, Method: method}
		require.Equal(t, psp.NotFound, provider.Query(t.Context(), other).Verdict, method)
		require.Len(t, sim.Ledger(), 1, method)
	}
}

func TestLateBuyerCannotPayALostCode(t *testing.T) {
	t.Parallel()
	request := newChargeRequest("wechat", "native", nil)
	sim, provider := loseCharge(t, pspsim.BuyerLate, "wechat", "drop_after", request)
	closed := provider.Close(t.Context(), psp.Trade{Number: request.Number, Mark: request.Mark, Money: request.Money, Method: request.Method})
	require.Equal(t, psp.Terminal, closed.Verdict)
	require.Empty(t, sim.Ledger())
}

// The wallet itself asks the buyer to confirm a payment by payment code, so the buyer can pay even if the
// response is lost.
func TestPaymentCodeNeedsNoResponse(t *testing.T) {
	t.Parallel()
	request := newChargeRequest("alipay", "pay", map[string]string{"auth_code": "28763443825664394"})
	sim, _ := loseCharge(t, pspsim.BuyerAtOnce, "alipay", "drop_after", request)
	require.Len(t, sim.Ledger(), 1)
}

// If the refund of a second payment is declined, payonce opens a case. The chaos tests' checker accepts that case
// only if the simulator's trade records the decline.
func TestTradeRecordsADeclinedRefund(t *testing.T) {
	t.Parallel()
	for name, method := range map[string]string{"alipay": "precreate", "wechat": "native", "stripe": "element", "2c2p": "CC"} {
		request := newChargeRequest(name, method, nil)
		sim, provider := loseCharge(t, pspsim.BuyerEager, name, "drop_after", request)
		require.False(t, sim.Trades()[0].RefundDeclined)
		require.NoError(t, sim.Arm(pspsim.Fault{Provider: name, Op: "refund", Fault: "decline"}))
		trade := psp.Trade{Number: request.Number, Mark: request.Mark, Money: request.Money, Method: method, TradeNo: sim.Trades()[0].TradeNo}
		result := provider.Refund(t.Context(), psp.RefundRequest{Trade: trade, RefundID: "r1", Money: request.Money})
		require.True(t, sim.Trades()[0].RefundDeclined, "%s: %+v", name, result)
	}
}
