"""What a retry gets when middleware owns the SQLAlchemy session, and the route has no transaction option."""

import asyncio
import gc
import inspect
import random
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any
from unittest.mock import AsyncMock, patch

import payonce
import psycopg2.extensions
import sqlalchemy
from fastapi import BackgroundTasks, Depends, FastAPI, Request, Response
from fastapi.middleware.cors import CORSMiddleware
from fastapi.responses import StreamingResponse
from payonce._claims.key import Key
from payonce._core.errors import log
from sqlalchemy import create_engine, event, text
from sqlalchemy.exc import DBAPIError, IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session
from sqlalchemy.pool import NullPool, StaticPool
from support import AppTest, admin, wait_until, with_driver
from test_sessions import Write

admin.execute("CREATE TABLE audits (write int REFERENCES writes DEFERRABLE INITIALLY DEFERRED)")
SPOIL = text("INSERT INTO audits VALUES (-7)")  # makes the commit fail
DRIVERS = ["psycopg2"] if sqlalchemy.__version__.startswith("1.") else ["psycopg2", "psycopg"]
Step = Callable[[Session], Any]


def skip(db: Session) -> None: ...


def spoil(db: Session) -> None:
    db.execute(SPOIL)


def select(db: Session) -> None:
    db.execute(text("SELECT 1"))


def commit_as_text(db: Session) -> None:
    db.execute(text("COMMIT"))


def commit_and_chain(db: Session) -> None:
    db.execute(text("COMMIT AND CHAIN"))


def commit_on_driver(db: Session) -> None:
    db.connection().connection.commit()


def end_as_text(db: Session) -> None:
    db.execute(text("END"))


def commit_on_connection(db: Session) -> None:
    db.connection().get_transaction().commit()


def commit_past_the_pool(db: Session) -> None:
    db.connection().connection.dbapi_connection.commit()


def commit_on_cursor(db: Session) -> None:
    db.connection().connection.cursor().execute("COMMIT")


def take_driver(db: Session) -> None:
    db.info["driver"] = db.connection().connection.dbapi_connection


def listen_for_driver(db: Session) -> None:
    def keep(connection: Any, cursor: Any, *_: Any) -> None:
        db.info["driver"] = cursor.connection

    event.listen(db.connection(), "before_cursor_execute", keep)


def roll_back_as_text(db: Session) -> None:
    db.execute(text("ROLLBACK"))


def refuse_connections(db: Session) -> None:
    event.listen(db.get_bind(), "do_connect", lambda *_: 1 / 0)


def commit_on_taken_driver(db: Session) -> None:
    db.info["driver"].commit()


def read_on_driver(db: Session) -> None:
    db.info["driver"].cursor().execute("SELECT 1")


def write_on_driver(db: Session) -> None:
    db.info["driver"].cursor().execute("INSERT INTO audits VALUES (NULL)")


def roll_back_on_driver(db: Session) -> None:
    db.connection().connection.rollback()


def abort(db: Session) -> None:
    with suppress(DBAPIError):
        db.execute(text("SELECT 1 / 0"))


def in_middleware(*steps: Step) -> Any:
    async def end(db: Session, response: Response) -> Response:
        for step in steps:
            step(db)
        return response

    end.__name__ = " ".join(step.__name__ for step in steps)
    return end


BYPASSES = (
    commit_as_text, commit_and_chain, end_as_text, commit_on_connection, commit_on_driver, commit_past_the_pool,
    commit_on_cursor,
)


def add_duplicate(db: Session) -> None:
    """Makes the next flush fail."""
    [row] = admin.execute("INSERT INTO writes DEFAULT VALUES RETURNING id").fetchone()
    db.add(Write(id=row))


def fail_in_savepoint(db: Session) -> None:
    with suppress(IntegrityError), db.begin_nested():
        add_duplicate(db)


async def commit_on_asyncpg(db: AsyncSession) -> None:
    driver = (await (await db.connection()).get_raw_connection()).driver_connection
    await driver.execute("COMMIT; BEGIN; INSERT INTO audits VALUES (NULL)")


async def flush_or_redirect(db: Session, response: Response) -> Response:
    try:
        db.flush()
    except IntegrityError:
        db.rollback()
        return Response(status_code=303)
    return response


async def commit(db: Session, response: Response) -> Response:
    db.commit()
    return response


async def fail_commit(db: Session, response: Response) -> Response:
    spoil(db)
    return await commit(db, response)


async def rewrite(db: Session, response: Response) -> Response:
    response.status_code = 200
    return response


async def crash(db: Session, response: Response) -> Response:
    raise RuntimeError("middleware failed")


async def replace(db: Session, response: Response) -> Response:
    return Response(status_code=504)


async def cancel(db: Session, response: Response) -> Response:
    """Like a server that cancels the request when its client disconnects."""
    asyncio.current_task().cancel()
    await asyncio.Event().wait()


def is_own_log(record: Any) -> bool:
    """A lease that another file's test has left behind goes on renewing, and fails once its database is dropped."""
    return "'renew' failed" not in record.getMessage()


