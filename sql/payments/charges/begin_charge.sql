-- Starts a charge in one round trip: claims the key, stores the order, records the
-- charge. No provider may be called before it says claimed. The common case, a new
-- key and a new order, calls nothing, since calls cost more than rows.
--
-- Locks, in this order, as in every function here: the key, the order, its
-- movements, stock. A replay, a conflict and a mismatch lock and write nothing.
-- A new request waits a quarter of a second for a lock, an end two seconds.
-- Plans: enable_seqscan as in guard.claim, for all that is called from here and
-- in every function that the server calls.
CREATE OR REPLACE FUNCTION payments.begin_charge(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_merchant     text,
    p_order_id     text,
    p_charge_id    text,
    p_provider     text,
    p_method       text,
    p_terms        text,
    p_amount       bigint,
    p_currency     text,
    p_number       text,
    p_spare        text,
    p_lease        interval DEFAULT '60 seconds',
    p_ttl          interval DEFAULT '24 hours',
    p_checkout     interval DEFAULT NULL,
    p_again        boolean DEFAULT false,
    p_quiet        interval DEFAULT '60 seconds'
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_now       timestamptz := clock_timestamp();
    v_fence     bigint := (date_part('epoch', v_now) * 1000000)::bigint;
    v_recovered boolean := false;
    v_claim     guard.result;
BEGIN
    IF ('' NOT IN (p_scope, p_key, p_request_path) AND char_length(p_scope) <= 255 AND char_length(p_key) <= 255
        AND char_length(p_request_path) <= 2048 AND octet_length(p_request_hash) = 32
        AND p_lease > interval '0' AND p_lease <= interval '1 day' AND p_ttl >= p_lease AND p_ttl <= interval '3600 days'
        AND char_length(p_order_id) BETWEEN 1 AND 64 AND p_amount > 0 AND p_currency ~ '^[A-Z]{3}$') IS NOT TRUE
    THEN
        PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                  p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
        PERFORM payments.check_order(p_order_id => p_order_id, p_amount => p_amount, p_currency => p_currency);
    END IF;

    -- As in guard.claim, which a test compares the row with.
    INSERT INTO guard.idempotency_keys (
        scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
    VALUES (
        p_scope, p_key, p_request_path, p_request_hash, v_fence, v_now, v_now + p_lease, v_now, v_now + p_ttl)
    ON CONFLICT (scope, key) DO NOTHING;
    IF NOT FOUND THEN
        v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                               p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
        IF v_claim.outcome <> 'claimed' THEN
            RETURN payments.unclaimed(
                p_claim => v_claim, p_scope => p_scope, p_key => p_key, p_order_id => p_order_id,
                p_movement_id => CASE WHEN p_again THEN p_charge_id END, p_lease => p_lease);
        END IF;
        v_fence := v_claim.fence;
        v_recovered := v_claim.recovered;
    END IF;

    INSERT INTO payments.orders (
        order_id, merchant, amount, currency, status, open_charge_id, plain, expires_at, created_at, updated_at)
    VALUES (
        p_order_id, p_merchant, p_amount, p_currency, 'processing', p_charge_id, true, v_now + p_checkout, v_now, v_now)
    ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        RETURN payments.charge_known_order(
            p_scope => p_scope, p_key => p_key, p_fence => v_fence, p_recovered => v_recovered, p_merchant => p_merchant,
            p_order_id => p_order_id, p_charge_id => p_charge_id, p_provider => p_provider, p_method => p_method,
            p_terms => p_terms, p_amount => p_amount, p_currency => p_currency, p_number => p_number, p_spare => p_spare,
            p_lease => p_lease, p_checkout => p_checkout, p_quiet => p_quiet);
    END IF;

    INSERT INTO payments.movements (
        movement_id, order_id, merchant, idempotency_key, fence, provider, method, terms, number, amount, currency,
        status, payable_until, due_at, sent_at, created_at, updated_at)
    VALUES (
        p_charge_id, p_order_id, p_merchant, p_key, v_fence, p_provider, p_method, p_terms, p_number, p_amount, p_currency,
        'processing', v_now + p_checkout, v_now + p_lease, v_now, v_now, v_now);
    RETURN ROW('claimed', v_fence, false, NULL, NULL, NULL, NULL, true, p_number, v_now, v_now + p_checkout, NULL, NULL)::payments.answer;
END;
$function$;

COMMENT ON FUNCTION payments.begin_charge(text, text, text, bytea, text, text, text, text, text, text, bigint, text, text, text, interval, interval, interval, boolean, interval) IS
'Claims the key and starts a charge on the order, which is created when it does not exist. One row; outcomes beside
those of guard.claim:
  claimed             call the provider, then finish or leave. Where movement is not null it is what to go on with: recovered =
                      true, ask the provider first, and charge only when it has no such trade and quiet = true; a status other
                      than processing, it is decided already, finish it.
  close_first         the buyer can still pay movement, on other terms. Close it at its provider, then call replace_charge.
  order_taken         the order id belongs to another merchant.
  order_mismatch      the order has another amount or currency.
  order_paid          already paid by movement, under another key.
  order_closed        the order takes no more charges.
  out_of_stock        the order''s goods are not there in full; nothing is reserved.
  charge_in_progress  another key''s charge on this order is running or in doubt; come back after retry_after_ms, or with
                      that key.
After one of the last six the key is free again. Raises 55P03 when the order is locked for longer than a quarter of a
second, and 23505 on movements_number when the p_number of a new order belongs to another charge: nothing happened; call again with
p_spare as p_number. p_number and p_spare: ours for the trade, the second for an order whose own number has a charge. p_terms: a hash of
what the provider is told besides. p_checkout: how long the order stays open if its merchant gave it no end; null: for ever.
p_again: the answer to the same call, with the same p_charge_id, was lost; it is given again. p_quiet: how long a provider may
take for a request that it has not answered.';
