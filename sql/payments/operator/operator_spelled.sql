-- Returns the upper- and lower-case spellings of p_text that an order, charge or refund ID may have. A search can then
-- ignore case and still use the case-sensitive indexes. The spellings grow one letter at a time, and a spelling is
-- dropped if no ID starts with it. For example, for "ab": if no ID starts with "a", only "Ab" and "AB" are tried.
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
    v_tries text[];
    v_start text;
BEGIN
    FOREACH v_char IN ARRAY string_to_array(p_text, NULL) LOOP
        IF lower(v_char) = upper(v_char) THEN
            v_found := ARRAY(SELECT f.f || v_char FROM unnest(v_found) AS f);
        ELSE
            v_tries := ARRAY(SELECT f.f || c.c FROM unnest(v_found) AS f, unnest(ARRAY[lower(v_char), upper(v_char)]) AS c);
            v_found := ARRAY[]::text[];
            FOREACH v_start IN ARRAY v_tries LOOP
                PERFORM 1 FROM payments.orders AS o WHERE o.order_id >= v_start AND o.order_id < v_start || chr(127) LIMIT 1;
                IF NOT FOUND THEN
                    PERFORM 1 FROM payments.movements AS m WHERE m.movement_id >= v_start AND m.movement_id < v_start || chr(127) LIMIT 1;
                END IF;
                CONTINUE WHEN NOT FOUND;
                v_found := v_found || v_start;
                EXIT WHEN cardinality(v_found) = c_most;
            END LOOP;
        END IF;
    END LOOP;
    RETURN v_found;
END;
$function$;

COMMENT ON FUNCTION payments.operator_spelled(text) IS
'Internal: the upper- and lower-case spellings of p_text, in printable ASCII, that an order, a charge or a refund may have.';
