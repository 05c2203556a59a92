"""The ASGI side: records the request body and holds back the response of a claimed request."""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from uuid import UUID

import anyio
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from ._attempt import Attempt, Options
from ._database import log
from ._http import build_problem, read_key


class Exchange:
    """Passes everything through until begin claims a key."""

    def __init__(self, scope: Scope, receive: Receive, send: Send, limit: int) -> None:
        self.background: list[Callable[[], Awaitable[None]]] = []
        self.raised = False
        self._scope, self._receive, self._send, self._limit = scope, receive, send, limit
        self._body = bytearray()
        self._has_body = self._disconnected = False
        self._unread: deque[Message] = deque()
        self._held: list[Message] = []
        self._attempt: Attempt | None = None

    async def begin(self, options: Options, request: Request, owner: object) -> Response | None:
        """Claims the request's key, or returns what to send instead of running the handler."""
        if "idempotency_claim" in request.scope:
            raise RuntimeError("this request is guarded twice")
        if not isinstance(owner, str | int | UUID) or isinstance(owner, bool) or owner == "":
            is_empty = owner is None or owner == ""
            log.error("scope must be a str, int or UUID that identifies the caller; got %r", owner if is_empty else type(owner))
            return build_problem("scope_missing" if is_empty else "failed")
        key = read_key(request)
        if isinstance(key, Response):
            return key
        if int(request.headers.get("content-length", 0)) > options.limit:
            return build_problem("body_too_large")
        while not (self._has_body or self._disconnected) and len(self._body) <= options.limit:
            self._unread.append(await self._record())
        if len(self._body) > options.limit:
            return build_problem("body_too_large")
        if not self._has_body:
            return build_problem("body_malformed")
        if not self._body and int(request.headers.get("content-length", 0)):
            raise RuntimeError("earlier middleware has consumed the body, so retries cannot be compared")
        attempt = Attempt(options, request, str(owner), key, bytes(self._body))
        with anyio.CancelScope(shield=True):
            refusal = await attempt.begin()
        if not refusal:
            self._attempt = attempt
            # Extensions such as pathsend would bypass the stored body.
            extensions = request.scope.get("extensions") or {}
            request.scope["extensions"] = {name: value for name, value in extensions.items() if not name.startswith("http.response.")}
        return refusal

    async def run(self, app: ASGIApp, can_finish_early: Callable[[], bool] = lambda: False) -> None:
        """Runs the app. The response normally leaves when it returns, after its sessions have committed."""

        async def send(message: Message) -> None:
            if not self._attempt:
                await self._send(message)
                return
            self._held.append(message)
            if self._has_response() and can_finish_early():
                await self._respond()

        try:
            await app(self._scope, self._deliver, send)
            if self._has_response():
                await self._respond()
        finally:
            if self._attempt:
                await self._finish(Response(status_code=500))
        for task in self.background:
            await task()

    async def _record(self) -> Message:
        message = await self._receive()
        if message["type"] == "http.request":
            self._body += message.get("body", b"")[: self._limit + 1 - len(self._body)]
            self._has_body = not message.get("more_body")
        else:
            self._disconnected = True
        return message

    async def _deliver(self) -> Message:
        if self._unread:
            return self._unread.popleft()
        if self._attempt:
            await asyncio.Event().wait()  # a disconnect must not stop the work
        return await self._record()

    def _has_response(self) -> bool:
        return bool(self._held) and self._held[-1]["type"] == "http.response.body" and not self._held[-1].get("more_body")

    async def _finish(self, response: Response) -> Response:
        attempt, self._attempt, self._held = self._attempt, None, []
        if attempt:
            with anyio.CancelScope(shield=True):
                response = await attempt.finish(response, self.raised)
        return response

    async def _respond(self) -> None:
        own = Response(b"".join(part.get("body", b"") for part in self._held), self._held[0]["status"])
        own.raw_headers = list(self._held[0].get("headers", ()))
        response = await self._finish(own)
        if response is not own:
            self.background.clear()
        await response(self._scope, self._receive, self._send)
