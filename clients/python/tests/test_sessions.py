"""Joining the application's SQLAlchemy session. Each case runs with every usual kind of dependency."""

import asyncio
import inspect
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

import payonce
from anyio import to_thread
from fastapi import Depends, HTTPException, Request, Response
from fastapi.responses import JSONResponse
from pydantic import BaseModel
from sqlalchemy import Column, Integer, String, create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session, create_async_engine
from sqlalchemy.orm import Session, declarative_base, scoped_session, sessionmaker
from starlette.applications import Starlette
from starlette.routing import Route
from support import AppTest, admin, take_over, with_driver


class Write(declarative_base()):
    __tablename__ = "writes"
    id = Column(Integer, primary_key=True)
    key = Column(String)


class Receipt(BaseModel):
    id: int


class SessionTest(AppTest):
    durable_claim = False

    def route(self, **options: Any) -> Any:
        return super().route(durable_claim=self.durable_claim, **options)

    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.engine, self.async_engine = create_engine(with_driver("psycopg2")), create_async_engine(with_driver("asyncpg"))
        self.addCleanup(self.engine.dispose)
        self.addAsyncCleanup(self.async_engine.dispose)
        self.sessions, self.async_sessions = sessionmaker(self.engine), sessionmaker(self.async_engine, class_=AsyncSession)

    def list_dependencies(self) -> list[Any]:
        def closes() -> Iterator[Session]:
            with self.sessions() as session:
                yield session

        def commits_whatever_happens() -> Iterator[Session]:
            with self.sessions() as session:
                try:
                    yield session
                finally:
                    session.commit()

        async def commits() -> AsyncIterator[AsyncSession]:
            async with self.async_sessions() as session:
                await session.execute(text("SELECT 1"))  # like a query that authenticates the user
                yield session
                await session.commit()

        async def begins() -> AsyncIterator[AsyncSession]:
            async with self.async_sessions.begin() as session:
                yield session

        scopes = [{}, {"scope": "function"}] if "scope" in inspect.signature(Depends).parameters else [{}]
        return [Depends(function, **scope) for function in (closes, commits_whatever_happens, commits, begins) for scope in scopes]

    def find_dependency(self, name: str) -> Any:
        return next(found for found in self.list_dependencies() if found.dependency.__name__ == name)

    async def check(self, work: Callable[[Session], Any], *summaries: str, writes: int, **route: Any) -> None:
        """Tests a handler that adds a row and then calls work(). Repeats with each session dependency of list_dependencies()."""

        def handle(session: Session) -> Any:
            session.add(Write(key=self.key))
            return work(session)

        for dependency in self.list_dependencies():
            self.start()
            self.app.exception_handler(ValueError)(lambda request, error: JSONResponse({"code": 500}))

            async def handle_async(session: Any = dependency) -> Any:
                return await session.run_sync(handle)

            def handle_sync(session: Any = dependency) -> Any:
                return handle(session)

            handler = handle_async if inspect.isasyncgenfunction(dependency.dependency) else handle_sync
            guarded = self.guard.route(scope="shop", transaction=dependency, durable_claim=self.durable_claim)(handler)
            self.app.post("/", status_code=201, **route)(guarded)
            with self.subTest(dependency.dependency.__name__, scope=getattr(dependency, "scope", None)):
                await self.expect(*summaries, writes=writes)
                self.assertEqual(self.engine.pool.checkedout() + self.async_engine.pool.checkedout(), 0)

    async def test_guard_commits(self) -> None:
        await self.check(lambda session: None, "201", "201 replay", writes=1)

    async def test_handler_commits(self) -> None:
        await self.check(lambda session: session.commit(), "201", "201 replay", writes=1)

    async def test_returned_decline_rolls_back(self) -> None:
        await self.check(lambda session: Response(status_code=402), "402", "402 replay", writes=0)

    async def test_exception_frees_the_key(self) -> None:
        await self.check(lambda session: 1 / 0, "500", "500", writes=0)

    async def test_exception_shown_as_200_frees_the_key(self) -> None:
        await self.check(lambda session: int("x"), "200", "200", writes=0)

    async def test_failing_response_model_rolls_back(self) -> None:
        """An invalid response must roll back the write."""
        await self.check(lambda session: {}, "500", "500", writes=0, response_model=Receipt)

    async def test_exception_after_a_commit_is_in_doubt(self) -> None:
        await self.check(lambda session: session.commit() or 1 / 0, "500", "409 outcome_unknown", writes=1)

    async def test_savepoint_is_no_commit(self) -> None:
        await self.check(lambda session: session.begin_nested().commit() or 1 / 0, "500", "500", writes=0)

    async def test_commits_that_bypass_the_session_fail(self) -> None:
        await self.check(lambda session: session.flush() or session.execute(text("COMMIT")), "500", "500", writes=0)
        await self.check(lambda session: session.flush() or session.connection().get_transaction().commit(), "500", "500", writes=0)

    async def test_commit_is_fenced(self) -> None:
        def commit_after_takeover(session: Session) -> None:
            take_over(self.key)
            with self.assertRaises(payonce.LeaseLostError):
                session.commit()
            raise HTTPException(504)

        await self.check(commit_after_takeover, "504", writes=0)

    async def test_work_in_another_session_is_not_repeated(self) -> None:
        @self.route(transaction=self.list_dependencies()[-1])
        async def charge() -> None:
            with self.sessions.begin() as other:
                other.add(Write(key=self.key))
            raise RuntimeError("unexpected")

        await self.expect("500", "409 outcome_unknown", writes=1)

    async def test_success_without_using_the_session_is_stored(self) -> None:
        for dependency in self.list_dependencies():
            self.start()
            self.route(transaction=dependency)(lambda: None)
            await self.expect("201", "201 replay")

    async def test_burst_leaves_a_thread_for_each_connection(self) -> None:
        """Without the guard's limit on concurrent requests, this deadlocks until the engine's pool times out."""
        to_thread.current_default_thread_limiter().total_tokens = 4
        self.sessions.configure(bind=(engine := create_engine(with_driver("psycopg2"), pool_size=1, max_overflow=0, pool_timeout=120)))
        self.addCleanup(engine.dispose)
        dependency = self.list_dependencies()[0]

        def log_in(session: Any = dependency) -> Any:
            return session.execute(text("SELECT 1")).scalar()

        self.route(scope=Depends(lambda user=Depends(log_in): user), transaction=dependency)(lambda: None)
        self.assertEqual(await asyncio.gather(*(self.post(f"{self.key}-{n}") for n in range(10))), ["201"] * 10)

    async def test_error_handler_can_read_the_models(self) -> None:
        [row] = admin.execute("INSERT INTO writes (key) VALUES ('sold out') RETURNING id").fetchone()
        self.app.exception_handler(LookupError)(lambda request, error: Response(error.args[0].key, 410))

        @self.route(transaction=self.find_dependency("commits"))
        async def charge(claim: payonce.Claim) -> None:
            raise LookupError(await claim.tx.get(Write, row))

        await self.expect("410", "410 replay")
        self.assertEqual(self.body, b"sold out")

    async def test_login_and_handler_update_one_row(self) -> None:
        [row] = admin.execute("INSERT INTO writes DEFAULT VALUES RETURNING id").fetchone()
        dependency = self.list_dependencies()[-1]

        async def log_in(session: Any = dependency) -> str:
            (await session.get(Write, row)).key = "seen"
            await session.flush()
            return "alice"

        @self.route(scope=Depends(log_in), transaction=dependency)
        async def charge(claim: payonce.Claim) -> None:
            (await claim.tx.get(Write, row)).key = self.key

        await self.expect("201", writes=1)

    async def test_isolation_level_of_the_engine(self) -> None:
        for level in ("AUTOCOMMIT", "REPEATABLE READ"):
            self.start()
            self.async_sessions.configure(bind=self.async_engine.execution_options(isolation_level=level))

            @self.route(transaction=self.find_dependency("commits"))
            async def charge(claim: payonce.Claim) -> None:
                claim.tx.add(Write(key=self.key))

            if level == "AUTOCOMMIT" or self.durable_claim:  # the login's snapshot is older than a durable claim
                await self.expect("500 internal_error", writes=0)
            else:
                await self.expect("201", "201 replay", writes=1)

    async def test_starlette_with_a_session_from_middleware(self) -> None:
        @self.guard.route(scope="shop", transaction=payonce.join(lambda request: request.state.db))
        async def charge(request: Request) -> Response:
            request.state.db.add(Write(key=self.key))
            return Response(status_code=int(await request.body()))

        async def with_session(scope: Any, receive: Any, send: Any) -> None:
            async with self.async_sessions.begin() as session:
                await app({**scope, "state": {"db": session}}, receive, send)

        app, self.app = Starlette(routes=[Route("/", charge, methods=["POST"])]), with_session
        self.guard.attach(app)
        await self.expect("500", "500", writes=0, body=b"500")
        await self.expect("201", "201 replay", writes=1, body=b"201")

    async def test_timeout_closes_the_session_during_the_commit(self) -> None:
        class ClosedMeanwhile(Session):
            def flush(self, objects: Any = None) -> None:  # only the guard flushes, as it begins to commit
                self.close()

        session = ClosedMeanwhile(self.engine, autoflush=False)

        @self.route(transaction=payonce.join(lambda request: session))
        async def charge() -> None:
            session.execute(text("INSERT INTO writes (key) VALUES (:key)"), {"key": self.key})

        await self.expect("201", "201 replay", writes=1)
        self.assertNotIn("close", vars(session))
        self.assertEqual(self.engine.pool.checkedout(), 0)

    async def test_once_takes_scoped_sessions(self) -> None:
        scoped, async_scoped = scoped_session(self.sessions), async_scoped_session(self.async_sessions, asyncio.current_task)
        self.assertTrue(await payonce.once(async_scoped, "queue", self.key))
        await async_scoped.commit()
        await async_scoped.remove()
        self.assertFalse(payonce.once_sync(scoped, "queue", self.key))
        scoped.remove()

    async def test_isolation_level_with_a_durable_claim(self) -> None:
        """In the other cases, the claim is a committed row even without durable_claim."""
        self.durable_claim = True
        await self.test_isolation_level_of_the_engine()
