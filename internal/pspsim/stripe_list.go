package pspsim

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// The limits of a page: docs.stripe.com/api/pagination.
const (
	stripeDefaultPage = 10
	stripeMaxPage     = 100
)

func (a *stripeAPI) listIntents(r stripeRequest, _ bool) answer {
	var items []map[string]any
	for _, t := range slices.Backward(a.trades) {
		if t.provider != stripeName {
			continue
		}
		i := a.intents[t.number]
		if i.begun() && r.createdWithin(i.createdAt.Unix()) && (!r.Has("customer") || i.Get("customer") == r.Get("customer")) {
			items = append(items, a.expanded(i, r.stripeParams, "data."))
		}
	}
	return stripePage("/v1/payment_intents", items, r.stripeParams)
}

// createdWithin reports whether a time passes the request's filter: created, created[gt] and
// so on.
func (p stripeParams) createdWithin(created int64) bool {
	for name, holds := range map[string]func(limit int64) bool{
		"created":      func(limit int64) bool { return created == limit },
		"created[gt]":  func(limit int64) bool { return created > limit },
		"created[gte]": func(limit int64) bool { return created >= limit },
		"created[lt]":  func(limit int64) bool { return created < limit },
		"created[lte]": func(limit int64) bool { return created <= limit },
	} {
		if !p.Has(name) {
			continue
		}
		limit, err := strconv.ParseInt(p.Get(name), 10, 64)
		if err != nil || !holds(limit) {
			return false
		}
	}
	return true
}

// stripePage builds one page of a list whose items are sorted newest first: docs.stripe.com/api/pagination.
func stripePage(path string, items []map[string]any, p stripeParams) answer {
	limit := stripeDefaultPage
	if text := p.Get("limit"); text != "" {
		asked, err := strconv.Atoi(text)
		if err != nil || asked < 1 || asked > stripeMaxPage {
			return stripeFailure(http.StatusBadRequest, *stripeInvalid("limit", "parameter_invalid_integer", "Invalid integer: "+text))
		}
		limit = asked
	}
	index := func(id string) int {
		return slices.IndexFunc(items, func(item map[string]any) bool { return item["id"] == id })
	}
	if last := p.Get("starting_after"); last != "" {
		at := index(last)
		if at < 0 {
			return stripeMissing("starting_after", "object", last)
		}
		items = items[at+1:]
	}
	if first := p.Get("ending_before"); first != "" {
		at := index(first)
		if at < 0 {
			return stripeMissing("ending_before", "object", first)
		}
		items = items[max(0, at-limit):at]
	}
	more := len(items) > limit
	items = items[:min(limit, len(items))]
	page := stripeJSON(http.StatusOK, map[string]any{
		"object": "list", "url": path, "has_more": more, "data": append([]map[string]any{}, items...),
	})
	page.isList = true
	return page
}

// stripeEvent is a stored event, with its content at the time when it occurred.
type stripeEvent struct {
	ID         string          `json:"id"`
	Type       string          `json:"type"`
	Created    int64           `json:"created"`
	APIVersion string          `json:"api_version"`
	Data       json.RawMessage `json:"data"`

	writtenAt time.Time
}

// keepEvent stores an event for GET /v1/events, whether or not a webhook is sent for it.
func (a *stripeAPI) keepEvent(t *trade, e event) {
	var kept stripeEvent
	if m, err := a.message(t, e); err == nil && json.Unmarshal([]byte(m.body), &kept) == nil {
		kept.writtenAt = clock.Now()
		a.history = append(a.history, kept)
	}
}

// listEvents lists the events of the last 30 days: docs.stripe.com/api/events/list.
func (a *stripeAPI) listEvents(r stripeRequest, _ bool) answer {
	types, oldest := r.list("types"), clock.Now().AddDate(0, 0, -30).Unix()
	var items []map[string]any
	for _, e := range slices.Backward(a.history) {
		if e.Created >= oldest && a.isListed(stripeName, e.writtenAt) && r.createdWithin(e.Created) && (len(types) == 0 || slices.Contains(types, e.Type)) {
			items = append(items, map[string]any{
				"id": e.ID, "object": "event", "type": e.Type, "created": e.Created, "api_version": e.APIVersion, "data": e.Data,
				"livemode": false, "pending_webhooks": 0,
			})
		}
	}
	return stripePage("/v1/events", items, r.stripeParams)
}

// retrieveCharge implements docs.stripe.com/api/charges/retrieve, for the charge that paid an
// intent.
func (a *stripeAPI) retrieveCharge(r stripeRequest, _ bool) answer {
	for _, i := range a.intents {
		if i.status == paid && i.chargeID(i.attempts) == r.pathID {
			return stripeJSON(http.StatusOK, i.chargeObject(a.givenBack(i)))
		}
	}
	return stripeMissing("id", "charge", r.pathID)
}
