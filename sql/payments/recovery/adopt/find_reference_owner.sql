-- Finds the merchant that a derived reference belongs to, by deriving each merchant's references for the order and
-- comparing them. Only this installation can derive them, so a match proves that a payment is ours even if the
-- provider does not pass our charge ID back.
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
