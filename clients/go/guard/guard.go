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
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Guard owns the connections that claim keys. It is safe for concurrent use.
type Guard struct {
	// Two pools, so that long transactions cannot starve claims and replays.
	claims, transactions *pgxpool.Pool
	statements           map[string]string
}

// New returns a guard for schema "guard" of a database. It connects on first use.
func New(ctx context.Context, databaseURL string) (*Guard, error) {
	if databaseURL == "" {
		return nil, errors.New("the guard needs a database URL")
	}
	config, err := pgxpool.ParseConfig(databaseURL)
	if err != nil {
		return nil, err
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
	if g.claims, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		return nil, err
	}
	if g.transactions, err = pgxpool.NewWithConfig(ctx, config.Copy()); err != nil {
		g.claims.Close()
		return nil, err
	}
	return g, nil
}

func newGuard(schema string) (g *Guard, err error) {
	g = &Guard{statements: map[string]string{}}
	for name, text := range contract.Statements {
		if g.statements[name], err = renameSchema(text, schema); err != nil {
			return nil, err
		}
	}
	return g, nil
}

// Close closes the guard's pools.
func (g *Guard) Close() {
	g.transactions.Close()
	g.claims.Close()
}

// OnceIn reports whether a key is seen for the first time within ttl. Do the work in the same transaction.
func (g *Guard) OnceIn(ctx context.Context, tx pgx.Tx, scope, key string, ttl time.Duration) (first bool, err error) {
	err = g.query(ctx, tx, "once", scope, key, ttl.Seconds()).Scan(&first)
	return first, err
}

// Once runs work in a new transaction unless the key was seen within ttl, and reports
// whether it ran. If work fails, the key is forgotten.
func (g *Guard) Once(ctx context.Context, scope, key string, ttl time.Duration, work func(pgx.Tx) error) (bool, error) {
	tx, err := g.begin(ctx, finishTimeout)
	if err != nil {
		return false, fmt.Errorf("begin a transaction: %w", err)
	}
	defer tx.close(ctx)
	first, err := g.OnceIn(ctx, tx, scope, key, ttl)
	if first {
		err = work(tx)
	}
	if err == nil {
		err = tx.unseal(ctx)
	}
	if err == nil {
		err = tx.confirm(ctx) // a duplicate commits too, to wait for the standby
	}
	return first && err == nil, err
}
