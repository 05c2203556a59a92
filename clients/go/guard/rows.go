package guard

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

// readerTimeout is how long the end of a transaction waits for rows that another goroutine is reading.
const readerTimeout = 2 * time.Second

// rowsField is the private field of sql.Row with its rows, because a Row does not tell whether they are open.
var rowsField, errNoRowsField = findRowsField(reflect.TypeFor[sql.Row]())

func findRowsField(row reflect.Type) ([]int, error) {
	if field, ok := row.FieldByName("rows"); ok && field.Type == reflect.TypeFor[*sql.Rows]() {
		return field.Index, nil
	}
	return nil, errors.New("transactions with database/sql do not support this version of Go: sql.Row has changed")
}

func findRows(row *sql.Row) *sql.Rows {
	return (*sql.Rows)(reflect.ValueOf(row).Elem().FieldByIndex(rowsField).UnsafePointer())
}

func isOpen(rows *sql.Rows) bool {
	_, err := rows.Columns()
	return err == nil
}

// trackRows runs a database/sql query, and records its rows, which the end of the transaction must wait for or close.
// query returns nil if it fails.
func (t *transaction) trackRows(ctx context.Context, query func(context.Context) *sql.Rows) {
	t.mayBeBusy = true
	// Once the handler has returned, nobody reads the rows of its own goroutine.
	if slices.ContainsFunc(goroutine.ListMarks[*Claim](), func(claim *Claim) bool { return claim.attempt.tx == t }) {
		if rows := query(ctx); rows != nil { //nolint:rowserrcheck // their reader does
			t.closers = append(t.closers, rows.Close)
		}
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	rows := query(ctx) //nolint:rowserrcheck // their reader does
	if rows == nil {
		cancel()
		return
	}
	// Close would look like the end of the rows to their reader. A cancellation closes them with an error.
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
