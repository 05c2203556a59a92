package verify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

// orderLifetime is how long a test order can be paid. It must be longer than the longest wait for the buyer, and
// longer than the minimum lifetime that Stripe allows for a Checkout Session.
const orderLifetime = maxTimeout + 5*time.Minute

func (r *run) mark() map[string]string { return map[string]string{MetadataKey: r.Provider} }

// openCharge creates an order that is marked as a verification, and charges it. The returned step describes a
// failure, and is nil on success.
func (r *run) openCharge(ctx context.Context, how psp.ChargeRequest, subject string, into *movement) (request, response, *Step) {
	// With its prefix, the order ID has 20 letters and digits. Every provider accepts such an ID as a reference.
	orderID, amount := OrderPrefix+strings.ToLower(rand.Text()[:7]), r.plan.Paid.Money
	if _, err := r.server.call(ctx, newPost("/v1/orders", map[string]any{
		"order_id": orderID, "amount": amount.Amount, "currency": amount.Currency, "metadata": r.mark(),
		"expires_at": time.Now().Add(orderLifetime).UTC().Format(time.RFC3339),
	}), nil); err != nil {
		return request{}, response{}, new(failedWith("the order could not be created", err))
	}
	if failure := r.compareListing(ctx, orderID); failure != nil {
		return request{}, response{}, failure
	}
	charge := newPost("/v1/charges", map[string]any{
		"order_id": orderID, "provider": r.Provider, "amount": amount.Amount, "currency": amount.Currency, "subject": subject, "metadata": r.mark(),
	})
	if how.Method != "" {
		charge.body["method"] = how.Method
	}
	for name, value := range how.Fields {
		charge.body[name] = value
	}
	got, err := r.server.call(ctx, charge, into)
	if err != nil {
		return charge, got, new(r.explainRejection(ctx, orderID, failedToSend("charge", err)))
	}
	return charge, got, nil
}

// The server and this command can each read a merchants file. compareListing fails if only one of the two lists the
// merchant. The server would then charge through a provider account that this command has not checked. That account
// could be live even if the checked one is a sandbox.
func (r *run) compareListing(ctx context.Context, orderID string) *Step {
	switch h, err := r.records.readHistory(ctx, orderID); {
	case err != nil:
		return new(failedWith("the order could not be read", err))
	case h.Listed && !r.listed:
		return new(failed("the server has an account of its own for this merchant, and this command has not", Problem{
			Do: "give this command the server's merchants file with --merchants",
		}))
	case !h.Listed && r.listed:
		return new(failed("the server does not list this merchant, and would charge through the shared account", Problem{
			Do: "start the server with the same --merchants file, or send it SIGHUP if the file has changed",
		}))
	}
	return nil
}

// explainRejection adds the provider's request ID, and the advice for its code, to a failed step.
func (r *run) explainRejection(ctx context.Context, orderID string, step Step) Step {
	problem := &step.Problems[0]
	problem.RequestID, problem.Do = r.records.findRequestID(ctx, orderID), r.plan.Advice[problem.Code]
	return step
}

func (r *run) createCharge(ctx context.Context) Step {
	amount := r.plan.Paid.Money
	switch {
	case !r.accountWorks:
		return dependsOnEarlier
	case r.hasTrouble(psp.Refunding, psp.TroublePermission):
		return notChecked("the account could not refund the payment")
	case r.plan.Live && !r.Confirm(ctx, amount):
		return notChecked("the payment of real money was not confirmed: type yes, or add --yes")
	}
	how := r.plan.Paid
	if r.plan.PaymentCode != nil {
		var failure *Step
		if how, failure = r.scanPaymentCode(ctx, "to pay "+amount.String()); failure != nil {
			return *failure
		}
	}
	r.startedAt = time.Now()
	var failure *Step
	if r.chargeRequest, r.chargeResponse, failure = r.openCharge(ctx, how, "payonce verify", &r.charge); failure != nil {
		return *failure
	}
	r.charged, r.debitListFailure = true, r.checkDebitList(ctx)
	return passed("%s for order %s", amount, r.chargeRequest.body["order_id"])
}

func (r *run) repeatCharge(ctx context.Context) Step {
	const do = "make sure that no proxy in front of the server removes the headers Idempotency-Key and Idempotency-Replayed"
	again, err := r.server.call(ctx, r.chargeRequest, nil)
	switch {
	case err != nil:
		return failed("the same request was refused", Problem{Detail: err.Error(), Do: do})
	case again.header.Get("Idempotency-Replayed") != "true" || !bytes.Equal(again.body, r.chargeResponse.body):
		return failed("the same request did not get the stored response", Problem{Do: do})
	}
	return passed("the same key got the stored response")
}

