package cli

import (
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

const replacedAccount = "these credentials do not show the charge"

// serveOverTLS returns a base URL of the simulated Stripe that a live key may have.
func (s *shop) serveOverTLS() string {
	simulator := httptest.NewTLSServer(s.simulator.Handler())
	s.t.Cleanup(simulator.Close)
	return simulator.URL + "/stripe"
}

func TestAnAccountWithChargesCannotBeReplaced(t *testing.T) {
	t.Parallel()
	for variable, test := range map[string]struct{ other, charge string }{
		"PAYONCE_ALIPAY_APP_ID":     {"9021000000000009", strings.Replace(qrCharge("order1"), "wechat", "alipay", 1)},
		"PAYONCE_WECHAT_MCH_ID":     {"1900000009", qrCharge("order1")},
		"PAYONCE_2C2P_MERCHANT_ID":  {"JT09", strings.Replace(qrCharge("order1"), "wechat", "2c2p", 1)},
		"PAYONCE_STRIPE_SECRET_KEY": {"sk_live_other", cardCharge("order1")},
	} {
		t.Run(variable, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, pspsim.BuyerWaits)
			right, other, removed := s.providers, maps.Clone(s.providers), maps.Clone(s.providers)
			other[variable], removed[variable] = test.other, ""
			other["PAYONCE_STRIPE_BASE_URL"] = s.serveOverTLS()
			serve := func(s *shop, providers map[string]string, prefix string) error {
				s.providers = providers
				stop, err := s.serveOnly("--number-prefix", prefix)
				if err == nil {
					err = stop()
				}
				return err
			}
			require.NoError(t, serve(s, other, "a"))
			s.providers = right
			stop := s.mustServe()
			s.expect(http.StatusCreated, "/v1/charges", "1", test.charge)
			require.NoError(t, stop())
			require.ErrorContains(t, serve(s, other, "a"), replacedAccount)

			require.NoError(t, serve(s, removed, "a"))
			require.ErrorContains(t, serve(s, other, "a"), replacedAccount, "the provider was added again")

			run(t, s.db.Conn(t), "UPDATE payments.installation SET policy = policy - 'account_ids'")
			require.NoError(t, serve(s, right, "a"))
			require.ErrorContains(t, serve(s, other, "a"), replacedAccount, "an upgraded database has learned it")

			run(t, s.db.Conn(t), "SELECT payments.detach_copy()")
			require.NoError(t, serve(s, other, "b"))
		})
	}
}

func TestAnAccountWithOnlyFailedChargesCanBeReplaced(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	right := maps.Clone(s.providers)
	s.providers["PAYONCE_WECHAT_MCH_ID"] = "1900000009"
	stop := s.mustServe("--number-prefix", "none")
	s.post("/v1/charges", "1", qrCharge("order1"))
	require.NoError(t, stop())
	require.Equal(t, "failed", one(t, s.db.Conn(t), "SELECT status::text FROM payments.movements"))
	s.providers = right
	s.mustServe()
}

func TestCommandsRefuseAReplacedAccount(t *testing.T) {
	s := newShop(t, pspsim.BuyerWaits)
	s.mustServe("--number-prefix", "none")
	s.showCode("wechat", "order1")
	for name, value := range s.providers {
		t.Setenv(name, value)
	}
	t.Setenv("PAYONCE_WECHAT_MCH_ID", "1900000009")
	for _, line := range []string{"reconcile", "statement", "doctor --ask-providers"} {
		text, code := command(t, "", append(strings.Fields(line), "--database-url", s.db.URL)...)
		require.Equal(t, exitFailed, code, text)
		require.Contains(t, text,
			`the wechat account of the environment has changed from "1900000001" to "1900000009": `+replacedAccount)
	}
}

func TestAReloadRefusesAReplacedAccount(t *testing.T) {
	t.Parallel()
	s, file := newShop(t, pspsim.BuyerAtOnce), filepath.Join(t.TempDir(), "merchants.yaml")
	load := func(key, address string) merchants.Set {
		require.NoError(t, os.WriteFile(file, fmt.Appendf(nil,
			"merchants: {shop: {providers: {stripe: {secret_key: %s, webhook_secret: whsec_a, base_url: %q}}}}",
			key, address), 0o600))
		set, err := merchants.Source{Path: file, Env: lookupIn(nil)}.Load()
		require.NoError(t, err)
		return set
	}
	address := s.providers["PAYONCE_STRIPE_BASE_URL"]
	live, test := load("sk_live_a", s.serveOverTLS()), load(s.providers["PAYONCE_STRIPE_SECRET_KEY"], address)
	pool, err := server.OpenPool(t.Context(), s.db.AppURL, server.DefaultConfig())
	require.NoError(t, err)
	defer pool.Close()
	served, err := server.New(t.Context(), pool, live, server.DefaultConfig(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer served.Service.Halt()

	require.NoError(t, served.Reload(t.Context(), test, live))
	got := servertest.NewClient(served.API, "sk_test_shop").Post(t.Context(), "/v1/charges", "1", cardCharge("order1"))
	require.Equal(t, http.StatusCreated, got.Status, got.Body)
	err = served.Reload(t.Context(), live, test)
	require.ErrorContains(t, err, `the stripe account of merchant "shop" has changed`)
	require.ErrorContains(t, err, replacedAccount)
	require.NoError(t, served.Reload(t.Context(), load(rotatedKey, s.acceptRotatedKey().URL+"/stripe"), test))
}

const rotatedKey = "sk_test_rotated"

// acceptRotatedKey serves the shop's simulator at an address where rotatedKey opens the same Stripe account.
func (s *shop) acceptRotatedKey() *httptest.Server {
	key, simulator := psptest.Keys(s.t).StripeSecretKey, s.simulator.Handler()
	account := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Authorization", strings.Replace(r.Header.Get("Authorization"), rotatedKey, key, 1))
		simulator.ServeHTTP(w, r)
	}))
	s.t.Cleanup(account.Close)
	return account
}

