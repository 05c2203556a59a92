package guard

import (
	"net/http"
	"reflect"
	"strings"
)

// Middleware returns net/http middleware that runs a handler once per key. It panics if the options are invalid. Put
// it after authentication, because scope must identify the caller. If scope returns "", the request is rejected.
// A route without a transaction must be inside [StoreResponses].
//
// A client that disconnects does not cancel the handler's context. A deadline on the request's context still applies.
//
// With Gin or Echo, use guardgin or guardecho instead. Those frameworks render errors after this middleware has
// returned.
func (g *Guard) Middleware(scope func(*http.Request) string, options ...Option) func(http.Handler) http.Handler {
	if scope == nil {
		panic("payonce: scope is required: it keeps one caller's responses from another")
	}
	s := g.Route(options...)
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			attempt, proceed := s.Begin(w, r, func() string { return scope(r) })
			if attempt == nil {
				if proceed {
					next.ServeHTTP(w, r)
				}
				return
			}
			defer attempt.End()
			_ = attempt.Run(func(r *http.Request) error { //nolint:contextcheck // Run derives the context from the request
				next.ServeHTTP(attempt, r)
				return nil
			})
			// If the handler wrote nothing, respond with 200 as net/http does.
			// Options such as JoinPool set s.strict, which makes a missing response a failure instead.
			if attempt.Response().Status == 0 && !s.strict && !rendersErrorsLater(w) {
				attempt.WriteHeader(http.StatusOK)
			}
		})
	}
}

// rendersErrorsLater reports whether w belongs to Gin or Echo. In those frameworks a failed handler writes nothing, and
// the error response is rendered later.
func rendersErrorsLater(w http.ResponseWriter) bool {
	for w != nil {
		kind := reflect.TypeOf(w)
		if kind.Kind() == reflect.Pointer {
			kind = kind.Elem()
		}
		if _, isGin := w.(ginWriter); isGin || strings.HasPrefix(kind.PkgPath(), "github.com/labstack/echo") {
			return true
		}
		outer, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			break
		}
		w = outer.Unwrap()
	}
	return false
}

type ginWriter interface {
	WriteHeaderNow()
	Written() bool
}
