package integration

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgorm"
	"github.com/payonce/payonce/clients/go/guardtest"
	"github.com/payonce/payonce/clients/go/internal/late"
)

// orderStore is a data layer that joins the transaction of its context.
type orderStore struct {
	join         guard.Option
	create, find func(ctx context.Context, id string) error
}

func (f *fixture) openWrappedStore() orderStore {
	config := must(pgxpool.ParseConfig(appURL))
	config.MaxConns = cmp.Or(int32(f.db.Stats().MaxOpenConnections), config.MaxConns) // as large as GORM's pool
	base := must(pgxpool.NewWithConfig(f.t.Context(), config))
	f.t.Cleanup(base.Close)
	pool := guard.WrapPool(base)
	return orderStore{
		join: guard.JoinPool(base),
		create: func(ctx context.Context, id string) error {
			_, err := pool.Exec(ctx, insertOrder, id)
			return err
		},
		find: func(ctx context.Context, id string) error {
			return pool.QueryRow(ctx, "SELECT 1 FROM orders WHERE order_id = $1", id).Scan(new(int))
		},
	}
}

func (f *fixture) openGormStore(join func(*gorm.DB) guard.Option, prepares bool) orderStore {
	db := must(gorm.Open(postgres.New(postgres.Config{Conn: f.db}), &gorm.Config{PrepareStmt: prepares}))
	return orderStore{
		join:   join(db),
		create: func(ctx context.Context, id string) error { return db.WithContext(ctx).Create(&order{id}).Error },
		find: func(ctx context.Context, id string) error {
			return db.WithContext(ctx).Take(&order{}, "order_id = ?", id).Error
		},
	}
}

func forEachStore(t *testing.T, test func(*fixture, orderStore)) {
	run(t, "WrapPool", func(f *fixture) { test(f, f.openWrappedStore()) })
	run(t, "Join", func(f *fixture) { test(f, f.openGormStore(guardgorm.Join, false)) })
	run(t, "JoinAll", func(f *fixture) { test(f, f.openGormStore(guardgorm.JoinAll, false)) })
	run(t, "prepared", func(f *fixture) { test(f, f.openGormStore(guardgorm.Join, true)) })
}

// confirmOrders performs work that creates an order, and reads it in a goroutine, which then records a mail. The work
// returns up to a millisecond after starting the goroutine, so that queries come before, during and after the commit.
func (f *fixture) confirmOrders(store orderStore, count int, perform func(work func(context.Context) error)) {
	for i := range count {
		f.key = newName()
		id, ended := f.key, make(chan error, 1)
		perform(func(ctx context.Context) error {
			f.check(store.create(ctx, id))
			go func() {
				ctx := context.WithoutCancel(ctx)
				ended <- errors.Join(store.find(ctx, id), store.create(ctx, "mail "+id))
			}()
			time.Sleep(time.Duration(i%5) * 250 * time.Microsecond)
			return nil
		})
		f.check(<-ended)
		if rows := f.read("SELECT count(*) FROM orders WHERE order_id IN ($1, 'mail ' || $1)", id); rows != 2 {
			f.t.Fatalf("request %d left %d rows, want an order and a mail", i, rows)
		}
	}
}

func TestBackgroundQueriesFindTheNewOrder(t *testing.T) {
	forEachStore(t, func(f *fixture, store orderStore) {
		log := f.captureLog()
		request := func(work func(context.Context) error) { f.expect(f.serve(work, store.join), 1, "201") }
		job := func(work func(context.Context) error) {
			expectJob(f, "1 false", func(ctx context.Context, _ *guard.Claim) (int, error) {
				return 1, work(ctx)
			}, store.join)
		}
		f.confirmOrders(store, 100, request)
		f.confirmOrders(store, 10, job)
		f.confirmOrders(store, 10, func(work func(context.Context) error) {
			if got := f.send(f.serve(work, store.join, guard.Optional()), ""); got != "201" {
				f.t.Errorf("got %q without a key", got)
			}
		})
		guardtest.StandIn(f.t)
		f.confirmOrders(store, 10, request)
		f.confirmOrders(store, 10, job)
		f.expectLog(log, 0, "payonce")
	})
}

