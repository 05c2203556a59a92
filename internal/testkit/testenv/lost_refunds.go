package testenv

// After a loss of commits, refunds wait for ten minutes. ShortenLostRefundWaitSQL cuts that to 20 seconds, so that a
// test in real time can see them go out. That is still several times the longest delay of a simulated provider. The
// setting is attached to the function, because a database setting would not reach open connections or Citus workers.
const ShortenLostRefundWaitSQL = `ALTER FUNCTION payments.weigh_loss SET payonce.test_lost_refund_wait = '20s'`
