package proxy

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRelocate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		upstream, location string
		status             int
		deduplicates       bool
		want               string // "" if the location stays
	}{
		{upstream: "http://app:9000", location: "http://app:9000/orders?a=%zz#b", want: "/orders?a=%zz#b"},
		{upstream: "http://app:9000", location: "HTTP://APP:9000", status: 303, want: "/"},
		{upstream: "http://app:9000", location: "//app:9000/a%2Fb", status: 201, want: "/a%2Fb"},
		{upstream: "http://app:80", location: "http://app/orders", want: "/orders"},
		{upstream: "http://app", location: "http://app:80/orders", want: "/orders"},
		{upstream: "http://[::1]:9000", location: "http://[::1]:9000/orders", want: "/orders"},
		{upstream: "http://app:9000", location: "/orders"},
		{upstream: "http://app:9000", location: "http://app:90001/orders"},
		{upstream: "http://app", location: "http://app.example/orders"},
		{upstream: "http://app", location: "http://app@bank.example/orders"},
		{upstream: "http://app", location: "https://bank.example/?return=http://app/orders"},
		{upstream: "http://app", location: "https://app/orders", want: "/orders"},
		{upstream: "http://app:81", location: "https://app:81/orders", want: "/orders"},

		{upstream: "http://app", location: "http://proxy:80/orders", want: "/orders"},
		{upstream: "http://app", location: "https://proxy/orders"},

		{upstream: "http://app", location: "http://app//bank.example", want: "/.//bank.example"},
		{upstream: "http://app", location: `http://proxy/\bank.example`, want: `/./\bank.example`},
		{upstream: "http://app/api", location: "http://app/api/\t/bank.example", want: "/./\t/bank.example"},

		{upstream: "http://app/api", location: "http://app/api/orders", want: "/orders"},
		{upstream: "http://app/api/", location: "http://app/api/", want: "/"},
		{upstream: "http://app/api", location: "http://app/api"},
		{upstream: "http://app/api", location: "http://app/apiary"},
		{upstream: "http://app/api", location: "http://app/api/../login"},

		{upstream: "https://app", location: "https://app/orders", status: 308, want: "/orders"},
		{upstream: "https://app", location: "https://app/thanks", status: 303},
		{upstream: "https://app", location: "https://app/orders/1", status: 201},

		{upstream: "http://app/api", location: "http://app/api/orders", deduplicates: true, want: "/orders"},
		{upstream: "http://app", location: "http://app/thanks", status: 303, deduplicates: true, want: "/thanks"},
		{upstream: "http://app", location: "http://app/v2/orders", deduplicates: true},
	} {
		upstream, err := url.Parse(c.upstream)
		require.NoError(t, err)
		p := &Proxy{upstream: upstream}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://PROXY/orders/", nil)
		got := p.relocate(r, &Rule{UpstreamIdempotent: c.deduplicates}, cmp.Or(c.status, 307), c.location)
		require.Equal(t, cmp.Or(c.want, c.location), got, "%+v", c)
	}
}
