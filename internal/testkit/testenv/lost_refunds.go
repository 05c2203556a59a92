package testenv

// ShortenLostRefundWaitSQL makes refunds wait 20 seconds after a loss of commits instead of ten minutes, so that a run in
// real time can see them go out. That is still several times the longest delay of a simulated provider.
const ShortenLostRefundWaitSQL = `DO $$
DECLARE
    v_definition text := pg_get_functiondef('payments.find_lost_refund_wait'::regproc);
BEGIN
    ASSERT strpos(v_definition, '10 minutes') > 0, 'the wait to be shortened was not found';
    EXECUTE replace(v_definition, '10 minutes', '20 seconds');
END $$`
