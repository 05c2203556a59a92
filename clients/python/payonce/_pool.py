"""The guard's connection pool.

The drivers' pools cost a round trip or several task switches for each use, hand out stale connections one by one
after a restart, and report a full pool and a dead server with the same error.
"""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import suppress
from time import monotonic

from ._drivers import Connect, Connection
from ._errors import BusyError

POOL_TIMEOUT = 10.0
MAX_IDLE = 300.0  # firewalls drop idle connections silently


class Pool:
    """A pool for one event loop. It hands out the connection that was used last, whose caches are warm."""

    def __init__(self, connect: Connect, size: int) -> None:
        self._connect, self._size = connect, size
        self._slots = asyncio.Semaphore(size)
        self._idle: list[Connection] = []
        self._returned_at = float("-inf")
        self._closed = False
        self._closer = self._close_with_loop()
        with suppress(StopIteration):
            self._closer.asend(None).send(None)

    async def _close_with_loop(self) -> AsyncGenerator[None, None]:
        """A loop that shuts down closes its generators. Nothing else tells a test client's pool, or a mounted app's, that it has ended."""
        try:
            yield
        finally:
            self.close()

    async def reserve(self, patience: float | None = None) -> None:
        """Waits for the right to a connection. Call take next.

        With patience, it raises TimeoutError if no connection at all came back for that long: the database hangs.
        """
        if not self._slots.locked():
            await self._slots.acquire()
            return
        deadline, waiter = monotonic() + POOL_TIMEOUT, asyncio.create_task(self._slots.acquire())
        try:
            while not (await asyncio.wait([waiter], timeout=min(patience or POOL_TIMEOUT, deadline - monotonic())))[0]:
                if patience and monotonic() - self._returned_at >= patience:
                    raise TimeoutError(f"the database did not respond within {patience:g} s")
                if monotonic() >= deadline:
                    raise BusyError(f"all {self._size} connections stayed in use for {POOL_TIMEOUT:g} s; consider a larger pool_size")
        except BaseException:
            if not waiter.cancel():
                self._slots.release()
            raise

    async def take(self) -> Connection:
        """Turns a reservation into a connection. Call put when done with it."""
        try:
            while self._idle and self._idle[0].idle_since < monotonic() - MAX_IDLE:
                self._idle.pop(0).close()
            connection = self._idle.pop() if self._idle else await self._connect()
        except BaseException:
            self._slots.release()
            raise
        connection.unconfirmed = False
        return connection

    def put(self, connection: Connection, error: BaseException | None = None) -> None:
        """Takes a connection back. After an error that PostgreSQL did not report, its state is unknown."""
        self._slots.release()
        if not self._closed and connection.is_idle() and (not error or getattr(error, "sqlstate", None)):
            self._returned_at = connection.idle_since = monotonic()
            self._idle.append(connection)
        else:
            connection.close()
            self._close_idle()  # they have probably lost their server too

    def close(self) -> None:
        self._closed = True
        self._close_idle()

    def _close_idle(self) -> None:
        while self._idle:
            self._idle.pop().close()
