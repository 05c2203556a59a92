"""The ASGI side: records the request body and holds back the response of a claimed request."""

import asyncio
import inspect
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext, suppress
from functools import partial
from typing import Any
from urllib.parse import quote

import anyio
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from .._claims.attempt import Attempt
from .._claims.departure import Departure
from .._claims.options import Options
from .._claims.transaction import Transaction
from .._core import http, switch
from .._core.errors import SetupError, log
from .._core.fingerprint import canonicalize_json, hash_body, serialize_fingerprint
from .._core.http import RefusedError, check_key, join_headers, parse_key_header, refuse_body_errors
from .._core.notes import write_route_note
from .._core.scope import check_scope, list_parts, report_option_errors
from .._core.threads import Work, drive, is_in_loop, run_in_loop, shield, watch_task
from .._core.wait import count_pool_share, count_share
from .marker import find_passage
from .routes import count_threads, has_yield
from .tasks import PostponedTasks

_DESCRIBING = (b"content-type", b"accept-encoding", b"idempotency-key")


class Exchange:
    """One request and its response. ASGI messages pass through unchanged until begin claims a key."""

    def __init__(self, scope: Scope, receive: Receive, send: Send, limit: int, engine: Any, html: bool) -> None:
        self.attempt: Attempt | None = None
        self.tasks: PostponedTasks | None = None
        self.is_task_cancelled = watch_task()
        self.responds_early = False
        """True if the response is stored and sent as soon as it is complete, instead of when the app returns.

        This is needed when the transaction uses the application's session. A FastAPI dependency with yield may close that session before
        the app returns.
        """
        self._scope, self._receive, self._send, self._limit, self._engine = scope, receive, send, limit, engine
        self._body = bytearray()
        self._has_body = self._disconnected = self._has_given_up = False
        self._has_sent_response = self._is_replaced = False
        self._html_refusals, self._passage = html, find_passage(scope)
        self._unread: deque[Message] = deque()
        self._held: list[Message] = []
        self._answer: http.Response | None = None  # a replay or a refusal

    async def begin(
        self, options: Options, request: Request, owner: Sequence[object], injected: Mapping[str, object],
        transaction: Transaction | None, handler_name: str,
    ) -> Response | None:
        """Claims the request's key, or returns what to send instead of running the handler.

        owner is the key's scope as a list of values, such as [tenant_id, user_id].
        injected holds what FastAPI resolved for the options that were given as Depends(...), such as "key" and "fingerprint".
        """
        if "idempotency_claim" in request.scope:
            if self.attempt:
                with shield():
                    await _run_step(self.attempt, self.attempt.resume(options))
            elif not (options.optional and not request.scope["idempotency_claim"].key):
                raise RuntimeError("this request is guarded twice")
            return None
        if not (transaction or self._passage or switch.is_on):
            raise SetupError("another app mounts this one, and its middleware may commit: call guard.attach on it too")
        attempt, key, self._answer = Attempt(options, transaction, handler_name), None, None
        start: Callable[[], Work[http.Response | None]]
        turn: tuple[str, ...] = ()
        try:
            if switch.is_on:
                with suppress(RefusedError):
                    key = await self._read_key(options, request, injected)
                if callable(options.fingerprint) or options.note:
                    with report_option_errors("fingerprint or note" if options.note else "fingerprint"):
                        await self._describe(options, request, injected)
                start = partial(attempt.begin_stand_in, key, [str(part) for item in owner for part in list_parts(item)])
            else:
                parts = None if options.optional else check_scope(owner)
                key = await self._read_key(options, request, injected)
                if key is None and options.optional:
                    start = attempt.begin_unguarded
                else:
                    parts, name = parts or check_scope(owner), check_key(key)
                    start = partial(attempt.begin, parts, name, await self._describe(options, request, injected))
                    turn = (*parts, name)
        except RefusedError as error:
            return self._give_answer(error.to_response())
        is_held = key is not None or bool(transaction) or switch.is_on

        async def begin_once() -> http.Response | None:
            with shield():
                refusal = await _run_step(attempt, self._start(attempt, start(), is_held))
            return refusal

        count_places = partial(self._count_places, attempt, request)
        if refusal := await options.waiters.repeat(begin_once, options.wait, count_places, self._pause, key=turn):
            return self._give_answer(refusal)
        request.scope["idempotency_claim"] = attempt.claim
        if self._passage and attempt.key and not transaction:
            self._passage.is_claimed = True
        if is_held:  # extensions such as pathsend would bypass the stored body
            extensions = request.scope.get("extensions") or {}
            request.scope["extensions"] = {name: value for name, value in extensions.items() if not name.startswith("http.response.")}
        return None

    def _count_places(self, attempt: Attempt, request: Request) -> int | None:
        """Returns how many duplicate requests may wait for a key at the same time.

        It returns None if waiting ties up no thread or connection. Only the overall limit of Waiters applies then.

        A dependency or middleware may have opened its own database session, which the guard cannot inspect. To be safe, the guard assumes
        that this session keeps a connection while the request waits.
        """
        places = [attempt.count_places(), None if is_in_loop() else count_share(drive(run_in_loop(count_threads())))]
        dependant = getattr(request.scope.get("route"), "dependant", None)
        has_session = any(hasattr(value, "in_transaction") for value in request.scope.get("state", {}).values())
        if not self.responds_early and (has_session or (dependant and has_yield(dependant))):
            places.append(count_pool_share(self._engine))
        return min(filter(None, places), default=None)

    async def _pause(self, seconds: float) -> bool:
        """Sleeps, and reports whether the client is still connected.

        The whole body has already arrived, so any further ASGI message means a disconnect.
        """

        async def listen() -> None:
            with anyio.move_on_after(seconds):
                if not self._disconnected:
                    self._unread.append(await self._record())
                if not self._disconnected:
                    await anyio.sleep(seconds)

        await run_in_loop(listen())
        return not (self._disconnected or self._has_given_up)

    def _give_answer(self, answer: http.Response) -> Response:
        """Converts a replay or a refusal into the response for the endpoint to return.

        The application's decorators may alter the returned object. To undo that, `answer` is saved here and later sent in its place.
        """
        self._answer = http.present_response(answer, Request(self._scope).headers, self._html_refusals)
        return _to_starlette(self._answer)

    async def _send_answer(self, answer: http.Response) -> None:
        held, self._held, response = self._held, [], _to_starlette(answer)
        if held and held[0].get("status") == answer.status and b"".join(part.get("body", b"") for part in held) == answer.body:
            own = {name for name, _ in response.raw_headers}  # inner middleware may have added others
            response.raw_headers += [header for header in held[0].get("headers", ()) if header[0].lower() not in own]
        await response(self._scope, self._receive, self._send)

    async def _start(self, attempt: Attempt, start: Work[http.Response | None], is_held: bool) -> http.Response | None:
        refusal = await start
        if is_held and not refusal:
            self.attempt = attempt
            if self._has_given_up:  # the request was cancelled while a worker thread claimed its key
                attempt.claim.release()
                await self.give_up()
                raise RuntimeError("the request was cancelled before its handler ran")
        return refusal

    async def _read_key(self, options: Options, request: Request, injected: Mapping[str, object]) -> object:
        if options.key is None:
            values = [value.decode("latin-1") for name, value in request.scope["headers"] if name == b"idempotency-key"]
            return parse_key_header(values)
        if "key" in injected:
            return injected["key"]
        await self._read_body(request, options.limit)
        with refuse_body_errors("key"):
            return await call_with_request(options.key, request)

    async def _describe(self, options: Options, request: Request, injected: Mapping[str, object]) -> http.Request:
        headers = _decode_headers([header for header in request.scope["headers"] if header[0] in _DESCRIBING])
        body = await self._read_body(request, options.limit)
        if isinstance(options.fingerprint, str):
            form = canonicalize_json(body) if options.fingerprint == "json" else None
        else:
            with refuse_body_errors("fingerprint"):
                value = injected["fingerprint"] if "fingerprint" in injected else await call_with_request(options.fingerprint, request)
            form = serialize_fingerprint(value)
        hashes = hash_body(body, headers.get("content-type", ""), form)
        note = None
        if options.note:
            with refuse_body_errors("note"):
                value = injected["note"] if "note" in injected else await call_with_request(options.note, request)
            note = write_route_note(value)
        header = "" if options.key else headers.get("idempotency-key", "")
        may_repeat_key = "," in header and not header.startswith('"')
        return http.Request(_read_target(request), hashes, headers.get("accept-encoding", ""), note, may_repeat_key)

    async def _read_body(self, request: Request, limit: int) -> bytes:
        length = int(dict(request.scope["headers"]).get(b"content-length", 0))
        if length > limit:
            raise RefusedError("body_too_large")
        await self.receive_body(limit)
        if len(self._body) > limit:
            raise RefusedError("body_too_large")
        if not self._has_body:
            raise RefusedError("body_malformed")
        if not self._body and (length or (self._passage and self._passage.has_body)):
            raise RuntimeError("earlier middleware has consumed the body, so retries cannot be compared")
        return bytes(self._body)

    async def receive_body(self, limit: int) -> None:
        """Receives the body, and stops early once it exceeds limit. The app can still read the body afterwards."""
        while not (self._has_body or self._disconnected) and len(self._body) <= limit:
            self._unread.append(await run_in_loop(self._record()))

    async def run(self, app: ASGIApp, gate: asyncio.Semaphore | None) -> None:
        """Runs the app, and then the handler's background tasks."""
        try:
            await self._serve(app, gate)
        except Exception:
            # The handler's work has committed. Then a dependency failed to close, or the client was gone.
            if self._has_sent_response or (self._passage and self._passage.has_failed_outside):
                await self._run_tasks()
            raise
        else:
            await self._run_tasks()
        finally:
            if self.tasks:
                self.tasks.close()
                self.tasks = None  # their arguments may lead back to this exchange

    async def _run_tasks(self) -> None:
        """Never waits until the response is stored, because middleware may hold it until this app has returned.

        Tasks that need a stored success are instead left to the marker.
        """
        if not self.tasks or self._is_replaced:
            return
        tasks, self.tasks = self.tasks, None
        if tasks.needs_stored_success and self._passage and not self._passage.is_shut:
            self._passage.last_steps.append(tasks.run)
        else:
            await tasks.run()

    async def _serve(self, app: ASGIApp, gate: asyncio.Semaphore | None) -> None:
        """Runs the app. The response is normally held back until the app returns, because a dependency or middleware may still commit."""

        async def send(message: Message) -> None:
            if self._answer:
                self._held.append(message)
            else:
                await self.hold(message, self._send, self.responds_early)

        is_watched = False
        try:
            if gate:
                await self.receive_body(self._limit)  # read the body first, so that a slow client does not hold the semaphore
            async with gate or nullcontext():
                await app(self._scope, self._deliver, send)
            if self._has_response() and not self._answer:
                await self._respond(self._send)
        except Exception as error:
            if self._answer:
                log.warning("the application raised %r after the guard had answered a request; the client gets that answer", error)
                return await self._send_answer(self._answer)
            is_watched = await self._pass_error_on()
            raise
        finally:
            if not is_watched:
                self._has_given_up = True
                if self.attempt:
                    await self.give_up()
        if self._answer:
            await self._send_answer(self._answer)

    async def _pass_error_on(self) -> bool:
        """Handles an exception from the app, normally by rolling back.

        Returns True if the attempt must stay open, because an ErrorWatch will end it with Starlette's error response.
        """
        if not (attempt := self.attempt):
            return False
        if attempt.raised and self._has_response():  # from the error handler of a mounted app
            await self._respond(self._send)
            return False
        await self.abort()
        watch = self._scope.get("payonce.errors")
        if not (watch and watch.is_watching):
            return False
        watch.exchanges.append(self)
        return True

    async def abort(self) -> None:
        if self.attempt:
            self._held = []
            with shield():
                await self.attempt.abort()

    async def hold(self, message: Message, send: Send, respond_at_once: bool) -> None:
        if not self.attempt:
            await send(message)
            return
        self._held.append(message)
        if respond_at_once and self._has_response():
            await self._respond(send)

    async def give_up(self) -> None:
        """Ends the attempt as failed if it is still open, which means that the app has produced no complete response."""
        self._has_given_up = True
        if self.attempt:
            self.attempt.leave_handler(raised=True)
            await self._finish(None)

    async def _record(self) -> Message:
        message = await self._receive()
        if message["type"] == "http.request":
            self._body += message.get("body", b"")[: self._limit + 1 - len(self._body)]
            self._has_body = not message.get("more_body")
        else:
            self._disconnected = True
        return message

    async def _deliver(self) -> Message:
        if self._unread:
            return self._unread.popleft()
        if self.attempt and self._has_body:
            await asyncio.Event().wait()  # a disconnect must not stop the work
        return await self._record()

    def _has_response(self) -> bool:
        return bool(self._held) and self._held[-1]["type"] == "http.response.body" and not self._held[-1].get("more_body")

    async def _finish(self, response: http.Response | None) -> Any:
        attempt, self.attempt, self._held = self.attempt, None, []
        if attempt:
            with shield():
                return await (self._passage or Departure()).finish(attempt, response, self._present)
        return None

    def _present(self, answer: http.Response) -> Response:
        return _to_starlette(http.present_response(answer, Request(self._scope).headers, self._html_refusals))

    async def _respond(self, send: Send) -> None:
        start, body = self._held[0], b"".join([part.get("body", b"") for part in self._held])
        start["headers"] = list(start.get("headers", ()))
        response = http.Response(int(start["status"]), _decode_headers(start["headers"]), body)
        attempt = self.attempt
        has_transaction = bool(attempt and attempt.transaction)
        if attempt and attempt.has_succeeded and not http.is_same_ending(*attempt.returned, response):
            # A dependency may have failed to close. The route's own transaction still commits with a redirect.
            attempt.may_have_lost_rows = response.status >= 400 or not has_transaction
        if other := await self._finish(response):
            self._is_replaced = has_transaction or not (attempt and attempt.has_succeeded)
            await other(self._scope, self._receive, send)
        else:
            self._has_sent_response = has_transaction  # otherwise middleware may still commit in send, and fail
            await send({"type": "http.response.start", "status": start["status"], "headers": start["headers"]})
            await send({"type": "http.response.body", "body": body})
            self._has_sent_response = True


