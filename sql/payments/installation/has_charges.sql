-- Reports whether a provider account has a charge that is paid, or may still be. Failed charges do not count, so that a
-- mistyped account can be corrected. No index leads to the shared account's charges, so this may read every charge.
CREATE OR REPLACE FUNCTION payments.has_charges(p_account text, p_provider text)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
BEGIN
    RETURN EXISTS (SELECT 1 FROM payments.movements AS m
                    WHERE (p_account = '' OR m.merchant COLLATE "POSIX" = p_account)
                      AND m.account = p_account AND m.provider = p_provider
                      AND m.kind = 'charge' AND m.status <> 'failed');
END;
$function$;

COMMENT ON FUNCTION payments.has_charges(text, text) IS
'Whether the provider account has a charge that has not failed.';
