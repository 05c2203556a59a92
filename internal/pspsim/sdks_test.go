//go:build slow

package pspsim_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// drives runs a Node.js program that checks the simulator with the third-party libraries in its folder's
// package-lock.json. The program prints a line for each check that passed. The test fails unless the number of lines
// equals `things`.
func drives(t *testing.T, folder, program string, things int, environment ...string) {
	t.Helper()
	printed, err := exec.CommandContext(t.Context(), "../../scripts/npm-packages.sh", folder, "path").Output()
	require.NoError(t, err)
	modules := strings.TrimSpace(string(printed))
	require.FileExists(t, filepath.Join(filepath.Dir(modules), "complete"),
		"the libraries are not installed, install them: scripts/npm-packages.sh internal/pspsim/"+folder)
	command := exec.CommandContext(t.Context(), "node", filepath.Join(folder, program))
	command.Env = append(append(os.Environ(), "NODE_PATH="+modules), environment...)
	told, err := command.CombinedOutput()
	require.NoError(t, err, "%s", told)
	require.Equal(t, things, strings.Count(string(told), "\n"), "%s", told)
}

// Alipay's SDK for Node.js works against the simulator as it does against Alipay.
func TestAlipayForNode(t *testing.T) {
	t.Parallel()
	events, err := freeport.Address(t.Context())
	require.NoError(t, err)
	files, err := psptest.NewAlipayCertificates(psptest.Keys(t))
	require.NoError(t, err)
	f := setup(t, pspsim.Options{Buyer: pspsim.BuyerWaits, AlipayCertificates: files})
	drives(t, "sdks", "alipay.js", 8, "APP_CERT="+files.App, "ALIPAY_CERT="+files.Alipay, "ROOT_CERT="+files.Root, "SIMULATOR="+f.url, "EVENTS="+events, "APP_ID="+f.keys.AlipayAppID,
		"PRIVATE_KEY="+f.keys.AlipayMerchantPrivateKey, "PUBLIC_KEY="+f.keys.AlipayPublicKey)
}

// wechatpay-axios-plugin works against the simulator as it does against WeChat
// Pay.
func TestWeChatForNode(t *testing.T) {
	t.Parallel()
	events, err := freeport.Address(t.Context())
	require.NoError(t, err)
	files, err := pspsim.NewWeChatCertificates(100)
	require.NoError(t, err)
	f := setup(t, pspsim.Options{Buyer: pspsim.BuyerWaits, WeChatCertificates: files})
	drives(t, "sdks", "wechat.js", 6, "SIMULATOR="+f.url, "EVENTS="+events, "APP_ID="+f.keys.WeChatAppID, "MCH_ID="+f.keys.WeChatMchID,
		"SERIAL="+f.keys.WeChatMerchantSerial, "PRIVATE_KEY="+f.keys.WeChatMerchantPrivateKey, "PUBLIC_KEY="+f.keys.WeChatPublicKey,
		"PUBLIC_KEY_ID="+f.keys.WeChatPublicKeyID, "API_V3_KEY="+f.keys.WeChatAPIv3Key)
}
