"""Options, startup checks and error handling of the FastAPI and Starlette guard."""

import asyncio
import functools
import uuid
from collections.abc import Iterator
from contextlib import suppress
from contextvars import Context, ContextVar
from threading import get_ident
from typing import Annotated, Any
from unittest.mock import AsyncMock

import asyncpg
import fastapi
import payonce
import psycopg
from fastapi import APIRouter, BackgroundTasks, Depends, FastAPI, HTTPException, UploadFile
from fastapi.responses import JSONResponse
from payonce._postgres.statements import fetch
from payonce.testing import stand_in
from psycopg.rows import dict_row
from psycopg_pool import ConnectionPool
from pydantic import BaseModel
from sqlalchemy import create_engine, event
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession
from sqlalchemy.orm import Session, sessionmaker
from starlette.applications import Starlette
from starlette.authentication import requires
from starlette.background import BackgroundTask
from starlette.middleware.errors import ServerErrorMiddleware
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route
from support import URL, AppTest, admin, read_example, with_driver
from test_sessions import Write

CLOSES_BEFORE_THE_RESPONSE = 106 <= int(fastapi.__version__.split(".")[1]) <= 117


async def read_request_no(request: Request) -> Any:
    return (await request.json())["no"]


async def receipt() -> dict[str, int]:
    return {"id": 7}


def fail() -> None:
    raise RuntimeError("unexpected")


