"""Keeps a success unstored until it leaves the application, because middleware may still commit, and fail."""

from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

from .._core.errors import log
from .._core.http import Response, is_same_ending, join_headers
from .attempt import Attempt

Present = Callable[[Response], Any]
"""Turns a response of the guard into the framework's, to be sent instead of the handler's."""
_TIMEOUTS = (408, 504)
_FAILED = (
    "%s succeeded, but its response did not leave the application, so its key is in doubt; if the cause is middleware"
    " that commits nothing, such as a timeout, put StoreResponses inside that middleware"
)


class Departure:
    """One request's way from its guarded handler to the marker StoreResponses."""

    def __init__(self) -> None:
        self._held: list[tuple[Attempt, Response, Present]] = []
        self.is_shut = False

    async def finish(self, attempt: Attempt, given: Response | None, present: Present) -> Any:
        """Ends the attempt, or holds its success if it has no transaction. Returns what to send instead, if any."""
        response, result = attempt.judge(given)
        if result != "success" or attempt.transaction or not attempt.key:
            return (other := await attempt.end(response, result)) and present(other)
        self._held.append((attempt, response, present))
        return await self.leave() if self.is_shut else None

    async def leave(self, status: int | None = None, headers: Iterable[tuple[str, str]] = ()) -> Any:
        """Ends the held attempts, given the response that passes the marker. Returns what to send instead, if any."""
        replacement = sent = None
        while held := self._take():
            attempt, response, present = held
            sent = sent or Response(status or 500, join_headers(headers), b"")
            is_kept = status and is_same_ending(response.status, response.headers.get("location"), sent)
            if not is_kept or attempt.claim.abandoned:
                attempt.may_have_lost_rows = not is_kept and status not in (None, *_TIMEOUTS)
                log.error(_FAILED, attempt.handler_name)
                await attempt.end(Response(500, {}, b""), "unknown")  # a 402 would be stored as a decline
            elif other := await attempt.end(response, "success"):
                other.headers |= {key.title(): sent.headers[key] for key in sent.headers if "access-control-" in key}
                replacement = present(other)
        return replacement

    def shut(self) -> bool:
        """Notes that the application inside the marker has ended. Reports whether leave has an attempt to end."""
        self.is_shut = True
        return bool(self._held)

    def _take(self) -> tuple[Attempt, Response, Present] | None:
        with suppress(IndexError):  # after a timeout, the handler's thread and the marker's may both come here
            return self._held.pop()
        return None
