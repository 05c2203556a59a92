"""The shop's routes. The buyer pays after the request has ended, so each route lets advance_order decide."""

import logging
import uuid
from datetime import UTC, datetime, timedelta
from typing import Annotated, Literal

import payonce
from fastapi import Body, Depends, FastAPI, HTTPException, Request, Response
from fastapi.responses import JSONResponse, PlainTextResponse
from fastapi.security import HTTPAuthorizationCredentials, HTTPBearer
from models import Customer, Mail, Order, Product, Status, engine, get_db
from orders import advance_order
from providers import PROVIDERS, ProviderError
from pydantic import BaseModel
from sqlalchemy import select, update
from sqlalchemy.orm import Session
from webhooks import Webhook, verify_alipay, verify_wechat

TIME_TO_PAY = timedelta(minutes=15)
MIN_TIME_LEFT = timedelta(minutes=2)  # Alipay needs an expiry that is at least a minute ahead when the link is opened.

app = FastAPI(title="Tea shop")
guard = payonce.Guard(engine)
guard.attach(app)
Database = Annotated[Session, Depends(get_db)]


class OrderView(BaseModel):
    id: str
    sku: str
    amount: int
    status: Status


@app.exception_handler(ProviderError)
def report_provider_error(request: Request, error: ProviderError) -> Response:
    logging.warning("%s failed: %s", request.url.path, error)
    return JSONResponse({"detail": "The payment provider is unavailable. Try again."}, 502)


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


# The guard commits the order and its stock together with the response. This handler must not call a provider.
@app.post("/orders", status_code=201, response_model=OrderView)
@guard.route(scope=Depends(authenticate), transaction=Depends(get_db))
def create_order(
    sku: Annotated[str, Body(pattern=r"^[\w-]+$")],
    provider: Annotated[Literal["alipay", "wechat"], Body()],
    customer_id: CustomerID,
    db: Database,
) -> Order:
    reserve = update(Product).where(Product.sku == sku, Product.stock > 0).values(stock=Product.stock - 1)
    price = db.scalar(reserve.returning(Product.price))
    if price is None:
        raise HTTPException(400, "This product is not in stock.")
    now = datetime.now(UTC)
    order = Order(uuid.uuid4().hex, customer_id, sku, price, provider, expires_at=now + TIME_TO_PAY, check_at=now)
    db.add(order)
    return order


@app.get("/orders/{order_id}", response_model=OrderView)
def get_order(order: OwnOrder, db: Database) -> Order:
    advance_order(db, order)
    return order


# This needs no guard: a link or QR code moves no money, and the order's one provider takes one payment for its ID.
@app.post("/orders/{order_id}/payment")
def start_payment(order: OwnOrder, db: Database) -> dict[str, str]:
    advance_order(db, order)
    if order.status != "pending":
        raise HTTPException(409, f"This order is {order.status}.")
    if order.expires_at - datetime.now(UTC) < MIN_TIME_LEFT:
        raise HTTPException(409, "It is too late to start a payment for this order.")
    return {"url": PROVIDERS[order.provider].create_url(order)}


def accept_webhook(db: Session, webhook: Webhook | None) -> bool:
    """Returns whether to acknowledge the webhook. A provider does not resend an acknowledged webhook."""
    if not webhook:
        return False
    if not webhook.is_paid:
        return True
    order = db.get(Order, webhook.order_id)
    if not order or order.provider != webhook.provider:
        logging.error("A payment matches no order and needs review: %s", webhook)
        return False
    advance_order(db, order)
    return order.status in ("paid", "flagged")  # Otherwise the query lags behind the webhook.


@app.post("/webhooks/alipay")
def receive_alipay_webhook(webhook: Annotated[Webhook | None, Depends(verify_alipay)], db: Database) -> Response:
    # Alipay resends the webhook until the response body is exactly success. A JSON response would add quotes.
    return PlainTextResponse("success") if accept_webhook(db, webhook) else PlainTextResponse("failure", 400)


@app.post("/webhooks/wechat")
def receive_wechat_webhook(webhook: Annotated[Webhook | None, Depends(verify_wechat)], db: Database) -> Response:
    # WeChat Pay resends until the status is 200 or 204.
    if accept_webhook(db, webhook):
        return Response(status_code=204)
    return JSONResponse({"code": "FAIL", "message": "rejected"}, 400)


@app.get("/mails")
def list_mails(customer_id: CustomerID, db: Database) -> list[str]:
    return list(db.scalars(select(Mail.text).where(Mail.customer_id == customer_id).order_by(Mail.id)))
