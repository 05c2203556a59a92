package doctor

import (
	"bytes"
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func TestExpiringCertificateIsReported(t *testing.T) {
	t.Parallel()
	keys := psptest.Keys(t)
	files, err := psptest.NewAlipayCertificates(keys) // valid for five years
	require.NoError(t, err)
	provider, err := providers.FromMap("alipay", map[string]string{
		"app_id": keys.AlipayAppID, "private_key": keys.AlipayMerchantPrivateKey,
		"app_cert": files.App, "cert": files.Alipay, "root_cert": files.Root,
	}, nil)
	require.NoError(t, err)
	for daysLeft, findings := range map[int]int{32: 0, 28: 1, -1: 1} {
		require.Len(t, checkCertificates([]psp.Provider{provider}, time.Now().AddDate(5, 0, -daysLeft)), findings, daysLeft)
	}

	expiring := []psp.Provider{expiresTomorrow{provider}} // hides Check, so nothing is sent
	require.Equal(t, ProviderCertificateExpiring, AskProviders(t.Context(), expiring).Findings[0].Code)
	var log bytes.Buffer
	stopped, stop := context.WithCancel(t.Context())
	stop()
	WatchCertificates(stopped, expiring, slog.New(slog.NewTextHandler(&log, nil)))
	require.Contains(t, log.String(), "alipay: the application certificate is valid until")
}

type expiresTomorrow struct{ psp.Provider }

func (expiresTomorrow) CertificateExpiry() time.Time { return time.Now().AddDate(0, 0, 1) }
