-- Records in the journal that a provider did not report the result of a charge or refund request. The caller queries
-- the provider next.
CREATE OR REPLACE FUNCTION payments.journal_unanswered(p_merchant text, p_charge_id text, p_refund_id text, p_code text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    SELECT c.merchant, c.order_id, c.movement_id, CASE WHEN p_refund_id IS NULL THEN 'charge_unanswered' ELSE 'refund_unanswered' END,
           jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'code', p_code)), v_now
      FROM payments.movements AS c
     WHERE c.movement_id = p_charge_id AND c.merchant = p_merchant;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.journal_unanswered(text, text, text, text) IS
'Journals charge_unanswered, or refund_unanswered where p_refund_id is not null: the provider did not respond, or responded
p_code and no verdict. Changes nothing else. Returns false for an unknown charge.';
