package paymentapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestNullOrEmptyFieldOfAChargeIsAbsent(t *testing.T) {
	t.Parallel()
	card := payMethod{"stripe card", "stripe", "", stripeVisa.fields}
	forEachMethod(t, []payMethod{{"alipay", "alipay", "", ""}, {"wechat", "wechat", "", ""}, card, twoctwopHosted}, func(t *testing.T, p *purchase) {
		plain := fmt.Sprintf(`{"order_id":"order1","provider":%q,"amount":1000,"currency":"CNY"%s`, p.provider, p.fields)
		unset := `,"subject":?,"method":?,"return_url":?,"openid":?,"auth_code":?,"receipt_email":?,"locale":?,"metadata":null,"replaces_charge_id":null}`
		first := p.expect(p.charge("null", plain+strings.ReplaceAll(unset, "?", "null")), http.StatusCreated)
		p.expect(p.charge("empty", plain+strings.ReplaceAll(unset, "?", `""`)), http.StatusCreated, "charge_id", first.field(t, "charge_id"))
		p.expect(p.charge("absent", plain+"}"), http.StatusCreated, "charge_id", first.field(t, "charge_id"))
	})
}

func TestNullFieldOfAnOrderOrRefundIsAbsent(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	order := p.post("/v1/orders", "o", `{"order_id":null,"amount":1,"currency":"CNY","expires_at":null,"items":null,"metadata":{"a":"1","b": null }}`)
	p.expect(order, http.StatusCreated, "metadata", map[string]any{"a": "1"})
	require.NotEmpty(t, order.field(t, "order_id"))
	p.complete()
	refund := p.post("/v1/refunds", "r", `{"order_id":"order1","amount":1,"reason":null,"refund_id":null,"metadata":null}`)
	require.NotEmpty(t, p.expect(refund, http.StatusCreated).field(t, "refund_id"))
}

func TestNullInARequiredFieldIsRejected(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	for path, members := range map[string][]string{
		"/v1/orders":                {`"amount":1`, `"currency":"CNY"`},
		"/v1/charges":               {`"order_id":"order1"`, `"provider":"wechat"`, `"amount":1`, `"currency":"CNY"`},
		"/v1/refunds":               {`"order_id":"order1"`, `"amount":1`},
		"/v1/stock/tea/adjustments": {`"delta":1`},
	} {
		for _, member := range members {
			name, _, _ := strings.Cut(member, ":")
			body := strings.Replace("{"+strings.Join(members, ",")+"}", member, name+":null", 1)
			p.expect(p.post(path, "k", body), http.StatusBadRequest, "field", strings.Trim(name, `"`))
		}
	}
	p.expect(p.put("/v1/stock/tea", `{"on_hand":null}`, key("stock")), http.StatusBadRequest, "field", "on_hand")
	p.expect(p.charge("k", way("wechat", "jsapi", "order1", `,"openid":null`)), http.StatusBadRequest, "field", "openid")
}

func TestExpiryInSecondsSince1970(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR, func(o *setupOptions) { o.undescribed = true })
	create := func(expiry string) answer {
		return p.post("/v1/orders", "k", `{"order_id":"order1","amount":1,"currency":"CNY","expires_at":`+expiry+"}")
	}
	for _, wrong := range []string{"4102444800000", "1e400", "-1", "0", "3600", "true", "[2100,1,1]", `"2100-01-01T00:00:00"`} {
		p.expect(create(wrong), http.StatusBadRequest, "field", "expires_at")
	}
	p.expect(create("4102444800.250000000"), http.StatusCreated)
	p.expectOrder("expires_at", time.Date(2100, 1, 1, 0, 0, 0, 250e6, time.UTC).Format(time.RFC3339Nano))
}
