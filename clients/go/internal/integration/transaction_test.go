package integration

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgorm"
)

func (f *fixture) order(status int, options ...guard.Option) http.Handler {
	return f.wrap(func(w http.ResponseWriter, r *http.Request) {
		f.insert(r.Context())
		w.WriteHeader(status)
	}, options...)
}

func TestKeyStaysLockedAfterARollback(t *testing.T) {
	for _, name := range []string{"ROLLBACK", "Rollback", "failed statement"} {
		t.Run(name, func(t *testing.T) {
			forEachJoin(t, func(f *fixture, join guard.Option) {
				duplicate := f.order(http.StatusCreated, guard.JoinDB(f.db))
				f.guard.Close() // Storing and replaying a decline must work without the guard's own pool.
				f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
					f.insert(r.Context())
					_ = endings[name](r.Context(), guard.Of(r))
					if got := f.send(duplicate, f.key); got != inProgress {
						f.t.Errorf("the duplicate got %q", got)
					}
					w.WriteHeader(http.StatusPaymentRequired)
				}, join), 0, "402", "402 replay")
			})
		})
	}
}

// nest inserts the order in a nested transaction, runs one more statement, and ends that transaction.
func (f *fixture) nest(ctx context.Context, statement string, commit bool) error {
	var inner guard.Claim
	if claim := guard.FromContext(ctx); claim.SQL != nil {
		inner.SQL = must(claim.SQL.BeginTx(ctx, nil))
	} else {
		inner.Tx = must(claim.Tx.Begin(ctx))
	}
	f.check(execute(ctx, &inner, insertOrder, f.key))
	_ = execute(ctx, &inner, statement)
	switch {
	case !commit:
		return endings["Rollback"](ctx, &inner)
	case inner.SQL != nil:
		return inner.SQL.Commit()
	}
	return inner.Tx.Commit(ctx)
}

// If a nested transaction is the first thing that a handler runs, the guard skips the SAVEPOINT statement, because
// there is no earlier work to keep. Commit and rollback must still work as if the savepoint existed.
func TestNestedTransactions(t *testing.T) {
	for name, c := range map[string]struct {
		statement string
		commit    bool
		orders    int
	}{
		"commit":                  {"SELECT 1", true, 4},
		"rollback":                {"SELECT 1", false, 2},
		"rollback after an error": {"SELECT 1/0", false, 2},
	} {
		t.Run(name, func(t *testing.T) {
			forEachJoin(t, func(f *fixture, join guard.Option) {
				f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
					for range 2 {
						f.check(f.nest(r.Context(), c.statement, c.commit))
						f.insert(r.Context())
					}
					w.WriteHeader(http.StatusCreated)
				}, join), c.orders, "201", "201 replay")
			})
		})
	}
	t.Run("commit after an error", func(t *testing.T) {
		forEachJoin(t, func(f *fixture, join guard.Option) {
			f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
				if f.nest(r.Context(), "SELECT 1/0", true) != nil {
					w.WriteHeader(http.StatusPaymentRequired)
				}
			}, join), 0, "402", "402 replay")
		})
	})
}

// The handler writes through the route's transaction while nested ones are open, and rolls the innermost one back.
func TestNestedRollbackThatUndoesAnotherWriteFailsTheRequest(t *testing.T) {
	for name, c := range map[string]struct {
		before, after int // how many nested transactions begin before the write, and after it
		orders        int
		response      string
	}{
		"beside one":     {1, 0, 0, "500 internal_error"},
		"beside two":     {2, 0, 0, "500 internal_error"},
		"before the one": {0, 1, 1, "201"},
		"between two":    {1, 1, 1, "201"},
	} {
		run(t, name, func(f *fixture) {
			log := f.captureLog()
			f.expect(f.serve(func(ctx context.Context) error {
				open := []pgx.Tx{guard.FromContext(ctx).Tx}
				begin := func(count int) {
					for range count {
						open = slices.Insert(open, 0, must(open[0].Begin(ctx)))
					}
				}
				begin(c.before)
				f.insert(ctx)
				begin(c.after)
				f.check(open[0].Rollback(ctx))
				for _, tx := range open[1:] {
					f.check(tx.Commit(ctx))
				}
				return nil
			}, guard.Transaction()), c.orders, c.response)
			f.expectLog(log, 1-c.orders, "also undid a write that ran beside it")
		})
	}
}

