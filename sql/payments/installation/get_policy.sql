-- Reads the payment policy that a server last recorded from its flags. Commands, and servers that lack those
-- flags, get the policy from here.
CREATE OR REPLACE FUNCTION payments.get_policy(OUT policy jsonb, OUT has_orders boolean)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    SELECT i.policy INTO policy FROM payments.installation AS i WHERE i.only_row;
    -- On Citus, only the first server looks for orders. That fails if a worker is down, which must not keep a server
    -- from restarting.
    has_orders := true;
    IF policy IS NULL OR payments.get_node_role() = 'single' THEN
        has_orders := EXISTS (SELECT 1 FROM payments.orders);
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.get_policy() IS
'The policy that a server recorded last, or null. has_orders is false only if the installation certainly has no order.';
