// Package wechat charges through WeChat Pay's API v3.
//
// Each charge has its own out_trade_no and each refund its own out_refund_no, so WeChat Pay itself refuses to move the
// same money twice.
//
// Comments cite WeChat Pay's documentation by number: "page 4012791877" is
// pay.weixin.qq.com/doc/v3/merchant/4012791877.
package wechat

import (
	"cmp"
	"context"
	"crypto/cipher"
	"crypto/rsa"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/wechatpay-apiv3/wechatpay-go/core"
	"github.com/wechatpay-apiv3/wechatpay-go/core/auth/validators"
	"github.com/wechatpay-apiv3/wechatpay-go/core/cipher/decryptors"
	"github.com/wechatpay-apiv3/wechatpay-go/core/option"
	"github.com/wechatpay-apiv3/wechatpay-go/services/refunddomestic"
	"github.com/wechatpay-apiv3/wechatpay-go/utils"

	"github.com/payonce/payonce/internal/providers/psp"
)

// Name is the provider's name in the API.
const Name = "wechat"

// apiV3KeyBytes is the length of an APIv3 key (WeChat Pay docs, page 4012071382).
const apiV3KeyBytes = 32

// maxNotifyURL is the maximum length of a notify_url, in bytes (page 4012791877).
const maxNotifyURL = 255

// Config is one merchant.
type Config struct {
	MchID string
	// AppID is a comma-separated list of the merchant's applications, such as an official account, a mini
	// program or a mobile app. The first is the default.
	AppID string
	// APIv3Key decrypts webhooks. It has 32 bytes and is set on the merchant platform.
	APIv3Key string
	// PrivateKey is the private key of the merchant's API certificate (PKCS#8, PEM). CertSerial is that
	// certificate's serial number.
	PrivateKey string
	CertSerial string
	// Cert is that certificate as PEM. It is optional, and supplies CertSerial and the certificate's expiry.
	Cert string
	// PublicKey is WeChat Pay's key (PKIX, PEM), which verifies responses and webhooks. PublicKeyID is its ID
	// (PUB_KEY_ID_…).
	PublicKey   string
	PublicKeyID string
	// CertificatesOnly makes the adapter verify signatures with platform certificates alone. It is for a merchant that
	// has no WeChat Pay public key yet, and must not be set together with PublicKey. If PublicKey is set, the adapter
	// accepts platform certificates as well as that key.
	CertificatesOnly bool
	// RefundFrom is the account that refunds are paid from. AVAILABLE means the available balance. If RefundFrom is
	// empty, WeChat Pay chooses.
	RefundFrom string
	// BaseURL defaults to WeChat Pay's own server. If it has a path, that path is put before each API path, but is
	// left out of the request's signature.
	BaseURL string
	// BackupURL is used when BaseURL fails. It defaults to WeChat Pay's backup domain if BaseURL is WeChat
	// Pay's own server.
	BackupURL string
	// NotifyURL is where WeChat Pay sends its webhooks.
	NotifyURL string
	// Client is http.DefaultClient when nil.
	Client *http.Client
}

// LogValue keeps the keys out of logs.
func (c Config) LogValue() slog.Value {
	return slog.GroupValue(slog.String("mchid", c.MchID), slog.String("appid", c.AppID), slog.String("base_url", c.BaseURL))
}

// String keeps the keys out of formatted output.
func (c Config) String() string {
	return fmt.Sprintf("wechat merchant %s, app %s at %q", c.MchID, c.AppID, c.BaseURL)
}

// GoString keeps the keys out of %#v output.
func (c Config) GoString() string { return c.String() }

func (c Config) missing() error {
	for _, setting := range []struct{ name, key, value string }{
		{"merchant id", "mch_id", c.MchID}, {"app id", "app_id", strings.Join(c.appIDs(), "")},
		{"APIv3 key", "api_v3_key", c.APIv3Key}, {"private key", "private_key", c.PrivateKey},
		{"certificate serial number", "cert_serial", c.CertSerial + c.Cert}, {"notify URL", "notify_url", c.NotifyURL},
	} {
		if setting.value == "" {
			return fmt.Errorf("wechat: the %s is missing: set %s", setting.name, psp.NameSetting(Name, setting.key))
		}
	}
	switch {
	case c.CertificatesOnly && c.PublicKey+c.PublicKeyID != "":
		return errors.New("wechat: remove the setting for platform certificates: with a WeChat Pay public key, both are accepted")
	case !c.CertificatesOnly && c.PublicKey == "":
		return fmt.Errorf("wechat: the WeChat Pay public key is missing: set %s or, if you have only platform certificates, %s",
			psp.NameSetting(Name, "public_key"), psp.NameSetting(Name, "certificates_only"))
	case !c.CertificatesOnly && c.PublicKeyID == "":
		return fmt.Errorf("wechat: the WeChat Pay public key id is missing: set %s", psp.NameSetting(Name, "public_key_id"))
	case len(c.APIv3Key) != apiV3KeyBytes:
		return fmt.Errorf("wechat: the APIv3 key has %d bytes and not %d", len(c.APIv3Key), apiV3KeyBytes)
	case !isNotifyURL(c.NotifyURL):
		return errors.New("wechat: the notify URL is not an http or https address of up to 255 characters without a query")
	case c.RefundFrom != "" && c.RefundFrom != string(refunddomestic.REQFUNDSACCOUNT_AVAILABLE):
		return errors.New("wechat: the account that refunds are paid from must be AVAILABLE, or empty: then WeChat Pay chooses")
	}
	return nil
}

