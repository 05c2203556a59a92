-- PostgreSQL evaluates a parameter's default as the caller, so p_role is the caller's role and not the owner's.
CREATE OR REPLACE FUNCTION guard.check_installation(p_role text DEFAULT current_user)
RETURNS TABLE (code text, severity text, problem text, remedy text)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
SET enable_sort = off
AS $function$
DECLARE
    c_schema  CONSTANT text := 'guard';
    -- A nightly purge may miss one run.
    c_overdue CONSTANT interval := interval '2 days';
    c_enough  CONSTANT bigint := 1000::bigint;
    v_indexes text := (SELECT string_agg(m.m || ';', ' ') FROM guard.missing_indexes() AS m);
    v_denied  text[];
    v_open    text[];
    v_keyless text;
    v_expired timestamptz;
    v_notes   bigint;
BEGIN
    SELECT array_agg(a.name ORDER BY a.name) INTO v_denied
      FROM guard.list_access() AS a
     WHERE a.access = 'service'
       AND NOT (has_schema_privilege(p_role, c_schema, 'USAGE')
                AND has_function_privilege(p_role, a.routine, 'EXECUTE'));
    SELECT array_agg(o.name ORDER BY o.name) INTO v_open
      FROM (SELECT p.proname::text FROM pg_proc AS p
             WHERE p.pronamespace = c_schema::regnamespace AND p.prosecdef
               AND has_function_privilege('public', p.oid, 'EXECUTE')
            UNION ALL
            SELECT c.relname::text FROM pg_class AS c
             WHERE c.relnamespace = c_schema::regnamespace AND c.relkind = 'r'
               AND (has_table_privilege('public', c.oid, 'DELETE, TRUNCATE')
                    OR has_any_column_privilege('public', c.oid, 'SELECT, INSERT, UPDATE'))) AS o (name);
    -- A restore adds primary keys last, so an interrupted one leaves tables that look complete.
    SELECT string_agg(format('ALTER TABLE guard.%I ADD PRIMARY KEY (%s);', t.name, t.columns), ' ') INTO v_keyless
      FROM (VALUES ('idempotency_keys', 'scope, key'), ('renewals', 'scope, key, fence'),
                   ('dropped_doubts', 'scope, key, fence'), ('operator_log', 'scope, key, fence'),
                   ('continuity', 'only_row')) AS t (name, columns)
     WHERE NOT EXISTS (SELECT FROM pg_index AS i
                        WHERE i.indrelid = to_regclass(format('guard.%I', t.name)) AND i.indisprimary);
    -- Without their indexes, these queries would read the whole table.
    IF v_indexes IS NULL THEN
        SELECT k.expires_at INTO v_expired -- The header of stats explains why this is not min().
          FROM guard.idempotency_keys AS k
         WHERE k.response_status IS NOT NULL AND k.expires_at < now() - c_overdue AND k.note IS NULL
         ORDER BY k.expires_at LIMIT 1;
        v_notes := guard.count_overdue_notes(c_enough);
    END IF;

    RETURN QUERY
    SELECT f.name, f.level, f.finding, f.advice
      FROM guard.purge_job() AS job, LATERAL (VALUES
        (v_denied IS NOT NULL, 'grants_missing', 'error',
         format('The role %I may not call %s of the guard''s routines, such as guard.%s.',
                p_role, cardinality(v_denied), v_denied[1]),
         format('Run as the owner: SELECT guard.grant_access(%L);', p_role)),
        -- Only a warning, because a reconciler in SQL needs no more than settle_doubt.
        (has_function_privilege(p_role, 'guard.settle_doubt'::regproc::oid, 'EXECUTE')
         AND NOT has_function_privilege(p_role, 'guard.settle_doubt_with_remark'::regproc::oid, 'EXECUTE'),
         'reconciler_grant_missing', 'warning',
         format('The role %I may not call guard.settle_doubt_with_remark, so every verdict of a package fails.',
                p_role),
         format('Run as the owner: GRANT EXECUTE ON FUNCTION guard.settle_doubt_with_remark TO %I;', p_role)),
        (v_open IS NOT NULL, 'open_to_public', 'error',
         format('PUBLIC has privileges on %s of the guard''s objects, such as guard.%s.',
                cardinality(v_open), v_open[1]),
         'Run the guard''s install script again.'),
        (v_keyless IS NOT NULL, 'primary_key_missing', 'error',
         'A table of the guard has no primary key, so calls that write to it can fail.',
         'Run as the owner: ' || v_keyless),
        (current_setting('fsync') = 'off' AND guard.detect_platform() IS NULL, 'fsync_off', 'warning',
         'fsync is off, so a power failure can lose keys.', 'Set fsync = on in production.'),
        (current_setting('full_page_writes') = 'off' AND guard.detect_platform() IS NULL,
         'full_page_writes_off', 'warning', 'full_page_writes is off, so a power failure can corrupt keys.',
         'Set full_page_writes = on, unless the file system prevents partial writes.'),
        ((SELECT c.relpersistence = 'u' FROM pg_class AS c WHERE c.oid = 'guard.idempotency_keys'::regclass),
         'keys_unlogged', 'warning', 'The table of keys is unlogged, so a crash empties it.',
         'Run as the owner: ALTER TABLE guard.idempotency_keys SET LOGGED;'),
        (v_indexes IS NOT NULL, 'indexes_missing', 'warning',
         'An index is missing, so purging and listing keys read the whole table.',
         'Run as the owner, outside a transaction: ' || v_indexes),
        (v_expired IS NOT NULL, 'not_purged', 'warning',
         format('Nothing has purged a key that expired %s days ago.', date_part('day', now() - v_expired)),
         'Schedule your package''s purge, or CALL guard.purge(), at least daily.'),
        (v_notes > 0, 'notes_overdue', 'warning',
         format('Keys with a note are overdue for reconciling (%s%s), so a charge may lack its order.',
                v_notes, CASE WHEN v_notes = c_enough THEN ' or more' END),
         'Run a reconciler about once a minute, and check its match, its schema and its log.'),
        (job.last_status = 'failed' OR NOT job.active, 'purge_job_failing', 'warning',
         CASE WHEN job.active THEN format('The last purge by pg_cron failed: %s.', btrim(job.last_message, chr(10)))
              ELSE 'The purge job of pg_cron is inactive.' END,
         CASE WHEN job.active THEN 'If it cannot connect, set cron.use_background_workers = on, or provide a .pgpass.'
              ELSE 'Run as the owner: SELECT guard.schedule_purge();' END)
      ) AS f (applies, name, level, finding, advice)
     WHERE f.applies;
END;
$function$;

COMMENT ON FUNCTION guard.check_installation(text) IS
'Returns one row for each problem of this installation, with its remedy. It checks the settings of the current session,
and the grants of p_role, which is the caller by default. The codes, by severity:
  error    grants_missing, open_to_public, primary_key_missing
  warning  fsync_off, full_page_writes_off, keys_unlogged, indexes_missing, purge_job_failing,
           not_purged (a key expired more than two days ago), notes_overdue (see count_doubts),
           reconciler_grant_missing (the role may call settle_doubt, but not settle_doubt_with_remark)';
