-- Reports whether an order must be looked up at the providers before payonce acts on it. This is needed during a
-- recovery window, because the database may have lost the order's payment and would then allow a second one. One
-- successful look-up per order and window is enough.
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

    -- narrowed_at is set if the recovery window has passed its minimum length but still has work left. An order then
    -- needs a look-up in only two situations:
    --   - The order is still queued for a look-up (due_at is set).
    --   - The merchant uses a provider account whose lost payments can be found only in the provider's list of events
    --     (required is true), and payonce has not finished reading that list.
    IF v_window.narrowed_at IS NOT NULL AND v_row.due_at IS NULL THEN
        -- Prefer the merchant's own provider account to the shared account, which is named ''. max() does this because
        -- '' sorts before any merchant's name.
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
        -- The caller is about to look the order up at the providers, but may time out before it finishes. So also move
        -- the order up in the queue of background look-ups. If a background look-up has failed and its retry is
        -- scheduled for later (due_at > v_now), keep that time.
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
