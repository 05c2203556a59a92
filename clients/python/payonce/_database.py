"""The guard's own connections: deadlines, retries and standby confirmation."""

import asyncio
import inspect
import logging
import re
import time
from collections.abc import AsyncIterator, Callable, Coroutine, Sequence
from contextlib import asynccontextmanager
from importlib import import_module
from importlib.util import find_spec
from typing import Any

from ._contract import CONTRACT, get_statements, sql
from ._transaction import Row, fetch

CLAIM_TIMEOUT = 2.0
FINISH_TIMEOUT = 10.0
UNCLAIM_TIMEOUT = 60.0
log = logging.getLogger("payonce")
_tasks: set[asyncio.Task[Any]] = set()


class UnconfirmedError(Exception):
    """The wait for a synchronous standby was cancelled, so a failover may lose the commit."""


def is_transient(error: BaseException) -> bool:
    if state := getattr(error, "sqlstate", None):
        return bool(re.match(CONTRACT["transient_sqlstates"], state))
    # By name, because each driver is optional.
    names = {kind.__name__ for kind in type(error).__mro__}
    return bool(names & {"OSError", "TimeoutError", "OperationalError", "InterfaceError", "InternalClientError", "UnconfirmedError"})


def is_key_locked(error: Any) -> bool:
    """Tells a lock timeout on a row, whose context has a tuple ID, from one on the table."""
    if getattr(error, "sqlstate", None) != "55P03":
        return False
    return bool(re.search(r"\(\d+, ?\d+\)", getattr(error, "diag", error).context or ""))


def spawn(work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
    """Starts a task that may outlive its caller."""

    def forget(task: asyncio.Task[Any]) -> None:
        _tasks.discard(task)
        if not task.cancelled():
            task.exception()

    task = asyncio.create_task(work)
    _tasks.add(task)
    task.add_done_callback(forget)
    return task


def _choose_driver(url: str) -> tuple[str, str]:
    """Returns the driver, and the URL without SQLAlchemy's +driver suffix."""
    plain = re.sub(r"^(\w+)\+\w+://", r"\1://", url)
    if find_spec("psycopg_pool") and not re.match(r"\w+\+asyncpg:", url):
        return "psycopg", plain
    if find_spec("asyncpg"):
        return "asyncpg", plain
    raise ImportError("no database driver: install psycopg and psycopg-pool, or asyncpg")


async def install(url: str, schema: str) -> None:
    driver, url = _choose_driver(url)
    module = import_module(driver)
    conn = await (module.connect(url) if driver == "asyncpg" else module.AsyncConnection.connect(url, autocommit=True))
    try:
        await conn.execute(sql(schema))
    finally:
        await conn.close()


class Database:
    """A pool that opens on first use, in the event loop that serves requests."""

    def __init__(self, source: Any, schema: str, size: int = 10) -> None:
        self.statements = get_statements(schema)
        self._size = size
        self._loop: asyncio.AbstractEventLoop | None = None
        self._opening = asyncio.Lock()
        self._pool: Any = None
        self._url = ""
        if isinstance(source, str) and source:
            self._driver, self._url = _choose_driver(source)
        elif hasattr(source, "acquire"):
            self._driver, self._pool = "asyncpg", source
        elif inspect.iscoroutinefunction(getattr(source, "getconn", None)):
            self._driver, self._pool = "psycopg", source
        else:
            raise TypeError(
                f"the guard needs a pool (psycopg_pool.AsyncConnectionPool or asyncpg) or a database URL, not {type(source).__name__}"
            )

    async def close(self) -> None:
        if self._url and self._loop is asyncio.get_running_loop():
            self._loop = None
            await self._pool.close()

    async def _open(self) -> Any:
        loop = asyncio.get_running_loop()
        if self._loop is not loop:
            self._loop, self._opening = loop, asyncio.Lock()
            if self._url:
                self._pool = self._create_pool()
            elif getattr(self._pool, "_initialized", None) is False:
                self._pool._loop = loop  # asyncpg binds a pool made at import time to a loop that never runs
        async with self._opening:
            await (self._pool if self._driver == "asyncpg" else self._pool.open())
        return self._pool

    def _create_pool(self) -> Any:
        if self._driver == "asyncpg":
            return import_module("asyncpg").create_pool(self._url, min_size=0, max_size=self._size, statement_cache_size=0)
        from psycopg_pool import AsyncConnectionPool

        # A short reconnect_timeout, or the pool's backoff would outlast an outage by minutes.
        settings = {"autocommit": True, "prepare_threshold": None}
        return AsyncConnectionPool(self._url, open=False, min_size=0, max_size=self._size, reconnect_timeout=2, kwargs=settings)

    @asynccontextmanager
    async def _connect(self) -> AsyncIterator[Any]:
        pool = await self._open()
        async with (pool.acquire if self._driver == "asyncpg" else pool.connection)(timeout=FINISH_TIMEOUT) as conn:
            yield conn

    @asynccontextmanager
    async def begin(self) -> AsyncIterator[Any]:
        async with self._connect() as conn, conn.transaction():
            yield conn

    async def call(self, name: str, args: Sequence[object], timeout: float, on_send: Callable[[], None] = lambda: None) -> Row:
        """Runs and commits one statement, retrying transient errors until the timeout."""
        deadline, pause = time.monotonic() + timeout, 0.002

        async def run() -> Row:
            async with self._connect() as conn:
                if time.monotonic() >= deadline:
                    raise TimeoutError("no connection was free in time")
                on_send()
                return await self._commit(conn, self.statements[name], args)

        while True:
            task = spawn(run())
            await asyncio.wait([task], timeout=deadline - time.monotonic())
            if not task.done():
                # Not at once: cancelling costs a connection, which makes an overload worse.
                asyncio.get_running_loop().call_later(FINISH_TIMEOUT, task.cancel)
                raise TimeoutError(f"the database did not respond within {timeout:g} s")
            error = task.exception()
            if not error or not is_transient(error) or is_key_locked(error) or isinstance(error, UnconfirmedError):
                return tuple(task.result())
            if time.monotonic() + pause >= deadline:
                raise error
            await asyncio.sleep(pause)
            pause = min(pause * 2, 0.25)

    async def try_call(self, name: str, args: Sequence[object], timeout: float) -> None:
        try:
            await self.call(name, args, timeout)
        except Exception as error:
            log.warning("could not %s an idempotency key: %s", name, error)

    async def _commit(self, conn: Any, statement: str, args: Sequence[object]) -> Row:
        routines: list[str] = []

        def listen(*event: Any) -> None:
            routines.append(event[1].server_source_function if self._driver == "asyncpg" else event[0].source_function)

        if self._driver == "asyncpg":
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
        if set(routines) & set(CONTRACT["standby_warnings"]):
            raise UnconfirmedError("the wait for a synchronous standby was cancelled")
        return row
