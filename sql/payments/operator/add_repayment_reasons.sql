-- Adds the operator's reason to each repayment on a page of refunds. Only the journal has it, because it is for staff,
-- and the API would show movements.reason to the shop.
CREATE OR REPLACE FUNCTION payments.add_repayment_reasons(p_rows jsonb)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_orders  text[] := ARRAY(SELECT r ->> 'order_id' FROM jsonb_array_elements(p_rows) AS r WHERE r -> 'manual' = 'true');
    v_reasons jsonb;
BEGIN
    SELECT jsonb_object_agg(j.merchant || chr(1) || (j.detail ->> 'refund_id') || chr(1) || coalesce(j.detail ->> 'attempt', '1'),
                            j.detail -> 'reason')
      INTO v_reasons
      FROM payments.journal AS j
     WHERE j.order_id = ANY (v_orders) AND j.event = 'operator_record_repayment';
    RETURN (SELECT jsonb_agg(r.line || jsonb_strip_nulls(jsonb_build_object('reason',
                       v_reasons -> concat_ws(chr(1), r.line ->> 'merchant', r.line ->> 'id', r.line ->> 'attempt'))) ORDER BY r.n)
              FROM jsonb_array_elements(p_rows) WITH ORDINALITY AS r (line, n));
END;
$function$;

COMMENT ON FUNCTION payments.add_repayment_reasons(jsonb) IS
'Internal: the rows of operator_movements, with the reason of each repayment.';
