package twoctwop

import (
	"context"
	"errors"
	"net/url"
	"strings"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Checker = (*Provider)(nil)

// unusedReference matches no charge, because our references start with an order ID.
const unusedReference = "payonce0check0nobodys0invoice"

// portal says where a merchant finds the keys, according to 2C2P's documentation page reference-jwt-with-key.
const portal = "2C2P's merchant portal, Account, Options"

// Check implements psp.Checker. It queries a payment that does not exist, which tests the secret key. It then queries
// that payment's refunds, which tests the RSA keys.
func (p *Provider) Check(ctx context.Context) []psp.Trouble {
	var troubles []psp.Trouble
	if p.mixesEnvironments() {
		return []psp.Trouble{{
			Kind: psp.TroubleAccount, What: "payments and refunds go to different environments of 2C2P, such as the sandbox and production",
			Do: "remove " + psp.NameSetting(Name, "maintenance_url") + ", which then follows the base URL",
		}}
	}
	if p.notifyURL != "" { // otherwise the URL in the portal applies
		troubles = psp.CheckNotifyURL(Name, p.notifyURL)
	}
	reported, err := p.inquire(ctx, unusedReference)
	if err != nil || reported.RespCode != codeNotFound {
		troubles = append(troubles, troubleOf(err, reported.RespCode, reported.RespDesc))
	}
	asked, err := actionOf(processRefundStatus, psp.RefundRequest{Trade: psp.Trade{Number: unusedReference}}, money.Money{Amount: 100, Currency: "SGD"})
	if err != nil {
		return troubles
	}
	response, err := p.maintain(ctx, asked)
	if err != nil || response.RespCode != resultNoTransaction {
		troubles = append(troubles, sealedTroubleOf(err, response))
	}
	return troubles
}

// mixesEnvironments reports whether the payment URL and the maintenance URL belong to two different 2C2P
// environments.
func (p *Provider) mixesEnvironments() bool {
	var ofPayments, ofRefunds string
	for base, maintenance := range maintenanceURLs {
		if hasSameHost(p.tokenURL, base) {
			ofPayments = base
		}
		if hasSameHost(p.actionURL, maintenance) {
			ofRefunds = base
		}
	}
	return ofPayments != "" && ofRefunds != "" && ofPayments != ofRefunds
}

func hasSameHost(a, b string) bool {
	first, errFirst := url.Parse(a)
	second, errSecond := url.Parse(b)
	return errFirst == nil && errSecond == nil && strings.EqualFold(first.Hostname(), second.Hostname())
}

func troubleOf(err error, code, description string) psp.Trouble {
	var forged forgedError
	if unsigned, ok := errors.AsType[*errUnsigned](err); ok {
		code, description = unsigned.code, unsigned.description
	}
	trouble := psp.Trouble{What: "2C2P responds " + code + " " + description + " to an inquiry", Code: code}
	switch {
	case code == "9007" || code == "6107":
		trouble.Kind, trouble.Do = psp.TroubleAccount, "compare the merchant id with the one in "+portal+"; the sandbox has its own, which needs "+psp.NameSetting(Name, "base_url")
	case code == "9042" || code == "9900" || code == "6103":
		trouble.Kind, trouble.Do = psp.TroubleKey, "copy the secret key (SHA key) of this merchant id again: "+portal
	case errors.As(err, &forged):
		trouble.Kind, trouble.What = psp.TroubleKey, "2C2P's response does not verify with the secret key"
		trouble.Do = "copy the secret key (SHA key) of this merchant id again: " + portal
	case err != nil && code == "":
		trouble.Kind, trouble.What = psp.TroubleUnreachable, "there is no response from 2C2P to an inquiry"
	}
	return trouble
}

func sealedTroubleOf(err error, response outcome) psp.Trouble {
	var forged forgedError
	trouble := psp.Trouble{What: "2C2P responds " + response.RespCode + " " + response.RespDesc + " to a refund query", Code: response.RespCode}
	switch {
	case errors.As(err, &forged):
		trouble.Kind, trouble.What = psp.TroubleProviderKey, "2C2P's response about refunds does not verify with 2C2P's public key, or is not for our private one"
		trouble.Do = "download 2C2P's public key again: " + portal + ", 2C2P Public Keys"
	case err != nil:
		trouble.Kind, trouble.What = psp.TroubleUnreachable, "there is no response from 2C2P to a refund query"
	case response.RespCode == "96" || response.RespCode == "13":
		trouble.Kind = psp.TroubleKey
		trouble.Do = "upload the public half of our private key, and make it the default: " + portal + ", Merchant Public Keys"
	case response.RespCode == "14" || response.RespCode == "03":
		trouble.Kind = psp.TroubleAccount
	}
	return trouble
}
