-- Requests a look-up at the provider for unmatched statement lines that have no charge ID and date from a period in
-- which commits may have been lost. Such a line may belong to an order that the database lost. Without the look-up, it
-- would be ignored as another system's payment.
CREATE OR REPLACE FUNCTION payments.statement_suspect_loss(p_provider text, p_account text, p_now timestamptz)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    c_clock_skew CONSTANT interval := interval '1 minute';
    v_loss       record;
BEGIN
    FOR v_loss IN
        SELECT r.since - c_clock_skew AS begins, coalesce(r.ended_at, p_now) + c_clock_skew AS ends
          FROM payments.list_recoveries() AS r
         WHERE r.detected_at > p_now - interval '35 days'
    LOOP
        UPDATE payments.statement_lines AS l
           SET difference = 'unsettled', queried_at = p_now
         WHERE l.day BETWEEN v_loss.begins::date - 1 AND v_loss.ends::date + 1 AND l.provider = p_provider AND l.account = p_account
           AND l.at BETWEEN v_loss.begins AND v_loss.ends AND l.in_force AND NOT l.mirrored AND l.kind IN ('payment', 'refund')
           AND l.known IS NULL AND l.mark IS NULL AND l.queried_at IS NULL
           AND (l.ours OR l.number = '' OR (SELECT i.prefix = '' FROM payments.statement_imports AS i WHERE i.import_id = l.import_id));
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.statement_suspect_loss IS
'Internal: marks the lines that may belong to lost orders for a look-up.';
