-- Locks: the key's row, until the transaction ends. It waits for a handler that is committing.
CREATE OR REPLACE FUNCTION guard.lock_doubt(
    p_scope              text,
    p_key                text,
    p_ticket             text DEFAULT NULL,
    p_schema             text DEFAULT coalesce(pg_catalog.current_schema()::text, ''),
    OUT outcome          text,
    OUT target           text,
    OUT note             text,
    OUT downstream_key   text,
    OUT first_attempt_at double precision,
    OUT status           int,
    OUT headers          text,
    OUT body             bytea
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    IF p_ticket !~ '^[0-9]+:(early|quiet|final)$' THEN
        RAISE EXCEPTION 'p_ticket must be the ticket that next_doubt returned, or null' USING ERRCODE = 'IK021';
    END IF;
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR NO KEY UPDATE;
    outcome := CASE
        WHEN v_row.app_schema IS NOT NULL AND v_row.app_schema IS DISTINCT FROM p_schema THEN 'other_schema'
        WHEN v_row.note IS NULL AND p_ticket IS NULL THEN 'no_note'
        WHEN v_row.note IS NULL OR v_row.fence::text <> split_part(p_ticket, ':', 1) THEN 'stale'
        ELSE 'locked' END;
    IF outcome IN ('other_schema', 'stale') THEN
        v_row := NULL;
    END IF;
    target := coalesce(v_row.request_path, '');
    note := v_row.note::text;
    downstream_key := coalesce(guard.downstream_key(p_scope, p_key, target, v_row.request_hash), '');
    first_attempt_at := coalesce(date_part('epoch', v_row.created_at), 0);
    status := coalesce(v_row.response_status, 0);
    headers := coalesce(v_row.response_headers::text, '{}');
    body := v_row.response_body;
END;
$function$;

COMMENT ON FUNCTION guard.lock_doubt(text, text, text, text) IS
'Locks a key, first in the transaction that records its charge. A webhook passes no ticket. status is 0 unless the key has a
stored response, which its client may have seen. The outcome is one of:
  locked        Write your rows, and call settle_doubt.
  no_note       Without a ticket: the key does not exist or needs no verdict. Record the charge if it is new.
  stale         The key was claimed or settled after the hand-out. Roll back.
  other_schema  The key belongs to another tenant. Roll back.
Raises IK001, IK002 and IK021 for invalid arguments.';
