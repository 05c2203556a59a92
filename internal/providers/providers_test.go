package providers_test

import (
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// configurations returns the minimal valid settings of each provider.
func configurations(t *testing.T) map[string]map[string]string {
	t.Helper()
	keys := psptest.Keys(t)
	file := func(content string) string {
		path := filepath.Join(t.TempDir(), "secret")
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		return path
	}
	return map[string]map[string]string{
		"alipay": {
			"PAYONCE_ALIPAY_APP_ID": "2021", "PAYONCE_ALIPAY_PRIVATE_KEY_FILE": file(keys.AlipayMerchantPrivateKey),
			"PAYONCE_ALIPAY_PUBLIC_KEY": keys.AlipayPublicKey,
		},
		"wechat": {
			"PAYONCE_WECHAT_MCH_ID": keys.WeChatMchID, "PAYONCE_WECHAT_APP_ID": keys.WeChatAppID,
			"PAYONCE_WECHAT_API_V3_KEY_FILE":  file(keys.WeChatAPIv3Key + "\n"),
			"PAYONCE_WECHAT_PRIVATE_KEY_FILE": file(keys.WeChatMerchantPrivateKey),
			"PAYONCE_WECHAT_CERT_SERIAL":      keys.WeChatMerchantSerial, "PAYONCE_WECHAT_PUBLIC_KEY": keys.WeChatPublicKey,
			"PAYONCE_WECHAT_PUBLIC_KEY_ID": keys.WeChatPublicKeyID,
			"PAYONCE_WECHAT_NOTIFY_URL":    "https://pay.example.com/webhooks/wechat",
		},
		"2c2p": {
			"PAYONCE_2C2P_MERCHANT_ID": keys.TwoCTwoPMerchantID, "PAYONCE_2C2P_SECRET_KEY_FILE": file(keys.TwoCTwoPSecretKey + "\n"),
			"PAYONCE_2C2P_PRIVATE_KEY_FILE": file(keys.TwoCTwoPMerchantPrivateKey), "PAYONCE_2C2P_PUBLIC_KEY": keys.TwoCTwoPPublicKey,
			"PAYONCE_2C2P_TIME_ZONE": "+07:00",
		},
		"stripe": {
			"PAYONCE_STRIPE_SECRET_KEY_FILE": file(keys.StripeSecretKey + "\n"),
			"PAYONCE_STRIPE_WEBHOOK_SECRET":  keys.StripeWebhookSecret,
		},
	}
}

func environment(variables ...map[string]string) providers.Environment {
	return func(name string) string {
		for _, some := range variables {
			if some[name] != "" {
				return some[name]
			}
		}
		return ""
	}
}

func TestConfigured(t *testing.T) {
	t.Parallel()
	_, err := providers.Configured(environment(), nil)
	require.ErrorContains(t, err, "no payment provider is configured")
	var everything []map[string]string
	for name, complete := range configurations(t) {
		everything = append(everything, complete)
		one, err := providers.Configured(environment(complete), nil)
		require.NoError(t, err)
		require.Len(t, one, 1)
		require.Equal(t, name, one[0].Name())
		for variable := range complete {
			fewer := maps.Clone(complete)
			delete(fewer, variable)
			_, err := providers.Configured(environment(fewer), nil)
			require.Error(t, err, "%s is needed", variable)
		}
	}
	all, err := providers.Configured(environment(everything...), nil)
	require.NoError(t, err)
	require.Len(t, all, len(everything))
	simulated, err := providers.Configured(psptest.Keys(t).Configure("http://"+freeport.Closed(), "http://"+freeport.Closed()), nil)
	require.NoError(t, err)
	require.Len(t, everything, len(simulated), "a provider's settings are not in the table")
}

// Every secret can be given in its variable or in a file, never in both.
func TestEverySecretOfAProviderTakesAFile(t *testing.T) {
	t.Parallel()
	secrets := regexp.MustCompile(`_(KEY|SECRET)(_FILE)?$`)
	tried := 0
	for name, complete := range configurations(t) {
		for variable, value := range complete {
			if !secrets.MatchString(variable) {
				continue
			}
			tried++
			bare, isFile := strings.CutSuffix(variable, "_FILE")
			other := maps.Clone(complete)
			delete(other, variable)
			if isFile {
				content, err := os.ReadFile(value)
				require.NoError(t, err)
				other[bare] = strings.TrimSpace(string(content))
			} else {
				path := filepath.Join(t.TempDir(), "secret")
				require.NoError(t, os.WriteFile(path, []byte(value+"\n"), 0o600))
				other[bare+"_FILE"] = path
			}
			_, err := providers.Configured(environment(other), nil)
			require.NoError(t, err, "%s: %s the other way", name, variable)
			other[variable] = value
			_, err = providers.Configured(environment(other), nil)
			require.ErrorContains(t, err, bare+" and "+bare+"_FILE are both set")
		}
	}
	require.Equal(t, 10, tried)
}

// The error names each missing setting, with both its variable and its _FILE variable.
func TestConfiguredNamesWhatIsMissing(t *testing.T) {
	t.Parallel()
	for says, variables := range map[string]map[string]string{
		"PAYONCE_ALIPAY_PUBLIC_KEY_FILE":  {"PAYONCE_ALIPAY_APP_ID": "2021"},
		"PAYONCE_WECHAT_API_V3_KEY_FILE":  {"PAYONCE_WECHAT_MCH_ID": "1900000001"},
		"PAYONCE_STRIPE_WEBHOOK_SECRET":   {"PAYONCE_STRIPE_SECRET_KEY": "sk_test_1"},
		"PAYONCE_WECHAT_PRIVATE_KEY_FILE": {"PAYONCE_WECHAT_MCH_ID": "1900000001", "PAYONCE_WECHAT_PRIVATE_KEY_FILE": "nowhere"},
	} {
		_, err := providers.Configured(environment(variables), nil)
		require.ErrorContains(t, err, says)
	}
}

// A provider's portal shows the merchant's own public key next to the provider's, so the two are easy to confuse.
// payonce refuses to start if the merchant's key is configured as the provider's. Otherwise charges would move money
// but stay in doubt, because no response could be verified.
func TestTheMerchantsOwnPublicKeyIsRejected(t *testing.T) {
	t.Parallel()
	tried := 0
	for name, complete := range configurations(t) {
		prefix := "PAYONCE_" + strings.ToUpper(name)
		if complete[prefix+"_PUBLIC_KEY"] == "" {
			continue
		}
		tried++
		text, err := os.ReadFile(complete[prefix+"_PRIVATE_KEY_FILE"])
		require.NoError(t, err)
		block, _ := pem.Decode(text)
		private, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		require.NoError(t, err)
		own, err := x509.MarshalPKIXPublicKey(&private.(*rsa.PrivateKey).PublicKey)
		require.NoError(t, err)
		complete[prefix+"_PUBLIC_KEY"] = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: own}))
		_, err = providers.Configured(environment(complete), nil)
		require.ErrorContains(t, err, "own: take the one that", name)
	}
	require.Equal(t, 3, tried)
}

