-- Decides whether an order's own payment makes it deliverable, from the result of decide_debt. It reads no table.
-- The order is deliverable if reason is null. can_deliver says whether staff may withdraw its debt or end its hold.
CREATE OR REPLACE FUNCTION payments.decide_delivery(
    p_account     payments.payment_account,
    p_is_refused  boolean,
    p_is_released boolean,
    p_holding     text
)
RETURNS payments.payment_account
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_account payments.payment_account := p_account;
BEGIN
    v_account.reason := CASE
        WHEN p_is_refused THEN 'refused'
        WHEN p_account.contested > 0 THEN 'disputed'
        WHEN p_account.remainder = 0 THEN 'returned'
        WHEN p_holding IS NOT NULL THEN p_holding
        WHEN p_account.hold = 'amount_mismatch' THEN 'unconfirmed'
        WHEN p_account.hold = 'written_off' THEN 'refund_failed'
        WHEN p_account.hold IS NOT NULL THEN p_account.hold
        WHEN p_is_released THEN NULL
        WHEN p_account.promised >= p_account.paid OR p_account.remainder <= p_account.written_off - p_account.replaced
            THEN 'refund_failed' END;
    v_account.can_deliver := NOT p_is_refused AND p_holding IS NULL AND p_account.contested = 0
        AND p_account.returned + p_account.underway + p_account.waiting < p_account.paid
        AND (v_account.reason IS NOT NULL OR p_account.unsent > 0);
    RETURN v_account;
END;
$function$;

COMMENT ON FUNCTION payments.decide_delivery(payments.payment_account, boolean, boolean, text) IS
'Internal: sets reason and can_deliver. p_is_released: as payments.returns.released. p_holding: the kind of an open case
that holds the delivery, or null.';
