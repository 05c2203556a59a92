"""Finds the payments that no response and no webhook has reported. Run this file every minute."""

from datetime import datetime, timezone

import payonce
import providers
from models import Order, engine
from shop import DECLINED, OrderView, guard, mark_paid
from sqlalchemy import select, update
from sqlalchemy.orm import Session, sessionmaker

sessions = sessionmaker(engine)


def look_up(doubt: payonce.Doubt) -> providers.Outcome:
    return providers.query_alipay(doubt.note["order"], doubt.note["amount"])


def settle(db: Session, doubt: payonce.Doubt, outcome: providers.Outcome) -> payonce.Verdict:
    order = db.get_one(Order, doubt.note["order"])
    if outcome in ("declined", "not_charged"):
        return payonce.Unpaid({"detail": DECLINED}, 402, closed=outcome == "declined")
    if outcome == "unknown" or order.provider != "alipay":
        return payonce.Unknown()
    # The order has its stock and only one trade, so even a charge that follows a decline needs no refund.
    mark_paid(db, order)
    return payonce.Paid(OrderView.model_validate(order, from_attributes=True).model_dump())


def check_qr_codes() -> None:
    """A request that returned a QR code has succeeded, so it left no key in doubt. Its order is what is pending."""
    started = datetime.now(timezone.utc)
    with sessions() as db:
        pending = db.execute(select(Order.id, Order.amount).where(Order.pending_until.is_not(None))).all()
    for order_id, amount in pending:
        outcome = providers.query_wechat(order_id, amount)
        with sessions.begin() as db:
            if outcome == "paid":
                mark_paid(db, db.get_one(Order, order_id))
            elif outcome == "not_charged":
                expired = update(Order).where(Order.id == order_id, Order.pending_until < started)
                db.execute(expired.values(pending_until=None))


if __name__ == "__main__":
    print(guard.reconcile_sync(sessions, look_up, settle, match={"kind": "alipay"}))
    check_qr_codes()
    guard.purge_sync()
