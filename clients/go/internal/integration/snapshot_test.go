package integration

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/payonce/payonce/clients/go/guard"
)

const isolation = "default_transaction_isolation"

// addLedger creates a table in the given schema, with one row that holds the amount. It returns the table's name.
func (f *fixture) addLedger(schema string, amount string) string {
	name := newName()
	f.administer(`CREATE TABLE "` + schema + `".` + name + " AS SELECT " + amount + ` AS amount; GRANT ALL ON "` + schema + `".` + name + " TO PUBLIC")
	return name
}

// Four requests each lock the ledger and then withdraw the whole balance. Only one may succeed. If the guard took their
// snapshots before they got the lock, all four would see the full balance.
func TestLockComesBeforeTheSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		level             string
		first             []string
		nests, hasTenants bool
	}{
		"default level":      {level: "repeatable read"},
		"nested transaction": {level: "repeatable read", nests: true},
		"savepoint":          {level: "repeatable read", first: []string{"SET LOCAL lock_timeout = 0"}, nests: true},
		"tenant":             {level: "repeatable read", hasTenants: true},
		"level of the handler": {
			level: "read committed", first: []string{"SET LOCAL lock_timeout = 0", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
				db, schema := open(4, isolation, c.level, "search_path", `"$user",PUBLIC`), "public"
				options := []guard.Option{db.join}
				if c.hasTenants {
					schema = f.addTenant()
					options = append(options, guard.TenantSchema(func(*http.Request) string { return schema }))
				}
				ledger := f.addLedger(schema, "100")
				withdraw := func(run runner) error {
					var balance int
					var level string
					f.check(run("-- name: Lock :exec\n/* ledger */ lock TABLE " + ledger + " IN SHARE ROW EXCLUSIVE MODE"))
					f.check(run("SELECT sum(amount), current_setting('transaction_isolation') FROM "+ledger, &balance, &level))
					f.check(run("SELECT FROM public.orders"))
					if level != "repeatable read" || balance < 100 {
						return errDeclined
					}
					return run("INSERT INTO " + ledger + " VALUES (-100)")
				}
				handler := f.serve(func(ctx context.Context) error {
					for _, text := range c.first {
						f.check(db.run(ctx)(text))
					}
					if c.nests {
						return db.transact(ctx, withdraw)
					}
					return withdraw(db.run(ctx))
				}, options...)

				table, results := `"`+schema+`".`+ledger, make(chan string, 4)
				blocker := must(f.admin.BeginTx(f.t.Context(), nil))
				must(blocker.ExecContext(f.t.Context(), "LOCK "+table))
				for range 4 {
					f.sendAside(handler, results)
				}
				f.await(4, "SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = $1::text::regclass", table)
				f.check(blocker.Rollback())
				got := slices.Sorted(slices.Values([]string{<-results, <-results, <-results, <-results}))
				if balance := f.read("SELECT sum(amount) FROM " + table); balance != 0 || !slices.Equal(got, []string{"201", "402", "402", "402"}) {
					f.t.Errorf("got %v and the balance %d", got, balance)
				}
			})
		})
	}
}

// Eight requests start at REPEATABLE READ, and then update the same row one after another. All must succeed. A request
// whose snapshot is older than the previous request's commit would get a serialization failure, so the guard must not
// take the snapshot before the handler's UPDATE.
//
// The test runs two rounds of eight requests. The very first request sends BEGIN together with its claim, learns the
// isolation level, and rolls back to begin again at the UPDATE. The guard remembers the need for this delay
// (beginsLate), so all later requests send no BEGIN until the UPDATE. The test thus covers both cases.
func TestEightBuyersPayOnce(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		db, stock := open(8, isolation, "repeatable read"), f.addLedger("public", "16")
		paying, paid, results := make(chan bool), make(chan bool), make(chan string)
		handler := f.serve(func(ctx context.Context) error {
			paying <- true
			<-paid
			return db.run(ctx)("UPDATE " + stock + " SET amount = amount - 1")
		}, db.join)
		for range 2 {
			for range 8 {
				f.sendAside(handler, results)
				<-paying
			}
			for range 8 {
				paid <- true
				if got := <-results; got != "201" {
					f.t.Errorf("a buyer who has paid got %q", got)
				}
			}
		}
		if left := f.read("SELECT amount FROM " + stock); left != 0 {
			f.t.Errorf("%d items are left", left)
		}
	})
}

