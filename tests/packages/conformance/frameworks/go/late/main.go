// Command late is the app whose middleware commits after the guarded handler. FRAMEWORK selects its router.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"
	echo4 "github.com/labstack/echo/v4"
	middleware4 "github.com/labstack/echo/v4/middleware"
	echo5 "github.com/labstack/echo/v5"
	middleware5 "github.com/labstack/echo/v5/middleware"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardecho"
	"github.com/payonce/payonce/clients/go/guardecho5"
	"github.com/payonce/payonce/clients/go/guardgin"
	"github.com/payonce/payonce/tests/packages/conformance/frameworks/go/shop"
)

var (
	g, pool = shop.NewGuard(), shop.NewPool()
	routes  = map[string][]guard.Option{
		"/late": nil, "/late-recovers": {guard.Recovers()}, "/late-joined": {guard.Recovers(), guard.JoinPool(pool)},
	}
)

type txKey struct{}

func main() {
	shop.Serve(map[string]func() http.Handler{
		"nethttp":    newMux,
		"gin":        func() http.Handler { return newGin() },
		"gin-record": func() http.Handler { return newGin(guardgin.Record) },
		"echo4":      newEcho4,
		"echo5":      newEcho5,
	}[os.Getenv("FRAMEWORK")]())
}

// transact runs next in a transaction. After a failure, it returns the status in On-Failure, or else the error.
func transact(r *http.Request, next func(*http.Request) error) (failure int, err error) {
	ctx := r.Context()
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		return next(r.WithContext(context.WithValue(ctx, txKey{}, tx)))
	})
	if status, invalid := strconv.Atoi(r.Header.Get("On-Failure")); err != nil && invalid == nil {
		return status, nil
	}
	return 0, err
}

func callProvider(ctx context.Context, method, id string) int {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+os.Getenv("PROVIDER")+"/"+id, nil)
	check(err)
	response, err := http.DefaultClient.Do(request)
	check(err)
	check(response.Body.Close())
	return response.StatusCode
}

// readRejection returns the status in the header Rejection if that header begins with the word, and otherwise 0.
func readRejection(r *http.Request, word string) int {
	status, _ := strconv.Atoi(strings.TrimPrefix(r.Header.Get("Rejection"), word+" "))
	return status
}

func limit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status := readRejection(r, "limit"); status != 0 {
			w.WriteHeader(status)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// purchase responds, or returns a status that the caller must report as its framework's error.
func purchase(w http.ResponseWriter, r *http.Request) (failure int) {
	if status := readRejection(r, "release"); status != 0 {
		guard.Of(r).Release()
		return status
	}
	var order struct {
		ID       string `json:"order_id"`
		Redirect int    `json:"redirect"`
	}
	check(json.NewDecoder(r.Body).Decode(&order))
	ctx := r.Context()
	if !guard.Of(r).Recovered || callProvider(ctx, http.MethodGet, order.ID) == http.StatusNotFound {
		callProvider(ctx, http.MethodPost, order.ID)
	}
	tx := cmp.Or(guard.Of(r).Tx, ctx.Value(txKey{}).(pgx.Tx))
	_, err := tx.Exec(ctx, "INSERT INTO orders (order_id) VALUES ($1)", order.ID)
	check(err)
	switch {
	case readRejection(r, "throw") != 0:
		return readRejection(r, "throw")
	case readRejection(r, "respond") != 0:
		w.WriteHeader(readRejection(r, "respond"))
	case order.Redirect != 0:
		http.Redirect(w, r, "/thanks", order.Redirect)
	default:
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusCreated)
		check(json.NewEncoder(w).Encode(order))
	}
	return 0
}

func newMux() http.Handler {
	mux := http.NewServeMux()
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if failure := purchase(w, r); failure != 0 {
			http.Error(w, "later", failure)
		}
	})
	for path, options := range routes {
		mux.Handle(path, limit(g.Middleware(shop.ReadToken, options...)(handler)))
	}
	return guard.StoreResponses(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if recover() != nil {
				w.WriteHeader(http.StatusInternalServerError)
			}
		}()
		failure, err := transact(r, func(r *http.Request) error {
			mux.ServeHTTP(w, r)
			return nil
		})
		if check(err); failure != 0 {
			http.Error(w, "not saved", failure)
		}
	}))
}

func newGin(record ...gin.HandlerFunc) http.Handler {
	router := gin.New()
	router.Use(gin.Recovery(), guardgin.StoreResponses).Use(record...).Use(func(c *gin.Context) {
		failure, err := transact(c.Request, func(r *http.Request) error {
			c.Request = r
			c.Next()
			return nil
		})
		if err != nil {
			_ = c.Error(err)
		} else if failure != 0 {
			c.String(failure, "not saved")
		}
	})
	for path, options := range routes {
		scope := func(c *gin.Context) string { return shop.ReadToken(c.Request) }
		router.POST(path, func(c *gin.Context) {
			if status := readRejection(c.Request, "limit"); status != 0 {
				c.AbortWithStatus(status)
			}
		}, guardgin.Middleware(g, scope, options...), func(c *gin.Context) {
			if failure := purchase(c.Writer, c.Request); failure != 0 {
				_ = c.AbortWithError(failure, shop.Interrupted(failure))
			}
		})
	}
	return router
}

func newEcho4() http.Handler {
	e := echo4.New()
	e.Use(guardecho.StoreResponses, middleware4.Recover(), middleware4.Gzip())
	e.Use(func(next echo4.HandlerFunc) echo4.HandlerFunc {
		return func(c echo4.Context) error {
			failure, err := transact(c.Request(), func(r *http.Request) error {
				c.SetRequest(r)
				return next(c)
			})
			if failure != 0 {
				return c.String(failure, "not saved")
			}
			return err
		}
	})
	for path, options := range routes {
		scope := func(c echo4.Context) string { return shop.ReadToken(c.Request()) }
		e.POST(path, func(c echo4.Context) error {
			if failure := purchase(c.Response(), c.Request()); failure != 0 {
				return echo4.NewHTTPError(failure, "later")
			}
			return nil
		}, echo4.WrapMiddleware(limit), guardecho.Middleware(g, scope, options...))
	}
	return e
}

func newEcho5() http.Handler {
	e := echo5.New()
	e.Use(guardecho5.StoreResponses, middleware5.Recover(), middleware5.Gzip())
	e.Use(func(next echo5.HandlerFunc) echo5.HandlerFunc {
		return func(c *echo5.Context) error {
			failure, err := transact(c.Request(), func(r *http.Request) error {
				c.SetRequest(r)
				return next(c)
			})
			if failure != 0 {
				return c.String(failure, "not saved")
			}
			return err
		}
	})
	for path, options := range routes {
		scope := func(c *echo5.Context) string { return shop.ReadToken(c.Request()) }
		e.POST(path, func(c *echo5.Context) error {
			if failure := purchase(c.Response(), c.Request()); failure != 0 {
				return echo5.NewHTTPError(failure, "later")
			}
			return nil
		}, echo5.WrapMiddleware(limit), guardecho5.Middleware(g, scope, options...))
	}
	return e
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
