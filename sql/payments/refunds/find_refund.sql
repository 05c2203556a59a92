-- Finds which of a charge's refund attempts a provider's report is about. match_attempt then checks the amount.
CREATE OR REPLACE FUNCTION payments.find_refund(p_charge payments.movements, p_evidence payments.evidence)
RETURNS payments.movements
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_refund payments.movements;
BEGIN
    SELECT * INTO v_refund
      FROM payments.movements AS m
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND (m.kind = 'refund') IS TRUE
       AND m.of_id = p_charge.movement_id
       AND m.origin <> 'manual'
       AND (m.number IN (p_evidence.refund_number, p_evidence.refund_trade_no)
            -- Some providers use the payment's ID as the ID of each of its refunds. Such an ID cannot tell the refunds
            -- apart, so do not match on it.
            OR m.trade_no IN (p_evidence.refund_number, p_evidence.refund_trade_no) AND m.trade_no IS DISTINCT FROM p_charge.trade_no
               AND (m.origin <> 'legacy' OR coalesce(p_evidence.refund_number, m.trade_no) = m.trade_no))
     ORDER BY m.trade_no = p_evidence.refund_trade_no IS TRUE DESC
     LIMIT 1;
    RETURN v_refund;
END;
$function$;

COMMENT ON FUNCTION payments.find_refund(payments.movements, payments.evidence) IS
'Internal: the refund attempt of a charge with this reference or provider ID; null if there is none.';
