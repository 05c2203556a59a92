-- Returns coordinator or worker if Citus distributes the payment tables, and otherwise single.
CREATE OR REPLACE FUNCTION payments.get_node_role()
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
BEGIN
    IF current_setting('citus.version', true) IS NOT NULL AND guard.is_distributed() THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        IF EXISTS (SELECT 1 FROM pg_dist_partition AS d WHERE d.logicalrelid = 'payments.orders'::regclass) THEN
            RETURN CASE WHEN citus_is_coordinator() THEN 'coordinator' ELSE 'worker' END;
        END IF;
    END IF;
    RETURN 'single'::text;
END;
$function$;

COMMENT ON FUNCTION payments.get_node_role IS
'coordinator or worker in a database that is distributed by merchant; otherwise single.';
