package guard

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

var errUnconfirmed = errors.New("the wait for a synchronous standby was cancelled, so a failover may lose the commit")

// OnNotice does nothing. It exists so that code which sets it as pgx's notice handler still compiles. The guard needs
// no notice handler to detect that a wait for a synchronous standby was cancelled.
func OnNotice(*pgconn.PgConn, *pgconn.Notice) {}

// sendPipeline runs statements in one round trip. It does not use pgx.Batch, for three reasons. A batch hides the
// warning that no standby confirmed a commit. It shows the stored response to tracers. And it uses named statements,
// which are unsafe behind a pooler.
func sendPipeline(ctx context.Context, conn *pgx.Conn, batch []statement) error {
	server, names := conn.PgConn(), make([]string, len(batch))
	if err := ctx.Err(); err != nil || server.IsBusy() || server.IsClosed() {
		return cmp.Or(err, errors.New("the connection is closed, or has a result that was not read"))
	}
	// Do not prepare statements in a failed transaction. PostgreSQL rejects that until the transaction is rolled back.
	if server.TxStatus() != 'E' && mayPrepare(ctx, conn) {
		for i, s := range batch {
			prepared, err := conn.Prepare(ctx, s.text, s.text)
			if err != nil {
				return err
			}
			names[i] = prepared.Name
		}
	}
	const mostArguments = 15
	out, bind := server.Frontend(), &pgproto3.Bind{
		Parameters: make([][]byte, 0, mostArguments), ParameterFormatCodes: make([]int16, 0, mostArguments), ResultFormatCodes: []int16{pgx.BinaryFormatCode},
	}
	for i, s := range batch {
		if names[i] == "" {
			out.SendParse(&pgproto3.Parse{Query: s.text})
		}
		bind.PreparedStatement = names[i]
		bindArguments(out, bind, s.args)
		out.SendExecute(&pgproto3.Execute{})
	}
	out.SendSync(&pgproto3.Sync{})

	interrupt := func() { _ = server.Conn().SetDeadline(time.Unix(1, 0)) }
	stop := context.AfterFunc(ctx, interrupt)
	isReady, err := exchange(server, batch) //nolint:contextcheck // one watcher of ctx serves all messages
	if stop() && isReady {
		return err
	}
	// The context has ended or the connection is unusable, so the running statement must be cancelled and the
	// connection dropped. pgx does both in the background whenever a Ping fails. To trigger that, set a deadline in
	// the past and then call Ping.
	interrupt()
	_, _ = server.Ping(context.WithoutCancel(ctx)), server.Close(ctx)
	return cmp.Or(ctx.Err(), err)
}

// bindArguments queues a Bind message with args. It sends a []byte in binary format, and anything else as text. It
// reuses the slices in bind, to save allocations.
func bindArguments(out *pgproto3.Frontend, bind *pgproto3.Bind, args []any) {
	bind.Parameters, bind.ParameterFormatCodes = bind.Parameters[:0], bind.ParameterFormatCodes[:0]
	var texts []byte
	if args != nil {
		texts = make([]byte, 0, 256)
	}
	for _, arg := range args {
		value, isBinary := arg.([]byte)
		format, start := int16(pgx.BinaryFormatCode), len(texts)
		if !isBinary && arg != nil {
			texts = appendText(texts, arg)
			value, format = texts[start:], pgx.TextFormatCode
		}
		bind.Parameters, bind.ParameterFormatCodes = append(bind.Parameters, value), append(bind.ParameterFormatCodes, format)
	}
	out.SendBind(bind)
}

// appendText writes what fmt.Append would, but is faster for the types of the guard's own arguments.
func appendText(text []byte, arg any) []byte {
	switch arg := arg.(type) {
	case string:
		return append(text, arg...)
	case bool:
		return strconv.AppendBool(text, arg)
	case int:
		return strconv.AppendInt(text, int64(arg), 10)
	case float64:
		return strconv.AppendFloat(text, arg, 'g', -1, 64)
	}
	return fmt.Append(text, arg)
}

// exchange sends the queued messages and reads their results. isReady means that the connection can be used again.
func exchange(server *pgconn.PgConn, batch []statement) (isReady bool, err error) {
	const unknownStatement = "26000"
	broken, isStale := server.Frontend().Flush(), false
	for broken == nil {
		var received pgproto3.BackendMessage
		received, broken = server.ReceiveMessage(context.Background())
		switch message := received.(type) {
		case *pgproto3.DataRow:
			err = cmp.Or(err, decodeRow(message.Values, batch[0].into))
		case *pgproto3.CommandComplete:
			batch = batch[1:]
		case *pgproto3.NoticeResponse:
			if slices.Contains(contract.StandbyWarnings, message.Routine) {
				err = errUnconfirmed
			}
		case *pgproto3.ErrorResponse:
			err, isStale = pgconn.ErrorResponseToPgError(message), message.Code == unknownStatement
		case *pgproto3.ReadyForQuery:
			if isStale { // After DISCARD ALL, pgx still believes that its statements are prepared, so replace the connection.
				return false, errors.New("the guard's prepared statements were discarded")
			}
			return true, err
		}
	}
	return false, broken
}

// epoch is a time that SQL returns as seconds since 1970, or as 0 if there is none.
type epoch time.Time

// Scan implements sql.Scanner.
func (e *epoch) Scan(value any) error {
	if seconds, _ := value.(float64); seconds != 0 {
		*e = epoch(time.UnixMicro(int64(math.Round(seconds * 1e6))))
	}
	return nil
}

// decodeRow reads columns in binary format. A NULL becomes the zero value.
func decodeRow(values [][]byte, into []any) error {
	if len(values) != len(into) {
		return setupError(fmt.Sprintf("the guard's SQL returned %d columns instead of %d", len(values), len(into)))
	}
	for i, value := range values {
		switch target := into[i].(type) {
		case *string:
			*target = string(value)
		case *[]byte:
			*target = slices.Clone(value)
		case *bool:
			*target = len(value) == 1 && value[0] == 1
		case *epoch:
			if len(value) == 8 {
				_ = target.Scan(math.Float64frombits(binary.BigEndian.Uint64(value)))
			}
		case *int:
			*target = 0
			for _, digit := range value {
				*target = *target<<8 | int(digit)
			}
		}
	}
	return nil
}
