-- Has one row for each kind of case, with its traits. Other functions ask for a trait instead of listing kinds.
-- internal/casetext has the text of each kind, and docs/contributing.md says how to add one.
--   extra             It may be about a payment that its order did not take.
--   refundable_extra  payonce may refund that payment, because it is provably ours.
--   second            It is always about a second payment.
--   offers_refund     Its advice is to deliver the order or to refund it.
--   warning           The bank has warned of a dispute. That dispute, or the end of the warning, resolves the case.
--   ends_with_refund  review_cases resolves it once the whole payment has gone back.
--   ends_for_good     It stays resolved if that is reversed.
--   holds_charge      Its charge waits for an operator, and not for its provider.
--   unproven          Its payment may be the buyer's, so no direct debit follows it after lost commits.
--   awaits_charge     It is resolved once its payment has a charge.
--   stuck             It is resolved once its attempt moves again.
CREATE OR REPLACE FUNCTION payments.list_case_kinds(p_trait text)
RETURNS text[]
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN ARRAY(
        SELECT k.kind FROM (VALUES
            -- A second payment arrived for a paid order.
            ('second_payment', '{extra, refundable_extra, second, ends_with_refund}'),
            -- A payment has another amount than its order, and was not applied.
            ('amount_mismatch', '{holds_charge}'),
            -- A payment names an order that does not exist here.
            ('unknown_order', '{awaits_charge}'),
            -- A payment names a known order, but none of its charges.
            ('unknown_charge', '{awaits_charge}'),
            -- A payment is older than its charge, so it is probably another system's and was not applied.
            ('earlier_payment', '{holds_charge, unproven}'),
            -- An order was paid after its released stock had been sold.
            ('oversold', '{offers_refund, ends_with_refund}'),
            -- A payment arrived after its order had closed.
            ('paid_after_close', '{extra, refundable_extra, offers_refund, ends_with_refund}'),
            -- A provider has neither reported nor closed a charge for a day.
            ('charge_stuck', '{stuck}'),
            -- A provider has not reported a refund for a day.
            ('refund_stuck', '{stuck}'),
            -- The buyer did not get a refund that had been promised.
            ('refund_failed', '{ends_with_refund}'),
            -- A refund's money waits at the provider for another destination.
            ('refund_undelivered', '{}'),
            -- A refund succeeded twice, after it had been replaced, or besides a lost dispute.
            ('refunded_twice', '{}'),
            -- A payment was already refunded when it was reported.
            ('refunded_at_provider', '{ends_with_refund, ends_for_good}'),
            -- It cannot be proven that a payment is ours.
            ('unverified_payment', '{extra, unproven, ends_with_refund}'),
            -- The buyer's bank took the money back, and the merchant may contest that.
            ('dispute', '{}'),
            -- The bank suspects fraud, and a refund now can prevent a dispute.
            ('fraud_warning', '{warning, offers_refund, ends_with_refund, ends_for_good}'),
            -- The bank asks about a payment, and may dispute it without a response.
            ('bank_inquiry', '{warning, ends_with_refund, ends_for_good}'),

            -- Discrepancies with a provider's statement:
            -- The statement has a payment that the database lacks.
            ('unknown_payment', '{}'),
            -- The database has a payment that no statement lists.
            ('missing_payment', '{}'),
            -- The statement has a second payment for a paid order.
            ('paid_twice', '{second}'),
            -- The statement and the database have different amounts.
            ('other_amount', '{}'),
            -- The statement has a refund that the database lacks.
            ('unknown_refund', '{}'),
            -- The database has a refund that no statement lists.
            ('missing_refund', '{}'),
            -- The statement has a chargeback.
            ('disputed', '{}'),
            -- The statement reverses a payment that succeeded here.
            ('payment_reversed', '{}'),
            -- One file lists a transaction twice.
            ('duplicate_line', '{}'),
            -- The provider kept more than was agreed.
            ('unexpected_fee', '{}'),

            -- Discrepancies within a provider's own reports:
            -- Only the funds report has a transaction.
            ('unknown_funds', '{}'),
            -- Only the payments report has a transaction.
            ('missing_funds', '{}'),
            -- The two reports have different amounts.
            ('funds_mismatch', '{}'),
            -- The running balance jumps between two lines.
            ('balance_gap', '{}'),
            -- A day does not open with the previous closing balance.
            ('opening_gap', '{}')
        ) AS k (kind, traits)
         WHERE p_trait IS NULL OR p_trait = ANY (k.traits::text[]));
END;
$function$;

COMMENT ON FUNCTION payments.list_case_kinds(text) IS 'Internal: the kinds of case that have this trait; all of them if it is null.';
