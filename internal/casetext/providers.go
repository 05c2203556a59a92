// Package casetext explains cases and provider codes in plain words, for the console,
// the commands and merchant webhooks. It needs no database.
package casetext

import (
	"cmp"

	"github.com/payonce/payonce/internal/i18n"
)

// providers have the names that people know them by, and where a merchant logs in.
var providers = map[string]struct {
	name, portal i18n.Text
	address      string // empty: not known
}{
	"alipay": {i18n.Text{"Alipay", "支付宝"}, i18n.Text{"Alipay's merchant platform", "支付宝商家平台"}, "https://b.alipay.com"},
	"wechat": {i18n.Text{"WeChat Pay", "微信支付"}, i18n.Text{"WeChat Pay's merchant platform", "微信支付商户平台"}, "https://pay.weixin.qq.com"},
	"stripe": {i18n.Text{"Stripe", "Stripe"}, i18n.Text{"Stripe's dashboard", "Stripe 管理平台"}, "https://dashboard.stripe.com"},
	"2c2p":   {i18n.Text{"2C2P", "2C2P"}, i18n.Text{"2C2P's merchant portal", "2C2P 商户后台"}, ""},
}

// Providers are the ids of the providers that have a name.
func Providers() []string { return []string{"alipay", "wechat", "stripe", "2c2p"} }

// ProviderName is a provider's name; of one that is not known, what it is called in the settings.
func ProviderName(locale i18n.Locale, id string) string {
	if known, ok := providers[id]; ok {
		return known.name[locale.Language]
	}
	return cmp.Or(id, i18n.Text{"the payment provider", "支付渠道"}[locale.Language])
}

// PortalName is where a merchant logs in at a provider.
func PortalName(locale i18n.Locale, id string) string {
	if known, ok := providers[id]; ok {
		return known.portal[locale.Language]
	}
	return i18n.Text{"the provider's merchant portal", "支付渠道的商户后台"}[locale.Language]
}
