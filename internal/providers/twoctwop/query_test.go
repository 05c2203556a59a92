package twoctwop_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

func TestOnlyNotFoundMayLackInvoiceOrSignature(t *testing.T) {
	t.Parallel()
	for response, verdict := range map[string]psp.Verdict{
		signed(t, `{"merchantID":"JT01","invoiceNo":null,"amount":0.0,"fxAmount":null,"respCode":"2002"}`): psp.NotFound,
		signed(t, `{"merchantID":"JT02","invoiceNo":null,"respCode":"2002"}`):                              psp.InDoubt,
		signed(t, `{"merchantID":"JT01","invoiceNo":null,"respCode":"5009"}`):                              psp.InDoubt,
		signed(t, `{"merchantID":"JT01","invoiceNo":null,"respCode":"5015"}`):                              psp.InDoubt,
		`{"respCode":"2002"}`: psp.NotFound,
		`{"respCode":"5009"}`: psp.InDoubt,
		paidClaims:            psp.InDoubt,
	} {
		provider := speaking(t, func(string) string { return response })
		require.Equal(t, verdict, provider.Query(t.Context(), trade("order1", 1000)).Verdict, response)
	}
}

func TestConvertedPaymentPaysEitherAmount(t *testing.T) {
	t.Parallel()
	payment := signed(t, `{"merchantID":"JT01","invoiceNo":"order1","tranRef":"77","respCode":"0000",
		"amount":848.24,"currencyCode":"THB","fxAmount":35.0,"fxCurrencyCode":"SGD"}`)
	provider := speaking(t, func(string) string { return payment })
	baht := money.Money{Amount: 84824, Currency: "THB"}
	for ordered, paid := range map[money.Money]money.Money{sgd(3500): sgd(3500), baht: baht, sgd(3600): baht} {
		require.Equal(t, paid, provider.Query(t.Context(), psp.Trade{Number: "order1", Money: ordered}).Paid)
	}
	n, err := provider.ParseNotification(t.Context(), nil, []byte(payment))
	require.NoError(t, err)
	require.Equal(t, []money.Money{baht, sgd(3500)}, []money.Money{n.Money, n.OtherMoney})
	require.Equal(t, "payonce_converted_payment", provider.Refund(t.Context(), refundOf("r1", 300)).Code)
}

func TestPaymentTimeIsReadInTheMerchantZone(t *testing.T) {
	t.Parallel()
	for reported, want := range map[string]time.Time{
		`"20200102110405"`: time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC), `"29990102110405"`: {}, `"soon"`: {}, `null`: {},
	} {
		provider := speaking(t, func(string) string {
			return signed(t, strings.TrimSuffix(paidClaims, "}")+`,"transactionDateTime":`+reported+`}`)
		})
		result := provider.Query(t.Context(), trade("order1", 1000))
		require.Equal(t, psp.Succeeded, result.Verdict)
		require.Equal(t, want, result.PaidAt.UTC(), reported)
	}
}
