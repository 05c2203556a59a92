"""Lets the same coroutines run in an event loop or in a plain thread.

A plain thread runs a coroutine with drive(). Helpers such as sleep() then block the thread instead of suspending the coroutine.
"""

import asyncio
import math
import os
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, asynccontextmanager, nullcontext
from functools import cache, lru_cache
from typing import Any
from weakref import ref

import anyio
import anyio.from_thread
import anyio.to_thread

type Work[T] = Coroutine[Any, Any, T]
_tasks: set[asyncio.Task[Any]] = set()


class _Driving(threading.local):
    blocked_loop: asyncio.AbstractEventLoop | None = None
    """The event loop of the thread that called drive(), if it has one, as when an async test calls synchronous code.

    That loop cannot run until drive() returns, so the coroutine must not wait for it.
    """


_driving = _Driving()


def find_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def is_in_loop() -> bool:
    """Reports whether the caller runs in an event loop. It is false for a coroutine that drive() is running."""
    try:
        return asyncio.get_running_loop() is not _driving.blocked_loop
    except RuntimeError:
        return False


def is_thread_cancelled() -> bool:
    """Reports whether an anyio cancel scope around this worker thread has been cancelled."""
    try:
        anyio.from_thread.check_cancelled()
    except asyncio.CancelledError:
        return True
    except RuntimeError:  # this is not one of its threads
        pass
    return False


def watch_task() -> Callable[[], bool]:
    """Returns a function that tells, in any thread, whether the current task has been cancelled since this call.

    From anyio 4.17 on, a cancelled task goes on waiting for its worker thread, so the thread has to ask.
    """
    if not (task := find_loop() and asyncio.current_task()):
        return lambda: False
    earlier, get_task = task.cancelling(), ref(task)  # the task's context leads back to the caller
    return lambda: (running := get_task()) is not None and running.cancelling() > earlier


def drive[T](work: Work[T]) -> T:
    """Runs a coroutine that never suspends, without an event loop.

    The coroutine runs in the calling thread, because the application's transaction belongs to that thread.
    """
    earlier, _driving.blocked_loop = _driving.blocked_loop, find_loop()
    try:
        work.send(None)
    except StopIteration as stop:
        result: T = stop.value
        return result
    finally:
        _driving.blocked_loop = earlier
    work.close()
    raise RuntimeError("payonce suspended in synchronous code")


def shield() -> AbstractContextManager[object]:
    return anyio.CancelScope(shield=True) if is_in_loop() else nullcontext()


async def sleep(seconds: float) -> None:
    if is_in_loop():
        await asyncio.sleep(seconds)
    else:
        time.sleep(seconds)  # noqa: ASYNC251


async def run_in_loop[T](work: Awaitable[T]) -> T:
    """Awaits work. If called from a worker thread, it runs work in the event loop and blocks until that is done."""
    if is_in_loop():
        return await work

    async def run() -> T:
        with shield():
            result = await work
        return result

    return anyio.from_thread.run(run)


async def run_in_thread[T](function: Callable[..., T], *args: object) -> T:
    if not is_in_loop():
        return function(*args)
    return await anyio.to_thread.run_sync(function, *args, limiter=_get_limiter(asyncio.get_running_loop()))


@lru_cache(maxsize=8)
def _get_limiter(loop: object) -> anyio.CapacityLimiter:
    """Returns an unlimited thread limiter for the guard's own calls.

    With anyio's default limiter, all threads could be waiting for a connection, leaving no thread for the call that would free one.
    """
    return anyio.CapacityLimiter(math.inf)


def run_apart[T](work: Work[T]) -> T:
    """Runs work in a temporary thread and event loop. Both end with the call, so a server may safely fork afterwards."""
    with ThreadPoolExecutor(1) as executor:
        return executor.submit(asyncio.run, work).result()


def start_thread(function: Callable[..., object], *args: object) -> None:
    threading.Thread(target=function, args=args, name="payonce", daemon=True).start()


def spawn(work: Work[None]) -> None:
    """Starts work that may outlive its caller, in a task or a thread. The work must not raise."""
    if is_in_loop():
        _tasks.add(task := asyncio.create_task(work))
        task.add_done_callback(_tasks.discard)
    else:
        start_thread(drive, work)


@cache
def get_background_loop(process_id: int) -> asyncio.AbstractEventLoop:
    """Returns an event loop in a background thread, for synchronous code that has only an async driver.

    Threads do not survive a fork, so each process has its own loop.
    """
    loop = asyncio.new_event_loop()
    start_thread(loop.run_forever)
    return loop


class _Alarms:
    """Timers for blocking code, served by one background thread.

    Setting a timer wakes that thread only if the new timer is the earliest. Cancelling a timer never wakes it.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._changed, self._wake_at = threading.Condition(self._lock), math.inf
        self._pending: dict[object, tuple[float, Callable[[], object]]] = {}
        start_thread(self._ring)

    def set(self, at: float, function: Callable[[], object]) -> Callable[[], bool]:
        def cancel() -> bool:
            with self._lock:
                return self._pending.pop(name, None) is not None

        with self._lock:
            self._pending[name := object()] = (at, function)
            if at < self._wake_at:
                self._wake_at = at
                self._changed.notify()
        return cancel

    def _ring(self) -> None:
        with self._changed:
            while True:
                if (pause := self._wake_at - time.monotonic()) > 0:
                    self._changed.wait(min(pause, 3600))
                    continue
                try:
                    for name in [name for name, (at, _) in self._pending.items() if at <= time.monotonic()]:
                        start_thread(self._pending[name][1])
                        del self._pending[name]
                except RuntimeError:  # no thread can start now, and every later renewal depends on this loop
                    self._changed.wait(0.1)
                self._wake_at = min((at for at, _ in self._pending.values()), default=math.inf)


@cache
def _get_alarms(process_id: int) -> _Alarms:
    return _Alarms()


def set_alarm(seconds: float, function: Callable[[], object]) -> Callable[[], bool]:
    """Calls function after a delay, in its own thread.

    It returns a function that cancels the call. That function returns False if the call has already started.
    """
    return _get_alarms(os.getpid()).set(time.monotonic() + seconds, function)


@asynccontextmanager
async def enter(manager: Any) -> AsyncIterator[Any]:
    """Enters a synchronous or asynchronous context manager."""
    if hasattr(manager, "__aenter__"):
        async with manager as tx:
            yield tx
        return
    tx = await run_in_thread(manager.__enter__)
    try:
        yield tx
    except BaseException as error:
        await run_in_thread(manager.__exit__, type(error), error, error.__traceback__)
        raise
    await run_in_thread(manager.__exit__, None, None, None)
