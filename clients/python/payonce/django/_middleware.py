"""The middleware, which stores a guarded view's response, and the state that it shares with the view."""

import asyncio
import contextvars
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from typing import Any, Protocol, cast
from weakref import WeakSet

from asgiref.sync import async_to_sync, iscoroutinefunction, markcoroutinefunction, sync_to_async
from django.core import mail
from django.core.signals import got_request_exception
from django.db import connections
from django.dispatch import receiver
from django.http import HttpRequest, HttpResponseBase
from django.urls import get_resolver

from .._claims.attempt import Attempt
from .._claims.claim import Claim
from .._claims.nesting import Running
from .._core.errors import log
from .._core.http import SAFE_METHODS, Response
from .._core.private import unwrap_rest_request
from .._core.threads import drive
from ._atomic import SnapshotWatch
from ._requests import read_length
from ._responses import buffer_response, convert_response, restore_answer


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


def is_in_transaction(database: Any) -> bool:
    return bool(database.in_atomic_block or not (database.autocommit if database.connection else database.settings_dict["AUTOCOMMIT"]))


def open_exchange(request: Any, is_direct: bool = False) -> Exchange:
    exchange = Exchange({db.alias for db in connections.all(initialized_only=True) if is_in_transaction(db)}, is_direct=is_direct)
    if request is not None:
        vars(unwrap_rest_request(request))["_payonce"] = exchange
    return exchange


def is_under_test() -> bool:
    """Detects a test by mail.outbox, which both Django's test runner and pytest-django create."""
    return hasattr(mail, "outbox")


def get_claim(request: Any) -> Claim:
    """Returns the claim of a guarded request, Django's or REST framework's."""
    exchange: Exchange | None = getattr(request, "_payonce", None)
    if not exchange or not exchange.claim:
        raise RuntimeError("this request has no claim: only an unsafe method under @guard.route has one")
    return exchange.claim


async def _outlast_client(get_response: Callable[[HttpRequest], Any], request: HttpRequest) -> Any:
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

    exchange: Exchange = vars(request)["_payonce"]
    task = asyncio.create_task(respond())
    while not task.done():
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            exchange.is_cancelled = True
            if not exchange.guard:
                task.cancel()
    for variable, value in context.items():
        variable.set(value)
    return task.result()


class Middleware:
    """Stores a guarded view's response after rendering and error handling.

    It goes last in MIDDLEWARE, except that middleware which opens a transaction must follow it.
    """

    sync_capable = async_capable = True

    def __init__(self, get_response: Callable[[HttpRequest], Any]) -> None:
        self._get_response, self._is_async = get_response, iscoroutinefunction(get_response)
        if self._is_async:
            markcoroutinefunction(self)
        # Import the views now, so that their body limits are known and a wrong decorator order fails at startup.
        _ = get_resolver().url_patterns
        for guard in list(guards):
            guard._check_at_startup()
        aliases = {guard._using for guard in list(guards) if guard._has_transactions and guard._using in connections}
        self._atomic_aliases = [alias for alias in aliases if connections[alias].settings_dict["ATOMIC_REQUESTS"]]

    def __call__(self, request: HttpRequest) -> Any:
        if request.method in SAFE_METHODS:
            return self._get_response(request)
        if not self._is_async:
            return self._serve(request)
        # A server gives each request a thread of its own. Tests share one, which a guarded request must not give up.
        return sync_to_async(self._serve)(request) if _is_test(request) else self._serve_async(request)

    def _serve(self, request: HttpRequest) -> HttpResponseBase:
        exchange = open_exchange(request)
        try:
            with self._prepare(request):
                response = self._call_view(request)
            return _finish(exchange, request, response)
        finally:
            _give_up(exchange)
            if exchange.guard and _is_test(request):
                exchange.guard.close()  # otherwise the test runner could not drop its database

    async def _serve_async(self, request: HttpRequest) -> Any:
        """Like _serve, but occupies no thread during the view, so that an unguarded view is not affected."""
        exchange, watches = await sync_to_async(lambda: (open_exchange(request), self._prepare(request)))()

        async def respond(request: HttpRequest) -> Any:
            try:
                with watches:
                    response = await self._get_response(request)
                return await sync_to_async(_finish)(exchange, request, response) if exchange.guard else response
            finally:
                if exchange.attempt:
                    await sync_to_async(_give_up)(exchange)

        return await _outlast_client(respond, request)

    def _prepare(self, request: HttpRequest) -> ExitStack:
        """Reads a small body before a parser consumes it. Returns the watches to remove after the view."""
        limit = body_limits["with header" if "HTTP_IDEMPOTENCY_KEY" in request.META else "without header"]
        if limit and read_length(request) <= limit:
            with suppress(Exception):  # a guarded view reports the error later, and other views may not need the body
                _ = request.body
        watches = ExitStack()
        for alias in self._atomic_aliases:
            watches.enter_context(connections[alias].execute_wrapper(SnapshotWatch()))
        return watches

    def _call_view(self, request: HttpRequest) -> HttpResponseBase:
        if self._is_async:
            return cast(HttpResponseBase, async_to_sync(_outlast_client)(self._get_response, request))
        return cast(HttpResponseBase, self._get_response(request))

    def process_exception(self, request: HttpRequest, exception: Exception) -> HttpResponseBase | None:
        """Handles errors raised after the view has returned: in rendering, outer decorators, or the commit of ATOMIC_REQUESTS."""
        exchange: Exchange | None = getattr(request, "_payonce", None)
        if exchange and exchange.answer:
            log.warning("the application raised %r after the guard had answered a request; the client gets that answer", exception)
            return convert_response(exchange.answer, exchange.request)
        _abort(request=request)
        return None


