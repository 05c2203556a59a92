-- Reconciles imported statements again, because a status query or a webhook may have settled a difference since the
-- import. Other lines are matched again if an import or a recovery has since made their payment a charge.
CREATE OR REPLACE FUNCTION payments.statement_review(p_account text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_since    date := clock_timestamp()::date - 35;
    v_account  record;
    v_merchant text;
    v_provider text;
    v_name     text;
    v_paid_at  timestamptz;
    v_ids      text[];
BEGIN
    IF payments.get_node_role() = 'worker' THEN -- statements are on the coordinator
        RETURN;
    END IF;
    FOR v_merchant, v_provider, v_name IN
        SELECT DISTINCT u.merchant, u.provider, u.account
          FROM payments.unreviewed_imports AS u WHERE p_account IS NULL OR u.account = p_account
    LOOP
        WITH taken AS (
            DELETE FROM payments.unreviewed_imports AS u
             WHERE u.merchant = v_merchant AND u.provider = v_provider AND u.account = v_name
            RETURNING u.*)
        SELECT min(t.paid_at), array_agg(t.trade_no) || array_agg(t.number) INTO v_paid_at, v_ids FROM taken AS t;
        UPDATE payments.statement_lines AS l
           SET difference = 'unsettled'
         WHERE l.day >= v_paid_at::date - 1 AND l.provider = v_provider AND l.account = v_name
           AND l.in_force AND NOT l.mirrored AND l.kind NOT IN ('fee', 'payout', 'other')
           AND (l.trade_no IN (SELECT unnest(v_ids)) OR l.number IN (SELECT unnest(v_ids)));
    END LOOP;
    FOR v_account IN
        SELECT DISTINCT l.provider, l.account
          FROM payments.statement_lines AS l
         WHERE l.difference IS NOT NULL AND l.in_force
           AND (l.account = p_account
                OR p_account IS NULL AND (l.day >= v_since OR l.difference IN ('awaited', 'unsettled')))
        UNION
        SELECT t.provider, t.account FROM payments.statements AS t WHERE t.funds AND t.matched IS NULL AND t.account = coalesce(p_account, t.account)
    LOOP
        PERFORM payments.statement_reconcile(p_provider => v_account.provider, p_account => v_account.account, p_days => ARRAY[]::date[]);
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.statement_review IS
'Matches the differences of p_account again, under the import lock. Null: every account with recent ones, or with
funds reports that were never matched.';
