package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/payments"
)

// Refunder makes a refund. It is payments.Service.RefundOrder, which also serves POST /v1/refunds.
type Refunder func(context.Context, payments.RefundRequest, payments.Respond) (payments.Result, error)

// refundPath is the request path that is stored with the idempotency key of a console refund.
const refundPath = "POST /v1/refunds"

// The idempotency key of a console refund is keyPrefix plus the refund form's ID.
const keyPrefix = "console-"

// maxReason limits a refund's reason, in characters. The buyer may see it.
const maxReason = 80

type refundForm struct {
	OrderID string
	// ID is the refund ID. It is generated with the form, so repeated submissions make one refund.
	ID             string
	Amount, Reason string
	Problem        string
	// Left is what can still be refunded.
	Left money.Money
	// seenLeft is the amount that was refundable when the form was shown.
	seenLeft int64
	// Warnings tells the operator about open cases for which this refund may be the wrong action.
	Warnings []string
}

func newRefundForm(order operator.Order) refundForm {
	id := make([]byte, 16)
	_, _ = rand.Read(id) // never fails
	return refundForm{OrderID: order.ID, ID: "rf_" + hex.EncodeToString(id), Left: refundable(order)}
}

// refundable returns how much of an order's payment can still be refunded.
func refundable(order operator.Order) money.Money {
	return money.Money{Amount: order.Refundable, Currency: order.Currency}
}

var refundIDs = regexp.MustCompile(`^rf_[0-9a-f]{32}$`)

// readRefundForm reads the form of the order page or of the confirmation page.
func readRefundForm(sent url.Values) (refundForm, error) {
	form := refundForm{
		OrderID: sent.Get("order"), ID: sent.Get("refund"), Amount: sent.Get("amount"), Reason: strings.TrimSpace(sent.Get("reason")),
	}
	var err error
	form.seenLeft, err = strconv.ParseInt(sent.Get("left"), 10, 64)
	if err != nil || form.OrderID == "" || !refundIDs.MatchString(form.ID) || !storable(form.OrderID+form.Amount+form.Reason) {
		return form, rejection{http.StatusBadRequest, "error.bad_form"}
	}
	return form, nil
}

// isStale reports whether the refundable amount has changed since the form was shown. If it has, somebody else may
// already have made the refund that this operator intends.
func (f *refundForm) isStale() bool { return f.seenLeft != f.Left.Amount }

// check returns the form's amount, and sets Problem if the form is invalid.
func (f *refundForm) check(v *visit) money.Money {
	left := v.locale().Money(f.Left.Amount, f.Left.Currency)
	amount, err := readAmount(f.Amount, f.Left.Currency)
	switch {
	case f.isStale():
		f.Problem = v.text("refund_stale")
	case errors.Is(err, errNoAmount):
		f.Problem = v.text("refund_no_amount")
	case errors.Is(err, errOtherCurrency):
		f.Problem = v.text("refund_other_currency", f.Left.Currency)
	case err != nil:
		f.Problem = v.text("refund_unclear")
	case amount.Amount > f.Left.Amount:
		f.Problem = v.text("refund_too_much", left)
	case utf8.RuneCountInString(f.Reason) > maxReason:
		f.Problem = v.text("refund_long_reason", maxReason)
	}
	return amount
}

// refundBody is the confirmation page of a refund.
type refundBody struct {
	Merchant          string
	Form              refundForm
	Amount            money.Money
	Provider, Arrival string
	// All means that the refund covers the whole remaining amount.
	All bool
}

func (c *Console) confirmRefund(v *visit) error {
	form, err := readRefundForm(v.r.URL.Query())
	if err != nil {
		return err
	}
	order, err := c.desk.Order(v.r.Context(), v.merchant(), form.OrderID)
	if err != nil {
		return v.failOrderLookup(form.OrderID, err)
	}
	if _, made := refundOf(order, form.ID); made { // the user navigated back after submitting
		v.redirect(refundedURL(order, form.ID))
		return nil
	}
	form.Left = refundable(order)
	amount := form.check(v)
	if form.Problem != "" {
		return v.orderPage(http.StatusUnprocessableEntity, order, form)
	}
	form.Warnings = v.warnOfCases(order)
	paid := chargeOf(order, *order.PaidChargeID)
	return v.render(http.StatusOK, "refund", v.text("refund_confirm_title", v.locale().Money(amount.Amount, amount.Currency)), refundBody{
		Merchant: order.Merchant, Form: form, Amount: amount, Provider: paid.Provider, Arrival: casetext.RefundArrival(v.locale(), paid.Provider), All: amount.Amount == form.Left.Amount,
	})
}

