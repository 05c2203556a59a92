"""The guard's own statements: deadlines, retries and standby confirmation."""

import asyncio
import inspect
from collections.abc import AsyncIterator, Callable, Coroutine, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from functools import partial
from time import monotonic
from typing import Any

from ._contract import CONTRACT, get_statements
from ._drivers import Connect, choose_driver
from ._errors import UnconfirmedError, is_key_locked, is_transient, log
from ._pool import POOL_TIMEOUT, Pool
from ._transaction import Row, T, fetch, run_in_loop

CLAIM_TIMEOUT = 2.0
FINISH_TIMEOUT = 10.0
CANCEL_TIMEOUT = 60.0
_tasks: set[asyncio.Task[Any]] = set()


def spawn(work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    """Starts a task that may outlive its caller."""
    task = asyncio.create_task(work)
    _tasks.add(task)
    task.add_done_callback(_forget)
    return task


def _forget(task: asyncio.Task[Any]) -> None:
    _tasks.discard(task)
    if not task.cancelled():
        task.exception()


async def _run_until(deadline: float, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    """Starts a task and waits until it is done or the deadline passes. asyncio.wait would take one more turn of the loop."""
    loop = asyncio.get_running_loop()
    woken = loop.create_future()

    def wake() -> None:
        if not woken.done():
            woken.set_result(None)

    async def run() -> T:
        try:
            return await work
        finally:
            wake()

    task, timer = spawn(run()), loop.call_later(deadline - monotonic(), wake)
    try:
        await woken
    finally:
        timer.cancel()
        if not task.done():  # not at once: cancelling costs a connection, which makes an overload worse
            loop.call_later(FINISH_TIMEOUT, task.cancel)
    return task


class SuppliedPool:
    """A psycopg or asyncpg pool that the application made. The guard prepares nothing on it."""

    def __init__(self, pool: Any) -> None:
        self._is_asyncpg = hasattr(pool, "acquire")
        if not self._is_asyncpg and not inspect.iscoroutinefunction(getattr(pool, "getconn", None)):
            raise TypeError(
                f"the guard needs a pool (psycopg_pool.AsyncConnectionPool or asyncpg) or a database URL, not {type(pool).__name__}"
            )
        self._pool = pool
        self._loop: asyncio.AbstractEventLoop | None = None
        self._opening = asyncio.Lock()

    @asynccontextmanager
    async def _connect(self) -> AsyncIterator[Any]:
        pool, loop = self._pool, asyncio.get_running_loop()
        if self._loop is not loop:
            self._loop, self._opening = loop, asyncio.Lock()
            if getattr(pool, "_initialized", None) is False:
                pool._loop = loop  # asyncpg binds a pool made at import time to a loop that never runs
        async with self._opening:
            await (pool if self._is_asyncpg else pool.open())
        async with (pool.acquire if self._is_asyncpg else pool.connection)(timeout=POOL_TIMEOUT) as conn:
            yield conn

    @asynccontextmanager
    async def begin(self) -> AsyncIterator[Any]:
        async with self._connect() as conn, conn.transaction():
            yield conn

    async def commit(self, statement: str, args: Sequence[object], may_send: Callable[[], bool]) -> tuple[Row | None, bool]:
        routines: list[str] = []

        def listen(*event: Any) -> None:
            routines.append(event[1].server_source_function if self._is_asyncpg else event[0].source_function)

        async with self._connect() as conn:
            if not may_send():
                return None, False
            if self._is_asyncpg:
                conn.add_log_listener(listen)
                try:
                    async with conn.transaction():  # keeps prepare and execute on one PgBouncer connection
                        row = await fetch(conn, statement, args)
                finally:
                    conn.remove_log_listener(listen)
            else:
                conn.add_notice_handler(listen)
                try:
                    row = await fetch(conn, statement, args)
                    await conn.commit()
                finally:
                    conn.remove_notice_handler(listen)
        return row, any(routine in CONTRACT["standby_warnings"] for routine in routines)


async def _commit(pool: Pool, statement: str, args: Sequence[object], may_send: Callable[[], bool]) -> tuple[Row | None, bool]:
    """Returns the row, and whether the wait for a synchronous standby was cancelled."""
    connection = await pool.take()
    try:
        row = await connection.fetch(statement, args) if may_send() else None
    except BaseException as error:
        pool.put(connection, error)
        raise
    pool.put(connection)
    return row, connection.unconfirmed


@dataclass(frozen=True)
class Connector:
    """A source of connections that reads the application's settings each time."""

    connect: Connect


class Database:
    """Connections that open on first use, in the event loop that serves requests."""

    def __init__(self, source: Any, schema: str, size: int = 10) -> None:
        if size < 1:
            raise ValueError("pool_size must be at least 1")
        self.statements = get_statements(schema)
        self.supplied: SuppliedPool | None = None
        self._size = size
        self._pools: dict[asyncio.AbstractEventLoop, Pool] = {}
        if hasattr(source, "render_as_string"):  # SQLAlchemy's URL
            source = source.render_as_string(hide_password=False)
        if isinstance(source, Connector):
            self._connect = source.connect
        elif isinstance(source, str) and source:
            driver, url = choose_driver(source)
            self._connect = partial(driver.connect, url)
        else:
            self.supplied = SuppliedPool(source)

    async def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Runs work in the event loop that has the connections. For ASGI that is the server's."""
        return await run_in_loop(work)

    def get_pool(self) -> Pool:
        loop = asyncio.get_running_loop()
        if loop not in self._pools:  # test clients start a loop for each request
            self._pools = {other: pool for other, pool in self._pools.items() if not other.is_closed()}
            self._pools[loop] = Pool(self._connect, self._size)
        return self._pools[loop]

    async def close(self) -> None:
        if pool := self._pools.pop(asyncio.get_running_loop(), None):
            pool.close()

    async def call(self, name: str, args: Sequence[object], timeout: float, on_send: Callable[[], None] = lambda: None) -> Row:
        """Runs and commits one statement, retrying transient errors until the timeout. A wait for a busy pool is extra."""
        deadline, pause = monotonic() + timeout, 0.002

        def may_send() -> bool:
            if in_time := monotonic() < deadline:
                on_send()
            return in_time

        while True:
            if self.supplied:
                task = await _run_until(deadline, self.supplied.commit(self.statements[name], args, may_send))
            else:
                pool, remaining = self.get_pool(), deadline - monotonic()
                await pool.reserve(timeout)
                deadline = monotonic() + remaining
                task = await _run_until(deadline, _commit(pool, self.statements[name], args, may_send))
            if error := task.done() and task.exception():
                if not is_transient(error) or is_key_locked(error) or monotonic() + pause >= deadline:
                    raise error
                await asyncio.sleep(pause)
                pause = min(pause * 2, 0.25)
                continue
            row, unconfirmed = task.result() if task.done() else (None, False)
            if row is None:
                raise TimeoutError(f"the database did not respond within {timeout:g} s")
            if unconfirmed:
                raise UnconfirmedError("the wait for a synchronous standby was cancelled")
            return row

    async def try_call(self, name: str, args: Sequence[object], timeout: float) -> None:
        try:
            await self.call(name, args, timeout)
        except Exception as error:
            log.warning("the statement %r failed for an idempotency key: %s", name, error)
