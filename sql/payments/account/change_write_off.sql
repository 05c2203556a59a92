-- Sets what a resolved case has written off, and changes its payment's account by the difference. Returned money
-- replaces the oldest write-offs first, so a write-off that is undone takes only its own replaced part with it.
--
-- The caller has locked the order, and calls settle_payments afterwards.
CREATE OR REPLACE FUNCTION payments.change_write_off(p_case payments.cases, p_amount bigint)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_before    bigint := coalesce(p_case.written_off, 0);
    v_at        timestamptz := CASE WHEN p_amount > v_before THEN clock_timestamp() END;
    v_charge_id text;
    v_older     bigint;
BEGIN
    -- A statement's case about a failed refund names that refund.
    SELECT coalesce(m.of_id, m.movement_id) INTO v_charge_id
      FROM payments.movements AS m WHERE m.merchant = p_case.merchant AND m.movement_id = p_case.charge_id;
    SELECT coalesce(sum(c.written_off), 0)::bigint INTO v_older
      FROM payments.cases AS c
      JOIN payments.movements AS m ON m.merchant = c.merchant AND m.movement_id = c.charge_id
     WHERE c.merchant = p_case.merchant AND c.order_id = p_case.order_id AND m.merchant = p_case.merchant
       AND (c.resolved_at < p_case.resolved_at AND v_charge_id IN (m.movement_id, m.of_id)) IS TRUE;

    UPDATE payments.cases AS c
       SET written_off = nullif(p_amount, 0)
     WHERE c.merchant = p_case.merchant AND c.case_id = p_case.case_id;
    UPDATE payments.returns AS r
       SET written_off = r.written_off + p_amount - v_before, written_off_at = coalesce(v_at, r.written_off_at),
           replaced = r.replaced - greatest(least(r.replaced - v_older, v_before) - p_amount, 0)
     WHERE r.merchant = p_case.merchant AND r.order_id = p_case.order_id AND r.charge_id = v_charge_id;
END;
$function$;

COMMENT ON FUNCTION payments.change_write_off(payments.cases, bigint) IS
'Internal: writes off p_amount under a case, in place of what it wrote off before. An amount of 0 undoes that.';
