"""The fault matrix's shop on FastAPI and SQLAlchemy. See ../README.md."""

import asyncio
import functools
import os

import payonce
import uvicorn
from blocking import add_blocking_routes
from checkout import add_checkout
from fastapi import Depends, Request, Response
from pydantic import BaseModel
from shop import LEASE, app, describe_job, get_db, guard, log_in, provider
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession
from starlette.types import Receive, Scope, Send

INSERT = text("INSERT INTO orders (order_id) VALUES (:id)")
INSERT_ONCE = text(
    "INSERT INTO orders (order_id) SELECT CAST(:id AS text) WHERE NOT EXISTS (SELECT FROM orders WHERE order_id = :id)"
)


class Order(BaseModel):
    order_id: str
    write_first: bool = False


async def write_order(form: str, order: Order, db: AsyncSession, claim: payonce.Claim) -> None:
    may_exist = form == "recovers" or ("recovers" in form and claim.recovered)  # commit() is not postponed
    await db.execute(INSERT_ONCE if may_exist else INSERT, {"id": order.order_id})
    if "transaction" not in form:
        await db.commit()


async def is_charged(order: Order) -> bool:
    found = await provider.get("/charges", params={"order": order.order_id})
    return found.status_code != 404 and found.raise_for_status().is_success


async def sell(form: str, order: Order, db: AsyncSession, claim: payonce.Claim) -> str:
    if order.write_first:
        await write_order(form, order, db, claim)
    if not ("recovers" in form and claim.recovered and await is_charged(order)):
        charge = await provider.post("/charges", params={"order": order.order_id, "key": claim.downstream_key})
        charge.raise_for_status()
    if not order.write_first:
        await write_order(form, order, db, claim)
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
        run = guard.run("shop", order.order_id, order.order_id, work, transaction=transaction, **options)
        return await describe_job(run)


@app.post("/occupy", status_code=204)
async def occupy_connection(db: AsyncSession = Depends(get_db)) -> None:
    await db.execute(text("SELECT pg_advisory_xact_lock_shared(1)"))


async def limit_time(scope: Scope, receive: Receive, send: Send) -> None:
    seconds = scope["type"] == "http" and Request(scope).headers.get("x-timeout")
    try:
        await asyncio.wait_for(app(scope, receive, send), float(seconds) if seconds else None)
    except TimeoutError:
        await Response(status_code=504)(scope, receive, send)


for name in ("default", "recovers", "transaction", "transaction-recovers"):
    add_routes(name)
    if "transaction" in name:
        add_checkout(name)
        add_blocking_routes(name)
uvicorn.run(limit_time, host="127.0.0.1", port=int(os.environ["PORT"]), log_level="warning")
