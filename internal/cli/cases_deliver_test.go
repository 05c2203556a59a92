package cli

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

// An operator redirects a refund that the buyer's card cannot receive.
func TestCasesDeliver(t *testing.T) {
	keys := psptest.Keys(t)
	simulator, provider := psptest.Simulate(t, pspsim.Options{Keys: keys, Quiet: true})
	for name, value := range keys.Environment(provider.URL, "https://pay.example") {
		t.Setenv(name, value)
	}
	db := pgtest.New(t)
	conn := db.Conn(t)
	s := parseServerFlags(t)
	set, err := s.loadMerchants(db.URL)
	require.NoError(t, err)
	served, pool := servertest.New(t, db.URL, set[""].Providers, s.config, slog.New(slog.DiscardHandler))
	require.NoError(t, apikeys.Store(t.Context(), pool, "sk_test_shop", "shop", ""))
	handler := served.API
	post := func(path, key, body string) {
		got := servertest.NewClient(handler, "sk_test_shop").Post(t.Context(), path, key, body)
		require.Equal(t, http.StatusCreated, got.Status, got)
	}
	ask := func() {
		run(t, conn, `UPDATE payments.movements SET due_at = now() WHERE due_at IS NOT NULL`)
		text, code := command(t, "", "reconcile", "--database-url", db.URL)
		require.Zero(t, code, text)
	}
	post("/v1/charges", "k1", `{"order_id":"order-1","provider":"wechat","amount":1000,"currency":"CNY"}`)
	ask()
	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "refund", Fault: "undelivered"}))
	post("/v1/refunds", "k2", `{"order_id":"order-1","refund_id":"r1","amount":300}`)
	ask()
	id := one(t, conn, `SELECT case_id::text FROM payments.cases WHERE kind = 'refund_undelivered'`)

	account := filepath.Join(t.TempDir(), "account.json")
	deliver := func(content string, args ...string) (string, int) {
		require.NoError(t, os.WriteFile(account, []byte(content), 0o600))
		return command(t, "no\n", append([]string{"cases", "deliver", "--account", account, "--database-url", db.URL}, args...)...)
	}
	text, code := deliver(`["6222000000000000"]`, id, "--yes")
	require.Equal(t, exitFailed, code)
	require.NotContains(t, text, "622200000000")
	for _, refused := range [][]string{{id}, {"99", "--yes"}, {id, "--yes"}} {
		text, code = deliver(`{"type":"HOME"}`, refused...)
		require.Equal(t, exitRefused, code, text)
		require.Contains(t, text, "nothing was changed")
	}
	const card = `{"type":"USER_BANK_CARD","bank_type":"ICBC_DEBIT","bank_account":"6222000000000000","real_name":"张三"}`
	gbk := strings.Replace(card, "张三", "\xd5\xc5\xc8\xfd", 1)
	text, code = deliver(gbk, id, "--yes")
	require.Equal(t, exitRefused, code, text)
	require.Regexp(t, `(?s)"real_name".*not UTF-8.*nothing was changed`, text)
	// 郑伟 in GBK is also valid UTF-8, for a Hebrew accent and a Greek letter.
	text, code = deliver(strings.Replace(card, "张三", "\xd6\xa3\xce\xb0", 1), id, "--yes")
	require.Equal(t, exitRefused, code, text)
	require.Regexp(t, `nothing was changed.*real_name must be`, text)
	require.Zero(t, simulator.Requests()["wechat/deliver"])

	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(card + "\r\n")
	require.NoError(t, err)
	text, code = deliver(utf16, id, "--yes")
	require.Zero(t, code, text)
	require.Equal(t, "refund r1 is on its way (pending)\n", text)
	// The merchant's account needs no name, so a damaged one does not matter.
	text, code = deliver(strings.Replace(gbk, "USER", "MERCHANT", 1), id, "--yes")
	require.Zero(t, code, text)
	require.Regexp(t, `(?s)had been redirected before.*refund r1 is on its way`, text)
	require.Equal(t, 1, simulator.Requests()["wechat/deliver"])
	ask()
	require.Equal(t, "succeeded", one(t, conn, `SELECT status FROM payments.movements WHERE movement_id = 'r1'`))
}