func TestProviderMayOutlastTheIdleTimeout(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		f.t.Parallel()
		db := open(1, "idle_in_transaction_session_timeout", "2s")
		f.expect(f.serve(func(ctx context.Context) error {
			time.Sleep(2500 * time.Millisecond)
			return db.run(ctx)(f.writeOrder())
		}, db.join), 1, "201", "201 replay")
	})
}

func TestHandlerRunsAtTheTopLevel(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		db := open(1)
		write := func(run runner) error {
			var isTopLevel bool
			f.check(run(f.writeOrder()+" RETURNING xmin = pg_current_xact_id()::xid", &isTopLevel))
			if !isTopLevel {
				f.t.Error("the row belongs to a subtransaction")
			}
			return run("SELECT pg_export_snapshot()", new(string))
		}
		f.expect(f.serve(func(ctx context.Context) error {
			_ = db.transact(ctx, func(run runner) error { return cmp.Or(write(run), errDeclined) })
			return errors.Join(db.transact(ctx, write), write(db.run(ctx)))
		}, db.join), 2, "201")
	})
}

// A COMMIT from the handler must always fail. The guard ensures this by running a statement, the seal, in the
// handler's transaction. The test tries to commit when the seal is most likely to be missing: for example, while it is
// postponed because the handler has only sent SET, or after a rollback has undone it.
func TestNoStatementEscapesTheSeal(t *testing.T) {
	for name, prelude := range map[string]func(context.Context, layer){
		"first statement": func(context.Context, layer) {},
		"after SET":       func(ctx context.Context, db layer) { _ = db.run(ctx)("SET LOCAL lock_timeout = 0") },
		"after ROLLBACK":  func(ctx context.Context, db layer) { _ = db.run(ctx)("ROLLBACK") },
		"after a nested rollback": func(ctx context.Context, db layer) {
			_ = db.transact(ctx, func(run runner) error { return run("SELECT 1/0") })
		},
		"after a savepoint": func(ctx context.Context, db layer) {
			_ = db.run(ctx)("SET LOCAL lock_timeout = 0")
			_ = db.transact(ctx, func(run runner) error { return run("SELECT 1/0") })
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
				for _, level := range []string{"read committed", "serializable"} {
					db := open(1, isolation, level)
					f.expect(f.serve(func(ctx context.Context) error {
						prelude(ctx, db)
						f.expectError(db.run(ctx)("SET LOCAL lock_timeout = 0; "+f.writeOrder()+"; COMMIT"), "only payonce may commit")
						return nil
					}, db.join), 0, "500 internal_error", "500 internal_error")
				}
			})
		})
	}
}

// The guard does not see statements that run on a raw connection or through a prepared statement. Their writes must
// still stay in the transaction.
func TestUnseenWritesStayInTheTransaction(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		db := open(1, isolation, "repeatable read")
		var declines atomic.Bool
		handler := f.serve(func(ctx context.Context) error {
			var write func() error
			if claim := guard.FromContext(ctx); claim.Tx != nil {
				inner := must(claim.Tx.Begin(ctx))
				conn := inner.Conn()
				write = func() error { _, err := conn.Exec(ctx, f.writeOrder()); return err }
				f.check(errors.Join(write(), inner.Rollback(ctx)))
			} else {
				inner := must(claim.SQL.BeginTx(ctx, nil))
				prepared := must(inner.PrepareContext(ctx, f.writeOrder()))
				write = func() error { _, err := prepared.ExecContext(ctx); return err }
				f.check(errors.Join(write(), inner.Rollback()))
			}
			f.check(errors.Join(write(), db.run(ctx)("SET LOCAL lock_timeout = 0")))
			if declines.Load() {
				return errDeclined
			}
			return nil
		}, db.join)
		f.expect(handler, 1, "201")
		f.key = newName()
		declines.Store(true)
		f.expect(handler, 0, "402")
	})
}
