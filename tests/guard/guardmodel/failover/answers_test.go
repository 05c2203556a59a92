//go:build slow

package failover_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/replication"
)

// TestAnswersWaitForTheStandby checks calls whose result depends on rows that another session wrote, such as a replay.
// Such a call must not return until the standby has those rows too (fault pattern FF-34).
func TestAnswersWaitForTheStandby(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.Durable(), pgtest.WithSetting("shared_preload_libraries", ""))
	db := server.New(t)
	owner := db.Conn(t)
	exec := func(sql string) {
		_, err := owner.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	exec(`
		CREATE FUNCTION public.claim(p_key text, p_body text DEFAULT 'a') RETURNS text LANGUAGE sql AS
		$$ SELECT outcome FROM guard.claim(p_scope => 's', p_key => p_key, p_request_path => 'POST /',
		                                   p_request_hash => sha256(convert_to(p_body, 'UTF8'))) $$;
		CREATE FUNCTION public.complete(p_key text, p_fence bigint) RETURNS text LANGUAGE sql AS
		$$ SELECT outcome FROM guard.complete(p_scope => 's', p_key => p_key, p_fence => p_fence, p_status => 200,
		                                      p_headers => NULL, p_body => NULL) $$;
		CREATE FUNCTION public.notify() RETURNS text LANGUAGE sql AS
		$$ SELECT payments.apply_webhook('event', 'paid',
			jsonb_build_object('provider', 'alipay', 'number', 'nobody''s', 'order_id', 'nobody''s', 'trade_no', 'trade', 'amount', 100, 'currency', 'CNY')) $$;
		SELECT public.claim('held'), public.claim('done'), public.notify();
		SELECT public.complete('done', fence) FROM guard.idempotency_keys WHERE key = 'done';
		INSERT INTO payments.orders (order_id, merchant, amount, currency, status, paid_charge_id, created_at, updated_at)
		VALUES ('paid', 's', 100, 'CNY', 'paid', 'paid', now(), now()), ('open', 's', 100, 'CNY', 'pending', NULL, now(), now());
		INSERT INTO payments.movements (movement_id, order_id, merchant, idempotency_key, fence, provider, method, amount, currency,
		       attempt, status, created_at, updated_at)
		VALUES ('paid', 'paid', 's', 'k', 1, 'alipay', '', 100, 'CNY', 1, 'succeeded', now(), now());
		SELECT payments.operator_resolve_case(case_id, 'me', 'seen') FROM payments.cases`)
	db.LoseStandby(t)
	// Turn the standby wait off, so that the database can be dropped.
	t.Cleanup(func() { _ = replication.Await(context.Background(), server, "") })

	asking, err := postgres.Connect(t.Context(), db.URL)
	require.NoError(t, err)
	t.Cleanup(func() { _ = asking.Close(context.WithoutCancel(t.Context())) })
	for sql, expected := range map[string]string{
		"SELECT public.claim('done')":                                                                    "replay",
		"SELECT public.claim('held')":                                                                    "conflict",
		"SELECT public.claim('done', 'b')":                                                               "mismatch",
		"SELECT public.complete('done', 1)":                                                              "replay",
		"SELECT public.complete('gone', 1)":                                                              "gone",
		"SELECT public.notify()":                                                                         "duplicate",
		"SELECT status FROM payments.get_order('s', 'paid')":                                             "paid",
		"SELECT (movement).status FROM payments.get_movement('s', 'paid', 'charge')":                     "succeeded",
		"SELECT outcome FROM guard.operator_take('s', 'done', 'release', 'me', 'why')":                   "completed",
		"SELECT outcome FROM guard.operator_take('s', 'gone', 'release', 'me', 'why')":                   "gone",
		"SELECT payments.operator_resolve_case((SELECT min(case_id) FROM payments.cases), 'me', 'seen')": "ended",
	} {
		var answer string
		failed := make(chan error, 1)
		go func() { failed <- asking.QueryRow(t.Context(), sql, pgx.QueryExecModeExec).Scan(&answer) }()
		cancelWait(t, owner, sql)
		require.ErrorContains(t, <-failed, "SQLSTATE 01000", sql)
		require.Equal(t, expected, answer, sql)
	}
	// Unlike the calls above, reading a pending order reports no final result, so it does not wait for the standby.
	var status string
	require.NoError(t, asking.QueryRow(t.Context(), "SELECT status FROM payments.get_order('s', 'open')").Scan(&status))
}

// cancelWait waits until a session is waiting for the standby, and then cancels that wait.
func cancelWait(t *testing.T, owner *pgx.Conn, doing string) {
	t.Helper()
	require.Eventually(t, func() bool {
		var cancelled bool
		err := owner.QueryRow(t.Context(), `
			SELECT coalesce(bool_or(pg_cancel_backend(pid)), false) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`).Scan(&cancelled)
		return err == nil && cancelled
	}, time.Minute, 10*time.Millisecond, "%s: did not wait", doing)
}
