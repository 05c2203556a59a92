-- Applies a provider's webhook, and stores its de-duplication key in the same transaction. A concurrent second
-- delivery waits for the first, and is then reported as a duplicate. If a delivery fails, its key is rolled back too,
-- so the provider can deliver the webhook again.
--
-- Locks: the row of the event's key, then the order, then its movements, then the items' stock.
CREATE OR REPLACE FUNCTION payments.apply_webhook(
    p_event_key   text,
    p_event       text,
    p_evidence    jsonb,
    p_prefix      text DEFAULT '',
    p_event_ttl   interval DEFAULT '30 days',
    p_auto_refund boolean DEFAULT false,
    p_scope       text DEFAULT 'webhook'
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    -- A webhook with any other field takes the general path, so a new field of payments.evidence is never overlooked.
    c_plain    CONSTANT text[] :=
        '{provider,account,number,trade_no,mark,order_id,amount,currency,other_amount,other_currency,paid_at,code,
          other_ids}'::text[];
    v_evidence payments.evidence := jsonb_populate_record(NULL::payments.evidence, '{"account": ""}' || p_evidence);
    -- Providers' event IDs are unique per account only.
    v_key      text := p_event_key || coalesce('@' || left(md5(nullif(v_evidence.account, '')), 16), '');
    -- On Citus, a webhook's key is stored in the merchant's scope, next to the keys of the merchant's clients.
    -- Clients' keys are ASCII, so starting this key with a section sign (chr(167)) prevents a collision.
    v_stored   text := CASE WHEN p_scope = 'webhook' THEN v_key ELSE chr(167) || v_key END;
    v_claim    guard.result;
    v_charge   payments.movements;
    v_effect   text;
    v_is_early boolean;
    v_is_plain boolean;
