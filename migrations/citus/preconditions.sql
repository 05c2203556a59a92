-- Returns one message for each problem that prevents distributing this database. $1 is the array of merchants in the
-- merchants file.
SELECT format('Citus %s is not supported: use 12.1.0 to 12.1.10', v)
  FROM current_setting('citus.version') AS v
 WHERE string_to_array(substring(v FROM '^\d+\.\d+'), '.')::int[] < '{12,1}'
    -- These versions leak memory whenever Citus sends a function call to a worker.
    OR v IN ('12.1.11', '12.1.12', '13.2.1', '13.2.2', '14.0.0', '14.0.1')
UNION ALL
SELECT 'the workers cannot reach the coordinator: run SELECT citus_set_coordinator_host(HOST, PORT)'
 WHERE NOT EXISTS (SELECT FROM pg_dist_node WHERE groupid = 0)
UNION ALL
SELECT format('the coordinator must hold no shards: run SELECT citus_drain_node(%L, %s)', nodename, nodeport)
  FROM pg_dist_node WHERE groupid = 0 AND noderole = 'primary' AND shouldhaveshards
UNION ALL
SELECT 'there is no worker: run SELECT citus_add_node(HOST, PORT)'
 WHERE NOT EXISTS (SELECT FROM pg_dist_node WHERE groupid <> 0 AND isactive AND shouldhaveshards)
UNION ALL
SELECT format('worker %s:%s has no current metadata: run SELECT citus_activate_node(%1$L, %2$s)', nodename, nodeport)
  FROM pg_dist_node WHERE groupid <> 0 AND noderole = 'primary' AND NOT (isactive AND hasmetadata AND metadatasynced)
UNION ALL
SELECT 'citus.shard_replication_factor must be 1' WHERE current_setting('citus.shard_replication_factor') <> '1'
UNION ALL
SELECT CASE WHEN w.success THEN format('worker %s:%s lacks these roles, or their membership in payonce_app: %s', w.nodename, w.nodeport, w.result)
            ELSE format('role %s cannot connect to worker %s:%s (%s): check the role there, pg_hba.conf and pg_dist_authinfo',
                        current_user, w.nodename, w.nodeport, w.result) END
  FROM run_command_on_workers(format(
           $$SELECT string_agg(r, ', ') FROM unnest(%L::text[]) AS r WHERE pg_has_role(to_regrole(r), to_regrole('payonce_app'), 'USAGE') IS NOT TRUE$$,
           ARRAY(SELECT quote_ident(rolname) FROM pg_roles WHERE NOT rolsuper AND pg_has_role(oid, 'payonce_app', 'USAGE')))) AS w
 WHERE NOT w.success OR w.result <> ''
UNION ALL
SELECT format('role %s cannot connect from worker %s:%s to %s: check pg_hba.conf, and pg_dist_authinfo on that worker',
              current_user, w.nodename, w.nodeport, w.result)
  FROM run_command_on_workers($$
           SELECT string_agg(nodename || ':' || nodeport, ', ') FROM pg_dist_node
            WHERE noderole = 'primary' AND NOT citus_check_connection_to_node(nodename, nodeport)$$) AS w
 WHERE w.success AND w.result <> ''
UNION ALL
SELECT 'the keys are distributed by key: stop all servers and run SELECT undistribute_table(''guard.idempotency_keys'')'
  FROM pg_dist_partition WHERE logicalrelid = 'guard.idempotency_keys'::regclass AND column_to_column_name(logicalrelid, partkey) <> 'scope'
UNION ALL
SELECT 'a recovery window is open: wait until it ends, or see payonce recover --help' FROM payments.get_recovery() WHERE detected_at IS NOT NULL
UNION ALL
SELECT format('merchant %s has an API key but is not in the --merchants file', to_json(merchant))
  FROM payments.list_api_keys() WHERE revoked_at IS NULL AND (merchant = ANY ($1::text[])) IS NOT TRUE GROUP BY merchant
