//go:build slow

package checkouts

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
)

const (
	visa, poorCard = "pm_card_visa", "pm_card_chargeDeclinedInsufficientFunds"
	secureCard     = "pm_card_authenticationRequired" // its bank demands 3-D Secure
)

var (
	ordered  = ending{charges: 1, orders: 1}
	returned = ending{charges: 1, returned: 1}
)

func TestCheckoutsWithStripe(t *testing.T) {
	t.Parallel()
	for _, language := range languages {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, joinBlocks(t, readPage(t, language), "", "sql"))
			s.start(t, language)
			for _, scenario := range []struct {
				name string
				test func(*testing.T, *shop)
			}{
				{"saved card", paySavedCard}, {"declines", declineCards}, {"refused card", refuseCards},
				{"unfinished intents", findUnfinishedIntents}, {"disputes", endDisputes}, {"two tabs", payInTwoTabs},
				{"responses", listResponses}, {"staff", recordByHand}, {"failing refund", failRefunds},
				{"busy day", declineOnBusyDay}, {"repeated calls", repeatCalls}, {"last item", buyLastItem},
				{"late refund failure", failRefundsLate},
			} {
				t.Run(scenario.name, func(t *testing.T) {
					defer s.exec(t, "DELETE FROM guard.idempotency_keys; DELETE FROM refunds") // what a failure left
					scenario.test(t, s)
				})
			}
		})
	}
}

func paySavedCard(t *testing.T, s *shop) {
	p := s.placeOrder(t, visa)
	require.Equal(t, []string{"201 ordered", "201 ordered"}, []string{p.pay("pay"), p.pay("pay")})
	require.Equal(t, ordered, p.settle())

	p = s.placeOrder(t, visa)
	p.loseCharge()
	p.pass(time.Minute)
	p.arm("query", "rate_limit")
	require.Equal(t, "500", p.pay("pay"), "Stripe's 429 must not become the key's response")
	p.pass(time.Minute)
	require.Equal(t, "201 ordered", p.pay("pay"), "the retry finds the charge")
	require.Equal(t, ordered, p.settle())
}

func declineCards(t *testing.T, s *shop) {
	for _, card := range []string{poorCard, secureCard} {
		p := s.placeOrder(t, card)
		require.Equal(t, "402 unpaid", p.pay("pay"))
		require.False(t, p.findIntent().Payable, "the intent is canceled before the response")
		require.NoError(t, s.stripe.SetStripeCard(p.card, visa))
		require.Equal(t, "201 ordered", p.pay("again"))
		require.Equal(t, ordered, p.settle())
	}
	require.Regexp(t, `Stripe declined \w{20}: insufficient_funds`, s.server.ReadLog())

	for _, card := range []string{poorCard, secureCard} {
		p := s.placeOrder(t, card)
		p.arm("close", "error_before")
		require.Equal(t, "500", p.pay("pay"), "an intent that is not canceled is no decline")
		require.Zero(t, p.settle())
		require.Equal(t, "402 unpaid", p.pay("pay"))
	}
}

// repeatCalls makes a retry's look-up miss the first call, so that the client repeats that call. Stripe then replays
// its first response, in which a canceled intent is still open.
func repeatCalls(t *testing.T, s *shop) {
	defer s.beforeCall.Store(nil)
	for card, want := range map[string]string{visa: "201 ordered", poorCard: "402 unpaid", secureCard: "402 unpaid"} {
		for _, op := range []string{"charge", map[bool]string{true: "query", false: "close"}[card == visa]} {
			p := s.placeOrder(t, card)
			p.arm(op, map[bool]string{true: "drop_after", false: "error_after"}[op == "charge"])
			first := p.pay("pay")
			require.Contains(t, []string{"500", want}, first) // Node.js's SDK itself repeats a call that was cut
			s.beforeCall.Store(new(func(r *http.Request) {
				if r.URL.Path == "/v1/payment_intents" && r.Method == http.MethodGet {
					r.URL.RawQuery = "created[lte]=1"
				}
			}))
			p.pass(time.Minute)
			require.Equal(t, want, p.pay("pay"), "%s, after a fault in %s", card, op)
			s.beforeCall.Store(nil)
			require.False(t, p.findIntent().Payable)
			require.Equal(t, map[string]ending{visa: ordered}[card], p.settle())
		}
	}
}

