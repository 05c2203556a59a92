package console

import (
	"errors"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/decisions"
	"github.com/payonce/payonce/internal/payments"
)

// queryStatus queries the provider for the status of a charge or refund now.
func (c *Console) queryStatus(v *visit) error {
	ctx := v.r.Context()
	chargeID, refundID, orderID := v.form.Get("charge"), v.form.Get("refund"), v.form.Get("order")
	if (chargeID == "") == (refundID == "") || orderID == "" || !storable(chargeID+refundID+orderID) {
		return refusal{http.StatusBadRequest, "error.bad_form"}
	}
	order, err := c.desk.Order(ctx, v.merchant(), orderID)
	if err != nil {
		return v.failOrderLookup(orderID, err)
	}
	asked, err := c.desk.MakeDue(ctx, order, chargeID, refundID, v.person)
	if err != nil {
		return err
	}
	c.Log.InfoContext(ctx, "status query requested by an operator", "operator", v.person, "order_id", orderID,
		"charge_id", chargeID, "refund_id", refundID, "outcome", asked)
	back := orderURL(order.Merchant, orderID)
	if refundID != "" {
		back = refundedURL(order, refundID) // that page shows the refund's result
	}
	if asked != operator.QueryDue {
		return v.redirectWithNotice("asked_"+string(asked), back)
	}
	inquiry, due, err := c.Reconciler.Ask(ctx, order.Merchant, chargeID+refundID)
	if err != nil {
		return err
	}
	return v.redirectWithNotice("asked_"+queryNotice(inquiry, due), back)
}

// queryNotice returns the name of the message that tells the operator the result of a status query.
func queryNotice(inquiry payments.Inquiry, due bool) string {
	switch {
	case !due, inquiry.Outcome == guard.Conflict:
		return "busy"
	case inquiry.Outcome == guard.Completed, inquiry.Outcome == guard.Replay:
		return "completed"
	case inquiry.Outcome == payments.Released, inquiry.Outcome == payments.Rejected:
		return "released"
	case inquiry.Outcome == payments.LeftInDoubt, inquiry.Movement.Status == payments.InDoubt:
		return "in_doubt"
	default:
		return "recorded"
	}
}

// keyBody is the data for an idempotency key's page, which has the form that resolves the key manually.
type keyBody struct {
	operator.KeyTimeline

	Scope, Name string
	// Open means that the key is in doubt, so an operator can resolve it. Held means that a request still holds its
	// lease.
	Open, Held bool
	End        resolveForm
	Problems   []fieldProblem
}

type resolveForm struct {
	What, TradeNo, Code, Reason string
	// These are for a key without a charge or refund. Attempt is the one that the page showed.
	Attempt, Status, Body string
	Confirmed             bool
}

type fieldProblem struct{ Field, Text string }

func (c *Console) key(v *visit) error {
	query := v.r.URL.Query()
	return v.keyPage(http.StatusOK, query.Get("scope"), query.Get("key"), resolveForm{}, nil)
}

func (v *visit) keyPage(status int, scope, name string, form resolveForm, problems []fieldProblem) error {
	if !storable(scope + name) {
		return refusal{http.StatusNotFound, "error.not_found"}
	}
	story, err := v.desk.Key(v.r.Context(), scope, name)
	if errors.Is(err, operator.ErrNotFound) {
		return v.fail(http.StatusNotFound, "key_missing", name, scope)
	}
	if err != nil {
		return err
	}
	body := keyBody{KeyTimeline: story, Scope: scope, Name: name, End: form, Problems: problems}
	if story.Key != nil {
		body.Open, body.Held = story.Key.State == "in_doubt", story.Key.State == "held"
	}
	return v.render(status, "key", v.text("key_title", name), body)
}

