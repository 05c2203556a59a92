"""The guard's own statements: deadlines, retries and standby confirmation."""

import asyncio
import inspect
import re
from collections.abc import AsyncIterator, Callable, Coroutine, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from time import monotonic
from typing import Any

from ._contract import CONTRACT, get_statements, sql
from ._drivers import Connect, Connection, choose_driver
from ._errors import SetupError, UnconfirmedError, is_key_locked, is_sql_missing, is_transient, log, require_postgresql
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

    def is_open(self) -> bool:
        return bool(getattr(self._pool, "_initialized", True) if self._is_asyncpg else not self._pool.closed)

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

    def __init__(self, source: Any, schema: str, size: int = 10, claim_timeout: float = CLAIM_TIMEOUT) -> None:
        if size < 1:
            raise ValueError("pool_size must be at least 1")
        if not 0 < claim_timeout <= 3600:
            raise ValueError("claim_timeout must be above 0 and at most an hour")
        self.statements, self.claim_timeout = get_statements(schema), claim_timeout
        self.supplied: SuppliedPool | None = None
        self._schema, self._size, self._vendor = schema, size, "postgresql"
        self._pools: dict[asyncio.AbstractEventLoop, Pool] = {}
        self._diagnosis: tuple[float, SetupError | None] = (float("-inf"), None)
        if hasattr(source, "render_as_string"):  # SQLAlchemy's URL
            source = source.render_as_string(hide_password=False)
        if isinstance(source, Connector):
            self._open = source.connect
        elif isinstance(source, str) and source:
            if scheme := re.match(r"(\w+)(?:\+\w+)?://", source):
                self._vendor = scheme[1]
            with suppress(SetupError):  # tests on another database need no driver
                require_postgresql(self._vendor)
                driver, url = choose_driver(source)
                self._open = lambda: driver.connect(url)
        else:
            self.supplied = SuppliedPool(source)

    def check_vendor(self) -> None:
        require_postgresql(self._vendor)

    def require_access(self) -> None:
        """Raises if the calling thread must not use this database."""

    async def _connect(self) -> Connection:
        require_postgresql(self._vendor)
        return await self._open()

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

    def has_pools(self) -> bool:
        return bool(self._pools)

    def close_everywhere(self) -> None:
        """Closes the pools of all event loops. Any thread may call it."""
        pools, self._pools = self._pools, {}
        for loop, pool in pools.items():
            with suppress(RuntimeError):  # the loop has been closed
                if loop.is_running():
                    loop.call_soon_threadsafe(pool.close)
                else:
                    pool.close()

    async def _fetch_alone(self, statement: str) -> Row:
        """Commits a statement on a connection that closes afterwards. Only a SELECT returns a row."""
        if self.supplied:
            async with self.supplied.begin() as tx:
                return await fetch(tx, statement, ())
        connection = await self._connect()
        try:
            if statement.startswith("SELECT"):
                return await connection.fetch(statement, ())
            await connection.run_script(statement)
            return ()
        finally:
            connection.close()

    async def install(self) -> None:
        await self._fetch_alone(sql(self._schema))
        self._diagnosis = (float("-inf"), None)

    async def check(self) -> None:
        """Raises SetupError, or the driver's error if the database cannot be asked."""
        installed, needed = 0, CONTRACT["guard_version"]
        try:
            installed = (await asyncio.wait_for(self._fetch_alone(self.statements["version"]), self.claim_timeout))[0]
        except asyncio.TimeoutError:
            raise TimeoutError(f"the database did not respond within {self.claim_timeout:g} s") from None
        except Exception as error:
            if not is_sql_missing(error):
                raise
        if installed < needed:
            message = CONTRACT["messages"]["old_sql" if installed else "no_sql"]
            raise SetupError(message.format(installed=installed, needed=needed, schema=self._schema))

    async def find_problem(self) -> SetupError | None:
        """Like check, but it never raises, and asks the database at most every few seconds."""
        asked_at, problem = self._diagnosis
        if monotonic() - asked_at > FINISH_TIMEOUT:
            self._diagnosis, problem = (monotonic(), problem), None
            try:
                await self.check()
            except SetupError as error:
                problem = error
            except Exception as error:
                log.info("could not check the version of the guard's SQL: %s", error)
            self._diagnosis = (monotonic() if problem else float("-inf"), problem)
        return problem

    async def reset(self, install: bool) -> None:
        if install and await self.find_problem():
            await self.install()
        # An open transaction of the test may have locked a key, and would never let the DELETE finish.
        try:
            await self._fetch_alone(f"DO $$ BEGIN SET LOCAL lock_timeout = '{FINISH_TIMEOUT:g}s'; {self.statements['reset']}; END $$")
        except Exception:
            await self.check()
            raise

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
