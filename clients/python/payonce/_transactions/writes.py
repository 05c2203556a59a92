"""Finds the writes that a handler without transaction= leaves uncommitted in SQLAlchemy sessions. It sends no SQL."""

import sys
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any
from weakref import ref

from .._core.errors import SetupError
from .._core.private import get_session_connections, is_flushing, require_members
from .sql_text import list_effects

request_sessions: ContextVar[dict[int, ref[Any]] | None] = ContextVar("payonce_sessions", default=None)
"""The sessions that have begun a transaction in this request. The references are weak, because some applications
leave closing a session to the garbage collector."""
_current: ContextVar["Writes | None"] = ContextVar("payonce_writes", default=None)
is_listening = False


@dataclass
class _Mark:
    """Says that a session's transaction has a handler's writes."""

    writes: "Writes"
    savepoint: Any
    """The savepoint of the first write, if any. Rolling it back undoes the later writes too."""
    drivers: list[Any] = field(default_factory=list)
    """The driver's connections that the writes were sent on."""


class Writes:
    """Watches one handler's writes from its claim on. Earlier writes do not count, because a retry makes them again."""

    has_written = has_committed = has_tried_commit = False
    """has_committed is also true after a write outside a session's transaction, whose fate cannot be seen."""
    on_commit: Callable[[], object] = bool
    """Called, in any thread, when a session has committed writes of the handler."""
    on_late_commit: Callable[[], object] = bool
    """Called, in any thread, before the code around the handler commits such writes."""

    def __init__(self) -> None:
        self._sessions, self.is_watching = request_sessions.get(), True
        self._earlier: dict[tuple[int, object], object] = {}  # holds each object, so that its ID is not reused
        for session in self._list_sessions():
            if session.get_transaction():
                self._earlier |= _find_changes(session)
        _current.set(self)

    def leave_handler(self) -> bool:
        """Stops watching for new writes, and reports whether a session still has uncommitted ones."""
        is_open = False
        for session in self._list_sessions():
            self._note_driver_commit(session, _is_idle)
            is_open |= bool(self._mark(session, needs_changes=True))
        self.is_watching, self._earlier = False, {}
        if is_open:  # the middleware may commit in this context
            _current.set(None)
        return is_open

    def note_statement(self, connection: Any, sql: str) -> None:
        """Runs before the SQL is sent."""
        session, driver = self._find_session(connection), _get_driver(connection)
        if session:  # this statement may begin a new transaction, which would hide that the last one has ended
            self._note_driver_commit(session, lambda used: used is driver and _is_idle(used))
        for effect in list_effects(sql):
            if effect == "commit":
                if session:
                    self._note_driver_commit(session, lambda used: used is driver)
            elif not session or getattr(connection.connection, "autocommit", False) is True:
                self.has_committed = True
            else:
                mark = self._mark(session, needs_changes=bool(self._earlier) and is_flushing(session))
                if mark and driver not in mark.drivers:
                    mark.drivers.append(driver)

    def _note_driver_commit(self, session: Any, has_ended: Callable[[Any], bool]) -> None:
        """Counts writes as committed if their transaction has ended without the session's knowledge."""
        if (mark := _get_mark(session)) and mark.writes is self:
            remaining = [driver for driver in mark.drivers if not has_ended(driver)]
            if len(remaining) < len(mark.drivers):
                self.has_committed, mark.drivers = True, remaining
                if not remaining:
                    _set_mark(session, None)

    def _find_session(self, connection: Any) -> Any:
        """Returns the session that commits the connection's transaction, or None."""
        for session in self._list_sessions():
            if (entry := get_session_connections(session).get(connection)) and entry[2]:
                return session
        return None

    def _list_sessions(self) -> list[Any]:
        if not self._sessions:
            return []
        return [session for weak in list(self._sessions.values()) if (session := weak()) is not None]

    def _mark(self, session: Any, needs_changes: bool) -> _Mark | None:
        """Marks a session's transaction as having the handler's writes. Returns None if it has none."""
        if not session.get_transaction():
            return None
        if not ((mark := _get_mark(session)) and mark.writes is self):
            if needs_changes and _find_changes(session).keys() <= self._earlier.keys():
                return None
            mark, self.has_written = _Mark(self, session.get_nested_transaction()), True
            _set_mark(session, mark)
        return mark