class MiddlewareCase(AppTest):
    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        log.addFilter(is_own_log)
        self.addCleanup(log.removeFilter, is_own_log)
        self.use_engine(with_driver("psycopg2"))

    def use_engine(self, url: str, **options: Any) -> None:
        self.engine = create_engine(url, **options)
        self.addCleanup(self.engine.dispose)

    async def serve_async(self, steps: list[Any], endings: list[Any]) -> None:
        """Like serve, with an AsyncSession on asyncpg. The first request fails after the endings."""
        async def run(db: AsyncSession, steps: list[Any]) -> None:
            for step in steps:
                await (step(db) if inspect.iscoroutinefunction(step) else db.run_sync(step))

        await self.guard.close()
        self.start()
        engine, pending = create_async_engine(with_driver("asyncpg"), poolclass=NullPool), [endings]

        @self.app.middleware("http")
        async def hold_session(request: Request, call_next: Any) -> Response:
            async with AsyncSession(engine) as request.state.db:
                response = await call_next(request)
                if pending:
                    await run(request.state.db, pending.pop())
                    raise RuntimeError("middleware failed")
                return response

        @self.route()
        async def order(request: Request) -> None:
            await run(request.state.db, steps)

    def serve(
        self, steps: list[Step], endings: list[Any], before: Step = skip, status: int = 201, **options: Any,
    ) -> None:
        """The handler runs the steps. Middleware then applies the endings, but only to the first request."""
        self.start()
        self.runs, self.mails = 0, []
        self.add_session(self.app, endings, before)

        @self.route(**options)
        async def order(request: Request, tasks: BackgroundTasks) -> Response:
            self.runs += 1
            self.tasks = tasks
            for step in steps:
                if asyncio.iscoroutine(result := step(request.state.db)):
                    await result
            return Response(b"order", status)

    def add_session(self, app: FastAPI, endings: list[Any], before: Step = skip) -> None:
        endings = list(endings)

        @app.middleware("http")
        async def hold_session(request: Request, call_next: Any) -> Response:
            with Session(self.engine) as db:
                request.state.db = db
                before(db)
                response = await call_next(request)
                own, endings[:] = list(endings), [commit]
                for end in own:
                    response = await end(db, response)
                return response

    def commit_last(self, holds_response: bool) -> None:
        """Adds middleware that commits when the app has returned, after its background tasks."""

        def wrap(app: Any) -> Any:
            async def serve(scope: Any, receive: Any, send: Any) -> None:
                held = AsyncMock()
                with Session(self.engine) as db, db.begin():
                    await app({**scope, "state": {"db": db}}, receive, held if holds_response else send)
                for call in held.call_args_list:
                    await send(*call.args)

            return serve

        self.app.add_middleware(wrap)

    async def time_out_before(self, write: Step, *steps: Step, is_overdue: bool = False) -> None:
        """Ends a request with 504. Only then does a thread of its middleware run the steps, and close the session.

        With is_overdue, the thread also waits for the guard to give up, and for a retry.
        """

        def end(db: Session) -> None:
            with db, suppress(IntegrityError):
                may_end.wait()
                for step in steps:
                    step(db)

        def is_settled() -> bool:
            query = "SELECT FROM guard.idempotency_keys WHERE key = %s AND lease_until > now()"
            return self.is_stored() or not admin.execute(query, [self.key]).rowcount

        await self.guard.close()
        self.start()
        may_end, threads = threading.Event(), []
        self.addCleanup(may_end.set)

        @self.app.middleware("http")
        async def hold_session(request: Request, call_next: Any) -> Response:
            request.state.db = Session(self.engine)
            response = await call_next(request)
            if threads:
                return response
            threads.append(asyncio.create_task(asyncio.to_thread(end, request.state.db)))
            return Response(status_code=504)

        @self.route()
        async def order(request: Request) -> None:
            write(request.state.db)

        await self.expect("504", writes=0)
        if is_overdue:
            await asyncio.to_thread(wait_until, is_settled)
            await self.post()
        may_end.set()
        await threads[0]
        await asyncio.to_thread(wait_until, is_settled)

    def load_row(self, db: Session) -> None:
        [row] = admin.execute("INSERT INTO writes DEFAULT VALUES RETURNING id").fetchone()
        self.row = db.get(Write, row)

    def edit_row(self, db: Session) -> None:
        self.row.key = self.key

    async def time_out_during(
        self, first: list[Step], end: str, later: list[Step], is_mounted: bool = False, **options: Any,
    ) -> None:
        """Middleware ends the first request's session between the handler's steps, and sends 504 after the handler."""
        await self.guard.close()
        self.start()
        self.runs, is_stalled, has_ended = 0, threading.Event(), threading.Event()

        @self.app.middleware("http")
        async def hold_session(request: Request, call_next: Any) -> Response:
            with Session(self.engine) as request.state.db:
                if is_stalled.is_set():
                    return await commit(request.state.db, await call_next(request))
                call = asyncio.create_task(call_next(request))
                await asyncio.to_thread(is_stalled.wait)
                getattr(request.state.db, end)()
                has_ended.set()
                await call
            return Response(status_code=504)

        @self.route(**options)
        def order(request: Request) -> None:
            self.runs += 1
            for step in (*first, lambda _: (is_stalled.set(), has_ended.wait()), *later):
                step(request.state.db)

        if is_mounted:
            inner, self.app = self.app, FastAPI()
            self.app.mount("", inner)
            self.guard.attach(self.app)
        await self.expect("504")

    async def post_first(self) -> str:
        try:
            return await asyncio.create_task(self.post())
        except asyncio.CancelledError:
            return "cancelled"

    def add(self, db: Session) -> None:
        db.add(Write(key=self.key))

    def insert(self, db: Session) -> None:
        db.execute(text("INSERT INTO writes (key) VALUES (:key)"), {"key": self.key})

    def write_elsewhere(self, db: Session) -> None:
        admin.execute("INSERT INTO writes (key) VALUES (%s)", [self.key])

    def write_in_own_session(self, db: Session) -> None:
        with Session(self.engine) as own, own.begin():
            self.add(own)

    def write_on_connection(self, db: Session) -> None:
        with self.engine.begin() as connection:
            self.insert(connection)

    def write_in_autocommit(self, db: Session) -> None:
        self.other = Session(self.engine.execution_options(isolation_level="AUTOCOMMIT"))
        self.addCleanup(self.other.close)
        self.insert(self.other)

    def write_in_bound_session(self, db: Session) -> None:
        with self.engine.begin() as connection, Session(connection) as bound:
            self.insert(bound)

    def mail(self, db: Session) -> None:
        self.tasks.add_task(self.mails.append, 1)

    def is_stored(self) -> bool:
        query = "SELECT FROM guard.idempotency_keys WHERE key = %s AND response_status IS NOT NULL"
        return bool(admin.execute(query, [self.key]).rowcount)

    async def await_storing(self, db: Session, response: Response) -> Response:
        """Shows that the response outlives whatever happens next, including the death of the process."""
        await asyncio.to_thread(wait_until, self.is_stored)
        return response

    @contextmanager
    def collect_logs(self) -> Iterator[list[str]]:
        lines: list[str] = []
        with patch("payonce._core.errors.log.handle", lambda record: lines.append(record.getMessage())):
            yield lines