def _is_test(request: HttpRequest) -> bool:
    return is_under_test() or "testserver" in (request.META.get("SERVER_NAME"), request.META.get("HTTP_HOST"))


def _finish(exchange: Exchange, request: HttpRequest, response: HttpResponseBase) -> HttpResponseBase:
    """Stores a guarded view's response, and returns what to send."""
    if exchange.answer:
        return restore_answer(exchange.answer, exchange.request, response)
    if exchange.attempt and exchange.guard:
        exchange.attempt.leave_handler(raised=getattr(response, "exception", False))  # REST framework sets this
        recorded = buffer_response(response)
        attempt, exchange.attempt = exchange.attempt, None
        if other := drive(attempt.finish(recorded)):
            response = convert_response(exchange.guard._present(other, request), exchange.request)
        if attempt.transaction:
            _restore_session(request, exchange.session_key)
        elif attempt.key and any(map(_is_left_to_middleware, exchange.outer_transactions)):
            attempt.warn_about_late_commit('put "payonce.django.Middleware" before the middleware that opens it')
    return response


def _is_left_to_middleware(alias: str) -> bool:
    """Reports whether an outer transaction is middleware's. With AUTOCOMMIT off, a view may have committed itself."""
    database = connections[alias]
    return bool(database.in_atomic_block or database.settings_dict["AUTOCOMMIT"]) and not is_under_test()


def _give_up(exchange: Exchange) -> None:
    """Ends an attempt that has no response."""
    if exchange.attempt:
        exchange.attempt.leave_handler(raised=True)
        drive(exchange.attempt.finish(None))


@receiver(got_request_exception)
def _abort(request: Any = None, **_: Any) -> None:
    """Rolls back the view's transaction when Django signals an exception.

    The signal also covers errors that process_exception never sees, such as a view that returns None.
    """
    exchange: Exchange | None = getattr(request, "_payonce", None)
    if exchange and exchange.attempt:
        drive(exchange.attempt.abort())


def get_session_key(request: Any) -> str | None:
    return getattr(getattr(request, "session", None), "session_key", None)


def _restore_session(request: Any, earlier_key: str | None) -> None:
    """Saves the session again if the view created it and the rollback removed its row.

    Without the row, SessionMiddleware would respond 400.
    """
    if (key := get_session_key(request)) and key != earlier_key and not request.session.exists(key):
        request.session.save(must_create=True)
