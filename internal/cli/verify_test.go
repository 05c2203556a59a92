package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/boombuler/barcode/qr"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
)

// The simulator in this test sends no webhooks, so the step "payment webhook" is expected to fail.
func TestVerifyAsksAndReports(t *testing.T) {
	s := newShop(t, pspsim.BuyerAtOnce)
	s.providers["PAYONCE_WECHAT_NOTIFY_URL"] = "http://" + freeport.Closed() + "/webhooks/wechat"
	for name, value := range s.providers {
		t.Setenv(name, value)
	}
	_, err := s.serve()
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "report.json")
	args := []string{"verify", "wechat", "--url", "http://" + s.address, "--api-key", "sk_test_shop", "--webhook-timeout", "1ms", "--report", file, "--database-url"}

	text, code := command(t, "yes\n", append(args, s.db.AppURL)...)
	require.Equal(t, exitFailed, code, text)
	require.Contains(t, text, "connect as the owner")
	require.NoFileExists(t, file)
	for _, unwritable := range []string{filepath.Join(file, "report.json"), filepath.Dir(file)} {
		text, code = command(t, "yes\n", append(args, s.db.URL, "--report", unwritable)...)
		require.Equal(t, exitFailed, code, text)
		require.Contains(t, text, "--report: ")
	}
	text, code = command(t, "no\n", append(args, s.db.URL)...)
	require.Equal(t, exitIncomplete, code, text)
	require.Contains(t, text, "add --yes")
	require.Contains(t, text, "\nSteps passed: 3. Not checked: charge, statement.\n")
	require.Empty(t, s.simulator.Ledger())

	text, code = command(t, "yes\n", append(args, s.db.URL)...)
	t.Log(text)
	require.Equal(t, exitFound, code)
	require.Regexp(t, `(?s)¥0.01 of real money.*Scan this code.*█.*passed +payment +the order is paid\nfailed +payment webhook.*do: .*passed +refund `, text)
	require.Regexp(t, `\nSteps passed: \d+\. Failed: payment webhook\.`, text)
	report, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(report), `"status": "failed"`)
}

func TestDrawnQRCodeHasEveryModule(t *testing.T) {
	t.Parallel()
	const content, margin = "weixin://wxpay/bizpayurl?pr=abc", 4
	code, err := qr.Encode(content, qr.M, qr.Auto)
	require.NoError(t, err)
	lines := strings.Split(drawQRCode(content, false), "\n")
	for y := range code.Bounds().Dy() {
		for x := range code.Bounds().Dx() {
			light, _, _, _ := code.At(x, y).RGBA()
			drawn := []rune(lines[(y+margin)/2])[x+margin]
			require.Equal(t, light != 0, drawn == '█' || drawn == []rune("▀▄")[y%2])
		}
	}
}
