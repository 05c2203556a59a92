"""An unguarded Django view behaves the same with and without the package's middleware, under ASGI and WSGI."""

import asyncio
import itertools
import threading
from collections.abc import Callable
from contextvars import ContextVar, copy_context
from typing import Any

from asgiref.sync import sync_to_async
from django.core.handlers.asgi import ASGIHandler
from django.http import HttpRequest, HttpResponse
from django.test import Client, override_settings
from django.urls import clear_url_caches, path
from django.utils.decorators import async_only_middleware
from test_django import ViewCase, urlpatterns

audit: ContextVar[str] = ContextVar("audit", default="unset")
seen: list[object] = []
released = threading.Event()


def audit_in_thread(get_response: Callable[[HttpRequest], Any]) -> Any:
    def call(request: HttpRequest) -> Any:
        try:
            response = get_response(request)
        except BaseException as error:
            seen.append(type(error))
            raise
        seen.append(audit.get())
        return response

    return call


@async_only_middleware
def audit_in_loop(get_response: Callable[[HttpRequest], Any]) -> Any:
    async def call(request: HttpRequest) -> Any:
        try:
            response = await get_response(request)
        except BaseException as error:
            seen.append(type(error))
            raise
        seen.append(audit.get())
        return response

    return call


@async_only_middleware
def limit_time(get_response: Callable[[HttpRequest], Any]) -> Any:
    async def call(request: HttpRequest) -> Any:
        try:
            return await asyncio.wait_for(get_response(request), 0.5)
        except TimeoutError:
            released.set()
            return HttpResponse(status=504)

    return call


class TwinTest(ViewCase):
    def view_in_thread(self, request: HttpRequest) -> HttpResponse:
        audit.set("set")
        if self.ending in ("client leaves", "server stops"):
            self.entered.set()
            self.cancelled.wait(60)
        if self.ending == "raises":
            raise ZeroDivisionError
        return HttpResponse(request.read(), status=201)

    async def view_in_loop(self, request: HttpRequest) -> HttpResponse:
        if self.ending in ("client leaves", "server stops"):
            self.entered.set()
            await asyncio.sleep(60)
        return self.view_in_thread(request)

    async def serve_asgi(self) -> None:
        async def send(message: Any) -> None:
            seen.append(message)

        messages: asyncio.Queue[Any] = asyncio.Queue()
        messages.put_nowait({"type": "http.request", "body": b"note"})
        scope = {"type": "http", "method": "POST", "path": "/", "headers": [(b"idempotency-key", self.key.encode())]}
        request = asyncio.create_task(ASGIHandler()(scope, messages.get, send))
        if self.ending in ("client leaves", "server stops"):
            await asyncio.to_thread(self.entered.wait, 60)
            request.cancel() if self.ending == "server stops" else messages.put_nowait({"type": "http.disconnect"})
            for _ in range(50):  # the cancellation passes through one task in each turn of the loop
                await asyncio.sleep(0)
            self.cancelled.set()
        seen.extend(map(type, await asyncio.gather(request, return_exceptions=True)))

    def serve_wsgi(self) -> None:
        response = Client(raise_request_exception=False).post("/", b"note", "text/plain", HTTP_IDEMPOTENCY_KEY=self.key)
        seen.append((response.status_code, list(response.items()), response.content))

    def observe(self, is_asgi: bool, *middleware: str) -> list[object]:
        self.entered, self.cancelled = threading.Event(), threading.Event()
        seen.clear()
        with override_settings(MIDDLEWARE=middleware):
            asyncio.run(self.serve_asgi()) if is_asgi else copy_context().run(self.serve_wsgi)
        return list(seen)

    def test_unguarded_view_is_unchanged(self) -> None:
        self.serve(lambda request: HttpResponse())  # a guarded route makes the middleware read bodies
        endings = [(True, "client leaves"), (True, "server stops")]
        endings += itertools.product((True, False), ("returns", "raises"))
        views, audits = (self.view_in_thread, self.view_in_loop), (".audit_in_thread", ".audit_in_loop")
        for (is_asgi, self.ending), view, outer in itertools.product(endings, views, audits):
            urlpatterns[:] = [path("", view)]
            clear_url_caches()
            with self.subTest(self.ending, is_asgi=is_asgi, view=view.__name__, middleware=outer):
                plain = self.observe(is_asgi, __name__ + outer)
                self.assertEqual(self.observe(is_asgi, __name__ + outer, "payonce.django.Middleware"), plain)
                self.assertIn("set" if self.ending in ("returns", "raises") else asyncio.CancelledError, plain)

    def test_task_of_an_asynchronous_view_outlives_its_request(self) -> None:
        async def start_job(request: HttpRequest) -> HttpResponse:
            async def finish_job() -> str:
                await responded.wait()
                return await sync_to_async(str)("done")

            jobs.append(asyncio.create_task(finish_job()))
            return HttpResponse(status=202)

        async def run() -> str:
            await self.serve_asgi()
            responded.set()
            return await jobs[0]

        self.ending, jobs, responded, urlpatterns[:] = "returns", [], asyncio.Event(), [path("", start_job)]
        clear_url_caches()
        with override_settings(MIDDLEWARE=["payonce.django.Middleware"]):
            self.assertEqual(asyncio.run(run()), "done")

    def test_timeout_does_not_wait_for_a_synchronous_view(self) -> None:
        def wait_for_timeout(request: HttpRequest) -> HttpResponse:
            timeouts.append(released.wait(60))
            return HttpResponse()

        self.ending, timeouts, urlpatterns[:] = "returns", [], [path("", wait_for_timeout)]
        clear_url_caches()
        found = self.observe(True, __name__ + ".limit_time", "payonce.django.Middleware")
        self.assertEqual((found[0]["status"], all(timeouts)), (504, True))

    def test_middleware_sees_the_context_of_a_guarded_view(self) -> None:
        self.ending = "returns"
        self.serve(self.view_in_thread)
        for outer in (".audit_in_thread", ".audit_in_loop"):
            self.key += "-next"
            found = self.observe(True, __name__ + outer, "payonce.django.Middleware")
            self.assertEqual((found[0], found[1]["status"]), ("set", 201))
