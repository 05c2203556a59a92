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

// Overtaken makes a slow connection of a pool's: a call with Late in its text
// reaches the database after the next one with By, if that comes in a moment.
type Overtaken struct {
	Late, By string
	// Waiting gets a value when a call is held up.
	Waiting chan struct{}
	ended   chan struct{}
}

// Overtake makes an Overtaken.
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

// Pool opens a pool of the application's whose calls o sees.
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
