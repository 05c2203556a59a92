-- The fake provider's ledger.
CREATE TABLE IF NOT EXISTS public.ticket_charges (buyer text, order_id text, quantity int, reference text);
-- The orders of the form recipe. paid is the number of tickets that were paid for.
CREATE TABLE IF NOT EXISTS public.ticket_orders (
    id serial PRIMARY KEY, buyer text, order_id text, paid int, declines int NOT NULL, UNIQUE (buyer, order_id));
-- The orders of the fetch recipe that are paid, or whose payment is running or in doubt.
CREATE TABLE IF NOT EXISTS public.ticket_reservations (buyer text, order_id text, PRIMARY KEY (buyer, order_id));
