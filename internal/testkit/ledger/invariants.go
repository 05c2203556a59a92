package ledger

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/rig/apiclient"
)

const chargesPath, refundsPath, ordersPath = "/v1/charges", "/v1/refunds", "/v1/orders"

// Verdict is the result of checking one invariant.
type Verdict struct {
	Invariant  string   `json:"promise"`
	Checks     int      `json:"judged"`
	Violations []string `json:"broken,omitempty"`
}

// Check checks every invariant. Call Read first.
func (e *Evidence) Check() []Verdict {
	return []Verdict{
		e.run(checkOnePayment, "every extra payment, and every payment of a cancelled order, is refunded or has a case"),
		e.run(checkCreatedCharges, "after a 201, the order is charged exactly once, unless the buyer switched methods or left"),
		e.run(checkSameBytes, "all final responses for a key have the same bytes"),
		e.run(checkDeclinesStay, "no key gets both a 402 and a 201"),
		e.run(checkDeclinedOrders, "if all charge requests of an order got 402, the provider charged nothing"),
		e.run(checkPaidOrders, "the database and the providers' ledger agree on paid orders, their providers and amounts"),
		e.run(checkCreatedOrders, "an order that got 201 is in the database"),
		e.CheckStock(),
		e.run(checkWebhooks, "exactly one merchant webhook per paid or closed order, refund, excess payment and case"),
		e.run(checkRefundTotals, "refunds never exceed the payment, and the ledger and database agree on them"),
		e.run(checkCreatedRefunds, "each order's refunded amount equals the sum of its refunds that got 201"),
		e.CheckFinished(),
		e.run(checkFinalResponses, "every request gets a final response"),
		e.run(checkCases, "no case reports a double refund, or a second, mismatched or unknown payment"),
		e.run(checkStatuses, "no unexpected response and no panic"),
		e.run(checkEachPayment, "each payment agrees with its order, or has a case"),
		e.run(checkPaidOnce, "no order stays paid twice without a case"),
		e.run(checkNotOverRefunded, "no order is over-refunded"),
	}
}

// CheckStock checks that the stock is exact. It reads only the database and the field Evidence.Stock.
func (e *Evidence) CheckStock() Verdict { return e.run(checkStock, "stock is exact") }

// CheckFinished checks that all work has finished. It needs only the database.
func (e *Evidence) CheckFinished() Verdict {
	return e.run(checkFinished, "every key, charge, refund and merchant webhook reaches a final state")
}

// checker collects the verdict on one invariant.
type checker struct {
	*Evidence
	Verdict
}

func (e *Evidence) run(check func(*checker), invariant string) Verdict {
	c := checker{e, Verdict{Invariant: invariant}}
	check(&c)
	return c.Verdict
}

func (c *checker) expect(holds bool, format string, args ...any) {
	c.Checks++
	if !holds {
		c.Violations = append(c.Violations, fmt.Sprintf(format, args...))
	}
}

// expectUnlessLost is like expect, but accepts the violation if the order may have lost commits.
func (c *checker) expectUnlessLost(orderID string, holds bool, format string, args ...any) {
	c.expect(holds || c.Exposed[orderID] && c.exempt(ruleLostCommits, orderID, "%s: %s", c.Invariant, fmt.Sprintf(format, args...)), format, args...)
}

func checkEachPayment(c *checker) {
	for id, account := range c.Accounts {
		o := c.Orders[id]
		order := Order{
			Payments: account.Payments, Cases: c.listCases(id),
			Refunded: o.Refunded, SucceededRefunds: o.Refunds - o.Returned,
		}
		for _, p := range account.Payments {
			if p.BelongsTo(o.Provider, o.TradeNo, o.Number) {
				order.Paying = p
			}
		}
		c.expectUnlessLost(id, o.Paid == (order.Paying != nil), "order %s is paid by a charge that its buyer did not pay", id)
		Rules{}.Compare(order, func(_, format string, args ...any) {
			c.expectUnlessLost(id, false, "order %s: %s", id, fmt.Sprintf(format, args...))
		})
	}
}

// checkPaidOnce checks that no order keeps two payments, unless a case reports the extra one. This must hold even
// after lost commits, so it counts the payments and refunds in the providers' ledger, not those in the database.
func checkPaidOnce(c *checker) {
	for id, account := range c.Accounts {
		kept := slices.DeleteFunc(slices.Clone(account.Payments), func(p *Payment) bool { return p.Kept() <= 0 })
		if len(kept) > 1 {
			kept = slices.DeleteFunc(kept, func(p *Payment) bool { return c.excuseExcess(id, p) })
		}
		c.expect(len(kept) <= 1, "order %s keeps %d payments that no case names as an excess", id, len(kept))
	}
}

