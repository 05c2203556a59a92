package alipay_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers/alipay"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func withNotifyURL(c *alipay.Config, _ *pspsim.Options) {
	c.NotifyURL = "http://" + freeport.Closed() + "/webhooks/alipay"
}

func TestCheck(t *testing.T) {
	t.Parallel()
	other := psptest.OtherKeys(t)
	for name, test := range map[string]struct {
		change func(*alipay.Config, *pspsim.Options)
		kind   psp.TroubleKind
		says   string
	}{
		"our key": {func(c *alipay.Config, _ *pspsim.Options) { c.PrivateKey = other.AlipayMerchantPrivateKey }, psp.TroubleKey, "isv.invalid-signature"},
		"their key": {
			func(c *alipay.Config, _ *pspsim.Options) { c.AlipayPublicKey = other.AlipayPublicKey }, psp.TroubleProviderKey, "does not verify",
		},
		"the application": {func(c *alipay.Config, _ *pspsim.Options) { c.AppID = "2021000000000999" }, psp.TroubleAccount, "isv.invalid-app-id"},
		"nobody there":    {func(c *alipay.Config, _ *pspsim.Options) { c.GatewayURL = "http://" + freeport.Closed() }, psp.TroubleUnreachable, "refused"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			provider, _, _ := setup(t, test.change)
			troubles := provider.Check(t.Context())
			require.Len(t, troubles, 1)
			require.Equal(t, test.kind, troubles[0].Kind, "%+v", troubles)
			require.Contains(t, troubles[0].What, test.says)
		})
	}
	provider, simulator, _ := setup(t, withNotifyURL)
	require.Empty(t, provider.Check(t.Context()))
	require.Empty(t, simulator.Ledger())

	for code, kind := range map[string]psp.TroubleKind{
		"isv.invalid-timestamp": psp.TroubleClock, "isv.app-cert-expired": psp.TroubleCertificate,
		"isv.insufficient-isv-permissions": psp.TroubleContract, "isp.unknow-error": psp.TroubleOther,
		"isv.missing-signature-config": psp.TroubleKey,
	} {
		g := newGateway(t, map[string]string{"alipay.trade.query": `{"code":"40006","sub_code":"` + code + `"}`})
		require.Equal(t, kind, g.provider.Check(t.Context())[0].Kind, code)
	}
}

func TestCheckOfCertificates(t *testing.T) {
	t.Parallel()
	provider, _, files := withCertificates(t, nil)
	require.Equal(t, psp.CheckNotifyURL("alipay", ""), provider.Check(t.Context()))
	require.NoError(t, files.Renew(psptest.AnotherRoot))
	require.Equal(t, psp.TroubleCertificate, provider.Check(t.Context())[0].Kind)
}
