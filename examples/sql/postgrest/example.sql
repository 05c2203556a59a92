-- Charges a user's account once, for POST /rpc/pay with an Idempotency-Key header.
--
-- PostgREST runs each request in one transaction, so the claim, the charge and the response commit together. Never call
-- a provider from here: a rollback would forget the key, but not the provider's charge.
CREATE TABLE public.account_charges (
    id      bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    user_id text   NOT NULL,
    amount  bigint NOT NULL CHECK (amount > 0)
);
ALTER TABLE public.account_charges ENABLE ROW LEVEL SECURITY;

-- The function runs as its owner. Give the API's roles no access to the guard, or they could read others' responses.
CREATE FUNCTION public.pay(amount bigint) RETURNS json
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    v_user     text := current_setting('request.jwt.claims')::json ->> 'sub';
    v_key      text := current_setting('request.headers')::json ->> 'idempotency-key';
    v_charge   public.account_charges;
    v_response record;
BEGIN
    v_response := guard.start_in_transaction(v_user, v_key, 'POST /rpc/pay', amount::text, gen_random_uuid());
    IF v_response.ticket IS NOT NULL THEN
        INSERT INTO public.account_charges (user_id, amount) VALUES (v_user, amount) RETURNING * INTO v_charge;
        v_response := guard.finish(v_response.ticket, 201, to_json(v_charge)::text);
    END IF;
    PERFORM set_config('response.status', v_response.status::text, true),
            set_config('response.headers', json_agg(json_build_object(h.key, h.value))::text, true)
       FROM json_each_text(v_response.headers::json) AS h;
    RETURN v_response.body::json;
END;
$$;
