-- A guard that forgets: each claim is the first of its key, and a charge on the
-- way is not looked for.
ALTER FUNCTION guard.claim(text, text, text, bytea, interval, interval, boolean) RENAME TO claim_right;
CREATE FUNCTION guard.claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea,
                            p_lease interval DEFAULT '60 seconds', p_ttl interval DEFAULT '24 hours',
                            p_recovers boolean DEFAULT NULL)
RETURNS guard.result
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    DELETE FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    RETURN guard.claim_right(p_scope, p_key, p_request_path, p_request_hash, p_lease, p_ttl, p_recovers);
END;
$function$;
GRANT EXECUTE ON FUNCTION guard.claim(text, text, text, bytea, interval, interval, boolean) TO payonce_app;

-- Each charge is a new one, whatever else the order has.
CREATE OR REPLACE FUNCTION payments.charge_known_order(
    p_request payments.movements, p_recovered boolean, p_stem text, p_lease interval, p_checked text[], p_bank_debits text[], p_replaces text,
    p_off_session boolean DEFAULT false)
RETURNS payments.movement_result
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_order payments.orders;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_request.order_id FOR NO KEY UPDATE;
    RETURN payments.add_charge(v_order, p_request, p_stem, p_lease);
END;
$function$;

-- And what the order cannot take is forgotten.
CREATE OR REPLACE FUNCTION payments.handle_excess_payment(
    p_charge payments.movements, p_paid_by payments.movements, p_auto_refund boolean, p_refunded boolean,
    p_paid_at timestamptz DEFAULT NULL)
RETURNS void
LANGUAGE sql
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$ SELECT $function$;
