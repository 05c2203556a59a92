"""Finds the writes that a handler without transaction= leaves uncommitted in SQLAlchemy sessions.

An application can also commit without its session: with SQL text, on the Connection or on the driver. If it may have
done so by the handler's end, the writes count as committed. After that, PostgreSQL is asked. Only such applications
get any SQL from this module. A commit on a driver that the application has from elsewhere, as from an event listener,
shows only afterwards: the driver is idle, although nothing that was seen has ended its transaction.
"""

import sys
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any
from weakref import ref

from .._core.errors import SetupError, log
from .._core.private import (
    Access,
    get_session_connections,
    is_flushing,
    require_members,
    watch_close,
    watch_driver_access,
)
from . import transaction_ids
from .sql_text import list_effects


class Sessions(dict[int, ref[Any]]):
    """The sessions that have begun a transaction in one request.

    The references are weak, because some applications leave closing a session to the garbage collector.
    """

    writes: "Writes | None" = None
    """Set while the handler runs, and while its response waits for a commit."""


request_sessions: ContextVar[Sessions | None] = ContextVar("payonce_sessions", default=None)
is_in_route = ContextVar("payonce_in_route", default=False)
"""False in middleware. True in dependencies, in the handler, and in the tasks and threads that they start."""
_current: ContextVar["Writes | None"] = ContextVar("payonce_writes", default=None)
_postponed: set[ref["Writes"]] = set()  # for middleware that commits without its context, as in run_in_executor
_reported: set[type] = set()
is_listening = False


class observing:  # every guarded request enters it several times, and @contextmanager costs several times as much
    """Keeps an error in code that only observes from failing the application's call.

    The writes then count as committed, so the response is stored at once.
    Code that commits, or that refuses a commit, must stay outside: its error is the application's.
    """

    def __init__(self, writes: "Writes | None" = None) -> None:
        self._writes = writes

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> bool:
        if not isinstance(error, Exception):
            return False
        if type(error) not in _reported:
            _reported.add(type(error))
            message = "the guard could not follow a SQLAlchemy session, so a retry may report rows that were lost: %r"
            log.error(message, error)
        if self._writes:
            self._writes._note_commit()
        return True


@dataclass
class _Mark:
    """Says that a session's transaction has a handler's writes."""

    writes: "Writes"
    savepoint: Any
    """The savepoint of the first write, if any. Rolling it back undoes the later writes too."""
    connections: dict[Any, int | None]
    """The connections that writes were sent on, each with its transaction's ID if that has been read."""


