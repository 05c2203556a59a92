-- Finds the charge by which a server recognizes a provider account. Failed charges do not count, so that a mistyped
-- account can be corrected. Only their time leads to the shared account's charges, so recent ones are searched first.
CREATE OR REPLACE FUNCTION payments.find_latest_charge(p_account text, p_provider text)
RETURNS payments.movement_result
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_since  timestamptz;
    v_charge payments.movements;
BEGIN
    FOREACH v_since IN ARRAY ARRAY[now() - interval '1 hour', now() - interval '7 days', '-infinity'] LOOP
        SELECT * INTO v_charge FROM payments.movements AS m
         WHERE (p_account = '' OR m.merchant COLLATE "POSIX" = p_account) AND m.created_at > v_since
           AND m.account = p_account AND m.provider = p_provider AND m.kind = 'charge' AND m.status <> 'failed'
         ORDER BY m.trade_no IS NULL, m.created_at DESC LIMIT 1;
        EXIT WHEN v_charge.trade_no IS NOT NULL;
    END LOOP;
    RETURN payments.build_result(p_outcome => NULL, p_attempt => v_charge);
END;
$function$;

COMMENT ON FUNCTION payments.find_latest_charge(text, text) IS
'The latest charge of the provider account that has not failed, preferably one with an ID of the provider.';
