"""What all routes of the FastAPI shop share."""

import logging
import os
from collections.abc import AsyncIterator, Awaitable
from typing import Any

import httpx
import payonce
from fastapi import Depends, FastAPI, Header
from sqlalchemy import NullPool, make_url, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

URL = os.environ["DATABASE_URL"]
LEASE = 4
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
guard = payonce.Guard(engine)
guard.attach(app)


async def get_db() -> AsyncIterator[AsyncSession]:
    async with AsyncSession(engine) as db:
        yield db


async def log_in(x_login: str = Header(""), db: AsyncSession = Depends(get_db)) -> str:
    if x_login == "query":
        await db.execute(text("SELECT 1"))
    return "shop"


async def describe_job(run: Awaitable[Any]) -> dict[str, str]:
    try:
        return {"outcome": "done", "value": (await run).value}
    except Exception as error:
        logging.warning("a job raised %r", error)
        return {"outcome": OUTCOMES.get(type(error).__name__, "error")}
