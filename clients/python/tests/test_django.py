"""Tests of Django and REST framework that the tutorial apps do not cover."""

import asyncio
import io
import unittest
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing, nullcontext, suppress
from typing import Any
from unittest.mock import Mock, patch

import django
import psycopg
from django.conf import settings
from django.contrib.auth.decorators import login_required, permission_required
from django.core import mail
from django.core.exceptions import ImproperlyConfigured
from django.db import DatabaseError, connection, transaction
from django.http import HttpRequest, HttpResponse, StreamingHttpResponse
from django.test import Client, RequestFactory, TestCase, TransactionTestCase, modify_settings, override_settings
from django.urls import clear_url_caches, path
from payonce import InDoubtError, SetupError
from payonce.django import Guard, get_claim
from payonce.testing import reset, stand_in
from psycopg import IsolationLevel
from psycopg.conninfo import conninfo_to_dict
from support import DATABASE, URL, admin, count_connections, count_keys, count_writes, create_role, is_free, summarize

options = conninfo_to_dict(URL) | {"application_name": "test_django"}
settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}},
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"],
    ALLOWED_HOSTS=["testserver", "shop.test"],
    SECRET_KEY="only for tests",
    MIDDLEWARE=["django.middleware.csrf.CsrfViewMiddleware", "payonce.django.Middleware"], ROOT_URLCONF=__name__,
)
django.setup()

from rest_framework.decorators import api_view  # noqa: E402
from rest_framework.response import Response  # noqa: E402
from rest_framework.test import APIRequestFactory  # noqa: E402
from rest_framework.views import APIView  # noqa: E402

guard = Guard(claim_timeout=120)
urlpatterns: list[Any] = []


class ViewCase(unittest.TestCase):
    atomic_requests = durable_claim = False

    def setUp(self) -> None:
        self.key = str(uuid.uuid4())
        self.addCleanup(vars(mail).pop, "outbox", None)  # a TestCase leaves it, and the guard detects tests by it
        connection.settings_dict["ATOMIC_REQUESTS"] = self.atomic_requests

    def serve(self, work: Callable[[HttpRequest], Any], outer: Any = lambda view: view, **options: Any) -> None:
        """Serves a view that writes a row and then calls work()."""

        @outer
        @guard.route(**{"scope": "shop", "transaction": True, "durable_claim": self.durable_claim, **options})
        def view(request: HttpRequest) -> Any:
            self.write()
            return work(request)

        urlpatterns[:] = [path("", view)]
        clear_url_caches()

    def write(self) -> None:
        connection.cursor().execute("INSERT INTO writes (key) VALUES (%s)", [self.key])

    def post(self, key: str | None = None, **data: Any) -> str:
        response = Client(raise_request_exception=False).post("/", data, HTTP_IDEMPOTENCY_KEY=key or self.key)
        self.body = response.getvalue()
        return summarize(response.status_code, "Idempotency-Replayed" in response, self.body)

    def expect(self, *summaries: str, writes: int) -> None:
        self.assertEqual([self.post() for _ in summaries], list(summaries))
        self.assertEqual(count_writes(self.key), writes)
        self.assertFalse(connection.in_atomic_block or connection.execute_wrappers)


