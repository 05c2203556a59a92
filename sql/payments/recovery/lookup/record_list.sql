-- Records that the final reading of an account's event list is complete, so that the account's debits and refunds no
-- longer wait for it.
CREATE OR REPLACE FUNCTION payments.record_list(p_detected_at timestamptz, p_list text, p_node text DEFAULT '')
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
BEGIN
    IF p_node <> '' THEN
        PERFORM payments.require_local(p_merchant => p_node);
    END IF;
    PERFORM 1 FROM payments.recoveries AS r WHERE r.detected_at = p_detected_at FOR NO KEY UPDATE;
    UPDATE payments.recovery_lists AS l SET is_read = true, error = NULL WHERE l.detected_at = p_detected_at AND l.provider || '/' || l.account = p_list;
    UPDATE payments.recoveries AS r SET listed = r.listed || p_list WHERE r.detected_at = p_detected_at AND p_list <> ALL (r.listed);
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.record_list(timestamptz, text, text) IS
'Records that the list PROVIDER/ACCOUNT has been applied. False: it was recorded already. On Citus, p_node selects the worker.';