BEGIN
    -- An event about a refund or a dispute may be the first news of its payment. screen_evidence decides that.
    v_evidence.result := CASE
        WHEN p_event = 'waiting' THEN 'unknown'
        WHEN p_event = 'failed' THEN 'declined'
        WHEN p_event = 'closed' THEN 'closed'
        WHEN p_event IN ('paid', 'finished', 'refund_partial', 'refund_full', 'refund_failed', 'refund_undelivered', 'refund_pending',
                         'refund_reopened',
                         'dispute_opened', 'dispute_won', 'dispute_lost', 'bank_inquiry', 'fraud_warning', 'warning_closed') THEN 'succeeded' END;
    IF v_evidence.result IS NULL THEN
        RAISE EXCEPTION 'p_event is not a known webhook event' USING ERRCODE = 'IK101';
    END IF;
    IF p_scope <> 'webhook' THEN
        PERFORM payments.require_local(p_merchant => p_scope);
    END IF;
    v_evidence.source := 'webhook';
    v_evidence.prefix := p_prefix;
    v_evidence.kind := 'charge';
    v_evidence.conclusive := true;
    IF p_event = 'paid' AND num_nulls(v_evidence.amount, v_evidence.currency) > 0 THEN
        v_evidence.amount := 0; -- A payment without an amount or currency must not match any order.
    END IF;

    -- An event that has only a provider's ID is usually another system's. It then leaves no row.
    IF num_nonnulls(v_evidence.number, v_evidence.mark) = 0 THEN
        IF (payments.find_charge(p_evidence => v_evidence)).movement_id IS NULL
            AND (payments.find_held_payment(p_evidence => v_evidence, p_request => NULL)).movement_id IS NULL
        THEN
            RETURN 'foreign';
        END IF;
    END IF;

    -- The request hash covers only the event's key. Times and signatures differ between two deliveries, and would turn a duplicate
    -- into a mismatch.
    v_claim := guard.claim(p_scope => p_scope, p_key => v_stored, p_request_path => 'POST /webhooks/' || v_evidence.provider,
                           p_request_hash => sha256(convert_to(p_event_key, 'UTF8')),
                           p_lease => least(p_event_ttl, '1 minute'), p_ttl => p_event_ttl, p_recovers => true);
    IF v_claim.outcome = 'replay' THEN
        RETURN 'duplicate';
    ELSIF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim.outcome;
    END IF;

    v_charge := payments.find_charge(p_evidence => v_evidence);
    IF v_charge.movement_id IS NULL THEN
        v_charge := payments.adopt_charge(p_evidence => v_evidence);
    END IF;
    IF v_charge.movement_id IS NULL THEN
        v_effect := payments.record_unknown_payment(p_event => p_event, p_evidence => v_evidence);
        v_is_early := v_effect = 'recorded'
            AND payments.find_charge_owner(
                p_charge_id => v_evidence.mark, p_prefix => p_prefix, p_order_id => v_evidence.order_id) <> '';
        -- The payment is held, since now or an earlier report. Or an import has just stored its charge.
        v_charge := payments.find_held_payment(p_evidence => v_evidence, p_request => NULL);
        IF v_charge.kind IS DISTINCT FROM 'charge' OR v_evidence.result <> 'succeeded' THEN
            v_charge := payments.find_charge(p_evidence => v_evidence);
        END IF;
    END IF;
    IF v_charge.movement_id IS NOT NULL THEN
        v_effect := NULL;
        SELECT o.uneventful INTO v_is_plain
          FROM payments.orders AS o
         WHERE o.merchant = v_charge.merchant AND o.order_id = v_charge.order_id FOR NO KEY UPDATE;
        IF v_is_plain AND p_event = 'paid' AND p_evidence - c_plain = '{}' THEN
            IF payments.apply_plain_payment(p_event_key => v_key, p_charge => v_charge, p_evidence => v_evidence,
                                            p_auto_refund => p_auto_refund) THEN
                v_effect := 'applied';
            END IF;
        END IF;
        IF v_effect IS NULL THEN
            v_effect := payments.apply_event(p_event_key => v_key, p_event => p_event, p_evidence => v_evidence,
                                             p_auto_refund => p_auto_refund);
        END IF;
    END IF;

    -- In two situations, release the de-duplication key, so that the next delivery is not dropped as a duplicate:
    --   - The webhook could not be applied yet (conflict).
    --   - The charge is ours, but the database has lost its row, which may still be restored (v_is_early).
    IF v_effect = 'conflict' OR v_is_early THEN
        PERFORM guard.release(p_scope => p_scope, p_key => v_stored, p_fence => v_claim.fence);
    ELSE
        -- The stored response is never sent. Its headers let an operator find the order from the key.
        PERFORM guard.complete(
            p_scope => p_scope, p_key => v_stored, p_fence => v_claim.fence, p_status => 200, p_body => NULL,
            p_headers => CASE WHEN v_effect <> 'foreign' THEN jsonb_strip_nulls(jsonb_build_object(
                'merchant', v_charge.merchant, 'order_id', coalesce(v_charge.order_id, v_evidence.order_id, v_evidence.number))) END);
    END IF;
    RETURN v_effect;
END;
$function$;

COMMENT ON FUNCTION payments.apply_webhook(text, text, jsonb, text, interval, boolean, text) IS
'Applies one verified webhook, once per provider account and p_event_key within p_event_ttl.
Acknowledge it after applied, duplicate, recorded
(not applied to an order; the payment is held if money moved) and foreign (another system''s). After conflict, mismatch or an error, have it delivered again.
p_event: waiting (query the provider), paid, finished, failed, closed, refund_partial, refund_full, refund_failed, refund_undelivered,
refund_pending (adds a lost refund), refund_reopened (the same, or a succeeded refund is pending again),
dispute_opened, dispute_won, dispute_lost, bank_inquiry, fraud_warning or warning_closed.
p_evidence: fields of
payments.evidence. p_prefix: the start of this account''s references. p_auto_refund as in finish_attempt.
p_scope: on Citus the merchant, so that key and order are on one worker.';
