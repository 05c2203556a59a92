"""The per-route guard for FastAPI and Starlette."""

import functools
import inspect
import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from datetime import timedelta
from importlib import import_module
from importlib.util import find_spec
from typing import Any

from starlette.applications import Starlette
from starlette.background import BackgroundTasks
from starlette.concurrency import run_in_threadpool
from starlette.middleware import Middleware
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from . import _http
from ._attempt import Options, Transaction
from ._blocking import drive
from ._claim import Claim
from ._database import Connector, Database
from ._decorators import Handler, check_handler, require_scope
from ._error_watch import watch_errors
from ._exchange import Exchange, call_with_request
from ._http import SAFE_METHODS, Result
from ._opened import ManagedTransaction, Manager, PooledTransaction
from ._routes import list_routes, match_path_end, spare_threads
from ._transaction import run_in_thread, to_seconds
from ._wire import DRIVERS


@dataclass(frozen=True)
class _Join:
    get_session: Callable[[Request], Any]


def join(get_session: Callable[[Request], Any]) -> Any:
    """For transaction=: joins the SQLAlchemy session that a function of the request returns, such as one that middleware opened."""
    return _Join(get_session)


def _is_dependency(option: object) -> bool:
    return hasattr(option, "dependency")


def _is_joined(transaction: object) -> bool:
    return _is_dependency(transaction) or isinstance(transaction, _Join)


