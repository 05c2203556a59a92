-- The advisory locks that keep duplicates out while a request runs without a row. They never wait, and safety does not
-- depend on them: the primary key lets only one attempt commit.
--
-- Time is divided into periods of one lease. A holder locks the key for the period of p_at and for the next one, so a frozen
-- holder stops blocking after one to two leases. It also takes a marker lock, whose two numbers name the key and the request.
-- enter_request has a copy of take.
CREATE OR REPLACE FUNCTION guard.lock_key(
    p_scope         text,
    p_key           text,
    p_target        text,
    p_request_hash  bytea,
    p_lease_seconds double precision,
    p_at            timestamptz,
    p_action        text
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_name    text := ARRAY['guard', p_scope, p_key]::text;
    v_period  bigint := floor(date_part('epoch', p_at) / greatest(p_lease_seconds, 0.001))::bigint;
    v_this    bigint := hashtextextended(v_name, v_period);
    v_next    bigint := hashtextextended(v_name, v_period + 1);
    v_key     int := hashtext(v_name);
    v_request int := hashtext(p_target || encode(p_request_hash, 'hex'));
    v_locked  boolean;
BEGIN
    CASE p_action
    WHEN 'take', 'unpin' THEN
        v_locked := CASE WHEN NOT pg_try_advisory_xact_lock(v_this) THEN false
                         WHEN NOT pg_try_advisory_xact_lock(v_next) THEN false
                         -- The holder may go on without its marker. Another body then gets conflict instead of mismatch.
                         ELSE pg_try_advisory_xact_lock(v_key, v_request) IS NOT NULL END;
        IF p_action = 'unpin' THEN
            PERFORM pg_advisory_unlock(v_this), pg_advisory_unlock(v_next);
        END IF;
        RETURN v_locked;
    WHEN 'pin' THEN
        RETURN pg_try_advisory_lock(v_this) AND pg_try_advisory_lock(v_next);
    WHEN 'share' THEN
        RETURN pg_try_advisory_xact_lock_shared(v_this);
    ELSE -- compare
        IF NOT pg_try_advisory_xact_lock_shared(v_key, v_request) THEN
            RETURN true;
        END IF;
        -- A free marker proves nothing, because a holder takes and releases its locks one by one. A false mismatch
        -- would tell the client to pay under a new key, so another request's marker must be seen.
        RETURN NOT EXISTS (
            SELECT FROM pg_locks AS l JOIN pg_database AS d ON d.oid = l.database
             WHERE l.locktype = 'advisory' AND l.mode = 'ExclusiveLock' AND l.objsubid = 2
               AND l.classid = v_key::oid AND l.objid <> v_request::oid AND d.datname = current_database());
    END CASE;
END;
$function$;

COMMENT ON FUNCTION guard.lock_key(text, text, text, bytea, double precision, timestamptz, text) IS
'Internal: take locks the key for this transaction, and share keeps it from being taken. pin and unpin move the lock to the
session and back. Each returns false if another session has the key. compare returns false if that session runs another request.';
