-- Makes an event due for delivery again, and journals who asked.
-- Locks: the event.
CREATE OR REPLACE FUNCTION payments.operator_resend_event(
    p_merchant   text,
    p_order_id   text,
    p_kind       text,
    p_reference  text,
    p_occurrence int,
    p_actor      text
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_detail jsonb := jsonb_build_object('actor', btrim(p_actor), 'kind', p_kind);
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    UPDATE payments.outbox AS e
       SET delivered_at = NULL, due_at = v_now
     WHERE e.merchant = p_merchant AND e.order_id = p_order_id AND e.kind = p_kind AND e.reference = p_reference AND e.occurrence = p_occurrence
       AND e.withdrawn_at IS NULL;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    INSERT INTO payments.journal (merchant, order_id, event, detail, at) VALUES (p_merchant, p_order_id, 'operator_resend', v_detail, v_now);
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.operator_resend_event(text, text, text, text, int, text) IS
'For operators: sends an event again under the same ID; false if it is unknown or withdrawn. Raises IK014 without an actor.';
