-- Puts each difference before a person, and ends the cases of those that are none
-- any more. What a person has resolved stays so.
CREATE OR REPLACE FUNCTION payments.statement_cases(p_provider text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now  timestamptz := clock_timestamp();
    v_case record;
BEGIN
    UPDATE payments.cases AS c
       SET resolved_at = v_now, reason = 'settled by a later statement'
     WHERE c.resolved_at IS NULL AND c.detail ->> 'provider' = p_provider AND c.detail ? 'day'
       AND NOT EXISTS (SELECT FROM payments.statement_differences(p_provider => p_provider) AS d
                        WHERE d.kind = c.kind AND d.order_id = c.order_id AND d.event_key = c.event_key);
    FOR v_case IN SELECT d.* FROM payments.statement_differences(p_provider => p_provider) AS d LOOP
        UPDATE payments.cases AS c
           SET resolved_at = NULL, reason = NULL
         WHERE c.kind = v_case.kind AND c.order_id = v_case.order_id AND c.event_key = v_case.event_key
           AND c.resolved_at IS NOT NULL AND c.resolved_by IS NULL;
        CONTINUE WHEN FOUND;
        PERFORM payments.open_case(
            p_merchant => coalesce((SELECT x.merchant FROM payments.orders AS x WHERE x.order_id = v_case.order_id), ''), p_kind => v_case.kind, p_order_id => v_case.order_id, p_charge_id => v_case.movement_id, p_event_key => v_case.event_key,
            p_detail => v_case.detail);
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.statement_cases(text) IS
'Internal: brings payments.cases in line with the differences between a provider''s statements and payonce.';
