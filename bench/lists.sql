-- Inserts a realistic year of orders: a few large merchants and many small ones (one of them seasonal), four providers,
-- and some refunds, declines and cases. The newest orders are still being paid. $1 is the number of orders.
CREATE TEMPORARY TABLE made AS
SELECT i, h, at, 'ORD' || to_char(at, 'YYYYMMDD') || lpad(i::text, 8, '0') AS order_id,
       'ch_' || lpad(to_hex((extract(epoch FROM at) * 1000)::bigint), 12, '0') || substr(md5(i::text), 1, 20) AS charge_id,
       (ARRAY['alipay', 'wechat', 'stripe', '2c2p'])[1 + h % 4] AS provider,
       CASE WHEN h % 100 < 60 THEN 'shop' WHEN h % 100 < 85 THEN 'second' WHEN i BETWEEN $1::bigint / 5 AND $1::bigint / 4 THEN 'season'
            ELSE 'merchant ' || h % 997 END AS merchant,
       100 + h % 100000 AS amount,
       CASE WHEN i > $1::bigint * 0.999 AND h % 5 = 0 THEN 'processing' WHEN h % 1000 < 50 THEN 'closed' WHEN h % 1000 < 53 THEN 'refunded'
            WHEN h % 1000 < 55 THEN 'partially_refunded' WHEN i % 100003 = 0 THEN 'pending' ELSE 'paid' END AS status
  FROM (SELECT i, abs(hashint8(i)::bigint) AS h, now() - interval '365 days' * (($1::bigint - i) / $1::float8) AS at
          FROM generate_series(1, $1::bigint) AS i) AS s;

INSERT INTO payments.orders (order_id, merchant, amount, currency, status, paid_charge_id, open_charge_id, refunded, fast_path, expires_at,
                             created_at, updated_at)
SELECT order_id, merchant, amount, 'CNY', status, CASE WHEN status IN ('paid', 'refunded', 'partially_refunded') THEN charge_id END,
       CASE status WHEN 'processing' THEN charge_id END, CASE status WHEN 'refunded' THEN amount WHEN 'partially_refunded' THEN 50 ELSE 0 END,
       status IN ('paid', 'processing'), at + interval '1 day', at, at
  FROM made ORDER BY i;

INSERT INTO payments.movements (movement_id, order_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, trade_no,
                                failure_kind, failure_code, due_at, sent_at, created_at, updated_at)
SELECT charge_id, order_id, merchant, md5('key' || i), i, provider, order_id, amount, 'CNY',
       CASE status WHEN 'processing' THEN (ARRAY['pending', 'in_doubt'])[1 + h % 2] WHEN 'closed' THEN 'failed' WHEN 'pending' THEN 'failed'
                   ELSE 'succeeded' END,
       CASE provider WHEN 'stripe' THEN 'pi_' || md5('trade' || i) ELSE to_char(at, 'YYYYMMDD') || lpad(i::text, 20, '0') END,
       CASE status WHEN 'closed' THEN 'closed' WHEN 'pending' THEN 'refused' END, CASE status WHEN 'pending' THEN 'card_declined' END,
       CASE status WHEN 'processing' THEN at + interval '1 minute' END, NULL, at, at
  FROM made ORDER BY i;

INSERT INTO payments.movements (movement_id, kind, of_id, order_id, merchant, idempotency_key, fence, provider, number, amount, currency,
                                status, trade_no, failure_kind, sent_at, created_at, updated_at)
SELECT 'rf_' || substr(charge_id, 4), 'refund', charge_id, order_id, merchant, md5('refund' || i), 0, provider, 'rf_' || substr(charge_id, 4),
       CASE status WHEN 'refunded' THEN amount ELSE 50 END, 'CNY', CASE WHEN i % 500 = 0 THEN 'failed' ELSE 'succeeded' END, 're_' || i,
       CASE WHEN i % 500 = 0 THEN 'refused' END, NULL, at + interval '3 days', at + interval '3 days'
  FROM made WHERE status IN ('refunded', 'partially_refunded') ORDER BY i;

INSERT INTO payments.cases (merchant, kind, order_id, charge_id, detail, opened_at, resolved_at)
SELECT merchant, (ARRAY['second_payment', 'dispute', 'amount_mismatch'])[1 + i % 3], order_id, charge_id,
       jsonb_build_object('amount', amount, 'currency', 'CNY')
       || CASE WHEN i % 3 = 1 THEN jsonb_build_object('respond_by', at + interval '20 days') ELSE '{}' END,
       at, CASE WHEN i < $1::bigint * 0.999 THEN at + interval '1 day' END
  FROM made WHERE i % 100 = 7 ORDER BY i;
