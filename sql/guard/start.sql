-- A procedure that commits can neither be SECURITY DEFINER nor set its search_path, so this one qualifies every name.
-- Its results are INOUT parameters with defaults, because CALL would need a placeholder for each OUT parameter.
CREATE OR REPLACE PROCEDURE guard.start(
    p_scope              text,
    p_idempotency_key    text,
    p_target             text,
    p_request            text,
    p_attempt            uuid,
    p_note               text DEFAULT NULL,
    p_recovers           boolean DEFAULT false,
    p_lease_seconds      double precision DEFAULT 60,
    p_ttl_seconds        double precision DEFAULT 86400,
    INOUT ticket         text DEFAULT NULL,
    INOUT downstream_key text DEFAULT NULL,
    INOUT check_first    boolean DEFAULT NULL,
    INOUT status         int DEFAULT NULL,
    INOUT headers        text DEFAULT NULL,
    INOUT body           text DEFAULT NULL
)
LANGUAGE plpgsql
SECURITY INVOKER
AS $procedure$
DECLARE
    v_started pg_catalog.record;
BEGIN
    -- This block only improves an error message. Its COMMIT always fails, but with this text only if the caller has a
    -- transaction. On a server with another language, the next COMMIT refuses that caller.
    BEGIN
        COMMIT;
    EXCEPTION
        WHEN invalid_transaction_termination THEN
            IF SQLERRM OPERATOR(pg_catalog.=) 'invalid transaction termination' THEN
                RAISE EXCEPTION 'call guard.start in autocommit mode: its claim must commit before the work begins'
                    USING ERRCODE = '2D000';
            END IF;
    END;
    -- The claim must not inherit what a calling procedure has set for its own transaction.
    -- Above READ COMMITTED, a concurrent duplicate could get 40001 instead of a response.
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    -- These assignments cost less than one SELECT INTO.
    v_started := guard.start_in_transaction(p_scope, p_idempotency_key, p_target, p_request, p_attempt, p_note,
                                            p_recovers, p_lease_seconds, p_ttl_seconds);
    ticket := v_started.ticket;
    downstream_key := v_started.downstream_key;
    check_first := v_started.check_first;
    status := v_started.status;
    headers := v_started.headers;
    body := v_started.body;
    COMMIT;
END;
$procedure$;

COMMENT ON PROCEDURE guard.start IS
'Claims the key of a request, and commits. CALL it in autocommit mode. If ticket is null, send status, headers (a JSON
object) and body: they are a replay or a refusal. Otherwise do the work, and pass ticket to finish.
p_scope identifies the caller. p_idempotency_key is the header as it arrived. p_target is the method, path and query, and
p_request is the body; a retry must repeat both. p_attempt is a new UUID for each call, so that no cache can answer it.
p_note and p_recovers are those of open_request_with_note, and so are the results downstream_key and check_first.
Raises 2D000 inside a transaction, and IK001, IK003 to IK006, IK017 and IK020 for invalid arguments.';
