package alipay_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/alipay"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

var ourMark = psp.Mark{ChargeID: "ch_0123456789abcdef0123456789abcdef"}

func paymentCode() (psp.ChargeRequest, psp.Trade) {
	request := anybody("order-1", 1000)
	request.Mark, request.Fields = ourMark, map[string]string{"auth_code": "28763443825664394"}
	return request, psp.Trade{Number: "order-1", Mark: ourMark, Money: cny(1000), Direct: true}
}

func TestPaymentCodeIsClosedOrCancelled(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		buyer   pspsim.Buyer
		hidden  bool // the query misses the trade
		fault   string
		verdict psp.Verdict
		entries int
	}{
		"closed":                   {pspsim.BuyerWaits, false, "", psp.Terminal, 0},
		"close fails":              {pspsim.BuyerWaits, false, "error_before", psp.InDoubt, 0},
		"paid before":              {pspsim.BuyerAtOnce, false, "", psp.Succeeded, 1},
		"paid during the close":    {pspsim.BuyerLate, false, "", psp.Succeeded, 1},
		"cancelled":                {pspsim.BuyerWaits, true, "", psp.Terminal, 0},
		"cancelled, response lost": {pspsim.BuyerWaits, true, "drop_after", psp.Terminal, 0},
		"paid, cancel fails":       {pspsim.BuyerAtOnce, true, "error_before", psp.InDoubt, 1},
		"reversed":                 {pspsim.BuyerLate, true, "", psp.Terminal, 2},
		"reversed, response lost":  {pspsim.BuyerLate, true, "drop_after", psp.Terminal, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			provider, simulator, _ := setup(t, func(_ *alipay.Config, o *pspsim.Options) { o.Buyer = test.buyer })
			request, trade := paymentCode()
			require.True(t, provider.DebitsDirectly(request))
			require.Equal(t, test.buyer != pspsim.BuyerAtOnce, provider.Charge(t.Context(), request).Debiting)
			require.Equal(t, test.buyer != pspsim.BuyerAtOnce, provider.Query(t.Context(), trade).Debiting)
			if test.hidden {
				require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "stale", DelayMS: 600_000}))
			}
			if test.fault != "" {
				require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "close", Fault: test.fault}))
			}
			result := provider.Close(t.Context(), trade)
			require.Equal(t, test.verdict, result.Verdict, "%+v", result)
			require.Equal(t, test.entries == 2, result.Reversed)
			require.Len(t, simulator.Ledger(), test.entries)
		})
	}
}

func TestCancelWithoutAClearActionProvesNothing(t *testing.T) {
	t.Parallel()
	for response, verdict := range map[string]psp.Verdict{
		`{"code":"10000","retry_flag":"N"}`:                           psp.NotFound,
		`{"code":"10000","retry_flag":"Y","action":"close"}`:          psp.InDoubt,
		`{"code":"10000","retry_flag":"N","action":"hold"}`:           psp.InDoubt,
		`{"code":"40004","sub_code":"ACQ.SELLER_BALANCE_NOT_ENOUGH"}`: psp.InDoubt,
	} {
		g := newGateway(t, map[string]string{
			"alipay.trade.query": `{"code":"40004","sub_code":"ACQ.TRADE_NOT_EXIST"}`, "alipay.trade.cancel": response,
		})
		_, trade := paymentCode()
		result := g.provider.Close(t.Context(), trade)
		require.Equal(t, verdict, result.Verdict, response)
		require.False(t, result.Barred)
	}
}

func TestAnotherSystemsTradeIsNeverClosed(t *testing.T) {
	t.Parallel()
	for _, passback := range []string{"cart%3D17", "ch_" + strings.Repeat("f", 32)} {
		g := newGateway(t, map[string]string{
			"alipay.trade.query": `{"code":"10000","trade_status":"WAIT_BUYER_PAY","passback_params":"` + passback + `"}`,
		})
		_, trade := paymentCode()
		require.NotContains(t, []psp.Mark{{}, ourMark}, g.provider.Close(t.Context(), trade).Mark)
		require.Len(t, g.requests(), 1)
	}
}

func TestOnlyOurOwnDebitIsMarkedWithoutPassback(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	simulator.SetWalletRules(pspsim.WalletRules{OmitPassback: true})
	request, trade := paymentCode()
	require.Equal(t, ourMark, provider.Charge(t.Context(), request).Mark)
	require.Zero(t, provider.Charge(t.Context(), request).Mark, "paid before this request")
	simulator.SetWalletRules(pspsim.WalletRules{})
	require.Equal(t, ourMark, provider.Query(t.Context(), trade).Mark)
}

func TestOnlyAPaymentCodeIsCancelledAfterARejectedClose(t *testing.T) {
	t.Parallel()
	g := newGateway(t, map[string]string{
		"alipay.trade.query":  `{"code":"10000","trade_status":"WAIT_BUYER_PAY"}`,
		"alipay.trade.close":  `{"code":"40004","sub_code":"ACQ.REASON_ILLEGAL_STATUS"}`,
		"alipay.trade.cancel": `{"code":"10000","retry_flag":"N","action":"close"}`,
	})
	_, trade := paymentCode()
	require.Equal(t, psp.Terminal, g.provider.Close(t.Context(), trade).Verdict)
	trade.Direct = false
	require.Equal(t, psp.InDoubt, g.provider.Close(t.Context(), trade).Verdict)
}
