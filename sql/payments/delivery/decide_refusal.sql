-- Decides the next step towards refunding a refused order whose account is due. The first rule that applies decides:
--   wait           A recovery window is open. Recovery may yet find the refund, or learn that nothing was lost.
--   unmarked       The payment may be another system's.
--   lost_commits   The record of a refund or repayment may be lost. No provider knows of a repayment, so no look-up
--                  can rule that out.
--   lost_dispute   A lost dispute prevents every refund, even of the undisputed part.
--   resolved_case  An operator has resolved a case that said that the money may be gone.
--   remainder      The provider has less left to refund than is owed.
--   not_started    All ten tries are used up.
--   refund         What is owed is to be refunded.
--
-- With p_preview, the function writes nothing and leaves out the order's look-up, so that a page can call it on a
-- replica or a Citus coordinator. Otherwise the caller has locked the order.
CREATE OR REPLACE FUNCTION payments.decide_refusal(
    p_stored  payments.returns,
    p_account payments.payment_account,
    p_preview boolean DEFAULT false
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_charge        payments.movements;
    v_window        payments.recovery;
    v_predates_loss boolean;
    v_waits         boolean;
BEGIN
    SELECT * INTO STRICT v_charge
      FROM payments.movements AS m WHERE m.merchant = p_stored.merchant AND m.movement_id = p_stored.charge_id;
    IF p_preview THEN
        SELECT count(*) > 0, bool_or(r.ended_at IS NULL) INTO v_predates_loss, v_waits
          FROM payments.list_recoveries() AS r
         WHERE r.verdict IS DISTINCT FROM 'harmless'
           AND payments.may_predate_loss(p_charge => v_charge, p_lost_at => r.detected_at);
    ELSE
        v_window := payments.get_recovery();
        v_predates_loss := (payments.weigh_loss(p_charge => v_charge, p_refund => NULL)).in_flight_until IS NOT NULL;
        v_waits := v_predates_loss AND v_window.detected_at IS NOT NULL AND v_window.narrowed_at IS NULL
            OR payments.needs_lookup(
                p_merchant => v_charge.merchant, p_order_id => v_charge.order_id, p_provider => v_charge.provider);
    END IF;
    PERFORM 1 FROM payments.cases AS c
      WHERE c.merchant = v_charge.merchant AND c.order_id = v_charge.order_id AND c.charge_id = v_charge.movement_id
        AND (c.kind IN ('payment_reversed', 'refunded_at_provider') AND c.resolved_by IS NOT NULL) IS TRUE;
    RETURN CASE WHEN v_waits THEN 'wait'
                WHEN v_charge.unmarked THEN 'unmarked'
                WHEN v_predates_loss THEN 'lost_commits'
                WHEN p_account.lost > 0 THEN 'lost_dispute'
                WHEN FOUND THEN 'resolved_case'
                WHEN p_account.owed > p_account.refundable THEN 'remainder'
                WHEN p_stored.tries >= 10 THEN 'not_started'
                ELSE 'refund' END;
END;
$function$;

COMMENT ON FUNCTION payments.decide_refusal(payments.returns, payments.payment_account, boolean) IS
'Internal: wait, refund, or the cause of a refusal_blocked case.';
