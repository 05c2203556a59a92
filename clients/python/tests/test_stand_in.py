"""payonce.testing.stand_in in FastAPI and Starlette, on SQLite and with mocks."""

import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, MagicMock

import payonce
from fastapi import Depends, FastAPI, HTTPException, Request, Response
from payonce._core import switch
from payonce.testing import stand_in
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.pool import StaticPool
from support import AppTest, read_example
from test_sessions import Write

# An application that imports all of its modules loads the test libraries too.
IMPORT_ALL = """import contextlib, pkgutil, unittest
with contextlib.suppress(ImportError):
    import pytest
list(pkgutil.walk_packages(["."]))"""


class SQLiteCase(AppTest):
    async def asyncSetUp(self) -> None:
        self.engine = self.bind = create_engine("sqlite://", poolclass=StaticPool, connect_args={"check_same_thread": False})
        self.addCleanup(self.engine.dispose)
        Write.metadata.create_all(self.engine)
        self.start(self.engine)

        def get_db() -> Iterator[Session]:
            with Session(self.bind) as session:
                yield session

        self.db = Depends(get_db)

    def count_rows(self) -> int:
        with Session(self.bind) as session:
            return session.scalar(text("SELECT count(*) FROM writes"))

    def serve(self, **options: Any) -> Any:
        def order(amount: int, claim: payonce.Claim, db: Session = self.db) -> Any:
            db.add(write := Write(key=claim.key))
            db.commit() if amount == 2 else db.flush()
            if amount < 0:
                raise HTTPException(402)
            return Response(status_code=402) if amount == 0 else write

        return self.route(**{"transaction": self.db, **options})(order)


class OffTest(SQLiteCase):
    async def test_direct_calls_name_the_stand_in(self) -> None:
        async def charge(order: dict) -> None: ...

        with self.assertRaisesRegex(RuntimeError, r"charge is guarded, but was called directly.*payonce\.testing"):
            await self.route()(charge)(order={})
        self.assertRaisesRegex(RuntimeError, r"order is guarded, but was called directly.*payonce\.testing", self.serve(), 1)

    async def test_switches_nest(self) -> None:
        self.route()(lambda: None)
        with stand_in():
            await self.expect("201", key="")
            with stand_in(False):
                await self.expect("400 idempotency_key_missing", key="")
            await self.expect("201", key="")
        await self.expect("400 idempotency_key_missing", key="")


class LifetimeTest(unittest.IsolatedAsyncioTestCase):
    def test_switches_end_in_any_order(self) -> None:
        first, second = stand_in(), stand_in(tx="second")
        first.start()
        second.start()
        first.stop()
        first.stop()
        self.assertEqual((switch.is_on, switch.tx), (True, "second"))
        second.stop()
        self.assertEqual((switch.is_on, switch.tx), (False, None))

    def test_decorated_case_is_covered_from_its_setup_to_its_end(self) -> None:
        seen = []

        @stand_in()
        class Case(unittest.TestCase):
            @classmethod
            def setUpClass(cls) -> None:
                seen.append(switch.is_on)

            def setUp(self) -> None:
                seen.append(switch.is_on)

            @stand_in(False)
            def test_real(self) -> None:
                seen.append(switch.is_on)
                self.fail()

        @stand_in(False)
        class RealCase(Case):
            def test_real(self) -> None:
                seen.append(switch.is_on)

        result = unittest.TestSuite([Case("test_real"), RealCase("test_real")]).run(unittest.TestResult())
        self.assertEqual((seen, len(result.failures), switch.is_on), ([True, True, False, False, False, False], 1, False))

    async def test_methods_of_a_plain_class_are_covered(self) -> None:
        @stand_in()
        class Tests:
            def test_sync(self) -> bool:
                return switch.is_on

            async def test_async(self) -> bool:
                return switch.is_on

        self.assertEqual((Tests().test_sync(), await Tests().test_async(), switch.is_on), (True, True, False))

    def test_application_that_imports_its_tests_keeps_the_guard(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "tests").mkdir()
            Path(folder, "tests/__init__.py").write_text(read_example(".start()") + "print(payonce._core.switch.is_on)\n")
            Path(folder, "tests/test_one.py").write_text("import unittest\nclass Test(unittest.TestCase):\n    def test(self): ...\n")
            for arguments, is_on, logged in (
                (["-c", IMPORT_ALL], False, "stays off"),
                (["-m", "unittest"], True, "is on"),
            ):
                result = subprocess.run([sys.executable, *arguments], cwd=folder, capture_output=True, text=True, check=True)
                self.assertEqual(result.stdout, f"{is_on}\n")
                self.assertIn(logged, result.stderr)