// refund makes a refund that was confirmed.
func (c *Console) refund(v *visit) error {
	ctx := v.r.Context()
	form, err := readRefundForm(v.form)
	if err != nil {
		return err
	}
	order, err := c.desk.Order(ctx, v.merchant(), form.OrderID)
	if err != nil {
		return v.failOrderLookup(form.OrderID, err)
	}
	form.Left = refundable(order)
	amount, err := money.ParseDecimal(form.Amount, order.Currency) // the confirmation page has normalized it
	if err != nil || amount.Amount <= 0 {
		return rejection{http.StatusBadRequest, "error.bad_form"}
	}
	if _, made := refundOf(order, form.ID); !made && form.isStale() {
		form.Problem = v.text("refund_stale")
		return v.orderPage(http.StatusConflict, order, form)
	}
	body, err := json.Marshal(map[string]any{"order_id": order.ID, "refund_id": form.ID, "amount": amount.Amount, "reason": form.Reason})
	if err != nil {
		return err
	}
	if err := c.desk.NoteRefund(ctx, order, form.ID, v.person, form.Reason); err != nil {
		return err
	}
	hash := sha256.Sum256(body)
	request := payments.RefundRequest{
		Guard:   guard.Request{Scope: order.Merchant, Key: keyPrefix + form.ID, Path: refundPath, Hash: hash[:]},
		OrderID: order.ID, RefundID: chooseRefundID(order, form.ID, amount.Amount), Amount: amount.Amount,
		Reason: form.Reason, PaysDebt: true,
	}
	result, err := c.Refund(ctx, request, v.Respond)
	if err == nil && result.Outcome == payments.RefundExists && result.Movement.Status == payments.Failed {
		// The failed refund is no longer owed, so the form asks for another one.
		request.RefundID = form.ID
		result, err = c.Refund(ctx, request, v.Respond)
	}
	if err != nil {
		return err
	}
	c.invalidateSnapshot()
	c.Log.InfoContext(ctx, "refunded from the console", "operator", v.person, "order_id", order.ID, "refund_id", form.ID,
		"amount", amount.Amount, "currency", amount.Currency, "outcome", result.Outcome)
	if slices.Contains([]guard.Outcome{
		guard.Completed, guard.Replay, guard.Conflict, guard.Gone, payments.LeftInDoubt, payments.RefundExists,
	}, result.Outcome) {
		// The order's page shows the refund's status, even while it is in doubt.
		v.redirect(refundedURL(order, form.ID))
		return nil
	}
	name := "refund_refused." + string(result.Outcome)
	if _, known := texts[name]; !known {
		name = "refund_refused"
	}
	form.Problem = v.text(name)
	form.Amount, _ = amount.Decimal()
	return v.orderPage(http.StatusConflict, order, form)
}

func refundedURL(order operator.Order, refundID string) string {
	return orderURL(order.Merchant, order.ID) + "&refund=" + url.QueryEscape(refundID)
}

func chargeOf(order operator.Order, id string) operator.Movement {
	for _, charge := range order.Charges {
		if charge.ChargeID == id {
			return charge
		}
	}
	return operator.Movement{}
}

// chooseRefundID returns the refund ID to use for a submitted form.
//
// If an earlier refund of the same amount has failed, it returns that refund's ID, so that the form retries it. With a
// new ID, the buyer would be refunded twice if the shop also retried the failed refund. If several refunds match, it
// takes the newest.
func chooseRefundID(order operator.Order, formID string, amount int64) string {
	if made, ok := refundOf(order, formID); ok {
		return made.RefundID
	}
	for _, refund := range slices.Backward(order.Refunds) {
		ofPayment := order.PaidChargeID != nil && refund.ChargeID == *order.PaidChargeID
		if ofPayment && refund.Status == "failed" && !refund.Superseded && refund.Amount == amount {
			return refund.RefundID
		}
	}
	return formID
}

// refundOf finds a refund of the order. id is either the refund's ID, or the ID of the console form that sent the
// refund's latest attempt.
func refundOf(order operator.Order, id string) (operator.Movement, bool) {
	for _, refund := range order.Refunds {
		if (refund.RefundID == id || refund.IdempotencyKey == keyPrefix+id) && !refund.Superseded {
			return refund, true
		}
	}
	return operator.Movement{}, false
}
