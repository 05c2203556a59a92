package casetext

import (
	"strings"

	"github.com/payonce/payonce/internal/i18n"
)

// State has the current facts about a case's order. The SQL function payments.describe_case_state computes it.
type State struct {
	// Action is what the operator should do. It is empty if the default action for this kind of case applies.
	Action      Action `json:"action,omitempty"`
	OrderAmount int64  `json:"order_amount"`
	// Returned is the amount that is refunded, being refunded or disputed. It counts only the payment that paid the
	// order, not extra payments.
	Returned int64 `json:"returned"`
	// Extra is set only if the case is about an extra payment.
	Extra Extra `json:"extra,omitempty"`
	// Retrying means that the case's failed refund was sent again and has no result yet.
	Retrying bool `json:"retrying,omitempty"`
	// Refunded and Disputed are the amounts of the refunds and disputes of the payment that the case is about. They
	// include refunds and disputes that have no final result yet.
	Refunded int64 `json:"refunded,omitempty"`
	Disputed int64 `json:"disputed,omitempty"`
	// If the case is about a failed refund, somebody may have refunded the buyer again to replace it. The field Later
	// is the total amount of those replacement refunds. LaterRefunds lists their IDs, where known.
	Later        int64    `json:"later,omitempty"`
	LaterRefunds []string `json:"later_refunds,omitempty"`
	// FailureCode says why the latest attempt of the case's refund failed, or the latest refund of its extra payment.
	FailureCode string `json:"failure_code,omitempty"`
	// AfterLoss means that the database may have lost commits that recorded a repayment to the buyer, or the
	// resolution of this case.
	AfterLoss bool `json:"after_loss,omitempty"`
	// UnknownRemainder means that the provider has reported a refund of a held or refused order without its amount.
	UnknownRemainder bool `json:"unknown_remainder,omitempty"`
	// Earlier is set only for a held order.
	Earlier []EarlierCase `json:"earlier,omitempty"`
}

// Extra says how an extra payment can be refunded. A payment is extra if it does not count towards its order, for
// example because the order was already paid.
type Extra string

// The states of an extra payment.
const (
	ExtraRefundable Extra = "refundable"
	ExtraUnderway   Extra = "underway"
	ExtraAtProvider Extra = "at_provider"
)

// addFacts adds the current amounts to facts, which fill the placeholders of the case's texts.
func (s *State) addFacts(locale i18n.Locale, c Case, facts i18n.Facts) {
	if s == nil {
		return
	}
	facts["returned"], facts["later"] = locale.Money(s.Returned, c.Currency), locale.Money(s.Later, c.Currency)
	gone := s.Refunded + s.Disputed
	facts["gone"], facts["left"] = locale.Money(gone, c.Currency), locale.Money(max(s.OrderAmount-gone, 0), c.Currency)
	facts["later_refunds"] = strings.Join(s.LaterRefunds, ", ")
	var earlier []string
	for _, closed := range s.Earlier {
		earlier = append(earlier, closed.describe(locale))
	}
	facts["earlier"] = strings.Join(earlier, i18n.Text{" ", ""}[locale.Language])
	if s.Action == Contest {
		facts["refunded"] = locale.Money(s.Refunded, c.Currency)
	}
}
