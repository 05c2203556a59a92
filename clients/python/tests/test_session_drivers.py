"""Tests how a key is claimed for a SQLAlchemy session, with each driver and a pool of one connection."""

import asyncio
import threading
import time
import uuid
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from typing import Any
from unittest.mock import patch

import payonce
import psycopg
from fastapi import Depends, HTTPException, Request, Response
from sqlalchemy import create_engine, event, text
from sqlalchemy.engine import make_url
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.util import await_only, greenlet_spawn
from support import URL, AppTest, admin, count_connections, count_keys, count_writes, create_database, create_role, is_free, with_driver
from test_sessions import Write


def read(session: Session) -> None:
    session.execute(text("SELECT 1"))


def decline(session: Session) -> None:
    raise HTTPException(402)


class Psycopg2Test(AppTest):
    driver, is_async = "psycopg2", False

    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.connect()

    def connect(self, url: str = URL, **options: Any) -> None:
        options = {"pool_size": 1, "max_overflow": 0, **options}
        self.engine = (create_async_engine if self.is_async else create_engine)(with_driver(self.driver, url), **options)
        self.sync_engine = getattr(self.engine, "sync_engine", self.engine)
        self.addAsyncCleanup(greenlet_spawn, self.sync_engine.dispose)
        self.sessions = sessionmaker(self.engine, class_=AsyncSession if self.is_async else Session)

    def serve(self, *steps: Callable[[Session], Any], login: Callable[[Session], Any] = lambda session: None, **options: Any) -> None:
        commits, database = options.pop("commits", False), options.pop("database", URL)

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
            self.claim = claim
            return [step(getattr(claim.tx, "sync_session", claim.tx)) for step in steps][-1]

        async def handle_async(claim: payonce.Claim) -> Any:
            return await greenlet_spawn(handle, claim)

        self.start(database, claim_timeout=120)
        self.route(**{"transaction": Depends(get_db), **options})(handle_async if self.is_async else handle)

    async def expect_alone(self, *summaries: str, writes: int) -> None:
        """Like expect, but also checks that no connection is still checked out and no advisory lock is still held."""
        await self.expect(*summaries, writes=writes)
        self.assertEqual(self.sync_engine.pool.checkedout(), 0)
        locks = "SELECT FROM pg_locks JOIN pg_database AS d ON d.oid = database WHERE locktype = 'advisory' AND datname = current_catalog"
        self.assertEqual(admin.execute(locks).rowcount, 0)

    def write(self, session: Session) -> None:
        session.add(Write(key=self.key))
        session.flush()

    def check_claimed(self, session: Session) -> None:
        self.assertEqual((is_free(self.key), count_keys(self.key)), (False, 1))

    def fail_flush(self, session: Session) -> None:
        session.add_all([Write(id=-1), Write(id=-1)])
        self.assertRaises(DBAPIError, session.flush)

    async def test_hooks_see_only_a_success_as_a_commit(self) -> None:
        commits = []

        def listen(session: Session) -> None:
            event.listen(session, "after_commit", lambda _: commits.append(count_writes(self.key)))

        for options in ({}, {"transaction": self.sessions.begin}):
            self.serve(listen, self.write, self.check_claimed, **options)
            await self.expect_alone("201", "201 replay", writes=1)
            self.serve(listen, self.write, self.fail_flush, self.check_claimed, decline, **options)
            await self.expect_alone("402", "402 replay", writes=0)
        self.assertEqual(commits, [1, 1])

    async def test_failed_hook_is_no_failed_commit(self) -> None:
        self.serve(lambda session: event.listen(session, "after_commit", lambda _: 1 / 0), self.write)
        with self.assertLogs("payonce") as logs:
            await self.expect_alone("201", "201 replay", writes=1)
        self.assertRegex("".join(logs.output), "(?s)^[^\n]*has committed.*ZeroDivisionError")

    async def test_earlier_writes_stay_the_applications_to_commit(self) -> None:
        for login in (self.write, lambda session: session.add(Write(key=self.key))):
            self.serve(lambda session: self.assertEqual(count_keys(self.key), 1), login=login, commits=True)
            await self.expect("201", "201 replay")
            self.assertGreaterEqual(count_writes(self.key), 2)

    async def test_commit_on_the_driver_leaves_an_error_in_doubt(self) -> None:
        for fail in (lambda session: 1 / 0, lambda session: Response(status_code=500)):
            for later in (lambda session: None, self.write, Session.rollback):
                self.serve(self.write, lambda session: session.connection().connection.commit(), later, fail)
                await self.expect("500", "409 outcome_unknown", writes=1)

    async def test_commit_on_the_driver_leaves_a_failed_commit_in_doubt(self) -> None:
        def spoil(session: Session) -> None:
            self.assertRaises(DBAPIError, session.execute, text("SELECT 1/0"))

        self.serve(self.write, lambda session: session.connection().connection.commit(), spoil)
        await self.expect("500 internal_error", "409 outcome_unknown", writes=1)

    async def test_commit_between_statements_on_the_driver_leaves_an_error_in_doubt(self) -> None:
        def commit_and_go_on(session: Session) -> None:
            raw = session.connection().connection
            raw.cursor().execute(f"INSERT INTO writes (key) VALUES ('{self.key}')")
            raw.commit()
            raw.cursor().execute("SELECT 1")

        for before in (lambda session: None, read):
            self.serve(before, commit_and_go_on, read, lambda session: 1 / 0)
            await self.expect("500", "409 outcome_unknown", writes=1)

    async def test_commit_as_sql_on_a_raw_cursor_leaves_an_error_in_doubt(self) -> None:
        def send(*statements: str) -> Callable[[Session], None]:
            def step(session: Session) -> None:
                pooled = session.connection().connection
                for statement in statements:
                    is_native = self.driver == "asyncpg"
                    await_only(pooled.driver_connection.execute(statement)) if is_native else pooled.cursor().execute(statement)

            return step

        scripts = (("COMMIT", "SELECT 1"), ("COMMIT", "SELECT 1/0"), ("end", "BEGIN"), ("SELECT 1; /* a */ COMMIT; BEGIN",))
        for statements in (*scripts, ("COMMIT AND CHAIN",)):
            self.serve(self.write, send(*statements), lambda session: 1 / 0)
            await self.expect("500", "409 outcome_unknown", writes=1)
        self.serve(self.write, send("SELECT 1 AS commit", "DO $$ BEGIN BEGIN NULL; END; END; $$"), lambda session: 1 / 0)
        await self.expect("500", "500", writes=0)

    async def test_response_commits_only_after_all_listeners(self) -> None:
        """With psycopg, the response is stored in the same round trip as COMMIT, unless the session has more statements to send."""

        def listen(target: Callable[[Session], Any], name: str, work: Callable[[Any], Any]) -> Callable[[Session], None]:
            return lambda session: event.listen(target(session), name, work)

        def break_constraint(session: Session) -> None:
            session.execute(text("CREATE TEMPORARY TABLE twins (id int UNIQUE INITIALLY DEFERRED); INSERT INTO twins VALUES (1), (1)"))

        failures = [listen(lambda db: db, "before_commit", lambda _: 1 / 0), *([] if self.driver == "asyncpg" else [break_constraint])]
        for fail in failures:
            self.serve(self.write, fail)
            await self.expect_alone("500 internal_error", "500 internal_error", writes=0)
        self.serve(self.write, listen(Session.connection, "commit", lambda _: self.assertEqual(count_writes(self.key), 0)))
        await self.expect_alone("201", "201 replay", writes=1)

    async def test_function_that_does_not_commit_is_no_success(self) -> None:
        insert = text("INSERT INTO writes (key) VALUES (:key)")
        for function in (self.engine.connect, self.sessions):
            self.serve(lambda tx: getattr(tx, "sync_connection", tx).execute(insert, {"key": self.key}) and None, transaction=function)
            await self.expect_alone("500 internal_error", writes=0)

    async def test_handler_starts_over_and_keeps_its_claim(self) -> None:
        def fail_commit(session: Session) -> None:
            session.execute(text("CREATE TEMPORARY TABLE twins (id int UNIQUE INITIALLY DEFERRED)"))
            session.execute(text("INSERT INTO twins VALUES (1), (1)"))
            self.assertRaises(DBAPIError, session.commit)

        for end in (Session.rollback, Session.close, self.fail_flush, fail_commit):
            self.serve(self.write, end, Session.rollback, self.check_claimed, self.write, login=lambda db: db.scalar(text("SELECT 1")))
            await self.expect_alone("201", "201 replay", writes=1)

    async def test_statements_outlive_the_drivers_cache(self) -> None:
        """The guard must keep working when psycopg prepares statements (after five uses) and deallocates them all (at a rollback)."""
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
            self.serve(choose, self.check_claimed, self.write, lambda session: session.scalar(text("SHOW transaction_isolation")))
            await self.expect_alone("201", "201 replay", writes=1)
            self.assertEqual(self.body, b'"repeatable read"')
        self.serve(lambda session: session.execute(text("SET LOCAL lock_timeout = 0")), set_level, self.write)
        await self.expect_alone("201", "201 replay", writes=1)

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
        self.assertEqual(await self.post(), "201 replay")
        connection = await greenlet_spawn(self.sync_engine.connect)
        self.sync_engine.pool._timeout = 0.01
        self.assertEqual(await self.post(), "503 server_busy")
        await greenlet_spawn(connection.close)
        await self.expect_alone("201 replay", writes=0)

    async def test_session_with_several_binds(self) -> None:
        self.sessions.configure(binds={Write: self.engine})
        self.serve(self.write, lambda session: count_keys(self.key))
        await self.expect("201", "201 replay", writes=1)
        self.assertEqual(self.body, b"1")

    async def test_fixture_that_rolls_back(self) -> None:
        given = await self.engine.connect() if self.is_async else self.engine.connect()
        connection = getattr(given, "sync_connection", given)
        self.addAsyncCleanup(greenlet_spawn, connection.close)
        count = text("SELECT count(*) FROM writes WHERE key = :key")
        forms = [{}, {"login": lambda session: session.execute(text("SELECT 1"))}, {"transaction": self.sessions.begin}]
        cases = [(form, *ending) for form in forms for ending in ((Session.flush, "201", 1), (decline, "402", 0))]
        for mode in ({}, {"join_transaction_mode": "create_savepoint"}):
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

    async def test_guards_pool_follows_rotated_credentials(self) -> None:
        event.listen(self.sync_engine, "do_connect", lambda dialect, record, args, parameters: parameters.update(user=role, password=role))
        self.start(self.engine, pool_size=1)
        self.route()(lambda: None)
        for _ in range(2):
            with create_role() as role:
                await self.expect("201", "201 replay", key=role)
                self.assertGreater(count_connections(role), 0)

    async def test_wait_for_the_pool_is_no_part_of_claim_timeout(self) -> None:
        for options in ({}, {"transaction": self.sessions.begin}):
            self.serve(self.write, **options)
            await self.expect("201", key="warm-" + self.key)
            with patch("payonce._postgres.deadline.monotonic", return_value=0) as clock:
                event.listen(self.sync_engine, "checkout", lambda *_, clock=clock: clock.configure_mock(return_value=600), once=True)
                self.assertEqual(await self.post(), "201")

    async def test_failed_checkout_frees_the_key(self) -> None:
        def exhaust_pool(session: Session) -> None:
            with self.sync_engine.connect():
                session.execute(text("SELECT 1"))

        self.connect(pool_timeout=0.01)
        self.serve(exhaust_pool)
        with patch("payonce._transactions.checkout.CHECKOUT_PATIENCE", 0.02):
            await self.expect_alone("500", "500", writes=0)

    def wait(self, seconds: float) -> None:
        await_only(asyncio.sleep(seconds)) if self.is_async else time.sleep(seconds)

    def meet(self, count: int) -> Callable[[Session], None]:
        """Returns a fake provider call that blocks until count handlers have entered it."""
        arrived = []

        def call_provider(session: Session) -> None:
            arrived.append(session)
            for _ in range(6000):
                if len(arrived) >= count:
                    return
                self.wait(0.01)
            self.fail("the handlers did not overlap")

        return call_provider

    async def post_together(self, count: int) -> list[str]:
        return sorted(await asyncio.gather(*(self.post(f"{self.key}-{number}") for number in range(count))))

    async def test_first_lock_precedes_the_snapshot(self) -> None:
        """Under REPEATABLE READ, four requests each lock a table, and then insert a row unless it exists. Only one may succeed.

        If the guard took the snapshot before the lock, a request would not see the row that an earlier request inserted.
        """

        def withdraw(session: Session) -> None:
            session.execute(text("SET LOCAL lock_timeout = '1min'"))
            session.execute(text("LOCK TABLE writes IN SHARE ROW EXCLUSIVE MODE"))
            if session.scalar(text("SELECT count(*) FROM writes WHERE key = :key"), {"key": self.key}):
                decline(session)
            self.write(session)

        self.connect(isolation_level="REPEATABLE READ", pool_size=4)
        forms = [{}, {"transaction": self.sessions.begin}, {"login": lambda session: session.execute(text("SET LOCAL work_mem = 999"))}]
        for options in forms:
            self.serve(self.meet(4), withdraw, **options)
            self.assertEqual((await self.post_together(4), count_writes(self.key)), (["201", "402", "402", "402"], 1))

    async def test_buyers_take_their_snapshot_after_paying(self) -> None:
        """Eight buyers pay concurrently under REPEATABLE READ, and then update the same row one after another.

        If the guard took the snapshot before the payment, the update would fail with a serialization error, and the retry would pay again.
        """
        [row] = admin.execute("INSERT INTO writes (key) VALUES ('') RETURNING id").fetchone()
        pay, charges, turn = self.meet(8), [], threading.Lock()

        def buy(session: Session) -> None:
            charges.append(pay(session))
            while not turn.acquire(blocking=False):
                self.wait(0.01)
            try:
                session.execute(text("UPDATE writes SET key = key || 'x' WHERE id = :id"), {"id": row})
                session.commit()
            finally:
                turn.release()

        self.connect(isolation_level="REPEATABLE READ", pool_size=8)
        self.serve(buy)
        self.assertEqual((await self.post_together(8), len(charges)), (["201"] * 8, 8))

    async def test_slow_provider_holds_no_connection(self) -> None:
        """No connection is held during a provider call, so neither an idle timeout nor a small pool can fail the request."""

        def count_open(session: Session) -> None:
            idle = "SELECT FROM pg_stat_activity WHERE datname = current_catalog AND state LIKE 'idle in transaction%'"
            self.assertEqual((admin.execute(idle).rowcount, self.sync_engine.pool.checkedout()), (0, 0))

        for login in (lambda session: None, Session.begin):
            self.serve(count_open, self.write, login=login)
            await self.expect_alone("201", writes=1)
        self.serve(self.meet(5), self.write)
        self.assertEqual(await self.post_together(5), ["201"] * 5)

    async def test_handler_runs_at_the_top_level(self) -> None:
        for options in ({}, {"transaction": self.sessions.begin}, {"login": read}):
            self.serve(self.write, lambda session: session.scalar(text("SELECT pg_export_snapshot()")), **options)
            await self.expect_alone("201", writes=1)

    async def test_duplicate_meets_another_lease(self) -> None:
        """The first request holds its key with a lease of 60 seconds. A duplicate that asks for 120 seconds must still be refused.

        A key can be held with a row or with a lock. The test tries both, for the first request and for the duplicate.
        """

        def send_duplicates(session: Session) -> list[str]:
            row = "open_request('shop', %s, 'POST /', sha256('{}'), p_transactional => true, p_lease_seconds => 120)"
            lock = "enter_request('shop', %s, 'POST /', sha256('{}'), p_lease_seconds => 120)"
            return [admin.execute("SELECT outcome FROM guard." + call, [self.key]).fetchone()[0] for call in (row, lock)]

        for level in ("READ COMMITTED", "REPEATABLE READ"):
            self.connect(isolation_level=level)
            self.serve(send_duplicates, login=read, lease=60)
            await self.expect_alone("201", writes=0)
            self.assertEqual(self.body, b'["conflict","conflict"]')

    async def test_open_snapshot_gets_a_lock(self) -> None:
        def check_locked(session: Session) -> None:
            self.assertEqual((is_free(self.key), count_keys(self.key)), (False, 0))

        self.connect(isolation_level="SERIALIZABLE")
        for steps, summaries, writes in (
            ((), ("201", "201 replay"), 1), ((Session.commit,), ("201", "201 replay"), 1), ((decline,), ("402", "402 replay"), 0),
            ((Session.rollback, check_locked, lambda session: 1 / 0), ("500", "500"), 0),
            ((Session.commit, lambda session: 1 / 0), ("500", "409 outcome_unknown"), 1),
        ):
            self.serve(self.write, check_locked, *steps, login=read)
            await self.expect_alone(*summaries, writes=writes)

    async def test_role_that_the_request_sets(self) -> None:
        """The login role has no privileges on the guard's functions. A dependency, a listener or the handler sets a role that has them."""
        login, worker = (f"{name}_{uuid.uuid4().hex}" for name in ("login", "worker"))
        admin.execute(f"CREATE ROLE {worker} IN ROLE payonce_app; CREATE ROLE {login} LOGIN NOINHERIT PASSWORD 'x' IN ROLE {worker}")
        self.addCleanup(admin.execute, f"DROP ROLE {login}, {worker}")
        url = make_url(URL).set(username=login, password="x").render_as_string(hide_password=False)

        def set_role(session: Any) -> None:
            session.execute(text(f"SET LOCAL ROLE {worker}"))

        def listen(session: Session) -> None:
            event.listen(session, "after_begin", lambda session, transaction, connection: set_role(connection))

        for level in ("READ COMMITTED", "REPEATABLE READ"):
            self.connect(url, isolation_level=level)
            for step, options in (
                (read, {"login": set_role}), (read, {"login": lambda session: set_role(session) or read(session)}),
                (read, {"login": listen}), (set_role, {"database": URL}),
            ):
                for end, status in ((read, "201"), (decline, "402")):
                    self.serve(step, end, **{"database": self.engine, **options})
                    await self.expect_alone(status, status + " replay", writes=0)

    async def test_retry_after_a_crash_is_recovered(self) -> None:
        """Restores the key's row as it was during the provider's call, as if the process had died at that point."""
        recovered = []

        def call_provider(session: Session) -> None:
            recovered.append(self.claim.recovered)
            admin.execute(f"CREATE TEMPORARY TABLE IF NOT EXISTS crashed AS SELECT * FROM guard.idempotency_keys WHERE key = '{self.key}'")
            read(session)
            raise HTTPException(503)

        self.addCleanup(admin.execute, "DROP TABLE crashed")
        self.serve(call_provider)
        await self.expect("503")
        admin.execute("INSERT INTO guard.idempotency_keys SELECT * FROM crashed")
        self.assertEqual(await self.post(), "409 key_in_progress")
        self.expire_lease()
        await self.expect("422 key_reused", body=b'{"at": 2}')
        await self.expect("503")
        self.assertEqual(recovered, [False, True])

    async def test_database_of_a_tenant(self) -> None:
        """The guard must store its keys in the session's database, although it was configured with another database."""
        with create_database() as url:
            with psycopg.connect(url) as connection:
                connection.execute(payonce.sql())
            self.connect(url)
            for options in ({}, {"login": read}, {"transaction": self.sessions.begin}):
                for end, status in ((read, "201"), (decline, "402")):
                    self.serve(read, end, **options)
                    await self.expect(status, status + " replay")
                    self.assertEqual(count_keys(self.key), 0)
            await greenlet_spawn(self.sync_engine.dispose)

    async def test_claim_timeout_cancels(self) -> None:
        """A trigger makes the claim sleep. No lock timeout applies to that, so only claim_timeout can end the wait."""
        admin.execute(
            """CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); END';
               CREATE TRIGGER stall BEFORE INSERT ON guard.idempotency_keys FOR EACH ROW
               WHEN (NEW.scope = 'slow' AND current_query() ~ 'open_request') EXECUTE FUNCTION stall()"""
        )
        self.addCleanup(admin.execute, "SET lock_timeout = '1min'; DROP FUNCTION stall CASCADE; RESET lock_timeout")
        for options in ({}, {"login": read}):
            self.serve(self.write, scope="slow", **options)
            self.guard._database.claim_timeout = 0.2
            self.assertEqual((await self.post(), count_writes(self.key)), ("503 database_unavailable", 0))


class AsyncpgTest(Psycopg2Test):
    driver, is_async = "asyncpg", True


class PsycopgTest(Psycopg2Test):
    driver = "psycopg"


class AsyncPsycopgTest(Psycopg2Test):
    driver, is_async = "psycopg", True
