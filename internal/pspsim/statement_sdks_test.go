//go:build slow

package pspsim_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// Third-party clients can download the simulated statements of Alipay and WeChat Pay, and can parse WeChat Pay's.
func TestStatementsForNode(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{Quiet: true})
	noon := time.Now().UTC().Truncate(24 * time.Hour).Add(6 * time.Hour)
	for _, provider := range []string{"alipay", "wechat"} {
		_, err := f.sim.Pay(pspsim.Payment{Provider: provider, OutTradeNo: "tea1", Amount: 1250, Currency: "CNY", At: noon})
		require.NoError(t, err)
	}
	f.sim.Pass(48 * time.Hour)
	k := f.keys
	drives(t, "sdks", "statements.js", 2, "SIMULATOR="+f.url, "DAY="+noon.Format(time.DateOnly), "MCH_ID="+k.WeChatMchID,
		"SERIAL="+k.WeChatMerchantSerial, "PRIVATE_KEY="+k.WeChatMerchantPrivateKey, "PUBLIC_KEY="+k.WeChatPublicKey,
		"PUBLIC_KEY_ID="+k.WeChatPublicKeyID, "APP_ID="+k.AlipayAppID, "ALIPAY_PRIVATE_KEY="+k.AlipayMerchantPrivateKey,
		"ALIPAY_PUBLIC_KEY="+k.AlipayPublicKey)
}
