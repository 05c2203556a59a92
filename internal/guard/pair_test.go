package guard_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// pairRow is a row of guard.start or guard.finish.
type pairRow map[string]any

// summarize returns the status, followed by the problem's code or else the body.
func (r pairRow) summarize() string {
	problem := struct{ Code any }{r["body"]}
	_ = json.Unmarshal(fmt.Append(nil, r["body"]), &problem) // Other bodies need not be JSON.
	return fmt.Sprint(r["status"], " ", problem.Code)
}

// pairCaller calls the pair with the application's role.
type pairCaller struct {
	t          *testing.T
	app, owner *pgx.Conn
}

func newPairCaller(t *testing.T) pairCaller {
	db := pgtest.New(t)
	return pairCaller{t, db.AppConn(t), db.Conn(t)}
}

func (c pairCaller) query(sql string, args ...any) pairRow {
	c.t.Helper()
	result, err := c.app.Query(c.t.Context(), sql, args...)
	require.NoError(c.t, err)
	row, err := pgx.CollectExactlyOneRow(result, pgx.RowToMap)
	require.NoError(c.t, err)
	return row
}

func (c pairCaller) start(key any, options ...string) pairRow {
	c.t.Helper()
	arguments := append([]string{"'s', $1, 'POST /', 'request', gen_random_uuid()"}, options...)
	return c.query("CALL guard.start("+strings.Join(arguments, ", ")+")", key)
}

func (c pairCaller) finish(claim pairRow, arguments string) pairRow {
	c.t.Helper()
	return c.query("SELECT * FROM guard.finish($1, "+arguments+")", claim["ticket"])
}

func (c pairCaller) endLeases() {
	run(c.t, c.owner, "UPDATE guard.idempotency_keys SET lease_until = locked_at")
}

func TestPairReplaysTextExactly(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	for arguments, want := range map[string]string{
		`201, '{"url":"https:\/\/a\\b 茶"}'`: `201 {"url":"https:\/\/a\\b 茶"}`,
		"204, NULL, NULL":                   "204 ",
		"402, 'declined', '[]'":             "402 declined",
	} {
		key := want[:3]
		claim := c.start(key)
		require.Nil(t, claim["status"])
		require.Equal(t, want, c.finish(claim, arguments).summarize())
		replay := c.start(key)
		require.Nil(t, replay["ticket"])
		require.Equal(t, want, replay.summarize())
	}
	require.Equal(t, `{"Content-Type": "application/json", "Idempotency-Replayed": "true"}`, c.start("201")["headers"])
}

func TestPairStoresHeadersAsStrings(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	for given, want := range map[string]string{
		`{"A": 1, "B": ["x", "y"], "C": null, "D": [], "E": "z"}`: `{"A": "1", "B": "x, y", "E": "z"`,
		`{"A": ["x"]}`: `{"A": "x"`,
	} {
		require.Equal(t, want+"}", c.finish(c.start(given), "201, '', '"+given+"'")["headers"])
		require.Equal(t, want+`, "Idempotency-Replayed": "true"}`, c.start(given)["headers"])
	}
	require.Equal(t, "{}", c.finish(c.start("k"), `201, '', '{"A": null}'`)["headers"])
}

func TestPairReturnsCookiesAndFramingAndStoresNeither(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	const expiring = "a=1; Expires=Wed, 21 Oct 2099 07:28:00 GMT"
	const other = `X-Set-Cookie: "Set-Cookie"`
	for _, test := range []struct {
		name, given string
		want        any
	}{
		{"Set-Cookie", `["` + expiring + `", "b=2"]`, []any{expiring, "b=2"}},
		{"set-cookie", `["a=1"]`, "a=1"},
		{"SET-COOKIE", `"a=1"`, "a=1"},
		{"Content-Length", "0", "0"},
		{"transfer-encoding", `"chunked"`, "chunked"},
	} {
		for _, status := range []string{"201", "402"} {
			key := test.name + status
			given := fmt.Sprintf(`{"X-Set-Cookie": %q, %q: %s}`, other, test.name, test.given)
			var sent, replayed map[string]any
			finished := c.finish(c.start(key), status+", '', '"+given+"'")
			require.NoError(t, json.Unmarshal(fmt.Append(nil, finished["headers"]), &sent))
			require.Equal(t, map[string]any{"X-Set-Cookie": other, test.name: test.want}, sent)
			require.NoError(t, json.Unmarshal(fmt.Append(nil, c.start(key)["headers"]), &replayed))
			require.Equal(t, map[string]any{"X-Set-Cookie": other, "Idempotency-Replayed": "true"}, replayed)
		}
	}
	const list = `SELECT guard.finish($1, 201, '', '[{"Set-Cookie": "a=1"}]')`
	_, err := c.app.Exec(t.Context(), list, c.start("k")["ticket"])
	require.ErrorContains(t, err, "IK009")
}

