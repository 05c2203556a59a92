UPDATE payments.refunds AS r
   SET provider = c.provider, counted = r.status
  FROM payments.charges AS c
 WHERE c.charge_id = r.charge_id AND r.counted IS DISTINCT FROM r.status;
