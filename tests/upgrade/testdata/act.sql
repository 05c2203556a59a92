-- Makes the histories of accounts_test.go and histories_test.go with the functions of 0.11.0.
SELECT payments.get_recovery(); -- Restoring the dump counts as a loss of commits.
SELECT payments.end_recovery();

CREATE FUNCTION public.tell(p_order text, p_event text, p_facts jsonb) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    PERFORM payments.apply_webhook(gen_random_uuid()::text, p_event, jsonb_build_object(
        'provider', 'stripe', 'number', p_order, 'trade_no', p_order, 'amount', 1000, 'currency', 'USD') || p_facts);
END $$;

-- Requests a refund under a new key, and stores the provider's response if there is one. Returns the outcome.
CREATE FUNCTION public.refund(p_order text, p_id text, p_amount bigint, p_evidence jsonb DEFAULT NULL)
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    v_key    text := gen_random_uuid();
    v_start  record := payments.start_refund('owes', v_key, 'POST', sha256('a'), p_order, p_id, v_key, p_amount);
    v_status text := CASE p_evidence ->> 'result' WHEN 'declined' THEN 'failed' WHEN 'not_applied' THEN NULL
                                                  ELSE p_evidence ->> 'result' END;
BEGIN
    PERFORM payments.finish_attempt('owes', v_key, v_start.fence, p_order, (v_start.movement).movement_id, p_evidence,
                                    v_status, 201)
      WHERE v_start.outcome = 'claimed' AND p_evidence IS NOT NULL;
    RETURN v_start.outcome;
END $$;

