package payments_test

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// A webhook whose amount or currency differs from the order's is never applied. That includes a zero amount, and a
// payment without an amount.
func TestOnlyTheOrdersOwnAmountPaysIt(t *testing.T) {
	t.Parallel()
	pool := pgtest.New(t).Pool(t)
	service, err := payments.New(pool, nil, payments.DefaultConfig(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	_, err = pool.Exec(t.Context(), charge, "o1", "alipay")
	require.NoError(t, err)
	tell := func(key string, event psp.Event, paid money.Money) payments.Effect {
		effect, err := service.ApplyNotification(t.Context(), "", "alipay", psp.Notification{
			Event: event, Key: key, Number: "o1", TradeNo: key, Money: paid,
		})
		require.NoError(t, err)
		return effect
	}
	for key, paid := range map[string]money.Money{
		"another amount":   {Amount: 999, Currency: "CNY"},
		"no money":         {Amount: 0, Currency: "CNY"},
		"another currency": {Amount: 1000, Currency: "USD"},
		"untold":           {},
	} {
		require.Equal(t, payments.Recorded, tell(key, psp.EventPaid, paid), key)
	}
	require.Equal(t, payments.Applied, tell("waiting, untold", psp.EventWaiting, money.Money{}))
	require.Equal(t, payments.Applied, tell("right", psp.EventPaid, money.Money{Amount: 1000, Currency: "CNY"}))
	var cases int
	require.NoError(t, pool.QueryRow(t.Context(), "SELECT count(*) FROM payments.cases WHERE kind = 'amount_mismatch'").Scan(&cases))
	require.Equal(t, 4, cases)
}

func TestAPaymentWakesTheWebhookSender(t *testing.T) {
	t.Parallel()
	config, wakeUps := payments.DefaultConfig(), 0
	config.OnEvent = func() { wakeUps++ }
	service, _ := newService(t, pgtest.New(t).Pool(t), config)
	chargeOrder(t, service, "k", "o")
	wakeUps = 0
	_, err := service.ApplyNotification(t.Context(), "", "alipay", psp.Notification{Event: psp.EventPaid, Key: "n", Number: "o", Money: price})
	require.NoError(t, err)
	require.Equal(t, 1, wakeUps, "the confirmation does not wait for a poll")
}
