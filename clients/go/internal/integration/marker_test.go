package integration

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"
	"github.com/labstack/echo/v4"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardecho"
	"github.com/payonce/payonce/clients/go/guardgin"
	"github.com/payonce/payonce/clients/go/guardtest"
)

const selectLifetime = `SELECT extract(day FROM expires_at - created_at)::int
	FROM guard.idempotency_keys WHERE key = $1`

// charge writes the order outside any transaction, so the orders are a ledger of the handler's runs.
func (f *fixture) charge(w http.ResponseWriter, _ *http.Request) {
	f.administer(insertOrder, f.key)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", "2")
	w.Header().Set("Location", "/orders/1")
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, "{}")
}

// guardCharge has no marker.
func (f *fixture) guardCharge(options ...guard.Option) http.Handler {
	return f.guard.Middleware(alice, options...)(http.HandlerFunc(f.charge))
}

func follow(next http.Handler, then http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r)
		then(w, r)
	}
}

// failWith replaces a response that is not one of the guard's own.
func failWith(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if w.Header().Get("Location") != "" && w.Header().Get("Idempotency-Replayed") == "" {
			http.Error(w, `{"code":"late"}`, status)
		}
	}
}

func TestRouteWithoutAMarkerDoesNotRun(t *testing.T) {
	run(t, "real guard", func(f *fixture) {
		log := f.captureLog()
		f.expect(f.guardCharge(), 0, "500 internal_error")
		f.expectLog(log, 1, "guard.StoreResponses(router)")
		f.expect(guard.StoreResponses(f.guardCharge()), 1, "201", "201 replay")
	})
	run(t, "transaction", func(f *fixture) { f.expect(f.guardCharge(guard.Transaction()), 1, "201", "201 replay") })
	run(t, "stand-in", func(f *fixture) {
		guardtest.StandIn(f.t)
		f.expect(f.guardCharge(), 2, "201", "201")
	})
	run(t, "reset", func(f *fixture) {
		guardtest.Reset(f.t, adminURL)
		f.expect(f.guardCharge(), 1, "201", "201 replay")
	})
}

func TestRequestWithoutAScopeDoesNotRun(t *testing.T) {
	f, nobody := newFixture(t), func(*http.Request) string { return "" }
	for _, options := range [][]guard.Option{nil, {guard.Optional()}, {guard.Transaction()}} {
		guarded := f.guard.Middleware(nobody, options...)(http.HandlerFunc(f.charge))
		f.expect(guard.StoreResponses(guarded), 0, "400 scope_missing")
	}
}

func TestReplacedSuccessIsInDoubt(t *testing.T) {
	for _, status := range []int{303, 307, 401, 409, 429, 500} {
		first := fmt.Sprint(status, " late")
		run(t, first+"/before the guard", func(f *fixture) {
			f.expect(guard.StoreResponses(follow(f.guardCharge(), failWith(status))), 1, first, inDoubt)
		})
		run(t, first+"/after the guard", func(f *fixture) {
			f.expect(f.wrap(follow(http.HandlerFunc(f.charge), failWith(status))), 1, first, inDoubt)
		})
	}
	run(t, "panic", func(f *fixture) {
		crash := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
		f.expect(guard.StoreResponses(follow(f.guardCharge(), crash)), 1, "disconnected")
		f.expect(f.serve(f.refuse), 1, inDoubt)
	})
	run(t, "panic after the guard", func(f *fixture) {
		crash := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
		f.expect(f.wrap(follow(http.HandlerFunc(f.charge), crash)), 1, "disconnected")
		f.expect(f.serve(f.refuse), 1, inDoubt)
	})
	redirect := func(location string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, location, http.StatusSeeOther) }
	}
	run(t, "another redirect/before the guard", func(f *fixture) {
		f.expect(guard.StoreResponses(follow(f.guard.Middleware(alice)(redirect("/thanks")), redirect("/error"))), 0, "303")
		f.expect(f.serve(f.refuse), 0, inDoubt)
	})
	run(t, "another redirect/after the guard", func(f *fixture) {
		f.expect(f.wrap(follow(redirect("/thanks"), redirect("/error"))), 0, "303", inDoubt)
	})
	run(t, "compressed", func(f *fixture) {
		f.expect(guard.StoreResponses(compress(follow(f.guardCharge(), failWith(500)))), 1, "500", inDoubt)
	})
	run(t, "outside the innermost marker", func(f *fixture) {
		inner := guard.StoreResponses(f.guardCharge())
		f.expect(guard.StoreResponses(follow(inner, func(w http.ResponseWriter, _ *http.Request) {
			f.await(1, "SELECT count(completed_at) FROM guard.idempotency_keys WHERE key = $1", f.key)
			w.WriteHeader(http.StatusOK)
		})), 1, "201", "201 replay")
	})
}

