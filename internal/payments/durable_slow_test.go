//go:build slow

package payments_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// With synchronous_commit off, PostgreSQL is killed right after each call, which goes through PgBouncer.
func TestACrashLosesNoAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.WithSetting("synchronous_commit", "off"),
		pgtest.WithSetting("wal_writer_delay", "10s"), pgtest.WithSetting("autovacuum", "off"))
	db := server.New(t)
	survives := func(call, stored string) (found bool) {
		config, err := pgx.ParseConfig(db.URL)
		require.NoError(t, err)
		pgtest.PgBouncer(t, config, "")
		conn, err := pgx.ConnectConfig(t.Context(), config)
		require.NoError(t, err)
		defer func() { _ = conn.Close(t.Context()) }()
		pgtest.RunScript(t, conn, "CHECKPOINT")
		pgtest.RunScript(t, conn, call)
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT EXISTS (SELECT FROM "+stored+")").Scan(&found))
		require.True(t, found, call)
		server.Kill()
		server.Restart(t)
		require.NoError(t, db.Conn(t).QueryRow(t.Context(), "SELECT EXISTS (SELECT FROM "+stored+")").Scan(&found))
		return found
	}
	for _, step := range []struct{ call, stored string }{
		{`SELECT payments.start_charge(
			p_merchant => 'shop', p_key => 'k', p_request_path => 'POST /', p_request_hash => sha256(''), p_order_id => 'o',
			p_charge_id => 'ch_1', p_provider => 'alipay', p_amount => 100, p_currency => 'CNY', p_number => 'o',
			p_stem => 'o_', p_direct => false)`, "payments.movements"},
		{`SELECT payments.finish_attempt('shop', 'k', fence, 'o', 'ch_1', '{"result": "pending"}', 'pending', 201)
			FROM payments.movements`, "guard.idempotency_keys WHERE completed_at IS NOT NULL"},
		{"SELECT payments.cancel_order('shop', 'o')", "payments.orders WHERE cancelled_at IS NOT NULL"},
		{"SELECT payments.create_api_key(sha256('key'), 'shop')", "payments.api_keys"},
		{"SELECT payments.revoke_api_key(left(encode(sha256('key'), 'hex'), 16))",
			"payments.api_keys WHERE revoked_at IS NOT NULL"},
	} {
		require.True(t, survives(step.call, step.stored), step.call)
	}
	// This shows that the crash can lose a commit. PostgreSQL may happen to write one, so it gets several tries.
	isLost := false
	for try := 0; try < 10 && !isLost; try++ {
		pgtest.RunScript(t, db.Conn(t), "UPDATE payments.api_keys SET label = ''")
		isLost = !survives("UPDATE payments.api_keys SET label = 'plain'", "payments.api_keys WHERE label = 'plain'")
	}
	require.True(t, isLost)
}
