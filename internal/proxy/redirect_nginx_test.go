//go:build slow

package proxy_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	rigprocess "github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/tlstest"
)

const publicOrigin = "https://shop.example"

func TestRedirectsBehindNginx(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/proxy.md")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?s)```nginx\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	require.Len(t, blocks, 2)
	withLocation := func(location string) string {
		return regexp.MustCompile(`(?s)location / \{.*?\}`).ReplaceAllLiteralString(blocks[0][1], location)
	}
	passesHost := withLocation(`location / { proxy_pass http://127.0.0.1:8080; proxy_set_header Host $host; }`)
	for name, c := range map[string]struct{ routes, server, mount string }{
		"plain":         {"{}", withLocation(`location / { proxy_pass http://127.0.0.1:8080; }`), ""},
		"passes Host":   {"{}", passesHost, ""},
		"preserve_host": {"preserve_host: true", passesHost, ""},
		"proxy_redirect off": {"{}", withLocation(`location / { proxy_pass http://127.0.0.1:8080;
			proxy_redirect off; }`), ""},
		"a variable":         {"{}", withLocation(`location / { set $to 127.0.0.1:8080; proxy_pass http://$to; }`), ""},
		"printed":            {"trust_forwarded: true", blocks[0][1], ""},
		"printed, untrusted": {"{}", blocks[0][1], ""},
		"under a path":       {"{}", withLocation(blocks[1][1]), "/shop"},
		"under a path, trusted": {"trust_forwarded: true", withLocation(`location /shop/ {
			proxy_pass http://127.0.0.1:8080/; proxy_set_header X-Forwarded-Proto $scheme;
			proxy_set_header X-Forwarded-Host ""; proxy_redirect https://127.0.0.1:8080/ https://$http_host/shop/;
			proxy_redirect ~^/(?!/|shop/)(.*) https://$http_host/shop/$1; }`), "/shop"},
		"own rule": {"{}", withLocation(`location / { proxy_pass http://127.0.0.1:8080;
			proxy_redirect http://127.0.0.1:8080/ https://shop.example/; }`), ""},
		"own rule with the client's Host": {"{}", withLocation(`location / { proxy_pass http://127.0.0.1:8080;
			proxy_set_header Host $host; proxy_redirect http://shop.example/ https://shop.example/; }`), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, orders := newRedirectingShop(t, c.routes)
			s.putBehindNginx(c.server)
			s.url += c.mount

			// The service redirects the first request, and the proxy itself redirects the retry.
			s.client.CheckRedirect = func(next *http.Request, _ []*http.Request) error {
				require.Equal(t, s.url+"/orders?cart=1", next.URL.String())
				return nil
			}
			require.Equal(t, "201", s.order("k", "/orders/?cart=1", "one", 201))
			require.Equal(t, "201 true", s.order("k", "/orders/?cart=1", "one", 201))
			require.EqualValues(t, 1, orders.Load())

			s.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
			for given, want := range map[string]string{
				"http://HOST/thanks?a=%2F": s.url + "/thanks?a=%2F", "/thanks": s.url + "/thanks",
				c.mount + "/known": s.url + "/known", publicOrigin + "/help": publicOrigin + "/help",
				"//bank.example/pay": "https://bank.example/pay", "FORWARDED/done": s.url + "/done",
			} {
				for range 2 { // The second response is a replay.
					got, err := s.send(t.Context(), "", http.MethodPost, "/checkout", "", http.Header{
						"Idempotency-Key": {fmt.Sprintf("%x", given)}, "Authorization": {"alice"},
						"X-Status": {"303"}, "X-Location": {given}, "X-Forwarded-Host": {"forged.example"},
					})
					require.NoError(t, err)
					require.Equal(t, want, resolveLocation(t, got.header.Get("Location")), given)
				}
			}
			require.EqualValues(t, 7, orders.Load())
		})
	}
}

func resolveLocation(t *testing.T, location string) string {
	base, err := url.Parse(publicOrigin)
	require.NoError(t, err)
	resolved, err := base.Parse(location)
	require.NoError(t, err)
	return resolved.String()
}

// putBehindNginx runs a server block, and makes the client reach it as publicOrigin.
func (s *setup) putBehindNginx(server string) {
	t, dir := s.t, s.t.TempDir()
	listen, err := freeport.Address(t.Context())
	require.NoError(t, err)
	server = strings.NewReplacer("listen 443", "listen "+listen, "/etc/payonce/tls", dir, "127.0.0.1:8080", s.address).
		Replace(server)
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		server += fmt.Sprintf("%s_temp_path %s;\n", kind, kind)
	}
	config := "daemon off; master_process off; pid nginx.pid; events {}\nhttp {\naccess_log off;\n" + server + "}"
	authority := tlstest.NewAuthority(t)
	certificate, key := authority.Issue("shop.example")
	for name, content := range map[string][]byte{"tls.crt": certificate, "tls.key": key, "nginx.conf": []byte(config)} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	nginx := &rigprocess.Server{
		Command: []string{"/usr/sbin/nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr"},
		Listen:  listen, StartTimeout: patience, LogFile: filepath.Join(dir, "nginx.log"), Env: os.Environ(),
	}
	require.NoError(t, nginx.Start(t.Context()))
	t.Cleanup(nginx.Kill)
	s.url, s.client.Transport = publicOrigin, &http.Transport{
		TLSClientConfig: authority.Client("shop.example"), DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, listen)
		},
	}
}
