//go:build slow

package drills

import (
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
)

// enableConsole gives the server the console's settings of docs/deploy.md.
func (in *installation) enableConsole() {
	in.export(readBlocks(in.t, "deploy.md", "Without containers", "sh")[0])
}

// export runs commands, and adds the console's variables that they export to payonce.env.
func (in *installation) export(script string) {
	in.run(script + "env | grep ^PAYONCE_CONSOLE >>payonce.env")
}

// newBrowser returns a client that keeps cookies, and follows no redirect.
func newBrowser(t *testing.T, address string, transport http.RoundTripper) apiclient.Client {
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	return apiclient.Client{URL: address, Header: apiclient.Form, HTTP: &http.Client{
		Jar: jar, Transport: transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

func readFormToken(t *testing.T, browser apiclient.Client, path string) string {
	t.Helper()
	page := browser.Get(t.Context(), path)
	token := regexp.MustCompile(`name="form_token" value="([^"]*)"`).FindStringSubmatch(page.Body)
	require.NotNil(t, token, page)
	return token[1]
}

func logIn(t *testing.T, browser apiclient.Client, password string) apiclient.Response {
	t.Helper()
	token := readFormToken(t, browser, "/console/login")
	form := url.Values{"form_token": {token}, "name": {"Ann"}, "password": {password}}
	return browser.Post(t.Context(), "/console/login", "", form.Encode())
}
