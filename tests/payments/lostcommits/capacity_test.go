//go:build slow

package lostcommits

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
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

// offerOrders looks up new orders in a recovery window. It starts a number of them at once in each interval. It returns
// how many were finished in time, and how many status queries that took.
//
// The clock is virtual and stands still while the processor or the database works, so only the rate limit counts.
func offerOrders(t *testing.T, provider string, orders, atOnce int, interval time.Duration) (served string, calls int) {
	w := newWorld(t, pgtest.New(t))
	w.ask("guard.mark_loss('1999-12-31')") // The virtual clock starts in 2000.
	adapter := w.providers[slices.IndexFunc(w.providers, func(p psp.Provider) bool { return p.Name() == provider })]
	account, log := emptyAccount{adapter, new(atomic.Int64)}, slog.New(slog.DiscardHandler)
	synctest.Test(t, func(t *testing.T) {
		pool, err := pgxpool.New(t.Context(), w.db.AppURL)
		require.NoError(t, err)
		defer pool.Close()
		service, err := payments.New(pool, []psp.Provider{account}, payments.DefaultConfig(), log)
		require.NoError(t, err)
		defer service.Halt()
		lookups, amount := recovery.New(service, log), money.Money{Amount: price, Currency: "CNY"}
		var running sync.WaitGroup
		for n := range orders {
			running.Go(func() {
				assert.NoError(t, lookups.LookUpForRequest(t.Context(), "shop", fmt.Sprint("order", n), amount))
			})
			if (n+1)%atOnce == 0 {
				time.Sleep(interval)
			}
		}
		running.Wait()
	})
	return w.ask("count(*) FROM payments.order_lookups WHERE unchecked = '{}'"), int(account.queries.Load())
}

// The rate limits are 200 queries a second at WeChat Pay, and 400 at 2C2P. A search that stops at three unknown
// references takes four and three queries, so it can serve 50 and 133 orders a second.
func TestLongerSearchCostsAWindowNoOrders(t *testing.T) {
	t.Parallel()
	const seconds = 20
	for _, test := range []struct {
		provider         string
		perSecond        int
		queriesPerLookup float64
	}{{"wechat", 18, 11}, {"wechat", 50, 4}, {"2c2p", 40, 10}, {"2c2p", 133, 3}} {
		t.Run(fmt.Sprint(test.provider, " ", test.perSecond), func(t *testing.T) {
			t.Parallel()
			orders := seconds * test.perSecond
			served, calls := offerOrders(t, test.provider, orders, 1, time.Second/time.Duration(test.perSecond))
			t.Logf("%s of %d orders served, with %d queries", served, orders, calls)
			require.Equal(t, fmt.Sprint(orders), served)
			require.InDelta(t, test.queriesPerLookup, float64(calls)/float64(orders), 0.2)
		})
	}
}
