package integration

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/labstack/echo/v4"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardecho"
	"github.com/payonce/payonce/clients/go/guardgin"
)

// markers put a handler inside the marker of each framework.
var markers = map[string]func(http.Handler) http.Handler{
	"net/http": guard.StoreResponses,
	"nested":   func(next http.Handler) http.Handler { return guard.StoreResponses(guard.StoreResponses(next)) },
	"Gin": func(next http.Handler) http.Handler {
		router := gin.New()
		router.POST("/", guardgin.StoreResponses, gin.WrapH(next))
		return router
	},
	"Echo": func(next http.Handler) http.Handler {
		e := echo.New()
		e.POST("/", echo.WrapHandler(next), guardecho.StoreResponses)
		return e
	},
}

// sendAs serves one request, whose context is that of its client.
func (f *fixture) sendAs(client context.Context, handler http.Handler) {
	request := httptest.NewRequestWithContext(client, http.MethodPost, "/", strings.NewReader("request_no="+f.key))
	request.Header.Set("Idempotency-Key", f.key)
	handler.ServeHTTP(httptest.NewRecorder(), request)
}

// commitOrder is middleware whose transaction database/sql rolls back if the request's context ends.
func (f *fixture) commitOrder(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tx := must(f.db.BeginTx(r.Context(), &sql.TxOptions{}))
		next.ServeHTTP(w, r)
		_, err := tx.ExecContext(r.Context(), insertOrder, f.key)
		if errors.Join(err, tx.Commit()) != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
}

func TestDisconnectCancelsNothingOnceAKeyIsClaimed(t *testing.T) {
	for name, mark := range markers {
		run(t, name, func(f *fixture) {
			client, leave := context.WithCancel(f.t.Context())
			handler := f.guard.Middleware(alice)(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				leave()
				f.expect(f.serve(f.refuse), 0, inProgress) // This also gives a cancellation time to spread.
				w.WriteHeader(http.StatusCreated)
			}))
			limited := http.TimeoutHandler(f.commitOrder(handler), time.Hour, "")
			var inner context.Context
			f.sendAs(client, mark(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				inner = r.Context()
				limited.ServeHTTP(w, r)
			})))
			f.expect(f.serve(f.refuse), 1, "201 replay")
			<-inner.Done() // The context still ends with the request.
		})
	}
}

func TestDisconnectCancelsARequestWithoutAClaim(t *testing.T) {
	gone := errors.New("the client has left")
	for name, mark := range markers {
		run(t, name, func(f *fixture) {
			f.expect(f.wrap(f.charge), 1, "201")
			for _, first := range []http.Handler{http.NotFoundHandler(), f.guardCharge()} { // unguarded, and a replay
				client, leave := context.WithCancelCause(f.t.Context())
				f.sendAs(client, mark(follow(first, func(_ http.ResponseWriter, r *http.Request) {
					leave(gone)
					if <-r.Context().Done(); !errors.Is(context.Cause(r.Context()), gone) {
						f.t.Errorf("the cause is %v", context.Cause(r.Context()))
					}
				})))
			}
		})
	}
}

func TestDisconnectEndsAWaitInsideTheMarker(t *testing.T) {
	f := newFixture(t)
	f.expect(f.serve(func(context.Context) error {
		client, leave := context.WithCancel(t.Context())
		defer time.AfterFunc(100*time.Millisecond, leave).Stop()
		f.sendAs(client, f.serve(f.refuse, guard.Wait(time.Hour)))
		return nil
	}), 0, "201")
}

func TestDeadlineAppliesAfterADisconnect(t *testing.T) {
	f := newFixture(t)
	client, leave := context.WithTimeout(t.Context(), time.Second)
	defer leave()
	handler := f.guard.Middleware(alice)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		leave()
		f.charge(w, r)
	}))
	f.sendAs(client, guard.StoreResponses(follow(handler, func(_ http.ResponseWriter, r *http.Request) {
		if <-r.Context().Done(); !errors.Is(r.Context().Err(), context.DeadlineExceeded) {
			t.Errorf("the context ended with %v", r.Context().Err())
		}
	})))
}
