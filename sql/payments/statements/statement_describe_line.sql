-- Converts a statement line to a provider's report.
CREATE OR REPLACE FUNCTION payments.statement_describe_line(p_line payments.statement_lines)
RETURNS payments.evidence
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_evidence payments.evidence;
BEGIN
    v_evidence.source := 'statement';
    v_evidence.provider := p_line.provider;
    v_evidence.account := p_line.account;
    v_evidence.kind := CASE WHEN p_line.kind = 'refund' THEN 'refund' ELSE 'charge' END;
    v_evidence.number := nullif(p_line.number, '');
    v_evidence.trade_no := nullif(p_line.trade_no, '');
    v_evidence.mark := nullif(p_line.mark, '');
    IF p_line.kind = 'payment' THEN
        v_evidence.amount := abs(p_line.amount);
        v_evidence.currency := p_line.currency;
        v_evidence.paid_at := p_line.at;
    ELSIF p_line.kind = 'refund' THEN
        v_evidence.refund_number := nullif(p_line.refund_no, '');
        v_evidence.refund_trade_no := p_line.refund_trade_no;
        v_evidence.refund_amount := abs(p_line.amount);
    ELSE
        v_evidence.dispute_amount := abs(p_line.amount);
    END IF;
    RETURN v_evidence;
END;
$function$;

COMMENT ON FUNCTION payments.statement_describe_line(payments.statement_lines) IS
'Internal: a payment, refund or dispute line as evidence.';
