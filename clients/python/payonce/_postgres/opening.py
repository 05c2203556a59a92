"""Waits for a new connection. The attempt can outlast the wait, because passing a silent host takes seconds."""

import asyncio
import contextvars
from collections.abc import Callable
from concurrent import futures
from typing import Any

from .._core.threads import drive, is_in_loop, start_thread
from .deadline import Deadline
from .drivers import Connect, Link

Attempt = asyncio.Future[Link] | futures.Future[Link]
_PAUSE = 0.25


def start_connecting(connect: Connect) -> Attempt:
    """Connects in a task. A blocking connect cannot be interrupted, so it gets a thread."""
    if is_in_loop():
        return asyncio.ensure_future(connect())
    opened: futures.Future[Link] = futures.Future()

    async def run() -> None:
        try:
            opened.set_result(await connect())
        except Exception as error:
            opened.set_exception(error)

    opened.set_running_or_notify_cancel()
    start_thread(contextvars.copy_context().run, drive, run())
    return opened


def pass_on(attempt: Attempt, receive: Callable[[Link], object]) -> None:
    """Calls receive with the attempt's connection, if it gets one."""

    def finish(_: Any) -> None:
        if not (attempt.cancelled() or attempt.exception()):
            receive(attempt.result())

    attempt.add_done_callback(finish)


def abandon(attempt: Attempt) -> None:
    attempt.cancel()
    pass_on(attempt, lambda link: link.close())


async def open_within(
    connect: Connect, deadline: Deadline, find_other: Callable[[], Link | None] = lambda: None,
    leave: Callable[[Attempt], None] = abandon,
) -> Link:
    """Connects, and gives up at the deadline, or when find_other has a connection. leave then gets the attempt."""
    remaining, has_own_time, link = deadline.get_remaining(), deadline.for_opening > deadline.seconds, None
    limit, attempt = Deadline(deadline.for_opening if has_own_time else remaining), start_connecting(connect)
    try:
        while not await _wait(attempt, min(_PAUSE, limit.get_remaining())):
            if limit.get_remaining() <= 0:
                deadline.set_remaining(0)
                raise deadline.build_error()
            # With little time left, the call on that connection would be cancelled, and break it.
            if limit.get_remaining() > _PAUSE and (link := find_other()):
                leave(attempt)
                break
    except BaseException:
        leave(attempt)
        raise
    link = link or attempt.result()
    if has_own_time:
        deadline.set_remaining(remaining)
    return link


async def _wait(attempt: Attempt, seconds: float) -> bool:
    if isinstance(attempt, futures.Future):
        futures.wait([attempt], seconds)
    else:
        await asyncio.wait([attempt], timeout=seconds)
    return attempt.done()
