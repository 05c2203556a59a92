package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// guardOnly is the database of an application that uses a package.
type guardOnly struct {
	t    *testing.T
	db   *pgtest.DB
	conn *pgx.Conn
}

func installGuard(t *testing.T) guardOnly {
	t.Helper()
	if pgtest.OnCitus() { // only a migrated database is distributed
		db := pgtest.New(t)
		return guardOnly{t, db, db.Conn(t)}
	}
	db := pgtest.Empty(t)
	g := guardOnly{t, db, db.Conn(t)}
	script, _ := command(t, "", "sql")
	run(t, g.conn, script)
	return g
}

// attempt runs a request that stores a status, or is left in doubt if that is 0. It returns the downstream key.
func (g guardOnly) attempt(scope, key, path, note string, status int) (downstream string) {
	g.t.Helper()
	var fence string
	require.NoError(g.t, g.conn.QueryRow(g.t.Context(), `
		SELECT fence, downstream_key
		  FROM guard.open_request_with_note($1, $2, $3, sha256(''), NULL, uuid_send(gen_random_uuid()), true, false,
		                                    60, 86400, NULL, nullif($4, ''))`,
		scope, key, path, note).Scan(&fence, &downstream))
	ending := `SELECT guard.abandon($1, $2, ` + fence + `)`
	if status != 0 {
		ending = fmt.Sprintf(`SELECT guard.complete($1, $2, %s, %d, '{}', '')`, fence, status)
	}
	_, err := g.conn.Exec(g.t.Context(), ending, scope, key)
	require.NoError(g.t, err)
	return downstream
}

func (g guardOnly) letPass(interval string) {
	run(g.t, g.conn, "UPDATE guard.idempotency_keys SET "+pgtest.Backdate(interval,
		"created_at", "locked_at", "lease_until", "completed_at", "expires_at", "deadline", "due_at"))
}

// keys runs payonce keys, and checks its exit code.
func (g guardOnly) keys(want int, args ...string) string {
	g.t.Helper()
	text, code := command(g.t, "", append([]string{"keys", args[0], "--database-url", g.db.URL}, args[1:]...)...)
	require.Equal(g.t, want, code, text)
	return text
}

func (g guardOnly) listStatuses() string {
	return one(g.t, g.conn, `
		SELECT string_agg(key || '=' || coalesce(response_status, 0), ' ' ORDER BY key) FROM guard.operator_list()`)
}

