package ledger

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/rig/apiclient"
)

// Exemption records that the checker accepted a violation of an invariant in one order, and under which rule.
type Exemption struct {
	Rule    string `json:"rule"`
	OrderID string `json:"order_id"`
	Detail  string `json:"detail"`
}

// These are the rules under which the checker excuses a violation. payonce's own records are never enough for that.
// Each rule also needs evidence from the providers, or from the test's log of injected faults.
const (
	// ruleCase accepts an excess payment that has not been refunded, if an open case names it.
	ruleCase = "excess payment with a case"
	// ruleDeclined accepts a second_payment case if the provider declined the automatic refund of that payment. It
	// does not apply to direct debits.
	ruleDeclined = "automatic refund declined"
	// ruleOutage accepts an unverified_payment case if the database crashed or failed over during the charge. payonce
	// may then have refunded the payment and lost the record of that refund, so it is right to ask an operator.
	ruleOutage = "charge across a database outage"
	// ruleRefundFailed accepts a limited number of refund_failed webhooks for one refund.
	//
	// It allows one webhook per attempt if the database records any attempt of this refund as failed. It allows the
	// same if the provider declined any refund of the order.
	//
	// A retry can also reopen a failed attempt, which may then succeed or fail again. To cover that, the rule also
	// accepts the webhooks if each has its own start and failure in the journal, and its own refund request that got no
	// final response.
	ruleRefundFailed = "webhook about a failed refund"
	// rulePendingFailed accepts a refund that got 201 with the status pending, but was never paid. The merchant must
	// have received its refund_failed webhook, and the failure must have one of these causes:
	//   - The provider declined a refund of the order.
	//   - The database crashed or failed over between the request and the webhook. When commits may have been lost,
	//     the reconciler does not send the refunds that were already queued.
	rulePendingFailed = "pending refund failed later"
	// ruleLostCommits accepts a violation in an order that was active while commits were lost. It never covers money
	// that moved twice.
	ruleLostCommits = "order in lost commits"
)

// Period is the time span of a database outage or of a loss of commits.
type Period struct{ From, Until time.Time }

func (p Period) overlaps(from, until time.Time) bool {
	return !from.After(p.Until) && !until.Before(p.From)
}

// FindExposed fills Exposed with the orders that may have been affected by a loss of commits. The losses argument lists
// the periods whose commits were lost. An order is exposed if one of its requests, ledger entries or merchant webhooks
// may have involved a commit in such a period. payonce's own report of the loss is not used. The calls argument must
// include the cancel requests.
func (e *Evidence) FindExposed(losses []Period, calls []*apiclient.Call, lease time.Duration) {
	e.Exposed = map[string]bool{}
	for _, loss := range losses {
		expose := func(orderID string, from, until time.Time) {
			if loss.overlaps(from, until) {
				e.Exposed[orderID] = true
			}
		}
		existing := map[string]Account{}
		for _, call := range calls {
			for _, got := range call.Responses() {
				if !got.IsFinal() {
					got.Ended = got.Ended.Add(2 * lease) // the original lease, plus that of a takeover
				}
				expose(call.OrderID, got.Sent, got.Ended)
				if got.Sent.Before(loss.Until) {
					existing[call.OrderID] = e.Accounts[call.OrderID]
				}
			}
		}
		for id, account := range existing {
			for _, p := range account.Payments {
				for _, entry := range p.Entries {
					expose(id, entry.At.Add(-lease), entry.At) // The commit came before the provider's ledger entry.
				}
			}
		}
		for _, webhook := range e.Webhooks {
			expose(webhook.OrderID, webhook.CreatedAt, webhook.CreatedAt)
		}
	}
}

// exempt records that a rule was used, and returns true.
func (e *Evidence) exempt(rule, orderID, format string, args ...any) bool {
	if e.exemptions == nil {
		e.exemptions = map[Exemption]bool{}
	}
	e.exemptions[Exemption{Rule: rule, OrderID: orderID, Detail: fmt.Sprintf(format, args...)}] = true
	return true
}

// ListExemptions returns the exemptions that were used. It never returns nil, because nil in a report means that
// exemptions were not recorded.
func (e *Evidence) ListExemptions() []Exemption {
	used := slices.AppendSeq([]Exemption{}, maps.Keys(e.exemptions))
	slices.SortFunc(used, func(a, b Exemption) int {
		return cmp.Or(strings.Compare(a.Rule, b.Rule), strings.Compare(a.OrderID, b.OrderID), strings.Compare(a.Detail, b.Detail))
	})
	return used
}

func (e *Evidence) listCases(orderID string) []Case {
	return slices.DeleteFunc(slices.Clone(e.Cases), func(c Case) bool {
		return e.OrderOf(c.OrderID) != orderID && e.findPayment(orderID, c.Detail.TradeNo) == nil
	})
}

