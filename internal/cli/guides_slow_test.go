//go:build slow

package cli

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

// guidePrelude defines shell functions for the guides' scripts. `start` runs a server in the background
// and waits until it responds. `await` repeats a command until it succeeds.
const guidePrelude = `set -euo pipefail
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
curl() { command curl --fail-with-body "$@"; }
await() { for _ in $(seq 600); do if eval "$1" >/dev/null 2>&1; then return; fi; sleep 0.3; done; eval "$1"; }
start() {
	"$@" &
	if [ "$1" = pspsim ]; then await 'command curl $PAYONCE_SIM_LISTEN'; else await 'command curl $PAYONCE_LISTEN'; fi
	if [ "$2" = dev ]; then await 'grep -F postgres .payonce/keys/simulator.json'; fi
}
`

// readBlock returns the page's first shell block that contains the given text.
func readBlock(t *testing.T, page, text string) string {
	t.Helper()
	content, err := os.ReadFile("../../docs/" + page)
	require.NoError(t, err)
	for _, block := range shellBlocks.FindAllStringSubmatch(string(content), -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	require.Fail(t, "no such commands", "%s: %s", page, text)
	return ""
}

// readCommands is like readBlock, but starts servers in the background. A reader would run them in
// another terminal.
func readCommands(t *testing.T, page, text string) string {
	t.Helper()
	return strings.NewReplacer(
		"$(pspsim ", "$(pspsim ",
		"payonce dev ", "start payonce dev ", "payonce proxy ", "start payonce proxy ", "payonce serve\n", "start payonce serve\n", "pspsim ", "start pspsim ",
	).Replace(readBlock(t, page, text))
}

// Each guide's commands run in an empty folder, on an empty database.
func TestGuides(t *testing.T) {
	t.Parallel()
	bin := t.TempDir()
	program, err := testenv.Build(t.Context(), bin)
	require.NoError(t, err)
	output, err := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", bin, "../../cmd/pspsim").CombinedOutput()
	require.NoError(t, err, "%s", output)
	path := strings.Join([]string{filepath.Dir(program), bin, os.Getenv("PATH")}, ":")

	read := func(page, text string) string { return readCommands(t, page, text) }
	charge, simulator := read("../README.md", "my-first-payment"), read("psp/simulator.md", "pspsim")
	const awaitPaid = `await 'payonce orders list --state paid --json | grep -F order-1'` + "\n"
	const withOwnKey = `key=$(payonce apikey create --merchants merchants.yaml --merchant tea-shop)` + "\n"
	chargeWithOwnKey := strings.ReplaceAll(charge, "sk_dev_payonce", "'$key'")
	for name, script := range map[string]string{
		"stock and webhooks": "start payonce dev\n" + charge + awaitPaid + read("webhooks.md", "events resend") + read("reference/client.md", "/v1/stock") +
			`await 'payonce stock show tea --csv | grep ^tea,8,0,8'`,
		"second merchant": read("merchants.md", "payonce dev") + withOwnKey + chargeWithOwnKey + awaitPaid +
			strings.ReplaceAll(read("merchants.md", "orders show"), "1001", "order-1") +
			`grep -q '"tea-shop":{[^}]*LINK_LIFETIME":"30m"' .payonce/keys/simulator.json`,
		"saved card": "start payonce dev\n{\n" + read("psp/simulator.md", "/attach") + `} | grep '"customer":"cus_.*"id":"pm_'`,
		"proxy": read("proxy.md", "payonce proxy") +
			`for _ in 1 2; do curl -si -d '' -H 'X-User-Id: a' -H 'Idempotency-Key: 1' 127.0.0.1:8080; done | grep 'Idempotency-Replayed: true'`,
		"restore": simulator + read("psp/simulator.md", "pg_dump") + "wait $!; PAYONCE_DATABASE_URL=$SECOND_URL\n" +
			read("failover.md", "pg_restore") + "start payonce serve\n" + read("failover.md", "--wait") + awaitPaid,
	} {
		t.Run(name, func(t *testing.T) { runGuide(t, path, script) })
	}
}

// runGuide runs a guide's script, after replacing its addresses with those of the test's own servers.
func runGuide(t *testing.T, path, script string) {
	server, err := freeport.Address(t.Context())
	require.NoError(t, err)
	simulator, err := freeport.Address(t.Context())
	require.NoError(t, err)
	upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) }))
	defer upstream.Close()
	script = strings.NewReplacer("127.0.0.1:8080", server, "127.0.0.1:9090", simulator, "http://127.0.0.1:9000", upstream.URL).Replace(script)
	require.NotContains(t, script, "https://")
	shell, url := exec.CommandContext(t.Context(), "bash", "-c", guidePrelude+script), pgtest.Empty(t).URL
	shell.Dir, shell.Env = t.TempDir(), []string{
		"PATH=" + path, "USER=reader", "PAYONCE_LISTEN=" + server, "PAYONCE_SIM_LISTEN=" + simulator,
		"DATABASE_URL=" + url, "PAYONCE_DATABASE_URL=" + url, "SECOND_URL=" + pgtest.Empty(t).URL,
	}
	output, err := shell.CombinedOutput()
	require.NoError(t, err, "%s\n%s", script, output)
}

// Runbooks tell operators to search for these messages.
func TestDocumentedLogMessagesExist(t *testing.T) {
	t.Parallel()
	program := servertest.Build(t)
	compiled, err := os.ReadFile(program)
	require.NoError(t, err)
	alerts, err := os.ReadFile("../../docs/observability.md")
	require.NoError(t, err)
	logs, err := os.ReadFile("../../docs/reference/metrics.md")
	require.NoError(t, err)
	// Ignore a leading "charge " or "refund ". The program adds that word at run time, so the string in the
	// binary lacks it.
	const message = "`(?:charge |refund )?([^`…]+)…?`"
	quotes := regexp.MustCompile(message+` \| (?:INFO|WARN|ERROR)|\blines?\s`+message).
		FindAllSubmatch(append(alerts, logs...), -1)
	require.NotEmpty(t, quotes)
	for _, quote := range quotes {
		require.True(t, bytes.Contains(compiled, bytes.Join(quote[1:], nil)), "the program never logs %s", quote[0])
	}
}
