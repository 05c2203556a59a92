"""What a retry gets when Django middleware commits, fails or times out after the view has charged."""

import asyncio
import os
import signal
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any
from unittest.mock import AsyncMock, patch

import test_django
from asgiref.sync import async_to_sync
from django.core.handlers.asgi import ASGIHandler
from django.db import IntegrityError, connection, connections, transaction
from django.http import HttpRequest, HttpResponse
from django.test import AsyncClient, override_settings
from django.test.client import BOUNDARY, MULTIPART_CONTENT, encode_multipart
from django.utils.deprecation import MiddlewareMixin
from payonce._claims.key import Key
from support import admin, count_writes, read_example
from test_django import ViewCase, guard

admin.execute("CREATE TABLE parts (write int REFERENCES writes DEFERRABLE INITIALLY DEFERRED)")
GUARD, MARKER = "payonce.django.Middleware", "payonce.django.StoreResponses"
COMMIT, TIMEOUT, OPAQUE, PLAIN = (f"{__name__}.{name}" for name in ("commit_request", "limit_time", "hide", "Plain"))
IN_DOUBT = "409 outcome_unknown"
failure_statuses: list[int] = []
timeouts = ThreadPoolExecutor(1)
late_requests: list[Any] = []


def commit_request(get_response: Any) -> Any:
    def middleware(request: HttpRequest) -> HttpResponse:
        try:
            with transaction.atomic():
                response = get_response(request)
                if response.status_code >= 400:
                    transaction.set_rollback(True)
                return response
        except IntegrityError:
            if not failure_statuses:
                raise
            return HttpResponse(status=failure_statuses.pop())

    return middleware


def limit_time(get_response: Any) -> Any:
    """Gives up on the first request at once, and lets it run on in a thread."""

    def middleware(request: HttpRequest) -> HttpResponse:
        if late_requests:
            return get_response(request)
        late_requests.append(timeouts.submit(get_response, request))
        return HttpResponse(status=504)

    return middleware


def hide(inner: Any) -> Any:
    return lambda request: inner(request)


class Plain(MiddlewareMixin):
    def process_response(self, request: HttpRequest, response: HttpResponse) -> HttpResponse:
        response["Access-Control-Allow-Origin"] = "*"
        return response


class LateCommitTest(ViewCase):
    def setUp(self) -> None:
        super().setUp()
        guard._check_at_startup()  # it may warn of the server's settings
        self.use(COMMIT, GUARD)

    def use(self, *middleware: str) -> None:
        (override := override_settings(MIDDLEWARE=middleware)).enable()
        self.addCleanup(override.disable)

    def serve_once(self, fault: Any, status: int = 201, **options: Any) -> None:
        self.key, self.faults = self.key + "x", [fault]
        self.serve(lambda request: (self.faults and self.faults.pop()()) or HttpResponse(status=status), **options)

    def spoil_commit(self) -> None:
        connection.cursor().execute("INSERT INTO parts VALUES (-7)")

    def expect_after_lease(self, *summaries: str, writes: int) -> None:
        admin.execute("UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = %s", [self.key])
        self.expect(*summaries, writes=writes)

    def post_async(self) -> int:
        client = AsyncClient(raise_request_exception=False)
        return async_to_sync(client.post)("/", headers={"Idempotency-Key": self.key}).status_code

    def test_commit_succeeds(self) -> None:
        for middleware in ((COMMIT, GUARD), (GUARD, COMMIT), (GUARD, PLAIN, COMMIT, PLAIN), (MARKER, COMMIT, GUARD)):
            self.use(*middleware)
            for has_transaction in (False, True):
                with self.subTest(middleware, transaction=has_transaction), self.assertNoLogs("payonce"):
                    self.serve_once(bool, transaction=has_transaction)
                    self.expect("201", "201 replay", writes=1)
                    self.serve_once(bool, transaction=has_transaction)
                    self.assertEqual(self.post_async(), 201)
                    self.expect("201 replay", writes=1)

    def test_failed_commit_leaves_the_key_in_doubt(self) -> None:
        for middleware in ((COMMIT, GUARD), (GUARD, COMMIT), (MARKER, COMMIT, GUARD)):
            self.use(*middleware)
            for status in (500, 303, 307, 401, 409, 429):
                for post in (lambda: int(self.post()), self.post_async):
                    with self.subTest(middleware, status=status, post=post.__name__):
                        failure_statuses[:] = [] if status == 500 else [status]
                        self.serve_once(self.spoil_commit, transaction=False)
                        self.assertEqual(post(), status)
                        self.expect(IN_DOUBT, writes=0)

    def test_failed_commit_of_a_transaction_runs_again(self) -> None:
        for middleware in ((COMMIT, GUARD), (GUARD, COMMIT)):
            self.use(*middleware)
            self.serve_once(self.spoil_commit)
            self.assertRegex(self.post(), "^500")
            self.expect_after_lease("201", "201 replay", writes=1)

    def test_error_handler_cannot_hide_a_failed_commit(self) -> None:
        self.serve_once(self.spoil_commit, transaction=False)
        with patch.dict(vars(test_django), handler500=lambda request: HttpResponse()):
            self.expect("200", IN_DOUBT, writes=0)

    def test_redirect_of_a_view_is_stored(self) -> None:
        for status in (307, 308):
            for has_transaction in (False, True):
                self.serve_once(bool, status, transaction=has_transaction)
                self.expect(str(status), f"{status} replay", writes=1)

    def test_storing_fails_after_the_commit(self) -> None:
        self.use(PLAIN, COMMIT, GUARD)
        self.serve_once(bool, transaction=False)
        with patch.object(Key, "record", side_effect=ConnectionError):
            response = test_django.Client().post("/", HTTP_IDEMPOTENCY_KEY=self.key)
        self.assertEqual((response.json()["code"], response["Access-Control-Allow-Origin"]), ("outcome_unknown", "*"))

    def test_marker_is_needed_before_middleware_that_hides_the_application(self) -> None:
        self.use(GUARD, OPAQUE)
        self.serve_once(bool, transaction=False)
        with self.assertLogs("django.request") as logs:
            self.expect("500", writes=0)
        self.assertIn(f'add "{MARKER}" at the start of MIDDLEWARE', logs.output[0])
        self.use(MARKER, GUARD, OPAQUE)
        self.expect("201", "201 replay", writes=1)

    def test_view_outlasts_a_timeout(self) -> None:
        def work() -> None:
            is_running.set()
            may_finish.wait(60)

        self.addCleanup(lambda: timeouts.submit(connections.close_all).result())
        exec(read_example("shop.middleware.limit_time").replace("shop.middleware", __name__), printed := {})
        for middleware, retry in ((printed["MIDDLEWARE"], "201 replay"), ((TIMEOUT, GUARD), IN_DOUBT)):
            self.use(*middleware)
            late_requests.clear()
            is_running, may_finish = threading.Event(), threading.Event()
            self.serve_once(work, transaction=False)
            self.assertEqual(self.post(), "504")
            is_running.wait(60)
            self.assertEqual(self.post(), "409 key_in_progress")
            may_finish.set()
            late_requests[0].result()
            self.expect(retry, writes=1)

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

        for middleware in ((PLAIN, COMMIT, GUARD), (PLAIN, GUARD), (PLAIN, GUARD, COMMIT)):
            self.use(*middleware)
            for has_transaction in (False, True):
                self.key, is_running, has_left = self.key + "x", threading.Event(), threading.Event()
                self.serve(work, transaction=has_transaction)
                asyncio.run(leave())
                self.expect_after_lease("201 replay", writes=1)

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