func (e *Evidence) findPayment(orderID, tradeNo string) *Payment {
	for _, p := range e.Accounts[orderID].Payments {
		if p.TradeNo == tradeNo {
			return p
		}
	}
	return nil
}

// excuseExcess reports whether p is an excess payment that is not fully refunded, but that an open case reports to an
// operator.
func (e *Evidence) excuseExcess(orderID string, p *Payment) bool {
	return p != nil && p.Kept() > 0 && p.TradeNo != e.Orders[orderID].TradeNo && slices.ContainsFunc(e.Cases, func(c Case) bool {
		return Rules{}.ReportsExcess(c, p) && p.TradeNo != e.Orders[c.OrderID].TradeNo &&
			e.exempt(ruleCase, orderID, "%s payment %s, case %s", p.Provider, p.TradeNo, c.Kind)
	})
}

// sumHeld adds up an order's excess payments that are not refunded but have an open case.
func (e *Evidence) sumHeld(orderID string) (held int64) {
	for _, excess := range e.Orders[orderID].Excess {
		if e.excuseExcess(orderID, e.findPayment(orderID, excess.TradeNo)) {
			held += excess.Amount
		}
	}
	return held
}

// excuseCase reports whether a fault injected in the run explains a case that would otherwise be a violation.
func (e *Evidence) excuseCase(c Case) bool {
	switch p := e.findPayment(c.OrderID, cmp.Or(c.Charge.TradeNo, c.Detail.TradeNo)); {
	case p == nil:
	case c.Kind == "second_payment":
		return !c.Charge.Direct && p.RefundDeclined && e.exempt(ruleDeclined, c.OrderID, "%s payment %s", p.Provider, p.TradeNo)
	case c.Kind == "unverified_payment":
		return e.hadOutage(cmp.Or(c.Charge.CreatedAt, c.OpenedAt), c.OpenedAt) && e.exempt(ruleOutage, c.OrderID, "%s payment %s", p.Provider, p.TradeNo)
	}
	return false
}

func (e *Evidence) hadOutage(from, until time.Time) bool {
	return slices.ContainsFunc(e.Outages, func(outage Period) bool { return outage.overlaps(from, until) })
}

func (e *Evidence) wasRefundDeclined(orderID string) bool {
	return slices.ContainsFunc(e.Accounts[orderID].Payments, func(p *Payment) bool { return p.RefundDeclined })
}

// excuseRefundFailed reports whether a refund can legitimately have caused this number of refund_failed webhooks.
func (e *Evidence) excuseRefundFailed(webhook string, sent int) bool {
	refund := e.Refunds[webhook]
	failed := sent <= refund.Attempts && (refund.Failed || e.wasRefundDeclined(refund.OrderID))
	return (failed || sent <= min(refund.Failures, e.countInterruptions(refund.OrderID, refund.ID))) && e.exempt(ruleRefundFailed, refund.OrderID, "refund %s", refund.ID)
}

// countInterruptions counts how often a request for the refund ended without a final response, as the clients saw it.
func (e *Evidence) countInterruptions(orderID, refundID string) (count int) {
	names := func(got apiclient.Response) bool { return strings.Contains(got.Body, `"refund_id":"`+refundID+`"`) }
	for _, call := range e.Calls {
		if call.OrderID != orderID || !strings.Contains(call.Body, `"`+refundID+`"`) && !slices.ContainsFunc(call.Responses(), names) {
			continue
		}
		for _, got := range call.Responses() {
			if !got.IsFinal() {
				count++
			}
		}
	}
	return count
}

// excusePendingRefund reports whether rulePendingFailed applies: the call's refund was accepted as pending and later
// failed for a known cause, and the merchant got a webhook about the failure.
func (e *Evidence) excusePendingRefund(call *apiclient.Call) bool {
	return slices.ContainsFunc(call.Outcomes(), func(got apiclient.Response) bool {
		var refund struct {
			ID     string `json:"refund_id"`
			Status string `json:"status"`
		}
		if json.Unmarshal([]byte(got.Body), &refund) != nil || refund.Status != "pending" {
			return false
		}
		for _, webhook := range e.Webhooks {
			if webhook.OrderID == call.OrderID && webhook.Kind == "refund_failed" && webhook.Reference == refund.ID {
				return e.Refunds[call.OrderID+" refund_failed "+refund.ID].Failed &&
					(e.wasRefundDeclined(call.OrderID) || e.hadOutage(call.Responses()[0].Sent, webhook.CreatedAt)) &&
					e.exempt(rulePendingFailed, call.OrderID, "refund %s", refund.ID)
			}
		}
		return false
	})
}
