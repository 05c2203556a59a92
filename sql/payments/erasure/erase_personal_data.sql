-- Erases an order's personal data: the text that the merchant supplied, the payment link and the provider's messages
-- (which can quote that text), and the ID of a saved card (which identifies the buyer). The card ID and the message
-- are set to '' instead of null, because decide_attempt would fill in a null again from the provider's next report.
--
-- Locks: the order's movements and events. The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.erase_personal_data(p_merchant text, p_order_id text, p_detail jsonb)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_erased boolean;
BEGIN
    -- Remove the order from deferred_erasures before erasing, not afterwards. If another transaction writes new data
    -- and queues the order during the erasure, the order then stays queued.
    DELETE FROM payments.deferred_erasures AS d WHERE d.merchant = p_merchant AND d.order_id = p_order_id;
    UPDATE payments.orders AS o SET metadata = NULL WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.metadata IS NOT NULL;
    v_erased := FOUND;
    UPDATE payments.movements AS m
       SET metadata = NULL, subject = NULL, reason = NULL, next_action = '{}', failure_message = '',
           saved_method = left(m.saved_method, 0)
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id
       AND (num_nonnulls(m.metadata, m.subject, m.reason, nullif(m.saved_method, '')) > 0 OR m.next_action <> '{}'
            OR m.failure_message IS DISTINCT FROM '' AND (m.kind <> 'charge' OR m.status <> 'succeeded') IS TRUE);
    v_erased := v_erased OR FOUND;
    UPDATE payments.outbox AS e
       SET snapshot = e.snapshot - '{metadata,saved_payment_method}'::text[]
     WHERE e.merchant = p_merchant AND e.order_id = p_order_id AND e.snapshot ?| '{metadata,saved_payment_method}';
    v_erased := v_erased OR FOUND;
    DELETE FROM payments.search_terms AS t WHERE t.merchant = p_merchant AND t.order_id = p_order_id;
    IF v_erased THEN
        INSERT INTO payments.journal (merchant, order_id, event, detail, at) VALUES (p_merchant, p_order_id, 'order_erased', p_detail, v_now);
    END IF;
    RETURN v_erased;
END;
$function$;

COMMENT ON FUNCTION payments.erase_personal_data(text, text, jsonb) IS
'Internal: erases the metadata, subjects, refund reasons, payment links, providers'' messages and saved card IDs of an
order, and journals order_erased with p_detail. False: it had none.';