class ViewTest(ViewCase):
    def test_claim_is_committed_before_the_view(self) -> None:
        self.serve(lambda request: HttpResponse(f"{count_keys(self.key)} {is_free(self.key)}"))
        self.expect("200", writes=1)
        self.assertEqual(self.body, b"1 False")

    def test_decline_discards_hooks_and_earlier_writes(self) -> None:
        def write_first(view: Any) -> Any:
            return transaction.atomic(lambda request: self.write() or view(request))

        seen = []
        self.serve(lambda request: transaction.on_commit(lambda: seen.append(1)) or HttpResponse(status=402), outer=write_first)
        self.expect("402", writes=0)
        self.assertEqual(seen, [])

    def test_replay_keeps_earlier_writes(self) -> None:
        self.serve(lambda request: HttpResponse(), outer=lambda view: transaction.atomic(lambda request: self.write() or view(request)))
        self.assertEqual([self.post(), self.post()], ["200", "200 replay"])
        self.assertGreaterEqual(count_writes(self.key), 3)

    def test_error_handler_can_write_after_an_sql_error(self) -> None:
        def handle(request: HttpRequest) -> HttpResponse:
            self.write()
            return HttpResponse(str(is_free(self.key)), status=402)

        self.serve(lambda request: connection.cursor().execute("SELECT 1 / 0"))
        with patch.dict(globals(), handler500=handle):
            self.expect("402", "402 replay", writes=1)
        self.assertEqual(self.body, b"False")

    def test_view_chooses_its_isolation_level(self) -> None:
        self.write = lambda: connection.cursor().execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
        self.serve(lambda request: HttpResponse(connection.cursor().execute("SHOW transaction_isolation").fetchone()))
        self.expect("200", "200 replay", writes=0)
        self.assertEqual(self.body, b"serializable")

    def run_sql(self, *statements: str) -> Any:
        with connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
            return cursor.fetchone()[0] if cursor.description else None

    def repeat_reads(self) -> None:
        connection.close()
        self.addCleanup(connection.close)
        connection.settings_dict["OPTIONS"]["isolation_level"] = IsolationLevel.REPEATABLE_READ
        self.addCleanup(connection.settings_dict["OPTIONS"].pop, "isolation_level")

    def test_first_lock_precedes_the_snapshot(self) -> None:
        def withdraw(request: HttpRequest) -> HttpResponse:
            self.run_sql("SET LOCAL lock_timeout = '1min'")
            admin.execute("INSERT INTO writes (key) VALUES (%s)", [self.key])  # another request, which had the lock first
            seen = self.run_sql("LOCK TABLE writes IN SHARE ROW EXCLUSIVE MODE", f"SELECT count(*) FROM writes WHERE key = '{self.key}'")
            return HttpResponse(status=402 if seen else 201)

        self.repeat_reads()
        self.write = lambda: None
        self.serve(withdraw)
        self.expect("402", writes=1)

    def test_slow_provider_holds_no_transaction(self) -> None:
        idle = "SELECT query FROM pg_stat_activity WHERE datname = current_catalog AND state LIKE 'idle in transaction%'"
        self.write = lambda: None
        self.serve(lambda request: HttpResponse(str(admin.execute(idle).fetchall())))
        self.assertEqual((self.post(), self.body), ("200", b"[]"))

    def test_view_runs_at_the_top_level(self) -> None:
        self.serve(lambda request: HttpResponse(self.run_sql("SELECT pg_export_snapshot()")))
        self.expect("200", writes=1)

    def test_login_that_has_read_above_read_committed(self) -> None:
        def log_in(view: Any) -> Any:
            return lambda request: self.run_sql("SELECT 1") and view(request)

        self.repeat_reads()
        for status, writes in ((201, 1), (402, 0)):
            self.key += "-next"
            self.serve(lambda request, status=status: HttpResponse(status=status), outer=log_in)
            if self.atomic_requests and self.durable_claim and status == 201:  # the login took the snapshot before the claim's row existed
                self.expect("500 internal_error", writes=0)
            else:
                self.expect(str(status), f"{status} replay", writes=writes)

    def test_exception_handler_of_rest_framework_can_write(self) -> None:
        def decline(error: Exception, context: Any) -> Response:
            self.write()
            return Response(status=402)

        self.serve(lambda request: self.run_sql("SELECT 1 / 0"), outer=api_view(["POST"]))
        with patch.object(APIView, "get_exception_handler", lambda view: decline):
            self.expect("402", "402 replay", writes=1)

    def test_wrapped_atomic_changes_nothing(self) -> None:
        """django-cacheops replaces Atomic's __enter__ and __exit__, which must not affect the guard."""
        enter, leave = transaction.Atomic.__enter__, transaction.Atomic.__exit__
        self.serve(lambda request: HttpResponse(status=201))
        with self.assertNoLogs("payonce"), patch.multiple(transaction.Atomic, __enter__=lambda a: enter(a), __exit__=lambda *a: leave(*a)):
            self.expect("201", "201 replay", writes=1)

    def test_failed_hook_is_no_failed_commit(self) -> None:
        self.serve(lambda request: transaction.on_commit(lambda: 1 / 0) or HttpResponse(status=201))
        with self.assertLogs("payonce") as logs, self.assertRaises(ZeroDivisionError):  # the client raises what the signal reports
            Client().post("/", HTTP_IDEMPOTENCY_KEY=self.key)
        self.assertRegex("".join(logs.output), "(?s)^[^\n]*has committed.*ZeroDivisionError")
        self.expect("201 replay", writes=1)

    def test_decorator_retries_with_the_same_claim(self) -> None:
        def retry(view: Any) -> Any:
            def call(request: HttpRequest) -> Any:
                with suppress(DatabaseError):
                    return view(request)
                return view(request)

            return call

        divisors = [1, 0]
        self.serve(lambda request: HttpResponse(self.run_sql(f"SELECT 1 / {divisors.pop()}")), outer=retry)
        self.expect("200", "200 replay", writes=1)
        self.key += "-twice"
        self.serve(lambda request: HttpResponse(), outer=lambda view: lambda request: view(request) and view(request))
        self.expect("500", writes=0)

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

    def test_commit_on_the_driver_leaves_an_error_in_doubt(self) -> None:
        for later in (lambda: None, lambda: self.run_sql("SELECT 1")):
            self.key += "-next"
            self.serve(lambda request, later=later: [connection.connection.commit(), later(), 1 / 0])
            self.expect("500", "409 outcome_unknown", writes=1)

    def test_commit_as_sql_on_the_driver_leaves_an_error_in_doubt(self) -> None:
        self.serve(lambda request: [*map(connection.connection.cursor().execute, ("COMMIT", "SELECT 1")), 1 / 0])
        self.expect("500", "409 outcome_unknown", writes=1)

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

    def test_inside_an_outer_transaction(self) -> None:
        self.serve(lambda request: HttpResponse(status=int(request.POST["status"])))
        with transaction.atomic():
            self.assertEqual([self.post("declined-" + self.key, status=402), self.post(status=201)], ["402", "201"])
        self.assertEqual(count_writes(self.key), 1)


