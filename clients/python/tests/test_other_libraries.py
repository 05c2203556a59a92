"""Cases for the libraries of extra-requirements.txt."""

import base64
import os
import subprocess
import sys
import unittest
import uuid
from collections.abc import Iterator
from pathlib import Path

import payonce
import test_django
from django.http import HttpRequest
from django.urls import clear_url_caches, path
from fastapi import Depends
from sqlalchemy import create_engine, make_url
from sqlalchemy.orm import Session, sessionmaker
from support import AppTest, admin, with_driver
from test_examples import ExampleCase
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


class Pg8000Test(AppTest):
    async def test_guard_takes_the_url_of_another_driver(self) -> None:
        engine = create_engine(make_url(with_driver("pg8000")).difference_update_query(["sslmode"]))
        self.addCleanup(engine.dispose)
        sessions = sessionmaker(engine)

        def get_db() -> Iterator[Session]:
            with sessions() as session:
                yield session

        for transaction in (Depends(get_db), sessions.begin):
            self.start(engine)

            @self.route(transaction=transaction)
            def order(claim: payonce.Claim) -> None:
                claim.tx.add(Write(key=self.key))

            await self.expect("201", "201 replay", writes=1)


class CeleryTest(ExampleCase):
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
