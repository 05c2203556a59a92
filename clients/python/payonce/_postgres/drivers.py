"""Sends the guard's statements on a driver's connection, through that driver's public interface. Values are always parameters."""

import asyncio
import socket
import time
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from importlib import import_module
from typing import Any

from .._core.contract import CONTRACT
from .._core.errors import UnconfirmedError, get_sqlstate
from .._core.threads import T, Work, drive, is_in_loop, run_in_thread, set_alarm, start_thread
from .deadline import GRACE, Deadline
from .statements import Call, Row, to_placeholders

DRIVERS = ("psycopg", "psycopg2", "asyncpg")
_IDLE = 0  # libpq's transaction status


class Link(ABC):
    """One connection, which the guard or the application owns."""

    is_blocking = False

    def __init__(self, raw: Any) -> None:
        self.raw = raw
        self.is_broken = False
        """A call was interrupted, so the owner must discard the connection."""
        self.role: str | None = None
        """The role of each commit, where a pooler would lose SET ROLE."""
        self.idle_since = 0.0

    @abstractmethod
    def is_idle(self) -> bool:
        """Reports whether the connection is open and outside a transaction."""

    @abstractmethod
    async def fetch(self, call: Call) -> Row:
        """Returns the only row of a statement."""

    @abstractmethod
    async def execute(self, script: str) -> None:
        """Runs statements without parameters, in one round trip."""

    @abstractmethod
    async def _set_autocommit(self, is_on: bool) -> bool:
        """Returns the earlier setting."""

    @abstractmethod
    def _listen(self, note: Callable[[str], object]) -> Callable[[], object]:
        """Passes on the routine that sent each notice, until the result is called."""

    @abstractmethod
    def close(self) -> None: ...

    @abstractmethod
    async def is_direct(self) -> bool:
        """A pooler makes up the process ID that it announces."""

    def close_if_broken(self) -> None:
        """Makes the application's pool discard the connection."""
        if self.is_broken:
            self.close()

    async def limit(self, work: Work[T], deadline: Deadline) -> T:
        return await deadline.limit(work)

    @contextmanager
    def watch_standby(self) -> Iterator[list[str]]:
        """Goes around a commit. Afterwards the list is empty unless the wait for a synchronous standby was cancelled."""
        warnings: list[str] = []
        stop = self._listen(lambda routine: warnings.extend({routine}.intersection(CONTRACT["standby_warnings"])))
        try:
            yield warnings
        finally:
            stop()

    async def commit(self, call: Call, deadline: Deadline, role: str | None = None) -> Row:
        """Runs and commits one call. If the owner has begun a transaction, that commits too, and an empty one takes its place."""
        return await self.confirm(self._commit(call, role or self.role), deadline)

    async def commit_with(self, call: Call, script: str) -> None:
        """Runs a call that raises unless the transaction may commit, and then statements that end with COMMIT."""
        await self.fetch(call)
        await self.execute(script)

    async def confirm(self, work: Work[Row], deadline: Deadline) -> Row:
        """Runs work that commits on this connection."""
        deadline.sent += 1
        try:
            with self.watch_standby() as warnings:
                row = await self.limit(work, deadline)
        except BaseException as error:
            self.is_broken |= not get_sqlstate(error)
            raise
        if warnings:
            deadline.set_remaining(0)
            raise UnconfirmedError("the wait for a synchronous standby was cancelled")
        return row

    async def _commit(self, call: Call, role: str | None) -> Row:
        if not self.is_idle():
            row = await self.fetch(call)
            await self.execute("COMMIT AND CHAIN")
            return row
        was_on = await self._set_autocommit(True)
        try:
            if role:
                await self.execute("BEGIN; SET LOCAL ROLE " + quote_name(role))
            row = await self.fetch(call)
            await self._settle("COMMIT")
            return row
        except Exception as error:
            if get_sqlstate(error):
                with suppress(Exception):
                    await self._settle("ROLLBACK")
            raise
        finally:
            if not self.is_idle():
                self.is_broken = True
            elif not was_on:
                await self._set_autocommit(False)

    async def _settle(self, command: str) -> None:
        if not self.is_idle():
            await self.execute(command)