// Around the whole router, the marker must also see what Gin and Echo drop after a response.
func TestMarkerAroundAFramework(t *testing.T) {
	gin.SetMode(gin.ReleaseMode)
	guardGin := func(f *fixture, middleware ...gin.HandlerFunc) http.Handler {
		router := gin.New()
		router.Use(middleware...)
		router.POST("/", guardgin.Middleware(f.guard, func(*gin.Context) string { return "alice" }), gin.WrapF(f.charge))
		return guard.StoreResponses(router)
	}
	renderUnlessWritten := func(c *gin.Context) {
		if c.Next(); !c.Writer.Written() {
			c.JSON(http.StatusConflict, gin.H{"code": "late"})
		}
	}
	run(t, "Gin's error", func(f *fixture) {
		fail := func(c *gin.Context) { c.Next(); _ = c.Error(errDeclined) }
		f.expect(guardGin(f, renderUnlessWritten, fail), 1, "409 late", inDoubt)
	})
	run(t, "Gin's panic", func(f *fixture) {
		f.expect(guardGin(f, gin.RecoveryWithWriter(nil), func(c *gin.Context) { c.Next(); panic("bug") }), 1, "500")
		f.expect(guardGin(f), 1, inDoubt)
	})
	run(t, "Gin's default response", func(f *fixture) {
		f.expect(guardGin(f, renderUnlessWritten), 1, "201", "201 replay")
	})
	guardGinBefore := func(f *fixture, middleware gin.HandlerFunc) http.Handler {
		router, scope := gin.New(), func(*gin.Context) string { return "alice" }
		router.POST("/", guardgin.Middleware(f.guard, scope), middleware, gin.WrapF(f.charge))
		return guard.StoreResponses(router)
	}
	run(t, "Gin's error after the guard", func(f *fixture) {
		fail := func(c *gin.Context) { c.Next(); _ = c.Error(errDeclined) }
		f.expect(guardGinBefore(f, fail), 1, "500 internal_error", inDoubt)
	})
	run(t, "Gin's error before the response", func(f *fixture) {
		f.expect(guardGinBefore(f, func(c *gin.Context) { _ = c.Error(errDeclined) }), 1, "201", "201 replay")
	})
	guardEcho := func(f *fixture, afterHandler, afterGuard func(echo.Context) error) http.Handler {
		e := echo.New()
		e.POST("/", func(c echo.Context) error {
			f.charge(c.Response(), c.Request())
			return afterHandler(c)
		}, func(next echo.HandlerFunc) echo.HandlerFunc {
			return func(c echo.Context) error {
				if err := next(c); err != nil {
					return err
				}
				return afterGuard(c)
			}
		}, guardecho.Middleware(f.guard, func(echo.Context) string { return "alice" }))
		return guard.StoreResponses(e)
	}
	pass, fail := func(echo.Context) error { return nil }, func(echo.Context) error { return errDeclined }
	run(t, "Echo's error", func(f *fixture) { f.expect(guardEcho(f, pass, fail), 1, "500", inDoubt) })
	run(t, "Echo's error after the guard", func(f *fixture) {
		f.expect(guardEcho(f, fail, pass), 1, "500 internal_error", inDoubt)
	})
	run(t, "Echo's default response", func(f *fixture) {
		f.expect(guardEcho(f, pass, func(c echo.Context) error {
			if c.Response().Committed {
				return nil
			}
			return c.String(http.StatusOK, "default")
		}), 1, "201", "201 replay")
	})
}

