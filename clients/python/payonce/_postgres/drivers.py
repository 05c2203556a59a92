"""Sends the guard's statements through each driver's public API. Values are passed to the driver as query parameters."""

import asyncio
import socket
import time
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import cache, partial
from importlib import import_module
from typing import Any

from .._core.contract import CONTRACT
from .._core.errors import UnconfirmedError, get_sqlstate
from .._core.threads import Work, drive, is_in_loop, run_in_thread, set_alarm, start_thread
from .deadline import GRACE, Deadline
from .statements import Call, Row, to_placeholders
from .wire import Wire, open_wire

DRIVERS = ("psycopg", "psycopg2", "asyncpg")
_IDLE, _IN_TRANSACTION = 0, 2  # libpq's transaction status
_READ_ONLY_TRANSACTION = "25006"


class Link(ABC):
    """One connection, which the guard or the application owns."""

    def __init__(self, raw: Any, is_blocking: bool) -> None:
        self.raw, self.is_blocking = raw, is_blocking
        self.is_broken = False
        """True if a call was interrupted or the connection failed. The connection's owner must then discard it."""
        self.was_read_only = False
        """True if PostgreSQL has refused a call as read-only. A pool of the guard then looks for another host."""
        self.copy_error: Exception | None = None
        """If this is an engine's own kind of connection, the reason why the guard could not open its usual kind."""
        self.role: str | None = None
        """The role to set in each transaction, because a pooler would lose a session-level SET ROLE."""
        self.idle_since = 0.0
        self.commits: list[int] = []
        """Counts the commits made directly on the driver. It is empty until CommitWatch starts counting.

        The count is kept in a list of one item, so that the wrappers around the driver's methods can share it.
        """

    @abstractmethod
    def is_idle(self) -> bool:
        """Reports whether the connection is open and outside a transaction."""

    @abstractmethod
    async def fetch(self, call: Call) -> Row:
        """Returns the only row of a statement."""

    @abstractmethod
    async def execute(self, script: str) -> None:
        """Runs statements without parameters, in one round trip."""

    async def _set_autocommit(self, is_on: bool) -> bool:
        """Sets autocommit and returns its previous value. asyncpg has no such setting."""
        was_on: bool = getattr(self.raw, "autocommit", True)
        if was_on != is_on and self.is_blocking:
            self.raw.autocommit = is_on
        elif was_on != is_on:
            await self.raw.set_autocommit(is_on)
        return was_on

    @abstractmethod
    def _listen(self, note: Callable[[str], object]) -> Callable[[], object]:
        """Listens for PostgreSQL's notices, and returns a function that stops listening.

        For each notice, note is called with the name of the C function in PostgreSQL that sent it.
        """

    @abstractmethod
    def close(self) -> None: ...

    async def is_direct(self) -> bool:
        """Reports whether the connection goes straight to PostgreSQL, without a pooler.

        A pooler gives the client a fake process ID, which differs from pg_backend_pid().
        """
        return bool((await self.fetch((_PID, ())))[0] == self.raw.info.backend_pid)

    def close_if_broken(self) -> None:
        """Closes the connection if it is broken, so that the application's pool discards it."""
        if self.is_broken:
            self.close()

    async def limit[T](self, work: Work[T], deadline: Deadline) -> T:
        """Runs the given work, and cancels it if the deadline passes. After a cancellation, the connection must be discarded."""
        if not self.is_blocking:
            return await deadline.limit(work)
        if is_in_loop():
            return await run_in_thread(drive, self.limit(work, deadline))
        cancel_alarm = set_alarm(deadline.get_remaining(), self._interrupt)
        try:
            return await work
        finally:
            if not cancel_alarm():
                raise deadline.build_error()

    def _interrupt(self) -> None:
        """Interrupts a blocked call from another thread. Shutting down the socket wakes the caller even if the network hangs."""

        def cancel() -> None:
            with suppress(Exception):
                getattr(self.raw, "cancel_safe", self.raw.cancel)()

        with suppress(Exception), socket.fromfd(self.raw.fileno(), socket.AF_INET, socket.SOCK_STREAM) as twin:
            start_thread(cancel)
            time.sleep(GRACE)
            twin.shutdown(socket.SHUT_RDWR)

    @contextmanager
    def watch_standby(self) -> Iterator[list[str]]:
        """Goes around a commit, and yields a list of warnings.

        The list stays empty unless PostgreSQL's wait for a synchronous standby was cancelled. The standby may then lack the commit.
        """
        warnings: list[str] = []
        stop = self._listen(lambda routine: warnings.extend({routine}.intersection(CONTRACT["standby_warnings"])))
        try:
            yield warnings
        finally:
            stop()

    async def commit(self, call: Call, deadline: Deadline, role: str | None = None) -> Row:
        """Runs and commits one call. If the connection is in a transaction, that is committed too, and a new one begins."""
        return await self.confirm(self._commit(call, role or self.role), deadline)

    async def commit_with(self, call: Call, script: str) -> None:
        """Runs an SQL call and then a script that ends with COMMIT.

        The call's result is ignored, so the call can prevent the commit only by raising an error.
        """
        await self.fetch(call)
        await self.execute(script)

    async def confirm(self, work: Work[Row], deadline: Deadline) -> Row:
        """Runs work that commits on this connection, and raises UnconfirmedError if the wait for the standby was cancelled."""
        deadline.sent += 1
        try:
            with self.watch_standby() as warnings:
                row = await self.limit(work, deadline)
        except BaseException as error:
            self.is_broken |= not get_sqlstate(error)
            if get_sqlstate(error) == _READ_ONLY_TRANSACTION:
                self.was_read_only = True
                deadline.sent -= 1  # a refused claim needs no cancelling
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


