package wechat_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
)

// A refund that the buyer's card does not accept is held until the merchant names
// another destination.
func TestDeliver(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*wechat.Config, *pspsim.Options){
		"public key": nil,
		"certificates": func(c *wechat.Config, o *pspsim.Options) {
			certificatesOnly(c)
			o.WeChatCertificates = certificates(t, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			provider, simulator, _ := setup(t, change)
			require.Equal(t, psp.Pending, provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
			for id, fields := range map[string]map[string]string{
				"r1": {"type": "MERCHANT_BANK_CARD"},
				"r2": {"type": "USER_BANK_CARD", "bank_type": "ICBC_DEBIT", "bank_account": "6222000000000000", "real_name": "张三"},
			} {
				require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "refund", Fault: "undelivered"}))
				request := refundOf(id, 300)
				provider.Refund(t.Context(), request)
				require.Equal(t, psp.Undelivered, provider.QueryRefund(t.Context(), request).Destination)

				for _, wrong := range []map[string]string{nil, {"type": "USER_BANK_CARD"}, {"type": "USER_BANK_CARD", "bank_type": "CASH"}} {
					told := provider.Deliver(t.Context(), request, wrong)
					require.Equal(t, psp.Undelivered, told.Destination)
					require.Equal(t, "invalid_request", told.Code)
				}
				require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "query", Fault: "error_before"}))
				require.Equal(t, psp.InDoubt, provider.Deliver(t.Context(), request, fields).Verdict)
				told := provider.Deliver(t.Context(), request, fields)
				require.Equal(t, psp.Pending, told.Verdict, "%+v", told)
				require.NotEqual(t, psp.Undelivered, told.Destination)
				require.Equal(t, psp.Succeeded, provider.QueryRefund(t.Context(), request).Verdict)
				require.Equal(t, psp.Succeeded, provider.Deliver(t.Context(), request, fields).Verdict, "once")
			}
			require.Len(t, simulator.Ledger(), 3)
		})
	}
}

// A refund could not reach the buyer, so Deliver redirects it to the merchant's bank account. If WeChat Pay rejects
// that request, the refund stays undelivered.
func TestDeliverRejected(t *testing.T) {
	t.Parallel()
	waits := refunded(t, map[string]any{"status": "ABNORMAL"})
	s := newServer(t, map[string]told{
		"GET /v3/refund/domestic/refunds/r1": waits, "POST /v3/refund/domestic/refunds/5030/apply-abnormal-refund": problem(403, "NOT_ENOUGH"),
	})
	told := s.provider.Deliver(t.Context(), refundOf("r1", 300), map[string]string{"type": "MERCHANT_BANK_CARD"})
	require.Equal(t, psp.Undelivered, told.Destination)
	require.Equal(t, psp.Pending, told.Verdict)
	require.Equal(t, "NOT_ENOUGH", told.Code)
}
