"""Django views that are slow, call each other, or run behind the application's own middleware and backend."""

import asyncio
import io
import json
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any
from unittest.mock import AsyncMock, patch

from django.core.handlers.asgi import ASGIHandler
from django.db import connection, connections, transaction
from django.db.backends.postgresql.base import DatabaseWrapper
from django.http import HttpRequest, HttpResponse
from django.test import Client, RequestFactory, modify_settings
from django.urls import clear_url_caches, path
from payonce import Paid, Reconciled
from payonce.django import Guard, get_claim
from payonce.testing import stand_in
from support import (
    count_connections,
    count_keys,
    count_writes,
    create_role,
    pass_time,
    wait_until,
)
from test_django import ViewCase, guard, urlpatterns

View = Callable[[HttpRequest], HttpResponse]


def parse_form(get_response: View) -> View:
    return lambda request: request.POST and get_response(request)


def consume_body(get_response: View) -> View:
    return lambda request: request.read() and get_response(request)


class SurroundingsTest(ViewCase):
    def test_inner_view_runs_under_the_outer_claim(self) -> None:
        @guard.route(scope="shop", transaction=True)
        def update(request: HttpRequest) -> HttpResponse:
            self.write()
            return HttpResponse(get_claim(request).key)

        self.serve(lambda request: update(request) and 1 / 0)
        self.expect("500", writes=0)
        self.serve(update)
        self.expect("200", "200 replay", writes=2)
        self.assertEqual(self.body.decode(), self.key)
        with stand_in():
            urlpatterns[0].callback(RequestFactory().post("/"))
        self.assertEqual(count_writes(self.key), 4)

    def test_inner_view_keeps_its_protection(self) -> None:
        for inner, outer, fault in (
            (True, {"transaction": False}, "has no transaction"), (False, {}, "may run again"),
            (True, {"optional": True}, "has no key"),
        ):
            self.serve(guard.route(scope="shop", transaction=inner)(lambda request: HttpResponse()), **outer)
            headers = {} if "optional" in outer else {"Idempotency-Key": self.key + fault}
            self.assertRaisesRegex(RuntimeError, fault, Client().post, "/", headers=headers)

    def test_form_that_middleware_has_parsed(self) -> None:
        self.serve(lambda request: HttpResponse(request.FILES["file"].read()), limit=1000)
        with modify_settings(MIDDLEWARE={"prepend": __name__ + ".parse_form"}):
            for amount, content, summary in (
                (1, b"a", "200"), (2, b"a", "422 key_reused"), (1, b"b", "422 key_reused"),
                (1, b"a" * 1000, "413 body_too_large"), (1, b"a", "200 replay"),
            ):
                self.assertEqual(self.post(amount=amount, file=io.BytesIO(content)), summary)
        self.assertEqual(self.body, b"a")

    def test_body_that_middleware_has_consumed(self) -> None:
        self.serve(lambda request: HttpResponse())
        with modify_settings(MIDDLEWARE={"prepend": __name__ + ".consume_body"}), self.assertLogs("django") as logs:
            self.assertEqual(self.post(amount=1), "500")
        self.assertIn("middleware before payonce.django.Middleware has consumed", logs.output[0])

    def test_backend_that_fetches_credentials_as_it_connects(self) -> None:
        def connect(database: DatabaseWrapper, parameters: dict[str, Any]) -> Any:
            return plain(database, {**parameters, "user": role, "password": role})

        plain, self.write = DatabaseWrapper.get_new_connection, lambda: None
        self.serve(lambda request: HttpResponse(), transaction=False)
        guard.close()
        with (
            create_role() as role, patch.object(DatabaseWrapper, "get_new_connection", connect),
            patch.dict(connection.settings_dict["OPTIONS"], user="nobody", pool=True),
        ):
            self.assertEqual([self.post(), self.post()], ["200", "200 replay"])

    def test_guard_keeps_the_credentials_of_a_backend_current(self) -> None:
        def connect(database: DatabaseWrapper, parameters: dict[str, Any]) -> Any:
            return plain(database, {**parameters, "user": role, "password": role})

        plain, self.write = DatabaseWrapper.get_new_connection, lambda: None
        self.serve(lambda request: HttpResponse(), transaction=False)
        guard.close()
        with patch.object(DatabaseWrapper, "get_new_connection", connect):
            for has_connected in (True, False):  # the second round finds only the first one's expired credentials
                with create_role() as role, closing(connections.create_connection("default")) as own:
                    if has_connected:
                        own.connect()
                    response = Client(SERVER_NAME="shop.test").post("/", HTTP_IDEMPOTENCY_KEY=role)
                    self.assertEqual((response.status_code, count_connections(role)), (200, 1 + has_connected))
                    guard.close()


