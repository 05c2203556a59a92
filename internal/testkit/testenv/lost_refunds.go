package testenv

// ShortenLostRefundWaitSQL makes refunds wait 20 seconds after a loss of commits instead of ten minutes, so that a run in
// real time can see them go out. That is still several times the longest delay of a simulated provider.
// Unlike a setting of the database, a setting of the function also reaches open connections and Citus workers.
const ShortenLostRefundWaitSQL = `ALTER FUNCTION payments.weigh_loss SET payonce.test_lost_refund_wait = '20s'`
