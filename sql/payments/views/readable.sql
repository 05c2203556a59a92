-- A server of schema version 3 may have a call that was blocked during the upgrade. That call continues with the old
-- function body, which reads the views payments.charges and payments.refunds, and it must get a retryable error. The
-- views therefore call this function. It recognizes such a call by the search_path and enable_seqscan settings that
-- only payonce's functions use. Today's functions use the same settings, but they read payments.movements instead of
-- the views.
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
