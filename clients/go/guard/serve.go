package guard

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"time"
)

// Attempt takes one request from its claim to its stored response. It is the handler's
// http.ResponseWriter, and holds the response back until End. Only framework adapters use it directly.
type Attempt struct {
	recorder
	attempt
	incoming *http.Request
	// ctx has the values of the request's context, but is not cancelled with it.
	ctx context.Context

	// failed means that the handler returned an error or panicked. responded means that the handler had written a response
	// when it returned.
	failed, responded bool
	// wasCancelled means that the guard cancelled the handler's context (see cancelIfOrphaned).
	wasCancelled bool
	// first is how the handler's response began. isReplaced means that a second one has replaced it before End.
	first      head
	isReplaced bool
	// isHandlersRedirect means that the response is a 307 or 308 that no router has written.
	isHandlersRedirect bool

	// marker is the innermost StoreResponses of a route without a transaction. Only under guardtest can it be missing.
	marker *marker
	// isHeld means that the marker has taken over a success. stored is that response, and earlierHeader has the headers
	// that middleware had set before it.
	isHeld        bool
	stored        record
	earlierHeader http.Header
}

// WriteHeader records the status. On a route without a transaction, a later failure or redirect replaces a success, and
// leaves the key in doubt: that is how middleware reports a failed commit.
func (a *Attempt) WriteHeader(status int) {
	isOpen := a.route.connect == nil && a.status != 0 && a.status < http.StatusBadRequest && !a.isReplaced
	if next := readHead(status, a.header); a.status == 0 {
		a.first = next
		a.isHandlersRedirect = repeatsRequest(status) && !isCalledByRouter()
	} else if isOpen && next.replaces(a.first) {
		a.status, a.body, a.isReplaced = 0, nil, true
		a.header.Del("Content-Length")
	}
	a.recorder.WriteHeader(status)
}

// NoteReplaced records that a failure has replaced a successful status which the framework had not yet written. That
// has the same effect on the key as a second WriteHeader.
func (a *Attempt) NoteReplaced() { a.isReplaced = a.route.connect == nil }

// Run calls the handler with a request that carries the claim, and returns its error. After an
// error or a panic, the framework's error handler may still write a response before End. Either one cancels a success
// that is already written, because it may be the failed commit of middleware after the guard.
func (a *Attempt) Run(handler func(*http.Request) error) (err error) {
	work, stopTimer := keepDeadline(a.incoming.Context())
	work, cancel := context.WithCancelCause(work)
	// The context ends with the request, as in net/http, but never before the attempt has closed.
	a.onClose = func() { context.AfterFunc(a.incoming.Context(), func() { cancel(nil); stopTimer() }) }
	if a.tx != nil {
		defer a.cancelIfOrphaned(work, cancel)()
	}
	returned := false
	defer func() {
		if !returned {
			a.failed = true
			a.reset()
		}
	}()
	a.perform(work, func(work context.Context) {
		r := a.incoming.WithContext(work)
		if a.request.body != nil {
			r.Body = io.NopCloser(bytes.NewReader(a.request.body))
		}
		err = handler(r)
	})
	returned, a.responded, a.failed = true, a.status != 0, err != nil
	if err == nil && a.status == 0 && errors.Is(work.Err(), context.DeadlineExceeded) {
		a.WriteHeader(http.StatusGatewayTimeout) // instead of the default 200
	}
	return err
}

// IsFinal reports whether the handler has written a complete response that no commit of the guard can still undo.
func (a *Attempt) IsFinal() bool { return a.tx == nil && a.isComplete() }

// End records the handler's response and sends it. If the response cannot be accepted, for example after a takeover,
// End sends a replay or an error response in its place. If the handler failed without writing anything, End sends
// nothing, and the caller must respond. A success on a route without a transaction is recorded later, by the marker.
func (a *Attempt) End() {
	if a.route.allowEmpty && !a.failed {
		a.WriteHeader(http.StatusOK)
	}
	if coding := "Content-Encoding"; a.isReplaced && a.header.Get(coding) != a.w.Header().Get(coding) {
		a.header.Del(coding)
		a.body = nil // It is the rest of the replaced response's compressed stream.
	}
	response, result := a.Response(), a.classify()
	if result == ByStatus && a.isHandlersRedirect {
		result = Success
	}
	var instead *outcome
	// A handler that wrote nothing or that failed must not count as a success, whatever the status is.
	if response.Status == 0 || a.failed && isSuccess(result, response.Status) {
		if !a.failed || a.responded {
			slog.ErrorContext(a.ctx, "payonce: a handler wrote no response, or failed after a successful one; "+
				"in Gin and Echo use guardgin and guardecho, declare an empty 200 with guard.AllowEmpty, "+
				"and log a harmless error instead of reporting it")
			instead = &outcome{name: "failed"}
		}
		response = Response{Status: http.StatusInternalServerError}
		if result == Success {
			result = ByStatus
		}
	}
	if a.wasCancelled && !isSuccess(result, response.Status) { // The cancellation may have interrupted a call to a provider.
		result = Unknown
	}
	stored := record{status: response.Status, headers: encodeHeaders(a.header, a.w.Header(), a.route.store)}
	if response.Body == nil {
		stored.body = []byte{}
	} else if int64(len(response.Body)) <= a.route.limit {
		stored.body = response.Body
	}
	if a.marker != nil && a.request.key != "" && isSuccess(result, response.Status) {
		a.hold(stored)
		return
	}
	instead = cmp.Or(a.close(a.ctx, stored, result), instead)
	switch bypassed, isGin := a.w.(ginWriter); {
	case a.failed && a.status == 0:
	case instead == nil:
		a.send()
	case isGin && bypassed.Written(): // The handler bypassed the guard's writer, so make the write fail before it reaches the client.
		_ = a.SetWriteDeadline(time.Unix(1, 0))
	default:
		instead.send(a.w, a.incoming, a.route.guard)
	}
}

func (a *Attempt) classify() (result Result) {
	if declared := a.readDeclared(); declared == ByStatus && a.isReplaced {
		return Unknown
	} else if declared != ByStatus || a.route.classify == nil || a.status == 0 {
		return declared
	}
	defer func() {
		switch reason := recover(); result {
		case ByStatus, Success, Failure, NoEffect, Unknown:
		default:
			slog.ErrorContext(a.ctx, "payonce: the Classify function failed, so the result is unknown", "panic", reason, "result", result)
			result = Unknown
		}
	}()
	return cmp.Or(a.route.classify(a.Response()), ByStatus)
}
