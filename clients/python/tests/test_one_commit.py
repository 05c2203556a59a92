"""The claim inside a SQLAlchemy session's transaction. Each case runs with each driver, and a pool of one connection."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from typing import Any
from unittest.mock import patch

import payonce
import sqlalchemy
from fastapi import Depends, HTTPException, Request, Response
from payonce import _internals
from sqlalchemy import create_engine, event, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.util import greenlet_spawn
from support import AppTest, admin, count_connections, count_keys, count_writes, create_role, is_free, with_driver
from test_sessions import Write

IS_VERSION_2 = not sqlalchemy.__version__.startswith("1.")


def decline(session: Session) -> None:
    raise HTTPException(402)


class Psycopg2Test(AppTest):
    driver, is_async = "psycopg2", False

    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.engine = (create_async_engine if self.is_async else create_engine)(with_driver(self.driver), pool_size=1, max_overflow=0)
        self.sync_engine = getattr(self.engine, "sync_engine", self.engine)
        self.addAsyncCleanup(greenlet_spawn, self.sync_engine.dispose)
        self.sessions = sessionmaker(self.engine, class_=AsyncSession if self.is_async else Session)

    def serve(self, *steps: Callable[[Session], Any], login: Callable[[Session], Any] = lambda session: None, **options: Any) -> None:
        commits = options.pop("commits", False)

        async def get_db() -> AsyncIterator[Any]:
            given = self.sessions()
            session = self.session = getattr(given, "sync_session", given)
            try:
                await greenlet_spawn(login, session)
                yield given
                if commits:
                    await greenlet_spawn(session.commit)
            finally:
                await greenlet_spawn(session.close)

        def handle(claim: payonce.Claim) -> Any:
            return [step(getattr(claim.tx, "sync_session", claim.tx)) for step in steps][-1]

        async def handle_async(claim: payonce.Claim) -> Any:
            return await greenlet_spawn(handle, claim)

        self.start()
        self.route(**{"transaction": Depends(get_db), **options})(handle_async if self.is_async else handle)

    async def expect_alone(self, *summaries: str, writes: int) -> None:
        """Also checks that the guard opened no pool, and left no lock."""
        await self.expect(*summaries, writes=writes)
        self.assertEqual((self.guard._database._pools, self.sync_engine.pool.checkedout()), ({}, 0))
        locks = "SELECT FROM pg_locks JOIN pg_database AS d ON d.oid = database WHERE locktype = 'advisory' AND datname = current_catalog"
        self.assertEqual(admin.execute(locks).rowcount, 0)

    def write(self, session: Session) -> None:
        session.add(Write(key=self.key))
        session.flush()

    def check_locked(self, session: Session) -> None:
        self.assertEqual((is_free(self.key), count_keys(self.key)), (False, 0))

    def fail_flush(self, session: Session) -> None:
        session.add_all([Write(id=-1), Write(id=-1)])
        self.assertRaises(DBAPIError, session.flush)

    async def test_hooks_see_only_a_success_as_a_commit(self) -> None:
        commits = []

        def listen(session: Session) -> None:
            event.listen(session, "after_commit", lambda _: commits.append(count_writes(self.key)))

        for options in ({}, {"transaction": self.sessions.begin}):
            self.serve(listen, self.write, self.check_locked, **options)
            await self.expect_alone("201", "201 replay", writes=1)
            self.serve(listen, self.write, self.fail_flush, self.check_locked, decline, **options)
            await self.expect_alone("402", "402 replay", writes=0)
        self.assertEqual(commits, [1, 1])

    async def test_earlier_writes_stay_the_applications_to_commit(self) -> None:
        for login in (self.write, lambda session: session.add(Write(key=self.key))):
            self.serve(lambda session: self.assertEqual(count_keys(self.key), 1), login=login, commits=True)
            await self.expect("201", "201 replay")
            self.assertGreaterEqual(count_writes(self.key), 2)

    async def test_commit_on_the_driver_leaves_an_error_in_doubt(self) -> None:
        for fail in (lambda session: 1 / 0, lambda session: Response(status_code=500)):
            self.serve(self.write, lambda session: session.connection().connection.commit(), fail)
            await self.expect("500", "409 outcome_unknown", writes=1)

    async def test_handler_starts_over_with_the_lock(self) -> None:
        def fail_commit(session: Session) -> None:
            session.execute(text("CREATE TEMPORARY TABLE twins (id int UNIQUE INITIALLY DEFERRED)"))
            session.execute(text("INSERT INTO twins VALUES (1), (1)"))
            self.assertRaises(DBAPIError, session.commit)

        for end in (Session.rollback, Session.close, self.fail_flush, fail_commit):
            self.serve(self.write, end, Session.rollback, self.check_locked, self.write, login=lambda db: db.scalar(text("SELECT 1")))
            await self.expect_alone("201", "201 replay", writes=1)

    async def test_statements_outlive_the_drivers_cache(self) -> None:
        """psycopg prepares a statement after five uses, and deallocates all of them at a rollback."""
        for _ in range(2):
            self.serve(*[self.write] * 7)
            await self.expect_alone("201", "201 replay", "201 replay", writes=7)
            self.serve(self.fail_flush, decline)
            await self.expect_alone("402", "402 replay", writes=0)
            await greenlet_spawn(self.write, self.session)
            await greenlet_spawn(self.session.rollback)

    async def test_handler_begins_and_commits(self) -> None:
        def work(session: Session) -> None:
            with session.begin():
                self.write(session)
            self.assertEqual((count_writes(self.key), is_free(self.key), self.sync_engine.pool.checkedout()), (1, False, 0))

        self.serve(work)
        await self.expect_alone("201", "201 replay", writes=1)
        self.serve(work, self.write)
        await self.expect_alone("201", "201 replay", writes=2)
        self.serve(work, self.write, lambda session: 1 / 0)
        await self.expect_alone("500", "409 outcome_unknown", writes=1)

    async def test_handler_chooses_its_isolation_level(self) -> None:
        def set_level(session: Session) -> None:
            session.execute(text("/* traced */ SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"))

        for choose in (set_level, lambda session: session.connection(execution_options={"isolation_level": "REPEATABLE READ"})):
            self.serve(choose, self.check_locked, self.write, lambda session: session.scalar(text("SHOW transaction_isolation")))
            await self.expect_alone("201", "201 replay", writes=1)
            self.assertEqual(self.body, b'"repeatable read"')
        self.serve(lambda session: session.execute(text("SET LOCAL lock_timeout = 0")), set_level, self.write)
        await self.expect_alone("500", writes=0)
        self.assertIn("durable_claim", str(self.error))
        await self.expect("201", "201 replay", writes=1)

    async def test_handler_turns_autocommit_off(self) -> None:
        engine = (create_async_engine if self.is_async else create_engine)(self.engine.url, isolation_level="AUTOCOMMIT")
        self.addAsyncCleanup(greenlet_spawn, getattr(engine, "sync_engine", engine).dispose)
        self.sessions.configure(bind=engine)
        self.serve(lambda session: session.connection(execution_options={"isolation_level": "READ COMMITTED"}), self.write)
        await self.expect("201", "201 replay", writes=1)

    async def test_error_handler_writes_in_the_session(self) -> None:
        async def handle_error(request: Request, error: Exception) -> Response:
            await greenlet_spawn(self.write, self.session)
            await greenlet_spawn(self.session.commit)
            return Response(str(is_free(self.key)), 500)

        self.serve(self.write, lambda session: 1 / 0)
        self.app.exception_handler(Exception)(handle_error)
        await self.expect_alone("500", "500", writes=2)
        self.assertEqual(self.body, b"False")

    async def test_cancelled_request_frees_its_connection(self) -> None:
        self.start()
        session, entered = self.sessions(), asyncio.Event()

        @self.route(transaction=payonce.join(lambda request: session))
        async def charge() -> None:
            await greenlet_spawn(self.write, getattr(session, "sync_session", session))
            if not entered.is_set():
                entered.set()
                await asyncio.Event().wait()

        request = asyncio.create_task(self.post())
        await entered.wait()
        request.cancel()
        with suppress(asyncio.CancelledError):
            await request
        await self.expect_alone("201", writes=1)

    async def test_dead_connection_and_full_pool(self) -> None:
        self.serve(lambda session: session.scalar(text("SELECT pg_backend_pid()")))
        await self.expect("201")
        admin.execute("SELECT pg_terminate_backend(%s, 60000)", [int(self.body)])
        self.assertEqual(await self.post_once(), "503 database_unavailable")
        connection = await greenlet_spawn(self.sync_engine.connect)
        self.sync_engine.pool._timeout = 0.01
        self.assertEqual(await self.post_once(), "503 server_busy")
        await greenlet_spawn(connection.close)
        await self.expect_alone("201 replay", writes=0)

    async def test_session_with_several_binds_has_a_durable_claim(self) -> None:
        self.sessions.configure(binds={Write: self.engine})
        self.serve(self.write, lambda session: count_keys(self.key))
        await self.expect("201", "201 replay", writes=1)
        self.assertEqual(self.body, b"1")

    async def test_missing_private_member_selects_the_durable_claim(self) -> None:
        _internals._check_module.cache_clear()
        self.addCleanup(_internals._check_module.cache_clear)
        with patch.dict(_internals._MEMBERS["sqlalchemy.engine"], Connection="_removed"), self.assertLogs("payonce", "WARNING") as logs:
            self.serve(self.write, lambda session: [count_keys(self.key), "_commit_impl" in vars(session.connection())])
            await self.expect("201", "201 replay", writes=1)
            self.assertEqual(self.body, b"[1,false]")
            self.start(self.engine)
            self.route()(lambda: None)
            await self.expect("201", "201 replay")
        self.assertEqual(sum("lacks _removed" in line for line in logs.output), 1)

    async def test_fixture_that_rolls_back(self) -> None:
        given = await self.engine.connect() if self.is_async else self.engine.connect()
        connection = getattr(given, "sync_connection", given)
        self.addAsyncCleanup(greenlet_spawn, connection.close)
        count = text("SELECT count(*) FROM writes WHERE key = :key")
        forms = [{}, {"login": lambda session: session.execute(text("SELECT 1"))}, {"transaction": self.sessions.begin}]
        cases = [(form, *ending) for form in forms for ending in ((Session.flush, "201", 1), (decline, "402", 0))]
        for mode in ({}, {"join_transaction_mode": "create_savepoint"}) if IS_VERSION_2 else ({},):
            self.sessions.configure(bind=given, **mode)
            for form, end, status, rows in [*cases, ({}, Session.commit, "201", 1)]:
                outer = connection.begin()
                self.serve(self.write, end, **form)
                await greenlet_spawn(connection.execute, Write.__table__.insert().values(key=self.key))
                await self.expect(status, status + " replay")
                self.assertEqual(await greenlet_spawn(connection.scalar, count, {"key": self.key}), 1 + rows)
                self.assertTrue(outer.is_active)
                await greenlet_spawn(outer.rollback)
                self.assertEqual((count_writes(self.key), is_free(self.key)), (0, True))

    async def test_durable_claim_follows_rotated_credentials(self) -> None:
        event.listen(self.sync_engine, "do_connect", lambda dialect, record, args, parameters: parameters.update(user=role, password=role))
        self.start(self.engine, pool_size=1)
        self.route()(lambda: None)
        for _ in range(2):
            with create_role() as role:
                await self.expect("201", "201 replay", key=role)
                self.assertGreater(count_connections(role), 0)


class AsyncpgTest(Psycopg2Test):
    driver, is_async = "asyncpg", True


if IS_VERSION_2:  # SQLAlchemy 1.4 has no dialect for psycopg 3

    class PsycopgTest(Psycopg2Test):
        driver = "psycopg"

    class AsyncPsycopgTest(Psycopg2Test):
        driver, is_async = "psycopg", True
