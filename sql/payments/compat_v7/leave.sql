-- finish_attempt without a response, as servers of schema version 7 call it. Their "not found"
-- after an error code (p_answered) proves nothing, so the attempt stays in doubt.
CREATE OR REPLACE FUNCTION payments.leave(
    p_scope       text,
    p_key         text,
    p_fence       bigint,
    p_order_id    text,
    p_movement_id text,
    p_how         text,
    p_code        text,
    p_message     text,
    p_answered    boolean DEFAULT false
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_unsent  boolean := p_how = 'unsent' AND NOT p_answered;
    v_outcome text;
BEGIN
    v_outcome := (payments.finish_attempt(
        p_merchant => p_scope, p_key => p_key, p_fence => p_fence, p_order_id => p_order_id, p_movement_id => p_movement_id,
        p_evidence => jsonb_build_object('result', CASE WHEN v_unsent THEN 'not_applied' ELSE 'unknown' END, 'in_flight', NOT v_unsent,
                                         'code', p_code, 'message', p_message))).outcome;
    IF v_outcome = 'superseded' THEN
        PERFORM guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    END IF;
    RETURN v_outcome = CASE WHEN p_how = 'unsent' THEN 'released' ELSE 'left_in_doubt' END;
END;
$function$;

COMMENT ON FUNCTION payments.leave(text, text, bigint, text, text, text, text, text, boolean) IS
'Of schema version 7, for its servers during an upgrade.';
