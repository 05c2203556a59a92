package guard

import (
	"log/slog"
	"net/http"
	"slices"
)

// hold hands a success to the request's marker, which stores it later. Until then, the lease is renewed.
func (a *Attempt) hold(stored record) {
	a.stored, a.first, a.earlierHeader = stored, readHead(stored.status, a.header), a.w.Header().Clone()
	if a.isHeld = a.marker.add(a); !a.isHeld {
		a.closeInDoubt()
	}
	a.send()
}

// closeSuccess stores a held success. It returns the response to send instead, if there is one.
func (a *Attempt) closeSuccess() *outcome {
	if a.readDeclared() == Unknown {
		return a.close(a.ctx, a.stored, Unknown)
	}
	return a.close(a.ctx, a.stored, Success)
}

// closeInDoubt ends a success that did not leave the application. The status that left instead says nothing about the
// handler's work, so it must neither be stored nor release the key.
func (a *Attempt) closeInDoubt() {
	a.logDoubt(a.ctx, slog.LevelWarn, "payonce: middleware failed or replaced the response of a handler that "+
		"succeeded; if it is a timeout, put StoreResponses inside it, so that the retry gets a replay", a.label)
	a.close(a.ctx, a.stored, Unknown)
}

// removeHeaders removes what the handler has added to header, and keeps what middleware has set, such as CORS headers.
func (a *Attempt) removeHeaders(header http.Header) {
	for name, values := range a.header {
		if earlier := a.earlierHeader[name]; earlier == nil {
			delete(header, name)
		} else if !slices.Equal(earlier, values) {
			header[name] = earlier
		}
	}
	removeFraming(header)
}

// Watch returns a writer for the middleware that runs after End, or nil unless a marker holds the response. Gin and
// Echo drop a second status before it reaches the marker, so their adapters report it through this writer.
func (a *Attempt) Watch() http.ResponseWriter {
	if !a.isHeld {
		return nil
	}
	return &watcher{ResponseWriter: a.w, marker: a.marker, first: a.first}
}

// watcher takes a second response straight to the marker, because a compressor on the way has begun the first one.
type watcher struct {
	http.ResponseWriter
	marker *marker
	first  head
	// A second response either replaces the held one, or is dropped.
	isReplacing, isDropping bool
}

func (w *watcher) WriteHeader(status int) {
	m := w.marker
	m.mu.Lock()
	if !w.isReplacing && readHead(status, w.Header()).replaces(w.first) {
		m.Status, m.Body, m.isReplaced, m.isMuted, w.isReplacing = status, nil, true, true, true
	}
	w.isDropping = m.Status != 0
	m.mu.Unlock()
	if !w.isDropping { // Middleware on the way is still holding the first response.
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *watcher) Write(part []byte) (int, error) {
	if !w.isDropping {
		return w.ResponseWriter.Write(part)
	}
	w.marker.mu.Lock()
	defer w.marker.mu.Unlock()
	if w.isReplacing {
		w.marker.Body = append(w.marker.Body, part...)
	}
	return len(part), nil
}

// Flush sends nothing, because the response is held.
func (w *watcher) Flush() {}
