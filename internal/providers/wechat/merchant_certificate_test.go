package wechat_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/wechatpay-apiv3/wechatpay-go/utils"

	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
)

func issueCertificate(t *testing.T, key *rsa.PrivateKey, serial string, expiry time.Time) string {
	t.Helper()
	number, ok := new(big.Int).SetString(serial, 16)
	require.True(t, ok)
	template := &x509.Certificate{SerialNumber: number, NotAfter: expiry}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	require.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func TestMerchantCertificateSuppliesSerialAndExpiry(t *testing.T) {
	t.Parallel()
	good := simulatedConfig(t)
	key, err := utils.LoadPrivateKey(good.PrivateKey)
	require.NoError(t, err)
	expiry := time.Now().Add(240 * time.Hour).Truncate(time.Second).UTC()
	good.Cert = issueCertificate(t, key, good.CertSerial, expiry)

	for _, serial := range []string{"", strings.ToLower(good.CertSerial)} {
		provider, _, _ := setup(t, func(c *wechat.Config, _ *pspsim.Options) { c.Cert, c.CertSerial = good.Cert, serial })
		require.Equal(t, expiry, provider.CertificateExpiry())
		require.Empty(t, provider.Check(t.Context()), "the simulator knows the serial number")
	}
	without, _, _ := setup(t, nil)
	require.Zero(t, without.CertificateExpiry())

	otherKey, err := platform()
	require.NoError(t, err)
	for says, cert := range map[string]string{
		"not a certificate":                  good.PrivateKey,
		"does not belong to the private key": issueCertificate(t, otherKey, good.CertSerial, expiry),
		"has the serial number 0ABC":         issueCertificate(t, key, "0ABC", expiry),
	} {
		config := good
		config.Cert = cert
		_, err := wechat.New(config)
		require.ErrorContains(t, err, says)
	}
}
