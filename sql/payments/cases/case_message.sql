-- Builds the value that identifies a case's merchant webhook in the outbox, from the case's kind, order and event key.
-- The case ID would not be safe: after a database restore, a new case can get the ID of a lost one, and the merchant
-- would drop the new case's webhook as a duplicate.
CREATE OR REPLACE FUNCTION payments.case_message(p_kind text, p_order_id text, p_event_key text)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN p_kind || ':' || left(encode(sha256(convert_to(char_length(p_order_id) || ':' || p_order_id || p_event_key, 'UTF8')), 'hex'), 32);
END;
$function$;

COMMENT ON FUNCTION payments.case_message(text, text, text) IS 'Internal: the outbox reference of a case''s event, built from its kind, order and event key.';
