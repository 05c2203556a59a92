"""What HTTP scenarios cannot show. clients/conformance runs this with a DATABASE_URL."""

import os
import unittest
import uuid
from typing import Any
from unittest.mock import AsyncMock

import asyncpg
import payonce
import psycopg
from fastapi import Depends, FastAPI
from psycopg.rows import dict_row
from psycopg_pool import ConnectionPool
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession
from starlette.applications import Starlette
from starlette.background import BackgroundTask
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

URL = os.environ["DATABASE_URL"]


class APITest(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        self.key, self.app, self.guard = str(uuid.uuid4()), FastAPI(), payonce.Guard(URL)
        self.addAsyncCleanup(self.guard.close)

    async def post(self, app: Any) -> tuple[int, bytes]:
        sent = []

        async def receive() -> Any:
            return {"type": "http.request", "body": b"{}"}

        async def send(message: Any) -> None:
            sent.append(message)

        headers = [(b"idempotency-key", self.key.encode())]
        await app({"type": "http", "method": "POST", "path": "/", "query_string": b"", "headers": headers}, receive, send)
        is_busy = b"database_unavailable" in sent[1]["body"] or b"key_in_progress" in sent[1]["body"]
        return await self.post(app) if is_busy else (sent[0]["status"], sent[1]["body"])

    async def test_starlette(self) -> None:
        mails = []

        @self.guard.route(scope=lambda request: 17)
        async def charge(request: Request, claim: payonce.Claim) -> Response:
            return Response(await request.body(), 201, background=BackgroundTask(mails.append, claim.key))

        app = Starlette(routes=[Route("/", charge, methods=["POST"])])
        self.guard.attach(app)
        self.assertEqual([await self.post(app), await self.post(app)], [(201, b"{}")] * 2)
        self.assertEqual(mails, [self.key])

    def test_openapi_requires_the_header_on_guarded_routes(self) -> None:
        self.guard.attach(self.app)
        self.app.post("/")(self.guard.route(scope="shop")(lambda: None))
        self.app.post("/login")(lambda: None)
        paths = self.app.openapi()["paths"]
        [header] = paths["/"]["post"]["parameters"]
        self.assertEqual((header["in"], header["name"], header["required"]), ("header", "Idempotency-Key", True))
        self.assertNotIn("parameters", paths["/login"]["post"])

    async def test_object_is_no_scope(self) -> None:
        self.guard.attach(self.app)
        self.app.post("/")(self.guard.route(scope=Depends(lambda: object()))(lambda: self.fail()))
        self.assertIn(b"internal_error", (await self.post(self.app))[1])

    async def test_missing_attach(self) -> None:
        self.app.post("/")(self.guard.route(scope="shop")(lambda: self.fail()))
        with self.assertRaisesRegex(RuntimeError, "attach"):
            await self.post(self.app)

    async def test_decorators_in_the_wrong_order(self) -> None:
        self.guard.attach(self.app)
        self.guard.route(scope="shop")(self.app.post("/")(lambda: self.fail()))
        with self.assertRaisesRegex(RuntimeError, "below"):
            await self.app({"type": "lifespan"}, AsyncMock(), send := AsyncMock())
        self.assertEqual(send.call_args.args[0]["type"], "lifespan.startup.failed")

    def test_invalid_options(self) -> None:
        for kind in (ConnectionPool, psycopg.AsyncConnection, AsyncSession, AsyncEngine):
            self.assertRaisesRegex(TypeError, "needs a pool", payonce.IdempotencyGuard, None, pool=object.__new__(kind), scope="shop")
        self.assertRaises(TypeError, payonce.IdempotencyGuard, None, pool=URL)
        self.assertRaises(TypeError, self.guard.route, scope=None)
        self.assertRaises(ValueError, self.guard.route, scope="shop", lease=0)
        self.assertRaisesRegex(TypeError, "async def", self.guard.route(scope="shop", transaction=True), lambda: None)
        self.assertRaises(ValueError, payonce.sql, "a; b")

    async def test_once_needs_a_transaction(self) -> None:
        conn = await asyncpg.connect(URL)
        self.addAsyncCleanup(conn.close)
        with self.assertRaises(asyncpg.NoActiveSQLTransactionError):
            await payonce.once(conn, "queue", self.key)
        self.assertRaises(TypeError, payonce.once_sync, conn, "queue", self.key)

    def test_once_sync(self) -> None:
        with psycopg.connect(URL, row_factory=dict_row) as conn:
            self.assertEqual([payonce.once_sync(conn, "queue", self.key) for _ in range(2)], [True, False])

    def test_once_without_await_is_not_true(self) -> None:
        self.assertRaisesRegex(TypeError, "await", bool, payonce.once(None, "queue", self.key))
