//go:build slow && nightly

package guard_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// largeTable inserts so many keys that guard.stats estimates its counts. Of every 100 keys, one is held, one is in
// doubt, one is expired, and the rest are completed.
const largeTable = `
INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, response_status, response_headers,
    response_body, locked_at, lease_until, completed_at, created_at, expires_at)
SELECT 'scope ' || n % 100, 'key ' || n, 'POST /p', sha256('a'), 1, CASE WHEN done THEN 200 END, CASE WHEN done THEN '{}'::jsonb END,
       CASE WHEN done THEN decode(repeat('00', 1500), 'hex') END, at, at + CASE n % 100 WHEN 1 THEN interval '1 day' ELSE '1 minute' END,
       CASE WHEN done THEN at END, at, at + CASE n % 100 WHEN 3 THEN interval '1 minute' ELSE '1 day' END
  FROM generate_series(1, 50000) AS n, LATERAL (SELECT now() - interval '1 hour' - n * interval '1 ms', n % 100 NOT IN (1, 2)) AS t (at, done)`

// On a large table of keys, each operator query and each purge batch must read only a small part of the table.
func TestManyKeys(t *testing.T) {
	t.Parallel()
	conn := pgtest.Unused(t).Conn(t)
	run(t, conn, largeTable)
	run(t, conn, "VACUUM ANALYZE guard.idempotency_keys")
	var pages int
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT guard.table_pages()").Scan(&pages))
	require.Greater(t, pages, 8000)
	for _, statement := range []string{
		"SELECT guard.stats()",
		"SELECT guard.operator_list()",
		"SELECT guard.operator_list(p_scope => 'scope 1')",
		"SELECT guard.operator_list(p_prefix => 'key 4999')",
		"SELECT guard.operator_list(p_state => 'held')",
		"SELECT guard.operator_list(p_state => 'in_doubt')",
		"SELECT guard.operator_list(p_state => 'completed')",
		"SELECT guard.operator_list(p_state => 'expired')",
		"SELECT guard.purge_batch(p_batch => 100, p_from => '-infinity', p_in_doubt_grace => '30 days')",
	} {
		read := pgtest.Pages(t, conn, statement)
		t.Logf("%d of %d pages: %s", read, pages, statement)
		require.Less(t, read, pages/4, statement)
	}
}

// The metrics read a small part of a large table, also without statistics, and with those from before a purge.
func TestStatsOfManyKeysWithBadStatistics(t *testing.T) {
	t.Parallel()
	conn := pgtest.Unused(t).Conn(t)
	run(t, conn, "ALTER TABLE guard.idempotency_keys SET (autovacuum_enabled = off)")
	run(t, conn, largeTable)
	check := func(share int) {
		t.Helper()
		var pages, total int
		const count = "SELECT guard.table_pages(), total FROM guard.stats(), guard.count_doubts()"
		require.NoError(t, conn.QueryRow(t.Context(), count).Scan(&pages, &total))
		require.InEpsilon(t, 50000, total, 0.1)
		require.Less(t, pgtest.Pages(t, conn, count), pages*share/100)
	}
	check(75) // the sample has 4,096 of about 10,000 pages
	run(t, conn, "UPDATE guard.idempotency_keys SET expires_at = expires_at - interval '2 days'")
	run(t, conn, "ANALYZE guard.idempotency_keys")
	run(t, conn, "TRUNCATE guard.idempotency_keys")
	run(t, conn, largeTable)
	run(t, conn, "VACUUM guard.idempotency_keys")
	check(25)
}

// The purge deletes a few expired keys in small batches, and switches to large batches when there are many.
func TestPurgeChoosesItsPace(t *testing.T) {
	t.Parallel()
	conn := pgtest.Unused(t).Conn(t)
	run(t, conn, `
		CREATE TABLE public.batches (size bigint);
		CREATE FUNCTION public.note() RETURNS trigger LANGUAGE plpgsql AS $$
		BEGIN
		    INSERT INTO public.batches SELECT count(*) FROM gone;
		    RETURN NULL;
		END $$;
		CREATE TRIGGER note AFTER DELETE ON guard.idempotency_keys REFERENCING OLD TABLE AS gone
		    FOR EACH STATEMENT EXECUTE FUNCTION public.note()`)
	largest := func(keys int) (size int) {
		t.Helper()
		_, err := conn.Exec(t.Context(), `
			INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, response_status, response_headers,
			    response_body, locked_at, lease_until, completed_at, created_at, expires_at)
			SELECT 's', n::text, 'POST /p', sha256('a'), 1, 200, '{}', '', now(), now(), now(), now(), now() - interval '1 hour'
			  FROM generate_series(1, $1::int) AS n`, keys)
		require.NoError(t, err)
		run(t, conn, "TRUNCATE public.batches")
		run(t, conn, "CALL guard.purge()")
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT max(size) FROM public.batches HAVING sum(size) = $1", keys).Scan(&size))
		return size
	}
	require.Equal(t, 100, largest(200))
	require.Equal(t, 5000, largest(50000))
}
