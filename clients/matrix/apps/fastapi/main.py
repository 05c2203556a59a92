"""The fault matrix's shop on FastAPI and SQLAlchemy. See ../README.md."""

import asyncio
import functools
import logging
import os
from collections.abc import AsyncIterator

import httpx
import payonce
import uvicorn
from fastapi import Depends, FastAPI, Header, Request, Response
from pydantic import BaseModel
from sqlalchemy import NullPool, make_url, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from starlette.types import Receive, Scope, Send

FORMAT, URL = int(os.environ["FORMAT"]), os.environ["DATABASE_URL"]
LEASE = 4
INSERT = text("INSERT INTO orders (order_id) VALUES (:id)")
INSERT_ONCE = text(
    "INSERT INTO orders (order_id) SELECT CAST(:id AS text) WHERE NOT EXISTS (SELECT FROM orders WHERE order_id = :id)"
)
OUTCOMES = {
    "InProgressError": "in_progress", "UnavailableError": "unavailable", "InDoubtError": "in_doubt",
    "MismatchError": "mismatch",
}

pooling = {"pool_size": int(os.environ["POOL_SIZE"]), "max_overflow": 0, "pool_timeout": 2, "pool_pre_ping": True}
engine = create_async_engine(
    make_url(URL).set(drivername="postgresql+psycopg"),
    **({"poolclass": NullPool} if os.environ.get("POOLER") == "1" else pooling),
)
provider = httpx.AsyncClient(
    base_url="http://" + os.environ["PROVIDER"], timeout=None, limits=httpx.Limits(), trust_env=False,
)
app = FastAPI()
guard = payonce.Guard(engine if FORMAT >= 5 else URL)
guard.attach(app)


class Order(BaseModel):
    order_id: str
    write_first: bool = False


async def get_db() -> AsyncIterator[AsyncSession]:
    async with AsyncSession(engine) as db:
        yield db


async def log_in(x_login: str = Header(""), db: AsyncSession = Depends(get_db)) -> str:
    if x_login == "query":
        await db.execute(text("SELECT 1"))
    return "shop"


async def write_order(form: str, order: Order, db: AsyncSession) -> None:
    await db.execute(INSERT_ONCE if form == "recovers" else INSERT, {"id": order.order_id})
    if "transaction" not in form:
        await db.commit()


async def is_charged(order: Order) -> bool:
    found = await provider.get("/charges", params={"order": order.order_id})
    return found.status_code != 404 and found.raise_for_status().is_success


async def sell(form: str, order: Order, db: AsyncSession, claim: payonce.Claim) -> str:
    if order.write_first:
        await write_order(form, order, db)
    if not ("recovers" in form and claim.recovered and await is_charged(order)):
        charge = await provider.post("/charges", params={"order": order.order_id, "key": claim.downstream_key})
        charge.raise_for_status()
    if not order.write_first:
        await write_order(form, order, db)
    await db.commit()
    return order.order_id


def add_routes(form: str) -> None:
    options = {"recovers": "recovers" in form, "lease": LEASE}

    @app.post("/routes/" + form, status_code=201)
    @guard.route(scope=Depends(log_in), transaction="transaction" in form and Depends(get_db), **options)
    async def check_out(order: Order, claim: payonce.Claim, db: AsyncSession = Depends(get_db)) -> dict[str, str]:
        return {"order_id": await sell(form, order, db, claim)}

    @app.post("/jobs/" + form)
    async def run_job(order: Order, db: AsyncSession = Depends(get_db)) -> dict[str, str]:
        work, transaction = functools.partial(sell, form, order, db), "transaction" in form and db
        try:
            await guard.run("shop", order.order_id, order.order_id, work, transaction=transaction, **options)
        except Exception as error:
            logging.warning("a job raised %r", error)
            return {"outcome": OUTCOMES.get(type(error).__name__, "error")}
        return {"outcome": "done"}


@app.post("/occupy", status_code=204)
async def occupy_connection(db: AsyncSession = Depends(get_db)) -> None:
    await db.execute(text("SELECT pg_advisory_xact_lock_shared(1)"))


async def limit_time(scope: Scope, receive: Receive, send: Send) -> None:
    seconds = scope["type"] == "http" and Request(scope).headers.get("x-timeout")
    try:
        await asyncio.wait_for(app(scope, receive, send), float(seconds) if seconds else None)
    except asyncio.TimeoutError:
        await Response(status_code=504)(scope, receive, send)


for name in ("default", "recovers", "transaction", "transaction-recovers"):
    add_routes(name)
uvicorn.run(limit_time, host="127.0.0.1", port=int(os.environ["PORT"]), log_level="warning")
