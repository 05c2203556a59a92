package pspsim_test

import (
	"testing"
	"time"

	sdk "github.com/smartwalle/alipay/v3"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

func TestWeChatRefundStaysProcessingUntilItEnds(t *testing.T) {
	t.Parallel()
	for status, entries := range map[string]int{"SUCCESS": 2, "ABNORMAL": 2, "CLOSED": 1} {
		t.Run(status, func(t *testing.T) {
			t.Parallel()
			f := setup(t, pspsim.Options{Quiet: true})
			client := f.wechatClient(t, nil)
			_, err := f.wechatNative(client, "order-1", 1000)
			require.NoError(t, err)
			f.arm("wechat", "refund", "pending")
			for range 2 {
				made, err := f.wechatRefund(client, "order-1", "r1", 600, 1000)
				require.NoError(t, err)
				require.EqualValues(t, "PROCESSING", *made.Status)
			}
			require.Equal(t, []string{"r1"}, f.sim.OpenWeChatRefunds())
			_, err = f.wechatRefund(client, "order-1", "r2", 600, 1000)
			require.Equal(t, "400 INVALID_REQUEST", wechatCode(t, err), "the amount is reserved")

			require.NoError(t, f.sim.EndWeChatRefund("r1", status))
			require.Error(t, f.sim.EndWeChatRefund("r1", "SUCCESS"))
			resent, err := f.wechatRefund(client, "order-1", "r1", 600, 1000)
			require.NoError(t, err)
			require.EqualValues(t, status, *resent.Status)
			require.Len(t, f.sim.Ledger(), entries)
			_, err = f.wechatRefund(client, "order-1", "r2", 600, 1000)
			require.Equal(t, status == "CLOSED", err == nil)
		})
	}
}

func TestWalletsLimitRefundsInTime(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{Quiet: true})
	f.sim.SetWalletRules(pspsim.WalletRules{PaceRefunds: true})
	client := f.wechatClient(t, nil)
	f.alipayCreate(t, "order-1", 1000)
	_, err := f.wechatNative(client, "order-1", 1000)
	require.NoError(t, err)
	require.NoError(t, f.sim.RefundInWalletDashboard("wechat", "order-1", 100))
	_, err = f.wechatRefund(client, "order-1", "r1", 100, 1000)
	require.Equal(t, "429 FREQUENCY_LIMITED", wechatCode(t, err))
	f.sim.Pass(time.Minute)
	_, err = f.wechatRefund(client, "order-1", "r1", 100, 1000)
	require.NoError(t, err)

	f.sim.Pass(366 * 24 * time.Hour)
	_, err = f.wechatRefund(client, "order-1", "r2", 100, 1000)
	require.Equal(t, "400 INVALID_REQUEST", wechatCode(t, err))
	require.Equal(t, sdk.TradeStatusFinished, f.alipayQuery(t, "order-1").TradeStatus)
	late, err := f.alipayClient(t, nil).TradeRefund(t.Context(), sdk.TradeRefund{OutTradeNo: "order-1", RefundAmount: "10.00"})
	require.NoError(t, err)
	require.Equal(t, "ACQ.TRADE_HAS_FINISHED", late.SubCode)
}
