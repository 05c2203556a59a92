"""A handler's wait for its first connection ends with its request, and never freezes the event loop."""

import asyncio
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

import anyio
import anyio.from_thread
import payonce
from fastapi import Depends
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session
from support import AppTest, count_writes, wait_until, with_driver
from test_sessions import Write


class CheckoutTest(AppTest):
    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.charges, self.checkouts = 0, 0
        self.before_checkout: Callable[[], object] = bool

    def count_checkouts(self, pool: Any) -> None:
        def connect(plain: Any = pool.connect) -> Any:
            self.checkouts += 1
            self.before_checkout()
            return plain()

        pool.connect = connect

    def connect(self) -> Any:
        def get_db() -> Iterator[Session]:
            with Session(self.engine) as db:
                yield db

        self.engine = create_engine(with_driver("psycopg2"), pool_size=1, max_overflow=0, pool_timeout=0.05)
        self.addCleanup(self.engine.dispose)
        self.count_checkouts(self.engine.pool)
        return Depends(get_db)

    def fill_pool(self) -> None:
        self.other, self.checkouts = self.engine.connect(), 0
        self.addCleanup(self.other.close)

    async def wait_for(self, condition: Callable[[], object]) -> None:
        await asyncio.to_thread(wait_until, condition)

    async def assert_in_doubt(self, charges: int) -> None:
        await self.wait_for(lambda: not self.engine.pool.checkedout())
        self.expire_lease()
        await self.expect("409 outcome_unknown", writes=0)
        self.assertEqual(self.charges, charges)

    async def cancel_thread(self, cancel: Callable[..., Any]) -> None:
        """Cancels a `def` handler in a repeated checkout, which then gets its connection."""
        is_waiting, may_connect, has_ended = threading.Event(), threading.Event(), threading.Event()

        def hold_checkout() -> None:
            if self.checkouts == 2:
                is_waiting.set()
                may_connect.wait(60)

        @self.route(transaction=self.connect())
        def pay(claim: payonce.Claim) -> None:
            try:
                if not has_ended.is_set():
                    self.fill_pool()
                    self.before_checkout = hold_checkout
                claim.tx.add(Write(key=self.key))
                claim.tx.flush()
                self.charges += 1
            finally:
                has_ended.set()

        def free_pool() -> None:
            self.other.close()
            self.before_checkout = bool
            may_connect.set()

        await cancel(lambda: self.wait_for(is_waiting.is_set), free_pool)
        await self.wait_for(has_ended.is_set)
        await self.assert_in_doubt(charges=0)

    async def test_cancelled_task_ends_the_wait_of_its_thread(self) -> None:
        async def cancel(await_checkout: Any, free_pool: Any) -> None:
            request = asyncio.create_task(self.post())
            await await_checkout()
            request.cancel()
            await asyncio.wait([request], timeout=1)  # from anyio 4.17 on, it ends only with its thread
            free_pool()
            await asyncio.gather(request, return_exceptions=True)

        await self.cancel_thread(cancel)

    async def test_cancel_scope_ends_the_wait_of_its_thread(self) -> None:
        async def cancel(await_checkout: Any, free_pool: Any) -> None:
            async with anyio.create_task_group() as requests:
                requests.start_soon(self.post)
                await await_checkout()
                requests.cancel_scope.cancel()
                free_pool()

        await self.cancel_thread(cancel)

    async def test_cancelled_commit_leaves_the_key_in_doubt(self) -> None:
        """The handler only adds its row, so the first checkout is that of the guard's commit."""

        @self.route(transaction=self.connect())
        def pay(claim: payonce.Claim) -> None:
            self.charges += 1
            claim.tx.add(Write(key=self.key))
            if self.charges == 1:
                self.fill_pool()

        with self.assertLogs("payonce") as logs:
            request = asyncio.create_task(self.post())
            await self.wait_for(lambda: self.charges and self.checkouts > 2)
            request.cancel()
            await asyncio.gather(request, return_exceptions=True)
            await self.wait_for(lambda: "is in doubt" in "".join(logs.output))
        self.other.close()
        await self.assert_in_doubt(charges=1)

    async def test_cancelled_wait_of_an_async_session_leaves_the_key_in_doubt(self) -> None:
        async def get_db() -> AsyncIterator[AsyncSession]:
            async with AsyncSession(self.engine) as db:
                yield db

        async def pay(claim: payonce.Claim) -> None:
            self.charges += 1
            if self.charges == 1:
                others.append(await self.engine.connect())
                self.checkouts = 0
            claim.tx.add(Write(key=self.key))
            if flushes:
                await claim.tx.flush()

        self.engine = create_async_engine(with_driver("asyncpg"), pool_size=1, max_overflow=0, pool_timeout=0.05)
        self.addAsyncCleanup(self.engine.dispose)
        self.count_checkouts(self.engine.sync_engine.pool)
        for flushes in (True, False):
            with self.subTest(flushes=flushes):
                self.start()
                self.route(transaction=Depends(get_db))(pay)
                self.charges, others = 0, []
                request = asyncio.create_task(self.post())
                await self.wait_for(lambda others=others: others and self.checkouts > 1)
                request.cancel()
                await asyncio.gather(request, return_exceptions=True)
                await others[0].close()
                await self.assert_in_doubt(charges=1)

    async def test_checkout_that_blocks_the_event_loop_is_not_repeated(self) -> None:
        is_claimed, has_written, has_failed = asyncio.Event(), asyncio.Event(), asyncio.Event()

        @self.route(transaction=self.connect())
        async def pay(claim: payonce.Claim) -> None:
            if claim.key == self.key:
                self.charges += 1
                is_claimed.set()
                await has_written.wait()
                self.checkouts = 0
            claim.tx.add(Write(key=claim.key))
            claim.tx.flush()
            has_written.set()
            await has_failed.wait()  # stands for a provider

        blocked = asyncio.create_task(self.post())
        await is_claimed.wait()
        holder = asyncio.create_task(self.post("holder-" + self.key))
        self.assertEqual((await blocked, self.checkouts), ("500", 1))
        has_failed.set()
        self.assertEqual((await holder, count_writes("holder-" + self.key)), ("201", 1))
        await self.assert_in_doubt(charges=1)

    async def test_client_that_leaves_does_not_end_the_wait(self) -> None:
        @self.route(transaction=self.connect())
        def pay(claim: payonce.Claim) -> None:
            self.fill_pool()
            self.before_checkout = lambda: self.checkouts == 3 and self.other.close()
            claim.tx.add(Write(key=self.key))
            claim.tx.flush()

        async def leave_after_body(scope: Any, receive: Any, send: Any) -> None:
            messages = [{"type": "http.disconnect"}, await receive()]
            await app(scope, lambda: asyncio.sleep(0, messages.pop()), send)

        app, self.app = self.app, leave_after_body
        await self.expect("201", "201 replay", writes=1)