def _get_mark(session: Any) -> _Mark | None:
    return getattr(session.get_transaction(), "_payonce_mark", None)


def _set_mark(session: Any, mark: _Mark | None) -> None:
    if transaction := session.get_transaction():
        transaction._payonce_mark = mark


def _get_driver(connection: Any) -> Any:
    return getattr(connection.connection, "driver_connection", None)


def _is_idle(driver: Any) -> bool:
    """Reports whether a driver's connection is known to be outside a transaction."""
    with suppress(Exception):  # another driver, or a closed connection
        if hasattr(driver, "is_in_transaction"):  # asyncpg
            return not driver.is_in_transaction()
        if hasattr(driver, "in_transaction"):  # SQLite
            return not driver.in_transaction
        return bool(driver.info.transaction_status == 0)  # psycopg and psycopg2
    return False


def _find_changes(session: Any) -> dict[tuple[int, object], object]:
    """Returns a session's unflushed objects, under keys that change when another attribute is modified."""
    changes: dict[tuple[int, object], object] = {}
    with suppress(RuntimeError):  # another thread is using the session
        for item in filter(session.is_modified, session.dirty):
            changes[id(item), frozenset(sys.modules["sqlalchemy"].inspect(item).unmodified)] = item
        for item in (*session.new, *session.deleted):
            changes[id(item), None] = item
    return changes


def _note_session(session: Any, transaction: Any) -> None:
    if (sessions := request_sessions.get()) is not None:
        sessions[id(session)] = ref(session)


def _note_statement(cursor: Any, statement: str, parameters: Any, context: Any) -> None:
    if (writes := _current.get()) and writes.is_watching and context:
        writes.note_statement(context.root_connection, statement)


def _note_plain_statement(cursor: Any, statement: str, context: Any) -> None:
    _note_statement(cursor, statement, (), context)


def _before_commit(session: Any) -> None:
    mark = _get_mark(session)
    # A task that the handler has started still has the handler's context. No response stands for its commit.
    if mark and _current.get() is not mark.writes and not session.in_nested_transaction():
        mark.writes.has_tried_commit = True
        mark.writes.on_late_commit()


def _after_commit(session: Any) -> None:
    if (mark := _get_mark(session)) and not session.in_nested_transaction():
        mark.writes.has_committed = True
        mark.writes.on_commit()


def _after_rollback(session: Any) -> None:
    if not (mark := _get_mark(session)):
        return
    if not (undone := session.get_nested_transaction()):
        if is_flushing(session) and not mark.writes.is_watching:  # a failed flush is no dry run
            _before_commit(session)
    elif mark.writes.is_watching:
        savepoint = mark.savepoint
        while savepoint and savepoint is not undone:
            savepoint = savepoint.parent
        if savepoint:
            _set_mark(session, None)


def listen() -> None:
    """Adds the listeners, if the application uses SQLAlchemy 1.4 or newer. Call it before other threads use SQLAlchemy.

    Statements are watched on the dialect, because a listener on Engine turns on all events of every connection.
    """
    global is_listening
    if is_listening or "sqlalchemy.orm" not in sys.modules:
        return
    from sqlalchemy import engine, event, orm

    with suppress(SetupError):  # a route without transaction= must work with any version
        require_members("session")
        if hasattr(orm.Session, "in_nested_transaction"):
            event.listen(engine.Engine, "do_execute", _note_statement)
            event.listen(engine.Engine, "do_executemany", _note_statement)
            event.listen(engine.Engine, "do_execute_no_params", _note_plain_statement)
            event.listen(orm.Session, "after_transaction_create", _note_session)
            event.listen(orm.Session, "before_commit", _before_commit, insert=True)  # the next listener may raise
            event.listen(orm.Session, "after_commit", _after_commit, insert=True)
            event.listen(orm.Session, "after_rollback", _after_rollback, insert=True)
            is_listening = True
