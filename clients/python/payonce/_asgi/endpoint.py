"""The function that FastAPI or Starlette calls in place of a guarded handler."""

import functools
import inspect
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from contextvars import ContextVar
from dataclasses import dataclass
from importlib.util import find_spec
from typing import Any

from starlette.background import BackgroundTasks
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from .._claims.attempt import enclosing
from .._claims.claim import Claim
from .._claims.decorators import Handler, check_handler, name_handler, read_signature
from .._claims.nesting import Running
from .._claims.options import Options
from .._claims.transaction import Transaction
from .._core import switch
from .._core.errors import log
from .._core.http import SAFE_METHODS
from .._core.private import require_members
from .._core.scope import check_scope, report_option_errors
from .._core.threads import drive, find_loop, is_in_loop, run_in_loop, run_in_thread
from .._transactions.choice import join_session, open_transaction
from .exchange import call_with_request, find_exchanges
from .routes import has_yield
from .stand_in import DirectCall
from .tasks import PostponedTasks, list_uploads

_running: ContextVar[Running | None] = ContextVar("payonce_running", default=None)


@dataclass(frozen=True)
class _Join:
    get_session: Callable[[Request], Any]


def join(get_session: Callable[[Request], Any]) -> Any:
    """Returns a value for transaction= that makes the guard use an existing SQLAlchemy session.

    get_session takes the request and returns the session, for example one that middleware has opened.
    """
    return _Join(get_session)


def is_depends(option: object) -> bool:
    return hasattr(option, "dependency")


def unwrap_alias(option: Any) -> Any:
    """Returns the Depends(...) of an alias such as Annotated[Session, Depends(get_db)], and any other option as it is."""
    return next(filter(is_depends, reversed(getattr(option, "__metadata__", ()))), option)


def joins_session(transaction: object) -> bool:
    return is_depends(transaction) or isinstance(transaction, _Join)


def _is_routed(args: Sequence[Any], context: object) -> bool:
    """Reports whether FastAPI or Starlette made the call, as opposed to code that calls the handler directly."""
    scope = args[-1].scope if args and isinstance(args[-1], Request) else {}
    is_nested = (outer := _running.get()) and outer.is_active and outer.claim is scope.get("idempotency_claim")
    return bool(context) or not (is_nested or {"endpoint", "payonce"}.isdisjoint(scope))


def _find_status(route: Any) -> int:
    """Returns the status with which a FastAPI route sends plain data."""
    kind = getattr(route, "response_class", None)
    is_redirect = isinstance(kind, type) and issubclass(kind, RedirectResponse)
    return getattr(route, "status_code", None) or (307 if is_redirect else 200)


