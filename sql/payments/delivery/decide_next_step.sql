-- Decides what happens next to a paid order, from the account of its own payment. Every page and command prints this
-- result. The first step that applies is returned:
--   refund_due    payonce will send the refund of this refused order, at due_at.
--   recovering    The refund of this refused order waits for a recovery window, and may then need an operator.
--   case_due      payonce will not refund this refused order, and is about to open a case.
--   retry         A refund was not sent, and whoever asked for it was told to retry.
--   review        A case is open.
--   disputed      The bank has yet to decide a dispute.
--   refunding     A refund has no result yet.
--   kept          The order is not deliverable, and the operator kept_by has written off what is left.
--   none          The shop may deliver the order, or the buyer has the whole payment back.
CREATE OR REPLACE FUNCTION payments.decide_next_step(
    p_order     payments.orders,
    p_account   payments.payment_account,
    OUT step    text,
    OUT due_at  timestamptz,
    OUT kept_by text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_stored   payments.returns;
    v_has_case boolean;
BEGIN
    IF p_account.charge_id IS NULL THEN
        RETURN;
    ELSIF p_account.is_due THEN
        SELECT * INTO v_stored
          FROM payments.returns AS r
         WHERE r.merchant = p_order.merchant AND r.order_id = p_order.order_id AND r.charge_id = p_account.charge_id;
        step := CASE WHEN v_stored.refusal IS NULL THEN 'retry' ELSE
            CASE payments.decide_refusal(p_stored => v_stored, p_account => p_account, p_preview => true)
                WHEN 'refund' THEN 'refund_due' WHEN 'wait' THEN 'recovering' ELSE 'case_due' END END;
        due_at := CASE WHEN step = 'refund_due' THEN v_stored.due_at END;
        RETURN;
    END IF;
    SELECT bool_or(c.resolved_at IS NULL),
           (array_agg(c.resolved_by ORDER BY c.resolved_at DESC) FILTER (WHERE c.written_off > 0))[1]
      INTO v_has_case, kept_by
      FROM payments.cases AS c WHERE c.merchant = p_order.merchant AND c.order_id = p_order.order_id;
    step := CASE WHEN v_has_case OR p_account.needs_case THEN 'review'
                 WHEN p_account.contested > 0 THEN 'disputed'
                 WHEN p_account.underway > 0 THEN 'refunding'
                 WHEN p_account.status = 'resolved' THEN 'kept' ELSE 'none' END;
    kept_by := CASE WHEN step = 'kept' THEN kept_by END;
END;
$function$;

COMMENT ON FUNCTION payments.decide_next_step(payments.orders, payments.payment_account) IS
'Internal: all results are null for an unpaid order. It writes nothing.';
