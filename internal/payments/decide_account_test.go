package payments_test

import (
	"cmp"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

// decideAccountSQL makes the three decisions of an account, as describe_payment does. The payment is 1000, and nothing
// has gone back or is promised, unless the example says so.
const decideAccountSQL = `
WITH given AS (
    SELECT jsonb_populate_record(NULL::payments.payment_sums, '{
               "paid": 1000, "refunded": 0, "unrecorded": 0, "underway": 0, "running": 0, "awaited": 0, "external": 0,
               "waiting": 0, "at_provider": 0, "lost": 0, "contested": 0, "exchange": 0, "overflow": 0}'
               || $1::jsonb) AS sums,
           jsonb_populate_record(NULL::payments.returns, '{"promised": 0, "written_off": 0, "replaced": 0}'
               || $2::jsonb) AS stored,
           nullif($3::text, '') AS cause, $4::boolean AS is_refused, nullif($5::text, '') AS holding
), debt AS (
    SELECT jsonb_populate_record(payments.decide_debt(
               p_sums => sums, p_stored => stored, p_is_own => cause IS NULL,
               p_owes_all => is_refused OR cause IS NOT NULL AND (stored).hold IS DISTINCT FROM 'unverified_payment'),
               jsonb_build_object('has_case', false, 'reason', 'unpaid', 'held', nullif(cause, 'second_payment'))
           ) AS account
      FROM given
)
SELECT to_jsonb(payments.decide_review(
           p_account => CASE WHEN cause IS NOT NULL THEN account ELSE payments.decide_delivery(
               p_account => account, p_is_refused => is_refused, p_is_released => (stored).released,
               p_holding => holding) END,
           p_stored => stored, p_cause => cause, p_holding => holding, p_now => '2026-01-01T12:00:00Z'))
  FROM given, debt`

// accountExample gives a payment's sums and its row of payments.returns as JSON. want has the attributes to check.
type accountExample struct {
	sums, stored, cause, holding string
	isRefused                    bool
	want                         string
}

func checkAccounts(t *testing.T, examples map[string]accountExample) {
	t.Helper()
	conn := connectWithoutTables(t)
	for name, e := range examples {
		var got, want map[string]any
		require.NoError(t, json.Unmarshal([]byte(e.want), &want), name)
		row := conn.QueryRow(t.Context(), decideAccountSQL,
			cmp.Or(e.sums, "{}"), cmp.Or(e.stored, "{}"), e.cause, e.isRefused, e.holding)
		require.NoError(t, row.Scan(&got), name)
		require.Subset(t, got, want, name)
	}
}

func TestDecideDebt(t *testing.T) {
	t.Parallel()
	const promised = `{"promised": 300}`
	checkAccounts(t, map[string]accountExample{
		"a sale owes nothing":     {want: `{"owed": 0, "refundable": 1000, "excess": 0}`},
		"a failed refund is owed": {stored: promised, want: `{"owed": 300, "at_stake": 300}`},
		"a refund pays it": {
			sums: `{"refunded": 300, "at_provider": 300}`, stored: promised, want: `{"owed": 0, "refundable": 700}`,
		},
		"so does one that is on its way": {sums: `{"underway": 300}`, stored: promised, want: `{"owed": 0}`},
		"but not one that has yet to be accepted": {
			sums: `{"underway": 300, "running": 300, "awaited": 300}`, stored: promised, want: `{"owed": 300}`,
		},
		"or one that cannot reach the buyer": {
			sums: `{"waiting": 300}`, stored: promised, want: `{"owed": 300, "stranded": 300}`,
		},
		"an open dispute suspends the debt": {
			sums: `{"contested": 1000}`, stored: promised, want: `{"owed": 0, "at_stake": 300, "refundable": 0}`,
		},
		"a lost dispute pays part of it": {
			sums: `{"lost": 200}`, stored: promised, want: `{"owed": 100, "refundable": 0}`,
		},
		"a write-off ends it": {
			stored: `{"promised": 300, "written_off": 300}`, want: `{"owed": 0, "refundable": 700}`,
		},
		"a replaced write-off counts once in the debt, and twice in what can be refunded": {
			sums: `{"refunded": 300, "at_provider": 300}`, isRefused: true,
			stored: `{"promised": 300, "written_off": 300, "replaced": 300}`,
			want:   `{"owed": 700, "refundable": 400, "excess": 0}`,
		},
		"a refused order owes the rest": {sums: `{"refunded": 400}`, isRefused: true, want: `{"owed": 600}`},
		"an extra payment owes all":     {cause: "second_payment", want: `{"owed": 1000}`},
		"so does a held one of our buyer": {
			sums: `{"paid": 700}`, cause: "amount_mismatch", want: `{"owed": 700, "refundable": 700}`,
		},
		"but not one that may be another system's": {
			stored: `{"hold": "unverified_payment"}`, cause: "unknown_order", want: `{"owed": 0, "at_stake": 1000}`,
		},
		"a hold makes the debt unknown": {
			stored: `{"promised": 300, "hold": "refunded_at_provider"}`, want: `{"owed": 0, "at_stake": 1000}`,
		},
		"more than was promised is an excess": {sums: `{"refunded": 600}`, stored: promised, want: `{"excess": 300}`},
		"so is more than was paid": {
			sums: `{"refunded": 300, "lost": 1000}`, stored: promised, want: `{"excess": 300}`,
		},
		"but not by an exchange rate":      {sums: `{"lost": 1020, "exchange": 20}`, want: `{"excess": 0}`},
		"a dispute that leaves little":     {sums: `{"lost": 950}`, want: `{"hold": "returned", "at_stake": 50}`},
		"another payment's loss is repaid": {sums: `{"overflow": 200}`, stored: promised, want: `{"owed": 100}`},
	})
}

func TestDecideDelivery(t *testing.T) {
	t.Parallel()
	checkAccounts(t, map[string]accountExample{
		"a sale":          {want: `{"reason": null, "can_deliver": false}`},
		"a partial debt":  {stored: `{"promised": 300}`, want: `{"reason": null, "can_deliver": true}`},
		"a refused order": {isRefused: true, want: `{"reason": "refused", "can_deliver": false}`},
		"an open dispute": {sums: `{"contested": 1}`, want: `{"reason": "disputed", "can_deliver": false}`},
		"a full refund on its way": {
			sums: `{"underway": 1000}`, stored: `{"promised": 1000}`,
			want: `{"reason": "returned", "can_deliver": false}`,
		},
		"a full refund that failed": {
			stored: `{"promised": 1000}`, want: `{"reason": "refund_failed", "can_deliver": true}`,
		},
		"and that staff have released": {stored: `{"promised": 1000, "released": true}`, want: `{"reason": null}`},
		"a write-off of the rest": {
			sums: `{"refunded": 500}`, stored: `{"promised": 900, "written_off": 500}`,
			want: `{"reason": "refund_failed"}`,
		},
		"that a refund has replaced": {
			sums: `{"refunded": 500}`, stored: `{"promised": 500, "written_off": 500, "replaced": 500}`,
			want: `{"reason": null}`,
		},
		"a case that holds the delivery": {holding: "oversold", want: `{"reason": "oversold", "can_deliver": false}`},
		"a hold": {
			stored: `{"hold": "refunded_at_provider"}`, want: `{"reason": "refunded_at_provider", "can_deliver": true}`,
		},
		"a hold for another amount": {stored: `{"hold": "amount_mismatch"}`, want: `{"reason": "unconfirmed"}`},
	})
}

func TestDecideReview(t *testing.T) {
	t.Parallel()
	checkAccounts(t, map[string]accountExample{
		"a sale": {want: `{"needs_case": false, "case_kind": null, "status": "paid"}`},
		"a partial debt": {
			stored: `{"promised": 300}`, want: `{"needs_case": true, "case_kind": "refund_failed", "status": "paid"}`,
		},
		"a client that was told to retry": {
			stored: `{"promised": 1000, "paused_until": "2026-01-01T12:01:00Z"}`,
			want:   `{"needs_case": false, "is_due": true, "status": "refunding"}`,
		},
		"and has not": {
			stored: `{"promised": 1000, "paused_until": "2026-01-01T11:59:00Z"}`,
			want:   `{"needs_case": true, "is_due": false, "status": "under_review"}`,
		},
		"a refusal": {
			stored: `{"refusal": "automatic"}`, isRefused: true,
			want: `{"needs_case": false, "is_due": true, "status": "refunding"}`,
		},
		"a refusal under a hold": {
			stored: `{"refusal": "automatic", "hold": "refunded_at_provider"}`, isRefused: true,
			want: `{"needs_case": true, "is_due": false, "case_kind": "refunded_at_provider"}`,
		},
		"a refund that waits at the provider": {
			sums: `{"waiting": 300}`, stored: `{"promised": 300}`, want: `{"case_kind": "refund_undelivered"}`,
		},
		"a write-off": {
			stored: `{"promised": 1000, "written_off": 1000}`, want: `{"needs_case": false, "status": "resolved"}`,
		},
		"a held payment is never due": {
			cause: "amount_mismatch",
			want:  `{"needs_case": true, "is_due": false, "case_kind": "amount_mismatch", "status": "under_review"}`,
		},
		"a held payment that has gone back": {
			sums: `{"refunded": 1000}`, stored: `{"hold": "unverified_payment"}`, cause: "unknown_order",
			want: `{"needs_case": false, "case_kind": null, "status": "refunded"}`,
		},
		"a provisional payment has its line's case": {
			stored: `{"hold": "provisional"}`, cause: "unknown_payment", want: `{"needs_case": false, "owed": 0}`,
		},
	})
}
