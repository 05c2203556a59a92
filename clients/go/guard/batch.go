package guard

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// statement is a command without arguments, or a query whose only row is scanned.
type statement struct {
	text       string
	args, into []any
}

func (s statement) isQuery() bool { return s.into != nil }

// sendBatch runs statements in order until one fails. With pgx, that takes one round trip.
func sendBatch(ctx context.Context, conn connection, batch ...statement) error {
	if slices.ContainsFunc(batch, statement.isQuery) {
		err := conn.withPgx(func(conn *pgx.Conn) error {
			// A failed transaction cannot prepare anything before it has rolled back.
			if conn.PgConn().TxStatus() != 'E' && mayPrepare(ctx, conn) {
				return sendPrepared(ctx, conn, batch)
			}
			return sendUnnamed(ctx, conn, batch)
		})
		if !errors.Is(err, errOtherDriver) {
			return err
		}
	}
	return sendInSequence(ctx, conn, batch)
}

func sendPrepared(ctx context.Context, conn *pgx.Conn, batch []statement) error {
	var queue pgx.Batch
	for _, s := range batch {
		if queued := queue.Queue(s.text, s.args...); s.isQuery() {
			queued.QueryRow(func(found pgx.Row) error { return found.Scan(s.into...) })
		}
	}
	return conn.SendBatch(ctx, &queue).Close()
}

// sendUnnamed is safe behind any PgBouncer. A pgx.Batch is not, because it always uses the connection's default mode.
func sendUnnamed(ctx context.Context, conn *pgx.Conn, batch []statement) error {
	var queue pgconn.Batch
	var encoded pgx.ExtendedQueryBuilder
	for _, s := range batch {
		if err := encoded.Build(conn.TypeMap(), nil, s.args); err != nil {
			return err
		}
		queue.ExecParams(s.text, encoded.ParamValues, nil, encoded.ParamFormats, nil)
	}
	results, err := conn.PgConn().ExecBatch(ctx, &queue).ReadAll()
	for i, result := range results {
		for _, values := range result.Rows {
			err = cmp.Or(err, pgx.ScanRow(conn.TypeMap(), result.FieldDescriptions, values, batch[i].into...))
		}
	}
	return err
}

// sendInSequence works with any driver. Only adjacent commands share a round trip.
func sendInSequence(ctx context.Context, conn connection, batch []statement) (err error) {
	for len(batch) > 0 && err == nil {
		if next := batch[0]; next.isQuery() {
			err = conn.query(ctx, next.text, next.args...).Scan(next.into...)
			batch = batch[1:]
			continue
		}
		var commands []string
		for ; len(batch) > 0 && !batch[0].isQuery(); batch = batch[1:] {
			commands = append(commands, batch[0].text)
		}
		err = conn.exec(ctx, strings.Join(commands, "; "))
	}
	return err
}