class AtomicRequestsTest(ViewTest):
    atomic_requests = True


class DurableTest(ViewCase):
    """Repeats the cases in which durable_claim can matter. In all others, the claim is a committed row anyway."""

    durable_claim = True
    run_sql, repeat_reads = ViewTest.run_sql, ViewTest.repeat_reads
    test_claim_is_committed_before_the_view = ViewTest.test_claim_is_committed_before_the_view
    test_view_chooses_its_isolation_level = ViewTest.test_view_chooses_its_isolation_level
    test_first_lock_precedes_the_snapshot = ViewTest.test_first_lock_precedes_the_snapshot
    test_login_that_has_read_above_read_committed = ViewTest.test_login_that_has_read_above_read_committed
    test_inside_an_outer_transaction = ViewTest.test_inside_an_outer_transaction


class DurableAtomicRequestsTest(DurableTest):
    atomic_requests = True


class UsersTestCase(ViewCase):
    """Simulates a test that a user of the package would write. It runs twice with the same keys, so leftover keys would fail it."""

    def place_orders(self) -> None:
        self.serve(lambda request: HttpResponse(status=int(request.POST["status"])))
        self.assertEqual([self.post("declined-" + self.key, status=402) for _ in range(2)], ["402", "402 replay"])
        self.assertEqual([self.post(status=201) for _ in range(2)], ["201", "201 replay"])
        self.assertEqual(connection.cursor().execute("DELETE FROM writes WHERE key = %s", [self.key]).rowcount, 1)

    def run_twice(self, base: type[unittest.TestCase], **members: Any) -> None:
        case = type("OrderTest", (base,), {"runTest": lambda _: self.place_orders(), **members})
        result = unittest.TestSuite([case(), case()]).run(unittest.TestResult())
        self.assertEqual((result.testsRun, result.errors + result.failures), (2, []))

    def test_keys_roll_back_with_a_test_case(self) -> None:
        for atomic_requests in (False, True):
            connection.settings_dict["ATOMIC_REQUESTS"] = atomic_requests
            self.run_twice(TestCase)
            self.assertEqual(count_keys(self.key) + count_keys("declined-" + self.key), 0)

    def test_transaction_test_case_deletes_its_keys(self) -> None:
        self.run_twice(TransactionTestCase, available_apps=[], setUp=lambda _: reset(guard, database=DATABASE))

    def test_test_case_deletes_its_durable_claims(self) -> None:
        self.durable_claim = True
        self.run_twice(TestCase, setUp=lambda _: reset(guard, database=DATABASE))


