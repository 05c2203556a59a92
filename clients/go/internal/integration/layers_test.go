package integration

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgorm"
)

// wrappedConnector hides pgx from the guard, as a tracing wrapper does.
type wrappedConnector struct{ driver.Connector }

func (c wrappedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return struct {
		driver.Conn
		driver.ExecerContext
		driver.QueryerContext
	}{conn, conn.(driver.ExecerContext), conn.(driver.QueryerContext)}, nil
}

// runner runs a statement. If `into` is given, it scans the result row into those values.
type runner func(text string, into ...any) error

// layer is one data access library under test, such as pgx or GORM. join is the option that makes a route run its
// transaction on that library's pool.
type layer struct {
	join guard.Option
	// run executes statements directly in the route's transaction. transact executes them in a nested transaction.
	run      func(ctx context.Context) runner
	transact func(ctx context.Context, work func(runner) error) error
}

// listPools lists the kinds of pool to test. The conformance suite runs these tests a second time with the lib/pq
// driver added through `go test -overlay`. In that run, only lib/pq is tested.
func listPools() []string {
	if slices.Contains(sql.Drivers(), "postgres") {
		return []string{"pq"}
	}
	return []string{"pgx", "sql", "wrapped driver"}
}

// forEachLayer runs a test with each data layer. The test calls open with a pool size, followed by the names and values
// of any connection settings.
func forEachLayer(t *testing.T, test func(f *fixture, open func(size int, settings ...string) layer)) {
	for _, kind := range append(listPools(), "GORM") {
		run(t, kind, func(f *fixture) {
			test(f, func(size int, settings ...string) layer { return f.openLayer(kind, addSettings(settings...), size) })
		})
	}
}

func addSettings(settings ...string) string {
	address := must(url.Parse(appURL))
	query := address.Query()
	for pair := range slices.Chunk(settings, 2) {
		if pair[0] == "user" {
			address.User = url.UserPassword(pair[1], pair[1])
		} else {
			query.Set(pair[0], pair[1])
		}
	}
	address.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	return address.String()
}

func (f *fixture) openLayer(kind, address string, size int) layer {
	if kind == "pgx" {
		config := must(pgxpool.ParseConfig(address))
		config.MaxConns = int32(size)
		pool := must(pgxpool.NewWithConfig(f.t.Context(), config))
		f.t.Cleanup(pool.Close)
		return newPgxLayer(pool)
	}
	var db *sql.DB
	switch {
	case kind == "wrapped driver":
		db = sql.OpenDB(wrappedConnector{stdlib.GetConnector(*must(pgx.ParseConfig(address)))})
	case slices.Contains(sql.Drivers(), "postgres"):
		db = must(sql.Open("postgres", address))
	default:
		db = must(sql.Open("pgx", address))
	}
	f.t.Cleanup(func() { _ = db.Close() })
	if db.SetMaxOpenConns(size); kind == "GORM" {
		return newGormLayer(must(gorm.Open(postgres.New(postgres.Config{Conn: db}))))
	}
	return newSQLLayer(db)
}

func newPgxLayer(pool *pgxpool.Pool) layer {
	bind := func(ctx context.Context, tx pgx.Tx) runner {
		return func(text string, into ...any) error {
			if into != nil {
				return tx.QueryRow(ctx, text).Scan(into...)
			}
			_, err := tx.Exec(ctx, text)
			return err
		}
	}
	return layer{
		join: guard.JoinPool(pool),
		run:  func(ctx context.Context) runner { return bind(ctx, guard.FromContext(ctx).Tx) },
		transact: func(ctx context.Context, work func(runner) error) error {
			return pgx.BeginFunc(ctx, guard.FromContext(ctx).Tx, func(tx pgx.Tx) error { return work(bind(ctx, tx)) })
		},
	}
}

func newSQLLayer(db *sql.DB) layer {
	bind := func(ctx context.Context, tx *guard.SQLTx) runner {
		return func(text string, into ...any) error {
			if into != nil {
				return tx.QueryRowContext(ctx, text).Scan(into...)
			}
			_, err := tx.ExecContext(ctx, text)
			return err
		}
	}
	return layer{
		join: guard.JoinDB(db),
		run:  func(ctx context.Context) runner { return bind(ctx, guard.FromContext(ctx).SQL) },
		transact: func(ctx context.Context, work func(runner) error) error {
			tx, err := guard.FromContext(ctx).SQL.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			if err = work(bind(ctx, tx)); err != nil {
				return errors.Join(err, tx.Rollback())
			}
			return tx.Commit()
		},
	}
}

func newGormLayer(db *gorm.DB) layer {
	bind := func(tx *gorm.DB) runner {
		return func(text string, into ...any) error {
			if into != nil {
				return tx.Raw(text).Row().Scan(into...)
			}
			return tx.Exec(text).Error
		}
	}
	return layer{
		join: guardgorm.Join(db),
		run:  func(ctx context.Context) runner { return bind(db.WithContext(ctx)) },
		transact: func(ctx context.Context, work func(runner) error) error {
			return db.WithContext(ctx).Transaction(func(tx *gorm.DB) error { return work(bind(tx)) })
		},
	}
}

// serve returns a guarded route for a handler. It responds with 201 if the handler returns nil, 402 for errDeclined,
// and 500 for any other error.
func (f *fixture) serve(handler func(context.Context) error, options ...guard.Option) http.Handler {
	return f.wrap(func(w http.ResponseWriter, r *http.Request) {
		switch err := handler(r.Context()); {
		case err == nil:
			w.WriteHeader(http.StatusCreated)
		case errors.Is(err, errDeclined):
			w.WriteHeader(http.StatusPaymentRequired)
		default:
			f.t.Log(err)
			w.WriteHeader(http.StatusInternalServerError)
		}
	}, options...)
}

// writeOrder is the statement that inserts the fixture's order.
func (f *fixture) writeOrder() string { return "INSERT INTO orders VALUES ('" + f.key + "')" }

func (f *fixture) administer(text string, args ...any) {
	f.t.Helper()
	_, err := f.admin.ExecContext(f.t.Context(), text, args...)
	f.check(err)
}

func (f *fixture) read(query string, args ...any) (number int) {
	f.t.Helper()
	f.check(f.admin.QueryRowContext(context.WithoutCancel(f.t.Context()), query, args...).Scan(&number))
	return number
}

func (f *fixture) await(want int, query string, args ...any) {
	f.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); f.read(query, args...) != want; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Errorf("%s never became %d", query, want)
			return
		}
	}
}

// sendAside sends a request with a new key in the background, and writes the summary of its response to the results
// channel.
func (f *fixture) sendAside(handler http.Handler, results chan<- string) {
	sender := *f
	go func() { results <- sender.send(handler, newName()) }()
}
