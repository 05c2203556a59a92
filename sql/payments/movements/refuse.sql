-- Refuses a request by the state of its order, and not by a provider: the key is
-- free again. The caller holds the key.
CREATE OR REPLACE FUNCTION payments.refuse(
    p_scope    text,
    p_key      text,
    p_fence    bigint,
    p_outcome  text,
    p_movement payments.movements DEFAULT NULL
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    PERFORM guard.release(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    RETURN ROW(p_outcome, NULL, false, NULL, NULL, NULL, CASE WHEN p_outcome LIKE '%in_progress' THEN 1000 END, NULL, NULL, NULL, NULL,
               p_movement, NULL)::payments.answer;
END;
$function$;

COMMENT ON FUNCTION payments.refuse(text, text, bigint, text, payments.movements) IS
'Internal: frees the key and answers with an outcome that the order''s state gives.';