func TestLargeObjects(t *testing.T) {
	f := newFixture(t)
	var objects pgx.LargeObjects
	var id uint32
	f.expect(f.wrap(func(_ http.ResponseWriter, r *http.Request) {
		objects = guard.Of(r).Tx.LargeObjects()
		id = must(objects.Create(r.Context(), 0))
	}, guard.Transaction()), 0, "200")
	if err := objects.Unlink(t.Context(), id); !errors.Is(err, pgx.ErrTxClosed) {
		t.Errorf("a late call returned %v", err)
	}
	f.check(f.db.QueryRowContext(t.Context(), "SELECT lo_unlink($1)", id).Scan(new(int)))
}

func TestLateHoldFails(t *testing.T) {
	f := newFixture(t)
	var claim *guard.Claim
	f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
		claim = guard.Of(r)
		claim.Release()
		w.WriteHeader(http.StatusTooManyRequests)
	}, guard.JoinDB(f.db)), 0, "429")
	tx := must(f.db.BeginTx(t.Context(), nil))
	if err := claim.HoldSQL(t.Context(), tx); !errors.Is(err, guard.ErrLeaseLost) {
		t.Errorf("a late hold returned %v", err)
	}
	f.check(tx.Rollback())
}

func TestRollbackPerTest(t *testing.T) {
	const countOrders = "SELECT count(*) FROM orders WHERE order_id = $1"
	check := func(f *fixture, join guard.Option, count func(*int) error, rollback func() error) {
		for _, options := range [][]guard.Option{{join}, {join, guard.DurableClaim()}} {
			f.key = rand.Text()
			for status, summaries := range map[int][]string{201: {"201", "201 replay"}, 402: {"402", "402 replay"}, 500: {"500", "500"}} {
				for _, want := range summaries {
					if got := f.send(f.order(status, options...), f.key+summaries[0]); got != want {
						f.t.Errorf("got %q, want %q", got, want)
					}
				}
			}
			var orders, keys int
			f.check(count(&orders))
			f.check(f.admin.QueryRowContext(f.t.Context(), "SELECT count(*) FROM guard.idempotency_keys WHERE key ^@ $1", f.key).Scan(&keys))
			if orders != 1 || keys != 0 {
				f.t.Errorf("the test sees %d orders, and %d keys are committed", orders, keys)
			}
			f.expect(nil, 0)
		}
		f.check(rollback())
	}
	run(t, "pgx", func(f *fixture) {
		ctx := f.t.Context()
		conn := must(pgx.Connect(ctx, appURL))
		defer func() { _ = conn.Close(ctx) }()
		tx := must(conn.Begin(ctx))
		check(f, guard.Join(tx), func(n *int) error { return tx.QueryRow(ctx, countOrders, f.key).Scan(n) }, func() error { return tx.Rollback(ctx) })
	})
	run(t, "sql", func(f *fixture) {
		tx := must(f.db.BeginTx(f.t.Context(), nil))
		check(f, guard.Join(tx), func(n *int) error { return tx.QueryRowContext(f.t.Context(), countOrders, f.key).Scan(n) }, tx.Rollback)
	})
	for name, prepare := range map[string]bool{"GORM": false, "GORM prepared": true} {
		run(t, name, func(f *fixture) {
			tx := must(gorm.Open(postgres.New(postgres.Config{Conn: f.db}), &gorm.Config{PrepareStmt: prepare})).Begin()
			check(f, guardgorm.Join(tx), func(n *int) error { return tx.Raw(countOrders, f.key).Scan(n).Error }, func() error { return tx.Rollback().Error })
		})
	}
}

func TestRotatedPassword(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	config, role := must(pgxpool.ParseConfig(appURL)), rand.Text()
	must(f.admin.ExecContext(ctx, `CREATE ROLE "`+role+`" LOGIN IN ROLE `+appRole))
	config.ConnConfig.User = role
	f.useGuard(must(guard.NewWithConfig(ctx, config, "guard")))
	defer f.guard.Close()

	var password atomic.Value
	config.BeforeConnect = func(_ context.Context, settings *pgx.ConnConfig) error {
		settings.Password = password.Load().(string)
		return nil
	}
	pool := must(pgxpool.NewWithConfig(ctx, config))
	defer pool.Close()
	handler := f.order(http.StatusCreated, guard.JoinPool(pool), guard.DurableClaim())
	for _, next := range []string{"first", "second"} {
		password.Store(next)
		must(f.admin.ExecContext(ctx, `ALTER ROLE "`+role+`" PASSWORD '`+next+`'`))
		must(f.admin.ExecContext(ctx, "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = $1", role))
		f.key = rand.Text()
		f.expect(handler, 1, "201", "201 replay")
	}
}
