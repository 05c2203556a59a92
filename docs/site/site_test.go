//go:build slow

// Package site_test builds the manual's site, and reads it in Chromium.
package site_test

import (
	"context"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/browsertest"
)

// The site is served below a path, as GitHub Pages does, and the browser can reach no other host.
func TestSite(t *testing.T) {
	folder := t.TempDir()
	build := exec.CommandContext(t.Context(), "../../scripts/site.sh", "build", folder)
	build.Env = append(os.Environ(), "PAYONCE_SITE_BASE=/payonce")
	output, err := build.CombinedOutput()
	require.NoError(t, err, "%s", output)
	checkWithoutScripts(t, folder)
	server := httptest.NewServer(http.StripPrefix("/payonce", http.FileServer(http.Dir(folder))))
	t.Cleanup(server.Close)
	site := server.URL + "/payonce/"

	tab := browsertest.New(t, chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	require.NoError(t, chromedp.Listen(tab, func(event any) { reportError(t, event) }))
	do := func(steps ...chromedp.Action[chromedp.Void]) {
		t.Helper()
		ctx, cancel := context.WithTimeout(tab, browsertest.Patience)
		defer cancel()
		require.NoError(t, chromedp.Do(ctx, steps...))
	}
	await := func(condition string) {
		t.Helper()
		require.Eventually(t, func() bool {
			holds, err := chromedp.Run(tab, chromedp.Evaluate[bool]("Boolean("+condition+")"))
			return err == nil && holds
		}, browsertest.Patience, 100*time.Millisecond, condition)
	}
	open := func(page string) {
		t.Helper()
		do(chromedp.Navigate(site + page))
		await(`document.querySelector("#app").__vue_app__`)
	}

	for _, width := range []int64{390, 1280} {
		do(chromedp.EmulateViewport(width, 800))
		for _, page := range []string{"", "README.zh-CN.html", "docs/going-live.html", "docs/reference/api.html"} {
			open(page)
			await(`document.documentElement.scrollWidth <= innerWidth`)
			await(`[...document.images].every(image => image.naturalWidth > 0)`)
		}
	}

	for _, page := range []string{"docs/renewals.html", "docs/renewals.zh-CN.html", "bench/DETAILS.html"} {
		open(page)
	}
	open("docs/reference/cli.html") // at 1,280 pixels
	await(`[...document.querySelectorAll("pre")].some(pre => pre.innerText.includes("(default "))`)
	await(`[...document.querySelectorAll("pre")].every(pre => pre.scrollWidth <= pre.clientWidth)`)

	for query, page := range map[string]string{
		"out_trade_no":                "docs/reference/client.html#finding-a-charge-by-out_trade_no",
		"outcome_unknown":             "docs/problems.html#outcome_unknown",
		"latency":                     "docs/benchmarks.html",
		"key expiry":                  "docs/concepts.html#key-expiry",
		"GDPR":                        "docs/faq.html",
		"Redis":                       "docs/faq.html#why-postgresql-and-not-redis",
		"退款":                          ".zh-CN.html",
		"How do I rotate an API key?": "docs/rotating-keys.html#rotate-an-api-key",
	} {
		open("")
		do(chromedp.Evaluate[chromedp.Void](`sessionStorage.clear()`)) // the site remembers the last query
		do(chromedp.Click(chromedp.CSS("#local-search button")))
		do(chromedp.SendKeys(chromedp.CSS("#localsearch-input"), query))
		await(`[...document.querySelectorAll("a.result")].slice(0, 5).some(a => a.href.includes("` + page + `"))`)
	}

	open("docs/concepts.html")
	await(`document.querySelector(".mermaid svg .actor")`)
	do(chromedp.Click(chromedp.CSS(".VPNavBarMenu a:last-of-type")))
	await(`document.documentElement.lang == "zh-CN" && document.querySelector("h1").innerText.includes("基本概念")`)
	await(`document.querySelector(".VPSidebar").innerText.includes("上线清单")`)
}

// checkWithoutScripts reads every page as a browser without JavaScript gets it.
func checkWithoutScripts(t *testing.T, folder string) {
	t.Helper()
	site, pages := os.DirFS(folder), map[string]string{}
	require.NoError(t, fs.WalkDir(site, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".html") || name == "404.html" {
			return err
		}
		content, err := fs.ReadFile(site, name)
		pages[name] = string(content)
		return err
	}))
	for _, name := range []string{"bench/DETAILS.html", "sql/index.html", "examples/fastapi-shop/index.html"} {
		require.NotEmpty(t, pages[name], name)
	}
	menu, sidebar := regexp.MustCompile(`(?s)VPNavBarMenu .*?</nav>`), regexp.MustCompile(`(?s)VPSidebar".*?</aside>`)
	onGitHub := regexp.MustCompile(`href="https://github.com/payonce/payonce/blob/main/([^"#]*)\.md`)
	for name, page := range pages {
		language, entry, other, foreign := "en", "Going live", ">中文<", "上线清单"
		if strings.HasSuffix(name, ".zh-CN.html") {
			language, entry, other, foreign = "zh-CN", foreign, ">English<", entry
		}
		require.True(t, strings.Contains(page, `<html lang="`+language+`"`), name)
		require.Equal(t, 1, strings.Count(menu.FindString(page), other), "%s links the other language once", name)
		require.Contains(t, sidebar.FindString(page), entry, name)
		require.NotContains(t, sidebar.FindString(page), foreign, name)
		for _, link := range onGitHub.FindAllStringSubmatch(page, -1) {
			target := regexp.MustCompile(`README$`).ReplaceAllString(link[1], "index") + ".html"
			require.True(t, pages[target] == "", "%s links to GitHub for %s", name, target)
		}
	}
}

// reportError fails the test if the event is an error in Chromium's console.
func reportError(t *testing.T, event any) {
	switch event := event.(type) {
	case *log.EventEntryAdded:
		if event.Entry.Level == log.EntryLevelError {
			t.Errorf("Chromium logged %s: %s", event.Entry.URL, event.Entry.Text)
		}
	case *runtime.EventConsoleAPICalled:
		if event.Type == "error" {
			t.Errorf("a script logged %s", event.Args[0].Value)
		}
	case *runtime.EventExceptionThrown:
		t.Errorf("a script failed: %s %+v", event.ExceptionDetails.Text, event.ExceptionDetails.Exception)
	}
}