// openOtherStripeAccount returns the shop's settings with a valid key of a new Stripe account in the same mode.
func (s *shop) openOtherStripeAccount() map[string]string {
	keys := psptest.OtherKeys(s.t)
	_, account := psptest.Simulate(s.t, pspsim.Options{Quiet: true, Keys: keys})
	return s.withStripe(keys.StripeSecretKey, account)
}

func (s *shop) withStripe(key string, account *httptest.Server) map[string]string {
	providers := maps.Clone(s.providers)
	providers["PAYONCE_STRIPE_SECRET_KEY"], providers["PAYONCE_STRIPE_BASE_URL"] = key, account.URL+"/stripe"
	return providers
}

func (s *shop) startAndStop(providers map[string]string) error {
	s.providers = providers
	stop, err := s.serve()
	if err != nil {
		return err
	}
	return stop()
}

func TestANewStripeKeyMustShowTheLatestCharge(t *testing.T) {
	t.Parallel()
	const page = `{"order_id":"order1","provider":"stripe","method":"checkout","amount":1000,"currency":"USD",
		"subject":"Tea","return_url":"https://shop.example/thanks"}`
	for name, test := range map[string]struct {
		charge, age string
		paidLater   bool
	}{
		"a card":                        {cardCharge("order1"), "0", false},
		"a card of yesterday":           {cardCharge("order1"), "1 day", false},
		"a card of last year":           {cardCharge("order1"), "1 year", false},
		"an open page":                  {page, "0", false},
		"a page paid while no one runs": {page, "0", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, pspsim.BuyerWaits)
			stop := s.mustServe("--number-prefix", "none")
			s.expect(http.StatusCreated, "/v1/charges", "1", test.charge)
			require.NoError(t, stop())
			run(t, s.db.Conn(t), "UPDATE payments.movements SET created_at = created_at - interval '"+test.age+"'")
			account := s.acceptRotatedKey()
			if test.paidLater {
				psptest.Control(t, account.URL+"/buyer", `{"provider":"stripe","out_trade_no":"order1","action":"pay"}`, nil)
			}
			first, rotated, ledger := s.providers, s.withStripe(rotatedKey, account), s.simulator.Ledger()

			err := s.startAndStop(s.openOtherStripeAccount())
			require.ErrorContains(t, err, replacedAccount)
			require.ErrorContains(t, err, "resource_missing")
			require.NotContains(t, err.Error(), "sk_test")
			require.NoError(t, s.startAndStop(rotated))
			require.Equal(t, ledger, s.simulator.Ledger())

			account.Close()
			require.NoError(t, s.startAndStop(rotated), "a known key needs no call to Stripe")
			require.NoError(t, s.startAndStop(first))
			require.ErrorContains(t, s.startAndStop(rotated), replacedAccount, "Stripe cannot be reached")
		})
	}
}

func TestAKeyThatWasServedBeforeTheFirstChargeIsNotTrusted(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	account := s.acceptRotatedKey()
	right, other := s.withStripe(rotatedKey, account), s.openOtherStripeAccount()
	s.providers = right
	stop := s.mustServe("--number-prefix", "none")
	second := *s
	require.NoError(t, second.startAndStop(other), "no charge tells the accounts apart yet")
	s.expect(http.StatusCreated, "/v1/charges", "1", cardCharge("order1"))
	require.NoError(t, stop())

	require.ErrorContains(t, s.startAndStop(other), replacedAccount)
	require.NoError(t, s.startAndStop(right))
	account.Close()
	require.NoError(t, s.startAndStop(right), "a confirmed key needs no call to Stripe")
}

func TestACorrectedAccountRestartsBeforeAChargeCanConfirmIt(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	right, mistyped := s.providers, maps.Clone(s.providers)
	mistyped["PAYONCE_WECHAT_MCH_ID"] = "1900000009"
	s.providers = mistyped
	require.NoError(t, s.mustServe("--number-prefix", "none")())
	s.providers = right
	stop := s.mustServe()
	s.showCode("wechat", "order1")
	require.NoError(t, stop())

	require.NoError(t, s.startAndStop(right))
	require.ErrorContains(t, s.startAndStop(mistyped), "it has no ID of the provider yet")
}

// A release that did not compare accounts may have left the charges of two in one database.
func TestOnlyTheLatestChargeIdentifiesTheAccount(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	first, rotated := s.providers, s.withStripe(rotatedKey, s.acceptRotatedKey())
	earlier := s.openOtherStripeAccount()
	for i, providers := range []map[string]string{earlier, first} {
		run(t, s.db.Conn(t), "UPDATE payments.installation SET policy = policy #- '{account_ids,stripe/}'")
		s.providers = providers
		stop := s.mustServe("--number-prefix", "none")
		s.expect(http.StatusCreated, "/v1/charges", fmt.Sprint(i), cardCharge(fmt.Sprint("order", i)))
		require.NoError(t, stop())
	}
	require.ErrorContains(t, s.startAndStop(earlier), replacedAccount)
	require.NoError(t, s.startAndStop(rotated))
}
