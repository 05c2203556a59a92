// Package reconciliation closes each day: it takes the statements of the providers, compares
// them with what payonce knows, and says what differs.
package reconciliation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/statements"
)

// Books are those of one database.
type Books struct {
	// DB is a connection or a pool, of the schema's owner or a member of payonce_app.
	DB interface {
		Begin(ctx context.Context) (pgx.Tx, error)
		Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	}
	// Prefix is what the numbers of this deployment begin with, where several programs
	// share a merchant account.
	Prefix string
	// Terms are the fees that were agreed.
	Terms Terms
}

// batchLines is how many lines are stored by one statement.
const batchLines = 5000

// Import reads a file, stores its lines and compares them, all or nothing. day is the
// one that the file has in full; zero: whatever it has. A file that is imported again
// changes nothing.
func (b *Books) Import(ctx context.Context, file io.ReaderAt, size int64, day time.Time) (statements.Statement, error) {
	tx, err := b.begin(ctx)
	if err != nil {
		return statements.Statement{}, err
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()
	lines := newLines(b)
	storing, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	batches, stored := make(chan *lineBatch, 1), make(chan error, 1)
	go func() {
		err := storeAll(storing, tx, batches)
		stop(err)
		stored <- err
	}()
	send := func(batch *lineBatch) error {
		select {
		case batches <- batch:
			return nil
		case <-storing.Done():
			return context.Cause(storing)
		}
	}
	statement, err := statements.Read(file, size, func(e statements.Entry) error {
		if err := lines.add(e); err != nil || len(lines.batch.ids) < batchLines {
			return err
		}
		return send(lines.next())
	})
	if err == nil {
		err = send(lines.next())
	}
	close(batches)
	if errStore := <-stored; errStore != nil {
		err = errStore
	}
	if err != nil {
		return statement, err
	}
	return statement, end(ctx, tx, statement.Provider, statement.Funds, lines.days(), day)
}

func storeAll(ctx context.Context, tx pgx.Tx, batches <-chan *lineBatch) error {
	for batch := range batches {
		if err := batch.store(ctx, tx); err != nil {
			return err
		}
	}
	return nil
}

// begin opens the transaction of an import. One runs at a time, so that two servers
// that read the same day do not wait for each other's lines one by one.
func (b *Books) begin(ctx context.Context) (pgx.Tx, error) {
	tx, err := b.DB.Begin(ctx)
	if err != nil {
		return nil, fmt.Errorf("open a transaction for the statement: %w", err)
	}
	// A role's limits are made for requests.
	for _, sql := range []string{
		"SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
		`SELECT pg_catalog.set_config(s.name, '0', true)
   FROM pg_catalog.pg_settings AS s
  WHERE s.name IN ('statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout', 'transaction_timeout')`,
		"SELECT pg_catalog.pg_advisory_xact_lock(7215500982130664)",
	} {
		if _, err := tx.Exec(ctx, sql); err != nil {
			return nil, errors.Join(fmt.Errorf("prepare the import of a statement: %w", err), tx.Rollback(context.WithoutCancel(ctx)))
		}
	}
	return tx, nil
}

// end compares and commits.
func end(ctx context.Context, tx pgx.Tx, provider string, funds bool, days []time.Time, whole time.Time) error {
	if !whole.IsZero() && !slices.ContainsFunc(days, whole.Equal) {
		days = append(days, whole)
	}
	const sql = `SELECT payments.statement_end(p_provider => $1::text, p_funds => $2::boolean, p_days => $3::date[],
       p_whole => $4::boolean, p_zone => $5::text)`
	_, err := tx.Exec(ctx, sql, provider, funds, days, !whole.IsZero(), providers.Describe(provider).Zone.String())
	if err == nil {
		err = tx.Commit(ctx)
	}
	if err != nil {
		return fmt.Errorf("compare the statement: %w", err)
	}
	return nil
}
