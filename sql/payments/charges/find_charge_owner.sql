-- Finds the merchant that owns a charge ID, without reading the charge's row. After ch_, an ID has these hex digits:
--   12  the creation time
--    1  the format, which is 8
--    5  random
--    6  derived from the idempotency key
--    8  the owner digits, derived from p_prefix, the merchant and the order ID
-- The older format, 7, has no owner digits, so the result for such an ID is null.
CREATE OR REPLACE FUNCTION payments.find_charge_owner(p_charge_id text, p_prefix text, p_order_id text)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_merchant text;
BEGIN
    IF NOT starts_with(p_charge_id, 'ch_') THEN
        RETURN ''::text;
    ELSIF (p_charge_id ~ '^ch_[0-9a-f]{12}8[0-9a-f]{19}$') IS NOT TRUE OR p_order_id IS NULL THEN
        RETURN NULL;
    END IF;
    FOR v_merchant IN SELECT DISTINCT k.merchant FROM payments.api_keys AS k WHERE k.key_hash > '' LOOP
        IF starts_with(payments.derive_digits(p_parts => ARRAY[coalesce(p_prefix, ''), v_merchant, p_order_id]), right(p_charge_id, 8)) THEN
            RETURN v_merchant;
        END IF;
    END LOOP;
    RETURN ''::text;
END;
$function$;

COMMENT ON FUNCTION payments.find_charge_owner(text, text, text) IS
'The merchant for whom this installation made a charge ID; empty if it is another system''s; null if the ID cannot tell.';
