"""The conformance app in FastAPI. ../README.md describes its routes."""

from __future__ import annotations

import asyncio
import gzip
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from http.client import HTTPConnection
from typing import Any

import payonce
import psycopg
from fastapi import BackgroundTasks, Depends, FastAPI, HTTPException, Request, Response, UploadFile
from fastapi.concurrency import run_in_threadpool
from fastapi.middleware.cors import CORSMiddleware
from fastapi.middleware.gzip import GZipMiddleware
from fastapi.responses import JSONResponse
from payonce import Claim, Guard, once
from payonce._core.threads import enter
from payonce._postgres.statements import fetch, fetch_sync
from pydantic import BaseModel

SCHEMA, DRIVER = os.environ["SCHEMA"], os.environ.get("DRIVER", "psycopg")
PLAIN_URL = os.environ["DATABASE_URL"].split("?")[0]
URL = f"postgresql+{DRIVER}:" + PLAIN_URL.split(":", 1)[1]
POOL_SIZE = int(os.environ.get("POOL_SIZE", 10))
IS_DIRECT = SCHEMA == "guard" and not os.environ.get("PGBOUNCER")  # a pooled target has a renamed schema
app = FastAPI()
guard = Guard(URL, schema=SCHEMA, pool_size=POOL_SIZE, claim_timeout=float(os.environ.get("CLAIM_TIMEOUT", 2)))
pools: dict[str, Any] = {}


async def open_pool() -> Any:
    """Returns the application's own pool. Like the guard, it prepares statements only on a direct connection."""
    if DRIVER == "asyncpg":
        import asyncpg

        async def keep_session(conn: Any) -> None:
            """Does nothing. asyncpg's default reset query would add a round trip to the unguarded routes."""

        return await asyncpg.create_pool(
            PLAIN_URL, min_size=0, statement_cache_size=100 if IS_DIRECT else 0, reset=keep_session)
    from psycopg_pool import AsyncConnectionPool

    settings = {"autocommit": True, "prepare_threshold": 0 if IS_DIRECT else None}
    own = AsyncConnectionPool(PLAIN_URL, open=False, min_size=1, max_size=10, kwargs=settings)
    await own.open()
    return own


async def connect() -> Any:
    if not pools:
        pools["own"] = asyncio.create_task(open_pool())
    own = await pools["own"]
    return own.acquire() if DRIVER == "asyncpg" else own.connection()


@asynccontextmanager
async def begin_with_driver() -> AsyncIterator[Any]:
    async with await connect() as conn, conn.transaction():
        yield conn


@asynccontextmanager
async def begin_and_reset() -> AsyncIterator[Any]:
    """Runs a transaction, and resets the connection in the same round trip as COMMIT.

    The guard resets an asyncpg connection after use. The reset runs outside a transaction, so the tests count it as an
    extra commit. The unguarded route needs the same reset to be a fair baseline.
    """
    async with await connect() as conn:
        await conn.execute("BEGIN")
        yield conn
        await conn.execute("COMMIT; RESET ALL")


async def execute(conn: Any, statement: str, *args: object) -> None:
    """Runs a statement with %s parameters in the usual way of the connection's driver or ORM."""
    if ORM and not hasattr(conn, "transaction"):
        await fetch(conn, statement % tuple(f"${n + 1}" for n in range(len(args))) + " RETURNING 1", args)
    elif DRIVER == "asyncpg":
        await conn.execute(statement % tuple(f"${n + 1}" for n in range(len(args))), *args)
    else:
        await conn.execute(statement, args)


async def get_db() -> AsyncIterator[Any]:
    async with enter(begin()) as session:
        yield session


begin: Any = begin_with_driver
if ORM := os.environ.get("SQLALCHEMY"):
    from sqlalchemy import create_engine
    from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
    from sqlalchemy.orm import sessionmaker

    limits = {"pool_size": POOL_SIZE, "max_overflow": 0}
    if ORM == "sync":
        begin = sessionmaker(create_engine(URL, connect_args={} if IS_DIRECT else {"prepare_threshold": None}, **limits)).begin
    else:
        begin = sessionmaker(create_async_engine(URL, **limits), class_=AsyncSession).begin

