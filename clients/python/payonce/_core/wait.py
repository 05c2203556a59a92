"""Lets a duplicate wait for the attempt that has its key."""

import threading
from collections.abc import Awaitable, Callable
from time import monotonic

from .http import Problem, Response
from .threads import sleep

_MAX_WAITERS = 256
_FIRST_PAUSE, _LONGEST_PAUSE = 0.02, 0.5


def count_share(size: float | None) -> int:
    """Returns how many threads or connections of a pool with this size, if it is known, waiters may hold."""
    return max(1, int(min(size / 4, _MAX_WAITERS))) if size else 2


def count_pool_share(engine: object) -> int:
    """Takes a SQLAlchemy engine, or None."""
    size = getattr(getattr(engine, "pool", None), "size", None)
    return count_share(size() if callable(size) else None)


def _is_conflict(answer: Response | None) -> bool:
    return isinstance(answer, Problem) and answer.name == "conflict"


async def _sleep(seconds: float) -> bool:
    await sleep(seconds)
    return True


class Waiters:
    """The duplicates that wait in one guard."""

    def __init__(self, limit: int | None = None) -> None:
        if not (limit is None or (isinstance(limit, int) and limit >= 0)):
            raise ValueError("max_waiters must be 0 or more")
        self._limit, self._lock = limit, threading.Lock()
        self._all = self._holding = 0

    async def repeat(
        self, begin: Callable[[], Awaitable[Response | None]], seconds: float, count_places: Callable[[], int | None],
        pause: Callable[[float], Awaitable[bool]] = _sleep,
    ) -> Response | None:
        """Calls begin until it gives no conflict or the time is over. If too many wait already, it calls begin once.

        count_places returns None if this waiter holds nothing of the application's, and otherwise how many such waiters there may be.
        pause reports whether the caller is still there.
        """
        answer = await begin()
        if not (seconds and _is_conflict(answer)):
            return answer
        end, length, places = monotonic() + seconds, _FIRST_PAUSE, count_places() if self._limit is None else None
        with self._lock:
            if self._all >= (_MAX_WAITERS if self._limit is None else self._limit) or (places and self._holding >= places):
                return answer
            self._all, self._holding = self._all + 1, self._holding + bool(places)
        try:
            while _is_conflict(answer) and (left := end - monotonic()) > 0 and await pause(min(length, left)):
                answer, length = await begin(), min(length * 1.5, _LONGEST_PAUSE)
            return answer
        finally:
            with self._lock:
                self._all, self._holding = self._all - 1, self._holding - bool(places)
