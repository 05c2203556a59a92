"""Stores one secret response through each data layer. traced_app.py runs these cases under a tracer."""

import os
from collections.abc import AsyncIterator
from typing import Any

import payonce
import test_django
from django.http import HttpResponse
from fastapi import Depends, Response
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session
from sqlalchemy.util import greenlet_spawn
from support import AppTest, with_driver

SECRET = os.environ["SECRET"]


class TracedTest(AppTest):
    async def check(self, database: Any, transaction: Any) -> None:
        for status in (201, 402):
            self.start(database, claim_timeout=120)

            @self.route(transaction=transaction)
            async def pay(claim: payonce.Claim, status: int = status) -> Response:
                if transaction is True:
                    await claim.tx.execute("SELECT 'handler'")
                elif transaction:
                    await greenlet_spawn(getattr(claim.tx, "sync_session", claim.tx).execute, text("SELECT 'handler'"))
                return Response(SECRET, status)

            await self.expect(str(status), f"{status} replay")

    async def test_guards_own_connections(self) -> None:
        for driver in ("psycopg", "asyncpg"):
            for transaction in (False, True):
                await self.check(with_driver(driver), transaction)

    async def test_sessions(self) -> None:
        for driver, is_async in (("psycopg2", False), ("psycopg", False), ("psycopg", True), ("asyncpg", True)):
            engine = (create_async_engine if is_async else create_engine)(with_driver(driver))
            self.addAsyncCleanup(greenlet_spawn, getattr(engine, "sync_engine", engine).dispose)

            async def get_db() -> AsyncIterator[Any]:
                given = (AsyncSession if is_async else Session)(engine)  # noqa: B023
                yield given
                await greenlet_spawn(getattr(given, "sync_session", given).close)

            await self.check(engine, Depends(get_db))


class TracedViewTest(test_django.ViewCase):
    def test_views(self) -> None:
        for transaction in (False, True):
            self.key += "-next"
            self.serve(lambda request: HttpResponse(SECRET), transaction=transaction)
            self.expect("200", "200 replay", writes=1)
