package guardgin

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/payonce/payonce/clients/go/guard"
)

// watchingKey names the watchingWriter in the Gin context of a request whose success is held.
const watchingKey = "payonce.watching"

// StoreResponses is guard.StoreResponses as Gin middleware. Register it before any middleware that commits.
// If middleware inside it calls c.Error after a success, the key is in doubt.
func StoreResponses(c *gin.Context) {
	outer, request := c.Writer, c.Request
	err := guard.StoreAfter(eagerWriter{outer}, request, func(w http.ResponseWriter, r *http.Request) error {
		if r == request { // The guard skips this method.
			c.Next()
			return nil
		}
		marked := &markedWriter{ResponseWriter: outer, marker: w, size: -1}
		c.Writer, c.Request = marked, r
		defer func() { c.Writer = outer }()
		c.Next()
		value, _ := c.Get(watchingKey)
		watching, isHeld := value.(*watchingWriter)
		if !isHeld {
			return nil
		}
		c.Set(watchingKey, nil) // A marker further out has nothing to store.
		if marked.WriteHeaderNow(); watching.hasNewError() {
			return c.Errors.Last()
		}
		return nil
	})
	if err != nil && !outer.Written() {
		c.Status(http.StatusInternalServerError)
	}
}

// eagerWriter sends a status at once, as net/http does.
type eagerWriter struct{ gin.ResponseWriter }

func (w eagerWriter) WriteHeader(status int) {
	w.ResponseWriter.WriteHeader(status)
	w.WriteHeaderNow()
}

// markedWriter is a gin.ResponseWriter that writes through a marker. The embedded writer keeps the status, which can
// change until the first write.
type markedWriter struct {
	gin.ResponseWriter
	marker http.ResponseWriter
	size   int
}

func (w *markedWriter) Written() bool               { return w.size >= 0 || w.ResponseWriter.Written() }
func (w *markedWriter) Size() int                   { return w.size }
func (w *markedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *markedWriter) WriteHeader(status int) {
	if !w.Written() {
		w.ResponseWriter.WriteHeader(status)
	} else if status >= http.StatusOK {
		w.marker.WriteHeader(status)
	}
}

func (w *markedWriter) WriteHeaderNow() {
	if w.size < 0 {
		w.size = 0
		w.marker.WriteHeader(w.Status())
	}
}

func (w *markedWriter) Write(part []byte) (int, error) {
	w.WriteHeaderNow()
	w.size += len(part)
	return w.marker.Write(part)
}

func (w *markedWriter) WriteString(part string) (int, error) { return w.Write([]byte(part)) }

func (w *markedWriter) Flush() {
	w.WriteHeaderNow()
	_ = http.NewResponseController(w.marker).Flush()
}

// watchingWriter is c.Writer for the middleware that runs after a held success (see guard.Attempt.Watch).
type watchingWriter struct {
	gin.ResponseWriter
	watcher     http.ResponseWriter
	hasNewError func() bool
	// failure is the status of an error response that has replaced the success, or 0.
	failure int
}

// Written lets error middleware respond to a new error, because the success has not been sent.
func (w *watchingWriter) Written() bool {
	return w.failure != 0 || w.ResponseWriter.Written() && !w.hasNewError()
}

func (w *watchingWriter) Status() int { return max(w.failure, w.ResponseWriter.Status()) }

func (w *watchingWriter) WriteHeader(status int) {
	if status >= http.StatusBadRequest && w.failure == 0 {
		w.failure = status
	}
	if status >= http.StatusOK {
		w.watcher.WriteHeader(status)
	}
}

func (w *watchingWriter) Write(part []byte) (int, error)       { return w.watcher.Write(part) }
func (w *watchingWriter) WriteString(part string) (int, error) { return w.watcher.Write([]byte(part)) }
