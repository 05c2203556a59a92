-- Takes the next step towards refunding a refused order (see decide_refusal). This function stores no refund. It
-- returns a request, which the reconciler passes to start_refund as a client would. So every try passes the checks of
-- an ordinary refund, whatever has happened since this call.
--
-- Every try has a random idempotency key, because the old key would replay the rejection. The refund ID stays the
-- same while the debt does, so overlapping tries make one refund. The pause after a try triples from 10 seconds,
-- and the tenth and last try comes after about 27 hours. A try counts even if its server dies before sending it.
--
-- An account is also due when a client's time to retry an unsent refund is over. settle_payments then opens its case.
--
-- Locks: the order. If another transaction has locked it, the function does nothing and returns null.
CREATE OR REPLACE FUNCTION payments.claim_refusal(p_merchant text, p_order_id text)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    c_pause   CONSTANT interval := interval '10 seconds';
    v_now     timestamptz;
    v_order   payments.orders;
    v_stored  payments.returns;
    v_account payments.payment_account;
    v_failed  payments.movements;
    v_step    text;
    v_request jsonb := '{}'::jsonb;
BEGIN
    SELECT * INTO v_order
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE SKIP LOCKED;
    v_now := clock_timestamp();
    SELECT * INTO v_stored
      FROM payments.returns AS r
     WHERE r.merchant = p_merchant AND r.order_id = v_order.order_id AND (r.due_at <= v_now) IS TRUE;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    v_account := payments.get_account(p_merchant => p_merchant, p_charge_id => v_stored.charge_id);
    IF v_stored.refusal = 'automatic' AND v_account.is_due THEN
        v_step := payments.decide_refusal(p_stored => v_stored, p_account => v_account);
    END IF;

    IF v_step = 'wait' THEN
        v_stored.due_at := v_now + c_pause;
    ELSIF v_step = 'refund' THEN
        v_stored.tries := v_stored.tries + 1;
        v_stored.refund_id := 'rf_' || payments.derive_digits(
            p_parts => ARRAY[p_merchant, p_order_id, 'refusal', v_stored.provider, v_account.owed::text]);
        -- After the last try, only allow time for it to start.
        v_step := payments.decide_refusal(p_stored => v_stored, p_account => v_account);
        v_stored.paused_until := v_now + CASE WHEN v_step = 'not_started' THEN interval '1 minute'
                                              ELSE c_pause * pow(3, v_stored.tries - 1) END;
        SELECT jsonb_build_object('refund_id', v_stored.refund_id, 'amount', v_account.owed, 'provider', m.provider,
                                  'account', m.account)
          INTO v_request
          FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_stored.charge_id;
        v_request := v_request || jsonb_build_object('key', 'refusal:' || gen_random_uuid()::text);
    ELSIF v_step IS NOT NULL THEN
        SELECT * INTO v_failed
          FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = p_order_id
           AND (v_step = 'not_started' AND coalesce(m.retry_of, m.movement_id) = v_stored.refund_id
                AND NOT m.superseded AND m.status = 'failed' AND m.amount = v_account.owed) IS TRUE;
        v_stored.refusal := CASE WHEN FOUND THEN 'failed' ELSE v_step END;
        PERFORM payments.emit_event(p_merchant => p_merchant, p_order_id => p_order_id, p_kind => 'refund_failed',
                                    p_reference => v_failed.movement_id)
          WHERE v_stored.refusal = 'failed';
    END IF;
    UPDATE payments.returns AS r
       SET refusal = v_stored.refusal, due_at = v_stored.due_at, paused_until = v_stored.paused_until,
           tries = v_stored.tries, refund_id = v_stored.refund_id
     WHERE r.merchant = p_merchant AND r.order_id = p_order_id AND r.charge_id = v_stored.charge_id;
    PERFORM payments.settle_payments(p_merchant => p_merchant, p_order_id => p_order_id);
    RETURN v_request;
END;
$function$;

COMMENT ON FUNCTION payments.claim_refusal(text, text) IS
'Advances an order that list_due_refusals named. Returns null if another transaction has it, or an empty object if there
is nothing to send. Otherwise call start_refund with "key", "refund_id" and "amount". "provider" and "account" are the
payment''s.';