_PID = "SELECT pg_catalog.pg_backend_pid()"
_CALLS_OF_A_REQUEST = 3


@cache
def _has_pipelines() -> bool:
    return bool(import_module("psycopg").Pipeline.is_supported())


class Psycopg(Link):
    """A psycopg 3 connection. psycopg prepares no statements if the connection's prepare_threshold is None."""

    overrides_threshold = False
    """True if a prepare_threshold of None is only a framework's default, so that claims may still be prepared."""

    def __init__(self, raw: Any, prepares: bool | None = True) -> None:
        """Pass prepares=None for a connection of the application, which may go through a pooler."""
        self._module = import_module("psycopg")
        super().__init__(raw, not isinstance(raw, self._module.AsyncConnection))
        self._prepares, self._is_own = prepares, prepares is not None
        if prepares is None:
            self._prepares = getattr(raw, "_payonce_prepares", None)
        self._cursors: dict[str, Any] = {}
        self._wire: Wire | None = None
        self._encoding: bytes | None = None

    def _follow_encoding(self) -> None:
        """Makes new cursors and a new wire for each client_encoding, because they keep their converters.

        With the old ones, a retry's scope would arrive as another text, and its handler would run again.
        """
        if (encoding := self.raw.pgconn.parameter_status(b"client_encoding")) != self._encoding:
            self._encoding, self._cursors, self._wire = encoding, {}, open_wire(self.raw)

    def _choose_preparing(self) -> bool | None:
        """Returns psycopg's argument prepare. None lets psycopg wait until a statement has run several times.

        That suits the application's connections, where a rollback, as after a read-only request, deallocates all that
        psycopg has prepared. Outside a transaction, a Wire then prepares the statement itself.
        """
        if self._is_own:
            return bool(self._prepares) and self.raw.prepare_threshold is not None
        return None if self._prepares else False

    async def _send_on_wire(self, call: Call, script: Sequence[str] = ()) -> Row | None:
        """Returns the call's row, or None if nothing was sent. A blocking connection must not be in an event loop."""
        self._follow_encoding()
        wire, conn = self._wire, self.raw.pgconn
        if not wire or conn.pipeline_status or not (steps := wire.plan(call, script, self._choose_preparing())):
            return None
        try:
            if self.is_blocking:
                with wire.internals.lock:
                    results = wire.internals.wait(steps)
            else:
                async with wire.internals.lock:
                    results = await wire.internals.wait(steps)
        except BaseException:
            if not self.raw.closed and conn.pipeline_status:  # psycopg would misread the results that are left
                self.is_broken = True
                self.close()
            raise
        return wire.read_row(call, results)

    async def _commit(self, call: Call, role: str | None) -> Row:
        if self._prepares is not None and not role and self.is_idle():
            try:
                if row := await self._send_on_wire(call):
                    return row
            finally:
                self.is_broken |= not self.is_idle()
        return await super()._commit(call, role)

    async def _send(self, statement: str, args: Row | None = None, may_prepare: bool = False) -> Any:
        """Executes a statement and returns its cursor.

        Each statement that has parameters keeps its own cursor, for speed: psycopg does not set up its type adapters again when a cursor
        repeats its last query.
        The application's cursor_factory is ignored, because its cursors might write the parameter values into the SQL text.
        """
        self._follow_encoding()
        if not (cursor := self._cursors.get(name := statement if args else "")):
            kind = self._module.Cursor if self.is_blocking else self._module.AsyncCursor
            cursor = self._cursors[name] = kind(self.raw, row_factory=self._module.rows.tuple_row)
        query, prepares = to_placeholders(statement) if args else statement, may_prepare and self._choose_preparing()
        if not self.is_blocking:
            await cursor.execute(query, args, prepare=prepares)
        elif is_in_loop():
            await run_in_thread(partial(cursor.execute, query, args, prepare=prepares))
        else:
            cursor.execute(query, args, prepare=prepares)
        return cursor

    async def _decide_preparing(self) -> None:
        """Starts preparing once the connection has outlived a request, unless it goes through a pooler.

        Finding that out takes a round trip, which a connection for a single request would never earn back.
        """
        state = vars(self.raw)  # the connection may get a new Link for each request
        state["_payonce_calls"] = state.get("_payonce_calls", 0) + 1
        if state["_payonce_calls"] > _CALLS_OF_A_REQUEST and "_payonce_prepares" not in state:
            is_allowed = self.overrides_threshold or self.raw.prepare_threshold is not None
            state["_payonce_prepares"] = is_allowed and await self.is_direct()
        self._prepares = state.get("_payonce_prepares")

    async def fetch(self, call: Call) -> Row:
        if self._prepares is None and call[0] != _PID:
            await self._decide_preparing()
        found = (await self._send(*call, may_prepare=call[0] != _PID)).fetchone()
        return tuple(found if self.is_blocking else await found)

    async def execute(self, script: str) -> None:
        await self._send(script)

    async def commit_with(self, call: Call, script: str) -> None:
        """Sends the call and the script in one round trip, if psycopg supports pipelines."""
        if not _has_pipelines():
            return await super().commit_with(call, script)
        if self.is_blocking and is_in_loop():
            return await run_in_thread(drive, self.commit_with(call, script))
        statements = script.split("; ")
        if self.raw.pgconn.transaction_status == _IN_TRANSACTION and await self._send_on_wire(call, statements):
            return None
        if self.is_blocking:
            with self.raw.pipeline():
                await self._send_all(call, statements)
        else:
            async with self.raw.pipeline():
                await self._send_all(call, statements)

    async def _send_all(self, call: Call, statements: Sequence[str]) -> None:
        await self._send(*call, may_prepare=True)
        for statement in statements:
            await self._send(statement, may_prepare=True)

    def is_idle(self) -> bool:
        return bool(self.raw.pgconn.transaction_status == _IDLE)

    def _listen(self, note: Callable[[str], object]) -> Callable[[], object]:
        self.raw.add_notice_handler(handler := lambda notice: note(notice.source_function))
        return lambda: self.raw.remove_notice_handler(handler)

    def close(self) -> None:
        self.raw.pgconn.finish()


