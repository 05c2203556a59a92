-- The header of guard.stats explains why enable_bitmapscan is off.
CREATE OR REPLACE FUNCTION guard.count_doubts(
    OUT without_note       bigint,
    OUT without_note_since timestamptz,
    OUT notes_overdue      bigint,
    OUT dropped            bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
SET enable_bitmapscan = off
AS $function$
DECLARE
    v_now       timestamptz := clock_timestamp();
    v_due       timestamptz := v_now - interval '15 minutes';
    -- A verdict is possible an hour after the deadline, and the final one after a day. Each may wait an hour for its
    -- look-up, and gets one more try.
    v_undecided timestamptz := v_now - interval '3 hours';
    v_final     timestamptz := v_now - interval '26 hours';
BEGIN
    SELECT count(*), min(k.created_at) INTO without_note, without_note_since
      FROM guard.idempotency_keys AS k
      LEFT JOIN guard.renewals AS r
        ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
     WHERE k.response_status IS NULL AND k.note IS NULL
       AND (greatest(k.lease_until, r.lease_until) <= v_now OR k.locked_at > k.created_at);
    SELECT count(*) INTO notes_overdue
      FROM guard.idempotency_keys AS k
     WHERE k.note IS NOT NULL
       AND (greatest(k.due_at, k.deadline) < v_due
            OR k.deadline < CASE WHEN k.verdict IS NULL THEN v_undecided ELSE v_final END);
    SELECT count(*) INTO dropped FROM guard.dropped_doubts AS d;
END;
$function$;

COMMENT ON FUNCTION guard.count_doubts() IS
'Counts the doubt that needs a person. without_note counts the keys in doubt that no reconciler will settle, even
while a retry holds them, and without_note_since is their earliest first attempt. notes_overdue counts the keys that
no reconciler has fetched for 15 minutes, or whose verdict has been possible for two hours. dropped counts the records
of doubt that no key shows any more.';
