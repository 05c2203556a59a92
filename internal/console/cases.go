package console

import (
	"time"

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
	// Back is the page to return to after the case is closed. Selectable means that the case can be closed together
	// with others.
	Back       string
	Selectable bool
	// Link means that the card links to the case's order. It is false on the order's own page.
	Link bool
	// Refunds means that a refund from the console can resolve the case. Acts means that the user may close the
	// case.
	Refunds, Acts bool
	// RefundsExtra means that the case has a button that refunds its extra payment.
	RefundsExtra bool
	// Delivers means that delivering the order would end the case's debt or hold.
	Delivers bool
	// Repays is the payment whose debt or hold the case is about, so that a transfer can be recorded for it.
	Repays string
	// Closes names the texts of the form that closes the case. It is empty if that writes nothing off.
	Closes string
	// Reopens means that the user may undo the write-off of this closed case.
	Reopens bool
	// Token and Seen go into the card's forms. Seen is the version of its order.
	Token, Seen string
}

// advisesRefund reports whether a case advises refunding the payment that paid the order. Only that payment can be
// refunded with the form on the order page. An extra payment, such as a second one, cannot.
func advisesRefund(one operator.Case, action casetext.Action) bool {
	return action == casetext.RefundAgain || action == casetext.DeliverOrRefund || action == casetext.DecideHold ||
		one.Kind == "unknown_payment" || one.Kind == "refusal_blocked" && action == casetext.Investigate
}

func (v *visit) card(one operator.Case) caseCard {
	card := caseCard{
		Case: one, Link: one.Known, Token: v.formToken, Acts: v.canWrite && one.ResolvedAt == nil,
		Advice: one.Describe(v.locale()), Back: orderURL(one.Merchant, one.OrderID),
	}
	var extra casetext.Extra
	if one.State != nil {
		extra, card.Seen = one.State.Extra, one.State.Version
	}
	card.RefundsExtra = card.Acts && v.Refund != nil && extra == casetext.ExtraRefundable && !card.RulesOutExtraRefund
	card.Refunds = card.Acts && v.Refund != nil && one.Known &&
		(advisesRefund(one, card.Action) || card.Action == casetext.CheckRepayment)
	card.Reopens = v.canWrite && one.WrittenOff > 0
	if one.State != nil && one.State.Follows != "" {
		card.Delivers, card.Closes = one.State.CanDeliver, "write_off"
		if one.Known { // A transfer is recorded on the order's page.
			card.Repays = one.State.ChargeID
		}
		if card.UnknownRemainder {
			card.Closes = "write_off_unknown"
		}
	}
	if one.Kind == "payment_reversed" {
		card.Closes = "write_off"
	}
	card.Urgent = card.Acts && !card.Due.IsZero() && time.Until(card.Due) < urgentWithin
	return card
}

func (v *visit) cards(cases []operator.Case) []caseCard {
	cards := make([]caseCard, 0, len(cases))
	for _, one := range cases {
		card := v.card(one)
		card.Back = v.r.URL.RequestURI()
		cards = append(cards, card)
	}
	return cards
}
