"""Tests scopes with several parts, such as (tenant, user). Also tests that one tenant's response is not replayed in another's schema."""

import uuid
from collections.abc import AsyncIterator, Callable
from contextvars import ContextVar
from typing import Annotated, Any
from unittest.mock import patch

import payonce
from fastapi import Depends, Header
from payonce._core.scope import warn_about_tenants
from sqlalchemy import Column, MetaData, Table, Text, create_engine, event, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.util import greenlet_spawn
from support import URL, AppTest, admin, with_driver

TENANTS = ("acme", 'Big, "Corp"')
current: ContextVar[str] = ContextVar("tenant")
orders = Table("tenant_orders", MetaData(), Column("key", Text))


def quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


for name in TENANTS:
    admin.execute(f"CREATE SCHEMA IF NOT EXISTS {quote(name)}; CREATE TABLE IF NOT EXISTS {quote(name)}.tenant_orders (key text)")


def set_path(connection: Any) -> None:
    connection.exec_driver_sql(f'SET LOCAL search_path = "$user", missing, {quote(current.get())}, public')


class ScopeTest(AppTest):
    async def test_stored_text(self) -> None:
        one = uuid.UUID(int=1)
        for scope, stored in (
            (("acme", 17), '["acme","17"]'), (["acme"], "acme"), (lambda request: ['茶"\n', one], f'["茶\\"\\n","{one}"]'),
            ((Depends(lambda: ("a", "b")), lambda request: 0, Annotated[str, Depends(lambda: "c")]), '["a","b","0","c"]'),
        ):
            self.start()
            self.route(scope=scope)(lambda: None)
            await self.expect("201", "201 replay")
            self.assertEqual(admin.execute("SELECT scope FROM guard.idempotency_keys WHERE key = %s", [self.key]).fetchall(), [(stored,)])

    async def test_missing_parts(self) -> None:
        missing, failed = "400 scope_missing", "500 internal_error"
        for parts, summary in ((("acme", None), missing), (("", 1), missing), ((), missing), (("acme", [1]), failed), ((1, True), failed)):
            self.start()
            self.route(scope=("shop", lambda request, parts=parts: parts))(lambda: None)
            await self.expect(summary)
        for scope in ((), ("acme", None), ["", 1]):
            self.assertRaises(TypeError, self.guard.route, scope=scope)


