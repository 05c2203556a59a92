package proxy

import (
	"cmp"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRelocate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		upstream, location   string
		status               int
		trusts, deduplicates bool
		want                 string // "" if the location stays
	}{
		{upstream: "http://app:9000", location: "http://app:9000/orders?a=%zz#b", want: "http://proxy/orders?a=%zz#b"},
		{upstream: "http://app:9000", location: "HTTP://APP:9000", status: 303, want: "http://proxy/"},
		{upstream: "http://app:9000", location: "//app:9000/a%2Fb", status: 201, want: "http://proxy/a%2Fb"},
		{upstream: "http://app:80", location: "http://app/orders", want: "http://proxy/orders"},
		{upstream: "http://app", location: "http://app:80/orders", want: "http://proxy/orders"},
		{upstream: "http://[::1]:9000", location: "http://[::1]:9000/orders", want: "http://proxy/orders"},
		{upstream: "http://app:9000", location: "/orders"},
		{upstream: "http://app:9000", location: "http://app:90001/orders"},
		{upstream: "http://app", location: "http://app.example/orders"},
		{upstream: "http://app", location: "http://app@bank.example/orders"},
		{upstream: "http://app", location: "https://bank.example/?return=http://app/orders"},
		{upstream: "http://app", location: "https://app/orders"},

		{upstream: "http://app", location: "http://app/orders", trusts: true, want: "https://shop.example/orders"},
		{upstream: "http://app:81", location: "https://app:81/orders", trusts: true, want: "https://shop.example/orders"},

		{upstream: "http://app/api", location: "http://app/api/orders", want: "http://proxy/orders"},
		{upstream: "http://app/api/", location: "http://app/api/", want: "http://proxy/"},
		{upstream: "http://app/api", location: "http://app/api"},
		{upstream: "http://app/api", location: "http://app/apiary"},
		{upstream: "http://app/api", location: "http://app/api/../login"},

		{upstream: "https://app", location: "https://app/orders", status: 308, want: "http://proxy/orders"},
		{upstream: "https://app", location: "https://app/thanks", status: 303},
		{upstream: "https://app", location: "https://app/orders/1", status: 201},

		{upstream: "http://app/api", location: "http://app/api/orders", deduplicates: true, want: "http://proxy/orders"},
		{upstream: "http://app", location: "http://app/thanks", status: 303, deduplicates: true, want: "http://proxy/thanks"},
		{upstream: "http://app", location: "http://app/v2/orders", deduplicates: true},
	} {
		upstream, err := url.Parse(c.upstream)
		require.NoError(t, err)
		p := &Proxy{upstream: upstream, config: Config{TrustForwarded: c.trusts}, log: slog.New(slog.DiscardHandler)}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://proxy/orders/", nil)
		r.Header = http.Header{"X-Forwarded-Host": {"shop.example, inner"}, "X-Forwarded-Proto": {"https,http"}}
		got := p.relocate(r, &Rule{UpstreamIdempotent: c.deduplicates}, cmp.Or(c.status, 307), c.location)
		require.Equal(t, cmp.Or(c.want, c.location), got, "%+v", c)
	}
}

func TestUntrustedGatewayIsReportedOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		scheme, host, location string
		trusts                 bool
		warnings               int
	}{
		{scheme: "https", warnings: 1},
		{host: "shop.example", warnings: 1},
		{scheme: "https", host: "shop.example", trusts: true},
		{scheme: "https", location: "https://bank.example/"},
		{scheme: "http", host: "PROXY:80"},
		{},
	} {
		var log strings.Builder
		p := &Proxy{
			upstream: &url.URL{Scheme: "http", Host: "app"}, config: Config{TrustForwarded: c.trusts},
			log: slog.New(slog.NewTextHandler(&log, nil)),
		}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://proxy/checkout", nil)
		r.Header = http.Header{"X-Forwarded-Host": {c.host}, "X-Forwarded-Proto": {c.scheme}}
		for range 2 {
			p.relocate(r, &Rule{}, http.StatusSeeOther, cmp.Or(c.location, "http://app/thanks"))
		}
		require.Equal(t, c.warnings, strings.Count(log.String(), "docs/proxy.md#behind-a-gateway"), "%+v", c)
	}
}