class Writes:
    """Watches one handler's writes from its claim on. Earlier writes do not count, because a retry makes them again."""

    has_written = has_committed = has_tried_commit = False
    """has_committed is also true after a write whose fate cannot be seen, as outside a session's transaction."""
    was_undone = False
    """True if middleware has closed or rolled back a session under the handler, and so lost some of its writes."""
    on_commit: Callable[[], object] = bool
    """Called, in any thread, when a session has committed writes of the handler."""
    on_late_commit: Callable[[], object] = bool
    """Called, in any thread, before the code around the handler commits such writes."""

    def __init__(self, sessions: Sessions) -> None:
        self._sessions, self.is_watching, sessions.writes = sessions, True, self
        self._earlier: dict[tuple[int, object], object] = {}  # holds each object, so that its ID is not reused
        self._loaded: list[Any] | None = None  # set if middleware closes or rolls back a session under the handler
        self._bypassed: list[tuple[Any, int]] = []  # the engine and ID of each transaction to ask about
        self._open: set[ref[Any]] = set()  # the connections with writes whose transaction has no known ID or end
        with observing(self):
            for session in self._list_sessions():
                if session.get_transaction():
                    self._earlier |= find_changes(session)
        _current.set(self)

    def leave_handler(self) -> bool:
        """Stops watching for new writes, and reports whether a session still has uncommitted ones."""
        is_open = False
        if self._open:
            self._look_for_idle_drivers()
        with observing(self):
            for session in self._list_sessions():
                is_open |= bool(self._mark(session, needs_changes=True))
            if self._loaded is not None and (is_open or has_detached_changes(self._loaded)):
                self.has_written = self.was_undone = True
        self.is_watching, self._earlier, self._loaded, self._sessions.writes = False, {}, None, None
        if is_open:  # the middleware may commit in this context
            _current.set(None)
        return is_open

    def watch_middleware(self, is_on: bool) -> None:
        self._sessions.writes = self if is_on else None
        (_postponed.add if is_on else _postponed.discard)(ref(self, _postponed.discard))

    def may_commit(self) -> bool:
        """Reports whether a transaction with the handler's writes has not ended yet."""
        return any(
            not mark.connections or any(connection.in_transaction() for connection in list(mark.connections))
            for session in self._list_sessions()
            if (mark := _get_mark(session)) and mark.writes is self
        )

    async def look_for_commit(self) -> None:
        """Updates has_committed, if middleware may have committed without the session."""
        self._look_for_idle_drivers()
        for engine, transaction_id in self._bypassed:
            if not self.has_committed and await transaction_ids.has_committed(engine, transaction_id):
                self.has_committed = True

    def note_undoing(self, session: Any) -> None:
        if self.is_watching and id(session) in self._sessions:
            with observing(self):
                self.was_undone |= bool(self._mark(session, needs_changes=True))
                self._loaded = (self._loaded or []) + list_unchanged(session)

    def note_statement(self, connection: Any, cursor: Any, statement: object) -> None:
        """Runs before a statement is sent."""
        if self._open:
            self._look_for_idle_driver(connection)
        for effect in list_effects(statement):
            if effect == "write":
                self._note_write(connection, cursor, self.is_watching and _current.get() is self)
            elif effect == "commit":
                self._note_bypass(connection, is_commit=True)
            else:
                self._open.discard(ref(connection))

    def note_access(self, connection: Any, access: Access) -> None:
        """Runs before the application gets the connection's driver, and before a commit or rollback on it."""
        must_commit = False
        with observing(self):
            if access == "rollback":
                self._look_for_idle_driver(connection)
                self._open.discard(ref(connection))
                self._ask_before_release(connection)
            elif access == "application":
                self._look_for_idle_driver(connection)
                self._note_bypass(connection, is_commit=False)
            else:
                must_commit = self._note_bypass(connection, is_commit=True)
        if must_commit:
            connection.connection.commit()  # nothing follows SQLAlchemy's own call, which would show its success
            self._note_commit()

    def _ask_before_release(self, connection: Any) -> None:
        """Asks about bypassed transactions on a connection that is rolling back, since a new one may be refused."""
        for engine, transaction_id in self._bypassed:
            is_unknown = engine is connection.engine and not self.has_committed
            if is_unknown and transaction_ids.roll_back_and_ask(connection, transaction_id):
                self._note_commit()

    def _look_for_idle_drivers(self) -> None:
        with observing(self):
            for weak in list(self._open):
                if (connection := weak()) and not connection.invalidated:
                    self._look_for_idle_driver(connection)

    def _look_for_idle_driver(self, connection: Any) -> None:
        if ref(connection) in self._open and transaction_ids.is_idle(connection):
            self._open.discard(ref(connection))
            if mark := self._find_mark(connection):
                _remove_connection(mark, connection)
            self._note_commit()

    def _note_commit(self) -> None:
        self.has_committed = True
        self.on_commit()

    def _note_write(self, connection: Any, cursor: Any, is_own: bool) -> None:
        """Runs before a write is sent. One that is not the handler's own may still flush the handler's objects."""
        session = self._find_session(connection)
        if not is_own:
            mark = _get_mark(session) if session else None
        elif not session or _is_autocommit(connection, cursor):
            mark, self.has_committed = None, True
        else:
            mark = self._mark(session, needs_changes=bool(self._earlier) and is_flushing(session))
        if mark:
            if not mark.connections.setdefault(connection):
                self._open.add(ref(connection))
            connection._payonce_session = ref(session)
            if _is_exposed(connection):
                self._note_bypass(connection, is_commit=False)

    def _note_bypass(self, connection: Any, is_commit: bool) -> bool:
        """Runs before a commit on the connection, and when the application is able to commit on its driver.

        Reports whether it has read the ID of a transaction with the handler's writes.
        """
        self._open.discard(ref(connection))
        if not (mark := self._find_mark(connection)) or mark.connections[connection]:
            return False
        if self.is_watching:
            self.has_committed = True
            if is_commit:
                _remove_connection(mark, connection)
        elif transaction_id := transaction_ids.read_id(connection, assigns=True):
            mark.connections[connection] = transaction_id
            self._bypassed.append((connection.engine, transaction_id))
            return True
        elif not (is_commit and transaction_ids.has_ids(connection)):  # else it has aborted, and will roll back
            self._note_commit()
        return False

    def _find_mark(self, connection: Any) -> _Mark | None:
        """Returns the mark that says that the connection has this handler's writes."""
        session = (weak := getattr(connection, "_payonce_session", None)) and weak()
        mark = _get_mark(session) if session and session.is_active else None  # it is inactive during its own commit
        return mark if mark and mark.writes is self and connection in mark.connections else None

    def _find_session(self, connection: Any) -> Any:
        """Returns the session that commits the connection's transaction, or None."""
        for weak in list(self._sessions.values()):
            if (session := weak()) and (entry := get_session_connections(session).get(connection)) and entry[2]:
                return session
        return None

    def _list_sessions(self) -> list[Any]:
        if not self._sessions:
            return []
        return [session for weak in list(self._sessions.values()) if (session := weak()) is not None]

    def _has_changes(self, session: Any) -> bool:
        """Reports whether the session has unflushed changes from after the claim."""
        return bool((not self._earlier and session.new) or find_changes(session).keys() - self._earlier.keys())

    def _mark(self, session: Any, needs_changes: bool) -> _Mark | None:
        """Marks a session's transaction as having the handler's writes. Returns None if it has none."""
        if not (transaction := session.get_transaction()):
            return None
        mark: _Mark | None = getattr(transaction, "_payonce_mark", None)
        if not (mark and mark.writes is self):
            if needs_changes and not self._has_changes(session):
                return None
            mark = transaction._payonce_mark = _Mark(self, session.get_nested_transaction(), {})
            self.has_written = session._payonce_was_marked = True
        return mark


