package main

import (
	"context"
	"errors"
	"sync"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/internal/database/postgres"
)

// openGuard returns a peer that calls the guard as payonce proxy does: in batches, on a pool of the default size.
func openGuard(ctx context.Context, l *benchdb.Server) (*peer, error) {
	return openGuardVia(ctx, l, "payonce: claim + complete", postgres.DefaultPoolSize(), guardops.Batched)
}

// openUnbatchedGuard returns a peer that commits each call separately, as the packages and direct SQL callers do.
func openUnbatchedGuard(ctx context.Context, l *benchdb.Server) (*peer, error) {
	return openGuardVia(ctx, l, guardops.UnbatchedName, poolSize, func(pool *pgxpool.Pool) guardops.Route { return guardops.Direct(pool) })
}

func openGuardVia(ctx context.Context, l *benchdb.Server, name string, size int, newRoute func(*pgxpool.Pool) guardops.Route) (*peer, error) {
	db, err := l.Database(ctx, name)
	if err != nil {
		return nil, err
	}
	pool, err := db.Pool(ctx, size)
	if err != nil {
		return nil, err
	}
	route, done := newRoute(pool), guardops.NewRequest()
	if err := errors.Join(guardops.Serve(ctx, route, done), checkConcurrentKeys(ctx, pool, route)); err != nil {
		pool.Close()
		return nil, err
	}
	return &peer{
		name:   name,
		fresh:  func(ctx context.Context) error { return guardops.Serve(ctx, route, guardops.NewRequest()) },
		replay: func(ctx context.Context) error { return guardops.Replay(ctx, pool, done) },
		close:  pool.Close,
	}, nil
}

// checkConcurrentKeys completes many keys, and checks that each can be replayed. It completes them concurrently, so
// that the check also covers batches if route is guardops.Batched.
func checkConcurrentKeys(ctx context.Context, pool *pgxpool.Pool, route guardops.Route) error {
	errs := make([]error, manyClients)
	var clients sync.WaitGroup
	for i := range errs {
		clients.Go(func() {
			request := guardops.NewRequest()
			if errs[i] = guardops.Serve(ctx, route, request); errs[i] == nil {
				errs[i] = guardops.Replay(ctx, pool, request)
			}
		})
	}
	clients.Wait()
	return errors.Join(errs...)
}
