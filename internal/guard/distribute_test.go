package guard_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestDistributeWithoutCitus(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	_, err := conn.Exec(t.Context(), "SELECT guard.distribute()")
	requireSQLState(t, err, pgtest.CitusMissing, "CREATE EXTENSION citus")
}

// citus is a fake of the extension. Its functions have the signatures of Citus
// 12.1, and record how they are called.
const citus = `
SET allow_system_table_mods = on;
CREATE SCHEMA citus;
CREATE TYPE citus.distribution_type AS ENUM ('hash', 'range', 'append');
CREATE TABLE public.calls (call bigint GENERATED ALWAYS AS IDENTITY, what text, argument text, colocated_with text, mode text);
CREATE TABLE pg_catalog.pg_dist_partition (logicalrelid regclass, partkey text, colocationid int DEFAULT 1);
CREATE FUNCTION pg_catalog.column_to_column_name(table_name regclass, column_var_text text)
RETURNS text LANGUAGE sql STABLE STRICT AS 'SELECT column_var_text';
CREATE FUNCTION pg_catalog.create_distributed_table(
    table_name regclass, distribution_column text, distribution_type citus.distribution_type DEFAULT 'hash',
    colocate_with text DEFAULT 'default', shard_count int DEFAULT NULL)
RETURNS void LANGUAGE sql AS $$
    INSERT INTO public.calls (what, argument, colocated_with, mode)
    VALUES (table_name::text, distribution_column, colocate_with, current_setting('citus.multi_shard_modify_mode'));
    INSERT INTO pg_catalog.pg_dist_partition VALUES (table_name, distribution_column);
$$;
CREATE FUNCTION pg_catalog.create_distributed_function(
    function_name regprocedure, distribution_arg_name text DEFAULT NULL, colocate_with text DEFAULT 'default',
    force_delegation boolean DEFAULT NULL)
RETURNS void LANGUAGE sql AS $$
    INSERT INTO public.calls (what, argument, colocated_with, mode)
    VALUES (function_name::text, distribution_arg_name, colocate_with, current_setting('citus.multi_shard_modify_mode'));
$$;`

func TestDistribute(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	run(t, conn, citus)
	run(t, conn, "SELECT guard.distribute()")
	calls := citusCalls(t, conn)

	require.Equal(t, citusCall{"guard.idempotency_keys", "key", "none", "sequential"}, calls[0], "the table comes first")
	for i, table := range []string{"guard.renewals", "guard.dropped_doubts"} {
		require.Equal(t, citusCall{table, "key", "guard.idempotency_keys", "sequential"}, calls[1+i])
	}
	told := map[string]citusCall{}
	for _, call := range calls[1:] {
		told[call.What] = call
	}
	for _, function := range []string{
		"guard.claim(text,text,text,bytea,interval,interval,boolean)",
		"guard.complete(text,text,bigint,integer,jsonb,bytea)",
		"guard.release(text,text,bigint)",
		"guard.extend(text,text,bigint,interval)",
		"guard.abandon(text,text,bigint)",
		"guard.hold(text,text,bigint)",
		"guard.is_held(text,text)",
		"guard.inspect(text,text)",
	} {
		require.Equal(t, citusCall{function, "p_key", "guard.idempotency_keys", "sequential"}, told[function])
	}
	for _, function := range []string{
		"guard.retry_after_ms(interval)",
		"guard.state(timestamp with time zone,timestamp with time zone,timestamp with time zone,timestamp with time zone)",
	} {
		require.Equal(t, citusCall{function, "", "default", "sequential"}, told[function], "what the others call")
	}
	for _, function := range []string{"guard.distribute(text)", "guard.stats()", "guard.purge_batch(integer,timestamp with time zone,interval)", "guard.operator_history(text,text)"} {
		require.NotContains(t, told, function, "what stays on the coordinator")
	}

	run(t, conn, "TRUNCATE public.calls")
	run(t, conn, "SELECT guard.distribute()")
	require.Equal(t, calls[3:], citusCalls(t, conn), "again: the functions, not the tables")
	_, err := conn.Exec(t.Context(), "SELECT guard.distribute('scope')")
	requireSQLState(t, err, guard.InvalidOperation, "undistribute_table")
}

func TestDistributeByScope(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	run(t, conn, citus)
	_, err := conn.Exec(t.Context(), "SELECT guard.distribute('fence')")
	requireSQLState(t, err, guard.InvalidOperation, "")
	run(t, conn, "SELECT guard.distribute('scope')")
	run(t, conn, "SELECT guard.distribute()") // keeps the earlier choice
	calls := citusCalls(t, conn)
	require.Equal(t, citusCall{"guard.idempotency_keys", "scope", "none", "sequential"}, calls[0])
	for _, call := range calls[1:] {
		require.NotEqual(t, "p_key", call.Argument, call.What)
		require.NotEqual(t, "guard.idempotency_keys", call.What)
	}
	require.Contains(t, calls, citusCall{"guard.hold(text,text,bigint)", "p_scope", "guard.idempotency_keys", "sequential"})
}

type citusCall struct{ What, Argument, ColocatedWith, Mode string }

func citusCalls(t *testing.T, conn *pgx.Conn) []citusCall {
	t.Helper()
	rows, err := conn.Query(t.Context(), `
		SELECT what, coalesce(argument, ''), colocated_with, mode
		  FROM public.calls ORDER BY call`)
	require.NoError(t, err)
	calls, err := pgx.CollectRows(rows, pgx.RowToStructByPos[citusCall])
	require.NoError(t, err)
	return calls
}
