package pgtest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

// Overtaken simulates a slow pool connection to force a race. Late and By are pieces of SQL text. A query that
// contains Late is held back until a query that contains By has finished, for at most 500 ms.
type Overtaken struct {
	Late, By string
	// Waiting receives a value when a query is being held back.
	Waiting chan struct{}
	ended   chan struct{}
}

// Overtake returns an Overtaken for the two query texts.
func Overtake(late, by string) *Overtaken {
	return &Overtaken{Late: late, By: by, Waiting: make(chan struct{}, 100), ended: make(chan struct{}, 100)}
}

type callKey struct{}

// TraceQueryStart implements pgx.QueryTracer.
func (o *Overtaken) TraceQueryStart(ctx context.Context, _ *pgx.Conn, query pgx.TraceQueryStartData) context.Context {
	if strings.Contains(query.SQL, o.Late) {
		o.Waiting <- struct{}{}
		select {
		case <-o.ended:
		case <-time.After(500 * time.Millisecond):
		}
	}
	return context.WithValue(ctx, callKey{}, query.SQL)
}

// TraceQueryEnd implements pgx.QueryTracer.
func (o *Overtaken) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryEndData) {
	if sql, _ := ctx.Value(callKey{}).(string); strings.Contains(sql, o.By) {
		o.ended <- struct{}{}
	}
}

// Pool opens a pool with the application's role, and makes o its query tracer.
func (o *Overtaken) Pool(t testing.TB, db *DB) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(db.AppURL)
	require.NoError(t, err)
	config.ConnConfig.Tracer = o
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}
