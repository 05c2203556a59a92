//go:build slow

package lostcommits

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/payments/recovery"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// emptyAccount has a real adapter's references and rate limit, and knows no payment.
type emptyAccount struct {
	psp.Provider
	queries *atomic.Int64
}

func (a emptyAccount) Query(context.Context, psp.Trade) psp.ChargeResult {
	a.queries.Add(1)
	time.Sleep(200 * time.Millisecond)
	return psp.Response{Verdict: psp.NotFound}.ForCharge()
}

// inWindow runs look-ups in a recovery window, at one provider. It returns how many status queries they took.
//
// The clock is virtual and stands still while the processor or the database works, so only the rate limit counts.
func (w *world) inWindow(provider psp.Provider, work func(lookUp func(orderID string))) (calls int) {
	w.ask("guard.mark_loss('1999-12-31')") // The virtual clock starts in 2000.
	account, log := emptyAccount{provider, new(atomic.Int64)}, slog.New(slog.DiscardHandler)
	synctest.Test(w.t, func(t *testing.T) {
		pool, err := pgxpool.New(t.Context(), w.db.AppURL)
		require.NoError(t, err)
		defer pool.Close()
		service, err := payments.New(pool, []psp.Provider{account}, payments.DefaultConfig(), log)
		require.NoError(t, err)
		defer service.Halt()
		lookups, amount := recovery.New(service, log), money.Money{Amount: price, Currency: "CNY"}
		work(func(orderID string) {
			assert.NoError(t, lookups.LookUpForRequest(t.Context(), "shop", orderID, amount))
		})
	})
	return int(account.queries.Load())
}

func (w *world) findProvider(name string) psp.Provider {
	return w.providers[slices.IndexFunc(w.providers, func(p psp.Provider) bool { return p.Name() == name })]
}

// The rate limits are 200 queries a second at WeChat Pay, and 400 at 2C2P. A search that stops at three unknown
// references takes four and three queries, so it can serve 50 and 133 orders a second. A full one takes seven more.
func TestLongerSearchCostsAWindowNoOrders(t *testing.T) {
	t.Parallel()
	const seconds = 20
	for _, test := range []struct {
		provider         string
		perSecond, short int
		queriesPerLookup float64
	}{{"wechat", 18, 4, 11}, {"wechat", 50, 4, 4}, {"2c2p", 40, 3, 10}, {"2c2p", 133, 3, 3}} {
		t.Run(fmt.Sprint(test.provider, " ", test.perSecond), func(t *testing.T) {
			t.Parallel()
			w, orders := newWorld(t, pgtest.New(t)), seconds*test.perSecond
			calls := w.inWindow(w.findProvider(test.provider), func(lookUp func(string)) {
				var running sync.WaitGroup
				for n := range orders {
					running.Go(func() { lookUp(fmt.Sprint("order", n)) })
					time.Sleep(time.Second / time.Duration(test.perSecond))
				}
				running.Wait()
			})
			checked, err := strconv.Atoi(w.ask("count(*) FROM payments.order_lookups WHERE unchecked = '{}'"))
			require.NoError(t, err)
			require.Equal(t, test.short*orders+7*checked, calls, "every search ends in time, and only a full one counts")
			require.InDelta(t, test.queriesPerLookup, float64(calls)/float64(orders), 0.2)
		})
	}
}

// The first order's search uses up the spare calls, so the second order's stops at three unknown references.
func TestDirectDebitWaitsForTheFullSearch(t *testing.T) {
	t.Parallel()
	w := newWorld(t, pgtest.New(t))
	const waiting = `ARRAY[payments.needs_lookup('shop', 'order2'),
		payments.needs_lookup('shop', 'order2', 'wechat')]`
	calls := w.inWindow(slowProvider{w.findProvider("wechat")}, func(lookUp func(string)) {
		lookUp("order1")
		lookUp("order2")
		assert.Equal(t, "{f,t}", w.ask(waiting), "a QR code goes ahead, and a direct debit waits")
		lookUp("order2")
	})
	require.Equal(t, 11+4+11, calls)
	require.Equal(t, "{f,f}", w.ask(waiting))
}