func (c Config) appIDs() []string {
	return strings.FieldsFunc(c.AppID, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// isNotifyURL reports whether WeChat Pay accepts a notify URL. Page 4012791877 forbids query parameters.
func isNotifyURL(address string) bool {
	return psp.IsAddress(address) && len(address) <= maxNotifyURL && !strings.ContainsAny(address, "?#")
}

// Provider is the WeChat Pay adapter.
type Provider struct {
	client       *core.Client
	certificates *certificates
	answers      *validators.WechatPayResponseValidator
	signatures   *validators.WechatPayNotifyValidator
	opener       cipher.AEAD
	config       Config
	appIDs       []string
	certExpiry   time.Time
}

var _ psp.Provider = (*Provider)(nil)

// New validates the configuration and creates the adapter.
func New(config Config) (*Provider, error) {
	if err := config.missing(); err != nil {
		return nil, err
	}
	privateKey, publicKey, err := config.keys()
	if err != nil {
		return nil, err
	}
	var certExpiry time.Time
	if config.Cert != "" {
		if config.CertSerial, certExpiry, err = config.readCert(privateKey); err != nil {
			return nil, err
		}
	}
	httpClient, err := config.newHTTPClient()
	if err != nil {
		return nil, err
	}
	opener, err := newAEAD(config.APIv3Key)
	if err != nil {
		return nil, err
	}
	credential, through := option.WithMerchantCredential(config.MchID, config.CertSerial, privateKey), option.WithHTTPClient(httpClient)
	unverified, err := core.NewClient(context.Background(), credential, through, option.WithoutValidator())
	if err != nil {
		return nil, errors.New("wechat: the SDK refuses the settings")
	}
	platform := &certificates{client: unverified, opener: opener}
	verifier := platform.verifier(config.PublicKeyID, publicKey)
	client, err := core.NewClient(context.Background(), credential, through, option.WithVerifier(verifier),
		option.WithWechatPayCipher(platform.encryptor(config.PublicKeyID, publicKey), decryptors.NewWechatPayDecryptor(privateKey)))
	if err != nil {
		return nil, errors.New("wechat: the SDK refuses the settings")
	}
	return &Provider{
		client: client, certificates: platform, answers: validators.NewWechatPayResponseValidator(verifier),
		signatures: validators.NewWechatPayNotifyValidator(verifier), opener: opener, config: config, appIDs: config.appIDs(),
		certExpiry: certExpiry,
	}, nil
}

// keys parses the merchant's private key and WeChat Pay's public key, which is nil if only certificates are
// used.
func (c Config) keys() (private *rsa.PrivateKey, public *rsa.PublicKey, err error) {
	if private, err = readPrivateKey(c.PrivateKey); err != nil || c.CertificatesOnly {
		return private, nil, err
	}
	if public, err = readPublicKey(c.PublicKey); err != nil {
		return nil, nil, err
	}
	if private.PublicKey.Equal(public) {
		return nil, nil, errors.New("wechat: the WeChat Pay public key is the merchant's own: take the one that the merchant platform hands out as pub_key.pem")
	}
	return private, public, nil
}

// checkReady returns an error if there is neither a public key nor a platform certificate with which to verify WeChat
// Pay's responses. No request that moves money is sent in that case.
func (p *Provider) checkReady(ctx context.Context) error {
	if !p.config.CertificatesOnly || p.certificates.GetNewestSerial(ctx) != "" {
		return nil
	}
	return cmp.Or(p.certificates.problem(), errors.New("wechat: there is no platform certificate"))
}

// readPrivateKey and readPublicKey drop the SDK's errors, because one of those errors contains the key.
func readPrivateKey(text string) (*rsa.PrivateKey, error) {
	key, err := utils.LoadPrivateKey(text)
	if err != nil {
		return nil, errors.New("wechat: the private key is not an RSA key in PEM of PKCS#8")
	}
	return key, nil
}

func readPublicKey(text string) (*rsa.PublicKey, error) {
	key, err := utils.LoadPublicKey(text)
	if err != nil {
		return nil, errors.New("wechat: the WeChat Pay public key is not an RSA key in PEM of PKIX")
	}
	return key, nil
}

// Name implements psp.Provider.
func (p *Provider) Name() string { return Name }
