-- Reports whether a refund that failed or has no result may be sent: the buyer must still be owed all of its amount,
-- apart from what other refunds and open disputes are about to return.
CREATE OR REPLACE FUNCTION payments.is_refund_covered(p_refund payments.movements)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN (payments.get_account(p_merchant => p_refund.merchant, p_charge_id => p_refund.of_id)).unsent
        >= CASE WHEN p_refund.status = 'failed' THEN p_refund.amount::bigint ELSE 0 END;
END;
$function$;

COMMENT ON FUNCTION payments.is_refund_covered(payments.movements) IS
'Internal: false if sending p_refund could return more than was promised.';
