package wechat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/wechatpay-apiv3/wechatpay-go/core"
	"github.com/wechatpay-apiv3/wechatpay-go/services/payments/app"
	"github.com/wechatpay-apiv3/wechatpay-go/services/payments/h5"
	"github.com/wechatpay-apiv3/wechatpay-go/services/payments/jsapi"
	"github.com/wechatpay-apiv3/wechatpay-go/services/payments/native"
	"github.com/wechatpay-apiv3/wechatpay-go/utils"

	"github.com/payonce/payonce/internal/providers/psp"
)

// errNoNextStep means that a successful response lacks what the buyer needs to pay.
var errNoNextStep = errors.New("wechat: the response does not say how the buyer pays")

// prepay creates the order and returns what the client needs for the next step. The SDK has a separate
// request type for each payment method.
func (p *Provider) prepay(ctx context.Context, request psp.ChargeRequest) (map[string]string, *core.APIResult, error) {
	expires, err := expiry(request)
	if err != nil {
		return nil, nil, err
	}
	switch methodOf(request) {
	case methodJSAPI:
		return p.prepayJSAPI(ctx, request, expires)
	case methodApp:
		return p.prepayApp(ctx, request, expires)
	case methodH5:
		return p.prepayH5(ctx, request, expires)
	default:
		return p.prepayNative(ctx, request, expires)
	}
}

func (p *Provider) prepayNative(
	ctx context.Context, request psp.ChargeRequest, expires *time.Time,
) (map[string]string, *core.APIResult, error) {
	order := native.PrepayRequest{
		Appid: core.String(p.appID(request)), Mchid: &p.config.MchID, OutTradeNo: &request.Number, TimeExpire: expires,
		Description: core.String(subjectOf(request)), NotifyUrl: core.String(p.config.NotifyURL),
		Attach: attachOf(request), GoodsTag: given(request, "goods_tag"),
		Amount: &native.Amount{Total: &request.Money.Amount, Currency: &request.Money.Currency},
	}
	if ip := given(request, fieldClientIP); ip != nil {
		order.SceneInfo = &native.SceneInfo{PayerClientIp: ip, DeviceId: given(request, "device_id")}
	}
	service := native.NativeApiService{Client: p.client}
	reported, response, err := service.Prepay(ctx, order)
	if err != nil {
		return nil, response, err
	}
	return only("code_url", reported.CodeUrl, response)
}

func (p *Provider) prepayH5(
	ctx context.Context, request psp.ChargeRequest, expires *time.Time,
) (map[string]string, *core.APIResult, error) {
	service := h5.H5ApiService{Client: p.client}
	reported, response, err := service.Prepay(ctx, h5.PrepayRequest{
		Appid: core.String(p.appID(request)), Mchid: &p.config.MchID, OutTradeNo: &request.Number, TimeExpire: expires,
		Description: core.String(subjectOf(request)), NotifyUrl: core.String(p.config.NotifyURL),
		Attach: attachOf(request), GoodsTag: given(request, "goods_tag"),
		Amount: &h5.Amount{Total: &request.Money.Amount, Currency: &request.Money.Currency},
		SceneInfo: &h5.SceneInfo{
			PayerClientIp: given(request, fieldClientIP), DeviceId: given(request, "device_id"),
			H5Info: &h5.H5Info{Type: given(request, fieldH5Type)},
		},
	})
	if err != nil {
		return nil, response, err
	}
	return only("h5_url", reported.H5Url, response)
}

func (p *Provider) prepayJSAPI(
	ctx context.Context, request psp.ChargeRequest, expires *time.Time,
) (map[string]string, *core.APIResult, error) {
	order := jsapi.PrepayRequest{
		Appid: core.String(p.appID(request)), Mchid: &p.config.MchID, OutTradeNo: &request.Number, TimeExpire: expires,
		Description: core.String(subjectOf(request)), NotifyUrl: core.String(p.config.NotifyURL),
		Attach: attachOf(request), GoodsTag: given(request, "goods_tag"),
		Amount: &jsapi.Amount{Total: &request.Money.Amount, Currency: &request.Money.Currency},
		Payer:  &jsapi.Payer{Openid: given(request, fieldOpenID)},
	}
	if ip := given(request, fieldClientIP); ip != nil {
		order.SceneInfo = &jsapi.SceneInfo{PayerClientIp: ip, DeviceId: given(request, "device_id")}
	}
	service := jsapi.JsapiApiService{Client: p.client}
	reported, response, err := service.Prepay(ctx, order)
	if err != nil {
		return nil, response, err
	}
	next, response, err := only("prepay_id", reported.PrepayId, response)
	if err != nil {
		return nil, response, err
	}
	next["appId"], next["signType"], next["package"] = p.appID(request), "RSA", "prepay_id="+next["prepay_id"]
	return next, response, p.signForClient(ctx, p.appID(request), next, names{
		timestamp: "timeStamp", nonce: "nonceStr", signed: "package", signature: "paySign",
	})
}

