//go:build slow

package lostcommits

import (
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/payments/recovery"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// openWindow opens a recovery window by emptying the unlogged continuity table, as a crash does.
func (w *world) openWindow() {
	_, err := w.db.Conn(w.t).Exec(w.t.Context(), "TRUNCATE guard.continuity")
	require.NoError(w.t, err)
}

func TestChargeOutsideAWindowMakesNoLookup(t *testing.T) {
	t.Parallel()
	w := newWorld(t, pgtest.New(t))
	w.send(http.MethodPost, "/v1/charges", "warm", wechat.body("warm"))
	for n, m := range methods {
		before, orderID := w.queries.Load(), fmt.Sprint("order", n)
		require.Equal(t, http.StatusCreated, w.sendOnce(http.MethodPost, "/v1/charges", orderID, m.body(orderID)).HTTPStatus)
		require.EqualValues(t, 2, w.queries.Load()-before, "SQL calls with %s", m.name)
	}
	require.Equal(t, map[string]int{
		"alipay/charge": 1, "wechat/charge": 2, "2c2p/charge": 1, "stripe/create": 1, "stripe/update": 1, "stripe/charge": 2,
	}, w.simulator.Requests())
}

func TestChargeInAWindowSurvivesAnotherProvidersOutage(t *testing.T) {
	t.Parallel()
	for down, fault := range map[string]string{"alipay": "error_before", "wechat": "drop_after", "stripe": "error_before", "2c2p": "delay"} {
		t.Run(down, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, pgtest.New(t))
			w.openWindow()
			require.NoError(t, w.simulator.Arm(pspsim.Fault{Provider: down, Op: "query", Fault: fault, Times: 10_000, DelayMS: 600_000}))
			for n, m := range methods {
				orderID := fmt.Sprint("order", n)
				got := w.send(http.MethodPost, "/v1/charges", orderID, m.body(orderID))
				if m == card && down == card.provider {
					require.Equal(t, "recovery_in_progress", got.Code, "a direct debit waits for its own provider")
					continue
				}
				require.Equal(t, http.StatusCreated, got.HTTPStatus, "%s: %s", m.name, got.Code)
			}
			require.Positive(t, w.simulator.Requests()[down+"/query"])
		})
	}
}

func TestPaymentCodeWaitsUntilQueriesCanShowALostDebit(t *testing.T) {
	t.Parallel()
	w, code := newWorld(t, pgtest.New(t)), method{"payment code", "alipay", `,"auth_code":"290000000000000001"`}
	// Just after a loss of commits, a provider query may not show a lost debit yet, so the charge must wait. A minute
	// after the loss, it must succeed. To test "just after" reliably on a slow machine, the first step sets the time
	// of the loss to an hour from now.
	for _, step := range [][2]string{{"1 hour", "recovery_in_progress"}, {"-1 minute", ""}} {
		_, err := w.db.Conn(t).Exec(t.Context(), "SELECT guard.mark_loss(now() + $1::text::interval)", step[0])
		require.NoError(t, err)
		require.Empty(t, w.simulator.Ledger())
		require.Equal(t, step[1], w.send(http.MethodPost, "/v1/charges", "k", code.body("order1")).Code)
	}
	require.Len(t, w.simulator.Ledger(), 1)
}

// A retry of a lost direct debit must not charge the buyer again under another reference. The situation is:
//  1. The buyer is debited under the reference order1, and the record of that debit is lost.
//  2. Alipay reports the payment without the mark (the charge ID) that would prove that payonce made it. Recovery
//     therefore does not restore the payment.
//  3. A new payment page for the order uses the reference order1 again.
//  4. The shop retries the debit.
func TestLostUnmarkedDebitIsNotRepeatedUnderAnotherReference(t *testing.T) {
	t.Parallel()
	for page, want := range map[method]int{
		{"page", "alipay", `,"method":"page"`}: http.StatusCreated,
		{"QR code", "alipay", ""}:              http.StatusGatewayTimeout, // Alipay reports the earlier payment.
	} {
		t.Run(page.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, pgtest.New(t))
			_, err := w.simulator.Pay(pspsim.Payment{Provider: "alipay", OutTradeNo: "order1", Amount: price, Currency: "CNY"})
			require.NoError(t, err)
			w.openOldWindow("1 minute")
			require.Equal(t, want, w.sendOnce(http.MethodPost, "/v1/charges", "page", page.body("order1")).HTTPStatus)
			// Change two timestamps of the page's charge. An earlier sent_at ends its in-flight window. A later
			// created_at makes it look much newer than the lost debit.
			w.exec("UPDATE payments.movements SET created_at = now() + interval '10 minutes', sent_at = now() - interval '1 hour'")
			require.Equal(t, "charge_in_progress", w.sendOnce(http.MethodPost, "/v1/charges", "lost", paymentCode(1).body("order1")).Code)
			require.Len(t, w.simulator.Ledger(), 1)
		})
	}
}