FAULTS = [(rewrite, "200"), (crash, "500"), (replace, "504"), (cancel, "cancelled"), (fail_commit, "500")]
JOINED = payonce.join(lambda request: request.state.db)
RECOVERABLE = [{"recovers": True}, {"note": lambda request: {"order": 1}}]


class UnchangedTest(MiddlewareCase):
    """These programs work in 0.9.0, so no later version may change their results."""

    async def check(self, steps: list[Step], endings: list[Any], first: str, writes: int, **options: Any) -> None:
        with self.subTest(steps=[step.__name__ for step in steps], endings=[end.__name__ for end in endings]):
            self.serve(steps, endings, **options)
            self.assertEqual(await self.post_first(), first)
            await self.expect(f"{options.get('status', 201)} replay", writes=writes)
            self.assertEqual(self.runs, 1)
            await self.guard.close()

    async def test_route_has_committed(self) -> None:
        def read(db: Session) -> None:
            db.execute(text("WITH w AS (SELECT 'INSERT' FROM writes FOR UPDATE) SELECT FROM w"))

        for steps in ([self.add, Session.commit], [self.write_elsewhere, read], [self.write_in_own_session]):
            for fault, first in FAULTS:
                with self.assertNoLogs("payonce"):
                    await self.check(steps, [self.await_storing, fault], first, 1, recovers=fault is crash)

    async def test_route_has_committed_without_the_session(self) -> None:
        for driver in DRIVERS:
            self.use_engine(with_driver(driver))
            for end in BYPASSES:
                with self.subTest(driver), self.assertNoLogs("payonce"):
                    await self.check([self.insert, end], [self.await_storing, crash], "500", 1)
            for end in (commit_as_text, commit_and_chain, commit_on_driver):
                with self.subTest(driver), self.assertNoLogs("payonce"):
                    await self.check([self.insert, end, select], [crash], "500", 1)
                    await self.check([self.add, Session.flush, end], [commit], "201", 1)

    async def test_route_commits_on_the_driver_and_keeps_using_it(self) -> None:
        for driver in DRIVERS:
            self.use_engine(with_driver(driver))
            with self.subTest(driver), self.assertNoLogs("payonce"):
                for use in (read_on_driver, write_on_driver):
                    steps, endings = [self.insert, commit_on_taken_driver, use], [self.await_storing, crash]
                    await self.check(steps, endings, "500", 1, before=take_driver)
                    await self.check([self.insert, take_driver, *steps[1:]], endings, "500", 1)
                await self.check([self.insert, take_driver, commit_on_driver, read_on_driver], [commit], "201", 1)

    async def test_middleware_has_committed_without_the_session(self) -> None:
        for driver in DRIVERS:
            self.use_engine(with_driver(driver), pool_size=1, max_overflow=0)
            with self.subTest(driver), self.assertNoLogs("payonce"):
                for end in BYPASSES:
                    await self.check([self.insert], [in_middleware(end), crash], "500", 1)
                for end, (fault, first) in zip(BYPASSES[:3] + BYPASSES[4:], [*FAULTS, (commit, "201")], strict=True):
                    await self.check([self.add], [in_middleware(Session.flush, end), fault], first, 1)
                ending = in_middleware(Session.flush, commit_on_taken_driver, write_on_driver)
                for write in (self.add, self.insert):
                    await self.check([write], [ending, crash], "500", 1, before=take_driver)
                    await self.check([write], [in_middleware(take_driver), ending, crash], "500", 1)

    async def test_middleware_has_committed_and_new_connections_are_refused(self) -> None:
        for driver in DRIVERS:
            for steps in [[end] for end in BYPASSES] + [[commit_as_text, abort], [commit_on_driver, spoil]]:
                self.use_engine(with_driver(driver))
                with self.subTest(driver), self.assertNoLogs("payonce"):
                    await self.check([self.insert], [in_middleware(refuse_connections, *steps), crash], "500", 1)

    async def test_middleware_commits_in_a_thread_without_the_context(self) -> None:
        def in_executor(step: Step) -> Any:
            async def end(db: Session, response: Response) -> Response:
                await asyncio.get_running_loop().run_in_executor(None, step, db)
                return response

            end.__name__ = step.__name__
            return end

        with self.assertNoLogs("payonce"):
            for end in (Session.commit, *BYPASSES):
                for write in (self.add, self.insert):
                    await self.check([write], [in_executor(Session.flush), in_executor(end), crash], "500", 1)

    async def test_thread_commits_after_a_timeout(self) -> None:
        for write in (self.add, self.insert):
            for end in (Session.commit, commit_as_text, commit_on_driver):
                with self.subTest(write=write.__name__, end=end.__name__), self.assertNoLogs("payonce"):
                    await self.time_out_before(write, Session.flush, end)
                    await self.expect("201 replay", writes=1)

    async def test_timeout_under_the_handler_undoes_no_write(self) -> None:
        def assign_same_value(db: Session) -> None:
            self.row = db.query(Write).first()
            self.row.key = self.row.key

        def fail_flush_in_savepoint(db: Session) -> None:
            with suppress(IntegrityError), db.begin_nested():
                add_duplicate(db)
                db.flush()

        def undo_released_savepoint(db: Session) -> None:
            outer = db.begin_nested()
            with db.begin_nested():
                self.insert(db)
            outer.rollback()

        def delete_nothing(db: Session) -> None:
            db.execute(text("DELETE FROM writes WHERE false"))

        def assign_it_again(db: Session) -> None:
            self.row.key = self.row.key

        def merge(db: Session) -> None:
            db.merge(self.row)

        def add_again(db: Session) -> None:
            db.add(self.row)

        for first, later in (
            ([fail_flush_in_savepoint], [self.insert, Session.commit]),
            ([undo_released_savepoint], [self.insert, Session.commit]),
            ([delete_nothing], [self.insert, Session.commit]),
            ([self.load_row], [assign_it_again, self.write_elsewhere]),
            ([self.load_row], [self.edit_row, merge, Session.commit]),
            ([self.load_row], [self.edit_row, add_again, Session.commit]),
            ([select], [self.insert, Session.commit]), ([self.insert, Session.commit, select], []),
            ([self.insert, Session.rollback, self.write_elsewhere], []),
            ([fail_in_savepoint, assign_same_value], [self.write_elsewhere]),
        ):
            for end in ("close", "rollback"):
                for options in ({}, {"transaction": JOINED}):
                    with self.subTest(first=[step.__name__ for step in first], end=end, options=options):
                        await self.time_out_during(first, end, later, **options)
                        await self.expect("201 replay", writes=1)

    async def test_worker_of_a_dependency_rolls_back(self) -> None:
        async def start_worker(request: Request) -> Any:
            async def roll_back() -> None:
                await is_asked.wait()
                request.state.db.rollback()

            return asyncio.create_task(roll_back())

        is_asked = asyncio.Event()
        self.add_session(self.app, [commit])

        @self.route(transaction=JOINED)
        async def order(request: Request, worker: Any = Depends(start_worker)) -> None:
            self.insert(request.state.db)
            is_asked.set()
            await worker
            self.insert(request.state.db)

        await self.expect("201", "201 replay", writes=1)

    async def test_middleware_loses_its_own_log_while_the_handler_runs(self) -> None:
        is_running, has_logged = asyncio.Event(), asyncio.Event()

        @self.app.middleware("http")
        async def log_beside(request: Request, call_next: Any) -> Response:
            if has_logged.is_set():
                return await call_next(request)
            call = asyncio.create_task(call_next(request))
            await is_running.wait()
            with suppress(IntegrityError), Session(self.engine) as own, own.begin():
                add_duplicate(own)
            has_logged.set()
            await call
            return Response(status_code=502)

        @self.route()
        async def order() -> None:
            is_running.set()
            await has_logged.wait()

        with self.assertNoLogs("payonce"):
            await self.expect("502", "201 replay")

    async def test_leaked_session_returns_its_connection(self) -> None:
        @self.app.middleware("http")
        async def leak_session(request: Request, call_next: Any) -> Response:
            request.state.db = Session(self.engine)
            await call_next(request)
            return Response(status_code=500)

        @self.route()
        async def order(request: Request) -> None:
            self.insert(request.state.db)

        await self.expect("500")
        await asyncio.sleep(0)
        gc.collect()
        self.assertEqual(self.engine.pool.checkedout(), 0)

    async def test_recoverable_route_is_stored_before_the_commit(self) -> None:
        """Otherwise a retry or a reconciler would repeat the work after a crash, or after a commit that is not seen."""
        unseen = in_middleware(commit_on_taken_driver, read_on_driver)
        for options in RECOVERABLE:
            await self.check([self.insert], [self.await_storing, commit, crash], "500", 1, **options)
            await self.check([self.insert], [unseen, crash], "500", 1, before=listen_for_driver, **options)
            await self.check([self.write_elsewhere, spoil], [commit], "500", 1, **options)

    async def test_commit_on_the_driver_of_a_listener(self) -> None:
        end, options = commit_on_taken_driver, {"before": listen_for_driver}
        for driver in DRIVERS:
            self.use_engine(with_driver(driver))
            with self.subTest(driver), self.assertNoLogs("payonce"):
                for after in (skip, select, abort, Session.rollback, Session.connection):
                    await self.check([self.insert, end, after], [self.await_storing, crash], "500", 1, **options)
                    await self.check([self.add], [in_middleware(Session.flush, end, after), crash], "500", 1, **options)
                for fault, first in [*FAULTS, (commit, "201")]:
                    await self.check([self.insert, end], [fault], first, 1, **options)
                    await self.check([self.insert], [in_middleware(end), fault], first, 1, **options)

    async def test_middleware_sets_up_the_driver_before_it_flushes(self) -> None:
        def set_isolation(db: Session) -> None:
            db.connection().connection.set_session(isolation_level="SERIALIZABLE")

        await self.check([self.add], [in_middleware(set_isolation), commit], "201", 1)

    async def test_asyncpg_commits_without_the_session(self) -> None:
        for end in (commit_as_text, commit_on_connection, commit_on_driver, commit_on_asyncpg):
            for steps, endings in (([self.insert, end], []), ([self.add], [Session.flush, end])):
                with self.subTest(end.__name__, is_in_handler=not endings), self.assertNoLogs("payonce"):
                    await self.serve_async(steps, endings)
                    await self.expect("500", "201 replay", writes=1)

    async def test_another_database_commits_without_the_session(self) -> None:
        def write_on_sqlite(db: Session) -> None:
            db.info["driver"].execute("DELETE FROM writes")

        self.use_engine("sqlite://", poolclass=StaticPool, connect_args={"check_same_thread": False})
        Write.__table__.create(self.engine)
        for end in (commit_as_text, commit_on_connection, commit_on_driver):
            await self.check([self.insert], [in_middleware(end), crash], "500", 0)
            await self.check([self.insert, take_driver, end, write_on_sqlite], [crash], "500", 0)
        with Session(self.engine) as db:
            self.assertEqual(db.query(Write).count(), 6)

    async def test_no_change_after_the_commit_is_no_reason_to_warn(self) -> None:
        def assign_same_value(db: Session) -> None:
            self.row = db.query(Write).filter_by(key=self.key).one()
            self.row.key = self.row.key

        def undo_outer_savepoint(db: Session) -> None:
            outer = db.begin_nested()
            with db.begin_nested():
                self.insert(db)
            outer.rollback()

        for step in (assign_same_value, fail_in_savepoint, undo_outer_savepoint):
            with self.assertNoLogs("payonce"):
                await self.check([self.add, Session.commit, step], [commit], "201", 1)

    async def test_quoted_write_is_a_read(self) -> None:
        def read(db: Session) -> None:
            db.execute(text("""SELECT '; INSERT', $a$ $$; DELETE $a$ AS "; UPDATE" /*; CALL */; SELECT --; MERGE"""))
            db.execute(text(r"SELECT E'\'; INSERT'"))
            db.execute(text("SELECT /* /* */ ; INSERT */"))
            db.execute(text("WITH w AS (SELECT '(update)') SELECT FROM w"))

        with self.assertNoLogs("payonce"):
            await self.check([self.write_elsewhere, read], [crash], "500", 1)

    async def test_dry_run_that_flushes(self) -> None:
        async def try_audit(db: Session, response: Response) -> Response:
            fail_in_savepoint(db)
            db.rollback()
            return response

        with self.assertNoLogs("payonce"):
            await self.check([self.add], [flush_or_redirect, try_audit, rewrite], "200", 0)

    async def test_middleware_has_committed(self) -> None:
        for fault, first in FAULTS:
            with self.assertNoLogs("payonce"):
                await self.check([self.add], [commit, fault], first, 1)
                await self.check([self.insert], [commit, self.await_storing, fault], first, 1)

    async def test_commit_of_an_audit_row_fails(self) -> None:
        await self.check([self.add, Session.commit, spoil], [commit], "500", 1)
        for write in (
            self.write_in_own_session, self.write_on_connection, self.write_in_autocommit, self.write_in_bound_session,
        ):
            await self.check([write, spoil], [commit], "500", 1)

    async def test_writes_from_before_the_claim(self) -> None:
        for before in (lambda db: db.execute(Write.__table__.insert()), lambda db: db.add(Write())):
            await self.check([self.write_elsewhere, Session.flush], [crash], "500", 1, before=before)
            await self.check([self.write_elsewhere], [crash], "500", 1, before=before)

    async def test_declines_and_dry_runs(self) -> None:
        for fault, first in FAULTS:
            with self.assertNoLogs("payonce"):
                await self.check([self.insert], [fault], first, 0, status=402)
                await self.check([self.insert, Session.rollback], [fault], first, 0)
        with self.assertNoLogs("payonce"):
            await self.check([self.insert], [commit], "402", 1, status=402)
            await self.check([self.insert], [], "201", 0)
            await self.check([self.insert], [rewrite], "200", 0)

    async def test_middleware_hides_a_failed_commit(self) -> None:
        async def try_commit(db: Session, response: Response) -> Response:
            with suppress(IntegrityError):
                db.commit()
            return response

        await self.check([self.write_elsewhere, spoil], [try_commit], "201", 1)

    async def test_background_tasks_run(self) -> None:
        for endings in ([commit], [commit, rewrite], [rewrite]):
            await self.check([self.add, self.mail], endings, "200" if rewrite in endings else "201", commit in endings)
            self.assertEqual(self.mails, [1])

    async def test_task_writes_in_the_session_of_the_middleware(self) -> None:
        for holds_response in (False, True):
            self.start()
            self.commit_last(holds_response)

            @self.route()
            async def order(request: Request, tasks: BackgroundTasks) -> None:
                self.add(request.state.db)
                tasks.add_task(self.add, request.state.db)

            await self.expect("201", "201 replay", writes=2)

    async def test_response_does_not_wait_for_streaming_or_later_work(self) -> None:
        async def stream(db: Session, response: Response) -> Response:
            async def list_parts() -> Any:
                yield b"first"
                await self.await_storing(db, response)

            return StreamingResponse(list_parts(), 201)

        await self.check([self.add], [commit, stream], "201", 1)
        await self.check([self.add], [stream], "201", 0)

    async def test_mounted_app(self) -> None:
        for is_attached in (False, True):
            self.serve([self.add], [commit])
            inner, self.app = self.app, FastAPI()
            self.app.mount("", inner)
            self.add_session(self.app, [self.await_storing, crash])
            if is_attached:
                self.guard.attach(self.app)
            with self.assertNoLogs("payonce"):
                await self.expect("500", "201 replay", writes=1)

    async def test_task_with_its_own_session_is_no_reason_to_warn(self) -> None:
        async def write_log() -> None:
            with Session(self.engine) as own, own.begin():
                self.insert(own)
                await may_commit.wait()

        async def start_task(db: Session) -> None:
            self.task = asyncio.create_task(write_log())
            await asyncio.sleep(0)

        may_commit = asyncio.Event()
        with self.assertNoLogs("payonce"):
            await self.check([self.add, Session.commit, start_task], [commit], "201", 1)
            may_commit.set()
            await self.task


