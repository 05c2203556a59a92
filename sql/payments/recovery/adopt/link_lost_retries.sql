-- Links a failed refund to retries that the database has lost. Without the link, the refund would still show as
-- failed, and the merchant would refund again.
--
-- When the provider reports a lost retry, payonce stores it as an external refund (one made outside payonce). That can
-- happen before or after payonce learns that p_failed has failed. This function computes the references that retries
-- of p_failed would have used, and looks for external refunds with those references.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.link_lost_retries(p_failed payments.movements, p_prefix text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_retry payments.movements;
    v_later int;
BEGIN
    FOR v_retry IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = p_failed.merchant AND m.order_id = p_failed.order_id AND m.of_id = p_failed.of_id
           AND (m.kind = 'refund') IS TRUE
           AND m.origin = 'external' AND m.retry_of IS NULL AND m.amount = p_failed.amount
    LOOP
        SELECT min(a.later)::int INTO v_later
          FROM jsonb_array_elements(payments.list_retry_references(p_refund => p_failed, p_prefix => p_prefix)) WITH ORDINALITY AS a (numbers, later)
         WHERE a.numbers ? v_retry.number;
        CONTINUE WHEN v_later IS NULL;
        UPDATE payments.movements AS m
           SET retry_of = coalesce(p_failed.retry_of, p_failed.movement_id), attempt = p_failed.attempt + v_later
         WHERE m.merchant = v_retry.merchant AND m.movement_id = v_retry.movement_id;
        PERFORM payments.retract_promise(p_refund => v_retry);
        -- The database lost this retry, and any failover since the refund began could be the cause. An operator may
        -- have declared that such a failover lost nothing (the verdict 'harmless'). Change those verdicts to
        -- 'adopted', which means that a lost record was restored from the provider.
        UPDATE payments.recoveries AS r SET verdict = 'adopted' WHERE r.detected_at > p_failed.created_at AND r.verdict = 'harmless';
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.link_lost_retries(payments.movements, text) IS
'Internal: turns the external refunds that are lost retries of this failed refund into its later attempts.';