class OptionsTest(ViewCase):
    def test_cookies_are_replayed(self) -> None:
        def check_out(request: HttpRequest) -> HttpResponse:
            response = HttpResponse(headers={"Set-Cookie": "cart=0; Path=/old; Priority=High"})
            for name in ("cart", "guest"):
                response.set_cookie(name, "a, b=c", expires="Wed, 21 Oct 2099 07:28:00 GMT", samesite="Lax", httponly=True)
            return response

        self.serve(check_out, store=["Set-Cookie"])
        first, replay = (Client().post("/", HTTP_IDEMPOTENCY_KEY=self.key) for _ in range(2))
        sent = [first["Set-Cookie"], *(cookie.OutputString() for cookie in first.cookies.values())]
        self.assertEqual([cookie.output(header="").strip() for cookie in replay.cookies.values()], sent)
        self.assertEqual((replay["Idempotency-Replayed"], replay.cookies["guest"].value), ("true", "a, b=c"))

    def test_fingerprints(self) -> None:
        def post(body: str) -> int:
            return Client().post("/", body, content_type="application/json", HTTP_IDEMPOTENCY_KEY=self.key).status_code

        self.serve(lambda request: HttpResponse(), fingerprint="json")
        self.assertEqual([post(body) for body in ('{"a":1,"b":2}', '{"b": 2.0, "a": 1}', '{"a":1,"b":3}')], [200, 200, 422])
        self.key += "-form"
        self.serve(lambda request: HttpResponse(), fingerprint=lambda request: request.POST)
        summaries = [self.post(a=1, b=[1, 2]), self.post(b=[1, 2], a=1), self.post(a=1, b=[3, 2])]
        self.assertEqual(summaries, ["200", "200 replay", "422 key_reused"])
        self.serve(lambda request: HttpResponse(), fingerprint=lambda request: request.POST["missing"])
        self.expect("400 body_malformed", writes=1)

    def test_replay_has_the_data_of_rest_framework(self) -> None:
        self.serve(lambda request: Response({"id": 7}), outer=api_view(["POST"]))
        self.assertEqual([Client().post("/", HTTP_IDEMPOTENCY_KEY=self.key).data for _ in range(2)], [{"id": 7}] * 2)
        self.assertEqual(Client().post("/").data["code"], "idempotency_key_missing")
        replay = Client(SERVER_NAME="shop.test").post("/", HTTP_IDEMPOTENCY_KEY=self.key)  # as in production
        self.assertEqual((replay.data, replay.rendered_content, "Allow" in replay), ({"id": 7}, b'{"id":7}', True))

    def test_wrappers_cannot_change_replays_and_refusals(self) -> None:
        def finalize(view: APIView, request: Any, response: Any, *args: Any, **kwargs: Any) -> Any:
            return plain(view, request, Response({"code": 0, "data": {"id": response.data["id"]}}), *args, **kwargs)

        plain = APIView.finalize_response
        self.serve(lambda request: Response({"id": 7}), outer=api_view(["POST"]))
        with patch.object(APIView, "finalize_response", finalize):
            self.assertEqual(Client().post("/").status_code, 400)
            self.expect("200", "200 replay", writes=1)
        self.assertEqual(self.body, b'{"code":0,"data":{"id":7}}')

    def test_session_survives_a_decline(self) -> None:
        def decline(request: Any) -> HttpResponse:
            request.session["basket"] = 1
            request.session.save()
            return HttpResponse(status=402)

        admin.execute("CREATE TABLE django_session (session_key text PRIMARY KEY, session_data text, expire_date timestamptz)")
        self.addCleanup(admin.execute, "DROP TABLE django_session")
        self.serve(decline)
        with modify_settings(MIDDLEWARE={"prepend": "django.contrib.sessions.middleware.SessionMiddleware"}):
            self.assertEqual((client := Client()).post("/", HTTP_IDEMPOTENCY_KEY=self.key).status_code, 402)
            self.assertEqual(client.session["basket"], 1)
            self.expect("402 replay", writes=0)

    def test_upload_names_the_setting_that_limits_it(self) -> None:
        self.serve(lambda request: HttpResponse(), limit=1000)
        with override_settings(DATA_UPLOAD_MAX_MEMORY_SIZE=300), self.assertLogs("payonce") as logs:
            self.assertEqual(self.post(file=io.BytesIO(b"a" * 500)), "413 body_too_large")
        self.assertIn("DATA_UPLOAD_MAX_MEMORY_SIZE", logs.output[0])

    def test_durable_claim_takes_no_snapshot(self) -> None:
        def repeat_reads(view: Any) -> Any:
            return transaction.atomic(lambda request: connection.cursor().execute(choose) and view(request))

        choose = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"
        self.serve(lambda request: HttpResponse(), outer=repeat_reads, durable_claim=True)
        self.expect("200", "200 replay", writes=1)

    def test_asynchronous_functions_are_refused(self) -> None:
        async def read(request: HttpRequest) -> None: ...

        for option in ("scope", "key", "fingerprint"):
            self.assertRaisesRegex(TypeError, "synchronous", guard.route, **{"scope": "shop", option: read})

    def test_missing_sql_is_named(self) -> None:
        missing = Guard(schema="missing", claim_timeout=120)
        self.assertRaisesRegex(SetupError, "the schema missing does not have", missing.check)
        guard.check()
        for has_transaction in (True, False):
            urlpatterns[:] = [path("", missing.route(scope="shop", transaction=has_transaction)(lambda request: HttpResponse()))]
            clear_url_caches()
            with self.assertLogs("payonce") as logs:
                self.expect("500 internal_error", writes=0)
            self.assertIn("the handler did not run: the schema missing does not have", logs.output[-1])


