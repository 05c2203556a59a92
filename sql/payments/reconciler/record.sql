-- Records what a provider told without a key at hand: an inquiry, a close, a refund
-- that goes back by itself. Returns the status that the movement then has.
--
-- Locks: the order, the movement, stock.
CREATE OR REPLACE FUNCTION payments.record(
    p_order_id    text,
    p_movement_id text,
    p_status      text,
    p_trade_no    text,
    p_code        text,
    p_message     text,
    p_give_back   boolean DEFAULT false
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
    v_now timestamptz;
    v_row payments.movements;
    v_due timestamptz;
BEGIN
    IF p_status IS NULL OR p_status NOT IN ('pending', 'undelivered', 'succeeded', 'failed', 'closed', 'unsent', 'in_doubt') THEN
        RAISE EXCEPTION 'p_status must be pending, undelivered, succeeded, failed, closed, unsent or in_doubt' USING ERRCODE = 'IK101';
    END IF;
    PERFORM FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
    v_now := clock_timestamp();
    IF p_status = 'unsent' AND v_row.kind = 'refund' AND v_row.idempotency_key = '' THEN
        -- No client would try again: it is sent again until the provider has it.
        v_due := v_now + payments.inquiry_wait(p_inquiries => v_row.inquiries, p_pending => false);
        UPDATE payments.movements AS m SET sent_at = NULL, due_at = v_due
         WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id AND m.status = 'processing';
        RETURN v_row.status;
    ELSIF p_status = 'pending' AND v_row.status = 'pending' OR p_status IN ('in_doubt', 'unsent') AND v_row.status <> 'processing' THEN
        -- When it is asked about next is decided already, by take.
        RETURN v_row.status;
    END IF;
    v_row := payments.advance(
        p_order_id => p_order_id, p_movement_id => p_movement_id,
        p_status => CASE WHEN p_status = 'undelivered' THEN 'pending' WHEN p_status IN ('closed', 'unsent') THEN 'failed' ELSE p_status END,
        p_failure_kind => CASE WHEN p_status IN ('closed', 'unsent') THEN p_status END, p_trade_no => p_trade_no,
        p_code => CASE WHEN p_status = 'closed' THEN 'closed' ELSE p_code END, p_message => p_message, p_give_back => p_give_back);
    IF p_status = 'undelivered' THEN
        PERFORM payments.undelivered(p_refund => v_row, p_code => p_code);
    END IF;
    RETURN v_row.status;
END;
$function$;

COMMENT ON FUNCTION payments.record(text, text, text, text, text, text, boolean) IS
'Records what became of a movement that take gave without a fence. p_status: pending, undelivered (a refund''s money waits at the
provider), succeeded, failed, closed (nobody can pay the charge any more), unsent or in_doubt. p_give_back as in finish.';
