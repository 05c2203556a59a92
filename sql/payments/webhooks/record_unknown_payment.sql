-- Handles a webhook that matches no charge. It books the payment if that has succeeded, unless its mark is another
-- installation's.
CREATE OR REPLACE FUNCTION payments.record_unknown_payment(p_event text, p_evidence payments.evidence)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_evidence   payments.evidence := p_evidence;
    v_has_prefix boolean := (p_evidence.prefix <> '' AND starts_with(p_evidence.number, p_evidence.prefix)) IS TRUE;
    -- A shop's own text in place of a mark says nothing about whose payment it is.
    v_ours       boolean := CASE WHEN starts_with(p_evidence.mark, 'ch_') THEN payments.find_charge_owner(
        p_charge_id => p_evidence.mark, p_prefix => p_evidence.prefix, p_order_id => p_evidence.order_id) <> '' END;
BEGIN
    -- The caller searched only the charges of this provider account. The charge ID in the webhook (mark) may name a
    -- charge of another account of this installation. That account's webhook URL receives the same webhook, so ignore
    -- this copy.
    IF v_ours THEN
        PERFORM 1 FROM payments.movements AS m WHERE m.movement_id = p_evidence.mark;
        IF FOUND THEN
            RETURN 'foreign';
        END IF;
    END IF;
    -- v_ours is null if the mark is missing or inconclusive. Such a payment is recorded whatever its reference, because
    -- a wallet notifies only one address, so no other system hears of it. Stripe notifies every endpoint, and its
    -- adapter drops the payments of other programs. A refund or dispute reveals a payment only under our prefix.
    IF NOT coalesce(v_ours, v_has_prefix OR p_evidence.number IS NOT NULL
                            AND p_event IN ('paid', 'finished', 'waiting', 'failed', 'closed')) THEN
        RETURN 'foreign';
    ELSIF p_evidence.result <> 'succeeded' THEN
        RETURN 'recorded';
    END IF;

    -- The reference of an order's first charge is our prefix and the order's ID.
    v_evidence.order_id := coalesce(
        p_evidence.order_id,
        CASE WHEN v_has_prefix THEN nullif(substr(p_evidence.number, char_length(p_evidence.prefix) + 1), '') END,
        p_evidence.number);
    v_evidence.event := p_event;
    RETURN CASE WHEN (payments.book_payment(p_evidence => v_evidence, p_request => NULL, p_cause => NULL)).movement_id
                     IS NULL THEN 'foreign' ELSE 'recorded' END;
END;
$function$;

COMMENT ON FUNCTION payments.record_unknown_payment(text, payments.evidence) IS
'Internal: returns foreign or recorded, as apply_webhook does.';
