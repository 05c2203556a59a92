// Command echo4 is the tutorial app with Echo 4 and database/sql. DRIVER=postgres replaces pgx with lib/pq.
package main

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	_ "github.com/lib/pq"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardecho"
	"github.com/payonce/payonce/tests/packages/conformance/frameworks/go/shop"
)

type server struct {
	db    *sql.DB
	guard *guard.Guard
}

func main() {
	db, err := sql.Open(cmp.Or(os.Getenv("DRIVER"), "pgx"), shop.ReadDatabaseURL())
	if err != nil {
		log.Fatal(err)
	}
	db.SetMaxOpenConns(int(shop.ReadPoolSize())) // the default has no limit, so a burst of logins would exceed max_connections
	s, join, short := server{db, shop.NewGuard()}, guard.JoinDB(db), guard.Lease(time.Second)
	guarded := func(options ...guard.Option) echo.MiddlewareFunc {
		return guardecho.Middleware(s.guard, func(c echo.Context) string { return fmt.Sprint(c.Get("user")) }, options...)
	}
	e := echo.New()
	e.HTTPErrorHandler = func(err error, c echo.Context) { _ = c.JSON(shop.DescribeError(c.Request(), err)) }
	e.Use(middleware.Recover(), guardecho.StoreResponses, middleware.Gzip())
	e.POST("/purchases", purchase, s.logIn, guarded(join))
	e.POST("/purchases/short-lease", purchase, s.logIn, guarded(join, short))
	e.POST("/purchases/waiting", purchase, s.logIn, guarded(join, guard.Wait(time.Minute)))
	e.POST("/purchases/unguarded", func(c echo.Context) error {
		tx, err := db.BeginTx(c.Request().Context(), nil)
		if err != nil {
			return err
		}
		return purchaseIn(c, tx)
	}, s.logIn)
	e.POST("/enveloped", purchase, s.logIn, guarded(shop.Enveloped(join)...))
	e.POST("/held", s.purchaseHeld, s.logIn, guarded(short))
	e.POST("/webhooks", s.deliver)

	// checkRoundTrips uses the next three routes to count the guard's round trips with database/sql.
	const insertOrder = "INSERT INTO orders (order_id) VALUES ($1)"
	respond := func(c echo.Context, err error) error {
		if err != nil {
			return err
		}
		return c.NoContent(http.StatusNoContent)
	}
	e.POST("/capture", func(c echo.Context) error { return respond(c, nil) }, guarded())
	e.POST("/own-transaction", func(c echo.Context) error {
		ctx := c.Request().Context()
		return respond(c, s.transact(ctx, func(tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, insertOrder, c.Request().Header.Get("Idempotency-Key"))
			return err
		}))
	})
	e.POST("/one-transaction", func(c echo.Context) error {
		claim := guard.Of(c.Request())
		_, err := claim.SQL.ExecContext(c.Request().Context(), insertOrder, claim.Key)
		return respond(c, err)
	}, guarded(join))
	shop.Serve(e)
}

func (s server) logIn(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		var user int64
		var active bool
		err := s.db.QueryRowContext(c.Request().Context(), "SELECT id, active FROM users WHERE token = $1", shop.ReadToken(c.Request())).Scan(&user, &active)
		switch {
		case errors.Is(err, sql.ErrNoRows):
			return c.NoContent(http.StatusUnauthorized)
		case err != nil:
			return err
		case !active:
			return c.NoContent(http.StatusForbidden)
		}
		c.Set("user", user)
		return next(c)
	}
}

// transaction is a *guard.SQLTx or a *sql.Tx.
type transaction interface {
	guard.SQLTransaction
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	Rollback() error
}

func purchase(c echo.Context) error { return purchaseIn(c, guard.Of(c.Request()).SQL) }

func purchaseIn(c echo.Context, tx transaction) error {
	defer func() { _ = tx.Rollback() }()
	var order shop.Order
	if err := c.Bind(&order); err != nil {
		return err
	}
	ctx := c.Request().Context()
	var id int64
	if err := tx.QueryRowContext(ctx, "INSERT INTO purchases (user_id, order_id) VALUES ($1, $2) RETURNING id", c.Get("user"), order.ID).Scan(&id); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, "UPDATE users SET balance = balance - $1 WHERE id = $2", shop.Price, c.Get("user")); err != nil {
		return err
	}
	if err := shop.Charge(ctx, order); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return err
	}
	if order.Then == "commit_throw" {
		return shop.ErrUnexpected
	}
	return c.JSON(shop.DescribePurchase(c.Request(), id))
}

func (s server) transact(ctx context.Context, work func(*sql.Tx) error) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	if err := work(tx); err != nil {
		return err
	}
	return tx.Commit()
}

func (s server) purchaseHeld(c echo.Context) error {
	var order shop.Order
	if err := c.Bind(&order); err != nil {
		return err
	}
	ctx := c.Request().Context()
	if err := shop.Charge(ctx, order); err != nil {
		return err
	}
	err := s.transact(ctx, func(tx *sql.Tx) error {
		if err := guard.FromContext(ctx).HoldSQL(ctx, tx); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "INSERT INTO purchases (user_id, order_id) VALUES ($1, $2)", c.Get("user"), order.ID)
		return err
	})
	if err != nil {
		return err
	}
	return c.NoContent(http.StatusCreated)
}

func (s server) deliver(c echo.Context) error {
	var event shop.Event
	if err := c.Bind(&event); err != nil {
		return err
	}
	ctx := c.Request().Context()
	err := s.transact(ctx, func(tx *sql.Tx) error {
		first, err := s.guard.OnceInSQL(ctx, tx, "webhook", event.ID, time.Hour)
		if first {
			_, err = tx.ExecContext(ctx, "INSERT INTO deliveries (event_id) VALUES ($1)", event.ID)
		}
		if event.Then == "throw" {
			return shop.ErrUnexpected
		}
		return err
	})
	if err != nil {
		return err
	}
	return c.NoContent(http.StatusNoContent)
}
