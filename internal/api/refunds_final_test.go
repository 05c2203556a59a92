package api

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
)

func TestAdviceAfterARefundFailure(t *testing.T) {
	t.Parallel()
	const retry, repay, check = "with a new key", "If you still owe it, repay", "do not repay"
	for _, test := range []struct{ provider, code, advice string }{
		{"alipay", "ACQ.TRADE_HAS_FINISHED", repay}, {"alipay", "ACQ.TRADE_NOT_ALLOW_REFUND", repay},
		{"alipay", "ACQ.TRADE_HAS_CLOSE", check}, {"alipay", "ACQ.NOT_ALLOW_PARTIAL_REFUND", "only in full"},
		{"alipay", "ACQ.SELLER_BALANCE_NOT_ENOUGH", retry},
		{"wechat", "TRADE_OVERDUE", repay}, {"wechat", "USER_ACCOUNT_ABNORMAL", repay}, {"wechat", "NOT_ENOUGH", retry},
		{"stripe", "expired_or_canceled_card", repay}, {"stripe", "charge_not_refundable", repay},
		{"stripe", "charge_disputed", check}, {"stripe", "charge_already_refunded", check}, {"stripe", "balance_insufficient", retry},
		{"2c2p", "54", repay}, {"2c2p", "payonce_converted_payment", repay}, {"2c2p", "49", check},
		{"2c2p", "12", retry}, // a partial refund works after settlement
		{"2c2p", "an unknown code", retry},
	} {
		got := explainRefundFailure(payments.Movement{Provider: test.provider, FailureCode: test.code})
		require.Contains(t, got.Detail, test.advice, test.code)
		require.Equal(t, test.advice != retry, got.Retry == httpserver.RetryNever, test.code)
	}
}
