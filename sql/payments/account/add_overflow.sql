-- Adds to the sums of an order's own payment what its buyer's other payments have lost beyond their amounts. For
-- example, an extra payment of 10.00 is refunded, and a dispute then takes 4.00 more. The buyer has that 4.00 too.
-- Nothing is known to be beyond an unknown amount.
--
-- sum_returns reads the whole order, so it is called only for a payment whose movements add up to more than its amount.
CREATE OR REPLACE FUNCTION payments.add_overflow(p_sums payments.payment_sums, p_charge payments.movements)
RETURNS payments.payment_sums
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_sums   payments.payment_sums := p_sums;
    v_charge payments.movements;
    v_other  payments.payment_sums;
    v_beyond bigint;
BEGIN
    FOR v_charge IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id
           AND (m.kind = 'charge' AND m.status = 'succeeded' AND m.movement_id <> p_charge.movement_id
                AND m.currency = p_charge.currency AND (m.held IS NULL OR NOT m.unmarked)
                AND m.amount_unknown IS NOT TRUE AND m.movement_id = ANY (ARRAY(
                    SELECT CASE WHEN r.kind = 'charge' THEN r.movement_id ELSE r.of_id END
                      FROM payments.movements AS r
                     WHERE r.merchant = p_charge.merchant AND r.order_id = p_charge.order_id
                     GROUP BY 1
                    HAVING sum(CASE WHEN r.kind = 'charge' THEN -r.amount ELSE r.amount::bigint END) > 0))) IS TRUE
    LOOP
        v_other := payments.sum_returns(p_charge => v_charge);
        v_beyond := v_other.refunded + v_other.lost - v_other.exchange - v_other.paid;
        v_sums.overflow := v_sums.overflow + greatest(v_beyond, 0);
        v_sums.contested := v_sums.contested + least(v_other.contested, greatest(v_beyond + v_other.contested, 0));
    END LOOP;
    RETURN v_sums;
END;
$function$;

COMMENT ON FUNCTION payments.add_overflow(payments.payment_sums, payments.movements) IS
'Internal: p_sums with the overflow of the order''s other payments in the same currency.';
