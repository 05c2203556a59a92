package wechat

import (
	"context"
	"crypto/rand"
	"errors"
	"net/url"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Checker = (*Provider)(nil)

// platform is where a merchant finds the settings.
const platform = "WeChat Pay's merchant platform (pay.weixin.qq.com)"

// Check implements psp.Checker. Only an order shows whether an application belongs to the merchant, so it
// creates one of 0.01 yuan for each application. The QR code is never shown, and the order is closed at once.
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
		number := "payonce-check-" + strings.ToLower(rand.Text()[:12])
		reported := p.Charge(ctx, psp.ChargeRequest{
			Number: number, Money: money.Money{Amount: 1, Currency: currency}, Subject: "payonce doctor",
			Fields: map[string]string{fieldAppID: appID}, ExpiresAt: clock.Now().Add(10 * time.Minute).Truncate(time.Second),
		})
		if reported.Verdict == psp.Pending {
			p.Close(ctx, psp.Trade{Number: number})
			continue
		}
		trouble := troubleOf(reported, appID)
		troubles = append(troubles, trouble)
		if trouble.Kind != psp.TroubleAccount && trouble.Kind != psp.TroubleContract {
			return troubles // the others fail alike
		}
	}
	return troubles
}

// checkSealKey tests the APIv3 key by decrypting the platform certificates. If the merchant has none, only a
// webhook can test the key.
func (p *Provider) checkSealKey(ctx context.Context) error {
	var sealed sealedError
	p.certificates.GetNewestSerial(ctx)
	if errors.As(p.certificates.problem(), &sealed) {
		return sealed
	}
	return nil
}

func troubleOf(reported psp.Result, appID string) psp.Trouble {
	var network *url.Error
	trouble := psp.Trouble{What: "WeChat Pay responds " + reported.Code + " " + reported.Message}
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
		trouble.Do = "take the serial number of the merchant's API certificate (商户API证书) that belongs to the private key: " + platform + ", 账户中心, API安全"
	case reported.Code == "SIGN_ERROR":
		trouble.Kind = psp.TroubleKey
		trouble.Do = "take the private key (apiclient_key.pem) of the API certificate whose serial number is configured"
	case reported.Code == "MCH_NOT_EXISTS":
		trouble.Kind, trouble.Do = psp.TroubleAccount, "compare the merchant id (商户号) with "+platform
	case reported.Code == "APPID_MCHID_NOT_MATCH":
		trouble.Kind = psp.TroubleAccount
		trouble.Do = "bind the application " + appID + " to the merchant: " + platform + ", 产品中心, AppID账号管理"
	case reported.Code == "NO_AUTH" || reported.Code == "NOAUTH":
		trouble.Kind = psp.TroubleContract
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