func TestWaitingOrderIsSweptFirstAndGetsEnoughTime(t *testing.T) {
	t.Parallel()
	w, code := newWorld(t, pgtest.New(t)), method{"payment code", "alipay", `,"auth_code":"290000000000000001"`}
	conn := w.db.Conn(t)
	_, err := conn.Exec(t.Context(), "SELECT guard.mark_loss(now() - interval '1 minute'); SELECT payments.needs_lookup('other', 'earlier')")
	require.NoError(t, err)
	// Delay Alipay's queries by 2.2 seconds. That is longer than a request waits for recovery, and longer than the
	// provider deadline that the test sets below.
	require.NoError(t, w.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "delay", Times: 10_000, DelayMS: 2200}))
	require.Equal(t, "recovery_in_progress", w.sendOnce(http.MethodPost, "/v1/charges", "k", code.body("order1")).Code)

	peek, err := conn.Begin(t.Context())
	require.NoError(t, err)
	var next string
	require.NoError(t, peek.QueryRow(t.Context(), "SELECT order_id FROM payments.claim_order_lookup()").Scan(&next))
	require.NoError(t, peek.Rollback(t.Context()))
	require.Equal(t, "order1", next)

	limits := payments.DefaultConfig()
	limits.Deadline = 2 * time.Second
	service, err := payments.New(w.pool, w.providers, limits, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	require.NoError(t, recovery.New(service, slog.New(slog.DiscardHandler)).Recover(t.Context()))
	require.Equal(t, http.StatusCreated, w.send(http.MethodPost, "/v1/charges", "k", code.body("order1")).HTTPStatus)
}

// slowProvider has a low rate limit, so that a recovery sweep reaches the limit on any machine.
type slowProvider struct{ psp.Provider }

const slowRate = 4

func (p slowProvider) Policy() psp.Policy {
	policy := p.Provider.Policy()
	policy.QueriesPerSecond = slowRate
	return policy
}

func TestSweepKeepsToTheRateLimit(t *testing.T) {
	t.Parallel()
	const orders = 6
	w := newWorld(t, pgtest.New(t))
	for n := range orders {
		(&cell{world: w, orderID: fmt.Sprint("order", n)}).run("order")
	}
	limited := w.providers[slices.IndexFunc(w.providers, func(p psp.Provider) bool { return p.Name() == wechat.provider })]
	service, err := payments.New(w.pool, []psp.Provider{slowProvider{limited}}, payments.DefaultConfig(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	w.openOldWindow("1 minute")
	began := time.Now()
	require.NoError(t, recovery.New(service, slog.New(slog.DiscardHandler)).Recover(t.Context()))
	calls := w.simulator.Requests()["wechat/query"]
	// A look-up makes eleven calls. Seven come from the allowance for requests, four times as large, if that has room.
	needed, spare := 4*orders, calls-4*orders
	require.Equal(t, 7*orders, spare)
	// The allowed number of calls grows with the elapsed time, so a slow machine cannot make these checks fail.
	allowed := slowRate * (1 + time.Since(began).Seconds())
	require.LessOrEqual(t, float64(needed), allowed)
	require.LessOrEqual(t, float64(spare), 4*allowed)
}

func paymentCode(n int) method {
	return method{"payment code", "alipay", fmt.Sprintf(`,"auth_code":"29%016d"`, n)}
}

// openOldWindow opens a recovery window that began `age` ago. This skips the first 25 seconds after a loss, in which
// payonce does not yet trust a provider's "not found".
func (w *world) openOldWindow(age string) { w.ask("guard.mark_loss(now() - interval '" + age + "')") }

// Once recovery has read Stripe's event list, it need not query Stripe for each order. Alipay's account log may lack
// payments that were settled to a bank account, so recovery must still query Alipay.
func TestOnlyStripesListReplacesTheSearchByOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t, pgtest.New(t))
	w.openOldWindow("1 minute")
	w.settle()
	before := w.simulator.Requests()
	require.Equal(t, http.StatusCreated, w.sendOnce(http.MethodPost, "/v1/charges", "k", wechat.body("order1")).HTTPStatus)
	require.Equal(t, 10, w.simulator.Requests()["alipay/query"]-before["alipay/query"])
	require.Equal(t, before["stripe/query"], w.simulator.Requests()["stripe/query"])
}