// checkNotOverRefunded checks that no order was refunded more than its clients requested, counting each idempotency
// key once. Excess payments may be refunded on top of that. This must hold even after lost commits.
func checkNotOverRefunded(c *checker) {
	requested, webhooks := map[string]int64{}, c.countWebhooks()
	for _, call := range c.Calls {
		if m := c.Accounts[call.OrderID]; call.Path == refundsPath && call.Amount*int64(m.Charges) <= m.Paid {
			requested[call.OrderID] += call.Amount
		}
	}
	for id, m := range c.Accounts {
		excess := m.Paid
		if o := c.Orders[id]; o.Paid && webhooks[id+" order_confirmation "] > 0 {
			excess -= o.Amount
		}
		c.expect(m.Refunded <= requested[id]+excess, "order %s: refunded %d, requested %d, paid in excess %d", id, m.Refunded, requested[id], excess)
	}
}

func (e *Evidence) countWebhooks() map[string]int {
	counts := map[string]int{}
	for _, webhook := range e.Webhooks {
		counts[webhook.OrderID+" "+webhook.Kind+" "+webhook.Reference]++
	}
	return counts
}

func checkOnePayment(c *checker) {
	for id, m := range c.Accounts {
		var due int64
		if o := c.Orders[id]; o.Paid {
			due = o.Amount
		}
		c.expectUnlessLost(id, m.Paid-c.Orders[id].Returned-c.sumHeld(id) == due, "order %s: %d payments of %d in all, of which %d went back; it took %d",
			id, m.Charges, m.Paid, c.Orders[id].Returned, due)
	}
}

func checkCreatedCharges(c *checker) {
	for _, call := range c.Calls {
		if call.Path == chargesPath && call.Got(http.StatusCreated) && !c.Wavered[call.OrderID] {
			n := c.Accounts[call.OrderID].Charges
			c.expectUnlessLost(call.OrderID, n == 1, "key %s was told 201, order %s has %d charges", call.Key, call.OrderID, n)
		}
	}
}

func checkSameBytes(c *checker) {
	for _, call := range c.Calls {
		if outcomes := call.Outcomes(); len(outcomes) > 0 {
			c.expectUnlessLost(call.OrderID, len(outcomes) == 1, "key %s got %d different final responses", call.Key, len(outcomes))
		}
	}
}

func checkDeclinesStay(c *checker) {
	for _, call := range c.Calls {
		if call.Got(http.StatusPaymentRequired) {
			c.expectUnlessLost(call.OrderID, !call.Got(http.StatusCreated), "key %s was told 402 and 201", call.Key)
		}
	}
}

func checkDeclinedOrders(c *checker) {
	only := map[string]bool{}
	for _, call := range c.Calls {
		if call.Path == chargesPath {
			before, seen := only[call.OrderID]
			only[call.OrderID] = (before || !seen) && call.Got(http.StatusPaymentRequired)
		}
	}
	for id, refused := range only {
		if refused {
			c.expectUnlessLost(id, c.Accounts[id].Charges == 0, "order %s was refused and charged", id)
		}
	}
}

func checkPaidOrders(c *checker) {
	for id, o := range c.Orders {
		m := c.Accounts[id]
		c.expectUnlessLost(id, o.Paid == (m.Paid > c.Orders[id].Returned+c.sumHeld(id)), "order %s: paid is %t, the ledger has %d charges, of which %d went back",
			id, o.Paid, m.Charges, c.Orders[id].Returned)
		if o.Paid && m.Charges == 1 {
			c.expectUnlessLost(id, o.Amount == m.Paid && o.Provider == m.Payments[0].Provider, "order %s: %d by %s in the database, %d by %s in the ledger",
				id, o.Amount, o.Provider, m.Paid, m.Payments[0].Provider)
		}
	}
	for id := range c.Accounts {
		_, known := c.Orders[id]
		c.expectUnlessLost(id, known, "order %s is in the ledger and not in the database", id)
	}
}