// JavaScript and PHP turn every parsed body into the same text, so a request for 99 would replay one for 10.
func TestPairRefusesAPlaceholderBody(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	for _, call := range []string{"CALL guard.start", "SELECT * FROM guard.start_in_transaction"} {
		statement := call + "('s', $1, 'POST /orders/1/pay', $2, gen_random_uuid())"
		for _, body := range []string{"[object Object]", "[object Object],[object Object]", "[object Map]", "Array"} {
			_, err := c.app.Exec(t.Context(), statement, call, body)
			require.ErrorContains(t, err, pgtest.InvalidRequestHash, body)
		}
		for _, body := range []string{`{"note": "[object Object]"}`, `["object Object"]`, ""} {
			c.finish(c.query(statement, call+body, body), "201, 'paid'")
			require.Equal(t, "201 paid", c.query(statement, call+body, body).summarize())
			require.Equal(t, "422 key_reused", c.query(statement, call+body, `{"amount": 2}`).summarize())
		}
	}
}

func TestPairStoresARedirect(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	for _, level := range []string{"read committed", "serializable"} {
		for _, status := range []string{"303", "307", "308"} {
			ticket := c.start(level + status)
			run(t, c.app, "BEGIN ISOLATION LEVEL "+level)
			c.finish(ticket, status+", 'moved'")
			run(t, c.app, "COMMIT")
			require.Equal(t, status+" moved", c.start(level+status).summarize())
		}
	}
}

// The work may have charged before it passed on another service's status.
func TestNoStatusReleasesAKeyOfThePair(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	for _, status := range []string{"401", "425", "429"} {
		require.Equal(t, status+" later", c.finish(c.start(status), status+", 'later'").summarize())
		require.Equal(t, "409 outcome_unknown", c.start(status).summarize())

		const recovers = "p_recovers => true"
		first := c.start("recovers"+status, recovers)
		require.Equal(t, false, first["check_first"])
		c.finish(first, status)
		retry := c.start("recovers"+status, recovers)
		require.NotNil(t, retry["ticket"])
		require.Equal(t, true, retry["check_first"])

		c.finish(c.start("released"+status), status+", p_result => 'no_effect'")
		require.NotNil(t, c.start("released" + status)["ticket"])
	}
}

func TestPairRejectsWithReadyResponses(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	const other = "CALL guard.start($1, 'k', 'POST /', 'another request', gen_random_uuid())"
	require.Equal(t, "400 idempotency_key_missing", c.start(nil).summarize())
	require.Equal(t, "400 idempotency_key_invalid", c.start(strings.Repeat("k", 256)).summarize())
	require.Equal(t, "400 scope_missing", c.query(other, nil).summarize())
	claim := c.start("k")
	require.Equal(t, "409 key_in_progress", c.start("k").summarize())
	require.Equal(t, `{"Retry-After": "1", "Content-Type": "application/problem+json"}`, c.start("k")["headers"])
	require.Equal(t, "422 key_reused", c.query(other, "s").summarize())
	c.endLeases()
	require.Equal(t, "409 outcome_unknown", c.start("k").summarize())
	require.Contains(t, c.query(other, "s")["body"], "did not finish")
	require.Equal(t, "201 late", c.finish(claim, "201, 'late'").summarize())
	run(t, c.app, "SET search_path = information_schema")
	require.Equal(t, "422 key_reused", c.start("k").summarize(), "another tenant's schema")

	run(t, c.owner, "BEGIN; SELECT guard.start_in_transaction('s', 'open', 'POST /', 'request', gen_random_uuid())")
	if !pgtest.OnCitus() { // A function's lock_timeout does not reach the workers, so the duplicate would wait.
		require.Equal(t, "409 key_in_progress", c.start("open").summarize())
	}
	run(t, c.owner, "ROLLBACK")
	require.NotNil(t, c.start("open")["ticket"])
}

func TestPairKeepsADoubtThroughAnOutage(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	const recovers, notSent = "p_recovers => true", "503, p_result => 'no_effect'"
	c.finish(c.start("k"), notSent)
	first := c.start("k")
	require.Equal(t, false, first["check_first"])
	c.finish(first, "504")
	require.Equal(t, "409 outcome_unknown", c.start("k").summarize())
	c.finish(c.start("k", recovers), notSent)
	last := c.start("k", recovers)
	require.Equal(t, true, last["check_first"])
	require.Equal(t, first["downstream_key"], last["downstream_key"])

	c.finish(last, "201, 'paid'")
	for _, claim := range []pairRow{first, last} {
		_, err := c.app.Exec(t.Context(), "SELECT guard.finish($1, 201, 'a second order')", claim["ticket"])
		require.ErrorContains(t, err, "IK019")
	}
	require.Equal(t, "201 paid", c.finish(first, "500").summarize())

	run(t, c.owner, "SELECT guard.mark_loss(now())")
	require.Equal(t, true, c.start("lost", recovers)["check_first"])
	require.Equal(t, true, c.start("noted", "p_note => '{}'")["check_first"])
}

