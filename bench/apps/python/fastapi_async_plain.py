"""FastAPI with an asynchronous SQLAlchemy session on asyncpg: the routes without payonce."""

import os
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

import textbook
from fastapi import Depends, FastAPI, Response
from fastapi.responses import JSONResponse
from fastapi_shared import Order, read_user
from idempotency_header_middleware import IdempotencyHeaderMiddleware
from idempotency_header_middleware.backends import RedisBackend
from redis.asyncio import Redis
from sqlalchemy import make_url
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from starlette.types import Receive, Scope, Send

# The peer's middleware gets its own app, so that it does not slow down the routes that it is compared with.
plain, peer = FastAPI(), FastAPI()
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


async def run_once(db: AsyncSession, key: textbook.Key, work: Callable[[], Awaitable[dict[str, int]]]) -> Response:
    """The textbook guard. Whatever the work leaves uncommitted commits with its response."""
    if stored := (await db.execute(textbook.FIND, key)).first():
        return textbook.replay(stored, key)
    if not (await db.execute(textbook.CLAIM, key)).first():
        raise textbook.conflict()
    await db.commit()
    try:
        response = JSONResponse(await work(), status_code=201)
    except Exception:
        await db.rollback()
        await db.execute(textbook.RELEASE, key)
        await db.commit()
        raise
    await db.execute(textbook.STORE, textbook.describe(response, key))
    await db.commit()
    return response


@plain.post("/transaction-textbook")
async def create_with_transaction_textbook(
    body: dict[str, Any], key: textbook.Key = Depends(textbook.read_key), db: AsyncSession = Depends(get_db)
) -> Response:
    return await run_once(db, key, lambda: insert_order(db, body))


@plain.post("/separate-textbook")
async def create_with_separate_textbook(
    body: dict[str, Any], key: textbook.Key = Depends(textbook.read_key), db: AsyncSession = Depends(get_db)
) -> Response:
    return await run_once(db, key, lambda: create_unguarded(body, db))


async def app(scope: Scope, receive: Receive, send: Send) -> None:
    await (peer if scope.get("path") == "/peer" else plain)(scope, receive, send)
