package console

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/operator"
)

const (
	// formScope is the scope of the keys under which submitted forms are stored.
	formScope = "console/form"
	formLease = time.Minute
	// formPoll is how often a repeated form looks whether its first submission has ended.
	formPoll = 100 * time.Millisecond
)

// requireOnce serves a form that changes money or the books. See runOnce.
func (c *Console) requireOnce(serve func(*visit) error) http.HandlerFunc {
	return c.requireWrite(func(v *visit) error { return v.runOnce(nil, serve) })
}

// runOnce guards a form and its file with an idempotency key. If the same page sends the same again, as in a double
// click, the repeat waits for the first submission, and then leads to the same page with the same notice. A form that
// ends without redirectWithNotice may run again.
func (v *visit) runOnce(file []byte, serve func(*visit) error) error {
	ctx := v.r.Context()
	hash := sha256.Sum256(fmt.Appendln(nil, v.person, v.r.URL.Path, v.form.Encode(), sha256.Sum256(file)))
	request := guard.Request{
		Scope: formScope, Key: hex.EncodeToString(hash[:16]), Path: "POST " + v.r.URL.Path, Hash: hash[:],
	}
	claim, err := guard.Claim(ctx, v.Pool, request, formLease, sessionLife)
	for err == nil && claim.Outcome == guard.Conflict {
		_ = clock.Sleep(ctx, formPoll) // nothing cancels a form
		claim, err = guard.Claim(ctx, v.Pool, request, formLease, sessionLife)
	}
	if err != nil {
		return err
	}
	if claim.Outcome == guard.Replay {
		notice, to, _ := strings.Cut(string(claim.Response.Body), " ")
		return v.redirectWithNotice(notice, to)
	}
	holder := guard.Holder{Scope: formScope, Key: request.Key, Fence: claim.Fence}
	lease := guard.KeepLease(ctx, v.Pool, holder, formLease, v.Log)
	defer func() {
		err := lease.End(ctx, func(ctx context.Context) (err error) {
			if v.result == "" {
				_, err = guard.Release(ctx, v.Pool, holder)
			} else {
				stored := guard.Response{Status: http.StatusSeeOther, Body: []byte(v.result)}
				_, err = guard.Complete(ctx, v.Pool, holder, stored)
			}
			return err
		})
		if err != nil { // The action has its response. A repeat would be refused as outdated.
			v.Log.WarnContext(ctx, "could not store the result of a form", "error", err)
		}
	}()
	return serve(v)
}

// expectSeen returns a Desk that acts only if the order is still as the form's page showed it.
func (v *visit) expectSeen() *operator.Desk { return v.desk.Expecting(v.readSeen("seen")) }

// readSeen returns the version in a field of the form. A missing one matches no version.
func (v *visit) readSeen(field string) string { return cmp.Or(v.form.Get(field), "none") }

// finishForm logs an action's outcome, and leads to a page with the notice of that name. An outcome without a notice of
// its own is one that the form's page had ruled out, so the order has changed since.
func (v *visit) finishForm(outcome, to string) error {
	v.Log.InfoContext(v.r.Context(), "an operator submitted a form", "operator", v.person, "form", v.r.URL.Path,
		"order_id", v.form.Get("order"), "case_id", v.form["case"], "outcome", outcome)
	if v.findNotice(outcome).Text == "" {
		outcome = "changed"
	}
	return v.redirectWithNotice(outcome, to)
}
