-- Finds the merchant that the reference p_number belongs to. It computes the references that each merchant would use
-- for the order, and compares them with p_number. Only this installation can compute them. A match therefore proves
-- that a payment is ours, even if the provider's report lacks our charge ID (mark).
CREATE OR REPLACE FUNCTION payments.find_reference_owner(p_number text, p_prefix text, p_order_id text, p_attempts int)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_merchant text;
    v_owner    text;
BEGIN
    FOR v_merchant IN SELECT DISTINCT k.merchant FROM payments.api_keys AS k WHERE k.key_hash > '' LOOP
        v_owner := left(payments.derive_digits(p_parts => ARRAY[p_prefix, v_merchant, p_order_id]), 8);
        FOR v_ordinal IN 1..p_attempts LOOP
            IF payments.derive_reference(p_stem => left(p_number, -6), p_charge_id => v_owner, p_ordinal => v_ordinal) = p_number THEN
                RETURN v_merchant;
            END IF;
        END LOOP;
    END LOOP;
    RETURN ''::text;
END;
$function$;

COMMENT ON FUNCTION payments.find_reference_owner(text, text, text, int) IS
'The merchant for whom p_number is one of the first p_attempts derived references of p_order_id; empty if there is none.';
