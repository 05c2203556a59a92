-- Raises a retryable error unless this node stores the merchant. Citus may run a call on the wrong node in three
-- cases: inside a transaction block, while a shard moves, and while a worker's metadata is out of date. A node knows
-- only about its own lost commits and its own standby. The wrong node could therefore miss a lost payment and approve
-- a second charge.
CREATE OR REPLACE FUNCTION payments.require_local(p_merchant text)
RETURNS void
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF NOT payments.is_local(p_merchant => p_merchant) THEN
        RAISE EXCEPTION 'Citus did not run this call on the worker that has its data' USING ERRCODE = '57P03',
              HINT = 'Retry it outside a transaction block. If it keeps failing, run payonce doctor.';
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.require_local IS
'Internal: raises 57P03 unless this node stores the merchant.';
