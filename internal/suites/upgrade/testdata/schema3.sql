--
-- PostgreSQL database dump
--


-- Dumped from database version 15.20 (Debian 15.20-0+deb12u1)
-- Dumped by pg_dump version 15.20 (Debian 15.20-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: guard; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA guard;


--
-- Name: SCHEMA guard; Type: COMMENT; Schema: -; Owner: -
--

COMMENT ON SCHEMA guard IS 'Idempotency keys: claim, complete and replay, each in one round trip. Start with \df+ guard.*';


--
-- Name: payments; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA payments;


--
-- Name: SCHEMA payments; Type: COMMENT; Schema: -; Owner: -
--

COMMENT ON SCHEMA payments IS 'Orders, charges and their journal. Start with \df+ payments.*';


--
-- Name: result; Type: TYPE; Schema: guard; Owner: -
--

CREATE TYPE guard.result AS (
	outcome text,
	fence bigint,
	recovered boolean,
	response_status integer,
	response_headers jsonb,
	response_body bytea,
	retry_after_ms integer
);


--
-- Name: TYPE result; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON TYPE guard.result IS 'What claim and complete answer: always one row.';


--
-- Name: COLUMN result.outcome; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.result.outcome IS 'claim: claimed, replay, conflict or mismatch. complete: completed, replay, conflict or gone.';


--
-- Name: COLUMN result.fence; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.result.fence IS 'The claim''s number, to be handed to complete, release, extend and abandon; null unless claimed or completed.';


--
-- Name: COLUMN result.recovered; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.result.recovered IS 'True when an earlier claim of this key was never completed: its work is in doubt, ask before doing it again.';


--
-- Name: COLUMN result.response_status; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.result.response_status IS 'Stored HTTP status, with outcome replay or completed.';


--
-- Name: COLUMN result.response_headers; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.result.response_headers IS 'Stored headers, with outcome replay or completed.';


--
-- Name: COLUMN result.response_body; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.result.response_body IS 'Stored body, with outcome replay or completed.';


--
-- Name: COLUMN result.retry_after_ms; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.result.retry_after_ms IS 'With outcome conflict: milliseconds to wait before asking again, 1 to 1000.';


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: charges; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.charges (
    charge_id text NOT NULL COLLATE pg_catalog."C",
    order_id text NOT NULL COLLATE pg_catalog."C",
    merchant text NOT NULL,
    idempotency_key text NOT NULL,
    fence bigint NOT NULL,
    provider text NOT NULL,
    method text NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    attempt integer NOT NULL,
    status text NOT NULL,
    trade_no text,
    next_action jsonb DEFAULT '{}'::jsonb NOT NULL,
    failure_kind text,
    failure_code text,
    failure_message text,
    due_at timestamp with time zone,
    unanswered_at timestamp with time zone,
    inquiries integer DEFAULT 0 NOT NULL,
    created_at timestamp with time zone NOT NULL,
    updated_at timestamp with time zone NOT NULL
)
WITH (fillfactor='70');


--
-- Name: TABLE charges; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.charges IS 'One row per attempt to charge an order at a provider.';


--
-- Name: COLUMN charges.charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.charge_id IS 'Our number of the charge.';


--
-- Name: COLUMN charges.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.order_id IS 'The order that is charged.';


--
-- Name: COLUMN charges.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.merchant IS 'Whose charge it is; with idempotency_key the name of its key.';


--
-- Name: COLUMN charges.idempotency_key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.idempotency_key IS 'The key that started the charge, and the only one that may take it over.';


--
-- Name: COLUMN charges.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.fence IS 'The fence of its key''s last claim for it; 0 where there was none.';


--
-- Name: COLUMN charges.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.provider IS 'alipay, wechat, stripe or 2c2p.';


--
-- Name: COLUMN charges.method; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.method IS 'The provider''s way of paying; empty for its default.';


--
-- Name: COLUMN charges.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.amount IS 'Amount in minor units of the currency.';


--
-- Name: COLUMN charges.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.currency IS 'ISO 4217 code.';


--
-- Name: COLUMN charges.attempt; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.attempt IS 'Counts from 1 at each provider; grows only after that provider refused the order''s last attempt for good.';


--
-- Name: COLUMN charges.status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.status IS 'processing (a holder is at work), pending (the buyer has still to pay), succeeded, failed, or in_doubt.';


--
-- Name: COLUMN charges.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.trade_no IS 'The provider''s number of the trade.';


--
-- Name: COLUMN charges.next_action; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.next_action IS 'What the client needs to go on, such as code_url or client_secret.';


--
-- Name: COLUMN charges.failure_kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.failure_kind IS 'refused: the provider refused for good; unsent: the money surely did not move and a new attempt is free.';


--
-- Name: COLUMN charges.failure_code; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.failure_code IS 'The provider''s code.';


--
-- Name: COLUMN charges.failure_message; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.failure_message IS 'The provider''s explanation.';


--
-- Name: COLUMN charges.due_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.due_at IS 'When the reconciler looks at it next: after the lease of its holder, and then with growing waits; null when nothing is left to do.';


--
-- Name: COLUMN charges.unanswered_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.unanswered_at IS 'When the provider was last asked to move the money, as long as it has not answered that; until long after, it may move still.';


--
-- Name: COLUMN charges.inquiries; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.inquiries IS 'How often the reconciler has looked.';


--
-- Name: COLUMN charges.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.created_at IS 'When the attempt began.';


--
-- Name: COLUMN charges.updated_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.updated_at IS 'When its status last changed.';


--
-- Name: charge_result; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.charge_result AS (
	outcome text,
	fence bigint,
	recovered boolean,
	response_status integer,
	response_headers jsonb,
	response_body bytea,
	retry_after_ms integer,
	quiet boolean,
	open_trade_no text,
	charge payments.charges
);


--
-- Name: TYPE charge_result; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.charge_result IS 'What begin_charge and finish_charge answer: guard.result with more outcomes and the charge.';


--
-- Name: COLUMN charge_result.outcome; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.outcome IS 'What happened; the functions'' comments list the outcomes.';


--
-- Name: COLUMN charge_result.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.fence IS 'As in guard.result.';


--
-- Name: COLUMN charge_result.recovered; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.recovered IS 'As in guard.result; also true when the work itself is in doubt, whatever the key says.';


--
-- Name: COLUMN charge_result.response_status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.response_status IS 'As in guard.result.';


--
-- Name: COLUMN charge_result.response_headers; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.response_headers IS 'As in guard.result.';


--
-- Name: COLUMN charge_result.response_body; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.response_body IS 'As in guard.result.';


--
-- Name: COLUMN charge_result.retry_after_ms; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.retry_after_ms IS 'As in guard.result.';


--
-- Name: COLUMN charge_result.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.quiet IS 'True: no earlier request to move this money can still be on its way, so that the provider''s "no such trade" counts.';


--
-- Name: COLUMN charge_result.open_trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.open_trade_no IS 'The provider''s number of the trade under which the order waits for its buyer there already, where there is one.';


--
-- Name: COLUMN charge_result.charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.charge IS 'The charge, where there is one.';


--
-- Name: due_charge; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.due_charge AS (
	merchant text,
	key text,
	fence bigint,
	quiet boolean,
	closes boolean,
	charge payments.charges
);


--
-- Name: TYPE due_charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.due_charge IS 'A charge that a reconciler has taken.';


--
-- Name: COLUMN due_charge.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.merchant IS 'Whose charge it is: the scope of the key.';


--
-- Name: COLUMN due_charge.key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.key IS 'The key that started it.';


--
-- Name: COLUMN due_charge.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.fence IS 'The fence of the key, which was taken over too; null where the charge has none to complete.';


--
-- Name: COLUMN due_charge.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.quiet IS 'True: no earlier request to move this money can still be on its way, so that the provider''s "no such trade" counts.';


--
-- Name: COLUMN due_charge.closes; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.closes IS 'True: its buyer had the time to pay, or has paid otherwise; close the trade at the provider instead of only asking about it.';


--
-- Name: COLUMN due_charge.charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.charge IS 'The charge; null when nothing is due.';


--
-- Name: refund_view; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.refund_view AS (
	refund_id text,
	order_id text,
	charge_id text,
	provider text,
	amount bigint,
	currency text,
	status text,
	trade_no text,
	failure_code text,
	failure_message text,
	created_at timestamp with time zone,
	updated_at timestamp with time zone,
	charge_trade_no text,
	charge_attempt integer,
	charge_amount bigint
);


--
-- Name: TYPE refund_view; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.refund_view IS 'A refund as its merchant may see it, with what a provider needs to find its charge.';


--
-- Name: COLUMN refund_view.refund_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.refund_id IS 'The refund number.';


--
-- Name: COLUMN refund_view.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.order_id IS 'The order whose money goes back.';


--
-- Name: COLUMN refund_view.charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.charge_id IS 'The charge that captured the money.';


--
-- Name: COLUMN refund_view.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.provider IS 'The provider of that charge.';


--
-- Name: COLUMN refund_view.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.amount IS 'Minor units of the currency.';


--
-- Name: COLUMN refund_view.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.currency IS 'ISO 4217 code.';


--
-- Name: COLUMN refund_view.status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.status IS 'processing, pending, succeeded, failed or in_doubt.';


--
-- Name: COLUMN refund_view.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.trade_no IS 'The provider''s number of the refund.';


--
-- Name: COLUMN refund_view.failure_code; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.failure_code IS 'The provider''s code.';


--
-- Name: COLUMN refund_view.failure_message; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.failure_message IS 'The provider''s explanation.';


--
-- Name: COLUMN refund_view.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.created_at IS 'When the refund began.';


--
-- Name: COLUMN refund_view.updated_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.updated_at IS 'When its status last changed.';


--
-- Name: COLUMN refund_view.charge_trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.charge_trade_no IS 'The provider''s number of the charge.';


--
-- Name: COLUMN refund_view.charge_attempt; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.charge_attempt IS 'The attempt that captured the money.';


--
-- Name: COLUMN refund_view.charge_amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.charge_amount IS 'What was captured, in minor units.';


--
-- Name: due_refund; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.due_refund AS (
	merchant text,
	key text,
	fence bigint,
	quiet boolean,
	refund payments.refund_view
);


--
-- Name: TYPE due_refund; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.due_refund IS 'A refund that a reconciler has taken.';


--
-- Name: COLUMN due_refund.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.merchant IS 'Whose refund it is: the scope of the key.';


--
-- Name: COLUMN due_refund.key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.key IS 'The key that started it.';


--
-- Name: COLUMN due_refund.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.fence IS 'The fence of the key, which was taken over too; null where the refund has none to complete.';


--
-- Name: COLUMN due_refund.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.quiet IS 'True: no earlier request to move this money can still be on its way, so that the provider''s "no such trade" counts.';


--
-- Name: COLUMN due_refund.refund; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.refund IS 'The refund; null when nothing is due.';


--
-- Name: operator_result; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.operator_result AS (
	outcome text,
	fence bigint,
	charge payments.charges,
	refund payments.refund_view
);


--
-- Name: TYPE operator_result; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.operator_result IS 'What operator_take answers: one row.';


--
-- Name: COLUMN operator_result.outcome; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.operator_result.outcome IS 'taken, held, completed or gone, as guard.operator_take says.';


--
-- Name: COLUMN operator_result.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.operator_result.fence IS 'The person''s fence; null unless taken.';


--
-- Name: COLUMN operator_result.charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.operator_result.charge IS 'The charge that the key started, where it has not been ended.';


--
-- Name: COLUMN operator_result.refund; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.operator_result.refund IS 'The refund that the key started, where it has not been ended.';


--
-- Name: order_item; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.order_item AS (
	sku text,
	quantity bigint
);


--
-- Name: TYPE order_item; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.order_item IS 'One line of an order.';


--
-- Name: COLUMN order_item.sku; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_item.sku IS 'What is bought.';


--
-- Name: COLUMN order_item.quantity; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_item.quantity IS 'How many pieces, above 0.';


--
-- Name: refund_result; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.refund_result AS (
	outcome text,
	fence bigint,
	recovered boolean,
	response_status integer,
	response_headers jsonb,
	response_body bytea,
	retry_after_ms integer,
	quiet boolean,
	refund payments.refund_view
);


--
-- Name: TYPE refund_result; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.refund_result IS 'What begin_refund and finish_refund answer: guard.result with more outcomes and the refund.';


--
-- Name: COLUMN refund_result.outcome; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.outcome IS 'What happened; the functions'' comments list the outcomes.';


--
-- Name: COLUMN refund_result.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.fence IS 'As in guard.result.';


--
-- Name: COLUMN refund_result.recovered; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.recovered IS 'As in guard.result; also true when the work itself is in doubt, whatever the key says.';


--
-- Name: COLUMN refund_result.response_status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.response_status IS 'As in guard.result.';


--
-- Name: COLUMN refund_result.response_headers; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.response_headers IS 'As in guard.result.';


--
-- Name: COLUMN refund_result.response_body; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.response_body IS 'As in guard.result.';


--
-- Name: COLUMN refund_result.retry_after_ms; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.retry_after_ms IS 'As in guard.result.';


--
-- Name: COLUMN refund_result.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.quiet IS 'True: no earlier request to move this money can still be on its way, so that the provider''s "no such trade" counts.';


--
-- Name: COLUMN refund_result.refund; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.refund IS 'The refund, where there is one.';


--
-- Name: abandon(text, text, bigint); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.abandon(p_scope text, p_key text, p_fence bigint) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_address tid;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        UPDATE guard.idempotency_keys AS k
           SET lease_until = least(k.lease_until, v_now)
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
    ELSE
        UPDATE guard.idempotency_keys AS k
           SET lease_until = least(k.lease_until, v_now)
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL;
    END IF;
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION abandon(p_scope text, p_key text, p_fence bigint); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.abandon(p_scope text, p_key text, p_fence bigint) IS 'Ends the lease now and keeps the key: the work is in doubt, and the next equal request claims it with
recovered = true. Returns false, and changes nothing, when the fence is stale or the key is completed or gone.
Raises IK001, IK002, IK007 for arguments out of range.';


--
-- Name: check_claim(text, text, text, bytea, interval, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.check_claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval) RETURNS void
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF p_scope IS NULL OR char_length(p_scope) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_scope must have 1 to 255 characters' USING ERRCODE = 'IK001';
    END IF;
    IF p_key IS NULL OR char_length(p_key) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_key must have 1 to 255 characters' USING ERRCODE = 'IK002';
    END IF;
    IF p_request_path IS NULL OR char_length(p_request_path) NOT BETWEEN 1 AND 2048 THEN
        RAISE EXCEPTION 'p_request_path must have 1 to 2048 characters' USING ERRCODE = 'IK003';
    END IF;
    IF p_request_hash IS NULL OR octet_length(p_request_hash) <> 32 THEN
        RAISE EXCEPTION 'p_request_hash must be a SHA-256, 32 bytes' USING ERRCODE = 'IK004';
    END IF;
    IF p_lease IS NULL OR p_lease <= interval '0' OR p_lease > interval '1 day' THEN
        RAISE EXCEPTION 'p_lease must be longer than 0 and at most 1 day' USING ERRCODE = 'IK005';
    END IF;
    IF p_ttl IS NULL OR p_ttl < p_lease OR p_ttl > interval '3650 days' THEN
        RAISE EXCEPTION 'p_ttl must be at least p_lease and at most 3650 days' USING ERRCODE = 'IK006';
    END IF;
END;
$$;


--
-- Name: FUNCTION check_claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.check_claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval) IS 'Internal: raises IK001 to IK006 for arguments that claim does not take.';


--
-- Name: check_holder(text, text, bigint); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.check_holder(p_scope text, p_key text, p_fence bigint) RETURNS void
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF p_scope IS NULL OR char_length(p_scope) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_scope must have 1 to 255 characters' USING ERRCODE = 'IK001';
    END IF;
    IF p_key IS NULL OR char_length(p_key) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_key must have 1 to 255 characters' USING ERRCODE = 'IK002';
    END IF;
    IF p_fence IS NULL THEN
        RAISE EXCEPTION 'p_fence must be the number that claim gave' USING ERRCODE = 'IK007';
    END IF;
END;
$$;


--
-- Name: FUNCTION check_holder(p_scope text, p_key text, p_fence bigint); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.check_holder(p_scope text, p_key text, p_fence bigint) IS 'Internal: raises IK001, IK002 or IK007 when the arguments cannot name a claim.';


--
-- Name: claim(text, text, text, bytea, interval, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval) RETURNS guard.result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_row     guard.idempotency_keys;
    v_now     timestamptz;
    v_expired boolean;
    v_fence   bigint;
    v_result  guard.result;
    -- A look-up takes a predicate lock on a whole index page, so that under
    -- SERIALIZABLE two new keys would collide; there the insert goes first.
    v_look    boolean := current_setting('transaction_isolation') <> 'serializable';
BEGIN
    IF ('' NOT IN (p_scope, p_key, p_request_path) AND char_length(p_scope) <= 255 AND char_length(p_key) <= 255
        AND char_length(p_request_path) <= 2048 AND octet_length(p_request_hash) = 32
        AND p_lease > interval '0' AND p_lease <= interval '1 day'
        AND p_ttl >= p_lease AND p_ttl <= interval '3650 days') IS NOT TRUE
    THEN
        PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                  p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
    END IF;

    -- Each turn without a result means that another transaction changed the
    -- key between two statements of this one; the bound is never met in practice.
    FOR v_turn IN 1..100 LOOP
        v_now := clock_timestamp();

        IF v_look THEN
            SELECT * INTO v_row
              FROM guard.idempotency_keys AS k
             WHERE k.scope = p_scope AND k.key = p_key;

            IF FOUND THEN
                v_expired := v_row.expires_at <= v_now
                    AND (v_row.completed_at IS NOT NULL OR v_row.lease_until <= v_now);

                IF NOT v_expired THEN
                    IF v_row.request_hash <> p_request_hash OR v_row.request_path <> p_request_path THEN
                        v_result.outcome := 'mismatch';
                        v_result.recovered := false;
                        RETURN v_result;
                    END IF;
                    IF v_row.completed_at IS NOT NULL THEN
                        v_result.outcome := 'replay';
                        v_result.recovered := false;
                        v_result.response_status := v_row.response_status;
                        v_result.response_headers := v_row.response_headers;
                        v_result.response_body := v_row.response_body;
                        RETURN v_result;
                    END IF;
                    IF v_row.lease_until > v_now THEN
                        v_result.outcome := 'conflict';
                        v_result.recovered := false;
                        v_result.retry_after_ms := guard.retry_after_ms(v_row.lease_until - v_now);
                        RETURN v_result;
                    END IF;
                END IF;

                -- The lease or the life is over: take the row over, unless it
                -- changed since it was read.
                UPDATE guard.idempotency_keys AS k
                   SET request_path = p_request_path,
                       request_hash = p_request_hash,
                       fence = k.fence + 1,
                       response_status = NULL,
                       response_headers = NULL,
                       response_body = NULL,
                       locked_at = v_now,
                       lease_until = v_now + p_lease,
                       completed_at = NULL,
                       created_at = CASE WHEN v_expired THEN v_now ELSE k.created_at END,
                       expires_at = v_now + p_ttl
                 WHERE k.scope = p_scope AND k.key = p_key
                   AND k.fence = v_row.fence
                   AND k.lease_until = v_row.lease_until
                   AND k.expires_at = v_row.expires_at
                   AND (k.completed_at IS NULL) = (v_row.completed_at IS NULL)
                RETURNING k.fence INTO v_fence;

                IF FOUND THEN
                    v_result.recovered := v_row.completed_at IS NULL;
                    EXIT;
                END IF;
                CONTINUE;
            END IF;
        END IF;

        INSERT INTO guard.idempotency_keys AS k (
            scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
        VALUES (
            p_scope, p_key, p_request_path, p_request_hash,
            (extract(epoch FROM v_now) * 1000000)::bigint,
            v_now, v_now + p_lease, v_now, v_now + p_ttl)
        ON CONFLICT (scope, key) DO NOTHING
        RETURNING k.fence INTO v_fence;

        IF FOUND THEN
            v_result.recovered := false;
            EXIT;
        END IF;
        v_look := true;
    END LOOP;

    IF v_fence IS NULL THEN
        RAISE EXCEPTION 'the key changed hands 100 times during one claim; try again' USING ERRCODE = 'IK010';
    END IF;
    -- A write that waited for another transaction comes late, with part of the
    -- lease gone: it counts from now on.
    IF clock_timestamp() > v_now + p_lease / 10 THEN
        PERFORM guard.extend(p_scope => p_scope, p_key => p_key, p_fence => v_fence, p_lease => p_lease);
    END IF;
    v_result.outcome := 'claimed';
    v_result.fence := v_fence;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval) IS 'Takes an idempotency key before the work is done. Exactly one row:
  claimed   do the work, then call complete, release or abandon with this fence. recovered = true: an earlier holder
            never completed; its work is in doubt, so ask (the payment provider, say) before doing it again.
  replay    already done: answer with response_status, response_headers, response_body.
  conflict  another holder is at work: answer 409 and let the client come back after retry_after_ms.
  mismatch  the key was used with another path or body: answer 422.
p_lease (60 seconds; above 0, at most 1 day): how long the claim is held. p_ttl (24 hours; at least p_lease, at most 3650
days): life of the key. Raises IK001 to IK006 for arguments out of range, IK010 under impossible contention.';


--
-- Name: complete(text, text, bigint, integer, jsonb, bytea); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.complete(p_scope text, p_key text, p_fence bigint, p_status integer, p_headers jsonb, p_body bytea) RETURNS guard.result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_row     guard.idempotency_keys;
    v_now     timestamptz := clock_timestamp();
    v_address tid;
    v_result  guard.result;
BEGIN
    IF p_status IS NULL OR p_status NOT BETWEEN 100 AND 599 THEN
        RAISE EXCEPTION 'p_status must be an HTTP status, 100 to 599' USING ERRCODE = 'IK008';
    END IF;
    IF jsonb_typeof(p_headers) <> 'object' THEN
        RAISE EXCEPTION 'p_headers must be a JSON object or null' USING ERRCODE = 'IK009';
    END IF;

    -- The response lives for the key's full time to live from now on: work
    -- that outlasted the key must still be replayed to its client's retry. The
    -- time that the work took is what is added, since adding the life would add
    -- days, which are an hour shorter or longer where the clocks change.
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = coalesce(p_headers, '{}'),
               response_body = coalesce(p_body, ''),
               completed_at = v_now,
               expires_at = k.expires_at + (v_now - k.locked_at)
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
    ELSE
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = coalesce(p_headers, '{}'),
               response_body = coalesce(p_body, ''),
               completed_at = v_now,
               expires_at = k.expires_at + (v_now - k.locked_at)
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL;
    END IF;

    IF FOUND THEN
        v_result.outcome := 'completed';
        v_result.fence := p_fence;
        v_result.recovered := false;
        v_result.response_status := p_status;
        v_result.response_headers := coalesce(p_headers, '{}');
        v_result.response_body := coalesce(p_body, '');
        RETURN v_result;
    END IF;

    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    v_result.recovered := false;
    IF v_address = '(0,0)' THEN
        v_result.outcome := 'gone';
        RETURN v_result;
    END IF;

    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;

    IF NOT FOUND THEN
        v_result.outcome := 'gone';
    ELSIF v_row.completed_at IS NULL THEN
        v_result.outcome := 'conflict';
        v_result.retry_after_ms := guard.retry_after_ms(v_row.lease_until - v_now);
    ELSE
        v_result.outcome := 'replay';
        v_result.response_status := v_row.response_status;
        v_result.response_headers := v_row.response_headers;
        v_result.response_body := v_row.response_body;
    END IF;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION complete(p_scope text, p_key text, p_fence bigint, p_status integer, p_headers jsonb, p_body bytea); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.complete(p_scope text, p_key text, p_fence bigint, p_status integer, p_headers jsonb, p_body bytea) IS 'Stores the response under the key and ends the claim. p_fence is the number that claim gave. Exactly one row:
  completed  stored; every retry gets this response.
  replay     somebody else completed (or you did before): answer with the response in this row, not with your own.
  conflict   your lease ran out and a new holder is at work: answer 409, do not answer with your own result.
  gone       the key was released or purged after your lease: nothing is stored.
p_headers is a JSON object or null, p_body any bytes or null (empty). The response lives for the claim''s p_ttl from
now. Raises IK001, IK002, IK007, IK008, IK009 for arguments out of range.';


--
-- Name: cron_place(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.cron_place(OUT place text, OUT database text) RETURNS record
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF EXISTS (SELECT FROM pg_extension AS e WHERE e.extname = 'pg_cron') THEN
        place := 'here';
        database := current_database()::text;
        RETURN;
    END IF;
    -- A setting that stands in postgresql.conf while pg_cron is not loaded is
    -- not in this view.
    database := (SELECT s.setting FROM pg_settings AS s WHERE s.name = 'cron.database_name');
    -- Nor is it for a role that may not read it (as pg_read_all_settings may);
    -- but to be refused tells that pg_cron is loaded.
    IF database IS NULL THEN
        BEGIN
            PERFORM current_setting('cron.database_name', true);
        EXCEPTION
            WHEN insufficient_privilege THEN
                place := 'elsewhere';
                RETURN;
        END;
    END IF;
    place := CASE
        WHEN database IS NULL THEN 'not_loaded'
        WHEN database = current_database() THEN 'not_created'
        ELSE 'elsewhere'
    END;
END;
$$;


--
-- Name: FUNCTION cron_place(OUT place text, OUT database text); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.cron_place(OUT place text, OUT database text) IS 'Internal: place of pg_cron: here, elsewhere (in another database; the database is null when the owner of this schema may
not read the setting, and may then be this one too), not_created (its database is this one, but CREATE EXTENSION has not
run) or not_loaded (not in shared_preload_libraries).';


