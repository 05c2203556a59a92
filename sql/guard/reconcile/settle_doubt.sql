-- Locks: the same as lock_doubt.
CREATE OR REPLACE FUNCTION guard.settle_doubt(
    p_scope     text,
    p_key       text,
    p_ticket    text,
    p_verdict   text,
    p_status    int,
    p_headers   text,
    p_body      bytea,
    p_schema    text DEFAULT coalesce(pg_catalog.current_schema()::text, ''),
    OUT outcome text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_stage text := split_part(p_ticket, ':', 2);
    v_row   guard.idempotency_keys;
    v_kept  timestamptz;
BEGIN
    IF (p_verdict = 'paid' OR p_verdict IN ('unpaid', 'closed') AND p_ticket IS NOT NULL) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_verdict must be paid, or with a ticket unpaid or closed' USING ERRCODE = 'IK021';
    END IF;
    outcome := (guard.lock_doubt(p_scope, p_key, p_ticket, p_schema)).outcome;
    IF outcome <> 'locked' THEN
        RETURN;
    END IF;
    -- A call may still be on its way to the provider, or missing from its look-up.
    IF p_verdict = 'unpaid' AND v_stage = 'early' THEN
        outcome := 'too_early';
        RETURN;
    END IF;

    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    -- This never replaces a stored response.
    PERFORM guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence,
                           p_status => p_status, p_headers => p_headers::jsonb, p_body => p_body);
    v_kept := clock_timestamp() + interval '720 hours';
    -- A hand-out's pause stays, or repeated webhooks could keep one key ahead of all others.
    v_row.due_at := greatest(v_row.due_at, v_row.deadline + interval '24 hours');
    IF v_stage = 'final' THEN
        v_row.note := NULL;
    END IF;
    -- With a new fencing token, an attempt that is still running cannot take this response for its own and commit.
    UPDATE guard.idempotency_keys AS k
       SET fence = k.fence + 1,
           claim_token = NULL,
           verdict = p_verdict,
           note = v_row.note,
           due_at = v_row.due_at,
           lookups = NULL,
           expires_at = greatest(k.expires_at, v_kept)
     WHERE k.scope = p_scope AND k.key = p_key;
    outcome := 'settled';
END;
$function$;

COMMENT ON FUNCTION guard.settle_doubt(text, text, text, text, int, text, bytea, text) IS
'Gives the verdict on a key, in the transaction of lock_doubt. The response is stored unless the key has one, and is replayed for
at least 30 days. p_headers is a JSON object or null. p_verdict is one of:
  paid    The provider has a charge, which this transaction records. Pass a success only if the order is fulfilled.
  unpaid  The provider has no charge. Pass a decline. It needs a hand-out an hour after the deadline, which is ten leases after
          the last claim.
  closed  The same, but the reference can never be paid, so there is no wait.
Commit if the outcome is settled or no_note. Roll back if it is too_early, stale or other_schema.
A day after the deadline, the key is handed out again, to find late charges. The verdict on that hand-out drops the note.
Raises the errors of lock_doubt and complete, and IK021 for another verdict.';
