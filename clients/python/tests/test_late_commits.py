"""What a retry gets when ASGI middleware commits, fails or times out after the handler has charged."""

import asyncio
import functools
import gc
import threading
from collections.abc import Callable
from contextlib import suppress
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, patch

import payonce
from fastapi import BackgroundTasks, FastAPI, HTTPException, Request, Response
from fastapi.middleware.cors import CORSMiddleware
from fastapi.responses import RedirectResponse, StreamingResponse
from payonce._claims.key import Key
from sqlalchemy import create_engine, text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.orm import Session
from starlette.middleware import Middleware
from starlette.middleware.base import BaseHTTPMiddleware
from starlette.routing import Mount, Route
from support import AppTest, admin, read_example, with_driver
from test_sessions import Write

admin.execute("CREATE TABLE audits (write int REFERENCES writes DEFERRABLE INITIALLY DEFERRED)")
IN_DOUBT = "409 outcome_unknown"
JOINED = payonce.join(lambda request: request.state.db)
Step = Callable[[Session], Any]


async def commit(db: Session, response: Response) -> Response:
    db.commit()
    return response


async def fail_commit(db: Session, response: Response) -> Response:
    db.execute(text("INSERT INTO audits VALUES (-7)"))
    return await commit(db, response)


def report_failed_commit(status: int) -> Any:
    async def end(db: Session, response: Response) -> Response:
        with suppress(IntegrityError):
            return await fail_commit(db, response)
        return Response(status_code=status)

    return end


async def cancel(db: Session, response: Response) -> Response:
    """Like a server that cancels the request when its client disconnects."""
    asyncio.current_task().cancel()
    await asyncio.Event().wait()


FAILURES = [(fail_commit, "500"), (cancel, "cancelled")]
FAILURES += [(report_failed_commit(status), str(status)) for status in (303, 307, 401, 409, 429, 503)]


class MiddlewareCase(AppTest):
    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        self.engine = create_engine(with_driver("psycopg2"))
        self.addCleanup(self.engine.dispose)

    async def restart(self) -> None:
        await self.guard.close()
        self.start()
        self.charges, self.mails = 0, []

    def build_middleware(self, *endings: Any) -> Any:
        """The middleware applies the endings to the first request, and commits the later ones."""
        pending = [endings]

        async def hold_session(request: Request, call_next: Any) -> Response:
            steps = pending.pop() if pending else [commit]
            with Session(self.engine) as request.state.db:
                response = await call_next(request)
                for end in steps:
                    response = await end(request.state.db, response)
                return response

        return hold_session

    async def serve(self, *endings: Any, result: Any = None, **options: Any) -> None:
        await self.restart()
        self.app.middleware("http")(self.build_middleware(*endings))

        @self.route(**options)
        def order(request: Request, claim: payonce.Claim, tasks: BackgroundTasks) -> Any:
            self.charges += not claim.recovered
            self.insert(request.state.db)
            tasks.add_task(self.mails.append, 1)
            if isinstance(result, Exception):
                raise result
            return result

    def insert(self, db: Session) -> None:
        db.execute(text("INSERT INTO writes (key) VALUES (:key)"), {"key": self.key})

    async def post_first(self) -> str:
        try:
            return await asyncio.create_task(self.post())
        except asyncio.CancelledError:
            return "cancelled"

    def mount(self, is_attached: bool) -> None:
        inner, self.app = self.app, FastAPI()
        self.app.mount("", inner)
        if is_attached:
            self.guard.attach(self.app)


