import logging
import time
from datetime import datetime, timedelta, timezone
from pathlib import Path

import stripe

key = Path("keys/stripe-secret-key.txt").read_text().strip()
api = stripe.StripeClient(key, base_addresses={"api": "http://127.0.0.1:9090"}, max_network_retries=0).v1
REFUNDS = {"succeeded": "refunded", "failed": "failed", "canceled": "failed"}
ENDED_DISPUTES = ("won", "warning_closed", "lost", "prevented")


def list_all(service, **filters):
    return list(service.list({**filters, "limit": 100}).auto_paging_iter())


def select(items, reference):
    return [item for item in items if item.metadata.to_dict().get("reference") == reference]


def is_lost(dispute):
    is_withdrawn = sum(transaction.amount for transaction in dispute.balance_transactions) < 0
    return dispute.status == "lost" or (dispute.status == "prevented" and is_withdrawn)


def check_paid(intent):
    refunds = list_all(api.refunds, payment_intent=intent.id)
    disputes = list_all(api.disputes, payment_intent=intent.id)
    returned = [r.amount for r in refunds if r.status == "succeeded"] + [d.amount for d in disputes if is_lost(d)]
    if sum(returned) >= intent.amount:
        return "refunded"
    is_final = all(r.status in REFUNDS for r in refunds) and all(d.status in ENDED_DISPUTES for d in disputes)
    return "paid" if is_final else "pending"


def describe(intent):
    is_stuck = intent.last_payment_error or intent.status == "requires_action" or time.time() - intent.created > 3600
    if intent.status.startswith("requires_") and is_stuck:  # it can still be paid until it is canceled
        intent = api.payment_intents.cancel(intent.id)
    if intent.status == "succeeded":
        return {"id": intent.id, "status": check_paid(intent)}
    return {"id": intent.id, "status": "declined" if intent.status == "canceled" else "pending"}


def charge(reference, amount, card, customer):
    terms = {"amount": amount, "currency": "usd", "customer": customer, "payment_method": card, "confirm": True,
             "error_on_requires_action": True, "metadata": {"reference": reference},
             "automatic_payment_methods": {"enabled": True, "allow_redirects": "never"}}
    try:
        intent = api.payment_intents.create(terms, {"idempotency_key": reference})
    except stripe.CardError as declined:
        if not (intent := declined.error.payment_intent):
            raise
        logging.warning("Stripe declined %s: %s", reference, declined.error.decline_code or declined.code)
    except stripe.IdempotencyError:  # an earlier try had other parameters, as before a deploy
        if not (found := find_charges(reference, datetime.now(timezone.utc) - timedelta(days=1), None)):
            raise
        return found[0]
    return describe(intent)


def find_charges(reference, since, customer):
    start = int(since.timestamp())  # Stripe's search lags, so list the period in which a try can run
    intents = list_all(api.payment_intents, customer=customer, created={"gte": start - 300, "lte": start + 86400})
    return [describe(intent) for intent in select(intents, reference)]


def refund(reference, charge):
    terms = {"payment_intent": charge, "metadata": {"reference": reference}}
    try:
        return REFUNDS.get(api.refunds.create(terms, {"idempotency_key": reference}).status, "pending")
    except stripe.InvalidRequestError as refused:
        logging.warning("Stripe refused to refund %s: %s", charge, refused)
        return "refunded" if check_paid(api.payment_intents.retrieve(charge)) == "refunded" else "failed"


def find_refund(reference, charge):
    found = select(list_all(api.refunds, payment_intent=charge), reference)
    return REFUNDS.get(found[0].status, "pending") if found else "failed"
