"""Decides whether to postpone storing a response until middleware commits the handler's writes, and does so."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from starlette.responses import Response
from starlette.types import Message, Send

from .._claims.attempt import Attempt
from .._core import http
from .._core.threads import find_loop, shield, spawn
from .._postgres.deadline import FINISH_TIMEOUT
from .._transactions.writes import Writes

if TYPE_CHECKING:
    from .error_watch import ErrorWatch

_POLL_INTERVAL = 0.02


def postpone(
    attempt: Attempt, writes: Writes, response: http.Response, watch: "ErrorWatch | None",
    warn: Callable[[], None], build_replacer: Callable[[], Callable[[http.Response], Response]],
) -> "PostponedResponse | None":
    """Takes over the attempt if middleware has yet to commit all of the handler's writes. Otherwise it returns None.

    watch sees what the client gets after all middleware. warn logs that the response is stored before a commit.
    build_replacer's result prepares a response that must be sent instead of the handler's.
    """
    is_open = writes.leave_handler()
    is_settled = not writes.has_written or (writes.has_committed and not (is_open or writes.was_undone))
    if is_settled or attempt.raised or response.status >= 400:
        return None
    # A crash between the commit and the storing leaves the key in doubt. Recovering it would write the rows twice.
    is_recoverable = attempt.key and attempt.key.is_recoverable
    can_wait = watch and not (watch.is_over or watch.postponed or writes.has_committed or is_recoverable)
    # A timeout may have rolled the writes back under the handler. The client then gets an error, or has had one.
    if not (watch and can_wait and (watch.status >= 400 if watch.status else is_open or writes.was_undone)):
        writes.on_late_commit = warn
        if writes.was_undone:
            warn()
        return None
    replace = build_replacer()

    async def finish(is_lost: bool) -> Response | None:
        writes.on_late_commit = bool if is_lost else warn
        if writes.has_tried_commit and not (is_lost or writes.has_committed):
            warn()  # the commit has failed, but the client gets a success
        other = await attempt.finish(response, is_lost)
        return replace(other) if other else None

    writes.on_late_commit = lambda: warn() if writes.has_committed else None  # for a second session
    watch.postponed = PostponedResponse(writes, response.status, finish)
    return watch.postponed


class PostponedResponse:
    """Stores a response as soon as the writes commit, or before the client gets a success without that commit.

    If the request ends without either, the key is left in doubt. Only a later commit of the writes still completes it.
    """

    def __init__(self, writes: Writes, status: int, finish: Callable[[bool], Awaitable[Response | None]]) -> None:
        """finish is told whether the writes are lost. It returns a response if that must be sent instead."""
        self._writes, self._status, self._finish = writes, status, finish
        self._is_due, self._is_done, self._loop = asyncio.Event(), asyncio.Event(), asyncio.get_running_loop()
        self._is_confirmed = self._is_in_doubt = False
        self._other: Response | None = None
        writes.on_commit = self._wake
        writes.watch_middleware(True)
        spawn(self._store())

    def _wake(self) -> None:
        if find_loop() is self._loop:
            return self._note_commit()
        with suppress(RuntimeError):  # the loop has closed
            self._loop.call_soon_threadsafe(self._note_commit)

    def _note_commit(self) -> None:
        self._is_due.set()
        if self._is_in_doubt and self._writes.has_committed:
            self._is_in_doubt = False
            spawn(self._store())

    async def _store(self) -> None:
        try:
            await self._is_due.wait()
            if not self._is_kept():
                await self._wait_for_transactions()
                await self._writes.look_for_commit()
            is_lost = not self._is_kept()
            self._writes.watch_middleware(is_lost and self._writes.may_commit())
            if not is_lost:
                self._writes.on_commit = bool  # no later commit matters, and this ends a reference cycle
            self._other = await self._finish(is_lost)
            self._is_in_doubt = is_lost
            self._note_commit()  # one may have come while the doubt was recorded
        finally:
            self._is_done.set()

    async def _wait_for_transactions(self) -> None:
        """A timeout ends a request, but not the thread in which its middleware commits."""
        deadline, is_open = self._loop.time() + FINISH_TIMEOUT, self._writes.may_commit()
        while is_open and not self._is_kept() and self._loop.time() < deadline:
            is_open = self._writes.may_commit()  # before the pause, because a commit is reported just after it ends
            await asyncio.sleep(_POLL_INTERVAL)

    def _is_kept(self) -> bool:
        return self._writes.has_committed or self._is_confirmed

    def has_failed(self) -> bool:
        return self._writes.has_tried_commit and not self._is_kept()

    async def settle(self) -> None:
        """Ends the attempt now, even if the request is cancelled. Behind an open transaction, it returns first."""
        self._is_due.set()
        if not self._is_done.is_set() and (self._is_kept() or not self._writes.may_commit()):
            with shield():
                await self._is_done.wait()

    async def settle_if_kept(self) -> None:
        if self._is_kept():
            await self.settle()

    async def precede(self, start: Message, send: Send) -> bool:
        """Runs before the client's response starts. Returns False if it has sent another response in its place."""
        # A dry run reports a success without a commit. After a failed commit, another status may lead to an error page.
        status = start["status"]
        self._is_confirmed = status == self._status or (status < 400 and not self._writes.has_tried_commit)
        if not self._is_kept():  # the client may retry as soon as it has this error
            await self._writes.look_for_commit()
        await self.settle_if_kept()
        if not (other := self._other):
            return True
        headers = {name: value for name, value in start.get("headers", ()) if name.startswith(b"access-control-")}
        own = [header for header in other.raw_headers if header[0] not in headers]
        await send({"type": "http.response.start", "status": other.status_code, "headers": [*own, *headers.items()]})
        await send({"type": "http.response.body", "body": other.body})
        return False
