-- No unique key: only the guard prevents duplicates.
CREATE TABLE orders (order_id text);
-- A row makes the commit of a key's INSERT or UPDATE wait for the absent standby.
CREATE TABLE standby_waits (key text, operation text);
GRANT SELECT, INSERT ON orders TO payonce_test_app;

-- A test pauses a step of an order by holding the advisory lock 'STEP ORDER'.
CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS $$
BEGIN
    PERFORM pg_advisory_xact_lock_shared(hashtext(TG_NAME || ' ' || (to_jsonb(NEW) ->> TG_ARGV[0])));
    RETURN NEW;
END $$;
CREATE TRIGGER claim BEFORE INSERT ON guard.idempotency_keys FOR EACH ROW EXECUTE FUNCTION pause('key');
CREATE TRIGGER write BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION pause('order_id');
CREATE TRIGGER store AFTER UPDATE OF completed_at ON guard.idempotency_keys FOR EACH ROW EXECUTE FUNCTION pause('key');
CREATE CONSTRAINT TRIGGER commit AFTER INSERT ON orders INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION pause('order_id');

CREATE FUNCTION reject() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE check_violation; END $$;
CREATE CONSTRAINT TRIGGER reject AFTER INSERT ON orders INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.order_id = 'invalid') EXECUTE FUNCTION reject();

CREATE FUNCTION wait_for_standby() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM public.standby_waits WHERE key = NEW.key AND operation = TG_OP;
    IF FOUND THEN
        SET LOCAL synchronous_commit = on;
    END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER wait_for_standby AFTER INSERT OR UPDATE OF completed_at ON guard.idempotency_keys
    FOR EACH ROW EXECUTE FUNCTION wait_for_standby();
