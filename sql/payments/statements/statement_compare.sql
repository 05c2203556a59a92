-- Compares a line with the state of its attempt. A provider may book a debit or refund when it
-- starts, and reverse it in a later line if it fails.
CREATE OR REPLACE FUNCTION payments.statement_compare(p_line payments.statement_lines, p_attempt payments.movements, p_zone text)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_sign int := CASE WHEN p_attempt.kind = 'charge' THEN 1 ELSE -1 END;
BEGIN
    IF p_line.amount * v_sign < 0 THEN
        -- The statement line p_line reverses an earlier payment or refund.
        --
        -- If the provider reported only a refunded total, our refund row has no trade_no and may combine several
        -- refunds. The statement agrees with such a row only if its later lines refund the whole reversed amount
        -- again. For example, if p_line reverses 30.00 and later lines refund only 20.00, the buyer is still owed
        -- money, so the result is refund_failed.
        IF p_attempt.kind = 'refund' AND p_attempt.status = 'succeeded' AND p_attempt.trade_no IS NULL AND p_line.amount > (
            SELECT -sum(l.amount) FROM payments.statement_lines AS l
             WHERE l.movement_id = p_attempt.movement_id AND l.account = p_attempt.account AND l.in_force AND l.amount < 0 AND l.at > p_line.at)
        THEN
            RETURN 'refund_failed';
        END IF;
        -- In three situations, a reversal is expected and does not count as a discrepancy:
        --   - The attempt has failed.
        --   - The charge is waiting for its buyer, who can pay again on the same payment page after a failed debit.
        --   - A later line books the payment or refund again.
        IF p_attempt.status = 'failed' OR p_attempt.kind = 'charge' AND p_attempt.status = 'pending' AND NOT p_attempt.debiting
            OR payments.statement_lists(p_attempt => p_attempt, p_sign => v_sign, p_except => p_line.line_id, p_since => p_line.at)
        THEN
            RETURN NULL;
        END IF;
        RETURN CASE WHEN p_attempt.kind = 'charge' THEN 'payment_reversed' ELSE 'refund_failed' END;
    END IF;
    IF p_attempt.status = 'succeeded' OR p_attempt.failure_kind = 'returned' OR p_attempt.kind = 'refund' AND p_attempt.status = 'pending'
        OR payments.statement_lists(
            p_attempt => p_attempt, p_sign => -v_sign, p_except => p_line.line_id, p_since => p_line.at - interval '1 second')
    THEN
        RETURN NULL;
    END IF;
    IF p_attempt.status = 'pending' AND p_attempt.debiting
        -- If the attempt failed on a later day than this line, the provider may have booked a reversal on that day.
        -- Wait until a statement for that day or a later one has been imported.
        OR p_attempt.status = 'failed' AND (p_attempt.updated_at AT TIME ZONE p_zone)::date > p_line.day
           AND NOT EXISTS (SELECT 1 FROM payments.statements AS t
                            WHERE t.provider = p_line.provider AND t.account = p_line.account AND NOT t.funds
                              AND t.day >= (p_attempt.updated_at AT TIME ZONE p_zone)::date)
    THEN
        RETURN 'awaited';
    END IF;
    RETURN 'unknown_' || p_line.kind;
END;
$function$;

COMMENT ON FUNCTION payments.statement_compare IS
'Internal: null if a matched payment or refund line agrees with its attempt, else awaited or a kind of case.';
