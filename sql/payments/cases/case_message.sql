-- The reference in payments.outbox of the message about a case. It is made of what the
-- case is about and not of its number, which another case may get after the database was
-- restored: its receiver would drop that message as one that it has.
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

COMMENT ON FUNCTION payments.case_message(text, text, text) IS 'Internal: names the message that tells of a case, by the case''s kind, order and event.';
