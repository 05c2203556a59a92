-- Stores the charges that another system made for one order, with what their providers report about them. A row is
-- stored completely or not at all, and a row that fails does not keep the others out.
--
-- The rows go through the functions that book every other report. Afterwards, an untouched order is derived afresh from
-- all of its imported charges, so neither the order of the rows nor their split into calls changes the result.
--
-- A dry run does the same work, and rolls it back.
--
-- Locks: an advisory lock on the order ID, one on each number, then the order, its movements and its stock rows.
CREATE OR REPLACE FUNCTION payments.import_order(
    p_merchant text,
    p_order_id text,
    p_rows     jsonb,
    p_checkout interval,
    p_dry_run  boolean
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
    v_outcomes text[] := array_fill(NULL::text, ARRAY[jsonb_array_length(p_rows)]);
    v_lock     int;
    v_element  jsonb;
    v_index    int;
    v_outcome  text;
    v_since    timestamptz;
    v_summary  jsonb;
BEGIN
    PERFORM payments.lock_imports(p_order_id => p_order_id);
    FOR v_lock IN
        SELECT hashtext(coalesce(r.value #>> '{report,number}', r.value #>> '{report,trade_no}'))
          FROM jsonb_array_elements(p_rows) AS r ORDER BY 1
    LOOP
        PERFORM pg_advisory_xact_lock(962817356, v_lock);
    END LOOP;
    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    v_since := payments.find_last_event(p_merchant => p_merchant, p_order_id => p_order_id);

    BEGIN
        -- The payments go first, in the order in which they were made, so that the timeline reads as it happened.
        FOR v_element, v_index IN
            SELECT r.value, r.ordinality::int FROM jsonb_array_elements(p_rows) WITH ORDINALITY AS r
             ORDER BY r.value #>> '{report,result}' <> 'succeeded', (r.value #>> '{report,paid_at}')::timestamptz,
                      r.ordinality
        LOOP
            BEGIN
                v_outcome := payments.import_one_charge(
                    p_merchant => p_merchant, p_order_id => p_order_id, p_checkout => p_checkout,
                    p_row => jsonb_populate_record(NULL::payments.import_row, v_element));
                IF v_outcome <> 'imported' THEN
                    RAISE EXCEPTION 'the row is not imported' USING ERRCODE = 'IK105';
                END IF;
            EXCEPTION WHEN SQLSTATE 'IK105' THEN
                NULL; -- The block's changes are rolled back, and v_outcome says why.
            END;
            v_outcomes[v_index] := v_outcome;
        END LOOP;

        IF 'imported' = ANY (v_outcomes) THEN
            -- A row settles only its own payment and the order's. An order that is still uneventful needed neither.
            IF (payments.find_order(p_merchant => p_merchant, p_order_id => p_order_id)).uneventful IS NOT TRUE THEN
                PERFORM payments.settle_payments(p_merchant => p_merchant, p_order_id => p_order_id);
            END IF;
            PERFORM payments.derive_imported_order(
                p_merchant => p_merchant, p_order_id => p_order_id, p_checkout => p_checkout);
            v_summary := payments.describe_import(p_merchant => p_merchant, p_order_id => p_order_id);
            PERFORM payments.announce_import_cases(
                p_merchant => p_merchant, p_order_id => p_order_id, p_since => v_since);
        END IF;
        IF p_dry_run THEN
            RAISE EXCEPTION 'the import is a dry run' USING ERRCODE = 'IK105';
        END IF;
    EXCEPTION WHEN SQLSTATE 'IK105' THEN
        NULL;
    END;
    RETURN jsonb_build_object('outcomes', v_outcomes, 'order', v_summary);
END;
$function$;

COMMENT ON FUNCTION payments.import_order(text, text, jsonb, interval, boolean) IS
'p_rows: an array of objects with the attributes of payments.import_row. p_checkout: how long an unpaid order stays
open. Returns an object. Its "outcomes" are those of import_one_charge, one for each row. Its "order" is the result
of describe_import, or null if no row was stored.';
