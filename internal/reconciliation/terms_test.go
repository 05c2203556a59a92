package reconciliation

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/statements"
)

func TestTermsDescribeAContract(t *testing.T) {
	t.Parallel()
	const simple, contract = "stripe=2.9%+0.30", "stripe/USD=4.4%+0.30, Stripe/usd/us=2.9%+0.30, stripe/JPY=2.9%+40, stripe=5%"
	for _, test := range []struct{ terms, currency, country, amount, fee, agreed string }{
		{simple, "USD", "", "10.00", "0.59", ""},
		{simple, "USD", "", "19.90", "1.18", "0.88"},
		{simple, "JPY", "", "1000", "69", ""},
		{contract, "USD", "DE", "10.00", "0.74", ""},
		{contract, "USD", "DE", "10.00", "0.77", "0.74"},
		{contract, "USD", "US", "10.00", "0.74", "0.59"},
		{contract, "USD", "", "10.00", "0.74", ""},
		{contract, "JPY", "US", "1000", "69", ""},
		{contract, "JPY", "US", "1000", "72", "69"},
		{contract, "EUR", "US", "10.00", "0.60", "0.50"},
		{"stripe/US=2.9%", "USD", "DE", "10.00", "9.00", ""},
		{"stripe/US=2.9%", "USD", "", "10.00", "9.00", ""},
		{"stripe=2%,stripe/BR=6%,alipay/CN=9%", "USD", "", "10.00", "0.70", "0.60"},
		{"alipay=0.6%", "USD", "", "10.00", "9.00", ""},
	} {
		terms, err := ParseTerms(test.terms)
		require.NoError(t, err)
		amount, errAmount := statements.ParseAmount(test.amount)
		fee, errFee := statements.ParseAmount(test.fee)
		require.NoError(t, cmp.Or(errAmount, errFee))
		agreed, exceeded := terms.findExceeded(statements.Entry{
			Format: &statements.Format{Provider: "stripe"}, Kind: statements.Payment, Currency: test.currency, SettledCurrency: test.currency,
			CardCountry: test.country, Amount: amount, Fee: fee,
		})
		require.Equal(t, test.agreed != "", exceeded, test)
		if exceeded {
			require.Equal(t, test.agreed, agreed.Text(test.currency), test)
		}
	}
	for text, want := range map[string]string{
		"stripe/JPY=2.9%+0.30": "more decimals than the currency", "stripe/ABC=1%": "not an ISO 4217 code", "stripe/US/USD=1%": "write it as",
		"stripe/dollar=1%": "write it as", "stripe=2.9": "write it as",
	} {
		_, err := ParseTerms(text)
		require.ErrorContains(t, err, want, text)
	}
}
