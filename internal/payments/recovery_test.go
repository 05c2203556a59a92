package payments_test

import "testing"

const (
	// ownMark is an SQL expression for a charge ID that this installation recognizes as its own. The ID belongs to the
	// tests' order "o" and merchant "m".
	ownMark    = `'ch_000000000001800000abcdef' || left(payments.derive_digits('{"",m,o}'), 8)`
	openWindow = `(payments.get_recovery()).detected_at`
)

var (
	merchantKnown         = []step{{`count(*) FROM payments.create_api_key(sha256('key'), 'm')`, "1"}}
	secondAttemptReported = step{`test.event('refund_partial', jsonb_build_object('refund_amount', 300,
		'refund_number', 'rf_' || payments.derive_digits('{m,o,r,2}')))`, "applied"}
	commitsLost = step{`count(*) FROM guard.mark_loss(clock_timestamp())`, "1"}
)

func lookedUp(unchecked string) step {
	return step{`payments.record_lookup('m', 'o', ` + openWindow + `, '` + unchecked + `')`, "true"}
}

func TestOnlyReversiblePaymentsNearALossAreRechecked(t *testing.T) {
	t.Parallel()
	rechecks := func(want string) step { return step{`rechecks FROM payments.movements WHERE kind = 'charge'`, want} }
	paid := step{`test.event('paid')`, "applied"}
	runScenarios(t, map[string][]step{
		"without a loss":              then(codeShown, paid, rechecks("0")),
		"a page from before the loss": then(codeShown, commitsLost, paid, rechecks("3")),
		"an adopted payment": then(merchantKnown, commitsLost,
			step{`test.event('paid', jsonb_build_object('order_id', 'o', 'mark', ` + ownMark + `))`, "applied"}, rechecks("3")),
		"a page from long after the loss": then(codeShown,
			step{`count(*) FROM guard.mark_loss(now() - interval '1 hour')`, "1"}, paid, rechecks("0")),
		"a payment at WeChat Pay": {
			{`test.start('o', 'k', 'wechat', false)`, "claimed"}, commitsLost,
			{`test.event('paid', '{"provider": "wechat"}')`, "applied"}, rechecks("3"),
		},
		"a provider whose close returns nothing": {
			{`test.start('o', 'k', '2c2p', false)`, "claimed"}, commitsLost,
			{`test.event('paid', '{"provider": "2c2p"}')`, "applied"}, rechecks("0"),
		},
		"a full refund of our own that has no result yet is no reversal": then(codeShown, commitsLost, paid, lookedUp("{}"),
			step{`outcome FROM payments.start_refund('m', 'k1', 'p', sha256('a'), 'o', 'r', 'k1', 1000,
				p_listed => 'no_list')`, "claimed"},
			step{`status FROM payments.apply_evidence('m', 'ch_k', jsonb_populate_record(NULL::payments.evidence,
				'{"source": "query", "result": "succeeded", "amount": 1000, "currency": "CNY",
				"refunded_total": 1000}'))`, "succeeded"},
			step{`test.summary()`, "paid 0; charge succeeded, refund processing"}),
	})
}

func TestReversalThatAnEventReportsOpensACase(t *testing.T) {
	t.Parallel()
	paid := step{`test.event('paid')`, "applied"}
	named := step{`test.event('refund_full', '{"refund_number": "back", "refund_amount": 1000}')`, "applied"}
	total := step{`test.event('refund_full', '{"refunded_total": 1000}')`, "applied"}
	const refunded = "refunded 1000; charge succeeded, refund succeeded"
	withCase, withoutCase := step{`test.summary()`, refunded + "; case refunded_at_provider"}, step{`test.summary()`, refunded}
	runScenarios(t, map[string][]step{
		"as a named refund":          then(codeShown, commitsLost, paid, named, withCase),
		"as a total":                 then(codeShown, commitsLost, paid, total, withCase),
		"no cancel can be in flight": then(codeShown, paid, named, withoutCase),
		"a full refund of our own": then(codeShown, commitsLost, paid, lookedUp("{}"),
			step{`outcome FROM payments.start_refund('m', 'k1', 'p', sha256('a'), 'o', 'r', 'k1', 1000,
				p_listed => 'no_list')`, "claimed"},
			step{`test.event('refund_full', jsonb_build_object('refund_number', number)) FROM payments.movements WHERE kind = 'refund'`, "applied"},
			withoutCase),
	})
}

