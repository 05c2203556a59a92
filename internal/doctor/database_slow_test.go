//go:build slow

package doctor

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// requireNote expects a finding, and that it leaves the exit code alone.
func requireNote(t *testing.T, conn *pgx.Conn, code Code, what string) {
	t.Helper()
	report, err := Examine(t.Context(), conn)
	require.NoError(t, err)
	require.Contains(t, report.Findings, code.newFinding("%s", what))
	require.Equal(t, Note, code.newFinding("").Severity)
}

func TestNotesOnAWorkingDatabase(t *testing.T) {
	t.Parallel()
	conn := healthy(t)
	run(t, conn, here(`GRANT CONNECT ON DATABASE %I TO PUBLIC`)+`;
		CREATE ROLE blog LOGIN IN ROLE payonce_app; CREATE ROLE stranger LOGIN; CREATE ROLE team IN ROLE payonce_app`)
	requireNote(t, conn, ConnectOpen,
		"PUBLIC may connect, and so may these members of payonce_app: blog, payonce_test_app")
	server := again(t, conn, "payonce_test_app")
	makeHealthy(t, conn)
	require.Empty(t, codes(t, conn))
	require.NotContains(t, codes(t, server), PurgeJobStalled, "the server's role sees the scheduler too")

	run(t, conn, `CREATE DATABASE gb ENCODING 'EUC_CN' LOCALE 'C' TEMPLATE template0`)
	config := conn.Config().Copy()
	config.Database = "gb"
	other, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	requireNote(t, other, EncodingNotUTF8, "server_encoding is EUC_CN, and client_encoding is EUC_CN")
	require.NoError(t, other.Close(context.WithoutCancel(t.Context())))

	run(t, conn, anOldKey+`UPDATE guard.idempotency_keys SET response_status = 200, response_headers = '{}',
		response_body = '', completed_at = now(), expires_at = now() - interval '5 days'`)
	requireNote(t, conn, PurgeJobStalled, "job payonce-purge (0 3 * * *) has not run for 25 hours")
	stalled := PurgeJobStalled.newFinding("pg_cron's scheduler is not running")
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		run(t, conn, `SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE backend_type ~ 'pg_cron'`)
		report, err := Examine(t.Context(), server)
		require.NoError(c, err)
		require.Contains(c, report.Findings, stalled)
	}, time.Minute, 100*time.Millisecond)
}
