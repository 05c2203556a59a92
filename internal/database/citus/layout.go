// Package citus lets background jobs query each worker of a Citus database separately. If a worker is down, the jobs
// then stop only for the merchants on that worker.
package citus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// refreshEvery is how long the list of workers is cached. It limits how late a new worker or a moved shard is
	// noticed.
	refreshEvery = 5 * time.Second
	// callTimeout limits each call that Collect makes. A worker that stops responding delays Collect by this long, but
	// only once, because later calls of Collect do not wait for that worker.
	callTimeout = 5 * time.Second
)

// DB is a connection or a pool.
type DB interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// IsDistributed reports whether Citus has distributed the table of idempotency keys. If it has, each call of a SQL
// function must run in its own transaction.
func IsDistributed(ctx context.Context, db DB) (bool, error) {
	var distributed bool
	if err := db.QueryRow(ctx, `SELECT guard.is_distributed()`).Scan(&distributed); err != nil {
		return false, fmt.Errorf("check for a distributed database: %w", err)
	}
	return distributed, nil
}

// Layout caches the list of database nodes that store payments. Without Citus, it reads that list only once.
type Layout struct {
	db    DB
	log   *slog.Logger
	known atomic.Pointer[nodeList]
	// failing maps each node whose last call failed to a mutex. Collect holds that mutex while it retries the node in
	// the background, so that only one retry runs at a time.
	failing sync.Map
}

type nodeList struct {
	nodes  []string
	readAt time.Time
}

func (l *nodeList) isSingle() bool { return slices.Equal(l.nodes, []string{""}) }

// NewLayout creates a Layout without calling the database.
func NewLayout(db DB, log *slog.Logger) *Layout { return &Layout{db: db, log: log} }

// Nodes returns one string for each Citus worker. When that string is passed as a SQL function's argument p_node,
// Citus runs the call on that worker. Without Citus, the only string is "", which means the whole database.
func (l *Layout) Nodes(ctx context.Context) ([]string, error) {
	if known := l.known.Load(); known != nil && (known.isSingle() || time.Since(known.readAt) < refreshEvery) {
		return known.nodes, nil
	}
	next := &nodeList{readAt: time.Now()}
	if err := l.db.QueryRow(ctx, `SELECT payments.list_nodes()`).Scan(&next.nodes); err != nil {
		return nil, fmt.Errorf("list the database nodes: %w", err)
	}
	l.known.Store(next)
	return next.nodes, nil
}

// IsByMerchant reports whether Citus has distributed the payment tables, which it does by merchant.
func (l *Layout) IsByMerchant(ctx context.Context) (bool, error) {
	if l.known.Load() == nil {
		if _, err := l.Nodes(ctx); err != nil {
			return false, err
		}
	}
	return !l.known.Load().isSingle(), nil
}

var errLeftOut = errors.New("a database worker does not respond, so its merchants were left out")

// CheckWorkers returns an error while Collect is skipping a worker whose last call failed.
func (l *Layout) CheckWorkers() error {
	for range l.failing.Range {
		return errLeftOut
	}
	return nil
}

// Collect calls list for all nodes concurrently and interleaves their rows. It fails if it cannot look up the nodes,
// or if every node fails.
//
// After a node fails, Collect stops waiting for it. It calls list for that node in the background instead, and
// discards the rows, until a call succeeds. So list must not claim work: nobody would process the discarded rows.
func Collect[T any](ctx context.Context, l *Layout, list func(ctx context.Context, node string) ([]T, error)) ([]T, error) {
	nodes, err := l.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	call := func(ctx context.Context, node string) ([]T, error) {
		bounded, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		rows, err := list(bounded, node)
		if len(nodes) > 1 { // A single node is never skipped, as no other node is waiting.
			l.record(ctx, node, err)
		}
		return rows, err
	}
	lists, failures := make([][]T, len(nodes)), make([]error, len(nodes))
	var running sync.WaitGroup
	for i, node := range nodes {
		stored, _ := l.failing.Load(node)
		retrying, failing := stored.(*sync.Mutex)
		if !failing {
			running.Go(func() { lists[i], failures[i] = call(ctx, node) })
			continue
		}
		failures[i] = errLeftOut
		if retrying.TryLock() {
			go func() {
				defer retrying.Unlock()
				_, _ = call(context.WithoutCancel(ctx), node)
			}()
		}
	}
	running.Wait()
	if !slices.Contains(failures, nil) {
		return nil, errors.Join(failures...)
	}
	return interleave(lists), nil
}

func (l *Layout) record(ctx context.Context, node string, err error) {
	if err == nil {
		if _, failed := l.failing.LoadAndDelete(node); failed {
			l.log.InfoContext(ctx, "background work resumes on a database worker", "node", node)
		}
	} else if ctx.Err() == nil {
		if _, failed := l.failing.LoadOrStore(node, new(sync.Mutex)); !failed {
			l.log.ErrorContext(ctx, "background work failed on a database worker, will retry", "node", node, "error", err)
		}
	}
}

// interleave takes one item from each list in turn, so that one worker's backlog does not delay
// the work of all others.
func interleave[T any](lists [][]T) []T {
	var all []T
	for i, more := 0, true; more; i++ {
		more = false
		for _, list := range lists {
			if i < len(list) {
				all, more = append(all, list[i]), true
			}
		}
	}
	return all
}
