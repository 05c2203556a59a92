package api

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
)

const maxOrders = 100

// orderList is one page of orders.
type orderList struct {
	Orders []orderBody `json:"orders"`
	// Next is the cursor of the next page; empty on the last.
	Next string `json:"next,omitempty"`
}

// cursor is where a page ended.
type cursor struct {
	Before time.Time `json:"b"`
	ID     string    `json:"i"`
}

// listOrders is GET /v1/orders: newest first, by status, provider and time.
func (api *API) listOrders(w http.ResponseWriter, r *http.Request) {
	merchant, ok := api.merchant(w, r)
	if !ok {
		return
	}
	filter, refused := api.orderFilter(r.URL.Query())
	if refused != nil {
		httpserver.WriteProblem(w, *refused)
		return
	}
	found, err := api.payments.Orders(r.Context(), merchant, filter)
	if err != nil {
		api.failDatabase(w, r, err)
		return
	}
	page := orderList{Orders: make([]orderBody, len(found))}
	for i, order := range found {
		page.Orders[i] = orderBodyOf(order)
	}
	if len(found) == filter.Limit {
		last := found[len(found)-1]
		text, err := json.Marshal(cursor{Before: last.CreatedAt, ID: last.ID})
		if err != nil {
			api.failDatabase(w, r, err)
			return
		}
		page.Next = base64.RawURLEncoding.EncodeToString(text)
	}
	writeJSON(w, page)
}

var orderStatuses = []string{"pending", "processing", "paid", "partially_refunded", "refunded", "closed"}

func (api *API) orderFilter(query url.Values) (payments.OrderFilter, *httpserver.Problem) {
	f := payments.OrderFilter{Limit: maxOrders}
	for name, values := range query {
		value, valid := values[0], len(values) == 1
		var err error
		switch name {
		case "status":
			f.Status, valid = value, valid && slices.Contains(orderStatuses, value)
		case "provider":
			f.Provider, valid = value, valid && slices.Contains(api.payments.Providers(), value)
		case "from":
			f.From, err = time.Parse(time.RFC3339, value)
		case "before":
			if f.Before.IsZero() { // a cursor says more
				f.Before, err = time.Parse(time.RFC3339, value)
			}
		case "limit":
			f.Limit, err = strconv.Atoi(value)
			valid = valid && f.Limit >= 1 && f.Limit <= maxOrders
		case "cursor":
			var from cursor
			var text []byte
			if text, err = base64.RawURLEncoding.DecodeString(value); err == nil {
				err = json.Unmarshal(text, &from)
			}
			f.Before, f.BeforeID, valid = from.Before, from.ID, valid && storable(from.ID)
		default:
			valid = false
		}
		if err != nil || !valid {
			return f, invalidField(name, "is not a filter of this list, or has no value that it takes")
		}
	}
	return f, nil
}
