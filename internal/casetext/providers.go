// Package casetext explains cases and provider codes in plain words, for the console,
// the commands and merchant webhooks. It needs no database.
package casetext

import (
	"cmp"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/providers"
)

// ProviderName is a provider's display name, or else its name in the API.
func ProviderName(locale i18n.Locale, provider string) string {
	fallback := i18n.Text{"the payment provider", "支付渠道"}
	return cmp.Or(providers.Describe(provider).DisplayName[locale.Language], provider, fallback[locale.Language])
}

// PortalName names the site where a merchant logs in at a provider.
func PortalName(locale i18n.Locale, provider string) string {
	fallback := i18n.Text{"the provider's merchant portal", "支付渠道的商户后台"}
	return cmp.Or(providers.Describe(provider).Portal, fallback)[locale.Language]
}

// RefundArrival says when a buyer receives a refund.
func RefundArrival(locale i18n.Locale, provider string) string {
	fallback := i18n.Text{"When the buyer sees it depends on the buyer's bank.", "到账时间取决于买家的银行。"}
	return cmp.Or(providers.Describe(provider).RefundArrival, fallback)[locale.Language]
}
