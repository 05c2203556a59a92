-- Handles a webhook that matches no charge. It opens a case if the payment succeeded, unless its mark is another
-- installation's.
CREATE OR REPLACE FUNCTION payments.record_unknown_payment(
    p_event_key text,
    p_event     text,
    p_evidence  payments.evidence,
    p_prefix    text
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    -- The reference of an order's first charge is our prefix and the order's ID.
    v_order_id text := coalesce(
        p_evidence.order_id,
        CASE WHEN starts_with(p_evidence.number, p_prefix)
             THEN nullif(substr(p_evidence.number, char_length(p_prefix) + 1), '') END,
        p_evidence.number);
    v_ours     boolean := payments.find_charge_owner(
        p_charge_id => p_evidence.mark, p_prefix => p_prefix, p_order_id => p_evidence.order_id) <> '';
    v_merchant text;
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
    -- adapter drops the payments of other programs.
    IF NOT coalesce(v_ours, p_evidence.number IS NOT NULL
                            AND p_event IN ('paid', 'finished', 'waiting', 'failed', 'closed')) THEN
        RETURN 'foreign';
    END IF;
    IF p_evidence.result = 'succeeded' THEN
        SELECT o.merchant INTO v_merchant
          FROM payments.orders AS o
         WHERE o.order_id = v_order_id AND (o.merchant = p_evidence.account OR p_evidence.account = '' AND NOT o.listed);
        IF FOUND THEN
            PERFORM 1 FROM payments.orders AS o WHERE o.merchant = v_merchant AND o.order_id = v_order_id FOR NO KEY UPDATE;
        END IF;
        PERFORM payments.open_case(
            p_merchant => coalesce(v_merchant, p_evidence.account), p_order_id => v_order_id, p_charge_id => NULL,
            p_kind => CASE WHEN v_merchant IS NULL THEN 'unknown_order' ELSE 'unknown_charge' END,
            p_event_key => coalesce(CASE WHEN p_event = 'paid' THEN p_evidence.trade_no END, p_event_key),
            p_detail => payments.describe_evidence(p_evidence => p_evidence) || jsonb_build_object('event', p_event));
    END IF;
    RETURN 'recorded';
END;
$function$;

COMMENT ON FUNCTION payments.record_unknown_payment(text, text, payments.evidence, text) IS
'Internal: returns foreign or recorded, as apply_webhook does.';
