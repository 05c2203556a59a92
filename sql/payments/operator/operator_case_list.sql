-- Lists open and resolved cases, the earliest deadline first.
CREATE OR REPLACE FUNCTION payments.operator_case_list(
    p_case_id    bigint DEFAULT NULL,
    p_kind       text DEFAULT NULL,
    p_order_id   text DEFAULT NULL,
    p_state      text DEFAULT NULL,
    p_older_than interval DEFAULT NULL,
    p_merchant   text DEFAULT NULL,
    p_provider   text DEFAULT NULL,
    p_from       timestamptz DEFAULT NULL,
    p_until      timestamptz DEFAULT NULL,
    p_after      jsonb DEFAULT NULL,
    p_limit      int DEFAULT 100,
    p_describe   boolean DEFAULT true
)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_hashjoin = off
SET enable_mergejoin = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    -- A page scans at most this many rows. If too few match, the next page continues the scan.
    c_read     CONSTANT int := 2000;
    v_read     int := greatest(c_read, p_limit);
    v_now      timestamptz := clock_timestamp();
    v_resolved timestamptz := (p_after ->> 'resolved_at')::timestamptz;
    v_due      timestamptz := coalesce((p_after ->> 'due_at')::timestamptz, 'infinity');
    v_opened   timestamptz := (p_after ->> 'opened_at')::timestamptz;
    -- A few cases are found by their IDs or their order. The other filters and the sort must then use no index.
    v_few      boolean := p_case_id IS NOT NULL OR p_order_id IS NOT NULL;
    v_ids      bigint[];
    v_keys     text[];
    v_known    jsonb;
    v_versions jsonb;
    v_rows     jsonb;
    v_next     jsonb;
