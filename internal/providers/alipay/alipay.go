// Package alipay charges through Alipay's open platform gateway (RSA2).
//
// Each charge has an out_trade_no and each refund an out_request_no of its own, so
// that Alipay itself refuses to move the same money twice.
package alipay

import (
	"crypto/rsa"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	sdk "github.com/smartwalle/alipay/v3"
	"github.com/smartwalle/ncrypto"

	"github.com/payonce/payonce/internal/providers/psp"
)

// Name is the provider's name in the API.
const Name = "alipay"

const productionGateway = "https://openapi.alipay.com/gateway.do"

// beijing is the time zone of the timestamp in requests.
var beijing = time.FixedZone("CST", 8*60*60)

// Config describes one application on Alipay's open platform. It needs either AlipayPublicKey or all three
// certificates.
type Config struct {
	AppID string
	// PrivateKey is the application's RSA key, PEM or bare base64.
	PrivateKey string
	// AlipayPublicKey verifies Alipay's responses and webhooks.
	AlipayPublicKey string
	// AppCert, AlipayCert and RootCert are the PEM files that the platform issues: appCertPublicKey_….crt,
	// alipayCertPublicKey_RSA2.crt and alipayRootCert.crt.
	AppCert, AlipayCert, RootCert string
	// GatewayURL is empty for production, or a sandbox's address.
	GatewayURL string
	// SellerID, if set, must match the seller in each webhook.
	SellerID string
	// NotifyURL is where Alipay sends its webhooks.
	NotifyURL string
	// LinkLifetime limits how long a link or QR code can be paid. Zero: until the order expires.
	LinkLifetime time.Duration
	// QRProductCode is the default product_code of precreate, which depends on the merchant's contract.
	QRProductCode string
	// Client is http.DefaultClient when nil.
	Client *http.Client
}

// LogValue keeps the private key out of logs.
func (c Config) LogValue() slog.Value {
	return slog.GroupValue(slog.String("app_id", c.AppID), slog.String("gateway", c.GatewayURL))
}

// String keeps the private key out of formatted output.
func (c Config) String() string { return fmt.Sprintf("alipay app %s at %q", c.AppID, c.GatewayURL) }

// GoString keeps the private key out of %#v output.
func (c Config) GoString() string { return c.String() }

// isSandbox reports whether the gateway is in the domain of Alipay's sandbox.
func (c Config) isSandbox() bool {
	gateway, err := url.Parse(c.GatewayURL)
	return err == nil && strings.HasSuffix(strings.ToLower(gateway.Hostname()), ".alipaydev.com")
}

// Provider is the Alipay adapter.
type Provider struct {
	client       *sdk.Client
	certificates *certificates // nil with a key pair
	config       Config
}

var _ psp.Provider = (*Provider)(nil)

// New validates the configuration and creates the adapter.
func New(config Config) (*Provider, error) {
	if err := config.missing(); err != nil {
		return nil, err
	}
	gateway := config.GatewayURL
	if gateway == "" {
		gateway = productionGateway
	}
	if !psp.IsAddress(gateway) {
		return nil, errors.New("alipay: the gateway is not an address such as " + productionGateway)
	}
	if config.NotifyURL != "" && !psp.IsAddress(config.NotifyURL) {
		return nil, errors.New("alipay: the notify URL is not an address such as https://pay.example.com/webhooks/alipay")
	}
	if config.LinkLifetime != 0 && (config.LinkLifetime < 2*soonest || config.LinkLifetime > latest) {
		return nil, errors.New("alipay: the link lifetime must be from 2m to 360h")
	}
	if config.QRProductCode != "" && !slices.Contains(qrProducts, config.QRProductCode) {
		return nil, errors.New("alipay: the QR product code must be empty, " + strings.Join(qrProducts, " or "))
	}
	// The SDK's production mode stays off, because in that mode the SDK downloads any certificate that a
	// webhook names and trusts it without verification.
	const production = false
	httpClient := psp.NewClient(config.Client)
	httpClient.Transport = headerRecorder{charsetFixer{httpClient.Transport}}
	client, err := sdk.New(config.AppID, config.PrivateKey, production, sdk.WithSandboxGateway(gateway),
		sdk.WithHTTPClient(httpClient), sdk.WithTimeLocation(beijing))
	if err != nil {
		return nil, errors.New("alipay: the private key is not an RSA key in PKCS#1 or PKCS#8")
	}
	if config.AlipayPublicKey == "" {
		loaded, err := loadCertificates(client, config)
		if err != nil {
			return nil, err
		}
		httpClient.Transport = &prepared{certificates: loaded, next: httpClient.Transport}
		return &Provider{client: client, certificates: loaded, config: config}, nil
	}
	if err := client.LoadAliPayPublicKey(config.AlipayPublicKey); err != nil {
		return nil, errors.New("alipay: the Alipay public key is not an RSA key in PKIX form")
	}
	if isKeyPair(config.PrivateKey, config.AlipayPublicKey) {
		return nil, errors.New("alipay: the Alipay public key is the application's own: take the one that the platform shows as Alipay's (支付宝公钥)")
	}
	return &Provider{client: client, config: config}, nil
}

func (c Config) missing() error {
	needed := []struct{ name, value string }{{"app id", c.AppID}, {"private key", c.PrivateKey}}
	if c.AppCert+c.AlipayCert+c.RootCert == "" {
		needed = append(needed, struct{ name, value string }{"Alipay public key", c.AlipayPublicKey})
	} else {
		needed = append(needed, []struct{ name, value string }{
			{"application's certificate", c.AppCert}, {"certificate of Alipay", c.AlipayCert}, {"root certificate of Alipay", c.RootCert},
		}...)
		if c.AlipayPublicKey != "" {
			return errors.New("alipay: the application signs with a key pair or with certificates: set Alipay's public key or the three certificates, not both")
		}
	}
	for _, setting := range needed {
		if setting.value == "" {
			return fmt.Errorf("alipay: the %s is missing", setting.name)
		}
	}
	return nil
}

func privateKey(text string) (*rsa.PrivateKey, error) {
	key, err := ncrypto.DecodePrivateKey([]byte(text)).PKCS1().RSAPrivateKey()
	if err != nil {
		key, err = ncrypto.DecodePrivateKey([]byte(text)).PKCS8().RSAPrivateKey()
	}
	return key, err
}

// isKeyPair reports whether the public key belongs to the private key. This detects a common mistake: the
// platform shows the application's public key beside Alipay's, and with the wrong one configured, money
// moves but no response can be verified.
func isKeyPair(private, public string) bool {
	key, err := privateKey(private)
	other, errPublic := ncrypto.DecodePublicKey([]byte(public)).PKIX().RSAPublicKey()
	return err == nil && errPublic == nil && key.PublicKey.Equal(other)
}

// Name implements psp.Provider.
func (p *Provider) Name() string { return Name }