def quote_name(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


_PID: Call = ("SELECT pg_catalog.pg_backend_pid()", ())


@cache
def _has_pipelines() -> bool:
    """With them, a call and its COMMIT share a round trip."""
    return bool(import_module("psycopg").Pipeline.is_supported())


class _Psycopg3(Link):
    """psycopg prepares nothing if the connection's prepare_threshold is None."""

    def __init__(self, raw: Any, cursor_class: str) -> None:
        super().__init__(raw)
        self.prepares = True
        self._cursor_class = cursor_class
        self._cursors: dict[str, Any] = {}

    def _get_cursor(self, statement: str) -> Any:
        """A cursor that repeats its query keeps its adapters. The connection's own class of cursors may bind on the client."""
        if not (cursor := self._cursors.get(statement)):
            psycopg = import_module("psycopg")
            cursor = self._cursors[statement] = getattr(psycopg, self._cursor_class)(self.raw, row_factory=psycopg.rows.tuple_row)
        return cursor

    def is_idle(self) -> bool:
        return bool(self.raw.pgconn.transaction_status == _IDLE)

    def _listen(self, note: Callable[[str], object]) -> Callable[[], object]:
        self.raw.add_notice_handler(handler := lambda notice: note(notice.source_function))
        return lambda: self.raw.remove_notice_handler(handler)

    def close(self) -> None:
        self.raw.pgconn.finish()

    async def is_direct(self) -> bool:
        prepares, self.prepares = self.prepares, False
        try:
            return bool((await self.fetch(_PID))[0] == self.raw.info.backend_pid)
        finally:
            self.prepares = prepares


class AsyncPsycopg(_Psycopg3):
    def __init__(self, raw: Any) -> None:
        super().__init__(raw, "AsyncCursor")

    async def fetch(self, call: Call) -> Row:
        cursor = await self._get_cursor(call[0]).execute(to_placeholders(call[0]), call[1], prepare=self.prepares)
        row: Row = await cursor.fetchone()
        return row

    async def execute(self, script: str) -> None:
        await self._get_cursor("").execute(script, prepare=False)

    async def commit_with(self, call: Call, script: str) -> None:
        if not _has_pipelines():
            return await super().commit_with(call, script)
        async with self.raw.pipeline():
            await self._get_cursor(call[0]).execute(to_placeholders(call[0]), call[1], prepare=self.prepares)
            for statement in script.split("; "):
                await self._get_cursor(statement).execute(statement, prepare=False)

    async def _set_autocommit(self, is_on: bool) -> bool:
        was_on: bool = self.raw.autocommit
        if was_on != is_on:
            await self.raw.set_autocommit(is_on)
        return was_on


class _Blocking(Link):
    """Its methods block their thread. An event loop hands them to a worker."""

    is_blocking = True

    async def _set_autocommit(self, is_on: bool) -> bool:
        was_on: bool = self.raw.autocommit
        if was_on != is_on:
            self.raw.autocommit = is_on
        return was_on

    async def limit(self, work: Work[T], deadline: Deadline) -> T:
        if is_in_loop():
            return await run_in_thread(drive, self.limit(work, deadline))
        cancel_alarm = set_alarm(deadline.get_remaining(), self._interrupt)
        try:
            return await work
        finally:
            if not cancel_alarm():
                raise deadline.build_error()

    def _interrupt(self) -> None:
        """Runs in another thread. Cutting the socket wakes the caller even if the network hangs."""
        with suppress(Exception), socket.fromfd(self.raw.fileno(), socket.AF_INET, socket.SOCK_STREAM) as twin:
            start_thread(self._cancel)
            time.sleep(GRACE)
            twin.shutdown(socket.SHUT_RDWR)

    def _cancel(self) -> None:
        with suppress(Exception):
            getattr(self.raw, "cancel_safe", self.raw.cancel)()


class Psycopg(_Blocking, _Psycopg3):
    def __init__(self, raw: Any) -> None:
        super().__init__(raw, "Cursor")

    async def fetch(self, call: Call) -> Row:
        cursor = self._get_cursor(call[0])
        row: Row = await run_in_thread(lambda: cursor.execute(to_placeholders(call[0]), call[1], prepare=self.prepares).fetchone())
        return row

    async def execute(self, script: str) -> None:
        await run_in_thread(lambda: self._get_cursor("").execute(script, prepare=False))

    async def commit_with(self, call: Call, script: str) -> None:
        if not _has_pipelines():
            return await super().commit_with(call, script)
        with self.raw.pipeline():
            self._get_cursor(call[0]).execute(to_placeholders(call[0]), call[1], prepare=self.prepares)
            for statement in script.split("; "):
                self._get_cursor(statement).execute(statement, prepare=False)


class Psycopg2(_Blocking):
    def is_idle(self) -> bool:
        return not self.raw.closed and self.raw.get_transaction_status() == _IDLE

    def _run(self, *query: object) -> Row:
        with self.raw.cursor(cursor_factory=import_module("psycopg2.extensions").cursor) as cursor:
            cursor.execute(*query)
            return tuple(cursor.fetchone() if cursor.description else ())

    async def fetch(self, call: Call) -> Row:
        return await run_in_thread(self._run, to_placeholders(call[0]), call[1])

    async def execute(self, script: str) -> None:
        await run_in_thread(self._run, script)

    def _listen(self, note: Callable[[str], object]) -> Callable[[], object]:
        """psycopg2 keeps only the text of a notice, which may be translated. So any new one counts, unless it is clearly no warning."""
        earlier = list(self.raw.notices)

        def compare() -> None:
            for notice in list(self.raw.notices):
                if not (any(notice is known for known in earlier) or notice.startswith(("NOTICE", "INFO", "LOG", "DEBUG"))):
                    note(CONTRACT["standby_warnings"][0])

        return compare

    async def commit_with(self, call: Call, script: str) -> None:
        """psycopg2 tracks the transaction itself, so it must send the COMMIT."""
        await run_in_thread(self._run, to_placeholders(call[0]) + "; " + script.removesuffix("COMMIT"), call[1])
        await run_in_thread(self.raw.commit)

    async def _settle(self, command: str) -> None:
        """Inside `with connection`, psycopg2 begins a transaction even in autocommit mode, and must end it itself."""
        (self.raw.commit if command == "COMMIT" else self.raw.rollback)()
        await super()._settle(command)

    def close(self) -> None:
        self.raw.close()

    async def is_direct(self) -> bool:
        return bool((await self.fetch(_PID))[0] == self.raw.get_backend_pid())


@cache
def _can_reparse() -> bool:
    """Since asyncpg 0.30, an unnamed statement sends its text with every execution, so any server connection can run it."""
    return tuple(map(int, import_module("asyncpg").__version__.split(".")[:2])) >= (0, 30)


class Asyncpg(Link):
    def __init__(self, raw: Any, prepares: bool | None = None) -> None:
        """Statements go through the connection's cache if prepares is true. None means: unless a pooler is in the way."""
        super().__init__(raw)
        self.prepares = prepares
        self._unnamed: dict[str, Any] = {}

    def is_idle(self) -> bool:
        return not self.raw.is_closed() and not self.raw.is_in_transaction()

    async def is_direct(self) -> bool:
        if self.prepares is None:
            probe = f"SELECT 1 WHERE pg_catalog.pg_backend_pid() = {self.raw.get_server_pid():d}"
            self.prepares = await self.raw.execute(probe) == "SELECT 1"
        return self.prepares

    async def fetch(self, call: Call) -> Row:
        statement, args = call
        if await self.is_direct():
            return tuple(await self.raw.fetchrow(statement, *args))
        if not (unnamed := _can_reparse() and self._unnamed.get(statement)):
            unnamed = self._unnamed[statement] = await self.raw.prepare(statement, name="")
        return tuple(await unnamed.fetchrow(*args))

    async def execute(self, script: str) -> None:
        await self.raw.execute(script)

    async def _set_autocommit(self, is_on: bool) -> bool:
        return True

    def _listen(self, note: Callable[[str], object]) -> Callable[[], object]:
        self.raw.add_log_listener(listener := lambda _, message: note(message.server_source_function))

        def stop() -> None:
            with suppress(Exception):  # a pool takes a lost connection away from its borrower
                self.raw.remove_log_listener(listener)

        return stop

    def close_if_broken(self) -> None:
        """asyncpg's pool waits for a cancellation and resets the connection itself."""

    def close(self) -> None:
        """An interrupted call's request to cancel is still on its way, and terminating would drop it."""
        if self.is_broken and is_in_loop():
            asyncio.get_running_loop().call_later(GRACE, self.raw.terminate)
        else:
            self.raw.terminate()


Connect = Callable[[], Awaitable[Link]]


def open_link(raw: Any) -> Link | None:
    """Returns None for a connection of another driver. A tracer may have put a proxy around it."""
    if hasattr(raw, "pgconn"):
        return AsyncPsycopg(raw) if isinstance(raw, import_module("psycopg").AsyncConnection) else Psycopg(raw)
    if hasattr(raw, "fetchrow"):
        return Asyncpg(raw)
    return Psycopg2(raw) if hasattr(raw, "get_transaction_status") else None
