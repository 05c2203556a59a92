-- The formula must never change, or a provider would mistake a retry for a new payment. Each package has a copy.
CREATE OR REPLACE FUNCTION guard.reference(p_downstream_key text, p_step text)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_digest    bytea := sha256(convert_to(p_downstream_key || ':' || p_step, 'UTF8'));
    v_reference text := '';
BEGIN
    IF ('' NOT IN (p_downstream_key, p_step)) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_downstream_key and p_step must not be null or empty' USING ERRCODE = 'IK021';
    END IF;
    FOR v_i IN 0..19 LOOP
        v_reference := v_reference || substr('0123456789ABCDEFGHJKMNPQRSTVWXYZ', get_byte(v_digest, v_i) % 32 + 1, 1);
    END LOOP;
    RETURN v_reference;
END;
$function$;

COMMENT ON FUNCTION guard.reference(text, text) IS
'Returns 20 capital letters and digits that identify one provider call, and are the same for every attempt at a request. Give
each call its own p_step, such as charge or refund-1. Environments that share a provider account put their name in p_step.
Raises IK021 for an empty argument.';
