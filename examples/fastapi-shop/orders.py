"""Advances an order. The routes, the webhooks and the sweep all call advance_order, and nothing else changes one."""

import logging
from datetime import UTC, datetime, timedelta

from models import Mail, Order, Product
from providers import PROVIDERS, ProviderError, TradeState
from sqlalchemy import update
from sqlalchemy.orm import Session

GRACE = timedelta(minutes=5)  # for a buyer who is paying as the order expires, and for clocks that differ
RECHECK_AFTER = timedelta(days=1)


def advance_order(db: Session, order: Order) -> None:
    """Asks the provider, locks the order, advances it and commits. Any number of calls may run at once."""
    if order.status in ("paid", "flagged"):
        return
    db.commit()  # Free the connection while the provider responds.
    # Read the clock first: "unpaid" is final only if the query began after the buyer's last chance to pay.
    asked_at = datetime.now(UTC)
    is_overdue = asked_at > order.expires_at + GRACE
    trade = ask_provider(order, should_close=is_overdue)

    db.refresh(order, with_for_update=True)  # Another call may have advanced the order meanwhile.
    match order.status, trade:
        case "pending", "paid":
            order.status, order.check_at = "paid", None
            db.add(Mail(order.customer_id, order.id, f"Thank you. Your {order.sku} is on its way."))
        case "pending", "unpaid" if is_overdue:
            return_stock(db, order)
            order.status, order.check_at = "closed", asked_at + RECHECK_AFTER
        case "pending", "irregular":
            return_stock(db, order)
            flag_order(db, order)
        case "closed", "paid" | "irregular":  # Its item may have been sold again.
            flag_order(db, order)
        case "closed", "unpaid" if order.check_at and order.check_at <= asked_at:
            order.check_at = None
    db.commit()


def ask_provider(order: Order, should_close: bool) -> TradeState:
    provider = PROVIDERS[order.provider]
    trade = provider.query(order)
    if trade == "open" and should_close:
        provider.close(order)
        # The buyer may have paid since the first query, and then the close was refused.
        trade = provider.query(order)
        if trade == "open":
            raise ProviderError("the trade is still open after its close")
    return trade


def return_stock(db: Session, order: Order) -> None:
    db.execute(update(Product).where(Product.sku == order.sku).values(stock=Product.stock + 1))


def flag_order(db: Session, order: Order) -> None:
    logging.error("Order %s has a payment and will not ship. Refund what remains of it.", order.id)
    order.status, order.check_at = "flagged", None
    db.add(Mail(order.customer_id, order.id, f"We cannot ship your {order.sku}. Your payment will be returned."))
