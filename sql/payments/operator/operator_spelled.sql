-- Finds the ids of orders, charges and refunds that are a text but for the case of its
-- letters. An index knows one way to write each, so that this goes letter by letter, as
-- far as anything begins so.
CREATE OR REPLACE FUNCTION payments.operator_spelled(p_text text)
RETURNS text[]
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_most  CONSTANT int := 20;
    v_found text[] := ARRAY[''];
    v_char  text;
BEGIN
    FOREACH v_char IN ARRAY string_to_array(p_text, NULL) LOOP
        IF lower(v_char) = upper(v_char) THEN
            v_found := ARRAY(SELECT f.f || v_char FROM unnest(v_found) AS f);
        ELSE
            v_found := ARRAY(
                SELECT b.b
                  FROM unnest(v_found) AS f, unnest(ARRAY[lower(v_char), upper(v_char)]) AS c, LATERAL (SELECT f.f || c.c) AS b (b)
                 WHERE EXISTS (SELECT FROM payments.orders AS o WHERE o.order_id >= b.b AND o.order_id < b.b || chr(127))
                    OR EXISTS (SELECT FROM payments.movements AS m WHERE m.movement_id >= b.b AND m.movement_id < b.b || chr(127))
                 LIMIT c_most);
        END IF;
    END LOOP;
    RETURN v_found;
END;
$function$;

COMMENT ON FUNCTION payments.operator_spelled(text) IS
'Internal: the ways to write p_text, in printable ASCII, that an order, a charge or a refund may have.';
