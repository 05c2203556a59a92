package pspsim

import (
	"crypto/rsa"
	"encoding/base64"
	"net/url"
)

// AlipayCertificates are the certificates of an application that uses them instead of a plain key pair. Alipay
// identifies each by a number, its SN.
type AlipayCertificates interface {
	// Numbers returns the SNs of the application's certificate and of the root.
	Numbers() (app, root string)
	// Signer returns the SN and the key of the certificate that Alipay signs with.
	Signer() (number string, key *rsa.PrivateKey)
	// Find returns the certificate of Alipay's that has this SN, or "".
	Find(number string) string
}

// AlipayKeyPairs returns the merchant's and Alipay's keys, for which certificates can be issued.
func (k *Keys) AlipayKeyPairs() (merchant, platform *rsa.PrivateKey) {
	return k.alipayMerchant, k.alipayPlatform
}

// checkCertificates verifies a request's app_cert_sn and alipay_root_cert_sn. A request with neither is accepted,
// because an application that has just switched to certificates may still send requests without them.
func (g *alipayGateway) checkCertificates(form url.Values) alipayNode {
	own, root, files := form.Get("app_cert_sn"), form.Get("alipay_root_cert_sn"), g.options.AlipayCertificates
	var subCode, knownApp, knownRoot string
	if files != nil {
		knownApp, knownRoot = files.Numbers()
	}
	switch {
	case own == "" && root == "":
	case own == "":
		subCode = "isv.missing-app-cert-sn"
	case root == "":
		subCode = "isv.missing-alipay-root-cert-sn"
	case own != knownApp:
		subCode = "isv.app-cert-not-exist"
	case root != knownRoot:
		subCode = "isv.invalid-alipay-root-cert-sn"
	}
	if subCode == "" {
		return nil
	}
	return alipayNode{"code": "40002", "msg": "Invalid Arguments", "sub_code": subCode, "sub_msg": "证书序列号错误"}
}

// downloadCertificate implements alipay.open.app.alipaycert.download.
func (g *alipayGateway) downloadCertificate(c alipayContent, _ url.Values) alipayNode {
	var text string
	if files := g.options.AlipayCertificates; files != nil {
		text = files.Find(c.CertificateNumber)
	}
	if text == "" {
		return alipayRejection("ALIPAY_CERT_NOT_EXIST", "证书不存在")
	}
	return alipayOK(alipayNode{"alipay_cert_content": base64.StdEncoding.EncodeToString([]byte(text))})
}

// platform returns the SN of Alipay's certificate and the key that Alipay signs with.
func (g *alipayGateway) platform() (number string, key *rsa.PrivateKey) {
	if files := g.options.AlipayCertificates; files != nil {
		return files.Signer()
	}
	return "", g.options.Keys.alipayPlatform
}
