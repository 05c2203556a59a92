package guard

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Pool replaces the *pgxpool.Pool of a store, such as sqlc's. A call with the context of a request whose route
// has JoinPool with the same pool is part of that route's transaction. Any other call goes to the pool.
type Pool struct{ pool *pgxpool.Pool }

// WrapPool returns the Pool for a store.
func WrapPool(pool *pgxpool.Pool) *Pool { return &Pool{pool} }

type outsideKey struct{}

// Outside returns a context whose calls on a Pool run outside the route's transaction,
// such as an audit record that must survive a rollback. A retry repeats them.
func Outside(ctx context.Context) context.Context { return context.WithValue(ctx, outsideKey{}, true) }

// pgxTarget is what a pool and a transaction have in common.
type pgxTarget interface {
	CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, source pgx.CopyFromSource) (int64, error)
	SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// findJoined returns the transaction of a request that is still running.
func (p *Pool) findJoined(ctx context.Context) *pgxTx {
	claim := FromContext(ctx)
	if claim == nil || claim.attempt == nil || ctx.Value(outsideKey{}) != nil {
		return nil
	}
	tx, ok := claim.Tx.(*pgxTx)
	if s := claim.attempt.route; !ok || s.pool != p.pool && !s.inTest {
		return nil
	}
	tx.level.tx.mu.Lock()
	defer tx.level.tx.mu.Unlock()
	if tx.level.tx.detached {
		return nil
	}
	return tx
}

// choose returns where a call runs. The caller ends its turn when it has read the result.
func (p *Pool) choose(ctx context.Context) (target pgxTarget, end func()) {
	tx := p.findJoined(ctx)
	if tx == nil {
		return p.pool, func() {}
	}
	if end = tx.level.tx.turns.take(ctx); p.findJoined(ctx) == nil { // The request has ended meanwhile.
		end()
		return p.pool, end
	}
	return tx, end
}

// Begin begins a transaction, which in a joined request is a nested one.
func (p *Pool) Begin(ctx context.Context) (pgx.Tx, error) { return p.BeginTx(ctx, pgx.TxOptions{}) }

// BeginTx is Begin with options. In a joined request only the isolation level applies,
// and it can change only before the request's first query.
func (p *Pool) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	if tx := p.findJoined(ctx); tx != nil {
		if inner, err := tx.nest(ctx, string(options.IsoLevel)); err == nil || p.findJoined(ctx) != nil {
			return inner, err
		}
	}
	return p.pool.BeginTx(ctx, options)
}

// Exec runs a statement that returns no rows.
func (p *Pool) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	target, end := p.choose(ctx)
	defer end()
	return target.Exec(ctx, sql, args...)
}

// CopyFrom inserts rows with the copy protocol.
func (p *Pool) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, source pgx.CopyFromSource) (int64, error) {
	target, end := p.choose(ctx)
	defer end()
	return target.CopyFrom(ctx, table, columns, source)
}

// Query runs a query. In a joined request, read or close its rows before the next call.
func (p *Pool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	target, end := p.choose(ctx)
	rows, err := target.Query(ctx, sql, args...)
	if err != nil {
		end()
	}
	return turnRows{rows, end}, err
}

// QueryRow runs a query that returns at most one row.
func (p *Pool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	target, end := p.choose(ctx)
	return turnRow{target.QueryRow(ctx, sql, args...), end}
}

// SendBatch sends several statements at once.
func (p *Pool) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	target, end := p.choose(ctx)
	return turnBatch{target.SendBatch(ctx, batch), end}
}

// turnRows, turnRow and turnBatch end a turn when their result has been read.
type turnRows struct {
	pgx.Rows
	end func()
}

func (r turnRows) Close() {
	r.Rows.Close()
	r.end()
}

func (r turnRows) Next() bool {
	if r.Rows.Next() {
		return true
	}
	r.end()
	return false
}

type turnRow struct {
	pgx.Row
	end func()
}

func (r turnRow) Scan(into ...any) error {
	defer r.end()
	return r.Row.Scan(into...)
}

type turnBatch struct {
	pgx.BatchResults
	end func()
}

func (b turnBatch) Close() error {
	defer b.end()
	return b.BatchResults.Close()
}
