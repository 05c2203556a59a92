package integration

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/guard"
)

// forEachJoin runs a test with each kind of pool. Each pool has only one connection.
func forEachJoin(t *testing.T, test func(*fixture, guard.Option)) {
	for _, kind := range listPools() {
		run(t, kind, func(f *fixture) { test(f, f.openLayer(kind, appURL, 1).join) })
	}
}

func execute(ctx context.Context, claim *guard.Claim, statement string, args ...any) (err error) {
	if claim.SQL != nil {
		_, err = claim.SQL.ExecContext(ctx, statement, args...)
	} else {
		_, err = claim.Tx.Exec(ctx, statement, args...)
	}
	return err
}

func TestWriteOutsideTheTransactionIsNotRepeated(t *testing.T) {
	forEachJoin(t, func(f *fixture, join guard.Option) {
		f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
			_, err := f.db.ExecContext(r.Context(), insertOrder, f.key)
			f.check(err)
			w.WriteHeader(http.StatusInternalServerError)
		}, join), 1, "500", "409 outcome_unknown")
	})
}

func TestFullPoolIsBusy(t *testing.T) {
	forEachJoin(t, func(f *fixture, join guard.Option) {
		inner := f.wrap(func(w http.ResponseWriter, r *http.Request) {
			f.insert(r.Context())
			w.WriteHeader(http.StatusCreated)
		}, join, guard.Lease(time.Second))
		outer := f.wrap(func(w http.ResponseWriter, _ *http.Request) {
			f.guard.SetClaimTimeout(time.Millisecond)
			defer f.guard.SetClaimTimeout(time.Minute)
			if got := f.send(inner, f.key); got != "503 server_busy" {
				f.t.Errorf("got %q while the only connection is in use", got)
			}
			w.WriteHeader(http.StatusNoContent)
		}, join)
		if got := f.send(outer, "other "+f.key); got != "204" {
			f.t.Fatal(got)
		}
		f.expect(inner, 1, "201", "201 replay")
	})
}

// endings are the ways in which a handler can end its transaction.
var endings = map[string]func(context.Context, *guard.Claim) error{
	"COMMIT":           func(ctx context.Context, c *guard.Claim) error { return execute(ctx, c, "COMMIT") },
	"ROLLBACK":         func(ctx context.Context, c *guard.Claim) error { return execute(ctx, c, "ROLLBACK") },
	"failed statement": func(ctx context.Context, c *guard.Claim) error { return execute(ctx, c, "SELECT 1/0") },
	"Rollback": func(ctx context.Context, c *guard.Claim) error {
		if c.SQL != nil {
			return c.SQL.Rollback()
		}
		return c.Tx.Rollback(ctx)
	},
}

func TestEndedTransactionIsNoSuccess(t *testing.T) {
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			forEachJoin(t, func(f *fixture, join guard.Option) {
				handler := f.wrap(func(w http.ResponseWriter, r *http.Request) {
					f.insert(r.Context())
					_ = end(r.Context(), guard.Of(r))
					w.WriteHeader(http.StatusCreated)
				}, join, guard.Optional())
				if got := f.send(handler, ""); got != "500 internal_error" {
					f.t.Errorf("got %q without a key", got)
				}
				f.expect(handler, 0, "500 internal_error", "500 internal_error")
			})
		})
	}
}

func TestLateWriteFails(t *testing.T) {
	forEachJoin(t, func(f *fixture, join guard.Option) {
		var claim *guard.Claim
		f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
			claim = guard.Of(r)
			w.WriteHeader(http.StatusCreated)
		}, join), 0, "201")
		err := execute(f.t.Context(), claim, insertOrder, f.key)
		if !errors.Is(err, sql.ErrTxDone) && !errors.Is(err, pgx.ErrTxClosed) {
			f.t.Errorf("a late write returned %v", err)
		}
		if claim.SQL != nil {
			if err := claim.SQL.QueryRowContext(f.t.Context(), insertOrder, f.key).Scan(); !errors.Is(err, sql.ErrTxDone) {
				f.t.Errorf("a late query returned %v", err)
			}
			return
		}
		rows, _ := claim.Tx.Query(f.t.Context(), "SELECT 1")
		_, err = pgx.CollectRows(rows, pgx.RowTo[int])
		for _, err := range []error{err, claim.Tx.QueryRow(f.t.Context(), "SELECT 1").Scan(), claim.Tx.SendBatch(f.t.Context(), &pgx.Batch{}).Close()} {
			if !errors.Is(err, pgx.ErrTxClosed) {
				f.t.Errorf("a late query returned %v", err)
			}
		}
	})
}

func TestUnreadResultDoesNotKeepTheConnection(t *testing.T) {
	f := newFixture(t)
	f.db.SetMaxOpenConns(1)
	f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
		f.insert(r.Context())
		guard.Of(r).SQL.QueryRowContext(r.Context(), "SELECT generate_series(1, 3)")
		w.WriteHeader(http.StatusCreated)
	}, guard.JoinDB(f.db)), 1, "201", "201 replay")
}

func TestSilence(t *testing.T) {
	silent := func(f *fixture, options ...guard.Option) http.Handler {
		return f.wrap(func(_ http.ResponseWriter, r *http.Request) { f.insert(r.Context()) }, options...)
	}
	run(t, "joined", func(f *fixture) {
		f.expect(silent(f, guard.JoinDB(f.db)), 0, "500 internal_error", "500 internal_error")
	})
	run(t, "allowed", func(f *fixture) { f.expect(silent(f, guard.JoinDB(f.db), guard.AllowEmpty()), 1, "200", "200 replay") })
	run(t, "as released", func(f *fixture) { f.expect(silent(f, guard.Transaction()), 1, "200", "200 replay") })
}

func TestClassify(t *testing.T) {
	for name, c := range map[string]struct {
		classify func(guard.Response) guard.Result
		retry    string
		orders   int
	}{
		"nothing":  {func(guard.Response) guard.Result { return "" }, "200 replay", 1},
		"unknown":  {func(guard.Response) guard.Result { return guard.Unknown }, "409 outcome_unknown", 0},
		"misspelt": {func(guard.Response) guard.Result { return "ok" }, "409 outcome_unknown", 0},
		"panic":    {func(guard.Response) guard.Result { panic("bug") }, "409 outcome_unknown", 0},
	} {
		run(t, name, func(f *fixture) {
			f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
				f.insert(r.Context())
				w.WriteHeader(http.StatusOK)
			}, guard.JoinDB(f.db), guard.Classify(c.classify)), c.orders, "200", c.retry)
		})
	}
}

func TestKeyFunction(t *testing.T) {
	route := func(f *fixture, find func(*http.Request, []byte) string) http.Handler {
		return f.wrap(func(w http.ResponseWriter, r *http.Request) {
			if r.PostFormValue("request_no") == guard.Of(r).Key {
				w.WriteHeader(http.StatusCreated)
			}
		}, guard.Key(find))
	}
	run(t, "form", func(f *fixture) {
		f.expect(route(f, func(r *http.Request, _ []byte) string { return r.PostFormValue("request_no") }), 0, "201", "201 replay")
	})
	for key, want := range map[string]string{"": "400 idempotency_key_missing", "a\x00": "400 idempotency_key_invalid"} {
		run(t, want, func(f *fixture) { f.expect(route(f, func(*http.Request, []byte) string { return key }), 0, want) })
	}
}