func TestHandlerOutlastsItsTimeout(t *testing.T) {
	// begin sends a request that times out once its handler runs. finish lets that handler succeed.
	begin := func(f *fixture, route func(http.HandlerFunc) http.Handler, options ...guard.Option) (finish func()) {
		timedOut, timeOut := context.WithCancel(f.t.Context())
		resume, ended := make(chan struct{}), make(chan struct{})
		slow := route(func(w http.ResponseWriter, r *http.Request) {
			timeOut()
			<-resume
			f.charge(w, r)
		})
		limited := http.TimeoutHandler(follow(slow, func(http.ResponseWriter, *http.Request) { close(ended) }), time.Hour, "")
		f.expect(guard.StoreResponses(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithCancel(r.Context())
			defer context.AfterFunc(timedOut, cancel)()
			limited.ServeHTTP(w, r.WithContext(ctx))
		})), 0, "503")
		f.expect(f.serve(f.refuse, options...), 0, inProgress)
		return func() {
			close(resume)
			<-ended
		}
	}
	unmarked := func(f *fixture, options ...guard.Option) func(http.HandlerFunc) http.Handler {
		return func(handler http.HandlerFunc) http.Handler { return f.guard.Middleware(alice, options...)(handler) }
	}
	for name, route := range map[string]func(*fixture, http.HandlerFunc) http.Handler{
		"net/http": func(f *fixture, handler http.HandlerFunc) http.Handler { return f.wrap(handler) },
		"Gin": func(f *fixture, handler http.HandlerFunc) http.Handler {
			router, scope := gin.New(), func(*gin.Context) string { return "alice" }
			router.POST("/", guardgin.StoreResponses, guardgin.Middleware(f.guard, scope), gin.WrapF(handler))
			return router
		},
		"Echo": func(f *fixture, handler http.HandlerFunc) http.Handler {
			e, scope := echo.New(), func(echo.Context) string { return "alice" }
			e.POST("/", echo.WrapHandler(handler), guardecho.StoreResponses, guardecho.Middleware(f.guard, scope))
			return e
		},
	} {
		run(t, "marker inside/"+name, func(f *fixture) {
			begin(f, func(handler http.HandlerFunc) http.Handler { return route(f, handler) })()
			f.expect(f.serve(f.refuse), 1, "201 replay")
		})
	}
	run(t, "marker outside", func(f *fixture) {
		log := f.captureLog()
		begin(f, unmarked(f))()
		f.expect(f.serve(f.refuse), 1, inDoubt)
		f.expectLog(log, 1, "put StoreResponses inside it")
	})
	run(t, "marker outside, with Recovers", func(f *fixture) {
		begin(f, unmarked(f, guard.Recovers()), guard.Recovers())()
		f.expect(f.serve(func(ctx context.Context) error {
			if !guard.FromContext(ctx).Recovered {
				f.administer(insertOrder, f.key)
			}
			return nil
		}, guard.Recovers()), 1, "201", "201 replay")
	})
}

// The key is settled by another attempt while the marker holds the success.
func TestHeldSuccessOfALostKeyIsNotSent(t *testing.T) {
	f := newFixture(t)
	f.expect(guard.StoreResponses(follow(f.guardCharge(guard.Recovers()), func(http.ResponseWriter, *http.Request) {
		f.age(time.Hour)
		f.expect(f.serve(func(context.Context) error { return errDeclined }, guard.Recovers()), 1, "402")
	})), 1, "402 replay")
	if location := f.header.Get("Location"); location != "" {
		t.Errorf("the replay has the handler's Location %s", location)
	}
}

func TestRedirects(t *testing.T) {
	for _, location := range []string{"/thanks", "/", "/?done", "https://other.test//"} {
		for name, options := range map[string][]guard.Option{"plain": nil, "transaction": {guard.Transaction()}} {
			run(t, name+" "+location, func(f *fixture) {
				f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
					f.administer(insertOrder, f.key)
					http.Redirect(w, r, location, http.StatusTemporaryRedirect)
				}, options...), 1, "307", "307 replay")
			})
		}
	}
}

// The guard is around a whole router. Its redirect frees the key, but the same redirect of a handler does not.
func TestSlashRedirects(t *testing.T) {
	gin.SetMode(gin.ReleaseMode)
	post := func(f *fixture, handler http.Handler, path string) int {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(f.t.Context(), http.MethodPost, path, nil)
		r.Header.Set("Idempotency-Key", f.key)
		handler.ServeHTTP(w, r)
		return w.Code
	}
	for name, route := range map[string]func(string, http.HandlerFunc) http.Handler{
		"net/http": func(path string, handler http.HandlerFunc) http.Handler {
			mux := http.NewServeMux()
			mux.Handle(path, handler)
			return mux
		},
		"Gin": func(path string, handler http.HandlerFunc) http.Handler {
			router := gin.New()
			router.POST(path, gin.WrapF(handler))
			return router
		},
	} {
		expect := func(f *fixture, router http.Handler, paths []string, want ...int) {
			for i, path := range paths {
				if got := post(f, f.wrap(router.ServeHTTP), path); got != want[i] {
					f.t.Errorf("request %d, to %s, got %d, want %d", i+1, path, got, want[i])
				}
			}
			f.expect(nil, 1)
		}
		run(t, name+"/router", func(f *fixture) {
			expect(f, route("/orders/", f.charge), []string{"/orders", "/orders/", "/orders/"}, 307, 201, 201)
		})
		run(t, name+"/handler", func(f *fixture) {
			expect(f, route("/orders", func(w http.ResponseWriter, r *http.Request) {
				f.administer(insertOrder, f.key)
				http.Redirect(w, r, "/orders/", http.StatusTemporaryRedirect)
			}), []string{"/orders", "/orders", "/orders/"}, 307, 307, 422)
		})
	}
}

