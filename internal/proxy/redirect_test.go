package proxy_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// newRedirectingShop serves POST /orders behind a proxy. Like FastAPI, it redirects /orders/ there, at the request's
// Host. The header X-Status chooses the status of a new order, and X-Location its Location, where HOST is that Host
// and FORWARDED is the origin in the X-Forwarded headers.
func newRedirectingShop(t *testing.T, routes string) (*setup, *atomic.Int32) {
	s, orders := newService(t), new(atomic.Int32)
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/orders/" {
			w.Header().Set("Location", "http://"+r.Host+strings.Replace(r.RequestURI, "/orders/", "/orders", 1))
			w.WriteHeader(http.StatusTemporaryRedirect)
			return
		}
		status, err := strconv.Atoi(r.Header.Get("X-Status"))
		if err != nil {
			status = http.StatusCreated
		}
		if location := r.Header.Get("X-Location"); location != "" {
			forwarded := r.Header.Get("X-Forwarded-Proto") + "://" + r.Header.Get("X-Forwarded-Host")
			hosts := strings.NewReplacer("HOST", r.Host, "FORWARDED", forwarded)
			w.Header().Set("Location", hosts.Replace(location))
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, fmt.Sprint("order ", orders.Add(1)))
	}))
	t.Cleanup(shop.Close)
	s.serve(shop.URL, routes, slog.New(slog.DiscardHandler))
	return s, orders
}

// order sends a request with a key, and summarizes its response.
func (s *setup) order(key, path, body string, status int) string {
	s.t.Helper()
	got, err := s.send(s.t.Context(), key, http.MethodPost, path, body, http.Header{
		"Idempotency-Key": {key}, "Authorization": {"alice"}, "X-Status": {strconv.Itoa(status)},
	})
	require.NoError(s.t, err)
	summary := fmt.Sprint(got.status, " ", got.code(), got.header.Get("Location"), got.header.Get("Idempotency-Replayed"))
	return strings.TrimSpace(summary)
}

func TestRedirectedClientStaysBehindTheGuard(t *testing.T) {
	t.Parallel()
	for _, routes := range []string{"{}", "preserve_host: true", "defaults: {upstream_idempotent: true}"} {
		t.Run(routes, func(t *testing.T) {
			t.Parallel()
			s, orders := newRedirectingShop(t, routes)
			s.client.CheckRedirect = nil
			require.Equal(t, "201", s.order("k", "/orders/?cart=1", "one", 201))
			require.Equal(t, "201 true", s.order("k", "/orders/?cart=1", "one", 201))
			require.Equal(t, "422 key_reused", s.order("k", "/orders/?cart=1", "two", 201))
			require.Equal(t, "422 key_reused", s.order("k", "/orders/?cart=2", "one", 201))
			require.Equal(t, "422 key_reused", s.order("k", "/refunds/?cart=1", "one", 201))
			require.EqualValues(t, 1, orders.Load())
		})
	}
}

func TestOnlyASlashRedirectReleasesTheKey(t *testing.T) {
	t.Parallel()
	s, orders := newRedirectingShop(t, `routes:
  - {path: /moved, ends: {"307": release}}
  - {path: /kept, ends: {"307": store}}`)
	for i, c := range []struct {
		path, location string
		status, runs   int
	}{
		{"/pay", "/pay/", 307, 2},
		{"/pay", "pay/", 308, 2},
		{"/pay/?a=b|c", "http://HOST/pay?a=b%7Cc", 307, 2},
		{"/p%61y", "FORWARDED/pay/", 308, 2},
		{"/pay", "/receipt", 307, 1},
		{"/pay", "/receipt", 308, 1},
		{"/pay", "/pay", 307, 1},
		{"/pay", "", 307, 1},
		{"/pay", "/pay/?paid=1", 307, 1},
		{"/pay", "https://bank.example/pay/", 307, 1},
		{"/pay", "/pay/", 303, 1},
		{"/moved", "/pay", 307, 2},
		{"/kept", "/kept/", 307, 1},
	} {
		key := strconv.Itoa(i)
		for range 2 {
			got, err := s.send(t.Context(), key, http.MethodPost, c.path, "one", http.Header{
				"Idempotency-Key": {key}, "Authorization": {"alice"},
				"X-Status": {strconv.Itoa(c.status)}, "X-Location": {c.location},
			})
			require.NoError(t, err)
			require.Equal(t, c.status, got.status, c)
			require.Equal(t, c.location == "", got.header.Get("Location") == "", c)
		}
		require.EqualValues(t, c.runs, orders.Swap(0), c)
	}
}

func TestRetryIsLedToItsStoredPath(t *testing.T) {
	t.Parallel()
	s, orders := newRedirectingShop(t, "{}")
	long := "/" + strings.Repeat("a", 3000)
	cases := []struct {
		first, retry string
		status       int
		want         string
	}{
		{"/pay", "/pay/", 201, "307 /pay"},
		{"/pay/?a=%2F", "/pay?a=%2F", 402, "307 /pay/?a=%2F"},
		{"/pay", "/pay/", 502, "307 /pay"}, // in doubt
		{long, long + "/", 201, "307 " + long},
		{"/pay", "/pay/", 301, "422 key_reused"},
		{"/pay", "/pay/", 404, "422 key_reused"},
		{"/pay", "/Pay/", 201, "422 key_reused"},
		{"//shop.example", "//shop.example/", 201, "422 key_reused"},
	}
	for i, c := range cases {
		s.order(strconv.Itoa(i), c.first, "one", c.status)
		require.Equal(t, c.want, s.order(strconv.Itoa(i), c.retry, "one", 201), i)
	}
	require.Equal(t, "409 outcome_unknown", s.order("2", "/pay", "one", 201))
	require.EqualValues(t, len(cases), orders.Load())
}

func TestRoleWithoutInspectKeepsItsMismatch(t *testing.T) {
	t.Parallel()
	s := &setup{t: t, db: pgtest.Unused(t), client: newClient(t), upstream: newUpstream(t)}
	s.serve(s.upstream.server.URL, "{}", slog.New(slog.DiscardHandler))
	pgtest.RunScript(t, s.db.Conn(t), "REVOKE ALL ON FUNCTION guard.inspect FROM payonce_app")
	require.Equal(t, "418", s.order("k", "/pay", "one", 201))
	require.Equal(t, "422 key_reused", s.order("k", "/pay/", "one", 201))
}

func TestLocationIsRewrittenWhenSent(t *testing.T) {
	t.Parallel()
	s := newSetup(t, "")
	original := s.upstream.server.URL + "/orders/1"
	created := reaction{raw: http11(201, "Location: "+original+"\r\nContent-Location: "+original+"\r\n", "")}
	s.upstream.plan("k", []reaction{created, created})
	// The second request is a replay, and the third is unguarded.
	for _, method := range []string{http.MethodPost, http.MethodPost, http.MethodGet} {
		got, err := s.send(t.Context(), "k", method, "/orders", "", http.Header{
			"Idempotency-Key": {"k"}, "Authorization": {"alice"},
		})
		require.NoError(t, err)
		require.Equal(t, "/orders/1", got.header.Get("Location"))
		require.Equal(t, "/orders/1", got.header.Get("Content-Location"))
	}
	var stored string
	const query = "SELECT response_headers ->> 'Location' FROM guard.idempotency_keys WHERE key = 'k'"
	require.NoError(t, s.owner.QueryRow(t.Context(), query).Scan(&stored))
	require.Equal(t, original, stored)
}