func (p *Provider) prepayApp(
	ctx context.Context, request psp.ChargeRequest, expires *time.Time,
) (map[string]string, *core.APIResult, error) {
	order := app.PrepayRequest{
		Appid: core.String(p.appID(request)), Mchid: &p.config.MchID, OutTradeNo: &request.Number, TimeExpire: expires,
		Description: core.String(subjectOf(request)), NotifyUrl: core.String(p.config.NotifyURL),
		Attach: attachOf(request), GoodsTag: given(request, "goods_tag"),
		Amount: &app.Amount{Total: &request.Money.Amount, Currency: &request.Money.Currency},
	}
	if ip := given(request, fieldClientIP); ip != nil {
		order.SceneInfo = &app.SceneInfo{PayerClientIp: ip, DeviceId: given(request, "device_id")}
	}
	service := app.AppApiService{Client: p.client}
	reported, response, err := service.Prepay(ctx, order)
	if err != nil {
		return nil, response, err
	}
	next, response, err := only("prepay_id", reported.PrepayId, response)
	if err != nil {
		return nil, response, err
	}
	next["appid"], next["partnerid"], next["prepayid"] = p.appID(request), p.config.MchID, next["prepay_id"]
	next["package"] = "Sign=WXPay"
	return next, response, p.signForClient(ctx, p.appID(request), next, names{
		timestamp: "timestamp", nonce: "noncestr", signed: "prepayid", signature: "sign",
	})
}

// appID returns the application in which the buyer pays. The buyer's openid is valid only in that application.
func (p *Provider) appID(request psp.ChargeRequest) string {
	return cmp.Or(request.Fields[fieldAppID], p.appIDs[0])
}

// attachOf returns the value for the field attach, which WeChat Pay passes back with the payment. That is the
// merchant's own text if the request has one, and otherwise our mark.
func attachOf(request psp.ChargeRequest) *string {
	if own := given(request, "attach"); own != nil {
		return own
	}
	return core.String(request.Mark.String())
}

// given returns a request field, or nil if it is absent.
func given(request psp.ChargeRequest, name string) *string {
	if value := request.Fields[name]; value != "" {
		return &value
	}
	return nil
}

// only returns the data for the client's next step as a map with one entry. It fails if the value is missing.
func only(name string, value *string, response *core.APIResult) (map[string]string, *core.APIResult, error) {
	if text(value) == "" {
		return nil, response, errNoNextStep
	}
	return map[string]string{name: *value}, response, nil
}

// names holds the field names under which a payment method expects the signature and the signed values.
type names struct{ timestamp, nonce, signed, signature string }

// signForClient signs the parameters that the client passes to WeChat, because the client must not have the merchant's
// key. The map next holds those parameters, and gains a timestamp, a nonce and the signature. The signed text has four
// lines: the app ID, the timestamp, the nonce, and the parameter that contains the prepay_id (pages 4012791857 and
// 4012365339 for JSAPI, 4013070351 and 4012365340 for apps).
//
// The SDK's own helper is not used, because it panics on a response without a prepay_id.
func (p *Provider) signForClient(ctx context.Context, appID string, next map[string]string, called names) error {
	nonce, err := utils.GenerateNonce()
	if err != nil {
		return fmt.Errorf("wechat: make a nonce: %w", err)
	}
	next[called.timestamp], next[called.nonce] = strconv.FormatInt(time.Now().Unix(), 10), nonce
	signed, err := p.client.Sign(ctx, appID+"\n"+next[called.timestamp]+"\n"+nonce+"\n"+next[called.signed]+"\n")
	if err != nil {
		return fmt.Errorf("wechat: sign for the client: %w", err)
	}
	next[called.signature] = signed.Signature
	return nil
}
