package cli

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func sharedOnly(all []psp.Provider) merchantLoader {
	return func(*string) (merchants.Set, error) { return merchants.Set{"": {Providers: all}}, nil }
}

func writeMerchants(t *testing.T, path string, names ...string) {
	t.Helper()
	lines := []string{"merchants:"}
	for _, name := range names {
		lines = append(lines, "  "+name+`: {webhook: {url: "http://shop.invalid", secret: `+demoenv.WebhookSecret+
			"}, providers: {stripe: {secret_key: sk_test_"+name+", webhook_secret: whsec_a}}}")
	}
	require.NoError(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600))
}

type logChannel chan string

func (l logChannel) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

// This test is not parallel, because it sends SIGHUP to the whole test process.
func TestSIGHUPReloadsOnlyAValidFile(t *testing.T) {
	s := settings{merchantsFile: filepath.Join(t.TempDir(), "merchants.yaml")}
	load, err := s.newLoader(merchants.Source{Env: lookupIn(nil)})
	require.NoError(t, err)
	db := pgtest.New(t)
	owner := db.Conn(t)
	require.NoError(t, apikeys.Store(t.Context(), owner, "sk_test_of_cafe", "cafe", ""))
	signals, stop := notifyHangups()
	defer stop()
	log, started := make(logChannel, 10), make(chan merchants.Set, 10)
	served, _ := servertest.New(t, db.AppURL, nil, server.DefaultConfig(), slog.New(slog.DiscardHandler))
	go reloader{
		signals: signals, log: slog.New(slog.NewTextHandler(log, nil)), apply: served.Reload,
		load: func() (merchants.Set, error) { return load(nil) },
		jobs: []func(context.Context, merchants.Set){func(_ context.Context, set merchants.Set) { started <- set }},
	}.run(t.Context(), nil)
	require.Empty(t, <-started)
	reload := func(names ...string) string {
		writeMerchants(t, s.merchantsFile, names...)
		require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
		return <-log
	}
	require.Contains(t, reload("tea", "tea"), "line 3: merchants.tea: already defined in line 2")
	require.Empty(t, served.Service.AccountOf("tea"))
	require.Contains(t, reload("tea", "cafe"), "merchants=2")
	require.Equal(t, "cafe", served.Service.AccountOf("cafe"))
	require.Contains(t, <-started, "cafe")
	require.Contains(t, reload("tea", "Cafe"), "still has an API key")
	require.Equal(t, "cafe", served.Service.AccountOf("cafe"))

	// A restarted server does not remember the old merchants file, so CheckComplete looks at the orders instead. An
	// order has listed = true if its merchant was in the file when the order was created. The server refuses to start
	// if a merchant with such a recent order is missing from the file and still has a valid API key. Here "cafe" is
	// missing, so CheckComplete passes only until the test inserts such an order for it.
	require.NoError(t, merchants.Set{}.CheckComplete(t.Context(), owner, nil))
	run(t, owner, `INSERT INTO payments.orders (merchant, order_id, listed, amount, currency, status, created_at, updated_at)
		VALUES ('cafe', '1001', true, 100, 'CNY', 'pending', now(), now())`)
	restarted := parseServerFlags(t, "--database-url", db.AppURL)
	require.ErrorContains(t, restarted.serve(t.Context(), sharedOnly(nil), slog.New(slog.DiscardHandler), nil), `merchant "cafe" still`)
	run(t, owner, "UPDATE payments.api_keys SET revoked_at = now()")
	require.Contains(t, reload("tea"), "merchants=1")
}

func TestIdleRoundCostsTheSameWith1000Merchants(t *testing.T) {
	t.Parallel()
	pool, log := pgtest.New(t).Pool(t), slog.New(slog.DiscardHandler)
	calls := func(count int) int64 {
		names, file := make([]string, count), filepath.Join(t.TempDir(), "merchants.yaml")
		for i := range names {
			names[i] = fmt.Sprint("shop", i)
		}
		writeMerchants(t, file, names...)
		set, err := merchants.Source{Path: file, Env: lookupIn(nil)}.Load()
		require.NoError(t, err)
		served, err := server.New(t.Context(), pool, set, server.DefaultConfig(), log)
		require.NoError(t, err)
		before := pool.Stat().AcquireCount()
		_, err = served.Reconciler.Once(t.Context())
		require.NoError(t, err)
		require.NoError(t, served.Sender.DeliverDue(t.Context()))
		return pool.Stat().AcquireCount() - before
	}
	require.Equal(t, calls(1), calls(1000))
}

