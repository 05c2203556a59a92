"""Django middleware that wraps each request in atomic, as docs/django.md prints it."""

import asyncio
import os
import signal
import sys
import threading
import types
import warnings
from contextlib import suppress
from typing import Any
from unittest.mock import AsyncMock

from django.core.handlers.asgi import ASGIHandler
from django.db import connection, connections, transaction
from django.http import HttpRequest, HttpResponse
from django.test import override_settings
from django.test.client import BOUNDARY, MULTIPART_CONTENT, encode_multipart
from support import admin, count_writes, read_example
from test_django import ViewCase, guard

admin.execute("CREATE TABLE parts (write int REFERENCES writes DEFERRABLE INITIALLY DEFERRED)")
sys.modules["shop.middleware"] = types.ModuleType("shop.middleware")
exec(read_example("def commit_request"), vars(sys.modules["shop.middleware"]))
MIDDLEWARE: list[str] = []
exec(read_example("MIDDLEWARE +="))


class OuterCommitTest(ViewCase):
    def setUp(self) -> None:
        super().setUp()
        guard._check_at_startup()  # it may warn of the server's settings
        self.use(MIDDLEWARE)

    def use(self, middleware: list[str]) -> None:
        (override := override_settings(MIDDLEWARE=middleware)).enable()
        self.addCleanup(override.disable)

    def serve_once(self, fault: Any, **options: Any) -> None:
        self.key, self.faults = self.key + "x", [fault]
        self.serve(lambda request: (self.faults and self.faults.pop()()) or HttpResponse(status=201), **options)

    def spoil_commit(self) -> None:
        connection.cursor().execute("INSERT INTO parts VALUES (-7)")

    def expect_after_lease(self, *summaries: str, writes: int) -> None:
        admin.execute("UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = %s", [self.key])
        self.expect(*summaries, writes=writes)

    def test_commit_fails_once(self) -> None:
        self.serve_once(self.spoil_commit, transaction=False)
        self.expect("500", "409 outcome_unknown", writes=0)
        for middleware in (MIDDLEWARE, MIDDLEWARE[::-1]):
            self.use(middleware)
            self.serve_once(self.spoil_commit)
            self.assertRegex(self.post(), "^500")
            self.expect_after_lease("201", "201 replay", writes=1)

    def test_only_the_wrong_order_is_warned_of(self) -> None:
        for middleware, has_transaction in ((MIDDLEWARE, False), (MIDDLEWARE, True), (MIDDLEWARE[::-1], True)):
            self.use(middleware)
            self.serve_once(bool, transaction=has_transaction)
            with self.assertNoLogs("payonce"):
                self.expect("201", "201 replay", writes=1)
        self.serve_once(bool, transaction=False)
        with self.assertLogs("payonce") as logs:
            self.assertEqual([self.post(), self.post(self.key + "y")], ["201", "201"])
        self.assertEqual(len(logs.output), 1)
        self.assertRegex(logs.output[0], 'view is stored before .* put "payonce.django.Middleware" before')

    def test_atomic_requests_is_not_warned_of(self) -> None:
        self.use(MIDDLEWARE[:1])
        connection.settings_dict["ATOMIC_REQUESTS"] = True
        self.serve_once(bool, transaction=False)
        with self.assertNoLogs("payonce"):
            self.expect("201", "201 replay", writes=1)

    def test_process_is_killed(self) -> None:
        def die() -> None:
            os.kill(os.getpid(), signal.SIGKILL)

        def die_after_commit() -> None:
            transaction.on_commit(die)

        for fault, has_transaction, summary, writes in (
            (die, False, "409 outcome_unknown", 0), (die_after_commit, False, "409 outcome_unknown", 1),
            (die, True, "201", 1), (die_after_commit, True, "201 replay", 1),
        ):
            self.serve_once(fault, transaction=has_transaction)
            connections.close_all()
            with warnings.catch_warnings():
                warnings.simplefilter("ignore", DeprecationWarning)  # the other threads are idle
                if not (child := os.fork()):
                    with suppress(BaseException):
                        self.post()
                    os._exit(1)
            self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), -signal.SIGKILL)
            self.faults.clear()
            self.expect_after_lease(summary, writes=writes)

    def test_client_disconnects(self) -> None:
        async def leave() -> None:
            unread = [{"type": "http.request", "body": encode_multipart(BOUNDARY, {})}]

            async def receive() -> Any:
                if unread:
                    return unread.pop()
                await asyncio.to_thread(is_running.wait, 60)
                asyncio.get_running_loop().call_later(0.05, has_left.set)
                return {"type": "http.disconnect"}

            headers = [(b"idempotency-key", self.key.encode()), (b"host", b"shop.test")]
            headers.append((b"content-type", MULTIPART_CONTENT.encode()))
            request = {"type": "http", "method": "POST", "path": "/", "headers": headers}
            await ASGIHandler()(request, receive, AsyncMock())

        def work(request: HttpRequest) -> HttpResponse:
            is_running.set()
            has_left.wait(60)
            return HttpResponse(status=201)

        for has_transaction in (False, True):
            self.key, is_running, has_left = self.key + "x", threading.Event(), threading.Event()
            self.serve(work, transaction=has_transaction)
            asyncio.run(leave())
            admin.execute("UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = %s", [self.key])
            result = (self.post(), count_writes(self.key))
            self.assertIn(result, [("201 replay", 1), ("201", 1) if has_transaction else ("409 outcome_unknown", 0)])

    def test_thread_of_an_on_commit_hook_finds_the_rows(self) -> None:
        def start() -> None:
            threads.append(threading.Thread(target=lambda: found.append(count_writes(self.key))))
            threads[-1].start()

        threads, found = [], []
        for has_transaction in (False, True):
            self.serve_once(lambda: transaction.on_commit(start), transaction=has_transaction)
            self.expect("201", writes=1)
            threads[-1].join()
        self.assertEqual(found, [1, 1])
