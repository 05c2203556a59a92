-- The guard reports success, but its row is gone.
CREATE FUNCTION public.lose_key() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM guard.idempotency_keys WHERE scope = NEW.scope AND key = NEW.key;
    RETURN NULL;
END $$;
CREATE TRIGGER lose_key AFTER UPDATE ON guard.idempotency_keys
    FOR EACH ROW WHEN (NEW.completed_at IS NOT NULL) EXECUTE FUNCTION public.lose_key();
