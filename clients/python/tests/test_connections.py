"""The guard's own pools and transactions, with each driver."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Any
from unittest.mock import patch

import asyncpg
import payonce
import psycopg
from fastapi import Response
from payonce._postgres.drivers import Link
from psycopg_pool import AsyncConnectionPool, ConnectionPool
from support import URL, AppTest, admin, count_keys, count_writes, is_free, with_driver


class PsycopgTest(AppTest):
    driver, connection_class = "psycopg", psycopg.AsyncConnection

    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.start(with_driver(self.driver))

    def build_insert(self) -> str:
        return f"INSERT INTO writes (key) VALUES ('{self.key}')"

    async def test_savepoints_work(self) -> None:
        @self.route(transaction=True)
        async def charge(claim: payonce.Claim) -> None:
            self.assertIsInstance(claim.tx, self.connection_class)
            async with claim.tx.transaction():
                await claim.tx.execute(self.build_insert())
            with self.assertRaises(ZeroDivisionError):
                async with claim.tx.transaction():
                    await claim.tx.execute(self.build_insert())
                    raise ZeroDivisionError

        await self.expect("201", "201 replay", writes=1)

    async def test_late_writes_fail(self, transaction: Any = True) -> None:
        late = []

        @self.route(transaction=transaction)
        async def charge(claim: payonce.Claim) -> None:
            late.extend([claim.tx.execute, lambda statement: claim.tx.execute(statement)])
            if self.driver == "psycopg":
                late.append(claim.tx.cursor().execute)

        await self.expect("201")
        for execute in late:
            with self.assertRaisesRegex(RuntimeError, "has ended"):
                await execute(self.build_insert())
        self.assertEqual(count_writes(self.key), 0)

    async def test_success_is_not_stored_after_the_handler_ends_the_transaction(self) -> None:
        @self.route(transaction=True)
        async def charge(claim: payonce.Claim) -> None:
            await claim.tx.execute(self.build_insert())
            with suppress(Exception):
                await claim.tx.execute(statement)
            with suppress(RuntimeError):
                await claim.tx.execute(self.build_insert())

        for statement in ("COMMIT", "ROLLBACK", "ROLLBACK; BEGIN"):  # noqa: B007
            await self.expect("500 internal_error", writes=0)
        statement = "SELECT"
        await self.expect("201", writes=2)

    async def test_first_lock_precedes_the_snapshot(self, transaction: Any = True) -> None:
        @self.route(transaction=transaction)
        async def withdraw(claim: payonce.Claim) -> None:
            await claim.tx.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
            admin.execute(self.build_insert())  # another request, which had the lock first
            await claim.tx.execute("LOCK TABLE writes IN SHARE ROW EXCLUSIVE MODE")
            await claim.tx.execute(f"INSERT INTO writes (key) SELECT key FROM writes WHERE key = '{self.key}'")
            await claim.tx.execute("LOCK TABLE writes IN EXCLUSIVE MODE")
            await claim.tx.execute("SELECT pg_export_snapshot()")

        await self.expect("201", "201 replay", writes=2)

    async def test_failure_without_using_the_transaction_is_in_doubt(self) -> None:
        @self.route(transaction=True)
        async def charge() -> None:
            admin.execute(self.build_insert())
            raise RuntimeError("unexpected")

        with self.assertLogs("payonce", "WARNING") as logs:
            await self.expect("500", "409 outcome_unknown", writes=1)
        self.assertIn("without using the guard's transaction", "".join(logs.output))

    async def test_stale_connections_are_replaced(self, transaction: Any = True) -> None:
        self.start(with_driver(self.driver), claim_timeout=120)
        pids, full = set(), asyncio.Event()

        @self.route(transaction=transaction)
        async def charge(claim: payonce.Claim) -> None:
            pids.add(claim.tx.info.backend_pid if self.driver == "psycopg" else claim.tx.get_server_pid())
            if len(pids) == 5:
                full.set()
            await full.wait()

        await asyncio.gather(*(self.post(f"{self.key}-{n}") for n in range(5)))
        admin.execute("SELECT pg_terminate_backend(pid, 60000) FROM unnest(%s::int[]) AS pid", [list(pids)])
        self.assertEqual(await self.post(), "201")

    async def test_full_pool_is_busy(self) -> None:
        self.start(with_driver(self.driver), pool_size=1, claim_timeout=120)
        entered, resume = asyncio.Event(), asyncio.Event()

        @self.route(transaction=True)
        async def charge() -> None:
            entered.set()
            await resume.wait()

        first = asyncio.create_task(self.post("first-" + self.key))
        await entered.wait()
        with patch("payonce._postgres.pool.POOL_TIMEOUT", 0.1):
            self.assertEqual(await self.post(), "503 server_busy")
        resume.set()
        self.assertEqual(await first, "201")
        await self.expect("201")

    async def test_cancelling_a_claim_leaves_its_connection_to_the_retry(self) -> None:
        @self.route()
        async def pay() -> None: ...

        commit = Link.commit
        links: list[Link] = []
        cancellations: list[Any] = []

        async def lose_first_reply(link: Any, call: Any, deadline: Any, role: Any) -> Any:
            row = await commit(link, call, deadline, role)
            links.append(link)
            if len(links) == 1:
                link.is_broken = True
                deadline.set_remaining(0)
                raise deadline.build_error()
            return row

        with (
            patch.object(Link, "commit", lose_first_reply),
            patch.multiple("payonce._claims.claiming", spawn=cancellations.append, _CANCEL_PAUSES=(0, 0)),
        ):
            await self.expect("503 database_unavailable")
            await cancellations.pop()
            await self.expect("201")
        self.assertEqual(len(set(links)), 2)

    async def test_cancellation_that_hangs_is_sent_again(self) -> None:
        self.route()(lambda: None)
        commit = Link.commit
        calls: list[Any] = []
        cancellations: list[Any] = []

        async def disturb(link: Any, call: Any, deadline: Any, role: Any) -> Any:
            calls.append(call)
            row = await commit(link, ("SELECT 1 FROM pg_sleep(90)", ()) if len(calls) == 2 else call, deadline, role)
            if len(calls) == 1:
                deadline.set_remaining(0)
                raise deadline.build_error()
            return row

        with (
            patch.object(Link, "commit", disturb),
            patch.multiple("payonce._claims.claiming", spawn=cancellations.append, _CANCEL_PAUSES=(0,)),
            patch("payonce._claims.key.FINISH_TIMEOUT", 1),
        ):
            await self.expect("503 database_unavailable")
            self.assertEqual(count_keys(self.key), 1)
            with patch.object(self.guard._database, "claim_timeout", 2):
                await cancellations.pop()
        self.assertEqual(count_keys(self.key), 0)
        await self.expect("201")

    async def test_any_text_is_stored(self) -> None:
        text = "';\\ %s $1 --"

        @self.route(scope="商店" + text, transaction=True)
        async def charge() -> Response:
            return Response(bytes(range(256)), headers={"ETag": text})

        await self.expect("200", "200 replay", key=self.key + text)
        self.assertEqual((self.body, count_keys(self.key + text)), (bytes(range(256)), 1))

    async def test_sqlalchemy_url_parameters(self) -> None:
        for parameters in ("ssl=prefer", "ssl=false", "prepared_statement_cache_size=0&timeout=60&connect_timeout=60"):
            self.start(with_driver(self.driver) + ("&" if "?" in URL else "?") + parameters)
            self.route()(lambda: None)
            await self.expect("201", "201 replay")


class AsyncpgTest(PsycopgTest):
    driver, connection_class = "asyncpg", asyncpg.Connection

    async def test_settings_do_not_reach_the_next_request(self) -> None:
        @self.route(transaction=True)
        async def charge(claim: payonce.Claim) -> str:
            found = await claim.tx.fetchval("SHOW application_name")
            await claim.tx.execute("SET application_name = leaked")
            return found

        await self.expect("201", key="first-" + self.key)
        await self.expect("201")
        self.assertNotIn(b"leaked", self.body)


class ApplicationPoolTest(AppTest):
    """Tests routes with transaction=pool.connection, where pool is the application's own psycopg pool."""

    driver, build_insert = "psycopg", PsycopgTest.build_insert

    async def open_pool(self) -> Any:
        pool = AsyncConnectionPool(URL, open=False, min_size=5)
        await pool.open()
        self.addAsyncCleanup(pool.close)
        return pool

    async def test_claim_that_times_out_leaves_the_pool_its_connection(self) -> None:
        """psycopg-pool before 3.1.7 loses a connection to each cancelled wait, so none may be cancelled."""
        cancellations = []

        class WatchedPool(AsyncConnectionPool):
            async def getconn(self, timeout: float | None = None) -> Any:
                try:
                    return await super().getconn(timeout)
                except asyncio.CancelledError as error:
                    cancellations.append(error)
                    raise

        async with WatchedPool(URL, open=False, min_size=1, max_size=1) as pool:
            self.start(pool, claim_timeout=0.1)
            self.route()(lambda: None)
            async with pool.connection():
                await self.expect("503 database_unavailable")
            async with pool.connection():
                self.assertEqual(cancellations, [])
        self.assertEqual(count_keys(self.key), 0)

    async def test_free_connection_is_taken_without_a_task_switch(self) -> None:
        pool, tasks = await self.open_pool(), []
        await pool.wait()
        take = pool.getconn

        async def watch(timeout: float | None = None) -> Any:
            tasks.append(asyncio.current_task())
            return await take(timeout)

        async def pay(claim: payonce.Claim) -> None:
            pool.getconn = watch

        await payonce.Guard(pool, claim_timeout=120).run("shop", self.key, None, pay)
        self.assertEqual(tasks, [asyncio.current_task()])

    async def test_late_writes_fail(self) -> None:
        await PsycopgTest.test_late_writes_fail(self, (await self.open_pool()).connection)

    async def test_stale_connections_are_replaced(self) -> None:
        await PsycopgTest.test_stale_connections_are_replaced(self, (await self.open_pool()).connection)

    async def test_first_lock_precedes_the_snapshot(self) -> None:
        await PsycopgTest.test_first_lock_precedes_the_snapshot(self, (await self.open_pool()).connection)

    async def test_rollback_keeps_duplicates_out(self) -> None:
        pool = ConnectionPool(URL, open=True, min_size=1)
        self.addCleanup(pool.close)

        @self.route(transaction=pool.connection)
        def charge(claim: payonce.Claim) -> Response:
            claim.tx.execute(self.build_insert())
            claim.tx.rollback()
            self.assertFalse(is_free(self.key))
            return Response(status_code=402)

        await self.expect("402", "402 replay", writes=0)

    async def test_functions_of_the_application(self) -> None:
        pool, asyncpg_pool = await self.open_pool(), await asyncpg.create_pool(URL, min_size=1, max_size=1)
        self.addAsyncCleanup(asyncpg_pool.close)

        handled = []

        @asynccontextmanager
        async def connect_without_pool() -> AsyncIterator[Any]:
            async with await psycopg.AsyncConnection.connect(URL) as connection:
                yield connection

        @asynccontextmanager
        async def begin() -> AsyncIterator[Any]:
            with suppress(ZeroDivisionError):
                async with connect() as connection, connection.transaction():
                    yield connection
                    if status == "202" and handled and handled.pop():
                        raise ZeroDivisionError  # this rolls back, and suppress hides that from the guard

        async def charge(claim: payonce.Claim) -> Response:
            self.assertEqual(count_keys(self.key), 1)
            handled.append(claim.tx)
            await claim.tx.execute(self.build_insert())
            return Response(status_code=int(status))

        cases = {"201": ["201", "201 replay"], "402": ["402", "402 replay"], "202": ["500 internal_error"] * 2}
        for connect in (pool.connection, asyncpg_pool.acquire, connect_without_pool):  # noqa: B007
            for status, summaries in cases.items():
                self.start()
                handled.clear()
                self.route(transaction=begin)(charge)
                await self.expect(*summaries, writes=int(status == "201"))
