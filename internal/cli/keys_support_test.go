package cli

import (
	"crypto/sha256"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func saveFile(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

// dumpKeys returns every key and its history.
func (g guardOnly) dumpKeys() string {
	return one(g.t, g.conn, `SELECT string_agg(k::text, '' ORDER BY key) FROM guard.idempotency_keys AS k`) +
		one(g.t, g.conn, `SELECT count(*)::text FROM guard.operator_log`)
}

// find returns the names and states of the keys that a command lists.
func (g guardOnly) find(args ...string) string {
	g.t.Helper()
	var found []string
	for row := range strings.Lines(g.keys(0, append(args, "--json")...)) {
		var key operator.Key
		if json.Unmarshal([]byte(row), &key) == nil {
			found = append(found, key.Key+":"+key.State)
		}
	}
	return strings.Join(found, " ")
}

func TestARejectedDecisionChangesNothing(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	g.attempt("17", "k", "POST /checkout", "", 0)
	g.attempt("17", "job", "RUN", "", 0)
	g.letPass("2 hours")
	attempt := one(t, g.conn, `SELECT 'a' || fence FROM guard.inspect('17', 'k')`)
	before := g.dumpKeys()
	for want, args := range map[string][]string{
		"is not JSON":              {"k", "--status=201", "--body-file", saveFile(t, "{order: 1001}")},
		"from 200 to 599":          {"k", "--status=0"},
		"no charge or refund":      {"k", "--moved"},
		"the job's result as JSON": {"job", "--status=204"},
	} {
		args = append([]string{"resolve", "17", "--reason=x", "--yes"}, args...)
		require.Contains(t, g.keys(exitFailed, args...), want)
	}
	sheet := "scope,key,attempt,action,status\n17,k," + attempt + ",release\n17,job,a1,resolve,204\n"
	require.Contains(t, g.keys(exitFailed, "apply", saveFile(t, sheet), "--reason=x", "--yes"), "line 3: the body")
	corrected := []string{
		"resolve", "17", "k", "--attempt", attempt, "--status=201", "--reason=x",
		"--body-file", saveFile(t, `{"order":1}`),
	}
	require.Contains(t, g.keys(exitRefused, corrected...),
		"To store: status 201, content type application/json, 11 bytes.\n  {\"order\":1}\nResolve key k")
	require.Equal(t, before, g.dumpKeys())
	g.keys(0, append(corrected, "--yes")...)
	require.Equal(t, "job=0 k=201", g.listStatuses())
}

func TestScriptsOfEarlierReleasesDecideKeys(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	g.attempt("17", "paid", "POST /checkout", "", 0)
	g.attempt("17", "unpaid", "POST /checkout", "", 0)
	g.letPass("2 hours")
	g.keys(0, "resolve", "17", "paid", "--status=201", "--reason=x", "--yes")
	require.Equal(t, "201 {} 0", one(t, g.conn, `
		SELECT concat_ws(' ', response_status, coalesce(response_headers, '{}'), coalesce(length(response_body), 0))
		  FROM guard.idempotency_keys WHERE key = 'paid'`))
	attempt := one(t, g.conn, `SELECT 'a' || fence FROM guard.inspect('17', 'unpaid')`)
	sheet := "scope,key,attempt,action,provider_http_status\n17,unpaid," + attempt + ",release,404\n"
	require.Contains(t, g.keys(0, "apply", saveFile(t, sheet), "--reason=x", "--yes"), "provider_http_status = 404")
	require.Equal(t, "paid=201", g.listStatuses())
}

func TestARejectedVerdictChangesNoPayment(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	g := guardOnly{t, db, db.Conn(t)}
	inDoubt(t, g.conn)
	dump := func() string { return g.dumpKeys() + one(t, g.conn, `SELECT count(*)::text FROM payments.journal`) }
	before := dump()
	require.Contains(t, g.keys(exitFailed, "resolve", "shop", "pay-1", "--status=402", "--reason=x", "--yes"), "--moved")
	require.Equal(t, before, dump())
}

func TestKeysFindByReferenceAndAfterARelease(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	downstream := g.attempt("17", "k", "POST /checkout", `{"order":"A-1"}`, 0)
	derive := func(downstream, step string) string {
		return one(t, g.conn, "SELECT guard.reference('"+downstream+"', '"+step+"')")
	}
	reference, done := derive(downstream, "charge"), g.attempt("18", "done", "RUN", "", 200)
	require.Equal(t, "k:in_doubt", g.find("find", reference, "--step=charge"))
	require.Contains(t, g.keys(0, "find", " "+strings.ToLower(reference)), reference)
	require.Equal(t, "done:completed", g.find("find", derive(done, "refund")))
	require.Equal(t, "done:completed", g.find("find", derive(done, "100%"), "--step=100%"))
	require.Contains(t, g.keys(0, "find", derive(done, "payout")), "This search tried: charge, refund.")

	g.keys(0, "release", "17", "k", "--actor=Ann", "--reason=no charge", "--yes", "--recent")
	for _, args := range [][]string{
		{"find", "17"}, {"find", "A-1"}, {"find", reference}, {"find", downstream}, {"list", "--route=/checkout"},
		{"list", "--state=released"},
	} {
		require.Equal(t, "k:released", g.find(args...), args)
	}
	require.Contains(t, g.keys(0, "find", "17"), "released by Ann: no charge")
	require.Contains(t, g.keys(0, "show", "17", "k"), downstream)
	require.Equal(t, "done:completed", g.find("list"))
	require.Equal(t, "0", one(t, g.conn, `SELECT dropped::text FROM guard.count_doubts()`), "a release raises no alert")

	g.attempt("17", "k", "POST /checkout", "", 201)
	require.Equal(t, "k:completed k:released", g.find("find", reference), "the customer may have paid twice")
	g.keys(0, "forget", "18", "done", "--reason=wrong", "--yes")
	require.Equal(t, "done:forgotten", g.find("find", done))

	// An earlier version logged a release without its request, and an operator's release may never have followed.
	run(t, g.conn, `INSERT INTO guard.operator_log VALUES ('19', 'old', 1, 'release', 'Ann', 'why', false, now())`)
	g.attempt("19", "kept", "POST /checkout", "", 0)
	run(t, g.conn, `SELECT guard.operator_take('19', 'kept', 'release', 'Ann', 'why')`)
	require.Equal(t, "kept:held old:released", g.find("find", "19"))
}

func TestTheLogKeepsNoQueryString(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	for _, scope := range []string{"17", "proxy/shop/fixed/a"} {
		for action, status := range map[string]int{"release": 0, "forget": 201} {
			g.attempt(scope, action, "POST /checkout?token=secret", "", status)
			g.letPass("2 hours")
			search := "SELECT downstream_key FROM guard.operator_search('" + action + "', p_scope => '" + scope + "')"
			downstream := one(t, g.conn, search)
			g.keys(0, action, scope, action, "--reason=x", "--yes")
			require.Regexp(t, "^"+action+":(released|forgotten)$", g.find("find", downstream))
		}
	}
	const logged = `SELECT string_agg(DISTINCT concat(request_path, request_hash), ', ') FROM guard.operator_log`
	require.Equal(t, "POST /checkout", one(t, g.conn, logged))

	// An earlier version logged the query and the hash instead of the downstream key.
	downstream := g.attempt("18", "old", "POST /checkout?a=1", "", 0)
	run(t, g.conn, `INSERT INTO guard.operator_log
		VALUES ('18', 'old', 1, 'release', 'Ann', 'why', false, now(), 'POST /checkout?a=1', sha256(''), now())`)
	run(t, g.conn, `DELETE FROM guard.idempotency_keys WHERE scope = '18'`)
	require.Equal(t, "old:released", g.find("find", downstream))
	g.keys(exitRefused, "forget", "17", "--all", "--reason=asked", "--yes")
	require.Equal(t, "0", one(t, g.conn, `SELECT count(downstream_key)::text FROM guard.operator_log WHERE scope = '17'`))
}

func TestAWrongReleaseIsExplained(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	g.attempt("17", "k", "POST /checkout", "", 0)
	require.Contains(t, g.keys(exitRefused, "release", "17", "k", "--reason=no charge", "--yes"), "give --recent")
	require.Contains(t, g.keys(exitRefused, "resolve", "17", "k", "--status=402", "--reason=x", "--yes"), "give --recent")
	require.Equal(t, "k:in_doubt", g.find("find", "17"))
	g.keys(0, "release", "17", "k", "--actor=Li", "--reason=no charge", "--yes", "--recent")
	const remedy = "Li released this key, so a retry runs again. That cannot be undone. If the provider does show"
	require.Contains(t, g.keys(exitRefused, "resolve", "17", "k", "--status=402", "--reason=x", "--yes"), remedy)
	require.Contains(t, g.keys(exitRefused, "resolve", "17", "x", "--status=402", "--reason=x", "--yes"), "no such key")
	for _, want := range []string{remedy, "POST /checkout, claimed", "by Li: no charge\n"} {
		require.Contains(t, g.keys(0, "show", "17", "k"), want)
	}
	g.attempt("17", "k", "POST /checkout", "", 201)
	require.Contains(t, g.keys(0, "show", "17", "k"), "Li released this key, and the key was then used again")

	g.attempt("17", "purged", "POST /checkout", "", 0)
	g.letPass("40 days")
	run(t, g.conn, "CALL guard.purge()")
	require.Contains(t, g.keys(exitRefused, "release", "17", "purged", "--reason=x", "--yes"), "was in doubt")
	g.attempt("17", "purged", "POST /checkout", "", 201)
	require.Contains(t, g.keys(0, "show", "17", "purged"), "An earlier request was left in doubt")
}

func TestKeysFindOtherSpellings(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	g.attempt(`["acme","21"]`, "ann", "POST /checkout", `{"to":["Ann@Example.com"],"n":1,"name":"LI"}`, 0)
	g.attempt("22", "bo", "POST /checkout", `{"to":"Bo@Example.com","name":"Li"}`, 0)
	g.keys(0, "release", "22", "bo", "--reason=x", "--yes", "--recent")
	g.attempt(fmt.Sprintf("proxy/shop/header/%x", sha256.Sum256([]byte("9:X-User-Id2:77"))), "k", "POST /", "", 0)
	for text, want := range map[string]string{
		"ann@example.com": "ann:in_doubt", " BO@EXAMPLE.COM": "bo:released", "x-user-id:77": "k:in_doubt", "ACME": "",
	} {
		require.Equal(t, want, g.find("find", text), text)
	}
	require.Contains(t, g.keys(0, "find", "li"), "Search for each of them: LI, Li")
	require.Contains(t, g.keys(0, "find", "ACME"), "letter case matters")
	require.Contains(t, g.keys(0, "list", "--scope=21"), "use payonce keys find")
	require.Equal(t, "no such keys\n", g.keys(0, "list", `--scope=["acme","21"]`, "--state=held"))
}

func TestKeysApplyWarnsOfWhatTheFileDoes(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	g.attempt("17", "k", "POST /checkout", "", 0)
	sheet := "scope,key,attempt,action,status,body,Ticket\n17,k," +
		one(t, g.conn, `SELECT 'a' || fence FROM guard.inspect('17', 'k')`) + ",resolve,201,{},T-1"
	prompt := g.keys(exitRefused, "apply", saveFile(t, sheet), "--reason=x")
	require.Contains(t, prompt, "Ignored: Ticket = T-1")
	require.NotContains(t, prompt, "moves money again")
}

func TestTheNoteOfAReleasedKeyIsErased(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	for _, scope := range []string{"asked", "forgotten", "aged"} {
		g.attempt(scope, scope, "POST /checkout", `{"email":"mei@example.com"}`, 0)
		g.keys(0, "release", scope, scope, "--reason=no charge", "--yes", "--recent")
	}
	g.keys(0, "erase-note", "asked", "asked", "--reason=asked", "--yes")
	g.keys(exitRefused, "erase-note", "asked", "asked", "--reason=asked", "--yes")
	g.keys(exitRefused, "forget", "forgotten", "--all", "--reason=asked", "--yes")
	for _, step := range [][2]string{{"89 days", "aged:released"}, {"2 days", ""}} {
		run(t, g.conn, "UPDATE guard.operator_log SET "+pgtest.Backdate(step[0], "at"))
		run(t, g.conn, "CALL guard.purge()")
		require.Equal(t, step[1], g.find("find", "mei@example.com"))
	}
	require.Equal(t, "aged:released", g.find("find", "aged"))
}

func TestKeysListByTheProxysRoute(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	for _, key := range [][2]string{
		{"plain", "POST /orders/7/pay"}, {"odd", "PUT /Orders/%E8%8C%B6/p%61y/?a=1"}, {"deep", "POST /orders/7/8/pay"},
		{"tea", "POST /%E8%8C%B6/v1.0(a)"},
	} {
		g.attempt("17", key[0], key[1], "", 0)
	}
	for route, want := range map[string]string{
		"/orders/{id}/pay": "odd plain", "POST /orders/{id}/pay/": "plain", "/orders/*/pay": "deep odd plain",
		"/orders/{id:[0-9]{1,3}}/pay": "plain", "/orders/{rest:.*}": "deep odd plain", "/茶/v1.0(a)": "tea",
		"/茶/v1...(a)": "", "/orders/:id/pay": "", "/orders/{id/pay": "", "https://shop/orders/7/pay": "", "orders": "",
	} {
		require.Equal(t, want, strings.ReplaceAll(g.find("list", "--route", route), ":in_doubt", ""), route)
		require.Equal(t, want == "", strings.Contains(g.keys(0, "list", "--route", route), "as in /orders/{id}/pay"))
	}
	require.Equal(t, "no such keys\n", g.keys(0, "list", "--route=/orders/{id}/pay", "--state=completed"))
	require.Contains(t, g.keys(0, "list", "--state=in_doubt", "--status=5xx"), "no status can match")
	require.Contains(t, g.keys(exitFailed, "list", "--route=/{id:(}"), "--route has a regular expression")
}

func TestEveryExportedKeyIsFoundAgain(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	rewritten := map[string]string{ // by a spreadsheet
		"2026-1-2": "2026/1/2", "true": "TRUE", "1.50": "1.5", "Sept2": "2-Sep", "9:30 pm": "21:30", "1月2日": "1/2",
	}
	for _, name := range slices.AppendSeq([]string{
		"ann", "ann ", " ann", " ", "'=1", "=1", "007", "007\t", "a\r\nb", "\u200bann", "茶\u3000",
	}, maps.Keys(rewritten)) {
		g.attempt(name, name, "POST /checkout", "", 0)
	}
	rows, err := csv.NewReader(strings.NewReader(g.keys(0, "list", "--csv"))).ReadAll()
	require.NoError(t, err)
	var sheet strings.Builder
	for i := range rows {
		if name, ok := rewritten[rows[i][0]]; ok {
			rows[i][0], rows[i][1] = name, name
		}
		rows[i] = append(rows[i], map[bool]string{true: "action", false: "release"}[i == 0])
	}
	require.NoError(t, csv.NewWriter(&sheet).WriteAll(rows))
	require.Contains(t, g.keys(0, "apply", saveFile(t, sheet.String()), "--reason=x", "--yes", "--recent"), "Done: 17.")
}

func TestCommandsTakeAnApplicationsURL(t *testing.T) {
	t.Parallel()
	g := installGuard(t)
	g.attempt("17", "k", "POST /checkout", "", 0)
	_, rest, _ := strings.Cut(g.db.URL, "://")
	if !strings.Contains(rest, "?") {
		rest += "?"
	}
	for url, want := range map[string]string{
		"postgresql+psycopg://" + rest: "POST /checkout", "postgresql://" + rest + "&schema=public": "POST /checkout",
		"mysql://" + rest:                   "--database-url (PAYONCE_DATABASE_URL): the URL begins with mysql://",
		"postgres://" + rest + "&pooling=1": `"pooling" (SQLSTATE 42704)`,
	} {
		text, code := command(t, "", "keys", "list", "--database-url", url)
		require.Contains(t, text, want)
		require.Equal(t, want == "POST /checkout", code == 0)
		require.Equal(t, strings.Contains(url, "pooling"), strings.Contains(text, "remove that parameter"))
	}
}
