package cli

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// shop is a test fixture. It has a database with an API key, and a provider simulator that sends no webhooks.
type shop struct {
	t         *testing.T
	db        *pgtest.DB
	simulator *pspsim.Simulator
	providers map[string]string
	address   string
}

func newShop(t *testing.T, buyer pspsim.Buyer) *shop {
	t.Helper()
	simulator, provider := psptest.Simulate(t, pspsim.Options{Quiet: true, Buyer: buyer})
	s := &shop{t: t, db: pgtest.New(t), simulator: simulator, providers: psptest.Keys(t).Environment(provider.URL, "https://pay.example")}
	require.NoError(t, apikeys.Store(t.Context(), s.db.Conn(t), "sk_test_shop", "shop", ""))
	return s
}

// runUntilStopped runs the given server function in the background, and returns when the server is ready or has
// failed.
func runUntilStopped(t *testing.T, run func(context.Context, func(_, address string) error) error) (address string, stop func() error, err error) {
	ctx, cancel := context.WithCancel(t.Context())
	ready, ended := make(chan string, 1), make(chan error, 1)
	go func() {
		ended <- run(ctx, func(_, address string) error {
			ready <- address
			return nil
		})
	}()
	stop = sync.OnceValue(func() error {
		cancel()
		return <-ended
	})
	select {
	case address = <-ready:
		t.Cleanup(func() { _ = stop() })
		return address, stop, nil
	case err := <-ended:
		cancel()
		return "", nil, err
	}
}

// serve runs payonce serve in this process, with these flags and the one that a new database requires.
func (s *shop) serve(args ...string) (stop func() error, err error) {
	return s.serveOnly(append([]string{"--number-prefix", "none"}, args...)...)
}

// serveOnly is like serve, but adds no --number-prefix.
func (s *shop) serveOnly(args ...string) (stop func() error, err error) {
	settings := parseServerFlags(s.t, append([]string{"--database-url", s.db.AppURL}, args...)...)
	load, err := settings.newLoader(merchants.Source{Env: lookupIn(s.providers)})
	if err != nil {
		return nil, err
	}
	log := slog.New(slog.NewTextHandler(s.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	s.address, stop, err = runUntilStopped(s.t, func(ctx context.Context, ready func(_, _ string) error) error {
		return settings.serve(ctx, load, log, ready)
	})
	return stop, err
}

// post sends a request and returns the response, or status 0 if there was none. It retries while the server reports
// that it is busy, as a new server may while it opens its database connections.
func (s *shop) post(path, key, body string) (status int, text string) {
	got := apiclient.Client{
		URL: "http://" + s.address, APIKey: "sk_test_shop", HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}},
		Retry: apiclient.Retry{While: apiclient.Response.IsBusy, Times: 29},
	}.Post(s.t.Context(), path, key, body)
	if got.Err != nil {
		return 0, got.Err.Error()
	}
	return got.Status, got.Body
}

func (s *shop) expect(want int, path, key, body string) string {
	s.t.Helper()
	status, text := s.post(path, key, body)
	require.Equal(s.t, want, status, text)
	return text
}

func cardCharge(order string) string {
	return fmt.Sprintf(`{"order_id":%q,"provider":"stripe","payment_method":"pm_card_visa","amount":1000,"currency":"USD"}`, order)
}

func qrCharge(order string) string {
	return fmt.Sprintf(`{"order_id":%q,"provider":"wechat","amount":1000,"currency":"CNY","subject":"Tea"}`, order)
}

func (s *shop) payAsBuyer(order string) {
	s.t.Helper()
	response := httptest.NewRecorder()
	s.simulator.Handler().ServeHTTP(response, httptest.NewRequestWithContext(s.t.Context(), http.MethodPost, "/buyer",
		strings.NewReader(fmt.Sprintf(`{"provider":"wechat","out_trade_no":%q,"action":"pay"}`, order))))
	require.Equal(s.t, http.StatusOK, response.Code, response.Body)
}

func (s *shop) countLedger(kind string) (count int) {
	for _, entry := range s.simulator.Ledger() {
		if entry.Kind == kind {
			count++
		}
	}
	return count
}

const proxyRoutes = "--routes=testdata/routes.yaml"

// proxy runs payonce proxy with these flags in this process, in front of a service that responds 201.
func (s *shop) proxy(args ...string) (stop func() error, err error) {
	upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) }))
	s.t.Cleanup(upstream.Close)
	settings, flags := new(proxySettings), pflag.NewFlagSet("proxy", pflag.ContinueOnError)
	settings.proxyFlags(flags)
	require.NoError(s.t, flags.Parse(append([]string{
		"--listen", "127.0.0.1:0", "--database-url", s.db.AppURL, "--upstream", upstream.URL, proxyRoutes,
	}, args...)))
	s.address, stop, err = runUntilStopped(s.t, func(ctx context.Context, ready func(_, _ string) error) error {
		return settings.proxy(ctx, slog.New(slog.DiscardHandler), ready)
	})
	return stop, err
}
