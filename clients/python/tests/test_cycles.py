"""A request that ends normally frees its body and its session at once, without the garbage collector."""

import asyncio
import gc
import time
from collections.abc import AsyncIterator, Iterator
from contextvars import ContextVar
from typing import Any

import payonce
from fastapi import BackgroundTasks, Depends, Request, Response
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, sessionmaker
from starlette.concurrency import run_in_threadpool
from support import AppTest, count_writes, with_driver
from test_sessions import Write

current_request: ContextVar[Request] = ContextVar("current_request")


class Server:
    """Holds a request's scope, as uvicorn's object does whose methods are receive and send."""

    def __init__(self, scope: Any, receive: Any, send: Any) -> None:
        self.scope, self._receive, self._send = scope, receive, send

    async def receive(self) -> Any:
        return await self._receive()

    async def send(self, message: Any) -> None:
        await self._send(message)


def belongs_to_request(item: object) -> bool:
    """Other objects of the package may come from a lease that another file's test has left behind."""
    kind, own = type(item), ("payonce._asgi.", "payonce._claims.", "payonce._transactions.")
    return issubclass(kind, (Server, Request, Session)) or kind.__module__.startswith(own)


async def remember_request(request: Request) -> str:
    current_request.set(request)  # applications do this for their logs
    return "shop"


async def write_note() -> dict[str, str]:
    return {"kind": "checkout"}


class CycleTest(AppTest):
    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        engine, async_engine = create_engine(with_driver("psycopg")), create_async_engine(with_driver("asyncpg"))
        self.addCleanup(engine.dispose)
        self.addAsyncCleanup(async_engine.dispose)
        self.sessions, self.async_sessions = sessionmaker(engine), sessionmaker(async_engine, class_=AsyncSession)

    def get_db(self) -> Iterator[Session]:
        with self.sessions() as db:
            yield db

    async def get_async_db(self) -> AsyncIterator[AsyncSession]:
        async with self.async_sessions() as db:
            yield db

    async def restart(self) -> None:
        await self.guard.close()
        self.start()

    async def expect_no_cycles(self) -> None:
        """Sends a request and its retry. The first pair fills the caches and the pools."""

        async def serve(scope: Any, receive: Any, send: Any) -> None:
            server = Server(scope, receive, send)
            await asyncio.create_task(app(scope, server.receive, server.send))

        app, self.app = self.app, serve
        await self.expect("201", "201 replay", key=self.key + "-first")
        gc.disable()
        try:
            gc.freeze()  # so that the collection below looks only at these two requests
            await self.expect("201", "201 replay")
            for _ in range(3):  # the loop and the worker threads may still hold their last callbacks
                await asyncio.gather(*(run_in_threadpool(time.sleep, 0.002) for _ in range(8)))
            gc.set_debug(gc.DEBUG_SAVEALL)
            gc.collect()
            garbage = {type(item).__name__ for item in gc.garbage if belongs_to_request(item)}
        finally:
            gc.set_debug(0)
            gc.garbage.clear()
            gc.unfreeze()
            gc.enable()
        self.assertEqual(garbage, set())
        self.assertEqual(count_writes(self.key), 2)

    async def test_session_of_a_dependency(self) -> None:
        def order(request: Request, tasks: BackgroundTasks, db: Session = Depends(self.get_db)) -> None:
            db.add(Write(key=self.key))
            tasks.add_task(id, request)
            if not options:
                db.commit()

        async def order_async(db: AsyncSession = Depends(self.get_async_db)) -> None:
            db.add(Write(key=self.key))
            await (db.flush() if options else db.commit())

        for handler, get_db in ((order, self.get_db), (order_async, self.get_async_db)):
            joined = {"transaction": Depends(get_db)}
            for options in ({}, joined, {**joined, "note": Depends(write_note), "recovers": True}):
                with self.subTest(handler.__name__, options=list(options)):
                    await self.restart()
                    self.route(scope=Depends(remember_request), **options)(handler)
                    await self.expect_no_cycles()

    async def test_session_of_a_function(self) -> None:
        def order(claim: payonce.Claim) -> None:
            claim.tx.add(Write(key=self.key))

        async def order_async(claim: payonce.Claim) -> None:
            order(claim)

        for handler, sessions in ((order, self.sessions), (order_async, self.async_sessions)):
            with self.subTest(handler.__name__):
                await self.restart()
                self.route(scope=Depends(remember_request), transaction=sessions.begin)(handler)
                await self.expect_no_cycles()

    async def test_session_of_middleware(self) -> None:
        """Without transaction=, the response is stored only after the middleware has committed."""

        def hold_session(app: Any) -> Any:
            async def serve(scope: Any, receive: Any, send: Any) -> None:
                async def commit_first(message: Any) -> None:
                    db.commit()
                    await send(message)

                with self.sessions() as db:
                    await app({**scope, "state": {"db": db}}, receive, commit_first)

            return serve

        def order(request: Request) -> Response:
            request.state.db.add(Write(key=self.key))
            request.state.db.flush()
            return Response(b"order", 201)

        async def order_async(request: Request) -> Response:
            return order(request)

        for handler in (order, order_async):
            for options in ({}, {"transaction": payonce.join(lambda request: request.state.db)}):
                with self.subTest(handler.__name__, options=list(options)), self.assertNoLogs("payonce", "WARNING"):
                    await self.restart()
                    self.app.add_middleware(hold_session)
                    self.route(scope=Depends(remember_request), **options)(handler)
                    await self.expect_no_cycles()
