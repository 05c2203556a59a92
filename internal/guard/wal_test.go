//go:build slow

package guard_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// quiet returns a session on a server where only the test writes WAL: there is
// no autovacuum, no extension, no checkpoint, and no periodic record of running
// transactions, which wal_level replica would write.
func quiet(t *testing.T) *pgx.Conn {
	t.Helper()
	conn := pgtest.Server(t, pgtest.WithoutChecksums(),
		pgtest.WithSetting("autovacuum", "off"),
		pgtest.WithSetting("wal_level", "minimal"),
		pgtest.WithSetting("max_wal_senders", "0"),
		pgtest.WithSetting("shared_preload_libraries", ""),
		pgtest.WithSetting("checkpoint_timeout", "1d"),
	).New(t).Conn(t)
	var hints string
	require.NoError(t, conn.QueryRow(t.Context(),
		"SELECT current_setting('data_checksums') || ' ' || current_setting('wal_log_hints')").Scan(&hints))
	require.Equal(t, "off off", hints, "a hint bit that is set while reading is then no WAL")
	return conn
}

// footprint is what a transaction wrote in PostgreSQL.
type footprint struct {
	walBytes int64
	// xid says whether the transaction needed a transaction ID, as every write
	// and row lock does.
	xid bool
	// written counts row versions written and deleted.
	written int64
	// rows has each row's ctid, and the transactions that wrote and locked it.
	rows []string
}

const (
	countWrites = `SELECT coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0)::bigint FROM pg_stat_user_tables`
	rowHeaders  = `
		SELECT concat_ws(' ', key, ctid, xmin, xmax) FROM guard.idempotency_keys
		UNION ALL
		SELECT concat_ws(' ', order_id, ctid, xmin, xmax) FROM payments.orders
		ORDER BY 1`
)

func footprintOf(t *testing.T, conn *pgx.Conn, level pgx.TxIsoLevel, call string) (left footprint) {
	t.Helper()
	scan := func(sql string, target any, args ...any) {
		t.Helper()
		require.NoError(t, conn.QueryRow(t.Context(), sql, args...).Scan(target))
	}
	var start string
	var before, after int64
	run(t, conn, "SELECT pg_stat_force_next_flush()")
	scan(countWrites, &before)
	scan("SELECT pg_current_wal_insert_lsn()::text", &start)
	tx, err := conn.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: level})
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) }()
	_, err = tx.Exec(t.Context(), call)
	require.NoError(t, err, call)
	require.NoError(t, tx.QueryRow(t.Context(), "SELECT pg_current_xact_id_if_assigned() IS NOT NULL").Scan(&left.xid))
	require.NoError(t, tx.Commit(t.Context()))
	scan("SELECT (pg_current_wal_insert_lsn() - $1::pg_lsn)::bigint", &left.walBytes, start)
	run(t, conn, "SELECT pg_stat_force_next_flush()")
	scan(countWrites, &after)
	left.written = after - before
	left.rows = rows(t, conn, rowHeaders)
	return left
}

// A replay, a conflict and a mismatch write nothing: no WAL, no row version, no
// transaction id, and so no lock on a row.
func TestReadingAnswersWriteNothing(t *testing.T) {
	t.Parallel()
	conn := quiet(t)
	run(t, conn, `
		SELECT guard.claim('m', 'held', 'POST /x', sha256('a'));
		SELECT guard.complete('m', 'done', c.fence, 200, NULL, 'x') FROM guard.claim('m', 'done', 'POST /x', sha256('a')) AS c;
		SELECT payments.start_charge('m', 'charge', 'POST /x', sha256('a'), 'o', 'ch_1',
			'alipay', 1, 'EUR', 'o', 'stem', true);
		SELECT payments.apply_webhook('event', 'paid',
			jsonb_build_object('provider', 'alipay', 'number', 'o', 'order_id', 'o', 'trade_no', 't', 'amount', 1, 'currency', 'EUR'))`)

	answers := map[string]string{}
	for outcome, arguments := range map[string]string{
		"conflict":              "'m', 'held', 'POST /x', sha256('a')",
		"mismatch":              "'m', 'held', 'POST /x', sha256('b')",
		"mismatch of the path":  "'m', 'held', 'POST /y', sha256('a')",
		"replay":                "'m', 'done', 'POST /x', sha256('a')",
		"mismatch, once done":   "'m', 'done', 'POST /x', sha256('b')",
		"conflict of a charge":  "'m', 'charge', 'POST /x', sha256('a')",
		"mismatch of a charge":  "'m', 'charge', 'POST /x', sha256('b')",
		"mismatch of a webhook": "'webhook', 'event', 'POST /x', sha256('a')",
	} {
		answers["claim: "+outcome] = "SELECT guard.claim(" + arguments + ")"
		answers["open_request: "+outcome] = "SELECT guard.open_request(" + arguments + ")"
		answers["start_charge: "+outcome] = "SELECT payments.start_charge(" + arguments + ", 'o', 'ch_2', 'alipay', 1, 'EUR', 'o', 'stem', true)"
		answers["start_refund: "+outcome] = "SELECT payments.start_refund(" + arguments + ", 'o', 're', 'token', 1)"
		answers["create_order: "+outcome] = "SELECT payments.create_order(" + arguments + ", 'o2', 1, 'EUR', NULL, 201, NULL, NULL)"
	}
	answers["apply_webhook: duplicate"] = `
		SELECT payments.apply_webhook('event', 'paid',
			jsonb_build_object('provider', 'alipay', 'number', 'o', 'order_id', 'o', 'trade_no', 't', 'amount', 1, 'currency', 'EUR'))`

	for _, answer := range answers {
		// Run each call once before measuring. A first call reads the catalog, which may prune catalog pages and so
		// write WAL.
		run(t, conn, answer)
	}
	run(t, conn, "VACUUM")
	run(t, conn, "CHECKPOINT")
	untouched := footprint{rows: rows(t, conn, rowHeaders)}
	require.Len(t, untouched.rows, 5)
	for _, level := range []pgx.TxIsoLevel{pgx.ReadCommitted, pgx.RepeatableRead, pgx.Serializable} {
		for name, answer := range answers {
			require.Equal(t, untouched, footprintOf(t, conn, level, answer), "%s, %s", level, name)
		}
	}

	// Check that each measurement does detect a write.
	left := footprintOf(t, conn, pgx.ReadCommitted, "SELECT guard.claim('m', 'new', 'POST /x', sha256('a'))")
	require.Positive(t, left.walBytes)
	require.True(t, left.xid)
	require.EqualValues(t, 1, left.written)
	require.NotEqual(t, untouched.rows, left.rows)
	unlocked := left.rows
	left = footprintOf(t, conn, pgx.ReadCommitted, "SELECT FROM guard.idempotency_keys FOR KEY SHARE")
	require.True(t, left.xid, "a lock on a row is seen")
	require.Positive(t, left.walBytes)
	require.NotEqual(t, unlocked, left.rows)
}
