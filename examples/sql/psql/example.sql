-- Charges an order once, with psql and curl. See ../README.md.
\set ON_ERROR_STOP on
\getenv key KEY
\getenv order ORDER

CALL guard.start('user-17', :'key', 'POST /charges', :'order', gen_random_uuid(),
                 p_note => json_build_object('order_id', :'order')::text) \gset
\if :{?ticket}
    \set path /charges?key= :downstream_key
    \set charge `curl -fsSG -X POST -m "${TIMEOUT:-30}" --data-urlencode order=:'order' "$PROVIDER":'path'`
    BEGIN;
    SELECT * FROM guard.finish(:'ticket', 201, :'charge') \gset
    INSERT INTO orders VALUES (:'order', :'charge'); -- If curl failed, this is not JSON, and the script stops.
    COMMIT;
\endif
\echo :status :body
