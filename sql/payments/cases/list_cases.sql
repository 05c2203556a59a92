-- Returns one page of a merchant's cases, newest first. A case about an unknown order of a shared provider account is
-- filed under no merchant, so nobody gets it here, not even a merchant who later creates an order with that ID.
--
-- Plans: the indexes cases_listed and cases_listed_kind keep the open and the resolved cases apart, and a page merges
-- the two. Each index does so with its own expression, so that a query fits only one of them, whatever the statistics.
-- The arguments are constants in a custom plan, so only the conditions of the given filters remain. An order's few
-- cases are found through cases_order, so their other conditions are written to fit no index.
CREATE OR REPLACE FUNCTION payments.list_cases(
    p_merchant  text,
    p_status    text,
    p_kind      text,
    p_order_id  text,
    p_from      timestamptz,
    p_before    timestamptz,
    p_before_id bigint,
    p_limit     int
)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_from      timestamptz := coalesce(p_from, '-infinity');
    v_before    timestamptz := coalesce(p_before, 'infinity');
    v_before_id bigint := coalesce(p_before_id, 0);
    v_case      payments.cases;
    v_page      jsonb[] := ARRAY[]::jsonb[];
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000' USING ERRCODE = 'IK101';
    END IF;
    FOR v_case IN
        WITH matching AS NOT MATERIALIZED (
            SELECT * FROM payments.cases AS c
             WHERE c.merchant = p_merchant AND c.opened_at >= v_from
               AND (c.opened_at, c.case_id) < (v_before, v_before_id)
               AND CASE WHEN p_order_id IS NULL
                        THEN c.merchant COLLATE "POSIX" = p_merchant
                             AND (p_kind IS NULL OR c.kind COLLATE "POSIX" = p_kind)
                        ELSE c.order_id = p_order_id AND (p_kind IS NULL OR c.kind = p_kind) IS TRUE END
        )
        SELECT * FROM (
            (SELECT * FROM matching AS c
              WHERE p_status IS DISTINCT FROM 'resolved'
                AND CASE WHEN p_order_id IS NOT NULL THEN (c.resolved_at IS NULL) IS TRUE
                         WHEN p_kind IS NULL THEN num_nulls(c.resolved_at) = 1
                         ELSE num_nonnulls(c.resolved_at) = 0 END
              ORDER BY c.opened_at DESC, c.case_id DESC LIMIT p_limit)
            UNION ALL
            (SELECT * FROM matching AS c
              WHERE p_status IS DISTINCT FROM 'open'
                AND CASE WHEN p_order_id IS NOT NULL THEN (c.resolved_at IS NULL) IS FALSE
                         WHEN p_kind IS NULL THEN num_nulls(c.resolved_at) = 0
                         ELSE num_nonnulls(c.resolved_at) = 1 END
              ORDER BY c.opened_at DESC, c.case_id DESC LIMIT p_limit)) AS c
         ORDER BY c.opened_at DESC, c.case_id DESC LIMIT p_limit
    LOOP
        v_page := v_page || (payments.describe_case(p_case => v_case) || jsonb_build_object(
            'status', CASE WHEN v_case.resolved_at IS NULL THEN 'open' ELSE 'resolved' END,
            'resolved_at', v_case.resolved_at, 'written_off', v_case.written_off));
    END LOOP;
    -- Waits for the standby, as guard.claim does.
    PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> '';
    RETURN to_jsonb(v_page);
END;
$function$;

COMMENT ON FUNCTION payments.list_cases(text, text, text, text, timestamptz, timestamptz, bigint, int) IS
'Returns up to p_limit cases as a JSON array. A null filter matches all. p_status: open or resolved. p_from, p_before:
when they were opened. For the next page, pass the opened_at and case_id of the last one as p_before and p_before_id.';
