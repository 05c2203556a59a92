"""Notes, reconcile and confirm_paid."""

import asyncio
import pickle
from typing import Any
from unittest.mock import Mock

import asyncpg
import payonce
from fastapi import Depends, HTTPException, Request
from payonce import Doubt, Paid, Reconciled, Unknown, Unpaid
from payonce._postgres.statements import fetch, fetch_sync
from payonce.testing import stand_in
from psycopg_pool import AsyncConnectionPool, ConnectionPool
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, sessionmaker
from support import URL, admin, count_keys, count_writes, create_role, pass_time, with_driver
from test_leases import EngineCase

INSERT = "INSERT INTO writes (key) VALUES ($1)"


def record(tx: Any, doubt: Doubt, verdict: Any = None) -> Any:
    fetch_sync(tx, INSERT, [doubt.key])
    return verdict or Paid({"order": 7}, 201)


async def read_note(request: Request) -> Any:
    return (await request.json())["note"]


class DoubtCase(EngineCase):
    async def asyncSetUp(self) -> None:
        admin.execute("DELETE FROM guard.idempotency_keys")
        self.sessions = self.connect(pool_size=2)

    def crash(self, claim: payonce.Claim) -> None:
        self.claim = claim
        raise ZeroDivisionError

    def deliver(self, function: Any = None, arguments: Any = None, **options: Any) -> Any:
        options.setdefault("note", {"order": 7})
        return self.guard.run_sync(("acme", 1), self.key, arguments, function or self.crash, **options).value

    def leave_doubt(self, **options: Any) -> None:
        self.key += "x"
        self.assertRaises(ZeroDivisionError, self.deliver, **options)
        pass_time("2 minutes")

    def reconcile(self, verdict: Any = None, **options: Any) -> Reconciled:
        return self.guard.reconcile_sync(self.sessions, lambda doubt: verdict, record, **options)


