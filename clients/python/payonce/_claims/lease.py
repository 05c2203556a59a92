"""The timer that keeps a key claimed while its handler runs."""

import asyncio
import contextvars
import os
import threading
from collections.abc import Callable
from contextlib import suppress

from .._core.threads import Work, drive, get_background_loop, is_in_loop, set_alarm, sleep, spawn


class Lease:
    """Calls renew every third of a lease, at most `times` times, so that a hung handler cannot keep its key forever.

    The timer runs in a thread, because a handler may block its event loop. The renewal then runs in another loop, and
    its argument is False, which means that it must not use the application's connections.
    A slow renewal does not delay the next one, which may find a better connection. renew must not raise.
    """

    def __init__(self, seconds: float, times: int, renew: Callable[[bool], Work[None]]) -> None:
        self._interval, self._left = seconds / 3, times
        self._renew: Callable[[bool], Work[None]] | None = renew
        self._loop = asyncio.get_running_loop() if is_in_loop() else None
        self._context = contextvars.copy_context()  # the application's hooks may choose credentials by it
        self._running: list[None] = []
        self._cancel_alarm = set_alarm(self._interval, self._tick)

    def stop(self) -> None:
        if self._renew:
            self._renew, self._context = None, contextvars.Context()  # both lead back to the request
            self._cancel_alarm()

    async def drain(self) -> None:
        """Stops, and waits for the renewals that have started."""
        self.stop()
        while self._running:
            await sleep(0.005)

    def _tick(self) -> None:
        if not self._renew:
            return
        self._left -= 1
        if self._left:
            self._cancel_alarm = set_alarm(self._interval, self._tick)
        if not self._loop:
            self._context.copy().run(drive, self._run(True))
            return
        with suppress(RuntimeError):  # the loop has closed, and has taken the handler with it
            responded = threading.Event()
            self._loop.call_soon_threadsafe(responded.set)
            is_free = responded.wait(self._interval / 2)
            loop = self._loop if is_free else get_background_loop(os.getpid())
            loop.call_soon_threadsafe(lambda: spawn(self._run(is_free)), context=self._context.copy())

    async def _run(self, is_home: bool) -> None:
        self._running.append(None)
        try:
            if renew := self._renew:
                await renew(is_home)
        finally:
            self._running.pop()
