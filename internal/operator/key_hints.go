package operator

import (
	"context"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/i18n"
)

// ProviderIDHint says why a search for a provider's own ID finds nothing, and what to search for instead.
var ProviderIDHint = i18n.Text{
	"The provider's own ID, such as Stripe's pi_…, finds no key, because payonce never sees it. Search for the " +
		"reference that your application sent. The provider's dashboard shows it in the payment's metadata at " +
		"Stripe, as the merchant order number at Alipay and WeChat Pay, and as the invoice number at 2C2P.",
	"渠道自己的交易号（例如 Stripe 的 pi_…）查不到幂等键，因为 payonce 从未见过它。请按应用发送的参考号查找：" +
		"在渠道后台，它位于 Stripe 付款的元数据中，在支付宝和微信支付是商户订单号，在 2C2P 是发票号。",
}

// ExplainNoMatch says why a filter that found nothing could not match, so that nobody takes it for "nobody was
// affected". It returns "" if it sees no such reason.
func (d *Desk) ExplainNoMatch(ctx context.Context, l i18n.Language, f Filter) (string, error) {
	switch {
	case f.Status != "" && slices.Contains([]string{"held", "in_doubt", Dropped, Released}, f.State):
		return l.Sprintf(i18n.Text{
			"A key in this state has no stored response, so no status can match.",
			"处于该状态的幂等键没有存储的响应，因此任何状态码都无法匹配。",
		}), nil
	case IsReference(f.Text):
		return l.Sprintf(i18n.Text{
			"A reference depends on its step. This search tried: %s. If your application uses another step, give it.",
			"参考号取决于步骤名。本次尝试了：%s。若应用使用其他步骤名，请填写该名称。",
		}, strings.Join(f.listSteps(), ", ")), nil
	}
	for _, explain := range []func(context.Context, i18n.Language, Filter) (string, error){
		d.explainRoute, d.explainScope, d.explainText,
	} {
		if hint, err := explain(ctx, l, f); hint != "" || err != nil {
			return hint, err
		}
	}
	return "", nil
}

func (d *Desk) explainScope(ctx context.Context, l i18n.Language, f Filter) (string, error) {
	if f.Scope == "" {
		return "", nil
	}
	if keys, err := d.Keys(ctx, Filter{Scope: f.Scope, Limit: 1}); err != nil || len(keys) > 0 {
		return "", err
	}
	return l.Sprintf(i18n.Text{
		`No key has exactly this scope. Give it whole, as in '["acme","21"]', and in its letter case. ` +
			"To search for a part of it, or for the proxy's header, use payonce keys find.",
		`没有幂等键的作用域与此完全一致。请按原有的大小写完整填写，例如 '["acme","21"]'。` +
			"要按其中一部分或代理的请求头查找，请使用 payonce keys find。",
	}), nil
}

func (d *Desk) explainText(ctx context.Context, l i18n.Language, f Filter) (string, error) {
	if f.Text == "" {
		return "", nil
	}
	spellings, err := d.listNotedSpellings(ctx, cleanPasted(f.Text))
	if len(spellings) > 1 {
		return l.Sprintf(i18n.Text{
			"Notes spell this value in several ways. Search for each of them: %s",
			"该值在备注中有多种大小写写法，请逐一查找：%s",
		}, strings.Join(spellings, ", ")), err
	}
	return l.Sprintf(i18n.Text{
		"Only a whole value matches, and letter case matters in a customer ID or key. " +
			"A request that succeeded at once keeps no note.",
		"只有完整的值才能匹配，客户 ID 和幂等键区分大小写。首次即成功的请求不保留备注。",
	}) + " " + l.Sprintf(ProviderIDHint), err
}

func (d *Desk) explainRoute(ctx context.Context, l i18n.Language, f Filter) (string, error) {
	if f.Route == "" {
		return "", nil
	}
	matching, _, err := d.searchKeys(ctx, Filter{Route: f.Route, Limit: 1}, MaxSearched)
	if err != nil || len(matching) > 0 {
		return "", err
	}
	newest, err := d.Keys(ctx, Filter{Limit: 1})
	if err != nil || len(newest) == 0 {
		return "", err
	}
	return l.Sprintf(i18n.Text{
		"This route matches no recent key in any state. Write it as in /orders/{id}/pay, without a host or query. " +
			"The newest request is: %s",
		"该路由与任何状态的近期幂等键都不匹配。请按 /orders/{id}/pay 的形式填写，不含主机名和查询参数。最新的请求是：%s",
	}, newest[0].RequestPath), nil
}
