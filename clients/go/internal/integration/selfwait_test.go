package integration

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgorm"
)

const selfWaitMessage = "waits for a lock of its own request"

// listOutsideCalls returns several ways to run a statement outside the route's transaction. Each key of the calls map
// starts with the word "pgx" or "GORM". Look that word up in the layers map to get the database layer that the route
// must use for that call.
func listOutsideCalls(f *fixture) (calls map[string]func(context.Context, string) error, layers map[string]layer) {
	pool := f.openPool("2")
	store, joined := guard.WrapPool(pool), newPgxLayer(pool)
	orm := f.openLayer("GORM", appURL, 2)
	exec := func(ctx context.Context, text string) func(pgx.Tx) error {
		return func(tx pgx.Tx) error { _, err := tx.Exec(ctx, text); return err }
	}
	calls = map[string]func(context.Context, string) error{
		"pgx row": func(ctx context.Context, text string) error {
			return store.QueryRow(guard.Outside(ctx), text).Scan(new(int))
		},
		"pgx transaction": func(ctx context.Context, text string) error {
			return pgx.BeginFunc(guard.Outside(ctx), store, exec(ctx, text))
		},
		"pgx Once": func(ctx context.Context, text string) error {
			_, err := f.guard.Once(ctx, "jobs", newName(), time.Hour, exec(ctx, text))
			return err
		},
		"pgx Run": func(ctx context.Context, text string) error {
			_, _, err := guard.Run(ctx, f.guard, "jobs", newName(), nil, func(ctx context.Context, claim *guard.Claim) (any, error) {
				return nil, exec(ctx, text)(claim.Tx)
			}, joined.join)
			return err
		},
		"GORM row": func(ctx context.Context, text string) error { return orm.run(guardgorm.Outside(ctx))(text, new(int)) },
		"GORM transaction without the context": func(_ context.Context, text string) error {
			return orm.transact(context.Background(), func(run runner) error { return run(text) })
		},
	}
	return calls, map[string]layer{"pgx": joined, "GORM": orm}
}

func forEachOutsideCall(t *testing.T, test func(f *fixture, db layer, call func(context.Context, string) error)) {
	f := newFixture(t)
	f.guard.SetClaimTimeout(time.Minute)
	calls, layers := listOutsideCalls(f)
	for name, call := range calls {
		kind, _, _ := strings.Cut(name, " ")
		if kind == "GORM" && slices.Contains(listPools(), "pq") { // Only pgx reveals a connection's process ID.
			continue
		}
		t.Run(name, func(t *testing.T) {
			own := *f
			own.t, own.key = t, newName()
			test(&own, layers[kind], call)
		})
	}
}

func TestStatementThatWaitsForItsOwnRequestIsCancelled(t *testing.T) {
	forEachOutsideCall(t, func(f *fixture, db layer, call func(context.Context, string) error) {
		ledger, log := f.addLedger("public", "1"), f.captureLog()
		f.expect(f.serve(func(ctx context.Context) error {
			read := "SELECT count(*) FROM " + ledger
			f.check(call(ctx, read))
			f.check(db.run(ctx)("LOCK " + ledger))
			f.expectError(call(ctx, read), "57014")
			return db.run(ctx)(f.writeOrder())
		}, db.join), 1, "201")
		f.expectLog(log, 1, selfWaitMessage)
	})
}

// The guard may cancel a statement only if it would wait forever for a lock. It must leave these two alone:
//   - The handler waits for a lock of an unrelated session.
//   - A background goroutine waits for the request's lock, which is released when the request ends.
func TestWaitThatWillEndIsNotCancelled(t *testing.T) {
	f := newFixture(t)
	pool, own, other, log := f.openPool("3"), f.addLedger("public", "1"), f.addLedger("public", "1"), f.captureLog()
	store, stranger, background := guard.WrapPool(pool), must(f.db.BeginTx(t.Context(), nil)), make(chan error, 1)
	must(stranger.ExecContext(t.Context(), "LOCK "+other))
	f.expect(f.serve(func(ctx context.Context) error {
		must(store.Exec(ctx, "LOCK "+own))
		go func() {
			_, err := store.Exec(guard.Outside(context.WithoutCancel(ctx)), "SELECT FROM "+own)
			background <- err
		}()
		go func() {
			f.await(1, "SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = $1::text::regclass", other)
			time.Sleep(1500 * time.Millisecond) // long enough for the guard to examine the wait
			_ = stranger.Rollback()
		}()
		_, err := store.Exec(guard.Outside(ctx), "SELECT FROM "+other)
		return err
	}, guard.JoinPool(pool)), 0, "201")
	f.check(<-background)
	f.expectLog(log, 0, selfWaitMessage)
}

func TestWaitForItselfThroughAStrangerIsCancelled(t *testing.T) {
	f := newFixture(t)
	pool, own, other, strangerEnded := f.openPool("2"), f.addLedger("public", "1"), f.addLedger("public", "1"), make(chan error, 1)
	store, stranger := guard.WrapPool(pool), must(f.db.BeginTx(t.Context(), nil))
	defer func() { _ = stranger.Rollback() }()
	must(stranger.ExecContext(t.Context(), "LOCK "+other))
	f.expect(f.serve(func(ctx context.Context) error {
		must(store.Exec(ctx, "LOCK "+own))
		go func() { _, err := stranger.ExecContext(t.Context(), "LOCK "+own); strangerEnded <- err }()
		_, err := store.Exec(guard.Outside(ctx), "SELECT FROM "+other)
		return err
	}, guard.JoinPool(pool)), 0, "500")
	f.check(<-strangerEnded)
}
