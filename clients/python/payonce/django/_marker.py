"""The point in Django's middleware at which successes are stored."""

import inspect
from collections.abc import Callable
from functools import partial
from typing import Any

from asgiref.sync import iscoroutinefunction, sync_to_async
from django.core.handlers.base import BaseHandler
from django.http import HttpRequest
from django.utils.decorators import sync_and_async_middleware

from .._claims.departure import Departure
from .._core.http import SAFE_METHODS
from .._core.threads import drive
from ._exchange import outlast_client

_MAX_LAYERS = 200  # a proxy object may answer to any attribute, without end


@sync_and_async_middleware
def StoreResponses(get_response: Any) -> Callable[[HttpRequest], Any]:
    """Middleware that marks where the success of a view without a transaction is stored.

    Without it, that happens outside all middleware. List it after a timeout, and before any middleware that commits.
    """
    return partial(_serve_async if iscoroutinefunction(get_response) else _serve, get_response)


def mark_outermost(get_response: Any) -> None:
    """Puts a marker around all middleware of the WSGI or ASGI application that get_response leads to, if any.

    It changes only that object. Its class's methods are looked up for each request, because a tracer may replace them.
    """
    if handler := _find_handler(get_response):
        kind = type(handler)
        vars(handler)["get_response"] = lambda request: _serve(partial(kind.get_response, handler), request)
        vars(handler)["get_response_async"] = partial(_serve_async, lambda sent: kind.get_response_async(handler, sent))


def _find_handler(layer: Any) -> BaseHandler | None:
    """Follows get_response through Django's wrappers, and through later middleware that keeps it under that name."""
    for _ in range(_MAX_LAYERS):
        if isinstance(handler := getattr(layer, "__self__", None), BaseHandler):
            return handler
        inner = next(filter(None, (getattr(layer, name, None) for name in ("__wrapped__", "get_response"))), None)
        if not inner and inspect.isfunction(layer):
            inner = inspect.getclosurevars(layer).nonlocals.get("get_response")
        layer = inner or getattr(layer, "awaitable", None)  # async_to_sync keeps it there
    return None


def _serve(get_response: Any, request: HttpRequest) -> Any:
    if request.method in SAFE_METHODS:
        return get_response(request)
    departure = vars(request)["_payonce_departure"] = Departure()
    response = None
    try:
        response = get_response(request)
    finally:
        if departure.shut():
            response = _leave(departure, request, response)
    return response


async def _serve_async(get_response: Any, request: HttpRequest) -> Any:
    if request.method in SAFE_METHODS:
        return await get_response(request)
    departure = vars(request)["_payonce_departure"] = Departure()

    async def respond(request: HttpRequest) -> Any:
        response = None
        try:
            response = await get_response(request)
        finally:
            if departure.shut():
                response = await sync_to_async(_leave)(departure, request, response)
        return response

    return await outlast_client(respond, request)


def _leave(departure: Departure, request: HttpRequest, response: Any) -> Any:
    """Ends the held attempt, and returns what to send."""
    other = drive(departure.leave() if response is None else departure.leave(response.status_code, response.items()))
    vars(request)["_payonce"].close_after_test(request)
    return other or response
