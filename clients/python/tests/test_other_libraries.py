"""Cases for the libraries of extra-requirements.txt."""

import base64
import os
import subprocess
import sys
import unittest
import uuid
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import httpx
import payonce
import test_django
from django.db import connections
from django.http import HttpRequest, HttpResponse
from django.urls import clear_url_caches, path
from fastapi import Depends
from payonce.django import Guard
from psycopg_pool import ConnectionPool
from sqlalchemy import NullPool, create_engine, make_url
from sqlalchemy.orm import Session, sessionmaker
from support import URL, AppTest, admin, read_example, with_driver
from test_sessions import Write

EXTRA = str(Path(sys.prefix, "extra"))  # where install-needs.sh puts these libraries
sys.path.append(EXTRA)


class TracerTest(unittest.TestCase):
    def test_no_span_holds_a_response(self) -> None:
        secret = uuid.uuid4().hex[:15].encode()
        forms = [secret, secret.hex().encode(), secret.hex(" ").replace(" ", r"\x").encode(), base64.b64encode(secret)]
        environment = {**os.environ, "SECRET": secret.decode()}
        environment["PYTHONPATH"] += os.pathsep + EXTRA
        program = Path(__file__).with_name("traced_app.py")
        for tracer in ("opentelemetry", "sentry", "datadog"):
            with self.subTest(tracer):
                run = subprocess.run([sys.executable, program, tracer], env=environment, capture_output=True)
                self.assertEqual(run.returncode, 0, run.stderr.decode())
                for statement in (b"SELECT 'handler'", b"close_request", b"complete_request"):
                    self.assertTrue(statement in run.stdout, f"the tracer records {statement!r}")
                self.assertEqual([form for form in forms if form in run.stdout.replace(b"\\\\", b"\\")], [])


class NinjaTest(test_django.ViewCase):
    def test_guard_runs_after_authentication(self) -> None:
        from ninja import NinjaAPI  # imported late, because it reads the settings
        from ninja.decorators import decorate_view

        route = test_django.guard.route(scope=lambda request: request.auth, transaction=True)
        users = ["alice"]
        for number, decorate in enumerate((route, decorate_view(route))):
            api = NinjaAPI(auth=lambda request: users[-1], urls_namespace=f"shop{number}")

            @api.post("/", response={201: dict})
            @decorate
            def order(request: HttpRequest) -> tuple[int, dict[str, int]]:
                self.write()
                return 201, {"id": 7}

            test_django.urlpatterns[:] = [path("", api.urls)]
            clear_url_caches()
            self.key += "-next"
            self.expect("201", "201 replay", writes=1)
            self.assertEqual(self.body, b'{"id": 7}')
            users.append(None)
            self.expect("401", writes=1)
            users.pop()

    def serve_decorated(self, result: object, status: int | None) -> None:
        """Serves a view whose decorator fails after it with the given status, if there is one."""
        from ninja import NinjaAPI
        from ninja.errors import HttpError

        self.key += "-next"
        api = NinjaAPI(urls_namespace=self.key)

        @test_django.guard.route(scope="shop")
        def charge(request: HttpRequest) -> object:
            self.write()
            return result

        @api.post("/", response={200: dict, 201: dict, 402: dict, 429: dict})
        def order(request: HttpRequest) -> object:
            returned = charge(request)
            if status and returned is result:
                raise HttpError(status, "the commit failed")
            return returned

        test_django.urlpatterns[:] = [path("", api.urls)]
        clear_url_caches()

    def test_decorator_that_replaces_plain_data_leaves_the_key_in_doubt(self) -> None:
        from ninja import Status

        for result, status in (({"id": 7}, 401), ((201, {}), 429), (Status(201, {}), 409)):
            self.serve_decorated(result, status)
            with self.assertLogs("payonce", "ERROR"):
                self.expect(str(status), "409 outcome_unknown", writes=1)

    def test_status_of_plain_data_is_the_views_own(self) -> None:
        from ninja import Status

        for result in ((402, {}), Status(402, {})):
            self.serve_decorated(result, None)
            self.expect("402", "402 replay", writes=1)
        self.serve_decorated(Status(429, {}), None)
        with self.assertNoLogs("payonce", "ERROR"):
            self.expect("429", "409 outcome_unknown", writes=1)


