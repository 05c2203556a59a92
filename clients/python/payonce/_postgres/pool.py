"""The guard's connection pools.

The drivers' own pools are not used, for three reasons. They cost a round trip or several task switches for each use. After a restart,
they hand out their stale connections one by one. They also report a full pool and a dead server with the same error.
"""

import asyncio
import contextvars
import inspect
import threading
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Callable
from concurrent import futures
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager, suppress
from time import monotonic
from typing import Any

from .._core.errors import BusyError
from .._core.private import bind_asyncpg_pool, require_members
from .._core.threads import drive, is_in_loop, spawn, start_thread
from .deadline import Deadline
from .drivers import Asyncpg, Connect, Link, Psycopg
from .statements import Call, Row

POOL_TIMEOUT = 10.0
MAX_IDLE = 300.0  # close connections that are idle this long, because firewalls drop them silently


async def open_within(connect: Connect, deadline: Deadline) -> Link:
    """Connects, and gives up at the deadline. A blocking connect cannot be interrupted, so it gets another thread."""
    if is_in_loop():
        return await deadline.limit(connect())
    opened: futures.Future[Link] = futures.Future()

    async def run() -> None:
        try:
            opened.set_result(await connect())
        except Exception as error:
            opened.set_exception(error)

    start_thread(contextvars.copy_context().run, drive, run())
    if futures.wait([opened], deadline.get_remaining()).done:
        return opened.result()
    opened.add_done_callback(lambda _: opened.exception() or opened.result().close())
    raise deadline.build_error()


@asynccontextmanager
async def _borrow_uncancelled(loan: AbstractAsyncContextManager[Any]) -> AsyncIterator[Any]:
    """Waits for a psycopg pool's connection. If the caller is cancelled, the wait goes on and then returns its connection.

    psycopg-pool before 3.1.7 loses a connection to each cancelled wait.
    """
    borrowed: asyncio.Future[Any] = asyncio.get_running_loop().create_future()

    async def borrow() -> None:
        try:
            async with AsyncExitStack() as own:
                # The pool's own timeout comes first, unless its check of a connection hangs.
                conn = await Deadline(2 * POOL_TIMEOUT).limit(own.enter_async_context(loan))
                if not borrowed.cancelled():
                    stack.push_async_exit(own.pop_all())
                    borrowed.set_result(conn)
        except Exception as error:
            if not borrowed.cancelled():
                borrowed.set_exception(error)
        finally:
            borrowed.cancel()

    async with AsyncExitStack() as stack:
        spawn(borrow())
        yield await borrowed


class Pool(ABC):
    """A connection pool. It hands out the most recently used connection first, because that one's caches are warm."""

    _slots: asyncio.Semaphore | threading.Semaphore

    def __init__(self, connect: Connect, size: int) -> None:
        self._connect, self._size = connect, size
        self._idle: deque[Link] = deque()
        self._returned_at = float("-inf")
        self._closed = False

    @abstractmethod
    async def _reserve(self, patience: float) -> None:
        """Waits for a free slot, and calls _check_wait every patience seconds."""

    def _check_wait(self, began: float, patience: float) -> None:
        if patience < POOL_TIMEOUT and monotonic() - self._returned_at >= patience:
            raise Deadline(patience).build_error()
        if monotonic() - began >= POOL_TIMEOUT:
            raise BusyError(f"all {self._size} connections stayed in use for {POOL_TIMEOUT:g} s; consider a larger pool_size")

    async def take(self, deadline: Deadline, serves_handlers: bool = False) -> Link:
        """Takes a connection, which the caller returns with put.

        If all connections are in use, this waits for up to POOL_TIMEOUT. It raises TimeoutError sooner if nobody has returned a connection
        for deadline.seconds, because the database is then probably hanging.
        Pass serves_handlers=True if handlers hold this pool's connections. They may do so for long, so the early timeout does not apply.
        """
        remaining = deadline.get_remaining()
        await self._reserve(POOL_TIMEOUT if serves_handlers else min(deadline.seconds, POOL_TIMEOUT))
        deadline.set_remaining(remaining)
        try:
            with suppress(IndexError):  # other threads may empty the deque at any time
                while self._idle[0].idle_since < monotonic() - MAX_IDLE:
                    self._idle.popleft().close()
                return self._idle.pop()
            return await open_within(self._connect, deadline)
        except BaseException:
            self._slots.release()
            raise

    def put(self, link: Link) -> None:
        if not (self._closed or link.is_broken) and link.is_idle():
            self._returned_at = link.idle_since = monotonic()
            self._idle.append(link)
        else:
            link.close()
            self.close_idle()  # the idle connections are probably broken too
        self._slots.release()

    async def commit(self, call: Call, deadline: Deadline, role: str | None, is_brief: bool = False) -> Row:
        link = await self.take(deadline)
        try:
            return await link.commit(call, deadline, role)
        finally:
            if is_brief and not (link.idle_since or link.is_broken):
                link.close()
                self._returned_at = monotonic()
                self._slots.release()
            else:
                self.put(link)

    def close(self) -> None:
        self._closed = True
        self.close_idle()

    def close_idle(self) -> None:
        with suppress(IndexError):
            while True:
                self._idle.pop().close()


