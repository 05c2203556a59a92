"""Runs FastAPI and Starlette handlers for payonce.testing.stand_in, with the application's data layer but none of the guard's SQL."""

import inspect
import json
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext, suppress
from typing import Any

from starlette.requests import Request
from starlette.responses import Response

from .._core import http, switch
from .._core.attempt import Attempt, Options
from .._core.claim import Claim
from .._core.threads import T, drive, enter
from .._postgres.statements import Call, unwrap_session
from .._transactions.base import Ending, RollbackError, Transaction


class _PlainTransaction(Transaction):
    """A context manager that commits on exit."""

    def __init__(self, open_manager: Callable[[], Any]) -> None:
        self._open, self._exit = open_manager, AsyncExitStack()

    def was_used(self) -> bool:
        return True

    async def start(self, claim: Claim) -> None:
        claim.tx = await self._exit.enter_async_context(enter(self._open()))

    async def commit(self, close: Call | None) -> Ending:
        await self._exit.aclose()
        return Ending.CONFIRMED

    async def rollback(self) -> None:
        with suppress(RollbackError):
            async with self._exit:
                raise RollbackError


class _NoConnection:
    def __getattr__(self, name: str) -> Any:
        raise AttributeError("the stand-in opens no connection for transaction=True: pass one, or a mock, as stand_in(tx=...)")


@asynccontextmanager
async def _manage_fake(session: Any) -> AsyncIterator[Any]:
    async def end(name: str) -> None:
        method = getattr(session, name, None)
        if method and getattr(method, "called", False) is not True:  # a test may assert that its mock was called once
            result = method()
            if inspect.isawaitable(result):
                await result

    try:
        yield session
    except RollbackError:
        await end("rollback")
        raise
    await end("commit")


def _is_real(session: object) -> bool:
    """A mock with a spec passes isinstance."""
    return any(kind.__module__.startswith("sqlalchemy.") for kind in type(session).__mro__)


def join_session(session: Any, is_dependency: bool) -> Transaction:
    if not _is_real(session):
        return _PlainTransaction(lambda: _manage_fake(session))
    from .._transactions.session import SessionTransaction

    return SessionTransaction(session, is_dependency)


def open_transaction(open_manager: Callable[[], Any] | None) -> Transaction:
    """Stands in for a function given as transaction=, or for transaction=True if there is none."""
    return _PlainTransaction(open_manager or (lambda: nullcontext(_NoConnection() if switch.tx is None else switch.tx)))


class DirectCall:
    """A call of a handler that no guard's middleware has seen. What the handler returns or raises ends the transaction."""

    def __init__(self, options: Options, transaction: Transaction | None, session: Any, request: Request | None) -> None:
        self._attempt, self._request = Attempt(options, transaction), request
        session = unwrap_session(session) if _is_real(session) else None
        self._session = getattr(session, "sync_session", session)
        self._blocks = session is not None and session is self._session

    def run_sync(self, handle: Callable[[Claim], T]) -> T:
        claim = drive(self._begin())
        try:
            result = handle(claim)
        except BaseException:
            drive(self._attempt.abort())
            raise
        drive(self._finish(result))
        return result

    async def run(self, handle: Callable[[Claim], Coroutine[Any, Any, T]]) -> T:
        claim = await self._step(self._begin())
        try:
            result = await handle(claim)
        except BaseException:
            await self._step(self._attempt.abort())
            raise
        await self._step(self._finish(result))
        return result

    async def _step(self, work: Coroutine[Any, Any, T]) -> T:
        """Synchronous work stays in the test's thread, as SQLite demands, even if the test is asynchronous."""
        return drive(work) if self._blocks else await work

    async def _begin(self) -> Claim:
        request = self._request
        key = request.headers.get("idempotency-key") if request and "headers" in request.scope else None
        if await self._attempt.begin_stand_in(key):
            raise RuntimeError("the route's transaction did not begin; the logger payonce has the reason")
        if request:
            request.scope["idempotency_claim"] = self._attempt.claim
        return self._attempt.claim

    async def _finish(self, result: Any) -> None:
        self._attempt.leave_handler(raised=False)
        session = self._session
        if session is not None:  # the test reads the returned objects after this commit, and FastAPI would have read them before it
            expires, session.expire_on_commit = session.expire_on_commit, False
        try:
            if await self._attempt.finish(_describe(result)):
                raise RuntimeError("the route's transaction did not commit; the logger payonce has the reason")
        finally:
            if session is not None:
                session.expire_on_commit = expires


def _describe(result: Any) -> http.Response:
    """Approximates the response, for the route's classify function."""
    if isinstance(result, Response):
        return http.Response(result.status_code, dict(result.headers), bytes(getattr(result, "body", b"")))
    try:
        body = json.dumps(result, default=lambda value: value.model_dump() if hasattr(type(value), "model_dump") else str(value))
    except (TypeError, ValueError):
        body = "null"
    return http.Response(200, {}, body.encode())
