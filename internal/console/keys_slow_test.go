//go:build slow

package console_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestANoteStaysTextInABrowser(t *testing.T) {
	t.Parallel()
	h, b := setupKeysOnly(t), newBrowser(t)
	check := func() {
		require.Contains(t, b.text("main"), markup)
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
	b.click("[value=respond]")
	b.fill("#status", "201")
	b.fill("#body", `"`+markup+`"`)
	b.fill("#reason", markup)
	b.submit(".decide button")
	check()
	b.click("#confirm")
	b.submit("button.grave")
	b.eventually(".notice", "The response is stored.")
	check()
	b.quiet()
}

// Support has a reference from the provider's dashboard, and no terminal.
func TestSupportSettlesKeysInABrowser(t *testing.T) {
	t.Parallel()
	h, b := setupKeysOnly(t), newBrowser(t)
	h.leaveDoubts("60")
	h.exec(`DELETE FROM guard.idempotency_keys WHERE key = 'key-1';
		UPDATE guard.idempotency_keys SET deadline = lease_until, due_at = lease_until, note = jsonb_build_object(
			'order', 'tea-' || substr(key, 7), 'amount', 1050, 'buyer', jsonb_build_object('email', 'mei@example.com'))
		 WHERE key ~ '[02468]$'`)
	b.open(h.server.URL + "/console")
	b.logIn("Ann", password)
	for i, language := range []string{"en", "zh", "zh", "en"} {
		width := []int64{390, 1280}[i%2]
		look := func(name string) {
			where := fmt.Sprintf("keys-%s-%d-%s", name, width, language)
			assert.Empty(t, eval[[]string](b, cutOff), where)
			b.saveScreenshot(where, width)
		}
		b.do(chromedp.EmulateViewport(width, height))
		b.open(h.server.URL + "/console?lang=" + language)
		assert.LessOrEqual(t, b.measure("tbody tr:nth-child(3)", "bottom"), float64(height))
		look("list")
		key := fmt.Sprint("order-", 1+i)
		reference := h.deriveReference(key, "charge")
		b.fill("#q", reference)
		b.submit(".find button")
		require.Equal(t, reference, b.text("#reference"))
		assert.LessOrEqual(t, b.measure(".answer", "bottom"), float64(height))
		require.NotContains(t, b.text("main"), "Fencing token")
		look("key")

		b.fill("#status", "201")
		b.fill("#body", `{"order":1001}`)
		b.fill("#reason", "Charged at 14:32, ticket 4711")
		b.click("[value=release]")
		b.submit(".decide button")
		require.NotEmpty(t, b.text("#problems"))
		look("refused")
		b.click("[value=respond]")
		b.submit(".decide button")
		look("review")
		b.click("#confirm")
		b.submit("button.grave")
		require.Equal(t, `{"order":1001}`, b.text(".response-body"))
		look("settled")

		released := fmt.Sprint(10 + i)
		file := filepath.Join(t.TempDir(), "keys.csv")
		require.NoError(t, os.WriteFile(file, []byte("scope,key,attempt,action,status,body\n"+h.one(`
			SELECT string_agg(concat_ws(',', scope, key, 'a' || fence,
			                            CASE key WHEN $1 THEN 'release' ELSE 'resolve,402,{}' END), E'\n')
			  FROM guard.idempotency_keys WHERE key IN ($1, $2, $3)`,
			"order-"+released, key, fmt.Sprint("order-2", i))), 0o600))
		b.open(h.server.URL + "/console")
		b.submit("a[href$='/apply']")
		look("upload")
		b.do(chromedp.SetUploadFiles(css("#file"), []string{file}))
		b.fill("#reason", "Outage, ticket 4712")
		b.submit("main form button")
		look("preview")
		require.Empty(t, b.violations())
		b.click("#confirm")
		b.submit("button.grave")
		b.fill("#q", "user-"+released)
		b.submit(".find button")
		require.Contains(t, b.text("tbody"), "Outage, ticket 4712")
		b.submit("tbody a")
		look("released")
	}
	b.quiet()
}

// A browser rewrites the line breaks in a form's fields.
func TestAKeyWithALineBreakInABrowser(t *testing.T) {
	t.Parallel()
	h, b := setupKeysOnly(t), newBrowser(t)
	h.exec(`SELECT guard.claim(E'a\nb\r,"c"', 'broken', 'POST /pay', sha256(''), '1 microsecond')`)
	b.open(h.server.URL + "/console")
	b.logIn("Ann", password)
	b.fill("#q", "broken")
	b.submit(".find button")
	b.submit("tbody a")
	b.click(".key-work summary")
	b.submit(".key-work .filter button")
	b.click("[value=release]")
	b.fill("#reason", "no charge")
	b.submit(".decide button")
	b.click("#confirm")
	b.submit("button.grave")
	b.eventually(".notice", "The key is released.")
	h.exec(`SELECT guard.complete(E'a\nb\r,"c"', 'broken', fence, 201, '{}', '')
		FROM guard.claim(E'a\nb\r,"c"', 'broken', 'POST /pay', sha256(''), '1 hour')`)
	b.do(chromedp.Reload())
	b.eventually(".answer", "has not paid twice")
	b.saveScreenshot("keys-ran-again", 1280)
	b.quiet()
}
