-- Asks update_summaries to recount the period that contains p_started_at, because it does not otherwise revisit old
-- periods. The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.note_late_change(p_merchant text, p_order_id text, p_started_at timestamptz, p_reindex boolean)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_period timestamptz := payments.period_of(p_at => p_started_at);
BEGIN
    INSERT INTO payments.late_changes (period, order_id, merchant, changed_at, reindex)
    VALUES (v_period, p_order_id, p_merchant, v_now, p_reindex)
    ON CONFLICT DO NOTHING;
END;
$function$;

COMMENT ON FUNCTION payments.note_late_change(text, text, timestamptz, boolean) IS
'Internal: has update_summaries count the period of p_started_at again. p_reindex: it also reads the order''s metadata again.';
