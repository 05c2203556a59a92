//go:build slow && nightly

package drills

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/relay"
	"github.com/payonce/payonce/internal/testkit/tlstest"
)

// Each provider's HTTP/2 connection goes silent just after it has carried a payment, before the response is sent. The
// shop's goes silent after its first webhook.
func TestSilentConnectionsAreReplaced(t *testing.T) {
	t.Parallel()
	in := install(t)
	in.simulate(pspsim.Options{Keys: psptest.Keys(t), Quiet: true})
	authority := tlstest.NewAuthority(t)
	in.write("root.pem", string(authority.Root()))
	in.set("SSL_CERT_FILE", "root.pem")
	in.set("PAYONCE_OUTBOX_URL", serveHTTP2(t, authority, in.shop.Config.Handler, func() bool { return true }))
	for _, provider := range providers.Names() {
		in.route(provider, serveHTTP2(t, authority, in.providers.Config.Handler, func() bool {
			return in.countLedger(provider, "charge") > 0
		}))
	}
	in.restart()

	began := time.Now()
	var buying sync.WaitGroup
	for _, provider := range providers.Names() {
		buying.Go(func() {
			t.Logf("%s: the silenced charge got %d", provider, in.charge(provider, "cut-"+provider).Status)
			got := in.charge(provider, "next-"+provider)
			assert.Equal(t, http.StatusCreated, got.Status, "%s: %s", provider, got)
			t.Logf("%s took the next charge after %s", provider, time.Since(began).Round(time.Second))
		})
	}
	buying.Wait()
	for _, provider := range providers.Names() {
		await(t, "the retry at "+provider, func() bool { return !in.charge(provider, "cut-"+provider).WantsSameKey() })
		in.awaitConfirmation("cut-" + provider)
		in.awaitConfirmation("next-" + provider)
	}
	in.awaitDeliveries()
	in.requireLedger(2, 0)
}

// HTTP/1.1 has no pings. A silent connection must leave the pool by itself, without costing a request.
func TestSilentHTTP1ConnectionsLeaveThePool(t *testing.T) {
	t.Parallel()
	in := install(t)
	in.simulate(pspsim.Options{Keys: psptest.Keys(t), Quiet: true})
	var hops []*relay.Relay
	reach := func(server *httptest.Server) string {
		hop, err := relay.Start(t.Context(), server.Listener.Addr().String())
		require.NoError(t, err)
		t.Cleanup(hop.Close)
		hops = append(hops, hop)
		return "http://" + hop.Address()
	}
	in.set("PAYONCE_OUTBOX_URL", reach(in.shop))
	for _, provider := range providers.Names() {
		in.route(provider, reach(in.providers))
	}
	in.restart()
	in.sellAtEach("before")
	in.awaitDeliveries()
	for _, hop := range hops {
		hop.Silence()
	}

	time.Sleep(40 * time.Second)
	in.sellAtEach("after")
	in.awaitDeliveries()
	require.NotContains(t, in.server.ReadLog(), "delivery failed")
	in.requireLedger(2, 0)
}

func (in *installation) awaitDeliveries() {
	in.t.Helper()
	await(in.t, "the shop's responses", func() bool {
		return in.db.query("SELECT undelivered FROM payments.backlog()") == "0"
	})
}

// serveHTTP2 returns the URL of an HTTP/2 server. When isDue is first true after a request, its open connections drop
// all data from then on, including that request's response. New connections work.
func serveHTTP2(t *testing.T, authority *tlstest.Authority, next http.Handler, isDue func() bool) string {
	server := httptest.NewUnstartedServer(nil)
	hop, err := relay.Start(t.Context(), server.Listener.Addr().String())
	require.NoError(t, err)
	var silenced atomic.Bool
	t.Cleanup(func() { assert.True(t, silenced.Load()) })
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, 2, r.ProtoMajor)
		response := httptest.NewRecorder()
		if next.ServeHTTP(response, r); isDue() && silenced.CompareAndSwap(false, true) {
			hop.Silence()
		}
		for name, values := range response.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w)
	})
	certificate, err := tls.X509KeyPair(authority.Issue("127.0.0.1"))
	require.NoError(t, err)
	server.EnableHTTP2, server.TLS = true, &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	t.Cleanup(server.Close)
	t.Cleanup(hop.Close)
	return "https://" + hop.Address()
}
