package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// twoCases opens case 1, about a payment for an unknown order, and case 2, which is
// three days old.
func twoCases(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	run(t, conn, `
		SELECT payments.apply_webhook('webhook:1', 'paid',
			jsonb_build_object('provider', 'alipay', 'number', 'nobodys', 'order_id', 'nobodys', 'trade_no', 'T9', 'amount', 1050, 'currency', 'CNY'))`)
	run(t, conn, `SELECT payments.open_case('shop', 'oversold', 'order-1', 'ch_1', 'ch_1', '{}')`)
	run(t, conn, `UPDATE payments.cases SET opened_at = opened_at - interval '3 days' WHERE case_id = 2`)
}

func TestCasesList(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	text, code := command(t, "", "cases", "list", "--database-url", db.URL)
	require.Zero(t, code, text)
	require.Equal(t, "no such cases\n", text)

	twoCases(t, conn)
	text, code = command(t, "", "cases", "list", "--database-url", db.URL)
	require.Zero(t, code, text)
	require.Regexp(t, `(?m)^CASE +ORDER +OPENED +RESPOND BY +WHAT HAPPENED +WHAT TO DO +MERCHANT$`, text)
	require.Regexp(t, `(?ms)^2 +order-1 .*^1 +nobodys +\S+Z +- +Payment without an order +\S[^\n]* this payment \(T9\)`, text)

	for filters, want := range map[string][]int64{
		"":                                 {2, 1},
		"--kind unknown_order":             {1},
		"--order order-1":                  {2},
		"--older-than 48h":                 {2},
		"--limit 1":                        {2},
		"--state resolved":                 nil,
		"--state= --kind paid_after_close": nil,
	} {
		args := append([]string{"cases", "list", "--json", "--database-url", db.URL}, strings.Fields(filters)...)
		text, code = command(t, "", args...)
		require.Zero(t, code, text)
		var found []int64
		for line := range strings.Lines(text) {
			var c operator.Case
			require.NoError(t, json.Unmarshal([]byte(line), &c))
			found = append(found, c.ID)
		}
		require.Equal(t, want, found, filters)
	}

	for flag, says := range map[string]string{
		"--state=lost": "--state must be open", "--kind=lost": "--kind must be second_payment", "--limit=0": "--limit must be 1 to",
	} {
		text, code = command(t, "", "cases", "list", flag, "--database-url", db.URL)
		require.Equal(t, exitFailed, code)
		require.Contains(t, text, "payonce: "+says)
	}
	text, code = command(t, "", "cases", "list", "--database-url", db.AppURL)
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "connect as the owner")
}

// The list can be filtered by every kind of case.
func TestCasesListTakesEveryKind(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	kinds := strings.Fields(one(t, db.Conn(t), `SELECT pg_catalog.array_to_string(payments.list_case_kinds(NULL), ' ')`))
	require.Greater(t, len(kinds), 8)
	for _, kind := range kinds {
		text, code := command(t, "", "cases", "list", "--kind", kind, "--database-url", db.URL)
		require.Zero(t, code, text)
	}
}

func TestCasesResolve(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	twoCases(t, conn)
	resolve := func(stdin string, args ...string) (string, int) {
		t.Helper()
		return command(t, stdin, append([]string{"cases", "resolve", "--database-url", db.URL}, args...)...)
	}
	open := func() string {
		return one(t, conn, `SELECT count(*)::text FROM payments.cases WHERE resolved_at IS NULL`)
	}

	text, code := resolve("", "1", "--yes")
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, `required flag(s) "reason" not set`)
	text, code = resolve("", "1", "--yes", "--reason", " ")
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "--reason must say why")
	text, code = resolve("", "one", "--yes", "--reason", "why")
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "one is not a case ID")
	text, code = resolve("no\n", "1", "--reason", "refunded at Alipay")
	require.Equal(t, exitRefused, code)
	require.Contains(t, text, "Resolve case 1 (unknown_order of order nobodys, open since ")
	require.Contains(t, text, "not confirmed: nothing was changed")
	require.Equal(t, "2", open())

	text, code = resolve("yes\n", "1", "--reason", "refunded at Alipay, ticket 4711", "--actor", "ann")
	require.Zero(t, code, text)
	require.Contains(t, text, "resolved case 1, and wrote off ¥10.50\n")
	require.Equal(t, "1", open())
	journalled := `SELECT pg_catalog.string_agg(order_id || ' ' || detail::text, ', ') FROM payments.journal WHERE event = 'operator_resolve_case'`
	entry := `nobodys {"kind": "unknown_order", "actor": "ann", "reason": "refunded at Alipay, ticket 4711", ` +
		`"case_id": 1, "written_off": 1050}`
	require.Equal(t, entry, one(t, conn, journalled))
	text, code = command(t, "", "cases", "list", "--state", "resolved", "--database-url", db.URL)
	require.Zero(t, code, text)
	require.Regexp(t, `(?m)^1 +nobodys +\S+Z +- +Payment without an order +Nothing: resolved \S+Z by ann: refunded at Alipay, ticket 4711 +-$`, text)

	text, code = resolve("", "1", "--reason", "again", "--actor", "bob")
	require.Equal(t, exitRefused, code)
	require.Contains(t, text, "nothing was changed: case 1 was resolved before", "no question")
	require.Equal(t, "ann", one(t, conn, `SELECT resolved_by FROM payments.cases WHERE case_id = 1`))
	require.Equal(t, entry, one(t, conn, journalled))
	text, code = resolve("", "3", "--reason", "why", "--json")
	require.Equal(t, exitRefused, code)
	require.JSONEq(t, `{"outcome": "gone", "case_id": 3}`, text)
	text, code = resolve("", "2", "--reason", "sent from the other store", "--yes", "--json")
	require.Zero(t, code, text)
	require.JSONEq(t, `{"outcome": "resolved", "case_id": 2}`, text)
}