def _get_mark(session: Any) -> _Mark | None:
    return getattr(session.get_transaction(), "_payonce_mark", None)


def _clear_mark(session: Any) -> None:
    if transaction := session.get_transaction():
        transaction._payonce_mark = None


def _remove_connection(mark: _Mark, connection: Any) -> None:
    del mark.connections[connection]
    if not mark.connections:
        _clear_mark(connection._payonce_session())


def _is_autocommit(connection: Any, cursor: Any) -> bool:
    # The cursor's driver is cheaper to get, but pg8000 warns of that.
    driver = (connection.dialect.driver != "pg8000" and getattr(cursor, "connection", None)) or connection.connection
    return getattr(driver, "autocommit", False) is True


def _is_exposed(connection: Any) -> bool:
    """Reports whether the application has taken the connection's driver."""
    return hasattr(connection, "_payonce_is_exposed")


def _has_uncommitted(session: Any, mark: _Mark) -> bool:
    """Reports whether a marked session is known to have writes that no commit on the driver has saved."""
    return not mark.connections or any(
        not _is_exposed(connection) or find_changes(session) or transaction_ids.read_id(connection, assigns=False)
        for connection in mark.connections
    )


def find_changes(session: Any) -> dict[tuple[int, object], object]:
    """Returns a session's unflushed objects, under keys that change when another attribute is modified."""
    changes: dict[tuple[int, object], object] = {}
    with suppress(RuntimeError):  # another thread is using the session
        for item in filter(session.is_modified, session.dirty):
            changes[id(item), frozenset(sys.modules["sqlalchemy"].inspect(item).unmodified)] = item
        for item in (*session.new, *session.deleted):
            changes[id(item), None] = item
    return changes


def list_unchanged(session: Any) -> list[Any]:
    with suppress(RuntimeError):  # another thread is using the session
        return [item for item in session.identity_map.values() if not session.is_modified(item)]
    return []


def has_detached_changes(items: list[Any]) -> bool:
    """Reports whether one of the objects has a change that no session will save, because its own was closed."""
    states = map(sys.modules["sqlalchemy"].inspect, items)
    return any(state.detached and any(field.history.has_changes() for field in state.attrs) for state in states)


