-- Resolves each case with the trait awaits_charge whose payment has since been stored as a succeeded charge. This
-- happens when the charge is imported, or when recovery restores one that was lost in a failover.
--
-- Locks: the cases that it resolves.
CREATE OR REPLACE FUNCTION payments.settle_cases(p_node text DEFAULT '')
RETURNS int
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_settled int := 0;
    v_case    payments.cases;
BEGIN
    FOR v_case IN EXECUTE format(
        $query$SELECT * FROM %s AS c WHERE c.kind = ANY (%L::text[]) AND c.resolved_at IS NULL ORDER BY c.opened_at$query$,
        payments.build_node_source(p_table => 'payments.cases', p_node => p_node), payments.list_case_kinds(p_trait => 'awaits_charge'))
    LOOP
        PERFORM 1 FROM payments.movements AS m
         WHERE (m.merchant = v_case.merchant OR v_case.merchant = '' AND m.account = '')
           AND m.kind = 'charge' AND m.status = 'succeeded' AND m.trade_no COLLATE "C" = v_case.event_key
           AND (m.order_id = v_case.order_id OR m.provider = v_case.detail ->> 'provider' AND m.number = v_case.detail ->> 'number');
        CONTINUE WHEN NOT FOUND;
        UPDATE payments.cases AS c SET resolved_at = v_now WHERE c.merchant = v_case.merchant AND c.case_id = v_case.case_id AND c.resolved_at IS NULL;
        v_settled := v_settled + FOUND::int;
    END LOOP;
    RETURN v_settled;
END;
$function$;

COMMENT ON FUNCTION payments.settle_cases(text) IS 'Resolves the cases about unknown payments whose charge now exists. Returns how many. p_node is from list_nodes.';
