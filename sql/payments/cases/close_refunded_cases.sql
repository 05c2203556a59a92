-- Resolves the cases that end once refunds and repayments have returned a whole payment. If that money comes back, its
-- promise stays, so the order stays undeliverable and gets the case of a debt. A lost dispute promises nothing, and so
-- resolves none of them.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.close_refunded_cases(p_stored payments.returns)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_kinds    CONSTANT text[] := payments.list_case_kinds(p_trait => 'ends_with_refund');
    c_recovery CONSTANT interval := interval '35 days'; -- A statement can reveal a lost payment for this long.
    v_now      timestamptz := clock_timestamp();
    v_charge   payments.movements;
    v_case     payments.cases;
BEGIN
    FOR v_case IN
        SELECT * FROM payments.cases AS c
         WHERE c.merchant = p_stored.merchant AND c.order_id = p_stored.order_id AND c.charge_id = p_stored.charge_id
           AND (c.kind = ANY (c_kinds) AND c.resolved_at IS NULL AND NOT c.detail ? 'day') IS TRUE
    LOOP
        SELECT * INTO STRICT v_charge
          FROM payments.movements AS m WHERE m.merchant = p_stored.merchant AND m.movement_id = p_stored.charge_id;
        IF v_case.kind = 'bank_inquiry' THEN
            -- The bank expects a response until it sees that the buyer was repaid, and it cannot see a transfer.
            CONTINUE WHEN v_charge.amount > (
                SELECT coalesce(sum(m.amount), 0) FROM payments.movements AS m
                 WHERE m.merchant = p_stored.merchant AND m.order_id = p_stored.order_id
                   AND m.of_id = p_stored.charge_id AND (m.status = 'succeeded' AND m.origin <> 'manual') IS TRUE);
        ELSIF v_case.kind = 'refunded_at_provider' THEN
            -- Somebody must stop the delivery if the shop was told to deliver, perhaps by an event that was lost.
            PERFORM 1 FROM payments.outbox AS e
              WHERE e.merchant = p_stored.merchant AND e.order_id = p_stored.order_id AND e.kind = 'order_confirmation';
            CONTINUE WHEN FOUND;
            PERFORM 1 FROM payments.recoveries AS r
              WHERE r.detected_at >= least(v_charge.created_at, v_case.opened_at - c_recovery)
                AND r.verdict IS DISTINCT FROM 'harmless';
            CONTINUE WHEN FOUND;
        END IF;
        UPDATE payments.cases AS c
           SET resolved_at = v_now
         WHERE c.merchant = v_case.merchant AND c.case_id = v_case.case_id;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.close_refunded_cases(payments.returns) IS
'Internal: resolves the open cases of a refunded payment that have the trait ends_with_refund.';
