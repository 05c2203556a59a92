-- Journals which operator started a refund and why, once per refund.
--
-- Locks: the order.
CREATE OR REPLACE FUNCTION payments.operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text, p_merchant text DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_charge_id text;
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    IF char_length(btrim(p_reason)) > 1000 THEN
        RAISE EXCEPTION 'p_reason must have at most 1000 characters' USING ERRCODE = 'IK014';
    END IF;
    SELECT o.paid_charge_id INTO v_charge_id
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    PERFORM 1 FROM payments.journal AS j
     WHERE j.merchant = p_merchant AND j.order_id = p_order_id AND j.event = 'operator_refund' AND j.detail ->> 'refund_id' = p_refund_id;
    IF NOT FOUND THEN
        INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
        VALUES (p_merchant, p_order_id, v_charge_id, 'operator_refund',
                jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'actor', btrim(p_actor), 'reason', nullif(btrim(p_reason), ''))),
                clock_timestamp());
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.operator_refund(text, text, text, text, text) IS
'For operators: journals as operator_refund that p_actor begins a refund of an order, and why, which may be null. A second call for the
same refund changes nothing. It moves no money. Raises IK014 for arguments out of range.';