class CommitTest(MiddlewareCase):
    async def test_success_is_stored_after_the_commit(self) -> None:
        async def send_duplicate(db: Session, response: Response) -> Response:
            self.assertEqual(await asyncio.create_task(self.post()), "409 key_in_progress")
            return response

        await self.serve(send_duplicate, commit)
        await self.expect("201", "201 replay", writes=1)
        self.assertEqual((self.charges, self.mails), (1, [1]))

    async def test_failed_commit_leaves_the_key_in_doubt(self) -> None:
        for options in ({}, {"note": lambda request: {"order": 1}}):
            for end, first in FAILURES:
                with self.subTest(first, options=list(options)):
                    await self.serve(end, **options)
                    with self.assertLogs("payonce", "ERROR") as logs:
                        self.assertEqual(await self.post_first(), first)
                    self.assertRegex("".join(logs.output), "order succeeded, but .* StoreResponses")
                    await self.expect(IN_DOUBT, writes=0)
                    self.assertEqual((self.charges, self.mails), (1, []))

    async def test_failed_commit_is_recovered(self) -> None:
        await self.serve(fail_commit, recovers=True)
        await self.expect("500", "201", "201 replay", writes=1)
        self.assertEqual((self.charges, self.mails), (1, [1]))

    async def test_error_handler_cannot_hide_a_failed_commit(self) -> None:
        for is_mounted in (False, True):
            await self.serve(fail_commit)
            self.app.add_exception_handler(Exception, lambda *_: Response())
            if is_mounted:
                self.mount(is_attached=True)
            await self.expect("200", IN_DOUBT, writes=0)

    async def test_middleware_that_hides_a_failed_commit_can_abandon_the_claim(self) -> None:
        async def abandon(request: Request, call_next: Any) -> Response:
            response = await call_next(request)
            if claims:
                claims.pop().abandon()
            return response

        @self.route()
        def order(claim: payonce.Claim) -> None:
            claims.append(claim)

        claims: list[payonce.Claim] = []
        self.app.middleware("http")(abandon)
        await self.expect("201", IN_DOUBT)

    async def test_changes_that_keep_a_success(self) -> None:
        def send_status(status: int) -> Any:
            return AsyncMock(return_value=StreamingResponse(iter([b"other"]), status))

        for given, sent in ((201, 200), (303, 302), (303, 200)):
            await self.serve(commit, send_status(sent), result=Response(b"own", given))
            await self.expect(str(sent), f"{given} replay", writes=1)
            self.assertEqual(self.body, b"own")

    async def test_decline_is_stored_at_once(self) -> None:
        await self.serve(fail_commit, result=HTTPException(402))
        await self.expect("500", "402 replay", writes=0)

    async def test_storing_fails_after_the_commit(self) -> None:
        await self.serve(commit, result="order")
        self.app.add_middleware(CORSMiddleware, allow_origins=["*"])
        with patch.object(Key, "record", side_effect=ConnectionError):
            await self.expect("500 outcome_unknown", writes=1, origin="https://shop.example")
        self.assertIn(("access-control-allow-origin", "*"), self.headers)
        self.assertNotIn(b"order", self.body)
        self.expire_lease()
        await self.expect(IN_DOUBT, writes=1)

    async def test_middleware_may_hold_the_response_until_the_tasks_have_run(self) -> None:
        def commit_last(app: Any) -> Any:
            async def serve(scope: Any, receive: Any, send: Any) -> None:
                with Session(self.engine) as db, db.begin():
                    await app({**scope, "state": {"db": db}}, receive, held := AsyncMock())
                for call in held.call_args_list:
                    await send(*call.args)

            return serve

        @self.route()
        async def order(request: Request, tasks: BackgroundTasks) -> None:
            tasks.add_task(self.insert, request.state.db)

        self.app.add_middleware(commit_last)
        await self.expect("201", "201 replay", writes=1)

    async def test_client_that_leaves_gets_the_replay(self) -> None:
        """Starlette's streaming response, which its middleware may send, is dropped when the client has left."""

        async def stream(request: Request, call_next: Any) -> Response:
            response = await call_next(request)
            return StreamingResponse(response.body_iterator, response.status_code, response.headers)

        async def receive() -> Any:
            return unread.pop() if unread else await has_left.wait() and {"type": "http.disconnect"}

        @self.route()
        async def order() -> None:
            has_left.set()

        unread, has_left = [{"type": "http.request", "body": b"{}"}], asyncio.Event()
        for _ in range(2):
            self.app.middleware("http")(stream)
        request = {"type": "http", "method": "POST", "path": "/", "query_string": b""}
        await self.app({**request, "headers": [(b"idempotency-key", self.key.encode())]}, receive, AsyncMock())
        await self.expect("201 replay")

    async def test_leaked_session_returns_its_connection(self) -> None:
        @self.app.middleware("http")
        async def leak_session(request: Request, call_next: Any) -> Response:
            request.state.db = Session(self.engine)
            await call_next(request)
            return Response(status_code=500)

        @self.route()
        async def order(request: Request) -> None:
            self.insert(request.state.db)

        await self.expect("500")
        await asyncio.sleep(0)
        gc.collect()
        self.assertEqual(self.engine.pool.checkedout(), 0)