BEGIN
    IF p_kind <> ALL (payments.list_case_kinds(p_trait => NULL)) THEN
        RAISE EXCEPTION 'p_kind must be %, or null for all',
            array_to_string(payments.list_case_kinds(p_trait => NULL), ', ') USING ERRCODE = 'IK014';
    END IF;
    IF p_state NOT IN ('open', 'resolved') THEN
        RAISE EXCEPTION 'p_state must be open or resolved, or null for both' USING ERRCODE = 'IK014';
    END IF;
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 100000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 100000' USING ERRCODE = 'IK014';
    END IF;
    IF p_state IS DISTINCT FROM 'open' AND p_until IS NOT NULL AND NOT v_few THEN
        v_ids := ARRAY(SELECT s.case_id FROM payments.cases AS s
                        WHERE isfinite(s.opened_at) -- as in the index cases_opened
                          AND s.opened_at >= coalesce(p_from, '-infinity') AND s.opened_at < p_until LIMIT c_read);
        v_few := cardinality(v_ids) < c_read;
    END IF;
    IF p_provider IS NULL AND (v_few OR v_ids IS NULL) THEN
        v_read := p_limit;
    END IF;
    SELECT jsonb_agg(to_jsonb(s.*)) INTO v_rows FROM (
        SELECT s.case_id, s.kind, s.order_id, s.merchant, s.charge_id, s.detail, d.due_at, s.opened_at, s.resolved_at,
               s.resolved_by, s.reason, s.written_off
          FROM payments.cases AS s
         CROSS JOIN LATERAL (SELECT (s.detail ->> 'respond_by')::timestamptz) AS d (due_at)
         CROSS JOIN LATERAL (SELECT (p_kind IS NULL OR s.kind = p_kind COLLATE "POSIX")
           AND (p_merchant IS NULL OR s.merchant = p_merchant COLLATE "POSIX")
           AND (p_state IS NULL OR p_state = 'open' AND s.resolved_at IS NULL OR p_state = 'resolved' AND s.resolved_at IS NOT NULL)
           AND (p_older_than IS NULL OR s.opened_at <= v_now - p_older_than)
           AND (p_from IS NULL OR s.opened_at >= p_from)
           -- This follows from the line above, unless a clock has jumped, and ends the scan of the index.
           AND (p_from IS NULL OR p_state IS DISTINCT FROM 'resolved' OR s.resolved_at >= p_from - interval '1 day')
           AND (p_until IS NULL OR s.opened_at < p_until OR v_ids IS NOT NULL AND NOT v_few)
           AND (v_resolved IS NULL OR s.resolved_at <= v_resolved)) AS f (matches)
         WHERE (p_case_id IS NULL OR s.case_id = p_case_id)
           AND (p_order_id IS NULL OR s.order_id = p_order_id)
           AND (v_ids IS NULL OR NOT v_few OR v_ids <> '{}' AND s.case_id = ANY (v_ids))
           AND CASE WHEN v_few THEN f.matches IS TRUE ELSE f.matches END
           AND (p_after IS NULL OR s.resolved_at IS DISTINCT FROM v_resolved
                OR (coalesce(d.due_at, 'infinity'), s.opened_at, s.case_id) > (v_due, v_opened, (p_after ->> 'case_id')::bigint))
         ORDER BY CASE WHEN v_few THEN s.resolved_at + interval '0' ELSE s.resolved_at END DESC NULLS FIRST,
                  coalesce(d.due_at, 'infinity'), s.opened_at, s.case_id
         LIMIT v_read) AS s;
    v_next := v_rows -> (v_read - 1);

    -- Charges and orders are looked up by ID. To join them with a limited subquery, Citus would copy both tables.
    v_keys := ARRAY(SELECT r ->> 'charge_id' FROM jsonb_array_elements(v_rows) AS r
                     WHERE r ->> 'charge_id' IS NOT NULL AND r #>> '{detail,provider}' IS NULL);
    IF v_keys <> '{}' THEN
        SELECT jsonb_object_agg(m.merchant || chr(1) || m.movement_id, m.provider) INTO v_known
          FROM payments.movements AS m WHERE m.movement_id = ANY (v_keys);
    END IF;
    SELECT jsonb_agg(f.shown), array_agg(f.order_id) INTO v_rows, v_keys FROM (
        SELECT r || jsonb_build_object('provider', p.provider), r ->> 'order_id'
          FROM jsonb_array_elements(v_rows) AS r,
               coalesce(r #>> '{detail,provider}', v_known ->> ((r ->> 'merchant') || chr(1) || (r ->> 'charge_id')))
               AS p (provider)
         WHERE (p_provider IS NULL OR p.provider = p_provider)
           AND (p_until IS NULL OR (r ->> 'opened_at')::timestamptz < p_until)
         LIMIT p_limit) AS f (shown, order_id);
    IF cardinality(v_keys) = p_limit THEN
        v_next := v_rows -> -1;
    END IF;
    -- The case of an unlisted merchant's order may name no merchant.
    SELECT jsonb_object_agg(o.merchant || chr(1) || o.order_id, jsonb_build_array(o.merchant, o.currency))
           || jsonb_object_agg(CASE WHEN o.listed THEN o.merchant ELSE '' END || chr(1) || o.order_id,
                               jsonb_build_array(o.merchant, o.currency)) INTO v_known
      FROM payments.orders AS o WHERE o.order_id = ANY (v_keys);
    -- An order's version reads all of its payments, so its cases share one.
    SELECT jsonb_object_agg(s.merchant || chr(1) || s.order_id, payments.derive_order_version(
               p_order => payments.find_order(p_merchant => s.merchant, p_order_id => s.order_id))) INTO v_versions
      FROM (SELECT r ->> 'merchant', r ->> 'order_id' FROM jsonb_array_elements(v_rows) AS r
             WHERE p_describe AND r ->> 'resolved_at' IS NULL
             GROUP BY 1, 2 HAVING count(*) > 1) AS s (merchant, order_id);
    SELECT jsonb_agg(r.value - 'charge_id' || jsonb_build_object(
               'order_known', o.known IS NOT NULL,
               'merchant', coalesce(o.known ->> 0, nullif(r.value ->> 'merchant', '')),
               'currency', coalesce(r.value #>> '{detail,currency}', o.known ->> 1))
           || CASE WHEN p_describe AND r.value ->> 'resolved_at' IS NULL
                             AND (o.known IS NOT NULL OR r.value ->> 'charge_id' IS NOT NULL)
                        THEN jsonb_build_object('state', payments.describe_open_case(
                            p_merchant => r.value ->> 'merchant', p_case_id => (r.value -> 'case_id')::bigint,
                            p_version => v_versions ->> k.order_key))
                        ELSE '{}' END ORDER BY r.ordinality)
      INTO v_rows
      FROM jsonb_array_elements(v_rows) WITH ORDINALITY AS r,
           LATERAL (SELECT (r.value ->> 'merchant') || chr(1) || (r.value ->> 'order_id')) AS k (order_key),
           LATERAL (SELECT v_known -> k.order_key) AS o (known);
    RETURN jsonb_build_object('rows', coalesce(v_rows, '[]'), 'next', CASE WHEN v_next IS NOT NULL THEN
        jsonb_build_object('resolved_at', v_next -> 'resolved_at', 'due_at', v_next -> 'due_at',
                           'opened_at', v_next -> 'opened_at', 'case_id', v_next -> 'case_id') END);
END;
$function$;

COMMENT ON FUNCTION payments.operator_case_list(bigint, text, text, text, interval, text, text, timestamptz, timestamptz, jsonb, int,
                                                boolean) IS
'For operators: p_limit cases (1 to 100000) as "rows": the open ones, first those that are due first, then the oldest; then the
resolved ones, the newest first. p_state is open or resolved, p_older_than the time since a case was opened, p_from and p_until bound
when it was; null means no filter. order_known tells whether the order is one of ours; an open case of such an order,
or of a held payment, has the state
of describe_open_case, unless p_describe is false. "next" is p_after for the page that follows,
null on the last one: a page of one provider or of a busy period may have few rows or none, and others follow.
Raises IK014 for arguments out of range.';
