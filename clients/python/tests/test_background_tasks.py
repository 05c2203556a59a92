"""When the background tasks of a route without a transaction run, and when they are dropped."""

import inspect
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any
from unittest import skipUnless

import payonce
from fastapi import BackgroundTasks, Depends, HTTPException, Request, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send
from support import AppTest, admin, take_over

IN_DOUBT = "409 outcome_unknown"
Forward = Callable[[Message, Send], Awaitable[None]]


def intercept_once(forward: Forward) -> Callable[[ASGIApp], ASGIApp]:
    """Returns ASGI middleware that passes the messages of the first response through forward."""
    pending = [forward]

    def wrap(app: ASGIApp) -> ASGIApp:
        async def serve(scope: Scope, receive: Receive, send: Send) -> None:
            step = pending.pop() if pending else None
            await app(scope, receive, (lambda message: step(message, send)) if step else send)

        return serve

    return wrap


def fail_at(kind: str) -> Forward:
    async def forward(message: Message, send: Send) -> None:
        if message["type"] == kind:
            raise OSError("the commit or the connection failed")
        await send(message)

    return forward


def replace_with(status: int) -> Forward:
    return lambda message, send: send(message | {"status": status} if "status" in message else message)


def buffer_response(app: ASGIApp) -> ASGIApp:
    async def serve(scope: Scope, receive: Receive, send: Send) -> None:
        held: list[Message] = []

        async def hold(message: Message) -> None:
            held.append(message)

        await app(scope, receive, hold)
        for message in held:
            await send(message)

    return serve


async def pass_through(request: Request, call_next: Any) -> Response:
    return await call_next(request)


@contextmanager
def refuse_responses() -> Iterator[None]:
    """Makes PostgreSQL refuse to store any response."""
    admin.execute("ALTER TABLE guard.idempotency_keys ADD CONSTRAINT down CHECK (completed_at IS NULL) NOT VALID")
    try:
        yield
    finally:
        admin.execute("ALTER TABLE guard.idempotency_keys DROP CONSTRAINT down")


class TaskTest(AppTest):
    def serve(
        self, *middleware: Any, then: Callable[[payonce.Claim], object] = id, dependencies: Sequence[Any] = (),
        **options: Any,
    ) -> None:
        """Starts a new app. shipments gets claim.recovered of each run whose task has run."""
        self.start()
        self.shipments: list[bool] = []
        self.app.router.dependencies += dependencies
        for layer in middleware:
            self.app.add_middleware(layer)

        def ship(recovered: bool) -> None:
            self.shipments.append(recovered)

        @self.route(**options)
        async def order(claim: payonce.Claim, tasks: BackgroundTasks) -> None:
            tasks.add_task(ship, claim.recovered)
            if not claim.recovered:
                then(claim)

    async def expect_drop(self, summary: str) -> None:
        with self.assertLogs("payonce", "ERROR") as logs:
            await self.expect(summary)
        dropped = [line for line in logs.output if "ship did not run" in line and self.key in line]
        self.assertEqual((len(dropped), self.shipments), (1, []), logs.output)

    async def test_commit_that_fails_in_send_drops_the_task(self) -> None:
        for forward in (fail_at("http.response.start"), replace_with(500)):
            self.serve(intercept_once(forward))
            await self.expect_drop("500")
            await self.expect(IN_DOUBT)
            self.assertEqual(self.shipments, [])

    async def test_commit_that_fails_before_the_body_drops_the_task(self) -> None:
        self.serve(intercept_once(fail_at("http.response.body")))
        await self.expect_drop("201")

    async def test_client_that_is_gone_drops_no_task(self) -> None:
        for recovers in (False, True):
            self.serve(recovers=recovers)
            self.app = intercept_once(fail_at("http.response.body"))(self.app)
            await self.expect("201", "201 replay")
            self.assertEqual(self.shipments, [False])

    async def test_timeout_just_after_the_success_drops_no_task(self) -> None:
        self.serve(intercept_once(replace_with(504)))
        await self.expect("504", IN_DOUBT)
        self.assertEqual(self.shipments, [False])

    async def test_failure_to_store_drops_no_task(self) -> None:
        self.serve()
        with refuse_responses():
            await self.expect("500 outcome_unknown")
        self.expire_lease()
        await self.expect(IN_DOUBT)
        self.assertEqual(self.shipments, [False])

    async def test_unstored_success_leaves_the_task_to_the_recovering_run(self) -> None:
        for middleware in ((), (buffer_response,)):
            self.serve(*middleware, recovers=True)
            with refuse_responses():
                await self.expect_drop("500 outcome_unknown")
            self.expire_lease()
            await self.expect("201", "201 replay")
            self.assertEqual(self.shipments, [True])

    async def test_success_in_doubt_leaves_the_task_to_the_recovering_run(self) -> None:
        for first, middleware, then in (
            ("504", (intercept_once(replace_with(504)),), id),
            ("504", (buffer_response, intercept_once(replace_with(504))), id),
            ("201", (), payonce.Claim.abandon),
        ):
            self.serve(*middleware, then=then, recovers=True)
            await self.expect_drop(first)
            await self.expect("201", "201 replay")
            self.assertEqual(self.shipments, [True])

    async def test_stored_success_runs_its_task_behind_any_middleware(self) -> None:
        for recovers in (False, True):
            for middleware in ((), (buffer_response,)):
                for layers in range(4):
                    self.serve(*middleware, recovers=recovers)
                    for _ in range(layers):
                        self.app.middleware("http")(pass_through)
                    await self.expect("201", "201 replay")
                    self.assertEqual(self.shipments, [False])

    async def test_lost_key_drops_the_task(self) -> None:
        for recovers in (False, True):
            self.serve(then=lambda claim: take_over(claim.key), recovers=recovers)
            await self.expect_drop("409 key_in_progress")

    async def fail_dependency(self, error: Exception, first: str, **options: Any) -> None:
        def commit() -> Iterator[None]:
            yield
            raise error

        self.serve(dependencies=[Depends(commit, **options)])
        await self.expect_drop(first)
        await self.expect(IN_DOUBT)

    async def test_dependency_that_fails_to_close_drops_the_task(self) -> None:
        await self.fail_dependency(OSError("the commit failed"), "500")

    @skipUnless("scope" in inspect.signature(Depends).parameters, "this FastAPI has no such dependencies")
    async def test_dependency_that_reports_its_failure_drops_the_task(self) -> None:
        await self.fail_dependency(HTTPException(504), "504", scope="function")
