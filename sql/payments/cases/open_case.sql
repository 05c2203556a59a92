-- Opens a case for review, once per event. It also writes a journal entry and a merchant webhook.
-- After a kind with the trait affects_account, the caller calls settle_payments.
CREATE OR REPLACE FUNCTION payments.open_case(
    p_merchant  text,
    p_kind      text,
    p_order_id  text,
    p_charge_id text,
    p_event_key text,
    p_detail    jsonb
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
    INSERT INTO payments.cases (merchant, kind, order_id, charge_id, event_key, detail, opened_at)
    VALUES (p_merchant, p_kind, p_order_id, p_charge_id, coalesce(p_event_key, ''), p_detail, v_now)
    ON CONFLICT (kind, order_id, event_key, merchant) DO NOTHING;
    IF FOUND THEN
        INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
        VALUES (p_merchant, p_order_id, p_charge_id, 'case_' || p_kind, p_detail, v_now);
        PERFORM payments.emit_event(
            p_merchant => p_merchant, p_order_id => p_order_id, p_kind => 'case_opened',
            p_reference => payments.case_message(p_kind => p_kind, p_order_id => p_order_id, p_event_key => coalesce(p_event_key, '')));
        IF p_kind = ANY (payments.list_case_kinds(p_trait => 'affects_account')) THEN
            UPDATE payments.orders AS o SET uneventful = false
             WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.uneventful;
        END IF;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.open_case(text, text, text, text, text, jsonb) IS
'Internal: opens a case for review and emits its merchant webhook, once per kind, order and event. For an unknown order,
p_merchant is the provider account.';
