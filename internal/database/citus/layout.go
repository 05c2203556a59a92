// Package citus lets background work address the workers of a distributed database one by one,
// so that a worker that is down stops only its own merchants.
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
	// refreshEvery is how soon a server notices a new worker or a moved shard.
	refreshEvery = 5 * time.Second
	// callTimeout is how long a worker that stops responding can delay the others. That happens
	// only once, because Collect then stops waiting for it.
	callTimeout = 5 * time.Second
)

// DB is a connection or a pool.
type DB interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// IsDistributed reports whether Citus has distributed the keys. Each call must then be a
// transaction of its own.
func IsDistributed(ctx context.Context, db DB) (bool, error) {
	var distributed bool
	if err := db.QueryRow(ctx, `SELECT guard.is_distributed()`).Scan(&distributed); err != nil {
		return false, fmt.Errorf("check for a distributed database: %w", err)
	}
	return distributed, nil
}

// Layout caches the nodes that store payments. Without Citus, it queries the database only once.
type Layout struct {
	db    DB
	log   *slog.Logger
	known atomic.Pointer[nodeList]
	// failing has a mutex for each node whose last call failed. It is held during a retry.
	failing sync.Map
}

type nodeList struct {
	nodes  []string
	readAt time.Time
}

func (l *nodeList) isSingle() bool { return slices.Equal(l.nodes, []string{""}) }

// NewLayout creates a Layout without calling the database.
func NewLayout(db DB, log *slog.Logger) *Layout { return &Layout{db: db, log: log} }

// Nodes returns the values for the SQL parameter p_node: one for each worker, or only "".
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

// IsByMerchant reports whether the payment tables are distributed.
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

// Collect calls list for all nodes concurrently and interleaves their rows. It fails only if every node fails. After a
// node has failed, Collect stops waiting for it, and calls it in the background until it responds. The rows of those
// background calls are discarded, so list must not claim the rows that it returns.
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