func TestKeysFind(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	purged := g.attempt("17", "purged", "POST /old", "", 0)
	g.letPass("40 days")
	run(t, g.conn, "CALL guard.purge()")
	const note = `{"order":9007199254740993,"buyer":{"names":["O'Neil \\ %s","张（三）"]},"x":"=1+1\u001b\u009b"}`
	noted := g.attempt(`["acme","17"]`, "noted", "POST /orders/7/pay?a=1", note, 0)
	g.attempt("170", "refused", "POST /check_out", `{"order":"A-1"}`, 409)
	failed := g.attempt("[18", "failed", "POST /check-out", "", 500)
	yesterday := time.Now().AddDate(0, 0, -1).Format(time.DateOnly)
	for line, want := range map[string]string{
		"find|17": "noted purged", "find| １７\n": "noted purged", "find|acme": "noted", "find|order": "", "find|%": "",
		"find|9007199254740993": "noted", "find|9007199254740992": "", `find|O'Neil \ %s`: "noted", "find|张（三）": "noted",
		"find|A-1": "refused", "find|failed": "failed", "find|17|--state=in_doubt": "noted", "find|17|--state=held": "",
		"find|" + noted: "noted", "find|" + strings.ToUpper(failed): "failed", "find|" + purged: "purged",
		"list|--state=unsettled": "refused noted", "list|--state=dropped": "purged",
		"list|--status=5xx": "failed", "list|--status=409|--state=completed": "refused",
		"list|--route=/check_out": "refused", "list|--route=POST /orders/*/pay": "noted", `list|--route=\`: "",
		"list|--from=" + yesterday + " 00:00": "failed refused noted", "list|--to=2020-01-01": "",
		"find|17|--older-than=7d": "purged",
	} {
		var found []string
		for row := range strings.Lines(g.keys(0, strings.Split(line+"|--json", "|")...)) {
			var key operator.Key
			if !strings.HasPrefix(row, "{") { // a hint
				continue
			}
			require.NoError(t, json.Unmarshal([]byte(row), &key))
			found = append(found, key.Key)
		}
		require.Equal(t, want, strings.Join(found, " "), line)
	}
	require.Contains(t, g.keys(exitFailed, "list", "--status=bad"), "--status must be a status such as 500")
	require.Contains(t, g.keys(exitFailed, "list", "--state=unsetled"), "unsettled or dropped")
	require.Contains(t, g.keys(exitFailed, "list", "--from=1/2/2026"), "2026-12-20T14:30")
	require.Contains(t, g.keys(0, "list", "--step=pay"), one(t, g.conn, "SELECT guard.reference('"+noted+"', 'pay')"))
	require.Contains(t, g.keys(0, "list", "--csv"), noted+`,"{""x"":""=1+1`)
	shown := g.keys(0, "find", "acme") + g.keys(0, "show", `["acme","17"]`, "noted")
	require.Equal(t, 2, strings.Count(shown, "9007199254740993"))
	require.False(t, strings.ContainsAny(shown, "\x1b\u009b"))

	g.keys(0, "erase-note", "170", "refused", "--reason=asked", "--yes")
	require.Empty(t, g.find("find", "A-1"))
	g.keys(exitRefused, "erase-note", "170", "refused", "--reason=asked", "--yes")

	run(t, g.conn, "DROP FUNCTION guard.operator_search")
	require.Contains(t, g.keys(exitFailed, "list"), "too old")
}

func TestKeysApply(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	for _, key := range []string{"charged", "harmless", "open", "retried"} {
		g.attempt("007", key, "POST /checkout", `{"order":1}`, 0)
	}
	g.attempt("007", "error", "POST /checkout", "", 500)
	g.letPass("2 hours")
	g.attempt("007", "recent", "POST /checkout", "", 0)
	added := map[string]string{
		"key": "action,status,body", "charged": `resolve,201,"{""id"":1}"`, "error": "forget",
		"harmless": "release", "retried": "release", "recent": "release",
	}
	var sheet []byte
	for row := range strings.Lines(g.keys(0, "list", "--csv")) {
		sheet = fmt.Appendf(sheet, "%s,%s\n", strings.TrimSpace(row), added[strings.Split(row, ",")[1]])
	}
	file := filepath.Join(t.TempDir(), "keys.csv")
	require.NoError(t, os.WriteFile(file, sheet, 0o600))
	examined := one(t, g.conn, `SELECT 'a' || fence FROM guard.inspect('007', 'retried')`)
	g.attempt("007", "retried", "POST /checkout", `{"order":1}`, 0)
	before := g.listStatuses()

	for _, flag := range []string{"--preview", "--yes=false"} {
		preview := g.keys(exitRefused, "apply", file, "--reason=outage", flag)
		require.Contains(t, preview, "To resolve: 1. To release: 1. To forget: 1. To skip: 2. Without an action: 1.")
		require.Regexp(t, "harmless +release +ready +"+noteMoved, preview)
	}
	refusal := g.keys(exitRefused, "release", "007", "retried", "--attempt", examined, "--reason=unpaid", "--yes")
	require.Contains(t, refusal, "another attempt has run")
	require.Equal(t, before, g.listStatuses())

	g.keys(exitRefused, "apply", file, "--reason=outage", "--yes")
	require.Equal(t, "charged=201 open=0 recent=0 retried=0", g.listStatuses())
	g.attempt("007", "harmless", "POST /checkout", "", 0)
	g.attempt("007", "error", "POST /checkout", "", 201)
	g.keys(exitRefused, "apply", file, "--reason=outage", "--yes", "--recent")
	require.Equal(t, "charged=201 error=201 harmless=0 open=0 retried=0", g.listStatuses())
	require.Equal(t, "4", one(t, g.conn, `SELECT count(*)::text FROM guard.operator_log WHERE reason = 'outage'`))
}

func TestConsoleCommand(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	g.attempt("17", "expired", "POST /checkout", "", 201)
	g.attempt("17", "noted", "POST /checkout", `{"order":1}`, 0)
	g.letPass("3 days")
	probes, err := freeport.Address(t.Context())
	require.NoError(t, err)
	start := func(url, listen string) (string, error) {
		s := settings{databaseURL: url, listen: listen, probeListen: probes, config: server.DefaultConfig()}
		address, _, err := runUntilStopped(t, func(ctx context.Context, ready func(_, _ string) error) error {
			return s.serveKeys(ctx, slog.New(slog.DiscardHandler), func(at, login string) error { return ready(login, at) })
		})
		return address, err
	}
	_, _, err = (&settings{listen: ":8090"}).requireAccess()
	require.ErrorContains(t, err, consolePassword)
	_, err = start(g.db.AppURL, "127.0.0.1:0")
	require.ErrorContains(t, err, "permission denied")
	address, err := start(g.db.URL, "127.0.0.1:0")
	require.NoError(t, err)
	client := apiclient.Client{URL: address, HTTP: http.DefaultClient}
	for path, want := range map[string]string{
		"/": "Log in", "/console/keys?format=csv": "Log in",
	} {
		require.Contains(t, client.Send(t.Context(), http.MethodGet, path, "", "").Body, want)
	}
	require.Contains(t, get(t.Context(), "http://"+probes+"/metrics"), "\npayonce_notes_overdue 1\n")
	require.NotContains(t, get(t.Context(), address+"/metrics"), "payonce_notes_overdue")
	require.Equal(t, http.StatusNoContent, client.Send(t.Context(), http.MethodGet, "/readyz", "", "").Status)
	require.Eventually(t, func() bool { return g.listStatuses() == "noted=0" }, time.Minute, 20*time.Millisecond)
}