app.add_middleware(GZipMiddleware)
guard.attach(app)


async def authenticate(request: Request) -> str:
    if "authorization" not in request.headers:
        raise HTTPException(401)
    return request.headers["authorization"]


def post(path: str, **options: Any) -> Callable[[Any], Any]:
    def register(handler: Any) -> Any:
        scope = (lambda request: None) if path == "/unscoped" else Depends(authenticate)
        guarded = guard.route(scope=scope, **options)(handler)
        app.post(path, status_code=201, dependencies=[Depends(authenticate)])(guarded)
        return handler

    return register


def call_provider(method: str, order: str, key: str = "") -> int:
    connection = HTTPConnection(os.environ["PROVIDER"])
    connection.request(method, f"/{order}?{key}")
    status = connection.getresponse().status
    connection.close()
    if status == 500:
        raise RuntimeError("the provider failed")
    return status


async def insert(tx: Any, order: str) -> None:
    await fetch(tx, "INSERT INTO orders VALUES ($1::text) RETURNING 1", (order,))


async def fail_to_commit() -> AsyncIterator[None]:
    yield
    raise RuntimeError("the commit failed")


class Order(BaseModel):
    order_id: str
    padding: int = 0
    then: str = ""
    sql: str = ""


@post("/charges")
@post("/recovering", recovers=True)
@post("/waiting", wait=60)
@post("/waiting/briefly", wait=0.3)
def charge(order: Order, response: Response, tasks: BackgroundTasks, claim: Claim) -> dict[str, str]:
    done = claim.recovered and call_provider("GET", order.order_id) == 200
    status = 201 if done else call_provider("POST", order.order_id, claim.downstream_key)
    if status == 503:
        claim.release()
    if status != 201:
        raise HTTPException(status)
    if order.then == "fail":
        tasks.add_task(int, "not a number")
    if order.then == "mail":
        tasks.add_task(call_provider, "POST", "mail-" + order.order_id)
    response.headers.update({"Location": "/" + order.order_id, "Content-Disposition": "attachment", "Set-Cookie": "seen=yes"})
    return {"order_id": order.order_id, "padding": "." * order.padding}


@post("/orders", transaction=begin if ORM else True)
@post("/orders/durable", transaction=begin if ORM else True, durable_claim=True)
@post("/orders/short-lease", transaction=begin if ORM else True, lease=1)
@post("/orders/waiting", transaction=begin if ORM else True, wait=60)
async def create_order(order: Order, response: Response, tasks: BackgroundTasks, claim: Claim) -> Any:
    await insert(claim.tx, order.order_id)
    if order.sql:
        await fetch(claim.tx, order.sql, ())
    return await asyncio.to_thread(charge, order, response, tasks, claim)


@post("/held", recovers=True)
async def create_held_order(order: Order, claim: Claim) -> Order:
    await asyncio.to_thread(call_provider, "POST", order.order_id)
    async with enter(begin()) as tx:
        await claim.hold(tx)
        await insert(tx, order.order_id)
    return order


@app.post("/messages", status_code=204)
async def consume(order: Order) -> Response:
    async with enter(begin()) as tx:
        if await once(tx, "queue", order.order_id, schema=SCHEMA):
            await insert(tx, order.order_id)
            await asyncio.to_thread(call_provider, "POST", order.order_id)
    return Response(status_code=204)


