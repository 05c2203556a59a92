package postgres

import (
	"cmp"
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/singleflight"

	"github.com/payonce/payonce/internal/timeouts"
)

const (
	// reconnectTimeout limits connecting to an address that has just responded, on top of the time that took.
	reconnectTimeout = 10 * time.Second
	// cleanupTimeout is how long a broken connection may keep its place in the pool while its query is cancelled.
	cleanupTimeout = 2 * time.Second
	// leaveTimeout limits one search for a host that takes writes.
	leaveTimeout = 30 * time.Second
	// resetPause is the least time between two replacements of a pool's connections. Writes may keep failing on a host
	// that takes them, as they do on Citus while one worker is read-only.
	resetPause = 5 * time.Second
)

// firstAnnouncement is the key under which a connection keeps what was announced when it opened.
const firstAnnouncement = "payonce.announcement"

// failover leads a pool's connections to the host that works.
type failover struct {
	// config is the pool's configuration without these hooks.
	config *pgxpool.Config
	pool   atomic.Pointer[pgxpool.Pool]
	// searches lets connections that open at the same time share one search.
	searches singleflight.Group
	// unanswered counts the attempts at an only address since the last one that succeeded.
	unanswered    atomic.Int32
	maxUnanswered int32
	leaving       atomic.Bool
}

// addFailover makes a pool get past silent hosts.
func addFailover(config *pgxpool.Config) *failover {
	f := &failover{config: config.Copy(), maxUnanswered: max(1, config.MaxConns/2)}
	if f.config.BeforeConnect == nil {
		f.config.BeforeConnect = func(context.Context, *pgx.ConnConfig) error { return nil }
	}
	config.BeforeConnect = func(ctx context.Context, conn *pgx.ConnConfig) error {
		if err := f.config.BeforeConnect(ctx, conn); err != nil {
			return err
		}
		f.watchConnection(conn)
		return f.chooseAddress(ctx, conn)
	}
	return f
}

// chooseAddress points a new connection at the address that a search has found. A pool cannot adopt the search's own
// connection.
//
// An only address needs no search. But its name may move to a new primary while attempts wait for the old one, so
// those may fill only half of the pool.
func (f *failover) chooseAddress(ctx context.Context, config *pgx.ConnConfig) error {
	addresses, _ := resolve(ctx, config)
	if prefersStandby(config) || len(addresses) < 2 && f.unanswered.Add(1) <= f.maxUnanswered {
		return nil
	}
	began := time.Now()
	found, err, _ := f.searches.Do("", func() (any, error) { return f.findAddress(ctx) })
	if err != nil {
		return err
	}
	found.(address).pin(config)
	limit := timeouts.Scale(reconnectTimeout) + time.Since(began)
	config.ConnectTimeout = cmp.Or(f.config.ConnConfig.ConnectTimeout, limit)
	return nil
}

func (f *failover) findAddress(ctx context.Context) (address, error) {
	config := f.config.ConnConfig.Copy()
	if err := f.config.BeforeConnect(ctx, config); err != nil {
		return address{}, err
	}
	conn, found, err := searchHosts(ctx, config)
	if err == nil {
		_ = conn.Close(ctx)
	}
	return found, err
}

// watchConnection records that a connection has opened, and limits its cleanup. After a timeout, pgx dials the host
// again to cancel the query, and waits for the old socket to close. A silent host would thus block each of the pool's
// places for 15 seconds.
func (f *failover) watchConnection(config *pgx.ConnConfig) {
	var opened *pgconn.PgConn
	dial := config.DialFunc
	config.AfterConnect = func(_ context.Context, conn *pgconn.PgConn) error {
		opened = conn
		conn.CustomData()[firstAnnouncement] = readAnnouncement(conn)
		f.unanswered.Store(0)
		return nil
	}
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if opened == nil || !opened.IsClosed() {
			return dial(ctx, network, address)
		}
		ends := time.Now().Add(timeouts.Scale(cleanupTimeout))
		closeLater := func(socket net.Conn) { time.AfterFunc(time.Until(ends), func() { _ = socket.Close() }) }
		closeLater(opened.Conn())
		ctx, cancel := context.WithDeadline(ctx, ends)
		defer cancel()
		socket, err := dial(ctx, network, address)
		if err == nil {
			closeLater(socket)
		}
		return socket, err
	}
}

// watchForReadOnly makes the pool leave a host that no longer takes writes. A failed write shows that. So does a new
// announcement, which an unready server needs, because it gets no requests that could fail. A connection's first
// announcement does not count, because the connection has just been found to take writes.
func (f *failover) watchForReadOnly(config *pgxpool.Config) {
	stays, prepare := config.ConnConfig.OnPgError, config.PrepareConn
	config.ConnConfig.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		if err.Code == readOnlyTransaction {
			f.leaveHost(context.Background())
		}
		return stays(conn, err)
	}
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		now := readAnnouncement(conn.PgConn())
		if !now.takesWrites() && now != conn.PgConn().CustomData()[firstAnnouncement] {
			f.leaveHost(ctx)
		}
		return prepare(ctx, conn)
	}
}

// leaveHost replaces the pool's connections in the background, but only once a host takes writes. Until then, the old
// connections still serve reads and replays. Calls that are running finish first.
func (f *failover) leaveHost(ctx context.Context) {
	pool := f.pool.Load()
	if pool == nil || !f.leaving.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer f.leaving.Store(false)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
		defer cancel()
		pause := retryInterval
		if _, err := f.findAddress(ctx); err == nil {
			pool.Reset()
			pause = resetPause
		}
		time.Sleep(pause)
	}()
}
