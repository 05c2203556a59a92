package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/internal/csvexport"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/operator"
)

const (
	keysPath = Root + "/keys"
	// maxExported is the most keys that the guard lists at once.
	maxExported = 100_000
)

// keysBody is the page that finds keys.
type keysBody struct {
	Form    url.Values
	States  []string
	Keys    []operator.Key
	Problem string
	CSV     string
	Listed  int
}

// startWithKeys is the start page of a console without payments.
func (c *Console) startWithKeys(v *visit) error {
	v.redirect(keysPath + "?state=" + operator.Unsettled)
	return nil
}

func (c *Console) findKeys(v *visit) error {
	form := v.r.URL.Query()
	exports := form.Get("format") == "csv"
	form.Set("format", "csv")
	body := keysBody{
		Form: form, CSV: keysPath + "?" + form.Encode(), Listed: maxListed,
		States: []string{operator.Unsettled, "in_doubt", "held", "completed", "expired", operator.Dropped},
	}
	if exports {
		body.Listed = maxExported
	}
	var err error
	body.Keys, err = v.readKeys(form, body.Listed)
	status := http.StatusOK
	refused, isRefused := errors.AsType[refusal](err)
	switch {
	case isRefused:
		status, body.Problem = refused.status, v.text(refused.text)
	case err != nil:
		return err
	case exports:
		v.w.Header().Set("Content-Type", "text/csv; charset=utf-8")
		v.w.Header().Set("Content-Disposition", `attachment; filename="keys.csv"`)
		return csvexport.WriteRecords(v.w, body.Keys)
	}
	return v.render(status, "find_keys", v.text("keys_page"), body)
}

func (v *visit) readKeys(form url.Values, limit int) ([]operator.Key, error) {
	ctx := v.r.Context()
	field := func(name string) string { return strings.TrimSpace(form.Get(name)) }
	filter := operator.Filter{
		Text: field("q"), State: field("state"), Route: field("route"), Status: field("status"), Limit: limit,
	}
	invalid := refusal{http.StatusUnprocessableEntity, "keys_invalid"}
	typed := strings.Join([]string{filter.Text, filter.State, filter.Route, filter.Status, field("step")}, " ")
	if !storable(typed) || filter.SetPeriod(field("from"), field("to"), v.zone) != nil {
		return nil, invalid
	}
	keys, err := v.desk.Keys(ctx, filter)
	switch {
	case isInvalidOperation(err):
		return nil, invalid
	case errors.Is(ctx.Err(), context.DeadlineExceeded), len(keys) == maxExported:
		return nil, refusal{http.StatusUnprocessableEntity, "keys_narrow"}
	}
	return keys, cmp.Or(err, v.desk.AddReferences(ctx, keys, field("step")))
}

func isInvalidOperation(err error) bool {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refused.Code == guard.InvalidOperation
}

func (c *Console) eraseNote(v *visit) error {
	o := guard.Operation{
		Scope: v.form.Get("scope"), Key: v.form.Get("key"), Actor: v.person, Reason: strings.TrimSpace(v.form.Get("reason")),
	}
	if o.Scope == "" || o.Key == "" || !storable(o.Scope+o.Key+o.Reason) {
		return refusal{http.StatusBadRequest, "error.bad_form"}
	}
	if o.Reason == "" || utf8.RuneCountInString(o.Reason) > 1000 {
		return refusal{http.StatusUnprocessableEntity, "end_need_reason"}
	}
	erased, err := c.desk.EraseNote(v.r.Context(), o)
	if isInvalidOperation(err) {
		return v.redirectWithNotice("end_held", keyURL(o.Scope, o.Key))
	}
	if err != nil {
		return err
	}
	c.Log.InfoContext(v.r.Context(), "erased a note", "operator", v.person, "scope", o.Scope, "had_note", erased)
	return v.redirectWithNotice("note_erased", keyURL(o.Scope, o.Key))
}
