//go:build slow

package sql_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// The test sends the statements of https://docs.postgrest.org/en/v12/references/transactions.html.
func TestStoredProcedureChargesOnce(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner := db.Conn(t)
	runFile(t, owner, "postgrest/example.sql")
	pgtest.RunScript(t, owner, "REVOKE USAGE ON SCHEMA guard FROM payonce_app")
	begin := func(conn *pgx.Conn) string {
		pgtest.RunScript(t, conn, `BEGIN; SELECT set_config('request.jwt.claims', '{"sub": "user-17"}', true),
			set_config('request.headers', '{"idempotency-key": "k"}', true)`)
		var response string
		require.NoError(t, conn.QueryRow(t.Context(), `
			SELECT concat_ws(' ', current_setting('response.status'), body, current_setting('response.headers'))
			  FROM public.pay(amount => 500) AS body`).Scan(&response))
		return response
	}
	pooled := db.AppConn(t)
	request := func() string {
		defer pgtest.RunScript(t, pooled, "COMMIT")
		return begin(pooled)
	}

	killed := db.AppConn(t)
	require.Regexp(t, "^201 ", begin(killed))
	require.Regexp(t, `^409 .*key_in_progress.*\{"Retry-After" : "1"\}`, request())
	require.NoError(t, killed.PgConn().Conn().Close())
	pgtest.RunScript(t, owner, "BEGIN; LOCK public.account_charges; COMMIT") // This waits for the rollback.

	require.Regexp(t, "^201 ", begin(pooled))
	_, err := pooled.Exec(t.Context(), "SET LOCAL statement_timeout = 10; SELECT pg_sleep(600)")
	require.ErrorContains(t, err, "statement timeout")
	pgtest.RunScript(t, pooled, "ROLLBACK")

	const paid = `201 {"id":3,"user_id":"user-17","amount":500} [{"Content-Type" : "application/json"}`
	require.Equal(t, paid+"]", request())
	require.Equal(t, paid+`, {"Idempotency-Replayed" : "true"}]`, request())
	var charges int
	require.NoError(t, owner.QueryRow(t.Context(), "SELECT count(*) FROM public.account_charges").Scan(&charges))
	require.Equal(t, 1, charges)
}
