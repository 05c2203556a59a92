package alipay_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/alipay"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestListEventsFindsPaymentsAndRefunds(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	for number, days := range map[string]int{"old": 9, "kept": 2, "returned": 1} {
		_, err := simulator.Pay(pspsim.Payment{
			Provider: "alipay", OutTradeNo: number, Amount: 1000, Currency: "CNY", Mark: ourMark.String(), At: time.Now().AddDate(0, 0, -days),
		})
		require.NoError(t, err)
	}
	provider.Refund(t.Context(), psp.RefundRequest{Trade: trade("old", 1000), RefundID: "r1", Money: cny(300)})
	provider.Refund(t.Context(), psp.RefundRequest{Trade: trade("returned", 1000), RefundID: "r2", Money: cny(1000)})
	var events []string
	collect := func(n psp.Notification) error {
		require.Equal(t, ourMark, n.Mark)
		events = append(events, fmt.Sprintf("%s %s %d %d", n.Event, n.Key, n.Refunded.Amount, n.RefundedTotal.Amount))
		return nil
	}
	since := time.Now().Add(-60 * time.Hour)
	require.NoError(t, provider.ListEvents(t.Context(), since, collect))
	require.Equal(t, []string{
		"paid webhook:alipay:kept 0 0",
		"refund_partial webhook:alipay:old:refund:r1 300 0",
		"refund_full webhook:alipay:returned:refund:r2 1000 0",
		"refund_full webhook:alipay:returned:refunded:1000 0 1000",
	}, events)

	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "rate_limit"}))
	require.ErrorContains(t, provider.ListEvents(t.Context(), since, collect), "isv.app-call-limited")
}

func TestListEventsStartsAtTheOldestOfSeveralPages(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	since := time.Now().Add(-time.Hour)
	for i := range 600 { // each has a second row for its fee
		_, err := simulator.Pay(pspsim.Payment{
			Provider: "alipay", OutTradeNo: fmt.Sprint("order-", i), Amount: 1000, Currency: "CNY", At: since.Add(time.Duration(i) * time.Second),
		})
		require.NoError(t, err)
	}
	require.EqualError(t, provider.ListEvents(t.Context(), since, func(n psp.Notification) error { return errors.New(n.Number) }), "order-0")
}

func TestAccountLogPageMayExceedTheUsualLimit(t *testing.T) {
	t.Parallel()
	_, simulator, server := setup(t, nil)
	_, err := simulator.Pay(pspsim.Payment{Provider: "alipay", OutTradeNo: "order-1", Amount: 1000, Currency: "CNY"})
	require.NoError(t, err)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := httptest.NewRecorder()
		server.Config.Handler.ServeHTTP(response, r)
		_, _ = w.Write(response.Body.Bytes())
		if strings.Contains(response.Body.String(), "accountlog") {
			_, _ = io.WriteString(w, strings.Repeat(" ", 2<<20))
		}
	}))
	t.Cleanup(relay.Close)
	provider, _, _ := setup(t, func(config *alipay.Config, _ *pspsim.Options) { config.GatewayURL = relay.URL + "/alipay/gateway.do" })
	err = provider.ListEvents(t.Context(), time.Now().Add(-time.Hour), func(n psp.Notification) error { return errors.New(n.Number) })
	require.EqualError(t, err, "order-1")
}
