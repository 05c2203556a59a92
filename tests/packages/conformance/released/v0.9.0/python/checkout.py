import logging
import os

import payonce
import provider
from fastapi import Body, Depends, FastAPI, Header
from fastapi.responses import JSONResponse
from sqlalchemy import create_engine, make_url, text
from sqlalchemy.orm import Session

STATUSES = {"ordered": 201, "unpaid": 402, "unavailable": 409, "refunded": 409, "pending": 503}
engine = create_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"))
app = FastAPI()
guard = payonce.Guard(engine)
guard.attach(app)


def get_db():
    with Session(engine) as db:
        yield db


def get_buyer(x_user: str = Header()):  # stands for your authentication
    return x_user


def get_customer(x_customer: str = Header()):  # stands for the provider's customer ID in that buyer's account
    return x_customer

@app.post("/orders")
@guard.route(scope=Depends(get_buyer), transaction=Depends(get_db))
def create_order(sku: str = Body(embed=True), buyer=Depends(get_buyer), db=Depends(get_db)):
    order = db.scalar(text("""INSERT INTO orders (buyer, sku, amount)
        SELECT :buyer, sku, price FROM products WHERE sku = :sku RETURNING id"""), {"buyer": buyer, "sku": sku})
    return JSONResponse({"order": order}, 201 if order else 404)

def look_up(attempt, customer):  # an attempt is a claim or a doubt
    return provider.find_charges(attempt.reference("charge"), attempt.first_attempt_at, customer)


def record(db, order, charges, is_late):
    values = {"order": order, "ids": [c["id"] for c in charges], "statuses": [c["status"] for c in charges]}
    return db.scalar(text("SELECT record_purchase(:order, :ids, :statuses, :late)"), {**values, "late": is_late})


def describe(order, result):
    return {"order": order, "result": result}, STATUSES[result]


async def write_note(order: str, customer=Depends(get_customer)):
    return {"kind": "checkout", "order": order, "customer": customer}


@app.post("/orders/{order}/pay")
@guard.route(scope=Depends(get_buyer), transaction=Depends(get_db), note=Depends(write_note), recovers=True)
def pay(order: str, claim: payonce.Claim, card: str = Body(embed=True),
        buyer=Depends(get_buyer), customer=Depends(get_customer), db=Depends(get_db)):
    charges = look_up(claim, customer) if claim.recovered else []  # an earlier try may have charged
    if not charges:
        amount = db.scalar(text("""SELECT amount FROM orders JOIN products USING (sku)
            WHERE id = :order AND buyer = :buyer AND charge IS NULL AND stock > 0
            FOR UPDATE OF orders"""), {"order": order, "buyer": buyer})
        if amount is None:
            return JSONResponse(*describe(order, "unavailable"))
        charges = [provider.charge(claim.reference("charge"), amount, card, customer)]
    return JSONResponse(*describe(order, record(db, order, charges, False)))

def look_up_charges(doubt):
    return look_up(doubt, doubt.note.get("customer"))


def settle_charges(db, doubt, charges):
    is_late = doubt.response is not None  # the buyer already has another response
    result = record(db, doubt.note["order"], charges, is_late)
    if result == "pending":
        return payonce.Unknown()
    return (payonce.Unpaid if result == "unpaid" else payonce.Paid)(*describe(doubt.note["order"], result))

def send_refund(charge, tries):
    def send(claim):
        if (status := provider.refund(claim.reference("refund"), charge)) not in ("refunded", "failed"):
            raise RuntimeError("the refund is pending")
        return status

    job = guard.run_sync("refunds", f"{charge}:{tries}", charge, send, note={"kind": "refund", "charge": charge})
    if job.value == "failed":
        logging.error("the refund of %s failed on try %d", charge, tries + 1)
    retry = "UPDATE refunds SET tries = tries + 1, due_at = now() + '1 hour'"
    sql = "DELETE FROM refunds" if job.value == "refunded" else retry
    with engine.begin() as db:
        db.execute(text(sql + " WHERE charge = :charge AND tries = :tries"), {"charge": charge, "tries": tries})


def look_up_refund(doubt):
    return provider.find_refund(doubt.reference("refund"), doubt.note["charge"])


def settle_refund(db, doubt, status):
    return {"refunded": payonce.Paid(status), "failed": payonce.Unpaid(status)}.get(status, payonce.Unknown())

def finish_payments():
    guard.reconcile_sync(engine, look_up_charges, settle_charges, match={"kind": "checkout"})
    guard.reconcile_sync(engine, look_up_refund, settle_refund, match={"kind": "refund"})
    with engine.connect() as db:
        due = db.execute(text("""SELECT charge, tries FROM refunds LEFT JOIN orders USING (charge)
            WHERE due_at <= now() AND orders.id IS NULL""")).all()
    for charge, tries in due:
        try:
            send_refund(charge, tries)
        except Exception:
            logging.exception("the refund of %s is unfinished", charge)
    guard.purge_sync()
