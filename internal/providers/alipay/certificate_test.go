package alipay_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/alipay"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// withCertificates returns an adapter in certificate mode, a simulator for it, and the certificates that they use.
func withCertificates(t *testing.T, change func(*alipay.Config)) (*alipay.Provider, *pspsim.Simulator, *psptest.AlipayCertificates) {
	t.Helper()
	made := psptest.Keys(t)
	files, err := psptest.NewAlipayCertificates(made)
	require.NoError(t, err)
	provider, simulator, _ := setup(t, func(c *alipay.Config, o *pspsim.Options) {
		c.AlipayPublicKey, c.AppCert, c.AlipayCert, c.RootCert = "", files.App, files.Alipay, files.Root
		o.AlipayCertificates = files
		if change != nil {
			change(c)
		}
	})
	return provider, simulator, files
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	provider, simulator, files := withCertificates(t, nil)
	require.Equal(t, psp.Pending, provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
	require.Equal(t, psp.Succeeded, provider.Query(t.Context(), trade("order-1", 1000)).Verdict)
	require.Zero(t, simulator.Requests()["alipay/certificate"], "the first certificate is known")
	for count, renewal := range []psptest.Renewal{psptest.SameKey, psptest.AnotherKey} {
		require.NoError(t, files.Renew(renewal))
		for range 2 {
			asked := provider.Query(t.Context(), trade("order-1", 1000))
			require.Equal(t, psp.Succeeded, asked.Verdict, "%+v", asked)
		}
		require.Equal(t, count+1, simulator.Requests()["alipay/certificate"], "each is downloaded once")
	}
	require.Equal(t, psp.Succeeded, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict)
}

// A new certificate is accepted only if it names Alipay and chains to Alipay's root.
func TestNewCertificateThatNobodyVouchesFor(t *testing.T) {
	t.Parallel()
	provider, _, files := withCertificates(t, nil)
	for renewal, says := range map[psptest.Renewal]string{
		psptest.AnotherRoot: "no root certificate vouches", psptest.AnotherMerchant: "the new certificate is for",
		psptest.AnotherSigner: "no root certificate vouches",
	} {
		require.NoError(t, files.Renew(renewal))
		charged := provider.Charge(t.Context(), order("order-1", 1000))
		require.Equal(t, psp.InDoubt, charged.Verdict, "%+v", charged)
		require.ErrorContains(t, charged.Err, says)
	}
}

// unreachable is a transport on which certificate downloads fail to connect.
type unreachable struct{ asked atomic.Int64 }

func (u *unreachable) RoundTrip(request *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return nil, err
	}
	if strings.Contains(string(body), "alipaycert.download") {
		u.asked.Add(1)
		return nil, &net.OpError{Op: "dial", Err: errors.New("refused")}
	}
	request.Body = io.NopCloser(bytes.NewReader(body))
	return http.DefaultTransport.RoundTrip(request)
}

// A charge that got a response must not count as unsent, even if the certificate for
// verifying that response cannot be downloaded.
func TestCertificateThatCannotBeDownloaded(t *testing.T) {
	t.Parallel()
	transport := &unreachable{}
	provider, simulator, files := withCertificates(t, func(c *alipay.Config) { c.Client = &http.Client{Transport: transport} })
	require.NoError(t, files.Renew(psptest.SameKey))
	charged := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.InDoubt, charged.Verdict, "%+v", charged)
	require.Len(t, simulator.Ledger(), 1)

	// Anybody can send a webhook that names an unknown certificate, so such downloads must
	// be limited.
	before := transport.asked.Load()
	for number := range 5 {
		_, err := provider.ParseNotification(t.Context(), nil, []byte(fmt.Sprintf("alipay_cert_sn=%d&sign=AA", number)))
		require.Error(t, err)
	}
	require.Equal(t, before+1, transport.asked.Load())
}

func TestCertificateSettings(t *testing.T) {
	t.Parallel()
	made := psptest.Keys(t)
	files, err := psptest.NewAlipayCertificates(made)
	require.NoError(t, err)
	foreign, err := psptest.NewAlipayCertificates(psptest.OtherKeys(t))
	require.NoError(t, err)
	good := alipay.Config{
		AppID: "1", PrivateKey: made.AlipayMerchantPrivateKey, AppCert: files.App, AlipayCert: files.Alipay, RootCert: files.Root,
	}
	_, err = alipay.New(good)
	require.NoError(t, err)
	for says, change := range map[string]func(*alipay.Config){
		"application's certificate is missing":   func(c *alipay.Config) { c.AppCert = "" },
		"certificate of Alipay is missing":       func(c *alipay.Config) { c.AlipayCert = "" },
		"root certificate of Alipay is missing":  func(c *alipay.Config) { c.RootCert = "" },
		"not both":                               func(c *alipay.Config) { c.AlipayPublicKey = made.AlipayPublicKey },
		"for another private key":                func(c *alipay.Config) { c.AppCert = foreign.App },
		"is the application's own":               func(c *alipay.Config) { c.AlipayCert = files.App },
		"certificate is not one in PEM (appC":    func(c *alipay.Config) { c.AppCert = "nonsense" },
		"certificate is not one in PEM (alipayC": func(c *alipay.Config) { c.AlipayCert = "nonsense" },
		"root certificates are not PEM":          func(c *alipay.Config) { c.RootCert = "nonsense" },
	} {
		config := good
		change(&config)
		_, err := alipay.New(config)
		require.ErrorContains(t, err, says)
	}
}

// This test uses the real Alipay sandbox certificates that ship with the SDK. Their root file includes a certificate
// that Go cannot parse.
func TestRealCertificates(t *testing.T) {
	t.Parallel()
	folder, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/smartwalle/alipay/v3").Output()
	require.NoError(t, err)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(folder)), name))
		require.NoError(t, err)
		return string(text)
	}
	made := psptest.Keys(t)
	_, err = alipay.New(alipay.Config{
		AppID: "1", PrivateKey: made.AlipayMerchantPrivateKey, AppCert: read("appPublicCert.crt"),
		AlipayCert: read("alipayPublicCert.crt"), RootCert: read("alipayRootCert.crt"),
	})
	require.ErrorContains(t, err, "for another private key", "it is read")
}
