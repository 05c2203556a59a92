"""FastAPI with an asynchronous SQLAlchemy session on asyncpg."""

import os
from collections.abc import AsyncIterator
from typing import Any

from fastapi import Depends
from fastapi_shared import Order, apps, dispatch, guard, read_user
from idempotency_header_middleware import IdempotencyHeaderMiddleware
from idempotency_header_middleware.backends import RedisBackend
from redis.asyncio import Redis
from sqlalchemy import make_url
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

app = dispatch
engine = create_async_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+asyncpg", query={}))  # It has no sslmode.
peer: Any = IdempotencyHeaderMiddleware  # Its declared return type is not the one that Starlette expects.
apps["/peer"].add_middleware(peer, backend=RedisBackend(Redis.from_url(os.environ["REDIS_URL"])))


async def get_db() -> AsyncIterator[AsyncSession]:
    async with AsyncSession(engine) as db:
        yield db


async def insert_order(db: AsyncSession, body: dict[str, Any]) -> dict[str, int]:
    order = Order(order_id=body["order_id"])
    db.add(order)
    await db.flush()
    return {"id": order.id}


@apps["/unguarded"].post("/unguarded", status_code=201, dependencies=[Depends(read_user)])
@apps["/peer"].post("/peer", status_code=201, dependencies=[Depends(read_user)])
async def create_unguarded(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    response = await insert_order(db, body)
    await db.commit()
    return response


@apps["/floor"].post("/floor", status_code=201, dependencies=[Depends(read_user)])
async def create_with_floor(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    response = await insert_order(db, body)
    connection = await db.connection()
    driver: Any = (await connection.get_raw_connection()).driver_connection
    await driver.fetch("SELECT body FROM floor_keys WHERE key = $1", body["order_id"])
    await driver.execute("INSERT INTO floor_keys VALUES ($1, $2)", body["order_id"], str(response).encode())
    await db.commit()
    return response


@apps["/guarded"].post("/guarded", status_code=201)
@guard.route(scope=Depends(read_user), transaction=Depends(get_db))
async def create_guarded(body: dict[str, Any], db: AsyncSession = Depends(get_db)) -> dict[str, int]:
    return await insert_order(db, body)
