package alipay_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

// A refund response with fund_change "N" means that this call moved no money, so the adapter queries the refund. If
// the query finds nothing, the refund stays in doubt, because it may still be in progress.
func TestRefundWithoutChangeOfFunds(t *testing.T) {
	t.Parallel()
	for query, verdict := range map[string]psp.Verdict{
		`{"code":"10000","refund_status":"REFUND_SUCCESS","refund_amount":"3.00"}`: psp.Succeeded,
		`{"code":"10000","refund_status":"REFUND_SUCCESS","refund_amount":"3.01"}`: psp.InDoubt,
		`{"code":"10000","refund_status":"REFUND_PROCESSING"}`:                     psp.InDoubt,
		`{"code":"10000"}`: psp.InDoubt,
		`{"code":"20000","sub_code":"ACQ.SYSTEM_ERROR"}`: psp.InDoubt,
	} {
		g := newGateway(t, map[string]string{
			"alipay.trade.refund":               `{"code":"10000","fund_change":"N"}`,
			"alipay.trade.fastpay.refund.query": query,
		})
		require.Equal(t, verdict, g.provider.Refund(t.Context(), refundOf("r1", 300)).Verdict, query)
	}
}

func TestRefundWebhookGetsItsAmountFromAQuery(t *testing.T) {
	t.Parallel()
	const found, missing, failed = `{"code":"10000","refund_status":"REFUND_SUCCESS","refund_amount":"2.00"}`, `{"code":"10000"}`, `{"code":"20000"}`
	for name, test := range map[string]struct {
		refundFee, query string
		age              time.Duration
		amount, total    int64
		err              error
	}{
		"partial":                {"5.00", found, 0, 200, 0, nil},
		"last part":              {"10.00", found, 0, 200, 1000, nil},
		"last part, query fails": {"10.00", failed, 0, 0, 1000, nil},
		"query fails":            {"5.00", failed, time.Hour, 0, 0, psp.ErrLookupFailed},
		"query lags":             {"5.00", missing, 0, 0, 0, psp.ErrLookupFailed},
		"never found":            {"5.00", missing, time.Hour, 0, 500, nil},
	} {
		g := newGateway(t, map[string]string{"alipay.trade.fastpay.refund.query": test.query})
		n, err := g.provider.ParseNotification(t.Context(), nil, notification(t, map[string]string{
			"trade_status": "TRADE_SUCCESS", "out_biz_no": "r1", "refund_fee": test.refundFee,
			"gmt_refund": time.Now().Add(-test.age).In(time.FixedZone("", 8*60*60)).Format(time.DateTime + ".000"),
		}))
		require.ErrorIs(t, err, test.err, name)
		require.Equal(t, test.amount, n.Refunded.Amount, name)
		require.Equal(t, test.total, n.RefundedTotal.Amount, name)
	}
}
