package integration

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgin"
)

// expectChunked sends a body without Content-Length, and compares the status.
func (f *fixture) expectChunked(handler http.Handler, body string, want int) {
	f.t.Helper()
	server := httptest.NewServer(handler)
	defer server.Close()
	request := must(http.NewRequestWithContext(f.t.Context(), http.MethodPost, server.URL,
		io.MultiReader(strings.NewReader(body))))
	request.TransferEncoding = []string{"chunked"}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", f.key)
	response, err := server.Client().Do(request)
	f.check(err)
	f.check(response.Body.Close())
	if response.StatusCode != want {
		f.t.Fatalf("the body %q got %d, want %d", body, response.StatusCode, want)
	}
}

func readFirst(restores bool, next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if body := must(io.ReadAll(r.Body)); restores {
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		next.ServeHTTP(w, r)
	}
}

func TestConsumedChunkedBodyIsNotTakenForAnEmptyOne(t *testing.T) {
	for name, build := range map[string]func(*fixture) http.Handler{
		"one marker": func(f *fixture) http.Handler { return guard.StoreResponses(readFirst(false, f.guardCharge())) },
		"between markers": func(f *fixture) http.Handler {
			return guard.StoreResponses(readFirst(false, guard.StoreResponses(f.guardCharge())))
		},
		"transaction": func(f *fixture) http.Handler {
			return guard.StoreResponses(readFirst(false, f.guardCharge(guard.Transaction())))
		},
		"Gin": func(f *fixture) http.Handler {
			router, scope := gin.New(), func(*gin.Context) string { return "alice" }
			router.POST("/", guardgin.StoreResponses, func(c *gin.Context) { _ = c.ShouldBindBodyWithJSON(new(any)) },
				guardgin.Middleware(f.guard, scope), gin.WrapF(f.charge))
			return router
		},
	} {
		run(t, name, func(f *fixture) {
			handler, log := build(f), f.captureLog()
			f.expectChunked(handler, `{"amount":10}`, http.StatusInternalServerError)
			f.expectLog(log, 1, "has consumed the body")
			f.expect(handler, 0)
			f.expectChunked(handler, "", http.StatusCreated)
			f.expect(handler, 1)
		})
	}
	run(t, "restored", func(f *fixture) {
		handler := guard.StoreResponses(readFirst(true, f.guardCharge()))
		f.expectChunked(handler, `{"amount":10}`, http.StatusCreated)
		f.expectChunked(handler, `{"amount":99}`, http.StatusUnprocessableEntity)
		f.expect(handler, 1)
	})
}
