"""The per-route guard for FastAPI and Starlette."""

import functools
import inspect
import sys
from collections.abc import Awaitable, Callable, Sequence
from datetime import timedelta
from importlib import import_module
from typing import Any
from weakref import WeakSet, ref

from starlette.applications import Starlette
from starlette.middleware import Middleware
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from .._claims.decorators import Handler
from .._claims.options import Options
from .._core import http, switch
from .._core.errors import log
from .._core.http import SAFE_METHODS, Result
from .._core.private import require_members
from .._core.scope import list_parts, require_scope
from .._jobs import guard as jobs
from .._postgres.deadline import CLAIM_TIMEOUT
from .._postgres.statements import to_seconds
from .._transactions.choice import load_session_transaction
from .endpoint import Endpoint, joins_session, unwrap_alias
from .error_watch import watch_errors
from .exchange import Exchange
from .routes import build_matcher, get_thread_gate, list_own_routes, list_routes


class Guard(jobs.Guard):
    """Runs a route once per Idempotency-Key, and a job once per key. A route's key is claimed after its dependencies have run."""

    def __init__(
        self, database: Any, *, schema: str = "guard", pool_size: int = 10, claim_timeout: float | timedelta = CLAIM_TIMEOUT,
        max_waiters: int | None = None, html_refusals: bool = True,
    ) -> None:
        super().__init__(
            database, schema=schema, pool_size=pool_size, claim_timeout=claim_timeout, max_waiters=max_waiters,
            html_refusals=html_refusals,
        )
        self._is_checked = False
        self._limit = self._limit_without_header = 0
        self._apps: WeakSet[Starlette] = WeakSet()
        self._handlers: list[Handler] = []

    def attach(self, app: Starlette) -> None:
        """Prepares an app for guarded routes. It may be called before or after adding other middleware."""

        def wrap(app: ASGIApp) -> ASGIApp:
            threaded = []
            for documented in (owner, *(getattr(route, "app", None) for route in list_routes(router))):
                _describe_in_openapi(documented)
            for own in list_own_routes(router):
                for route in (own, *list_routes(own)):
                    if getattr(route, "endpoint", None) in self._handlers:
                        message = f"{route.path} is not guarded: put @guard.route below the route's own decorator"
                        return functools.partial(_fail_startup, message)
                    mounted = getattr(route, "app", None)  # its middleware must not come between handler and guard
                    is_app = isinstance(mounted, Starlette) and mounted.user_middleware
                    if is_app and any(map(_is_guarded, list_routes(mounted))):
                        self.attach(route.app)
                    if _is_guarded(route) and not inspect.iscoroutinefunction(inspect.unwrap(route.endpoint)):
                        threaded.append(build_matcher(route, is_mounted=route is not own))
            return functools.partial(self._serve, app, threaded)

        require_members("starlette")
        if app in self._apps:
            return
        self._apps.add(app)
        owner, router = app, app.router
        app.user_middleware.append(Middleware(wrap))
        watch_errors(app)
        _describe_in_openapi(app)

    async def _check_at_startup(self) -> None:
        """Logs setup problems. They are not fatal, because an application may start before its database is up or migrated."""
        database = self._database
        if not (self._is_checked or switch.is_on or (database.supplied and not database.supplied.is_open())):
            self._is_checked = True
            if problem := await database.find_problem():
                log.error("%s", problem)
            else:
                await database.log_findings()

    def _serve(
        self, app: ASGIApp, threaded: list[Callable[[Scope], bool]], scope: Scope, receive: Receive, send: Send,
    ) -> Awaitable[None]:
        """Handles one ASGI call. It is not async, because each extra coroutine layer costs time whenever the request resumes."""
        if scope["type"] == "lifespan":
            send = _call_before(send, "lifespan.shutdown.", self.close)
            send = _call_before(send, "lifespan.startup.complete", self._check_at_startup)
        if scope["type"] != "http" or scope["method"] in SAFE_METHODS:
            return app(scope, receive, send)
        self._database.note_server_loop()
        limit = self._limit if b"idempotency-key" in dict(scope["headers"]) else self._limit_without_header
        exchange = Exchange(scope, receive, send, limit, self._engine, self._html_refusals)
        scope.setdefault("payonce", {})[self] = ref(exchange)  # weak, because the exchange has the scope
        gate = None
        if threaded and "payonce.gate" not in scope and any(matches(scope) for matches in threaded):
            gate = scope["payonce.gate"] = get_thread_gate()  # a mounted app must not wait for it a second time
        return exchange.run(app, gate)

    def route(
        self, *, scope: Any, transaction: Any = False, recovers: bool = False, durable_claim: bool = False,
        lease: float | timedelta = 60, ttl: float | timedelta = 86400, limit: int = 1 << 20, store: Sequence[str] = (),
        key: Any = None, optional: bool = False, classify: Callable[[http.Response], Result | None] | None = None,
        fingerprint: Any = "raw", wait: float | timedelta = 0, note: Any = None,
    ) -> Callable[[Handler], Handler]:
        """Guards a handler. A parameter annotated with Claim receives the claim.

        scope identifies the caller. It is Depends(...), a function of the request, a constant, or a tuple of these, such as (tenant, user).
        transaction commits the handler's writes together with the response.
        - To use the application's SQLAlchemy session, pass Depends(get_db). If middleware opens it, pass payonce.join(get_session).
        - To get a new transaction as claim.tx, pass True, or a function such as Session.begin whose context manager commits on exit.
        durable_claim makes the guard always commit the claim as a row, as recovers also does. Without either option, the guard uses a
        lock instead in two cases: inside a test's transaction, and when a transaction above READ COMMITTED is already open.
        key replaces the Idempotency-Key header: Depends(...) or a function of the request that returns the key or None.
        optional lets a request without a key run unguarded.
        classify decides whether a response is a success or a failure, for APIs whose status does not show that.
        fingerprint sets how a retry's body is compared: "raw" (as bytes), "json" (as JSON), or by the result of a function or Depends.
        wait is how long a duplicate waits for the response of the first request before it gets 409.
        note is Depends(...) or a function of the request that returns a dict: what the key is for. See reconcile.
        """
        require_scope(scope)
        scope = [unwrap_alias(part) for part in list_parts(scope)]
        transaction, key, fingerprint = map(unwrap_alias, (transaction, key, fingerprint))
        if not (isinstance(transaction, bool) or callable(transaction) or joins_session(transaction)):
            raise TypeError("transaction must be Depends(get_db), payonce.join(...), True, or a function such as Session.begin")
        options = Options(
            self._database, bool(recovers), to_seconds(lease), to_seconds(ttl), limit, store, key, optional, classify,
            durable_claim=bool(durable_claim), fingerprint=fingerprint, wait=to_seconds(wait), waiters=self._waiters,
            note=unwrap_alias(note),
        )
        self._limit = max(self._limit, limit)
        if key or joins_session(transaction):
            self._limit_without_header = max(self._limit_without_header, limit)
        # Load the SQLAlchemy support here, at startup. Loading it registers event listeners, which is not safe while other threads use
        # SQLAlchemy.
        if joins_session(transaction):
            load_session_transaction()
        elif callable(transaction) and "sqlalchemy" in sys.modules:
            import_module(".._transactions.provided", __package__)

        def decorate(handler: Handler) -> Handler:
            self._handlers.append(handler)
            return Endpoint(self, handler, scope, transaction, options).function

        return decorate


async def _fail_startup(message: str, scope: Scope, receive: Receive, send: Send) -> None:
    if scope["type"] == "lifespan":  # servers take a bare exception to mean "no lifespan support"
        await receive()
        await send({"type": "lifespan.startup.failed", "message": message})
    raise RuntimeError(message)


def _is_guarded(route: object) -> bool:
    return hasattr(getattr(route, "endpoint", None), "_payonce_options")


def _describe_in_openapi(app: Any) -> None:
    if hasattr(app, "openapi"):
        from .fastapi import describe_in_openapi

        describe_in_openapi(app)


def _call_before(send: Send, event: str, function: Callable[[], Awaitable[None]]) -> Send:
    async def forward(message: Message) -> None:
        if message["type"].startswith(event):
            await function()
        await send(message)

    return forward
