-- Reports whether an order must be looked up at the providers before payonce acts on it. During a recovery window,
-- each order is looked up once. The database may have lost the order's payment, and would then allow a second one.
CREATE OR REPLACE FUNCTION payments.needs_lookup(p_merchant text, p_order_id text, p_provider text DEFAULT NULL)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_window  payments.recovery := payments.get_recovery();
    v_row     payments.order_lookups;
    v_account text;
    v_due_at  timestamptz;
BEGIN
    IF current_setting('citus.version', true) IS NOT NULL THEN
        PERFORM payments.require_local(p_merchant => p_merchant);
    END IF;
    IF v_window.detected_at IS NULL THEN
        RETURN false;
    END IF;
    SELECT * INTO v_row FROM payments.order_lookups AS l WHERE l.merchant = p_merchant AND l.order_id = p_order_id;

    -- narrowed_at is set when a recovery window has passed its minimum length but still has work left. From then on,
    -- an order needs a look-up only if it is still queued for one (due_at), or if recovery has not yet read a required
    -- event list of the provider account.
    -- max() picks the merchant's own account if there is one, because the shared account's name is empty.
    IF v_window.narrowed_at IS NOT NULL AND v_row.due_at IS NULL THEN
        SELECT max(l.account) INTO v_account FROM payments.recovery_lists AS l WHERE l.detected_at = v_window.detected_at AND l.account IN ('', p_merchant);
        PERFORM 1 FROM payments.recovery_lists AS l
          WHERE l.detected_at = v_window.detected_at AND l.account = v_account AND p_provider IN (l.provider, '*') AND l.required AND NOT l.is_read;
        IF NOT FOUND THEN
            RETURN false;
        END IF;
    END IF;

    IF v_row.detected_at IS DISTINCT FROM v_window.detected_at THEN
        IF v_window.awaited IS NULL THEN -- a provisional window queues nothing, as it may prove harmless
            v_due_at := payments.rank_lookup(p_reason => 'named');
            INSERT INTO payments.order_lookups AS l (order_id, merchant, detected_at, due_at) VALUES (p_order_id, p_merchant, v_window.detected_at, v_due_at)
            ON CONFLICT (order_id, merchant) DO UPDATE SET detected_at = excluded.detected_at, unchecked = NULL, tries = 0, due_at = excluded.due_at
             WHERE l.detected_at <> excluded.detected_at;
        END IF;
        RETURN true;
    ELSIF v_row.unchecked IS NULL OR p_provider = ANY (v_row.unchecked) OR p_provider = '*' AND v_row.unchecked <> '{}' THEN
        -- The order is still unchecked. The calling request will try the look-up itself, but may time out on every
        -- try. So also move the order ahead in the background queue, unless it is backing off after a failed look-up.
        v_due_at := payments.rank_lookup(p_reason => CASE WHEN p_provider IS NULL THEN 'named' ELSE 'waiting' END);
        UPDATE payments.order_lookups AS l SET due_at = v_due_at
         WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.due_at > v_due_at AND l.due_at <= v_now;
        RETURN true;
    END IF;
    RETURN false;
END;
$function$;

COMMENT ON FUNCTION payments.needs_lookup(text, text, text) IS
'Whether the order must be looked up first; if so, it is also queued for the sweep. p_provider: this one must have responded; *: all.';
