-- Each batch continues where the previous one ended. Deleted rows stay in the index until a vacuum, so a scan from the
-- start would read them again. The header of stats explains why enable_bitmapscan is off.
-- Locks: the deleted rows, until the caller commits. It skips locked rows.
CREATE OR REPLACE FUNCTION guard.purge_batch(
    p_batch          int,
    p_from           timestamptz,
    p_in_doubt_grace interval,
    OUT deleted      int,
    OUT last         timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
-- @plpgsql_check_options: other_warnings = off, extra_warnings = off
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_rows  tid[];
    v_error text;
    v_whole boolean;
BEGIN
    IF guard.is_distributed() THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        -- Citus cannot lock rows across shards, so each shard commits a batch of its own. The next batch starts from
        -- the position of the shard that is furthest behind. A worker that is down is left out.
        SELECT coalesce(sum((b.batch ->> 0)::int), 0), min((b.batch ->> 1)::timestamptz) FILTER (WHERE (b.batch ->> 0)::int = p_batch),
               CASE WHEN NOT bool_or(s.success) THEN min(s.result) END, bool_and(s.success)
          INTO deleted, last, v_error, v_whole
          FROM run_command_on_shards('guard.idempotency_keys', format($query$
                   WITH gone AS (
                       DELETE FROM %%1$s WHERE ctid = ANY (ARRAY(
                           SELECT ctid FROM %%1$s WHERE response_status IS NOT NULL AND expires_at BETWEEN %2$L AND %3$L AND note IS NULL
                            ORDER BY expires_at LIMIT %1$s FOR UPDATE SKIP LOCKED))
                       RETURNING expires_at)
                   SELECT jsonb_build_array(count(*), max(expires_at)) FROM gone
               $query$, p_batch, to_jsonb(p_from) ->> 0, to_jsonb(v_now) ->> 0)) AS s,
               LATERAL (SELECT CASE WHEN s.success THEN s.result::jsonb END) AS b (batch);
        IF v_error IS NOT NULL THEN
            RAISE EXCEPTION 'no shard could be purged: %', v_error USING ERRCODE = '57P03';
        END IF;
        IF v_whole AND deleted < p_batch THEN
            deleted := deleted + guard.purge_doubts(p_batch - deleted, p_in_doubt_grace, v_now);
        END IF;
        RETURN;
    END IF;
    WITH due AS (
        SELECT k.ctid AS address, k.expires_at
          FROM guard.idempotency_keys AS k
         WHERE k.response_status IS NOT NULL
           AND k.expires_at >= p_from
           AND k.expires_at <= v_now
           AND k.note IS NULL
         ORDER BY k.expires_at
         LIMIT p_batch
           FOR UPDATE SKIP LOCKED
    )
    SELECT coalesce(array_agg(due.address), '{}'), max(due.expires_at) INTO v_rows, last
      FROM due;
    DELETE FROM guard.idempotency_keys AS k
     WHERE k.ctid = ANY (v_rows);
    deleted := cardinality(v_rows);
    IF deleted < p_batch THEN
        deleted := deleted + guard.purge_doubts(p_batch - deleted, p_in_doubt_grace, v_now);
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.purge_batch(int, timestamptz, interval) IS
'Internal: deletes at most p_batch keys that expired at p_from or later, oldest first, for the procedure purge. Returns how many
it deleted and when the last of them expired. On Citus, p_batch applies to each shard.';
