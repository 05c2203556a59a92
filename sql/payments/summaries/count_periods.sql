-- Recomputes the summaries of whole periods from scratch, so a repeated call is harmless and no error accumulates.
-- Held payments and their refunds are no sales, and are left out.
--
-- The caller must hold the advisory lock that update_summaries takes.
CREATE OR REPLACE FUNCTION payments.count_periods(p_from timestamptz, p_until timestamptz)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_first text := payments.charge_id_at(p_at => p_from);
    v_last  text := payments.charge_id_at(p_at => p_until);
    v_rows  jsonb;
BEGIN
    -- The period expressions below repeat the logic of charge_time and period_of, because calling those functions for
    -- each row would cost more than reading the row.
    SELECT jsonb_agg(to_jsonb(s.*)) INTO v_rows
      FROM (SELECT m.merchant, to_timestamp(('x' || substr(m.movement_id, 4, 12))::bit(48)::bigint / 900000 * 900) AS period, m.kind, m.provider,
                   m.currency, m.status::text AS status, CASE WHEN m.status = 'failed' THEN left(m.failure_code, 100) END AS failure_code,
                   count(*) AS attempts, sum(m.amount) AS amount
              FROM payments.movements AS m
             WHERE m.movement_id >= v_first AND m.movement_id < v_last AND (m.kind = 'charge' AND m.movement_id ~ '^ch_[0-9a-f]{12}') IS TRUE
               AND m.held IS NULL
             GROUP BY 1, 2, 3, 4, 5, 6, 7
            UNION ALL
            SELECT m.merchant, date_bin(interval '15 minutes', m.created_at, timestamptz '2000-01-01 00:00+00'), m.kind, m.provider,
                   m.currency, m.status::text, NULL::text, count(*), sum(m.amount)
              FROM payments.movements AS m
             WHERE (m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
               AND m.kind COLLATE "C" = 'refund' AND m.created_at >= p_from AND m.created_at < p_until
               AND (m.origin = 'client' OR (SELECT c.held IS NULL FROM payments.movements AS c
                                             WHERE c.merchant = m.merchant AND c.movement_id = m.of_id))
             GROUP BY 1, 2, 3, 4, 5, 6) AS s;

    DELETE FROM payments.summaries AS s WHERE s.period >= p_from AND s.period < p_until;
    -- Inserting in sorted order keeps each merchant's rows on few pages.
    INSERT INTO payments.summaries (merchant, period, kind, provider, currency, status, failure_code, attempts, amount)
    SELECT o.merchant, r.period, r.kind, r.provider, r.currency, r.status, coalesce(r.failure_code, ''), sum(r.attempts), sum(r.amount)
      FROM jsonb_populate_recordset(NULL::payments.summaries, v_rows) AS r, LATERAL (VALUES (r.merchant), ('')) AS o (merchant)
     GROUP BY 1, 2, 3, 4, 5, 6, 7
     ORDER BY 1, 2;
END;
$function$;

COMMENT ON FUNCTION payments.count_periods(timestamptz, timestamptz) IS
'Internal: replaces the rows of payments.summaries from p_from until before p_until, which are both starts of periods.';