class WaitTest(ViewCase):
    def test_two_duplicates_of_a_form_wait_for_its_redirect(self) -> None:
        def post(token: str) -> tuple[int, str | None]:
            with closing(connection):
                response = Client(SERVER_NAME="shop.test").post("/", {"key": self.key, "amount": 5, "csrfmiddlewaretoken": token})
            return response.status_code, response.get("Location")

        def pay(request: HttpRequest) -> HttpResponse:
            duplicates.extend(executor.submit(post, token) for token in "bcd")
            self.assertEqual(next(as_completed(duplicates)).result(), (409, None))
            return HttpResponse(status=303, headers={"Location": "/paid"})

        duplicates: list[Any] = []
        self.serve(pay, wait=600, key=lambda request: request.POST.get("key"), fingerprint=lambda request: request.POST.get("amount"))
        with ThreadPoolExecutor(3) as executor:
            self.assertEqual(post("a"), (303, "/paid"))
        self.assertEqual(sorted(duplicate.result()[0] for duplicate in duplicates), [303, 303, 409])
        self.assertEqual((post("e"), count_writes(self.key)), ((303, "/paid"), 1))


class JobTest(ViewCase):
    def run_job(self, end: Callable[[], Any] = int, **options: Any) -> bool:
        return guard.run_sync("shop", self.key, [1], lambda claim: self.write() or end(), **{"transaction": True, **options}).replayed

    def test_rows_commit_with_the_result(self) -> None:
        hooks = []
        self.assertRaises(ZeroDivisionError, self.run_job, lambda: 1 / 0)
        self.assertFalse(self.run_job(lambda: transaction.on_commit(lambda: hooks.append(count_writes(self.key)))))
        self.assertEqual((self.run_job(), hooks, connection.in_atomic_block, connection.execute_wrappers), (True, [1], False, []))

    def test_failure_without_a_transaction_is_in_doubt(self) -> None:
        self.assertRaises(ZeroDivisionError, self.run_job, lambda: 1 / 0, transaction=False)
        self.assertRaises(InDoubtError, self.run_job, transaction=False)

    def test_enclosing_transaction_is_refused(self) -> None:
        for is_transactional in (False, True):
            with transaction.atomic():
                self.assertRaisesRegex(TypeError, "atomic block", self.run_job, transaction=is_transactional)
        self.assertRaisesRegex(TypeError, "atomic block", self.run_job, self.run_job)
        self.assertEqual((count_writes(self.key), count_keys(self.key)), (0, 0))

    def test_key_rolls_back_with_a_test_case(self) -> None:
        case = type("PayoutTest", (TestCase,), {"runTest": lambda _: self.assertEqual([self.run_job(), self.run_job()], [False, True])})
        result = unittest.TestSuite([case(), case()]).run(unittest.TestResult())
        self.assertEqual((result.testsRun, result.errors + result.failures, count_keys(self.key)), (2, [], 0))

    def test_asynchronous_job_has_no_transaction(self) -> None:
        async def pay(claim: Any) -> str:
            return claim.key

        self.assertRaisesRegex(TypeError, "run_sync", asyncio.run, guard.run("shop", self.key, None, pay, transaction=True))
        self.assertEqual(asyncio.run(guard.run("shop", self.key, None, pay)).value, self.key)

    @stand_in()
    def test_stand_in(self) -> None:
        self.assertRaises(ZeroDivisionError, self.run_job, lambda: 1 / 0)
        self.assertEqual((self.run_job(), self.run_job(), count_writes(self.key), count_keys(self.key)), (False, False, 2, 0))


