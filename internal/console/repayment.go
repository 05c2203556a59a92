package console

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/operator"
)

// repaymentForm is the form for recording a repayment: money that the merchant returned to the buyer without the
// provider, such as by bank transfer.
type repaymentForm struct {
	Amount, Reference, Reason, Problem string
	// ChargeID is the payment that was repaid. It may be empty, as in operator.Repayment.
	ChargeID string
}

// repaymentBody is the confirmation page for recording or reversing a repayment.
type repaymentBody struct {
	Order  operator.Order
	Form   repaymentForm
	Amount money.Money
	// Pending is the amount of the payment's refunds that may still succeed.
	Pending int64
	// Reversals is how many repayments with the form's reference have been reversed.
	Reversals int
	// Account is that of the repaid payment.
	Account operator.Account
}

// readReversals returns the Reversals of the confirmation page that was submitted.
func (v *visit) readReversals() *int {
	count, _ := strconv.ParseUint(v.form.Get("reversals"), 10, 16) // An older page has none.
	return new(int(count))
}

// recordRepayment asks for confirmation, and then stores the repayment as a refund of the order. Submitting the form
// twice is harmless, because an order can have only one standing repayment with a given reference.
func (c *Console) recordRepayment(v *visit) error {
	ctx, orderID := v.r.Context(), v.form.Get("order")
	form := repaymentForm{
		Amount: v.form.Get("amount"), Reference: strings.TrimSpace(v.form.Get("reference")), Reason: strings.TrimSpace(v.form.Get("reason")),
		ChargeID: v.form.Get("charge"),
	}
	if orderID == "" || !storable(orderID+form.Amount+form.Reference+form.Reason+form.ChargeID) {
		return rejection{http.StatusBadRequest, "error.bad_form"}
	}
	order, err := c.desk.Order(ctx, v.merchant(), orderID)
	if err != nil {
		return v.failOrderLookup(orderID, err)
	}
	refuse := func(status int, problem string) error {
		form.Problem = problem
		v.repayment = form
		return v.orderPage(status, order, newRefundForm(order))
	}
	amount, err := readAmount(form.Amount, order.Currency)
	switch {
	case err != nil || amount.Amount < 1:
		return refuse(http.StatusUnprocessableEntity, v.text("refund_unclear"))
	case form.Reference == "" || utf8.RuneCountInString(form.Reference) > operator.MaxRepaymentReference:
		return refuse(http.StatusUnprocessableEntity, v.text("repayment_need_reference", operator.MaxRepaymentReference))
	case form.Reason == "" || utf8.RuneCountInString(form.Reason) > 1000:
		return refuse(http.StatusUnprocessableEntity, v.text("end_need_reason"))
	}
	repayment := operator.Repayment{
		Reference: form.Reference, Amount: amount.Amount, Actor: v.person, Reason: form.Reason, Reversals: v.readReversals(),
		ChargeID: form.ChargeID,
	}
	if v.form.Get("confirmed") == "" {
		body := repaymentBody{Order: order, Form: form, Amount: amount, Reversals: order.CountReversals(form.Reference)}
		repayment.Reversals = &body.Reversals
		result, err := c.desk.CheckRepayment(ctx, order, repayment)
		if err != nil {
			return err
		} else if !result.IsRecorded() {
			return refuse(http.StatusConflict, v.text("repayment_refused."+result.Outcome))
		}
		body.Pending, body.Account = result.Pending, order.FindAccount(result.ChargeID)
		return v.render(http.StatusOK, "repayment", v.text("repayment_confirm_title", amount.String()), body)
	}
	result, err := c.desk.RecordRepayment(ctx, order, repayment)
	if err != nil {
		return err
	}
	c.Log.InfoContext(ctx, "repayment recorded by an operator", "operator", v.person, "order_id", order.ID, "refund_id", result.RefundID,
		"amount", amount.Amount, "currency", amount.Currency, "outcome", result.Outcome)
	if !result.IsRecorded() {
		return refuse(http.StatusConflict, v.text("repayment_refused."+result.Outcome))
	}
	c.invalidateSnapshot()
	v.redirect(refundedURL(order, result.RefundID))
	return nil
}