class LostWritesTest(MiddlewareCase):
    async def check_doubt(self, steps: list[Step], endings: list[Any], first: str, **options: Any) -> None:
        with self.subTest(steps=[step.__name__ for step in steps], endings=[end.__name__ for end in endings]):
            self.serve(steps, endings, **options)
            with self.assertLogs("payonce", "ERROR") as logs:
                self.assertEqual(await self.post_first(), first)
            self.assertRegex(logs.output[0], "middleware did not commit the writes of .*order")
            await self.expect("409 outcome_unknown", writes=0)
            await self.guard.close()

    async def test_request_fails_without_the_commit(self) -> None:
        async def redirect_to_error_page(db: Session, response: Response) -> Response:
            with self.assertRaises(IntegrityError):
                await fail_commit(db, response)
            return Response(status_code=303)

        for fault, first in [*FAULTS[1:], (redirect_to_error_page, "303")]:
            for write in (self.add, self.insert):
                await self.check_doubt([write], [fault], first)

    async def test_commit_without_the_session_fails(self) -> None:
        for driver in DRIVERS:
            self.use_engine(with_driver(driver))
            for end in BYPASSES:
                await self.check_doubt([self.insert], [in_middleware(spoil, end)], "500")
            for steps in ([take_driver], [roll_back_on_driver, commit_on_driver], [abort, commit_as_text]):
                await self.check_doubt([self.insert], [in_middleware(*steps), crash], "500")
            await self.check_doubt([self.add], [in_middleware(commit_on_driver), fail_commit], "500")

    async def test_commit_without_the_session_fails_and_new_connections_are_refused(self) -> None:
        for end in BYPASSES:
            self.use_engine(with_driver("psycopg2"))
            self.serve([self.insert], [in_middleware(refuse_connections, spoil, end)])
            await self.expect("500", "409 outcome_unknown", writes=0)
            await self.guard.close()

    async def test_thread_commits_long_after_a_timeout(self) -> None:
        for write in (self.add, self.insert):
            for end in (Session.commit, commit_as_text, commit_on_connection, commit_on_driver):
                with self.subTest(write=write.__name__, end=end.__name__):
                    with patch("payonce._asgi.postponed.FINISH_TIMEOUT", 0):
                        await self.time_out_before(write, Session.flush, end, is_overdue=True)
                    await asyncio.to_thread(wait_until, self.is_stored)
                    await self.expect("201 replay", writes=1)

    async def test_thread_fails_to_commit_after_a_timeout(self) -> None:
        for steps in ([], [spoil, Session.commit]):
            await self.time_out_before(self.insert, *steps)
            await self.expect("409 outcome_unknown", writes=0)
            with patch("payonce._asgi.postponed.FINISH_TIMEOUT", 0):
                await self.time_out_before(self.insert, *steps, is_overdue=True)
            await self.expect("409 outcome_unknown", writes=0)

    async def test_session_that_is_left_open_is_given_up(self) -> None:
        @self.app.middleware("http")
        async def leak_session(request: Request, call_next: Any) -> Response:
            request.state.db = db
            await call_next(request)
            return Response(status_code=500)

        self.route()(self.build_handler())
        with Session(self.engine) as db, patch("payonce._asgi.postponed.FINISH_TIMEOUT", 0.05):
            with self.collect_logs() as logs:
                await self.expect("500", writes=0)
                await asyncio.to_thread(wait_until, lambda: logs)
            self.assertIn("did not commit", logs[0])

    async def test_commit_of_an_aborted_transaction(self) -> None:
        for driver in DRIVERS:
            self.use_engine(with_driver(driver))
            await self.check_doubt([self.insert], [in_middleware(abort), commit, crash], "500")

    async def test_middleware_undoes_its_savepoint_and_commits_a_log(self) -> None:
        def undo(db: Session) -> None:
            db.get_nested_transaction().rollback()
            db.execute(text("INSERT INTO audits VALUES (NULL)"))

        def try_flush(db: Session) -> None:
            with suppress(IntegrityError):
                db.flush()

        async def redirect(db: Session, response: Response) -> Response:
            return Response(status_code=303)

        options = {"before": Session.begin_nested}
        for write in (self.add, self.insert):
            await self.check_doubt([write], [in_middleware(undo), commit, replace], "504", **options)
        endings = [in_middleware(try_flush, undo), commit, redirect]
        await self.check_doubt([self.add, add_duplicate], endings, "303", **options)

    async def test_rollback_as_text_is_no_commit(self) -> None:
        for after in (skip, select):
            await self.check_doubt([self.insert], [in_middleware(roll_back_as_text, after), crash], "500")
        if "psycopg" in DRIVERS:  # psycopg2 would begin no transaction for the second write
            self.use_engine(with_driver("psycopg"))
            await self.check_doubt([self.insert, roll_back_as_text, self.insert], [fail_commit], "500")

    async def test_commit_on_asyncpg_fails(self) -> None:
        for end in (select, Session.commit, commit_as_text, commit_on_driver, commit_on_asyncpg):
            with self.subTest(end.__name__):
                await self.serve_async([self.insert], [spoil, end])
                await self.expect("500", "409 outcome_unknown", writes=0)

    async def test_database_cannot_say_whether_middleware_committed(self) -> None:
        def cut_connection(db: Session) -> None:
            admin.execute("SELECT pg_terminate_backend(%s, 5000)", [db.info["driver"].info.backend_pid])

        ending = in_middleware(take_driver, refuse_connections, cut_connection, commit_on_taken_driver)
        self.serve([self.insert], [ending])
        with self.assertLogs("payonce", "ERROR") as logs:
            await self.expect("500", "409 outcome_unknown", writes=0)
        self.assertIn("could not learn", logs.output[0])

    async def test_ordinary_requests_get_no_extra_sql(self) -> None:
        def note_cursor(*args: Any, **options: Any) -> Any:
            cursors.append(psycopg2.extensions.cursor(*args, **options))
            return cursors[-1]

        cursors: list[Any] = []
        self.use_engine(with_driver("psycopg2"), connect_args={"cursor_factory": note_cursor})
        self.engine.connect().close()
        for steps in ([self.add, Session.commit], [self.add], [self.insert, Session.connection]):
            cursors.clear()
            self.serve(steps, [commit])
            await self.expect("201", writes=1)
            self.assertEqual([cursor.query.split()[0] for cursor in cursors], [b"INSERT"])

    async def test_write_beside_the_driver_is_warned_of(self) -> None:
        self.serve([take_driver, self.insert], [commit])
        await self.expect_one_warning("commit before the handler returns")

    async def test_failed_flush_is_no_dry_run(self) -> None:
        await self.check_doubt([self.add, add_duplicate], [flush_or_redirect], "303")

    def test_effects_of_generated_sql(self) -> None:
        from payonce._transactions.sql_text import list_effects  # UnchangedTest must load without it

        chance = random.Random(7)
        statements = {"SELECT": [], "insert": ["write"], "WITH a AS (DELETE": ["write"], "COMMIT": ["commit"]}
        statements |= {"UPDATE": ["write"], "END": ["commit"], "rollback": ["end"], "PREPARE TRANSACTION": ["end"]}
        statements |= {"ROLLBACK TO": [], "ROLLBACK WORK TO SAVEPOINT": [], "PREPARE": []}
        for start, effects in statements.items():
            self.assertEqual(list(list_effects(start + " x")), effects)
        for _ in range(500):
            sql, effects = "", []
            for start in chance.choices(list(statements), k=chance.randint(1, 4)):
                hidden = " ".join(chance.choices(["; INSERT", "(UPDATE", "; COMMIT", "''", '""', "--", "$1"], k=4))
                quote = chance.choice(["'{}'", '"{}"', "$$ {} $$", "$a$ $$ {} $a$", "/* {} */", "-- {}\n"])
                sql += chance.choice(["", "\n", "/* ' */", "-- ;\n"]) + f"{start} {quote.format(hidden)};"
                effects += statements[start]
            self.assertEqual(list(list_effects(sql)), effects, sql)

    async def test_each_kind_of_write_is_seen(self) -> None:
        def load(db: Session) -> None:
            self.row = db.get(Write, row)

        def touch(db: Session) -> None:
            load(db)
            self.row.id = row

        def change(db: Session) -> None:
            self.row.key = self.key

        def delete(db: Session) -> None:
            db.delete(self.row)

        def use_savepoint(db: Session) -> None:
            with db.begin_nested():
                self.add(db)

        def insert_many(db: Session) -> None:
            db.execute(text("INSERT INTO writes (key) VALUES (:key)"), [{"key": self.key}] * 2)

        def insert_after_comments(db: Session) -> None:
            statement = f"/** a **/ -- b\n with w as (insert into writes (key) values ('{self.key}')) select"
            db.connection().exec_driver_sql(statement, execution_options={"no_parameters": True})

        def insert_after_setting(db: Session) -> None:
            db.execute(text("SET LOCAL lock_timeout = '5s'; INSERT INTO writes (key) VALUES (:key)"), {"key": self.key})

        [row] = admin.execute("INSERT INTO writes DEFAULT VALUES RETURNING id").fetchone()
        for steps in (
            [change], [delete], [use_savepoint], [insert_many], [insert_after_comments], [self.add, Session.flush],
            [Session.commit, self.insert], [self.insert, Session.rollback, self.insert], [insert_after_setting],
            [self.add, fail_in_savepoint], [fail_in_savepoint, self.insert], [self.insert, select],
        ):
            await self.check_doubt(steps, [fail_commit], "500", before=load)
        await self.check_doubt([change], [fail_commit], "500", before=touch)

    async def test_recoverable_route_is_warned_of(self) -> None:
        for options in RECOVERABLE:
            self.serve([self.add], [commit], **options)
            await self.expect_one_warning("payonce.join")
            await self.guard.close()

    async def test_recoverable_route_that_joins_the_session(self) -> None:
        def spoil_once(db: Session) -> None:
            if self.runs == 1:
                spoil(db)

        self.serve([self.add, spoil_once], [commit], recovers=True, transaction=JOINED)
        await self.expect("500 internal_error", "201", "201 replay", writes=1)

    async def test_duplicate_is_refused_until_the_commit(self) -> None:
        async def send_duplicate(db: Session, response: Response) -> Response:
            self.assertEqual(await asyncio.create_task(self.post()), "409 key_in_progress")
            return response

        self.serve([self.add], [send_duplicate, commit])
        await self.expect("201", "201 replay", writes=1)

    async def test_handler_outlasts_a_timeout_that_rolled_it_back(self) -> None:
        async def stall(db: Session) -> None:
            is_stalled.set()
            await has_timed_out.wait()

        async def app(scope: Any, receive: Any, send: Any) -> None:
            async def note(message: Any) -> None:
                await send(message)
                has_timed_out.set()

            await plain(scope, receive, note)

        is_stalled, has_timed_out = asyncio.Event(), asyncio.Event()

        @self.app.middleware("http")
        async def time_out(request: Request, call_next: Any) -> Response:
            if is_stalled.is_set():
                return await call_next(request)
            with Session(self.engine) as request.state.db:
                call = asyncio.create_task(call_next(request))
                await is_stalled.wait()
                call.cancel()
            return Response(status_code=504)

        @self.route()
        async def order(request: Request) -> None:
            self.insert(request.state.db)
            await stall(request.state.db)

        plain, self.app = self.app, app
        await self.expect("504", "409 outcome_unknown", writes=0)

    async def test_timeout_undoes_writes_under_the_handler(self) -> None:
        def change(db: Session) -> None:
            db.get(Write, row).key = self.key

        def insert_in_savepoint(db: Session) -> None:
            with db.begin_nested():
                self.insert(db)

        for end in ("close", "rollback", "invalidate"):
            for write in (self.add, self.insert, change, insert_in_savepoint):
                for later in ([], [self.insert]):
                    [row] = admin.execute("INSERT INTO writes DEFAULT VALUES RETURNING id").fetchone()
                    with self.subTest(write=write.__name__, end=end, later=len(later)):
                        for options in ({}, {"transaction": JOINED}):
                            await self.time_out_during([write], end, later, **options)
                            await self.expect("409 outcome_unknown", writes=0)
                        await self.time_out_during([write], end, later, transaction=JOINED, recovers=True)
                        await self.expect("201", "201 replay", writes=1 + len(later))

    async def test_timeout_in_an_app_that_an_attached_one_mounts(self) -> None:
        for options in ({}, {"transaction": JOINED}):
            with self.subTest(options=options):
                await self.time_out_during([self.insert], "close", [], is_mounted=True, **options)
                await self.expect("409 outcome_unknown", writes=0)

    async def test_timeout_in_a_context_that_an_earlier_request_has_used(self) -> None:
        async def order(request: Request) -> None:
            self.insert(db)

        with Session(self.engine) as db:
            self.route(transaction=payonce.join(lambda request: db))(order)
            await self.expect("201", writes=1)
        await self.time_out_during([self.insert], "close", [], transaction=JOINED)
        await self.expect("409 outcome_unknown", writes=0)

    async def test_timeout_detaches_an_object_that_the_handler_then_changes(self) -> None:
        for later in ([self.edit_row], [self.edit_row, Session.commit]):
            for options in ({}, {"transaction": JOINED}):
                with self.subTest(commits=len(later) > 1, options=options):
                    await self.time_out_during([self.load_row], "close", later, **options)
                    await self.expect("409 outcome_unknown", writes=0)

    async def test_timeout_that_undoes_only_some_writes_is_warned_of(self) -> None:
        save = [self.insert, Session.commit]
        for first, later in (
            ([*save, self.add], []), ([self.add], save), (save, [self.add]), ([*save, self.load_row], [self.edit_row]),
        ):
            with self.assertLogs("payonce", "WARNING") as logs:
                await self.time_out_during(first, "close", later)
            self.assertIn("may report lost rows", logs.output[0])
            await self.expect("201 replay", writes=1)

    async def test_storing_fails_after_the_commit(self) -> None:
        self.serve([self.add], [commit])
        self.app.add_middleware(CORSMiddleware, allow_origins=["*"])
        with patch.object(Key, "record", side_effect=ConnectionError):
            await self.expect("500 outcome_unknown", writes=1, origin="https://shop.example")
        self.assertIn(("access-control-allow-origin", "*"), self.headers)
        self.assertNotIn(b"order", self.body)
        self.expire_lease()
        await self.expect("409 outcome_unknown", writes=1)

    async def test_middleware_of_an_attached_app_that_mounts_the_route(self) -> None:
        for is_attached, retry in ((True, "409 outcome_unknown"), (False, "201 replay")):
            self.start()
            self.route()(self.build_handler())
            inner, self.app = self.app, FastAPI()
            self.app.mount("", inner)
            self.add_session(self.app, [fail_commit])
            if is_attached:
                self.guard.attach(self.app)
            with self.collect_logs() as logs:
                await self.expect("500", retry, writes=0)
            self.assertIn("did not commit" if is_attached else "is stored before", logs[0])

    def build_handler(self) -> Any:
        async def order(request: Request) -> None:
            self.insert(request.state.db)

        return order

    async def expect_one_warning(self, advice: str) -> None:
        with self.collect_logs() as logs:
            for key in (self.key, self.key + "x"):
                await self.expect("201", "201 replay", key=key)
        self.assertEqual(len(logs), 1, logs)
        self.assertRegex(logs[0], "the response of .*order is stored before its transaction commits.*" + advice)

    async def test_second_commit_is_warned_of(self) -> None:
        self.serve([self.add, Session.commit, self.add], [commit])
        await self.expect_one_warning("commit before the handler returns")

    async def test_sent_write_after_a_commit_is_warned_of(self) -> None:
        for first in ([self.add, Session.commit], [self.write_on_connection], [self.insert, commit_and_chain]):
            for second in ([self.insert], [self.add, Session.flush]):
                with self.subTest(steps=[step.__name__ for step in first + second]):
                    self.serve(first + second, [fail_commit])
                    with self.assertLogs("payonce", "WARNING") as logs:
                        await self.expect("500", "201 replay", writes=1)
                    self.assertIn("is stored before its transaction commits", logs.output[0])
                    await self.guard.close()

    async def test_commit_after_sending_is_warned_of(self) -> None:
        self.commit_last(holds_response=False)
        self.route()(self.build_handler())
        await self.expect_one_warning("commit before the handler returns")