// An invalid notify URL is rejected at startup, because a provider that cannot deliver its
// webhooks does not report that.
func TestNotifyURLsAreAddresses(t *testing.T) {
	t.Parallel()
	for name, complete := range configurations(t) {
		if name == "stripe" { // Stripe's URL is set in its dashboard
			continue
		}
		complete["PAYONCE_"+strings.ToUpper(name)+"_NOTIFY_URL"] = "pay.example.com/webhooks/" + name
		_, err := providers.Configured(environment(complete), nil)
		require.ErrorContains(t, err, "the notify URL is not an", name)
	}
}

func TestSimulatedProvidersAreAllThereAre(t *testing.T) {
	t.Parallel()
	all, err := providers.Configured(psptest.Keys(t).Configure("http://"+freeport.Closed(), "http://"+freeport.Closed()), nil)
	require.NoError(t, err)
	names := map[string]bool{}
	for _, provider := range all {
		require.False(t, names[provider.Name()], "registered twice")
		names[provider.Name()] = true
	}
	folders, err := filepath.Glob("*/classify.go")
	require.NoError(t, err)
	require.Len(t, names, len(folders), "a folder beside this test is not registered")
}

// A man in the middle without a valid certificate for the provider's name receives no
// request, and no response from it is trusted. At worst, the result is in doubt.
func TestAStrangersCertificateIsRejected(t *testing.T) {
	t.Parallel()
	var reached atomic.Int64
	stranger := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		reached.Add(1)
		_, _ = io.WriteString(w, "{}")
	}))
	stranger.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	stranger.StartTLS()
	t.Cleanup(stranger.Close)
	all, err := providers.Configured(psptest.Keys(t).Configure(stranger.URL, "http://"+freeport.Closed()), nil)
	require.NoError(t, err)
	for _, provider := range all {
		currency := "CNY"
		if provider.Name() == "2c2p" {
			currency = "THB"
		}
		result := provider.Charge(t.Context(), psp.ChargeRequest{
			Number: "order1", Money: money.Money{Amount: 1000, Currency: currency}, Subject: "Tea", Method: "",
		})
		require.Contains(t, []psp.Verdict{psp.InDoubt, psp.Transient}, result.Verdict, provider.Name())
		var untrusted *tls.CertificateVerificationError
		require.ErrorAs(t, result.Err, &untrusted, provider.Name())
	}
	require.Zero(t, reached.Load())
}