class Psycopg2(Link):
    def __init__(self, raw: Any) -> None:
        super().__init__(raw, is_blocking=True)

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
        """Watches for PostgreSQL's warning that the wait for a standby was cancelled.

        psycopg2 keeps only the text of a notice, and PostgreSQL may have translated that text. So, to be safe, every new notice counts as
        that warning unless it starts with NOTICE, INFO, LOG or DEBUG.
        """
        earlier = list(self.raw.notices)

        def compare() -> None:
            for notice in list(self.raw.notices):
                if not (any(notice is known for known in earlier) or notice.startswith(("NOTICE", "INFO", "LOG", "DEBUG"))):
                    note(CONTRACT["standby_warnings"][0])

        return compare

    async def commit_with(self, call: Call, script: str) -> None:
        """Sends COMMIT through psycopg2's own method, because psycopg2 tracks the transaction's state itself."""
        await run_in_thread(self._run, to_placeholders(call[0]) + "; " + script.removesuffix("COMMIT"), call[1])
        await run_in_thread(self.raw.commit)

    async def _settle(self, command: str) -> None:
        """Ends the transaction with psycopg2's own commit or rollback method.

        Inside `with connection`, psycopg2 begins a transaction even in autocommit mode, and would not notice if plain SQL ended it.
        """
        (self.raw.commit if command == "COMMIT" else self.raw.rollback)()
        await super()._settle(command)

    def close(self) -> None:
        self.raw.close()


