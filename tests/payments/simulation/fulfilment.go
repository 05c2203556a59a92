//go:build simulation

package simulation

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

// fulfilmentTheme is not picked by newHistory, because its histories have their own staff and final checks.
const fulfilmentTheme theme = "fulfilment"

func newFulfilmentHistory(seed uint64) history {
	h := newPlainHistory(seed)
	h.theme, h.ending = fulfilmentTheme, clientsGiveUp
	return h
}

// withFulfilment changes a setup so that the shop ships or refuses its orders as docs/client.md says. It has fewer
// goods than orders.
func (s setup) withFulfilment(seed uint64) setup {
	r := newRandom(seed, "fulfilment setup")
	s.ships, s.goods, s.hasOutages = true, pick(r, 0, 1, 1), true
	s.neighbor, s.listed, s.stock = false, nil, 1
	s.losses, s.autoRefund = pick(r, 0, 0, 1), chance(r, 0.8)
	s.faults = append(s.faults[:1], pick(r, "decline", "low_balance", "pending"), pick(r, faultTypes...))
	hasItems := chance(r, 0.3) // payonce then has one item for two orders, so a late payment can be oversold.
	s.plans = []orderPlan{{items: hasItems, lifetime: pick(r, 0, 40*time.Minute)}, {items: hasItems}, {}}
	s.weights = map[string]int{"charge": 6, "retry": 4, "pay": 24, "wait": 4, "end bank debit": 3, "deliver webhook": 4}
	maps.Copy(s.weights, map[string]int{
		"cancel": pick(r, 0, 0, 3), "start bank debit": pick(r, 0, 0, 4), "toggle shop": pick(r, 0, 1, 2),
		"dispute": pick(r, 0, 3, 8), "win a part": pick(r, 0, 8), "refund in dashboard": pick(r, 0, 0, 2),
		"toggle account": pick(r, 0, 0, 0, 1), "stop webhooks": pick(r, 0, 0, 0, 1), "end refund": pick(r, 0, 1),
		"back up": pick(r, 0, 3), "lose commits": pick(r, 2, 12), "fail over": pick(r, 0, 0, 0, 1), "end recovery": 4,
		openStatusPage: 1, staffRefuse: pick(r, 0, 1, 3), staffRefund: pick(r, 0, 3, 6), staffRepay: pick(r, 0, 2, 6),
		staffResolve: 4, endPendingRefund: 4,
	})
	r = newRandom(seed, "staff's mistakes")
	maps.Copy(s.weights, map[string]int{staffErr: pick(r, 0, 6, 16), staffClose: pick(r, 0, 12, 24), staffDecide: 12})
	return s
}

// decision is the state of an order in the shop's own database.
type decision string

const (
	undecided decision = ""
	shipped   decision = "shipped"
	soldOut   decision = "sold out"
)

// fulfilment is what the shop has done with an order, and what the checker has seen of it.
type fulfilment struct {
	decision  decision
	shipments int
	// refusedAt is when payonce last acknowledged a refusal.
	refusedAt time.Time
	// staffRefunded means that staff have asked for a refund or repaid the buyer.
	staffRefunded bool
	// mistaken are the amounts of the repayments that staff recorded by mistake, and reversed.
	mistaken []int64
	// asked is the sum of all refunds that staff have asked for, whatever became of them.
	asked int64
	// refunds are those that staff have asked for, and payonce has stored.
	refunds []*intent
	// closedCases counts the cases that staff have closed without repaying.
	closedCases int
	// observed is the order's latest state that the checker has read.
	observed observation
	screens  screens
}

// orderState has the fields of an order that the shop reads.
type orderState struct {
	Deliverable  *bool  `json:"deliverable"`
	Refunding    int64  `json:"refunding"`
	PaidChargeID string `json:"paid_charge_id"`
}

