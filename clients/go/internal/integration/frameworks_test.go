package integration

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/labstack/echo/v4"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardecho"
	"github.com/payonce/payonce/clients/go/guardgin"
	"github.com/payonce/payonce/clients/go/guardgorm"
)

var errDeclined = errors.New("declined")

func TestEcho(t *testing.T) {
	decline := func(echo.Context) error { return echo.NewHTTPError(http.StatusPaymentRequired) }
	serve := func(f *fixture, guarded echo.MiddlewareFunc, then echo.HandlerFunc) *echo.Echo {
		e := echo.New()
		e.POST("/", func(c echo.Context) error {
			f.insert(c.Request().Context())
			return then(c)
		}, guarded)
		return e
	}
	adapt := func(f *fixture) echo.MiddlewareFunc {
		return guardecho.Middleware(f.guard, func(echo.Context) string { return "alice" }, guard.JoinDB(f.db))
	}
	run(t, "decline", func(f *fixture) { f.expect(serve(f, adapt(f), decline), 0, "402", "402 replay") })
	run(t, "silence", func(f *fixture) {
		f.expect(serve(f, adapt(f), func(echo.Context) error { return nil }), 0, "500 internal_error", "500 internal_error")
	})
	run(t, "error after a success", func(f *fixture) {
		handler := func(c echo.Context) error { return errors.Join(c.NoContent(http.StatusNoContent), errDeclined) }
		f.expect(serve(f, adapt(f), handler), 0, "500 internal_error", "500 internal_error")
	})
	run(t, "error rendered as 200", func(f *fixture) {
		e := serve(f, adapt(f), decline)
		e.HTTPErrorHandler = func(_ error, c echo.Context) { f.check(c.String(http.StatusOK, "sorry")) }
		f.expect(e, 0, "200", "200")
	})
	run(t, "WrapMiddleware", func(f *fixture) {
		wrapped := echo.WrapMiddleware(f.guard.Middleware(alice, guard.Transaction()))
		f.expect(serve(f, wrapped, decline), 0, "500 internal_error", "500 internal_error")
		f.expect(serve(f, wrapped, func(c echo.Context) error { return c.NoContent(http.StatusCreated) }), 1, "201", "201 replay")
	})
}

func TestGin(t *testing.T) {
	gin.SetMode(gin.ReleaseMode)
	render := func(status int) gin.HandlerFunc {
		return func(c *gin.Context) {
			if c.Next(); len(c.Errors) > 0 {
				c.String(status, "sorry")
			}
		}
	}
	decline := func(c *gin.Context) {
		c.Status(http.StatusCreated)
		_ = c.Error(errDeclined)
	}
	crash := func(c *gin.Context) {
		c.String(http.StatusCreated, "half")
		panic("bug")
	}
	type chain = []gin.HandlerFunc
	for name, c := range map[string]struct {
		before       chain
		then         gin.HandlerFunc
		first, retry string
	}{
		"recorded":              {chain{guardgin.Record, render(402)}, decline, "402", "402 replay"},
		"not recorded":          {chain{render(402)}, decline, "402", "402"},
		"error rendered as 200": {chain{guardgin.Record, render(200)}, decline, "200", "200"},
		"error not rendered":    {chain{guardgin.Record}, decline, "500", "500"},
		"silence":               {nil, func(*gin.Context) {}, "500 internal_error", "500 internal_error"},
		"outer recovery":        {chain{gin.RecoveryWithWriter(nil), guardgin.Record}, crash, "500", "500"},
		"inner recovery":        {chain{guardgin.Record, gin.RecoveryWithWriter(nil)}, crash, "500", "500"},
	} {
		run(t, name, func(f *fixture) {
			router := gin.New()
			router.Use(c.before...)
			guarded := guardgin.Middleware(f.guard, func(*gin.Context) string { return "alice" }, guard.JoinDB(f.db))
			router.POST("/", guarded, func(c *gin.Context) { f.insert(c) }, c.then)
			f.expect(router, 0, c.first, c.retry)
		})
	}
	run(t, "an adapter that leaves c.Writer alone", func(f *fixture) {
		router := gin.New()
		router.POST("/", func(c *gin.Context) {
			defer c.Abort()
			f.guard.Middleware(alice, guard.Transaction())(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				f.insert(r.Context())
				c.String(http.StatusCreated, "done")
			})).ServeHTTP(c.Writer, c.Request)
		})
		f.expect(router, 0, "disconnected", "disconnected")
	})
}

type order struct{ OrderID string }

func TestGORM(t *testing.T) {
	for name, c := range map[string]struct {
		config  gorm.Config
		session gorm.Session
	}{
		"default":                {},
		"prepared":               {config: gorm.Config{PrepareStmt: true}},
		"prepared session":       {session: gorm.Session{PrepareStmt: true}},
		"no default transaction": {config: gorm.Config{SkipDefaultTransaction: true}},
	} {
		run(t, name, func(f *fixture) {
			root, err := gorm.Open(postgres.New(postgres.Config{Conn: f.db}), &c.config)
			f.check(err)
			guardgorm.Join(root) // a second route joins the same database
			join, status := guardgorm.Join(root), http.StatusInternalServerError
			handler := f.wrap(func(w http.ResponseWriter, r *http.Request) {
				db := root.Session(&c.session).WithContext(r.Context())
				f.check(db.Create(&order{f.key}).Error)
				f.check(db.Exec("INSERT INTO orders VALUES (?)", f.key).Error)
				committed := db.Begin()
				f.check(committed.Create(&order{f.key}).Error)
				f.check(committed.Commit().Error)
				committed.Rollback()
				_ = db.Transaction(func(tx *gorm.DB) error { return errors.Join(tx.Create(&order{f.key}).Error, errDeclined) })
				first, err := guardgorm.OnceIn(db, f.guard, "jobs", f.key, time.Hour)
				if f.check(err); first {
					w.WriteHeader(status)
				}
			}, join)
			f.expect(handler, 0, "500", "500")
			status = http.StatusCreated
			f.expect(handler, 3, "201", "201 replay")
			if _, err := guardgorm.OnceIn(root, f.guard, "jobs", f.key, time.Hour); err == nil {
				f.t.Error("OnceIn ran outside a transaction")
			}
		})
	}
}