class APITest(AppTest):
    async def test_starlette(self) -> None:
        mails = []

        @self.guard.route(scope=lambda request: 17, key=read_request_no)
        async def charge(request: Request, claim: payonce.Claim) -> Response:
            return Response(await request.body(), 201, background=BackgroundTask(mails.append, claim.key))

        self.app, body = Starlette(routes=[Route("/", charge, methods=["POST"])]), f'{{"no": "{self.key}"}}'.encode()
        self.guard.attach(self.app)
        await self.expect("201", "201 replay", key="", body=body)
        self.assertEqual((self.body, mails), (body, [self.key]))

    async def test_tasks_after_closed_dependencies_are_logged_once(self) -> None:
        async def open_resource() -> Any:
            yield

        def charge(tasks: BackgroundTasks) -> None:
            tasks.add_task(int)

        self.route()(charge)
        with self.assertLogs("payonce", "WARNING") as logs:
            await self.expect("201")
            self.start()
            self.app.router.dependencies.append(Depends(open_resource))
            self.route()(charge)
            self.assertEqual([await self.post(self.key + name) for name in "ab"], ["201", "201"])
        self.assertEqual(sum("background tasks of the handler" in line for line in logs.output), 1)

    async def test_task_of_a_dependency_runs_only_with_the_handler(self) -> None:
        def queue_mail(tasks: BackgroundTasks) -> None:
            tasks.add_task(mails.append, "sent")

        mails = []
        self.app.router.dependencies.append(Depends(queue_mail))
        self.route()(receipt)
        await self.expect("201", "201 replay")
        await self.expect("422 key_reused", body=b"other")
        await self.expect("400 idempotency_key_missing", key="")
        self.assertEqual(mails, ["sent"])

    async def test_status_of_another_services_error_releases_no_key(self) -> None:
        class RateLimitError(Exception):
            status = status_code = 429

        def charge() -> None:
            raise RateLimitError

        self.route()(charge)
        await self.expect("500", "409 outcome_unknown")

    async def test_task_runs_in_a_context_without_variables(self) -> None:
        async def charge(tasks: BackgroundTasks) -> None:
            tasks.add_task(mails.append, "sent")

        mails = []
        self.start(with_driver("asyncpg"))
        self.route()(charge)
        await Context().run(asyncio.create_task, self.expect("201", "201 replay"))
        self.assertEqual(mails, ["sent"])

    async def test_task_starts_when_the_response_is_stored(self) -> None:
        async def open_resource() -> Any:
            yield events
            assert not fails
            events.append("committed")

        async def retry_and_fail(resource: list[str]) -> None:
            resource.append(await self.post())
            fail()

        async def charge(tasks: BackgroundTasks, resource: Any = Depends(open_resource)) -> None:
            tasks.add_task(retry_and_fail, resource)

        for options in ({}, {"recovers": True}, {"transaction": True}):
            events, fails = [], False
            self.start()
            self.route(**options)(charge)
            await self.expect("201", "201 replay")
            self.assertEqual(events[:3], ["committed", "committed", "201 replay"])  # the task's retry also opens the dependency
        events, fails = [], True  # the dependency fails after its yield, as a commit there could
        self.start()
        self.route()(charge)
        await self.expect("500", "409 outcome_unknown")
        self.assertEqual(events, [])

    async def test_task_runs_if_a_dependency_fails_after_the_commit(self) -> None:
        def open_session() -> Any:
            with Session(engine) as session:
                yield session
            fail()

        def charge(tasks: BackgroundTasks) -> None:
            tasks.add_task(mails.append, "sent")

        mails, engine = [], create_engine(with_driver("psycopg2"))
        self.addCleanup(engine.dispose)
        self.route(transaction=Depends(open_session))(charge)
        with self.assertLogs("payonce", "WARNING"):
            await self.expect(*(("500", "409 outcome_unknown") if CLOSES_BEFORE_THE_RESPONSE else ("201", "201 replay")))
        self.assertEqual(mails, [] if CLOSES_BEFORE_THE_RESPONSE else ["sent"])

    async def test_task_gets_its_upload_and_context(self) -> None:
        async def choose_tenant() -> Any:
            token = tenant.set("acme")
            yield
            tenant.reset(token)

        def read_later(tasks: BackgroundTasks, file: UploadFile) -> None:
            uploads.append(file)
            tasks.add_task(lambda: seen.append(file.file.read()))

        def name_tenant(tasks: BackgroundTasks, _: None = Depends(choose_tenant)) -> None:
            tasks.add_task(lambda: seen.append(tenant.get(None)))

        seen, uploads, tenant = [], [], ContextVar("tenant")
        body = b'--x\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\n1\r\n--x--\r\n'
        for handler in (read_later, name_tenant):
            self.start()
            self.route()(handler)
            await self.expect("201", "201 replay", body=body, content_type="multipart/form-data; boundary=x")
        self.assertEqual((seen, uploads[0].file.closed), ([b"1", "acme"], True))

    async def test_bad_keys_in_the_body_never_run_unguarded(self) -> None:
        self.route(key=read_request_no, optional=True, limit=400)(fail)
        for body in (b"{", b"{}", b"[]", b'{"no": ""}', b'{"no": true}', b'{"no": [1]}', b'{"no": "%s"}' % (b"k" * 256)):
            await self.expect("400 idempotency_key_invalid", key="", body=body)
        await self.expect("413 body_too_large", key="", body=b" " * 401)

    async def test_optional_key(self) -> None:
        claims = []

        @self.route(optional=True)
        def charge(claim: payonce.Claim) -> None:
            claims.append((claim.key, claim.downstream_key))

        await self.expect("201", "201", key="")
        await self.expect("201", "201 replay")
        self.assertEqual([key for key, _ in claims], ["", "", self.key])
        self.assertEqual(len({downstream for _, downstream in claims}), 3)

    async def test_classify(self) -> None:
        doubt = "409 outcome_unknown"
        retries = {"success": "201 replay", "failure": "201 replay", None: "201 replay", "no_effect": "201", "unknown": doubt, "ok": doubt}
        for result, retry in retries.items():
            self.start()
            self.route(classify=lambda response: response.json()["result"])(lambda result=result: {"result": result})
            await self.expect("201", retry)
        self.start()
        self.route(classify=lambda response: response.json()["missing"])(lambda: {})
        await self.expect("201", doubt)

    async def test_abandon_overrides_release_and_the_status(self) -> None:
        @self.route()
        def charge(claim: payonce.Claim) -> None:
            claim.abandon()
            claim.release()

        await self.expect("201", "409 outcome_unknown")

    async def test_error_handler_cannot_make_a_success(self) -> None:
        for kind in (Exception, RuntimeError):
            for classify in (None, lambda response: "success"):
                self.start()
                self.app.exception_handler(kind)(lambda request, error: JSONResponse({"code": 500}))
                self.route(classify=classify)(fail)
                with self.assertLogs("payonce", "WARNING") as logs:
                    await self.expect("200", "409 outcome_unknown")
                self.assertIn("looks like a success", "".join(logs.output))

    async def test_response_of_error_middleware_is_stored(self) -> None:
        @self.app.middleware("http")
        async def render_errors(request: Request, call_next: Any) -> Any:
            try:
                return await call_next(request)
            except RuntimeError:
                return Response("declined", 402)

        self.route()(fail)
        await self.expect("402", "402 replay")
        self.assertEqual(self.body, b"declined")

    async def test_instrumentation_gets_the_plain_stack(self) -> None:
        build, stacks = self.app.build_middleware_stack, []
        self.app.build_middleware_stack = lambda: stacks.append(build()) or stacks[0]
        self.app.exception_handler(Exception)(lambda request, error: Response(status_code=402))
        self.route()(fail)
        await self.start_app()
        await self.expect("402", "402 replay")
        self.assertIsInstance(stacks[0], ServerErrorMiddleware)

    async def test_dependencies_precede_a_replay_and_the_handler_does_not(self) -> None:
        state = {"allowed": True, "paid": False}

        def authorize() -> str:
            if not state["allowed"]:
                raise HTTPException(403)
            return "alice"

        @self.route(scope=Depends(authorize))
        def pay() -> None:
            if state["paid"]:
                raise HTTPException(409)
            state["paid"] = True

        await self.expect("201", "201 replay")
        state["allowed"] = False
        await self.expect("403")

    async def test_cookies_are_replayed_one_by_one(self) -> None:
        def list_headers() -> list[tuple[str, str]]:
            return [(name, value) for name, value in self.headers if name in ("set-cookie", "content-disposition")]

        def check_out(response: Response) -> None:
            response.headers["Content-Disposition"] = 'attachment; filename="a, b=c.txt"'
            for name in ("cart", "guest"):
                response.set_cookie(name, "a, b=c", expires="Wed, 21 Oct 2099 07:28:00 GMT")

        for store in (["Set-Cookie"], "set-cookie"):
            self.start()
            self.route(store=store)(check_out)
            await self.expect("201")
            first = list_headers()
            await self.expect("201 replay")
            self.assertEqual((len(first), list_headers()), (3, first))

    async def test_cors_settings_of_the_readme(self) -> None:
        exec(read_example("CORSMiddleware"), {"app": self.app})
        self.route()(lambda: None)
        for key, summary in (("", "400 idempotency_key_missing"), (None, "201"), (None, "201 replay")):
            await self.expect(summary, key=key, origin="https://shop.example")
            self.assertEqual(dict(self.headers)["access-control-expose-headers"], "Idempotency-Replayed, Retry-After")
        asked = [(b"origin", b"https://shop.example"), (b"access-control-request-method", b"POST")]
        asked.append((b"access-control-request-headers", b"idempotency-key"))
        await self.app({"type": "http", "method": "OPTIONS", "path": "/", "headers": asked}, AsyncMock(), send := AsyncMock())
        self.assertEqual(send.call_args_list[0].args[0]["status"], 200)

    async def test_first_example_of_the_readme_charges_once(self) -> None:
        charges = []

        def call_provider() -> None:
            charges.append(1)
            raise TimeoutError

        source = read_example("# added").replace("# Call your payment provider here.", "call_provider()").replace('"/charges"', '"/"')
        names: dict[str, Any] = {"call_provider": call_provider}
        exec(source, names)
        self.app = names["app"]
        self.addAsyncCleanup(names["guard"].close)
        await self.expect("500", "409 outcome_unknown", "409 outcome_unknown", x_user="alice", content_type="application/json")
        self.assertEqual(charges, [1])

    async def test_wrappers_cannot_change_replays_and_refusals(self) -> None:
        for wrap in (lambda data: {"code": 0, "data": data}, lambda data: {"code": 0, "data": {"id": data["id"]}}):
            self.start()
            guarded = self.guard.route(scope="shop")(receipt)

            @self.app.post("/", status_code=201, response_model=Any)
            @functools.wraps(guarded)
            async def envelop(**kwargs: Any) -> Any:
                return wrap(await guarded(**kwargs))  # noqa: B023

            await self.expect("400 idempotency_key_missing", key="")
            await self.expect("201", "201 replay")
            self.assertEqual((self.body, self.error), (b'{"code":0,"data":{"id":7}}', None))

    async def test_decorator_retries_with_the_same_claim(self) -> None:
        engine = create_engine(with_driver("psycopg2"))
        self.addCleanup(engine.dispose)
        session, sessions, claims = Session(engine), sessionmaker(engine), []
        for transaction in (False, True, sessions.begin, payonce.join(lambda request: session)):
            self.start()
            claims.clear()

            @self.guard.route(scope="shop", transaction=transaction)
            async def guarded(claim: payonce.Claim) -> None:
                claims.append(claim)
                if claim.tx is not None:
                    await fetch(claim.tx, "INSERT INTO writes (key) VALUES ($1::text) RETURNING 1", (self.key,))
                if len(claims) == 1:
                    raise ConnectionError

            @self.app.post("/", status_code=201)
            @functools.wraps(guarded)
            async def retry(**kwargs: Any) -> None:
                with suppress(ConnectionError):
                    await guarded(**kwargs)
                session.rollback()
                await guarded(**kwargs)

            await self.expect("201", "201 replay", writes=int(bool(transaction)))
            self.assertEqual(claims, [claims[0]] * 2)

    async def test_annotations_for_a_type_checker(self) -> None:
        @self.route()
        async def pay(claim: "Claim", user: "User" = Depends(lambda: 1)) -> "Receipt":  # noqa: F821, UP037
            return [user, claim.key]

        await self.expect("201", "201 replay")

    async def test_deferred_annotations_for_a_type_checker(self) -> None:
        def get_user() -> int:
            return 7

        @self.route()
        async def pay(claim: Claim, user: Annotated[User, Depends(get_user)]) -> Receipt:  # noqa: F821
            self.assertEqual(user, 7)
            return [user, claim.key]

        await self.expect("201", "201 replay")

    async def test_stand_in_reports_broken_options(self) -> None:
        for option in ("scope", "fingerprint"):
            self.start()
            self.route(**{option: lambda request: request.state.tenant})(receipt)
            with stand_in(), self.assertLogs("payonce", "WARNING") as logs:
                await self.expect("201")
            self.assertIn(f"{option} function raised", logs.output[-1])

    async def test_unused_transaction_is_logged_once(self) -> None:
        self.route(transaction=True)(receipt)
        with self.assertLogs("payonce", "WARNING") as logs:
            await self.expect("201")
            await self.expect("201", key=self.key + "-next")
        self.assertEqual(["receipt succeeded without using its transaction" in line for line in logs.output], [True])

    async def test_object_is_no_scope(self) -> None:
        self.route(scope=Depends(lambda: object()))(fail)
        await self.expect("500 internal_error")

    async def test_missing_attach(self) -> None:
        self.app = FastAPI()
        self.route()(fail)
        await self.expect("500")
        self.assertIn("attach", str(self.error))

    async def test_decorators_in_the_wrong_order(self) -> None:
        for place in ("app", "router", "mounted"):
            self.start()
            inner, outer, mounted = APIRouter(), APIRouter(), FastAPI()
            self.guard.route(scope="shop")((self.app if place == "app" else inner).post("/pay")(lambda: None))
            outer.include_router(inner, prefix="/v1")
            (mounted if place == "mounted" else self.app).include_router(outer)
            self.app.mount("/shop", mounted)
            with self.assertRaisesRegex(RuntimeError, "/pay is not guarded"):
                await self.app({"type": "lifespan"}, AsyncMock(), send := AsyncMock())
            self.assertEqual(send.call_args.args[0]["type"], "lifespan.startup.failed")
        self.assertRaisesRegex(TypeError, "skip the authorization", self.route(), requires("admin")(read_request_no))

    def test_invalid_options(self) -> None:
        for kind in (ConnectionPool, psycopg.AsyncConnection, AsyncSession, AsyncEngine):
            self.assertRaisesRegex(TypeError, "needs a pool", payonce.Guard, object.__new__(kind))
        self.assertRaises(TypeError, self.guard.route, scope=None)
        for option in ("key", "classify", "transaction", "fingerprint"):
            self.assertRaisesRegex(TypeError, option, self.guard.route, scope="shop", **{option: "text"})
        self.assertRaises(ValueError, self.guard.route, scope="shop", lease=0)
        self.assertRaises(ValueError, payonce.Guard, URL, pool_size=0)
        self.assertRaises(ValueError, payonce.Guard, URL, claim_timeout=0)
        self.assertRaisesRegex(TypeError, "synchronous", self.guard.route, scope="shop", classify=read_request_no)
        self.assertRaisesRegex(TypeError, "async def", self.guard.route(scope="shop", transaction=True), lambda: None)
        self.assertRaises(ValueError, payonce.sql, "a; b")

    async def test_lifetimes_of_keys(self) -> None:
        async def work(claim: payonce.Claim) -> None: ...

        self.route(key=lambda request: self.key)(lambda: None)
        await self.expect("201")
        await self.guard.run("shop", self.key + "-run", None, work)
        await asyncio.to_thread(self.guard.run_sync, "shop", self.key + "-run_sync", None, lambda claim: 1)
        with psycopg.connect(URL) as connection:
            payonce.once_sync(connection, "shop", self.key + "-once_sync")
            await payonce.once(connection, "shop", self.key + "-once")
        query = """SELECT round(extract(epoch FROM expires_at - now()) / 86400) FROM guard.idempotency_keys
                   WHERE starts_with(key, %s) ORDER BY length(key)"""
        self.assertEqual([days for [days] in admin.execute(query, [self.key])], [1, 1095, 1095, 1095, 1095])

    async def test_result_of_a_def_handler_is_read_outside_the_event_loop(self) -> None:
        class Receipt(BaseModel):
            key: str
            if hasattr(BaseModel, "model_validate"):
                model_config = {"from_attributes": True}
            else:
                Config = type("Config", (), {"orm_mode": True})

        def get_db() -> Iterator[Session]:
            with Session(engine) as db:
                yield db

        def order(db: Session = Depends(get_db)) -> Any:
            db.add(row := Write(key=self.key))
            db.commit()  # this expires the row
            return row

        engine, queries = create_engine(with_driver("psycopg2")), []
        self.addCleanup(engine.dispose)
        event.listen(engine, "before_cursor_execute", lambda *args: queries.append((args[2][:6], get_ident())))
        for transaction in (False, Depends(get_db)):
            self.start()
            queries.clear()
            self.app.post("/", response_model=Receipt)(self.guard.route(scope="shop", transaction=transaction)(order))
            await self.expect("200", "200 replay", writes=1)
            self.assertIn("SELECT", dict(queries))
            self.assertNotIn(get_ident(), [thread for _, thread in queries])

    async def test_async_decorator_awaits_a_def_handler(self) -> None:
        guarded = self.guard.route(scope="shop")(lambda: get_ident())

        @self.app.post("/")
        @functools.wraps(guarded)
        async def wrapper(**values: Any) -> bool:
            return await guarded(**values) != get_ident()

        await self.expect("200", "200 replay")
        self.assertEqual(self.body, b"true")

    async def test_once_needs_a_transaction(self) -> None:
        conn = await asyncpg.connect(URL)
        self.addAsyncCleanup(conn.close)
        with self.assertRaises(asyncpg.NoActiveSQLTransactionError):
            await payonce.once(conn, "queue", self.key)
        self.assertRaises(TypeError, payonce.once_sync, conn, "queue", self.key)

    async def test_once_takes_integers_and_uuids(self) -> None:
        conn = await asyncpg.connect(URL)
        self.addAsyncCleanup(conn.close)
        async with conn.transaction():
            results = [await payonce.once(conn, *names) for names in ((7, uuid.UUID(self.key)), ("7", self.key))]
        self.assertEqual(results, [True, False])

    def test_once_sync(self) -> None:
        with psycopg.connect(URL, row_factory=dict_row) as conn:
            self.assertEqual([payonce.once_sync(conn, "queue", self.key) for _ in range(2)], [True, False])

    def test_once_without_await_is_not_true(self) -> None:
        self.assertRaisesRegex(TypeError, "await", bool, payonce.once(None, "queue", self.key))
