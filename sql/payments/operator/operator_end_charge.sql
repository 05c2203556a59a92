-- Records a charge as unpaid at an operator's request, without asking the provider. This is needed, for example, if the
-- charge's provider account is no longer in use. A payment that is reported later still counts, as it does for any
-- closed charge.
--
-- Locks: the order, then the charge, then the stock rows of the order's items.
CREATE OR REPLACE FUNCTION payments.operator_end_charge(
    p_merchant  text,
    p_order_id  text,
    p_charge_id text,
    p_actor     text,
    p_reason    text,
    p_force     boolean DEFAULT false
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_charge   payments.movements;
    v_evidence payments.evidence;
BEGIN
    PERFORM payments.require_operator(p_actor => p_actor, p_reason => p_reason);
    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT * INTO v_charge
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.movement_id = p_charge_id AND m.kind = 'charge';
    IF NOT FOUND THEN
        RETURN 'gone';
    ELSIF v_charge.status IN ('succeeded', 'failed') THEN
        RETURN 'final';
    ELSIF v_charge.status = 'processing' THEN
        RETURN 'held';
    ELSIF p_force IS NOT TRUE AND v_charge.submitted THEN
        RETURN 'submitted';
    ELSIF p_force IS NOT TRUE AND NOT EXISTS (
        SELECT 1 FROM payments.cases AS c
         WHERE c.merchant = p_merchant AND c.order_id = p_order_id AND c.kind = 'charge_stuck' AND c.charge_id = p_charge_id
           AND v_charge.stalled_since IS NOT NULL)
    THEN
        RETURN 'not_stuck';
    END IF;

    PERFORM payments.write_journal(p_attempt => v_charge, p_event => 'operator_end_charge',
                                   p_detail => jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason)));
    v_evidence.source := 'operator';
    v_evidence.result := 'closed';
    v_evidence.conclusive := true;
    v_evidence.code := 'closed';
    v_evidence.message := 'ended by an operator';
    PERFORM payments.apply_evidence(p_merchant => p_merchant, p_movement_id => p_charge_id, p_evidence => v_evidence);
    RETURN 'ended';
END;
$function$;

COMMENT ON FUNCTION payments.operator_end_charge(text, text, text, text, text, boolean) IS
'For operators: records a charge as closed unpaid without calling its provider, journalled as operator_end_charge. Only the first result
changes anything:
  ended      the charge has failed, and no longer holds its order or its stock.
  not_stuck  it has no charge_stuck case, so its buyer may still pay it. p_force ends it all the same.
  submitted  its voucher, transfer or bank debit awaits its money. p_force ends it all the same.
  held       a server is calling its provider.
  final      it already has a final status.
  gone       the order has no such charge.
Raises IK014 for arguments out of range.';
