package guard

import (
	"context"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/internal/late"
)

// Pool replaces a *pgxpool.Pool in data access code, such as the code that sqlc generates. Pass the same *pgxpool.Pool
// to WrapPool and to a route's JoinPool option. A call with the context of that route's request then runs in the
// route's transaction. A call with an unrelated context, or with one from Outside, goes to the pool.
// After the handler has returned, a call with its context waits until the transaction has ended, and then goes to the
// pool.
type Pool struct {
	pool  *pgxpool.Pool
	alarm *late.Alarm
}

// WrapPool returns a Pool that data access code can use in place of pool.
func WrapPool(pool *pgxpool.Pool) *Pool { return &Pool{pool, new(late.Alarm)} }

type outsideKey struct{}

// Outside returns a context whose calls on a Pool run outside the route's transaction. Use it for a write that must
// survive a rollback, such as an audit record. If a retry runs the handler again, it repeats those calls.
func Outside(ctx context.Context) context.Context { return context.WithValue(ctx, outsideKey{}, true) }

// outsideTarget is a pool or one of its connections.
type outsideTarget interface {
	pgxTarget
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
}

// findJoined returns the route's transaction if ctx belongs to a running request whose route uses JoinPool with this
// pool. Otherwise it returns nil.
func (p *Pool) findJoined(ctx context.Context) *pgxTx {
	claim := FromContext(ctx)
	if claim == nil || claim.attempt == nil || ctx.Value(outsideKey{}) != nil {
		return nil
	}
	tx, ok := claim.Tx.(*pgxTx)
	if s := claim.attempt.route; !ok || s.pool != p.pool && !s.inTest || tx.level.tx.isDetached() {
		return nil
	}
	return tx
}

// choose returns the transaction, connection or pool on which a call should run. The caller calls end after reading the
// result.
func (p *Pool) choose(ctx context.Context) (target pgxTarget, end func()) {
	if tx := p.findJoined(ctx); tx != nil {
		if end = tx.level.tx.turns.take(ctx); p.findJoined(ctx) != nil { // The request may have ended meanwhile.
			return tx, end
		}
		end()
	}
	return p.borrow(ctx)
}

// borrow returns the pool or connection for a call that runs outside the route's transaction. Usually that is the pool
// itself. But a call from a handler's goroutine could wait forever for a lock that the handler's own transaction
// holds. Such a call gets a single connection, which the guard watches for that deadlock until end is called.
func (p *Pool) borrow(ctx context.Context) (target outsideTarget, end func()) {
	end = func() {}
	if claim := FromContext(ctx); claim != nil && ctx.Value(outsideKey{}) == nil {
		if tx, ok := claim.Tx.(*pgxTx); ok && tx.level.tx.gate != nil && tx.level.tx.isDetached() {
			tx.level.tx.gate.Wait(ctx) // Background work expects to see the transaction's rows.
			end = p.alarm.Watch(ctx, p.isFull)
		}
	}
	holders := listHolders()
	if len(holders) == 0 {
		return p.pool, end
	}
	defer end()
	conn, err := p.pool.Acquire(ctx)
	if err != nil {
		return failedTx{failedBatch{err: err}}, func() {}
	}
	stop := watchSelfWait(ctx, holders, conn.Conn().PgConn())
	return conn, sync.OnceFunc(func() {
		stop()
		conn.Release()
	})
}

func (p *Pool) isFull() bool {
	_, isFull := source{pool: p.pool}.inspectPool()
	return isFull
}

// Begin begins a transaction. If the request's route uses JoinPool with this pool, the new transaction is nested in the
// route's transaction.
func (p *Pool) Begin(ctx context.Context) (pgx.Tx, error) { return p.BeginTx(ctx, pgx.TxOptions{}) }

// BeginTx is Begin with options. Inside a route's transaction, all options but the isolation level are ignored. The
// level can change only before the request's first query.
func (p *Pool) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	if tx := p.findJoined(ctx); tx != nil {
		nesting, _ := late.Allow(ctx) // If it comes too late, borrow waits.
		if inner, err := tx.nest(nesting, string(options.IsoLevel)); err == nil || p.findJoined(ctx) != nil {
			return inner, err
		}
	}
	target, end := p.borrow(ctx)
	tx, err := target.BeginTx(ctx, options)
	if err != nil {
		end()
		return nil, err
	}
	return endingTx{tx, end}, nil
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

// Query runs a query. Inside a route's transaction, all calls share one connection, so read or close the rows before
// the next call.
func (p *Pool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	target, end := p.choose(ctx)
	rows, err := target.Query(ctx, sql, args...)
	if err != nil {
		end()
	}
	return endingRows{rows, end}, err
}

// QueryRow runs a query that returns at most one row.
func (p *Pool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	target, end := p.choose(ctx)
	return endingRow{target.QueryRow(ctx, sql, args...), end}
}

// SendBatch sends several statements in one round trip.
func (p *Pool) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	target, end := p.choose(ctx)
	return endingBatch{target.SendBatch(ctx, batch), end}
}

// endingRows, endingRow, endingBatch and endingTx wrap the results of a Pool's methods. When the caller has finished
// with a result, the wrapper calls end. That lets the next goroutine use the route's transaction, or returns the
// connection that Pool.borrow took.
type endingRows struct {
	pgx.Rows
	end func()
}

func (r endingRows) Close() {
	r.Rows.Close()
	r.end()
}

func (r endingRows) Next() bool {
	if r.Rows.Next() {
		return true
	}
	r.end()
	return false
}

// Scan closes the rows after an error, as pgx does.
func (r endingRows) Scan(into ...any) error {
	err := r.Rows.Scan(into...)
	if err != nil {
		r.Close()
	}
	return err
}

type endingRow struct {
	pgx.Row
	end func()
}

func (r endingRow) Scan(into ...any) error {
	defer r.end()
	return r.Row.Scan(into...)
}

type endingBatch struct {
	pgx.BatchResults
	end func()
}

func (b endingBatch) Close() error {
	defer b.end()
	return b.BatchResults.Close()
}

type endingTx struct {
	pgx.Tx
	end func()
}

func (t endingTx) Commit(ctx context.Context) error {
	defer t.end()
	return t.Tx.Commit(ctx)
}

func (t endingTx) Rollback(ctx context.Context) error {
	defer t.end()
	return t.Tx.Rollback(ctx)
}
