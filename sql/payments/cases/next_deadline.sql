-- Returns the earliest future deadline among all open cases, such as the deadline for responding to a dispute.
CREATE OR REPLACE FUNCTION payments.next_deadline()
RETURNS timestamptz
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN (SELECT min(d.at)
              FROM payments.cases AS c, LATERAL (SELECT (c.detail ->> 'respond_by')::timestamptz) AS d (at)
             WHERE c.resolved_at IS NULL AND d.at > v_now);
END;
$function$;

COMMENT ON FUNCTION payments.next_deadline() IS
'The earliest future deadline of an open case, such as a dispute; null if there is none.';
