"""Finds the payments whose webhooks were lost, and closes expired orders. Run this file every minute."""

import logging
import sys
from datetime import UTC, datetime

from models import Order, sessions
from orders import advance_order
from sqlalchemy import select


def sweep_orders() -> int:
    """Returns how many orders failed. The next sweep tries them again."""
    with sessions() as db:
        now = datetime.now(UTC)
        due = db.scalars(select(Order.id).where(Order.check_at <= now).order_by(Order.check_at)).all()
    failures = 0
    for order_id in due:
        try:
            with sessions() as db:
                advance_order(db, db.get_one(Order, order_id))
        except Exception:  # One order must not block the others.
            logging.exception("Could not check order %s", order_id)
            failures += 1
    return failures


if __name__ == "__main__":
    sys.exit(1 if sweep_orders() else 0)
