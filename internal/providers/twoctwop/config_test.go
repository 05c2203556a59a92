package twoctwop_test

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/twoctwop"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func TestConfigurationErrorsAndSecrets(t *testing.T) {
	t.Parallel()
	made := psptest.Keys(t)
	good := configOf(made, "http://"+freeport.Closed())
	for says, change := range map[string]func(*twoctwop.Config){
		"merchant id is missing":           func(c *twoctwop.Config) { c.MerchantID = "" },
		"secret key is missing":            func(c *twoctwop.Config) { c.SecretKey = "" },
		"private key is missing":           func(c *twoctwop.Config) { c.PrivateKey = "" },
		"2C2P public key is missing":       func(c *twoctwop.Config) { c.PublicKey = "" },
		"private key is not an RSA":        func(c *twoctwop.Config) { c.PrivateKey = "secret nonsense" },
		"public key is not an RSA key":     func(c *twoctwop.Config) { c.PublicKey = "secret nonsense" },
		"base address is not one":          func(c *twoctwop.Config) { c.BaseURL = "payment/4.3" },
		"maintenance address is not one":   func(c *twoctwop.Config) { c.MaintenanceURL = "action" },
		"or a base address of 2C2P's own":  func(c *twoctwop.Config) { c.MaintenanceURL = "" },
		"set PAYONCE_2C2P_TIME_ZONE":       func(c *twoctwop.Config) { c.TimeZone = "" },
		"is not an offset such as +07:00":  func(c *twoctwop.Config) { c.TimeZone = "Asia/Bangkok" },
		"maintenance address go together:": func(c *twoctwop.Config) { c.BaseURL = "" },
	} {
		config := good
		change(&config)
		_, err := twoctwop.New(config)
		require.ErrorContains(t, err, says)
		require.NotContains(t, err.Error(), "nonsense")
	}
	good.BaseURL, good.MaintenanceURL = "", ""
	_, err := twoctwop.New(good)
	require.NoError(t, err, "production")
	var log strings.Builder
	slog.New(slog.NewTextHandler(&log, nil)).Info("configured", "config", good)
	for _, printed := range []string{fmt.Sprintf("%v", good), fmt.Sprintf("%+v", good), fmt.Sprintf("%#v", good), log.String()} {
		require.Contains(t, printed, good.MerchantID)
		require.NotContains(t, printed, "PRIVATE KEY")
		require.NotContains(t, printed, good.SecretKey)
	}
}

// asked is a transport that records the requested URLs and sends nothing.
type asked map[string]bool

func (a asked) RoundTrip(request *http.Request) (*http.Response, error) {
	a[request.URL.Scheme+"://"+request.URL.Host+request.URL.Path] = true
	return nil, errors.New("nothing is sent")
}

// If the base URL is one of 2C2P's own, no maintenance URL is needed: refunds
// go to the same environment.
func TestEnvironments(t *testing.T) {
	t.Parallel()
	made := psptest.Keys(t)
	for base, maintenance := range map[string]string{
		"":                              "https://t.2c2p.com/PaymentAction/2.0/action",
		"https://pgw.2c2p.com":          "https://t.2c2p.com/PaymentAction/2.0/action",
		"https://pgw.dp.alipay.com/":    "https://pgwcore.dp.alipay.com/PaymentAction/2.0/action",
		"https://sandbox-pgw.2c2p.com/": "https://demo2.2c2p.com/2C2PFrontend/PaymentAction/2.0/action",
	} {
		config := configOf(made, "")
		calls := asked{}
		config.BaseURL, config.MaintenanceURL, config.Client = base, "", &http.Client{Transport: calls}
		provider, err := twoctwop.New(config)
		require.NoError(t, err)
		provider.Charge(t.Context(), order("order1", 1000))
		provider.QueryRefund(t.Context(), refundOf("r1", 300))
		base = strings.TrimSuffix(cmp.Or(base, "https://pgw.2c2p.com"), "/")
		require.Equal(t, asked{base + "/payment/4.3/paymentToken": true, maintenance: true}, calls)
	}
}

// 2C2P's portal provides its public key as a certificate, and some tools write
// private keys as PKCS#1. Both are accepted.
func TestKeysInOtherForms(t *testing.T) {
	t.Parallel()
	made := psptest.Keys(t)
	provider, _, _ := setup(t, func(c *twoctwop.Config, _ *pspsim.Options) {
		block, _ := pem.Decode([]byte(made.TwoCTwoPPublicKey))
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		require.NoError(t, err)
		private := private(t, made.TwoCTwoPMerchantPrivateKey)
		template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
		certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
		require.NoError(t, err)
		c.PublicKey = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}))
		c.PrivateKey = string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(private)}))
	})
	provider.Charge(t.Context(), order("order1", 1000))
	require.Equal(t, psp.Succeeded, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict)
}

func TestWrongKeyMaterial(t *testing.T) {
	t.Parallel()
	other := psptest.OtherKeys(t)
	for name, change := range map[string]func(*twoctwop.Config){
		"secret":   func(c *twoctwop.Config) { c.SecretKey = other.TwoCTwoPSecretKey },
		"merchant": func(c *twoctwop.Config) { c.MerchantID = "JT99" },
	} {
		provider, simulator, _ := setup(t, func(c *twoctwop.Config, _ *pspsim.Options) { change(c) })
		result := provider.Charge(t.Context(), order("order1", 1000))
		require.Equal(t, psp.Transient, result.Verdict, name)
		require.NotEmpty(t, result.Code)
		require.Equal(t, psp.InDoubt, provider.Query(t.Context(), trade("order1", 1000)).Verdict, name)
		require.Empty(t, simulator.Ledger())
	}
	for name, test := range map[string]struct {
		change func(*twoctwop.Config)
		refund psp.Verdict
	}{
		"the other side's": {func(c *twoctwop.Config) { c.PublicKey = other.TwoCTwoPPublicKey }, psp.InDoubt},
		"our own":          {func(c *twoctwop.Config) { c.PrivateKey = other.TwoCTwoPMerchantPrivateKey }, psp.InDoubt},
		"the merchant":     {func(c *twoctwop.Config) { c.MerchantID = "JT99" }, psp.Transient},
	} {
		provider, simulator, server := setup(t, func(c *twoctwop.Config, _ *pspsim.Options) { test.change(c) })
		made := psptest.Keys(t)
		paying, err := twoctwop.New(configOf(made, server.URL))
		require.NoError(t, err)
		paying.Charge(t.Context(), order("order1", 1000))
		require.Equal(t, test.refund, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict, name)
		require.Len(t, simulator.Ledger(), 1)
	}
}