--
-- Name: distribute(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.distribute() RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_table       CONSTANT text := 'guard.idempotency_keys';
    v_distributed boolean;
    v_function    record;
BEGIN
    IF to_regprocedure('create_distributed_function(regprocedure, text, text, boolean)') IS NULL THEN
        RAISE EXCEPTION 'Citus is not installed in database %: nothing is distributed', current_database()
            USING ERRCODE = 'IK013',
                  HINT = 'Install Citus 11 or newer on every node, set shared_preload_libraries = ''citus'', '
                         'restart, and run in this database, on every node: CREATE EXTENSION citus;';
    END IF;

    -- Citus distributes functions after a table in one transaction only when
    -- all of it goes over one connection to each worker.
    PERFORM set_config('citus.multi_shard_modify_mode', 'sequential', true);

    EXECUTE format('SELECT EXISTS (SELECT FROM pg_dist_partition AS d WHERE d.logicalrelid = %L::regclass)', c_table)
       INTO v_distributed;
    IF NOT v_distributed THEN
        EXECUTE format('SELECT create_distributed_table(%L, %L, colocate_with => %L)', c_table, 'key', 'none');
    END IF;

    FOR v_function IN
        SELECT p.oid::regprocedure AS signature, coalesce('p_key' = ANY (p.proargnames), false) AS by_key
          FROM pg_proc AS p
         WHERE p.pronamespace = 'guard'::regnamespace
           AND p.prokind = 'f'
           AND ('p_key' = ANY (p.proargnames) OR p.provolatile = 'i')
           -- A person's calls can run on the coordinator, where their log is.
           AND p.proname NOT LIKE 'operator\_%'
         ORDER BY p.proname
    LOOP
        IF v_function.by_key THEN
            EXECUTE format('SELECT create_distributed_function(%L, %L, %L)', v_function.signature, 'p_key', c_table);
        ELSE
            EXECUTE format('SELECT create_distributed_function(%L)', v_function.signature);
        END IF;
    END LOOP;
END;
$$;


--
-- Name: FUNCTION distribute(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.distribute() IS 'On a Citus cluster, to be called on the coordinator: distributes the table by key and the functions by p_key, so that
claim and complete run on the worker that holds the key. Safe to call again. purge does not reach the shards; docs/sql.md
says what does. Raises IK013 where Citus (11 or newer) is not installed in this database.';


--
-- Name: extend(text, text, bigint, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.extend(p_scope text, p_key text, p_fence bigint, p_lease interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now     timestamptz;
    v_address tid;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    IF p_lease IS NULL OR p_lease <= interval '0' OR p_lease > interval '1 day' THEN
        RAISE EXCEPTION 'p_lease must be longer than 0 and at most 1 day' USING ERRCODE = 'IK005';
    END IF;
    -- Whatever there is to wait for, wait first: the lease counts from now on.
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_now := clock_timestamp();
        UPDATE guard.idempotency_keys AS k
           SET lease_until = v_now + p_lease
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
        RETURN FOUND;
    END IF;
    IF NOT guard.hold(p_scope => p_scope, p_key => p_key, p_fence => p_fence) THEN
        RETURN false;
    END IF;
    v_now := clock_timestamp();
    UPDATE guard.idempotency_keys AS k
       SET lease_until = v_now + p_lease
     WHERE k.scope = p_scope AND k.key = p_key;
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION extend(p_scope text, p_key text, p_fence bigint, p_lease interval); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.extend(p_scope text, p_key text, p_fence bigint, p_lease interval) IS 'Makes the claim''s lease end p_lease (above 0, at most 1 day) from now. Also after the lease ran out, as long as nobody
took the key over. Returns false, and changes nothing, when the fence is stale or the key is completed or gone: stop
working then. Raises IK001, IK002, IK005, IK007 for arguments out of range.';


--
-- Name: hold(text, text, bigint); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.hold(p_scope text, p_key text, p_fence bigint) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        RETURN coalesce(guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence) <> '(0,0)', false);
    END IF;
    PERFORM
       FROM guard.idempotency_keys AS k
      WHERE k.scope = p_scope AND k.key = p_key
        AND k.fence = p_fence
        AND k.completed_at IS NULL
        FOR NO KEY UPDATE;
    IF FOUND THEN
        RETURN true;
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    RETURN false;
END;
$$;


--
-- Name: FUNCTION hold(p_scope text, p_key text, p_fence bigint); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.hold(p_scope text, p_key text, p_fence bigint) IS 'True when the fence is the newest and the key is not completed; nobody can take the key over until the calling
transaction ends. Call it before writing own results in the transaction that will complete, release or abandon.
Returns false when the fence is stale or the key is completed or gone. Raises IK001, IK002, IK007.';


--
-- Name: holder_row(text, text, bigint); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.holder_row(p_scope text, p_key text, p_fence bigint) RETURNS tid
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_address tid;
    v_created timestamptz;
BEGIN
    INSERT INTO guard.idempotency_keys AS k (
        scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
    VALUES (
        p_scope, p_key, '-', decode(repeat('00', 32), 'hex'), p_fence,
        '-infinity', '-infinity', '-infinity', '-infinity')
    ON CONFLICT (scope, key) DO UPDATE
       SET fence = k.fence
     WHERE k.fence = p_fence
       AND k.completed_at IS NULL
    RETURNING k.ctid, k.created_at INTO v_address, v_created;

    -- There was no such key: take back the row that stood for the question.
    IF v_created = '-infinity' THEN
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
        RETURN '(0,0)'::tid;
    END IF;
    RETURN v_address;
END;
$$;


--
-- Name: FUNCTION holder_row(p_scope text, p_key text, p_fence bigint); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.holder_row(p_scope text, p_key text, p_fence bigint) IS 'Internal: address of the uncompleted row with this fence, locked; null when there is another row, (0,0) when none.';


--
-- Name: inspect(text, text); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.inspect(p_scope text, p_key text) RETURNS TABLE(scope text, key text, state text, request_path text, request_hash bytea, fence bigint, response_status integer, response_headers jsonb, response_bytes integer, locked_at timestamp with time zone, lease_until timestamp with time zone, completed_at timestamp with time zone, created_at timestamp with time zone, expires_at timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY
    SELECT k.scope, k.key,
           guard.state(p_completed_at => k.completed_at, p_lease_until => k.lease_until,
                       p_expires_at => k.expires_at, p_now => v_now),
           k.request_path, k.request_hash, k.fence, k.response_status, k.response_headers,
           octet_length(k.response_body), k.locked_at, k.lease_until, k.completed_at, k.created_at, k.expires_at
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
END;
$$;


--
-- Name: FUNCTION inspect(p_scope text, p_key text); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.inspect(p_scope text, p_key text) IS 'Shows one key, or no row: its state (held: a claim is running; in_doubt: the lease ended without a response;
completed; expired: completed and past its life), claim, lease and the stored response without its body.';


--
-- Name: is_held(text, text); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.is_held(p_scope text, p_key text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now  timestamptz := clock_timestamp();
    v_held boolean;
BEGIN
    SELECT k.completed_at IS NULL AND k.lease_until > v_now INTO v_held
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
    RETURN coalesce(v_held, false);
END;
$$;


--
-- Name: FUNCTION is_held(p_scope text, p_key text); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.is_held(p_scope text, p_key text) IS 'True while a claim of the key is running: not completed and within its lease.';


--
-- Name: operator_history(text, text); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.operator_history(p_scope text, p_key text) RETURNS TABLE(at timestamp with time zone, action text, actor text, reason text, forced boolean, fence bigint)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT l.at, l.action, l.actor, l.reason, l.forced, l.fence
      FROM guard.operator_log AS l
     WHERE l.scope = p_scope AND l.key = p_key
     ORDER BY l.fence;
END;
$$;


--
-- Name: FUNCTION operator_history(p_scope text, p_key text); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.operator_history(p_scope text, p_key text) IS 'For operators: who took this key over by hand, when and why, also after the key was released or purged.';


--
-- Name: operator_list(text, text, text, interval, integer); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.operator_list(p_scope text DEFAULT NULL::text, p_prefix text DEFAULT NULL::text, p_state text DEFAULT NULL::text, p_older_than interval DEFAULT NULL::interval, p_limit integer DEFAULT 100) RETURNS TABLE(scope text, key text, state text, request_path text, fence bigint, response_status integer, created_at timestamp with time zone, lease_until timestamp with time zone, completed_at timestamp with time zone, expires_at timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF p_state NOT IN ('held', 'in_doubt', 'completed', 'expired') THEN
        RAISE EXCEPTION 'p_state must be held, in_doubt, completed or expired, or null for all' USING ERRCODE = 'IK014';
    END IF;
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 100000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 100000' USING ERRCODE = 'IK014';
    END IF;
    RETURN QUERY
    SELECT s.scope, s.key, s.state, s.request_path, s.fence, s.response_status, s.created_at, s.lease_until,
           s.completed_at, s.expires_at
      FROM (SELECT k.*,
                   guard.state(p_completed_at => k.completed_at, p_lease_until => k.lease_until,
                               p_expires_at => k.expires_at, p_now => v_now) AS state
              FROM guard.idempotency_keys AS k
             WHERE (p_scope IS NULL OR k.scope = p_scope)
               AND (p_prefix IS NULL OR starts_with(k.key, p_prefix))
               AND (p_older_than IS NULL OR k.created_at <= v_now - p_older_than)) AS s
     WHERE p_state IS NULL OR s.state = p_state
     ORDER BY s.created_at DESC, s.scope, s.key
     LIMIT p_limit;
END;
$$;


--
-- Name: FUNCTION operator_list(p_scope text, p_prefix text, p_state text, p_older_than interval, p_limit integer); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.operator_list(p_scope text, p_prefix text, p_state text, p_older_than interval, p_limit integer) IS 'For operators: the newest p_limit keys (1 to 100000) of a scope, with a prefix, in a state (held, in_doubt, completed,
expired) and claimed longer ago than p_older_than; null is no condition. Reads the whole table unless p_scope is given.
Raises IK014 for arguments out of range.';


--
-- Name: operator_take(text, text, text, text, text, boolean, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean DEFAULT false, p_lease interval DEFAULT '00:01:00'::interval, OUT outcome text, OUT fence bigint) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_row guard.idempotency_keys;
    v_now timestamptz;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    IF p_action IS NULL OR p_action NOT IN ('release', 'resolve') THEN
        RAISE EXCEPTION 'p_action must be release or resolve' USING ERRCODE = 'IK014';
    END IF;
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    IF p_reason IS NULL OR char_length(btrim(p_reason)) NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_reason must say why, in 1 to 1000 characters' USING ERRCODE = 'IK014';
    END IF;
    IF p_lease IS NULL OR p_lease <= interval '0' OR p_lease > interval '1 day' THEN
        RAISE EXCEPTION 'p_lease must be longer than 0 and at most 1 day' USING ERRCODE = 'IK005';
    END IF;

    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR UPDATE;
    IF NOT FOUND THEN
        outcome := 'gone';
        RETURN;
    END IF;
    IF v_row.completed_at IS NOT NULL THEN
        outcome := 'completed';
        RETURN;
    END IF;
    v_now := clock_timestamp();
    IF v_row.lease_until > v_now AND p_force IS NOT TRUE THEN
        outcome := 'held';
        RETURN;
    END IF;

    -- The response that is to come lives as long as the claim wanted.
    UPDATE guard.idempotency_keys AS k
       SET fence = k.fence + 1,
           locked_at = v_now,
           lease_until = v_now + p_lease,
           expires_at = v_now + greatest(k.expires_at - k.locked_at, p_lease)
     WHERE k.scope = p_scope AND k.key = p_key
    RETURNING k.fence INTO fence;
    INSERT INTO guard.operator_log AS l (scope, key, fence, action, actor, reason, forced, at)
    VALUES (p_scope, p_key, fence, p_action, btrim(p_actor), btrim(p_reason), v_row.lease_until > v_now, v_now);
    outcome := 'taken';
END;
$$;


--
-- Name: FUNCTION operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval, OUT outcome text, OUT fence bigint); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval, OUT outcome text, OUT fence bigint) IS 'For operators: takes an open key over, to end it by hand with release, complete or abandon and this fence. One row:
  taken      written to guard.operator_log with p_action (release or resolve), p_actor and p_reason.
  held       somebody is at work and p_force is not true; nothing changed.
  completed  it has its response already, which is what every retry gets; nothing changed.
  gone       there is no such key.
Raises IK001, IK002, IK005 or IK014 for arguments out of range.';


--
-- Name: purge(integer, integer, interval, double precision); Type: PROCEDURE; Schema: guard; Owner: -
--

CREATE PROCEDURE guard.purge(IN p_batch integer DEFAULT 100, IN p_max_batches integer DEFAULT NULL::integer, IN p_in_doubt_grace interval DEFAULT '30 days'::interval, IN p_share double precision DEFAULT 0.05)
    LANGUAGE plpgsql
    AS $$
DECLARE
    -- Pages a batch may look at: bounds how long its row locks are held when
    -- few rows are due.
    c_pages  CONSTANT pg_catalog.int8 := 512::pg_catalog.int8;
    v_page   pg_catalog.int8 := 0::pg_catalog.int8;
    v_pages  pg_catalog.int8;
    v_from   pg_catalog.tid := '(0,0)'::pg_catalog.tid;
    v_until  pg_catalog.tid;
    v_done   pg_catalog.int4 := 0;
    v_batch  record;
    v_began  pg_catalog.timestamptz;
BEGIN
    IF p_batch IS NULL OR p_batch OPERATOR(pg_catalog.<) 1 OR p_batch OPERATOR(pg_catalog.>) 100000 THEN
        RAISE EXCEPTION 'p_batch must be 1 to 100000' USING ERRCODE = 'IK011';
    END IF;
    IF p_max_batches OPERATOR(pg_catalog.<) 1 THEN
        RAISE EXCEPTION 'p_max_batches must be at least 1, or null for no bound' USING ERRCODE = 'IK011';
    END IF;
    IF p_in_doubt_grace IS NULL OR p_in_doubt_grace OPERATOR(pg_catalog.<) interval '0' THEN
        RAISE EXCEPTION 'p_in_doubt_grace must not be negative' USING ERRCODE = 'IK011';
    END IF;

    IF p_share IS NULL OR NOT (p_share OPERATOR(pg_catalog.>) 0.0::pg_catalog.float8
                               AND p_share OPERATOR(pg_catalog.<=) 1.0::pg_catalog.float8) THEN
        RAISE EXCEPTION 'p_share must be above 0 and at most 1' USING ERRCODE = 'IK011';
    END IF;
    -- Whatever the caller's default is: above READ COMMITTED a key that is
    -- claimed at the wrong moment would end the purge with 40001.
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    v_pages := guard.table_pages();
    v_began := pg_catalog.clock_timestamp();
    WHILE v_page OPERATOR(pg_catalog.<) v_pages LOOP
        v_until := pg_catalog.format('(%s,0)', v_page OPERATOR(pg_catalog.+) c_pages)::pg_catalog.tid;
        SELECT b.deleted, b.last INTO v_batch
          FROM guard.purge_batch(p_batch => p_batch, p_from => v_from, p_until => v_until,
                                 p_in_doubt_grace => p_in_doubt_grace) AS b;
        COMMIT;
        SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
        -- Claims share the disk and the cores with this: it works for a share of
        -- the time and rests for what is left, so that it is felt by few of them. A batch
        -- that waited for a lock took long without work: no rest is above 5 seconds.
        IF p_share OPERATOR(pg_catalog.<) 1.0::pg_catalog.float8 THEN
            PERFORM pg_catalog.pg_sleep(LEAST(
                5.0::pg_catalog.float8,
                pg_catalog.date_part('epoch', pg_catalog.clock_timestamp() OPERATOR(pg_catalog.-) v_began)
                OPERATOR(pg_catalog.*) (1.0::pg_catalog.float8 OPERATOR(pg_catalog.-) p_share)
                OPERATOR(pg_catalog./) p_share));
            v_began := pg_catalog.clock_timestamp();
        END IF;
        IF v_batch.deleted OPERATOR(pg_catalog.>) 0 THEN
            v_done := v_done OPERATOR(pg_catalog.+) 1;
            EXIT WHEN v_done OPERATOR(pg_catalog.>=) p_max_batches;
        END IF;
        IF v_batch.last IS NOT NULL THEN
            v_from := v_batch.last;
        ELSE
            v_page := v_page OPERATOR(pg_catalog.+) c_pages;
            v_from := v_until;
        END IF;
    END LOOP;
END;
$$;


--
-- Name: PROCEDURE purge(IN p_batch integer, IN p_max_batches integer, IN p_in_doubt_grace interval, IN p_share double precision); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON PROCEDURE guard.purge(IN p_batch integer, IN p_max_batches integer, IN p_in_doubt_grace interval, IN p_share double precision) IS 'Deletes keys past their life: completed ones at once, never-completed ones (evidence of work in doubt) only after a
further p_in_doubt_grace, and never one whose lease is running. Commits after each batch of p_batch rows (100; 1 to 100000),
skips rows that others have locked, so call it outside a transaction. p_max_batches bounds one call; null means all.
p_share (0.05; above 0, at most 1): the share of the time that it works; it rests after each batch, for the sake of claims.
Housekeeping only: no answer of claim depends on it. Raises IK011 for arguments out of range.';


--
-- Name: purge_batch(integer, tid, tid, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.purge_batch(p_batch integer, p_from tid, p_until tid, p_in_doubt_grace interval, OUT deleted integer, OUT last tid) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    WITH due AS (
        SELECT k.ctid AS address
          FROM guard.idempotency_keys AS k
         WHERE k.ctid > p_from AND k.ctid < p_until
           AND k.expires_at <= v_now
           AND (k.completed_at IS NOT NULL
                OR (k.expires_at <= v_now - p_in_doubt_grace AND k.lease_until <= v_now))
         LIMIT p_batch
           FOR UPDATE SKIP LOCKED
    ), gone AS (
        DELETE FROM guard.idempotency_keys AS k
         USING due
         WHERE k.ctid = due.address
        RETURNING due.address
    )
    -- A due row that changed in this very moment counts towards the batch but
    -- is not deleted.
    SELECT count(*)::int, CASE WHEN (SELECT count(*) FROM due) = p_batch THEN max(gone.address) END
      INTO deleted, last
      FROM gone;
END;
$$;


--
-- Name: FUNCTION purge_batch(p_batch integer, p_from tid, p_until tid, p_in_doubt_grace interval, OUT deleted integer, OUT last tid); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.purge_batch(p_batch integer, p_from tid, p_until tid, p_in_doubt_grace interval, OUT deleted integer, OUT last tid) IS 'Internal: one batch of the procedure purge. Deletes at most p_batch keys between two row addresses; last is the last
one''s address when there may be more of them, else null.';


--
-- Name: purge_job(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.purge_job() RETURNS TABLE(extension text, database text, schedule text, active boolean, last_status text, last_message text, last_run_at timestamp with time zone, log_rows bigint)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
BEGIN
    SELECT c.place, c.database INTO extension, database FROM guard.cron_place() AS c;
    IF extension = 'here' AND has_schema_privilege('cron', 'USAGE') THEN
        EXECUTE format($query$
            SELECT j.schedule, j.active, r.status, r.return_message, coalesce(r.end_time, r.start_time),
                   (SELECT count(*)
                      FROM cron.job_run_details AS d
                      JOIN cron.job AS o ON o.jobid = d.jobid
                     WHERE o.jobname IN (%1$L, %2$L) AND o.username = j.username)
              FROM cron.job AS j
              LEFT JOIN LATERAL (
                   SELECT d.status, d.return_message, d.start_time, d.end_time
                     FROM cron.job_run_details AS d
                    WHERE d.jobid = j.jobid AND d.status IN ('succeeded', 'failed')
                    ORDER BY d.runid DESC
                    LIMIT 1) AS r ON true
             WHERE j.jobname = %1$L AND j.username = current_user
            $query$, 'payonce-purge', 'payonce-purge-log')
           INTO schedule, active, last_status, last_message, last_run_at, log_rows;
    END IF;
    RETURN NEXT;
END;
$_$;


--
-- Name: FUNCTION purge_job(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.purge_job() IS 'One row about the job of schedule_purge. extension: here, elsewhere (pg_cron is in another database, where the job has
to be looked for; database is null when the owner of this schema may not know which), not_created or not_loaded. schedule
is null when there is no such job; active tells whether pg_cron runs it. last_status (succeeded or failed), last_message
and last_run_at are of the newest finished run; before 1.6.3 pg_cron notes no time when it cannot connect. log_rows counts
the rows that the two jobs have in pg_cron''s run log.';


--
-- Name: release(text, text, bigint); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.release(p_scope text, p_key text, p_fence bigint) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_address tid;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
    ELSE
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL;
    END IF;
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION release(p_scope text, p_key text, p_fence bigint); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.release(p_scope text, p_key text, p_fence bigint) IS 'Deletes the key, so that a retry starts anew. Only for work that surely had no effect; when in doubt call abandon.
Returns false, and changes nothing, when the fence is stale or the key is completed or gone.
Raises IK001, IK002, IK007 for arguments out of range.';


--
-- Name: retry_after_ms(interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.retry_after_ms(p_lease_left interval) RETURNS integer
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN least(greatest(ceil(extract(epoch FROM p_lease_left) * 1000), 1), 1000)::int;
END;
$$;


--
-- Name: FUNCTION retry_after_ms(p_lease_left interval); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.retry_after_ms(p_lease_left interval) IS 'Internal: milliseconds after which a client in conflict should ask again, 1 to 1000, given what is left of the lease.';


--
-- Name: schedule_purge(text); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.schedule_purge(p_schedule text DEFAULT '0 3 * * *'::text) RETURNS bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
-- It cannot tell that the dynamic statements write.
-- @plpgsql_check_options: performance_warnings = off
DECLARE
    -- Two jobs, since purge commits and so has to be a statement of its own.
    -- Before 1.6.3 pg_cron noted no time for a run that could not connect;
    -- those rows are bounded by their number.
    c_trim     CONSTANT text :=
        'DELETE FROM cron.job_run_details AS d USING cron.job AS j '
        'WHERE j.jobid = d.jobid AND j.jobname LIKE ''payonce-purge%'' '
        'AND (coalesce(d.end_time, d.start_time) < now() - interval ''7 days'' '
        'OR (d.start_time IS NULL AND d.status = ''failed'' '
        'AND d.runid < (SELECT max(r.runid) - 10000 FROM cron.job_run_details AS r)))';
    c_trim_at  CONSTANT text := '17 4 * * *';
    v_place    text;
    v_database text;
    v_job      bigint;
BEGIN
    IF p_schedule IS NULL OR p_schedule = '' THEN
        RAISE EXCEPTION 'p_schedule must be a cron schedule' USING ERRCODE = 'IK011';
    END IF;

    SELECT c.place, c.database INTO v_place, v_database FROM guard.cron_place() AS c;
    CASE v_place
        WHEN 'elsewhere' THEN
            -- Job names are unique for each user of the whole cluster, so the
            -- name tells databases apart. Named after its owner, the job does
            -- not run the owner's code as a superuser.
            RAISE EXCEPTION 'pg_cron is not in database %: nothing is scheduled', current_database()
                USING ERRCODE = 'IK012',
                      HINT = concat_ws(E'\n',
                          coalesce(
                              'Run in database ' || quote_ident(v_database) || ', as a superuser:',
                              format('Where cron.database_name is %s, run CREATE EXTENSION pg_cron here. Otherwise '
                                     'run in the database that it names, as a superuser:', current_database())),
                          format('SELECT cron.schedule_in_database(%L, %L, %L, %L, %L);',
                                 'payonce-purge-' || current_database(), p_schedule, 'CALL guard.purge()',
                                 current_database(), current_user),
                          format('SELECT cron.schedule(%L, %L, %L);', 'payonce-purge-log', c_trim_at, c_trim));
        WHEN 'not_created' THEN
            RAISE EXCEPTION 'pg_cron is not in database %: nothing is scheduled', current_database()
                USING ERRCODE = 'IK012', HINT = 'Run here, as a superuser: CREATE EXTENSION pg_cron;';
        WHEN 'not_loaded' THEN
            RAISE EXCEPTION 'pg_cron is not loaded by this server: nothing is scheduled'
                USING ERRCODE = 'IK012',
                      HINT = format('Install it, set shared_preload_libraries = ''pg_cron'' and '
                                    'cron.database_name = %L, restart, and run here: CREATE EXTENSION pg_cron;',
                                    current_database());
        ELSE
            NULL;
    END CASE;

    IF NOT has_schema_privilege('cron', 'USAGE') THEN
        RAISE EXCEPTION 'role %, which owns the guard, may not use pg_cron', current_user
            USING ERRCODE = 'insufficient_privilege',
                  HINT = format('Run as a superuser: GRANT USAGE ON SCHEMA cron TO %I;', current_user);
    END IF;
    IF NOT (SELECT r.rolcanlogin FROM pg_roles AS r WHERE r.rolname = current_user) THEN
        RAISE EXCEPTION 'role %, which owns the guard and would run the job, may not log in', current_user
            USING ERRCODE = 'insufficient_privilege',
                  HINT = format('Run as a superuser: ALTER ROLE %I LOGIN;', current_user);
    END IF;

    -- Scheduled again under its name, an inactive job would stay inactive.
    EXECUTE format('SELECT count(cron.unschedule(j.jobid)) FROM cron.job AS j'
                   ' WHERE j.jobname IN (%L, %L) AND j.username = current_user AND NOT j.active',
                   'payonce-purge', 'payonce-purge-log');
    EXECUTE format('SELECT cron.schedule(%L, %L, %L)', 'payonce-purge-log', c_trim_at, c_trim);
    EXECUTE format('SELECT cron.schedule(%L, %L, %L)', 'payonce-purge', p_schedule, 'CALL guard.purge()') INTO v_job;
    RETURN v_job;
END;
$$;


--
-- Name: FUNCTION schedule_purge(p_schedule text); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.schedule_purge(p_schedule text) IS 'Lets pg_cron call guard.purge() on p_schedule (every night at 3:00; ''* * * * *'' is every minute; pg_cron reads it as
GMT unless cron.timezone is set) as the owner of this schema, and delete that job''s run log after 7 days. Calling it
again changes the schedule. Returns the id of the job payonce-purge. Raises IK011 for a null or empty schedule, and IK012
where pg_cron is not in this database: the hint then holds the exact statements to run, and where. A schedule that
pg_cron cannot read is its error 22023. The owner needs LOGIN and USAGE on schema cron.';


--
-- Name: sqlstates(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.sqlstates() RETURNS TABLE(sqlstate text, name text, meaning text)
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY VALUES
        ('IK001', 'invalid_scope', 'the scope is null, empty or longer than 255 characters'),
        ('IK002', 'invalid_key', 'the key is null, empty or longer than 255 characters'),
        ('IK003', 'invalid_request_path', 'the request path is null, empty or longer than 2048 characters'),
        ('IK004', 'invalid_request_hash', 'the request hash is not 32 bytes'),
        ('IK005', 'invalid_lease', 'the lease is not above 0 and at most 1 day'),
        ('IK006', 'invalid_ttl', 'the time to live is shorter than the lease or longer than 3650 days'),
        ('IK007', 'invalid_fence', 'the fence is null'),
        ('IK008', 'invalid_status', 'the response status is not 100 to 599'),
        ('IK009', 'invalid_headers', 'the response headers are not a JSON object'),
        ('IK010', 'contention', 'the key changed hands too often during one claim; try again'),
        ('IK011', 'invalid_purge', 'a parameter of purge or schedule_purge is out of range'),
        ('IK012', 'pg_cron_missing', 'pg_cron is not in this database; the hint says what to do'),
        ('IK013', 'citus_missing', 'Citus is not in this database; the hint says what to do'),
        ('IK014', 'invalid_operation', 'a parameter of an operator''s function is out of range'),
        ('IK101', 'invalid_charge', 'a parameter of a payments function is out of range'),
        ('IK102', 'journal_is_append_only', 'the journal refuses UPDATE, DELETE and TRUNCATE'),
        ('IK103', 'order_has_charges', 'an order that has charges cannot be deleted');
END;
$$;


--
-- Name: FUNCTION sqlstates(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.sqlstates() IS 'The SQLSTATEs (class IK) that these functions raise, with name and meaning.';


--
-- Name: state(timestamp with time zone, timestamp with time zone, timestamp with time zone, timestamp with time zone); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.state(p_completed_at timestamp with time zone, p_lease_until timestamp with time zone, p_expires_at timestamp with time zone, p_now timestamp with time zone) RETURNS text
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF p_completed_at IS NULL THEN
        RETURN CASE WHEN p_lease_until > p_now THEN 'held' ELSE 'in_doubt' END;
    END IF;
    RETURN CASE WHEN p_expires_at > p_now THEN 'completed' ELSE 'expired' END;
END;
$$;


--
-- Name: FUNCTION state(p_completed_at timestamp with time zone, p_lease_until timestamp with time zone, p_expires_at timestamp with time zone, p_now timestamp with time zone); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.state(p_completed_at timestamp with time zone, p_lease_until timestamp with time zone, p_expires_at timestamp with time zone, p_now timestamp with time zone) IS 'Internal: held, in_doubt, completed or expired, as inspect and stats report it.';


--
-- Name: stats(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.stats() RETURNS TABLE(total bigint, held bigint, in_doubt bigint, completed bigint, expired bigint, oldest_expired_at timestamp with time zone, oldest_lease_past_due timestamp with time zone, in_doubt_since timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY
    SELECT count(*),
           count(*) FILTER (WHERE s.state = 'held'),
           count(*) FILTER (WHERE s.state = 'in_doubt'),
           count(*) FILTER (WHERE s.state = 'completed'),
           count(*) FILTER (WHERE s.state = 'expired'),
           min(s.expires_at) FILTER (WHERE s.state = 'expired'),
           min(s.lease_until) FILTER (WHERE s.state = 'in_doubt'),
           -- Who asks what became of the work holds the key: it is in doubt still.
           min(s.created_at) FILTER (WHERE s.state = 'in_doubt' OR s.state = 'held' AND s.locked_at > s.created_at)
      FROM (SELECT k.expires_at, k.lease_until, k.created_at, k.locked_at,
                   guard.state(p_completed_at => k.completed_at, p_lease_until => k.lease_until,
                               p_expires_at => k.expires_at, p_now => v_now) AS state
              FROM guard.idempotency_keys AS k) AS s;
END;
$$;


--
-- Name: FUNCTION stats(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.stats() IS 'One row: how many keys there are in all and by state (held, in_doubt, completed, expired and waiting for purge), when
the oldest expired one expired, when the oldest lease ended without a response, and since when work has been in doubt, also
while somebody asks about it. Reads the whole table.';


--
-- Name: table_pages(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.table_pages() RETURNS bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN pg_relation_size('guard.idempotency_keys') / current_setting('block_size')::bigint;
END;
$$;


--
-- Name: FUNCTION table_pages(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.table_pages() IS 'Internal: the size of the key table in pages, for the procedure purge.';


--
-- Name: unschedule_purge(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.unschedule_purge() RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
-- It cannot tell that the dynamic statements write.
-- @plpgsql_check_options: performance_warnings = off
DECLARE
    v_place    text;
    v_database text;
    v_done     boolean;
BEGIN
    SELECT c.place, c.database INTO v_place, v_database FROM guard.cron_place() AS c;
    IF v_place = 'elsewhere' THEN
        RAISE EXCEPTION 'pg_cron is not in database %: its jobs are out of reach', current_database()
            USING ERRCODE = 'IK012',
                  HINT = concat_ws(E'\n',
                      format('Run in the database that cron.database_name names (%s), as a superuser:',
                             coalesce(v_database, 'unknown to the owner of the guard')),
                      format('SELECT cron.unschedule(jobid) FROM cron.job WHERE database = %L AND command = %L;',
                             current_database(), 'CALL guard.purge()'));
    END IF;
    IF v_place <> 'here' OR NOT has_schema_privilege('cron', 'USAGE') THEN
        RETURN false;
    END IF;

    EXECUTE format('DELETE FROM cron.job_run_details AS d USING cron.job AS j'
                   ' WHERE j.jobid = d.jobid AND j.jobname IN (%L, %L) AND j.username = current_user',
                   'payonce-purge', 'payonce-purge-log');
    EXECUTE format('SELECT count(cron.unschedule(j.jobid)) > 0 FROM cron.job AS j'
                   ' WHERE j.jobname IN (%L, %L) AND j.username = current_user',
                   'payonce-purge', 'payonce-purge-log')
       INTO v_done;
    RETURN v_done;
END;
$$;


--
-- Name: FUNCTION unschedule_purge(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.unschedule_purge() IS 'Removes the jobs of schedule_purge and the log of their runs. Returns false when there were none. Raises IK012 where
pg_cron is in another database: the hint then holds the exact statement to run, and where.';


--
-- Name: version(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.version() RETURNS integer
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN 1;
END;
$$;


--
-- Name: FUNCTION version(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.version() IS 'The version of the installed guard. An install refuses to replace a newer one.';


--
-- Name: abandon_charge(text, text, bigint, text, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.abandon_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_code text, p_message text, p_answered boolean DEFAULT false) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF NOT guard.abandon(p_scope => p_merchant, p_key => p_key, p_fence => p_fence) THEN
        RETURN false;
    END IF;
    PERFORM payments.settle_attempt(
        p_merchant => p_merchant, p_charge_id => p_charge_id, p_status => 'in_doubt', p_failure_kind => NULL,
        p_code => p_code, p_message => p_message, p_answered => p_answered);
    RETURN true;
END;
$$;


--
-- Name: FUNCTION abandon_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_code text, p_message text, p_answered boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.abandon_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_code text, p_message text, p_answered boolean) IS 'Records that nobody knows whether the money moved and ends the claim''s lease: the next request asks the provider
first. Returns false, and changes nothing, when the fence is stale. p_answered: the provider
answered the request to move the money, only nobody knows what that means; nothing of it is still on its way. Raises IK101 for an unknown charge.';


--
-- Name: abandon_refund(text, text, bigint, text, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.abandon_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_code text, p_message text, p_answered boolean DEFAULT false) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF NOT guard.abandon(p_scope => p_merchant, p_key => p_key, p_fence => p_fence) THEN
        RETURN false;
    END IF;
    PERFORM payments.settle_refund(
        p_merchant => p_merchant, p_refund_id => p_refund_id, p_status => 'in_doubt',
        p_failure_kind => NULL, p_code => p_code, p_message => p_message, p_answered => p_answered);
    RETURN true;
END;
$$;


--
-- Name: FUNCTION abandon_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_code text, p_message text, p_answered boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.abandon_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_code text, p_message text, p_answered boolean) IS 'Records that nobody knows whether the money went back and ends the claim''s lease: the next request asks the provider
first. Returns false, and changes nothing, when the fence is stale. p_answered: the provider
answered the request to move the money, only nobody knows what that means; nothing of it is still on its way. Raises IK101 for an unknown refund.';


--
-- Name: advance_charge(text, text, text, text, jsonb, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.advance_charge(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_completes boolean) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz;
    v_order  payments.orders;
    v_paid   boolean := false;
    v_status text;
BEGIN
    -- One statement locks and pays an order that is open and unpaid; no charge of
    -- such an order has succeeded, so that this one moves forward below.
    IF p_status = 'succeeded' THEN
        UPDATE payments.orders AS o
           SET status = 'paid', paid_charge_id = p_charge_id, updated_at = clock_timestamp()
         WHERE o.order_id = (SELECT c.order_id FROM payments.charges AS c
                              WHERE c.charge_id = p_charge_id AND c.merchant = p_merchant)
           AND o.paid_charge_id IS NULL AND o.status <> 'closed'
        RETURNING o.* INTO v_order;
        v_paid := FOUND;
    END IF;
    IF NOT v_paid THEN
        SELECT * INTO v_order
          FROM payments.orders AS o
         WHERE o.order_id = (SELECT c.order_id FROM payments.charges AS c
                              WHERE c.charge_id = p_charge_id AND c.merchant = p_merchant)
           FOR NO KEY UPDATE;
        IF NOT FOUND THEN
            RAISE EXCEPTION 'charge % of merchant % does not exist', p_charge_id, p_merchant USING ERRCODE = 'IK101';
        END IF;
    END IF;

    -- Success outranks failure: a provider that reports a payment is right even
    -- after it reported a refusal.
    v_now := clock_timestamp();
    UPDATE payments.charges AS c
       SET status = p_status,
           trade_no = coalesce(p_trade_no, c.trade_no),
           next_action = coalesce(p_next_action, c.next_action),
           failure_kind = CASE p_status WHEN 'failed' THEN 'refused' END,
           failure_code = p_failure_code,
           failure_message = p_failure_message,
           due_at = CASE
               WHEN NOT p_completes THEN c.due_at
               WHEN p_status = 'pending' THEN v_now + payments.inquiry_wait(c.inquiries, true)
           END,
           updated_at = v_now
     WHERE c.charge_id = p_charge_id
       AND (c.status IN ('processing', 'in_doubt')
            OR c.status = 'pending' AND p_status IN ('failed', 'succeeded')
            OR c.status = 'failed' AND p_status = 'succeeded');

    IF NOT FOUND THEN
        SELECT c.status INTO STRICT v_status FROM payments.charges AS c WHERE c.charge_id = p_charge_id;
        IF p_completes AND v_status = p_status THEN
            -- A notification that was faster knows less of how the buyer goes on.
            UPDATE payments.charges AS c
               SET trade_no = coalesce(c.trade_no, p_trade_no),
                   next_action = CASE c.next_action WHEN '{}' THEN coalesce(p_next_action, '{}') ELSE c.next_action END,
                   due_at = CASE p_status WHEN 'pending' THEN v_now + payments.inquiry_wait(c.inquiries, true) END
             WHERE c.charge_id = p_charge_id;
        END IF;
        RETURN v_status;
    END IF;

    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (v_order.order_id, p_charge_id, 'charge_' || p_status,
            jsonb_strip_nulls(jsonb_build_object('trade_no', p_trade_no, 'failure_code', p_failure_code)), v_now);

    IF p_status = 'failed' THEN
        PERFORM payments.give_back_stock(p_order_id => v_order.order_id);
    ELSIF p_status = 'succeeded' AND NOT v_paid AND v_order.paid_charge_id IS NOT NULL THEN
        PERFORM payments.check_second_payment(p_charge_id => p_charge_id, p_paid_charge_id => v_order.paid_charge_id);
    ELSIF p_status = 'succeeded' THEN
        IF NOT v_paid THEN
            UPDATE payments.orders AS o
               SET status = 'paid', paid_charge_id = p_charge_id, updated_at = v_now
             WHERE o.order_id = v_order.order_id;
            PERFORM payments.open_case(
                p_kind => 'paid_after_close', p_order_id => v_order.order_id, p_charge_id => p_charge_id,
                p_event_key => p_charge_id, p_detail => '{}');
        END IF;
        INSERT INTO payments.outbox (order_id, kind, created_at, due_at)
        VALUES (v_order.order_id, 'order_confirmation', v_now, v_now)
        ON CONFLICT (order_id, kind, reference) DO NOTHING;
        -- Told before a failover's loss was made good, the payment was one for nothing.
        UPDATE payments.cases AS s
           SET resolved_at = v_now
         WHERE s.kind IN ('unknown_order', 'unknown_charge') AND s.order_id = v_order.order_id
           AND s.event_key = p_trade_no AND s.resolved_at IS NULL;
        IF EXISTS (SELECT FROM payments.order_items AS i WHERE i.order_id = v_order.order_id)
            AND NOT payments.take_stock(p_order_id => v_order.order_id)
        THEN
            PERFORM payments.open_case(
                p_kind => 'oversold', p_order_id => v_order.order_id, p_charge_id => p_charge_id,
                p_event_key => p_charge_id, p_detail => '{}');
        END IF;
    END IF;
    RETURN p_status;
END;
$$;


--
-- Name: FUNCTION advance_charge(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_completes boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.advance_charge(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_completes boolean) IS 'Internal: moves a charge forward and journals it; the first that succeeds pays the order, sells its stock and queues the
confirmation. p_completes: the caller completes the key in the same transaction, or there is none, so that nothing of it is
left to the reconciler. Raises IK101 for an unknown charge.';


--
-- Name: refunds; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.refunds (
    refund_id text NOT NULL COLLATE pg_catalog."C",
    order_id text NOT NULL COLLATE pg_catalog."C",
    charge_id text NOT NULL,
    merchant text NOT NULL,
    idempotency_key text NOT NULL,
    fence bigint NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    status text NOT NULL,
    trade_no text,
    failure_kind text,
    failure_code text,
    failure_message text,
    due_at timestamp with time zone,
    unanswered_at timestamp with time zone,
    inquiries integer DEFAULT 0 NOT NULL,
    created_at timestamp with time zone NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    CONSTRAINT failed_has_kind CHECK (((status = 'failed'::text) = (failure_kind IS NOT NULL))),
    CONSTRAINT open_is_due CHECK (((status = ANY (ARRAY['succeeded'::text, 'failed'::text])) OR (due_at IS NOT NULL))),
    CONSTRAINT refunds_amount_check CHECK ((amount > 0)),
    CONSTRAINT refunds_failure_kind_check CHECK ((failure_kind = ANY (ARRAY['refused'::text, 'unsent'::text, 'returned'::text]))),
    CONSTRAINT refunds_refund_id_check CHECK (((char_length(refund_id) >= 1) AND (char_length(refund_id) <= 64))),
    CONSTRAINT refunds_status_check CHECK ((status = ANY (ARRAY['processing'::text, 'pending'::text, 'succeeded'::text, 'failed'::text, 'in_doubt'::text])))
)
WITH (fillfactor='70');


--
-- Name: TABLE refunds; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.refunds IS 'One row per refund. Together they never exceed what the order''s charge captured.';


--
-- Name: COLUMN refunds.refund_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.refund_id IS 'The refund number: out_request_no, out_refund_no. Equal numbers are one refund.';


--
-- Name: COLUMN refunds.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.order_id IS 'The order whose money goes back.';


--
-- Name: COLUMN refunds.charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.charge_id IS 'The charge that captured the money.';


--
-- Name: COLUMN refunds.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.merchant IS 'Whose refund it is; with idempotency_key the name of its key.';


--
-- Name: COLUMN refunds.idempotency_key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.idempotency_key IS 'The key that started the refund, and the only one that may take it over; another may start it anew after it was unsent.';


--
-- Name: COLUMN refunds.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.fence IS 'The fence of its key''s last claim for it; 0 where there was none, and once the response is stored.';


--
-- Name: COLUMN refunds.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.amount IS 'Amount in minor units of the currency.';


--
-- Name: COLUMN refunds.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.currency IS 'ISO 4217 code, the order''s.';


--
-- Name: COLUMN refunds.status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.status IS 'processing, pending (the provider is still at work), succeeded, failed, or in_doubt.';


--
-- Name: COLUMN refunds.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.trade_no IS 'The provider''s number of the refund.';


--
-- Name: COLUMN refunds.failure_kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.failure_kind IS 'refused: the provider refused for good; unsent: the money surely did not move and the refund may be tried again; returned: it was made, and the provider could not give the money away.';


--
-- Name: COLUMN refunds.failure_code; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.failure_code IS 'The provider''s code.';


--
-- Name: COLUMN refunds.failure_message; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.failure_message IS 'The provider''s explanation.';


--
-- Name: COLUMN refunds.due_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.due_at IS 'When the reconciler looks at it next: after the lease of its holder, and then with growing waits; null when nothing is left to do.';


--
-- Name: COLUMN refunds.unanswered_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.unanswered_at IS 'When the provider was last asked to move the money, as long as it has not answered that; until long after, it may move still.';


--
-- Name: COLUMN refunds.inquiries; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.inquiries IS 'How often the reconciler has looked.';


--
-- Name: COLUMN refunds.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.created_at IS 'When the refund began.';


--
-- Name: COLUMN refunds.updated_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.updated_at IS 'When its status last changed.';


--
-- Name: advance_refund(text, text, text, text, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.advance_refund(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_completes boolean) RETURNS payments.refunds
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz;
    v_order    payments.orders;
    v_refund   payments.refunds;
    v_refunded bigint;
BEGIN
    SELECT o.* INTO v_order
      FROM payments.refunds AS r
      JOIN payments.orders AS o ON o.order_id = r.order_id
     WHERE r.refund_id = p_refund_id AND r.merchant = p_merchant
       FOR NO KEY UPDATE OF o;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'refund % of merchant % does not exist', p_refund_id, p_merchant USING ERRCODE = 'IK101';
    END IF;

    IF p_status = 'failed'
        AND EXISTS (SELECT FROM payments.refunds AS r WHERE r.refund_id = p_refund_id AND r.status = 'pending')
    THEN
        -- The provider had taken it on: this is no refusal.
        PERFORM payments.fail_refund(p_refund_id => p_refund_id, p_code => p_failure_code);
    END IF;

    v_now := clock_timestamp();
    UPDATE payments.refunds AS r
       SET status = p_status,
           trade_no = coalesce(p_trade_no, r.trade_no),
           failure_kind = CASE p_status WHEN 'failed' THEN 'refused' END,
           failure_code = CASE p_status WHEN 'failed' THEN p_failure_code END,
           failure_message = CASE p_status WHEN 'failed' THEN p_failure_message END,
           due_at = CASE
               WHEN NOT p_completes THEN r.due_at
               WHEN p_status = 'pending' THEN v_now + payments.inquiry_wait(r.inquiries, true)
           END,
           updated_at = v_now
     WHERE r.refund_id = p_refund_id
       AND (r.status IN ('processing', 'in_doubt')
            OR r.status = 'pending' AND p_status = 'succeeded'
            OR r.failure_kind <> 'returned' AND p_status = 'succeeded')
    RETURNING r.* INTO v_refund;

    IF NOT FOUND THEN
        SELECT * INTO STRICT v_refund FROM payments.refunds AS r WHERE r.refund_id = p_refund_id;
        IF p_completes AND v_refund.status = p_status THEN
            UPDATE payments.refunds AS r
               SET due_at = CASE p_status WHEN 'pending' THEN v_now + payments.inquiry_wait(r.inquiries, true) END
             WHERE r.refund_id = p_refund_id;
        END IF;
        RETURN v_refund;
    END IF;

    IF p_status = 'succeeded' THEN
        SELECT sum(r.amount)::bigint INTO v_refunded
          FROM payments.refunds AS r
         WHERE r.order_id = v_order.order_id AND r.status = 'succeeded';
        UPDATE payments.orders AS o
           SET status = CASE WHEN v_refunded >= o.amount THEN 'refunded' ELSE 'partially_refunded' END,
               updated_at = v_now
         WHERE o.order_id = v_order.order_id AND o.status <> 'refunded';
        INSERT INTO payments.outbox (order_id, kind, reference, created_at, due_at)
        VALUES (v_order.order_id, 'refund_notice', p_refund_id, v_now, v_now)
        ON CONFLICT (order_id, kind, reference) DO NOTHING;
    END IF;

    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (v_order.order_id, v_refund.charge_id, 'refund_' || p_status,
            jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'amount', v_refund.amount,
                                                 'trade_no', p_trade_no, 'failure_code', p_failure_code)), v_now);
    RETURN v_refund;
END;
$$;


--
-- Name: FUNCTION advance_refund(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_completes boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.advance_refund(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_completes boolean) IS 'Internal: moves a refund and its order forward and journals it. p_completes: the caller completes the key in the same
transaction, or there is none, so that nothing of it is left to the reconciler. Raises IK101 for an unknown refund.';


--
-- Name: orders; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.orders (
    order_id text NOT NULL COLLATE pg_catalog."C",
    merchant text NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    status text NOT NULL,
    paid_charge_id text,
    created_at timestamp with time zone NOT NULL,
    updated_at timestamp with time zone NOT NULL
)
WITH (fillfactor='80');


--
-- Name: TABLE orders; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.orders IS 'One row per order. Its amount and currency never change; its status moves backward only when a refund that succeeded fails.';


--
-- Name: COLUMN orders.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.order_id IS 'The merchant''s order number: the out_trade_no, invoiceNo. 1 to 64 characters, unique in one deployment.';


--
-- Name: COLUMN orders.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.merchant IS 'Whose order it is.';


--
-- Name: COLUMN orders.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.amount IS 'Amount in minor units of the currency.';


--
-- Name: COLUMN orders.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.currency IS 'ISO 4217 code.';


--
-- Name: COLUMN orders.status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.status IS 'pending, processing, paid, partially_refunded, refunded or closed.';


--
-- Name: COLUMN orders.paid_charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.paid_charge_id IS 'The charge that paid the order.';


--
-- Name: COLUMN orders.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.created_at IS 'When the order was stored.';


--
-- Name: COLUMN orders.updated_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.updated_at IS 'When its status last changed.';


--
-- Name: apply_event(payments.orders, payments.charges, text, text, text, text, bigint, bigint, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_event(p_order payments.orders, p_charge payments.charges, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_status text := CASE p_event
        WHEN 'waiting' THEN 'pending'
        WHEN 'failed' THEN 'failed'
        WHEN 'closed' THEN 'failed'
        ELSE 'succeeded'
    END;
BEGIN
    PERFORM payments.advance_charge(
        p_merchant => p_order.merchant, p_charge_id => p_charge.charge_id, p_status => v_status,
        p_trade_no => p_trade_no, p_next_action => NULL, 
        p_failure_code => CASE v_status WHEN 'failed' THEN coalesce(p_code, p_event) END,
        p_failure_message => NULL, p_completes => false);

    IF p_event IN ('refund_partial', 'refund_full', 'refund_failed') THEN
        PERFORM payments.record_refund(
            p_order_id => p_order.order_id, p_charge_id => p_charge.charge_id, p_event => p_event,
            p_refund_id => coalesce(p_refund_id, p_event_key), p_refunded => p_refunded,
            p_refunded_total => p_refunded_total, p_code => p_code);
    ELSIF p_event = 'refund_undelivered' THEN
        PERFORM payments.undelivered_refund(
            p_order_id => p_order.order_id, p_charge_id => p_charge.charge_id, p_refund_id => p_refund_id,
            p_amount => p_refunded, p_code => p_code);
    ELSIF p_event = 'closed' THEN
        PERFORM payments.close_order(p_order_id => p_order.order_id, p_charge_id => p_charge.charge_id);
    END IF;
END;
$$;


--
-- Name: FUNCTION apply_event(p_order payments.orders, p_charge payments.charges, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_event(p_order payments.orders, p_charge payments.charges, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) IS 'Internal: moves a charge and its order as an event says, forward only.';


--
-- Name: apply_notification(text, text, text, text, text, bigint, text, text, bigint, bigint, text, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval DEFAULT '30 days'::interval) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_claim  guard.result;
    v_order  payments.orders;
    v_charge payments.charges;
    v_kind   text;
    v_now    timestamptz;
BEGIN
    IF p_event IS NULL OR p_event NOT IN (
        'waiting', 'paid', 'finished', 'failed', 'closed', 'refund_partial', 'refund_full', 'refund_failed', 'refund_undelivered')
    THEN
        RAISE EXCEPTION 'p_event is not one of the events of a notification' USING ERRCODE = 'IK101';
    END IF;

    -- The event is its key: what differs between two deliveries (times,
    -- signatures) is no part of it.
    v_claim := guard.claim(p_scope => 'webhook', p_key => p_event_key, p_request_path => 'POST /webhooks/' || p_provider,
                           p_request_hash => sha256(convert_to(p_event_key, 'UTF8')), p_ttl => p_ttl);
    IF v_claim.outcome = 'replay' THEN
        RETURN 'duplicate';
    END IF;
    IF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim.outcome;
    END IF;

    SELECT * INTO v_order FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        v_kind := 'unknown_order';
    ELSIF p_refunded_total IS NOT NULL
        AND EXISTS (SELECT FROM payments.refunds AS r
                     WHERE r.order_id = p_order_id AND r.refund_id IS DISTINCT FROM p_refund_id
                       AND r.status IN ('processing', 'in_doubt'))
        AND p_refunded_total > (SELECT coalesce(sum(r.amount), 0)
                                  FROM payments.refunds AS r
                                 WHERE r.order_id = p_order_id
                                   AND (r.status IN ('pending', 'succeeded') OR r.refund_id = p_refund_id))
    THEN
        -- The total holds one that was made past us, or the one of ours whose end
        -- nobody knows yet. Once that one has its end, it tells.
        PERFORM guard.release(p_scope => 'webhook', p_key => p_event_key, p_fence => v_claim.fence);
        RETURN 'conflict';
    ELSE
        SELECT * INTO v_charge
          FROM payments.charges AS c
         WHERE c.order_id = p_order_id AND c.provider = p_provider
         -- The trade's own charge; else one that it may belong to, which is none
         -- that another trade has paid. Two keys' charges may be one trade.
         ORDER BY CASE WHEN c.trade_no = p_trade_no THEN 1
                       WHEN c.trade_no <> p_trade_no AND c.status = 'succeeded' THEN 3
                       ELSE 2 END,
                  (c.charge_id = v_order.paid_charge_id) DESC NULLS LAST,
                  (c.status = 'succeeded') DESC, (c.status <> 'failed') DESC, c.created_at DESC
         LIMIT 1;
        IF NOT FOUND THEN
            v_kind := 'unknown_charge';
        ELSIF p_amount <> v_order.amount OR p_currency <> v_order.currency
            OR (p_event = 'paid' AND (p_amount IS NULL OR p_currency IS NULL))
        THEN
            v_kind := 'amount_mismatch';
        ELSIF v_charge.status = 'succeeded' AND v_charge.trade_no <> p_trade_no
            AND p_event NOT IN ('waiting', 'failed', 'closed')
        THEN
            v_charge := payments.record_payment(p_order => v_order, p_provider => p_provider, p_trade_no => p_trade_no);
        END IF;
    END IF;

    IF v_kind IS NULL THEN
        v_now := clock_timestamp();
        INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
        VALUES (p_order_id, v_charge.charge_id, 'notified',
                jsonb_build_object('provider', p_provider, 'event', p_event, 'key', p_event_key), v_now);
        PERFORM payments.apply_event(
            p_order => v_order, p_charge => v_charge, p_event => p_event, p_event_key => p_event_key,
            p_trade_no => p_trade_no, p_refund_id => p_refund_id, p_refunded => p_refunded,
            p_refunded_total => p_refunded_total, p_code => p_code);
    ELSIF p_event NOT IN ('waiting', 'failed', 'closed') THEN
        -- One case per payment, whoever tells of it.
        PERFORM payments.open_case(
            p_kind => v_kind, p_order_id => p_order_id, p_charge_id => v_charge.charge_id,
            p_event_key => coalesce(CASE p_event WHEN 'paid' THEN p_trade_no END, p_event_key),
            p_detail => jsonb_strip_nulls(jsonb_build_object(
                'provider', p_provider, 'event', p_event, 'trade_no', p_trade_no, 'amount', p_amount,
                'currency', p_currency)));
    END IF;

    PERFORM guard.complete(p_scope => 'webhook', p_key => p_event_key, p_fence => v_claim.fence, p_status => 200,
                           p_headers => NULL, p_body => NULL);
    RETURN CASE WHEN v_kind IS NULL THEN 'applied' ELSE 'recorded' END;
END;
$$;


--
-- Name: FUNCTION apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval) IS 'Applies one verified notification, once per p_event_key for p_ttl (30 days: longer than any provider sends it again).
Returns applied; duplicate (was applied before: acknowledge); recorded (not applied, and where money moved put before a person in
payments.cases: acknowledge); conflict or mismatch (not now: do not acknowledge). p_event is waiting, paid, finished,
failed, closed, refund_partial, refund_full, refund_failed or refund_undelivered; p_amount and p_currency are the order''s as the provider has them, null
where it does not tell, which a paid event must; p_refunded is this refund''s amount, p_refunded_total what was given back in all, in minor units. An error means that nothing
happened: do not acknowledge. Raises IK101 for an unknown event.';


--
-- Name: authenticate(bytea); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.authenticate(p_key_hash bytea) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_merchant text;
BEGIN
    SELECT a.merchant INTO v_merchant
      FROM payments.api_keys AS a
     WHERE a.key_hash = p_key_hash AND a.revoked_at IS NULL;
    RETURN v_merchant;
END;
$$;


--
-- Name: FUNCTION authenticate(p_key_hash bytea); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.authenticate(p_key_hash bytea) IS 'The merchant whose api key has this SHA-256, or null when there is none or it was revoked.';


--
-- Name: backlog(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.backlog() RETURNS TABLE(due_charges bigint, oldest_due_charge timestamp with time zone, due_refunds bigint, oldest_due_refund timestamp with time zone, undelivered bigint, oldest_effect timestamp with time zone, open_cases bigint, oldest_case timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    SELECT count(*), min(c.due_at) INTO due_charges, oldest_due_charge
      FROM payments.charges AS c WHERE c.due_at <= v_now;
    SELECT count(*), min(r.due_at) INTO due_refunds, oldest_due_refund
      FROM payments.refunds AS r WHERE r.due_at <= v_now;
    SELECT count(*), min(e.created_at) INTO undelivered, oldest_effect
      FROM payments.outbox AS e WHERE e.delivered_at IS NULL;
    SELECT count(*), min(s.opened_at) INTO open_cases, oldest_case
      FROM payments.cases AS s WHERE s.resolved_at IS NULL;
    RETURN NEXT;
END;
$$;


--
-- Name: FUNCTION backlog(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.backlog() IS 'One row: how many charges and refunds are past the time of their next inquiry and since when, how many effects wait in
the outbox and since when, how many cases wait for a person and since when. For operators and a once-a-minute metric.';


--
-- Name: begin_charge(text, text, text, bytea, text, text, text, text, bigint, text, interval, interval, boolean, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.begin_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_charge_id text, p_order_id text, p_provider text, p_method text, p_amount bigint, p_currency text, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_again boolean DEFAULT false, p_quiet interval DEFAULT '00:01:00'::interval) RETURNS payments.charge_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
DECLARE
    v_claim   guard.result;
    v_order   payments.orders;
    v_charge  payments.charges;
    v_result  payments.charge_result;
    v_now     timestamptz;
    v_attempt int := 1;
BEGIN
    IF (char_length(p_order_id) BETWEEN 1 AND 64 AND p_amount > 0 AND p_currency ~ '^[A-Z]{3}$') IS NOT TRUE THEN
        PERFORM payments.check_order(p_order_id => p_order_id, p_amount => p_amount, p_currency => p_currency);
    END IF;
    v_claim := guard.claim(p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
    v_result := ROW((v_claim).*, NULL, NULL, NULL)::payments.charge_result;
    IF v_claim.outcome = 'conflict' AND p_again THEN
        -- The first answer to this call was lost. Only its caller knows the
        -- number, so a charge with it, still under its first claim, is the caller's.
        SELECT * INTO v_charge
          FROM payments.charges AS c
         WHERE c.charge_id = p_charge_id AND c.merchant = p_merchant AND c.idempotency_key = p_key
           AND c.status = 'processing';
        SELECT i.fence INTO v_result.fence
          FROM guard.inspect(p_scope => p_merchant, p_key => p_key) AS i
         WHERE i.state = 'held' AND i.fence = v_charge.fence;
        IF FOUND THEN
            v_result.outcome := 'claimed';
            v_result.quiet := true;
            v_result.retry_after_ms := NULL;
            v_result.open_trade_no := payments.open_trade_no(p_order_id => p_order_id, p_provider => p_provider);
            v_result.charge := v_charge;
        END IF;
        RETURN v_result;
    END IF;
    IF v_claim.outcome <> 'claimed' THEN
        RETURN v_result;
    END IF;

    v_now := clock_timestamp();
    INSERT INTO payments.orders (order_id, merchant, amount, currency, status, created_at, updated_at)
    VALUES (p_order_id, p_merchant, p_amount, p_currency, 'processing', v_now, v_now)
    ON CONFLICT (order_id) DO NOTHING;

    IF NOT FOUND THEN
        SELECT * INTO STRICT v_order
          FROM payments.orders AS o
         WHERE o.order_id = p_order_id
           FOR NO KEY UPDATE;

        IF v_order.merchant <> p_merchant THEN
            v_result.outcome := 'order_taken';
        ELSIF v_order.amount <> p_amount OR v_order.currency <> p_currency THEN
            v_result.outcome := 'order_mismatch';
        ELSE
            v_charge := payments.charge_to_continue(p_order => v_order, p_key => p_key,
                                                    p_recovered => v_claim.recovered);
            IF v_charge.charge_id IS NULL THEN
                -- Of this provider only: a number that grows for another's refusal opens
                -- a second trade beside one that the buyer can still pay.
                SELECT 1 + count(*)::int INTO v_attempt
                  FROM payments.charges AS e
                 WHERE e.order_id = p_order_id AND e.provider = p_provider AND e.failure_kind = 'refused';
                IF v_order.status = 'closed' THEN
                    v_result.outcome := 'order_closed';
                ELSIF NOT payments.reserve_stock(p_order_id => p_order_id) THEN
                    v_result.outcome := 'out_of_stock';
                END IF;
            ELSIF v_charge.status = 'succeeded' AND v_charge.idempotency_key <> p_key THEN
                v_result.outcome := 'order_paid';
            ELSIF v_charge.idempotency_key <> p_key THEN
                v_result.outcome := 'charge_in_progress';
                v_result.retry_after_ms := 1000;
            END IF;
        END IF;

        IF v_result.outcome <> 'claimed' THEN
            -- Refused by the order's state and not by a provider: the key stays free.
            PERFORM guard.release(p_scope => p_merchant, p_key => p_key, p_fence => v_claim.fence);
            v_result.fence := NULL;
            v_result.recovered := false;
            IF v_result.outcome = 'order_paid' THEN
                v_result.charge := v_charge;
            END IF;
            RETURN v_result;
        END IF;

        IF v_order.status = 'pending' THEN
            UPDATE payments.orders AS o
               SET status = 'processing', updated_at = v_now
             WHERE o.order_id = p_order_id;
        ELSE
            v_result.open_trade_no := payments.open_trade_no(
                p_order_id => p_order_id, p_provider => coalesce(v_charge.provider, p_provider));
        END IF;
    END IF;

    IF v_charge.charge_id IS NULL THEN
        INSERT INTO payments.charges AS c (
            charge_id, order_id, merchant, idempotency_key, fence, provider, method, amount, currency,
            attempt, status, due_at, unanswered_at, created_at, updated_at)
        VALUES (
            p_charge_id, p_order_id, p_merchant, p_key, v_claim.fence, p_provider, p_method, p_amount, p_currency,
            v_attempt, 'processing', v_now + p_lease, v_now, v_now, v_now)
        RETURNING c.* INTO v_charge;
        v_result.quiet := true;
        INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
        VALUES (p_order_id, p_charge_id, 'charge_started',
                jsonb_build_object('provider', p_provider, 'attempt', v_attempt), v_now);
    ELSE
        v_result.quiet := coalesce(v_charge.unanswered_at < v_now - p_quiet, true);
        UPDATE payments.charges AS c
           SET status = CASE c.status WHEN 'in_doubt' THEN 'processing' ELSE c.status END,
               fence = v_claim.fence, due_at = v_now + p_lease, updated_at = v_now,
               unanswered_at = CASE WHEN v_result.quiet THEN v_now ELSE c.unanswered_at END
         WHERE c.charge_id = v_charge.charge_id
        RETURNING c.* INTO v_charge;
        IF v_charge.status = 'processing' THEN
            -- Its holder is gone: the money may have moved, whatever the key says.
            v_result.recovered := true;
            INSERT INTO payments.journal (order_id, charge_id, event, at)
            VALUES (p_order_id, v_charge.charge_id, 'charge_taken_over', v_now);
        END IF;
    END IF;

    v_result.charge := v_charge;
    RETURN v_result;
END;
$_$;


--
-- Name: FUNCTION begin_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_charge_id text, p_order_id text, p_provider text, p_method text, p_amount bigint, p_currency text, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.begin_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_charge_id text, p_order_id text, p_provider text, p_method text, p_amount bigint, p_currency text, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) IS 'Claims the key and starts a charge on the order, which is created when it does not exist. One row; outcomes beside
those of guard.claim:
  claimed             call the provider, then finish_charge, release_charge or abandon_charge. recovered = true: ask the
                      provider first, and charge only when it has no such trade and quiet = true. charge.status succeeded, pending or failed: the charge is decided already, finish it.
                      open_trade_no: the buyer can still pay that trade; go on with it instead of making another.
  order_taken         the order id belongs to another merchant.
  order_mismatch      the order has another amount or currency.
  order_paid          already paid by the charge in this row, under another key.
  order_closed        the order takes no more charges.
  out_of_stock        the order''s goods are not there in full; nothing is reserved.
  charge_in_progress  another key''s charge on this order is running or in doubt; come back after retry_after_ms, or with
                      that key.
After one of the last six the key is free again. p_again: the answer to the same call, with the same p_charge_id, was lost;
it is given again. p_quiet: how long a provider may take for a request that it has not answered.';


--
-- Name: begin_refund(text, text, text, bytea, text, text, text, bigint, interval, interval, boolean, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_again boolean DEFAULT false, p_quiet interval DEFAULT '00:01:00'::interval) RETURNS payments.refund_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_claim  guard.result;
    v_order  payments.orders;
    v_refund payments.refunds;
    v_taken  bigint;
    v_result payments.refund_result;
    v_now    timestamptz;
BEGIN
    v_claim := guard.claim(p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
    v_result.outcome := v_claim.outcome;
    v_result.fence := v_claim.fence;
    v_result.recovered := v_claim.recovered;
    v_result.response_status := v_claim.response_status;
    v_result.response_headers := v_claim.response_headers;
    v_result.response_body := v_claim.response_body;
    v_result.retry_after_ms := v_claim.retry_after_ms;
    IF v_claim.outcome = 'conflict' AND p_again THEN
        -- The first answer to this call was lost. Only its caller knows the
        -- number, so a refund with it, still under its first claim, is the caller's.
        SELECT * INTO v_refund
          FROM payments.refunds AS r
         WHERE r.refund_id = p_new_id AND r.merchant = p_merchant AND r.idempotency_key = p_key
           AND r.status = 'processing';
        SELECT i.fence INTO v_result.fence
          FROM guard.inspect(p_scope => p_merchant, p_key => p_key) AS i
         WHERE i.state = 'held' AND i.fence = v_refund.fence;
        IF FOUND THEN
            v_result.outcome := 'claimed';
            v_result.quiet := true;
            v_result.retry_after_ms := NULL;
            v_result.refund := payments.view_refund(v_refund);
        END IF;
        RETURN v_result;
    END IF;
    IF v_claim.outcome <> 'claimed' THEN
        RETURN v_result;
    END IF;

    SELECT * INTO v_order
      FROM payments.orders AS o
     WHERE o.order_id = p_order_id AND o.merchant = p_merchant
       FOR NO KEY UPDATE;

    IF NOT FOUND THEN
        v_result.outcome := 'order_unknown';
    ELSE
        -- Without a number of the client's, a refund that this key began and never
        -- answered goes on under the number that was made for it, whatever became of
        -- the key: the provider knows by it that this is not another refund.
        SELECT * INTO v_refund
          FROM payments.refunds AS r
         WHERE r.refund_id = p_refund_id
            OR (p_refund_id IS NULL AND r.fence <> 0 AND r.order_id = p_order_id
                AND r.idempotency_key = p_key AND r.amount = p_amount)
         ORDER BY r.created_at DESC
         LIMIT 1
           FOR NO KEY UPDATE;

        IF FOUND THEN
            IF v_refund.order_id <> p_order_id OR v_refund.amount <> p_amount THEN
                v_result.outcome := 'refund_mismatch';
            ELSIF v_refund.status IN ('processing', 'in_doubt') THEN
                IF v_refund.idempotency_key <> p_key THEN
                    v_result.outcome := 'refund_in_progress';
                    v_result.retry_after_ms := 1000;
                END IF;
            ELSIF v_refund.failure_kind IS DISTINCT FROM 'unsent' AND v_refund.idempotency_key <> p_key THEN
                v_result.outcome := 'refund_exists';
            END IF;
        ELSIF v_order.paid_charge_id IS NULL THEN
            v_result.outcome := 'order_not_paid';
        END IF;

        IF v_result.outcome = 'claimed' AND (v_refund.refund_id IS NULL OR v_refund.failure_kind = 'unsent') THEN
            SELECT coalesce(sum(r.amount), 0)::bigint INTO v_taken
              FROM payments.refunds AS r
             WHERE r.order_id = p_order_id AND r.status <> 'failed';
            IF p_amount > v_order.amount - v_taken THEN
                v_result.outcome := 'refund_exceeds_capture';
            END IF;
        END IF;
    END IF;

    IF v_result.outcome <> 'claimed' THEN
        -- Refused by the order's state and not by a provider: the key stays free.
        PERFORM guard.release(p_scope => p_merchant, p_key => p_key, p_fence => v_claim.fence);
        v_result.fence := NULL;
        v_result.recovered := false;
        IF v_result.outcome = 'refund_exists' THEN
            v_result.refund := payments.view_refund(v_refund);
        END IF;
        RETURN v_result;
    END IF;

    v_now := clock_timestamp();
    IF v_refund.refund_id IS NULL THEN
        INSERT INTO payments.refunds AS r (
            refund_id, order_id, charge_id, merchant, idempotency_key, fence, amount, currency, status,
            due_at, unanswered_at, created_at, updated_at)
        VALUES (
            coalesce(p_refund_id, p_new_id), p_order_id, v_order.paid_charge_id, p_merchant, p_key, v_claim.fence,
            p_amount, v_order.currency, 'processing', v_now + p_lease, v_now, v_now, v_now)
        ON CONFLICT (refund_id) DO NOTHING
        RETURNING r.* INTO v_refund;
        IF NOT FOUND THEN
            -- Another order's refund took the number between the look and the insert.
            PERFORM guard.release(p_scope => p_merchant, p_key => p_key, p_fence => v_claim.fence);
            v_result.outcome := 'refund_mismatch';
            v_result.fence := NULL;
            v_result.recovered := false;
            RETURN v_result;
        END IF;
        v_result.quiet := true;
        INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
        VALUES (p_order_id, v_refund.charge_id, 'refund_started',
                jsonb_build_object('refund_id', v_refund.refund_id, 'amount', p_amount), v_now);
    ELSE
        -- An attempt without an end: the money may have moved, whatever the
        -- key says. One that surely moved none starts anew.
        v_result.recovered := v_result.recovered OR v_refund.status IN ('processing', 'in_doubt');
        IF v_refund.failure_kind = 'unsent' THEN
            v_result.recovered := false;
            v_refund.status := 'processing';
        END IF;
        v_result.quiet := coalesce(v_refund.unanswered_at < v_now - p_quiet, true);
        UPDATE payments.refunds AS r
           SET status = CASE WHEN v_refund.status = 'in_doubt' THEN 'processing' ELSE v_refund.status END,
               idempotency_key = p_key, fence = v_claim.fence,
               failure_kind = CASE v_refund.status WHEN 'failed' THEN r.failure_kind END,
               failure_code = CASE v_refund.status WHEN 'failed' THEN r.failure_code END,
               failure_message = CASE v_refund.status WHEN 'failed' THEN r.failure_message END,
               due_at = v_now + p_lease, updated_at = v_now,
               unanswered_at = CASE WHEN v_result.quiet THEN v_now ELSE r.unanswered_at END
         WHERE r.refund_id = v_refund.refund_id
        RETURNING r.* INTO v_refund;
        IF v_refund.status = 'processing' THEN
            INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
            VALUES (p_order_id, v_refund.charge_id, 'refund_taken_over',
                    jsonb_build_object('refund_id', v_refund.refund_id), v_now);
        END IF;
    END IF;

    v_result.refund := payments.view_refund(v_refund);
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) IS 'Claims the key and starts a refund of a paid order, numbered p_refund_id or, where that is null, p_new_id. One row;
outcomes beside those of guard.claim:
  claimed                 call the provider, then finish_refund, release_refund or abandon_refund. recovered = true: ask the
                          provider first, and refund only when it has no such refund and quiet = true. refund.status succeeded, pending or failed: decided already, finish it.
  order_unknown           there is no such order of this merchant.
  order_not_paid          nothing was captured yet.
  refund_exceeds_capture  the order''s refunds would be above what was captured.
  refund_mismatch         the refund number belongs to another order or amount.
  refund_exists           the refund was made under another key, see refund.
  refund_in_progress      another key''s holder is at work on this refund; come back after retry_after_ms.
After one of the last six the key is free again. p_again: the answer to the same call, with the same p_new_id, was lost;
it is given again. p_quiet: how long a provider may take for a request that it has not answered.';


--
-- Name: charge_to_continue(payments.orders, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.charge_to_continue(p_order payments.orders, p_key text, p_recovered boolean) RETURNS payments.charges
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_charge payments.charges;
BEGIN
    SELECT * INTO v_charge
      FROM payments.charges AS c
     WHERE c.order_id = p_order.order_id
       AND (c.status IN ('succeeded', 'processing', 'in_doubt')
            OR (p_recovered AND c.idempotency_key = p_key AND c.failure_kind IS DISTINCT FROM 'unsent'))
     ORDER BY (c.charge_id = p_order.paid_charge_id) DESC NULLS LAST,
              (c.status IN ('processing', 'in_doubt')) DESC,
              c.created_at DESC
     LIMIT 1
       FOR NO KEY UPDATE;
    RETURN v_charge;
END;
$$;


--
-- Name: FUNCTION charge_to_continue(p_order payments.orders, p_key text, p_recovered boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.charge_to_continue(p_order payments.orders, p_key text, p_recovered boolean) IS 'Internal: the charge that a claim by this key on this order has to look at, or null.';


--
-- Name: check_order(text, bigint, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.check_order(p_order_id text, p_amount bigint, p_currency text) RETURNS void
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
BEGIN
    IF p_order_id IS NULL OR char_length(p_order_id) NOT BETWEEN 1 AND 64 THEN
        RAISE EXCEPTION 'p_order_id must have 1 to 64 characters' USING ERRCODE = 'IK101';
    END IF;
    IF p_amount IS NULL OR p_amount < 1 THEN
        RAISE EXCEPTION 'p_amount must be above 0' USING ERRCODE = 'IK101';
    END IF;
    IF p_currency IS NULL OR p_currency !~ '^[A-Z]{3}$' THEN
        RAISE EXCEPTION 'p_currency must be an ISO 4217 code' USING ERRCODE = 'IK101';
    END IF;
END;
$_$;


--
-- Name: FUNCTION check_order(p_order_id text, p_amount bigint, p_currency text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.check_order(p_order_id text, p_amount bigint, p_currency text) IS 'Internal: raises IK101 for an order number, amount or currency that no order can have.';


--
-- Name: check_second_payment(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.check_second_payment(p_charge_id text, p_paid_charge_id text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_charge payments.charges;
    v_paid   payments.charges;
BEGIN
    SELECT * INTO STRICT v_charge FROM payments.charges AS c WHERE c.charge_id = p_charge_id;
    SELECT * INTO STRICT v_paid FROM payments.charges AS c WHERE c.charge_id = p_paid_charge_id;
    IF v_charge.provider = v_paid.provider
        AND coalesce(nullif(v_charge.trade_no, '') = nullif(v_paid.trade_no, ''), v_charge.attempt = v_paid.attempt)
    THEN
        RETURN;
    END IF;
    PERFORM payments.open_case(
        p_kind => 'second_payment', p_order_id => v_charge.order_id, p_charge_id => p_charge_id,
        p_event_key => p_charge_id,
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'provider', v_charge.provider, 'trade_no', v_charge.trade_no, 'amount', v_charge.amount,
            'paid_by', p_paid_charge_id)));
END;
$$;


--
-- Name: FUNCTION check_second_payment(p_charge_id text, p_paid_charge_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.check_second_payment(p_charge_id text, p_paid_charge_id text) IS 'Internal: opens a case when a charge that succeeded is another payment than the one that paid the order.';


--
-- Name: claim_due_charge(text[], interval, interval, interval, text, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_due_charge(p_providers text[], p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_quiet interval DEFAULT '00:01:00'::interval, p_charge_id text DEFAULT NULL::text, p_checkout interval DEFAULT NULL::interval) RETURNS payments.due_charge
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_due   payments.charges;
    v_row   payments.charges;
    v_key   record;
    v_claim guard.result;
    v_held  boolean;
    v_paid  boolean;
    v_taken payments.due_charge;
BEGIN
    FOR v_due IN
        SELECT *
          FROM payments.charges AS c
         WHERE c.due_at <= v_now
           AND (p_charge_id IS NULL OR c.charge_id = p_charge_id)
           AND c.provider = ANY (p_providers)
         ORDER BY c.due_at
         LIMIT 100
    LOOP
        -- The key with this fence is the charge's; any other is about other work.
        SELECT i.state, i.request_path, i.request_hash, i.lease_until INTO v_key
          FROM guard.inspect(p_scope => v_due.merchant, p_key => v_due.idempotency_key) AS i
         WHERE i.fence = v_due.fence;
        v_held := coalesce(v_key.state = 'held', false);
        v_claim := NULL;
        IF v_key.state = 'in_doubt' THEN
            v_claim := guard.claim(
                p_scope => v_due.merchant, p_key => v_due.idempotency_key, p_request_path => v_key.request_path,
                p_request_hash => v_key.request_hash, p_lease => p_lease, p_ttl => p_ttl);
            CONTINUE WHEN v_claim.outcome <> 'claimed';
        END IF;

        SELECT o.paid_charge_id IS NOT NULL AND p_checkout IS NOT NULL INTO v_paid
          FROM payments.orders AS o WHERE o.order_id = v_due.order_id FOR NO KEY UPDATE;
        v_now := clock_timestamp();
        UPDATE payments.charges AS c
           SET status = CASE WHEN c.status = 'in_doubt' AND NOT v_held THEN 'processing' ELSE c.status END,
               fence = coalesce(v_claim.fence, c.fence),
               inquiries = c.inquiries + (NOT v_held)::int,
               due_at = CASE
                   WHEN v_held THEN v_key.lease_until
                   WHEN v_claim.fence IS NOT NULL OR c.status IN ('processing', 'in_doubt') THEN v_now + p_lease
                   WHEN c.status = 'pending' AND (v_paid OR c.created_at <= v_now - p_checkout)
                       THEN v_now + payments.inquiry_wait(c.inquiries + 1, false)
                   WHEN c.status = 'pending'
                       THEN least(v_now + payments.inquiry_wait(c.inquiries + 1, true), c.created_at + p_checkout)
               END
         WHERE c.charge_id = v_due.charge_id
           AND c.fence = v_due.fence
           AND c.due_at <= v_now
        RETURNING c.* INTO v_row;

        -- Somebody was faster, and has ended it or will.
        IF NOT FOUND AND v_claim.recovered THEN
            PERFORM guard.abandon(p_scope => v_due.merchant, p_key => v_due.idempotency_key, p_fence => v_claim.fence);
        ELSIF NOT FOUND AND v_claim.fence IS NOT NULL THEN
            PERFORM guard.release(p_scope => v_due.merchant, p_key => v_due.idempotency_key, p_fence => v_claim.fence);
        END IF;
        -- Nothing due any more: a notification ended it after its key was completed.
        CONTINUE WHEN v_row.charge_id IS NULL OR v_held OR v_row.due_at IS NULL;

        IF v_row.status = 'processing' THEN
            INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
            VALUES (v_row.order_id, v_row.charge_id, 'charge_taken_over', jsonb_build_object('by', 'reconciler'), v_now);
        END IF;
        v_taken.merchant := v_row.merchant;
        v_taken.key := v_row.idempotency_key;
        v_taken.fence := v_claim.fence;
        v_taken.quiet := coalesce(v_row.unanswered_at < v_now - p_quiet, true);
        -- A paid order is not to be paid again. Otherwise a later key of it may have
        -- handed out the same trade again: its buyer has time of their own.
        v_taken.closes := v_claim.fence IS NULL AND v_row.status = 'pending'
            AND (v_paid
                 OR coalesce(v_row.created_at <= v_now - p_checkout, false)
                 AND NOT EXISTS (SELECT FROM payments.charges AS c
                                  WHERE c.order_id = v_row.order_id AND c.provider = v_row.provider
                                    AND c.status IN ('processing', 'pending', 'in_doubt')
                                    AND c.created_at > v_now - p_checkout));
        v_taken.charge := v_row;
        RETURN v_taken;
    END LOOP;
    RETURN NULL;
END;
$$;


--
-- Name: FUNCTION claim_due_charge(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_charge_id text, p_checkout interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_due_charge(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_charge_id text, p_checkout interval) IS 'Takes the charge that is longest due for an inquiry at one of the providers, for a reconciler; null: nothing is due.
With a fence: the key was taken over too; ask the provider, then call finish_charge, release_charge or abandon_charge (a
charge that is succeeded, pending or failed is decided already, finish it). Without: ask the provider, then call
record_charge_inquiry. Comes back by itself, after growing waits, until it is ended. p_checkout: how long a buyer may take
to pay; null: for ever. After it, and once the order is paid otherwise, the charge comes with closes = true.';


--
-- Name: claim_due_refund(text[], interval, interval, interval, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_due_refund(p_providers text[], p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_quiet interval DEFAULT '00:01:00'::interval, p_refund_id text DEFAULT NULL::text) RETURNS payments.due_refund
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_due   payments.refunds;
    v_row   payments.refunds;
    v_key   record;
    v_claim guard.result;
    v_held  boolean;
    v_taken payments.due_refund;
BEGIN
    FOR v_due IN
        SELECT *
          FROM payments.refunds AS r
         WHERE r.due_at <= v_now
           AND (p_refund_id IS NULL OR r.refund_id = p_refund_id)
           AND EXISTS (SELECT FROM payments.charges AS c
                        WHERE c.charge_id = r.charge_id AND c.provider = ANY (p_providers))
         ORDER BY r.due_at
         LIMIT 100
    LOOP
        -- The key with this fence is the refund's; any other is about other work.
        SELECT i.state, i.request_path, i.request_hash, i.lease_until INTO v_key
          FROM guard.inspect(p_scope => v_due.merchant, p_key => v_due.idempotency_key) AS i
         WHERE i.fence = v_due.fence;
        v_held := coalesce(v_key.state = 'held', false);
        v_claim := NULL;
        IF v_key.state = 'in_doubt' THEN
            v_claim := guard.claim(
                p_scope => v_due.merchant, p_key => v_due.idempotency_key, p_request_path => v_key.request_path,
                p_request_hash => v_key.request_hash, p_lease => p_lease, p_ttl => p_ttl);
            CONTINUE WHEN v_claim.outcome <> 'claimed';
        END IF;

        PERFORM FROM payments.orders AS o WHERE o.order_id = v_due.order_id FOR NO KEY UPDATE;
        v_now := clock_timestamp();
        UPDATE payments.refunds AS r
           SET status = CASE WHEN r.status = 'in_doubt' AND NOT v_held THEN 'processing' ELSE r.status END,
               fence = coalesce(v_claim.fence, r.fence),
               inquiries = r.inquiries + (NOT v_held)::int,
               due_at = CASE
                   WHEN v_held THEN v_key.lease_until
                   WHEN v_claim.fence IS NOT NULL OR r.status IN ('processing', 'in_doubt') THEN v_now + p_lease
                   WHEN r.status = 'pending' THEN v_now + payments.inquiry_wait(r.inquiries + 1, true)
               END
         WHERE r.refund_id = v_due.refund_id
           AND r.fence = v_due.fence
           AND r.due_at <= v_now
        RETURNING r.* INTO v_row;

        -- Somebody was faster, and has ended it or will.
        IF NOT FOUND AND v_claim.recovered THEN
            PERFORM guard.abandon(p_scope => v_due.merchant, p_key => v_due.idempotency_key, p_fence => v_claim.fence);
        ELSIF NOT FOUND AND v_claim.fence IS NOT NULL THEN
            PERFORM guard.release(p_scope => v_due.merchant, p_key => v_due.idempotency_key, p_fence => v_claim.fence);
        END IF;
        -- Nothing due any more: a notification ended it after its key was completed.
        CONTINUE WHEN v_row.refund_id IS NULL OR v_held OR v_row.due_at IS NULL;

        IF v_row.status = 'processing' THEN
            INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
            VALUES (v_row.order_id, v_row.charge_id, 'refund_taken_over', jsonb_build_object('by', 'reconciler', 'refund_id', v_row.refund_id), v_now);
        END IF;
        v_taken.merchant := v_row.merchant;
        v_taken.key := v_row.idempotency_key;
        v_taken.fence := v_claim.fence;
        v_taken.quiet := coalesce(v_row.unanswered_at < v_now - p_quiet, true);
        v_taken.refund := payments.view_refund(v_row);
        RETURN v_taken;
    END LOOP;
    RETURN NULL;
END;
$$;


--
-- Name: FUNCTION claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text) IS 'Takes the refund that is longest due for an inquiry at one of the providers, for a reconciler; null: nothing is due.
With a fence: the key was taken over too; ask the provider, then call finish_refund, release_refund or abandon_refund (a
refund that is succeeded, pending or failed is decided already, finish it). Without: ask the provider, then call
record_refund_inquiry. Comes back by itself, after growing waits, until it is ended.';


--
-- Name: claim_outbox(integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_outbox(p_batch integer DEFAULT 20) RETURNS TABLE(order_id text, kind text, reference text, payload jsonb, attempts integer)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY
    WITH due AS (
        SELECT d.order_id, d.kind, d.reference
          FROM payments.outbox AS d
         WHERE d.delivered_at IS NULL AND d.due_at <= v_now
         ORDER BY d.due_at
         LIMIT p_batch
           FOR UPDATE SKIP LOCKED
    )
    UPDATE payments.outbox AS e
       SET attempts = e.attempts + 1,
           due_at = v_now + least(interval '10 seconds' * pow(2, least(e.attempts, 20)), interval '1 hour')
      FROM due
      JOIN payments.orders AS o ON o.order_id = due.order_id
      LEFT JOIN payments.refunds AS r ON r.refund_id = due.reference
     WHERE e.order_id = due.order_id AND e.kind = due.kind AND e.reference = due.reference
    RETURNING e.order_id, e.kind, e.reference,
              CASE e.kind
                  WHEN 'order_confirmation' THEN jsonb_build_object(
                      'order_id', o.order_id, 'charge_id', o.paid_charge_id, 'amount', o.amount, 'currency', o.currency)
                  WHEN 'refund_notice' THEN jsonb_build_object(
                      'order_id', o.order_id, 'refund_id', r.refund_id, 'amount', r.amount, 'currency', r.currency)
              END,
              e.attempts;
END;
$$;


--
-- Name: FUNCTION claim_outbox(p_batch integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_outbox(p_batch integer) IS 'Takes at most p_batch effects for delivery; call outbox_delivered for each that its receiver took. The others come back
after 10 seconds, doubled each time, an hour at the most. Deliver kind, order_id and reference along: together they
identify the effect.';


--
-- Name: close_order(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.close_order(p_order_id text, p_charge_id text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    UPDATE payments.orders AS o
       SET status = 'closed', updated_at = v_now
     WHERE o.order_id = p_order_id
       AND o.status IN ('pending', 'processing')
       AND NOT EXISTS (SELECT FROM payments.charges AS c
                        WHERE c.order_id = p_order_id
                          AND c.status IN ('processing', 'pending', 'in_doubt'));
    IF FOUND THEN
        INSERT INTO payments.journal (order_id, charge_id, event, at)
        VALUES (p_order_id, p_charge_id, 'order_closed', v_now);
    END IF;
END;
$$;


--
-- Name: FUNCTION close_order(p_order_id text, p_charge_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.close_order(p_order_id text, p_charge_id text) IS 'Internal: closes an order that nobody can pay any more and journals the charge whose trade was closed.';


--
-- Name: create_api_key(bytea, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.create_api_key(p_key_hash bytea, p_merchant text, p_label text DEFAULT ''::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    -- webhook is the scope of notifications: an api key must never reach it.
    IF p_merchant IS NULL OR char_length(p_merchant) NOT BETWEEN 1 AND 255 OR p_merchant = 'webhook' THEN
        RAISE EXCEPTION 'p_merchant must have 1 to 255 characters and not be webhook' USING ERRCODE = 'IK014';
    END IF;
    INSERT INTO payments.api_keys (key_hash, merchant, label, created_at)
    VALUES (p_key_hash, p_merchant, p_label, v_now)
    ON CONFLICT (key_hash) DO NOTHING;
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION create_api_key(p_key_hash bytea, p_merchant text, p_label text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.create_api_key(p_key_hash bytea, p_merchant text, p_label text) IS 'Stores the SHA-256 of a new api key for a merchant. Returns false, and changes nothing, when the key exists already.
Raises IK014 for a name that no merchant can have.';


--
-- Name: create_order(text, text, text, bytea, text, bigint, text, payments.order_item[], integer, jsonb, bytea, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval DEFAULT '24:00:00'::interval) RETURNS guard.result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
DECLARE
    v_claim guard.result;
    v_now   timestamptz;
BEGIN
    IF (char_length(p_order_id) BETWEEN 1 AND 64 AND p_amount > 0 AND p_currency ~ '^[A-Z]{3}$') IS NOT TRUE THEN
        PERFORM payments.check_order(p_order_id => p_order_id, p_amount => p_amount, p_currency => p_currency);
    END IF;
    v_claim := guard.claim(p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_ttl => p_ttl);
    IF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim;
    END IF;

    v_now := clock_timestamp();
    INSERT INTO payments.orders (order_id, merchant, amount, currency, status, created_at, updated_at)
    VALUES (p_order_id, p_merchant, p_amount, p_currency, 'pending', v_now, v_now)
    ON CONFLICT (order_id) DO NOTHING;
    IF NOT FOUND THEN
        PERFORM guard.release(p_scope => p_merchant, p_key => p_key, p_fence => v_claim.fence);
        v_claim.outcome := 'order_taken';
        v_claim.fence := NULL;
        v_claim.recovered := false;
        RETURN v_claim;
    END IF;
    INSERT INTO payments.order_items (order_id, sku, quantity)
    SELECT p_order_id, i.sku, sum(i.quantity)::bigint
      FROM unnest(p_items) AS i
     GROUP BY i.sku;
    INSERT INTO payments.journal (order_id, event, detail, at)
    VALUES (p_order_id, 'order_created', jsonb_build_object('amount', p_amount, 'currency', p_currency), v_now);

    RETURN guard.complete(p_scope => p_merchant, p_key => p_key, p_fence => v_claim.fence, p_status => p_response_status,
                          p_headers => p_response_headers, p_body => p_response_body);
END;
$_$;


--
-- Name: FUNCTION create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval) IS 'Claims the key, stores the order and completes the key with the given response, in one transaction. One row; outcomes:
those of guard.claim and guard.complete, and order_taken (the order id exists; the key is free again).';


--
-- Name: fail_refund(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.fail_refund(p_refund_id text, p_code text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_refund   payments.refunds;
    v_refunded bigint;
BEGIN
    SELECT * INTO STRICT v_refund FROM payments.refunds AS r WHERE r.refund_id = p_refund_id;
    -- A success that is told after this one is older: returned keeps it out.
    UPDATE payments.refunds AS r
       SET status = 'failed', failure_kind = 'returned', failure_code = p_code, failure_message = NULL, updated_at = v_now
     WHERE r.refund_id = p_refund_id;
    IF v_refund.status = 'failed' THEN
        RETURN;
    END IF;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (v_refund.order_id, v_refund.charge_id, 'refund_failed',
            jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'amount', v_refund.amount,
                                                 'failure_code', p_code)), v_now);

    IF v_refund.status = 'succeeded' THEN
        SELECT coalesce(sum(r.amount), 0)::bigint INTO v_refunded
          FROM payments.refunds AS r
         WHERE r.order_id = v_refund.order_id AND r.status = 'succeeded';
        UPDATE payments.orders AS o
           SET status = CASE WHEN v_refunded = 0 THEN 'paid'
                             WHEN v_refunded < o.amount THEN 'partially_refunded'
                             ELSE o.status END,
               updated_at = v_now
         WHERE o.order_id = v_refund.order_id;
        -- Nobody is told any more of money that does not come.
        DELETE FROM payments.outbox AS e
         WHERE e.order_id = v_refund.order_id AND e.kind = 'refund_notice' AND e.reference = p_refund_id
           AND e.delivered_at IS NULL;
    END IF;
    IF v_refund.status IN ('pending', 'succeeded') THEN
        -- One that was made past us may have a case already, under the provider's number.
        PERFORM payments.open_case(
            p_kind => 'refund_failed', p_order_id => v_refund.order_id, p_charge_id => v_refund.charge_id,
            p_event_key => CASE v_refund.idempotency_key WHEN '' THEN coalesce(v_refund.trade_no, p_refund_id) ELSE p_refund_id END,
            p_detail => jsonb_strip_nulls(jsonb_build_object(
                'refund_id', p_refund_id, 'trade_no', v_refund.trade_no, 'amount', v_refund.amount, 'failure_code', p_code)));
    END IF;
END;
$$;


--
-- Name: FUNCTION fail_refund(p_refund_id text, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.fail_refund(p_refund_id text, p_code text) IS 'Internal: a refund failed at its provider, for good. One that had succeeded gives its order back what may be refunded. One
that had succeeded or was pending opens a case: its buyer was promised the money.';


--
-- Name: finish_charge(text, text, bigint, text, text, text, jsonb, text, text, integer, jsonb, bytea); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) RETURNS payments.charge_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_status text;
    v_charge payments.charges;
    v_done   guard.result;
BEGIN
    IF p_status IS NULL OR p_status NOT IN ('pending', 'succeeded', 'failed') THEN
        RAISE EXCEPTION 'p_status must be pending, succeeded or failed' USING ERRCODE = 'IK101';
    END IF;

    -- Nothing outranks a success: its response can be stored first, which takes
    -- the key as hold does.
    IF p_status = 'succeeded' OR NOT guard.hold(p_scope => p_merchant, p_key => p_key, p_fence => p_fence) THEN
        v_done := guard.complete(p_scope => p_merchant, p_key => p_key, p_fence => p_fence, p_status => p_response_status,
                                 p_headers => p_response_headers, p_body => p_response_body);
        IF v_done.outcome <> 'completed' THEN
            RETURN ROW((v_done).*, NULL, NULL, NULL)::payments.charge_result;
        END IF;
    END IF;

    v_status := payments.advance_charge(
        p_merchant => p_merchant, p_charge_id => p_charge_id, p_status => p_status, p_trade_no => p_trade_no,
        p_next_action => p_next_action, p_failure_code => p_failure_code,
        p_failure_message => p_failure_message, p_completes => true);
    IF v_status <> p_status THEN
        -- A notification knew better and came first: answer what it said.
        SELECT * INTO v_charge FROM payments.charges AS c WHERE c.charge_id = p_charge_id;
        RETURN ROW('superseded', p_fence, false, NULL, NULL, NULL, NULL, NULL, NULL, v_charge)::payments.charge_result;
    END IF;

    IF v_done IS NULL THEN
        v_done := guard.complete(p_scope => p_merchant, p_key => p_key, p_fence => p_fence, p_status => p_response_status,
                                 p_headers => p_response_headers, p_body => p_response_body);
    END IF;
    RETURN ROW((v_done).*, NULL, NULL, NULL)::payments.charge_result;
END;
$$;


--
-- Name: FUNCTION finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) IS 'Records how a charge ended (pending: the buyer has still to pay; succeeded; failed: refused for good) and stores the
response under the key. One row; outcomes: those of guard.complete, and
  superseded  the charge is further than p_status already, see charge; the key is still held: call again with its status
              and a response that says so.
Raises IK101 for an unknown status or charge.';


--
-- Name: finish_refund(text, text, bigint, text, text, text, text, text, integer, jsonb, bytea); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.finish_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) RETURNS payments.refund_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_held   boolean;
    v_refund payments.refunds;
    v_done   guard.result;
    v_result payments.refund_result;
BEGIN
    IF p_status IS NULL OR p_status NOT IN ('pending', 'succeeded', 'failed') THEN
        RAISE EXCEPTION 'p_status must be pending, succeeded or failed' USING ERRCODE = 'IK101';
    END IF;

    v_held := guard.hold(p_scope => p_merchant, p_key => p_key, p_fence => p_fence);
    IF v_held THEN
        v_refund := payments.advance_refund(
            p_merchant => p_merchant, p_refund_id => p_refund_id, p_status => p_status, p_trade_no => p_trade_no,
            p_failure_code => p_failure_code, p_failure_message => p_failure_message, p_completes => true);
        v_result.refund := payments.view_refund(v_refund);
        IF v_refund.status <> p_status THEN
            -- A notification knew better and came first: answer what it said.
            v_result.outcome := 'superseded';
            v_result.fence := p_fence;
            v_result.recovered := false;
            RETURN v_result;
        END IF;
    END IF;

    v_done := guard.complete(p_scope => p_merchant, p_key => p_key, p_fence => p_fence, p_status => p_response_status,
                             p_headers => p_response_headers, p_body => p_response_body);
    IF v_done.outcome = 'completed' THEN
        UPDATE payments.refunds AS r SET fence = 0 WHERE r.refund_id = p_refund_id;
    END IF;
    v_result.outcome := v_done.outcome;
    v_result.fence := v_done.fence;
    v_result.recovered := v_done.recovered;
    v_result.response_status := v_done.response_status;
    v_result.response_headers := v_done.response_headers;
    v_result.response_body := v_done.response_body;
    v_result.retry_after_ms := v_done.retry_after_ms;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION finish_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.finish_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) IS 'Records how a refund ended (pending: the provider is still at work; succeeded; failed: refused for good) and stores the
response under the key. One row; outcomes: those of guard.complete, and
  superseded  the refund is further than p_status already, see refund; the key is still held: call again with its status
              and a response that says so.
Raises IK101 for an unknown status or refund.';


--
-- Name: get_charge(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_charge(p_merchant text, p_charge_id text) RETURNS SETOF payments.charges
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT *
      FROM payments.charges AS c
     WHERE c.charge_id = p_charge_id AND c.merchant = p_merchant;
END;
$$;


--
-- Name: FUNCTION get_charge(p_merchant text, p_charge_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.get_charge(p_merchant text, p_charge_id text) IS 'The charge as it is now; no row when it does not exist or belongs to another merchant.';


--
-- Name: get_order(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_order(p_merchant text, p_order_id text) RETURNS TABLE(order_id text, amount bigint, currency text, status text, paid_charge_id text, created_at timestamp with time zone, updated_at timestamp with time zone)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT o.order_id, o.amount, o.currency, o.status, o.paid_charge_id, o.created_at, o.updated_at
      FROM payments.orders AS o
     WHERE o.order_id = p_order_id AND o.merchant = p_merchant;
END;
$$;


--
-- Name: FUNCTION get_order(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.get_order(p_merchant text, p_order_id text) IS 'The order as it is now; no row when it does not exist or belongs to another merchant.';


--
-- Name: give_back_stock(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.give_back_stock(p_order_id text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz;
BEGIN
    IF NOT EXISTS (SELECT FROM payments.order_items AS i WHERE i.order_id = p_order_id AND i.stock = 'reserved')
        OR EXISTS (SELECT FROM payments.charges AS c
                    WHERE c.order_id = p_order_id AND c.status IN ('processing', 'pending', 'in_doubt'))
    THEN
        RETURN;
    END IF;
    PERFORM payments.lock_stock(p_order_id => p_order_id);
    v_now := clock_timestamp();
    UPDATE payments.inventory AS n
       SET reserved = n.reserved - i.quantity, updated_at = v_now
      FROM payments.order_items AS i
     WHERE i.order_id = p_order_id AND i.stock = 'reserved' AND n.sku = i.sku;
    UPDATE payments.order_items AS i SET stock = 'free' WHERE i.order_id = p_order_id AND i.stock = 'reserved';
END;
$$;


--
-- Name: FUNCTION give_back_stock(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.give_back_stock(p_order_id text) IS 'Internal: frees the reserved items of an order when none of its charges is open. The caller has locked the order.';


--
-- Name: inquiry_wait(integer, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.inquiry_wait(p_inquiries integer, p_pending boolean) RETURNS interval
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF p_pending THEN
        RETURN least(interval '1 minute' * pow(2, least(p_inquiries, 20)), interval '1 day');
    END IF;
    RETURN least(interval '2 seconds' * pow(2, least(p_inquiries, 20)), interval '1 hour');
END;
$$;


--
-- Name: FUNCTION inquiry_wait(p_inquiries integer, p_pending boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.inquiry_wait(p_inquiries integer, p_pending boolean) IS 'Internal: the wait before the next inquiry, given how many there were: in doubt 2 seconds, doubled each time, an hour at
the most; pending, that is when the buyer has still to pay, a minute, doubled each time, a day at the most.';


--
-- Name: journal_unanswered(text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.journal_unanswered(p_merchant text, p_charge_id text, p_refund_id text, p_code text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    SELECT c.order_id, c.charge_id, CASE WHEN p_refund_id IS NULL THEN 'charge_unanswered' ELSE 'refund_unanswered' END,
           jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'code', p_code)), v_now
      FROM payments.charges AS c
     WHERE c.charge_id = p_charge_id AND c.merchant = p_merchant;
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION journal_unanswered(p_merchant text, p_charge_id text, p_refund_id text, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.journal_unanswered(p_merchant text, p_charge_id text, p_refund_id text, p_code text) IS 'Journals charge_unanswered, or refund_unanswered where p_refund_id is not null: the provider did not answer, or answered
p_code and no verdict. Changes nothing else. Returns false for an unknown charge.';


--
-- Name: list_api_keys(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_api_keys(p_merchant text DEFAULT NULL::text) RETURNS TABLE(key_id text, merchant text, label text, created_at timestamp with time zone, revoked_at timestamp with time zone)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT left(encode(a.key_hash, 'hex'), 16), a.merchant, a.label, a.created_at, a.revoked_at
      FROM payments.api_keys AS a
     WHERE p_merchant IS NULL OR a.merchant = p_merchant
     ORDER BY a.merchant, a.created_at, a.key_hash;
END;
$$;


--
-- Name: FUNCTION list_api_keys(p_merchant text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_api_keys(p_merchant text) IS 'The api keys of a merchant, or all. key_id, the first 16 hexadecimal digits of the key''s SHA-256, names a key in the
server''s log and to revoke_api_key; the key itself cannot be found out from it.';


--
-- Name: lock_stock(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.lock_stock(p_order_id text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    PERFORM
       FROM payments.inventory AS n
      WHERE n.sku IN (SELECT i.sku FROM payments.order_items AS i WHERE i.order_id = p_order_id)
      ORDER BY n.sku
        FOR NO KEY UPDATE;
END;
$$;


--
-- Name: FUNCTION lock_stock(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.lock_stock(p_order_id text) IS 'Internal: locks the stock of an order''s items until the transaction ends.';


--
-- Name: open_case(text, text, text, text, jsonb); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.open_case(p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    INSERT INTO payments.cases (kind, order_id, charge_id, event_key, detail, opened_at)
    VALUES (p_kind, p_order_id, p_charge_id, coalesce(p_event_key, ''), p_detail, v_now)
    ON CONFLICT (kind, order_id, event_key) DO NOTHING;
    IF FOUND THEN
        INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
        VALUES (p_order_id, p_charge_id, 'case_' || p_kind, p_detail, v_now);
    END IF;
END;
$$;


--
-- Name: FUNCTION open_case(p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.open_case(p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb) IS 'Internal: records a case for a person, once per kind, order and event.';


--
-- Name: open_trade_no(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.open_trade_no(p_order_id text, p_provider text) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN (SELECT c.trade_no
              FROM payments.charges AS c
             WHERE c.order_id = p_order_id AND c.provider = p_provider AND c.status = 'pending' AND c.trade_no <> ''
             ORDER BY c.created_at DESC
             LIMIT 1);
END;
$$;


--
-- Name: FUNCTION open_trade_no(p_order_id text, p_provider text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.open_trade_no(p_order_id text, p_provider text) IS 'Internal: the provider''s number of the order''s latest trade that waits for its buyer there, or null.';


--
-- Name: operator_ask(text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_ask(p_charge_id text, p_refund_id text, p_actor text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now  timestamptz;
    v_work record;
BEGIN
    IF num_nonnulls(p_charge_id, p_refund_id) <> 1 THEN
        RAISE EXCEPTION 'one of p_charge_id and p_refund_id must be given' USING ERRCODE = 'IK101';
    END IF;
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who asks, in 1 to 255 characters' USING ERRCODE = 'IK101';
    END IF;
    SELECT w.* INTO v_work
      FROM (SELECT c.order_id, c.charge_id, c.merchant, c.idempotency_key
              FROM payments.charges AS c WHERE c.charge_id = p_charge_id
            UNION ALL
            SELECT r.order_id, r.charge_id, r.merchant, r.idempotency_key
              FROM payments.refunds AS r WHERE r.refund_id = p_refund_id) AS w;
    IF NOT FOUND THEN
        RETURN 'gone';
    END IF;
    IF EXISTS (SELECT FROM guard.inspect(p_scope => v_work.merchant, p_key => v_work.idempotency_key) AS i
                WHERE i.state = 'held') THEN
        RETURN 'held';
    END IF;

    PERFORM FROM payments.orders AS o WHERE o.order_id = v_work.order_id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    IF p_charge_id IS NOT NULL THEN
        UPDATE payments.charges AS c
           SET due_at = least(c.due_at, v_now)
         WHERE c.charge_id = p_charge_id AND c.due_at IS NOT NULL;
    ELSE
        UPDATE payments.refunds AS r
           SET due_at = least(r.due_at, v_now)
         WHERE r.refund_id = p_refund_id AND r.due_at IS NOT NULL;
    END IF;
    IF NOT FOUND THEN
        RETURN 'ended';
    END IF;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (v_work.order_id, v_work.charge_id, 'operator_ask',
            jsonb_strip_nulls(jsonb_build_object('actor', btrim(p_actor), 'refund_id', p_refund_id)), v_now);
    RETURN 'due';
END;
$$;


--
-- Name: FUNCTION operator_ask(p_charge_id text, p_refund_id text, p_actor text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_ask(p_charge_id text, p_refund_id text, p_actor text) IS 'For operators: makes the inquiry about a charge or a refund (one of the two is null) due now, journalled as operator_ask with
p_actor. Returns:
  due    claim_due_charge or claim_due_refund takes it next.
  held   a holder is at work; nothing changed.
  ended  it has its end, nothing is left to ask; nothing changed.
  gone   there is no such charge or refund.
Raises IK101 for arguments out of range.';


--
-- Name: operator_cases(bigint, text, text, text, interval, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_cases(p_case_id bigint DEFAULT NULL::bigint, p_kind text DEFAULT NULL::text, p_order_id text DEFAULT NULL::text, p_state text DEFAULT NULL::text, p_older_than interval DEFAULT NULL::interval, p_limit integer DEFAULT 100) RETURNS TABLE(case_id bigint, kind text, order_id text, known boolean, detail jsonb, opened_at timestamp with time zone, resolved_at timestamp with time zone, resolved_by text, reason text)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF p_kind NOT IN ('second_payment', 'amount_mismatch', 'unknown_order', 'unknown_charge', 'oversold', 'paid_after_close',
                      'refund_failed', 'refund_undelivered')
    THEN
        RAISE EXCEPTION 'p_kind must be second_payment, amount_mismatch, unknown_order, unknown_charge, oversold, '
            'paid_after_close, refund_failed or refund_undelivered, or null for all' USING ERRCODE = 'IK014';
    END IF;
    IF p_state NOT IN ('open', 'resolved') THEN
        RAISE EXCEPTION 'p_state must be open or resolved, or null for both' USING ERRCODE = 'IK014';
    END IF;
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 100000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 100000' USING ERRCODE = 'IK014';
    END IF;
    RETURN QUERY
    SELECT s.case_id, s.kind, s.order_id, EXISTS (SELECT FROM payments.orders AS o WHERE o.order_id = s.order_id), s.detail,
           s.opened_at, s.resolved_at, s.resolved_by, s.reason
      FROM payments.cases AS s
     WHERE (p_case_id IS NULL OR s.case_id = p_case_id)
       AND (p_kind IS NULL OR s.kind = p_kind)
       AND (p_order_id IS NULL OR s.order_id = p_order_id)
       AND (p_state IS NULL OR (p_state = 'open') = (s.resolved_at IS NULL))
       AND (p_older_than IS NULL OR s.opened_at <= v_now - p_older_than)
     ORDER BY s.resolved_at DESC NULLS FIRST, s.opened_at, s.case_id
     LIMIT p_limit;
END;
$$;


--
-- Name: FUNCTION operator_cases(p_case_id bigint, p_kind text, p_order_id text, p_state text, p_older_than interval, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_cases(p_case_id bigint, p_kind text, p_order_id text, p_state text, p_older_than interval, p_limit integer) IS 'For operators: p_limit cases (1 to 100000): the open ones, the oldest first, then the resolved ones, the newest first. p_state is
open or resolved, p_older_than the time since a case was opened; null is no condition. known tells whether the order is one of ours.
Raises IK014 for arguments out of range.';


--
-- Name: operator_find(text, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_find(p_text text, p_limit integer DEFAULT 100) RETURNS TABLE(kind text, id text, order_id text, scope text, key text, provider text, trade_no text, status text, amount bigint, currency text, at timestamp with time zone)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT s.kind, s.id, s.order_id, s.scope, s.key, s.provider, s.trade_no, s.status, s.amount, s.currency, s.at
      FROM (SELECT 1, 'order', o.order_id, o.order_id, o.merchant, NULL, NULL, NULL, o.status, o.amount, o.currency,
                   o.created_at
              FROM payments.orders AS o
             WHERE o.order_id = p_text
            UNION ALL
            SELECT 2, 'charge', c.charge_id, c.order_id, c.merchant, c.idempotency_key, c.provider, c.trade_no, c.status,
                   c.amount, c.currency, c.created_at
              FROM payments.charges AS c
             WHERE p_text IN (c.charge_id, c.trade_no, c.idempotency_key)
            UNION ALL
            SELECT 3, 'refund', r.refund_id, r.order_id, r.merchant, r.idempotency_key, c.provider, r.trade_no, r.status,
                   r.amount, r.currency, r.created_at
              FROM payments.refunds AS r
              JOIN payments.charges AS c ON c.charge_id = r.charge_id
             WHERE p_text IN (r.refund_id, r.trade_no, r.idempotency_key)
            UNION ALL
            SELECT 4, 'case', t.case_id::text, t.order_id, NULL, NULL, NULL, t.detail ->> 'trade_no', t.kind, NULL, NULL,
                   t.opened_at
              FROM payments.cases AS t
             WHERE p_text IN (t.order_id, t.detail ->> 'trade_no') AND t.resolved_at IS NULL
           ) AS s (place, kind, id, order_id, scope, key, provider, trade_no, status, amount, currency, at)
     ORDER BY s.place, s.at DESC, s.id
     LIMIT p_limit;
END;
$$;


--
-- Name: FUNCTION operator_find(p_text text, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_find(p_text text, p_limit integer) IS 'For operators: orders, charges, refunds and open cases that carry a number: the order''s, the charge''s, the refund''s, the
provider''s, or the idempotency key that started them. Reads all charges and refunds.';


--
-- Name: operator_in_doubt(integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_in_doubt(p_limit integer DEFAULT 100) RETURNS TABLE(kind text, id text, order_id text, scope text, key text, provider text, amount bigint, currency text, status text, failure_code text, since timestamp with time zone, due_at timestamp with time zone, inquiries integer)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT s.kind, s.id, s.order_id, s.scope, s.key, s.provider, s.amount, s.currency, s.status, s.failure_code, s.since,
           s.due_at, s.inquiries
      FROM (SELECT 'charge', c.charge_id, c.order_id, c.merchant, c.idempotency_key, c.provider, c.amount, c.currency,
                   c.status, c.failure_code, c.created_at, c.due_at, c.inquiries
              FROM payments.charges AS c
             WHERE c.due_at IS NOT NULL AND c.status <> 'pending'
            UNION ALL
            SELECT 'refund', r.refund_id, r.order_id, r.merchant, r.idempotency_key, c.provider, r.amount, r.currency,
                   r.status, r.failure_code, r.created_at, r.due_at, r.inquiries
              FROM payments.refunds AS r
              JOIN payments.charges AS c ON c.charge_id = r.charge_id
             WHERE r.due_at IS NOT NULL AND r.status <> 'pending'
           ) AS s (kind, id, order_id, scope, key, provider, amount, currency, status, failure_code, since, due_at, inquiries)
      LEFT JOIN LATERAL guard.inspect(p_scope => s.scope, p_key => s.key) AS i ON true
     -- A notification may have decided it: then only its key is left, if that.
     WHERE i.state = 'in_doubt' OR i.state IS DISTINCT FROM 'held' AND s.status IN ('processing', 'in_doubt')
     ORDER BY s.since
     LIMIT p_limit;
END;
$$;


--
-- Name: FUNCTION operator_in_doubt(p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_in_doubt(p_limit integer) IS 'For operators: the p_limit oldest charges and refunds in doubt: begun, without an end, and without a holder at work. due_at is
when the reconciler asks next.';


--
-- Name: operator_order(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_order(p_order_id text) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_order jsonb;
BEGIN
    SELECT to_jsonb(o.*) INTO v_order FROM payments.orders AS o WHERE o.order_id = p_order_id;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    RETURN v_order || jsonb_build_object(
        'items', (SELECT coalesce(jsonb_agg(to_jsonb(i.*) - 'order_id' ORDER BY i.sku), '[]')
                    FROM payments.order_items AS i WHERE i.order_id = p_order_id),
        'charges', (SELECT coalesce(jsonb_agg(to_jsonb(c.*) - ARRAY['order_id', 'merchant', 'next_action', 'fence']
                                              ORDER BY c.created_at), '[]')
                      FROM payments.charges AS c WHERE c.order_id = p_order_id),
        'refunds', (SELECT coalesce(jsonb_agg(to_jsonb(r.*) - ARRAY['order_id', 'merchant', 'fence'] ORDER BY r.created_at), '[]')
                      FROM payments.refunds AS r WHERE r.order_id = p_order_id),
        'cases', (SELECT coalesce(jsonb_agg(to_jsonb(s.*) - 'order_id' ORDER BY s.opened_at), '[]')
                    FROM payments.cases AS s WHERE s.order_id = p_order_id),
        'story', (SELECT coalesce(jsonb_agg(to_jsonb(t.*) ORDER BY t.place), '[]')
                    FROM (SELECT row_number() OVER () AS place, e.* FROM payments.order_story(p_order_id => p_order_id) AS e) AS t));
END;
$$;


--
-- Name: FUNCTION operator_order(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_order(p_order_id text) IS 'For operators: an order with its items, charges, refunds, cases and its story in time order, as one JSON object; null when
there is no such order. It holds no client secret or payment link.';


--
-- Name: operator_orders_of(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_orders_of(p_scope text, p_key text) RETURNS SETOF text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT c.order_id FROM payments.charges AS c WHERE c.merchant = p_scope AND c.idempotency_key = p_key
    UNION
    SELECT r.order_id FROM payments.refunds AS r WHERE r.merchant = p_scope AND r.idempotency_key = p_key
    UNION
    SELECT j.order_id FROM payments.journal AS j WHERE p_scope = 'webhook' AND j.event = 'notified' AND j.detail ->> 'key' = p_key
    UNION
    SELECT s.order_id FROM payments.cases AS s WHERE p_scope = 'webhook' AND s.event_key = p_key;
END;
$$;


--
-- Name: FUNCTION operator_orders_of(p_scope text, p_key text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_orders_of(p_scope text, p_key text) IS 'For operators: the orders that were charged or refunded with a key, or that a notification was about. Reads all charges, refunds
and, for a notification, the journal.';


--
-- Name: operator_resolve_case(bigint, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_resolve_case(p_case_id bigint, p_actor text, p_reason text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now  timestamptz := clock_timestamp();
    v_case payments.cases;
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    IF p_reason IS NULL OR char_length(btrim(p_reason)) NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_reason must say why, in 1 to 1000 characters' USING ERRCODE = 'IK014';
    END IF;

    UPDATE payments.cases AS c
       SET resolved_at = v_now, resolved_by = btrim(p_actor), reason = btrim(p_reason)
     WHERE c.case_id = p_case_id AND c.resolved_at IS NULL
    RETURNING c.* INTO v_case;
    IF NOT FOUND THEN
        RETURN CASE WHEN EXISTS (SELECT FROM payments.cases AS c WHERE c.case_id = p_case_id) THEN 'ended' ELSE 'gone' END;
    END IF;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (v_case.order_id, v_case.charge_id, 'operator_resolve_case',
            jsonb_build_object('case_id', p_case_id, 'kind', v_case.kind, 'actor', v_case.resolved_by, 'reason', v_case.reason), v_now);
    RETURN 'resolved';
END;
$$;


--
-- Name: FUNCTION operator_resolve_case(p_case_id bigint, p_actor text, p_reason text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_resolve_case(p_case_id bigint, p_actor text, p_reason text) IS 'For operators: ends a case that p_actor has settled, journalled as operator_resolve_case with p_reason. It moves no money.
Returns:
  resolved  it is no longer open.
  ended     it was resolved before; nothing changed.
  gone      there is no such case.
Raises IK014 for arguments out of range.';


--
-- Name: operator_take(text, text, text, text, text, boolean, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean DEFAULT false, p_lease interval DEFAULT '00:01:00'::interval) RETURNS payments.operator_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now    timestamptz;
    v_result payments.operator_result;
    v_charge payments.charges;
    v_refund payments.refunds;
BEGIN
    SELECT t.outcome, t.fence INTO v_result.outcome, v_result.fence
      FROM guard.operator_take(p_scope => p_scope, p_key => p_key, p_action => p_action, p_actor => p_actor,
                               p_reason => p_reason, p_force => p_force, p_lease => p_lease) AS t;
    IF v_result.outcome <> 'taken' THEN
        RETURN v_result;
    END IF;

    -- The fence before this one is that of the work's last claim.
    PERFORM
       FROM payments.orders AS o
      WHERE o.order_id IN (
            SELECT c.order_id FROM payments.charges AS c
             WHERE c.due_at IS NOT NULL AND c.merchant = p_scope AND c.idempotency_key = p_key AND c.fence = v_result.fence - 1
            UNION ALL
            SELECT r.order_id FROM payments.refunds AS r
             WHERE r.due_at IS NOT NULL AND r.merchant = p_scope AND r.idempotency_key = p_key AND r.fence = v_result.fence - 1)
        FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    UPDATE payments.charges AS c
       SET status = CASE c.status WHEN 'in_doubt' THEN 'processing' ELSE c.status END,
           fence = v_result.fence, due_at = v_now + p_lease, updated_at = v_now
     WHERE c.due_at IS NOT NULL AND c.merchant = p_scope AND c.idempotency_key = p_key
       AND c.fence = v_result.fence - 1
    RETURNING c.* INTO v_charge;
    UPDATE payments.refunds AS r
       SET status = CASE r.status WHEN 'in_doubt' THEN 'processing' ELSE r.status END,
           fence = v_result.fence, due_at = v_now + p_lease, updated_at = v_now
     WHERE r.due_at IS NOT NULL AND r.merchant = p_scope AND r.idempotency_key = p_key
       AND r.fence = v_result.fence - 1
    RETURNING r.* INTO v_refund;
    IF v_charge.charge_id IS NULL AND v_refund.refund_id IS NULL THEN
        RETURN v_result;
    END IF;

    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (coalesce(v_charge.order_id, v_refund.order_id), coalesce(v_charge.charge_id, v_refund.charge_id),
            'operator_' || p_action,
            jsonb_strip_nulls(jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason),
                                                 'refund_id', v_refund.refund_id)),
            v_now);
    IF v_charge.charge_id IS NOT NULL THEN
        v_result.charge := v_charge;
    ELSE
        v_result.refund := payments.view_refund(v_refund);
    END IF;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval) IS 'For operators: as guard.operator_take, and takes over what the key started too: the charge or the refund in the row, to be
ended with finish_charge, release_charge, finish_refund or release_refund and this fence. Journalled as operator_release
or operator_resolve with actor and reason. Neither charge nor refund: the key is of other work, end it with guard''s
functions.';


--
-- Name: order_story(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.order_story(p_order_id text) RETURNS TABLE(at timestamp with time zone, source text, event text, subject text, detail jsonb)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    WITH started AS (
        SELECT c.merchant AS scope, c.idempotency_key AS key, c.charge_id AS id
          FROM payments.charges AS c WHERE c.order_id = p_order_id
        UNION ALL
        SELECT r.merchant, r.idempotency_key, r.refund_id
          FROM payments.refunds AS r WHERE r.order_id = p_order_id
    ), used AS (
        SELECT s.scope, s.key, string_agg(s.id, ', ' ORDER BY s.id) AS ids FROM started AS s GROUP BY s.scope, s.key
    ), keys AS (
        SELECT u.ids, i.* FROM used AS u CROSS JOIN LATERAL guard.inspect(p_scope => u.scope, p_key => u.key) AS i
    )
    SELECT s.at, s.source, s.event, s.subject, s.detail
      FROM (SELECT 1, j.entry_id, j.at, 'journal', j.event, coalesce(j.detail ->> 'refund_id', j.charge_id, j.order_id), j.detail
              FROM payments.journal AS j WHERE j.order_id = p_order_id
            UNION ALL
            SELECT 0, 0, k.created_at, 'key', 'key_claimed', k.ids,
                   jsonb_build_object('scope', k.scope, 'key', k.key, 'request', k.request_path)
              FROM keys AS k
            UNION ALL
            SELECT 0, 0, k.locked_at, 'key', 'key_taken_over', k.ids, jsonb_build_object('key', k.key, 'fence', k.fence)
              FROM keys AS k WHERE k.locked_at > k.created_at
            UNION ALL
            SELECT 2, 0, k.completed_at, 'key', 'response_stored', k.ids,
                   jsonb_build_object('key', k.key, 'status', k.response_status, 'bytes', k.response_bytes)
              FROM keys AS k WHERE k.completed_at IS NOT NULL
            UNION ALL
            SELECT 2, 0, k.lease_until, 'key', 'lease_ended', k.ids, jsonb_build_object('key', k.key)
              FROM keys AS k WHERE k.state = 'in_doubt'
            UNION ALL
            SELECT 2, 0, e.created_at, 'outbox', e.kind || '_written', e.reference, '{}'::jsonb
              FROM payments.outbox AS e WHERE e.order_id = p_order_id
            UNION ALL
            SELECT 3, 0, e.delivered_at, 'outbox', e.kind || '_delivered', e.reference,
                   jsonb_build_object('attempts', e.attempts)
              FROM payments.outbox AS e WHERE e.order_id = p_order_id AND e.delivered_at IS NOT NULL
           ) AS s (place, entry, at, source, event, subject, detail)
     ORDER BY s.at, s.place, s.entry;
END;
$$;


--
-- Name: FUNCTION order_story(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.order_story(p_order_id text) IS 'For operators: what happened to an order, oldest first: its journal, the claims and stored responses of its keys as far as
they are not purged, and its effects. source is journal, key or outbox; subject names the charge or refund.';


--
-- Name: outbox_delivered(text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.outbox_delivered(p_order_id text, p_kind text, p_reference text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    UPDATE payments.outbox AS e
       SET delivered_at = v_now
     WHERE e.order_id = p_order_id AND e.kind = p_kind AND e.reference = p_reference AND e.delivered_at IS NULL;
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION outbox_delivered(p_order_id text, p_kind text, p_reference text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.outbox_delivered(p_order_id text, p_kind text, p_reference text) IS 'Marks an effect as delivered; false when it is not there or was delivered before.';


--
-- Name: record_charge_inquiry(text, text, text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF p_status = 'closed' THEN
        p_status := payments.advance_charge(
            p_merchant => p_merchant, p_charge_id => p_charge_id, p_status => 'failed', p_trade_no => p_trade_no,
            p_next_action => NULL, p_failure_code => 'closed', p_failure_message => p_failure_message,
            p_completes => true);
        IF p_status = 'failed' THEN
            PERFORM payments.close_order(
                p_order_id => (SELECT c.order_id FROM payments.charges AS c WHERE c.charge_id = p_charge_id),
                p_charge_id => p_charge_id);
        END IF;
        RETURN p_status;
    END IF;
    -- When it is asked about next is decided already, by claim_due_charge.
    IF p_status = 'pending' AND EXISTS (
        SELECT FROM payments.charges AS c
         WHERE c.charge_id = p_charge_id AND c.merchant = p_merchant AND c.status = 'pending')
    THEN
        RETURN p_status;
    END IF;
    IF p_status IN ('pending', 'succeeded', 'failed') THEN
        RETURN payments.advance_charge(
            p_merchant => p_merchant, p_charge_id => p_charge_id, p_status => p_status, p_trade_no => p_trade_no,
            p_next_action => NULL,
            p_failure_code => CASE p_status WHEN 'failed' THEN p_failure_code END,
            p_failure_message => CASE p_status WHEN 'failed' THEN p_failure_message END,
            p_completes => true);
    END IF;
    IF p_status IS NULL OR p_status NOT IN ('in_doubt', 'unsent') THEN
        RAISE EXCEPTION 'p_status must be pending, succeeded, failed, closed, unsent or in_doubt' USING ERRCODE = 'IK101';
    END IF;
    PERFORM payments.settle_attempt(
        p_merchant => p_merchant, p_charge_id => p_charge_id,
        p_status => CASE p_status WHEN 'unsent' THEN 'failed' ELSE p_status END,
        p_failure_kind => CASE p_status WHEN 'unsent' THEN 'unsent' END,
        p_code => p_failure_code, p_message => p_failure_message);
    SELECT c.status INTO p_status FROM payments.charges AS c WHERE c.charge_id = p_charge_id;
    RETURN p_status;
END;
$$;


--
-- Name: FUNCTION record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) IS 'Records what the provider told about a charge that claim_due_charge gave without a fence: pending, succeeded, failed
(refused for good), closed (its trade can never be paid any more: the order is closed too, unless another charge of it is
open), unsent (the provider has no such trade: free to be charged again) or in_doubt (no answer). Forward only; unsent and
in_doubt change no pending charge. Returns the charge''s status after it. Raises IK101 for another status or an unknown
charge.';


--
-- Name: record_payment(payments.orders, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_payment(p_order payments.orders, p_provider text, p_trade_no text) RETURNS payments.charges
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_id     text := 'ch_' || replace(gen_random_uuid()::text, '-', '');
    v_charge payments.charges;
BEGIN
    INSERT INTO payments.charges AS c (
        charge_id, order_id, merchant, idempotency_key, fence, provider, method, amount, currency, attempt, status,
        trade_no, due_at, created_at, updated_at)
    VALUES (
        v_id, p_order.order_id, p_order.merchant, '', 0, p_provider, '', p_order.amount, p_order.currency, 1, 'processing',
        p_trade_no, v_now, v_now, v_now)
    RETURNING c.* INTO v_charge;
    RETURN v_charge;
END;
$$;


--
-- Name: FUNCTION record_payment(p_order payments.orders, p_provider text, p_trade_no text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_payment(p_order payments.orders, p_provider text, p_trade_no text) IS 'Internal: a charge for a trade that was paid without one, for advance_charge to end.';


--
-- Name: record_refund(text, text, text, text, bigint, bigint, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_refund(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_order  payments.orders;
    v_known  text;
    v_amount bigint := p_refunded;
    v_id     text := p_refund_id;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_order_id;
    IF v_order.paid_charge_id IS DISTINCT FROM p_charge_id THEN
        PERFORM payments.refund_second_payment(
            p_order => v_order, p_charge_id => p_charge_id, p_event => p_event, p_refund_id => p_refund_id,
            p_refunded => p_refunded, p_refunded_total => p_refunded_total, p_code => p_code);
        RETURN;
    END IF;

    SELECT r.refund_id INTO v_known
      FROM payments.refunds AS r
     WHERE r.order_id = p_order_id
       AND (r.refund_id = p_refund_id OR r.idempotency_key = '' AND r.trade_no = p_refund_id);
    IF FOUND AND p_event = 'refund_failed' THEN
        PERFORM payments.fail_refund(p_refund_id => v_known, p_code => p_code);
        RETURN;
    ELSIF FOUND THEN
        PERFORM payments.advance_refund(
            p_merchant => v_order.merchant, p_refund_id => v_known, p_status => 'succeeded', p_trade_no => NULL,
            p_failure_code => NULL, p_failure_message => NULL, p_completes => false);
        IF p_refunded_total IS NULL THEN
            RETURN;
        END IF;
        -- The total may hold one that was made past us before, and is told later or never.
        v_id := NULL;
    END IF;

    IF p_event <> 'refund_failed' THEN
        SELECT least(coalesce(p_refunded, p_refunded_total - m.made), v_order.amount - m.made) INTO v_amount
          FROM (SELECT coalesce(sum(r.amount), 0)::bigint
                  FROM payments.refunds AS r
                 WHERE r.order_id = p_order_id AND r.status IN ('pending', 'succeeded')) AS m (made);
        IF v_amount <= 0 THEN
            -- What was given back is known in full already.
            RETURN;
        END IF;
    END IF;
    -- A number that was given past us need be unique for its trade only, and an
    -- event's key may be too long for one. Where it can be kept it has to be: it
    -- tells begin_refund that this refund is made.
    IF v_id IS NULL OR char_length(v_id) > 64 OR EXISTS (SELECT FROM payments.refunds AS r WHERE r.refund_id = v_id) THEN
        v_id := 'rf_' || replace(gen_random_uuid()::text, '-', '');
    END IF;
    INSERT INTO payments.refunds (
        refund_id, order_id, charge_id, merchant, idempotency_key, fence, amount, currency, status, trade_no,
        due_at, created_at, updated_at)
    VALUES (
        v_id, p_order_id, p_charge_id, v_order.merchant, '', 0, v_amount, v_order.currency, 'pending',
        CASE WHEN v_known IS NULL THEN nullif(p_refund_id, v_id) END, v_now, v_now, v_now);
    IF p_event = 'refund_failed' THEN
        PERFORM payments.fail_refund(p_refund_id => v_id, p_code => p_code);
    ELSE
        PERFORM payments.advance_refund(
            p_merchant => v_order.merchant, p_refund_id => v_id, p_status => 'succeeded', p_trade_no => NULL,
            p_failure_code => NULL, p_failure_message => NULL, p_completes => true);
    END IF;
END;
$$;


--
-- Name: FUNCTION record_refund(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_refund(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) IS 'Internal: records a refund that a provider reports, made or failed, and moves the order with it. p_refunded is its amount;
where only the total is told, what that has above all known refunds was made past us.';


--
-- Name: record_refund_inquiry(text, text, text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_refund payments.refunds;
BEGIN
    IF p_status IN ('pending', 'undelivered', 'succeeded', 'failed') THEN
        v_refund := payments.advance_refund(
            p_merchant => p_merchant, p_refund_id => p_refund_id,
            p_status => CASE p_status WHEN 'undelivered' THEN 'pending' ELSE p_status END, p_trade_no => p_trade_no,
            p_failure_code => p_failure_code, p_failure_message => p_failure_message,
            p_completes => true);
        IF p_status = 'undelivered' THEN
            PERFORM payments.undelivered_refund(
                p_order_id => v_refund.order_id, p_charge_id => v_refund.charge_id, p_refund_id => p_refund_id,
                p_amount => v_refund.amount, p_code => p_failure_code);
        END IF;
        RETURN v_refund.status;
    END IF;
    IF p_status IS NULL OR p_status NOT IN ('in_doubt', 'unsent') THEN
        RAISE EXCEPTION 'p_status must be pending, undelivered, succeeded, failed, unsent or in_doubt' USING ERRCODE = 'IK101';
    END IF;
    PERFORM payments.settle_refund(
        p_merchant => p_merchant, p_refund_id => p_refund_id,
        p_status => CASE p_status WHEN 'unsent' THEN 'failed' ELSE p_status END,
        p_failure_kind => CASE p_status WHEN 'unsent' THEN 'unsent' END,
        p_code => p_failure_code, p_message => p_failure_message);
    SELECT r.status INTO p_status FROM payments.refunds AS r WHERE r.refund_id = p_refund_id;
    RETURN p_status;
END;
$$;


--
-- Name: FUNCTION record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) IS 'Records what the provider told about a refund that claim_due_refund gave without a fence: pending, undelivered
(pending, and waits for the merchant: opens a case), succeeded, failed
(refused for good), unsent (the provider has no such trade: free to be tried again) or in_doubt (no answer). Forward
only; unsent and in_doubt change no pending refund. Returns the refund''s status after it. Raises IK101 for another
status or an unknown refund.';


--
-- Name: refund_second_payment(payments.orders, text, text, text, bigint, bigint, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refund_second_payment(p_order payments.orders, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_case_id bigint;
    v_back    bigint;
BEGIN
    IF p_event = 'refund_failed' THEN
        PERFORM payments.open_case(
            p_kind => p_event, p_order_id => p_order.order_id, p_charge_id => p_charge_id, p_event_key => p_refund_id,
            p_detail => jsonb_strip_nulls(jsonb_build_object(
                'refund_id', p_refund_id, 'amount', p_refunded, 'failure_code', p_code)));
        RETURN;
    END IF;
    IF EXISTS (SELECT FROM payments.journal AS j
                WHERE j.order_id = p_order.order_id AND j.charge_id = p_charge_id
                  AND j.event = 'second_payment_refunded' AND j.detail ->> 'refund_id' = p_refund_id)
    THEN
        -- Stripe has several events for one refund.
        RETURN;
    END IF;

    UPDATE payments.cases AS c
       SET detail = c.detail || jsonb_build_object('refunded', greatest(
               p_refunded_total, coalesce((c.detail ->> 'refunded')::bigint, 0) + coalesce(p_refunded, 0)))
     WHERE c.kind = 'second_payment' AND c.order_id = p_order.order_id AND c.charge_id = p_charge_id
       AND c.resolved_at IS NULL
    RETURNING c.case_id, (c.detail ->> 'refunded')::bigint INTO v_case_id, v_back;
    IF v_back >= p_order.amount THEN
        UPDATE payments.cases AS c SET resolved_at = v_now WHERE c.case_id = v_case_id;
    END IF;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (p_order.order_id, p_charge_id, 'second_payment_refunded', jsonb_build_object('refund_id', p_refund_id), v_now);
END;
$$;


--
-- Name: FUNCTION refund_second_payment(p_order payments.orders, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.refund_second_payment(p_order payments.orders, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) IS 'Internal: records a refund, made or failed, of a payment beside the one that paid the order.';


--
-- Name: refuse_journal_change(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refuse_journal_change() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RAISE EXCEPTION 'payments.journal is append-only: % refused', tg_op USING ERRCODE = 'IK102';
END;
$$;


--
-- Name: FUNCTION refuse_journal_change(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.refuse_journal_change() IS 'Trigger: raises IK102 on UPDATE, DELETE and TRUNCATE of the journal.';


--
-- Name: refuse_order_removal(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refuse_order_removal() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF EXISTS (SELECT FROM payments.charges AS c WHERE c.order_id = old.order_id) THEN
        RAISE EXCEPTION 'order % has charges: its removal is refused', old.order_id USING ERRCODE = 'IK103';
    END IF;
    RETURN old;
END;
$$;


--
-- Name: FUNCTION refuse_order_removal(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.refuse_order_removal() IS 'Trigger: raises IK103 on DELETE of an order that has charges.';


--
-- Name: release_charge(text, text, bigint, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.release_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_failure_code text, p_failure_message text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF NOT guard.hold(p_scope => p_merchant, p_key => p_key, p_fence => p_fence) THEN
        RETURN false;
    END IF;
    PERFORM payments.settle_attempt(
        p_merchant => p_merchant, p_charge_id => p_charge_id, p_status => 'failed', p_failure_kind => 'unsent',
        p_code => p_failure_code, p_message => p_failure_message);
    IF EXISTS (SELECT FROM payments.charges AS c WHERE c.charge_id = p_charge_id AND c.status <> 'failed') THEN
        -- A notification was faster: the next request is told what it said.
        PERFORM guard.abandon(p_scope => p_merchant, p_key => p_key, p_fence => p_fence);
        RETURN false;
    END IF;
    RETURN guard.release(p_scope => p_merchant, p_key => p_key, p_fence => p_fence);
END;
$$;


--
-- Name: FUNCTION release_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_failure_code text, p_failure_message text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.release_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_failure_code text, p_failure_message text) IS 'Records that an attempt surely moved no money and deletes its key: a retry starts anew. Returns false, and changes
nothing, when the fence is stale; false too, and the key stays in doubt, where a notification has told otherwise.
Raises IK101 for an unknown charge.';


--
-- Name: release_refund(text, text, bigint, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF NOT guard.hold(p_scope => p_merchant, p_key => p_key, p_fence => p_fence) THEN
        RETURN false;
    END IF;
    PERFORM payments.settle_refund(
        p_merchant => p_merchant, p_refund_id => p_refund_id, p_status => 'failed',
        p_failure_kind => 'unsent', p_code => p_failure_code, p_message => p_failure_message);
    IF EXISTS (SELECT FROM payments.refunds AS r WHERE r.refund_id = p_refund_id AND r.status <> 'failed') THEN
        -- A notification was faster: the next request is told what it said.
        PERFORM guard.abandon(p_scope => p_merchant, p_key => p_key, p_fence => p_fence);
        RETURN false;
    END IF;
    RETURN guard.release(p_scope => p_merchant, p_key => p_key, p_fence => p_fence);
END;
$$;


--
-- Name: FUNCTION release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text) IS 'Records that a refund surely moved no money yet and deletes its key: a retry starts anew. Returns false, and changes
nothing, when the fence is stale; false too, and the key stays in doubt, where a notification has told otherwise.
Raises IK101 for an unknown refund.';


--
-- Name: reserve_stock(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.reserve_stock(p_order_id text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now   timestamptz;
    v_short boolean;
BEGIN
    IF NOT EXISTS (SELECT FROM payments.order_items AS i WHERE i.order_id = p_order_id AND i.stock = 'free') THEN
        RETURN true;
    END IF;
    PERFORM payments.lock_stock(p_order_id => p_order_id);
    SELECT coalesce(bool_or(n.sku IS NULL OR n.on_hand - n.reserved < i.quantity), false) INTO v_short
      FROM payments.order_items AS i
      LEFT JOIN payments.inventory AS n ON n.sku = i.sku
     WHERE i.order_id = p_order_id AND i.stock = 'free';
    IF v_short THEN
        RETURN false;
    END IF;
    v_now := clock_timestamp();
    UPDATE payments.inventory AS n
       SET reserved = n.reserved + i.quantity, updated_at = v_now
      FROM payments.order_items AS i
     WHERE i.order_id = p_order_id AND i.stock = 'free' AND n.sku = i.sku;
    UPDATE payments.order_items AS i SET stock = 'reserved' WHERE i.order_id = p_order_id AND i.stock = 'free';
    RETURN true;
END;
$$;


--
-- Name: FUNCTION reserve_stock(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.reserve_stock(p_order_id text) IS 'Internal: reserves the free items of an order, all or none; false when one is short. The caller has locked the order.';


--
-- Name: revoke_api_key(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.revoke_api_key(p_key_id text) RETURNS TABLE(outcome text, merchant text, label text, revoked_at timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF p_key_id IS NULL OR p_key_id !~ '^[0-9a-f]{16}$' THEN
        RAISE EXCEPTION 'p_key_id must be 16 hexadecimal digits, as list_api_keys has them' USING ERRCODE = 'IK014';
    END IF;
    RETURN QUERY
    WITH known AS (
        SELECT a.key_hash, a.revoked_at
          FROM payments.api_keys AS a
         WHERE left(encode(a.key_hash, 'hex'), 16) = p_key_id
           FOR UPDATE
    )
    UPDATE payments.api_keys AS a
       SET revoked_at = coalesce(a.revoked_at, v_now)
      FROM known AS k
     WHERE a.key_hash = k.key_hash
    RETURNING CASE WHEN k.revoked_at IS NULL THEN 'revoked' ELSE 'already' END, a.merchant, a.label, a.revoked_at;
END;
$_$;


--
-- Name: FUNCTION revoke_api_key(p_key_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.revoke_api_key(p_key_id text) IS 'Revokes one api key, named as list_api_keys names it; it cannot be taken back. One row, outcome revoked or already (it was
before, at revoked_at); no row when there is no such key. A server that knows the key refuses it within 5 seconds. Raises
IK014 for what is no key id.';


--
-- Name: set_stock(text, bigint); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.set_stock(p_sku text, p_on_hand bigint) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    INSERT INTO payments.inventory AS n (sku, on_hand, updated_at)
    VALUES (p_sku, p_on_hand, v_now)
    ON CONFLICT (sku) DO UPDATE SET on_hand = excluded.on_hand, updated_at = excluded.updated_at;
END;
$$;


--
-- Name: FUNCTION set_stock(p_sku text, p_on_hand bigint); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.set_stock(p_sku text, p_on_hand bigint) IS 'Sets the pieces of a sku that are there, reserved ones included. Fails when more are reserved than that.';


--
-- Name: settle_attempt(text, text, text, text, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.settle_attempt(p_merchant text, p_charge_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean DEFAULT false) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz;
    v_order_id text;
BEGIN
    SELECT o.order_id INTO v_order_id
      FROM payments.charges AS c
      JOIN payments.orders AS o ON o.order_id = c.order_id
     WHERE c.charge_id = p_charge_id AND c.merchant = p_merchant
       FOR NO KEY UPDATE OF o;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'charge % of merchant % does not exist', p_charge_id, p_merchant USING ERRCODE = 'IK101';
    END IF;

    v_now := clock_timestamp();
    UPDATE payments.charges AS c
       SET status = p_status,
           failure_kind = p_failure_kind,
           failure_code = p_code,
           failure_message = p_message,
           due_at = CASE p_status WHEN 'in_doubt' THEN v_now + payments.inquiry_wait(c.inquiries, false) END,
           unanswered_at = CASE WHEN p_status = 'in_doubt' AND NOT p_answered THEN c.unanswered_at END,
           updated_at = v_now
     WHERE c.charge_id = p_charge_id
       AND c.status = 'processing';
    IF FOUND THEN
        IF p_status = 'failed' THEN
            PERFORM payments.give_back_stock(p_order_id => v_order_id);
        END IF;
        INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
        VALUES (v_order_id, p_charge_id,
                CASE p_status WHEN 'failed' THEN 'charge_released' ELSE 'charge_in_doubt' END,
                jsonb_strip_nulls(jsonb_build_object('code', p_code)), v_now);
    END IF;
END;
$$;


--
-- Name: FUNCTION settle_attempt(p_merchant text, p_charge_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.settle_attempt(p_merchant text, p_charge_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean) IS 'Internal: moves a processing charge to failed (unsent) or in_doubt and journals it. Raises IK101 for an unknown charge.';


--
-- Name: settle_refund(text, text, text, text, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.settle_refund(p_merchant text, p_refund_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean DEFAULT false) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz;
    v_refund payments.refunds;
BEGIN
    PERFORM
       FROM payments.refunds AS r
       JOIN payments.orders AS o ON o.order_id = r.order_id
      WHERE r.refund_id = p_refund_id AND r.merchant = p_merchant
        FOR NO KEY UPDATE OF o;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'refund % of merchant % does not exist', p_refund_id, p_merchant USING ERRCODE = 'IK101';
    END IF;

    v_now := clock_timestamp();
    UPDATE payments.refunds AS r
       SET status = p_status,
           failure_kind = p_failure_kind,
           failure_code = p_code,
           failure_message = p_message,
           due_at = CASE p_status WHEN 'in_doubt' THEN v_now + payments.inquiry_wait(r.inquiries, false) END,
           unanswered_at = CASE WHEN p_status = 'in_doubt' AND NOT p_answered THEN r.unanswered_at END,
           updated_at = v_now
     WHERE r.refund_id = p_refund_id
       AND r.status = 'processing'
    RETURNING r.* INTO v_refund;
    IF FOUND THEN
        INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
        VALUES (v_refund.order_id, v_refund.charge_id,
                CASE p_status WHEN 'failed' THEN 'refund_released' ELSE 'refund_in_doubt' END,
                jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'code', p_code)), v_now);
    END IF;
END;
$$;


--
-- Name: FUNCTION settle_refund(p_merchant text, p_refund_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.settle_refund(p_merchant text, p_refund_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean) IS 'Internal: moves a processing refund to failed (unsent) or in_doubt and journals it. Raises IK101 for an unknown refund.';


--
-- Name: take_stock(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.take_stock(p_order_id text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz;
BEGIN
    IF NOT payments.reserve_stock(p_order_id => p_order_id) THEN
        RETURN false;
    END IF;
    IF NOT EXISTS (SELECT FROM payments.order_items AS i WHERE i.order_id = p_order_id AND i.stock = 'reserved') THEN
        RETURN true;
    END IF;
    PERFORM payments.lock_stock(p_order_id => p_order_id);
    v_now := clock_timestamp();
    UPDATE payments.inventory AS n
       SET on_hand = n.on_hand - i.quantity, reserved = n.reserved - i.quantity, updated_at = v_now
      FROM payments.order_items AS i
     WHERE i.order_id = p_order_id AND i.stock = 'reserved' AND n.sku = i.sku;
    UPDATE payments.order_items AS i SET stock = 'taken' WHERE i.order_id = p_order_id AND i.stock = 'reserved';
    RETURN true;
END;
$$;


--
-- Name: FUNCTION take_stock(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.take_stock(p_order_id text) IS 'Internal: sells the items of an order, once; false when stock that was given back is gone. The caller has locked the order.';


--
-- Name: unasked(text[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.unasked(p_providers text[]) RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN (
        SELECT coalesce(jsonb_object_agg(n.provider, n.number), '{}')
          FROM (SELECT s.provider, count(*) AS number
                  FROM (SELECT c.provider FROM payments.charges AS c WHERE c.due_at IS NOT NULL
                        UNION ALL
                        SELECT c.provider
                          FROM payments.refunds AS r
                          JOIN payments.charges AS c ON c.charge_id = r.charge_id
                         WHERE r.due_at IS NOT NULL) AS s
                 WHERE s.provider <> ALL (p_providers)
                 GROUP BY s.provider) AS n);
END;
$$;


--
-- Name: FUNCTION unasked(p_providers text[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.unasked(p_providers text[]) IS 'How many charges and refunds have no end yet at each provider that is not one of p_providers, by its name.';


--
-- Name: undelivered_refund(text, text, text, bigint, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.undelivered_refund(p_order_id text, p_charge_id text, p_refund_id text, p_amount bigint, p_code text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_refund payments.refunds;
BEGIN
    SELECT * INTO v_refund FROM payments.refunds AS r WHERE r.order_id = p_order_id AND r.refund_id = p_refund_id;
    IF v_refund.status = 'succeeded' THEN
        -- Told late: it has arrived since.
        RETURN;
    END IF;
    PERFORM payments.open_case(
        p_kind => 'refund_undelivered', p_order_id => p_order_id, p_charge_id => p_charge_id, p_event_key => p_refund_id,
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'refund_id', p_refund_id, 'trade_no', v_refund.trade_no, 'amount', p_amount, 'failure_code', p_code)));
END;
$$;


--
-- Name: FUNCTION undelivered_refund(p_order_id text, p_charge_id text, p_refund_id text, p_amount bigint, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.undelivered_refund(p_order_id text, p_charge_id text, p_refund_id text, p_amount bigint, p_code text) IS 'Internal: opens a case, once per refund, for one that waits at its provider because it cannot be given to the buyer.';


--
-- Name: view_refund(payments.refunds); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.view_refund(p_refund payments.refunds) RETURNS payments.refund_view
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_charge payments.charges;
BEGIN
    SELECT * INTO STRICT v_charge FROM payments.charges AS c WHERE c.charge_id = p_refund.charge_id;
    RETURN ROW(
        p_refund.refund_id, p_refund.order_id, p_refund.charge_id, v_charge.provider, p_refund.amount,
        p_refund.currency, p_refund.status, p_refund.trade_no, p_refund.failure_code, p_refund.failure_message,
        p_refund.created_at, p_refund.updated_at, v_charge.trade_no, v_charge.attempt,
        v_charge.amount)::payments.refund_view;
END;
$$;


--
-- Name: FUNCTION view_refund(p_refund payments.refunds); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.view_refund(p_refund payments.refunds) IS 'Internal: a refund as its merchant may see it.';


--
-- Name: idempotency_keys; Type: TABLE; Schema: guard; Owner: -
--

CREATE TABLE guard.idempotency_keys (
    scope text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    request_path text NOT NULL,
    request_hash bytea NOT NULL,
    fence bigint NOT NULL,
    response_status integer,
    response_headers jsonb,
    response_body bytea,
    locked_at timestamp with time zone NOT NULL,
    lease_until timestamp with time zone NOT NULL,
    completed_at timestamp with time zone,
    created_at timestamp with time zone NOT NULL,
    expires_at timestamp with time zone NOT NULL
)
WITH (fillfactor='70', autovacuum_vacuum_scale_factor='0.02');


--
-- Name: TABLE idempotency_keys; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON TABLE guard.idempotency_keys IS 'One row per idempotency key. Read and written only by the functions of this schema.';


--
-- Name: COLUMN idempotency_keys.scope; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.scope IS 'Who owns the key: the merchant for API calls, ''webhook'' for notifications. 1 to 255 characters.';


--
-- Name: COLUMN idempotency_keys.key; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.key IS 'The idempotency key as the client made it. 1 to 255 characters.';


--
-- Name: COLUMN idempotency_keys.request_path; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.request_path IS 'Method and path of the request, such as ''POST /v1/charges''. 1 to 2048 characters.';


--
-- Name: COLUMN idempotency_keys.request_hash; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.request_hash IS 'SHA-256 of the raw request body, 32 bytes.';


--
-- Name: COLUMN idempotency_keys.fence; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.fence IS 'Number of the newest claim. Starts at the claim''s time in microseconds since 1970 and grows by one with each claim of the row, so that a key that was deleted and claimed again never repeats a fence.';


--
-- Name: COLUMN idempotency_keys.response_status; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.response_status IS 'HTTP status of the stored response, 100 to 599; null until completed.';


--
-- Name: COLUMN idempotency_keys.response_headers; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.response_headers IS 'Stored response headers, a JSON object; null until completed.';


--
-- Name: COLUMN idempotency_keys.response_body; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.response_body IS 'Stored response body, byte for byte; null until completed.';


--
-- Name: COLUMN idempotency_keys.locked_at; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.locked_at IS 'When the newest claim was made.';


--
-- Name: COLUMN idempotency_keys.lease_until; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.lease_until IS 'Until when the newest claim is held; after that an equal request may take the work over.';


--
-- Name: COLUMN idempotency_keys.completed_at; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.completed_at IS 'When the response was stored; null while the work is running or in doubt.';


--
-- Name: COLUMN idempotency_keys.created_at; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.created_at IS 'When the key was first claimed in its present life.';


--
-- Name: COLUMN idempotency_keys.expires_at; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.idempotency_keys.expires_at IS 'End of the key''s life: from then on a claim starts anew, whether the row was purged or not.';


--
-- Name: operator_log; Type: TABLE; Schema: guard; Owner: -
--

CREATE TABLE guard.operator_log (
    scope text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    fence bigint NOT NULL,
    action text NOT NULL,
    actor text NOT NULL,
    reason text NOT NULL,
    forced boolean NOT NULL,
    at timestamp with time zone NOT NULL,
    CONSTRAINT action_is_known CHECK ((action = ANY (ARRAY['release'::text, 'resolve'::text])))
);


--
-- Name: TABLE operator_log; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON TABLE guard.operator_log IS 'Keys that a person ended: who, when and why. Outlives the keys; nothing deletes from it.';


--
-- Name: COLUMN operator_log.scope; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.operator_log.scope IS 'Who owns the key.';


--
-- Name: COLUMN operator_log.key; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.operator_log.key IS 'The idempotency key.';


--
-- Name: COLUMN operator_log.fence; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.operator_log.fence IS 'The fence with which the person held the key.';


--
-- Name: COLUMN operator_log.action; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.operator_log.action IS 'release: freed for a new attempt; resolve: ended with a response.';


--
-- Name: COLUMN operator_log.actor; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.operator_log.actor IS 'Who did it.';


--
-- Name: COLUMN operator_log.reason; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.operator_log.reason IS 'Why, in the actor''s words.';


--
-- Name: COLUMN operator_log.forced; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.operator_log.forced IS 'True when a holder was still at work.';


--
-- Name: COLUMN operator_log.at; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.operator_log.at IS 'When the key was taken.';


--
-- Name: api_keys; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.api_keys (
    key_hash bytea NOT NULL,
    merchant text NOT NULL,
    label text DEFAULT ''::text NOT NULL,
    created_at timestamp with time zone NOT NULL,
    revoked_at timestamp with time zone,
    CONSTRAINT api_keys_key_hash_check CHECK ((octet_length(key_hash) = 32)),
    CONSTRAINT api_keys_merchant_check CHECK ((((char_length(merchant) >= 1) AND (char_length(merchant) <= 255)) AND (merchant <> 'webhook'::text)))
);


--
-- Name: TABLE api_keys; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.api_keys IS 'SHA-256 of each api key; the key itself is shown once, when it is made.';


--
-- Name: COLUMN api_keys.key_hash; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.api_keys.key_hash IS 'SHA-256 of the api key, 32 bytes.';


--
-- Name: COLUMN api_keys.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.api_keys.merchant IS 'The merchant that the key speaks for: the scope of its idempotency keys. ''webhook'' is the scope of notifications.';


--
-- Name: COLUMN api_keys.label; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.api_keys.label IS 'What the key is for, in the operator''s words.';


--
-- Name: COLUMN api_keys.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.api_keys.created_at IS 'When the key was made.';


--
-- Name: COLUMN api_keys.revoked_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.api_keys.revoked_at IS 'When the key stopped being accepted; null while it is.';


--
-- Name: cases; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.cases (
    case_id bigint NOT NULL,
    kind text NOT NULL COLLATE pg_catalog."C",
    order_id text NOT NULL COLLATE pg_catalog."C",
    charge_id text,
    event_key text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    detail jsonb NOT NULL,
    opened_at timestamp with time zone NOT NULL,
    resolved_at timestamp with time zone,
    resolved_by text,
    reason text,
    CONSTRAINT cases_kind_check CHECK ((kind = ANY (ARRAY['second_payment'::text, 'amount_mismatch'::text, 'unknown_order'::text, 'unknown_charge'::text, 'oversold'::text, 'paid_after_close'::text, 'refund_failed'::text, 'refund_undelivered'::text])))
);


--
-- Name: TABLE cases; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.cases IS 'What a person has to look at: money that moved in a way that no rule settles.';


--
-- Name: COLUMN cases.case_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.case_id IS 'Number of the case.';


--
-- Name: COLUMN cases.kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.kind IS 'second_payment: another trade paid the order too, refund it; amount_mismatch: a payment over another amount, not applied; unknown_order, unknown_charge: a payment for something we do not have; oversold: paid, but the stock was given back before; paid_after_close: paid after the provider had closed it; refund_failed: the buyer did not get a refund that had been promised; refund_undelivered: its money waits at the provider until somebody says where to.';


--
-- Name: COLUMN cases.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.order_id IS 'The order number that the event names.';


--
-- Name: COLUMN cases.charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.charge_id IS 'The charge, where it is known.';


--
-- Name: COLUMN cases.event_key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.event_key IS 'What tells it from others of the order: a trade, a charge, a refund or a notification.';


--
-- Name: COLUMN cases.detail; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.detail IS 'Facts of the case; never a secret or a card.';


--
-- Name: COLUMN cases.opened_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.opened_at IS 'When it was found.';


--
-- Name: COLUMN cases.resolved_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.resolved_at IS 'When it was settled; null while it is open.';


--
-- Name: COLUMN cases.resolved_by; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.resolved_by IS 'Who settled it; null where a refund or a charge did, or nobody yet.';


--
-- Name: COLUMN cases.reason; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.reason IS 'What that person said to it.';


--
-- Name: cases_case_id_seq; Type: SEQUENCE; Schema: payments; Owner: -
--

ALTER TABLE payments.cases ALTER COLUMN case_id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME payments.cases_case_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: inventory; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.inventory (
    sku text NOT NULL COLLATE pg_catalog."C",
    on_hand bigint NOT NULL,
    reserved bigint DEFAULT 0 NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    CONSTRAINT inventory_on_hand_check CHECK ((on_hand >= 0)),
    CONSTRAINT inventory_reserved_check CHECK ((reserved >= 0)),
    CONSTRAINT inventory_sku_check CHECK (((char_length(sku) >= 1) AND (char_length(sku) <= 128))),
    CONSTRAINT never_oversold CHECK ((reserved <= on_hand))
)
WITH (fillfactor='50');


--
-- Name: TABLE inventory; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.inventory IS 'Stock: what is there, and how much of it is reserved for charges that are running.';


--
-- Name: COLUMN inventory.sku; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.inventory.sku IS 'Stock keeping unit, 1 to 128 characters.';


--
-- Name: COLUMN inventory.on_hand; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.inventory.on_hand IS 'Pieces that are there, reserved ones included.';


--
-- Name: COLUMN inventory.reserved; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.inventory.reserved IS 'Pieces promised to charges that have not ended.';


--
-- Name: COLUMN inventory.updated_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.inventory.updated_at IS 'When one of the numbers last changed.';


--
-- Name: journal; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.journal (
    entry_id bigint NOT NULL,
    order_id text NOT NULL COLLATE pg_catalog."C",
    charge_id text,
    event text NOT NULL,
    detail jsonb DEFAULT '{}'::jsonb NOT NULL,
    at timestamp with time zone NOT NULL
);


--
-- Name: TABLE journal; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.journal IS 'Everything that happened to an order, in the order in which it happened. Append-only.';


--
-- Name: COLUMN journal.entry_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.journal.entry_id IS 'Grows with time; has gaps where a transaction was rolled back.';


--
-- Name: COLUMN journal.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.journal.order_id IS 'The order.';


--
-- Name: COLUMN journal.charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.journal.charge_id IS 'The charge, where the event belongs to one.';


--
-- Name: COLUMN journal.event; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.journal.event IS 'What happened, such as charge_started or charge_succeeded.';


--
-- Name: COLUMN journal.detail; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.journal.detail IS 'Facts of the event; never a secret or a card.';


--
-- Name: COLUMN journal.at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.journal.at IS 'When it happened.';


--
-- Name: journal_entry_id_seq; Type: SEQUENCE; Schema: payments; Owner: -
--

ALTER TABLE payments.journal ALTER COLUMN entry_id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME payments.journal_entry_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: order_items; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.order_items (
    order_id text NOT NULL COLLATE pg_catalog."C",
    sku text NOT NULL COLLATE pg_catalog."C",
    quantity bigint NOT NULL,
    stock text DEFAULT 'free'::text NOT NULL,
    CONSTRAINT order_items_quantity_check CHECK ((quantity > 0)),
    CONSTRAINT order_items_stock_check CHECK ((stock = ANY (ARRAY['free'::text, 'reserved'::text, 'taken'::text])))
)
WITH (fillfactor='70');


--
-- Name: TABLE order_items; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.order_items IS 'What an order buys, and where its stock stands.';


--
-- Name: COLUMN order_items.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_items.order_id IS 'The order.';


--
-- Name: COLUMN order_items.sku; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_items.sku IS 'What is bought; stands in payments.inventory.';


--
-- Name: COLUMN order_items.quantity; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_items.quantity IS 'How many pieces.';


--
-- Name: COLUMN order_items.stock; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_items.stock IS 'free: nothing held; reserved: held by a charge that has not ended; taken: sold.';


--
-- Name: outbox; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.outbox (
    order_id text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL COLLATE pg_catalog."C",
    reference text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    created_at timestamp with time zone NOT NULL,
    due_at timestamp with time zone NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    delivered_at timestamp with time zone
);


--
-- Name: TABLE outbox; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.outbox IS 'Effects that a customer sees, such as a confirmation mail: written with the state change, delivered at least once.';


--
-- Name: COLUMN outbox.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.order_id IS 'The order.';


--
-- Name: COLUMN outbox.kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.kind IS 'order_confirmation or refund_notice.';


--
-- Name: COLUMN outbox.reference; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.reference IS 'The refund, where there is one effect per refund; empty otherwise.';


--
-- Name: COLUMN outbox.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.created_at IS 'When the state changed.';


--
-- Name: COLUMN outbox.due_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.due_at IS 'When the effect may next be claimed for delivery.';


--
-- Name: COLUMN outbox.attempts; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.attempts IS 'How often delivery was begun.';


--
-- Name: COLUMN outbox.delivered_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.delivered_at IS 'When the receiver took it.';


--
-- Name: payonce_schema_version; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.payonce_schema_version (
    version integer NOT NULL
);


--
-- Data for Name: idempotency_keys; Type: TABLE DATA; Schema: guard; Owner: -
--

INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-new', 'POST /v1/orders', '\x2cc70f9b6855d67c9ae23a17a475190b24a87ce4ae803ba1fd53967d5008e981', 1797763826006850, 201, '{"Location": "/v1/orders/new", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a226e6577222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a22746561222c227175616e74697479223a327d5d7d', '2026-12-20 10:50:26.00685+00', '2026-12-20 10:51:26.00685+00', '2026-12-20 10:50:26.008448+00', '2026-12-20 10:50:26.00685+00', '2036-11-22 10:50:26.008448+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122010502700000000000015', 'POST /webhooks/wechat', '\x7162600ab9f352fee46edb8ed778004e5cbc25a5d93e7d5f6bea8837e3781abd', 1797763827095775, 200, '{}', '\x', '2026-12-20 10:50:27.095775+00', '2026-12-20 10:51:27.095775+00', '2026-12-20 10:50:27.1107+00', '2026-12-20 10:50:27.095775+00', '2036-11-22 10:50:27.1107+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-refusing-1', 'POST /v1/refunds', '\xa11a1d745729ae3a90159c6051ffd3be51f03f348bcc2126c11d4cd7a157ca97', 1797763827124990, 402, '{"Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d6423726566756e645f6465636c696e6564222c227469746c65223a225468652070726f766964657220726566757365642074686520726566756e6420666f7220676f6f64222c22737461747573223a3430322c22636f6465223a22726566756e645f6465636c696e6564222c227265747279223a226e65775f6b6579222c226f726465725f6964223a227265667573696e67222c226368617267655f6964223a2263685f3031613239333133303537383731333439363832363630373266616365653430222c22726566756e645f6964223a227265667573696e672d31222c2270726f76696465725f636f6465223a224e4f545f454e4f554748222c2270726f76696465725f6d657373616765223a22e59fbae69cace8b4a6e688b7e4bd99e9a29de4b88de8b6b3efbc8ce8afb7e58585e580bce5908ee9878de696b0e58f91e8b5b7227d', '2026-12-20 10:50:27.12499+00', '2026-12-20 10:51:27.12499+00', '2026-12-20 10:50:27.163064+00', '2026-12-20 10:50:27.12499+00', '2036-11-22 10:50:27.163064+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dying', 'POST /v1/charges', '\xe6dc715ede055bed322c5b902c5dc7304a6cee8fad282539f86940edfa8cd2fc', 1797763829281961, 201, '{"Location": "/v1/charges/ch_01a293130e21760da71bc0806206df8e", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133306532313736306461373162633038303632303664663865222c226f726465725f6964223a226479696e67222c2270726f7669646572223a22737472697065222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f323034386233623737376532643061643762383834663365222c226e6578745f616374696f6e223a7b22636c69656e745f736563726574223a2270695f3230343862336237373765326430616437623838346633655f7365637265745f393562383262656135326139356664363839626663373333227d2c22637265617465645f6174223a22323032362d31322d32305431303a35303a32392e3238323139315a227d', '2026-12-20 10:50:29.281961+00', '2026-12-20 10:51:29.281961+00', '2026-12-20 10:50:29.300919+00', '2026-12-20 10:50:29.281961+00', '2036-11-22 10:50:29.300919+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-in-doubt', 'POST /v1/charges', '\xc119f0a2c330d74481cecf2277f4832f473eca4644cec7e81ff50477c49afba9', 1797763827173005, NULL, NULL, NULL, '2026-12-20 10:50:29.529591+00', '2026-12-20 10:50:29.542208+00', NULL, '2026-12-20 10:50:27.173004+00', '2036-11-22 10:50:29.529591+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-waiting', 'POST /v1/orders', '\xe78868c0f672216a4460c17c404bb5146580e6c8024c3584205e0f9a310b826c', 1797763826022662, 201, '{"Location": "/v1/orders/waiting", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a2277616974696e67222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a22746561222c227175616e74697479223a337d5d7d', '2026-12-20 10:50:26.022662+00', '2026-12-20 10:51:26.022662+00', '2026-12-20 10:50:26.023367+00', '2026-12-20 10:50:26.022662+00', '2036-11-22 10:50:26.023367+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-sold-out', 'POST /v1/orders', '\x56f540a42b58072b3af96ddb00d0dc00776ee4292648a6f4fd5d990c2c5e8d4a', 1797763826024240, 201, '{"Location": "/v1/orders/sold-out", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a22736f6c642d6f7574222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a2272617265222c227175616e74697479223a317d5d7d', '2026-12-20 10:50:26.02424+00', '2026-12-20 10:51:26.02424+00', '2026-12-20 10:50:26.024515+00', '2026-12-20 10:50:26.02424+00', '2036-11-22 10:50:26.024515+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-sold-out', 'POST /v1/charges', '\x7fad07d0d7709471adffeb8f273f9068a279119303a092da2d44ebc6f6bf2a0f', 1797763826025362, 201, '{"Location": "/v1/charges/ch_01a2931301697368b8e10d9df70f4965", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303136393733363862386531306439646637306634393635222c226f726465725f6964223a22736f6c642d6f7574222c2270726f7669646572223a22616c69706179222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232303130353032363030303030303030303030303031222c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3032353435395a227d', '2026-12-20 10:50:26.025362+00', '2026-12-20 10:51:26.025362+00', '2026-12-20 10:50:26.043503+00', '2026-12-20 10:50:26.025362+00', '2036-11-22 10:50:26.043503+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:sold-out:TRADE_CLOSED', 'POST /webhooks/alipay', '\xf269129cb18d9e71fccba4f2cc124491ce39eee2cbea0d08ed62e80e37e1df26', 1797763826272475, 200, '{}', '\x', '2026-12-20 10:50:26.272475+00', '2026-12-20 10:51:26.272475+00', '2026-12-20 10:50:26.324603+00', '2026-12-20 10:50:26.272475+00', '2036-11-22 10:50:26.324603+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-closed', 'POST /v1/charges', '\x18000b866f7f53d59d7f10f1339b5dc0a1cbd2d0d0d742ff6f17f3b7652631bc', 1797763826354961, 201, '{"Location": "/v1/charges/ch_01a2931302b07dcba512e2a352dc3f74", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303262303764636261353132653261333532646333663734222c226f726465725f6964223a22636c6f736564222c2270726f7669646572223a22616c69706179222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232303130353032363030303030303030303030303032222c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3335353131365a227d', '2026-12-20 10:50:26.354961+00', '2026-12-20 10:51:26.354961+00', '2026-12-20 10:50:26.36088+00', '2026-12-20 10:50:26.354961+00', '2036-11-22 10:50:26.36088+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:closed:TRADE_CLOSED', 'POST /webhooks/alipay', '\x5f815bd473ecbdd2cbf038c23fbf45084dedf47cd710aad8f1feea880294357f', 1797763826364136, 200, '{}', '\x', '2026-12-20 10:50:26.364136+00', '2026-12-20 10:51:26.364136+00', '2026-12-20 10:50:26.365184+00', '2026-12-20 10:50:26.364136+00', '2036-11-22 10:50:26.365184+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-stocked', 'POST /v1/orders', '\x5b48ad32b56e82dead5457c36aa5e6a7cba9edf821c3a17316c5b9f636a92b25', 1797763826369292, 201, '{"Location": "/v1/orders/stocked", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a2273746f636b6564222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a2272617265222c227175616e74697479223a317d5d7d', '2026-12-20 10:50:26.369292+00', '2026-12-20 10:51:26.369292+00', '2026-12-20 10:50:26.370333+00', '2026-12-20 10:50:26.369292+00', '2036-11-22 10:50:26.370333+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-stocked', 'POST /v1/charges', '\x4df9e1366ac42f9456688efc1fcd84dae83bc39610ad5a884e6654dec9642c3b', 1797763826389084, 201, '{"Location": "/v1/charges/ch_01a2931302d47c4d8cf8009f434e72f4", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303264343763346438636638303039663433346537326634222c226f726465725f6964223a2273746f636b6564222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e6578745f616374696f6e223a7b22636f64655f75726c223a2277656978696e3a2f2f77787061792f62697a70617975726c3f70723d777837323134303635393463656164663166376530613363633537623964323862616437227d2c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3338393238355a227d', '2026-12-20 10:50:26.389084+00', '2026-12-20 10:51:26.389084+00', '2026-12-20 10:50:26.409541+00', '2026-12-20 10:50:26.389084+00', '2036-11-22 10:50:26.409541+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paid-wechat', 'POST /v1/charges', '\x00f9e62ecb77fc60551a00eb40a698807a44f038dd3d4cceaad3a9a97fe7f679', 1797763826571109, 201, '{"Location": "/v1/charges/ch_01a29313038a7e0e98c38b31d7d7720f", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303338613765306539386333386233316437643737323066222c226f726465725f6964223a22706169642d776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e6578745f616374696f6e223a7b22636f64655f75726c223a2277656978696e3a2f2f77787061792f62697a70617975726c3f70723d777834666265643538333166366662336165666632653130646537366663376230623564227d2c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3537313330315a227d', '2026-12-20 10:50:26.571109+00', '2026-12-20 10:51:26.571109+00', '2026-12-20 10:50:26.575919+00', '2026-12-20 10:50:26.571109+00', '2036-11-22 10:50:26.575919+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_c1b8405d94f313c33ead6057', 'POST /webhooks/stripe', '\x524e57582dd8751d1df15d09b7e11bced83a81d5c29351480118ad9c36f82e98', 1797763826871348, 200, '{}', '\x', '2026-12-20 10:50:26.871348+00', '2026-12-20 10:51:26.871348+00', '2026-12-20 10:50:26.872611+00', '2026-12-20 10:50:26.871348+00', '2036-11-22 10:50:26.872611+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-repaid-1', 'POST /v1/refunds', '\xa3197ffa2f16483b32a7bd2f5744edb1f86e329a3e333e4b54d759b7ee2b3bfc', 1797763826953331, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a227265706169642d31222c226f726465725f6964223a22726570616964222c226368617267655f6964223a2263685f3031613239333133303462323732343339323630643762666639353037366435222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2272655f663465343430616363346636623932636535636234363330222c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3935343933395a227d', '2026-12-20 10:50:26.953331+00', '2026-12-20 10:51:26.953331+00', '2026-12-20 10:50:26.965154+00', '2026-12-20 10:50:26.953331+00', '2036-11-22 10:50:26.965154+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_4e31509edfdc2e963ce055ac', 'POST /webhooks/stripe', '\x4b8419da26e77d53a86be88661e7ec78811e9c3f9e94478124ad790d1dd8cbfc', 1797763826964847, 200, '{}', '\x', '2026-12-20 10:50:26.964847+00', '2026-12-20 10:51:26.964847+00', '2026-12-20 10:50:26.971565+00', '2026-12-20 10:50:26.964847+00', '2036-11-22 10:50:26.971565+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-returned-1', 'POST /v1/refunds', '\x69574c6f91885a8fce54109140c5dadbc5a6e151f60ae38fe426b8e9d92da6cd', 1797763826992860, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a2272657475726e65642d31222c226f726465725f6964223a2272657475726e6564222c226368617267655f6964223a2263685f3031613239333133303531373733326562353630626438663231663334623466222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2272655f326266653866346161616436373162393734396565323864222c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3939333337385a227d', '2026-12-20 10:50:26.99286+00', '2026-12-20 10:51:26.99286+00', '2026-12-20 10:50:26.99614+00', '2026-12-20 10:50:26.99286+00', '2036-11-22 10:50:26.99614+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_d296d0164f6c289c92ff7112', 'POST /webhooks/stripe', '\xb0cf5556ee20ac76381ff506abac37561c46cd2a278b4ed97561c47bb77c6e0b', 1797763827096948, 200, '{}', '\x', '2026-12-20 10:50:27.096948+00', '2026-12-20 10:51:27.096948+00', '2026-12-20 10:50:27.097991+00', '2026-12-20 10:50:27.096948+00', '2036-11-22 10:50:27.097991+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_425d603fa3dd3aaa82c48c6a', 'POST /webhooks/stripe', '\x69bd4fc73259dff8259d96eb26de256982d4ad714eff39eaaebe8194d82c6aa6', 1797763829317785, 200, '{}', '\x', '2026-12-20 10:50:29.317785+00', '2026-12-20 10:51:29.317785+00', '2026-12-20 10:50:29.318787+00', '2026-12-20 10:50:29.317785+00', '2036-11-22 10:50:29.318787+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-dying-1', 'POST /v1/refunds', '\x8a54ff62eabb9ef53c9bdd8d18bcc001ead709165611e7de0fb435df98228a20', 1797763829370763, NULL, NULL, NULL, '2026-12-20 10:50:29.370763+00', '2026-12-20 10:51:29.370763+00', NULL, '2026-12-20 10:50:29.370763+00', '2036-11-22 10:50:29.370763+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122010502600000000000003', 'POST /webhooks/wechat', '\x6ed0272a21b00bb3badc57a06216ac164fbe9c70820b338800701d4d8730e65f', 1797763826413494, 200, '{}', '\x', '2026-12-20 10:50:26.413494+00', '2026-12-20 10:51:26.413494+00', '2026-12-20 10:50:26.47175+00', '2026-12-20 10:50:26.413494+00', '2036-11-22 10:50:26.47175+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waiting', 'POST /v1/charges', '\x296b051a3b8ddef06297d4fdfa05abd5bd00f00de18edc1609e418afbefa304b', 1797763826535208, 201, '{"Location": "/v1/charges/ch_01a2931303647c24b2dcc8cf19d5a3d0", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303336343763323462326463633863663139643561336430222c226f726465725f6964223a2277616974696e67222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e6578745f616374696f6e223a7b22636f64655f75726c223a2277656978696e3a2f2f77787061792f62697a70617975726c3f70723d777863396564643631333261313738363534623164346662363235366262386632656234227d2c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3533353337345a227d', '2026-12-20 10:50:26.535208+00', '2026-12-20 10:51:26.535208+00', '2026-12-20 10:50:26.544948+00', '2026-12-20 10:50:26.535208+00', '2036-11-22 10:50:26.544948+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paid-alipay', 'POST /v1/charges', '\xf642332211f28f6229035999b5d7b3c674288bf2afcafb80e662450ccec183e9', 1797763826546552, 201, '{"Location": "/v1/charges/ch_01a29313037272ac942da05296c65760", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303337323732616339343264613035323936633635373630222c226f726465725f6964223a22706169642d616c69706179222c2270726f7669646572223a22616c69706179222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232303130353032363030303030303030303030303035222c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3534363639365a227d', '2026-12-20 10:50:26.546552+00', '2026-12-20 10:51:26.546552+00', '2026-12-20 10:50:26.56519+00', '2026-12-20 10:50:26.546552+00', '2036-11-22 10:50:26.56519+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:paid-alipay', 'POST /webhooks/alipay', '\x44b94b0483430ca89a3940c6562ea9f3e0845145188b6ad6ee6fd58653474c3a', 1797763826568457, 200, '{}', '\x', '2026-12-20 10:50:26.568457+00', '2026-12-20 10:51:26.568457+00', '2026-12-20 10:50:26.569283+00', '2026-12-20 10:50:26.568457+00', '2036-11-22 10:50:26.569283+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122010502600000000000006', 'POST /webhooks/wechat', '\x57604abd0a9a2f3f1d4c83909a46f3ae5f5973776788558276c47807bdebaf5e', 1797763826579329, 200, '{}', '\x', '2026-12-20 10:50:26.579329+00', '2026-12-20 10:51:26.579329+00', '2026-12-20 10:50:26.580148+00', '2026-12-20 10:50:26.579329+00', '2036-11-22 10:50:26.580148+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paid-stripe', 'POST /v1/charges', '\xc5fb69c1f94ea88c312b5d6528cb37a06645fb5cedffbace176ce2c9f16ebb81', 1797763826629532, 201, '{"Location": "/v1/charges/ch_01a2931303c5746fa73ba649ef7aa5c0", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303363353734366661373362613634396566376161356330222c226f726465725f6964223a22706169642d737472697065222c2270726f7669646572223a22737472697065222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f363466363830616633326235313732333330613833376364222c226e6578745f616374696f6e223a7b22636c69656e745f736563726574223a2270695f3634663638306166333262353137323333306138333763645f7365637265745f356164333861643866373839356539643035396634663763227d2c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3632393633355a227d', '2026-12-20 10:50:26.629532+00', '2026-12-20 10:51:26.629532+00', '2026-12-20 10:50:26.653692+00', '2026-12-20 10:50:26.629532+00', '2036-11-22 10:50:26.653692+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_3000cccf645776da35750dd8', 'POST /webhooks/stripe', '\x2478d62053aa437199fb8f663eb3fd39cf26c2a0ab4acd31a74e5205ee5ff4b0', 1797763826655703, 200, '{}', '\x', '2026-12-20 10:50:26.655703+00', '2026-12-20 10:51:26.655703+00', '2026-12-20 10:50:26.663807+00', '2026-12-20 10:50:26.655703+00', '2036-11-22 10:50:26.663807+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-parted', 'POST /v1/charges', '\x9396a26bf02250fa595071839342f4c09a6219f824a2e754a3f1e1c17eac8599', 1797763826707631, 201, '{"Location": "/v1/charges/ch_01a2931304127e95b6cf4b78274cf291", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303431323765393562366366346237383237346366323931222c226f726465725f6964223a22706172746564222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e6578745f616374696f6e223a7b22636f64655f75726c223a2277656978696e3a2f2f77787061792f62697a70617975726c3f70723d777864336635353036356361396336653266303166666335363738633532643966383930227d2c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3730373733355a227d', '2026-12-20 10:50:26.707631+00', '2026-12-20 10:51:26.707631+00', '2026-12-20 10:50:26.724993+00', '2026-12-20 10:50:26.707631+00', '2036-11-22 10:50:26.724993+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122010502600000000000008', 'POST /webhooks/wechat', '\xb6fd01b7f8b6f0b6526d3836dd76cf4ca8da2a658e828e09065f2bdaa72bfbbb', 1797763826729157, 200, '{}', '\x', '2026-12-20 10:50:26.729157+00', '2026-12-20 10:51:26.729157+00', '2026-12-20 10:50:26.729931+00', '2026-12-20 10:50:26.729157+00', '2036-11-22 10:50:26.729931+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-parted-1', 'POST /v1/refunds', '\x42da908d3b8c1960c66472e404c97e103b48233fe4214e5650cbd202c29164b5', 1797763826780960, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a227061727465642d31222c226f726465725f6964223a22706172746564222c226368617267655f6964223a2263685f3031613239333133303431323765393562366366346237383237346366323931222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a3330302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232303130353032363030303030303030303030303039222c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3738323735355a227d', '2026-12-20 10:50:26.78096+00', '2026-12-20 10:51:26.78096+00', '2026-12-20 10:50:26.80296+00', '2026-12-20 10:50:26.78096+00', '2036-11-22 10:50:26.80296+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122010502600000000000008:refund:2026122010502600000000000009', 'POST /webhooks/wechat', '\x63eaa11bfd27ab2d40d38f05ea1861bc43aba26ce79dbb4edf501579d52fe411', 1797763826794904, 200, '{}', '\x', '2026-12-20 10:50:26.794904+00', '2026-12-20 10:51:26.794904+00', '2026-12-20 10:50:26.833934+00', '2026-12-20 10:50:26.794904+00', '2036-11-22 10:50:26.833934+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-repaid', 'POST /v1/charges', '\xff77ed0a2100c2fe234a714104020ef8f1d7d42445318c636ed3ff6e0290b5ef', 1797763826866452, 201, '{"Location": "/v1/charges/ch_01a2931304b272439260d7bff95076d5", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303462323732343339323630643762666639353037366435222c226f726465725f6964223a22726570616964222c2270726f7669646572223a22737472697065222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f303331323035356236363132363833316338613831383834222c226e6578745f616374696f6e223a7b22636c69656e745f736563726574223a2270695f3033313230353562363631323638333163386138313838345f7365637265745f663266633862396563353737663863646335633633303735227d2c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3836363733365a227d', '2026-12-20 10:50:26.866452+00', '2026-12-20 10:51:26.866452+00', '2026-12-20 10:50:26.869272+00', '2026-12-20 10:50:26.866452+00', '2036-11-22 10:50:26.869272+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-returned', 'POST /v1/charges', '\x7dacb0be06e6f72ece3f6f77cb33e41593b9ece44072732ea548b3b4756dca53', 1797763826967363, 201, '{"Location": "/v1/charges/ch_01a293130517732eb560bd8f21f34b4f", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303531373733326562353630626438663231663334623466222c226f726465725f6964223a2272657475726e6564222c2270726f7669646572223a22737472697065222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f353838333433386566326634663866643834636466303233222c226e6578745f616374696f6e223a7b22636c69656e745f736563726574223a2270695f3538383334333865663266346638666438346364663032335f7365637265745f353936636631656164346564373832616463616538383161227d2c22637265617465645f6174223a22323032362d31322d32305431303a35303a32362e3936373436325a227d', '2026-12-20 10:50:26.967363+00', '2026-12-20 10:51:26.967363+00', '2026-12-20 10:50:26.972437+00', '2026-12-20 10:50:26.967363+00', '2036-11-22 10:50:26.972437+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_305b6000c72e7ae786c490fe', 'POST /webhooks/stripe', '\xed890bbcee71ffbac1dbc50c3131156984d6bd30a8807f2a3d57a6e6dcfce649', 1797763826976785, 200, '{}', '\x', '2026-12-20 10:50:26.976785+00', '2026-12-20 10:51:26.976785+00', '2026-12-20 10:50:26.977211+00', '2026-12-20 10:50:26.976785+00', '2036-11-22 10:50:26.977211+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-declined', 'POST /v1/charges', '\x495afeb59520d9d6610bee41ea830da92133ec0580a5ef86fc344afe1cfc0260', 1797763827012838, 402, '{"Location": "/v1/charges/ch_01a29313054376c78ea8a09bbe4f89c5", "Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d64236368617267655f6465636c696e6564222c227469746c65223a225468652070726f76696465722072656675736564207468652063686172676520666f7220676f6f64222c22737461747573223a3430322c22636f6465223a226368617267655f6465636c696e6564222c227265747279223a226e65775f6b6579222c226f726465725f6964223a226465636c696e6564222c226368617267655f6964223a2263685f3031613239333133303534333736633738656138613039626265346638396335222c2270726f76696465725f636f6465223a22696e73756666696369656e745f66756e6473222c2270726f76696465725f6d657373616765223a22596f7572206361726420776173206465636c696e65642e227d', '2026-12-20 10:50:27.012838+00', '2026-12-20 10:51:27.012838+00', '2026-12-20 10:50:27.017285+00', '2026-12-20 10:50:27.012838+00', '2036-11-22 10:50:27.017285+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-refusing', 'POST /v1/charges', '\xc4461e4426fb52fa6737e9e463d94f8d616cb60b7f79b0aa1119664c0f4fb72d', 1797763827064528, 201, '{"Location": "/v1/charges/ch_01a2931305787134968266072facee40", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613239333133303537383731333439363832363630373266616365653430222c226f726465725f6964223a227265667573696e67222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e6578745f616374696f6e223a7b22636f64655f75726c223a2277656978696e3a2f2f77787061792f62697a70617975726c3f70723d777865353234343837623036616139383063303331386335333336356238616434346332227d2c22637265617465645f6174223a22323032362d31322d32305431303a35303a32372e3036343734315a227d', '2026-12-20 10:50:27.064528+00', '2026-12-20 10:51:27.064528+00', '2026-12-20 10:50:27.068043+00', '2026-12-20 10:50:27.064528+00', '2036-11-22 10:50:27.068043+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-pending-1', 'POST /v1/refunds', '\x14d587075721a9b90d6280d4b062fda198f6b2af8cec7b579cba816ee3288480', 1797763827295564, 201, '{}', '\x7b7d', '2026-12-20 10:50:27.295564+00', '2026-12-20 10:51:27.295564+00', '2026-12-20 10:50:27.334991+00', '2026-12-20 10:50:27.295564+00', '2036-11-22 10:50:27.334991+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-unclear-1', 'POST /v1/refunds', '\xcf1f085260161a5056f36f8f7c153213b310f1cc5982a57830596676eb582cd8', 1797763827583868, NULL, NULL, NULL, '2026-12-20 10:50:29.876581+00', '2026-12-20 10:50:29.911621+00', NULL, '2026-12-20 10:50:27.583867+00', '2036-11-22 10:50:29.876581+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:second', 'POST /webhooks/wechat', '\xa5d7d8ebb7d0d3cbb612d63bd35cb9955aefec9750df738b414287c09486dcc2', 1797763827848810, 200, '{}', '\x', '2026-12-20 10:50:27.84881+00', '2026-12-20 10:51:27.84881+00', '2026-12-20 10:50:27.900129+00', '2026-12-20 10:50:27.84881+00', '2027-01-19 10:50:27.900129+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:other-amount', 'POST /webhooks/wechat', '\x9718bfaf2ede3e8e0095e150507bd39b8f2e6b7c198d08c2ce6774d2779ea7ac', 1797763828056215, 200, '{}', '\x', '2026-12-20 10:50:28.056215+00', '2026-12-20 10:51:28.056215+00', '2026-12-20 10:50:28.092184+00', '2026-12-20 10:50:28.056215+00', '2027-01-19 10:50:28.092184+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:unknown', 'POST /webhooks/wechat', '\xc69f7e20d90bf5d6549238d8cae5f37adfd995792c5ff04ead42ac4ba63bf468', 1797763828294501, 200, '{}', '\x', '2026-12-20 10:50:28.294501+00', '2026-12-20 10:51:28.294501+00', '2026-12-20 10:50:28.336138+00', '2026-12-20 10:50:28.294501+00', '2027-01-19 10:50:28.336138+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:unknown', 'POST /webhooks/alipay', '\x7bbd8ad38aa7d2fcaf321b5c64f8a13ed883be4070b2f8de8320c791dca22e13', 1797763828489499, 200, '{}', '\x', '2026-12-20 10:50:28.489499+00', '2026-12-20 10:51:28.489499+00', '2026-12-20 10:50:28.530931+00', '2026-12-20 10:50:28.489499+00', '2027-01-19 10:50:28.530931+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:late', 'POST /webhooks/alipay', '\x96af2ffe2bd3b102a61983582e40a79275c2a8f9e62721cbcaf4a024040e5442', 1797763828647956, 200, '{}', '\x', '2026-12-20 10:50:28.647956+00', '2026-12-20 10:51:28.647956+00', '2026-12-20 10:50:28.702076+00', '2026-12-20 10:50:28.647956+00', '2027-01-19 10:50:28.702076+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:undelivered', 'POST /webhooks/wechat', '\xb519e6974eb6e9ab49368a2d5eb3b86dd88049cd6a1cf1623678aacd4ac52224', 1797763828889247, 200, '{}', '\x', '2026-12-20 10:50:28.889247+00', '2026-12-20 10:51:28.889247+00', '2026-12-20 10:50:28.923853+00', '2026-12-20 10:50:28.889247+00', '2027-01-19 10:50:28.923853+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:failed', 'POST /webhooks/stripe', '\xf924f1e886f8947906749d88f3e3676c84631ab7499811c0a38e55441113e95c', 1797763829076606, 200, '{}', '\x', '2026-12-20 10:50:29.076606+00', '2026-12-20 10:51:29.076606+00', '2026-12-20 10:50:29.16212+00', '2026-12-20 10:50:29.076606+00', '2027-01-19 10:50:29.16212+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-running', 'POST /v1/charges', '\xceb4a8b70b2503c130c19ff3edeff5296e1083234d0289a33b49e6951e8404e6', 1797763829374755, NULL, NULL, NULL, '2026-12-20 10:50:29.374755+00', '2026-12-20 10:51:29.374755+00', NULL, '2026-12-20 10:50:29.374755+00', '2036-11-22 10:50:29.374755+00');


--
-- Data for Name: operator_log; Type: TABLE DATA; Schema: guard; Owner: -
--

INSERT INTO guard.operator_log VALUES ('shop', 'charge-given-up', 1797763827192830, 'release', 'ann', 'the buyer gave up', false, '2026-12-20 10:50:29.888791+00');


--
-- Data for Name: api_keys; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.api_keys VALUES ('\xfafa61bc41c20b2e82a00d05c786ae8d0b896db0f5a0cece7e19265b7b1ad3fc', 'shop', 'in use', '2026-12-20 10:50:25.200756+00', NULL);
INSERT INTO payments.api_keys VALUES ('\x3f11c226bf184bff1e363eea46fba909cee991b8a2fba35a32df22d6b338fe08', 'shop', 'old', '2026-12-20 10:50:25.220879+00', '2026-12-20 10:50:25.221503+00');


--
-- Data for Name: cases; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (1, 'second_payment', 'paid-wechat', 'ch_fec902e634e6407b876f4c2dc522f118', 'ch_fec902e634e6407b876f4c2dc522f118', '{"amount": 1000, "paid_by": "ch_01a29313038a7e0e98c38b31d7d7720f", "provider": "wechat", "trade_no": "t2"}', '2026-12-20 10:50:27.898198+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (2, 'amount_mismatch', 'waiting', 'ch_01a2931303647c24b2dcc8cf19d5a3d0', 't3', '{"event": "paid", "amount": 999, "currency": "CNY", "provider": "wechat", "trade_no": "t3"}', '2026-12-20 10:50:28.090369+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (3, 'unknown_order', 'nowhere', NULL, 't4', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "wechat", "trade_no": "t4"}', '2026-12-20 10:50:28.319804+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (4, 'unknown_charge', 'new', NULL, 't5', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "alipay", "trade_no": "t5"}', '2026-12-20 10:50:28.522684+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (5, 'paid_after_close', 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'ch_01a2931301697368b8e10d9df70f4965', '{}', '2026-12-20 10:50:28.680954+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (6, 'oversold', 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'ch_01a2931301697368b8e10d9df70f4965', '{}', '2026-12-20 10:50:28.701734+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (7, 'refund_undelivered', 'stocked', 'ch_01a2931302d47c4d8cf8009f434e72f4', 'stocked-1', '{"amount": 500, "refund_id": "stocked-1", "failure_code": "ABNORMAL"}', '2026-12-20 10:50:28.922437+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (8, 'refund_failed', 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'returned-1', '{"amount": 1000, "trade_no": "re_2bfe8f4aaad671b9749ee28d", "refund_id": "returned-1", "failure_code": "failed"}', '2026-12-20 10:50:29.143053+00', '2026-12-20 10:50:29.263623+00', 'ann', 'sent by bank transfer');


--
-- Data for Name: charges; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.charges VALUES ('ch_01a2931301697368b8e10d9df70f4965', 'sold-out', 'shop', 'charge-sold-out', 1797763826025362, 'alipay', '', 1000, 'CNY', 1, 'succeeded', '2026122010502600000000000001', '{}', NULL, NULL, NULL, '2026-12-20 10:51:26.043004+00', '2026-12-20 10:50:26.025459+00', 0, '2026-12-20 10:50:26.025459+00', '2026-12-20 10:50:28.667477+00');
INSERT INTO payments.charges VALUES ('ch_01a2931302b07dcba512e2a352dc3f74', 'closed', 'shop', 'charge-closed', 1797763826354961, 'alipay', '', 1000, 'CNY', 1, 'failed', '2026122010502600000000000002', '{}', 'refused', 'TRADE_CLOSED', NULL, '2026-12-20 10:51:26.360325+00', '2026-12-20 10:50:26.355116+00', 0, '2026-12-20 10:50:26.355116+00', '2026-12-20 10:50:26.364796+00');
INSERT INTO payments.charges VALUES ('ch_01a2931302d47c4d8cf8009f434e72f4', 'stocked', 'shop', 'charge-stocked', 1797763826389084, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122010502600000000000003', '{"code_url": "weixin://wxpay/bizpayurl?pr=wx721406594ceadf1f7e0a3cc57b9d28bad7"}', NULL, NULL, NULL, '2026-12-20 10:51:26.409441+00', '2026-12-20 10:50:26.389285+00', 0, '2026-12-20 10:50:26.389285+00', '2026-12-20 10:50:26.445847+00');
INSERT INTO payments.charges VALUES ('ch_01a29313038a7e0e98c38b31d7d7720f', 'paid-wechat', 'shop', 'charge-paid-wechat', 1797763826571109, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122010502600000000000006', '{"code_url": "weixin://wxpay/bizpayurl?pr=wx4fbed5831f6fb3aeff2e10de76fc7b0b5d"}', NULL, NULL, NULL, '2026-12-20 10:51:26.575816+00', '2026-12-20 10:50:26.571301+00', 0, '2026-12-20 10:50:26.571301+00', '2026-12-20 10:50:26.579856+00');
INSERT INTO payments.charges VALUES ('ch_01a293130e21760da71bc0806206df8e', 'dying', 'shop', 'charge-dying', 1797763829281961, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_2048b3b777e2d0ad7b884f3e', '{"client_secret": "pi_2048b3b777e2d0ad7b884f3e_secret_95b82bea52a95fd689bfc733"}', NULL, NULL, NULL, '2026-12-20 10:51:29.300727+00', '2026-12-20 10:50:29.282191+00', 0, '2026-12-20 10:50:29.282191+00', '2026-12-20 10:50:29.318496+00');
INSERT INTO payments.charges VALUES ('ch_01a2931305dd778a9ca22267746faa38', 'in-doubt', 'shop', 'charge-in-doubt', 1797763827173005, 'wechat', '', 1000, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-20 10:50:33.542527+00', '2026-12-20 10:50:27.173151+00', 1, '2026-12-20 10:50:27.173151+00', '2026-12-20 10:50:29.542527+00');
INSERT INTO payments.charges VALUES ('ch_01a2931305ee7b5a83660311ba77f9e6', 'given-up', 'shop', 'charge-given-up', 1797763827192830, 'wechat', '', 1000, 'CNY', 1, 'failed', NULL, '{}', 'unsent', 'operator', NULL, NULL, NULL, 1, '2026-12-20 10:50:27.192987+00', '2026-12-20 10:50:29.909015+00');
INSERT INTO payments.charges VALUES ('ch_01a2931303647c24b2dcc8cf19d5a3d0', 'waiting', 'shop', 'charge-waiting', 1797763826535208, 'wechat', '', 1000, 'CNY', 1, 'pending', NULL, '{"code_url": "weixin://wxpay/bizpayurl?pr=wxc9edd6132a178654b1d4fb6256bb8f2eb4"}', NULL, NULL, NULL, '2026-12-20 10:51:26.54438+00', '2026-12-20 10:50:26.535374+00', 0, '2026-12-20 10:50:26.535374+00', '2026-12-20 10:50:26.54438+00');
INSERT INTO payments.charges VALUES ('ch_01a29313037272ac942da05296c65760', 'paid-alipay', 'shop', 'charge-paid-alipay', 1797763826546552, 'alipay', '', 1000, 'CNY', 1, 'succeeded', '2026122010502600000000000005', '{}', NULL, NULL, NULL, '2026-12-20 10:51:26.56508+00', '2026-12-20 10:50:26.546696+00', 0, '2026-12-20 10:50:26.546696+00', '2026-12-20 10:50:26.569015+00');
INSERT INTO payments.charges VALUES ('ch_01a2931303c5746fa73ba649ef7aa5c0', 'paid-stripe', 'shop', 'charge-paid-stripe', 1797763826629532, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_64f680af32b5172330a837cd', '{"client_secret": "pi_64f680af32b5172330a837cd_secret_5ad38ad8f7895e9d059f4f7c"}', NULL, NULL, NULL, '2026-12-20 10:51:26.653577+00', '2026-12-20 10:50:26.629635+00', 0, '2026-12-20 10:50:26.629635+00', '2026-12-20 10:50:26.663457+00');
INSERT INTO payments.charges VALUES ('ch_01a2931304127e95b6cf4b78274cf291', 'parted', 'shop', 'charge-parted', 1797763826707631, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122010502600000000000008', '{"code_url": "weixin://wxpay/bizpayurl?pr=wxd3f55065ca9c6e2f01ffc5678c52d9f890"}', NULL, NULL, NULL, '2026-12-20 10:51:26.724879+00', '2026-12-20 10:50:26.707735+00', 0, '2026-12-20 10:50:26.707735+00', '2026-12-20 10:50:26.72969+00');
INSERT INTO payments.charges VALUES ('ch_01a2931304b272439260d7bff95076d5', 'repaid', 'shop', 'charge-repaid', 1797763826866452, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_0312055b66126831c8a81884', '{"client_secret": "pi_0312055b66126831c8a81884_secret_f2fc8b9ec577f8cdc5c63075"}', NULL, NULL, NULL, '2026-12-20 10:51:26.869165+00', '2026-12-20 10:50:26.866736+00', 0, '2026-12-20 10:50:26.866736+00', '2026-12-20 10:50:26.872174+00');
INSERT INTO payments.charges VALUES ('ch_01a293130517732eb560bd8f21f34b4f', 'returned', 'shop', 'charge-returned', 1797763826967363, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_5883438ef2f4f8fd84cdf023', '{"client_secret": "pi_5883438ef2f4f8fd84cdf023_secret_596cf1ead4ed782adcae881a"}', NULL, NULL, NULL, '2026-12-20 10:51:26.972296+00', '2026-12-20 10:50:26.967462+00', 0, '2026-12-20 10:50:26.967462+00', '2026-12-20 10:50:26.977007+00');
INSERT INTO payments.charges VALUES ('ch_01a29313054376c78ea8a09bbe4f89c5', 'declined', 'shop', 'charge-declined', 1797763827012838, 'stripe', '', 1000, 'USD', 1, 'failed', 'pi_5d3e3b7cb5e14444213c8fd1', '{}', 'refused', 'insufficient_funds', 'Your card was declined.', NULL, '2026-12-20 10:50:27.012925+00', 0, '2026-12-20 10:50:27.012925+00', '2026-12-20 10:50:27.016831+00');
INSERT INTO payments.charges VALUES ('ch_01a29313055075c3a198381ccc44812e', 'unsent', 'shop', 'charge-unsent', 1797763827026722, 'wechat', '', 1000, 'CNY', 1, 'failed', NULL, '{}', 'unsent', 'ORDER_NOT_EXIST', '订单不存在', NULL, NULL, 0, '2026-12-20 10:50:27.026799+00', '2026-12-20 10:50:27.047304+00');
INSERT INTO payments.charges VALUES ('ch_01a2931305787134968266072facee40', 'refusing', 'shop', 'charge-refusing', 1797763827064528, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122010502700000000000015', '{"code_url": "weixin://wxpay/bizpayurl?pr=wxe524487b06aa980c0318c53365b8ad44c2"}', NULL, NULL, NULL, '2026-12-20 10:51:27.067894+00', '2026-12-20 10:50:27.064741+00', 0, '2026-12-20 10:50:27.064741+00', '2026-12-20 10:50:27.109858+00');
INSERT INTO payments.charges VALUES ('ch_fec902e634e6407b876f4c2dc522f118', 'paid-wechat', 'shop', '', 0, 'wechat', '', 1000, 'CNY', 1, 'succeeded', 't2', '{}', NULL, NULL, NULL, NULL, NULL, 1, '2026-12-20 10:50:27.860095+00', '2026-12-20 10:50:27.884926+00');
INSERT INTO payments.charges VALUES ('ch_01a293130e7a7675afd93de6bb2a610e', 'running', 'shop', 'charge-running', 1797763829374755, 'stripe', '', 1000, 'USD', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-20 10:51:29.374994+00', '2026-12-20 10:50:29.374994+00', 0, '2026-12-20 10:50:29.374994+00', '2026-12-20 10:50:29.374994+00');


--
-- Data for Name: inventory; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.inventory VALUES ('rare', 0, 0, '2026-12-20 10:50:26.47068+00');
INSERT INTO payments.inventory VALUES ('tea', 100, 3, '2026-12-20 10:50:26.537365+00');


--
-- Data for Name: journal; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (29, 'new', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-20 10:50:26.007058+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (37, 'waiting', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-20 10:50:26.023027+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (38, 'sold-out', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-20 10:50:26.024335+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (39, 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'charge_started', '{"attempt": 1, "provider": "alipay"}', '2026-12-20 10:50:26.025459+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (41, 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'charge_pending', '{"trade_no": "2026122010502600000000000001"}', '2026-12-20 10:50:26.043004+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (54, 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'notified', '{"key": "webhook:alipay:sold-out:TRADE_CLOSED", "event": "closed", "provider": "alipay"}', '2026-12-20 10:50:26.291961+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (55, 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'charge_failed', '{"trade_no": "2026122010502600000000000001", "failure_code": "TRADE_CLOSED"}', '2026-12-20 10:50:26.29357+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (56, 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'order_closed', '{}', '2026-12-20 10:50:26.324216+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (57, 'closed', 'ch_01a2931302b07dcba512e2a352dc3f74', 'charge_started', '{"attempt": 1, "provider": "alipay"}', '2026-12-20 10:50:26.355116+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (58, 'closed', 'ch_01a2931302b07dcba512e2a352dc3f74', 'charge_pending', '{"trade_no": "2026122010502600000000000002"}', '2026-12-20 10:50:26.360325+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (59, 'closed', 'ch_01a2931302b07dcba512e2a352dc3f74', 'notified', '{"key": "webhook:alipay:closed:TRADE_CLOSED", "event": "closed", "provider": "alipay"}', '2026-12-20 10:50:26.364561+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (60, 'closed', 'ch_01a2931302b07dcba512e2a352dc3f74', 'charge_failed', '{"trade_no": "2026122010502600000000000002", "failure_code": "TRADE_CLOSED"}', '2026-12-20 10:50:26.364796+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (61, 'closed', 'ch_01a2931302b07dcba512e2a352dc3f74', 'order_closed', '{}', '2026-12-20 10:50:26.365087+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (62, 'stocked', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-20 10:50:26.369494+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (63, 'stocked', 'ch_01a2931302d47c4d8cf8009f434e72f4', 'charge_started', '{"attempt": 1, "provider": "wechat"}', '2026-12-20 10:50:26.389285+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (64, 'stocked', 'ch_01a2931302d47c4d8cf8009f434e72f4', 'charge_pending', '{}', '2026-12-20 10:50:26.409441+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (73, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'charge_started', '{"attempt": 1, "provider": "wechat"}', '2026-12-20 10:50:26.571301+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (74, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'charge_pending', '{}', '2026-12-20 10:50:26.575816+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (86, 'parted', 'ch_01a2931304127e95b6cf4b78274cf291', 'refund_pending', '{"amount": 300, "trade_no": "2026122010502600000000000009", "refund_id": "parted-1"}', '2026-12-20 10:50:26.79482+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (91, 'repaid', 'ch_01a2931304b272439260d7bff95076d5', 'notified', '{"key": "webhook:stripe:evt_c1b8405d94f313c33ead6057", "event": "paid", "provider": "stripe"}', '2026-12-20 10:50:26.871791+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (92, 'repaid', 'ch_01a2931304b272439260d7bff95076d5', 'charge_succeeded', '{"trade_no": "pi_0312055b66126831c8a81884"}', '2026-12-20 10:50:26.872174+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (93, 'repaid', 'ch_01a2931304b272439260d7bff95076d5', 'refund_started', '{"amount": 1000, "refund_id": "repaid-1"}', '2026-12-20 10:50:26.954939+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (96, 'repaid', 'ch_01a2931304b272439260d7bff95076d5', 'notified', '{"key": "webhook:stripe:evt_4e31509edfdc2e963ce055ac", "event": "refund_partial", "provider": "stripe"}', '2026-12-20 10:50:26.969376+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (100, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'refund_started', '{"amount": 1000, "refund_id": "returned-1"}', '2026-12-20 10:50:26.993378+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (109, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'notified', '{"key": "webhook:stripe:evt_d296d0164f6c289c92ff7112", "event": "refund_partial", "provider": "stripe"}', '2026-12-20 10:50:27.097309+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (144, 'dying', 'ch_01a293130e21760da71bc0806206df8e', 'notified', '{"key": "webhook:stripe:evt_425d603fa3dd3aaa82c48c6a", "event": "paid", "provider": "stripe"}', '2026-12-20 10:50:29.31828+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (145, 'dying', 'ch_01a293130e21760da71bc0806206df8e', 'charge_succeeded', '{"trade_no": "pi_2048b3b777e2d0ad7b884f3e"}', '2026-12-20 10:50:29.318496+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (146, 'dying', 'ch_01a293130e21760da71bc0806206df8e', 'refund_started', '{"amount": 300, "refund_id": "dying-1"}', '2026-12-20 10:50:29.371387+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (65, 'stocked', 'ch_01a2931302d47c4d8cf8009f434e72f4', 'notified', '{"key": "webhook:wechat:2026122010502600000000000003", "event": "paid", "provider": "wechat"}', '2026-12-20 10:50:26.429814+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (66, 'stocked', 'ch_01a2931302d47c4d8cf8009f434e72f4', 'charge_succeeded', '{"trade_no": "2026122010502600000000000003"}', '2026-12-20 10:50:26.445847+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (67, 'waiting', 'ch_01a2931303647c24b2dcc8cf19d5a3d0', 'charge_started', '{"attempt": 1, "provider": "wechat"}', '2026-12-20 10:50:26.535374+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (68, 'waiting', 'ch_01a2931303647c24b2dcc8cf19d5a3d0', 'charge_pending', '{}', '2026-12-20 10:50:26.54438+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (69, 'paid-alipay', 'ch_01a29313037272ac942da05296c65760', 'charge_started', '{"attempt": 1, "provider": "alipay"}', '2026-12-20 10:50:26.546696+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (70, 'paid-alipay', 'ch_01a29313037272ac942da05296c65760', 'charge_pending', '{"trade_no": "2026122010502600000000000005"}', '2026-12-20 10:50:26.56508+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (71, 'paid-alipay', 'ch_01a29313037272ac942da05296c65760', 'notified', '{"key": "webhook:alipay:paid-alipay", "event": "paid", "provider": "alipay"}', '2026-12-20 10:50:26.56885+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (72, 'paid-alipay', 'ch_01a29313037272ac942da05296c65760', 'charge_succeeded', '{"trade_no": "2026122010502600000000000005"}', '2026-12-20 10:50:26.569015+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (75, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'notified', '{"key": "webhook:wechat:2026122010502600000000000006", "event": "paid", "provider": "wechat"}', '2026-12-20 10:50:26.579669+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (76, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'charge_succeeded', '{"trade_no": "2026122010502600000000000006"}', '2026-12-20 10:50:26.579856+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (77, 'paid-stripe', 'ch_01a2931303c5746fa73ba649ef7aa5c0', 'charge_started', '{"attempt": 1, "provider": "stripe"}', '2026-12-20 10:50:26.629635+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (78, 'paid-stripe', 'ch_01a2931303c5746fa73ba649ef7aa5c0', 'charge_pending', '{"trade_no": "pi_64f680af32b5172330a837cd"}', '2026-12-20 10:50:26.653577+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (79, 'paid-stripe', 'ch_01a2931303c5746fa73ba649ef7aa5c0', 'notified', '{"key": "webhook:stripe:evt_3000cccf645776da35750dd8", "event": "paid", "provider": "stripe"}', '2026-12-20 10:50:26.663191+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (80, 'paid-stripe', 'ch_01a2931303c5746fa73ba649ef7aa5c0', 'charge_succeeded', '{"trade_no": "pi_64f680af32b5172330a837cd"}', '2026-12-20 10:50:26.663457+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (81, 'parted', 'ch_01a2931304127e95b6cf4b78274cf291', 'charge_started', '{"attempt": 1, "provider": "wechat"}', '2026-12-20 10:50:26.707735+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (82, 'parted', 'ch_01a2931304127e95b6cf4b78274cf291', 'charge_pending', '{}', '2026-12-20 10:50:26.724879+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (83, 'parted', 'ch_01a2931304127e95b6cf4b78274cf291', 'notified', '{"key": "webhook:wechat:2026122010502600000000000008", "event": "paid", "provider": "wechat"}', '2026-12-20 10:50:26.729449+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (84, 'parted', 'ch_01a2931304127e95b6cf4b78274cf291', 'charge_succeeded', '{"trade_no": "2026122010502600000000000008"}', '2026-12-20 10:50:26.72969+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (85, 'parted', 'ch_01a2931304127e95b6cf4b78274cf291', 'refund_started', '{"amount": 300, "refund_id": "parted-1"}', '2026-12-20 10:50:26.782755+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (87, 'parted', 'ch_01a2931304127e95b6cf4b78274cf291', 'notified', '{"key": "webhook:wechat:2026122010502600000000000008:refund:2026122010502600000000000009", "event": "refund_partial", "provider": "wechat"}', '2026-12-20 10:50:26.821163+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (88, 'parted', 'ch_01a2931304127e95b6cf4b78274cf291', 'refund_succeeded', '{"amount": 300, "refund_id": "parted-1"}', '2026-12-20 10:50:26.825627+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (89, 'repaid', 'ch_01a2931304b272439260d7bff95076d5', 'charge_started', '{"attempt": 1, "provider": "stripe"}', '2026-12-20 10:50:26.866736+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (90, 'repaid', 'ch_01a2931304b272439260d7bff95076d5', 'charge_pending', '{"trade_no": "pi_0312055b66126831c8a81884"}', '2026-12-20 10:50:26.869165+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (94, 'repaid', 'ch_01a2931304b272439260d7bff95076d5', 'refund_succeeded', '{"amount": 1000, "trade_no": "re_f4e440acc4f6b92ce5cb4630", "refund_id": "repaid-1"}', '2026-12-20 10:50:26.959698+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (95, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'charge_started', '{"attempt": 1, "provider": "stripe"}', '2026-12-20 10:50:26.967462+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (97, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'charge_pending', '{"trade_no": "pi_5883438ef2f4f8fd84cdf023"}', '2026-12-20 10:50:26.972296+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (98, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'notified', '{"key": "webhook:stripe:evt_305b6000c72e7ae786c490fe", "event": "paid", "provider": "stripe"}', '2026-12-20 10:50:26.976931+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (99, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'charge_succeeded', '{"trade_no": "pi_5883438ef2f4f8fd84cdf023"}', '2026-12-20 10:50:26.977007+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (101, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'refund_succeeded', '{"amount": 1000, "trade_no": "re_2bfe8f4aaad671b9749ee28d", "refund_id": "returned-1"}', '2026-12-20 10:50:26.995611+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (102, 'declined', 'ch_01a29313054376c78ea8a09bbe4f89c5', 'charge_started', '{"attempt": 1, "provider": "stripe"}', '2026-12-20 10:50:27.012925+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (103, 'declined', 'ch_01a29313054376c78ea8a09bbe4f89c5', 'charge_failed', '{"trade_no": "pi_5d3e3b7cb5e14444213c8fd1", "failure_code": "insufficient_funds"}', '2026-12-20 10:50:27.016831+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (104, 'unsent', 'ch_01a29313055075c3a198381ccc44812e', 'charge_started', '{"attempt": 1, "provider": "wechat"}', '2026-12-20 10:50:27.026799+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (105, 'unsent', 'ch_01a29313055075c3a198381ccc44812e', 'charge_unanswered', '{"code": "SYSTEM_ERROR"}', '2026-12-20 10:50:27.036964+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (106, 'unsent', 'ch_01a29313055075c3a198381ccc44812e', 'charge_released', '{"code": "ORDER_NOT_EXIST"}', '2026-12-20 10:50:27.047304+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (107, 'refusing', 'ch_01a2931305787134968266072facee40', 'charge_started', '{"attempt": 1, "provider": "wechat"}', '2026-12-20 10:50:27.064741+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (108, 'refusing', 'ch_01a2931305787134968266072facee40', 'charge_pending', '{}', '2026-12-20 10:50:27.067894+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (147, 'running', 'ch_01a293130e7a7675afd93de6bb2a610e', 'charge_started', '{"attempt": 1, "provider": "stripe"}', '2026-12-20 10:50:29.374994+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (152, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'refund_taken_over', '{"by": "reconciler", "refund_id": "unclear-1"}', '2026-12-20 10:50:29.885365+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (155, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'refund_in_doubt', '{"refund_id": "unclear-1"}', '2026-12-20 10:50:29.912332+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (110, 'refusing', 'ch_01a2931305787134968266072facee40', 'notified', '{"key": "webhook:wechat:2026122010502700000000000015", "event": "paid", "provider": "wechat"}', '2026-12-20 10:50:27.099817+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (111, 'refusing', 'ch_01a2931305787134968266072facee40', 'charge_succeeded', '{"trade_no": "2026122010502700000000000015"}', '2026-12-20 10:50:27.109858+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (112, 'refusing', 'ch_01a2931305787134968266072facee40', 'refund_started', '{"amount": 300, "refund_id": "refusing-1"}', '2026-12-20 10:50:27.126778+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (113, 'refusing', 'ch_01a2931305787134968266072facee40', 'refund_failed', '{"amount": 300, "refund_id": "refusing-1", "failure_code": "NOT_ENOUGH"}', '2026-12-20 10:50:27.162281+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (114, 'in-doubt', 'ch_01a2931305dd778a9ca22267746faa38', 'charge_started', '{"attempt": 1, "provider": "wechat"}', '2026-12-20 10:50:27.173151+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (115, 'in-doubt', 'ch_01a2931305dd778a9ca22267746faa38', 'charge_unanswered', '{}', '2026-12-20 10:50:27.176836+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (116, 'in-doubt', 'ch_01a2931305dd778a9ca22267746faa38', 'charge_in_doubt', '{}', '2026-12-20 10:50:27.181601+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (117, 'given-up', 'ch_01a2931305ee7b5a83660311ba77f9e6', 'charge_started', '{"attempt": 1, "provider": "wechat"}', '2026-12-20 10:50:27.192987+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (118, 'given-up', 'ch_01a2931305ee7b5a83660311ba77f9e6', 'charge_unanswered', '{}', '2026-12-20 10:50:27.196904+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (119, 'given-up', 'ch_01a2931305ee7b5a83660311ba77f9e6', 'charge_in_doubt', '{}', '2026-12-20 10:50:27.200477+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (120, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'refund_started', '{"amount": 300, "refund_id": "pending-1"}', '2026-12-20 10:50:27.313681+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (121, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'refund_pending', '{"amount": 300, "trade_no": "t1", "refund_id": "pending-1"}', '2026-12-20 10:50:27.333215+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (122, 'paid-alipay', 'ch_01a29313037272ac942da05296c65760', 'refund_started', '{"amount": 300, "refund_id": "unsent-1"}', '2026-12-20 10:50:27.468471+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (123, 'paid-alipay', 'ch_01a29313037272ac942da05296c65760', 'refund_released', '{"code": "SYSTEM_ERROR", "refund_id": "unsent-1"}', '2026-12-20 10:50:27.496393+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (124, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'refund_started', '{"amount": 300, "refund_id": "unclear-1"}', '2026-12-20 10:50:27.610584+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (125, 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'refund_in_doubt', '{"code": "timeout", "refund_id": "unclear-1"}', '2026-12-20 10:50:27.646966+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (126, 'paid-wechat', 'ch_fec902e634e6407b876f4c2dc522f118', 'notified', '{"key": "webhook:wechat:second", "event": "paid", "provider": "wechat"}', '2026-12-20 10:50:27.873113+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (127, 'paid-wechat', 'ch_fec902e634e6407b876f4c2dc522f118', 'charge_succeeded', '{"trade_no": "t2"}', '2026-12-20 10:50:27.884926+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (128, 'paid-wechat', 'ch_fec902e634e6407b876f4c2dc522f118', 'case_second_payment', '{"amount": 1000, "paid_by": "ch_01a29313038a7e0e98c38b31d7d7720f", "provider": "wechat", "trade_no": "t2"}', '2026-12-20 10:50:27.898198+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (129, 'waiting', 'ch_01a2931303647c24b2dcc8cf19d5a3d0', 'case_amount_mismatch', '{"event": "paid", "amount": 999, "currency": "CNY", "provider": "wechat", "trade_no": "t3"}', '2026-12-20 10:50:28.090369+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (130, 'nowhere', NULL, 'case_unknown_order', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "wechat", "trade_no": "t4"}', '2026-12-20 10:50:28.319804+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (131, 'new', NULL, 'case_unknown_charge', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "alipay", "trade_no": "t5"}', '2026-12-20 10:50:28.522684+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (132, 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'notified', '{"key": "webhook:alipay:late", "event": "paid", "provider": "alipay"}', '2026-12-20 10:50:28.664384+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (133, 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'charge_succeeded', '{"trade_no": "2026122010502600000000000001"}', '2026-12-20 10:50:28.667477+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (134, 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'case_paid_after_close', '{}', '2026-12-20 10:50:28.680954+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (135, 'sold-out', 'ch_01a2931301697368b8e10d9df70f4965', 'case_oversold', '{}', '2026-12-20 10:50:28.701734+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (136, 'stocked', 'ch_01a2931302d47c4d8cf8009f434e72f4', 'notified', '{"key": "webhook:wechat:undelivered", "event": "refund_undelivered", "provider": "wechat"}', '2026-12-20 10:50:28.904837+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (137, 'stocked', 'ch_01a2931302d47c4d8cf8009f434e72f4', 'case_refund_undelivered', '{"amount": 500, "refund_id": "stocked-1", "failure_code": "ABNORMAL"}', '2026-12-20 10:50:28.922437+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (138, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'notified', '{"key": "webhook:stripe:failed", "event": "refund_failed", "provider": "stripe"}', '2026-12-20 10:50:29.10029+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (139, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'refund_failed', '{"amount": 1000, "refund_id": "returned-1", "failure_code": "failed"}', '2026-12-20 10:50:29.133504+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (140, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'case_refund_failed', '{"amount": 1000, "trade_no": "re_2bfe8f4aaad671b9749ee28d", "refund_id": "returned-1", "failure_code": "failed"}', '2026-12-20 10:50:29.143053+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (141, 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'operator_resolve_case', '{"kind": "refund_failed", "actor": "ann", "reason": "sent by bank transfer", "case_id": 8}', '2026-12-20 10:50:29.263623+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (142, 'dying', 'ch_01a293130e21760da71bc0806206df8e', 'charge_started', '{"attempt": 1, "provider": "stripe"}', '2026-12-20 10:50:29.282191+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (143, 'dying', 'ch_01a293130e21760da71bc0806206df8e', 'charge_pending', '{"trade_no": "pi_2048b3b777e2d0ad7b884f3e"}', '2026-12-20 10:50:29.300727+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (148, 'in-doubt', 'ch_01a2931305dd778a9ca22267746faa38', 'charge_taken_over', '{"by": "reconciler"}', '2026-12-20 10:50:29.530438+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (149, 'in-doubt', 'ch_01a2931305dd778a9ca22267746faa38', 'charge_in_doubt', '{}', '2026-12-20 10:50:29.542527+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (150, 'given-up', 'ch_01a2931305ee7b5a83660311ba77f9e6', 'charge_taken_over', '{"by": "reconciler"}', '2026-12-20 10:50:29.545316+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (151, 'given-up', 'ch_01a2931305ee7b5a83660311ba77f9e6', 'charge_in_doubt', '{}', '2026-12-20 10:50:29.556973+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (153, 'given-up', 'ch_01a2931305ee7b5a83660311ba77f9e6', 'operator_release', '{"actor": "ann", "reason": "the buyer gave up"}', '2026-12-20 10:50:29.890401+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (154, 'given-up', 'ch_01a2931305ee7b5a83660311ba77f9e6', 'charge_released', '{"code": "operator"}', '2026-12-20 10:50:29.909015+00');


--
-- Data for Name: order_items; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.order_items VALUES ('new', 'tea', 2, 'free');
INSERT INTO payments.order_items VALUES ('sold-out', 'rare', 1, 'free');
INSERT INTO payments.order_items VALUES ('stocked', 'rare', 1, 'taken');
INSERT INTO payments.order_items VALUES ('waiting', 'tea', 3, 'reserved');


--
-- Data for Name: orders; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.orders VALUES ('closed', 'shop', 1000, 'CNY', 'closed', NULL, '2026-12-20 10:50:26.355116+00', '2026-12-20 10:50:26.365087+00');
INSERT INTO payments.orders VALUES ('stocked', 'shop', 1000, 'CNY', 'paid', 'ch_01a2931302d47c4d8cf8009f434e72f4', '2026-12-20 10:50:26.369494+00', '2026-12-20 10:50:26.445743+00');
INSERT INTO payments.orders VALUES ('waiting', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-20 10:50:26.023027+00', '2026-12-20 10:50:26.535374+00');
INSERT INTO payments.orders VALUES ('paid-alipay', 'shop', 1000, 'CNY', 'paid', 'ch_01a29313037272ac942da05296c65760', '2026-12-20 10:50:26.546696+00', '2026-12-20 10:50:26.568998+00');
INSERT INTO payments.orders VALUES ('paid-wechat', 'shop', 1000, 'CNY', 'paid', 'ch_01a29313038a7e0e98c38b31d7d7720f', '2026-12-20 10:50:26.571301+00', '2026-12-20 10:50:26.579838+00');
INSERT INTO payments.orders VALUES ('paid-stripe', 'shop', 1000, 'USD', 'paid', 'ch_01a2931303c5746fa73ba649ef7aa5c0', '2026-12-20 10:50:26.629635+00', '2026-12-20 10:50:26.663404+00');
INSERT INTO payments.orders VALUES ('new', 'shop', 1000, 'CNY', 'pending', NULL, '2026-12-20 10:50:26.007058+00', '2026-12-20 10:50:26.007058+00');
INSERT INTO payments.orders VALUES ('parted', 'shop', 1000, 'CNY', 'partially_refunded', 'ch_01a2931304127e95b6cf4b78274cf291', '2026-12-20 10:50:26.707735+00', '2026-12-20 10:50:26.825627+00');
INSERT INTO payments.orders VALUES ('repaid', 'shop', 1000, 'USD', 'refunded', 'ch_01a2931304b272439260d7bff95076d5', '2026-12-20 10:50:26.866736+00', '2026-12-20 10:50:26.959698+00');
INSERT INTO payments.orders VALUES ('declined', 'shop', 1000, 'USD', 'processing', NULL, '2026-12-20 10:50:27.012925+00', '2026-12-20 10:50:27.012925+00');
INSERT INTO payments.orders VALUES ('unsent', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-20 10:50:27.026799+00', '2026-12-20 10:50:27.026799+00');
INSERT INTO payments.orders VALUES ('refusing', 'shop', 1000, 'CNY', 'paid', 'ch_01a2931305787134968266072facee40', '2026-12-20 10:50:27.064741+00', '2026-12-20 10:50:27.109774+00');
INSERT INTO payments.orders VALUES ('in-doubt', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-20 10:50:27.173151+00', '2026-12-20 10:50:27.173151+00');
INSERT INTO payments.orders VALUES ('given-up', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-20 10:50:27.192987+00', '2026-12-20 10:50:27.192987+00');
INSERT INTO payments.orders VALUES ('sold-out', 'shop', 1000, 'CNY', 'paid', 'ch_01a2931301697368b8e10d9df70f4965', '2026-12-20 10:50:26.024335+00', '2026-12-20 10:50:28.667477+00');
INSERT INTO payments.orders VALUES ('returned', 'shop', 1000, 'USD', 'paid', 'ch_01a293130517732eb560bd8f21f34b4f', '2026-12-20 10:50:26.967462+00', '2026-12-20 10:50:29.133504+00');
INSERT INTO payments.orders VALUES ('dying', 'shop', 1000, 'USD', 'paid', 'ch_01a293130e21760da71bc0806206df8e', '2026-12-20 10:50:29.282191+00', '2026-12-20 10:50:29.318472+00');
INSERT INTO payments.orders VALUES ('running', 'shop', 1000, 'USD', 'processing', NULL, '2026-12-20 10:50:29.374994+00', '2026-12-20 10:50:29.374994+00');


--
-- Data for Name: outbox; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.outbox VALUES ('paid-alipay', 'order_confirmation', '', '2026-12-20 10:50:26.569015+00', '2026-12-20 10:50:26.569015+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'order_confirmation', '', '2026-12-20 10:50:26.579856+00', '2026-12-20 10:50:26.579856+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paid-stripe', 'order_confirmation', '', '2026-12-20 10:50:26.663457+00', '2026-12-20 10:50:26.663457+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('parted', 'order_confirmation', '', '2026-12-20 10:50:26.72969+00', '2026-12-20 10:50:26.72969+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('parted', 'refund_notice', 'parted-1', '2026-12-20 10:50:26.825627+00', '2026-12-20 10:50:26.825627+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('repaid', 'order_confirmation', '', '2026-12-20 10:50:26.872174+00', '2026-12-20 10:50:26.872174+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('repaid', 'refund_notice', 'repaid-1', '2026-12-20 10:50:26.959698+00', '2026-12-20 10:50:26.959698+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('returned', 'order_confirmation', '', '2026-12-20 10:50:26.977007+00', '2026-12-20 10:50:26.977007+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('refusing', 'order_confirmation', '', '2026-12-20 10:50:27.109858+00', '2026-12-20 10:50:27.109858+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('sold-out', 'order_confirmation', '', '2026-12-20 10:50:28.667477+00', '2026-12-20 10:50:28.667477+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('stocked', 'order_confirmation', '', '2026-12-20 10:50:26.445847+00', '2026-12-20 10:50:26.445847+00', 0, '2026-12-20 10:50:29.272598+00');
INSERT INTO payments.outbox VALUES ('dying', 'order_confirmation', '', '2026-12-20 10:50:29.318496+00', '2026-12-20 10:50:29.318496+00', 0, NULL);


--
-- Data for Name: refunds; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.refunds VALUES ('parted-1', 'parted', 'ch_01a2931304127e95b6cf4b78274cf291', 'shop', 'refund-parted-1', 0, 300, 'CNY', 'succeeded', '2026122010502600000000000009', NULL, NULL, NULL, '2026-12-20 10:51:26.79482+00', '2026-12-20 10:50:26.782755+00', 0, '2026-12-20 10:50:26.782755+00', '2026-12-20 10:50:26.825627+00');
INSERT INTO payments.refunds VALUES ('repaid-1', 'repaid', 'ch_01a2931304b272439260d7bff95076d5', 'shop', 'refund-repaid-1', 0, 1000, 'USD', 'succeeded', 're_f4e440acc4f6b92ce5cb4630', NULL, NULL, NULL, NULL, '2026-12-20 10:50:26.954939+00', 0, '2026-12-20 10:50:26.954939+00', '2026-12-20 10:50:26.959698+00');
INSERT INTO payments.refunds VALUES ('refusing-1', 'refusing', 'ch_01a2931305787134968266072facee40', 'shop', 'refund-refusing-1', 0, 300, 'CNY', 'failed', NULL, 'refused', 'NOT_ENOUGH', '基本账户余额不足，请充值后重新发起', NULL, '2026-12-20 10:50:27.126778+00', 0, '2026-12-20 10:50:27.126778+00', '2026-12-20 10:50:27.162281+00');
INSERT INTO payments.refunds VALUES ('pending-1', 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'shop', 'refund-pending-1', 0, 300, 'CNY', 'pending', 't1', NULL, NULL, NULL, '2026-12-20 10:51:27.333215+00', '2026-12-20 10:50:27.313681+00', 0, '2026-12-20 10:50:27.313681+00', '2026-12-20 10:50:27.333215+00');
INSERT INTO payments.refunds VALUES ('unsent-1', 'paid-alipay', 'ch_01a29313037272ac942da05296c65760', 'shop', 'refund-unsent-1', 1797763827451352, 300, 'CNY', 'failed', NULL, 'unsent', 'SYSTEM_ERROR', 'not sent', NULL, NULL, 0, '2026-12-20 10:50:27.468471+00', '2026-12-20 10:50:27.496393+00');
INSERT INTO payments.refunds VALUES ('returned-1', 'returned', 'ch_01a293130517732eb560bd8f21f34b4f', 'shop', 'refund-returned-1', 0, 1000, 'USD', 'failed', 're_2bfe8f4aaad671b9749ee28d', 'returned', 'failed', NULL, NULL, '2026-12-20 10:50:26.993378+00', 0, '2026-12-20 10:50:26.993378+00', '2026-12-20 10:50:29.133504+00');
INSERT INTO payments.refunds VALUES ('dying-1', 'dying', 'ch_01a293130e21760da71bc0806206df8e', 'shop', 'refund-dying-1', 1797763829370763, 300, 'USD', 'processing', NULL, NULL, NULL, NULL, '2026-12-20 10:51:29.371387+00', '2026-12-20 10:50:29.371387+00', 0, '2026-12-20 10:50:29.371387+00', '2026-12-20 10:50:29.371387+00');
INSERT INTO payments.refunds VALUES ('unclear-1', 'paid-wechat', 'ch_01a29313038a7e0e98c38b31d7d7720f', 'shop', 'refund-unclear-1', 1797763827583868, 300, 'CNY', 'in_doubt', NULL, NULL, NULL, NULL, '2026-12-20 10:50:33.912332+00', '2026-12-20 10:50:27.610584+00', 1, '2026-12-20 10:50:27.610584+00', '2026-12-20 10:50:29.912332+00');


--
-- Data for Name: payonce_schema_version; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.payonce_schema_version VALUES (3);


--
-- Name: cases_case_id_seq; Type: SEQUENCE SET; Schema: payments; Owner: -
--

SELECT pg_catalog.setval('payments.cases_case_id_seq', 8, true);


--
-- Name: journal_entry_id_seq; Type: SEQUENCE SET; Schema: payments; Owner: -
--

SELECT pg_catalog.setval('payments.journal_entry_id_seq', 155, true);


--
-- Name: idempotency_keys idempotency_keys_pkey; Type: CONSTRAINT; Schema: guard; Owner: -
--

ALTER TABLE ONLY guard.idempotency_keys
    ADD CONSTRAINT idempotency_keys_pkey PRIMARY KEY (scope, key);


--
-- Name: operator_log operator_log_pkey; Type: CONSTRAINT; Schema: guard; Owner: -
--

ALTER TABLE ONLY guard.operator_log
    ADD CONSTRAINT operator_log_pkey PRIMARY KEY (scope, key, fence);


--
-- Name: api_keys api_keys_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.api_keys
    ADD CONSTRAINT api_keys_pkey PRIMARY KEY (key_hash);


--
-- Name: cases cases_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.cases
    ADD CONSTRAINT cases_pkey PRIMARY KEY (case_id);


--
-- Name: charges charges_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.charges
    ADD CONSTRAINT charges_pkey PRIMARY KEY (charge_id);


--
-- Name: inventory inventory_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.inventory
    ADD CONSTRAINT inventory_pkey PRIMARY KEY (sku);


--
-- Name: journal journal_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.journal
    ADD CONSTRAINT journal_pkey PRIMARY KEY (order_id, entry_id);


--
-- Name: outbox once_per_effect; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.outbox
    ADD CONSTRAINT once_per_effect PRIMARY KEY (order_id, kind, reference);


--
-- Name: cases once_per_event; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.cases
    ADD CONSTRAINT once_per_event UNIQUE (kind, order_id, event_key);


--
-- Name: order_items order_items_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.order_items
    ADD CONSTRAINT order_items_pkey PRIMARY KEY (order_id, sku);


--
-- Name: orders orders_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (order_id);


--
-- Name: refunds refunds_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.refunds
    ADD CONSTRAINT refunds_pkey PRIMARY KEY (refund_id);


--
-- Name: charges_due; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX charges_due ON payments.charges USING btree (due_at) WHERE (due_at IS NOT NULL);


--
-- Name: charges_order_id; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX charges_order_id ON payments.charges USING btree (order_id);


--
-- Name: outbox_due; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX outbox_due ON payments.outbox USING btree (due_at) WHERE (delivered_at IS NULL);


--
-- Name: refunds_due; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX refunds_due ON payments.refunds USING btree (due_at) WHERE (due_at IS NOT NULL);


--
-- Name: refunds_order_id; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX refunds_order_id ON payments.refunds USING btree (order_id);


--
-- Name: orders charged_orders_stay; Type: TRIGGER; Schema: payments; Owner: -
--

CREATE TRIGGER charged_orders_stay BEFORE DELETE ON payments.orders FOR EACH ROW EXECUTE FUNCTION payments.refuse_order_removal();


--
-- Name: journal journal_is_append_only; Type: TRIGGER; Schema: payments; Owner: -
--

CREATE TRIGGER journal_is_append_only BEFORE DELETE OR UPDATE OR TRUNCATE ON payments.journal FOR EACH STATEMENT EXECUTE FUNCTION payments.refuse_journal_change();


--
-- Name: order_items order_items_order_id_fkey; Type: FK CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.order_items
    ADD CONSTRAINT order_items_order_id_fkey FOREIGN KEY (order_id) REFERENCES payments.orders(order_id);


--
-- Name: refunds refunds_charge_id_fkey; Type: FK CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.refunds
    ADD CONSTRAINT refunds_charge_id_fkey FOREIGN KEY (charge_id) REFERENCES payments.charges(charge_id);


--
-- Name: refunds refunds_order_id_fkey; Type: FK CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.refunds
    ADD CONSTRAINT refunds_order_id_fkey FOREIGN KEY (order_id) REFERENCES payments.orders(order_id);


--
-- Name: SCHEMA guard; Type: ACL; Schema: -; Owner: -
--

GRANT USAGE ON SCHEMA guard TO payonce_app;


--
-- Name: SCHEMA payments; Type: ACL; Schema: -; Owner: -
--

GRANT USAGE ON SCHEMA payments TO payonce_app;


--
-- Name: TYPE result; Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON TYPE guard.result FROM PUBLIC;
GRANT ALL ON TYPE guard.result TO payonce_app;


--
-- Name: TYPE charge_result; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.charge_result FROM PUBLIC;
GRANT ALL ON TYPE payments.charge_result TO payonce_app;


--
-- Name: TYPE due_charge; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.due_charge FROM PUBLIC;
GRANT ALL ON TYPE payments.due_charge TO payonce_app;


--
-- Name: TYPE refund_view; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.refund_view FROM PUBLIC;
GRANT ALL ON TYPE payments.refund_view TO payonce_app;


--
-- Name: TYPE due_refund; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.due_refund FROM PUBLIC;
GRANT ALL ON TYPE payments.due_refund TO payonce_app;


--
-- Name: TYPE operator_result; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.operator_result FROM PUBLIC;


--
-- Name: TYPE order_item; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.order_item FROM PUBLIC;
GRANT ALL ON TYPE payments.order_item TO payonce_app;


--
-- Name: TYPE refund_result; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.refund_result FROM PUBLIC;
GRANT ALL ON TYPE payments.refund_result TO payonce_app;


--
-- Name: FUNCTION abandon(p_scope text, p_key text, p_fence bigint); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.abandon(p_scope text, p_key text, p_fence bigint) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.abandon(p_scope text, p_key text, p_fence bigint) TO payonce_app;


--
-- Name: FUNCTION check_claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.check_claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval) FROM PUBLIC;


--
-- Name: FUNCTION check_holder(p_scope text, p_key text, p_fence bigint); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.check_holder(p_scope text, p_key text, p_fence bigint) FROM PUBLIC;


--
-- Name: FUNCTION claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.claim(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_lease interval, p_ttl interval) TO payonce_app;


--
-- Name: FUNCTION complete(p_scope text, p_key text, p_fence bigint, p_status integer, p_headers jsonb, p_body bytea); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.complete(p_scope text, p_key text, p_fence bigint, p_status integer, p_headers jsonb, p_body bytea) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.complete(p_scope text, p_key text, p_fence bigint, p_status integer, p_headers jsonb, p_body bytea) TO payonce_app;


--
-- Name: FUNCTION cron_place(OUT place text, OUT database text); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.cron_place(OUT place text, OUT database text) FROM PUBLIC;


--
-- Name: FUNCTION distribute(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.distribute() FROM PUBLIC;


--
-- Name: FUNCTION extend(p_scope text, p_key text, p_fence bigint, p_lease interval); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.extend(p_scope text, p_key text, p_fence bigint, p_lease interval) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.extend(p_scope text, p_key text, p_fence bigint, p_lease interval) TO payonce_app;


--
-- Name: FUNCTION hold(p_scope text, p_key text, p_fence bigint); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.hold(p_scope text, p_key text, p_fence bigint) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.hold(p_scope text, p_key text, p_fence bigint) TO payonce_app;


--
-- Name: FUNCTION holder_row(p_scope text, p_key text, p_fence bigint); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.holder_row(p_scope text, p_key text, p_fence bigint) FROM PUBLIC;


--
-- Name: FUNCTION inspect(p_scope text, p_key text); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.inspect(p_scope text, p_key text) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.inspect(p_scope text, p_key text) TO payonce_app;


--
-- Name: FUNCTION is_held(p_scope text, p_key text); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.is_held(p_scope text, p_key text) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.is_held(p_scope text, p_key text) TO payonce_app;


--
-- Name: FUNCTION operator_history(p_scope text, p_key text); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.operator_history(p_scope text, p_key text) FROM PUBLIC;


--
-- Name: FUNCTION operator_list(p_scope text, p_prefix text, p_state text, p_older_than interval, p_limit integer); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.operator_list(p_scope text, p_prefix text, p_state text, p_older_than interval, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval, OUT outcome text, OUT fence bigint); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval, OUT outcome text, OUT fence bigint) FROM PUBLIC;


--
-- Name: PROCEDURE purge(IN p_batch integer, IN p_max_batches integer, IN p_in_doubt_grace interval, IN p_share double precision); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON PROCEDURE guard.purge(IN p_batch integer, IN p_max_batches integer, IN p_in_doubt_grace interval, IN p_share double precision) FROM PUBLIC;
GRANT ALL ON PROCEDURE guard.purge(IN p_batch integer, IN p_max_batches integer, IN p_in_doubt_grace interval, IN p_share double precision) TO payonce_app;


--
-- Name: FUNCTION purge_batch(p_batch integer, p_from tid, p_until tid, p_in_doubt_grace interval, OUT deleted integer, OUT last tid); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.purge_batch(p_batch integer, p_from tid, p_until tid, p_in_doubt_grace interval, OUT deleted integer, OUT last tid) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.purge_batch(p_batch integer, p_from tid, p_until tid, p_in_doubt_grace interval, OUT deleted integer, OUT last tid) TO payonce_app;


--
-- Name: FUNCTION purge_job(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.purge_job() FROM PUBLIC;
GRANT ALL ON FUNCTION guard.purge_job() TO payonce_app;


--
-- Name: FUNCTION release(p_scope text, p_key text, p_fence bigint); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.release(p_scope text, p_key text, p_fence bigint) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.release(p_scope text, p_key text, p_fence bigint) TO payonce_app;


--
-- Name: FUNCTION retry_after_ms(p_lease_left interval); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.retry_after_ms(p_lease_left interval) FROM PUBLIC;


--
-- Name: FUNCTION schedule_purge(p_schedule text); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.schedule_purge(p_schedule text) FROM PUBLIC;


--
-- Name: FUNCTION sqlstates(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.sqlstates() FROM PUBLIC;
GRANT ALL ON FUNCTION guard.sqlstates() TO payonce_app;


--
-- Name: FUNCTION state(p_completed_at timestamp with time zone, p_lease_until timestamp with time zone, p_expires_at timestamp with time zone, p_now timestamp with time zone); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.state(p_completed_at timestamp with time zone, p_lease_until timestamp with time zone, p_expires_at timestamp with time zone, p_now timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION stats(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.stats() FROM PUBLIC;
GRANT ALL ON FUNCTION guard.stats() TO payonce_app;


--
-- Name: FUNCTION table_pages(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.table_pages() FROM PUBLIC;
GRANT ALL ON FUNCTION guard.table_pages() TO payonce_app;


--
-- Name: FUNCTION unschedule_purge(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.unschedule_purge() FROM PUBLIC;


--
-- Name: FUNCTION version(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.version() FROM PUBLIC;
GRANT ALL ON FUNCTION guard.version() TO payonce_app;


--
-- Name: FUNCTION abandon_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_code text, p_message text, p_answered boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.abandon_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_code text, p_message text, p_answered boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.abandon_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_code text, p_message text, p_answered boolean) TO payonce_app;


--
-- Name: FUNCTION abandon_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_code text, p_message text, p_answered boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.abandon_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_code text, p_message text, p_answered boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.abandon_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_code text, p_message text, p_answered boolean) TO payonce_app;


--
-- Name: FUNCTION advance_charge(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_completes boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.advance_charge(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_completes boolean) FROM PUBLIC;


--
-- Name: FUNCTION advance_refund(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_completes boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.advance_refund(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_completes boolean) FROM PUBLIC;


--
-- Name: FUNCTION apply_event(p_order payments.orders, p_charge payments.charges, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_event(p_order payments.orders, p_charge payments.charges, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) FROM PUBLIC;


--
-- Name: FUNCTION apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval) TO payonce_app;


--
-- Name: FUNCTION authenticate(p_key_hash bytea); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.authenticate(p_key_hash bytea) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.authenticate(p_key_hash bytea) TO payonce_app;


--
-- Name: FUNCTION backlog(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.backlog() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.backlog() TO payonce_app;


--
-- Name: FUNCTION begin_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_charge_id text, p_order_id text, p_provider text, p_method text, p_amount bigint, p_currency text, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.begin_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_charge_id text, p_order_id text, p_provider text, p_method text, p_amount bigint, p_currency text, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.begin_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_charge_id text, p_order_id text, p_provider text, p_method text, p_amount bigint, p_currency text, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) TO payonce_app;


--
-- Name: FUNCTION begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) TO payonce_app;


--
-- Name: FUNCTION charge_to_continue(p_order payments.orders, p_key text, p_recovered boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.charge_to_continue(p_order payments.orders, p_key text, p_recovered boolean) FROM PUBLIC;


--
-- Name: FUNCTION check_order(p_order_id text, p_amount bigint, p_currency text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.check_order(p_order_id text, p_amount bigint, p_currency text) FROM PUBLIC;


--
-- Name: FUNCTION check_second_payment(p_charge_id text, p_paid_charge_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.check_second_payment(p_charge_id text, p_paid_charge_id text) FROM PUBLIC;


--
-- Name: FUNCTION claim_due_charge(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_charge_id text, p_checkout interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_due_charge(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_charge_id text, p_checkout interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.claim_due_charge(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_charge_id text, p_checkout interval) TO payonce_app;


--
-- Name: FUNCTION claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text) TO payonce_app;


--
-- Name: FUNCTION claim_outbox(p_batch integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_outbox(p_batch integer) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.claim_outbox(p_batch integer) TO payonce_app;


--
-- Name: FUNCTION close_order(p_order_id text, p_charge_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.close_order(p_order_id text, p_charge_id text) FROM PUBLIC;


--
-- Name: FUNCTION create_api_key(p_key_hash bytea, p_merchant text, p_label text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.create_api_key(p_key_hash bytea, p_merchant text, p_label text) FROM PUBLIC;


--
-- Name: FUNCTION create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval) TO payonce_app;


--
-- Name: FUNCTION fail_refund(p_refund_id text, p_code text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.fail_refund(p_refund_id text, p_code text) FROM PUBLIC;


--
-- Name: FUNCTION finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) TO payonce_app;


--
-- Name: FUNCTION finish_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.finish_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.finish_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) TO payonce_app;


--
-- Name: FUNCTION get_charge(p_merchant text, p_charge_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.get_charge(p_merchant text, p_charge_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.get_charge(p_merchant text, p_charge_id text) TO payonce_app;


--
-- Name: FUNCTION get_order(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.get_order(p_merchant text, p_order_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.get_order(p_merchant text, p_order_id text) TO payonce_app;


--
-- Name: FUNCTION give_back_stock(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.give_back_stock(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION inquiry_wait(p_inquiries integer, p_pending boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.inquiry_wait(p_inquiries integer, p_pending boolean) FROM PUBLIC;


--
-- Name: FUNCTION journal_unanswered(p_merchant text, p_charge_id text, p_refund_id text, p_code text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.journal_unanswered(p_merchant text, p_charge_id text, p_refund_id text, p_code text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.journal_unanswered(p_merchant text, p_charge_id text, p_refund_id text, p_code text) TO payonce_app;


--
-- Name: FUNCTION list_api_keys(p_merchant text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_api_keys(p_merchant text) FROM PUBLIC;


--
-- Name: FUNCTION lock_stock(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.lock_stock(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION open_case(p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.open_case(p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb) FROM PUBLIC;


--
-- Name: FUNCTION open_trade_no(p_order_id text, p_provider text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.open_trade_no(p_order_id text, p_provider text) FROM PUBLIC;


--
-- Name: FUNCTION operator_ask(p_charge_id text, p_refund_id text, p_actor text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_ask(p_charge_id text, p_refund_id text, p_actor text) FROM PUBLIC;


--
-- Name: FUNCTION operator_cases(p_case_id bigint, p_kind text, p_order_id text, p_state text, p_older_than interval, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_cases(p_case_id bigint, p_kind text, p_order_id text, p_state text, p_older_than interval, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_find(p_text text, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_find(p_text text, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_in_doubt(p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_in_doubt(p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_order(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_order(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION operator_orders_of(p_scope text, p_key text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_orders_of(p_scope text, p_key text) FROM PUBLIC;


--
-- Name: FUNCTION operator_resolve_case(p_case_id bigint, p_actor text, p_reason text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_resolve_case(p_case_id bigint, p_actor text, p_reason text) FROM PUBLIC;


--
-- Name: FUNCTION operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval) FROM PUBLIC;


--
-- Name: FUNCTION order_story(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.order_story(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION outbox_delivered(p_order_id text, p_kind text, p_reference text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.outbox_delivered(p_order_id text, p_kind text, p_reference text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.outbox_delivered(p_order_id text, p_kind text, p_reference text) TO payonce_app;


--
-- Name: FUNCTION record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) TO payonce_app;


--
-- Name: FUNCTION record_payment(p_order payments.orders, p_provider text, p_trade_no text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_payment(p_order payments.orders, p_provider text, p_trade_no text) FROM PUBLIC;


--
-- Name: FUNCTION record_refund(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_refund(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) FROM PUBLIC;


--
-- Name: FUNCTION record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) TO payonce_app;


--
-- Name: FUNCTION refund_second_payment(p_order payments.orders, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.refund_second_payment(p_order payments.orders, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) FROM PUBLIC;


--
-- Name: FUNCTION refuse_journal_change(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.refuse_journal_change() FROM PUBLIC;


--
-- Name: FUNCTION refuse_order_removal(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.refuse_order_removal() FROM PUBLIC;


--
-- Name: FUNCTION release_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_failure_code text, p_failure_message text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.release_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_failure_code text, p_failure_message text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.release_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_failure_code text, p_failure_message text) TO payonce_app;


--
-- Name: FUNCTION release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text) TO payonce_app;


--
-- Name: FUNCTION reserve_stock(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.reserve_stock(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION revoke_api_key(p_key_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.revoke_api_key(p_key_id text) FROM PUBLIC;


--
-- Name: FUNCTION set_stock(p_sku text, p_on_hand bigint); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.set_stock(p_sku text, p_on_hand bigint) FROM PUBLIC;


--
-- Name: FUNCTION settle_attempt(p_merchant text, p_charge_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.settle_attempt(p_merchant text, p_charge_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean) FROM PUBLIC;


--
-- Name: FUNCTION settle_refund(p_merchant text, p_refund_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.settle_refund(p_merchant text, p_refund_id text, p_status text, p_failure_kind text, p_code text, p_message text, p_answered boolean) FROM PUBLIC;


--
-- Name: FUNCTION take_stock(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.take_stock(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION unasked(p_providers text[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.unasked(p_providers text[]) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.unasked(p_providers text[]) TO payonce_app;


--
-- Name: FUNCTION undelivered_refund(p_order_id text, p_charge_id text, p_refund_id text, p_amount bigint, p_code text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.undelivered_refund(p_order_id text, p_charge_id text, p_refund_id text, p_amount bigint, p_code text) FROM PUBLIC;


--
-- Name: FUNCTION view_refund(p_refund payments.refunds); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.view_refund(p_refund payments.refunds) FROM PUBLIC;


--
-- Name: TABLE payonce_schema_version; Type: ACL; Schema: public; Owner: -
--

GRANT SELECT ON TABLE public.payonce_schema_version TO payonce_app;


--
-- PostgreSQL database dump complete
--


