-- Reports whether payonce would notice if a database crash lost an operator's commit (is_witnessed). Each payonce
-- server regularly commits a check-in, and after a crash looks only for its own commits. A crash loses the newest
-- commits first. So once a check-in follows the operator's commit, losing that commit also loses the check-in, which
-- the server notices.
--
-- With fsync = off, a server cannot prove that a crash lost nothing (can_prove is
-- false). If no server can prove it, every crash opens a recovery window. No loss can then go unnoticed, so
-- is_witnessed is true without waiting for a check-in.
CREATE OR REPLACE FUNCTION payments.check_witness(p_since timestamptz, OUT since timestamptz, OUT is_witnessed boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    since := coalesce(p_since, clock_timestamp());
    SELECT bool_or(s.can_prove) IS NOT TRUE OR max(s.beat_at) > since INTO is_witnessed FROM payments.servers AS s WHERE s.server_id > '';
END;
$function$;

COMMENT ON FUNCTION payments.check_witness(timestamptz) IS
'Internal: whether a crash that lost a commit from before p_since would open a recovery window. It would if a server has checked in
since then, or if no server can prove a crash harmless. Pass null the first time, which means now, and then the result''s since.';
