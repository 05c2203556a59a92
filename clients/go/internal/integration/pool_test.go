package integration

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgin"
	"github.com/payonce/payonce/clients/go/guardtest"
)

func (f *fixture) openPool(size string) *pgxpool.Pool {
	pool := must(pgxpool.New(f.t.Context(), addSettings("pool_max_conns", size)))
	f.t.Cleanup(pool.Close)
	return pool
}

// The pool has only one connection, and the route's transaction holds it. Any call that did not join that transaction
// would therefore wait forever.
func TestWrappedPoolJoinsTheTransaction(t *testing.T) {
	f := newFixture(t)
	pool := f.openPool("1")
	store := guard.WrapPool(pool)
	write := func(ctx context.Context) error {
		var batch pgx.Batch
		batch.Queue(insertOrder, f.key)
		must(store.Exec(ctx, insertOrder, f.key))
		must(store.CopyFrom(ctx, pgx.Identifier{"orders"}, []string{"order_id"}, pgx.CopyFromRows([][]any{{f.key}})))
		must(pgx.CollectRows(must(store.Query(ctx, insertOrder+" RETURNING 1", f.key)), pgx.RowTo[int]))
		return errors.Join(store.SendBatch(ctx, &batch).Close(), store.QueryRow(ctx, insertOrder+" RETURNING 1", f.key).Scan(new(int)),
			pgx.BeginFunc(ctx, store, func(tx pgx.Tx) error { _, err := tx.Exec(ctx, insertOrder, f.key); return err }))
	}
	decline := func(ctx context.Context) error { return errors.Join(write(ctx), errDeclined) }
	f.expect(f.serve(write, guard.JoinPool(pool)), 6, "201", "201 replay")
	f.key = newName()
	f.expect(f.serve(decline, guard.JoinPool(pool)), 0, "402")
	for _, other := range []guard.Option{guard.JoinPool(f.openPool("1")), guard.Recovers()} {
		f.key = newName()
		f.expect(f.serve(decline, other), 6, "402")
	}

	conn := must(pgx.Connect(t.Context(), appURL))
	defer func() { _ = conn.Close(t.Context()) }()
	f.key = newName()
	f.expect(f.serve(write, guard.Join(must(conn.Begin(t.Context())))), 0, "201", "201 replay")
}

func TestUnusedTransactionIsLoggedOnce(t *testing.T) {
	f := newFixture(t)
	log, unused := f.captureLog(), f.serve(func(context.Context) error { return nil }, guard.JoinDB(f.db))
	for orders, handler := range []http.Handler{unused, f.order(http.StatusCreated, guard.JoinDB(f.db)), unused} {
		f.key = newName()
		f.expect(handler, orders%2, "201")
	}
	f.expectLog(log, 1, "succeeded without using the route's transaction")
}

func TestUnendedTransactionIsLogged(t *testing.T) {
	f := newFixture(t)
	log := f.captureLog()
	f.expect(f.serve(func(ctx context.Context) error {
		_, err := must(guard.FromContext(ctx).SQL.BeginTx(ctx, nil)).ExecContext(ctx, insertOrder, f.key)
		return err
	}, guard.JoinDB(f.db)), 1, "201")
	f.expectLog(log, 1, "neither committed nor rolled back")
}

func TestWriteThatAnotherRollbackDiscardsFailsTheRequest(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		db, log := open(1), f.captureLog()
		expect := func(summary string, beside func(context.Context) error) {
			f.key = newName()
			f.expect(f.serve(func(ctx context.Context) error {
				f.expectError(db.transact(ctx, func(run runner) error {
					f.check(errors.Join(run(f.writeOrder()), beside(ctx)))
					return errDeclined
				}), errDeclined.Error())
				return nil
			}, db.join), 0, summary)
		}
		expect("201", func(ctx context.Context) error { return db.run(ctx)("SELECT FROM orders WHERE false FOR UPDATE") })
		expect("500 internal_error", func(ctx context.Context) error { return db.run(ctx)(f.writeOrder()) })
		expect("500 internal_error", func(ctx context.Context) error {
			return db.transact(ctx, func(run runner) error { return run(f.writeOrder()) })
		})
		f.expectLog(log, 2, "also undid a write")
	})
}

func TestTransactionMayWaitForAGoroutine(t *testing.T) {
	f := newFixture(t)
	db, log := f.openLayer("GORM", appURL, 1), f.captureLog()
	f.expect(f.serve(func(ctx context.Context) error {
		return db.transact(ctx, func(runner) error {
			result := make(chan error)
			limited, cancel := context.WithTimeout(ctx, 4*time.Second)
			defer cancel()
			go func() { result <- errors.Join(db.run(limited)(f.writeOrder()), db.run(ctx)(f.writeOrder())) }()
			return <-result
		})
	}, db.join), 2, "201")
	f.expectLog(log, 1, "stopped waiting")
}

func TestStandInReportsAnEmptyScope(t *testing.T) {
	f := newFixture(t)
	guardtest.StandIn(t)
	log := f.captureLog()
	f.expect(f.guard.Middleware(func(*http.Request) string { return guard.Scope("", "alice") })(http.NotFoundHandler()), 0, "404", "404")
	f.expectLog(log, 1, "the real guard would reject this request")
}

func TestReplayIsNotWrappedAgain(t *testing.T) {
	f, router := newFixture(t), gin.New()
	f.guard.SetClaimTimeout(time.Minute)
	router.Use(guardgin.StoreResponses, guardgin.Record, func(c *gin.Context) {
		c.Next()
		c.JSON(http.StatusOK, gin.H{"data": c.GetString("data")})
	})
	router.POST("/", guardgin.Middleware(f.guard, func(*gin.Context) string { return "alice" }), func(c *gin.Context) { c.Set("data", "paid") })
	for _, key := range []string{f.key, f.key, ""} {
		request, response := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil), httptest.NewRecorder()
		request.Header.Set("Idempotency-Key", key)
		router.ServeHTTP(response, request)
		if body := response.Body.String(); key != "" && body != `{"data":"paid"}` || key == "" && (response.Code != 400 || strings.Contains(body, `"data"`)) {
			t.Errorf("got %d %s", response.Code, body)
		}
	}
}
