// Package reconciliation compares the providers' statements with what payonce knows.
package reconciliation

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/statements"
)

// Books reconciles the statements of one set of provider accounts.
type Books struct {
	// DB is a connection or a pool. For imports, its database role must be a member of payonce_app. For reports and
	// Undo, the role must own the schema.
	DB interface {
		Begin(ctx context.Context) (pgx.Tx, error)
		Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
		Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
		QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	}
	// Account is the name of a merchant that has its own provider credentials in the merchants file. If Account is
	// empty, imports use the credentials in the environment variables, and reports cover all merchants.
	Account string
	// Providers are the account's configured adapters.
	Providers []psp.Provider
	// Prefix starts each of our merchant references. If several programs share a provider account, it identifies
	// our lines in the statements.
	Prefix string
	Terms  Terms
	// Seen, if set, is what a page showed. A change is rejected if that is outdated.
	Seen *Seen
}

// writeTimeout bounds each database call of an import that runs in a server. It is long because a call may have to
// wait for another import of a million lines.
const writeTimeout = 30 * time.Minute

// write runs the given function in a transaction that holds the import lock, so that one change to the
// statements runs at a time.
func (b *Books) write(ctx context.Context, do func(context.Context, pgx.Tx) error) error {
	return pgx.BeginFunc(ctx, b.DB, func(tx pgx.Tx) error {
		ctx := postgres.WithCallTimeout(ctx, writeTimeout)
		// Override the role's timeouts, which are meant for API requests.
		_, err := tx.Exec(ctx, `
SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
SELECT pg_catalog.set_config(s.name, '0', true)
  FROM pg_catalog.pg_settings AS s
 WHERE s.name IN ('statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout', 'transaction_timeout')`)
		if err == nil {
			_, err = tx.Exec(ctx, "SELECT pg_catalog.pg_advisory_xact_lock(7215500982130664)")
		}
		if err != nil {
			return fmt.Errorf("lock the statements: %w", err)
		}
		if err := b.Seen.check(ctx, &Books{DB: tx, Account: b.Account}); err != nil {
			return err
		}
		return explainSignedOff(do(ctx, tx))
	})
}

// readSnapshot calls the given function with Books whose queries all see the same database snapshot.
func (b *Books) readSnapshot(ctx context.Context, read func(*Books) error) error {
	return pgx.BeginFunc(ctx, b.DB, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY"); err != nil {
			return fmt.Errorf("read the statements: %w", err)
		}
		return read(&Books{DB: tx, Account: b.Account})
	})
}

// forEachHeld is forEach for a reader that may stall. It must be the last query of readSnapshot, whose snapshot it ends
// before it yields a row: PostgreSQL keeps the result in a cursor. The transaction that follows has no snapshot, and
// only keeps a connection pooler on this session.
func forEachHeld[T any](ctx context.Context, b *Books, each func(T) error, sql string, args ...any) error {
	defer func() { _, _ = b.DB.Exec(context.WithoutCancel(ctx), "ROLLBACK AND CHAIN; CLOSE ALL") }()
	_, err := b.DB.Exec(ctx, "DECLARE held NO SCROLL CURSOR WITH HOLD FOR "+sql, args...)
	if err == nil {
		_, err = b.DB.Exec(ctx,
			"COMMIT; BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = 0")
	}
	if err != nil {
		return fmt.Errorf("read the statements: %w", err)
	}
	for {
		var rows []T
		if err := forEach(ctx, b, appendTo(&rows), "FETCH 1000 FROM held"); err != nil || len(rows) == 0 {
			return err
		}
		for _, row := range rows {
			if err := each(row); err != nil {
				return err
			}
		}
	}
}

// forEach streams the rows of a query, whose columns are named after the fields of T. The query holds its snapshot
// meanwhile, so the given function must not wait for a reader.
func forEach[T any](ctx context.Context, b *Books, each func(T) error, sql string, args ...any) error {
	rows, err := b.DB.Query(ctx, sql, args...)
	if err != nil {
		return fmt.Errorf("read the statements: %w", err)
	}
	defer rows.Close()
	for rows.Next() {
		row, err := pgx.RowToStructByName[T](rows)
		if err == nil {
			err = each(row)
		}
		if err != nil {
			return err
		}
	}
	if err := rows.Err(); err != nil {
		return fmt.Errorf("read the statements: %w", err)
	}
	return nil
}

func appendTo[T any](list *[]T) func(T) error {
	return func(row T) error {
		*list = append(*list, row)
		return nil
	}
}

// scope holds the SQL arguments that select a period at all providers, each in its own time zone.
type scope struct {
	First     time.Time `sql:"p_first,date"`
	Last      time.Time `sql:"p_last,date"`
	Account   string    `sql:"p_account,text,null"`
	Providers []string  `sql:"p_providers,text[]"`
	Zones     []string  `sql:"p_zones,text[]"`
}

func (b *Books) scope(period statements.Period) scope {
	s := scope{First: period.First, Last: period.Last, Account: b.Account}
	for _, d := range providers.All() {
		s.Providers, s.Zones = append(s.Providers, d.Name), append(s.Zones, d.Zone.String())
	}
	return s
}

// today returns the current date in the provider's time zone.
func today(provider string) time.Time {
	return statements.DayOf(clock.Now().In(providers.Describe(provider).Zone))
}
