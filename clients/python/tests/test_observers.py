"""The listeners that only observe SQLAlchemy must not fail the application's call. Those that commit still raise."""

import asyncio
from importlib import import_module
from typing import Any
from unittest.mock import patch

from payonce._core.private import get_session_connections, watch_close
from payonce._transactions import writes
from sqlalchemy import Column, Integer, String, TypeDecorator
from sqlalchemy.orm import Session, declarative_base
from support import admin, with_driver
from test_outer_commits import (
    DRIVERS,
    JOINED,
    MiddlewareCase,
    commit,
    commit_on_connection,
    commit_on_driver,
    crash,
    fail_commit,
    in_middleware,
    select,
    spoil,
)

LINE = "the guard could not follow a SQLAlchemy session"


class Vector(TypeDecorator):
    """Like a column of NumPy arrays, whose comparison raises if their shapes differ."""

    impl, cache_ok = String, True

    def compare_values(self, x: Any, y: Any) -> bool:
        raise ValueError("operands could not be broadcast together")


class Embedding(declarative_base()):
    __tablename__ = "writes"
    id = Column(Integer, primary_key=True)
    key = Column(Vector)


class ObserverTest(MiddlewareCase):
    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        writes._reported.clear()

    async def check(self, steps: list[Any], endings: list[Any], first: str, writes: int, **options: Any) -> None:
        self.serve(steps, endings, **options)
        await self.expect(first, "201 replay", writes=writes)
        self.assertEqual(self.runs, 1)
        await self.guard.close()

    def change_vector(self, db: Session) -> None:
        [row] = admin.execute("INSERT INTO writes (key) VALUES ('old') RETURNING id").fetchone()
        self.vector = db.get(Embedding, row)
        self.vector.key = "new"

    async def test_statement_that_is_not_a_str(self) -> None:
        def compose(db: Session) -> None:
            sql = import_module(driver + ".sql")
            statement = sql.SQL("INSERT INTO {} (key) VALUES ({})")
            db.connection().exec_driver_sql(statement.format(sql.Identifier("writes"), sql.Literal(self.key)))

        def encode(db: Session) -> None:
            db.connection().exec_driver_sql(b"INSERT INTO writes (key) VALUES (%s)", (self.key,))

        def encode_many(db: Session) -> None:
            statement = b"INSERT INTO writes (key) SELECT %s WHERE %s"
            db.connection().exec_driver_sql(statement, [(self.key, True), (self.key, False)])

        def encode_alone(db: Session) -> None:
            statement = f"INSERT INTO writes (key) VALUES ('{self.key}')".encode()
            db.connection().exec_driver_sql(statement, execution_options={"no_parameters": True})

        for driver in DRIVERS:
            self.use_engine(with_driver(driver))
            for write in (compose, encode, encode_many, encode_alone):
                for ending, options in (([Session.commit], {}), ([], {}), ([], {"transaction": JOINED})):
                    with self.subTest(driver, write=write.__name__, options=options), self.assertNoLogs("payonce"):
                        await self.check([write, *ending], [commit], "201", 1, **options)

    async def test_commit_in_bytes_keeps_the_replay(self) -> None:
        def commit_in_bytes(db: Session) -> None:
            db.connection().exec_driver_sql(b"COMMIT")

        await self.check([self.insert], [in_middleware(commit_in_bytes), crash], "500", 1)

    async def test_other_thread_sends_bytes_while_a_response_waits(self) -> None:
        def read() -> None:
            with self.engine.begin() as connection:
                self.assertEqual(connection.exec_driver_sql(b"SELECT 1").scalar(), 1)

        async def read_in_thread(db: Session, response: Any) -> Any:
            self.assertFalse(self.is_stored())
            await asyncio.get_running_loop().run_in_executor(None, read)
            return response

        await self.check([self.insert], [read_in_thread, commit], "201", 1)

    async def test_value_that_cannot_be_compared(self) -> None:
        def discard(db: Session) -> None:
            db.expunge(self.vector)

        def change_once(db: Session) -> None:
            if not self.runs:
                self.change_vector(db)

        with self.collect_logs() as logs:
            await self.check([self.insert, self.change_vector], [in_middleware(discard), commit], "201", 1)
            await self.check([Session.commit, self.change_vector], [], "201", 0)
            await self.check([discard, self.insert], [commit], "201", 1, before=change_once)
        self.assertEqual(len([line for line in logs if LINE in line and "broadcast" in line]), 1, logs)

    async def test_timeout_closes_a_session_with_such_a_value(self) -> None:
        for options in ({}, {"transaction": JOINED}):
            await self.time_out_during([self.change_vector], "close", [self.insert, Session.commit], **options)
            await self.expect("201 replay", writes=1)
        await self.time_out_during([self.insert, self.change_vector], "close", [], transaction=JOINED)
        await self.expect("409 outcome_unknown", writes=0)

    async def test_error_in_the_watch_stores_the_response(self) -> None:
        for place, endings in (
            ("list_effects", [fail_commit]), ("_is_autocommit", [fail_commit]), ("_has_uncommitted", [fail_commit]),
            ("transaction_ids.is_idle", [fail_commit]), ("transaction_ids.is_aborted", [fail_commit]),
            ("transaction_ids.read_id", [in_middleware(spoil, commit_on_driver)]),
        ):
            writes._reported.clear()
            fault = patch("payonce._transactions.writes." + place, side_effect=KeyError(place))
            with self.subTest(place), fault, self.collect_logs() as logs:
                await self.check([self.insert, select], endings, "500", 0)
                self.assertEqual(len([line for line in logs if LINE in line]), 1, logs)

    async def test_commit_that_the_watch_makes_still_raises(self) -> None:
        self.serve([self.insert], [in_middleware(spoil, commit_on_connection)])
        await self.expect("500")
        self.assertIn("IntegrityError", repr(self.error))
        await self.expect("409 outcome_unknown", writes=0)

    def test_cancellation_passes(self) -> None:
        with self.assertRaises(asyncio.CancelledError), writes.observing():
            raise asyncio.CancelledError

    def test_session_that_another_thread_has_just_closed(self) -> None:
        with Session(self.engine) as db:
            transaction = db.begin()
            db.close()
            with patch.object(db, "get_transaction", return_value=transaction):
                self.assertEqual(get_session_connections(db), {})

    def test_close_keeps_the_arguments_of_another_wrapper(self) -> None:
        class Traced:
            def close(self, reason: str) -> str:
                return reason

        noted: list[Any] = []
        watch_close(Traced, noted.append)
        self.assertEqual((Traced().close(reason="done"), len(noted)), ("done", 1))

    def test_caller_without_a_module_name_gets_the_driver(self) -> None:
        with self.engine.connect() as connection:
            driver = eval("connection.connection", {"__name__": None, "connection": connection})
            self.assertIs(driver, connection.connection)
