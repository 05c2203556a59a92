-- Updates the order, its cases and its events after a refund's state has changed.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.apply_refund_effects(p_before payments.movements, p_after payments.movements, p_evidence payments.evidence)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_before text := p_before.status::text;
    v_now    timestamptz := clock_timestamp();
BEGIN
    IF (p_after.status, p_after.failure_kind) IS DISTINCT FROM (p_before.status, p_before.failure_kind) AND p_after.status <> 'in_doubt' THEN
        IF p_before.status = 'failed' AND p_after.status <> 'failed' AND p_before.origin IN ('client', 'automatic')
            AND p_before.request_state = 'settled'
        THEN
            -- Our record says that the refund failed and that no request is in flight. Yet the provider reports the
            -- refund as pending or succeeded. There are two explanations:
            --   - If the database has lost commits since the failure, assume that they included a retry of this
            --     refund. The report is the normal result of that retry, so pass 'processing' as the previous status.
            --   - Otherwise the provider applied the failed refund late, so pass 'failed'. settle_refund then checks
            --     whether another refund was made in the meantime, which may have repaid the buyer twice.
            v_before := CASE WHEN (payments.weigh_loss(p_charge => NULL, p_refund => p_before)).lost_at > p_before.updated_at
                             THEN 'processing' ELSE 'failed' END;
        END IF;
        IF p_after.status = 'failed' THEN
            PERFORM payments.link_lost_retries(p_failed => p_after, p_prefix => p_evidence.prefix);
        END IF;
        PERFORM payments.settle_refund(p_refund => p_after, p_before => v_before, p_unattended => p_evidence.unattended);
    ELSIF p_evidence.unattended THEN
        PERFORM payments.report_unseen_failure(p_refund => p_after);
    END IF;
    IF p_evidence.undelivered AND p_after.status = 'pending' THEN
        PERFORM payments.open_refund_case(p_refund => p_after, p_kind => 'refund_undelivered', p_code => p_evidence.code);
    END IF;
    IF p_before.status = 'pending' AND p_before.updated_at < v_now - interval '7 days' THEN
        -- A provider can report a refund as pending for weeks, for example until the merchant adds funds. Such a refund
        -- is not stalled, so update_stuck_case leaves it alone. updated_at is when the refund became pending.
        IF p_after.status <> 'pending' THEN
            UPDATE payments.cases AS c
               SET resolved_at = v_now
             WHERE c.merchant = p_after.merchant AND c.order_id = p_after.order_id AND c.kind = 'refund_stuck'
               AND c.event_key = p_after.movement_id || '#pending' AND c.resolved_at IS NULL;
        ELSIF p_after.stalled_since IS NULL AND p_after.request_state <> 'unsent' THEN
            PERFORM 1 FROM payments.cases AS c
              WHERE c.merchant = p_after.merchant AND c.order_id = p_after.order_id AND c.kind = 'refund_undelivered'
                AND c.event_key = p_after.movement_id;
            IF NOT FOUND THEN
                PERFORM payments.open_refund_case(p_refund => p_after, p_kind => 'refund_stuck');
            END IF;
        END IF;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.apply_refund_effects(payments.movements, payments.movements, payments.evidence) IS
'Internal: the effects of evidence on a refund, which apply_evidence has stored as p_after.';
