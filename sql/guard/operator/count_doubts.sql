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
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    SELECT count(*), min(k.created_at) INTO without_note, without_note_since
      FROM guard.idempotency_keys AS k
      LEFT JOIN guard.renewals AS r
        ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
     WHERE k.response_status IS NULL AND k.note IS NULL
       AND (greatest(k.lease_until, r.lease_until) <= v_now OR k.locked_at > k.created_at);
    notes_overdue := guard.count_overdue_notes(NULL);
    SELECT count(*) INTO dropped FROM guard.dropped_doubts AS d;
END;
$function$;

COMMENT ON FUNCTION guard.count_doubts() IS
'Counts the doubt that needs a person. without_note counts the keys in doubt that no reconciler will settle, even
while a retry holds them, and without_note_since is their earliest first attempt. notes_overdue counts the keys that
no reconciler has fetched for 15 minutes, or whose verdict has been possible for two hours. dropped counts the records
of doubt that no key shows any more.';
