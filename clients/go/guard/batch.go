package guard

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5"
)

// statement is either a command, which has no arguments and no result, or a query that returns one row. A query's
// columns are scanned into the pointers in the field "into".
type statement struct {
	text       string
	args, into []any
}

// sendBatch runs statements in order until one fails. With pgx, the whole batch is sent in one round trip. The first
// use of a statement on a connection may add a round trip to prepare it. With another driver, each query takes its own
// round trip, and only adjacent commands share one.
func sendBatch(ctx context.Context, conn connection, batch ...statement) error {
	err := conn.withPgx(func(conn *pgx.Conn) error { return sendPipeline(ctx, conn, batch) })
	if !errors.Is(err, errOtherDriver) {
		return err
	}
	for err = nil; len(batch) > 0 && err == nil; {
		var commands []string
		for ; len(batch) > 0 && batch[0].into == nil; batch = batch[1:] {
			commands = append(commands, batch[0].text)
		}
		if commands != nil {
			err = conn.exec(ctx, strings.Join(commands, "; "))
		} else {
			err, batch = conn.query(ctx, batch[0].text, batch[0].args...).Scan(batch[0].into...), batch[1:]
		}
	}
	return err
}
