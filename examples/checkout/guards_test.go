//go:build slow

package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func key(text string) http.Header { return http.Header{"Idempotency-Key": {text}} }

// Whatever the browser sends, it cannot choose the price or another visitor's order.
func TestPriceAndOrderAreTheShops(t *testing.T) {
	t.Parallel()
	s := open(t)
	ann, bob := s.visitor(), s.visitor()
	var links []string
	for _, v := range []visitor{ann, bob} { // both with the same key
		status, body := v.send(http.MethodPost, s.shop+"/pay", key("k"), "way=alipay", "amount=1", "order_id=TEA1")
		require.Equal(t, http.StatusOK, status, body)
		var answer told
		require.NoError(t, json.Unmarshal([]byte(body), &answer))
		links = append(links, answer.Link)
	}
	s.press(links[0], "pay")
	require.Equal(t, int64(5800), s.simulator.Ledger()[0].Amount)
	require.Eventually(t, func() bool { return ann.look().State == "shipped" }, patience, tick)
	require.Empty(t, bob.look().State, "Bob has not paid")
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	s := open(t)
	v := s.visitor()
	for name, refused := range map[string]struct {
		header http.Header
		form   string
		status int
	}{
		"no key, as without JavaScript": {nil, "way=alipay", http.StatusBadRequest},
		"another way":                   {key("k"), "way=cash", http.StatusBadRequest},
		"another site's page":           {http.Header{"Idempotency-Key": {"k"}, "Sec-Fetch-Site": {"cross-site"}}, "way=alipay", http.StatusForbidden},
	} {
		status, body := v.send(http.MethodPost, s.shop+"/pay", refused.header, refused.form)
		require.Equal(t, refused.status, status, "%s: %s", name, body)
	}
	stranger := visitor{street: s} // without a cookie
	status, _ := stranger.send(http.MethodPost, s.shop+"/pay", key("k"), "way=alipay")
	require.Equal(t, http.StatusBadRequest, status)
	status, body := stranger.send(http.MethodPost, s.shop+"/", http.Header{"Sec-Fetch-Site": {"cross-site"}})
	require.Equal(t, http.StatusOK, status, "a provider leads the buyer back")
	require.Contains(t, body, "<main")
	require.Empty(t, s.simulator.Requests())
}

// If payonce does not respond, or a load balancer sends an error in its place, the shop responds 503,
// which makes the page retry.
func TestPayonceAway(t *testing.T) {
	t.Parallel()
	balancer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7")
		http.Error(w, "<html>no upstream</html>", http.StatusBadGateway)
	}))
	for range 2 {
		opened := httptest.NewServer(newShop(t, balancer.URL, pgtest.Empty(t).URL).handler())
		v := (&street{t: t, shop: opened.URL}).visitor()
		for _, path := range []string{"/pay", "/order"} {
			status, _ := v.send(map[string]string{"/pay": http.MethodPost, "/order": http.MethodGet}[path], opened.URL+path, key("k"), "way=alipay")
			require.Equal(t, http.StatusServiceUnavailable, status, path)
		}
		opened.Close()
		balancer.Close() // the second request gets no response at all
	}
}
