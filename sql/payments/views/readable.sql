-- Raises a retryable error if a function of schema version 3 reads the view payments.charges or payments.refunds. Both
-- views call it. An old function can still be running after an upgrade, if the upgrade blocked it in mid-call.
--
-- The current functions never read these views. So if the reader has the search_path and enable_seqscan that payonce's
-- functions set, it must be an old function.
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
