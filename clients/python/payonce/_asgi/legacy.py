"""The application-wide middleware."""

import inspect
import sys
from collections.abc import Sequence
from typing import Any

from starlette.requests import Request
from starlette.types import ASGIApp, Receive, Scope, Send

from .._claims.options import Options
from .._core.errors import log
from .._core.http import SAFE_METHODS
from .._core.private import require_members
from .._postgres.database import Database
from .._transactions import writes
from .exchange import Exchange, call_with_request
from .guard import call_before
from .routes import has_yield


class IdempotencyGuard:
    """Guards every request except GET, HEAD, OPTIONS and TRACE.

    It runs before FastAPI's dependencies, so a dependency that authenticates the caller has not run yet. Prefer Guard, which runs
    after the dependencies.

    Unlike Guard, it leaves a request unguarded if its scope is None, and stores a 408 response for replay.
    """

    def __init__(
        self, app: ASGIApp, *, pool: Any, scope: Any, recovers: bool = False, lease: float = 60, ttl: float = 86400,
        limit: int = 1 << 20, store: Sequence[str] = (), schema: str = "guard", html_refusals: bool = True,
    ) -> None:
        if "fastapi" in sys.modules:
            require_members("fastapi")
        self.app, self.scope = app, scope
        self._options = Options(
            Database(pool, schema), bool(recovers), float(lease), float(ttl), limit, store, store_408=True,
            html_refusals=html_refusals,
        )
        self._warned = False
        writes.listen()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            send = call_before(send, "lifespan.shutdown.", self._close)
        if scope["type"] != "http" or scope["method"] in SAFE_METHODS:
            return await self.app(scope, receive, send)
        request = Request(scope)
        owner = await call_with_request(self.scope, request)
        if owner is None:
            if not self._warned:
                self._warned = True
                log.warning("a request without a scope is not guarded; payonce.Guard rejects such requests")
            return await self.app(scope, receive, send)
        exchange = Exchange(scope, receive, send, self._options.limit)
        exchange.advice = "add IdempotencyGuard after the middleware that commits, so that the guard wraps it"
        token = writes.request_sessions.set(writes.Sessions())
        try:
            refusal = await exchange.begin(self._options, request, [owner])
            return await exchange.run(refusal or self.app, lambda: not self._may_commit_later(scope))
        finally:
            writes.request_sessions.reset(token)

    async def _close(self) -> None:
        self._options.database.close()

    def _may_commit_later(self, scope: Scope) -> bool:
        """Reports whether custom middleware or a dependency with yield may still commit or roll back after the response."""
        app: Any = self.app
        while not hasattr(app, "routes"):
            if not type(app).__module__.startswith(("starlette.", "fastapi.", "payonce.")):
                return True
            app = getattr(app, "app", None)
        dependant = getattr(scope.get("route"), "dependant", None)
        return has_yield(dependant) if dependant else not inspect.isroutine(scope.get("endpoint"))