func TestBackgroundQueriesAfterARollback(t *testing.T) {
	forEachStore(t, func(f *fixture, store orderStore) {
		for name, end := range map[string]func(*guard.Claim) error{
			"decline": func(*guard.Claim) error { return errDeclined },
			"panic":   func(*guard.Claim) error { panic(http.ErrAbortHandler) },
			"failed commit": func(claim *guard.Claim) error {
				_ = execute(f.t.Context(), claim, "SELECT 1 / 0")
				return nil
			},
		} {
			for _, key := range []string{newName(), ""} {
				f.key = newName()
				contexts, log := make(chan context.Context, 1), f.captureLog()
				f.send(f.serve(func(ctx context.Context) error {
					contexts <- context.WithoutCancel(ctx)
					f.check(store.create(ctx, f.key))
					return end(guard.FromContext(ctx))
				}, store.join, guard.Optional()), key)
				ctx, want := <-contexts, pgx.ErrNoRows
				err := store.find(ctx, f.key)
				if guard.FromContext(ctx).SQL != nil {
					want = sql.ErrTxDone
					f.expectLog(log, 1, "ended without a commit")
				}
				if !errors.Is(err, want) {
					f.t.Errorf("after a %s with the key %q: got %v, want %v", name, key, err, want)
				}
			}
		}
	})
}

func TestLateStatementOfATenantFails(t *testing.T) {
	f := newFixture(t)
	store, tenant := f.openGormStore(guardgorm.Join, false), f.addTenant()
	var ended context.Context
	f.expect(f.serve(func(ctx context.Context) error {
		ended = context.WithoutCancel(ctx)
		return store.create(ctx, f.key)
	}, store.join, guard.TenantSchema(func(*http.Request) string { return tenant })), 0, "201")
	if err := store.create(ended, f.key); !errors.Is(err, sql.ErrTxDone) {
		t.Errorf("got %v, want %v", err, sql.ErrTxDone)
	}
	f.expect(nil, 0)
}

const selectOrder = "SELECT order_id FROM orders WHERE order_id = $1"

// openers run a query for an order, and leave its rows open until read is called.
var openers = map[string]func(context.Context, *guard.SQLTx, string) (read func() error){
	"Query": func(ctx context.Context, tx *guard.SQLTx, id string) func() error {
		rows := must(tx.QueryContext(ctx, selectOrder, id))
		return func() error {
			defer func() { _ = rows.Close() }()
			if !rows.Next() {
				return cmp.Or(rows.Err(), sql.ErrNoRows)
			}
			return rows.Scan(new(string))
		}
	},
	"QueryRow": func(ctx context.Context, tx *guard.SQLTx, id string) func() error {
		row := tx.QueryRowContext(ctx, selectOrder, id)
		return func() error { return row.Scan(new(string)) }
	},
}

func TestCommitWaitsForRowsThatAGoroutineReads(t *testing.T) {
	for name, open := range openers {
		run(t, name, func(f *fixture) {
			opened, ended := make(chan struct{}), make(chan error, 1)
			f.expect(f.serve(func(ctx context.Context) error {
				f.insert(ctx)
				go func() {
					read := open(ctx, guard.FromContext(ctx).SQL, f.key)
					close(opened)
					time.Sleep(50 * time.Millisecond)
					ended <- read()
				}()
				<-opened
				return nil
			}, guard.JoinDB(f.db)), 1, "201")
			f.check(<-ended)
		})
	}
}

// A shared loader reads first through its own request's transaction, and then through another's, from one call stack.
func TestCommitWaitsForRowsThatAnotherHandlerReads(t *testing.T) {
	f, other := newFixture(t), newFixture(t)
	work, opened, ended := make(chan context.Context), make(chan struct{}, 2), make(chan struct{})
	go func() {
		defer close(ended)
		other.expect(other.serve(func(ctx context.Context) error {
			other.insert(ctx)
			for i := range 2 {
				if i == 1 {
					ctx = <-work
				}
				rows := must(guard.FromContext(ctx).SQL.QueryContext(ctx, "SELECT generate_series(1, 3)"))
				opened <- struct{}{}
				time.Sleep(50 * time.Millisecond)
				count := 0
				for rows.Next() {
					count++
				}
				if err := errors.Join(rows.Err(), rows.Close()); err != nil || count != 3 { //nolint:sqlclosecheck // a loop
					t.Errorf("read %d got %d of 3 rows, and the error %v", i+1, count, err)
				}
			}
			return nil
		}, guard.JoinDB(other.db)), 1, "201")
	}()
	f.expect(f.serve(func(ctx context.Context) error {
		f.insert(ctx)
		<-opened
		work <- ctx
		<-opened
		return nil
	}, guard.JoinDB(f.db)), 1, "201")
	<-ended
}

func TestRowsThatTheCommitClosesReportAnError(t *testing.T) {
	for name, open := range openers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, opened := newFixture(t), make(chan func() error)
			var read func() error
			f.expect(f.serve(func(ctx context.Context) error {
				f.insert(ctx)
				go func() { opened <- open(ctx, guard.FromContext(ctx).SQL, f.key) }()
				read = <-opened
				return nil
			}, guard.JoinDB(f.db)), 1, "201")
			if err := read(); !errors.Is(err, context.Canceled) {
				t.Errorf("the slow reader got %v", err)
			}
		})
	}
}

