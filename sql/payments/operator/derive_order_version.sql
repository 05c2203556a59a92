-- Returns a digest of the facts on which staff decide about an order's money. A page carries it, and an action compares
-- it under the order's lock, so that nobody acts on an outdated page.
CREATE OR REPLACE FUNCTION payments.derive_order_version(p_order payments.orders)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN payments.derive_digits(p_parts => ARRAY[p_order.order_id::text, (p_order.refused_at IS NULL)::text] || ARRAY(
        SELECT ROW(a.charge_id, a.promised, a.returned, a.underway, a.stranded, a.contested, a.written_off, a.hold,
                   a.at_stake, a.case_id)::text
          FROM payments.list_payments(p_order => p_order) AS a));
END;
$function$;

COMMENT ON FUNCTION payments.derive_order_version(payments.orders) IS
'Internal: the value of p_seen with which an action on this order goes ahead. A null p_seen skips the comparison.';
