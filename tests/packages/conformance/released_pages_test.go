//go:build slow && nightly && unix

package conformance_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/ledgerpsp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

var printedCheckouts = map[string]releasedPrograms{
	"0.8.0": {
		folder: "released/v0.8.0/", commit: clientapps.PagesRelease,
		node: "format8.mjs", python: "format8:app", java: "shop.Format8Application",
	},
	"0.9.0": {
		folder: "released/v0.9.0/", commit: clientapps.HeldRelease,
		node: "format9.mjs", python: "format9:app", java: "shop.Format9Application",
	},
	"0.10.0": { // It printed the same checkouts as 0.9.0.
		folder: "released/v0.9.0/", commit: clientapps.FailoverRelease,
		node: "format9.mjs", python: "format9:app", java: "shop.Format9Application",
	},
}

// TestReleasedPages runs the checkouts that each release's manual printed, with that release's package and with the
// current one, both on the current SQL. Each build finishes the purchases that the other has begun.
func TestReleasedPages(t *testing.T) {
	t.Parallel()
	for _, language := range []string{"go", "node", "python", "java"} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			for version, programs := range printedCheckouts {
				t.Run(version, func(t *testing.T) { programs.checkPages(t, language) })
			}
		})
	}
}

func (r releasedPrograms) checkPages(t *testing.T, language string) {
	ledger := &ledgerpsp.Ledger{}
	psp := httptest.NewServer(ledger)
	t.Cleanup(psp.Close)
	s := target{log: createLog(t)}
	s.install(t, pgtest.Empty(t))
	s.exec(t, "DROP TABLE orders;"+readFile(t, r.folder+"shop.sql"))
	for name, pair := range r.startPairs(t, s, language, psp) {
		for scenario, check := range map[string]func(*pagePurchase){
			"success": (*pagePurchase).pay, "decline": (*pagePurchase).decline,
			"retry": (*pagePurchase).retry, "reconciler": (*pagePurchase).leave,
			"sold out": (*pagePurchase).sellOut, "navigation": (*pagePurchase).navigate,
		} {
			t.Run(name+"/"+scenario, func(t *testing.T) { check(placePageOrder(t, pair, ledger)) })
		}
	}
}

// pagePurchase is one order. The first server gets its first attempt, and the second gets everything else. The key of
// its payment is also the name of its product and of its card.
type pagePurchase struct {
	t             *testing.T
	first, second *target
	ledger        *ledgerpsp.Ledger
	payment       request
}

func placePageOrder(t *testing.T, pair [2]*target, ledger *ledgerpsp.Ledger) *pagePurchase {
	p := &pagePurchase{t: t, first: pair[0], second: pair[1], ledger: ledger, payment: newRequest("")}
	p.first.exec(t, "INSERT INTO products VALUES ($1, 1990, 1)", p.payment.id)
	order := newRequest("/orders").with("X-User", "alice").withBody(fmt.Sprintf(`{"sku":%q}`, p.payment.id))
	var placed struct{ Order string }
	require.NoError(t, json.Unmarshal([]byte(p.first.expect(t, order, "201").body), &placed))
	p.payment = p.payment.withPath("/orders/"+placed.Order+"/pay").with("X-User", "alice").
		with("X-Customer", "cus_shop").withBody(fmt.Sprintf(`{"card":%q}`, p.payment.id))
	return p
}

// chargeAndFail loses the provider's response. From then on, the provider does not de-duplicate the charge.
func (p *pagePurchase) chargeAndFail() {
	p.ledger.Intercept(p.payment.id, func(call ledgerpsp.Call) ledgerpsp.Reply {
		if reply := call.Apply(); call.IsLookup || call.IsRefund {
			return reply
		}
		return ledgerpsp.Reply{Status: http.StatusBadGateway}
	})
	p.first.expect(p.t, p.payment, "500")
	p.ledger.ForgetKeys(p.payment.id)
}

// reconcile makes a pass in which only this purchase is due, and is old enough for any verdict.
func (p *pagePurchase) reconcile(route string) string {
	p.first.exec(p.t, `UPDATE guard.idempotency_keys
		SET due_at = CASE key WHEN $1 THEN now() ELSE 'infinity' END, deadline = now() - interval '2 hours'
		WHERE note IS NOT NULL`, p.payment.id)
	return p.second.expect(p.t, newRequest(route), "200").body
}

// requireEnding checks the buyer's response at both servers, and counts the money and the goods.
func (p *pagePurchase) requireEnding(summary, result string, orders, refunds int) {
	p.t.Helper()
	got := p.second.expect(p.t, p.payment, summary)
	require.Contains(p.t, got.body, `"`+result+`"`)
	require.Equal(p.t, got.body, p.first.expect(p.t, p.payment, summary).body)
	require.Equal(p.t, 1, p.ledger.CountCalls(p.payment.id), "requests to charge")
	require.Equal(p.t, refunds, p.ledger.CountRefunds(p.payment.id), "refunds")
	require.Equal(p.t, orders, p.first.count(p.t, "orders WHERE sku = $1 AND charge IS NOT NULL", p.payment.id))
}

func (p *pagePurchase) pay() {
	p.first.expect(p.t, p.payment, "201")
	p.requireEnding("201 replay", "ordered", 1, 0)
}

func (p *pagePurchase) decline() {
	p.ledger.Decline(p.payment.id)
	p.first.expect(p.t, p.payment, "402")
	p.reconcile("/reconcile")
	p.requireEnding("402 replay", "unpaid", 0, 0)
}

// A reconciler whose look-up misses the charge is told that it contradicts the buyer's response.
func (p *pagePurchase) retry() {
	p.chargeAndFail()
	p.second.expect(p.t, p.payment, "201")
	require.Equal(p.t, "1", p.reconcile("/reconcile-blindly"))
	p.requireEnding("201 replay", "ordered", 1, 0)
}

func (p *pagePurchase) leave() {
	p.chargeAndFail()
	p.reconcile("/reconcile")
	p.requireEnding("201 replay", "ordered", 1, 0)
}

func (p *pagePurchase) sellOut() {
	p.chargeAndFail()
	p.first.exec(p.t, "UPDATE products SET stock = 0 WHERE sku = $1", p.payment.id)
	p.reconcile("/reconcile")
	p.reconcile("/reconcile")
	p.requireEnding("409 replay", "refunded", 0, 1)
}

func (p *pagePurchase) navigate() {
	page := p.payment.withPath("/json-only").with("Sec-Fetch-Mode", "navigate").with("Idempotency-Key", `"`)
	p.second.expect(p.t, page, "400 idempotency_key_invalid")
}
