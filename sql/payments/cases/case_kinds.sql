-- Lists every kind of case. docs/reference/cases.md has the advice for each.
CREATE OR REPLACE FUNCTION payments.case_kinds()
RETURNS text[]
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN ARRAY[
        'second_payment',     -- a second payment arrived for a paid order
        'amount_mismatch',    -- a payment has another amount than its order, and was not applied
        'unknown_order',      -- a payment names an order that does not exist here
        'unknown_charge',     -- a payment names a known order, but none of its charges
        'earlier_payment',    -- a payment is older than its charge, so it is probably another system's and was not applied
        'oversold',           -- an order was paid after its released stock had been sold
        'paid_after_close',   -- a payment arrived after its order had closed
        'charge_stuck',       -- a provider has neither reported nor closed a charge for a day
        'refund_stuck',       -- a provider has not reported a refund for a day
        'refund_failed',      -- the buyer did not get a refund that had been promised
        'refund_undelivered', -- a refund's money waits at the provider for another destination
        'refunded_twice',     -- a refund succeeded twice, after it had been replaced, or besides a lost dispute
        'refunded_at_provider', -- a payment was already refunded when it was reported
        'unverified_payment', -- it cannot be proven that a payment is ours
        'dispute',            -- the buyer's bank took the money back, and the merchant may contest that
        'fraud_warning',      -- the bank suspects fraud, and a refund now can prevent a dispute
        -- Discrepancies with a provider's statement:
        'unknown_payment',    -- the statement has a payment that the database lacks
        'missing_payment',    -- the database has a payment that no statement lists
        'paid_twice',         -- the statement has a second payment for a paid order
        'other_amount',       -- the statement and the database have different amounts
        'unknown_refund',     -- the statement has a refund that the database lacks
        'missing_refund',     -- the database has a refund that no statement lists
        'disputed',           -- the statement has a chargeback
        'payment_reversed',   -- the statement reverses a payment that succeeded here
        'duplicate_line',     -- one file lists a transaction twice
        'unexpected_fee',     -- the provider kept more than was agreed
        -- Discrepancies within a provider's own reports:
        'unknown_funds',      -- only the funds report has a transaction
        'missing_funds',      -- only the payments report has a transaction
        'funds_mismatch',     -- the two reports have different amounts
        'balance_gap',        -- the running balance jumps between two lines
        'opening_gap'         -- a day does not open with the previous closing balance
    ];
END;
$function$;

COMMENT ON FUNCTION payments.case_kinds() IS 'Internal: what payments.cases.kind may be.';
