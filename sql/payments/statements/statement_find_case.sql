-- Finds the case for a statement line that differs from our records. A line first classified as paid_twice may later
-- become unknown_payment. If a person has already resolved its paid_twice case, this function returns that case, so
-- that no second case opens for the same payment.
CREATE OR REPLACE FUNCTION payments.statement_find_case(p_account text, p_kind text, p_order_id text, p_event_key text)
RETURNS payments.cases
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_case payments.cases;
BEGIN
    SELECT * INTO v_case
      FROM payments.cases AS c
     WHERE c.kind IN (p_kind, 'paid_twice') AND c.order_id = p_order_id AND c.event_key = p_event_key
       AND (c.kind = p_kind OR p_kind = 'unknown_payment' AND c.resolved_by IS NOT NULL)
       AND coalesce(c.detail ->> 'account', '') = p_account
     ORDER BY c.kind = p_kind DESC
     LIMIT 1;
    RETURN v_case;
END;
$function$;

COMMENT ON FUNCTION payments.statement_find_case IS
'Internal: the case of a statement difference, or null.';
