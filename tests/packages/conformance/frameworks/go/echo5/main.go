// Command echo5 is the tutorial app with Echo 5 and pgx.
package main

import (
	"fmt"
	"net/http"
	"time"

	"github.com/labstack/echo/v5"
	"github.com/labstack/echo/v5/middleware"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardecho5"
	"github.com/payonce/payonce/tests/packages/conformance/frameworks/go/shop"
)

type server struct{ shop.Store }

func main() {
	pool := shop.NewPool()
	s, join, short := server{shop.Store{Pool: pool, Guard: shop.NewGuard()}}, guard.JoinPool(pool), guard.Lease(time.Second)
	guarded := func(options ...guard.Option) echo.MiddlewareFunc {
		return guardecho5.Middleware(s.Guard, func(c *echo.Context) string { return fmt.Sprint(c.Get("user")) }, options...)
	}
	e := echo.New()
	e.HTTPErrorHandler = func(c *echo.Context, err error) { _ = c.JSON(shop.DescribeError(c.Request(), err)) }
	e.Use(middleware.Recover(), guardecho5.StoreResponses, middleware.Gzip())
	e.POST("/purchases", s.purchase, s.logIn, guarded(join))
	e.POST("/purchases/short-lease", s.purchase, s.logIn, guarded(join, short))
	e.POST("/purchases/waiting", s.purchase, s.logIn, guarded(join, guard.Wait(time.Minute)))
	e.POST("/purchases/unguarded", s.purchase, s.logIn)
	e.POST("/enveloped", s.purchase, s.logIn, guarded(shop.Enveloped(join)...))
	e.POST("/held", s.purchaseHeld, s.logIn, guarded(short))
	e.POST("/webhooks", s.deliver)
	shop.Serve(e)
}

func (s server) logIn(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c *echo.Context) error {
		user, refusal, err := s.LogIn(c.Request())
		if err != nil {
			return err
		}
		if refusal != 0 {
			return c.NoContent(refusal)
		}
		c.Set("user", user)
		return next(c)
	}
}

func (s server) purchase(c *echo.Context) error {
	var order shop.Order
	if err := c.Bind(&order); err != nil {
		return err
	}
	id, err := s.Purchase(c.Request().Context(), c.Get("user").(int64), order)
	if err != nil {
		return err
	}
	return c.JSON(shop.DescribePurchase(c.Request(), id))
}

func (s server) purchaseHeld(c *echo.Context) error {
	var order shop.Order
	if err := c.Bind(&order); err != nil {
		return err
	}
	if err := s.PurchaseHeld(c.Request().Context(), c.Get("user").(int64), order); err != nil {
		return err
	}
	return c.NoContent(http.StatusCreated)
}

func (s server) deliver(c *echo.Context) error {
	var event shop.Event
	if err := c.Bind(&event); err != nil {
		return err
	}
	if err := s.Deliver(c.Request().Context(), event); err != nil {
		return err
	}
	return c.NoContent(http.StatusNoContent)
}
