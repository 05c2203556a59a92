-- The kinds of cases, in one place.
CREATE OR REPLACE FUNCTION payments.case_kinds()
RETURNS text[]
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN ARRAY[
        'second_payment',     -- another trade paid the order too: give it back
        'amount_mismatch',    -- a payment over another amount, not applied
        'unknown_order',      -- a payment for something we do not have
        'unknown_charge',
        'earlier_payment',    -- a payment older than its charge: probably another program's, not applied
        'oversold',           -- paid, but the stock was given back before
        'paid_after_close',   -- paid after the order was closed
        'charge_stuck',       -- its provider has neither reported nor closed a charge for a day
        'refund_stuck',       -- its provider has not reported a refund for a day
        'refund_failed',      -- the buyer did not get a refund that had been promised
        'refund_undelivered', -- its money waits at the provider until somebody says where to
        'refunded_twice',     -- a refund succeeded twice, after it had been replaced, or besides a lost dispute
        'refunded_at_provider', -- a payment was already refunded when it was reported
        'unverified_payment', -- it cannot be proven that a payment is ours
        'dispute',            -- the buyer's bank took the money back: object in time, or not
        'fraud_warning',      -- a dispute is likely; a refund now can spare it
        -- Discrepancies with a provider's statement:
        'unknown_payment',    -- paid there, not here
        'missing_payment',    -- paid here, in no statement
        'paid_twice',         -- another payment of an order that is paid
        'other_amount',       -- both have it, over different amounts
        'unknown_refund',     -- given back there, not here
        'missing_refund',     -- given back here, in no statement
        'disputed',           -- the buyer's bank took the money back
        'payment_reversed',   -- paid here, reversed there
        'duplicate_line',     -- one file lists a transaction twice
        'unexpected_fee',     -- the provider kept more than was agreed
        -- Discrepancies within a provider's own reports:
        'unknown_funds',      -- only the funds report has it
        'missing_funds',      -- only the payments report has it
        'funds_mismatch',     -- the two reports have different amounts
        'balance_gap',        -- the running balance jumps between two lines
        'opening_gap'         -- a day does not open with the previous closing balance
    ];
END;
$function$;

COMMENT ON FUNCTION payments.case_kinds() IS 'Internal: what payments.cases.kind may be.';
