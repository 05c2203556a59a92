package postgres

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/timeouts"
)

const (
	// defaultCallTimeout limits a database call whose context has no deadline, in a pool from OpenForServer.
	defaultCallTimeout = 10 * time.Second
	// pingTimeout limits the pings that check the idle connections after a call has timed out.
	pingTimeout = 3 * time.Second
)

// OpenForServer is like OpenPrimary, but for a long-running process that must survive a failover.
//
// When the primary loses power, connections to it stay open but never respond. Every call therefore gets a deadline,
// and a timeout triggers a check of all idle connections.
func OpenForServer(ctx context.Context, config *pgxpool.Config, statements ...string) (*pgxpool.Pool, error) {
	deadlines, tracing := new(deadlineTracer), config.ConnConfig.Tracer
	config.ConnConfig.Tracer = deadlines
	if tracing != nil {
		config.ConnConfig.Tracer = multitracer.New(deadlines, tracing)
	}
	pool, err := OpenPrimary(ctx, config, statements...)
	deadlines.pool.Store(pool)
	return pool, err
}

type callTimeoutKey struct{}

// cancelKey is the context key under which a call's cancel function is stored. There are two keys, because pgx may
// prepare a statement in the middle of a query. With one key, the end of the preparation would cancel the query.
type cancelKey int

const (
	queryCancel cancelKey = iota
	prepareCancel
)

// WithCallTimeout replaces the default deadline of each call that is made with the returned context.
func WithCallTimeout(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, callTimeoutKey{}, timeout)
}

// deadlineTracer gives every call a deadline, so that no caller can forget it. It uses pgx's tracing hooks, because pgx
// runs each call with the context that they return.
type deadlineTracer struct {
	pool     atomic.Pointer[pgxpool.Pool]
	checking atomic.Bool
}

func (*deadlineTracer) start(ctx context.Context, key cancelKey) context.Context {
	if _, bounded := ctx.Deadline(); bounded {
		return ctx
	}
	within, set := ctx.Value(callTimeoutKey{}).(time.Duration)
	if !set {
		within = timeouts.Scale(defaultCallTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	return context.WithValue(ctx, key, cancel)
}

func (d *deadlineTracer) end(ctx context.Context, key cancelKey, err error) {
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) && d.checking.CompareAndSwap(false, true) {
		go d.checkIdleConnections(context.WithoutCancel(ctx))
	}
	if cancel, ours := ctx.Value(key).(context.CancelFunc); ours {
		cancel()
	}
}

// checkIdleConnections closes the idle connections that do not respond to a ping. Otherwise each dead connection would
// make one more call wait until its timeout.
func (d *deadlineTracer) checkIdleConnections(ctx context.Context) {
	defer d.checking.Store(false)
	pool := d.pool.Load()
	if pool == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	var pings sync.WaitGroup
	for _, conn := range pool.AcquireAllIdle(ctx) {
		pings.Go(func() {
			defer conn.Release()
			_ = conn.Ping(ctx) // A timeout closes the connection.
		})
	}
	pings.Wait()
}

func (d *deadlineTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return d.start(ctx, queryCancel)
}

func (d *deadlineTracer) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	d.end(ctx, queryCancel, data.Err)
}

func (d *deadlineTracer) TracePrepareStart(ctx context.Context, _ *pgx.Conn, _ pgx.TracePrepareStartData) context.Context {
	return d.start(ctx, prepareCancel)
}

func (d *deadlineTracer) TracePrepareEnd(ctx context.Context, _ *pgx.Conn, data pgx.TracePrepareEndData) {
	d.end(ctx, prepareCancel, data.Err)
}
