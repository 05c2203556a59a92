//go:build slow

package console_test

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

func TestANoteStaysTextInABrowser(t *testing.T) {
	t.Parallel()
	h, b := setupKeysOnly(t), newBrowser(t)
	check := func() {
		require.Contains(t, b.text("main"), markupNote)
		require.Zero(t, eval[int](b, `document.querySelectorAll("#planted, main script").length`))
		require.Empty(t, b.violations())
	}
	b.open(h.server.URL + "/console")
	b.logIn("ann", password)
	b.fill("#q", "17")
	b.submit(".find button")
	check()
	b.submit("tbody a")
	check()
	b.do(chromedp.Click(css("[value=respond]")), chromedp.Click(css("#confirm")))
	b.fill("#status", "201")
	b.fill("#body", `{"order":1001}`)
	b.fill("#reason", "paid")
	b.submit(`[action="/console/key"] button`)
	b.eventually(".notice", "The response is stored.")
	b.quiet()
}
