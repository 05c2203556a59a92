"""The guard's connection pools.

The drivers' own pools are not used, for three reasons. They cost a round trip or several task switches for each use. After a restart,
they hand out their stale connections one by one. They also report a full pool and a dead server with the same error.
"""

import asyncio
import inspect
import threading
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager, suppress
from time import monotonic
from typing import Any

from .._core.errors import BusyError
from .._core.private import bind_asyncpg_pool, require_members
from .._core.threads import spawn
from .deadline import Deadline
from .drivers import Asyncpg, Connect, Link, Psycopg
from .opening import Attempt, abandon, open_within, pass_on, start_connecting
from .statements import Call, Row

POOL_TIMEOUT = 10.0
MAX_IDLE = 300.0  # close connections that are idle this long, because firewalls drop them silently
LATE_TIMEOUT = 15.0  # how long an attempt to connect may go on when no call waits for it
PROBE_INTERVAL = 0.5  # the shortest time between two looks for a host that takes writes
_READ_ONLY = "SELECT pg_catalog.current_setting('transaction_read_only')::bool"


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
    _probe: Attempt

    def __init__(self, connect: Connect, size: int) -> None:
        self._connect, self._size = connect, size
        self._idle: deque[Link] = deque()
        self._lent: set[Link] = set()
        self._late: set[Attempt] = set()
        self._probing = threading.Lock()
        self._returned_at = self._probed_at = float("-inf")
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
            link = self._take_idle() or await open_within(self._connect, deadline, self._take_idle, self._keep_trying)
        except BaseException:
            self._slots.release()
            raise
        self._lent.add(link)
        return link

    def _take_idle(self) -> Link | None:
        try:
            while self._idle[0].idle_since < monotonic() - MAX_IDLE:
                self._idle.popleft().close()
            return self._idle.pop()
        except IndexError:  # other threads may empty the deque at any time
            return None

    def _keep_trying(self, attempt: Attempt) -> None:
        """Lets an attempt to connect finish for a later call, which would otherwise begin at the same silent host."""
        if isinstance(attempt, asyncio.Future):
            timer = attempt.get_loop().call_later(LATE_TIMEOUT, attempt.cancel)
            attempt.add_done_callback(lambda _: timer.cancel())
            if self._closed or len(self._late) >= self._size:
                return abandon(attempt)
            self._late.add(attempt)
            attempt.add_done_callback(self._late.discard)
        return pass_on(attempt, self._keep)

    def _keep(self, link: Link) -> None:
        if len(self._idle) + len(self._lent) >= self._size:
            return link.close()
        link.idle_since = monotonic()
        self._idle.append(link)
        if self._closed:  # checked last, because another thread may be closing the pool
            self.close_idle()
        return None

    def put(self, link: Link) -> None:
        is_current = link in self._lent
        self._lent.discard(link)
        if link.is_broken or not link.is_idle():
            link.close()
            self.close_idle()  # the idle connections are probably broken too
        else:
            self._returned_at, was_read_only, link.was_read_only = monotonic(), link.was_read_only, False
            if not is_current:
                link.close()
            else:
                self._keep(link)
                if was_read_only:
                    self._look_for_writes()
        self._slots.release()

    def _look_for_writes(self) -> None:
        """Replaces all connections if a new one reaches a host that takes writes. Until then, they serve replays."""
        if self._closed or monotonic() < self._probed_at + PROBE_INTERVAL or not self._probing.acquire(blocking=False):
            return

        async def probe() -> Link:
            deadline = Deadline(LATE_TIMEOUT)
            link = await open_within(self._connect, deadline)
            try:
                if (await link.limit(link.fetch((_READ_ONLY, ())), deadline))[0]:
                    raise ConnectionError("no host takes writes")
            except BaseException:
                link.close()
                raise
            self._lent.clear()  # put then closes them
            self.close_idle()
            return link

        self._probed_at = monotonic()
        try:
            self._probe = start_connecting(probe)
        except RuntimeError:  # no thread can start now
            return self._probing.release()
        self._probe.add_done_callback(lambda _: self._probing.release())
        return pass_on(self._probe, self._keep)

    async def commit(self, call: Call, deadline: Deadline, role: str | None, is_brief: bool = False) -> Row:
        link = await self.take(deadline)
        try:
            return await link.commit(call, deadline, role)
        finally:
            if is_brief and not (link.idle_since or link.is_broken):
                self._lent.discard(link)
                link.close()
                self._returned_at = monotonic()
                self._slots.release()
            else:
                self.put(link)

    def close(self) -> None:
        self._closed = True
        self.close_idle()
        for attempt in list(self._late):
            attempt.cancel()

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

    async def _close_with_loop(self, on_end: Callable[[], None]) -> AsyncGenerator[None]:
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
