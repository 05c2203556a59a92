package integration

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/labstack/echo/v4"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardecho"
	"github.com/payonce/payonce/clients/go/guardgin"
)

// routers serve plain at /plain. If g is not nil, they also serve a guarded route at /guarded.
var routers = map[string]func(g *guard.Guard, join guard.Option, plain http.HandlerFunc) http.Handler{
	"net/http": func(g *guard.Guard, join guard.Option, plain http.HandlerFunc) http.Handler {
		mux := http.NewServeMux()
		if g != nil {
			mux.Handle("POST /guarded", g.Middleware(alice, join)(http.NotFoundHandler()))
		}
		mux.Handle("POST /plain", plain)
		if g != nil {
			return guard.StoreResponses(mux)
		}
		return mux
	},
	"Gin": func(g *guard.Guard, join guard.Option, plain http.HandlerFunc) http.Handler {
		gin.SetMode(gin.ReleaseMode)
		router := gin.New()
		if g != nil {
			router.Use(guardgin.StoreResponses, guardgin.Record)
			scope := func(*gin.Context) string { return "alice" }
			router.POST("/guarded", guardgin.Middleware(g, scope, join), gin.WrapH(http.NotFoundHandler()))
		}
		router.POST("/plain", gin.WrapF(plain))
		return router
	},
	"Echo": func(g *guard.Guard, join guard.Option, plain http.HandlerFunc) http.Handler {
		router := echo.New()
		if g != nil {
			router.Use(guardecho.StoreResponses)
			scope := func(echo.Context) string { return "alice" }
			router.POST("/guarded", echo.WrapHandler(http.NotFoundHandler()), guardecho.Middleware(g, scope, join))
		}
		router.POST("/plain", echo.WrapHandler(plain))
		return router
	},
}

func TestUnguardedRouteIsUnchanged(t *testing.T) {
	const want = `202 "first" ["first"], outer value, context canceled, context canceled, shut down, closed pool`
	for name, newRouter := range routers {
		run(t, name, func(f *fixture) {
			for _, g := range []*guard.Guard{nil, f.guard} {
				pool := f.openPool("1")
				got := f.observePlainRoute(pool, g != nil, func(plain http.HandlerFunc) http.Handler {
					if g == nil {
						return newRouter(nil, nil, plain)
					}
					return newRouter(g, guard.JoinPool(pool), plain)
				})
				if got != want {
					f.t.Errorf("with the guard %t: got %s", g != nil, got)
				}
			}
		})
	}
}

// observePlainRoute streams a response to a client that then leaves, and shuts the server down. It returns what the
// client, the handler and the pool saw.
func (f *fixture) observePlainRoute(
	pool *pgxpool.Pool, hasGuard bool, newRouter func(http.HandlerFunc) http.Handler,
) string {
	type outerKey struct{}
	exec := pool.Exec
	if hasGuard {
		exec = guard.WrapPool(pool).Exec
	}
	var seen string
	router := newRouter(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Part", "first")
		w.WriteHeader(http.StatusAccepted)
		_, _ = io.WriteString(w, "first")
		f.check(http.NewResponseController(w).Flush())
		<-r.Context().Done()
		_, err := exec(r.Context(), "SELECT 1")
		seen = fmt.Sprintf("%v, %v, %v", r.Context().Value(outerKey{}), r.Context().Err(), err)
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		router.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), outerKey{}, "outer value")))
	}))
	defer server.Close()
	post := func(path string) *http.Response {
		request := must(http.NewRequestWithContext(f.t.Context(), http.MethodPost, server.URL+path, nil))
		request.Header.Set("Idempotency-Key", f.key)
		return must(server.Client().Do(request))
	}
	f.check(post("/guarded").Body.Close())
	response, part := post("/plain"), make([]byte, len("first"))
	must(io.ReadFull(response.Body, part))
	f.check(response.Body.Close())
	f.check(server.Config.Shutdown(f.t.Context()))
	server.Close()
	pool.Close()
	_, err := exec(f.t.Context(), "SELECT 1")
	client := fmt.Sprintf("%d %q %q", response.StatusCode, part, response.Header.Values("X-Part"))
	return strings.Join([]string{client, seen, "shut down", err.Error()}, ", ")
}
