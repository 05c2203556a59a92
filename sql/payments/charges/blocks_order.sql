-- Reports whether a charge may be moving money without further action by its buyer. That is true while the provider is
-- debiting the buyer, and while the result of a direct debit is unknown. A QR code or payment link that is only
-- waiting for its buyer does not count. Charges from early versions of payonce (origin 'legacy') count as direct
-- debits.
--
-- The headers of charge_known_order and decide_charge list all rules that prevent a second charge.
CREATE OR REPLACE FUNCTION payments.blocks_order(p_charge payments.movements)
RETURNS boolean
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN p_charge.kind = 'charge' AND (
        p_charge.debiting OR p_charge.status IN ('processing', 'in_doubt') AND (p_charge.direct OR p_charge.origin = 'legacy'));
END;
$function$;

COMMENT ON FUNCTION payments.blocks_order(payments.movements) IS
'Internal: whether a charge keeps its order from taking another one, and a cancelled order from releasing its stock.';
