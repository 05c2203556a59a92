//go:build slow

package upgrade

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/lab/pgtest"
	"github.com/payonce/payonce/internal/lab/pspsim"
	"github.com/payonce/payonce/internal/lab/stage"
)

// states are what the released database has to have for its test to mean
// something: each state that its tables know.
const states = `
SELECT 'order ' || status FROM payments.orders
UNION SELECT concat_ws(' ', 'charge', status, failure_kind) FROM payments.charges
UNION SELECT concat_ws(' ', 'refund', status, failure_kind) FROM payments.refunds
UNION SELECT 'case ' || kind || CASE WHEN resolved_at IS NULL THEN '' ELSE ' resolved' END FROM payments.cases
UNION SELECT 'key ' || CASE WHEN completed_at IS NULL THEN 'open' ELSE 'completed' END FROM guard.idempotency_keys
UNION SELECT 'notification' FROM guard.idempotency_keys WHERE scope = 'webhook'
UNION SELECT 'stock ' || stock FROM payments.order_items
UNION SELECT 'message ' || CASE WHEN delivered_at IS NULL THEN 'waiting' ELSE 'delivered' END FROM payments.outbox
UNION SELECT 'api key ' || CASE WHEN revoked_at IS NULL THEN 'in use' ELSE 'revoked' END FROM payments.api_keys
UNION SELECT 'ended by a person: ' || action FROM guard.operator_log`

// TestReleasedData opens the database that the released version wrote, and goes on
// with what was under way in it.
func TestReleasedData(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	conn := db.Conn(t)
	dump, err := os.ReadFile(recordedDump)
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), string(dump))
	require.NoError(t, err)
	rows, err := conn.Query(t.Context(), states)
	require.NoError(t, err)
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	require.ElementsMatch(t, []string{
		"order pending", "order processing", "order paid", "order partially_refunded", "order refunded", "order closed",
		"charge processing", "charge pending", "charge succeeded", "charge failed refused", "charge failed unsent", "charge in_doubt",
		"refund processing", "refund pending", "refund succeeded", "refund failed refused", "refund failed unsent",
		"refund failed returned", "refund in_doubt",
		"case second_payment", "case amount_mismatch", "case unknown_order", "case unknown_charge", "case oversold",
		"case paid_after_close", "case refund_undelivered", "case refund_failed resolved",
		"key open", "key completed", "notification", "stock free", "stock reserved", "stock taken",
		"message waiting", "message delivered", "api key in use", "api key revoked", "ended by a person: release",
	}, found)

	dir := folder(t)
	program, err := stage.Build(t.Context(), dir)
	require.NoError(t, err)
	run := func(args ...string) string {
		t.Helper()
		output, err := exec.CommandContext(t.Context(), program, append(args, "--database-url", db.URL)...).CombinedOutput()
		require.NoError(t, err, "%s", output)
		return string(output)
	}
	require.Contains(t, run("migrate"), "(was 3)")

	keys, err := pspsim.NewKeys()
	require.NoError(t, err)
	simulator, err := stage.NewSimulator(t.Context(), keys, "http://127.0.0.1:1")
	require.NoError(t, err)
	t.Cleanup(simulator.Close)
	mailbox, err := stage.NewMailbox(t.Context())
	require.NoError(t, err)
	t.Cleanup(mailbox.Close)
	serve := func(name, program string, db *pgtest.DB) string {
		t.Helper()
		server, err := stage.NewServer(t.Context(), stage.ServerOptions{
			Binary: program, Dir: dir, Name: name, Args: []string{"serve", "--outbox-url", mailbox.URL()},
			Environment: append(simulator.Environment("http://127.0.0.1:1"), "PAYONCE_DATABASE_URL="+db.AppURL),
		})
		require.NoError(t, err)
		t.Cleanup(server.Kill)
		require.NoError(t, server.Start(t.Context()))
		return server.URL()
	}
	calls := recorded(t)
	// The simulator of today knows no trades of then. It learns two from a released
	// server with a database of its own, and their buyers pay.
	other, releasedProgram := pgtest.Empty(t), filepath.Join(released(t), "payonce")
	output, err := exec.CommandContext(t.Context(), releasedProgram, "migrate", "--database-url", other.URL).CombinedOutput()
	require.NoError(t, err, "%s", output)
	_, err = other.Conn(t).Exec(t.Context(), "SELECT payments.create_api_key(sha256($1), 'shop')", []byte(apiKey))
	require.NoError(t, err)
	elsewhere := serve("elsewhere", releasedProgram, other)
	for _, key := range []string{"charge-in-doubt", "charge-parted"} {
		got, err := calls[key].send(t.Context(), elsewhere)
		require.NoError(t, err)
		require.Equal(t, http.StatusCreated, got.Status, got.Body)
	}

	server := serve("server", program, db)
	for key, c := range calls {
		if c.Answer.Status == 0 { // it had none
			continue
		}
		got, err := c.send(t.Context(), server)
		require.NoError(t, err)
		if c.Method == http.MethodGet {
			requireFields(t, c.Answer.Body, got.Body)
			got.Body = c.Answer.Body
		}
		require.Equal(t, c.Answer, got, key)
	}
	for key, c := range map[string]call{
		"what was in doubt":      calls["charge-in-doubt"],
		"what its server left":   calls["charge-running"],
		"a paid order, refunded": {Method: http.MethodPost, Path: "/v1/refunds", Key: "later", Body: refundBody("parted", "parted-2", 200)},
		"a new order":            {Method: http.MethodPost, Path: "/v1/charges", Key: "new", Body: strings.ReplaceAll(calls["charge-parted"].Body, "parted", "brand-new")},
	} {
		require.Eventually(t, func() bool {
			got, err := c.send(t.Context(), server)
			if err == nil && got.Status != http.StatusCreated {
				t.Logf("%s: %d %s", key, got.Status, got.Body)
			}
			return err == nil && got.Status == http.StatusCreated
		}, time.Minute, 200*time.Millisecond, key)
	}
	charged := 0
	for _, entry := range simulator.Ledger() {
		if entry.Kind == "charge" && entry.OutTradeNo == "in-doubt" {
			charged++
		}
	}
	require.Equal(t, 1, charged, "it was asked about, not charged again")
	require.Eventually(t, func() bool { return len(mailbox.Mails()) >= 10 }, time.Minute, 50*time.Millisecond, "messages that waited")
	require.Equal(t, 7, strings.Count(run("cases", "list", "--json"), "\n"), "open cases")
}

// recorded are the requests that the released version answered, by key or path.
func recorded(t *testing.T) map[string]call {
	t.Helper()
	content, err := os.ReadFile(recordedAnswers)
	require.NoError(t, err)
	var calls []call
	require.NoError(t, json.Unmarshal(content, &calls))
	by := map[string]call{}
	for _, c := range calls {
		name := c.Key
		if name == "" {
			name = c.Path
		}
		by[name] = c
	}
	return by
}

// requireFields wants all of a JSON object in a later one, which may have more.
func requireFields(t *testing.T, before, after string) {
	t.Helper()
	var then, now map[string]any
	require.NoError(t, json.Unmarshal([]byte(before), &then))
	require.NoError(t, json.Unmarshal([]byte(after), &now))
	for name, value := range then {
		require.Equal(t, value, now[name], "%s of %s", name, after)
	}
}
