"""The per-route guard for FastAPI and Starlette."""

import functools
import inspect
from collections.abc import Awaitable, Callable, Sequence
from datetime import timedelta
from importlib.util import find_spec
from typing import Any

from starlette.applications import Starlette
from starlette.background import BackgroundTasks
from starlette.concurrency import run_in_threadpool
from starlette.middleware import Middleware
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from ._attempt import Claim, Options
from ._database import Database
from ._exchange import Exchange
from ._http import SAFE_METHODS
from ._transaction import to_seconds

Handler = Callable[..., Any]


class Guard:
    """Runs a route once per Idempotency-Key, after its dependencies.

    database is a PostgreSQL URL, or an async psycopg or asyncpg pool reserved for the guard.
    """

    def __init__(self, database: Any, *, schema: str = "guard", pool_size: int = 10) -> None:
        self._database = Database(database, schema, pool_size)
        self._transactions = Database(database, schema, pool_size)
        self._limit = 0
        self._handlers: list[Handler] = []

    def attach(self, app: Starlette) -> None:
        """Prepares an app for guarded routes. The order of its other middleware does not matter."""

        def wrap(app: ASGIApp) -> ASGIApp:
            try:
                self._check_routes(router)
            except RuntimeError as error:
                return functools.partial(_fail_startup, str(error))
            return functools.partial(self._serve, app)

        router = app.router
        app.user_middleware.append(Middleware(wrap))
        if hasattr(app, "openapi"):
            from ._fastapi import require_header_in_openapi

            require_header_in_openapi(app)

    async def close(self) -> None:
        """Closes the guard's own pools. An attached app does this at shutdown."""
        await self._database.close()
        await self._transactions.close()

    async def _serve(self, app: ASGIApp, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            send = close_on_shutdown(send, self.close)
        if scope["type"] != "http" or scope["method"] in SAFE_METHODS:
            return await app(scope, receive, send)
        has_key = any(name == b"idempotency-key" for name, _ in scope["headers"])
        exchange = Exchange(scope, receive, send, self._limit if has_key else 0)
        scope.setdefault("payonce", {})[self] = exchange
        return await exchange.run(app)

    def _check_routes(self, router: Any) -> None:
        """Catches decorators in the wrong order, which would leave a route unguarded."""
        for route in getattr(router, "routes", ()):
            if getattr(route, "endpoint", None) in self._handlers:
                raise RuntimeError(f"{route.path} is not guarded: put @guard.route below the route's own decorator")
            self._check_routes(route)

    def route(
        self, *, scope: Any, transaction: bool | Callable[[], Any] = False, recovers: bool = False,
        lease: float | timedelta = 60, ttl: float | timedelta = 86400, limit: int = 1 << 20, store: Sequence[str] = (),
    ) -> Callable[[Handler], Handler]:
        """Guards a handler. A parameter annotated with Claim receives the claim.

        scope identifies the caller: Depends(...), a function of the request, or a constant.
        transaction commits the writes on claim.tx together with the response. It is True, or a
        function whose context manager commits on exit, such as SQLAlchemy's Session.begin.
        """
        if not scope:
            raise TypeError("scope is required: it keeps one caller's responses from another")
        if not isinstance(transaction, bool) and not callable(transaction):
            raise TypeError("transaction must be True or a function such as Session.begin; the handler uses claim.tx")
        begin = self._transactions.begin if transaction is True else transaction or None
        options = Options(self._database, recovers, to_seconds(lease), to_seconds(ttl), limit, tuple(store), begin)
        self._limit = max(self._limit, limit)
        return lambda handler: self._wrap(handler, scope, options)

    def _wrap(self, handler: Handler, scope: Any, options: Options) -> Handler:
        if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
            raise TypeError("a guarded handler cannot be a generator: its whole response is stored")
        if options.transaction == self._transactions.begin and not inspect.iscoroutinefunction(handler):
            raise TypeError("transaction=True needs `async def`; for `def`, pass a synchronous Session.begin or pool.connection")
        self._handlers.append(handler)
        signature = inspect.signature(handler, eval_str=True)
        claims = [name for name, parameter in signature.parameters.items() if parameter.annotation is Claim]
        call: Handler = handler if inspect.iscoroutinefunction(handler) else functools.partial(run_in_threadpool, handler)

        @functools.wraps(handler)
        async def guarded(*args: Any, payonce_context: Any = None, **kwargs: Any) -> Any:
            # FastAPI injects the context; Starlette passes only the request.
            request, tasks, owner = payonce_context or (args[-1], BackgroundTasks(), None)
            if request.method in SAFE_METHODS:
                return await call(*args, **kwargs, **dict.fromkeys(claims))
            exchange: Exchange | None = request.scope.get("payonce", {}).get(self)
            if not exchange:
                raise RuntimeError("call guard.attach(app) before the app starts")
            if not hasattr(scope, "dependency"):
                owner = await resolve_scope(scope, request)
            if refusal := await exchange.begin(options, request, owner):
                return refusal
            try:
                result = await call(*args, **kwargs, **dict.fromkeys(claims, await Claim.of(request)))
            except Exception:
                exchange.raised = True
                raise
            # Background tasks start when the response has been stored and sent.
            if isinstance(result, Response) and result.background not in (None, tasks):
                tasks.tasks, result.background = [result.background], None
            exchange.background, tasks.tasks = list(tasks.tasks), []
            return result

        vars(guarded).pop("__wrapped__")  # or FastAPI would judge by the handler whether to await
        if find_spec("fastapi"):
            from ._fastapi import build_signature

            vars(guarded)["__signature__"] = build_signature(signature, claims, scope)
        return guarded


async def _fail_startup(message: str, scope: Scope, receive: Receive, send: Send) -> None:
    if scope["type"] == "lifespan":  # servers take a bare exception to mean "no lifespan support"
        await receive()
        await send({"type": "lifespan.startup.failed", "message": message})
    raise RuntimeError(message)


async def resolve_scope(scope: Any, request: Request) -> object:
    owner = scope(request) if callable(scope) else scope
    return await owner if inspect.isawaitable(owner) else owner


def close_on_shutdown(send: Send, close: Callable[[], Awaitable[None]]) -> Send:
    async def forward(message: Message) -> None:
        if message["type"].startswith("lifespan.shutdown."):
            await close()
        await send(message)

    return forward
