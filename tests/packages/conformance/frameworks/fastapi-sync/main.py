"""FastAPI with a synchronous SQLAlchemy session.

The get_db dependency closes the session but does not commit it. The handler of /enveloped calls commit itself.
"""

import os
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import payonce
from fastapi import Depends, FastAPI, HTTPException, Request, Response
from fastapi.responses import JSONResponse
from fastapi.security import OAuth2PasswordBearer
from pydantic import BaseModel
from sqlalchemy import BigInteger, Boolean, Column, String, create_engine
from sqlalchemy.orm import Session, declarative_base, sessionmaker

url = os.environ["DATABASE_URL"]
# The long timeout is for overloaded test machines.
pool = {"pool_size": int(os.environ.get("POOL_SIZE", 15)), "max_overflow": 0, "pool_timeout": 600}
unprepared = {"prepare_threshold": None} if os.environ.get("PGBOUNCER") else {}
engine = create_engine("postgresql:" + url.split(":", 1)[1], connect_args=unprepared, **pool)
SessionLocal = sessionmaker(engine, autoflush=False)
Base = declarative_base()
oauth2_scheme = OAuth2PasswordBearer(tokenUrl="token")
app = FastAPI()
guard = payonce.Guard(engine, claim_timeout=float(os.environ.get("CLAIM_TIMEOUT", 2)))
guard.attach(app)


class User(Base):
    __tablename__ = "users"
    id = Column(BigInteger, primary_key=True)
    token = Column(String)
    active = Column(Boolean)
    balance = Column(BigInteger)


class Purchase(Base):
    __tablename__ = "purchases"
    id = Column(BigInteger, primary_key=True)
    user_id = Column(BigInteger)
    order_id = Column(String)


class Delivery(Base):
    __tablename__ = "deliveries"
    id = Column(BigInteger, primary_key=True)
    event_id = Column(String)


class Order(BaseModel):
    order_id: str
    then: str = ""


class Receipt(BaseModel):
    id: int

    class Config:
        orm_mode = from_attributes = True


class Event(BaseModel):
    event_id: str
    then: str = ""


class DeclinedError(Exception):
    pass


def get_db() -> Iterator[Session]:
    db = SessionLocal()
    try:
        yield db
    finally:
        db.close()


def get_current_user(token: str = Depends(oauth2_scheme), db: Session = Depends(get_db)) -> User:
    user = db.query(User).filter(User.token == token).first()
    if not user:
        raise HTTPException(401)
    return user


def get_active_user(user: User = Depends(get_current_user)) -> User:
    if not user.active:
        raise HTTPException(403)
    return user


def get_user_id(user: User = Depends(get_active_user)) -> int:
    return user.id


def call_provider(order: Order) -> None:
    with closing(HTTPConnection(os.environ["PROVIDER"])) as provider:
        provider.request("POST", "/step?order_id=" + order.order_id)
        provider.getresponse()


def buy(order: Order, claim: payonce.Claim, user: User = Depends(get_active_user), db: Session = Depends(get_db)) -> Any:
    purchase = Purchase(user_id=user.id, order_id=order.order_id)
    db.add(purchase)
    user.balance -= 10
    db.flush()
    call_provider(order)
    if order.then == "decline":
        raise DeclinedError
    if order.then == "throw":
        raise RuntimeError("unexpected")
    if order.then == "unknown":
        claim.abandon()
        return Response(status_code=502)
    if order.then == "release":
        claim.release()
        return Response(status_code=503)
    if order.then == "commit_throw":
        db.commit()
        raise RuntimeError("unexpected")
    return purchase


for path, options in (("/purchases", {}), ("/purchases/short-lease", {"lease": 1}), ("/purchases/waiting", {"wait": 60})):
    guarded = guard.route(scope=Depends(get_user_id), transaction=Depends(get_db), **options)(buy)
    app.post(path, status_code=201, response_model=Receipt)(guarded)


@app.post("/purchases/unguarded", status_code=201)
def buy_unguarded(order: Order, user: User = Depends(get_active_user), db: Session = Depends(get_db)) -> Receipt:
    receipt = Receipt(id=buy(order, payonce.Claim(recovered=False), user, db).id)
    db.commit()
    return receipt


async def read_request_no(request: Request) -> str | None:
    return (await request.json()).get("request_no")


def classify(response: payonce.Response) -> payonce.Result:
    return {0: "success", 402: "failure", 500: "no_effect"}[response.json()["code"]]


@app.post("/enveloped")
@guard.route(scope=Depends(get_user_id), transaction=Depends(get_db), key=read_request_no, optional=True, classify=classify)
def buy_enveloped(order: Order, claim: payonce.Claim, user: User = Depends(get_active_user), db: Session = Depends(get_db)) -> Any:
    purchase = buy(order, claim, user, db)
    db.commit()
    return {"code": 0, "id": purchase.id}


@app.post("/held", status_code=201)
@guard.route(scope=Depends(get_user_id), lease=1, recovers=True)
def buy_held(order: Order, claim: payonce.Claim, user: User = Depends(get_active_user), db: Session = Depends(get_db)) -> None:
    call_provider(order)
    claim.hold_sync(db)
    db.add(Purchase(user_id=user.id, order_id=order.order_id))
    db.commit()


@app.post("/webhooks", status_code=204)
def receive_webhook(event: Event, db: Session = Depends(get_db)) -> Response:
    if payonce.once_sync(db, "webhook", event.event_id):
        db.add(Delivery(event_id=event.event_id))
        if event.then == "throw":
            raise RuntimeError("unexpected")
    db.commit()
    return Response(status_code=204)


def build_error(request: Request, status: int, name: str) -> JSONResponse:
    return JSONResponse({"code": status}) if request.url.path == "/enveloped" else JSONResponse({"error": name}, status)


@app.exception_handler(DeclinedError)
def handle_decline(request: Request, error: DeclinedError) -> JSONResponse:
    return build_error(request, 402, "declined")


@app.exception_handler(Exception)
def handle_error(request: Request, error: Exception) -> JSONResponse:
    return build_error(request, 500, "internal")
