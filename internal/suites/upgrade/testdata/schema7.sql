--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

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
-- Name: movements; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.movements (
    movement_id text NOT NULL COLLATE pg_catalog."C",
    order_id text NOT NULL COLLATE pg_catalog."C",
    merchant text NOT NULL,
    idempotency_key text NOT NULL,
    fence bigint NOT NULL,
    provider text NOT NULL,
    method text DEFAULT ''::text NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    attempt integer DEFAULT 1 NOT NULL,
    status text NOT NULL,
    trade_no text,
    next_action jsonb DEFAULT '{}'::jsonb NOT NULL,
    failure_kind text,
    failure_code text,
    failure_message text,
    due_at timestamp with time zone,
    sent_at timestamp with time zone,
    inquiries integer DEFAULT 0 NOT NULL,
    created_at timestamp with time zone NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    kind text DEFAULT 'charge'::text NOT NULL,
    of_id text,
    number text COLLATE pg_catalog."C",
    terms text DEFAULT ''::text NOT NULL,
    payable_until timestamp with time zone
)
WITH (fillfactor='70');


--
-- Name: TABLE movements; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.movements IS 'One row per trade, refund and dispute at a provider. payments.charges and payments.refunds show them apart.';


--
-- Name: COLUMN movements.movement_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.movement_id IS 'Its number in the API: charge_id, refund_id.';


--
-- Name: COLUMN movements.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.order_id IS 'The order that is paid, or whose money goes back.';


--
-- Name: COLUMN movements.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.merchant IS 'Whose it is.';


--
-- Name: COLUMN movements.idempotency_key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.idempotency_key IS 'The key that began it, and the only one that may take it over; empty: no client waits for it.';


--
-- Name: COLUMN movements.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.fence IS 'The fence of its key''s last claim for it; 0 where there was none.';


--
-- Name: COLUMN movements.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.provider IS 'alipay, wechat, stripe or 2c2p.';


--
-- Name: COLUMN movements.method; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.method IS 'The provider''s way of paying; empty for its default.';


--
-- Name: COLUMN movements.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.amount IS 'Amount in minor units of the currency.';


--
-- Name: COLUMN movements.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.currency IS 'ISO 4217 code.';


--
-- Name: COLUMN movements.attempt; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.attempt IS 'Counts the charges of an order from 1.';


--
-- Name: COLUMN movements.status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.status IS 'processing (a holder is at work), pending (the buyer has still to pay), succeeded, failed, or in_doubt.';


--
-- Name: COLUMN movements.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.trade_no IS 'The provider''s number of the trade.';


--
-- Name: COLUMN movements.next_action; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.next_action IS 'What the client needs to go on, such as code_url or client_secret.';


--
-- Name: COLUMN movements.failure_kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.failure_kind IS 'refused: by the provider, for good; unsent: the money surely did not move; closed: nobody can pay it any more; returned: a refund that was made, and that the provider could not give away.';


--
-- Name: COLUMN movements.failure_code; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.failure_code IS 'The provider''s code.';


--
-- Name: COLUMN movements.failure_message; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.failure_message IS 'The provider''s explanation.';


--
-- Name: COLUMN movements.due_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.due_at IS 'When the reconciler looks at it next: after the lease of its holder, and then with growing waits; null when nothing is left to do.';


--
-- Name: COLUMN movements.sent_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.sent_at IS 'When the provider was last asked to move the money; -infinity: it has answered since; null: never, or before a charge was answered.';


--
-- Name: COLUMN movements.inquiries; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.inquiries IS 'How often the reconciler has looked.';


--
-- Name: COLUMN movements.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.created_at IS 'When the attempt began.';


--
-- Name: COLUMN movements.updated_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.updated_at IS 'When its status last changed.';


--
-- Name: COLUMN movements.kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.kind IS 'charge, refund or dispute. A dispute succeeds when its merchant has lost it.';


--
-- Name: COLUMN movements.of_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.of_id IS 'The charge whose money goes back.';


--
-- Name: COLUMN movements.number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.number IS 'Our number of it at the provider. Null: a payment beside another on one page, or a charge of schema version 3, whose number is its order''s.';


--
-- Name: COLUMN movements.terms; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.terms IS 'A hash of the provider''s own fields: with the same terms, a buyer goes on with the same trade.';


--
-- Name: COLUMN movements.payable_until; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.payable_until IS 'Until when the buyer can use next_action; null: as long as the order is open.';


--
-- Name: answer; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.answer AS (
	outcome text,
	fence bigint,
	recovered boolean,
	response_status integer,
	response_headers jsonb,
	response_body bytea,
	retry_after_ms integer,
	quiet boolean,
	number text,
	at timestamp with time zone,
	expires_at timestamp with time zone,
	movement payments.movements,
	charge payments.movements
);


--
-- Name: TYPE answer; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.answer IS 'What the functions for a charge or a refund answer: guard.result with more outcomes and the movement.';


--
-- Name: COLUMN answer.outcome; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.outcome IS 'What happened; the functions'' comments list the outcomes.';


--
-- Name: COLUMN answer.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.fence IS 'As in guard.result.';


--
-- Name: COLUMN answer.recovered; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.recovered IS 'True: the money may have moved, so that the provider is to be asked first.';


--
-- Name: COLUMN answer.response_status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.response_status IS 'As in guard.result.';


--
-- Name: COLUMN answer.response_headers; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.response_headers IS 'As in guard.result.';


--
-- Name: COLUMN answer.response_body; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.response_body IS 'As in guard.result.';


--
-- Name: COLUMN answer.retry_after_ms; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.retry_after_ms IS 'As in guard.result.';


--
-- Name: COLUMN answer.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.quiet IS 'True: no earlier request to move this money can still be on its way, so that the provider''s "no such trade" counts.';


--
-- Name: COLUMN answer.number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.number IS 'Of the charge that was asked for and is new: the number that it got.';


--
-- Name: COLUMN answer.at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.at IS 'Of the charge that was asked for and is new: when it began.';


--
-- Name: COLUMN answer.expires_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.expires_at IS 'Of the charge that was asked for and is new: when its order closes; null: never.';


--
-- Name: COLUMN answer.movement; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.movement IS 'The charge or refund; null where it is the new charge that was asked for.';


--
-- Name: COLUMN answer.charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.answer.charge IS 'Of a refund: the charge whose money goes back.';


--
-- Name: readable(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.readable(p_search_path text, p_seqscan text) RETURNS boolean
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF p_search_path = 'pg_catalog, pg_temp' AND p_seqscan = 'off' THEN
        RAISE EXCEPTION 'payonce was upgraded during this call; try again' USING ERRCODE = '57P03';
    END IF;
    RETURN true;
END;
$$;


--
-- Name: FUNCTION readable(p_search_path text, p_seqscan text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.readable(p_search_path text, p_seqscan text) IS 'Internal: refuses payments.charges and payments.refunds to servers of schema version 3. Its arguments are the settings of whoever reads.';


--
-- Name: charges; Type: VIEW; Schema: payments; Owner: -
--

CREATE VIEW payments.charges AS
 SELECT m.movement_id AS charge_id,
    m.order_id,
    m.merchant,
    m.idempotency_key,
    m.fence,
    m.provider,
    m.method,
    m.amount,
    m.currency,
    m.attempt,
    m.status,
    m.trade_no,
    m.next_action,
    m.failure_kind,
    m.failure_code,
    m.failure_message,
    m.due_at,
    m.sent_at AS unanswered_at,
    m.inquiries,
    m.created_at,
    m.updated_at,
    m.kind,
    m.of_id,
    m.number,
    m.terms,
    m.payable_until
   FROM payments.movements m
  WHERE ((m.kind = 'charge'::text) AND payments.readable(current_setting('search_path'::text), current_setting('enable_seqscan'::text)));


--
-- Name: VIEW charges; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON VIEW payments.charges IS 'The charges among payments.movements.';


--
-- Name: COLUMN charges.charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.charge_id IS 'As in payments.movements.';


--
-- Name: COLUMN charges.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.order_id IS 'As in payments.movements.';


--
-- Name: COLUMN charges.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.merchant IS 'As in payments.movements.';


--
-- Name: COLUMN charges.idempotency_key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.idempotency_key IS 'As in payments.movements.';


--
-- Name: COLUMN charges.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.fence IS 'As in payments.movements.';


--
-- Name: COLUMN charges.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.provider IS 'As in payments.movements.';


--
-- Name: COLUMN charges.method; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.method IS 'As in payments.movements.';


--
-- Name: COLUMN charges.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.amount IS 'As in payments.movements.';


--
-- Name: COLUMN charges.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.currency IS 'As in payments.movements.';


--
-- Name: COLUMN charges.attempt; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.attempt IS 'As in payments.movements.';


--
-- Name: COLUMN charges.status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.status IS 'As in payments.movements.';


--
-- Name: COLUMN charges.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.trade_no IS 'As in payments.movements.';


--
-- Name: COLUMN charges.next_action; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.next_action IS 'As in payments.movements.';


--
-- Name: COLUMN charges.failure_kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.failure_kind IS 'As in payments.movements.';


--
-- Name: COLUMN charges.failure_code; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.failure_code IS 'As in payments.movements.';


--
-- Name: COLUMN charges.failure_message; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.failure_message IS 'As in payments.movements.';


--
-- Name: COLUMN charges.due_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.due_at IS 'As in payments.movements.';


--
-- Name: COLUMN charges.unanswered_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.unanswered_at IS 'As in payments.movements.';


--
-- Name: COLUMN charges.inquiries; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.inquiries IS 'As in payments.movements.';


--
-- Name: COLUMN charges.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.created_at IS 'As in payments.movements.';


--
-- Name: COLUMN charges.updated_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.updated_at IS 'As in payments.movements.';


--
-- Name: COLUMN charges.kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.kind IS 'As in payments.movements.';


--
-- Name: COLUMN charges.of_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.of_id IS 'As in payments.movements.';


--
-- Name: COLUMN charges.number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.number IS 'As in payments.movements.';


--
-- Name: COLUMN charges.terms; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.terms IS 'As in payments.movements.';


--
-- Name: COLUMN charges.payable_until; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charges.payable_until IS 'As in payments.movements.';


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

COMMENT ON TYPE payments.charge_result IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: COLUMN charge_result.outcome; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.outcome IS 'As in schema version 3.';


--
-- Name: COLUMN charge_result.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.fence IS 'As in schema version 3.';


--
-- Name: COLUMN charge_result.recovered; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.recovered IS 'As in schema version 3.';


--
-- Name: COLUMN charge_result.response_status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.response_status IS 'As in schema version 3.';


--
-- Name: COLUMN charge_result.response_headers; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.response_headers IS 'As in schema version 3.';


--
-- Name: COLUMN charge_result.response_body; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.response_body IS 'As in schema version 3.';


--
-- Name: COLUMN charge_result.retry_after_ms; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.retry_after_ms IS 'As in schema version 3.';


--
-- Name: COLUMN charge_result.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.quiet IS 'As in schema version 3.';


--
-- Name: COLUMN charge_result.open_trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.open_trade_no IS 'As in schema version 3.';


--
-- Name: COLUMN charge_result.charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.charge_result.charge IS 'As in schema version 3.';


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

COMMENT ON TYPE payments.due_charge IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: COLUMN due_charge.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.merchant IS 'As in schema version 3.';


--
-- Name: COLUMN due_charge.key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.key IS 'As in schema version 3.';


--
-- Name: COLUMN due_charge.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.fence IS 'As in schema version 3.';


--
-- Name: COLUMN due_charge.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.quiet IS 'As in schema version 3.';


--
-- Name: COLUMN due_charge.closes; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.closes IS 'As in schema version 3.';


--
-- Name: COLUMN due_charge.charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_charge.charge IS 'As in schema version 3.';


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

COMMENT ON TYPE payments.refund_view IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: COLUMN refund_view.refund_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.refund_id IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.order_id IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.charge_id IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.provider IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.amount IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.currency IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.status IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.trade_no IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.failure_code; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.failure_code IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.failure_message; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.failure_message IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.created_at IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.updated_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.updated_at IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.charge_trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.charge_trade_no IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.charge_attempt; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.charge_attempt IS 'As in schema version 3.';


--
-- Name: COLUMN refund_view.charge_amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_view.charge_amount IS 'As in schema version 3.';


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

COMMENT ON TYPE payments.due_refund IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: COLUMN due_refund.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.merchant IS 'As in schema version 3.';


--
-- Name: COLUMN due_refund.key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.key IS 'As in schema version 3.';


--
-- Name: COLUMN due_refund.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.fence IS 'As in schema version 3.';


--
-- Name: COLUMN due_refund.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.quiet IS 'As in schema version 3.';


--
-- Name: COLUMN due_refund.refund; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.due_refund.refund IS 'As in schema version 3.';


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

COMMENT ON TYPE payments.refund_result IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: COLUMN refund_result.outcome; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.outcome IS 'As in schema version 3.';


--
-- Name: COLUMN refund_result.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.fence IS 'As in schema version 3.';


--
-- Name: COLUMN refund_result.recovered; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.recovered IS 'As in schema version 3.';


--
-- Name: COLUMN refund_result.response_status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.response_status IS 'As in schema version 3.';


--
-- Name: COLUMN refund_result.response_headers; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.response_headers IS 'As in schema version 3.';


--
-- Name: COLUMN refund_result.response_body; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.response_body IS 'As in schema version 3.';


--
-- Name: COLUMN refund_result.retry_after_ms; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.retry_after_ms IS 'As in schema version 3.';


--
-- Name: COLUMN refund_result.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.quiet IS 'As in schema version 3.';


--
-- Name: COLUMN refund_result.refund; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refund_result.refund IS 'As in schema version 3.';


--
-- Name: task; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.task AS (
	task text,
	scope text,
	fence bigint,
	quiet boolean,
	movement payments.movements,
	charge payments.movements
);


--
-- Name: TYPE task; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.task IS 'What a reconciler has to do.';


--
-- Name: COLUMN task.task; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.task.task IS 'ask the provider what became of it, close the trade there, or send the refund.';


--
-- Name: COLUMN task.scope; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.task.scope IS 'The scope of the key that began it.';


--
-- Name: COLUMN task.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.task.fence IS 'The fence of the key, which was taken over too; null where there is none to complete.';


--
-- Name: COLUMN task.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.task.quiet IS 'As in payments.answer.';


--
-- Name: COLUMN task.movement; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.task.movement IS 'The charge or refund.';


--
-- Name: COLUMN task.charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.task.charge IS 'Of a refund: the charge whose money goes back.';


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
    -- PostgreSQL compares a month as 30 days, and adds a real one.
    IF p_ttl IS NULL OR p_ttl < p_lease OR p_ttl > interval '3650 days'
        OR timestamp 'epoch' + p_ttl > timestamp 'epoch' + interval '10 years'
    THEN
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
    v_same    boolean;
    v_fence   bigint;
    v_result  guard.result;
    -- A look-up takes a predicate lock on a whole index page, so that under
    -- SERIALIZABLE two new keys would collide; there the insert goes first.
    v_look    boolean := current_setting('transaction_isolation') <> 'serializable';
BEGIN
    IF (p_lease > interval '0' AND p_lease <= interval '1 day' AND p_ttl >= p_lease AND p_ttl <= interval '3600 days') IS NOT TRUE THEN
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
                v_same := v_row.request_hash = p_request_hash AND v_row.request_path = p_request_path;
                IF v_same AND NOT v_expired THEN
                    IF v_row.completed_at IS NOT NULL THEN
                        v_result.outcome := 'replay';
                        v_result.response_status := v_row.response_status;
                        v_result.response_headers := v_row.response_headers;
                        v_result.response_body := v_row.response_body;
                    ELSIF v_row.lease_until > v_now THEN
                        v_result.outcome := 'conflict';
                        v_result.retry_after_ms := guard.retry_after_ms(v_row.lease_until - v_now);
                    END IF;
                END IF;
                IF v_result.outcome IS NULL THEN
                    PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                              p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
                    IF NOT v_same AND NOT v_expired THEN
                        v_result.outcome := 'mismatch';
                    END IF;
                END IF;
                IF v_result.outcome IS NOT NULL THEN
                    v_result.recovered := false;
                    IF current_setting('synchronous_standby_names') <> '' THEN
                        PERFORM pg_logical_emit_message(true, 'payonce', '');
                    END IF;
                    RETURN v_result;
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

        -- The request of a key that is there was checked then. Short texts are short in
        -- characters, too; check_claim knows the limits.
        IF ('' NOT IN (p_scope, p_key, p_request_path) AND octet_length(p_scope || p_key || p_request_path) <= 255
            AND octet_length(p_request_hash) = 32) IS NOT TRUE
        THEN
            PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                      p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
        END IF;
        INSERT INTO guard.idempotency_keys AS k (
            scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
        VALUES (
            p_scope, p_key, p_request_path, p_request_hash,
            (date_part('epoch', v_now) * 1000000)::bigint,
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
    c_utc     CONSTANT interval := interval '0'; -- faster than by its name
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
    -- that outlasted the key must still be replayed to its client's retry. In UTC,
    -- since in local time a day may have 25 hours, for which Citus refuses to add to
    -- a column.
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = coalesce(p_headers, '{}'),
               response_body = coalesce(p_body, ''),
               completed_at = v_now,
               expires_at = (k.expires_at AT TIME ZONE c_utc + (v_now - k.locked_at)) AT TIME ZONE c_utc
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
    ELSE
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = coalesce(p_headers, '{}'),
               response_body = coalesce(p_body, ''),
               completed_at = v_now,
               expires_at = (k.expires_at AT TIME ZONE c_utc + (v_now - k.locked_at)) AT TIME ZONE c_utc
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
    IF current_setting('synchronous_standby_names') <> '' THEN -- see guard.claim
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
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
    -- Nor is it for a role that may not read it (as pg_read_all_settings may),
    -- but everybody sees where pg_cron's own process is. The user who made the
    -- cluster, 10, runs it: nobody else's session can pass for it.
    database := coalesce(
        (SELECT s.setting FROM pg_settings AS s WHERE s.name = 'cron.database_name'),
        (SELECT a.datname FROM pg_stat_activity AS a
          WHERE a.application_name = 'pg_cron scheduler' AND a.usesysid = 10 LIMIT 1));
    -- While that process starts, to be refused tells that pg_cron is loaded.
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

COMMENT ON FUNCTION guard.cron_place(OUT place text, OUT database text) IS 'Internal: place of pg_cron: here, elsewhere (in another database; the database is null while pg_cron starts and the owner
of this schema may not read the setting, and may then be this one too), not_created (its database is this one, but CREATE
EXTENSION has not run) or not_loaded (not in shared_preload_libraries).';


--
-- Name: distribute(text); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.distribute(p_by text DEFAULT NULL::text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_table    CONSTANT text := 'guard.idempotency_keys';
    v_by       text;
    v_function record;
BEGIN
    IF p_by NOT IN ('key', 'scope') THEN
        RAISE EXCEPTION 'p_by must be key or scope, or null for what it is' USING ERRCODE = 'IK014';
    END IF;
    IF to_regprocedure('create_distributed_function(regprocedure, text, text, boolean)') IS NULL THEN
        RAISE EXCEPTION 'Citus is not installed in database %: nothing is distributed', current_database()
            USING ERRCODE = 'IK013',
                  HINT = 'Install Citus 11 or newer on every node, set shared_preload_libraries = ''citus'', '
                         'restart, and run in this database, on every node: CREATE EXTENSION citus;';
    END IF;

    -- Citus distributes functions after a table in one transaction only when
    -- all of it goes over one connection to each worker.
    PERFORM set_config('citus.multi_shard_modify_mode', 'sequential', true);

    EXECUTE format('SELECT column_to_column_name(d.logicalrelid, d.partkey) FROM pg_dist_partition AS d'
                   ' WHERE d.logicalrelid = %L::regclass', c_table)
       INTO v_by;
    IF v_by <> p_by THEN
        RAISE EXCEPTION 'the keys are distributed by % already', v_by
            USING ERRCODE = 'IK014',
                  HINT = format('While nothing calls the guard, run SELECT undistribute_table(%L), then this again.', c_table);
    END IF;
    IF v_by IS NULL THEN
        v_by := coalesce(p_by, 'key');
        EXECUTE format('SELECT create_distributed_table(%L, %L, colocate_with => %L)', c_table, v_by, 'none');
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
            EXECUTE format('SELECT create_distributed_function(%L, %L, %L)', v_function.signature, 'p_' || v_by, c_table);
        ELSE
            EXECUTE format('SELECT create_distributed_function(%L)', v_function.signature);
        END IF;
    END LOOP;
END;
$$;


--
-- Name: FUNCTION distribute(p_by text); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.distribute(p_by text) IS 'On a Citus cluster, to be called on the coordinator: distributes the table by p_by (key or scope; null: as it is, at first by
key) and the functions likewise, so that claim and complete run on the worker that holds the key. Safe to call again. purge does not
reach the shards; docs/sql.md says what does. Raises IK013 where Citus (11 or newer) is not installed in this database, IK014 for
another p_by than key, scope or what it is distributed by.';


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
-- Name: missing_indexes(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.missing_indexes() RETURNS SETOF text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT s.statement
      FROM (VALUES
               ('idempotency_keys_newest', '(created_at, scope COLLATE "POSIX")'),
               ('idempotency_keys_open', '(created_at) WHERE response_status IS NULL'),
               ('idempotency_keys_expiry', '(expires_at) WHERE response_status IS NOT NULL')
           ) AS i (name, of),
           LATERAL (SELECT (SELECT x.indisvalid
                              FROM pg_index AS x
                             WHERE x.indexrelid = to_regclass(format('guard.%I', i.name))) AS valid) AS v,
           LATERAL (VALUES
               -- One that could not be finished is in the way.
               (v.valid IS FALSE, format('DROP INDEX CONCURRENTLY guard.%I', i.name)),
               (v.valid IS NOT TRUE, format('CREATE INDEX CONCURRENTLY %I ON guard.idempotency_keys %s', i.name, i.of))
           ) AS s (due, statement)
     WHERE s.due;
END;
$$;


--
-- Name: FUNCTION missing_indexes(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.missing_indexes() IS 'The statements, in order, that make the indexes of a large table which are not there yet. Each has to run outside a
transaction, as the owner of the schema; claims go on meanwhile. No row when there is nothing to do.';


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
    SET jit TO 'off'
    AS $_$
-- The conditions are put together, so that each question gets a plan of its own.
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off
DECLARE
    -- So many keys of a scope or with a prefix are sorted; more are common enough to
    -- be met soon among the newest.
    c_few   CONSTANT int := 10000;
    v_now   timestamptz := clock_timestamp();
    v_where text := 'true';
    v_few   text;
    v_count bigint;
BEGIN
    IF p_state NOT IN ('held', 'in_doubt', 'completed', 'expired') THEN
        RAISE EXCEPTION 'p_state must be held, in_doubt, completed or expired, or null for all' USING ERRCODE = 'IK014';
    END IF;
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 100000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 100000' USING ERRCODE = 'IK014';
    END IF;
    IF p_scope IS NOT NULL THEN
        v_where := v_where || format(' AND k.scope COLLATE "POSIX" = %L', p_scope);
    END IF;
    IF p_older_than IS NOT NULL THEN
        v_where := v_where || format(' AND k.created_at <= %L', v_now - p_older_than);
    END IF;
    -- As guard.state has it, in terms that an index can answer.
    v_where := v_where || CASE p_state
        WHEN 'held' THEN format(' AND k.response_status IS NULL AND k.lease_until > %L', v_now)
        WHEN 'in_doubt' THEN format(' AND k.response_status IS NULL AND k.lease_until <= %L', v_now)
        WHEN 'completed' THEN format(' AND k.completed_at IS NOT NULL AND k.expires_at > %L', v_now)
        WHEN 'expired' THEN format(' AND k.response_status IS NOT NULL AND k.expires_at <= %L', v_now)
        ELSE '' END;
    IF p_prefix <> '' THEN
        -- The primary key would be read from end to end for it.
        v_where := v_where || format($$ AND starts_with(k.key || '', %L)$$, p_prefix);
    END IF;
    IF p_scope IS NOT NULL OR p_prefix <> '' THEN
        -- The primary key has them together in each scope, so it is asked scope by scope.
        v_few := format($query$
            WITH RECURSIVE scopes (scope) AS (
                SELECT coalesce(%1$L, (SELECT min(k.scope) FROM guard.idempotency_keys AS k))
                UNION ALL
                SELECT (SELECT min(k.scope) FROM guard.idempotency_keys AS k WHERE k.scope > s.scope)
                  FROM scopes AS s
                 WHERE s.scope IS NOT NULL AND %1$L IS NULL)
            SELECT k.*
              FROM scopes AS s,
                   LATERAL (SELECT k.{columns} FROM guard.idempotency_keys AS k
                             WHERE k.scope = s.scope AND starts_with(k.key, %2$L) OFFSET 0) AS k
            $query$, p_scope, coalesce(p_prefix, ''));
        EXECUTE format('SELECT count(*) FROM (%s LIMIT %s) AS f', replace(v_few, '{columns}', 'key'), c_few) INTO v_count;
        v_few := replace(v_few, '{columns}', '*');
    END IF;

    RETURN QUERY EXECUTE format($query$
        SELECT k.scope, k.key,
               guard.state(p_completed_at => k.completed_at, p_lease_until => k.lease_until,
                           p_expires_at => k.expires_at, p_now => %L),
               k.request_path, k.fence, k.response_status, k.created_at, k.lease_until, k.completed_at, k.expires_at
          FROM (SELECT k.* FROM %s AS k WHERE %s ORDER BY %s LIMIT %s) AS k
         ORDER BY k.created_at DESC, k.scope, k.key
        $query$, v_now, CASE WHEN v_count < c_few THEN '(' || v_few || ')' ELSE 'guard.idempotency_keys' END, v_where,
        CASE p_state WHEN 'expired' THEN 'k.expires_at DESC' ELSE 'k.created_at DESC, k.scope, k.key' END, p_limit);
END;
$_$;


--
-- Name: FUNCTION operator_list(p_scope text, p_prefix text, p_state text, p_older_than interval, p_limit integer); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.operator_list(p_scope text, p_prefix text, p_state text, p_older_than interval, p_limit integer) IS 'For operators: the newest p_limit keys (1 to 100000) of a scope, with a prefix, in a state (held, in_doubt, completed,
expired: then those that expired last) and claimed longer ago than p_older_than; null is no condition. Raises IK014 for
arguments out of range.';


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
        IF current_setting('synchronous_standby_names') <> '' THEN -- see guard.claim
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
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
           expires_at = v_now + greatest(v_row.expires_at - v_row.locked_at, p_lease)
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

CREATE PROCEDURE guard.purge(IN p_batch integer DEFAULT 100, IN p_max_batches integer DEFAULT NULL::integer, IN p_in_doubt_grace interval DEFAULT '30 days'::interval, IN p_share double precision DEFAULT NULL::double precision)
    LANGUAGE plpgsql
    AS $$
DECLARE
    -- It is behind when it would take longer than this to catch up by a share of
    -- the time; then it works all the time, in batches of this size.
    c_behind CONSTANT pg_catalog.interval := '1 minute'::pg_catalog.interval;
    c_large  CONSTANT pg_catalog.int4 := 5000;
    c_share  CONSTANT pg_catalog.float8 := 0.05::pg_catalog.float8;
    v_behind pg_catalog.bool := false;
    v_size   pg_catalog.int4;
    v_left   pg_catalog.int8 := p_batch::pg_catalog.int8 OPERATOR(pg_catalog.*) p_max_batches;
    v_from   pg_catalog.timestamptz := '-infinity'::pg_catalog.timestamptz;
    v_batch  record;
    v_began  pg_catalog.timestamptz := pg_catalog.clock_timestamp();
    -- Where it was, and when, to tell how fast it comes nearer to the present.
    v_mark   pg_catalog.timestamptz;
    v_marked pg_catalog.timestamptz;
    -- Whoever has a statement_timeout loses the statement, not what was committed: it ends in time by itself.
    v_limit  pg_catalog.interval := pg_catalog.current_setting('statement_timeout')::pg_catalog.interval;
    v_end    pg_catalog.timestamptz := pg_catalog.statement_timestamp() OPERATOR(pg_catalog.+) (CASE
        WHEN v_limit OPERATOR(pg_catalog.>) '0'::pg_catalog.interval THEN v_limit OPERATOR(pg_catalog.*) 0.6::pg_catalog.float8
        ELSE '100 years'::pg_catalog.interval END);
    v_share  pg_catalog.float8;
BEGIN
    IF p_batch IS NULL OR p_batch OPERATOR(pg_catalog.<) 1 OR p_batch OPERATOR(pg_catalog.>) 100000 THEN
        RAISE EXCEPTION 'p_batch must be 1 to 100000' USING ERRCODE = 'IK011';
    END IF;
    IF p_max_batches OPERATOR(pg_catalog.<) 1 THEN
        RAISE EXCEPTION 'p_max_batches must be at least 1, or null for no bound' USING ERRCODE = 'IK011';
    END IF;
    IF p_in_doubt_grace IS NULL OR p_in_doubt_grace OPERATOR(pg_catalog.<) '0'::pg_catalog.interval THEN
        RAISE EXCEPTION 'p_in_doubt_grace must not be negative' USING ERRCODE = 'IK011';
    END IF;
    IF NOT (p_share OPERATOR(pg_catalog.>) 0.0::pg_catalog.float8 AND p_share OPERATOR(pg_catalog.<=) 1.0::pg_catalog.float8) THEN
        RAISE EXCEPTION 'p_share must be above 0 and at most 1, or null to let it choose' USING ERRCODE = 'IK011';
    END IF;
    -- Whatever the caller's default is: above READ COMMITTED a key that is
    -- claimed at the wrong moment would end the purge with 40001.
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    LOOP
        v_size := LEAST(CASE WHEN v_behind THEN GREATEST(p_batch, c_large) ELSE p_batch END, v_left)::pg_catalog.int4;
        SELECT b.deleted, b.last INTO v_batch
          FROM guard.purge_batch(p_batch => v_size, p_from => v_from, p_in_doubt_grace => p_in_doubt_grace) AS b;
        COMMIT;
        SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
        v_left := v_left OPERATOR(pg_catalog.-) v_batch.deleted;
        EXIT WHEN v_batch.deleted OPERATOR(pg_catalog.<) v_size OR v_left OPERATOR(pg_catalog.<=) 0::pg_catalog.int8;
        IF pg_catalog.clock_timestamp() OPERATOR(pg_catalog.>) v_end THEN
            RAISE NOTICE 'stopped before statement_timeout (%) would end the purge; call it again for the rest', v_limit;
            EXIT;
        END IF;

        -- Claims share the disk and the cores with this: it works for a share of
        -- the time and rests for what is left, so that it is felt by few of them. A batch
        -- that waited for the disk took long without work: no rest is above 5 seconds.
        v_share := COALESCE(p_share, CASE WHEN v_behind THEN 1.0::pg_catalog.float8 ELSE c_share END);
        IF v_share OPERATOR(pg_catalog.<) 1.0::pg_catalog.float8 THEN
            PERFORM pg_catalog.pg_sleep(LEAST(
                5.0::pg_catalog.float8,
                pg_catalog.date_part('epoch', v_end OPERATOR(pg_catalog.-) pg_catalog.clock_timestamp()),
                pg_catalog.date_part('epoch', pg_catalog.clock_timestamp() OPERATOR(pg_catalog.-) v_began)
                OPERATOR(pg_catalog.*) (1.0::pg_catalog.float8 OPERATOR(pg_catalog.-) v_share) OPERATOR(pg_catalog./) v_share));
        END IF;
        v_began := pg_catalog.clock_timestamp();

        CONTINUE WHEN v_batch.last IS NULL;
        v_from := v_batch.last;
        IF p_share IS NULL AND v_behind THEN
            v_behind := v_from OPERATOR(pg_catalog.<) (v_began OPERATOR(pg_catalog.-) c_behind);
        ELSIF p_share IS NULL AND v_marked IS NULL THEN
            v_mark := v_from;
            v_marked := v_began;
        ELSIF p_share IS NULL AND v_began OPERATOR(pg_catalog.>) (v_marked OPERATOR(pg_catalog.+) '0.5 s'::pg_catalog.interval) THEN
            -- What is left, against what a minute at this pace wins.
            v_behind := (v_began OPERATOR(pg_catalog.-) v_from) OPERATOR(pg_catalog.>) (
                c_behind OPERATOR(pg_catalog.*) (
                    pg_catalog.date_part('epoch', v_from OPERATOR(pg_catalog.-) v_mark) OPERATOR(pg_catalog./)
                    pg_catalog.date_part('epoch', v_began OPERATOR(pg_catalog.-) v_marked) OPERATOR(pg_catalog.-) 1.0::pg_catalog.float8));
            v_mark := v_from;
            v_marked := v_began;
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
p_share (above 0, at most 1): the share of the time that it works; it rests after each batch, for the sake of claims. null:
a twentieth, and all the time, in batches of 5000, while that is not enough to catch up within a minute.
Ends before a statement_timeout does. Housekeeping only: no answer of claim depends on it. Raises IK011 for arguments out of range.';


--
-- Name: purge_batch(integer, timestamp with time zone, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.purge_batch(p_batch integer, p_from timestamp with time zone, p_in_doubt_grace interval, OUT deleted integer, OUT last timestamp with time zone) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now  timestamptz := clock_timestamp();
    v_rows tid[];
BEGIN
    WITH due AS (
        SELECT k.ctid AS address, k.expires_at
          FROM guard.idempotency_keys AS k
         WHERE k.response_status IS NOT NULL
           AND k.expires_at >= p_from
           AND k.expires_at <= v_now
         ORDER BY k.expires_at
         LIMIT p_batch
           FOR UPDATE SKIP LOCKED
    )
    SELECT coalesce(array_agg(due.address), '{}'), max(due.expires_at) INTO v_rows, last
      FROM due;
    -- Work that nobody answered for is evidence, and is few.
    IF cardinality(v_rows) < p_batch THEN
        v_rows := v_rows || ARRAY(
            SELECT k.ctid
              FROM guard.idempotency_keys AS k
             WHERE k.response_status IS NULL
               AND k.expires_at <= v_now - p_in_doubt_grace AND k.lease_until <= v_now
             LIMIT p_batch - cardinality(v_rows)
               FOR UPDATE SKIP LOCKED);
    END IF;
    DELETE FROM guard.idempotency_keys AS k
     WHERE k.ctid = ANY (v_rows);
    deleted := cardinality(v_rows);
END;
$$;


--
-- Name: FUNCTION purge_batch(p_batch integer, p_from timestamp with time zone, p_in_doubt_grace interval, OUT deleted integer, OUT last timestamp with time zone); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.purge_batch(p_batch integer, p_from timestamp with time zone, p_in_doubt_grace interval, OUT deleted integer, OUT last timestamp with time zone) IS 'Internal: one batch of the procedure purge. Deletes at most p_batch keys that expired at p_from or later, and says how many
it deleted and when the last of them expired.';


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
            -- name tells databases apart. Only a superuser may schedule for
            -- another role, and a job of a superuser's own would run the owner's
            -- code as a superuser: whoever it is becomes the owner first.
            RAISE EXCEPTION 'pg_cron is not in database %: nothing is scheduled', current_database()
                USING ERRCODE = 'IK012',
                      HINT = concat_ws(E'\n',
                          coalesce(
                              'Run in database ' || quote_ident(v_database) || ', as an administrator:',
                              format('Where cron.database_name is %s, run CREATE EXTENSION pg_cron here. Otherwise '
                                     'run in the database that it names, as an administrator:', current_database())),
                          (SELECT format('ALTER ROLE %I LOGIN;', current_user)
                             FROM pg_roles AS r WHERE r.rolname = current_user AND NOT r.rolcanlogin),
                          format('GRANT USAGE ON SCHEMA cron TO %I;', current_user),
                          format('GRANT EXECUTE ON FUNCTION cron.schedule_in_database TO %I;', current_user),
                          format('SET ROLE %I;', current_user),
                          format('SELECT cron.schedule_in_database(%L, %L, %L, %L);',
                                 'payonce-purge-' || current_database(), p_schedule, 'CALL guard.purge()',
                                 current_database()),
                          format('SELECT cron.schedule(%L, %L, %L);', 'payonce-purge-log', c_trim_at, c_trim),
                          'RESET ROLE;');
        WHEN 'not_created' THEN
            RAISE EXCEPTION 'pg_cron is not in database %: nothing is scheduled', current_database()
                USING ERRCODE = 'IK012', HINT = 'Run here, as an administrator: CREATE EXTENSION pg_cron;';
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
                  HINT = format('Run as an administrator: GRANT USAGE ON SCHEMA cron TO %I;', current_user);
    END IF;
    IF NOT (SELECT r.rolcanlogin FROM pg_roles AS r WHERE r.rolname = current_user) THEN
        RAISE EXCEPTION 'role %, which owns the guard and would run the job, may not log in', current_user
            USING ERRCODE = 'insufficient_privilege',
                  HINT = format('Run as an administrator: ALTER ROLE %I LOGIN;', current_user);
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
        ('IK103', 'order_has_charges', 'an order that has charges cannot be deleted'),
        ('IK104', 'numbers_taken', 'both numbers for a new charge are other charges'' numbers');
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
    SET jit TO 'off'
    AS $$
DECLARE
    c_pages   CONSTANT int := 4096;
    c_expired CONSTANT int := 20000;
    v_now     timestamptz := clock_timestamp();
    v_pages   bigint := guard.table_pages();
    v_density float8;
BEGIN
    SELECT count(*) FILTER (WHERE k.lease_until > v_now),
           count(*) FILTER (WHERE k.lease_until <= v_now),
           min(k.lease_until) FILTER (WHERE k.lease_until <= v_now),
           -- Who asks what became of the work holds the key: it is in doubt still.
           min(k.created_at) FILTER (WHERE k.lease_until <= v_now OR k.locked_at > k.created_at)
      INTO held, in_doubt, oldest_lease_past_due, in_doubt_since
      FROM guard.idempotency_keys AS k
     WHERE k.response_status IS NULL;

    SELECT min(k.expires_at) INTO oldest_expired_at
      FROM guard.idempotency_keys AS k
     WHERE k.response_status IS NOT NULL AND k.expires_at <= v_now;

    -- Keys a page, as the last VACUUM or ANALYZE found; null before the first one.
    SELECT c.reltuples / c.relpages INTO v_density
      FROM pg_class AS c
     WHERE c.oid = 'guard.idempotency_keys'::regclass AND c.relpages > 0 AND c.reltuples > 0;
    IF v_pages <= c_pages OR v_density IS NULL THEN
        SELECT count(*) FILTER (WHERE k.expires_at > v_now), count(*) FILTER (WHERE k.expires_at <= v_now)
          INTO completed, expired
          FROM guard.idempotency_keys AS k
         WHERE k.completed_at IS NOT NULL;
    ELSE
        SELECT count(*) INTO expired
          FROM (SELECT FROM guard.idempotency_keys AS k
                 WHERE k.response_status IS NOT NULL AND k.expires_at <= v_now
                 LIMIT c_expired) AS e;
        IF expired = c_expired THEN
            SELECT greatest(expired, (v_pages * v_density * count(*) FILTER (WHERE b.bound <= v_now) / greatest(count(*), 1))::bigint)
              INTO expired
              FROM pg_stats AS s,
                   unnest(s.histogram_bounds::text::timestamptz[]) AS b (bound)
             WHERE s.schemaname = 'guard' AND s.tablename = 'idempotency_keys' AND s.attname = 'expires_at';
        END IF;
        completed := greatest((v_pages * v_density)::bigint - held - in_doubt - expired, 0);
    END IF;
    total := held + in_doubt + completed + expired;
    RETURN NEXT;
END;
$$;


--
-- Name: FUNCTION stats(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.stats() IS 'One row: how many keys there are in all and by state (held, in_doubt, completed, expired and waiting for purge), when
the oldest expired one expired, when the oldest lease ended without a response, and since when work has been in doubt, also
while somebody asks about it. held and in_doubt are always counted. In a table above 32 MB completed and total are
estimates, and so is expired above 20,000.';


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
-- Name: unclaim(text, text, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.unclaim(p_scope text, p_key text, p_ttl interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    IF (extract(microseconds FROM p_ttl) % 1000000 <> 0) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_ttl must have microseconds by which the claim is known' USING ERRCODE = 'IK006';
    END IF;

    -- No fence is negative: this only waits for whoever is inserting the key.
    PERFORM guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => -1);
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR UPDATE;
    IF (v_row.expires_at = v_row.locked_at + p_ttl) IS NOT TRUE THEN
        RETURN false;
    END IF;
    -- A claim that took over an earlier one leaves that one's work in doubt.
    IF v_row.created_at < v_row.locked_at THEN
        RETURN guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence);
    END IF;
    RETURN guard.release(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence);
END;
$$;


--
-- Name: FUNCTION unclaim(p_scope text, p_key text, p_ttl interval); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.unclaim(p_scope text, p_key text, p_ttl interval) IS 'For a caller that got no answer from claim and did nothing: takes that claim back, so that a retry starts at once. p_ttl is
that of the call, which needs random microseconds, since by it alone the claim is told from somebody else''s. Returns false,
and changes nothing, when there is no such claim. Raises IK001, IK002, and IK006 for a life of whole seconds.';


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
                      format('Run in the database that cron.database_name names (%s), as %I or a superuser:',
                             coalesce(v_database, 'unknown to the owner of the guard'), current_user),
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
    RETURN 7;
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
    RETURN payments.leave(
        p_scope => p_merchant, p_key => p_key, p_fence => p_fence,
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.movement_id = p_charge_id),
        p_movement_id => p_charge_id, p_how => 'in_doubt', p_code => p_code, p_message => p_message, p_answered => p_answered);
END;
$$;


--
-- Name: FUNCTION abandon_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_code text, p_message text, p_answered boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.abandon_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_code text, p_message text, p_answered boolean) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: abandon_refund(text, text, bigint, text, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.abandon_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_code text, p_message text, p_answered boolean DEFAULT false) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN payments.leave(
        p_scope => p_merchant, p_key => p_key, p_fence => p_fence,
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.movement_id = p_refund_id),
        p_movement_id => p_refund_id, p_how => 'in_doubt', p_code => p_code, p_message => p_message, p_answered => p_answered);
END;
$$;


--
-- Name: FUNCTION abandon_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_code text, p_message text, p_answered boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.abandon_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_code text, p_message text, p_answered boolean) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: orders; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.orders (
    order_id text NOT NULL COLLATE pg_catalog."C",
    merchant text NOT NULL COLLATE pg_catalog."C",
    amount bigint NOT NULL,
    currency text NOT NULL,
    status text NOT NULL,
    paid_charge_id text,
    created_at timestamp with time zone NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    open_charge_id text,
    refunded bigint DEFAULT 0 NOT NULL,
    plain boolean DEFAULT false NOT NULL,
    expires_at timestamp with time zone,
    ends boolean DEFAULT false NOT NULL,
    due_at timestamp with time zone,
    cancelled_at timestamp with time zone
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

COMMENT ON COLUMN payments.orders.status IS 'pending: nobody is paying; processing; paid; partially_refunded; refunded; closed: it takes no payment any more.';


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
-- Name: COLUMN orders.open_charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.open_charge_id IS 'The one charge that the buyer is asked to pay.';


--
-- Name: COLUMN orders.refunded; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.refunded IS 'How much of what paid the order went back.';


--
-- Name: COLUMN orders.plain; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.plain IS 'True: one charge and nothing else belongs to the order, so that finish pays it in one step.';


--
-- Name: COLUMN orders.expires_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.expires_at IS 'When the order closes if it is not paid; null: never.';


--
-- Name: COLUMN orders.ends; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.ends IS 'True: its merchant gave it that time; else a new charge puts it off.';


--
-- Name: COLUMN orders.due_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.due_at IS 'The timer of expires_at, set only while no charge is open, which has its own.';


--
-- Name: COLUMN orders.cancelled_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.cancelled_at IS 'When its merchant cancelled it; it closes once nobody can pay its charges any more.';


--
-- Name: add_charge(text, text, bigint, payments.orders, text, text, text, text, text, text, interval, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.add_charge(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_lease interval, p_checkout interval) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now     timestamptz;
    v_attempt int;
    v_number  text;
    v_ends    timestamptz;
    v_row     payments.movements;
BEGIN
    IF NOT payments.reserve_stock(p_order_id => p_order.order_id) THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'out_of_stock');
    END IF;
    v_now := clock_timestamp();
    -- Should the earlier request arrive after all, the provider sees by the number that
    -- this is the same payment. After an hour none arrives any more.
    UPDATE payments.movements AS m
       SET status = 'processing', idempotency_key = p_key, fence = p_fence, failure_kind = NULL, failure_code = NULL,
           failure_message = NULL, due_at = v_now + p_lease, sent_at = v_now, updated_at = v_now
     WHERE m.order_id = p_order.order_id
       AND m.movement_id = (
           SELECT u.movement_id
             FROM payments.movements AS u
            WHERE u.order_id = p_order.order_id AND u.kind = 'charge' AND u.failure_kind = 'unsent' AND u.number IS NOT NULL
              AND u.provider = p_provider AND u.method = p_method AND u.terms = p_terms
              AND u.updated_at > v_now - interval '1 hour' AND coalesce(u.payable_until > v_now, true)
            ORDER BY u.updated_at DESC
            LIMIT 1)
    RETURNING m.* INTO v_row;
    IF FOUND THEN
        UPDATE payments.orders AS o
           SET status = 'processing', open_charge_id = v_row.movement_id, plain = false, due_at = NULL, updated_at = v_now
         WHERE o.order_id = p_order.order_id;
        RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, true, NULL, NULL, NULL, v_row, NULL)::payments.answer;
    END IF;

    v_ends := CASE WHEN p_order.ends THEN p_order.expires_at ELSE v_now + p_checkout END;
    SELECT 1 + count(*)::int INTO v_attempt
      FROM payments.movements AS m WHERE m.order_id = p_order.order_id AND m.kind = 'charge';
    FOREACH v_number IN ARRAY ARRAY[p_number, p_spare] LOOP
        -- A charge of schema version 3 has its order's number, and no column for it.
        CONTINUE WHEN v_number <> p_spare AND EXISTS (
            SELECT FROM payments.movements AS m
             WHERE m.order_id = p_order.order_id AND m.kind = 'charge' AND m.provider = p_provider AND m.number IS NULL);
        INSERT INTO payments.movements (
            movement_id, order_id, merchant, idempotency_key, fence, provider, method, terms, number, amount, currency,
            attempt, status, payable_until, due_at, sent_at, created_at, updated_at)
        VALUES (
            p_charge_id, p_order.order_id, p_order.merchant, p_key, p_fence, p_provider, p_method, p_terms, v_number, p_order.amount,
            p_order.currency, v_attempt, 'processing', v_ends, v_now + p_lease, v_now, v_now, v_now)
        ON CONFLICT DO NOTHING;
        IF FOUND THEN
            UPDATE payments.orders AS o
               SET status = 'processing', open_charge_id = p_charge_id, plain = false, due_at = NULL, updated_at = v_now,
                   expires_at = v_ends
             WHERE o.order_id = p_order.order_id;
            RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, true, v_number, v_now, v_ends, NULL, NULL)::payments.answer;
        END IF;
    END LOOP;
    RAISE EXCEPTION 'p_number and p_spare are other charges'' numbers' USING ERRCODE = 'IK104';
END;
$$;


--
-- Name: FUNCTION add_charge(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_lease interval, p_checkout interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.add_charge(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_lease interval, p_checkout interval) IS 'Internal: a new charge beside the earlier ones of its order, which is then the one to pay.';


--
-- Name: add_refund(text, text, bigint, payments.orders, payments.movements, text, text, bigint, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.add_refund(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_again payments.movements, p_refund_id text, p_spare text, p_amount bigint, p_lease interval) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_row    payments.movements;
    v_charge payments.movements;
BEGIN
    SELECT * INTO STRICT v_charge
      FROM payments.movements AS m WHERE m.order_id = p_order.order_id AND m.movement_id = p_order.paid_charge_id;
    IF p_again.movement_id IS NOT NULL THEN
        UPDATE payments.movements AS m
           SET status = 'processing', idempotency_key = p_key, fence = p_fence,
               number = CASE WHEN m.failure_kind = 'returned' THEN p_spare ELSE m.number END,
               failure_kind = NULL, failure_code = NULL, failure_message = NULL, due_at = v_now + p_lease, sent_at = v_now, updated_at = v_now
         WHERE m.order_id = p_order.order_id AND m.movement_id = p_again.movement_id
        RETURNING m.* INTO v_row;
    ELSE
        INSERT INTO payments.movements AS m (
            movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, number, amount, currency, status,
            due_at, sent_at, created_at, updated_at)
        VALUES (
            p_refund_id, 'refund', p_order.order_id, v_charge.movement_id, p_order.merchant, p_key, p_fence, v_charge.provider,
            p_refund_id, p_amount, p_order.currency, 'processing', v_now + p_lease, v_now, v_now, v_now)
        ON CONFLICT DO NOTHING
        RETURNING m.* INTO v_row;
        IF NOT FOUND THEN
            RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'refund_mismatch');
        END IF;
    END IF;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (p_order.order_id, v_charge.movement_id, 'refund_started', payments.detail(p_movement => v_row), v_now);
    RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, true, NULL, NULL, NULL, v_row, v_charge)::payments.answer;
END;
$$;


--
-- Name: FUNCTION add_refund(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_again payments.movements, p_refund_id text, p_spare text, p_amount bigint, p_lease interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.add_refund(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_again payments.movements, p_refund_id text, p_spare text, p_amount bigint, p_lease interval) IS 'Internal: the refund that a new request asks for. p_again: the one of that number that had failed.';


--
-- Name: advance(text, text, text, text, text, jsonb, text, text, timestamp with time zone, boolean, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.advance(p_order_id text, p_movement_id text, p_status text, p_failure_kind text DEFAULT NULL::text, p_trade_no text DEFAULT NULL::text, p_next_action jsonb DEFAULT NULL::jsonb, p_code text DEFAULT NULL::text, p_message text DEFAULT NULL::text, p_payable_until timestamp with time zone DEFAULT NULL::timestamp with time zone, p_give_back boolean DEFAULT false, p_completes boolean DEFAULT true) RETURNS payments.movements
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_old payments.movements;
    v_row payments.movements;
    v_due timestamptz;
BEGIN
    SELECT * INTO STRICT v_old
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id
       FOR NO KEY UPDATE;
    -- Success outranks failure: a provider that reports a payment is right even
    -- after it reported a refusal.
    IF NOT (CASE v_old.status
        WHEN 'pending' THEN p_status IN ('succeeded', 'failed') AND p_failure_kind IS DISTINCT FROM 'unsent'
        WHEN 'failed' THEN p_status = 'succeeded' AND v_old.failure_kind <> 'returned'
        WHEN 'succeeded' THEN p_status = 'failed' AND p_failure_kind = 'returned' AND v_old.kind <> 'charge'
        ELSE true
    END) THEN
        IF v_old.status = p_status THEN
            -- A notification that was faster knows less of how the buyer goes on.
            UPDATE payments.movements AS m
               SET trade_no = coalesce(m.trade_no, p_trade_no),
                   next_action = CASE m.next_action WHEN '{}' THEN coalesce(p_next_action, '{}') ELSE m.next_action END,
                   payable_until = coalesce(p_payable_until, m.payable_until)
             WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id
            RETURNING m.* INTO v_old;
        END IF;
        RETURN v_old;
    END IF;

    v_due := CASE WHEN p_status = 'pending' THEN v_now + payments.inquiry_wait(p_inquiries => v_old.inquiries, p_pending => true)
                  WHEN p_status = 'in_doubt' THEN v_now + payments.inquiry_wait(p_inquiries => v_old.inquiries, p_pending => false)
                  WHEN NOT p_completes THEN v_old.due_at END;
    UPDATE payments.movements AS m
       SET status = p_status,
           trade_no = coalesce(p_trade_no, m.trade_no),
           next_action = coalesce(p_next_action, m.next_action),
           payable_until = coalesce(p_payable_until, m.payable_until),
           failure_kind = CASE WHEN p_status = 'failed' THEN coalesce(p_failure_kind, 'refused') END,
           failure_code = CASE WHEN p_status IN ('failed', 'in_doubt') THEN p_code END,
           failure_message = CASE WHEN p_status IN ('failed', 'in_doubt') THEN p_message END,
           sent_at = CASE WHEN p_status = 'in_doubt' THEN m.sent_at ELSE '-infinity' END,
           due_at = v_due,
           updated_at = v_now
     WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id
    RETURNING m.* INTO v_row;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (p_order_id, coalesce(v_row.of_id, p_movement_id),
            v_row.kind || '_' || CASE WHEN v_row.failure_kind = 'unsent' THEN 'released' ELSE p_status END,
            payments.detail(p_movement => v_row, p_more => jsonb_build_object(
                'trade_no', p_trade_no, CASE WHEN p_status = 'in_doubt' THEN 'code' ELSE 'failure_code' END, p_code)), v_now);

    IF v_row.kind = 'charge' AND p_status = 'succeeded' THEN
        PERFORM payments.charge_paid(p_charge => v_row, p_give_back => p_give_back);
    ELSIF v_row.kind = 'charge' AND p_status = 'failed' THEN
        PERFORM payments.charge_failed(p_charge => v_row);
    ELSIF v_row.kind = 'refund' AND p_status IN ('succeeded', 'failed') THEN
        PERFORM payments.refund_ended(p_refund => v_row, p_before => v_old.status);
    END IF;
    RETURN v_row;
END;
$$;


--
-- Name: FUNCTION advance(p_order_id text, p_movement_id text, p_status text, p_failure_kind text, p_trade_no text, p_next_action jsonb, p_code text, p_message text, p_payable_until timestamp with time zone, p_give_back boolean, p_completes boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.advance(p_order_id text, p_movement_id text, p_status text, p_failure_kind text, p_trade_no text, p_next_action jsonb, p_code text, p_message text, p_payable_until timestamp with time zone, p_give_back boolean, p_completes boolean) IS 'Internal: the only function that moves a charge, a refund or a dispute in a way that touches others; finish has a short form
of it. p_status: pending, succeeded, failed or in_doubt. p_completes: its key, if it has one, is ended in the same transaction;
otherwise a reconciler looks after it.';


--
-- Name: apply_event(payments.orders, payments.movements, text, text, text, text, bigint, bigint, text, boolean, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_event(p_order payments.orders, p_charge payments.movements, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_give_back boolean, p_respond_by timestamp with time zone) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_status text := CASE WHEN p_event = 'waiting' THEN 'pending' WHEN p_event IN ('failed', 'closed') THEN 'failed' ELSE 'succeeded' END;
    v_charge payments.movements := p_charge;
BEGIN
    IF p_refunded_total > (
        SELECT coalesce(sum(m.amount) FILTER (WHERE m.status IN ('pending', 'succeeded') OR p_refund_id IN (m.movement_id, m.number)), 0)
          FROM payments.movements AS m
         WHERE m.order_id = p_order.order_id AND m.kind = 'refund' AND m.of_id = v_charge.movement_id
        HAVING bool_or(m.status IN ('processing', 'in_doubt') AND NOT coalesce(p_refund_id IN (m.movement_id, m.number), false)))
    THEN
        -- The total holds one that was made past us, or the one of ours whose end
        -- nobody knows yet. Once that one has its end, it tells.
        RETURN false;
    END IF;
    IF v_charge.status = 'succeeded' AND v_charge.trade_no <> p_trade_no AND v_status = 'succeeded' THEN
        -- The buyer paid twice on one page of the provider's.
        INSERT INTO payments.movements AS m (
            movement_id, order_id, merchant, idempotency_key, fence, provider, amount, currency, status, trade_no, due_at, created_at,
            updated_at)
        VALUES (
            payments.charge_id_at(p_at => v_now) || substr(replace(gen_random_uuid()::text, '-', ''), 13), p_order.order_id, p_order.merchant, '', 0, v_charge.provider,
            p_order.amount, p_order.currency, 'processing', p_trade_no, v_now, v_now, v_now)
        RETURNING m.* INTO v_charge;
    END IF;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (p_order.order_id, v_charge.movement_id, 'notified',
            jsonb_build_object('provider', v_charge.provider, 'event', p_event, 'key', p_event_key), v_now);
    PERFORM payments.advance(
        p_order_id => p_order.order_id, p_movement_id => v_charge.movement_id, p_status => v_status,
        p_failure_kind => CASE p_event WHEN 'closed' THEN 'closed' END, p_trade_no => p_trade_no,
        p_code => CASE v_status WHEN 'failed' THEN coalesce(p_code, p_event) END, p_give_back => p_give_back,
        p_completes => false);

    IF p_event IN ('refund_partial', 'refund_full', 'refund_failed', 'refund_undelivered') THEN
        PERFORM payments.refund_told(
            p_order_id => p_order.order_id, p_charge_id => v_charge.movement_id, p_event => p_event,
            p_refund_id => coalesce(p_refund_id, p_event_key), p_refunded => p_refunded, p_refunded_total => p_refunded_total,
            p_code => p_code);
    END IF;
    IF p_event IN ('dispute_opened', 'dispute_won', 'dispute_lost', 'fraud_warning') THEN
        PERFORM payments.dispute_told(
            p_charge => v_charge, p_event => p_event, p_dispute_id => coalesce(p_refund_id, p_event_key), p_amount => p_refunded,
            p_reason => p_code, p_respond_by => p_respond_by);
    END IF;
    RETURN true;
END;
$$;


--
-- Name: FUNCTION apply_event(p_order payments.orders, p_charge payments.movements, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_give_back boolean, p_respond_by timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_event(p_order payments.orders, p_charge payments.movements, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_give_back boolean, p_respond_by timestamp with time zone) IS 'Internal: the effect of one event of a notification.';


--
-- Name: apply_notification(text, text, text, text, text, bigint, text, text, bigint, bigint, text, interval, text, text, timestamp with time zone, text, boolean, text, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval DEFAULT '30 days'::interval, p_number text DEFAULT NULL::text, p_charge_id text DEFAULT NULL::text, p_paid_at timestamp with time zone DEFAULT NULL::timestamp with time zone, p_prefix text DEFAULT NULL::text, p_give_back boolean DEFAULT false, p_scope text DEFAULT 'webhook'::text, p_respond_by timestamp with time zone DEFAULT NULL::timestamp with time zone) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_claim  guard.result;
    v_order  payments.orders;
    v_charge payments.movements;
    v_kind   text;
    v_result text;
BEGIN
    IF p_event IS NULL OR p_event NOT IN (
        'waiting', 'paid', 'finished', 'failed', 'closed', 'refund_partial', 'refund_full', 'refund_failed', 'refund_undelivered',
        'dispute_opened', 'dispute_won', 'dispute_lost', 'fraud_warning')
    THEN
        RAISE EXCEPTION 'p_event is not one of the events of a notification' USING ERRCODE = 'IK101';
    END IF;

    -- The event is its key: what differs between two deliveries (times,
    -- signatures) is no part of it.
    v_claim := guard.claim(p_scope => p_scope, p_key => p_event_key, p_request_path => 'POST /webhooks/' || p_provider,
                           p_request_hash => sha256(convert_to(p_event_key, 'UTF8')), p_ttl => p_ttl);
    IF v_claim.outcome = 'replay' THEN
        RETURN 'duplicate';
    ELSIF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim.outcome;
    END IF;

    -- Our number finds the charge; before there were any, it was the order's.
    SELECT m.* INTO v_charge
      FROM payments.movements AS m
     WHERE m.provider = p_provider AND m.number = coalesce(p_number, p_order_id) AND m.kind = 'charge';
    SELECT * INTO v_order
      FROM payments.orders AS o
     WHERE o.order_id = coalesce(v_charge.order_id, p_order_id, p_number)
       FOR NO KEY UPDATE;
    v_charge := payments.charge_of(p_order => v_order, p_provider => p_provider, p_number => p_number, p_trade_no => p_trade_no);
    v_kind := CASE
        WHEN v_charge.movement_id IS NULL AND p_prefix <> '' AND NOT starts_with(coalesce(p_number, p_prefix), p_prefix) THEN 'foreign'
        WHEN v_order.order_id IS NULL THEN 'unknown_order'
        WHEN v_charge.movement_id IS NULL THEN 'unknown_charge'
        WHEN v_charge.number = p_number AND v_charge.movement_id <> p_charge_id THEN 'foreign'
        WHEN p_amount <> v_order.amount OR p_currency <> v_order.currency
            OR p_event = 'paid' AND (p_amount IS NULL OR p_currency IS NULL) THEN 'amount_mismatch'
        -- Without a mark, only the time tells another program's payment under our number.
        WHEN p_event = 'paid' AND p_charge_id IS NULL AND p_paid_at < v_charge.created_at - interval '10 minutes' THEN 'earlier_payment'
    END;

    IF v_kind IS NULL THEN
        IF NOT payments.apply_event(
            p_order => v_order, p_charge => v_charge, p_event => p_event, p_event_key => p_event_key, p_trade_no => p_trade_no,
            p_refund_id => p_refund_id, p_refunded => p_refunded, p_refunded_total => p_refunded_total, p_code => p_code,
            p_give_back => p_give_back, p_respond_by => p_respond_by)
        THEN
            PERFORM guard.release(p_scope => p_scope, p_key => p_event_key, p_fence => v_claim.fence);
            RETURN 'conflict';
        END IF;
        v_result := 'applied';
    ELSIF v_kind = 'foreign' THEN
        v_result := v_kind;
    ELSE
        v_result := 'recorded';
        IF p_event NOT IN ('waiting', 'failed', 'closed') THEN
            -- One case per payment, whoever tells of it.
            PERFORM payments.open_case(
                p_kind => v_kind, p_order_id => coalesce(v_order.order_id, p_order_id, p_number), p_charge_id => v_charge.movement_id,
                p_event_key => coalesce(CASE p_event WHEN 'paid' THEN p_trade_no END, p_event_key),
                p_detail => jsonb_strip_nulls(jsonb_build_object(
                    'provider', p_provider, 'event', p_event, 'number', p_number, 'trade_no', p_trade_no, 'amount', p_amount,
                    'currency', p_currency, 'code', p_code)));
        END IF;
    END IF;
    -- Nobody gets this response: it leads operator_orders_of from the key to the order.
    PERFORM guard.complete(p_scope => p_scope, p_key => p_event_key, p_fence => v_claim.fence, p_status => 200,
                           p_headers => CASE WHEN v_result <> 'foreign' THEN jsonb_build_object(
                               'order_id', coalesce(v_order.order_id, p_order_id, p_number)) END,
                           p_body => NULL);
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone) IS 'Applies one verified notification, once per p_event_key for p_ttl (30 days: longer than any provider sends it again).
Returns applied; duplicate (was applied before); recorded (not applied, and where money moved put before a person in
payments.cases); foreign (another program''s of the same merchant): acknowledge these. conflict or mismatch: not now, do not
acknowledge. p_event is waiting, paid, finished, failed, closed, refund_partial, refund_full, refund_failed, refund_undelivered,
dispute_opened, dispute_won, dispute_lost or fraud_warning; of the last four p_refund_id is the dispute''s number, p_refunded what the
buyer''s bank took, p_code the reason, and p_respond_by until when the merchant can object.
p_number: ours for the trade; p_order_id where the provider tells it. p_charge_id: the mark that the provider gave back. p_amount and
p_currency are the charge''s as the provider has them, null where it does not tell, which a paid event must; p_refunded is this
refund''s amount, p_refunded_total what was given back in all, in minor units; p_paid_at when it was paid. p_prefix: what all our
numbers begin with. p_give_back as in finish. An error means that nothing happened: do not acknowledge. Raises IK101 for an
unknown event.';


--
-- Name: authenticate(bytea); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.authenticate(p_key_hash bytea) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN (SELECT a.merchant FROM payments.authorize(p_key_hash => p_key_hash) AS a WHERE a.may = 'refund');
END;
$$;


--
-- Name: FUNCTION authenticate(p_key_hash bytea); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.authenticate(p_key_hash bytea) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: authorize(bytea); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.authorize(p_key_hash bytea) RETURNS TABLE(merchant text, may text)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_hour    timestamptz := date_trunc('hour', clock_timestamp());
    v_used_at timestamptz;
BEGIN
    SELECT a.merchant, a.may, a.last_used_at INTO merchant, may, v_used_at
      FROM payments.api_keys AS a
     WHERE a.key_hash = p_key_hash AND a.revoked_at IS NULL;
    IF FOUND AND v_used_at IS DISTINCT FROM v_hour THEN
        UPDATE payments.api_keys AS a
           SET last_used_at = v_hour
         WHERE a.key_hash = p_key_hash AND a.last_used_at IS DISTINCT FROM v_hour;
    END IF;
    RETURN NEXT;
END;
$$;


--
-- Name: FUNCTION authorize(p_key_hash bytea); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.authorize(p_key_hash bytea) IS 'One row: the merchant whose api key has this SHA-256, and what it may do: read; charge, that too; refund, all. Both are null when there
is no such key or it was revoked.';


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
      FROM payments.movements AS c WHERE c.kind = 'charge' AND c.due_at <= v_now;
    SELECT count(*), min(r.due_at) INTO due_refunds, oldest_due_refund
      FROM payments.movements AS r WHERE r.kind <> 'charge' AND r.due_at <= v_now;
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

COMMENT ON FUNCTION payments.backlog() IS 'One row: how many charges and refunds are past the time of their next inquiry and since when, how many messages to the shop
are not delivered and since when, how many cases wait for a person and since when. For operators and a once-a-minute metric.';


--
-- Name: begin_charge(text, text, text, bytea, text, text, text, text, bigint, text, interval, interval, boolean, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.begin_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_charge_id text, p_order_id text, p_provider text, p_method text, p_amount bigint, p_currency text, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_again boolean DEFAULT false, p_quiet interval DEFAULT '00:01:00'::interval) RETURNS payments.charge_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    -- At Stripe the number is the intent's idempotency key.
    v_number text := p_order_id || CASE p_provider WHEN 'stripe' THEN '/1' ELSE '' END;
    v_answer payments.answer;
    v_result payments.charge_result;
BEGIN
    v_answer := payments.begin_charge(
        p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
        p_merchant => p_merchant, p_order_id => p_order_id, p_charge_id => p_charge_id, p_provider => p_provider, p_method => p_method,
        p_terms => '', p_amount => p_amount, p_currency => p_currency, p_number => v_number, p_spare => p_charge_id,
        p_lease => p_lease, p_ttl => p_ttl, p_again => p_again, p_quiet => p_quiet);
    IF v_answer.outcome = 'close_first' OR v_answer.outcome = 'claimed' AND coalesce(v_answer.number, (v_answer.movement).number) <> v_number THEN
        RAISE EXCEPTION 'payonce was upgraded; a new server can do this' USING ERRCODE = '57P03';
    END IF;
    v_result := ROW(v_answer.outcome, v_answer.fence, v_answer.recovered, v_answer.response_status, v_answer.response_headers,
                    v_answer.response_body, v_answer.retry_after_ms, v_answer.quiet, (v_answer.movement).trade_no, NULL)::payments.charge_result;
    SELECT payments.old_charge(p_movement => m) INTO v_result.charge
      FROM payments.movements AS m
     WHERE m.movement_id = CASE WHEN v_answer.number IS NULL THEN (v_answer.movement).movement_id ELSE p_charge_id END;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION begin_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_charge_id text, p_order_id text, p_provider text, p_method text, p_amount bigint, p_currency text, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.begin_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_charge_id text, p_order_id text, p_provider text, p_method text, p_amount bigint, p_currency text, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: begin_charge(text, text, text, bytea, text, text, text, text, text, text, bigint, text, text, text, interval, interval, interval, boolean, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.begin_charge(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_checkout interval DEFAULT NULL::interval, p_again boolean DEFAULT false, p_quiet interval DEFAULT '00:01:00'::interval) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '250ms'
    AS $_$
DECLARE
    v_now       timestamptz := clock_timestamp();
    v_fence     bigint := (date_part('epoch', v_now) * 1000000)::bigint;
    v_recovered boolean := false;
    v_claim     guard.result;
BEGIN
    IF ('' NOT IN (p_scope, p_key, p_request_path) AND char_length(p_scope) <= 255 AND char_length(p_key) <= 255
        AND char_length(p_request_path) <= 2048 AND octet_length(p_request_hash) = 32
        AND p_lease > interval '0' AND p_lease <= interval '1 day' AND p_ttl >= p_lease AND p_ttl <= interval '3600 days'
        AND char_length(p_order_id) BETWEEN 1 AND 64 AND p_amount > 0 AND p_currency ~ '^[A-Z]{3}$') IS NOT TRUE
    THEN
        PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                  p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
        PERFORM payments.check_order(p_order_id => p_order_id, p_amount => p_amount, p_currency => p_currency);
    END IF;

    -- As in guard.claim, which a test compares the row with.
    INSERT INTO guard.idempotency_keys (
        scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
    VALUES (
        p_scope, p_key, p_request_path, p_request_hash, v_fence, v_now, v_now + p_lease, v_now, v_now + p_ttl)
    ON CONFLICT (scope, key) DO NOTHING;
    IF NOT FOUND THEN
        v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                               p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
        IF v_claim.outcome <> 'claimed' THEN
            RETURN payments.unclaimed(
                p_claim => v_claim, p_scope => p_scope, p_key => p_key, p_order_id => p_order_id,
                p_movement_id => CASE WHEN p_again THEN p_charge_id END, p_lease => p_lease);
        END IF;
        v_fence := v_claim.fence;
        v_recovered := v_claim.recovered;
    END IF;

    INSERT INTO payments.orders (
        order_id, merchant, amount, currency, status, open_charge_id, plain, expires_at, created_at, updated_at)
    VALUES (
        p_order_id, p_merchant, p_amount, p_currency, 'processing', p_charge_id, true, v_now + p_checkout, v_now, v_now)
    ON CONFLICT (order_id) DO NOTHING;
    IF NOT FOUND THEN
        RETURN payments.charge_known_order(
            p_scope => p_scope, p_key => p_key, p_fence => v_fence, p_recovered => v_recovered, p_merchant => p_merchant,
            p_order_id => p_order_id, p_charge_id => p_charge_id, p_provider => p_provider, p_method => p_method,
            p_terms => p_terms, p_amount => p_amount, p_currency => p_currency, p_number => p_number, p_spare => p_spare,
            p_lease => p_lease, p_checkout => p_checkout, p_quiet => p_quiet);
    END IF;

    INSERT INTO payments.movements (
        movement_id, order_id, merchant, idempotency_key, fence, provider, method, terms, number, amount, currency,
        status, payable_until, due_at, sent_at, created_at, updated_at)
    VALUES (
        p_charge_id, p_order_id, p_merchant, p_key, v_fence, p_provider, p_method, p_terms, p_number, p_amount, p_currency,
        'processing', v_now + p_checkout, v_now + p_lease, v_now, v_now, v_now);
    RETURN ROW('claimed', v_fence, false, NULL, NULL, NULL, NULL, true, p_number, v_now, v_now + p_checkout, NULL, NULL)::payments.answer;
END;
$_$;


--
-- Name: FUNCTION begin_charge(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.begin_charge(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_quiet interval) IS 'Claims the key and starts a charge on the order, which is created when it does not exist. One row; outcomes beside
those of guard.claim:
  claimed             call the provider, then finish or leave. Where movement is not null it is what to go on with: recovered =
                      true, ask the provider first, and charge only when it has no such trade and quiet = true; a status other
                      than processing, it is decided already, finish it.
  close_first         the buyer can still pay movement, on other terms. Close it at its provider, then call replace_charge.
  order_taken         the order id belongs to another merchant.
  order_mismatch      the order has another amount or currency.
  order_paid          already paid by movement, under another key.
  order_closed        the order takes no more charges.
  out_of_stock        the order''s goods are not there in full; nothing is reserved.
  charge_in_progress  another key''s charge on this order is running or in doubt; come back after retry_after_ms, or with
                      that key.
After one of the last six the key is free again. Raises 55P03 when the order is locked for longer than a quarter of a
second, and 23505 on movements_number when the p_number of a new order belongs to another charge: nothing happened; call again with
p_spare as p_number. p_number and p_spare: ours for the trade, the second for an order whose own number has a charge. p_terms: a hash of
what the provider is told besides. p_checkout: how long the order stays open if its merchant gave it no end; null: for ever.
p_again: the answer to the same call, with the same p_charge_id, was lost; it is given again. p_quiet: how long a provider may
take for a request that it has not answered.';


--
-- Name: begin_refund(text, text, text, bytea, text, text, text, bigint, interval, interval, boolean, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_again boolean DEFAULT false, p_quiet interval DEFAULT '00:01:00'::interval) RETURNS payments.refund_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_answer payments.answer;
    v_refund payments.movements;
    v_charge payments.movements;
    v_result payments.refund_result;
BEGIN
    v_answer := payments.begin_refund(
        p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
        p_merchant => p_merchant, p_order_id => p_order_id, p_refund_id => p_refund_id, p_new_id => p_new_id, p_amount => p_amount,
        p_lease => p_lease, p_ttl => p_ttl, p_again => p_again, p_quiet => p_quiet);
    v_refund := v_answer.movement;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.order_id = v_refund.order_id AND m.movement_id = v_refund.of_id;
    IF v_answer.outcome = 'charge_disputed' OR v_answer.outcome = 'claimed' AND (
        v_refund.number <> v_refund.movement_id
        OR v_charge.number <> v_charge.order_id || CASE v_charge.provider WHEN 'stripe' THEN '/' || v_charge.attempt ELSE '' END)
    THEN
        RAISE EXCEPTION 'payonce was upgraded; a new server can do this' USING ERRCODE = '57P03';
    END IF;
    v_result := ROW(v_answer.outcome, v_answer.fence, v_answer.recovered, v_answer.response_status, v_answer.response_headers,
                    v_answer.response_body, v_answer.retry_after_ms, v_answer.quiet, NULL)::payments.refund_result;
    IF v_refund.movement_id IS NOT NULL THEN
        v_result.refund := ROW(
            v_refund.movement_id, v_refund.order_id, v_refund.of_id, v_refund.provider, v_refund.amount, v_refund.currency,
            v_refund.status, v_refund.trade_no, v_refund.failure_code, v_refund.failure_message, v_refund.created_at,
            v_refund.updated_at, v_charge.trade_no, v_charge.attempt, v_charge.amount)::payments.refund_view;
    END IF;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: begin_refund(text, text, text, bytea, text, text, text, text, bigint, interval, interval, boolean, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.begin_refund(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_again boolean DEFAULT false, p_quiet interval DEFAULT '00:01:00'::interval) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '250ms'
    AS $$
DECLARE
    v_claim   guard.result;
    v_order   payments.orders;
    v_row     payments.movements;
    v_outcome text;
BEGIN
    v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
    IF v_claim.outcome <> 'claimed' THEN
        RETURN payments.unclaimed(
            p_claim => v_claim, p_scope => p_scope, p_key => p_key, p_order_id => p_order_id,
            p_movement_id => CASE WHEN p_again THEN coalesce(p_refund_id, p_new_id) END, p_lease => p_lease);
    END IF;
    SELECT * INTO v_order
      FROM payments.orders AS o
     WHERE o.order_id = p_order_id AND o.merchant = p_merchant
       FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence, p_outcome => 'order_unknown');
    END IF;

    -- Without a number of the client's, a refund that this key began and never
    -- answered goes on under the number that was made for it, whatever became of
    -- the key: the provider knows by it that this is not another refund.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.kind = 'refund'
       AND (p_refund_id IN (m.movement_id, m.number)
            OR p_refund_id IS NULL AND m.fence <> 0 AND m.idempotency_key = p_key AND m.amount = p_amount)
     ORDER BY m.created_at DESC
     LIMIT 1;
    IF v_row.amount <> p_amount THEN
        v_outcome := 'refund_mismatch';
    ELSIF v_row.idempotency_key = p_key AND v_row.failure_kind IS DISTINCT FROM 'unsent' THEN
        RETURN payments.go_on(p_movement => v_row, p_fence => v_claim.fence, p_lease => p_lease, p_quiet => p_quiet);
    ELSIF v_row.status IN ('pending', 'succeeded') THEN
        v_outcome := 'refund_exists';
    ELSIF v_order.paid_charge_id IS NULL THEN
        v_outcome := 'order_not_paid';
    ELSE
        v_outcome := payments.refusal_of_refund(p_order => v_order, p_amount => p_amount);
    END IF;
    IF v_outcome IS NOT NULL THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence, p_outcome => v_outcome, p_movement => v_row);
    END IF;
    RETURN payments.add_refund(
        p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence, p_order => v_order, p_again => v_row,
        p_refund_id => coalesce(p_refund_id, p_new_id), p_spare => p_new_id, p_amount => p_amount, p_lease => p_lease);
END;
$$;


--
-- Name: FUNCTION begin_refund(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.begin_refund(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) IS 'Claims the key and starts a refund of a paid order, numbered p_refund_id or, where that is null, p_new_id. One row;
outcomes beside those of guard.claim:
  claimed                 call the provider for movement, the refund of charge, then finish or leave. recovered = true: ask the
                          provider first, and refund only when it has no such refund and quiet = true. A status other than
                          processing: it is decided already, finish it.
  order_unknown           there is no such order of this merchant.
  order_not_paid          nothing was captured yet.
  refund_exceeds_capture  the order''s refunds would be above what was captured.
  refund_mismatch         the refund number belongs to another order or amount.
  refund_exists           the refund was made under another key, see movement.
  refund_in_progress      another refund of the order has no answer yet; come back after retry_after_ms.
  charge_disputed         the buyer''s bank is taking the money back.
After one of the last seven the key is free again. A refund that was refused can be asked for again, with another key: it keeps its
number, unless the provider had made it. p_again: the answer to the same call, with the same p_new_id, was lost; it is given
again. p_quiet: how long a provider may take for a request that it has not answered.';


--
-- Name: cancel_order(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.cancel_order(p_merchant text, p_order_id text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '250ms'
    AS $$
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_order payments.orders;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.order_id = p_order_id AND o.merchant = p_merchant FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN 'order_unknown';
    ELSIF v_order.paid_charge_id IS NOT NULL THEN
        RETURN 'order_paid';
    ELSIF v_order.status = 'closed' THEN
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> ''; -- see guard.claim
        RETURN 'closed';
    END IF;
    UPDATE payments.orders AS o
       SET cancelled_at = coalesce(o.cancelled_at, v_now), plain = false, updated_at = v_now
     WHERE o.order_id = p_order_id;
    IF v_order.cancelled_at IS NULL THEN
        INSERT INTO payments.journal (order_id, event, at) VALUES (p_order_id, 'order_cancelled', v_now);
    END IF;
    IF payments.close_order(p_order_id => p_order_id) THEN
        RETURN 'closed';
    END IF;
    -- The reconciler closes its charges at their providers now.
    UPDATE payments.movements AS m SET due_at = v_now WHERE m.order_id = p_order_id AND m.kind = 'charge' AND m.status = 'pending';
    RETURN 'closing';
END;
$$;


--
-- Name: FUNCTION cancel_order(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.cancel_order(p_merchant text, p_order_id text) IS 'Cancels an order: closed; closing, its charges are being closed at their providers first, and one that is paid meanwhile pays it;
order_paid, refund it instead; order_unknown.';


--
-- Name: case_kinds(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.case_kinds() RETURNS text[]
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN ARRAY[
        'second_payment',     -- another trade paid the order too: give it back
        'amount_mismatch',    -- a payment over another amount, not applied
        'unknown_order',      -- a payment for something we do not have
        'unknown_charge',
        'earlier_payment',    -- a payment older than its charge: probably another program's, not applied
        'oversold',           -- paid, but the stock was given back before
        'paid_after_close',   -- paid after the order was closed
        'refund_failed',      -- the buyer did not get a refund that had been promised
        'refund_undelivered', -- its money waits at the provider until somebody says where to
        'dispute',            -- the buyer's bank took the money back: object in time, or not
        'fraud_warning',      -- a dispute is likely; a refund now can spare it
        -- What a provider's statement says otherwise:
        'unknown_payment',    -- paid there, not here
        'missing_payment',    -- paid here, in no statement
        'paid_twice',         -- another payment of an order that is paid
        'other_amount',       -- both have it, over different amounts
        'unknown_refund',     -- given back there, not here
        'missing_refund',     -- given back here, in no statement
        'disputed',           -- the buyer's bank took the money back
        'unexpected_fee'      -- the provider kept more than was agreed
    ];
END;
$$;


--
-- Name: FUNCTION case_kinds(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.case_kinds() IS 'Internal: what payments.cases.kind may be.';


--
-- Name: case_message(text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.case_message(p_kind text, p_order_id text, p_event_key text) RETURNS text
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN p_kind || ':' || left(encode(sha256(convert_to(char_length(p_order_id) || ':' || p_order_id || p_event_key, 'UTF8')), 'hex'), 32);
END;
$$;


--
-- Name: FUNCTION case_message(p_kind text, p_order_id text, p_event_key text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.case_message(p_kind text, p_order_id text, p_event_key text) IS 'Internal: names the message that tells of a case, by the case''s kind, order and event.';


--
-- Name: charge_failed(payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.charge_failed(p_charge payments.movements) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    PERFORM payments.give_back_stock(p_order_id => p_charge.order_id);
    UPDATE payments.orders AS o
       SET status = 'pending', open_charge_id = NULL, plain = false, due_at = o.expires_at, updated_at = v_now
     WHERE o.order_id = p_charge.order_id AND o.open_charge_id = p_charge.movement_id;
    PERFORM payments.close_order(p_order_id => p_charge.order_id);
END;
$$;


--
-- Name: FUNCTION charge_failed(p_charge payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.charge_failed(p_charge payments.movements) IS 'Internal: frees the order of a charge that nobody can pay any more.';


--
-- Name: charge_id_at(timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.charge_id_at(p_at timestamp with time zone) RETURNS text
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN CASE
        WHEN p_at < '1970-01-02' THEN 'ch_'
        WHEN p_at > '9999-01-01' THEN 'ch_~'
        ELSE 'ch_' || lpad(to_hex((extract(epoch FROM p_at) * 1000)::bigint), 12, '0') END;
END;
$$;


--
-- Name: FUNCTION charge_id_at(p_at timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.charge_id_at(p_at timestamp with time zone) IS 'Internal: below the ids of charges from then on, and above those from before.';


--
-- Name: charge_known_order(text, text, bigint, boolean, text, text, text, text, text, text, bigint, text, text, text, interval, interval, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.charge_known_order(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_checkout interval, p_quiet interval) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now     timestamptz;
    v_order   payments.orders;
    v_row     payments.movements;
    v_outcome text;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    IF v_order.merchant <> p_merchant THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'order_taken');
    ELSIF v_order.amount <> p_amount OR v_order.currency <> p_currency THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'order_mismatch');
    END IF;

    -- What this key began and never answered goes first, and the payment that it made
    -- before its response expired.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.kind = 'charge' AND m.idempotency_key = p_key
       AND (m.movement_id = v_order.paid_charge_id
            OR v_order.paid_charge_id IS NULL
               AND (m.status IN ('processing', 'in_doubt') OR p_recovered AND m.failure_kind IS DISTINCT FROM 'unsent'))
     ORDER BY m.created_at DESC
     LIMIT 1;
    IF FOUND THEN
        RETURN payments.go_on(p_movement => v_row, p_fence => p_fence, p_lease => p_lease, p_quiet => p_quiet);
    END IF;

    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.movement_id = coalesce(v_order.paid_charge_id, v_order.open_charge_id);
    IF v_order.paid_charge_id IS NOT NULL THEN
        v_outcome := 'order_paid';
    ELSIF v_order.status = 'closed' OR v_order.cancelled_at IS NOT NULL OR v_order.expires_at <= v_now THEN
        v_outcome := 'order_closed';
        v_row := NULL;
    ELSIF v_row.status IN ('processing', 'in_doubt') THEN
        v_outcome := 'charge_in_progress';
    ELSIF v_row.status = 'pending' AND v_row.provider = p_provider AND v_row.method = p_method AND v_row.terms = p_terms
        AND coalesce(v_row.payable_until > v_now, true)
    THEN
        -- The same terms are the same charge, which the caller only has to answer.
        RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, v_row, NULL)::payments.answer;
    ELSIF v_row.status = 'pending' THEN
        RETURN ROW('close_first', p_fence, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, v_row, NULL)::payments.answer;
    ELSE
        RETURN payments.add_charge(
            p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_order => v_order, p_charge_id => p_charge_id,
            p_provider => p_provider, p_method => p_method, p_terms => p_terms, p_number => p_number, p_spare => p_spare,
            p_lease => p_lease, p_checkout => p_checkout);
    END IF;
    RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => v_outcome, p_movement => v_row);
END;
$$;


--
-- Name: FUNCTION charge_known_order(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_checkout interval, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.charge_known_order(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_checkout interval, p_quiet interval) IS 'Internal: the part of begin_charge for an order that exists.';


--
-- Name: charge_of(payments.orders, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.charge_of(p_order payments.orders, p_provider text, p_number text, p_trade_no text) RETURNS payments.movements
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_charge payments.movements;
BEGIN
    SELECT * INTO v_charge
      FROM payments.movements AS m
     WHERE m.order_id = p_order.order_id AND m.kind = 'charge' AND m.provider = p_provider
       AND (p_number IS NULL OR m.number IS NULL OR m.number = p_number OR m.trade_no = p_trade_no)
     -- The trade's own charge; else the one with its number. Those of schema version 3
     -- have none: one that it may belong to, which is none that another trade has paid.
     ORDER BY (m.trade_no = p_trade_no) DESC NULLS LAST, (m.number = p_number) DESC NULLS LAST,
              (m.trade_no <> p_trade_no AND m.status = 'succeeded') NULLS FIRST,
              (m.movement_id = p_order.paid_charge_id) DESC NULLS LAST,
              (m.status = 'succeeded') DESC, (m.status <> 'failed') DESC, m.created_at DESC
     LIMIT 1;
    RETURN v_charge;
END;
$$;


--
-- Name: FUNCTION charge_of(p_order payments.orders, p_provider text, p_number text, p_trade_no text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.charge_of(p_order payments.orders, p_provider text, p_number text, p_trade_no text) IS 'Internal: the charge of an order that has this number at the provider, or this trade; null when there is none.';


--
-- Name: charge_paid(payments.movements, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.charge_paid(p_charge payments.movements, p_give_back boolean) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_order  payments.orders;
    v_paid   payments.movements;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_charge.order_id;
    IF v_order.paid_charge_id IS NOT NULL THEN
        SELECT * INTO STRICT v_paid
          FROM payments.movements AS m WHERE m.order_id = p_charge.order_id AND m.movement_id = v_order.paid_charge_id;
        -- In schema version 3 two charges could be one trade at their provider.
        IF v_paid.provider <> p_charge.provider OR v_paid.number IS NOT NULL OR p_charge.number IS NOT NULL
            OR NOT coalesce(nullif(p_charge.trade_no, '') = nullif(v_paid.trade_no, ''), p_charge.attempt = v_paid.attempt)
        THEN
            PERFORM payments.not_taken(p_charge => p_charge, p_why => 'second_payment', p_paid_by => v_paid.movement_id,
                                       p_give_back => p_give_back);
        END IF;
        RETURN;
    ELSIF v_order.status = 'closed' AND p_give_back THEN
        PERFORM payments.not_taken(p_charge => p_charge, p_why => 'paid_after_close', p_paid_by => NULL, p_give_back => true);
        RETURN;
    END IF;

    UPDATE payments.orders AS o
       SET status = 'paid', paid_charge_id = p_charge.movement_id, open_charge_id = NULL, plain = false, due_at = NULL, updated_at = v_now
     WHERE o.order_id = p_charge.order_id;
    INSERT INTO payments.outbox (order_id, kind, created_at, due_at)
    VALUES (p_charge.order_id, 'order_confirmation', v_now, v_now)
    ON CONFLICT (order_id, kind, reference) DO NOTHING;
    -- The buyer may have another page open: it is closed now and not in hours.
    UPDATE payments.movements AS m
       SET due_at = v_now
     WHERE m.order_id = p_charge.order_id AND m.kind = 'charge' AND m.status = 'pending';
    IF v_order.status = 'closed' THEN
        PERFORM payments.open_case(p_kind => 'paid_after_close', p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
                                   p_event_key => p_charge.movement_id, p_detail => '{}');
    END IF;
    IF EXISTS (SELECT FROM payments.order_items AS i WHERE i.order_id = p_charge.order_id)
        AND NOT payments.take_stock(p_order_id => p_charge.order_id)
    THEN
        PERFORM payments.open_case(p_kind => 'oversold', p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
                                   p_event_key => p_charge.movement_id, p_detail => '{}');
    END IF;
END;
$$;


--
-- Name: FUNCTION charge_paid(p_charge payments.movements, p_give_back boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.charge_paid(p_charge payments.movements, p_give_back boolean) IS 'Internal: pays the order of a charge that has succeeded.';


--
-- Name: charge_time(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.charge_time(p_charge_id text) RETURNS timestamp with time zone
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN CASE WHEN p_charge_id ~ '^ch_[0-9a-f]{12}' THEN to_timestamp(('x' || substr(p_charge_id, 4, 12))::bit(48)::bigint / 1000.0) END;
END;
$$;


--
-- Name: FUNCTION charge_time(p_charge_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.charge_time(p_charge_id text) IS 'Internal: when the id of a charge was made, in milliseconds; null for an id without a time.';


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
-- Name: claim_due_charge(text[], interval, interval, interval, text, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_due_charge(p_providers text[], p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_quiet interval DEFAULT '00:01:00'::interval, p_charge_id text DEFAULT NULL::text, p_checkout interval DEFAULT NULL::interval) RETURNS payments.due_charge
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN NULL;
END;
$$;


--
-- Name: FUNCTION claim_due_charge(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_charge_id text, p_checkout interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_due_charge(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_charge_id text, p_checkout interval) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: claim_due_refund(text[], interval, interval, interval, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_due_refund(p_providers text[], p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_quiet interval DEFAULT '00:01:00'::interval, p_refund_id text DEFAULT NULL::text) RETURNS payments.due_refund
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN NULL;
END;
$$;


--
-- Name: FUNCTION claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: claim_outbox(integer, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_outbox(p_batch integer DEFAULT 20, p_cases boolean DEFAULT false) RETURNS TABLE(order_id text, kind text, reference text, payload jsonb, attempts integer)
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
         WHERE d.delivered_at IS NULL AND d.due_at <= v_now AND (p_cases OR d.kind <> 'case_opened')
         ORDER BY d.due_at
         LIMIT p_batch
           FOR UPDATE SKIP LOCKED
    )
    UPDATE payments.outbox AS e
       SET attempts = e.attempts + 1,
           due_at = v_now + least(interval '10 seconds' * pow(2, least(e.attempts, 20)), interval '1 hour')
      FROM due
      LEFT JOIN payments.orders AS o ON o.order_id = due.order_id
      LEFT JOIN payments.movements AS m ON m.order_id = due.order_id AND m.movement_id = due.reference
     WHERE e.order_id = due.order_id AND e.kind = due.kind AND e.reference = due.reference
    RETURNING e.order_id, e.kind, e.reference,
              CASE
                  WHEN e.kind = 'order_confirmation' THEN jsonb_build_object(
                      'order_id', o.order_id, 'charge_id', o.paid_charge_id, 'amount', o.amount, 'currency', o.currency)
                  WHEN e.kind = 'order_closed' THEN jsonb_build_object(
                      'order_id', o.order_id, 'amount', o.amount, 'currency', o.currency, 'cancelled', o.cancelled_at IS NOT NULL)
                  WHEN e.kind = 'payment_not_taken' THEN jsonb_build_object(
                      'order_id', o.order_id, 'charge_id', m.movement_id, 'amount', m.amount, 'currency', m.currency)
                  WHEN e.kind = 'case_opened' THEN (
                      SELECT jsonb_strip_nulls(jsonb_build_object(
                                 'case_id', c.case_id, 'kind', c.kind, 'order_id', c.order_id, 'charge_id', c.charge_id,
                                 'provider', coalesce(c.detail ->> 'provider', t.provider), 'currency', coalesce(c.detail ->> 'currency', o.currency),
                                 'detail', c.detail, 'opened_at', c.opened_at, 'resolved_at', c.resolved_at))
                        FROM payments.cases AS c
                        LEFT JOIN payments.movements AS t ON t.order_id = c.order_id AND t.movement_id = c.charge_id
                       WHERE c.kind = split_part(e.reference, ':', 1) AND c.order_id = e.order_id
                         AND payments.case_message(p_kind => c.kind, p_order_id => c.order_id, p_event_key => c.event_key) = e.reference)
                  WHEN m.kind = 'dispute' THEN jsonb_strip_nulls(jsonb_build_object(
                      'order_id', o.order_id, 'charge_id', m.of_id, 'dispute_id', m.trade_no, 'amount', m.amount, 'currency', m.currency)
                      || (SELECT coalesce(jsonb_object_agg(d.key, d.value), '{}')
                            FROM payments.cases AS c, jsonb_each(c.detail) AS d
                           WHERE c.kind = 'dispute' AND c.order_id = m.order_id AND c.event_key = m.trade_no
                             AND d.key IN ('reason', 'respond_by')))
                  ELSE jsonb_strip_nulls(jsonb_build_object(
                      'order_id', o.order_id, 'refund_id', m.movement_id, 'amount', m.amount, 'currency', m.currency,
                      'failure_code', m.failure_code))
              END,
              e.attempts;
END;
$$;


--
-- Name: FUNCTION claim_outbox(p_batch integer, p_cases boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_outbox(p_batch integer, p_cases boolean) IS 'Takes at most p_batch messages for delivery; call outbox_delivered for each that its receiver took. The others come back
after 10 seconds, doubled each time, an hour at the most. Deliver kind, order_id and reference along: together they
identify the message. p_cases: those of kind case_opened too, for a caller that adds what to do about the case.';


--
-- Name: close_order(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.close_order(p_order_id text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    UPDATE payments.orders AS o
       SET status = 'closed', open_charge_id = NULL, plain = false, due_at = NULL, updated_at = v_now
     WHERE o.order_id = p_order_id
       AND o.status IN ('pending', 'processing')
       AND (o.cancelled_at IS NOT NULL OR o.expires_at <= v_now)
       AND NOT EXISTS (SELECT FROM payments.movements AS m
                        WHERE m.order_id = p_order_id AND m.kind = 'charge' AND m.status IN ('processing', 'pending', 'in_doubt'));
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    INSERT INTO payments.journal (order_id, event, at) VALUES (p_order_id, 'order_closed', v_now);
    INSERT INTO payments.outbox (order_id, kind, created_at, due_at)
    VALUES (p_order_id, 'order_closed', v_now, v_now)
    ON CONFLICT (order_id, kind, reference) DO NOTHING;
    RETURN true;
END;
$$;


--
-- Name: FUNCTION close_order(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.close_order(p_order_id text) IS 'Internal: ends an order that is over and has no charge that can be paid.';


--
-- Name: create_api_key(bytea, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.create_api_key(p_key_hash bytea, p_merchant text, p_label text DEFAULT ''::text, p_may text DEFAULT 'refund'::text) RETURNS boolean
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
    IF p_may IS NULL OR p_may NOT IN ('read', 'charge', 'refund') THEN
        RAISE EXCEPTION 'p_may must be read, charge or refund' USING ERRCODE = 'IK014';
    END IF;
    INSERT INTO payments.api_keys (key_hash, merchant, label, may, created_at)
    VALUES (p_key_hash, p_merchant, p_label, p_may, v_now)
    ON CONFLICT (key_hash) DO NOTHING;
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION create_api_key(p_key_hash bytea, p_merchant text, p_label text, p_may text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.create_api_key(p_key_hash bytea, p_merchant text, p_label text, p_may text) IS 'Stores the SHA-256 of a new api key for a merchant. Returns false, and changes nothing, when the key exists already.
p_may: read; charge,
that too; refund, all. Raises IK014 for a name that no merchant can have, and for another right.';


--
-- Name: create_order(text, text, text, bytea, text, bigint, text, payments.order_item[], integer, jsonb, bytea, interval, timestamp with time zone, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval DEFAULT '24:00:00'::interval, p_expires_at timestamp with time zone DEFAULT NULL::timestamp with time zone, p_scope text DEFAULT NULL::text) RETURNS guard.result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '250ms'
    AS $_$
DECLARE
    v_scope text := coalesce(p_scope, p_merchant);
    v_claim guard.result;
    v_now   timestamptz;
BEGIN
    IF (char_length(p_order_id) BETWEEN 1 AND 64 AND p_amount > 0 AND p_currency ~ '^[A-Z]{3}$') IS NOT TRUE THEN
        PERFORM payments.check_order(p_order_id => p_order_id, p_amount => p_amount, p_currency => p_currency);
    END IF;
    v_claim := guard.claim(p_scope => v_scope, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_ttl => p_ttl);
    IF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim;
    END IF;

    v_now := clock_timestamp();
    INSERT INTO payments.orders (order_id, merchant, amount, currency, status, expires_at, ends, due_at, created_at, updated_at)
    VALUES (p_order_id, p_merchant, p_amount, p_currency, 'pending', p_expires_at, p_expires_at IS NOT NULL, p_expires_at, v_now, v_now)
    ON CONFLICT (order_id) DO NOTHING;
    IF NOT FOUND THEN
        PERFORM guard.release(p_scope => v_scope, p_key => p_key, p_fence => v_claim.fence);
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

    RETURN guard.complete(p_scope => v_scope, p_key => p_key, p_fence => v_claim.fence, p_status => p_response_status,
                          p_headers => p_response_headers, p_body => p_response_body);
END;
$_$;


--
-- Name: FUNCTION create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text) IS 'Claims the key, stores the order and completes the key with the given response, in one transaction. One row; outcomes:
those of guard.claim and guard.complete, and order_taken (the order id exists; the key is free again). p_expires_at:
when the order closes if it is not paid; null: never, as long as nobody tries to.';


--
-- Name: detail(payments.movements, jsonb); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.detail(p_movement payments.movements, p_more jsonb DEFAULT '{}'::jsonb) RETURNS jsonb
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF p_movement.kind = 'charge' THEN
        RETURN jsonb_strip_nulls(p_more);
    END IF;
    RETURN jsonb_strip_nulls(p_more || jsonb_build_object(p_movement.kind || '_id', p_movement.movement_id, 'amount', p_movement.amount));
END;
$$;


--
-- Name: FUNCTION detail(p_movement payments.movements, p_more jsonb); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.detail(p_movement payments.movements, p_more jsonb) IS 'Internal: p_more, with the number and amount of a refund or dispute, for the journal.';


--
-- Name: dispute_told(payments.movements, text, text, bigint, text, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.dispute_told(p_charge payments.movements, p_event text, p_dispute_id text, p_amount bigint, p_reason text, p_respond_by timestamp with time zone) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_status text := CASE p_event WHEN 'dispute_opened' THEN 'pending' WHEN 'dispute_lost' THEN 'succeeded' ELSE 'failed' END;
    v_id     text := 'dp_' || replace(gen_random_uuid()::text, '-', '');
    v_detail jsonb;
    v_old    payments.movements;
BEGIN
    v_detail := jsonb_strip_nulls(jsonb_build_object(
        'provider', p_charge.provider, 'dispute_id', p_dispute_id, 'trade_no', p_charge.trade_no, 'amount', coalesce(p_amount, p_charge.amount),
        'reason', p_reason, 'respond_by', p_respond_by));
    IF p_event = 'fraud_warning' THEN
        PERFORM payments.open_case(p_kind => p_event, p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
                                   p_event_key => p_dispute_id, p_detail => v_detail);
        RETURN;
    END IF;

    SELECT * INTO v_old
      FROM payments.movements AS m
     WHERE m.order_id = p_charge.order_id AND m.kind = 'dispute' AND m.of_id = p_charge.movement_id AND m.trade_no = p_dispute_id;
    IF v_old.status = v_status OR v_old.status IN ('succeeded', 'failed') AND v_status = 'pending' THEN
        RETURN;
    ELSIF v_old.movement_id IS NOT NULL THEN
        v_id := v_old.movement_id;
        UPDATE payments.movements AS m
           SET status = v_status, failure_kind = CASE v_status WHEN 'failed' THEN 'refused' END, updated_at = v_now
         WHERE m.order_id = p_charge.order_id AND m.movement_id = v_id;
    ELSE
        -- The provider's number may be one of our refunds: it stands beside one of ours.
        INSERT INTO payments.movements (
            movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, trade_no,
            failure_kind, sent_at, created_at, updated_at)
        VALUES (
            v_id, 'dispute', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider, v_id,
            coalesce(p_amount, p_charge.amount), p_charge.currency, v_status, p_dispute_id,
            CASE v_status WHEN 'failed' THEN 'refused' END, '-infinity', v_now, v_now);
    END IF;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (p_charge.order_id, p_charge.movement_id, p_event, v_detail, v_now);
    INSERT INTO payments.outbox (order_id, kind, reference, created_at, due_at)
    VALUES (p_charge.order_id, p_event, v_id, v_now, v_now)
    ON CONFLICT (order_id, kind, reference) DO UPDATE SET due_at = v_now, attempts = 0, delivered_at = NULL;

    IF v_status = 'pending' THEN
        PERFORM payments.open_case(p_kind => 'dispute', p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
                                   p_event_key => p_dispute_id, p_detail => v_detail);
    END IF;
    -- What was feared has come, or what was to be answered is decided.
    UPDATE payments.cases AS c
       SET resolved_at = v_now, detail = c.detail || jsonb_build_object('ended', p_event)
     WHERE c.order_id = p_charge.order_id AND c.charge_id = p_charge.movement_id AND c.resolved_at IS NULL
       AND (c.kind = 'fraud_warning' OR c.kind = 'dispute' AND c.event_key = p_dispute_id AND v_status <> 'pending');
END;
$$;


--
-- Name: FUNCTION dispute_told(p_charge payments.movements, p_event text, p_dispute_id text, p_amount bigint, p_reason text, p_respond_by timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.dispute_told(p_charge payments.movements, p_event text, p_dispute_id text, p_amount bigint, p_reason text, p_respond_by timestamp with time zone) IS 'Internal: books a dispute of a charge, tells its merchant, and opens or ends its case. p_event is dispute_opened, dispute_won,
dispute_lost or fraud_warning.';


--
-- Name: expire_order(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.expire_order(p_order_id text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    PERFORM FROM payments.orders AS o WHERE o.order_id = p_order_id AND o.due_at <= v_now FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    -- An open charge has a timer of its own, and closes the order when it ends.
    UPDATE payments.orders AS o SET due_at = NULL WHERE o.order_id = p_order_id;
    RETURN payments.close_order(p_order_id => p_order_id);
END;
$$;


--
-- Name: FUNCTION expire_order(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.expire_order(p_order_id text) IS 'Closes an order that list_expired named; false: somebody is at it, or a charge of it is still open.';


--
-- Name: finish(text, text, bigint, text, text, text, text, jsonb, timestamp with time zone, text, text, integer, jsonb, bytea, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean DEFAULT false) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    c_utc    CONSTANT interval := interval '0'; -- see guard.complete
    v_now    timestamptz;
    v_done   guard.result;
    v_answer payments.answer;
    v_row    payments.movements;
    v_charge payments.movements;
BEGIN
    IF (p_status IN ('pending', 'succeeded', 'failed') AND p_response_status BETWEEN 100 AND 599) IS NOT TRUE
        OR jsonb_typeof(p_response_headers) <> 'object'
    THEN
        RAISE EXCEPTION 'p_status must be pending, succeeded or failed, p_response_status 100 to 599, p_response_headers an object'
            USING ERRCODE = 'IK101';
    END IF;
    -- As in guard.complete, which a test compares the row with, and which knows why there is none.
    v_now := clock_timestamp();
    UPDATE guard.idempotency_keys AS k
       SET response_status = p_response_status, response_headers = coalesce(p_response_headers, '{}'),
           response_body = coalesce(p_response_body, ''), completed_at = v_now,
           expires_at = (k.expires_at AT TIME ZONE c_utc + (v_now - k.locked_at)) AT TIME ZONE c_utc
     WHERE k.scope = p_scope AND k.key = p_key AND k.fence = p_fence AND k.completed_at IS NULL;
    IF NOT FOUND THEN
        v_done := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_status => p_response_status,
                                 p_headers => p_response_headers, p_body => p_response_body);
        IF v_done.outcome <> 'completed' THEN
            RETURN ROW((v_done).*, NULL, NULL, NULL, NULL, NULL, NULL)::payments.answer;
        END IF;
    END IF;

    v_answer.outcome := 'completed';
    v_answer.recovered := false;
    IF p_status = 'succeeded' THEN
        UPDATE payments.orders AS o
           SET status = 'paid', paid_charge_id = p_movement_id, open_charge_id = NULL, updated_at = v_now
         WHERE o.order_id = p_order_id AND o.open_charge_id = p_movement_id AND o.plain;
        IF FOUND THEN
            UPDATE payments.movements AS m
               SET status = 'succeeded', trade_no = p_trade_no, next_action = coalesce(p_next_action, '{}'), due_at = NULL,
                   sent_at = '-infinity', failure_code = NULL, failure_message = NULL, updated_at = v_now
             WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
            INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
            VALUES (p_order_id, p_movement_id, 'charge_succeeded', jsonb_build_object('trade_no', p_trade_no), v_now);
            INSERT INTO payments.outbox (order_id, kind, created_at, due_at)
            VALUES (p_order_id, 'order_confirmation', v_now, v_now);
            RETURN v_answer;
        END IF;
    ELSIF p_status = 'pending' THEN
        -- due_at is the end of the lease, which is soon enough to ask.
        UPDATE payments.movements AS m
           SET status = 'pending', trade_no = p_trade_no, next_action = coalesce(p_next_action, '{}'), payable_until = coalesce(p_payable_until, m.payable_until),
               sent_at = '-infinity', failure_code = NULL, failure_message = NULL, updated_at = v_now
         WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id AND m.kind = 'charge' AND m.status = 'processing'
           AND m.fence = p_fence;
        IF FOUND THEN
            RETURN v_answer;
        END IF;
    END IF;

    PERFORM FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    v_row := payments.advance(
        p_order_id => p_order_id, p_movement_id => p_movement_id, p_status => p_status, p_trade_no => p_trade_no,
        p_next_action => p_next_action, p_code => p_code, p_message => p_message, p_payable_until => p_payable_until,
        p_give_back => p_give_back);
    IF v_row.status <> p_status THEN
        -- A notification knew better and came first: this is not the response to store.
        UPDATE guard.idempotency_keys AS k
           SET response_status = NULL, response_headers = NULL, response_body = NULL, completed_at = NULL
         WHERE k.scope = p_scope AND k.key = p_key AND k.fence = p_fence;
        SELECT * INTO v_charge FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = v_row.of_id;
        RETURN ROW('superseded', p_fence, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, v_row, v_charge)::payments.answer;
    END IF;
    -- An answered refund is no longer its key's: once the response has expired, the same
    -- key asks for another one.
    IF v_row.kind = 'refund' OR v_row.status <> 'pending' AND v_row.due_at IS NOT NULL THEN
        UPDATE payments.movements AS m
           SET due_at = CASE WHEN m.status = 'pending' THEN m.due_at END, fence = CASE WHEN m.kind = 'refund' THEN 0 ELSE m.fence END
         WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
    END IF;
    RETURN v_answer;
END;
$$;


--
-- Name: FUNCTION finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean) IS 'Records how a charge or refund ended and completes its key. One row, which after completed does not repeat the response; outcomes
beside those of guard.complete:
  superseded  a notification has decided it meanwhile, see movement: call finish again with that status and its response.
p_status: pending, succeeded or failed. p_give_back: a payment that its order cannot take goes back by itself; else it opens a case.';


--
-- Name: finish_charge(text, text, bigint, text, text, text, jsonb, text, text, integer, jsonb, bytea); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) RETURNS payments.charge_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_answer payments.answer;
    v_result payments.charge_result;
BEGIN
    v_answer := payments.finish(
        p_scope => p_merchant, p_key => p_key, p_fence => p_fence,
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.movement_id = p_charge_id),
        p_movement_id => p_charge_id, p_status => p_status, p_trade_no => p_trade_no, p_next_action => p_next_action,
        p_payable_until => NULL, p_code => p_failure_code, p_message => p_failure_message, p_response_status => p_response_status,
        p_response_headers => p_response_headers, p_response_body => p_response_body);
    IF v_answer.outcome = 'completed' THEN -- those servers send what they get back
        v_answer.fence := p_fence;
        v_answer.response_status := p_response_status;
        v_answer.response_headers := coalesce(p_response_headers, '{}');
        v_answer.response_body := coalesce(p_response_body, '');
    END IF;
    v_result := ROW(v_answer.outcome, v_answer.fence, v_answer.recovered, v_answer.response_status, v_answer.response_headers,
                    v_answer.response_body, v_answer.retry_after_ms, NULL, NULL, NULL)::payments.charge_result;
    SELECT payments.old_charge(p_movement => m) INTO v_result.charge
      FROM payments.movements AS m
     WHERE m.movement_id = (v_answer.movement).movement_id;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: finish_refund(text, text, bigint, text, text, text, text, text, integer, jsonb, bytea); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.finish_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) RETURNS payments.refund_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_answer payments.answer;
BEGIN
    v_answer := payments.finish(
        p_scope => p_merchant, p_key => p_key, p_fence => p_fence,
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.movement_id = p_refund_id),
        p_movement_id => p_refund_id, p_status => p_status, p_trade_no => p_trade_no, p_next_action => NULL,
        p_payable_until => NULL, p_code => p_failure_code, p_message => p_failure_message, p_response_status => p_response_status,
        p_response_headers => p_response_headers, p_response_body => p_response_body);
    IF v_answer.outcome = 'completed' THEN -- those servers send what they get back
        v_answer.fence := p_fence;
        v_answer.response_status := p_response_status;
        v_answer.response_headers := coalesce(p_response_headers, '{}');
        v_answer.response_body := coalesce(p_response_body, '');
    END IF;
    IF v_answer.outcome = 'superseded' THEN
        RAISE EXCEPTION 'payonce was upgraded; a new server can do this' USING ERRCODE = '57P03';
    END IF;
    RETURN ROW(v_answer.outcome, v_answer.fence, v_answer.recovered, v_answer.response_status, v_answer.response_headers,
               v_answer.response_body, v_answer.retry_after_ms, NULL, NULL)::payments.refund_result;
END;
$$;


--
-- Name: FUNCTION finish_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.finish_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: get_charge(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_charge(p_merchant text, p_charge_id text) RETURNS SETOF payments.charges
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT c.*
      FROM payments.movements AS m, LATERAL payments.old_charge(p_movement => m) AS c
     WHERE m.movement_id = p_charge_id AND m.merchant = p_merchant AND m.kind = 'charge';
END;
$$;


--
-- Name: FUNCTION get_charge(p_merchant text, p_charge_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.get_charge(p_merchant text, p_charge_id text) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: get_movement(text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_answer payments.answer;
BEGIN
    SELECT m INTO v_answer.movement
      FROM payments.movements AS m
     WHERE m.movement_id = p_movement_id AND m.merchant = p_merchant AND m.kind = p_kind;
    IF NOT FOUND THEN
        RETURN v_answer;
    END IF;
    SELECT m INTO v_answer.charge
      FROM payments.movements AS m
     WHERE m.order_id = (v_answer.movement).order_id AND m.movement_id = (v_answer.movement).of_id;
    IF current_setting('synchronous_standby_names') <> '' AND (v_answer.movement).status IN ('succeeded', 'failed') THEN -- see guard.claim
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN v_answer;
END;
$$;


--
-- Name: FUNCTION get_movement(p_merchant text, p_movement_id text, p_kind text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text) IS 'The charge or refund as it is now; movement is null when it does not exist or belongs to another merchant.';


--
-- Name: get_order(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_order(p_merchant text, p_order_id text) RETURNS TABLE(order_id text, amount bigint, currency text, status text, paid_charge_id text, created_at timestamp with time zone, updated_at timestamp with time zone, refunded bigint, open_charge_id text, expires_at timestamp with time zone, cancelled_at timestamp with time zone, disputed bigint)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT o.order_id, o.amount, o.currency, o.status, o.paid_charge_id, o.created_at, o.updated_at, o.refunded, o.open_charge_id,
           o.expires_at, o.cancelled_at,
           coalesce((SELECT sum(m.amount) FROM payments.movements AS m
                      WHERE m.order_id = o.order_id AND m.of_id = o.paid_charge_id AND m.kind = 'dispute'
                        AND m.status IN ('pending', 'succeeded')), 0)::bigint
      FROM payments.orders AS o
     WHERE o.order_id = p_order_id AND o.merchant = p_merchant;
    IF current_setting('synchronous_standby_names') <> '' AND EXISTS (
        SELECT FROM payments.orders AS o WHERE o.order_id = p_order_id AND o.status NOT IN ('pending', 'processing'))
    THEN -- see guard.claim
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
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
        OR EXISTS (SELECT FROM payments.movements AS c
                    WHERE c.order_id = p_order_id AND c.kind = 'charge' AND c.status IN ('processing', 'pending', 'in_doubt'))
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
-- Name: go_on(payments.movements, bigint, interval, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.go_on(p_movement payments.movements, p_fence bigint, p_lease interval, p_quiet interval) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_quiet  boolean := coalesce(p_movement.sent_at < v_now - p_quiet, true);
    v_row    payments.movements;
    v_charge payments.movements;
BEGIN
    -- Where it is quiet the caller may send the request again: that is noted before it does.
    UPDATE payments.movements AS m
       SET status = CASE WHEN m.status = 'in_doubt' THEN 'processing' ELSE m.status END, fence = p_fence, due_at = v_now + p_lease,
           sent_at = CASE WHEN v_quiet THEN v_now ELSE m.sent_at END, updated_at = v_now
     WHERE m.order_id = p_movement.order_id AND m.movement_id = p_movement.movement_id
    RETURNING m.* INTO v_row;
    IF v_row.status = 'processing' THEN
        INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
        VALUES (v_row.order_id, coalesce(v_row.of_id, v_row.movement_id), v_row.kind || '_taken_over',
                payments.detail(p_movement => v_row), v_now);
    END IF;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.order_id = v_row.order_id AND m.movement_id = v_row.of_id;
    RETURN ROW('claimed', p_fence, v_row.status = 'processing', NULL, NULL, NULL, NULL, v_quiet, NULL, NULL, NULL, v_row, v_charge)::payments.answer;
END;
$$;


--
-- Name: FUNCTION go_on(p_movement payments.movements, p_fence bigint, p_lease interval, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.go_on(p_movement payments.movements, p_fence bigint, p_lease interval, p_quiet interval) IS 'Internal: the answer to a claim whose key began this charge or refund before and never stored a response.';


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
    SELECT c.order_id, c.movement_id, CASE WHEN p_refund_id IS NULL THEN 'charge_unanswered' ELSE 'refund_unanswered' END,
           jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'code', p_code)), v_now
      FROM payments.movements AS c
     WHERE c.movement_id = p_charge_id AND c.merchant = p_merchant;
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION journal_unanswered(p_merchant text, p_charge_id text, p_refund_id text, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.journal_unanswered(p_merchant text, p_charge_id text, p_refund_id text, p_code text) IS 'Journals charge_unanswered, or refund_unanswered where p_refund_id is not null: the provider did not answer, or answered
p_code and no verdict. Changes nothing else. Returns false for an unknown charge.';


--
-- Name: leave(text, text, bigint, text, text, text, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.leave(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_how text, p_code text, p_message text, p_answered boolean DEFAULT false) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_row payments.movements;
BEGIN
    IF p_how IS NULL OR p_how NOT IN ('unsent', 'in_doubt') THEN
        RAISE EXCEPTION 'p_how must be unsent or in_doubt' USING ERRCODE = 'IK101';
    END IF;
    IF NOT guard.hold(p_scope => p_scope, p_key => p_key, p_fence => p_fence) THEN
        RETURN false;
    END IF;
    PERFORM FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
    IF v_row.status = 'processing' THEN
        v_row := payments.advance(
            p_order_id => p_order_id, p_movement_id => p_movement_id,
            p_status => CASE WHEN p_how = 'unsent' THEN 'failed' ELSE 'in_doubt' END,
            p_failure_kind => CASE WHEN p_how = 'unsent' THEN 'unsent' END, p_code => p_code, p_message => p_message);
        IF p_answered AND p_how = 'in_doubt' THEN
            UPDATE payments.movements AS m SET sent_at = '-infinity' WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
        END IF;
    END IF;
    IF p_how = 'unsent' AND v_row.failure_kind = 'unsent' THEN
        RETURN guard.release(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    END IF;
    -- Where a notification was faster, the next request is told what it said.
    PERFORM guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    RETURN p_how = 'in_doubt';
END;
$$;


--
-- Name: FUNCTION leave(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_how text, p_code text, p_message text, p_answered boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.leave(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_how text, p_code text, p_message text, p_answered boolean) IS 'For a charge or refund whose end its holder does not know. p_how: unsent, the money surely did not move and the key is free;
in_doubt, the key stays and the next equal request asks first. p_answered: the provider did answer the request to move the
money, so that nothing of it is on its way. False: another holder has taken over, or a notification has decided it.';


--
-- Name: list_api_keys(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_api_keys(p_merchant text DEFAULT NULL::text) RETURNS TABLE(key_id text, merchant text, label text, created_at timestamp with time zone, revoked_at timestamp with time zone, last_used_at timestamp with time zone, may text)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT left(encode(a.key_hash, 'hex'), 16), a.merchant, a.label, a.created_at, a.revoked_at, a.last_used_at, a.may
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
-- Name: list_due(text[], text, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_due(p_providers text[], p_movement_id text DEFAULT NULL::text, p_batch integer DEFAULT 20) RETURNS TABLE(merchant text, order_id text, movement_id text)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY
    SELECT m.merchant, m.order_id, m.movement_id
      FROM payments.movements AS m
     WHERE m.due_at <= v_now AND m.provider = ANY (p_providers)
       AND (p_movement_id IS NULL OR m.movement_id = p_movement_id)
     ORDER BY m.due_at
     LIMIT p_batch;
END;
$$;


--
-- Name: FUNCTION list_due(p_providers text[], p_movement_id text, p_batch integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_due(p_providers text[], p_movement_id text, p_batch integer) IS 'Names at most p_batch charges and refunds at the given providers that a reconciler has to take, or the one with p_movement_id.';


--
-- Name: list_expired(integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_expired(p_batch integer DEFAULT 100) RETURNS SETOF text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY SELECT o.order_id FROM payments.orders AS o WHERE o.due_at <= v_now ORDER BY o.due_at LIMIT p_batch;
END;
$$;


--
-- Name: FUNCTION list_expired(p_batch integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_expired(p_batch integer) IS 'Names at most p_batch orders for expire_order.';


--
-- Name: list_orders(text, timestamp with time zone, timestamp with time zone, text, text, text, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_orders(p_merchant text, p_from timestamp with time zone DEFAULT NULL::timestamp with time zone, p_before timestamp with time zone DEFAULT NULL::timestamp with time zone, p_before_id text DEFAULT NULL::text, p_status text DEFAULT NULL::text, p_provider text DEFAULT NULL::text, p_limit integer DEFAULT 100) RETURNS TABLE(order_id text, amount bigint, currency text, status text, paid_charge_id text, created_at timestamp with time zone, updated_at timestamp with time zone, refunded bigint, open_charge_id text, expires_at timestamp with time zone, cancelled_at timestamp with time zone, disputed bigint)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000' USING ERRCODE = 'IK101';
    END IF;
    RETURN QUERY
    SELECT o.order_id, o.amount, o.currency, o.status, o.paid_charge_id, o.created_at, o.updated_at, o.refunded, o.open_charge_id,
           o.expires_at, o.cancelled_at,
           coalesce((SELECT sum(m.amount) FROM payments.movements AS m
                      WHERE m.order_id = o.order_id AND m.of_id = o.paid_charge_id AND m.kind = 'dispute'
                        AND m.status IN ('pending', 'succeeded')), 0)::bigint
      FROM payments.orders AS o
     WHERE o.merchant = p_merchant
       AND o.created_at >= coalesce(p_from, '-infinity') AND o.created_at <= coalesce(p_before, 'infinity')
       AND (p_before IS NULL OR o.created_at < p_before OR o.order_id < p_before_id)
       AND (p_status IS NULL OR o.status = p_status)
       AND (p_provider IS NULL OR EXISTS (
           SELECT FROM payments.movements AS m WHERE m.order_id = o.order_id AND m.kind = 'charge' AND m.provider = p_provider))
     ORDER BY o.created_at DESC, o.order_id DESC
     LIMIT p_limit;
END;
$$;


--
-- Name: FUNCTION list_orders(p_merchant text, p_from timestamp with time zone, p_before timestamp with time zone, p_before_id text, p_status text, p_provider text, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_orders(p_merchant text, p_from timestamp with time zone, p_before timestamp with time zone, p_before_id text, p_status text, p_provider text, p_limit integer) IS 'At most p_limit orders of a merchant, newest first. p_from, p_before: when they were created. For the next page give the created_at
and order_id of the last one as p_before and p_before_id. p_status, p_provider: only those, all where null.';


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
-- Name: next_deadline(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.next_deadline() RETURNS timestamp with time zone
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN (SELECT min(d.at)
              FROM payments.cases AS c, LATERAL (SELECT (c.detail ->> 'respond_by')::timestamptz) AS d (at)
             WHERE c.resolved_at IS NULL AND d.at > v_now);
END;
$$;


--
-- Name: FUNCTION next_deadline(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.next_deadline() IS 'When the next open case has to be answered that has a deadline, such as a dispute; null: none has one that is still to come.';


--
-- Name: not_taken(payments.movements, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.not_taken(p_charge payments.movements, p_why text, p_paid_by text, p_give_back boolean) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_id  text := 'rf_' || replace(gen_random_uuid()::text, '-', '');
BEGIN
    INSERT INTO payments.outbox (order_id, kind, reference, created_at, due_at)
    VALUES (p_charge.order_id, 'payment_not_taken', p_charge.movement_id, v_now, v_now)
    ON CONFLICT (order_id, kind, reference) DO NOTHING;
    -- A payment without a number of its own cannot be told from the one beside it.
    IF NOT p_give_back OR p_charge.number IS NULL THEN
        PERFORM payments.open_case(
            p_kind => p_why, p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
            p_event_key => p_charge.movement_id,
            p_detail => jsonb_strip_nulls(jsonb_build_object(
                'provider', p_charge.provider, 'trade_no', p_charge.trade_no, 'amount', p_charge.amount, 'paid_by', p_paid_by)));
        RETURN;
    END IF;
    INSERT INTO payments.movements (
        movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, due_at,
        created_at, updated_at)
    VALUES (
        v_id, 'refund', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider, v_id, p_charge.amount,
        p_charge.currency, 'processing', v_now, v_now, v_now);
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (p_charge.order_id, p_charge.movement_id, 'payment_goes_back',
            jsonb_build_object('refund_id', v_id, 'amount', p_charge.amount, 'why', p_why), v_now);
END;
$$;


--
-- Name: FUNCTION not_taken(p_charge payments.movements, p_why text, p_paid_by text, p_give_back boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.not_taken(p_charge payments.movements, p_why text, p_paid_by text, p_give_back boolean) IS 'Internal: gives a payment back that pays nothing, or opens a case of kind p_why: second_payment or paid_after_close.';


--
-- Name: old_charge(payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.old_charge(p_movement payments.movements) RETURNS payments.charges
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_charge payments.charges;
BEGIN
    v_charge := jsonb_populate_record(
        NULL::payments.charges,
        to_jsonb(p_movement) || jsonb_build_object('charge_id', p_movement.movement_id, 'unanswered_at', p_movement.sent_at));
    RETURN v_charge;
END;
$$;


--
-- Name: FUNCTION old_charge(p_movement payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.old_charge(p_movement payments.movements) IS 'Internal: for the functions of schema version 3.';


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
        INSERT INTO payments.outbox (order_id, kind, reference, created_at, due_at)
        VALUES (p_order_id, 'case_opened',
                payments.case_message(p_kind => p_kind, p_order_id => p_order_id, p_event_key => coalesce(p_event_key, '')), v_now, v_now)
        ON CONFLICT (order_id, kind, reference) DO NOTHING;
    END IF;
END;
$$;


--
-- Name: FUNCTION open_case(p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.open_case(p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb) IS 'Internal: opens a case for a person and a message about it, once per kind, order and event.';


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
    v_work payments.movements;
BEGIN
    IF num_nonnulls(p_charge_id, p_refund_id) <> 1 THEN
        RAISE EXCEPTION 'one of p_charge_id and p_refund_id must be given' USING ERRCODE = 'IK101';
    END IF;
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who asks, in 1 to 255 characters' USING ERRCODE = 'IK101';
    END IF;
    SELECT w.* INTO v_work
      FROM payments.movements AS w
     WHERE w.movement_id = coalesce(p_charge_id, p_refund_id)
       AND w.kind = CASE WHEN p_charge_id IS NULL THEN 'refund' ELSE 'charge' END;
    IF NOT FOUND THEN
        RETURN 'gone';
    END IF;
    IF EXISTS (SELECT FROM guard.inspect(p_scope => v_work.merchant, p_key => v_work.idempotency_key) AS i
                WHERE i.state = 'held') THEN
        RETURN 'held';
    END IF;

    PERFORM FROM payments.orders AS o WHERE o.order_id = v_work.order_id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    UPDATE payments.movements AS m
       SET due_at = least(m.due_at, v_now)
     WHERE m.order_id = v_work.order_id AND m.movement_id = v_work.movement_id AND m.due_at IS NOT NULL;
    IF NOT FOUND THEN
        RETURN 'ended';
    END IF;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (v_work.order_id, coalesce(v_work.of_id, v_work.movement_id), 'operator_ask',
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
-- Name: operator_begun_by(text[], text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_begun_by(p_keys text[], p_scope text DEFAULT NULL::text) RETURNS SETOF text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    c_newest CONSTANT int := 5000;
BEGIN
    RETURN QUERY
    WITH RECURSIVE scopes (scope) AS (
        SELECT coalesce(p_scope, (SELECT min(k.scope) FROM guard.idempotency_keys AS k))
        UNION ALL
        SELECT (SELECT min(k.scope) FROM guard.idempotency_keys AS k WHERE k.scope > s.scope)
          FROM scopes AS s
         WHERE s.scope IS NOT NULL AND p_scope IS NULL
    ), near AS (
        SELECT m.movement_id, m.merchant, m.idempotency_key
          FROM scopes AS s
          JOIN guard.idempotency_keys AS k ON k.scope = s.scope AND k.key = ANY (p_keys)
          JOIN payments.movements AS m ON m.order_id = substring(encode(k.response_body, 'escape') FROM '"order_id":"([^"\\]+)"')
        UNION ALL
        SELECT m.movement_id, m.merchant, m.idempotency_key FROM payments.movements AS m WHERE m.due_at IS NOT NULL
        UNION ALL
        (SELECT m.movement_id, m.merchant, m.idempotency_key
           FROM payments.movements AS m
          WHERE m.movement_id >= 'ch_' AND m.movement_id < 'ch_~'
          ORDER BY m.movement_id DESC
          LIMIT c_newest)
        UNION ALL
        (SELECT m.movement_id, m.merchant, m.idempotency_key
           FROM payments.movements AS m
          WHERE m.kind = 'refund'
          ORDER BY m.created_at DESC
          LIMIT c_newest)
    )
    SELECT DISTINCT n.movement_id
      FROM near AS n
     WHERE n.idempotency_key = ANY (p_keys) AND (p_scope IS NULL OR n.merchant = p_scope);
END;
$$;


--
-- Name: FUNCTION operator_begun_by(p_keys text[], p_scope text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_begun_by(p_keys text[], p_scope text) IS 'Internal: the charges and refunds that one of p_keys began, of a merchant or of all. One whose key''s response has expired is found
while it is among the newest 5,000.';


--
-- Name: operator_case_list(bigint, text, text, text, interval, text, text, timestamp with time zone, timestamp with time zone, jsonb, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_case_list(p_case_id bigint DEFAULT NULL::bigint, p_kind text DEFAULT NULL::text, p_order_id text DEFAULT NULL::text, p_state text DEFAULT NULL::text, p_older_than interval DEFAULT NULL::interval, p_merchant text DEFAULT NULL::text, p_provider text DEFAULT NULL::text, p_from timestamp with time zone DEFAULT NULL::timestamp with time zone, p_until timestamp with time zone DEFAULT NULL::timestamp with time zone, p_after jsonb DEFAULT NULL::jsonb, p_limit integer DEFAULT 100) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    -- So many are looked through for a page; where they do not fill it, the next one goes on.
    c_read     CONSTANT int := 2000;
    v_read     int := greatest(c_read, p_limit);
    v_now      timestamptz := clock_timestamp();
    v_resolved timestamptz := (p_after ->> 'resolved_at')::timestamptz;
    v_due      timestamptz := coalesce((p_after ->> 'due_at')::timestamptz, 'infinity');
    v_opened   timestamptz := (p_after ->> 'opened_at')::timestamptz;
    v_orders   text[];
    v_rows     jsonb;
    v_next     jsonb;
BEGIN
    IF p_kind <> ALL (payments.case_kinds()) THEN
        RAISE EXCEPTION 'p_kind must be %, or null for all', array_to_string(payments.case_kinds(), ', ') USING ERRCODE = 'IK014';
    END IF;
    IF p_state NOT IN ('open', 'resolved') THEN
        RAISE EXCEPTION 'p_state must be open or resolved, or null for both' USING ERRCODE = 'IK014';
    END IF;
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 100000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 100000' USING ERRCODE = 'IK014';
    END IF;
    -- A case does not know its merchant: the few orders of a small one lead to its cases.
    IF p_merchant IS NOT NULL THEN
        v_orders := ARRAY(SELECT o.order_id FROM payments.orders AS o WHERE o.merchant = p_merchant LIMIT c_read);
        v_orders := CASE WHEN cardinality(v_orders) < c_read THEN v_orders END;
    END IF;
    IF p_provider IS NULL AND (p_merchant IS NULL OR v_orders IS NOT NULL) THEN
        v_read := p_limit;
    END IF;
    WITH looked AS NOT MATERIALIZED (
        SELECT s.*, d.due_at
          FROM payments.cases AS s
         CROSS JOIN LATERAL (SELECT (s.detail ->> 'respond_by')::timestamptz) AS d (due_at)
         WHERE (p_case_id IS NULL OR s.case_id = p_case_id)
           AND (p_kind IS NULL OR s.kind = p_kind)
           AND (p_order_id IS NULL OR s.order_id = p_order_id)
           AND (v_orders IS NULL OR s.order_id = ANY (v_orders))
           AND (p_state IS NULL OR p_state = 'open' AND s.resolved_at IS NULL OR p_state = 'resolved' AND s.resolved_at IS NOT NULL)
           AND (p_older_than IS NULL OR s.opened_at <= v_now - p_older_than)
           AND (p_from IS NULL OR s.opened_at >= p_from)
           AND (p_until IS NULL OR s.opened_at < p_until)
           AND (v_resolved IS NULL OR s.resolved_at <= v_resolved)
           AND (p_after IS NULL OR s.resolved_at IS DISTINCT FROM v_resolved
                OR (coalesce(d.due_at, 'infinity'), s.opened_at, s.case_id) > (v_due, v_opened, (p_after ->> 'case_id')::bigint))
         ORDER BY s.resolved_at DESC NULLS FIRST, coalesce(d.due_at, 'infinity'), s.opened_at, s.case_id
         LIMIT v_read
    ), found AS (
        SELECT s.case_id, s.kind, s.order_id, o.order_id IS NOT NULL AS order_known, o.merchant, coalesce(s.detail ->> 'currency', o.currency) AS currency,
               coalesce(s.detail ->> 'provider', m.provider) AS provider, s.detail, s.due_at, s.opened_at, s.resolved_at, s.resolved_by, s.reason
          FROM looked AS s
          LEFT JOIN payments.orders AS o ON o.order_id = s.order_id
          LEFT JOIN payments.movements AS m ON m.movement_id = s.charge_id
         WHERE (p_merchant IS NULL OR o.merchant = p_merchant)
           AND (p_provider IS NULL OR coalesce(s.detail ->> 'provider', m.provider) = p_provider)
         ORDER BY s.resolved_at DESC NULLS FIRST, coalesce(s.due_at, 'infinity'), s.opened_at, s.case_id
         LIMIT p_limit
    )
    SELECT jsonb_agg(to_jsonb(f.*)),
           CASE count(*) WHEN p_limit THEN jsonb_agg(to_jsonb(f.*)) -> -1 ELSE (
               SELECT to_jsonb(s.*)
                 FROM looked AS s
                ORDER BY s.resolved_at DESC NULLS FIRST, coalesce(s.due_at, 'infinity'), s.opened_at, s.case_id
               OFFSET v_read - 1) END
      INTO v_rows, v_next
      FROM found AS f;
    RETURN jsonb_build_object('rows', coalesce(v_rows, '[]'), 'next', CASE WHEN v_next IS NOT NULL THEN
        jsonb_build_object('resolved_at', v_next -> 'resolved_at', 'due_at', v_next -> 'due_at',
                           'opened_at', v_next -> 'opened_at', 'case_id', v_next -> 'case_id') END);
END;
$$;


--
-- Name: FUNCTION operator_case_list(p_case_id bigint, p_kind text, p_order_id text, p_state text, p_older_than interval, p_merchant text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_case_list(p_case_id bigint, p_kind text, p_order_id text, p_state text, p_older_than interval, p_merchant text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer) IS 'For operators: p_limit cases (1 to 100000) as "rows": the open ones, first those that are due first, then the oldest; then the
resolved ones, the newest first. p_state is open or resolved, p_older_than the time since a case was opened, p_from and p_until bound
when it was; null is no condition. order_known tells whether the order is one of ours. "next" is p_after for the page that follows,
null on the last one: a page of one merchant or provider may have few rows or none, and others follow. Raises IK014 for
arguments out of range.';


--
-- Name: operator_decided(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_decided() RETURNS TABLE(scope text, key text)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT m.merchant, m.idempotency_key
      FROM payments.movements AS m
     WHERE m.due_at IS NOT NULL AND m.status NOT IN ('processing', 'in_doubt');
END;
$$;


--
-- Name: FUNCTION operator_decided(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_decided() IS 'For operators: keys that may lack their response, and whose charge or refund is not in doubt.';


--
-- Name: operator_find(text[], integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_find(p_numbers text[], p_limit integer DEFAULT 100) RETURNS TABLE(kind text, id text, order_id text, scope text, key text, provider text, trade_no text, status text, amount bigint, currency text, at timestamp with time zone)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_all text[] := ARRAY(SELECT c.c FROM unnest(p_numbers) AS n, unnest(ARRAY[n.n, lower(n.n), upper(n.n)]) AS c);
    v_ids text[];
BEGIN
    -- Keys have no index: they are looked for where no number is known.
    v_ids := ARRAY(
        SELECT s.s FROM unnest(p_numbers) AS n, unnest(payments.operator_spelled(p_text => n.n)) AS s
        UNION
        SELECT m.movement_id FROM payments.movements AS m WHERE m.number = ANY (v_all) AND m.kind <> 'charge'
        UNION
        SELECT m.movement_id FROM payments.movements AS m
         WHERE m.number = ANY (v_all) AND m.kind = 'charge' AND m.number IS NOT NULL AND m.number <> m.order_id
        UNION
        SELECT m.movement_id FROM payments.movements AS m WHERE m.trade_no COLLATE "C" = ANY (v_all));
    IF NOT EXISTS (SELECT FROM payments.orders AS o WHERE o.order_id = ANY (v_ids)
                   UNION ALL
                   SELECT FROM payments.movements AS m WHERE m.movement_id = ANY (v_ids)) THEN
        v_ids := ARRAY(SELECT b.b FROM payments.operator_begun_by(p_keys => v_all) AS b);
    END IF;

    RETURN QUERY
    SELECT s.kind, s.id, s.order_id, s.scope, s.key, s.provider, s.trade_no, s.status, s.amount, s.currency, s.at
      FROM (SELECT 1, 'order', o.order_id, o.order_id, o.merchant, NULL, NULL, NULL, NULL, o.status, o.amount, o.currency, o.created_at
              FROM payments.orders AS o
             WHERE o.order_id = ANY (v_ids)
            UNION ALL
            SELECT 2, m.kind, m.movement_id, m.order_id, m.merchant, m.idempotency_key, m.provider, m.number, m.trade_no, m.status, m.amount,
                   m.currency, m.created_at
              FROM payments.movements AS m
             WHERE m.movement_id = ANY (v_ids)
            UNION ALL
            SELECT 3, 'case', t.case_id::text, t.order_id, NULL, NULL, NULL, NULL, t.detail ->> 'trade_no', t.kind, NULL, NULL, t.opened_at
              FROM payments.cases AS t
             WHERE (t.order_id = ANY (v_all) OR lower(t.detail ->> 'trade_no') COLLATE "C" = ANY (v_all)) AND t.resolved_at IS NULL
           ) AS s (place, kind, id, order_id, scope, key, provider, number, trade_no, status, amount, currency, at)
     CROSS JOIN LATERAL (
           -- What was given first is what was meant, and one way to write it more than another.
           SELECT min(n.place), bool_or(n.n IN (s.id, s.order_id, s.number, s.trade_no, s.key))
             FROM unnest(p_numbers) WITH ORDINALITY AS n (n, place)
            WHERE lower(n.n) IN (lower(s.id), lower(s.order_id), lower(s.number), lower(s.trade_no), lower(s.key))) AS f (place, exact)
     ORDER BY f.place, f.exact DESC, s.place, s.at DESC, s.id
     LIMIT p_limit;
END;
$$;


--
-- Name: FUNCTION operator_find(p_numbers text[], p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_find(p_numbers text[], p_limit integer) IS 'For operators: orders, charges, refunds, disputes and open cases that carry one of p_numbers, in printable ASCII and in any case of
letters: the order''s, the charge''s, the refund''s, the provider''s, or the idempotency key that began them. Those of the first
number stand first.';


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
      FROM (SELECT m.kind, m.movement_id, m.order_id, m.merchant, m.idempotency_key, m.provider, m.amount, m.currency,
                   m.status, m.failure_code, m.created_at, m.due_at, m.inquiries
              FROM payments.movements AS m
             WHERE m.due_at IS NOT NULL AND m.status IN ('processing', 'in_doubt')
           ) AS s (kind, id, order_id, scope, key, provider, amount, currency, status, failure_code, since, due_at, inquiries)
      LEFT JOIN LATERAL guard.inspect(p_scope => s.scope, p_key => s.key) AS i ON true
     WHERE i.state IS DISTINCT FROM 'held'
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
-- Name: operator_movements(text, text, text, text, timestamp with time zone, timestamp with time zone, jsonb, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_movements(p_kind text, p_merchant text DEFAULT NULL::text, p_status text DEFAULT NULL::text, p_provider text DEFAULT NULL::text, p_from timestamp with time zone DEFAULT NULL::timestamp with time zone, p_until timestamp with time zone DEFAULT NULL::timestamp with time zone, p_after jsonb DEFAULT NULL::jsonb, p_limit integer DEFAULT 100) RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $_$
-- The conditions are put together, so that each question gets a plan of its own.
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off
DECLARE
    -- So many are looked through for a page; where they do not fill it, the next one goes on.
    -- Those that movements_apart has are read there, by their own time: each is on a page of
    -- the table of its own, but which ones failed the index says.
    c_read  CONSTANT int := 5000;
    c_apart CONSTANT int := 1000;
    v_apart boolean := p_kind = 'refund' OR coalesce(p_status = 'failed', false);
    v_read  int := CASE
        WHEN num_nonnulls(p_merchant, nullif(p_status, 'failed'), p_provider) = 0 THEN p_limit
        ELSE greatest(CASE WHEN v_apart THEN c_apart ELSE c_read END, p_limit) END;
    v_order text := CASE WHEN v_apart THEN 'm.created_at DESC, m.movement_id DESC' ELSE 'm.movement_id DESC' END;
    v_key   text;
    v_of    text;
    v_last  jsonb;
    v_rows  jsonb;
BEGIN
    IF p_kind IS NULL OR p_kind NOT IN ('charge', 'refund') THEN
        RAISE EXCEPTION 'p_kind must be charge or refund' USING ERRCODE = 'IK014';
    END IF;
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000' USING ERRCODE = 'IK014';
    END IF;
    IF p_merchant IS NOT NULL AND c_read > (
        SELECT count(*) FROM (SELECT FROM payments.orders AS o WHERE o.merchant = p_merchant LIMIT c_read) AS f)
    THEN
        v_of := format('SELECT m.* FROM payments.orders AS o JOIN payments.movements AS m ON m.order_id = o.order_id WHERE o.merchant = %L OFFSET 0', p_merchant);
    ELSIF p_status IN ('processing', 'pending', 'in_doubt') AND c_read > (
        SELECT count(*) FROM (SELECT FROM payments.movements AS m WHERE m.due_at IS NOT NULL LIMIT c_read) AS f)
    THEN
        v_of := 'SELECT m.* FROM payments.movements AS m WHERE m.due_at IS NOT NULL OFFSET 0';
    END IF;

    IF NOT v_apart THEN
        v_key := format('m.movement_id >= %L AND m.movement_id < %L', payments.charge_id_at(p_at => coalesce(p_from, '-infinity')),
                        coalesce(p_after ->> 'id', payments.charge_id_at(p_at => coalesce(p_until, 'infinity'))));
    ELSE
        v_key := format('(m.kind <> ''charge'' OR m.failure_kind IS NOT NULL) AND m.kind COLLATE "C" = %L AND m.created_at >= %L AND m.created_at < %L',
                        p_kind, coalesce(p_from, '-infinity'), coalesce(p_until, 'infinity'))
                 || CASE p_status WHEN 'failed' THEN ' AND m.failure_kind IS NOT NULL' ELSE '' END;
        IF p_after IS NOT NULL THEN
            v_key := v_key || format(' AND (m.created_at, m.movement_id) < (%L, %L)', p_after ->> 'at', p_after ->> 'id');
        END IF;
    END IF;
    IF v_of IS NULL THEN
        v_of := format('SELECT m.* FROM payments.movements AS m WHERE %s ORDER BY %s', v_key, v_order);
        EXECUTE format($$SELECT jsonb_build_object('at', m.created_at, 'id', m.movement_id) FROM (%s OFFSET %s LIMIT 1) AS m$$, v_of, v_read - 1)
           INTO v_last;
        v_of := v_of || format(' LIMIT %s', v_read);
    END IF;

    EXECUTE format($query$
        SELECT jsonb_agg(to_jsonb(r.*))
          FROM (SELECT m.movement_id AS id, m.order_id, m.merchant, m.status, m.provider, m.method,
                       m.amount, m.currency, m.number, m.trade_no, m.of_id AS charge_id, m.failure_kind, m.failure_code, m.failure_message,
                       m.created_at, m.updated_at
                  FROM (%s) AS m
                 WHERE %s AND m.kind = $1 AND ($2 IS NULL OR m.merchant = $2) AND ($3 IS NULL OR m.status = $3)
                   AND ($4 IS NULL OR m.provider = $4)
                 ORDER BY %s
                 LIMIT $5) AS r
        $query$, v_of, v_key, v_order) INTO v_rows USING p_kind, p_merchant, p_status, p_provider, p_limit;
    IF jsonb_array_length(v_rows) = p_limit THEN
        v_last := jsonb_build_object('at', v_rows -> -1 -> 'created_at', 'id', v_rows -> -1 -> 'id');
    END IF;
    RETURN jsonb_build_object('rows', coalesce(v_rows, '[]'), 'next', v_last);
END;
$_$;


--
-- Name: FUNCTION operator_movements(p_kind text, p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_movements(p_kind text, p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer) IS 'For operators: charges or refunds (p_kind), as operator_orders lists orders. Raises IK014 for a kind or a limit out of range.';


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
        'charges', (SELECT coalesce(jsonb_agg(to_jsonb(c.*) - ARRAY['order_id', 'merchant', 'next_action', 'fence', 'kind', 'of_id', 'terms']
                                              ORDER BY c.created_at), '[]')
                      FROM payments.charges AS c WHERE c.order_id = p_order_id),
        'refunds', (SELECT coalesce(jsonb_agg(to_jsonb(r.*) - ARRAY['order_id', 'merchant', 'fence'] ORDER BY r.created_at), '[]')
                      FROM payments.refunds AS r WHERE r.order_id = p_order_id),
        'disputes', (SELECT coalesce(jsonb_agg(to_jsonb(m.*) - ARRAY['order_id', 'merchant', 'next_action', 'fence', 'kind', 'terms']
                                               || jsonb_build_object('charge_id', m.of_id, 'dispute_id', m.movement_id) ORDER BY m.created_at), '[]')
                       FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.kind = 'dispute'),
        'cases', payments.operator_case_list(p_order_id => p_order_id, p_limit => 1000) -> 'rows',
        'story', (SELECT coalesce(jsonb_agg(to_jsonb(t.*) ORDER BY t.place), '[]')
                    FROM (SELECT row_number() OVER () AS place, e.* FROM payments.order_story(p_order_id => p_order_id) AS e) AS t));
END;
$$;


--
-- Name: FUNCTION operator_order(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_order(p_order_id text) IS 'For operators: an order with its items, charges, refunds, disputes, cases and its story in time order, as one JSON object; null when
there is no such order. It holds no client secret or payment link.';


--
-- Name: operator_orders(text, text, text, timestamp with time zone, timestamp with time zone, jsonb, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_orders(p_merchant text DEFAULT NULL::text, p_status text DEFAULT NULL::text, p_provider text DEFAULT NULL::text, p_from timestamp with time zone DEFAULT NULL::timestamp with time zone, p_until timestamp with time zone DEFAULT NULL::timestamp with time zone, p_after jsonb DEFAULT NULL::jsonb, p_limit integer DEFAULT 100) RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $_$
-- The conditions are put together, so that each question gets a plan of its own.
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off
DECLARE
    -- So many are looked through for a page; where they do not fill it, the next one goes on.
    c_read  CONSTANT int := 2000;
    c_apart CONSTANT text := '(o.refunded > 0 OR NOT o.plain)'; -- as in the index orders_apart
    v_read  int := CASE WHEN p_status IS NULL AND p_provider IS NULL THEN p_limit ELSE greatest(c_read, p_limit) END;
    v_from  timestamptz := coalesce(p_from, '-infinity');
    v_until timestamptz := coalesce(least(p_until, (p_after ->> 'at')::timestamptz + interval '1 microsecond'), 'infinity');
    v_where text;
    v_all   boolean;
    v_of    text;
    v_last  timestamptz;
    v_rows  jsonb;
    v_next  jsonb;
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000' USING ERRCODE = 'IK014';
    END IF;
    v_where := CASE
        WHEN p_merchant IS NOT NULL AND c_read > (
            SELECT count(*) FROM (SELECT FROM payments.orders AS o WHERE o.merchant = p_merchant LIMIT c_read) AS f)
            THEN format('o.merchant = %L', p_merchant)
        WHEN p_status IN ('pending', 'closed', 'refunded', 'partially_refunded') THEN c_apart
        WHEN p_status = 'processing' AND c_read > (
            SELECT count(*) FROM (SELECT FROM payments.movements AS m WHERE m.due_at IS NOT NULL LIMIT c_read) AS f)
            THEN 'o.order_id = ANY (ARRAY(SELECT m.order_id FROM payments.movements AS m WHERE m.due_at IS NOT NULL))'
        WHEN p_merchant IS NOT NULL THEN format('o.merchant = %L', p_merchant) END;
    v_all := v_where IS NULL;
    v_where := coalesce(v_where, c_apart);
    v_of := format('SELECT o.*, o.created_at AS at, o.order_id AS key FROM payments.orders AS o
                     WHERE %s AND o.created_at >= $1 AND o.created_at < $2', v_where);
    EXECUTE format('SELECT o.created_at FROM payments.orders AS o WHERE %s AND o.created_at >= $1 AND o.created_at < $2
                     ORDER BY o.created_at DESC OFFSET %s LIMIT 1', v_where, v_read) INTO v_last USING v_from, v_until;
    IF v_all THEN
        v_of := v_of || $query$ UNION ALL
            SELECT o.*, coalesce(payments.charge_time(p_charge_id => m.movement_id), o.created_at), m.movement_id
              FROM payments.movements AS m
              JOIN payments.orders AS o ON o.order_id = m.order_id AND o.plain AND o.refunded = 0
             WHERE m.kind = 'charge' AND m.movement_id >= payments.charge_id_at(p_at => $1)
               AND m.movement_id < payments.charge_id_at(p_at => $2 + interval '1 millisecond')
            $query$;
        SELECT greatest(v_last, payments.charge_time(p_charge_id => (
            SELECT m.movement_id
              FROM payments.movements AS m
             WHERE m.movement_id >= payments.charge_id_at(p_at => v_from) AND m.movement_id < payments.charge_id_at(p_at => v_until)
             ORDER BY m.movement_id DESC OFFSET v_read LIMIT 1))) INTO v_last;
    END IF;

    EXECUTE format($query$
        SELECT jsonb_agg(to_jsonb(r.*))
          FROM (SELECT o.at, o.key, o.order_id, o.merchant, o.status, o.amount, o.currency, o.refunded, m.provider, o.created_at, o.updated_at
                  FROM (%s) AS o
                  LEFT JOIN payments.movements AS m ON m.movement_id = coalesce(o.paid_charge_id, o.open_charge_id)
                 WHERE o.at >= $1 AND o.at < $2 AND ($3 IS NULL OR (o.at, o.key) < (($3 ->> 'at')::timestamptz, $3 ->> 'key'))
                   AND ($4 IS NULL OR o.merchant = $4) AND ($5 IS NULL OR o.status = $5)
                   AND ($6 IS NULL OR EXISTS (
                       SELECT FROM payments.movements AS c WHERE c.order_id = o.order_id AND c.kind = 'charge' AND c.provider = $6))
                 ORDER BY o.at DESC, o.key DESC
                 LIMIT $7) AS r
        $query$, v_of) INTO v_rows USING coalesce(v_last, v_from), v_until, p_after, p_merchant, p_status, p_provider, p_limit;
    IF jsonb_array_length(v_rows) = p_limit THEN
        v_next := jsonb_build_object('at', v_rows -> -1 -> 'at', 'key', v_rows -> -1 -> 'key');
    ELSIF v_last IS NOT NULL THEN
        v_next := jsonb_build_object('at', v_last, 'key', '');
    END IF;
    RETURN jsonb_build_object('rows', coalesce(v_rows, '[]'), 'next', v_next);
END;
$_$;


--
-- Name: FUNCTION operator_orders(p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_orders(p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer) IS 'For operators: at most p_limit orders (1 to 1000) as "rows", the newest first, of one merchant, status and provider and created from
p_from until before p_until; null is no condition. "next" is p_after for the page that follows, null on the last one: a page of what
is rare may have few rows or none, and others follow. Raises IK014 for a limit out of range.';


--
-- Name: operator_orders_of(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_orders_of(p_scope text, p_key text) RETURNS SETOF text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    c_pages CONSTANT int := 250;
    c_cases CONSTANT int := 5000;
    v_parts text[] := string_to_array(p_key, ':');
    v_from  tid := format('(%s,0)', greatest(
        pg_relation_size('payments.journal') / current_setting('block_size')::int - c_pages, 0))::tid;
BEGIN
    IF p_scope <> 'webhook' THEN
        RETURN QUERY
        SELECT DISTINCT m.order_id
          FROM payments.operator_begun_by(p_keys => ARRAY[p_key], p_scope => p_scope) AS b
          JOIN payments.movements AS m ON m.movement_id = b.b;
        RETURN;
    END IF;
    RETURN QUERY
    SELECT k.response_headers ->> 'order_id'
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key AND k.response_headers ->> 'order_id' IS NOT NULL;
    IF FOUND THEN
        RETURN;
    END IF;
    -- It is purged, or older than its order's name in it. Most keys have a number of the
    -- payment in them; for the others the newest entries and cases are looked through. The
    -- journal only grows, so that its end has what is new.
    RETURN QUERY
    SELECT j.order_id
      FROM payments.movements AS m
      JOIN payments.journal AS j ON j.order_id = m.order_id AND j.event = 'notified' AND j.detail ->> 'key' = p_key
     WHERE m.movement_id IN (
           SELECT t.movement_id FROM payments.movements AS t WHERE t.trade_no COLLATE "C" = ANY (v_parts)
           UNION ALL
           SELECT c.movement_id FROM payments.movements AS c WHERE c.number = ANY (v_parts) AND c.kind = 'charge' AND c.number IS NOT NULL)
    UNION
    SELECT j.order_id FROM payments.journal AS j WHERE j.ctid >= v_from AND j.event = 'notified' AND j.detail ->> 'key' = p_key
    UNION
    SELECT n.order_id
      FROM (SELECT s.order_id, s.event_key FROM payments.cases AS s ORDER BY s.case_id DESC LIMIT c_cases) AS n
     WHERE n.event_key = p_key;
END;
$$;


--
-- Name: FUNCTION operator_orders_of(p_scope text, p_key text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_orders_of(p_scope text, p_key text) IS 'For operators: the orders that were charged or refunded with a key, or that a notification was about. A key that is purged is found
while its charge or refund is among the newest 5,000; that of a notification always where it has a number of the payment in it, else
while the notification is in the newest 2 MB of the journal.';


--
-- Name: operator_refund(text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_charge_id text;
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    IF char_length(btrim(p_reason)) > 1000 THEN
        RAISE EXCEPTION 'p_reason must have at most 1000 characters' USING ERRCODE = 'IK014';
    END IF;
    SELECT o.paid_charge_id INTO v_charge_id FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    SELECT p_order_id, v_charge_id, 'operator_refund',
           jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'actor', btrim(p_actor), 'reason', nullif(btrim(p_reason), ''))),
           clock_timestamp()
     WHERE FOUND
       AND NOT EXISTS (SELECT FROM payments.journal AS j
                        WHERE j.order_id = p_order_id AND j.event = 'operator_refund' AND j.detail ->> 'refund_id' = p_refund_id);
END;
$$;


--
-- Name: FUNCTION operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text) IS 'For operators: journals as operator_refund that p_actor begins a refund of an order, and why, which may be null. A second call for the
same refund changes nothing. It moves no money. Raises IK014 for arguments out of range.';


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
        IF current_setting('synchronous_standby_names') <> '' THEN -- see guard.claim
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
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
-- Name: operator_spelled(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_spelled(p_text text) RETURNS text[]
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    c_most  CONSTANT int := 20;
    v_found text[] := ARRAY[''];
    v_char  text;
BEGIN
    FOREACH v_char IN ARRAY string_to_array(p_text, NULL) LOOP
        IF lower(v_char) = upper(v_char) THEN
            v_found := ARRAY(SELECT f.f || v_char FROM unnest(v_found) AS f);
        ELSE
            v_found := ARRAY(
                SELECT b.b
                  FROM unnest(v_found) AS f, unnest(ARRAY[lower(v_char), upper(v_char)]) AS c, LATERAL (SELECT f.f || c.c) AS b (b)
                 WHERE EXISTS (SELECT FROM payments.orders AS o WHERE o.order_id >= b.b AND o.order_id < b.b || chr(127))
                    OR EXISTS (SELECT FROM payments.movements AS m WHERE m.movement_id >= b.b AND m.movement_id < b.b || chr(127))
                 LIMIT c_most);
        END IF;
    END LOOP;
    RETURN v_found;
END;
$$;


--
-- Name: FUNCTION operator_spelled(p_text text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_spelled(p_text text) IS 'Internal: the ways to write p_text, in printable ASCII, that an order, a charge or a refund may have.';


--
-- Name: operator_take(text, text, text, text, text, boolean, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean DEFAULT false, p_lease interval DEFAULT '00:01:00'::interval) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now    timestamptz;
    v_result payments.answer;
    v_row    payments.movements;
BEGIN
    v_result.recovered := false;
    SELECT t.outcome, t.fence INTO v_result.outcome, v_result.fence
      FROM guard.operator_take(p_scope => p_scope, p_key => p_key, p_action => p_action, p_actor => p_actor,
                               p_reason => p_reason, p_force => p_force, p_lease => p_lease) AS t;
    IF v_result.outcome <> 'taken' THEN
        RETURN v_result;
    END IF;

    -- The fence before this one is that of the work's last claim.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.due_at IS NOT NULL AND m.merchant = p_scope AND m.idempotency_key = p_key AND m.fence = v_result.fence - 1;
    IF NOT FOUND THEN
        RETURN v_result;
    END IF;
    PERFORM FROM payments.orders AS o WHERE o.order_id = v_row.order_id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    UPDATE payments.movements AS m
       SET status = CASE m.status WHEN 'in_doubt' THEN 'processing' ELSE m.status END,
           fence = v_result.fence, due_at = v_now + p_lease, updated_at = v_now
     WHERE m.order_id = v_row.order_id AND m.movement_id = v_row.movement_id
    RETURNING m.* INTO v_row;
    INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
    VALUES (v_row.order_id, coalesce(v_row.of_id, v_row.movement_id), 'operator_' || p_action,
            payments.detail(p_movement => v_row, p_more => jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason))), v_now);
    v_result.movement := v_row;
    SELECT m INTO v_result.charge FROM payments.movements AS m WHERE m.order_id = v_row.order_id AND m.movement_id = v_row.of_id;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval) IS 'For operators: as guard.operator_take, and takes over what the key started too: the charge or the refund in movement, to be ended
with finish or leave and this fence. Journalled as operator_release or operator_resolve with actor and reason. No movement: the
key is of other work, end it with guard''s functions.';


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
            -- The journal has none for a charge, which says it itself.
            SELECT 1, 0, m.created_at, 'journal', 'charge_started', m.movement_id,
                   jsonb_build_object('provider', m.provider, 'number', m.number, 'attempt', m.attempt)
              FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.kind = 'charge' AND m.number IS NOT NULL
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

COMMENT ON FUNCTION payments.outbox_delivered(p_order_id text, p_kind text, p_reference text) IS 'Marks a message as delivered; false when it is not there or was delivered before.';


--
-- Name: record(text, text, text, text, text, text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record(p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_code text, p_message text, p_give_back boolean DEFAULT false) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_now timestamptz;
    v_row payments.movements;
    v_due timestamptz;
BEGIN
    IF p_status IS NULL OR p_status NOT IN ('pending', 'undelivered', 'succeeded', 'failed', 'closed', 'unsent', 'in_doubt') THEN
        RAISE EXCEPTION 'p_status must be pending, undelivered, succeeded, failed, closed, unsent or in_doubt' USING ERRCODE = 'IK101';
    END IF;
    PERFORM FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
    v_now := clock_timestamp();
    IF p_status = 'unsent' AND v_row.kind = 'refund' AND v_row.idempotency_key = '' THEN
        -- No client would try again: it is sent again until the provider has it.
        v_due := v_now + payments.inquiry_wait(p_inquiries => v_row.inquiries, p_pending => false);
        UPDATE payments.movements AS m SET sent_at = NULL, due_at = v_due
         WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id AND m.status = 'processing';
        RETURN v_row.status;
    ELSIF p_status = 'pending' AND v_row.status = 'pending' OR p_status IN ('in_doubt', 'unsent') AND v_row.status <> 'processing' THEN
        -- When it is asked about next is decided already, by take.
        RETURN v_row.status;
    END IF;
    v_row := payments.advance(
        p_order_id => p_order_id, p_movement_id => p_movement_id,
        p_status => CASE WHEN p_status = 'undelivered' THEN 'pending' WHEN p_status IN ('closed', 'unsent') THEN 'failed' ELSE p_status END,
        p_failure_kind => CASE WHEN p_status IN ('closed', 'unsent') THEN p_status END, p_trade_no => p_trade_no,
        p_code => CASE WHEN p_status = 'closed' THEN 'closed' ELSE p_code END, p_message => p_message, p_give_back => p_give_back);
    IF p_status = 'undelivered' THEN
        PERFORM payments.undelivered(p_refund => v_row, p_code => p_code);
    END IF;
    RETURN v_row.status;
END;
$$;


--
-- Name: FUNCTION record(p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_code text, p_message text, p_give_back boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record(p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_code text, p_message text, p_give_back boolean) IS 'Records what became of a movement that take gave without a fence. p_status: pending, undelivered (a refund''s money waits at the
provider), succeeded, failed, closed (nobody can pay the charge any more), unsent or in_doubt. p_give_back as in finish.';


--
-- Name: record_charge_inquiry(text, text, text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN payments.record(
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.movement_id = p_charge_id), p_movement_id => p_charge_id,
        p_status => p_status, p_trade_no => p_trade_no, p_code => p_failure_code, p_message => p_failure_message);
END;
$$;


--
-- Name: FUNCTION record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: record_refund_inquiry(text, text, text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN payments.record(
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.movement_id = p_refund_id), p_movement_id => p_refund_id,
        p_status => p_status, p_trade_no => p_trade_no, p_code => p_failure_code, p_message => p_failure_message);
END;
$$;


--
-- Name: FUNCTION record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: refund_ended(payments.movements, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refund_ended(p_refund payments.movements, p_before text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_back   bigint;
    v_pays   boolean;
    v_charge payments.movements;
BEGIN
    SELECT coalesce(sum(m.amount), 0)::bigint INTO v_back
      FROM payments.movements AS m
     WHERE m.order_id = p_refund.order_id AND m.kind = 'refund' AND m.of_id = p_refund.of_id AND m.status = 'succeeded';
    UPDATE payments.orders AS o
       SET refunded = v_back, updated_at = v_now,
           status = CASE WHEN v_back = 0 THEN 'paid' WHEN v_back < o.amount THEN 'partially_refunded' ELSE 'refunded' END
     WHERE o.order_id = p_refund.order_id AND o.paid_charge_id = p_refund.of_id AND o.refunded <> v_back;
    -- Who has the money back has nothing to dispute.
    UPDATE payments.cases AS c
       SET resolved_at = v_now, detail = c.detail || jsonb_build_object('refunded', v_back)
     WHERE c.kind = 'fraud_warning' AND c.order_id = p_refund.order_id AND c.charge_id = p_refund.of_id AND c.resolved_at IS NULL
       AND v_back >= (SELECT m.amount FROM payments.movements AS m WHERE m.order_id = p_refund.order_id AND m.movement_id = p_refund.of_id);
    v_pays := EXISTS (SELECT FROM payments.orders AS o WHERE o.order_id = p_refund.order_id AND o.paid_charge_id = p_refund.of_id);
    IF NOT v_pays THEN
        -- It was no payment of the order: once all of it is back, nothing is left to decide.
        SELECT * INTO STRICT v_charge FROM payments.movements AS m WHERE m.order_id = p_refund.order_id AND m.movement_id = p_refund.of_id;
        UPDATE payments.cases AS c
           SET detail = c.detail || jsonb_build_object('refunded', v_back),
               resolved_at = CASE WHEN v_back >= v_charge.amount THEN v_now END
         WHERE c.kind IN ('second_payment', 'paid_after_close') AND c.order_id = p_refund.order_id AND c.charge_id = p_refund.of_id
           AND c.resolved_at IS NULL;
    END IF;

    IF p_refund.status = 'succeeded' AND NOT v_pays THEN
        -- Its merchant was told that the payment was not taken, and the order is as it was.
        RETURN;
    ELSIF p_refund.status = 'succeeded' THEN
        INSERT INTO payments.outbox (order_id, kind, reference, created_at, due_at)
        VALUES (p_refund.order_id, 'refund_notice', p_refund.movement_id, v_now, v_now)
        ON CONFLICT (order_id, kind, reference) DO NOTHING;
        RETURN;
    END IF;
    IF p_before = 'succeeded' THEN
        -- Nobody is told any more of money that does not come.
        DELETE FROM payments.outbox AS e
         WHERE e.order_id = p_refund.order_id AND e.kind = 'refund_notice' AND e.reference = p_refund.movement_id
           AND e.delivered_at IS NULL;
    END IF;
    IF p_refund.failure_kind <> 'unsent' THEN
        INSERT INTO payments.outbox (order_id, kind, reference, created_at, due_at)
        VALUES (p_refund.order_id, 'refund_failed', p_refund.movement_id, v_now, v_now)
        ON CONFLICT (order_id, kind, reference) DO UPDATE SET due_at = v_now, attempts = 0, delivered_at = NULL;
    END IF;
    IF p_before IN ('pending', 'succeeded') OR p_refund.idempotency_key = '' THEN
        -- The buyer was promised the money, or no client waits who would see the refusal.
        -- One that was made past us may have a case already, under the provider's number.
        PERFORM payments.open_case(
            p_kind => 'refund_failed', p_order_id => p_refund.order_id, p_charge_id => p_refund.of_id,
            p_event_key => CASE p_refund.idempotency_key WHEN '' THEN coalesce(p_refund.trade_no, p_refund.movement_id)
                                                         ELSE p_refund.movement_id END,
            p_detail => jsonb_strip_nulls(jsonb_build_object(
                'refund_id', p_refund.movement_id, 'trade_no', p_refund.trade_no, 'amount', p_refund.amount,
                'failure_code', p_refund.failure_code)));
    END IF;
END;
$$;


--
-- Name: FUNCTION refund_ended(p_refund payments.movements, p_before text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.refund_ended(p_refund payments.movements, p_before text) IS 'Internal: brings the order, its cases and the messages to its merchant in line with a refund. p_before: its status before.';


--
-- Name: refund_told(text, text, text, text, bigint, bigint, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refund_told(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_charge payments.movements;
    v_row    payments.movements;
    v_amount bigint := p_refunded;
    v_id     text := p_refund_id;
BEGIN
    SELECT * INTO STRICT v_charge FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = p_charge_id;
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.kind = 'refund' AND m.of_id = p_charge_id
       AND (p_refund_id IN (m.movement_id, m.number) OR m.idempotency_key = '' AND m.trade_no = p_refund_id);
    IF p_event = 'refund_undelivered' THEN
        v_row.movement_id := coalesce(v_row.movement_id, p_refund_id);
        v_row.order_id := p_order_id;
        v_row.of_id := p_charge_id;
        v_row.amount := coalesce(v_row.amount, p_refunded);
        PERFORM payments.undelivered(p_refund => v_row, p_code => p_code);
        RETURN;
    ELSIF v_row.movement_id IS NOT NULL THEN
        PERFORM payments.advance(
            p_order_id => p_order_id, p_movement_id => v_row.movement_id,
            p_status => CASE p_event WHEN 'refund_failed' THEN 'failed' ELSE 'succeeded' END,
            p_failure_kind => CASE p_event WHEN 'refund_failed' THEN 'returned' END,
            p_code => CASE p_event WHEN 'refund_failed' THEN p_code END);
        IF p_event = 'refund_failed' OR p_refunded_total IS NULL THEN
            RETURN;
        END IF;
        -- The total may hold one that was made past us before, and is told later or never.
        v_id := NULL;
        v_amount := NULL;
    END IF;

    IF p_event = 'refund_failed' AND p_refunded IS NULL THEN
        -- Nobody knows how much did not arrive.
        PERFORM payments.open_case(
            p_kind => 'refund_failed', p_order_id => p_order_id, p_charge_id => p_charge_id, p_event_key => p_refund_id,
            p_detail => jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'failure_code', p_code)));
        RETURN;
    ELSIF p_event <> 'refund_failed' THEN
        SELECT least(coalesce(v_amount, p_refunded_total - m.made), v_charge.amount - m.made) INTO v_amount
          FROM (SELECT coalesce(sum(r.amount), 0)::bigint
                  FROM payments.movements AS r
                 WHERE r.order_id = p_order_id AND r.kind = 'refund' AND r.of_id = p_charge_id
                   AND r.status IN ('pending', 'succeeded')) AS m (made);
        IF v_amount <= 0 THEN
            -- What was given back is known in full already.
            RETURN;
        END IF;
    END IF;
    -- An event's key may be too long for a number, or taken. Where it can be kept it
    -- has to be: it tells begin_refund that this refund is made.
    IF v_id IS NULL OR char_length(v_id) > 64 OR EXISTS (
        SELECT FROM payments.movements AS m WHERE m.movement_id = v_id
        UNION ALL
        SELECT FROM payments.movements AS m WHERE m.provider = v_charge.provider AND m.number = v_id AND m.kind = 'refund')
    THEN
        v_id := 'rf_' || replace(gen_random_uuid()::text, '-', '');
    END IF;
    INSERT INTO payments.movements AS m (
        movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, trade_no,
        due_at, sent_at, created_at, updated_at)
    VALUES (
        v_id, 'refund', p_order_id, p_charge_id, v_charge.merchant, '', 0, v_charge.provider, v_id, v_amount, v_charge.currency,
        'processing', CASE WHEN v_row.movement_id IS NULL THEN nullif(p_refund_id, v_id) END, v_now, '-infinity', v_now, v_now);
    PERFORM payments.advance(
        p_order_id => p_order_id, p_movement_id => v_id, p_status => CASE p_event WHEN 'refund_failed' THEN 'failed' ELSE 'succeeded' END,
        p_failure_kind => CASE p_event WHEN 'refund_failed' THEN 'returned' END,
        p_code => CASE p_event WHEN 'refund_failed' THEN p_code END);
END;
$$;


--
-- Name: FUNCTION refund_told(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.refund_told(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) IS 'Internal: records a refund that a provider reports, made or failed, and moves the order with it. p_refunded is its amount;
where only the total is told, what that has above all known refunds was made past us.';


--
-- Name: refusal_of_refund(payments.orders, bigint); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refusal_of_refund(p_order payments.orders, p_amount bigint) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    -- A refund without an answer may be the same one under another key. One that is
    -- pending at the provider is known there, and holds up no other.
    RETURN (SELECT CASE WHEN bool_or(m.kind = 'refund' AND m.status IN ('processing', 'in_doubt')) THEN /* outcome */ 'refund_in_progress'
                        WHEN bool_or(m.kind = 'dispute' AND m.status IN ('pending', 'succeeded')) THEN /* outcome */ 'charge_disputed'
                        WHEN p_amount > p_order.amount - coalesce(sum(m.amount) FILTER (WHERE m.status <> 'failed'), 0)
                            THEN /* outcome */ 'refund_exceeds_capture' END
              FROM payments.movements AS m
             WHERE m.order_id = p_order.order_id AND m.of_id = p_order.paid_charge_id);
END;
$$;


--
-- Name: FUNCTION refusal_of_refund(p_order payments.orders, p_amount bigint); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.refusal_of_refund(p_order payments.orders, p_amount bigint) IS 'Internal: the outcome of begin_refund that the other refunds and disputes of the order give.';


--
-- Name: refuse(text, text, bigint, text, payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refuse(p_scope text, p_key text, p_fence bigint, p_outcome text, p_movement payments.movements DEFAULT NULL::payments.movements) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    PERFORM guard.release(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    RETURN ROW(p_outcome, NULL, false, NULL, NULL, NULL, CASE WHEN p_outcome LIKE '%in_progress' THEN 1000 END, NULL, NULL, NULL, NULL,
               p_movement, NULL)::payments.answer;
END;
$$;


--
-- Name: FUNCTION refuse(p_scope text, p_key text, p_fence bigint, p_outcome text, p_movement payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.refuse(p_scope text, p_key text, p_fence bigint, p_outcome text, p_movement payments.movements) IS 'Internal: frees the key and answers with an outcome that the order''s state gives.';


--
-- Name: refuse_journal_change(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refuse_journal_change() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RAISE EXCEPTION 'payments.journal can only be added to: % is refused', tg_op USING ERRCODE = 'IK102';
END;
$$;


--
-- Name: FUNCTION refuse_journal_change(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.refuse_journal_change() IS 'Trigger: raises IK102 on UPDATE, DELETE and TRUNCATE of the journal.';


--
-- Name: refuse_old_write(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refuse_old_write() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RAISE EXCEPTION 'payonce was upgraded during this call; try again' USING ERRCODE = '57P03';
END;
$$;


--
-- Name: FUNCTION refuse_old_write(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.refuse_old_write() IS 'Trigger: payments.charges and payments.refunds are for reading.';


--
-- Name: refuse_order_removal(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.refuse_order_removal() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF EXISTS (SELECT FROM payments.movements AS c WHERE c.order_id = old.order_id) THEN
        RAISE EXCEPTION 'order % has charges and cannot be deleted', old.order_id USING ERRCODE = 'IK103';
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
    RETURN payments.leave(
        p_scope => p_merchant, p_key => p_key, p_fence => p_fence,
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.movement_id = p_charge_id),
        p_movement_id => p_charge_id, p_how => 'unsent', p_code => p_failure_code, p_message => p_failure_message);
END;
$$;


--
-- Name: FUNCTION release_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_failure_code text, p_failure_message text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.release_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_failure_code text, p_failure_message text) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: release_refund(text, text, bigint, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN payments.leave(
        p_scope => p_merchant, p_key => p_key, p_fence => p_fence,
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.movement_id = p_refund_id),
        p_movement_id => p_refund_id, p_how => 'unsent', p_code => p_failure_code, p_message => p_failure_message);
END;
$$;


--
-- Name: FUNCTION release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: replace_charge(text, text, bigint, text, text, text, text, text, text, text, text, text, text, boolean, interval, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.replace_charge(p_scope text, p_key text, p_fence bigint, p_order_id text, p_old_id text, p_closed text, p_trade_no text, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_give_back boolean DEFAULT false, p_lease interval DEFAULT '00:01:00'::interval, p_checkout interval DEFAULT NULL::interval) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_now   timestamptz;
    v_order payments.orders;
    v_row   payments.movements;
BEGIN
    IF p_closed IS NULL OR p_closed NOT IN ('closed', 'succeeded', 'open') THEN
        RAISE EXCEPTION 'p_closed must be closed, succeeded or open' USING ERRCODE = 'IK101';
    END IF;
    IF NOT guard.extend(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_lease => p_lease) THEN
        RETURN ROW('conflict', NULL, false, NULL, NULL, NULL, 1000, NULL, NULL, NULL, NULL, NULL, NULL)::payments.answer;
    END IF;
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    IF v_order.open_charge_id = p_charge_id THEN
        -- The answer to the same call was lost.
        SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = p_charge_id;
        RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, true, NULL, NULL, v_order.expires_at, v_row, NULL)::payments.answer;
    END IF;
    v_now := clock_timestamp();
    IF p_closed = 'open' THEN
        -- Both can be paid for a while. The reconciler goes on closing the old one.
        UPDATE payments.movements AS m SET due_at = v_now
         WHERE m.order_id = p_order_id AND m.movement_id = p_old_id AND m.status = 'pending';
    ELSE
        PERFORM payments.advance(
            p_order_id => p_order_id, p_movement_id => p_old_id,
            p_status => CASE WHEN p_closed = 'closed' THEN 'failed' ELSE p_closed END,
            p_failure_kind => CASE WHEN p_closed = 'closed' THEN 'closed' END,
            p_trade_no => p_trade_no, p_code => CASE WHEN p_closed = 'closed' THEN 'replaced' END, p_give_back => p_give_back);
        SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_order_id;
    END IF;

    IF v_order.paid_charge_id IS NOT NULL THEN
        SELECT * INTO v_row FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = v_order.paid_charge_id;
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'order_paid', p_movement => v_row);
    ELSIF v_order.status = 'closed' OR v_order.cancelled_at IS NOT NULL THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'order_closed');
    ELSIF v_order.open_charge_id <> p_old_id THEN
        -- Another request was faster with a charge of its own.
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'charge_in_progress');
    END IF;
    RETURN payments.add_charge(
        p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_order => v_order, p_charge_id => p_charge_id,
        p_provider => p_provider, p_method => p_method, p_terms => p_terms, p_number => p_number, p_spare => p_spare,
        p_lease => p_lease, p_checkout => p_checkout);
END;
$$;


--
-- Name: FUNCTION replace_charge(p_scope text, p_key text, p_fence bigint, p_order_id text, p_old_id text, p_closed text, p_trade_no text, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_give_back boolean, p_lease interval, p_checkout interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.replace_charge(p_scope text, p_key text, p_fence bigint, p_order_id text, p_old_id text, p_closed text, p_trade_no text, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_give_back boolean, p_lease interval, p_checkout interval) IS 'Starts a charge in place of p_old_id, after begin_charge said close_first. p_closed is what became of that at its provider:
closed (nobody can pay it any more), succeeded (it was paid meanwhile) or open (it could not be closed yet). Outcomes: claimed,
order_paid, order_closed, out_of_stock, charge_in_progress as in begin_charge; conflict: another holder has the key.';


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
-- Name: settle_cases(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.settle_cases() RETURNS integer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_settled int;
BEGIN
    UPDATE payments.cases AS c
       SET resolved_at = v_now
     WHERE c.kind IN ('unknown_order', 'unknown_charge') AND c.resolved_at IS NULL
       AND EXISTS (SELECT FROM payments.movements AS m
                    WHERE m.kind = 'charge' AND m.status = 'succeeded' AND m.trade_no = c.event_key
                      AND (m.order_id = c.order_id OR m.provider = c.detail ->> 'provider' AND m.number = c.detail ->> 'number'));
    GET DIAGNOSTICS v_settled = ROW_COUNT;
    RETURN v_settled;
END;
$$;


--
-- Name: FUNCTION settle_cases(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.settle_cases() IS 'Closes the cases about payments whose charge is here since. Returns how many.';


--
-- Name: statement_add(text, date[], uuid[], text[], timestamp with time zone[], text[], text[], text[], text[], boolean[], text[], bigint[], bigint[], text[], boolean[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_add(p_provider text, p_day date[], p_line_id uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_order_id text[], p_ours boolean[], p_currency text[], p_amount bigint[], p_fee bigint[], p_fee_in text[], p_overcharged boolean[]) RETURNS bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_new bigint;
BEGIN
    INSERT INTO payments.statement_lines (
        day, provider, line_id, kind, at, number, trade_no, refund_no, order_id, ours, currency, amount, fee, fee_in, overcharged,
        known, movement_id, difference)
    SELECT l.day, p_provider, l.line_id, l.kind, l.at, l.number, l.trade_no, l.refund_no, l.order_id, l.ours, l.currency, l.amount,
           l.fee, l.fee_in, l.overcharged,
           CASE WHEN coalesce(c.movement_id, r.movement_id) IS NOT NULL THEN l.amount END,
           coalesce(c.movement_id, r.movement_id),
           CASE
               WHEN l.kind NOT IN ('payment', 'refund', 'dispute', 'dispute_won') THEN NULL
               WHEN coalesce(c.movement_id, r.movement_id) IS NOT NULL THEN CASE WHEN l.overcharged THEN 'unexpected_fee' END
               WHEN l.ours OR (SELECT true FROM payments.orders AS o WHERE o.order_id IN (l.order_id, l.number) LIMIT 1)
                   OR (SELECT true FROM payments.movements AS m
                        WHERE m.provider = p_provider AND m.number = l.number AND m.kind = 'charge' LIMIT 1)
               THEN 'unsettled'
           END
      FROM ROWS FROM (unnest(p_day), unnest(p_line_id), unnest(p_kind), unnest(p_at), unnest(p_number), unnest(p_trade_no),
                      unnest(p_refund_no), unnest(p_order_id), unnest(p_ours), unnest(p_currency), unnest(p_amount), unnest(p_fee),
                      unnest(p_fee_in), unnest(p_overcharged))
        AS l (day, line_id, kind, at, number, trade_no, refund_no, order_id, ours, currency, amount, fee, fee_in, overcharged)
      -- LIMIT has each line look its movement up by its number, whatever the statistics say.
      LEFT JOIN LATERAL (
          SELECT m.movement_id
            FROM payments.movements AS m
           WHERE l.kind = 'payment' AND m.provider = p_provider AND m.number = l.number AND m.kind = 'charge' AND m.status = 'succeeded'
             AND m.amount = l.amount AND m.currency = l.currency AND m.trade_no = l.trade_no
           LIMIT 1) AS c ON true
      LEFT JOIN LATERAL (
          SELECT m.movement_id
            FROM payments.movements AS m
           WHERE l.kind = 'refund' AND m.provider = p_provider AND m.number = l.refund_no AND m.kind = 'refund' AND m.status <> 'failed'
             AND m.amount = -l.amount AND m.currency = l.currency
           LIMIT 1) AS r ON true
    ON CONFLICT (day, provider, line_id) DO NOTHING;
    GET DIAGNOSTICS v_new = ROW_COUNT;
    RETURN v_new;
END;
$$;


--
-- Name: FUNCTION statement_add(p_provider text, p_day date[], p_line_id uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_order_id text[], p_ours boolean[], p_currency text[], p_amount bigint[], p_fee bigint[], p_fee_in text[], p_overcharged boolean[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_add(p_provider text, p_day date[], p_line_id uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_order_id text[], p_ours boolean[], p_currency text[], p_amount bigint[], p_fee bigint[], p_fee_in text[], p_overcharged boolean[]) IS 'Stores some lines of p_provider''s statement, each at the same place of all arrays, which are as the columns of
payments.statement_lines say. Returns how many are new. The last call for a file is followed by statement_end in the same
transaction.';


--
-- Name: statement_cases(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_cases(p_provider text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now  timestamptz := clock_timestamp();
    v_case record;
BEGIN
    UPDATE payments.cases AS c
       SET resolved_at = v_now, reason = 'settled by a later statement'
     WHERE c.resolved_at IS NULL AND c.detail ->> 'provider' = p_provider AND c.detail ? 'day'
       AND NOT EXISTS (SELECT FROM payments.statement_differences(p_provider => p_provider) AS d
                        WHERE d.kind = c.kind AND d.order_id = c.order_id AND d.event_key = c.event_key);
    FOR v_case IN SELECT d.* FROM payments.statement_differences(p_provider => p_provider) AS d LOOP
        UPDATE payments.cases AS c
           SET resolved_at = NULL, reason = NULL
         WHERE c.kind = v_case.kind AND c.order_id = v_case.order_id AND c.event_key = v_case.event_key
           AND c.resolved_at IS NOT NULL AND c.resolved_by IS NULL;
        CONTINUE WHEN FOUND;
        PERFORM payments.open_case(
            p_kind => v_case.kind, p_order_id => v_case.order_id, p_charge_id => v_case.movement_id, p_event_key => v_case.event_key,
            p_detail => v_case.detail);
    END LOOP;
END;
$$;


--
-- Name: FUNCTION statement_cases(p_provider text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_cases(p_provider text) IS 'Internal: brings payments.cases in line with the differences between a provider''s statements and payonce.';


--
-- Name: statement_covers(text, text, date); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_covers(p_provider text, p_zone text, p_day date) RETURNS boolean
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_begins timestamptz := p_day::timestamp AT TIME ZONE p_zone;
    v_ends   timestamptz := (p_day + 1)::timestamp AT TIME ZONE p_zone;
    v_there  bigint;
    v_here   bigint;
BEGIN
    SELECT count(*) INTO v_there
      FROM payments.statement_lines AS l
     WHERE l.day = p_day AND l.provider = p_provider AND l.kind = 'payment' AND l.known IS NOT NULL AND l.amount <> 0;
    SELECT count(*) INTO v_here
      FROM payments.movements AS m
     WHERE m.created_at >= v_begins AND m.created_at < v_ends AND m.updated_at < v_ends
       AND m.provider = p_provider AND m.kind = 'charge' AND m.status = 'succeeded';
    RETURN v_there * 2 >= v_here;
END;
$$;


--
-- Name: FUNCTION statement_covers(p_provider text, p_zone text, p_day date); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_covers(p_provider text, p_zone text, p_day date) IS 'Internal: whether at least half of what payonce has of a day stands in the statements that were read.';


--
-- Name: statement_sums; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.statement_sums (
    provider text NOT NULL COLLATE pg_catalog."C",
    day date NOT NULL,
    currency text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL COLLATE pg_catalog."C",
    ours boolean NOT NULL,
    entries bigint NOT NULL,
    amount bigint NOT NULL,
    fee bigint NOT NULL,
    known bigint NOT NULL
);


--
-- Name: TABLE statement_sums; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.statement_sums IS 'The sums of payments.statement_lines of each day.';


--
-- Name: COLUMN statement_sums.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.provider IS 'Whose statement it is.';


--
-- Name: COLUMN statement_sums.day; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.day IS 'The provider''s own.';


--
-- Name: COLUMN statement_sums.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.currency IS 'ISO 4217 code.';


--
-- Name: COLUMN statement_sums.kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.kind IS 'As in the lines.';


--
-- Name: COLUMN statement_sums.ours; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.ours IS 'False: other programs of the merchant''s made them.';


--
-- Name: COLUMN statement_sums.entries; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.entries IS 'How many lines the statement has.';


--
-- Name: COLUMN statement_sums.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.amount IS 'Their sum, in minor units.';


--
-- Name: COLUMN statement_sums.fee; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.fee IS 'The sum of their fees, in hundred-thousandths of the major unit.';


--
-- Name: COLUMN statement_sums.known; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.known IS 'The sum as payonce has it, in minor units.';


--
-- Name: statement_day(date, date); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_day(p_first date, p_last date) RETURNS SETOF payments.statement_sums
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT s.* FROM payments.statement_sums AS s WHERE s.day BETWEEN p_first AND p_last ORDER BY s.day, s.provider, s.currency, s.kind, s.ours DESC;
END;
$$;


--
-- Name: FUNCTION statement_day(p_first date, p_last date); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_day(p_first date, p_last date) IS 'For operators: what the statements of the days from p_first to p_last sum up to.';


--
-- Name: statement_differences(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_differences(p_provider text) RETURNS TABLE(kind text, order_id text, movement_id text, event_key text, detail jsonb)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    c_most CONSTANT int := 200;
BEGIN
    RETURN QUERY
    WITH differing AS MATERIALIZED (
        SELECT l.*, count(*) OVER (PARTITION BY l.day, l.difference) AS lines
          FROM payments.statement_lines AS l
         WHERE l.provider = p_provider AND l.difference IS NOT NULL
    )
    SELECT d.difference, d.order_id, d.movement_id, d.line_id::text,
           jsonb_strip_nulls(jsonb_build_object(
               'provider', d.provider, 'day', d.day, 'currency', d.currency, 'amount', d.amount, 'known', d.known,
               'number', nullif(d.number, ''), 'trade_no', nullif(d.trade_no, ''), 'refund_no', nullif(d.refund_no, '')))
      FROM differing AS d
     WHERE d.lines <= c_most
    UNION ALL
    SELECT d.difference, p_provider, NULL, d.day::text, jsonb_build_object('provider', p_provider, 'day', d.day, 'lines', d.lines)
      FROM differing AS d
     WHERE d.lines > c_most
     GROUP BY d.difference, d.day, d.lines;
END;
$$;


--
-- Name: FUNCTION statement_differences(p_provider text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_differences(p_provider text) IS 'Internal: the cases that a provider''s statements make, with what tells each from the others.';


--
-- Name: statement_due(text, boolean, date); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date) RETURNS SETOF date
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_back CONSTANT int := 14;
BEGIN
    RETURN QUERY
    SELECT d.day::date
      FROM generate_series(
               greatest(p_last - c_back, coalesce((SELECT min(s.day) FROM payments.statements AS s WHERE s.provider = p_provider), p_last)),
               p_last, '1 day') AS d (day)
     WHERE NOT EXISTS (SELECT FROM payments.statements AS s WHERE s.provider = p_provider AND s.day = d.day AND s.funds = p_funds)
     ORDER BY d.day;
END;
$$;


--
-- Name: FUNCTION statement_due(p_provider text, p_funds boolean, p_last date); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date) IS 'The days up to p_last, at most 14 back and none before the first one that was read, for which there is no statement of p_provider:
of its payments, or with p_funds of the changes of its balance. p_last alone where none was ever read.';


--
-- Name: statement_end(text, boolean, date[], boolean, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_end(p_provider text, p_funds boolean, p_days date[], p_whole boolean, p_zone text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_days  date[] := p_days;
    v_first date;
    v_last  date;
BEGIN
    IF NOT p_funds THEN
        v_days := v_days || payments.statement_settle(p_provider => p_provider);
    END IF;
    INSERT INTO payments.statements (provider, day, funds, imported_at)
    SELECT p_provider, d.day, p_funds, clock_timestamp()
      FROM unnest(p_days) AS d (day)
     WHERE p_whole OR p_funds OR payments.statement_covers(p_provider => p_provider, p_zone => p_zone, p_day => d.day)
    ON CONFLICT (provider, day, funds) DO UPDATE SET imported_at = excluded.imported_at;
    IF NOT p_funds THEN
        -- From the day before, whose late payments these days may have had, to the last
        -- one that a later one follows.
        SELECT coalesce(max(t.day) FILTER (WHERE t.day < d.first), d.first), least(max(t.day) - 1, d.last) INTO v_first, v_last
          FROM (SELECT min(u.day), max(u.day) FROM unnest(p_days) AS u (day)) AS d (first, last)
          JOIN payments.statements AS t ON t.provider = p_provider AND NOT t.funds
         GROUP BY d.first, d.last;
        v_days := v_days || payments.statement_missing(p_provider => p_provider, p_zone => p_zone, p_first => v_first, p_last => v_last);
    END IF;
    PERFORM payments.statement_sum(p_provider => p_provider, p_days => v_days);
    PERFORM payments.statement_cases(p_provider => p_provider);
END;
$$;


--
-- Name: FUNCTION statement_end(p_provider text, p_funds boolean, p_days date[], p_whole boolean, p_zone text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_end(p_provider text, p_funds boolean, p_days date[], p_whole boolean, p_zone text) IS 'Ends the reading of a file whose lines statement_add has stored in the same transaction. p_funds: it has the changes of a balance,
and another file lists the payments; p_days: the days that it is of; p_whole: it surely has all of them, and not only some payments;
p_zone: where the provider counts days.';


--
-- Name: statement_lines; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.statement_lines (
    day date NOT NULL,
    provider text NOT NULL COLLATE pg_catalog."C",
    line_id uuid NOT NULL,
    kind text NOT NULL COLLATE pg_catalog."C",
    at timestamp with time zone NOT NULL,
    number text DEFAULT ''::text NOT NULL,
    trade_no text DEFAULT ''::text NOT NULL,
    refund_no text DEFAULT ''::text NOT NULL,
    order_id text DEFAULT ''::text NOT NULL,
    ours boolean DEFAULT false NOT NULL,
    currency text NOT NULL COLLATE pg_catalog."C",
    amount bigint NOT NULL,
    fee bigint DEFAULT 0 NOT NULL,
    fee_in text NOT NULL,
    overcharged boolean DEFAULT false NOT NULL,
    known bigint,
    movement_id text COLLATE pg_catalog."C",
    difference text
);


--
-- Name: TABLE statement_lines; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.statement_lines IS 'The lines of statements, and what should stand in one and does not.';


--
-- Name: COLUMN statement_lines.day; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.day IS 'The provider''s own.';


--
-- Name: COLUMN statement_lines.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.provider IS 'Whose statement it is.';


--
-- Name: COLUMN statement_lines.line_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.line_id IS 'Follows from what the line says, so that one that is read twice is one.';


--
-- Name: COLUMN statement_lines.kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.kind IS 'payment, refund, dispute, dispute_won, fee, payout or other.';


--
-- Name: COLUMN statement_lines.at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.at IS 'When it happened.';


--
-- Name: COLUMN statement_lines.number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.number IS 'The merchant''s number of the payment.';


--
-- Name: COLUMN statement_lines.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.trade_no IS 'The provider''s number of it.';


--
-- Name: COLUMN statement_lines.refund_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.refund_no IS 'The number of a refund.';


--
-- Name: COLUMN statement_lines.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.order_id IS 'The order, as far as the line tells it.';


--
-- Name: COLUMN statement_lines.ours; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.ours IS 'True: the line itself shows that payonce made the payment.';


--
-- Name: COLUMN statement_lines.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.currency IS 'What the buyer paid in, an ISO 4217 code.';


--
-- Name: COLUMN statement_lines.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.amount IS 'What came in, in minor units; what went out is negative. 0: it is not in the statement.';


--
-- Name: COLUMN statement_lines.fee; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.fee IS 'What the provider kept, in hundred-thousandths of the major unit, since fees have parts of a cent.';


--
-- Name: COLUMN statement_lines.fee_in; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.fee_in IS 'The fee''s currency, that of the merchant''s balance.';


--
-- Name: COLUMN statement_lines.overcharged; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.overcharged IS 'True: the fee is above what was agreed.';


--
-- Name: COLUMN statement_lines.known; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.known IS 'The amount as payonce has it; null: it is none of payonce''s.';


--
-- Name: COLUMN statement_lines.movement_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.movement_id IS 'The charge, refund or dispute.';


--
-- Name: COLUMN statement_lines.difference; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.difference IS 'What is not as payonce has it, as payments.cases.kind; null: all is.';


--
-- Name: statement_find(payments.statement_lines); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_find(p_line payments.statement_lines) RETURNS payments.statement_lines
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_line   payments.statement_lines := p_line;
    v_order  payments.orders;
    v_charge payments.movements;
    v_found  payments.movements;
BEGIN
    SELECT m.* INTO v_charge
      FROM payments.movements AS m
     WHERE m.provider = p_line.provider AND m.number = p_line.number AND m.kind = 'charge';
    -- In schema version 3 the number was the order's, without a prefix.
    SELECT o.* INTO v_order
      FROM payments.orders AS o
     WHERE o.order_id = v_charge.order_id OR v_charge.order_id IS NULL AND o.order_id IN (p_line.order_id, p_line.number)
     ORDER BY o.order_id = p_line.order_id DESC
     LIMIT 1;
    -- Charges of schema version 3 have no number, and a page that was paid twice has two
    -- charges, of which the second one has none.
    SELECT m.* INTO v_charge
      FROM payments.movements AS m
     WHERE m.order_id = v_order.order_id AND m.provider = p_line.provider AND m.kind = 'charge'
       AND (m.trade_no = p_line.trade_no OR m.trade_no IS NULL AND coalesce(m.number, p_line.number) = p_line.number)
     ORDER BY m.trade_no NULLS LAST, m.status = 'succeeded' DESC, m.created_at DESC
     LIMIT 1;

    IF p_line.kind = 'payment' THEN
        v_found := v_charge;
        v_line.difference := CASE
            WHEN v_found.status = 'succeeded' AND (v_found.amount, v_found.currency) <> (p_line.amount, p_line.currency) THEN 'other_amount'
            WHEN v_found.status = 'succeeded' THEN CASE WHEN p_line.overcharged THEN 'unexpected_fee' END
            WHEN v_order.paid_charge_id IS NOT NULL THEN 'paid_twice'
            ELSE 'unknown_payment'
        END;
    ELSIF p_line.kind = 'refund' THEN
        SELECT m.* INTO v_found
          FROM payments.movements AS m
         WHERE m.provider = p_line.provider AND m.number = p_line.refund_no AND m.kind = 'refund';
        IF NOT FOUND THEN
            -- Of one that was made past us, a provider may have told no more than the amount.
            SELECT m.* INTO v_found
              FROM payments.movements AS m
             WHERE m.order_id = v_order.order_id AND m.kind = 'refund' AND m.of_id = v_charge.movement_id
               AND (m.trade_no = p_line.refund_no
                    OR m.idempotency_key = '' AND m.amount = -p_line.amount
                       AND NOT EXISTS (SELECT FROM payments.statement_lines AS l
                                        WHERE l.movement_id = m.movement_id AND l.line_id <> p_line.line_id AND l.amount <> 0))
             ORDER BY m.trade_no = p_line.refund_no DESC NULLS LAST, m.created_at
             LIMIT 1;
        END IF;
        v_line.difference := CASE
            WHEN v_found.status <> 'failed' AND (v_found.amount, v_found.currency) <> (-p_line.amount, p_line.currency) THEN 'other_amount'
            WHEN v_found.status <> 'failed' THEN NULL
            ELSE 'unknown_refund'
        END;
    ELSE
        SELECT m.* INTO v_found
          FROM payments.movements AS m
         WHERE m.order_id = v_order.order_id AND m.kind = 'dispute' AND m.of_id = v_charge.movement_id
         ORDER BY m.amount = abs(p_line.amount) DESC, m.created_at
         LIMIT 1;
        v_line.difference := CASE WHEN v_found.movement_id IS NULL THEN 'disputed' END;
    END IF;

    v_line.order_id := coalesce(v_order.order_id, p_line.order_id);
    v_line.movement_id := v_found.movement_id;
    v_line.known := CASE
        WHEN v_line.difference IS NULL OR v_line.difference = 'unexpected_fee' THEN p_line.amount
        WHEN v_line.difference = 'other_amount' AND v_found.currency = p_line.currency THEN sign(p_line.amount)::bigint * v_found.amount
        ELSE 0
    END;
    IF v_order.order_id IS NULL AND NOT p_line.ours THEN -- another program's
        v_line.difference := NULL;
        v_line.known := NULL;
    END IF;
    RETURN v_line;
END;
$$;


--
-- Name: FUNCTION statement_find(p_line payments.statement_lines); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_find(p_line payments.statement_lines) IS 'Internal: a line of a statement with what payonce has of it, as it is now.';


--
-- Name: statement_log(date, date, text[], text[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_log(p_first date, p_last date, p_providers text[], p_zones text[]) RETURNS TABLE(day date, provider text, at timestamp with time zone, kind text, order_id text, movement_id text, number text, trade_no text, refund_no text, currency text, amount bigint, known bigint, fee bigint, fee_in text, difference text, booked boolean)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT l.day, l.provider, l.at, l.kind, l.order_id, l.movement_id, l.number, l.trade_no, l.refund_no, l.currency, l.amount, l.known,
           l.fee, l.fee_in, l.difference, l.difference IS NULL OR l.difference NOT IN ('missing_payment', 'missing_refund')
      FROM payments.statement_lines AS l
     WHERE l.day BETWEEN p_first AND p_last
       AND (l.known IS NOT NULL OR l.kind NOT IN ('payment', 'refund', 'dispute', 'dispute_won'))
    UNION ALL
    SELECT (m.updated_at AT TIME ZONE z.zone)::date, m.provider, m.updated_at, CASE m.kind WHEN 'charge' THEN 'payment' ELSE m.kind END,
           m.order_id, m.movement_id, CASE m.kind WHEN 'charge' THEN coalesce(m.number, m.order_id) ELSE '' END, coalesce(m.trade_no, ''),
           CASE m.kind WHEN 'refund' THEN m.number ELSE '' END, m.currency, 0::bigint,
           CASE m.kind WHEN 'charge' THEN m.amount ELSE -m.amount END, 0::bigint, m.currency, NULL, false
      FROM ROWS FROM (unnest(p_providers), unnest(p_zones)) AS z (provider, zone)
      JOIN payments.movements AS m
        ON m.provider = z.provider AND m.status = 'succeeded'
           AND m.created_at >= p_first::timestamp AT TIME ZONE z.zone - interval '16 days'
           AND m.created_at < (p_last + 1)::timestamp AT TIME ZONE z.zone
           AND m.updated_at >= p_first::timestamp AT TIME ZONE z.zone AND m.updated_at < (p_last + 1)::timestamp AT TIME ZONE z.zone
     WHERE NOT EXISTS (SELECT FROM payments.statement_lines AS l WHERE l.movement_id = m.movement_id)
     ORDER BY 1, 2, 3, 6;
END;
$$;


--
-- Name: FUNCTION statement_log(p_first date, p_last date, p_providers text[], p_zones text[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_log(p_first date, p_last date, p_providers text[], p_zones text[]) IS 'For operators: each payment, refund, dispute, fee and payout of the days from p_first to p_last once. amount is the statement''s, known
payonce''s; booked: it stands in a statement. p_zones are where p_providers count days.';


--
-- Name: statement_missing(text, text, date, date); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_missing(p_provider text, p_zone text, p_first date, p_last date) RETURNS date[]
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    -- Buyers have 15 days to pay at most.
    c_patience CONSTANT interval := make_interval(days => 16);
    v_begins   timestamptz := p_first::timestamp AT TIME ZONE p_zone;
    v_ends     timestamptz := (p_last + 1)::timestamp AT TIME ZONE p_zone;
    v_days     date[];
BEGIN
    WITH unseen AS MATERIALIZED (
        SELECT m.*, (m.updated_at AT TIME ZONE p_zone)::date AS day
          FROM payments.movements AS m
         WHERE m.created_at >= v_begins - c_patience AND m.created_at < v_ends AND m.updated_at >= v_begins AND m.updated_at < v_ends
           AND m.provider = p_provider AND m.status = 'succeeded' AND m.kind IN ('charge', 'refund')
           AND NOT EXISTS (SELECT FROM payments.statement_lines AS l WHERE l.movement_id = m.movement_id)
    ), stored AS (
        INSERT INTO payments.statement_lines AS s (
            day, provider, line_id, kind, at, number, trade_no, refund_no, order_id, ours, currency, amount, fee_in, known, movement_id,
            difference)
        SELECT u.day, u.provider, md5('missing ' || u.movement_id)::uuid, CASE u.kind WHEN 'charge' THEN 'payment' ELSE 'refund' END,
               u.updated_at, CASE u.kind WHEN 'charge' THEN coalesce(u.number, u.order_id) ELSE '' END, coalesce(u.trade_no, ''),
               CASE u.kind WHEN 'refund' THEN u.number ELSE '' END, u.order_id, true, u.currency, 0, u.currency,
               CASE u.kind WHEN 'charge' THEN u.amount ELSE -u.amount END, u.movement_id,
               CASE u.kind WHEN 'charge' THEN 'missing_payment' ELSE 'missing_refund' END
          FROM unseen AS u
         WHERE EXISTS (SELECT FROM payments.statements AS t WHERE t.provider = u.provider AND t.day = u.day AND NOT t.funds)
           AND EXISTS (SELECT FROM payments.statements AS t
                        WHERE t.provider = u.provider AND t.day = (u.created_at AT TIME ZONE p_zone)::date AND NOT t.funds)
           -- A payment that was taken back before it was settled is in no statement, and neither is its refund.
           AND u.amount > CASE u.kind WHEN 'refund' THEN 0 ELSE (
               SELECT coalesce(sum(b.amount), 0) FROM unseen AS b WHERE b.of_id = u.movement_id) END
           AND NOT EXISTS (SELECT FROM unseen AS c WHERE c.movement_id = u.of_id AND c.amount = u.amount)
        ON CONFLICT (day, provider, line_id) DO NOTHING
        RETURNING s.day
    )
    SELECT array_agg(DISTINCT s.day) INTO v_days FROM stored AS s;
    RETURN v_days;
END;
$$;


--
-- Name: FUNCTION statement_missing(p_provider text, p_zone text, p_first date, p_last date); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_missing(p_provider text, p_zone text, p_first date, p_last date) IS 'Internal: looks for payments and refunds of the days from p_first to p_last that no statement has. Returns the days that have some.';


--
-- Name: statement_open(date, date, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_open(p_first date, p_last date, p_limit integer DEFAULT 1000) RETURNS SETOF payments.statement_lines
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT l.*
      FROM payments.statement_lines AS l
     WHERE l.day BETWEEN p_first AND p_last AND l.difference IS NOT NULL
     ORDER BY l.day, l.provider, l.at, l.line_id
     LIMIT p_limit;
END;
$$;


--
-- Name: FUNCTION statement_open(p_first date, p_last date, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_open(p_first date, p_last date, p_limit integer) IS 'For operators: at most p_limit lines of the days from p_first to p_last that are not as payonce has them, the oldest first.';


--
-- Name: statement_overdue(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_overdue() RETURNS bigint
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    -- Its day ended a day ago or earlier, wherever its provider counts days.
    v_last date := (clock_timestamp() AT TIME ZONE 'UTC')::date - 2;
BEGIN
    RETURN (SELECT count(*)
              FROM (SELECT DISTINCT s.provider, s.funds FROM payments.statements AS s WHERE s.day >= v_last - 30) AS k,
                   LATERAL payments.statement_due(p_provider => k.provider, p_funds => k.funds, p_last => v_last));
END;
$$;


--
-- Name: FUNCTION statement_overdue(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_overdue() IS 'How many statements of the last two weeks should have been read a day ago and were not, of the kinds that were read in the last month.
For a metric.';


--
-- Name: statement_settle(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_settle(p_provider text) RETURNS date[]
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_line payments.statement_lines;
    v_now  payments.statement_lines;
    v_days date[] := ARRAY[]::date[];
BEGIN
    FOR v_line IN
        SELECT l.* FROM payments.statement_lines AS l WHERE l.provider = p_provider AND l.difference IS NOT NULL ORDER BY l.day, l.at
    LOOP
        IF v_line.difference IN ('missing_payment', 'missing_refund') THEN
            DELETE FROM payments.statement_lines AS l
             WHERE l.day = v_line.day AND l.provider = p_provider AND l.line_id = v_line.line_id
               AND (EXISTS (SELECT FROM payments.statement_lines AS s
                             WHERE s.movement_id = l.movement_id AND s.line_id <> l.line_id)
                    OR NOT EXISTS (SELECT FROM payments.movements AS m
                                    WHERE m.order_id = l.order_id AND m.movement_id = l.movement_id AND m.status = 'succeeded'));
            CONTINUE WHEN NOT FOUND;
        ELSE
            v_now := payments.statement_find(p_line => v_line);
            CONTINUE WHEN v_now IS NOT DISTINCT FROM v_line;
            UPDATE payments.statement_lines AS l
               SET difference = v_now.difference, known = v_now.known, movement_id = v_now.movement_id, order_id = v_now.order_id
             WHERE l.day = v_line.day AND l.provider = p_provider AND l.line_id = v_line.line_id;
        END IF;
        IF v_line.day <> ALL (v_days) THEN
            v_days := v_days || v_line.day;
        END IF;
    END LOOP;
    RETURN v_days;
END;
$$;


--
-- Name: FUNCTION statement_settle(p_provider text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_settle(p_provider text) IS 'Internal: compares again each line of a provider''s that differs. Returns the days on which something changed.';


--
-- Name: statement_sum(text, date[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_sum(p_provider text, p_days date[]) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    DELETE FROM payments.statement_sums AS s WHERE s.provider = p_provider AND s.day = ANY (p_days);
    WITH grouped AS MATERIALIZED (
        SELECT l.day, l.currency, l.fee_in, l.kind,
               l.known IS NOT NULL OR l.kind NOT IN ('payment', 'refund', 'dispute', 'dispute_won') AS ours,
               count(*) FILTER (WHERE l.difference IS NULL OR l.difference NOT IN ('missing_payment', 'missing_refund')) AS entries,
               sum(l.amount) AS amount, sum(l.fee) AS fee, sum(coalesce(l.known, 0)) AS known
          FROM payments.statement_lines AS l
         WHERE l.provider = p_provider AND l.day = ANY (p_days)
         GROUP BY 1, 2, 3, 4, 5
    )
    INSERT INTO payments.statement_sums (provider, day, currency, kind, ours, entries, amount, fee, known)
    SELECT p_provider, g.day, g.currency, g.kind, g.ours, sum(g.entries), sum(g.amount), sum(g.fee), sum(g.known)
      FROM (SELECT s.day, s.currency, s.kind, s.ours, s.entries, s.amount, CASE s.fee_in WHEN s.currency THEN s.fee ELSE 0 END AS fee, s.known
              FROM grouped AS s
            UNION ALL
            SELECT s.day, s.fee_in, s.kind, s.ours, 0, 0, s.fee, 0 FROM grouped AS s WHERE s.fee_in <> s.currency AND s.fee <> 0) AS g
     GROUP BY g.day, g.currency, g.kind, g.ours;
END;
$$;


--
-- Name: FUNCTION statement_sum(p_provider text, p_days date[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_sum(p_provider text, p_days date[]) IS 'Internal: makes payments.statement_sums of a provider''s days anew.';


--
-- Name: take(text, text, text, interval, interval, interval, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.take(p_scope text, p_order_id text, p_movement_id text, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_quiet interval DEFAULT '00:01:00'::interval, p_checkout interval DEFAULT NULL::interval) RETURNS payments.task
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now   timestamptz;
    v_order payments.orders;
    v_old   payments.movements;
    v_row   payments.movements;
    v_key   guard.idempotency_keys;
    v_task  payments.task;
    v_ends  timestamptz;
    v_due   timestamptz;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    v_now := clock_timestamp();
    SELECT * INTO v_old
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id AND m.due_at <= v_now
       FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;

    -- The key with this fence is the movement's; any other is about other work.
    SELECT * INTO v_key
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = v_old.idempotency_key AND k.fence = v_old.fence AND k.completed_at IS NULL;
    IF FOUND AND v_key.lease_until > v_now THEN
        UPDATE payments.movements AS m SET due_at = v_key.lease_until WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
        RETURN NULL;
    ELSIF FOUND THEN
        PERFORM
           FROM guard.idempotency_keys AS k
          WHERE k.scope = p_scope AND k.key = v_old.idempotency_key AND k.fence = v_old.fence AND k.lease_until = v_key.lease_until
            AND k.completed_at IS NULL
            FOR NO KEY UPDATE SKIP LOCKED;
        IF NOT FOUND THEN
            RETURN NULL;
        END IF;
        UPDATE guard.idempotency_keys AS k
           SET fence = k.fence + 1, locked_at = v_now, lease_until = v_now + p_lease, expires_at = v_now + p_ttl
         WHERE k.scope = p_scope AND k.key = v_old.idempotency_key
        RETURNING k.fence INTO v_task.fence;
    ELSIF v_old.status IN ('succeeded', 'failed') THEN
        -- A notification ended it after its key was completed.
        UPDATE payments.movements AS m SET due_at = NULL WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
        RETURN NULL;
    END IF;

    v_ends := coalesce(v_order.expires_at, v_old.created_at + p_checkout);
    v_task.task := CASE
        WHEN v_old.kind = 'refund' AND v_old.sent_at IS NULL THEN 'send'
        WHEN v_old.kind = 'charge' AND v_old.status = 'pending' AND v_task.fence IS NULL
            AND (v_order.open_charge_id IS DISTINCT FROM p_movement_id OR v_order.cancelled_at IS NOT NULL OR v_ends <= v_now)
            THEN 'close'
        ELSE 'ask' END;
    IF v_task.task = 'close' AND v_order.expires_at IS NULL AND v_ends <= v_now THEN
        -- A charge of schema version 3 ends its order with it.
        UPDATE payments.orders AS o SET expires_at = v_ends WHERE o.order_id = p_order_id;
    END IF;
    v_due := CASE WHEN v_task.fence IS NOT NULL OR v_old.status <> 'pending' THEN v_now + p_lease
                  WHEN v_task.task = 'close' THEN v_now + payments.inquiry_wait(p_inquiries => v_old.inquiries + 1, p_pending => false)
                  ELSE least(v_now + payments.inquiry_wait(p_inquiries => v_old.inquiries + 1, p_pending => true), v_ends) END;
    UPDATE payments.movements AS m
       SET status = CASE WHEN m.status = 'in_doubt' THEN 'processing' ELSE m.status END,
           fence = coalesce(v_task.fence, m.fence), inquiries = m.inquiries + 1,
           sent_at = CASE WHEN v_task.task = 'send' THEN v_now ELSE m.sent_at END, due_at = v_due
     WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id
    RETURNING m.* INTO v_row;
    IF v_row.status = 'processing' AND v_task.task <> 'send' THEN
        INSERT INTO payments.journal (order_id, charge_id, event, detail, at)
        VALUES (p_order_id, coalesce(v_row.of_id, p_movement_id), v_row.kind || '_taken_over',
                payments.detail(p_movement => v_row, p_more => jsonb_build_object('by', 'reconciler')), v_now);
    END IF;
    v_task.scope := p_scope;
    v_task.quiet := coalesce(v_old.sent_at < v_now - p_quiet, true);
    v_task.movement := v_row;
    SELECT m INTO v_task.charge FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = v_row.of_id;
    RETURN v_task;
END;
$$;


--
-- Name: FUNCTION take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval) IS 'Takes a movement that list_due named, or returns null when somebody is at it, or it has ended. With a fence, end it with
finish or leave; without, with record. p_scope: that of the key that began it. p_checkout: how long a buyer may take to pay
where the order has no end.';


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
          FROM (SELECT m.provider, count(*) AS number
                  FROM payments.movements AS m
                 WHERE m.due_at IS NOT NULL AND m.provider <> ALL (p_providers)
                 GROUP BY m.provider) AS n);
END;
$$;


--
-- Name: FUNCTION unasked(p_providers text[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.unasked(p_providers text[]) IS 'How many charges and refunds have no result yet at each provider that is not one of p_providers.';


--
-- Name: unclaimed(guard.result, text, text, text, text, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.unclaimed(p_claim guard.result, p_scope text, p_key text, p_order_id text, p_movement_id text, p_lease interval) RETURNS payments.answer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_row    payments.movements;
    v_charge payments.movements;
BEGIN
    IF p_claim.outcome = 'conflict' AND p_movement_id IS NOT NULL THEN
        -- Only the caller knows the number, so a movement with it, still under its
        -- first claim, is the caller's.
        SELECT * INTO v_row
          FROM payments.movements AS m
         WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id AND m.idempotency_key = p_key
           AND m.status = 'processing';
        -- This write also waits for the standby: no money moves on what only this
        -- server knows.
        IF FOUND AND guard.extend(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence, p_lease => p_lease) THEN
            SELECT * INTO v_charge FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = v_row.of_id;
            RETURN ROW('claimed', v_row.fence, false, NULL, NULL, NULL, NULL, true, NULL, NULL, NULL, v_row, v_charge)::payments.answer;
        END IF;
    END IF;
    RETURN ROW((p_claim).*, NULL, NULL, NULL, NULL, NULL, NULL)::payments.answer;
END;
$$;


--
-- Name: FUNCTION unclaimed(p_claim guard.result, p_scope text, p_key text, p_order_id text, p_movement_id text, p_lease interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.unclaimed(p_claim guard.result, p_scope text, p_key text, p_order_id text, p_movement_id text, p_lease interval) IS 'Internal: what begin_charge and begin_refund answer when the key was not claimed. p_movement_id: the answer to the same call was lost.';


--
-- Name: undelivered(payments.movements, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.undelivered(p_refund payments.movements, p_code text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF p_refund.status = 'succeeded' THEN
        -- Told late: it has arrived since.
        RETURN;
    END IF;
    PERFORM payments.open_case(
        p_kind => 'refund_undelivered', p_order_id => p_refund.order_id, p_charge_id => p_refund.of_id,
        p_event_key => p_refund.movement_id,
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'refund_id', p_refund.movement_id, 'trade_no', p_refund.trade_no, 'amount', p_refund.amount, 'failure_code', p_code)));
END;
$$;


--
-- Name: FUNCTION undelivered(p_refund payments.movements, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.undelivered(p_refund payments.movements, p_code text) IS 'Internal: opens a case, once per refund, for one that waits at its provider because it cannot be given to the buyer.';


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
    last_used_at timestamp with time zone,
    may text DEFAULT 'refund'::text NOT NULL,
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
-- Name: COLUMN api_keys.last_used_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.api_keys.last_used_at IS 'In which hour the key was last accepted; null: in none since version 4 of the schema notes it.';


--
-- Name: COLUMN api_keys.may; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.api_keys.may IS 'read; charge: that too; refund: all.';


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
    reason text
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

COMMENT ON COLUMN payments.outbox.kind IS 'What it tells the shop: docs/webhooks.md lists the kinds.';


--
-- Name: COLUMN outbox.reference; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.reference IS 'The refund, payment, dispute or case that it is about; empty: the order.';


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
-- Name: refunds; Type: VIEW; Schema: payments; Owner: -
--

CREATE VIEW payments.refunds AS
 SELECT m.movement_id AS refund_id,
    m.order_id,
    m.of_id AS charge_id,
    m.merchant,
    m.idempotency_key,
    m.fence,
    m.amount,
    m.currency,
    m.status,
    m.trade_no,
    m.failure_kind,
    m.failure_code,
    m.failure_message,
    m.due_at,
    m.sent_at AS unanswered_at,
    m.inquiries,
    m.created_at,
    m.updated_at,
    m.number,
    m.provider
   FROM payments.movements m
  WHERE ((m.kind = 'refund'::text) AND payments.readable(current_setting('search_path'::text), current_setting('enable_seqscan'::text)));


--
-- Name: VIEW refunds; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON VIEW payments.refunds IS 'The refunds among payments.movements.';


--
-- Name: COLUMN refunds.refund_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.refund_id IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.order_id IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.charge_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.charge_id IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.merchant IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.idempotency_key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.idempotency_key IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.fence IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.amount IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.currency IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.status IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.trade_no IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.failure_kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.failure_kind IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.failure_code; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.failure_code IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.failure_message; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.failure_message IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.due_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.due_at IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.unanswered_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.unanswered_at IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.inquiries; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.inquiries IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.created_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.created_at IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.updated_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.updated_at IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.number IS 'As in payments.movements.';


--
-- Name: COLUMN refunds.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.refunds.provider IS 'As in payments.movements.';


--
-- Name: statements; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.statements (
    provider text NOT NULL COLLATE pg_catalog."C",
    day date NOT NULL,
    funds boolean NOT NULL,
    imported_at timestamp with time zone NOT NULL
);


--
-- Name: TABLE statements; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.statements IS 'The days whose statements were read to the end.';


--
-- Name: COLUMN statements.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statements.provider IS 'alipay, wechat, stripe or 2c2p.';


--
-- Name: COLUMN statements.day; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statements.day IS 'The provider''s own.';


--
-- Name: COLUMN statements.funds; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statements.funds IS 'True: it has each change of a balance, and another file lists the payments.';


--
-- Name: COLUMN statements.imported_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statements.imported_at IS 'When the day was last read.';


--
-- Name: payonce_schema_version; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.payonce_schema_version (
    version integer NOT NULL
);


--
-- Data for Name: idempotency_keys; Type: TABLE DATA; Schema: guard; Owner: -
--

INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-new', 'POST /v1/orders', '\xbb1b7c347c7cc4bd90952e5995c77fa3230631a1d251757651306c56b3887d43', 1798164132830073, 201, '{"Location": "/v1/orders/new", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a226e6577222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a22746561222c227175616e74697479223a317d5d7d', '2026-12-25 02:02:12.830073+00', '2026-12-25 02:03:12.830073+00', '2026-12-25 02:02:12.831862+00', '2026-12-25 02:02:12.830073+00', '2036-11-27 02:02:12.831862+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-sold-out', 'POST /v1/orders', '\x56f540a42b58072b3af96ddb00d0dc00776ee4292648a6f4fd5d990c2c5e8d4a', 1798164132837449, 201, '{"Location": "/v1/orders/sold-out", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a22736f6c642d6f7574222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a2272617265222c227175616e74697479223a317d5d7d', '2026-12-25 02:02:12.837449+00', '2026-12-25 02:03:12.837449+00', '2026-12-25 02:02:12.837883+00', '2026-12-25 02:02:12.837449+00', '2036-11-27 02:02:12.837883+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-sold-out', 'POST /v1/charges', '\x36f6b463cc92d93c33a24c40bfb436853cfbcfd715ba1f2e22307651c1b9f883', 1798164132839238, 201, '{"Location": "/v1/charges/ch_01a2aaef33e770cf8028f5580ba56336", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566333365373730636638303238663535383062613536333336222c226f726465725f6964223a22736f6c642d6f7574222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a22736f6c642d6f7574222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f61633230346533333461386263333638227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31322e3835343034323930315a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31322e3834323530375a227d', '2026-12-25 02:02:12.839238+00', '2026-12-25 02:03:12.839238+00', '2026-12-25 02:02:12.854285+00', '2026-12-25 02:02:12.839238+00', '2036-11-27 02:02:12.854285+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-closed', 'POST /v1/charges', '\xc8a853d911f5cb01a3e12b9a179c9b9406e2f71757cbc150aaafc2d0e7e12302', 1798164135065669, 201, '{"Location": "/v1/charges/ch_01a2aaef3c9977c69577fbb98b018f58", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566336339393737633639353737666262393862303138663538222c226f726465725f6964223a22636c6f736564222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a22636c6f736564222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f30326633396634306666663366616562227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31352e3037343633353935375a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31352e3036353636395a227d', '2026-12-25 02:02:15.065669+00', '2026-12-25 02:03:15.065669+00', '2026-12-25 02:02:15.075048+00', '2026-12-25 02:02:15.065669+00', '2036-11-27 02:02:15.075048+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-dyingwechat1', 'POST /v1/refunds', '\x6cb4fe6e79e7bcae22d14478687ef6a2ad935758b1529f2aa6cf5cc2d97a996e', 1798164139169663, NULL, NULL, NULL, '2026-12-25 02:02:19.169663+00', '2026-12-25 02:03:19.169663+00', NULL, '2026-12-25 02:02:19.169663+00', '2036-11-27 02:02:19.169663+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021600000000000003', 'POST /webhooks/wechat', '\xdeae7adcb3cf88043ed46b3ba4d7b25fa4398d3c5007df25ce45c43f504f5678', 1798164136241756, 200, '{"order_id": "stocked"}', '\x', '2026-12-25 02:02:16.241756+00', '2026-12-25 02:03:16.241756+00', '2026-12-25 02:02:16.271007+00', '2026-12-25 02:02:16.241756+00', '2036-11-27 02:02:16.271007+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paid-wechat', 'POST /v1/charges', '\xe473381f48c26e41115db7356a1467ea10fc4493aeb9e827cff0ed962e908c0d', 1798164136343406, 201, '{"Location": "/v1/charges/ch_01a2aaef41967af2b24f8bed85a17f57", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343139363761663262323466386265643835613137663537222c226f726465725f6964223a22706169642d776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a22706169642d776563686174222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f39353834633031303466393339353539227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31362e3336333638393531395a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3334333430365a227d', '2026-12-25 02:02:16.343406+00', '2026-12-25 02:03:16.343406+00', '2026-12-25 02:02:16.364719+00', '2026-12-25 02:02:16.343406+00', '2036-11-27 02:02:16.364719+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021600000000000004', 'POST /webhooks/wechat', '\xf6ac3f7c8e01a22d16654218b7639b475e6db8ba5d79f730d3a0ba5827a14f36', 1798164136367778, 200, '{"order_id": "paid-wechat"}', '\x', '2026-12-25 02:02:16.367778+00', '2026-12-25 02:03:16.367778+00', '2026-12-25 02:02:16.370573+00', '2026-12-25 02:02:16.367778+00', '2036-11-27 02:02:16.370573+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-parted', 'POST /v1/charges', '\x82227395923c22dc0e74ebbf9ec805e82a7dc1653a851d5f4de718bda710eecd', 1798164136372779, 201, '{"Location": "/v1/charges/ch_01a2aaef41b37a74b1506167b257762e", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343162333761373462313530363136376232353737363265222c226f726465725f6964223a22706172746564222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a22706172746564222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f31363962656363613364346535353431227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31362e3339383336353430355a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3337323737395a227d', '2026-12-25 02:02:16.372779+00', '2026-12-25 02:03:16.372779+00', '2026-12-25 02:02:16.398715+00', '2026-12-25 02:02:16.372779+00', '2036-11-27 02:02:16.398715+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021600000000000005', 'POST /webhooks/wechat', '\xf0a906744ff59188b527258b5cc3fcf59cc262590def4a7295fbc813d0b9b6ad', 1798164136396142, 200, '{"order_id": "parted"}', '\x', '2026-12-25 02:02:16.396142+00', '2026-12-25 02:03:16.396142+00', '2026-12-25 02:02:16.405025+00', '2026-12-25 02:02:16.396142+00', '2036-11-27 02:02:16.405025+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-parted-1', 'POST /v1/refunds', '\x42da908d3b8c1960c66472e404c97e103b48233fe4214e5650cbd202c29164b5', 1798164136504188, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a227061727465642d31222c226f726465725f6964223a22706172746564222c226368617267655f6964223a2263685f3031613261616566343162333761373462313530363136376232353737363265222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a3330302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231363030303030303030303030303036222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3530353834325a227d', '2026-12-25 02:02:16.504188+00', '2026-12-25 02:03:16.504188+00', '2026-12-25 02:02:16.528611+00', '2026-12-25 02:02:16.504188+00', '2036-11-27 02:02:16.528611+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_eab00c5a2bdee618fda48ab9', 'POST /webhooks/stripe', '\x5ad94c07bb140bf073f5ede7cd09f37fae951ae3bcfd2866b5f406d25af1a6a8', 1798164136692047, 200, '{"order_id": "repaid"}', '\x', '2026-12-25 02:02:16.692047+00', '2026-12-25 02:03:16.692047+00', '2026-12-25 02:02:16.693266+00', '2026-12-25 02:02:16.692047+00', '2036-11-27 02:02:16.693266+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_0c2dd2532c1db6771504d1e3', 'POST /webhooks/stripe', '\x0d148233140ac42131b893f830246d41eba501e21b8f57898103efd833e7baaf', 1798164136708464, 200, '{"order_id": "repaid"}', '\x', '2026-12-25 02:02:16.708464+00', '2026-12-25 02:03:16.708464+00', '2026-12-25 02:02:16.71051+00', '2026-12-25 02:02:16.708464+00', '2036-11-27 02:02:16.71051+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-returned', 'POST /v1/charges', '\x48615db36faeaed7ca92783e05e5ad1c294c258fe18caef546a60e3582a98f78', 1798164136714318, 201, '{"Location": "/v1/charges/ch_01a2aaef4307767aa46eba904c38600b", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343330373736376161343665626139303463333836303062222c226f726465725f6964223a2272657475726e6564222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f316131346235326237636336386533616539616430333130222c226e756d626572223a2263685f3031613261616566343330373736376161343665626139303463333836303062222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31362e3731343331385a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3731343331385a227d', '2026-12-25 02:02:16.714318+00', '2026-12-25 02:03:16.714318+00', '2026-12-25 02:02:16.725746+00', '2026-12-25 02:02:16.714318+00', '2036-11-27 02:02:16.725746+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-runningwechat', 'POST /v1/charges', '\x39150d3766455d724a7398d800d8d2cbeac7fd06d1b6be72f380cd792ac20999', 1798164139172411, NULL, NULL, NULL, '2026-12-25 02:02:19.172411+00', '2026-12-25 02:03:19.172411+00', NULL, '2026-12-25 02:02:19.172411+00', '2036-11-27 02:02:19.172411+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-refused-1', 'POST /v1/refunds', '\x8a26b068b49120094fc03501854f38725a2384554bcc9f1956bcbd817cb5ff03', 1798164136832530, 402, '{"Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d6423726566756e645f6465636c696e6564222c227469746c65223a225468652070726f766964657220726566757365642074686520726566756e6420666f7220676f6f64222c22737461747573223a3430322c22636f6465223a22726566756e645f6465636c696e6564222c2264657461696c223a2270726f76696465725f636f64652073617973207768792e20546865206d6f6e6579207374617973207769746820796f752e20546f2074727920616761696e2c207573652061206e6577206b65792e222c227265747279223a226e65775f6b6579222c226f726465725f6964223a22706169642d776563686174222c226368617267655f6964223a2263685f3031613261616566343139363761663262323466386265643835613137663537222c22726566756e645f6964223a22726566757365642d31222c2270726f76696465725f636f6465223a224e4f545f454e4f554748222c2270726f76696465725f6d657373616765223a22e59fbae69cace8b4a6e688b7e4bd99e9a29de4b88de8b6b3efbc8ce8afb7e58585e580bce5908ee9878de696b0e58f91e8b5b7227d', '2026-12-25 02:02:16.83253+00', '2026-12-25 02:03:16.83253+00', '2026-12-25 02:02:16.852589+00', '2026-12-25 02:02:16.83253+00', '2036-11-27 02:02:16.852589+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dispute_open', 'POST /v1/charges', '\xd50bbbea5cb791f17bbcf0dd8725573754d0aa1404a052c11387d1a55959b3e2', 1798164136860846, 201, '{"Location": "/v1/charges/ch_01a2aaef439a7673acbe3edace905897", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343339613736373361636265336564616365393035383937222c226f726465725f6964223a22646973707574655f6f70656e222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f363430346264316135383238663865373862663235353031222c226e756d626572223a2263685f3031613261616566343339613736373361636265336564616365393035383937222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31362e3836303834365a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3836303834365a227d', '2026-12-25 02:02:16.860846+00', '2026-12-25 02:03:16.860846+00', '2026-12-25 02:02:16.87278+00', '2026-12-25 02:02:16.860846+00', '2036-11-27 02:02:16.87278+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_8d44c18b605c886a86f5af17', 'POST /webhooks/stripe', '\x356690587900d9fdaea687bbf93dd12cf822e12d33d467663b5f74a75f7c6244', 1798164136870582, 200, '{"order_id": "dispute_open"}', '\x', '2026-12-25 02:02:16.870582+00', '2026-12-25 02:03:16.870582+00', '2026-12-25 02:02:16.877558+00', '2026-12-25 02:02:16.870582+00', '2036-11-27 02:02:16.877558+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_8f5de05f9fccef0aa67a8515', 'POST /webhooks/stripe', '\xd262c7f098acc257e1de84eb20a0165e014c69f64ae9fc1ccda0779dfa7b53c3', 1798164136895429, 200, '{"order_id": "dispute_open"}', '\x', '2026-12-25 02:02:16.895429+00', '2026-12-25 02:03:16.895429+00', '2026-12-25 02:02:16.904085+00', '2026-12-25 02:02:16.895429+00', '2036-11-27 02:02:16.904085+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dispute_won', 'POST /v1/charges', '\xa085956e7334c01de046ff102380cec4dcb366d90442df21284301ca4c0cfcc5', 1798164136938751, 201, '{"Location": "/v1/charges/ch_01a2aaef43e977fda6b4de67fd006528", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343365393737666461366234646536376664303036353238222c226f726465725f6964223a22646973707574655f776f6e222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f623264373765346463316232653139383564353765643563222c226e756d626572223a2263685f3031613261616566343365393737666461366234646536376664303036353238222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31362e3933383735315a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3933383735315a227d', '2026-12-25 02:02:16.938751+00', '2026-12-25 02:03:16.938751+00', '2026-12-25 02:02:16.942658+00', '2026-12-25 02:02:16.938751+00', '2036-11-27 02:02:16.942658+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_4122c4ddad1b9ea5e37a16ca', 'POST /webhooks/stripe', '\xbeabcf2dbdfea9cfb85baadedbb6f2efa3174fb7d6aaf4894cd58da57dca081c', 1798164136952626, 200, '{"order_id": "dispute_won"}', '\x', '2026-12-25 02:02:16.952626+00', '2026-12-25 02:03:16.952626+00', '2026-12-25 02:02:16.955453+00', '2026-12-25 02:02:16.952626+00', '2036-11-27 02:02:16.955453+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_051af1323ed9a53feee2fc86', 'POST /webhooks/stripe', '\x665809c2523704f5e56b678e338f2c00af1e519cd158cfe9c8887228668bda2e', 1798164136964546, 200, '{"order_id": "dispute_lost"}', '\x', '2026-12-25 02:02:16.964546+00', '2026-12-25 02:03:16.964546+00', '2026-12-25 02:02:16.96512+00', '2026-12-25 02:02:16.964546+00', '2036-11-27 02:02:16.96512+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_6be492dbc8157fbc5b55d69d', 'POST /webhooks/stripe', '\xacd073b158cf137b700bb2fe6ad0448a612d1a7b704025acb8f129967820904f', 1798164136971451, 200, '{"order_id": "dispute_lost"}', '\x', '2026-12-25 02:02:16.971451+00', '2026-12-25 02:03:16.971451+00', '2026-12-25 02:02:16.976725+00', '2026-12-25 02:02:16.971451+00', '2036-11-27 02:02:16.976725+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_160de9009b4655a51164653b', 'POST /webhooks/stripe', '\x58f794dca64f4e31562c7bd210d999f12cf18fb8fbf5800d4f0930c399d0486a', 1798164137025517, 200, '{"order_id": "dispute_lost"}', '\x', '2026-12-25 02:02:17.025517+00', '2026-12-25 02:03:17.025517+00', '2026-12-25 02:02:17.028675+00', '2026-12-25 02:02:17.025517+00', '2036-11-27 02:02:17.028675+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-warned', 'POST /v1/charges', '\xa447f5882d82d680b42bb6ab11a907f9af5df247b525d8225fc6b3be3ce958bd', 1798164137076758, 201, '{"Location": "/v1/charges/ch_01a2aaef447477418dd484646b2535e6", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343437343737343138646434383436343662323533356536222c226f726465725f6964223a227761726e6564222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f383365613131656566613836323761336364383665316533222c226e756d626572223a2263685f3031613261616566343437343737343138646434383436343662323533356536222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31372e3037363735385a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31372e3037363735385a227d', '2026-12-25 02:02:17.076758+00', '2026-12-25 02:03:17.076758+00', '2026-12-25 02:02:17.084321+00', '2026-12-25 02:02:17.076758+00', '2036-11-27 02:02:17.084321+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_3bfb50d083ec3c8ff4c7d1ca', 'POST /webhooks/stripe', '\xa2ba78eff4e16e8708dcca5cbd76d52b0f1074b6cdd9e0e2f59072846670465d', 1798164137084952, 200, '{"order_id": "warned"}', '\x', '2026-12-25 02:02:17.084952+00', '2026-12-25 02:03:17.084952+00', '2026-12-25 02:02:17.085389+00', '2026-12-25 02:02:17.084952+00', '2036-11-27 02:02:17.085389+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021700000000000018', 'POST /webhooks/wechat', '\x7c63a6c5b8c36cdf597ae456de13834d2608f3348c5bca20b054921269510d35', 1798164137136441, 200, '{"order_id": "differsmissing"}', '\x', '2026-12-25 02:02:17.136441+00', '2026-12-25 02:03:17.136441+00', '2026-12-25 02:02:17.137942+00', '2026-12-25 02:02:17.136441+00', '2036-11-27 02:02:17.137942+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsmissing', 'POST /v1/charges', '\x97061b323c8e5871514a34028f6876f8c963511409e1e06d8b9376204021d67c', 1798164137123055, 201, '{"Location": "/v1/charges/ch_01a2aaef44a27d0eb89368233558d3eb", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343461323764306562383933363832333335353864336562222c226f726465725f6964223a22646966666572736d697373696e67222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231373030303030303030303030303138222c226e756d626572223a22646966666572736d697373696e67222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31372e3132333035355a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31372e3132333035355a227d', '2026-12-25 02:02:17.123055+00', '2026-12-25 02:03:17.123055+00', '2026-12-25 02:02:17.143333+00', '2026-12-25 02:02:17.123055+00', '2036-11-27 02:02:17.160963+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:differsamount', 'POST /webhooks/alipay', '\x2594a4c48cb86df706b3c86dc0f41a80c84c4baef32d7f8041ef512cae4402ca', 1798164137155834, 200, '{"order_id": "differsamount"}', '\x', '2026-12-25 02:02:17.155834+00', '2026-12-25 02:03:17.155834+00', '2026-12-25 02:02:17.157234+00', '2026-12-25 02:02:17.155834+00', '2036-11-27 02:02:17.157234+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsamount', 'POST /v1/charges', '\xb8d1377a564e78577485bba7a114e9fe8d9a36cdef6765a4cd091cdd786b5842', 1798164137146481, 201, '{"Location": "/v1/charges/ch_01a2aaef44ba74a5a78dc9a0df7d81c6", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343462613734613561373864633961306466376438316336222c226f726465725f6964223a2264696666657273616d6f756e74222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231373030303030303030303030303139222c226e756d626572223a2264696666657273616d6f756e74222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31372e3134363438315a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31372e3134363438315a227d', '2026-12-25 02:02:17.146481+00', '2026-12-25 02:03:17.146481+00', '2026-12-25 02:02:17.163816+00', '2026-12-25 02:02:17.146481+00', '2036-11-27 02:02:17.180431+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_e12e6bd6f3f7a99f43083364', 'POST /webhooks/stripe', '\x2b4ec00b2c0f45bad49900ea857b67b122bd9835fc4a5a7864538e7516522b23', 1798164136889693, 200, '{"order_id": "dispute_open"}', '\x', '2026-12-25 02:02:16.889693+00', '2026-12-25 02:03:16.889693+00', '2026-12-25 02:02:16.900772+00', '2026-12-25 02:02:16.889693+00', '2036-11-27 02:02:16.900772+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_2fff222908c423e4992f7654', 'POST /webhooks/stripe', '\xca13245f164568ea88b3c46837014433568fd49eafaaaa761085ec152403edf8', 1798164136950790, 200, '{"order_id": "dispute_won"}', '\x', '2026-12-25 02:02:16.95079+00', '2026-12-25 02:03:16.95079+00', '2026-12-25 02:02:16.951513+00', '2026-12-25 02:02:16.95079+00', '2036-11-27 02:02:16.951513+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_a563a86130c2c9b29503d8bd', 'POST /webhooks/stripe', '\x2ba969c9c195e3492771ad920b3bc9edea7c733a9bf0e8ba7195490026a2321b', 1798164136956153, 200, '{"order_id": "dispute_won"}', '\x', '2026-12-25 02:02:16.956153+00', '2026-12-25 02:03:16.956153+00', '2026-12-25 02:02:16.95685+00', '2026-12-25 02:02:16.956153+00', '2036-11-27 02:02:16.95685+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dispute_lost', 'POST /v1/charges', '\x8771ad3e4eb27d6a2dceeeee10c0173863cd82ddea061f0ecc60cd322f36f2e2', 1798164136958950, 201, '{"Location": "/v1/charges/ch_01a2aaef43fe7b4db12f8b3297367340", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343366653762346462313266386233323937333637333430222c226f726465725f6964223a22646973707574655f6c6f7374222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f386639643863363030313832373135366238313836653834222c226e756d626572223a2263685f3031613261616566343366653762346462313266386233323937333637333430222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31362e39353839355a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e39353839355a227d', '2026-12-25 02:02:16.95895+00', '2026-12-25 02:03:16.95895+00', '2026-12-25 02:02:16.963455+00', '2026-12-25 02:02:16.95895+00', '2036-11-27 02:02:16.963455+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_79e23d8f2e0d458e815ca7e2', 'POST /webhooks/stripe', '\x9f7bf2160cb1482cdaf1fea08065455bf6c67b743fd17b7b344d90e530e2d435', 1798164136972508, 200, '{"order_id": "dispute_lost"}', '\x', '2026-12-25 02:02:16.972508+00', '2026-12-25 02:03:16.972508+00', '2026-12-25 02:02:16.977753+00', '2026-12-25 02:02:16.972508+00', '2036-11-27 02:02:16.977753+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_cf379479e0dd310de9bb2877', 'POST /webhooks/stripe', '\x4e609faa4ae4e366b3a214fd90ad14531f7b6050daf2bf59f5fbd448a3e2ba5b', 1798164137022417, 200, '{"order_id": "dispute_won"}', '\x', '2026-12-25 02:02:17.022417+00', '2026-12-25 02:03:17.022417+00', '2026-12-25 02:02:17.024997+00', '2026-12-25 02:02:17.022417+00', '2036-11-27 02:02:17.024997+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_a9000bc4c00daf8d1f4d946f', 'POST /webhooks/stripe', '\xe784221cbe6032113dad63d2f35eb78a353de4c1ccdcbaaea84d307d82dc1d0d', 1798164137097127, 200, '{"order_id": "warned"}', '\x', '2026-12-25 02:02:17.097127+00', '2026-12-25 02:03:17.097127+00', '2026-12-25 02:02:17.097881+00', '2026-12-25 02:02:17.097127+00', '2036-11-27 02:02:17.097881+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_2628c1304e86b5f875d2b2ef', 'POST /webhooks/stripe', '\xff0e111f0a72818bc4b2c3a4f529517b524b27bcb047dfc818f2018db9b574eb', 1798164137114513, 200, '{"order_id": "differsrefunded"}', '\x', '2026-12-25 02:02:17.114513+00', '2026-12-25 02:03:17.114513+00', '2026-12-25 02:02:17.117751+00', '2026-12-25 02:02:17.114513+00', '2036-11-27 02:02:17.117751+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsrefunded', 'POST /v1/charges', '\xed3fc3680482e32e217a744cda4776e5ae3ee4091d1562e86a482de3728f8191', 1798164137109355, 201, '{"Location": "/v1/charges/ch_01a2aaef4495735384f5767939313392", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343439353733353338346635373637393339333133333932222c226f726465725f6964223a2264696666657273726566756e646564222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f626461663739386261313866366666623063376262323366222c226e756d626572223a2263685f3031613261616566343439353733353338346635373637393339333133333932222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31372e3130393335355a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31372e3130393335355a227d', '2026-12-25 02:02:17.109355+00', '2026-12-25 02:03:17.109355+00', '2026-12-25 02:02:17.118083+00', '2026-12-25 02:02:17.109355+00', '2036-11-27 02:02:17.118083+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021700000000000020', 'POST /webhooks/wechat', '\x2ed3391b988405f1b7012db2484bda35cfe290f7331dea45d2742c12b6fcf3dd', 1798164137172565, 200, '{"order_id": "differsfee"}', '\x', '2026-12-25 02:02:17.172565+00', '2026-12-25 02:03:17.172565+00', '2026-12-25 02:02:17.173541+00', '2026-12-25 02:02:17.172565+00', '2036-11-27 02:02:17.173541+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsfee', 'POST /v1/charges', '\x9db3822e9daad7a372f7c2492392e9847357701e0a5ad371215cf45d498e9964', 1798164137165958, 201, '{"Location": "/v1/charges/ch_01a2aaef44cd7c9293984355cc09db8d", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343463643763393239333938343335356363303964623864222c226f726465725f6964223a2264696666657273666565222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231373030303030303030303030303230222c226e756d626572223a2264696666657273666565222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31372e3136353935385a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31372e3136353935385a227d', '2026-12-25 02:02:17.165958+00', '2026-12-25 02:03:17.165958+00', '2026-12-25 02:02:17.175057+00', '2026-12-25 02:02:17.165958+00', '2036-11-27 02:02:17.183283+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:differsrefundmissing', 'POST /webhooks/alipay', '\xabac1cd7cee0619bc778681ab24453e3da6fd439de5323f7570b4c19ffb0eab2', 1798164137192634, 200, '{"order_id": "differsrefundmissing"}', '\x', '2026-12-25 02:02:17.192634+00', '2026-12-25 02:03:17.192634+00', '2026-12-25 02:02:17.193543+00', '2026-12-25 02:02:17.192634+00', '2036-11-27 02:02:17.193543+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsrefundmissing', 'POST /v1/charges', '\xec9e25886996f56fa98fb863afb24ff5b366d1ac64af59e6b40923c30e04e25b', 1798164137180484, 201, '{"Location": "/v1/charges/ch_01a2aaef44dc74b69edcf4dbd2b639a5", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343464633734623639656463663464626432623633396135222c226f726465725f6964223a2264696666657273726566756e646d697373696e67222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231373030303030303030303030303231222c226e756d626572223a2264696666657273726566756e646d697373696e67222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31372e3138303438345a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31372e3138303438345a227d', '2026-12-25 02:02:17.180484+00', '2026-12-25 02:03:17.180484+00', '2026-12-25 02:02:17.198477+00', '2026-12-25 02:02:17.180484+00', '2036-11-27 02:02:17.215688+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:differsrefundmissing:refund:differsrefundmissing1', 'POST /webhooks/alipay', '\x631b007167417f2dcd50b8e21016b46b7457fc9a94c4bdcabe7056f3eb5490bc', 1798164137208659, 200, '{"order_id": "differsrefundmissing"}', '\x', '2026-12-25 02:02:17.208659+00', '2026-12-25 02:03:17.208659+00', '2026-12-25 02:02:17.210755+00', '2026-12-25 02:02:17.208659+00', '2036-11-27 02:02:17.210755+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-differsrefundmissing1', 'POST /v1/refunds', '\x7e32405db35ee97eec60ba132b58295acae893343ea12e92c333a99bab600c01', 1798164137202087, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a2264696666657273726566756e646d697373696e6731222c226f726465725f6964223a2264696666657273726566756e646d697373696e67222c226368617267655f6964223a2263685f3031613261616566343464633734623639656463663464626432623633396135222c2270726f7669646572223a22616c69706179222c22737461747573223a22737563636565646564222c22616d6f756e74223a3330302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231373030303030303030303030303231222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31372e3230323730355a227d', '2026-12-25 02:02:17.202087+00', '2026-12-25 02:03:17.202087+00', '2026-12-25 02:02:17.212047+00', '2026-12-25 02:02:17.202087+00', '2036-11-27 02:02:17.212047+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:2c2p:differsdisputed:2026122502021700000000000022', 'POST /webhooks/2c2p', '\x3c7dbd5c20608e2dd0236fe9bdf6e24c1f29f158d7a00a1789e1fa0d30e74ded', 1798164137214974, 200, '{"order_id": "differsdisputed"}', '\x', '2026-12-25 02:02:17.214974+00', '2026-12-25 02:03:17.214974+00', '2026-12-25 02:02:17.215534+00', '2026-12-25 02:02:17.214974+00', '2036-11-27 02:02:17.215534+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsdisputed', 'POST /v1/charges', '\x4d9389191b363f0a87a45ed0cc7ecf618a76862dc805c00378e35015febc08fe', 1798164137213570, 201, '{"Location": "/v1/charges/ch_01a2aaef44fd76d2960ae0b26fe73989", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343466643736643239363061653062323666653733393839222c226f726465725f6964223a22646966666572736469737075746564222c2270726f7669646572223a2232633270222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c2274726164655f6e6f223a2232303236313232353032303231373030303030303030303030303232222c226e756d626572223a22646966666572736469737075746564222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31372e32313335375a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31372e32313335375a227d', '2026-12-25 02:02:17.21357+00', '2026-12-25 02:03:17.21357+00', '2026-12-25 02:02:17.217009+00', '2026-12-25 02:02:17.21357+00', '2036-11-27 02:02:17.219801+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-waiting', 'POST /v1/orders', '\xd1b04917e673c6d537f9e7331520d8523a69cfccd1b46d856cb53994eba6344a', 1798164138418441, 201, '{"Location": "/v1/orders/waiting", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a2277616974696e67222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a22746561222c227175616e74697479223a317d5d7d', '2026-12-25 02:02:18.418441+00', '2026-12-25 02:03:18.418441+00', '2026-12-25 02:02:18.419187+00', '2026-12-25 02:02:18.418441+00', '2036-11-27 02:02:18.419187+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waiting', 'POST /v1/charges', '\x9bb6b135c70e6e5796b1d92be642124d97d6dc305c528f59dc9290054a86e4e6', 1798164138426228, 201, '{"Location": "/v1/charges/ch_01a2aaef49b97d04b75bfce9bd00cab9", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343962393764303462373562666365396264303063616239222c226f726465725f6964223a2277616974696e67222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a2277616974696e67222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f38356537613033313063306331653535227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31382e3435333131333732345a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3433313732395a227d', '2026-12-25 02:02:18.426228+00', '2026-12-25 02:03:18.426228+00', '2026-12-25 02:02:18.454161+00', '2026-12-25 02:02:18.426228+00', '2036-11-27 02:02:18.454161+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:0', 'POST /webhooks/wechat', '\x28e7b7b933312b4583ed64131cacb7b940d2271367dc7ae13343d224ade37d62', 1798164138458341, 200, '{"order_id": "paid-wechat"}', '\x', '2026-12-25 02:02:18.458341+00', '2026-12-25 02:03:18.458341+00', '2026-12-25 02:02:18.497627+00', '2026-12-25 02:02:18.458341+00', '2027-01-24 02:02:18.497627+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:1', 'POST /webhooks/wechat', '\x6217fff23d2eb9fe03cd3a864a2aaa20597c70d22bf6d84c3b14dc538d341b43', 1798164138499101, 200, '{"order_id": "waiting"}', '\x', '2026-12-25 02:02:18.499101+00', '2026-12-25 02:03:18.499101+00', '2026-12-25 02:02:18.502838+00', '2026-12-25 02:02:18.499101+00', '2027-01-24 02:02:18.502838+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2', 'POST /webhooks/wechat', '\x6482636063c2d295b9c0fefae4e023dce6a48a60eebf05072df9779ecfaa31dd', 1798164138503694, 200, '{"order_id": "waiting"}', '\x', '2026-12-25 02:02:18.503694+00', '2026-12-25 02:03:18.503694+00', '2026-12-25 02:02:18.505035+00', '2026-12-25 02:02:18.503694+00', '2027-01-24 02:02:18.505035+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:3', 'POST /webhooks/wechat', '\x28877833fc75e04aa2cf3dc6e6db1ef9610200a18ba04a5b3373bc4fbcdc7d58', 1798164138505531, 200, '{"order_id": "nowhere"}', '\x', '2026-12-25 02:02:18.505531+00', '2026-12-25 02:03:18.505531+00', '2026-12-25 02:02:18.506262+00', '2026-12-25 02:02:18.505531+00', '2027-01-24 02:02:18.506262+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:4', 'POST /webhooks/alipay', '\x5e7bbfa8fdf27fbd657456aae13c76bf1d57c53f86f63040e5721aed2c33ccec', 1798164138506656, 200, '{"order_id": "new"}', '\x', '2026-12-25 02:02:18.506656+00', '2026-12-25 02:03:18.506656+00', '2026-12-25 02:02:18.507418+00', '2026-12-25 02:02:18.506656+00', '2027-01-24 02:02:18.507418+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:5', 'POST /webhooks/wechat', '\xbb5b538364e23dccba3b173961be2ad1fa4e592afd91ec53901c7a964afe5e26', 1798164138507838, 200, '{"order_id": "sold-out"}', '\x', '2026-12-25 02:02:18.507838+00', '2026-12-25 02:03:18.507838+00', '2026-12-25 02:02:18.518723+00', '2026-12-25 02:02:18.507838+00', '2027-01-24 02:02:18.518723+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:6', 'POST /webhooks/wechat', '\x6815e1b0408f84991c08c35b2d7bb7d1af26311364f25f808a8c0341fd4b2c31', 1798164138519765, 200, '{"order_id": "stocked"}', '\x', '2026-12-25 02:02:18.519765+00', '2026-12-25 02:03:18.519765+00', '2026-12-25 02:02:18.52189+00', '2026-12-25 02:02:18.519765+00', '2027-01-24 02:02:18.52189+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:7', 'POST /webhooks/stripe', '\x4447ebd36f4dca68e1e2dcf2e7578a110e197fdbe0905a18d30664d8fbf2bffa', 1798164138522582, 200, '{"order_id": "returned"}', '\x', '2026-12-25 02:02:18.522582+00', '2026-12-25 02:03:18.522582+00', '2026-12-25 02:02:18.527043+00', '2026-12-25 02:02:18.522582+00', '2027-01-24 02:02:18.527043+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-latealipay', 'POST /v1/charges', '\x7f5fc8691c9a2fdd80fed0ff7c80ef36fd274c90e459454af63f5ee6febb2a6f', 1798164138529818, 201, '{"Location": "/v1/charges/ch_01a2aaef4a2177e39e1a0a6976106cc2", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346132313737653339653161306136393736313036636332222c226f726465725f6964223a226c617465616c69706179222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a226c617465616c69706179222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f32356462363137373030663531613936227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31382e3533303331383633355a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3532393831385a227d', '2026-12-25 02:02:18.529818+00', '2026-12-25 02:03:18.529818+00', '2026-12-25 02:02:18.536204+00', '2026-12-25 02:02:18.529818+00', '2036-11-27 02:02:18.536204+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:latealipay', 'POST /webhooks/alipay', '\x5ae90579b3fc640c463014afee44e0d0f6584b2ab472e796d5f29054a4ba81fe', 1798164138540914, 200, '{"order_id": "latealipay"}', '\x', '2026-12-25 02:02:18.540914+00', '2026-12-25 02:03:18.540914+00', '2026-12-25 02:02:18.541978+00', '2026-12-25 02:02:18.540914+00', '2036-11-27 02:02:18.541978+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-latealipay1', 'POST /v1/refunds', '\xb5e8054b41b5dc9fb72ce8671f530c00dff47ba7c2782d36a472534b9c708c53', 1798164138552896, 402, '{"Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d6423726566756e645f6465636c696e6564222c227469746c65223a225468652070726f766964657220726566757365642074686520726566756e6420666f7220676f6f64222c22737461747573223a3430322c22636f6465223a22726566756e645f6465636c696e6564222c2264657461696c223a2270726f76696465725f636f64652073617973207768792e20546865206d6f6e6579207374617973207769746820796f752e20546f2074727920616761696e2c207573652061206e6577206b65792e222c227265747279223a226e65775f6b6579222c226f726465725f6964223a226c617465616c69706179222c226368617267655f6964223a2263685f3031613261616566346132313737653339653161306136393736313036636332222c22726566756e645f6964223a226c617465616c6970617931222c2270726f76696465725f636f6465223a224143512e53454c4c45525f42414c414e43455f4e4f545f454e4f554748222c2270726f76696465725f6d657373616765223a22e59586e688b7e4bd99e9a29de4b88de8b6b3227d', '2026-12-25 02:02:18.552896+00', '2026-12-25 02:03:18.552896+00', '2026-12-25 02:02:18.57608+00', '2026-12-25 02:02:18.552896+00', '2036-11-27 02:02:18.57608+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:paidalipay', 'POST /webhooks/alipay', '\x39fc79274dc93f7b14b35684f074ef9eee1c3fb987b7b1fa7535e6bbf613097d', 1798164138597872, 200, '{"order_id": "paidalipay"}', '\x', '2026-12-25 02:02:18.597872+00', '2026-12-25 02:03:18.597872+00', '2026-12-25 02:02:18.599085+00', '2026-12-25 02:02:18.597872+00', '2036-11-27 02:02:18.599085+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paidalipay', 'POST /v1/charges', '\xe2be82b83c6bb98cd3484603bb4b0e80ed380384146f4478958ca91f1b8850a8', 1798164138582079, 201, '{"Location": "/v1/charges/ch_01a2aaef4a557bdaab3c3fe60f3a34b3", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346135353762646161623363336665363066336133346233222c226f726465725f6964223a2270616964616c69706179222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231383030303030303030303030303238222c226e756d626572223a2270616964616c69706179222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31382e3538323037395a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3538323037395a227d', '2026-12-25 02:02:18.582079+00', '2026-12-25 02:03:18.582079+00', '2026-12-25 02:02:18.604786+00', '2026-12-25 02:02:18.582079+00', '2036-11-27 02:02:18.625249+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:dyingalipay', 'POST /webhooks/alipay', '\x90430ab50ad3885201a46d693abad9419496f27035e300f4109cce22b1b4579e', 1798164138628897, 200, '{"order_id": "dyingalipay"}', '\x', '2026-12-25 02:02:18.628897+00', '2026-12-25 02:03:18.628897+00', '2026-12-25 02:02:18.629991+00', '2026-12-25 02:02:18.628897+00', '2036-11-27 02:02:18.629991+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dyingalipay', 'POST /v1/charges', '\x51cdbf5f2a7496630095fa7723f2b701442b0eafe1a928c4294143d1f6f5cb25', 1798164138609687, 201, '{"Location": "/v1/charges/ch_01a2aaef4a717802846c08290435dffc", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346137313738303238343663303832393034333564666663222c226f726465725f6964223a226479696e67616c69706179222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231383030303030303030303030303239222c226e756d626572223a226479696e67616c69706179222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31382e3630393638375a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3630393638375a227d', '2026-12-25 02:02:18.609687+00', '2026-12-25 02:03:18.609687+00', '2026-12-25 02:02:18.643574+00', '2026-12-25 02:02:18.609687+00', '2036-11-27 02:02:18.673449+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waitingalipay', 'POST /v1/charges', '\xc4eb3aff7df836277b9140fbe188a5a90f9b31b6c2c943d0273842916fad08c1', 1798164138648143, 201, '{"Location": "/v1/charges/ch_01a2aaef4a977b2c8a3c120e3d5abad5", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346139373762326338613363313230653364356162616435222c226f726465725f6964223a2277616974696e67616c69706179222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a2277616974696e67616c69706179222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f39326664336562643231386338653732227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31382e3634393231373234385a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3634383134335a227d', '2026-12-25 02:02:18.648143+00', '2026-12-25 02:03:18.648143+00', '2026-12-25 02:02:18.657716+00', '2026-12-25 02:02:18.648143+00', '2036-11-27 02:02:18.657716+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-latewechat', 'POST /v1/charges', '\x26a082514270f5d728a6dce17bbd8f9266124823727bc6a3b504a17de6e2392a', 1798164138661288, 201, '{"Location": "/v1/charges/ch_01a2aaef4aa570cea2fc966ab0173f0c", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346161353730636561326663393636616230313733663063222c226f726465725f6964223a226c617465776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a226c617465776563686174222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f65353238633461636330373430373738227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31382e3637333232373039395a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3636313238385a227d', '2026-12-25 02:02:18.661288+00', '2026-12-25 02:03:18.661288+00', '2026-12-25 02:02:18.673475+00', '2026-12-25 02:02:18.661288+00', '2036-11-27 02:02:18.673475+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021800000000000031', 'POST /webhooks/wechat', '\x69c6728075d97cde2fad9fe54e403abf88646320c46ceb10f15e70bdbe91be35', 1798164138674346, 200, '{"order_id": "latewechat"}', '\x', '2026-12-25 02:02:18.674346+00', '2026-12-25 02:03:18.674346+00', '2026-12-25 02:02:18.675051+00', '2026-12-25 02:02:18.674346+00', '2036-11-27 02:02:18.675051+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paidwechat', 'POST /v1/charges', '\xb16ac74297ca4a1e8736840f16345953995bb903f7e2017718b474a1f41eddfc', 1798164138708036, 201, '{"Location": "/v1/charges/ch_01a2aaef4ad37abfb1ea76faa0754499", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346164333761626662316561373666616130373534343939222c226f726465725f6964223a2270616964776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a2270616964776563686174222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f30653237313734333730316666623864227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31382e37323437333938335a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3730383033365a227d', '2026-12-25 02:02:18.708036+00', '2026-12-25 02:03:18.708036+00', '2026-12-25 02:02:18.725194+00', '2026-12-25 02:02:18.708036+00', '2036-11-27 02:02:18.725194+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021800000000000032', 'POST /webhooks/wechat', '\x201759236d35aca6618ac39936e46b277927ef7065c2d52f02581259a46a0de6', 1798164138731367, 200, '{"order_id": "paidwechat"}', '\x', '2026-12-25 02:02:18.731367+00', '2026-12-25 02:03:18.731367+00', '2026-12-25 02:02:18.732502+00', '2026-12-25 02:02:18.731367+00', '2036-11-27 02:02:18.732502+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021800000000000033', 'POST /webhooks/wechat', '\x8649105504755b55ca90ce146db016b9eb7b83cd471b9f7c7f4c0711a3c987ab', 1798164138846161, 200, '{"order_id": "dyingwechat"}', '\x', '2026-12-25 02:02:18.846161+00', '2026-12-25 02:03:18.846161+00', '2026-12-25 02:02:18.8475+00', '2026-12-25 02:02:18.846161+00', '2036-11-27 02:02:18.8475+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dyingwechat', 'POST /v1/charges', '\xdfb4940fd737487e206c908179596d7229b09faf6e5cd786cecdbc59a39ba355', 1798164138829891, 201, '{"Location": "/v1/charges/ch_01a2aaef4b4d762d8dbfe0697dd43784", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346234643736326438646266653036393764643433373834222c226f726465725f6964223a226479696e67776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231383030303030303030303030303333222c226e756d626572223a226479696e67776563686174222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31382e3832393839315a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3832393839315a227d', '2026-12-25 02:02:18.829891+00', '2026-12-25 02:03:18.829891+00', '2026-12-25 02:02:18.850107+00', '2026-12-25 02:02:18.829891+00', '2036-11-27 02:02:18.86799+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waitingstripe', 'POST /v1/charges', '\x08ed96bcd80f27835dafe5b4ceab4008eb0c1522a5bd5321eb58fbe1758ed218', 1798164138889388, 201, '{"Location": "/v1/charges/ch_01a2aaef4b897442b39eb7f12e5ee894", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346238393734343262333965623766313265356565383934222c226f726465725f6964223a2277616974696e67737472697065222c2270726f7669646572223a22737472697065222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f633333633136613161336463343336333266623965303965222c226e756d626572223a2263685f3031613261616566346238393734343262333965623766313265356565383934222c226e6578745f616374696f6e223a7b22636c69656e745f736563726574223a2270695f6333336331366131613364633433363332666239653039655f7365637265745f356435653266323861336131326138356665356264373538227d2c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31382e3838393338385a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3838393338385a227d', '2026-12-25 02:02:18.889388+00', '2026-12-25 02:03:18.889388+00', '2026-12-25 02:02:18.896118+00', '2026-12-25 02:02:18.889388+00', '2036-11-27 02:02:18.896118+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:2c2p:late2c2p:2026122502021800000000000039', 'POST /webhooks/2c2p', '\x1821d38e83a3e53c5593399d89d9a7390fbbd66d0545fadef348ebc78677a8c4', 1798164138899761, 200, '{"order_id": "late2c2p"}', '\x', '2026-12-25 02:02:18.899761+00', '2026-12-25 02:03:18.899761+00', '2026-12-25 02:02:18.900542+00', '2026-12-25 02:02:18.899761+00', '2036-11-27 02:02:18.900542+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-late2c2p', 'POST /v1/charges', '\x0bb6e89d3c35fa08babf8f8d31eedb203caf3dd930fed4f87386455fb18a018e', 1798164138898333, 201, '{"Location": "/v1/charges/ch_01a2aaef4b9272f98557bdd8bb852b5d", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346239323732663938353537626464386262383532623564222c226f726465725f6964223a226c61746532633270222c2270726f7669646572223a2232633270222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c2274726164655f6e6f223a2232303236313232353032303231383030303030303030303030303339222c226e756d626572223a226c61746532633270222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31382e3839383333335a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3839383333335a227d', '2026-12-25 02:02:18.898333+00', '2026-12-25 02:03:18.898333+00', '2026-12-25 02:02:18.905098+00', '2026-12-25 02:02:18.898333+00', '2036-11-27 02:02:18.911093+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paid2c2p', 'POST /v1/charges', '\x96b7a280f07b7bddc37b1978a8db8c4444fcb1503e6a19666c04ae5436a32825', 1798164138942239, 201, '{"Location": "/v1/charges/ch_01a2aaef4bbe70fe920df70ba97d1d5a", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346262653730666539323064663730626139376431643561222c226f726465725f6964223a227061696432633270222c2270726f7669646572223a2232633270222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c226e756d626572223a227061696432633270222c226e6578745f616374696f6e223a7b227061796d656e745f746f6b656e223a225a6a4e694f5441775a54566a5a5459324f5456684e4746694e7a6c6b596a526c59544a694f444979596a566c59546b784f474a694f5445304d6a6333596a5134595759324e32557a4e4445784d6d5a6c4d444e6d4d513d3d222c227061796d656e745f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f64303064653139626561316339346637227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430323a33323a31382e3934343036343133385a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3934323233395a227d', '2026-12-25 02:02:18.942239+00', '2026-12-25 02:03:18.942239+00', '2026-12-25 02:02:18.944403+00', '2026-12-25 02:02:18.942239+00', '2036-11-27 02:02:18.944403+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:2c2p:paid2c2p:2026122502021800000000000040', 'POST /webhooks/2c2p', '\x55dd62dfeebe291f1bd02214f75c9bcc61ba58e1d5a272a9d1426cadcf166d07', 1798164138943734, 200, '{"order_id": "paid2c2p"}', '\x', '2026-12-25 02:02:18.943734+00', '2026-12-25 02:03:18.943734+00', '2026-12-25 02:02:18.945852+00', '2026-12-25 02:02:18.943734+00', '2036-11-27 02:02:18.945852+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:2c2p:dying2c2p:2026122502021800000000000041', 'POST /webhooks/2c2p', '\x0c2dace3fe17627da15be4b73e0be739c6e8ed8ebdace29773924a479b0b3a77', 1798164138951564, 200, '{"order_id": "dying2c2p"}', '\x', '2026-12-25 02:02:18.951564+00', '2026-12-25 02:03:18.951564+00', '2026-12-25 02:02:18.953086+00', '2026-12-25 02:02:18.951564+00', '2036-11-27 02:02:18.953086+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waiting2c2p', 'POST /v1/charges', '\xd81c59d91c670f476f0ec26d42df7cc855d668b195051bc6542015379ab02c8f', 1798164138956374, 201, '{"Location": "/v1/charges/ch_01a2aaef4bcb7d9ba1892ce580fa70f3", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346263623764396261313839326365353830666137306633222c226f726465725f6964223a2277616974696e6732633270222c2270726f7669646572223a2232633270222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c226e756d626572223a2277616974696e6732633270222c226e6578745f616374696f6e223a7b227061796d656e745f746f6b656e223a22595456685a4745794d6d4d304e4745774d5745354f5468685a6d55794f544e6d59544d334d6d4579593256694d3251304e7a4a6d4d474a6a5a545a6c4f44466b596a5a6a4e7a426b597a4977596a6b334e6a426a4d413d3d222c227061796d656e745f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f62343666373630316533626538363638227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430323a33323a31382e3935373638373237385a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3935363337345a227d', '2026-12-25 02:02:18.956374+00', '2026-12-25 02:03:18.956374+00', '2026-12-25 02:02:18.957944+00', '2026-12-25 02:02:18.956374+00', '2036-11-27 02:02:18.957944+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021800000000000043', 'POST /webhooks/wechat', '\xa6d0e08e179acb046c4a6b7b97b011678a05165a575791c069375642bbd2a83c', 1798164138964467, 200, '{"order_id": "refunding"}', '\x', '2026-12-25 02:02:18.964467+00', '2026-12-25 02:03:18.964467+00', '2026-12-25 02:02:18.965137+00', '2026-12-25 02:02:18.964467+00', '2036-11-27 02:02:18.965137+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-refunding', 'POST /v1/charges', '\x77a5ec50e33257e03f2af0fb8a6d192a2853f4fbc08096fbb4905dd5ffe86a79', 1798164138958782, 201, '{"Location": "/v1/charges/ch_01a2aaef4bce7a71a8651e683fe1599e", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346263653761373161383635316536383366653135393965222c226f726465725f6964223a22726566756e64696e67222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231383030303030303030303030303433222c226e756d626572223a22726566756e64696e67222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31382e3935383738325a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3935383738325a227d', '2026-12-25 02:02:18.958782+00', '2026-12-25 02:03:18.958782+00', '2026-12-25 02:02:18.967234+00', '2026-12-25 02:02:18.958782+00', '2036-11-27 02:02:18.974991+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waitingwechat', 'POST /v1/charges', '\x7ab455dd4c2abbf2b8fe9a684e59285bbca17127ec55ae296365b3d2afe7f327', 1798164138853507, 201, '{"Location": "/v1/charges/ch_01a2aaef4b6575bfbfe805e32971ed88", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346236353735626662666538303565333239373165643838222c226f726465725f6964223a2277616974696e67776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a2277616974696e67776563686174222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f36303364343535316136306635386433227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31382e3836323438393131375a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3835333530375a227d', '2026-12-25 02:02:18.853507+00', '2026-12-25 02:03:18.853507+00', '2026-12-25 02:02:18.862801+00', '2026-12-25 02:02:18.853507+00', '2036-11-27 02:02:18.862801+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-latestripe', 'POST /v1/charges', '\x331c68685aae247a4baf241fe3e1a620ba655835b60759f0ddf660b032716d53', 1798164138864547, 201, '{"Location": "/v1/charges/ch_01a2aaef4b7075d7915d5134a85d0a2b", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346237303735643739313564353133346138356430613262222c226f726465725f6964223a226c617465737472697065222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f616532616261343062303265326161373839393438393564222c226e756d626572223a2263685f3031613261616566346237303735643739313564353133346138356430613262222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31382e3836343534375a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3836343534375a227d', '2026-12-25 02:02:18.864547+00', '2026-12-25 02:03:18.864547+00', '2026-12-25 02:02:18.866833+00', '2026-12-25 02:02:18.864547+00', '2036-11-27 02:02:18.866833+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_78736e401ad73c81e6369f92', 'POST /webhooks/stripe', '\x5349a6302fab50c173ae829c9560362fb146e43970d5135c5e6f6037deaa8d08', 1798164138867897, 200, '{"order_id": "latestripe"}', '\x', '2026-12-25 02:02:18.867897+00', '2026-12-25 02:03:18.867897+00', '2026-12-25 02:02:18.868397+00', '2026-12-25 02:02:18.867897+00', '2036-11-27 02:02:18.868397+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paidstripe', 'POST /v1/charges', '\x82589583bef1181ea1cf4dc8d280bad9c0517b80f59ff3a213b4af6497f0e1c4', 1798164138877429, 201, '{"Location": "/v1/charges/ch_01a2aaef4b7d7434a0c9414bfc25a01e", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346237643734333461306339343134626663323561303165222c226f726465725f6964223a2270616964737472697065222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f383164303761316566623935626666356537346336333433222c226e756d626572223a2263685f3031613261616566346237643734333461306339343134626663323561303165222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31382e3837373432395a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3837373432395a227d', '2026-12-25 02:02:18.877429+00', '2026-12-25 02:03:18.877429+00', '2026-12-25 02:02:18.88044+00', '2026-12-25 02:02:18.877429+00', '2036-11-27 02:02:18.88044+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_3b7e4e4789c6293bcf59604c', 'POST /webhooks/stripe', '\x67fa6b5b0340b5b32b3b8754de4da4e9b52a0dd36bb04ff115fd906cf5231b8f', 1798164138879680, 200, '{"order_id": "paidstripe"}', '\x', '2026-12-25 02:02:18.87968+00', '2026-12-25 02:03:18.87968+00', '2026-12-25 02:02:18.881216+00', '2026-12-25 02:02:18.87968+00', '2036-11-27 02:02:18.881216+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_d2c36e470b8b266632ade5d3', 'POST /webhooks/stripe', '\x6803dbf5c32bc5ec8879a2d7fdc7c2f82b89da470b84b4d86a8071fc1f7a90c4', 1798164138885730, 200, '{"order_id": "dyingstripe"}', '\x', '2026-12-25 02:02:18.88573+00', '2026-12-25 02:03:18.88573+00', '2026-12-25 02:02:18.886847+00', '2026-12-25 02:02:18.88573+00', '2036-11-27 02:02:18.886847+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dyingstripe', 'POST /v1/charges', '\x68bd2dfc431b638833af3b5a0f95a6599e1e4e08f488b04d3ef301a0f2505de9', 1798164138883444, 201, '{"Location": "/v1/charges/ch_01a2aaef4b8374ee986719d48863414b", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346238333734656539383637313964343838363334313462222c226f726465725f6964223a226479696e67737472697065222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f333964613033346630353230383331663331396262626166222c226e756d626572223a2263685f3031613261616566346238333734656539383637313964343838363334313462222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31382e3838333434345a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3838333434345a227d', '2026-12-25 02:02:18.883444+00', '2026-12-25 02:03:18.883444+00', '2026-12-25 02:02:18.88737+00', '2026-12-25 02:02:18.883444+00', '2036-11-27 02:02:18.88737+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dying2c2p', 'POST /v1/charges', '\x4c234b6a9bf2742e28275713904d13eb5a8c644d67eaaf5101eacbd1637175d7', 1798164138948097, 201, '{"Location": "/v1/charges/ch_01a2aaef4bc37d2289021121a78e6c1d", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566346263333764323238393032313132316137386536633164222c226f726465725f6964223a226479696e6732633270222c2270726f7669646572223a2232633270222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c226e756d626572223a226479696e6732633270222c226e6578745f616374696f6e223a7b227061796d656e745f746f6b656e223a224f575a6a4e5445784e4759345a6d5a6b4e6a646c59574d7a595441795a44517759546b304f44517a4e7a4d774e6d49354e5751305a4755784e474d344d5755774d444e694d54566b5954526d5a5445314e575a6d59673d3d222c227061796d656e745f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f32313230363262636466656637643730227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430323a33323a31382e3935303738343337375a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3934383039375a227d', '2026-12-25 02:02:18.948097+00', '2026-12-25 02:03:18.948097+00', '2026-12-25 02:02:18.951209+00', '2026-12-25 02:02:18.948097+00', '2036-11-27 02:02:18.951209+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-unclearstripe', 'POST /v1/charges', '\xa71c5dba88e1aa752448e97262d2ec3b336f9a55b842e3774b4f8e7ec1f01934', 1798164139067329, NULL, NULL, NULL, '2026-12-25 02:02:19.067329+00', '2026-12-25 02:02:19.072991+00', NULL, '2026-12-25 02:02:19.067329+00', '2036-11-27 02:02:19.067329+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-pending-1', 'POST /v1/refunds', '\xedb0a3678738646ebdda26670ee8d71c381e5746ef82bf618d6a5e210e470dfc', 1798164138969341, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a2270656e64696e672d31222c226f726465725f6964223a22726566756e64696e67222c226368617267655f6964223a2263685f3031613261616566346263653761373161383635316536383366653135393965222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a3330302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353032303231383030303030303030303030303434222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31382e3936393536325a227d', '2026-12-25 02:02:18.969341+00', '2026-12-25 02:03:18.969341+00', '2026-12-25 02:02:18.97614+00', '2026-12-25 02:02:18.969341+00', '2036-11-27 02:02:18.97614+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-paidalipay1', 'POST /v1/refunds', '\x38fd679ba114364a4d1e0da7438882b12551898b6e9bcbaa83c539b5e97953f9', 1798164138980835, NULL, NULL, NULL, '2026-12-25 02:02:18.980835+00', '2026-12-25 02:02:18.995507+00', NULL, '2026-12-25 02:02:18.980835+00', '2036-11-27 02:02:18.980835+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-unclearalipay', 'POST /v1/charges', '\xb8f8f5f63b46065359e6038f5bddc3c177b7f39e10280fd9f43211c0d64c46eb', 1798164138996625, NULL, NULL, NULL, '2026-12-25 02:02:18.996625+00', '2026-12-25 02:02:19.016317+00', NULL, '2026-12-25 02:02:18.996625+00', '2036-11-27 02:02:18.996625+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-paidwechat1', 'POST /v1/refunds', '\x905745df0075e51721bfdab1bb44408e97da61bf285aa2ca3f51c0d810db04f2', 1798164139020393, NULL, NULL, NULL, '2026-12-25 02:02:19.020393+00', '2026-12-25 02:02:19.034063+00', NULL, '2026-12-25 02:02:19.020393+00', '2036-11-27 02:02:19.020393+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-unclearwechat', 'POST /v1/charges', '\xe4881dfb8e7cbf1af791203e30c38a7844d7b207b31ff62945cb0c05068de87f', 1798164139035133, NULL, NULL, NULL, '2026-12-25 02:02:19.035133+00', '2026-12-25 02:02:19.05183+00', NULL, '2026-12-25 02:02:19.035133+00', '2036-11-27 02:02:19.035133+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-paidstripe1', 'POST /v1/refunds', '\x6162d4eabe5106c559817ad391ff23a61760ed06b55c83df5a4c3e868c7a2e6a', 1798164139057869, NULL, NULL, NULL, '2026-12-25 02:02:19.057869+00', '2026-12-25 02:02:19.066114+00', NULL, '2026-12-25 02:02:19.057869+00', '2036-11-27 02:02:19.057869+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-paid2c2p1', 'POST /v1/refunds', '\x87ea4913da17006025cdbb56d269fdd722734b3581d39764d746e3976360a27b', 1798164139077599, NULL, NULL, NULL, '2026-12-25 02:02:19.077599+00', '2026-12-25 02:02:19.098973+00', NULL, '2026-12-25 02:02:19.077599+00', '2036-11-27 02:02:19.077599+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-unclear2c2p', 'POST /v1/charges', '\xf0edda44c2a88381d52a76fb1697cabc365e562b37834b929ccf0ae3dbe8f476', 1798164139100325, NULL, NULL, NULL, '2026-12-25 02:02:19.100325+00', '2026-12-25 02:02:19.104096+00', NULL, '2026-12-25 02:02:19.100325+00', '2036-11-27 02:02:19.100325+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-in-doubt', 'POST /v1/charges', '\xa6c449679aef02f8848a95dd8ce93d81b9ff823bab8ff954154fa6a2a1bfdd37', 1798164139115712, NULL, NULL, NULL, '2026-12-25 02:02:19.115712+00', '2026-12-25 02:02:19.132334+00', NULL, '2026-12-25 02:02:19.115712+00', '2036-11-27 02:02:19.115712+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-runningalipay', 'POST /v1/charges', '\x9cb461d72c041fe3b472cdc79f397c65afa895d0301ca19d8ac29cdb6255f262', 1798164139161376, NULL, NULL, NULL, '2026-12-25 02:02:19.161376+00', '2026-12-25 02:03:19.161376+00', NULL, '2026-12-25 02:02:19.161376+00', '2036-11-27 02:02:19.161376+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-dying2c2p1', 'POST /v1/refunds', '\xecf9d7c805fd07715aefe7aec9bb8a800094b087f555e8dcfd2031d47b431361', 1798164139164774, NULL, NULL, NULL, '2026-12-25 02:02:19.164774+00', '2026-12-25 02:03:19.164774+00', NULL, '2026-12-25 02:02:19.164774+00', '2036-11-27 02:02:19.164774+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-running', 'POST /v1/charges', '\x072fc49c78b2fc863eb128b82c5a4fe2f9d3b0d5bc9b67ed205153749490c5a0', 1798164139185752, NULL, NULL, NULL, '2026-12-25 02:02:19.185752+00', '2026-12-25 02:03:19.185752+00', NULL, '2026-12-25 02:02:19.185752+00', '2036-11-27 02:02:19.185752+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-dyingstripe1', 'POST /v1/refunds', '\x8529cd775b7299ad96264b8438b28c3e9895cc846ca46ff3139d1fac0895315c', 1798164139186895, NULL, NULL, NULL, '2026-12-25 02:02:19.186895+00', '2026-12-25 02:03:19.186895+00', NULL, '2026-12-25 02:02:19.186895+00', '2036-11-27 02:02:19.186895+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-running2c2p', 'POST /v1/charges', '\x8814ba51d2efbc1e57561610a99e51cda0f509c368ff1bdbb2fd198085d30e4c', 1798164139188546, NULL, NULL, NULL, '2026-12-25 02:02:19.188546+00', '2026-12-25 02:03:19.188546+00', NULL, '2026-12-25 02:02:19.188546+00', '2036-11-27 02:02:19.188546+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-dyingalipay1', 'POST /v1/refunds', '\x383112bc1bf75fb6f6e16d5ea31c110119bc1e9a28b55887b492ec3096ac8da0', 1798164139166547, NULL, NULL, NULL, '2026-12-25 02:02:19.166547+00', '2026-12-25 02:03:19.166547+00', NULL, '2026-12-25 02:02:19.166547+00', '2036-11-27 02:02:19.166547+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-stocked', 'POST /v1/orders', '\x5b48ad32b56e82dead5457c36aa5e6a7cba9edf821c3a17316c5b9f636a92b25', 1798164136188385, 201, '{"Location": "/v1/orders/stocked", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a2273746f636b6564222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a2272617265222c227175616e74697479223a317d5d7d', '2026-12-25 02:02:16.188385+00', '2026-12-25 02:03:16.188385+00', '2026-12-25 02:02:16.192176+00', '2026-12-25 02:02:16.188385+00', '2036-11-27 02:02:16.192176+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-stocked', 'POST /v1/charges', '\x1373bb5c28fcf3e99bc265cce14a3a7cc3b6ea807f8e07a0939c16f591026c57', 1798164136197275, 201, '{"Location": "/v1/charges/ch_01a2aaef4105706ba326f32a5c3ce588", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343130353730366261333236663332613563336365353838222c226f726465725f6964223a2273746f636b6564222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a2273746f636b6564222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a32393437382f7061792f30393066353731323666633665306437227d2c2270617961626c655f756e74696c223a22323032362d31322d32355430343a30323a31362e3233323834393639355a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3231313533375a227d', '2026-12-25 02:02:16.197275+00', '2026-12-25 02:03:16.197275+00', '2026-12-25 02:02:16.233228+00', '2026-12-25 02:02:16.197275+00', '2036-11-27 02:02:16.233228+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122502021600000000000005:refund:2026122502021600000000000006', 'POST /webhooks/wechat', '\x94ba27bf1e649463199fd7365941e3a09af6e10d8427d4d1276116917d43b99e', 1798164136534447, 200, '{"order_id": "parted"}', '\x', '2026-12-25 02:02:16.534447+00', '2026-12-25 02:03:16.534447+00', '2026-12-25 02:02:16.559536+00', '2026-12-25 02:02:16.534447+00', '2036-11-27 02:02:16.559536+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-repaid', 'POST /v1/charges', '\x669d9af90f87b4724aac6946f3e30feb04faa5b16fbc795a392b1204ee5568e1', 1798164136637271, 201, '{"Location": "/v1/charges/ch_01a2aaef42bd70ababb5922c8a56b10a", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261616566343262643730616261626235393232633861353662313061222c226f726465725f6964223a22726570616964222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f656338366461343937383035363837626264656539656164222c226e756d626572223a2263685f3031613261616566343262643730616261626235393232633861353662313061222c2270617961626c655f756e74696c223a22323033362d31312d32375430323a30323a31362e3633373237315a222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3633373237315a227d', '2026-12-25 02:02:16.637271+00', '2026-12-25 02:03:16.637271+00', '2026-12-25 02:02:16.690508+00', '2026-12-25 02:02:16.637271+00', '2036-11-27 02:02:16.690508+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-repaid-1', 'POST /v1/refunds', '\xa3197ffa2f16483b32a7bd2f5744edb1f86e329a3e333e4b54d759b7ee2b3bfc', 1798164136696969, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a227265706169642d31222c226f726465725f6964223a22726570616964222c226368617267655f6964223a2263685f3031613261616566343262643730616261626235393232633861353662313061222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2272655f626631323133643135343831363331356365613033373536222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3730313038335a227d', '2026-12-25 02:02:16.696969+00', '2026-12-25 02:03:16.696969+00', '2026-12-25 02:02:16.704829+00', '2026-12-25 02:02:16.696969+00', '2036-11-27 02:02:16.704829+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_e7742db26b0d2ea048eb3eda', 'POST /webhooks/stripe', '\x9bfd6c77f204d42f3006b357ce96c3d3446de0d70f7dbbfd506ae742a6d29e24', 1798164136725413, 200, '{"order_id": "returned"}', '\x', '2026-12-25 02:02:16.725413+00', '2026-12-25 02:03:16.725413+00', '2026-12-25 02:02:16.73168+00', '2026-12-25 02:02:16.725413+00', '2036-11-27 02:02:16.73168+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-returned-1', 'POST /v1/refunds', '\x69574c6f91885a8fce54109140c5dadbc5a6e151f60ae38fe426b8e9d92da6cd', 1798164136739760, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a2272657475726e65642d31222c226f726465725f6964223a2272657475726e6564222c226368617267655f6964223a2263685f3031613261616566343330373736376161343665626139303463333836303062222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2272655f663938653065343861636137653163346433613565626337222c22637265617465645f6174223a22323032362d31322d32355430323a30323a31362e3734303735355a227d', '2026-12-25 02:02:16.73976+00', '2026-12-25 02:03:16.73976+00', '2026-12-25 02:02:16.754075+00', '2026-12-25 02:02:16.73976+00', '2036-11-27 02:02:16.754075+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_996672c4d23e2527372e45ed', 'POST /webhooks/stripe', '\x6bd150fe04f12ed66359404e31c2a9549c23800b038604a895bd5f46a6146060', 1798164136764700, 200, '{"order_id": "returned"}', '\x', '2026-12-25 02:02:16.7647+00', '2026-12-25 02:03:16.7647+00', '2026-12-25 02:02:16.772617+00', '2026-12-25 02:02:16.7647+00', '2036-11-27 02:02:16.772617+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-declined', 'POST /v1/charges', '\x59c9bc32cc3d29cfc6c811ab89bbc0869ef72b376cd27d07be3fc35842d30736', 1798164136775649, 402, '{"Location": "/v1/charges/ch_01a2aaef4346707a9f1734d2ccaa444b", "Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d64236368617267655f6465636c696e6564222c227469746c65223a225468652070726f76696465722072656675736564207468652063686172676520666f7220676f6f64222c22737461747573223a3430322c22636f6465223a226368617267655f6465636c696e6564222c2264657461696c223a2254686520627579657220646964206e6f74207061793b2070726f76696465725f636f64652073617973207768792e20466f7220616e6f7468657220617474656d70742c2073756368206173207769746820616e6f7468657220636172642c207573652061206e6577206b65792e222c227265747279223a226e65775f6b6579222c226f726465725f6964223a226465636c696e6564222c226368617267655f6964223a2263685f3031613261616566343334363730376139663137333464326363616134343462222c2270726f76696465725f636f6465223a22696e73756666696369656e745f66756e6473222c2270726f76696465725f6d657373616765223a22596f7572206361726420776173206465636c696e65642e227d', '2026-12-25 02:02:16.775649+00', '2026-12-25 02:03:16.775649+00', '2026-12-25 02:02:16.785271+00', '2026-12-25 02:02:16.775649+00', '2036-11-27 02:02:16.785271+00');


--
-- Data for Name: operator_log; Type: TABLE DATA; Schema: guard; Owner: -
--

INSERT INTO guard.operator_log VALUES ('shop', 'charge-given-up', 1798164139133386, 'release', 'ann', 'the buyer gave up', false, '2026-12-25 02:02:19.32927+00');


--
-- Data for Name: api_keys; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.api_keys VALUES ('\x3f11c226bf184bff1e363eea46fba909cee991b8a2fba35a32df22d6b338fe08', 'shop', 'old', '2026-12-25 02:02:11.987314+00', '2026-12-25 02:02:11.98757+00', NULL, 'refund');
INSERT INTO payments.api_keys VALUES ('\x983b3fbd470bae97b9c53e69fe5cd88f46617469b6bb03b1b8a90cd0ccf4ff2b', 'other', '', '2026-12-25 02:02:12.058164+00', NULL, NULL, 'read');
INSERT INTO payments.api_keys VALUES ('\xfafa61bc41c20b2e82a00d05c786ae8d0b896db0f5a0cece7e19265b7b1ad3fc', 'shop', 'in use', '2026-12-25 02:02:11.986162+00', NULL, '2026-12-25 02:00:00+00', 'refund');


--
-- Data for Name: cases; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (1, 'dispute', 'dispute_open', 'ch_01a2aaef439a7673acbe3edace905897', 'du_886cbc8c398ff1a713b63899', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_6404bd1a5828f8e78bf25501", "dispute_id": "du_886cbc8c398ff1a713b63899", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:16.892213+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (2, 'dispute', 'dispute_won', 'ch_01a2aaef43e977fda6b4de67fd006528', 'du_65a8975d71910d6e27a8deb0', '{"ended": "dispute_won", "amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_b2d77e4dc1b2e1985d57ed5c", "dispute_id": "du_65a8975d71910d6e27a8deb0", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:16.954368+00', '2026-12-25 02:02:17.022878+00', NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (3, 'dispute', 'dispute_lost', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'du_151c120917725a848d5aab70', '{"ended": "dispute_lost", "amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_8f9d8c6001827156b8186e84", "dispute_id": "du_151c120917725a848d5aab70", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:16.976439+00', '2026-12-25 02:02:17.025983+00', NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (4, 'fraud_warning', 'warned', 'ch_01a2aaef447477418dd484646b2535e6', 'issfr_1af9c16d1b6bb791fe0e559b', '{"amount": 1000, "reason": "unauthorized_use_of_card", "provider": "stripe", "trade_no": "pi_83ea11eefa8627a3cd86e1e3", "dispute_id": "issfr_1af9c16d1b6bb791fe0e559b"}', '2026-12-25 02:02:17.097666+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (5, 'other_amount', 'differsamount', 'ch_01a2aaef44ba74a5a78dc9a0df7d81c6', 'f73e19ab-e253-5114-ee19-c0f979675007', '{"day": "2026-12-25", "known": 1000, "amount": 1100, "number": "differsamount", "currency": "CNY", "provider": "alipay", "trade_no": "2026122502021700000000000019"}', '2026-12-25 02:02:17.390583+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (6, 'paid_twice', 'stocked', NULL, 'd2ae50dc-1757-fd02-0616-3753632631aa', '{"day": "2026-12-25", "known": 0, "amount": 1000, "number": "stocked", "currency": "CNY", "provider": "alipay", "trade_no": "2026122502021700000000000024"}', '2026-12-25 02:02:17.392018+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (7, 'unknown_payment', 'unsent', NULL, 'c5b57d9a-ca8d-6ae7-fee5-02921aebd9b4', '{"day": "2026-12-25", "known": 0, "amount": 1000, "number": "unsent", "currency": "CNY", "provider": "alipay", "trade_no": "2026122502021700000000000023"}', '2026-12-25 02:02:17.393211+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (11, 'unexpected_fee', 'differsfee', 'ch_01a2aaef44cd7c9293984355cc09db8d', '858908b8-45d3-a30b-8785-3fc4abcf4dcf', '{"day": "2026-12-25", "known": 1000, "amount": 1000, "number": "differsfee", "currency": "CNY", "provider": "wechat", "trade_no": "2026122502021700000000000020"}', '2026-12-25 02:02:17.50665+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (13, 'unknown_refund', 'differsrefunded', NULL, 'a86bad3e-fb62-5785-252d-d93f4a3f911a', '{"day": "2026-12-25", "known": 0, "amount": -500, "number": "ch_01a2aaef4495735384f5767939313392", "currency": "USD", "provider": "stripe", "trade_no": "pi_bdaf798ba18f6ffb0c7bb23f", "refund_no": "2026122502021700000000000017"}', '2026-12-25 02:02:17.632048+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (14, 'disputed', 'differsdisputed', NULL, 'ac9997dc-82bb-0b53-2fdf-91641f3954af', '{"day": "2026-12-25", "known": 0, "amount": -1000, "number": "differsdisputed", "currency": "SGD", "provider": "2c2p", "trade_no": "2026122502021700000000000022"}', '2026-12-25 02:02:17.750943+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (15, 'missing_refund', 'differsrefundmissing', 'differsrefundmissing1', 'd6afc768-5c36-cd0a-fb71-31eebcaff80c', '{"day": "2026-12-25", "known": -300, "amount": 0, "currency": "CNY", "provider": "alipay", "trade_no": "2026122502021700000000000021", "refund_no": "differsrefundmissing1"}', '2026-12-25 02:02:17.834795+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (23, 'missing_payment', 'differsmissing', 'ch_01a2aaef44a27d0eb89368233558d3eb', '58108e5d-b21c-211e-f20c-68a04aedf408', '{"day": "2026-12-25", "known": 1000, "amount": 0, "number": "differsmissing", "currency": "CNY", "provider": "wechat", "trade_no": "2026122502021700000000000018"}', '2026-12-25 02:02:17.87466+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (43, 'second_payment', 'paid-wechat', 'ch_01a2aaef49e74825ab60a74344f3d3fd', 'ch_01a2aaef49e74825ab60a74344f3d3fd', '{"amount": 1000, "paid_by": "ch_01a2aaef41967af2b24f8bed85a17f57", "provider": "wechat", "trade_no": "t1"}', '2026-12-25 02:02:18.482955+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (44, 'amount_mismatch', 'waiting', 'ch_01a2aaef49b97d04b75bfce9bd00cab9', 't2', '{"event": "paid", "amount": 999, "currency": "CNY", "provider": "wechat", "trade_no": "t2"}', '2026-12-25 02:02:18.500171+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (45, 'earlier_payment', 'waiting', 'ch_01a2aaef49b97d04b75bfce9bd00cab9', 't3', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "wechat", "trade_no": "t3"}', '2026-12-25 02:02:18.50474+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (46, 'unknown_order', 'nowhere', NULL, 't4', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "wechat", "trade_no": "t4"}', '2026-12-25 02:02:18.506066+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (47, 'unknown_charge', 'new', NULL, 't5', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "alipay", "trade_no": "t5"}', '2026-12-25 02:02:18.507232+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (48, 'paid_after_close', 'sold-out', 'ch_01a2aaef33e770cf8028f5580ba56336', 'ch_01a2aaef33e770cf8028f5580ba56336', '{}', '2026-12-25 02:02:18.509774+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (49, 'oversold', 'sold-out', 'ch_01a2aaef33e770cf8028f5580ba56336', 'ch_01a2aaef33e770cf8028f5580ba56336', '{}', '2026-12-25 02:02:18.518525+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (50, 'refund_undelivered', 'stocked', 'ch_01a2aaef4105706ba326f32a5c3ce588', 'stocked-1', '{"amount": 500, "refund_id": "stocked-1", "failure_code": "ABNORMAL"}', '2026-12-25 02:02:18.521691+00', NULL, NULL, NULL);
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (51, 'refund_failed', 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'returned-1', '{"amount": 1000, "trade_no": "re_f98e0e48aca7e1c4d3a5ebc7", "refund_id": "returned-1", "failure_code": "failed"}', '2026-12-25 02:02:18.526803+00', '2026-12-25 02:02:18.527961+00', 'ann', 'sent by bank transfer');


--
-- Data for Name: inventory; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.inventory VALUES ('rare', 0, 0, '2026-12-25 02:02:16.26742+00');
INSERT INTO payments.inventory VALUES ('tea', 100, 1, '2026-12-25 02:02:18.427883+00');


--
-- Data for Name: journal; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (7, 'new', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-25 02:02:12.830657+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (8, 'sold-out', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-25 02:02:12.837607+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (15, 'sold-out', NULL, 'order_cancelled', '{}', '2026-12-25 02:02:12.869713+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (28, 'sold-out', 'ch_01a2aaef33e770cf8028f5580ba56336', 'charge_failed', '{"failure_code": "closed"}', '2026-12-25 02:02:14.986915+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (29, 'sold-out', NULL, 'order_closed', '{}', '2026-12-25 02:02:14.992547+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (30, 'closed', NULL, 'order_cancelled', '{}', '2026-12-25 02:02:15.080918+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (31, 'closed', 'ch_01a2aaef3c9977c69577fbb98b018f58', 'charge_failed', '{"failure_code": "closed"}', '2026-12-25 02:02:16.148367+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (32, 'closed', NULL, 'order_closed', '{}', '2026-12-25 02:02:16.153904+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (33, 'stocked', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-25 02:02:16.190873+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (34, 'stocked', 'ch_01a2aaef4105706ba326f32a5c3ce588', 'notified', '{"key": "webhook:wechat:2026122502021600000000000003", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:16.254018+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (35, 'stocked', 'ch_01a2aaef4105706ba326f32a5c3ce588', 'charge_succeeded', '{"trade_no": "2026122502021600000000000003"}', '2026-12-25 02:02:16.258658+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (36, 'paid-wechat', 'ch_01a2aaef41967af2b24f8bed85a17f57', 'notified', '{"key": "webhook:wechat:2026122502021600000000000004", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:16.369686+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (37, 'paid-wechat', 'ch_01a2aaef41967af2b24f8bed85a17f57', 'charge_succeeded', '{"trade_no": "2026122502021600000000000004"}', '2026-12-25 02:02:16.369806+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (38, 'parted', 'ch_01a2aaef41b37a74b1506167b257762e', 'notified', '{"key": "webhook:wechat:2026122502021600000000000005", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:16.399075+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (39, 'parted', 'ch_01a2aaef41b37a74b1506167b257762e', 'charge_succeeded', '{"trade_no": "2026122502021600000000000005"}', '2026-12-25 02:02:16.399996+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (40, 'parted', 'ch_01a2aaef41b37a74b1506167b257762e', 'refund_started', '{"amount": 300, "refund_id": "parted-1"}', '2026-12-25 02:02:16.505842+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (41, 'parted', 'ch_01a2aaef41b37a74b1506167b257762e', 'refund_pending', '{"amount": 300, "trade_no": "2026122502021600000000000006", "refund_id": "parted-1"}', '2026-12-25 02:02:16.529104+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (42, 'parted', 'ch_01a2aaef41b37a74b1506167b257762e', 'notified', '{"key": "webhook:wechat:2026122502021600000000000005:refund:2026122502021600000000000006", "event": "refund_partial", "provider": "wechat"}', '2026-12-25 02:02:16.540686+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (43, 'parted', 'ch_01a2aaef41b37a74b1506167b257762e', 'refund_succeeded', '{"amount": 300, "refund_id": "parted-1"}', '2026-12-25 02:02:16.547524+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (44, 'repaid', 'ch_01a2aaef42bd70ababb5922c8a56b10a', 'charge_succeeded', '{"trade_no": "pi_ec86da497805687bbdee9ead"}', '2026-12-25 02:02:16.690508+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (45, 'repaid', 'ch_01a2aaef42bd70ababb5922c8a56b10a', 'notified', '{"key": "webhook:stripe:evt_eab00c5a2bdee618fda48ab9", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:16.692699+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (46, 'repaid', 'ch_01a2aaef42bd70ababb5922c8a56b10a', 'refund_started', '{"amount": 1000, "refund_id": "repaid-1"}', '2026-12-25 02:02:16.701083+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (47, 'repaid', 'ch_01a2aaef42bd70ababb5922c8a56b10a', 'refund_succeeded', '{"amount": 1000, "trade_no": "re_bf1213d154816315cea03756", "refund_id": "repaid-1"}', '2026-12-25 02:02:16.70685+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (48, 'repaid', 'ch_01a2aaef42bd70ababb5922c8a56b10a', 'notified', '{"key": "webhook:stripe:evt_0c2dd2532c1db6771504d1e3", "event": "refund_partial", "provider": "stripe"}', '2026-12-25 02:02:16.709097+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (49, 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'notified', '{"key": "webhook:stripe:evt_e7742db26b0d2ea048eb3eda", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:16.726282+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (50, 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'charge_succeeded', '{"trade_no": "pi_1a14b52b7cc68e3ae9ad0310"}', '2026-12-25 02:02:16.72643+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (51, 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'refund_started', '{"amount": 1000, "refund_id": "returned-1"}', '2026-12-25 02:02:16.740755+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (52, 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'refund_succeeded', '{"amount": 1000, "trade_no": "re_f98e0e48aca7e1c4d3a5ebc7", "refund_id": "returned-1"}', '2026-12-25 02:02:16.754327+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (53, 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'notified', '{"key": "webhook:stripe:evt_996672c4d23e2527372e45ed", "event": "refund_partial", "provider": "stripe"}', '2026-12-25 02:02:16.76553+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (54, 'declined', 'ch_01a2aaef4346707a9f1734d2ccaa444b', 'charge_failed', '{"trade_no": "pi_ca48013defee63e43262fc23", "failure_code": "insufficient_funds"}', '2026-12-25 02:02:16.785489+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (55, 'unsent', 'ch_01a2aaef43557903b3d6fd61c3784618', 'charge_unanswered', '{"code": "SYSTEM_ERROR"}', '2026-12-25 02:02:16.808784+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (56, 'unsent', 'ch_01a2aaef43557903b3d6fd61c3784618', 'charge_released', '{"failure_code": "ORDER_NOT_EXIST"}', '2026-12-25 02:02:16.825912+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (57, 'paid-wechat', 'ch_01a2aaef41967af2b24f8bed85a17f57', 'refund_started', '{"amount": 300, "refund_id": "refused-1"}', '2026-12-25 02:02:16.833682+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (58, 'paid-wechat', 'ch_01a2aaef41967af2b24f8bed85a17f57', 'refund_failed', '{"amount": 300, "refund_id": "refused-1", "failure_code": "NOT_ENOUGH"}', '2026-12-25 02:02:16.852837+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (59, 'dispute_open', 'ch_01a2aaef439a7673acbe3edace905897', 'notified', '{"key": "webhook:stripe:evt_8d44c18b605c886a86f5af17", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:16.87121+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (60, 'dispute_open', 'ch_01a2aaef439a7673acbe3edace905897', 'charge_succeeded', '{"trade_no": "pi_6404bd1a5828f8e78bf25501"}', '2026-12-25 02:02:16.871618+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (61, 'dispute_open', 'ch_01a2aaef439a7673acbe3edace905897', 'notified', '{"key": "webhook:stripe:evt_e12e6bd6f3f7a99f43083364", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 02:02:16.890366+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (62, 'dispute_open', 'ch_01a2aaef439a7673acbe3edace905897', 'dispute_opened', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_6404bd1a5828f8e78bf25501", "dispute_id": "du_886cbc8c398ff1a713b63899", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:16.891119+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (63, 'dispute_open', 'ch_01a2aaef439a7673acbe3edace905897', 'case_dispute', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_6404bd1a5828f8e78bf25501", "dispute_id": "du_886cbc8c398ff1a713b63899", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:16.892213+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (64, 'dispute_open', 'ch_01a2aaef439a7673acbe3edace905897', 'notified', '{"key": "webhook:stripe:evt_8f5de05f9fccef0aa67a8515", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 02:02:16.901951+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (65, 'dispute_won', 'ch_01a2aaef43e977fda6b4de67fd006528', 'charge_succeeded', '{"trade_no": "pi_b2d77e4dc1b2e1985d57ed5c"}', '2026-12-25 02:02:16.942658+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (66, 'dispute_won', 'ch_01a2aaef43e977fda6b4de67fd006528', 'notified', '{"key": "webhook:stripe:evt_2fff222908c423e4992f7654", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:16.951089+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (67, 'dispute_won', 'ch_01a2aaef43e977fda6b4de67fd006528', 'notified', '{"key": "webhook:stripe:evt_4122c4ddad1b9ea5e37a16ca", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 02:02:16.95322+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (68, 'dispute_won', 'ch_01a2aaef43e977fda6b4de67fd006528', 'dispute_opened', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_b2d77e4dc1b2e1985d57ed5c", "dispute_id": "du_65a8975d71910d6e27a8deb0", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:16.953674+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (69, 'dispute_won', 'ch_01a2aaef43e977fda6b4de67fd006528', 'case_dispute', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_b2d77e4dc1b2e1985d57ed5c", "dispute_id": "du_65a8975d71910d6e27a8deb0", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:16.954368+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (70, 'dispute_won', 'ch_01a2aaef43e977fda6b4de67fd006528', 'notified', '{"key": "webhook:stripe:evt_a563a86130c2c9b29503d8bd", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 02:02:16.956393+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (71, 'dispute_lost', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'charge_succeeded', '{"trade_no": "pi_8f9d8c6001827156b8186e84"}', '2026-12-25 02:02:16.963455+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (72, 'dispute_lost', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'notified', '{"key": "webhook:stripe:evt_051af1323ed9a53feee2fc86", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:16.964773+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (73, 'dispute_lost', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'notified', '{"key": "webhook:stripe:evt_6be492dbc8157fbc5b55d69d", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 02:02:16.971668+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (74, 'dispute_lost', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'dispute_opened', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_8f9d8c6001827156b8186e84", "dispute_id": "du_151c120917725a848d5aab70", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:16.971863+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (75, 'dispute_lost', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'case_dispute', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_8f9d8c6001827156b8186e84", "dispute_id": "du_151c120917725a848d5aab70", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:16.976439+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (76, 'dispute_lost', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'notified', '{"key": "webhook:stripe:evt_79e23d8f2e0d458e815ca7e2", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 02:02:16.977358+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (77, 'dispute_won', 'ch_01a2aaef43e977fda6b4de67fd006528', 'notified', '{"key": "webhook:stripe:evt_cf379479e0dd310de9bb2877", "event": "dispute_won", "provider": "stripe"}', '2026-12-25 02:02:17.022682+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (78, 'dispute_won', 'ch_01a2aaef43e977fda6b4de67fd006528', 'dispute_won', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_b2d77e4dc1b2e1985d57ed5c", "dispute_id": "du_65a8975d71910d6e27a8deb0", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:17.022878+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (79, 'dispute_lost', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'notified', '{"key": "webhook:stripe:evt_160de9009b4655a51164653b", "event": "dispute_lost", "provider": "stripe"}', '2026-12-25 02:02:17.025757+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (80, 'dispute_lost', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'dispute_lost', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_8f9d8c6001827156b8186e84", "dispute_id": "du_151c120917725a848d5aab70", "respond_by": "2027-01-01T02:02:16+00:00"}', '2026-12-25 02:02:17.025983+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (81, 'warned', 'ch_01a2aaef447477418dd484646b2535e6', 'charge_succeeded', '{"trade_no": "pi_83ea11eefa8627a3cd86e1e3"}', '2026-12-25 02:02:17.084321+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (82, 'warned', 'ch_01a2aaef447477418dd484646b2535e6', 'notified', '{"key": "webhook:stripe:evt_3bfb50d083ec3c8ff4c7d1ca", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:17.085207+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (83, 'warned', 'ch_01a2aaef447477418dd484646b2535e6', 'notified', '{"key": "webhook:stripe:evt_a9000bc4c00daf8d1f4d946f", "event": "fraud_warning", "provider": "stripe"}', '2026-12-25 02:02:17.097378+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (84, 'warned', 'ch_01a2aaef447477418dd484646b2535e6', 'case_fraud_warning', '{"amount": 1000, "reason": "unauthorized_use_of_card", "provider": "stripe", "trade_no": "pi_83ea11eefa8627a3cd86e1e3", "dispute_id": "issfr_1af9c16d1b6bb791fe0e559b"}', '2026-12-25 02:02:17.097666+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (85, 'differsrefunded', 'ch_01a2aaef4495735384f5767939313392', 'notified', '{"key": "webhook:stripe:evt_2628c1304e86b5f875d2b2ef", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:17.114747+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (86, 'differsrefunded', 'ch_01a2aaef4495735384f5767939313392', 'charge_succeeded', '{"trade_no": "pi_bdaf798ba18f6ffb0c7bb23f"}', '2026-12-25 02:02:17.114831+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (87, 'differsmissing', 'ch_01a2aaef44a27d0eb89368233558d3eb', 'notified', '{"key": "webhook:wechat:2026122502021700000000000018", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:17.136831+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (88, 'differsmissing', 'ch_01a2aaef44a27d0eb89368233558d3eb', 'charge_succeeded', '{"trade_no": "2026122502021700000000000018"}', '2026-12-25 02:02:17.136965+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (89, 'differsamount', 'ch_01a2aaef44ba74a5a78dc9a0df7d81c6', 'notified', '{"key": "webhook:alipay:differsamount", "event": "paid", "provider": "alipay"}', '2026-12-25 02:02:17.156101+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (90, 'differsamount', 'ch_01a2aaef44ba74a5a78dc9a0df7d81c6', 'charge_succeeded', '{"trade_no": "2026122502021700000000000019"}', '2026-12-25 02:02:17.156186+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (91, 'differsfee', 'ch_01a2aaef44cd7c9293984355cc09db8d', 'notified', '{"key": "webhook:wechat:2026122502021700000000000020", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:17.172786+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (92, 'differsfee', 'ch_01a2aaef44cd7c9293984355cc09db8d', 'charge_succeeded', '{"trade_no": "2026122502021700000000000020"}', '2026-12-25 02:02:17.172884+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (93, 'differsrefundmissing', 'ch_01a2aaef44dc74b69edcf4dbd2b639a5', 'notified', '{"key": "webhook:alipay:differsrefundmissing", "event": "paid", "provider": "alipay"}', '2026-12-25 02:02:17.192882+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (94, 'differsrefundmissing', 'ch_01a2aaef44dc74b69edcf4dbd2b639a5', 'charge_succeeded', '{"trade_no": "2026122502021700000000000021"}', '2026-12-25 02:02:17.19299+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (95, 'differsrefundmissing', 'ch_01a2aaef44dc74b69edcf4dbd2b639a5', 'refund_started', '{"amount": 300, "refund_id": "differsrefundmissing1"}', '2026-12-25 02:02:17.202705+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (96, 'differsrefundmissing', 'ch_01a2aaef44dc74b69edcf4dbd2b639a5', 'notified', '{"key": "webhook:alipay:differsrefundmissing:refund:differsrefundmissing1", "event": "refund_partial", "provider": "alipay"}', '2026-12-25 02:02:17.208903+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (97, 'differsrefundmissing', 'ch_01a2aaef44dc74b69edcf4dbd2b639a5', 'refund_succeeded', '{"amount": 300, "refund_id": "differsrefundmissing1"}', '2026-12-25 02:02:17.209575+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (98, 'differsdisputed', 'ch_01a2aaef44fd76d2960ae0b26fe73989', 'notified', '{"key": "webhook:2c2p:differsdisputed:2026122502021700000000000022", "event": "paid", "provider": "2c2p"}', '2026-12-25 02:02:17.215174+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (99, 'differsdisputed', 'ch_01a2aaef44fd76d2960ae0b26fe73989', 'charge_succeeded', '{"trade_no": "2026122502021700000000000022"}', '2026-12-25 02:02:17.215254+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (100, 'differsamount', 'ch_01a2aaef44ba74a5a78dc9a0df7d81c6', 'case_other_amount', '{"day": "2026-12-25", "known": 1000, "amount": 1100, "number": "differsamount", "currency": "CNY", "provider": "alipay", "trade_no": "2026122502021700000000000019"}', '2026-12-25 02:02:17.390583+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (101, 'stocked', NULL, 'case_paid_twice', '{"day": "2026-12-25", "known": 0, "amount": 1000, "number": "stocked", "currency": "CNY", "provider": "alipay", "trade_no": "2026122502021700000000000024"}', '2026-12-25 02:02:17.392018+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (102, 'unsent', NULL, 'case_unknown_payment', '{"day": "2026-12-25", "known": 0, "amount": 1000, "number": "unsent", "currency": "CNY", "provider": "alipay", "trade_no": "2026122502021700000000000023"}', '2026-12-25 02:02:17.393211+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (103, 'differsfee', 'ch_01a2aaef44cd7c9293984355cc09db8d', 'case_unexpected_fee', '{"day": "2026-12-25", "known": 1000, "amount": 1000, "number": "differsfee", "currency": "CNY", "provider": "wechat", "trade_no": "2026122502021700000000000020"}', '2026-12-25 02:02:17.50665+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (104, 'differsrefunded', NULL, 'case_unknown_refund', '{"day": "2026-12-25", "known": 0, "amount": -500, "number": "ch_01a2aaef4495735384f5767939313392", "currency": "USD", "provider": "stripe", "trade_no": "pi_bdaf798ba18f6ffb0c7bb23f", "refund_no": "2026122502021700000000000017"}', '2026-12-25 02:02:17.632048+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (105, 'differsdisputed', NULL, 'case_disputed', '{"day": "2026-12-25", "known": 0, "amount": -1000, "number": "differsdisputed", "currency": "SGD", "provider": "2c2p", "trade_no": "2026122502021700000000000022"}', '2026-12-25 02:02:17.750943+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (106, 'differsrefundmissing', 'differsrefundmissing1', 'case_missing_refund', '{"day": "2026-12-25", "known": -300, "amount": 0, "currency": "CNY", "provider": "alipay", "trade_no": "2026122502021700000000000021", "refund_no": "differsrefundmissing1"}', '2026-12-25 02:02:17.834795+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (107, 'differsmissing', 'ch_01a2aaef44a27d0eb89368233558d3eb', 'case_missing_payment', '{"day": "2026-12-25", "known": 1000, "amount": 0, "number": "differsmissing", "currency": "CNY", "provider": "wechat", "trade_no": "2026122502021700000000000018"}', '2026-12-25 02:02:17.87466+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (108, 'waiting', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-25 02:02:18.418625+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (109, 'paid-wechat', 'ch_01a2aaef49e74825ab60a74344f3d3fd', 'notified', '{"key": "webhook:wechat:0", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:18.470868+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (110, 'paid-wechat', 'ch_01a2aaef49e74825ab60a74344f3d3fd', 'charge_succeeded', '{"trade_no": "t1"}', '2026-12-25 02:02:18.478724+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (111, 'paid-wechat', 'ch_01a2aaef49e74825ab60a74344f3d3fd', 'case_second_payment', '{"amount": 1000, "paid_by": "ch_01a2aaef41967af2b24f8bed85a17f57", "provider": "wechat", "trade_no": "t1"}', '2026-12-25 02:02:18.482955+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (112, 'waiting', 'ch_01a2aaef49b97d04b75bfce9bd00cab9', 'case_amount_mismatch', '{"event": "paid", "amount": 999, "currency": "CNY", "provider": "wechat", "trade_no": "t2"}', '2026-12-25 02:02:18.500171+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (113, 'waiting', 'ch_01a2aaef49b97d04b75bfce9bd00cab9', 'case_earlier_payment', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "wechat", "trade_no": "t3"}', '2026-12-25 02:02:18.50474+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (114, 'nowhere', NULL, 'case_unknown_order', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "wechat", "trade_no": "t4"}', '2026-12-25 02:02:18.506066+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (115, 'new', NULL, 'case_unknown_charge', '{"event": "paid", "amount": 1000, "currency": "CNY", "provider": "alipay", "trade_no": "t5"}', '2026-12-25 02:02:18.507232+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (116, 'sold-out', 'ch_01a2aaef33e770cf8028f5580ba56336', 'notified', '{"key": "webhook:wechat:5", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:18.508482+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (117, 'sold-out', 'ch_01a2aaef33e770cf8028f5580ba56336', 'charge_succeeded', '{"trade_no": "t6"}', '2026-12-25 02:02:18.508589+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (118, 'sold-out', 'ch_01a2aaef33e770cf8028f5580ba56336', 'case_paid_after_close', '{}', '2026-12-25 02:02:18.509774+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (119, 'sold-out', 'ch_01a2aaef33e770cf8028f5580ba56336', 'case_oversold', '{}', '2026-12-25 02:02:18.518525+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (120, 'stocked', 'ch_01a2aaef4105706ba326f32a5c3ce588', 'notified', '{"key": "webhook:wechat:6", "event": "refund_undelivered", "provider": "wechat"}', '2026-12-25 02:02:18.52008+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (121, 'stocked', 'ch_01a2aaef4105706ba326f32a5c3ce588', 'case_refund_undelivered', '{"amount": 500, "refund_id": "stocked-1", "failure_code": "ABNORMAL"}', '2026-12-25 02:02:18.521691+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (122, 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'notified', '{"key": "webhook:stripe:7", "event": "refund_failed", "provider": "stripe"}', '2026-12-25 02:02:18.522852+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (123, 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'refund_failed', '{"amount": 1000, "refund_id": "returned-1", "failure_code": "failed"}', '2026-12-25 02:02:18.523968+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (124, 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'case_refund_failed', '{"amount": 1000, "trade_no": "re_f98e0e48aca7e1c4d3a5ebc7", "refund_id": "returned-1", "failure_code": "failed"}', '2026-12-25 02:02:18.526803+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (125, 'returned', 'ch_01a2aaef4307767aa46eba904c38600b', 'operator_resolve_case', '{"kind": "refund_failed", "actor": "ann", "reason": "sent by bank transfer", "case_id": 51}', '2026-12-25 02:02:18.527961+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (126, 'latealipay', 'ch_01a2aaef4a2177e39e1a0a6976106cc2', 'notified', '{"key": "webhook:alipay:latealipay", "event": "paid", "provider": "alipay"}', '2026-12-25 02:02:18.541209+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (127, 'latealipay', 'ch_01a2aaef4a2177e39e1a0a6976106cc2', 'charge_succeeded', '{"trade_no": "2026122502021800000000000027"}', '2026-12-25 02:02:18.541347+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (128, 'latealipay', 'ch_01a2aaef4a2177e39e1a0a6976106cc2', 'refund_started', '{"amount": 300, "refund_id": "latealipay1"}', '2026-12-25 02:02:18.554092+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (129, 'latealipay', 'ch_01a2aaef4a2177e39e1a0a6976106cc2', 'refund_failed', '{"amount": 300, "refund_id": "latealipay1", "failure_code": "ACQ.SELLER_BALANCE_NOT_ENOUGH"}', '2026-12-25 02:02:18.576424+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (130, 'paidalipay', 'ch_01a2aaef4a557bdaab3c3fe60f3a34b3', 'notified', '{"key": "webhook:alipay:paidalipay", "event": "paid", "provider": "alipay"}', '2026-12-25 02:02:18.598329+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (131, 'paidalipay', 'ch_01a2aaef4a557bdaab3c3fe60f3a34b3', 'charge_succeeded', '{"trade_no": "2026122502021800000000000028"}', '2026-12-25 02:02:18.598536+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (132, 'dyingalipay', 'ch_01a2aaef4a717802846c08290435dffc', 'notified', '{"key": "webhook:alipay:dyingalipay", "event": "paid", "provider": "alipay"}', '2026-12-25 02:02:18.62935+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (133, 'dyingalipay', 'ch_01a2aaef4a717802846c08290435dffc', 'charge_succeeded', '{"trade_no": "2026122502021800000000000029"}', '2026-12-25 02:02:18.629493+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (134, 'latewechat', 'ch_01a2aaef4aa570cea2fc966ab0173f0c', 'notified', '{"key": "webhook:wechat:2026122502021800000000000031", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:18.67461+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (135, 'latewechat', 'ch_01a2aaef4aa570cea2fc966ab0173f0c', 'charge_succeeded', '{"trade_no": "2026122502021800000000000031"}', '2026-12-25 02:02:18.674698+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (136, 'latewechat', 'ch_01a2aaef4aa570cea2fc966ab0173f0c', 'refund_started', '{"amount": 300, "refund_id": "latewechat1"}', '2026-12-25 02:02:18.68063+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (137, 'latewechat', 'ch_01a2aaef4aa570cea2fc966ab0173f0c', 'refund_unanswered', '{"code": "SYSTEM_ERROR", "refund_id": "latewechat1"}', '2026-12-25 02:02:18.693679+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (138, 'latewechat', 'ch_01a2aaef4aa570cea2fc966ab0173f0c', 'refund_released', '{"amount": 300, "refund_id": "latewechat1", "failure_code": "RESOURCE_NOT_EXISTS"}', '2026-12-25 02:02:18.703826+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (139, 'paidwechat', 'ch_01a2aaef4ad37abfb1ea76faa0754499', 'notified', '{"key": "webhook:wechat:2026122502021800000000000032", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:18.731735+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (140, 'paidwechat', 'ch_01a2aaef4ad37abfb1ea76faa0754499', 'charge_succeeded', '{"trade_no": "2026122502021800000000000032"}', '2026-12-25 02:02:18.731868+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (141, 'dyingwechat', 'ch_01a2aaef4b4d762d8dbfe0697dd43784', 'notified', '{"key": "webhook:wechat:2026122502021800000000000033", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:18.846957+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (142, 'dyingwechat', 'ch_01a2aaef4b4d762d8dbfe0697dd43784', 'charge_succeeded', '{"trade_no": "2026122502021800000000000033"}', '2026-12-25 02:02:18.847093+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (143, 'latestripe', 'ch_01a2aaef4b7075d7915d5134a85d0a2b', 'charge_succeeded', '{"trade_no": "pi_ae2aba40b02e2aa78994895d"}', '2026-12-25 02:02:18.866833+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (144, 'latestripe', 'ch_01a2aaef4b7075d7915d5134a85d0a2b', 'notified', '{"key": "webhook:stripe:evt_78736e401ad73c81e6369f92", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:18.868154+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (145, 'latestripe', 'ch_01a2aaef4b7075d7915d5134a85d0a2b', 'refund_started', '{"amount": 300, "refund_id": "latestripe1"}', '2026-12-25 02:02:18.871292+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (146, 'latestripe', 'ch_01a2aaef4b7075d7915d5134a85d0a2b', 'refund_unanswered', '{"code": "api_error", "refund_id": "latestripe1"}', '2026-12-25 02:02:18.872798+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (147, 'latestripe', 'ch_01a2aaef4b7075d7915d5134a85d0a2b', 'refund_released', '{"amount": 300, "refund_id": "latestripe1"}', '2026-12-25 02:02:18.874559+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (148, 'paidstripe', 'ch_01a2aaef4b7d7434a0c9414bfc25a01e', 'notified', '{"key": "webhook:stripe:evt_3b7e4e4789c6293bcf59604c", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:18.879964+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (149, 'paidstripe', 'ch_01a2aaef4b7d7434a0c9414bfc25a01e', 'charge_succeeded', '{"trade_no": "pi_81d07a1efb95bff5e74c6343"}', '2026-12-25 02:02:18.88005+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (150, 'dyingstripe', 'ch_01a2aaef4b8374ee986719d48863414b', 'notified', '{"key": "webhook:stripe:evt_d2c36e470b8b266632ade5d3", "event": "paid", "provider": "stripe"}', '2026-12-25 02:02:18.885984+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (151, 'dyingstripe', 'ch_01a2aaef4b8374ee986719d48863414b', 'charge_succeeded', '{"trade_no": "pi_39da034f0520831f319bbbaf"}', '2026-12-25 02:02:18.886073+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (152, 'late2c2p', 'ch_01a2aaef4b9272f98557bdd8bb852b5d', 'notified', '{"key": "webhook:2c2p:late2c2p:2026122502021800000000000039", "event": "paid", "provider": "2c2p"}', '2026-12-25 02:02:18.900039+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (153, 'late2c2p', 'ch_01a2aaef4b9272f98557bdd8bb852b5d', 'charge_succeeded', '{"trade_no": "2026122502021800000000000039"}', '2026-12-25 02:02:18.90014+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (154, 'late2c2p', 'ch_01a2aaef4b9272f98557bdd8bb852b5d', 'refund_started', '{"amount": 300, "refund_id": "late2c2p1"}', '2026-12-25 02:02:18.910222+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (155, 'late2c2p', 'ch_01a2aaef4b9272f98557bdd8bb852b5d', 'refund_unanswered', '{"code": "99", "refund_id": "late2c2p1"}', '2026-12-25 02:02:18.931222+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (156, 'late2c2p', 'ch_01a2aaef4b9272f98557bdd8bb852b5d', 'refund_released', '{"amount": 300, "refund_id": "late2c2p1", "failure_code": "00"}', '2026-12-25 02:02:18.940653+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (157, 'paid2c2p', 'ch_01a2aaef4bbe70fe920df70ba97d1d5a', 'notified', '{"key": "webhook:2c2p:paid2c2p:2026122502021800000000000040", "event": "paid", "provider": "2c2p"}', '2026-12-25 02:02:18.943978+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (158, 'paid2c2p', 'ch_01a2aaef4bbe70fe920df70ba97d1d5a', 'charge_succeeded', '{"trade_no": "2026122502021800000000000040"}', '2026-12-25 02:02:18.945119+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (159, 'dying2c2p', 'ch_01a2aaef4bc37d2289021121a78e6c1d', 'notified', '{"key": "webhook:2c2p:dying2c2p:2026122502021800000000000041", "event": "paid", "provider": "2c2p"}', '2026-12-25 02:02:18.951801+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (160, 'dying2c2p', 'ch_01a2aaef4bc37d2289021121a78e6c1d', 'charge_succeeded', '{"trade_no": "2026122502021800000000000041"}', '2026-12-25 02:02:18.951896+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (161, 'refunding', 'ch_01a2aaef4bce7a71a8651e683fe1599e', 'notified', '{"key": "webhook:wechat:2026122502021800000000000043", "event": "paid", "provider": "wechat"}', '2026-12-25 02:02:18.964687+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (162, 'refunding', 'ch_01a2aaef4bce7a71a8651e683fe1599e', 'charge_succeeded', '{"trade_no": "2026122502021800000000000043"}', '2026-12-25 02:02:18.964773+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (163, 'refunding', 'ch_01a2aaef4bce7a71a8651e683fe1599e', 'refund_started', '{"amount": 300, "refund_id": "pending-1"}', '2026-12-25 02:02:18.969562+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (164, 'refunding', 'ch_01a2aaef4bce7a71a8651e683fe1599e', 'refund_pending', '{"amount": 300, "trade_no": "2026122502021800000000000044", "refund_id": "pending-1"}', '2026-12-25 02:02:18.976335+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (165, 'paidalipay', 'ch_01a2aaef4a557bdaab3c3fe60f3a34b3', 'refund_started', '{"amount": 300, "refund_id": "paidalipay1"}', '2026-12-25 02:02:18.981212+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (166, 'paidalipay', 'ch_01a2aaef4a557bdaab3c3fe60f3a34b3', 'refund_unanswered', '{"refund_id": "paidalipay1"}', '2026-12-25 02:02:18.989813+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (167, 'paidalipay', 'ch_01a2aaef4a557bdaab3c3fe60f3a34b3', 'refund_in_doubt', '{"amount": 300, "refund_id": "paidalipay1"}', '2026-12-25 02:02:18.995109+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (168, 'unclearalipay', 'ch_01a2aaef4bf476a880ca6ba24aad1c53', 'charge_unanswered', '{"code": "unanswered"}', '2026-12-25 02:02:19.004824+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (169, 'unclearalipay', 'ch_01a2aaef4bf476a880ca6ba24aad1c53', 'charge_in_doubt', '{"code": "unanswered"}', '2026-12-25 02:02:19.015832+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (170, 'paidwechat', 'ch_01a2aaef4ad37abfb1ea76faa0754499', 'refund_started', '{"amount": 300, "refund_id": "paidwechat1"}', '2026-12-25 02:02:19.02069+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (171, 'paidwechat', 'ch_01a2aaef4ad37abfb1ea76faa0754499', 'refund_unanswered', '{"refund_id": "paidwechat1"}', '2026-12-25 02:02:19.028642+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (172, 'paidwechat', 'ch_01a2aaef4ad37abfb1ea76faa0754499', 'refund_in_doubt', '{"amount": 300, "refund_id": "paidwechat1"}', '2026-12-25 02:02:19.033783+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (173, 'unclearwechat', 'ch_01a2aaef4c1b70288f3174870ff87b1c', 'charge_unanswered', '{}', '2026-12-25 02:02:19.045587+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (174, 'unclearwechat', 'ch_01a2aaef4c1b70288f3174870ff87b1c', 'charge_in_doubt', '{}', '2026-12-25 02:02:19.051561+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (175, 'paidstripe', 'ch_01a2aaef4b7d7434a0c9414bfc25a01e', 'refund_started', '{"amount": 300, "refund_id": "paidstripe1"}', '2026-12-25 02:02:19.058224+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (176, 'paidstripe', 'ch_01a2aaef4b7d7434a0c9414bfc25a01e', 'refund_unanswered', '{"refund_id": "paidstripe1"}', '2026-12-25 02:02:19.062282+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (177, 'paidstripe', 'ch_01a2aaef4b7d7434a0c9414bfc25a01e', 'refund_in_doubt', '{"amount": 300, "refund_id": "paidstripe1"}', '2026-12-25 02:02:19.065413+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (178, 'unclearstripe', 'ch_01a2aaef4c3b725c9d31c1870249cd54', 'charge_unanswered', '{}', '2026-12-25 02:02:19.069566+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (179, 'unclearstripe', 'ch_01a2aaef4c3b725c9d31c1870249cd54', 'charge_in_doubt', '{}', '2026-12-25 02:02:19.072568+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (180, 'paid2c2p', 'ch_01a2aaef4bbe70fe920df70ba97d1d5a', 'refund_started', '{"amount": 300, "refund_id": "paid2c2p1"}', '2026-12-25 02:02:19.078436+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (181, 'paid2c2p', 'ch_01a2aaef4bbe70fe920df70ba97d1d5a', 'refund_unanswered', '{"refund_id": "paid2c2p1"}', '2026-12-25 02:02:19.087684+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (182, 'paid2c2p', 'ch_01a2aaef4bbe70fe920df70ba97d1d5a', 'refund_in_doubt', '{"amount": 300, "refund_id": "paid2c2p1"}', '2026-12-25 02:02:19.098538+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (183, 'unclear2c2p', 'ch_01a2aaef4c5c7000b5f8f0a6137e6053', 'charge_unanswered', '{}', '2026-12-25 02:02:19.102262+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (184, 'unclear2c2p', 'ch_01a2aaef4c5c7000b5f8f0a6137e6053', 'charge_in_doubt', '{}', '2026-12-25 02:02:19.10385+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (185, 'in-doubt', 'ch_01a2aaef4c687c65a0eab3567a557a85', 'charge_unanswered', '{}', '2026-12-25 02:02:19.126113+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (186, 'in-doubt', 'ch_01a2aaef4c687c65a0eab3567a557a85', 'charge_in_doubt', '{}', '2026-12-25 02:02:19.131963+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (187, 'given-up', 'ch_01a2aaef4c7d73b99b97df7d153d76ed', 'charge_unanswered', '{}', '2026-12-25 02:02:19.144497+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (188, 'given-up', 'ch_01a2aaef4c7d73b99b97df7d153d76ed', 'charge_in_doubt', '{}', '2026-12-25 02:02:19.154368+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (189, 'dying2c2p', 'ch_01a2aaef4bc37d2289021121a78e6c1d', 'refund_started', '{"amount": 300, "refund_id": "dying2c2p1"}', '2026-12-25 02:02:19.165644+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (190, 'dyingalipay', 'ch_01a2aaef4a717802846c08290435dffc', 'refund_started', '{"amount": 300, "refund_id": "dyingalipay1"}', '2026-12-25 02:02:19.166873+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (191, 'dyingwechat', 'ch_01a2aaef4b4d762d8dbfe0697dd43784', 'refund_started', '{"amount": 300, "refund_id": "dyingwechat1"}', '2026-12-25 02:02:19.178581+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (192, 'dyingstripe', 'ch_01a2aaef4b8374ee986719d48863414b', 'refund_started', '{"amount": 300, "refund_id": "dyingstripe1"}', '2026-12-25 02:02:19.187557+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (193, 'given-up', 'ch_01a2aaef4c7d73b99b97df7d153d76ed', 'operator_release', '{"actor": "ann", "reason": "the buyer gave up"}', '2026-12-25 02:02:19.33104+00');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (194, 'given-up', 'ch_01a2aaef4c7d73b99b97df7d153d76ed', 'charge_released', '{"failure_code": "operator"}', '2026-12-25 02:02:19.340144+00');


--
-- Data for Name: movements; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.movements VALUES ('ch_01a2aaef33e770cf8028f5580ba56336', 'sold-out', 'shop', 'charge-sold-out', 1798164132839238, 'wechat', '', 1000, 'CNY', 1, 'succeeded', 't6', '{"code_url": "http://127.0.0.1:29478/pay/ac204e334a8bc368"}', NULL, NULL, NULL, NULL, '-infinity', 1, '2026-12-25 02:02:12.842507+00', '2026-12-25 02:02:18.508589+00', 'charge', NULL, 'sold-out', '', '2026-12-25 04:02:12.854042+00');
INSERT INTO payments.movements VALUES ('returned-1', 'returned', 'shop', 'refund-returned-1', 0, 'stripe', '', 1000, 'USD', 1, 'failed', 're_f98e0e48aca7e1c4d3a5ebc7', '{}', 'returned', 'failed', NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.740755+00', '2026-12-25 02:02:18.523968+00', 'refund', 'ch_01a2aaef4307767aa46eba904c38600b', 'returned-1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef42bd70ababb5922c8a56b10a', 'repaid', 'shop', 'charge-repaid', 1798164136637271, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_ec86da497805687bbdee9ead', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.637271+00', '2026-12-25 02:02:16.690508+00', 'charge', NULL, 'ch_01a2aaef42bd70ababb5922c8a56b10a', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:16.637271+00');
INSERT INTO payments.movements VALUES ('repaid-1', 'repaid', 'shop', 'refund-repaid-1', 0, 'stripe', '', 1000, 'USD', 1, 'succeeded', 're_bf1213d154816315cea03756', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.701083+00', '2026-12-25 02:02:16.70685+00', 'refund', 'ch_01a2aaef42bd70ababb5922c8a56b10a', 'repaid-1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4346707a9f1734d2ccaa444b', 'declined', 'shop', 'charge-declined', 1798164136775649, 'stripe', '', 1000, 'USD', 1, 'failed', 'pi_ca48013defee63e43262fc23', '{}', 'refused', 'insufficient_funds', 'Your card was declined.', NULL, '-infinity', 0, '2026-12-25 02:02:16.775649+00', '2026-12-25 02:02:16.785489+00', 'charge', NULL, 'ch_01a2aaef4346707a9f1734d2ccaa444b', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:16.775649+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef43557903b3d6fd61c3784618', 'unsent', 'shop', 'charge-unsent', 1798164136789816, 'wechat', '', 1000, 'CNY', 1, 'failed', NULL, '{}', 'unsent', 'ORDER_NOT_EXIST', '订单不存在', NULL, '-infinity', 0, '2026-12-25 02:02:16.789816+00', '2026-12-25 02:02:16.825912+00', 'charge', NULL, 'unsent', '', '2036-11-27 02:02:16.789816+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4105706ba326f32a5c3ce588', 'stocked', 'shop', 'charge-stocked', 1798164136197275, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122502021600000000000003', '{"code_url": "http://127.0.0.1:29478/pay/090f57126fc6e0d7"}', NULL, NULL, NULL, '2026-12-25 02:03:16.211537+00', '-infinity', 0, '2026-12-25 02:02:16.211537+00', '2026-12-25 02:02:16.258658+00', 'charge', NULL, 'stocked', '', '2026-12-25 04:02:16.232849+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef3c9977c69577fbb98b018f58', 'closed', 'shop', 'charge-closed', 1798164135065669, 'wechat', '', 1000, 'CNY', 1, 'failed', NULL, '{"code_url": "http://127.0.0.1:29478/pay/02f39f40fff3faeb"}', 'closed', 'closed', 'the order was closed unpaid', NULL, '-infinity', 1, '2026-12-25 02:02:15.065669+00', '2026-12-25 02:02:16.148367+00', 'charge', NULL, 'closed', '', '2026-12-25 04:02:15.074635+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4307767aa46eba904c38600b', 'returned', 'shop', 'charge-returned', 1798164136714318, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_1a14b52b7cc68e3ae9ad0310', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.714318+00', '2026-12-25 02:02:16.72643+00', 'charge', NULL, 'ch_01a2aaef4307767aa46eba904c38600b', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:16.714318+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef41967af2b24f8bed85a17f57', 'paid-wechat', 'shop', 'charge-paid-wechat', 1798164136343406, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122502021600000000000004', '{"code_url": "http://127.0.0.1:29478/pay/9584c0104f939559"}', NULL, NULL, NULL, '2026-12-25 02:03:16.343406+00', '-infinity', 0, '2026-12-25 02:02:16.343406+00', '2026-12-25 02:02:16.369806+00', 'charge', NULL, 'paid-wechat', '', '2026-12-25 04:02:16.363689+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef41b37a74b1506167b257762e', 'parted', 'shop', 'charge-parted', 1798164136372779, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122502021600000000000005', '{"code_url": "http://127.0.0.1:29478/pay/169becca3d4e5541"}', NULL, NULL, NULL, '2026-12-25 02:03:16.372779+00', '-infinity', 0, '2026-12-25 02:02:16.372779+00', '2026-12-25 02:02:16.399996+00', 'charge', NULL, 'parted', '', '2026-12-25 04:02:16.398365+00');
INSERT INTO payments.movements VALUES ('parted-1', 'parted', 'shop', 'refund-parted-1', 0, 'wechat', '', 300, 'CNY', 1, 'succeeded', '2026122502021600000000000006', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.505842+00', '2026-12-25 02:02:16.547524+00', 'refund', 'ch_01a2aaef41b37a74b1506167b257762e', 'parted-1', '', NULL);
INSERT INTO payments.movements VALUES ('refused-1', 'paid-wechat', 'shop', 'refund-refused-1', 0, 'wechat', '', 300, 'CNY', 1, 'failed', NULL, '{}', 'refused', 'NOT_ENOUGH', '基本账户余额不足，请充值后重新发起', NULL, '-infinity', 0, '2026-12-25 02:02:16.833682+00', '2026-12-25 02:02:16.852837+00', 'refund', 'ch_01a2aaef41967af2b24f8bed85a17f57', 'refused-1', '', NULL);
INSERT INTO payments.movements VALUES ('dp_29364cc6bbea43d88f68c0618bcc6a49', 'dispute_won', 'shop', '', 0, 'stripe', '', 1000, 'USD', 1, 'failed', 'du_65a8975d71910d6e27a8deb0', '{}', 'refused', NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.953674+00', '2026-12-25 02:02:17.022878+00', 'dispute', 'ch_01a2aaef43e977fda6b4de67fd006528', 'dp_29364cc6bbea43d88f68c0618bcc6a49', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef43fe7b4db12f8b3297367340', 'dispute_lost', 'shop', 'charge-dispute_lost', 1798164136958950, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_8f9d8c6001827156b8186e84', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.95895+00', '2026-12-25 02:02:16.963455+00', 'charge', NULL, 'ch_01a2aaef43fe7b4db12f8b3297367340', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:16.95895+00');
INSERT INTO payments.movements VALUES ('dp_f375a3a604764f39919fca0c367dfac0', 'dispute_open', 'shop', '', 0, 'stripe', '', 1000, 'USD', 1, 'pending', 'du_886cbc8c398ff1a713b63899', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.891119+00', '2026-12-25 02:02:16.891119+00', 'dispute', 'ch_01a2aaef439a7673acbe3edace905897', 'dp_f375a3a604764f39919fca0c367dfac0', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef439a7673acbe3edace905897', 'dispute_open', 'shop', 'charge-dispute_open', 1798164136860846, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_6404bd1a5828f8e78bf25501', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.860846+00', '2026-12-25 02:02:16.871618+00', 'charge', NULL, 'ch_01a2aaef439a7673acbe3edace905897', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:16.860846+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef447477418dd484646b2535e6', 'warned', 'shop', 'charge-warned', 1798164137076758, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_83ea11eefa8627a3cd86e1e3', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:17.076758+00', '2026-12-25 02:02:17.084321+00', 'charge', NULL, 'ch_01a2aaef447477418dd484646b2535e6', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:17.076758+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4495735384f5767939313392', 'differsrefunded', 'shop', 'charge-differsrefunded', 1798164137109355, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_bdaf798ba18f6ffb0c7bb23f', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:17.109355+00', '2026-12-25 02:02:17.114831+00', 'charge', NULL, 'ch_01a2aaef4495735384f5767939313392', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:17.109355+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef43e977fda6b4de67fd006528', 'dispute_won', 'shop', 'charge-dispute_won', 1798164136938751, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_b2d77e4dc1b2e1985d57ed5c', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.938751+00', '2026-12-25 02:02:16.942658+00', 'charge', NULL, 'ch_01a2aaef43e977fda6b4de67fd006528', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:16.938751+00');
INSERT INTO payments.movements VALUES ('dp_d09800f13faf436cbaf759d73b8cc7e8', 'dispute_lost', 'shop', '', 0, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'du_151c120917725a848d5aab70', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:16.971863+00', '2026-12-25 02:02:17.025983+00', 'dispute', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'dp_d09800f13faf436cbaf759d73b8cc7e8', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef44a27d0eb89368233558d3eb', 'differsmissing', 'shop', 'charge-differsmissing', 1798164137123055, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122502021700000000000018', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:17.123055+00', '2026-12-25 02:02:17.136965+00', 'charge', NULL, 'differsmissing', '', '2036-11-27 02:02:17.123055+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef44ba74a5a78dc9a0df7d81c6', 'differsamount', 'shop', 'charge-differsamount', 1798164137146481, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122502021700000000000019', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:17.146481+00', '2026-12-25 02:02:17.156186+00', 'charge', NULL, 'differsamount', '', '2036-11-27 02:02:17.146481+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef44cd7c9293984355cc09db8d', 'differsfee', 'shop', 'charge-differsfee', 1798164137165958, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122502021700000000000020', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:17.165958+00', '2026-12-25 02:02:17.172884+00', 'charge', NULL, 'differsfee', '', '2036-11-27 02:02:17.165958+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef44dc74b69edcf4dbd2b639a5', 'differsrefundmissing', 'shop', 'charge-differsrefundmissing', 1798164137180484, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122502021700000000000021', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:17.180484+00', '2026-12-25 02:02:17.19299+00', 'charge', NULL, 'differsrefundmissing', '', '2036-11-27 02:02:17.180484+00');
INSERT INTO payments.movements VALUES ('differsrefundmissing1', 'differsrefundmissing', 'shop', 'refund-differsrefundmissing1', 0, 'alipay', '', 300, 'CNY', 1, 'succeeded', '2026122502021700000000000021', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:17.202705+00', '2026-12-25 02:02:17.209575+00', 'refund', 'ch_01a2aaef44dc74b69edcf4dbd2b639a5', 'differsrefundmissing1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef44fd76d2960ae0b26fe73989', 'differsdisputed', 'shop', 'charge-differsdisputed', 1798164137213570, '2c2p', '', 1000, 'SGD', 1, 'succeeded', '2026122502021700000000000022', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:17.21357+00', '2026-12-25 02:02:17.215254+00', 'charge', NULL, 'differsdisputed', '', '2036-11-27 02:02:17.21357+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef49b97d04b75bfce9bd00cab9', 'waiting', 'shop', 'charge-waiting', 1798164138426228, 'wechat', '', 1000, 'CNY', 1, 'pending', NULL, '{"code_url": "http://127.0.0.1:29478/pay/85e7a0310c0c1e55"}', NULL, NULL, NULL, '2026-12-25 02:03:18.431729+00', '-infinity', 0, '2026-12-25 02:02:18.431729+00', '2026-12-25 02:02:18.454161+00', 'charge', NULL, 'waiting', '', '2026-12-25 04:02:18.453113+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef49e74825ab60a74344f3d3fd', 'paid-wechat', 'shop', '', 0, 'wechat', '', 1000, 'CNY', 1, 'succeeded', 't1', '{}', NULL, NULL, NULL, '2026-12-25 02:02:18.470868+00', '-infinity', 0, '2026-12-25 02:02:18.470868+00', '2026-12-25 02:02:18.478724+00', 'charge', NULL, NULL, '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4a2177e39e1a0a6976106cc2', 'latealipay', 'shop', 'charge-latealipay', 1798164138529818, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122502021800000000000027', '{"code_url": "http://127.0.0.1:29478/pay/25db617700f51a96"}', NULL, NULL, NULL, '2026-12-25 02:03:18.529818+00', '-infinity', 0, '2026-12-25 02:02:18.529818+00', '2026-12-25 02:02:18.541347+00', 'charge', NULL, 'latealipay', '', '2026-12-25 04:02:18.530318+00');
INSERT INTO payments.movements VALUES ('latealipay1', 'latealipay', 'shop', 'refund-latealipay1', 0, 'alipay', '', 300, 'CNY', 1, 'failed', NULL, '{}', 'refused', 'ACQ.SELLER_BALANCE_NOT_ENOUGH', '商户余额不足', NULL, '-infinity', 0, '2026-12-25 02:02:18.554092+00', '2026-12-25 02:02:18.576424+00', 'refund', 'ch_01a2aaef4a2177e39e1a0a6976106cc2', 'latealipay1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4a557bdaab3c3fe60f3a34b3', 'paidalipay', 'shop', 'charge-paidalipay', 1798164138582079, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122502021800000000000028', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:18.582079+00', '2026-12-25 02:02:18.598536+00', 'charge', NULL, 'paidalipay', '', '2036-11-27 02:02:18.582079+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4b7075d7915d5134a85d0a2b', 'latestripe', 'shop', 'charge-latestripe', 1798164138864547, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_ae2aba40b02e2aa78994895d', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:18.864547+00', '2026-12-25 02:02:18.866833+00', 'charge', NULL, 'ch_01a2aaef4b7075d7915d5134a85d0a2b', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:18.864547+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4a717802846c08290435dffc', 'dyingalipay', 'shop', 'charge-dyingalipay', 1798164138609687, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122502021800000000000029', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:18.609687+00', '2026-12-25 02:02:18.629493+00', 'charge', NULL, 'dyingalipay', '', '2036-11-27 02:02:18.609687+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4a977b2c8a3c120e3d5abad5', 'waitingalipay', 'shop', 'charge-waitingalipay', 1798164138648143, 'alipay', 'native', 1000, 'CNY', 1, 'pending', NULL, '{"code_url": "http://127.0.0.1:29478/pay/92fd3ebd218c8e72"}', NULL, NULL, NULL, '2026-12-25 02:03:18.648143+00', '-infinity', 0, '2026-12-25 02:02:18.648143+00', '2026-12-25 02:02:18.657716+00', 'charge', NULL, 'waitingalipay', '', '2026-12-25 04:02:18.649217+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4aa570cea2fc966ab0173f0c', 'latewechat', 'shop', 'charge-latewechat', 1798164138661288, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122502021800000000000031', '{"code_url": "http://127.0.0.1:29478/pay/e528c4acc0740778"}', NULL, NULL, NULL, '2026-12-25 02:03:18.661288+00', '-infinity', 0, '2026-12-25 02:02:18.661288+00', '2026-12-25 02:02:18.674698+00', 'charge', NULL, 'latewechat', '', '2026-12-25 04:02:18.673227+00');
INSERT INTO payments.movements VALUES ('latewechat1', 'latewechat', 'shop', 'refund-latewechat1', 1798164138679966, 'wechat', '', 300, 'CNY', 1, 'failed', NULL, '{}', 'unsent', 'RESOURCE_NOT_EXISTS', '退款单不存在', NULL, '-infinity', 0, '2026-12-25 02:02:18.68063+00', '2026-12-25 02:02:18.703826+00', 'refund', 'ch_01a2aaef4aa570cea2fc966ab0173f0c', 'latewechat1', '', NULL);
INSERT INTO payments.movements VALUES ('latestripe1', 'latestripe', 'shop', 'refund-latestripe1', 1798164138870545, 'stripe', '', 300, 'USD', 1, 'failed', NULL, '{}', 'unsent', NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:18.871292+00', '2026-12-25 02:02:18.874559+00', 'refund', 'ch_01a2aaef4b7075d7915d5134a85d0a2b', 'latestripe1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4ad37abfb1ea76faa0754499', 'paidwechat', 'shop', 'charge-paidwechat', 1798164138708036, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122502021800000000000032', '{"code_url": "http://127.0.0.1:29478/pay/0e271743701ffb8d"}', NULL, NULL, NULL, '2026-12-25 02:03:18.708036+00', '-infinity', 0, '2026-12-25 02:02:18.708036+00', '2026-12-25 02:02:18.731868+00', 'charge', NULL, 'paidwechat', '', '2026-12-25 04:02:18.724739+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4b4d762d8dbfe0697dd43784', 'dyingwechat', 'shop', 'charge-dyingwechat', 1798164138829891, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122502021800000000000033', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:18.829891+00', '2026-12-25 02:02:18.847093+00', 'charge', NULL, 'dyingwechat', '', '2036-11-27 02:02:18.829891+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4b6575bfbfe805e32971ed88', 'waitingwechat', 'shop', 'charge-waitingwechat', 1798164138853507, 'wechat', '', 1000, 'CNY', 1, 'pending', NULL, '{"code_url": "http://127.0.0.1:29478/pay/603d4551a60f58d3"}', NULL, NULL, NULL, '2026-12-25 02:03:18.853507+00', '-infinity', 0, '2026-12-25 02:02:18.853507+00', '2026-12-25 02:02:18.862801+00', 'charge', NULL, 'waitingwechat', '', '2026-12-25 04:02:18.862489+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4b7d7434a0c9414bfc25a01e', 'paidstripe', 'shop', 'charge-paidstripe', 1798164138877429, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_81d07a1efb95bff5e74c6343', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:18.877429+00', '2026-12-25 02:02:18.88005+00', 'charge', NULL, 'ch_01a2aaef4b7d7434a0c9414bfc25a01e', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:18.877429+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4b8374ee986719d48863414b', 'dyingstripe', 'shop', 'charge-dyingstripe', 1798164138883444, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_39da034f0520831f319bbbaf', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:18.883444+00', '2026-12-25 02:02:18.886073+00', 'charge', NULL, 'ch_01a2aaef4b8374ee986719d48863414b', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:18.883444+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4bc37d2289021121a78e6c1d', 'dying2c2p', 'shop', 'charge-dying2c2p', 1798164138948097, '2c2p', '', 1000, 'SGD', 1, 'succeeded', '2026122502021800000000000041', '{"payment_url": "http://127.0.0.1:29478/pay/212062bcdfef7d70", "payment_token": "OWZjNTExNGY4ZmZkNjdlYWMzYTAyZDQwYTk0ODQzNzMwNmI5NWQ0ZGUxNGM4MWUwMDNiMTVkYTRmZTE1NWZmYg=="}', NULL, NULL, NULL, '2026-12-25 02:03:18.948097+00', '-infinity', 0, '2026-12-25 02:02:18.948097+00', '2026-12-25 02:02:18.951896+00', 'charge', NULL, 'dying2c2p', '', '2026-12-25 02:32:18.950784+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4c3b725c9d31c1870249cd54', 'unclearstripe', 'shop', 'charge-unclearstripe', 1798164139067329, 'stripe', '', 1000, 'USD', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:02:21.072568+00', '2026-12-25 02:02:19.067329+00', 0, '2026-12-25 02:02:19.067329+00', '2026-12-25 02:02:19.072568+00', 'charge', NULL, 'ch_01a2aaef4c3b725c9d31c1870249cd54', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:19.067329+00');
INSERT INTO payments.movements VALUES ('paid2c2p1', 'paid2c2p', 'shop', 'refund-paid2c2p1', 1798164139077599, '2c2p', '', 300, 'SGD', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:02:21.098538+00', '2026-12-25 02:02:19.078436+00', 0, '2026-12-25 02:02:19.078436+00', '2026-12-25 02:02:19.098538+00', 'refund', 'ch_01a2aaef4bbe70fe920df70ba97d1d5a', 'paid2c2p1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4c5c7000b5f8f0a6137e6053', 'unclear2c2p', 'shop', 'charge-unclear2c2p', 1798164139100325, '2c2p', '', 1000, 'SGD', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:02:21.10385+00', '2026-12-25 02:02:19.100325+00', 0, '2026-12-25 02:02:19.100325+00', '2026-12-25 02:02:19.10385+00', 'charge', NULL, 'unclear2c2p', '', '2036-11-27 02:02:19.100325+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4c687c65a0eab3567a557a85', 'in-doubt', 'shop', 'charge-in-doubt', 1798164139115712, 'wechat', '', 1000, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:02:21.131963+00', '2026-12-25 02:02:19.115712+00', 0, '2026-12-25 02:02:19.115712+00', '2026-12-25 02:02:19.131963+00', 'charge', NULL, 'in-doubt', '', '2036-11-27 02:02:19.115712+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4b897442b39eb7f12e5ee894', 'waitingstripe', 'shop', 'charge-waitingstripe', 1798164138889388, 'stripe', '', 1000, 'USD', 1, 'pending', 'pi_c33c16a1a3dc43632fb9e09e', '{"client_secret": "pi_c33c16a1a3dc43632fb9e09e_secret_5d5e2f28a3a12a85fe5bd758"}', NULL, NULL, NULL, '2026-12-25 02:03:18.889388+00', '-infinity', 0, '2026-12-25 02:02:18.889388+00', '2026-12-25 02:02:18.896118+00', 'charge', NULL, 'ch_01a2aaef4b897442b39eb7f12e5ee894', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:18.889388+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4b9272f98557bdd8bb852b5d', 'late2c2p', 'shop', 'charge-late2c2p', 1798164138898333, '2c2p', '', 1000, 'SGD', 1, 'succeeded', '2026122502021800000000000039', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:18.898333+00', '2026-12-25 02:02:18.90014+00', 'charge', NULL, 'late2c2p', '', '2036-11-27 02:02:18.898333+00');
INSERT INTO payments.movements VALUES ('late2c2p1', 'late2c2p', 'shop', 'refund-late2c2p1', 1798164138909900, '2c2p', '', 300, 'SGD', 1, 'failed', NULL, '{}', 'unsent', '00', 'Success', NULL, '-infinity', 0, '2026-12-25 02:02:18.910222+00', '2026-12-25 02:02:18.940653+00', 'refund', 'ch_01a2aaef4b9272f98557bdd8bb852b5d', 'late2c2p1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4bbe70fe920df70ba97d1d5a', 'paid2c2p', 'shop', 'charge-paid2c2p', 1798164138942239, '2c2p', '', 1000, 'SGD', 1, 'succeeded', '2026122502021800000000000040', '{"payment_url": "http://127.0.0.1:29478/pay/d00de19bea1c94f7", "payment_token": "ZjNiOTAwZTVjZTY2OTVhNGFiNzlkYjRlYTJiODIyYjVlYTkxOGJiOTE0Mjc3YjQ4YWY2N2UzNDExMmZlMDNmMQ=="}', NULL, NULL, NULL, '2026-12-25 02:03:18.942239+00', '-infinity', 0, '2026-12-25 02:02:18.942239+00', '2026-12-25 02:02:18.945119+00', 'charge', NULL, 'paid2c2p', '', '2026-12-25 02:32:18.944064+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4bcb7d9ba1892ce580fa70f3', 'waiting2c2p', 'shop', 'charge-waiting2c2p', 1798164138956374, '2c2p', '', 1000, 'SGD', 1, 'pending', NULL, '{"payment_url": "http://127.0.0.1:29478/pay/b46f7601e3be8668", "payment_token": "YTVhZGEyMmM0NGEwMWE5OThhZmUyOTNmYTM3MmEyY2ViM2Q0NzJmMGJjZTZlODFkYjZjNzBkYzIwYjk3NjBjMA=="}', NULL, NULL, NULL, '2026-12-25 02:03:18.956374+00', '-infinity', 0, '2026-12-25 02:02:18.956374+00', '2026-12-25 02:02:18.957944+00', 'charge', NULL, 'waiting2c2p', '', '2026-12-25 02:32:18.957687+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4bce7a71a8651e683fe1599e', 'refunding', 'shop', 'charge-refunding', 1798164138958782, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122502021800000000000043', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 02:02:18.958782+00', '2026-12-25 02:02:18.964773+00', 'charge', NULL, 'refunding', '', '2036-11-27 02:02:18.958782+00');
INSERT INTO payments.movements VALUES ('pending-1', 'refunding', 'shop', 'refund-pending-1', 0, 'wechat', '', 300, 'CNY', 1, 'pending', '2026122502021800000000000044', '{}', NULL, NULL, NULL, '2026-12-25 02:03:18.976335+00', '-infinity', 0, '2026-12-25 02:02:18.969562+00', '2026-12-25 02:02:18.976335+00', 'refund', 'ch_01a2aaef4bce7a71a8651e683fe1599e', 'pending-1', '', NULL);
INSERT INTO payments.movements VALUES ('paidalipay1', 'paidalipay', 'shop', 'refund-paidalipay1', 1798164138980835, 'alipay', '', 300, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:02:20.995109+00', '2026-12-25 02:02:18.981212+00', 0, '2026-12-25 02:02:18.981212+00', '2026-12-25 02:02:18.995109+00', 'refund', 'ch_01a2aaef4a557bdaab3c3fe60f3a34b3', 'paidalipay1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4bf476a880ca6ba24aad1c53', 'unclearalipay', 'shop', 'charge-unclearalipay', 1798164138996625, 'alipay', 'native', 1000, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, 'unanswered', NULL, '2026-12-25 02:02:21.015832+00', '-infinity', 0, '2026-12-25 02:02:18.996625+00', '2026-12-25 02:02:19.015832+00', 'charge', NULL, 'unclearalipay', '', '2036-11-27 02:02:18.996625+00');
INSERT INTO payments.movements VALUES ('paidwechat1', 'paidwechat', 'shop', 'refund-paidwechat1', 1798164139020393, 'wechat', '', 300, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:02:21.033783+00', '2026-12-25 02:02:19.02069+00', 0, '2026-12-25 02:02:19.02069+00', '2026-12-25 02:02:19.033783+00', 'refund', 'ch_01a2aaef4ad37abfb1ea76faa0754499', 'paidwechat1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4c1b70288f3174870ff87b1c', 'unclearwechat', 'shop', 'charge-unclearwechat', 1798164139035133, 'wechat', '', 1000, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:02:21.051561+00', '2026-12-25 02:02:19.035133+00', 0, '2026-12-25 02:02:19.035133+00', '2026-12-25 02:02:19.051561+00', 'charge', NULL, 'unclearwechat', '', '2036-11-27 02:02:19.035133+00');
INSERT INTO payments.movements VALUES ('paidstripe1', 'paidstripe', 'shop', 'refund-paidstripe1', 1798164139057869, 'stripe', '', 300, 'USD', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:02:21.065413+00', '2026-12-25 02:02:19.058224+00', 0, '2026-12-25 02:02:19.058224+00', '2026-12-25 02:02:19.065413+00', 'refund', 'ch_01a2aaef4b7d7434a0c9414bfc25a01e', 'paidstripe1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4c987f11a94b3e0ed939eb5f', 'runningalipay', 'shop', 'charge-runningalipay', 1798164139161376, 'alipay', 'native', 1000, 'CNY', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:03:19.161376+00', '2026-12-25 02:02:19.161376+00', 0, '2026-12-25 02:02:19.161376+00', '2026-12-25 02:02:19.161376+00', 'charge', NULL, 'runningalipay', '', '2036-11-27 02:02:19.161376+00');
INSERT INTO payments.movements VALUES ('dying2c2p1', 'dying2c2p', 'shop', 'refund-dying2c2p1', 1798164139164774, '2c2p', '', 300, 'SGD', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:03:19.165644+00', '2026-12-25 02:02:19.165644+00', 0, '2026-12-25 02:02:19.165644+00', '2026-12-25 02:02:19.165644+00', 'refund', 'ch_01a2aaef4bc37d2289021121a78e6c1d', 'dying2c2p1', '', NULL);
INSERT INTO payments.movements VALUES ('dyingalipay1', 'dyingalipay', 'shop', 'refund-dyingalipay1', 1798164139166547, 'alipay', '', 300, 'CNY', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:03:19.166873+00', '2026-12-25 02:02:19.166873+00', 0, '2026-12-25 02:02:19.166873+00', '2026-12-25 02:02:19.166873+00', 'refund', 'ch_01a2aaef4a717802846c08290435dffc', 'dyingalipay1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4c9f7523bced827f50d18e80', 'runningwechat', 'shop', 'charge-runningwechat', 1798164139172411, 'wechat', '', 1000, 'CNY', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:03:19.172411+00', '2026-12-25 02:02:19.172411+00', 0, '2026-12-25 02:02:19.172411+00', '2026-12-25 02:02:19.172411+00', 'charge', NULL, 'runningwechat', '', '2036-11-27 02:02:19.172411+00');
INSERT INTO payments.movements VALUES ('dyingwechat1', 'dyingwechat', 'shop', 'refund-dyingwechat1', 1798164139169663, 'wechat', '', 300, 'CNY', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:03:19.178581+00', '2026-12-25 02:02:19.178581+00', 0, '2026-12-25 02:02:19.178581+00', '2026-12-25 02:02:19.178581+00', 'refund', 'ch_01a2aaef4b4d762d8dbfe0697dd43784', 'dyingwechat1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4ca57c74a40941e78b185cf1', 'running', 'shop', 'charge-running', 1798164139185752, 'stripe', '', 1000, 'USD', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:03:19.185752+00', '2026-12-25 02:02:19.185752+00', 0, '2026-12-25 02:02:19.185752+00', '2026-12-25 02:02:19.185752+00', 'charge', NULL, 'ch_01a2aaef4ca57c74a40941e78b185cf1', 'MoB/6Cq5yw4qNBTg', '2036-11-27 02:02:19.185752+00');
INSERT INTO payments.movements VALUES ('dyingstripe1', 'dyingstripe', 'shop', 'refund-dyingstripe1', 1798164139186895, 'stripe', '', 300, 'USD', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:03:19.187557+00', '2026-12-25 02:02:19.187557+00', 0, '2026-12-25 02:02:19.187557+00', '2026-12-25 02:02:19.187557+00', 'refund', 'ch_01a2aaef4b8374ee986719d48863414b', 'dyingstripe1', '', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aaef4ca57ee7ba8867f4f53b86e0', 'running2c2p', 'shop', 'charge-running2c2p', 1798164139188546, '2c2p', '', 1000, 'SGD', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 02:03:19.188546+00', '2026-12-25 02:02:19.188546+00', 0, '2026-12-25 02:02:19.188546+00', '2026-12-25 02:02:19.188546+00', 'charge', NULL, 'running2c2p', '', '2036-11-27 02:02:19.188546+00');
INSERT INTO payments.movements VALUES ('ch_01a2aaef4c7d73b99b97df7d153d76ed', 'given-up', 'shop', 'charge-given-up', 1798164139133386, 'wechat', '', 1000, 'CNY', 1, 'failed', NULL, '{}', 'unsent', 'operator', NULL, NULL, '-infinity', 0, '2026-12-25 02:02:19.133385+00', '2026-12-25 02:02:19.340144+00', 'charge', NULL, 'given-up', '', '2036-11-27 02:02:19.133385+00');


--
-- Data for Name: order_items; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.order_items VALUES ('new', 'tea', 1, 'free');
INSERT INTO payments.order_items VALUES ('sold-out', 'rare', 1, 'free');
INSERT INTO payments.order_items VALUES ('stocked', 'rare', 1, 'taken');
INSERT INTO payments.order_items VALUES ('waiting', 'tea', 1, 'reserved');


--
-- Data for Name: orders; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.orders VALUES ('new', 'shop', 1000, 'CNY', 'pending', NULL, '2026-12-25 02:02:12.830657+00', '2026-12-25 02:02:12.830657+00', NULL, 0, false, NULL, false, NULL, NULL);
INSERT INTO payments.orders VALUES ('sold-out', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef33e770cf8028f5580ba56336', '2026-12-25 02:02:12.837607+00', '2026-12-25 02:02:18.509014+00', NULL, 0, false, '2036-11-27 02:02:12.842507+00', false, NULL, '2026-12-25 02:02:12.869713+00');
INSERT INTO payments.orders VALUES ('stocked', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef4105706ba326f32a5c3ce588', '2026-12-25 02:02:16.190873+00', '2026-12-25 02:02:16.264207+00', NULL, 0, false, '2036-11-27 02:02:16.211537+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('repaid', 'shop', 1000, 'USD', 'refunded', 'ch_01a2aaef42bd70ababb5922c8a56b10a', '2026-12-25 02:02:16.637271+00', '2026-12-25 02:02:16.707533+00', NULL, 1000, true, '2036-11-27 02:02:16.637271+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('declined', 'shop', 1000, 'USD', 'pending', NULL, '2026-12-25 02:02:16.775649+00', '2026-12-25 02:02:16.786019+00', NULL, 0, false, '2036-11-27 02:02:16.775649+00', false, '2036-11-27 02:02:16.775649+00', NULL);
INSERT INTO payments.orders VALUES ('unsent', 'shop', 1000, 'CNY', 'pending', NULL, '2026-12-25 02:02:16.789816+00', '2026-12-25 02:02:16.826604+00', NULL, 0, false, '2036-11-27 02:02:16.789816+00', false, '2036-11-27 02:02:16.789816+00', NULL);
INSERT INTO payments.orders VALUES ('closed', 'shop', 1000, 'CNY', 'closed', NULL, '2026-12-25 02:02:15.065669+00', '2026-12-25 02:02:16.153904+00', NULL, 0, false, '2036-11-27 02:02:15.065669+00', false, NULL, '2026-12-25 02:02:15.080918+00');
INSERT INTO payments.orders VALUES ('paid-wechat', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef41967af2b24f8bed85a17f57', '2026-12-25 02:02:16.343406+00', '2026-12-25 02:02:16.370219+00', NULL, 0, false, '2036-11-27 02:02:16.343406+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('parted', 'shop', 1000, 'CNY', 'partially_refunded', 'ch_01a2aaef41b37a74b1506167b257762e', '2026-12-25 02:02:16.372779+00', '2026-12-25 02:02:16.556501+00', NULL, 300, false, '2036-11-27 02:02:16.372779+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('dispute_open', 'shop', 1000, 'USD', 'paid', 'ch_01a2aaef439a7673acbe3edace905897', '2026-12-25 02:02:16.860846+00', '2026-12-25 02:02:16.872077+00', NULL, 0, false, '2036-11-27 02:02:16.860846+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('dispute_won', 'shop', 1000, 'USD', 'paid', 'ch_01a2aaef43e977fda6b4de67fd006528', '2026-12-25 02:02:16.938751+00', '2026-12-25 02:02:16.942658+00', NULL, 0, true, '2036-11-27 02:02:16.938751+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('dispute_lost', 'shop', 1000, 'USD', 'paid', 'ch_01a2aaef43fe7b4db12f8b3297367340', '2026-12-25 02:02:16.95895+00', '2026-12-25 02:02:16.963455+00', NULL, 0, true, '2036-11-27 02:02:16.95895+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('returned', 'shop', 1000, 'USD', 'paid', 'ch_01a2aaef4307767aa46eba904c38600b', '2026-12-25 02:02:16.714318+00', '2026-12-25 02:02:18.525297+00', NULL, 0, false, '2036-11-27 02:02:16.714318+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('warned', 'shop', 1000, 'USD', 'paid', 'ch_01a2aaef447477418dd484646b2535e6', '2026-12-25 02:02:17.076758+00', '2026-12-25 02:02:17.084321+00', NULL, 0, true, '2036-11-27 02:02:17.076758+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('differsmissing', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef44a27d0eb89368233558d3eb', '2026-12-25 02:02:17.123055+00', '2026-12-25 02:02:17.137444+00', NULL, 0, false, '2036-11-27 02:02:17.123055+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('differsamount', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef44ba74a5a78dc9a0df7d81c6', '2026-12-25 02:02:17.146481+00', '2026-12-25 02:02:17.156869+00', NULL, 0, false, '2036-11-27 02:02:17.146481+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('differsfee', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef44cd7c9293984355cc09db8d', '2026-12-25 02:02:17.165958+00', '2026-12-25 02:02:17.173207+00', NULL, 0, false, '2036-11-27 02:02:17.165958+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('differsrefundmissing', 'shop', 1000, 'CNY', 'partially_refunded', 'ch_01a2aaef44dc74b69edcf4dbd2b639a5', '2026-12-25 02:02:17.180484+00', '2026-12-25 02:02:17.209755+00', NULL, 300, false, '2036-11-27 02:02:17.180484+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('differsdisputed', 'shop', 1000, 'SGD', 'paid', 'ch_01a2aaef44fd76d2960ae0b26fe73989', '2026-12-25 02:02:17.21357+00', '2026-12-25 02:02:17.215397+00', NULL, 0, false, '2036-11-27 02:02:17.21357+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('differsrefunded', 'shop', 1000, 'USD', 'paid', 'ch_01a2aaef4495735384f5767939313392', '2026-12-25 02:02:17.109355+00', '2026-12-25 02:02:17.115692+00', NULL, 0, false, '2036-11-27 02:02:17.109355+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('waiting', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 02:02:18.418625+00', '2026-12-25 02:02:18.431729+00', 'ch_01a2aaef49b97d04b75bfce9bd00cab9', 0, false, '2036-11-27 02:02:18.431729+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('latealipay', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef4a2177e39e1a0a6976106cc2', '2026-12-25 02:02:18.529818+00', '2026-12-25 02:02:18.541592+00', NULL, 0, false, '2036-11-27 02:02:18.529818+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('paidalipay', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef4a557bdaab3c3fe60f3a34b3', '2026-12-25 02:02:18.582079+00', '2026-12-25 02:02:18.598814+00', NULL, 0, false, '2036-11-27 02:02:18.582079+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('dyingalipay', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef4a717802846c08290435dffc', '2026-12-25 02:02:18.609687+00', '2026-12-25 02:02:18.629744+00', NULL, 0, false, '2036-11-27 02:02:18.609687+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('waitingalipay', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 02:02:18.648143+00', '2026-12-25 02:02:18.648143+00', 'ch_01a2aaef4a977b2c8a3c120e3d5abad5', 0, true, '2036-11-27 02:02:18.648143+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('latewechat', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef4aa570cea2fc966ab0173f0c', '2026-12-25 02:02:18.661288+00', '2026-12-25 02:02:18.674864+00', NULL, 0, false, '2036-11-27 02:02:18.661288+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('paidwechat', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef4ad37abfb1ea76faa0754499', '2026-12-25 02:02:18.708036+00', '2026-12-25 02:02:18.732222+00', NULL, 0, false, '2036-11-27 02:02:18.708036+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('dyingwechat', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef4b4d762d8dbfe0697dd43784', '2026-12-25 02:02:18.829891+00', '2026-12-25 02:02:18.847281+00', NULL, 0, false, '2036-11-27 02:02:18.829891+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('waitingwechat', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 02:02:18.853507+00', '2026-12-25 02:02:18.853507+00', 'ch_01a2aaef4b6575bfbfe805e32971ed88', 0, true, '2036-11-27 02:02:18.853507+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('latestripe', 'shop', 1000, 'USD', 'paid', 'ch_01a2aaef4b7075d7915d5134a85d0a2b', '2026-12-25 02:02:18.864547+00', '2026-12-25 02:02:18.866833+00', NULL, 0, true, '2036-11-27 02:02:18.864547+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('paidstripe', 'shop', 1000, 'USD', 'paid', 'ch_01a2aaef4b7d7434a0c9414bfc25a01e', '2026-12-25 02:02:18.877429+00', '2026-12-25 02:02:18.880816+00', NULL, 0, false, '2036-11-27 02:02:18.877429+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('dyingstripe', 'shop', 1000, 'USD', 'paid', 'ch_01a2aaef4b8374ee986719d48863414b', '2026-12-25 02:02:18.883444+00', '2026-12-25 02:02:18.886472+00', NULL, 0, false, '2036-11-27 02:02:18.883444+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('waitingstripe', 'shop', 1000, 'USD', 'processing', NULL, '2026-12-25 02:02:18.889388+00', '2026-12-25 02:02:18.889388+00', 'ch_01a2aaef4b897442b39eb7f12e5ee894', 0, true, '2036-11-27 02:02:18.889388+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('late2c2p', 'shop', 1000, 'SGD', 'paid', 'ch_01a2aaef4b9272f98557bdd8bb852b5d', '2026-12-25 02:02:18.898333+00', '2026-12-25 02:02:18.900369+00', NULL, 0, false, '2036-11-27 02:02:18.898333+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('paid2c2p', 'shop', 1000, 'SGD', 'paid', 'ch_01a2aaef4bbe70fe920df70ba97d1d5a', '2026-12-25 02:02:18.942239+00', '2026-12-25 02:02:18.945679+00', NULL, 0, false, '2036-11-27 02:02:18.942239+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('dying2c2p', 'shop', 1000, 'SGD', 'paid', 'ch_01a2aaef4bc37d2289021121a78e6c1d', '2026-12-25 02:02:18.948097+00', '2026-12-25 02:02:18.952089+00', NULL, 0, false, '2036-11-27 02:02:18.948097+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('waiting2c2p', 'shop', 1000, 'SGD', 'processing', NULL, '2026-12-25 02:02:18.956374+00', '2026-12-25 02:02:18.956374+00', 'ch_01a2aaef4bcb7d9ba1892ce580fa70f3', 0, true, '2036-11-27 02:02:18.956374+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('refunding', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aaef4bce7a71a8651e683fe1599e', '2026-12-25 02:02:18.958782+00', '2026-12-25 02:02:18.964974+00', NULL, 0, false, '2036-11-27 02:02:18.958782+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('unclearalipay', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 02:02:18.996625+00', '2026-12-25 02:02:18.996625+00', 'ch_01a2aaef4bf476a880ca6ba24aad1c53', 0, true, '2036-11-27 02:02:18.996625+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('unclearwechat', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 02:02:19.035133+00', '2026-12-25 02:02:19.035133+00', 'ch_01a2aaef4c1b70288f3174870ff87b1c', 0, true, '2036-11-27 02:02:19.035133+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('unclearstripe', 'shop', 1000, 'USD', 'processing', NULL, '2026-12-25 02:02:19.067329+00', '2026-12-25 02:02:19.067329+00', 'ch_01a2aaef4c3b725c9d31c1870249cd54', 0, true, '2036-11-27 02:02:19.067329+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('unclear2c2p', 'shop', 1000, 'SGD', 'processing', NULL, '2026-12-25 02:02:19.100325+00', '2026-12-25 02:02:19.100325+00', 'ch_01a2aaef4c5c7000b5f8f0a6137e6053', 0, true, '2036-11-27 02:02:19.100325+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('in-doubt', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 02:02:19.115712+00', '2026-12-25 02:02:19.115712+00', 'ch_01a2aaef4c687c65a0eab3567a557a85', 0, true, '2036-11-27 02:02:19.115712+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('given-up', 'shop', 1000, 'CNY', 'pending', NULL, '2026-12-25 02:02:19.133385+00', '2026-12-25 02:02:19.34186+00', NULL, 0, false, '2036-11-27 02:02:19.133385+00', false, '2036-11-27 02:02:19.133385+00', NULL);
INSERT INTO payments.orders VALUES ('runningalipay', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 02:02:19.161376+00', '2026-12-25 02:02:19.161376+00', 'ch_01a2aaef4c987f11a94b3e0ed939eb5f', 0, true, '2036-11-27 02:02:19.161376+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('runningwechat', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 02:02:19.172411+00', '2026-12-25 02:02:19.172411+00', 'ch_01a2aaef4c9f7523bced827f50d18e80', 0, true, '2036-11-27 02:02:19.172411+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('running', 'shop', 1000, 'USD', 'processing', NULL, '2026-12-25 02:02:19.185752+00', '2026-12-25 02:02:19.185752+00', 'ch_01a2aaef4ca57c74a40941e78b185cf1', 0, true, '2036-11-27 02:02:19.185752+00', false, NULL, NULL);
INSERT INTO payments.orders VALUES ('running2c2p', 'shop', 1000, 'SGD', 'processing', NULL, '2026-12-25 02:02:19.188546+00', '2026-12-25 02:02:19.188546+00', 'ch_01a2aaef4ca57ee7ba8867f4f53b86e0', 0, true, '2036-11-27 02:02:19.188546+00', false, NULL, NULL);


--
-- Data for Name: outbox; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.outbox VALUES ('sold-out', 'order_closed', '', '2026-12-25 02:02:14.992547+00', '2026-12-25 02:02:14.992547+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('closed', 'order_closed', '', '2026-12-25 02:02:16.153904+00', '2026-12-25 02:02:16.153904+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'order_confirmation', '', '2026-12-25 02:02:16.370219+00', '2026-12-25 02:02:16.370219+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('parted', 'order_confirmation', '', '2026-12-25 02:02:16.404631+00', '2026-12-25 02:02:16.404631+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('parted', 'refund_notice', 'parted-1', '2026-12-25 02:02:16.556501+00', '2026-12-25 02:02:16.556501+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('repaid', 'order_confirmation', '', '2026-12-25 02:02:16.690508+00', '2026-12-25 02:02:16.690508+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('repaid', 'refund_notice', 'repaid-1', '2026-12-25 02:02:16.707533+00', '2026-12-25 02:02:16.707533+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('returned', 'order_confirmation', '', '2026-12-25 02:02:16.73074+00', '2026-12-25 02:02:16.73074+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'refund_failed', 'refused-1', '2026-12-25 02:02:16.853531+00', '2026-12-25 02:02:16.853531+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_open', 'order_confirmation', '', '2026-12-25 02:02:16.872077+00', '2026-12-25 02:02:16.872077+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_open', 'dispute_opened', 'dp_f375a3a604764f39919fca0c367dfac0', '2026-12-25 02:02:16.891119+00', '2026-12-25 02:02:16.891119+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_open', 'case_opened', 'dispute:0c90f6dccb029a0be2005a5107c7d753', '2026-12-25 02:02:16.892213+00', '2026-12-25 02:02:16.892213+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_won', 'order_confirmation', '', '2026-12-25 02:02:16.942658+00', '2026-12-25 02:02:16.942658+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_won', 'dispute_opened', 'dp_29364cc6bbea43d88f68c0618bcc6a49', '2026-12-25 02:02:16.953674+00', '2026-12-25 02:02:16.953674+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_won', 'case_opened', 'dispute:a96ad28d3e261ac98637f048588e1461', '2026-12-25 02:02:16.954368+00', '2026-12-25 02:02:16.954368+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_lost', 'order_confirmation', '', '2026-12-25 02:02:16.963455+00', '2026-12-25 02:02:16.963455+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_lost', 'dispute_opened', 'dp_d09800f13faf436cbaf759d73b8cc7e8', '2026-12-25 02:02:16.971863+00', '2026-12-25 02:02:16.971863+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_lost', 'case_opened', 'dispute:f89576587f82cd65158140bfdbc5b39d', '2026-12-25 02:02:16.976439+00', '2026-12-25 02:02:16.976439+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_won', 'dispute_won', 'dp_29364cc6bbea43d88f68c0618bcc6a49', '2026-12-25 02:02:17.022878+00', '2026-12-25 02:02:17.022878+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dispute_lost', 'dispute_lost', 'dp_d09800f13faf436cbaf759d73b8cc7e8', '2026-12-25 02:02:17.025983+00', '2026-12-25 02:02:17.025983+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('warned', 'order_confirmation', '', '2026-12-25 02:02:17.084321+00', '2026-12-25 02:02:17.084321+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('warned', 'case_opened', 'fraud_warning:4119271f21e1769db1999959025fd8fc', '2026-12-25 02:02:17.097666+00', '2026-12-25 02:02:17.097666+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsrefunded', 'order_confirmation', '', '2026-12-25 02:02:17.115692+00', '2026-12-25 02:02:17.115692+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsmissing', 'order_confirmation', '', '2026-12-25 02:02:17.137444+00', '2026-12-25 02:02:17.137444+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsamount', 'order_confirmation', '', '2026-12-25 02:02:17.156869+00', '2026-12-25 02:02:17.156869+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsfee', 'order_confirmation', '', '2026-12-25 02:02:17.173207+00', '2026-12-25 02:02:17.173207+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsrefundmissing', 'order_confirmation', '', '2026-12-25 02:02:17.193163+00', '2026-12-25 02:02:17.193163+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsrefundmissing', 'refund_notice', 'differsrefundmissing1', '2026-12-25 02:02:17.209755+00', '2026-12-25 02:02:17.209755+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsdisputed', 'order_confirmation', '', '2026-12-25 02:02:17.215397+00', '2026-12-25 02:02:17.215397+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsamount', 'case_opened', 'other_amount:d1e9205e70ffa6f3ffefd582ac427cc1', '2026-12-25 02:02:17.390583+00', '2026-12-25 02:02:17.390583+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('stocked', 'case_opened', 'paid_twice:313937c367f4537212d48e856ddfdde0', '2026-12-25 02:02:17.392018+00', '2026-12-25 02:02:17.392018+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('unsent', 'case_opened', 'unknown_payment:ab3e38db692f3dc1369942d5f872a2cf', '2026-12-25 02:02:17.393211+00', '2026-12-25 02:02:17.393211+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsfee', 'case_opened', 'unexpected_fee:34196ba797c654bb0a82d98a4086a3cb', '2026-12-25 02:02:17.50665+00', '2026-12-25 02:02:17.50665+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsrefunded', 'case_opened', 'unknown_refund:cdb022cdccadcc4db3771d692950d83f', '2026-12-25 02:02:17.632048+00', '2026-12-25 02:02:17.632048+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsdisputed', 'case_opened', 'disputed:ee9feec174c6aedd3f2ad675901d766c', '2026-12-25 02:02:17.750943+00', '2026-12-25 02:02:17.750943+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsrefundmissing', 'case_opened', 'missing_refund:f474be7d5928a83724d863e7a031c2b0', '2026-12-25 02:02:17.834795+00', '2026-12-25 02:02:17.834795+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('differsmissing', 'case_opened', 'missing_payment:932961cc9568bf7ccf3f9fef006d4f56', '2026-12-25 02:02:17.87466+00', '2026-12-25 02:02:17.87466+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'payment_not_taken', 'ch_01a2aaef49e74825ab60a74344f3d3fd', '2026-12-25 02:02:18.482024+00', '2026-12-25 02:02:18.482024+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'second_payment:0db34e1102359ec8fd87a977d0df1a1c', '2026-12-25 02:02:18.482955+00', '2026-12-25 02:02:18.482955+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('waiting', 'case_opened', 'amount_mismatch:391bda6b4d4ede5f283aaf163b9a0c2d', '2026-12-25 02:02:18.500171+00', '2026-12-25 02:02:18.500171+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('waiting', 'case_opened', 'earlier_payment:8c308eb611f4c6136707d1e11c60f460', '2026-12-25 02:02:18.50474+00', '2026-12-25 02:02:18.50474+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('nowhere', 'case_opened', 'unknown_order:4978e05ebbe8e089a12d32be1709bef3', '2026-12-25 02:02:18.506066+00', '2026-12-25 02:02:18.506066+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('new', 'case_opened', 'unknown_charge:f906c3d6a136fa200918513985a0732d', '2026-12-25 02:02:18.507232+00', '2026-12-25 02:02:18.507232+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('sold-out', 'order_confirmation', '', '2026-12-25 02:02:18.509014+00', '2026-12-25 02:02:18.509014+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('sold-out', 'case_opened', 'paid_after_close:fe3f17d781c52ecfe389de9443c5515d', '2026-12-25 02:02:18.509774+00', '2026-12-25 02:02:18.509774+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('sold-out', 'case_opened', 'oversold:fe3f17d781c52ecfe389de9443c5515d', '2026-12-25 02:02:18.518525+00', '2026-12-25 02:02:18.518525+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('stocked', 'case_opened', 'refund_undelivered:b1309f9cd68d07e2860fd328fb16f634', '2026-12-25 02:02:18.521691+00', '2026-12-25 02:02:18.521691+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('returned', 'refund_failed', 'returned-1', '2026-12-25 02:02:18.525297+00', '2026-12-25 02:02:18.525297+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('returned', 'case_opened', 'refund_failed:a579d56d581c1b6b1b55f17030106226', '2026-12-25 02:02:18.526803+00', '2026-12-25 02:02:18.526803+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('stocked', 'order_confirmation', '', '2026-12-25 02:02:16.264207+00', '2026-12-25 02:02:16.264207+00', 0, '2026-12-25 02:02:18.528879+00');
INSERT INTO payments.outbox VALUES ('latealipay', 'order_confirmation', '', '2026-12-25 02:02:18.541592+00', '2026-12-25 02:02:18.541592+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('latealipay', 'refund_failed', 'latealipay1', '2026-12-25 02:02:18.576828+00', '2026-12-25 02:02:18.576828+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paidalipay', 'order_confirmation', '', '2026-12-25 02:02:18.598814+00', '2026-12-25 02:02:18.598814+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dyingalipay', 'order_confirmation', '', '2026-12-25 02:02:18.629744+00', '2026-12-25 02:02:18.629744+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('latewechat', 'order_confirmation', '', '2026-12-25 02:02:18.674864+00', '2026-12-25 02:02:18.674864+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paidwechat', 'order_confirmation', '', '2026-12-25 02:02:18.732222+00', '2026-12-25 02:02:18.732222+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dyingwechat', 'order_confirmation', '', '2026-12-25 02:02:18.847281+00', '2026-12-25 02:02:18.847281+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('latestripe', 'order_confirmation', '', '2026-12-25 02:02:18.866833+00', '2026-12-25 02:02:18.866833+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paidstripe', 'order_confirmation', '', '2026-12-25 02:02:18.880816+00', '2026-12-25 02:02:18.880816+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dyingstripe', 'order_confirmation', '', '2026-12-25 02:02:18.886472+00', '2026-12-25 02:02:18.886472+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('late2c2p', 'order_confirmation', '', '2026-12-25 02:02:18.900369+00', '2026-12-25 02:02:18.900369+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('paid2c2p', 'order_confirmation', '', '2026-12-25 02:02:18.945679+00', '2026-12-25 02:02:18.945679+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('dying2c2p', 'order_confirmation', '', '2026-12-25 02:02:18.952089+00', '2026-12-25 02:02:18.952089+00', 0, NULL);
INSERT INTO payments.outbox VALUES ('refunding', 'order_confirmation', '', '2026-12-25 02:02:18.964974+00', '2026-12-25 02:02:18.964974+00', 0, NULL);


--
-- Data for Name: statement_lines; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'alipay', '3c873618-c024-5dce-f296-4685058f3595', 'payment', '2026-12-25 02:02:17+00', 'differsrefundmissing', '2026122502021700000000000021', '', 'differsrefundmissing', false, 'CNY', 1000, 6000, 'CNY', false, 1000, 'ch_01a2aaef44dc74b69edcf4dbd2b639a5', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'alipay', 'dcefff1a-03f3-a04e-aa0e-32151889d169', 'payment', '2026-12-25 02:02:17+00', 'another-program', '2026122502021700000000000025', '', 'another-program', false, 'CNY', 1000, 6000, 'CNY', false, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'alipay', 'f73e19ab-e253-5114-ee19-c0f979675007', 'payment', '2026-12-25 02:02:17+00', 'differsamount', '2026122502021700000000000019', '', 'differsamount', false, 'CNY', 1100, 6000, 'CNY', false, 1000, 'ch_01a2aaef44ba74a5a78dc9a0df7d81c6', 'other_amount');
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'alipay', 'c5b57d9a-ca8d-6ae7-fee5-02921aebd9b4', 'payment', '2026-12-25 02:02:17+00', 'unsent', '2026122502021700000000000023', '', 'unsent', false, 'CNY', 1000, 6000, 'CNY', false, 0, NULL, 'unknown_payment');
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'alipay', 'd2ae50dc-1757-fd02-0616-3753632631aa', 'payment', '2026-12-25 02:02:17+00', 'stocked', '2026122502021700000000000024', '', 'stocked', false, 'CNY', 1000, 6000, 'CNY', false, 0, NULL, 'paid_twice');
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'alipay', '76f887b1-26c7-0d8d-665d-0ddeccaab061', 'payout', '2026-12-25 15:59:59+00', '', '3116345427011452503134535282', '', '', false, 'CNY', -5070, 0, 'CNY', false, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'wechat', '7cd5a066-a1ec-95b3-1b17-2726dadc1c0f', 'payment', '2026-12-25 02:02:16+00', 'stocked', '2026122502021600000000000003', '', 'stocked', true, 'CNY', 1000, 6000, 'CNY', false, 1000, 'ch_01a2aaef4105706ba326f32a5c3ce588', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'wechat', '08251d8e-ad98-49df-0c03-ac0aa679813d', 'payment', '2026-12-25 02:02:16+00', 'paid-wechat', '2026122502021600000000000004', '', 'paid-wechat', true, 'CNY', 1000, 6000, 'CNY', false, 1000, 'ch_01a2aaef41967af2b24f8bed85a17f57', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'wechat', '7af7a50e-65f3-9631-d53a-0676b1cbf0b3', 'payment', '2026-12-25 02:02:16+00', 'parted', '2026122502021600000000000005', '', 'parted', true, 'CNY', 1000, 6000, 'CNY', false, 1000, 'ch_01a2aaef41b37a74b1506167b257762e', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'wechat', '845ea891-dc42-9e2b-7519-46335f074573', 'refund', '2026-12-25 02:02:16+00', 'parted', '2026122502021600000000000005', 'parted-1', 'parted', true, 'CNY', -300, -2000, 'CNY', false, -300, 'parted-1', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'wechat', '858908b8-45d3-a30b-8785-3fc4abcf4dcf', 'payment', '2026-12-25 02:02:17+00', 'differsfee', '2026122502021700000000000020', '', 'differsfee', true, 'CNY', 1000, 112000, 'CNY', true, 1000, 'ch_01a2aaef44cd7c9293984355cc09db8d', 'unexpected_fee');
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'wechat', '645c2d7c-c44b-5559-4db3-4f2325c80e02', 'payout', '2026-12-25 15:59:59+00', '', '8519058126300741738900210541', '', '', false, 'CNY', -3572, 0, 'CNY', false, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', 'bb2cbd50-26c3-3472-9bfb-6a7e29298fca', 'payout', '2026-12-25 23:59:59+00', '', 'po_762147bb5a1984bd06359c67', '', '', false, 'USD', -4290, 0, 'USD', false, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '8b30fd0e-a769-111f-9777-56b6d17526ff', 'payment', '2026-12-25 02:02:17+00', 'ch_01a2aaef4495735384f5767939313392', 'pi_bdaf798ba18f6ffb0c7bb23f', '', 'differsrefunded', true, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aaef4495735384f5767939313392', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '5fe1ef0e-0baa-3a45-26bf-607db82455cd', 'payment', '2026-12-25 02:02:17+00', 'ch_01a2aaef447477418dd484646b2535e6', 'pi_83ea11eefa8627a3cd86e1e3', '', 'warned', true, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aaef447477418dd484646b2535e6', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '1cbbad6c-4117-297c-6ddc-911efbdbf10a', 'payment', '2026-12-25 02:02:16+00', 'ch_01a2aaef43fe7b4db12f8b3297367340', 'pi_8f9d8c6001827156b8186e84', '', 'dispute_lost', true, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aaef43fe7b4db12f8b3297367340', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '5ad763c5-071f-fe71-ce75-fd5913f049d6', 'payment', '2026-12-25 02:02:16+00', 'ch_01a2aaef43e977fda6b4de67fd006528', 'pi_b2d77e4dc1b2e1985d57ed5c', '', 'dispute_won', true, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aaef43e977fda6b4de67fd006528', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '4f891896-aeb5-8d98-b34b-684a80df2b71', 'payment', '2026-12-25 02:02:16+00', 'ch_01a2aaef439a7673acbe3edace905897', 'pi_6404bd1a5828f8e78bf25501', '', 'dispute_open', true, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aaef439a7673acbe3edace905897', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '4e38400a-b1e1-43c3-29a7-b1e0c915fa41', 'refund', '2026-12-25 02:02:16+00', 'ch_01a2aaef4307767aa46eba904c38600b', 'pi_1a14b52b7cc68e3ae9ad0310', 'returned-1', 'returned', true, 'USD', -1000, 0, 'USD', false, -1000, 'returned-1', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '9b5b725c-e8ed-caf9-b25a-14792e77c872', 'payment', '2026-12-25 02:02:16+00', 'ch_01a2aaef4307767aa46eba904c38600b', 'pi_1a14b52b7cc68e3ae9ad0310', '', 'returned', true, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aaef4307767aa46eba904c38600b', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '3577b641-75a3-7370-f376-f5717a4f2d8f', 'refund', '2026-12-25 02:02:16+00', 'ch_01a2aaef42bd70ababb5922c8a56b10a', 'pi_ec86da497805687bbdee9ead', 'repaid-1', 'repaid', true, 'USD', -1000, 0, 'USD', false, -1000, 'repaid-1', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '37ba1f64-3000-5f6c-bcc0-19867d5ed2c5', 'payment', '2026-12-25 02:02:16+00', 'ch_01a2aaef42bd70ababb5922c8a56b10a', 'pi_ec86da497805687bbdee9ead', '', 'repaid', true, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aaef42bd70ababb5922c8a56b10a', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', 'a86bad3e-fb62-5785-252d-d93f4a3f911a', 'refund', '2026-12-25 02:02:18+00', 'ch_01a2aaef4495735384f5767939313392', 'pi_bdaf798ba18f6ffb0c7bb23f', '2026122502021700000000000017', 'differsrefunded', true, 'USD', -500, 0, 'USD', false, 0, NULL, 'unknown_refund');
INSERT INTO payments.statement_lines VALUES ('2026-12-25', '2c2p', 'e708de1c-d4e6-c76e-0831-359c1cb27079', 'payment', '2026-12-25 02:02:17+00', 'differsdisputed', '2026122502021700000000000022', '', 'differsdisputed', true, 'SGD', 1000, 32000, 'SGD', false, 1000, 'ch_01a2aaef44fd76d2960ae0b26fe73989', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', '2c2p', 'ac9997dc-82bb-0b53-2fdf-91641f3954af', 'dispute', '2026-12-25 02:02:18+00', 'differsdisputed', '2026122502021700000000000022', '', 'differsdisputed', true, 'SGD', -1000, 0, 'SGD', false, 0, NULL, 'disputed');
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'alipay', 'd6afc768-5c36-cd0a-fb71-31eebcaff80c', 'refund', '2026-12-25 02:02:17.209575+00', '', '2026122502021700000000000021', 'differsrefundmissing1', 'differsrefundmissing', true, 'CNY', 0, 0, 'CNY', false, -300, 'differsrefundmissing1', 'missing_refund');
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'wechat', '58108e5d-b21c-211e-f20c-68a04aedf408', 'payment', '2026-12-25 02:02:17.136965+00', 'differsmissing', '2026122502021700000000000018', '', 'differsmissing', true, 'CNY', 0, 0, 'CNY', false, 1000, 'ch_01a2aaef44a27d0eb89368233558d3eb', 'missing_payment');


--
-- Data for Name: statement_sums; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.statement_sums VALUES ('stripe', '2026-12-25', 'USD', 'payment', true, 7, 7000, 210000, 7000);
INSERT INTO payments.statement_sums VALUES ('stripe', '2026-12-25', 'USD', 'refund', true, 3, -2500, 0, -2000);
INSERT INTO payments.statement_sums VALUES ('stripe', '2026-12-25', 'USD', 'payout', true, 1, -4290, 0, 0);
INSERT INTO payments.statement_sums VALUES ('2c2p', '2026-12-25', 'SGD', 'dispute', true, 1, -1000, 0, 0);
INSERT INTO payments.statement_sums VALUES ('2c2p', '2026-12-25', 'SGD', 'payment', true, 1, 1000, 32000, 1000);
INSERT INTO payments.statement_sums VALUES ('alipay', '2026-12-25', 'CNY', 'payment', true, 4, 4100, 24000, 2000);
INSERT INTO payments.statement_sums VALUES ('alipay', '2026-12-25', 'CNY', 'payment', false, 1, 1000, 6000, 0);
INSERT INTO payments.statement_sums VALUES ('alipay', '2026-12-25', 'CNY', 'refund', true, 0, 0, 0, -300);
INSERT INTO payments.statement_sums VALUES ('alipay', '2026-12-25', 'CNY', 'payout', true, 1, -5070, 0, 0);
INSERT INTO payments.statement_sums VALUES ('wechat', '2026-12-25', 'CNY', 'payment', true, 4, 4000, 130000, 5000);
INSERT INTO payments.statement_sums VALUES ('wechat', '2026-12-25', 'CNY', 'refund', true, 1, -300, -2000, -300);
INSERT INTO payments.statement_sums VALUES ('wechat', '2026-12-25', 'CNY', 'payout', true, 1, -3572, 0, 0);


--
-- Data for Name: statements; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.statements VALUES ('alipay', '2026-12-25', false, '2026-12-25 02:02:17.367072+00');
INSERT INTO payments.statements VALUES ('alipay', '2026-12-25', true, '2026-12-25 02:02:17.443655+00');
INSERT INTO payments.statements VALUES ('wechat', '2026-12-25', false, '2026-12-25 02:02:17.491115+00');
INSERT INTO payments.statements VALUES ('wechat', '2026-12-25', true, '2026-12-25 02:02:17.574124+00');
INSERT INTO payments.statements VALUES ('stripe', '2026-12-25', false, '2026-12-25 02:02:17.629465+00');
INSERT INTO payments.statements VALUES ('2c2p', '2026-12-25', false, '2026-12-25 02:02:17.741265+00');
INSERT INTO payments.statements VALUES ('alipay', '2026-12-26', false, '2026-12-25 02:02:17.825503+00');
INSERT INTO payments.statements VALUES ('alipay', '2026-12-26', true, '2026-12-25 02:02:17.853838+00');
INSERT INTO payments.statements VALUES ('wechat', '2026-12-26', false, '2026-12-25 02:02:17.868959+00');
INSERT INTO payments.statements VALUES ('wechat', '2026-12-26', true, '2026-12-25 02:02:17.883902+00');
INSERT INTO payments.statements VALUES ('stripe', '2026-12-26', false, '2026-12-25 02:02:17.916377+00');
INSERT INTO payments.statements VALUES ('2c2p', '2026-12-26', false, '2026-12-25 02:02:18.058707+00');
INSERT INTO payments.statements VALUES ('alipay', '2026-12-27', false, '2026-12-25 02:02:18.211015+00');
INSERT INTO payments.statements VALUES ('alipay', '2026-12-27', true, '2026-12-25 02:02:18.252906+00');
INSERT INTO payments.statements VALUES ('wechat', '2026-12-27', false, '2026-12-25 02:02:18.280811+00');
INSERT INTO payments.statements VALUES ('wechat', '2026-12-27', true, '2026-12-25 02:02:18.302537+00');
INSERT INTO payments.statements VALUES ('stripe', '2026-12-27', false, '2026-12-25 02:02:18.3339+00');
INSERT INTO payments.statements VALUES ('2c2p', '2026-12-27', false, '2026-12-25 02:02:18.396489+00');


--
-- Data for Name: payonce_schema_version; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.payonce_schema_version VALUES (7);


--
-- Name: cases_case_id_seq; Type: SEQUENCE SET; Schema: payments; Owner: -
--

SELECT pg_catalog.setval('payments.cases_case_id_seq', 51, true);


--
-- Name: journal_entry_id_seq; Type: SEQUENCE SET; Schema: payments; Owner: -
--

SELECT pg_catalog.setval('payments.journal_entry_id_seq', 194, true);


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
-- Name: movements movements_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.movements
    ADD CONSTRAINT movements_pkey PRIMARY KEY (movement_id);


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
-- Name: statement_lines statement_lines_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.statement_lines
    ADD CONSTRAINT statement_lines_pkey PRIMARY KEY (day, provider, line_id);


--
-- Name: statement_sums statement_sums_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.statement_sums
    ADD CONSTRAINT statement_sums_pkey PRIMARY KEY (day, provider, currency, kind, ours);


--
-- Name: statements statements_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.statements
    ADD CONSTRAINT statements_pkey PRIMARY KEY (provider, day, funds);


--
-- Name: idempotency_keys_expiry; Type: INDEX; Schema: guard; Owner: -
--

CREATE INDEX idempotency_keys_expiry ON guard.idempotency_keys USING btree (expires_at) WHERE (response_status IS NOT NULL);


--
-- Name: idempotency_keys_newest; Type: INDEX; Schema: guard; Owner: -
--

CREATE INDEX idempotency_keys_newest ON guard.idempotency_keys USING btree (created_at, scope COLLATE "POSIX");


--
-- Name: idempotency_keys_open; Type: INDEX; Schema: guard; Owner: -
--

CREATE INDEX idempotency_keys_open ON guard.idempotency_keys USING btree (created_at) WHERE (response_status IS NULL);


--
-- Name: cases_order; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX cases_order ON payments.cases USING btree (order_id);


--
-- Name: cases_resolved; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX cases_resolved ON payments.cases USING btree (resolved_at);


--
-- Name: cases_trade; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX cases_trade ON payments.cases USING btree (lower((detail ->> 'trade_no'::text)) COLLATE "C");


--
-- Name: movements_apart; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX movements_apart ON payments.movements USING btree (kind COLLATE "C", created_at, movement_id, failure_kind COLLATE "C") WHERE ((kind <> 'charge'::text) OR (failure_kind IS NOT NULL));


--
-- Name: movements_back; Type: INDEX; Schema: payments; Owner: -
--

CREATE UNIQUE INDEX movements_back ON payments.movements USING btree (number, provider COLLATE "C") WHERE (kind <> 'charge'::text);


--
-- Name: movements_created; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX movements_created ON payments.movements USING brin (created_at) WITH (autosummarize='on');


--
-- Name: movements_due; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX movements_due ON payments.movements USING btree (due_at) WHERE (due_at IS NOT NULL);


--
-- Name: movements_number; Type: INDEX; Schema: payments; Owner: -
--

CREATE UNIQUE INDEX movements_number ON payments.movements USING btree (number, provider COLLATE "C") WHERE ((kind = 'charge'::text) AND (number IS NOT NULL));


--
-- Name: movements_order; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX movements_order ON payments.movements USING btree (order_id);


--
-- Name: movements_trade; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX movements_trade ON payments.movements USING btree (trade_no COLLATE "C");


--
-- Name: orders_apart; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX orders_apart ON payments.orders USING btree (created_at, order_id) WHERE ((refunded > 0) OR (NOT plain));


--
-- Name: orders_created; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX orders_created ON payments.orders USING btree (merchant, created_at);


--
-- Name: orders_due; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX orders_due ON payments.orders USING btree (due_at) WHERE (due_at IS NOT NULL);


--
-- Name: outbox_due; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX outbox_due ON payments.outbox USING btree (due_at) WHERE (delivered_at IS NULL);


--
-- Name: statement_lines_differences; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX statement_lines_differences ON payments.statement_lines USING btree (provider, day) WHERE (difference IS NOT NULL);


--
-- Name: statement_lines_movement; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX statement_lines_movement ON payments.statement_lines USING btree (movement_id) WHERE (movement_id IS NOT NULL);


--
-- Name: orders charged_orders_stay; Type: TRIGGER; Schema: payments; Owner: -
--

CREATE TRIGGER charged_orders_stay BEFORE DELETE ON payments.orders FOR EACH ROW EXECUTE FUNCTION payments.refuse_order_removal();


--
-- Name: journal journal_is_append_only; Type: TRIGGER; Schema: payments; Owner: -
--

CREATE TRIGGER journal_is_append_only BEFORE DELETE OR UPDATE OR TRUNCATE ON payments.journal FOR EACH STATEMENT EXECUTE FUNCTION payments.refuse_journal_change();


--
-- Name: charges only_for_reading; Type: TRIGGER; Schema: payments; Owner: -
--

CREATE TRIGGER only_for_reading INSTEAD OF INSERT OR DELETE OR UPDATE ON payments.charges FOR EACH ROW EXECUTE FUNCTION payments.refuse_old_write();


--
-- Name: refunds only_for_reading; Type: TRIGGER; Schema: payments; Owner: -
--

CREATE TRIGGER only_for_reading INSTEAD OF INSERT OR DELETE OR UPDATE ON payments.refunds FOR EACH ROW EXECUTE FUNCTION payments.refuse_old_write();


--
-- Name: order_items order_items_order_id_fkey; Type: FK CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.order_items
    ADD CONSTRAINT order_items_order_id_fkey FOREIGN KEY (order_id) REFERENCES payments.orders(order_id);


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
-- Name: TYPE answer; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.answer FROM PUBLIC;
GRANT ALL ON TYPE payments.answer TO payonce_app;


--
-- Name: FUNCTION readable(p_search_path text, p_seqscan text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.readable(p_search_path text, p_seqscan text) FROM PUBLIC;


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
-- Name: TYPE task; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.task FROM PUBLIC;
GRANT ALL ON TYPE payments.task TO payonce_app;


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
-- Name: FUNCTION distribute(p_by text); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.distribute(p_by text) FROM PUBLIC;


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
-- Name: FUNCTION missing_indexes(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.missing_indexes() FROM PUBLIC;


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
-- Name: FUNCTION purge_batch(p_batch integer, p_from timestamp with time zone, p_in_doubt_grace interval, OUT deleted integer, OUT last timestamp with time zone); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.purge_batch(p_batch integer, p_from timestamp with time zone, p_in_doubt_grace interval, OUT deleted integer, OUT last timestamp with time zone) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.purge_batch(p_batch integer, p_from timestamp with time zone, p_in_doubt_grace interval, OUT deleted integer, OUT last timestamp with time zone) TO payonce_app;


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
-- Name: FUNCTION unclaim(p_scope text, p_key text, p_ttl interval); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.unclaim(p_scope text, p_key text, p_ttl interval) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.unclaim(p_scope text, p_key text, p_ttl interval) TO payonce_app;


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
-- Name: FUNCTION add_charge(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_lease interval, p_checkout interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.add_charge(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_lease interval, p_checkout interval) FROM PUBLIC;


--
-- Name: FUNCTION add_refund(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_again payments.movements, p_refund_id text, p_spare text, p_amount bigint, p_lease interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.add_refund(p_scope text, p_key text, p_fence bigint, p_order payments.orders, p_again payments.movements, p_refund_id text, p_spare text, p_amount bigint, p_lease interval) FROM PUBLIC;


--
-- Name: FUNCTION advance(p_order_id text, p_movement_id text, p_status text, p_failure_kind text, p_trade_no text, p_next_action jsonb, p_code text, p_message text, p_payable_until timestamp with time zone, p_give_back boolean, p_completes boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.advance(p_order_id text, p_movement_id text, p_status text, p_failure_kind text, p_trade_no text, p_next_action jsonb, p_code text, p_message text, p_payable_until timestamp with time zone, p_give_back boolean, p_completes boolean) FROM PUBLIC;


--
-- Name: FUNCTION apply_event(p_order payments.orders, p_charge payments.movements, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_give_back boolean, p_respond_by timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_event(p_order payments.orders, p_charge payments.movements, p_event text, p_event_key text, p_trade_no text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_give_back boolean, p_respond_by timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone) TO payonce_app;


--
-- Name: FUNCTION authenticate(p_key_hash bytea); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.authenticate(p_key_hash bytea) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.authenticate(p_key_hash bytea) TO payonce_app;


--
-- Name: FUNCTION authorize(p_key_hash bytea); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.authorize(p_key_hash bytea) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.authorize(p_key_hash bytea) TO payonce_app;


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
-- Name: FUNCTION begin_charge(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_quiet interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.begin_charge(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_quiet interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.begin_charge(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_quiet interval) TO payonce_app;


--
-- Name: FUNCTION begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) TO payonce_app;


--
-- Name: FUNCTION begin_refund(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.begin_refund(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.begin_refund(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) TO payonce_app;


--
-- Name: FUNCTION cancel_order(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.cancel_order(p_merchant text, p_order_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.cancel_order(p_merchant text, p_order_id text) TO payonce_app;


--
-- Name: FUNCTION case_kinds(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.case_kinds() FROM PUBLIC;


--
-- Name: FUNCTION case_message(p_kind text, p_order_id text, p_event_key text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.case_message(p_kind text, p_order_id text, p_event_key text) FROM PUBLIC;


--
-- Name: FUNCTION charge_failed(p_charge payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.charge_failed(p_charge payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION charge_id_at(p_at timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.charge_id_at(p_at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION charge_known_order(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_checkout interval, p_quiet interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.charge_known_order(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_checkout interval, p_quiet interval) FROM PUBLIC;


--
-- Name: FUNCTION charge_of(p_order payments.orders, p_provider text, p_number text, p_trade_no text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.charge_of(p_order payments.orders, p_provider text, p_number text, p_trade_no text) FROM PUBLIC;


--
-- Name: FUNCTION charge_paid(p_charge payments.movements, p_give_back boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.charge_paid(p_charge payments.movements, p_give_back boolean) FROM PUBLIC;


--
-- Name: FUNCTION charge_time(p_charge_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.charge_time(p_charge_id text) FROM PUBLIC;


--
-- Name: FUNCTION check_order(p_order_id text, p_amount bigint, p_currency text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.check_order(p_order_id text, p_amount bigint, p_currency text) FROM PUBLIC;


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
-- Name: FUNCTION claim_outbox(p_batch integer, p_cases boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_outbox(p_batch integer, p_cases boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.claim_outbox(p_batch integer, p_cases boolean) TO payonce_app;


--
-- Name: FUNCTION close_order(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.close_order(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION create_api_key(p_key_hash bytea, p_merchant text, p_label text, p_may text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.create_api_key(p_key_hash bytea, p_merchant text, p_label text, p_may text) FROM PUBLIC;


--
-- Name: FUNCTION create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text) TO payonce_app;


--
-- Name: FUNCTION detail(p_movement payments.movements, p_more jsonb); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.detail(p_movement payments.movements, p_more jsonb) FROM PUBLIC;


--
-- Name: FUNCTION dispute_told(p_charge payments.movements, p_event text, p_dispute_id text, p_amount bigint, p_reason text, p_respond_by timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.dispute_told(p_charge payments.movements, p_event text, p_dispute_id text, p_amount bigint, p_reason text, p_respond_by timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION expire_order(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.expire_order(p_order_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.expire_order(p_order_id text) TO payonce_app;


--
-- Name: FUNCTION finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean) TO payonce_app;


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
-- Name: FUNCTION get_movement(p_merchant text, p_movement_id text, p_kind text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text) TO payonce_app;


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
-- Name: FUNCTION go_on(p_movement payments.movements, p_fence bigint, p_lease interval, p_quiet interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.go_on(p_movement payments.movements, p_fence bigint, p_lease interval, p_quiet interval) FROM PUBLIC;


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
-- Name: FUNCTION leave(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_how text, p_code text, p_message text, p_answered boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.leave(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_how text, p_code text, p_message text, p_answered boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.leave(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_how text, p_code text, p_message text, p_answered boolean) TO payonce_app;


--
-- Name: FUNCTION list_api_keys(p_merchant text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_api_keys(p_merchant text) FROM PUBLIC;


--
-- Name: FUNCTION list_due(p_providers text[], p_movement_id text, p_batch integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_due(p_providers text[], p_movement_id text, p_batch integer) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_due(p_providers text[], p_movement_id text, p_batch integer) TO payonce_app;


--
-- Name: FUNCTION list_expired(p_batch integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_expired(p_batch integer) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_expired(p_batch integer) TO payonce_app;


--
-- Name: FUNCTION list_orders(p_merchant text, p_from timestamp with time zone, p_before timestamp with time zone, p_before_id text, p_status text, p_provider text, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_orders(p_merchant text, p_from timestamp with time zone, p_before timestamp with time zone, p_before_id text, p_status text, p_provider text, p_limit integer) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_orders(p_merchant text, p_from timestamp with time zone, p_before timestamp with time zone, p_before_id text, p_status text, p_provider text, p_limit integer) TO payonce_app;


--
-- Name: FUNCTION lock_stock(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.lock_stock(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION next_deadline(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.next_deadline() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.next_deadline() TO payonce_app;


--
-- Name: FUNCTION not_taken(p_charge payments.movements, p_why text, p_paid_by text, p_give_back boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.not_taken(p_charge payments.movements, p_why text, p_paid_by text, p_give_back boolean) FROM PUBLIC;


--
-- Name: FUNCTION old_charge(p_movement payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.old_charge(p_movement payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION open_case(p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.open_case(p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb) FROM PUBLIC;


--
-- Name: FUNCTION operator_ask(p_charge_id text, p_refund_id text, p_actor text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_ask(p_charge_id text, p_refund_id text, p_actor text) FROM PUBLIC;


--
-- Name: FUNCTION operator_begun_by(p_keys text[], p_scope text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_begun_by(p_keys text[], p_scope text) FROM PUBLIC;


--
-- Name: FUNCTION operator_case_list(p_case_id bigint, p_kind text, p_order_id text, p_state text, p_older_than interval, p_merchant text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_case_list(p_case_id bigint, p_kind text, p_order_id text, p_state text, p_older_than interval, p_merchant text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_decided(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_decided() FROM PUBLIC;


--
-- Name: FUNCTION operator_find(p_numbers text[], p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_find(p_numbers text[], p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_in_doubt(p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_in_doubt(p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_movements(p_kind text, p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_movements(p_kind text, p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_order(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_order(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION operator_orders(p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_orders(p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_orders_of(p_scope text, p_key text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_orders_of(p_scope text, p_key text) FROM PUBLIC;


--
-- Name: FUNCTION operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text) FROM PUBLIC;


--
-- Name: FUNCTION operator_resolve_case(p_case_id bigint, p_actor text, p_reason text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_resolve_case(p_case_id bigint, p_actor text, p_reason text) FROM PUBLIC;


--
-- Name: FUNCTION operator_spelled(p_text text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_spelled(p_text text) FROM PUBLIC;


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
-- Name: FUNCTION record(p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_code text, p_message text, p_give_back boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record(p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_code text, p_message text, p_give_back boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.record(p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_code text, p_message text, p_give_back boolean) TO payonce_app;


--
-- Name: FUNCTION record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.record_charge_inquiry(p_merchant text, p_charge_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) TO payonce_app;


--
-- Name: FUNCTION record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.record_refund_inquiry(p_merchant text, p_refund_id text, p_status text, p_trade_no text, p_failure_code text, p_failure_message text) TO payonce_app;


--
-- Name: FUNCTION refund_ended(p_refund payments.movements, p_before text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.refund_ended(p_refund payments.movements, p_before text) FROM PUBLIC;


--
-- Name: FUNCTION refund_told(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.refund_told(p_order_id text, p_charge_id text, p_event text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text) FROM PUBLIC;


--
-- Name: FUNCTION refusal_of_refund(p_order payments.orders, p_amount bigint); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.refusal_of_refund(p_order payments.orders, p_amount bigint) FROM PUBLIC;


--
-- Name: FUNCTION refuse(p_scope text, p_key text, p_fence bigint, p_outcome text, p_movement payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.refuse(p_scope text, p_key text, p_fence bigint, p_outcome text, p_movement payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION refuse_journal_change(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.refuse_journal_change() FROM PUBLIC;


--
-- Name: FUNCTION refuse_old_write(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.refuse_old_write() FROM PUBLIC;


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
-- Name: FUNCTION replace_charge(p_scope text, p_key text, p_fence bigint, p_order_id text, p_old_id text, p_closed text, p_trade_no text, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_give_back boolean, p_lease interval, p_checkout interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.replace_charge(p_scope text, p_key text, p_fence bigint, p_order_id text, p_old_id text, p_closed text, p_trade_no text, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_give_back boolean, p_lease interval, p_checkout interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.replace_charge(p_scope text, p_key text, p_fence bigint, p_order_id text, p_old_id text, p_closed text, p_trade_no text, p_charge_id text, p_provider text, p_method text, p_terms text, p_number text, p_spare text, p_give_back boolean, p_lease interval, p_checkout interval) TO payonce_app;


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
-- Name: FUNCTION settle_cases(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.settle_cases() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.settle_cases() TO payonce_app;


--
-- Name: FUNCTION statement_add(p_provider text, p_day date[], p_line_id uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_order_id text[], p_ours boolean[], p_currency text[], p_amount bigint[], p_fee bigint[], p_fee_in text[], p_overcharged boolean[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_add(p_provider text, p_day date[], p_line_id uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_order_id text[], p_ours boolean[], p_currency text[], p_amount bigint[], p_fee bigint[], p_fee_in text[], p_overcharged boolean[]) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_add(p_provider text, p_day date[], p_line_id uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_order_id text[], p_ours boolean[], p_currency text[], p_amount bigint[], p_fee bigint[], p_fee_in text[], p_overcharged boolean[]) TO payonce_app;


--
-- Name: FUNCTION statement_cases(p_provider text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_cases(p_provider text) FROM PUBLIC;


--
-- Name: FUNCTION statement_covers(p_provider text, p_zone text, p_day date); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_covers(p_provider text, p_zone text, p_day date) FROM PUBLIC;


--
-- Name: FUNCTION statement_day(p_first date, p_last date); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_day(p_first date, p_last date) FROM PUBLIC;


--
-- Name: FUNCTION statement_differences(p_provider text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_differences(p_provider text) FROM PUBLIC;


--
-- Name: FUNCTION statement_due(p_provider text, p_funds boolean, p_last date); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date) TO payonce_app;


--
-- Name: FUNCTION statement_end(p_provider text, p_funds boolean, p_days date[], p_whole boolean, p_zone text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_end(p_provider text, p_funds boolean, p_days date[], p_whole boolean, p_zone text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_end(p_provider text, p_funds boolean, p_days date[], p_whole boolean, p_zone text) TO payonce_app;


--
-- Name: FUNCTION statement_find(p_line payments.statement_lines); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_find(p_line payments.statement_lines) FROM PUBLIC;


--
-- Name: FUNCTION statement_log(p_first date, p_last date, p_providers text[], p_zones text[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_log(p_first date, p_last date, p_providers text[], p_zones text[]) FROM PUBLIC;


--
-- Name: FUNCTION statement_missing(p_provider text, p_zone text, p_first date, p_last date); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_missing(p_provider text, p_zone text, p_first date, p_last date) FROM PUBLIC;


--
-- Name: FUNCTION statement_open(p_first date, p_last date, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_open(p_first date, p_last date, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION statement_overdue(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_overdue() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_overdue() TO payonce_app;


--
-- Name: FUNCTION statement_settle(p_provider text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_settle(p_provider text) FROM PUBLIC;


--
-- Name: FUNCTION statement_sum(p_provider text, p_days date[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_sum(p_provider text, p_days date[]) FROM PUBLIC;


--
-- Name: FUNCTION take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval) TO payonce_app;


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
-- Name: FUNCTION unclaimed(p_claim guard.result, p_scope text, p_key text, p_order_id text, p_movement_id text, p_lease interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.unclaimed(p_claim guard.result, p_scope text, p_key text, p_order_id text, p_movement_id text, p_lease interval) FROM PUBLIC;


--
-- Name: FUNCTION undelivered(p_refund payments.movements, p_code text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.undelivered(p_refund payments.movements, p_code text) FROM PUBLIC;


--
-- Name: TABLE payonce_schema_version; Type: ACL; Schema: public; Owner: -
--

GRANT SELECT ON TABLE public.payonce_schema_version TO payonce_app;


--
-- PostgreSQL database dump complete
--


