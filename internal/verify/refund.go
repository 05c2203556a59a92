package verify

import (
	"cmp"
	"context"

	"github.com/payonce/payonce/internal/providers/psp"
)

func (r *run) refundPayment(ctx context.Context) Step {
	step := r.refundOrder(ctx, r.charge.OrderID)
	r.refunded = step.Status == Passed
	return step
}

// refundOrder refunds what is left of an order. The refund ID is derived from the order ID, so a later run continues
// or retries the same refund.
func (r *run) refundOrder(ctx context.Context, orderID string) Step {
	refundID := orderID + "r"
	explain := func(step Step) Step {
		step.Summary += "; a later run refunds order " + orderID + " if it is still paid"
		return r.explainRejection(ctx, orderID, step)
	}
	paid, err := get[order](ctx, r.server, "/v1/orders/"+orderID)
	if err != nil {
		return explain(failedWith("the order could not be read", err))
	}
	refund, err := get[movement](ctx, r.server, "/v1/refunds/"+refundID)
	if hasCode(err, "not_found") || refund.Status == "failed" {
		_, err = r.server.call(ctx, newPost("/v1/refunds", map[string]any{
			"order_id": orderID, "refund_id": refundID, "amount": paid.Amount - paid.Refunded, "metadata": r.mark(),
		}), nil)
	}
	if err != nil {
		return explain(failedToSend("refund", err))
	}
	isQueryDue := throttle(providerInterval)
	_, err = poll(ctx, serverInterval, stepTimeout, func() (done bool, err error) {
		if refund, err = get[movement](ctx, r.server, "/v1/refunds/"+refundID); err == nil && isQueryDue() {
			err = r.records.requestQuery(ctx, orderID, "", refundID)
		}
		return refund.Status == "succeeded" || refund.Status == "failed", err
	})
	switch {
	case err != nil:
		return explain(failedWith("the refund could not be read", err))
	case refund.Status == "pending":
		return notChecked("the provider accepted the refund of order " + orderID + ", but has not completed it yet")
	case refund.Status != "succeeded":
		summary := "the result of the refund is unknown"
		if refund.Status == "failed" {
			summary = "the refund did not succeed"
		}
		return explain(failed(summary, Problem{Code: refund.FailureCode, Detail: "its status is " + refund.Status}))
	}
	return passed("%s went back to the buyer", refund.trade().Money)
}

// refundLeftovers refunds the test payments that interrupted or failed runs have left unrefunded.
func (r *run) refundLeftovers(ctx context.Context) Step {
	ids, err := r.records.listLeftovers(ctx, r.Provider)
	if err != nil {
		return failedWith("their orders could not be read", err)
	}
	var refunded int
	var worst Step
	for _, id := range ids {
		switch step := r.refundLeftover(ctx, id); {
		case step.Status == Passed:
			refunded++
		case step.Status == Failed, step.Status == NotChecked && worst.Status != Failed:
			worst = step
		}
	}
	switch {
	case worst.Status != "":
		return worst
	case refunded == 0:
		return passed("nothing is left to refund")
	}
	return passed("payments refunded: %d", refunded)
}

func (r *run) refundLeftover(ctx context.Context, orderID string) Step {
	left, err := get[order](ctx, r.server, "/v1/orders/"+orderID)
	if err != nil {
		return failedWith("order "+orderID+" could not be read", err)
	}
	if left.PaidChargeID != "" {
		return r.refundOrder(ctx, orderID)
	}
	if left.OpenChargeID == "" {
		return notApplicable("it is unpaid")
	}
	charge, err := get[movement](ctx, r.server, "/v1/charges/"+left.OpenChargeID)
	if err != nil {
		return failedWith("the charge of order "+orderID+" could not be read", err)
	}
	switch r.query(ctx, charge).Verdict {
	case psp.InDoubt, psp.Transient:
		return notChecked("the provider does not say whether order " + orderID + " was paid")
	case psp.Succeeded:
		if step := r.awaitPaidOrder(ctx, charge, stepTimeout); step.Status != Passed {
			return step
		}
		return r.refundOrder(ctx, orderID)
	default:
		return notApplicable("it is unpaid")
	}
}

// testAssumption checks one assumption that payonce makes about the provider's behaviour. It retries for a while,
// because the provider's status queries may lag.
func (r *run) testAssumption(ctx context.Context, assumption psp.Assumption) Step {
	if r.payment.Verdict != psp.Succeeded {
		return dependsOnEarlier
	}
	h, err := r.records.readHistory(ctx, r.charge.OrderID)
	if err != nil {
		return failedWith("the refund could not be read", err)
	}
	trade := r.charge.trade()
	payment := psp.RefundedPayment{Refund: psp.RefundRequest{Trade: trade, Money: trade.Money}, Payment: r.payment, From: r.startedAt, Until: r.paidBy}
	for _, refund := range h.Refunds {
		if refund.Status == "succeeded" {
			payment.Refund.RefundID = refund.Number
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var seen psp.Response
	holds, _ := poll(ctx, providerInterval, r.provider.Policy().QueryLag, func() (holds bool, _ error) {
		seen, holds = assumption.Test(ctx, r.provider, payment)
		return holds, nil
	})
	switch reason := assumption.Inconclusive[seen.Code]; {
	case reason != "":
		return notChecked(reason)
	case !holds:
		return failed("it is not true that "+assumption.Claim, describeResult(seen, cmp.Or(assumption.Do, reportIt)))
	}
	return passed("%s", assumption.Claim)
}
