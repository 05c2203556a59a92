"""run and run_sync, beyond the scenarios that all packages share."""

import asyncio
import functools
import hashlib
import json
import pickle
import subprocess
import sys
import uuid
from collections.abc import Iterator
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from typing import Any
from unittest.mock import Mock

import anyio
import payonce
from fastapi import Depends
from payonce.testing import reset, stand_in
from psycopg.conninfo import make_conninfo
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker
from support import DATABASE, URL, AppTest, admin, count_keys, count_writes, create_database, create_role, take_over, with_driver


async def wait(claim: payonce.Claim) -> None: ...


class JobTest(AppTest):
    async def asyncSetUp(self) -> None:
        self.start(claim_timeout=120)
        self.engine = create_engine(with_driver("psycopg2"), pool_size=1, max_overflow=0)
        self.addCleanup(self.engine.dispose)

    def run_job(self, function: Any, arguments: Any = None, **options: Any) -> tuple[Any, bool]:
        result = self.guard.run_sync("shop", self.key, arguments, function, **options)
        return result.value, result.replayed

    def write(self, claim: payonce.Claim) -> Any:
        return claim.tx.execute(text("INSERT INTO writes (key) VALUES (:key) RETURNING 1"), {"key": self.key})

    def read(self, column: str) -> Any:
        return admin.execute(f"SELECT {column} FROM guard.idempotency_keys WHERE key = %s", [self.key]).fetchone()[0]

    def test_first_caller_gets_what_a_replay_gets(self) -> None:
        value = {1: (Decimal("1.10"), date(2026, 1, 2))}
        self.assertEqual([self.run_job(lambda claim: value) for _ in "12"], [({"1": ["1.10", "2026-01-02"]}, b) for b in (False, True)])

    def test_deferred_annotations_for_a_type_checker(self) -> None:
        def work(claim: Claim) -> Receipt:  # noqa: F821
            return 1

        self.assertEqual([self.run_job(work), self.run_job(work)], [(1, False), (1, True)])

    def test_arguments_have_one_form(self) -> None:
        self.run_job(lambda claim: 1, {"b": [1.0, 1e16, 2**63 + 1], "\uff00": Decimal("5.00"), "😀": None})
        form = '{"b":[1,10000000000000000,9223372036854775809],"😀":null,"\uff00":"5"}'
        self.assertEqual(self.read("request_hash"), hashlib.sha256(form.encode()).digest())
        self.assertRaises(payonce.MismatchError, self.run_job, lambda claim: 1, json.loads(form.replace("809", "808")))

    async def test_bad_input_claims_nothing(self) -> None:
        def generate(claim: payonce.Claim) -> Iterator[int]:
            yield 1

        loop: list[Any] = []
        loop.append(loop)
        run, sessions = Mock(), sessionmaker(create_async_engine(with_driver("asyncpg")), class_=AsyncSession)
        for arguments in ({1: "a", "1": "b"}, {1}, b"1", [float("inf")], Decimal("NaN"), "\ud800", loop, object()):
            self.assertRaisesRegex((TypeError, ValueError), "arguments must be", self.run_job, run, arguments)
        for function in (None, wait, functools.partial(wait), generate, lambda: 1):
            self.assertRaises(TypeError, self.run_job, function)
        slips = (self.engine.connect, sessionmaker(self.engine), sessionmaker(self.engine).begin())
        for transaction in ("yes", Depends(int), sessions(), sessions.begin, admin, *slips):
            self.assertRaises(TypeError, self.run_job, run, transaction=transaction)
        self.assertEqual(self.engine.pool.checkedout(), 0)
        for options in ({"limit": 0}, {"ttl": 1}, {"wait": float("nan")}):
            self.assertRaises(ValueError, self.run_job, run, **options)
        for scope, key in ((None, 1), ((), 1), (("a", ""), 1), (("a" * 200, "b" * 200), 1), ("a", None), ("a", 1.5), ("a", "\udc00")):
            self.assertRaises((TypeError, ValueError), self.guard.run_sync, scope, key, None, run)
        for function, transaction in ((run, False), (wait, Session(self.engine)), (wait, self.engine.begin)):
            with self.assertRaises(TypeError):
                await self.guard.run("shop", self.key, None, function, transaction=transaction)
        with Session(self.engine) as session, session.begin():
            if hasattr(session.get_transaction(), "origin"):  # SQLAlchemy 2
                self.assertRaisesRegex(TypeError, "begin block", self.run_job, run, transaction=session)
        self.assertRaises(TypeError, self.run_job, run, recovers="no")
        self.assertEqual((run.call_count, count_keys(self.key)), (0, 0))

    def test_amounts_and_instants_are_compared_by_value(self) -> None:
        instant = datetime(2026, 1, 1, tzinfo=UTC)
        self.assertEqual(self.run_job(lambda claim: instant, [Decimal("10.00"), instant]), ("2026-01-01T00:00:00+00:00", False))
        self.assertTrue(self.run_job(Mock(), [Decimal("1E+1"), instant.astimezone(timezone(timedelta(hours=8)))])[1])
        self.assertRaises(payonce.MismatchError, self.run_job, Mock(), [Decimal("1"), instant])

    def test_status_of_a_resolved_key_is_named(self) -> None:
        self.run_job(lambda claim: 1)
        admin.execute("UPDATE guard.idempotency_keys SET response_status = 402 WHERE key = %s", [self.key])
        self.assertRaisesRegex(payonce.ResultNotStoredError, "status 402", self.run_job, Mock())

    def test_returned_coroutine_is_no_result(self) -> None:
        self.assertRaisesRegex(TypeError, "coroutine", self.run_job, lambda claim: asyncio.sleep(0))
        self.assertRaises(payonce.InDoubtError, self.run_job, lambda claim: 1)

    def test_only_the_first_caller_gets_a_result_that_cannot_be_stored(self) -> None:
        for value in (object(), "too large"):
            self.key += "x"
            self.assertEqual(self.run_job(Mock(return_value=value), limit=5), (value, False))
            self.assertRaises(payonce.ResultNotStoredError, self.run_job, Mock())

    def test_release_stores_nothing(self) -> None:
        self.assertEqual(self.run_job(lambda claim: claim.release() or "later"), ("later", False))
        self.assertEqual(self.run_job(lambda claim: "now"), ("now", False))

    def test_each_kind_of_transaction_commits_with_the_result(self) -> None:
        sessions = sessionmaker(self.engine)
        for transaction in (sessions(), scoped_session(sessions), sessions.begin, self.engine.begin):
            self.key = str(uuid.uuid4())
            self.assertRaises(ZeroDivisionError, self.run_job, lambda claim: self.write(claim).scalar() / 0, transaction=transaction)
            results = [self.run_job(lambda claim: self.write(claim).scalar(), transaction=transaction) for _ in "12"]
            self.assertEqual((results, count_writes(self.key), self.engine.pool.checkedout()), ([(1, False), (1, True)], 1, 0))

    async def test_asynchronous_session(self) -> None:
        async def write(claim: payonce.Claim) -> None:
            await self.write(claim)

        engine = create_async_engine(with_driver("asyncpg"))
        self.addAsyncCleanup(engine.dispose)
        async with AsyncSession(engine) as session:
            results = [await self.guard.run(("acme", 7), self.key, None, write, transaction=session) for _ in "12"]
            parallel = [self.guard.run("shop", self.key + name, None, wait, transaction=session) for name in "ab"]
            self.assertEqual([*map(type, await asyncio.gather(*parallel, return_exceptions=True))], [payonce.RunResult, TypeError])
        self.assertEqual([result.replayed for result in results], [False, True])
        self.assertEqual((count_writes(self.key), self.read("scope")), (1, '["acme","7"]'))

    def test_lost_lease_means_retry_later(self) -> None:
        for end in (lambda claim: None, lambda claim: claim.tx.commit()):
            self.key = str(uuid.uuid4())
            with Session(self.engine) as session, self.assertRaises(payonce.InProgressError) as caught:
                self.run_job(lambda claim, end=end: (self.write(claim), take_over(self.key), end(claim))[2], transaction=session, lease=7)
            self.assertEqual((pickle.loads(pickle.dumps(caught.exception)).retry_after, count_writes(self.key)), (7, 0))

    def test_session_of_another_job_is_refused(self) -> None:
        def nest(claim: payonce.Claim) -> None:
            self.write(claim)
            self.guard.run_sync("inner", self.key, None, lambda claim: 1, transaction=claim.tx)

        with Session(self.engine) as session:
            self.assertRaisesRegex(TypeError, "another guarded", self.run_job, nest, transaction=session)
        self.assertEqual(count_writes(self.key), 0)

    async def test_job_without_a_transaction_is_refused_inside_one(self) -> None:
        def nest(claim: payonce.Claim) -> None:
            self.write(claim)
            self.guard.run_sync("inner", self.key, None, lambda _: self.write(claim).scalar())

        self.assertRaisesRegex(TypeError, "could roll back", self.run_job, nest, transaction=self.engine.begin)
        self.route(transaction=self.engine.begin)(nest)
        await self.expect("500", writes=0)
        self.assertRegex(str(self.error), "could roll back")
        self.assertEqual(self.run_job(lambda _: self.guard.run_sync("inner", self.key, None, lambda _: 1).value), (1, False))

    async def test_cancellation_keeps_the_lease_for_recovers(self) -> None:
        async def hang(claim: payonce.Claim) -> None:
            cancel()
            await asyncio.Event().wait()

        def start() -> Any:
            self.key = str(uuid.uuid4())
            return self.guard.run("shop", self.key, None, hang, recovers=True)

        cancel = (task := asyncio.create_task(start())).cancel
        await asyncio.wait([task])
        self.assertEqual((task.cancelled(), self.read("has_effects AND lease_until > now()")), (True, True))
        with anyio.CancelScope() as scope:
            cancel = scope.cancel
            await start()
        self.assertTrue(self.read("has_effects AND lease_until > now()"))

    async def test_synchronous_call_in_the_loop_of_an_asynchronous_driver(self) -> None:
        self.start(with_driver("asyncpg"), claim_timeout=120)
        self.route()(lambda: None)
        await self.expect("201")
        self.key += "job"
        self.assertEqual(self.run_job(lambda claim: 1), (1, False))

    def test_database_problems(self) -> None:
        with create_database() as url:
            self.guard = payonce.Guard(url, claim_timeout=120)
            self.assertRaisesRegex(payonce.SetupError, "does not have the guard's SQL", self.run_job, Mock())
            asyncio.run(self.guard.close())
        self.guard = payonce.Guard(url, claim_timeout=0.2)
        with self.assertRaises(payonce.UnavailableError) as caught:
            self.run_job(Mock())
        self.assertEqual((caught.exception.retry_after, caught.exception.__cause__ is not None), (1, True))

    def test_missing_privilege_is_no_outage(self) -> None:
        with create_role() as role:
            admin.execute(f"REVOKE payonce_app FROM {role}")
            self.guard = payonce.Guard(make_conninfo(URL, user=role, password=role), claim_timeout=120)
            self.assertRaisesRegex(payonce.SetupError, "permission denied", self.run_job, Mock())

    def test_testing_module(self) -> None:
        self.run_job(lambda claim: 1)
        reset(self.guard, database=DATABASE)
        self.assertEqual(self.run_job(lambda claim: 2), (2, False))
        self.guard, session = payonce.Guard("sqlite://"), Mock()
        with stand_in():
            self.assertEqual([self.run_job(lambda claim: (claim.key,), transaction=session) for _ in "12"], [([self.key], False)] * 2)
            session.commit.assert_called_once()
            with self.assertLogs("payonce", "ERROR"):
                self.assertEqual(self.run_job(lambda claim: {1}), ({1}, False))
            self.assertRaises(TypeError, self.run_job, Mock(), {1})

    def test_forking_worker_without_starlette(self) -> None:
        program = f"""
import os, sys
sys.modules["starlette"] = sys.modules["fastapi"] = None
import payonce, payonce.testing
guard = payonce.Guard({URL!r}, claim_timeout=120)
run = lambda key: print(guard.run_sync("shop", "{self.key}" + key, None, lambda claim: key), flush=True)
run("a")
if not os.fork():
    run("b")
    os._exit(0)
os.wait()
run("b")"""
        lines = subprocess.run([sys.executable, "-c", program], check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()
        self.assertEqual(lines, [repr(payonce.RunResult(*result)) for result in (("a", False), ("b", False), ("b", True))])
