package guard

import (
	"context"
	"database/sql"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

// readerTimeout is how long the end of a transaction waits for rows that another goroutine is reading.
const readerTimeout = 2 * time.Second

// These are private fields of database/sql. A Row does not tell whether its rows are open. And Rows can be given an
// error only through their context, whose cancellation may cost the connection.
var (
	rowsField, errNoRowsField   = findField[sql.Row, *sql.Rows]("rows")
	causeField, errNoCauseField = findField[sql.Rows, atomic.Pointer[error]]("contextDone")
)

func findField[Owner, Field any](name string) ([]int, error) {
	owner := reflect.TypeFor[Owner]()
	if field, ok := owner.FieldByName(name); ok && field.Type == reflect.TypeFor[Field]() {
		return field.Index, nil
	}
	return nil, fmt.Errorf("transactions with database/sql do not support this version of Go: %s has changed", owner)
}

func findRows(row *sql.Row) *sql.Rows {
	return (*sql.Rows)(reflect.ValueOf(row).Elem().FieldByIndex(rowsField).UnsafePointer())
}

// closeWithError closes rows as if their context had been cancelled. Close alone would look like their end to a reader.
func closeWithError(rows *sql.Rows) error {
	if cause := context.Canceled; isOpen(rows) {
		field := reflect.ValueOf(rows).Elem().FieldByIndex(causeField).Addr()
		(*atomic.Pointer[error])(field.UnsafePointer()).CompareAndSwap(nil, &cause)
	}
	return rows.Close()
}

func isOpen(rows *sql.Rows) bool {
	_, err := rows.Columns()
	return err == nil
}

// trackRows runs a database/sql query, and records its rows, which the end of the transaction must wait for or close.
// query returns nil if it fails.
func (t *transaction) trackRows(ctx context.Context, query func(context.Context) *sql.Rows) {
	t.mayBeBusy = true
	// The commit does not wait for the rows of the handler's own goroutine, because they are usually just left open.
	if slices.ContainsFunc(goroutine.ListMarks[*Claim](), func(claim *Claim) bool { return claim.attempt.tx == t }) {
		if rows := query(ctx); rows != nil { //nolint:rowserrcheck // their reader does
			t.closers = append(t.closers, func() error { return closeWithError(rows) })
		}
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	rows := query(ctx) //nolint:rowserrcheck // their reader does
	if rows == nil {
		cancel()
		return
	}
	// A cancellation also stops a slow query, which Close would read to its end.
	t.closers = append(t.closers, func() error {
		for cancel(); isOpen(rows); {
			time.Sleep(time.Millisecond)
		}
		return rows.Close()
	})
	t.lentRows = append(t.lentRows, rows)
}

// awaitReaders lets other goroutines finish reading their rows.
func (t *transaction) awaitReaders() {
	deadline := time.Now().Add(readerTimeout)
	for slices.ContainsFunc(t.lentRows, isOpen) && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
}