class RouteTest(DoubtCase):
    async def test_charge_without_an_order_is_settled(self) -> None:
        for note in (read_note, Depends(read_note)):
            self.start()
            self.route(note=note, transaction=self.sessions.begin)(self.crash)
            body, look_up = b'{"note": {"buyer": "secret"}}', Mock(return_value=None)
            with self.assertLogs("payonce") as logs:
                await self.expect("500", "409 outcome_unknown", body=body)
            event = {"key": self.key, "downstream_key": self.claim.downstream_key}
            self.assertEqual([line.payonce_doubt for line in logs.records if "downstream_key=" in line.msg], [event] * 2)
            self.assertNotIn("secret", str(logs.output))
            await self.expect("422 key_reused", body=b'{"note": {}}')
            self.assertIn(b"did not finish", self.body)
            pass_time("2 minutes")
            self.assertEqual(self.guard.reconcile_sync(self.sessions, look_up, record), Reconciled(paid=1))
            [doubt] = look_up.call_args.args
            self.assertEqual((doubt.note, doubt.reference("a")), ({"buyer": "secret"}, self.claim.reference("a")))
            stored = admin.execute("SELECT created_at FROM guard.idempotency_keys WHERE key = %s", [self.key])
            self.assertEqual((doubt.first_attempt_at,), stored.fetchone())
            await self.expect("201 replay", body=body, writes=1)
            self.assertEqual((self.body, dict(self.headers)["content-type"]), (b'{"order":7}', "application/json"))

    async def test_bad_note_runs_nothing(self) -> None:
        self.route(note=read_note)(lambda: None)
        await self.expect("400 body_malformed")
        for note in (b"null", b'{"a":NaN}', b'{"a":"\\u0000"}', b'{"a":"%s"}' % (b"a" * 2041)):
            with self.assertLogs("payonce") as logs:
                await self.expect("500 internal_error", body=b'{"note":%s}' % note)
            self.assertIn("did not run: its note ", logs.output[0])
        await self.expect("201", body=b'{"note":{"a":"%s"}}' % (b"a" * 2040))
        pass_time("2 days")
        self.assertEqual(self.reconcile(), Reconciled())

    async def test_stored_decline_is_shown_and_kept(self) -> None:
        def decline() -> None:
            raise HTTPException(409, "sold out")

        self.route(note=lambda request: {})(decline)
        await self.expect("409")
        pass_time("2 minutes")
        self.guard.reconcile_sync(self.sessions, lambda doubt: None, settle := Mock(wraps=record))
        self.assertEqual(settle.call_args.args[1].response.json(), {"detail": "sold out"})
        await self.expect("409 replay", writes=1)

    async def test_webhook_overtakes_the_handler(self) -> None:
        def pay(claim: payonce.Claim) -> None:
            self.assertTrue(self.guard.confirm_paid_sync(self.sessions, claim.scope, claim.key, record))
            if holds:
                claim.hold_sync(claim.tx)
            fetch_sync(claim.tx, INSERT, [claim.key])

        for holds in (False, True):  # noqa: B007
            self.start()
            self.route(note=lambda request: {}, transaction=payonce.join(lambda request: self.sessions()))(pay)
            with self.assertLogs("payonce") as logs:
                await self.expect("201 replay", "201 replay", writes=1)
                result = self.deliver(pay, transaction=self.sessions())
            self.assertEqual((result, count_writes(self.key)), ({"order": 7}, 2))
            discarded = [line for line in logs.output if "rows were rolled back" in line]
            self.assertEqual([line.startswith("WARNING") and self.key in line for line in discarded], [True, True])
            self.assertNotIn("acme", str(discarded))

    async def test_task_that_was_not_awaited_fails_alone(self) -> None:
        async def write(tx: Any) -> None:
            await tx.execute("INSERT INTO writes (key) SELECT %s FROM pg_sleep(0.2)", [self.key])
            await tx.execute("INSERT INTO writes (key) VALUES (%s)", [self.key])

        async def work(claim: payonce.Claim) -> str:
            tasks.append(asyncio.create_task(write(claim.tx)))
            await asyncio.sleep(0)
            return "charged"

        async with AsyncConnectionPool(URL, min_size=1, open=False) as pool:
            for transaction in (True, pool.connection):
                self.start(with_driver("psycopg"))
                tasks: list[asyncio.Task[None]] = []
                for _ in range(2):
                    job = await self.guard.run("jobs", self.key, None, work, transaction=transaction)
                    self.assertEqual((job.value, len(tasks)), ("charged", 1))
                self.assertIn("claim.tx has ended", str(await asyncio.gather(*tasks, return_exceptions=True)))
                self.assertEqual(count_writes(self.key), 1)

    async def test_snapshot_that_could_not_commit_runs_nothing(self) -> None:
        with self.connect(isolation_level="REPEATABLE READ")() as session:
            self.deliver(lambda claim: None, transaction=session)
            self.key += "x"
            fetch_sync(session, "SELECT 1", ())
            self.assertRaisesRegex(payonce.SetupError, "already run a query", self.deliver, transaction=session)
            session.commit()
            self.leave_doubt(transaction=session)
        self.assertEqual(self.reconcile(), Reconciled(paid=1))

    async def test_note_outlasts_the_transaction_of_a_test(self) -> None:
        with self.sessions.kw["bind"].connect() as connection:
            connection.begin()
            with Session(connection, join_transaction_mode="create_savepoint") as session:
                self.leave_doubt(transaction=session)
        self.assertEqual(self.reconcile(), Reconciled(paid=1))

    async def test_only_a_navigation_gets_a_page(self) -> None:
        self.route()(self.crash)
        await self.expect("500")
        browser = "text/html,application/xhtml+xml,*/*;q=0.8"
        for headers in ({"sec_fetch_mode": "navigate"}, {"accept": browser}):
            await self.expect("409", **headers)
            self.assertRegex(self.body, b"^<!doctype html>.*Do not start again.*outcome_unknown")
            self.assertLess({("content-type", "text/html; charset=utf-8"), ("retry-after", "60")}, set(self.headers))
        for headers in ({"sec_fetch_mode": "cors", "accept": browser}, {"accept": "text/html, */*"}):
            await self.expect("409 outcome_unknown", **headers)


