-- Returns the prefix of the charge IDs made at p_at, for use as a lower bound. After ch_, an ID begins with the
-- milliseconds since 1970, like a version 7 UUID (RFC 9562). Sorting charges by ID therefore sorts them by time.
CREATE OR REPLACE FUNCTION payments.charge_id_at(p_at timestamptz)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN CASE
        WHEN p_at < '1970-01-02' THEN 'ch_'
        WHEN p_at > '9999-01-01' THEN 'ch_~'
        ELSE 'ch_' || lpad(to_hex((extract(epoch FROM p_at) * 1000)::bigint), 12, '0') END;
END;
$function$;

COMMENT ON FUNCTION payments.charge_id_at(timestamptz) IS 'Internal: below the ids of charges from then on, and above those from before.';