class RedirectTest(MiddlewareCase):
    async def test_redirect_of_a_handler_is_stored(self) -> None:
        for status in (307, 308):
            for options in ({}, {"transaction": JOINED}):
                await self.serve(commit, result=RedirectResponse("/thanks", status), **options)
                await self.expect(str(status), f"{status} replay", writes=1)
                self.assertIn(("location", "/thanks"), self.headers)
            await self.serve(commit, result=HTTPException(status))
            await self.expect(str(status), f"{status} replay", writes=1)

    async def test_redirect_to_another_place_leaves_the_key_in_doubt(self) -> None:
        async def redirect(db: Session, response: Response) -> Response:
            return RedirectResponse("/error", 303)

        await self.serve(redirect, result=RedirectResponse("/thanks", 303))
        await self.expect("303", IN_DOUBT, writes=0)

    async def test_decorator_that_replaces_plain_data_leaves_the_key_in_doubt(self) -> None:
        for status in (303, 401, 402, 429):
            await self.restart()
            guarded = self.guard.route(scope="shop")(lambda: self.mails.append(1))

            @self.app.post("/", status_code=201)
            @functools.wraps(guarded)
            def fail_after(guarded: Any = guarded, status: int = status, **values: Any) -> None:
                guarded(**values)
                raise HTTPException(status)

            with self.assertLogs("payonce", "ERROR") as logs:
                await self.expect(str(status), IN_DOUBT)
            self.assertIn(f"made its response a {status}", "".join(logs.output))
            self.assertEqual(self.mails, [1])

    async def test_starlette_decorator_that_replaces_plain_data_leaves_the_key_in_doubt(self) -> None:
        for status, retry in ((401, IN_DOUBT), (429, IN_DOUBT), (201, "201 replay")):
            await self.restart()

            @self.guard.route(scope="shop")
            async def charge(request: Request) -> dict[str, int]:
                self.mails.append(1)
                return {"id": 7}

            async def convert(request: Request, charge: Any = charge, status: int = status) -> Response:
                result = await charge(request)
                return result if isinstance(result, Response) else Response(status_code=status)

            self.app.routes.append(Route("/", convert, methods=["POST"]))
            await self.expect(str(status), retry)
            self.assertEqual(self.mails, [1])

    async def test_status_of_plain_data_is_the_handlers_own(self) -> None:
        def decline(response: Response) -> None:
            response.status_code = 402

        for status, handler, options in (
            (402, decline, {}),
            (303, lambda: "/thanks", {"response_class": RedirectResponse, "status_code": 303}),
            (307, lambda: "/thanks", {"response_class": RedirectResponse}),
        ):
            await self.restart()
            self.app.post("/", **options)(self.guard.route(scope="shop")(handler))
            await self.expect(str(status), f"{status} replay")

    async def test_no_status_releases_the_key(self) -> None:
        for status in (401, 425, 429):
            await self.serve(commit, result=Response(status_code=status))
            await self.expect(str(status), IN_DOUBT, writes=1)

    async def test_slash_redirect_ends_in_one_run(self) -> None:
        app, runs = self.app, []
        app.post("/orders", status_code=201)(self.guard.route(scope="shop")(lambda: runs.append(1)))
        for path, summary in (("/orders/", "307"), ("/orders", "201"), ("/orders/", "307"), ("/orders", "201 replay")):
            self.app = lambda scope, *channels, path=path: app({**scope, "path": path}, *channels)
            await self.expect(summary, host="shop.test")
        self.assertEqual(runs, [1])


