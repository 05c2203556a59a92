-- Records the payment policy of a server that is starting. If the policy is unchanged, nothing is written, so a
-- restart does not have to wait for a synchronous standby.
--
-- Locks: the single row of payments.installation.
CREATE OR REPLACE FUNCTION payments.record_policy(p_policy jsonb)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    UPDATE payments.installation AS i SET policy = p_policy WHERE i.only_row AND i.policy IS DISTINCT FROM p_policy;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.record_policy(jsonb) IS
'Stores the policy that commands follow from now on. Returns whether it differs from the stored one.';