// findRepayment calls the given function with the recorded repayment that a link or form names.
func (c *Console) findRepayment(v *visit, fields url.Values, do func(repaymentBody) error) error {
	orderID, reference := fields.Get("order"), fields.Get("reference")
	if orderID == "" || !storable(orderID+reference+fields.Get("reason")) {
		return rejection{http.StatusBadRequest, "error.bad_form"}
	}
	order, err := c.desk.Order(v.r.Context(), v.merchant(), orderID)
	if err != nil {
		return v.failOrderLookup(orderID, err)
	}
	for at, refund := range slices.Backward(order.Refunds) {
		if refund.Origin == operator.OriginManual && orEmpty(refund.TradeNo) == reference {
			form := repaymentForm{Reference: reference, Reason: strings.TrimSpace(fields.Get("reason"))}
			earlier := operator.Order{Refunds: order.Refunds[:at]}.CountReversals(reference)
			return do(repaymentBody{
				Order: order, Form: form, Amount: money.Money{Amount: refund.Amount, Currency: refund.Currency},
				Reversals: earlier,
			})
		}
	}
	return rejection{http.StatusNotFound, "error.not_found"}
}

func (v *visit) renderReversal(status int, body repaymentBody) error {
	return v.render(status, "repayment_reverse", v.text("repayment_reverse_title", body.Amount.String()), body)
}

// confirmReversal shows the page on which an operator gives the reason for undoing the record of a repayment.
func (c *Console) confirmReversal(v *visit) error {
	return c.findRepayment(v, v.r.URL.Query(), func(body repaymentBody) error { return v.renderReversal(http.StatusOK, body) })
}

// reverseRepayment marks a recorded repayment as not received by the buyer. Submitting the form twice is harmless.
func (c *Console) reverseRepayment(v *visit) error {
	return c.findRepayment(v, v.form, func(body repaymentBody) error {
		ctx, form := v.r.Context(), body.Form
		if form.Reason == "" || utf8.RuneCountInString(form.Reason) > 1000 {
			body.Form.Problem = v.text("end_need_reason")
			return v.renderReversal(http.StatusUnprocessableEntity, body)
		}
		result, err := c.desk.ReverseRepayment(ctx, body.Order, operator.Repayment{
			Reference: form.Reference, Actor: v.person, Reason: form.Reason, Reversals: v.readReversals(),
		})
		if err != nil {
			return err
		}
		c.Log.InfoContext(ctx, "repayment reversed by an operator", "operator", v.person, "order_id", body.Order.ID, "refund_id", result.RefundID,
			"outcome", result.Outcome)
		c.invalidateSnapshot()
		return v.redirectWithNotice("repayment_reversed", orderURL(body.Order.Merchant, body.Order.ID))
	})
}

func init() { maps.Copy(texts, repaymentTexts) }