func refuseCards(t *testing.T, s *shop) {
	_, foreign, err := s.stripe.SaveStripeCard(visa)
	require.NoError(t, err)
	for reason, spoil := range map[string]func(*purchase){
		"belongs to another customer": func(p *purchase) { p.card = foreign },
		"was detached":                func(p *purchase) { require.NoError(t, s.stripe.DetachStripeCard(p.card)) },
		"No such PaymentMethod":       func(p *purchase) { p.card = "pm_unknown" },
	} {
		p := s.placeOrder(t, visa)
		spoil(p)
		require.Equal(t, "500", p.pay("pay"))
		p.reconcileAfter(2 * time.Hour)
		require.Equal(t, "402 unpaid", p.pay("pay"))
		require.Zero(t, p.settle())
		require.Contains(t, s.server.ReadLog(), reason)
	}
}

// createIntent leaves a key in doubt, whose call has created an intent with the given parameters.
func (p *purchase) createIntent(parameters string) {
	p.arm("charge", "error_before")
	require.Equal(p.t, "500", p.pay("pay"))
	reference := p.list(p.t, "SELECT guard.reference(downstream_key, 'charge') FROM guard.operator_find($1)"+
		" WHERE key = 'pay'", p.buyer)
	got := apiclient.Client{URL: p.stripeURL, APIKey: p.key, Header: apiclient.Form}.Post(p.t.Context(),
		"/v1/payment_intents", "", "amount=1000&currency=usd&payment_method_types[]=card&customer="+p.customer+
			"&payment_method="+p.card+"&metadata[reference]="+reference[0]+parameters)
	require.Equal(p.t, http.StatusOK, got.Status, got)
}

func findUnfinishedIntents(t *testing.T, s *shop) {
	p := s.placeOrder(t, secureCard)
	p.createIntent("&confirm=true")
	p.pass(time.Minute)
	require.Equal(t, "402 unpaid", p.pay("pay"), "it requires an action")
	require.Zero(t, p.settle())

	p = s.placeOrder(t, visa)
	p.createIntent("")
	p.pass(time.Minute)
	require.Equal(t, "503 pending", p.pay("pay"), "it is still being confirmed")
	p.act("pay")
	require.Equal(t, ordered, p.settle())
}

func endDisputes(t *testing.T, s *shop) {
	for actions, want := range map[[2]string]ending{
		{"dispute", "dispute_won"}: ordered, {"dispute", "dispute_lost"}: returned,
		{"inquiry", "inquiry_closed"}:  ordered,
		{"dispute", "dispute_blocked"}: ordered, {"dispute", "dispute_prevented"}: returned,
	} {
		p := s.placeOrder(t, visa)
		p.loseCharge()
		p.act(actions[0])
		p.reconcileAfter(2 * time.Hour)
		require.Equal(t, "503 pending", p.pay("pay"), actions)
		p.act(actions[1])
		require.Equal(t, want, p.settle(), actions)
		require.Equal(t, map[ending]string{ordered: "201 ordered", returned: "409 refunded"}[want], p.pay("pay"))
	}
}

func payInTwoTabs(t *testing.T, s *shop) {
	p := s.placeOrder(t, visa)
	calls, proceed, responses := make(chan bool, 2), make(chan struct{}), make(chan string, 2)
	s.beforeCall.Store(new(func(r *http.Request) {
		if r.Method == http.MethodPost {
			calls <- true
			<-proceed
		}
	}))
	defer s.beforeCall.Store(nil)
	for _, key := range []string{"tab-1", "tab-2"} {
		go func() { responses <- p.pay(key) }()
	}
	const waiting = "SELECT query FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
	for len(responses) == 0 && (len(calls) == 0 || len(calls)+len(s.list(t, waiting)) < 2) {
		time.Sleep(20 * time.Millisecond)
	}
	close(proceed)
	require.ElementsMatch(t, []string{"201 ordered", "409 unavailable"}, []string{<-responses, <-responses})
	require.Equal(t, ordered, p.settle())
}

