//go:build simulation

package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

// shop is a merchant's program: it calls the API and receives merchant webhooks.
type shop struct {
	name string
	// account is the shop's name if it is listed in the merchants file, and empty otherwise.
	account      string
	installation *installation
	refunds      int
	// failing makes the endpoint fail or time out on some deliveries.
	failing bool
	seen    map[string]bool
	stored  []event
	// sequences maps each refund ID and dispute ID to the sequence number of the newest event applied to it.
	sequences map[string]int64
	// announced holds every case that a webhook has reported to the shop. inbox holds the reported cases that may still
	// be open.
	announced, inbox []*reportedCase
}

func (s *shop) apiKey() string { return "sk_test_simulation_" + s.name }

func (s *shop) endpoint() string { return shopURL + "/" + s.name }

func (s *shop) notifyURL(provider string) string {
	return strings.TrimSuffix(s.installation.url+"/webhooks/"+provider+"/"+s.account, "/")
}

func (s *shop) sku() string { return "tea-" + s.name }

// newRefundID returns a new refund ID. If each shop has its own reference prefix, all shops use the same IDs, to test
// that the prefixes keep their refunds apart. Otherwise the ID includes the shop's name.
func (s *shop) newRefundID(prefixes bool) string {
	s.refunds++
	if prefixes {
		return fmt.Sprint("return", s.refunds)
	}
	return fmt.Sprint("return", s.name, s.refunds)
}

func (w *world) openShop(in *installation, name, account string) {
	s := &shop{name: name, account: account, installation: in, seen: map[string]bool{}, sequences: map[string]int64{}}
	require.NoError(w.t, apikeys.Store(w.t.Context(), in.db.owner, s.apiKey(), name, "simulation"))
	in.shops = append(in.shops, s)
	for n, plan := range w.plans {
		w.orders = append(w.orders, &order{orderPlan: plan, shop: s, id: fmt.Sprint("order", n+1), view: newView()})
	}
}

// event is a merchant webhook.
type event struct {
	ID          string `json:"id"`
	OrderID     string `json:"order_id"`
	Kind        string `json:"kind"`
	Merchant    string `json:"merchant"`
	Sequence    int64  `json:"sequence"`
	OrderStatus string `json:"order_status"`
	Payload     struct {
		reportedCase

		ChargeID  string `json:"charge_id"`
		RefundID  string `json:"refund_id"`
		DisputeID string `json:"dispute_id"`
		Amount    int64  `json:"amount"`
	} `json:"payload"`
}

func (e event) String() string {
	return fmt.Sprint(e.OrderID, " ", e.Kind, " ", cmp.Or(e.Payload.Kind, strconv.FormatInt(e.Payload.Amount, 10)))
}

// view is an order as its shop knows it from webhooks alone.
type view struct {
	confirmed, closed bool
	// repeated lists the amounts of duplicate refunds. The shop learns of them only from refunded_twice cases. An
	// amount is listed again, negated, if its payout fails.
	repeated []int64
	// status is the order status in the event with the highest sequence number.
	status            string
	sequence          int64
	payment           *trade
	refunds, disputes map[string]int64
	// failed has the amounts of the refunds that were reported as failed.
	failed map[int64]bool
}

func newView() view {
	return view{refunds: map[string]int64{}, disputes: map[string]int64{}, failed: map[int64]bool{}}
}

// deliverOutboxes delivers the merchant webhooks that are due. Each shop first stores them, and then applies them.
func (w *world) deliverOutboxes() {
	for _, in := range w.installations {
		if !in.db.hasWork(dueEventsSQL) {
			continue
		}
		in.db.syncClock()
		var err error
		if w.exposeToFaults(in, func() { err = in.sender.DeliverDue(w.t.Context()) }) == "" {
			require.NoError(w.t, err)
		}
		for _, s := range in.shops {
			for _, e := range s.stored {
				w.applyEvent(s, e)
			}
			s.stored = nil
		}
	}
}

