"""The guard for Django and Django REST framework."""

import asyncio
import functools
import inspect
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, TypeVar, cast
from urllib.parse import quote

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured, RequestDataTooBig
from django.db import DEFAULT_DB_ALIAS, connections
from django.http import HttpRequest, HttpResponse, HttpResponseBase, StreamingHttpResponse, UnreadablePostError
from django.urls import get_resolver

from ._atomic import AtomicTransaction
from ._attempt import Attempt, Options
from ._blocking import BlockingDatabase, drive
from ._claim import Claim
from ._database import Connector
from ._decorators import Handler, check_handler, require_scope
from ._drivers import Connection, connect_with
from ._http import (
    BODY_ERRORS,
    SAFE_METHODS,
    RefusedError,
    Request,
    Response,
    Result,
    check_key,
    check_scope,
    join_headers,
    parse_key_header,
    refuse_key,
)
from ._transaction import to_seconds

__all__ = ["Guard", "Middleware", "get_claim"]

View = TypeVar("View", bound=Handler)
_MISSING_MIDDLEWARE = 'add "payonce.django.Middleware" at the end of MIDDLEWARE'
# What Django passes to its driver besides libpq's connection parameters.
_DRIVER_OPTIONS = ("client_encoding", "context", "cursor_factory", "prepare_threshold")
_body_limits = {"with header": 0, "without header": 0}  # the largest of all routes


@dataclass
class _Exchange:
    """What the middleware and the guarded view share about one request."""

    outer_blocks: dict[str, int]
    """The databases that were in an atomic block before the middleware, with the number of their savepoints."""
    claim: Claim | None = None
    attempt: Attempt | None = None
    guard: "Guard | None" = None


def get_claim(request: Any) -> Claim:
    """Returns the claim of a guarded request, Django's or REST framework's."""
    exchange: _Exchange | None = getattr(request, "_payonce", None)
    if not exchange or not exchange.claim:
        raise RuntimeError("this request has no claim: only an unsafe method under @guard.route has one")
    return exchange.claim


class Middleware:
    """Stores a guarded view's response after rendering and error handling. It goes last in MIDDLEWARE."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self._get_response = get_response
        _ = get_resolver().url_patterns  # imports the views, so that their limits are known and a wrong order fails now

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        if request.method in SAFE_METHODS:
            return self._get_response(request)
        databases = connections.all(initialized_only=True)
        exchange = _Exchange({db.alias: len(getattr(db, "savepoint_ids", ())) for db in databases if db.in_atomic_block})
        vars(request)["_payonce"] = exchange
        limit = _body_limits["with header" if "HTTP_IDEMPOTENCY_KEY" in request.META else "without header"]
        if limit and _read_length(request) <= limit:
            with suppress(Exception):  # a guarded view reports it, and others may not need the body
                _ = request.body  # before a parser consumes the stream
        try:
            response = self._get_response(request)
            if exchange.attempt:
                exchange.attempt.leave_handler(raised=getattr(response, "exception", False))  # REST framework's mark
                recorded = _buffer(response)
                attempt, exchange.attempt = exchange.attempt, None
                if other := drive(attempt.finish(recorded)):
                    return _to_django(other)
            return response
        finally:
            if exchange.attempt:
                exchange.attempt.leave_handler(raised=True)
                drive(exchange.attempt.finish(None))
            if exchange.guard and request.META.get("SERVER_NAME") == "testserver":
                exchange.guard.close()  # or the test runner could not drop its database

    def process_exception(self, request: HttpRequest, exception: Exception) -> None:
        """Sees what fails after the view: rendering, outer decorators, and the commit of ATOMIC_REQUESTS."""
        exchange: _Exchange | None = getattr(request, "_payonce", None)
        if exchange and exchange.attempt:
            drive(exchange.attempt.abort())


class Guard:
    """Runs a view once per Idempotency-Key.

    using names the entry of DATABASES that has the guard's schema. For durable claims, the guard opens up to pool_size
    connections of its own to it, or to url if that is given.
    """

    def __init__(self, url: str | None = None, *, using: str = DEFAULT_DB_ALIAS, schema: str = "guard", pool_size: int = 10) -> None:
        self._using = using
        self._database = BlockingDatabase(url or Connector(lambda: _connect(using)), schema, pool_size)

    def close(self) -> None:
        """Closes the guard's own connections. They open again when needed."""
        drive(self._database.run(self._database.close()))

    def route(
        self, *, scope: Any, transaction: bool = False, recovers: bool = False, durable_claim: bool = False,
        lease: float | timedelta = 60, ttl: float | timedelta = 86400, limit: int = 1 << 20, store: Sequence[str] = (),
        key: Callable[[Any], object] | None = None, optional: bool = False, classify: Callable[[Response], Result | None] | None = None,
    ) -> Callable[[View], View]:
        """Guards a view function, or a method such as post or create. It goes below every other decorator.

        scope identifies the caller: a function of the request, or a constant.
        transaction commits the view's writes together with the response.
        durable_claim commits the claim before that transaction, as recovers does. Otherwise the claim is a lock inside it.
        key replaces the Idempotency-Key header: a function of the request that returns the key or None.
        optional lets a request without a key run unguarded.
        classify tells what a response means where its status does not.
        """
        require_scope(scope)
        if not isinstance(transaction, bool):
            raise TypeError("transaction must be True or False")
        options = Options(
            self._database, bool(recovers), to_seconds(lease), to_seconds(ttl), limit, tuple(store), key, optional, classify,
            durable_claim=bool(durable_claim),
        )
        for kind in _body_limits if key else ["with header"]:
            _body_limits[kind] = max(_body_limits[kind], limit)

        def decorate(view: View) -> View:
            return cast(View, self._wrap(view, scope, transaction, options))

        return decorate

    def _wrap(self, view: Handler, scope: Any, is_transactional: bool, options: Options) -> Handler:
        _check_view(view)

        @functools.wraps(view)
        def guarded(*args: Any, **kwargs: Any) -> Any:
            request = _find_request(args)
            if request.method in SAFE_METHODS:
                return view(*args, **kwargs)
            exchange: _Exchange | None = getattr(request, "_payonce", None)
            if not exchange:
                raise ImproperlyConfigured(_MISSING_MIDDLEWARE)
            if exchange.claim:
                raise RuntimeError("this request is guarded twice")
            transaction = AtomicTransaction(self._using, exchange.outer_blocks.get(self._using)) if is_transactional else None
            attempt, exchange.guard = Attempt(options, transaction), self
            if refusal := _begin(attempt, options, request, scope):
                return _to_django(refusal)
            exchange.claim, exchange.attempt = attempt.claim, attempt if attempt.claim.key or transaction else None
            try:
                response = view(*args, **kwargs)
                if not isinstance(response, HttpResponseBase):  # REST framework would hide this from process_exception
                    raise TypeError(f"the view returned {type(response).__name__}, not a response")
            except BaseException:
                drive(attempt.abort())
                raise
            attempt.leave_handler(raised=False)
            return response

        return guarded


