-- Finds the refund of p_charge that a statement line is about, if none has the line's IDs. For a refund made in the
-- provider's portal, the provider may have reported only its amount, or only the total of several refunds.
--
-- A refund fits the line if it has the same amount, and the refund or the line has no reference of ours. A refund that
-- was made from a reported total also fits if it is larger, because it may combine several refunds. Such a row has no
-- trade_no, and starts with the origin 'external'. If it refunds the whole charge, adopt_refund may later link a
-- client's retried request to it, which changes the origin to 'client'.
--
-- Of the refunds that fit, the smallest wins that other lines do not account for yet.
CREATE OR REPLACE FUNCTION payments.statement_find_unnamed_refund(
    p_line   payments.statement_lines,
    p_charge payments.movements
)
RETURNS payments.movements
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_refund      payments.movements;
    v_same_amount boolean;
    v_is_total    boolean;
    v_accounted   numeric;
BEGIN
    FOR v_refund IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
           AND (m.kind = 'refund') IS TRUE AND m.status = 'succeeded' AND m.origin <> 'manual'
           AND m.amount >= abs(p_line.amount)
         ORDER BY m.amount, m.created_at
    LOOP
        v_same_amount := v_refund.amount = -p_line.amount AND (v_refund.idempotency_key = '' OR p_line.refund_no = '');
        v_is_total := v_refund.trade_no IS NULL
            AND (v_refund.origin = 'external' OR v_refund.origin <> 'legacy' AND v_refund.amount = p_charge.amount);
        CONTINUE WHEN (v_same_amount OR v_is_total) IS NOT TRUE;
        -- payonce's own refund cannot be one that the provider made before payonce asked for it. The margin is for a
        -- report that is read in a neighboring time zone.
        CONTINUE WHEN v_refund.origin IN ('client', 'automatic') AND NOT v_is_total AND v_refund.undated IS NOT TRUE
            AND v_refund.amount < p_charge.amount AND v_refund.created_at > p_line.at + interval '3 hours';
        -- A positive line is a reversal, which follows its refund's line.
        CONTINUE WHEN p_line.amount > 0 AND NOT EXISTS (
            SELECT 1 FROM payments.statement_lines AS l
             WHERE l.movement_id = v_refund.movement_id AND l.account = p_line.account AND l.in_force
               AND l.refund_no = p_line.refund_no);
        -- If the row may combine several refunds, a reversal may undo just one of them. Reversals then count, so that a
        -- later line can account for the reversed part again.
        SELECT coalesce(-sum(l.amount), 0) INTO v_accounted
          FROM payments.statement_lines AS l
         WHERE l.movement_id = v_refund.movement_id AND l.account = p_line.account AND l.in_force
           AND l.line_id <> p_line.line_id AND (l.amount < 0 OR v_refund.trade_no IS NULL);
        IF v_refund.amount + p_line.amount >= v_accounted THEN
            RETURN v_refund;
        END IF;
    END LOOP;
    RETURN NULL;
END;
$function$;

COMMENT ON FUNCTION payments.statement_find_unnamed_refund IS
'Internal: the refund that a statement line matches by amount, or null.';