// receiveEvent is the webhook endpoint of an installation's shops.
func (w *world) receiveEvent(in *installation, r *http.Request) (*http.Response, error) {
	s := in.shops[slices.IndexFunc(in.shops, func(s *shop) bool { return r.URL.String() == s.endpoint() })]
	var e event
	require.NoError(w.t, json.NewDecoder(r.Body).Decode(&e))
	roll := newRandom(w.seed, w.step, e)
	if s.failing && chance(roll, 0.6) {
		w.count("fault shop responds 503")
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	}
	s.stored = append(s.stored, e)
	if w.ships && !w.fulfilOnEvent(s, e) {
		return &http.Response{StatusCode: http.StatusInternalServerError, Body: http.NoBody}, nil
	}
	if s.failing && chance(roll, 0.5) {
		w.count("fault shop times out")
		return nil, context.DeadlineExceeded
	}
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

// applyEvent does what docs/webhooks.md tells a shop to do.
func (w *world) applyEvent(s *shop, e event) {
	if s.seen[e.ID] {
		return
	}
	s.seen[e.ID] = true
	w.notef("shop receives %s/%s", s.name, e)
	w.count("event", e.Kind)
	if e.Merchant != "" && e.Merchant != s.name {
		w.violatef("shop_state/merchant", "shop %s got an event of %s", s.name, e.Merchant)
	}
	o, p := w.findOrder(s, e.OrderID), e.Payload
	if o == nil {
		return
	}
	o.touch()
	if e.OrderID == o.id && e.Sequence > o.view.sequence {
		o.view.status, o.view.sequence = e.OrderStatus, e.Sequence
	}
	if e.Kind == "duplicate_refund_failed" {
		o.view.repeated = append(o.view.repeated, -p.Amount)
		return
	}
	if subject := p.RefundID + p.DisputeID; subject != "" {
		if e.Sequence < s.sequences[subject] {
			w.count("event outdated")
			return
		}
		s.sequences[subject] = e.Sequence
	}
	switch e.Kind {
	case "order_confirmation":
		w.checkConfirmation(o, p.ChargeID)
	case "order_closed":
		o.view.closed = true
	case "refund_notice":
		booked, known := o.view.refunds[p.RefundID]
		if i := w.findRefund(o, p.Amount); known && booked == 0 && i != nil && i.bounced && i.moved+i.overdue == 0 && len(i.requests) == 1 {
			w.violateOrderf(o, "shop_state/failure_undone", "%s has failed, and is now announced as successful", i.name)
		}
		o.view.refunds[p.RefundID] = p.Amount
	case "refund_failed":
		o.view.refunds[p.RefundID], o.view.failed[p.Amount] = 0, true
	case "dispute_opened", "dispute_lost", "dispute_reduced":
		o.view.disputes[p.DisputeID] = p.Amount
	case "dispute_won":
		o.view.disputes[p.DisputeID] = 0
	case "case_opened":
		if p.Kind == "refunded_twice" && p.Detail.Announced != nil && !*p.Detail.Announced {
			o.view.repeated = append(o.view.repeated, p.Detail.Amount)
		}
		p.name = w.newName("case")
		s.announced, s.inbox = append(s.announced, &p.reportedCase), append(s.inbox, &p.reportedCase)
	}
}

// findOrder finds one of the shop's orders. id is the order ID, or a reference that contains it. A case may name its
// order by such a reference.
func (w *world) findOrder(s *shop, id string) *order {
	for _, o := range w.orders {
		if o.shop == s && strings.Contains(id, o.id) {
			return o
		}
	}
	return nil
}

// checkShop compares the order as the shop knows it from webhooks with the order as the API returns it (invariant 5).
func (w *world) checkShop(o *order, recorded response) {
	if final := recorded.PaidChargeID != "" || recorded.Status == "closed"; final && o.view.status != recorded.Status {
		w.violateOrderf(o, "shop_state/status", "%s is %s; the shop has %q", o, recorded.Status, o.view.status)
	}
	if t := o.view.payment; t != nil && !o.view.confirmed && !recorded.Deliverable &&
		(t.staffRefunded || t.reversed || t.EverDisputed ||
			slices.ContainsFunc(w.listCasesOf(o), func(c ledger.Case) bool { return c.Kind == "oversold" })) {
		return // An order that is refunded, disputed or oversold from the start is confirmed once it is deliverable.
	}
	if o.view.confirmed != (recorded.PaidChargeID != "") || !o.view.confirmed && o.view.closed != (recorded.Status == "closed") {
		w.violateOrderf(o, "shop_state/order", "%s is %s; the shop has confirmed %t, closed %t", o, recorded.Status, o.view.confirmed, o.view.closed)
	}
	for _, id := range slices.Sorted(maps.Keys(o.view.refunds)) {
		if got := w.get(o.shop, "refunds", id); (got.Status == "succeeded") != (o.view.refunds[id] > 0) {
			w.violateOrderf(o, "shop_state/refund", "a refund of %s is %v; the shop has booked %d", o, got.Status, o.view.refunds[id])
		}
	}
	if !o.view.confirmed || len(o.payments()) != 1 {
		return // the order's totals leave out extra payments
	}
	booked, t := sum(o.view.refunds), o.view.payment
	for _, amount := range o.view.repeated {
		booked += amount
	}
	if t != nil && booked-t.transferred <= price {
		booked = min(booked, price) // The provider does not know of a bank transfer and may refund that money again, but the order's total is capped at its price.
	}
	if recorded.Refunded != booked {
		w.violateOrderf(o, "shop_state/refund", "%s has refunded %d; the shop has booked %d", o, recorded.Refunded, booked)
	}
	if booked := sum(o.view.disputes); booked != recorded.Disputed {
		w.violateOrderf(o, "shop_state/dispute", "%s has disputed %d; the shop has booked %d", o, recorded.Disputed, booked)
	}
}

func sum[K comparable](amounts map[K]int64) (total int64) {
	for _, amount := range amounts {
		total += amount
	}
	return total
}
