-- Records the result of an order's look-up. If some providers did not respond (p_unchecked), the order stays queued,
-- and a background look-up queries them again.
CREATE OR REPLACE FUNCTION payments.record_lookup(
    p_merchant    text,
    p_order_id    text,
    p_detected_at timestamptz,
    p_unchecked   text[],
    p_error       text DEFAULT NULL,
    p_listed      boolean DEFAULT NULL,
    p_missed      boolean DEFAULT false
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_window  payments.recovery := payments.get_recovery();
    v_paid_by text;
    v_due_at  timestamptz := CASE WHEN p_unchecked <> '{}' THEN payments.rank_lookup(p_reason => 'named') END;
BEGIN
    -- Ignore the look-up if its recovery window (p_detected_at) is no longer open. For example, the database may have
    -- lost commits again during the look-up, which opens a new window. The look-up proves nothing about that newer
    -- loss.
    IF v_window.detected_at IS DISTINCT FROM p_detected_at THEN
        RETURN false;
    END IF;
    -- If an operator has listed the order since this look-up began, the longer search is still to do.
    PERFORM 1 FROM payments.order_lookups AS l
      WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.listed_for = p_detected_at AND NOT p_listed;
    IF FOUND THEN
        RETURN false;
    END IF;
    -- Until about references_kept_since, each rejected request used up a reference, without any limit. So the payment
    -- may have a reference that the look-up did not reach.
    IF p_listed AND p_missed AND p_unchecked = '{}'
        AND v_window.since < (SELECT i.references_kept_since + interval '1 day' FROM payments.installation AS i WHERE i.only_row)
    THEN
        SELECT o.paid_charge_id INTO v_paid_by FROM payments.orders AS o
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
        IF v_paid_by IS NULL THEN
            PERFORM payments.open_case(p_merchant => p_merchant, p_kind => 'payment_not_found', p_order_id => p_order_id,
                                       p_charge_id => NULL, p_event_key => '', p_detail => '{}');
        END IF;
    END IF;
    -- If a provider did not respond, queue the order for a background look-up. The queue is sorted by due_at, so
    -- v_due_at is an artificial time that encodes a priority (see rank_lookup). If a background look-up has already
    -- been tried (tries > 0) and its retry is scheduled, keep the time of that retry.
    INSERT INTO payments.order_lookups AS l (order_id, merchant, detected_at, unchecked, error, due_at)
    VALUES (p_order_id, p_merchant, coalesce(p_detected_at, '-infinity'), p_unchecked, left(p_error, 300), v_due_at)
    ON CONFLICT (order_id, merchant) DO UPDATE
       SET detected_at = excluded.detected_at, unchecked = p_unchecked, error = excluded.error,
           due_at = CASE WHEN l.tries > 0 AND v_due_at IS NOT NULL THEN coalesce(l.due_at, v_due_at) ELSE v_due_at END
     WHERE l.due_at IS NOT NULL OR l.detected_at <> excluded.detected_at;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.record_lookup(text, text, timestamptz, text[], text, boolean, boolean) IS
'Stores the result of a look-up for the window p_detected_at. p_listed: as plan_lookup returned it.
p_missed: no payment was found, and a provider could be searched only by reference. False: the result is
outdated, for example because that is no longer the open window.';
