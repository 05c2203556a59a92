package console

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/timeline"
	"github.com/payonce/payonce/internal/outbox"
)

// orderBody is the page of an order: its summary, the next step and its timeline.
type orderBody struct {
	operator.Order

	Answer timeline.Line
	Next   string
	// Delivery says whether the order is deliverable.
	Delivery string
	// Refunded is the result of the refund that the user has just made.
	Refunded *timeline.Line
	Cases    []caseCard
	Open     []openWork
	// Refund is the refund form. It is nil if nothing is refundable, the user is read-only, or this console cannot
	// send refunds.
	Refund *refundForm
	// Repayment is the form that records money returned in another way, such as by bank transfer. It is nil if the
	// order has no payment or the user is read-only.
	Repayment *repaymentForm
	Days      []day
	Events    []outbox.Delivery
	// Subjects and Facts are the distinct subjects and metadata of the order, its charges and its refunds.
	Subjects []string
	Facts    []operator.Fact
}

// day is one day of the timeline.
type day struct {
	Name  string
	Lines []timeline.Line
}

// openWork is an unfinished charge or refund. The page offers a status query for it.
type openWork struct{ Kind, ID, OrderID, Provider, Text string }

func (c *Console) order(v *visit) error {
	id := v.r.URL.Query().Get("id")
	if !storable(id) {
		return rejection{http.StatusNotFound, "error.not_found"}
	}
	order, err := c.desk.Order(v.r.Context(), v.merchant(), id)
	if err != nil {
		return v.failOrderLookup(id, err)
	}
	return v.orderPage(http.StatusOK, order, newRefundForm(order))
}

// merchant returns the "merchant" parameter of the URL or the submitted form, or "" if there is none.
func (v *visit) merchant() string {
	name := v.form.Get("merchant")
	if v.reads() {
		name = v.r.URL.Query().Get("merchant")
	}
	if !storable(name) {
		return "\uFFFD" // an ID that matches no merchant
	}
	return name
}

// resend delivers a merchant webhook again.
func (c *Console) resend(v *visit) error {
	filter := outbox.Filter{Merchant: v.merchant(), OrderID: v.form.Get("order")}
	if filter.OrderID == "" || !storable(filter.OrderID) {
		return rejection{http.StatusBadRequest, "error.bad_form"}
	}
	back := orderURL(filter.Merchant, filter.OrderID)
	switch err := outbox.Resend(v.r.Context(), c.Pool, filter, v.form.Get("event"), v.person); {
	case errors.Is(err, outbox.ErrUnknownEvent), errors.Is(err, outbox.ErrWithdrawn):
		return v.redirectWithNotice("resend_refused", back)
	case err != nil:
		return err
	}
	return v.redirectWithNotice("resend", back)
}

// failOrderLookup responds to an error of Desk.Order.
func (v *visit) failOrderLookup(id string, err error) error {
	if errors.Is(err, operator.ErrNotFound) {
		return v.fail(http.StatusNotFound, "order_gone", id)
	}
	if ambiguous, ok := errors.AsType[*operator.AmbiguousError](err); ok {
		return v.render(http.StatusMultipleChoices, "merchants", v.text("order_title", id), ambiguous)
	}
	return err
}

func (v *visit) orderPage(status int, order operator.Order, refund refundForm) error {
	events, err := outbox.List(v.r.Context(), v.Pool, outbox.Filter{Merchant: order.Merchant, OrderID: order.ID}, outbox.MaxListed)
	if err != nil {
		return err
	}
	locale := v.locale()
	body := orderBody{
		Order: order, Answer: timeline.Summarize(locale, order), Next: timeline.Next(locale, order), Days: groupByDay(locale, timeline.Lines(locale, order)),
		Open: v.openWork(order), Events: events,
		Delivery: timeline.DescribeDelivery(locale, order),
	}
	body.Subjects, body.Facts = describePurchase(order)
	if v.canWrite && v.Refund != nil && refund.Left.Amount > 0 {
		refund.Warnings = v.warnOfCases(order)
		body.Refund = &refund
	}
	if v.canWrite && len(order.Payments) > 0 {
		v.repayment.ChargeID = cmp.Or(v.repayment.ChargeID, v.r.URL.Query().Get("repay"))
		body.Repayment = &v.repayment
	}
	if id := v.r.URL.Query().Get("refund"); id != "" && status == http.StatusOK {
		if found, ok := refundOf(order, id); ok {
			body.Refunded = v.describeRefund(order, found)
			if found.ChargeID != orEmpty(order.PaidChargeID) {
				body.Refunded.Text = v.joinSentences(v.text("refunded_extra"), body.Refunded.Text)
			}
		}
	}
	for _, one := range order.Cases {
		if one.ResolvedAt == nil || one.WrittenOff > 0 {
			card := v.card(one)
			card.Link, card.Refunds = false, card.Refunds && body.Refund != nil
			body.Cases = append(body.Cases, card)
		}
	}
	slices.SortStableFunc(body.Cases, func(a, b caseCard) int { // earliest deadline first, cases without one last
		if a.Due.IsZero() || b.Due.IsZero() {
			return b.Due.Compare(a.Due)
		}
		return a.Due.Compare(b.Due)
	})
	return v.render(status, "order", v.text("order_title", order.ID), body)
}

