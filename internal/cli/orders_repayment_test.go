package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestOrdersRecordAndReverseARepayment(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	pgtest.RunScript(t, db.Conn(t), `
		SELECT payments.finish_attempt('shop', 'k', r.fence, 'tea', 'ch_tea',
		       '{"result": "succeeded", "amount": 1000, "currency": "USD"}', 'succeeded', 201)
		  FROM payments.start_charge('shop', 'k', 'POST /v1/charges', sha256('a'), 'tea', 'ch_tea', 'stripe', 1000, 'USD', 'tea', 'tea', false) AS r`)
	run := func(want int, args ...string) string {
		t.Helper()
		text, code := command(t, "no\n", append(append([]string{"orders"}, args...), "--database-url", db.URL)...)
		require.Equal(t, want, code, text)
		return text
	}
	act := func(want int, reference string, args ...string) string {
		t.Helper()
		return run(want, append(args, "--reference", reference, "--reason", "card closed", "--actor", "Ann", "--yes")...)
	}
	run(exitRefused, "record-repayment", "tea", "3.00", "--reference", "T1", "--reason", "not confirmed")
	for _, amount := range []string{"0", "3.001", "three", "10.01"} {
		act(exitRefused, "T1", "record-repayment", "tea", amount)
	}
	act(exitRefused, " ", "record-repayment", "tea", "3.00")
	require.NotContains(t, act(0, "T1", "record-repayment", "tea", "3.00"), "already")
	require.Contains(t, act(0, "T1", "record-repayment", "tea", "3.00"), "already recorded")
	require.Contains(t, run(0, "show", "tea"), "Ann recorded a repayment of US$3.00 outside Stripe: card closed.")
	require.Contains(t, run(0, "show", "tea", "--json"), `"refundable": 700`)

	act(exitRefused, "T2", "reverse-repayment", "tea")
	act(0, "T1", "reverse-repayment", "tea")
	require.Contains(t, run(0, "show", "tea", "--json"), `"refundable": 1000`)
	require.Contains(t, run(0, "show", "tea", "--json"), `"action": "check_repayment"`)
	require.Contains(t, act(exitRefused, "T1", "record-repayment", "tea", "3.00"), "reverse it first")
}
