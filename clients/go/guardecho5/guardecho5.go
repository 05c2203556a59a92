// Package guardecho5 runs Echo 5 handlers once per idempotency key. In this example, charge is the handler, userID
// returns the caller's scope, and g is a *guard.Guard:
//
//	e.Use(guardecho5.StoreResponses)
//	e.POST("/charges", charge, authenticate, guardecho5.Middleware(g, userID))
package guardecho5

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/labstack/echo/v5"

	"github.com/payonce/payonce/clients/go/guard"
)

// StoreResponses is guard.StoreResponses as Echo middleware. Register it before any middleware that commits.
// If middleware inside it returns an error after a success, the key is in doubt.
func StoreResponses(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c *echo.Context) error {
		response, request := c.Response(), c.Request()
		return guard.StoreAfter(response, request, func(w http.ResponseWriter, r *http.Request) error {
			if r != request { // Otherwise the guard skips this method.
				defer c.SetResponse(response)
				c.SetRequest(r)
				c.SetResponse(echo.NewResponse(w, c.Logger()))
			}
			return next(c)
		})
	}
}

// Middleware runs a handler once per key. Put it after authentication and authorization: scope
// identifies the caller, and a request with the scope "" is rejected. The handler gets its claim
// from guard.Of(c.Request()). Invalid options panic.
//
// If the handler returns an error without writing a response, Middleware calls Echo's HTTPErrorHandler itself, so that
// it can store the error response. It then returns nil, so middleware earlier in the chain does not see the error.
func Middleware(g *guard.Guard, scope func(*echo.Context) string, options ...guard.Option) echo.MiddlewareFunc {
	if scope == nil {
		panic("payonce: scope is required: it keeps one caller's responses from another")
	}
	route := g.Route(options...)
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c *echo.Context) error {
			response, request := c.Response(), c.Request()
			attempt, proceed := route.Begin(response, request, func() string { return scope(c) })
			if attempt == nil {
				if proceed {
					return next(c)
				}
				return nil
			}
			defer func() {
				attempt.End()
				if watcher := attempt.Watch(); watcher != nil { // The success is not sent yet, so it is not committed.
					held := echo.NewResponse(watcher, c.Logger())
					held.Status, held.Size = attempt.Response().Status, int64(len(attempt.Response().Body))
					c.SetResponse(held)
				}
			}()
			defer c.SetResponse(response)
			defer c.SetRequest(request)
			watch := &repeatWatch{Handler: c.Logger().Handler()}
			inner := echo.NewResponse(attempt, slog.New(watch))
			c.SetResponse(inner)
			err := attempt.Run(func(r *http.Request) error {
				c.SetRequest(r)
				return next(c)
			})
			// Echo drops a second status, with which middleware after the guard may report a failed commit.
			if watch.isRepeated || inner.Committed && inner.Status > attempt.Response().Status {
				attempt.WriteHeader(http.StatusInternalServerError)
			}
			if err != nil && attempt.Response().Status == 0 {
				c.Echo().HTTPErrorHandler(c, err)
				if attempt.Response().Status == 0 {
					attempt.WriteHeader(http.StatusInternalServerError)
				}
				return nil
			}
			return err
		}
	}
}

// repeatWatch handles the log of an echo.Response, which logs nothing but a second call of WriteHeader.
type repeatWatch struct {
	slog.Handler
	isRepeated bool
}

func (w *repeatWatch) Enabled(ctx context.Context, level slog.Level) bool {
	w.isRepeated = true
	return w.Handler.Enabled(ctx, level)
}
