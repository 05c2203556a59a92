-- Turns a copy of a database into an installation of its own. It renames the provider account of each copied attempt
-- to a name that no server is configured with. As a result, the copy never calls a provider about those attempts, and
-- never matches a webhook or a statement line to them. The copy's prefixes are set aside, so that its first server must
-- choose other ones.
CREATE OR REPLACE FUNCTION payments.detach_copy()
RETURNS TABLE (attempts bigint, events bigint)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_frozen text := '(copy of ' || left(payments.get_installation(), 8) || ')';
    v_id     text := replace(gen_random_uuid()::text, '-', '');
BEGIN
    PERFORM payments.end_recovery();
    UPDATE payments.installation AS i
       SET installation_id = v_id,
           policy = coalesce(i.policy, '{}') || jsonb_build_object(
               'number_prefix', '', 'account_prefixes', '{}'::jsonb,
               'original_prefixes', coalesce(nullif(i.policy -> 'account_prefixes', '{}'),
                                             i.policy -> 'original_prefixes',
                                             jsonb_build_object('', coalesce(i.policy ->> 'number_prefix', ''))))
     WHERE i.only_row;
    PERFORM payments.run_on_workers(p_query => format('UPDATE payments.installation SET installation_id = %L', v_id), p_all => true);
    DELETE FROM payments.order_lookups;
    DELETE FROM payments.reference_lookups;
    UPDATE payments.returns AS r SET owed = 0, due_at = NULL, refusal = replace(r.refusal, 'automatic', 'remainder');
    UPDATE payments.cases AS c SET resolved_at = v_now, resolved_by = 'detach-copy', reason = 'belongs to the original database' WHERE c.resolved_at IS NULL;
    UPDATE payments.orders AS o
       SET due_at = NULL, cancelled_at = coalesce(o.cancelled_at, v_now), fast_path = false,
           lane = regexp_replace(o.lane, '^[a-z_]+', o.status) -- None of its charges stays due.
     WHERE o.status IN ('pending', 'processing');
    UPDATE payments.movements AS m SET account = v_frozen || m.account, due_at = NULL, rechecks = 0 WHERE NOT starts_with(m.account, '(copy of ');
    GET DIAGNOSTICS attempts = ROW_COUNT;
    UPDATE payments.outbox AS e SET withdrawn_at = v_now WHERE e.withdrawn_at IS NULL;
    GET DIAGNOSTICS events = ROW_COUNT;
    RETURN NEXT;
END;
$function$;

COMMENT ON FUNCTION payments.detach_copy() IS
'For operators, on a staging copy before its first start: sets a new installation ID, freezes all attempts, cancels unpaid orders and
withdraws all events. It cannot be undone.';
