package guard

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
)

const maxNoteSize = 2048

// Note stores what a request is for, such as its order and amount, so that Reconcile can finish it if the client never
// retries. describe must return a value whose JSON is an object of at most 2048 bytes, or the request gets 500 before
// its handler runs. It must not modify body.
//
// Unless the first attempt succeeds or calls Claim.Release, the key stays until it is reconciled. A retry runs the
// handler again only with Recovers, and only within 23 hours.
func Note(describe func(r *http.Request, body []byte) any) Option {
	return func(r *Route) {
		if r.findNote = describe; describe == nil {
			r.invalid = errors.New("the note's function is nil")
		}
	}
}

// JobNote is Note for Run.
func JobNote(note any) Option { return func(r *Route) { r.jobNote = &note } }

func encodeNote(note any) (string, error) {
	form, err := encodeArguments(note)
	switch {
	case err != nil:
		return "", fmt.Errorf("JSON cannot hold the note: %w", err)
	case form[0] != '{':
		return "", errors.New("the note must be a JSON object, such as a struct or a map")
	case len(form) > maxNoteSize:
		return "", fmt.Errorf("the note has %d bytes, and the limit is %d", len(form), maxNoteSize)
	case bytes.Contains(bytes.ReplaceAll(form, []byte(`\\`), nil), []byte(`\u0000`)):
		return "", errors.New("the note must not contain U+0000")
	}
	return string(form), nil
}

// readNote computes the request's note, if it needs one. It returns false if the note is invalid.
func (a *Attempt) readNote(ctx context.Context) bool {
	var err error
	if a.route.findNote != nil && a.request.key != "" {
		a.note, err = encodeNote(callWithBody(a.route.findNote, a.incoming, a.request.body))
	}
	if err != nil {
		slog.ErrorContext(ctx, "payonce: the note is invalid, so the handler did not run", a.label, "error", err)
	}
	return err == nil
}

// Reference returns 20 capital letters and digits that identify one provider call, such as "charge" or "refund-2", in
// every attempt at this request. Do not switch an existing call to it: a retry across that deploy would pay twice.
// It panics if step is empty.
func (c *Claim) Reference(step string) string { return deriveReference(c.DownstreamKey, step) }

func deriveReference(downstreamKey, step string) string {
	if step == "" {
		panic(`payonce: a reference needs the name of a step, such as "charge"`)
	}
	sum := sha256.Sum256([]byte(downstreamKey + ":" + step))
	for i, digit := range sum {
		sum[i] = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"[digit%32]
	}
	return string(sum[:20])
}

// logDoubt logs what an operator needs to find the payment of a key in doubt. It omits the scope, which may be a secret.
func (a *attempt) logDoubt(ctx context.Context, level slog.Level, message string, more ...any) {
	c := &a.claim
	slog.With("key", c.Key, "downstream_key", c.DownstreamKey).Log(ctx, level, message, more...)
}
