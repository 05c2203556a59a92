"""An unguarded route of FastAPI or Starlette behaves the same with and without the package."""

import asyncio
import unittest
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from contextvars import ContextVar
from typing import Any
from unittest.mock import patch

import payonce
from fastapi import APIRouter, FastAPI
from starlette.applications import Starlette
from starlette.background import BackgroundTask
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse
from starlette.routing import Route
from support import URL, AppTest

audit: ContextVar[str] = ContextVar("audit", default="unset")
JOINED = payonce.join(lambda request: request.state.db)


class Shop:
    """An app whose unguarded route ends in the given way. It records all that the app and its server can observe."""

    def __init__(self, kind: type[Starlette], ending: str, is_guarded: bool) -> None:
        self.seen: list[object] = []
        self.ending, self.entered = ending, asyncio.Event()
        self.app = kind(routes=[Route("/notes/orders", self.handle, methods=["POST"])], lifespan=self.live)
        if is_guarded:
            guard = payonce.Guard(URL, claim_timeout=120)
            guard.attach(self.app)
            self.app.add_route("/orders", guard.route(scope="shop", transaction=JOINED)(lambda request: None), ["POST"])

    @asynccontextmanager
    async def live(self, app: Starlette) -> AsyncIterator[None]:
        yield
        self.seen.append("shut down")

    async def handle(self, request: Request) -> Response:
        audit.set("set")
        self.seen.append(("same task", asyncio.current_task() is self.request))
        self.seen.extend([chunk async for chunk in request.stream()])
        self.entered.set()
        if self.ending == "raises":
            raise ZeroDivisionError
        if self.ending == "streams":
            return StreamingResponse(self.stream())
        if self.ending in ("client leaves", "is cancelled"):
            self.seen.append(await request.receive())
        return Response(b"noted", 201, background=BackgroundTask(self.seen.append, "background task"))

    async def stream(self) -> AsyncIterator[bytes]:
        for chunk in (b"a", b"b"):
            self.seen.append("produced")
            yield chunk

    async def send(self, message: dict[str, Any]) -> None:
        self.seen.append(message)

    async def serve(self) -> None:
        async def receive() -> dict[str, Any]:
            message = await messages.get()
            self.seen.append(("received", message))
            return message

        messages: asyncio.Queue[dict[str, Any]] = asyncio.Queue()
        for chunk in (b"1", b"2"):
            messages.put_nowait({"type": "http.request", "body": chunk, "more_body": chunk == b"1"})
        if self.ending == "client leaves":
            messages.put_nowait({"type": "http.disconnect"})
        scope = {"type": "http", "method": "POST", "path": "/notes/orders", "query_string": b""}
        try:
            await self.app({**scope, "headers": [(b"idempotency-key", b"k")]}, receive, self.send)
        except BaseException as error:
            self.seen.append(type(error))
        self.seen.append(audit.get())

    async def observe(self) -> list[object]:
        events: asyncio.Queue[dict[str, str]] = asyncio.Queue()
        replies: asyncio.Queue[dict[str, str]] = asyncio.Queue()
        lifespan = asyncio.create_task(self.app({"type": "lifespan"}, events.get, replies.put))
        await events.put({"type": "lifespan.startup"})
        self.seen.append(await replies.get())
        self.request = asyncio.create_task(self.serve())
        await self.entered.wait()
        if self.ending != "is cancelled":
            await self.request
        await events.put({"type": "lifespan.shutdown"})
        self.seen.append(await replies.get())
        self.request.cancel()
        await asyncio.gather(self.request, lifespan)
        return self.seen


class TwinTest(unittest.IsolatedAsyncioTestCase):
    async def test_unguarded_route_is_unchanged(self) -> None:
        for kind in (FastAPI, Starlette):
            for ending in ("returns", "streams", "raises", "client leaves", "is cancelled"):
                with self.subTest(kind.__name__, ending=ending):
                    plain, guarded = [await Shop(kind, ending, is_guarded).observe() for is_guarded in (False, True)]
                    self.assertEqual(guarded, plain)
                    self.assertIn("set", plain)
                    self.assertEqual(asyncio.CancelledError in plain, ending == "is cancelled")


class ThreadGateTest(AppTest):
    async def test_only_guarded_routes_wait_for_a_thread(self) -> None:
        router, mounted = APIRouter(), FastAPI()
        for owner, path in ((router, "/orders"), (mounted, "/carts"), (self.app, "/refunds")):
            owner.post(path)(self.guard.route(scope="shop", transaction=JOINED)(lambda: None))
        self.app.include_router(router, prefix="/v1")
        self.app.mount("/v2", mounted)
        for method, path, root, is_gated in (
            ("POST", "/refunds", "", True), ("POST", "/api/refunds", "/api", True), ("POST", "/v2/carts", "", True),
            ("POST", "/v1/orders", "", True), ("PUT", "/refunds", "", False), ("POST", "/notes/refunds", "", False),
        ):
            scope = {"type": "http", "method": method, "path": path, "root_path": root, "headers": []}
            with patch("payonce._asgi.guard.Exchange.run") as run:
                await self.app(scope, None, None)
            self.assertEqual(bool(run.call_args.args[1]), is_gated, scope)
