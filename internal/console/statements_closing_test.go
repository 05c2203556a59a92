//go:build slow

package console_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/statementtest"
)

// Run `go test` with -artifacts to keep the screenshots of this test.
func TestTwoMonthsCloseOnAPhone(t *testing.T) {
	t.Parallel()
	for language, texts := range map[string][4]string{
		"en": {"In transit: 1 refund, 49.70 CNY.", "Brought forward: 1 refund, 49.70 CNY.", "2025-11 is signed off: reopen the month first", "Reopened by Ann"},
		"zh": {"在途：1笔退款，49.70 CNY。", "其他期间转入：1笔退款，49.70 CNY。", "2025-11 已结账：请先反结账", "反结账：checked"},
	} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			h, b := setup(t), newBrowser(t)
			b.open(h.server.URL + "/console/statements?lang=" + language)
			b.logIn("Ann", password)
			b.do(chromedp.EmulateViewport(390, 800))
			const expand = `document.querySelectorAll(".account details").forEach((d) => { d.open = true; })`
			upload := func(period, content string) {
				b.script(fmt.Sprintf(`{
	document.querySelector("#uploading").open = true;
	document.querySelector("#period").value = %q;
	const chosen = new DataTransfer();
	chosen.items.add(new File([%q], "bill.csv"));
	document.querySelector("#file").files = chosen.files;
}`, period, content))
				b.submit("#upload button")
			}
			signOff := func(name, transit string) {
				require.Equal(t, transit, b.text(".transit summary"))
				b.submit(".sign-off button")
				require.NotEmpty(t, b.text("h2 .signed-off"))
				b.script(expand)
				b.looksWell(name)
				b.do(chromedp.EmulateViewport(390, 800))
				picture := b.picture(390, eval[int64](b, "document.documentElement.scrollHeight"))
				require.NoError(t, os.WriteFile(filepath.Join(t.ArtifactDir(), name+"."+language+".png"), picture, 0o600))
			}
			trades, funds := statementtest.October()
			accepted, debited := statementtest.MidnightRefund()
			upload("2025-10", statementtest.TradeBill("wechat", append(trades, accepted)...))
			upload("2025-10", statementtest.FundsReport("wechat", funds...))
			signOff("october", texts[0])

			upload("2025-11", statementtest.FundsReport("wechat", debited))
			b.script(expand)
			b.submit(".empty button")
			undo := eval[string](b, `document.querySelector("#imports a").href`)
			signOff("november", texts[1])

			require.Zero(t, eval[int](b, `document.querySelectorAll("#imports a").length`))
			b.open(undo) // An outdated page still has the link.
			b.submit("button.grave")
			require.Contains(t, b.text(".problem"), texts[2])
			b.script(expand)
			b.fill(".reopen input[name=reason]", "checked")
			b.submit(".reopen button")
			require.Contains(t, b.text(".account"), texts[3])
			require.Empty(t, b.text("h2 .signed-off"))
			b.quiet()
		})
	}
}