class MountTest(MiddlewareCase):
    async def test_app_that_mounts_an_attached_one_must_be_attached(self) -> None:
        await self.serve(commit)
        self.mount(is_attached=False)
        await self.expect("500", writes=0)
        self.assertIsInstance(self.error, payonce.SetupError)
        self.assertIn("guard.attach", str(self.error))
        self.assertEqual(self.charges, 0)
        self.app = payonce.StoreResponses(self.app)
        await self.expect("201", "201 replay", writes=1)

    async def test_route_with_a_transaction_needs_no_marker(self) -> None:
        await self.serve(commit, transaction=JOINED)
        self.mount(is_attached=False)
        await self.expect("201", "201 replay", writes=1)

    async def test_middleware_of_either_app_fails(self) -> None:
        async def order(request: Request) -> None:
            self.insert(request.state.db)

        for end, first in FAILURES:
            for place in ("inner", "outer"):
                with self.subTest(first, place=place):
                    await self.restart()
                    (inner := FastAPI()).post("/")(self.guard.route(scope="shop")(order))
                    self.app.mount("", inner)
                    (inner if place == "inner" else self.app).middleware("http")(self.build_middleware(end))
                    self.assertEqual(await self.post_first(), first)
                    await self.expect(IN_DOUBT, writes=0)

    async def test_middleware_of_a_mount_fails(self) -> None:
        async def order(request: Request) -> Response:
            self.insert(request.state.db)
            return Response()

        for end, first in FAILURES:
            with self.subTest(first):
                await self.restart()
                routes = [Route("/", self.guard.route(scope="shop")(order), methods=["POST"])]
                middleware = [Middleware(BaseHTTPMiddleware, dispatch=self.build_middleware(end))]
                self.app.routes.append(Mount("", routes=routes, middleware=middleware))
                self.assertEqual(await self.post_first(), first)
                await self.expect(IN_DOUBT, writes=0)

    async def test_request_waits_for_one_thread_in_two_attached_apps(self) -> None:
        await self.serve(commit)
        self.mount(is_attached=True)
        with patch("payonce._asgi.guard.get_thread_gate", return_value=asyncio.Semaphore(1)):
            await asyncio.wait_for(self.expect("201", "201 replay", writes=1), 120)


