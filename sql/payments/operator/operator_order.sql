-- Returns an order with all its related records, for operators.
CREATE OR REPLACE FUNCTION payments.operator_order(p_order_id text, p_merchant text DEFAULT NULL)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_order     payments.orders;
    v_payments  payments.payment_account[];
    v_own       payments.payment_account;
    v_movements jsonb;
    v_cases     jsonb;
    v_story     jsonb;
    v_next      record;
    v_version   text;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.order_id = p_order_id AND (o.merchant = p_merchant OR p_merchant IS NULL AND NOT o.listed);
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    -- The version comes first, so that it is never newer than the facts beside it.
    v_version := payments.derive_order_version(p_order => v_order);
    v_payments := ARRAY(SELECT a FROM payments.list_payments(p_order => v_order) AS a);
    v_own := CASE WHEN v_order.paid_charge_id IS NOT NULL THEN v_payments[1] END;
    SELECT coalesce(jsonb_object_agg(k.kind || 's', k.list), '{}') INTO v_movements
      FROM (SELECT m.kind, jsonb_agg(
                       to_jsonb(m.*) - ARRAY['order_id', 'merchant', 'next_action', 'fence', 'kind', 'of_id', 'parameter_hash', 'key_hash']
                       || jsonb_build_object('charge_id', m.of_id, m.kind || '_id', coalesce(m.retry_of, m.movement_id)) ORDER BY m.created_at) AS list
              FROM payments.movements AS m
             WHERE m.merchant = v_order.merchant AND m.order_id = p_order_id
             GROUP BY m.kind) AS k;
    -- Several merchants can share one provider account. If the provider reports a payment for an unknown order,
    -- payonce cannot tell the merchant, and opens a case without one. So also read such cases for this order ID. Skip
    -- this if the merchant is listed in the merchants file (orders.listed), because it then has its own account.
    v_cases := payments.operator_case_list(p_order_id => p_order_id, p_merchant => v_order.merchant, p_limit => 1000) -> 'rows';
    IF NOT v_order.listed THEN
        v_cases := v_cases || (payments.operator_case_list(p_order_id => p_order_id, p_merchant => '', p_limit => 1000) -> 'rows');
    END IF;
    SELECT coalesce(jsonb_agg(to_jsonb(e.*)), '[]') INTO v_story
      FROM payments.order_story(p_order_id => p_order_id, p_merchant => v_order.merchant) AS e;
    v_next := payments.decide_next_step(p_order => v_order, p_account => v_own);
    RETURN to_jsonb(v_order) - 'withheld' || '{"charges": [], "refunds": [], "disputes": []}' || v_movements || jsonb_build_object(
        'items', (SELECT coalesce(jsonb_agg(to_jsonb(i.*) - ARRAY['order_id', 'merchant', 'ordered_at']
                                            ORDER BY i.sku), '[]')
                    FROM payments.order_items AS i WHERE i.merchant = v_order.merchant AND i.order_id = p_order_id),
        'deliverable', v_own.status = 'paid' IS TRUE,
        'undeliverable_reason', CASE WHEN v_order.refused_at IS NOT NULL THEN 'refused'
                                     WHEN v_order.paid_charge_id IS NULL THEN 'unpaid' ELSE v_own.reason END,
        'refunding', coalesce(v_own.underway + v_own.stranded, 0), 'refund_due_at', v_next.due_at,
        'next_step', v_next.step, 'kept_by', v_next.kept_by, 'version', v_version,
        'hold', CASE WHEN v_own.can_deliver THEN jsonb_build_object(
            'case_id', coalesce(v_own.case_id, 0), 'amount', v_own.remainder, 'owed', greatest(v_own.unsent, 0)) END,
        'refundable', coalesce(v_own.refundable, 0), 'payments', v_payments, 'cases', v_cases, 'story', v_story);
END;
$function$;

COMMENT ON FUNCTION payments.operator_order(text, text) IS
'For operators: an order with its items, charges, refunds, disputes, cases and timeline, as one JSON object; null if there is none.
A null p_merchant means the unlisted order with this ID. It holds no client secret or payment link.';
