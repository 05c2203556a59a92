-- Erases an order's personal data on request. Repeating it is harmless, so it needs no idempotency key.
--
-- Locks: the order, then its movements, then its events.
CREATE OR REPLACE FUNCTION payments.erase_order(p_merchant text, p_order_id text, p_actor text DEFAULT NULL, p_reason text DEFAULT NULL)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_created_at timestamptz;
BEGIN
    IF char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    IF char_length(btrim(p_reason)) NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_reason must say why, in 1 to 1000 characters' USING ERRCODE = 'IK014';
    END IF;
    SELECT o.created_at INTO v_created_at FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN 'order_unknown';
    END IF;
    -- An unfinished charge blocks the erasure. Its buyer may still need the payment link, or the provider may be about
    -- to return a link that would be stored after the erasure.
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND (m.kind = 'charge' AND m.status IN ('processing', 'pending', 'in_doubt')) IS TRUE;
    IF FOUND THEN
        RETURN 'charge_in_progress';
    END IF;
    IF payments.erase_personal_data(p_merchant => p_merchant, p_order_id => p_order_id,
                                    p_detail => jsonb_strip_nulls(jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason))))
    THEN
        -- A concurrent update_summaries may have read the metadata before this erasure, and may still store search
        -- terms from it. Queue the order for reindexing, which removes such terms.
        PERFORM payments.note_late_change(p_merchant => p_merchant, p_order_id => p_order_id, p_started_at => v_created_at, p_reindex => true);
    ELSE
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> ''; -- see guard.claim
    END IF;
    RETURN 'erased';
END;
$function$;

COMMENT ON FUNCTION payments.erase_order(text, text, text, text) IS
'Erases the metadata, subjects, payment links, providers'' messages and saved card IDs of an order, of its charges and
refunds, and of its events. Amounts, IDs and the journal stay.
Returns erased; order_unknown; or charge_in_progress if a charge has no final status, and then nothing changed.
p_actor and p_reason are for the journal. Raises IK014 if they are out of range.';
