-- Lists the charges or refunds of one merchant or of all, newest first. A charge's ID starts with its creation time,
-- so the primary key already sorts charges by time.
CREATE OR REPLACE FUNCTION payments.operator_movements(
    p_kind     text,
    p_merchant text DEFAULT NULL,
    p_status   text DEFAULT NULL,
    p_provider text DEFAULT NULL,
    p_from     timestamptz DEFAULT NULL,
    p_until    timestamptz DEFAULT NULL,
    p_after    jsonb DEFAULT NULL,
    p_limit    int DEFAULT 100,
    p_amounts  jsonb DEFAULT NULL
)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_hashjoin = off
SET enable_mergejoin = off
SET jit = off
AS $function$
-- The query is dynamic, so that each combination of filters gets its own plan.
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off
DECLARE
    -- One call scans at most c_read rows. If too few match, the next page continues the scan.
    --
    -- Refunds and failed charges are read newest first through movements_apart, a partial index that leaves out all
    -- other charges. These rows are scattered over the table, so fetching each one costs about one page. Such a scan
    -- therefore has a lower limit, c_apart rows. The index also stores failure_kind, so a search for failed refunds
    -- can skip the other refunds without fetching them. It passes over at most a year of them.
    c_read  CONSTANT int := 5000;
    c_apart CONSTANT int := 1000;
    v_status text := CASE WHEN p_status = 'refunded' THEN 'succeeded' WHEN p_status = 'closed' THEN 'failed'
                          ELSE nullif(p_status, 'disputed') END;
    v_apart boolean := p_kind = 'refund' OR coalesce(v_status = 'failed', false);
    v_read  int := CASE
        WHEN num_nonnulls(p_merchant, nullif(p_status, 'failed'), p_provider, p_amounts) = 0 THEN p_limit
        ELSE greatest(CASE WHEN v_apart THEN c_apart ELSE c_read END, p_limit) END;
    v_order text := CASE WHEN v_apart THEN 'm.created_at DESC, m.movement_id DESC' ELSE 'm.movement_id DESC' END;
    v_key   text;
    v_of    text;
    v_last  jsonb;
    v_rows  jsonb;
    v_ids   text[];
    v_since timestamptz;
    v_query text;
