-- Queues the job of reading a provider account's event list for a recovery window. If the same job of an earlier
-- recovery window never finished, the new job also covers the earlier job's period, so that no event is skipped.
CREATE OR REPLACE FUNCTION payments.add_list(p_window payments.recovery, p_list text, p_required boolean)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_provider text := split_part(p_list, '/', 1);
    v_account  text := substr(p_list, length(v_provider) + 2);
BEGIN
    PERFORM 1 FROM payments.recovery_lists AS l WHERE l.detected_at = p_window.detected_at AND l.account = v_account AND l.provider = v_provider;
    IF NOT FOUND THEN
        INSERT INTO payments.recovery_lists (detected_at, account, provider, since, required, is_read, due_at)
        SELECT p_window.detected_at, v_account, v_provider, least(p_window.since, min(l.since)), p_required, p_list = ANY (p_window.listed), 'epoch'
          FROM payments.recovery_lists AS l
         WHERE l.detected_at < p_window.detected_at AND l.account = v_account AND l.provider = v_provider AND NOT l.is_read
        ON CONFLICT DO NOTHING;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.add_list(payments.recovery, text, boolean) IS
'Internal: queues the list PROVIDER/ACCOUNT for a window, once.';