class FormTest(ViewCase):
    def click(self) -> Any:
        with closing(connection):
            headers = {"Idempotency-Key": self.key, "Sec-Fetch-Mode": "navigate"}
            return Client(SERVER_NAME="shop.test").post("/", {"order": self.key}, headers=headers)

    def test_last_of_four_clicks_gets_the_redirect(self) -> None:
        def pay(request: HttpRequest) -> HttpResponse:
            for _ in range(3):
                wait_until(lambda: len(guard._waiters._waiting) == len(clicks))
                clicks.append(executor.submit(self.click))
            self.assertIn(b"<p>Your request is still being processed.", clicks[0].result(60).content)
            return HttpResponse(status=303)

        clicks: list[Any] = []
        self.serve(pay, wait=120)
        with ThreadPoolExecutor(3) as executor:
            self.click()
        statuses = [click.result().status_code for click in clicks]
        self.assertEqual((statuses, count_writes(self.key)), ([409, 303, 303], 1))

    def test_html_refusals_can_be_turned_off(self) -> None:
        def fail_commit(request: HttpRequest) -> HttpResponse:
            transaction.set_rollback(True)
            return HttpResponse()

        for given, kind in (({}, "text/html; charset=utf-8"), ({"html_refusals": False}, "application/problem+json")):
            own = Guard(claim_timeout=120, **given)
            self.addCleanup(own.close)
            for key, status in ((lambda request: None, 400), (None, 500)):
                urlpatterns[:] = [path("", own.route(scope="shop", transaction=True, key=key)(fail_commit))]
                clear_url_caches()
                self.key += "-next"
                self.assertEqual(((response := self.click()).status_code, response["Content-Type"]), (status, kind))
        self.assertEqual(json.loads(response.content)["code"], "internal_error")

    def test_failed_form_is_reconciled(self) -> None:
        def reconcile() -> Reconciled:
            verdict = Paid(b"", 303, {"Location": "/paid"})
            return guard.reconcile_sync(connection, str, lambda *_: self.write() or verdict, match={"order": self.key})

        self.serve(lambda request: HttpResponse(status=500), note=lambda request: {"order": request.POST["order"]})
        self.assertEqual([self.click().status_code for _ in range(2)], [500, 409])
        pass_time("2 minutes")
        with transaction.atomic():
            self.assertRaisesRegex(RuntimeError, "durable", reconcile)
        self.assertEqual(reconcile(), Reconciled(paid=1))
        self.assertEqual((self.click()["Location"], count_writes(self.key)), ("/paid", 1))
        with transaction.atomic():  # as under ATOMIC_REQUESTS
            self.assertTrue(guard.confirm_paid_sync(connection, "shop", self.key, lambda tx, doubt: Paid(None)))


class DisconnectTest(ViewCase):
    def post_and_leave(self) -> None:
        """Sends a request through ASGI. Its client leaves once the view has set self.entered."""

        async def receive() -> dict[str, Any]:
            if unread:
                return unread.pop()
            await asyncio.to_thread(self.entered.wait, 60)
            return {"type": "http.disconnect"}

        async def run() -> None:
            scope = {"type": "http", "method": "POST", "path": "/", "headers": headers}
            request = asyncio.create_task(ASGIHandler()(scope, receive, AsyncMock()))
            while not (request.done() or any(task.cancelling() for task in asyncio.all_tasks())):  # noqa: ASYNC110
                await asyncio.sleep(0)
            for _ in range(20):  # the cancellation passes through one task in each turn of the loop
                await asyncio.sleep(0)
            self.cancelled.set()
            await request

        self.entered, self.cancelled = threading.Event(), threading.Event()
        unread, headers = [{"type": "http.request"}], [(b"idempotency-key", self.key.encode())]
        with modify_settings(MIDDLEWARE={"remove": "django.middleware.csrf.CsrfViewMiddleware"}):
            asyncio.run(run())

    def test_response_is_stored_after_its_client_has_left(self) -> None:
        def pay(request: HttpRequest) -> HttpResponse:
            self.entered.set()
            return HttpResponse(self.cancelled.wait(60))

        for is_transactional in (False, True):
            self.key += "x"
            self.serve(pay, transaction=is_transactional, fingerprint=lambda request: "any")
            self.post_and_leave()
            self.expect("200 replay", writes=1)

    def test_no_key_is_claimed_for_a_client_that_has_left(self) -> None:
        def log_in(view: View) -> View:
            return lambda request: self.entered.set() or (self.cancelled.wait(60) and view(request))

        self.serve(lambda request: HttpResponse(), outer=log_in, fingerprint=lambda request: "any")
        self.post_and_leave()
        self.assertEqual(count_keys(self.key), 0)
        self.expect("200", writes=1)

    def test_asynchronous_view_is_still_cancelled(self) -> None:
        async def poll(request: HttpRequest) -> None:
            self.entered.set()
            await asyncio.sleep(60)
            finished.append(request)

        finished, urlpatterns[:] = [], [path("", poll)]
        clear_url_caches()
        self.post_and_leave()
        self.assertEqual((self.entered.is_set(), finished), (True, []))