// payElsewhere adds payments that another program took on the same Alipay account. They are five minutes old, so they
// precede the period of the lost commits.
func (w *world) payElsewhere(count int) {
	for n := range count {
		_, err := w.simulator.Pay(pspsim.Payment{
			Provider: "alipay", OutTradeNo: fmt.Sprint("counter-", n), Amount: price, Currency: "CNY", At: time.Now().Add(-5 * time.Minute),
		})
		require.NoError(w.t, err)
	}
}

func TestListSurvivesFailedCalls(t *testing.T) {
	t.Parallel()
	readFlakyList(t, 200)
}

// readFlakyList makes two servers read Alipay's account log during recovery, while every 50th provider call fails.
func readFlakyList(t *testing.T, entries int) {
	w := newWorld(t, pgtest.New(t))
	w.payElsewhere(entries)
	require.Equal(t, http.StatusCreated, w.sendOnce(http.MethodPost, "/v1/charges", "k", paymentCode(1).body("kept")).HTTPStatus)
	var calls, failures atomic.Int64
	w.onCall.Store(new(func() {
		if calls.Add(1)%50 == 0 {
			failures.Add(1)
			assert.NoError(t, w.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "error_before"}))
		}
	}))
	w.openOldWindow("1 minute")
	w.ask("payments.record_lookup('shop', 'kept', (payments.get_recovery()).detected_at, '{}')")
	w.inBackground(w.served.Recovery.Run)
	w.inBackground(w.newServer().Recovery.Run)
	w.await("listed @> '{alipay/,stripe/}' FROM payments.recovery_status()")
	// Expect these successful calls:
	//   - one query for each payment that payElsewhere made, and none for the payment that payonce has recorded
	//   - one call for each 1000-row page of Alipay's log, where each payment has a payment row and a fee row
	//   - two calls that list Stripe's events and PaymentIntents
	pages := 2*(entries+1)/1000 + 1
	require.EqualValues(t, entries+pages+2, calls.Load()-failures.Load())
	require.GreaterOrEqual(t, failures.Load(), int64(entries/50))
	require.Equal(t, "0", w.ask("count(*) FROM payments.cases"), "the other program's payments precede the lost period")
	t.Logf("%d calls, of which %d failed", calls.Load(), failures.Load())
}

func (w *world) await(condition string) {
	w.t.Helper()
	for deadline := time.Now().Add(4 * time.Minute); w.ask(condition) != "true"; time.Sleep(200 * time.Millisecond) {
		require.True(w.t, time.Now().Before(deadline), condition)
	}
}

func TestDueWorkAndRecentOrdersGoBeforeAbandonedOnes(t *testing.T) {
	t.Parallel()
	w := newWorld(t, pgtest.New(t))
	for _, orderID := range []string{"a-old", "b-recent"} {
		(&cell{world: w, orderID: orderID}).run("order")
	}
	for _, orderID := range []string{"c-paying", "d-cancelled"} {
		(&cell{world: w, orderID: orderID, method: wechat}).run("charge")
	}
	w.openWindow()
	w.ask("swept_to FROM payments.track_recovery('1 day', '{}', p_optional => '{}')")
	w.sendOnce(http.MethodPost, "/v1/orders/d-cancelled/cancel", "cancel", "")
	require.NoError(t, w.served.Recovery.CheckIn(t.Context()))
	require.NoError(t, w.served.Recovery.LookUpForDueWork(t.Context(), "shop", "d-cancelled"))
	_, _, err := w.served.Reconciler.Ask(t.Context(), "", "")
	require.NoError(t, err)
	require.Equal(t, "closed", w.sendOnce(http.MethodGet, "/v1/orders/d-cancelled", "", "").Status)

	var swept []string
	for range 4 {
		swept = append(swept, w.ask("order_id FROM payments.claim_order_lookup()"))
	}
	require.Equal(t, []string{"c-paying", "b-recent", "a-old"}, slices.DeleteFunc(swept, func(id string) bool { return id == "" || id == "d-cancelled" }))
}

