package guard

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// OnceIn records a key in tx, and remembers it for ttl, or for 1,095 days if ttl is 0. It returns true if the key is
// new or has expired. If it returns true, do the work in tx, so that the work and the key commit together.
// OnceIn protects only writes to this database. For work that calls another service, use Run.
func (g *Guard) OnceIn(ctx context.Context, tx pgx.Tx, scope, key string, ttl time.Duration) (first bool, err error) {
	return g.once(ctx, queryPgx(tx), scope, key, ttl)
}

// OnceInSQL is OnceIn for database/sql.
func (g *Guard) OnceInSQL(ctx context.Context, tx SQLTransaction, scope, key string, ttl time.Duration) (first bool, err error) {
	return g.once(ctx, querySQL(tx), scope, key, ttl)
}

func (g *Guard) once(ctx context.Context, query queryFunc, scope, key string, ttl time.Duration) (first bool, err error) {
	if testmode.IsStandingIn() {
		return true, nil
	}
	ttl = cmp.Or(ttl, defaultJobTTL)
	if err = query(ctx, g.statements["once"], scope, key, ttl.Seconds()).Scan(&first); isMissingSQL(err) {
		err = fmt.Errorf("the schema %s lacks the guard's SQL; run `payonce-guard install` or its migration: %w", g.schema, err)
	}
	return first, err
}

// Once runs work and records the key, both in one new transaction. Until ttl has passed, later calls with the same
// scope and key skip work. A ttl of 0 means 1,095 days. Once reports whether work ran and committed.
// If work fails, its writes and the key roll back, and a retry runs work again. A rollback cannot undo a call to
// another service, so use Run for such work.
func (g *Guard) Once(ctx context.Context, scope, key string, ttl time.Duration, work func(pgx.Tx) error) (bool, error) {
	if g.unusable != nil && testmode.IsStandingIn() {
		err := work(newClosedTx())
		return err == nil, err
	}
	if g.unusable != nil {
		return false, g.unusable
	}
	var tx *transaction
	err := retry(ctx, max(finishTimeout, g.limitClaim()), func(ctx context.Context) (err error) {
		tx, err = g.Route(Transaction()).begin(ctx, "")
		return err
	})
	if err != nil {
		return false, fmt.Errorf("begin a transaction: %w", err)
	}
	defer tx.release(ctx)
	defer tx.detach(ctx) // in case work panics
	defer watchSelfWait(ctx, listHolders(), findServer(tx.conn))()
	var lent Claim
	tx.conn.lend(tx, &lent)
	first, err := g.OnceIn(ctx, lent.Tx, scope, key, ttl)
	if first {
		err = work(lent.Tx)
	}
	tx.detach(ctx)
	if err == nil {
		err = tx.commit(ctx) // A duplicate also commits, so that it waits until the standby has the key.
	}
	return first && err == nil, err
}
