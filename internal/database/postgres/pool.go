// Package postgres opens connection pools on which each call takes one round trip, and batches concurrent calls.
package postgres

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/timeouts"
)

// Open makes a pool for a libpq URL and prepares the statements on each new connection. It prepares none if the URL
// selects a query exec mode without named prepared statements, such as default_query_exec_mode=exec for a transaction
// pooler that does not track them.
//
// An idle connection is not pinged before use, as pgx would do after a second: that would add a round trip to the next
// payment. Instead, the pool checks the socket for a disconnect, which sends nothing.
func Open(ctx context.Context, url string, statements ...string) (*pgxpool.Pool, error) {
	config, err := ParseConfig(url)
	if err != nil {
		return nil, err
	}
	return OpenConfig(ctx, config, statements...)
}

// DefaultPoolSize is the size of a server's pool unless its URL has pool_max_conns.
func DefaultPoolSize() int { return max(8, runtime.NumCPU()) }

// ParseServerConfig is ParseConfig with DefaultPoolSize.
func ParseServerConfig(url string) (*pgxpool.Config, error) {
	config, err := ParseConfig(url)
	if err != nil {
		return nil, err
	}
	if raw, err := pgconn.ParseConfig(url); err == nil && raw.RuntimeParams["pool_max_conns"] == "" {
		config.MaxConns = int32(DefaultPoolSize()) //nolint:gosec // a number of CPUs
	}
	return config, nil
}

// OpenConfig is Open for a configuration made by pgxpool.ParseConfig. The configuration's AfterConnect runs after the
// statements are prepared. Behind a transaction pooler, AfterConnect is skipped, because each call may get another
// session.
func OpenConfig(ctx context.Context, config *pgxpool.Config, statements ...string) (*pgxpool.Pool, error) {
	return open(ctx, config, false, statements)
}

// OpenPrimary is like OpenConfig, but the pool connects only to a server that takes writes. If that server becomes
// read-only, the pool moves to the new primary as soon as there is one.
func OpenPrimary(ctx context.Context, config *pgxpool.Config, statements ...string) (*pgxpool.Pool, error) {
	config.ConnConfig.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	return open(ctx, config, true, statements)
}

// PingIdle makes a pool ping a connection that has been idle, before it is used. That suits a pool whose calls have
// long deadlines, so that none of them waits for a host that was switched off.
func PingIdle(config *pgxpool.Config) {
	config.PingTimeout = timeouts.Scale(pingTimeout)
	config.ShouldPing = func(_ context.Context, conn pgxpool.ShouldPingParams) bool {
		return conn.IdleDuration > time.Second
	}
}

func open(ctx context.Context, config *pgxpool.Config, needsWrites bool, statements []string) (*pgxpool.Pool, error) {
	config = config.Copy()
	hosts := addFailover(config)
	afterConnect := config.AfterConnect
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		err := checkWarningsEnabled(ctx, conn)
		if err != nil || conn.Config().DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
			return err
		}
		if err := prepare(ctx, conn, statements); err != nil || afterConnect == nil {
			return err
		}
		return afterConnect(ctx, conn)
	}
	config.ConnConfig.BuildFrontend = newFrontend
	stays := config.ConnConfig.OnPgError
	config.ConnConfig.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool { return !isStaleStatement(err) && stays(conn, err) }
	if config.ShouldPing == nil {
		config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	}
	config.PrepareConn = func(_ context.Context, conn *pgx.Conn) (bool, error) {
		return alive(conn.PgConn().Conn()), nil
	}
	if needsWrites {
		hosts.watchForReadOnly(config) //nolint:contextcheck // pgx gives its error hook no context
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("open database pool: %w", err)
	}
	if err := pool.Ping(ctx); err != nil {
		pool.Close()
		return nil, fmt.Errorf("open database pool: %w", redactConnectError(config.ConnConfig, err))
	}
	hosts.pool.Store(pool)
	return pool, nil
}

// prepare names each statement by its own text, which is how pgx finds it
// again when the text is run.
func prepare(ctx context.Context, conn *pgx.Conn, statements []string) error {
	for _, sql := range statements {
		if _, err := conn.Prepare(ctx, sql, sql); err != nil {
			return fmt.Errorf("prepare statement %.40q: %w", sql, err)
		}
	}
	return nil
}

// Connect opens a single connection. The URL may include pool settings such as pool_max_conns, which are removed
// because PostgreSQL would refuse them.
func Connect(ctx context.Context, url string) (*pgx.Conn, error) {
	config, err := ParseConfig(url)
	if err != nil {
		return nil, err
	}
	config.ConnConfig.BuildFrontend = newFrontend
	conn, err := connect(ctx, config.ConnConfig)
	if err != nil {
		return nil, fmt.Errorf("connect to the database: %w", redactConnectError(config.ConnConfig, err))
	}
	return conn, nil
}
