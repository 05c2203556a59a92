-- Unfinished keys are always counted exactly, through their partial index. Completed keys are counted exactly if the
-- table has at most c_pages pages. In a larger table, at most c_expired expired keys are counted, and the other figures
-- are estimates.
--
-- enable_bitmapscan is off because, between vacuums, the index of unfinished keys has a dead entry for every completed
-- request. A plain index scan marks each such entry as dead and skips it from then on. A bitmap scan would read all
-- their rows on every call.
--
-- enable_sort is off so that the oldest expired key comes from the start of its index. With missing or old statistics,
-- min() would read every expired key.
CREATE OR REPLACE FUNCTION guard.stats()
RETURNS TABLE (
    total                 bigint,
    held                  bigint,
    in_doubt              bigint,
    completed             bigint,
    expired               bigint,
    oldest_expired_at     timestamptz,
    oldest_lease_past_due timestamptz,
    in_doubt_since        timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
AS $function$
DECLARE
    c_pages   CONSTANT int := 4096;
    c_expired CONSTANT int := 20000;
    v_now     timestamptz := clock_timestamp();
    v_pages   bigint := guard.table_pages();
    v_density float8;
BEGIN
    SELECT count(*) FILTER (WHERE k.lease_until > v_now),
           count(*) FILTER (WHERE k.lease_until <= v_now),
           min(k.lease_until) FILTER (WHERE k.lease_until <= v_now),
           -- in_doubt_since also covers a key that was taken over, while its new attempt runs.
           min(k.created_at) FILTER (WHERE k.lease_until <= v_now OR k.locked_at > k.created_at)
      INTO held, in_doubt, oldest_lease_past_due, in_doubt_since
      FROM (SELECT k.created_at, k.locked_at, greatest(k.lease_until, r.lease_until) AS lease_until
              FROM guard.idempotency_keys AS k
              LEFT JOIN guard.renewals AS r
                ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
             WHERE k.response_status IS NULL) AS k;

    SELECT k.expires_at INTO oldest_expired_at
      FROM guard.idempotency_keys AS k
     WHERE k.response_status IS NOT NULL AND k.expires_at <= v_now AND k.note IS NULL
     ORDER BY k.expires_at LIMIT 1;

    -- Keys per page at the last VACUUM or ANALYZE; null before the first one.
    SELECT c.reltuples / c.relpages INTO v_density
      FROM pg_class AS c
     WHERE c.oid = 'guard.idempotency_keys'::regclass AND c.relpages > 0 AND c.reltuples > 0;
    IF v_pages > c_pages AND v_density IS NULL THEN
        SELECT count(*)::float8 / c_pages INTO v_density
          FROM guard.idempotency_keys TABLESAMPLE SYSTEM (100.0 * c_pages / v_pages);
    END IF;
    IF v_pages <= c_pages THEN
        SELECT count(*) FILTER (WHERE k.expires_at > v_now OR k.note IS NOT NULL),
               count(*) FILTER (WHERE k.expires_at <= v_now AND k.note IS NULL)
          INTO completed, expired
          FROM guard.idempotency_keys AS k
         WHERE k.completed_at IS NOT NULL;
    ELSE
        SELECT count(*) INTO expired
          FROM (SELECT 1 FROM guard.idempotency_keys AS k
                 WHERE k.response_status IS NOT NULL AND k.expires_at <= v_now AND k.note IS NULL
                 LIMIT c_expired) AS e;
        IF expired = c_expired THEN
            SELECT greatest(expired, (v_pages * v_density * count(*) FILTER (WHERE b.bound <= v_now) / greatest(count(*), 1))::bigint)
              INTO expired
              FROM pg_stats AS s,
                   unnest(s.histogram_bounds::text::timestamptz[]) AS b (bound)
             WHERE s.schemaname = 'guard' AND s.tablename = 'idempotency_keys' AND s.attname = 'expires_at';
        END IF;
        completed := greatest((v_pages * v_density)::bigint - held - in_doubt - expired, 0);
    END IF;
    total := held + in_doubt + completed + expired;
    RETURN NEXT;
END;
$function$;

COMMENT ON FUNCTION guard.stats() IS
'Counts the keys, in total and by state. It also returns when the oldest expired key expired, when the oldest lease ended
without a response, and since when a key has been in doubt, even if a retry now holds it. held and in_doubt are exact.
completed and total are estimates if the table exceeds 32 MB, and so is expired above 20,000.';
