package wechat_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
)

// refunded builds WeChat Pay's response about a refund.
func refunded(t *testing.T, change map[string]any) told {
	t.Helper()
	content := map[string]any{
		"refund_id": "5030", "out_refund_no": "r1", "transaction_id": "4200", "out_trade_no": "order-1", "status": "SUCCESS",
		"channel": "ORIGINAL", "user_received_account": "-", "create_time": "2026-01-02T15:04:05+08:00",
		"amount": map[string]any{
			"total": 1000, "refund": 300, "payer_total": 900, "payer_refund": 270, "settlement_refund": 300,
			"settlement_total": 1000, "discount_refund": 0, "currency": "CNY",
		},
	}
	maps.Copy(content, change)
	body, err := json.Marshal(content)
	require.NoError(t, err)
	return told{status: http.StatusOK, body: string(body)}
}

func TestRefundStates(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change  map[string]any
		verdict psp.Verdict
	}{
		"made":            {nil, psp.Succeeded},
		"under way":       {map[string]any{"status": "PROCESSING"}, psp.Pending},
		"did not arrive":  {map[string]any{"status": "ABNORMAL"}, psp.Pending},
		"closed":          {map[string]any{"status": "CLOSED"}, psp.Terminal},
		"something new":   {map[string]any{"status": "SOMETHING_NEW"}, psp.InDoubt},
		"no state":        {map[string]any{"status": nil}, psp.InDoubt},
		"another number":  {map[string]any{"out_refund_no": "r2"}, psp.InDoubt},
		"another order":   {map[string]any{"out_trade_no": "order-2"}, psp.InDoubt},
		"another amount":  {map[string]any{"amount": map[string]any{"refund": 301, "total": 1000, "currency": "CNY"}}, psp.InDoubt},
		"another money":   {map[string]any{"amount": map[string]any{"refund": 300, "total": 1000, "currency": "USD"}}, psp.InDoubt},
		"closed, another": {map[string]any{"status": "CLOSED", "amount": map[string]any{"refund": 1, "currency": "CNY"}}, psp.InDoubt},
		"no amount":       {map[string]any{"amount": nil}, psp.InDoubt},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			answer := refunded(t, test.change)
			s := newServer(t, map[string]told{"POST /v3/refund/domestic/refunds": answer, "GET /v3/refund/domestic/refunds/r1": answer})
			require.Equal(t, test.verdict, s.provider.Refund(t.Context(), refundOf("r1", 300)).Verdict)
			asked := s.provider.QueryRefund(t.Context(), refundOf("r1", 300))
			if name == "another order" {
				test.verdict = psp.NotFound // that order has the reference, so ours was never made
			}
			require.Equal(t, test.verdict, asked.Verdict)
			require.Equal(t, name == "did not arrive", asked.Destination == psp.Undelivered)
		})
	}
}

func TestRefundRequest(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string]told{"POST /v3/refund/domestic/refunds": refunded(t, nil)})
	request := refundOf("r1", 300)
	s.provider.Refund(t.Context(), request)
	require.JSONEq(t, `{"out_trade_no":"order-1","out_refund_no":"r1","reason":"returned","notify_url":"`+notifyURL+`",
		"amount":{"refund":300,"total":1000,"currency":"CNY"}}`, s.requests()[0].body)

	from := newServer(t, map[string]told{"POST /v3/refund/domestic/refunds": refunded(t, nil)}, func(c *wechat.Config) { c.RefundFrom = "AVAILABLE" })
	from.provider.Refund(t.Context(), request)
	require.Contains(t, from.requests()[0].body, `"funds_account":"AVAILABLE"`)

	// A long reason is cut between two characters and does not fail the refund.
	request.Reason = strings.Repeat("退", 27)
	s.provider.Refund(t.Context(), request)
	var sent struct{ Reason string }
	require.NoError(t, json.Unmarshal([]byte(s.requests()[1].body), &sent))
	require.Equal(t, strings.Repeat("退", 26), sent.Reason)
	require.True(t, utf8.ValidString(sent.Reason))
}