func TestOnlyOurOwnPaymentIsAdopted(t *testing.T) {
	t.Parallel()
	adopted := then(merchantKnown, step{`test.event('paid', jsonb_build_object('order_id', 'o', 'mark', ` + ownMark + `))`, "applied"})
	create := func(key, amount string) string {
		return `outcome FROM payments.create_order('m', '` + key + `', 'p', sha256('a'), 'o', ` + amount + `, 'CNY', '{"(tea-0,2)"}', 201, NULL, NULL)`
	}
	runScenarios(t, map[string][]step{
		"its key gets the charge, other keys do not": then(adopted,
			step{`test.summary()`, "paid 0; charge succeeded"},
			step{`outcome || ' ' || (movement).status FROM payments.start_charge('m', 'k', 'p', sha256('a'), 'o', replace(` + ownMark +
				`, '00018', '00028'), 'alipay', 1000, 'CNY', 'o', 'o', true)`, "claimed succeeded"},
			step{`test.start('o', 'k2', 'wechat', false)`, "order_paid"}),
		"its order can be created once more, and takes its stock": then(adopted,
			step{create("a", "999"), "order_taken"}, step{create("b", "1000"), "completed"}, step{create("c", "1000"), "order_taken"},
			step{`on_hand FROM payments.inventory WHERE sku = 'tea-0'`, "999998"}),
		"another installation's": then(merchantKnown,
			step{`test.event('paid', '{"order_id": "o", "mark": "ch_000000000001800000abcdef00000000"}')`, "foreign"},
			step{`test.summary()`, ""}),
		"one without a mark": then(merchantKnown,
			step{`(movement).status FROM payments.adopt_payment('{"result": "succeeded", "provider": "alipay", "number": "o", "order_id": "o",
				"trade_no": "t", "amount": 1000, "currency": "CNY"}', 'm', true)`, "null"},
			step{`test.summary()`, "charge held; case unverified_payment"}),
	})
}

func TestRecoveryWindow(t *testing.T) {
	t.Parallel()
	track := func(length, lists string) string {
		return `detected_at IS NOT NULL FROM payments.track_recovery('` + length + `', '` + lists + `')`
	}
	runScenarios(t, map[string][]step{
		"only a direct debit waits for its own provider": then(merchantKnown, commitsLost,
			step{`test.start('o', 'k', 'alipay', false)`, "look_first"},
			step{`test.events()`, "recovery_started"},
			lookedUp("{alipay}"),
			step{`test.start('o', 'k', 'alipay', true)`, "look_first"},
			step{`test.start('o', 'k', 'stripe', true)`, "claimed"}),
		"a further loss voids the look-ups": {commitsLost, lookedUp("{}"), commitsLost, {`test.start('o', 'k', 'alipay', false)`, "look_first"}},
		"it ends after its time, the sweep and the lists": then(codeShown, commitsLost,
			step{track("0", "{}"), "true"}, step{track("0", "{}"), "true"}, step{track("0", "{}"), "true"},
			step{`order_id FROM payments.claim_order_lookup()`, "o"}, lookedUp("{}"),
			step{track("0", "{stripe/}"), "true"},
			step{`state FROM payments.claim_list(` + openWindow + `, 'stripe', '', true, 'server', '1 min')`, "claimed"},
			step{`payments.report_list(` + openWindow + `, 'stripe', '', 'server', 'read', '0')`, "true"},
			step{track("0", "{stripe/}"), "false"},
			commitsLost, lookedUp("{}"),
			step{track("1 day", "{}"), "true"}, step{track("1 day", "{}"), "true"}, step{track("1 day", "{}"), "true"}),
		"a lost second attempt is taken over": then(orderPaid, commitsLost, secondAttemptReported, lookedUp("{}"),
			step{`test.refund('o', 'k2', 'r')`, "claimed"},
			step{`test.summary()`, "partially_refunded 300; charge succeeded, refund succeeded"},
			step{`(movement).attempt FROM payments.get_movement('m', 'r', 'refund')`, "2"}),
		"also beside a first attempt that failed": then(refunded,
			step{`test.event('refund_failed', '{"refund_number": "r"}')`, "applied"}, commitsLost, secondAttemptReported, lookedUp("{}"),
			step{`test.refund('o', 'k2', 'r')`, "claimed"},
			step{`test.summary()`, "partially_refunded 300; charge succeeded, refund returned, refund succeeded"},
			step{`(movement).status FROM payments.get_movement('m', 'r', 'refund')`, "succeeded"}),
		"a lost refund is repeated with another amount": then(orderPaid,
			step{`test.refund('o', 'k1', 'r')`, "claimed"},
			step{`test.event('refund_partial', '{"refund_number": "r", "refund_amount": 200}')`, "applied"},
			step{`test.summary()`, "partially_refunded 200; charge succeeded, refund succeeded; case refund_failed"}),
		"the retry of a lost refund takes over what the provider reported": then(orderPaid, commitsLost,
			step{`test.refund('o', 'k1', 'r')`, "look_first"},
			step{`test.event('refund_partial', '{"refund_number": "r", "refund_amount": 300}')`, "applied"}, lookedUp("{}"),
			step{`test.refund('o', 'k1', 'r')`, "claimed"},
			step{`test.summary()`, "partially_refunded 300; charge succeeded, refund succeeded"}),
	})
}

