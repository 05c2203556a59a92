package pgtest

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// Pages runs a statement, and returns how many pages of tables and indexes it and its functions read.
//
// The catalog is left out. A session reads it again whenever DDL in any database of the server has reset its caches.
func Pages(t testing.TB, conn *pgx.Conn, statement string) int {
	t.Helper()
	const count = `SELECT sum(pg_stat_get_xact_blocks_fetched(oid))::bigint FROM pg_class WHERE oid >= 16384`
	var before, after int
	require.NoError(t, pgx.BeginFunc(t.Context(), conn, func(tx pgx.Tx) error {
		batch := &pgx.Batch{}
		batch.Queue("SET LOCAL max_parallel_workers = 0") // The counters are this process's own.
		batch.Queue(count).QueryRow(func(row pgx.Row) error { return row.Scan(&before) })
		batch.Queue(statement)
		batch.Queue(count).QueryRow(func(row pgx.Row) error { return row.Scan(&after) })
		return tx.SendBatch(t.Context(), batch).Close()
	}), statement)
	return after - before
}