func checkCreatedOrders(c *checker) {
	for _, call := range c.Calls {
		if call.Path == ordersPath && call.Got(http.StatusCreated) {
			_, known := c.Orders[call.OrderID]
			c.expectUnlessLost(call.OrderID, known, "order %s was stored and is gone", call.OrderID)
		}
	}
}

func checkStock(c *checker) {
	sold := map[string]int64{}
	for _, i := range c.Items {
		c.expect(i.Taken == i.Sold, "order %s: sold is %t, %s taken is %t", i.OrderID, i.Sold, i.SKU, i.Taken)
		if i.Taken {
			sold[i.SKU] += i.Quantity
		}
	}
	for sku, pieces := range c.Stock {
		have := c.Inventory[sku]
		c.expect(have.OnHand == pieces-sold[sku] && have.Reserved == 0, "%s: %+v, after %d of %d were sold", sku, have, sold[sku], pieces)
	}
}

func checkWebhooks(c *checker) {
	sent := c.countWebhooks()
	for _, name := range c.Events {
		orderID, _, _ := strings.Cut(name, " ")
		c.expectUnlessLost(orderID, sent[name] == 1, "%s: sent %d times", name, sent[name])
		delete(sent, name)
	}
	for name, n := range sent {
		orderID, _, _ := strings.Cut(name, " ")
		isOwed := name == orderID+" order_deliverable " && n <= c.Orders[orderID].Unrefunded
		c.expectUnlessLost(orderID, isOwed || c.excuseRefundFailed(name, n), "%s: sent %d times for nothing", name, n)
	}
}

func checkRefundTotals(c *checker) {
	for id, m := range c.Accounts {
		c.expectUnlessLost(id, m.Refunded <= m.Paid && m.Refunded == c.Orders[id].Refunds, "order %s: charged %d, refunded %d, in the database %d",
			id, m.Paid, m.Refunded, c.Orders[id].Refunds)
	}
}

func checkCreatedRefunds(c *checker) {
	told := map[string]int64{}
	for _, call := range c.Calls {
		if call.Path == refundsPath {
			told[call.OrderID] += 0
			if call.Got(http.StatusCreated) && !c.excusePendingRefund(call) {
				told[call.OrderID] += call.Amount
			}
		}
	}
	for id, amount := range told {
		refunded := c.Accounts[id].Refunded - c.Orders[id].Returned
		c.expectUnlessLost(id, refunded == amount, "order %s: told %d, refunded %d", id, amount, refunded)
	}
}

func checkFinished(c *checker) {
	c.expect(c.Unfinished.Keys == 0, "%d keys are neither completed nor released", c.Unfinished.Keys)
	c.expect(c.Unfinished.Charges == 0, "%d charges have no final state", c.Unfinished.Charges)
	c.expect(c.Unfinished.Refunds == 0, "%d refunds have no final state", c.Unfinished.Refunds)
	c.expect(c.Unfinished.Webhooks == 0, "%d merchant webhooks are not delivered", c.Unfinished.Webhooks)
	c.expect(c.Unfinished.Windows == 0, "%d recovery windows are neither dismissed nor announced", c.Unfinished.Windows)
}

func checkFinalResponses(c *checker) {
	for _, call := range c.Calls {
		responses := call.Responses()
		c.expectUnlessLost(call.OrderID, slices.ContainsFunc(responses, apiclient.Response.IsFinal),
			"key %s got no final response; the last was %s", call.Key, responses[len(responses)-1])
	}
}

func checkCases(c *checker) {
	for _, kind := range []string{"second_payment", "unverified_payment", "amount_mismatch", "unknown_order", "unknown_charge", "refunded_twice"} {
		c.Checks++
		for _, opened := range c.Cases {
			if opened.Kind == kind {
				c.expectUnlessLost(c.OrderOf(opened.OrderID), c.excuseCase(opened), "order %s has a case %s about payment %q", opened.OrderID, kind, opened.Detail.TradeNo)
			}
		}
	}
}

// expectedStatuses are those that a valid request may get.
var expectedStatuses = []int{
	0, http.StatusCreated, http.StatusPaymentRequired, http.StatusConflict, http.StatusNotFound, http.StatusBadGateway,
	http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

func checkStatuses(c *checker) {
	c.Violations = slices.Clone(c.Panics)
	for _, call := range c.Calls {
		for _, got := range call.Responses() {
			c.expect(slices.Contains(expectedStatuses, got.Status), "POST %s with key %s got %s", call.Path, call.Key, got)
		}
	}
}
