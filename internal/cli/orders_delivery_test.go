package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestOrdersDeliverAndRefuse(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	read := func(sql string) (value string) {
		t.Helper()
		require.NoError(t, conn.QueryRow(t.Context(), sql).Scan(&value))
		return value
	}
	// Citus forwards only a bare call to the merchant's worker, and its case IDs do not start at 1.
	pgtest.RunScript(t, conn, `SELECT payments.start_charge(
		'shop', 'k', 'POST /v1/charges', sha256('a'), 'tea', 'ch_tea', 'stripe', 1000, 'USD', 'tea', 'tea', false)`)
	pgtest.RunScript(t, conn, `SELECT payments.finish_attempt('shop', 'k', `+
		read("SELECT fence::text FROM payments.movements")+
		`, 'tea', 'ch_tea', '{"result": "succeeded", "amount": 1000, "currency": "USD"}', 'succeeded', 201)`)
	findCase := func() string { return read("SELECT case_id::text FROM payments.cases WHERE resolved_at IS NULL") }
	run := func(want int, args ...string) string {
		t.Helper()
		text, code := command(t, "no\n", append(args, "--database-url", db.URL)...)
		require.Equal(t, want, code, text)
		return text
	}
	act := func(want int, args ...string) string {
		t.Helper()
		return run(want, append(args, "--reason", "a mistake", "--actor", "Ann", "--yes")...)
	}
	act(0, "orders", "record-repayment", "tea", "10.00", "--reference", "T1")
	act(0, "orders", "reverse-repayment", "tea", "--reference", "T1")
	require.Regexp(t, `tea .* no: refund_failed`, run(0, "orders", "list", "--state", "owed"))
	first := findCase()
	require.Contains(t, run(exitRefused, "cases", "resolve", first, "--reason", "r"), "you write off US$10.00")
	require.Contains(t, act(0, "cases", "resolve", first), "wrote off US$10.00")
	run(exitRefused, "cases", "reopen", first, "--reason", "not confirmed")
	act(0, "cases", "reopen", first)
	act(exitRefused, "cases", "reopen", first)
	act(0, "cases", "resolve", findCase())
	require.Contains(t, run(0, "orders", "show", "tea"), "is written off. Ann decided that.")

	run(exitRefused, "orders", "deliver", "tea", "--reason", "not confirmed")
	require.Contains(t, act(0, "orders", "deliver", "tea"), "Deliverable. Nothing has to be done.")
	require.Contains(t, act(0, "orders", "deliver", "tea"), "is unchanged")
	require.Contains(t, run(0, "orders", "list", "--json"), `"deliverable":true`)

	run(exitRefused, "orders", "refuse", "tea", "--reason", "not confirmed")
	act(exitRefused, "orders", "refuse", "coffee")
	require.Contains(t, act(0, "orders", "refuse", "tea"), "is refused.")
	act(exitRefused, "orders", "deliver", "tea")
	require.Regexp(t, `tea .* no: refused`, run(0, "orders", "list", "--state", "owed"))
	require.Regexp(t, `(?s)Ann released the order for delivery: a mistake\..*Ann refused the order: a mistake\.`,
		run(0, "orders", "show", "tea"))
}