// An Alipay application in certificate mode needs three certificate files and no Alipay
// public key.
func TestAlipayWithCertificates(t *testing.T) {
	t.Parallel()
	keys := psptest.Keys(t)
	files, err := psptest.NewAlipayCertificates(keys)
	require.NoError(t, err)
	settings := map[string]string{"PAYONCE_ALIPAY_APP_ID": keys.AlipayAppID, "PAYONCE_ALIPAY_PRIVATE_KEY": keys.AlipayMerchantPrivateKey}
	for name, content := range map[string]string{"APP_CERT": files.App, "CERT": files.Alipay, "ROOT_CERT": files.Root} {
		path := filepath.Join(t.TempDir(), name+".crt")
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		settings["PAYONCE_ALIPAY_"+name+"_FILE"] = path
	}
	_, err = providers.Configured(environment(settings), nil)
	require.NoError(t, err)
	delete(settings, "PAYONCE_ALIPAY_ROOT_CERT_FILE")
	_, err = providers.Configured(environment(settings), nil)
	require.ErrorContains(t, err, "root certificate of Alipay is missing")
}

// A merchant without a WeChat Pay public key must set PAYONCE_WECHAT_CERTIFICATES_ONLY. Simply omitting the key is an
// error.
func TestWeChatWithCertificatesOnly(t *testing.T) {
	t.Parallel()
	settings := configurations(t)["wechat"]
	delete(settings, "PAYONCE_WECHAT_PUBLIC_KEY")
	delete(settings, "PAYONCE_WECHAT_PUBLIC_KEY_ID")
	_, err := providers.Configured(environment(settings), nil)
	require.ErrorContains(t, err, "PAYONCE_WECHAT_PUBLIC_KEY")
	require.ErrorContains(t, err, "PAYONCE_WECHAT_CERTIFICATES_ONLY")
	settings["PAYONCE_WECHAT_CERTIFICATES_ONLY"] = "yes"
	_, err = providers.Configured(environment(settings), nil)
	require.ErrorContains(t, err, "neither true nor false")
	settings["PAYONCE_WECHAT_CERTIFICATES_ONLY"] = "true"
	_, err = providers.Configured(environment(settings), nil)
	require.NoError(t, err)
}

func TestMissingSettingIsNamed(t *testing.T) {
	t.Parallel()
	for _, needed := range configurations(t) {
		for variable := range needed {
			rest := maps.Clone(needed)
			delete(rest, variable)
			_, err := providers.Configured(environment(rest), nil)
			require.ErrorContains(t, err, strings.TrimSuffix(variable, "_FILE"))
		}
	}
}
