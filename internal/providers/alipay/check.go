package alipay

import (
	"context"
	"errors"
	"net/url"
	"strings"

	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Checker = (*Provider)(nil)

// unusedReference matches no charge, because our references start with an order ID.
const unusedReference = "payonce_check_nobodys_trade"

// platform is where a merchant finds the application's settings.
const platform = "Alipay's open platform (open.alipay.com), the application's settings (开发设置)"

// Check implements psp.Checker by querying a trade that does not exist. Only a real payment shows which
// products the merchant has signed up for.
func (p *Provider) Check(ctx context.Context) []psp.Trouble {
	reported := p.Query(ctx, psp.Trade{Number: unusedReference})
	if reported.Verdict == psp.NotFound {
		return nil
	}
	trouble := diagnose(reported)
	if reported.Code != "" {
		trouble.What = "Alipay responds " + reported.Code + " " + reported.Message
	}
	return []psp.Trouble{trouble}
}

// diagnose interprets the codes of opendocs.alipay.com/common/02km9f.
func diagnose(reported psp.Result) psp.Trouble {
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
			Do: "copy Alipay's public key (支付宝公钥, not 应用公钥) again: " + platform,
		}
	case code == "isv.invalid-timestamp":
		return psp.Trouble{Kind: psp.TroubleClock}
	case code == "isv.invalid-app-id" || code == "isv.missing-app-id":
		return psp.Trouble{Kind: psp.TroubleAccount, Do: "compare the app id with " + platform + "; an application of the sandbox needs the sandbox's gateway"}
	case strings.Contains(code, "cert"):
		return psp.Trouble{Kind: psp.TroubleCertificate, Do: "download the three certificates again: " + platform}
	case strings.Contains(code, "signature"):
		return psp.Trouble{Kind: psp.TroubleKey, Do: "upload the public half of the private key that is configured (接口加签方式): " + platform}
	case strings.Contains(code, "permissions") || code == "isv.forbidden-api" || code == "ACQ.ACCESS_FORBIDDEN":
		return psp.Trouble{Kind: psp.TroubleContract, Do: "sign up for the ways to pay that you offer, and add them to the application (产品绑定): open.alipay.com"}
	}
	return psp.Trouble{}
}
