CREATE TABLE products (sku text PRIMARY KEY, price int NOT NULL, stock int NOT NULL);
CREATE TABLE orders (id text PRIMARY KEY DEFAULT gen_random_uuid(), buyer text, sku text, amount int,
                     charge text UNIQUE); -- null until the order is paid
CREATE TABLE charges (id text PRIMARY KEY, order_id text NOT NULL); -- every charge that was recorded
CREATE TABLE refunds (charge text PRIMARY KEY, tries int DEFAULT 0, due_at timestamptz DEFAULT now(),
                      created_at timestamptz DEFAULT now()); -- the refunds that are still owed

CREATE OR REPLACE FUNCTION record_purchase(p_order text, p_ids text[], p_statuses text[], p_is_late boolean)
RETURNS text AS $$
DECLARE
    v_order orders; v_id text; v_status text; v_result text := 'unpaid';
BEGIN
    SELECT * INTO v_order FROM orders WHERE id = p_order FOR UPDATE;
    FOR v_id, v_status IN SELECT * FROM unnest(p_ids, p_statuses) LOOP
        CONTINUE WHEN v_status = 'declined';
        IF (v_status IN ('paid', 'refunded')) IS NOT TRUE THEN
            RETURN 'pending';
        END IF;
        INSERT INTO charges VALUES (v_id, p_order) ON CONFLICT DO NOTHING;
        -- A new charge pays for the order, or is refunded. If the order names it, staff have already recorded it.
        IF FOUND AND v_status = 'paid' AND v_id IS DISTINCT FROM v_order.charge THEN
            UPDATE products SET stock = stock - 1
             WHERE sku = v_order.sku AND stock > 0 AND v_order.charge IS NULL AND NOT p_is_late;
            IF FOUND THEN
                UPDATE orders SET charge = v_id WHERE id = p_order RETURNING * INTO v_order;
            ELSE
                INSERT INTO refunds VALUES (v_id);
            END IF;
        END IF;
        v_result := CASE WHEN v_order.charge = ANY (p_ids) THEN 'ordered' ELSE 'refunded' END;
    END LOOP;
    RETURN v_result;
END $$ LANGUAGE plpgsql;
