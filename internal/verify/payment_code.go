package verify

import (
	"context"
	"maps"
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

// scanPaymentCode asks the user for a payment code, and returns the test charge request with that code. If the user
// gives no code or an invalid one, the returned step says so. Otherwise the step is nil.
func (r *run) scanPaymentCode(ctx context.Context, purpose string) (psp.ChargeRequest, *Step) {
	how, code := r.plan.Paid, r.ReadPaymentCode(ctx, purpose)
	if code == "" {
		return how, new(notChecked("no payment code was given"))
	}
	how.Fields = maps.Clone(how.Fields)
	how.Fields[r.plan.PaymentCode.Field] = code
	if err := r.provider.Validate(how); err != nil {
		return how, new(failed("that is not a payment code", Problem{Detail: err.Error(), Do: "run the command again, and give the digits under the barcode"}))
	}
	return how, nil
}

// reversePayment charges a second payment code, and then reverses that payment. The server never reverses a payment
// that it knows to have succeeded, so this step calls the provider directly, under a reference that belongs to no
// order.
func (r *run) reversePayment(ctx context.Context) Step {
	how, failure := r.scanPaymentCode(ctx, "for a second payment of "+r.plan.Paid.Money.String()+", which is then reversed")
	if failure != nil {
		return *failure
	}
	how.Number, how.Subject = psp.NewProbeReference(), "payonce verify"
	trade := psp.Trade{Number: how.Number, Money: how.Money, Method: how.Method, Direct: true, StartedAt: time.Now()}
	// This payment has no order, so a later run could not find and refund it. The step therefore runs to its end even
	// if the user interrupts the command.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 4*stepTimeout)
	defer cancel()

	status := r.provider.Charge(ctx, how)
	if status.Verdict == psp.Terminal || status.Verdict == psp.Transient {
		return failed("the second payment was not accepted", describeResult(status.Response, r.plan.Advice[status.Code]))
	}
	earliest := time.Now().Add(r.plan.PaymentCode.ReversalWait)
	_, _ = poll(ctx, providerInterval, min(r.PaymentTimeout, r.provider.Policy().CancelAfter), func() (bool, error) {
		if status.Verdict != psp.Succeeded {
			status = r.provider.Query(ctx, trade)
		}
		return status.Verdict == psp.Succeeded, nil
	})
	time.Sleep(time.Until(earliest))

	var result psp.CloseResult
	trade.Reverse = true
	_, _ = poll(ctx, providerInterval, stepTimeout, func() (bool, error) {
		result = r.provider.Close(ctx, trade)
		isKept := result.Verdict == psp.Succeeded && result.Reversal == psp.ReversalRefused
		return result.Verdict == psp.Terminal || isKept, nil
	})
	switch {
	case result.Reversed && status.Verdict == psp.Succeeded:
		return passed("a second payment was reversed, and the provider reports that")
	case result.Verdict == psp.Terminal:
		return notChecked("nobody completed the second payment in time, so its reversal had nothing to return")
	}
	step := failed("the provider does not report the second payment as reversed", describeResult(result.Response,
		"do not take payment codes with this account: a charge that its buyer abandons would keep blocking its order"))
	if refund := r.provider.Refund(ctx, psp.RefundRequest{Trade: trade, RefundID: psp.NewProbeReference(), Money: how.Money}); refund.Verdict != psp.Succeeded &&
		refund.Verdict != psp.Pending {
		step.Problems = append(step.Problems, describeResult(refund.Response, "look up "+how.Number+" in the provider's console, and refund it if it is paid"))
	}
	return step
}
