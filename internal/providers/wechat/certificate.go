package wechat

import (
	"context"
	"crypto/cipher"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/wechatpay-apiv3/wechatpay-go/core"
	"github.com/wechatpay-apiv3/wechatpay-go/core/auth"
	"github.com/wechatpay-apiv3/wechatpay-go/core/auth/verifiers"
	sdkcipher "github.com/wechatpay-apiv3/wechatpay-go/core/cipher"
	"github.com/wechatpay-apiv3/wechatpay-go/core/cipher/encryptors"
	"github.com/wechatpay-apiv3/wechatpay-go/core/consts"
)

// WeChat Pay's signatures are verified either with its public key or with one of its platform certificates. While a
// merchant migrates from certificates to the public key, a webhook may need either one
// (pay.weixin.qq.com/doc/v3/merchant/4012154180). The certificate list is downloaded when a signature names an unknown
// certificate, or when the list is older than renewAfter.

const (
	// renewAfter is the maximum age of the certificate list. A new certificate is listed a day before it is
	// used.
	renewAfter = 12 * time.Hour
	// downloadInterval is the least time between two downloads. Without it, anybody could force a download by sending
	// a webhook that names an unknown certificate.
	downloadInterval = 10 * time.Second
	// downloadTime is the timeout of a download. It is shorter than the time that WeChat Pay waits for the response to
	// a webhook.
	downloadTime = 4 * time.Second
)

// publicKeyPrefix starts the ID of a public key. The ID of a certificate is a hexadecimal number instead.
const publicKeyPrefix = "PUB_KEY_ID_"

// certificates caches WeChat Pay's platform certificates. It implements the SDK's core.CertificateGetter.
type certificates struct {
	client *core.Client // verifies no signature: the download is encrypted with the APIv3 key
	opener cipher.AEAD

	renewing sync.Mutex // held during a download

	mu     sync.Mutex // guards what follows
	known  core.CertificateMap
	listed time.Time // when the list was downloaded
	asked  time.Time // when a download was last attempted
	failed error     // why that attempt failed
}

var _ core.CertificateGetter = (*certificates)(nil)

// Get implements core.CertificateGetter.
func (c *certificates) Get(ctx context.Context, serial string) (*x509.Certificate, bool) {
	found, known := c.find(ctx, serial)
	if !known && !strings.HasPrefix(serial, publicKeyPrefix) {
		c.renew(ctx, serial)
		found, known = c.find(ctx, serial)
	}
	return found, known && time.Now().Before(found.NotAfter)
}

func (c *certificates) find(ctx context.Context, serial string) (*x509.Certificate, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known.Get(ctx, serial)
}

// GetAll implements core.CertificateGetter.
func (c *certificates) GetAll(ctx context.Context) map[string]*x509.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known.GetAll(ctx)
}

// GetNewestSerial implements core.CertificateGetter. The SDK calls it for every request.
func (c *certificates) GetNewestSerial(ctx context.Context) string {
	c.mu.Lock()
	old := time.Since(c.listed) > renewAfter
	c.mu.Unlock()
	if old {
		c.renew(ctx, "")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known.GetNewestSerial(ctx)
}

// renew downloads the certificate list. It does nothing if a download was tried within downloadInterval, or if another
// goroutine has meanwhile fetched the certificate with this serial number.
func (c *certificates) renew(ctx context.Context, serial string) {
	c.renewing.Lock()
	defer c.renewing.Unlock()
	c.mu.Lock()
	_, known := c.known.Get(ctx, serial)
	done := known || time.Since(c.asked) < downloadInterval
	if !done {
		c.asked = time.Now()
	}
	c.mu.Unlock()
	if done {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, downloadTime)
	defer cancel()
	found, err := c.download(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed = err; err == nil {
		c.known.Reset(found)
		c.listed = time.Now()
	}
}

// problem returns the error that explains why there are no certificates.
func (c *certificates) problem() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failed
}

// download fetches the currently valid certificates
// (wechatpay-api.gitbook.io/wechatpay-api-v3/jie-kou-wen-dang/ping-tai-zheng-shu).
func (c *certificates) download(ctx context.Context) (map[string]*x509.Certificate, error) {
	response, err := c.client.Get(ctx, consts.WechatPayAPIServer+"/v3/certificates")
	if err != nil {
		return nil, fmt.Errorf("wechat: download the platform certificates: %w", err)
	}
	defer func() { _ = response.Response.Body.Close() }()
	var list struct {
		Data []struct {
			Serial string   `json:"serial_no"`
			Sealed resource `json:"encrypt_certificate"`
		} `json:"data"`
	}
	if err := json.NewDecoder(response.Response.Body).Decode(&list); err != nil {
		return nil, fmt.Errorf("wechat: read the platform certificates: %w", err)
	}
	found := map[string]*x509.Certificate{}
	for _, each := range list.Data {
		plain, err := each.Sealed.open(c.opener)
		if err != nil {
			return nil, sealedError{err}
		}
		certificate, err := readCertificate(plain)
		if err != nil {
			return nil, err
		}
		found[each.Serial] = certificate
	}
	if len(found) == 0 {
		return nil, errors.New("wechat: there are no platform certificates")
	}
	return found, nil
}

// sealedError means that decryption failed because the APIv3 key is wrong.
type sealedError struct{ error }

func readCertificate(text []byte) (*x509.Certificate, error) {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, errors.New("wechat: a platform certificate is not PEM")
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("wechat: read a platform certificate: %w", err)
	}
	if _, ok := certificate.PublicKey.(*rsa.PublicKey); !ok {
		return nil, errors.New("wechat: a platform certificate has no RSA key")
	}
	return certificate, nil
}

// verifier returns a verifier for WeChat Pay's signatures. Each signature comes with an ID, which selects the public
// key or one of the certificates.
func (c *certificates) verifier(publicKeyID string, publicKey *rsa.PublicKey) auth.Verifier {
	if publicKey == nil {
		return verifiers.NewSHA256WithRSAVerifier(c)
	}
	return verifiers.NewSHA256WithRSACombinedVerifier(c, publicKeyID, *publicKey)
}

// encryptor encrypts sensitive fields, such as a buyer's bank account, for WeChat Pay.
func (c *certificates) encryptor(publicKeyID string, publicKey *rsa.PublicKey) sdkcipher.Encryptor {
	if publicKey == nil {
		return encryptors.NewWechatPayEncryptor(c)
	}
	return encryptors.NewWechatPayPubKeyEncryptor(publicKeyID, *publicKey)
}
