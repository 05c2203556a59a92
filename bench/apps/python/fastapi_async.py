"""FastAPI with an asynchronous SQLAlchemy session on asyncpg."""

import os
from collections.abc import AsyncIterator
from typing import Any

from fastapi import Depends
from fastapi_shared import Order, dispatch, guard, guarded, peer, plain, read_user, write_note
from idempotency_header_middleware import IdempotencyHeaderMiddleware
from idempotency_header_middleware.backends import RedisBackend
from payonce import Claim
from redis.asyncio import Redis
from sqlalchemy import make_url
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

CLAIM = "INSERT INTO floor_keys (key) VALUES ($1)"
STORE = "UPDATE floor_keys SET body = $1 WHERE key = $2"

app = dispatch
# Asyncpg does not accept the URL's sslmode.
engine = create_async_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+asyncpg", query={}))
middleware: Any = IdempotencyHeaderMiddleware  # Its declared return type is not the one that Starlette expects.
if os.environ["REDIS_URL"]:
    peer.add_middleware(middleware, backend=RedisBackend(Redis.from_url(os.environ["REDIS_URL"])))


async def get_db() -> AsyncIterator[AsyncSession]:
    async with AsyncSession(engine) as db:
        yield db


async def insert_order(db: AsyncSession, body: dict[str, Any]) -> dict[str, int]:
    order = Order(order_id=body["order_id"])
    db.add(order)
    await db.flush()
    return {"id": order.id}


@plain.post("/unguarded", status_code=201, dependencies=[Depends(read_user)])
@peer.post("/peer", status_code=201, dependencies=[Depends(read_user)])
async def create_unguarded(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    response = await insert_order(db, body)
    await db.commit()
    return response


async def execute_on_driver(db: AsyncSession, statement: str, *values: object) -> None:
    """Runs a statement directly on asyncpg.

    If the session has begun a transaction on the server, the statement joins it. Otherwise it commits immediately.
    """
    connection = await db.connection()
    driver: Any = (await connection.get_raw_connection()).driver_connection
    await driver.execute(statement, *values)


@plain.post("/transaction-floor", status_code=201, dependencies=[Depends(read_user)])
async def create_with_transaction_floor(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    await execute_on_driver(db, CLAIM, body["order_id"])
    response = await insert_order(db, body)
    await execute_on_driver(db, STORE, str(response).encode(), body["order_id"])
    await db.commit()
    return response


@plain.post("/separate-floor", status_code=201, dependencies=[Depends(read_user)])
async def create_with_separate_floor(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    await execute_on_driver(db, CLAIM, body["order_id"])
    response = await create_unguarded(body, db)
    await execute_on_driver(db, STORE, str(response).encode(), body["order_id"])
    return response


@guarded.post("/transaction", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db))
async def create_in_transaction(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    return await insert_order(db, body)


@guarded.post("/checkout", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db), note=Depends(write_note), recovers=True)
async def check_out(body: dict[str, Any], claim: Claim, db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    claim.reference("charge")
    return await insert_order(db, body)


@plain.get("/unguarded-read")
@guarded.get("/transaction-read")
async def find_order(db: AsyncSession = Depends(get_db)) -> bool:
    return await db.get(Order, 1) is not None


@guarded.post("/separate", status_code=201)
@guard.route(scope=Depends(read_user))
async def create_separately(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    return await create_unguarded(body, db)
