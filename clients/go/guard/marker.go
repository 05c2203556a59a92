package guard

import (
	"bufio"
	"context"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
)

// StoreResponses marks the point at which the success of a route without a transaction is stored. Such a route does
// not run outside it. Wrap the router:
//
//	http.ListenAndServe(address, guard.StoreResponses(router))
//
// The response is held here until next returns. If middleware inside next panics, or replaces the success with an error
// or a redirect, the key is in doubt. So middleware that commits belongs inside, and a timeout outside. Of several
// markers, the innermost one stores. Gin and Echo have their own in guardgin and guardecho.
//
// Once a key is claimed, the client's disconnect cancels no context inside next. Deadlines still apply.
func StoreResponses(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = StoreAfter(w, r, func(w http.ResponseWriter, r *http.Request) error {
			next.ServeHTTP(w, r)
			return nil
		})
	})
}

// StoreAfter is StoreResponses for one request, and returns the error of next. After an error, a held success is not
// sent, and the caller must respond. Only framework adapters use it directly.
func StoreAfter(w http.ResponseWriter, r *http.Request, next func(http.ResponseWriter, *http.Request) error) error {
	if isSafeMethod(r) {
		return next(w, r)
	}
	m, returned := &marker{w: w}, false
	inner := r.WithContext(context.WithValue(m.shield.protect(r.Context()), markerKey{}, m))
	if r.ContentLength < 0 {
		m.hasBody.Store(hadBody(r))
		inner.Body = watchedBody{r.Body, m}
	}
	defer m.shield.lift()
	var err error
	defer func() {
		// Tracers read the matched pattern from their own request, and the server deletes the uploads of its own.
		r.Pattern, r.MultipartForm = inner.Pattern, inner.MultipartForm
		m.leave(!returned, err != nil)
	}()
	err, returned = next(m, inner), true
	return err
}

type markerKey struct{}

// marker is the http.ResponseWriter of StoreResponses. It passes everything on until an attempt hands it a success.
type marker struct {
	w       http.ResponseWriter
	hasBody atomic.Bool
	shield  shield

	mu sync.Mutex // Timeout middleware runs the handler on another goroutine.
	passage
	hasLeft bool
}

// passage is what has reached a marker.
type passage struct {
	attempts []*Attempt
	// Response has the headers as they were when the status was written.
	Response
	// isSent means that the status went out before any attempt came. isReplaced means that a later status has replaced
	// the first.
	isSent, isReplaced bool
	// isMuted means that further writes belong to the replaced response, or are part of its compressed stream.
	isMuted bool
}

// head is the part of a response that tells its client how the request ended.
type head struct {
	status   int
	location string
}

func readHead(status int, header http.Header) head { return head{status, header.Get("Location")} }

// replaces reports whether h is a failure, or a redirect to another place, instead of the response first.
func (h head) replaces(first head) bool {
	if h.status >= http.StatusBadRequest {
		return h.status != first.status
	}
	return h.status >= http.StatusMultipleChoices &&
		(first.status < http.StatusMultipleChoices || h.location != first.location)
}

// add takes over an attempt that has succeeded. It returns false if the request has already left the marker.
func (m *marker) add(a *Attempt) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.attempts = append(m.attempts, a)
	return !m.hasLeft
}

// take records a status, if it is the first, and a part of the body. It returns false if they must be passed on.
func (m *marker) take(status int, part []byte) (isHeld bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.Status == 0 {
		if m.Status, m.isSent = status, m.attempts == nil; !m.isSent {
			m.Response.Header = m.w.Header().Clone()
		}
	}
	if !m.isSent && !m.isMuted {
		m.Body = append(m.Body, part...)
	}
	return !m.isSent
}

func (m *marker) Header() http.Header { return m.w.Header() }

func (m *marker) WriteHeader(status int) {
	if status < http.StatusOK || !m.take(status, nil) {
		m.w.WriteHeader(status)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.isReplaced && readHead(status, m.w.Header()).replaces(readHead(m.Status, m.Response.Header)) {
		m.Status, m.Body, m.isReplaced = status, nil, true
		m.isMuted = m.Response.Header.Get("Content-Encoding") != ""
	}
}

func (m *marker) Write(part []byte) (int, error) {
	if m.take(http.StatusOK, part) {
		return len(part), nil
	}
	return m.w.Write(part)
}

func (m *marker) FlushError() error {
	if m.take(http.StatusOK, nil) {
		return nil
	}
	return http.NewResponseController(m.w).Flush()
}

// The next methods are those of net/http's own writer, which routers and unguarded handlers expect.

func (m *marker) Flush()                      { _ = m.FlushError() }
func (m *marker) Unwrap() http.ResponseWriter { return m.w }

func (m *marker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(m.w).Hijack()
}

func (m *marker) CloseNotify() <-chan bool {
	if notifier, ok := m.w.(interface{ CloseNotify() <-chan bool }); ok {
		return notifier.CloseNotify()
	}
	return nil
}

// leave ends the attempts, and then sends the held response.
func (m *marker) leave(hasPanicked, hasError bool) {
	m.mu.Lock()
	got := m.passage
	m.hasLeft = true
	m.mu.Unlock()
	if got.attempts == nil {
		return
	}
	isChanged := got.isReplaced || slices.ContainsFunc(got.attempts, func(a *Attempt) bool {
		return readHead(got.Status, got.Header).replaces(a.first)
	})
	var refused *Attempt
	var instead *outcome
	for _, a := range got.attempts {
		if hasPanicked || hasError || isChanged {
			a.closeInDoubt()
		} else if other := a.closeSuccess(); other != nil {
			refused, instead = a, other
		}
	}
	switch header := m.w.Header(); {
	case got.isSent:
	case instead != nil:
		refused.removeHeaders(header)
		instead.send(m.w, refused.incoming, refused.route.guard)
	case hasPanicked || hasError && !isChanged:
		got.attempts[0].removeHeaders(header)
	case got.isReplaced:
		removeFraming(header)
		m.w.WriteHeader(got.Status)
		_, _ = m.w.Write(got.Body)
	case got.Status != 0:
		// As in net/http, a header that was set after the status can only be a trailer.
		later := maps.Clone(header)
		(&recorder{w: m.w, status: got.Status, header: got.Header, body: got.Body}).send()
		maps.Copy(header, later)
	}
}

// removeFraming removes the headers that describe a body which will not be sent.
func removeFraming(header http.Header) {
	header.Del("Content-Length")
	header.Del("Content-Encoding")
}
