//go:build slow

package upgrade

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

var storedHistories = flag.Int("histories", 300, "how many orders TestAnyStoredHistoryKeepsItsMeaning makes")

// episodes are the parts of a random history. testdata/act.sql has their steps. A ? stands for an amount.
var episodes = []string{
	"refund?", "pending?", "unsent?", "rejected?", "gone?", "retry", "portal?", "transfer?", "resolve", "resolve",
	"refund?, failed", "refund?, failed, resolve", "pending?, undelivered", "failed", "transfer?, reverse", "deliver",
	"refuse", "refuse, closed", "opened?", "lost?", "lost 950", "won?", "extra", "extra, extra-portal?",
	"extra, extra-lost?",
}

func inventHistories(count int) (histories []string) {
	random := rand.New(rand.NewPCG(1, 2))
	for range count {
		var steps []string
		for range 1 + random.IntN(4) {
			amount := []string{" 300", " 600", ""}[random.IntN(3)]
			steps = append(steps, strings.Replace(episodes[random.IntN(len(episodes))], "?", amount, 1))
		}
		histories = append(histories, strings.Join(steps, ", "))
	}
	return histories
}

// meaning is what a release says about an order.
type meaning struct {
	IsDeliverable, IsOwed, HasCase bool
	// IsRefunded is true if refunds that have not failed cover the whole payment.
	IsRefunded bool
	// Automatic is the amount that the reconciler would refund now.
	Automatic int64
	// Retries lists the failed refunds that the shop may send again.
	Retries []string
}

const listMeanings = `
WITH retries AS (SELECT * FROM public.list_retries() WHERE outcome = 'claimed')
SELECT (payments.get_order('owes', o.order_id)).deliverable, o.order_id IN (SELECT order_id FROM %s),
       EXISTS (SELECT FROM payments.cases AS c WHERE c.order_id = o.order_id AND c.resolved_at IS NULL),
       (SELECT sum(m.amount) >= o.amount FROM payments.movements AS m
         WHERE m.order_id = o.order_id AND m.of_id = o.paid_charge_id AND m.status <> 'failed') IS TRUE,
       coalesce(public.try(format('SELECT payments.claim_refusal(''owes'', %%L) -> ''amount''', o.order_id)), '0')::int,
       ARRAY(SELECT r.refund_id FROM retries AS r WHERE r.order_id = o.order_id)
  FROM payments.orders AS o WHERE o.merchant = 'owes' ORDER BY substr(o.order_id, 2)::int`

// readMeanings takes the release's list of the orders that are owed money.
func readMeanings(t *testing.T, conn *pgx.Conn, owed string) []meaning {
	rows, _ := conn.Query(t.Context(), fmt.Sprintf(listMeanings, owed)) // CollectRows returns the error
	meanings, err := pgx.CollectRows(rows, pgx.RowToStructByPos[meaning])
	require.NoError(t, err)
	return meanings
}

func TestAnyStoredHistoryKeepsItsMeaning(t *testing.T) {
	t.Parallel()
	histories := inventHistories(*storedHistories)
	db := restoreHistories(t, histories)
	const work = `SELECT (order_id, kind, reference)::text FROM payments.outbox
		UNION ALL SELECT (movement_id, status, due_at)::text FROM payments.movements WHERE merchant = 'owes'
		ORDER BY 1`
	conn := db.Conn(t)
	old, oldWork := readMeanings(t, conn, "payments.list_owed_orders()"), queryStrings(t, conn, work)
	listed := migrateAndList(t, db)
	conn = db.Conn(t)
	require.Equal(t, oldWork, queryStrings(t, conn, work))

	for i, is := range readMeanings(t, conn, "payments.returns WHERE owed > 0") {
		was, isListed := old[i], slices.Contains(listed, fmt.Sprint("owes h", i))
		has := func(steps ...string) bool {
			return slices.ContainsFunc(steps, func(step string) bool { return strings.Contains(histories[i], step) })
		}
		check := func(holds bool, rule string) {
			assert.True(t, holds, "%s: h%d (%s) was %+v, and is %+v", rule, i, histories[i], was, is)
		}
		hasReturns := has("resolve", "transfer", "portal", "gone", "lost")
		check(is.IsDeliverable == (was.IsDeliverable && !isListed), "only a listed order changes its delivery")
		check(!isListed || was.IsDeliverable && has("gone", "extra-lost"), "a listed order's money is gone")
		check(is.Automatic <= was.Automatic, "no refund starts")
		check(was.IsOwed || !is.IsOwed, "no buyer is owed money anew")
		check(!was.IsOwed || is.IsOwed || is.HasCase || is.IsRefunded || hasReturns, "no debt is forgotten")
		check(was.HasCase || !is.HasCase || was.IsOwed || has("gone"), "no settled order gets a case")
		for _, id := range is.Retries {
			check(slices.Contains(was.Retries, id), "no refund is offered again")
		}
		check(len(is.Retries) == len(was.Retries) || hasReturns, "a failed refund can still be retried")
	}

	const rows = "SELECT r::text FROM payments.returns AS r UNION ALL SELECT c::text FROM payments.cases AS c ORDER BY 1"
	settled := queryStrings(t, conn, rows)
	pgtest.RunScript(t, conn, "SELECT payments.settle_payments(merchant, order_id) FROM payments.orders")
	require.Equal(t, settled, queryStrings(t, conn, rows), "the next change finds nothing to catch up on")
	require.Equal(t, oldWork, queryStrings(t, conn, work))
}
