-- Decides what is owed of a payment. It reads no table.
--
--   owed = promised - returned - written off - what is on its way to the buyer
--
--   promised     What the shop has decided to return (p_stored.promised, see promise_return), or all of the payment if
--                p_owes_all.
--   returned     The refunds, the repayments and the lost disputes.
--   written off  What staff have written off, less the part that returned money has replaced since.
--   on its way   The unfinished refunds and the open disputes. Two kinds of refund are still owed: one that cannot
--                reach the buyer (stranded), and an automatic one that the provider has yet to accept (awaited).
--
-- Under a hold, a person must look first, so the amount is unknown and owed is 0.
CREATE OR REPLACE FUNCTION payments.decide_debt(
    p_sums     payments.payment_sums,
    p_stored   payments.returns,
    p_is_own   boolean,
    p_owes_all boolean
)
RETURNS payments.payment_account
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_account  payments.payment_account := jsonb_populate_record(NULL::payments.payment_account, to_jsonb(p_sums));
    v_standing bigint := coalesce(p_stored.written_off - p_stored.replaced, 0);
    v_unpaid   bigint;
BEGIN
    v_account.promised := CASE WHEN p_owes_all THEN p_sums.paid ELSE coalesce(p_stored.promised, 0) END;
    v_account.written_off := coalesce(p_stored.written_off, 0);
    v_account.replaced := coalesce(p_stored.replaced, 0);
    v_account.returned := p_sums.refunded + p_sums.lost + p_sums.overflow;
    -- A refund that cannot reach the buyer counts only until staff repay the buyer or write it off.
    v_account.stranded := least(p_sums.waiting, greatest(v_account.promised - p_sums.refunded - v_standing, 0));

    v_account.hold := p_stored.hold;
    -- Less than a tenth after a lost dispute is often only the bank's adjustment for an exchange rate.
    IF p_stored.hold IS NULL AND p_stored.released IS NOT TRUE AND p_is_own AND v_account.promised < p_sums.paid
        AND p_sums.lost + p_sums.overflow > 0
        AND (p_sums.paid - v_account.returned - p_sums.underway) * 10.0 < p_sums.paid
    THEN
        v_account.hold := 'returned';
    END IF;

    v_unpaid := v_account.promised - v_account.returned - v_standing;
    v_account.unsent := v_unpaid - p_sums.underway - v_account.stranded - p_sums.contested;
    v_account.owed := CASE WHEN v_account.hold IS NOT NULL THEN 0::bigint
                           ELSE greatest(v_account.unsent + v_account.stranded + p_sums.awaited, 0) END;

    v_account.remainder := greatest(
        p_sums.paid - v_account.returned - p_sums.underway - v_account.stranded - p_sums.contested, 0);
    v_account.at_stake := greatest(0, CASE WHEN v_account.hold IS NULL
        THEN v_unpaid - p_sums.underway + p_sums.running ELSE v_account.remainder - v_standing END);
    -- A write-off may stand for a transfer that nobody recorded, so it counts here even once it is replaced.
    v_account.refundable := CASE WHEN p_sums.lost + p_sums.contested > 0 THEN 0::bigint ELSE greatest(
        least(v_account.remainder - v_account.written_off, p_sums.paid - p_sums.at_provider), 0) END;

    -- The buyer has more than was paid, or more than was promised. A provisional refund has a case of its own, and a
    -- hold's write-off may stand for money that had gone back.
    v_account.excess := greatest(
        p_sums.refunded + p_sums.lost - p_sums.paid - CASE WHEN p_sums.lost > 0 THEN p_sums.exchange ELSE 0 END,
        p_sums.refunded - p_sums.unrecorded - v_account.promised
            + CASE WHEN v_account.hold IS NULL THEN least(v_standing, v_account.promised) ELSE 0 END,
        0);
    RETURN v_account;
END;
$function$;

COMMENT ON FUNCTION payments.decide_debt(payments.payment_sums, payments.returns, boolean, boolean) IS
'Internal: the amounts and the hold of an account. p_is_own: the payment has paid its order. p_owes_all: it is an extra
payment, a held one of our buyer, or that of a refused order.';
