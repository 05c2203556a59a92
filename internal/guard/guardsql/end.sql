
-- On Citus, new tables and functions must join the distributed ones before a claim uses them.
DO $do$
BEGIN
    IF guard.is_distributed() THEN
        PERFORM guard.distribute();
    END IF;
END;
$do$;
