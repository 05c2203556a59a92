// Package guardgin runs Gin handlers once per idempotency key. In this example, handleErrors, authenticate, userID and
// charge are the application's own functions, and g is a *guard.Guard:
//
//	router.Use(guardgin.StoreResponses, guardgin.Record, handleErrors)
//	router.POST("/charges", authenticate, guardgin.Middleware(g, userID), charge)
package guardgin

import (
	"bufio"
	"log/slog"
	"net"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/payonce/payonce/clients/go/guard"
)

const recordingKey = "payonce.recording"

// recording is the state that Record and Middleware share through the Gin context. Middleware sets end to a function
// that finishes the request. Record calls it after the application's error middleware has written its response.
type recording struct {
	writer gin.ResponseWriter
	end    func()
}

// Record lets the guard store error responses. Use it if your handlers call c.Error, and an error middleware then
// writes the response. Register the middleware in this order:
//  1. Any middleware that replaces c.Writer, such as compression.
//  2. Record.
//  3. The error middleware, directly after Record.
//
// Record does nothing on unguarded routes.
func Record(c *gin.Context) {
	pending := &recording{writer: c.Writer}
	c.Set(recordingKey, pending)
	defer func() {
		if pending.end != nil {
			pending.end()
		}
	}()
	c.Next()
}

// Middleware runs the rest of the chain once per key. Put it after authentication and
// authorization: scope identifies the caller, and a request with the scope "" is rejected.
// The handler gets its claim from guard.Of(c.Request). Invalid options panic.
func Middleware(g *guard.Guard, scope func(*gin.Context) string, options ...guard.Option) gin.HandlerFunc {
	if scope == nil {
		panic("payonce: scope is required: it keeps one caller's responses from another")
	}
	route := g.Route(options...)
	return func(c *gin.Context) {
		attempt, proceed := route.Begin(c.Writer, c.Request, func() string { return scope(c) })
		value, _ := c.Get(recordingKey)
		pending, _ := value.(*recording)
		recorded := pending != nil && pending.end == nil && pending.writer == c.Writer
		if !proceed {
			c.Abort()
		}
		if !proceed && recorded { // A replay already contains what the error middleware wrote, so discard anything that it writes now.
			c.Writer.WriteHeaderNow()
			c.Writer, pending.end = finishedWriter{c.Writer}, func() { c.Writer = pending.writer }
		}
		if attempt == nil {
			return
		}
		w, request, earlierErrors := &writer{ResponseWriter: c.Writer, attempt: attempt, c: c}, c.Request, len(c.Errors)
		hasNewError := func() bool { return len(c.Errors) > earlierErrors }
		end := func() {
			w.flushStatus()
			if hasNewError() && w.Written() { // Middleware between Record and the guard has failed.
				attempt.WriteHeader(http.StatusInternalServerError)
			}
			c.Writer = w.ResponseWriter
			if !w.Written() { // Without this, Gin would send 200 if no error middleware writes a response either.
				c.Status(http.StatusInternalServerError)
			}
			attempt.End()
			if watcher := attempt.Watch(); watcher != nil {
				earlierErrors = len(c.Errors)
				c.Writer = &watchingWriter{ResponseWriter: c.Writer, watcher: watcher, hasNewError: hasNewError}
				c.Set(watchingKey, c.Writer)
			}
		}
		if recorded {
			pending.end = end
		} else {
			defer end()
		}
		c.Writer = w
		err := attempt.Run(func(r *http.Request) error {
			succeeded := false
			defer func() {
				c.Request = request
				if !succeeded && w.status < http.StatusBadRequest {
					w.setStatus(0)
				}
			}()
			c.Request = r
			c.Set(guard.ClaimKey, guard.Of(r))
			c.Next()
			// A handler may note a harmless error and then respond. An error after the response may be a failed commit.
			if hasNewError() && (len(c.Errors) > w.errorsBefore || !attempt.IsFinal()) {
				return c.Errors.Last()
			}
			succeeded = true
			w.flushStatus()
			return nil
		})
		earlierErrors = len(c.Errors)
		if err != nil && !recorded && !w.Written() {
			slog.WarnContext(request.Context(), "payonce: the response to c.Error cannot be stored; register guardgin.Record just before the error middleware")
		}
	}
}

// finishedWriter discards all writes. It is used after the guard has already sent a replay or an error response.
type finishedWriter struct{ gin.ResponseWriter }

func (finishedWriter) WriteHeader(int)                      {}
func (finishedWriter) Write(part []byte) (int, error)       { return len(part), nil }
func (finishedWriter) WriteString(part string) (int, error) { return len(part), nil }

// writer is a gin.ResponseWriter for an attempt. As in Gin, the status can change until the first write.
type writer struct {
	gin.ResponseWriter
	attempt *guard.Attempt
	c       *gin.Context
	status  int
	// errorsBefore counts the errors that c had when the response began.
	errorsBefore int
}

func (w *writer) flushStatus() {
	if w.status != 0 {
		w.WriteHeaderNow()
	}
}

func (w *writer) Header() http.Header { return w.attempt.Header() }
func (w *writer) Written() bool       { return w.attempt.Response().Status != 0 }
func (w *writer) Flush()              { w.WriteHeaderNow() }

func (w *writer) WriteHeaderNow() {
	if !w.Written() {
		w.errorsBefore = len(w.c.Errors)
		w.attempt.WriteHeader(w.Status())
	}
}

// Unwrap lets http.ResponseController set deadlines.
func (w *writer) Unwrap() http.ResponseWriter { return w.attempt }

func (w *writer) WriteHeader(status int) {
	if w.Written() {
		w.attempt.WriteHeader(status)
	} else if status >= http.StatusOK {
		w.setStatus(status)
	}
}

// setStatus changes the status that is not yet written. 0 takes it back, after an error.
func (w *writer) setStatus(status int) {
	isSuccess := func(status int) bool { return status != 0 && status < http.StatusBadRequest }
	if !w.Written() && isSuccess(w.status) && !isSuccess(status) {
		w.attempt.NoteReplaced()
	}
	w.status = status
}

func (w *writer) Status() int {
	switch {
	case w.Written():
		return w.attempt.Response().Status
	case w.status != 0:
		return w.status
	}
	return http.StatusOK
}

func (w *writer) Size() int {
	if !w.Written() {
		return -1
	}
	return len(w.attempt.Response().Body)
}

func (w *writer) Write(part []byte) (int, error) {
	w.WriteHeaderNow()
	return w.attempt.Write(part)
}

func (w *writer) WriteString(part string) (int, error) { return w.Write([]byte(part)) }

func (*writer) Hijack() (net.Conn, *bufio.ReadWriter, error) { return nil, nil, http.ErrNotSupported }
