-- Removes the record of a reversal (reversal_sent_at, set by start_reversal) after the provider has refused to reverse
-- the charge. If reversal_sent_at stayed set, payonce would not credit a payment that the buyer made in the meantime.
-- If a newer reversal has started, the call changes nothing.
--
-- Locks: the order, then the attempt.
CREATE OR REPLACE FUNCTION payments.withdraw_reversal(
    p_merchant        text,
    p_order_id        text,
    p_movement_id     text,
    p_sent_at         timestamptz,
    p_earlier_sent_at timestamptz
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
BEGIN
    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    UPDATE payments.movements AS m
       SET reversal_sent_at = p_earlier_sent_at
     WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id AND m.reversal_sent_at = p_sent_at;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.withdraw_reversal(text, text, text, timestamptz, timestamptz) IS
'Takes back the result of start_reversal for a reversal that can never be applied. False: a later reversal has replaced it.';
