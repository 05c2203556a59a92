package connect

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// cleanupWait is how long a broken connection may keep its place in a pool while its statement is cancelled.
const cleanupWait = time.Second

// LimitCleanup changes config for opening one connection. After a timeout, pgx dials the host again to cancel the
// statement, and waits for the old socket to close. A silent host would thus block each of a pool's places for 15
// seconds, and no lease could be renewed.
func LimitCleanup(config *pgconn.Config) {
	var opened atomic.Pointer[pgconn.PgConn]
	dial, afterConnect := config.DialFunc, config.AfterConnect
	config.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if opened.Store(conn); afterConnect == nil {
			return nil
		}
		return afterConnect(ctx, conn)
	}
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn := opened.Load()
		if conn == nil || !conn.IsClosed() {
			return dial(ctx, network, address)
		}
		ends := time.Now().Add(cleanupWait)
		closeLater := func(socket net.Conn) { time.AfterFunc(time.Until(ends), func() { _ = socket.Close() }) }
		closeLater(conn.Conn())
		ctx, cancel := context.WithDeadline(ctx, ends)
		defer cancel()
		socket, err := dial(ctx, network, address)
		if err == nil {
			closeLater(socket)
		}
		return socket, err
	}
}
