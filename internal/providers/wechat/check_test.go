package wechat_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	other := psptest.OtherKeys(t)
	for name, test := range map[string]struct {
		change func(*wechat.Config, *pspsim.Options)
		kind   psp.TroubleKind
		says   string
	}{
		"our key":         {func(c *wechat.Config, _ *pspsim.Options) { c.PrivateKey = other.WeChatMerchantPrivateKey }, psp.TroubleKey, "SIGN_ERROR"},
		"our certificate": {func(c *wechat.Config, _ *pspsim.Options) { c.CertSerial = other.WeChatMerchantSerial }, psp.TroubleCertificate, "SIGN_ERROR"},
		"their key":       {func(c *wechat.Config, _ *pspsim.Options) { c.PublicKey = other.WeChatPublicKey }, psp.TroubleProviderKey, "does not verify"},
		"their key's id":  {func(c *wechat.Config, _ *pspsim.Options) { c.PublicKeyID = other.WeChatPublicKeyID }, psp.TroubleProviderKey, "does not verify"},
		"an application":  {func(c *wechat.Config, _ *pspsim.Options) { c.AppID += ",wx0000000000000009" }, psp.TroubleAccount, "APPID_MCHID_NOT_MATCH"},
		"nobody there":    {func(c *wechat.Config, _ *pspsim.Options) { c.BaseURL = "http://" + freeport.Closed() }, psp.TroubleUnreachable, "refused"},
		"no certificates": {func(c *wechat.Config, _ *pspsim.Options) { certificatesOnly(c) }, psp.TroubleProviderKey, "only WeChat Pay's public key"},
		"the key of seals": {func(c *wechat.Config, o *pspsim.Options) {
			c.APIv3Key, o.WeChatCertificates = other.WeChatAPIv3Key, certificates(t, 50)
		}, psp.TroubleKey, "APIv3 key"},
		"it alone": {func(c *wechat.Config, o *pspsim.Options) {
			certificatesOnly(c)
			c.APIv3Key, o.WeChatCertificates = other.WeChatAPIv3Key, certificates(t, 0)
		}, psp.TroubleKey, "APIv3 key"},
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
	provider, simulator, _ := setup(t, func(c *wechat.Config, o *pspsim.Options) {
		c.AppID += "," + pspsim.WeChatMiniProgram
		o.Buyer = pspsim.BuyerWaits
	})
	require.Empty(t, provider.Check(t.Context()))
	require.Equal(t, 2, simulator.Requests()["wechat/close"], "nothing is left open")

	for code, kind := range map[string]psp.TroubleKind{"NO_AUTH": psp.TroubleContract, "MCH_NOT_EXISTS": psp.TroubleAccount, "SYSTEM_ERROR": psp.TroubleOther} {
		s := newServer(t, map[string]told{"POST /v3/pay/transactions/native": problem(403, code)})
		require.Equal(t, kind, s.provider.Check(t.Context())[0].Kind, code)
	}
}