func TestRowsThatTheHandlerHandsOnReportAnError(t *testing.T) {
	for name, open := range openers {
		run(t, name, func(f *fixture) {
			var read func() error
			f.expect(f.serve(func(ctx context.Context) error {
				f.insert(ctx)
				read = open(ctx, guard.FromContext(ctx).SQL, f.key)
				return nil
			}, guard.JoinDB(f.db)), 1, "201")
			if err := read(); !errors.Is(err, context.Canceled) {
				f.t.Errorf("the later reader got %v", err)
			}
		})
	}
}

func TestCommitDoesNotWaitForTheHandlersOwnRows(t *testing.T) {
	f := newFixture(t)
	log := f.captureLog()
	f.expect(f.serve(func(ctx context.Context) error {
		f.insert(ctx)
		_, err := guard.FromContext(ctx).SQL.QueryContext(ctx, "SELECT 1") //nolint:rowserrcheck,sqlclosecheck // left open
		return err
	}, guard.JoinDB(f.db)), 1, "201")
	f.expectLog(log, 0, "payonce")
}

// The second handler holds the only connection while it waits for the first one's background work.
func TestLateQueriesBehindAFullPoolAreLoggedOnce(t *testing.T) {
	const line = "a query of background work has not finished"
	usual := late.Patience
	late.Patience = time.Millisecond
	t.Cleanup(func() { late.Patience = usual })
	for name, open := range map[string]func(*fixture) orderStore{
		"WrapPool": (*fixture).openWrappedStore,
		"GORM":     func(f *fixture) orderStore { return f.openGormStore(guardgorm.Join, false) },
	} {
		run(t, name, func(f *fixture) {
			f.db.SetMaxOpenConns(1)
			store, log, first := open(f), f.captureLog(), f.key
			contexts, ended := make(chan context.Context, 1), make(chan error, 2)
			f.expect(f.serve(func(ctx context.Context) error {
				contexts <- context.WithoutCancel(ctx)
				return store.create(ctx, first)
			}, store.join), 1, "201")
			f.key = newName()
			f.expect(f.serve(func(ctx context.Context) error {
				background := <-contexts
				for range cap(ended) {
					go func() { ended <- store.find(background, first) }()
				}
				for deadline := time.Now().Add(time.Minute); log.count(line) == 0 && time.Now().Before(deadline); {
					time.Sleep(5 * time.Millisecond)
				}
				return store.create(ctx, f.key)
			}, store.join), 1, "201")
			f.check(errors.Join(<-ended, <-ended))
			f.expectLog(log, 1, line)
		})
	}
}

func TestHandlersContextEndsAfterTheAttempt(t *testing.T) {
	for name, status := range map[string]int{"success": http.StatusCreated, "decline": http.StatusPaymentRequired} {
		run(t, "a forgotten transaction after a "+name, func(f *fixture) {
			f.db.SetMaxOpenConns(1)
			f.send(f.wrap(func(w http.ResponseWriter, r *http.Request) {
				must(must(f.db.BeginTx(r.Context(), nil)).ExecContext(r.Context(), insertOrder, f.key))
				w.WriteHeader(status)
			}), f.key)
			ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
			defer cancel()
			if err := f.db.PingContext(ctx); err != nil {
				f.t.Fatalf("the transaction has kept the only connection: %v", err)
			}
			f.expect(nil, 0)
		})
	}
	run(t, "a route with a transaction", func(f *fixture) {
		contexts := make(chan context.Context, 1)
		f.expect(f.serve(func(ctx context.Context) error {
			contexts <- ctx
			f.insert(ctx)
			return nil
		}, guard.JoinDB(f.db)), 1, "201")
		select {
		case <-(<-contexts).Done():
		case <-time.After(time.Minute):
			f.t.Error("the context has outlived its request")
		}
	})
	run(t, "middleware commits after the client has left", func(f *fixture) {
		var tx *sql.Tx
		guarded := f.guard.Middleware(alice)
		handler := guard.StoreResponses(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, leave := context.WithCancel(r.Context())
			defer leave()
			guarded(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				leave()
				tx = must(f.db.BeginTx(r.Context(), nil))
				must(tx.ExecContext(r.Context(), insertOrder, f.key))
				w.WriteHeader(http.StatusCreated)
			})).ServeHTTP(w, r.WithContext(ctx))
			time.Sleep(50 * time.Millisecond) // A cancellation would roll back in the background.
			f.check(tx.Commit())
		}))
		f.expect(handler, 1, "201")
	})
}
