-- Deletes the provisional refunds that a refund stands for, now that its provider has reported it or payonce sends it.
-- They have its reference. A refund that was made outside payonce also stands for one of its amount or, if it was made
-- from a reported total, for several. statement_find_unnamed_refund matches their lines by the same rules.
--
-- The caller has locked the order, and passes their promise on to the refund.
CREATE OR REPLACE FUNCTION payments.replace_provisional_refunds(
    p_refund     payments.movements,
    OUT amount   bigint,
    OUT promised bigint,
    OUT replaced bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row payments.movements;
BEGIN
    amount := 0;
    promised := 0;
    replaced := 0;
    IF p_refund.kind <> 'refund' OR p_refund.origin = 'manual' THEN
        RETURN;
    END IF;
    FOR v_row IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND m.of_id = p_refund.of_id
           AND (m.kind = 'provisional_refund' AND m.named_id IS NULL
                AND (m.reported_number IN (p_refund.number, p_refund.trade_no) OR p_refund.origin = 'external'
                     AND (m.amount = p_refund.amount OR p_refund.trade_no IS NULL))) IS TRUE
         ORDER BY (m.reported_number IN (p_refund.number, p_refund.trade_no)) IS TRUE DESC, m.amount DESC, m.created_at
    LOOP
        CONTINUE WHEN amount + v_row.amount > p_refund.amount;
        DELETE FROM payments.movements AS m WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
        UPDATE payments.movements AS m
           SET paid_at = v_row.paid_at, created_at = least(m.created_at, v_row.paid_at), undated = NULL
         WHERE m.merchant = p_refund.merchant AND m.movement_id = p_refund.movement_id AND m.undated
           AND m.amount = v_row.amount;
        amount := amount + v_row.amount;
        promised := promised + coalesce(v_row.promised, 0);
        replaced := replaced + coalesce(v_row.replaced, 0);
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.replace_provisional_refunds(payments.movements) IS
'Internal: the sums of the provisional refunds that were deleted, as in the columns of payments.movements.';