def _check_view(view: Handler) -> None:
    check_handler(view)
    if inspect.iscoroutinefunction(view):
        raise TypeError("a guarded Django view must be synchronous")
    if inspect.isclass(view) or hasattr(view, "view_class") or hasattr(view, "cls") or getattr(view, "__name__", "") == "dispatch":
        raise TypeError("a replay would skip the view's permissions: put @guard.route below @api_view, or on a method such as post")
    if settings.configured and "payonce.django.Middleware" not in settings.MIDDLEWARE:
        raise ImproperlyConfigured(_MISSING_MIDDLEWARE)


def _find_request(args: Iterable[Any]) -> Any:
    for arg in args:
        if isinstance(getattr(arg, "_request", arg), HttpRequest):
            return arg
    raise TypeError("a guarded view must take the request as a positional argument")


def _begin(attempt: Attempt, options: Options, request: Any, scope: Any) -> Response | None:
    """Claims the request's key, or returns what to send instead of running the view."""
    plain: HttpRequest = getattr(request, "_request", request)
    try:
        if options.key:
            _read_body(plain, options.limit)
            key = _call_key_function(options.key, request)
        else:
            key = _read_key_header(plain)
        if key is None and options.optional:
            return drive(attempt.begin_unguarded())
        owner, key = check_scope(scope(request) if callable(scope) else scope), check_key(key)
        target = "?".join(filter(None, (f"{plain.method} {quote(plain.path)}", plain.META.get("QUERY_STRING"))))
        content_type, accept_encoding = plain.META.get("CONTENT_TYPE", ""), plain.META.get("HTTP_ACCEPT_ENCODING", "")
        return drive(attempt.begin(owner, key, Request(target, content_type, accept_encoding, _read_body(plain, options.limit))))
    except RefusedError as error:
        return error.to_response()


def _read_key_header(request: HttpRequest) -> str | None:
    """WSGI joins repeated headers with commas, so only a quoted key can have one."""
    value: str | None = request.META.get("HTTP_IDEMPOTENCY_KEY")
    return None if value is None else parse_key_header([value] if value.startswith('"') else value.split(","))


def _call_key_function(function: Callable[[Any], object], request: Any) -> object:
    try:
        return function(request)
    except BODY_ERRORS as error:
        raise refuse_key(error) from error


def _read_length(request: HttpRequest) -> int:
    try:
        return int(request.META.get("CONTENT_LENGTH") or 0)
    except ValueError:
        return 0


def _read_body(request: HttpRequest, limit: int) -> bytes:
    try:
        if _read_length(request) > limit or len(request.body) > limit:
            raise RefusedError("body_too_large")
    except RequestDataTooBig as error:
        raise RefusedError("body_too_large") from error
    except UnreadablePostError as error:
        raise RefusedError("body_malformed") from error
    if len(request.body) < _read_length(request):
        raise RefusedError("body_malformed")
    return request.body


def _buffer(response: HttpResponseBase) -> Response:
    if isinstance(response, StreamingHttpResponse):
        body = b"".join(response)
        response.streaming_content = [body]
    else:
        body = cast(HttpResponse, response).content
    return Response(response.status_code, join_headers(response.items()), body)


def _to_django(response: Response) -> HttpResponse:
    converted = HttpResponse(response.body, status=response.status, headers=response.headers)
    if "Content-Type" not in response.headers:
        del converted["Content-Type"]
    return converted


async def _connect(using: str) -> Connection:
    """Asks the backend each time: it may fetch a new password, and the test runner changes the database's name."""
    database = connections.create_connection(using)
    if database.vendor != "postgresql":
        raise ImproperlyConfigured(f"the guard needs PostgreSQL, but the database {using!r} is {database.vendor}")
    given = await asyncio.to_thread(database.get_connection_params)
    parameters = {name: value for name, value in given.items() if name not in _DRIVER_OPTIONS}
    if role := database.settings_dict["OPTIONS"].get("assume_role"):
        parameters["options"] = f"{parameters.get('options', '')} -c role={role}"
    return await connect_with(parameters)
