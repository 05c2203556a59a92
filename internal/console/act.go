package console

import (
	"strings"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/payments"
)

// queryStatus queries the provider for the status of a charge or refund now.
func (c *Console) queryStatus(v *visit) error {
	ctx := v.r.Context()
	chargeID, refundID := v.form.Get("charge"), v.form.Get("refund")
	if (chargeID == "") == (refundID == "") {
		return errBadForm
	}
	order, err := v.findOrder()
	if err != nil {
		return err
	}
	asked, err := c.desk.MakeDue(ctx, order, chargeID, refundID, v.person)
	if err != nil {
		return err
	}
	back := orderURL(order.Merchant, order.ID)
	if refundID != "" {
		back = refundedURL(order, refundID)
	}
	if asked != operator.QueryDue {
		return v.finishForm("asked_"+string(asked), back)
	}
	inquiry, due, err := c.Reconciler.Ask(ctx, order.Merchant, chargeID+refundID)
	if err != nil {
		return err
	}
	if order, err = v.findOrder(); err != nil {
		return err
	}
	if refund, ok := refundOf(order, refundID); ok && !refund.IsOpen() { // The page then states its result.
		return v.redirectWithNotice("", back)
	}
	return v.finishForm("asked_"+queryNotice(inquiry, due), back)
}

// queryNotice returns the name of the message that tells the operator the result of a status query.
func queryNotice(inquiry payments.Inquiry, due bool) string {
	switch {
	case !due, inquiry.Outcome == guard.Conflict:
		return "busy"
	case inquiry.Outcome == guard.Completed, inquiry.Outcome == guard.Replay:
		return "completed"
	case inquiry.Outcome == payments.Released, inquiry.Outcome == payments.Rejected:
		return "released"
	case inquiry.Outcome == payments.LeftInDoubt, inquiry.Movement.Status == payments.InDoubt:
		return "in_doubt"
	case inquiry.Inconclusive:
		return "inconclusive"
	default:
		return "recorded"
	}
}

// storable reports whether PostgreSQL can store the text.
func storable(text string) bool { return utf8.ValidString(text) && !strings.Contains(text, "\x00") }