func TestPairRenewsForTenLeases(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	const renew = "SELECT guard.renew($1)"
	run(t, c.app, "SET default_transaction_isolation = serializable")
	claim := c.start("k", "p_lease_seconds => 3600")
	require.Equal(t, true, c.query(renew, claim["ticket"])["renew"])
	c.endLeases()
	require.Equal(t, "409 key_in_progress", c.start("k", "p_recovers => true").summarize())
	require.Equal(t, "201 ", c.finish(claim, "201").summarize())

	claim = c.start("brief", "p_lease_seconds => 0.001")
	run(t, c.app, "SELECT pg_sleep(0.011)")
	require.Equal(t, false, c.query(renew, claim["ticket"])["renew"])
}

func TestPairNamesBadInputBeforeTheWork(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	const start = "CALL guard.start('s', 'k', 'POST /', '', gen_random_uuid()"
	for statement, named := range map[string]string{
		"BEGIN;" + start + ")":                                                     "autocommit",
		start + ", p_note => '[1]')":                                               "p_note",
		start + ", p_note => 'order 1')":                                           "p_note",
		start + ", p_lease_seconds => NULL)":                                       "p_lease_seconds",
		start + ", p_lease_seconds => 'NaN')":                                      "p_lease_seconds",
		start + ", p_ttl_seconds => 1)":                                            "p_ttl_seconds",
		"CALL guard.start('s', 'k', 'POST /', '', NULL)":                           "p_attempt",
		"CALL guard.start('s', 'k', '', '', gen_random_uuid())":                    "p_target",
		"CALL guard.start(repeat('s', 256), 'k', 'POST /', '', gen_random_uuid())": "p_scope",
		"SELECT guard.finish(NULL, 201)":                                           "p_ticket",
		"SELECT guard.renew('k')":                                                  "p_ticket",
	} {
		_, err := c.app.Exec(t.Context(), statement)
		require.ErrorContains(t, err, named, statement)
		run(t, c.app, "ROLLBACK")
	}
	require.Empty(t, rows(t, c.owner, "SELECT key FROM guard.idempotency_keys"))
}

func TestPairClaimsInATransactionOfItsOwn(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	run(t, c.app, `DO $$
		DECLARE t text; d text; c boolean; s int; h text; b text;
		BEGIN
			SET LOCAL search_path = pg_catalog;
			CALL guard.start('s', 'k', 'POST /', '', gen_random_uuid(), NULL, false, 60, 60, t, d, c, s, h, b);
		END $$`)
	c.start("plain")
	require.Len(t, rows(t, c.owner, "SELECT DISTINCT app_schema FROM guard.idempotency_keys"), 1)
}

func TestPairSharesKeysWithThePackages(t *testing.T) {
	t.Parallel()
	c := newPairCaller(t)
	claim := c.query(`CALL guard.start(to_json(ARRAY['acme', '17'])::text, '"k"', 'POST /', '茶', gen_random_uuid())`)
	c.finish(claim, "201")
	require.Equal(t, []string{"replay"}, rows(t, c.app,
		`SELECT outcome FROM guard.open_request('["acme","17"]', 'k', 'POST /', sha256($1))`, []byte("茶")))

	random := rand.New(rand.NewPCG(5, 6))
	parts := []string{
		`"`, `"k"`, `"a\"\\"`, `\`, "k", ";", ";a", "; b=?1", ";c=1.5", `;d="x"`, ";e=:YQ==:", ";f=a`", "=", " ", "é", "\n",
		strings.Repeat("x", 254),
	}
	var headers, want []string
	for range 3000 {
		header := parts[random.IntN(5)]
		for range random.IntN(4) {
			header += parts[random.IntN(len(parts))]
		}
		key, _ := httpserver.Key(http.Header{"Idempotency-Key": {header}})
		headers, want = append(headers, header), append(want, key)
	}
	const parse = "SELECT coalesce(guard.parse_key(h), '') FROM unnest($1::text[]) AS h"
	for i, key := range rows(t, c.owner, parse, headers) {
		require.Equal(t, want[i], key, headers[i])
	}
}