func TestDebitWaitsWhileAnUnprovenPaymentMayBeItsFirstTry(t *testing.T) {
	t.Parallel()
	found := then(merchantKnown, commitsLost,
		step{`count(*) FROM payments.adopt_payment('{"provider": "alipay", "order_id": "o", "number": "o",
			"trade_no": "T1", "result": "succeeded", "amount": 1000, "currency": "CNY"}', 'm')`, "1"},
		step{`test.start('o', 'k', 'alipay', true)`, "look_first"}, lookedUp("{}"))
	afterPage := func(provider, result, state string) []step {
		return then(found, step{`test.start('o', 'page', '` + provider + `', false)`, "claimed"},
			step{`split_part(test.finish('page', '{"result": "` + result + `"}'), ' ', 2)`, state})
	}
	debit := func(provider, want string) step { return step{`test.start('o', 'k', '` + provider + `', true)`, want} }
	held := debit("alipay", "charge_in_progress")
	runScenarios(t, map[string][]step{
		"the same reference stops it": then(afterPage("wechat", "declined", "refused"), debit("alipay", "claimed"),
			step{`number FROM payments.movements WHERE direct`, "o"}),
		"a page in doubt has taken the reference": then(afterPage("alipay", "unknown", "in_doubt"), held),
		"a failed page has taken it":              then(afterPage("alipay", "declined", "refused"), held),
		"a debit at another provider goes ahead":  then(afterPage("wechat", "declined", "refused"), debit("wechat", "claimed")),
		"a page goes ahead":                       then(afterPage("alipay", "declined", "refused"), step{`test.start('o', 'k', 'alipay', false)`, "claimed"}),
		"resolving the case ends the wait": then(afterPage("alipay", "declined", "refused"), held,
			step{`count(*) FROM payments.cases AS c, payments.operator_resolve_case(c.case_id, 'Ann', 'another system')`, "1"},
			debit("alipay", "claimed")),
	})
}

