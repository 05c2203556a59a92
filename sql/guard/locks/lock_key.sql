-- Takes and checks the advisory locks that keep duplicates of a request from running together. enter_request needs
-- these locks because it writes no row for its key. If two attempts run despite the locks, the primary key lets only
-- one of them commit.
--
-- The session that holds a key (the holder) has four kinds of advisory lock. Each lock is identified by a numeric ID.
--
--   period    Keeps duplicates out, but only for a limited time, like a lease. Time is divided into periods, each one
--             lease long, and the key has a separate lock for each period. The holder locks the period that contains
--             p_at and the next one. For example, a holder that starts in period 7 locks 7 and 8. A duplicate with the
--             same lease length is refused in period 8 too, because it needs 8 and 9. In period 9 it needs 9 and 10,
--             which are free. So a frozen holder stops blocking duplicates after one to two leases.
--   presence  Shows that a session is using the key. It is a shared lock whose ID depends only on the key, so attempts
--             see each other even if their leases or clocks differ. open_request may take it exclusively to insert a
--             row.
--   deadline  Shows when the holder's lease ends. It is a shared lock, and the lower 32 bits of its ID are that time
--             in hundredths of a second. Other sessions read the ID from pg_locks.
--   marker    Shows which request the holder is running, to tell a duplicate from a different request with the same
--             key. Its ID has two parts: a hash of the key and a hash of the request.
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
    c_half     CONSTANT bigint := 4294967295;
    v_name     text := ARRAY['guard', p_scope, p_key]::text;
    v_at       double precision := date_part('epoch', p_at);
    v_period   bigint := floor(v_at / greatest(p_lease_seconds, 0.001))::bigint;
    v_this     bigint := hashtextextended(v_name, v_period);
    v_next     bigint := hashtextextended(v_name, v_period + 1);
    v_presence bigint := hashtextextended(p_key, hashtextextended(p_scope, 1));
    v_key      int := hashtext(v_name);
    v_deadline bigint := (v_key::bigint << 32) | (floor((v_at + least(p_lease_seconds, 86400)) * 100)::bigint & c_half);
    v_request  int := hashtext(p_target || encode(p_request_hash, 'hex'));
    v_locked   boolean;
    v_now      bigint;
BEGIN
    CASE p_action
    WHEN 'take' THEN
        -- Take the deadline lock before the presence lock. Another session that finds our presence lock in pg_locks
        -- can then also read when our lease ends.
        v_locked := CASE WHEN NOT pg_try_advisory_xact_lock(v_this) THEN false
                         WHEN NOT pg_try_advisory_xact_lock(v_next) THEN false
                         WHEN NOT pg_try_advisory_xact_lock_shared(v_deadline) THEN false
                         ELSE pg_try_advisory_xact_lock_shared(v_presence) END;
    WHEN 'share' THEN
        v_locked := pg_try_advisory_xact_lock_shared(v_this);
        IF v_locked THEN
            -- If open_request is inserting the key's row in another session, this waits for that transaction to end,
            -- just as an INSERT of the key would.
            PERFORM pg_advisory_xact_lock_shared(v_presence);
        END IF;
    ELSE -- compare
        IF NOT pg_try_advisory_xact_lock_shared(v_key, v_request) THEN
            RETURN true;
        END IF;
        -- A marker lock shows which request the key's holder is running, and no session has the one for this request.
        -- That does not prove that the holder is running a different request, because the holder takes and releases
        -- its locks one by one. So report a mismatch (return false) only if pg_locks shows a marker lock for this key
        -- and a different request. A wrongly reported mismatch would tell the client to pay under a new key.
        RETURN NOT EXISTS (
            SELECT FROM pg_locks AS l JOIN pg_database AS d ON d.oid = l.database
             WHERE l.locktype = 'advisory' AND l.mode = 'ExclusiveLock' AND l.objsubid = 2
               AND l.classid = v_key::oid AND l.objid <> v_request::oid AND d.datname = current_database());
    END CASE;

    -- Usually no other session holds the presence lock. To check that without reading pg_locks, try to take the lock
    -- exclusively. The same expression releases it again, so that a cancelled query cannot leave it held.
    IF (CASE WHEN NOT v_locked THEN false
             WHEN pg_try_advisory_lock(v_presence) THEN NOT pg_advisory_unlock(v_presence)
             ELSE true END)
    THEN
        -- Another session may be using the key. Every such session has the key's presence lock, so look for that lock
        -- in pg_locks. Return false (the key is busy) in either of these situations:
        --   - The other session is running a request, and its lease has not expired. Such a session also has a
        --     deadline lock, whose ID says when the lease ends.
        --   - The other session has no deadline lock, which means that it is only writing the key's row, and p_action
        --     is 'take'. The caller of 'take' (enter_request) would not see the uncommitted row.
        v_now := floor(date_part('epoch', clock_timestamp()) * 100)::bigint;
        v_locked := NOT EXISTS (
            SELECT FROM pg_locks AS l JOIN pg_database AS d ON d.oid = l.database
             WHERE l.locktype = 'advisory' AND l.objsubid = 1 AND l.granted AND l.pid IS DISTINCT FROM pg_backend_pid() AND d.datname = current_database()
             GROUP BY l.pid
            HAVING bool_or(((l.classid::bigint << 32) | l.objid::bigint) = v_presence)
               AND coalesce(bool_or(((l.objid::bigint - v_now) & c_half) < c_half / 2) FILTER (WHERE l.classid = v_key::oid), p_action = 'take'));
    END IF;
    -- Take the marker lock last, and succeed even if it is unavailable. Without it, a different request with the same
    -- key merely gets conflict instead of mismatch.
    RETURN CASE WHEN v_locked AND p_action <> 'share' THEN pg_try_advisory_xact_lock(v_key, v_request) IS NOT NULL ELSE v_locked END;
END;
$function$;

COMMENT ON FUNCTION guard.lock_key(text, text, text, bytea, double precision, timestamptz, text) IS
'Internal: take locks the key for this transaction, and share keeps it from being taken. Each returns false if
another session has the key. compare returns false if that session runs another request.';
