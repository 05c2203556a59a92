-- Reports whether a payment must not be held, because it is stored as a charge already, or because it belongs to
-- another merchant on the same provider account. That merchant's prefix, mark or stored payment shows this.
CREATE OR REPLACE FUNCTION payments.is_booked_elsewhere(p_evidence payments.evidence)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    IF p_evidence.other_prefix OR p_evidence.account <> '' AND payments.find_charge_owner(
        p_charge_id => p_evidence.mark, p_prefix => p_evidence.prefix, p_order_id => p_evidence.order_id)
        NOT IN ('', p_evidence.account)
    THEN
        RETURN true;
    END IF;
    PERFORM 1 FROM payments.movements AS m
      WHERE m.trade_no COLLATE "C" = p_evidence.trade_no
        AND (m.provider = p_evidence.provider AND m.kind = 'charge' AND m.status = 'succeeded') IS TRUE;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.is_booked_elsewhere(payments.evidence) IS
'Internal: whether book_payment leaves this payment alone.';
