-- Reports whether a refund that failed or has no result may be sent: the buyer must still be owed all of its amount,
-- apart from what other refunds and open disputes are about to return.
--
-- A write-off may stand for a transfer that nobody recorded. So it counts against the refunds that had failed by then,
-- even once other money has replaced it.
CREATE OR REPLACE FUNCTION payments.is_refund_covered(p_refund payments.movements)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_unsent bigint := (payments.get_account(p_merchant => p_refund.merchant, p_charge_id => p_refund.of_id)).unsent;
BEGIN
    IF p_refund.status <> 'failed' THEN
        RETURN v_unsent >= 0;
    END IF;
    RETURN v_unsent >= p_refund.amount + coalesce((
        SELECT r.replaced FROM payments.returns AS r
         WHERE r.merchant = p_refund.merchant AND r.order_id = p_refund.order_id AND r.charge_id = p_refund.of_id
           AND r.written_off_at >= p_refund.updated_at), 0);
END;
$function$;

COMMENT ON FUNCTION payments.is_refund_covered(payments.movements) IS
'Internal: false if sending p_refund could return more than was promised.';