// buyLastItem shows the manual's limit on stock: the item is sold while a buyer's charge is on its way.
func buyLastItem(t *testing.T, s *shop) {
	p := s.placeOrder(t, visa)
	s.beforeCall.Store(new(func(*http.Request) {
		s.beforeCall.Store(nil)
		p.sellOut()
	}))
	require.Equal(t, "409 refunded", p.pay("pay"))
	require.Equal(t, returned, p.settle())
}

// listResponses follows a payment that stays pending for a day. The manual's table must have each response.
func listResponses(t *testing.T, s *shop) {
	p := s.placeOrder(t, "pm_card_indiaRecurringMandateSetupAndRenewalsSuccess")
	expect := func(key, want string) {
		require.Equal(t, want, p.pay(key))
		status, name, _ := strings.Cut(want, " ")
		require.Contains(t, readFile(t, "docs/reconciling.md"), fmt.Sprintf("\n| %s | `%s` |", status, name))
	}
	p.createIntent("&confirm=true&off_session=true")
	p.pass(time.Minute)
	expect("pay", "503 pending")
	expect("pay", "409 key_in_progress")
	p.reconcileAfter(23 * time.Hour)
	expect("pay", "409 outcome_unknown")
	card := p.card
	p.card = "pm_other"
	expect("pay", "422 key_reused")
	p.card = card
	p.act("debit_succeeds")
	require.Equal(t, ordered, p.settle())
	expect("pay", "201 ordered")
	expect("other", "409 unavailable")
}

// runRunbook runs the statement with which staff record a purchase.
func (p *purchase) runRunbook(order, charge string) []string {
	statement := listBlocks(p.t, readFile(p.t, "docs/charged-but-no-order.md"), "", "sql")[0]
	return p.list(p.t, strings.NewReplacer("pi_123", charge, "order-1", order, "'17'", "'"+p.buyer+"'").
		Replace(statement))
}

// resolveKey stores a success, as the console does.
func (p *purchase) resolveKey() {
	p.pass(time.Minute)
	require.Len(p.t, p.list(p.t, `
		SELECT guard.complete($1, 'pay', taken.fence, 201, '{}', '{"result":"ordered"}')::text
		  FROM guard.inspect($1, 'pay') AS k,
		       guard.operator_take_attempt($1, 'pay', k.fence, 'resolve', 'Ann', 'charged') AS taken
		 WHERE outcome = 'taken'`, p.buyer), 1)
}

func recordByHand(t *testing.T, s *shop) {
	p := s.placeOrder(t, visa)
	s.exec(t, "UPDATE orders SET charge = $1 WHERE id = $2", p.loseCharge(), p.order)
	p.resolveKey()
	require.Equal(t, ordered, p.settle(), "staff changed only the order")

	for _, resolves := range []bool{false, true} {
		p = s.placeOrder(t, visa)
		charge := p.loseCharge()
		require.Empty(t, p.runRunbook("mistyped", charge))
		for range 2 {
			require.Equal(t, []string{"ordered"}, p.runRunbook(p.order, charge))
		}
		if resolves {
			p.resolveKey()
		}
		require.Equal(t, ordered, p.settle())
		require.Equal(t, "201 ordered", p.pay("pay"))
		require.Equal(t, []string{"4"}, s.list(t, "SELECT stock::text FROM products WHERE sku = $1", p.buyer))
	}

	p = s.placeOrder(t, visa)
	charge := p.loseCharge()
	require.Equal(t, "201 ordered", p.pay("again"))
	require.Equal(t, []string{"refunded"}, p.runRunbook(p.order, charge))
	require.Equal(t, ending{charges: 2, orders: 1, returned: 1}, p.settle())
}