class LoopPool(Pool):
    """A pool for one event loop."""

    _slots: asyncio.Semaphore

    def __init__(self, connect: Connect, size: int, on_end: Callable[[], None]) -> None:
        super().__init__(connect, size)
        self._slots = asyncio.Semaphore(size)
        self._closer = self._close_with_loop(on_end)
        with suppress(StopIteration):
            self._closer.asend(None).send(None)

    async def _close_with_loop(self, on_end: Callable[[], None]) -> AsyncGenerator[None, None]:
        """Closes the pool when its event loop shuts down.

        This is an async generator because a loop closes its async generators at shutdown. Under a test client or in a mounted app, the
        guard gets no other shutdown signal.
        """
        try:
            yield
        finally:
            self.close()
            on_end()

    async def _reserve(self, patience: float) -> None:
        if not self._slots.locked():
            await self._slots.acquire()
            return
        began, waiter = monotonic(), asyncio.create_task(self._slots.acquire())
        try:
            while not (await asyncio.wait([waiter], timeout=patience))[0]:
                self._check_wait(began, patience)
        except BaseException:
            if not waiter.cancel():
                self._slots.release()
            raise


class ThreadPool(Pool):
    """A pool of blocking connections, for all threads of one process."""

    _slots: threading.Semaphore

    def __init__(self, connect: Connect, size: int) -> None:
        super().__init__(connect, size)
        self._slots = threading.Semaphore(size)

    async def _reserve(self, patience: float) -> None:
        began = monotonic()
        while not self._slots.acquire(timeout=patience):
            self._check_wait(began, patience)


class SuppliedPool:
    """A psycopg or asyncpg pool that the application made. The guard does not prepare its statements on it."""

    def __init__(self, pool: Any) -> None:
        self._is_asyncpg = hasattr(pool, "acquire")
        if not self._is_asyncpg and not inspect.iscoroutinefunction(getattr(pool, "getconn", None)):
            raise TypeError(
                f"the guard needs a pool (psycopg_pool.AsyncConnectionPool or asyncpg) or a database URL, not {type(pool).__name__}"
            )
        if self._is_asyncpg:
            require_members("asyncpg pool")
        self._pool = pool
        self.loop: asyncio.AbstractEventLoop | None = None
        self._opening = asyncio.Lock()

    @asynccontextmanager
    async def _connect(self) -> AsyncIterator[Any]:
        pool, loop = self._pool, asyncio.get_running_loop()
        if self.loop is not loop:
            self.loop, self._opening = loop, asyncio.Lock()
            if self._is_asyncpg:
                bind_asyncpg_pool(pool, loop)
        async with self._opening:
            await (pool if self._is_asyncpg else pool.open())
        loan = (pool.acquire if self._is_asyncpg else pool.connection)(timeout=POOL_TIMEOUT)
        # A free connection is taken without a task switch, during which a cancellation would lose a result.
        must_wait = not (self._is_asyncpg or pool.get_stats()["pool_available"])
        async with _borrow_uncancelled(loan) if must_wait else loan as conn:
            yield conn

    def is_open(self) -> bool:
        return bool(self._pool.get_size() if self._is_asyncpg else not self._pool.closed)

    @asynccontextmanager
    async def begin(self) -> AsyncIterator[Any]:
        async with self._connect() as conn, conn.transaction():
            yield conn

    async def commit(self, call: Call, deadline: Deadline, role: str | None) -> Row:
        async with AsyncExitStack() as stack:
            conn = await deadline.limit(stack.enter_async_context(self._connect()))
            link = Asyncpg(conn, prepares=False, is_borrowed=True) if self._is_asyncpg else Psycopg(conn, prepares=False)
            stack.callback(link.close_if_broken)
            return await link.commit(call, deadline, role)
