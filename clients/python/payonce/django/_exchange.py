"""The state that the middleware, the marker and a guarded view share about one request."""

import asyncio
import contextvars
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol
from weakref import WeakSet

from django.core import mail
from django.db import connections
from django.http import HttpRequest

from .._claims.attempt import Attempt
from .._claims.claim import Claim
from .._claims.departure import Departure
from .._claims.nesting import Running
from .._core.http import Response
from .._core.private import unwrap_rest_request


class GuardHooks(Protocol):
    """What the middleware needs from a Guard."""

    _using: str
    _has_transactions: bool

    def _find_problem(self, may_connect: bool) -> str | None: ...

    def _check_at_startup(self) -> None: ...

    def _present(self, answer: Response, request: Any) -> Response: ...

    def close(self) -> None: ...


body_limits = {"with header": 0, "without header": 0}  # the largest body limit among all routes
guards: WeakSet[GuardHooks] = WeakSet()


@dataclass
class Exchange:
    """What the middleware and the guarded view share about one request."""

    outer_transactions: set[str]
    """The aliases of the databases that were already in a transaction when the middleware started."""
    departure: Departure | None
    """The way to the innermost marker. None if the request has passed none."""
    claim: Claim | None = None
    running: Running | None = None
    started: Attempt | None = None
    attempt: Attempt | None = None
    """The same attempt as `started`, but only while the middleware still has to finish it. Otherwise None."""
    guard: GuardHooks | None = None
    is_direct: bool = False
    """True if a test has called the view without the middleware."""
    request: Any = None
    """The request that the view gets, which may be REST framework's."""
    answer: Response | None = None
    """The guard's replay, or its error such as 409. The middleware sends this even if the application changes the status or body."""
    session_key: str | None = None
    is_cancelled: bool = False
    """True once Django has cancelled the request. No key may be claimed then, because its response would be lost."""

    def close_after_test(self, request: HttpRequest) -> None:
        if self.guard and is_test(request):
            self.guard.close()  # otherwise the test runner could not drop its database


def is_in_transaction(database: Any) -> bool:
    return bool(database.in_atomic_block or not (database.autocommit if database.connection else database.settings_dict["AUTOCOMMIT"]))


def open_exchange(request: Any, is_direct: bool = False) -> Exchange:
    aliases = {db.alias for db in connections.all(initialized_only=True) if is_in_transaction(db)}
    exchange = Exchange(aliases, getattr(request, "_payonce_departure", None), is_direct=is_direct)
    if request is not None:
        vars(unwrap_rest_request(request))["_payonce"] = exchange
    return exchange


def find_exchange(request: Any) -> Exchange | None:
    return getattr(request, "_payonce", None)


def is_under_test() -> bool:
    """Detects a test by mail.outbox, which both Django's test runner and pytest-django create."""
    return hasattr(mail, "outbox")


def get_claim(request: Any) -> Claim:
    """Returns the claim of a guarded request, Django's or REST framework's."""
    exchange = find_exchange(request)
    if not exchange or not exchange.claim:
        raise RuntimeError("this request has no claim: only an unsafe method under @guard.route has one")
    return exchange.claim


async def outlast_client(get_response: Callable[[HttpRequest], Any], request: HttpRequest) -> Any:
    """Awaits a response under ASGI, where Django cancels the request if its client leaves.

    A guarded view runs on regardless, so the cancellation would only lose the response to work that is done.
    Holding it back takes a second task, whose context variables the caller must get as if there were only one.
    """
    context = contextvars.Context()

    async def respond() -> Any:
        nonlocal context
        try:
            return await get_response(request)
        finally:
            context = contextvars.copy_context()

    task = asyncio.create_task(respond())
    while not task.done():
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            if exchange := find_exchange(request):
                exchange.is_cancelled = True
            if not (exchange and exchange.guard):
                task.cancel()
    for variable, value in context.items():
        variable.set(value)
    return task.result()


def is_test(request: HttpRequest) -> bool:
    return is_under_test() or "testserver" in (request.META.get("SERVER_NAME"), request.META.get("HTTP_HOST"))
