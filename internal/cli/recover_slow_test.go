//go:build slow

package cli

import (
	"context"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

// This test runs the runbook of docs/failover.md, with a backup that lacks two payments and a refund.
func TestFailoverRunbook(t *testing.T) {
	page, err := os.ReadFile("../../docs/failover.md")
	require.NoError(t, err)
	// The runbook's step 2 refers to the restore further down. tests/payments/drills runs the two blocks after that one.
	blocks := shellBlocks.FindAllStringSubmatch(string(page), -1)
	blocks = slices.Concat(blocks[:1], blocks[5:6], blocks[1:5], blocks[8:])
	runNextBlock := func() (output string) {
		for line := range strings.Lines(blocks[0][1]) {
			output = runRunbookLine(t, line)
		}
		blocks = blocks[1:]
		return output
	}
	restored, staging := pgtest.Empty(t), pgtest.Empty(t)
	simulator := backUpThenPay(t, runNextBlock)
	require.NoError(t, os.WriteFile("orders.txt", []byte("order-wechat\n"), 0o600))

	t.Setenv("PAYONCE_DATABASE_URL", restored.URL)
	runNextBlock()
	require.Contains(t, runNextBlock(), "A recovery window has been open")
	runNextBlock()
	const lost = `: 3\n.*\nshop +order-alipay +charge .*10.00.*\nshop +order-alipay +refund .*3.00.*\nshop +order-wechat +charge .*10.00`
	require.Regexp(t, "Missing from the database"+lost, runNextBlock())
	conn := restored.Conn(t)
	require.Equal(t, "1", one(t, conn, "SELECT count(*)::text FROM payments.orders"))

	served := openPrefixedServer(t, restored.AppURL)
	server := served.Recovery
	require.NoError(t, server.Recover(t.Context()))
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			_ = server.Recover(ctx) // an error would show in the report that is checked below
		}
	})
	defer running.Wait()
	defer stop()
	require.Regexp(t, "Recovered from the providers"+lost, runNextBlock())
	require.Contains(t, runRunbookLine(t, "payonce recover --dry-run --orders orders.txt"), "Missing from the database: 0")
	// Repeat the lost refund (key k3), as step 6 of the runbook says, and also make a new refund. The report must
	// still list the lost refund as recovered, and must not list the new one.
	for key, amount := range map[string]string{"k3": "300", "new": "100"} {
		got := servertest.NewClient(served.API, "sk_test_shop").Post(t.Context(), "/v1/refunds", key, `{"order_id":"order-alipay","amount":`+amount+`}`)
		require.Equal(t, http.StatusCreated, got.Status, got)
	}
	require.Regexp(t, "Recovered from the providers"+lost, runRunbookLine(t, "payonce recover"))
	// The runbook's next command, payonce recover --end, is meant for a failover that lost nothing. This test has lost
	// commits, so the command is refused until --force is added.
	args, _ := payonceLine(t, blocks[0][1])
	text, code := command(t, "yes\n", args...)
	require.Equal(t, exitRefused, code, text)
	blocks[0][1] = strings.TrimSpace(blocks[0][1]) + " --force\n"
	require.Regexp(t, "(?s)Commits were probably lost.*No recovery window is open.*To open it again", runNextBlock())
	require.Contains(t, runNextBlock(), "Automatic recovery is off")
	text, code = command(t, "", "detach-copy", "--yes")
	require.Equal(t, exitRefused, code, text)

	t.Setenv("PAYONCE_DATABASE_URL", staging.URL)
	require.Contains(t, runNextBlock(), "attempts frozen: 1")
	const installation = "SELECT payments.get_installation()"
	require.NotEqual(t, one(t, conn, installation), one(t, staging.Conn(t), installation))
	require.Contains(t, runRunbookLine(t, "payonce recover --dry-run --since 1h"), "Missing from the database: 0")
	require.Empty(t, blocks)
	require.Len(t, simulator.Ledger(), 5)
}

func TestRecoverOnAStandbySaysToPromoteIt(t *testing.T) {
	t.Parallel()
	primary := pgtest.Server(t, pgtest.Durable(), pgtest.WithSetting("shared_preload_libraries", ""))
	database := primary.New(t).Conn(t).Config().Database
	dir, err := os.MkdirTemp("", "payonce-standby-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	require.NoError(t, os.Chmod(dir, 0o755)) // PostgreSQL's OS user must traverse this folder
	standby, err := primary.Replicate(t.Context(), "standby", "", localpg.Options{
		DataDir: dir, Settings: map[string]string{"max_connections": "300", "shared_preload_libraries": ""},
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = standby.Stop(context.WithoutCancel(t.Context())) })
	address, err := url.Parse(standby.URL())
	require.NoError(t, err)
	address.Path = "/" + database

	text, code := command(t, "", "recover", "--database-url", address.String())
	require.Equal(t, exitFailed, code, text)
	require.Contains(t, text, "is a standby: promote it first")
}

func runRunbookLine(t *testing.T, line string) string {
	t.Helper()
	if args, ok := payonceLine(t, line); ok {
		text, code := command(t, "yes\n", args...)
		require.Zero(t, code, "%s%s", line, text)
		t.Log(line, text)
		return text
	}
	output, err := exec.CommandContext(t.Context(), "sh", "-c", line).CombinedOutput()
	require.NoError(t, err, "%s%s", line, output)
	return string(output)
}

func openPrefixedServer(t *testing.T, databaseURL string) *server.Server {
	t.Helper()
	s := parseServerFlags(t, "--number-prefix", "t")
	merchants, err := s.loadMerchants(databaseURL)
	require.NoError(t, err)
	served, _ := servertest.New(t, databaseURL, merchants[""].Providers, s.config, newWarningLog())
	return served
}

// backUpThenPay changes to a new working directory, pays one order, and calls backUp to write payonce.dump there. It
// then makes two payments and a refund, which the backup lacks.
func backUpThenPay(t *testing.T, backUp func() string) *pspsim.Simulator {
	t.Helper()
	keys := psptest.Keys(t)
	simulator, provider := psptest.Simulate(t, pspsim.Options{Keys: keys, Quiet: true})
	for name, value := range keys.Environment(provider.URL, provider.URL) {
		t.Setenv(name, value)
	}
	db := pgtest.New(t)
	t.Chdir(t.TempDir())
	t.Setenv("PAYONCE_NUMBER_PREFIX", "t")
	t.Setenv("PAYONCE_DATABASE_URL", db.URL)
	pool := db.Pool(t)
	require.NoError(t, apikeys.Store(t.Context(), pool, "sk_test_shop", "shop", ""))
	handler := openPrefixedServer(t, db.AppURL).API
	post := func(path, key, body string) {
		got := servertest.NewClient(handler, "sk_test_shop").Post(t.Context(), path, key, body)
		require.Equal(t, http.StatusCreated, got.Status, got)
	}
	const byCode = `"provider":"alipay","auth_code":"287634438256643948","amount":1000,"currency":"CNY"}`
	post("/v1/charges", "k1", `{"order_id":"order-kept",`+byCode)
	backUp()
	post("/v1/charges", "k2", `{"order_id":"order-alipay",`+byCode)
	post("/v1/refunds", "k3", `{"order_id":"order-alipay","amount":300}`)
	post("/v1/charges", "k4", `{"order_id":"order-wechat","provider":"wechat","amount":1000,"currency":"CNY"}`)
	return simulator
}
