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


--
-- Name: movement_status; Type: DOMAIN; Schema: payments; Owner: -
--

CREATE DOMAIN payments.movement_status AS text;


--
-- Name: DOMAIN movement_status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON DOMAIN payments.movement_status IS 'The status of a charge, refund or dispute.';


--
-- Name: positive_amount; Type: DOMAIN; Schema: payments; Owner: -
--

CREATE DOMAIN payments.positive_amount AS bigint;


--
-- Name: DOMAIN positive_amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON DOMAIN payments.positive_amount IS 'Minor units of a currency, above zero.';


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


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: movements; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.movements (
    movement_id text NOT NULL COLLATE pg_catalog."C",
    order_id text NOT NULL COLLATE pg_catalog."C",
    merchant text NOT NULL COLLATE pg_catalog."C",
    idempotency_key text NOT NULL,
    fence bigint NOT NULL,
    provider text NOT NULL,
    method text DEFAULT ''::text NOT NULL,
    amount payments.positive_amount NOT NULL,
    currency text NOT NULL,
    attempt integer DEFAULT 1 NOT NULL,
    status payments.movement_status NOT NULL,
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
    payable_until timestamp with time zone,
    account text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    metadata jsonb,
    retry_of text COLLATE pg_catalog."C",
    superseded boolean DEFAULT false NOT NULL,
    direct boolean,
    debiting boolean DEFAULT false NOT NULL,
    spent boolean DEFAULT false NOT NULL,
    unmarked boolean DEFAULT false NOT NULL,
    rechecks integer DEFAULT 0 NOT NULL,
    earlier_sent_at timestamp with time zone,
    queried_at timestamp with time zone,
    token text
)
WITH (fillfactor='70');


--
-- Name: TABLE movements; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.movements IS 'One row per attempt at a provider: a charge, a refund or a dispute. Its reference never changes; a new reference is a new row.';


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

COMMENT ON COLUMN payments.movements.attempt IS 'Counts the charges of an order, or the attempts of a refund, from 1.';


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

COMMENT ON COLUMN payments.movements.failure_kind IS 'refused: declined; unsent: the provider did not apply it; closed: it can no longer be paid; returned: it was accepted or paid, then reversed.';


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

COMMENT ON COLUMN payments.movements.sent_at IS 'When the latest request with an unknown result was sent. -infinity: there is none. Null: an automatic refund that is not sent yet.';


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

COMMENT ON COLUMN payments.movements.terms IS 'Charge: a hash of the provider''s own fields; with the same terms the buyer gets the same charge. Refund: a hash of the key that created it.';


--
-- Name: COLUMN movements.payable_until; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.payable_until IS 'Until when the buyer can use next_action; null: as long as the order is open.';


--
-- Name: COLUMN movements.account; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.account IS 'The provider account: a listed merchant''s name, or empty for the account from the environment.';


--
-- Name: COLUMN movements.metadata; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.metadata IS 'The merchant''s string map; null if empty.';


--
-- Name: COLUMN movements.retry_of; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.retry_of IS 'The refund_id, on the second and later attempts of a refund; otherwise null.';


--
-- Name: COLUMN movements.superseded; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.superseded IS 'True: another attempt now represents this refund_id.';


--
-- Name: COLUMN movements.direct; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.direct IS 'True: our request alone moves the money. Null: a version before schema 9 made the attempt, so its failure is not proof.';


--
-- Name: COLUMN movements.debiting; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.debiting IS 'The charge is pending because a debit is in progress, not because the buyer has yet to act.';


--
-- Name: COLUMN movements.spent; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.spent IS 'The provider will not accept this reference for another try.';


--
-- Name: COLUMN movements.unmarked; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.unmarked IS 'Paid under the bare order ID, and no report carried our mark: it could be another system''s payment.';


--
-- Name: COLUMN movements.rechecks; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.rechecks IS 'How many status queries remain although the attempt has a final state.';


--
-- Name: COLUMN movements.earlier_sent_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.earlier_sent_at IS 'While processing: when an earlier holder sent a request whose result is unknown.';


--
-- Name: COLUMN movements.queried_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.queried_at IS 'Charge: when a repeated request last caused a status query. Dispute: the time of the newest report.';


--
-- Name: COLUMN movements.token; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movements.token IS 'Known only to the call that opened the attempt, in case its response is lost. Null: the charge ID serves.';


--
-- Name: charges; Type: VIEW; Schema: payments; Owner: -
--

CREATE VIEW payments.charges AS
 SELECT m.movement_id AS charge_id,
    m.order_id,
    (m.merchant COLLATE "default") AS merchant,
    m.idempotency_key,
    m.fence,
    m.provider,
    m.method,
    (m.amount)::bigint AS amount,
    m.currency,
    m.attempt,
    (m.status)::text AS status,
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
-- Name: evidence; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.evidence AS (
	source text,
	result text,
	conclusive boolean,
	in_flight boolean,
	in_flight_window interval,
	first_request boolean,
	spent boolean,
	retry_after interval,
	kind text,
	provider text,
	account text,
	number text,
	trade_no text,
	mark text,
	order_id text,
	amount bigint,
	currency text,
	other_amount bigint,
	other_currency text,
	paid_at timestamp with time zone,
	next_action jsonb,
	payable_until timestamp with time zone,
	debiting boolean,
	refunded boolean,
	refunded_total bigint,
	refund_number text,
	refund_trade_no text,
	refund_amount bigint,
	undelivered boolean,
	dispute_id text,
	dispute_amount bigint,
	respond_by timestamp with time zone,
	reported_at timestamp with time zone,
	code text,
	message text,
	request_id text,
	prefix text,
	in_use boolean
);


--
-- Name: TYPE evidence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.evidence IS 'What a provider reported about a payment, refund or dispute. What it did not say is null.';


--
-- Name: COLUMN evidence.source; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.source IS 'response, query, webhook, statement or operator.';


--
-- Name: COLUMN evidence.result; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.result IS 'succeeded, pending, declined, closed, returned (money moved and came back), not_applied (rejected for now, or not found) or unknown.';


--
-- Name: COLUMN evidence.conclusive; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.conclusive IS 'The result is the state of the payment or refund itself, so no request in flight can change it.';


--
-- Name: COLUMN evidence.in_flight; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.in_flight IS 'The holder sent a request whose result is unknown.';


--
-- Name: COLUMN evidence.in_flight_window; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.in_flight_window IS 'How long such a request may still take effect.';


--
-- Name: COLUMN evidence.first_request; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.first_request IS 'This is the response to the first request under this reference.';


--
-- Name: COLUMN evidence.spent; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.spent IS 'The reference cannot be used for another try.';


--
-- Name: COLUMN evidence.retry_after; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.retry_after IS 'How long the provider asked not to be called.';


--
-- Name: COLUMN evidence.kind; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.kind IS 'charge or refund.';


--
-- Name: COLUMN evidence.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.provider IS 'The provider.';


--
-- Name: COLUMN evidence.account; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.account IS 'The provider account, as in payments.movements.';


--
-- Name: COLUMN evidence.number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.number IS 'Our reference of the payment.';


--
-- Name: COLUMN evidence.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.trade_no IS 'The provider''s ID of the payment.';


--
-- Name: COLUMN evidence.mark; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.mark IS 'The charge ID that the provider passed back; any other text is another system''s.';


--
-- Name: COLUMN evidence.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.order_id IS 'The order ID that the provider passed back. It labels cases and matches nothing.';


--
-- Name: COLUMN evidence.amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.amount IS 'The amount of the payment, in minor units.';


--
-- Name: COLUMN evidence.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.currency IS 'Its currency.';


--
-- Name: COLUMN evidence.other_amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.other_amount IS 'The same payment in a second currency, with multi-currency pricing.';


--
-- Name: COLUMN evidence.other_currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.other_currency IS 'That currency.';


--
-- Name: COLUMN evidence.paid_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.paid_at IS 'When it was paid, by the provider''s clock.';


--
-- Name: COLUMN evidence.next_action; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.next_action IS 'What the buyer needs to pay.';


--
-- Name: COLUMN evidence.payable_until; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.payable_until IS 'Until when the buyer can use next_action.';


--
-- Name: COLUMN evidence.debiting; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.debiting IS 'A debit is in progress.';


--
-- Name: COLUMN evidence.refunded; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.refunded IS 'Some or all of the payment has been refunded.';


--
-- Name: COLUMN evidence.refunded_total; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.refunded_total IS 'How much, if the provider says.';


--
-- Name: COLUMN evidence.refund_number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.refund_number IS 'The merchant reference of a refund.';


--
-- Name: COLUMN evidence.refund_trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.refund_trade_no IS 'The provider''s ID of the refund.';


--
-- Name: COLUMN evidence.refund_amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.refund_amount IS 'Its amount.';


--
-- Name: COLUMN evidence.undelivered; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.undelivered IS 'The refund waits at the provider, because it cannot reach the buyer.';


--
-- Name: COLUMN evidence.dispute_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.dispute_id IS 'The provider''s ID of a dispute or warning.';


--
-- Name: COLUMN evidence.dispute_amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.dispute_amount IS 'The disputed amount.';


--
-- Name: COLUMN evidence.respond_by; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.respond_by IS 'The deadline for contesting the dispute.';


--
-- Name: COLUMN evidence.reported_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.reported_at IS 'When the reported state of the dispute held.';


--
-- Name: COLUMN evidence.code; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.code IS 'The provider''s code, or the reason of a dispute.';


--
-- Name: COLUMN evidence.message; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.message IS 'The provider''s explanation.';


--
-- Name: COLUMN evidence.request_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.request_id IS 'The provider''s ID of the call.';


--
-- Name: COLUMN evidence.prefix; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.prefix IS 'The start of our references on this account.';


--
-- Name: COLUMN evidence.in_use; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.evidence.in_use IS 'An unpaid trade with other terms has this reference: a lost attempt, or another system''s.';


--
-- Name: match; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.match AS (
	outcome text,
	charge payments.movements,
	refund payments.movements
);


--
-- Name: TYPE match; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.match IS 'The result of match_attempt.';


--
-- Name: COLUMN match.outcome; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.match.outcome IS 'matched; unknown: no such charge; foreign: another system''s; amount_mismatch; earlier_payment: older than the charge; unknown_refund; other_payment or other_refund: our reference with a second provider ID.';


--
-- Name: COLUMN match.charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.match.charge IS 'The charge, unless the outcome is unknown.';


--
-- Name: COLUMN match.refund; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.match.refund IS 'The refund attempt, if one was found.';


--
-- Name: movement_result; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.movement_result AS (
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
-- Name: TYPE movement_result; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.movement_result IS 'The result of a function for charges and refunds: guard.result with more outcomes and the attempt.';


--
-- Name: COLUMN movement_result.outcome; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.outcome IS 'What happened; the functions'' comments list the outcomes.';


--
-- Name: COLUMN movement_result.fence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.fence IS 'As in guard.result.';


--
-- Name: COLUMN movement_result.recovered; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.recovered IS 'True: the money may have moved, so that the provider is to be asked first.';


--
-- Name: COLUMN movement_result.response_status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.response_status IS 'As in guard.result.';


--
-- Name: COLUMN movement_result.response_headers; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.response_headers IS 'As in guard.result.';


--
-- Name: COLUMN movement_result.response_body; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.response_body IS 'As in guard.result.';


--
-- Name: COLUMN movement_result.retry_after_ms; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.retry_after_ms IS 'As in guard.result.';


--
-- Name: COLUMN movement_result.quiet; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.quiet IS 'True: the order and the reference allow the request to be sent, or sent again.';


--
-- Name: COLUMN movement_result.number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.number IS 'Of the charge that was asked for and is new: the number that it got.';


--
-- Name: COLUMN movement_result.at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.at IS 'Of the charge that was asked for and is new: when it began.';


--
-- Name: COLUMN movement_result.expires_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.expires_at IS 'Of the charge that was asked for and is new: when its order closes; null: never.';


--
-- Name: COLUMN movement_result.movement; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.movement IS 'The charge or refund; null where it is the new charge that was asked for.';


--
-- Name: COLUMN movement_result.charge; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.movement_result.charge IS 'Of a refund: the charge whose money goes back.';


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
-- Name: order_status; Type: DOMAIN; Schema: payments; Owner: -
--

CREATE DOMAIN payments.order_status AS text;


--
-- Name: DOMAIN order_status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON DOMAIN payments.order_status IS 'The status of an order.';


--
-- Name: recovery; Type: TYPE; Schema: payments; Owner: -
--

CREATE TYPE payments.recovery AS (
	detected_at timestamp with time zone,
	since timestamp with time zone,
	ends_after timestamp with time zone,
	swept_to text,
	listed text[],
	ended_at timestamp with time zone
);


--
-- Name: TYPE recovery; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TYPE payments.recovery IS 'A row of payments.recoveries. Each Citus worker has that table for itself, so a distributed function cannot return its row type.';


--
-- Name: COLUMN recovery.detected_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recovery.detected_at IS 'As in payments.recoveries.';


--
-- Name: COLUMN recovery.since; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recovery.since IS 'As in payments.recoveries.';


--
-- Name: COLUMN recovery.ends_after; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recovery.ends_after IS 'As in payments.recoveries.';


--
-- Name: COLUMN recovery.swept_to; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recovery.swept_to IS 'As in payments.recoveries.';


--
-- Name: COLUMN recovery.listed; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recovery.listed IS 'As in payments.recoveries.';


--
-- Name: COLUMN recovery.ended_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recovery.ended_at IS 'As in payments.recoveries.';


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

COMMENT ON COLUMN payments.task.task IS 'query the provider; close the charge; send an automatic refund; resend it after a query; or skip.';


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

COMMENT ON COLUMN payments.task.quiet IS 'For servers of schema version 7.';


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
-- Name: begin_request(text, text, text, bytea, bytea, boolean, interval, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.begin_request(p_scope text, p_key text, p_target text, p_request_hash bytea, p_previous_hash bytea DEFAULT NULL::bytea, p_recovers boolean DEFAULT false, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, OUT outcome text, OUT fence bigint, OUT recovered boolean, OUT downstream_key text, OUT response_status integer, OUT response_headers jsonb, OUT response_body bytea) RETURNS record
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '250ms'
    AS $$
DECLARE
    v_path   text := guard.request_path(p_target);
    v_claim  guard.result;
    v_digest text;
BEGIN
    v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => v_path,
                           p_request_hash => p_request_hash, p_lease => least(p_lease, p_ttl), p_ttl => p_ttl);
    IF v_claim.outcome = 'mismatch' AND p_previous_hash <> p_request_hash THEN
        v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => v_path,
                               p_request_hash => p_previous_hash, p_lease => least(p_lease, p_ttl), p_ttl => p_ttl);
    END IF;
    outcome := v_claim.outcome;
    recovered := v_claim.recovered;
    response_status := v_claim.response_status;
    response_headers := v_claim.response_headers;
    response_body := v_claim.response_body;

    IF recovered AND p_recovers IS NOT TRUE THEN
        -- Nobody will use the new fence, so a holder that only stalled keeps its own.
        -- Not so past the TTL, when the row may describe a different request.
        UPDATE guard.idempotency_keys AS k
           SET lease_until = k.locked_at,
               fence = CASE WHEN k.created_at < k.locked_at THEN k.fence - 1 ELSE k.fence END
         WHERE k.scope = p_scope AND k.key = p_key;
        outcome := 'in_doubt';
    ELSIF outcome = 'claimed' THEN
        fence := v_claim.fence;
        -- Providers remember this value: the formula must never change. UUID version 8.
        v_digest := encode(sha256(convert_to(ARRAY[p_scope, p_key, v_path]::text, 'UTF8') || p_request_hash), 'hex');
        downstream_key := (left(v_digest, 12) || '8' || substr(v_digest, 14, 3) || '8' || substr(v_digest, 18, 15))::uuid::text;
    END IF;
END;
$$;


--
-- Name: FUNCTION begin_request(p_scope text, p_key text, p_target text, p_request_hash bytea, p_previous_hash bytea, p_recovers boolean, p_lease interval, p_ttl interval, OUT outcome text, OUT fence bigint, OUT recovered boolean, OUT downstream_key text, OUT response_status integer, OUT response_headers jsonb, OUT response_body bytea); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.begin_request(p_scope text, p_key text, p_target text, p_request_hash bytea, p_previous_hash bytea, p_recovers boolean, p_lease interval, p_ttl interval, OUT outcome text, OUT fence bigint, OUT recovered boolean, OUT downstream_key text, OUT response_status integer, OUT response_headers jsonb, OUT response_body bytea) IS 'claim for HTTP middleware; end the request with finish_request. p_target is method, path and query, of any length.
p_previous_hash also matches a stored key, for callers whose fingerprint has changed. The outcomes of claim, and:
  in_doubt  an earlier attempt may have done the work, and p_recovers is false: respond with 409.
downstream_key is a UUID that is the same for every attempt of this request. Raises 55P03 after 250 ms behind a lock.';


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
-- Name: detect_loss(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.detect_loss() RETURNS timestamp with time zone
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_at timestamptz;
BEGIN
    SELECT c.loss_detected_at INTO v_at FROM guard.continuity AS c WHERE c.only_row AND c.xmin = c.stamp;
    IF FOUND THEN
        RETURN v_at;
    END IF;
    INSERT INTO guard.continuity AS c VALUES (true, '0', NULL)
    ON CONFLICT (only_row) DO UPDATE SET stamp = excluded.stamp WHERE c.xmin <> c.stamp;
    IF FOUND THEN
        PERFORM guard.mark_loss(clock_timestamp());
    END IF;
    RETURN (SELECT c.loss_detected_at FROM guard.continuity AS c WHERE c.only_row);
END;
$$;


--
-- Name: FUNCTION detect_loss(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.detect_loss() IS 'Returns when a possible loss of commits (a promotion, restore or crash) was first detected, or null. Records a new one.';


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
         ORDER BY p.proname <> 'claim', p.proname -- its result type must reach the workers first
    LOOP
        IF v_function.by_key THEN
            EXECUTE format('SELECT create_distributed_function(%L, %L, %L)', v_function.signature, 'p_' || v_by, c_table);
        ELSE
            EXECUTE format('SELECT create_distributed_function(%L)', v_function.signature);
        END IF;
    END LOOP;
    -- Citus creates a function on a worker with the default right for PUBLIC.
    REVOKE ALL ON ALL ROUTINES IN SCHEMA guard FROM PUBLIC;
END;
$$;


--
-- Name: FUNCTION distribute(p_by text); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.distribute(p_by text) IS 'On a Citus cluster, to be called on the coordinator: distributes the table by p_by (key or scope; null: as it is, at first by
key) and the functions likewise, so that claim and complete run on the worker that holds the key. Safe to call again. For the guard
alone: payonce migrate --distribute distributes the payment service. Raises IK013 where Citus (11 or newer) is not installed in this database, IK014 for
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
-- Name: finish_request(text, text, bigint, boolean, text, bytea, integer, jsonb, bytea, boolean, text, boolean, boolean, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.finish_request(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_target text, p_request_hash bytea, p_status integer, p_headers jsonb, p_body bytea, p_no_effect boolean DEFAULT false, p_transaction text DEFAULT 'none'::text, p_recovers boolean DEFAULT false, p_store_408 boolean DEFAULT false, p_ttl interval DEFAULT '24:00:00'::interval) RETURNS guard.result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_no_effect boolean := p_no_effect OR p_status IN (307, 308, 401, 425, 429);
    v_final     boolean := NOT v_no_effect AND p_status < 500 AND (p_status <> 408 OR p_store_408);
    v_success   boolean := v_final AND p_status < 400;
    v_held      boolean;
    v_row       guard.idempotency_keys;
    v_result    guard.result;
BEGIN
    IF (p_transaction IN ('none', 'open', 'ended')) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_transaction must be none, open or ended' USING ERRCODE = 'IK016';
    END IF;
    IF p_transaction = 'open' AND v_success IS NOT TRUE THEN
        v_result.outcome := 'failed';
        RETURN v_result;
    END IF;

    -- A success is never stored apart from the rows that it reports.
    IF v_final AND NOT (v_success AND p_transaction = 'ended') THEN
        IF p_body IS NULL THEN
            p_status := 409;
            p_headers := jsonb_build_object('Content-Type', 'application/problem+json');
            p_body := convert_to(jsonb_build_object(
                'type', 'https://github.com/payonce/payonce/blob/main/docs/problems.md#answer_not_stored',
                'title', 'The work was done; its answer was too large to be stored',
                'detail', 'Only the first caller received the response. Look up the result instead of retrying.',
                'status', p_status, 'code', 'answer_not_stored', 'retry', 'never')::text, 'UTF8');
        END IF;
        v_result := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => p_fence,
                                   p_status => p_status, p_headers => p_headers, p_body => p_body);
        -- A late result is still the result: keep it unless another attempt is running.
        IF v_result.outcome <> 'completed' AND p_transaction = 'none' THEN
            v_result := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => guard.request_path(p_target),
                                    p_request_hash => p_request_hash, p_lease => least(p_ttl, interval '1 minute'), p_ttl => p_ttl);
            IF v_result.outcome = 'claimed' THEN
                v_result := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_result.fence,
                                           p_status => p_status, p_headers => p_headers, p_body => p_body);
            END IF;
        END IF;
        IF v_result.outcome = 'completed' THEN
            v_result.response_body := NULL; -- the caller has it
            RETURN v_result;
        END IF;
        v_result := NULL;
        v_held := false;
    ELSIF v_no_effect AND NOT p_recovered OR p_transaction = 'ended' AND NOT p_recovers THEN
        v_held := guard.release(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_result.outcome := 'released';
    ELSE
        v_held := guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_result.outcome := 'abandoned';
    END IF;
    IF v_final THEN
        v_result.outcome := CASE WHEN v_held THEN 'failed' ELSE 'conflict' END;
    END IF;

    -- Another attempt may have won, or a commit that seemed lost went through.
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
    IF v_row.completed_at IS NOT NULL
        AND (v_row.fence = p_fence OR v_row.request_hash = p_request_hash AND v_row.request_path = guard.request_path(p_target))
    THEN
        IF current_setting('synchronous_standby_names') <> '' THEN -- see guard.claim
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
        v_result.outcome := CASE WHEN v_row.fence = p_fence THEN 'completed' ELSE 'replay' END;
        v_result.response_status := v_row.response_status;
        v_result.response_headers := v_row.response_headers;
        v_result.response_body := v_row.response_body;
    END IF;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION finish_request(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_target text, p_request_hash bytea, p_status integer, p_headers jsonb, p_body bytea, p_no_effect boolean, p_transaction text, p_recovers boolean, p_store_408 boolean, p_ttl interval); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.finish_request(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_target text, p_request_hash bytea, p_status integer, p_headers jsonb, p_body bytea, p_no_effect boolean, p_transaction text, p_recovers boolean, p_store_408 boolean, p_ttl interval) IS 'Ends a request that begin_request claimed. Safe to repeat. 307, 308, 401, 425, 429 and p_no_effect release the key; 5xx and
408 (unless p_store_408) leave it in doubt; any other response is stored. A null p_body means too large to store. Outcomes:
  completed, released, abandoned  send the handler''s response.
  replay                          send the response in this row.
  conflict                        another attempt took the key over: respond with 409.
  failed                          the handler''s transaction did not commit: respond with 500.
If the handler has a transaction, call this inside it with p_transaction = open, and commit only on completed. Otherwise, or
if the commit fails, roll back and call again with ended. That releases the key after a failure, unless p_recovers is set.
Raises IK016 for another p_transaction, and the errors of complete.';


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
    PERFORM 1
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
-- Name: is_distributed(); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.is_distributed() RETURNS boolean
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
BEGIN
    IF to_regclass('pg_catalog.pg_dist_partition') IS NOT NULL THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        RETURN EXISTS (SELECT 1 FROM pg_dist_partition AS d WHERE d.logicalrelid = 'guard.idempotency_keys'::regclass);
    END IF;
    RETURN false;
END;
$$;


--
-- Name: FUNCTION is_distributed(); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.is_distributed() IS 'True if Citus has distributed the keys.';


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
-- Name: is_recovering(interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.is_recovering(p_ttl interval DEFAULT '24:00:00'::interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN coalesce(guard.detect_loss() + p_ttl > clock_timestamp(), false);
END;
$$;


--
-- Name: FUNCTION is_recovering(p_ttl interval); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.is_recovering(p_ttl interval) IS 'True for p_ttl after a possible loss of commits. A key that looks new may then have been used: treat it as recovered.';


--
-- Name: mark_loss(timestamp with time zone); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.mark_loss(p_at timestamp with time zone) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    INSERT INTO guard.continuity VALUES (true, '0', p_at)
    ON CONFLICT (only_row) DO UPDATE SET loss_detected_at = p_at;
    -- Not pg_current_xact_id(): under a savepoint, xmin is the subtransaction's ID.
    UPDATE guard.continuity AS c SET stamp = c.xmin WHERE c.only_row;
END;
$$;


--
-- Name: FUNCTION mark_loss(p_at timestamp with time zone); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.mark_loss(p_at timestamp with time zone) IS 'For the owner: records a loss of commits that cannot be detected, or ends the recovery window if p_at is null.';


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
-- Name: once(text, text, interval); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.once(p_scope text, p_key text, p_ttl interval DEFAULT '30 days'::interval) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_claim guard.result;
BEGIN
    v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => 'once', p_request_hash => sha256(''),
                           p_lease => interval '1 second', p_ttl => p_ttl);
    IF v_claim.outcome = 'replay' THEN
        RETURN false;
    END IF;
    -- Returning false here would drop a message that was never processed.
    IF v_claim.outcome <> 'claimed' OR v_claim.recovered THEN
        RAISE EXCEPTION 'this key belongs to a request: give once a scope of its own' USING ERRCODE = 'IK015';
    END IF;
    PERFORM guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence,
                           p_status => 204, p_headers => NULL, p_body => NULL);
    RETURN true;
END;
$$;


--
-- Name: FUNCTION once(p_scope text, p_key text, p_ttl interval); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.once(p_scope text, p_key text, p_ttl interval) IS 'True the first time a key is seen, false for a duplicate within p_ttl (1 second to 3650 days). Call it in the transaction
that does the work: a rollback forgets the key. Raises IK001, IK002, IK006, and IK015 if a request uses the key.';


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
    IF guard.is_distributed() THEN
        -- Citus has no recursive queries across shards. The plain comparison selects the scope's shard.
        v_where := v_where || coalesce(' AND k.scope = ' || quote_literal(p_scope), '');
    ELSIF p_scope IS NOT NULL OR p_prefix <> '' THEN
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
    AS $_$
-- @plpgsql_check_options: other_warnings = off, extra_warnings = off
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_rows  tid[];
    v_error text;
BEGIN
    IF guard.is_distributed() THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        -- Citus cannot lock rows across shards, so each shard commits a batch of its own. The next
        -- batch starts at the shard that is furthest behind. A worker that is down is left out.
        SELECT coalesce(sum((b.batch ->> 0)::int), 0), min((b.batch ->> 1)::timestamptz) FILTER (WHERE (b.batch ->> 0)::int = p_batch),
               CASE WHEN NOT bool_or(s.success) THEN min(s.result) END
          INTO deleted, last, v_error
          FROM run_command_on_shards('guard.idempotency_keys', format($query$
                   WITH gone AS (
                       DELETE FROM %%1$s WHERE ctid = ANY ((
                           ARRAY(SELECT ctid FROM %%1$s WHERE response_status IS NOT NULL AND expires_at BETWEEN %2$L AND %3$L
                                  ORDER BY expires_at LIMIT %1$s FOR UPDATE SKIP LOCKED)
                           || ARRAY(SELECT ctid FROM %%1$s WHERE response_status IS NULL AND expires_at <= %4$L AND lease_until <= %3$L
                                     LIMIT %1$s FOR UPDATE SKIP LOCKED))[:%1$s])
                       RETURNING expires_at, response_status)
                   SELECT jsonb_build_array(count(*), max(expires_at) FILTER (WHERE response_status IS NOT NULL)) FROM gone
               $query$, p_batch, to_jsonb(p_from) ->> 0, to_jsonb(v_now) ->> 0, to_jsonb(v_now - p_in_doubt_grace) ->> 0)) AS s,
               LATERAL (SELECT CASE WHEN s.success THEN s.result::jsonb END) AS b (batch);
        IF v_error IS NOT NULL THEN
            RAISE EXCEPTION 'no shard could be purged: %', v_error USING ERRCODE = '57P03';
        END IF;
        RETURN;
    END IF;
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
$_$;


--
-- Name: FUNCTION purge_batch(p_batch integer, p_from timestamp with time zone, p_in_doubt_grace interval, OUT deleted integer, OUT last timestamp with time zone); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.purge_batch(p_batch integer, p_from timestamp with time zone, p_in_doubt_grace interval, OUT deleted integer, OUT last timestamp with time zone) IS 'Internal: one batch of the procedure purge. Deletes at most p_batch keys that expired at p_from or later, and says how many
it deleted and when the last of them expired. On Citus, p_batch is per shard.';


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
-- Name: request_path(text); Type: FUNCTION; Schema: guard; Owner: -
--

CREATE FUNCTION guard.request_path(p_target text) RETURNS text
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF char_length(p_target) > 2048 THEN
        -- decode is immutable and convert_to is not; chr(92) is the backslash.
        RETURN 'sha256:' || encode(sha256(decode(replace(p_target, chr(92), repeat(chr(92), 2)), 'escape')), 'hex');
    END IF;
    RETURN p_target;
END;
$$;


--
-- Name: FUNCTION request_path(p_target text); Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON FUNCTION guard.request_path(p_target text) IS 'Internal: the target itself, or its hash if it is longer than claim accepts.';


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
        ('IK015', 'scope_shared', 'the key given to once belongs to a request'),
        ('IK016', 'invalid_transaction', 'the transaction state is not none, open or ended'),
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
          FROM (SELECT 1 FROM guard.idempotency_keys AS k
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
    RETURN 12;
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
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_charge_id),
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
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_refund_id),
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
    amount payments.positive_amount NOT NULL,
    currency text NOT NULL,
    status payments.order_status NOT NULL,
    paid_charge_id text,
    created_at timestamp with time zone NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    open_charge_id text,
    refunded bigint DEFAULT 0 NOT NULL,
    plain boolean DEFAULT false NOT NULL,
    expires_at timestamp with time zone,
    ends boolean DEFAULT false NOT NULL,
    due_at timestamp with time zone,
    cancelled_at timestamp with time zone,
    listed boolean DEFAULT false NOT NULL,
    metadata jsonb,
    adopted boolean DEFAULT false NOT NULL
)
WITH (fillfactor='80');


--
-- Name: TABLE orders; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.orders IS 'One row per order. Its amount and currency never change; its status moves backward only when a refund that succeeded fails.';


--
-- Name: COLUMN orders.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.order_id IS 'The merchant''s order ID, 1 to 64 characters. Unique per merchant, and among all orders that are not listed.';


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
-- Name: COLUMN orders.listed; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.listed IS 'True: created while its merchant was in the merchants file. It uses that merchant''s stock, and its event IDs name the merchant.';


--
-- Name: COLUMN orders.metadata; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.metadata IS 'The merchant''s string map; null if empty. Never changes.';


--
-- Name: COLUMN orders.adopted; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.orders.adopted IS 'Rebuilt from a payment. Its merchant may create it once more, to supply its items and metadata.';


--
-- Name: add_charge(payments.orders, payments.movements, text, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.add_charge(p_order payments.orders, p_request payments.movements, p_stem text, p_lease interval) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_ends    timestamptz := p_order.expires_at;
    v_attempt int;
    v_ordinal int;
    v_number  text;
    v_row     payments.movements;
BEGIN
    IF NOT payments.reserve_stock(p_merchant => p_order.merchant, p_order_id => p_order.order_id) THEN
        RETURN payments.reject_request(p_request => p_request, p_outcome => 'out_of_stock');
    END IF;

    -- Should the earlier request arrive after all, the provider recognizes the reference, if it still remembers it.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = p_order.merchant AND m.order_id = p_order.order_id
       -- IS TRUE hides these from the planner, which on a small table would pick an index that later holds every charge.
       AND (m.kind = 'charge' AND m.failure_kind = 'unsent' AND m.number IS NOT NULL AND m.created_at > v_now - interval '12 hours') IS TRUE
       AND NOT m.spent AND m.updated_at > v_now - interval '1 hour'
       AND (m.provider, m.account, m.method, m.terms) = (p_request.provider, p_request.account, p_request.method, p_request.terms)
       AND coalesce(m.payable_until > v_now, true)
     ORDER BY m.updated_at DESC
     LIMIT 1;
    IF FOUND THEN
        v_row := payments.resume_movement(p_attempt => v_row, p_fence => p_request.fence, p_lease => p_lease, p_request => p_request);
    ELSE
        v_ends := CASE WHEN p_order.ends THEN p_order.expires_at ELSE p_request.payable_until END;
        SELECT 1 + count(*)::int,
               1 + (count(*) FILTER (WHERE m.provider = p_request.provider AND m.account = p_request.account AND m.idempotency_key <> ''))::int
          INTO v_attempt, v_ordinal
          FROM payments.movements AS m
         WHERE m.merchant = p_order.merchant AND m.order_id = p_order.order_id AND m.kind = 'charge';
        v_number := CASE WHEN v_ordinal = 1 OR p_request.number = p_request.movement_id THEN p_request.number END;
        FOR v_next IN v_ordinal..v_ordinal + 9 LOOP
            v_number := coalesce(v_number, payments.derive_reference(p_stem => p_stem, p_charge_id => p_request.movement_id, p_ordinal => v_next));
            INSERT INTO payments.movements AS m (
                movement_id, order_id, merchant, idempotency_key, fence, provider, account, method, terms, number, direct, amount, currency,
                metadata, attempt, status, payable_until, due_at, sent_at, created_at, updated_at)
            VALUES (
                p_request.movement_id, p_order.order_id, p_order.merchant, p_request.idempotency_key, p_request.fence, p_request.provider,
                p_request.account, p_request.method, p_request.terms, v_number, p_request.direct, p_order.amount, p_order.currency,
                p_request.metadata, v_attempt, 'processing', v_ends, v_now + interval '5 seconds', v_now, v_now, v_now)
            ON CONFLICT DO NOTHING
            RETURNING m.* INTO v_row;
            EXIT WHEN FOUND;
            v_number := NULL;
        END LOOP;
        IF v_row.movement_id IS NULL THEN
            RAISE EXCEPTION 'other charges use this charge ID, or all of its references' USING ERRCODE = 'IK104';
        END IF;
    END IF;

    UPDATE payments.orders AS o
       SET status = 'processing', open_charge_id = v_row.movement_id, plain = false, due_at = NULL, expires_at = v_ends, updated_at = v_now
     WHERE o.merchant = p_order.merchant AND o.order_id = p_order.order_id AND o.open_charge_id IS DISTINCT FROM v_row.movement_id;
    RETURN payments.build_result(p_outcome => 'claimed', p_fence => p_request.fence, p_attempt => v_row);
END;
$$;


--
-- Name: FUNCTION add_charge(p_order payments.orders, p_request payments.movements, p_stem text, p_lease interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.add_charge(p_order payments.orders, p_request payments.movements, p_stem text, p_lease interval) IS 'Internal: reserves stock and stores or reopens the attempt for p_request.';


--
-- Name: add_external_refund(payments.movements, text, text, bigint, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.add_external_refund(p_charge payments.movements, p_number text, p_trade_no text, p_amount bigint, p_prefix text DEFAULT NULL::text) RETURNS payments.movements
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_id  text;
    v_ref text;
    v_row payments.movements;
BEGIN
    -- Where it is free, the provider's reference becomes the refund ID, so that start_refund knows that this refund exists.
    FOREACH v_ref IN ARRAY ARRAY[p_number, 'rf_' || replace(gen_random_uuid()::text, '-', '')] LOOP
        CONTINUE WHEN (char_length(v_ref) <= 64) IS NOT TRUE;
        v_id := CASE WHEN v_ref = p_number AND starts_with(v_ref, p_prefix) AND v_ref NOT IN (p_prefix, coalesce(p_trade_no, ''))
                     THEN substr(v_ref, char_length(p_prefix) + 1) ELSE v_ref END;
        INSERT INTO payments.movements AS m (
            movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, account, number, trade_no, direct,
            amount, currency, status, sent_at, created_at, updated_at)
        VALUES (
            v_id, 'refund', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider, p_charge.account, v_ref,
            coalesce(p_trade_no, p_number), false, p_amount, p_charge.currency, 'processing', '-infinity', v_now, v_now)
        ON CONFLICT DO NOTHING
        RETURNING m.* INTO v_row;
        EXIT WHEN FOUND;
    END LOOP;
    RETURN v_row;
END;
$$;


--
-- Name: FUNCTION add_external_refund(p_charge payments.movements, p_number text, p_trade_no text, p_amount bigint, p_prefix text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.add_external_refund(p_charge payments.movements, p_number text, p_trade_no text, p_amount bigint, p_prefix text) IS 'Internal: stores an external refund of a charge. One that is known only from a total has no trade_no.';


--
-- Name: add_recovery(timestamp with time zone, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.add_recovery(p_detected_at timestamp with time zone, p_since timestamp with time zone) RETURNS payments.recovery
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_since    timestamptz;
    v_merchant text;
    v_window   payments.recovery;
BEGIN
    SELECT least(p_since, p_detected_at, min(r.since)) INTO v_since FROM payments.recoveries AS r WHERE r.ended_at IS NULL;
    INSERT INTO payments.recoveries (detected_at, since) VALUES (p_detected_at, v_since) ON CONFLICT DO NOTHING;
    IF FOUND THEN
        UPDATE payments.recoveries AS r SET ended_at = p_detected_at WHERE r.ended_at IS NULL AND r.detected_at <> p_detected_at;
        FOR v_merchant IN SELECT DISTINCT k.merchant FROM payments.api_keys AS k WHERE k.key_hash > '' LOOP
            CONTINUE WHEN NOT payments.is_local(p_merchant => v_merchant);
            PERFORM payments.emit_event(p_merchant => v_merchant, p_order_id => '', p_kind => 'recovery_started',
                                        p_reference => to_char(p_detected_at AT TIME ZONE 'UTC', 'YYYYMMDD"T"HH24MISS.US"Z"'));
        END LOOP;
    END IF;
    SELECT * INTO STRICT v_window FROM payments.recoveries AS r WHERE r.detected_at = p_detected_at;
    RETURN v_window;
END;
$$;


--
-- Name: FUNCTION add_recovery(p_detected_at timestamp with time zone, p_since timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.add_recovery(p_detected_at timestamp with time zone, p_since timestamp with time zone) IS 'Internal: stores a recovery window, once, and sends every merchant of this node recovery_started.';


--
-- Name: add_refund(payments.orders, payments.movements, payments.movements, payments.movements, text, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.add_refund(p_order payments.orders, p_charge payments.movements, p_request payments.movements, p_failed payments.movements, p_prefix text, p_lease interval) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_retry_of text := coalesce(p_failed.retry_of, p_failed.movement_id);
    v_id       text;
    v_attempt  int := coalesce(p_failed.attempt + 1, 1);
    v_numbers  text[];
    v_number   text;
    v_row      payments.movements;
    v_lost_at  timestamptz := (payments.get_recovery()).detected_at;
    v_result   payments.movement_result;
BEGIN
    IF p_failed.failure_kind IN ('unsent', 'refused') AND NOT p_failed.spent THEN
        v_row := payments.resume_movement(p_attempt => p_failed, p_fence => p_request.fence, p_lease => p_lease, p_request => p_request);
    ELSE
        v_id := coalesce(v_retry_of, payments.derive_refund_id(p_order_id => p_order.order_id, p_request => p_request));
        v_numbers := payments.list_refund_references(p_charge => p_charge, p_refund_id => v_id, p_attempt => v_attempt, p_prefix => p_prefix);
        v_id := CASE WHEN v_retry_of IS NULL THEN v_id ELSE v_numbers[cardinality(v_numbers)] END;
        FOREACH v_number IN ARRAY v_numbers LOOP
            INSERT INTO payments.movements AS m (
                movement_id, kind, retry_of, attempt, order_id, of_id, merchant, idempotency_key, terms, fence, token, provider, account, number,
                direct, amount, currency, metadata, status, due_at, sent_at, created_at, updated_at)
            VALUES (
                v_id, 'refund', v_retry_of, v_attempt, p_order.order_id, p_charge.movement_id, p_order.merchant, p_request.idempotency_key,
                md5(p_request.idempotency_key), p_request.fence, p_request.token, p_charge.provider, p_charge.account, v_number, true,
                p_request.amount, p_order.currency, coalesce(p_request.metadata, p_failed.metadata), 'processing', v_now + p_lease, v_now, v_now, v_now)
            ON CONFLICT DO NOTHING
            RETURNING m.* INTO v_row;
            EXIT WHEN FOUND;
        END LOOP;
        IF v_row.movement_id IS NULL THEN
            RETURN payments.reject_request(p_request => p_request, p_outcome => 'refund_mismatch');
        END IF;
        UPDATE payments.movements AS m SET superseded = true WHERE m.merchant = p_order.merchant AND m.movement_id = p_failed.movement_id;
    END IF;
    PERFORM payments.write_journal(p_attempt => v_row, p_event => 'refund_started');

    -- A lost request may have used this reference. The provider is asked first, and right after
    -- the loss that request counts as in flight.
    IF p_charge.created_at < v_lost_at AND v_now < v_lost_at + interval '10 minutes' THEN
        UPDATE payments.movements AS m SET earlier_sent_at = greatest(m.earlier_sent_at, v_lost_at)
         WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id
        RETURNING m.* INTO v_row;
    END IF;
    v_result := payments.build_result(p_outcome => 'claimed', p_fence => p_request.fence, p_attempt => v_row);
    v_result.recovered := p_charge.created_at < v_lost_at IS TRUE;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION add_refund(p_order payments.orders, p_charge payments.movements, p_request payments.movements, p_failed payments.movements, p_prefix text, p_lease interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.add_refund(p_order payments.orders, p_charge payments.movements, p_request payments.movements, p_failed payments.movements, p_prefix text, p_lease interval) IS 'Internal: stores or reopens the attempt for p_request. p_failed: the latest attempt of the same refund, if there is one.';


--
-- Name: adopt_charge(payments.evidence); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.adopt_charge(p_evidence payments.evidence) RETURNS payments.movements
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now        timestamptz := clock_timestamp();
    v_created_at timestamptz := least(payments.charge_time(p_charge_id => p_evidence.mark), v_now);
    v_merchant   text := payments.find_charge_owner(p_charge_id => p_evidence.mark, p_prefix => p_evidence.prefix, p_order_id => p_evidence.order_id);
    v_order      payments.orders;
    v_charge     payments.movements;
BEGIN
    IF (v_merchant <> '' AND p_evidence.account IN ('', v_merchant) AND p_evidence.result = 'succeeded' AND p_evidence.number <> '') IS NOT TRUE THEN
        RETURN NULL;
    END IF;
    -- With two currencies, it is unknown which one was the order's.
    IF p_evidence.amount > 0 AND p_evidence.other_amount IS NULL THEN
        INSERT INTO payments.orders (order_id, merchant, listed, adopted, amount, currency, status, created_at, updated_at)
        VALUES (p_evidence.order_id, v_merchant, p_evidence.account <> '', true, p_evidence.amount, p_evidence.currency, 'pending', v_created_at, v_now)
        ON CONFLICT DO NOTHING;
    END IF;
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = v_merchant AND o.order_id = p_evidence.order_id FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    UPDATE payments.orders AS o SET plain = false WHERE o.merchant = v_merchant AND o.order_id = v_order.order_id AND o.plain;
    -- The key is lost; the digits in the charge ID recognize its retry.
    INSERT INTO payments.movements AS m (
        movement_id, order_id, merchant, idempotency_key, fence, provider, account, number, direct, amount, currency, status, due_at,
        sent_at, created_at, updated_at)
    VALUES (
        p_evidence.mark, v_order.order_id, v_merchant, '(adopted)', 0, p_evidence.provider, p_evidence.account, p_evidence.number, false,
        v_order.amount, v_order.currency, 'pending', v_now, '-infinity', v_created_at, v_now)
    ON CONFLICT DO NOTHING
    RETURNING m.* INTO v_charge;
    IF NOT FOUND THEN
        RETURN payments.find_charge(p_evidence => p_evidence);
    END IF;
    PERFORM payments.write_journal(p_attempt => v_charge, p_event => 'charge_adopted', p_detail => payments.describe_evidence(p_evidence => p_evidence));
    -- The order may have more lost attempts.
    PERFORM payments.needs_lookup(p_merchant => v_merchant, p_order_id => v_order.order_id) WHERE v_order.adopted AND v_order.updated_at = v_now;
    RETURN v_charge;
END;
$$;


--
-- Name: FUNCTION adopt_charge(p_evidence payments.evidence); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.adopt_charge(p_evidence payments.evidence) IS 'Internal: the charge that the evidence names, restored if it is ours; otherwise null.';


--
-- Name: adopt_payment(jsonb, text, boolean, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.adopt_payment(p_evidence jsonb, p_merchant text DEFAULT NULL::text, p_auto_refund boolean DEFAULT false, p_node text DEFAULT ''::text) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_evidence payments.evidence := jsonb_populate_record(NULL::payments.evidence, '{"account": ""}' || p_evidence);
    v_charge   payments.movements := payments.find_charge(p_evidence => v_evidence);
BEGIN
    IF p_node <> '' THEN
        PERFORM payments.require_local(p_merchant => p_node);
    END IF;
    IF v_charge.movement_id IS NULL THEN
        v_charge := payments.adopt_charge(p_evidence => v_evidence);
    END IF;
    IF v_charge.movement_id IS NOT NULL THEN
        RETURN payments.record_evidence(p_merchant => v_charge.merchant, p_order_id => v_charge.order_id, p_movement_id => v_charge.movement_id,
                                        p_evidence => p_evidence, p_auto_refund => p_auto_refund);
    END IF;
    IF p_merchant IS NOT NULL
        AND payments.owns_charge_id(p_charge_id => v_evidence.mark, p_prefix => v_evidence.prefix, p_order_id => v_evidence.order_id) IS NOT FALSE
    THEN
        -- A case without an order belongs to the provider account.
        PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = v_evidence.order_id FOR NO KEY UPDATE;
        PERFORM payments.open_case(p_merchant => CASE WHEN FOUND THEN p_merchant ELSE v_evidence.account END,
                                   p_kind => 'unverified_payment', p_order_id => v_evidence.order_id, p_charge_id => NULL,
                                   p_event_key => v_evidence.trade_no, p_detail => payments.describe_evidence(p_evidence => v_evidence));
    ELSIF v_evidence.mark IS NULL AND v_evidence.number IS NOT NULL AND coalesce(v_evidence.prefix, '') = ''
        AND EXISTS (SELECT 1 FROM payments.recoveries AS r WHERE r.detected_at >= v_evidence.paid_at AND r.since - interval '1 minute' <= v_evidence.paid_at)
    THEN
        -- Without mark and prefix, the statement counts it as another program's. From the lost period, it may be ours.
        PERFORM 1 FROM payments.cases AS c WHERE c.order_id = v_evidence.number AND c.event_key = v_evidence.trade_no;
        IF NOT FOUND THEN
            PERFORM payments.record_unknown_payment(p_event_key => v_evidence.number, p_event => 'paid', p_evidence => v_evidence, p_prefix => '');
        END IF;
    END IF;
    RETURN payments.build_result(p_outcome => NULL);
END;
$$;


--
-- Name: FUNCTION adopt_payment(p_evidence jsonb, p_merchant text, p_auto_refund boolean, p_node text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.adopt_payment(p_evidence jsonb, p_merchant text, p_auto_refund boolean, p_node text) IS 'Adopts a payment that carries our mark and returns it in movement. One whose owner is unknown opens a case for p_merchant, if given.
On Citus, p_node is the merchant, which selects the worker.';


--
-- Name: adopt_refund(payments.movements, payments.movements, payments.movements, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.adopt_refund(p_charge payments.movements, p_request payments.movements, p_current payments.movements, p_prefix text) RETURNS payments.movements
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_lost_attempts CONSTANT int := 20;
    v_id            text := coalesce(p_current.retry_of, p_current.movement_id);
    v_recovering    boolean;
    v_references    text[];
    v_row           payments.movements;
BEGIN
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.kind = 'refund' AND NOT m.direct AND m.amount = p_request.amount;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    v_id := coalesce(v_id, payments.derive_refund_id(p_order_id => p_charge.order_id, p_request => p_request));
    v_recovering := EXISTS (SELECT 1 FROM payments.recoveries AS r WHERE r.ended_at IS NULL);
    FOR v_attempt IN 1..coalesce(p_current.attempt, 0) + c_lost_attempts LOOP
        v_references := payments.list_refund_references(p_charge => p_charge, p_refund_id => v_id, p_attempt => v_attempt, p_prefix => p_prefix);
        SELECT * INTO v_row
          FROM payments.movements AS m
         WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id AND m.kind = 'refund'
           AND NOT m.direct AND m.amount = p_request.amount AND m.status <> 'failed'
           -- Outside a window, a client's own ID on an external refund gets refund_exists.
           AND (v_recovering OR m.movement_id IS DISTINCT FROM p_request.movement_id)
           -- A full refund may be known from the payment's state alone.
           AND (m.number = ANY (v_references) OR m.trade_no = ANY (v_references) OR v_recovering AND m.trade_no IS NULL AND m.amount = p_charge.amount)
         LIMIT 1;
        v_row.attempt := v_attempt;
        EXIT WHEN FOUND;
    END LOOP;
    -- The refund ID may belong to another order by now.
    IF v_row.movement_id IS NULL OR EXISTS (
        SELECT 1 FROM payments.movements AS m
         WHERE m.movement_id = v_id AND m.of_id IS DISTINCT FROM v_row.of_id AND (m.merchant = v_row.merchant OR v_row.account = '' AND m.account = ''))
    THEN
        RETURN NULL;
    END IF;

    IF v_row.trade_no IS NULL AND v_row.number <> ALL (v_references) THEN
        -- Its reference was made up. Later reports name the one that the lost request used.
        PERFORM 1 FROM payments.movements AS m
          WHERE (v_row.account = '' OR m.merchant = v_row.merchant)
            AND m.number = v_references[1] AND m.provider = v_row.provider AND m.account = v_row.account AND m.kind <> 'charge';
        v_row.number := CASE WHEN FOUND THEN v_row.number ELSE v_references[1] END;
    END IF;
    UPDATE payments.movements AS m
       SET superseded = true
     WHERE m.merchant = v_row.merchant AND m.order_id = v_row.order_id AND coalesce(m.retry_of, m.movement_id) = v_id AND m.movement_id <> v_row.movement_id;
    v_row.retry_of := CASE WHEN FOUND THEN v_id END;
    UPDATE payments.movements AS m
       SET movement_id = CASE WHEN v_row.retry_of IS NULL THEN v_id ELSE m.movement_id END, retry_of = v_row.retry_of, attempt = v_row.attempt,
           idempotency_key = p_request.idempotency_key, terms = md5(p_request.idempotency_key), fence = p_request.fence, direct = true,
           number = v_row.number, metadata = p_request.metadata
     WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id
    RETURNING m.* INTO v_row;
    IF v_row.retry_of IS NOT NULL THEN
        PERFORM payments.settle_refund(p_refund => v_row, p_before => v_row.status);
    END IF;
    RETURN v_row;
END;
$$;


--
-- Name: FUNCTION adopt_refund(p_charge payments.movements, p_request payments.movements, p_current payments.movements, p_prefix text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.adopt_refund(p_charge payments.movements, p_request payments.movements, p_current payments.movements, p_prefix text) IS 'Internal: the refund that p_request made before its row was lost; null if there is none. p_current: the attempt that represents it so far.';


--
-- Name: apply_dispute_event(payments.movements, text, payments.evidence); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_dispute_event(p_charge payments.movements, p_event text, p_evidence payments.evidence) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_id       text := 'dp_' || replace(gen_random_uuid()::text, '-', '');
    v_amount   bigint := coalesce(CASE WHEN (p_evidence.currency <> p_charge.currency) IS NOT TRUE THEN p_evidence.dispute_amount END, p_charge.amount);
    v_evidence payments.evidence := p_evidence;
    v_detail   jsonb;
    v_old      payments.movements;
    v_row      payments.movements;
BEGIN
    SELECT jsonb_strip_nulls(jsonb_build_object(
               'provider', p_charge.provider, 'dispute_id', p_evidence.dispute_id, 'trade_no', p_charge.trade_no, 'amount', v_amount,
               'reason', p_evidence.code, 'respond_by', p_evidence.respond_by, 'refunded', sum(m.amount)))
      INTO v_detail
      FROM payments.movements AS m
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id AND m.kind = 'refund'
       AND m.status = 'succeeded';

    IF starts_with(p_event, 'dispute_') THEN
        SELECT * INTO v_old
          FROM payments.movements AS m
         WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id AND m.kind = 'dispute'
           AND m.trade_no = p_evidence.dispute_id;
        IF NOT FOUND THEN
            INSERT INTO payments.movements AS m (
                movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, account, number, direct, amount, currency,
                status, trade_no, sent_at, created_at, updated_at)
            VALUES (
                v_id, 'dispute', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider, p_charge.account, v_id,
                false, v_amount, p_charge.currency, 'processing', p_evidence.dispute_id, '-infinity', v_now, v_now)
            RETURNING m.* INTO v_old;
        ELSIF p_evidence.reported_at < v_old.queried_at THEN
            RETURN;
        END IF;
        UPDATE payments.movements AS m
           SET queried_at = coalesce(p_evidence.reported_at, m.queried_at)
         WHERE m.merchant = v_old.merchant AND m.movement_id = v_old.movement_id;
        v_evidence.result := CASE WHEN p_event = 'dispute_opened' THEN 'pending' WHEN p_event = 'dispute_lost' THEN 'succeeded' ELSE 'declined' END;
        v_row := payments.apply_transition(p_attempt => v_old, p_evidence => v_evidence);
        IF v_row.status = v_old.status THEN
            RETURN;
        END IF;
        PERFORM payments.write_journal(p_attempt => v_row, p_event => p_event, p_detail => v_detail);
    END IF;

    IF p_event IN ('fraud_warning', 'dispute_opened') THEN
        PERFORM payments.open_case(
            p_merchant => p_charge.merchant, p_kind => CASE WHEN p_event = 'dispute_opened' THEN 'dispute' ELSE p_event END,
            p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id, p_event_key => p_evidence.dispute_id, p_detail => v_detail);
    END IF;
    IF v_row.movement_id IS NOT NULL THEN
        -- The event takes its reason and deadline from the case.
        PERFORM payments.emit_event(p_merchant => v_row.merchant, p_order_id => v_row.order_id, p_kind => p_event, p_reference => v_row.movement_id);
    END IF;
    -- A dispute ends every warning about its payment; a decision ends its own case.
    UPDATE payments.cases AS c
       SET resolved_at = v_now, detail = c.detail || jsonb_build_object('ended', p_event)
     WHERE c.merchant = p_charge.merchant AND c.order_id = p_charge.order_id AND c.charge_id = p_charge.movement_id AND c.resolved_at IS NULL
       AND (c.kind = 'fraud_warning' AND (starts_with(p_event, 'dispute_') OR p_event = 'warning_closed' AND c.event_key = p_evidence.dispute_id)
            OR c.kind = 'dispute' AND p_event IN ('dispute_won', 'dispute_lost') AND c.event_key = p_evidence.dispute_id);
END;
$$;


--
-- Name: FUNCTION apply_dispute_event(p_charge payments.movements, p_event text, p_evidence payments.evidence); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_dispute_event(p_charge payments.movements, p_event text, p_evidence payments.evidence) IS 'Internal: records a dispute, sends its event, and opens or resolves its case. A report older than the stored one changes nothing.';


--
-- Name: apply_event(text, text, payments.evidence, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_event(p_event_key text, p_event text, p_evidence payments.evidence, p_auto_refund boolean) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_match   payments.match := payments.match_attempt(p_evidence => p_evidence);
    v_charge  payments.movements := v_match.charge;
    v_payment payments.evidence := p_evidence;
    v_order   payments.orders;
    v_id      text;
BEGIN
    IF v_match.outcome NOT IN ('matched', 'other_payment') THEN
        PERFORM payments.apply_evidence(p_merchant => v_charge.merchant, p_movement_id => v_charge.movement_id, p_evidence => p_evidence);
        RETURN CASE WHEN v_match.outcome = 'foreign' THEN 'foreign' ELSE 'recorded' END;
    ELSIF v_charge.direct AND v_charge.debiting AND p_event = 'paid' THEN
        -- A cancel that may be running would reverse this payment. The result of the cancel decides.
        SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.merchant = v_charge.merchant AND o.order_id = v_charge.order_id;
        IF payments.closes_at(p_order => v_order, p_charge => v_charge) <= v_now THEN
            RETURN 'conflict';
        END IF;
    ELSIF v_match.outcome = 'other_payment' AND p_evidence.result = 'succeeded' THEN
        -- The buyer paid twice on one payment page.
        v_id := payments.charge_id_at(p_at => v_now) || substr(replace(gen_random_uuid()::text, '-', ''), 13);
        INSERT INTO payments.movements AS m (
            movement_id, order_id, merchant, idempotency_key, fence, provider, account, direct, amount, currency, status, trade_no, created_at, updated_at)
        VALUES (
            v_id, v_charge.order_id, v_charge.merchant, '', 0, v_charge.provider, v_charge.account, false, v_charge.amount, v_charge.currency,
            'processing', p_evidence.trade_no, v_now, v_now)
        RETURNING m.* INTO v_charge;
        v_payment.paid_at := NULL; -- earlier than this row
    END IF;

    IF p_evidence.result = 'unknown' OR p_evidence.result <> 'succeeded' AND v_charge.trade_no <> p_evidence.trade_no THEN
        -- The report is not final, or is about another try under this reference.
        IF v_charge.status IN ('pending', 'in_doubt') THEN
            PERFORM payments.request_status_query(p_attempt => v_charge);
        END IF;
        -- A debit blocks the order at once. If the report is outdated, the query ends that.
        UPDATE payments.movements AS m SET debiting = true
         WHERE m.merchant = v_charge.merchant AND m.movement_id = v_charge.movement_id AND m.status = 'pending' AND p_evidence.debiting;
        v_payment.result := 'unknown';
    ELSIF p_event IN ('refund_partial', 'refund_full') THEN
        v_payment.refunded := true;
        v_payment.refunded_total := coalesce(p_evidence.refunded_total, p_evidence.refund_amount);
    END IF;
    v_payment.code := coalesce(p_evidence.code, p_event);
    -- A webhook that has to wait comes again.
    IF p_evidence.refunded_total IS NOT NULL THEN
        PERFORM 1 FROM payments.journal AS j
          WHERE j.merchant = v_charge.merchant AND j.order_id = v_charge.order_id AND j.event = 'notified' AND j.detail ->> 'key' = p_event_key;
    END IF;
    IF p_evidence.refunded_total IS NULL OR NOT FOUND THEN
        PERFORM payments.write_journal(p_attempt => v_charge, p_event => 'notified',
                                       p_detail => jsonb_build_object('provider', v_charge.provider, 'event', p_event, 'key', p_event_key));
    END IF;
    v_charge := payments.apply_evidence(p_merchant => v_charge.merchant, p_movement_id => v_charge.movement_id, p_evidence => v_payment,
                                        p_auto_refund => p_auto_refund);

    IF v_charge.status <> 'succeeded' OR p_evidence.result <> 'succeeded' OR p_event IN ('paid', 'finished') THEN
        RETURN 'applied';
    ELSIF starts_with(p_event, 'refund_') THEN
        RETURN CASE WHEN payments.apply_refund_event(p_charge => v_charge, p_event => p_event, p_evidence => p_evidence)
                    THEN 'applied' ELSE 'conflict' END;
    END IF;
    v_payment.code := p_evidence.code;
    v_payment.dispute_id := coalesce(p_evidence.dispute_id, p_event_key);
    PERFORM payments.apply_dispute_event(p_charge => v_charge, p_event => p_event, p_evidence => v_payment);
    RETURN 'applied';
END;
$$;


--
-- Name: FUNCTION apply_event(p_event_key text, p_event text, p_evidence payments.evidence, p_auto_refund boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_event(p_event_key text, p_event text, p_evidence payments.evidence, p_auto_refund boolean) IS 'Internal: returns the effect of a webhook about a known charge, as apply_webhook does.';


--
-- Name: apply_evidence(text, text, payments.evidence, bigint, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_evidence(p_merchant text, p_movement_id text, p_evidence payments.evidence, p_fence bigint DEFAULT NULL::bigint, p_auto_refund boolean DEFAULT false) RETURNS payments.movements
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_rechecks CONSTANT int := 3;
    v_old      payments.movements;
    v_row      payments.movements;
    v_evidence payments.evidence;
    v_holder   boolean;
    v_moved    boolean;
    v_trade_no text;
BEGIN
    SELECT * INTO STRICT v_old FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id FOR NO KEY UPDATE;
    v_holder := v_old.status = 'processing' AND v_old.fence = p_fence IS TRUE;
    IF v_holder AND p_evidence.in_flight IS NOT TRUE THEN
        v_old.sent_at := coalesce(v_old.earlier_sent_at, '-infinity');
    END IF;
    v_evidence := payments.weigh_evidence(p_attempt => v_old, p_evidence => p_evidence);
    IF NOT v_holder AND v_old.status IN ('processing', 'in_doubt') AND v_evidence.result IN ('unknown', 'not_applied') THEN
        -- Only the holder knows whether it is about to send.
        RETURN v_old;
    ELSIF v_evidence.source = 'webhook' AND v_evidence.result = 'closed' AND v_old.status = 'processing' AND v_old.direct
        AND v_old.earlier_sent_at IS NOT NULL
    THEN
        -- The holder may have canceled the debit to end its doubt, which is no decline. Its result, or a query, decides.
        RETURN v_old;
    END IF;

    v_row := payments.apply_transition(p_attempt => v_old, p_evidence => v_evidence);
    v_moved := (v_row.status, v_row.failure_kind) IS DISTINCT FROM (v_old.status, v_old.failure_kind);
    v_trade_no := CASE WHEN v_row.kind = 'charge' THEN v_evidence.trade_no ELSE v_evidence.refund_trade_no END;
    IF v_moved THEN
        v_row.sent_at := CASE WHEN v_row.status IN ('pending', 'succeeded') OR v_evidence.conclusive THEN '-infinity' ELSE v_old.sent_at END;
        v_row.rechecks := CASE
            -- Only the end of the in-flight window proves this failure: watch for a late success.
            WHEN v_row.status = 'failed' AND isfinite(v_row.sent_at) AND v_evidence.in_flight_window > interval '0' THEN c_rechecks
            -- The buyer may still pay the page of a lost attempt.
            WHEN v_row.status = 'failed' AND v_evidence.in_use THEN c_rechecks
            -- A debit that took this long may have a cancel in flight, which would reverse it.
            WHEN v_row.status = 'succeeded' AND v_old.direct AND v_row.kind = 'charge'
                AND (v_old.status = 'failed' OR payments.blocks_order(p_charge => v_old))
                AND v_old.created_at < clock_timestamp() - interval '1 minute' THEN c_rechecks
            ELSE 0 END;
        v_row.unmarked := v_row.kind = 'charge' AND v_row.status = 'succeeded' AND v_row.number = v_row.order_id IS TRUE;
        v_row.debiting := false;
    END IF;
    IF v_row.status = v_evidence.result OR v_moved AND v_evidence.result NOT IN ('unknown', 'not_applied') THEN
        v_row.trade_no := CASE WHEN v_moved THEN coalesce(v_trade_no, v_row.trade_no) ELSE coalesce(v_row.trade_no, v_trade_no) END;
        v_row.next_action := coalesce(nullif(v_row.next_action, '{}'), v_evidence.next_action, '{}');
        v_row.payable_until := coalesce(v_evidence.payable_until, v_row.payable_until);
        v_row.debiting := v_row.status = 'pending' AND v_evidence.debiting IS TRUE;
        v_row.unmarked := v_row.unmarked AND v_evidence.mark IS NULL AND v_evidence.source <> 'operator';
    END IF;
    v_row.spent := v_row.spent OR v_evidence.spent IS TRUE;
    -- An attempt that a webhook decided stays due until its key has a response.
    IF v_moved AND (v_holder OR v_old.status NOT IN ('processing', 'in_doubt') OR v_old.idempotency_key = '') OR v_row.debiting > v_old.debiting THEN
        v_row.due_at := payments.schedule_query(p_attempt => v_row, p_in_flight_window => v_evidence.in_flight_window);
        IF v_row.due_at IS NULL AND v_old.status = 'succeeded' THEN
            -- Its key may still wait for a response. If not, the reconciler only clears this.
            v_row.due_at := v_old.due_at;
        END IF;
    END IF;
    IF v_row.due_at IS NOT NULL THEN
        v_row.due_at := greatest(v_row.due_at, clock_timestamp() + v_evidence.retry_after);
    END IF;
    UPDATE payments.movements AS m
       SET trade_no = v_row.trade_no, next_action = v_row.next_action, payable_until = v_row.payable_until, sent_at = v_row.sent_at,
           rechecks = v_row.rechecks, unmarked = v_row.unmarked, debiting = v_row.debiting, spent = v_row.spent, due_at = v_row.due_at
     WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;

    IF v_moved THEN
        PERFORM payments.write_journal(
            p_attempt => v_row, p_event => v_row.kind || '_' || CASE WHEN v_row.failure_kind = 'unsent' THEN 'released' ELSE v_row.status END,
            p_detail => jsonb_build_object(
                'trade_no', v_row.trade_no, CASE WHEN v_row.status = 'in_doubt' THEN 'code' ELSE 'failure_code' END, v_row.failure_code,
                'request_id', CASE WHEN v_row.status IN ('failed', 'in_doubt') THEN v_evidence.request_id END));
    END IF;
    IF v_row.kind = 'refund' THEN
        IF v_moved AND v_row.status <> 'in_doubt' THEN
            IF v_old.status = 'failed' AND v_row.status <> 'failed' AND v_old.direct AND NOT isfinite(v_old.sent_at) THEN
                -- Nothing was in flight, so after a loss this is the client's own retry, not a late success.
                PERFORM 1 FROM payments.recoveries AS r WHERE r.detected_at > v_old.updated_at;
                v_old.status := CASE WHEN FOUND THEN 'processing' ELSE 'failed' END;
            END IF;
            PERFORM payments.settle_refund(p_refund => v_row, p_before => v_old.status);
        END IF;
        IF v_evidence.undelivered AND v_row.status = 'pending' THEN
            PERFORM payments.open_refund_case(p_refund => v_row, p_kind => 'refund_undelivered', p_code => v_evidence.code);
        END IF;
    ELSIF v_row.status = 'succeeded' THEN
        IF v_moved THEN
            -- A debit that was unresolved began when we sent it.
            v_evidence.paid_at := coalesce(v_evidence.paid_at, CASE WHEN v_old.direct AND payments.blocks_order(p_charge => v_old) THEN v_old.created_at END);
            PERFORM payments.credit_payment(p_charge => v_row, p_evidence => v_evidence, p_auto_refund => p_auto_refund);
        END IF;
        -- A partial total may include refunds that are pending or lost. Those are recorded when the provider names them.
        IF v_evidence.source <> 'webhook' AND v_evidence.refunded_total >= v_row.amount THEN
            PERFORM 1 FROM payments.orders AS o
              WHERE o.merchant = p_merchant AND o.order_id = v_row.order_id AND o.paid_charge_id = p_movement_id AND o.refunded = 0;
            IF FOUND AND NOT v_moved AND v_row.direct THEN
                PERFORM payments.open_payment_case(p_charge => v_row, p_kind => 'refunded_at_provider');
            END IF;
            PERFORM payments.record_refunded_total(p_charge => v_row, p_total => v_evidence.refunded_total);
        END IF;
    ELSIF v_moved OR v_row.debiting < v_old.debiting THEN
        PERFORM payments.settle_order(p_merchant => p_merchant, p_order_id => v_row.order_id);
    END IF;
    RETURN v_row;
END;
$$;


--
-- Name: FUNCTION apply_evidence(p_merchant text, p_movement_id text, p_evidence payments.evidence, p_fence bigint, p_auto_refund boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_evidence(p_merchant text, p_movement_id text, p_evidence payments.evidence, p_fence bigint, p_auto_refund boolean) IS 'Internal: applies evidence to a charge or refund and returns it as it then is. p_fence: the caller holds the attempt under this fence.';


--
-- Name: apply_notification(text, text, text, text, text, bigint, text, text, bigint, bigint, text, interval, text, text, timestamp with time zone, text, boolean, text, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval DEFAULT '30 days'::interval, p_number text DEFAULT NULL::text, p_charge_id text DEFAULT NULL::text, p_paid_at timestamp with time zone DEFAULT NULL::timestamp with time zone, p_prefix text DEFAULT NULL::text, p_give_back boolean DEFAULT false, p_scope text DEFAULT 'webhook'::text, p_respond_by timestamp with time zone DEFAULT NULL::timestamp with time zone) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_refund boolean := starts_with(p_event, 'refund_');
    -- In schema version 3 the reference is the order ID. Stripe's events are found by their PaymentIntent.
    v_number text := coalesce(p_number, CASE WHEN p_provider <> 'stripe' THEN p_order_id END);
    v_effect text;
BEGIN
    v_effect := payments.apply_webhook(
        p_event_key => p_event_key, p_event => p_event, p_prefix => coalesce(p_prefix, ''), p_ttl => p_ttl, p_auto_refund => p_give_back,
        p_evidence => jsonb_build_object(
            'provider', p_provider, 'number', v_number, 'order_id', p_order_id, 'mark', p_charge_id, 'trade_no', p_trade_no,
            'amount', p_amount, 'currency', p_currency, 'paid_at', p_paid_at, 'code', p_code, 'respond_by', p_respond_by,
            CASE WHEN v_refund THEN 'refund_number' ELSE 'dispute_id' END, p_refund_id,
            CASE WHEN v_refund THEN 'refund_amount' ELSE 'dispute_amount' END, p_refunded, 'refunded_total', p_refunded_total));
    IF v_effect = 'foreign' AND v_number IS NULL THEN
        RAISE EXCEPTION 'payonce was upgraded; a new server can match this webhook' USING ERRCODE = '57P03';
    END IF;
    RETURN v_effect;
END;
$$;


--
-- Name: FUNCTION apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone) IS 'Of schema version 7, for its servers during an upgrade.';


--
-- Name: apply_refund_event(payments.movements, text, payments.evidence); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_refund_event(p_charge payments.movements, p_event text, p_evidence payments.evidence) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_evidence payments.evidence := p_evidence;
    v_name     text := coalesce(p_evidence.refund_number, p_evidence.refund_trade_no);
    v_match    payments.match;
    v_refund   payments.movements;
BEGIN
    v_evidence.kind := 'refund';
    v_evidence.result := CASE WHEN p_event = 'refund_failed' THEN 'returned' WHEN p_event = 'refund_undelivered' THEN 'pending' ELSE 'succeeded' END;
    v_evidence.undelivered := p_event = 'refund_undelivered';
    v_match := payments.match_attempt(p_evidence => v_evidence, p_attempt => p_charge);
    v_refund := v_match.refund;

    IF v_match.outcome = 'unknown_refund' THEN
        IF v_evidence.result = 'succeeded' AND v_name = payments.derive_automatic_refund_id(p_charge => p_charge) THEN
            -- payonce returned this payment for a reason that is lost, such as a cancel.
            PERFORM 1 FROM payments.orders AS o
              WHERE o.merchant = p_charge.merchant AND o.order_id = p_charge.order_id AND o.paid_charge_id = p_charge.movement_id;
            IF FOUND THEN
                PERFORM payments.open_payment_case(p_charge => p_charge, p_kind => 'refunded_at_provider');
            END IF;
        END IF;
        -- A released version replaced the reference of a returned refund in its row: this event is about that earlier try.
        PERFORM 1 FROM payments.movements AS m
          WHERE m.merchant = p_charge.merchant AND m.movement_id = v_name AND m.of_id = p_charge.movement_id AND m.terms = '';
        IF FOUND THEN
            RETURN true;
        END IF;
        -- A total may have revealed this refund before its own webhook names it.
        UPDATE payments.movements AS m
           SET trade_no = coalesce(p_evidence.refund_trade_no, v_name)
         WHERE m.merchant = p_charge.merchant AND m.movement_id = (
                   SELECT min(r.movement_id)
                     FROM payments.movements AS r
                    WHERE r.merchant = p_charge.merchant AND r.order_id = p_charge.order_id AND r.of_id = p_charge.movement_id
                      AND r.kind = 'refund' AND r.status = 'succeeded' AND r.amount = p_evidence.refund_amount
                      AND (r.idempotency_key = '' AND (NOT r.direct AND r.trade_no IS NULL OR starts_with(coalesce(r.trade_no, r.number), 'webhook:'))
                           -- A retry has adopted it since.
                           OR r.trade_no IS NULL AND r.amount = p_charge.amount AND v_evidence.result = 'succeeded'))
        RETURNING m.* INTO v_refund;
        IF NOT FOUND AND v_evidence.result = 'succeeded' THEN
            -- Or together with others: a total includes every earlier refund, and all if it covers the whole payment.
            PERFORM 1 FROM payments.movements AS m
              WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
                AND m.kind = 'refund' AND m.status = 'succeeded'
             HAVING sum(m.amount) >= p_charge.amount AND bool_or(m.trade_no IS NULL AND (NOT m.direct OR m.amount = p_charge.amount))
                 OR bool_or(NOT m.direct AND m.trade_no IS NULL AND m.amount > p_evidence.refund_amount AND m.created_at > p_evidence.reported_at);
            IF FOUND THEN
                RETURN true;
            END IF;
        END IF;
    END IF;
    IF v_match.outcome = 'amount_mismatch' AND v_evidence.result = 'succeeded' AND v_refund.status NOT IN ('pending', 'succeeded') THEN
        -- A lost request used this reference with another amount. The provider refunds it once, so that amount counts.
        UPDATE payments.movements AS m SET amount = p_evidence.refund_amount WHERE m.merchant = v_refund.merchant AND m.movement_id = v_refund.movement_id;
    ELSIF v_match.outcome = 'other_refund' THEN
        -- The provider made two refunds from one request.
        v_refund := payments.add_external_refund(p_charge => p_charge, p_number => p_evidence.refund_trade_no, p_trade_no => NULL,
                                                 p_amount => coalesce(p_evidence.refund_amount, v_refund.amount));
        IF v_evidence.result = 'succeeded' THEN
            PERFORM payments.open_refund_case(p_refund => v_refund, p_kind => 'refunded_twice');
        END IF;
    ELSIF v_refund.movement_id IS NULL AND p_evidence.refund_amount IS NOT NULL THEN
        v_refund := payments.add_external_refund(p_charge => p_charge, p_number => v_name, p_trade_no => p_evidence.refund_trade_no,
                                                 p_amount => p_evidence.refund_amount, p_prefix => p_evidence.prefix);
    END IF;

    IF v_refund.movement_id IS NOT NULL THEN
        PERFORM payments.apply_evidence(p_merchant => v_refund.merchant, p_movement_id => v_refund.movement_id, p_evidence => v_evidence);
        v_name := NULL;
    ELSIF v_evidence.result <> 'succeeded' AND EXISTS (
        SELECT 1 FROM payments.orders AS o WHERE o.merchant = p_charge.merchant AND o.order_id = p_charge.order_id AND o.paid_charge_id = p_charge.movement_id)
    THEN
        -- The amount is unknown, so there is nothing to record but the case. An excess payment has its own.
        PERFORM payments.open_case(
            p_merchant => p_charge.merchant, p_kind => p_event, p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
            p_event_key => v_name, p_detail => jsonb_strip_nulls(jsonb_build_object('refund_id', v_name, 'failure_code', p_evidence.code)));
    END IF;
    IF p_evidence.refunded_total IS NULL OR v_evidence.result <> 'succeeded' THEN
        RETURN true;
    END IF;
    RETURN payments.record_refunded_total(p_charge => p_charge, p_total => p_evidence.refunded_total, p_number => v_name);
END;
$$;


--
-- Name: FUNCTION apply_refund_event(p_charge payments.movements, p_event text, p_evidence payments.evidence); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_refund_event(p_charge payments.movements, p_event text, p_evidence payments.evidence) IS 'Internal: records a refund that a webhook reports. False: its total cannot be explained yet, so the webhook must come again.';


--
-- Name: apply_transition(payments.movements, payments.evidence); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_transition(p_attempt payments.movements, p_evidence payments.evidence) RETURNS payments.movements
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_state text := coalesce(p_attempt.failure_kind, p_attempt.status);
    v_next  text;
    v_row   payments.movements := p_attempt;
BEGIN
    IF v_state = 'returned' AND p_attempt.direct IS NULL AND p_attempt.kind = 'refund' AND p_evidence.source = 'query'
        AND p_evidence.result IN ('pending', 'succeeded')
    THEN
        -- A released version may have applied the failure of an earlier try to this row.
        v_state := 'refused';
    END IF;
    SELECT t.next_state INTO v_next
      FROM payments.list_transitions() AS t
     WHERE p_attempt.kind = ANY (t.kinds) AND v_state = ANY (t.states) AND t.evidence = p_evidence.result;
    IF NOT FOUND THEN
        RETURN p_attempt;
    END IF;

    v_row.failure_kind := CASE WHEN v_next IN ('unsent', 'refused', 'closed', 'returned') THEN v_next END;
    v_row.status := CASE WHEN v_row.failure_kind IS NULL THEN v_next ELSE 'failed' END;
    IF v_next IN ('pending', 'succeeded') OR p_evidence.result = 'resent' OR p_attempt.kind = 'dispute' THEN
        v_row.failure_code := NULL;
        v_row.failure_message := NULL;
    ELSIF p_evidence.code IS NOT NULL OR v_next IN ('refused', 'closed', 'returned') THEN
        v_row.failure_code := p_evidence.code;
        v_row.failure_message := p_evidence.message;
    END IF;
    UPDATE payments.movements AS m
       SET status = v_row.status, failure_kind = v_row.failure_kind, failure_code = v_row.failure_code,
           failure_message = v_row.failure_message, updated_at = v_now
     WHERE m.merchant = p_attempt.merchant AND m.movement_id = p_attempt.movement_id
    RETURNING m.* INTO v_row;
    RETURN v_row;
END;
$$;


--
-- Name: FUNCTION apply_transition(p_attempt payments.movements, p_evidence payments.evidence); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_transition(p_attempt payments.movements, p_evidence payments.evidence) IS 'Internal: returns the attempt after p_evidence.result, unchanged if the transition table has no row for it.';


--
-- Name: apply_webhook(text, text, jsonb, text, interval, boolean, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.apply_webhook(p_event_key text, p_event text, p_evidence jsonb, p_prefix text DEFAULT ''::text, p_ttl interval DEFAULT '30 days'::interval, p_auto_refund boolean DEFAULT false, p_scope text DEFAULT 'webhook'::text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_evidence payments.evidence := jsonb_populate_record(NULL::payments.evidence, '{"account": ""}' || p_evidence);
    -- Providers' event IDs are unique per account only.
    v_key      text := p_event_key || coalesce('@' || left(md5(nullif(v_evidence.account, '')), 16), '');
    -- Clients' keys are ASCII, so none starts with a section sign.
    v_stored   text := CASE WHEN p_scope = 'webhook' THEN v_key ELSE chr(167) || v_key END;
    v_claim    guard.result;
    v_charge   payments.movements;
    v_effect   text;
BEGIN
    -- A refund or a dispute also proves its own payment.
    v_evidence.result := CASE
        WHEN p_event = 'waiting' THEN 'unknown'
        WHEN p_event = 'failed' THEN 'declined'
        WHEN p_event = 'closed' THEN 'closed'
        WHEN p_event IN ('paid', 'finished', 'refund_partial', 'refund_full', 'refund_failed', 'refund_undelivered',
                         'dispute_opened', 'dispute_won', 'dispute_lost', 'fraud_warning', 'warning_closed') THEN 'succeeded' END;
    IF v_evidence.result IS NULL THEN
        RAISE EXCEPTION 'p_event is not a known webhook event' USING ERRCODE = 'IK101';
    END IF;
    IF p_scope <> 'webhook' THEN
        PERFORM payments.require_local(p_merchant => p_scope);
    END IF;
    v_evidence.source := 'webhook';
    v_evidence.prefix := p_prefix;
    v_evidence.kind := 'charge';
    v_evidence.conclusive := true;
    IF p_event = 'paid' AND num_nulls(v_evidence.amount, v_evidence.currency) > 0 THEN
        v_evidence.amount := 0; -- matches no order
    END IF;

    -- What differs between two deliveries (times, signatures) is not part of the key.
    v_claim := guard.claim(p_scope => p_scope, p_key => v_stored, p_request_path => 'POST /webhooks/' || v_evidence.provider,
                           p_request_hash => sha256(convert_to(p_event_key, 'UTF8')), p_lease => least(p_ttl, '1 minute'), p_ttl => p_ttl);
    IF v_claim.outcome = 'replay' THEN
        RETURN 'duplicate';
    ELSIF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim.outcome;
    END IF;

    v_charge := payments.find_charge(p_evidence => v_evidence);
    IF v_charge.movement_id IS NULL THEN
        v_charge := payments.adopt_charge(p_evidence => v_evidence);
    END IF;
    IF v_charge.movement_id IS NULL THEN
        v_effect := payments.record_unknown_payment(p_event_key => p_event_key, p_event => p_event, p_evidence => v_evidence, p_prefix => p_prefix);
    ELSE
        PERFORM 1 FROM payments.orders AS o WHERE o.merchant = v_charge.merchant AND o.order_id = v_charge.order_id FOR NO KEY UPDATE;
        v_effect := payments.apply_event(p_event_key => v_key, p_event => p_event, p_evidence => v_evidence, p_auto_refund => p_auto_refund);
    END IF;

    IF v_effect = 'conflict' THEN
        PERFORM guard.release(p_scope => p_scope, p_key => v_stored, p_fence => v_claim.fence);
    ELSE
        -- Nobody receives this response: it leads an operator from the key to the order.
        PERFORM guard.complete(
            p_scope => p_scope, p_key => v_stored, p_fence => v_claim.fence, p_status => 200, p_body => NULL,
            p_headers => CASE WHEN v_effect <> 'foreign' THEN jsonb_strip_nulls(jsonb_build_object(
                'merchant', v_charge.merchant, 'order_id', coalesce(v_charge.order_id, v_evidence.order_id, v_evidence.number))) END);
    END IF;
    RETURN v_effect;
END;
$$;


--
-- Name: FUNCTION apply_webhook(p_event_key text, p_event text, p_evidence jsonb, p_prefix text, p_ttl interval, p_auto_refund boolean, p_scope text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.apply_webhook(p_event_key text, p_event text, p_evidence jsonb, p_prefix text, p_ttl interval, p_auto_refund boolean, p_scope text) IS 'Applies one verified webhook, once per provider account and p_event_key within p_ttl. Acknowledge it after applied, duplicate, recorded
(not applied; a case is open if money moved) and foreign (another system''s). After conflict, mismatch or an error, have it delivered again.
p_event: waiting (query the provider), paid, finished, failed, closed, refund_partial, refund_full, refund_failed, refund_undelivered,
dispute_opened, dispute_won, dispute_lost, fraud_warning or warning_closed. p_evidence: fields of payments.evidence. p_prefix: the start
of this account''s references. p_auto_refund as in finish_attempt. p_scope: on Citus the merchant, so that key and order are on one worker.';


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
-- Name: await_standby(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.await_standby(p_merchant text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    PERFORM payments.require_local(p_merchant => p_merchant);
    PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> '';
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION await_standby(p_merchant text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.await_standby(p_merchant text) IS 'Makes this transaction wait for the synchronous standby when it commits. False: there is none.';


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
      FROM payments.outbox AS e WHERE e.delivered_at IS NULL AND e.withdrawn_at IS NULL
       AND (e.feed_position IS NULL OR e.attempts > 0);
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
    v_answer payments.movement_result;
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
    SELECT payments.old_charge(p_movement => ROW(m.*)) INTO v_result.charge
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.movement_id = CASE WHEN v_answer.number IS NULL THEN (v_answer.movement).movement_id ELSE p_charge_id END;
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

CREATE FUNCTION payments.begin_charge(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_checkout interval DEFAULT NULL::interval, p_again boolean DEFAULT false, p_quiet interval DEFAULT '00:01:00'::interval) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN payments.hand_to_released_server(p_result => payments.start_charge(
        p_merchant => p_merchant, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash, p_order_id => p_order_id,
        p_charge_id => p_charge_id, p_provider => p_provider, p_method => p_method, p_terms => p_terms, p_amount => p_amount,
        p_currency => p_currency, p_number => p_number, p_stem => left(p_spare, -6), p_direct => NULL, p_lease => p_lease, p_ttl => p_ttl,
        p_checkout => p_checkout, p_again => p_again));
END;
$$;


--
-- Name: FUNCTION begin_charge(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.begin_charge(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_charge_id text, p_provider text, p_method text, p_terms text, p_amount bigint, p_currency text, p_number text, p_spare text, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_quiet interval) IS 'Of schema version 7, for its servers during an upgrade.';


--
-- Name: begin_refund(text, text, text, bytea, text, text, text, bigint, interval, interval, boolean, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.begin_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_again boolean DEFAULT false, p_quiet interval DEFAULT '00:01:00'::interval) RETURNS payments.refund_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_answer payments.movement_result;
    v_refund payments.movements;
    v_charge payments.movements;
    v_result payments.refund_result;
BEGIN
    v_answer := payments.begin_refund(
        p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
        p_merchant => p_merchant, p_order_id => p_order_id, p_refund_id => p_refund_id, p_new_id => p_new_id, p_amount => p_amount,
        p_lease => p_lease, p_ttl => p_ttl, p_again => p_again, p_quiet => p_quiet);
    v_refund := v_answer.movement;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.order_id = v_refund.order_id AND m.movement_id = v_refund.of_id;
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

CREATE FUNCTION payments.begin_refund(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_again boolean DEFAULT false, p_quiet interval DEFAULT '00:01:00'::interval) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN payments.hand_to_released_server(p_result => payments.start_refund(
        p_merchant => p_merchant, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash, p_order_id => p_order_id,
        p_refund_id => p_refund_id, p_token => p_new_id, p_amount => p_amount, p_lease => p_lease, p_ttl => p_ttl, p_again => p_again));
END;
$$;


--
-- Name: FUNCTION begin_refund(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.begin_refund(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_merchant text, p_order_id text, p_refund_id text, p_new_id text, p_amount bigint, p_lease interval, p_ttl interval, p_again boolean, p_quiet interval) IS 'Of schema version 7, for its servers during an upgrade.';


--
-- Name: blocks_order(payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.blocks_order(p_charge payments.movements) RETURNS boolean
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN p_charge.kind = 'charge' AND (p_charge.debiting OR p_charge.status IN ('processing', 'in_doubt') AND p_charge.direct IS NOT FALSE);
END;
$$;


--
-- Name: FUNCTION blocks_order(p_charge payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.blocks_order(p_charge payments.movements) IS 'Internal: whether a charge keeps its order from taking another one, and a cancelled order from releasing its stock.';


--
-- Name: build_node_source(regclass, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.build_node_source(p_table regclass, p_node text) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET jit TO 'off'
    AS $$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
BEGIN
    IF p_node <> '' AND payments.get_node_role() <> 'single' THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        PERFORM payments.require_local(p_merchant => p_node);
        RETURN (SELECT '(' || string_agg('TABLE ' || shard_name(p_table, s.shardid), ' UNION ALL ') || ')'
                  FROM pg_dist_shard AS s JOIN pg_dist_placement AS p USING (shardid) JOIN pg_dist_local_group USING (groupid)
                 WHERE s.logicalrelid = p_table);
    END IF;
    RETURN p_table::text;
END;
$$;


--
-- Name: FUNCTION build_node_source(p_table regclass, p_node text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.build_node_source(p_table regclass, p_node text) IS 'Internal: a FROM item for reading the rows of p_table on the node p_node of list_nodes.';


--
-- Name: build_payload(text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.build_payload(p_merchant text, p_order_id text, p_kind text, p_reference text) RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_order    payments.orders;
    v_case     payments.cases;
    v_movement payments.movements;
    v_facts    jsonb;
BEGIN
    IF p_kind = 'recovery_started' THEN
        RETURN (SELECT jsonb_build_object('since', r.since, 'until', r.detected_at) FROM payments.recoveries AS r WHERE r.ended_at IS NULL);
    END IF;
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    IF p_kind = 'case_opened' THEN
        SELECT * INTO v_case
          FROM payments.cases AS c
         WHERE c.merchant = p_merchant AND c.order_id = p_order_id AND c.kind = split_part(p_reference, ':', 1)
           AND payments.case_message(p_kind => c.kind, p_order_id => c.order_id, p_event_key => c.event_key) = p_reference;
    END IF;
    SELECT * INTO v_movement
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant
       AND m.movement_id = CASE WHEN p_kind = 'order_confirmation' THEN v_order.paid_charge_id
                                WHEN p_kind = 'case_opened' THEN v_case.charge_id ELSE p_reference END;

    IF p_kind = 'case_opened' THEN
        RETURN jsonb_strip_nulls(jsonb_build_object(
            'case_id', v_case.case_id, 'kind', v_case.kind, 'order_id', p_order_id, 'charge_id', v_case.charge_id,
            'provider', coalesce(v_case.detail ->> 'provider', v_movement.provider),
            'currency', coalesce(v_case.detail ->> 'currency', v_order.currency), 'detail', v_case.detail, 'opened_at', v_case.opened_at));
    ELSIF p_kind = 'order_closed' THEN
        v_facts := jsonb_build_object('cancelled', v_order.cancelled_at IS NOT NULL);
    ELSIF v_movement.kind = 'dispute' THEN
        SELECT * INTO v_case
          FROM payments.cases AS c
         WHERE c.merchant = p_merchant AND c.order_id = p_order_id AND c.kind = 'dispute' AND c.event_key = v_movement.trade_no;
        v_facts := jsonb_build_object('charge_id', v_movement.of_id, 'dispute_id', v_movement.trade_no,
                                      'reason', v_case.detail -> 'reason', 'respond_by', v_case.detail -> 'respond_by');
    ELSIF v_movement.kind = 'refund' THEN
        v_facts := jsonb_build_object('refund_id', coalesce(v_movement.retry_of, p_reference),
                                      'failure_code', CASE WHEN p_kind = 'refund_failed' THEN v_movement.failure_code END);
    ELSE
        v_facts := jsonb_build_object('charge_id', coalesce(nullif(p_reference, ''), v_order.paid_charge_id));
    END IF;
    RETURN jsonb_strip_nulls(v_facts || jsonb_build_object(
        'order_id', p_order_id, 'amount', coalesce(v_movement.amount, v_order.amount),
        'currency', coalesce(v_movement.currency, v_order.currency), 'metadata', v_movement.metadata));
END;
$$;


--
-- Name: FUNCTION build_payload(p_merchant text, p_order_id text, p_kind text, p_reference text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.build_payload(p_merchant text, p_order_id text, p_kind text, p_reference text) IS 'Internal: the payload of an event as of now. A dispute''s reason and deadline come from its case.';


--
-- Name: build_result(text, bigint, payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.build_result(p_outcome text, p_fence bigint DEFAULT NULL::bigint, p_attempt payments.movements DEFAULT NULL::payments.movements) RETURNS payments.movement_result
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_result payments.movement_result;
    v_charge payments.movements;
BEGIN
    v_result.outcome := p_outcome;
    v_result.fence := p_fence;
    v_result.recovered := false;
    v_result.quiet := true;
    v_result.movement := p_attempt;
    IF p_attempt.of_id IS NOT NULL THEN
        SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_attempt.merchant AND m.movement_id = p_attempt.of_id;
        v_result.charge := v_charge;
    END IF;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION build_result(p_outcome text, p_fence bigint, p_attempt payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.build_result(p_outcome text, p_fence bigint, p_attempt payments.movements) IS 'Internal: an outcome with its attempt and, for a refund, the charge.';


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
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN 'order_unknown';
    ELSIF v_order.paid_charge_id IS NOT NULL THEN
        RETURN 'order_paid';
    ELSIF v_order.status = 'closed' OR v_order.cancelled_at IS NOT NULL THEN
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> ''; -- see guard.claim
        RETURN CASE WHEN v_order.status = 'closed' THEN 'closed' ELSE 'closing' END;
    END IF;
    UPDATE payments.orders AS o
       SET cancelled_at = v_now, plain = false, updated_at = v_now
     WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    INSERT INTO payments.journal (merchant, order_id, event, at) VALUES (p_merchant, p_order_id, 'order_cancelled', v_now);
    UPDATE payments.movements AS m
       SET due_at = v_now
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.kind = 'charge' AND m.status = 'pending';
    RETURN CASE WHEN payments.settle_order(p_merchant => p_merchant, p_order_id => p_order_id) THEN 'closed' ELSE 'closing' END;
END;
$$;


--
-- Name: FUNCTION cancel_order(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.cancel_order(p_merchant text, p_order_id text) IS 'Cancels an order and releases its stock, unless a debit is unresolved. Returns closed; closing, its charges are being closed at their
providers, and a payment made before the cancel still pays it; order_paid, refund it instead; order_unknown.';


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
        'refunded_twice',     -- a refund succeeded twice, or after it had been replaced
        'refunded_at_provider', -- a payment was already refunded when it was reported
        'unverified_payment', -- it cannot be proven that a payment is ours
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
        'payment_reversed',   -- paid here, reversed there
        'duplicate_line',     -- one file lists a transaction twice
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
-- Name: change_stock(text, text, text, bytea, interval, text, text, bigint, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.change_stock(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_ttl interval, p_owner text, p_sku text, p_quantity bigint, p_relative boolean) RETURNS guard.result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    c_max     CONSTANT bigint := 9007199254740991; -- the largest integer that every JSON reader keeps
    v_now     timestamptz := clock_timestamp();
    v_result  guard.result;
    v_stock   payments.inventory;
    v_on_hand bigint;
BEGIN
    IF (char_length(p_sku) BETWEEN 1 AND 128 AND p_quantity BETWEEN CASE WHEN p_relative THEN -c_max ELSE 0 END AND c_max) IS NOT TRUE THEN
        RAISE EXCEPTION 'a SKU has 1 to 128 characters, and its stock is 0 to %', c_max USING ERRCODE = 'IK101';
    END IF;
    v_result.recovered := false;
    IF p_key IS NOT NULL THEN
        v_result := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
                                p_lease => least(interval '60 seconds', p_ttl), p_ttl => p_ttl);
        IF v_result.outcome <> 'claimed' THEN
            RETURN v_result;
        END IF;
    END IF;

    IF NOT p_relative THEN
        INSERT INTO payments.inventory (merchant, sku, on_hand, updated_at) VALUES (p_owner, p_sku, 0, v_now) ON CONFLICT DO NOTHING;
    END IF;
    SELECT * INTO v_stock FROM payments.inventory AS n WHERE n.merchant = p_owner AND n.sku = p_sku FOR NO KEY UPDATE;
    v_on_hand := p_quantity + CASE WHEN p_relative THEN v_stock.on_hand ELSE 0 END;
    v_result.outcome := CASE WHEN v_stock.sku IS NULL THEN 'sku_unknown'
                             WHEN v_on_hand NOT BETWEEN v_stock.reserved AND c_max THEN 'stock_out_of_range' ELSE 'completed' END;
    IF v_result.outcome <> 'completed' THEN
        IF p_key IS NOT NULL THEN
            PERFORM guard.release(p_scope => p_scope, p_key => p_key, p_fence => v_result.fence);
        END IF;
        RETURN v_result;
    END IF;

    UPDATE payments.inventory AS n SET on_hand = v_on_hand, updated_at = v_now WHERE n.merchant = p_owner AND n.sku = p_sku;
    v_result.response_status := 200;
    v_result.response_headers := jsonb_build_object('Content-Type', 'application/json');
    v_result.response_body := convert_to(payments.list_stock(p_owner => p_owner, p_from => p_sku, p_limit => 1) ->> 0, 'UTF8');
    IF p_key IS NULL THEN
        RETURN v_result;
    END IF;
    RETURN guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_result.fence, p_status => v_result.response_status,
                          p_headers => v_result.response_headers, p_body => v_result.response_body);
END;
$$;


--
-- Name: FUNCTION change_stock(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_ttl interval, p_owner text, p_sku text, p_quantity bigint, p_relative boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.change_stock(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_ttl interval, p_owner text, p_sku text, p_quantity bigint, p_relative boolean) IS 'Sets on_hand to p_quantity, or adds p_quantity if p_relative. The response is the new stock. p_key may be null. Outcomes: those of
guard.claim and guard.complete, sku_unknown, and stock_out_of_range (less than is reserved, or too large). The last two free the key.';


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
-- Name: charge_known_order(payments.movements, boolean, text, interval, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.charge_known_order(p_request payments.movements, p_recovered boolean, p_stem text, p_lease interval, p_checked text) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_query_gap CONSTANT interval := interval '3 seconds';
    c_patience  CONSTANT interval := interval '5 seconds';
    v_now       timestamptz;
    v_order     payments.orders;
    v_row       payments.movements;
    v_same      boolean;
    v_outcome   text;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_request.merchant AND o.order_id = p_request.order_id FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN payments.reject_request(p_request => p_request, p_outcome => 'order_taken');
    ELSIF v_order.amount <> p_request.amount OR v_order.currency <> p_request.currency THEN
        RETURN payments.reject_request(p_request => p_request, p_outcome => 'order_mismatch');
    END IF;
    v_now := clock_timestamp();

    -- The key's own attempt goes first: one without a response, or its payment after the response has expired.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = v_order.merchant AND m.order_id = v_order.order_id AND m.kind = 'charge'
       AND (m.idempotency_key = p_request.idempotency_key
            OR m.idempotency_key = '(adopted)' AND right(m.movement_id, 14) = right(p_request.movement_id, 14))
       AND (m.movement_id = v_order.paid_charge_id
            OR v_order.paid_charge_id IS NULL
               AND (p_recovered AND m.failure_kind IS DISTINCT FROM 'unsent'
                    OR m.status IN ('processing', 'in_doubt') AND m.provider = p_request.provider AND m.method = p_request.method))
     ORDER BY m.status IN ('processing', 'in_doubt') DESC, m.created_at DESC
     LIMIT 1;
    IF FOUND THEN
        RETURN payments.resume_request(p_order => v_order, p_attempt => v_row, p_fence => p_request.fence, p_lease => p_lease);
    END IF;

    -- The payment; otherwise a charge that blocks the order; otherwise the one that the buyer is asked to pay.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = v_order.merchant AND m.order_id = v_order.order_id
       AND (m.movement_id IN (v_order.paid_charge_id, v_order.open_charge_id) OR payments.blocks_order(p_charge => ROW(m.*)))
     ORDER BY m.status = 'succeeded' DESC, payments.blocks_order(p_charge => ROW(m.*)) DESC
     LIMIT 1;
    v_same := v_row.status = 'pending' AND v_row.movement_id = v_order.open_charge_id AND coalesce(v_row.payable_until > v_now, true)
              AND (v_row.provider, v_row.method, v_row.terms) = (p_request.provider, p_request.method, p_request.terms);
    IF v_order.paid_charge_id IS NOT NULL THEN
        v_outcome := 'order_paid';
    ELSIF v_order.status = 'closed' OR v_order.cancelled_at IS NOT NULL OR v_order.expires_at <= v_now THEN
        v_outcome := 'order_closed';
        v_row := NULL;
    ELSIF (v_same OR v_row.debiting) AND p_checked IS NULL AND coalesce(v_row.queried_at < v_now - c_query_gap, true) THEN
        UPDATE payments.movements AS m SET queried_at = v_now WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
        v_outcome := 'query_first';
    ELSIF v_same THEN
        RETURN payments.build_result(p_outcome => 'claimed', p_fence => p_request.fence, p_attempt => v_row);
    ELSIF payments.blocks_order(p_charge => v_row)
        -- A double tap waits for the code that is being made. A buyer may leave a provider that hangs.
        OR v_row.status = 'processing' AND v_row.earlier_sent_at IS NULL
           AND (v_row.provider = p_request.provider OR v_row.sent_at > v_now - c_patience)
        -- A card that awaited authentication may have been debited, unless its close is confirmed.
        OR v_row.status = 'pending' AND p_checked IS NOT NULL AND (v_row.direct OR v_row.movement_id <> p_checked)
    THEN
        v_outcome := 'charge_in_progress';
    ELSIF v_row.status = 'pending' AND p_checked IS NULL THEN
        v_outcome := 'close_first';
    ELSE
        -- The reconciler closes what the buyer has left.
        IF v_row.status = 'pending' THEN
            PERFORM payments.request_status_query(p_attempt => v_row);
        END IF;
        RETURN payments.add_charge(p_order => v_order, p_request => p_request, p_stem => p_stem, p_lease => p_lease);
    END IF;
    RETURN payments.reject_request(p_request => p_request, p_outcome => v_outcome, p_attempt => v_row);
END;
$$;


--
-- Name: FUNCTION charge_known_order(p_request payments.movements, p_recovered boolean, p_stem text, p_lease interval, p_checked text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.charge_known_order(p_request payments.movements, p_recovered boolean, p_stem text, p_lease interval, p_checked text) IS 'Internal: the part of start_charge for an order that exists. p_request is the attempt that is asked for.';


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
-- Name: claim_due_movement(text, text, text, interval, interval, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_due_movement(p_merchant text, p_order_id text, p_movement_id text, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_checkout interval DEFAULT NULL::interval) RETURNS payments.task
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now   timestamptz;
    v_order payments.orders;
    v_row   payments.movements;
    v_key   guard.idempotency_keys;
    v_task  payments.task;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    v_now := clock_timestamp();
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id AND m.due_at <= v_now
       FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;

    -- Only the key with this fence belongs to the attempt.
    SELECT * INTO v_key
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_merchant AND k.key = v_row.idempotency_key AND k.fence = v_row.fence AND k.completed_at IS NULL;
    v_task.task := 'query';
    IF v_key.lease_until > v_now THEN
        v_task.task := 'skip';
        v_row.due_at := least(v_key.lease_until, v_now + interval '10 seconds');
    ELSIF v_row.status = 'pending' AND payments.needs_lookup(p_merchant => p_merchant, p_order_id => p_order_id) THEN
        -- After a loss, all payments of the order are read before one of them is credited.
        v_task.task := 'skip';
        v_row.due_at := v_now + interval '10 seconds';
    ELSIF v_key.key IS NOT NULL THEN
        PERFORM 1
           FROM guard.idempotency_keys AS k
          WHERE k.scope = p_merchant AND k.key = v_key.key AND k.fence = v_key.fence AND k.lease_until = v_key.lease_until AND k.completed_at IS NULL
            FOR NO KEY UPDATE SKIP LOCKED;
        IF NOT FOUND THEN
            RETURN NULL;
        END IF;
        UPDATE guard.idempotency_keys AS k
           SET fence = k.fence + 1, locked_at = v_now, lease_until = v_now + p_lease, expires_at = v_now + p_ttl
         WHERE k.scope = p_merchant AND k.key = v_key.key
        RETURNING k.fence INTO v_task.fence;
    ELSIF v_row.status IN ('succeeded', 'failed') AND v_row.rechecks = 0 THEN
        v_task.task := 'skip';
        v_row.due_at := NULL;
    END IF;

    IF v_task.task <> 'skip' AND (v_task.fence IS NOT NULL OR v_row.status IN ('processing', 'in_doubt')) THEN
        IF v_row.idempotency_key = '' THEN
            v_task.task := CASE WHEN v_row.sent_at IS NULL THEN 'send' ELSE 'resend' END;
        END IF;
        v_row := payments.resume_movement(p_attempt => v_row, p_fence => coalesce(v_task.fence, v_row.fence), p_lease => p_lease);
        v_row.inquiries := v_row.inquiries + 1;
        IF v_row.status = 'processing' AND v_task.task <> 'send' THEN
            PERFORM payments.write_journal(p_attempt => v_row, p_event => v_row.kind || '_taken_over', p_detail => '{"by": "reconciler"}');
        END IF;
    ELSIF v_task.task <> 'skip' THEN
        IF v_row.kind = 'charge' AND v_row.status = 'pending' THEN
            -- An order of schema version 3 has no expiry.
            IF v_order.expires_at IS NULL AND p_checkout IS NOT NULL AND v_order.open_charge_id = p_movement_id THEN
                v_order.expires_at := v_row.created_at + p_checkout;
                UPDATE payments.orders AS o SET expires_at = v_order.expires_at WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
            END IF;
            v_task.task := CASE WHEN payments.closes_at(p_order => v_order, p_charge => v_row) <= v_now THEN 'close' ELSE 'query' END;
        END IF;
        v_row.inquiries := v_row.inquiries + 1;
        v_row.rechecks := greatest(v_row.rechecks - 1, 0);
        v_row.due_at := payments.schedule_query(p_attempt => v_row);
    END IF;
    UPDATE payments.movements AS m
       SET inquiries = v_row.inquiries, rechecks = v_row.rechecks, due_at = v_row.due_at
     WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
    v_task.scope := p_merchant;
    v_task.movement := v_row;
    v_task.charge := (payments.build_result(p_outcome => NULL, p_attempt => v_row)).charge;
    RETURN v_task;
END;
$$;


--
-- Name: FUNCTION claim_due_movement(p_merchant text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_checkout interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_due_movement(p_merchant text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_checkout interval) IS 'Claims an attempt that list_due named; null if another transaction has it. With a fence, end the task with finish_attempt; otherwise
with record_evidence. p_checkout: the lifetime of an order that has no expiry.';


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
-- Name: claim_events(text, boolean, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_events(p_merchant text, p_listed boolean, p_limit integer) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    c_lease CONSTANT interval := interval '10 seconds';
    -- How long a failing event holds back the later ones. With the polling interval, this stays under a minute.
    c_hold  CONSTANT interval := interval '55 seconds';
    v_now    timestamptz := clock_timestamp();
    v_due_at timestamptz;
    v_event  payments.outbox;
    v_events jsonb[] := ARRAY[]::jsonb[];
BEGIN
    FOR v_event IN
        SELECT d.*
          FROM payments.outbox AS d
         WHERE d.merchant = p_merchant AND d.delivered_at IS NULL AND d.withdrawn_at IS NULL AND d.due_at <= v_now
           AND (p_listed OR NOT coalesce(
               (SELECT o.listed FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = d.order_id),
               d.merchant <> '' AND d.order_id <> ''))
           AND (SELECT bool_or(CASE WHEN b.withdrawn_at IS NULL THEN b.attempts = 0 OR b.first_attempt_at > v_now - c_hold
                                    ELSE b.last_result IS NULL AND b.last_attempt_at > v_now - c_lease END)
                       FILTER (WHERE b.created_at < d.created_at AND b.delivered_at IS NULL)
                  FROM payments.outbox AS b
                 WHERE b.merchant = p_merchant AND b.order_id = d.order_id) IS NOT TRUE
         ORDER BY d.due_at
         LIMIT p_limit
           FOR UPDATE SKIP LOCKED
    LOOP
        v_due_at := v_now + least(c_lease * pow(2, least(v_event.attempts, 20)), interval '1 hour');
        UPDATE payments.outbox AS e
           SET attempts = e.attempts + 1, due_at = v_due_at, first_attempt_at = coalesce(e.first_attempt_at, v_now),
               last_attempt_at = v_now, last_result = NULL
         WHERE e.merchant = p_merchant AND e.order_id = v_event.order_id AND e.kind = v_event.kind AND e.reference = v_event.reference
           AND e.occurrence = v_event.occurrence;
        v_events := v_events || payments.describe_event(p_event => v_event);
    END LOOP;
    RETURN to_jsonb(v_events);
END;
$$;


--
-- Name: FUNCTION claim_events(p_merchant text, p_listed boolean, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_events(p_merchant text, p_listed boolean, p_limit integer) IS 'Returns up to p_limit events as a JSON array; call record_delivery for each. An undelivered event is due again after 10 seconds,
doubling up to an hour. p_listed = false leaves out the events that belong to a listed merchant''s own endpoint.';


--
-- Name: claim_failure_result(guard.result, text, text, text, text, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_failure_result(p_claim guard.result, p_merchant text, p_key text, p_order_id text, p_token text, p_lease interval) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_row payments.movements;
BEGIN
    IF p_claim.outcome = 'conflict' AND p_token IS NOT NULL THEN
        SELECT * INTO v_row
          FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND coalesce(m.token, m.movement_id) = p_token
           AND m.idempotency_key = p_key AND m.status = 'processing';
        -- This write also waits for a synchronous standby: no money moves on what only this server knows.
        IF FOUND AND guard.extend(p_scope => p_merchant, p_key => p_key, p_fence => v_row.fence, p_lease => p_lease) THEN
            RETURN payments.build_result(p_outcome => 'claimed', p_fence => v_row.fence, p_attempt => v_row);
        END IF;
    END IF;
    RETURN payments.wrap_guard_result(p_result => p_claim);
END;
$$;


--
-- Name: FUNCTION claim_failure_result(p_claim guard.result, p_merchant text, p_key text, p_order_id text, p_token text, p_lease interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_failure_result(p_claim guard.result, p_merchant text, p_key text, p_order_id text, p_token text, p_lease interval) IS 'Internal: what start_charge and start_refund return when the key was not claimed. p_token: known only to a caller that repeats its call.';


--
-- Name: claim_order_lookup(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_order_lookup(p_node text DEFAULT ''::text) RETURNS TABLE(merchant text, order_id text)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_now timestamptz := clock_timestamp();
    v_row payments.order_lookups;
BEGIN
    FOR v_row IN EXECUTE format('SELECT * FROM %s AS l WHERE l.due_at <= $1 ORDER BY l.due_at LIMIT 100',
                                payments.build_node_source(p_table => 'payments.order_lookups', p_node => p_node)) USING v_now
    LOOP
        SELECT * INTO v_row FROM payments.order_lookups AS l
         WHERE l.merchant = v_row.merchant AND l.order_id = v_row.order_id AND l.due_at <= v_now
           FOR NO KEY UPDATE SKIP LOCKED;
        EXIT WHEN FOUND;
    END LOOP;
    IF v_row.order_id IS NULL THEN
        RETURN;
    END IF;
    v_row.due_at := v_now + least(interval '10 seconds' * pow(2, least(v_row.tries, 20)), '1 hour');
    RETURN QUERY
    UPDATE payments.order_lookups AS l SET tries = l.tries + 1, due_at = v_row.due_at
     WHERE l.merchant = v_row.merchant AND l.order_id = v_row.order_id
    RETURNING l.merchant, l.order_id;
END;
$_$;


--
-- Name: FUNCTION claim_order_lookup(p_node text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_order_lookup(p_node text) IS 'The order whose look-up has been due longest; no row if none is due. p_node is from list_nodes.';


--
-- Name: claim_reference_lookup(jsonb); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.claim_reference_lookup(p_done jsonb DEFAULT NULL::jsonb) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_row      payments.reference_lookups := jsonb_populate_record(NULL::payments.reference_lookups, p_done);
    v_evidence payments.evidence;
BEGIN
    UPDATE payments.reference_lookups AS l SET due_at = NULL
     WHERE (l.number, l.trade_no, l.refund_number, l.provider, l.account) = (v_row.number, v_row.trade_no, v_row.refund_number, v_row.provider, v_row.account);
    SELECT * INTO v_row FROM payments.reference_lookups AS l WHERE l.due_at <= v_now ORDER BY l.due_at LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    v_row.due_at := CASE WHEN v_row.tries < 11 THEN v_now + interval '1 minute' * pow(2, v_row.tries) END;
    UPDATE payments.reference_lookups AS l SET tries = l.tries + 1, due_at = v_row.due_at
     WHERE (l.number, l.trade_no, l.refund_number, l.provider, l.account) = (v_row.number, v_row.trade_no, v_row.refund_number, v_row.provider, v_row.account);
    SELECT v_row.provider, v_row.account, nullif(v_row.number, ''), v_row.trade_no
      INTO v_evidence.provider, v_evidence.account, v_evidence.number, v_evidence.trade_no;
    RETURN to_jsonb(v_row) || jsonb_build_object('charge', payments.find_charge(p_evidence => v_evidence));
END;
$$;


--
-- Name: FUNCTION claim_reference_lookup(p_done jsonb); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.claim_reference_lookup(p_done jsonb) IS 'Marks the look-up p_done as answered, and returns the next one that is due, with its charge if there is one; null if none is due.';


--
-- Name: closes_at(payments.orders, payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.closes_at(p_order payments.orders, p_charge payments.movements) RETURNS timestamp with time zone
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF p_order.order_id IS NOT NULL AND (p_order.open_charge_id IS DISTINCT FROM p_charge.movement_id OR p_order.cancelled_at IS NOT NULL) THEN
        RETURN '-infinity'::timestamptz;
    END IF;
    RETURN least(p_order.expires_at, p_charge.payable_until + CASE WHEN p_charge.debiting THEN interval '0' ELSE interval '10 minutes' END, 'infinity');
END;
$$;


--
-- Name: FUNCTION closes_at(p_order payments.orders, p_charge payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.closes_at(p_order payments.orders, p_charge payments.movements) IS 'Internal: from when a charge should be closed at its provider. Without p_order: by the charge''s own lifetime alone.';


--
-- Name: count_open_attempts(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.count_open_attempts() RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN (SELECT coalesce(jsonb_agg(to_jsonb(n.*) ORDER BY n.merchant, n.provider), '[]')
              FROM (SELECT m.merchant, m.account, m.provider, count(*) AS count
                      FROM payments.movements AS m
                     WHERE m.due_at IS NOT NULL AND m.status IN ('processing', 'pending', 'in_doubt')
                     GROUP BY m.merchant, m.account, m.provider) AS n);
END;
$$;


--
-- Name: FUNCTION count_open_attempts(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.count_open_attempts() IS 'The number of unresolved charges and refunds for each merchant, account and provider, as a JSON array.';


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
-- Name: create_order(text, text, text, bytea, text, bigint, text, payments.order_item[], integer, jsonb, bytea, interval, timestamp with time zone, text, boolean, jsonb); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval DEFAULT '24:00:00'::interval, p_expires_at timestamp with time zone DEFAULT NULL::timestamp with time zone, p_scope text DEFAULT NULL::text, p_listed boolean DEFAULT false, p_metadata jsonb DEFAULT NULL::jsonb) RETURNS guard.result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '250ms'
    AS $_$
DECLARE
    v_scope text := coalesce(p_scope, p_merchant);
    v_claim guard.result;
    v_now   timestamptz;
    v_paid  text;
    v_item  payments.order_item;
BEGIN
    IF (char_length(p_order_id) BETWEEN 1 AND 64 AND p_amount > 0 AND p_currency ~ '^[A-Z]{3}$') IS NOT TRUE THEN
        PERFORM payments.check_order(p_order_id => p_order_id, p_amount => p_amount, p_currency => p_currency);
    END IF;
    v_claim := guard.claim(p_scope => v_scope, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_lease => least(interval '60 seconds', p_ttl), p_ttl => p_ttl);
    IF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim;
    END IF;

    v_now := clock_timestamp();
    INSERT INTO payments.orders (order_id, merchant, amount, currency, status, expires_at, ends, due_at, created_at, updated_at, listed, metadata)
    VALUES (p_order_id, p_merchant, p_amount, p_currency, 'pending', p_expires_at, p_expires_at IS NOT NULL, p_expires_at, v_now, v_now,
            p_listed, p_metadata)
    ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        -- The repeat of a lost request: order_taken would make the shop have the buyer pay a new order.
        UPDATE payments.orders AS o
           SET adopted = false, metadata = p_metadata
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.adopted AND o.amount = p_amount AND o.currency = p_currency
        RETURNING o.paid_charge_id INTO v_paid;
    END IF;
    IF NOT FOUND THEN
        PERFORM guard.release(p_scope => v_scope, p_key => p_key, p_fence => v_claim.fence);
        v_claim.outcome := 'order_taken';
        v_claim.fence := NULL;
        v_claim.recovered := false;
        RETURN v_claim;
    END IF;
    FOR v_item IN SELECT i.sku, sum(i.quantity)::bigint FROM unnest(p_items) AS i GROUP BY i.sku LOOP
        INSERT INTO payments.order_items (merchant, order_id, sku, quantity) VALUES (p_merchant, p_order_id, v_item.sku, v_item.quantity);
    END LOOP;
    IF FOUND AND v_paid IS NOT NULL THEN
        PERFORM payments.sell_items(p_merchant => p_merchant, p_order_id => p_order_id, p_charge_id => v_paid);
    END IF;
    INSERT INTO payments.journal (merchant, order_id, event, detail, at)
    VALUES (p_merchant, p_order_id, 'order_created', jsonb_build_object('amount', p_amount, 'currency', p_currency), v_now);

    RETURN guard.complete(p_scope => v_scope, p_key => p_key, p_fence => v_claim.fence, p_status => p_response_status,
                          p_headers => p_response_headers, p_body => p_response_body);
END;
$_$;


--
-- Name: FUNCTION create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text, p_listed boolean, p_metadata jsonb); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text, p_listed boolean, p_metadata jsonb) IS 'Claims the key, stores the order and completes the key with the given response, in one transaction. One row; outcomes:
those of guard.claim and guard.complete, and order_taken (the order id exists; the key is free again). p_expires_at:
when the order closes if it is not paid; null: never, as long as nobody tries to. p_listed: as in payments.orders.';


--
-- Name: credit_payment(payments.movements, payments.evidence, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.credit_payment(p_charge payments.movements, p_evidence payments.evidence, p_auto_refund boolean) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_order   payments.orders;
    v_paid    payments.movements;
    -- An impossible time, such as from a wrong time zone, is an unclear one.
    v_paid_at timestamptz := CASE WHEN p_evidence.paid_at >= p_charge.created_at - interval '10 minutes' THEN p_evidence.paid_at END;
    -- Nothing is refunded automatically if some of the money has gone back already.
    v_refund  boolean := p_auto_refund AND p_evidence.refunded IS NOT TRUE AND p_evidence.dispute_amount IS NULL;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.merchant = p_charge.merchant AND o.order_id = p_charge.order_id;
    -- Providers give whole seconds, so the second of the cancel is unclear too.
    v_paid_at := nullif(v_paid_at, date_trunc('second', v_order.cancelled_at));
    IF v_order.paid_charge_id IS NOT NULL THEN
        SELECT * INTO STRICT v_paid FROM payments.movements AS m WHERE m.merchant = p_charge.merchant AND m.movement_id = v_order.paid_charge_id;
        -- In schema version 3, two charges could be one payment at their provider.
        IF v_paid.provider <> p_charge.provider OR v_paid.number IS NOT NULL OR p_charge.number IS NOT NULL
            OR NOT coalesce(nullif(p_charge.trade_no, '') = nullif(v_paid.trade_no, ''), p_charge.attempt = v_paid.attempt)
        THEN
            PERFORM payments.handle_excess_payment(p_charge => p_charge, p_paid_by => v_paid, p_auto_refund => v_refund);
        END IF;
        RETURN;
    ELSIF v_order.cancelled_at IS NOT NULL AND (v_paid_at <= v_order.cancelled_at) IS NOT TRUE THEN
        PERFORM payments.settle_order(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id);
        PERFORM payments.handle_excess_payment(p_charge => p_charge, p_paid_by => NULL, p_auto_refund => v_refund AND v_paid_at IS NOT NULL);
        RETURN;
    ELSIF v_order.cancelled_at IS NULL AND v_order.status = 'closed' AND p_auto_refund THEN
        PERFORM payments.handle_excess_payment(p_charge => p_charge, p_paid_by => NULL, p_auto_refund => v_refund);
        RETURN;
    END IF;

    UPDATE payments.orders AS o
       SET status = 'paid', paid_charge_id = p_charge.movement_id, open_charge_id = NULL, plain = false, due_at = NULL, updated_at = v_now
     WHERE o.merchant = p_charge.merchant AND o.order_id = p_charge.order_id;
    -- A payment that may have been refunded in full does not confirm the order for delivery.
    IF p_evidence.refunded IS NOT TRUE OR p_evidence.refunded_total < p_charge.amount THEN
        PERFORM payments.emit_event(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id, p_kind => 'order_confirmation');
    ELSIF p_evidence.refunded_total IS NULL THEN
        PERFORM payments.open_payment_case(p_charge => p_charge, p_kind => 'refunded_at_provider');
    END IF;
    -- The buyer may have another payment page open.
    UPDATE payments.movements AS m
       SET due_at = v_now
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.kind = 'charge' AND m.status = 'pending';
    IF v_order.status = 'closed' THEN
        PERFORM payments.open_case(p_merchant => p_charge.merchant, p_kind => 'paid_after_close', p_order_id => p_charge.order_id,
                                   p_charge_id => p_charge.movement_id, p_event_key => p_charge.movement_id, p_detail => '{}');
    END IF;
    PERFORM 1 FROM payments.order_items AS i WHERE i.merchant = p_charge.merchant AND i.order_id = p_charge.order_id;
    IF FOUND THEN
        PERFORM payments.sell_items(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id);
    END IF;
END;
$$;


--
-- Name: FUNCTION credit_payment(p_charge payments.movements, p_evidence payments.evidence, p_auto_refund boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.credit_payment(p_charge payments.movements, p_evidence payments.evidence, p_auto_refund boolean) IS 'Internal: pays the order of a charge that has succeeded, or treats the payment as an excess.';


--
-- Name: derive_automatic_refund_id(payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.derive_automatic_refund_id(p_charge payments.movements) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN 'rf_' || payments.derive_digits(p_parts => ARRAY[p_charge.provider, p_charge.account, p_charge.number]);
END;
$$;


--
-- Name: FUNCTION derive_automatic_refund_id(p_charge payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.derive_automatic_refund_id(p_charge payments.movements) IS 'Internal: the ID and reference of the automatic refund of an excess payment.';


--
-- Name: derive_digits(text[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.derive_digits(p_parts text[]) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN left(encode(sha256(convert_to(array_to_string(payments.get_installation() || p_parts, E'\n'), 'UTF8')), 'hex'), 32);
END;
$$;


--
-- Name: FUNCTION derive_digits(p_parts text[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.derive_digits(p_parts text[]) IS 'Internal: 32 hexadecimal digits of SHA-256 over the installation ID and p_parts, joined by line feeds.';


--
-- Name: derive_reference(text, text, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.derive_reference(p_stem text, p_charge_id text, p_ordinal integer) RETURNS text
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_hash      bytea := sha256((right(p_charge_id, 8) || '/' || p_ordinal::text)::bytea);
    v_reference text := p_stem;
BEGIN
    FOR v_byte IN 0..5 LOOP
        v_reference := v_reference || substr('abcdefghijklmnopqrstuvwxyz234567', 1 + get_byte(v_hash, v_byte) % 32, 1);
    END LOOP;
    RETURN v_reference;
END;
$$;


--
-- Name: FUNCTION derive_reference(p_stem text, p_charge_id text, p_ordinal integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.derive_reference(p_stem text, p_charge_id text, p_ordinal integer) IS 'Internal: p_stem and six base-32 digits derived from the charge''s owner digits and p_ordinal.';


--
-- Name: derive_refund_id(text, payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.derive_refund_id(p_order_id text, p_request payments.movements) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_earlier bigint;
BEGIN
    IF p_request.movement_id IS NOT NULL THEN
        RETURN p_request.movement_id;
    END IF;
    SELECT count(*) INTO v_earlier
      FROM payments.movements AS m
     WHERE m.merchant = p_request.merchant AND m.order_id = p_order_id AND m.kind = 'refund' AND m.terms = md5(p_request.idempotency_key);
    RETURN 'rf_' || payments.derive_digits(
        p_parts => ARRAY[p_request.merchant, p_order_id, p_request.idempotency_key, p_request.amount::text, v_earlier::text]);
END;
$$;


--
-- Name: FUNCTION derive_refund_id(p_order_id text, p_request payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.derive_refund_id(p_order_id text, p_request payments.movements) IS 'Internal: the client''s refund ID, or one that a repeat of the request derives again.';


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
    delivered_at timestamp with time zone,
    merchant text NOT NULL COLLATE pg_catalog."C",
    occurrence integer DEFAULT 1 NOT NULL,
    order_status text,
    snapshot jsonb,
    feed_position bigint,
    withdrawn_at timestamp with time zone,
    first_attempt_at timestamp with time zone,
    last_attempt_at timestamp with time zone,
    last_result text
);


--
-- Name: TABLE outbox; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.outbox IS 'Events for merchants: written with the state change, listed by the API, and delivered at least once.';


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

COMMENT ON COLUMN payments.outbox.created_at IS 'When the event happened. Increases strictly within an order; in microseconds, it is the event''s sequence.';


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
-- Name: COLUMN outbox.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.merchant IS 'As in payments.cases.';


--
-- Name: COLUMN outbox.occurrence; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.occurrence IS 'Above 1 when a refund or dispute returns to an outcome that it had before.';


--
-- Name: COLUMN outbox.order_status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.order_status IS 'The order''s status after the event; null if the order is unknown or there is no snapshot.';


--
-- Name: COLUMN outbox.snapshot; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.snapshot IS 'The payload when the event happened. Null for events older than schema version 8, and optional for order_confirmation, whose facts never change.';


--
-- Name: COLUMN outbox.feed_position; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.feed_position IS 'The place in the merchant''s event feed. The first reader assigns it, after the event has committed.';


--
-- Name: COLUMN outbox.withdrawn_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.withdrawn_at IS 'When a later event superseded this one. It stays listed, but is not sent any more.';


--
-- Name: COLUMN outbox.first_attempt_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.first_attempt_at IS 'When the first delivery attempt began.';


--
-- Name: COLUMN outbox.last_attempt_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.last_attempt_at IS 'When the latest delivery attempt began.';


--
-- Name: COLUMN outbox.last_result; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.outbox.last_result IS 'The HTTP status or the error of the latest attempt; null until it ends.';


--
-- Name: describe_event(payments.outbox); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.describe_event(p_event payments.outbox) RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_payload jsonb := p_event.snapshot;
    v_status  text := p_event.order_status;
    v_order   payments.orders;
    v_retry   payments.movements;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_event.merchant AND o.order_id = p_event.order_id;
    IF v_payload IS NULL THEN
        v_payload := payments.build_payload(p_merchant => p_event.merchant, p_order_id => p_event.order_id, p_kind => p_event.kind,
                                            p_reference => p_event.reference);
        v_status := CASE p_event.kind WHEN 'order_confirmation' THEN 'paid' WHEN 'order_closed' THEN 'closed' ELSE v_order.status END;
    END IF;
    IF p_event.kind = 'case_opened' THEN
        v_payload := v_payload || jsonb_build_object('resolved_at', (
            SELECT c.resolved_at FROM payments.cases AS c WHERE c.merchant = p_event.merchant AND c.case_id = (v_payload ->> 'case_id')::bigint));
    ELSIF p_event.kind IN ('refund_notice', 'refund_failed') THEN
        SELECT * INTO v_retry
          FROM payments.movements AS m WHERE m.merchant = p_event.merchant AND m.movement_id = p_event.reference AND m.retry_of IS NOT NULL;
    END IF;
    RETURN to_jsonb(p_event) || jsonb_build_object(
        'snapshot', v_payload, 'order_status', v_status, 'metadata', v_order.metadata, 'listed', coalesce(v_order.listed, p_event.merchant <> ''),
        'retry_of', v_retry.retry_of, 'refund_attempt', coalesce(v_retry.attempt, 1));
END;
$$;


--
-- Name: FUNCTION describe_event(p_event payments.outbox); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.describe_event(p_event payments.outbox) IS 'Internal: an outbox row as JSON, with everything that its webhook needs.';


--
-- Name: describe_evidence(payments.evidence); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.describe_evidence(p_evidence payments.evidence) RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN jsonb_strip_nulls(jsonb_build_object(
        'provider', p_evidence.provider, 'number', p_evidence.number, 'trade_no', p_evidence.trade_no,
        'amount', nullif(p_evidence.amount, 0), 'currency', p_evidence.currency, 'code', p_evidence.code));
END;
$$;


--
-- Name: FUNCTION describe_evidence(p_evidence payments.evidence); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.describe_evidence(p_evidence payments.evidence) IS 'Internal: what a person needs to find a reported payment at the provider.';


--
-- Name: detach_copy(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.detach_copy() RETURNS TABLE(attempts bigint, events bigint)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_frozen text := '(copy of ' || left(payments.get_installation(), 8) || ')';
    v_id     text := replace(gen_random_uuid()::text, '-', '');
BEGIN
    PERFORM payments.end_recovery();
    UPDATE payments.installation AS i SET installation_id = v_id WHERE i.only_row;
    PERFORM payments.run_on_workers(p_query => format('UPDATE payments.installation SET installation_id = %L', v_id), p_all => true);
    DELETE FROM payments.order_lookups;
    DELETE FROM payments.reference_lookups;
    UPDATE payments.cases AS c SET resolved_at = v_now, resolved_by = 'detach-copy', reason = 'belongs to the original database' WHERE c.resolved_at IS NULL;
    UPDATE payments.orders AS o SET due_at = NULL, cancelled_at = coalesce(o.cancelled_at, v_now), plain = false
     WHERE o.status IN ('pending', 'processing');
    UPDATE payments.movements AS m SET account = v_frozen || m.account, due_at = NULL, rechecks = 0 WHERE NOT starts_with(m.account, '(copy of ');
    GET DIAGNOSTICS attempts = ROW_COUNT;
    UPDATE payments.outbox AS e SET withdrawn_at = v_now WHERE e.withdrawn_at IS NULL;
    GET DIAGNOSTICS events = ROW_COUNT;
    RETURN NEXT;
END;
$$;


--
-- Name: FUNCTION detach_copy(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.detach_copy() IS 'For operators, on a staging copy before its first start: sets a new installation ID, freezes all attempts, cancels unpaid orders and
withdraws all events. It cannot be undone.';


--
-- Name: emit_event(text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.emit_event(p_merchant text, p_order_id text, p_kind text, p_reference text DEFAULT ''::text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_reversible CONSTANT text[] := ARRAY['refund_notice', 'refund_failed', 'dispute_won', 'dispute_lost'];
    v_now        timestamptz := clock_timestamp();
    v_created_at timestamptz;
    v_earlier    int;
    v_last_kind  text;
    v_status     text;
    v_snapshot   jsonb;
    v_refund     payments.movements;
    v_outdated   boolean := false;
BEGIN
    SELECT greatest(v_now, max(e.created_at) + interval '1 microsecond'),
           (count(*) FILTER (WHERE e.reference = p_reference AND e.kind = p_kind))::int,
           (array_agg(e.kind ORDER BY e.created_at DESC) FILTER (WHERE e.reference = p_reference))[1]
      INTO v_created_at, v_earlier, v_last_kind
      FROM payments.outbox AS e
     WHERE e.merchant = p_merchant AND e.order_id = p_order_id;
    IF v_earlier > 0 AND (v_last_kind = p_kind OR p_kind <> ALL (c_reversible)) THEN
        RETURN;
    END IF;

    IF p_kind IN ('refund_notice', 'refund_failed') THEN
        SELECT * INTO STRICT v_refund FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_reference;
        -- Another attempt represents the refund, so this failure must not make the shop refund again.
        v_outdated := p_kind = 'refund_failed' AND v_refund.superseded;
        -- The success of another attempt stays: that money did move.
        UPDATE payments.outbox AS e
           SET withdrawn_at = v_now
          FROM payments.movements AS m
         WHERE e.merchant = p_merchant AND e.order_id = p_order_id AND e.withdrawn_at IS NULL
           AND m.merchant = e.merchant AND m.movement_id = e.reference
           AND coalesce(m.retry_of, m.movement_id) = coalesce(v_refund.retry_of, p_reference)
           AND (e.reference = p_reference OR e.kind = 'refund_failed' AND NOT v_outdated);
    END IF;

    SELECT o.status::text INTO v_status FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    v_snapshot := payments.build_payload(p_merchant => p_merchant, p_order_id => p_order_id, p_kind => p_kind, p_reference => p_reference);
    INSERT INTO payments.outbox (merchant, order_id, kind, reference, occurrence, order_status, snapshot, created_at, due_at, withdrawn_at)
    VALUES (p_merchant, p_order_id, p_kind, p_reference, v_earlier + 1, v_status, v_snapshot, v_created_at, v_now,
            CASE WHEN v_outdated THEN v_now END);
END;
$$;


--
-- Name: FUNCTION emit_event(p_merchant text, p_order_id text, p_kind text, p_reference text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.emit_event(p_merchant text, p_order_id text, p_kind text, p_reference text) IS 'Internal: records an event and withdraws the refund events that it supersedes. A repeated call changes nothing, unless the refund
or dispute had the opposite outcome in between. p_reference is the movement_id, or empty for an event about the order.';


--
-- Name: end_recovery(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.end_recovery() RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    PERFORM payments.get_recovery();
    PERFORM guard.mark_loss(p_at => NULL);
    UPDATE payments.installation AS i SET heartbeat_at = v_now WHERE i.only_row;
    UPDATE payments.recoveries AS r SET ended_at = v_now WHERE r.ended_at IS NULL;
    RETURN FOUND OR 't' IN (SELECT w.w FROM payments.run_on_workers(p_query => 'SELECT payments.end_recovery()', p_all => true) AS w);
END;
$$;


--
-- Name: FUNCTION end_recovery(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.end_recovery() IS 'For operators: ends the recovery window; on a Citus coordinator, those of all workers. False: none was open.';


--
-- Name: expire_order(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.expire_order(p_merchant text, p_order_id text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.due_at <= v_now FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    -- An unresolved charge has its own timer, and closes the order when it ends.
    UPDATE payments.orders AS o SET due_at = NULL WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    RETURN payments.settle_order(p_merchant => p_merchant, p_order_id => p_order_id);
END;
$$;


--
-- Name: FUNCTION expire_order(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.expire_order(p_merchant text, p_order_id text) IS 'Closes an order that list_expired_orders named. False: one of its charges is unresolved. Null: another transaction has it.';


--
-- Name: find_charge(payments.evidence); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.find_charge(p_evidence payments.evidence) RETURNS payments.movements
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
    v_charge   payments.movements;
    v_order_id text;
    v_account  text := p_evidence.account; -- names a listed merchant, and so its shard
BEGIN
    IF p_evidence.number IS NULL THEN
        SELECT * INTO v_charge
          FROM payments.movements AS m
         WHERE (v_account = '' OR m.merchant = v_account)
           AND m.trade_no COLLATE "C" = p_evidence.trade_no AND m.provider = p_evidence.provider AND m.account = p_evidence.account
           AND m.kind = 'charge'
         ORDER BY m.status = 'succeeded' DESC, m.created_at
         LIMIT 1;
        RETURN v_charge;
    END IF;

    SELECT * INTO v_charge
      FROM payments.movements AS m
     WHERE (v_account = '' OR m.merchant = v_account)
       AND m.number = p_evidence.number AND m.provider = p_evidence.provider AND m.account = p_evidence.account AND m.kind = 'charge';
    IF FOUND AND (v_charge.trade_no <> p_evidence.trade_no) IS NOT TRUE THEN
        RETURN v_charge;
    END IF;

    -- Two kinds of charge store no reference: a second payment on one payment page, and a charge
    -- of schema version 3, whose reference is ORDER, or ORDER/ATTEMPT at Stripe.
    v_order_id := coalesce(v_charge.order_id, CASE WHEN p_evidence.provider = 'stripe'
                                                   THEN substring(p_evidence.number FROM '^(.*)/[0-9]+$') ELSE p_evidence.number END);
    SELECT m.* INTO v_charge
      FROM payments.movements AS m
      JOIN payments.orders AS o ON o.merchant = m.merchant AND o.order_id = m.order_id
     WHERE (v_account = '' OR m.merchant = v_account)
       AND m.order_id = v_order_id AND m.provider = p_evidence.provider AND m.account = p_evidence.account AND m.kind = 'charge'
       AND (m.number = p_evidence.number OR m.number IS NULL AND (m.trade_no = p_evidence.trade_no OR m.idempotency_key <> ''))
     ORDER BY m.trade_no = p_evidence.trade_no IS TRUE DESC, m.number IS NULL,
              (m.trade_no <> p_evidence.trade_no AND m.status = 'succeeded') IS TRUE, m.movement_id = o.paid_charge_id IS TRUE DESC,
              m.status = 'succeeded' DESC, m.status = 'failed', m.created_at DESC
     LIMIT 1;
    RETURN v_charge;
END;
$_$;


--
-- Name: FUNCTION find_charge(p_evidence payments.evidence); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.find_charge(p_evidence payments.evidence) IS 'Internal: the charge with this reference or provider ID at this provider account; null if there is none.';


--
-- Name: find_charge_owner(text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.find_charge_owner(p_charge_id text, p_prefix text, p_order_id text) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
DECLARE
    v_merchant text;
BEGIN
    IF NOT starts_with(p_charge_id, 'ch_') THEN
        RETURN ''::text;
    ELSIF (p_charge_id ~ '^ch_[0-9a-f]{12}8[0-9a-f]{19}$') IS NOT TRUE OR p_order_id IS NULL THEN
        RETURN NULL;
    END IF;
    FOR v_merchant IN SELECT DISTINCT k.merchant FROM payments.api_keys AS k WHERE k.key_hash > '' LOOP
        IF starts_with(payments.derive_digits(p_parts => ARRAY[coalesce(p_prefix, ''), v_merchant, p_order_id]), right(p_charge_id, 8)) THEN
            RETURN v_merchant;
        END IF;
    END LOOP;
    RETURN ''::text;
END;
$_$;


--
-- Name: FUNCTION find_charge_owner(p_charge_id text, p_prefix text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.find_charge_owner(p_charge_id text, p_prefix text, p_order_id text) IS 'The merchant for whom this installation made a charge ID; empty if it is another system''s; null if the ID cannot tell.';


--
-- Name: find_dropped_merchants(text[], text[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.find_dropped_merchants(p_listed text[], p_listed_before text[]) RETURNS text[]
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    c_recent   CONSTANT int := 100;
    v_merchant text;
    v_found    text[] := ARRAY[]::text[];
BEGIN
    FOR v_merchant IN SELECT a.merchant FROM payments.api_keys AS a WHERE a.revoked_at IS NULL EXCEPT SELECT unnest(p_listed) ORDER BY 1 LOOP
        IF v_merchant = ANY (p_listed_before) OR true IN (
            SELECT o.listed FROM payments.orders AS o
             WHERE o.merchant = v_merchant AND o.merchant COLLATE "POSIX" = v_merchant
             ORDER BY o.created_at DESC
             LIMIT c_recent)
        THEN
            v_found := v_found || v_merchant;
        END IF;
    END LOOP;
    RETURN v_found;
END;
$$;


--
-- Name: FUNCTION find_dropped_merchants(p_listed text[], p_listed_before text[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.find_dropped_merchants(p_listed text[], p_listed_before text[]) IS 'The merchants with a valid API key that are not in p_listed, but are in p_listed_before or have a recent listed order.';


--
-- Name: find_merchant(jsonb, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.find_merchant(p_evidence jsonb, p_prefix text) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_evidence payments.evidence := jsonb_populate_record(NULL::payments.evidence, '{"account": ""}' || p_evidence);
BEGIN
    RETURN coalesce(
        (payments.find_charge(p_evidence => v_evidence)).merchant,
        nullif(payments.find_charge_owner(p_charge_id => v_evidence.mark, p_prefix => p_prefix, p_order_id => v_evidence.order_id), ''));
END;
$$;


--
-- Name: FUNCTION find_merchant(p_evidence jsonb, p_prefix text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.find_merchant(p_evidence jsonb, p_prefix text) IS 'The merchant that evidence is about, or null. On Citus it selects the worker for apply_webhook and adopt_payment.';


--
-- Name: find_refund(payments.movements, payments.evidence); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.find_refund(p_charge payments.movements, p_evidence payments.evidence) RETURNS payments.movements
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_refund payments.movements;
BEGIN
    SELECT * INTO v_refund
      FROM payments.movements AS m
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.kind = 'refund' AND m.of_id = p_charge.movement_id
       AND (m.number IN (p_evidence.refund_number, p_evidence.refund_trade_no)
            -- Some providers give every refund the ID of its payment.
            OR m.trade_no IN (p_evidence.refund_number, p_evidence.refund_trade_no) AND m.trade_no IS DISTINCT FROM p_charge.trade_no
               AND (m.idempotency_key = '' OR coalesce(p_evidence.refund_number, m.trade_no) = m.trade_no))
     ORDER BY m.trade_no = p_evidence.refund_trade_no IS TRUE DESC
     LIMIT 1;
    RETURN v_refund;
END;
$$;


--
-- Name: FUNCTION find_refund(p_charge payments.movements, p_evidence payments.evidence); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.find_refund(p_charge payments.movements, p_evidence payments.evidence) IS 'Internal: the refund attempt of a charge with this reference or provider ID; null if there is none.';


--
-- Name: find_response(text, text, text, bytea); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.find_response(p_merchant text, p_key text, p_request_path text, p_request_hash bytea) RETURNS guard.result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_result guard.result;
BEGIN
    SELECT k.response_status, k.response_headers, k.response_body
      INTO v_result.response_status, v_result.response_headers, v_result.response_body
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_merchant AND k.key = p_key AND k.request_path = p_request_path AND k.request_hash = p_request_hash
       AND k.completed_at IS NOT NULL AND k.expires_at > v_now;
    v_result.outcome := CASE WHEN FOUND THEN 'replay' ELSE 'gone' END;
    v_result.recovered := false;
    -- See guard.claim on standbys.
    IF FOUND AND current_setting('synchronous_standby_names') <> '' THEN
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION find_response(p_merchant text, p_key text, p_request_path text, p_request_hash bytea); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.find_response(p_merchant text, p_key text, p_request_path text, p_request_hash bytea) IS 'Outcome replay, with the response that guard.claim would replay for this request; otherwise gone.';


--
-- Name: find_short_item(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.find_short_item(p_merchant text, p_order_id text) RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_owner     text;
    v_skus      text[];
    v_items     jsonb;
    v_available jsonb;
BEGIN
    SELECT CASE WHEN o.listed THEN o.merchant ELSE '' END INTO v_owner
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    SELECT array_agg(i.sku), jsonb_object_agg(i.sku, i.quantity) INTO v_skus, v_items
      FROM payments.order_items AS i WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.stock = 'free';
    SELECT jsonb_object_agg(n.sku, n.on_hand - n.reserved) INTO v_available
      FROM payments.inventory AS n WHERE n.merchant = v_owner AND n.sku = ANY (v_skus);
    RETURN (SELECT jsonb_build_object('sku', i.key, 'quantity', i.value, 'available', v_available -> i.key)
              FROM jsonb_each(v_items) AS i
             WHERE coalesce(v_available -> i.key, '0') < i.value
             ORDER BY v_available ? i.key, i.key COLLATE "C"
             LIMIT 1);
END;
$$;


--
-- Name: FUNCTION find_short_item(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.find_short_item(p_merchant text, p_order_id text) IS 'The first item of an order that cannot be reserved, or null. Its "available" is null for an unknown SKU.';


--
-- Name: finish(text, text, bigint, text, text, text, text, jsonb, timestamp with time zone, text, text, integer, jsonb, bytea, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean DEFAULT false) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN payments.finish_attempt(
        p_merchant => p_scope, p_key => p_key, p_fence => p_fence, p_order_id => p_order_id, p_movement_id => p_movement_id,
        p_status => coalesce(p_status, ''), p_response_status => p_response_status, p_response_headers => p_response_headers,
        p_response_body => p_response_body, p_auto_refund => p_give_back,
        p_evidence => jsonb_strip_nulls(jsonb_build_object(
            'result', replace(p_status, 'failed', 'declined'), 'conclusive', true, 'next_action', p_next_action,
            'payable_until', p_payable_until, 'code', p_code, 'message', p_message,
            CASE WHEN EXISTS (SELECT 1 FROM payments.movements AS m WHERE m.merchant = p_scope AND m.movement_id = p_movement_id AND m.kind = 'refund')
                 THEN 'refund_trade_no' ELSE 'trade_no' END, p_trade_no)));
END;
$$;


--
-- Name: FUNCTION finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean) IS 'Of schema version 7, for its servers during an upgrade.';


--
-- Name: finish_attempt(text, text, bigint, text, text, jsonb, text, integer, jsonb, bytea, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.finish_attempt(p_merchant text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_evidence jsonb, p_status text DEFAULT NULL::text, p_response_status integer DEFAULT NULL::integer, p_response_headers jsonb DEFAULT NULL::jsonb, p_response_body bytea DEFAULT NULL::bytea, p_auto_refund boolean DEFAULT false) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    c_utc      CONSTANT interval := interval '0'; -- see guard.complete
    v_now      timestamptz := clock_timestamp();
    v_trade_no text := p_evidence ->> 'trade_no';
    v_done     guard.result;
    v_result   payments.movement_result;
    v_row      payments.movements;
BEGIN
    IF p_status IS NULL THEN
        IF NOT guard.hold(p_scope => p_merchant, p_key => p_key, p_fence => p_fence) THEN
            v_result := payments.build_result(p_outcome => 'conflict');
            v_result.retry_after_ms := 1000;
            RETURN v_result;
        END IF;
    ELSIF (p_status IN ('pending', 'succeeded', 'failed') AND p_response_status BETWEEN 100 AND 599) IS NOT TRUE
        OR jsonb_typeof(p_response_headers) <> 'object'
    THEN
        RAISE EXCEPTION 'p_status must be pending, succeeded or failed, p_response_status 100 to 599, p_response_headers an object'
            USING ERRCODE = 'IK101';
    ELSE
        -- As in guard.complete, which a test compares the row with, and which explains a missing row.
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_response_status, response_headers = coalesce(p_response_headers, '{}'),
               response_body = coalesce(p_response_body, ''), completed_at = v_now,
               expires_at = (k.expires_at AT TIME ZONE c_utc + (v_now - k.locked_at)) AT TIME ZONE c_utc
         WHERE k.scope = p_merchant AND k.key = p_key AND k.fence = p_fence AND k.completed_at IS NULL;
        IF NOT FOUND THEN
            v_done := guard.complete(p_scope => p_merchant, p_key => p_key, p_fence => p_fence, p_status => p_response_status,
                                     p_headers => p_response_headers, p_body => p_response_body);
            IF v_done.outcome <> 'completed' THEN
                RETURN payments.wrap_guard_result(p_result => v_done);
            END IF;
        END IF;
    END IF;

    -- The fast path: the usual results of a first charge. A test compares it with apply_evidence.
    v_result.outcome := 'completed';
    v_result.recovered := false;
    IF p_status = 'succeeded' AND p_evidence ->> 'mark' = p_movement_id AND NOT p_evidence ? 'refunded' THEN
        UPDATE payments.orders AS o
           SET status = 'paid', paid_charge_id = p_movement_id, open_charge_id = NULL, updated_at = v_now
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.open_charge_id = p_movement_id AND o.plain
           AND o.amount = (p_evidence -> 'amount')::bigint AND o.currency = p_evidence ->> 'currency';
        IF FOUND THEN
            UPDATE payments.movements AS m
               SET status = 'succeeded', trade_no = v_trade_no, due_at = NULL, sent_at = '-infinity', debiting = false,
                   failure_code = NULL, failure_message = NULL, updated_at = v_now
             WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
            INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
            VALUES (p_merchant, p_order_id, p_movement_id, 'charge_succeeded', jsonb_build_object('trade_no', v_trade_no), v_now);
            INSERT INTO payments.outbox (merchant, order_id, kind, created_at, due_at)
            VALUES (p_merchant, p_order_id, 'order_confirmation', v_now, v_now);
            RETURN v_result;
        END IF;
    ELSIF p_status = 'pending' AND coalesce(p_evidence ->> 'mark', p_movement_id) = p_movement_id AND NOT p_evidence ? 'debiting' THEN
        -- due_at stays as start_charge set it, so that no index changes.
        v_row.payable_until := (p_evidence ->> 'payable_until')::timestamptz;
        UPDATE payments.movements AS m
           SET status = 'pending', trade_no = v_trade_no, next_action = coalesce(p_evidence -> 'next_action', '{}'),
               payable_until = coalesce(v_row.payable_until, m.payable_until), sent_at = '-infinity', updated_at = v_now
         WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id AND m.status = 'processing' AND m.fence = p_fence
           AND m.token IS NULL AND NOT m.direct;
        IF FOUND THEN
            RETURN v_result;
        END IF;
    END IF;

    v_result := payments.record_evidence(p_merchant => p_merchant, p_order_id => p_order_id, p_movement_id => p_movement_id,
                                         p_evidence => p_evidence, p_fence => p_fence, p_auto_refund => p_auto_refund);
    v_row := v_result.movement;
    IF v_row.status = p_status AND v_row.failure_kind IS DISTINCT FROM 'unsent' THEN
        -- A refund with a response no longer belongs to its key: after the TTL, the same key asks for another refund.
        IF v_row.fence = p_fence THEN
            v_row.due_at := payments.schedule_query(p_attempt => v_row);
            UPDATE payments.movements AS m
               SET due_at = v_row.due_at, fence = CASE WHEN m.kind = 'refund' THEN 0 ELSE m.fence END
             WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
        END IF;
        v_result.outcome := 'completed';
        RETURN v_result;
    END IF;

    IF p_status IS NOT NULL THEN
        UPDATE guard.idempotency_keys AS k
           SET response_status = NULL, response_headers = NULL, response_body = NULL, completed_at = NULL
         WHERE k.scope = p_merchant AND k.key = p_key AND k.fence = p_fence;
    END IF;
    v_result.retry_after_ms := 1000;
    IF v_row.failure_kind = 'unsent' THEN
        PERFORM guard.release(p_scope => p_merchant, p_key => p_key, p_fence => p_fence);
        v_result.outcome := 'released';
    ELSIF v_row.status IN ('processing', 'in_doubt') THEN
        PERFORM guard.abandon(p_scope => p_merchant, p_key => p_key, p_fence => p_fence);
        v_result.outcome := 'left_in_doubt';
    ELSE
        v_result.outcome := 'superseded';
    END IF;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION finish_attempt(p_merchant text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_evidence jsonb, p_status text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_auto_refund boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.finish_attempt(p_merchant text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_evidence jsonb, p_status text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_auto_refund boolean) IS 'Applies p_evidence (fields of payments.evidence; null: none) and ends the claim. The response is stored if the attempt then has
p_status; without a response, p_status is null. Outcomes beside those of guard.complete, which here does not repeat the response:
  released       it is proven that no money moved; the key is free.
  left_in_doubt  money may have moved or may still move; the key''s next request resumes the attempt.
  superseded     the attempt has another result, see movement: call again with that status and its response.
p_auto_refund: refund a payment that its order cannot take, instead of opening a case.';


--
-- Name: finish_charge(text, text, bigint, text, text, text, jsonb, text, text, integer, jsonb, bytea); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.finish_charge(p_merchant text, p_key text, p_fence bigint, p_charge_id text, p_status text, p_trade_no text, p_next_action jsonb, p_failure_code text, p_failure_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea) RETURNS payments.charge_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_answer payments.movement_result;
    v_result payments.charge_result;
BEGIN
    v_answer := payments.finish(
        p_scope => p_merchant, p_key => p_key, p_fence => p_fence,
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_charge_id),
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
    SELECT payments.old_charge(p_movement => ROW(m.*)) INTO v_result.charge
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.movement_id = (v_answer.movement).movement_id;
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
    v_answer payments.movement_result;
BEGIN
    v_answer := payments.finish(
        p_scope => p_merchant, p_key => p_key, p_fence => p_fence,
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_refund_id),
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
      FROM payments.movements AS m, LATERAL payments.old_charge(p_movement => ROW(m.*)) AS c
     WHERE m.movement_id = p_charge_id AND m.merchant = p_merchant AND m.kind = 'charge';
END;
$$;


--
-- Name: FUNCTION get_charge(p_merchant text, p_charge_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.get_charge(p_merchant text, p_charge_id text) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: get_installation(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_installation() RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN (SELECT i.installation_id FROM payments.installation AS i WHERE i.only_row);
END;
$$;


--
-- Name: FUNCTION get_installation(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.get_installation() IS 'The ID of this installation. It tells our payments from those of other systems on the same provider account.';


--
-- Name: get_movement(text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_row payments.movements;
BEGIN
    SELECT * INTO v_row FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id AND m.kind = p_kind;
    IF v_row.superseded THEN
        SELECT * INTO STRICT v_row
          FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = v_row.order_id AND NOT m.superseded
           AND coalesce(m.retry_of, m.movement_id) = coalesce(v_row.retry_of, v_row.movement_id);
    END IF;
    IF current_setting('synchronous_standby_names') <> '' AND v_row.status IN ('succeeded', 'failed') THEN -- see guard.claim
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN payments.build_result(p_outcome => NULL, p_attempt => v_row);
END;
$$;


--
-- Name: FUNCTION get_movement(p_merchant text, p_movement_id text, p_kind text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text) IS 'The charge, or the attempt that represents the refund; movement is null if it does not exist or belongs to another merchant.';


--
-- Name: get_node_role(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_node_role() RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
BEGIN
    IF current_setting('citus.version', true) IS NOT NULL AND guard.is_distributed() THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        IF EXISTS (SELECT 1 FROM pg_dist_partition AS d WHERE d.logicalrelid = 'payments.orders'::regclass) THEN
            RETURN CASE WHEN citus_is_coordinator() THEN 'coordinator' ELSE 'worker' END;
        END IF;
    END IF;
    RETURN 'single'::text;
END;
$$;


--
-- Name: FUNCTION get_node_role(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.get_node_role() IS 'coordinator or worker in a database that is distributed by merchant; otherwise single.';


--
-- Name: get_order(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_order(p_merchant text, p_order_id text) RETURNS TABLE(order_id text, amount bigint, currency text, status text, paid_charge_id text, created_at timestamp with time zone, updated_at timestamp with time zone, refunded bigint, open_charge_id text, expires_at timestamp with time zone, cancelled_at timestamp with time zone, disputed bigint, metadata jsonb)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT o.order_id, o.amount::bigint, o.currency, o.status::text, o.paid_charge_id, o.created_at, o.updated_at, o.refunded, o.open_charge_id,
           o.expires_at, o.cancelled_at,
           coalesce((SELECT sum(m.amount) FROM payments.movements AS m
                      WHERE m.merchant = p_merchant AND m.order_id = o.order_id AND m.of_id = o.paid_charge_id AND m.kind = 'dispute'
                        AND m.status IN ('pending', 'succeeded')), 0)::bigint,
           o.metadata
      FROM payments.orders AS o
     WHERE o.order_id = p_order_id AND o.merchant = p_merchant;
    IF current_setting('synchronous_standby_names') <> '' AND EXISTS (
        SELECT 1 FROM payments.orders AS o WHERE o.order_id = p_order_id AND o.merchant = p_merchant AND o.status NOT IN ('pending', 'processing'))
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
-- Name: get_recovery(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.get_recovery() RETURNS payments.recovery
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_detected_at timestamptz := guard.detect_loss();
    v_window      payments.recovery;
    v_settings    payments.installation;
BEGIN
    IF v_detected_at IS NULL THEN
        RETURN NULL;
    END IF;
    SELECT * INTO v_window FROM payments.recoveries AS r WHERE r.detected_at = v_detected_at;
    IF FOUND THEN
        RETURN v_window;
    END IF;
    IF payments.get_node_role() = 'coordinator' THEN -- it stores no payments
        RETURN NULL;
    END IF;
    SELECT * INTO STRICT v_settings FROM payments.installation AS i WHERE i.only_row;
    IF v_settings.automatic_recovery THEN
        RETURN payments.add_recovery(p_detected_at => v_detected_at, p_since => v_settings.heartbeat_at);
    END IF;
    -- A window that an operator opened outlasts the restart.
    SELECT * INTO v_window FROM payments.recoveries AS r WHERE r.ended_at IS NULL;
    PERFORM guard.mark_loss(p_at => v_window.detected_at);
    RETURN v_window;
END;
$$;


--
-- Name: FUNCTION get_recovery(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.get_recovery() IS 'The open recovery window; null if there is none.';


--
-- Name: give_back_stock(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.give_back_stock(p_merchant text, p_order_id text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_sku      text;
    v_quantity bigint;
    v_owner    text;
BEGIN
    FOR v_sku, v_quantity, v_owner IN
        SELECT i.sku, i.quantity, CASE WHEN o.listed THEN o.merchant ELSE '' END
          FROM payments.order_items AS i
          JOIN payments.orders AS o ON o.merchant = i.merchant AND o.order_id = i.order_id
         WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.stock = 'reserved'
         ORDER BY i.sku
    LOOP
        UPDATE payments.inventory AS n
           SET reserved = n.reserved - v_quantity, updated_at = v_now
         WHERE n.merchant = v_owner AND n.sku = v_sku;
        UPDATE payments.order_items AS i SET stock = 'free' WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.sku = v_sku;
    END LOOP;
END;
$$;


--
-- Name: FUNCTION give_back_stock(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.give_back_stock(p_merchant text, p_order_id text) IS 'Internal: frees the reserved items of an order. The caller has locked the order.';


--
-- Name: hand_to_released_server(payments.movement_result); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.hand_to_released_server(p_result payments.movement_result) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_row payments.movements := p_result.movement;
BEGIN
    IF p_result.outcome IN ('query_first', 'close_first', 'look_first') OR p_result.outcome = 'claimed'
        AND (p_result.recovered OR v_row.earlier_sent_at IS NOT NULL OR v_row.account <> '' OR v_row.retry_of IS NOT NULL)
    THEN
        RAISE EXCEPTION 'payonce was upgraded; a new server can do this' USING ERRCODE = '57P03';
    END IF;
    -- What this server concludes is not proof.
    IF p_result.outcome = 'claimed' AND v_row.status = 'processing' THEN
        UPDATE payments.movements AS m SET direct = NULL WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
    END IF;
    RETURN p_result;
END;
$$;


--
-- Name: FUNCTION hand_to_released_server(p_result payments.movement_result); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.hand_to_released_server(p_result payments.movement_result) IS 'Internal: for the functions of schema version 7.';


--
-- Name: handle_excess_payment(payments.movements, payments.movements, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.handle_excess_payment(p_charge payments.movements, p_paid_by payments.movements, p_auto_refund boolean) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_reason text := CASE WHEN p_paid_by.movement_id IS NULL THEN 'paid_after_close' ELSE 'second_payment' END;
    v_id     text;
    v_refund payments.movements;
BEGIN
    PERFORM payments.emit_event(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id, p_kind => 'payment_not_taken',
                                p_reference => p_charge.movement_id);
    -- If both payments may predate a loss of commits, the refund of either may be lost with them.
    IF p_charge.unmarked OR p_paid_by.unmarked OR EXISTS (
        SELECT 1 FROM payments.recoveries AS r
         WHERE r.ended_at IS NULL AND p_paid_by.created_at < r.detected_at AND p_charge.created_at < r.detected_at
           AND p_paid_by.updated_at >= r.detected_at)
    THEN
        PERFORM payments.open_payment_case(p_charge => p_charge, p_kind => 'unverified_payment', p_paid_by => p_paid_by.movement_id);
    ELSIF NOT p_auto_refund OR p_charge.number IS NULL THEN
        -- Without a reference of its own, a refund could hit the payment beside it.
        PERFORM payments.open_payment_case(p_charge => p_charge, p_kind => v_reason, p_paid_by => p_paid_by.movement_id);
    ELSE
        v_id := payments.derive_automatic_refund_id(p_charge => p_charge);
        INSERT INTO payments.movements AS m (
            movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, account, number, direct, amount, currency,
            status, due_at, created_at, updated_at)
        VALUES (
            v_id, 'refund', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider, p_charge.account, v_id,
            true, p_charge.amount, p_charge.currency, 'processing', v_now, v_now, v_now)
        RETURNING m.* INTO v_refund;
        PERFORM payments.write_journal(p_attempt => v_refund, p_event => 'payment_goes_back', p_detail => jsonb_build_object('why', v_reason));
    END IF;
END;
$$;


--
-- Name: FUNCTION handle_excess_payment(p_charge payments.movements, p_paid_by payments.movements, p_auto_refund boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.handle_excess_payment(p_charge payments.movements, p_paid_by payments.movements, p_auto_refund boolean) IS 'Internal: stores the refund that the reconciler sends, or opens a case. p_paid_by: the order''s payment; null if the order is closed.';


--
-- Name: is_local(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.is_local(p_merchant text) RETURNS boolean
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET jit TO 'off'
    AS $$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_shard bigint;
    v_group int;
BEGIN
    IF payments.get_node_role() <> 'single' THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        v_group := (SELECT g.groupid FROM pg_dist_local_group AS g);
        v_shard := get_shard_id_for_distribution_column('payments.orders', p_merchant);
        RETURN EXISTS (SELECT 1 FROM pg_dist_placement AS p WHERE p.shardid = v_shard AND p.groupid = v_group);
    END IF;
    RETURN true;
END;
$$;


--
-- Name: FUNCTION is_local(p_merchant text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.is_local(p_merchant text) IS 'Internal: whether this node stores the merchant.';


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
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    SELECT c.merchant, c.order_id, c.movement_id, CASE WHEN p_refund_id IS NULL THEN 'charge_unanswered' ELSE 'refund_unanswered' END,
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
    AS $$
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
$$;


--
-- Name: FUNCTION leave(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_how text, p_code text, p_message text, p_answered boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.leave(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_how text, p_code text, p_message text, p_answered boolean) IS 'Of schema version 7, for its servers during an upgrade.';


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
-- Name: list_due(text[], text, integer, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_due(p_providers text[], p_movement_id text DEFAULT NULL::text, p_batch integer DEFAULT 20, p_merchant text DEFAULT NULL::text, p_node text DEFAULT ''::text) RETURNS TABLE(merchant text, order_id text, movement_id text)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF p_node <> '' THEN
        RETURN QUERY EXECUTE format($query$
            SELECT m.merchant, m.order_id, m.movement_id FROM %s AS m
             WHERE m.due_at <= $1 AND m.provider = ANY ($2) AND ($3 IS NULL OR $3 IN (m.movement_id, m.retry_of)) AND ($4 IS NULL OR m.merchant = $4)
             ORDER BY CASE WHEN m.kind <> 'charge' OR m.status <> 'pending' OR m.debiting THEN 0 WHEN m.payable_until <= $1 THEN 1 ELSE 2 END, m.due_at
             LIMIT $5
        $query$, payments.build_node_source(p_table => 'payments.movements', p_node => p_node)) USING v_now, p_providers, p_movement_id, p_merchant, p_batch;
        RETURN;
    END IF;
    RETURN QUERY
    SELECT m.merchant, m.order_id, m.movement_id
      FROM payments.movements AS m
     WHERE m.due_at <= v_now AND m.provider = ANY (p_providers)
       AND (p_movement_id IS NULL OR p_movement_id IN (m.movement_id, m.retry_of))
       AND (p_merchant IS NULL OR m.merchant = p_merchant)
     ORDER BY CASE WHEN m.kind <> 'charge' OR m.status <> 'pending' OR m.debiting THEN 0 WHEN m.payable_until <= v_now THEN 1 ELSE 2 END, m.due_at
     LIMIT p_batch;
END;
$_$;


--
-- Name: FUNCTION list_due(p_providers text[], p_movement_id text, p_batch integer, p_merchant text, p_node text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_due(p_providers text[], p_movement_id text, p_batch integer, p_merchant text, p_node text) IS 'Names at most p_batch charges and refunds at the given providers that a reconciler has to take, or the one with p_movement_id.
p_node is from list_nodes.';


--
-- Name: list_due_merchants(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_due_merchants(p_node text DEFAULT ''::text) RETURNS text[]
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_from     text := '';
    v_merchant text;
    v_due_at   timestamptz;
    v_found    text[] := ARRAY[]::text[];
BEGIN
    IF p_node <> '' THEN
        EXECUTE format($query$
            WITH RECURSIVE pending (merchant, due_at) AS (
                SELECT NULL::text COLLATE "C", NULL::timestamptz
                UNION ALL
                SELECT n.* FROM pending AS p, LATERAL (
                    SELECT e.merchant, e.due_at FROM %s AS e
                     WHERE e.delivered_at IS NULL AND e.withdrawn_at IS NULL AND e.merchant >= coalesce(p.merchant || chr(1), '')
                     ORDER BY e.merchant, e.due_at LIMIT 1) AS n)
            SELECT ARRAY(SELECT p.merchant FROM pending AS p WHERE p.due_at <= $1)
        $query$, payments.build_node_source(p_table => 'payments.outbox', p_node => p_node)) INTO v_found USING v_now;
        RETURN v_found;
    END IF;
    LOOP
        SELECT e.merchant, e.due_at INTO v_merchant, v_due_at
          FROM payments.outbox AS e
         WHERE e.delivered_at IS NULL AND e.withdrawn_at IS NULL AND e.merchant >= v_from
         ORDER BY e.merchant, e.due_at
         LIMIT 1;
        EXIT WHEN NOT FOUND;
        IF v_due_at <= v_now THEN
            v_found := v_found || v_merchant;
        END IF;
        v_from := v_merchant || chr(1);
    END LOOP;
    RETURN v_found;
END;
$_$;


--
-- Name: FUNCTION list_due_merchants(p_node text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_due_merchants(p_node text) IS 'The merchants for which claim_events may find something. p_node is from list_nodes.';


--
-- Name: list_events(text, bigint, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_events(p_merchant text, p_after bigint, p_limit integer) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    c_max_skew CONSTANT bigint := 86400000000; -- a day, in microseconds
    v_clock    bigint := (extract(epoch FROM clock_timestamp()) * 1000000)::bigint;
    v_after    bigint := p_after;
    v_position bigint;
    v_event    payments.outbox;
    v_events   jsonb[] := ARRAY[]::jsonb[];
BEGIN
    IF (p_limit BETWEEN 1 AND 1000 AND p_after >= 0) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000, and p_after at least 0' USING ERRCODE = 'IK101';
    END IF;
    PERFORM pg_advisory_xact_lock(962817355, hashtext(p_merchant));
    -- An unknown position was lost in a restore. Go back far enough for a server whose clock is behind.
    IF NOT EXISTS (
        SELECT 1 FROM payments.outbox AS e
         WHERE e.merchant = p_merchant AND e.merchant COLLATE "POSIX" = p_merchant AND e.feed_position = p_after) THEN
        v_after := least(p_after, v_clock) - c_max_skew;
    END IF;

    SELECT greatest(v_clock, max(e.feed_position)) INTO v_position FROM payments.outbox AS e
     WHERE e.merchant = p_merchant AND e.merchant COLLATE "POSIX" = p_merchant;
    FOR v_event IN
        SELECT n.* FROM payments.outbox AS n
         WHERE n.merchant = p_merchant AND n.merchant COLLATE "POSIX" = p_merchant AND n.feed_position IS NULL
         ORDER BY n.feed_position, n.created_at
         LIMIT p_limit
    LOOP
        v_position := v_position + 1;
        UPDATE payments.outbox AS e
           SET feed_position = v_position
         WHERE e.merchant = p_merchant AND e.order_id = v_event.order_id AND e.kind = v_event.kind AND e.reference = v_event.reference
           AND e.occurrence = v_event.occurrence;
    END LOOP;

    FOR v_event IN
        SELECT e.* FROM payments.outbox AS e
         WHERE e.merchant = p_merchant AND e.merchant COLLATE "POSIX" = p_merchant AND e.feed_position > v_after ORDER BY e.feed_position LIMIT p_limit
    LOOP
        v_events := v_events || payments.describe_event(p_event => v_event);
    END LOOP;
    IF FOUND AND current_setting('synchronous_standby_names') <> '' THEN -- see guard.claim
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN to_jsonb(v_events);
END;
$$;


--
-- Name: FUNCTION list_events(p_merchant text, p_after bigint, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_events(p_merchant text, p_after bigint, p_limit integer) IS 'Returns up to p_limit events after the feed position p_after, as a JSON array; 0 is the start. After a restore it may repeat events.';


--
-- Name: list_expired_orders(integer, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_expired_orders(p_batch integer DEFAULT 100, p_node text DEFAULT ''::text) RETURNS TABLE(merchant text, order_id text)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off, extra_warnings = off
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY EXECUTE format('SELECT o.merchant, o.order_id FROM %s AS o WHERE o.due_at <= $1 ORDER BY o.due_at LIMIT $2',
                                payments.build_node_source(p_table => 'payments.orders', p_node => p_node)) USING v_now, p_batch;
END;
$_$;


--
-- Name: FUNCTION list_expired_orders(p_batch integer, p_node text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_expired_orders(p_batch integer, p_node text) IS 'Names at most p_batch orders for expire_order. p_node is from list_nodes.';


--
-- Name: list_movements(text, text, text, timestamp with time zone, text, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_movements(p_merchant text, p_kind text, p_order_id text, p_before timestamp with time zone, p_before_id text, p_limit integer) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    c_small     CONSTANT int := 2000;
    v_before    timestamptz := coalesce(p_before, 'infinity');
    v_before_id text := coalesce(p_before_id, 'ch_~');
    v_orders    text[] := ARRAY[p_order_id];
    v_ids       text[];
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000' USING ERRCODE = 'IK101';
    END IF;
    IF p_order_id IS NULL THEN
        v_orders := ARRAY(SELECT o.order_id FROM payments.orders AS o
                           WHERE o.merchant = p_merchant AND o.merchant COLLATE "POSIX" = p_merchant ORDER BY o.created_at LIMIT c_small);
    END IF;
    IF cardinality(v_orders) < c_small THEN
        v_ids := ARRAY(
            SELECT m.movement_id FROM payments.movements AS m
             WHERE m.merchant = p_merchant AND m.order_id = ANY (v_orders) AND m.kind = p_kind AND NOT m.superseded
               AND CASE WHEN m.kind = 'charge' THEN m.movement_id < v_before_id ELSE (m.created_at, m.movement_id) < (v_before, v_before_id) END
             ORDER BY CASE WHEN m.kind <> 'charge' THEN m.created_at END DESC, m.movement_id DESC
             LIMIT p_limit);
    ELSIF p_kind = 'charge' THEN
        v_ids := ARRAY(
            SELECT m.movement_id FROM payments.movements AS m
             WHERE m.merchant = p_merchant AND m.kind = 'charge' AND m.movement_id >= 'ch_' AND m.movement_id < v_before_id
             ORDER BY m.movement_id DESC
             LIMIT p_limit);
    ELSE
        v_ids := ARRAY(
            SELECT m.movement_id FROM payments.movements AS m
             WHERE m.merchant = p_merchant AND m.kind <> 'charge' AND m.kind COLLATE "C" = p_kind AND NOT m.superseded
               AND (m.created_at, m.movement_id) < (v_before, v_before_id)
             ORDER BY m.created_at DESC, m.movement_id DESC
             LIMIT p_limit);
    END IF;
    IF current_setting('synchronous_standby_names') <> '' THEN -- see guard.claim
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN (SELECT coalesce(jsonb_agg(jsonb_build_object('movement', m.*, 'dispute', (
                       SELECT c.detail FROM payments.cases AS c
                        WHERE p_kind = 'dispute' AND c.merchant = p_merchant AND c.kind = 'dispute' AND c.order_id = m.order_id
                          AND c.event_key = m.trade_no)) ORDER BY array_position(v_ids, m.movement_id)), '[]')
              FROM payments.movements AS m
             WHERE m.merchant = p_merchant AND m.movement_id = ANY (v_ids));
END;
$$;


--
-- Name: FUNCTION list_movements(p_merchant text, p_kind text, p_order_id text, p_before timestamp with time zone, p_before_id text, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_movements(p_merchant text, p_kind text, p_order_id text, p_before timestamp with time zone, p_before_id text, p_limit integer) IS 'Returns up to p_limit movements of one kind as a JSON array, of one order unless p_order_id is null. For the next page, pass the
created_at and movement_id of the last one as p_before and p_before_id.';


--
-- Name: list_nodes(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_nodes() RETURNS text[]
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_group int;
    v_node  text;
    v_nodes text[] := ARRAY[]::text[];
    v_range int8multirange;
BEGIN
    IF payments.get_node_role() <> 'single' THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        FOR v_group, v_range IN
            SELECT p.groupid, range_agg(int8range(s.shardminvalue::bigint, s.shardmaxvalue::bigint, '[]'))
              FROM pg_dist_shard AS s JOIN pg_dist_placement AS p USING (shardid)
             WHERE s.logicalrelid = 'payments.orders'::regclass
             GROUP BY p.groupid
             ORDER BY p.groupid
        LOOP
            SELECT n.name INTO v_node FROM (SELECT format('group %s/%s', v_group, generate_series(1, 20000))) AS n (name)
             WHERE v_range @> hashtext(n.name)::bigint LIMIT 1;
            IF NOT FOUND THEN
                SELECT min(k.merchant) INTO v_node FROM payments.api_keys AS k WHERE k.key_hash > '' AND v_range @> hashtext(k.merchant)::bigint;
            END IF;
            v_nodes := v_nodes || v_node;
        END LOOP;
        RETURN array_remove(v_nodes, NULL);
    END IF;
    RETURN ARRAY[''];
END;
$$;


--
-- Name: FUNCTION list_nodes(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_nodes() IS 'A value of p_node for each worker that has shards. On a single server it is the empty text, which means the whole database.';


--
-- Name: list_orders(text, timestamp with time zone, timestamp with time zone, text, text, text, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_orders(p_merchant text, p_from timestamp with time zone DEFAULT NULL::timestamp with time zone, p_before timestamp with time zone DEFAULT NULL::timestamp with time zone, p_before_id text DEFAULT NULL::text, p_status text DEFAULT NULL::text, p_provider text DEFAULT NULL::text, p_limit integer DEFAULT 100) RETURNS TABLE(order_id text, amount bigint, currency text, status text, paid_charge_id text, created_at timestamp with time zone, updated_at timestamp with time zone, refunded bigint, open_charge_id text, expires_at timestamp with time zone, cancelled_at timestamp with time zone, disputed bigint, metadata jsonb)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000' USING ERRCODE = 'IK101';
    END IF;
    RETURN QUERY
    SELECT o.order_id, o.amount::bigint, o.currency, o.status::text, o.paid_charge_id, o.created_at, o.updated_at, o.refunded, o.open_charge_id,
           o.expires_at, o.cancelled_at,
           coalesce((SELECT sum(m.amount) FROM payments.movements AS m
                      WHERE m.merchant = p_merchant AND m.order_id = o.order_id AND m.of_id = o.paid_charge_id AND m.kind = 'dispute'
                        AND m.status IN ('pending', 'succeeded')), 0)::bigint,
           o.metadata
      FROM payments.orders AS o
     WHERE o.merchant = p_merchant AND o.merchant COLLATE "POSIX" = p_merchant
       AND o.created_at >= coalesce(p_from, '-infinity') AND o.created_at <= coalesce(p_before, 'infinity')
       AND (p_before IS NULL OR o.created_at < p_before OR o.order_id < p_before_id)
       AND (p_status IS NULL OR o.status = p_status)
       AND (p_provider IS NULL OR EXISTS (
           SELECT 1 FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.order_id = o.order_id AND m.kind = 'charge' AND m.provider = p_provider))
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
-- Name: list_recoveries(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_recoveries() RETURNS SETOF payments.recovery
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
BEGIN
    RETURN QUERY
    SELECT r.* FROM payments.recoveries AS r WHERE r.detected_at > '-infinity'
    UNION ALL
    SELECT r.*
      FROM payments.run_on_workers(p_query => $query$SELECT coalesce(jsonb_agg(r), '[]') FROM payments.recoveries AS r$query$) AS w,
           jsonb_populate_recordset(NULL::payments.recovery, w.w::jsonb) AS r;
END;
$_$;


--
-- Name: FUNCTION list_recoveries(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_recoveries() IS 'Internal: all recovery windows, open or ended.';


--
-- Name: list_refund_references(payments.movements, text, integer, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_refund_references(p_charge payments.movements, p_refund_id text, p_attempt integer, p_prefix text) RETURNS text[]
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
    v_derived text := 'rf_' || payments.derive_digits(p_parts => ARRAY[p_charge.merchant, p_charge.order_id, p_refund_id, p_attempt::text]);
BEGIN
    RETURN ARRAY(SELECT r.r FROM unnest(ARRAY[CASE WHEN p_attempt = 1 THEN p_prefix || p_refund_id END, p_prefix || v_derived, v_derived]) AS r
                  WHERE r.r ~ '^[A-Za-z0-9_-]{1,64}$');
END;
$_$;


--
-- Name: FUNCTION list_refund_references(p_charge payments.movements, p_refund_id text, p_attempt integer, p_prefix text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_refund_references(p_charge payments.movements, p_refund_id text, p_attempt integer, p_prefix text) IS 'Internal: the references that a refund attempt may use and that every provider accepts, best first.';


--
-- Name: list_stock(text, text, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_stock(p_owner text, p_from text, p_limit integer) RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN (SELECT coalesce(jsonb_agg(to_jsonb(s.*)), '[]')
              FROM (SELECT n.sku, n.on_hand, n.reserved, n.on_hand - n.reserved AS available
                      FROM payments.inventory AS n
                     WHERE n.merchant = p_owner AND n.sku >= p_from
                     ORDER BY n.sku
                     LIMIT p_limit) AS s);
END;
$$;


--
-- Name: FUNCTION list_stock(p_owner text, p_from text, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_stock(p_owner text, p_from text, p_limit integer) IS 'Returns up to p_limit SKUs from p_from on, as a JSON array. p_owner is a listed merchant, or empty for the shared stock.';


--
-- Name: list_transitions(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.list_transitions() RETURNS TABLE(kinds text[], states text[], evidence text, next_state text)
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY VALUES
        ('{charge,refund}'::text[], '{processing}'::text[],                   'unknown',     'in_doubt'),
        ('{charge,refund}', '{in_doubt}',                                     'resumed',     'processing'),
        ('{charge,refund}', '{processing,in_doubt}',                          'not_applied', 'unsent'),
        ('{charge,refund}', '{unsent}',                                       'resent',      'processing'),
        ('{refund}',        '{refused}',                                      'resent',      'processing'),
        ('{charge,refund}', '{processing,in_doubt,unsent}',                   'pending',     'pending'),
        ('{refund}',        '{refused}',                                      'pending',     'pending'),
        ('{charge,refund}', '{processing,in_doubt,pending}',                  'declined',    'refused'),
        ('{charge}',        '{processing,in_doubt,pending}',                  'closed',      'closed'),
        -- Success outranks every failure but one that follows a success.
        ('{charge,refund}', '{processing,in_doubt,pending,unsent,refused}',   'succeeded',   'succeeded'),
        ('{charge}',        '{closed}',                                       'succeeded',   'succeeded'),
        ('{charge,refund}', '{processing,in_doubt,pending,unsent,refused}',   'returned',    'returned'),
        ('{charge}',        '{closed}',                                       'returned',    'returned'),
        ('{refund}',        '{succeeded}',                                    'returned',    'returned'),
        -- A dispute succeeds when the merchant loses it. A decision can be reversed.
        ('{dispute}',       '{processing}',                                   'pending',     'pending'),
        ('{dispute}',       '{processing,pending,refused}',                   'succeeded',   'succeeded'),
        ('{dispute}',       '{processing,pending,succeeded}',                 'declined',    'refused');
END;
$$;


--
-- Name: FUNCTION list_transitions(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.list_transitions() IS 'Internal: which evidence moves which state where. apply_transition is its only reader.';


--
-- Name: match_attempt(payments.evidence, payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.match_attempt(p_evidence payments.evidence, p_attempt payments.movements DEFAULT NULL::payments.movements) RETURNS payments.match
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_clock_skew CONSTANT interval := interval '1 minute';
    v_charge     payments.movements;
    v_refund     payments.movements;
    v_match      payments.match;
BEGIN
    IF p_attempt.kind = 'refund' THEN
        v_refund := p_attempt;
        SELECT * INTO STRICT v_charge FROM payments.movements AS m WHERE m.merchant = p_attempt.merchant AND m.movement_id = p_attempt.of_id;
    ELSIF p_attempt.kind = 'charge' THEN
        v_charge := p_attempt;
    ELSE
        v_charge := payments.find_charge(p_evidence => p_evidence);
    END IF;

    v_match.outcome := CASE
        WHEN v_charge.movement_id IS NULL THEN 'unknown'
        -- The last eight digits of a charge ID name its owner. A second payment on one page has no mark of its own.
        WHEN right(p_evidence.mark, 8) <> right(v_charge.movement_id, 8) AND v_charge.idempotency_key <> ''
            AND (v_charge.number IS NOT NULL OR starts_with(p_evidence.mark, 'ch_')) THEN 'foreign'
        WHEN p_evidence.mark IS NULL AND v_charge.failure_code = 'number_in_use' AND right(v_charge.number, char_length(v_charge.order_id)) = v_charge.order_id THEN 'foreign'
        WHEN (p_evidence.amount, p_evidence.currency) <> (v_charge.amount, v_charge.currency)
            AND (p_evidence.other_amount, p_evidence.other_currency) IS DISTINCT FROM (v_charge.amount, v_charge.currency) THEN 'amount_mismatch'
        -- Without a mark, only the time reveals another system's payment under our reference.
        WHEN p_evidence.mark IS NULL AND v_charge.status <> 'succeeded' AND p_evidence.paid_at IS NOT NULL
            AND (p_evidence.paid_at < v_charge.created_at - c_clock_skew OR p_evidence.first_request OR v_charge.failure_code = 'earlier_payment')
            THEN 'earlier_payment'
        WHEN v_charge.status = 'succeeded' AND v_charge.trade_no <> p_evidence.trade_no THEN 'other_payment'
        ELSE 'matched' END;

    IF v_match.outcome = 'matched' AND p_evidence.kind = 'refund' THEN
        IF v_refund.movement_id IS NULL THEN
            v_refund := payments.find_refund(p_charge => v_charge, p_evidence => p_evidence);
        END IF;
        v_match.outcome := CASE
            WHEN v_refund.movement_id IS NULL THEN 'unknown_refund'
            -- A released version kept the provider ID of an earlier try when it renewed the reference.
            WHEN v_refund.trade_no <> p_evidence.refund_trade_no AND v_refund.number = p_evidence.refund_number
                AND v_refund.trade_no IS DISTINCT FROM v_charge.trade_no
                AND (v_refund.direct IS NOT NULL OR v_refund.status = 'succeeded') THEN 'other_refund'
            -- A refund that is known only from a total may be several, named after the last.
            WHEN p_evidence.source = 'statement' AND NOT v_refund.direct AND v_refund.trade_no IS NULL AND v_refund.amount > p_evidence.refund_amount
                THEN 'unknown_refund'
            WHEN v_refund.amount <> p_evidence.refund_amount THEN 'amount_mismatch'
            ELSE 'matched' END;
    END IF;
    v_match.charge := v_charge;
    v_match.refund := v_refund;
    RETURN v_match;
END;
$$;


--
-- Name: FUNCTION match_attempt(p_evidence payments.evidence, p_attempt payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.match_attempt(p_evidence payments.evidence, p_attempt payments.movements) IS 'Internal: the attempt that evidence is about. p_attempt: the evidence is the result of a call for this attempt, so only the checks run.';


--
-- Name: needs_lookup(text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.needs_lookup(p_merchant text, p_order_id text, p_provider text DEFAULT NULL::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_now         timestamptz := clock_timestamp();
    v_detected_at timestamptz := (payments.get_recovery()).detected_at;
    v_unchecked   text[];
BEGIN
    IF current_setting('citus.version', true) IS NOT NULL THEN
        PERFORM payments.require_local(p_merchant => p_merchant);
    END IF;
    IF v_detected_at IS NULL THEN
        RETURN false;
    END IF;
    SELECT l.unchecked INTO v_unchecked
      FROM payments.order_lookups AS l WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.detected_at = v_detected_at;
    IF NOT FOUND THEN
        INSERT INTO payments.order_lookups AS l (order_id, merchant, detected_at, due_at) VALUES (p_order_id, p_merchant, v_detected_at, v_now)
        ON CONFLICT (order_id, merchant) DO UPDATE SET detected_at = excluded.detected_at, unchecked = NULL, tries = 0, due_at = excluded.due_at
         WHERE l.detected_at <> excluded.detected_at;
    ELSIF p_provider = ANY (v_unchecked) OR p_provider = '*' AND v_unchecked <> '{}' THEN
        -- A request is waiting, and its own look-up may never fit its time limit. The order goes first, but keeps its backoff.
        UPDATE payments.order_lookups AS l SET due_at = 'epoch'
         WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.due_at > 'epoch' AND l.due_at <= v_now;
        RETURN true;
    END IF;
    RETURN v_unchecked IS NULL;
END;
$$;


--
-- Name: FUNCTION needs_lookup(p_merchant text, p_order_id text, p_provider text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.needs_lookup(p_merchant text, p_order_id text, p_provider text) IS 'Whether the order must be looked up first; if so, it is also queued for the sweep. p_provider: this one must have responded; *: all.';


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
-- Name: open_case(text, text, text, text, text, jsonb); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.open_case(p_merchant text, p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    INSERT INTO payments.cases (merchant, kind, order_id, charge_id, event_key, detail, opened_at)
    VALUES (p_merchant, p_kind, p_order_id, p_charge_id, coalesce(p_event_key, ''), p_detail, v_now)
    ON CONFLICT (kind, order_id, event_key, merchant) DO NOTHING;
    IF FOUND THEN
        INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
        VALUES (p_merchant, p_order_id, p_charge_id, 'case_' || p_kind, p_detail, v_now);
        PERFORM payments.emit_event(
            p_merchant => p_merchant, p_order_id => p_order_id, p_kind => 'case_opened',
            p_reference => payments.case_message(p_kind => p_kind, p_order_id => p_order_id, p_event_key => coalesce(p_event_key, '')));
    END IF;
END;
$$;


--
-- Name: FUNCTION open_case(p_merchant text, p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.open_case(p_merchant text, p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb) IS 'Internal: opens a case for a person and a message about it, once per kind, order and event. For an unknown order,
p_merchant is the provider account.';


--
-- Name: open_payment_case(payments.movements, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.open_payment_case(p_charge payments.movements, p_kind text, p_paid_by text DEFAULT NULL::text, p_event_key text DEFAULT NULL::text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    PERFORM payments.open_case(
        p_merchant => p_charge.merchant, p_kind => p_kind, p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
        p_event_key => coalesce(p_event_key, p_charge.movement_id),
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'provider', p_charge.provider, 'trade_no', p_charge.trade_no, 'amount', p_charge.amount, 'paid_by', p_paid_by)));
END;
$$;


--
-- Name: FUNCTION open_payment_case(p_charge payments.movements, p_kind text, p_paid_by text, p_event_key text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.open_payment_case(p_charge payments.movements, p_kind text, p_paid_by text, p_event_key text) IS 'Internal: opens a case about a payment, once per kind and charge, or per p_event_key.';


--
-- Name: open_recovery(timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.open_recovery(p_since timestamp with time zone) RETURNS payments.recovery
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF (isfinite(p_since) AND p_since <= v_now) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_since must be a time in the past' USING ERRCODE = 'IK101';
    END IF;
    IF payments.get_node_role() = 'coordinator' THEN
        PERFORM payments.run_on_workers(p_query => format('SELECT payments.open_recovery(%L)', to_jsonb(p_since) ->> 0));
        RETURN (SELECT r FROM payments.list_recoveries() AS r ORDER BY r.detected_at DESC LIMIT 1);
    END IF;
    PERFORM payments.get_recovery();
    PERFORM guard.mark_loss(p_at => v_now);
    RETURN payments.add_recovery(p_detected_at => v_now, p_since => p_since);
END;
$$;


--
-- Name: FUNCTION open_recovery(p_since timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.open_recovery(p_since timestamp with time zone) IS 'For operators: opens a recovery window for commits lost after p_since. A Citus coordinator opens one on each worker.';


--
-- Name: open_refund_case(payments.movements, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.open_refund_case(p_refund payments.movements, p_kind text, p_code text DEFAULT NULL::text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    PERFORM payments.open_case(
        p_merchant => p_refund.merchant, p_kind => p_kind, p_order_id => p_refund.order_id, p_charge_id => p_refund.of_id,
        p_event_key => p_refund.movement_id,
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'refund_id', coalesce(p_refund.retry_of, p_refund.movement_id), 'trade_no', p_refund.trade_no, 'amount', p_refund.amount,
            'failure_code', p_code)));
END;
$$;


--
-- Name: FUNCTION open_refund_case(p_refund payments.movements, p_kind text, p_code text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.open_refund_case(p_refund payments.movements, p_kind text, p_code text) IS 'Internal: opens a case about a refund, once per kind and attempt.';


--
-- Name: operator_ask(text, text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_ask(p_charge_id text, p_refund_id text, p_actor text, p_merchant text DEFAULT NULL::text, p_order_id text DEFAULT NULL::text) RETURNS text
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
     WHERE (w.movement_id = coalesce(p_charge_id, p_refund_id) OR w.order_id = p_order_id AND w.retry_of = p_refund_id)
       AND coalesce(w.merchant = p_merchant, w.account = '') AND NOT w.superseded
       AND w.kind = CASE WHEN p_charge_id IS NULL THEN 'refund' ELSE 'charge' END;
    IF NOT FOUND THEN
        RETURN 'gone';
    END IF;
    IF EXISTS (SELECT 1 FROM guard.inspect(p_scope => v_work.merchant, p_key => v_work.idempotency_key) AS i
                WHERE i.state = 'held') THEN
        RETURN 'held';
    END IF;

    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = v_work.merchant AND o.order_id = v_work.order_id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    UPDATE payments.movements AS m
       SET due_at = least(m.due_at, v_now)
     WHERE m.merchant = v_work.merchant AND m.order_id = v_work.order_id AND m.movement_id = v_work.movement_id AND m.due_at IS NOT NULL;
    IF NOT FOUND THEN
        RETURN 'ended';
    END IF;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (v_work.merchant, v_work.order_id, coalesce(v_work.of_id, v_work.movement_id), 'operator_ask',
            jsonb_strip_nulls(jsonb_build_object('actor', btrim(p_actor), 'refund_id', p_refund_id)), v_now);
    RETURN 'due';
END;
$$;


--
-- Name: FUNCTION operator_ask(p_charge_id text, p_refund_id text, p_actor text, p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_ask(p_charge_id text, p_refund_id text, p_actor text, p_merchant text, p_order_id text) IS 'For operators: makes the inquiry about a charge or a refund (one of the two is null) due now, journalled as operator_ask with
p_actor. p_order_id finds the later attempts of a refund. A null p_merchant means the shared account. Returns:
  due    the reconciler takes it next.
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
    v_scopes text[];
    v_orders text[];
BEGIN
    IF p_scope IS NOT NULL THEN
        v_scopes := ARRAY[p_scope];
    ELSIF guard.is_distributed() THEN -- Citus has no recursive queries across shards
        v_scopes := ARRAY(SELECT DISTINCT a.merchant FROM payments.api_keys AS a WHERE a.key_hash > '');
    ELSE
        WITH RECURSIVE scopes (scope) AS (
            SELECT min(k.scope) FROM guard.idempotency_keys AS k
            UNION ALL
            SELECT (SELECT min(k.scope) FROM guard.idempotency_keys AS k WHERE k.scope > s.scope) FROM scopes AS s WHERE s.scope IS NOT NULL
        )
        SELECT array_agg(s.scope) INTO v_scopes FROM scopes AS s;
    END IF;
    v_orders := ARRAY(SELECT substring(encode(k.response_body, 'escape') FROM '"order_id":"([^"\\]+)"')
                        FROM guard.idempotency_keys AS k WHERE k.scope = ANY (v_scopes) AND k.key = ANY (p_keys));
    RETURN QUERY
    WITH near AS (
        SELECT m.movement_id, m.merchant, m.idempotency_key FROM payments.movements AS m WHERE m.order_id = ANY (v_orders)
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
    IF p_provider IS NULL THEN
        v_read := p_limit;
    END IF;
    WITH looked AS NOT MATERIALIZED (
        SELECT s.*, d.due_at
          FROM payments.cases AS s
         CROSS JOIN LATERAL (SELECT (s.detail ->> 'respond_by')::timestamptz) AS d (due_at)
         WHERE (p_case_id IS NULL OR s.case_id = p_case_id)
           AND (p_kind IS NULL OR s.kind = p_kind)
           AND (p_order_id IS NULL OR s.order_id = p_order_id)
           AND (p_merchant IS NULL OR s.merchant = p_merchant COLLATE "POSIX")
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
        SELECT s.case_id, s.kind, s.order_id, o.order_id IS NOT NULL AS order_known, coalesce(o.merchant, nullif(s.merchant, '')) AS merchant,
               coalesce(s.detail ->> 'currency', o.currency) AS currency,
               coalesce(s.detail ->> 'provider', m.provider) AS provider, s.detail, s.due_at, s.opened_at, s.resolved_at, s.resolved_by, s.reason
          FROM looked AS s
          LEFT JOIN payments.orders AS o ON o.order_id = s.order_id AND (o.merchant = s.merchant OR s.merchant = '' AND NOT o.listed)
          LEFT JOIN payments.movements AS m ON m.merchant = s.merchant AND m.movement_id = s.charge_id
         WHERE (p_provider IS NULL OR coalesce(s.detail ->> 'provider', m.provider) = p_provider)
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
null on the last one: a page of one provider may have few rows or none, and others follow. Raises IK014 for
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
     WHERE m.due_at IS NOT NULL AND m.rechecks = 0 AND m.status NOT IN ('processing', 'in_doubt');
END;
$$;


--
-- Name: FUNCTION operator_decided(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_decided() IS 'For operators: keys that may lack their response, and whose charge or refund is not in doubt.';


--
-- Name: operator_events(text, text, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_events(p_merchant text, p_order_id text, p_limit integer) RETURNS jsonb
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    v_event  payments.outbox;
    v_events jsonb[] := ARRAY[]::jsonb[];
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 10000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 10000' USING ERRCODE = 'IK014';
    END IF;
    FOR v_event IN
        SELECT e.*
          FROM payments.outbox AS e
         WHERE (p_merchant IS NULL OR e.merchant = p_merchant)
           AND (e.order_id = p_order_id
                OR p_order_id IS NULL AND e.delivered_at IS NULL AND e.withdrawn_at IS NULL AND (e.feed_position IS NULL OR e.attempts > 0))
         ORDER BY e.created_at
         LIMIT p_limit
    LOOP
        v_events := v_events || payments.describe_event(p_event => v_event);
    END LOOP;
    RETURN to_jsonb(v_events);
END;
$$;


--
-- Name: FUNCTION operator_events(p_merchant text, p_order_id text, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_events(p_merchant text, p_order_id text, p_limit integer) IS 'For operators: events with their delivery state, oldest first, as a JSON array. A null p_merchant means all merchants.
Raises IK014 for a limit out of range.';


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
    v_all    text[] := ARRAY(SELECT c.c FROM unnest(p_numbers) AS n, unnest(ARRAY[n.n, lower(n.n), upper(n.n)]) AS c);
    v_ids    text[];
    v_orders text[];
    v_owners jsonb;
BEGIN
    -- Keys have no index: they are looked for where no number is known.
    v_ids := ARRAY(SELECT s.s FROM unnest(p_numbers) AS n, unnest(payments.operator_spelled(p_text => n.n)) AS s);
    v_ids := v_ids || ARRAY(
        SELECT m.movement_id FROM payments.movements AS m WHERE m.number = ANY (v_all) AND m.kind <> 'charge'
        UNION
        SELECT m.movement_id FROM payments.movements AS m
         WHERE m.number = ANY (v_all) AND m.kind = 'charge' AND m.number IS NOT NULL AND m.number <> m.order_id
        UNION
        SELECT m.movement_id FROM payments.movements AS m WHERE m.trade_no COLLATE "C" = ANY (v_all));
    IF NOT EXISTS (SELECT 1 FROM payments.orders AS o WHERE o.order_id = ANY (v_ids)
                   UNION ALL
                   SELECT 1 FROM payments.movements AS m WHERE m.movement_id = ANY (v_ids)) THEN
        v_ids := ARRAY(SELECT b.b FROM payments.operator_begun_by(p_keys => v_all) AS b);
    END IF;

    -- A case without a merchant belongs to the unlisted order with its ID.
    v_orders := ARRAY(SELECT t.order_id FROM payments.cases AS t WHERE lower(t.detail ->> 'trade_no') COLLATE "C" = ANY (v_all)) || v_all;
    SELECT jsonb_object_agg(o.order_id, o.merchant) INTO v_owners FROM payments.orders AS o WHERE o.order_id = ANY (v_orders) AND NOT o.listed;
    RETURN QUERY
    SELECT s.kind, s.id, s.order_id, s.scope, s.key, s.provider, s.trade_no, s.status::text, s.amount::bigint, s.currency, s.at
      FROM (SELECT 1, 'order', o.order_id, o.order_id, o.merchant, NULL, NULL, NULL, NULL, o.status, o.amount, o.currency, o.created_at
              FROM payments.orders AS o
             WHERE o.order_id = ANY (v_ids)
            UNION ALL
            SELECT 2, m.kind, coalesce(m.retry_of, m.movement_id), m.order_id, m.merchant, m.idempotency_key, m.provider, m.number, m.trade_no, m.status, m.amount,
                   m.currency, m.created_at
              FROM payments.movements AS m
             WHERE m.movement_id = ANY (v_ids)
               -- Another merchant's refund may have the ID of the one that was found.
               AND ARRAY[lower(m.movement_id), lower(m.number), lower(m.trade_no), lower(m.idempotency_key)] && v_all
            UNION ALL
            SELECT 3, 'case', t.case_id::text, t.order_id,
                   coalesce(nullif(t.merchant, ''), v_owners ->> t.order_id),
                   NULL, NULL, NULL, t.detail ->> 'trade_no', t.kind, NULL, NULL, t.opened_at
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
DECLARE
    v_count int := 0;
BEGIN
    FOR kind, id, order_id, scope, key, provider, amount, currency, status, failure_code, since, due_at, inquiries IN
        SELECT m.kind, coalesce(m.retry_of, m.movement_id), m.order_id, m.merchant, m.idempotency_key, m.provider, m.amount::bigint, m.currency,
               m.status::text, m.failure_code, m.created_at, m.due_at, m.inquiries
          FROM payments.movements AS m
         WHERE m.due_at IS NOT NULL AND m.status IN ('processing', 'in_doubt')
         ORDER BY m.created_at
    LOOP
        EXIT WHEN v_count >= p_limit;
        CONTINUE WHEN guard.is_held(p_scope => scope, p_key => key);
        v_count := v_count + 1;
        RETURN NEXT;
    END LOOP;
END;
$$;


--
-- Name: FUNCTION operator_in_doubt(p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_in_doubt(p_limit integer) IS 'For operators: the p_limit oldest charges and refunds in doubt: begun, without an end, and without a holder at work. due_at is
when the reconciler asks next.';


--
-- Name: operator_key_merchant(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_key_merchant(p_scope text, p_key text) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF p_scope <> 'webhook' THEN
        RETURN p_scope;
    END IF;
    RETURN (SELECT k.response_headers ->> 'merchant' FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key);
END;
$$;


--
-- Name: FUNCTION operator_key_merchant(p_scope text, p_key text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_key_merchant(p_scope text, p_key text) IS 'For operators: the merchant of a key; null for a provider webhook that matched no charge or whose key is purged.';


--
-- Name: operator_merchants(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_merchants(p_order_id text) RETURNS text[]
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN ARRAY(SELECT o.merchant FROM payments.orders AS o WHERE o.order_id = p_order_id ORDER BY o.merchant);
END;
$$;


--
-- Name: FUNCTION operator_merchants(p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_merchants(p_order_id text) IS 'For operators: the merchants that have an order with this ID.';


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
        SELECT count(*) FROM (SELECT 1 FROM payments.orders AS o WHERE o.merchant COLLATE "POSIX" = p_merchant LIMIT c_read) AS f)
    THEN
        v_of := format('SELECT m.* FROM payments.orders AS o JOIN payments.movements AS m ON m.merchant = o.merchant AND m.order_id = o.order_id WHERE o.merchant COLLATE "POSIX" = %L OFFSET 0', p_merchant);
    ELSIF p_status IN ('processing', 'pending', 'in_doubt') AND c_read > (
        SELECT count(*) FROM (SELECT 1 FROM payments.movements AS m WHERE m.due_at IS NOT NULL LIMIT c_read) AS f)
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
          FROM (SELECT coalesce(m.retry_of, m.movement_id) AS id, m.movement_id, m.order_id, m.merchant, m.status, m.provider, m.method,
                       m.amount, m.currency, m.number, m.trade_no, m.of_id AS charge_id, m.failure_kind, m.failure_code, m.failure_message,
                       m.created_at, m.updated_at
                  FROM (%s) AS m
                 WHERE %s AND m.kind = $1 AND ($2 IS NULL OR m.merchant = $2) AND ($3 IS NULL OR m.status = $3)
                   AND ($4 IS NULL OR m.provider = $4)
                 ORDER BY %s
                 LIMIT $5) AS r
        $query$, v_of, v_key, v_order) INTO v_rows USING p_kind, p_merchant, p_status, p_provider, p_limit;
    IF jsonb_array_length(v_rows) = p_limit THEN
        v_last := jsonb_build_object('at', v_rows -> -1 -> 'created_at', 'id', v_rows -> -1 -> 'movement_id');
    END IF;
    RETURN jsonb_build_object('rows', coalesce(v_rows, '[]'), 'next', v_last);
END;
$_$;


--
-- Name: FUNCTION operator_movements(p_kind text, p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_movements(p_kind text, p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer) IS 'For operators: charges or refunds (p_kind), as operator_orders lists orders. Raises IK014 for a kind or a limit out of range.';


--
-- Name: operator_order(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_order(p_order_id text, p_merchant text DEFAULT NULL::text) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_order     payments.orders;
    v_movements jsonb;
    v_cases     jsonb;
    v_story     jsonb;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.order_id = p_order_id AND (o.merchant = p_merchant OR p_merchant IS NULL AND NOT o.listed);
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    SELECT coalesce(jsonb_object_agg(k.kind || 's', k.list), '{}') INTO v_movements
      FROM (SELECT m.kind, jsonb_agg(
                       to_jsonb(m.*) - ARRAY['order_id', 'merchant', 'next_action', 'fence', 'kind', 'of_id', 'terms']
                       || jsonb_build_object('charge_id', m.of_id, m.kind || '_id', coalesce(m.retry_of, m.movement_id)) ORDER BY m.created_at) AS list
              FROM payments.movements AS m
             WHERE m.merchant = v_order.merchant AND m.order_id = p_order_id
             GROUP BY m.kind) AS k;
    -- A case without a merchant is about a payment on the shared account that came before the order.
    v_cases := payments.operator_case_list(p_order_id => p_order_id, p_merchant => v_order.merchant, p_limit => 1000) -> 'rows';
    IF NOT v_order.listed THEN
        v_cases := v_cases || (payments.operator_case_list(p_order_id => p_order_id, p_merchant => '', p_limit => 1000) -> 'rows');
    END IF;
    SELECT coalesce(jsonb_agg(to_jsonb(e.*)), '[]') INTO v_story
      FROM payments.order_story(p_order_id => p_order_id, p_merchant => v_order.merchant) AS e;
    RETURN to_jsonb(v_order) || '{"charges": [], "refunds": [], "disputes": []}' || v_movements || jsonb_build_object(
        'items', (SELECT coalesce(jsonb_agg(to_jsonb(i.*) - ARRAY['order_id', 'merchant'] ORDER BY i.sku), '[]')
                    FROM payments.order_items AS i WHERE i.merchant = v_order.merchant AND i.order_id = p_order_id),
        'cases', v_cases, 'story', v_story);
END;
$$;


--
-- Name: FUNCTION operator_order(p_order_id text, p_merchant text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_order(p_order_id text, p_merchant text) IS 'For operators: an order with its items, charges, refunds, disputes, cases and timeline, as one JSON object; null if there is none.
A null p_merchant means the unlisted order with this ID. It holds no client secret or payment link.';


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
            SELECT count(*) FROM (SELECT 1 FROM payments.orders AS o WHERE o.merchant COLLATE "POSIX" = p_merchant LIMIT c_read) AS f)
            THEN format('o.merchant COLLATE "POSIX" = %L', p_merchant)
        WHEN p_status IN ('pending', 'closed', 'refunded', 'partially_refunded') THEN c_apart
        WHEN p_status = 'processing' AND c_read > (
            SELECT count(*) FROM (SELECT 1 FROM payments.movements AS m WHERE m.due_at IS NOT NULL LIMIT c_read) AS f)
            THEN 'o.order_id = ANY (ARRAY(SELECT m.order_id FROM payments.movements AS m WHERE m.due_at IS NOT NULL))'
        WHEN p_merchant IS NOT NULL THEN format('o.merchant COLLATE "POSIX" = %L', p_merchant) END;
    v_all := v_where IS NULL;
    v_where := coalesce(v_where, c_apart);
    v_of := format('SELECT o.*, o.created_at AS at, o.order_id || chr(1) || o.merchant AS key FROM payments.orders AS o
                     WHERE %s AND o.created_at >= $1 AND o.created_at < $2', v_where);
    EXECUTE format('SELECT o.created_at FROM payments.orders AS o WHERE %s AND o.created_at >= $1 AND o.created_at < $2
                     ORDER BY o.created_at DESC OFFSET %s LIMIT 1', v_where, v_read) INTO v_last USING v_from, v_until;
    IF v_all THEN
        v_of := v_of || $query$ UNION ALL
            SELECT o.*, coalesce(payments.charge_time(p_charge_id => m.movement_id), o.created_at), m.movement_id
              FROM payments.movements AS m
              JOIN payments.orders AS o ON o.merchant = m.merchant AND o.order_id = m.order_id AND o.plain AND o.refunded = 0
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
                  LEFT JOIN payments.movements AS m ON m.merchant = o.merchant AND m.movement_id = coalesce(o.paid_charge_id, o.open_charge_id)
                 WHERE o.at >= $1 AND o.at < $2 AND ($3 IS NULL OR (o.at, o.key) < (($3 ->> 'at')::timestamptz, $3 ->> 'key'))
                   AND ($4 IS NULL OR o.merchant = $4) AND ($5 IS NULL OR o.status = $5)
                   AND ($6 IS NULL OR EXISTS (
                       SELECT 1 FROM payments.movements AS c WHERE c.merchant = o.merchant AND c.order_id = o.order_id AND c.kind = 'charge' AND c.provider = $6))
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
    v_ids   text[];
    v_parts text[] := string_to_array(p_key, ':');
    v_from  tid := format('(%s,0)', greatest(
        pg_relation_size('payments.journal') / current_setting('block_size')::int - c_pages, 0))::tid;
BEGIN
    IF p_scope <> 'webhook' AND NOT starts_with(p_key, chr(167)) THEN -- see apply_webhook
        v_ids := ARRAY(SELECT payments.operator_begun_by(p_keys => ARRAY[p_key], p_scope => p_scope));
        RETURN QUERY
        SELECT DISTINCT m.order_id FROM payments.movements AS m WHERE m.merchant = p_scope AND m.movement_id = ANY (v_ids);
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
    IF payments.get_node_role() = 'single' THEN -- shards have no common end
        v_ids := ARRAY(SELECT j.order_id FROM payments.journal AS j WHERE j.ctid >= v_from AND j.event = 'notified' AND j.detail ->> 'key' = p_key);
    END IF;
    RETURN QUERY
    SELECT j.order_id
      FROM payments.movements AS m
      JOIN payments.journal AS j ON j.merchant = m.merchant AND j.order_id = m.order_id AND j.event = 'notified' AND j.detail ->> 'key' = p_key
     WHERE m.movement_id IN (
           SELECT t.movement_id FROM payments.movements AS t WHERE t.trade_no COLLATE "C" = ANY (v_parts)
           UNION ALL
           SELECT c.movement_id FROM payments.movements AS c WHERE c.number = ANY (v_parts) AND c.kind = 'charge' AND c.number IS NOT NULL)
    UNION
    SELECT unnest(v_ids)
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
while the notification is in the newest 2 MB of the journal (not on Citus).';


--
-- Name: operator_refund(text, text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text, p_merchant text DEFAULT NULL::text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_charge_id text;
    v_merchant  text;
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    IF char_length(btrim(p_reason)) > 1000 THEN
        RAISE EXCEPTION 'p_reason must have at most 1000 characters' USING ERRCODE = 'IK014';
    END IF;
    SELECT o.merchant INTO v_merchant
      FROM payments.orders AS o WHERE o.order_id = p_order_id AND (o.merchant = p_merchant OR p_merchant IS NULL AND NOT o.listed);
    IF NOT FOUND THEN
        RETURN;
    END IF;
    SELECT o.paid_charge_id INTO v_charge_id FROM payments.orders AS o WHERE o.merchant = v_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    PERFORM 1 FROM payments.journal AS j
     WHERE j.merchant = v_merchant AND j.order_id = p_order_id AND j.event = 'operator_refund' AND j.detail ->> 'refund_id' = p_refund_id;
    IF NOT FOUND THEN
        INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
        VALUES (v_merchant, p_order_id, v_charge_id, 'operator_refund',
                jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'actor', btrim(p_actor), 'reason', nullif(btrim(p_reason), ''))),
                clock_timestamp());
    END IF;
END;
$$;


--
-- Name: FUNCTION operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text, p_merchant text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text, p_merchant text) IS 'For operators: journals as operator_refund that p_actor begins a refund of an order, and why, which may be null. A second call for the
same refund changes nothing. It moves no money. Raises IK014 for arguments out of range.';


--
-- Name: operator_resend_event(text, text, text, text, integer, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.operator_resend_event(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_actor text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_detail jsonb := jsonb_build_object('actor', btrim(p_actor), 'kind', p_kind);
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    UPDATE payments.outbox AS e
       SET delivered_at = NULL, due_at = v_now
     WHERE e.merchant = p_merchant AND e.order_id = p_order_id AND e.kind = p_kind AND e.reference = p_reference AND e.occurrence = p_occurrence
       AND e.withdrawn_at IS NULL;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    INSERT INTO payments.journal (merchant, order_id, event, detail, at) VALUES (p_merchant, p_order_id, 'operator_resend', v_detail, v_now);
    RETURN true;
END;
$$;


--
-- Name: FUNCTION operator_resend_event(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_actor text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_resend_event(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_actor text) IS 'For operators: sends an event again under the same ID; false if it is unknown or withdrawn. Raises IK014 without an actor.';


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

    SELECT * INTO v_case FROM payments.cases AS c WHERE c.case_id = p_case_id;
    UPDATE payments.cases AS c
       SET resolved_at = v_now, resolved_by = btrim(p_actor), reason = btrim(p_reason)
     WHERE c.merchant = v_case.merchant AND c.case_id = p_case_id AND c.resolved_at IS NULL
    RETURNING c.* INTO v_case;
    IF NOT FOUND THEN
        IF current_setting('synchronous_standby_names') <> '' THEN -- see guard.claim
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
        RETURN CASE WHEN EXISTS (SELECT 1 FROM payments.cases AS c WHERE c.case_id = p_case_id) THEN 'ended' ELSE 'gone' END;
    END IF;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (v_case.merchant, v_case.order_id, v_case.charge_id, 'operator_resolve_case',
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
    v_tries text[];
    v_start text;
BEGIN
    FOREACH v_char IN ARRAY string_to_array(p_text, NULL) LOOP
        IF lower(v_char) = upper(v_char) THEN
            v_found := ARRAY(SELECT f.f || v_char FROM unnest(v_found) AS f);
        ELSE
            v_tries := ARRAY(SELECT f.f || c.c FROM unnest(v_found) AS f, unnest(ARRAY[lower(v_char), upper(v_char)]) AS c);
            v_found := ARRAY[]::text[];
            FOREACH v_start IN ARRAY v_tries LOOP
                PERFORM 1 FROM payments.orders AS o WHERE o.order_id >= v_start AND o.order_id < v_start || chr(127) LIMIT 1;
                IF NOT FOUND THEN
                    PERFORM 1 FROM payments.movements AS m WHERE m.movement_id >= v_start AND m.movement_id < v_start || chr(127) LIMIT 1;
                END IF;
                CONTINUE WHEN NOT FOUND;
                v_found := v_found || v_start;
                EXIT WHEN cardinality(v_found) = c_most;
            END LOOP;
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

CREATE FUNCTION payments.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean DEFAULT false, p_lease interval DEFAULT '00:01:00'::interval) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_outcome text;
    v_fence   bigint;
    v_row     payments.movements;
BEGIN
    SELECT t.outcome, t.fence INTO v_outcome, v_fence
      FROM guard.operator_take(p_scope => p_scope, p_key => p_key, p_action => p_action, p_actor => p_actor,
                               p_reason => p_reason, p_force => p_force, p_lease => p_lease) AS t;
    -- The attempt carries the fence of the key's previous claim.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE v_outcome = 'taken' AND m.due_at IS NOT NULL AND m.merchant = p_scope AND m.idempotency_key = p_key AND m.fence = v_fence - 1;
    IF FOUND THEN
        PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_scope AND o.order_id = v_row.order_id FOR NO KEY UPDATE;
        SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.merchant = p_scope AND m.movement_id = v_row.movement_id;
        v_row := payments.resume_movement(p_attempt => v_row, p_fence => v_fence, p_lease => p_lease);
        PERFORM payments.write_journal(p_attempt => v_row, p_event => 'operator_' || p_action,
                                       p_detail => jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason)));
    END IF;
    RETURN payments.build_result(p_outcome => v_outcome, p_fence => v_fence, p_attempt => v_row);
END;
$$;


--
-- Name: FUNCTION operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.operator_take(p_scope text, p_key text, p_action text, p_actor text, p_reason text, p_force boolean, p_lease interval) IS 'For operators: as guard.operator_take, and also takes over the charge or refund in movement, to be ended with finish_attempt. Journals
operator_release or operator_resolve with actor and reason. Without a movement, end the key with the guard''s functions.';


--
-- Name: order_story(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.order_story(p_order_id text, p_merchant text DEFAULT NULL::text) RETURNS TABLE(at timestamp with time zone, source text, event text, subject text, detail jsonb)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_merchant text := coalesce(p_merchant, (SELECT o.merchant FROM payments.orders AS o WHERE o.order_id = p_order_id AND NOT o.listed), '');
    v_used     jsonb;
    v_keys     jsonb;
BEGIN
    -- Separate statements: on Citus, a query on a shard cannot call a function that reads tables.
    SELECT jsonb_object_agg(u.key, u.ids) INTO v_used
      FROM (SELECT m.idempotency_key, string_agg(coalesce(m.retry_of, m.movement_id), ', ' ORDER BY coalesce(m.retry_of, m.movement_id))
              FROM payments.movements AS m WHERE m.merchant = v_merchant AND m.order_id = p_order_id AND m.kind <> 'dispute'
             GROUP BY m.idempotency_key) AS u (key, ids);
    SELECT jsonb_agg(to_jsonb(i.*) || jsonb_build_object('ids', u.value)) INTO v_keys
      FROM jsonb_each(v_used) AS u, guard.inspect(p_scope => v_merchant, p_key => u.key) AS i;
    RETURN QUERY
    WITH keys AS (
        SELECT * FROM jsonb_to_recordset(v_keys) AS k (
            ids text, scope text, key text, state text, request_path text, fence bigint, response_status int, response_bytes int,
            created_at timestamptz, locked_at timestamptz, lease_until timestamptz, completed_at timestamptz)
    )
    SELECT s.at, s.source, s.event, s.subject, s.detail
      FROM (SELECT 1, j.entry_id, j.at, 'journal', j.event, coalesce(j.detail ->> 'refund_id', j.charge_id, j.order_id), j.detail
              FROM payments.journal AS j WHERE j.merchant = v_merchant AND j.order_id = p_order_id
            UNION ALL
            -- The journal has none for a charge, which says it itself.
            SELECT 1, 0, m.created_at, 'journal', 'charge_started', m.movement_id,
                   jsonb_build_object('provider', m.provider, 'number', m.number, 'attempt', m.attempt)
              FROM payments.movements AS m WHERE m.merchant = v_merchant AND m.order_id = p_order_id AND m.kind = 'charge' AND m.number IS NOT NULL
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
              FROM payments.outbox AS e WHERE e.merchant = v_merchant AND e.order_id = p_order_id
            UNION ALL
            SELECT 3, 0, e.delivered_at, 'outbox', e.kind || '_delivered', e.reference,
                   jsonb_build_object('attempts', e.attempts)
              FROM payments.outbox AS e WHERE e.merchant = v_merchant AND e.order_id = p_order_id AND e.delivered_at IS NOT NULL
           ) AS s (place, entry, at, source, event, subject, detail)
     ORDER BY s.at, s.place, s.entry;
END;
$$;


--
-- Name: FUNCTION order_story(p_order_id text, p_merchant text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.order_story(p_order_id text, p_merchant text) IS 'For operators: what happened to an order, oldest first: its journal, the claims and stored responses of its keys as far as
they are not purged, and its effects. source is journal, key or outbox; subject names the charge or refund.
p_merchant is as in operator_order.';


--
-- Name: owns_charge_id(text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.owns_charge_id(p_charge_id text, p_prefix text, p_order_id text) RETURNS boolean
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN payments.find_charge_owner(p_charge_id => p_charge_id, p_prefix => p_prefix, p_order_id => p_order_id) <> '';
END;
$$;


--
-- Name: FUNCTION owns_charge_id(p_charge_id text, p_prefix text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.owns_charge_id(p_charge_id text, p_prefix text, p_order_id text) IS 'Internal: whether this installation made a charge ID; null if the ID cannot tell.';


--
-- Name: plan_lookup(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.plan_lookup(p_merchant text, p_order_id text) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_window payments.recovery := payments.get_recovery();
BEGIN
    RETURN jsonb_build_object(
        'window', v_window,
        'money', (SELECT jsonb_build_object('amount', o.amount, 'currency', o.currency)
                    FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id),
        'unchecked', (SELECT l.unchecked FROM payments.order_lookups AS l
                       WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.detected_at = v_window.detected_at),
        'charges', (SELECT jsonb_agg(m ORDER BY m.created_at) FROM payments.movements AS m
                     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.kind = 'charge' AND m.idempotency_key <> ''));
END;
$$;


--
-- Name: FUNCTION plan_lookup(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.plan_lookup(p_merchant text, p_order_id text) IS 'The recovery window, the order''s amount, the providers that have not responded yet, and the charges that the database has.';


--
-- Name: record_delivery(text, text, text, text, integer, boolean, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_delivery(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_delivered boolean, p_result text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    UPDATE payments.outbox AS e
       SET delivered_at = CASE WHEN p_delivered THEN v_now END, last_result = left(p_result, 200)
     WHERE e.merchant = p_merchant AND e.order_id = p_order_id AND e.kind = p_kind AND e.reference = p_reference AND e.occurrence = p_occurrence
       AND e.delivered_at IS NULL;
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION record_delivery(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_delivered boolean, p_result text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_delivery(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_delivered boolean, p_result text) IS 'Records the result of a delivery attempt; false if the event is unknown or was already delivered.';


--
-- Name: record_evidence(text, text, text, jsonb, bigint, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_evidence(p_merchant text, p_order_id text, p_movement_id text, p_evidence jsonb, p_fence bigint DEFAULT NULL::bigint, p_auto_refund boolean DEFAULT false) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_row payments.movements;
BEGIN
    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    IF p_evidence IS NULL THEN
        SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
    ELSIF p_evidence ->> 'result' IN ('succeeded', 'pending', 'declined', 'closed', 'returned', 'not_applied', 'unknown') THEN
        v_row := payments.apply_evidence(
            p_merchant => p_merchant, p_movement_id => p_movement_id, p_fence => p_fence, p_auto_refund => p_auto_refund,
            p_evidence => jsonb_populate_record(NULL::payments.evidence, '{"source": "response"}' || p_evidence));
    ELSE
        RAISE EXCEPTION 'p_evidence has no known result' USING ERRCODE = 'IK101';
    END IF;
    RETURN payments.build_result(p_outcome => NULL, p_fence => p_fence, p_attempt => v_row);
END;
$$;


--
-- Name: FUNCTION record_evidence(p_merchant text, p_order_id text, p_movement_id text, p_evidence jsonb, p_fence bigint, p_auto_refund boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_evidence(p_merchant text, p_order_id text, p_movement_id text, p_evidence jsonb, p_fence bigint, p_auto_refund boolean) IS 'Applies p_evidence (fields of payments.evidence) and returns the attempt as it then is, in movement. p_fence: the attempt''s fence, for
a caller that got it from claim_due_movement. p_auto_refund as in finish_attempt.';


--
-- Name: record_list(timestamp with time zone, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_list(p_detected_at timestamp with time zone, p_list text, p_node text DEFAULT ''::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
BEGIN
    IF p_node <> '' THEN
        PERFORM payments.require_local(p_merchant => p_node);
    END IF;
    UPDATE payments.recoveries AS r SET listed = r.listed || p_list WHERE r.detected_at = p_detected_at AND p_list <> ALL (r.listed);
    RETURN FOUND;
END;
$$;


--
-- Name: FUNCTION record_list(p_detected_at timestamp with time zone, p_list text, p_node text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_list(p_detected_at timestamp with time zone, p_list text, p_node text) IS 'Records that the list PROVIDER/ACCOUNT has been applied. False: it was recorded already. On Citus, p_node selects the worker.';


--
-- Name: record_lookup(text, text, timestamp with time zone, text[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_lookup(p_merchant text, p_order_id text, p_detected_at timestamp with time zone, p_unchecked text[]) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    -- A look-up that began before a further loss proves nothing about it.
    IF (payments.get_recovery()).detected_at IS DISTINCT FROM p_detected_at THEN
        RETURN false;
    END IF;
    INSERT INTO payments.order_lookups AS l (order_id, merchant, detected_at, unchecked, due_at)
    VALUES (p_order_id, p_merchant, coalesce(p_detected_at, '-infinity'), p_unchecked, CASE WHEN p_unchecked <> '{}' THEN v_now END)
    ON CONFLICT (order_id, merchant) DO UPDATE
       SET detected_at = excluded.detected_at, unchecked = p_unchecked, due_at = CASE WHEN p_unchecked <> '{}' THEN coalesce(l.due_at, v_now) END
     WHERE l.due_at IS NOT NULL OR l.detected_at <> excluded.detected_at;
    RETURN true;
END;
$$;


--
-- Name: FUNCTION record_lookup(p_merchant text, p_order_id text, p_detected_at timestamp with time zone, p_unchecked text[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_lookup(p_merchant text, p_order_id text, p_detected_at timestamp with time zone, p_unchecked text[]) IS 'Stores the result of a look-up for the window p_detected_at. False: that is no longer the open window.';


--
-- Name: record_refunded_total(payments.movements, bigint, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_refunded_total(p_charge payments.movements, p_total bigint, p_number text DEFAULT NULL::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_amount   bigint;
    v_unclear  boolean;
    v_evidence payments.evidence;
    v_row      payments.movements;
BEGIN
    SELECT least(p_total, p_charge.amount) - coalesce(sum(m.amount) FILTER (WHERE m.status IN ('pending', 'succeeded')), 0)::bigint,
           bool_or(m.status IN ('processing', 'in_doubt') AND m.sent_at IS NOT NULL)
      INTO v_amount, v_unclear
      FROM payments.movements AS m
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.kind = 'refund' AND m.of_id = p_charge.movement_id;
    IF v_amount <= 0 THEN
        RETURN true;
    ELSIF v_unclear THEN
        RETURN false;
    END IF;
    v_row := payments.add_external_refund(p_charge => p_charge, p_number => p_number, p_trade_no => NULL, p_amount => v_amount);
    IF p_total >= p_charge.amount THEN
        -- The rest of a payment may be several refunds, although the webhook names only the last.
        UPDATE payments.movements AS m SET trade_no = NULL WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
    END IF;
    v_evidence.source := 'webhook';
    v_evidence.result := 'succeeded';
    PERFORM payments.apply_evidence(p_merchant => v_row.merchant, p_movement_id => v_row.movement_id, p_evidence => v_evidence);
    RETURN true;
END;
$$;


--
-- Name: FUNCTION record_refunded_total(p_charge payments.movements, p_total bigint, p_number text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_refunded_total(p_charge payments.movements, p_total bigint, p_number text) IS 'Internal: records the difference as an external refund. False: the total may include a refund of ours that has no result yet.';


--
-- Name: record_unknown_payment(text, text, payments.evidence, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.record_unknown_payment(p_event_key text, p_event text, p_evidence payments.evidence, p_prefix text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_order_id text := coalesce(p_evidence.order_id, p_evidence.number);
    v_ours     boolean := payments.owns_charge_id(p_charge_id => p_evidence.mark, p_prefix => p_prefix, p_order_id => p_evidence.order_id);
    v_merchant text;
BEGIN
    -- A charge that is stored under another account gets its webhook on that account's path.
    IF v_ours THEN
        PERFORM 1 FROM payments.movements AS m WHERE m.movement_id = p_evidence.mark;
        IF FOUND THEN
            RETURN 'foreign';
        END IF;
    END IF;
    -- Without owner digits, only a payment under our prefix may be ours.
    IF coalesce(v_ours, starts_with(p_evidence.number, p_prefix) AND p_event IN ('paid', 'finished', 'waiting', 'failed', 'closed')) IS NOT TRUE THEN
        RETURN 'foreign';
    END IF;
    IF p_evidence.result = 'succeeded' THEN
        SELECT o.merchant INTO v_merchant
          FROM payments.orders AS o
         WHERE o.order_id = v_order_id AND (o.merchant = p_evidence.account OR p_evidence.account = '' AND NOT o.listed);
        IF FOUND THEN
            PERFORM 1 FROM payments.orders AS o WHERE o.merchant = v_merchant AND o.order_id = v_order_id FOR NO KEY UPDATE;
        END IF;
        PERFORM payments.open_case(
            p_merchant => coalesce(v_merchant, p_evidence.account), p_order_id => v_order_id, p_charge_id => NULL,
            p_kind => CASE WHEN v_merchant IS NULL THEN 'unknown_order' ELSE 'unknown_charge' END,
            p_event_key => coalesce(CASE WHEN p_event = 'paid' THEN p_evidence.trade_no END, p_event_key),
            p_detail => payments.describe_evidence(p_evidence => p_evidence) || jsonb_build_object('event', p_event));
    END IF;
    RETURN 'recorded';
END;
$$;


--
-- Name: FUNCTION record_unknown_payment(p_event_key text, p_event text, p_evidence payments.evidence, p_prefix text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.record_unknown_payment(p_event_key text, p_event text, p_evidence payments.evidence, p_prefix text) IS 'Internal: returns foreign or recorded, as apply_webhook does.';


--
-- Name: recovery_status(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.recovery_status() RETURNS TABLE(detected_at timestamp with time zone, since timestamp with time zone, ends_after timestamp with time zone, ended_at timestamp with time zone, swept boolean, listed text[], checked bigint, waiting bigint)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    v_windows timestamptz[];
BEGIN
    -- The open windows of several Citus workers count as one.
    SELECT max(r.detected_at), min(r.since), max(r.ends_after), r.ended_at, bool_and(r.swept_to IS NULL), min(r.listed), array_agg(r.detected_at)
      INTO detected_at, since, ends_after, ended_at, swept, listed, v_windows
      FROM payments.list_recoveries() AS r
     GROUP BY r.ended_at
     ORDER BY r.ended_at IS NULL DESC, 1 DESC
     LIMIT 1;
    IF FOUND THEN
        SELECT count(*) INTO checked FROM payments.order_lookups AS l WHERE l.order_id > '' AND l.detected_at = ANY (v_windows) AND l.due_at IS NULL;
        SELECT count(*) INTO waiting FROM payments.order_lookups AS l WHERE l.due_at IS NOT NULL;
        RETURN NEXT;
    END IF;
END;
$$;


--
-- Name: FUNCTION recovery_status(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.recovery_status() IS 'The latest recovery window, open or ended, with the numbers of orders that are checked and waiting; no row if there never was one.';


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
    IF EXISTS (SELECT 1 FROM payments.movements AS c WHERE c.merchant = old.merchant AND c.order_id = old.order_id) THEN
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
-- Name: reject_request(payments.movements, text, payments.movements, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.reject_request(p_request payments.movements, p_outcome text, p_attempt payments.movements DEFAULT NULL::payments.movements, p_wait interval DEFAULT '00:00:01'::interval) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_result payments.movement_result;
BEGIN
    PERFORM guard.release(p_scope => p_request.merchant, p_key => p_request.idempotency_key, p_fence => p_request.fence);
    v_result := payments.build_result(p_outcome => p_outcome, p_attempt => p_attempt);
    v_result.retry_after_ms := CASE WHEN p_outcome LIKE '%in_progress' THEN (date_part('epoch', p_wait) * 1000)::int END;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION reject_request(p_request payments.movements, p_outcome text, p_attempt payments.movements, p_wait interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.reject_request(p_request payments.movements, p_outcome text, p_attempt payments.movements, p_wait interval) IS 'Internal: releases the key and returns p_outcome. p_request is the attempt that was asked for and is not stored.';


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
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_charge_id),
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
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_refund_id),
        p_movement_id => p_refund_id, p_how => 'unsent', p_code => p_failure_code, p_message => p_failure_message);
END;
$$;


--
-- Name: FUNCTION release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.release_refund(p_merchant text, p_key text, p_fence bigint, p_refund_id text, p_failure_code text, p_failure_message text) IS 'Of schema version 3, for its servers during an upgrade.';


--
-- Name: request_reference_lookup(text, text, text, text, text, bigint); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.request_reference_lookup(p_account text, p_provider text, p_number text, p_trade_no text, p_refund_number text DEFAULT NULL::text, p_refund_amount bigint DEFAULT NULL::bigint) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF octet_length(concat(p_number, p_trade_no, p_refund_number)) BETWEEN 1 AND 512 THEN
        INSERT INTO payments.reference_lookups (account, provider, number, trade_no, refund_number, refund_amount, due_at)
        VALUES (p_account, p_provider, coalesce(p_number, ''), coalesce(p_trade_no, ''), coalesce(p_refund_number, ''), abs(p_refund_amount), v_now)
        ON CONFLICT DO NOTHING;
    END IF;
END;
$$;


--
-- Name: FUNCTION request_reference_lookup(p_account text, p_provider text, p_number text, p_trade_no text, p_refund_number text, p_refund_amount bigint); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.request_reference_lookup(p_account text, p_provider text, p_number text, p_trade_no text, p_refund_number text, p_refund_amount bigint) IS 'Internal: has the reconciler ask the provider, once, about a payment or refund that has no attempt.';


--
-- Name: request_status_query(payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.request_status_query(p_attempt payments.movements) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    UPDATE payments.movements AS m
       SET due_at = least(m.due_at, v_now), rechecks = CASE WHEN m.status IN ('succeeded', 'failed') THEN greatest(m.rechecks, 1) ELSE m.rechecks END
     WHERE m.merchant = p_attempt.merchant AND m.movement_id = p_attempt.movement_id AND m.status <> 'processing'
       -- Queries go by our reference.
       AND (m.idempotency_key <> '' OR m.kind = 'refund');
END;
$$;


--
-- Name: FUNCTION request_status_query(p_attempt payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.request_status_query(p_attempt payments.movements) IS 'Internal: has the reconciler query a charge or refund now, also one that has a final state.';


--
-- Name: require_local(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.require_local(p_merchant text) RETURNS void
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF NOT payments.is_local(p_merchant => p_merchant) THEN
        RAISE EXCEPTION 'Citus did not run this call on the worker that has its data' USING ERRCODE = '57P03',
              HINT = 'Retry it outside a transaction block. If it keeps failing, run payonce doctor.';
    END IF;
END;
$$;


--
-- Name: FUNCTION require_local(p_merchant text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.require_local(p_merchant text) IS 'Internal: raises 57P03 unless this node stores the merchant.';


--
-- Name: reserve_stock(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.reserve_stock(p_merchant text, p_order_id text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_sku      text;
    v_quantity bigint;
    v_owner    text;
BEGIN
    FOR v_sku, v_quantity, v_owner IN
        SELECT i.sku, i.quantity, CASE WHEN o.listed THEN o.merchant ELSE '' END
          FROM payments.order_items AS i
          JOIN payments.orders AS o ON o.merchant = i.merchant AND o.order_id = i.order_id
         WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.stock = 'free'
         ORDER BY i.sku
    LOOP
        UPDATE payments.inventory AS n
           SET reserved = n.reserved + v_quantity, updated_at = v_now
         WHERE n.merchant = v_owner AND n.sku = v_sku AND n.on_hand - n.reserved >= v_quantity;
        IF NOT FOUND THEN
            PERFORM payments.give_back_stock(p_merchant => p_merchant, p_order_id => p_order_id);
            RETURN false;
        END IF;
        UPDATE payments.order_items AS i SET stock = 'reserved' WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.sku = v_sku;
    END LOOP;
    RETURN true;
END;
$$;


--
-- Name: FUNCTION reserve_stock(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.reserve_stock(p_merchant text, p_order_id text) IS 'Internal: reserves the free items of an order, all or none; false when one is short. The caller has locked the order.';


--
-- Name: resume_movement(payments.movements, bigint, interval, payments.movements); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.resume_movement(p_attempt payments.movements, p_fence bigint, p_lease interval, p_request payments.movements DEFAULT NULL::payments.movements) RETURNS payments.movements
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_evidence payments.evidence;
    v_row      payments.movements;
BEGIN
    v_evidence.result := CASE WHEN p_request.token IS NULL THEN 'resumed' ELSE 'resent' END;
    v_row := payments.apply_transition(p_attempt => p_attempt, p_evidence => v_evidence);
    IF v_row.status = 'processing' THEN
        v_row.earlier_sent_at := CASE
            WHEN isfinite(p_attempt.sent_at) THEN p_attempt.sent_at
            -- A released version took any error code as proof that nothing was in flight.
            WHEN p_attempt.direct IS NULL AND p_attempt.idempotency_key <> '' AND p_attempt.failure_kind IS DISTINCT FROM 'refused'
                THEN p_attempt.updated_at END;
        v_row.sent_at := v_now;
    END IF;
    UPDATE payments.movements AS m
       SET fence = p_fence, token = coalesce(p_request.token, ''), idempotency_key = coalesce(p_request.idempotency_key, m.idempotency_key),
           direct = coalesce(p_request.direct, m.direct), metadata = coalesce(p_request.metadata, m.metadata),
           earlier_sent_at = v_row.earlier_sent_at, sent_at = v_row.sent_at, due_at = v_now + p_lease
     WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id
    RETURNING m.* INTO v_row;
    -- The fast path of finish_attempt is for a first holder only.
    UPDATE payments.orders AS o SET plain = false WHERE o.merchant = v_row.merchant AND o.order_id = v_row.order_id AND o.plain AND v_row.kind = 'charge';
    RETURN v_row;
END;
$$;


--
-- Name: FUNCTION resume_movement(p_attempt payments.movements, p_fence bigint, p_lease interval, p_request payments.movements); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.resume_movement(p_attempt payments.movements, p_fence bigint, p_lease interval, p_request payments.movements) IS 'Internal: returns the attempt under its new fence. p_request: a new request reopens this failed attempt under the same reference.';


--
-- Name: resume_request(payments.orders, payments.movements, bigint, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.resume_request(p_order payments.orders, p_attempt payments.movements, p_fence bigint, p_lease interval) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_row    payments.movements;
    v_result payments.movement_result;
BEGIN
    v_row := payments.resume_movement(p_attempt => p_attempt, p_fence => p_fence, p_lease => p_lease);
    v_result := payments.build_result(p_outcome => 'claimed', p_fence => p_fence, p_attempt => v_row);
    v_result.recovered := v_row.status = 'processing';
    v_result.quiet := NOT v_row.spent AND (v_row.kind = 'refund' OR payments.closes_at(p_order => p_order, p_charge => v_row) > clock_timestamp());
    IF v_result.recovered AND v_result.quiet AND v_row.kind = 'charge' THEN
        -- The buyer may have started a bank debit on an earlier page since.
        PERFORM 1 FROM payments.movements AS m WHERE m.merchant = v_row.merchant AND m.order_id = v_row.order_id AND m.status = 'pending' AND m.debiting;
        v_result.quiet := NOT FOUND;
    END IF;
    IF v_result.recovered THEN
        PERFORM payments.write_journal(p_attempt => v_row, p_event => v_row.kind || '_taken_over');
    END IF;
    RETURN v_result;
END;
$$;


--
-- Name: FUNCTION resume_request(p_order payments.orders, p_attempt payments.movements, p_fence bigint, p_lease interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.resume_request(p_order payments.orders, p_attempt payments.movements, p_fence bigint, p_lease interval) IS 'Internal: the result for a client''s retry of an attempt without a stored response.';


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
-- Name: run_on_workers(text, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.run_on_workers(p_query text, p_all boolean DEFAULT false) RETURNS SETOF text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET jit TO 'off'
    AS $$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_row record;
BEGIN
    IF payments.get_node_role() = 'coordinator' THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        FOR v_row IN
            SELECT r.*
              FROM (SELECT array_agg(n.nodename), array_agg(n.nodeport), array_agg(p_query)
                      FROM pg_dist_node AS n
                     WHERE n.noderole = 'primary' AND n.isactive AND n.groupid <> 0 AND (p_all OR n.groupid IN (
                           SELECT p.groupid FROM pg_dist_shard AS s JOIN pg_dist_placement AS p USING (shardid)
                            WHERE s.logicalrelid = 'payments.orders'::regclass))) AS w (names, ports, queries),
                   master_run_on_worker(w.names, w.ports, w.queries, true) AS r
        LOOP
            IF NOT v_row.success THEN
                RAISE EXCEPTION 'worker %:%: %', v_row.node_name, v_row.node_port, v_row.result USING ERRCODE = '57P03';
            END IF;
            RETURN NEXT v_row.result;
        END LOOP;
    END IF;
END;
$$;


--
-- Name: FUNCTION run_on_workers(p_query text, p_all boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.run_on_workers(p_query text, p_all boolean) IS 'Internal: on a coordinator, the one value that p_query returns on each worker with shards, or with p_all on every worker. Elsewhere no rows.';


--
-- Name: schedule_query(payments.movements, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.schedule_query(p_attempt payments.movements, p_in_flight_window interval DEFAULT NULL::interval) RETURNS timestamp with time zone
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_count    int := least(p_attempt.inquiries, 30);
    v_wait     interval;
    v_order    payments.orders;
    v_deadline timestamptz;
BEGIN
    IF p_attempt.status IN ('succeeded', 'failed') THEN
        RETURN v_now + ('{1 day, 2 hours, 10 minutes}'::interval[])[p_attempt.rechecks];
    ELSIF p_attempt.status <> 'pending' THEN
        v_deadline := p_attempt.sent_at + p_in_flight_window + interval '1 second';
        RETURN least(v_now + least(interval '2 seconds' * pow(2, v_count), '1 hour'), CASE WHEN v_deadline > v_now THEN v_deadline END);
    ELSIF p_attempt.kind = 'refund' THEN
        RETURN v_now + least(interval '1 minute' * pow(2, v_count), '1 day');
    ELSIF p_attempt.debiting AND p_attempt.payable_until BETWEEN v_now AND v_now + interval '2 minutes' THEN
        -- The buyer is at the till.
        RETURN v_now + interval '4 seconds';
    END IF;

    v_wait := least(interval '5 seconds' * pow(1.5::float8, v_count), '1 day');
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.merchant = p_attempt.merchant AND o.order_id = p_attempt.order_id;
    -- Be there when the charge should close. If it cannot be closed then, back off from that time.
    FOREACH v_deadline IN ARRAY ARRAY[v_order.expires_at, v_order.cancelled_at, payments.closes_at(p_order => NULL, p_charge => p_attempt)] LOOP
        IF isfinite(v_deadline) THEN
            v_wait := least(v_wait, CASE WHEN v_deadline > v_now THEN v_deadline - v_now ELSE greatest(v_now - v_deadline, '30 seconds') END);
        END IF;
    END LOOP;
    RETURN v_now + greatest(v_wait, '1 second');
END;
$$;


--
-- Name: FUNCTION schedule_query(p_attempt payments.movements, p_in_flight_window interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.schedule_query(p_attempt payments.movements, p_in_flight_window interval) IS 'Internal: when the reconciler next queries an attempt; null: never.';


--
-- Name: sell_items(text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.sell_items(p_merchant text, p_order_id text, p_charge_id text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF NOT payments.take_stock(p_merchant => p_merchant, p_order_id => p_order_id) THEN
        PERFORM payments.open_case(p_merchant => p_merchant, p_kind => 'oversold', p_order_id => p_order_id, p_charge_id => p_charge_id,
                                   p_event_key => p_charge_id, p_detail => '{}');
    END IF;
END;
$$;


--
-- Name: FUNCTION sell_items(p_merchant text, p_order_id text, p_charge_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.sell_items(p_merchant text, p_order_id text, p_charge_id text) IS 'Internal: takes the stock of a paid order, or opens the case oversold.';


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
    ON CONFLICT (sku, merchant) DO UPDATE SET on_hand = excluded.on_hand, updated_at = excluded.updated_at;
END;
$$;


--
-- Name: FUNCTION set_stock(p_sku text, p_on_hand bigint); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.set_stock(p_sku text, p_on_hand bigint) IS 'Sets the shared pieces of a sku that are there, reserved ones included. Fails when more are reserved than that.';


--
-- Name: settle_cases(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.settle_cases(p_node text DEFAULT ''::text) RETURNS integer
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_settled int := 0;
    v_case    payments.cases;
BEGIN
    FOR v_case IN EXECUTE format(
        $query$SELECT * FROM %s AS c WHERE c.kind IN ('unknown_order', 'unknown_charge') AND c.resolved_at IS NULL ORDER BY c.opened_at$query$,
        payments.build_node_source(p_table => 'payments.cases', p_node => p_node))
    LOOP
        PERFORM 1 FROM payments.movements AS m
         WHERE (m.merchant = v_case.merchant OR v_case.merchant = '' AND m.account = '')
           AND m.kind = 'charge' AND m.status = 'succeeded' AND m.trade_no COLLATE "C" = v_case.event_key
           AND (m.order_id = v_case.order_id OR m.provider = v_case.detail ->> 'provider' AND m.number = v_case.detail ->> 'number');
        CONTINUE WHEN NOT FOUND;
        UPDATE payments.cases AS c SET resolved_at = v_now WHERE c.merchant = v_case.merchant AND c.case_id = v_case.case_id AND c.resolved_at IS NULL;
        v_settled := v_settled + FOUND::int;
    END LOOP;
    RETURN v_settled;
END;
$_$;


--
-- Name: FUNCTION settle_cases(p_node text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.settle_cases(p_node text) IS 'Closes the cases about payments whose charge is here since. Returns how many. p_node is from list_nodes.';


--
-- Name: settle_order(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.settle_order(p_merchant text, p_order_id text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now        timestamptz := clock_timestamp();
    v_order      payments.orders;
    v_unresolved text[];
    v_blocked    boolean;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    IF v_order.status NOT IN ('pending', 'processing') THEN
        RETURN false;
    END IF;
    SELECT array_agg(m.movement_id), bool_or(payments.blocks_order(p_charge => ROW(m.*))) INTO v_unresolved, v_blocked
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.kind = 'charge' AND m.status IN ('processing', 'pending', 'in_doubt');
    IF v_unresolved IS NULL OR v_order.cancelled_at IS NOT NULL AND NOT v_blocked THEN
        PERFORM payments.give_back_stock(p_merchant => p_merchant, p_order_id => p_order_id);
    END IF;

    IF v_unresolved IS NULL AND (v_order.cancelled_at IS NOT NULL OR v_order.expires_at <= v_now) THEN
        UPDATE payments.orders AS o
           SET status = 'closed', open_charge_id = NULL, plain = false, due_at = NULL, updated_at = v_now
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
        INSERT INTO payments.journal (merchant, order_id, event, at) VALUES (p_merchant, p_order_id, 'order_closed', v_now);
        PERFORM payments.emit_event(p_merchant => p_merchant, p_order_id => p_order_id, p_kind => 'order_closed');
        RETURN true;
    ELSIF v_order.status = 'processing' AND (v_order.open_charge_id = ANY (v_unresolved)) IS NOT TRUE THEN
        UPDATE payments.orders AS o
           SET status = 'pending', open_charge_id = NULL, plain = false, due_at = o.expires_at, updated_at = v_now
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    END IF;
    RETURN false;
END;
$$;


--
-- Name: FUNCTION settle_order(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.settle_order(p_merchant text, p_order_id text) IS 'Internal: updates an unpaid order and its stock. True: this call closed it.';


--
-- Name: settle_refund(payments.movements, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.settle_refund(p_refund payments.movements, p_before text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_id       text := coalesce(p_refund.retry_of, p_refund.movement_id);
    v_order    payments.orders;
    v_total    bigint;
    v_current  payments.movements;
    v_charge   payments.movements;
    v_repeated boolean;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.merchant = p_refund.merchant AND o.order_id = p_refund.order_id;
    SELECT least(coalesce(sum(m.amount) FILTER (WHERE m.status = 'succeeded'), 0), v_order.amount)::bigint,
           -- Another attempt of this refund, or a refund that was made in the belief that this one had failed.
           bool_or(m.movement_id <> p_refund.movement_id
                   AND (coalesce(m.retry_of, m.movement_id) = v_id AND m.status IN ('pending', 'succeeded')
                        OR p_before = 'failed' AND m.status <> 'failed' AND m.updated_at >= p_refund.created_at))
      INTO v_total, v_repeated
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND m.kind = 'refund' AND m.of_id = p_refund.of_id;
    UPDATE payments.orders AS o
       SET refunded = v_total, updated_at = v_now,
           status = CASE WHEN v_total = 0 THEN 'paid' WHEN v_total < o.amount THEN 'partially_refunded' ELSE 'refunded' END
     WHERE o.merchant = p_refund.merchant AND o.order_id = p_refund.order_id AND o.paid_charge_id = p_refund.of_id AND o.refunded <> v_total;

    -- The latest attempt that has not failed represents the refund; otherwise the latest one.
    SELECT * INTO STRICT v_current
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND coalesce(m.retry_of, m.movement_id) = v_id
     ORDER BY m.status = 'failed', m.attempt DESC
     LIMIT 1;
    UPDATE payments.movements AS m
       SET superseded = NOT m.superseded
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND coalesce(m.retry_of, m.movement_id) = v_id
       AND m.superseded = (m.movement_id = v_current.movement_id);

    -- Cases about money that should go back end when all of it has.
    UPDATE payments.cases AS c
       SET detail = c.detail || jsonb_build_object('refunded', v_total), resolved_at = CASE WHEN v_total = v_order.amount THEN v_now END
     WHERE c.merchant = p_refund.merchant AND c.order_id = p_refund.order_id AND c.charge_id = p_refund.of_id AND c.resolved_at IS NULL
       AND (v_total > 0 OR c.detail ? 'refunded')
       AND (c.kind = 'fraud_warning'
            OR c.kind IN ('second_payment', 'paid_after_close', 'unverified_payment') AND p_refund.of_id IS DISTINCT FROM v_order.paid_charge_id);

    IF p_refund.status <> 'failed' THEN
        -- Their advice would now refund twice.
        UPDATE payments.cases AS c
           SET resolved_at = v_now
         WHERE c.merchant = p_refund.merchant AND c.order_id = p_refund.order_id AND c.resolved_at IS NULL AND c.detail ->> 'refund_id' = v_id
           AND (c.kind = 'refund_failed' OR c.kind = 'refund_undelivered' AND p_refund.status = 'succeeded');
        -- The refund of an excess payment does not change the order, and payment_not_taken has announced it.
        IF p_refund.status = 'succeeded' AND p_refund.of_id = v_order.paid_charge_id THEN
            PERFORM payments.emit_event(p_merchant => p_refund.merchant, p_order_id => p_refund.order_id, p_kind => 'refund_notice',
                                        p_reference => p_refund.movement_id);
        END IF;
        IF v_repeated THEN
            PERFORM payments.open_refund_case(p_refund => p_refund, p_kind => 'refunded_twice');
        END IF;
    ELSIF p_before <> 'failed' AND p_refund.of_id IS DISTINCT FROM v_order.paid_charge_id THEN
        -- The excess payment is still here. refund_failed would have the shop refund the order's own payment.
        SELECT * INTO STRICT v_charge FROM payments.movements AS m WHERE m.merchant = p_refund.merchant AND m.movement_id = p_refund.of_id;
        PERFORM 1 FROM payments.cases AS c
          WHERE c.merchant = p_refund.merchant AND c.order_id = p_refund.order_id AND c.charge_id = p_refund.of_id AND c.resolved_at IS NULL
            AND c.kind IN ('second_payment', 'paid_after_close', 'unverified_payment');
        IF NOT FOUND AND v_total < v_charge.amount THEN
            PERFORM payments.open_payment_case(
                p_charge => v_charge, p_paid_by => v_order.paid_charge_id, p_event_key => p_refund.movement_id,
                p_kind => CASE WHEN v_charge.unmarked THEN 'unverified_payment' WHEN v_order.paid_charge_id IS NULL THEN 'paid_after_close'
                               ELSE 'second_payment' END);
        END IF;
    ELSIF p_before <> 'failed' AND p_refund.failure_kind <> 'unsent' THEN
        PERFORM payments.emit_event(p_merchant => p_refund.merchant, p_order_id => p_refund.order_id, p_kind => 'refund_failed',
                                    p_reference => p_refund.movement_id);
        -- The buyer was promised the money, or no client is there to see the failure.
        IF v_current.status = 'failed' AND (p_before IN ('pending', 'succeeded') OR p_refund.idempotency_key = '') THEN
            PERFORM payments.open_refund_case(p_refund => p_refund, p_kind => 'refund_failed', p_code => p_refund.failure_code);
        END IF;
    END IF;
END;
$$;


--
-- Name: FUNCTION settle_refund(p_refund payments.movements, p_before text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.settle_refund(p_refund payments.movements, p_before text) IS 'Internal: what follows when a refund attempt is accepted, succeeds or fails. p_before: its previous status.';


--
-- Name: start_charge(text, text, text, bytea, text, text, text, bigint, text, text, text, boolean, text, text, text, jsonb, interval, interval, interval, boolean, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.start_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_charge_id text, p_provider text, p_amount bigint, p_currency text, p_number text, p_stem text, p_direct boolean, p_account text DEFAULT ''::text, p_method text DEFAULT ''::text, p_terms text DEFAULT ''::text, p_metadata jsonb DEFAULT NULL::jsonb, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_checkout interval DEFAULT NULL::interval, p_again boolean DEFAULT false, p_checked text DEFAULT NULL::text) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '250ms'
    AS $_$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_fence   bigint := (date_part('epoch', v_now) * 1000000)::bigint;
    v_claim   guard.result;
    v_request payments.movements;
BEGIN
    IF ('' NOT IN (p_merchant, p_key, p_request_path) AND char_length(p_merchant) <= 255 AND char_length(p_key) <= 255
        AND char_length(p_request_path) <= 2048 AND octet_length(p_request_hash) = 32
        AND p_lease > interval '0' AND p_lease <= interval '1 day' AND p_ttl >= p_lease AND p_ttl <= interval '3600 days'
        AND char_length(p_order_id) BETWEEN 1 AND 64 AND p_amount > 0 AND p_currency ~ '^[A-Z]{3}$') IS NOT TRUE
    THEN
        PERFORM guard.check_claim(p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path,
                                  p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
        PERFORM payments.check_order(p_order_id => p_order_id, p_amount => p_amount, p_currency => p_currency);
    END IF;

    -- As in guard.claim, which a test compares the row with.
    INSERT INTO guard.idempotency_keys (
        scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
    VALUES (
        p_merchant, p_key, p_request_path, p_request_hash, v_fence, v_now, v_now + p_lease, v_now, v_now + p_ttl)
    ON CONFLICT (scope, key) DO NOTHING;
    IF NOT FOUND THEN
        v_claim := guard.claim(p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path,
                               p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
        IF v_claim.outcome <> 'claimed' THEN
            RETURN payments.claim_failure_result(p_claim => v_claim, p_merchant => p_merchant, p_key => p_key, p_order_id => p_order_id,
                                                 p_token => CASE WHEN p_again THEN p_charge_id END, p_lease => p_lease);
        END IF;
        v_fence := v_claim.fence;
    END IF;

    -- The row is there unless commits may have been lost. Released servers (no p_direct) cannot look up.
    PERFORM 1 FROM guard.continuity AS c WHERE c.only_row AND c.xmin = c.stamp AND c.loss_detected_at IS NULL;
    -- Without a transaction ID, Citus wrote the key on another node, which needs_lookup refuses.
    IF NOT FOUND OR pg_current_xact_id_if_assigned() IS NULL THEN
        IF p_direct IS NOT NULL
            AND payments.needs_lookup(p_merchant => p_merchant, p_order_id => p_order_id, p_provider => CASE WHEN p_direct THEN p_provider END)
        THEN
            PERFORM guard.release(p_scope => p_merchant, p_key => p_key, p_fence => v_fence);
            RETURN payments.build_result(p_outcome => 'look_first');
        END IF;
    END IF;

    INSERT INTO payments.orders (
        order_id, merchant, listed, amount, currency, status, open_charge_id, plain, metadata, expires_at, created_at, updated_at)
    VALUES (
        p_order_id, p_merchant, p_account <> '', p_amount, p_currency, 'processing', p_charge_id, true, p_metadata, v_now + p_checkout, v_now, v_now)
    ON CONFLICT DO NOTHING;
    IF FOUND AND p_number IS NOT NULL THEN
        -- due_at is the first status query of schedule_query.
        INSERT INTO payments.movements (
            movement_id, order_id, merchant, idempotency_key, fence, provider, account, method, terms, number, direct, amount, currency,
            metadata, status, payable_until, due_at, sent_at, created_at, updated_at)
        VALUES (
            p_charge_id, p_order_id, p_merchant, p_key, v_fence, p_provider, p_account, p_method, p_terms, p_number, p_direct, p_amount, p_currency,
            p_metadata, 'processing', v_now + p_checkout, v_now + interval '5 seconds', v_now, v_now, v_now);
        RETURN ROW('claimed', v_fence, false, NULL, NULL, NULL, NULL, true, p_number, v_now, v_now + p_checkout, NULL, NULL)::payments.movement_result;
    END IF;

    SELECT p_charge_id, p_charge_id, p_order_id, p_merchant, p_key, v_fence, p_provider, p_account, p_method, p_terms, p_number,
           p_direct, p_amount::payments.positive_amount, p_currency, p_metadata, v_now + p_checkout
      INTO v_request.movement_id, v_request.token, v_request.order_id, v_request.merchant, v_request.idempotency_key, v_request.fence,
           v_request.provider, v_request.account, v_request.method, v_request.terms, v_request.number, v_request.direct,
           v_request.amount, v_request.currency, v_request.metadata, v_request.payable_until;
    RETURN payments.charge_known_order(p_request => v_request, p_recovered => v_claim.recovered IS TRUE, p_stem => p_stem,
                                       p_lease => p_lease, p_checked => p_checked);
END;
$_$;


--
-- Name: FUNCTION start_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_charge_id text, p_provider text, p_amount bigint, p_currency text, p_number text, p_stem text, p_direct boolean, p_account text, p_method text, p_terms text, p_metadata jsonb, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_checked text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.start_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_charge_id text, p_provider text, p_amount bigint, p_currency text, p_number text, p_stem text, p_direct boolean, p_account text, p_method text, p_terms text, p_metadata jsonb, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_checked text) IS 'Claims the key and starts a charge on the order, which is created if it does not exist. Outcomes beside those of guard.claim:
  claimed             call the provider, then finish_attempt. If movement is set, continue with that attempt: when recovered, query
                      the provider first; when its status is not processing, it only needs its response.
  query_first         query movement at its provider, call record_evidence, and call again with its ID as p_checked.
  close_first         the same, but close movement: the buyer chose another way to pay.
  look_first          commits may be lost: look the order up at the providers, call record_lookup, and call again.
  order_taken         the order ID belongs to another merchant.
  order_mismatch      the order has another amount or currency.
  order_paid          movement has paid the order.
  order_closed        the order takes no more charges.
  out_of_stock        an item is short; nothing is reserved.
  charge_in_progress  another charge of the order may be moving money; retry after retry_after_ms.
After all but claimed, the key is free again. Raises 55P03 if the order stays locked, and 23505 on movements_number if another order
uses p_number: call again without it. p_number: the preferred reference; p_stem: the start of derived ones. p_direct: the request alone
can move money. p_terms: a hash of the provider''s own fields. p_checkout: the order''s lifetime unless its merchant set one; null: no
limit. p_again: the response to this same call was lost.';


--
-- Name: start_refund(text, text, text, bytea, text, text, text, bigint, jsonb, jsonb, interval, interval, boolean, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.start_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_token text, p_amount bigint, p_accounts jsonb DEFAULT '{}'::jsonb, p_metadata jsonb DEFAULT NULL::jsonb, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_again boolean DEFAULT false, p_checked text DEFAULT NULL::text) RETURNS payments.movement_result
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '250ms'
    AS $$
DECLARE
    v_claim     guard.result;
    v_order     payments.orders;
    v_charge    payments.movements;
    v_request   payments.movements;
    v_row       payments.movements;
    v_adopted   payments.movements;
    v_prefix    text;
    v_running   boolean;
    v_disputed  boolean;
    v_committed bigint;
    v_wait      interval;
    v_outcome   text;
BEGIN
    v_claim := guard.claim(p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
    IF v_claim.outcome <> 'claimed' THEN
        RETURN payments.claim_failure_result(p_claim => v_claim, p_merchant => p_merchant, p_key => p_key, p_order_id => p_order_id,
                                             p_token => CASE WHEN p_again THEN p_token END, p_lease => p_lease);
    END IF;
    SELECT p_refund_id, p_token, p_merchant, p_key, v_claim.fence, true, p_amount::payments.positive_amount, p_metadata
      INTO v_request.movement_id, v_request.token, v_request.merchant, v_request.idempotency_key, v_request.fence, v_request.direct,
           v_request.amount, v_request.metadata;
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_order.paid_charge_id;
    v_prefix := coalesce(p_accounts #>> ARRAY[v_charge.account, 'prefix'], '');
    IF v_charge.account = '' AND p_accounts ? p_merchant AND payments.get_node_role() <> 'single' THEN
        -- No index spans the merchants of the shared account. Without a prefix the reference is derived, and so unique.
        v_prefix := NULL;
    END IF;
    IF payments.needs_lookup(p_merchant => p_merchant, p_order_id => p_order_id, p_provider => coalesce(v_charge.provider, '*')) THEN
        RETURN payments.reject_request(p_request => v_request, p_outcome => 'look_first');
    ELSIF v_order.order_id IS NULL THEN
        RETURN payments.reject_request(p_request => v_request, p_outcome => 'order_unknown');
    END IF;

    -- The attempt that represents this refund. Without a refund_id, that is one which this key
    -- started and stored no response for, whatever has become of the key since.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.kind = 'refund' AND NOT m.superseded
       AND (coalesce(m.retry_of, m.movement_id) = p_refund_id OR m.direct IS NULL AND m.number = p_refund_id
            OR p_refund_id IS NULL AND m.fence <> 0 AND m.idempotency_key = p_key AND m.amount = p_amount)
     ORDER BY m.created_at DESC
     LIMIT 1;
    IF (v_row.direct IS NOT TRUE OR v_row.status = 'failed') AND v_charge.movement_id IS NOT NULL THEN
        v_adopted := payments.adopt_refund(p_charge => v_charge, p_request => v_request, p_current => v_row, p_prefix => v_prefix);
        IF v_adopted.movement_id IS NOT NULL THEN
            RETURN payments.build_result(p_outcome => 'claimed', p_fence => v_claim.fence, p_attempt => v_adopted);
        END IF;
    END IF;
    -- A refund without a result may be this one under another key. A pending one is known at the provider.
    SELECT bool_or(m.kind = 'refund' AND m.status IN ('processing', 'in_doubt')), bool_or(m.kind = 'dispute'), coalesce(sum(m.amount), 0)::bigint,
           max(m.created_at) FILTER (WHERE m.direct) + (p_accounts #>> ARRAY[v_charge.account, 'refund_gaps', v_charge.provider])::interval
               - clock_timestamp()
      INTO v_running, v_disputed, v_committed, v_wait
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.of_id = v_charge.movement_id AND m.status <> 'failed';

    IF v_row.amount <> p_amount AND v_row.failure_code IS DISTINCT FROM 'field_invalid' THEN
        v_outcome := 'refund_mismatch';
    ELSIF v_row.idempotency_key = p_key AND v_row.failure_kind IS DISTINCT FROM 'unsent' THEN
        RETURN payments.resume_request(p_order => v_order, p_attempt => v_row, p_fence => v_claim.fence, p_lease => p_lease);
    ELSIF v_row.status IN ('pending', 'succeeded') THEN
        v_outcome := 'refund_exists';
    ELSIF v_charge.movement_id IS NULL THEN
        v_outcome := 'order_not_paid';
    ELSIF v_row.of_id <> v_charge.movement_id THEN
        v_outcome := 'refund_mismatch';
    ELSIF v_running THEN
        v_outcome := 'refund_in_progress';
    ELSIF v_row.status = 'failed' AND (v_row.direct IS NULL OR isfinite(v_row.sent_at)) AND v_row.movement_id IS DISTINCT FROM p_checked THEN
        -- A released version recorded this failure, or only time proved it: the provider may have applied the refund.
        v_outcome := 'query_first';
    ELSIF v_disputed THEN
        v_outcome := 'charge_disputed';
    ELSIF p_amount > v_charge.amount - v_committed THEN
        v_outcome := 'refund_exceeds_capture';
    ELSIF v_wait > interval '0' THEN
        RETURN payments.reject_request(p_request => v_request, p_outcome => 'refund_in_progress', p_wait => v_wait);
    ELSE
        RETURN payments.add_refund(p_order => v_order, p_charge => v_charge, p_request => v_request, p_failed => v_row, p_lease => p_lease,
                                   p_prefix => v_prefix);
    END IF;
    RETURN payments.reject_request(p_request => v_request, p_outcome => v_outcome, p_attempt => v_row);
END;
$$;


--
-- Name: FUNCTION start_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_token text, p_amount bigint, p_accounts jsonb, p_metadata jsonb, p_lease interval, p_ttl interval, p_again boolean, p_checked text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.start_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_token text, p_amount bigint, p_accounts jsonb, p_metadata jsonb, p_lease interval, p_ttl interval, p_again boolean, p_checked text) IS 'Claims the key and starts a refund of a paid order. Without p_refund_id, one is derived. Outcomes beside those of guard.claim:
  claimed, query_first    as in start_charge. movement is the refund, charge its payment.
  look_first              as in start_charge.
  order_unknown           this merchant has no such order.
  order_not_paid          nothing was captured.
  refund_exceeds_capture  the refunds would exceed the payment.
  refund_mismatch         the refund ID belongs to another payment or amount.
  refund_exists           the refund was made under another key, see movement.
  refund_in_progress      another refund of the order has no result yet, or is too recent for the provider; retry after retry_after_ms.
  charge_disputed         the payment is disputed.
After all but claimed, the key is free again. p_accounts: {account: {"prefix": text, "refund_gaps": {provider: interval}}}. p_token: random,
and the same when p_again says that the response to this same call was lost.';


--
-- Name: statement_imports; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.statement_imports (
    import_id bigint NOT NULL,
    provider text NOT NULL COLLATE pg_catalog."C",
    account text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    account_number text,
    report text NOT NULL,
    funds boolean NOT NULL,
    batch boolean DEFAULT false NOT NULL,
    zone text NOT NULL,
    prefix text DEFAULT ''::text NOT NULL,
    source text NOT NULL,
    file_name text DEFAULT ''::text NOT NULL,
    sha256 text COLLATE pg_catalog."C",
    first_day date NOT NULL,
    last_day date NOT NULL,
    complete_days date[] NOT NULL,
    lines bigint NOT NULL,
    imported_by text NOT NULL,
    imported_at timestamp with time zone NOT NULL,
    status text DEFAULT 'active'::text NOT NULL,
    replaced_by bigint,
    undone_by text,
    undone_at timestamp with time zone,
    CONSTRAINT statement_imports_source_check CHECK ((source = ANY (ARRAY['download'::text, 'file'::text, 'declaration'::text, 'upgrade'::text]))),
    CONSTRAINT statement_imports_status_check CHECK ((status = ANY (ARRAY['active'::text, 'replaced'::text, 'undone'::text])))
);


--
-- Name: TABLE statement_imports; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.statement_imports IS 'One row per imported statement file.';


--
-- Name: COLUMN statement_imports.import_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.import_id IS 'Later imports have higher numbers.';


--
-- Name: COLUMN statement_imports.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.provider IS 'Whose statement it is.';


--
-- Name: COLUMN statement_imports.account; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.account IS 'The provider account, as in payments.movements.';


--
-- Name: COLUMN statement_imports.account_number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.account_number IS 'The provider''s number of the account, if the file has it.';


--
-- Name: COLUMN statement_imports.report; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.report IS 'The kind of file.';


--
-- Name: COLUMN statement_imports.funds; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.funds IS 'True: it lists each change of the balance, and another report lists the payments.';


--
-- Name: COLUMN statement_imports.batch; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.batch IS 'True: a day may have several such files, so complete_days needs the check of statement_covers.';


--
-- Name: COLUMN statement_imports.zone; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.zone IS 'The time zone of the provider''s days.';


--
-- Name: COLUMN statement_imports.prefix; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.prefix IS 'The prefix of our references at the time.';


--
-- Name: COLUMN statement_imports.source; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.source IS 'download, file, declaration (of days without transactions) or upgrade.';


--
-- Name: COLUMN statement_imports.file_name; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.file_name IS 'For a download, the report and the day.';


--
-- Name: COLUMN statement_imports.sha256; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.sha256 IS 'The hash of the file; null without a file.';


--
-- Name: COLUMN statement_imports.first_day; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.first_day IS 'The first day of its period and its lines.';


--
-- Name: COLUMN statement_imports.last_day; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.last_day IS 'The last such day.';


--
-- Name: COLUMN statement_imports.complete_days; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.complete_days IS 'The days that it lists completely.';


--
-- Name: COLUMN statement_imports.lines; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.lines IS 'How many lines it has.';


--
-- Name: COLUMN statement_imports.imported_by; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.imported_by IS 'Who imported it.';


--
-- Name: COLUMN statement_imports.imported_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.imported_at IS 'When.';


--
-- Name: COLUMN statement_imports.status; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.status IS 'active, replaced or undone. Only active imports count.';


--
-- Name: COLUMN statement_imports.replaced_by; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.replaced_by IS 'The import that replaced it.';


--
-- Name: COLUMN statement_imports.undone_by; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.undone_by IS 'Who undid it.';


--
-- Name: COLUMN statement_imports.undone_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_imports.undone_at IS 'When it was undone.';


--
-- Name: statement_adopt(payments.statement_imports); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_adopt(p_import payments.statement_imports) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_old payments.statement_imports;
BEGIN
    FOR v_old IN
        SELECT * FROM payments.statement_imports AS i
         WHERE i.account = p_import.account AND i.provider = p_import.provider AND i.source = 'upgrade' AND NOT i.funds
           AND i.last_day BETWEEN p_import.first_day - 1 AND p_import.last_day + 1
    LOOP
        UPDATE payments.statement_lines AS l
           SET import_id = v_old.import_id, line_key = l.line_id
         WHERE l.day = v_old.last_day AND l.provider = v_old.provider AND l.import_id IS NULL
           AND starts_with(l.difference, 'missing_') IS NOT TRUE;
    END LOOP;
    IF NOT FOUND OR p_import.source = 'upgrade' THEN
        RETURN;
    END IF;
    WITH paired AS MATERIALIZED (
        SELECT l.ctid AS row_id, bool_or(l.line_key = l.line_id) OVER same AS has_old,
               (min(l.line_key::text) FILTER (WHERE l.import_id = p_import.import_id) OVER same)::uuid AS new_key
          FROM payments.statement_lines AS l
         WHERE l.day BETWEEN p_import.first_day - 1 AND p_import.last_day + 1 AND l.provider = p_import.provider
           AND (l.line_key = l.line_id OR l.import_id = p_import.import_id AND NOT l.mirrored AND NOT l.repeated)
        WINDOW same AS (PARTITION BY l.kind, l.trade_no, sign(l.amount), CASE WHEN l.kind = 'refund' THEN l.refund_no END,
                                     CASE WHEN l.trade_no = '' THEN concat_ws(' ', l.day, l.number, l.amount) END)
    )
    UPDATE payments.statement_lines AS l
       SET line_key = CASE WHEN l.line_key = l.line_id THEN p.new_key ELSE l.line_key END, in_force = l.in_force AND l.line_key = l.line_id
      FROM paired AS p
     WHERE l.ctid = p.row_id AND p.has_old AND p.new_key IS NOT NULL;
END;
$$;


--
-- Name: FUNCTION statement_adopt(p_import payments.statement_imports); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_adopt(p_import payments.statement_imports) IS 'Internal: prepares the lines of schema version 7 around the days of an import for statement_elect.';


--
-- Name: statement_begin(text, text, date[], boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_begin(p_account text, p_sha256 text, p_complete_days date[], p_download boolean) RETURNS TABLE(outcome text, import_id bigint)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT CASE WHEN i.status = 'active' THEN 'duplicate' ELSE 'replaced' END, i.import_id
      FROM payments.statement_imports AS i
     WHERE i.account = p_account AND i.sha256 = p_sha256 AND i.complete_days @> p_complete_days
       AND (NOT i.batch OR p_complete_days = '{}') AND (i.status = 'active' OR i.status = 'replaced' AND NOT p_download)
     ORDER BY i.status
     LIMIT 1;
    IF NOT FOUND THEN
        RETURN QUERY SELECT 'new', nextval('payments.statement_imports_import_id_seq');
    END IF;
END;
$$;


--
-- Name: FUNCTION statement_begin(p_account text, p_sha256 text, p_complete_days date[], p_download boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_begin(p_account text, p_sha256 text, p_complete_days date[], p_download boolean) IS 'Returns duplicate or replaced and the earlier import of this file, or new and the number for statement_store and statement_finish. All
three run in one transaction that holds the import lock.';


--
-- Name: statement_cases(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_cases(p_provider text, p_account text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    c_most    CONSTANT int := 200;
    v_now     timestamptz := clock_timestamp();
    v_context jsonb := jsonb_build_object('provider', p_provider, 'account', nullif(p_account, ''));
    v_wanted  record;
    v_case    payments.cases;
    v_kept    text[] := ARRAY[]::text[];
BEGIN
    FOR v_wanted IN
        WITH differing AS MATERIALIZED (
            SELECT l.*, count(*) OVER (PARTITION BY l.day, l.difference) AS lines
              FROM payments.statement_lines AS l
             WHERE l.provider = p_provider AND l.account = p_account AND l.in_force AND l.difference <> 'awaited'
        )
        SELECT d.difference AS kind, d.merchant, d.order_id, d.movement_id, coalesce(d.case_key, d.line_id)::text AS event_key,
               jsonb_strip_nulls(v_context || jsonb_build_object(
                   'day', d.day, 'currency', d.currency, 'amount', d.amount, 'known', d.known,
                   'number', nullif(d.number, ''), 'trade_no', nullif(d.trade_no, ''), 'refund_no', nullif(d.refund_no, ''))) AS detail
          FROM differing AS d
         WHERE d.lines <= c_most
        UNION ALL
        SELECT d.difference, NULL, p_provider, NULL, to_char(d.day, 'YYYY-MM-DD'),
               jsonb_strip_nulls(v_context || jsonb_build_object('day', d.day, 'lines', d.lines))
          FROM differing AS d
         WHERE d.lines > c_most
         GROUP BY d.difference, d.day, d.lines
    LOOP
        v_kept := array_append(v_kept, v_wanted.kind || v_wanted.order_id || v_wanted.event_key);
        v_case := payments.statement_find_case(
            p_account => p_account, p_kind => v_wanted.kind, p_order_id => v_wanted.order_id, p_event_key => v_wanted.event_key);
        IF v_case.case_id IS NULL THEN
            PERFORM payments.open_case(
                p_merchant => coalesce(v_wanted.merchant, p_account), p_kind => v_wanted.kind, p_order_id => v_wanted.order_id,
                p_charge_id => v_wanted.movement_id, p_event_key => v_wanted.event_key, p_detail => v_wanted.detail);
        ELSIF v_case.resolved_at IS NOT NULL OR v_case.detail <> v_wanted.detail THEN
            UPDATE payments.cases AS c
               SET resolved_at = NULL, reason = NULL, detail = v_wanted.detail
             WHERE c.merchant = v_case.merchant AND c.case_id = v_case.case_id AND c.resolved_by IS NULL;
        END IF;
    END LOOP;
    FOR v_case IN
        SELECT * FROM payments.cases AS c
         WHERE (p_account = '' OR c.merchant = p_account) AND c.resolved_at IS NULL AND c.detail ? 'day' AND c.detail ->> 'provider' = p_provider
           AND coalesce(c.detail ->> 'account', '') = p_account AND c.kind || c.order_id || c.event_key <> ALL (v_kept)
    LOOP
        UPDATE payments.cases AS c SET resolved_at = v_now, reason = 'the statements no longer differ'
         WHERE c.merchant = v_case.merchant AND c.case_id = v_case.case_id AND c.resolved_at IS NULL;
    END LOOP;
END;
$$;


--
-- Name: FUNCTION statement_cases(p_provider text, p_account text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_cases(p_provider text, p_account text) IS 'Internal: makes the cases of an account follow its differences.';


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
    difference text,
    account text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    import_id bigint,
    line_key uuid,
    in_force boolean DEFAULT true NOT NULL,
    detail smallint DEFAULT '-1'::integer NOT NULL,
    mirrored boolean DEFAULT false NOT NULL,
    repeated boolean DEFAULT false NOT NULL,
    mark text,
    refund_trade_no text,
    coupon bigint DEFAULT 0 NOT NULL,
    settled bigint,
    tax bigint DEFAULT 0 NOT NULL,
    withheld bigint DEFAULT 0 NOT NULL,
    balance bigint,
    merchant text,
    case_key uuid,
    queried_at timestamp with time zone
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

COMMENT ON COLUMN payments.statement_lines.line_id IS 'Identifies the row. It grows with the import and the position in the file.';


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

COMMENT ON COLUMN payments.statement_lines.ours IS 'True: the reference has our prefix. In schema version 7, any sign that the payment is ours.';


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

COMMENT ON COLUMN payments.statement_lines.difference IS 'A kind of case; awaited: the result of the attempt is not final; unsettled: not matched yet, within an import; null: none.';


--
-- Name: COLUMN statement_lines.account; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.account IS 'The provider account, as in payments.movements.';


--
-- Name: COLUMN statement_lines.import_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.import_id IS 'Null for a missing movement, and for a line of schema version 7 that nothing has touched.';


--
-- Name: COLUMN statement_lines.line_key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.line_key IS 'A hash of the provider''s IDs. Rows with one key are versions of one line.';


--
-- Name: COLUMN statement_lines.in_force; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.in_force IS 'True for the version that counts.';


--
-- Name: COLUMN statement_lines.detail; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.detail IS 'How exact its report is, among those that list the same line.';


--
-- Name: COLUMN statement_lines.mirrored; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.mirrored IS 'True: a funds report repeats money that the payments report lists. It counts for balances only.';


--
-- Name: COLUMN statement_lines.repeated; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.repeated IS 'True: an earlier line of the same file has the same IDs.';


--
-- Name: COLUMN statement_lines.mark; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.mark IS 'The charge ID in the payment''s metadata. Empty: there is none. Null: the report does not say.';


--
-- Name: COLUMN statement_lines.refund_trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.refund_trade_no IS 'The provider''s ID of a refund.';


--
-- Name: COLUMN statement_lines.coupon; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.coupon IS 'The part of amount that the merchant funded.';


--
-- Name: COLUMN statement_lines.settled; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.settled IS 'The amount after coupon and conversion, in minor units of fee_in. Null in schema version 7.';


--
-- Name: COLUMN statement_lines.tax; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.tax IS 'The tax within fee, in the same unit.';


--
-- Name: COLUMN statement_lines.withheld; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.withheld IS 'The withholding tax by which fee was reduced, in the same unit.';


--
-- Name: COLUMN statement_lines.balance; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.balance IS 'The balance after the line, in minor units of fee_in, if the report has it.';


--
-- Name: COLUMN statement_lines.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.merchant IS 'The merchant of the order, if it is known.';


--
-- Name: COLUMN statement_lines.case_key; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.case_key IS 'The event key of its case. Null: line_id.';


--
-- Name: COLUMN statement_lines.queried_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_lines.queried_at IS 'When the line triggered a status query.';


--
-- Name: statement_compare(payments.statement_lines, payments.movements, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_compare(p_line payments.statement_lines, p_attempt payments.movements, p_zone text) RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_sign int := CASE WHEN p_attempt.kind = 'charge' THEN 1 ELSE -1 END;
BEGIN
    IF p_line.amount * v_sign < 0 THEN
        -- A payment page stays payable after a failed debit, and may be paid later.
        IF p_attempt.status = 'failed' OR p_attempt.kind = 'charge' AND p_attempt.status = 'pending' AND NOT p_attempt.debiting
            OR payments.statement_lists(p_attempt => p_attempt, p_sign => v_sign, p_except => p_line.line_id, p_since => p_line.at)
        THEN
            RETURN NULL;
        END IF;
        RETURN CASE WHEN p_attempt.kind = 'charge' THEN 'payment_reversed' ELSE 'refund_failed' END;
    END IF;
    IF p_attempt.status = 'succeeded' OR p_attempt.failure_kind = 'returned' OR p_attempt.kind = 'refund' AND p_attempt.status = 'pending'
        OR payments.statement_lists(
            p_attempt => p_attempt, p_sign => -v_sign, p_except => p_line.line_id, p_since => p_line.at - interval '1 second')
    THEN
        RETURN NULL;
    END IF;
    IF p_attempt.status = 'pending' AND p_attempt.debiting
        -- The reversal belongs to a statement that is still to come.
        OR p_attempt.status = 'failed' AND (p_attempt.updated_at AT TIME ZONE p_zone)::date > p_line.day
           AND NOT EXISTS (SELECT 1 FROM payments.statements AS t
                            WHERE t.provider = p_line.provider AND t.account = p_line.account AND NOT t.funds
                              AND t.day >= (p_attempt.updated_at AT TIME ZONE p_zone)::date)
    THEN
        RETURN 'awaited';
    END IF;
    RETURN 'unknown_' || p_line.kind;
END;
$$;


--
-- Name: FUNCTION statement_compare(p_line payments.statement_lines, p_attempt payments.movements, p_zone text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_compare(p_line payments.statement_lines, p_attempt payments.movements, p_zone text) IS 'Internal: null if a matched payment or refund line agrees with its attempt, else awaited or a kind of case.';


--
-- Name: statement_count_changes(bigint); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_count_changes(p_import_id bigint) RETURNS bigint
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_import payments.statement_imports;
BEGIN
    SELECT * INTO v_import FROM payments.statement_imports AS i WHERE i.import_id = p_import_id;
    RETURN (SELECT count(DISTINCT l.line_key)
              FROM payments.statement_lines AS l
             WHERE l.day BETWEEN v_import.first_day - 1 AND v_import.last_day + 1 AND l.provider = v_import.provider AND NOT l.in_force
               AND (SELECT (n.settled, n.fee) <> (l.settled, l.fee) FROM payments.statement_lines AS n
                     WHERE n.line_key = l.line_key AND n.import_id = p_import_id LIMIT 1)
               AND (SELECT i.status <> 'undone' FROM payments.statement_imports AS i WHERE i.import_id = l.import_id));
END;
$$;


--
-- Name: FUNCTION statement_count_changes(p_import_id bigint); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_count_changes(p_import_id bigint) IS 'How many lines of an import have other amounts in an earlier import.';


--
-- Name: statement_covers(text, text, text, date[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_covers(p_provider text, p_account text, p_zone text, p_days date[]) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_day    record;
    v_begins timestamptz;
    v_ends   timestamptz;
    v_paid   bigint;
BEGIN
    FOR v_day IN
        SELECT d.day, i.funds, bool_and(i.batch) AS batch, max(i.imported_at) AS imported_at
          FROM payments.statement_imports AS i, unnest(i.complete_days) AS d (day)
         WHERE i.account = p_account AND i.provider = p_provider AND i.status = 'active' AND d.day = ANY (p_days)
         GROUP BY d.day, i.funds
    LOOP
        IF v_day.batch THEN
            v_begins := v_day.day::timestamp AT TIME ZONE p_zone;
            v_ends := (v_day.day + 1)::timestamp AT TIME ZONE p_zone;
            SELECT count(*) INTO v_paid
              FROM payments.movements AS m
             WHERE m.created_at >= v_begins AND m.created_at < v_ends AND m.updated_at < v_ends
               AND m.provider = p_provider AND m.account = p_account AND m.kind = 'charge' AND m.status = 'succeeded';
            CONTINUE WHEN v_paid > 2 * (
                SELECT count(*) FROM payments.statement_lines AS l
                 WHERE l.day = v_day.day AND l.provider = p_provider AND l.account = p_account AND l.in_force AND l.kind = 'payment'
                   AND l.amount > 0 AND (l.known IS NOT NULL OR l.difference IS NOT NULL));
        END IF;
        INSERT INTO payments.statements (provider, account, day, funds, imported_at)
        VALUES (p_provider, p_account, v_day.day, v_day.funds, v_day.imported_at);
    END LOOP;
END;
$$;


--
-- Name: FUNCTION statement_covers(p_provider text, p_account text, p_zone text, p_days date[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_covers(p_provider text, p_account text, p_zone text, p_days date[]) IS 'Internal: fills payments.statements for p_days, whose rows the caller has deleted.';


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
    known bigint NOT NULL,
    account text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    coupon bigint DEFAULT 0 NOT NULL,
    settled bigint,
    tax bigint DEFAULT 0 NOT NULL,
    withheld bigint DEFAULT 0 NOT NULL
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
-- Name: COLUMN statement_sums.account; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.account IS 'The provider account, as in payments.movements.';


--
-- Name: COLUMN statement_sums.coupon; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.coupon IS 'The sum of coupons, in minor units.';


--
-- Name: COLUMN statement_sums.settled; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.settled IS 'What was settled in this currency before fees, in minor units. Null in schema version 7.';


--
-- Name: COLUMN statement_sums.tax; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.tax IS 'The tax within fee.';


--
-- Name: COLUMN statement_sums.withheld; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_sums.withheld IS 'The withholding tax by which fee was reduced.';


--
-- Name: statement_day(date, date); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_day(p_first date, p_last date) RETURNS SETOF payments.statement_sums
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT * FROM payments.statement_sums AS s
     WHERE s.day BETWEEN p_first AND p_last
     ORDER BY s.day, s.provider, s.account, s.currency, s.kind, s.ours DESC;
END;
$$;


--
-- Name: FUNCTION statement_day(p_first date, p_last date); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_day(p_first date, p_last date) IS 'For operators: the sums of the statements from p_first to p_last.';


--
-- Name: statement_due(text, boolean, date); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date) RETURNS SETOF date
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    PERFORM p_provider, p_funds, p_last;
END;
$$;


--
-- Name: FUNCTION statement_due(p_provider text, p_funds boolean, p_last date); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date) IS 'Returns no days. statement_list_due replaces it.';


--
-- Name: statement_elect(payments.statement_imports); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_elect(p_import payments.statement_imports) RETURNS date[]
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_days      date[];
    v_movements text[];
BEGIN
    PERFORM payments.statement_adopt(p_import => p_import);
    WITH changed AS (
        UPDATE payments.statement_lines AS l
           SET in_force = NOT l.in_force
         WHERE l.ctid = ANY (ARRAY(
               SELECT ranked.row_id
                 FROM payments.statement_lines AS own
                CROSS JOIN LATERAL (
                      SELECT v.row_id, v.in_force, v.active AND 1 = row_number() OVER (
                                 ORDER BY v.active DESC, v.agrees DESC, v.detail DESC, v.day, v.import_id DESC, v.line_id) AS wins
                        FROM (SELECT s.ctid AS row_id, s.in_force, s.detail, s.day, s.import_id, s.line_id, i.active,
                                     ARRAY[s.settled, s.fee] = first_value(ARRAY[s.settled, s.fee])
                                         OVER (ORDER BY i.active DESC, s.import_id DESC) AS agrees
                                FROM payments.statement_lines AS s,
                                     LATERAL (SELECT r.status = 'active' FROM payments.statement_imports AS r
                                               WHERE r.import_id = s.import_id LIMIT 1) AS i (active)
                               WHERE s.line_key = own.line_key) AS v) AS ranked
                WHERE own.day BETWEEN p_import.first_day AND p_import.last_day AND own.provider = p_import.provider
                  AND own.import_id = p_import.import_id AND NOT (own.in_force AND p_import.status = 'active')
                  AND ranked.in_force <> ranked.wins))
        RETURNING l.day, l.movement_id
    )
    SELECT array_agg(DISTINCT c.day), array_agg(c.movement_id) INTO v_days, v_movements FROM changed AS c;

    -- A line and its reversal explain each other, so a change to one affects the other.
    UPDATE payments.statement_lines AS l
       SET difference = 'unsettled'
     WHERE l.movement_id = ANY (v_movements) AND l.movement_id IS NOT NULL AND l.account = p_import.account
       AND l.in_force AND l.difference IS NULL
       AND (SELECT true FROM payments.statement_lines AS s WHERE s.movement_id = l.movement_id AND sign(s.amount) = -sign(l.amount) LIMIT 1);
    RETURN v_days || p_import.complete_days || ARRAY(
        SELECT DISTINCT l.day FROM payments.statement_lines AS l
         WHERE l.day BETWEEN p_import.first_day AND p_import.last_day AND l.provider = p_import.provider AND l.import_id = p_import.import_id);
END;
$$;


--
-- Name: FUNCTION statement_elect(p_import payments.statement_imports); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_elect(p_import payments.statement_imports) IS 'Internal: applies an import that was added, replaced, restored or undone. Returns the affected days.';


--
-- Name: statement_find_attempt(payments.statement_lines); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_find_attempt(p_line payments.statement_lines) RETURNS payments.match
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_evidence payments.evidence;
    v_match    payments.match;
    v_charge   payments.movements;
    v_refund   payments.movements;
BEGIN
    v_evidence.source := 'statement';
    v_evidence.provider := p_line.provider;
    v_evidence.account := p_line.account;
    v_evidence.kind := CASE WHEN p_line.kind = 'refund' THEN 'refund' ELSE 'charge' END;
    v_evidence.number := nullif(p_line.number, '');
    v_evidence.trade_no := nullif(p_line.trade_no, '');
    v_evidence.mark := nullif(p_line.mark, '');
    IF p_line.kind = 'payment' THEN
        v_evidence.amount := abs(p_line.amount);
        v_evidence.currency := p_line.currency;
        v_evidence.paid_at := p_line.at;
    ELSIF p_line.kind = 'refund' THEN
        v_evidence.refund_number := nullif(p_line.refund_no, '');
        v_evidence.refund_trade_no := p_line.refund_trade_no;
        v_evidence.refund_amount := abs(p_line.amount);
    END IF;

    v_match := payments.match_attempt(p_evidence => v_evidence);
    IF v_match.outcome = 'unknown' THEN
        -- Not every report has the reference. Try the provider's ID, then the charge ID.
        v_evidence.number := NULL;
        v_match := payments.match_attempt(p_evidence => v_evidence);
    END IF;
    IF v_match.outcome = 'unknown' AND v_evidence.mark IS NOT NULL THEN
        SELECT * INTO v_charge
          FROM payments.movements AS m
         WHERE m.movement_id = v_evidence.mark AND m.provider = p_line.provider AND m.account = p_line.account AND m.kind = 'charge';
        v_match := payments.match_attempt(p_evidence => v_evidence, p_attempt => v_charge);
    END IF;
    v_charge := v_match.charge;

    IF v_match.outcome = 'other_payment' AND p_line.kind <> 'payment' THEN
        -- A refund or chargeback may carry a transaction ID of its own.
        v_evidence.trade_no := NULL;
        v_match := payments.match_attempt(p_evidence => v_evidence, p_attempt => v_charge);
    END IF;
    IF v_match.outcome = 'amount_mismatch' AND p_line.currency <> v_charge.currency AND p_line.currency = p_line.fee_in THEN
        -- The report has only the converted amount, which cannot be compared.
        v_evidence.amount := NULL;
        v_evidence.currency := NULL;
        v_evidence.refund_amount := NULL;
        v_match := payments.match_attempt(p_evidence => v_evidence, p_attempt => v_charge);
    END IF;

    IF v_match.outcome = 'unknown_refund' THEN
        -- Of a refund made in the portal, the provider may have reported only the amount, or only
        -- the total of several.
        FOR v_refund IN
            SELECT * FROM payments.movements AS m
             WHERE m.merchant = v_charge.merchant AND m.order_id = v_charge.order_id AND m.of_id = v_charge.movement_id
               AND m.kind = 'refund' AND m.status = 'succeeded' AND m.amount >= abs(p_line.amount)
               AND (m.amount = -p_line.amount AND (m.idempotency_key = '' OR p_line.refund_no = '')
                    -- A retry may have adopted the total of a whole payment.
                    OR m.trade_no IS NULL AND (NOT m.direct OR m.direct AND m.amount = v_charge.amount))
             ORDER BY m.amount, m.created_at
        LOOP
            CONTINUE WHEN p_line.amount > 0 AND NOT EXISTS ( -- a reversal follows its refund's line
                SELECT 1 FROM payments.statement_lines AS l
                 WHERE l.movement_id = v_refund.movement_id AND l.account = p_line.account AND l.in_force AND l.refund_no = p_line.refund_no);
            IF v_refund.amount + p_line.amount >= (
                SELECT coalesce(-sum(l.amount), 0) FROM payments.statement_lines AS l
                 WHERE l.movement_id = v_refund.movement_id AND l.account = p_line.account AND l.in_force AND l.line_id <> p_line.line_id
                   -- Only in a total does a reversal make room for another refund.
                   AND (l.amount < 0 OR v_refund.trade_no IS NULL))
            THEN
                v_evidence.refund_amount := NULL;
                RETURN payments.match_attempt(p_evidence => v_evidence, p_attempt => v_refund);
            END IF;
        END LOOP;
    END IF;
    RETURN v_match;
END;
$$;


--
-- Name: FUNCTION statement_find_attempt(p_line payments.statement_lines); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_find_attempt(p_line payments.statement_lines) IS 'Internal: the result of match_attempt for a statement line.';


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
    merchant text NOT NULL COLLATE pg_catalog."C"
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
-- Name: COLUMN cases.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.cases.merchant IS 'The order''s merchant. For an unknown order, the provider account, as in payments.movements.';


--
-- Name: statement_find_case(text, text, text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_find_case(p_account text, p_kind text, p_order_id text, p_event_key text) RETURNS payments.cases
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_case payments.cases;
BEGIN
    SELECT * INTO v_case
      FROM payments.cases AS c
     WHERE c.kind IN (p_kind, 'paid_twice') AND c.order_id = p_order_id AND c.event_key = p_event_key
       AND (c.kind = p_kind OR p_kind = 'unknown_payment' AND c.resolved_by IS NOT NULL)
       AND coalesce(c.detail ->> 'account', '') = p_account
     ORDER BY c.kind = p_kind DESC
     LIMIT 1;
    RETURN v_case;
END;
$$;


--
-- Name: FUNCTION statement_find_case(p_account text, p_kind text, p_order_id text, p_event_key text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_find_case(p_account text, p_kind text, p_order_id text, p_event_key text) IS 'Internal: the case of a statement difference, or null.';


--
-- Name: statement_finish(bigint, text, text, text, text, boolean, boolean, text, text, text, text, text, date, date, date[], bigint, text, bigint, boolean); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_finish(p_import_id bigint, p_provider text, p_account text, p_account_number text, p_report text, p_funds boolean, p_batch boolean, p_zone text, p_prefix text, p_source text, p_file_name text, p_sha256 text, p_first_day date, p_last_day date, p_complete_days date[], p_lines bigint, p_imported_by text, p_replaces bigint, p_account_checked boolean) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    v_import   payments.statement_imports;
    v_replaced payments.statement_imports;
    v_sources  text[];
    v_days     date[];
    v_complete date[] := p_complete_days;
BEGIN
    IF p_source = 'declaration' THEN
        v_complete := ARRAY(
            SELECT unnest(p_complete_days)
            EXCEPT
            SELECT s.day FROM payments.statement_sums AS s
             WHERE s.day = ANY (p_complete_days) AND s.provider = p_provider AND s.account = p_account AND s.entries > 0
               AND (p_funds OR s.kind NOT IN ('fee', 'payout', 'other')));
        IF v_complete = '{}' AND NOT p_funds THEN
            RETURN 'not_empty';
        END IF;
    END IF;
    UPDATE payments.statement_imports AS i
       SET status = 'replaced', replaced_by = p_import_id
     WHERE i.provider = p_provider AND i.account = p_account AND i.funds = p_funds AND i.status = 'active'
       AND (i.import_id = p_replaces AND i.first_day <= p_last_day AND i.last_day >= p_first_day
            OR p_source = 'download' AND i.source = 'download' AND i.file_name = p_file_name AND p_lines > 0);
    IF NOT FOUND AND p_replaces IS NOT NULL THEN
        RETURN 'not_replaceable';
    END IF;
    IF NOT p_account_checked AND p_account_number <> (
        SELECT i.account_number
          FROM payments.statement_imports AS i
         WHERE i.provider = p_provider AND i.account = p_account AND i.status = 'active' AND i.account_number IS NOT NULL
         ORDER BY i.import_id DESC LIMIT 1)
    THEN
        RETURN 'other_account';
    END IF;
    INSERT INTO payments.statement_imports (
        import_id, provider, account, account_number, report, funds, batch, zone, prefix, source, file_name, sha256, first_day,
        last_day, complete_days, lines, imported_by, imported_at)
    VALUES (p_import_id, p_provider, p_account, p_account_number, p_report, p_funds, p_batch, p_zone, p_prefix, p_source,
            p_file_name, p_sha256, p_first_day, p_last_day, v_complete, p_lines, p_imported_by, clock_timestamp())
    RETURNING * INTO v_import;

    IF p_funds THEN
        -- No payments report has the fee of a transfer or a payout.
        v_sources := ARRAY(
            SELECT l.trade_no FROM payments.statement_lines AS l
             WHERE l.day BETWEEN p_first_day AND p_last_day AND l.provider = p_provider AND l.import_id = p_import_id
               AND l.kind IN ('other', 'payout'));
        UPDATE payments.statement_lines AS l
           SET mirrored = false
         WHERE l.day BETWEEN p_first_day AND p_last_day AND l.provider = p_provider AND l.import_id = p_import_id
           AND l.kind = 'fee' AND l.trade_no = ANY (v_sources);
    END IF;
    v_days := payments.statement_elect(p_import => v_import);
    FOR v_replaced IN SELECT * FROM payments.statement_imports AS i WHERE i.account = p_account AND i.replaced_by = p_import_id LOOP
        v_days := v_days || payments.statement_elect(p_import => v_replaced);
    END LOOP;
    PERFORM payments.statement_reconcile(p_provider => p_provider, p_account => p_account, p_days => v_days);
    RETURN 'imported';
END;
$$;


--
-- Name: FUNCTION statement_finish(p_import_id bigint, p_provider text, p_account text, p_account_number text, p_report text, p_funds boolean, p_batch boolean, p_zone text, p_prefix text, p_source text, p_file_name text, p_sha256 text, p_first_day date, p_last_day date, p_complete_days date[], p_lines bigint, p_imported_by text, p_replaces bigint, p_account_checked boolean); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_finish(p_import_id bigint, p_provider text, p_account text, p_account_number text, p_report text, p_funds boolean, p_batch boolean, p_zone text, p_prefix text, p_source text, p_file_name text, p_sha256 text, p_first_day date, p_last_day date, p_complete_days date[], p_lines bigint, p_imported_by text, p_replaces bigint, p_account_checked boolean) IS 'Returns imported; not_empty if every day of a declaration has lines;
not_replaceable if p_replaces is no active import of this account, kind and period; or other_account if the account
number differs from that of the previous import and the caller has not checked it. Roll back unless it is imported.';


--
-- Name: statement_is_quiet(text, text, text, date); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_is_quiet(p_provider text, p_account text, p_zone text, p_day date) RETURNS boolean
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
    IF EXISTS (SELECT 1 FROM payments.statement_lines AS l
                WHERE l.day = p_day AND l.provider = p_provider AND l.account = p_account AND l.in_force AND l.kind IN ('payment', 'refund')) THEN
        RETURN false;
    END IF;
    RETURN NOT EXISTS (SELECT 1 FROM payments.statement_unlisted(
        p_provider => p_provider, p_account => p_account, p_zone => p_zone, p_first => p_day, p_last => p_day));
END;
$$;


--
-- Name: FUNCTION statement_is_quiet(p_provider text, p_account text, p_zone text, p_day date); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_is_quiet(p_provider text, p_account text, p_zone text, p_day date) IS 'Whether payonce knows of no payment or refund of an account on a day.';


--
-- Name: statement_list_differences(date, date, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_list_differences(p_first date, p_last date, p_account text) RETURNS TABLE(line payments.statement_lines, resolved_by text, reason text)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_line payments.statement_lines;
    v_case payments.cases;
BEGIN
    FOR v_line IN
        SELECT * FROM payments.statement_open(p_first => p_first, p_last => p_last, p_limit => NULL) AS l
         WHERE l.account = coalesce(p_account, l.account)
    LOOP
        v_case := payments.statement_find_case(
            p_account => v_line.account, p_kind => v_line.difference, p_order_id => v_line.order_id,
            p_event_key => coalesce(v_line.case_key, v_line.line_id)::text);
        IF v_case.case_id IS NULL OR v_case.resolved_at IS NOT NULL AND v_case.resolved_by IS NULL THEN
            v_case := payments.statement_find_case(
                p_account => v_line.account, p_kind => v_line.difference, p_order_id => v_line.provider,
                p_event_key => to_char(v_line.day, 'YYYY-MM-DD'));
        END IF;
        RETURN QUERY SELECT v_line, v_case.resolved_by, CASE WHEN v_case.resolved_by IS NOT NULL THEN v_case.reason END;
    END LOOP;
END;
$$;


--
-- Name: FUNCTION statement_list_differences(p_first date, p_last date, p_account text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_list_differences(p_first date, p_last date, p_account text) IS 'For operators: all differences of a period with their resolutions. A null p_account means all accounts.';


--
-- Name: statement_list_due(text[], text[], boolean[], date[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_list_due(p_providers text[], p_accounts text[], p_funds boolean[], p_last date[]) RETURNS TABLE(source bigint, day date)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    c_back CONSTANT int := 14;
BEGIN
    IF payments.get_node_role() = 'worker' THEN -- statements are on the coordinator
        RETURN;
    END IF;
    RETURN QUERY
    SELECT s.source, s.last - b.back
      FROM ROWS FROM (unnest(p_providers), unnest(p_accounts), unnest(p_funds), unnest(p_last))
           WITH ORDINALITY AS s (provider, account, funds, last, source),
           LATERAL (SELECT least(
               (SELECT min(t.day) FROM payments.statements AS t WHERE t.provider = s.provider AND t.account = s.account),
               (SELECT min(i.last_day) FROM payments.statement_imports AS i WHERE i.provider = s.provider AND i.account = s.account))) AS f (first),
           generate_series(0, least(c_back, coalesce(s.last - f.first, 0))) AS b (back)
     WHERE (SELECT true FROM payments.statements AS t
             WHERE t.provider = s.provider AND t.account = s.account AND t.day = s.last - b.back AND t.funds = s.funds) IS NULL
     ORDER BY 1, 2;
END;
$$;


--
-- Name: FUNCTION statement_list_due(p_providers text[], p_accounts text[], p_funds boolean[], p_last date[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_list_due(p_providers text[], p_accounts text[], p_funds boolean[], p_last date[]) IS 'For each position in the arrays, the days up to p_last without a complete statement: at most 14 back, and none before the
first import. Only p_last if there was no import.';


--
-- Name: statement_list_imports(date, date, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_list_imports(p_first date, p_last date, p_account text) RETURNS SETOF payments.statement_imports
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT * FROM payments.statement_imports AS i
     WHERE i.first_day <= p_last AND i.last_day >= p_first AND i.account = coalesce(p_account, i.account)
     ORDER BY i.import_id DESC;
END;
$$;


--
-- Name: FUNCTION statement_list_imports(p_first date, p_last date, p_account text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_list_imports(p_first date, p_last date, p_account text) IS 'For operators: the imports that touch a period, the newest first. A null p_account means all accounts.';


--
-- Name: statement_lists(payments.movements, integer, uuid, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_lists(p_attempt payments.movements, p_sign integer, p_except uuid, p_since timestamp with time zone DEFAULT '-infinity'::timestamp with time zone) RETURNS boolean
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN EXISTS (
        SELECT 1 FROM payments.statement_lines AS l
         WHERE l.movement_id = p_attempt.movement_id AND l.account = p_attempt.account AND l.in_force
           AND l.amount * p_sign > 0 AND l.line_id <> p_except AND l.at > p_since);
END;
$$;


--
-- Name: FUNCTION statement_lists(p_attempt payments.movements, p_sign integer, p_except uuid, p_since timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_lists(p_attempt payments.movements, p_sign integer, p_except uuid, p_since timestamp with time zone) IS 'Internal: whether a line after p_since, other than p_except, moves the money of an attempt in (1) or out (-1).';


--
-- Name: statement_log(date, date, text[], text[], text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_log(p_first date, p_last date, p_providers text[], p_zones text[], p_account text DEFAULT NULL::text) RETURNS TABLE(day date, provider text, at timestamp with time zone, kind text, order_id text, movement_id text, number text, trade_no text, refund_no text, currency text, amount bigint, known bigint, fee bigint, fee_in text, difference text, booked boolean, account text, merchant text, coupon bigint, settled bigint, tax bigint, withheld bigint)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET jit TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT l.day, l.provider, l.at, l.kind, l.order_id, l.movement_id, l.number, l.trade_no, l.refund_no, l.currency, l.amount, l.known,
           l.fee, l.fee_in, nullif(l.difference, 'awaited'), starts_with(l.difference, 'missing_') IS NOT TRUE, l.account, l.merchant,
           l.coupon, coalesce(l.settled, CASE WHEN l.fee_in = l.currency THEN l.amount ELSE 0 END), l.tax, l.withheld
      FROM payments.statement_lines AS l
     WHERE l.day BETWEEN p_first AND p_last AND l.account = coalesce(p_account, l.account) AND l.in_force AND NOT l.mirrored
       AND (l.known IS NOT NULL OR l.kind IN ('fee', 'payout', 'other'))
    UNION ALL
    SELECT u.day, z.provider, u.at, u.kind, u.order_id, u.movement_id, u.number, u.trade_no, u.refund_no, u.currency, 0, u.amount,
           0, u.currency, NULL, false, u.account, u.merchant, 0, 0, 0, 0
      FROM ROWS FROM (unnest(p_providers), unnest(p_zones)) AS z (provider, zone),
           payments.statement_unlisted(p_provider => z.provider, p_account => p_account, p_zone => z.zone, p_first => p_first, p_last => p_last) AS u
     ORDER BY 1, 2, 3, 6;
END;
$$;


--
-- Name: FUNCTION statement_log(p_first date, p_last date, p_providers text[], p_zones text[], p_account text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_log(p_first date, p_last date, p_providers text[], p_zones text[], p_account text) IS 'For operators: each payment, refund, dispute, fee and payout of a period once. amount is the statement''s, known is
payonce''s, and booked means that a statement has it. p_zones are the time zones of p_providers.';


--
-- Name: statement_match(payments.statement_lines, text, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_match(p_line payments.statement_lines, p_zone text, p_now timestamp with time zone) RETURNS payments.statement_lines
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_query_time CONSTANT interval := interval '30 minutes';
    v_line    payments.statement_lines := p_line;
    v_match   payments.match := payments.statement_find_attempt(p_line => p_line);
    v_charge  payments.movements := v_match.charge;
    v_attempt payments.movements;
    v_order   payments.orders;
    v_prefix  text;
    v_owned   boolean;
    v_foreign boolean := v_match.outcome IN ('foreign', 'earlier_payment');
BEGIN
    v_line.difference := CASE WHEN p_line.kind IN ('payment', 'refund') THEN 'unknown_' || p_line.kind ELSE 'disputed' END;
    IF v_match.outcome IN ('unknown', 'foreign') THEN
        SELECT * INTO v_order
          FROM payments.orders AS o
         WHERE o.order_id = p_line.order_id AND (o.merchant = p_line.account OR p_line.account = '' AND NOT o.listed);
        v_prefix := coalesce((SELECT i.prefix FROM payments.statement_imports AS i WHERE i.import_id = p_line.import_id), '');
        IF p_line.mark <> '' THEN
            v_owned := payments.owns_charge_id(p_charge_id => p_line.mark, p_prefix => v_prefix, p_order_id => nullif(p_line.order_id, ''));
            -- The ID of a released version names no owner. Then only a foreign prefix speaks against it.
            v_foreign := NOT coalesce(v_owned, NOT v_foreign AND (p_line.ours OR v_prefix = '' OR p_line.number = p_line.mark));
            IF p_line.kind = 'payment' AND p_line.amount > 0 AND p_line.trade_no <> '' AND v_order.paid_charge_id IS NOT NULL
                AND coalesce(v_owned, p_line.ours)
            THEN
                v_line.difference := 'paid_twice';
            END IF;
        ELSIF NOT v_foreign THEN
            -- Without metadata or a prefix, a reference that equals an order ID is worth a check.
            v_foreign := (p_line.ours OR p_line.mark IS NULL AND v_prefix = '' AND p_line.number = v_order.order_id) IS NOT TRUE;
        END IF;
    ELSIF v_match.outcome = 'other_payment' THEN
        IF p_line.mark <> '' AND p_line.amount > 0 AND payments.statement_lists(p_attempt => v_charge, p_sign => 1, p_except => p_line.line_id) THEN
            v_line.difference := 'paid_twice';
        END IF;
    ELSIF p_line.kind IN ('dispute', 'dispute_won') THEN
        SELECT * INTO v_attempt
          FROM payments.movements AS m
         WHERE m.merchant = v_charge.merchant AND m.order_id = v_charge.order_id AND m.kind = 'dispute' AND m.of_id = v_charge.movement_id
         ORDER BY m.amount = abs(p_line.amount) DESC, m.created_at
         LIMIT 1;
        -- A dispute that the merchant won has failed.
        v_line.difference := CASE WHEN NOT FOUND OR p_line.kind = 'dispute_won' AND v_attempt.status <> 'failed' THEN 'disputed' END;
    ELSIF v_match.outcome = 'unknown_refund' AND v_charge.failure_kind = 'returned' THEN
        v_line.difference := NULL; -- our cancel returned the payment
    ELSIF v_match.outcome IN ('matched', 'amount_mismatch') THEN
        v_attempt := CASE WHEN p_line.kind = 'refund' THEN v_match.refund ELSE v_charge END;
        v_line.difference := payments.statement_compare(p_line => p_line, p_attempt => v_attempt, p_zone => p_zone);
        IF v_match.outcome = 'amount_mismatch' THEN
            v_line.difference := coalesce(nullif(v_line.difference, 'awaited'), 'other_amount');
        ELSIF v_line.difference IS NOT NULL THEN
            -- A status query usually explains it. The case waits for that.
            v_line.queried_at := coalesce(p_line.queried_at, p_now);
            IF p_line.difference IN ('unsettled', 'awaited') AND p_now < v_line.queried_at + c_query_time THEN
                v_line.difference := 'awaited';
            END IF;
        ELSIF p_line.overcharged THEN
            v_line.difference := 'unexpected_fee';
        END IF;
    END IF;

    v_line.difference := CASE
        WHEN p_line.repeated THEN 'duplicate_line'
        WHEN NOT v_foreign THEN v_line.difference
        WHEN p_now < p_line.queried_at + c_query_time THEN 'awaited' END;
    IF v_line.difference IN ('unknown_payment', 'paid_twice', 'unknown_refund') THEN
        v_line.queried_at := coalesce(p_line.queried_at, p_now); -- the database may have lost its attempt
    END IF;
    v_line.movement_id := v_attempt.movement_id;
    v_line.known := CASE
        WHEN v_foreign AND NOT p_line.repeated THEN NULL
        WHEN v_line.difference IS NULL OR v_line.difference IN ('unexpected_fee', 'awaited') THEN p_line.amount
        WHEN v_line.difference = 'other_amount' AND v_attempt.currency = p_line.currency THEN sign(p_line.amount)::bigint * v_attempt.amount
        ELSE 0 END;
    IF NOT v_foreign THEN
        v_line.merchant := coalesce(v_order.merchant, v_charge.merchant);
        v_line.order_id := coalesce(v_order.order_id, v_charge.order_id, p_line.order_id);
    END IF;
    RETURN v_line;
END;
$$;


--
-- Name: FUNCTION statement_match(p_line payments.statement_lines, p_zone text, p_now timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_match(p_line payments.statement_lines, p_zone text, p_now timestamp with time zone) IS 'Internal: a payment, refund or dispute line with what payonce now has of it.';


--
-- Name: statement_missing(text, text, text, date[], timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_missing(p_provider text, p_account text, p_zone text, p_days date[], p_now timestamp with time zone) RETURNS date[]
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_judged  date[];
    v_first   date;
    v_last    date;
    v_changed date[];
    v_ids     text[];
    v_row     record;
    v_line    payments.statement_lines;
    v_attempt payments.movements;
BEGIN
    v_judged := ARRAY(SELECT t.day FROM payments.statements AS t
                       WHERE t.provider = p_provider AND t.account = p_account AND NOT t.funds ORDER BY t.day DESC OFFSET 1);
    SELECT min(d.day), least(max(d.day), v_judged[1]) INTO v_first, v_last FROM unnest(p_days) AS d (day);
    SELECT coalesce(max(d.day), v_first) INTO v_first FROM unnest(v_judged) AS d (day) WHERE d.day < v_first;
    IF v_first <= v_judged[1] THEN
        FOR v_row IN
            SELECT * FROM payments.statement_unlisted(
                p_provider => p_provider, p_account => p_account, p_zone => p_zone, p_first => v_first, p_last => v_last) AS u
             WHERE u.expected AND u.day = ANY (v_judged) AND u.first_day = ANY (v_judged)
        LOOP
            INSERT INTO payments.statement_lines (
                day, provider, account, line_id, kind, at, number, trade_no, refund_no, merchant, order_id, ours, currency, amount, fee_in,
                known, movement_id, difference)
            VALUES (v_row.day, p_provider, p_account, md5(p_account || 'missing ' || v_row.movement_id)::uuid, v_row.kind, v_row.at,
                    v_row.number, v_row.trade_no, v_row.refund_no, v_row.merchant, v_row.order_id, true, v_row.currency, 0, v_row.currency,
                    v_row.amount, v_row.movement_id, 'missing_' || v_row.kind);
            v_changed := array_append(v_changed, v_row.day);
            v_ids := array_append(v_ids, coalesce(nullif(v_row.refund_no, ''), nullif(v_row.trade_no, '')));
        END LOOP;
    END IF;

    IF v_ids IS NOT NULL THEN
        -- The line may have passed as another program's before payonce learned of the movement.
        UPDATE payments.statement_lines AS l
           SET difference = 'unsettled'
         WHERE l.day BETWEEN v_first - 16 AND v_last + 1 AND l.provider = p_provider AND l.account = p_account AND l.in_force
           AND NOT l.mirrored AND l.kind IN ('payment', 'refund') AND l.known IS NULL AND (l.trade_no = ANY (v_ids) OR l.refund_no = ANY (v_ids));
        IF FOUND THEN
            v_changed := v_changed || payments.statement_settle(p_provider => p_provider, p_account => p_account, p_zone => p_zone, p_now => p_now);
        END IF;
    END IF;

    FOR v_line IN
        SELECT * FROM payments.statement_lines AS l
         WHERE l.provider = p_provider AND l.account = p_account AND l.difference IN ('missing_payment', 'missing_refund')
    LOOP
        SELECT * INTO v_attempt FROM payments.movements AS m WHERE m.movement_id = v_line.movement_id AND m.account = p_account;
        CONTINUE WHEN v_attempt.status = 'succeeded' AND v_line.day = ANY (v_judged)
            AND NOT payments.statement_lists(p_attempt => v_attempt, p_sign => sign(v_line.known)::int, p_except => v_line.line_id);
        DELETE FROM payments.statement_lines AS l WHERE l.day = v_line.day AND l.provider = p_provider AND l.line_id = v_line.line_id;
        v_changed := array_append(v_changed, v_line.day);
    END LOOP;
    RETURN ARRAY(SELECT DISTINCT unnest(v_changed));
END;
$$;


--
-- Name: FUNCTION statement_missing(p_provider text, p_account text, p_zone text, p_days date[], p_now timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_missing(p_provider text, p_account text, p_zone text, p_days date[], p_now timestamp with time zone) IS 'Internal: updates the missing movements after the lines of p_days changed. Returns the days on which something changed.';


--
-- Name: statement_open(date, date, integer); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_open(p_first date, p_last date, p_limit integer DEFAULT 1000) RETURNS SETOF payments.statement_lines
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN QUERY
    SELECT * FROM payments.statement_lines AS l
     WHERE l.day BETWEEN p_first AND p_last AND l.in_force AND l.difference <> 'awaited'
     ORDER BY l.day, l.provider, l.at, l.line_id
     LIMIT p_limit;
END;
$$;


--
-- Name: FUNCTION statement_open(p_first date, p_last date, p_limit integer); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_open(p_first date, p_last date, p_limit integer) IS 'For operators: the lines from p_first to p_last that differ from payonce, the oldest first. A null p_limit means all.';


--
-- Name: statement_overdue(); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_overdue() RETURNS bigint
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    -- This day ended at least a day ago in every provider's time zone.
    v_last date := (clock_timestamp() AT TIME ZONE 'UTC')::date - 2;
BEGIN
    IF payments.get_node_role() = 'worker' THEN -- statements are on the coordinator
        RETURN 0::bigint;
    END IF;
    RETURN (SELECT count(*)
              FROM (SELECT array_agg(k.provider), array_agg(k.account), array_agg(k.funds), array_agg(v_last)
                      FROM (SELECT DISTINCT s.provider, s.account, s.funds FROM payments.statements AS s WHERE s.day >= v_last - 30) AS k
                   ) AS a (providers, accounts, funds, last),
                   payments.statement_list_due(p_providers => a.providers, p_accounts => a.accounts, p_funds => a.funds, p_last => a.last));
END;
$$;


--
-- Name: FUNCTION statement_overdue(); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_overdue() IS 'For a metric: how many statements of the last two weeks are a day late, of the kinds that were imported in the last month.';


--
-- Name: statement_reconcile(text, text, date[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_reconcile(p_provider text, p_account text, p_days date[]) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_zone    text;
    v_changed date[];
BEGIN
    SELECT i.zone INTO v_zone FROM payments.statement_imports AS i WHERE i.account = p_account AND i.provider = p_provider LIMIT 1;
    DELETE FROM payments.statements AS t WHERE t.provider = p_provider AND t.account = p_account AND t.day = ANY (p_days);
    PERFORM payments.statement_covers(p_provider => p_provider, p_account => p_account, p_zone => v_zone, p_days => p_days);
    PERFORM payments.statement_suspect_loss(p_provider => p_provider, p_account => p_account, p_now => v_now);
    v_changed := payments.statement_settle(p_provider => p_provider, p_account => p_account, p_zone => v_zone, p_now => v_now);
    v_changed := v_changed
        || payments.statement_missing(p_provider => p_provider, p_account => p_account, p_zone => v_zone, p_days => p_days, p_now => v_now);
    PERFORM payments.statement_sum(p_provider => p_provider, p_account => p_account, p_days => p_days || v_changed);
    PERFORM payments.statement_cases(p_provider => p_provider, p_account => p_account);
    PERFORM payments.statement_request_queries(p_provider => p_provider, p_account => p_account, p_now => v_now);
END;
$$;


--
-- Name: FUNCTION statement_reconcile(p_provider text, p_account text, p_days date[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_reconcile(p_provider text, p_account text, p_days date[]) IS 'Internal: reconciles an account after the lines of p_days changed.';


--
-- Name: statement_request_queries(text, text, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_request_queries(p_provider text, p_account text, p_now timestamp with time zone) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_line    payments.statement_lines;
    v_attempt payments.movements;
BEGIN
    FOR v_line IN
        SELECT * FROM payments.statement_lines AS l
         WHERE l.provider = p_provider AND l.account = p_account AND l.in_force AND l.difference IS NOT NULL AND l.queried_at = p_now
         ORDER BY l.at
    LOOP
        IF v_line.movement_id IS NULL THEN
            PERFORM payments.request_reference_lookup(
                p_account => p_account, p_provider => p_provider, p_number => v_line.number, p_trade_no => v_line.trade_no,
                p_refund_number => CASE WHEN v_line.kind = 'refund' THEN v_line.refund_no END,
                p_refund_amount => CASE WHEN v_line.kind = 'refund' THEN v_line.amount END);
        ELSE
            SELECT * INTO v_attempt FROM payments.movements AS m WHERE m.merchant = v_line.merchant AND m.movement_id = v_line.movement_id;
            PERFORM payments.request_status_query(p_attempt => v_attempt);
        END IF;
    END LOOP;
END;
$$;


--
-- Name: FUNCTION statement_request_queries(p_provider text, p_account text, p_now timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_request_queries(p_provider text, p_account text, p_now timestamp with time zone) IS 'Internal: queues a status query or a look-up for each line that asked for one at p_now.';


--
-- Name: statement_review(text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_review(p_account text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_since   date := clock_timestamp()::date - 35;
    v_account record;
BEGIN
    IF payments.get_node_role() = 'worker' THEN -- statements are on the coordinator
        RETURN;
    END IF;
    FOR v_account IN
        SELECT DISTINCT l.provider, l.account
          FROM payments.statement_lines AS l
         WHERE l.difference IS NOT NULL AND l.in_force
           AND (l.account = p_account OR p_account IS NULL AND (l.day >= v_since OR l.difference = 'awaited'))
    LOOP
        PERFORM payments.statement_reconcile(p_provider => v_account.provider, p_account => v_account.account, p_days => ARRAY[]::date[]);
    END LOOP;
END;
$$;


--
-- Name: FUNCTION statement_review(p_account text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_review(p_account text) IS 'Matches the differences of p_account again, under the import lock. Null: every account with recent ones.';


--
-- Name: statement_settle(text, text, text, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_settle(p_provider text, p_account text, p_zone text, p_now timestamp with time zone) RETURNS date[]
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_old  payments.statement_lines;
    v_new  payments.statement_lines;
    v_days date[] := ARRAY[]::date[];
BEGIN
    FOR v_pass IN 1..2 LOOP
        FOR v_old IN
            SELECT * FROM payments.statement_lines AS l
             WHERE l.provider = p_provider AND l.account = p_account AND l.in_force AND l.difference IS NOT NULL
               AND NOT starts_with(l.difference, 'missing_')
             ORDER BY l.at, l.line_id
        LOOP
            v_new := payments.statement_match(p_line => v_old, p_zone => p_zone, p_now => p_now);
            CONTINUE WHEN v_new IS NOT DISTINCT FROM v_old;
            UPDATE payments.statement_lines AS l
               SET difference = v_new.difference, known = v_new.known, movement_id = v_new.movement_id, merchant = v_new.merchant,
                   order_id = v_new.order_id, queried_at = v_new.queried_at,
                   -- All versions of a line share the case of the first.
                   case_key = (SELECT v.line_id FROM payments.statement_lines AS v WHERE v.line_key = v_old.line_key ORDER BY v.import_id LIMIT 1)
             WHERE l.day = v_old.day AND l.provider = p_provider AND l.line_id = v_old.line_id;
            IF v_old.day <> ALL (v_days) THEN
                v_days := v_days || v_old.day;
            END IF;
        END LOOP;
        EXIT WHEN cardinality(v_days) = 0;
    END LOOP;
    RETURN v_days;
END;
$$;


--
-- Name: FUNCTION statement_settle(p_provider text, p_account text, p_zone text, p_now timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_settle(p_provider text, p_account text, p_zone text, p_now timestamp with time zone) IS 'Internal: updates the differences of an account. Returns the days on which something changed.';


--
-- Name: statement_status(date, date, text[], text[], text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_status(p_first date, p_last date, p_providers text[], p_zones text[], p_account text DEFAULT NULL::text) RETURNS TABLE(fact text, provider text, account text, day date, currency text, lines bigint, amount bigint)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET jit TO 'off'
    AS $$
BEGIN
    RETURN QUERY
    SELECT * FROM (
        SELECT 'since' AS fact, i.provider, i.account, min(i.first_day) AS day, '', 0::bigint, 0::bigint
          FROM payments.statement_imports AS i
         WHERE i.status = 'active' AND i.first_day <= p_last
         GROUP BY i.provider, i.account
        HAVING max(i.last_day) >= p_first - 31
        UNION ALL
        SELECT CASE WHEN t.funds THEN 'funds_complete' ELSE 'complete' END, t.provider, t.account, t.day, '', 0, 0
          FROM payments.statements AS t
         WHERE t.day BETWEEN p_first AND p_last
        UNION ALL
        SELECT x.fact, b.provider, b.account, b.day, b.currency, 0, x.amount
          FROM payments.statement_balances AS b, LATERAL (VALUES ('opening', b.opening), ('closing', b.closing)) AS x (fact, amount)
         WHERE b.day BETWEEN p_first AND p_last
        UNION ALL
        SELECT 'awaited', l.provider, l.account, min(l.day), l.currency, count(*), sum(l.amount)::bigint
          FROM payments.statement_lines AS l
         WHERE l.day BETWEEN p_first AND p_last AND l.in_force AND l.difference = 'awaited'
         GROUP BY l.provider, l.account, l.currency) AS f
     WHERE f.account = coalesce(p_account, f.account)
     ORDER BY f.day, f.fact = 'closing';
    RETURN QUERY
    SELECT u.kind, z.provider, u.account, min(u.day), u.currency, count(*), sum(u.amount)::bigint
      FROM ROWS FROM (unnest(p_providers), unnest(p_zones)) AS z (provider, zone),
           payments.statement_unlisted(p_provider => z.provider, p_account => p_account, p_zone => z.zone, p_first => p_first, p_last => p_last) AS u
     WHERE u.expected
     GROUP BY u.kind, z.provider, u.account, u.currency
     ORDER BY u.kind, u.currency;
END;
$$;


--
-- Name: FUNCTION statement_status(p_first date, p_last date, p_providers text[], p_zones text[], p_account text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_status(p_first date, p_last date, p_providers text[], p_zones text[], p_account text) IS 'For operators: coverage, balances and awaited movements of a period. p_zones are the time zones of p_providers.';


--
-- Name: statement_store(bigint, text, text, date[], uuid[], uuid[], text[], timestamp with time zone[], text[], text[], text[], text[], text[], text[], boolean[], smallint[], boolean[], boolean[], boolean[], text[], bigint[], bigint[], text[], bigint[], bigint[], bigint[], bigint[], bigint[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_store(p_import_id bigint, p_provider text, p_account text, p_day date[], p_line_id uuid[], p_line_key uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_refund_trade_no text[], p_order_id text[], p_mark text[], p_ours boolean[], p_detail smallint[], p_mirrored boolean[], p_repeated boolean[], p_overcharged boolean[], p_currency text[], p_amount bigint[], p_coupon bigint[], p_fee_in text[], p_settled bigint[], p_fee bigint[], p_tax bigint[], p_withheld bigint[], p_balance bigint[]) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_custom_plan'
    AS $$
DECLARE
    v_paid  record;
    v_rest  text[];
    v_known text[];
BEGIN
    -- Movements are read into arrays, because Citus cannot join them to a local table.
    SELECT array_agg(m.number) AS number, array_agg(m.trade_no) AS trade_no, array_agg(m.amount::bigint) AS amount,
           array_agg(m.currency) AS currency, array_agg(m.movement_id) AS movement_id, array_agg(m.merchant) AS merchant,
           array_agg(m.order_id) AS order_id
      INTO v_paid
      FROM payments.movements AS m
     WHERE m.number = ANY (p_number) AND m.provider = p_provider AND m.account = p_account AND m.kind = 'charge'
       AND m.number IS NOT NULL AND m.status = 'succeeded';
    v_rest := ARRAY(
        SELECT unnest(array_remove(ARRAY[l.number, l.trade_no, l.order_id], ''))
          FROM ROWS FROM (unnest(p_number), unnest(p_trade_no), unnest(p_order_id)) AS l (number, trade_no, order_id)
         WHERE l.number NOT IN (SELECT unnest(v_paid.number)));
    v_known := ARRAY(SELECT o.order_id FROM payments.orders AS o WHERE o.order_id = ANY (v_rest));
    v_known := v_known || ARRAY(SELECT m.trade_no FROM payments.movements AS m WHERE m.trade_no COLLATE "C" = ANY (v_rest));
    v_known := v_known || ARRAY(
        SELECT m.number FROM payments.movements AS m WHERE m.number = ANY (v_rest) AND m.number IS NOT NULL AND m.kind = 'charge');

    INSERT INTO payments.statement_lines (
        import_id, provider, account, in_force, merchant, movement_id, known, difference,
        day, line_id, line_key, kind, at, number, trade_no, refund_no, refund_trade_no, order_id, mark, ours, detail, mirrored,
        repeated, overcharged, currency, amount, coupon, fee_in, settled, fee, tax, withheld, balance)
    SELECT p_import_id, p_provider, p_account,
           -- statement_elect decides between several versions.
           (SELECT true FROM payments.statement_lines AS v WHERE v.line_key = l.line_key LIMIT 1) IS NULL,
           CASE WHEN x.equal THEN c.merchant END, CASE WHEN x.equal THEN c.movement_id END, CASE WHEN x.equal THEN l.amount END,
           CASE WHEN x.equal OR l.mirrored OR l.kind IN ('fee', 'payout', 'other') THEN NULL
                WHEN c.number IS NOT NULL OR l.ours OR l.repeated OR l.mark <> ''
                  OR l.number = ANY (v_known) OR l.trade_no = ANY (v_known) OR l.order_id = ANY (v_known) THEN 'unsettled' END,
           l.day, l.line_id, l.line_key, l.kind, l.at, l.number, l.trade_no, l.refund_no, l.refund_trade_no, CASE WHEN x.equal THEN c.order_id ELSE l.order_id END,
           l.mark,
           l.ours, l.detail, l.mirrored, l.repeated, l.overcharged, l.currency, l.amount, l.coupon, l.fee_in, l.settled,
           l.fee, l.tax, l.withheld, l.balance
      FROM ROWS FROM (
               unnest(p_day), unnest(p_line_id), unnest(p_line_key), unnest(p_kind), unnest(p_at), unnest(p_number),
               unnest(p_trade_no), unnest(p_refund_no), unnest(p_refund_trade_no), unnest(p_order_id), unnest(p_mark),
               unnest(p_ours), unnest(p_detail), unnest(p_mirrored), unnest(p_repeated), unnest(p_overcharged),
               unnest(p_currency), unnest(p_amount), unnest(p_coupon), unnest(p_fee_in), unnest(p_settled),
               unnest(p_fee), unnest(p_tax), unnest(p_withheld), unnest(p_balance))
        AS l (day, line_id, line_key, kind, at, number, trade_no, refund_no, refund_trade_no, order_id, mark, ours, detail, mirrored,
              repeated, overcharged, currency, amount, coupon, fee_in, settled, fee, tax, withheld, balance)
      LEFT JOIN ROWS FROM (unnest(v_paid.number), unnest(v_paid.trade_no), unnest(v_paid.amount), unnest(v_paid.currency),
                           unnest(v_paid.movement_id), unnest(v_paid.merchant), unnest(v_paid.order_id))
        AS c (number, trade_no, amount, currency, movement_id, merchant, order_id) ON c.number = l.number
     CROSS JOIN LATERAL (
           SELECT l.kind = 'payment' AND NOT (l.mirrored OR l.repeated OR l.overcharged) AND coalesce(l.mark, '') IN ('', c.movement_id)
                  AND (c.trade_no, c.amount, c.currency) = (l.trade_no, l.amount, l.currency)) AS x (equal);
END;
$$;


--
-- Name: FUNCTION statement_store(p_import_id bigint, p_provider text, p_account text, p_day date[], p_line_id uuid[], p_line_key uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_refund_trade_no text[], p_order_id text[], p_mark text[], p_ours boolean[], p_detail smallint[], p_mirrored boolean[], p_repeated boolean[], p_overcharged boolean[], p_currency text[], p_amount bigint[], p_coupon bigint[], p_fee_in text[], p_settled bigint[], p_fee bigint[], p_tax bigint[], p_withheld bigint[], p_balance bigint[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_store(p_import_id bigint, p_provider text, p_account text, p_day date[], p_line_id uuid[], p_line_key uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_refund_trade_no text[], p_order_id text[], p_mark text[], p_ours boolean[], p_detail smallint[], p_mirrored boolean[], p_repeated boolean[], p_overcharged boolean[], p_currency text[], p_amount bigint[], p_coupon bigint[], p_fee_in text[], p_settled bigint[], p_fee bigint[], p_tax bigint[], p_withheld bigint[], p_balance bigint[]) IS 'Stores lines of an import. Each array is one column of payments.statement_lines.';


--
-- Name: statement_sum(text, text, date[]); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_sum(p_provider text, p_account text, p_days date[]) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
    DELETE FROM payments.statement_sums AS s WHERE s.provider = p_provider AND s.account = p_account AND s.day = ANY (p_days);
    WITH grouped AS (
        SELECT l.day, l.currency, l.fee_in COLLATE "C", l.kind, l.known IS NOT NULL OR l.kind IN ('fee', 'payout', 'other') AS ours,
               count(*) FILTER (WHERE starts_with(l.difference, 'missing_') IS NOT TRUE) AS entries,
               sum(l.amount) AS amount, sum(coalesce(l.known, 0)) AS known, sum(l.coupon) AS coupon,
               sum(coalesce(l.settled, CASE WHEN l.fee_in = l.currency THEN l.amount ELSE 0 END)) AS settled,
               sum(l.fee) AS fee, sum(l.tax) AS tax, sum(l.withheld) AS withheld
          FROM payments.statement_lines AS l
         WHERE l.day = ANY (p_days) AND l.provider = p_provider AND l.account = p_account AND l.in_force AND NOT l.mirrored
         GROUP BY 1, 2, 3, 4, 5
    )
    INSERT INTO payments.statement_sums (provider, account, day, currency, kind, ours, entries, amount, known, coupon, settled, fee, tax, withheld)
    SELECT p_provider, p_account, g.day, x.currency, g.kind, g.ours, sum(x.entries), sum(x.amount), sum(x.known), sum(x.coupon),
           sum(x.settled), sum(x.fee), sum(x.tax), sum(x.withheld)
      FROM grouped AS g,
           LATERAL (VALUES (g.currency, g.entries, g.amount, g.known, g.coupon, 0, 0, 0, 0),
                           (g.fee_in, 0, 0, 0, 0, g.settled, g.fee, g.tax, g.withheld))
                AS x (currency, entries, amount, known, coupon, settled, fee, tax, withheld)
     GROUP BY g.day, x.currency, g.kind, g.ours;

    DELETE FROM payments.statement_balances AS b WHERE b.provider = p_provider AND b.account = p_account AND b.day = ANY (p_days);
    INSERT INTO payments.statement_balances (provider, account, day, currency, opening, closing)
    SELECT p_provider, p_account, l.day, l.fee_in, (array_agg(l.balance - l.settled ORDER BY l.at, l.line_id))[1],
           (array_agg(l.balance ORDER BY l.at DESC, l.line_id DESC))[1]
      FROM payments.statement_lines AS l
     WHERE l.day = ANY (p_days) AND l.provider = p_provider AND l.account = p_account AND l.in_force AND l.balance IS NOT NULL
     GROUP BY l.day, l.fee_in;
END;
$$;


--
-- Name: FUNCTION statement_sum(p_provider text, p_account text, p_days date[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_sum(p_provider text, p_account text, p_days date[]) IS 'Internal: recomputes the sums and balances of an account for p_days.';


--
-- Name: statement_suspect_loss(text, text, timestamp with time zone); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_suspect_loss(p_provider text, p_account text, p_now timestamp with time zone) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    c_clock_skew CONSTANT interval := interval '1 minute';
    v_loss       record;
BEGIN
    FOR v_loss IN
        SELECT r.since - c_clock_skew AS begins, coalesce(r.ended_at, p_now) + c_clock_skew AS ends
          FROM payments.list_recoveries() AS r
         WHERE r.detected_at > p_now - interval '35 days'
    LOOP
        UPDATE payments.statement_lines AS l
           SET difference = 'unsettled', queried_at = p_now
         WHERE l.day BETWEEN v_loss.begins::date - 1 AND v_loss.ends::date + 1 AND l.provider = p_provider AND l.account = p_account
           AND l.at BETWEEN v_loss.begins AND v_loss.ends AND l.in_force AND NOT l.mirrored AND l.kind IN ('payment', 'refund')
           AND l.known IS NULL AND l.mark IS NULL AND l.queried_at IS NULL
           AND (l.ours OR l.number = '' OR (SELECT i.prefix = '' FROM payments.statement_imports AS i WHERE i.import_id = l.import_id));
    END LOOP;
END;
$$;


--
-- Name: FUNCTION statement_suspect_loss(p_provider text, p_account text, p_now timestamp with time zone); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_suspect_loss(p_provider text, p_account text, p_now timestamp with time zone) IS 'Internal: marks the lines that may belong to lost orders for a look-up.';


--
-- Name: statement_undo(bigint, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_undo(p_import_id bigint, p_actor text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    v_import   payments.statement_imports;
    v_restored payments.statement_imports;
    v_days     date[];
BEGIN
    UPDATE payments.statement_imports AS i
       SET status = 'undone', undone_by = p_actor, undone_at = clock_timestamp()
     WHERE i.import_id = p_import_id AND i.status = 'active'
    RETURNING * INTO v_import;
    IF NOT FOUND THEN
        RETURN 'not_active';
    END IF;
    FOR v_restored IN
        UPDATE payments.statement_imports AS i SET status = 'active', replaced_by = NULL
         WHERE i.account = v_import.account AND i.replaced_by = p_import_id
        RETURNING *
    LOOP
        v_days := v_days || payments.statement_elect(p_import => v_restored);
    END LOOP;
    v_days := v_days || payments.statement_elect(p_import => v_import);
    PERFORM payments.statement_reconcile(p_provider => v_import.provider, p_account => v_import.account, p_days => v_days);
    RETURN 'undone';
END;
$$;


--
-- Name: FUNCTION statement_undo(p_import_id bigint, p_actor text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_undo(p_import_id bigint, p_actor text) IS 'For operators: undoes an import and restores what it replaced, under the import lock. Returns undone or not_active.';


--
-- Name: statement_unlisted(text, text, text, date, date); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.statement_unlisted(p_provider text, p_account text, p_zone text, p_first date, p_last date) RETURNS TABLE(day date, first_day date, at timestamp with time zone, account text, merchant text, order_id text, movement_id text, kind text, number text, trade_no text, refund_no text, currency text, amount bigint, expected boolean)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    -- Buyers have at most 15 days to pay.
    c_longest CONSTANT interval := make_interval(days => 16);
    v_begins  timestamptz := p_first::timestamp AT TIME ZONE p_zone;
    v_ends    timestamptz := (p_last + 1)::timestamp AT TIME ZONE p_zone;
BEGIN
    RETURN QUERY
    WITH moved AS MATERIALIZED (
        SELECT m.created_at, m.updated_at, m.account, m.merchant, m.order_id, m.movement_id, m.kind, m.number, m.trade_no, m.currency,
               CASE WHEN m.kind = 'charge' THEN m.amount::bigint ELSE -m.amount END AS amount,
               CASE WHEN m.kind = 'refund' THEN m.of_id ELSE m.movement_id END AS payment_id
          FROM payments.movements AS m
         WHERE m.created_at >= v_begins - c_longest AND m.created_at < v_ends AND m.updated_at >= v_begins AND m.updated_at < v_ends
           AND m.provider = p_provider AND m.account = coalesce(p_account, m.account) AND m.status = 'succeeded'
    )
    SELECT (m.updated_at AT TIME ZONE p_zone)::date, (m.created_at AT TIME ZONE p_zone)::date, m.updated_at, m.account, m.merchant,
           m.order_id, m.movement_id, CASE WHEN m.kind = 'charge' THEN 'payment' ELSE m.kind::text END,
           CASE WHEN m.kind = 'charge' THEN coalesce(m.number, m.order_id) ELSE '' END, coalesce(m.trade_no, ''),
           CASE WHEN m.kind = 'refund' THEN coalesce(m.number, '') ELSE '' END, m.currency, m.amount,
           -- A payment that was voided before settlement is in no statement, and neither is its refund.
           m.kind <> 'dispute' AND sum(m.amount) OVER (PARTITION BY m.merchant, m.payment_id) <> 0
      FROM moved AS m
     WHERE (SELECT true FROM payments.statement_lines AS l
             WHERE l.movement_id = m.movement_id AND l.account = m.account AND l.in_force LIMIT 1) IS NULL;
END;
$$;


--
-- Name: FUNCTION statement_unlisted(p_provider text, p_account text, p_zone text, p_first date, p_last date); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.statement_unlisted(p_provider text, p_account text, p_zone text, p_first date, p_last date) IS 'Internal: movements of a period that no statement has. expected: one should. A null p_account means all accounts.';


--
-- Name: take(text, text, text, interval, interval, interval, interval); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.take(p_scope text, p_order_id text, p_movement_id text, p_lease interval DEFAULT '00:01:00'::interval, p_ttl interval DEFAULT '24:00:00'::interval, p_quiet interval DEFAULT '00:01:00'::interval, p_checkout interval DEFAULT NULL::interval) RETURNS payments.task
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN NULL;
END;
$$;


--
-- Name: FUNCTION take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval) IS 'Of schema version 7, for its servers during an upgrade.';


--
-- Name: take_stock(text, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.take_stock(p_merchant text, p_order_id text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_sku      text;
    v_quantity bigint;
    v_owner    text;
BEGIN
    IF NOT payments.reserve_stock(p_merchant => p_merchant, p_order_id => p_order_id) THEN
        RETURN false;
    END IF;
    FOR v_sku, v_quantity, v_owner IN
        SELECT i.sku, i.quantity, CASE WHEN o.listed THEN o.merchant ELSE '' END
          FROM payments.order_items AS i
          JOIN payments.orders AS o ON o.merchant = i.merchant AND o.order_id = i.order_id
         WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.stock = 'reserved'
         ORDER BY i.sku
    LOOP
        UPDATE payments.inventory AS n
           SET on_hand = n.on_hand - v_quantity, reserved = n.reserved - v_quantity, updated_at = v_now
         WHERE n.merchant = v_owner AND n.sku = v_sku;
        UPDATE payments.order_items AS i SET stock = 'taken' WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.sku = v_sku;
    END LOOP;
    RETURN true;
END;
$$;


--
-- Name: FUNCTION take_stock(p_merchant text, p_order_id text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.take_stock(p_merchant text, p_order_id text) IS 'Internal: sells the items of an order, once; false when stock that was given back is gone. The caller has locked the order.';


--
-- Name: track_recovery(interval, text[], integer, text); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.track_recovery(p_length interval, p_lists text[], p_batch integer DEFAULT 2000, p_node text DEFAULT ''::text) RETURNS payments.recovery
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET lock_timeout TO '2s'
    AS $_$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_window payments.recovery := payments.get_recovery();
    v_last   text COLLATE "C";
    v_queue  text := payments.build_node_source(p_table => 'payments.order_lookups', p_node => p_node);
    v_orders text;
    v_row    payments.order_lookups;
    v_busy   boolean;
BEGIN
    IF v_window.detected_at IS NULL THEN
        UPDATE payments.installation AS i SET heartbeat_at = v_now WHERE i.only_row;
        FOR v_row IN EXECUTE format('SELECT l.order_id, l.merchant FROM %s AS l WHERE l.due_at IS NULL ORDER BY l.order_id LIMIT $1', v_queue) USING p_batch LOOP
            DELETE FROM payments.order_lookups AS l WHERE l.merchant = v_row.merchant AND l.order_id = v_row.order_id AND l.due_at IS NULL;
        END LOOP;
        RETURN NULL;
    END IF;

    SELECT * INTO STRICT v_window FROM payments.recoveries AS r WHERE r.detected_at = v_window.detected_at FOR NO KEY UPDATE;
    v_window.ends_after := greatest(v_window.ends_after, v_window.detected_at + p_length);
    EXECUTE format('SELECT EXISTS (SELECT 1 FROM %s AS l WHERE l.due_at IS NOT NULL)', v_queue) INTO v_busy;
    IF v_window.swept_to IS NOT NULL THEN
        v_orders := payments.build_node_source(p_table => 'payments.orders', p_node => p_node);
        EXECUTE format('SELECT max(b.order_id) FROM (SELECT o.order_id FROM %s AS o WHERE o.order_id > $1 ORDER BY o.order_id LIMIT $2) AS b', v_orders)
           INTO v_last USING v_window.swept_to, p_batch;
        -- Orders that were unpaid when the loss began, also those that have expired or been paid since.
        FOR v_row IN EXECUTE format($query$
            SELECT o.order_id, o.merchant FROM %s AS o
             WHERE o.order_id > $1 AND o.order_id <= $2 AND (o.status IN ('pending', 'processing') OR o.updated_at >= $3)
        $query$, v_orders) USING v_window.swept_to, v_last, v_window.since LOOP
            INSERT INTO payments.order_lookups AS l (order_id, merchant, detected_at, due_at) VALUES (v_row.order_id, v_row.merchant, v_window.detected_at, v_now)
            ON CONFLICT (order_id, merchant) DO UPDATE SET detected_at = excluded.detected_at, unchecked = NULL, tries = 0, due_at = excluded.due_at
             WHERE l.detected_at <> excluded.detected_at;
        END LOOP;
    ELSIF v_now >= v_window.ends_after AND v_window.listed @> p_lists AND NOT v_busy THEN
        PERFORM payments.end_recovery();
        RETURN NULL;
    END IF;
    UPDATE payments.recoveries AS r SET swept_to = v_last, ends_after = v_window.ends_after WHERE r.detected_at = v_window.detected_at
    RETURNING r.* INTO v_window;
    RETURN v_window;
END;
$_$;


--
-- Name: FUNCTION track_recovery(p_length interval, p_lists text[], p_batch integer, p_node text); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.track_recovery(p_length interval, p_lists text[], p_batch integer, p_node text) IS 'Returns the open recovery window, or null. Call it again while swept_to is set. p_length: the least length of a window. p_lists: the
lists that must be applied before it ends. p_node is from list_nodes.';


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
                 WHERE m.due_at IS NOT NULL AND m.rechecks = 0 AND m.provider <> ALL (p_providers)
                 GROUP BY m.provider) AS n);
END;
$$;


--
-- Name: FUNCTION unasked(p_providers text[]); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.unasked(p_providers text[]) IS 'How many charges and refunds have no result yet at each provider that is not one of p_providers.';


--
-- Name: weigh_evidence(payments.movements, payments.evidence); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.weigh_evidence(p_attempt payments.movements, p_evidence payments.evidence) RETURNS payments.evidence
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    c_max_sends CONSTANT int := 36; -- of an automatic refund: about a day
    v_outcome   text;
    v_evidence  payments.evidence := p_evidence;
    v_case_key  text := coalesce(p_evidence.refund_trade_no, p_evidence.trade_no, p_attempt.movement_id);
    v_detail    jsonb;
BEGIN
    v_outcome := (payments.match_attempt(p_evidence => p_evidence, p_attempt => p_attempt)).outcome;
    IF v_outcome <> 'matched' THEN
        -- The report is about other money, so none of its facts are this attempt's.
        v_evidence := NULL;
        v_evidence.source := p_evidence.source;
        v_evidence.result := 'unknown';
        v_evidence.code := v_outcome;
        v_detail := payments.describe_evidence(p_evidence => p_evidence)
                    || jsonb_build_object('provider', p_attempt.provider, 'number', coalesce(p_attempt.number, p_attempt.order_id));
        IF v_outcome = 'foreign' THEN
            v_evidence.result := 'declined';
            v_evidence.code := 'number_in_use';
            v_evidence.message := 'another system on this provider account uses the reference ' || (v_detail ->> 'number');
            IF p_attempt.unmarked THEN
                PERFORM payments.open_case(p_merchant => p_attempt.merchant, p_kind => 'unverified_payment', p_order_id => p_attempt.order_id,
                                           p_charge_id => p_attempt.movement_id, p_event_key => p_attempt.movement_id, p_detail => v_detail);
            END IF;
        ELSIF v_outcome IN ('amount_mismatch', 'earlier_payment') AND p_evidence.result IN ('succeeded', 'returned') THEN
            -- The advice of amount_mismatch is about a payment.
            v_outcome := CASE WHEN p_attempt.kind = 'refund' THEN 'refunded_twice' ELSE v_outcome END;
            PERFORM payments.open_case(
                p_merchant => p_attempt.merchant, p_kind => v_outcome, p_order_id => p_attempt.order_id,
                p_charge_id => coalesce(p_attempt.of_id, p_attempt.movement_id), p_event_key => v_case_key, p_detail => v_detail);
            -- The reference is used up. The attempt ends once a person has dealt with that money.
            IF EXISTS (SELECT 1 FROM payments.cases AS c
                        WHERE c.merchant = p_attempt.merchant AND c.order_id = p_attempt.order_id AND c.kind = v_outcome
                          AND c.event_key = v_case_key AND c.resolved_at IS NOT NULL)
            THEN
                v_evidence.result := 'declined';
                v_evidence.spent := true;
            END IF;
        END IF;
        v_evidence.conclusive := v_evidence.result = 'declined';
        RETURN v_evidence;
    END IF;

    IF p_evidence.result IN ('declined', 'not_applied') AND p_evidence.conclusive IS NOT TRUE
        AND p_attempt.sent_at + p_evidence.in_flight_window > clock_timestamp()
    THEN
        v_evidence.result := 'unknown';
    ELSIF p_evidence.result = 'not_applied' AND p_attempt.idempotency_key = '' AND p_attempt.status = 'processing' THEN
        -- No client retries an automatic refund: it is sent again, and in the end becomes a case.
        v_evidence.result := CASE WHEN p_evidence.spent OR p_attempt.spent OR p_attempt.inquiries >= c_max_sends THEN 'declined' ELSE 'unknown' END;
        v_evidence.conclusive := true;
    ELSIF p_evidence.result = 'returned' AND p_attempt.kind = 'charge' AND p_attempt.status = 'succeeded' THEN
        -- The payment's webhook overtook the cancel that reversed it, and the order is confirmed.
        v_evidence.result := 'succeeded';
        v_evidence.refunded_total := p_attempt.amount;
    END IF;
    RETURN v_evidence;
END;
$$;


--
-- Name: FUNCTION weigh_evidence(p_attempt payments.movements, p_evidence payments.evidence); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.weigh_evidence(p_attempt payments.movements, p_evidence payments.evidence) IS 'Internal: returns the evidence as the transition table may use it, and opens a case for a payment that fails the matcher''s checks.';


--
-- Name: wrap_guard_result(guard.result); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.wrap_guard_result(p_result guard.result) RETURNS payments.movement_result
    LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    RETURN ROW((p_result).*, NULL, NULL, NULL, NULL, NULL, NULL)::payments.movement_result;
END;
$$;


--
-- Name: FUNCTION wrap_guard_result(p_result guard.result); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.wrap_guard_result(p_result guard.result) IS 'Internal: a result of the guard as a result without an attempt.';


--
-- Name: write_journal(payments.movements, text, jsonb); Type: FUNCTION; Schema: payments; Owner: -
--

CREATE FUNCTION payments.write_journal(p_attempt payments.movements, p_event text, p_detail jsonb DEFAULT '{}'::jsonb) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_detail jsonb := p_detail;
BEGIN
    IF p_attempt.kind = 'refund' THEN
        v_detail := v_detail || jsonb_build_object('refund_id', coalesce(p_attempt.retry_of, p_attempt.movement_id), 'amount', p_attempt.amount,
                                                   'attempt', nullif(p_attempt.attempt, 1));
    END IF;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (p_attempt.merchant, p_attempt.order_id, coalesce(p_attempt.of_id, p_attempt.movement_id), p_event, jsonb_strip_nulls(v_detail), v_now);
END;
$$;


--
-- Name: FUNCTION write_journal(p_attempt payments.movements, p_event text, p_detail jsonb); Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON FUNCTION payments.write_journal(p_attempt payments.movements, p_event text, p_detail jsonb) IS 'Internal: journals p_event, with the ID and amount of a refund.';


--
-- Name: continuity; Type: TABLE; Schema: guard; Owner: -
--

CREATE UNLOGGED TABLE guard.continuity (
    only_row boolean NOT NULL,
    stamp xid NOT NULL,
    loss_detected_at timestamp with time zone,
    CONSTRAINT continuity_only_row_check CHECK (only_row)
);


--
-- Name: TABLE continuity; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON TABLE guard.continuity IS 'One row. If it is missing or its stamp is not its xmin, commits may have been lost.';


--
-- Name: COLUMN continuity.only_row; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.continuity.only_row IS 'Always true.';


--
-- Name: COLUMN continuity.stamp; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.continuity.stamp IS 'The row''s own xmin.';


--
-- Name: COLUMN continuity.loss_detected_at; Type: COMMENT; Schema: guard; Owner: -
--

COMMENT ON COLUMN guard.continuity.loss_detected_at IS 'When the latest possible loss was detected; null if there is none to recover from.';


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
-- Name: installation; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.installation (
    installation_id text NOT NULL,
    only_row boolean DEFAULT true NOT NULL,
    heartbeat_at timestamp with time zone,
    automatic_recovery boolean DEFAULT true NOT NULL,
    CONSTRAINT installation_only_row_check CHECK (only_row)
);


--
-- Name: TABLE installation; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.installation IS 'One row about this installation.';


--
-- Name: COLUMN installation.installation_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.installation.installation_id IS 'Random. Charge IDs and provider references are derived from it.';


--
-- Name: COLUMN installation.only_row; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.installation.only_row IS 'Keeps the table at one row.';


--
-- Name: COLUMN installation.heartbeat_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.installation.heartbeat_at IS 'Written by running servers outside a recovery window. After a loss, it says when the loss began.';


--
-- Name: COLUMN installation.automatic_recovery; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.installation.automatic_recovery IS 'False: a crash or failover opens no recovery window, because a synchronous standby loses nothing.';


--
-- Name: inventory; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.inventory (
    sku text NOT NULL COLLATE pg_catalog."C",
    on_hand bigint NOT NULL,
    reserved bigint DEFAULT 0 NOT NULL,
    updated_at timestamp with time zone NOT NULL,
    merchant text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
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
-- Name: COLUMN inventory.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.inventory.merchant IS 'The listed merchant that owns the stock; empty for the stock that unlisted merchants share.';


--
-- Name: journal; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.journal (
    entry_id bigint NOT NULL,
    order_id text NOT NULL COLLATE pg_catalog."C",
    charge_id text,
    event text NOT NULL,
    detail jsonb DEFAULT '{}'::jsonb NOT NULL,
    at timestamp with time zone NOT NULL,
    merchant text NOT NULL COLLATE pg_catalog."C"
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
-- Name: COLUMN journal.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.journal.merchant IS 'As in payments.cases.';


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
    merchant text NOT NULL COLLATE pg_catalog."C",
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
-- Name: COLUMN order_items.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_items.merchant IS 'The order''s merchant.';


--
-- Name: order_lookups; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.order_lookups (
    order_id text NOT NULL COLLATE pg_catalog."C",
    merchant text NOT NULL COLLATE pg_catalog."C",
    detected_at timestamp with time zone NOT NULL,
    unchecked text[],
    tries integer DEFAULT 0 NOT NULL,
    due_at timestamp with time zone
);


--
-- Name: TABLE order_lookups; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.order_lookups IS 'Orders that are, or have been, looked up at the providers in a recovery window.';


--
-- Name: COLUMN order_lookups.order_id; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_lookups.order_id IS 'The order, which need not exist.';


--
-- Name: COLUMN order_lookups.merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_lookups.merchant IS 'Its merchant.';


--
-- Name: COLUMN order_lookups.detected_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_lookups.detected_at IS 'The window that the result holds for.';


--
-- Name: COLUMN order_lookups.unchecked; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_lookups.unchecked IS 'The providers that have not responded; null: none has been asked.';


--
-- Name: COLUMN order_lookups.tries; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_lookups.tries IS 'How often the sweep has tried.';


--
-- Name: COLUMN order_lookups.due_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.order_lookups.due_at IS 'When the sweep tries next; null: all providers have responded.';


--
-- Name: recoveries; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.recoveries (
    detected_at timestamp with time zone NOT NULL,
    since timestamp with time zone NOT NULL,
    ends_after timestamp with time zone,
    swept_to text DEFAULT ''::text COLLATE pg_catalog."C",
    listed text[] DEFAULT '{}'::text[] NOT NULL,
    ended_at timestamp with time zone
);


--
-- Name: TABLE recoveries; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.recoveries IS 'Recovery windows: while one is open, providers are asked about an order before money moves.';


--
-- Name: COLUMN recoveries.detected_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recoveries.detected_at IS 'When the loss was detected or declared, as in guard.continuity.';


--
-- Name: COLUMN recoveries.since; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recoveries.since IS 'Commits after this time may be lost.';


--
-- Name: COLUMN recoveries.ends_after; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recoveries.ends_after IS 'The earliest time at which it ends by itself; null until a server has seen it.';


--
-- Name: COLUMN recoveries.swept_to; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recoveries.swept_to IS 'The last order ID that the sweep has read; null: it has read all.';


--
-- Name: COLUMN recoveries.listed; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recoveries.listed IS 'PROVIDER/ACCOUNT for each account whose list of events has been applied.';


--
-- Name: COLUMN recoveries.ended_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.recoveries.ended_at IS 'When it ended, or a later window took over.';


--
-- Name: reference_lookups; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.reference_lookups (
    account text NOT NULL COLLATE pg_catalog."C",
    provider text NOT NULL COLLATE pg_catalog."C",
    number text NOT NULL COLLATE pg_catalog."C",
    trade_no text NOT NULL COLLATE pg_catalog."C",
    refund_number text NOT NULL COLLATE pg_catalog."C",
    refund_amount bigint,
    tries integer DEFAULT 0 NOT NULL,
    due_at timestamp with time zone
);


--
-- Name: TABLE reference_lookups; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.reference_lookups IS 'Payments and refunds that only a statement names. The provider is asked about each once.';


--
-- Name: COLUMN reference_lookups.account; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.reference_lookups.account IS 'The provider account, as in payments.movements.';


--
-- Name: COLUMN reference_lookups.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.reference_lookups.provider IS 'The provider.';


--
-- Name: COLUMN reference_lookups.number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.reference_lookups.number IS 'The merchant reference of the payment; may be empty.';


--
-- Name: COLUMN reference_lookups.trade_no; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.reference_lookups.trade_no IS 'The provider''s ID of the payment; may be empty.';


--
-- Name: COLUMN reference_lookups.refund_number; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.reference_lookups.refund_number IS 'The reference of the refund; empty for a payment.';


--
-- Name: COLUMN reference_lookups.refund_amount; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.reference_lookups.refund_amount IS 'The refund''s amount, in minor units.';


--
-- Name: COLUMN reference_lookups.tries; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.reference_lookups.tries IS 'How often the provider was asked.';


--
-- Name: COLUMN reference_lookups.due_at; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.reference_lookups.due_at IS 'When it is asked next; null: it has responded, or the tries are used up.';


--
-- Name: refunds; Type: VIEW; Schema: payments; Owner: -
--

CREATE VIEW payments.refunds AS
 SELECT m.movement_id AS refund_id,
    m.order_id,
    m.of_id AS charge_id,
    (m.merchant COLLATE "default") AS merchant,
    m.idempotency_key,
    m.fence,
    (m.amount)::bigint AS amount,
    m.currency,
    (m.status)::text AS status,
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
-- Name: statement_balances; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.statement_balances (
    day date NOT NULL,
    provider text NOT NULL COLLATE pg_catalog."C",
    account text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    currency text NOT NULL COLLATE pg_catalog."C",
    opening bigint NOT NULL,
    closing bigint NOT NULL
);


--
-- Name: TABLE statement_balances; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON TABLE payments.statement_balances IS 'The balances of each day, where the provider reports them.';


--
-- Name: COLUMN statement_balances.day; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_balances.day IS 'The provider''s day.';


--
-- Name: COLUMN statement_balances.provider; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_balances.provider IS 'Whose statement it is.';


--
-- Name: COLUMN statement_balances.account; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_balances.account IS 'The provider account, as in payments.movements.';


--
-- Name: COLUMN statement_balances.currency; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_balances.currency IS 'ISO 4217 code.';


--
-- Name: COLUMN statement_balances.opening; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_balances.opening IS 'Before the first line, in minor units.';


--
-- Name: COLUMN statement_balances.closing; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statement_balances.closing IS 'After the last line, in minor units.';


--
-- Name: statement_imports_import_id_seq; Type: SEQUENCE; Schema: payments; Owner: -
--

ALTER TABLE payments.statement_imports ALTER COLUMN import_id ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME payments.statement_imports_import_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: statements; Type: TABLE; Schema: payments; Owner: -
--

CREATE TABLE payments.statements (
    provider text NOT NULL COLLATE pg_catalog."C",
    day date NOT NULL,
    funds boolean NOT NULL,
    imported_at timestamp with time zone NOT NULL,
    account text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C"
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
-- Name: COLUMN statements.account; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON COLUMN payments.statements.account IS 'The provider account, as in payments.movements.';


--
-- Name: payonce_schema_version; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.payonce_schema_version (
    version integer NOT NULL
);


--
-- Data for Name: continuity; Type: TABLE DATA; Schema: guard; Owner: -
--

INSERT INTO guard.continuity VALUES (true, '1028', NULL);


--
-- Data for Name: idempotency_keys; Type: TABLE DATA; Schema: guard; Owner: -
--

INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-new', 'POST /v1/orders', '\x2b06ecba8573978f56c47e770562e3c0f500e871a5b2af087b2aedb01aa13284', 1798229962025923, 201, '{"Location": "/v1/orders/new", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a226e6577222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a22746561222c227175616e74697479223a317d5d2c226d65746164617461223a7b2263617274223a2237227d7d', '2026-12-25 20:19:22.025923+00', '2026-12-25 20:20:22.025923+00', '2026-12-25 20:19:22.08432+00', '2026-12-25 20:19:22.025923+00', '2036-11-02 20:19:22.08432+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-sold-out', 'POST /v1/orders', '\xe84c248d47bec42f123c7d3abb40b85f0be8168cd650b74930cb8ce774f0ec2e', 1798229962111486, 201, '{"Location": "/v1/orders/sold-out", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a22736f6c642d6f7574222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a2272617265222c227175616e74697479223a317d5d2c226d65746164617461223a7b2263617274223a2237227d7d', '2026-12-25 20:19:22.111486+00', '2026-12-25 20:20:22.111486+00', '2026-12-25 20:19:22.112588+00', '2026-12-25 20:19:22.111486+00', '2036-11-02 20:19:22.112588+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-sold-out', 'POST /v1/charges', '\x36f6b463cc92d93c33a24c40bfb436853cfbcfd715ba1f2e22307651c1b9f883', 1798229962185789, 201, '{"Location": "/v1/charges/ch_01a2aedbadb68d62fe14cf4503ba71ad", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462616462363864363266653134636634353033626137316164222c226f726465725f6964223a22736f6c642d6f7574222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a22736f6c642d6f7574222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f39393538376464663837653035386430227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a32322e3532303839303932345a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32322e3334313335325a227d', '2026-12-25 20:19:22.185789+00', '2026-12-25 20:20:22.185789+00', '2026-12-25 20:19:22.532611+00', '2026-12-25 20:19:22.185789+00', '2036-11-02 20:19:22.532611+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-stocked', 'POST /v1/orders', '\x6e422a2dee4398202fbf503b5881f6bcd0610fed25dafa3c4d8207a4631f20c1', 1798229964160230, 201, '{"Location": "/v1/orders/stocked", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a2273746f636b6564222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a2272617265222c227175616e74697479223a317d5d2c226d65746164617461223a7b2263617274223a2237227d7d', '2026-12-25 20:19:24.16023+00', '2026-12-25 20:20:24.16023+00', '2026-12-25 20:19:24.160985+00', '2026-12-25 20:19:24.16023+00', '2036-11-02 20:19:24.160985+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-stocked', 'POST /v1/charges', '\x1373bb5c28fcf3e99bc265cce14a3a7cc3b6ea807f8e07a0939c16f591026c57', 1798229964174083, 201, '{"Location": "/v1/charges/ch_01a2aedbb58d821baffca368e77a7c59", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462623538643832316261666663613336386537376137633539222c226f726465725f6964223a2273746f636b6564222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a2273746f636b6564222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f31633933306536306163383233643365227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a32342e3231313838363635325a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32342e3137353230375a227d', '2026-12-25 20:19:24.174083+00', '2026-12-25 20:20:24.174083+00', '2026-12-25 20:19:24.215897+00', '2026-12-25 20:19:24.174083+00', '2036-11-02 20:19:24.215897+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520192400000000000003', 'POST /webhooks/wechat', '\xb866bb6255021af9817f1726175a7356946ad0c20445b61d694ec08bceb5e312', 1798229964226636, 200, '{"merchant": "shop", "order_id": "stocked"}', '\x', '2026-12-25 20:19:24.226636+00', '2026-12-25 20:20:24.226636+00', '2026-12-25 20:19:24.332605+00', '2026-12-25 20:19:24.226636+00', '2036-11-02 20:19:24.332605+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paid-wechat', 'POST /v1/charges', '\xe473381f48c26e41115db7356a1467ea10fc4493aeb9e827cff0ed962e908c0d', 1798229964424428, 201, '{"Location": "/v1/charges/ch_01a2aedbb68489153ee80985c4f7cee5", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462623638343839313533656538303938356334663763656535222c226f726465725f6964223a22706169642d776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a22706169642d776563686174222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f64623135303137626433326430396634227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a32342e3434313933333531375a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32342e3432343432385a227d', '2026-12-25 20:19:24.424428+00', '2026-12-25 20:20:24.424428+00', '2026-12-25 20:19:24.446788+00', '2026-12-25 20:19:24.424428+00', '2036-11-02 20:19:24.446788+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-paidwechat1', 'POST /v1/refunds', '\x905745df0075e51721bfdab1bb44408e97da61bf285aa2ca3f51c0d810db04f2', 1798229981843976, NULL, NULL, NULL, '2026-12-25 20:19:41.843976+00', '2026-12-25 20:19:41.963426+00', NULL, '2026-12-25 20:19:41.843976+00', '2036-11-02 20:19:41.843976+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-closed', 'POST /v1/charges', '\xc8a853d911f5cb01a3e12b9a179c9b9406e2f71757cbc150aaafc2d0e7e12302', 1798229963773662, 201, '{"Location": "/v1/charges/ch_01a2aedbb3f288f30a7cd903f92138a1", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462623366323838663330613763643930336639323133386131222c226f726465725f6964223a22636c6f736564222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a22636c6f736564222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f63356330363038306334323864346139227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a32332e3739303933363139345a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32332e3737333636325a227d', '2026-12-25 20:19:23.773662+00', '2026-12-25 20:20:23.773662+00', '2026-12-25 20:19:23.792911+00', '2026-12-25 20:19:23.773662+00', '2036-11-02 20:19:23.792911+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_b605a69948d15d4fa7b4e1ef', 'POST /webhooks/stripe', '\xb8d7b3ccf9ffde9eefa5eb7780806e54f91ae55b4a897098a426e99c8c1c2448', 1798229966993605, 200, '{"merchant": "shop", "order_id": "warned"}', '\x', '2026-12-25 20:19:26.993605+00', '2026-12-25 20:20:26.993605+00', '2026-12-25 20:19:27.156728+00', '2026-12-25 20:19:26.993605+00', '2036-11-02 20:19:27.156728+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsdisputed', 'POST /v1/charges', '\x4d9389191b363f0a87a45ed0cc7ecf618a76862dc805c00378e35015febc08fe', 1798229967296917, 201, '{"Location": "/v1/charges/ch_01a2aedbc1bf8ef8ef8aa23c5096fa65", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462633162663865663865663861613233633530393666613635222c226f726465725f6964223a22646966666572736469737075746564222c2270726f7669646572223a2232633270222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c226e756d626572223a22646966666572736469737075746564222c226e6578745f616374696f6e223a7b227061796d656e745f746f6b656e223a224e445135597a56685a6a63324e7a41314f446c68596a646b4d3255345a6a4d335a5445304f54426b4e5751794d7a6b345a5446694e4745355a6d566c4d4459355a6a6b334d3245355954517959324534597a59795a673d3d222c227061796d656e745f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f38393437336261613034333332343336227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432303a34393a32372e3239383836353430365a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32372e3239363931375a227d', '2026-12-25 20:19:27.296917+00', '2026-12-25 20:20:27.296917+00', '2026-12-25 20:19:27.299531+00', '2026-12-25 20:19:27.296917+00', '2036-11-02 20:19:27.299531+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:2c2p:differsdisputed:2026122520192700000000000018', 'POST /webhooks/2c2p', '\x8515f20f2746265b3e58a173521f8f56c3e396167fc3a8a8317326c22561b66d', 1798229967305056, 200, '{"merchant": "shop", "order_id": "differsdisputed"}', '\x', '2026-12-25 20:19:27.305056+00', '2026-12-25 20:20:27.305056+00', '2026-12-25 20:19:27.330143+00', '2026-12-25 20:19:27.305056+00', '2036-11-02 20:19:27.330143+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_579651462fa4a2a8f0755a20', 'POST /webhooks/stripe', '\xe0b50b3f1543e753574e0c6f53ee28a7ac4b081c743575b5e31fe7047d56f466', 1798229967418138, 200, '{"merchant": "shop", "order_id": "differsrefunded"}', '\x', '2026-12-25 20:19:27.418138+00', '2026-12-25 20:20:27.418138+00', '2026-12-25 20:19:27.421386+00', '2026-12-25 20:19:27.418138+00', '2036-11-02 20:19:27.421386+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsrefunded', 'POST /v1/charges', '\xed3fc3680482e32e217a744cda4776e5ae3ee4091d1562e86a482de3728f8191', 1798229967404851, 201, '{"Location": "/v1/charges/ch_01a2aedbc22b8486141d887de63e6235", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462633232623834383631343164383837646536336536323335222c226f726465725f6964223a2264696666657273726566756e646564222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f383662633763316535333165663135643761393830623466222c226e756d626572223a2263685f3031613261656462633232623834383631343164383837646536336536323335222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32372e3430343835315a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32372e3430343835315a227d', '2026-12-25 20:19:27.404851+00', '2026-12-25 20:20:27.404851+00', '2026-12-25 20:19:27.453652+00', '2026-12-25 20:19:27.404851+00', '2036-11-02 20:19:27.453652+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsmissing', 'POST /v1/charges', '\x97061b323c8e5871514a34028f6876f8c963511409e1e06d8b9376204021d67c', 1798229967522314, 201, '{"Location": "/v1/charges/ch_01a2aedbc2a184170a472092d3a509e9", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462633261313834313730613437323039326433613530396539222c226f726465725f6964223a22646966666572736d697373696e67222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a22646966666572736d697373696e67222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f62386230613136386130333164626365227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a32372e3533303033343933315a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32372e3532323331345a227d', '2026-12-25 20:19:27.522314+00', '2026-12-25 20:20:27.522314+00', '2026-12-25 20:19:27.532101+00', '2026-12-25 20:19:27.522314+00', '2036-11-02 20:19:27.532101+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-repaid', 'POST /v1/charges', '\x669d9af90f87b4724aac6946f3e30feb04faa5b16fbc795a392b1204ee5568e1', 1798229965225648, 201, '{"Location": "/v1/charges/ch_01a2aedbb9a38c51aa47998a98effd9d", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462623961333863353161613437393938613938656666643964222c226f726465725f6964223a22726570616964222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f306262646535666238343561646330326331376636333236222c226e756d626572223a2263685f3031613261656462623961333863353161613437393938613938656666643964222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32352e3232353634385a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32352e3232353634385a227d', '2026-12-25 20:19:25.225648+00', '2026-12-25 20:20:25.225648+00', '2026-12-25 20:19:25.374023+00', '2026-12-25 20:19:25.225648+00', '2036-11-02 20:19:25.374023+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_3bc6de03217fae7d8db862a4', 'POST /webhooks/stripe', '\xaf0755b05832c744aa396513916097851893b66b30330dd24337bee01118f30c', 1798229965275800, 200, '{"merchant": "shop", "order_id": "repaid"}', '\x', '2026-12-25 20:19:25.2758+00', '2026-12-25 20:20:25.2758+00', '2026-12-25 20:19:25.457328+00', '2026-12-25 20:19:25.2758+00', '2036-11-02 20:19:25.457328+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-returned', 'POST /v1/charges', '\x48615db36faeaed7ca92783e05e5ad1c294c258fe18caef546a60e3582a98f78', 1798229965627861, 201, '{"Location": "/v1/charges/ch_01a2aedbbb3b826744242ab920b0b248", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462626233623832363734343234326162393230623062323438222c226f726465725f6964223a2272657475726e6564222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f343063313262653135333261346630623837363565323033222c226e756d626572223a2263685f3031613261656462626233623832363734343234326162393230623062323438222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32352e3632373836315a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32352e3632373836315a227d', '2026-12-25 20:19:25.627861+00', '2026-12-25 20:20:25.627861+00', '2026-12-25 20:19:25.658+00', '2026-12-25 20:19:25.627861+00', '2036-11-02 20:19:25.658+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_c8987308e3561e6d0420f089', 'POST /webhooks/stripe', '\x4a665c62189b65d2d90077b6f82b87d51cd55f3fd495b1a95d3acd1e94267e8f', 1798229965666081, 200, '{"merchant": "shop", "order_id": "returned"}', '\x', '2026-12-25 20:19:25.666081+00', '2026-12-25 20:20:25.666081+00', '2026-12-25 20:19:25.682682+00', '2026-12-25 20:19:25.666081+00', '2036-11-02 20:19:25.682682+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-returned-1', 'POST /v1/refunds', '\x69574c6f91885a8fce54109140c5dadbc5a6e151f60ae38fe426b8e9d92da6cd', 1798229965691383, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a2272657475726e65642d31222c226f726465725f6964223a2272657475726e6564222c226368617267655f6964223a2263685f3031613261656462626233623832363734343234326162393230623062323438222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2272655f633331316261316261373239383630303837626237366562222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32352e3735393138315a227d', '2026-12-25 20:19:25.691383+00', '2026-12-25 20:20:25.691383+00', '2026-12-25 20:19:25.81891+00', '2026-12-25 20:19:25.691383+00', '2036-11-02 20:19:25.81891+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_9ee5d7a43cc18399d4a9836a', 'POST /webhooks/stripe', '\x2f1192382c2b28cc0e56b2e6f259287b9de2fdc3b07a570c61e96b1ffd949301', 1798229966045870, 200, '{"merchant": "shop", "order_id": "declined"}', '\x', '2026-12-25 20:19:26.04587+00', '2026-12-25 20:20:26.04587+00', '2026-12-25 20:19:26.047921+00', '2026-12-25 20:19:26.04587+00', '2036-11-02 20:19:26.047921+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-declined', 'POST /v1/charges', '\x59c9bc32cc3d29cfc6c811ab89bbc0869ef72b376cd27d07be3fc35842d30736', 1798229966017826, 402, '{"Location": "/v1/charges/ch_01a2aedbbcbb8719cae2142fb905600b", "Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d64236368617267655f6465636c696e6564222c227469746c65223a225468652070726f76696465722072656675736564207468652063686172676520666f7220676f6f64222c22737461747573223a3430322c22636f6465223a226368617267655f6465636c696e6564222c2264657461696c223a2254686520627579657220646964206e6f74207061793b2070726f76696465725f636f64652073617973207768792e20466f7220616e6f7468657220617474656d70742c2073756368206173207769746820616e6f7468657220636172642c207573652061206e6577206b65792e222c227265747279223a226e65775f6b6579222c226f726465725f6964223a226465636c696e6564222c226368617267655f6964223a2263685f3031613261656462626362623837313963616532313432666239303536303062222c2270726f76696465725f636f6465223a22696e73756666696369656e745f66756e6473222c2270726f76696465725f6d657373616765223a22596f7572206361726420776173206465636c696e65642e227d', '2026-12-25 20:19:26.017826+00', '2026-12-25 20:20:26.017826+00', '2026-12-25 20:19:26.070326+00', '2026-12-25 20:19:26.017826+00', '2036-11-02 20:19:26.070326+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520192400000000000004', 'POST /webhooks/wechat', '\x80f8dd783eca9180432c0edec291cc6978737be6c4e63ddded63cadf798010b8', 1798229964457975, 200, '{"merchant": "shop", "order_id": "paid-wechat"}', '\x', '2026-12-25 20:19:24.457975+00', '2026-12-25 20:20:24.457975+00', '2026-12-25 20:19:24.468709+00', '2026-12-25 20:19:24.457975+00', '2036-11-02 20:19:24.468709+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520192400000000000005', 'POST /webhooks/wechat', '\xb1a5227de92b68b29a3d306994ebc1030007e79ccc6e7a82c7a591f7545b3a75', 1798229964573883, 200, '{"merchant": "shop", "order_id": "parted"}', '\x', '2026-12-25 20:19:24.573883+00', '2026-12-25 20:20:24.573883+00', '2026-12-25 20:19:24.577093+00', '2026-12-25 20:19:24.573883+00', '2036-11-02 20:19:24.577093+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-parted', 'POST /v1/charges', '\x82227395923c22dc0e74ebbf9ec805e82a7dc1653a851d5f4de718bda710eecd', 1798229964550994, 201, '{"Location": "/v1/charges/ch_01a2aedbb706884a27788b113be4a052", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462623730363838346132373738386231313362653461303532222c226f726465725f6964223a22706172746564222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313932343030303030303030303030303035222c226e756d626572223a22706172746564222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32342e3535303939345a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32342e3535303939345a227d', '2026-12-25 20:19:24.550994+00', '2026-12-25 20:20:24.550994+00', '2026-12-25 20:19:24.651177+00', '2026-12-25 20:19:24.550994+00', '2036-11-02 20:19:24.71902+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520192400000000000005:refund:2026122520192400000000000006', 'POST /webhooks/wechat', '\x1bc69b58bb2c9a81cd67623cd0756937af6e1c01578b8a55df274244970b6a43', 1798229964828279, 200, '{"merchant": "shop", "order_id": "parted"}', '\x', '2026-12-25 20:19:24.828279+00', '2026-12-25 20:20:24.828279+00', '2026-12-25 20:19:25.017289+00', '2026-12-25 20:19:24.828279+00', '2036-11-02 20:19:25.017289+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-parted-1', 'POST /v1/refunds', '\x42da908d3b8c1960c66472e404c97e103b48233fe4214e5650cbd202c29164b5', 1798229964667653, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a227061727465642d31222c226f726465725f6964223a22706172746564222c226368617267655f6964223a2263685f3031613261656462623730363838346132373738386231313362653461303532222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a3330302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313932343030303030303030303030303036222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32342e3732343735395a227d', '2026-12-25 20:19:24.667653+00', '2026-12-25 20:20:24.667653+00', '2026-12-25 20:19:25.189006+00', '2026-12-25 20:19:24.667653+00', '2036-11-02 20:19:25.459107+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-repaid-1', 'POST /v1/refunds', '\xa3197ffa2f16483b32a7bd2f5744edb1f86e329a3e333e4b54d759b7ee2b3bfc', 1798229965535319, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a227265706169642d31222c226f726465725f6964223a22726570616964222c226368617267655f6964223a2263685f3031613261656462623961333863353161613437393938613938656666643964222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2272655f643939623535353565356532653533666534356438363136222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32352e3533373235375a227d', '2026-12-25 20:19:25.535319+00', '2026-12-25 20:20:25.535319+00', '2026-12-25 20:19:25.597358+00', '2026-12-25 20:19:25.535319+00', '2036-11-02 20:19:25.597358+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_3d2ae1659d359da4bc130c16', 'POST /webhooks/stripe', '\x3040475a57b02f9d37f70e63946c8e2fea7d4fe85c5ba50f9c51873b2acc336d', 1798229965630686, 200, '{"merchant": "shop", "order_id": "repaid"}', '\x', '2026-12-25 20:19:25.630686+00', '2026-12-25 20:20:25.630686+00', '2026-12-25 20:19:25.678613+00', '2026-12-25 20:19:25.630686+00', '2036-11-02 20:19:25.678613+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_0ae38e45aa36221421e9483d', 'POST /webhooks/stripe', '\xbfee8405aabbb1ab521a1e4e66ff2c6a380f9e280cc0b7ba93772ded90b9f1a4', 1798229965930009, 200, '{"merchant": "shop", "order_id": "returned"}', '\x', '2026-12-25 20:19:25.930009+00', '2026-12-25 20:20:25.930009+00', '2026-12-25 20:19:26.014788+00', '2026-12-25 20:19:25.930009+00', '2036-11-02 20:19:26.014788+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_e83b11183efd808f823cb824', 'POST /webhooks/stripe', '\x46d69688835f830a0115cc51d9cc54be0e828da98c8903819de4cfde8b8af080', 1798229966812536, 200, '{"merchant": "shop", "order_id": "dispute_lost"}', '\x', '2026-12-25 20:19:26.812536+00', '2026-12-25 20:20:26.812536+00', '2026-12-25 20:19:26.860879+00', '2026-12-25 20:19:26.812536+00', '2036-11-02 20:19:26.860879+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-unsent', 'POST /v1/orders', '\x1abbdc0211dee2b1f03cf62ae132ad1c8efbf24a6f517aef5fff838aa3ad30fa', 1798229966145582, 201, '{"Location": "/v1/orders/unsent", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a22756e73656e74222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a22746561222c227175616e74697479223a317d5d2c226d65746164617461223a7b2263617274223a2237227d7d', '2026-12-25 20:19:26.145582+00', '2026-12-25 20:20:26.145582+00', '2026-12-25 20:19:26.147782+00', '2026-12-25 20:19:26.145582+00', '2036-11-02 20:19:26.147782+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-refused-1', 'POST /v1/refunds', '\x8a26b068b49120094fc03501854f38725a2384554bcc9f1956bcbd817cb5ff03', 1798229966180888, 402, '{"Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d6423726566756e645f6465636c696e6564222c227469746c65223a225468652070726f766964657220726566757365642074686520726566756e6420666f7220676f6f64222c22737461747573223a3430322c22636f6465223a22726566756e645f6465636c696e6564222c2264657461696c223a2270726f76696465725f636f64652073617973207768792e20546865206d6f6e6579207374617973207769746820796f752e20546f2074727920616761696e2c207573652061206e6577206b65792e222c227265747279223a226e65775f6b6579222c226f726465725f6964223a22706169642d776563686174222c226368617267655f6964223a2263685f3031613261656462623638343839313533656538303938356334663763656535222c22726566756e645f6964223a22726566757365642d31222c2270726f76696465725f636f6465223a224e4f545f454e4f554748222c2270726f76696465725f6d657373616765223a22e59fbae69cace8b4a6e688b7e4bd99e9a29de4b88de8b6b3efbc8ce8afb7e58585e580bce5908ee9878de696b0e58f91e8b5b7227d', '2026-12-25 20:19:26.180888+00', '2026-12-25 20:20:26.180888+00', '2026-12-25 20:19:26.222112+00', '2026-12-25 20:19:26.180888+00', '2036-11-02 20:19:26.222112+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_db49a1f51368ac3c0570802a', 'POST /webhooks/stripe', '\x6395c1be920d0ce827a470ef5b0744d5a1d93105240f430c450c73ce37d4e4d3', 1798229966303519, 200, '{"merchant": "shop", "order_id": "dispute_open"}', '\x', '2026-12-25 20:19:26.303519+00', '2026-12-25 20:20:26.303519+00', '2026-12-25 20:19:26.317169+00', '2026-12-25 20:19:26.303519+00', '2036-11-02 20:19:26.317169+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dispute_open', 'POST /v1/charges', '\xd50bbbea5cb791f17bbcf0dd8725573754d0aa1404a052c11387d1a55959b3e2', 1798229966272397, 201, '{"Location": "/v1/charges/ch_01a2aedbbdb8881ef32218097814567f", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462626462383838316566333232313830393738313435363766222c226f726465725f6964223a22646973707574655f6f70656e222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f316235613363316565623038356261383038313433326364222c226e756d626572223a2263685f3031613261656462626462383838316566333232313830393738313435363766222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32362e3237323339375a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32362e3237323339375a227d', '2026-12-25 20:19:26.272397+00', '2026-12-25 20:20:26.272397+00', '2026-12-25 20:19:26.328691+00', '2026-12-25 20:19:26.272397+00', '2036-11-02 20:19:26.328691+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_43c7991237c1a6f93fd67311', 'POST /webhooks/stripe', '\x3eebd35f44eb34404c9049f5f8bf5c73ee699bda9f24e7e07de67bb7e79113d9', 1798229966371303, 200, '{"merchant": "shop", "order_id": "dispute_open"}', '\x', '2026-12-25 20:19:26.371303+00', '2026-12-25 20:20:26.371303+00', '2026-12-25 20:19:26.427937+00', '2026-12-25 20:19:26.371303+00', '2036-11-02 20:19:26.427937+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_0fa2af95df79b8955f8fb777', 'POST /webhooks/stripe', '\x203b3d92725e4e0ea1854336893a6d56ef65ca70528484406598825de714e632', 1798229966447062, 200, '{"merchant": "shop", "order_id": "dispute_open"}', '\x', '2026-12-25 20:19:26.447062+00', '2026-12-25 20:20:26.447062+00', '2026-12-25 20:19:26.449183+00', '2026-12-25 20:19:26.447062+00', '2036-11-02 20:19:26.449183+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_5941a3cca4225dfe4ef38113', 'POST /webhooks/stripe', '\x3be393487562408c4cac8d1f17f9b2ae7408c446d3d466132106bfe933193b8f', 1798229966498060, 200, '{"merchant": "shop", "order_id": "dispute_won"}', '\x', '2026-12-25 20:19:26.49806+00', '2026-12-25 20:20:26.49806+00', '2026-12-25 20:19:26.500244+00', '2026-12-25 20:19:26.49806+00', '2036-11-02 20:19:26.500244+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dispute_won', 'POST /v1/charges', '\xa085956e7334c01de046ff102380cec4dcb366d90442df21284301ca4c0cfcc5', 1798229966479808, 201, '{"Location": "/v1/charges/ch_01a2aedbbe82873256f2d12604400664", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462626538323837333235366632643132363034343030363634222c226f726465725f6964223a22646973707574655f776f6e222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f316137343564363639633864623566383965383133396664222c226e756d626572223a2263685f3031613261656462626538323837333235366632643132363034343030363634222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32362e3437393830385a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32362e3437393830385a227d', '2026-12-25 20:19:26.479808+00', '2026-12-25 20:20:26.479808+00', '2026-12-25 20:19:26.520893+00', '2026-12-25 20:19:26.479808+00', '2036-11-02 20:19:26.520893+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_e48109e8d18c1fd40a3f0d73', 'POST /webhooks/stripe', '\xdf293b5b9b880f3fa23674423bc36c6532990b19b358952cc3996279e918cac8', 1798229966549856, 200, '{"merchant": "shop", "order_id": "dispute_won"}', '\x', '2026-12-25 20:19:26.549856+00', '2026-12-25 20:20:26.549856+00', '2026-12-25 20:19:26.587331+00', '2026-12-25 20:19:26.549856+00', '2036-11-02 20:19:26.587331+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_2951b0ad36d2ea398c79bd52', 'POST /webhooks/stripe', '\x1b82a76290d7365a3716d7ec30805b77a1e324c3b7eaf7d8729465706f9eb11e', 1798229966612594, 200, '{"merchant": "shop", "order_id": "dispute_won"}', '\x', '2026-12-25 20:19:26.612594+00', '2026-12-25 20:20:26.612594+00', '2026-12-25 20:19:26.61429+00', '2026-12-25 20:19:26.612594+00', '2036-11-02 20:19:26.61429+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dispute_lost', 'POST /v1/charges', '\x8771ad3e4eb27d6a2dceeeee10c0173863cd82ddea061f0ecc60cd322f36f2e2', 1798229966645733, 201, '{"Location": "/v1/charges/ch_01a2aedbbf3180fffe5624cb02b74874", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462626633313830666666653536323463623032623734383734222c226f726465725f6964223a22646973707574655f6c6f7374222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f633536653864373365383637363236306430336262346133222c226e756d626572223a2263685f3031613261656462626633313830666666653536323463623032623734383734222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32362e3634353733335a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32362e3634353733335a227d', '2026-12-25 20:19:26.645733+00', '2026-12-25 20:20:26.645733+00', '2026-12-25 20:19:26.679486+00', '2026-12-25 20:19:26.645733+00', '2036-11-02 20:19:26.679486+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_ad3cf57f3ce578675785dde5', 'POST /webhooks/stripe', '\x0726c552ff1514487314e855e086ec511a9445605ea42868ba958e6a75c8b065', 1798229966657866, 200, '{"merchant": "shop", "order_id": "dispute_lost"}', '\x', '2026-12-25 20:19:26.657866+00', '2026-12-25 20:20:26.657866+00', '2026-12-25 20:19:26.678265+00', '2026-12-25 20:19:26.657866+00', '2036-11-02 20:19:26.678265+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_60bab760f3e881b792744933', 'POST /webhooks/stripe', '\xfea6521061061640ceb53be678bc7ffde177795ff99d5d3498c00850ade6e513', 1798229966701891, 200, '{"merchant": "shop", "order_id": "dispute_lost"}', '\x', '2026-12-25 20:19:26.701891+00', '2026-12-25 20:20:26.701891+00', '2026-12-25 20:19:26.758929+00', '2026-12-25 20:19:26.701891+00', '2036-11-02 20:19:26.758929+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_05eafb9a9e2e696b2bbf3484', 'POST /webhooks/stripe', '\x0da9d0b33c141324a58407c6506792696afcaa8aba733491bcda9e9e04bcff26', 1798229966761914, 200, '{"merchant": "shop", "order_id": "dispute_lost"}', '\x', '2026-12-25 20:19:26.761914+00', '2026-12-25 20:20:26.761914+00', '2026-12-25 20:19:26.763572+00', '2026-12-25 20:19:26.761914+00', '2036-11-02 20:19:26.763572+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_c9390217b92809c1d4725ddd', 'POST /webhooks/stripe', '\x7a1fdf817c9ca13444e2fabe1278d0eaca93a34de441cdb0837c97d96f120db5', 1798229966806822, 200, '{"merchant": "shop", "order_id": "dispute_won"}', '\x', '2026-12-25 20:19:26.806822+00', '2026-12-25 20:20:26.806822+00', '2026-12-25 20:19:26.841018+00', '2026-12-25 20:19:26.806822+00', '2036-11-02 20:19:26.841018+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_9bec426064c68ecb12b8dd29', 'POST /webhooks/stripe', '\x9cc07295a5d65c6b51e39a8f95b0ea466ffd50b3f81c520f51a4196550879c16', 1798229966849824, 200, '{"merchant": "shop", "order_id": "dispute_won"}', '\x', '2026-12-25 20:19:26.849824+00', '2026-12-25 20:20:26.849824+00', '2026-12-25 20:19:26.850963+00', '2026-12-25 20:19:26.849824+00', '2036-11-02 20:19:26.850963+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520192700000000000016', 'POST /webhooks/wechat', '\xe31a8c8c44621d3ec67987b0494f8305e8c7d3b025ba39a628da42e985e8455e', 1798229967075892, 200, '{"merchant": "shop", "order_id": "differsfee"}', '\x', '2026-12-25 20:19:27.075892+00', '2026-12-25 20:20:27.075892+00', '2026-12-25 20:19:27.096951+00', '2026-12-25 20:19:27.075892+00', '2036-11-02 20:19:27.096951+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsfee', 'POST /v1/charges', '\x9db3822e9daad7a372f7c2492392e9847357701e0a5ad371215cf45d498e9964', 1798229967063265, 201, '{"Location": "/v1/charges/ch_01a2aedbc0d68c7deb420d94ad82e54e", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462633064363863376465623432306439346164383265353465222c226f726465725f6964223a2264696666657273666565222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313932373030303030303030303030303136222c226e756d626572223a2264696666657273666565222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32372e3036333236355a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32372e3036333236355a227d', '2026-12-25 20:19:27.063265+00', '2026-12-25 20:20:27.063265+00', '2026-12-25 20:19:27.127527+00', '2026-12-25 20:19:27.063265+00', '2036-11-02 20:19:27.183472+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:differsrefundmissing', 'POST /webhooks/alipay', '\xabac1cd7cee0619bc778681ab24453e3da6fd439de5323f7570b4c19ffb0eab2', 1798229967185889, 200, '{"merchant": "shop", "order_id": "differsrefundmissing"}', '\x', '2026-12-25 20:19:27.185889+00', '2026-12-25 20:20:27.185889+00', '2026-12-25 20:19:27.188545+00', '2026-12-25 20:19:27.185889+00', '2036-11-02 20:19:27.188545+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsrefundmissing', 'POST /v1/charges', '\xec9e25886996f56fa98fb863afb24ff5b366d1ac64af59e6b40923c30e04e25b', 1798229967138569, 201, '{"Location": "/v1/charges/ch_01a2aedbc11e8660c5185b0992a62b5a", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462633131653836363063353138356230393932613632623561222c226f726465725f6964223a2264696666657273726566756e646d697373696e67222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313932373030303030303030303030303137222c226e756d626572223a2264696666657273726566756e646d697373696e67222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32372e3133383536395a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32372e3133383536395a227d', '2026-12-25 20:19:27.138569+00', '2026-12-25 20:20:27.138569+00', '2026-12-25 20:19:27.217222+00', '2026-12-25 20:19:27.138569+00', '2036-11-02 20:19:27.280582+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_c0091e3b91c4876346e6d653', 'POST /webhooks/stripe', '\x1ca9e74d1370efcdbade71b497c9959b0fcd4f19cfcddabe9e85f08af3b4e0d4', 1798229966915796, 200, '{"merchant": "shop", "order_id": "warned"}', '\x', '2026-12-25 20:19:26.915796+00', '2026-12-25 20:20:26.915796+00', '2026-12-25 20:19:26.950394+00', '2026-12-25 20:19:26.915796+00', '2036-11-02 20:19:26.950394+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-warned', 'POST /v1/charges', '\xa447f5882d82d680b42bb6ab11a907f9af5df247b525d8225fc6b3be3ce958bd', 1798229966898578, 201, '{"Location": "/v1/charges/ch_01a2aedbc0328d4da07094ac0d948303", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462633033323864346461303730393461633064393438333033222c226f726465725f6964223a227761726e6564222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f343365333463373566663664646433313165633230303630222c226e756d626572223a2263685f3031613261656462633033323864346461303730393461633064393438333033222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32362e3839383537385a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32362e3839383537385a227d', '2026-12-25 20:19:26.898578+00', '2026-12-25 20:20:26.898578+00', '2026-12-25 20:19:26.957606+00', '2026-12-25 20:19:26.898578+00', '2036-11-02 20:19:26.957606+00');
INSERT INTO guard.idempotency_keys VALUES ('teahouse', 'k', 'POST /v1/charges', '\xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855', 1798229966996517, 201, '{}', '\x', '2026-12-25 20:19:26.996517+00', '2026-12-25 20:20:26.996517+00', '2026-12-25 20:19:27.021345+00', '2026-12-25 20:19:26.996517+00', '2036-11-02 20:19:27.021345+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:0', 'POST /webhooks/wechat', '\x28e7b7b933312b4583ed64131cacb7b940d2271367dc7ae13343d224ade37d62', 1798229975185069, 200, '{"merchant": "shop", "order_id": "paid-wechat"}', '\x', '2026-12-25 20:19:35.185069+00', '2026-12-25 20:20:35.185069+00', '2026-12-25 20:19:35.604065+00', '2026-12-25 20:19:35.185069+00', '2027-01-24 20:19:35.604065+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:1', 'POST /webhooks/wechat', '\x6217fff23d2eb9fe03cd3a864a2aaa20597c70d22bf6d84c3b14dc538d341b43', 1798229975653140, 200, '{"merchant": "shop", "order_id": "waiting"}', '\x', '2026-12-25 20:19:35.65314+00', '2026-12-25 20:20:35.65314+00', '2026-12-25 20:19:35.704344+00', '2026-12-25 20:19:35.65314+00', '2027-01-24 20:19:35.704344+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2', 'POST /webhooks/wechat', '\x6482636063c2d295b9c0fefae4e023dce6a48a60eebf05072df9779ecfaa31dd', 1798229975712938, 200, '{"merchant": "shop", "order_id": "waiting"}', '\x', '2026-12-25 20:19:35.712938+00', '2026-12-25 20:20:35.712938+00', '2026-12-25 20:19:35.75359+00', '2026-12-25 20:19:35.712938+00', '2027-01-24 20:19:35.75359+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:3', 'POST /webhooks/wechat', '\x28877833fc75e04aa2cf3dc6e6db1ef9610200a18ba04a5b3373bc4fbcdc7d58', 1798229975761109, 200, '{"order_id": "nowhere"}', '\x', '2026-12-25 20:19:35.761109+00', '2026-12-25 20:20:35.761109+00', '2026-12-25 20:19:35.898635+00', '2026-12-25 20:19:35.761109+00', '2027-01-24 20:19:35.898635+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:4', 'POST /webhooks/alipay', '\x5e7bbfa8fdf27fbd657456aae13c76bf1d57c53f86f63040e5721aed2c33ccec', 1798229975918461, 200, '{"order_id": "new"}', '\x', '2026-12-25 20:19:35.918461+00', '2026-12-25 20:20:35.918461+00', '2026-12-25 20:19:35.973964+00', '2026-12-25 20:19:35.918461+00', '2027-01-24 20:19:35.973964+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:5', 'POST /webhooks/wechat', '\xbb5b538364e23dccba3b173961be2ad1fa4e592afd91ec53901c7a964afe5e26', 1798229975986015, 200, '{"merchant": "shop", "order_id": "sold-out"}', '\x', '2026-12-25 20:19:35.986015+00', '2026-12-25 20:20:35.986015+00', '2026-12-25 20:19:36.036652+00', '2026-12-25 20:19:35.986015+00', '2027-01-24 20:19:36.036652+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:6', 'POST /webhooks/wechat', '\x6815e1b0408f84991c08c35b2d7bb7d1af26311364f25f808a8c0341fd4b2c31', 1798229976081256, 200, '{"merchant": "shop", "order_id": "stocked"}', '\x', '2026-12-25 20:19:36.081256+00', '2026-12-25 20:20:36.081256+00', '2026-12-25 20:19:36.220341+00', '2026-12-25 20:19:36.081256+00', '2027-01-24 20:19:36.220341+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:7', 'POST /webhooks/stripe', '\x4447ebd36f4dca68e1e2dcf2e7578a110e197fdbe0905a18d30664d8fbf2bffa', 1798229976244306, 200, '{"merchant": "shop", "order_id": "returned"}', '\x', '2026-12-25 20:19:36.244306+00', '2026-12-25 20:20:36.244306+00', '2026-12-25 20:19:36.397857+00', '2026-12-25 20:19:36.244306+00', '2027-01-24 20:19:36.397857+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-unclearwechat', 'POST /v1/charges', '\xe4881dfb8e7cbf1af791203e30c38a7844d7b207b31ff62945cb0c05068de87f', 1798229981975751, NULL, NULL, NULL, '2026-12-25 20:19:41.975751+00', '2026-12-25 20:19:42.019505+00', NULL, '2026-12-25 20:19:41.975751+00', '2036-11-02 20:19:41.975751+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-unclear2c2p', 'POST /v1/charges', '\xf0edda44c2a88381d52a76fb1697cabc365e562b37834b929ccf0ae3dbe8f476', 1798229982302513, NULL, NULL, NULL, '2026-12-25 20:19:42.302513+00', '2026-12-25 20:19:42.360975+00', NULL, '2026-12-25 20:19:42.302513+00', '2036-11-02 20:19:42.302513+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-differsrefundmissing1', 'POST /v1/refunds', '\x7e32405db35ee97eec60ba132b58295acae893343ea12e92c333a99bab600c01', 1798229967230949, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a2264696666657273726566756e646d697373696e6731222c226f726465725f6964223a2264696666657273726566756e646d697373696e67222c226368617267655f6964223a2263685f3031613261656462633131653836363063353138356230393932613632623561222c2270726f7669646572223a22616c69706179222c22737461747573223a22737563636565646564222c22616d6f756e74223a3330302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313932373030303030303030303030303137222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32372e3234343832325a227d', '2026-12-25 20:19:27.230949+00', '2026-12-25 20:20:27.230949+00', '2026-12-25 20:19:27.286689+00', '2026-12-25 20:19:27.230949+00', '2036-11-02 20:19:27.286689+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:differsrefundmissing:refund:differsrefundmissing1', 'POST /webhooks/alipay', '\x631b007167417f2dcd50b8e21016b46b7457fc9a94c4bdcabe7056f3eb5490bc', 1798229967295971, 200, '{"merchant": "shop", "order_id": "differsrefundmissing"}', '\x', '2026-12-25 20:19:27.295971+00', '2026-12-25 20:20:27.295971+00', '2026-12-25 20:19:27.311068+00', '2026-12-25 20:19:27.295971+00', '2036-11-02 20:19:27.311068+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-running2c2p', 'POST /v1/charges', '\x8814ba51d2efbc1e57561610a99e51cda0f509c368ff1bdbb2fd198085d30e4c', 1798229978665349, NULL, NULL, NULL, '2026-12-25 20:19:38.665349+00', '2026-12-25 20:20:38.665349+00', NULL, '2026-12-25 20:19:38.665349+00', '2036-11-02 20:19:38.665349+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-dying2c2p1', 'POST /v1/refunds', '\xecf9d7c805fd07715aefe7aec9bb8a800094b087f555e8dcfd2031d47b431361', 1798229978680116, NULL, NULL, NULL, '2026-12-25 20:19:38.680116+00', '2026-12-25 20:20:38.680116+00', NULL, '2026-12-25 20:19:38.680116+00', '2036-11-02 20:19:38.680116+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-dyingalipay1', 'POST /v1/refunds', '\x383112bc1bf75fb6f6e16d5ea31c110119bc1e9a28b55887b492ec3096ac8da0', 1798229978699801, NULL, NULL, NULL, '2026-12-25 20:19:38.699801+00', '2026-12-25 20:20:38.699801+00', NULL, '2026-12-25 20:19:38.699801+00', '2036-11-02 20:19:38.699801+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-dyingstripe1', 'POST /v1/refunds', '\x8529cd775b7299ad96264b8438b28c3e9895cc846ca46ff3139d1fac0895315c', 1798229978731488, NULL, NULL, NULL, '2026-12-25 20:19:38.731488+00', '2026-12-25 20:20:38.731488+00', NULL, '2026-12-25 20:19:38.731488+00', '2036-11-02 20:19:38.731488+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-dyingwechat1', 'POST /v1/refunds', '\x6cb4fe6e79e7bcae22d14478687ef6a2ad935758b1529f2aa6cf5cc2d97a996e', 1798229978775840, NULL, NULL, NULL, '2026-12-25 20:19:38.77584+00', '2026-12-25 20:20:38.77584+00', NULL, '2026-12-25 20:19:38.77584+00', '2036-11-02 20:19:38.77584+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-running', 'POST /v1/charges', '\x072fc49c78b2fc863eb128b82c5a4fe2f9d3b0d5bc9b67ed205153749490c5a0', 1798229978777353, NULL, NULL, NULL, '2026-12-25 20:19:38.777353+00', '2026-12-25 20:20:38.777353+00', NULL, '2026-12-25 20:19:38.777353+00', '2036-11-02 20:19:38.777353+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-runningalipay', 'POST /v1/charges', '\x9cb461d72c041fe3b472cdc79f397c65afa895d0301ca19d8ac29cdb6255f262', 1798229978801149, NULL, NULL, NULL, '2026-12-25 20:19:38.801149+00', '2026-12-25 20:20:38.801149+00', NULL, '2026-12-25 20:19:38.801149+00', '2036-11-02 20:19:38.801149+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-runningwechat', 'POST /v1/charges', '\x39150d3766455d724a7398d800d8d2cbeac7fd06d1b6be72f380cd792ac20999', 1798229978806665, NULL, NULL, NULL, '2026-12-25 20:19:38.806665+00', '2026-12-25 20:20:38.806665+00', NULL, '2026-12-25 20:19:38.806665+00', '2036-11-02 20:19:38.806665+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520192700000000000021', 'POST /webhooks/wechat', '\x9bd89c31121c62863acb514dadbaf2d9cb706cc569602302b4a78292f4d69e35', 1798229967535456, 200, '{"merchant": "shop", "order_id": "differsmissing"}', '\x', '2026-12-25 20:19:27.535456+00', '2026-12-25 20:20:27.535456+00', '2026-12-25 20:19:27.549785+00', '2026-12-25 20:19:27.535456+00', '2036-11-02 20:19:27.549785+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:differsamount', 'POST /webhooks/alipay', '\x2594a4c48cb86df706b3c86dc0f41a80c84c4baef32d7f8041ef512cae4402ca', 1798229967669869, 200, '{"merchant": "shop", "order_id": "differsamount"}', '\x', '2026-12-25 20:19:27.669869+00', '2026-12-25 20:20:27.669869+00', '2026-12-25 20:19:27.672781+00', '2026-12-25 20:19:27.669869+00', '2036-11-02 20:19:27.672781+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-differsamount', 'POST /v1/charges', '\xb8d1377a564e78577485bba7a114e9fe8d9a36cdef6765a4cd091cdd786b5842', 1798229967647689, 201, '{"Location": "/v1/charges/ch_01a2aedbc31d842c7ae1256e70973fa3", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462633331643834326337616531323536653730393733666133222c226f726465725f6964223a2264696666657273616d6f756e74222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313932373030303030303030303030303232222c226e756d626572223a2264696666657273616d6f756e74222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a32372e3634373638395a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a32372e3634373638395a227d', '2026-12-25 20:19:27.647689+00', '2026-12-25 20:20:27.647689+00', '2026-12-25 20:19:27.719795+00', '2026-12-25 20:19:27.647689+00', '2036-11-02 20:19:27.76578+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'lookup:ch_01a2aedbc22b8486141d887de63e6235:79ecfe194580fe20798108cf93b92f7e', 'POST /webhooks/stripe', '\x84a25afc3929ab5154c414d9546fe10732b7c6fad1d42152f467ab3e723f04de', 1798229973605913, 200, '{"merchant": "shop", "order_id": "differsrefunded"}', '\x', '2026-12-25 20:19:33.605913+00', '2026-12-25 20:20:33.605913+00', '2026-12-25 20:19:33.958462+00', '2026-12-25 20:19:33.605913+00', '2036-11-02 20:19:33.958462+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'order-waiting', 'POST /v1/orders', '\x8487097e791527eb2bcaedb869c214ee985850edd1fe2507d266889ca0df6c48', 1798229975002202, 201, '{"Location": "/v1/orders/waiting", "Content-Type": "application/json"}', '\x7b226f726465725f6964223a2277616974696e67222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226974656d73223a5b7b22736b75223a22746561222c227175616e74697479223a317d5d2c226d65746164617461223a7b2263617274223a2237227d7d', '2026-12-25 20:19:35.002202+00', '2026-12-25 20:20:35.002202+00', '2026-12-25 20:19:35.00402+00', '2026-12-25 20:19:35.002202+00', '2036-11-02 20:19:35.00402+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waiting', 'POST /v1/charges', '\x9bb6b135c70e6e5796b1d92be642124d97d6dc305c528f59dc9290054a86e4e6', 1798229975048322, 201, '{"Location": "/v1/charges/ch_01a2aedbdfe58f8706a4869ae71f9d2e", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462646665353866383730366134383639616537316639643265222c226f726465725f6964223a2277616974696e67222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a2277616974696e67222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f65646639396534646639623065373330227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a33352e3135343730393034315a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33352e3038313137395a227d', '2026-12-25 20:19:35.048322+00', '2026-12-25 20:20:35.048322+00', '2026-12-25 20:19:35.165698+00', '2026-12-25 20:19:35.048322+00', '2036-11-02 20:19:35.165698+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:2c2p:late2c2p:2026122520193600000000000027', 'POST /webhooks/2c2p', '\xc8ef7ae18753bd2ab7007b398334a4afc3b0d4b37219f42d77f33eb357dd4e60', 1798229976645831, 200, '{"merchant": "shop", "order_id": "late2c2p"}', '\x', '2026-12-25 20:19:36.645831+00', '2026-12-25 20:20:36.645831+00', '2026-12-25 20:19:36.673346+00', '2026-12-25 20:19:36.645831+00', '2036-11-02 20:19:36.673346+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-late2c2p', 'POST /v1/charges', '\x0bb6e89d3c35fa08babf8f8d31eedb203caf3dd930fed4f87386455fb18a018e', 1798229976628832, 201, '{"Location": "/v1/charges/ch_01a2aedbe631804adcd17a23f4acb914", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462653633313830346164636431376132336634616362393134222c226f726465725f6964223a226c61746532633270222c2270726f7669646572223a2232633270222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c2274726164655f6e6f223a2232303236313232353230313933363030303030303030303030303237222c226e756d626572223a226c61746532633270222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33362e3632383833325a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33362e3632383833325a227d', '2026-12-25 20:19:36.628832+00', '2026-12-25 20:20:36.628832+00', '2026-12-25 20:19:36.720993+00', '2026-12-25 20:19:36.628832+00', '2036-11-02 20:19:36.793872+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-late2c2p1', 'POST /v1/refunds', '\xff75352b78353c6ac2098f7b53af9dcfbab090ccb5f7adeb2e050f1ff51d2a73', 1798229976745714, 402, '{"Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d6423726566756e645f6465636c696e6564222c227469746c65223a225468652070726f766964657220726566757365642074686520726566756e6420666f7220676f6f64222c22737461747573223a3430322c22636f6465223a22726566756e645f6465636c696e6564222c2264657461696c223a2270726f76696465725f636f64652073617973207768792e20546865206d6f6e6579207374617973207769746820796f752e20546f2074727920616761696e2c207573652061206e6577206b65792e222c227265747279223a226e65775f6b6579222c226f726465725f6964223a226c61746532633270222c226368617267655f6964223a2263685f3031613261656462653633313830346164636431376132336634616362393134222c22726566756e645f6964223a226c6174653263327031222c2270726f76696465725f636f6465223a223434222c2270726f76696465725f6d657373616765223a22526566756e642072656a65637465642e227d', '2026-12-25 20:19:36.745714+00', '2026-12-25 20:20:36.745714+00', '2026-12-25 20:19:36.869829+00', '2026-12-25 20:19:36.745714+00', '2036-11-02 20:19:36.869829+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:2c2p:paid2c2p:2026122520193600000000000028', 'POST /webhooks/2c2p', '\x33df0b30669da89f1dc7abf30b6a032a8fa753576f0a7b9831eb8d745bb742a7', 1798229976941870, 200, '{"merchant": "shop", "order_id": "paid2c2p"}', '\x', '2026-12-25 20:19:36.94187+00', '2026-12-25 20:20:36.94187+00', '2026-12-25 20:19:36.943922+00', '2026-12-25 20:19:36.94187+00', '2036-11-02 20:19:36.943922+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paid2c2p', 'POST /v1/charges', '\x96b7a280f07b7bddc37b1978a8db8c4444fcb1503e6a19666c04ae5436a32825', 1798229976929711, 201, '{"Location": "/v1/charges/ch_01a2aedbe74a8cf2f99fdc50e9766cb3", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462653734613863663266393966646335306539373636636233222c226f726465725f6964223a227061696432633270222c2270726f7669646572223a2232633270222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c2274726164655f6e6f223a2232303236313232353230313933363030303030303030303030303238222c226e756d626572223a227061696432633270222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33362e3932393731315a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33362e3932393731315a227d', '2026-12-25 20:19:36.929711+00', '2026-12-25 20:20:36.929711+00', '2026-12-25 20:19:36.98563+00', '2026-12-25 20:19:36.929711+00', '2036-11-02 20:19:37.027473+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:2c2p:dying2c2p:2026122520193700000000000029', 'POST /webhooks/2c2p', '\xdfbb11112951483159c9904eb709949383b9dab2a89bd9f1fc5d56cb4116a10f', 1798229977022481, 200, '{"merchant": "shop", "order_id": "dying2c2p"}', '\x', '2026-12-25 20:19:37.022481+00', '2026-12-25 20:20:37.022481+00', '2026-12-25 20:19:37.024548+00', '2026-12-25 20:19:37.022481+00', '2036-11-02 20:19:37.024548+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dying2c2p', 'POST /v1/charges', '\x4c234b6a9bf2742e28275713904d13eb5a8c644d67eaaf5101eacbd1637175d7', 1798229977015175, 201, '{"Location": "/v1/charges/ch_01a2aedbe7b680a93b85e7f02a00d538", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462653762363830613933623835653766303261303064353338222c226f726465725f6964223a226479696e6732633270222c2270726f7669646572223a2232633270222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c2274726164655f6e6f223a2232303236313232353230313933373030303030303030303030303239222c226e756d626572223a226479696e6732633270222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33372e3031353137355a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33372e3031353137355a227d', '2026-12-25 20:19:37.015175+00', '2026-12-25 20:20:37.015175+00', '2026-12-25 20:19:37.07654+00', '2026-12-25 20:19:37.015175+00', '2036-11-02 20:19:37.116302+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waiting2c2p', 'POST /v1/charges', '\xd81c59d91c670f476f0ec26d42df7cc855d668b195051bc6542015379ab02c8f', 1798229977110789, 201, '{"Location": "/v1/charges/ch_01a2aedbe8168a4f9c6a448fb3e911f7", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462653831363861346639633661343438666233653931316637222c226f726465725f6964223a2277616974696e6732633270222c2270726f7669646572223a2232633270222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22534744222c226e756d626572223a2277616974696e6732633270222c226e6578745f616374696f6e223a7b227061796d656e745f746f6b656e223a224d325130597a67344e324e6d4f574a6b4d545133593252694e4751345a474e694f5749314d3245324d7a67344d5455784d5463324d6a4d785a4455325a6a513159544531596a6b324f445977596a49324e32466c59773d3d222c227061796d656e745f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f39393432636230303066373435303331227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432303a34393a33372e3131323334343338325a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33372e3131303738395a227d', '2026-12-25 20:19:37.110789+00', '2026-12-25 20:20:37.110789+00', '2026-12-25 20:19:37.112757+00', '2026-12-25 20:19:37.110789+00', '2036-11-02 20:19:37.112757+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:latealipay', 'POST /webhooks/alipay', '\x5ae90579b3fc640c463014afee44e0d0f6584b2ab472e796d5f29054a4ba81fe', 1798229977138342, 200, '{"merchant": "shop", "order_id": "latealipay"}', '\x', '2026-12-25 20:19:37.138342+00', '2026-12-25 20:20:37.138342+00', '2026-12-25 20:19:37.140589+00', '2026-12-25 20:19:37.138342+00', '2036-11-02 20:19:37.140589+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-latealipay', 'POST /v1/charges', '\x7f5fc8691c9a2fdd80fed0ff7c80ef36fd274c90e459454af63f5ee6febb2a6f', 1798229977117882, 201, '{"Location": "/v1/charges/ch_01a2aedbe819810a4e5ff4d8f8611e82", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462653831393831306134653566663464386638363131653832222c226f726465725f6964223a226c617465616c69706179222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313933373030303030303030303030303331222c226e756d626572223a226c617465616c69706179222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33372e3131373838325a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33372e3131373838325a227d', '2026-12-25 20:19:37.117882+00', '2026-12-25 20:20:37.117882+00', '2026-12-25 20:19:37.222801+00', '2026-12-25 20:19:37.117882+00', '2036-11-02 20:19:37.295921+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-latealipay1', 'POST /v1/refunds', '\xb5e8054b41b5dc9fb72ce8671f530c00dff47ba7c2782d36a472534b9c708c53', 1798229977239669, 402, '{"Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d6423726566756e645f6465636c696e6564222c227469746c65223a225468652070726f766964657220726566757365642074686520726566756e6420666f7220676f6f64222c22737461747573223a3430322c22636f6465223a22726566756e645f6465636c696e6564222c2264657461696c223a2270726f76696465725f636f64652073617973207768792e20546865206d6f6e6579207374617973207769746820796f752e20546f2074727920616761696e2c207573652061206e6577206b65792e222c227265747279223a226e65775f6b6579222c226f726465725f6964223a226c617465616c69706179222c226368617267655f6964223a2263685f3031613261656462653831393831306134653566663464386638363131653832222c22726566756e645f6964223a226c617465616c6970617931222c2270726f76696465725f636f6465223a224143512e53454c4c45525f42414c414e43455f4e4f545f454e4f554748222c2270726f76696465725f6d657373616765223a22e59586e688b7e4bd99e9a29de4b88de8b6b3227d', '2026-12-25 20:19:37.239669+00', '2026-12-25 20:20:37.239669+00', '2026-12-25 20:19:37.298975+00', '2026-12-25 20:19:37.239669+00', '2036-11-02 20:19:37.298975+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:paidalipay', 'POST /webhooks/alipay', '\x39fc79274dc93f7b14b35684f074ef9eee1c3fb987b7b1fa7535e6bbf613097d', 1798229977393377, 200, '{"merchant": "shop", "order_id": "paidalipay"}', '\x', '2026-12-25 20:19:37.393377+00', '2026-12-25 20:20:37.393377+00', '2026-12-25 20:19:37.395486+00', '2026-12-25 20:19:37.393377+00', '2036-11-02 20:19:37.395486+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paidalipay', 'POST /v1/charges', '\xe2be82b83c6bb98cd3484603bb4b0e80ed380384146f4478958ca91f1b8850a8', 1798229977374206, 201, '{"Location": "/v1/charges/ch_01a2aedbe911863788847219d74b49c4", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462653931313836333738383834373231396437346234396334222c226f726465725f6964223a2270616964616c69706179222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313933373030303030303030303030303332222c226e756d626572223a2270616964616c69706179222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33372e3337343230365a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33372e3337343230365a227d', '2026-12-25 20:19:37.374206+00', '2026-12-25 20:20:37.374206+00', '2026-12-25 20:19:37.426532+00', '2026-12-25 20:19:37.374206+00', '2036-11-02 20:19:37.462018+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:alipay:dyingalipay', 'POST /webhooks/alipay', '\x90430ab50ad3885201a46d693abad9419496f27035e300f4109cce22b1b4579e', 1798229977490095, 200, '{"merchant": "shop", "order_id": "dyingalipay"}', '\x', '2026-12-25 20:19:37.490095+00', '2026-12-25 20:20:37.490095+00', '2026-12-25 20:19:37.49238+00', '2026-12-25 20:19:37.490095+00', '2036-11-02 20:19:37.49238+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dyingalipay', 'POST /v1/charges', '\x51cdbf5f2a7496630095fa7723f2b701442b0eafe1a928c4294143d1f6f5cb25', 1798229977460889, 201, '{"Location": "/v1/charges/ch_01a2aedbe96f8284456fad4274f18118", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462653936663832383434353666616434323734663138313138222c226f726465725f6964223a226479696e67616c69706179222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313933373030303030303030303030303333222c226e756d626572223a226479696e67616c69706179222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33372e3436303838395a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33372e3436303838395a227d', '2026-12-25 20:19:37.460889+00', '2026-12-25 20:20:37.460889+00', '2026-12-25 20:19:37.542836+00', '2026-12-25 20:19:37.460889+00', '2036-11-02 20:19:37.609883+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waitingalipay', 'POST /v1/charges', '\xc4eb3aff7df836277b9140fbe188a5a90f9b31b6c2c943d0273842916fad08c1', 1798229977557242, 201, '{"Location": "/v1/charges/ch_01a2aedbe9d385f8c4faf608f0e84c5b", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462653964333835663863346661663630386630653834633562222c226f726465725f6964223a2277616974696e67616c69706179222c2270726f7669646572223a22616c69706179222c226d6574686f64223a226e6174697665222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a2277616974696e67616c69706179222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f39306630396436626538646663353638227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a33372e3537343030303033375a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33372e3535373234325a227d', '2026-12-25 20:19:37.557242+00', '2026-12-25 20:20:37.557242+00', '2026-12-25 20:19:37.597721+00', '2026-12-25 20:19:37.557242+00', '2036-11-02 20:19:37.597721+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520193700000000000035', 'POST /webhooks/wechat', '\x11074e1e92850a6b3b59f017ef297fa5ecabb7ab384f2cff208d4e8209de88ca', 1798229977641867, 200, '{"merchant": "shop", "order_id": "latewechat"}', '\x', '2026-12-25 20:19:37.641867+00', '2026-12-25 20:20:37.641867+00', '2026-12-25 20:19:37.698125+00', '2026-12-25 20:19:37.641867+00', '2036-11-02 20:19:37.698125+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-latewechat', 'POST /v1/charges', '\x26a082514270f5d728a6dce17bbd8f9266124823727bc6a3b504a17de6e2392a', 1798229977618739, 201, '{"Location": "/v1/charges/ch_01a2aedbe9ff89cfd8798e7881ae2e05", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462653966663839636664383739386537383831616532653035222c226f726465725f6964223a226c617465776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313933373030303030303030303030303335222c226e756d626572223a226c617465776563686174222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33372e3631383733395a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33372e3631383733395a227d', '2026-12-25 20:19:37.618739+00', '2026-12-25 20:20:37.618739+00', '2026-12-25 20:19:37.726591+00', '2026-12-25 20:19:37.618739+00', '2036-11-02 20:19:37.813607+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-latewechat1', 'POST /v1/refunds', '\x89c21ab7eb1164d70bdff563638bf882b3eb87879d6020aa4cf6bca061c4b77b', 1798229977732185, 402, '{"Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d6423726566756e645f6465636c696e6564222c227469746c65223a225468652070726f766964657220726566757365642074686520726566756e6420666f7220676f6f64222c22737461747573223a3430322c22636f6465223a22726566756e645f6465636c696e6564222c2264657461696c223a2270726f76696465725f636f64652073617973207768792e20546865206d6f6e6579207374617973207769746820796f752e20546f2074727920616761696e2c207573652061206e6577206b65792e222c227265747279223a226e65775f6b6579222c226f726465725f6964223a226c617465776563686174222c226368617267655f6964223a2263685f3031613261656462653966663839636664383739386537383831616532653035222c22726566756e645f6964223a226c61746577656368617431222c2270726f76696465725f636f6465223a224e4f545f454e4f554748222c2270726f76696465725f6d657373616765223a22e59fbae69cace8b4a6e688b7e4bd99e9a29de4b88de8b6b3efbc8ce8afb7e58585e580bce5908ee9878de696b0e58f91e8b5b7227d', '2026-12-25 20:19:37.732185+00', '2026-12-25 20:20:37.732185+00', '2026-12-25 20:19:37.807231+00', '2026-12-25 20:19:37.732185+00', '2036-11-02 20:19:37.807231+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520193700000000000036', 'POST /webhooks/wechat', '\xe82978de9f5d67a750765b54d22b19876fa01c89a4554920054e84534af042e2', 1798229977889854, 200, '{"merchant": "shop", "order_id": "paidwechat"}', '\x', '2026-12-25 20:19:37.889854+00', '2026-12-25 20:20:37.889854+00', '2026-12-25 20:19:37.910536+00', '2026-12-25 20:19:37.889854+00', '2036-11-02 20:19:37.910536+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paidwechat', 'POST /v1/charges', '\xb16ac74297ca4a1e8736840f16345953995bb903f7e2017718b474a1f41eddfc', 1798229977869731, 201, '{"Location": "/v1/charges/ch_01a2aedbeb04844a8f17b0a615ea1865", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462656230343834346138663137623061363135656131383635222c226f726465725f6964223a2270616964776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313933373030303030303030303030303336222c226e756d626572223a2270616964776563686174222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33372e3836393733315a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33372e3836393733315a227d', '2026-12-25 20:19:37.869731+00', '2026-12-25 20:20:37.869731+00', '2026-12-25 20:19:37.94734+00', '2026-12-25 20:19:37.869731+00', '2036-11-02 20:19:38.01142+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dyingwechat', 'POST /v1/charges', '\xdfb4940fd737487e206c908179596d7229b09faf6e5cd786cecdbc59a39ba355', 1798229977970694, 201, '{"Location": "/v1/charges/ch_01a2aedbeb728f33aaf2f5e9195ba52f", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462656237323866333361616632663565393139356261353266222c226f726465725f6964223a226479696e67776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a226479696e67776563686174222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f63616631663233303135336465303037227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a33372e3938363531373639335a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33372e3937303639345a227d', '2026-12-25 20:19:37.970694+00', '2026-12-25 20:20:37.970694+00', '2026-12-25 20:19:37.989739+00', '2026-12-25 20:19:37.970694+00', '2036-11-02 20:19:37.989739+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520193700000000000037', 'POST /webhooks/wechat', '\x0e5e1398a20ad7312d4382db95f9b68c3771f7cdee3e81a9753ab17e6df999a9', 1798229977997403, 200, '{"merchant": "shop", "order_id": "dyingwechat"}', '\x', '2026-12-25 20:19:37.997403+00', '2026-12-25 20:20:37.997403+00', '2026-12-25 20:19:38.042869+00', '2026-12-25 20:19:37.997403+00', '2036-11-02 20:19:38.042869+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waitingwechat', 'POST /v1/charges', '\x7ab455dd4c2abbf2b8fe9a684e59285bbca17127ec55ae296365b3d2afe7f327', 1798229978109706, 201, '{"Location": "/v1/charges/ch_01a2aedbebf48723b8874762bcb26427", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462656266343837323362383837343736326263623236343237222c226f726465725f6964223a2277616974696e67776563686174222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a2277616974696e67776563686174222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f64636531303339636164313835383963227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a33382e3132323636373232375a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33382e3130393730365a227d', '2026-12-25 20:19:38.109706+00', '2026-12-25 20:20:38.109706+00', '2026-12-25 20:19:38.13779+00', '2026-12-25 20:19:38.109706+00', '2036-11-02 20:19:38.13779+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_a7d2da010358e2a23ca1c193', 'POST /webhooks/stripe', '\x6d80bead9c368b5288e1ee5d2fbc391ecf1b6bd257d5a93d58c0c494eae700d5', 1798229978155385, 200, '{"merchant": "shop", "order_id": "latestripe"}', '\x', '2026-12-25 20:19:38.155385+00', '2026-12-25 20:20:38.155385+00', '2026-12-25 20:19:38.18414+00', '2026-12-25 20:19:38.155385+00', '2036-11-02 20:19:38.18414+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-latestripe', 'POST /v1/charges', '\x331c68685aae247a4baf241fe3e1a620ba655835b60759f0ddf660b032716d53', 1798229978140116, 201, '{"Location": "/v1/charges/ch_01a2aedbec1b87a4a42d7b18181d6c42", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462656331623837613461343264376231383138316436633432222c226f726465725f6964223a226c617465737472697065222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f323264643962643937653962386437393565613264353864222c226e756d626572223a2263685f3031613261656462656331623837613461343264376231383138316436633432222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33382e3134303131365a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33382e3134303131365a227d', '2026-12-25 20:19:38.140116+00', '2026-12-25 20:20:38.140116+00', '2026-12-25 20:19:38.191674+00', '2026-12-25 20:19:38.140116+00', '2036-11-02 20:19:38.191674+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-latestripe1', 'POST /v1/refunds', '\x516078efc300faa906817b7a215d4bc21f69221043807f07117b916a9ad9aa8b', 1798229978204769, 402, '{"Content-Type": "application/problem+json"}', '\x7b2274797065223a2268747470733a2f2f6769746875622e636f6d2f7061796f6e63652f7061796f6e63652f626c6f622f6d61696e2f646f63732f70726f626c656d732e6d6423726566756e645f6465636c696e6564222c227469746c65223a225468652070726f766964657220726566757365642074686520726566756e6420666f7220676f6f64222c22737461747573223a3430322c22636f6465223a22726566756e645f6465636c696e6564222c2264657461696c223a2270726f76696465725f636f64652073617973207768792e20546865206d6f6e6579207374617973207769746820796f752e20546f2074727920616761696e2c207573652061206e6577206b65792e222c227265747279223a226e65775f6b6579222c226f726465725f6964223a226c617465737472697065222c226368617267655f6964223a2263685f3031613261656462656331623837613461343264376231383138316436633432222c22726566756e645f6964223a226c61746573747269706531222c2270726f76696465725f636f6465223a226368617267655f6469737075746564222c2270726f76696465725f6d657373616765223a224368617267652063685f38306661626631336434363466653131656130373937353020686173206265656e2063686172676564206261636b3b2063616e6e6f74206973737565206120726566756e642e227d', '2026-12-25 20:19:38.204769+00', '2026-12-25 20:20:38.204769+00', '2026-12-25 20:19:38.224029+00', '2026-12-25 20:19:38.204769+00', '2036-11-02 20:19:38.224029+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_36bc1702365b2332437bc212', 'POST /webhooks/stripe', '\x7e2d0ce63fc4e7df253b07ca4eb4ef4877c838ed58cd4e8f6d40a641a33c94ab', 1798229978264955, 200, '{"merchant": "shop", "order_id": "paidstripe"}', '\x', '2026-12-25 20:19:38.264955+00', '2026-12-25 20:20:38.264955+00', '2026-12-25 20:19:38.268345+00', '2026-12-25 20:19:38.264955+00', '2036-11-02 20:19:38.268345+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-paidstripe', 'POST /v1/charges', '\x82589583bef1181ea1cf4dc8d280bad9c0517b80f59ff3a213b4af6497f0e1c4', 1798229978255024, 201, '{"Location": "/v1/charges/ch_01a2aedbec808c88ef2aebf0dc43f143", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462656338303863383865663261656266306463343366313433222c226f726465725f6964223a2270616964737472697065222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f373939386135313237373361303662646130373735303336222c226e756d626572223a2263685f3031613261656462656338303863383865663261656266306463343366313433222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33382e3235353032345a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33382e3235353032345a227d', '2026-12-25 20:19:38.255024+00', '2026-12-25 20:20:38.255024+00', '2026-12-25 20:19:38.280299+00', '2026-12-25 20:19:38.255024+00', '2036-11-02 20:19:38.280299+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:stripe:evt_f8506d147634c0d9ef05e27c', 'POST /webhooks/stripe', '\xa14ed47380d8c194e940afd41b7d98d81b2c7bbfac68e3fc979452265c8d3fd7', 1798229978305809, 200, '{"merchant": "shop", "order_id": "dyingstripe"}', '\x', '2026-12-25 20:19:38.305809+00', '2026-12-25 20:20:38.305809+00', '2026-12-25 20:19:38.312919+00', '2026-12-25 20:19:38.305809+00', '2036-11-02 20:19:38.312919+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-dyingstripe', 'POST /v1/charges', '\x68bd2dfc431b638833af3b5a0f95a6599e1e4e08f488b04d3ef301a0f2505de9', 1798229978292697, 201, '{"Location": "/v1/charges/ch_01a2aedbecb187548385cd9732eb874f", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462656362313837353438333835636439373332656238373466222c226f726465725f6964223a226479696e67737472697065222c2270726f7669646572223a22737472697065222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f396163383834363438323965363531643761613563646666222c226e756d626572223a2263685f3031613261656462656362313837353438333835636439373332656238373466222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33382e3239323639375a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33382e3239323639375a227d', '2026-12-25 20:19:38.292697+00', '2026-12-25 20:20:38.292697+00', '2026-12-25 20:19:38.327409+00', '2026-12-25 20:19:38.292697+00', '2036-11-02 20:19:38.327409+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-waitingstripe', 'POST /v1/charges', '\x08ed96bcd80f27835dafe5b4ceab4008eb0c1522a5bd5321eb58fbe1758ed218', 1798229978346118, 201, '{"Location": "/v1/charges/ch_01a2aedbece48445c3e5f26324ea04dd", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462656365343834343563336535663236333234656130346464222c226f726465725f6964223a2277616974696e67737472697065222c2270726f7669646572223a22737472697065222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22555344222c2274726164655f6e6f223a2270695f336266643333616630643536383130646231353265613331222c226e756d626572223a2263685f3031613261656462656365343834343563336535663236333234656130346464222c226e6578745f616374696f6e223a7b22636c69656e745f736563726574223a2270695f3362666433336166306435363831306462313532656133315f7365637265745f363265383938633534663935636236626664346636376366227d2c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33382e3334363131385a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33382e3334363131385a227d', '2026-12-25 20:19:38.346118+00', '2026-12-25 20:20:38.346118+00', '2026-12-25 20:19:38.350715+00', '2026-12-25 20:19:38.346118+00', '2036-11-02 20:19:38.350715+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-refunding', 'POST /v1/charges', '\x77a5ec50e33257e03f2af0fb8a6d192a2853f4fbc08096fbb4905dd5ffe86a79', 1798229978388439, 201, '{"Location": "/v1/charges/ch_01a2aedbed0e8815a472fa2ba609f725", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462656430653838313561343732666132626136303966373235222c226f726465725f6964223a22726566756e64696e67222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c226e756d626572223a22726566756e64696e67222c226e6578745f616374696f6e223a7b22636f64655f75726c223a22687474703a2f2f3132372e302e302e313a31343535302f7061792f61343432623338363339663739386633227d2c2270617961626c655f756e74696c223a22323032362d31322d32355432323a31393a33382e3339383739343835315a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33382e3338383433395a227d', '2026-12-25 20:19:38.388439+00', '2026-12-25 20:20:38.388439+00', '2026-12-25 20:19:38.405802+00', '2026-12-25 20:19:38.388439+00', '2036-11-02 20:19:38.405802+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520193800000000000043', 'POST /webhooks/wechat', '\xd40a6bea7016104368368686c7b0b989795b03dbe779b9fbf3f368e0ebc81a21', 1798229978409368, 200, '{"merchant": "shop", "order_id": "refunding"}', '\x', '2026-12-25 20:19:38.409368+00', '2026-12-25 20:20:38.409368+00', '2026-12-25 20:19:38.412806+00', '2026-12-25 20:19:38.409368+00', '2036-11-02 20:19:38.412806+00');
INSERT INTO guard.idempotency_keys VALUES ('webhook', 'webhook:wechat:2026122520193800000000000044', 'POST /webhooks/wechat', '\xafd2ebc3024e2a8d1eb14315e5738d36fb6edfb76e23415a6b0e881c5b60d4a4', 1798229978534214, 200, '{"merchant": "shop", "order_id": "given-back"}', '\x', '2026-12-25 20:19:38.534214+00', '2026-12-25 20:20:38.534214+00', '2026-12-25 20:19:38.563663+00', '2026-12-25 20:19:38.534214+00', '2036-11-02 20:19:38.563663+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-given-back', 'POST /v1/charges', '\x9ca0a20f2f4232c80aefbba4dd7bf4567d38bd916047e280ee92e3e6b882de4f', 1798229978515615, 201, '{"Location": "/v1/charges/ch_01a2aedbed8e8efefc1c6cb506cd4db7", "Content-Type": "application/json"}', '\x7b226368617267655f6964223a2263685f3031613261656462656438653865666566633163366362353036636434646237222c226f726465725f6964223a22676976656e2d6261636b222c2270726f7669646572223a22776563686174222c22737461747573223a22737563636565646564222c22616d6f756e74223a313030302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313933383030303030303030303030303434222c226e756d626572223a22676976656e2d6261636b222c2270617961626c655f756e74696c223a22323033362d31312d32375432303a31393a33382e3531353631355a222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33382e3531353631355a227d', '2026-12-25 20:19:38.515615+00', '2026-12-25 20:20:38.515615+00', '2026-12-25 20:19:38.582478+00', '2026-12-25 20:19:38.515615+00', '2036-11-02 20:19:38.635177+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-pending-1', 'POST /v1/refunds', '\xedb0a3678738646ebdda26670ee8d71c381e5746ef82bf618d6a5e210e470dfc', 1798229978594090, 201, '{"Content-Type": "application/json"}', '\x7b22726566756e645f6964223a2270656e64696e672d31222c226f726465725f6964223a22726566756e64696e67222c226368617267655f6964223a2263685f3031613261656462656430653838313561343732666132626136303966373235222c2270726f7669646572223a22776563686174222c22737461747573223a2270656e64696e67222c22616d6f756e74223a3330302c2263757272656e6379223a22434e59222c2274726164655f6e6f223a2232303236313232353230313933383030303030303030303030303435222c22637265617465645f6174223a22323032362d31322d32355432303a31393a33382e3631353236365a227d', '2026-12-25 20:19:38.59409+00', '2026-12-25 20:20:38.59409+00', '2026-12-25 20:19:38.6325+00', '2026-12-25 20:19:38.59409+00', '2036-11-02 20:19:38.6325+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-paidstripe1', 'POST /v1/refunds', '\x6162d4eabe5106c559817ad391ff23a61760ed06b55c83df5a4c3e868c7a2e6a', 1798229982030713, NULL, NULL, NULL, '2026-12-25 20:19:42.030713+00', '2026-12-25 20:19:42.09136+00', NULL, '2026-12-25 20:19:42.030713+00', '2036-11-02 20:19:42.030713+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-unclearstripe', 'POST /v1/charges', '\xa71c5dba88e1aa752448e97262d2ec3b336f9a55b842e3774b4f8e7ec1f01934', 1798229982110570, NULL, NULL, NULL, '2026-12-25 20:19:42.11057+00', '2026-12-25 20:19:42.155925+00', NULL, '2026-12-25 20:19:42.11057+00', '2036-11-02 20:19:42.11057+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-paid2c2p1', 'POST /v1/refunds', '\x87ea4913da17006025cdbb56d269fdd722734b3581d39764d746e3976360a27b', 1798229982175262, NULL, NULL, NULL, '2026-12-25 20:19:42.175262+00', '2026-12-25 20:19:42.25661+00', NULL, '2026-12-25 20:19:42.175262+00', '2036-11-02 20:19:42.175262+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'refund-paidalipay1', 'POST /v1/refunds', '\x38fd679ba114364a4d1e0da7438882b12551898b6e9bcbaa83c539b5e97953f9', 1798229982364561, NULL, NULL, NULL, '2026-12-25 20:19:42.364561+00', '2026-12-25 20:19:42.45399+00', NULL, '2026-12-25 20:19:42.364561+00', '2036-11-02 20:19:42.364561+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-unclearalipay', 'POST /v1/charges', '\xb8f8f5f63b46065359e6038f5bddc3c177b7f39e10280fd9f43211c0d64c46eb', 1798229982456386, NULL, NULL, NULL, '2026-12-25 20:19:42.456386+00', '2026-12-25 20:19:42.499962+00', NULL, '2026-12-25 20:19:42.456386+00', '2036-11-02 20:19:42.456386+00');
INSERT INTO guard.idempotency_keys VALUES ('shop', 'charge-in-doubt', 'POST /v1/charges', '\xa6c449679aef02f8848a95dd8ce93d81b9ff823bab8ff954154fa6a2a1bfdd37', 1798229982539452, NULL, NULL, NULL, '2026-12-25 20:19:42.539452+00', '2026-12-25 20:19:42.584833+00', NULL, '2026-12-25 20:19:42.539452+00', '2036-11-02 20:19:42.539452+00');


--
-- Data for Name: operator_log; Type: TABLE DATA; Schema: guard; Owner: -
--

INSERT INTO guard.operator_log VALUES ('shop', 'charge-given-up', 1798229982608259, 'release', 'ann', 'the buyer gave up', false, '2026-12-25 20:19:43.655716+00');
INSERT INTO guard.operator_log VALUES ('shop', 'refund-given-up-1', 1798229982834176, 'release', 'ann', 'the buyer gave up', false, '2026-12-25 20:19:44.508992+00');


--
-- Data for Name: api_keys; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.api_keys VALUES ('\x3f11c226bf184bff1e363eea46fba909cee991b8a2fba35a32df22d6b338fe08', 'shop', 'old', '2026-12-25 20:19:18.86699+00', '2026-12-25 20:19:18.867379+00', NULL, 'refund');
INSERT INTO payments.api_keys VALUES ('\x181c43725942f7fcdb9ac10cfbac9cfdb6f14212f1f9ae35617e2f40e23269a3', 'other', '', '2026-12-25 20:19:19.116103+00', NULL, NULL, 'read');
INSERT INTO payments.api_keys VALUES ('\xfafa61bc41c20b2e82a00d05c786ae8d0b896db0f5a0cece7e19265b7b1ad3fc', 'shop', 'in use', '2026-12-25 20:19:18.849165+00', NULL, '2026-12-25 20:00:00+00', 'refund');


--
-- Data for Name: cases; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (1, 'dispute', 'dispute_open', 'ch_01a2aedbbdb8881ef32218097814567f', 'du_add81c51a977c7f3bb30881e', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_1b5a3c1eeb085ba8081432cd", "dispute_id": "du_add81c51a977c7f3bb30881e", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.398253+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (2, 'dispute', 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'du_fc41d2f106548c7f1634d1bb', '{"ended": "dispute_won", "amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_1a745d669c8db5f89e8139fd", "dispute_id": "du_fc41d2f106548c7f1634d1bb", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.586196+00', '2026-12-25 20:19:26.825091+00', NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (3, 'dispute', 'dispute_lost', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'du_d50cb8eb5e7b2f5869946256', '{"ended": "dispute_lost", "amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_c56e8d73e8676260d03bb4a3", "dispute_id": "du_d50cb8eb5e7b2f5869946256", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.703993+00', '2026-12-25 20:19:26.813925+00', NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (4, 'fraud_warning', 'warned', 'ch_01a2aedbc0328d4da07094ac0d948303', 'issfr_8003273591a9a29688f98daa', '{"amount": 1000, "reason": "unauthorized_use_of_card", "provider": "stripe", "trade_no": "pi_43e34c75ff6ddd311ec20060", "dispute_id": "issfr_8003273591a9a29688f98daa"}', '2026-12-25 20:19:27.089186+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (6, 'other_amount', 'differsamount', 'ch_01a2aedbc31d842c7ae1256e70973fa3', '00000000-0000-0005-0000-000000000002', '{"day": "2026-12-26", "known": 1000, "amount": 1100, "number": "differsamount", "currency": "CNY", "provider": "alipay", "trade_no": "2026122520192700000000000022"}', '2026-12-25 20:19:30.176049+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (7, 'unknown_payment', 'unsent', NULL, '00000000-0000-0005-0000-000000000003', '{"day": "2026-12-26", "known": 0, "amount": 1000, "number": "unsent", "currency": "CNY", "provider": "alipay", "trade_no": "2026122520192700000000000023"}', '2026-12-25 20:19:30.235395+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (8, 'unknown_payment', 'stocked', NULL, '00000000-0000-0005-0000-000000000004', '{"day": "2026-12-26", "known": 0, "amount": 1000, "number": "stocked", "currency": "CNY", "provider": "alipay", "trade_no": "2026122520192700000000000024"}', '2026-12-25 20:19:30.25472+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (9, 'unexpected_fee', 'differsfee', 'ch_01a2aedbc0d68c7deb420d94ad82e54e', '00000000-0000-0007-0000-000000000005', '{"day": "2026-12-26", "known": 1000, "amount": 1000, "number": "differsfee", "currency": "CNY", "provider": "wechat", "trade_no": "2026122520192700000000000016"}', '2026-12-25 20:19:30.920295+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (10, 'disputed', 'differsdisputed', NULL, '00000000-0000-000a-0000-000000000002', '{"day": "2026-12-26", "known": 0, "amount": -1000, "number": "differsdisputed", "currency": "SGD", "provider": "2c2p", "trade_no": "2026122520192700000000000018"}', '2026-12-25 20:19:32.279403+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (5, 'unknown_refund', 'differsrefunded', NULL, '00000000-0000-0003-0000-000000000001', '{"day": "2026-12-25", "known": 0, "amount": -500, "number": "ch_01a2aedbc22b8486141d887de63e6235", "currency": "USD", "provider": "stripe", "trade_no": "pi_86bc7c1e531ef15d7a980b4f", "refund_no": "2026122520192700000000000020"}', '2026-12-25 20:19:28.716524+00', '2026-12-25 20:19:34.876577+00', NULL, 'the statements no longer differ', 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (11, 'second_payment', 'paid-wechat', 'ch_01a2aedbe0d940deb7705119bb425294', 'ch_01a2aedbe0d940deb7705119bb425294', '{"amount": 1000, "paid_by": "ch_01a2aedbb68489153ee80985c4f7cee5", "provider": "wechat", "trade_no": "t1"}', '2026-12-25 20:19:35.533792+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (12, 'amount_mismatch', 'waiting', 'ch_01a2aedbdfe58f8706a4869ae71f9d2e', 't2', '{"amount": 999, "number": "waiting", "currency": "CNY", "provider": "wechat", "trade_no": "t2"}', '2026-12-25 20:19:35.65589+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (13, 'earlier_payment', 'waiting', 'ch_01a2aedbdfe58f8706a4869ae71f9d2e', 't3', '{"amount": 1000, "number": "waiting", "currency": "CNY", "provider": "wechat", "trade_no": "t3"}', '2026-12-25 20:19:35.727591+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (14, 'unknown_order', 'nowhere', NULL, 't4', '{"event": "paid", "amount": 1000, "number": "nowhere", "currency": "CNY", "provider": "wechat", "trade_no": "t4"}', '2026-12-25 20:19:35.819121+00', NULL, NULL, NULL, '');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (15, 'unknown_charge', 'new', NULL, 't5', '{"event": "paid", "amount": 1000, "number": "new", "currency": "CNY", "provider": "alipay", "trade_no": "t5"}', '2026-12-25 20:19:35.938663+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (16, 'unverified_payment', 'sold-out', 'ch_01a2aedbadb68d62fe14cf4503ba71ad', 'ch_01a2aedbadb68d62fe14cf4503ba71ad', '{"amount": 1000, "provider": "wechat", "trade_no": "t6"}', '2026-12-25 20:19:36.005101+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (17, 'refund_undelivered', 'stocked', 'ch_01a2aedbb58d821baffca368e77a7c59', 'stocked-1', '{"amount": 500, "trade_no": "stocked-1", "refund_id": "stocked-1", "failure_code": "ABNORMAL"}', '2026-12-25 20:19:36.219332+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (19, 'oversold', 'paid-wechat', NULL, 'planted', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.399507+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (20, 'paid_after_close', 'paid-wechat', NULL, 'planted', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.400992+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (21, 'refunded_twice', 'paid-wechat', NULL, 'planted', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.438752+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (22, 'refunded_at_provider', 'paid-wechat', NULL, 'planted', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.440023+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (23, 'missing_payment', 'paid-wechat', NULL, 'planted', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.493521+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (24, 'paid_twice', 'paid-wechat', NULL, 'planted', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.494643+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (25, 'missing_refund', 'paid-wechat', NULL, 'planted', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.495411+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (26, 'payment_reversed', 'paid-wechat', NULL, 'planted', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.51459+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (27, 'duplicate_line', 'paid-wechat', NULL, 'planted', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.515398+00', NULL, NULL, NULL, 'shop');
INSERT INTO payments.cases OVERRIDING SYSTEM VALUE VALUES (18, 'refund_failed', 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'returned-1', '{"amount": 1000, "trade_no": "re_c311ba1ba729860087bb76eb", "refund_id": "returned-1", "failure_code": "failed"}', '2026-12-25 20:19:36.355999+00', '2026-12-25 20:19:36.546455+00', 'ann', 'sent by bank transfer', 'shop');


--
-- Data for Name: installation; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.installation VALUES ('af6834c889b94d94bc3a576e2953edca', true, '2026-12-25 20:19:45.481586+00', true);


--
-- Data for Name: inventory; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.inventory VALUES ('rare', 0, 0, '2026-12-25 20:19:24.331175+00', '');
INSERT INTO payments.inventory VALUES ('tea', 100, 1, '2026-12-25 20:19:35.105573+00', '');


--
-- Data for Name: journal; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (36, 'new', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-25 20:19:22.027392+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (41, 'sold-out', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-25 20:19:22.112021+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (45, 'sold-out', NULL, 'order_cancelled', '{}', '2026-12-25 20:19:22.543296+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (46, 'sold-out', 'ch_01a2aedbadb68d62fe14cf4503ba71ad', 'charge_failed', '{"request_id": "C85A22EC6D25D36254481BD82074E604", "failure_code": "closed"}', '2026-12-25 20:19:23.583104+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (47, 'sold-out', NULL, 'order_closed', '{}', '2026-12-25 20:19:23.583901+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (48, 'closed', NULL, 'order_cancelled', '{}', '2026-12-25 20:19:23.81915+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (49, 'closed', 'ch_01a2aedbb3f288f30a7cd903f92138a1', 'charge_failed', '{"request_id": "A700564411F94F4E3BD208A6966CB24D", "failure_code": "closed"}', '2026-12-25 20:19:24.096562+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (50, 'closed', NULL, 'order_closed', '{}', '2026-12-25 20:19:24.096826+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (51, 'stocked', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-25 20:19:24.160525+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (52, 'stocked', 'ch_01a2aedbb58d821baffca368e77a7c59', 'notified', '{"key": "webhook:wechat:2026122520192400000000000003", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:24.22883+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (53, 'stocked', 'ch_01a2aedbb58d821baffca368e77a7c59', 'charge_succeeded', '{"trade_no": "2026122520192400000000000003"}', '2026-12-25 20:19:24.303539+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (211, 'unclear2c2p', 'ch_01a2aedbfc338bea96063726439fb6ba', 'charge_in_doubt', '{}', '2026-12-25 20:19:42.339305+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (54, 'paid-wechat', 'ch_01a2aedbb68489153ee80985c4f7cee5', 'notified', '{"key": "webhook:wechat:2026122520192400000000000004", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:24.466103+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (55, 'paid-wechat', 'ch_01a2aedbb68489153ee80985c4f7cee5', 'charge_succeeded', '{"trade_no": "2026122520192400000000000004"}', '2026-12-25 20:19:24.467473+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (56, 'parted', 'ch_01a2aedbb706884a27788b113be4a052', 'notified', '{"key": "webhook:wechat:2026122520192400000000000005", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:24.574854+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (57, 'parted', 'ch_01a2aedbb706884a27788b113be4a052', 'charge_succeeded', '{"trade_no": "2026122520192400000000000005"}', '2026-12-25 20:19:24.575906+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (58, 'parted', 'ch_01a2aedbb706884a27788b113be4a052', 'refund_started', '{"amount": 300, "refund_id": "parted-1"}', '2026-12-25 20:19:24.764404+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (59, 'parted', 'ch_01a2aedbb706884a27788b113be4a052', 'notified', '{"key": "webhook:wechat:2026122520192400000000000005:refund:2026122520192400000000000006", "event": "refund_partial", "provider": "wechat"}', '2026-12-25 20:19:24.838955+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (60, 'parted', 'ch_01a2aedbb706884a27788b113be4a052', 'refund_succeeded', '{"amount": 300, "trade_no": "2026122520192400000000000006", "refund_id": "parted-1"}', '2026-12-25 20:19:24.914032+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (63, 'repaid', 'ch_01a2aedbb9a38c51aa47998a98effd9d', 'refund_started', '{"amount": 1000, "refund_id": "repaid-1"}', '2026-12-25 20:19:25.571065+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (64, 'repaid', 'ch_01a2aedbb9a38c51aa47998a98effd9d', 'refund_succeeded', '{"amount": 1000, "trade_no": "re_d99b5555e5e2e53fe45d8616", "refund_id": "repaid-1"}', '2026-12-25 20:19:25.598972+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (65, 'repaid', 'ch_01a2aedbb9a38c51aa47998a98effd9d', 'notified', '{"key": "webhook:stripe:evt_3d2ae1659d359da4bc130c16", "event": "refund_partial", "provider": "stripe"}', '2026-12-25 20:19:25.631506+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (70, 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'notified', '{"key": "webhook:stripe:evt_0ae38e45aa36221421e9483d", "event": "refund_partial", "provider": "stripe"}', '2026-12-25 20:19:26.012592+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (95, 'dispute_lost', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'notified', '{"key": "webhook:stripe:evt_e83b11183efd808f823cb824", "event": "dispute_lost", "provider": "stripe"}', '2026-12-25 20:19:26.813003+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (96, 'dispute_lost', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'dispute_lost', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_c56e8d73e8676260d03bb4a3", "dispute_id": "du_d50cb8eb5e7b2f5869946256", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.828875+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (99, 'warned', 'ch_01a2aedbc0328d4da07094ac0d948303', 'notified', '{"key": "webhook:stripe:evt_c0091e3b91c4876346e6d653", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:26.91623+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (100, 'warned', 'ch_01a2aedbc0328d4da07094ac0d948303', 'charge_succeeded', '{"trade_no": "pi_43e34c75ff6ddd311ec20060"}', '2026-12-25 20:19:26.916873+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (199, 'paidwechat', 'ch_01a2aedbeb04844a8f17b0a615ea1865', 'refund_in_doubt', '{"amount": 300, "refund_id": "paidwechat1"}', '2026-12-25 20:19:41.96285+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (200, 'unclearwechat', 'ch_01a2aedbfb0d881125d5e092536f3a69', 'charge_unanswered', '{}', '2026-12-25 20:19:41.987272+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (208, 'paid2c2p', 'ch_01a2aedbe74a8cf2f99fdc50e9766cb3', 'refund_unanswered', '{"refund_id": "paid2c2p1"}', '2026-12-25 20:19:42.227854+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (209, 'paid2c2p', 'ch_01a2aedbe74a8cf2f99fdc50e9766cb3', 'refund_in_doubt', '{"amount": 300, "refund_id": "paid2c2p1"}', '2026-12-25 20:19:42.256065+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (210, 'unclear2c2p', 'ch_01a2aedbfc338bea96063726439fb6ba', 'charge_unanswered', '{}', '2026-12-25 20:19:42.320426+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (61, 'repaid', 'ch_01a2aedbb9a38c51aa47998a98effd9d', 'notified', '{"key": "webhook:stripe:evt_3bc6de03217fae7d8db862a4", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:25.313081+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (62, 'repaid', 'ch_01a2aedbb9a38c51aa47998a98effd9d', 'charge_succeeded', '{"trade_no": "pi_0bbde5fb845adc02c17f6326"}', '2026-12-25 20:19:25.378501+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (66, 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'charge_succeeded', '{"trade_no": "pi_40c12be1532a4f0b8765e203"}', '2026-12-25 20:19:25.658+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (67, 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'notified', '{"key": "webhook:stripe:evt_c8987308e3561e6d0420f089", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:25.667675+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (68, 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'refund_started', '{"amount": 1000, "refund_id": "returned-1"}', '2026-12-25 20:19:25.790355+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (69, 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'refund_succeeded', '{"amount": 1000, "trade_no": "re_c311ba1ba729860087bb76eb", "refund_id": "returned-1"}', '2026-12-25 20:19:25.902647+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (71, 'declined', 'ch_01a2aedbbcbb8719cae2142fb905600b', 'notified', '{"key": "webhook:stripe:evt_9ee5d7a43cc18399d4a9836a", "event": "waiting", "provider": "stripe"}', '2026-12-25 20:19:26.047159+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (72, 'declined', 'ch_01a2aedbbcbb8719cae2142fb905600b', 'charge_failed', '{"trade_no": "pi_3a4e60937453413fc67f294e", "request_id": "req_bf3549d64f015f", "failure_code": "insufficient_funds"}', '2026-12-25 20:19:26.079314+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (73, 'unsent', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-25 20:19:26.146261+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (74, 'paid-wechat', 'ch_01a2aedbb68489153ee80985c4f7cee5', 'refund_started', '{"amount": 300, "refund_id": "refused-1"}', '2026-12-25 20:19:26.183639+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (75, 'paid-wechat', 'ch_01a2aedbb68489153ee80985c4f7cee5', 'refund_failed', '{"amount": 300, "refund_id": "refused-1", "request_id": "8B014FB283FC688B4536F5B29CC99298", "failure_code": "NOT_ENOUGH"}', '2026-12-25 20:19:26.223797+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (76, 'dispute_open', 'ch_01a2aedbbdb8881ef32218097814567f', 'notified', '{"key": "webhook:stripe:evt_db49a1f51368ac3c0570802a", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:26.30408+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (77, 'dispute_open', 'ch_01a2aedbbdb8881ef32218097814567f', 'charge_succeeded', '{"trade_no": "pi_1b5a3c1eeb085ba8081432cd"}', '2026-12-25 20:19:26.305108+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (78, 'dispute_open', 'ch_01a2aedbbdb8881ef32218097814567f', 'notified', '{"key": "webhook:stripe:evt_43c7991237c1a6f93fd67311", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 20:19:26.371871+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (79, 'dispute_open', 'ch_01a2aedbbdb8881ef32218097814567f', 'dispute_opened', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_1b5a3c1eeb085ba8081432cd", "dispute_id": "du_add81c51a977c7f3bb30881e", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.397806+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (80, 'dispute_open', 'ch_01a2aedbbdb8881ef32218097814567f', 'case_dispute', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_1b5a3c1eeb085ba8081432cd", "dispute_id": "du_add81c51a977c7f3bb30881e", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.398253+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (81, 'dispute_open', 'ch_01a2aedbbdb8881ef32218097814567f', 'notified', '{"key": "webhook:stripe:evt_0fa2af95df79b8955f8fb777", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 20:19:26.447625+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (82, 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'notified', '{"key": "webhook:stripe:evt_5941a3cca4225dfe4ef38113", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:26.49849+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (83, 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'charge_succeeded', '{"trade_no": "pi_1a745d669c8db5f89e8139fd"}', '2026-12-25 20:19:26.499291+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (84, 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'notified', '{"key": "webhook:stripe:evt_e48109e8d18c1fd40a3f0d73", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 20:19:26.550273+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (85, 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'dispute_opened', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_1a745d669c8db5f89e8139fd", "dispute_id": "du_fc41d2f106548c7f1634d1bb", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.586111+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (86, 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'case_dispute', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_1a745d669c8db5f89e8139fd", "dispute_id": "du_fc41d2f106548c7f1634d1bb", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.586196+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (87, 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'notified', '{"key": "webhook:stripe:evt_2951b0ad36d2ea398c79bd52", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 20:19:26.613033+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (88, 'dispute_lost', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'notified', '{"key": "webhook:stripe:evt_ad3cf57f3ce578675785dde5", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:26.658471+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (89, 'dispute_lost', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'charge_succeeded', '{"trade_no": "pi_c56e8d73e8676260d03bb4a3"}', '2026-12-25 20:19:26.659123+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (90, 'dispute_lost', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'notified', '{"key": "webhook:stripe:evt_60bab760f3e881b792744933", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 20:19:26.702349+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (91, 'dispute_lost', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'dispute_opened', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_c56e8d73e8676260d03bb4a3", "dispute_id": "du_d50cb8eb5e7b2f5869946256", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.703917+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (92, 'dispute_lost', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'case_dispute', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_c56e8d73e8676260d03bb4a3", "dispute_id": "du_d50cb8eb5e7b2f5869946256", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.703993+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (93, 'dispute_lost', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'notified', '{"key": "webhook:stripe:evt_05eafb9a9e2e696b2bbf3484", "event": "dispute_opened", "provider": "stripe"}', '2026-12-25 20:19:26.762336+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (94, 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'notified', '{"key": "webhook:stripe:evt_c9390217b92809c1d4725ddd", "event": "dispute_won", "provider": "stripe"}', '2026-12-25 20:19:26.807266+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (97, 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'dispute_won', '{"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_1a745d669c8db5f89e8139fd", "dispute_id": "du_fc41d2f106548c7f1634d1bb", "respond_by": "2027-01-01T20:19:26+00:00"}', '2026-12-25 20:19:26.840239+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (98, 'dispute_won', 'ch_01a2aedbbe82873256f2d12604400664', 'notified', '{"key": "webhook:stripe:evt_9bec426064c68ecb12b8dd29", "event": "dispute_won", "provider": "stripe"}', '2026-12-25 20:19:26.85023+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (103, 'differsfee', 'ch_01a2aedbc0d68c7deb420d94ad82e54e', 'notified', '{"key": "webhook:wechat:2026122520192700000000000016", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:27.094591+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (104, 'differsfee', 'ch_01a2aedbc0d68c7deb420d94ad82e54e', 'charge_succeeded', '{"trade_no": "2026122520192700000000000016"}', '2026-12-25 20:19:27.095618+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (106, 'differsrefundmissing', 'ch_01a2aedbc11e8660c5185b0992a62b5a', 'notified', '{"key": "webhook:alipay:differsrefundmissing", "event": "paid", "provider": "alipay"}', '2026-12-25 20:19:27.18646+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (107, 'differsrefundmissing', 'ch_01a2aedbc11e8660c5185b0992a62b5a', 'charge_succeeded', '{"trade_no": "2026122520192700000000000017"}', '2026-12-25 20:19:27.187279+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (101, 'warned', 'ch_01a2aedbc0328d4da07094ac0d948303', 'notified', '{"key": "webhook:stripe:evt_b605a69948d15d4fa7b4e1ef", "event": "fraud_warning", "provider": "stripe"}', '2026-12-25 20:19:27.02417+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (102, 'listed', 'ch_listed', 'charge_succeeded', '{"trade_no": null}', '2026-12-25 20:19:27.021345+00', 'teahouse');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (105, 'warned', 'ch_01a2aedbc0328d4da07094ac0d948303', 'case_fraud_warning', '{"amount": 1000, "reason": "unauthorized_use_of_card", "provider": "stripe", "trade_no": "pi_43e34c75ff6ddd311ec20060", "dispute_id": "issfr_8003273591a9a29688f98daa"}', '2026-12-25 20:19:27.089186+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (111, 'differsdisputed', 'ch_01a2aedbc1bf8ef8ef8aa23c5096fa65', 'notified', '{"key": "webhook:2c2p:differsdisputed:2026122520192700000000000018", "event": "paid", "provider": "2c2p"}', '2026-12-25 20:19:27.306111+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (112, 'differsdisputed', 'ch_01a2aedbc1bf8ef8ef8aa23c5096fa65', 'charge_succeeded', '{"trade_no": "2026122520192700000000000018"}', '2026-12-25 20:19:27.308128+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (113, 'differsrefunded', 'ch_01a2aedbc22b8486141d887de63e6235', 'notified', '{"key": "webhook:stripe:evt_579651462fa4a2a8f0755a20", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:27.419141+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (114, 'differsrefunded', 'ch_01a2aedbc22b8486141d887de63e6235', 'charge_succeeded', '{"trade_no": "pi_86bc7c1e531ef15d7a980b4f"}', '2026-12-25 20:19:27.420211+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (115, 'differsmissing', 'ch_01a2aedbc2a184170a472092d3a509e9', 'notified', '{"key": "webhook:wechat:2026122520192700000000000021", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:27.536192+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (116, 'differsmissing', 'ch_01a2aedbc2a184170a472092d3a509e9', 'charge_succeeded', '{"trade_no": "2026122520192700000000000021"}', '2026-12-25 20:19:27.543532+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (117, 'differsamount', 'ch_01a2aedbc31d842c7ae1256e70973fa3', 'notified', '{"key": "webhook:alipay:differsamount", "event": "paid", "provider": "alipay"}', '2026-12-25 20:19:27.670567+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (118, 'differsamount', 'ch_01a2aedbc31d842c7ae1256e70973fa3', 'charge_succeeded', '{"trade_no": "2026122520192700000000000022"}', '2026-12-25 20:19:27.671641+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (125, 'differsrefunded', 'ch_01a2aedbc22b8486141d887de63e6235', 'notified', '{"key": "lookup:ch_01a2aedbc22b8486141d887de63e6235:79ecfe194580fe20798108cf93b92f7e", "event": "refund_partial", "provider": "stripe"}', '2026-12-25 20:19:33.607436+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (126, 'differsrefunded', 'ch_01a2aedbc22b8486141d887de63e6235', 'refund_succeeded', '{"amount": 500, "trade_no": "2026122520192700000000000020", "refund_id": "2026122520192700000000000020"}', '2026-12-25 20:19:33.854478+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (127, 'waiting', NULL, 'order_created', '{"amount": 1000, "currency": "CNY"}', '2026-12-25 20:19:35.002556+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (128, 'paid-wechat', 'ch_01a2aedbe0d940deb7705119bb425294', 'notified', '{"key": "webhook:wechat:0", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:35.345691+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (129, 'paid-wechat', 'ch_01a2aedbe0d940deb7705119bb425294', 'charge_succeeded', '{"trade_no": "t1"}', '2026-12-25 20:19:35.444658+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (130, 'paid-wechat', 'ch_01a2aedbe0d940deb7705119bb425294', 'case_second_payment', '{"amount": 1000, "paid_by": "ch_01a2aedbb68489153ee80985c4f7cee5", "provider": "wechat", "trade_no": "t1"}', '2026-12-25 20:19:35.533792+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (131, 'waiting', 'ch_01a2aedbdfe58f8706a4869ae71f9d2e', 'case_amount_mismatch', '{"amount": 999, "number": "waiting", "currency": "CNY", "provider": "wechat", "trade_no": "t2"}', '2026-12-25 20:19:35.65589+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (132, 'waiting', 'ch_01a2aedbdfe58f8706a4869ae71f9d2e', 'case_earlier_payment', '{"amount": 1000, "number": "waiting", "currency": "CNY", "provider": "wechat", "trade_no": "t3"}', '2026-12-25 20:19:35.727591+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (133, 'nowhere', NULL, 'case_unknown_order', '{"event": "paid", "amount": 1000, "number": "nowhere", "currency": "CNY", "provider": "wechat", "trade_no": "t4"}', '2026-12-25 20:19:35.819121+00', '');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (134, 'new', NULL, 'case_unknown_charge', '{"event": "paid", "amount": 1000, "number": "new", "currency": "CNY", "provider": "alipay", "trade_no": "t5"}', '2026-12-25 20:19:35.938663+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (135, 'sold-out', 'ch_01a2aedbadb68d62fe14cf4503ba71ad', 'notified', '{"key": "webhook:wechat:5", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:35.986892+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (136, 'sold-out', 'ch_01a2aedbadb68d62fe14cf4503ba71ad', 'charge_succeeded', '{"trade_no": "t6"}', '2026-12-25 20:19:36.002392+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (137, 'sold-out', 'ch_01a2aedbadb68d62fe14cf4503ba71ad', 'case_unverified_payment', '{"amount": 1000, "provider": "wechat", "trade_no": "t6"}', '2026-12-25 20:19:36.005101+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (138, 'stocked', 'ch_01a2aedbb58d821baffca368e77a7c59', 'notified', '{"key": "webhook:wechat:6", "event": "refund_undelivered", "provider": "wechat"}', '2026-12-25 20:19:36.082073+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (139, 'stocked', 'ch_01a2aedbb58d821baffca368e77a7c59', 'refund_pending', '{"amount": 500, "trade_no": "stocked-1", "refund_id": "stocked-1"}', '2026-12-25 20:19:36.150479+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (140, 'stocked', 'ch_01a2aedbb58d821baffca368e77a7c59', 'case_refund_undelivered', '{"amount": 500, "trade_no": "stocked-1", "refund_id": "stocked-1", "failure_code": "ABNORMAL"}', '2026-12-25 20:19:36.219332+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (141, 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'notified', '{"key": "webhook:stripe:7", "event": "refund_failed", "provider": "stripe"}', '2026-12-25 20:19:36.286527+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (142, 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'refund_failed', '{"amount": 1000, "trade_no": "re_c311ba1ba729860087bb76eb", "refund_id": "returned-1", "failure_code": "failed"}', '2026-12-25 20:19:36.317593+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (143, 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'case_refund_failed', '{"amount": 1000, "trade_no": "re_c311ba1ba729860087bb76eb", "refund_id": "returned-1", "failure_code": "failed"}', '2026-12-25 20:19:36.355999+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (144, 'paid-wechat', NULL, 'case_oversold', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.399507+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (145, 'paid-wechat', NULL, 'case_paid_after_close', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.400992+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (146, 'paid-wechat', NULL, 'case_refunded_twice', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.438752+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (147, 'paid-wechat', NULL, 'case_refunded_at_provider', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.440023+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (148, 'paid-wechat', NULL, 'case_missing_payment', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.493521+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (149, 'paid-wechat', NULL, 'case_paid_twice', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.494643+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (150, 'paid-wechat', NULL, 'case_missing_refund', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.495411+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (151, 'paid-wechat', NULL, 'case_payment_reversed', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.51459+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (152, 'paid-wechat', NULL, 'case_duplicate_line', '{"amount": 1000, "currency": "CNY", "provider": "wechat"}', '2026-12-25 20:19:36.515398+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (153, 'returned', 'ch_01a2aedbbb3b826744242ab920b0b248', 'operator_resolve_case', '{"kind": "refund_failed", "actor": "ann", "reason": "sent by bank transfer", "case_id": 18}', '2026-12-25 20:19:36.546455+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (154, 'late2c2p', 'ch_01a2aedbe631804adcd17a23f4acb914', 'notified', '{"key": "webhook:2c2p:late2c2p:2026122520193600000000000027", "event": "paid", "provider": "2c2p"}', '2026-12-25 20:19:36.646519+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (155, 'late2c2p', 'ch_01a2aedbe631804adcd17a23f4acb914', 'charge_succeeded', '{"trade_no": "2026122520193600000000000027"}', '2026-12-25 20:19:36.647824+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (108, 'differsrefundmissing', 'ch_01a2aedbc11e8660c5185b0992a62b5a', 'refund_started', '{"amount": 300, "refund_id": "differsrefundmissing1"}', '2026-12-25 20:19:27.247805+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (109, 'differsrefundmissing', 'ch_01a2aedbc11e8660c5185b0992a62b5a', 'refund_succeeded', '{"amount": 300, "trade_no": "2026122520192700000000000017", "refund_id": "differsrefundmissing1"}', '2026-12-25 20:19:27.287831+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (110, 'differsrefundmissing', 'ch_01a2aedbc11e8660c5185b0992a62b5a', 'notified', '{"key": "webhook:alipay:differsrefundmissing:refund:differsrefundmissing1", "event": "refund_partial", "provider": "alipay"}', '2026-12-25 20:19:27.296548+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (119, 'differsrefunded', NULL, 'case_unknown_refund', '{"day": "2026-12-25", "known": 0, "amount": -500, "number": "ch_01a2aedbc22b8486141d887de63e6235", "currency": "USD", "provider": "stripe", "trade_no": "pi_86bc7c1e531ef15d7a980b4f", "refund_no": "2026122520192700000000000020"}', '2026-12-25 20:19:28.716524+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (120, 'differsamount', 'ch_01a2aedbc31d842c7ae1256e70973fa3', 'case_other_amount', '{"day": "2026-12-26", "known": 1000, "amount": 1100, "number": "differsamount", "currency": "CNY", "provider": "alipay", "trade_no": "2026122520192700000000000022"}', '2026-12-25 20:19:30.176049+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (121, 'unsent', NULL, 'case_unknown_payment', '{"day": "2026-12-26", "known": 0, "amount": 1000, "number": "unsent", "currency": "CNY", "provider": "alipay", "trade_no": "2026122520192700000000000023"}', '2026-12-25 20:19:30.235395+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (122, 'stocked', NULL, 'case_unknown_payment', '{"day": "2026-12-26", "known": 0, "amount": 1000, "number": "stocked", "currency": "CNY", "provider": "alipay", "trade_no": "2026122520192700000000000024"}', '2026-12-25 20:19:30.25472+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (123, 'differsfee', 'ch_01a2aedbc0d68c7deb420d94ad82e54e', 'case_unexpected_fee', '{"day": "2026-12-26", "known": 1000, "amount": 1000, "number": "differsfee", "currency": "CNY", "provider": "wechat", "trade_no": "2026122520192700000000000016"}', '2026-12-25 20:19:30.920295+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (124, 'differsdisputed', NULL, 'case_disputed', '{"day": "2026-12-26", "known": 0, "amount": -1000, "number": "differsdisputed", "currency": "SGD", "provider": "2c2p", "trade_no": "2026122520192700000000000018"}', '2026-12-25 20:19:32.279403+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (193, 'dying2c2p', 'ch_01a2aedbe7b680a93b85e7f02a00d538', 'refund_started', '{"amount": 300, "refund_id": "dying2c2p1"}', '2026-12-25 20:19:38.699448+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (194, 'dyingalipay', 'ch_01a2aedbe96f8284456fad4274f18118', 'refund_started', '{"amount": 300, "refund_id": "dyingalipay1"}', '2026-12-25 20:19:38.731004+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (195, 'dyingstripe', 'ch_01a2aedbecb187548385cd9732eb874f', 'refund_started', '{"amount": 300, "refund_id": "dyingstripe1"}', '2026-12-25 20:19:38.775405+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (196, 'dyingwechat', 'ch_01a2aedbeb728f33aaf2f5e9195ba52f', 'refund_started', '{"amount": 300, "refund_id": "dyingwechat1"}', '2026-12-25 20:19:38.776981+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (222, 'given-back', 'ch_01a2aedbed8e8efefc1c6cb506cd4db7', 'refund_unanswered', '{"refund_id": "given-up-1"}', '2026-12-25 20:19:42.89467+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (156, 'late2c2p', 'ch_01a2aedbe631804adcd17a23f4acb914', 'refund_started', '{"amount": 300, "refund_id": "late2c2p1"}', '2026-12-25 20:19:36.842022+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (157, 'late2c2p', 'ch_01a2aedbe631804adcd17a23f4acb914', 'refund_failed', '{"amount": 300, "refund_id": "late2c2p1", "failure_code": "44"}', '2026-12-25 20:19:36.872206+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (158, 'paid2c2p', 'ch_01a2aedbe74a8cf2f99fdc50e9766cb3', 'notified', '{"key": "webhook:2c2p:paid2c2p:2026122520193600000000000028", "event": "paid", "provider": "2c2p"}', '2026-12-25 20:19:36.942321+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (159, 'paid2c2p', 'ch_01a2aedbe74a8cf2f99fdc50e9766cb3', 'charge_succeeded', '{"trade_no": "2026122520193600000000000028"}', '2026-12-25 20:19:36.942867+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (160, 'dying2c2p', 'ch_01a2aedbe7b680a93b85e7f02a00d538', 'notified', '{"key": "webhook:2c2p:dying2c2p:2026122520193700000000000029", "event": "paid", "provider": "2c2p"}', '2026-12-25 20:19:37.023027+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (161, 'dying2c2p', 'ch_01a2aedbe7b680a93b85e7f02a00d538', 'charge_succeeded', '{"trade_no": "2026122520193700000000000029"}', '2026-12-25 20:19:37.023814+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (162, 'latealipay', 'ch_01a2aedbe819810a4e5ff4d8f8611e82', 'notified', '{"key": "webhook:alipay:latealipay", "event": "paid", "provider": "alipay"}', '2026-12-25 20:19:37.138893+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (163, 'latealipay', 'ch_01a2aedbe819810a4e5ff4d8f8611e82', 'charge_succeeded', '{"trade_no": "2026122520193700000000000031"}', '2026-12-25 20:19:37.13975+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (164, 'latealipay', 'ch_01a2aedbe819810a4e5ff4d8f8611e82', 'refund_started', '{"amount": 300, "refund_id": "latealipay1"}', '2026-12-25 20:19:37.286612+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (165, 'latealipay', 'ch_01a2aedbe819810a4e5ff4d8f8611e82', 'refund_failed', '{"amount": 300, "refund_id": "latealipay1", "request_id": "01ad2eded545113fa624049f3deb4a7e", "failure_code": "ACQ.SELLER_BALANCE_NOT_ENOUGH"}', '2026-12-25 20:19:37.300693+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (166, 'paidalipay', 'ch_01a2aedbe911863788847219d74b49c4', 'notified', '{"key": "webhook:alipay:paidalipay", "event": "paid", "provider": "alipay"}', '2026-12-25 20:19:37.393974+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (167, 'paidalipay', 'ch_01a2aedbe911863788847219d74b49c4', 'charge_succeeded', '{"trade_no": "2026122520193700000000000032"}', '2026-12-25 20:19:37.394754+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (168, 'dyingalipay', 'ch_01a2aedbe96f8284456fad4274f18118', 'notified', '{"key": "webhook:alipay:dyingalipay", "event": "paid", "provider": "alipay"}', '2026-12-25 20:19:37.490736+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (169, 'dyingalipay', 'ch_01a2aedbe96f8284456fad4274f18118', 'charge_succeeded', '{"trade_no": "2026122520193700000000000033"}', '2026-12-25 20:19:37.491584+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (170, 'latewechat', 'ch_01a2aedbe9ff89cfd8798e7881ae2e05', 'notified', '{"key": "webhook:wechat:2026122520193700000000000035", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:37.642483+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (171, 'latewechat', 'ch_01a2aedbe9ff89cfd8798e7881ae2e05', 'charge_succeeded', '{"trade_no": "2026122520193700000000000035"}', '2026-12-25 20:19:37.643235+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (172, 'latewechat', 'ch_01a2aedbe9ff89cfd8798e7881ae2e05', 'refund_started', '{"amount": 300, "refund_id": "latewechat1"}', '2026-12-25 20:19:37.755507+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (173, 'latewechat', 'ch_01a2aedbe9ff89cfd8798e7881ae2e05', 'refund_failed', '{"amount": 300, "refund_id": "latewechat1", "request_id": "7A1625E31339C8E5A5F8BBE3B6AFDCF6", "failure_code": "NOT_ENOUGH"}', '2026-12-25 20:19:37.808831+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (174, 'paidwechat', 'ch_01a2aedbeb04844a8f17b0a615ea1865', 'notified', '{"key": "webhook:wechat:2026122520193700000000000036", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:37.890447+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (175, 'paidwechat', 'ch_01a2aedbeb04844a8f17b0a615ea1865', 'charge_succeeded', '{"trade_no": "2026122520193700000000000036"}', '2026-12-25 20:19:37.909663+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (176, 'dyingwechat', 'ch_01a2aedbeb728f33aaf2f5e9195ba52f', 'notified', '{"key": "webhook:wechat:2026122520193700000000000037", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:38.005+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (177, 'dyingwechat', 'ch_01a2aedbeb728f33aaf2f5e9195ba52f', 'charge_succeeded', '{"trade_no": "2026122520193700000000000037"}', '2026-12-25 20:19:38.042056+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (178, 'latestripe', 'ch_01a2aedbec1b87a4a42d7b18181d6c42', 'notified', '{"key": "webhook:stripe:evt_a7d2da010358e2a23ca1c193", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:38.182423+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (179, 'latestripe', 'ch_01a2aedbec1b87a4a42d7b18181d6c42', 'charge_succeeded', '{"trade_no": "pi_22dd9bd97e9b8d795ea2d58d"}', '2026-12-25 20:19:38.183279+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (180, 'latestripe', 'ch_01a2aedbec1b87a4a42d7b18181d6c42', 'refund_started', '{"amount": 300, "refund_id": "latestripe1"}', '2026-12-25 20:19:38.20676+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (181, 'latestripe', 'ch_01a2aedbec1b87a4a42d7b18181d6c42', 'refund_failed', '{"amount": 300, "refund_id": "latestripe1", "request_id": "req_b314346355dd47", "failure_code": "charge_disputed"}', '2026-12-25 20:19:38.22522+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (182, 'paidstripe', 'ch_01a2aedbec808c88ef2aebf0dc43f143', 'notified', '{"key": "webhook:stripe:evt_36bc1702365b2332437bc212", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:38.265397+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (183, 'paidstripe', 'ch_01a2aedbec808c88ef2aebf0dc43f143', 'charge_succeeded', '{"trade_no": "pi_7998a512773a06bda0775036"}', '2026-12-25 20:19:38.26781+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (184, 'dyingstripe', 'ch_01a2aedbecb187548385cd9732eb874f', 'notified', '{"key": "webhook:stripe:evt_f8506d147634c0d9ef05e27c", "event": "paid", "provider": "stripe"}', '2026-12-25 20:19:38.306258+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (185, 'dyingstripe', 'ch_01a2aedbecb187548385cd9732eb874f', 'charge_succeeded', '{"trade_no": "pi_9ac88464829e651d7aa5cdff"}', '2026-12-25 20:19:38.312141+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (186, 'waitingstripe', 'ch_01a2aedbece48445c3e5f26324ea04dd', 'charge_pending', '{"trade_no": "pi_3bfd33af0d56810db152ea31"}', '2026-12-25 20:19:38.352287+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (187, 'refunding', 'ch_01a2aedbed0e8815a472fa2ba609f725', 'notified', '{"key": "webhook:wechat:2026122520193800000000000043", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:38.41173+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (188, 'refunding', 'ch_01a2aedbed0e8815a472fa2ba609f725', 'charge_succeeded', '{"trade_no": "2026122520193800000000000043"}', '2026-12-25 20:19:38.412293+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (189, 'given-back', 'ch_01a2aedbed8e8efefc1c6cb506cd4db7', 'notified', '{"key": "webhook:wechat:2026122520193800000000000044", "event": "paid", "provider": "wechat"}', '2026-12-25 20:19:38.534639+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (190, 'given-back', 'ch_01a2aedbed8e8efefc1c6cb506cd4db7', 'charge_succeeded', '{"trade_no": "2026122520193800000000000044"}', '2026-12-25 20:19:38.563117+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (191, 'refunding', 'ch_01a2aedbed0e8815a472fa2ba609f725', 'refund_started', '{"amount": 300, "refund_id": "pending-1"}', '2026-12-25 20:19:38.615983+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (192, 'refunding', 'ch_01a2aedbed0e8815a472fa2ba609f725', 'refund_pending', '{"amount": 300, "trade_no": "2026122520193800000000000045", "refund_id": "pending-1"}', '2026-12-25 20:19:38.638913+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (201, 'unclearwechat', 'ch_01a2aedbfb0d881125d5e092536f3a69', 'charge_in_doubt', '{}', '2026-12-25 20:19:42.010544+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (202, 'paidstripe', 'ch_01a2aedbec808c88ef2aebf0dc43f143', 'refund_started', '{"amount": 300, "refund_id": "paidstripe1"}', '2026-12-25 20:19:42.052912+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (203, 'paidstripe', 'ch_01a2aedbec808c88ef2aebf0dc43f143', 'refund_unanswered', '{"refund_id": "paidstripe1"}', '2026-12-25 20:19:42.065919+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (204, 'paidstripe', 'ch_01a2aedbec808c88ef2aebf0dc43f143', 'refund_in_doubt', '{"amount": 300, "refund_id": "paidstripe1"}', '2026-12-25 20:19:42.091104+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (205, 'unclearstripe', 'ch_01a2aedbfb8c8faf5c2762baf61960cf', 'charge_unanswered', '{}', '2026-12-25 20:19:42.118779+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (206, 'unclearstripe', 'ch_01a2aedbfb8c8faf5c2762baf61960cf', 'charge_in_doubt', '{}', '2026-12-25 20:19:42.155225+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (207, 'paid2c2p', 'ch_01a2aedbe74a8cf2f99fdc50e9766cb3', 'refund_started', '{"amount": 300, "refund_id": "paid2c2p1"}', '2026-12-25 20:19:42.176729+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (197, 'paidwechat', 'ch_01a2aedbeb04844a8f17b0a615ea1865', 'refund_started', '{"amount": 300, "refund_id": "paidwechat1"}', '2026-12-25 20:19:41.904876+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (198, 'paidwechat', 'ch_01a2aedbeb04844a8f17b0a615ea1865', 'refund_unanswered', '{"refund_id": "paidwechat1"}', '2026-12-25 20:19:41.931006+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (215, 'unclearalipay', 'ch_01a2aedbfcf78151e372cdfbfa3cdfc5', 'charge_unanswered', '{}', '2026-12-25 20:19:42.470581+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (217, 'in-doubt', 'ch_01a2aedbfd25852bcb8415d889dfb0f6', 'charge_unanswered', '{}', '2026-12-25 20:19:42.561673+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (219, 'given-up', 'ch_01a2aedbfd7a81499ff9f9643c648d35', 'charge_unanswered', '{}', '2026-12-25 20:19:42.649691+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (220, 'given-up', 'ch_01a2aedbfd7a81499ff9f9643c648d35', 'charge_in_doubt', '{}', '2026-12-25 20:19:42.741767+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (212, 'paidalipay', 'ch_01a2aedbe911863788847219d74b49c4', 'refund_started', '{"amount": 300, "refund_id": "paidalipay1"}', '2026-12-25 20:19:42.384424+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (213, 'paidalipay', 'ch_01a2aedbe911863788847219d74b49c4', 'refund_unanswered', '{"refund_id": "paidalipay1"}', '2026-12-25 20:19:42.412204+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (214, 'paidalipay', 'ch_01a2aedbe911863788847219d74b49c4', 'refund_in_doubt', '{"amount": 300, "refund_id": "paidalipay1"}', '2026-12-25 20:19:42.445902+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (216, 'unclearalipay', 'ch_01a2aedbfcf78151e372cdfbfa3cdfc5', 'charge_in_doubt', '{}', '2026-12-25 20:19:42.499385+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (218, 'in-doubt', 'ch_01a2aedbfd25852bcb8415d889dfb0f6', 'charge_in_doubt', '{}', '2026-12-25 20:19:42.584185+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (221, 'given-back', 'ch_01a2aedbed8e8efefc1c6cb506cd4db7', 'refund_started', '{"amount": 300, "refund_id": "given-up-1"}', '2026-12-25 20:19:42.835746+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (223, 'given-back', 'ch_01a2aedbed8e8efefc1c6cb506cd4db7', 'refund_in_doubt', '{"amount": 300, "refund_id": "given-up-1"}', '2026-12-25 20:19:42.936634+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (224, 'given-up', 'ch_01a2aedbfd7a81499ff9f9643c648d35', 'operator_release', '{"actor": "ann", "reason": "the buyer gave up"}', '2026-12-25 20:19:43.754947+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (225, 'given-up', 'ch_01a2aedbfd7a81499ff9f9643c648d35', 'charge_released', '{"failure_code": "operator"}', '2026-12-25 20:19:43.890678+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (226, 'given-back', 'ch_01a2aedbed8e8efefc1c6cb506cd4db7', 'operator_release', '{"actor": "ann", "amount": 300, "reason": "the buyer gave up", "refund_id": "given-up-1"}', '2026-12-25 20:19:44.595684+00', 'shop');
INSERT INTO payments.journal OVERRIDING SYSTEM VALUE VALUES (227, 'given-back', 'ch_01a2aedbed8e8efefc1c6cb506cd4db7', 'refund_released', '{"amount": 300, "refund_id": "given-up-1", "failure_code": "operator"}', '2026-12-25 20:19:44.800788+00', 'shop');


--
-- Data for Name: movements; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.movements VALUES ('paidwechat1', 'paidwechat', 'shop', 'refund-paidwechat1', 1798229981843976, 'wechat', '', 300, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:43.96232+00', '2026-12-25 20:19:41.86895+00', 0, '2026-12-25 20:19:41.86895+00', '2026-12-25 20:19:41.962078+00', 'refund', 'ch_01a2aedbeb04844a8f17b0a615ea1865', 'paidwechat1', 'd6bb00bb8dc3a8914e6f8e96e69f0931', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'N7O7MPFOEHGG4KGADSC2RB5KCS');
INSERT INTO payments.movements VALUES ('ch_01a2aedbb9a38c51aa47998a98effd9d', 'repaid', 'shop', 'charge-repaid', 1798229965225648, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_0bbde5fb845adc02c17f6326', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:25.225648+00', '2026-12-25 20:19:25.354394+00', 'charge', NULL, 'ch_01a2aedbb9a38c51aa47998a98effd9d', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:25.225648+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbbcbb8719cae2142fb905600b', 'declined', 'shop', 'charge-declined', 1798229966017826, 'stripe', '', 1000, 'USD', 1, 'failed', 'pi_3a4e60937453413fc67f294e', '{}', 'refused', 'insufficient_funds', 'Your card was declined.', NULL, '-infinity', 0, '2026-12-25 20:19:26.017826+00', '2026-12-25 20:19:26.077987+00', 'charge', NULL, 'ch_01a2aedbbcbb8719cae2142fb905600b', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:26.017826+00', '', NULL, NULL, false, true, false, true, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('refused-1', 'paid-wechat', 'shop', 'refund-refused-1', 0, 'wechat', '', 300, 'CNY', 1, 'failed', NULL, '{}', 'refused', 'NOT_ENOUGH', '基本账户余额不足，请充值后重新发起', NULL, '-infinity', 0, '2026-12-25 20:19:26.182583+00', '2026-12-25 20:19:26.223024+00', 'refund', 'ch_01a2aedbb68489153ee80985c4f7cee5', 'refused-1', '327b4065ca38eaaba3e48a288c1f5308', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, '6EDKDCWZPWT77ZQYCSMW6GTELM');
INSERT INTO payments.movements VALUES ('ch_01a2aedbbdb8881ef32218097814567f', 'dispute_open', 'shop', 'charge-dispute_open', 1798229966272397, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_1b5a3c1eeb085ba8081432cd', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:26.272397+00', '2026-12-25 20:19:26.304423+00', 'charge', NULL, 'ch_01a2aedbbdb8881ef32218097814567f', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:26.272397+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('dp_09a401e864f94169be17c6136f6be4ad', 'dispute_open', 'shop', '', 0, 'stripe', '', 1000, 'USD', 1, 'pending', 'du_add81c51a977c7f3bb30881e', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:26.382257+00', '2026-12-25 20:19:26.38963+00', 'dispute', 'ch_01a2aedbbdb8881ef32218097814567f', 'dp_09a401e864f94169be17c6136f6be4ad', '', NULL, '', NULL, NULL, false, false, false, false, false, 0, NULL, '2026-12-25 20:19:26.361419+00', NULL);
INSERT INTO payments.movements VALUES ('returned-1', 'returned', 'shop', 'refund-returned-1', 0, 'stripe', '', 1000, 'USD', 1, 'failed', 're_c311ba1ba729860087bb76eb', '{}', 'returned', 'failed', NULL, NULL, '-infinity', 0, '2026-12-25 20:19:25.759181+00', '2026-12-25 20:19:36.288297+00', 'refund', 'ch_01a2aedbbb3b826744242ab920b0b248', 'returned-1', 'cb828076cdf0b5e3ab208e8378678910', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'UFO72CDC45AY4Y53352XDREO2K');
INSERT INTO payments.movements VALUES ('ch_01a2aedbc0d68c7deb420d94ad82e54e', 'differsfee', 'shop', 'charge-differsfee', 1798229967063265, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520192700000000000016', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:27.063265+00', '2026-12-25 20:19:27.094971+00', 'charge', NULL, 'differsfee', '', '2036-11-27 20:19:27.063265+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('dp_0502843e3a034ba2a69247d058dff47d', 'dispute_lost', 'shop', '', 0, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'du_d50cb8eb5e7b2f5869946256', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:26.702859+00', '2026-12-25 20:19:26.828601+00', 'dispute', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'dp_0502843e3a034ba2a69247d058dff47d', '', NULL, '', NULL, NULL, false, false, false, false, false, 0, NULL, '2026-12-25 20:19:26.80903+00', NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbbf3180fffe5624cb02b74874', 'dispute_lost', 'shop', 'charge-dispute_lost', 1798229966645733, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_c56e8d73e8676260d03bb4a3', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:26.645733+00', '2026-12-25 20:19:26.658675+00', 'charge', NULL, 'ch_01a2aedbbf3180fffe5624cb02b74874', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:26.645733+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbbe82873256f2d12604400664', 'dispute_won', 'shop', 'charge-dispute_won', 1798229966479808, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_1a745d669c8db5f89e8139fd', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:26.479808+00', '2026-12-25 20:19:26.498692+00', 'charge', NULL, 'ch_01a2aedbbe82873256f2d12604400664', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:26.479808+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('dp_26631509b95f442aab4af772c7d0352a', 'dispute_won', 'shop', '', 0, 'stripe', '', 1000, 'USD', 1, 'failed', 'du_fc41d2f106548c7f1634d1bb', '{}', 'refused', NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:26.550749+00', '2026-12-25 20:19:26.825389+00', 'dispute', 'ch_01a2aedbbe82873256f2d12604400664', 'dp_26631509b95f442aab4af772c7d0352a', '', NULL, '', NULL, NULL, false, false, false, false, false, 0, NULL, '2026-12-25 20:19:26.804069+00', NULL);
INSERT INTO payments.movements VALUES ('differsrefundmissing1', 'differsrefundmissing', 'shop', 'refund-differsrefundmissing1', 0, 'alipay', '', 300, 'CNY', 1, 'succeeded', '2026122520192700000000000017', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:27.244822+00', '2026-12-25 20:19:27.28736+00', 'refund', 'ch_01a2aedbc11e8660c5185b0992a62b5a', 'differsrefundmissing1', 'd46e63670b850cce61b58a29aa2485a2', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'XZ2UHTGQ2BGIU7HN6FNJDF4LJE');
INSERT INTO payments.movements VALUES ('ch_01a2aedbc11e8660c5185b0992a62b5a', 'differsrefundmissing', 'shop', 'charge-differsrefundmissing', 1798229967138569, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122520192700000000000017', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:27.138569+00', '2026-12-25 20:19:27.18673+00', 'charge', NULL, 'differsrefundmissing', '', '2036-11-27 20:19:27.138569+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbbb3b826744242ab920b0b248', 'returned', 'shop', 'charge-returned', 1798229965627861, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_40c12be1532a4f0b8765e203', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:25.627861+00', '2026-12-25 20:19:25.658+00', 'charge', NULL, 'ch_01a2aedbbb3b826744242ab920b0b248', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:25.627861+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('2026122520192700000000000020', 'differsrefunded', 'shop', '', 0, 'stripe', '', 500, 'USD', 1, 'succeeded', '2026122520192700000000000020', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:33.80536+00', '2026-12-25 20:19:33.815473+00', 'refund', 'ch_01a2aedbc22b8486141d887de63e6235', '2026122520192700000000000020', '', NULL, '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbb3f288f30a7cd903f92138a1', 'closed', 'shop', 'charge-closed', 1798229963773662, 'wechat', '', 1000, 'CNY', 1, 'failed', NULL, '{"code_url": "http://127.0.0.1:14550/pay/c5c06080c428d4a9"}', 'closed', 'closed', 'the order was closed unpaid', NULL, '-infinity', 1, '2026-12-25 20:19:23.773662+00', '2026-12-25 20:19:24.06696+00', 'charge', NULL, 'closed', '', '2026-12-25 22:19:23.790936+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbc1bf8ef8ef8aa23c5096fa65', 'differsdisputed', 'shop', 'charge-differsdisputed', 1798229967296917, '2c2p', '', 1000, 'SGD', 1, 'succeeded', '2026122520192700000000000018', '{"payment_url": "http://127.0.0.1:14550/pay/89473baa04332436", "payment_token": "NDQ5YzVhZjc2NzA1ODlhYjdkM2U4ZjM3ZTE0OTBkNWQyMzk4ZTFiNGE5ZmVlMDY5Zjk3M2E5YTQyY2E4YzYyZg=="}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:27.296917+00', '2026-12-25 20:19:27.306491+00', 'charge', NULL, 'differsdisputed', '', '2026-12-25 20:49:27.298865+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('late2c2p1', 'late2c2p', 'shop', 'refund-late2c2p1', 0, '2c2p', '', 300, 'SGD', 1, 'failed', NULL, '{}', 'refused', '44', 'Refund rejected.', NULL, '-infinity', 0, '2026-12-25 20:19:36.771538+00', '2026-12-25 20:19:36.870874+00', 'refund', 'ch_01a2aedbe631804adcd17a23f4acb914', 'late2c2p1', '0b9d82c36ca7a90e748a4b75e723e0ee', NULL, '', NULL, NULL, false, true, false, true, false, 0, NULL, NULL, 'MCPLIQQ6V3Z6YSSV2N3FVCTZB2');
INSERT INTO payments.movements VALUES ('ch_01a2aedbc2a184170a472092d3a509e9', 'differsmissing', 'shop', 'charge-differsmissing', 1798229967522314, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520192700000000000021', '{"code_url": "http://127.0.0.1:14550/pay/b8b0a168a031dbce"}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:27.522314+00', '2026-12-25 20:19:27.536568+00', 'charge', NULL, 'differsmissing', '', '2026-12-25 22:19:27.530035+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbdfe58f8706a4869ae71f9d2e', 'waiting', 'shop', 'charge-waiting', 1798229975048322, 'wechat', '', 1000, 'CNY', 1, 'pending', NULL, '{"code_url": "http://127.0.0.1:14550/pay/edf99e4df9b0e730"}', NULL, NULL, NULL, '2026-12-25 20:19:48.588995+00', '-infinity', 1, '2026-12-25 20:19:35.081179+00', '2026-12-25 20:19:35.165698+00', 'charge', NULL, 'waiting', '', '2026-12-25 22:19:35.154709+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbc31d842c7ae1256e70973fa3', 'differsamount', 'shop', 'charge-differsamount', 1798229967647689, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122520192700000000000022', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:27.647689+00', '2026-12-25 20:19:27.670933+00', 'charge', NULL, 'differsamount', '', '2036-11-27 20:19:27.647689+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbc22b8486141d887de63e6235', 'differsrefunded', 'shop', 'charge-differsrefunded', 1798229967404851, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_86bc7c1e531ef15d7a980b4f', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:27.404851+00', '2026-12-25 20:19:27.419503+00', 'charge', NULL, 'ch_01a2aedbc22b8486141d887de63e6235', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:27.404851+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbe631804adcd17a23f4acb914', 'late2c2p', 'shop', 'charge-late2c2p', 1798229976628832, '2c2p', '', 1000, 'SGD', 1, 'succeeded', '2026122520193600000000000027', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:36.628832+00', '2026-12-25 20:19:36.646856+00', 'charge', NULL, 'late2c2p', '', '2036-11-27 20:19:36.628832+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbe7b680a93b85e7f02a00d538', 'dying2c2p', 'shop', 'charge-dying2c2p', 1798229977015175, '2c2p', '', 1000, 'SGD', 1, 'succeeded', '2026122520193700000000000029', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:37.015175+00', '2026-12-25 20:19:37.023317+00', 'charge', NULL, 'dying2c2p', '', '2036-11-27 20:19:37.015175+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbe74a8cf2f99fdc50e9766cb3', 'paid2c2p', 'shop', 'charge-paid2c2p', 1798229976929711, '2c2p', '', 1000, 'SGD', 1, 'succeeded', '2026122520193600000000000028', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:36.929711+00', '2026-12-25 20:19:36.942527+00', 'charge', NULL, 'paid2c2p', '', '2036-11-27 20:19:36.929711+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('latealipay1', 'latealipay', 'shop', 'refund-latealipay1', 0, 'alipay', '', 300, 'CNY', 1, 'failed', NULL, '{}', 'refused', 'ACQ.SELLER_BALANCE_NOT_ENOUGH', '商户余额不足', NULL, '-infinity', 0, '2026-12-25 20:19:37.240957+00', '2026-12-25 20:19:37.299977+00', 'refund', 'ch_01a2aedbe819810a4e5ff4d8f8611e82', 'latealipay1', '6c7580bd52ed17045828a61ea1bd2329', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, '5S7MTCKB2YSFK2GDFVEK6NIHZL');
INSERT INTO payments.movements VALUES ('ch_01a2aedbe819810a4e5ff4d8f8611e82', 'latealipay', 'shop', 'charge-latealipay', 1798229977117882, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122520193700000000000031', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:37.117882+00', '2026-12-25 20:19:37.139206+00', 'charge', NULL, 'latealipay', '', '2036-11-27 20:19:37.117882+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbe8168a4f9c6a448fb3e911f7', 'waiting2c2p', 'shop', 'charge-waiting2c2p', 1798229977110789, '2c2p', '', 1000, 'SGD', 1, 'pending', NULL, '{"payment_url": "http://127.0.0.1:14550/pay/9942cb000f745031", "payment_token": "M2Q0Yzg4N2NmOWJkMTQ3Y2RiNGQ4ZGNiOWI1M2E2Mzg4MTUxMTc2MjMxZDU2ZjQ1YTE1Yjk2ODYwYjI2N2FlYw=="}', NULL, NULL, NULL, '2026-12-25 20:19:50.308569+00', '-infinity', 1, '2026-12-25 20:19:37.110789+00', '2026-12-25 20:19:37.112757+00', 'charge', NULL, 'waiting2c2p', '', '2026-12-25 20:49:37.112344+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('parted-1', 'parted', 'shop', 'refund-parted-1', 0, 'wechat', '', 300, 'CNY', 1, 'succeeded', '2026122520192400000000000006', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:24.724759+00', '2026-12-25 20:19:24.904843+00', 'refund', 'ch_01a2aedbb706884a27788b113be4a052', 'parted-1', 'f0639def4722be9c9490cbf92a715f51', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'H7P45PKYZIJ7YRBFIBYWWVNBOJ');
INSERT INTO payments.movements VALUES ('ch_01a2aedbb68489153ee80985c4f7cee5', 'paid-wechat', 'shop', 'charge-paid-wechat', 1798229964424428, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520192400000000000004', '{"code_url": "http://127.0.0.1:14550/pay/db15017bd32d09f4"}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:24.424428+00', '2026-12-25 20:19:24.466826+00', 'charge', NULL, 'paid-wechat', '', '2026-12-25 22:19:24.441934+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_listed', 'listed', 'teahouse', 'k', 1798229966996517, 'alipay', '', 1000, 'CNY', 1, 'succeeded', NULL, '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:26.996517+00', '2026-12-25 20:19:27.021345+00', 'charge', NULL, 'listed', '', NULL, 'teahouse', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbb706884a27788b113be4a052', 'parted', 'shop', 'charge-parted', 1798229964550994, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520192400000000000005', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:24.550994+00', '2026-12-25 20:19:24.575199+00', 'charge', NULL, 'parted', '', '2036-11-27 20:19:24.550994+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbc0328d4da07094ac0d948303', 'warned', 'shop', 'charge-warned', 1798229966898578, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_43e34c75ff6ddd311ec20060', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:26.898578+00', '2026-12-25 20:19:26.916443+00', 'charge', NULL, 'ch_01a2aedbc0328d4da07094ac0d948303', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:26.898578+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('repaid-1', 'repaid', 'shop', 'refund-repaid-1', 0, 'stripe', '', 1000, 'USD', 1, 'succeeded', 're_d99b5555e5e2e53fe45d8616', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:25.537257+00', '2026-12-25 20:19:25.598378+00', 'refund', 'ch_01a2aedbb9a38c51aa47998a98effd9d', 'repaid-1', '249852e6b25d97f8329d357aacd6a1be', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'Y3QASAG5TPZGAZPBM3MIRZMEW3');
INSERT INTO payments.movements VALUES ('ch_01a2aedbe0d940deb7705119bb425294', 'paid-wechat', 'shop', '', 0, 'wechat', '', 1000, 'CNY', 1, 'succeeded', 't1', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:35.257422+00', '2026-12-25 20:19:35.349305+00', 'charge', NULL, NULL, '', NULL, '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbadb68d62fe14cf4503ba71ad', 'sold-out', 'shop', 'charge-sold-out', 1798229962185789, 'wechat', '', 1000, 'CNY', 1, 'succeeded', 't6', '{"code_url": "http://127.0.0.1:14550/pay/99587ddf87e058d0"}', NULL, NULL, NULL, NULL, '-infinity', 1, '2026-12-25 20:19:22.341352+00', '2026-12-25 20:19:35.9874+00', 'charge', NULL, 'sold-out', '', '2026-12-25 22:19:22.520891+00', '', NULL, NULL, false, false, false, false, true, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbb58d821baffca368e77a7c59', 'stocked', 'shop', 'charge-stocked', 1798229964174083, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520192400000000000003', '{"code_url": "http://127.0.0.1:14550/pay/1c930e60ac823d3e"}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:24.175207+00', '2026-12-25 20:19:24.276659+00', 'charge', NULL, 'stocked', '', '2026-12-25 22:19:24.211887+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('stocked-1', 'stocked', 'shop', '', 0, 'wechat', '', 500, 'CNY', 1, 'pending', 'stocked-1', '{}', NULL, NULL, NULL, '2026-12-25 20:20:36.149502+00', '-infinity', 0, '2026-12-25 20:19:36.119646+00', '2026-12-25 20:19:36.121339+00', 'refund', 'ch_01a2aedbb58d821baffca368e77a7c59', 'stocked-1', '', NULL, '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbe9d385f8c4faf608f0e84c5b', 'waitingalipay', 'shop', 'charge-waitingalipay', 1798229977557242, 'alipay', 'native', 1000, 'CNY', 1, 'pending', NULL, '{"code_url": "http://127.0.0.1:14550/pay/90f09d6be8dfc568"}', NULL, NULL, NULL, '2026-12-25 20:19:50.208015+00', '-infinity', 1, '2026-12-25 20:19:37.557242+00', '2026-12-25 20:19:37.597721+00', 'charge', NULL, 'waitingalipay', '', '2026-12-25 22:19:37.574+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbe911863788847219d74b49c4', 'paidalipay', 'shop', 'charge-paidalipay', 1798229977374206, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122520193700000000000032', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:37.374206+00', '2026-12-25 20:19:37.394258+00', 'charge', NULL, 'paidalipay', '', '2036-11-27 20:19:37.374206+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbe96f8284456fad4274f18118', 'dyingalipay', 'shop', 'charge-dyingalipay', 1798229977460889, 'alipay', 'native', 1000, 'CNY', 1, 'succeeded', '2026122520193700000000000033', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:37.460889+00', '2026-12-25 20:19:37.491012+00', 'charge', NULL, 'dyingalipay', '', '2036-11-27 20:19:37.460889+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbe9ff89cfd8798e7881ae2e05', 'latewechat', 'shop', 'charge-latewechat', 1798229977618739, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520193700000000000035', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:37.618739+00', '2026-12-25 20:19:37.642752+00', 'charge', NULL, 'latewechat', '', '2036-11-27 20:19:37.618739+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('latewechat1', 'latewechat', 'shop', 'refund-latewechat1', 0, 'wechat', '', 300, 'CNY', 1, 'failed', NULL, '{}', 'refused', 'NOT_ENOUGH', '基本账户余额不足，请充值后重新发起', NULL, '-infinity', 0, '2026-12-25 20:19:37.754456+00', '2026-12-25 20:19:37.808204+00', 'refund', 'ch_01a2aedbe9ff89cfd8798e7881ae2e05', 'latewechat1', '38b6686d931f42c8445956fc129041e9', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'MNTEMPQN7PZRF2KZKOFVOJSRJ5');
INSERT INTO payments.movements VALUES ('ch_01a2aedbeb04844a8f17b0a615ea1865', 'paidwechat', 'shop', 'charge-paidwechat', 1798229977869731, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520193700000000000036', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:37.869731+00', '2026-12-25 20:19:37.890704+00', 'charge', NULL, 'paidwechat', '', '2036-11-27 20:19:37.869731+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbeb728f33aaf2f5e9195ba52f', 'dyingwechat', 'shop', 'charge-dyingwechat', 1798229977970694, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520193700000000000037', '{"code_url": "http://127.0.0.1:14550/pay/caf1f230153de007"}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:37.970694+00', '2026-12-25 20:19:38.005276+00', 'charge', NULL, 'dyingwechat', '', '2026-12-25 22:19:37.986518+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbebf48723b8874762bcb26427', 'waitingwechat', 'shop', 'charge-waitingwechat', 1798229978109706, 'wechat', '', 1000, 'CNY', 1, 'pending', NULL, '{"code_url": "http://127.0.0.1:14550/pay/dce1039cad18589c"}', NULL, NULL, NULL, '2026-12-25 20:19:43.109706+00', '-infinity', 0, '2026-12-25 20:19:38.109706+00', '2026-12-25 20:19:38.13779+00', 'charge', NULL, 'waitingwechat', '', '2026-12-25 22:19:38.122667+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbec1b87a4a42d7b18181d6c42', 'latestripe', 'shop', 'charge-latestripe', 1798229978140116, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_22dd9bd97e9b8d795ea2d58d', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:38.140116+00', '2026-12-25 20:19:38.182695+00', 'charge', NULL, 'ch_01a2aedbec1b87a4a42d7b18181d6c42', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:38.140116+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('latestripe1', 'latestripe', 'shop', 'refund-latestripe1', 0, 'stripe', '', 300, 'USD', 1, 'failed', NULL, '{}', 'refused', 'charge_disputed', 'Charge ch_80fabf13d464fe11ea079750 has been charged back; cannot issue a refund.', NULL, '-infinity', 0, '2026-12-25 20:19:38.206095+00', '2026-12-25 20:19:38.224693+00', 'refund', 'ch_01a2aedbec1b87a4a42d7b18181d6c42', 'latestripe1', 'bbcf32546c4a5297280631736211a544', NULL, '', NULL, NULL, false, true, false, true, false, 0, NULL, NULL, 'JIFG5S2BQB37VCBEXBJTCEFJGX');
INSERT INTO payments.movements VALUES ('ch_01a2aedbec808c88ef2aebf0dc43f143', 'paidstripe', 'shop', 'charge-paidstripe', 1798229978255024, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_7998a512773a06bda0775036', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:38.255024+00', '2026-12-25 20:19:38.267375+00', 'charge', NULL, 'ch_01a2aedbec808c88ef2aebf0dc43f143', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:38.255024+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbecb187548385cd9732eb874f', 'dyingstripe', 'shop', 'charge-dyingstripe', 1798229978292697, 'stripe', '', 1000, 'USD', 1, 'succeeded', 'pi_9ac88464829e651d7aa5cdff', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:38.292697+00', '2026-12-25 20:19:38.311693+00', 'charge', NULL, 'ch_01a2aedbecb187548385cd9732eb874f', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:38.292697+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbece48445c3e5f26324ea04dd', 'waitingstripe', 'shop', 'charge-waitingstripe', 1798229978346118, 'stripe', '', 1000, 'USD', 1, 'pending', 'pi_3bfd33af0d56810db152ea31', '{"client_secret": "pi_3bfd33af0d56810db152ea31_secret_62e898c54f95cb6bfd4f67cf"}', NULL, NULL, NULL, '2026-12-25 20:19:43.380593+00', '-infinity', 0, '2026-12-25 20:19:38.346118+00', '2026-12-25 20:19:38.351362+00', 'charge', NULL, 'ch_01a2aedbece48445c3e5f26324ea04dd', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:38.346118+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbed0e8815a472fa2ba609f725', 'refunding', 'shop', 'charge-refunding', 1798229978388439, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520193800000000000043', '{"code_url": "http://127.0.0.1:14550/pay/a442b38639f798f3"}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:38.388439+00', '2026-12-25 20:19:38.411917+00', 'charge', NULL, 'refunding', '', '2026-12-25 22:19:38.398795+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('paidalipay1', 'paidalipay', 'shop', 'refund-paidalipay1', 1798229982364561, 'alipay', '', 300, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:44.445599+00', '2026-12-25 20:19:42.365283+00', 0, '2026-12-25 20:19:42.365283+00', '2026-12-25 20:19:42.445192+00', 'refund', 'ch_01a2aedbe911863788847219d74b49c4', 'paidalipay1', 'f332bfd68bcd45fd7e51b1b37442f7c2', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'YMQYGHDJCPCTKNZV2HKMXTF7BU');
INSERT INTO payments.movements VALUES ('ch_01a2aedbed8e8efefc1c6cb506cd4db7', 'given-back', 'shop', 'charge-given-back', 1798229978515615, 'wechat', '', 1000, 'CNY', 1, 'succeeded', '2026122520193800000000000044', '{}', NULL, NULL, NULL, NULL, '-infinity', 0, '2026-12-25 20:19:38.515615+00', '2026-12-25 20:19:38.534824+00', 'charge', NULL, 'given-back', '', '2036-11-27 20:19:38.515615+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('pending-1', 'refunding', 'shop', 'refund-pending-1', 0, 'wechat', '', 300, 'CNY', 1, 'pending', '2026122520193800000000000045', '{}', NULL, NULL, NULL, '2026-12-25 20:20:38.643638+00', '-infinity', 0, '2026-12-25 20:19:38.615266+00', '2026-12-25 20:19:38.637335+00', 'refund', 'ch_01a2aedbed0e8815a472fa2ba609f725', 'pending-1', 'cbfc40475601d22a9ebf8dcf13f0815d', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, '4L6ZPROXZQ3XRW3EZOTLCXAC3X');
INSERT INTO payments.movements VALUES ('ch_01a2aedbfcf78151e372cdfbfa3cdfc5', 'unclearalipay', 'shop', 'charge-unclearalipay', 1798229982456386, 'alipay', 'native', 1000, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:44.49923+00', '2026-12-25 20:19:42.456386+00', 0, '2026-12-25 20:19:42.456386+00', '2026-12-25 20:19:42.499018+00', 'charge', NULL, 'unclearalipay', '', '2036-11-27 20:19:42.456386+00', '', NULL, NULL, false, false, false, true, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('paidstripe1', 'paidstripe', 'shop', 'refund-paidstripe1', 1798229982030713, 'stripe', '', 300, 'USD', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:44.090802+00', '2026-12-25 20:19:42.032616+00', 0, '2026-12-25 20:19:42.032616+00', '2026-12-25 20:19:42.090549+00', 'refund', 'ch_01a2aedbec808c88ef2aebf0dc43f143', 'paidstripe1', 'f30b649dee3fd020b05ab850a19b9091', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'BH6HA2IVVRZJH5MP7B6QECLTBL');
INSERT INTO payments.movements VALUES ('ch_01a2aedbfb8c8faf5c2762baf61960cf', 'unclearstripe', 'shop', 'charge-unclearstripe', 1798229982110570, 'stripe', '', 1000, 'USD', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:44.154961+00', '2026-12-25 20:19:42.11057+00', 0, '2026-12-25 20:19:42.11057+00', '2026-12-25 20:19:42.134311+00', 'charge', NULL, 'ch_01a2aedbfb8c8faf5c2762baf61960cf', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:42.11057+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('paid2c2p1', 'paid2c2p', 'shop', 'refund-paid2c2p1', 1798229982175262, '2c2p', '', 300, 'SGD', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:44.255706+00', '2026-12-25 20:19:42.175991+00', 0, '2026-12-25 20:19:42.175991+00', '2026-12-25 20:19:42.255353+00', 'refund', 'ch_01a2aedbe74a8cf2f99fdc50e9766cb3', 'paid2c2p1', '416174bff7ebdae7182839087e8f208d', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, '4KEVOD4HIO3PKWIGCJQMRMFP3D');
INSERT INTO payments.movements VALUES ('ch_01a2aedbfd7a81499ff9f9643c648d35', 'given-up', 'shop', 'charge-given-up', 1798229982608259, 'wechat', '', 1000, 'CNY', 1, 'failed', NULL, '{}', 'unsent', 'operator', NULL, NULL, '-infinity', 0, '2026-12-25 20:19:42.608258+00', '2026-12-25 20:19:43.839585+00', 'charge', NULL, 'given-up', '', '2036-11-27 20:19:42.608258+00', '', NULL, NULL, false, false, false, false, false, 0, '2026-12-25 20:19:42.608258+00', NULL, '');
INSERT INTO payments.movements VALUES ('ch_01a2aedbfd25852bcb8415d889dfb0f6', 'in-doubt', 'shop', 'charge-in-doubt', 1798229982539452, 'wechat', '', 1000, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:44.583986+00', '2026-12-25 20:19:42.539452+00', 0, '2026-12-25 20:19:42.539452+00', '2026-12-25 20:19:42.583731+00', 'charge', NULL, 'in-doubt', '', '2036-11-27 20:19:42.539452+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('given-up-1', 'given-back', 'shop', 'refund-given-up-1', 1798229982834176, 'wechat', '', 300, 'CNY', 1, 'failed', NULL, '{}', 'unsent', 'operator', NULL, NULL, '-infinity', 0, '2026-12-25 20:19:42.834926+00', '2026-12-25 20:19:44.724396+00', 'refund', 'ch_01a2aedbed8e8efefc1c6cb506cd4db7', 'given-up-1', 'cfca027f8890d45a46eb566975c75b3c', NULL, '', NULL, NULL, false, true, false, false, false, 0, '2026-12-25 20:19:42.834926+00', NULL, '');
INSERT INTO payments.movements VALUES ('ch_01a2aedbee288c61357da5d27619ce5b', 'running2c2p', 'shop', 'charge-running2c2p', 1798229978665349, '2c2p', '', 1000, 'SGD', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:43.665349+00', '2026-12-25 20:19:38.665349+00', 0, '2026-12-25 20:19:38.665349+00', '2026-12-25 20:19:38.665349+00', 'charge', NULL, 'running2c2p', '', '2036-11-27 20:19:38.665349+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('dying2c2p1', 'dying2c2p', 'shop', 'refund-dying2c2p1', 1798229978680116, '2c2p', '', 300, 'SGD', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:20:38.68729+00', '2026-12-25 20:19:38.68729+00', 0, '2026-12-25 20:19:38.68729+00', '2026-12-25 20:19:38.68729+00', 'refund', 'ch_01a2aedbe7b680a93b85e7f02a00d538', 'dying2c2p1', '37d86c743b1218548b796dc5a2324af5', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'THOEP7CFUJ4VYB4PJ7BZ7NX2SO');
INSERT INTO payments.movements VALUES ('dyingalipay1', 'dyingalipay', 'shop', 'refund-dyingalipay1', 1798229978699801, 'alipay', '', 300, 'CNY', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:20:38.716652+00', '2026-12-25 20:19:38.716652+00', 0, '2026-12-25 20:19:38.716652+00', '2026-12-25 20:19:38.716652+00', 'refund', 'ch_01a2aedbe96f8284456fad4274f18118', 'dyingalipay1', 'c389458302d6d6e78ef9fb4aa247f9cb', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'MCLIK2CES3OJCVJARB3NV6YTNE');
INSERT INTO payments.movements VALUES ('dyingstripe1', 'dyingstripe', 'shop', 'refund-dyingstripe1', 1798229978731488, 'stripe', '', 300, 'USD', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:20:38.774107+00', '2026-12-25 20:19:38.774107+00', 0, '2026-12-25 20:19:38.774107+00', '2026-12-25 20:19:38.774107+00', 'refund', 'ch_01a2aedbecb187548385cd9732eb874f', 'dyingstripe1', 'a5703935713c7e8c463633f96d96b9da', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, 'BYZ5UT5O6ZO3YZP2T4CZQDFSP7');
INSERT INTO payments.movements VALUES ('dyingwechat1', 'dyingwechat', 'shop', 'refund-dyingwechat1', 1798229978775840, 'wechat', '', 300, 'CNY', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:20:38.776344+00', '2026-12-25 20:19:38.776344+00', 0, '2026-12-25 20:19:38.776344+00', '2026-12-25 20:19:38.776344+00', 'refund', 'ch_01a2aedbeb728f33aaf2f5e9195ba52f', 'dyingwechat1', '65432c701c34f13a4a0ee3f87c54bbf7', NULL, '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, '75LRN3FXR3IGJJS66ZGENZOQSN');
INSERT INTO payments.movements VALUES ('ch_01a2aedbee3085c1bc1b035d84388e03', 'running', 'shop', 'charge-running', 1798229978777353, 'stripe', '', 1000, 'USD', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:43.777353+00', '2026-12-25 20:19:38.777353+00', 0, '2026-12-25 20:19:38.777353+00', '2026-12-25 20:19:38.777353+00', 'charge', NULL, 'ch_01a2aedbee3085c1bc1b035d84388e03', 'MoB/6Cq5yw4qNBTg', '2036-11-27 20:19:38.777353+00', '', NULL, NULL, false, true, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbee2f8b6e706f56047572e46d', 'runningalipay', 'shop', 'charge-runningalipay', 1798229978801149, 'alipay', 'native', 1000, 'CNY', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:43.801149+00', '2026-12-25 20:19:38.801149+00', 0, '2026-12-25 20:19:38.801149+00', '2026-12-25 20:19:38.801149+00', 'charge', NULL, 'runningalipay', '', '2036-11-27 20:19:38.801149+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbee2b8210fa7c39e80ef81783', 'runningwechat', 'shop', 'charge-runningwechat', 1798229978806665, 'wechat', '', 1000, 'CNY', 1, 'processing', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:43.806665+00', '2026-12-25 20:19:38.806665+00', 0, '2026-12-25 20:19:38.806665+00', '2026-12-25 20:19:38.806665+00', 'charge', NULL, 'runningwechat', '', '2036-11-27 20:19:38.806665+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbfb0d881125d5e092536f3a69', 'unclearwechat', 'shop', 'charge-unclearwechat', 1798229981975751, 'wechat', '', 1000, 'CNY', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:44.00997+00', '2026-12-25 20:19:41.975751+00', 0, '2026-12-25 20:19:41.975751+00', '2026-12-25 20:19:42.009627+00', 'charge', NULL, 'unclearwechat', '', '2036-11-27 20:19:41.975751+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);
INSERT INTO payments.movements VALUES ('ch_01a2aedbfc338bea96063726439fb6ba', 'unclear2c2p', 'shop', 'charge-unclear2c2p', 1798229982302513, '2c2p', '', 1000, 'SGD', 1, 'in_doubt', NULL, '{}', NULL, NULL, NULL, '2026-12-25 20:19:44.339056+00', '2026-12-25 20:19:42.302513+00', 0, '2026-12-25 20:19:42.302513+00', '2026-12-25 20:19:42.33871+00', 'charge', NULL, 'unclear2c2p', '', '2036-11-27 20:19:42.302513+00', '', NULL, NULL, false, false, false, false, false, 0, NULL, NULL, NULL);


--
-- Data for Name: order_items; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.order_items VALUES ('new', 'tea', 1, 'free', 'shop');
INSERT INTO payments.order_items VALUES ('sold-out', 'rare', 1, 'free', 'shop');
INSERT INTO payments.order_items VALUES ('stocked', 'rare', 1, 'taken', 'shop');
INSERT INTO payments.order_items VALUES ('unsent', 'tea', 1, 'free', 'shop');
INSERT INTO payments.order_items VALUES ('waiting', 'tea', 1, 'reserved', 'shop');


--
-- Data for Name: order_lookups; Type: TABLE DATA; Schema: payments; Owner: -
--



--
-- Data for Name: orders; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.orders VALUES ('new', 'shop', 1000, 'CNY', 'pending', NULL, '2026-12-25 20:19:22.027392+00', '2026-12-25 20:19:22.027392+00', NULL, 0, false, NULL, false, NULL, NULL, false, '{"cart": "7"}', false);
INSERT INTO payments.orders VALUES ('sold-out', 'shop', 1000, 'CNY', 'closed', NULL, '2026-12-25 20:19:22.112021+00', '2026-12-25 20:19:23.583901+00', NULL, 0, false, '2036-11-27 20:19:22.185789+00', false, NULL, '2026-12-25 20:19:22.543296+00', false, '{"cart": "7"}', false);
INSERT INTO payments.orders VALUES ('stocked', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbb58d821baffca368e77a7c59', '2026-12-25 20:19:24.160525+00', '2026-12-25 20:19:24.304096+00', NULL, 0, false, '2036-11-27 20:19:24.174083+00', false, NULL, NULL, false, '{"cart": "7"}', false);
INSERT INTO payments.orders VALUES ('paid-wechat', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbb68489153ee80985c4f7cee5', '2026-12-25 20:19:24.424428+00', '2026-12-25 20:19:24.467577+00', NULL, 0, false, '2036-11-27 20:19:24.424428+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('parted', 'shop', 1000, 'CNY', 'partially_refunded', 'ch_01a2aedbb706884a27788b113be4a052', '2026-12-25 20:19:24.550994+00', '2026-12-25 20:19:24.914645+00', NULL, 300, false, '2036-11-27 20:19:24.550994+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('warned', 'shop', 1000, 'USD', 'paid', 'ch_01a2aedbc0328d4da07094ac0d948303', '2026-12-25 20:19:26.898578+00', '2026-12-25 20:19:26.916945+00', NULL, 0, false, '2036-11-27 20:19:26.898578+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('unclearwechat', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 20:19:41.975751+00', '2026-12-25 20:19:41.975751+00', 'ch_01a2aedbfb0d881125d5e092536f3a69', 0, true, '2036-11-27 20:19:41.975751+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('unclear2c2p', 'shop', 1000, 'SGD', 'processing', NULL, '2026-12-25 20:19:42.302513+00', '2026-12-25 20:19:42.302513+00', 'ch_01a2aedbfc338bea96063726439fb6ba', 0, true, '2036-11-27 20:19:42.302513+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('closed', 'shop', 1000, 'CNY', 'closed', NULL, '2026-12-25 20:19:23.773662+00', '2026-12-25 20:19:24.096826+00', NULL, 0, false, '2036-11-27 20:19:23.773662+00', false, NULL, '2026-12-25 20:19:23.81915+00', false, NULL, false);
INSERT INTO payments.orders VALUES ('differsdisputed', 'shop', 1000, 'SGD', 'paid', 'ch_01a2aedbc1bf8ef8ef8aa23c5096fa65', '2026-12-25 20:19:27.296917+00', '2026-12-25 20:19:27.308565+00', NULL, 0, false, '2036-11-27 20:19:27.296917+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('differsmissing', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbc2a184170a472092d3a509e9', '2026-12-25 20:19:27.522314+00', '2026-12-25 20:19:27.543649+00', NULL, 0, false, '2036-11-27 20:19:27.522314+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('differsamount', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbc31d842c7ae1256e70973fa3', '2026-12-25 20:19:27.647689+00', '2026-12-25 20:19:27.671722+00', NULL, 0, false, '2036-11-27 20:19:27.647689+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('differsrefunded', 'shop', 1000, 'USD', 'partially_refunded', 'ch_01a2aedbc22b8486141d887de63e6235', '2026-12-25 20:19:27.404851+00', '2026-12-25 20:19:33.855447+00', NULL, 500, false, '2036-11-27 20:19:27.404851+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('waiting', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 20:19:35.002556+00', '2026-12-25 20:19:35.081179+00', 'ch_01a2aedbdfe58f8706a4869ae71f9d2e', 0, false, '2036-11-27 20:19:35.048322+00', false, NULL, NULL, false, '{"cart": "7"}', false);
INSERT INTO payments.orders VALUES ('late2c2p', 'shop', 1000, 'SGD', 'paid', 'ch_01a2aedbe631804adcd17a23f4acb914', '2026-12-25 20:19:36.628832+00', '2026-12-25 20:19:36.65816+00', NULL, 0, false, '2036-11-27 20:19:36.628832+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('paid2c2p', 'shop', 1000, 'SGD', 'paid', 'ch_01a2aedbe74a8cf2f99fdc50e9766cb3', '2026-12-25 20:19:36.929711+00', '2026-12-25 20:19:36.942924+00', NULL, 0, false, '2036-11-27 20:19:36.929711+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('dying2c2p', 'shop', 1000, 'SGD', 'paid', 'ch_01a2aedbe7b680a93b85e7f02a00d538', '2026-12-25 20:19:37.015175+00', '2026-12-25 20:19:37.023891+00', NULL, 0, false, '2036-11-27 20:19:37.015175+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('waiting2c2p', 'shop', 1000, 'SGD', 'processing', NULL, '2026-12-25 20:19:37.110789+00', '2026-12-25 20:19:37.110789+00', 'ch_01a2aedbe8168a4f9c6a448fb3e911f7', 0, true, '2036-11-27 20:19:37.110789+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('latealipay', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbe819810a4e5ff4d8f8611e82', '2026-12-25 20:19:37.117882+00', '2026-12-25 20:19:37.139833+00', NULL, 0, false, '2036-11-27 20:19:37.117882+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('paidalipay', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbe911863788847219d74b49c4', '2026-12-25 20:19:37.374206+00', '2026-12-25 20:19:37.394844+00', NULL, 0, false, '2036-11-27 20:19:37.374206+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('dyingalipay', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbe96f8284456fad4274f18118', '2026-12-25 20:19:37.460889+00', '2026-12-25 20:19:37.491682+00', NULL, 0, false, '2036-11-27 20:19:37.460889+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('waitingalipay', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 20:19:37.557242+00', '2026-12-25 20:19:37.557242+00', 'ch_01a2aedbe9d385f8c4faf608f0e84c5b', 0, true, '2036-11-27 20:19:37.557242+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('latewechat', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbe9ff89cfd8798e7881ae2e05', '2026-12-25 20:19:37.618739+00', '2026-12-25 20:19:37.643316+00', NULL, 0, false, '2036-11-27 20:19:37.618739+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('paidwechat', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbeb04844a8f17b0a615ea1865', '2026-12-25 20:19:37.869731+00', '2026-12-25 20:19:37.909791+00', NULL, 0, false, '2036-11-27 20:19:37.869731+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('repaid', 'shop', 1000, 'USD', 'refunded', 'ch_01a2aedbb9a38c51aa47998a98effd9d', '2026-12-25 20:19:25.225648+00', '2026-12-25 20:19:25.599246+00', NULL, 1000, false, '2036-11-27 20:19:25.225648+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('declined', 'shop', 1000, 'USD', 'pending', NULL, '2026-12-25 20:19:26.017826+00', '2026-12-25 20:19:26.079891+00', NULL, 0, false, '2036-11-27 20:19:26.017826+00', false, '2036-11-27 20:19:26.017826+00', NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('unsent', 'shop', 1000, 'CNY', 'pending', NULL, '2026-12-25 20:19:26.146261+00', '2026-12-25 20:19:26.146261+00', NULL, 0, false, NULL, false, NULL, NULL, false, '{"cart": "7"}', false);
INSERT INTO payments.orders VALUES ('dispute_open', 'shop', 1000, 'USD', 'paid', 'ch_01a2aedbbdb8881ef32218097814567f', '2026-12-25 20:19:26.272397+00', '2026-12-25 20:19:26.305184+00', NULL, 0, false, '2036-11-27 20:19:26.272397+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('dispute_won', 'shop', 1000, 'USD', 'paid', 'ch_01a2aedbbe82873256f2d12604400664', '2026-12-25 20:19:26.479808+00', '2026-12-25 20:19:26.499368+00', NULL, 0, false, '2036-11-27 20:19:26.479808+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('dispute_lost', 'shop', 1000, 'USD', 'paid', 'ch_01a2aedbbf3180fffe5624cb02b74874', '2026-12-25 20:19:26.645733+00', '2026-12-25 20:19:26.659194+00', NULL, 0, false, '2036-11-27 20:19:26.645733+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('listed', 'teahouse', 1000, 'CNY', 'paid', 'ch_listed', '2026-12-25 20:19:26.996517+00', '2026-12-25 20:19:27.021345+00', NULL, 0, true, NULL, false, NULL, NULL, true, NULL, false);
INSERT INTO payments.orders VALUES ('differsfee', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbc0d68c7deb420d94ad82e54e', '2026-12-25 20:19:27.063265+00', '2026-12-25 20:19:27.09575+00', NULL, 0, false, '2036-11-27 20:19:27.063265+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('differsrefundmissing', 'shop', 1000, 'CNY', 'partially_refunded', 'ch_01a2aedbc11e8660c5185b0992a62b5a', '2026-12-25 20:19:27.138569+00', '2026-12-25 20:19:27.289609+00', NULL, 300, false, '2036-11-27 20:19:27.138569+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('returned', 'shop', 1000, 'USD', 'paid', 'ch_01a2aedbbb3b826744242ab920b0b248', '2026-12-25 20:19:25.627861+00', '2026-12-25 20:19:36.317729+00', NULL, 0, true, '2036-11-27 20:19:25.627861+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('running2c2p', 'shop', 1000, 'SGD', 'processing', NULL, '2026-12-25 20:19:38.665349+00', '2026-12-25 20:19:38.665349+00', 'ch_01a2aedbee288c61357da5d27619ce5b', 0, true, '2036-11-27 20:19:38.665349+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('running', 'shop', 1000, 'USD', 'processing', NULL, '2026-12-25 20:19:38.777353+00', '2026-12-25 20:19:38.777353+00', 'ch_01a2aedbee3085c1bc1b035d84388e03', 0, true, '2036-11-27 20:19:38.777353+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('runningalipay', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 20:19:38.801149+00', '2026-12-25 20:19:38.801149+00', 'ch_01a2aedbee2f8b6e706f56047572e46d', 0, true, '2036-11-27 20:19:38.801149+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('runningwechat', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 20:19:38.806665+00', '2026-12-25 20:19:38.806665+00', 'ch_01a2aedbee2b8210fa7c39e80ef81783', 0, true, '2036-11-27 20:19:38.806665+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('dyingwechat', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbeb728f33aaf2f5e9195ba52f', '2026-12-25 20:19:37.970694+00', '2026-12-25 20:19:38.042189+00', NULL, 0, false, '2036-11-27 20:19:37.970694+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('waitingwechat', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 20:19:38.109706+00', '2026-12-25 20:19:38.109706+00', 'ch_01a2aedbebf48723b8874762bcb26427', 0, true, '2036-11-27 20:19:38.109706+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('latestripe', 'shop', 1000, 'USD', 'paid', 'ch_01a2aedbec1b87a4a42d7b18181d6c42', '2026-12-25 20:19:38.140116+00', '2026-12-25 20:19:38.183367+00', NULL, 0, false, '2036-11-27 20:19:38.140116+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('paidstripe', 'shop', 1000, 'USD', 'paid', 'ch_01a2aedbec808c88ef2aebf0dc43f143', '2026-12-25 20:19:38.255024+00', '2026-12-25 20:19:38.267873+00', NULL, 0, false, '2036-11-27 20:19:38.255024+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('dyingstripe', 'shop', 1000, 'USD', 'paid', 'ch_01a2aedbecb187548385cd9732eb874f', '2026-12-25 20:19:38.292697+00', '2026-12-25 20:19:38.312273+00', NULL, 0, false, '2036-11-27 20:19:38.292697+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('waitingstripe', 'shop', 1000, 'USD', 'processing', NULL, '2026-12-25 20:19:38.346118+00', '2026-12-25 20:19:38.346118+00', 'ch_01a2aedbece48445c3e5f26324ea04dd', 0, true, '2036-11-27 20:19:38.346118+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('refunding', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbed0e8815a472fa2ba609f725', '2026-12-25 20:19:38.388439+00', '2026-12-25 20:19:38.412348+00', NULL, 0, false, '2036-11-27 20:19:38.388439+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('given-back', 'shop', 1000, 'CNY', 'paid', 'ch_01a2aedbed8e8efefc1c6cb506cd4db7', '2026-12-25 20:19:38.515615+00', '2026-12-25 20:19:38.563199+00', NULL, 0, false, '2036-11-27 20:19:38.515615+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('unclearstripe', 'shop', 1000, 'USD', 'processing', NULL, '2026-12-25 20:19:42.11057+00', '2026-12-25 20:19:42.11057+00', 'ch_01a2aedbfb8c8faf5c2762baf61960cf', 0, true, '2036-11-27 20:19:42.11057+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('unclearalipay', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 20:19:42.456386+00', '2026-12-25 20:19:42.456386+00', 'ch_01a2aedbfcf78151e372cdfbfa3cdfc5', 0, true, '2036-11-27 20:19:42.456386+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('in-doubt', 'shop', 1000, 'CNY', 'processing', NULL, '2026-12-25 20:19:42.539452+00', '2026-12-25 20:19:42.539452+00', 'ch_01a2aedbfd25852bcb8415d889dfb0f6', 0, true, '2036-11-27 20:19:42.539452+00', false, NULL, NULL, false, NULL, false);
INSERT INTO payments.orders VALUES ('given-up', 'shop', 1000, 'CNY', 'pending', NULL, '2026-12-25 20:19:42.608258+00', '2026-12-25 20:19:43.891348+00', NULL, 0, false, '2036-11-27 20:19:42.608258+00', false, '2036-11-27 20:19:42.608258+00', NULL, false, NULL, false);


--
-- Data for Name: outbox; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.outbox VALUES ('parted', 'order_confirmation', '', '2026-12-25 20:19:24.576268+00', '2026-12-25 20:19:24.576268+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "parted", "charge_id": "ch_01a2aedbb706884a27788b113be4a052"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('parted', 'refund_notice', 'parted-1', '2026-12-25 20:19:24.981822+00', '2026-12-25 20:19:24.981822+00', 0, NULL, 'shop', 1, 'partially_refunded', '{"amount": 300, "currency": "CNY", "order_id": "parted", "refund_id": "parted-1"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('repaid', 'order_confirmation', '', '2026-12-25 20:19:25.428428+00', '2026-12-25 20:19:25.428428+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "repaid", "charge_id": "ch_01a2aedbb9a38c51aa47998a98effd9d"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('repaid', 'refund_notice', 'repaid-1', '2026-12-25 20:19:25.600979+00', '2026-12-25 20:19:25.600979+00', 0, NULL, 'shop', 1, 'refunded', '{"amount": 1000, "currency": "USD", "order_id": "repaid", "refund_id": "repaid-1"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('returned', 'order_confirmation', '', '2026-12-25 20:19:25.658+00', '2026-12-25 20:19:25.658+00', 0, NULL, 'shop', 1, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'refund_failed', 'refused-1', '2026-12-25 20:19:26.241302+00', '2026-12-25 20:19:26.241302+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 300, "currency": "CNY", "order_id": "paid-wechat", "refund_id": "refused-1", "failure_code": "NOT_ENOUGH"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_open', 'order_confirmation', '', '2026-12-25 20:19:26.316031+00', '2026-12-25 20:19:26.316031+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "dispute_open", "charge_id": "ch_01a2aedbbdb8881ef32218097814567f"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_lost', 'dispute_lost', 'dp_0502843e3a034ba2a69247d058dff47d', '2026-12-25 20:19:26.82902+00', '2026-12-25 20:19:26.82902+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "reason": "fraudulent", "currency": "USD", "order_id": "dispute_lost", "charge_id": "ch_01a2aedbbf3180fffe5624cb02b74874", "dispute_id": "du_d50cb8eb5e7b2f5869946256", "respond_by": "2027-01-01T20:19:26+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('sold-out', 'order_closed', '', '2026-12-25 20:19:23.634322+00', '2026-12-25 20:19:23.634322+00', 0, NULL, 'shop', 1, 'closed', '{"amount": 1000, "currency": "CNY", "order_id": "sold-out", "cancelled": true}', 1798229976586434, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('closed', 'order_closed', '', '2026-12-25 20:19:24.125853+00', '2026-12-25 20:19:24.125853+00', 0, NULL, 'shop', 1, 'closed', '{"amount": 1000, "currency": "CNY", "order_id": "closed", "cancelled": true}', 1798229976586435, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('stocked', 'order_confirmation', '', '2026-12-25 20:19:24.305187+00', '2026-12-25 20:19:24.305187+00', 0, '2026-12-25 20:19:36.570065+00', 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "stocked", "charge_id": "ch_01a2aedbb58d821baffca368e77a7c59"}', 1798229976586436, NULL, NULL, NULL, 'HTTP 204');
INSERT INTO payments.outbox VALUES ('paid-wechat', 'order_confirmation', '', '2026-12-25 20:19:24.467905+00', '2026-12-25 20:19:24.467905+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "paid-wechat", "charge_id": "ch_01a2aedbb68489153ee80985c4f7cee5"}', 1798229976586437, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_open', 'case_opened', 'dispute:4abb825a22bb2da9ab4f13f853f2dd56', '2026-12-25 20:19:26.40543+00', '2026-12-25 20:19:26.40543+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "dispute", "detail": {"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_1b5a3c1eeb085ba8081432cd", "dispute_id": "du_add81c51a977c7f3bb30881e", "respond_by": "2027-01-01T20:19:26+00:00"}, "case_id": 1, "currency": "USD", "order_id": "dispute_open", "provider": "stripe", "charge_id": "ch_01a2aedbbdb8881ef32218097814567f", "opened_at": "2026-12-25T20:19:26.398253+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_open', 'dispute_opened', 'dp_09a401e864f94169be17c6136f6be4ad', '2026-12-25 20:19:26.426535+00', '2026-12-25 20:19:26.426535+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "reason": "fraudulent", "currency": "USD", "order_id": "dispute_open", "charge_id": "ch_01a2aedbbdb8881ef32218097814567f", "dispute_id": "du_add81c51a977c7f3bb30881e", "respond_by": "2027-01-01T20:19:26+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_won', 'order_confirmation', '', '2026-12-25 20:19:26.499678+00', '2026-12-25 20:19:26.499678+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "dispute_won", "charge_id": "ch_01a2aedbbe82873256f2d12604400664"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_won', 'case_opened', 'dispute:079779c950087366abc4862cb6aa6bdf', '2026-12-25 20:19:26.586417+00', '2026-12-25 20:19:26.586417+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "dispute", "detail": {"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_1a745d669c8db5f89e8139fd", "dispute_id": "du_fc41d2f106548c7f1634d1bb", "respond_by": "2027-01-01T20:19:26+00:00"}, "case_id": 2, "currency": "USD", "order_id": "dispute_won", "provider": "stripe", "charge_id": "ch_01a2aedbbe82873256f2d12604400664", "opened_at": "2026-12-25T20:19:26.586196+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_won', 'dispute_opened', 'dp_26631509b95f442aab4af772c7d0352a', '2026-12-25 20:19:26.586893+00', '2026-12-25 20:19:26.586893+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "reason": "fraudulent", "currency": "USD", "order_id": "dispute_won", "charge_id": "ch_01a2aedbbe82873256f2d12604400664", "dispute_id": "du_fc41d2f106548c7f1634d1bb", "respond_by": "2027-01-01T20:19:26+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_lost', 'order_confirmation', '', '2026-12-25 20:19:26.659515+00', '2026-12-25 20:19:26.659515+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "dispute_lost", "charge_id": "ch_01a2aedbbf3180fffe5624cb02b74874"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_lost', 'case_opened', 'dispute:b39ef643dc98ce524dd67c0eacb49638', '2026-12-25 20:19:26.704232+00', '2026-12-25 20:19:26.704232+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "dispute", "detail": {"amount": 1000, "reason": "fraudulent", "provider": "stripe", "trade_no": "pi_c56e8d73e8676260d03bb4a3", "dispute_id": "du_d50cb8eb5e7b2f5869946256", "respond_by": "2027-01-01T20:19:26+00:00"}, "case_id": 3, "currency": "USD", "order_id": "dispute_lost", "provider": "stripe", "charge_id": "ch_01a2aedbbf3180fffe5624cb02b74874", "opened_at": "2026-12-25T20:19:26.703993+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_lost', 'dispute_opened', 'dp_0502843e3a034ba2a69247d058dff47d', '2026-12-25 20:19:26.704704+00', '2026-12-25 20:19:26.704704+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "reason": "fraudulent", "currency": "USD", "order_id": "dispute_lost", "charge_id": "ch_01a2aedbbf3180fffe5624cb02b74874", "dispute_id": "du_d50cb8eb5e7b2f5869946256", "respond_by": "2027-01-01T20:19:26+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dispute_won', 'dispute_won', 'dp_26631509b95f442aab4af772c7d0352a', '2026-12-25 20:19:26.840317+00', '2026-12-25 20:19:26.840317+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "reason": "fraudulent", "currency": "USD", "order_id": "dispute_won", "charge_id": "ch_01a2aedbbe82873256f2d12604400664", "dispute_id": "du_fc41d2f106548c7f1634d1bb", "respond_by": "2027-01-01T20:19:26+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsfee', 'order_confirmation', '', '2026-12-25 20:19:27.0962+00', '2026-12-25 20:19:27.0962+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "differsfee", "charge_id": "ch_01a2aedbc0d68c7deb420d94ad82e54e"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsrefundmissing', 'order_confirmation', '', '2026-12-25 20:19:27.187857+00', '2026-12-25 20:19:27.187857+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "differsrefundmissing", "charge_id": "ch_01a2aedbc11e8660c5185b0992a62b5a"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsrefundmissing', 'refund_notice', 'differsrefundmissing1', '2026-12-25 20:19:27.291053+00', '2026-12-25 20:19:27.291053+00', 0, NULL, 'shop', 1, 'partially_refunded', '{"amount": 300, "currency": "CNY", "order_id": "differsrefundmissing", "refund_id": "differsrefundmissing1"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('warned', 'order_confirmation', '', '2026-12-25 20:19:26.949622+00', '2026-12-25 20:19:26.949622+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "warned", "charge_id": "ch_01a2aedbc0328d4da07094ac0d948303"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('listed', 'order_confirmation', '', '2026-12-25 20:19:27.021345+00', '2026-12-25 20:19:27.021345+00', 0, NULL, 'teahouse', 1, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'payment_not_taken', 'ch_01a2aedbe0d940deb7705119bb425294', '2026-12-25 20:19:35.476146+00', '2026-12-25 20:19:35.476146+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "paid-wechat", "charge_id": "ch_01a2aedbe0d940deb7705119bb425294"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'second_payment:2058e9101db7ff960d7026b85618b33d', '2026-12-25 20:19:35.601681+00', '2026-12-25 20:19:35.601681+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "second_payment", "detail": {"amount": 1000, "paid_by": "ch_01a2aedbb68489153ee80985c4f7cee5", "provider": "wechat", "trade_no": "t1"}, "case_id": 11, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "charge_id": "ch_01a2aedbe0d940deb7705119bb425294", "opened_at": "2026-12-25T20:19:35.533792+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('waiting', 'case_opened', 'amount_mismatch:391bda6b4d4ede5f283aaf163b9a0c2d', '2026-12-25 20:19:35.656339+00', '2026-12-25 20:19:35.656339+00', 0, NULL, 'shop', 1, 'processing', '{"kind": "amount_mismatch", "detail": {"amount": 999, "number": "waiting", "currency": "CNY", "provider": "wechat", "trade_no": "t2"}, "case_id": 12, "currency": "CNY", "order_id": "waiting", "provider": "wechat", "charge_id": "ch_01a2aedbdfe58f8706a4869ae71f9d2e", "opened_at": "2026-12-25T20:19:35.65589+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('waiting', 'case_opened', 'earlier_payment:8c308eb611f4c6136707d1e11c60f460', '2026-12-25 20:19:35.727951+00', '2026-12-25 20:19:35.727951+00', 0, NULL, 'shop', 1, 'processing', '{"kind": "earlier_payment", "detail": {"amount": 1000, "number": "waiting", "currency": "CNY", "provider": "wechat", "trade_no": "t3"}, "case_id": 13, "currency": "CNY", "order_id": "waiting", "provider": "wechat", "charge_id": "ch_01a2aedbdfe58f8706a4869ae71f9d2e", "opened_at": "2026-12-25T20:19:35.727591+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('nowhere', 'case_opened', 'unknown_order:4978e05ebbe8e089a12d32be1709bef3', '2026-12-25 20:19:35.846404+00', '2026-12-25 20:19:35.846404+00', 0, NULL, '', 1, NULL, '{"kind": "unknown_order", "detail": {"event": "paid", "amount": 1000, "number": "nowhere", "currency": "CNY", "provider": "wechat", "trade_no": "t4"}, "case_id": 14, "currency": "CNY", "order_id": "nowhere", "provider": "wechat", "opened_at": "2026-12-25T20:19:35.819121+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('new', 'case_opened', 'unknown_charge:f906c3d6a136fa200918513985a0732d', '2026-12-25 20:19:35.93902+00', '2026-12-25 20:19:35.93902+00', 0, NULL, 'shop', 1, 'pending', '{"kind": "unknown_charge", "detail": {"event": "paid", "amount": 1000, "number": "new", "currency": "CNY", "provider": "alipay", "trade_no": "t5"}, "case_id": 15, "currency": "CNY", "order_id": "new", "provider": "alipay", "opened_at": "2026-12-25T20:19:35.938663+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('sold-out', 'payment_not_taken', 'ch_01a2aedbadb68d62fe14cf4503ba71ad', '2026-12-25 20:19:36.003887+00', '2026-12-25 20:19:36.003887+00', 0, NULL, 'shop', 1, 'closed', '{"amount": 1000, "currency": "CNY", "order_id": "sold-out", "charge_id": "ch_01a2aedbadb68d62fe14cf4503ba71ad"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('sold-out', 'case_opened', 'unverified_payment:2c0f580a7c098882452be09a293830c9', '2026-12-25 20:19:36.005414+00', '2026-12-25 20:19:36.005414+00', 0, NULL, 'shop', 1, 'closed', '{"kind": "unverified_payment", "detail": {"amount": 1000, "provider": "wechat", "trade_no": "t6"}, "case_id": 16, "currency": "CNY", "order_id": "sold-out", "provider": "wechat", "charge_id": "ch_01a2aedbadb68d62fe14cf4503ba71ad", "opened_at": "2026-12-25T20:19:36.005101+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('stocked', 'case_opened', 'refund_undelivered:b1309f9cd68d07e2860fd328fb16f634', '2026-12-25 20:19:36.219644+00', '2026-12-25 20:19:36.219644+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "refund_undelivered", "detail": {"amount": 500, "trade_no": "stocked-1", "refund_id": "stocked-1", "failure_code": "ABNORMAL"}, "case_id": 17, "currency": "CNY", "order_id": "stocked", "provider": "wechat", "charge_id": "ch_01a2aedbb58d821baffca368e77a7c59", "opened_at": "2026-12-25T20:19:36.219332+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('returned', 'refund_notice', 'returned-1', '2026-12-25 20:19:25.942916+00', '2026-12-25 20:19:25.942916+00', 0, NULL, 'shop', 1, 'refunded', '{"amount": 1000, "currency": "USD", "order_id": "returned", "refund_id": "returned-1"}', NULL, '2026-12-25 20:19:36.354027+00', NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('returned', 'refund_failed', 'returned-1', '2026-12-25 20:19:36.354027+00', '2026-12-25 20:19:36.354027+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "returned", "refund_id": "returned-1", "failure_code": "failed"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('returned', 'case_opened', 'refund_failed:a579d56d581c1b6b1b55f17030106226', '2026-12-25 20:19:36.356359+00', '2026-12-25 20:19:36.356359+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "refund_failed", "detail": {"amount": 1000, "trade_no": "re_c311ba1ba729860087bb76eb", "refund_id": "returned-1", "failure_code": "failed"}, "case_id": 18, "currency": "USD", "order_id": "returned", "provider": "stripe", "charge_id": "ch_01a2aedbbb3b826744242ab920b0b248", "opened_at": "2026-12-25T20:19:36.355999+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'oversold:8b00b550e6dad120eaed50a9d90e5ffe', '2026-12-25 20:19:36.39984+00', '2026-12-25 20:19:36.39984+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "oversold", "detail": {"amount": 1000, "currency": "CNY", "provider": "wechat"}, "case_id": 19, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "opened_at": "2026-12-25T20:19:36.399507+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'paid_after_close:8b00b550e6dad120eaed50a9d90e5ffe', '2026-12-25 20:19:36.401299+00', '2026-12-25 20:19:36.401299+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "paid_after_close", "detail": {"amount": 1000, "currency": "CNY", "provider": "wechat"}, "case_id": 20, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "opened_at": "2026-12-25T20:19:36.400992+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'refunded_twice:8b00b550e6dad120eaed50a9d90e5ffe', '2026-12-25 20:19:36.439023+00', '2026-12-25 20:19:36.439023+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "refunded_twice", "detail": {"amount": 1000, "currency": "CNY", "provider": "wechat"}, "case_id": 21, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "opened_at": "2026-12-25T20:19:36.438752+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'refunded_at_provider:8b00b550e6dad120eaed50a9d90e5ffe', '2026-12-25 20:19:36.440265+00', '2026-12-25 20:19:36.440265+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "refunded_at_provider", "detail": {"amount": 1000, "currency": "CNY", "provider": "wechat"}, "case_id": 22, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "opened_at": "2026-12-25T20:19:36.440023+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'missing_payment:8b00b550e6dad120eaed50a9d90e5ffe', '2026-12-25 20:19:36.49389+00', '2026-12-25 20:19:36.49389+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "missing_payment", "detail": {"amount": 1000, "currency": "CNY", "provider": "wechat"}, "case_id": 23, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "opened_at": "2026-12-25T20:19:36.493521+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'paid_twice:8b00b550e6dad120eaed50a9d90e5ffe', '2026-12-25 20:19:36.494837+00', '2026-12-25 20:19:36.494837+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "paid_twice", "detail": {"amount": 1000, "currency": "CNY", "provider": "wechat"}, "case_id": 24, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "opened_at": "2026-12-25T20:19:36.494643+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'missing_refund:8b00b550e6dad120eaed50a9d90e5ffe', '2026-12-25 20:19:36.495624+00', '2026-12-25 20:19:36.495624+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "missing_refund", "detail": {"amount": 1000, "currency": "CNY", "provider": "wechat"}, "case_id": 25, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "opened_at": "2026-12-25T20:19:36.495411+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('warned', 'case_opened', 'fraud_warning:9deb4f8d6c15e61f0cf3127b5cb10acc', '2026-12-25 20:19:27.117281+00', '2026-12-25 20:19:27.117281+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "fraud_warning", "detail": {"amount": 1000, "reason": "unauthorized_use_of_card", "provider": "stripe", "trade_no": "pi_43e34c75ff6ddd311ec20060", "dispute_id": "issfr_8003273591a9a29688f98daa"}, "case_id": 4, "currency": "USD", "order_id": "warned", "provider": "stripe", "charge_id": "ch_01a2aedbc0328d4da07094ac0d948303", "opened_at": "2026-12-25T20:19:27.089186+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsdisputed', 'order_confirmation', '', '2026-12-25 20:19:27.317886+00', '2026-12-25 20:19:27.317886+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "SGD", "order_id": "differsdisputed", "charge_id": "ch_01a2aedbc1bf8ef8ef8aa23c5096fa65"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsrefunded', 'order_confirmation', '', '2026-12-25 20:19:27.420579+00', '2026-12-25 20:19:27.420579+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "differsrefunded", "charge_id": "ch_01a2aedbc22b8486141d887de63e6235"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsmissing', 'order_confirmation', '', '2026-12-25 20:19:27.543939+00', '2026-12-25 20:19:27.543939+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "differsmissing", "charge_id": "ch_01a2aedbc2a184170a472092d3a509e9"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsamount', 'order_confirmation', '', '2026-12-25 20:19:27.671996+00', '2026-12-25 20:19:27.671996+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "differsamount", "charge_id": "ch_01a2aedbc31d842c7ae1256e70973fa3"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsrefunded', 'case_opened', 'unknown_refund:bddaeb37d29d481e28e1b4d51f8f70d1', '2026-12-25 20:19:28.754497+00', '2026-12-25 20:19:28.754497+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "unknown_refund", "detail": {"day": "2026-12-25", "known": 0, "amount": -500, "number": "ch_01a2aedbc22b8486141d887de63e6235", "currency": "USD", "provider": "stripe", "trade_no": "pi_86bc7c1e531ef15d7a980b4f", "refund_no": "2026122520192700000000000020"}, "case_id": 5, "currency": "USD", "order_id": "differsrefunded", "provider": "stripe", "opened_at": "2026-12-25T20:19:28.716524+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsamount', 'case_opened', 'other_amount:554f73dc6845d74952435126efba6e91', '2026-12-25 20:19:30.202967+00', '2026-12-25 20:19:30.202967+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "other_amount", "detail": {"day": "2026-12-26", "known": 1000, "amount": 1100, "number": "differsamount", "currency": "CNY", "provider": "alipay", "trade_no": "2026122520192700000000000022"}, "case_id": 6, "currency": "CNY", "order_id": "differsamount", "provider": "alipay", "charge_id": "ch_01a2aedbc31d842c7ae1256e70973fa3", "opened_at": "2026-12-25T20:19:30.176049+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('unsent', 'case_opened', 'unknown_payment:f6e135b1fc06539e310520946988c875', '2026-12-25 20:19:30.235706+00', '2026-12-25 20:19:30.235706+00', 0, NULL, 'shop', 1, 'pending', '{"kind": "unknown_payment", "detail": {"day": "2026-12-26", "known": 0, "amount": 1000, "number": "unsent", "currency": "CNY", "provider": "alipay", "trade_no": "2026122520192700000000000023"}, "case_id": 7, "currency": "CNY", "order_id": "unsent", "provider": "alipay", "opened_at": "2026-12-25T20:19:30.235395+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('stocked', 'case_opened', 'unknown_payment:2570613262e9100aae18ccc64ec19f55', '2026-12-25 20:19:30.254938+00', '2026-12-25 20:19:30.254938+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "unknown_payment", "detail": {"day": "2026-12-26", "known": 0, "amount": 1000, "number": "stocked", "currency": "CNY", "provider": "alipay", "trade_no": "2026122520192700000000000024"}, "case_id": 8, "currency": "CNY", "order_id": "stocked", "provider": "alipay", "opened_at": "2026-12-25T20:19:30.25472+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsfee', 'case_opened', 'unexpected_fee:fbc23dcae61915cabb9ca8f821227edb', '2026-12-25 20:19:30.920693+00', '2026-12-25 20:19:30.920693+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "unexpected_fee", "detail": {"day": "2026-12-26", "known": 1000, "amount": 1000, "number": "differsfee", "currency": "CNY", "provider": "wechat", "trade_no": "2026122520192700000000000016"}, "case_id": 9, "currency": "CNY", "order_id": "differsfee", "provider": "wechat", "charge_id": "ch_01a2aedbc0d68c7deb420d94ad82e54e", "opened_at": "2026-12-25T20:19:30.920295+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsdisputed', 'case_opened', 'disputed:9e21a0b8805e303586c8a8753894efd6', '2026-12-25 20:19:32.307069+00', '2026-12-25 20:19:32.307069+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "disputed", "detail": {"day": "2026-12-26", "known": 0, "amount": -1000, "number": "differsdisputed", "currency": "SGD", "provider": "2c2p", "trade_no": "2026122520192700000000000018"}, "case_id": 10, "currency": "SGD", "order_id": "differsdisputed", "provider": "2c2p", "opened_at": "2026-12-25T20:19:32.279403+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('differsrefunded', 'refund_notice', '2026122520192700000000000020', '2026-12-25 20:19:33.899497+00', '2026-12-25 20:19:33.899497+00', 0, NULL, 'shop', 1, 'partially_refunded', '{"amount": 500, "currency": "USD", "order_id": "differsrefunded", "refund_id": "2026122520192700000000000020"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('late2c2p', 'order_confirmation', '', '2026-12-25 20:19:36.658698+00', '2026-12-25 20:19:36.658698+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "SGD", "order_id": "late2c2p", "charge_id": "ch_01a2aedbe631804adcd17a23f4acb914"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('late2c2p', 'refund_failed', 'late2c2p1', '2026-12-25 20:19:36.899299+00', '2026-12-25 20:19:36.899299+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 300, "currency": "SGD", "order_id": "late2c2p", "refund_id": "late2c2p1", "failure_code": "44"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid2c2p', 'order_confirmation', '', '2026-12-25 20:19:36.943301+00', '2026-12-25 20:19:36.943301+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "SGD", "order_id": "paid2c2p", "charge_id": "ch_01a2aedbe74a8cf2f99fdc50e9766cb3"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dying2c2p', 'order_confirmation', '', '2026-12-25 20:19:37.02407+00', '2026-12-25 20:19:37.02407+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "SGD", "order_id": "dying2c2p", "charge_id": "ch_01a2aedbe7b680a93b85e7f02a00d538"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('latealipay', 'order_confirmation', '', '2026-12-25 20:19:37.14005+00', '2026-12-25 20:19:37.14005+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "latealipay", "charge_id": "ch_01a2aedbe819810a4e5ff4d8f8611e82"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('latealipay', 'refund_failed', 'latealipay1', '2026-12-25 20:19:37.327201+00', '2026-12-25 20:19:37.327201+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 300, "currency": "CNY", "order_id": "latealipay", "refund_id": "latealipay1", "failure_code": "ACQ.SELLER_BALANCE_NOT_ENOUGH"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paidalipay', 'order_confirmation', '', '2026-12-25 20:19:37.395021+00', '2026-12-25 20:19:37.395021+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "paidalipay", "charge_id": "ch_01a2aedbe911863788847219d74b49c4"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dyingalipay', 'order_confirmation', '', '2026-12-25 20:19:37.491876+00', '2026-12-25 20:19:37.491876+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "dyingalipay", "charge_id": "ch_01a2aedbe96f8284456fad4274f18118"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('latewechat', 'order_confirmation', '', '2026-12-25 20:19:37.643528+00', '2026-12-25 20:19:37.643528+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "latewechat", "charge_id": "ch_01a2aedbe9ff89cfd8798e7881ae2e05"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('latewechat', 'refund_failed', 'latewechat1', '2026-12-25 20:19:37.828378+00', '2026-12-25 20:19:37.828378+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 300, "currency": "CNY", "order_id": "latewechat", "refund_id": "latewechat1", "failure_code": "NOT_ENOUGH"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paidwechat', 'order_confirmation', '', '2026-12-25 20:19:37.910028+00', '2026-12-25 20:19:37.910028+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "paidwechat", "charge_id": "ch_01a2aedbeb04844a8f17b0a615ea1865"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dyingwechat', 'order_confirmation', '', '2026-12-25 20:19:38.042401+00', '2026-12-25 20:19:38.042401+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "dyingwechat", "charge_id": "ch_01a2aedbeb728f33aaf2f5e9195ba52f"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'payment_reversed:8b00b550e6dad120eaed50a9d90e5ffe', '2026-12-25 20:19:36.514782+00', '2026-12-25 20:19:36.514782+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "payment_reversed", "detail": {"amount": 1000, "currency": "CNY", "provider": "wechat"}, "case_id": 26, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "opened_at": "2026-12-25T20:19:36.51459+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paid-wechat', 'case_opened', 'duplicate_line:8b00b550e6dad120eaed50a9d90e5ffe', '2026-12-25 20:19:36.515582+00', '2026-12-25 20:19:36.515582+00', 0, NULL, 'shop', 1, 'paid', '{"kind": "duplicate_line", "detail": {"amount": 1000, "currency": "CNY", "provider": "wechat"}, "case_id": 27, "currency": "CNY", "order_id": "paid-wechat", "provider": "wechat", "opened_at": "2026-12-25T20:19:36.515398+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('latestripe', 'order_confirmation', '', '2026-12-25 20:19:38.183558+00', '2026-12-25 20:19:38.183558+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "latestripe", "charge_id": "ch_01a2aedbec1b87a4a42d7b18181d6c42"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('latestripe', 'refund_failed', 'latestripe1', '2026-12-25 20:19:38.238284+00', '2026-12-25 20:19:38.238284+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 300, "currency": "USD", "order_id": "latestripe", "refund_id": "latestripe1", "failure_code": "charge_disputed"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('paidstripe', 'order_confirmation', '', '2026-12-25 20:19:38.268005+00', '2026-12-25 20:19:38.268005+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "paidstripe", "charge_id": "ch_01a2aedbec808c88ef2aebf0dc43f143"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('dyingstripe', 'order_confirmation', '', '2026-12-25 20:19:38.312464+00', '2026-12-25 20:19:38.312464+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "USD", "order_id": "dyingstripe", "charge_id": "ch_01a2aedbecb187548385cd9732eb874f"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('refunding', 'order_confirmation', '', '2026-12-25 20:19:38.412495+00', '2026-12-25 20:19:38.412495+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "refunding", "charge_id": "ch_01a2aedbed0e8815a472fa2ba609f725"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('given-back', 'order_confirmation', '', '2026-12-25 20:19:38.563337+00', '2026-12-25 20:19:38.563337+00', 0, NULL, 'shop', 1, 'paid', '{"amount": 1000, "currency": "CNY", "order_id": "given-back", "charge_id": "ch_01a2aedbed8e8efefc1c6cb506cd4db7"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('', 'recovery_started', '20261225T201945.225259Z', '2026-12-25 20:19:45.243985+00', '2026-12-25 20:19:45.243985+00', 0, NULL, 'shop', 1, NULL, '{"since": "2026-12-25T19:19:45.127102+00:00", "until": "2026-12-25T20:19:45.225259+00:00"}', NULL, NULL, NULL, NULL, NULL);
INSERT INTO payments.outbox VALUES ('', 'recovery_started', '20261225T201945.225259Z', '2026-12-25 20:19:45.26859+00', '2026-12-25 20:19:45.26859+00', 0, NULL, 'other', 1, NULL, '{"since": "2026-12-25T19:19:45.127102+00:00", "until": "2026-12-25T20:19:45.225259+00:00"}', NULL, NULL, NULL, NULL, NULL);


--
-- Data for Name: recoveries; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.recoveries VALUES ('2026-12-25 20:19:45.225259+00', '2026-12-25 19:19:45.127102+00', NULL, '', '{}', '2026-12-25 20:19:45.481586+00');


--
-- Data for Name: reference_lookups; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.reference_lookups VALUES ('', 'stripe', 'ch_01a2aedbc22b8486141d887de63e6235', 'pi_86bc7c1e531ef15d7a980b4f', '2026122520192700000000000020', 500, 1, NULL);
INSERT INTO payments.reference_lookups VALUES ('', 'alipay', 'unsent', '2026122520192700000000000023', '', NULL, 1, NULL);
INSERT INTO payments.reference_lookups VALUES ('', 'alipay', 'stocked', '2026122520192700000000000024', '', NULL, 1, NULL);


--
-- Data for Name: statement_balances; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.statement_balances VALUES ('2026-12-26', 'alipay', '', 'CNY', 100000, 100000);
INSERT INTO payments.statement_balances VALUES ('2026-12-26', 'wechat', '', 'CNY', 100000, 100000);


--
-- Data for Name: statement_imports; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.statement_imports VALUES (1, 'wechat', '', NULL, 'no transactions', false, false, 'Asia/Shanghai', '', 'download', 'tradebill 2026-12-25', NULL, '2026-12-25', '2026-12-25', '{2026-12-25}', 0, 'payonce', '2026-12-25 20:19:28.035338+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (2, 'wechat', '', NULL, 'no balance changes', true, false, 'Asia/Shanghai', '', 'download', 'fundflowbill 2026-12-25', NULL, '2026-12-25', '2026-12-25', '{2026-12-25}', 0, 'payonce', '2026-12-25 20:19:28.343046+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (3, 'stripe', '', NULL, 'balance change from activity', false, false, 'UTC', '', 'download', 'balance_transactions 2026-12-25', '69349c3c9688fca28e3e5c4b27652e37f90b0895dad7efd4aaa9f97abdc61944', '2026-12-25', '2026-12-25', '{}', 14, 'payonce', '2026-12-25 20:19:28.533963+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (4, '2c2p', '', NULL, 'settlement', false, false, 'Asia/Bangkok', '', 'file', 'settlement.csv', '2cb0054145f0d7074f3a0a7036a53b06bf895a00c5b6dca6e2a6af8967369689', '2026-12-25', '2026-12-25', '{2026-12-25}', 0, 'root', '2026-12-25 20:19:29.047916+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (5, 'alipay', '', '2088000000000002', 'trade bill', false, false, 'Asia/Shanghai', '', 'download', 'trade 2026-12-26', '392cf2c661cd8d59ed366a5e835972720c048813cc88ff0feea2984e0068239b', '2026-12-26', '2026-12-26', '{}', 5, 'payonce', '2026-12-25 20:19:29.797617+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (6, 'alipay', '', '2088000000000002', 'account bill', true, false, 'Asia/Shanghai', '', 'download', 'signcustomer 2026-12-26', '6ebea92380add982c901f53b164a23c3c63ecbbddbe7ccad3a73dfd4687b2b0a', '2026-12-26', '2026-12-26', '{}', 11, 'payonce', '2026-12-25 20:19:30.478128+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (7, 'wechat', '', '1900000001', 'trade bill', false, false, 'Asia/Shanghai', '', 'download', 'tradebill 2026-12-26', '5e0cbd67bdc75f8810c3ac8b0f7687a9dd2f381fbb814fb35e02beb66761fff8', '2026-12-26', '2026-12-26', '{}', 5, 'payonce', '2026-12-25 20:19:30.771041+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (8, 'wechat', '', NULL, 'fund flow bill', true, false, 'Asia/Shanghai', '', 'download', 'fundflowbill 2026-12-26', '1ab6b839e758fdf02605bf02ecfd45d03bd13e7c91e8a8af4e2883162e51e12e', '2026-12-26', '2026-12-26', '{}', 10, 'payonce', '2026-12-25 20:19:31.058178+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (9, 'stripe', '', NULL, 'balance change from activity', false, false, 'UTC', '', 'download', 'balance_transactions 2026-12-26', 'dc43a9a54c15c334679586ba47e2ee7348e7bdfb4452ce972db6b19de6ba82c9', '2026-12-26', '2026-12-26', '{}', 0, 'payonce', '2026-12-25 20:19:31.170574+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (10, '2c2p', '', 'JT01', 'settlement', false, false, 'Asia/Bangkok', '', 'file', 'settlement.csv', '4289d9a5240e5be2836b78c6ba5e2e28654da7ccd0326e55e64d43273e85c954', '2026-12-26', '2026-12-26', '{}', 2, 'root', '2026-12-25 20:19:31.709119+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (11, 'wechat', '', NULL, 'no transactions', false, false, 'Asia/Shanghai', '', 'download', 'tradebill 2026-12-27', NULL, '2026-12-27', '2026-12-27', '{}', 0, 'payonce', '2026-12-25 20:19:32.623925+00', 'active', NULL, NULL, NULL);
INSERT INTO payments.statement_imports VALUES (12, 'wechat', '', NULL, 'no balance changes', true, false, 'Asia/Shanghai', '', 'download', 'fundflowbill 2026-12-27', NULL, '2026-12-27', '2026-12-27', '{}', 0, 'payonce', '2026-12-25 20:19:33.188427+00', 'active', NULL, NULL, NULL);


--
-- Data for Name: statement_lines; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-000000000002', 'payment', '2026-12-25 20:19:27+00', 'ch_01a2aedbc22b8486141d887de63e6235', 'pi_86bc7c1e531ef15d7a980b4f', '', 'differsrefunded', false, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aedbc22b8486141d887de63e6235', NULL, '', 3, 'd881cf43-1283-195a-ca58-c51f00000000', true, 63, false, false, 'ch_01a2aedbc22b8486141d887de63e6235', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-000000000003', 'payment', '2026-12-25 20:19:26+00', 'ch_01a2aedbc0328d4da07094ac0d948303', 'pi_43e34c75ff6ddd311ec20060', '', 'warned', false, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aedbc0328d4da07094ac0d948303', NULL, '', 3, '0da2a602-8169-949b-68ca-92af00000000', true, 63, false, false, 'ch_01a2aedbc0328d4da07094ac0d948303', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-000000000006', 'payment', '2026-12-25 20:19:26+00', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'pi_c56e8d73e8676260d03bb4a3', '', 'dispute_lost', false, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aedbbf3180fffe5624cb02b74874', NULL, '', 3, 'cdfd0655-a66e-b86f-8ed3-ff0700000000', true, 63, false, false, 'ch_01a2aedbbf3180fffe5624cb02b74874', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-000000000008', 'payment', '2026-12-25 20:19:26+00', 'ch_01a2aedbbe82873256f2d12604400664', 'pi_1a745d669c8db5f89e8139fd', '', 'dispute_won', false, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aedbbe82873256f2d12604400664', NULL, '', 3, 'bc4955d1-4839-576d-09f0-39c700000000', true, 63, false, false, 'ch_01a2aedbbe82873256f2d12604400664', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-00000000000a', 'payment', '2026-12-25 20:19:26+00', 'ch_01a2aedbbdb8881ef32218097814567f', 'pi_1b5a3c1eeb085ba8081432cd', '', 'dispute_open', false, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aedbbdb8881ef32218097814567f', NULL, '', 3, '2748012e-0486-a8ef-a4d3-e4d000000000', true, 63, false, false, 'ch_01a2aedbbdb8881ef32218097814567f', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-00000000000c', 'payment', '2026-12-25 20:19:25+00', 'ch_01a2aedbbb3b826744242ab920b0b248', 'pi_40c12be1532a4f0b8765e203', '', 'returned', false, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aedbbb3b826744242ab920b0b248', NULL, '', 3, '24631f77-40a1-e6b3-a14c-fb8d00000000', true, 63, false, false, 'ch_01a2aedbbb3b826744242ab920b0b248', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-00000000000e', 'payment', '2026-12-25 20:19:25+00', 'ch_01a2aedbb9a38c51aa47998a98effd9d', 'pi_0bbde5fb845adc02c17f6326', '', 'repaid', false, 'USD', 1000, 30000, 'USD', false, 1000, 'ch_01a2aedbb9a38c51aa47998a98effd9d', NULL, '', 3, '4ddd97ee-1c31-0547-0385-38dc00000000', true, 63, false, false, 'ch_01a2aedbb9a38c51aa47998a98effd9d', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-00000000000b', 'refund', '2026-12-25 20:19:25+00', 'ch_01a2aedbbb3b826744242ab920b0b248', 'pi_40c12be1532a4f0b8765e203', 'returned-1', 'returned', false, 'USD', -1000, 0, 'USD', false, -1000, 'returned-1', NULL, '', 3, '167f9bce-c54d-0973-9a58-b99400000000', true, 63, false, false, 'ch_01a2aedbbb3b826744242ab920b0b248', 're_c311ba1ba729860087bb76eb', 0, -1000, 0, 0, NULL, 'shop', '00000000-0000-0003-0000-00000000000b', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-00000000000d', 'refund', '2026-12-25 20:19:25+00', 'ch_01a2aedbb9a38c51aa47998a98effd9d', 'pi_0bbde5fb845adc02c17f6326', 'repaid-1', 'repaid', false, 'USD', -1000, 0, 'USD', false, -1000, 'repaid-1', NULL, '', 3, '5eaea725-7c31-c908-71f0-7ce200000000', true, 63, false, false, 'ch_01a2aedbb9a38c51aa47998a98effd9d', 're_d99b5555e5e2e53fe45d8616', 0, -1000, 0, 0, NULL, 'shop', '00000000-0000-0003-0000-00000000000d', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-000000000004', 'dispute_won', '2026-12-25 20:19:26+00', 'ch_01a2aedbbe82873256f2d12604400664', 'pi_1a745d669c8db5f89e8139fd', '', 'dispute_won', false, 'USD', 1000, 0, 'USD', false, 1000, 'dp_26631509b95f442aab4af772c7d0352a', NULL, '', 3, '7913c230-fd5a-5753-84b7-f7ba00000000', true, 63, false, false, 'ch_01a2aedbbe82873256f2d12604400664', NULL, 0, 1000, 0, 0, NULL, 'shop', '00000000-0000-0003-0000-000000000004', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-000000000005', 'dispute', '2026-12-25 20:19:26+00', 'ch_01a2aedbbf3180fffe5624cb02b74874', 'pi_c56e8d73e8676260d03bb4a3', '', 'dispute_lost', false, 'USD', -1000, 1500000, 'USD', false, -1000, 'dp_0502843e3a034ba2a69247d058dff47d', NULL, '', 3, '4d61ff11-83b6-3136-a09d-d81600000000', true, 63, false, false, 'ch_01a2aedbbf3180fffe5624cb02b74874', NULL, 0, -1000, 0, 0, NULL, 'shop', '00000000-0000-0003-0000-000000000005', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-000000000007', 'dispute', '2026-12-25 20:19:26+00', 'ch_01a2aedbbe82873256f2d12604400664', 'pi_1a745d669c8db5f89e8139fd', '', 'dispute_won', false, 'USD', -1000, 1500000, 'USD', false, -1000, 'dp_26631509b95f442aab4af772c7d0352a', NULL, '', 3, '2c7e84b5-9612-089b-5600-e8a300000000', true, 63, false, false, 'ch_01a2aedbbe82873256f2d12604400664', NULL, 0, -1000, 0, 0, NULL, 'shop', '00000000-0000-0003-0000-000000000007', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-000000000009', 'dispute', '2026-12-25 20:19:26+00', 'ch_01a2aedbbdb8881ef32218097814567f', 'pi_1b5a3c1eeb085ba8081432cd', '', 'dispute_open', false, 'USD', -1000, 1500000, 'USD', false, -1000, 'dp_09a401e864f94169be17c6136f6be4ad', NULL, '', 3, 'c6dbd4a2-7bfd-e893-e4b2-c48100000000', true, 63, false, false, 'ch_01a2aedbbdb8881ef32218097814567f', NULL, 0, -1000, 0, 0, NULL, 'shop', '00000000-0000-0003-0000-000000000009', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0005-0000-000000000001', 'payment', '2026-12-25 20:19:27+00', 'differsrefundmissing', '2026122520192700000000000017', '', 'differsrefundmissing', false, 'CNY', 1000, 6000, 'CNY', false, 1000, 'ch_01a2aedbc11e8660c5185b0992a62b5a', NULL, '', 5, '3a43e580-ecc3-9034-b538-7ef600000000', true, 0, false, false, NULL, NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0005-0000-000000000002', 'payment', '2026-12-25 20:19:27+00', 'differsamount', '2026122520192700000000000022', '', 'differsamount', false, 'CNY', 1100, 6000, 'CNY', false, 1000, 'ch_01a2aedbc31d842c7ae1256e70973fa3', 'other_amount', '', 5, 'f657161e-0ec6-15e3-fc26-cf5700000000', true, 0, false, false, NULL, NULL, 0, 1100, 0, 0, NULL, 'shop', '00000000-0000-0005-0000-000000000002', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-25', 'stripe', '00000000-0000-0003-0000-000000000001', 'refund', '2026-12-25 20:19:28+00', 'ch_01a2aedbc22b8486141d887de63e6235', 'pi_86bc7c1e531ef15d7a980b4f', '2026122520192700000000000020', 'differsrefunded', false, 'USD', -500, 0, 'USD', false, -500, '2026122520192700000000000020', NULL, '', 3, '57d94ce7-e82c-0ec4-ee96-361600000000', true, 63, false, false, 'ch_01a2aedbc22b8486141d887de63e6235', '2026122520192700000000000020', 0, -500, 0, 0, NULL, 'shop', '00000000-0000-0003-0000-000000000001', '2026-12-25 20:19:28.535179+00');
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0005-0000-000000000005', 'payment', '2026-12-25 20:19:27+00', 'another-program', '2026122520192700000000000025', '', 'another-program', false, 'CNY', 1000, 6000, 'CNY', false, NULL, NULL, NULL, '', 5, '19e18394-25e2-f7ae-2427-b72300000000', true, 0, false, false, NULL, NULL, 0, 1000, 0, 0, NULL, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0005-0000-000000000003', 'payment', '2026-12-25 20:19:27+00', 'unsent', '2026122520192700000000000023', '', 'unsent', false, 'CNY', 1000, 6000, 'CNY', false, 0, NULL, 'unknown_payment', '', 5, '8e399c92-cc75-f95f-a3ad-97dd00000000', true, 0, false, false, NULL, NULL, 0, 1000, 0, 0, NULL, 'shop', '00000000-0000-0005-0000-000000000003', '2026-12-25 20:19:29.870612+00');
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0005-0000-000000000004', 'payment', '2026-12-25 20:19:27+00', 'stocked', '2026122520192700000000000024', '', 'stocked', false, 'CNY', 1000, 6000, 'CNY', false, 0, NULL, 'unknown_payment', '', 5, '4bb44c07-21ba-31eb-4287-2ca800000000', true, 0, false, false, NULL, NULL, 0, 1000, 0, 0, NULL, 'shop', '00000000-0000-0005-0000-000000000004', '2026-12-25 20:19:29.870612+00');
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-000000000001', 'payment', '2026-12-25 20:19:27+00', 'differsrefundmissing', '2026122520192700000000000017', '', 'differsrefundmissing', false, 'CNY', 1000, 0, 'CNY', false, NULL, NULL, NULL, '', 6, 'f6616dd0-f550-d94d-6584-105e00000000', true, 0, true, false, NULL, NULL, 0, 1000, 0, 0, 101000, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-000000000002', 'fee', '2026-12-25 20:19:27+00', 'differsrefundmissing', '2026122520192700000000000017', '', 'differsrefundmissing', false, 'CNY', -6, 0, 'CNY', false, NULL, NULL, NULL, '', 6, '985e2a7f-a4cf-4214-4660-11c200000000', true, 0, true, false, NULL, NULL, 0, -6, 0, 0, 100994, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-000000000003', 'payment', '2026-12-25 20:19:27+00', 'differsamount', '2026122520192700000000000022', '', 'differsamount', false, 'CNY', 1100, 0, 'CNY', false, NULL, NULL, NULL, '', 6, 'e25750ab-7fc0-0ad2-dc61-55fb00000000', true, 0, true, false, NULL, NULL, 0, 1100, 0, 0, 102094, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-000000000004', 'fee', '2026-12-25 20:19:27+00', 'differsamount', '2026122520192700000000000022', '', 'differsamount', false, 'CNY', -6, 0, 'CNY', false, NULL, NULL, NULL, '', 6, 'e0104a16-abc6-3011-2253-42f200000000', true, 0, true, false, NULL, NULL, 0, -6, 0, 0, 102088, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-000000000005', 'payment', '2026-12-25 20:19:27+00', 'unsent', '2026122520192700000000000023', '', 'unsent', false, 'CNY', 1000, 0, 'CNY', false, NULL, NULL, NULL, '', 6, '054a96de-a8c7-7012-1b06-316100000000', true, 0, true, false, NULL, NULL, 0, 1000, 0, 0, 103088, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-000000000006', 'fee', '2026-12-25 20:19:27+00', 'unsent', '2026122520192700000000000023', '', 'unsent', false, 'CNY', -6, 0, 'CNY', false, NULL, NULL, NULL, '', 6, '2174c54d-2252-3c78-1558-59ae00000000', true, 0, true, false, NULL, NULL, 0, -6, 0, 0, 103082, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-000000000007', 'payment', '2026-12-25 20:19:27+00', 'stocked', '2026122520192700000000000024', '', 'stocked', false, 'CNY', 1000, 0, 'CNY', false, NULL, NULL, NULL, '', 6, '3bb40ed4-0c72-8e31-c07d-028500000000', true, 0, true, false, NULL, NULL, 0, 1000, 0, 0, 104082, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-000000000008', 'fee', '2026-12-25 20:19:27+00', 'stocked', '2026122520192700000000000024', '', 'stocked', false, 'CNY', -6, 0, 'CNY', false, NULL, NULL, NULL, '', 6, 'feaea5b6-a9ad-4e7c-82e3-043b00000000', true, 0, true, false, NULL, NULL, 0, -6, 0, 0, 104076, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-000000000009', 'payment', '2026-12-25 20:19:27+00', 'another-program', '2026122520192700000000000025', '', 'another-program', false, 'CNY', 1000, 0, 'CNY', false, NULL, NULL, NULL, '', 6, '9e88f939-6d3f-0fc3-87dd-278a00000000', true, 0, true, false, NULL, NULL, 0, 1000, 0, 0, 105076, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-00000000000a', 'fee', '2026-12-25 20:19:27+00', 'another-program', '2026122520192700000000000025', '', 'another-program', false, 'CNY', -6, 0, 'CNY', false, NULL, NULL, NULL, '', 6, 'e7130d93-8a90-7530-f4d3-a45e00000000', true, 0, true, false, NULL, NULL, 0, -6, 0, 0, 105070, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'alipay', '00000000-0000-0006-0000-00000000000b', 'payout', '2026-12-26 15:59:59+00', '', '5840524101910221194419535552', '', '', false, 'CNY', -5070, 0, 'CNY', false, NULL, NULL, NULL, '', 6, '2e25c2cb-af5f-52dd-f5f5-984500000000', true, 0, false, false, NULL, NULL, 0, -5070, 0, 0, 100000, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0007-0000-000000000001', 'payment', '2026-12-25 20:19:24+00', 'stocked', '2026122520192400000000000003', '', 'stocked', false, 'CNY', 1000, 6000, 'CNY', false, 1000, 'ch_01a2aedbb58d821baffca368e77a7c59', NULL, '', 7, 'e0e67be9-df8f-b7fd-b016-22d900000000', true, 0, false, false, 'ch_01a2aedbb58d821baffca368e77a7c59', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0007-0000-000000000002', 'payment', '2026-12-25 20:19:24+00', 'paid-wechat', '2026122520192400000000000004', '', 'paid-wechat', false, 'CNY', 1000, 6000, 'CNY', false, 1000, 'ch_01a2aedbb68489153ee80985c4f7cee5', NULL, '', 7, 'aebfe22f-9ec1-5749-e5cb-b29f00000000', true, 0, false, false, 'ch_01a2aedbb68489153ee80985c4f7cee5', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0007-0000-000000000003', 'payment', '2026-12-25 20:19:24+00', 'parted', '2026122520192400000000000005', '', 'parted', false, 'CNY', 1000, 6000, 'CNY', false, 1000, 'ch_01a2aedbb706884a27788b113be4a052', NULL, '', 7, '3be86bac-6ee1-22c0-2f45-084800000000', true, 0, false, false, 'ch_01a2aedbb706884a27788b113be4a052', NULL, 0, 1000, 0, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0007-0000-000000000004', 'refund', '2026-12-25 20:19:24+00', 'parted', '2026122520192400000000000005', 'parted-1', 'parted', false, 'CNY', -300, -2000, 'CNY', false, -300, 'parted-1', NULL, '', 7, '80aaf4be-a50c-ea7c-0689-217400000000', true, 0, false, false, 'ch_01a2aedbb706884a27788b113be4a052', NULL, 0, -300, 0, 0, NULL, 'shop', '00000000-0000-0007-0000-000000000004', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0007-0000-000000000005', 'payment', '2026-12-25 20:19:27+00', 'differsfee', '2026122520192700000000000016', '', 'differsfee', false, 'CNY', 1000, 112000, 'CNY', true, 1000, 'ch_01a2aedbc0d68c7deb420d94ad82e54e', 'unexpected_fee', '', 7, '51e4e933-d23f-fe6d-39be-498900000000', true, 0, false, false, 'ch_01a2aedbc0d68c7deb420d94ad82e54e', NULL, 0, 1000, 0, 0, NULL, 'shop', '00000000-0000-0007-0000-000000000005', NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-000000000001', 'payment', '2026-12-25 20:19:24+00', 'stocked', '2026122520192400000000000003', '', 'stocked', false, 'CNY', 1000, 0, 'CNY', false, NULL, NULL, NULL, '', 8, 'd2dbacd1-8c88-6276-afa1-557b00000000', true, 0, true, false, NULL, NULL, 0, 1000, 0, 0, 101000, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-000000000002', 'fee', '2026-12-25 20:19:24+00', 'stocked', '2026122520192400000000000003', '', 'stocked', false, 'CNY', -6, 0, 'CNY', false, NULL, NULL, NULL, '', 8, '8abe3cd4-e7e5-c6e5-0ceb-d2f000000000', true, 0, true, false, NULL, NULL, 0, -6, 0, 0, 100994, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-000000000003', 'payment', '2026-12-25 20:19:24+00', 'paid-wechat', '2026122520192400000000000004', '', 'paid-wechat', false, 'CNY', 1000, 0, 'CNY', false, NULL, NULL, NULL, '', 8, '29a731fd-29a2-39ad-0caa-f1ae00000000', true, 0, true, false, NULL, NULL, 0, 1000, 0, 0, 101994, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-000000000004', 'fee', '2026-12-25 20:19:24+00', 'paid-wechat', '2026122520192400000000000004', '', 'paid-wechat', false, 'CNY', -6, 0, 'CNY', false, NULL, NULL, NULL, '', 8, '90157862-1efe-70a4-285f-3ddc00000000', true, 0, true, false, NULL, NULL, 0, -6, 0, 0, 101988, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-000000000005', 'payment', '2026-12-25 20:19:24+00', 'parted', '2026122520192400000000000005', '', 'parted', false, 'CNY', 1000, 0, 'CNY', false, NULL, NULL, NULL, '', 8, 'e2d58902-1fcf-7d76-0e30-6cff00000000', true, 0, true, false, NULL, NULL, 0, 1000, 0, 0, 102988, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-000000000006', 'fee', '2026-12-25 20:19:24+00', 'parted', '2026122520192400000000000005', '', 'parted', false, 'CNY', -6, 0, 'CNY', false, NULL, NULL, NULL, '', 8, 'c291ed91-a686-49b1-03e6-897700000000', true, 0, true, false, NULL, NULL, 0, -6, 0, 0, 102982, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-000000000007', 'refund', '2026-12-25 20:19:24+00', '', '2026122520192400000000000005', 'parted-1', '', false, 'CNY', -298, 0, 'CNY', false, NULL, NULL, NULL, '', 8, '5afa2f56-4990-bc67-4508-9de500000000', true, 0, true, false, NULL, NULL, 0, -298, 0, 0, 102684, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-000000000008', 'payment', '2026-12-25 20:19:27+00', 'differsfee', '2026122520192700000000000016', '', 'differsfee', false, 'CNY', 1000, 0, 'CNY', false, NULL, NULL, NULL, '', 8, '65084832-1eb5-ffa5-11a1-003000000000', true, 0, true, false, NULL, NULL, 0, 1000, 0, 0, 103684, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-000000000009', 'fee', '2026-12-25 20:19:27+00', 'differsfee', '2026122520192700000000000016', '', 'differsfee', false, 'CNY', -112, 0, 'CNY', false, NULL, NULL, NULL, '', 8, '39bcb653-fe66-f80f-9c27-ab1700000000', true, 0, true, false, NULL, NULL, 0, -112, 0, 0, 103572, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', 'wechat', '00000000-0000-0008-0000-00000000000a', 'payout', '2026-12-26 15:59:59+00', '', '4121209449200693446313220218', '', '', false, 'CNY', -3572, 0, 'CNY', false, NULL, NULL, NULL, '', 8, '465c8629-c1a3-add1-af4a-6a5100000000', true, 0, false, false, NULL, NULL, 0, -3572, 0, 0, 100000, NULL, NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', '2c2p', '00000000-0000-000a-0000-000000000001', 'payment', '2026-12-25 20:19:27+00', 'differsdisputed', '2026122520192700000000000018', '', 'differsdisputed', false, 'SGD', 1000, 32000, 'SGD', false, 1000, 'ch_01a2aedbc1bf8ef8ef8aa23c5096fa65', NULL, '', 10, 'bb2d18c8-ae37-8129-4940-c4b600000000', true, 0, false, false, 'ch_01a2aedbc1bf8ef8ef8aa23c5096fa65', NULL, 0, 1000, 2000, 0, NULL, 'shop', NULL, NULL);
INSERT INTO payments.statement_lines VALUES ('2026-12-26', '2c2p', '00000000-0000-000a-0000-000000000002', 'dispute', '2026-12-25 20:19:28+00', 'differsdisputed', '2026122520192700000000000018', '', 'differsdisputed', false, 'SGD', -1000, 0, 'SGD', false, 0, NULL, 'disputed', '', 10, 'd9f2209f-4157-c8c8-a9b2-af4700000000', true, 0, false, false, 'ch_01a2aedbc1bf8ef8ef8aa23c5096fa65', NULL, 0, -1000, 0, 0, NULL, 'shop', '00000000-0000-000a-0000-000000000002', NULL);


--
-- Data for Name: statement_sums; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.statement_sums VALUES ('alipay', '2026-12-26', 'CNY', 'payment', false, 1, 1000, 6000, 0, '', 0, 1000, 0, 0);
INSERT INTO payments.statement_sums VALUES ('alipay', '2026-12-26', 'CNY', 'payment', true, 4, 4100, 24000, 2000, '', 0, 4100, 0, 0);
INSERT INTO payments.statement_sums VALUES ('alipay', '2026-12-26', 'CNY', 'payout', true, 1, -5070, 0, 0, '', 0, -5070, 0, 0);
INSERT INTO payments.statement_sums VALUES ('wechat', '2026-12-26', 'CNY', 'payment', true, 4, 4000, 130000, 4000, '', 0, 4000, 0, 0);
INSERT INTO payments.statement_sums VALUES ('wechat', '2026-12-26', 'CNY', 'payout', true, 1, -3572, 0, 0, '', 0, -3572, 0, 0);
INSERT INTO payments.statement_sums VALUES ('wechat', '2026-12-26', 'CNY', 'refund', true, 1, -300, -2000, -300, '', 0, -300, 0, 0);
INSERT INTO payments.statement_sums VALUES ('2c2p', '2026-12-26', 'SGD', 'dispute', true, 1, -1000, 0, 0, '', 0, -1000, 0, 0);
INSERT INTO payments.statement_sums VALUES ('2c2p', '2026-12-26', 'SGD', 'payment', true, 1, 1000, 32000, 1000, '', 0, 1000, 2000, 0);
INSERT INTO payments.statement_sums VALUES ('stripe', '2026-12-25', 'USD', 'dispute', true, 3, -3000, 4500000, -3000, '', 0, -3000, 0, 0);
INSERT INTO payments.statement_sums VALUES ('stripe', '2026-12-25', 'USD', 'dispute_won', true, 1, 1000, 0, 1000, '', 0, 1000, 0, 0);
INSERT INTO payments.statement_sums VALUES ('stripe', '2026-12-25', 'USD', 'payment', true, 7, 7000, 210000, 7000, '', 0, 7000, 0, 0);
INSERT INTO payments.statement_sums VALUES ('stripe', '2026-12-25', 'USD', 'refund', true, 3, -2500, 0, -2500, '', 0, -2500, 0, 0);


--
-- Data for Name: statements; Type: TABLE DATA; Schema: payments; Owner: -
--

INSERT INTO payments.statements VALUES ('wechat', '2026-12-25', false, '2026-12-25 20:19:28.035338+00', '');
INSERT INTO payments.statements VALUES ('wechat', '2026-12-25', true, '2026-12-25 20:19:28.343046+00', '');
INSERT INTO payments.statements VALUES ('2c2p', '2026-12-25', false, '2026-12-25 20:19:29.047916+00', '');


--
-- Data for Name: payonce_schema_version; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.payonce_schema_version VALUES (12);


--
-- Name: cases_case_id_seq; Type: SEQUENCE SET; Schema: payments; Owner: -
--

SELECT pg_catalog.setval('payments.cases_case_id_seq', 27, true);


--
-- Name: journal_entry_id_seq; Type: SEQUENCE SET; Schema: payments; Owner: -
--

SELECT pg_catalog.setval('payments.journal_entry_id_seq', 227, true);


--
-- Name: statement_imports_import_id_seq; Type: SEQUENCE SET; Schema: payments; Owner: -
--

SELECT pg_catalog.setval('payments.statement_imports_import_id_seq', 12, true);


--
-- Name: continuity continuity_pkey; Type: CONSTRAINT; Schema: guard; Owner: -
--

ALTER TABLE ONLY guard.continuity
    ADD CONSTRAINT continuity_pkey PRIMARY KEY (only_row);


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
    ADD CONSTRAINT cases_pkey PRIMARY KEY (case_id, merchant);


--
-- Name: installation installation_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.installation
    ADD CONSTRAINT installation_pkey PRIMARY KEY (only_row);


--
-- Name: inventory inventory_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.inventory
    ADD CONSTRAINT inventory_pkey PRIMARY KEY (sku, merchant);


--
-- Name: movement_status is_known; Type: CHECK CONSTRAINT; Schema: payments; Owner: -
--

ALTER DOMAIN payments.movement_status
    ADD CONSTRAINT is_known CHECK ((VALUE = ANY (ARRAY['processing'::text, 'pending'::text, 'succeeded'::text, 'failed'::text, 'in_doubt'::text]))) NOT VALID;


--
-- Name: order_status is_known; Type: CHECK CONSTRAINT; Schema: payments; Owner: -
--

ALTER DOMAIN payments.order_status
    ADD CONSTRAINT is_known CHECK ((VALUE = ANY (ARRAY['pending'::text, 'processing'::text, 'paid'::text, 'partially_refunded'::text, 'refunded'::text, 'closed'::text]))) NOT VALID;


--
-- Name: positive_amount is_positive; Type: CHECK CONSTRAINT; Schema: payments; Owner: -
--

ALTER DOMAIN payments.positive_amount
    ADD CONSTRAINT is_positive CHECK ((VALUE > 0)) NOT VALID;


--
-- Name: journal journal_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.journal
    ADD CONSTRAINT journal_pkey PRIMARY KEY (order_id, merchant, entry_id);


--
-- Name: movements movements_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.movements
    ADD CONSTRAINT movements_pkey PRIMARY KEY (movement_id, merchant);


--
-- Name: outbox once_per_effect; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.outbox
    ADD CONSTRAINT once_per_effect PRIMARY KEY (order_id, merchant, kind, reference, occurrence);


--
-- Name: cases once_per_event; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.cases
    ADD CONSTRAINT once_per_event UNIQUE (kind, order_id, event_key, merchant);


--
-- Name: order_items order_items_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.order_items
    ADD CONSTRAINT order_items_pkey PRIMARY KEY (order_id, merchant, sku);


--
-- Name: order_lookups order_lookups_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.order_lookups
    ADD CONSTRAINT order_lookups_pkey PRIMARY KEY (order_id, merchant);


--
-- Name: orders orders_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (order_id, merchant);


--
-- Name: recoveries recoveries_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.recoveries
    ADD CONSTRAINT recoveries_pkey PRIMARY KEY (detected_at);


--
-- Name: reference_lookups reference_lookups_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.reference_lookups
    ADD CONSTRAINT reference_lookups_pkey PRIMARY KEY (number, trade_no, refund_number, provider, account);


--
-- Name: statement_balances statement_balances_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.statement_balances
    ADD CONSTRAINT statement_balances_pkey PRIMARY KEY (day, provider, account, currency);


--
-- Name: statement_imports statement_imports_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.statement_imports
    ADD CONSTRAINT statement_imports_pkey PRIMARY KEY (import_id);


--
-- Name: statement_lines statement_lines_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.statement_lines
    ADD CONSTRAINT statement_lines_pkey PRIMARY KEY (day, provider, line_id);


--
-- Name: statement_sums statement_sums_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.statement_sums
    ADD CONSTRAINT statement_sums_pkey PRIMARY KEY (day, provider, account, currency, kind, ours);


--
-- Name: statements statements_pkey; Type: CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.statements
    ADD CONSTRAINT statements_pkey PRIMARY KEY (provider, account, day, funds);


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
-- Name: cases_merchant; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX cases_merchant ON payments.cases USING btree (merchant COLLATE "POSIX", resolved_at);


--
-- Name: INDEX cases_merchant; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON INDEX payments.cases_merchant IS 'For the collation, see orders_created.';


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

CREATE UNIQUE INDEX movements_back ON payments.movements USING btree (number, provider COLLATE "C", account) WHERE (kind <> 'charge'::text);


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

CREATE UNIQUE INDEX movements_number ON payments.movements USING btree (number, provider COLLATE "C", account) WHERE ((kind = 'charge'::text) AND (number IS NOT NULL));


--
-- Name: movements_order; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX movements_order ON payments.movements USING btree (order_id, merchant);


--
-- Name: movements_shared_id; Type: INDEX; Schema: payments; Owner: -
--

CREATE UNIQUE INDEX movements_shared_id ON payments.movements USING btree (movement_id) WHERE ((kind = 'refund'::text) AND (account = ''::text));


--
-- Name: movements_trade; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX movements_trade ON payments.movements USING btree (trade_no COLLATE "C");


--
-- Name: order_lookups_due; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX order_lookups_due ON payments.order_lookups USING btree (due_at) WHERE (due_at IS NOT NULL);


--
-- Name: orders_apart; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX orders_apart ON payments.orders USING btree (created_at, order_id) WHERE ((refunded > 0) OR (NOT plain));


--
-- Name: orders_created; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX orders_created ON payments.orders USING btree (merchant COLLATE "POSIX", created_at);


--
-- Name: INDEX orders_created; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON INDEX payments.orders_created IS 'Only a query that says merchant COLLATE "POSIX" can use it. Otherwise a plan made while the table was small would read all rows of a merchant to find one.';


--
-- Name: orders_due; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX orders_due ON payments.orders USING btree (due_at) WHERE (due_at IS NOT NULL);


--
-- Name: orders_shared_id; Type: INDEX; Schema: payments; Owner: -
--

CREATE UNIQUE INDEX orders_shared_id ON payments.orders USING btree (order_id) WHERE (NOT listed);


--
-- Name: outbox_feed; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX outbox_feed ON payments.outbox USING btree (merchant COLLATE "POSIX", feed_position, created_at);


--
-- Name: INDEX outbox_feed; Type: COMMENT; Schema: payments; Owner: -
--

COMMENT ON INDEX payments.outbox_feed IS 'For the collation, see orders_created.';


--
-- Name: outbox_pending; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX outbox_pending ON payments.outbox USING btree (merchant, due_at) WHERE ((delivered_at IS NULL) AND (withdrawn_at IS NULL));


--
-- Name: recoveries_open; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX recoveries_open ON payments.recoveries USING btree (detected_at) WHERE (ended_at IS NULL);


--
-- Name: reference_lookups_due; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX reference_lookups_due ON payments.reference_lookups USING btree (due_at) WHERE (due_at IS NOT NULL);


--
-- Name: statement_imports_account; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX statement_imports_account ON payments.statement_imports USING btree (account, provider, last_day);


--
-- Name: statement_lines_differences; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX statement_lines_differences ON payments.statement_lines USING btree (provider, day) WHERE (difference IS NOT NULL);


--
-- Name: statement_lines_key; Type: INDEX; Schema: payments; Owner: -
--

CREATE INDEX statement_lines_key ON payments.statement_lines USING btree (line_key) WHERE (line_key IS NOT NULL);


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
-- Name: order_items order_exists; Type: FK CONSTRAINT; Schema: payments; Owner: -
--

ALTER TABLE ONLY payments.order_items
    ADD CONSTRAINT order_exists FOREIGN KEY (order_id, merchant) REFERENCES payments.orders(order_id, merchant) NOT VALID;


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
-- Name: TYPE movement_status; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.movement_status FROM PUBLIC;
GRANT ALL ON TYPE payments.movement_status TO payonce_app;


--
-- Name: TYPE positive_amount; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.positive_amount FROM PUBLIC;
GRANT ALL ON TYPE payments.positive_amount TO payonce_app;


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
-- Name: TYPE evidence; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.evidence FROM PUBLIC;
GRANT ALL ON TYPE payments.evidence TO payonce_app;


--
-- Name: TYPE match; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.match FROM PUBLIC;
GRANT ALL ON TYPE payments.match TO payonce_app;


--
-- Name: TYPE movement_result; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.movement_result FROM PUBLIC;
GRANT ALL ON TYPE payments.movement_result TO payonce_app;


--
-- Name: TYPE order_item; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.order_item FROM PUBLIC;
GRANT ALL ON TYPE payments.order_item TO payonce_app;


--
-- Name: TYPE order_status; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.order_status FROM PUBLIC;
GRANT ALL ON TYPE payments.order_status TO payonce_app;


--
-- Name: TYPE recovery; Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON TYPE payments.recovery FROM PUBLIC;
GRANT ALL ON TYPE payments.recovery TO payonce_app;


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
-- Name: FUNCTION begin_request(p_scope text, p_key text, p_target text, p_request_hash bytea, p_previous_hash bytea, p_recovers boolean, p_lease interval, p_ttl interval, OUT outcome text, OUT fence bigint, OUT recovered boolean, OUT downstream_key text, OUT response_status integer, OUT response_headers jsonb, OUT response_body bytea); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.begin_request(p_scope text, p_key text, p_target text, p_request_hash bytea, p_previous_hash bytea, p_recovers boolean, p_lease interval, p_ttl interval, OUT outcome text, OUT fence bigint, OUT recovered boolean, OUT downstream_key text, OUT response_status integer, OUT response_headers jsonb, OUT response_body bytea) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.begin_request(p_scope text, p_key text, p_target text, p_request_hash bytea, p_previous_hash bytea, p_recovers boolean, p_lease interval, p_ttl interval, OUT outcome text, OUT fence bigint, OUT recovered boolean, OUT downstream_key text, OUT response_status integer, OUT response_headers jsonb, OUT response_body bytea) TO payonce_app;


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
-- Name: FUNCTION detect_loss(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.detect_loss() FROM PUBLIC;
GRANT ALL ON FUNCTION guard.detect_loss() TO payonce_app;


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
-- Name: FUNCTION finish_request(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_target text, p_request_hash bytea, p_status integer, p_headers jsonb, p_body bytea, p_no_effect boolean, p_transaction text, p_recovers boolean, p_store_408 boolean, p_ttl interval); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.finish_request(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_target text, p_request_hash bytea, p_status integer, p_headers jsonb, p_body bytea, p_no_effect boolean, p_transaction text, p_recovers boolean, p_store_408 boolean, p_ttl interval) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.finish_request(p_scope text, p_key text, p_fence bigint, p_recovered boolean, p_target text, p_request_hash bytea, p_status integer, p_headers jsonb, p_body bytea, p_no_effect boolean, p_transaction text, p_recovers boolean, p_store_408 boolean, p_ttl interval) TO payonce_app;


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
-- Name: FUNCTION is_distributed(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.is_distributed() FROM PUBLIC;
GRANT ALL ON FUNCTION guard.is_distributed() TO payonce_app;


--
-- Name: FUNCTION is_held(p_scope text, p_key text); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.is_held(p_scope text, p_key text) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.is_held(p_scope text, p_key text) TO payonce_app;


--
-- Name: FUNCTION is_recovering(p_ttl interval); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.is_recovering(p_ttl interval) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.is_recovering(p_ttl interval) TO payonce_app;


--
-- Name: FUNCTION mark_loss(p_at timestamp with time zone); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.mark_loss(p_at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION missing_indexes(); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.missing_indexes() FROM PUBLIC;


--
-- Name: FUNCTION once(p_scope text, p_key text, p_ttl interval); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.once(p_scope text, p_key text, p_ttl interval) FROM PUBLIC;
GRANT ALL ON FUNCTION guard.once(p_scope text, p_key text, p_ttl interval) TO payonce_app;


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
-- Name: FUNCTION request_path(p_target text); Type: ACL; Schema: guard; Owner: -
--

REVOKE ALL ON FUNCTION guard.request_path(p_target text) FROM PUBLIC;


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
-- Name: FUNCTION add_charge(p_order payments.orders, p_request payments.movements, p_stem text, p_lease interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.add_charge(p_order payments.orders, p_request payments.movements, p_stem text, p_lease interval) FROM PUBLIC;


--
-- Name: FUNCTION add_external_refund(p_charge payments.movements, p_number text, p_trade_no text, p_amount bigint, p_prefix text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.add_external_refund(p_charge payments.movements, p_number text, p_trade_no text, p_amount bigint, p_prefix text) FROM PUBLIC;


--
-- Name: FUNCTION add_recovery(p_detected_at timestamp with time zone, p_since timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.add_recovery(p_detected_at timestamp with time zone, p_since timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION add_refund(p_order payments.orders, p_charge payments.movements, p_request payments.movements, p_failed payments.movements, p_prefix text, p_lease interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.add_refund(p_order payments.orders, p_charge payments.movements, p_request payments.movements, p_failed payments.movements, p_prefix text, p_lease interval) FROM PUBLIC;


--
-- Name: FUNCTION adopt_charge(p_evidence payments.evidence); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.adopt_charge(p_evidence payments.evidence) FROM PUBLIC;


--
-- Name: FUNCTION adopt_payment(p_evidence jsonb, p_merchant text, p_auto_refund boolean, p_node text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.adopt_payment(p_evidence jsonb, p_merchant text, p_auto_refund boolean, p_node text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.adopt_payment(p_evidence jsonb, p_merchant text, p_auto_refund boolean, p_node text) TO payonce_app;


--
-- Name: FUNCTION adopt_refund(p_charge payments.movements, p_request payments.movements, p_current payments.movements, p_prefix text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.adopt_refund(p_charge payments.movements, p_request payments.movements, p_current payments.movements, p_prefix text) FROM PUBLIC;


--
-- Name: FUNCTION apply_dispute_event(p_charge payments.movements, p_event text, p_evidence payments.evidence); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_dispute_event(p_charge payments.movements, p_event text, p_evidence payments.evidence) FROM PUBLIC;


--
-- Name: FUNCTION apply_event(p_event_key text, p_event text, p_evidence payments.evidence, p_auto_refund boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_event(p_event_key text, p_event text, p_evidence payments.evidence, p_auto_refund boolean) FROM PUBLIC;


--
-- Name: FUNCTION apply_evidence(p_merchant text, p_movement_id text, p_evidence payments.evidence, p_fence bigint, p_auto_refund boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_evidence(p_merchant text, p_movement_id text, p_evidence payments.evidence, p_fence bigint, p_auto_refund boolean) FROM PUBLIC;


--
-- Name: FUNCTION apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.apply_notification(p_provider text, p_event_key text, p_event text, p_order_id text, p_trade_no text, p_amount bigint, p_currency text, p_refund_id text, p_refunded bigint, p_refunded_total bigint, p_code text, p_ttl interval, p_number text, p_charge_id text, p_paid_at timestamp with time zone, p_prefix text, p_give_back boolean, p_scope text, p_respond_by timestamp with time zone) TO payonce_app;


--
-- Name: FUNCTION apply_refund_event(p_charge payments.movements, p_event text, p_evidence payments.evidence); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_refund_event(p_charge payments.movements, p_event text, p_evidence payments.evidence) FROM PUBLIC;


--
-- Name: FUNCTION apply_transition(p_attempt payments.movements, p_evidence payments.evidence); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_transition(p_attempt payments.movements, p_evidence payments.evidence) FROM PUBLIC;


--
-- Name: FUNCTION apply_webhook(p_event_key text, p_event text, p_evidence jsonb, p_prefix text, p_ttl interval, p_auto_refund boolean, p_scope text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.apply_webhook(p_event_key text, p_event text, p_evidence jsonb, p_prefix text, p_ttl interval, p_auto_refund boolean, p_scope text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.apply_webhook(p_event_key text, p_event text, p_evidence jsonb, p_prefix text, p_ttl interval, p_auto_refund boolean, p_scope text) TO payonce_app;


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
-- Name: FUNCTION await_standby(p_merchant text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.await_standby(p_merchant text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.await_standby(p_merchant text) TO payonce_app;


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
-- Name: FUNCTION blocks_order(p_charge payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.blocks_order(p_charge payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION build_node_source(p_table regclass, p_node text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.build_node_source(p_table regclass, p_node text) FROM PUBLIC;


--
-- Name: FUNCTION build_payload(p_merchant text, p_order_id text, p_kind text, p_reference text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.build_payload(p_merchant text, p_order_id text, p_kind text, p_reference text) FROM PUBLIC;


--
-- Name: FUNCTION build_result(p_outcome text, p_fence bigint, p_attempt payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.build_result(p_outcome text, p_fence bigint, p_attempt payments.movements) FROM PUBLIC;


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
-- Name: FUNCTION change_stock(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_ttl interval, p_owner text, p_sku text, p_quantity bigint, p_relative boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.change_stock(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_ttl interval, p_owner text, p_sku text, p_quantity bigint, p_relative boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.change_stock(p_scope text, p_key text, p_request_path text, p_request_hash bytea, p_ttl interval, p_owner text, p_sku text, p_quantity bigint, p_relative boolean) TO payonce_app;


--
-- Name: FUNCTION charge_id_at(p_at timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.charge_id_at(p_at timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION charge_known_order(p_request payments.movements, p_recovered boolean, p_stem text, p_lease interval, p_checked text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.charge_known_order(p_request payments.movements, p_recovered boolean, p_stem text, p_lease interval, p_checked text) FROM PUBLIC;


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
-- Name: FUNCTION claim_due_movement(p_merchant text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_checkout interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_due_movement(p_merchant text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_checkout interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.claim_due_movement(p_merchant text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_checkout interval) TO payonce_app;


--
-- Name: FUNCTION claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.claim_due_refund(p_providers text[], p_lease interval, p_ttl interval, p_quiet interval, p_refund_id text) TO payonce_app;


--
-- Name: FUNCTION claim_events(p_merchant text, p_listed boolean, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_events(p_merchant text, p_listed boolean, p_limit integer) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.claim_events(p_merchant text, p_listed boolean, p_limit integer) TO payonce_app;


--
-- Name: FUNCTION claim_failure_result(p_claim guard.result, p_merchant text, p_key text, p_order_id text, p_token text, p_lease interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_failure_result(p_claim guard.result, p_merchant text, p_key text, p_order_id text, p_token text, p_lease interval) FROM PUBLIC;


--
-- Name: FUNCTION claim_order_lookup(p_node text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_order_lookup(p_node text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.claim_order_lookup(p_node text) TO payonce_app;


--
-- Name: FUNCTION claim_reference_lookup(p_done jsonb); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.claim_reference_lookup(p_done jsonb) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.claim_reference_lookup(p_done jsonb) TO payonce_app;


--
-- Name: FUNCTION closes_at(p_order payments.orders, p_charge payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.closes_at(p_order payments.orders, p_charge payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION count_open_attempts(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.count_open_attempts() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.count_open_attempts() TO payonce_app;


--
-- Name: FUNCTION create_api_key(p_key_hash bytea, p_merchant text, p_label text, p_may text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.create_api_key(p_key_hash bytea, p_merchant text, p_label text, p_may text) FROM PUBLIC;


--
-- Name: FUNCTION create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text, p_listed boolean, p_metadata jsonb); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text, p_listed boolean, p_metadata jsonb) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.create_order(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_amount bigint, p_currency text, p_items payments.order_item[], p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_ttl interval, p_expires_at timestamp with time zone, p_scope text, p_listed boolean, p_metadata jsonb) TO payonce_app;


--
-- Name: FUNCTION credit_payment(p_charge payments.movements, p_evidence payments.evidence, p_auto_refund boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.credit_payment(p_charge payments.movements, p_evidence payments.evidence, p_auto_refund boolean) FROM PUBLIC;


--
-- Name: FUNCTION derive_automatic_refund_id(p_charge payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.derive_automatic_refund_id(p_charge payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION derive_digits(p_parts text[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.derive_digits(p_parts text[]) FROM PUBLIC;


--
-- Name: FUNCTION derive_reference(p_stem text, p_charge_id text, p_ordinal integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.derive_reference(p_stem text, p_charge_id text, p_ordinal integer) FROM PUBLIC;


--
-- Name: FUNCTION derive_refund_id(p_order_id text, p_request payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.derive_refund_id(p_order_id text, p_request payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION describe_event(p_event payments.outbox); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.describe_event(p_event payments.outbox) FROM PUBLIC;


--
-- Name: FUNCTION describe_evidence(p_evidence payments.evidence); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.describe_evidence(p_evidence payments.evidence) FROM PUBLIC;


--
-- Name: FUNCTION detach_copy(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.detach_copy() FROM PUBLIC;


--
-- Name: FUNCTION emit_event(p_merchant text, p_order_id text, p_kind text, p_reference text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.emit_event(p_merchant text, p_order_id text, p_kind text, p_reference text) FROM PUBLIC;


--
-- Name: FUNCTION end_recovery(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.end_recovery() FROM PUBLIC;


--
-- Name: FUNCTION expire_order(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.expire_order(p_merchant text, p_order_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.expire_order(p_merchant text, p_order_id text) TO payonce_app;


--
-- Name: FUNCTION find_charge(p_evidence payments.evidence); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.find_charge(p_evidence payments.evidence) FROM PUBLIC;


--
-- Name: FUNCTION find_charge_owner(p_charge_id text, p_prefix text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.find_charge_owner(p_charge_id text, p_prefix text, p_order_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.find_charge_owner(p_charge_id text, p_prefix text, p_order_id text) TO payonce_app;


--
-- Name: FUNCTION find_dropped_merchants(p_listed text[], p_listed_before text[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.find_dropped_merchants(p_listed text[], p_listed_before text[]) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.find_dropped_merchants(p_listed text[], p_listed_before text[]) TO payonce_app;


--
-- Name: FUNCTION find_merchant(p_evidence jsonb, p_prefix text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.find_merchant(p_evidence jsonb, p_prefix text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.find_merchant(p_evidence jsonb, p_prefix text) TO payonce_app;


--
-- Name: FUNCTION find_refund(p_charge payments.movements, p_evidence payments.evidence); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.find_refund(p_charge payments.movements, p_evidence payments.evidence) FROM PUBLIC;


--
-- Name: FUNCTION find_response(p_merchant text, p_key text, p_request_path text, p_request_hash bytea); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.find_response(p_merchant text, p_key text, p_request_path text, p_request_hash bytea) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.find_response(p_merchant text, p_key text, p_request_path text, p_request_hash bytea) TO payonce_app;


--
-- Name: FUNCTION find_short_item(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.find_short_item(p_merchant text, p_order_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.find_short_item(p_merchant text, p_order_id text) TO payonce_app;


--
-- Name: FUNCTION finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.finish(p_scope text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_status text, p_trade_no text, p_next_action jsonb, p_payable_until timestamp with time zone, p_code text, p_message text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_give_back boolean) TO payonce_app;


--
-- Name: FUNCTION finish_attempt(p_merchant text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_evidence jsonb, p_status text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_auto_refund boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.finish_attempt(p_merchant text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_evidence jsonb, p_status text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_auto_refund boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.finish_attempt(p_merchant text, p_key text, p_fence bigint, p_order_id text, p_movement_id text, p_evidence jsonb, p_status text, p_response_status integer, p_response_headers jsonb, p_response_body bytea, p_auto_refund boolean) TO payonce_app;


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
-- Name: FUNCTION get_installation(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.get_installation() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.get_installation() TO payonce_app;


--
-- Name: FUNCTION get_movement(p_merchant text, p_movement_id text, p_kind text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text) TO payonce_app;


--
-- Name: FUNCTION get_node_role(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.get_node_role() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.get_node_role() TO payonce_app;


--
-- Name: FUNCTION get_order(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.get_order(p_merchant text, p_order_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.get_order(p_merchant text, p_order_id text) TO payonce_app;


--
-- Name: FUNCTION get_recovery(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.get_recovery() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.get_recovery() TO payonce_app;


--
-- Name: FUNCTION give_back_stock(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.give_back_stock(p_merchant text, p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION hand_to_released_server(p_result payments.movement_result); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.hand_to_released_server(p_result payments.movement_result) FROM PUBLIC;


--
-- Name: FUNCTION handle_excess_payment(p_charge payments.movements, p_paid_by payments.movements, p_auto_refund boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.handle_excess_payment(p_charge payments.movements, p_paid_by payments.movements, p_auto_refund boolean) FROM PUBLIC;


--
-- Name: FUNCTION is_local(p_merchant text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.is_local(p_merchant text) FROM PUBLIC;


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
-- Name: FUNCTION list_due(p_providers text[], p_movement_id text, p_batch integer, p_merchant text, p_node text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_due(p_providers text[], p_movement_id text, p_batch integer, p_merchant text, p_node text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_due(p_providers text[], p_movement_id text, p_batch integer, p_merchant text, p_node text) TO payonce_app;


--
-- Name: FUNCTION list_due_merchants(p_node text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_due_merchants(p_node text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_due_merchants(p_node text) TO payonce_app;


--
-- Name: FUNCTION list_events(p_merchant text, p_after bigint, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_events(p_merchant text, p_after bigint, p_limit integer) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_events(p_merchant text, p_after bigint, p_limit integer) TO payonce_app;


--
-- Name: FUNCTION list_expired_orders(p_batch integer, p_node text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_expired_orders(p_batch integer, p_node text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_expired_orders(p_batch integer, p_node text) TO payonce_app;


--
-- Name: FUNCTION list_movements(p_merchant text, p_kind text, p_order_id text, p_before timestamp with time zone, p_before_id text, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_movements(p_merchant text, p_kind text, p_order_id text, p_before timestamp with time zone, p_before_id text, p_limit integer) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_movements(p_merchant text, p_kind text, p_order_id text, p_before timestamp with time zone, p_before_id text, p_limit integer) TO payonce_app;


--
-- Name: FUNCTION list_nodes(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_nodes() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_nodes() TO payonce_app;


--
-- Name: FUNCTION list_orders(p_merchant text, p_from timestamp with time zone, p_before timestamp with time zone, p_before_id text, p_status text, p_provider text, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_orders(p_merchant text, p_from timestamp with time zone, p_before timestamp with time zone, p_before_id text, p_status text, p_provider text, p_limit integer) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_orders(p_merchant text, p_from timestamp with time zone, p_before timestamp with time zone, p_before_id text, p_status text, p_provider text, p_limit integer) TO payonce_app;


--
-- Name: FUNCTION list_recoveries(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_recoveries() FROM PUBLIC;


--
-- Name: FUNCTION list_refund_references(p_charge payments.movements, p_refund_id text, p_attempt integer, p_prefix text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_refund_references(p_charge payments.movements, p_refund_id text, p_attempt integer, p_prefix text) FROM PUBLIC;


--
-- Name: FUNCTION list_stock(p_owner text, p_from text, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_stock(p_owner text, p_from text, p_limit integer) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.list_stock(p_owner text, p_from text, p_limit integer) TO payonce_app;


--
-- Name: FUNCTION list_transitions(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.list_transitions() FROM PUBLIC;


--
-- Name: FUNCTION match_attempt(p_evidence payments.evidence, p_attempt payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.match_attempt(p_evidence payments.evidence, p_attempt payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION needs_lookup(p_merchant text, p_order_id text, p_provider text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.needs_lookup(p_merchant text, p_order_id text, p_provider text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.needs_lookup(p_merchant text, p_order_id text, p_provider text) TO payonce_app;


--
-- Name: FUNCTION next_deadline(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.next_deadline() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.next_deadline() TO payonce_app;


--
-- Name: FUNCTION old_charge(p_movement payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.old_charge(p_movement payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION open_case(p_merchant text, p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.open_case(p_merchant text, p_kind text, p_order_id text, p_charge_id text, p_event_key text, p_detail jsonb) FROM PUBLIC;


--
-- Name: FUNCTION open_payment_case(p_charge payments.movements, p_kind text, p_paid_by text, p_event_key text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.open_payment_case(p_charge payments.movements, p_kind text, p_paid_by text, p_event_key text) FROM PUBLIC;


--
-- Name: FUNCTION open_recovery(p_since timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.open_recovery(p_since timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION open_refund_case(p_refund payments.movements, p_kind text, p_code text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.open_refund_case(p_refund payments.movements, p_kind text, p_code text) FROM PUBLIC;


--
-- Name: FUNCTION operator_ask(p_charge_id text, p_refund_id text, p_actor text, p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_ask(p_charge_id text, p_refund_id text, p_actor text, p_merchant text, p_order_id text) FROM PUBLIC;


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
-- Name: FUNCTION operator_events(p_merchant text, p_order_id text, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_events(p_merchant text, p_order_id text, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_find(p_numbers text[], p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_find(p_numbers text[], p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_in_doubt(p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_in_doubt(p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_key_merchant(p_scope text, p_key text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_key_merchant(p_scope text, p_key text) FROM PUBLIC;


--
-- Name: FUNCTION operator_merchants(p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_merchants(p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION operator_movements(p_kind text, p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_movements(p_kind text, p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_order(p_order_id text, p_merchant text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_order(p_order_id text, p_merchant text) FROM PUBLIC;


--
-- Name: FUNCTION operator_orders(p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_orders(p_merchant text, p_status text, p_provider text, p_from timestamp with time zone, p_until timestamp with time zone, p_after jsonb, p_limit integer) FROM PUBLIC;


--
-- Name: FUNCTION operator_orders_of(p_scope text, p_key text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_orders_of(p_scope text, p_key text) FROM PUBLIC;


--
-- Name: FUNCTION operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text, p_merchant text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_refund(p_order_id text, p_refund_id text, p_actor text, p_reason text, p_merchant text) FROM PUBLIC;


--
-- Name: FUNCTION operator_resend_event(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_actor text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.operator_resend_event(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_actor text) FROM PUBLIC;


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
-- Name: FUNCTION order_story(p_order_id text, p_merchant text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.order_story(p_order_id text, p_merchant text) FROM PUBLIC;


--
-- Name: FUNCTION owns_charge_id(p_charge_id text, p_prefix text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.owns_charge_id(p_charge_id text, p_prefix text, p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION plan_lookup(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.plan_lookup(p_merchant text, p_order_id text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.plan_lookup(p_merchant text, p_order_id text) TO payonce_app;


--
-- Name: FUNCTION record_delivery(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_delivered boolean, p_result text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_delivery(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_delivered boolean, p_result text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.record_delivery(p_merchant text, p_order_id text, p_kind text, p_reference text, p_occurrence integer, p_delivered boolean, p_result text) TO payonce_app;


--
-- Name: FUNCTION record_evidence(p_merchant text, p_order_id text, p_movement_id text, p_evidence jsonb, p_fence bigint, p_auto_refund boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_evidence(p_merchant text, p_order_id text, p_movement_id text, p_evidence jsonb, p_fence bigint, p_auto_refund boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.record_evidence(p_merchant text, p_order_id text, p_movement_id text, p_evidence jsonb, p_fence bigint, p_auto_refund boolean) TO payonce_app;


--
-- Name: FUNCTION record_list(p_detected_at timestamp with time zone, p_list text, p_node text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_list(p_detected_at timestamp with time zone, p_list text, p_node text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.record_list(p_detected_at timestamp with time zone, p_list text, p_node text) TO payonce_app;


--
-- Name: FUNCTION record_lookup(p_merchant text, p_order_id text, p_detected_at timestamp with time zone, p_unchecked text[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_lookup(p_merchant text, p_order_id text, p_detected_at timestamp with time zone, p_unchecked text[]) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.record_lookup(p_merchant text, p_order_id text, p_detected_at timestamp with time zone, p_unchecked text[]) TO payonce_app;


--
-- Name: FUNCTION record_refunded_total(p_charge payments.movements, p_total bigint, p_number text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_refunded_total(p_charge payments.movements, p_total bigint, p_number text) FROM PUBLIC;


--
-- Name: FUNCTION record_unknown_payment(p_event_key text, p_event text, p_evidence payments.evidence, p_prefix text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.record_unknown_payment(p_event_key text, p_event text, p_evidence payments.evidence, p_prefix text) FROM PUBLIC;


--
-- Name: FUNCTION recovery_status(); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.recovery_status() FROM PUBLIC;
GRANT ALL ON FUNCTION payments.recovery_status() TO payonce_app;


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
-- Name: FUNCTION reject_request(p_request payments.movements, p_outcome text, p_attempt payments.movements, p_wait interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.reject_request(p_request payments.movements, p_outcome text, p_attempt payments.movements, p_wait interval) FROM PUBLIC;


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
-- Name: FUNCTION request_reference_lookup(p_account text, p_provider text, p_number text, p_trade_no text, p_refund_number text, p_refund_amount bigint); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.request_reference_lookup(p_account text, p_provider text, p_number text, p_trade_no text, p_refund_number text, p_refund_amount bigint) FROM PUBLIC;


--
-- Name: FUNCTION request_status_query(p_attempt payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.request_status_query(p_attempt payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION require_local(p_merchant text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.require_local(p_merchant text) FROM PUBLIC;


--
-- Name: FUNCTION reserve_stock(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.reserve_stock(p_merchant text, p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION resume_movement(p_attempt payments.movements, p_fence bigint, p_lease interval, p_request payments.movements); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.resume_movement(p_attempt payments.movements, p_fence bigint, p_lease interval, p_request payments.movements) FROM PUBLIC;


--
-- Name: FUNCTION resume_request(p_order payments.orders, p_attempt payments.movements, p_fence bigint, p_lease interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.resume_request(p_order payments.orders, p_attempt payments.movements, p_fence bigint, p_lease interval) FROM PUBLIC;


--
-- Name: FUNCTION revoke_api_key(p_key_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.revoke_api_key(p_key_id text) FROM PUBLIC;


--
-- Name: FUNCTION run_on_workers(p_query text, p_all boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.run_on_workers(p_query text, p_all boolean) FROM PUBLIC;


--
-- Name: FUNCTION schedule_query(p_attempt payments.movements, p_in_flight_window interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.schedule_query(p_attempt payments.movements, p_in_flight_window interval) FROM PUBLIC;


--
-- Name: FUNCTION sell_items(p_merchant text, p_order_id text, p_charge_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.sell_items(p_merchant text, p_order_id text, p_charge_id text) FROM PUBLIC;


--
-- Name: FUNCTION set_stock(p_sku text, p_on_hand bigint); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.set_stock(p_sku text, p_on_hand bigint) FROM PUBLIC;


--
-- Name: FUNCTION settle_cases(p_node text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.settle_cases(p_node text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.settle_cases(p_node text) TO payonce_app;


--
-- Name: FUNCTION settle_order(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.settle_order(p_merchant text, p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION settle_refund(p_refund payments.movements, p_before text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.settle_refund(p_refund payments.movements, p_before text) FROM PUBLIC;


--
-- Name: FUNCTION start_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_charge_id text, p_provider text, p_amount bigint, p_currency text, p_number text, p_stem text, p_direct boolean, p_account text, p_method text, p_terms text, p_metadata jsonb, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_checked text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.start_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_charge_id text, p_provider text, p_amount bigint, p_currency text, p_number text, p_stem text, p_direct boolean, p_account text, p_method text, p_terms text, p_metadata jsonb, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_checked text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.start_charge(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_charge_id text, p_provider text, p_amount bigint, p_currency text, p_number text, p_stem text, p_direct boolean, p_account text, p_method text, p_terms text, p_metadata jsonb, p_lease interval, p_ttl interval, p_checkout interval, p_again boolean, p_checked text) TO payonce_app;


--
-- Name: FUNCTION start_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_token text, p_amount bigint, p_accounts jsonb, p_metadata jsonb, p_lease interval, p_ttl interval, p_again boolean, p_checked text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.start_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_token text, p_amount bigint, p_accounts jsonb, p_metadata jsonb, p_lease interval, p_ttl interval, p_again boolean, p_checked text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.start_refund(p_merchant text, p_key text, p_request_path text, p_request_hash bytea, p_order_id text, p_refund_id text, p_token text, p_amount bigint, p_accounts jsonb, p_metadata jsonb, p_lease interval, p_ttl interval, p_again boolean, p_checked text) TO payonce_app;


--
-- Name: FUNCTION statement_adopt(p_import payments.statement_imports); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_adopt(p_import payments.statement_imports) FROM PUBLIC;


--
-- Name: FUNCTION statement_begin(p_account text, p_sha256 text, p_complete_days date[], p_download boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_begin(p_account text, p_sha256 text, p_complete_days date[], p_download boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_begin(p_account text, p_sha256 text, p_complete_days date[], p_download boolean) TO payonce_app;


--
-- Name: FUNCTION statement_cases(p_provider text, p_account text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_cases(p_provider text, p_account text) FROM PUBLIC;


--
-- Name: FUNCTION statement_compare(p_line payments.statement_lines, p_attempt payments.movements, p_zone text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_compare(p_line payments.statement_lines, p_attempt payments.movements, p_zone text) FROM PUBLIC;


--
-- Name: FUNCTION statement_count_changes(p_import_id bigint); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_count_changes(p_import_id bigint) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_count_changes(p_import_id bigint) TO payonce_app;


--
-- Name: FUNCTION statement_covers(p_provider text, p_account text, p_zone text, p_days date[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_covers(p_provider text, p_account text, p_zone text, p_days date[]) FROM PUBLIC;


--
-- Name: FUNCTION statement_day(p_first date, p_last date); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_day(p_first date, p_last date) FROM PUBLIC;


--
-- Name: FUNCTION statement_due(p_provider text, p_funds boolean, p_last date); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date) TO payonce_app;


--
-- Name: FUNCTION statement_elect(p_import payments.statement_imports); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_elect(p_import payments.statement_imports) FROM PUBLIC;


--
-- Name: FUNCTION statement_find_attempt(p_line payments.statement_lines); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_find_attempt(p_line payments.statement_lines) FROM PUBLIC;


--
-- Name: FUNCTION statement_find_case(p_account text, p_kind text, p_order_id text, p_event_key text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_find_case(p_account text, p_kind text, p_order_id text, p_event_key text) FROM PUBLIC;


--
-- Name: FUNCTION statement_finish(p_import_id bigint, p_provider text, p_account text, p_account_number text, p_report text, p_funds boolean, p_batch boolean, p_zone text, p_prefix text, p_source text, p_file_name text, p_sha256 text, p_first_day date, p_last_day date, p_complete_days date[], p_lines bigint, p_imported_by text, p_replaces bigint, p_account_checked boolean); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_finish(p_import_id bigint, p_provider text, p_account text, p_account_number text, p_report text, p_funds boolean, p_batch boolean, p_zone text, p_prefix text, p_source text, p_file_name text, p_sha256 text, p_first_day date, p_last_day date, p_complete_days date[], p_lines bigint, p_imported_by text, p_replaces bigint, p_account_checked boolean) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_finish(p_import_id bigint, p_provider text, p_account text, p_account_number text, p_report text, p_funds boolean, p_batch boolean, p_zone text, p_prefix text, p_source text, p_file_name text, p_sha256 text, p_first_day date, p_last_day date, p_complete_days date[], p_lines bigint, p_imported_by text, p_replaces bigint, p_account_checked boolean) TO payonce_app;


--
-- Name: FUNCTION statement_is_quiet(p_provider text, p_account text, p_zone text, p_day date); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_is_quiet(p_provider text, p_account text, p_zone text, p_day date) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_is_quiet(p_provider text, p_account text, p_zone text, p_day date) TO payonce_app;


--
-- Name: FUNCTION statement_list_differences(p_first date, p_last date, p_account text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_list_differences(p_first date, p_last date, p_account text) FROM PUBLIC;


--
-- Name: FUNCTION statement_list_due(p_providers text[], p_accounts text[], p_funds boolean[], p_last date[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_list_due(p_providers text[], p_accounts text[], p_funds boolean[], p_last date[]) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_list_due(p_providers text[], p_accounts text[], p_funds boolean[], p_last date[]) TO payonce_app;


--
-- Name: FUNCTION statement_list_imports(p_first date, p_last date, p_account text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_list_imports(p_first date, p_last date, p_account text) FROM PUBLIC;


--
-- Name: FUNCTION statement_lists(p_attempt payments.movements, p_sign integer, p_except uuid, p_since timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_lists(p_attempt payments.movements, p_sign integer, p_except uuid, p_since timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION statement_log(p_first date, p_last date, p_providers text[], p_zones text[], p_account text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_log(p_first date, p_last date, p_providers text[], p_zones text[], p_account text) FROM PUBLIC;


--
-- Name: FUNCTION statement_match(p_line payments.statement_lines, p_zone text, p_now timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_match(p_line payments.statement_lines, p_zone text, p_now timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION statement_missing(p_provider text, p_account text, p_zone text, p_days date[], p_now timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_missing(p_provider text, p_account text, p_zone text, p_days date[], p_now timestamp with time zone) FROM PUBLIC;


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
-- Name: FUNCTION statement_reconcile(p_provider text, p_account text, p_days date[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_reconcile(p_provider text, p_account text, p_days date[]) FROM PUBLIC;


--
-- Name: FUNCTION statement_request_queries(p_provider text, p_account text, p_now timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_request_queries(p_provider text, p_account text, p_now timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION statement_review(p_account text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_review(p_account text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_review(p_account text) TO payonce_app;


--
-- Name: FUNCTION statement_settle(p_provider text, p_account text, p_zone text, p_now timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_settle(p_provider text, p_account text, p_zone text, p_now timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION statement_status(p_first date, p_last date, p_providers text[], p_zones text[], p_account text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_status(p_first date, p_last date, p_providers text[], p_zones text[], p_account text) FROM PUBLIC;


--
-- Name: FUNCTION statement_store(p_import_id bigint, p_provider text, p_account text, p_day date[], p_line_id uuid[], p_line_key uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_refund_trade_no text[], p_order_id text[], p_mark text[], p_ours boolean[], p_detail smallint[], p_mirrored boolean[], p_repeated boolean[], p_overcharged boolean[], p_currency text[], p_amount bigint[], p_coupon bigint[], p_fee_in text[], p_settled bigint[], p_fee bigint[], p_tax bigint[], p_withheld bigint[], p_balance bigint[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_store(p_import_id bigint, p_provider text, p_account text, p_day date[], p_line_id uuid[], p_line_key uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_refund_trade_no text[], p_order_id text[], p_mark text[], p_ours boolean[], p_detail smallint[], p_mirrored boolean[], p_repeated boolean[], p_overcharged boolean[], p_currency text[], p_amount bigint[], p_coupon bigint[], p_fee_in text[], p_settled bigint[], p_fee bigint[], p_tax bigint[], p_withheld bigint[], p_balance bigint[]) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.statement_store(p_import_id bigint, p_provider text, p_account text, p_day date[], p_line_id uuid[], p_line_key uuid[], p_kind text[], p_at timestamp with time zone[], p_number text[], p_trade_no text[], p_refund_no text[], p_refund_trade_no text[], p_order_id text[], p_mark text[], p_ours boolean[], p_detail smallint[], p_mirrored boolean[], p_repeated boolean[], p_overcharged boolean[], p_currency text[], p_amount bigint[], p_coupon bigint[], p_fee_in text[], p_settled bigint[], p_fee bigint[], p_tax bigint[], p_withheld bigint[], p_balance bigint[]) TO payonce_app;


--
-- Name: FUNCTION statement_sum(p_provider text, p_account text, p_days date[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_sum(p_provider text, p_account text, p_days date[]) FROM PUBLIC;


--
-- Name: FUNCTION statement_suspect_loss(p_provider text, p_account text, p_now timestamp with time zone); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_suspect_loss(p_provider text, p_account text, p_now timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION statement_undo(p_import_id bigint, p_actor text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_undo(p_import_id bigint, p_actor text) FROM PUBLIC;


--
-- Name: FUNCTION statement_unlisted(p_provider text, p_account text, p_zone text, p_first date, p_last date); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.statement_unlisted(p_provider text, p_account text, p_zone text, p_first date, p_last date) FROM PUBLIC;


--
-- Name: FUNCTION take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.take(p_scope text, p_order_id text, p_movement_id text, p_lease interval, p_ttl interval, p_quiet interval, p_checkout interval) TO payonce_app;


--
-- Name: FUNCTION take_stock(p_merchant text, p_order_id text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.take_stock(p_merchant text, p_order_id text) FROM PUBLIC;


--
-- Name: FUNCTION track_recovery(p_length interval, p_lists text[], p_batch integer, p_node text); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.track_recovery(p_length interval, p_lists text[], p_batch integer, p_node text) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.track_recovery(p_length interval, p_lists text[], p_batch integer, p_node text) TO payonce_app;


--
-- Name: FUNCTION unasked(p_providers text[]); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.unasked(p_providers text[]) FROM PUBLIC;
GRANT ALL ON FUNCTION payments.unasked(p_providers text[]) TO payonce_app;


--
-- Name: FUNCTION weigh_evidence(p_attempt payments.movements, p_evidence payments.evidence); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.weigh_evidence(p_attempt payments.movements, p_evidence payments.evidence) FROM PUBLIC;


--
-- Name: FUNCTION wrap_guard_result(p_result guard.result); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.wrap_guard_result(p_result guard.result) FROM PUBLIC;


--
-- Name: FUNCTION write_journal(p_attempt payments.movements, p_event text, p_detail jsonb); Type: ACL; Schema: payments; Owner: -
--

REVOKE ALL ON FUNCTION payments.write_journal(p_attempt payments.movements, p_event text, p_detail jsonb) FROM PUBLIC;


--
-- Name: TABLE payonce_schema_version; Type: ACL; Schema: public; Owner: -
--

GRANT SELECT ON TABLE public.payonce_schema_version TO payonce_app;


--
-- PostgreSQL database dump complete
--