def find_exchanges(scope: Scope) -> dict[object, Exchange]:
    """Returns the request's exchange with each guard that it has passed."""
    return {guard: exchange for guard, weak in scope.get("payonce", {}).items() if (exchange := weak())}


async def call_with_request(function: Any, request: Request) -> Any:
    """Calls function with the request, and awaits the result if needed. A value that is not callable is returned as it is."""

    async def call() -> Any:
        value = function(request)
        return await value if inspect.isawaitable(value) else value

    return await run_in_loop(call()) if callable(function) else function


def _run_step[T](attempt: Attempt, step: Work[T]) -> Work[T]:
    """Like Attempt.run, but a `def` handler's thread also passes an asynchronous data layer's step to the loop."""
    return run_in_loop(step) if attempt.transaction and not attempt.transaction.is_blocking() else attempt.run(step)


def _decode_headers(headers: list[tuple[bytes, bytes]]) -> dict[str, str]:
    return join_headers([(name.decode("latin-1"), value.decode("latin-1")) for name, value in headers])


def _to_starlette(response: http.Response) -> Response:
    converted = Response(response.body, response.status, response.headers)
    if "set-cookie" in converted.headers:
        del converted.headers["set-cookie"]
        for name, value in response.list_headers():
            if name.lower() == "set-cookie":
                converted.headers.append(name, value)
    return converted


def _read_target(request: Request) -> str:
    path = request.scope.get("raw_path") or quote(request.scope["path"]).encode()
    return f"{request.method} " + b"?".join(filter(None, (path, request.scope["query_string"]))).decode("latin-1")
