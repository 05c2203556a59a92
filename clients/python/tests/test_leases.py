"""A living handler keeps its key, and finished work is recorded, whatever happens to the pools."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any
from unittest.mock import patch

import asyncpg
import payonce
import psycopg
from fastapi import Depends, HTTPException
from payonce._claims.row import RowClaim
from payonce._postgres.database import Database
from payonce._postgres.deadline import Deadline
from psycopg_pool import AsyncConnectionPool, ConnectionPool
from sqlalchemy import create_engine, text
from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import sessionmaker
from support import (
    LEASE,
    URL,
    AppTest,
    admin,
    await_renewal,
    count_connections,
    count_keys,
    count_writes,
    create_database,
    create_role,
    wait_until,
    with_driver,
)
from test_sessions import Write


class EngineCase(AppTest):
    def connect(self, role: str | None = None, **options: Any) -> Any:
        url = make_url(with_driver("psycopg2")).set(username=role, password=role)
        self.engine = create_engine(url, **{"pool_size": 1, "max_overflow": 0, **options})
        self.addCleanup(self.engine.dispose)
        self.start(self.engine)
        return sessionmaker(self.engine)

    def run_job(self, function: Callable[[payonce.Claim], Any], **options: Any) -> None:
        """Runs a job, and checks that its result was stored."""
        results = [self.guard.run_sync("shop", self.key, None, function, **options) for _ in range(2)]
        self.assertEqual([result.replayed for result in results], [False, True])


class RenewalTest(EngineCase):
    def work_slowly(self, claim: payonce.Claim) -> None:
        claim.tx.add(Write(key=self.key))
        claim.tx.flush()
        await_renewal(self.key)

    def test_each_isolation_level_with_one_connection(self) -> None:
        for level in ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"):
            for recovers in (False, True):
                sessions = self.connect(isolation_level=level)
                transaction = sessions.begin if recovers else sessions()
                self.run_job(self.work_slowly, transaction=transaction, recovers=recovers, lease=LEASE)
                self.assertEqual(count_writes(self.key), 1)

    async def test_handler_that_blocks_its_event_loop(self) -> None:
        async def block() -> None:
            await_renewal(self.key)

        engine = create_async_engine(with_driver("asyncpg"))
        self.addAsyncCleanup(engine.dispose)
        for transaction in (False, True, Depends(lambda: AsyncSession(engine))):
            self.start(engine)
            self.route(transaction=transaction, lease=LEASE)(block)
            await self.expect("201", "201 replay")

    async def test_handler_that_holds_the_only_connection_of_the_guard(self) -> None:
        async def wait() -> None:
            await asyncio.to_thread(await_renewal, self.key)

        one = {"min_size": 1, "max_size": 1}
        async with AsyncConnectionPool(URL, open=False, **one) as first, asyncpg.create_pool(URL, **one) as second:
            for database in (URL, first, second):
                self.start(database, pool_size=1)
                self.route(transaction=True, lease=LEASE)(wait)
                await self.expect("201", "201 replay")

    async def test_renewal_goes_to_the_database_of_the_claim(self) -> None:
        @asynccontextmanager
        async def begin() -> AsyncIterator[Any]:
            async with async_pool.acquire() as connection, connection.transaction():
                yield connection

        with create_database() as url, psycopg.connect(url, autocommit=True) as tenant:
            tenant.execute(payonce.sql())
            engine = create_engine(with_driver("psycopg2", url))
            with ConnectionPool(url, min_size=1, open=True) as pool:
                async with asyncpg.create_pool(url, min_size=1, max_size=1) as async_pool:
                    for transaction in (pool.connection, begin, engine.begin):
                        self.start()
                        self.route(transaction=transaction, lease=LEASE)(lambda: await_renewal(self.key, tenant))
                        await self.expect("201", "201 replay")
            engine.dispose()

    def test_renewal_leaves_no_connection_open(self) -> None:
        with create_role() as role:
            admin.execute(f"GRANT ALL ON writes, writes_id_seq TO {role}")
            self.run_job(self.work_slowly, transaction=self.connect(role)(), lease=LEASE)
            wait_until(lambda: count_connections(role) == 1)

    def test_connection_limit_leaves_the_pool_of_the_application(self) -> None:
        with create_role() as role:
            admin.execute(f"ALTER ROLE {role} CONNECTION LIMIT 1")
            self.run_job(lambda claim: await_renewal(self.key), transaction=self.connect(role)(), lease=LEASE)

    def test_failed_renewal_is_logged_and_tried_again(self) -> None:
        def work(claim: payonce.Claim) -> None:
            with self.assertLogs("payonce") as logs, patch.dict(self.guard._database.statements, renew="SELECT"):
                wait_until(lambda: any("'renew' failed" in line for line in logs.output))
            await_renewal(self.key)

        self.run_job(work, transaction=True, lease=LEASE)

    def test_renewals_survive_a_thread_that_cannot_start(self) -> None:
        def work(claim: payonce.Claim) -> None:
            with patch("payonce._core.threads.start_thread", side_effect=RuntimeError) as start:
                wait_until(lambda: start.called)
            await_renewal(self.key)

        self.run_job(work, transaction=True, lease=LEASE)

    async def test_closing_twice_leaves_a_handler_its_key(self) -> None:
        @self.route(transaction=True, lease=LEASE)
        async def pay() -> None:
            await asyncio.gather(self.guard.close(), self.guard.close())
            self.assertEqual(await asyncio.create_task(self.post()), "409 key_in_progress")
            await asyncio.to_thread(await_renewal, self.key)

        await self.expect("201", "201 replay")

    def test_hung_handler_is_renewed_for_ten_leases(self) -> None:
        def hang(claim: payonce.Claim) -> None:
            for _ in range(100):
                if ticks:
                    ticks.pop()()

        ticks: list[Callable[[], None]] = []
        with (
            patch("payonce._claims.lease.set_alarm", side_effect=lambda _, tick: ticks.append(tick) or bool) as alarm,
            patch.object(RowClaim, "_renew") as renew,
        ):
            self.run_job(hang, transaction=True, lease=60)
        self.assertEqual((renew.call_count, sum(call.args[0] for call in alarm.call_args_list) + 60), (27, 600))

    async def test_every_ending_stops_the_timer(self) -> None:
        async def handle(claim: payonce.Claim) -> None:
            if claim.tx and status != 201:
                raise HTTPException(status)

        for transaction, status in ((False, 201), (True, 201), (True, 402), (True, 500)):
            self.start()
            self.route(transaction=transaction)(handle)
            with patch("payonce._claims.lease.set_alarm") as alarm, patch.object(RowClaim, "_renew") as renew:
                await self.expect(str(status))
                await asyncio.to_thread(alarm.call_args.args[1])  # an alarm that rang just before the ending
            self.assertEqual((alarm.call_count, alarm.return_value.called, renew.called), (1, True, False))


class PoolFaultTest(EngineCase):
    def test_response_is_recorded_when_the_pool_of_the_guard_hangs(self) -> None:
        async def hang(database: Database, call: Any, deadline: Deadline, *_: Any) -> None:
            deadline.set_remaining(0)
            raise deadline.build_error()

        def work(claim: payonce.Claim) -> None:
            claim.tx.add(Write(key=self.key))
            claim.tx.commit()

        with patch.object(Database, "commit", hang):
            self.run_job(work, transaction=self.connect()())

    async def test_decline_is_recorded_at_the_connection_limit(self) -> None:
        async def decline() -> None:
            raise HTTPException(402)

        with create_role() as role:
            admin.execute(f"ALTER ROLE {role} CONNECTION LIMIT 1")
            self.start(make_url(URL).set(username=role, password=role))
            self.route(transaction=True)(decline)
            await self.expect("402", "402 replay")

    def test_first_checkout_outlasts_pool_timeouts(self) -> None:
        def work(claim: payonce.Claim) -> None:
            other = self.engine.connect()
            pause.side_effect = lambda seconds: other.close() if pause.call_count == 3 else None
            write(claim.tx)

        for write in (  # noqa: B007
            lambda session: session.execute(Write.__table__.insert().values(key=self.key)),
            lambda session: session.add(Write(key=self.key)) or session.commit(),
            lambda session: session.add(Write(key=self.key)),
        ):
            with patch("payonce._transactions.checkout.sleep") as pause:
                self.run_job(work, transaction=self.connect(pool_timeout=0.01)())
            self.assertEqual((count_writes(self.key), pause.call_count), (1, 3))

    def test_first_checkout_outlasts_refused_connections(self) -> None:
        def work(claim: payonce.Claim) -> None:
            self.engine.dispose()
            admin.execute(f"ALTER ROLE {role} CONNECTION LIMIT 0")
            claim.tx.execute(text("SELECT 1"))

        with create_role() as role, patch("payonce._transactions.checkout.sleep") as pause:
            pause.side_effect = lambda seconds: admin.execute(f"ALTER ROLE {role} CONNECTION LIMIT -1")
            self.run_job(work, transaction=self.connect(role)())
        pause.assert_called_once()

    async def test_claim_that_arrives_after_its_cancellation_is_cancelled(self) -> None:
        async def delay_claim(database: Database, call: Any, deadline: Deadline, *args: Any, **options: Any) -> Any:
            if "open_request" in call[0]:
                late.append(call)
                deadline.sent += 1
                deadline.set_remaining(0)
                raise deadline.build_error()
            row = await commit(database, call, deadline, *args, **options)
            if late and self.key in call[1]:
                outcomes.append((await commit(database, late.pop(), deadline))[0])
            return row

        commit, late, outcomes = Database.commit, [], []
        self.route()(lambda: None)
        with patch.object(Database, "commit", delay_claim), patch("payonce._claims.claiming.sleep"):
            await self.expect("503 database_unavailable")
            await asyncio.to_thread(wait_until, lambda: outcomes and not count_keys(self.key))
        await self.expect("201")

    async def test_success_after_a_takeover_gets_the_other_response(self) -> None:
        @self.route(recovers=True, lease=3600)
        async def pay(claim: payonce.Claim) -> bool:
            if not claim.recovered:
                self.expire_lease()
                await asyncio.create_task(self.expect("201"))
            return claim.recovered

        await self.expect("201 replay")
        self.assertEqual(self.body, b"true")