// requestOrder sends a request about an order and returns the HTTP status. Unlike call, it may run within the delivery
// of a merchant webhook.
func (w *world) requestOrder(o *order, verb, action string) (status int, state orderState) {
	in := o.shop.installation
	in.db.syncClock()
	w.exposeToFaults(in, func() {
		client := servertest.NewClient(in.handler, o.shop.apiKey())
		got := client.Send(w.t.Context(), verb, "/v1/orders/"+o.id+action, "", "")
		status = got.Status
		require.NoError(w.t, json.Unmarshal([]byte(got.Body), &state), got)
	})
	if status == http.StatusInternalServerError || status == http.StatusOK && state.Deliverable == nil {
		w.violatef("server_error/order", "%s %s%s got %d", verb, o, action, status)
		return http.StatusInternalServerError, state
	}
	return status, state
}

// shopCrashes reports whether the shop's process dies at this point of its work.
func (w *world) shopCrashes(o *order, point string) bool {
	if !o.shop.failing || !chance(newRandom(w.seed, w.newName("crash")), 0.3) {
		return false
	}
	w.notef("FAULT the shop crashes %s", point)
	w.count("fault shop crashes", point)
	return true
}

// syncOrder is the shop's recipe. It reports whether it has finished.
func (w *world) syncOrder(o *order) bool {
	status, state := w.requestOrder(o, http.MethodGet, "")
	if status != http.StatusOK || !*state.Deliverable {
		return status == http.StatusOK || status == http.StatusNotFound
	}
	if w.shopCrashes(o, "before its commit") {
		return false
	}
	if o.decision == undecided && w.goods > 0 {
		w.ship(o)
	} else if o.decision == undecided {
		w.markSoldOut(o)
	}
	if w.shopCrashes(o, "after its commit") {
		return false
	}
	return o.decision == shipped || w.refuse(o) && !w.shopCrashes(o, "after refusing")
}

func (w *world) ship(o *order) {
	w.notef("SHOP ships %s", o)
	w.count("shop ships")
	w.goods, o.decision, o.shipments = w.goods-1, shipped, o.shipments+1
	w.checkShipment(o)
}

func (w *world) markSoldOut(o *order) {
	w.notef("SHOP marks %s sold out", o)
	w.count("shop is sold out")
	o.decision = soldOut
}

func (w *world) refuse(o *order) bool {
	w.allowReturn(o)
	status, state := w.requestOrder(o, http.MethodPost, "/refuse")
	w.notef("shop refuses %s: %d", o, status)
	o.touch()
	if status == http.StatusOK {
		o.refusedAt = clock.Now()
		if state.PaidChargeID == "" && o.cancelledAt.IsZero() {
			o.cancelledAt = clock.Now()
		}
	}
	return status == http.StatusOK
}

// allowReturn tells the other checks that the shop wants the order's payments to go back.
func (w *world) allowReturn(o *order) {
	for _, t := range o.trades {
		t.returnedByOperator = true
	}
}

// findPaying returns the payment that pays the order according to payonce, as a list of at most one.
func (w *world) findPaying(o *order) []*trade {
	names := queryAll[[]string](o.shop.installation.db, `
		SELECT ARRAY[m.provider, coalesce(m.trade_no, ''), coalesce(m.number, '')]::text[]
		  FROM payments.orders AS o JOIN payments.movements AS m ON m.movement_id = o.paid_charge_id
		 WHERE o.order_id = $1`, o.id)
	for _, t := range o.payments() {
		if len(names) > 0 && t.BelongsTo(names[0][0], names[0][1], names[0][2]) {
			return []*trade{t}
		}
	}
	return nil
}

func (w *world) isPaying(t *trade) bool { return slices.Contains(w.findPaying(t.order), t) }

// fulfilOnEvent is the shop's webhook. It keeps no record of events, and reports whether the event may be acknowledged.
func (w *world) fulfilOnEvent(s *shop, e event) bool {
	w.checkEarlierReceiver(s, e)
	return !slices.ContainsFunc(w.orders, func(o *order) bool {
		needsSync := o.id == e.OrderID || e.Kind == "recovery_started" && o.decision == soldOut
		return needsSync && !w.syncOrder(o)
	})
}