class Guard:
    """Runs a route once per Idempotency-Key, after its dependencies.

    database is a PostgreSQL URL, a SQLAlchemy engine, or an async psycopg or asyncpg pool reserved for the guard.
    pool_size limits the connections for durable claims and, separately, those for transaction=True.
    """

    def __init__(self, database: Any, *, schema: str = "guard", pool_size: int = 10) -> None:
        if hasattr(database, "pool") and getattr(database, "driver", None) in DRIVERS:
            from ._engine import connect_like

            database = Connector(functools.partial(connect_like, database))
        self._database = Database(database, schema, pool_size)
        self._transactions = Database(database, schema, pool_size)
        self._limit = self._limit_without_header = 0
        self._handlers: list[Handler] = []
        self._threaded_endpoints: list[Handler] = []

    def attach(self, app: Starlette) -> None:
        """Prepares an app for guarded routes. The order of its other middleware does not matter."""

        def wrap(app: ASGIApp) -> ASGIApp:
            threaded = []
            for route in list_routes(router):
                endpoint = getattr(route, "endpoint", None)
                if endpoint in self._handlers:
                    message = f"{route.path} is not guarded: put @guard.route below the route's own decorator"
                    return functools.partial(_fail_startup, message)
                if endpoint and inspect.unwrap(endpoint) in self._threaded_endpoints:
                    threaded.append(match_path_end(route))
            return functools.partial(self._serve, app, threaded)

        router = app.router
        app.user_middleware.append(Middleware(wrap))
        watch_errors(app)
        if hasattr(app, "openapi"):
            from ._fastapi import require_header_in_openapi

            require_header_in_openapi(app)

    async def close(self) -> None:
        """Closes the guard's own pools. An attached app does this at shutdown."""
        await self._database.close()
        await self._transactions.close()

    async def _serve(self, app: ASGIApp, threaded: list[re.Pattern[str]], scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            send = close_on_shutdown(send, self.close)
        if scope["type"] != "http" or scope["method"] in SAFE_METHODS:
            return await app(scope, receive, send)
        has_key = any(name == b"idempotency-key" for name, _ in scope["headers"])
        limit = self._limit if has_key else self._limit_without_header
        exchange = scope.setdefault("payonce", {})[self] = Exchange(scope, receive, send, limit)
        if not any(path.search(scope["path"]) for path in threaded):
            return await exchange.run(app)

        async def admit(scope: Scope, receive: Receive, send: Send) -> None:
            await exchange.receive_body(limit)  # first, or slow clients could occupy every place
            async with spare_threads():
                await app(scope, receive, send)

        return await exchange.run(admit)

    def route(
        self, *, scope: Any, transaction: Any = False, recovers: bool = False, durable_claim: bool = False,
        lease: float | timedelta = 60, ttl: float | timedelta = 86400, limit: int = 1 << 20, store: Sequence[str] = (),
        key: Any = None, optional: bool = False, classify: Callable[[_http.Response], Result | None] | None = None,
    ) -> Callable[[Handler], Handler]:
        """Guards a handler. A parameter annotated with Claim receives the claim.

        scope identifies the caller: Depends(...), a function of the request, or a constant.
        transaction commits the handler's writes together with the response. Depends(get_db) or payonce.join(...) joins the
        application's SQLAlchemy session. True, or a function whose context manager commits on exit, opens claim.tx.
        durable_claim commits the claim before that transaction, as recovers does. Otherwise the claim is a lock inside it.
        key replaces the Idempotency-Key header: Depends(...) or a function of the request that returns the key or None.
        optional lets a request without a key run unguarded.
        classify tells what a response means where its status does not.
        """
        require_scope(scope)
        if not (isinstance(transaction, bool) or callable(transaction) or _is_joined(transaction)):
            raise TypeError("transaction must be Depends(get_db), payonce.join(...), True, or a function such as Session.begin")
        options = Options(
            self._database, bool(recovers), to_seconds(lease), to_seconds(ttl), limit, tuple(store), key, optional, classify,
            durable_claim=bool(durable_claim),
        )
        self._limit = max(self._limit, limit)
        if key or _is_joined(transaction):
            self._limit_without_header = max(self._limit_without_header, limit)
        if _is_joined(transaction):
            import_module("._sqlalchemy", __package__)  # it adds listeners, which is not safe while other threads use sessions
        elif callable(transaction):
            transaction = Manager(transaction)
        return lambda handler: self._wrap(handler, scope, transaction, options)

    async def _choose_transaction(self, transaction: Any, request: Request, context: dict[str, Any]) -> Transaction | None:
        if _is_joined(transaction):
            from ._sqlalchemy import SessionTransaction

            if _is_dependency(transaction):
                return SessionTransaction(context["session"], is_dependency=True)
            return SessionTransaction(await call_with_request(transaction.get_session, request), is_dependency=False)
        database = self._transactions
        if transaction is True:
            return ManagedTransaction(Manager(database.supplied.begin)) if database.supplied else PooledTransaction(database)
        return ManagedTransaction(transaction) if transaction else None

    def _wrap(self, handler: Handler, scope: Any, transaction: Any, options: Options) -> Handler:
        check_handler(handler)
        is_async, is_joined = inspect.iscoroutinefunction(handler), _is_joined(transaction)
        if transaction is True and not is_async:
            raise TypeError("transaction=True needs `async def`; for `def`, pass Depends(get_db), Session.begin or pool.connection")
        self._handlers.append(handler)
        signature = inspect.signature(handler, eval_str=True)
        claims = [name for name, parameter in signature.parameters.items() if parameter.annotation is Claim]
        injected: dict[str, str] = {}  # the parameter that has the value of each dependency

        def call(*args: Any, **kwargs: Any) -> Any:
            if is_async:
                return handler(*args, **kwargs)
            return (run_in_thread if is_joined else run_in_threadpool)(functools.partial(handler, *args, **kwargs))

        async def guarded(*args: Any, payonce_context: dict[str, Any] | None = None, **kwargs: Any) -> Any:
            # FastAPI injects the context; Starlette passes only the request.
            context = payonce_context or {"request": args[-1], "tasks": BackgroundTasks()}
            if payonce_context:
                context.update({role: kwargs[name] for role, name in injected.items()})
                kwargs = {name: value for name, value in kwargs.items() if name in signature.parameters or name not in injected.values()}
            request, tasks = context["request"], context["tasks"]
            if request.method in SAFE_METHODS:
                return await call(*args, **kwargs, **dict.fromkeys(claims))
            exchange: Exchange | None = request.scope.get("payonce", {}).get(self)
            if not exchange:
                raise RuntimeError("call guard.attach(app) before the app starts")
            owner = context.get("scope") if _is_dependency(scope) else await call_with_request(scope, request)
            chosen = await self._choose_transaction(transaction, request, context)
            if refusal := await exchange.begin(options, request, owner, context.get("key"), chosen):
                return refusal
            exchange.responds_early, attempt, raised = is_joined, exchange.attempt, True
            try:
                result = await call(*args, **kwargs, **dict.fromkeys(claims, request.scope["idempotency_claim"]))
                raised = False
            finally:
                if attempt:
                    attempt.leave_handler(raised)
            # Background tasks start when the response has been stored and sent.
            if isinstance(result, Response) and result.background not in (None, tasks):
                tasks.tasks, result.background = [result.background], None
            exchange.background, tasks.tasks = list(tasks.tasks), []
            return result

        def guarded_in_thread(*args: Any, **kwargs: Any) -> Any:
            return drive(guarded(*args, **kwargs))  # the claim and the handler share this thread

        endpoint: Handler = guarded
        if is_joined and not is_async:
            # FastAPI then applies the response model in a thread, where loading an attribute may wait for a connection.
            endpoint = guarded_in_thread
            self._threaded_endpoints.append(endpoint)
        functools.update_wrapper(endpoint, handler)
        vars(endpoint).pop("__wrapped__")  # or FastAPI would judge by the handler whether to await
        if find_spec("fastapi"):
            from ._fastapi import build_signature

            given = {"scope": scope, "key": options.key, "session": transaction}
            dependencies = {name: option for name, option in given.items() if _is_dependency(option)}
            header = None if options.key else "optional" if options.optional else "required"
            vars(endpoint)["__signature__"], injected = build_signature(signature, claims, dependencies, header, bool(transaction))
        return endpoint


async def _fail_startup(message: str, scope: Scope, receive: Receive, send: Send) -> None:
    if scope["type"] == "lifespan":  # servers take a bare exception to mean "no lifespan support"
        await receive()
        await send({"type": "lifespan.startup.failed", "message": message})
    raise RuntimeError(message)


def close_on_shutdown(send: Send, close: Callable[[], Awaitable[None]]) -> Send:
    async def forward(message: Message) -> None:
        if message["type"].startswith("lifespan.shutdown."):
            await close()
        await send(message)

    return forward
