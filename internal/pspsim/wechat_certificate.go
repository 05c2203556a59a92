package pspsim

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1" //nolint:gosec // WeChat Pay seals accounts by RSA-OAEP with SHA-1
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"maps"
	"math/big"
	mathrand "math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// WeChatCertificates are WeChat Pay's platform certificates. A merchant verifies WeChat Pay's signatures either with
// these or with WeChat Pay's public key. While it migrates from the certificates to the public key, it needs both
// (pay.weixin.qq.com/doc/v3/merchant/4012154180).
type WeChatCertificates struct {
	// PublicKeyPercent simulates that migration. It is the chance, in percent, that a webhook must be verified with
	// the public key instead of a certificate.
	PublicKeyPercent int

	mu   sync.Mutex
	list []wechatCertificate // oldest first
}

type wechatCertificate struct {
	serial string
	key    *rsa.PrivateKey
	text   []byte
	ends   time.Time
}

// NewWeChatCertificates makes the first certificate.
func NewWeChatCertificates(publicKeyPercent int) (*WeChatCertificates, error) {
	c := &WeChatCertificates{PublicKeyPercent: publicKeyPercent}
	return c, c.Renew()
}

// Renew adds a certificate, which is used for signing from now on. The previous
// certificate stays in the list, and older ones are removed.
func (c *WeChatCertificates) Renew() error {
	key, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		return fmt.Errorf("make a key: %w", err)
	}
	number, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 159))
	if err != nil {
		return fmt.Errorf("make a serial number: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: number, Subject: pkix.Name{CommonName: "Simulated Tenpay.com sign"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(5, 0, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return fmt.Errorf("make a certificate: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append(c.list[max(0, len(c.list)-1):], wechatCertificate{
		serial: fmt.Sprintf("%040X", number), key: key, text: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), ends: template.NotAfter,
	})
	return nil
}

// find returns the certificate with the given serial number. If there is none, it returns the newest one, and exact
// is false.
func (c *WeChatCertificates) find(serial string) (found wechatCertificate, exact bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, each := range c.list {
		if each.serial == serial {
			return each, true
		}
	}
	return c.list[len(c.list)-1], false
}

// signer returns the key that signs a response or webhook: the key that the merchant asked
// for, or else one that WeChat Pay chooses.
func (a *wechatAPI) signer(wanted string) (serial string, key *rsa.PrivateKey) {
	keys, files := a.options.Keys, a.options.WeChatCertificates
	if files == nil || wanted == keys.WeChatPublicKeyID {
		return keys.WeChatPublicKeyID, keys.wechatPlatform
	}
	certificate, exact := files.find(wanted)
	if !exact && mathrand.IntN(100) < files.PublicKeyPercent { //nolint:gosec // guards nothing
		return keys.WeChatPublicKeyID, keys.wechatPlatform
	}
	return certificate.serial, certificate.key
}

// forCaller signs a response with the key that the request names in its Wechatpay-Serial
// header.
func (a *wechatAPI) forCaller(r *http.Request, made func() answer) func() answer {
	wanted := r.Header.Get("Wechatpay-Serial")
	if made == nil || a.options.WeChatCertificates == nil {
		return made
	}
	return func() answer {
		told := made()
		header, err := a.signatureBy(wanted, told.body)
		if err != nil {
			return answer{status: http.StatusInternalServerError}
		}
		maps.Copy(told.header, header)
		return told
	}
}

// certificates lists the platform certificates:
// wechatpay-api.gitbook.io/wechatpay-api-v3/jie-kou-wen-dang/ping-tai-zheng-shu.
func (a *wechatAPI) certificates(wechatRequest) answer {
	files := a.options.WeChatCertificates
	if files == nil {
		return a.error(http.StatusNotFound, "RESOURCE_NOT_EXISTS", "无可用的平台证书，请在商户平台-API安全申请使用微信支付公钥")()
	}
	files.mu.Lock()
	known := slices.Clone(files.list)
	files.mu.Unlock()
	list := []map[string]any{}
	for _, each := range known {
		sealed, err := a.seal("certificate", each.text)
		if err != nil {
			return answer{status: http.StatusInternalServerError}
		}
		list = append(list, map[string]any{
			"serial_no": each.serial, "effective_time": wechatTime(each.ends.AddDate(-5, 0, 0)), "expire_time": wechatTime(each.ends), "encrypt_certificate": sealed,
		})
	}
	return a.json(http.StatusOK, map[string]any{"data": list})
}

// unseal decrypts a field that the merchant encrypted. The request's Wechatpay-Serial header names the key.
func (a *wechatAPI) unseal(r wechatRequest, text string) (string, bool) {
	serial, key := a.signer(r.Header.Get("Wechatpay-Serial"))
	sealed, err := base64.StdEncoding.DecodeString(text)
	if err != nil || !strings.EqualFold(serial, r.Header.Get("Wechatpay-Serial")) {
		return "", false
	}
	plain, err := rsa.DecryptOAEP(sha1.New(), nil, key, sealed, nil) //nolint:gosec // see the import
	return string(plain), err == nil && len(plain) > 0
}