class Psycopg2Test(AppTest):
    driver, is_async = "psycopg2", False

    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.engine = (create_async_engine if self.is_async else create_engine)(with_driver(self.driver), pool_size=1, max_overflow=0)
        self.sync_engine = getattr(self.engine, "sync_engine", self.engine)
        self.addAsyncCleanup(greenlet_spawn, self.sync_engine.dispose)

    def serve(self, choose: Callable[[Session], Any], work: Callable[[Session], Any] = lambda session: None, **options: Any) -> None:
        async def get_tenant(tenant: str = Header()) -> str:
            current.set(tenant)
            return tenant

        async def get_db(tenant: str = Depends(get_tenant)) -> AsyncIterator[Any]:
            given = (AsyncSession if self.is_async else Session)(self.engine)
            session = getattr(given, "sync_session", given)
            try:
                await greenlet_spawn(choose, session)
                yield given
            finally:
                await greenlet_spawn(session.close)

        def order(session: Session) -> str:
            work(session)
            session.execute(orders.insert().values(key=self.key))
            return current.get()

        async def handle(claim: payonce.Claim, tenant: str = Depends(get_tenant)) -> str:
            return await greenlet_spawn(order, getattr(claim.tx, "sync_session", claim.tx))

        self.start()
        scope = (Depends(get_tenant), "admin") if options.pop("has_parts", False) else "admin"
        self.route(**{"scope": scope, "transaction": Annotated[Session, Depends(get_db)], **options})(handle)

    async def check(self, choose: Callable[[Session], Any], **options: Any) -> None:
        for durable_claim in (False, True):
            self.serve(choose, durable_claim=durable_claim, **options)
            await self.expect("201", "201 replay", tenant=TENANTS[0])
            with self.assertLogs("payonce", "ERROR") as logs:
                await self.expect("422 key_reused", tenant=TENANTS[1])
            self.assertIn("another database schema", logs.output[-1])
            key = self.key  # the other kind of claim must read the same schema
            self.serve(choose, durable_claim=not durable_claim, **options)
            await self.expect("201 replay", key=key, tenant=TENANTS[0])
            self.serve(choose, durable_claim=durable_claim, has_parts=True, **options)
            for tenant in TENANTS:
                await self.expect("201", "201 replay", tenant=tenant)
                self.assertEqual(payonce.Response(201, {}, self.body).json(), tenant)
                self.assertEqual(admin.execute(f"SELECT FROM {quote(tenant)}.tenant_orders WHERE key = %s", [self.key]).rowcount, 1)
        self.assertEqual(self.sync_engine.pool.checkedout(), 0)

    async def test_dependency_sets_the_path(self) -> None:
        await self.check(lambda session: set_path(session.connection()))

    async def test_session_listener_sets_the_path(self) -> None:
        def listen(session: Session) -> None:
            event.listen(session, "after_begin", lambda session, transaction, connection: set_path(connection))

        await self.check(listen)
        await self.check(listen, work=Session.begin)
        await self.check(lambda session: listen(session) or session.begin().__enter__())

    async def test_engine_listener_sets_the_path(self) -> None:
        def set_on_driver(connection: Any) -> None:
            connection.connection.cursor().execute(f"SET LOCAL search_path = {quote(current.get())}")

        event.listen(self.sync_engine, "begin", set_on_driver)
        await self.check(lambda session: None)

    async def test_schema_translate_map_warns_once(self) -> None:
        def translate(session: Session) -> None:
            session.bind = session.bind.execution_options(schema_translate_map={None: current.get()})

        warn_about_tenants.cache_clear()
        with patch("payonce._core.scope.log") as log:
            await self.check(translate)
        self.assertEqual(log.warning.call_count, 1)

    async def test_transaction_that_the_guard_opens(self) -> None:
        sessions = sessionmaker(self.engine, class_=AsyncSession if self.is_async else Session)
        listener = (Session, "after_begin", lambda session, transaction, connection: set_path(connection))
        event.listen(*listener)
        self.addCleanup(event.remove, *listener)
        await self.check(lambda session: None, transaction=sessions.begin)

    async def test_reading_the_schema_takes_no_snapshot(self) -> None:
        def repeat_reads(session: Session) -> None:
            session.execute(text("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"))

        self.serve(lambda session: set_path(session.connection()), repeat_reads, durable_claim=True)
        await self.expect("201", "201 replay", tenant="acme")
        self.serve(lambda session: repeat_reads(session) or set_path(session.connection()), durable_claim=True)
        await self.expect("201", "201 replay", tenant="acme")

    async def test_listener_under_a_fixture_that_rolls_back(self) -> None:
        self.engine = await self.engine.connect() if self.is_async else self.engine.connect()
        connection = getattr(self.engine, "sync_connection", self.engine)
        self.addAsyncCleanup(greenlet_spawn, connection.close)
        outer = connection.begin()
        self.serve(lambda session: event.listen(session, "after_begin", lambda session, transaction, connection: set_path(connection)))
        await self.expect("201", "201 replay", tenant="acme")
        await self.expect("422 key_reused", tenant=TENANTS[1])
        self.assertTrue(outer.is_active)
        self.assertEqual(admin.execute("SELECT FROM acme.tenant_orders WHERE key = %s", [self.key]).rowcount, 0)


class AsyncpgTest(Psycopg2Test):
    driver, is_async = "asyncpg", True


class ProcessPerTenantTest(AppTest):
    async def test_search_path_in_the_url(self) -> None:
        key = self.key
        for schema, summary in (("acme", "201"), ("acme", "201 replay"), ("public", "422 key_reused")):
            for durable_claim in (False, True):
                self.start(f"{URL}{'&' if '?' in URL else '?'}options=-csearch_path%3D{schema}")
                self.route(transaction=True, durable_claim=durable_claim)(self.handle)
                await self.expect(summary, key=f"{key}-{durable_claim}")

    async def handle(self) -> None: ...