def is_rolled_back(session: Any, transaction: Any) -> bool:
    """Reports, in after_rollback, whether the rollback has undone a transaction or a savepoint."""
    undone = session.get_nested_transaction() or session.get_transaction()
    while transaction and transaction is not undone:
        transaction = transaction.parent
    return bool(transaction)


def _note_session(session: Any, transaction: Any) -> None:
    if (sessions := request_sessions.get()) is None:
        return
    if not (sessions.writes and sessions.writes.is_watching) or is_in_route.get():  # else it is middleware's own
        sessions[id(session)] = ref(session)


def _find_writes() -> Writes | None:
    if (writes := _current.get()) and writes.is_watching:
        return writes
    return sessions.writes if (sessions := request_sessions.get()) else None


def _find_postponed(connection: Any) -> Writes | None:
    """Finds the writes that wait for a connection's commit, for code that runs without a request's context."""
    if request_sessions.get() is not None:
        return None
    watched = (weak() for weak in list(_postponed))
    return next((writes for writes in watched if writes and writes._find_session(connection)), None)


def _note_statement(cursor: Any, statement: object, parameters: Any, context: Any) -> None:
    if not context:
        return
    writes = _find_writes()
    if not writes and _postponed and list_effects(statement):
        writes = _find_postponed(context.root_connection)
    if writes:
        with observing(writes):
            writes.note_statement(context.root_connection, cursor, statement)


def _note_access(connection: Any, access: Access) -> None:
    if access == "application":
        connection._payonce_is_exposed = True
    if hasattr(connection, "_payonce_session") and (writes := _find_writes() or _find_postponed(connection)):
        writes.note_access(connection, access)


def _note_plain_statement(cursor: Any, statement: object, context: Any) -> None:
    _note_statement(cursor, statement, (), context)


def _before_commit(session: Any) -> None:
    mark = _get_mark(session) if hasattr(session, "_payonce_was_marked") else None  # the quicker test comes first
    # A task that the handler has started still has the handler's context. No response stands for its commit.
    if mark and _current.get() is not mark.writes and not session.in_nested_transaction():
        mark.writes.has_tried_commit = True
        with observing(mark.writes):
            if _has_uncommitted(session, mark):
                mark.writes.on_late_commit()
            is_left = mark.connections and not mark.writes.is_watching
            if is_left and all(map(transaction_ids.is_aborted, mark.connections)):
                _clear_mark(session)  # PostgreSQL will roll back, and report no error


def _after_commit(session: Any) -> None:
    if hasattr(session, "_payonce_was_marked") and (mark := _get_mark(session)) and not session.in_nested_transaction():
        mark.writes.has_committed = True
        mark.writes.on_commit()


def _note_undoing(session: Any) -> None:
    """Runs before a session is closed, and before a rollback discards its changes. It reports only middleware."""
    if is_in_route.get() or (sessions := request_sessions.get()) is None:
        return
    if watcher := vars(session).get("_payonce", sessions.writes):
        watcher.note_undoing(session)


def _after_rollback(session: Any) -> None:
    _note_undoing(session)
    if not (mark := _get_mark(session)):
        return
    has_failed = is_flushing(session) and not mark.writes.is_watching  # a failed flush is no dry run
    if session.get_nested_transaction():
        if is_rolled_back(session, mark.savepoint):
            mark.writes.has_tried_commit |= has_failed
            _clear_mark(session)
    elif has_failed:
        _before_commit(session)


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
        if hasattr(orm.Session, "in_nested_transaction") and watch_driver_access(engine.Connection, _note_access):
            event.listen(engine.Engine, "do_execute", _note_statement)
            event.listen(engine.Engine, "do_executemany", _note_statement)
            event.listen(engine.Engine, "do_execute_no_params", _note_plain_statement)
            event.listen(orm.Session, "after_transaction_create", _note_session)
            event.listen(orm.Session, "before_commit", _before_commit, insert=True)  # the next listener may raise
            event.listen(orm.Session, "after_commit", _after_commit, insert=True)
            event.listen(orm.Session, "after_rollback", _after_rollback, insert=True)
            watch_close(orm.Session, _note_undoing)
            is_listening = True
