//go:build slow

package shops

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/browsertest"
)

// The buyer pays at whatever address a scanner reads from the browser's screen.
func TestTutorialsPageShowsACodeThatCanBePaid(t *testing.T) {
	t.Parallel()
	w := newWorld(t, tutorial{})
	tab := browsertest.New(t, chromedp.WindowSize(800, 800))
	require.NoError(t, chromedp.Do(tab))
	ctx, cancel := context.WithTimeout(tab, browsertest.Patience)
	defer cancel()
	// The page reloads itself, which can interrupt any step.
	await := func(script string) {
		t.Helper()
		w.await(script, func() bool {
			holds, err := chromedp.Run(ctx, chromedp.Evaluate[bool](script))
			return err == nil && holds
		})
	}
	click := func(selector string) {
		t.Helper()
		await(`(document.querySelector("` + selector + `").click(), true)`)
	}
	for n, provider := range []string{"alipay", "wechat"} {
		w.setStock(1)
		require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(w.shop.URL())))
		click("form button")
		click("[value=" + provider + "]")
		await(`document.querySelector("img").naturalWidth > 0`)
		var link string
		w.await("a readable code", func() bool {
			screen, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
			link = scan(t, screen)
			return err == nil && link != ""
		})
		require.NoError(t, apiclient.Client{Header: apiclient.Form}.Post(t.Context(), link, "", "do=pay").Err)
		await(`document.body.innerText.includes("on its way. 已发货") && !document.querySelector("img")`)
		require.Len(t, w.simulator.Ledger(), n+1)
		require.Equal(t, provider, w.simulator.Ledger()[n].Provider)
		require.Len(t, w.simulator.Trades(), n+1, "the reloads began no other payment")
	}
}

// scan returns the text of the QR code in a screenshot, or "" if it has none.
func scan(t *testing.T, screenshot []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "screen.png")
	require.NoError(t, os.WriteFile(file, screenshot, 0o600))
	zbar, err := exec.LookPath("zbarimg")
	require.NoError(t, err, "install it: scripts/install-test-needs.sh")
	// zbarimg fails if it finds no code.
	text, _ := exec.CommandContext(t.Context(), zbar, "--quiet", "--raw", "--nodbus", file).Output()
	return strings.TrimSpace(string(text))
}
