package console

import (
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/operator"
)

// searchBody is what was found, where that is not one order.
type searchBody struct {
	Text, Problem string
	// Orders has one row for each order that was found.
	Orders []operator.Found
	Keys   []operator.Key
	Now    time.Time
}

// maxSearch is the longest number that anything has, in characters.
const maxSearch = 255

// search goes to the order that a pasted text names, or shows what else it may be.
func (c *Console) search(v *visit) error {
	body := searchBody{Text: strings.TrimSpace(v.r.URL.Query().Get("q")), Now: time.Now()}
	switch {
	case body.Text == "":
		return v.render(http.StatusOK, "search", v.text("search"), body)
	case !valid(body.Text) || utf8.RuneCountInString(body.Text) > operator.MaxSearch:
		body.Problem, body.Text = v.text("search_too_long"), ""
		return v.render(http.StatusUnprocessableEntity, "search", v.text("search"), body)
	}
	found, keys, err := c.desk.Find(v.r.Context(), body.Text, listed)
	if err != nil {
		return err
	}
	for _, one := range found {
		if !slices.ContainsFunc(body.Orders, func(o operator.Found) bool { return o.OrderID == one.OrderID && known(o.Scope) == known(one.Scope) }) {
			body.Orders = append(body.Orders, one)
		}
	}
	if len(body.Orders) == 1 {
		to := orderURL(known(found[0].Scope), found[0].OrderID)
		if found[0].Kind == "case" { // of an order that is not here
			to = Root + "/cases#case-" + found[0].ID
		}
		v.redirect(to)
		return nil
	}
	if len(body.Orders) == 0 && len(keys) == 1 {
		v.redirect(keyURL(keys[0].Scope, keys[0].Key))
		return nil
	}
	if len(body.Orders) == 0 { // keys are for technicians, who look for nothing else
		body.Keys = keys
	}
	return v.render(http.StatusOK, "search", v.text("search"), body)
}
