-- Compares what a provider says about a payment with payonce's records, after the provider has rejected a refund of it.
--
-- Locks: none.
CREATE OR REPLACE FUNCTION payments.explain_rejection(
    p_merchant    text,
    p_movement_id text,
    p_refunded    boolean,
    p_total       bigint,
    p_max_refunds int
)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_refund   payments.movements;
    v_known    bigint;
    v_accepted bigint;
BEGIN
    SELECT * INTO v_refund FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
    SELECT coalesce(sum(m.amount) FILTER (WHERE m.status <> 'failed'), 0)::bigint,
           count(*) FILTER (WHERE m.status IN ('pending', 'succeeded') OR m.failure_kind = 'returned')
      INTO v_known, v_accepted
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = v_refund.order_id AND m.of_id = v_refund.of_id
       AND (m.kind = 'refund' AND m.origin <> 'manual' AND m.movement_id <> p_movement_id
            AND NOT (m.status = 'pending' AND m.request_state = 'unsent')) IS TRUE;
    v_known := v_known + (payments.get_account(p_merchant => p_merchant, p_charge_id => v_refund.of_id)).unrecorded;
    RETURN CASE
        -- A provider may go on calling a payment refunded after the refund has failed.
        WHEN coalesce(p_total > v_known, p_refunded AND v_known + v_accepted = 0) THEN 'unknown_refund'
        WHEN v_accepted >= p_max_refunds THEN 'too_many_refunds'
        ELSE '' END;
END;
$function$;

COMMENT ON FUNCTION payments.explain_rejection(text, text, boolean, bigint, int) IS
'Why the refund attempt p_movement_id was rejected: unknown_refund, too_many_refunds, or empty if no record says.
p_refunded: the provider shows a refund. p_total: its refunded total, if it says. p_max_refunds: its limit, if any.';
