-- Reports whether the loss of an operator's commit would be noticed. After a crash, each payonce server checks only
-- its own commits, so nobody checks the operator's. But PostgreSQL can lose only its most recent commits. Once a
-- server has checked in after the operator's commit, a crash that loses the commit also loses that check-in, and the
-- server notices.
--
-- A server whose commits are not durable, as with synchronous_commit = off, cannot prove that a crash lost nothing
-- (can_prove is false). If no server can prove that, every crash opens a recovery window. A loss is then always
-- noticed, so is_witnessed is true without a check-in.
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
