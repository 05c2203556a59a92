package console

import (
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/operator"
)

// urgentWithin is how long before its deadline a case is shown as urgent.
const urgentWithin = 3 * 24 * time.Hour

// caseCard is a case with the actions that the console offers for it.
type caseCard struct {
	operator.Case
	casetext.Advice

	Urgent bool
	// Link shows a link to the order. It is false on the order's own page.
	Link bool
	// Refunds means that a refund from the console can resolve the case, and Acts that the user may close it.
	Refunds, Acts bool
	// RefundsExtra means that the case has a button that refunds its extra payment.
	RefundsExtra bool
	Token        string
}

// resolvedByRefund lists the case kinds that a refund from the order's page can resolve.
var resolvedByRefund = []string{"paid_after_close", "oversold", "refund_failed", "fraud_warning", "unknown_payment"}

func (v *visit) card(one operator.Case) caseCard {
	card := caseCard{
		Case: one, Link: one.Known, Token: v.formToken, Acts: v.canWrite && one.ResolvedAt == nil,
		Advice: one.Describe(v.locale()),
	}
	var extra casetext.Extra
	if one.State != nil {
		extra = one.State.Extra
	}
	card.RefundsExtra = card.Acts && v.Refund != nil && extra == casetext.ExtraRefundable
	// The order's form refunds only its own payment.
	advised := card.Action == casetext.RefundAgain || card.Action == casetext.DeliverOrRefund || one.Kind == "unknown_payment"
	card.Refunds = card.Acts && advised && v.Refund != nil && one.Known
	card.Urgent = card.Acts && !card.Due.IsZero() && time.Until(card.Due) < urgentWithin
	return card
}

func (v *visit) cards(cases []operator.Case) []caseCard {
	cards := make([]caseCard, 0, len(cases))
	for _, one := range cases {
		cards = append(cards, v.card(one))
	}
	return cards
}

func (c *Console) resolveCase(v *visit) error {
	id, err := strconv.ParseInt(v.form.Get("case"), 10, 64)
	orderID, reason := v.form.Get("order"), strings.TrimSpace(v.form.Get("reason"))
	if err != nil || !storable(orderID+reason) {
		return refusal{http.StatusBadRequest, "error.bad_form"}
	}
	if n := utf8.RuneCountInString(reason); n < 1 || n > 1000 {
		return refusal{http.StatusUnprocessableEntity, "end_need_reason"}
	}
	outcome, err := c.desk.ResolveCase(v.r.Context(), id, v.person, reason)
	if err != nil {
		return err
	}
	c.Log.InfoContext(v.r.Context(), "resolved a case manually", "operator", v.person, "case_id", id, "outcome", outcome)
	if orderID == "" { // the case has no known order
		return v.redirectWithNotice("case_"+string(outcome), Root+"/cases")
	}
	return v.redirectWithNotice("case_"+string(outcome), orderURL(v.merchant(), orderID))
}