class StandInTest(ViewCase):
    def test_direct_call_names_the_stand_in(self) -> None:
        self.serve(lambda request: HttpResponse(), optional=True)
        for request in (RequestFactory().post("/"), Mock()):
            self.assertRaisesRegex((ImproperlyConfigured, TypeError), r"payonce\.testing", urlpatterns[0].callback, request)

    @stand_in()
    def test_direct_calls_commit_or_roll_back(self) -> None:
        request = RequestFactory().post("/", HTTP_IDEMPOTENCY_KEY="k")
        self.serve(lambda request: HttpResponse(get_claim(request).key))
        self.assertEqual([urlpatterns[0].callback(request).content for _ in range(2)], [b"k", b"k"])
        self.serve(lambda request: HttpResponse(status=402))
        self.assertEqual(urlpatterns[0].callback(Mock()).status_code, 402)
        self.serve(lambda request: 1 / 0)
        self.assertRaises(ZeroDivisionError, urlpatterns[0].callback, request)
        self.assertEqual((count_writes(self.key), connection.in_atomic_block), (2, False))

    @stand_in()
    def test_direct_call_of_rest_framework_is_classified(self) -> None:
        for result in ("success", "failure"):
            self.serve(lambda request: Response(request.data), api_view(["POST"]), classify=lambda response: response.json()["result"])
            self.assertEqual(urlpatterns[0].callback(APIRequestFactory().post("/", {"result": result}, format="json")).status_code, 200)
        self.assertEqual(count_writes(self.key), 1)

    @stand_in()
    def test_broken_scope_is_reported(self) -> None:
        self.serve(lambda request: HttpResponse(), scope=lambda request: request.tenant.pk)
        with self.assertLogs("payonce", "ERROR") as logs:
            self.expect("200", writes=1)
        self.assertRegex(logs.output[0], "(?s)scope function raised.*tenant")

    @stand_in()
    def test_requests_are_not_deduplicated(self) -> None:
        self.serve(lambda request: HttpResponse(status=int(request.POST["status"])))
        self.assertEqual([self.post(status=status) for status in (201, 201, 402)], ["201", "201", "402"])
        self.assertEqual(Client().post("/", {"status": 201}).status_code, 201)
        self.assertEqual((count_writes(self.key), count_keys(self.key)), (3, 0))


class CredentialsTest(ViewCase):
    def test_each_new_connection_reads_the_settings(self) -> None:
        self.write = lambda: None
        self.serve(lambda request: HttpResponse(), transaction=False)
        self.addCleanup(guard.close)
        for _ in range(2):
            with create_role() as role, patch.dict(connection.settings_dict, USER=role, PASSWORD=role):
                # The guard takes the default host name, "testserver", as the sign of a test, and then closes its pool after each
                # request. This test counts the pool's connections, so it uses another name.
                response = Client(SERVER_NAME="shop.test").post("/", HTTP_IDEMPOTENCY_KEY=role)
                self.assertEqual((response.status_code, count_connections(role)), (200, 1))

    def test_assumed_role_is_no_startup_parameter(self) -> None:
        """The guard must apply assume_role with SET ROLE, because poolers refuse it as a startup parameter.

        The login role has no privileges on the guard's functions, so the requests succeed only if assume_role is applied.
        """
        self.write = lambda: None
        self.serve(lambda request: HttpResponse(), transaction=False)
        for is_direct in (True, False):
            with (
                create_role() as role, patch.dict(connection.settings_dict, USER=role, PASSWORD=role),
                patch.dict(connection.settings_dict["OPTIONS"], assume_role="payonce_app"),
                patch("psycopg.ConnectionInfo.backend_pid", 0) if not is_direct else nullcontext(),
                patch("psycopg.connect", wraps=psycopg.connect) as connect,
            ):
                admin.execute(f"REVOKE payonce_app FROM {role}; ALTER ROLE {role} NOINHERIT; GRANT payonce_app TO {role}")
                self.assertEqual([self.post(role), self.post(role)], ["200", "200 replay"])
                self.assertNotIn("options", connect.call_args.args[0])


class StartupTest(unittest.TestCase):
    def test_wrong_order(self) -> None:
        def view(request: HttpRequest) -> None: ...

        for wrong in (login_required(view), permission_required("pay")(view), api_view(["POST"])(view), APIView, APIView.dispatch):
            self.assertRaisesRegex(TypeError, "a replay would skip", guard.route(scope="shop"), wrong)

    def test_missing_middleware(self) -> None:
        with override_settings(MIDDLEWARE=[]):
            self.assertRaisesRegex(ImproperlyConfigured, "MIDDLEWARE", guard.route(scope="shop"), lambda request: None)
