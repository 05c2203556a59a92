package wechat

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Checker = (*Provider)(nil)

// platform is where a merchant finds the settings.
const platform = "WeChat Pay's merchant platform (pay.weixin.qq.com)"

// Check implements psp.Checker. It creates an order of 0.01 yuan for each configured application, because no other
// call shows whether an application belongs to the merchant. The QR code is never shown, and the order is closed
// immediately.
func (p *Provider) Check(ctx context.Context) []psp.Trouble {
	var troubles []psp.Trouble
	if err := p.checkSealKey(ctx); err != nil {
		troubles = append(troubles, psp.Trouble{
			Kind: psp.TroubleKey, What: "the APIv3 key does not open what WeChat Pay seals with it",
			Do: "set the APIv3 key again, here and there: " + platform + ", 账户中心, API安全",
		})
		if p.config.CertificatesOnly {
			return troubles
		}
	}
	for _, appID := range p.appIDs {
		number := psp.NewProbeReference()
		reported := p.Charge(ctx, psp.ChargeRequest{
			Number: number, Money: smallestAmount, Subject: psp.ProbeSubject,
			Fields: map[string]string{fieldAppID: appID}, ExpiresAt: clock.Now().Add(10 * time.Minute).Truncate(time.Second),
		})
		if reported.Verdict == psp.Pending {
			p.Close(ctx, psp.Trade{Number: number})
			continue
		}
		trouble := troubleOf(reported.Response, appID)
		troubles = append(troubles, trouble)
		if trouble.Kind != psp.TroubleAccount && trouble.Kind != psp.TroubleContract {
			return troubles // the other calls would fail the same way
		}
	}
	return slices.Concat(troubles, p.checkRefunds(ctx), p.checkBills(ctx), psp.CheckNotifyURL(Name, p.config.NotifyURL))
}

// checkRefunds requests the refund of an order that does not exist.
func (p *Provider) checkRefunds(ctx context.Context) []psp.Trouble {
	unused := psp.NewProbeReference()
	reported := p.Refund(ctx, psp.RefundRequest{Trade: psp.Trade{Number: unused, Money: smallestAmount}, RefundID: unused, Money: smallestAmount})
	trouble := troubleOf(reported.Response, "")
	switch {
	case trouble.Kind == psp.TroubleContract:
		trouble.Kind, trouble.Do = psp.TroublePermission, "have refunds enabled for the merchant: "+platform
	case reported.Code != "" && reported.Code != "SYSTEM_ERROR":
		return nil // the request passed every check before the order look-up
	}
	trouble.What, trouble.Affects = trouble.What+", for a refund", psp.Refunding
	return []psp.Trouble{trouble}
}

// checkBills asks where yesterday's bills are, without downloading them.
func (p *Provider) checkBills(ctx context.Context) (troubles []psp.Trouble) {
	ctx, last := psp.WatchResponses(ctx)
	yesterday := clock.Now().In(beijing).AddDate(0, 0, -1).Format(time.DateOnly)
	for _, report := range p.StatementReports() {
		_, err := p.askForBill(ctx, bills[report]+"&bill_date="+yesterday)
		if err == nil || errors.Is(err, psp.ErrStatementLater) || errors.Is(err, psp.ErrStatementEmpty) {
			continue
		}
		trouble := psp.Trouble{Affects: psp.DownloadingStatements, What: strings.TrimPrefix(err.Error(), Name+": "), RequestID: last().RequestID}
		if strings.Contains(trouble.What, "NO_AUTH") {
			trouble.Kind, trouble.Code, trouble.Do = psp.TroublePermission, "NO_AUTH", "have the download of "+report+" enabled for the merchant: "+platform
		}
		troubles = append(troubles, trouble)
	}
	return troubles
}

// checkSealKey tests the APIv3 key by decrypting WeChat Pay's platform certificates. Some accounts have no such
// certificates. For them it reports nothing, and only a webhook can show whether the key is right.
func (p *Provider) checkSealKey(ctx context.Context) error {
	p.certificates.GetNewestSerial(ctx)
	if sealed, ok := errors.AsType[sealedError](p.certificates.problem()); ok {
		return sealed
	}
	return nil
}

func troubleOf(reported psp.Response, appID string) psp.Trouble {
	var network *url.Error
	trouble := psp.Trouble{What: "WeChat Pay responds " + reported.Code + " " + reported.Message, Code: reported.Code, RequestID: reported.RequestID}
	switch {
	case reported.Code == codeResourceNotExists, strings.Contains(errorText(reported.Err), codeResourceNotExists):
		trouble.Kind, trouble.What = psp.TroubleProviderKey, "this merchant has no platform certificates, only WeChat Pay's public key"
		trouble.Do = "set the public key and its id instead of PAYONCE_WECHAT_CERTIFICATES_ONLY: " + platform + ", 账户中心, API安全"
	case reported.Code == "" && errors.As(reported.Err, &network):
		trouble.Kind, trouble.What = psp.TroubleUnreachable, "there is no response from WeChat Pay: "+network.Err.Error()
	case reported.Code == "" || strings.Contains(errorText(reported.Err), "does not verify"):
		trouble.Kind, trouble.What = psp.TroubleProviderKey, "WeChat Pay responds, and its signature does not verify with the key that is configured"
		trouble.Do = "copy WeChat Pay's public key (微信支付公钥) and its id again: " + platform + ", 账户中心, API安全"
	case reported.Code == "SIGN_ERROR" && strings.Contains(reported.Message, "序列号"):
		trouble.Kind = psp.TroubleCertificate
		trouble.Do = "set " + psp.NameSetting(Name, "cert_serial") + ": take the serial number of the merchant's API certificate (商户API证书) " +
			"that belongs to the private key from " + platform + ", 账户中心, API安全"
	case reported.Code == "SIGN_ERROR":
		trouble.Kind = psp.TroubleKey
		trouble.Do = "take the private key (apiclient_key.pem) of the API certificate whose serial number is configured"
	case reported.Code == "MCH_NOT_EXISTS":
		trouble.Kind, trouble.Do = psp.TroubleAccount, "compare the merchant id (商户号) with "+platform
	case reported.Code == "APPID_MCHID_NOT_MATCH":
		trouble.Kind = psp.TroubleAccount
		trouble.Do = "bind the application " + appID + " to the merchant: " + platform + ", 产品中心, AppID账号管理"
	case reported.Code == "NO_AUTH" || reported.Code == "NOAUTH":
		trouble.Kind, trouble.Affects = psp.TroubleContract, psp.Charging
		trouble.Do = "sign up for Native支付: " + platform + ", 产品中心; needless where you offer other ways to pay only"
	}
	return trouble
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
