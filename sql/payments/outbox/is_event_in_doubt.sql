-- Reports whether an event about a failed refund must be held back, because the database may have lost a later retry
-- of that refund. If the retry succeeded, a shop that is told of the failure could refund a second time under a new
-- ID. Commits can be lost after the event was stored, so webhook delivery and the event feed both make this check just
-- before they send the event.
CREATE OR REPLACE FUNCTION payments.is_event_in_doubt(p_event payments.outbox)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_id     text;
    v_refund payments.movements;
BEGIN
    IF p_event.kind = 'refund_failed' AND p_event.withdrawn_at IS NULL THEN
        SELECT coalesce(m.retry_of, m.movement_id) INTO v_id
          FROM payments.movements AS m WHERE m.merchant = p_event.merchant AND m.movement_id = p_event.reference;
    ELSIF p_event.kind = 'case_opened' AND p_event.snapshot ->> 'kind' = 'refund_failed' THEN
        v_id := p_event.snapshot #>> '{detail,refund_id}';
    ELSE
        RETURN false;
    END IF;
    SELECT * INTO v_refund
      FROM payments.movements AS m
     WHERE m.merchant = p_event.merchant AND m.order_id = p_event.order_id AND coalesce(m.retry_of, m.movement_id) = v_id AND NOT m.superseded;
    RETURN payments.may_have_lost_retry(p_refund => v_refund);
END;
$function$;

COMMENT ON FUNCTION payments.is_event_in_doubt(payments.outbox) IS
'Internal: whether this is a refund_failed event, or the opening of such a case, whose refund reads in_doubt.';