func TestRequestsDoNotWaitTwiceForAProviderThatHangs(t *testing.T) {
	t.Parallel()
	w := newWorld(t, pgtest.New(t))
	w.openOldWindow("1 minute")
	require.NoError(t, w.simulator.Arm(pspsim.Fault{Provider: "2c2p", Op: "query", Fault: "delay", Times: 10_000, DelayMS: 600_000}))
	for _, orderID := range []string{"order1", "order2"} {
		require.Equal(t, http.StatusCreated, w.send(http.MethodPost, "/v1/charges", orderID, wechat.body(orderID)).HTTPStatus)
	}
	require.Equal(t, "true", w.ask("'2c2p' = ANY (unchecked) AND due_at IS NOT NULL AND error IS DISTINCT FROM "+
		"(SELECT error FROM payments.order_lookups WHERE order_id = 'order1') FROM payments.order_lookups WHERE order_id = 'order2'"),
		"it was not asked, and is left to the sweep")
}

func TestRejectedKeyHoldsOnlyItsMerchant(t *testing.T) {
	t.Parallel()
	const otherKey = "sk_other_merchant"
	w := newWorld(t, pgtest.New(t))
	w.simulator.SetBuyer(pspsim.BuyerAtOnce)
	require.NoError(t, apikeys.Store(t.Context(), w.db.Pool(t), otherKey, "other", ""))
	expired, err := providers.Configured(func(variable string) string {
		if variable == "PAYONCE_STRIPE_SECRET_KEY" {
			return "sk_test_expired"
		}
		return w.environment(variable)
	}, nil)
	require.NoError(t, err)
	configure := func(other []psp.Provider) {
		w.served.SetMerchants(merchants.Set{
			"": {Providers: w.providers}, "shop": {Providers: w.providers}, "other": {Providers: other, NumberPrefix: "o"},
		})
	}
	configure(expired)
	w.openOldWindow("2 days")
	w.settle()

	require.Equal(t, "true", w.ask("ended_at IS NOT NULL FROM payments.recovery_status()"))
	require.Regexp(t, "^other stripe .*401", w.ask("concat_ws(' ', merchant, provider, error) FROM payments.list_outstanding()"))
	before := w.countQueries()
	require.Equal(t, http.StatusCreated, w.sendOnce(http.MethodPost, "/v1/charges", "k1", card.body("order1")).HTTPStatus)
	require.Equal(t, http.StatusCreated, w.sendAs(otherKey, http.MethodPost, "/v1/charges", "k2", wechat.body("order2")).HTTPStatus)
	require.Equal(t, before, w.countQueries())
	require.Equal(t, "recovery_in_progress", w.sendAs(otherKey, http.MethodPost, "/v1/charges", "k3", card.body("order3")).Code)

	// After the first loss of commits, recovery could not list the Stripe payments of the merchant named "other",
	// because that merchant's API key has expired. Now lose commits again. Recovery normally lists only the payments
	// made since the last server heartbeat before the new loss. For this merchant, it must still go back to the first
	// loss.
	w.openOldWindow("1 minute")
	w.settle()
	require.Equal(t, "other/stripe", w.ask(`string_agg(account || '/' || provider, ' ') FROM payments.recovery_lists
		WHERE detected_at > now() - interval '1 day' AND since < now() - interval '1 day'`))

	configure(w.providers)
	w.settle()
	require.Equal(t, "0", w.ask("count(*) FROM payments.list_outstanding()"))
	require.Equal(t, http.StatusCreated, w.sendAs(otherKey, http.MethodPost, "/v1/charges", "k3", card.body("order3")).HTTPStatus)
}
