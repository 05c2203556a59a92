-- Lists the references that the next attempts of a refund would use. If the refund was retried and the records of the
-- retries were lost, the provider knows them under these references.
CREATE OR REPLACE FUNCTION payments.list_retry_references(p_refund payments.movements, p_prefix text)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_lost_attempts CONSTANT int := 20;
    v_attempts      jsonb := '[]'::jsonb;
BEGIN
    FOR v_next IN p_refund.attempt + 1..p_refund.attempt + c_lost_attempts LOOP
        v_attempts := v_attempts || jsonb_build_array(payments.list_refund_references(
            p_charge => p_refund, p_refund_id => coalesce(p_refund.retry_of, p_refund.movement_id), p_attempt => v_next, p_prefix => p_prefix));
    END LOOP;
    RETURN v_attempts;
END;
$function$;

COMMENT ON FUNCTION payments.list_retry_references(payments.movements, text) IS
'Internal: one array for each of the attempts after p_refund, in order, with the result of list_refund_references.';
