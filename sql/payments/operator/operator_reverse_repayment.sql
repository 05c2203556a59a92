-- Reverses a repayment that an operator recorded, because the bank transfer came back or the record was a mistake. The
-- repayment becomes a failed refund, so its amount is refundable again. As for other failed refunds, the merchant gets
-- a refund_failed event, and the money is owed.
--
-- Locks: the order, then its movements.
CREATE OR REPLACE FUNCTION payments.operator_reverse_repayment(
    p_merchant  text,
    p_order_id  text,
    p_reference text,
    p_actor     text,
    p_reason    text,
    p_reversals int DEFAULT NULL,
    p_seen      text DEFAULT NULL
)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_skipped  int := coalesce(p_reversals, 0);
    v_order    payments.orders;
    v_row      payments.movements;
    v_evidence payments.evidence;
BEGIN
    PERFORM payments.require_operator(p_actor => p_actor, p_reason => p_reason);
    PERFORM payments.require_local(p_merchant => p_merchant);
    SELECT * INTO v_order
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND (m.origin = 'manual' AND m.trade_no = btrim(p_reference)) IS TRUE
     ORDER BY (m.status = 'failed') = (p_reversals IS NULL), m.created_at
    OFFSET v_skipped LIMIT 1;
    IF v_row.status IS DISTINCT FROM 'succeeded' THEN
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> ''; -- see guard.claim
        RETURN jsonb_build_object('outcome', CASE WHEN v_row.status IS NULL THEN 'gone' ELSE 'exists' END,
                                  'refund_id', coalesce(v_row.retry_of, v_row.movement_id));
    ELSIF p_seen <> payments.derive_order_version(p_order => v_order) THEN
        RETURN jsonb_build_object('outcome', 'changed');
    END IF;
    v_evidence.result := 'returned';
    v_row := payments.apply_transition(p_attempt => v_row, p_evidence => v_evidence);
    PERFORM payments.write_journal(p_attempt => v_row, p_event => 'operator_reverse_repayment',
                                   p_detail => jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason), 'trade_no', v_row.trade_no));
    PERFORM payments.settle_refund(p_refund => v_row, p_before => 'succeeded');
    RETURN jsonb_build_object('outcome', 'recorded', 'refund_id', coalesce(v_row.retry_of, v_row.movement_id));
END;
$function$;

COMMENT ON FUNCTION payments.operator_reverse_repayment(text, text, text, text, text, int, text) IS
'For operators: records that the repayment with p_reference did not reach the buyer, journalled as operator_reverse_repayment.
"outcome" is recorded; exists, if it was reversed before; or gone, if the order has no such repayment. Raises IK014 for arguments out of range.
p_reversals: how many reversals of this reference the caller has seen. With it, a late repeat spares a corrected record.
"outcome" is changed if the order''s version is not p_seen.';
