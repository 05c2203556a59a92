-- Returns the statements that build the key table's missing secondary indexes. Claims need none of these indexes. They
-- keep purge, stats, next_doubt and operator_list fast in a large table.
--
-- Building an index blocks claims unless it is built CONCURRENTLY, which a function cannot do. An install therefore
-- builds these indexes only if the table is small. For a large table, `payonce migrate` or an operator builds them.
--
-- A lookup of one key must always use the primary key, so these indexes are defined in ways that the planner cannot
-- use for such a lookup:
--   - The index of due keys requires a note, and no lookup states that condition plainly.
--   - Two other partial indexes have a condition on response_status. Lookups filter on completed_at instead, so the
--     planner cannot prove that the index condition holds.
--   - The remaining index stores the scope in the POSIX collation, and lookups use the C collation. Both sort alike, but
--     the planner uses an index only if its collation is the same as the query's.
--
-- No index is on an expression, because PostgreSQL would prepare that expression again for every INSERT of a key.
CREATE OR REPLACE FUNCTION guard.missing_indexes()
RETURNS SETOF text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY
    SELECT s.statement
      FROM (VALUES
               ('idempotency_keys_newest', '(created_at, scope COLLATE "POSIX")'),
               ('idempotency_keys_open', '(created_at) WHERE response_status IS NULL'),
               ('idempotency_keys_expiry', '(expires_at) WHERE response_status IS NOT NULL'),
               ('idempotency_keys_due', '(app_schema COLLATE "C", due_at) WHERE note IS NOT NULL')
           ) AS i (name, of),
           LATERAL (SELECT (SELECT x.indisvalid
                              FROM pg_index AS x
                             WHERE x.indexrelid = to_regclass(format('guard.%I', i.name))) AS valid) AS v,
           LATERAL (VALUES
               -- A failed build leaves an invalid index with the same name.
               (v.valid IS FALSE, format('DROP INDEX CONCURRENTLY guard.%I', i.name)),
               (v.valid IS NOT TRUE, format('CREATE INDEX CONCURRENTLY %I ON guard.idempotency_keys %s', i.name, i.of))
           ) AS s (due, statement)
     WHERE s.due;
END;
$function$;

COMMENT ON FUNCTION guard.missing_indexes() IS
'Returns the statements that build any missing indexes, in order. Run each outside a transaction, as the owner of the schema.
They do not block claims.';