class Asyncpg(Link):
    def __init__(self, raw: Any, prepares: bool | None = None, is_borrowed: bool = False) -> None:
        """The argument `prepares` says whether to use asyncpg's cache of prepared statements.

        None means that the cache is used unless the connection goes through a pooler.
        """
        super().__init__(raw, is_blocking=False)
        self.prepares = prepares
        self.is_borrowed, self._is_listening = is_borrowed, False
        self._unnamed: dict[str, Any] = {}
        self._notes: list[Callable[[str], object]] = []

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
        # asyncpg resends an unnamed statement's text on every execution, which is necessary behind a pooler.
        if not (unnamed := self._unnamed.get(statement)):
            unnamed = self._unnamed[statement] = await self.raw.prepare(statement, name="")
        return tuple(await unnamed.fetchrow(*args))

    async def execute(self, script: str) -> None:
        await self.raw.execute(script)

    async def limit[T](self, work: Work[T], deadline: Deadline) -> T:
        """Like Link.limit, but after a timeout it waits briefly for asyncpg to cancel the query.

        asyncpg cancels in the background, and closing the connection too early would abort that cancellation.
        """
        try:
            return await deadline.limit(work)
        except TimeoutError:
            with suppress(Exception):
                await asyncio.wait_for(self.raw.execute("SELECT"), GRACE)
            raise

    def _listen(self, note: Callable[[str], object]) -> Callable[[], object]:
        """Like Link._listen. Adding an asyncpg listener is slow, so it stays installed on the guard's own connections.

        On a connection borrowed from the application, the listener is removed after each use.
        """

        def stop() -> None:
            self._notes.remove(note)
            if self.is_borrowed:
                self._is_listening = False
                with suppress(Exception):  # this fails if the connection was lost, because the pool has then taken it back
                    self.raw.remove_log_listener(self._pass_on)

        if not self._is_listening:
            self.raw.add_log_listener(self._pass_on)
            self._is_listening = True
        self._notes.append(note)
        return stop

    def _pass_on(self, connection: object, message: Any) -> None:
        for note in self._notes:
            note(message.server_source_function)

    def close_if_broken(self) -> None:
        """Does nothing, because asyncpg's pool waits for a cancellation and resets the connection itself."""

    def close(self) -> None:
        self.raw.terminate()


Connect = Callable[[], Awaitable[Link]]


def open_link(raw: Any) -> Link | None:
    """Wraps a psycopg, asyncpg or psycopg2 connection in a Link. Returns None for any other driver.

    The driver is recognized by attributes and not by class, because a tracing library may have wrapped the connection in a proxy.
    """
    if hasattr(raw, "pgconn"):
        return Psycopg(raw, prepares=None)
    if hasattr(raw, "fetchrow"):
        return Asyncpg(raw)
    return Psycopg2(raw) if hasattr(raw, "get_transaction_status") else None