// awaitPayment waits for the buyer to pay. After a timeout it leaves the order open until it expires, because the
// buyer may still pay, and paying a cancelled order would open a case. The next `payonce verify` refunds such a late
// payment.
func (r *run) awaitPayment(ctx context.Context) Step {
	if r.charge.Status == "pending" && r.plan.PaymentCode == nil {
		code, link := r.charge.NextAction["code_url"], r.charge.NextAction["payment_url"]
		if code+link == "" {
			return failed("this method has no QR code or link to show", Problem{Do: "choose another one with --method"})
		}
		r.ShowPayment(cmp.Or(code, link), code != "")
	}
	step := r.awaitPaidOrder(ctx, r.charge, r.PaymentTimeout)
	if step.Status != Passed {
		return step
	}
	r.paid, r.paidBy = true, time.Now()
	if current, err := get[movement](ctx, r.server, "/v1/charges/"+r.charge.ChargeID); err == nil {
		r.charge = current // the provider's transaction ID may have changed
	}
	return step
}

// awaitPaidOrder waits until the order is paid. Without a webhook, the server may be slow to notice the payment,
// because the intervals between its queries grow. This function therefore queries the provider itself. Once the
// provider reports the payment, it asks the server to query immediately.
func (r *run) awaitPaidOrder(ctx context.Context, charge movement, timeout time.Duration) Step {
	var current order
	var paidAtProvider bool
	isQueryDue := throttle(providerInterval)
	check := func() (done bool, err error) {
		if current, err = get[order](ctx, r.server, "/v1/orders/"+charge.OrderID); err != nil || current.Status != "processing" {
			return true, err
		}
		if !isQueryDue() {
			return false, nil
		}
		if paidAtProvider = paidAtProvider || r.query(ctx, charge).Verdict == psp.Succeeded; paidAtProvider {
			err = r.records.requestQuery(ctx, charge.OrderID, charge.ChargeID, "")
		}
		return false, err
	}
	ended, err := poll(ctx, serverInterval, timeout, check)
	if !ended && err == nil && paidAtProvider {
		ended, err = poll(ctx, serverInterval, stepTimeout, check)
	}
	switch {
	case err != nil:
		return failedWith("the order could not be read; run the command again to refund a payment", err)
	case current.PaidChargeID != "":
		return passed("the order is paid")
	case !ended && !paidAtProvider:
		return notChecked("nobody paid in time; if you still do, run the command again to refund it")
	}
	if latest, err := get[movement](ctx, r.server, "/v1/charges/"+charge.ChargeID); err == nil {
		charge = latest
	}
	step := r.explainRejection(ctx, charge.OrderID, failed("the charge did not pay the order", Problem{Code: charge.FailureCode}))
	step.Problems[0].Do = cmp.Or(step.Problems[0].Do, "see what happened with `payonce orders show "+charge.OrderID+"`")
	return step
}

func (r *run) query(ctx context.Context, charge movement) psp.ChargeResult {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return r.provider.Query(ctx, charge.trade())
}

func (r *run) queryPayment(ctx context.Context) Step {
	trade := r.charge.trade()
	// A status query may not show the payment yet even though its webhook has arrived, so keep querying.
	_, _ = poll(ctx, providerInterval, r.provider.Policy().QueryLag, func() (bool, error) {
		r.payment = r.query(ctx, r.charge)
		return r.payment.Verdict == psp.Succeeded, nil
	})
	switch mark := r.payment.Mark.ChargeID; {
	case r.payment.Verdict != psp.Succeeded:
		return failed("the provider does not report the payment", describeResult(r.payment.Response, compareSettings))
	case r.payment.Paid != trade.Money:
		return failed(fmt.Sprintf("the provider reports %s instead of %s", r.payment.Paid, trade.Money), describeResult(r.payment.Response, reportIt))
	case mark == "" && r.plan.MarkIsOptional:
		return notChecked("it is paid, but queries omit our metadata: give each system on this account its own --number-prefix")
	case mark != trade.Mark.ChargeID:
		return failed("the provider does not return our metadata", describeResult(r.payment.Response, reportIt))
	}
	return passed("the provider reports the payment with our metadata")
}

// closeUnpaidCharge tests the close call by cancelling a second order, whose charge is never shown to a buyer.
func (r *run) closeUnpaidCharge(ctx context.Context) Step {
	if r.plan.NoClose != "" {
		return notApplicable(r.plan.NoClose)
	}
	var charge movement
	if _, _, failure := r.openCharge(ctx, r.plan.Unpaid, psp.ProbeSubject, &charge); failure != nil {
		return *failure
	}
	path := "/v1/orders/" + charge.OrderID
	_, errCancel := r.server.call(ctx, request{method: http.MethodPost, path: path + "/cancel"}, nil)
	closed, err := poll(ctx, serverInterval, stepTimeout, func() (bool, error) {
		current, err := get[order](ctx, r.server, path)
		return current.Status == "closed", errors.Join(errCancel, err)
	})
	if err != nil {
		return failedWith("the order could not be cancelled", err)
	}
	if !closed {
		ctx, cancel := context.WithTimeout(ctx, stepTimeout)
		defer cancel()
		return failed("the server did not close the charge",
			describeResult(r.provider.Close(ctx, charge.trade()).Response, ""))
	}
	if reported := r.query(ctx, charge); reported.Verdict != psp.Terminal {
		return failed("the provider does not report the charge as closed", describeResult(reported.Response, ""))
	}
	return passed("a second, unpaid charge was closed at the provider")
}
