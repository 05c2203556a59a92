package guard

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

const unconfirmedKey = "payonce.unconfirmed"

var errUnconfirmed = errors.New("the wait for a synchronous standby was cancelled, so a failover may lose the commit")

// OnNotice detects a cancelled wait for a synchronous standby. New sets it; the pool of
// a Legacy needs it as ConnConfig.OnNotice.
func OnNotice(conn *pgconn.PgConn, notice *pgconn.Notice) {
	if slices.Contains(contract.StandbyWarnings, notice.Routine) {
		conn.CustomData()[unconfirmedKey] = true
	}
}

// takeWarning returns errUnconfirmed if OnNotice has seen a warning since the last call.
func takeWarning(conn *pgx.Conn) error {
	data := conn.PgConn().CustomData()
	if data[unconfirmedKey] == nil {
		return nil
	}
	delete(data, unconfirmedKey)
	return errUnconfirmed
}

// commitWithNotices reads the server's messages itself, because the application's connections do not call OnNotice.
func commitWithNotices(ctx context.Context, conn *pgconn.PgConn) error {
	conn.Frontend().SendQuery(&pgproto3.Query{String: "COMMIT"})
	result := pgx.ErrTxCommitRollback
	err := conn.Frontend().Flush()
	for err == nil {
		var received pgproto3.BackendMessage
		received, err = conn.ReceiveMessage(ctx)
		switch message := received.(type) {
		case *pgproto3.NoticeResponse:
			OnNotice(conn, &pgconn.Notice{Routine: message.Routine})
		case *pgproto3.CommandComplete:
			if string(message.CommandTag) == "COMMIT" {
				result = nil
			}
		case *pgproto3.ErrorResponse:
			result = pgconn.ErrorResponseToPgError(message)
		case *pgproto3.ReadyForQuery:
			return result
		}
	}
	// As pgx does after a timeout, end the server's wait and drop the connection with its unread messages.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), defaultClaimTimeout)
	defer cancel()
	_ = conn.CancelRequest(ctx)
	_ = conn.Close(ctx)
	return err
}
