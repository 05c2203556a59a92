"""The guard's own pools with a silent host, and with one that has become read-only."""

import asyncio
import socket
from collections.abc import Callable
from contextlib import ExitStack
from functools import partialmethod
from typing import Any
from unittest.mock import patch

import payonce
from payonce._core.threads import drive
from payonce._postgres import connect
from payonce._postgres.deadline import Deadline
from payonce._postgres.engine import find_sibling
from payonce._postgres.pool import LoopPool
from psycopg.conninfo import conninfo_to_dict
from sqlalchemy import create_engine, text
from sqlalchemy.engine import make_url
from sqlalchemy.orm import Session
from support import DATABASE, URL, AppTest, admin, count_connections, create_role, wait_until, with_driver

HOST, PORT = conninfo_to_dict(URL)["host"], conninfo_to_dict(URL).get("port", "5432")


async def handle(claim: payonce.Claim) -> None: ...


async def wait_for(condition: Callable[[], object]) -> None:
    await asyncio.to_thread(wait_until, condition)


class SilentHostTest(AppTest):
    def setUp(self) -> None:
        silent = socket.create_server(("127.0.0.1", 0))  # it never accepts a connection
        self.addCleanup(silent.close)
        self.port = silent.getsockname()[1]

    def name_hosts(self, driver: str) -> str:
        return with_driver(driver).replace(f"{HOST}:{PORT}", f"127.0.0.1:{self.port},{HOST}:{PORT}")

    def create_engine(self, **options: Any) -> Any:
        url = make_url(with_driver("psycopg2"))._replace(host=None, port=None)
        hosts = {"host": f"127.0.0.1,{HOST}", "port": f"{self.port},{PORT}", "connect_timeout": 2}
        self.addCleanup((engine := create_engine(url, connect_args=hosts, **options)).dispose)
        return engine

    async def test_late_connection_serves_the_next_call(self) -> None:
        async def check(name: str, database: Any, is_async: bool) -> None:
            async def run() -> Any:
                if is_async:
                    return await guard.run("shop", self.key + name, None, handle)
                return await asyncio.to_thread(guard.run_sync, "shop", self.key + name, None, lambda claim: None)

            guard = payonce.Guard(database, claim_timeout=0.5)
            self.addAsyncCleanup(guard.close)
            with self.assertRaises(payonce.UnavailableError):
                await run()
            await wait_for(lambda: any(pool._idle for pool in guard._database._pools.values()))
            with patch.object(guard._database, "claim_timeout", 120), patch.object(guard._database, "_connector"):
                self.assertEqual([(await run()).replayed for _ in range(2)], [False, True])

        await asyncio.gather(
            check("a", self.name_hosts("psycopg"), True), check("b", self.name_hosts("psycopg"), False),
            check("c", self.name_hosts("asyncpg"), True), check("d", self.create_engine(), False),
        )

    async def test_first_renewal_waits_for_its_connection(self) -> None:
        def work(claim: payonce.Claim) -> None:
            claim.tx.execute(text("SELECT 1"))  # takes the engine's only connection
            with patch.object(find_sibling(engine, self.guard._database), "claim_timeout", 1.9):
                alarm.call_args.args[1]()  # renews now
            self.assertEqual(admin.execute("SELECT FROM guard.renewals WHERE key = %s", [self.key]).rowcount, 1)

        self.start(URL)
        engine = self.create_engine(pool_size=1, max_overflow=0)
        with (
            patch("payonce._claims.lease.set_alarm") as alarm, patch("payonce._claims.row.FINISH_TIMEOUT", 120),
            self.assertNoLogs("payonce"), Session(engine) as session,
        ):
            await asyncio.to_thread(self.guard.run_sync, "shop", self.key, None, work, transaction=session, lease=240)

    async def test_slow_hosts_get_the_long_limit(self) -> None:
        async def open_slowly(driver: str, url: str, prepares: bool, options: Any) -> Any:
            limits.append(options)
            if options:
                raise TimeoutError
            return await open_link(driver, URL, prepares, options)

        open_link = connect._open
        for url, expected in ((URL, [{}]), (self.name_hosts("psycopg"), [{"connect_timeout": 2}] * 2 + [{}])):
            limits: list[Any] = []
            self.start(url)
            with patch.object(connect, "_open", open_slowly):
                await self.guard.run("shop", self.key, None, handle)
            self.assertEqual(limits, expected)

    async def test_late_connections_stay_within_the_pool_size(self) -> None:
        async def open_late() -> Any:
            attempts.append(asyncio.current_task())
            await is_awake.wait()
            links.append(await connect.build_connector(URL).connect())
            return links[-1]

        is_awake, attempts, links = asyncio.Event(), [], []
        pool = LoopPool(open_late, 2, bool)
        for _ in range(5):
            with self.assertRaises(TimeoutError):
                await pool.take(Deadline(0.01))
        is_awake.set()
        taken = [await pool.take(Deadline(120)) for _ in range(2)]
        await asyncio.wait(attempts)
        for link in taken:
            pool.put(link)
        self.assertEqual(sum(attempt.cancelled() for attempt in attempts), 3)
        self.assertEqual(sum(not link.raw.closed for link in links), 2)
        pool.close()
        self.assertTrue(all(link.raw.closed for link in links))


class ReadOnlyTest(AppTest):
    """A role's setting decides whether a new connection takes writes. The open ones are switched one by one."""

    async def check(self, driver: str, is_async: bool = True, **options: Any) -> None:
        async def run(key: str) -> bool:
            if is_async:
                return (await self.guard.run("shop", self.key + key, None, handle, **options)).replayed
            arguments = ("shop", self.key + key, None, lambda claim: None)
            return (await asyncio.to_thread(self.guard.run_sync, *arguments, **options)).replayed

        async def fill_pool() -> list[Any]:
            pool = self.guard._database.get_pool(serves_handlers=bool(options))
            links = [await pool.take(Deadline(120)) for _ in range(3)]
            for link in links:
                await link.execute("SET default_transaction_read_only = on")
                pool.put(link)
            return links

        def list_pids() -> set[Any]:
            return set(admin.execute("SELECT pid FROM pg_stat_activity WHERE usename = %s", [role]))

        with ExitStack() as stack:
            role = stack.enter_context(create_role())
            self.start(make_url(with_driver(driver)).set(username=role, password=role), pool_size=3)
            self.assertFalse(await run("old"))
            await (fill_pool() if is_async else asyncio.to_thread(drive, fill_pool()))
            old = list_pids()
            admin.execute(f"ALTER ROLE {role} IN DATABASE {DATABASE} SET default_transaction_read_only = on")
            with (
                patch.object(Deadline, "repeat", partialmethod(Deadline.repeat, tries=3)),
                patch("payonce._claims.claiming._cancellations") as cancellations,
                self.assertRaises(payonce.UnavailableError),
            ):
                await run("refused")
            cancellations.acquire.assert_not_called()  # their retries would crowd out renewals and replays
            self.assertTrue(await run("old"))
            admin.execute(f"ALTER ROLE {role} IN DATABASE {DATABASE} RESET ALL")
            self.assertEqual([await run("new"), await run("new")], [False, True])
            await wait_for(lambda: not old & list_pids() and count_connections(role) <= 3)

    async def test_pools_move_only_to_a_host_that_takes_writes(self) -> None:
        await self.check("psycopg")
        await self.check("psycopg", is_async=False, transaction=True)
        await self.check("asyncpg")
