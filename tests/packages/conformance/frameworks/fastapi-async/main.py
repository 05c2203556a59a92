"""FastAPI with an asynchronous SQLAlchemy session. The get_db dependency commits after its yield."""

import os
import uuid
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from typing import Annotated

import httpx
import payonce
from fastapi import APIRouter, Depends, FastAPI, HTTPException, Request
from fastapi.responses import JSONResponse
from fastapi.security import OAuth2PasswordBearer
from pydantic import BaseModel
from sqlalchemy import BigInteger, DateTime, make_url, select
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

url = make_url(os.environ["DATABASE_URL"].replace("sslmode=", "ssl=")).set(drivername="postgresql+asyncpg")
# The long timeout is for overloaded test machines.
pool = {"pool_size": int(os.environ.get("POOL_SIZE", 15)), "max_overflow": 0, "pool_timeout": 600}
uncached = {"statement_cache_size": 0, "prepared_statement_cache_size": 0, "prepared_statement_name_func": lambda: uuid.uuid4().hex}
engine = create_async_engine(url, connect_args=uncached if os.environ.get("PGBOUNCER") else {}, **pool)
SessionLocal = async_sessionmaker(engine, expire_on_commit=False)
provider = httpx.AsyncClient(base_url="http://" + os.environ["PROVIDER"], timeout=None)
app, router = FastAPI(), APIRouter()
guard = payonce.Guard(engine, claim_timeout=float(os.environ.get("CLAIM_TIMEOUT", 2)))
guard.attach(app)


class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(BigInteger, primary_key=True)


class User(Base):
    __tablename__ = "users"
    token: Mapped[str]
    active: Mapped[bool]
    balance: Mapped[int]
    last_seen: Mapped[datetime | None] = mapped_column(DateTime(timezone=True))


class Purchase(Base):
    __tablename__ = "purchases"
    user_id: Mapped[int]
    order_id: Mapped[str]


class Delivery(Base):
    __tablename__ = "deliveries"
    event_id: Mapped[str]


class Order(BaseModel):
    order_id: str
    request_no: str | None = None
    then: str = ""


class Event(BaseModel):
    event_id: str
    then: str = ""


class DeclinedError(Exception):
    pass


async def get_db() -> AsyncIterator[AsyncSession]:
    async with SessionLocal() as session:
        yield session
        await session.commit()


Db = Annotated[AsyncSession, Depends(get_db)]


async def get_current_user(token: Annotated[str, Depends(OAuth2PasswordBearer(tokenUrl="token"))], db: Db) -> User:
    user = await db.scalar(select(User).where(User.token == token))
    if not user:
        raise HTTPException(401)
    return user


async def get_active_user(user: Annotated[User, Depends(get_current_user)]) -> User:
    if not user.active:
        raise HTTPException(403)
    return user


CurrentUser = Annotated[User, Depends(get_active_user)]


async def get_user_id(user: CurrentUser) -> int:
    return user.id


async def buy(order: Order, user: User, db: AsyncSession, claim: payonce.Claim) -> int:
    purchase = Purchase(user_id=user.id, order_id=order.order_id)
    db.add(purchase)
    user.balance -= 10
    user.last_seen = datetime.now(UTC)
    await db.flush()
    await provider.post("/step", params={"order_id": order.order_id})
    if order.then == "decline":
        raise DeclinedError
    if order.then == "commit_throw":
        await db.commit()
    if order.then in ("throw", "commit_throw"):
        raise RuntimeError("unexpected")
    if order.then == "unknown":
        claim.abandon()
        raise HTTPException(502)
    if order.then == "release":
        claim.release()
        raise HTTPException(503)
    return purchase.id


@router.post("/purchases", status_code=201)
@guard.route(scope=Depends(get_user_id), transaction=Depends(get_db))
async def create_purchase(order: Order, user: CurrentUser, db: Db, claim: payonce.Claim) -> dict[str, int]:
    return {"id": await buy(order, user, db, claim)}


@router.post("/purchases/short-lease", status_code=201)
@guard.route(scope=Depends(get_user_id), transaction=Depends(get_db), lease=1)
async def create_purchase_quickly(order: Order, user: CurrentUser, db: Db, claim: payonce.Claim) -> dict[str, int]:
    return {"id": await buy(order, user, db, claim)}


@router.post("/purchases/waiting", status_code=201)
@guard.route(scope=Depends(get_user_id), transaction=Depends(get_db), wait=60)
async def create_purchase_or_wait(order: Order, user: CurrentUser, db: Db, claim: payonce.Claim) -> dict[str, int]:
    return {"id": await buy(order, user, db, claim)}


@router.post("/purchases/unguarded", status_code=201)
async def create_unguarded_purchase(order: Order, user: CurrentUser, db: Db) -> dict[str, int]:
    purchase_id = await buy(order, user, db, payonce.Claim(recovered=False))
    await db.commit()  # commit before the response is sent
    return {"id": purchase_id}


async def get_request_no(order: Order) -> str | None:
    return order.request_no


def classify(response: payonce.Response) -> payonce.Result:
    return {0: "success", 402: "failure", 500: "no_effect"}[response.json()["code"]]


@router.post("/enveloped")
@guard.route(scope=Depends(get_user_id), transaction=Depends(get_db), key=Depends(get_request_no), optional=True, classify=classify)
async def create_enveloped_purchase(order: Order, user: CurrentUser, db: Db, claim: payonce.Claim) -> dict[str, int]:
    return {"code": 0, "id": await buy(order, user, db, claim)}


@router.post("/held", status_code=201)
@guard.route(scope=Depends(get_user_id), lease=1)
async def create_held_purchase(order: Order, user: CurrentUser, db: Db, claim: payonce.Claim) -> None:
    await provider.post("/step", params={"order_id": order.order_id})
    await claim.hold(db)
    db.add(Purchase(user_id=user.id, order_id=order.order_id))


@router.post("/webhooks", status_code=204)
async def receive_webhook(event: Event, db: Db) -> None:
    if await payonce.once(db, "webhook", event.event_id):
        db.add(Delivery(event_id=event.event_id))
        if event.then == "throw":
            raise RuntimeError("unexpected")
    await db.commit()


@app.exception_handler(Exception)
async def handle_error(request: Request, error: Exception) -> JSONResponse:
    status, name = (402, "declined") if isinstance(error, DeclinedError) else (500, "internal")
    return JSONResponse({"code": status}) if request.url.path == "/enveloped" else JSONResponse({"error": name}, status)


app.include_router(router)
