-- A client that adds its header again for each retry sends "k", then "k, k", and then "k, k, k".
-- A client that joins two IDs, such as those of a user and an order, sends "7,7" for a request of its own.
-- Locks: none.
CREATE OR REPLACE FUNCTION guard.resolve_key(p_scope text, p_header text)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_key     text := guard.parse_key(p_header);
    v_parts   text[];
    v_bare    text[];
    v_count   int;
    v_period  int := 1;
    v_single  text;
    v_are_ids boolean;
    v_before  bigint;
    v_joined  text;
    v_fence   bigint;
    v_now     timestamptz;
BEGIN
    IF (strpos(v_key, ',') > 0 AND NOT starts_with(p_header, '"') AND p_scope <> '') IS NOT TRUE THEN
        RETURN v_key;
    END IF;
    -- The key may contain commas itself, so find the fewest parts that the header repeats.
    v_parts := string_to_array(v_key, ',');
    v_bare := ARRAY(SELECT regexp_replace(btrim(p.part), '^"(.+)"$', E'\\1') FROM unnest(v_parts) AS p (part));
    v_count := cardinality(v_parts);
    WHILE mod(v_count, v_period) > 0 OR v_bare[v_period + 1 : v_count] <> v_bare[1 : v_count - v_period] LOOP
        v_period := v_period + 1;
    END LOOP;
    IF v_period = v_count OR btrim(v_key, ', ') = '' THEN
        RETURN v_key;
    END IF;

    v_single := rtrim(array_to_string(v_parts[1 : v_period], ','));
    v_are_ids := btrim(v_key, '0123456789,') = '' AND length(v_single) < 16;
    -- A key that version 17 of the guard stored may stand for joined IDs. Such keys are recognized by their fence,
    -- which starts at the time of the first claim. Unlike created_at, it is not reset when an expired key runs again.
    IF v_are_ids THEN
        SELECT (date_part('epoch', u.upgraded_at) * 1000000)::bigint INTO v_before
          FROM guard.upgrades AS u
         WHERE u.from_version = 17;
        IF NOT FOUND THEN
            RETURN v_key;
        END IF;
    END IF;

    -- The joined copies may be stored as a key of their own. Such a key stays in use while it is stored.
    v_now := clock_timestamp();
    FOR v_copies IN REVERSE v_count / v_period .. CASE WHEN v_are_ids THEN 1 ELSE 2 END LOOP
        v_joined := rtrim(array_to_string(v_parts[1 : v_copies * v_period], ','));
        SELECT k.fence INTO v_fence
          FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = v_joined
           AND (v_joined = v_single OR k.expires_at > v_now OR k.completed_at IS NULL OR k.note IS NOT NULL);
        IF FOUND AND (NOT v_are_ids OR v_joined = v_key OR v_fence < v_before) THEN
            RETURN v_joined;
        END IF;
    END LOOP;
    RETURN CASE WHEN v_are_ids THEN v_key ELSE v_single END;
END;
$function$;

COMMENT ON FUNCTION guard.resolve_key(text, text) IS
'Returns the key to claim for an Idempotency-Key header, or null if the header is invalid. An unquoted header that joins
copies of one key with commas means that key, unless the scope has already stored the joined copies.
A header of only digits and commas, such as 7,7, is a key of its own if the repeated part has under 16 characters. It
means 7 only while the scope has a key 7 that was stored by version 17 of the guard.
start calls this function itself. Other callers need it only for a header that contains a comma.';
