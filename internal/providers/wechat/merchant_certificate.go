package wechat

import (
	"crypto/rsa"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/wechatpay-apiv3/wechatpay-go/utils"

	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.CertificateHolder = (*Provider)(nil)

// CertificateExpiry implements psp.CertificateHolder.
func (p *Provider) CertificateExpiry() time.Time { return p.certExpiry }

// readCert reads the merchant's API certificate. The certificate must match the private key. If CertSerial is set, it
// must be that certificate's serial number.
func (c Config) readCert(key *rsa.PrivateKey) (serial string, expiry time.Time, err error) {
	cert, err := utils.LoadCertificate(c.Cert)
	if err != nil {
		return "", expiry, errors.New("wechat: the merchant certificate is not a certificate in PEM: use apiclient_cert.pem")
	}
	serial = utils.GetCertificateSerialNumber(*cert)
	if !key.PublicKey.Equal(cert.PublicKey) {
		return "", expiry, errors.New("wechat: the merchant certificate does not belong to the private key: " +
			"use apiclient_cert.pem and apiclient_key.pem of the same download")
	}
	if c.CertSerial != "" && !strings.EqualFold(strings.TrimLeft(c.CertSerial, "0"), strings.TrimLeft(serial, "0")) {
		return "", expiry, fmt.Errorf("wechat: the merchant certificate has the serial number %s: correct or remove %s",
			serial, psp.NameSetting(Name, "cert_serial"))
	}
	return serial, cert.NotAfter, nil
}
