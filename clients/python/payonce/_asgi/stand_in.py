"""Runs a FastAPI or Starlette handler that a test calls directly, under payonce.testing.stand_in."""

import json
from collections.abc import Callable, Coroutine
from typing import Any

from starlette.requests import Request
from starlette.responses import Response

from .._claims.attempt import Attempt
from .._claims.claim import Claim
from .._claims.options import Options
from .._claims.transaction import Transaction
from .._core import http
from .._core.threads import drive
from .._postgres.statements import unwrap_session
from .._transactions.choice import is_real


class DirectCall:
    """Runs a handler without the guard's middleware, for a test. The transaction ends as soon as the handler returns or raises."""

    def __init__(self, options: Options, transaction: Transaction | None, session: Any, request: Request | None) -> None:
        self._attempt, self._request = Attempt(options, transaction), request
        session = unwrap_session(session) if is_real(session) else None
        self._session = getattr(session, "sync_session", session)
        self._blocks = session is not None and session is self._session

    async def run(self, handle: Callable[[Claim], Any], is_async: bool) -> Any:
        claim = await self._step(self._begin())
        try:
            result = await handle(claim) if is_async else handle(claim)
        except BaseException:
            await self._step(self._attempt.abort())
            raise
        await self._step(self._finish(result))
        return result

    async def _step[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Runs one step. With a synchronous session, the step stays in the test's thread even in an async test, as SQLite requires."""
        return drive(work) if self._blocks else await work

    async def _begin(self) -> Claim:
        request = self._request
        key = request.headers.get("idempotency-key") if request and "headers" in request.scope else None
        if await self._attempt.begin_stand_in(key):
            raise RuntimeError("the route's transaction did not begin; the logger payonce has the reason")
        return self._attempt.claim

    async def _finish(self, result: Any) -> None:
        self._attempt.leave_handler(raised=False)
        session = self._session
        if session is not None:  # do not expire the returned objects, which the test reads after this commit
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
