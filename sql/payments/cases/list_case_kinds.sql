-- Returns the kinds of case that have a given trait. Other functions call this instead of listing kinds themselves.
-- internal/casetext has the text of each kind, and docs/contributing.md says how to add a kind. The traits are:
--   affects_account   describe_payment looks for the open case, so settle_payments must follow its changes.
--   second            The case is always about a second payment for an order that was already paid.
--   offers_refund     The advice is to refund the order, or to deliver it instead.
--   warning           The bank has warned of a dispute. The case is resolved when the dispute opens or the warning
--                     ends.
--   ends_with_refund  The case is resolved once refunds have returned the whole payment (close_refunded_cases).
--   holds_charge      The charge is waiting for an operator, and not for its provider.
--   holds_delivery    The order is not deliverable while the case is open.
--   may_owe           While the case is open, the buyer may be owed money that the account does not show.
--   unproven          The buyer may have made the payment for this order, but nothing proves it. During a recovery
--                     window, the open case can block a direct debit for the order (may_repeat_lost_debit).
--
-- The kinds that update_account_case opens need no trait for that. A debt is second_payment, paid_after_close,
-- refund_failed, refund_undelivered or refusal_blocked. A hold is order_held, refunded_at_provider or
-- unverified_payment, or an extra payment's kind with the cause "refunded". A held payment's debt or hold has the kind
-- that says why it is held: amount_mismatch, earlier_payment, unknown_order, unknown_charge or unverified_payment.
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
            ('second_payment', '{second}'),
            -- A payment's amount differs from its order's, so the payment is held. Or a bank transfer is short.
            ('amount_mismatch', '{holds_charge, may_owe}'),
            -- A payment names an order that does not exist here. If that order comes later, it lacks this account.
            ('unknown_order', '{may_owe}'),
            -- A payment names a known order, but none of its charges.
            ('unknown_charge', '{}'),
            -- The provider's payment time is earlier than the charge's creation. The payment probably belongs to
            -- another system, so it is held.
            ('earlier_payment', '{unproven}'),
            -- An order was paid after its stock had been released and sold to another buyer.
            ('oversold', '{affects_account, offers_refund, ends_with_refund, holds_delivery}'),
            -- A payment arrived after its order had closed.
            ('paid_after_close', '{offers_refund, ends_with_refund}'),
            -- After a day, a provider has still neither reported a charge's result nor closed the charge.
            ('charge_stuck', '{}'),
            -- A provider has not reported a refund's status for a day, or has kept the refund pending for a week.
            ('refund_stuck', '{}'),
            -- The buyer did not get a refund that had been promised.
            ('refund_failed', '{affects_account, ends_with_refund, may_owe}'),
            -- The shop has refused a paid order, but payonce must not refund it by itself.
            ('refusal_blocked', '{offers_refund}'),
            -- An order has money left, but payonce will neither offer it for delivery nor refund it.
            ('order_held', '{}'),
            -- A refund cannot reach the buyer, so its money waits at the provider for another destination.
            ('refund_undelivered', '{may_owe}'),
            -- The buyer may have been repaid twice. More went back than was promised or paid, or one refund
            -- succeeded twice.
            ('refunded_twice', '{}'),
            -- A payment was already refunded when it was reported.
            ('refunded_at_provider', '{affects_account, ends_with_refund, holds_delivery}'),
            -- It cannot be proven that a payment is ours.
            ('unverified_payment', '{unproven}'),
            -- An operator listed an order as paid, and its payment may be beyond the references that recovery searched.
            ('payment_not_found', '{}'),
            -- The buyer's bank took the money back, and the merchant may contest that.
            ('dispute', '{}'),
            -- The bank or the provider suspects fraud, and a refund now can prevent a dispute.
            ('fraud_warning', '{warning, offers_refund, ends_with_refund}'),
            -- The bank asks about a payment, and may dispute it if the merchant does not respond.
            ('bank_inquiry', '{warning, ends_with_refund}'),

            -- Discrepancies with a provider's statement:
            -- The statement has a payment that the database lacks.
            ('unknown_payment', '{may_owe}'),
            -- The database has a payment that no statement lists.
            ('missing_payment', '{}'),
            -- The statement has a second payment for a paid order.
            ('paid_twice', '{second, may_owe}'),
            -- The statement and the database have different amounts.
            ('other_amount', '{}'),
            -- The statement has a refund that the database lacks.
            ('unknown_refund', '{}'),
            -- The database has a refund that no statement lists.
            ('missing_refund', '{may_owe}'),
            -- The statement has a chargeback.
            ('disputed', '{may_owe}'),
            -- The statement reverses a payment that succeeded here.
            ('payment_reversed', '{affects_account, holds_delivery}'),
            -- One file lists a transaction twice.
            ('duplicate_line', '{}'),
            -- The provider kept a higher fee than was agreed.
            ('unexpected_fee', '{}'),

            -- Discrepancies within a provider's own reports:
            -- A transaction is in the funds report, but not in the payments report.
            ('unknown_funds', '{}'),
            -- A transaction is in the payments report, but not in the funds report.
            ('missing_funds', '{}'),
            -- The payments report and the funds report have different amounts.
            ('funds_mismatch', '{}'),
            -- The running balance jumps between two lines.
            ('balance_gap', '{}'),
            -- A day's opening balance differs from the previous closing balance.
            ('opening_gap', '{}')
        ) AS k (kind, traits)
         WHERE p_trait IS NULL OR p_trait = ANY (k.traits::text[]));
END;
$function$;

COMMENT ON FUNCTION payments.list_case_kinds(text) IS 'Internal: the kinds of case that have this trait; all of them if it is null.';
