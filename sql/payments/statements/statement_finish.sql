-- Records an import whose lines are stored, and reconciles its days.
CREATE OR REPLACE FUNCTION payments.statement_finish(
    p_import_id       bigint,
    p_provider        text,
    p_account         text,
    p_account_number  text,
    p_report          text,
    p_funds           boolean,
    p_batch           boolean,
    p_zone            text,
    p_prefix          text,
    p_source          text,
    p_file_name       text,
    p_sha256          text,
    p_first_day       date,
    p_last_day        date,
    p_complete_days   date[],
    p_lines           bigint,
    p_imported_by     text,
    p_replaces        bigint,
    p_account_checked boolean,
    p_omits_voids     boolean DEFAULT false
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_import   payments.statement_imports;
    v_replaced payments.statement_imports;
    v_sources  text[];
    v_days     date[];
    v_complete date[] := p_complete_days;
BEGIN
    IF p_source = 'declaration' THEN
        v_complete := ARRAY(
            SELECT unnest(p_complete_days)
            EXCEPT
            SELECT s.day FROM payments.statement_sums AS s
             WHERE s.day = ANY (p_complete_days) AND s.provider = p_provider AND s.account = p_account AND s.entries > 0
               AND (p_funds OR s.kind NOT IN ('fee', 'payout', 'other')));
        IF v_complete = '{}' AND NOT p_funds THEN
            RETURN 'not_empty';
        END IF;
    END IF;
    UPDATE payments.statement_imports AS i
       SET status = 'replaced', replaced_by = p_import_id
     WHERE i.provider = p_provider AND i.account = p_account AND i.funds = p_funds AND i.status = 'active'
       AND (i.import_id = p_replaces AND i.first_day <= p_last_day AND i.last_day >= p_first_day
            OR p_source = 'download' AND i.source = 'download' AND i.file_name = p_file_name AND p_lines > 0);
    IF NOT FOUND AND p_replaces IS NOT NULL THEN
        RETURN 'not_replaceable';
    END IF;
    IF NOT p_account_checked AND p_account_number <> (
        SELECT i.account_number
          FROM payments.statement_imports AS i
         WHERE i.provider = p_provider AND i.account = p_account AND i.status = 'active' AND i.account_number IS NOT NULL
         ORDER BY i.import_id DESC LIMIT 1)
    THEN
        RETURN 'other_account';
    END IF;
    INSERT INTO payments.statement_imports (
        import_id, provider, account, account_number, report, funds, batch, zone, prefix, source, file_name, sha256, first_day,
        last_day, complete_days, lines, imported_by, imported_at, omits_voids)
    VALUES (p_import_id, p_provider, p_account, p_account_number, p_report, p_funds, p_batch, p_zone, p_prefix, p_source,
            p_file_name, p_sha256, p_first_day, p_last_day, v_complete, p_lines, p_imported_by, clock_timestamp(), p_omits_voids)
    RETURNING * INTO v_import;

    IF p_funds THEN
        IF NOT p_account_checked AND p_account_number IS NULL AND p_replaces IS NULL AND payments.statement_is_stray(p_import => v_import) THEN
            RETURN 'other_account';
        END IF;
        -- A funds report lists the changes to the account's balance. Most of its lines repeat a line of the payments
        -- report, so they have the flag `mirrored`, which keeps them out of the sums. Clear that flag on the fees of
        -- transfers and payouts, because the payments report does not list them.
        v_sources := ARRAY(
            SELECT l.trade_no FROM payments.statement_lines AS l
             WHERE l.day BETWEEN p_first_day AND p_last_day AND l.provider = p_provider AND l.import_id = p_import_id
               AND l.kind IN ('other', 'payout'));
        UPDATE payments.statement_lines AS l
           SET mirrored = false
         WHERE l.day BETWEEN p_first_day AND p_last_day AND l.provider = p_provider AND l.import_id = p_import_id
           AND l.kind = 'fee' AND l.trade_no = ANY (v_sources);
    END IF;
    v_days := payments.statement_elect(p_import => v_import);
    FOR v_replaced IN SELECT * FROM payments.statement_imports AS i WHERE i.account = p_account AND i.replaced_by = p_import_id LOOP
        v_days := v_days || payments.statement_elect(p_import => v_replaced);
    END LOOP;
    PERFORM payments.statement_require_open(p_provider => p_provider, p_account => p_account, p_days => v_days);
    PERFORM payments.statement_reconcile(p_provider => p_provider, p_account => p_account, p_days => v_days);
    RETURN 'imported';
END;
$function$;

COMMENT ON FUNCTION payments.statement_finish IS
'Returns imported; not_empty if every day of a declaration has lines;
not_replaceable if p_replaces is no active import of this account, kind and period; or other_account if the caller has not checked
the account, and its number differs from that of the previous import or statement_is_stray. Roll back unless it is imported. Raises as
statement_require_open does.';
