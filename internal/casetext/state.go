package casetext

import (
	"strings"

	"github.com/payonce/payonce/internal/i18n"
)

// State is what has become of a case's order. The SQL function payments.describe_case_state computes it.
type State struct {
	// Action is empty if the usual action of the case's kind applies.
	Action      Action `json:"action,omitempty"`
	OrderAmount int64  `json:"order_amount"`
	// Returned is how much of the order's own payment is refunded, being refunded or disputed.
	Returned int64 `json:"returned"`
	// Extra is empty unless the case is about a payment that the order did not take.
	Extra Extra `json:"extra,omitempty"`
	// Retrying means that the case's failed refund was sent again and has no result yet.
	Retrying bool `json:"retrying,omitempty"`
	// Refunded and Disputed are about the payment of the case. They include what is not final yet.
	Refunded int64 `json:"refunded,omitempty"`
	Disputed int64 `json:"disputed,omitempty"`
	// Later is the amount of the refunds that may have replaced the case's failed one. LaterRefunds has the IDs that are known.
	Later        int64    `json:"later,omitempty"`
	LaterRefunds []string `json:"later_refunds,omitempty"`
	// FailureCode is that of the latest attempt of the case's refund.
	FailureCode string `json:"failure_code,omitempty"`
	// AfterLoss means that lost commits may have included a repayment for this case, or its resolution.
	AfterLoss bool `json:"after_loss,omitempty"`
}

// Extra says how a payment that its order did not take can be refunded.
type Extra string

// The states of an extra payment.
const (
	ExtraRefundable Extra = "refundable"
	ExtraUnderway   Extra = "underway"
	ExtraAtProvider Extra = "at_provider"
)

// addFacts puts the present amounts in place of those that the case stored when it opened.
func (s *State) addFacts(locale i18n.Locale, c Case, facts i18n.Facts) {
	if s == nil {
		return
	}
	facts["returned"], facts["later"] = locale.Money(s.Returned, c.Currency), locale.Money(s.Later, c.Currency)
	gone := s.Refunded + s.Disputed
	facts["gone"], facts["left"] = locale.Money(gone, c.Currency), locale.Money(max(s.OrderAmount-gone, 0), c.Currency)
	facts["later_refunds"] = strings.Join(s.LaterRefunds, ", ")
	if s.Action == Contest {
		facts["refunded"] = locale.Money(s.Refunded, c.Currency)
	}
}
