-- Sets or adjusts the stock of a SKU. With an idempotency key, the claim, the change and the stored response commit in
-- one transaction.
-- Locks: the key's row, then the SKU's row.
CREATE OR REPLACE FUNCTION payments.change_stock(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_ttl          interval,
    p_owner        text,
    p_sku          text,
    p_quantity     bigint,
    p_relative     boolean
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    c_max     CONSTANT bigint := 9007199254740991; -- the largest integer that is exact in every JSON parser
    v_now     timestamptz := clock_timestamp();
    v_result  guard.result;
    v_stock   payments.inventory;
    v_on_hand bigint;
BEGIN
    IF (char_length(p_sku) BETWEEN 1 AND 128 AND p_quantity BETWEEN CASE WHEN p_relative THEN -c_max ELSE 0 END AND c_max) IS NOT TRUE THEN
        RAISE EXCEPTION 'a SKU has 1 to 128 characters, and its stock is 0 to %', c_max USING ERRCODE = 'IK101';
    END IF;
    v_result.recovered := false;
    IF p_key IS NOT NULL THEN
        v_result := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
                                p_lease => least(interval '60 seconds', p_ttl),
                                p_ttl => p_ttl, p_recovers => true);
        IF v_result.outcome <> 'claimed' THEN
            RETURN v_result;
        END IF;
    END IF;

    IF NOT p_relative THEN
        INSERT INTO payments.inventory (merchant, sku, on_hand, updated_at) VALUES (p_owner, p_sku, 0, v_now) ON CONFLICT DO NOTHING;
    END IF;
    SELECT * INTO v_stock FROM payments.inventory AS n WHERE n.merchant = p_owner AND n.sku = p_sku FOR NO KEY UPDATE;
    v_on_hand := p_quantity + CASE WHEN p_relative THEN v_stock.on_hand ELSE 0 END;
    v_result.outcome := CASE WHEN v_stock.sku IS NULL THEN 'sku_unknown'
                             WHEN v_on_hand NOT BETWEEN v_stock.reserved AND c_max THEN 'stock_out_of_range' ELSE 'completed' END;
    IF v_result.outcome <> 'completed' THEN
        IF p_key IS NOT NULL THEN
            PERFORM guard.release(p_scope => p_scope, p_key => p_key, p_fence => v_result.fence);
        END IF;
        RETURN v_result;
    END IF;

    UPDATE payments.inventory AS n SET on_hand = v_on_hand, updated_at = v_now WHERE n.merchant = p_owner AND n.sku = p_sku;
    v_result.response_status := 200;
    v_result.response_headers := jsonb_build_object('Content-Type', 'application/json');
    v_result.response_body := convert_to(payments.list_stock(p_owner => p_owner, p_from => p_sku, p_limit => 1) ->> 0, 'UTF8');
    IF p_key IS NULL THEN
        RETURN v_result;
    END IF;
    RETURN guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_result.fence, p_status => v_result.response_status,
                          p_headers => v_result.response_headers, p_body => v_result.response_body);
END;
$function$;

COMMENT ON FUNCTION payments.change_stock(text, text, text, bytea, interval, text, text, bigint, boolean) IS
'Sets on_hand to p_quantity, or adds p_quantity if p_relative. The response is the new stock. p_key may be null. Outcomes: those of
guard.claim and guard.complete, sku_unknown, and stock_out_of_range (less than is reserved, or too large). The last two free the key.';