func describePurchase(order operator.Order) (subjects []string, facts []operator.Fact) {
	seen := map[operator.Fact]bool{}
	for _, m := range slices.Concat([]operator.Movement{{Metadata: order.Metadata}}, order.Charges, order.Refunds) {
		if m.Subject != "" && !slices.Contains(subjects, m.Subject) {
			subjects = append(subjects, m.Subject)
		}
		for _, name := range slices.Sorted(maps.Keys(m.Metadata)) {
			if fact := (operator.Fact{Name: name, Value: m.Metadata[name]}); !seen[fact] {
				seen[fact], facts = true, append(facts, fact)
			}
		}
	}
	return subjects, facts
}

func groupByDay(locale i18n.Locale, lines []timeline.Line) []day {
	var all []day
	for _, line := range lines {
		name := locale.Day(line.At)
		if len(all) == 0 || all[len(all)-1].Name != name {
			all = append(all, day{Name: name})
		}
		last := &all[len(all)-1]
		last.Lines = append(last.Lines, line)
	}
	return all
}

// openWork lists the charges and refunds that have no final status yet.
func (v *visit) openWork(order operator.Order) []openWork {
	var open []openWork
	for _, m := range movements(order) {
		if m.Kind == "dispute" { // a dispute is shown as a case
			continue
		}
		name := "open." + m.Kind
		switch m.Status {
		case "pending":
			if m.Submitted {
				name += "_submitted"
			} else if m.Kind == "charge" && m.StalledSince != nil { // the buyer may have paid since the last result
				name += "_in_doubt"
			}
		case "in_doubt", "processing":
			name += "_in_doubt"
			if m.AwaitsAcceptance() {
				name = "open.refund_awaited"
			}
		default:
			continue
		}
		open = append(open, openWork{
			Kind: m.Kind, ID: m.ID(), OrderID: order.ID, Provider: m.Provider,
			Text: v.text(name, v.locale().Money(m.Amount, m.Currency), casetext.ProviderName(v.locale(), m.Provider)),
		})
	}
	return open
}

func (v *visit) describeRefund(order operator.Order, refund operator.Movement) *timeline.Line {
	locale := v.locale()
	charge := chargeOf(order, refund.ChargeID)
	amount, provider := locale.Money(refund.Amount, refund.Currency), casetext.ProviderName(locale, charge.Provider)
	switch refund.Status {
	case "succeeded":
		if refund.Origin == operator.OriginManual {
			return &timeline.Line{Mood: timeline.Good, Text: v.text("repayment_recorded", amount)}
		}
		return &timeline.Line{Mood: timeline.Good, Text: v.joinSentences(v.text("refunded_succeeded", amount), casetext.RefundArrival(locale, charge.Provider))}
	case "failed":
		var code, message string
		if refund.FailureCode != nil {
			code = *refund.FailureCode
		}
		if refund.FailureMessage != nil {
			message = *refund.FailureMessage
		}
		return &timeline.Line{Mood: timeline.Bad, Text: v.joinSentences(v.text("refunded_failed", amount), casetext.ExplainRefundFailure(locale, charge.Provider, code, message))}
	case "pending":
		return &timeline.Line{Mood: timeline.Waiting, Text: v.text("refunded_pending", amount, provider)}
	default:
		return &timeline.Line{Mood: timeline.Waiting, Text: v.text("refunded_in_doubt", amount, provider)}
	}
}

// joinSentences joins two sentences. Chinese has no space between them.
func (v *visit) joinSentences(one, another string) string {
	if v.language == i18n.English {
		return strings.TrimSpace(one + " " + another)
	}
	return one + another
}
