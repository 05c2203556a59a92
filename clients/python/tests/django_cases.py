"""Django and REST framework, beyond the tutorial apps. Debian's run leaves this file out, because it has no Django."""

import io
import unittest
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import django
from django.conf import settings
from django.contrib.auth.decorators import login_required, permission_required
from django.core.exceptions import ImproperlyConfigured
from django.db import connection, transaction
from django.http import HttpRequest, HttpResponse, StreamingHttpResponse
from django.test import Client, override_settings
from django.urls import clear_url_caches, path
from payonce.django import Guard, get_claim
from psycopg.conninfo import conninfo_to_dict
from support import RETRYABLE, URL, admin, count_writes, summarize

options = conninfo_to_dict(URL) | {"application_name": "django_cases"}
settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}},
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"], ALLOWED_HOSTS=["testserver"], SECRET_KEY="only for tests",
    MIDDLEWARE=["django.middleware.csrf.CsrfViewMiddleware", "payonce.django.Middleware"], ROOT_URLCONF=__name__,
)
django.setup()

from rest_framework.decorators import api_view  # noqa: E402
from rest_framework.response import Response  # noqa: E402
from rest_framework.views import APIView  # noqa: E402

guard = Guard()
urlpatterns: list[Any] = []


class ViewTest(unittest.TestCase):
    atomic_requests = False

    def setUp(self) -> None:
        self.key = str(uuid.uuid4())
        connection.settings_dict["ATOMIC_REQUESTS"] = self.atomic_requests

    def serve(self, work: Callable[[HttpRequest], Any], outer: Any = lambda view: view, **options: Any) -> None:
        """Serves a view that writes a row and then does work."""

        @outer
        @guard.route(**{"scope": "shop", "transaction": True, **options})
        def view(request: HttpRequest) -> Any:
            self.write()
            return work(request)

        urlpatterns[:] = [path("", view)]
        clear_url_caches()

    def write(self) -> None:
        connection.cursor().execute("INSERT INTO writes (key) VALUES (%s)", [self.key])

    def post(self, key: str | None = None, **data: Any) -> str:
        for _ in range(100):
            response = Client(raise_request_exception=False).post("/", data, HTTP_IDEMPOTENCY_KEY=key or self.key)
            self.body = response.getvalue()
            if not any(code in self.body for code in RETRYABLE):
                break
        return summarize(response.status_code, "Idempotency-Replayed" in response, self.body)

    def expect(self, *summaries: str, writes: int) -> None:
        self.assertEqual([self.post() for _ in summaries], list(summaries))
        self.assertEqual(count_writes(self.key), writes)
        self.assertFalse(connection.in_atomic_block or connection.execute_wrappers)

    def test_on_commit_runs_once_after_the_commit(self) -> None:
        seen = []
        self.serve(lambda request: transaction.on_commit(lambda: seen.append(count_writes(self.key))) or HttpResponse(status=201))
        self.expect("201", "201 replay", writes=1)
        self.assertEqual(seen, [1])

    def test_returned_decline_rolls_back(self) -> None:
        self.serve(lambda request: HttpResponse(status=402))
        self.expect("402", "402 replay", writes=0)

    def test_failures_roll_back_and_free_the_key(self) -> None:
        def break_stream() -> Iterator[bytes]:
            yield b"half"
            raise ZeroDivisionError

        for work in (
            lambda request: 1 / 0, lambda request: None, lambda request: StreamingHttpResponse(break_stream()),
            lambda request: connection.cursor().execute("COMMIT") and HttpResponse(),
        ):
            self.serve(work)
            self.expect("500", "500", writes=0)

    def test_failure_outside_the_view_rolls_back(self) -> None:
        self.serve(lambda request: HttpResponse(), outer=lambda view: lambda request: view(request) and 1 / 0)
        self.expect("500", "500", writes=0)

    def test_success_is_not_stored_without_its_rows(self) -> None:
        self.serve(lambda request: transaction.set_rollback(True) or HttpResponse())
        self.expect("500 internal_error", "500 internal_error", writes=0)

    def test_failure_without_a_transaction_is_in_doubt(self) -> None:
        self.serve(lambda request: 1 / 0, transaction=False)
        self.expect("500", "409 outcome_unknown", writes=0 if self.atomic_requests else 1)

    def test_work_on_another_connection_is_not_repeated(self) -> None:
        self.write = lambda: admin.execute("INSERT INTO writes (key) VALUES (%s)", [self.key])
        self.serve(lambda request: 1 / 0)
        self.expect("500", "409 outcome_unknown", writes=1)

    def test_success_without_using_the_transaction_is_stored(self) -> None:
        self.write = lambda: None
        self.serve(lambda request: HttpResponse(status=201))
        self.expect("201", "201 replay", writes=0)

    def test_stream_is_stored(self) -> None:
        self.serve(lambda request: StreamingHttpResponse([b"a", b"b"]))
        for summary in ("200", "200 replay"):
            self.assertEqual((self.post(), self.body), (summary, b"ab"))

    def test_upload_is_compared_after_a_parser(self) -> None:
        self.serve(lambda request: HttpResponse(request.FILES["file"].read()), scope=lambda request: request.POST["user"], limit=1000)
        summaries = [self.post(user="alice", file=io.BytesIO(content)) for content in (b"a", b"a", b"b", b"b" * 1000)]
        self.assertEqual(summaries, ["200", "200 replay", "422 key_reused", "413 body_too_large"])

    def test_key_syntax(self) -> None:
        self.serve(lambda request: HttpResponse(get_claim(request).key))
        summaries = [self.post(key) for key in ("a,b", "k" * 256, '"a","b"', f'"{self.key},1"')]
        self.assertEqual(summaries, ["400 idempotency_key_repeated", *["400 idempotency_key_invalid"] * 2, "200"])

    def test_rendering_failure_rolls_back(self) -> None:
        self.serve(lambda request: Response({"id": object()}), outer=api_view(["POST"]))
        self.expect("500", "500", writes=0)

    def test_inside_a_test_case_transaction(self) -> None:
        self.serve(lambda request: HttpResponse(status=int(request.POST["status"])))
        with transaction.atomic():
            self.assertEqual([self.post("declined-" + self.key, status=402), self.post(status=201)], ["402", "201"])
        self.assertEqual(count_writes(self.key), 1)


class AtomicRequestsTest(ViewTest):
    atomic_requests = True


class StartupTest(unittest.TestCase):
    def test_wrong_order(self) -> None:
        def view(request: HttpRequest) -> None: ...

        for wrong in (login_required(view), permission_required("pay")(view), api_view(["POST"])(view), APIView, APIView.dispatch):
            self.assertRaisesRegex(TypeError, "a replay would skip", guard.route(scope="shop"), wrong)

    def test_missing_middleware(self) -> None:
        with override_settings(MIDDLEWARE=[]):
            self.assertRaisesRegex(ImproperlyConfigured, "MIDDLEWARE", guard.route(scope="shop"), lambda request: None)
