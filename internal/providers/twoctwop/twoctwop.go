// Package twoctwop charges through 2C2P's payment gateway (PGW 4.3).
//
// A charge's reference is its invoiceNo, and a refund's reference is its idempotencyID. Payment requests, responses
// and webhooks are JWTs signed with the merchant's secret key. Refunds and voids use the payment maintenance API.
// There, the sender signs a message with its own private RSA key, and encrypts it with the receiver's public key.
//
// Comments cite 2C2P's documentation by page name: "api-parameters-2" is developer.2c2p.com/docs/api-parameters-2.
package twoctwop

import (
	"cmp"
	"crypto/rsa"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/payonce/payonce/internal/providers/psp"
)

// Name is the provider's name in the API.
const Name = "2c2p"

const (
	productionBase = "https://pgw.2c2p.com"
	sandboxBase    = "https://sandbox-pgw.2c2p.com"
)

// maintenanceURLs maps 2C2P's base URLs to their payment maintenance URLs (reference-environment-guide):
// production, production in Indonesia, and the sandbox.
var maintenanceURLs = map[string]string{
	productionBase:              "https://t.2c2p.com/PaymentAction/2.0/action",
	"https://pgw.dp.alipay.com": "https://pgwcore.dp.alipay.com/PaymentAction/2.0/action",
	sandboxBase:                 "https://demo2.2c2p.com/2C2PFrontend/PaymentAction/2.0/action",
}

// Config is one merchant at 2C2P.
type Config struct {
	MerchantID string
	// SecretKey signs payment requests and verifies responses and webhooks.
	SecretKey string
	// PrivateKey is the merchant's RSA key for refunds and voids, as PEM (PKCS#1 or PKCS#8).
	PrivateKey string
	// PublicKey is 2C2P's RSA key for refunds and voids, as PEM (a PKIX key or a certificate).
	PublicKey string
	// BaseURL defaults to 2C2P's production server. MaintenanceURL may be left empty if BaseURL is one of 2C2P's own
	// servers.
	BaseURL        string
	MaintenanceURL string
	// TimeZone is the merchant's UTC offset, such as +07:00, in which 2C2P interprets a payment page's
	// expiry. It has no default, because 2C2P's timestamps do not show it.
	TimeZone string
	// NotifyURL is where 2C2P sends its webhooks.
	NotifyURL string
	// Client is http.DefaultClient when nil.
	Client *http.Client
}

// LogValue keeps the keys out of logs.
func (c Config) LogValue() slog.Value {
	return slog.GroupValue(slog.String("merchant_id", c.MerchantID), slog.String("base_url", c.BaseURL))
}

// String keeps the keys out of formatted output.
func (c Config) String() string {
	return fmt.Sprintf("2c2p merchant %s at %q", c.MerchantID, c.BaseURL)
}

// GoString keeps the keys out of %#v output.
func (c Config) GoString() string { return c.String() }

// Provider is the 2C2P adapter.
type Provider struct {
	merchantID string
	secret     []byte
	private    *rsa.PrivateKey
	public     *rsa.PublicKey
	tokenURL   string
	inquiryURL string
	actionURL  string
	notifyURL  string
	zone       *time.Location
	client     *http.Client
}

var _ psp.Provider = (*Provider)(nil)

// New validates the configuration and creates the adapter.
func New(config Config) (*Provider, error) {
	for _, setting := range []struct{ name, value string }{
		{"merchant id", config.MerchantID}, {"secret key", config.SecretKey}, {"private key", config.PrivateKey},
		{"2C2P public key", config.PublicKey},
	} {
		if setting.value == "" {
			return nil, fmt.Errorf("2c2p: the %s is missing", setting.name)
		}
	}
	private, err := jwt.ParseRSAPrivateKeyFromPEM([]byte(config.PrivateKey))
	if err != nil {
		return nil, errors.New("2c2p: the private key is not an RSA key in PEM, PKCS#1 or PKCS#8")
	}
	public, err := jwt.ParseRSAPublicKeyFromPEM([]byte(config.PublicKey))
	if err != nil {
		return nil, errors.New("2c2p: the 2C2P public key is not an RSA key in PEM, PKIX or a certificate")
	}
	if private.PublicKey.Equal(public) {
		return nil, errors.New("2c2p: the 2C2P public key is the merchant's own: take the one that the portal shows as 2C2P's")
	}
	if config.NotifyURL != "" && !psp.IsAddress(config.NotifyURL) {
		return nil, errors.New("2c2p: the notify URL is not an address such as https://pay.example.com/webhooks/2c2p")
	}
	base, maintenance, err := addresses(config)
	if err != nil {
		return nil, err
	}
	inZone, err := time.Parse("-07:00", config.TimeZone)
	if err != nil {
		return nil, fmt.Errorf("2c2p: the time zone %q is not an offset such as +07:00: set %s to your account's",
			config.TimeZone, psp.NameSetting(Name, "time_zone"))
	}
	_, offset := inZone.Zone()
	return &Provider{
		merchantID: config.MerchantID, secret: []byte(config.SecretKey), private: private, public: public,
		tokenURL: base + "/payment/4.3/paymentToken", inquiryURL: base + "/payment/4.3/paymentInquiry",
		actionURL: maintenance, notifyURL: config.NotifyURL, zone: time.FixedZone("", offset), client: psp.NewClient(config.Client),
	}, nil
}

// addresses returns the base URL and the maintenance URL. A missing maintenance URL is derived from the base URL, so
// that charges and refunds go to the same environment by default.
func addresses(config Config) (base, maintenance string, err error) {
	base = strings.TrimSuffix(cmp.Or(config.BaseURL, productionBase), "/")
	maintenance = cmp.Or(config.MaintenanceURL, maintenanceURLs[base])
	if maintenance == "" || (config.BaseURL == "" && config.MaintenanceURL != "") {
		return "", "", errors.New("2c2p: the base address and the maintenance address go together: give both, or a base address of 2C2P's own")
	}
	for _, setting := range []struct{ name, address string }{{"base", base}, {"maintenance", maintenance}} {
		if !psp.IsAddress(setting.address) {
			return "", "", fmt.Errorf("2c2p: the %s address is not one such as %s", setting.name, productionBase)
		}
	}
	return base, maintenance, nil
}

// Name implements psp.Provider.
func (p *Provider) Name() string { return Name }