class Endpoint:
    """Wraps one guarded handler. `guard` serves only as the dictionary key under which the ASGI scope holds the request's Exchange."""

    def __init__(self, guard: object, handler: Handler, scope: list[Any], transaction: Any, options: Options) -> None:
        check_handler(handler)
        self._is_async, self._is_joined = inspect.iscoroutinefunction(handler), joins_session(transaction)
        if transaction is True and not self._is_async:
            raise TypeError("transaction=True needs `async def`; for `def`, pass Depends(get_db), Session.begin or pool.connection")
        self._guard, self._handler, self._name = guard, handler, name_handler(handler)
        self._scope, self._transaction, self._options = scope, transaction, options
        self._signature = read_signature(handler)
        self._claims = [name for name, parameter in self._signature.parameters.items() if parameter.annotation is Claim]
        self._injected: dict[str, str] = {}  # maps each option that is a dependency to the parameter with its value
        self._has_checked_tasks = False
        self.function = self._build_function()
        if find_spec("fastapi"):
            self._declare_dependencies()

    def _build_function(self) -> Handler:
        async def guarded(*args: Any, payonce_context: dict[str, Any] | None = None, **kwargs: Any) -> Any:
            if _is_routed(args, payonce_context):
                return await self._serve(args, kwargs, payonce_context)
            return await self._call_directly(args, kwargs, {})

        def guarded_def(*args: Any, payonce_context: dict[str, Any] | None = None, **kwargs: Any) -> Any:
            """Wraps a `def` handler, and runs the claim in its thread.

            The wrapper is a plain `def`, so that FastAPI validates its result in a worker thread. In the event loop,
            reading an ORM attribute could block on the database.
            """
            if not _is_routed(args, payonce_context):
                return self._call_directly(args, kwargs, {})
            work = self._serve(args, kwargs, payonce_context)
            return work if find_loop() and not self._is_joined else drive(work)  # an async decorator awaits it

        function: Handler = guarded if self._is_async else guarded_def
        functools.update_wrapper(function, self._handler)
        vars(function).pop("__wrapped__")  # otherwise FastAPI would inspect the handler to decide whether to await
        vars(function)["_payonce_options"] = self._options
        return function

    def _declare_dependencies(self) -> None:
        from .fastapi import build_signature

        require_members("fastapi")
        given = {f"scope{number}": part for number, part in enumerate(self._scope)}
        given |= {"key": self._options.key, "fingerprint": self._options.fingerprint, "session": self._transaction}
        given["note"] = self._options.note
        dependencies = {role: option for role, option in given.items() if is_depends(option)}
        signature, self._injected = build_signature(self._signature, self._claims, dependencies, self._options, bool(self._transaction))
        vars(self.function)["__signature__"] = signature

    async def _serve(self, args: Sequence[Any], kwargs: dict[str, Any], given: dict[str, Any] | None) -> Any:
        # FastAPI injects the context; Starlette passes only the request.
        context = given or {"request": args[-1], "tasks": BackgroundTasks()}
        if given:
            context.update({role: kwargs[name] for role, name in self._injected.items()})
            own, injected = self._signature.parameters, self._injected.values()
            kwargs = {name: value for name, value in kwargs.items() if name in own or name not in injected}
        request, tasks = context["request"], context["tasks"]
        if request.method in SAFE_METHODS:
            return await self._call(args, kwargs, None)
        exchange = find_exchanges(request.scope).get(self._guard)
        if not exchange:
            if not switch.is_on:
                raise RuntimeError(f"call guard.attach(app) before the app starts; or, {switch.HINT}")
            direct = functools.partial(self._call_directly, args, kwargs, context)
            return await (direct() if self._is_async else run_in_thread(direct))
        owner: list[object] = []
        with report_option_errors("scope") if switch.is_on else nullcontext():
            for number, part in enumerate(self._scope):
                owner.append(context[f"scope{number}"] if is_depends(part) else await call_with_request(part, request))
            if switch.is_on and not self._options.optional:
                check_scope(owner)
        transaction = await self._choose_transaction(request, context)
        if transaction:  # middleware may run the endpoint in another task than the exchange
            transaction.watch(context.get("is_task_cancelled", exchange.is_task_cancelled))
        exchange.responds_early = self._is_joined
        if refusal := await exchange.begin(self._options, request, owner, context, transaction, self._name):
            tasks.tasks = []  # dependencies have queued these for a handler that will not run
            return refusal
        attempt = exchange.attempt
        if transaction:
            enclosing.set(attempt)
        _running.set(running := Running(self._options, bool(transaction), request.scope["idempotency_claim"]))
        try:
            with running:
                result = await self._call(args, kwargs, running.claim)
        except BaseException as error:
            if attempt:
                attempt.leave_handler(error)
            raise
        if attempt:
            attempt.leave_handler(raised=False)
            if isinstance(result, Response):
                attempt.returned = result.status_code, result.headers.get("location")
            else:  # Starlette has no status for plain data, which a decorator must convert
                chosen = context["response"].status_code if given else 200
                attempt.returned = chosen or _find_status(request.scope.get("route")), None
        if isinstance(result, Response) and result.background not in (None, tasks):
            tasks.tasks, result.background = [result.background], None
        if tasks.tasks:
            uploads = await run_in_loop(list_uploads(request))
            exchange.tasks = PostponedTasks(tasks.tasks, uploads, attempt, self._name)
            tasks.tasks = []
            self._warn_about_tasks(getattr(request.scope.get("route"), "dependant", None))
        return result

    def _warn_about_tasks(self, dependant: Any) -> None:
        if dependant and not self._has_checked_tasks and has_yield(dependant):
            self._has_checked_tasks = True
            message = "the background tasks of %s run after its dependencies with yield have closed, so a task needs its own session"
            log.warning(message, self._name)

    def _call(self, args: Sequence[Any], kwargs: dict[str, Any], claim: Claim | None) -> Any:
        call = functools.partial(self._handler, *args, **kwargs, **dict.fromkeys(self._claims, claim))
        if self._is_async:
            return call()
        return run_in_threadpool(call) if is_in_loop() else run_in_thread(call)

    async def _choose_transaction(self, request: Request, context: dict[str, Any]) -> Transaction | None:
        transaction = self._transaction
        if not self._is_joined:
            return open_transaction(transaction, self._options.database) if transaction else None
        is_dependency = is_depends(transaction)
        session = context["session"] if is_dependency else await call_with_request(transaction.get_session, request)
        return join_session(session, is_dependency)

    def _call_directly(self, args: Sequence[Any], kwargs: dict[str, Any], context: dict[str, Any]) -> Any:
        """Runs the handler for a test or a guarded handler that calls it. An async handler gives a coroutine."""
        handler, transaction = self._handler, self._transaction
        given = self._signature.bind_partial(*args, **kwargs).arguments

        def call(claim: Claim) -> Any:
            return handler(*args, **kwargs, **{name: claim for name in self._claims if name not in given})

        if (outer := _running.get()) and outer.is_active:
            return call(outer.share_claim(self._name, self._options, bool(transaction)))
        if not switch.is_on:
            raise RuntimeError(f"{handler.__name__} is guarded, but was called directly instead of through its app; {switch.HINT}")
        request = context.get("request") or next((value for value in given.values() if isinstance(value, Request)), None)
        session = context.get("session", given.get(self._injected.get("session", "")))
        if isinstance(transaction, _Join) and request and not inspect.iscoroutinefunction(transaction.get_session):
            session = transaction.get_session(request)
        chosen = open_transaction(transaction, self._options.database) if transaction and not self._is_joined else None
        direct = DirectCall(self._options, chosen if session is None else join_session(session, is_dependency=False), session, request)
        return direct.run(call, True) if self._is_async else drive(direct.run(call, False))
