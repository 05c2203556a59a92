-- Runs before each install of the functions, and makes Citus copy any new composite types to the workers. Citus copies
-- a type when a function first needs it. That fails if the transaction has already replaced other functions and the
-- role is not a superuser. This script therefore triggers the copy early, by creating and dropping a dummy function
-- that takes all the new types.
DO $do$
DECLARE
    v_types text;
BEGIN
    IF to_regclass('pg_catalog.pg_dist_partition') IS NULL THEN
        RETURN;
    END IF;
    SELECT string_agg(c.reltype::regtype::text, ', ') INTO v_types
      FROM pg_class AS c
     WHERE c.relnamespace IN ('guard'::regnamespace, 'payments'::regnamespace) AND c.relkind = 'c'
       AND NOT EXISTS (SELECT FROM pg_dist_object WHERE classid = 'pg_type'::regclass AND objid = c.reltype)
       AND EXISTS (SELECT FROM pg_dist_partition WHERE logicalrelid = 'payments.movements'::regclass);
    IF v_types IS NOT NULL THEN
        EXECUTE format('CREATE FUNCTION payments.need_types(%s) RETURNS int LANGUAGE sql AS %L', v_types, 'SELECT 1');
        DROP FUNCTION payments.need_types;
    END IF;
END;
$do$;