var repaymentTexts = map[string]i18n.Text{
	"repayment_title": {"Record a repayment made in another way", "登记线下退款"},
	"repayment_hint": {
		"For money that you have sent to the buyer yourself, such as by bank transfer. It counts as a refund, and your shop is notified. No money moves. " +
			"Do not enter a refund from the provider's portal.",
		"适用于您已自行退给买家的款项，例如银行转账。登记后计为退款并通知商家，不会发生资金变动。请勿登记在支付渠道后台操作的退款。",
	},
	"repayment_open":    {"Record a transfer…", "登记转账…"},
	"repayment_payment": {"Payment that you repaid", "所退的付款"},
	"repayment_default": {"The one that is owed, or else the order's own", "有欠款的那一笔；如没有，则为订单本身的付款"},
	"repayment_own":     {"The order's own payment, with %s", "订单本身的付款（%s）"},
	"repayment_extra":   {"Extra payment with %s", "多余的付款（%s）"},
	"repayment_warn_repaid": {
		"The provider reports that money has gone back already. Send none before you have checked its dashboard.",
		"支付渠道显示已有款项退回。请先在其商户后台核实，再决定是否转账。",
	},
	"repayment_warn_written_off": {
		"%s is written off, and counts as returned already. If that was this transfer, undo the write-off first.",
		"已核销的 %s 已视为退回。如果那就是这笔转账，请先撤销核销。",
	},
	"repayment_amount":         {"Amount repaid, in %s", "已退金额（%s）"},
	"repayment_reference":      {"Reference, such as the bank's number of the transfer", "凭证号，例如银行转账流水号"},
	"repayment_reason":         {"Why? It stays on record, so enter no personal data.", "原因（将永久保存，请勿填写个人信息）"},
	"repayment_check":          {"Check the repayment…", "核对线下退款…"},
	"repayment_record":         {"Record the repayment", "登记退款"},
	"repayment_recorded":       {"The repayment of %s is recorded.", "已登记线下退款 %s。"},
	"repayment_outside":        {"outside the provider", "线下"},
	"repayment_need_reference": {"Enter a reference of at most %d characters.", "请输入凭证号，最多 %d 个字。"},

	"repayment_confirm_title": {"Record a repayment of %s?", "确认登记线下退款 %s？"},
	"repayment_confirm": {
		"The payment counts this amount as refunded at once. No money moves. " +
			"Your shop is notified if it is the order's own payment.",
		"登记后，该金额立即计为这笔付款的退款，不会发生资金变动。如果是订单本身的付款，系统会通知商家。",
	},
	"repayment_warn_pending": {
		"%s of this order is still being refunded. Send no money while that lasts: if the refund succeeds, the buyer is repaid twice. If you have sent it already, record it.",
		"该订单还有 %s 正在退款。在此期间请勿转账：若退款成功，买家会重复收到款项。如果已经转账，请登记。",
	},
	"repayment_number":        {"Reference", "凭证号"},
	"repayment_reverse_open":  {"Reverse…", "撤销…"},
	"repayment_reverse_title": {"Reverse the repayment of %s?", "确认撤销线下退款 %s？"},
	"repayment_reverse_hint": {
		"Do this if the record was a mistake, or if the transfer came back. The amount can then be refunded again, your shop is notified, and a case opens. No money moves.",
		"适用于登记有误或转账被退回的情况。撤销后，该金额可以重新退款，系统会通知商家并生成待处理事项。不会发生资金变动。",
	},
	"repayment_reverse":       {"Reverse the repayment", "撤销线下退款"},
	"done.repayment_reversed": {"The repayment is reversed.", "已撤销线下退款。"},

	"repayment_refused.order_not_paid":  {"Nothing was recorded: the order is not paid.", "未登记：订单尚未支付。"},
	"repayment_refused.reference_used":  {"Nothing was recorded: this order has another repayment with that reference. To correct it, reverse it first.", "未登记：该订单已有另一笔线下退款使用此凭证号。如需更正，请先撤销。"},
	"repayment_refused.exceeds_payment": {"Nothing was recorded: this is more than the buyer paid.", "未登记：金额超过了买家的付款。"},
	"repayment_refused.charge_needed":   {"Nothing was recorded: choose the payment that you repaid.", "未登记：请选择所退的是哪一笔付款。"},
	"repayment_refused.charge_unknown":  {"Nothing was recorded: the order has no such payment.", "未登记：该订单没有这笔付款。"},

	"event.operator_record_repayment":  {"Repayment recorded by an operator", "人工登记线下退款"},
	"event.operator_reverse_repayment": {"Repayment reversed by an operator", "人工撤销线下退款"},
}
