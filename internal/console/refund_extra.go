package console

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/operator"
)

// extraBody is the page that confirms the refund of an extra payment, such as a buyer's second payment for one order.
type extraBody struct {
	caseCard

	TradeNo, Arrival string
}

// findCase returns the case that a link or form names.
func (v *visit) findCase() (operator.Case, error) {
	id, err := strconv.ParseInt(v.form.Get("case"), 10, 64)
	if err != nil || id < 1 {
		return operator.Case{}, errBadForm
	}
	found, err := v.desk.Cases(v.r.Context(), operator.CaseFilter{ID: id, Limit: 1})
	if err != nil {
		return operator.Case{}, err
	}
	if len(found) == 0 || !found[0].Known {
		return operator.Case{}, rejection{http.StatusNotFound, "refused.case_gone"}
	}
	return found[0], nil
}

func (c *Console) confirmExtraRefund(v *visit) error {
	one, err := v.findCase()
	if err != nil {
		return err
	}
	body := extraBody{caseCard: v.card(one), Arrival: casetext.RefundArrival(v.locale(), one.Provider)}
	if !body.RefundsExtra { // the user navigated back after submitting
		v.redirect(orderURL(one.Merchant, one.OrderID))
		return nil
	}
	body.TradeNo, _ = one.Detail["trade_no"].(string)
	return v.render(http.StatusOK, "refund_extra", v.text("extra_confirm_title", v.locale().Money(one.State.Owed, one.Currency)), body)
}

// refundExtra queues the confirmed refund and sends it. If sending fails here, the reconciler sends it later.
func (c *Console) refundExtra(v *visit) error {
	ctx := v.r.Context()
	one, err := v.findCase()
	if err != nil {
		return err
	}
	back := orderURL(one.Merchant, one.OrderID)
	if one.State == nil || one.Describe(v.locale()).RulesOutExtraRefund { // Its page would not offer this any more.
		return v.finishForm("changed", back)
	}
	outcome, refundID, err := v.expectSeen().RefundExtra(ctx, one, one.State.Returned, v.person)
	if err != nil {
		return err
	}
	if outcome != operator.ExtraQueued {
		return v.finishForm(outcome, back)
	}
	c.Log.InfoContext(ctx, "refund of an extra payment requested", "operator", v.person, "refund_id", refundID)
	if _, _, err := c.Reconciler.Ask(ctx, one.Merchant, refundID); err != nil {
		c.Log.WarnContext(ctx, "could not send a refund, the reconciler will", "refund_id", refundID, "error", err)
	}
	return v.redirectWithNotice("", refundedURL(operator.Order{Merchant: one.Merchant, ID: one.OrderID}, refundID))
}

// warnOfCases returns the refund form's warnings about the order's open cases and automatic refunds. The form refunds
// the payment that the order accepted, but the buyer may be owed something else, such as an extra payment.
func (v *visit) warnOfCases(order operator.Order) []string {
	var warnings []string
	for _, account := range order.Payments {
		if account.Awaited > 0 {
			warnings = append(warnings, v.text("warn_awaited_refund", v.locale().Money(account.Awaited, account.Currency)))
		}
	}
	for _, one := range order.Cases {
		if one.ResolvedAt != nil {
			continue
		}
		var warning string
		advice := one.Describe(v.locale())
		switch {
		case one.Kind == "second_payment", one.Kind == "paid_twice", one.State != nil && one.State.Extra != "":
			paid := order.FindAccount(orEmpty(order.PaidChargeID))
			warning = v.text("refund_warn_extra", casetext.ProviderName(v.locale(), paid.Provider))
		case one.Kind == "unexpected_fee": // This case does not concern the buyer's money.
		case !advisesRefund(one, advice.Action), one.State != nil && one.State.AfterLoss:
			warning = v.text("refund_warn_case", advice.Title)
		}
		if warning != "" && !slices.Contains(warnings, warning) {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}