// problems validates the form. hasMovement means that the key started a charge or refund.
func (f resolveForm) problems(l i18n.Language, hasMovement bool) []fieldProblem {
	var found []fieldProblem
	switch f.What {
	case "release":
	case "respond":
		if _, err := decisions.ParseResponse(f.Status, "", f.Body); err != nil || hasMovement {
			found = append(found, fieldProblem{"status", translate(l, "end_need_response")})
		}
	case string(operator.Moved), string(operator.Refused):
		if !hasMovement {
			found = append(found, fieldProblem{"what", translate(l, "end_need_what")})
		}
	default:
		found = append(found, fieldProblem{"what", translate(l, "end_need_what")})
	}
	if utf8.RuneCountInString(f.TradeNo) > maxIDLength || utf8.RuneCountInString(f.Code) > maxIDLength {
		found = append(found, fieldProblem{"trade_no", translate(l, "end_long")})
	}
	if n := utf8.RuneCountInString(f.Reason); n < 1 || n > 1000 {
		found = append(found, fieldProblem{"reason", translate(l, "end_need_reason")})
	}
	if !f.Confirmed {
		found = append(found, fieldProblem{"confirm", translate(l, "end_need_confirm")})
	}
	return found
}

// resolveKey releases or resolves a key manually.
func (c *Console) resolveKey(v *visit) error {
	ctx := v.r.Context()
	scope, name := v.form.Get("scope"), v.form.Get("key")
	form := resolveForm{
		What: v.form.Get("what"), TradeNo: strings.TrimSpace(v.form.Get("trade_no")), Code: strings.TrimSpace(v.form.Get("code")),
		Reason: strings.TrimSpace(v.form.Get("reason")), Confirmed: v.form.Get("confirm") == "yes",
		Attempt: v.form.Get("attempt"), Status: strings.TrimSpace(v.form.Get("status")), Body: v.form.Get("body"),
	}
	if !storable(scope + name + form.TradeNo + form.Code + form.Reason + form.Body) {
		return refusal{http.StatusBadRequest, "error.bad_form"}
	}
	story, err := c.desk.Key(ctx, scope, name)
	if err != nil && !errors.Is(err, operator.ErrNotFound) {
		return err
	}
	if problems := form.problems(v.language, len(story.Orders) > 0); len(problems) > 0 {
		return v.keyPage(http.StatusUnprocessableEntity, scope, name, form, problems)
	}
	operation := guard.Operation{Scope: scope, Key: name, Actor: v.person, Reason: form.Reason}
	if len(story.Orders) == 0 && form.Attempt != "" {
		if operation.Fence, err = operator.ParseAttempt(form.Attempt); err != nil {
			return refusal{http.StatusBadRequest, "error.bad_form"}
		}
	}
	ended, err := c.applyResolution(v, operation, form)
	if errors.Is(err, operator.ErrNeedsVerdict) || errors.Is(err, operator.ErrNeedsResponse) || errors.Is(err, operator.ErrSuperseded) {
		return refusal{http.StatusConflict, "error.in_between"}
	}
	if err != nil {
		return err
	}
	c.Log.InfoContext(ctx, "resolved a key manually", "operator", v.person, "scope", scope, "order_id", ended.OrderID,
		"action", form.What, "outcome", ended.Outcome)
	if ended.Outcome != guard.Taken {
		return v.redirectWithNotice("end_"+string(ended.Outcome), keyURL(scope, name))
	}
	if found := map[string]payments.Status{"moved": payments.Succeeded, "refused": payments.Failed}[form.What]; found != "" && ended.Status != found {
		return v.redirectWithNotice("end_completed", keyURL(scope, name)) // a provider webhook had already decided otherwise
	}
	return v.redirectWithNotice("end_"+form.What, keyURL(scope, name))
}

func (c *Console) applyResolution(v *visit, operation guard.Operation, form resolveForm) (operator.Ended, error) {
	if form.What == "release" {
		return c.desk.Release(v.r.Context(), operation)
	}
	if form.What == "respond" {
		response, err := decisions.ParseResponse(form.Status, "", form.Body)
		if err != nil {
			return operator.Ended{}, err
		}
		return c.desk.Resolve(v.r.Context(), operation, operator.Resolution{Response: response})
	}
	resolution := operator.Resolution{Verdict: operator.Verdict(form.What), TradeNo: form.TradeNo, Code: form.Code}
	if resolution.Code == "" {
		resolution.Code = "operator"
	}
	return c.desk.Resolve(v.r.Context(), operation, resolution)
}

// storable reports whether PostgreSQL can store the text.
func storable(text string) bool { return utf8.ValidString(text) && !strings.Contains(text, "\x00") }
