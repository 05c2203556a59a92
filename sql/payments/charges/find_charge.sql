-- Finds the charge that a provider's report is about. It does not check the charge's owner or amount, which
-- match_attempt does afterwards. It never returns a held payment, which find_held_payment finds.
CREATE OR REPLACE FUNCTION payments.find_charge(p_evidence payments.evidence)
RETURNS payments.movements
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_charge   payments.movements;
    v_order_id text;
    v_account  text := p_evidence.account; -- A listed merchant's account has the merchant's name, which selects the shard on Citus.
BEGIN
    -- A reference that is a charge ID comes from metadata, which people can edit. It serves only to find a charge whose
    -- provider ID is not stored yet. An imported Stripe payment's metadata can look like a legacy reference.
    IF p_evidence.number IS NULL OR p_evidence.number = p_evidence.mark OR p_evidence.provider = 'stripe' THEN
        SELECT * INTO v_charge
          FROM payments.movements AS m
         WHERE (v_account = '' OR m.merchant = v_account)
           AND m.trade_no COLLATE "C" = p_evidence.trade_no AND m.provider = p_evidence.provider AND m.account = p_evidence.account
           AND m.kind = 'charge' AND m.held IS NULL
           AND (coalesce(p_evidence.number = p_evidence.mark, p_evidence.number IS NULL)
                                      OR m.origin IN ('imported_paid', 'imported_unpaid'))
         ORDER BY m.status = 'succeeded' DESC, m.created_at
         LIMIT 1;
        IF FOUND OR p_evidence.number IS NULL THEN
            RETURN v_charge;
        END IF;
    END IF;

    SELECT * INTO v_charge
      FROM payments.movements AS m
     WHERE (v_account = '' OR m.merchant = v_account)
       AND m.number = p_evidence.number AND m.provider = p_evidence.provider AND m.account = p_evidence.account AND m.kind = 'charge';
    IF FOUND AND (v_charge.trade_no <> p_evidence.trade_no) IS NOT TRUE THEN
        RETURN v_charge;
    END IF;

    -- Search by order, because two kinds of charge have no reference in their row:
    --   - A second payment on the same payment page.
    --   - A legacy charge without a number. The reference that it sent to the provider was the order ID. For Stripe, a
    --     slash and the attempt number were appended, as in order-1/2.
    v_order_id := coalesce(v_charge.order_id, CASE WHEN p_evidence.provider = 'stripe'
                                                   THEN substring(p_evidence.number FROM '^(.*)/[0-9]+$') ELSE p_evidence.number END);
    SELECT m.* INTO v_charge
      FROM payments.movements AS m
      JOIN payments.orders AS o ON o.merchant = m.merchant AND o.order_id = m.order_id
     WHERE (v_account = '' OR m.merchant = v_account)
       AND m.order_id = v_order_id AND m.provider = p_evidence.provider AND m.account = p_evidence.account AND m.kind = 'charge'
       AND m.held IS NULL
       AND (m.number = p_evidence.number OR m.number IS NULL AND (m.trade_no = p_evidence.trade_no OR m.origin <> 'external'))
     ORDER BY m.trade_no = p_evidence.trade_no IS TRUE DESC, m.number IS NULL,
              (m.trade_no <> p_evidence.trade_no AND m.status = 'succeeded') IS TRUE, m.movement_id = o.paid_charge_id IS TRUE DESC,
              m.status = 'succeeded' DESC, m.status = 'failed', m.created_at DESC
     LIMIT 1;
    RETURN v_charge;
END;
$function$;

COMMENT ON FUNCTION payments.find_charge(payments.evidence) IS
'Internal: the charge with this reference or provider ID at this provider account; null if there is none.';
