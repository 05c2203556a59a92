"""Which of the guard's statements psycopg prepares, and the calls that bypass its cursors."""

import os
import uuid
from typing import Any
from unittest.mock import patch

import payonce
from psycopg.types.numeric import NumericLoader
from psycopg_pool import ConnectionPool
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session
from support import URL, AppTest, admin, count_writes, with_driver

COUNT_PREPARED = "SELECT count(*) FROM pg_prepared_statements WHERE statement ~ 'guard[.]'"


class PreparingTest(AppTest):
    def open_session(self) -> Session:
        engine = create_engine(with_driver("psycopg"), pool_size=1, max_overflow=0)
        self.addCleanup(engine.dispose)
        self.addCleanup((session := Session(engine)).close)
        return session

    def pay(self, transaction: Any, work: Any) -> Any:
        return self.guard.run_sync("shop", uuid.uuid4(), None, work, transaction=transaction).value

    def count_prepared(self, session: Session) -> int:
        return self.pay(session, lambda claim: session.scalar(text(COUNT_PREPARED)))

    def test_only_a_direct_connection_gets_prepared_statements(self) -> None:
        def count_prepared(claim: payonce.Claim) -> int:
            return claim.tx.execute(COUNT_PREPARED).fetchone()[0]

        def run_jobs() -> list[int]:
            with ConnectionPool(URL, min_size=1, open=True) as pool:
                return [self.pay(pool.connection, count_prepared) for _ in range(12)]

        counts = run_jobs()
        self.assertEqual((counts[0], counts[-1]), (0, 2))
        with patch("psycopg.ConnectionInfo.backend_pid", 0):  # a pooler makes up the process ID
            self.assertEqual(run_jobs(), [0] * 12)

    def read(self, session: Session, times: int = 1) -> list[Any]:
        """Makes a read-only request, and returns when each of the guard's statements was prepared."""
        query = text("SELECT prepare_time FROM pg_prepared_statements WHERE statement ~ 'guard[.]'")
        found = [session.scalars(query).all() for _ in range(times)]
        session.rollback()
        return list(found[0])

    def test_claim_stays_prepared_between_read_only_requests(self) -> None:
        session, seen = self.open_session(), []
        for _ in range(12):
            self.count_prepared(session)
            seen.append(self.read(session))
        self.assertEqual((len(seen[5]), seen[5]), (1, seen[-1]))

    def test_claim_is_prepared_again_after_psycopg_has_deallocated_it(self) -> None:
        session = self.open_session()
        for _ in range(2):
            self.assertEqual([self.count_prepared(session) for _ in range(12)][-1], 2)
            self.read(session, times=7)
            self.assertEqual((self.read(session), self.count_prepared(session)), ([], 1))

    def test_lost_statements_fail_neither_the_guard_nor_the_handler(self) -> None:
        for statement in ("DEALLOCATE ALL", "DO $$ BEGIN EXECUTE 'DEALLOCATE ALL'; END $$"):
            for jobs, prepared in ((5, 1), (12, 2)):  # before and after psycopg has prepared the response's call
                session = self.open_session()
                self.assertEqual([self.count_prepared(session) for _ in range(jobs)][-1], prepared)
                session.execute(text(statement))
                session.commit()
                with self.assertNoLogs("payonce", "WARNING"):
                    self.assertEqual([self.count_prepared(session) for _ in range(12)][-1], 2)

    def test_claim_stays_prepared_when_the_cache_overflows(self) -> None:
        session = self.open_session()
        self.assertEqual([self.count_prepared(session) for _ in range(5)][-1], 1)
        raw = session.connection().connection.driver_connection
        raw.prepared_max = 2
        for number in range(3):
            raw.execute(f"SELECT {number}", prepare=True)
        session.commit()
        query = text("SELECT generic_plans + custom_plans FROM pg_prepared_statements WHERE name ~ '^payonce'")
        runs = [self.pay(session, lambda claim: session.scalar(query)) for _ in range(3)]
        self.assertEqual(runs, [runs[0], runs[0] + 1, runs[0] + 2])

    def test_retry_is_replayed_after_a_change_of_encoding(self) -> None:
        charges: list[payonce.Claim] = []
        for jobs in (0, 12):  # through a cursor, and through libpq
            session, key = self.open_session(), uuid.uuid4()
            for _ in range(jobs):
                self.count_prepared(session)
            for encoding in ("utf8", "latin1"):
                session.execute(text(f"SET client_encoding = {encoding}"))
                session.commit()
                self.guard.run_sync("café", key, None, charges.append, transaction=session)
            self.assertEqual(len(charges), 1)
            charges.clear()

    def test_application_may_load_floats_as_decimals(self) -> None:
        session = self.open_session()
        session.connection().connection.driver_connection.adapters.register_loader("float8", NumericLoader)
        session.commit()
        self.assertGreater(self.pay(session, lambda claim: claim.first_attempt_at.year), 2000)

    def test_warm_connection_needs_no_cursor(self) -> None:
        session = self.open_session()
        for _ in range(12):
            self.count_prepared(session)
        with patch("payonce._postgres.drivers.Psycopg._send", side_effect=AssertionError):
            self.assertEqual(self.count_prepared(session), 2)

    def test_result_larger_than_the_socket_buffer_is_replayed(self) -> None:
        session, value = self.open_session(), os.urandom(450_000).hex()
        for _ in range(12):
            self.count_prepared(session)

        def work(claim: payonce.Claim) -> str:
            return session.scalar(text("SELECT 1")) and value

        results = [self.guard.run_sync("shop", self.key, None, work, transaction=session) for _ in range(2)]
        self.assertEqual([(result.replayed, result.value) for result in results], [(False, value), (True, value)])

    def test_failed_commit_is_reported_and_the_connection_goes_on(self) -> None:
        def break_constraint(claim: payonce.Claim) -> None:
            session.execute(text("INSERT INTO writes (key) VALUES (:key)"), {"key": self.key})
            session.execute(text("CREATE TEMP TABLE pairs (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)"))
            session.execute(text("INSERT INTO pairs VALUES (1), (1)"))

        def lose_connection(claim: payonce.Claim) -> None:
            session.execute(text("INSERT INTO writes (key) VALUES (:key)"), {"key": self.key})
            admin.execute("SELECT pg_terminate_backend(%s, 60000)", [session.scalar(text("SELECT pg_backend_pid()"))])

        session = self.open_session()
        for work in (break_constraint, lose_connection):
            with self.assertLogs("payonce", "ERROR") as logs, self.assertRaises(payonce.RunError):
                self.pay(session, work)
            self.assertEqual("UniqueViolation" in logs.output[0], work is break_constraint)
            self.assertEqual((count_writes(self.key), self.count_prepared(session)), (0, 0))
