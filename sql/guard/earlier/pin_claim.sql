-- Locks: the same as lock_key.
CREATE OR REPLACE FUNCTION guard.pin_claim(
    p_scope         text,
    p_key           text,
    p_ticket        text,
    p_target        text,
    p_request_hash  bytea,
    p_pinned        boolean,
    p_lease_seconds double precision DEFAULT 60,
    OUT ok          boolean
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    ok := guard.lock_key(p_scope, p_key, p_target, p_request_hash, p_lease_seconds, guard.read_ticket(p_ticket),
                         CASE WHEN p_pinned THEN 'pin' ELSE 'unpin' END);
END;
$function$;

COMMENT ON FUNCTION guard.pin_claim(text, text, text, text, bytea, boolean, double precision) IS
'Carries the claim of enter_request across a full rollback, for a transaction that wrote before its savepoint. Call it with
p_pinned = true, then ROLLBACK AND CHAIN, and then call it with false. The chain keeps the server connection behind PgBouncer.
Returns false if another session has locked the key. Raises IK017.';