class Job(BaseModel):
    scope: str = ""
    key: str = ""
    arguments: Any = None
    order_id: str
    then: str = ""
    recovers: bool = False
    transaction: bool = False
    lease_ms: int = 0
    wait_ms: int = 0

    def call(self, run: Any, function: Callable[[Claim], Any], transaction: Any) -> Any:
        options = {"recovers": self.recovers, "lease": self.lease_ms / 1000 or 60, "wait": self.wait_ms / 1000}
        arguments = {"amount": float("nan")} if self.then == "bad_arguments" else self.arguments
        return run(self.scope, self.key, arguments, function, transaction=self.transaction and transaction, **options)

    def pay(self, claim: Claim) -> Any:
        if call_provider("POST", self.order_id, claim.downstream_key) == 503:
            claim.release()
            raise RuntimeError("the provider is unavailable")
        if self.then == "abandon":
            claim.abandon()
        endings = {"large": "." * (2 << 20), "unserializable": object(), "nothing": None}
        return endings.get(self.then, {"order": self.order_id, "recovered": claim.recovered})


OUTCOMES = {
    payonce.InProgressError: "in_progress", payonce.UnavailableError: "unavailable", payonce.InDoubtError: "in_doubt",
    payonce.MismatchError: "mismatch", payonce.ResultNotStoredError: "result_not_stored", ValueError: "invalid", RuntimeError: "error",
}


async def report(call: Awaitable[payonce.RunResult]) -> dict[str, Any]:
    try:
        result = await call
    except tuple(OUTCOMES) as error:
        return {"outcome": OUTCOMES[type(error)], "retry_after_ms": getattr(error, "retry_after", 0) * 1000}
    value = "unserializable" if type(result.value) is object else result.value
    return {"outcome": "replayed" if result.replayed else "ran", "value": value}


@app.post("/jobs", dependencies=[Depends(authenticate)])
async def run_job(job: Job) -> dict[str, Any]:
    async def pay(claim: Claim) -> Any:
        if job.transaction:
            await insert(claim.tx, job.order_id)
        return await asyncio.to_thread(job.pay, claim)

    return await report(job.call(guard.run, pay, begin if ORM == "async" else True))


@contextmanager
def connect_sync() -> Iterator[Any]:
    with psycopg.connect(PLAIN_URL, prepare_threshold=None) as conn:
        yield conn


@app.post("/jobs/sync", dependencies=[Depends(authenticate)])
async def run_job_sync(job: Job) -> dict[str, Any]:
    def pay(claim: Claim) -> Any:
        if job.transaction:
            fetch_sync(claim.tx, "INSERT INTO orders VALUES ($1::text)", (job.order_id,))
        return job.pay(claim)

    transaction = begin if ORM == "sync" else connect_sync if DRIVER == "asyncpg" else True
    return await report(run_in_threadpool(job.call, guard.run_sync, pay, transaction))


@post("/session")
async def use_session(session: None = Depends(fail_to_commit)) -> str:
    return "saved"


@post("/echo")
async def echo(request: Request, tag: str = "") -> Response:
    if tag == "gzip":
        return Response(gzip.compress(await request.body()), headers={"Content-Encoding": "gzip"})
    return Response(await request.body(), headers={"ETag": tag} if tag else {}, media_type="application/octet-stream")


@post("/uploads")
async def upload(file: UploadFile) -> Response:
    return Response(await file.read())


@post("/capture")
@post("/unscoped")
async def capture() -> Response:
    return Response(status_code=204)


@app.post("/unguarded", dependencies=[Depends(authenticate)])
async def capture_unguarded() -> Response:
    return Response(status_code=204)


@app.post("/own-transaction", dependencies=[Depends(authenticate)])
async def insert_unguarded(request: Request) -> Response:
    async with begin_and_reset() if DRIVER == "asyncpg" and not ORM else enter(begin()) as tx:
        await execute(tx, "INSERT INTO orders (order_id) VALUES (%s)", request.headers["idempotency-key"])
    return Response(status_code=204)


@post("/one-transaction", transaction=Depends(get_db) if ORM else True)
async def insert_guarded(claim: Claim) -> Response:
    await execute(claim.tx, "INSERT INTO orders (order_id) VALUES (%s)", claim.key)
    return Response(status_code=204)


@app.exception_handler(Exception)
async def handle_error(request: Request, error: Exception) -> Response:
    return JSONResponse({"error": str(error)}, 500)


app.add_middleware(CORSMiddleware, allow_origins=["*"])
