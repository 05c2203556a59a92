"""Counts the orders of shops whose middleware commits, after a failed commit, a crash and a disconnect."""

import asyncio
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from typing import Any
from unittest.mock import AsyncMock, patch

import middleware_shops
import payonce
import psycopg
from fastapi import Depends
from middleware_shops import SHOPS, build_shop, read_recipe, send_order
from payonce._claims.key import Key
from sqlalchemy import create_engine, event, text
from sqlalchemy.orm import Session
from support import AppTest, create_database, wait_until, with_driver

IN_DOUBT = "409 outcome_unknown"
# While the table faults has a row, the commit of an order fails.
TABLES = """
CREATE TABLE orders (id text);
CREATE TABLE faults ();
CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF EXISTS (SELECT FROM faults) THEN RAISE serialization_failure; END IF;
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON orders INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fail()"""


class RecipeTest(AppTest):
    @classmethod
    def setUpClass(cls) -> None:
        stack = ExitStack()
        cls.addClassCleanup(stack.close)
        cls.url = stack.enter_context(create_database())
        cls.db = stack.enter_context(psycopg.connect(cls.url, autocommit=True))
        cls.db.execute(payonce.sql())
        cls.db.execute(TABLES)
        # After a failed commit, fastapi-sqlalchemy leaves its session open.
        stack.callback(cls.db.execute, """SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
                                           WHERE datname = current_database() AND pid <> pg_backend_pid()""")

    def serve(self, app: Any, path: str = "/reservations") -> None:
        self.db.execute("DELETE FROM orders; DELETE FROM faults; DELETE FROM guard.idempotency_keys")
        self.app, self.key = lambda scope, *channels: app({**scope, "path": path}, *channels), "1"

    def open_shop(self, name: str) -> None:
        app, guard, engine = build_shop(name, self.url)
        self.addAsyncCleanup(guard.close)
        (self.addAsyncCleanup if engine.dialect.is_async else self.addCleanup)(engine.dispose)
        self.engine = getattr(engine, "sync_engine", engine)
        self.serve(app)

    def count_orders(self) -> int:
        return self.db.execute("SELECT count(*) FROM orders").fetchone()[0]

    async def retry(self) -> tuple[str, int]:
        """Sends the request again after its lease, and returns the response and the number of orders."""
        self.db.execute("DELETE FROM faults; UPDATE guard.idempotency_keys SET lease_until = locked_at")
        return await self.post(), self.count_orders()

    async def test_commit_succeeds(self) -> None:
        for name in SHOPS:
            with self.subTest(name), self.assertNoLogs("payonce"):
                self.open_shop(name)
                await self.expect("201", "201 replay")
                self.assertEqual(self.count_orders(), 1)

    async def test_commit_fails_once(self) -> None:
        for name in SHOPS:
            with self.subTest(name):
                self.open_shop(name)
                self.db.execute("INSERT INTO faults DEFAULT VALUES")
                self.assertRegex(await self.post(), "^500")
                self.assertEqual(await self.retry(), ("201", 1) if name == "printed" else (IN_DOUBT, 0))

    async def test_storing_fails(self) -> None:
        for name in SHOPS[1:]:
            with self.subTest(name):
                self.open_shop(name)
                with patch.object(Key, "record", side_effect=ConnectionError):
                    await self.expect("500 outcome_unknown")
                self.assertEqual(await self.retry(), (IN_DOUBT, 1))

    async def test_process_is_killed(self) -> None:
        cases = [(name, "before_commit", (IN_DOUBT, 0)) for name in SHOPS[2:4]]
        cases += [("printed-defaults", "after_commit", (IN_DOUBT, 1)), ("printed", "after_commit", ("201 replay", 1))]
        cases += [("printed-defaults", "before_commit", (IN_DOUBT, 0)), ("printed", "before_commit", ("201", 1))]
        for name, moment, result in cases:
            with self.subTest(name, moment=moment):
                self.open_shop(name)
                command = [sys.executable, middleware_shops.__file__, self.url, name, moment]
                killed = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True)
                self.assertEqual((killed.returncode, killed.stdout), (-signal.SIGKILL, ""), killed.stderr)
                self.assertEqual(await self.retry(), result)

    async def leave_during_the_handler(self, is_cancelled: bool) -> None:
        def is_waiting() -> int:
            return self.db.execute("SELECT FROM pg_locks WHERE relation = 'orders'::regclass AND NOT granted").rowcount

        has_left = asyncio.Event()
        with psycopg.connect(self.url) as blocker:
            blocker.execute("LOCK TABLE orders")
            request = asyncio.create_task(send_order(self.app, AsyncMock(), has_left))
            await asyncio.to_thread(wait_until, is_waiting)
            has_left.set()
            if is_cancelled:  # some servers cancel the request's task
                request.cancel()
        with suppress(asyncio.CancelledError):
            await request
        await asyncio.to_thread(wait_until, lambda: not self.engine.pool.checkedout())

    async def test_client_disconnects(self) -> None:
        for name in SHOPS[:4]:
            with self.subTest(name):
                self.open_shop(name)
                await self.leave_during_the_handler(is_cancelled=False)
                self.assertEqual(await self.retry(), ("201 replay", 1))

    async def test_server_cancels_the_request(self) -> None:
        self.open_shop("fastapi-async-sqlalchemy")
        await self.leave_during_the_handler(is_cancelled=True)
        self.assertIn(await self.retry(), [(IN_DOUBT, 0), ("201 replay", 1)])

    async def test_own_session_commits_with_the_response(self) -> None:
        def get_db() -> Iterator[Session]:
            with Session(engine) as db:
                yield db

        def crash(connection: Any, *_: Any) -> None:
            self.assertEqual(self.count_orders(), 0)
            raise RuntimeError("the request dies after the unit's commit")

        engine = create_engine(with_driver("psycopg", self.url))
        self.addCleanup(engine.dispose)
        self.start(self.url)
        names = {"app": self.app, "guard": self.guard, "get_db": get_db, "current_caller": lambda: "shop"}
        names |= {"Depends": Depends, "Session": Session, "text": text}
        exec(read_recipe("fastapi.md", "def subscribe"), names)
        self.serve(self.app, "/subscriptions")
        event.listen(engine, "release_savepoint", crash)
        await self.expect("500")
        self.assertIsInstance(self.error, RuntimeError)
        event.remove(engine, "release_savepoint", crash)
        self.db.execute("INSERT INTO faults DEFAULT VALUES")
        await self.expect("500 internal_error")
        self.assertEqual([await self.retry(), await self.retry()], [("201", 1), ("201 replay", 1)])