func failRefunds(t *testing.T, s *shop) {
	alert := joinBlocks(t, readFile(t, "docs/reconciling.md"), "alert", "sql")
	page := readFile(t, "docs/reference/reconciling.md")
	for name, finish := range map[string]func(p *purchase, endRow string){
		"it succeeds": func(p *purchase, _ string) { require.Equal(t, returned, p.settle()) },
		"staff refund in the dashboard": func(p *purchase, _ string) {
			require.NoError(t, s.stripe.RefundInCardDashboard("stripe", p.findIntent().TradeNo, 1000))
			require.Equal(t, returned, p.settle())
			p.reconcileAfter(month)
			require.Empty(t, s.list(t, "SELECT charge FROM refunds"), "the check accepts another's refund")
		},
		"staff repay in another way": func(p *purchase, endRow string) {
			require.Len(t, s.list(t, endRow), 1)
			require.Equal(t, ending{charges: 1}, p.settle())
		},
		"staff deliver after all": func(p *purchase, _ string) {
			s.exec(t, "UPDATE orders SET charge = $1 WHERE id = $2", p.findIntent().TradeNo, p.order)
			p.reconcileAfter(2 * time.Hour)
			s.exec(t, "DELETE FROM refunds")
			require.Equal(t, ordered, p.settle())
		},
	} {
		p := s.placeOrder(t, visa)
		charge := p.loseCharge()
		endRow := strings.Replace(joinBlocks(t, page, "end refund", "sql"), "pi_123", charge, 1)
		p.sellOut()
		p.arm("refund", "decline")
		p.reconcileAfter(time.Minute)
		p.arm("refund", "pending")
		p.reconcileAfter(2 * time.Hour)
		require.Empty(t, s.list(t, endRow), "%s: a pending refund cannot be ended", name)
		p.act("refund_fails")
		p.reconcileAfter(2 * time.Hour)
		for _, try := range []string{"1", "2"} {
			require.Contains(t, s.server.ReadLog(), "the refund of "+charge+" failed on try "+try)
		}
		require.Empty(t, s.list(t, alert))
		s.exec(t, "UPDATE refunds SET created_at = created_at - interval '25 hours'")
		require.Equal(t, []string{charge}, s.list(t, alert))
		finish(p, endRow)
	}
}

const month = 30 * 24 * time.Hour

// failRefundsLate lets two refunds fail after Stripe has reported their success. The third one holds.
func failRefundsLate(t *testing.T, s *shop) {
	alert := joinBlocks(t, readFile(t, "docs/reconciling.md"), "alert", "sql")
	endRow := joinBlocks(t, readFile(t, "docs/reference/reconciling.md"), "end refund", "sql")
	p := s.placeOrder(t, visa)
	charge := p.loseCharge()
	p.sellOut()
	for _, try := range []string{"2", "4"} {
		require.Equal(t, returned, p.settle())
		s.exec(t, "UPDATE refunds SET created_at = created_at - interval '25 hours'")
		require.Empty(t, s.list(t, alert))
		require.Empty(t, s.list(t, strings.Replace(endRow, "pi_123", charge, 1)), "staff must not repay it too")
		p.act("refund_fails")
		p.reconcileAfter(month)
		require.Contains(t, s.server.ReadLog(), "the refund of "+charge+" failed on try "+try)
		require.Equal(t, []string{charge}, s.list(t, alert))
	}
	require.Equal(t, returned, p.settle())
	refunds := s.stripe.Requests()["stripe/refund"]
	require.Positive(t, refunds)
	p.reconcileAfter(month)
	require.Empty(t, s.list(t, "SELECT charge FROM refunds"))
	require.Equal(t, refunds, s.stripe.Requests()["stripe/refund"], "the check sends no refund")
}

func declineOnBusyDay(t *testing.T, s *shop) {
	countCalls := func() (calls int) {
		p, before := s.placeOrder(t, poorCard), s.stripe.Requests()
		require.Equal(t, "402 unpaid", p.pay("pay"))
		require.Zero(t, p.settle())
		for op, count := range s.stripe.Requests() {
			calls += count - before[op]
		}
		return calls
	}
	quiet := countCalls()
	earlier, stripe := len(s.stripe.Ledger()), s.stripe.Handler()
	for range 10_000 {
		customer, card, err := s.stripe.SaveStripeCard(visa)
		require.NoError(t, err)
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/payment_intents?amount=1000"+
			"&currency=usd&confirm=true&payment_method_types[]=card&customer="+customer+"&payment_method="+card, nil)
		request.SetBasicAuth(s.key, "")
		stripe.ServeHTTP(httptest.NewRecorder(), request)
	}
	require.Equal(t, earlier+10_000, len(s.stripe.Ledger()))
	require.Equal(t, quiet, countCalls())
	t.Logf("a decline and its look-ups cost %d calls", quiet)
}
