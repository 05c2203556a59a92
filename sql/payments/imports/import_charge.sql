-- Stores a charge that another system made on our provider account, with the provider's report about it and its
-- refunds. The call is one transaction, so it stores everything or nothing. Repeating it adds only new refunds.
--
-- Locks: an advisory lock on the number, then the order, its movements and its stock rows.
CREATE OR REPLACE FUNCTION payments.import_charge(
    p_merchant  text,
    p_order_id  text,
    p_charge_id text,
    p_amount    bigint,
    p_currency  text,
    p_evidence  jsonb,
    p_refunds   jsonb,
    p_unpaid    boolean,
    p_checkout  interval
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
    v_evidence payments.evidence := jsonb_populate_record(NULL::payments.evidence, '{"account": ""}' || p_evidence);
    v_is_paid  boolean := v_evidence.result = 'succeeded';
    v_origin   payments.origin := CASE WHEN v_is_paid THEN 'imported_paid' ELSE 'imported_unpaid' END::payments.origin;
    v_now      timestamptz := clock_timestamp();
    -- A payment keeps its date, in its ID too, so that figures and statements count it on its own day.
    v_began    timestamptz := least(CASE WHEN v_is_paid THEN v_evidence.paid_at END, v_now);
    v_until    timestamptz := CASE WHEN NOT v_is_paid THEN v_now + p_checkout END;
    v_id       text := payments.charge_id_at(p_at => v_began) || substr(p_charge_id, 16);
    v_order    payments.orders;
    v_charge   payments.movements;
BEGIN
    IF v_evidence.mark ~ '^ch_[0-9a-f]{32}$' THEN
        RETURN 'marked';
    ELSIF NOT (v_is_paid OR p_unpaid) THEN
        RETURN 'not_paid';
    END IF;
    PERFORM pg_advisory_xact_lock(962817356, hashtext(coalesce(v_evidence.number, v_evidence.trade_no)));
    v_charge := payments.find_charge(p_evidence => v_evidence);
    IF (v_charge.merchant, v_charge.order_id) <> (p_merchant, p_order_id) THEN
        RETURN 'number_taken';
    ELSIF (payments.find_held_payment(p_evidence => v_evidence, p_request => v_charge)).held = 'amount_mismatch' THEN
        RETURN 'order_mismatch';
    END IF;
    INSERT INTO payments.orders (
        order_id, merchant, listed, amount, currency, status, lane, uneventful, created_at, updated_at)
    VALUES (p_order_id, p_merchant, v_evidence.account <> '', p_amount, p_currency, 'pending', 'pending', true, v_began,
            v_now)
    ON CONFLICT DO NOTHING;
    SELECT * INTO v_order
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    IF (v_order.amount, v_order.currency) IS DISTINCT FROM (p_amount, p_currency) THEN
        RETURN CASE WHEN FOUND THEN 'order_mismatch' ELSE 'order_taken' END;
    END IF;

    v_charge := payments.find_charge(p_evidence => v_evidence); -- A charge request may have locked the order first.
    IF v_charge.movement_id IS NULL THEN
        INSERT INTO payments.movements AS m (
            movement_id, order_id, merchant, idempotency_key, fence, provider, account, number, trade_no,
            parameter_hash, direct, amount, currency, status, origin, payable_until, due_at, created_at, updated_at)
        VALUES (
            v_id, p_order_id, p_merchant, '(imported)', 0, v_evidence.provider, v_evidence.account,
            coalesce(v_evidence.number, v_id), v_evidence.trade_no, '(imported)', false, p_amount, p_currency,
            'pending', v_origin, v_until, v_now, v_began, v_now)
        RETURNING m.* INTO v_charge;
    ELSIF v_charge.origin = 'client' AND v_charge.status <> 'succeeded'
        AND (v_is_paid OR v_charge.failure_code = 'number_in_use')
    THEN
        -- payonce has tried the same reference, but the provider kept the older trade. That trade takes over the row.
        UPDATE payments.movements AS m
           SET origin = v_origin, status = 'pending', failure_kind = NULL, failure_code = NULL, failure_message = NULL,
               parameter_hash = '(imported)', payable_until = v_until, due_at = v_now, created_at = v_began
         WHERE m.merchant = p_merchant AND m.movement_id = v_charge.movement_id
        RETURNING m.* INTO v_charge;
    ELSE
        PERFORM payments.import_history(p_charge => v_charge, p_evidence => NULL, p_refunds => p_refunds)
          WHERE v_charge.status = 'succeeded';
        RETURN 'imported';
    END IF;

    -- The reconciler closes an unpaid charge that is not its order's open one.
    IF v_order.status = 'pending' AND v_order.cancelled_at IS NULL AND NOT v_is_paid THEN
        UPDATE payments.orders AS o
           SET status = 'processing', open_charge_id = v_charge.movement_id, due_at = NULL, updated_at = v_now,
               expires_at = CASE WHEN o.explicit_expiry THEN o.expires_at ELSE v_until END,
               lane = regexp_replace(o.lane, '^[a-z_]+', 'paid')
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    END IF;
    UPDATE payments.orders AS o
       SET fast_path = false, lane = replace(o.lane, ' ' || v_charge.provider, '') || ' ' || v_charge.provider
     WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    PERFORM payments.write_journal(p_attempt => v_charge, p_event => 'charge_imported',
                                   p_detail => payments.describe_evidence(p_evidence => v_evidence));
    PERFORM payments.import_history(p_charge => v_charge, p_evidence => v_evidence, p_refunds => p_refunds);
    RETURN 'imported';
END;
$function$;

COMMENT ON FUNCTION payments.import_charge(text, text, text, bigint, text, jsonb, jsonb, boolean, interval) IS
'Returns imported, or why nothing was stored: marked, not_paid, number_taken, order_mismatch or order_taken.
p_evidence: the result of a status query. p_unpaid: the caller accepts a charge that is not paid, or that the provider
does not know yet. p_checkout: how long such a charge stays open. p_refunds as in import_history.';
