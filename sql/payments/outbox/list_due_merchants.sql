-- Finds the merchants with events to deliver. It reads one index entry for each merchant that has
-- pending events, however long that merchant's backlog is.
CREATE OR REPLACE FUNCTION payments.list_due_merchants()
RETURNS text[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_from     text := '';
    v_merchant text;
    v_due_at   timestamptz;
    v_found    text[] := ARRAY[]::text[];
BEGIN
    LOOP
        SELECT e.merchant, e.due_at INTO v_merchant, v_due_at
          FROM payments.outbox AS e
         WHERE e.delivered_at IS NULL AND e.withdrawn_at IS NULL AND e.merchant >= v_from
         ORDER BY e.merchant, e.due_at
         LIMIT 1;
        EXIT WHEN NOT FOUND;
        IF v_due_at <= v_now THEN
            v_found := v_found || v_merchant;
        END IF;
        v_from := v_merchant || chr(1);
    END LOOP;
    RETURN v_found;
END;
$function$;

COMMENT ON FUNCTION payments.list_due_merchants() IS
'The merchants for which claim_events may find something.';
