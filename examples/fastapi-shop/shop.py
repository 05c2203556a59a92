"""A shop whose orders, charges, stock changes and confirmation mails each happen once."""

import logging
import uuid
from datetime import datetime, timedelta, timezone
from typing import Annotated, Literal

import payonce
import providers
from fastapi import Body, Depends, FastAPI, HTTPException, Response
from fastapi.responses import JSONResponse, PlainTextResponse
from fastapi.security import HTTPAuthorizationCredentials, HTTPBearer
from models import Customer, Mail, Order, Product, engine, get_db
from pydantic import BaseModel
from sqlalchemy import select, update
from sqlalchemy.orm import Session

app = FastAPI(title="Tea shop")
guard = payonce.Guard(engine)
guard.attach(app)
Database = Annotated[Session, Depends(get_db)]
DECLINED = "Alipay did not take the payment."


class OrderView(BaseModel):
    id: str
    sku: str
    amount: int
    paid: bool


def authenticate(login: Annotated[HTTPAuthorizationCredentials, Depends(HTTPBearer())], db: Database) -> int:
    customer_id = db.scalar(select(Customer.id).where(Customer.token == login.credentials))
    if customer_id is None:
        raise HTTPException(401, "Unknown token.")
    return customer_id


CustomerID = Annotated[int, Depends(authenticate)]


def load_order(order_id: uuid.UUID, customer_id: CustomerID, db: Database) -> Order:
    order = db.get(Order, order_id.hex)
    if not order or order.customer_id != customer_id:
        raise HTTPException(404, "No such order.")
    return order


OwnOrder = Annotated[Order, Depends(load_order)]


# Creating an order and paying for it are separate requests, because the guard can release a key for a retry only if the
# request had no effect. If one handler committed the order and its charge then failed, the key could not be released.
# The guarded handlers do not call commit, because the guard commits for them.
@app.post("/orders", status_code=201, response_model=OrderView)
@guard.route(scope=Depends(authenticate), transaction=Depends(get_db))
def create_order(
    sku: Annotated[str, Body(pattern=r"^[\w-]+$")],
    provider: Annotated[Literal["alipay", "wechat"], Body()],
    customer_id: CustomerID,
    db: Database,
) -> Order:
    price = db.scalar(update(Product).where(Product.sku == sku, Product.stock > 0).values(stock=Product.stock - 1).returning(Product.price))
    if price is None:
        raise HTTPException(400, "This product is not in stock.")
    order = Order(id=uuid.uuid4().hex, customer_id=customer_id, sku=sku, amount=price, provider=provider)
    db.add(order)
    return order


@app.get("/orders/{order_id}", response_model=OrderView)
def get_order(order: OwnOrder) -> Order:
    return order


def describe_payment(order: OwnOrder) -> dict[str, object]:
    return {"kind": "alipay", "order": order.id, "amount": order.amount}


# A rollback does not undo a charge, so this route has a note. If it fails, reconciler.py asks Alipay what happened.
# It does not set recovers, because the first attempt may have used up the buyer's payment code.
@app.post("/orders/{order_id}/alipay", response_model=OrderView)
@guard.route(
    scope=Depends(authenticate), transaction=Depends(get_db), note=Depends(describe_payment), lease=providers.LEASE
)
def pay_with_alipay(
    order: OwnOrder, auth_code: Annotated[str, Body(embed=True, pattern=r"^[0-9]{16,24}$")], claim: payonce.Claim, db: Database
) -> Order:
    require_provider(order, "alipay")
    if order.paid:
        return order
    match providers.charge_alipay(order.id, order.amount, order.sku, auth_code):
        case "paid":
            claim.hold_sync(db)  # Lock the key before the order, as the reconciler does.
            mark_paid(db, order)
            return order
        case "declined":  # The guard stores a 4xx response and replays it.
            raise HTTPException(402, DECLINED)
        case "not_charged":
            claim.release()
            raise HTTPException(503, "Alipay is unavailable, and nothing was charged. Try again.")
        case "unknown":
            raise HTTPException(504, "The result is not known yet. Retry with the same key.")


# This needs no guard: a QR code moves no money, and WeChat Pay takes one payment for each order ID.
@app.post("/orders/{order_id}/wechat")
def pay_with_wechat(order: OwnOrder, db: Database) -> dict[str, str]:
    require_provider(order, "wechat")
    if order.paid:
        raise HTTPException(400, "This order is already paid.")
    if code_url := providers.create_wechat_code(order.id, order.amount, order.sku):
        order.pending_until = datetime.now(timezone.utc) + timedelta(days=8)  # an unpaid trade ends after 7 days
        db.commit()
        return {"code_url": code_url}
    raise HTTPException(502, "WeChat Pay returned no QR code. Try again.")


def require_provider(order: Order, provider: str) -> None:
    """Rejects a payment through any provider but the one chosen for the order.

    Each provider charges an order ID only once, but two providers would each take the money.
    """
    if order.provider != provider:
        raise HTTPException(400, f"This order must be paid with {order.provider}.")


def mark_paid(db: Session, order: Order) -> None:
    """The handler, a webhook and the reconciler may all get here. The row lock lets only the first one act."""
    db.refresh(order, with_for_update=True)
    order.pending_until = None
    if not order.paid:
        order.paid = True
        db.add(Mail(customer_id=order.customer_id, order_id=order.id, text=f"Thank you. Your {order.sku} is on its way."))


def accept_webhook(db: Session, webhook: providers.Webhook | None) -> bool:
    """Returns whether to acknowledge the webhook.

    It commits first, because a provider does not resend an acknowledged webhook.
    """
    if not webhook:
        return False
    if not webhook.is_paid:
        return True
    order = db.get(Order, webhook.order_id)
    if not order or (order.provider, order.amount) != (webhook.provider, webhook.amount):
        logging.error("A payment matches no order and needs review: %s", webhook)
        return False
    if payonce.once_sync(db, webhook.provider, webhook.id):
        mark_paid(db, order)
    db.commit()
    return True


@app.post("/webhooks/alipay")
def receive_alipay_webhook(webhook: Annotated[providers.Webhook | None, Depends(providers.verify_alipay)], db: Database) -> Response:
    # Alipay resends the webhook until the response body is exactly success. A JSON response would add quotes.
    return PlainTextResponse("success") if accept_webhook(db, webhook) else PlainTextResponse("failure", 400)


@app.post("/webhooks/wechat")
def receive_wechat_webhook(webhook: Annotated[providers.Webhook | None, Depends(providers.verify_wechat)], db: Database) -> Response:
    # WeChat Pay resends until the status is 200 or 204.
    return Response(status_code=204) if accept_webhook(db, webhook) else JSONResponse({"code": "FAIL", "message": "rejected"}, 400)


@app.get("/mails")
def list_mails(customer_id: CustomerID, db: Database) -> list[str]:
    return list(db.scalars(select(Mail.text).where(Mail.customer_id == customer_id).order_by(Mail.id)))
