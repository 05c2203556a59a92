-- A procedure that commits can neither be SECURITY DEFINER nor set its search_path. This one therefore runs with its
-- caller's privileges, qualifies every name, and leaves all access to the table to purge_batch.
CREATE OR REPLACE PROCEDURE guard.purge(
    p_batch          int DEFAULT 100,
    p_max_batches    int DEFAULT NULL,
    p_in_doubt_grace interval DEFAULT '30 days',
    p_share          float8 DEFAULT NULL
)
LANGUAGE plpgsql
SECURITY INVOKER
AS $procedure$
DECLARE
    -- The purge counts as behind if clearing the backlog with pauses would take longer than c_behind. It then works
    -- without pauses, in batches of c_large keys.
    c_behind CONSTANT pg_catalog.interval := '1 minute'::pg_catalog.interval;
    c_large  CONSTANT pg_catalog.int4 := 5000;
    c_share  CONSTANT pg_catalog.float8 := 0.05::pg_catalog.float8;
    v_behind pg_catalog.bool := false;
    v_size   pg_catalog.int4;
    v_left   pg_catalog.int8 := p_batch::pg_catalog.int8 OPERATOR(pg_catalog.*) p_max_batches;
    v_from   pg_catalog.timestamptz := '-infinity'::pg_catalog.timestamptz;
    v_batch  record;
    v_began  pg_catalog.timestamptz := pg_catalog.clock_timestamp();
    -- v_mark is an earlier position of the purge, and v_marked is when the purge reached it. Together they measure how
    -- fast the purge advances.
    v_mark   pg_catalog.timestamptz;
    v_marked pg_catalog.timestamptz;
    -- Stop before the caller's statement_timeout would raise an error.
    v_limit  pg_catalog.interval := pg_catalog.current_setting('statement_timeout')::pg_catalog.interval;
    v_end    pg_catalog.timestamptz := pg_catalog.statement_timestamp() OPERATOR(pg_catalog.+) (CASE
        WHEN v_limit OPERATOR(pg_catalog.>) '0'::pg_catalog.interval THEN v_limit OPERATOR(pg_catalog.*) 0.6::pg_catalog.float8
        ELSE '100 years'::pg_catalog.interval END);
    v_share  pg_catalog.float8;
BEGIN
    IF p_batch IS NULL OR p_batch OPERATOR(pg_catalog.<) 1 OR p_batch OPERATOR(pg_catalog.>) 100000 THEN
        RAISE EXCEPTION 'p_batch must be 1 to 100000' USING ERRCODE = 'IK011';
    END IF;
    IF p_max_batches OPERATOR(pg_catalog.<) 1 THEN
        RAISE EXCEPTION 'p_max_batches must be at least 1, or null for no bound' USING ERRCODE = 'IK011';
    END IF;
    IF p_in_doubt_grace IS NULL OR p_in_doubt_grace OPERATOR(pg_catalog.<) '0'::pg_catalog.interval THEN
        RAISE EXCEPTION 'p_in_doubt_grace must not be negative' USING ERRCODE = 'IK011';
    END IF;
    IF NOT (p_share OPERATOR(pg_catalog.>) 0.0::pg_catalog.float8 AND p_share OPERATOR(pg_catalog.<=) 1.0::pg_catalog.float8) THEN
        RAISE EXCEPTION 'p_share must be above 0 and at most 1, or null to let it choose' USING ERRCODE = 'IK011';
    END IF;
    -- Override the default isolation level. Above READ COMMITTED a concurrent claim could end the purge with 40001.
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    LOOP
        v_size := LEAST(CASE WHEN v_behind THEN GREATEST(p_batch, c_large) ELSE p_batch END, v_left)::pg_catalog.int4;
        SELECT b.deleted, b.last INTO v_batch
          FROM guard.purge_batch(p_batch => v_size, p_from => v_from, p_in_doubt_grace => p_in_doubt_grace) AS b;
        COMMIT;
        SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
        v_left := v_left OPERATOR(pg_catalog.-) v_batch.deleted;
        EXIT WHEN v_batch.deleted OPERATOR(pg_catalog.<) v_size OR v_left OPERATOR(pg_catalog.<=) 0::pg_catalog.int8;
        IF pg_catalog.clock_timestamp() OPERATOR(pg_catalog.>) v_end THEN
            RAISE NOTICE 'stopped before statement_timeout (%) would end the purge; call it again for the rest', v_limit;
            EXIT;
        END IF;

        -- Pause, because claims need the same disk and CPU. The pause is proportional to the time that the batch took.
        -- It is limited to 5 seconds, because a batch that only waited for the disk took long without causing much
        -- load.
        v_share := COALESCE(p_share, CASE WHEN v_behind THEN 1.0::pg_catalog.float8 ELSE c_share END);
        IF v_share OPERATOR(pg_catalog.<) 1.0::pg_catalog.float8 THEN
            PERFORM pg_catalog.pg_sleep(LEAST(
                5.0::pg_catalog.float8,
                pg_catalog.date_part('epoch', v_end OPERATOR(pg_catalog.-) pg_catalog.clock_timestamp()),
                pg_catalog.date_part('epoch', pg_catalog.clock_timestamp() OPERATOR(pg_catalog.-) v_began)
                OPERATOR(pg_catalog.*) (1.0::pg_catalog.float8 OPERATOR(pg_catalog.-) v_share) OPERATOR(pg_catalog./) v_share));
        END IF;
        v_began := pg_catalog.clock_timestamp();

        CONTINUE WHEN v_batch.last IS NULL;
        v_from := v_batch.last;
        IF p_share IS NULL AND v_behind THEN
            v_behind := v_from OPERATOR(pg_catalog.<) (v_began OPERATOR(pg_catalog.-) c_behind);
        ELSIF p_share IS NULL AND v_marked IS NULL THEN
            v_mark := v_from;
            v_marked := v_began;
        ELSIF p_share IS NULL AND v_began OPERATOR(pg_catalog.>) (v_marked OPERATOR(pg_catalog.+) '0.5 s'::pg_catalog.interval) THEN
            -- The purge is behind if, at its current rate, it cannot clear the backlog within c_behind.
            v_behind := (v_began OPERATOR(pg_catalog.-) v_from) OPERATOR(pg_catalog.>) (
                c_behind OPERATOR(pg_catalog.*) (
                    pg_catalog.date_part('epoch', v_from OPERATOR(pg_catalog.-) v_mark) OPERATOR(pg_catalog./)
                    pg_catalog.date_part('epoch', v_began OPERATOR(pg_catalog.-) v_marked) OPERATOR(pg_catalog.-) 1.0::pg_catalog.float8));
            v_mark := v_from;
            v_marked := v_began;
        END IF;
    END LOOP;
END;
$procedure$;

COMMENT ON PROCEDURE guard.purge(int, int, interval, float8) IS
'Deletes expired keys. A key in doubt stays for a further p_in_doubt_grace, and then leaves a record in
guard.dropped_doubts for 90 days. A key within its lease, or with a note, is never deleted.
Call it outside a transaction: it commits after every p_batch rows (100 by default, 1 to 100000). It skips locked rows and
stops before a statement_timeout. p_max_batches limits one call; null means no limit.
p_share is the fraction of the time that it works (more than 0, at most 1); it pauses after each batch to make room for
claims. With null it works a twentieth of the time, or without pause and in batches of 5000 if that would not catch up
within a minute. No result of claim depends on whether it has run. Raises IK011 for invalid arguments.';
