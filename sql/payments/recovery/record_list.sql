-- An account's list of events is applied once per window.
CREATE OR REPLACE FUNCTION payments.record_list(p_detected_at timestamptz, p_list text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
BEGIN
    UPDATE payments.recoveries AS r SET listed = r.listed || p_list WHERE r.detected_at = p_detected_at AND p_list <> ALL (r.listed);
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.record_list(timestamptz, text) IS
'Records that the list PROVIDER/ACCOUNT has been applied. False: it was recorded already.';