class ReconcileTest(DoubtCase):
    def test_each_synchronous_database(self) -> None:
        strict = self.engine.execution_options(isolation_level="SERIALIZABLE")
        with ConnectionPool(URL, min_size=1, open=True) as pool:
            for database in (self.sessions.begin, self.sessions(), self.engine, strict, pool, pool.connection):
                self.sessions = database
                self.leave_doubt()
                self.assertEqual(self.reconcile(Unknown()), Reconciled(unknown=1))
                pass_time("2 minutes")
                self.assertEqual([self.reconcile(), self.reconcile()], [Reconciled(paid=1), Reconciled()])
                self.assertEqual((self.deliver(), count_writes(self.key)), ({"order": 7}, 1))

    async def test_each_asynchronous_database(self) -> None:
        async def settle(tx: Any, doubt: Doubt, found: Any = None) -> Paid:
            await fetch(tx, INSERT, [doubt.key])
            return Paid(found)

        async def look_up(doubt: Doubt) -> int:
            return doubt.note["order"]

        engine = create_async_engine(with_driver("asyncpg"))
        self.addAsyncCleanup(engine.dispose)
        async with AsyncConnectionPool(URL, open=False) as first, asyncpg.create_pool(URL, min_size=1) as second:
            for database in (engine, sessionmaker(engine, class_=AsyncSession), AsyncSession(engine), first, second):
                self.leave_doubt()
                self.assertRaisesRegex(TypeError, "_sync", self.guard.reconcile_sync, database, look_up, settle)
                self.assertEqual(await self.guard.reconcile(database, look_up, settle), Reconciled(paid=1))
                self.assertTrue(await self.guard.confirm_paid(database, "gone", self.key, settle))
                self.assertEqual((self.deliver(), count_writes(self.key)), (7, 2))

    def test_unpaid_needs_a_quiet_hour_or_a_closed_reference(self) -> None:
        self.leave_doubt()
        self.assertEqual((self.reconcile(Unpaid("no")), count_writes(self.key)), (Reconciled(unknown=1), 0))
        pass_time("2 hours")
        self.assertEqual((self.reconcile(Unpaid("no")), self.deliver()), (Reconciled(unpaid=1), "no"))
        self.leave_doubt()
        self.assertEqual(self.reconcile(Unpaid("no", closed=True)), Reconciled(unpaid=1))

    def test_unpaid_job_and_contradiction_are_logged_once(self) -> None:
        for is_sent, pattern in ((False, "^WARNING.*nothing was sent"), (True, "^ERROR.*another identifier")):
            self.leave_doubt()
            if is_sent:
                self.deliver(lambda claim: "sent", recovers=True)
            pass_time("2 hours")
            with self.assertLogs("payonce") as logs:
                self.assertEqual(self.reconcile(Unpaid("no")), Reconciled(unpaid=1, contradicted=int(is_sent)))
                pass_time("1 day")
                self.assertEqual(self.reconcile(Unpaid("no")), Reconciled(unpaid=1))
            [line] = logs.output
            self.assertRegex(line, f"{pattern}.*{self.key}.*{self.claim.downstream_key}")
            self.assertEqual(self.deliver(), "sent" if is_sent else "no")

    def test_retry_during_the_look_up_makes_it_stale(self) -> None:
        def look_up(doubt: Doubt) -> None:
            self.assertEqual(self.engine.pool.checkedout(), 0)
            self.deliver(lambda claim: 1, recovers=True)

        self.leave_doubt()
        self.assertEqual(self.guard.reconcile_sync(self.sessions, look_up, record), Reconciled(stale=1))
        self.assertEqual(count_writes(self.key), 0)

    def test_failing_keys_roll_back_and_block_no_other(self) -> None:
        def settle(session: Session, doubt: Doubt, found: None) -> Any:
            verdict = record(session, Doubt("", self.key))
            return endings[doubt.note["ending"]](session) or verdict

        endings = [lambda _: 1 / 0, lambda _: "paid", lambda _: Paid({1})]
        endings += [Session.commit, Session.rollback, Session.flush]
        for number in range(len(endings)):
            self.leave_doubt(note={"ending": number})
        with self.assertLogs("payonce", "ERROR") as logs:
            counts = self.guard.reconcile_sync(self.sessions(), lambda doubt: None, settle)
        self.assertEqual((counts, count_writes(self.key), len(logs.output)), (Reconciled(paid=1, failed=5), 1, 5))

    def test_setup_error_of_one_key_blocks_no_other(self) -> None:
        for _ in range(3):
            self.leave_doubt()
        error = payonce.SetupError("this tenant's database lacks the guard")
        look_up, settle = Mock(side_effect=[error, None, None]), Mock(side_effect=[error, Paid({})])
        with self.assertLogs("payonce", "ERROR") as logs:
            counts = self.guard.reconcile_sync(self.sessions, look_up, settle)
        self.assertEqual((counts, len(logs.output)), (Reconciled(paid=1, failed=2), 2))

    def test_match_and_limit(self) -> None:
        for kind in "aaab":
            self.leave_doubt(note={"kind": kind, "order": 7})
        self.assertEqual([self.reconcile(match={"kind": "a"}, limit=2).paid for _ in range(3)], [2, 1, 0])

    def test_tenant_settles_only_its_own_keys(self) -> None:
        tenant = sessionmaker(self.engine.execution_options(schema_translate_map={None: "acme"}))
        self.leave_doubt(transaction=tenant())
        self.assertEqual(self.reconcile(), Reconciled())
        with self.assertRaisesRegex(payonce.SetupError, "another database schema"):
            self.guard.confirm_paid_sync(self.sessions, ("acme", 1), self.key, record)
        self.assertEqual(self.guard.reconcile_sync(tenant, lambda doubt: None, record), Reconciled(paid=1))

    def test_missing_grant_names_its_remedy(self) -> None:
        with create_role() as role:
            self.sessions = self.connect(role)
            with self.assertRaises(payonce.SetupError) as caught:
                self.reconcile()
            admin.execute(str(caught.exception).partition("run: ")[2].replace("the_role", role))
            self.assertEqual(self.reconcile(), Reconciled())

    def test_bad_input(self) -> None:
        for database in (URL, None, admin, lambda: self.sessions()):
            self.assertRaisesRegex(TypeError, "database", self.guard.reconcile_sync, database, Mock(), record)
        self.assertRaisesRegex(TypeError, "match must be", self.reconcile, match="payout")
        self.assertRaisesRegex(TypeError, "note must be", self.deliver, note=[1])
        with self.assertRaisesRegex(TypeError, "Paid or Unknown"):
            self.guard.confirm_paid_sync(self.sessions, "shop", self.key, lambda *given: record(*given, Unpaid(1)))
        self.assertEqual((count_keys(self.key), count_writes(self.key)), (0, 0))

    def test_errors_describe_the_unfinished_attempt(self) -> None:
        self.assertRaises(ZeroDivisionError, self.deliver, note=None)
        for kind, arguments in ((payonce.InDoubtError, None), (payonce.MismatchError, "a new field")):
            with self.assertRaisesRegex(kind, self.claim.downstream_key) as caught:
                self.deliver(arguments=arguments, note=None)
            error = pickle.loads(pickle.dumps(caught.exception))
            self.assertEqual((error.in_doubt, error.first_attempt_at), (True, self.claim.first_attempt_at))

    def test_stand_in_needs_no_sql(self) -> None:
        self.sessions = create_engine("sqlite://")
        with stand_in():
            self.assertEqual(self.deliver(lambda claim: (claim.scope, len(claim.reference("a")))), ['["acme","1"]', 20])
            self.assertRaises(TypeError, self.deliver, note={"a": {1}})
            self.assertEqual(self.reconcile(), Reconciled())
            self.assertTrue(self.guard.confirm_paid_sync(self.sessions, "shop", "1", lambda tx, doubt: Paid(1)))
