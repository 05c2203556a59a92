-- Raises a retryable error when a function of schema version 3 reads the views payments.charges or payments.refunds,
-- which both call this function. That can happen if a call was blocked during the upgrade, because it then continues
-- with the old function body. Such a call is recognized by its search_path and enable_seqscan settings, which only
-- payonce's functions use. The current functions use the same settings, but they read payments.movements and not the
-- views.
CREATE OR REPLACE FUNCTION payments.readable(p_search_path text, p_seqscan text)
RETURNS boolean
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_search_path = 'pg_catalog, pg_temp' AND p_seqscan = 'off' THEN
        RAISE EXCEPTION 'payonce was upgraded during this call; try again' USING ERRCODE = '57P03';
    END IF;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.readable(text, text) IS
'Internal: refuses payments.charges and payments.refunds to servers of schema version 3. Its arguments are the settings of whoever reads.';
