// Package guard runs HTTP handlers, webhooks and jobs once per key, with the keys in PostgreSQL.
//
//	g, err := guard.New(ctx, os.Getenv("DATABASE_URL"))
//	mux.Handle("POST /charges", authenticate(g.Middleware(userID)(charge)))
//
// The manual is at https://github.com/payonce/payonce/blob/main/docs/middleware.md.
package guard

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Guard owns the connections for durable claims. It is safe for concurrent use.
type Guard struct {
	// Two pools, so that long transactions cannot starve claims and replays.
	claims, transactions *pgxpool.Pool
	statements           map[string]string
	// closeInTransaction also returns whether the commit will wait for a synchronous standby.
	closeInTransaction string
	// joined is the configuration of an application's pool whose BeforeConnect also applies to the guard.
	joined atomic.Pointer[pgxpool.Config]
}

const defaultPoolSize = 10

// New returns a guard for schema "guard" of a database. It connects on first use.
// Unless the URL sets pool_max_conns, a pool has 10 connections, or one per CPU if that is more.
func New(ctx context.Context, databaseURL string) (*Guard, error) {
	if databaseURL == "" {
		return nil, errors.New("the guard needs a database URL")
	}
	config, err := pgxpool.ParseConfig(databaseURL)
	if err != nil {
		return nil, err
	}
	if !strings.Contains(databaseURL, "pool_max_conns") {
		config.MaxConns = max(config.MaxConns, defaultPoolSize)
	}
	return NewWithConfig(ctx, config, "guard")
}

// Must returns the result of New, and panics if the configuration was invalid.
func Must(g *Guard, err error) *Guard {
	if err != nil {
		panic(err)
	}
	return g
}

// NewWithConfig is New with pool settings and a schema. It sets its own OnNotice.
func NewWithConfig(ctx context.Context, config *pgxpool.Config, schema string) (*Guard, error) {
	g, err := newGuard(schema)
	if err != nil {
		return nil, err
	}
	config = config.Copy()
	config.ConnConfig.OnNotice = OnNotice
	if config.BeforeConnect == nil {
		config.BeforeConnect = g.applyJoinedSettings
	}
	claims := config.Copy()
	if claims.ShouldPing == nil { // a ping would add a round trip after every idle second
		claims.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	}
	if g.claims, err = pgxpool.NewWithConfig(ctx, claims); err != nil {
		return nil, err
	}
	if g.transactions, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		g.claims.Close()
		return nil, err
	}
	return g, nil
}

// followPool lets the guard log in as an application's pool does, if both are for the same database and user.
func (g *Guard) followPool(pool *pgxpool.Pool) {
	config := pool.Config()
	own, other := g.claims.Config().ConnConfig, config.ConnConfig
	if config.BeforeConnect != nil && own.Host == other.Host && own.Port == other.Port && own.Database == other.Database && own.User == other.User {
		g.joined.Store(config)
	}
}

func (g *Guard) applyJoinedSettings(ctx context.Context, config *pgx.ConnConfig) (err error) {
	if joined := g.joined.Load(); joined != nil {
		err = joined.BeforeConnect(ctx, config)
		config.OnNotice = OnNotice
	}
	return err
}

func newGuard(schema string) (g *Guard, err error) {
	g = &Guard{statements: map[string]string{}}
	for name, text := range contract.Statements {
		if g.statements[name], err = renameSchema(text, schema); err != nil {
			return nil, err
		}
	}
	g.closeInTransaction = `SELECT *, current_setting('synchronous_standby_names') <> ''
		AND current_setting('synchronous_commit') NOT IN ('off', 'local') FROM (` + g.statements["close"] + ") AS closed"
	return g, nil
}

// Close closes the guard's pools.
func (g *Guard) Close() {
	g.transactions.Close()
	g.claims.Close()
}

// OnceIn reports whether a key is seen for the first time within ttl. Do the work in the same transaction.
func (g *Guard) OnceIn(ctx context.Context, tx pgx.Tx, scope, key string, ttl time.Duration) (first bool, err error) {
	err = queryPgx(tx)(ctx, g.statements["once"], scope, key, ttl.Seconds()).Scan(&first)
	return first, err
}

// OnceInSQL is OnceIn for database/sql.
func (g *Guard) OnceInSQL(ctx context.Context, tx SQLTransaction, scope, key string, ttl time.Duration) (first bool, err error) {
	err = tx.QueryRowContext(ctx, g.statements["once"], scope, key, ttl.Seconds()).Scan(&first)
	return first, err
}

// Once runs work in a new transaction unless the key was seen within ttl, and reports
// whether it ran. If work fails, the key is forgotten.
func (g *Guard) Once(ctx context.Context, scope, key string, ttl time.Duration, work func(pgx.Tx) error) (bool, error) {
	var tx *transaction
	err := retry(ctx, finishTimeout, func(ctx context.Context) (err error) {
		tx, err = g.Route(Transaction()).begin(ctx)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("begin a transaction: %w", err)
	}
	defer tx.release(ctx)
	defer tx.detach() // in case work panics
	var lent Claim
	tx.attach(&lent)
	first, err := g.OnceIn(ctx, lent.Tx, scope, key, ttl)
	if first {
		err = work(lent.Tx)
	}
	tx.detach()
	if err == nil {
		err = tx.commit(ctx, false, unseal) // a duplicate commits too, to wait for the standby
	}
	return first && err == nil, err
}
