package guard

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/internal/connect"
)

// maxExtraConnections limits the connections that a guard has open outside any pool, so that a burst of slow handlers
// does not use up the server's.
const maxExtraConnections = 4

// callBeside commits a statement in the claim's database while the handler has the claim's connection. It uses the
// same pool, unless that is full. If it has to open a connection, it closes it again: under a connection limit, an idle
// connection would keep other requests out.
func (a *attempt) callBeside(ctx context.Context, query statement) error {
	hasIdle, isFull := a.findSource().inspectPool()
	return a.callInPoolState(ctx, query, hasIdle, isFull)
}

// findSource returns the pool on which the attempt claimed its key.
func (a *attempt) findSource() source {
	if g := a.route.guard; a.usesGuardPool {
		return source{connect: connectPgx(g.claims), pool: g.claims, ownsPool: true}
	}
	return a.route.source
}

// callInPoolState is callBeside for a pool that is taken to be in the given state.
func (a *attempt) callInPoolState(ctx context.Context, query statement, hasIdle, isFull bool) (err error) {
	g, from := a.route.guard, a.findSource()
	var ways []func(context.Context) error
	if hasIdle || !isFull {
		ways = append(ways, func(ctx context.Context) error { return callOn(ctx, from.connect, hasIdle, query) })
	}
	for _, config := range a.listConfigs(from) {
		ways = append(ways, func(ctx context.Context) error { return g.callOutsidePools(ctx, config, query) })
	}
	if ways == nil {
		return errPoolFull
	}
	for _, try := range ways {
		ctx, cancel := context.WithTimeout(ctx, g.limitClaim())
		failure := catchPanic(func() error { return try(ctx) })
		if cancel(); failure == nil {
			return nil
		}
		err = errors.Join(err, failure)
	}
	return err
}

// listConfigs returns the settings with which to try a new connection to the claim's database. A *sql.DB does not
// reveal its own, so they come from the handler's connection if that belongs to pgx, and otherwise from the guard.
// The guard's settings also come after a snapshot, which restoreConfig may refuse.
func (a *attempt) listConfigs(from source) (configs []*pgxpool.Config) {
	g := a.route.guard
	if from.ownsPool {
		return []*pgxpool.Config{g.config}
	}
	if from.pool != nil {
		configs = append(configs, from.pool.Config())
	}
	if g.unusable != nil {
		return configs
	}
	own := g.config
	if from.pool == nil && a.readConfig != nil {
		copied := own.Copy()
		copied.ConnConfig, copied.BeforeConnect, copied.AfterConnect = a.readConfig(), nil, nil
		configs = append(configs, copied)
	}
	if configs == nil || isSnapshot(configs[0].ConnConfig) ||
		from.pool == nil && isSameDatabase(own.ConnConfig, configs[0].ConnConfig) { // The copied password may expire.
		return append(configs, own)
	}
	return configs
}

func isSameDatabase(a, b *pgx.ConnConfig) bool {
	return a.Host == b.Host && a.Port == b.Port && a.Database == b.Database
}

// callOutsidePools commits a statement on a new connection. A temporary pool opens it, so that config's hooks run.
func (g *Guard) callOutsidePools(ctx context.Context, config *pgxpool.Config, query statement) error {
	config, err := restoreConfig(config)
	if err != nil {
		return err
	}
	config = g.passOverSilentHosts(config, connect.ShortWait) // A lease may be shorter than the URL's connect_timeout.
	config.MinConns, config.MaxConns = 0, 1
	select {
	case g.extraConnections <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-g.extraConnections }()
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	// Closing can take long after a network fault, so it does not count toward the limit.
	defer func() { go runInBackground(ctx, pool.Close) }()
	return callOn(ctx, connectPgx(pool), true, query)
}

// callOn commits a statement on a pool's connection. Unless reuses is set, it then closes that connection.
func callOn(ctx context.Context, open connectFunc, reuses bool, query statement) error {
	conn, err := open(ctx)
	if err != nil {
		return err
	}
	var isReusable bool
	defer func() { conn.release(isReusable) }()
	tx := newTransaction(conn, false)
	err = tx.send(ctx, false, tx.listCall(query)...)
	if isReusable = reuses && err == nil; !isReusable {
		_ = conn.withPgx(func(conn *pgx.Conn) error { return conn.Close(ctx) })
	}
	return err
}

// inspectPool reports whether the pool has an idle connection, and whether it has reached its size limit without one.
func (s source) inspectPool() (hasIdle, isFull bool) {
	if s.db != nil {
		stats := s.db.Stats()
		return stats.Idle > 0, stats.MaxOpenConnections > 0 && stats.InUse >= stats.MaxOpenConnections
	}
	stat := s.pool.Stat()
	return stat.IdleConns() > 0, stat.AcquiredConns() >= stat.MaxConns()
}
