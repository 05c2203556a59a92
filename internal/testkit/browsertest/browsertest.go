// Package browsertest starts a Chromium browser for tests.
package browsertest

import (
	"context"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// Patience is the timeout for browser steps. It is long, because a machine under load is slow.
const Patience = 90 * time.Second

// New returns a tab in a new browser with its own profile. The browser starts at the tab's first step and is
// closed after the test.
func New(t testing.TB, more ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	var path string
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && path == "" {
			path = found
		}
	}
	require.NotEmpty(t, path, "no Chromium is installed; install it: scripts/install-test-needs.sh")
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.WSURLReadTimeout(Patience))
	// Chromium's sandbox cannot start as root, in a container or in a chroot. The tests load only their own pages.
	options = append(options, chromedp.NoSandbox)
	// The browser must outlive the test's context, which ends before the cleanup that closes the browser.
	allocated, stop := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), append(options, more...)...)
	tab, closeTab := chromedp.NewContext(allocated)
	t.Cleanup(func() {
		closeTab()
		stop()
	})
	return tab
}

// Started is like New, but starts the browser and returns a function that runs steps in the tab.
func Started(t testing.TB) func(steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	tab := New(t)
	require.NoError(t, chromedp.Do(tab)) // starts the browser, which lives as long as the tab
	return func(steps ...chromedp.Action[chromedp.Void]) {
		t.Helper()
		ctx, cancel := context.WithTimeout(tab, Patience)
		defer cancel()
		require.NoError(t, chromedp.Do(ctx, steps...))
	}
}