@stand_in()
class OnTest(SQLiteCase):
    async def test_requests_commit_or_roll_back(self) -> None:
        def order(status: dict, claim: payonce.Claim) -> Response:
            claim.hold_sync(claim.tx)
            if payonce.once_sync(claim.tx, "provider", "1"):
                claim.tx.add(Write(key=claim.key))
                claim.tx.flush()
            return Response(claim.key, status["status"])

        for number, transaction in enumerate((self.db, sessionmaker(self.engine).begin), 1):
            self.start(self.engine)
            self.route(transaction=transaction, scope=lambda request: 1 / 0)(order)
            await self.expect("201", "201", body=b'{"status": 201}', content_type="application/json")
            self.assertEqual(self.body.decode(), self.key)
            await self.expect("201", key="", body=b'{"status": 201}', content_type="application/json")
            self.assertTrue(self.body)
            await self.expect("402", body=b'{"status": 402}', content_type="application/json")
            await self.expect("500", body=b"{}", content_type="application/json")
            self.assertEqual(self.count_rows(), 3 * number)
        with self.assertNoLogs("payonce"):
            await self.start_app()

    async def test_direct_calls_under_a_fixture_that_rolls_back(self) -> None:
        order = self.serve()
        with self.engine.connect() as self.bind:
            outer, session = self.bind.begin(), Session(self.bind)
            written = [order(amount, db=session) for amount in (1, 2)]
            self.assertEqual([write.id for write in written], [1, 2])
            self.assertEqual(order(0, db=session).status_code, 402)
            self.assertRaises(HTTPException, order, -1, db=session)
            self.assertEqual((self.count_rows(), outer.is_active), (2, True))
            outer.rollback()
            self.assertEqual(self.count_rows(), 0)

    async def test_mocks_are_committed_once(self) -> None:
        order = self.serve()
        for amount, calls in ((1, (1, 0)), (2, (1, 0)), (0, (0, 1))):
            for db in (MagicMock(), MagicMock(spec=Session)):
                order(amount, db=db)
                self.assertEqual((db.commit.call_count, db.rollback.call_count), calls)

        async def charge(db: Any = self.db) -> str:
            return "paid"

        self.assertEqual(await self.route(transaction=self.db)(charge)(db := AsyncMock()), "paid")
        db.commit.assert_awaited_once()

    async def test_direct_calls_without_a_session(self) -> None:
        async def charge(request: Request, claim: payonce.Claim) -> str:
            return claim.key

        request = Request({"type": "http", "method": "POST", "headers": [(b"idempotency-key", b"7")]})
        self.assertEqual(await self.route()(charge)(request), "7")
        self.assertEqual(self.route()(lambda amount: amount)(amount=5), 5)

    async def test_connection_of_the_guard(self) -> None:
        @self.route(transaction=True)
        async def charge(claim: payonce.Claim) -> None:
            await claim.tx.execute("SELECT 1")

        with self.assertRaisesRegex(AttributeError, r"stand_in\(tx="):
            await charge()
        with stand_in(tx=(tx := AsyncMock())):
            await self.expect("201")
        tx.execute.assert_awaited_once()

    async def test_router_in_an_app_of_the_test(self) -> None:
        self.app = FastAPI()
        self.route(transaction=self.db)(lambda db=self.db: db.add(Write(key="")))
        await self.expect("201", key="")
        self.assertEqual(self.count_rows(), 1)