func TestCommandsKnowTheMerchant(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	run(t, db.Conn(t), `
		INSERT INTO payments.orders (merchant, order_id, listed, amount, currency, status, created_at, updated_at)
		SELECT *, true, 100, 'CNY', 'pending', now(), now() FROM (VALUES ('tea', '1001'), ('cafe', '1001'), ('cafe', '1002')) AS o;
		SELECT payments.cancel_order('tea', '1001'), payments.record_delivery('tea', '1001', 'order_closed', '', 1, true, 'HTTP 204')`)
	file := filepath.Join(t.TempDir(), "merchants.yaml")
	writeMerchants(t, file, "tea")
	tea := " --merchant tea --merchants " + file
	for _, c := range []struct {
		line, want string
		code       int
	}{
		{"orders show 1002", "of merchant cafe", 0},
		{"orders show 1001", `"cafe" "tea".*--merchant`, 2},
		{"orders show 1001 --merchant cafe", "of merchant cafe: .* pending", 0},
		{"events list", "no such undelivered events", 0},
		{"events list 1001", "order_closed:tea/1001 +tea +delivered .*HTTP 204", 0},
		{"events resend 1001 order_closed:cafe/1001", "no such event", 2},
		{"events resend 1001 order_closed:tea/1001 --actor ann", "queued", 0},
		{"events list", "tea +pending", 0},
		{"stock set cup 5" + tea, "cup +5 +0 +5 +tea", 0},
		{"stock adjust cup --by -2 --idempotency-key k" + tea, "cup +3 ", 0},
		{"stock adjust cup --by -2 --idempotency-key k" + tea, "cup +3 ", 0},
		{"stock adjust cup --by -4" + tea, "nothing was changed", 2},
		{"stock list --json" + tea, `"on_hand":3`, 0},
		{"stock show cup", `SKU "cup": not found`, 2},
		{"stock set cup 1 --merchant tee --merchants " + file, `does not list merchant "tee"`, 1},
	} {
		text, code := command(t, "", append(strings.Fields(c.line), "--database-url", db.URL)...)
		require.Equal(t, c.code, code, "%s: %s", c.line, text)
		require.Regexp(t, c.want, text, c.line)
	}
}

func TestOnlyListedMerchantsCharge(t *testing.T) {
	t.Parallel()
	s, file := newShop(t, pspsim.BuyerAtOnce), filepath.Join(t.TempDir(), "merchants.yaml")
	writeMerchants(t, file, "Shop")
	stop, err := s.serve("--merchants", file)
	require.NoError(t, err)
	require.Contains(t, s.expect(http.StatusBadRequest, "/v1/charges", "1", cardCharge("order1")),
		"merchant shop is not in the merchants file")
	require.Empty(t, s.simulator.Ledger())
	require.NoError(t, stop())
	for merchant, want := range map[string]int{"Shop": 0, "shop": exitFailed} {
		text, code := command(t, "", "apikey", "create", "--database-url", s.db.URL, "--merchants", file,
			"--merchant", merchant)
		require.Equal(t, want, code, text)
	}

	// A merchant that has been paid through the shared accounts would stop selling, so the server does not start.
	stop, err = s.serve()
	require.NoError(t, err)
	s.expect(http.StatusCreated, "/v1/charges", "1", cardCharge("order1"))
	require.NoError(t, stop())
	_, err = s.serve("--merchants", file)
	require.ErrorContains(t, err, "list it and set its stock again")
	writeMerchants(t, file, "Shop", "shop")
	_, err = s.serve("--merchants", file)
	require.NoError(t, err)
	s.expect(http.StatusCreated, "/v1/charges", "1", cardCharge("order1"))
	require.Equal(t, 1, s.countLedger("charge"))
}
