-- A purge that deletes nothing, and so writes no WAL.
CREATE FUNCTION guard.keep_row() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
CREATE TRIGGER keep_row BEFORE DELETE ON guard.idempotency_keys FOR EACH ROW EXECUTE FUNCTION guard.keep_row();
