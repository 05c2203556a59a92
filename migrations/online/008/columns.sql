-- Columns that released servers ignore. No table is rewritten.
ALTER TABLE payments.orders
    ADD COLUMN IF NOT EXISTS listed boolean NOT NULL DEFAULT false,
    ADD COLUMN IF NOT EXISTS metadata jsonb;
ALTER TABLE payments.movements
    ADD COLUMN IF NOT EXISTS account text COLLATE "C" NOT NULL DEFAULT '',
    ADD COLUMN IF NOT EXISTS metadata jsonb,
    ADD COLUMN IF NOT EXISTS retry_of text COLLATE "C",
    ADD COLUMN IF NOT EXISTS superseded boolean NOT NULL DEFAULT false;
ALTER TABLE payments.inventory ADD COLUMN IF NOT EXISTS merchant text COLLATE "C" NOT NULL DEFAULT '';

-- Fills the new column in the rows that released servers insert until the migration commits.
CREATE OR REPLACE FUNCTION payments.fill_merchant()
RETURNS trigger
LANGUAGE plpgsql
AS $function$
BEGIN
    new.merchant := coalesce((SELECT o.merchant FROM payments.orders AS o WHERE o.order_id = new.order_id), '');
    RETURN new;
END;
$function$;
DO $do$
DECLARE
    -- Existing rows start with the most common merchant, so the backfill rewrites only the others.
    v_common text := (SELECT mode() WITHIN GROUP (ORDER BY s.merchant) FROM (SELECT o.merchant FROM payments.orders AS o LIMIT 10000) AS s);
    v_table  text;
BEGIN
    FOREACH v_table IN ARRAY '{order_items,cases,journal,outbox}'::text[] LOOP
        EXECUTE format('ALTER TABLE payments.%I ADD COLUMN IF NOT EXISTS merchant text COLLATE "C" NOT NULL DEFAULT %L',
                       v_table, coalesce(v_common, ''));
        EXECUTE format('CREATE OR REPLACE TRIGGER fill_merchant BEFORE INSERT ON payments.%I '
                       'FOR EACH ROW EXECUTE FUNCTION payments.fill_merchant()', v_table);
    END LOOP;
    -- The backfill may set the journal's new column, and no other.
    IF to_regprocedure('payments.refuse_journal_change()') IS NOT NULL THEN
        CREATE OR REPLACE TRIGGER journal_is_append_only
            BEFORE UPDATE OF entry_id, order_id, charge_id, event, detail, at OR DELETE OR TRUNCATE ON payments.journal
            FOR EACH STATEMENT EXECUTE FUNCTION payments.refuse_journal_change();
    END IF;
END;
$do$;

ALTER TABLE payments.outbox
    ADD COLUMN IF NOT EXISTS occurrence int NOT NULL DEFAULT 1,
    ADD COLUMN IF NOT EXISTS order_status text,
    ADD COLUMN IF NOT EXISTS snapshot jsonb,
    ADD COLUMN IF NOT EXISTS feed_position bigint,
    ADD COLUMN IF NOT EXISTS withdrawn_at timestamptz,
    ADD COLUMN IF NOT EXISTS first_attempt_at timestamptz,
    ADD COLUMN IF NOT EXISTS last_attempt_at timestamptz,
    ADD COLUMN IF NOT EXISTS last_result text;