func TestRefundsAfterALoss(t *testing.T) {
	t.Parallel()
	inWindow := then(orderPaid, commitsLost, lookedUp("{}"))
	reportTotal := func(total string) step {
		return step{`(movement).status FROM payments.record_evidence('m', 'o', 'ch_k',
			'{"source": "query", "result": "succeeded", "amount": 1000, "currency": "CNY",
				"refunded": true, "refunded_total": ` + total + `}')`, "succeeded"}
	}
	reportAutomaticRefund := func(event string) step {
		return step{`test.event('` + event + `', jsonb_build_object('refund_amount', 1000, 'refund_number', payments.derive_automatic_refund_id(m)))
			FROM payments.movements AS m WHERE m.kind = 'charge'`, "applied"}
	}
	runScenarios(t, map[string][]step{
		"the provider is asked first, and a decline does not rule out the lost request": then(inWindow,
			step{`test.refund('o', 'k1', 'r')`, "list_first"},
			step{`recovered FROM payments.start_refund('m', 'k1', 'p', sha256('a'), 'o', 'r', 'k1', 300,
				p_listed => 'no_list')`, "true"},
			step{`split_part(test.finish('k1', '{"result": "declined"}'), ' ', 2)`, "in_doubt"}),
		"the lost retry of a declined refund is no second refund": then(orderPaid,
			step{`test.refund('o', 'k1', 'r')`, "claimed"}, step{`test.finish('k1', '{"result": "declined"}')`, "completed refused"},
			step{`test.refund('o', 'k2', 's')`, "claimed"}, step{`test.finish('k2', '{"result": "succeeded"}')`, "completed succeeded"},
			commitsLost, lookedUp("{}"),
			step{`test.event('refund_partial', '{"refund_number": "r", "refund_amount": 300}')`, "applied"},
			step{`test.summary()`, "partially_refunded 600; charge succeeded, refund succeeded, refund succeeded"}),
		"a partial total does not count a lost refund twice": then(inWindow, reportTotal("300"),
			step{`test.refund('o', 'k1', 'r', 'ch_k')`, "claimed"}, step{`test.finish('k1', '{"result": "succeeded"}')`, "completed succeeded"},
			step{`test.summary()`, "partially_refunded 300; charge succeeded, refund succeeded"}),
		"nor does the webhook of an adopted full refund": then(inWindow, reportTotal("1000"),
			step{`(movement).number FROM payments.start_refund('m', 'k1', 'p', sha256('a'), 'o', 'r', 'k1', 1000)`, "r"},
			step{`test.event('refund_full', '{"refund_number": "r", "refund_amount": 1000}')`, "applied"},
			step{`count(*) FROM payments.movements WHERE kind = 'refund'`, "1"}),
		"nor that of one of its parts": then(inWindow, reportTotal("1000"),
			step{`outcome FROM payments.start_refund('m', 'k1', 'p', sha256('a'), 'o', 'r', 'k1', 1000)`, "claimed"},
			step{`test.event('refund_partial', '{"refund_number": "portal", "refund_amount": 400}')`, "applied"},
			step{`count(*) FROM payments.movements WHERE kind = 'refund'`, "1"}),
		"the ID that a webhook announced still reads an adopted full refund": then(inWindow, reportTotal("1000"),
			step{`reference FROM payments.outbox WHERE kind = 'refund_notice'`, "rf_k"},
			step{`outcome FROM payments.start_refund('m', 'k1', 'p', sha256('a'), 'o', 'r', 'k1', 1000)`, "claimed"},
			step{`(movement).movement_id FROM payments.get_movement('m', 'rf_k', 'refund')`, "r"},
			step{`count((movement).movement_id) FROM payments.get_movement('other', 'rf_k', 'refund')`, "0"}),
		"a full refund under another reference is not adopted": then(inWindow,
			step{`test.event('refund_full', '{"refund_number": "portal", "refunded_total": 1000}')`, "applied"},
			step{`outcome FROM payments.start_refund('m', 'k1', 'p', sha256('a'), 'o', 'r', 'k1', 1000,
				p_listed => 'no_list')`, "refund_exceeds_capture"},
			step{`(movement).status FROM payments.get_movement('m', 'portal', 'refund')`, "succeeded"}),
		"a lost automatic refund of the order's payment opens a case": then(inWindow, reportAutomaticRefund("refund_full"),
			step{`test.summary()`, "refunded 1000; charge succeeded, refund succeeded; case refunded_at_provider"}),
		"it does so while it is still pending, and only once": then(inWindow, reportAutomaticRefund("refund_pending"),
			step{`test.summary()`, "paid 0; charge succeeded, refund pending; case refunded_at_provider"}, reportAutomaticRefund("refund_full"),
			step{`test.summary()`, "refunded 1000; charge succeeded, refund succeeded; case refunded_at_provider"}),
		"one that has failed returned nothing": then(inWindow, reportAutomaticRefund("refund_failed"),
			step{`count(*) FROM payments.cases WHERE kind = 'refunded_at_provider'`, "0"}),
	})
}
