-- Every order has a true lane, and its state includes its payment_status. This migration visits no order: payonce
-- migrate fills them in batches (fill.go).
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;
ALTER TABLE public.payonce_schema_version ADD COLUMN is_filled boolean NOT NULL DEFAULT false;
ALTER TABLE payments.orders ALTER COLUMN lane DROP DEFAULT;
ALTER TABLE payments.orders ALTER COLUMN uneventful SET DEFAULT false;
ALTER TYPE payments.order_state ADD ATTRIBUTE payment_status text;
ALTER TYPE payments.evidence ADD ATTRIBUTE final boolean;

COMMENT ON COLUMN payments.orders.lane IS
'The status and the providers of the charges, such as "closed alipay stripe", for list_orders. A processing order has
"paid" while one of its charges is due, so that its payment changes no indexed column.';
COMMENT ON COLUMN payments.orders.uneventful IS
'True: the order has had no refund, dispute, unconfirmed payment or case that affects its delivery. False proves
nothing.';
COMMENT ON TYPE payments.order_state IS
'An order as the API reads it. derive_order_state fills each attribute from the column of payments.orders with its
name.';
COMMENT ON COLUMN payments.order_state.payment_status IS
'What has become of the buyer''s money. Only get_order sets it.';
COMMENT ON COLUMN payments.evidence.final IS 'No retry can overcome this rejection of a refund.';
