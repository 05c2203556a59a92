-- Has the reconciler query the requests that are in doubt because their payment is held. Such a request ends with its
-- next report once the hold has ended or the order is cancelled (screen_evidence).
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.request_held_queries(p_merchant text, p_order_id text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_request payments.movements;
BEGIN
    FOR v_request IN
        SELECT request.* FROM payments.movements AS m
          JOIN payments.movements AS request ON request.merchant = m.merchant AND request.movement_id = m.named_id
         WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND request.merchant = p_merchant
           AND (m.kind = 'charge' AND request.status = 'in_doubt') IS TRUE
    LOOP
        PERFORM payments.request_status_query(p_attempt => v_request);
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.request_held_queries(text, text) IS
'Internal: makes the requests of an order due that wait for a held payment.';
