package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// SetStatement is a SQL statement that does the work of many calls in one execution. Its parameters are arrays: $1
// holds the first argument of every call, $2 the second, and so on. It returns one row per call. The first column is
// the call's position in the arrays, counted from 1, and the other columns are the call's result.
//
// The statement may skip a call by returning no row for it. The Batcher then retries that call outside a batch, so the
// statement must have done none of its work.
type SetStatement struct {
	SQL string
	// Arguments is the number of array parameters. They are filled from the first arguments of each call.
	Arguments int
}

// QueryRowInSet is like QueryRow, but takes two forms of one statement: `sql` serves one call, and `set` serves many
// calls at once. Outside a batch, the call runs `sql`. In a batch, all calls that passed the same SetStatement share
// one execution of it.
//
// If too many connections are waiting for locks, even a lone call may run `set`, as a batch of one. The reason is that
// `set` skips locked rows, while `sql` may wait for them.
func (q Queue) QueryRowInSet(ctx context.Context, set *SetStatement, sql string, args ...any) pgx.Row {
	c := q.newCall(ctx, sql, args)
	c.set = set
	return c
}

// queueCalls adds the calls' statements to batch. When the batch runs, each call's result is stored in its row field.
func queueCalls(batch *pgx.Batch, calls []*call) {
	var queued []*SetStatement
	for _, c := range calls {
		if c.set == nil {
			batch.Queue(c.sql, c.args...).Query(c.row.read)
		} else if !slices.Contains(queued, c.set) {
			queued = append(queued, c.set)
			c.set.queue(batch, slices.DeleteFunc(slices.Clone(calls), func(other *call) bool { return other.set != c.set }))
		}
	}
}

func (s *SetStatement) queue(batch *pgx.Batch, members []*call) {
	arrays := make([]any, s.Arguments)
	for i := range arrays {
		// pgx encodes a typed slice much faster than a slice of interfaces.
		switch members[0].args[i].(type) {
		case string:
			arrays[i] = collectArgument[string](members, i)
		case []byte:
			arrays[i] = collectArgument[[]byte](members, i)
		case bool:
			arrays[i] = collectArgument[bool](members, i)
		case int:
			arrays[i] = collectArgument[int](members, i)
		case float64:
			arrays[i] = collectArgument[float64](members, i)
		default:
			arrays[i] = collectArgument[any](members, i)
		}
	}
	batch.Queue(s.SQL, arrays...).Query(func(rows pgx.Rows) error {
		var (
			fields   []pgconn.FieldDescription
			targets  []any
			position int
		)
		for rows.Next() {
			if fields == nil { // read here, because a failed statement has no fields
				fields = slices.Clone(rows.FieldDescriptions())
				targets = make([]any, len(fields))
				targets[0] = &position
			}
			if err := rows.Scan(targets...); err != nil {
				return err
			}
			if position < 1 || position > len(members) {
				return fmt.Errorf("a batch of %d calls returned a row for call %d", len(members), position)
			}
			members[position-1].row = rawRow{fields: fields[1:], values: cloneValues(rows.RawValues()[1:])}
		}
		return rows.Err()
	})
}

func collectArgument[T any](members []*call, i int) []T {
	values := make([]T, len(members))
	for n, c := range members {
		values[n], _ = c.args[i].(T) // nil becomes the zero value
	}
	return values
}

// isUndone reports whether the call's SetStatement skipped it by returning no row for it.
func (c *call) isUndone() bool { return c.set != nil && c.row.values == nil }
