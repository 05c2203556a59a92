"""Runs the asynchronous core from synchronous code. The guard's own connections live in one background thread."""

import asyncio
import os
import threading
from collections.abc import Coroutine
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ._database import Database
from ._transaction import T

_lock = threading.Lock()
_loops: dict[int, asyncio.AbstractEventLoop] = {}  # by process ID, because threads do not survive a fork


def _get_loop() -> asyncio.AbstractEventLoop:
    with _lock:
        if os.getpid() not in _loops:
            loop = _loops[os.getpid()] = asyncio.new_event_loop()
            threading.Thread(target=loop.run_forever, name="payonce", daemon=True).start()
        return _loops[os.getpid()]


class BlockingDatabase(Database):
    async def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Blocks the calling thread instead of suspending, so that drive can run its callers."""
        return asyncio.run_coroutine_threadsafe(work, _get_loop()).result()


def run_apart(work: Coroutine[Any, Any, T]) -> T:
    """Runs work in a thread and an event loop that end with it, so a server may fork afterwards."""
    with ThreadPoolExecutor(1) as executor:
        return executor.submit(asyncio.run, work).result()


def drive(work: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never suspends. It stays in this thread, which has the application's transaction."""
    try:
        work.send(None)
    except StopIteration as stop:
        result: T = stop.value
        return result
    work.close()
    raise RuntimeError("payonce suspended in synchronous code")
