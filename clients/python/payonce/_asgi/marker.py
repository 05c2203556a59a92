"""The point in an ASGI app's middleware at which successes are stored."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import nullcontext
from typing import Any

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from .._claims.departure import Departure
from .._core.http import SAFE_METHODS
from .._core.threads import shield

_NAME = "payonce.passage"


class Passage(Departure):
    """One request's messages, as they pass the marker."""

    def __init__(self, scope: Scope, receive: Receive, send: Send) -> None:
        super().__init__()
        self.is_claimed = self._is_replaced = False
        self.has_failed_outside = False
        """True if a message had passed the marker when sending it failed, as it may after a disconnect."""
        self.last_steps: list[Callable[[], Awaitable[None]]] = []
        """What runs once the app inside the marker has ended, and its attempts have ended too."""
        self.has_body: bool = bool((outer := find_passage(scope)) and outer.has_body)  # even without Content-Length
        self._scope, self._receive, self._send, self._has_passed = scope, receive, send, asyncio.Event()

    async def receive(self) -> Message:
        message = await self._receive()
        self.has_body |= bool(message.get("body"))
        if self.is_claimed and message["type"] == "http.disconnect":
            await self._has_passed.wait()  # otherwise middleware would drop the response to work that is done
        return message

    async def send(self, message: Message) -> None:
        other = await self.settle(message) if message["type"] == "http.response.start" else None
        try:
            if other:
                self._is_replaced = True
                await other(self._scope, self._receive, self._send)
            if not self._is_replaced:
                await self._send(message)
        except Exception:
            self.has_failed_outside = True
            raise

    async def settle(self, start: Message) -> Any:
        """Calls leave with the message that starts a response, which is empty if none will pass."""
        start["headers"] = list(start.get("headers", ()))
        headers = ((name.decode("latin-1"), value.decode("latin-1")) for name, value in start["headers"])
        with shield() if self._held else nullcontext():
            other = await self.leave(start.get("status"), headers)
        self._has_passed.set()
        return other


def find_passage(scope: Scope) -> Passage | None:
    """Returns the request's passage through the innermost marker so far."""
    return scope.get(_NAME)


class StoreResponses:
    """ASGI middleware that marks where the success of a route without a transaction is stored.

    Without it, that happens outside all middleware. Add it inside a timeout, and outside any middleware that commits.
    """

    def __init__(self, app: ASGIApp) -> None:
        self.app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or scope["method"] in SAFE_METHODS:
            return await self.app(scope, receive, send)
        outer, passage = find_passage(scope), Passage(scope, receive, send)
        scope[_NAME] = passage
        try:
            await self.app(scope, passage.receive, passage.send)
        finally:
            scope[_NAME] = outer  # this also ends a reference cycle
            passage.shut()
            await passage.settle({})
            while passage.last_steps:
                await passage.last_steps.pop()()


class OutermostMarker(StoreResponses):
    """The first middleware of each attached app. It leaves the storing to a marker or an app around this one."""

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if not (outer := find_passage(scope)):
            is_mounted = "router" in scope  # Exchange.begin then reports that the other app is not attached
            return await (self.app if is_mounted else super().__call__)(scope, receive, send)
        has_responded = False

        async def forward(message: Message) -> None:
            nonlocal has_responded
            has_responded = True
            await send(message)

        try:
            await self.app(scope, receive, forward)
        finally:
            if not has_responded:  # this app's error handler comes next, and may send a status below 400
                await outer.settle({})
