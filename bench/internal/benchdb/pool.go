package benchdb

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/payments"
)

// PoolOptions describe a pool.
type PoolOptions struct {
	Size int
	// GuardOnly is for a database without the payment API.
	GuardOnly bool
	// Statements are prepared in addition to payonce's own.
	Statements []string
}

// OpenPool opens the kind of pool that payonce uses, and establishes all its connections.
func OpenPool(ctx context.Context, url string, options PoolOptions) (*pgxpool.Pool, error) {
	config, err := postgres.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	config.MaxConns, config.MinConns = int32(options.Size), 0 //nolint:gosec // a small number
	statements, warmUp := guard.Statements(), guard.WarmUp
	if !options.GuardOnly {
		statements, warmUp = append(statements, payments.Statements()...), payments.WarmUp
	}
	config.AfterConnect = postgres.WarmUp(warmUp)
	pool, err := postgres.OpenConfig(ctx, config, append(statements, options.Statements...)...)
	if err != nil {
		return nil, err
	}
	if err := fill(ctx, pool, options.Size); err != nil {
		pool.Close()
		return nil, err
	}
	return pool, nil
}

// Pool is OpenPool for the app role. It refuses a database whose commits are not durable.
func (d *DB) Pool(ctx context.Context, size int, statements ...string) (*pgxpool.Pool, error) {
	if err := d.CheckDurable(ctx); err != nil {
		return nil, err
	}
	return OpenPool(ctx, d.AppURL, PoolOptions{Size: size, Statements: statements})
}

// fill opens all connections of the pool, so that none is opened during a measurement.
func fill(ctx context.Context, pool *pgxpool.Pool, size int) error {
	held := make([]*pgxpool.Conn, 0, size)
	defer func() {
		for _, conn := range held {
			conn.Release()
		}
	}()
	for range size {
		conn, err := pool.Acquire(ctx)
		if err != nil {
			return fmt.Errorf("fill the pool: %w", err)
		}
		held = append(held, conn)
	}
	return nil
}
