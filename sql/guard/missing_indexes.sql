-- Claims need none of these indexes. They keep purge, stats and operator_list fast in a large table.
--
-- Building an index blocks claims unless it is built CONCURRENTLY, which a function cannot do. So an
-- install builds them only in a small table, and `payonce migrate` or an operator does so otherwise.
--
-- The planner must not prefer them to the primary key. Lookups of one key therefore test completed_at
-- instead of response_status, and never use the collation POSIX, which is equivalent to "C". The
-- indexes have no expressions, which PostgreSQL would plan again for each row.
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
               ('idempotency_keys_expiry', '(expires_at) WHERE response_status IS NOT NULL')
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
