package paymentapi_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

// foul is text that PostgreSQL refuses: U+0000, and a byte that is not UTF-8.
const foul = "a\x00b\xff"

// fouls is a provider that puts the constant foul into the transaction ID, code, message and next action of its
// responses.
type fouls struct {
	psp.Provider
	verdict psp.Verdict
}

func (f *fouls) answer() psp.ChargeResult {
	return psp.ChargeResult{
		Response: psp.Response{Verdict: f.verdict, TradeNo: foul, Code: foul, Message: foul},
		Next:     map[string]string{foul: foul},
	}
}

func (f *fouls) Charge(_ context.Context, request psp.ChargeRequest) psp.ChargeResult {
	result := f.answer()
	result.Paid = request.Money
	result.Ended = f.verdict == psp.Terminal // Otherwise an unknown code would be no decline.
	return result
}

func (f *fouls) Query(context.Context, psp.Trade) psp.ChargeResult {
	result := f.answer()
	result.Paid = fen(1000)
	return result
}

func (f *fouls) Refund(context.Context, psp.RefundRequest) psp.RefundResult {
	return f.answer().ForRefund()
}
func (f *fouls) QueryRefund(context.Context, psp.RefundRequest) psp.RefundResult {
	return f.answer().ForRefund()
}

func TestFF37_WhateverAProviderWritesTheWorkEnds(t *testing.T) {
	t.Parallel()
	provider := &fouls{}
	h := setup(t, withProvider(only("alipay", func(p psp.Provider) psp.Provider {
		provider.Provider = p
		return provider
	})))
	for verdict, want := range map[psp.Verdict]struct {
		status int
		key    string
	}{
		psp.Succeeded: {http.StatusCreated, "completed"},
		psp.Pending:   {http.StatusCreated, "completed"},
		psp.Terminal:  {http.StatusPaymentRequired, "completed"},
		psp.Transient: {http.StatusBadGateway, ""},
		psp.InDoubt:   {http.StatusGatewayTimeout, "in_doubt"},
	} {
		t.Run(verdict.String(), func(t *testing.T) {
			orderID := "charged-" + verdict.String()
			provider.verdict = verdict
			got := h.charge(orderID, chargeBody(orderID, 1000))
			require.Equal(t, want.status, got.status, got.body)
			require.Equal(t, want.key, h.keyState(orderID))

			orderID = "refunded-" + verdict.String()
			provider.verdict = psp.Succeeded
			require.Equal(t, http.StatusCreated, h.charge(orderID, chargeBody(orderID, 1000)).status)
			provider.verdict = verdict
			got = h.post("/v1/refunds", "r-"+orderID, `{"order_id":"`+orderID+`","amount":1}`)
			require.Equal(t, want.status, got.status, got.body)
			require.Equal(t, want.key, h.keyState("r-"+orderID))
		})
	}
	provider.verdict = psp.Succeeded
	for _, inquiry := range h.reconcile() {
		require.NotEqual(t, "in_doubt", string(inquiry.Movement.Status))
	}
	require.Equal(t, "paid", h.orderStatus("charged-in_doubt"))
	require.Equal(t, 8, h.sum("SELECT count(*) FROM payments.charges WHERE trade_no = E'a\ufffdb\ufffd' AND status = 'succeeded'"))

	h.told("alipay", psp.Notification{
		Event: psp.EventPaid, Key: foul, Number: foul, TradeNo: foul + "2", Money: fen(1000), RefundID: foul,
		Code: foul,
	})
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'unknown_order'"))
}
