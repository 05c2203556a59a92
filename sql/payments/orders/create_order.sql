-- Stores an order with its items. The key is claimed and completed in the same transaction, so a duplicate request waits for the
-- first and then gets its response.
CREATE OR REPLACE FUNCTION payments.create_order(
    p_merchant         text,
    p_key              text,
    p_request_path     text,
    p_request_hash     bytea,
    p_order_id         text,
    p_amount           bigint,
    p_currency         text,
    p_items            payments.order_item[],
    p_response_status  int,
    p_response_headers jsonb,
    p_response_body    bytea,
    p_ttl              interval DEFAULT '24 hours',
    p_expires_at       timestamptz DEFAULT NULL,
    p_scope            text DEFAULT NULL,
    p_listed           boolean DEFAULT false,
    p_metadata         jsonb DEFAULT NULL
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    -- Clients send the end of the year 9999 to mean "never". This time has a four-digit year in every time zone.
    c_last  CONSTANT timestamptz := timestamptz '9999-12-31 00:00+00';
    v_until timestamptz := CASE WHEN p_expires_at > c_last THEN c_last ELSE p_expires_at END;
    v_scope text := coalesce(p_scope, p_merchant);
    v_claim guard.result;
    v_now   timestamptz;
    v_paid  text;
    v_item  payments.order_item;
BEGIN
    IF (char_length(p_order_id) BETWEEN 1 AND 64 AND p_amount > 0 AND p_currency ~ '^[A-Z]{3}$') IS NOT TRUE THEN
        PERFORM payments.check_order(p_order_id => p_order_id, p_amount => p_amount, p_currency => p_currency);
    END IF;
    v_claim := guard.claim(p_scope => v_scope, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_lease => least(interval '60 seconds', p_ttl),
                           p_ttl => p_ttl, p_recovers => true);
    IF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim;
    END IF;

    v_now := clock_timestamp();
    INSERT INTO payments.orders (order_id, merchant, amount, currency, status, expires_at, explicit_expiry, due_at,
                                 created_at, updated_at, listed, metadata, lane, uneventful)
    VALUES (p_order_id, p_merchant, p_amount, p_currency, 'pending', v_until, v_until IS NOT NULL, v_until, v_now, v_now,
            p_listed, p_metadata, 'pending', true)
    ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        -- If recovery has rebuilt this order from its payment (adopted), this request repeats the one whose commit was
        -- lost. The request must succeed, because order_taken would make the shop create another order and the buyer
        -- pay again.
        UPDATE payments.orders AS o
           SET adopted = false, metadata = p_metadata
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.adopted AND o.amount = p_amount AND o.currency = p_currency
        RETURNING o.paid_charge_id INTO v_paid;
        IF FOUND THEN
            PERFORM payments.note_late_change(p_merchant => p_merchant, p_order_id => p_order_id, p_started_at => v_now, p_reindex => true);
        END IF;
    END IF;
    IF NOT FOUND THEN
        PERFORM guard.release(p_scope => v_scope, p_key => p_key, p_fence => v_claim.fence);
        v_claim.outcome := 'order_taken';
        v_claim.fence := NULL;
        v_claim.recovered := false;
        RETURN v_claim;
    END IF;
    FOR v_item IN SELECT i.sku, sum(i.quantity)::bigint FROM unnest(p_items) AS i GROUP BY i.sku LOOP
        INSERT INTO payments.order_items (merchant, order_id, sku, quantity, ordered_at)
        VALUES (p_merchant, p_order_id, v_item.sku, v_item.quantity, v_now);
    END LOOP;
    IF FOUND AND v_paid IS NOT NULL THEN
        PERFORM payments.sell_items(p_merchant => p_merchant, p_order_id => p_order_id, p_charge_id => v_paid);
    END IF;
    INSERT INTO payments.journal (merchant, order_id, event, detail, at)
    VALUES (p_merchant, p_order_id, 'order_created', jsonb_build_object('amount', p_amount, 'currency', p_currency), v_now);

    RETURN guard.complete(p_scope => v_scope, p_key => p_key, p_fence => v_claim.fence, p_status => p_response_status,
                          p_headers => p_response_headers, p_body => p_response_body);
END;
$function$;

COMMENT ON FUNCTION payments.create_order(text, text, text, bytea, text, bigint, text, payments.order_item[], int, jsonb,
                                          bytea, interval, timestamptz, text, boolean, jsonb) IS
'Claims the key, stores the order and completes the key with the given response, in one transaction. One row; outcomes:
those of guard.claim and guard.complete, and order_taken (the order id exists; the key is free again). p_expires_at:
when the order closes if it is not paid. With null, it stays open until it has a charge. p_listed: as in payments.orders.';
