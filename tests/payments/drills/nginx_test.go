//go:build slow && nightly

package drills

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/tlstest"
)

func TestPrintedNginxBlock(t *testing.T) {
	t.Parallel()
	in := install(t)
	in.enableConsole()
	in.export(readBlocks(t, "operations.md", "Reverse proxy", "sh")[0])
	in.restart()
	connectFrom := startNginx(t, in)
	const public, ann, bob, outsider = "https://pay.example", "127.0.0.2", "127.0.0.3", "127.0.0.9"

	in.api.URL, in.api.HTTP = public, &http.Client{Transport: connectFrom(outsider)}
	in.sell("stripe", "INV/2027/1")
	require.Contains(t, in.api.Get(t.Context(), "/v1/orders/INV%2F2027%2F1").Body, `"status":"paid"`)
	require.Equal(t, "notification_invalid", in.api.Post(t.Context(), "/webhooks/stripe", "", "{}").Code)
	for path, status := range map[string]int{
		"/readyz": http.StatusOK, "/metrics": http.StatusNotFound, "/console/login": http.StatusForbidden,
	} {
		require.Equal(t, status, in.api.Get(t.Context(), path).Status, path)
	}

	mistyping := newBrowser(t, public, connectFrom(bob))
	await(t, "the limit on wrong passwords", func() bool {
		return logIn(t, mistyping, "wrong").Status == http.StatusTooManyRequests
	})
	colleague := newBrowser(t, public, connectFrom(ann))
	got := logIn(t, colleague, in.read("console-password.txt"))
	require.Equal(t, http.StatusSeeOther, got.Status, got)
	require.Contains(t, got.Header.Get("Set-Cookie"), "; Secure")
	require.Contains(t, colleague.Get(t.Context(), "/console/order?id=INV%2F2027%2F1").Body, "<h1>Order INV/2027/1</h1>")
	requireLargeUpload(t, colleague)
	require.Contains(t, in.read("access.log"), "/v1/charges")
	require.NotContains(t, in.read("access.log"), "/console")
}

// requireLargeUpload imports a statement of 1.5 MB. By default, nginx refuses a body above 1 MiB.
func requireLargeUpload(t *testing.T, browser apiclient.Client) {
	const path = "/console/statements?month=2025-11"
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	require.NoError(t, form.WriteField("form_token", readFormToken(t, browser, path)))
	file, err := form.CreateFormFile("file", "report.csv")
	require.NoError(t, err)
	report := "balance_transaction_id,created,currency,gross,fee,reporting_category,payment_intent_id,description\n"
	for line := range 1500 {
		report += fmt.Sprintf("txn_%d,2025-11-18 09:20:11,usd,-1.00,0.00,fee,,%s\n", line, strings.Repeat("x", 960))
	}
	require.Greater(t, len(report), 1_500_000)
	_, err = io.WriteString(file, report)
	require.NoError(t, errors.Join(err, form.Close()))

	browser.Header = http.Header{"Content-Type": {form.FormDataContentType()}}
	got := browser.Post(t.Context(), "/console/statements", "", body.String())
	require.Equal(t, http.StatusSeeOther, got.Status, got)
	require.Contains(t, browser.Get(t.Context(), path).Body, "US$1,500.00", "the sum of all lines")
}

// startNginx runs the manual's block, with 127.0.0.0/30 as the staff's network. The returned function makes a transport
// that connects to this nginx from a loopback address.
func startNginx(t *testing.T, in *installation) func(source string) http.RoundTripper {
	listen, err := freeport.Address(t.Context())
	require.NoError(t, err)
	authority := tlstest.NewAuthority(t)
	certificate, key := authority.Issue("pay.example")
	in.write("tls.crt", string(certificate))
	in.write("tls.key", string(key))
	block := strings.NewReplacer(
		"listen 443", "listen "+listen, "/etc/payonce/tls", in.folder, "127.0.0.1:8080", in.server.Address(),
		"10.0.0.0/8", "127.0.0.0/30",
	).Replace(readBlocks(t, "operations.md", "Reverse proxy", "nginx")[0])
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		block += fmt.Sprintf("%s_temp_path %s;\n", kind, kind)
	}
	in.write("nginx.conf", "daemon off; master_process off; pid nginx.pid; events {}\n"+
		"http {\naccess_log access.log;\n"+block+"}")
	nginx := &process.Server{
		Command: []string{"/usr/sbin/nginx", "-p", in.folder, "-c", "nginx.conf", "-e", "stderr"},
		Listen:  listen, StartTimeout: patience, LogFile: filepath.Join(in.folder, "nginx.log"), Env: os.Environ(),
	}
	require.NoError(t, nginx.Start(t.Context()))
	t.Cleanup(nginx.Kill)
	return func(source string) http.RoundTripper {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
		return &http.Transport{
			TLSClientConfig: authority.Client("pay.example"),
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return dialer.DialContext(ctx, network, listen)
			},
		}
	}
}
