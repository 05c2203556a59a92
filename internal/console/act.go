package console

import (
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/payments"
)

// queryStatus queries the provider for the status of a charge or refund now.
func (c *Console) queryStatus(v *visit) error {
	ctx := v.r.Context()
	chargeID, refundID, orderID := v.form.Get("charge"), v.form.Get("refund"), v.form.Get("order")
	if (chargeID == "") == (refundID == "") || orderID == "" || !storable(chargeID+refundID+orderID) {
		return rejection{http.StatusBadRequest, "error.bad_form"}
	}
	order, err := c.desk.Order(ctx, v.merchant(), orderID)
	if err != nil {
		return v.failOrderLookup(orderID, err)
	}
	asked, err := c.desk.MakeDue(ctx, order, chargeID, refundID, v.person)
	if err != nil {
		return err
	}
	c.Log.InfoContext(ctx, "status query requested by an operator", "operator", v.person, "order_id", orderID,
		"charge_id", chargeID, "refund_id", refundID, "outcome", asked)
	back := orderURL(order.Merchant, orderID)
	if refundID != "" {
		back = refundedURL(order, refundID) // that page shows the refund's result
	}
	if asked != operator.QueryDue {
		return v.redirectWithNotice("asked_"+string(asked), back)
	}
	inquiry, due, err := c.Reconciler.Ask(ctx, order.Merchant, chargeID+refundID)
	if err != nil {
		return err
	}
	return v.redirectWithNotice("asked_"+queryNotice(inquiry, due), back)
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
