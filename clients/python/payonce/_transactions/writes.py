"""Finds the writes that a handler without transaction= leaves uncommitted in SQLAlchemy sessions. It sends no SQL."""

import re
import sys
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from typing import Any
from weakref import ref

from .._core.errors import SetupError
from .._core.private import get_session_connections, is_flushing, require_members

_WRITE = re.compile(
    r"(?:\s|--[^\n]*\n|/\*(?:[^*]|\*(?!/))*\*/)*(?:WITH\b.*?[()]\s*)?(?:INSERT|UPDATE|DELETE|MERGE|CALL)\b",
    re.IGNORECASE | re.DOTALL,
)
request_sessions: ContextVar[dict[int, ref[Any]] | None] = ContextVar("payonce_sessions", default=None)
"""The sessions that have begun a transaction in this request. The references are weak, because some applications
leave closing a session to the garbage collector."""
_current: ContextVar["Writes | None"] = ContextVar("payonce_writes", default=None)
is_listening = False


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
            is_open |= self._mark(session, needs_changes=True)
        self.is_watching, self._earlier = False, {}
        if is_open:  # the middleware may commit in this context
            _current.set(None)
        return is_open

    def note_write(self, connection: Any) -> None:
        for session in self._list_sessions():
            entry = get_session_connections(session).get(connection)
            if entry and entry[2] and getattr(connection.connection, "autocommit", False) is not True:
                self._mark(session, needs_changes=bool(self._earlier) and is_flushing(session))
                return
        self.has_committed, self.is_watching = True, False

    def _list_sessions(self) -> list[Any]:
        if not self._sessions:
            return []
        return [session for weak in list(self._sessions.values()) if (session := weak()) is not None]

    def _mark(self, session: Any, needs_changes: bool) -> bool:
        """Marks a session's transaction as having the handler's writes, and reports whether it is marked."""
        if not (transaction := session.get_transaction()):
            return False
        if getattr(transaction, "_payonce_writes", None) is not self:
            if needs_changes and _find_changes(session).keys() <= self._earlier.keys():
                return False
            transaction._payonce_writes, self.has_written = self, True
        return True


def _find_changes(session: Any) -> dict[tuple[int, object], object]:
    """Returns a session's unflushed objects, under keys that change when another attribute is modified."""
    changes: dict[tuple[int, object], object] = {}
    with suppress(RuntimeError):  # another thread is using the session
        for item in session.dirty:
            changes[id(item), frozenset(sys.modules["sqlalchemy"].inspect(item).unmodified)] = item
        for item in (*session.new, *session.deleted):
            changes[id(item), None] = item
    return changes


def _note_session(session: Any, transaction: Any) -> None:
    if (sessions := request_sessions.get()) is not None:
        sessions[id(session)] = ref(session)


def _note_statement(cursor: Any, statement: str, parameters: Any, context: Any) -> None:
    if (writes := _current.get()) and writes.is_watching and context and _WRITE.match(statement):
        writes.note_write(context.root_connection)


def _note_plain_statement(cursor: Any, statement: str, context: Any) -> None:
    _note_statement(cursor, statement, (), context)


def _before_commit(session: Any) -> None:
    writes = getattr(session.get_transaction(), "_payonce_writes", None)
    # A task that the handler has started still has the handler's context. No response stands for its commit.
    if writes and _current.get() is not writes and not session.in_nested_transaction():
        writes.has_tried_commit = True
        writes.on_late_commit()


def _after_commit(session: Any) -> None:
    writes = getattr(session.get_transaction(), "_payonce_writes", None)
    if writes and not session.in_nested_transaction():
        writes.has_committed, writes.is_watching = True, False
        writes.on_commit()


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
            is_listening = True
