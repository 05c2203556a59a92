UPDATE payments.orders AS o
   SET refunded = r.amount
  FROM (SELECT b.order_id, coalesce(sum(b.amount) FILTER (WHERE b.status = 'succeeded'), 0)::bigint AS amount
          FROM payments.refunds AS b
         GROUP BY b.order_id) AS r
 WHERE r.order_id = o.order_id AND o.refunded <> r.amount;