// Middleware after the guard responds again, as after a failed commit.
func TestSecondResponseInAFrameworkLeavesTheKeyInDoubt(t *testing.T) {
	gin.SetMode(gin.ReleaseMode)
	for name, fail := range map[string]gin.HandlerFunc{
		"JSON":   func(c *gin.Context) { c.JSON(http.StatusTooManyRequests, gin.H{}) },
		"status": func(c *gin.Context) { c.AbortWithStatus(http.StatusTooManyRequests) },
	} {
		for kind, respond := range map[string]gin.HandlerFunc{
			"written":   func(c *gin.Context) { c.JSON(http.StatusCreated, gin.H{}) },
			"unwritten": func(c *gin.Context) { c.Status(http.StatusNoContent) },
		} {
			run(t, "Gin/"+name+"/"+kind, func(f *fixture) {
				router, scope := gin.New(), func(*gin.Context) string { return "alice" }
				router.POST("/", guardgin.StoreResponses, guardgin.Middleware(f.guard, scope),
					func(c *gin.Context) { c.Next(); fail(c) },
					func(*gin.Context) { f.administer(insertOrder, f.key) }, respond)
				f.expect(router, 1, "429", inDoubt)
			})
		}
	}
	for name, fail := range map[string]echo.HandlerFunc{
		"JSON":   func(c echo.Context) error { return c.JSON(http.StatusTooManyRequests, "later") },
		"text":   func(c echo.Context) error { return c.String(http.StatusUnauthorized, "later") },
		"status": func(c echo.Context) error { return c.NoContent(http.StatusConflict) },
	} {
		run(t, "Echo/"+name, func(f *fixture) {
			e, scope := echo.New(), func(echo.Context) string { return "alice" }
			e.Logger.SetOutput(io.Discard)
			e.POST("/", echo.WrapHandler(http.HandlerFunc(f.charge)), guardecho.StoreResponses,
				guardecho.Middleware(f.guard, scope), func(next echo.HandlerFunc) echo.HandlerFunc {
					return func(c echo.Context) error { return errors.Join(next(c), fail(c)) }
				})
			f.expect(e, 1, "500", inDoubt)
		})
	}
}

func TestOnceLastsThreeYearsByDefault(t *testing.T) {
	f := newFixture(t)
	must(f.guard.Once(t.Context(), "events", f.key, 0, func(pgx.Tx) error { return nil }))
	f.await(1095, selectLifetime, f.key)
}

// hookedWriter calls beforeStatus before each status, and sends the body to its own writer.
type hookedWriter struct {
	http.ResponseWriter
	body         io.Writer
	beforeStatus func(int)
}

func (w hookedWriter) Write(part []byte) (int, error) { return w.body.Write(part) }

func (w hookedWriter) WriteHeader(status int) {
	w.beforeStatus(status)
	w.ResponseWriter.WriteHeader(status)
}

func compress(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		packed := gzip.NewWriter(w)
		defer func() { _ = packed.Close() }()
		next.ServeHTTP(hookedWriter{w, packed, func(int) {
			w.Header().Set("Content-Encoding", "gzip")
			w.Header().Del("Content-Length")
		}}, r)
	}
}

// A first response and its replay pass through tracing, compression, CORS and sessions as they do without the guard.
func TestMiddlewareSeesTheSameResponse(t *testing.T) {
	f := newFixture(t)
	var sessions atomic.Int32
	observe := func(route http.Handler, mark func(http.Handler) http.Handler) string {
		mux, traced := http.NewServeMux(), 0
		mux.HandleFunc("POST /orders/{id}", compress(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Access-Control-Allow-Origin", "*")
			w.Header().Set("Trailer", "X-Took")
			route.ServeHTTP(hookedWriter{w, w, func(status int) {
				w.Header().Add("Set-Cookie", fmt.Sprint("session=", sessions.Add(1)))
				traced = status
			}}, r)
			w.Header().Set("X-Too-Late", "yes")
			w.Header().Set("X-Took", "1")
		})))
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/orders/1", nil)
		r.Header.Set("Idempotency-Key", f.key)
		mark(mux).ServeHTTP(w, r)
		response := w.Result()
		defer func() { _ = response.Body.Close() }()
		response.Header.Del("Idempotency-Replayed")
		body := must(io.ReadAll(must(gzip.NewReader(response.Body))))
		return fmt.Sprint(r.Pattern, traced, response.Status, response.Header, string(body), response.Trailer)
	}
	want := observe(http.HandlerFunc(f.charge), func(next http.Handler) http.Handler { return next })
	for _, session := range []string{"session=2", "session=3"} {
		got := observe(f.guardCharge(), guard.StoreResponses)
		if want := strings.Replace(want, "session=1", session, 1); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	f.expect(nil, 2)
}
