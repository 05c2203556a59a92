"""The middleware, which takes a guarded view's response."""

from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any, cast

from asgiref.sync import async_to_sync, iscoroutinefunction, markcoroutinefunction, sync_to_async
from django.core.signals import got_request_exception
from django.db import connections
from django.dispatch import receiver
from django.http import HttpRequest, HttpResponseBase
from django.urls import get_resolver

from .._claims.departure import Departure
from .._core.errors import log
from .._core.http import SAFE_METHODS
from .._core.threads import drive
from ._atomic import SnapshotWatch
from ._exchange import Exchange, body_limits, find_exchange, guards, is_test, open_exchange, outlast_client
from ._marker import mark_outermost
from ._requests import read_length
from ._responses import buffer_response, convert_response, restore_answer


class Middleware:
    """Takes a guarded view's response after rendering and error handling. It goes last in MIDDLEWARE."""

    sync_capable = async_capable = True

    def __init__(self, get_response: Callable[[HttpRequest], Any]) -> None:
        self._get_response, self._is_async = get_response, iscoroutinefunction(get_response)
        if self._is_async:
            markcoroutinefunction(self)
        mark_outermost(get_response)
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
        return sync_to_async(self._serve)(request) if is_test(request) else self._serve_async(request)

    def _serve(self, request: HttpRequest) -> HttpResponseBase:
        exchange = open_exchange(request)
        try:
            with self._prepare(request):
                response = self._call_view(request)
            return _finish(exchange, request, response)
        finally:
            _give_up(exchange)
            exchange.close_after_test(request)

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

        return await outlast_client(respond, request)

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
            return cast(HttpResponseBase, async_to_sync(outlast_client)(self._get_response, request))
        return cast(HttpResponseBase, self._get_response(request))

    def process_exception(self, request: HttpRequest, exception: Exception) -> HttpResponseBase | None:
        """Handles errors raised after the view has returned: in rendering, outer decorators, or the commit of ATOMIC_REQUESTS."""
        exchange = find_exchange(request)
        if exchange and exchange.answer:
            log.warning("the application raised %r after the guard had answered a request; the client gets that answer", exception)
            return convert_response(exchange.answer, exchange.request)
        _abort(request=request)
        return None


def _finish(exchange: Exchange, request: HttpRequest, response: HttpResponseBase) -> HttpResponseBase:
    """Stores a guarded view's response, or hands it to the marker. Returns what to send."""
    if exchange.answer:
        return restore_answer(exchange.answer, exchange.request, response)
    if exchange.attempt and (guard := exchange.guard):
        exchange.attempt.leave_handler(raised=getattr(response, "exception", False))  # REST framework sets this
        recorded = buffer_response(response)
        attempt, exchange.attempt = exchange.attempt, None
        response = drive((exchange.departure or Departure()).finish(
            attempt, recorded, lambda other: convert_response(guard._present(other, request), exchange.request),
        )) or response
        if attempt.transaction:
            _restore_session(request, exchange.session_key)
    return response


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
    exchange = find_exchange(request)
    if exchange and exchange.attempt:
        drive(exchange.attempt.abort())
    elif exchange and exchange.claim:  # outer middleware has raised, and handler500 may send any status
        exchange.claim.abandon()


def get_session_key(request: Any) -> str | None:
    return getattr(getattr(request, "session", None), "session_key", None)


def _restore_session(request: Any, earlier_key: str | None) -> None:
    """Saves the session again if the view created it and the rollback removed its row.

    Without the row, SessionMiddleware would respond 400.
    """
    if (key := get_session_key(request)) and key != earlier_key and not request.session.exists(key):
        request.session.save(must_create=True)
