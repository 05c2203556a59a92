-- Records the IDs under which the old system requested refunds of a charge, so that reject_imported_refund stops their
-- retries.
--
-- A retry may have come before its ID was recorded. If payonce has then made a refund with the amount of an imported
-- one, the buyer may have it twice, so a case opens.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.take_refund_ids(p_charge payments.movements, p_ids text[])
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_known  text[] := coalesce(p_charge.imported_refund_ids, ARRAY[]::text[]);
    v_new    text[] := ARRAY(SELECT DISTINCT i.id FROM unnest(p_ids) AS i (id) WHERE i.id <> ALL (v_known) ORDER BY 1);
    v_refund payments.movements;
BEGIN
    IF cardinality(v_new) = 0 THEN
        RETURN;
    END IF;
    UPDATE payments.movements AS m
       SET imported_refund_ids = v_known || v_new
     WHERE m.merchant = p_charge.merchant AND m.movement_id = p_charge.movement_id;
    FOR v_refund IN
        SELECT m.* FROM payments.movements AS m
         WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id
           AND (m.kind = 'refund' AND m.origin = 'client' AND m.status IN ('pending', 'succeeded')
                AND m.retry_of IS NULL AND m.movement_id = ANY (v_new) AND m.amount::bigint = ANY (ARRAY(
                    SELECT earlier.amount::bigint FROM payments.movements AS earlier
                     WHERE earlier.merchant = p_charge.merchant AND earlier.order_id = p_charge.order_id
                       AND (earlier.of_id = p_charge.movement_id AND earlier.kind = 'refund'
                            AND earlier.origin = 'external' AND earlier.status <> 'failed') IS TRUE))) IS TRUE
    LOOP
        PERFORM payments.open_refund_case(p_refund => v_refund, p_kind => 'refunded_twice');
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.take_refund_ids(payments.movements, text[]) IS
'Internal: adds p_ids to the charge''s imported_refund_ids.';
