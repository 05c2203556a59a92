-- Gives the service's role its access. The role payonce_app is missing if the schema's owner may not create roles.
DO $do$
DECLARE
    v_grantee text := pg_catalog.current_setting('payonce.grantee');
    v_grant   record;
BEGIN
    PERFORM guard.grant_access(r.rolname::text) FROM pg_catalog.pg_roles AS r WHERE r.rolname = v_grantee;
    IF FOUND AND pg_catalog.current_setting('payonce.shuts_out_app', true) = 'true' THEN
        REVOKE USAGE ON SCHEMA guard FROM payonce_app;
        v_grantee := '';
    END IF;
    -- Later installs read this comment. Unlike a grant, it is in every dump.
    IF v_grantee <> 'payonce_app' THEN
        COMMENT ON SCHEMA guard IS 'Idempotency keys, for named roles only. Start with \df+ guard.*';
    END IF;
    -- A role that already had a kind of access also gets the routines that this version adds to that kind.
    FOR v_grant IN
        WITH had AS (
            SELECT g.proname, g.grantee
              FROM pg_catalog.jsonb_to_recordset(pg_catalog.current_setting('payonce.had_grants')::jsonb)
                   AS g (pronamespace oid, proname text, grantee oid)
             WHERE g.pronamespace = 'guard'::pg_catalog.regnamespace AND g.grantee <> 0)
        SELECT DISTINCT added.routine, had.grantee::pg_catalog.regrole
          FROM had
          JOIN guard.list_access() AS held ON held.name = had.proname AND held.is_entry
          JOIN guard.list_access() AS added ON added.access = held.access
         WHERE added.name NOT IN (SELECT h.proname FROM had AS h)
    LOOP
        EXECUTE pg_catalog.format('GRANT EXECUTE ON ROUTINE %s TO %s', v_grant.routine, v_grant.grantee);
    END LOOP;
END;
$do$;
