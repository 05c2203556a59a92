package guard

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// maxExtraConnections limits the connections that a guard has open outside any pool, so that a burst of slow handlers
// does not use up the server's.
const maxExtraConnections = 4

// callBeside commits a statement in the claim's database while the handler has the claim's connection. It prefers an
// idle connection of the same pool. If it has to open one, it closes it again: under a connection limit, an idle
// connection would keep other requests out.
func (a *attempt) callBeside(ctx context.Context, query statement) (err error) {
	g, from := a.route.guard, a.route.source
	if a.usesGuardPool {
		from = source{connect: connectPgx(g.claims), pool: g.claims}
	}
	hasIdle, isFull := from.inspectPool()
	var ways []func(context.Context) error
	if hasIdle || from.db != nil && !isFull {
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
		failure := try(ctx)
		if cancel(); failure == nil {
			return nil
		}
		err = errors.Join(err, failure)
	}
	return err
}

// listConfigs returns the settings with which to try a new connection to the claim's database. A *sql.DB does not
// reveal its own, so they come from the handler's connection if that belongs to pgx, and otherwise from the guard.
func (a *attempt) listConfigs(from source) []*pgxpool.Config {
	g := a.route.guard
	switch {
	case from.pool != nil:
		return []*pgxpool.Config{from.pool.Config()}
	case g.unusable != nil:
		return nil
	case a.readConfig == nil:
		return []*pgxpool.Config{g.claims.Config()}
	}
	own, copied := g.claims.Config(), g.claims.Config()
	copied.ConnConfig, copied.BeforeConnect, copied.AfterConnect = a.readConfig(), nil, nil
	if isSameDatabase(own.ConnConfig, copied.ConnConfig) { // The copied password may have expired.
		return []*pgxpool.Config{copied, own}
	}
	return []*pgxpool.Config{copied}
}

func isSameDatabase(a, b *pgx.ConnConfig) bool {
	return a.Host == b.Host && a.Port == b.Port && a.Database == b.Database
}

// callOutsidePools commits a statement on a new connection. A temporary pool opens it, so that config's hooks run.
func (g *Guard) callOutsidePools(ctx context.Context, config *pgxpool.Config, query statement) error {
	select {
	case g.extraConnections <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	config.MinConns, config.MaxConns = 0, 1
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err == nil {
		defer pool.Close() // This can take long after a network fault, so it does not count toward the limit.
		err = callOn(ctx, connectPgx(pool), true, query)
	}
	<-g.extraConnections
	return err
}

// callOn commits a statement on a pool's connection. Unless reuses is set, a *sql.DB then closes that connection.
func callOn(ctx context.Context, connect connectFunc, reuses bool, query statement) error {
	conn, err := connect(ctx)
	if err != nil {
		return err
	}
	tx := newTransaction(conn, false)
	err = tx.send(ctx, false, tx.listCall(query)...)
	conn.release(reuses && err == nil)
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