BEGIN
    IF p_kind IS NULL OR p_kind NOT IN ('charge', 'refund') THEN
        RAISE EXCEPTION 'p_kind must be charge or refund' USING ERRCODE = 'IK014';
    END IF;
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000' USING ERRCODE = 'IK014';
    END IF;
    IF p_status = 'disputed' THEN
        -- Early releases made charge IDs that have no time and sort anywhere, so a window would miss those charges.
        PERFORM 1 FROM payments.movements AS m
          WHERE m.movement_id >= payments.charge_id_at(p_at => now() + interval '1 year') AND m.movement_id < 'ch_~'
          LIMIT 1;
        IF NOT FOUND AND p_kind = 'charge' THEN
            v_since := payments.find_dispute_window(
                p_from => p_from, p_until => least(p_until, (p_after ->> 'at')::timestamptz));
        END IF;
        IF v_since IS NOT NULL THEN
            v_last := jsonb_build_object('at', v_since, 'id', payments.charge_id_at(p_at => v_since));
        END IF;
        SELECT format('SELECT m.* FROM payments.movements AS m WHERE m.movement_id = ANY (%L::text[]) OFFSET 0', array_agg(d.charge_id))
          INTO v_of
          FROM payments.list_disputed_charges(p_since => coalesce(v_since, p_from)) AS d;
    ELSIF p_merchant IS NOT NULL AND c_read > (
        SELECT count(*) FROM (SELECT 1 FROM payments.orders AS o WHERE o.merchant COLLATE "POSIX" = p_merchant LIMIT c_read) AS f)
    THEN
        v_of := format('SELECT m.* FROM payments.orders AS o JOIN payments.movements AS m ON m.merchant = o.merchant AND m.order_id = o.order_id WHERE o.merchant COLLATE "POSIX" = %L OFFSET 0', p_merchant);
    ELSIF p_status IN ('processing', 'pending', 'in_doubt') AND c_read > (
        SELECT count(*) FROM (SELECT 1 FROM payments.movements AS m WHERE m.due_at IS NOT NULL LIMIT c_read) AS f)
    THEN
        v_of := 'SELECT m.* FROM payments.movements AS m WHERE m.due_at IS NOT NULL OFFSET 0';
    END IF;

    IF NOT v_apart THEN
        v_key := format('m.movement_id >= %L AND m.movement_id < %L',
                        payments.charge_id_at(p_at => coalesce(v_since, p_from, '-infinity')),
                        coalesce(p_after ->> 'id', payments.charge_id_at(p_at => coalesce(p_until, 'infinity'))));
    ELSE
        v_key := format('(m.kind <> ''charge'' OR m.failure_kind IS NOT NULL) AND m.kind COLLATE "C" = %L AND m.created_at >= %L AND m.created_at < %L',
                        p_kind, coalesce(p_from, '-infinity'), coalesce(p_until, 'infinity'));
        IF p_after IS NOT NULL THEN
            v_key := v_key || format(' AND (m.created_at, m.movement_id) < (%L, %L)', p_after ->> 'at', p_after ->> 'id');
        END IF;
        IF p_status = 'failed' AND p_kind = 'refund' AND v_of IS NULL THEN
            v_query := 'SELECT m.created_at FROM payments.movements AS m WHERE ' || v_key;
            EXECUTE format($$%1$s AND m.created_at < (%1$s ORDER BY 1 DESC LIMIT 1) - interval '1 year'
                             ORDER BY 1 DESC LIMIT 1$$, v_query) INTO v_since;
            v_key := concat(v_key, ' AND m.created_at > ' || quote_literal(v_since));
        END IF;
        v_key := v_key || CASE p_status WHEN 'failed' THEN ' AND m.failure_kind IS NOT NULL' ELSE '' END;
    END IF;
    IF v_of IS NULL THEN
        v_of := format('SELECT m.* FROM payments.movements AS m WHERE %s ORDER BY %s', v_key, v_order);
        EXECUTE format($$SELECT jsonb_build_object('at', m.created_at, 'id', m.movement_id) FROM (%s OFFSET %s LIMIT 1) AS m$$, v_of, v_read - 1)
           INTO v_last;
        IF v_last IS NULL AND v_since IS NOT NULL THEN
            v_last := jsonb_build_object('at', v_since + interval '1 microsecond', 'id', '');
        END IF;
        v_of := v_of || format(' LIMIT %s', v_read);
    END IF;

    IF p_status = 'closed' THEN
        v_key := v_key || ' AND m.failure_code = ''replaced''';
    ELSIF p_status = 'refunded' THEN
        -- These are separate statements, because Citus cannot join a limited subquery to the shards row by row.
        EXECUTE format('SELECT array_agg(m.order_id) FROM (%s) AS m WHERE %s', v_of, v_key) INTO v_ids;
        SELECT array_agg(r.of_id) INTO v_ids
          FROM (SELECT b.of_id
                  FROM payments.movements AS b
                  JOIN payments.movements AS c ON c.merchant = b.merchant AND c.movement_id = b.of_id
                 WHERE b.order_id = ANY (v_ids) AND (b.kind = 'refund' AND b.status = 'succeeded') IS TRUE
                 GROUP BY b.merchant, b.of_id, c.amount
                HAVING sum(b.amount) >= c.amount) AS r;
        v_key := v_key || format(' AND m.movement_id = ANY (%L::text[])', v_ids);
    END IF;

    EXECUTE format($query$
        SELECT jsonb_agg(to_jsonb(r.*))
          FROM (SELECT coalesce(m.retry_of, m.movement_id) AS id, m.movement_id, m.order_id, m.merchant, m.status, m.provider, m.method,
                       m.attempt, m.amount, m.currency, m.number, m.trade_no, m.of_id AS charge_id, m.failure_kind, m.failure_code, m.failure_message,
                       m.created_at, m.updated_at, m.submitted AND m.status = 'pending' AS submitted, m.origin = 'manual' AS manual,
                       m.held, m.amount_unknown, m.reason, CASE WHEN m.kind = 'refund' THEN m.metadata END AS metadata
                  FROM (%s) AS m
                 WHERE %s AND m.kind = $1 AND ($2 IS NULL OR m.merchant = $2) AND ($3 IS NULL OR m.status = $3)
                   AND ($4 IS NULL OR m.provider = $4)
                   AND ($6 IS NULL OR m.amount::bigint <@ coalesce($6 ->> m.currency, $6 ->> '')::int8range)
                 ORDER BY %s
                 LIMIT $5) AS r
        $query$, v_of, v_key, v_order) INTO v_rows USING p_kind, p_merchant, v_status, p_provider, p_limit, p_amounts;
    IF jsonb_array_length(v_rows) = p_limit THEN
        v_last := jsonb_build_object('at', v_rows -> -1 -> 'created_at', 'id', v_rows -> -1 -> 'movement_id');
    END IF;
    IF v_rows @> '[{"manual": true}]' THEN
        v_rows := payments.add_repayment_reasons(p_rows => v_rows);
    END IF;
    RETURN jsonb_build_object('rows', coalesce(v_rows, '[]'), 'next', v_last);
END;
$function$;

COMMENT ON FUNCTION payments.operator_movements(text, text, text, text, timestamptz, timestamptz, jsonb, int, jsonb) IS
'For operators: charges or refunds (p_kind), as operator_orders lists orders. Raises IK014 for a kind or a limit out of range.';