class PooledBackendTest(test_django.ViewCase):
    def test_guard_takes_nothing_from_the_pool(self) -> None:
        from dj_db_conn_pool.core import pool_container

        def log_in(request: HttpRequest) -> str:
            return connections["pooled"].cursor().execute("SELECT 'shop'").fetchone()[0]

        backend = {"ENGINE": "dj_db_conn_pool.backends.postgresql", "POOL_OPTIONS": {"POOL_SIZE": 1, "MAX_OVERFLOW": 0}}
        with patch.dict(connections.settings, pooled={**connections.settings["default"], **backend}):
            self.addCleanup(pool_container.dispose)
            self.addCleanup(connections.__delitem__, "pooled")
            self.addCleanup(connections["pooled"].close)
            route = Guard(using="pooled", claim_timeout=20).route(scope=log_in)
            test_django.urlpatterns[:] = [path("", route(lambda request: HttpResponse(status=201)))]
            clear_url_caches()
            self.assertEqual([self.post(), self.post()], ["201", "201 replay"])


class OuterPoolTest(AppTest):
    async def test_guard_takes_nothing_from_the_pool_behind_an_engine(self) -> None:
        def log_in() -> Iterator[str]:
            with engine.connect():
                yield "shop"

        with ConnectionPool(URL, min_size=1, max_size=1, close_returns=True, open=True) as pool:
            engine = create_engine("postgresql+psycopg://", poolclass=NullPool, creator=pool.getconn)
            self.start(engine, claim_timeout=20)
            self.route(scope=Depends(log_in))(lambda: None)
            await self.expect("201", "201 replay")


class Pg8000Test(AppTest):
    async def test_engine_with_another_driver_needs_a_url(self) -> None:
        engine = create_engine(make_url(with_driver("pg8000")).difference_update_query(["sslmode"]))
        self.addCleanup(engine.dispose)
        sessions = sessionmaker(engine)

        def get_db() -> Iterator[Session]:
            with sessions() as session:
                yield session

        self.assertRaisesRegex(payonce.SetupError, "pg8000 engine.*TLS.*give Guard a URL", payonce.Guard, engine)
        for transaction in (Depends(get_db), sessions.begin):
            self.start()

            @self.route(transaction=transaction)
            def order(claim: payonce.Claim) -> None:
                claim.tx.add(Write(key=self.key))

            await self.expect("201", "201 replay", writes=1)


class CeleryTest(AppTest):
    def load(self, *marks: str) -> None:
        self.ledger: list[str] = []
        self.loses_response, self.names = True, {"__name__": "shop"}
        source = "".join(map(read_example, ("def charge(", "def pay(", *marks)))
        with patch.dict(os.environ, PROVIDER_URL="http://provider.test"):
            exec(source.replace("Guard(engine)", "Guard(engine, claim_timeout=120)"), self.names)
        transport = httpx.MockTransport(self.respond)
        self.names["provider"] = httpx.Client(base_url="http://provider.test", transport=transport)
        self.addCleanup(self.names["engine"].dispose)

    def respond(self, request: httpx.Request) -> httpx.Response:
        """A provider that has forgotten all idempotency keys, so that each call charges."""
        self.ledger.append(request.headers["Idempotency-Key"])
        return httpx.Response(504 if self.loses_response else 201, json={"id": str(len(self.ledger))})

    def test_documented_task_outlasts_a_lease_and_alerts(self) -> None:
        from celery import Celery, signals

        def note_retry(reason: Exception, **_: object) -> None:
            retries.append(type(reason.exc).__name__)
            change = "abandoned_fence = NULL, lease_until = now() + interval '1 hour'"  # as if its worker had died
            admin.execute(f"UPDATE guard.idempotency_keys SET {change} WHERE key = %s", [self.key])
            if len(retries) == 6:
                self.expire_lease()

        Celery(broker="memory://").set_current()
        self.load("def pay_out(", "def send_payout(")
        task, withdrawal, retries = self.names["send_payout"], {"id": self.key, "account": "a", "amount": 5}, []
        signals.task_retry.connect(note_retry)
        with self.assertLogs(level="ERROR") as logs:
            self.assertIsInstance(task.apply([withdrawal]).result, payonce.InDoubtError)
        self.assertIn("needs review", logs.output[0])
        self.assertEqual(retries, ["HTTPError", *["InProgressError"] * 5])
        self.loses_response = False
        results = [task.apply([{**withdrawal, "id": self.key + "x", **added}]).result for added in ({}, {"memo": ""})]
        self.assertEqual((results, len(self.ledger)), ([{"id": "2"}] * 2, 2))
