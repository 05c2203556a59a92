"""Tests the guard's setup checks and payonce.testing.reset, and that the guard leaves no connection open."""

import asyncio
import subprocess
import sys
import uuid
from collections.abc import Iterator
from importlib.util import find_spec
from typing import Any

import payonce
import psycopg
from fastapi import Depends
from payonce._core.contract import CONTRACT
from payonce.testing import reset, reset_async
from psycopg.conninfo import conninfo_to_dict, make_conninfo
from psycopg_pool import AsyncConnectionPool
from sqlalchemy import create_engine
from sqlalchemy.orm import Session
from support import DATABASE, URL, AppTest, admin, count_keys, create_database, with_driver

NEEDED = CONTRACT["guard_version"]


async def handle() -> None: ...


class CheckTest(AppTest):
    async def expect_problem(self, database: Any, message: str, **options: Any) -> None:
        """The app still starts, and its startup log, its requests and an explicit check all report the same cause."""
        for has_transaction in (False, True):
            self.start(database, claim_timeout=120, **options)
            self.route(transaction=has_transaction)(handle)
            with self.assertLogs("payonce", "ERROR") as logs:
                await self.start_app()
                self.assertFalse(self.guard._database._pools)
                await self.expect("500 internal_error")
            self.assertEqual([message in line for line in logs.output], [True, True], logs.output)
        with self.assertRaisesRegex(payonce.SetupError, message):
            await self.guard.check()

    async def test_missing_and_old_sql(self) -> None:
        admin.execute("CREATE SCHEMA old; CREATE FUNCTION old.version() RETURNS int RETURN 3")
        self.addCleanup(admin.execute, "DROP SCHEMA old CASCADE")
        for driver in ("psycopg", "asyncpg"):
            url = with_driver(driver)
            await self.expect_problem(url, f"not have the guard's SQL, and this package needs version {NEEDED}", schema="missing")
            await self.expect_problem(url, f"has version 3 of the guard's SQL, and this package needs version {NEEDED}", schema="old")

    async def test_other_databases(self) -> None:
        await self.expect_problem(create_engine("sqlite://"), "the database is sqlite")
        await self.expect_problem("sqlite+aiosqlite:///shop.db", "the database is sqlite")

    async def test_session_on_another_database(self) -> None:
        def get_db() -> Iterator[Session]:
            with Session(create_engine("sqlite://")) as session:
                yield session

        self.route(transaction=Depends(get_db))(handle)
        with self.assertLogs("payonce", "ERROR") as logs:
            await self.expect("500 internal_error")
        self.assertRegex(logs.output[0], "the database is sqlite.*stand_in")
        self.assertEqual(count_keys(self.key), 0)

    async def test_app_starts_before_its_database(self) -> None:
        self.start(make_conninfo(URL, dbname="not_created_yet"))
        with self.assertNoLogs("payonce", "WARNING"):
            await self.start_app()

    async def test_claim_timeout_waits_for_a_sleeping_database(self) -> None:
        awake = asyncio.Event()

        async def wake_up() -> Any:
            await awake.wait()
            return await connect()

        for timeout, summary in ((0.01, "503 database_unavailable"), (120, "201")):
            self.start(claim_timeout=timeout)
            self.route()(handle)
            connect, self.guard._database._connect = self.guard._database._connect, wake_up
            if summary == "201":
                asyncio.get_running_loop().call_later(0.1, awake.set)
            self.assertEqual(await self.post(), summary)

    def test_owner_who_cannot_create_roles_installs(self) -> None:
        role = "owner_" + uuid.uuid4().hex
        admin.execute(f"CREATE ROLE {role} LOGIN NOCREATEROLE PASSWORD '{role}'")
        self.addCleanup(admin.execute, f"DROP ROLE {role}")
        with create_database(role) as url:
            given = ["--database-url", make_conninfo(url, user=role, password=role)]
            commands = [[sys.executable, "-m", "payonce", name, *given] for name in ("check", "install", "check")]
            results = [subprocess.run(command, capture_output=True, text=True) for command in commands]
        self.assertEqual([result.returncode for result in results], [1, 0, 0], results)

    def test_refused_install_prints_its_reason_without_the_script(self) -> None:
        with create_database() as url:
            with psycopg.connect(url) as connection:
                connection.execute("CREATE SCHEMA guard CREATE TABLE rotas ()")
            result = subprocess.run([sys.executable, "-m", "payonce", "install", "--database-url", url], capture_output=True, text=True)
        self.assertEqual(result.returncode, 1)
        self.assertRegex(result.stderr, r"\Apayonce: schema guard has objects.*\n.*--schema.*\n\Z")


