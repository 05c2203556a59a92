-- Distributes the tables, and moves their rows to the workers. Citus blocks writes to the tables until the commit.
DO $do$
DECLARE
    c_keys   CONSTANT text := 'guard.idempotency_keys';
    c_tables CONSTANT regclass[] := '{guard.operator_log, payments.orders, payments.movements, payments.order_items, payments.inventory,
                                      payments.journal, payments.outbox, payments.cases, payments.order_lookups, payments.search_terms,
                                      payments.late_changes, payments.provider_ids, payments.deferred_erasures,
                                      payments.returns, payments.unreviewed_imports}';
    v_table  regclass;
    v_name   text;
BEGIN
    IF payments.get_node_role() <> 'single' THEN
        RETURN;
    END IF;
    -- These triggers are created again when Distribute reinstalls the functions afterwards.
    DROP TRIGGER journal_is_append_only ON payments.journal;
    DROP TRIGGER charged_orders_stay ON payments.orders;
    DROP TRIGGER late_data_is_erased ON payments.orders;
    DROP TRIGGER late_data_is_erased ON payments.movements;
    -- These two indexes keep IDs unique across all merchants that share a provider account. They must be dropped,
    -- because Citus requires every unique index to include the merchant column. So on Citus, merchants cannot safely
    -- share an account: each needs its own provider accounts, listed in the merchants file.
    DROP INDEX payments.orders_shared_id, payments.movements_shared_id;
    FOREACH v_name IN ARRAY '{payments.movements_number, payments.movements_back}'::text[] LOOP
        EXECUTE format('DROP INDEX %s; %s', v_name, replace(pg_get_indexdef(v_name::regclass), 'account)', 'account, merchant)'));
    END LOOP;
    DROP INDEX payments.returns_held;
    CREATE UNIQUE INDEX returns_held ON payments.returns (payment_key, merchant) WHERE payment_key IS NOT NULL;
    ALTER TABLE payments.order_items DROP CONSTRAINT order_exists;

    IF NOT guard.is_distributed() THEN
        PERFORM create_distributed_table(c_keys, 'scope', colocate_with => 'none');
    END IF;
    FOREACH v_table IN ARRAY c_tables LOOP
        PERFORM create_distributed_table(v_table, CASE WHEN v_table = c_tables[1] THEN 'scope' ELSE 'merchant' END, colocate_with => c_keys);
    END LOOP;
    FOREACH v_table IN ARRAY c_tables || c_keys::regclass LOOP
        PERFORM truncate_local_data_after_distributing_table(v_table);
    END LOOP;
    ALTER TABLE payments.order_items
        ADD CONSTRAINT order_exists FOREIGN KEY (order_id, merchant) REFERENCES payments.orders (order_id, merchant) NOT VALID;
    -- These tables stay on the coordinator, so that an API key can be used and revoked while a worker is down. As
    -- Citus reference tables, they could not be written during such an outage.
    PERFORM citus_add_local_table_to_metadata('payments.api_keys');
    PERFORM citus_add_local_table_to_metadata('public.payonce_schema_version');
END;
$do$;
