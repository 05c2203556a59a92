"""The time that one call to PostgreSQL may take, with all its tries."""

import asyncio
import math
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from time import monotonic

from .._core.errors import is_key_locked, is_transient
from .._core.threads import sleep

CLAIM_TIMEOUT = 2.0
FINISH_TIMEOUT = 10.0
GRACE = 1.0
"""How long PostgreSQL may take to react to a cancellation before its connection is cut."""


class Deadline:
    def __init__(self, seconds: float, for_opening: float = 0) -> None:
        self.seconds, self._end = seconds, monotonic() + seconds
        self.for_opening = for_opening
        """If this is longer than `seconds`, opening a connection may take that long, and does not count."""
        self.sent = 0
        """Counts the tries that may have reached PostgreSQL, without those that it refused as read-only."""

    def get_remaining(self) -> float:
        return self._end - monotonic()

    def set_remaining(self, seconds: float) -> None:
        """Moves the deadline to `seconds` from now.

        After waiting for a free connection, callers use this to restore the time that they had before. That wait must not count,
        because the pool has its own timeout.
        """
        self._end = monotonic() + seconds

    @contextmanager
    def forbid_repeat(self) -> Iterator[None]:
        """Prevents a retry if the enclosed work fails. Use it when a retry would have to run on the same, failed connection."""
        try:
            yield
        except BaseException:
            self.set_remaining(0)
            raise

    def build_error(self) -> TimeoutError:
        return TimeoutError(f"the database did not respond within {self.seconds:g} s")

    async def repeat[T](self, work: Callable[[], Awaitable[T]], tries: float = math.inf) -> T:
        """Retries work after transient errors, such as a pooled connection that a database restart has broken."""
        pause = 0.001
        while True:
            try:
                return await work()
            except Exception as error:
                tries -= 1
                if not tries or not is_transient(error) or is_key_locked(error) or pause >= self.get_remaining():
                    raise
            await sleep(pause)
            pause = min(pause * 1.5, 0.25)

    async def limit[T](self, work: Awaitable[T]) -> T:
        """Cancels work in the event loop when the time is over. The drivers then ask PostgreSQL to cancel too."""
        loop, task, cancellations = asyncio.get_running_loop(), asyncio.current_task(), 0
        assert task
        timer: asyncio.TimerHandle

        def expire(is_first: bool) -> None:
            nonlocal timer, cancellations
            # The result may already have arrived while the event loop was too busy to read it. So at the deadline, allow 10 ms more. Then
            # cancel the task, and repeat that every GRACE seconds until it stops.
            timer = loop.call_later(0.01 if is_first else GRACE, expire, False)  # noqa: F821 (del comes after cancel)
            cancellations += not is_first and task.cancel()

        timer = loop.call_later(self.get_remaining(), expire, True)
        try:
            return await work
        except asyncio.CancelledError:
            if not cancellations:
                raise
            raise self.build_error() from None
        finally:
            timer.cancel()
            del expire  # it refers to itself, and would keep the task and its context until a garbage collection
            for _ in range(cancellations):
                task.uncancel()
