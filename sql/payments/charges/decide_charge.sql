-- Decides whether an existing order takes a new charge. charge_known_order reads the inputs and carries out the result.
-- This function reads and writes no table, so its test is a list of inputs and expected results.
--
-- The rules below use these terms:
--   open charge  The charge that the buyer is currently asked to pay (the order's open_charge_id).
--   checked      The caller has just queried the charge, or tried to close it, at the provider. p_checked lists such
--                charges.
--   repeat       A request with the same provider, method and parameters as the open charge, while that charge is
--                pending. A request is not a repeat if it asks to replace the charge, or if the charge's link is about
--                to expire (leaves_time_to_pay).
--
-- The first rule that applies decides:
--   1. The order cannot take this request. If money has moved or may still move, the outcome must say so. Otherwise
--      the client might create a new order and charge the buyer again.
--      - A paid order gives order_paid.
--      - A cancelled or expired order gives charge_in_progress until all of its charges have ended, and then
--        order_closed.
--      - An order with another amount or currency gives charge_in_progress while money is on its way, and otherwise
--        order_mismatch.
--   2. The request is a repeat, or one of the order's charges is debiting the buyer.
--      - If the caller has checked no charge, and the repeated or debiting charge was not queried in the last three
--        seconds, the outcome is query_first.
--      - If no query is needed, a repeat gets charge_open, and any other request goes on to rule 3.
--   3. The outcome is charge_in_progress in each of these situations:
--      - An existing charge may be moving money (blocks_order).
--      - The first call to the provider for the open charge is still running. If this request is for another provider,
--        it is refused only during the first five seconds of that call.
--      - The open charge is a direct debit, and is still pending after a check.
--      - The caller has checked other charges, but not the pending open charge.
--      - The request is off-session, and the buyer may be paying the pending charge: the payment is submitted, or
--        the charge is less than an hour old and still payable. A background job must not end the buyer's own payment.
--   4. The open charge is pending, and the caller has not checked any charge. The outcome is close_first.
--   5. The request is a direct debit, and the order has a pending charge at a provider whose payment pages can start a
--      bank debit. The outcome is close_first, or charge_in_progress if the caller has already failed to close that
--      charge.
--   6. The request is a direct debit that could repeat one whose record was lost (may_repeat_lost_debit). The outcome
--      is charge_in_progress.
--   7. Otherwise the outcome is claimed, even if an earlier payment page could not be closed.
CREATE OR REPLACE FUNCTION payments.decide_charge(
    p_order       payments.orders,
    p_request     payments.movements,
    p_current     payments.movements,
    p_page        payments.movements,
    p_may_repeat  boolean,
    p_checked     text[],
    p_replaces    text,
    p_now         timestamptz,
    p_off_session boolean DEFAULT false,
    OUT outcome   text,
    OUT charge    payments.movements
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
-- @plpgsql_check_options: extra_warnings = off
DECLARE
    c_query_gap CONSTANT interval := interval '3 seconds';
    c_patience  CONSTANT interval := interval '5 seconds';
    c_visit     CONSTANT interval := interval '1 hour';
    v_is_over   boolean := p_order.status = 'closed' OR p_order.cancelled_at IS NOT NULL OR p_order.expires_at <= p_now;
    v_differs   boolean := p_order.amount <> p_request.amount OR p_order.currency <> p_request.currency;
    v_same      boolean := p_current.status = 'pending' AND p_current.movement_id = p_order.open_charge_id
        AND p_current.movement_id IS DISTINCT FROM p_replaces
        AND payments.leaves_time_to_pay(p_charge => p_current, p_order => p_order, p_request => p_request, p_now => p_now)
        AND (p_current.provider, p_current.method, p_current.parameter_hash) = (p_request.provider, p_request.method, p_request.parameter_hash);
BEGIN
    charge := p_current;
    IF p_order.paid_charge_id IS NOT NULL THEN
        outcome := 'order_paid';
    ELSIF v_is_over AND p_current.status IN ('processing', 'pending', 'in_doubt')
        OR v_differs AND (payments.blocks_order(p_charge => p_current) OR p_current.submitted)
    THEN
        outcome := 'charge_in_progress';
    ELSIF v_is_over THEN
        outcome := 'order_closed';
        charge := NULL;
    ELSIF v_differs THEN
        outcome := 'order_mismatch';
        charge := NULL;
    ELSIF (v_same OR p_current.debiting) AND p_checked IS NULL AND coalesce(p_current.queried_at < p_now - c_query_gap, true) THEN
        outcome := 'query_first';
    ELSIF v_same THEN
        outcome := 'charge_open';
    ELSIF payments.blocks_order(p_charge => p_current)
        -- The first call to the provider for the open charge is still running. Refuse a request for the same provider.
        -- Refuse a request for another provider only until that call has run for c_patience.
        OR p_current.status = 'processing' AND p_current.earlier_sent_at IS NULL
           AND (p_current.provider = p_request.provider OR p_current.sent_at > p_now - c_patience)
        -- The caller has queried or tried to close the charges in p_checked, and the open charge is pending. Refuse
        -- this request in two situations:
        --   - The open charge is not in p_checked, for example because another request has opened it since.
        --   - The open charge is a direct debit, such as a card payment that awaits authentication. It can take the
        --     money until the provider confirms that it is closed.
        OR p_current.status = 'pending' AND p_checked IS NOT NULL AND (p_current.direct OR p_current.movement_id <> ALL (p_checked))
        OR p_off_session AND p_current.status = 'pending'
           AND (p_current.submitted OR least(p_current.created_at + c_visit, p_current.payable_until) > p_now)
    THEN
        outcome := 'charge_in_progress';
    ELSIF p_current.status = 'pending' AND p_checked IS NULL THEN
        outcome := 'close_first';
    ELSIF p_page.movement_id IS NOT NULL THEN
        -- This request is a charge by card or payment code, and the order has an earlier charge (p_page) that is still
        -- pending. On p_page's payment page, the buyer may have started a debit from a bank account, and the webhook
        -- about it may be lost. So refuse the new charge until the provider confirms that the page is closed.
        outcome := CASE WHEN p_page.movement_id = ANY (p_checked) THEN 'charge_in_progress' ELSE 'close_first' END;
        charge := p_page;
    ELSE
        outcome := CASE WHEN p_may_repeat THEN 'charge_in_progress' ELSE 'claimed' END;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.decide_charge(payments.orders, payments.movements, payments.movements, payments.movements, boolean, text[], text, timestamptz,
                                           boolean) IS
'Internal: the outcome of start_charge for p_request, and the charge that it concerns. p_current: the charge that paid the order, blocks it
or is open; for a cancelled or expired order, any that has not ended. For a direct debit only, p_page is the oldest pending page that can
start a bank debit, and p_may_repeat is the result of may_repeat_lost_debit. p_checked, p_replaces and p_off_session are as in start_charge.';
