//go:build slow

package main

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/payments/reconciler"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const apiKey = "sk_test_checkout"

// simulatorKeys are made once: RSA keys take their time.
var simulatorKeys = sync.OnceValues(pspsim.NewKeys)

// street is a shop with payonce and the providers behind it, where buyers pay when
// they are told to.
type street struct {
	t         *testing.T
	shop      string
	simulator *pspsim.Simulator
	db        *pgx.Conn
	reconcile *reconciler.Reconciler

	mu   sync.Mutex
	keys []string // of the attempts to pay that reached the shop
}

func open(t *testing.T) *street {
	t.Helper()
	db := pgtest.New(t)
	keys, err := simulatorKeys()
	require.NoError(t, err)

	web := httptest.NewUnstartedServer(nil)
	address := "http://" + web.Listener.Addr().String()
	s := &street{t: t, simulator: pspsim.New(pspsim.Options{Keys: keys, NotifyURL: address, Buyer: pspsim.BuyerWaits}), db: db.Conn(t)}
	require.NoError(t, apikeys.Store(t.Context(), s.db, apiKey, "shop", ""))
	providersAt := httptest.NewServer(s.simulator.Handler())
	t.Cleanup(func() {
		s.simulator.Close()
		providersAt.Close()
	})
	all, err := providers.Configured(keys.Configure(providersAt.URL, address), nil)
	require.NoError(t, err)
	served, _ := servertest.New(t, db.AppURL, all, server.DefaultConfig(), slog.New(slog.DiscardHandler))
	s.reconcile, web.Config.Handler = served.Reconciler, served.API
	web.Start()
	t.Cleanup(web.Close)

	handler := shop{newClient(address, apiKey), card{"pk_test_1", providersAt.URL + "/stripe.js"}}.handler()
	opened := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/pay" {
			s.mu.Lock()
			s.keys = append(s.keys, r.Header.Get("Idempotency-Key"))
			s.mu.Unlock()
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(opened.Close)
	s.shop = opened.URL
	return s
}

// attempts are the keys with which the shop was asked to take money.
func (s *street) attempts() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string{}, s.keys...)
}

// charged is the money that moved: the provider and the order of each charge.
func (s *street) charged() []string {
	var moved []string
	for _, entry := range s.simulator.Ledger() {
		moved = append(moved, entry.Provider+" "+entry.Kind)
	}
	return moved
}

// weekLater lets a week pass at the providers, and payonce ask them about what is open.
func (s *street) weekLater() {
	s.t.Helper()
	answer := httptest.NewRecorder()
	s.simulator.Handler().ServeHTTP(answer, httptest.NewRequestWithContext(s.t.Context(), http.MethodPost, "/clock", strings.NewReader(`{"pass":"169h"}`)))
	require.Equal(s.t, http.StatusOK, answer.Code, answer.Body)
	_, err := s.db.Exec(s.t.Context(), "UPDATE payments.movements SET due_at = now() WHERE due_at IS NOT NULL")
	require.NoError(s.t, err)
	_, err = s.reconcile.Once(s.t.Context())
	require.NoError(s.t, err)
}

// press is a button on a page of the wallet or the bank.
func (s *street) press(page, button string) {
	s.t.Helper()
	v := visitor{street: s}
	status, body := v.send(http.MethodPost, page, nil, "do="+button)
	require.Equal(s.t, http.StatusOK, status, body)
}

// visitor is somebody who speaks with the shop without its page.
type visitor struct {
	*street
	client http.Client
}

func (s *street) visitor() visitor {
	jar, err := cookiejar.New(nil)
	require.NoError(s.t, err)
	v := visitor{s, http.Client{Jar: jar}}
	status, _ := v.send(http.MethodGet, s.shop, nil)
	require.Equal(s.t, http.StatusOK, status)
	return v
}

func (v visitor) send(method, address string, header http.Header, form ...string) (status int, body string) {
	v.t.Helper()
	request, err := http.NewRequestWithContext(v.t.Context(), method, address, strings.NewReader(strings.Join(form, "&")))
	require.NoError(v.t, err)
	for name := range header {
		request.Header.Set(name, header.Get(name))
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := v.client.Do(request)
	require.NoError(v.t, err)
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	require.NoError(v.t, err)
	return response.StatusCode, string(text)
}
