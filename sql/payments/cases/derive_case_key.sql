-- Returns the event key for a case about an attempt's failure. open_case opens only one case per event key, even if
-- that case has been resolved. But an attempt can fail, succeed after all, and fail again, and the second failure
-- needs its own case. So the key is the attempt's ID at first, and gets the suffix #2, #3 and so on as cases are
-- resolved.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.derive_case_key(p_attempt payments.movements, p_kind text)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_resolved bigint;
BEGIN
    SELECT count(*) INTO v_resolved
      FROM payments.cases AS c
     WHERE c.merchant = p_attempt.merchant AND c.order_id = p_attempt.order_id AND c.kind = p_kind AND c.resolved_at IS NOT NULL
       AND (c.event_key = p_attempt.movement_id OR starts_with(c.event_key, p_attempt.movement_id || '#'));
    RETURN p_attempt.movement_id || CASE WHEN v_resolved > 0 THEN '#' || v_resolved + 1 ELSE '' END;
END;
$function$;

COMMENT ON FUNCTION payments.derive_case_key(payments.movements, text) IS
'Internal: the event key for a case about the current failure of an attempt. It changes whenever such a case is resolved.';
