-- A search derives the downstream key of every row that it reads. This copy of guard.downstream_key's formula spares it
-- two function calls for each.
CREATE OR REPLACE FUNCTION guard.build_downstream_key()
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN $$CASE WHEN k.sent IS NOT NULL THEN k.sent WHEN starts_with(k.scope, 'proxy/')
        THEN guard.sent_downstream_key(k.scope, k.key, k.request_path, k.request_hash)
        ELSE overlay(overlay(left(encode(sha256(
            convert_to(ARRAY[k.scope, k.key, k.request_path]::text, 'UTF8') || k.request_hash), 'hex'), 32)
            PLACING '8' FROM 13) PLACING '8' FROM 17)::uuid::text END$$;
END;
$function$;

COMMENT ON FUNCTION guard.build_downstream_key() IS
'Internal: an expression for sent_downstream_key of a key k, unless k.sent already has it.';
