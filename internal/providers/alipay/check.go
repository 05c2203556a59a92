package alipay

import (
	"context"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	sdk "github.com/smartwalle/alipay/v3"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Checker = (*Provider)(nil)

// platform is where a merchant finds the application's settings.
const platform = "Alipay's open platform (open.alipay.com), the application's settings (开发设置)"

// Check implements psp.Checker. It cannot check the payment methods "page", "wap" and "app", because their links are
// signed locally, without a call to Alipay. Only a real payment shows whether the merchant has signed up for them.
func (p *Provider) Check(ctx context.Context) []psp.Trouble {
	unused, now := psp.NewProbeReference(), clock.Now().In(beijing)
	if reported := p.Query(ctx, psp.Trade{Number: unused}); reported.Verdict != psp.NotFound {
		return []psp.Trouble{describeTrouble(reported)}
	}
	troubles := p.checkQRProduct(ctx)
	for _, probe := range []struct {
		affects psp.Function
		request sdk.Param
	}{
		{0, sdk.TradeClose{OutTradeNo: unused}},
		{psp.Refunding, sdk.TradeRefund{OutTradeNo: unused, OutRequestNo: unused, RefundAmount: "0.01"}},
		{psp.Refunding, sdk.TradeFastPayRefundQuery{OutTradeNo: unused, OutRequestNo: unused}},
		{psp.ListingEvents, sdk.BillAccountLogQuery{
			StartTime: now.Add(-time.Minute).Format(time.DateTime), EndTime: now.Format(time.DateTime), PageNo: "1", PageSize: strconv.Itoa(logPageSize),
		}},
		{psp.DownloadingStatements, billQuery{BillType: "trade", BillDate: now.AddDate(0, 0, -1).Format(time.DateOnly), Secure: "true"}},
	} {
		if result, permitted := p.tryCall(ctx, probe.request); !permitted {
			trouble := describeTrouble(result)
			trouble.What += ", for " + probe.request.APIName()
			switch {
			case probe.affects == psp.DownloadingStatements && normalizeBillCode(result.Code) == codeNoSuchBills:
				trouble.Kind = psp.TroubleUnavailable
				trouble.Do = "the bill needs a signed payment product and a first payment: check again on the day after that payment"
			case p.config.isSandbox() && (probe.affects == psp.ListingEvents || probe.affects == psp.DownloadingStatements):
				trouble.Kind, trouble.Do = psp.TroubleUnavailable, "the sandbox may lack this call: check again with the live account"
			case trouble.Kind == psp.TroubleContract:
				trouble.Kind = psp.TroublePermission
				trouble.Do = "add the product that has " + probe.request.APIName() + " to the application (产品绑定): open.alipay.com"
			}
			trouble.Affects = probe.affects
			troubles = append(troubles, trouble)
		}
	}
	return append(troubles, psp.CheckNotifyURL(Name, p.config.NotifyURL)...)
}

// tryCall makes a call and reports whether the account may make it. A call counts as permitted if it succeeds, or
// fails only because its trade or bill does not exist.
func (p *Provider) tryCall(ctx context.Context, request sdk.Param) (result psp.ChargeResult, permitted bool) {
	ctx, call := watchCall(ctx)
	defer call.annotate(&result.Response)
	response, err := send[sdk.Error](ctx, p, request)
	result, failed := failure(asking, err, response, func() sdk.Error { return *response })
	return result, !failed || result.Verdict == psp.NotFound || explainMissingBill(result.Code) != nil
}

// checkQRProduct tests the configured product code by creating a QR code that is never shown. If Alipay rejects
// the request, the function looks for a product code that works.
func (p *Provider) checkQRProduct(ctx context.Context) []psp.Trouble {
	precreate := func(product string) psp.ChargeResult {
		return p.Charge(ctx, psp.ChargeRequest{
			Number: psp.NewProbeReference(), Money: smallestAmount, Subject: psp.ProbeSubject, Method: methodPrecreate,
			Fields: map[string]string{"product_code": product}, ExpiresAt: clock.Now().Add(10 * time.Minute),
		})
	}
	reported := precreate("")
	if reported.Verdict == psp.Pending {
		return nil
	}
	trouble := describeTrouble(reported)
	trouble.What, trouble.Affects = trouble.What+", for a QR code (method precreate)", psp.Charging
	if trouble.Kind != psp.TroubleContract && reported.Verdict != psp.Terminal {
		return []psp.Trouble{trouble}
	}
	trouble.Kind, trouble.Do = psp.TroubleContract, "sign up for 订单码支付 or 当面付 and add it to the application (产品绑定): open.alipay.com; "+
		"needless if you offer only other methods, which `payonce verify alipay --method page` tests"
	for _, product := range qrProducts {
		if product != p.config.QRProductCode && precreate(product).Verdict == psp.Pending {
			trouble.Do = "set " + psp.NameSetting(Name, "qr_product_code") + " to " + product + ", which Alipay accepts"
			break
		}
	}
	return []psp.Trouble{trouble}
}

func describeTrouble(reported psp.ChargeResult) psp.Trouble {
	trouble := diagnose(reported)
	trouble.Code, trouble.RequestID = reported.Code, reported.RequestID
	if reported.Code != "" {
		trouble.What = "Alipay responds " + reported.Code + " " + reported.Message
	}
	return trouble
}

// diagnose finds the configuration problem behind a failed call. Alipay lists its error codes at
// opendocs.alipay.com/common/02km9f.
func diagnose(reported psp.ChargeResult) psp.Trouble {
	var network *url.Error
	var unknown certificateError
	switch code := reported.Code; {
	case code == "" && errors.As(reported.Err, &unknown):
		return psp.Trouble{Kind: psp.TroubleCertificate, What: unknown.Error(), Do: "download Alipay's certificate again: " + platform}
	case code == "" && errors.As(reported.Err, &network):
		return psp.Trouble{Kind: psp.TroubleUnreachable, What: "there is no response from Alipay: " + network.Err.Error()}
	case code == "":
		return psp.Trouble{
			Kind: psp.TroubleProviderKey, What: "Alipay responds, and its signature does not verify with the key that is configured",
			Do: "copy Alipay's public key (支付宝公钥, not 应用公钥) again: " + platform + "; the sandbox has its own",
		}
	case code == "isv.invalid-timestamp":
		return psp.Trouble{Kind: psp.TroubleClock}
	case code == "isv.invalid-app-id" || code == "isv.missing-app-id":
		return psp.Trouble{Kind: psp.TroubleAccount, Do: "compare the app id with " + platform + "; the sandbox has its own app id, which needs " + psp.NameSetting(Name, "gateway_url")}
	case strings.Contains(code, "cert"):
		return psp.Trouble{Kind: psp.TroubleCertificate, Do: "download the three certificates again: " + platform}
	case strings.Contains(code, "signature"):
		return psp.Trouble{Kind: psp.TroubleKey, Do: "upload the public half of the private key that is configured (接口加签方式): " + platform}
	case strings.Contains(code, "permissions") || code == "isv.forbidden-api" || code == "ACQ.ACCESS_FORBIDDEN":
		return psp.Trouble{Kind: psp.TroubleContract, Do: "sign up for the ways to pay that you offer, and add them to the application (产品绑定): open.alipay.com"}
	}
	return psp.Trouble{}
}
