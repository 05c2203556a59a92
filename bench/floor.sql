-- Baselines for the benchmark. floor.keys stores the guard's data in the cheapest durable way. The other tables hold
-- the rows that a charge writes in addition to its idempotency key.
CREATE SCHEMA floor;

CREATE TABLE floor.keys (LIKE guard.idempotency_keys, PRIMARY KEY (scope, key)) WITH (fillfactor = 70);

CREATE TABLE floor.orders (LIKE payments.orders INCLUDING ALL) WITH (fillfactor = 80);
CREATE TABLE floor.movements (LIKE payments.movements INCLUDING ALL) WITH (fillfactor = 70);
CREATE TABLE floor.journal (LIKE payments.journal INCLUDING ALL);
CREATE TABLE floor.outbox (LIKE payments.outbox INCLUDING ALL);

-- insert_key and select_key are the smallest functions that write and read a key's row. Any design with stored
-- functions costs at least this much.
CREATE FUNCTION floor.insert_key(
    p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval)
RETURNS void
LANGUAGE plpgsql
AS $function$
BEGIN
    INSERT INTO floor.keys (scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
    VALUES (p_scope, p_key, p_request_path, p_request_hash, 1, now(), now() + p_lease, now(), now() + p_ttl);
END;
$function$;

CREATE FUNCTION floor.select_key(p_scope text, p_key text)
RETURNS floor.keys
LANGUAGE plpgsql
AS $function$
DECLARE
    v_row floor.keys;
BEGIN
    SELECT * INTO v_row FROM floor.keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    RETURN v_row;
END;
$function$;

-- Writes the rows that payments.start_charge writes, except for the idempotency key.
CREATE FUNCTION floor.begin_rows(p_merchant text, p_charge_id text, p_order_id text)
RETURNS void
LANGUAGE plpgsql
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    INSERT INTO floor.orders (order_id, merchant, amount, currency, status, open_charge_id, fast_path, expires_at, created_at, updated_at)
    VALUES (p_order_id, p_merchant, 1000, 'CNY', 'processing', p_charge_id, true, v_now + interval '1 day', v_now, v_now);
    INSERT INTO floor.movements (movement_id, order_id, merchant, idempotency_key, fence, provider, method, number, amount,
                                 currency, status, payable_until, due_at, sent_at, created_at, updated_at)
    VALUES (p_charge_id, p_order_id, p_merchant, p_order_id, 0, 'instant', '', p_order_id, 1000, 'CNY', 'processing',
            v_now + interval '1 day', v_now + interval '1 minute', v_now, v_now, v_now);
END;
$function$;

-- Writes the rows that payments.finish_attempt writes for a successful charge, except for the idempotency key.
CREATE FUNCTION floor.finish_rows(p_charge_id text, p_order_id text)
RETURNS void
LANGUAGE plpgsql
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    UPDATE floor.orders SET status = 'paid', paid_charge_id = p_charge_id, open_charge_id = NULL, updated_at = v_now
     WHERE merchant = 'bench' AND order_id = p_order_id;
    UPDATE floor.movements SET status = 'succeeded', trade_no = 'trade-' || p_order_id, due_at = NULL, request_state = 'settled', updated_at = v_now
     WHERE merchant = 'bench' AND movement_id = p_charge_id;
    INSERT INTO floor.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES ('bench', p_order_id, p_charge_id, 'charge_succeeded', jsonb_build_object('trade_no', 'trade-' || p_order_id), v_now);
    INSERT INTO floor.outbox (merchant, order_id, kind, created_at, due_at)
    VALUES ('bench', p_order_id, 'order_confirmation', v_now, v_now);
END;
$function$;
