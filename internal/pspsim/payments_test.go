package pspsim_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestOnlyTheNextPaymentHasAnotherAmount(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{Quiet: true})
	f.sim.SetNextPayment(money.Money{Amount: 700, Currency: "CNY"})
	f.alipayCreate(t, "order-1", 1000)
	f.alipayCreate(t, "order-2", 1000)
	require.Equal(t, "7.00", f.alipayQuery(t, "order-1").TotalAmount)
	require.Equal(t, "10.00", f.alipayQuery(t, "order-2").TotalAmount)
	require.EqualValues(t, 700, f.sim.Ledger()[0].Amount)
}

// webhookLog is a driver that keeps the webhooks.
type webhookLog struct{ sent []pspsim.Webhook }

func (l *webhookLog) Enqueue(webhook pspsim.Webhook) { l.sent = append(l.sent, webhook) }
func (*webhookLog) Schedule(time.Duration, func())   {}
func (*webhookLog) Observe(_, _, _ string)           {}

func TestAPlantedPaymentNotifiesOnlyIfAsked(t *testing.T) {
	t.Parallel()
	for _, provider := range []string{"alipay", "wechat", "stripe", "2c2p"} {
		log := &webhookLog{}
		f := setup(t, pspsim.Options{Driver: log, NotifyURL: "http://shop.invalid"})
		payment := pspsim.Payment{Provider: provider, OutTradeNo: "silent", Amount: 1000, Currency: "CNY"}
		_, err := f.sim.Pay(payment)
		require.NoError(t, err)
		payment.OutTradeNo, payment.Notifies = "announced", true
		tradeNo, err := f.sim.Pay(payment)
		require.NoError(t, err)
		require.Len(t, log.sent, 1, provider)
		require.Equal(t, tradeNo, log.sent[0].TradeNo)
	}
}

func TestAnInventedRefundIsOnlyInTheStatement(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{Quiet: true})
	paidAt := time.Date(2026, time.March, 1, 5, 0, 0, 0, time.UTC)
	_, err := f.sim.Pay(pspsim.Payment{Provider: "2c2p", OutTradeNo: "o1", Amount: 1000, Currency: "THB", At: paidAt})
	require.NoError(t, err)
	countRefunds := func(difference string) int {
		require.NoError(t, f.sim.Differ(pspsim.Difference{Provider: "2c2p", OutTradeNo: "o1", Difference: difference}))
		return strings.Count(f.sim.Settlement("2026-03-01", "THB"), ",005,")
	}
	require.Equal(t, 1, countRefunds("refund_invented"))
	require.Len(t, f.sim.Ledger(), 1)
	require.Zero(t, countRefunds("none"))
}