-- Pays an order with 10.00, and takes its steps. A step is an action and its amount, as in "refund 300". Without an
-- amount, it takes what is left of the payment. An action that the order does not allow changes nothing.
CREATE FUNCTION public.act(p_order text, p_steps text[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    c_extra  CONSTANT jsonb := jsonb_build_object('number', NULL, 'trade_no', 'x-' || p_order);
    v_step   text;
    v_n      int := 0;
    v_id     text;
    v_amount bigint;
    v_last   payments.movements;
    v_try    jsonb;
BEGIN
    PERFORM payments.finish_attempt('owes', p_order, r.fence, p_order, 'ch_' || p_order,
        jsonb_build_object('result', 'succeeded', 'trade_no', p_order, 'mark', 'ch_' || p_order), 'succeeded', 201)
       FROM payments.start_charge('owes', p_order, 'POST /v1/charges', sha256('a'), p_order, 'ch_' || p_order, 'stripe',
                                  1000, 'USD', p_order, 'tea', false) AS r;
    FOREACH v_step IN ARRAY p_steps LOOP
        v_n := v_n + 1;
        v_id := p_order || '-' || v_n;
        SELECT coalesce(nullif(split_part(v_step, ' ', 2), '')::bigint, greatest(1000 - coalesce(sum(m.amount), 0), 1))
          INTO v_amount
          FROM payments.movements AS m
         WHERE m.order_id = p_order AND m.of_id = 'ch_' || p_order AND m.status <> 'failed';
        SELECT * INTO v_last FROM payments.movements AS m
         WHERE m.order_id = p_order AND m.of_id = 'ch_' || p_order AND m.kind = 'refund' AND m.origin = 'client'
         ORDER BY m.created_at DESC LIMIT 1;
        CASE split_part(v_step, ' ', 1)
        -- The shop requests a refund.
        WHEN 'refund' THEN PERFORM public.refund(p_order, v_id, v_amount, '{"result": "succeeded"}');
        WHEN 'pending' THEN PERFORM public.refund(p_order, v_id, v_amount, '{"result": "pending"}');
        WHEN 'unsent' THEN PERFORM public.refund(p_order, v_id, v_amount, '{"result": "not_applied"}');
        WHEN 'rejected' THEN PERFORM public.refund(p_order, v_id, v_amount, '{"result": "declined", "code": "no"}');
        WHEN 'gone' THEN
            PERFORM public.refund(p_order, v_id, v_amount, '{"result": "declined", "code": "charge_already_refunded"}');
        WHEN 'retry' THEN
            PERFORM public.refund(p_order, coalesce(v_last.retry_of, v_last.movement_id), v_last.amount,
                                  '{"result": "succeeded"}') WHERE v_last.status = 'failed';
        WHEN 'refuse' THEN PERFORM payments.refuse_order('owes', p_order);
        -- The provider rejects the reconciler's refund of a refused order for good.
        WHEN 'closed' THEN
            v_try := payments.claim_refusal('owes', p_order);
            PERFORM public.refund(p_order, v_try ->> 'refund_id', (v_try ->> 'amount')::bigint,
                                  '{"result": "declined", "code": "closed", "final": true}') WHERE v_try ? 'key';
        -- The provider reports.
        WHEN 'failed', 'undelivered' THEN
            PERFORM public.tell(p_order, 'refund_' || v_step, jsonb_build_object('refund_number', v_last.number))
              WHERE v_last.status IN ('pending', 'succeeded');
        WHEN 'portal' THEN
            PERFORM public.tell(p_order, 'refund_partial',
                                jsonb_build_object('refund_trade_no', v_id, 'refund_amount', v_amount));
        WHEN 'opened', 'lost', 'won' THEN
            PERFORM public.tell(p_order, 'dispute_' || split_part(v_step, ' ', 1),
                                jsonb_build_object('dispute_id', 'du-' || p_order, 'dispute_amount', v_amount));
        WHEN 'extra' THEN
            PERFORM public.tell(p_order, 'paid',
                                jsonb_build_object('trade_no', 'x-' || p_order, 'mark', 'ch_' || p_order));
        WHEN 'extra-portal' THEN
            PERFORM public.tell(p_order, 'refund_partial',
                                c_extra || jsonb_build_object('refund_trade_no', v_id, 'refund_amount', v_amount))
              WHERE array_position(p_steps, 'extra') = v_n - 1; -- A provider refunds no more than was paid.
        WHEN 'extra-lost' THEN
            PERFORM public.tell(p_order, 'dispute_lost',
                                c_extra || jsonb_build_object('dispute_id', v_id, 'dispute_amount', v_amount));
        WHEN 'extra-gone' THEN
            PERFORM payments.record_evidence('owes', p_order, (payments.add_automatic_refund(m, now())).movement_id,
                        '{"result": "declined", "code": "charge_already_refunded", "conclusive": true}')
               FROM payments.movements AS m WHERE m.order_id = p_order AND m.trade_no = 'x-' || p_order;
        -- Staff act.
        WHEN 'transfer' THEN PERFORM payments.operator_record_repayment('owes', p_order, v_id, v_amount, 'Ann', 'sent');
        WHEN 'reverse' THEN
            PERFORM payments.operator_reverse_repayment('owes', p_order, max(m.trade_no), 'Ann', 'a mistake')
               FROM payments.movements AS m WHERE m.order_id = p_order AND m.origin = 'manual' HAVING count(*) > 0;
        WHEN 'resolve' THEN
            PERFORM payments.operator_resolve_case(c.case_id, 'Ann', 'sent by bank transfer')
               FROM payments.cases AS c WHERE c.order_id = p_order AND c.resolved_at IS NULL;
        WHEN 'deliver' THEN
            PERFORM payments.operator_deliver_order('owes', p_order, c.case_id, (c.detail ->> 'amount')::bigint, 'Ann',
                                                    'the buyer wants it')
               FROM payments.cases AS c WHERE c.order_id = p_order AND c.kind = 'order_held';
        END CASE;
    END LOOP;
END $$;

-- Returns the value of a query, and undoes what the query wrote.
CREATE FUNCTION public.try(p_query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    v_value text;
BEGIN
    EXECUTE p_query INTO v_value;
    RAISE SQLSTATE 'UNDO0';
EXCEPTION WHEN SQLSTATE 'UNDO0' THEN
    RETURN v_value;
END $$;

-- Lists each failed refund of the shop with the outcome that a retry would get.
CREATE FUNCTION public.list_retries() RETURNS TABLE (order_id text, refund_id text, outcome text)
LANGUAGE plpgsql AS $$
BEGIN
    RETURN QUERY
    SELECT m.order_id::text, r.id::text,
           public.try(format('SELECT public.refund(%L, %L, %s)', m.order_id, r.id, m.amount))
      FROM payments.movements AS m, coalesce(m.retry_of, m.movement_id) AS r (id)
     WHERE m.merchant = 'owes' AND m.kind = 'refund' AND m.origin = 'client' AND m.status = 'failed'
       AND NOT m.superseded;
END $$;