class ResetTest(AppTest):
    async def test_keys_and_connections_go(self) -> None:
        for driver in ("psycopg", "asyncpg"):
            with create_database() as url:
                self.start(with_driver(driver, url), claim_timeout=120)
                self.route(transaction=True, durable_claim=True)(handle)
                self.assertRaises(payonce.SetupError, reset, self.guard)
                for _ in range(2):
                    reset(self.guard, install=True)
                    await self.expect("201", "201 replay")
                await reset_async(self.guard)

    async def test_real_database_loses_only_the_keys_of_this_process(self) -> None:
        with create_database(prefix="latest_") as url, psycopg.connect(url, autocommit=True) as other:
            other.execute(payonce.sql())
            other.execute("SELECT guard.once('shop', 'real'), guard.once('shop', 'copied')")
            other.execute("UPDATE guard.idempotency_keys SET created_at = '2020-01-01' WHERE key = 'copied'")
            with psycopg.connect(URL) as elsewhere, elsewhere.transaction(force_rollback=True):
                self.assertTrue(payonce.once_sync(elsewhere, "shop", "copied"))
            self.start(url)
            self.route()(handle)
            with self.assertLogs("payonce") as logs:
                for options in ({}, {"install": True}, {"database": "test_shop"}):
                    await self.expect("201", "201 replay")
                    with other.transaction():
                        self.assertEqual([payonce.once_sync(other, "shop", key) for key in ("é'$$%", "real")], [True, False])
                    reset(self.guard, **options)
                    self.assertEqual(set(other.execute("SELECT key FROM guard.idempotency_keys")), {("copied",), ("real",)})
            self.assertEqual(len(logs.output), 1)
            await reset_async(self.guard, database=conninfo_to_dict(url)["dbname"])
            self.assertEqual(other.execute("SELECT FROM guard.idempotency_keys").rowcount, 0)

    def test_next_run_starts_clean(self) -> None:
        program = """
import sys, payonce.testing
if sys.argv[1] == "django":
    import django.conf, payonce.django, psycopg
    options = psycopg.conninfo.conninfo_to_dict(sys.argv[2])
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
    django.conf.settings.configure(DATABASES={"default": database})
    django.setup()
guard = payonce.django.Guard(claim_timeout=120) if sys.argv[1] == "django" else payonce.Guard(sys.argv[2], claim_timeout=120)
payonce.testing.reset(guard, install=True)
assert not guard.run_sync("shop", "1", None, lambda claim: 1).replayed"""
        with create_database(prefix="latest_") as url:
            url = url.replace("127.0.0.1", "localhost")
            runs = [("psycopg", url), ("asyncpg", with_driver("asyncpg", url)), *([("django", url)] if find_spec("django") else [])]
            for arguments in (*runs, runs[0]):
                result = subprocess.run([sys.executable, "-c", program, *arguments], capture_output=True, text=True)
                self.assertRegex(result.stderr, r"\Athe database .* may not be the test's.*\n\Z")

    async def test_pool_of_the_application(self) -> None:
        async with AsyncConnectionPool(URL, open=False, min_size=1) as pool:
            self.start(pool)
            self.route()(handle)
            self.assertRaisesRegex(TypeError, "reset_async", reset, self.guard)
            for _ in range(2):
                await self.expect("201", "201 replay")
                await reset_async(self.guard, database=DATABASE)
            await self.guard.check()

    async def test_connections_end_with_their_event_loop(self) -> None:
        """Used without `with`, Starlette's TestClient starts an event loop for each request, and never runs the app's shutdown."""
        with create_database() as url:
            with psycopg.connect(url) as connection:
                connection.execute(payonce.sql())
            for driver in ("psycopg", "asyncpg"):
                self.start(with_driver(driver, url))
                self.route()(handle)
                self.assertEqual(await asyncio.to_thread(asyncio.run, self.post()), "201")
            await self.guard.close()
            await self.guard.close()
