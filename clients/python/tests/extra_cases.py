"""Cases for the libraries of extra-requirements.txt."""

import base64
import os
import subprocess
import sys
import unittest
import uuid
from collections.abc import Iterator

import payonce
from fastapi import Depends
from sqlalchemy import create_engine, make_url
from sqlalchemy.orm import Session, sessionmaker
from support import AppTest, with_driver
from test_sessions import Write


class TracerTest(unittest.TestCase):
    def test_no_span_holds_a_response(self) -> None:
        secret = uuid.uuid4().hex[:15].encode()
        forms = [secret, secret.hex().encode(), secret.hex(" ").replace(" ", r"\x").encode(), base64.b64encode(secret)]
        environment = {**os.environ, "SECRET": secret.decode()}
        for tracer in ("opentelemetry", "sentry", "datadog"):
            with self.subTest(tracer):
                run = subprocess.run([sys.executable, "traced_app.py", tracer], env=environment, capture_output=True)
                self.assertEqual(run.returncode, 0, run.stderr.decode())
                self.assertTrue(b"SELECT 'handler'" in run.stdout and b"close_request" in run.stdout, "the tracer records statements")
                self.assertEqual([form for form in forms if form in run.stdout.replace(b"\\\\", b"\\")], [])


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
