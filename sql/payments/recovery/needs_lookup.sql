-- In a recovery window, the providers are asked about an order once before anything is decided.
CREATE OR REPLACE FUNCTION payments.needs_lookup(p_merchant text, p_order_id text, p_provider text DEFAULT NULL)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now         timestamptz := clock_timestamp();
    v_detected_at timestamptz := (payments.get_recovery()).detected_at;
    v_unchecked   text[];
BEGIN
    IF current_setting('citus.version', true) IS NOT NULL THEN
        PERFORM payments.require_local(p_merchant => p_merchant);
    END IF;
    IF v_detected_at IS NULL THEN
        RETURN false;
    END IF;
    SELECT l.unchecked INTO v_unchecked
      FROM payments.order_lookups AS l WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.detected_at = v_detected_at;
    IF NOT FOUND THEN
        INSERT INTO payments.order_lookups AS l (order_id, merchant, detected_at, due_at) VALUES (p_order_id, p_merchant, v_detected_at, v_now)
        ON CONFLICT (order_id, merchant) DO UPDATE SET detected_at = excluded.detected_at, unchecked = NULL, tries = 0, due_at = excluded.due_at
         WHERE l.detected_at <> excluded.detected_at;
    ELSIF p_provider = ANY (v_unchecked) OR p_provider = '*' AND v_unchecked <> '{}' THEN
        -- A request is waiting, and its own look-up may never fit its time limit. The order goes first, but keeps its backoff.
        UPDATE payments.order_lookups AS l SET due_at = 'epoch'
         WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.due_at > 'epoch' AND l.due_at <= v_now;
        RETURN true;
    END IF;
    RETURN v_unchecked IS NULL;
END;
$function$;

COMMENT ON FUNCTION payments.needs_lookup(text, text, text) IS
'Whether the order must be looked up first; if so, it is also queued for the sweep. p_provider: this one must have responded; *: all.';