class TimeoutTest(MiddlewareCase):
    async def outlast_timeout(self, recipe: str, **options: Any) -> None:
        """Sends a request whose handler charges, and finishes only after the timeout's 504 and a duplicate."""

        async def wait_for(call: Any, _: float) -> Response:
            if is_running.is_set():
                return await call
            task = asyncio.ensure_future(call)
            await asyncio.to_thread(is_running.wait)
            return await asyncio.wait_for(task, 0)

        async def serve(scope: Any, receive: Any, send: Any) -> None:
            async def forward(message: Any) -> None:
                await send(message)
                if message.get("status") == 504:
                    has_timed_out.set()

            await app(scope, receive, forward)

        await self.restart()
        is_running, may_finish, has_timed_out = threading.Event(), threading.Event(), asyncio.Event()
        self.addCleanup(may_finish.set)
        self.app.middleware("http")(self.build_middleware(commit))
        names = {"app": self.app, "payonce": payonce, "Request": Request}
        exec(recipe, names)
        names["asyncio"] = SimpleNamespace(wait_for=wait_for)

        @self.route(**options)
        def order(request: Request, claim: payonce.Claim, tasks: BackgroundTasks) -> None:
            tasks.add_task(self.mails.append, claim.recovered)
            if not claim.recovered:
                self.charges += 1
                is_running.set()
                may_finish.wait()
                self.insert(request.state.db)

        app, self.app = self.app, serve
        first = asyncio.create_task(self.post())
        await has_timed_out.wait()
        await self.expect("409 key_in_progress")
        may_finish.set()
        self.assertEqual(await first, "504")

    async def test_printed_recipe_replays_a_late_success(self) -> None:
        for options in ({}, {"recovers": True}, {"transaction": JOINED}):
            await self.outlast_timeout(read_example("def limit_time"), **options)
            await self.expect("201 replay", writes=1)
            self.assertEqual((self.charges, self.mails), (1, [False]))

    async def test_timeout_without_the_marker_charges_once(self) -> None:
        recipe = read_example("def limit_time").replace("app.add_middleware(payonce.StoreResponses)", "")
        for recovers, retry in ((False, IN_DOUBT), (True, "201")):
            with self.assertLogs("payonce", "ERROR") as logs:
                await self.outlast_timeout(recipe, recovers=recovers)
            self.assertIn("put StoreResponses inside that middleware", "".join(logs.output))
            await self.expect(retry, writes=1)
            self.assertEqual((self.charges, self.mails), (1, [recovers]), "the last run's task is the only one")

    async def end_session_between(self, first: list[Step], end: str, later: list[Step], **options: Any) -> None:
        """Middleware ends the first request's session between the handler's steps, and sends 504 after the handler."""
        await self.restart()
        is_stalled, has_ended = threading.Event(), threading.Event()

        @self.app.middleware("http")
        async def hold_session(request: Request, call_next: Any) -> Response:
            with Session(self.engine) as request.state.db:
                if is_stalled.is_set():
                    return await commit(request.state.db, await call_next(request))
                call = asyncio.create_task(call_next(request))
                await asyncio.to_thread(is_stalled.wait)
                getattr(request.state.db, end)()
                has_ended.set()
                await call
            return Response(status_code=504)

        @self.route(**options)
        def order(request: Request) -> None:
            for step in (*first, lambda _: (is_stalled.set(), has_ended.wait()), *later):
                step(request.state.db)

        await self.expect("504")

    async def test_timeout_undoes_writes_under_the_handler(self) -> None:
        def add(db: Session) -> None:
            db.add(Write(key=self.key))

        def insert_in_savepoint(db: Session) -> None:
            with db.begin_nested():
                self.insert(db)

        for end in ("close", "rollback", "invalidate"):
            for write, later in ((add, []), (self.insert, [self.insert]), (insert_in_savepoint, [])):
                with self.subTest(write=write.__name__, end=end):
                    for options in ({}, {"transaction": JOINED}):
                        await self.end_session_between([write], end, later, **options)
                        await self.expect(IN_DOUBT, writes=0)
                    await self.end_session_between([write], end, later, transaction=JOINED, recovers=True)
                    await self.expect("201", "201 replay", writes=1 + len(later))

    async def test_timeout_detaches_an_object_that_the_handler_then_changes(self) -> None:
        def load(db: Session) -> None:
            self.row = db.get(Write, admin.execute("INSERT INTO writes DEFAULT VALUES RETURNING id").fetchone()[0])

        def edit(db: Session) -> None:
            self.row.key = self.key

        for first, later in (([load], [edit]), ([load], [edit, Session.commit]), ([load, Session.commit], [edit])):
            with self.subTest(first=len(first), later=len(later)):
                await self.end_session_between(first, "close", later, transaction=JOINED)
                await self.expect(IN_DOUBT, writes=0)

    async def test_handler_may_end_its_own_session(self) -> None:
        for end in (Session.rollback, Session.close, Session.expunge_all):
            await self.restart()
            self.app.middleware("http")(self.build_middleware(commit))

            @self.route(transaction=JOINED)
            def order(request: Request) -> None:
                self.row = request.state.db.query(Write).first()
                end(request.state.db)  # noqa: B023
                self.insert(request.state.db)

            await self.expect("201", "201 replay", writes=1)

    async def test_timeout_in_a_context_that_an_earlier_request_has_used(self) -> None:
        async def order(request: Request) -> None:
            self.insert(db)

        with Session(self.engine) as db:
            self.route(transaction=payonce.join(lambda request: db))(order)
            await self.expect("201", writes=1)
        await self.end_session_between([self.insert], "close", [], transaction=JOINED)
        await self.expect(IN_DOUBT, writes=0)
