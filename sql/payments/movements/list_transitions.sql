-- Returns the state machine of a movement: which evidence leads from which state to which next state. Any combination
-- that is not listed changes nothing, so evidence may arrive late, twice and in any order. The state of a failed
-- movement is its failure_kind. The state of any other movement is its status.
CREATE OR REPLACE FUNCTION payments.list_transitions()
RETURNS TABLE (kinds text[], states text[], evidence text, next_state text)
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY VALUES
        ('{charge,refund}'::text[], '{processing}'::text[],                   'unknown',     'in_doubt'),
        ('{charge,refund}', '{in_doubt}',                                     'resumed',     'processing'),
        ('{charge,refund}', '{processing,in_doubt}',                          'not_applied', 'unsent'),
        ('{charge,refund}', '{unsent}',                                       'resent',      'processing'),
        ('{refund}',        '{refused}',                                      'resent',      'processing'),
        -- Some providers require an interval between two refunds of one payment. Until it has passed, a refund is
        -- queued with the status pending.
        ('{refund}',        '{processing}',                                   'queued',      'pending'),
        ('{refund}',        '{pending}',                                      'dequeued',    'processing'),
        ('{charge,refund}', '{processing,in_doubt,unsent}',                   'pending',     'pending'),
        ('{refund}',        '{refused}',                                      'pending',     'pending'),
        ('{charge,refund}', '{processing,in_doubt,pending}',                  'declined',    'refused'),
        ('{charge}',        '{processing,in_doubt,pending}',                  'closed',      'closed'),
        -- A failed attempt can still succeed, unless it failed as 'returned' (the money moved and came back).
        ('{charge,refund}', '{processing,in_doubt,pending,unsent,refused}',   'succeeded',   'succeeded'),
        ('{charge}',        '{closed}',                                       'succeeded',   'succeeded'),
        ('{charge,refund}', '{processing,in_doubt,pending,unsent,refused}',   'returned',    'returned'),
        ('{charge}',        '{closed}',                                       'returned',    'returned'),
        ('{refund}',        '{succeeded}',                                    'returned',    'returned'),
        -- The buyer's bank has sent the money back, and the provider will try again.
        ('{refund}',        '{succeeded}',                                    'reopened',    'pending'),
        -- A dispute has the state succeeded if the merchant lost it, and refused if the merchant won. The bank can
        -- change either decision later.
        ('{dispute}',       '{processing}',                                   'pending',     'pending'),
        ('{dispute}',       '{processing,pending,refused}',                   'succeeded',   'succeeded'),
        ('{dispute}',       '{processing,pending,succeeded}',                 'declined',    'refused');
END;
$function$;

COMMENT ON FUNCTION payments.list_transitions() IS
'Internal: which evidence moves which state where. decide_transition is its only reader.';
