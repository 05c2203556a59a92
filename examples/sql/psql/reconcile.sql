-- Settles one unfinished request of the examples, and prints the outcome. Run it until it prints nothing.
-- GET /charges?order=ID&key=KEY at the provider must return {"charges": [{"id": ..., "status": "paid"}, ...]}.
\set ON_ERROR_STOP on
SELECT d.*, d.note::jsonb ->> 'order_id' AS order FROM (SELECT) AS one LEFT JOIN guard.next_doubt() AS d ON true \gset
\if :{?ticket}
\else
    \quit
\endif

-- Ask outside any transaction. After an error or a pending payment, stop: the key is handed out again later.
\set found `curl -sSG -m 30 --data-urlencode order=:'order' -d key=:'downstream_key' "$PROVIDER/charges"`
SELECT charges -> 0 AS charge, (charges = '[]' OR charges -> 0 ->> 'status' = 'paid') IS NOT TRUE AS is_unknown
  FROM jsonb_extract_path(:'found', 'charges') AS charges \gset
\if :is_unknown
    \echo unknown
    \quit
\endif

BEGIN;
SELECT status <> 0 AS has_response FROM guard.lock_doubt(:'scope', :'key', :'ticket') \gset
\if :{?charge}
    \if :has_response
        -- The buyer may have seen a decline, so a charge without an order is refunded.
        INSERT INTO refunds
        SELECT :'charge'::jsonb ->> 'id' EXCEPT SELECT charge ->> 'id' FROM orders WHERE order_id = :'order'
        ON CONFLICT DO NOTHING;
    \else
        INSERT INTO orders VALUES (:'order', :'charge');
    \endif
    SELECT 'paid' AS verdict, 201 AS status, :'charge' AS body \gset
\else
    SELECT 'unpaid' AS verdict, 402 AS status, '{"code": "not_charged"}' AS body \gset
\endif
SELECT outcome, outcome = 'settled' AS is_settled
  FROM guard.settle_doubt(:'scope', :'key', :'ticket', :'verdict', :status, '{"Content-Type": "application/json"}',
                          convert_to(:'body', 'UTF8')) \gset
\if :is_settled
    COMMIT;
\else
    ROLLBACK;
\endif
\echo :outcome
