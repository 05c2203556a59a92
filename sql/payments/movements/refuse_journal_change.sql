-- The journal is an audit trail, so nobody may change it, not even the table's
-- owner.
CREATE OR REPLACE FUNCTION payments.refuse_journal_change()
RETURNS trigger
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RAISE EXCEPTION 'payments.journal can only be added to: % is refused', tg_op USING ERRCODE = 'IK102';
END;
$function$;

COMMENT ON FUNCTION payments.refuse_journal_change() IS 'Trigger: raises IK102 on UPDATE, DELETE and TRUNCATE of the journal.';

-- The trigger is created only if it is missing, because CREATE OR REPLACE would
-- block all writers of the table at each install.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_trigger AS t
                    WHERE t.tgrelid = 'payments.journal'::pg_catalog.regclass AND t.tgname = 'journal_is_append_only') THEN
        CREATE TRIGGER journal_is_append_only
            BEFORE UPDATE OR DELETE OR TRUNCATE ON payments.journal
            FOR EACH STATEMENT EXECUTE FUNCTION payments.refuse_journal_change();
    END IF;
END;
$do$;
