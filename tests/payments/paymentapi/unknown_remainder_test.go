package paymentapi_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
)

// refundBeforeTheReport returns the whole payment in the provider's dashboard before payonce learns of it. WeChat Pay
// and 2C2P then report a refund without its amount.
func (p *purchase) refundBeforeTheReport() {
	p.t.Helper()
	p.start()
	p.act("pay")
	p.refundInDashboard(1000)
	p.takeWebhooks()
	p.advance(time.Minute)
	require.NotContains(p.t, p.expectActions("refunded_at_provider decide_hold"), "deliver only")
}

func (p *purchase) expectNoAmountInOpenCases() {
	p.t.Helper()
	order := p.readOrder()
	require.False(p.t, order.KnowsRemainder())
	for _, c := range order.Cases {
		for language, want := range map[i18n.Language]string{i18n.English: "not known", i18n.Chinese: "未知"} {
			if advice := c.Describe(i18n.Locale{Language: language}); c.ResolvedAt == nil {
				require.Contains(p.t, advice.Happened, want)
				require.NotRegexp(p.t, `10\.00|still have|was not refunded|仍在|尚未退回`, advice.Happened+advice.ToDo)
			}
		}
	}
}

func TestCasesStateNoRemainderAfterARefundOfAnUnknownAmount(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		then func(*purchase)
		want string
	}{
		"held":    {func(*purchase) {}, "refunded_at_provider decide_hold"},
		"refused": {func(p *purchase) { p.refuse() }, "refunded_at_provider decide_hold"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, []payMethod{wechatQR, twoctwopHosted}, func(_ *testing.T, p *purchase) {
				p.refundBeforeTheReport()
				test.then(p)
				p.advanceRefusal(time.Minute)
				p.expectActions(test.want)
				p.expectNoAmountInOpenCases()
			})
		})
	}
}

func TestHoldOfAnUnknownRemainderCanBeClosedAsReturned(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.refundBeforeTheReport()
	require.Contains(t, p.expectActions("refunded_at_provider decide_hold"), "it has already gone back")
	p.resolveCase("refunded_at_provider")
	p.advance(time.Hour)
	p.expectCases()
	require.Contains(t, p.expectNext("kept"), "whatever is left")
	p.expectEvents("order_confirmation", 0)
}
