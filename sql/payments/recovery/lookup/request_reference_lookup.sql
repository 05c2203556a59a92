-- Queues a provider query for a statement line that matches no attempt. A lost payment or refund is restored from the
-- provider's response to that query, and not from the line alone.
CREATE OR REPLACE FUNCTION payments.request_reference_lookup(
    p_account       text,
    p_provider      text,
    p_number        text,
    p_trade_no      text,
    p_refund_number text DEFAULT NULL,
    p_refund_amount bigint DEFAULT NULL
)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF octet_length(concat(p_number, p_trade_no, p_refund_number)) BETWEEN 1 AND 512 THEN
        INSERT INTO payments.reference_lookups (account, provider, number, trade_no, refund_number, refund_amount, due_at)
        VALUES (p_account, p_provider, coalesce(p_number, ''), coalesce(p_trade_no, ''), coalesce(p_refund_number, ''), abs(p_refund_amount), v_now)
        ON CONFLICT DO NOTHING;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.request_reference_lookup(text, text, text, text, text, bigint) IS
'Internal: has the reconciler ask the provider, once, about a payment or refund that has no attempt.';
