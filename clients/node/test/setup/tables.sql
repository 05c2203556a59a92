-- purchases has no unique order ID, so that only the guard prevents duplicates.
CREATE TABLE purchases (id bigserial PRIMARY KEY, user_id bigint, order_id text);

-- A row here makes the commit of that key's response wait for the synchronous standby.
CREATE TABLE standby_waits (key text);
CREATE FUNCTION wait_for_standby() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM public.standby_waits WHERE key = NEW.key;
    IF FOUND THEN
        SET LOCAL synchronous_commit = on;
    END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER wait_for_standby AFTER UPDATE OF completed_at ON guard.idempotency_keys
    FOR EACH ROW EXECUTE FUNCTION wait_for_standby();
