"""Keeps a key's lock on a SQLAlchemy connection while the application rolls it back or closes it.

SQLAlchemy's events cannot replace a rollback or a commit, so this overrides methods of the one Connection object.
"""

from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from typing import Any

from sqlalchemy.engine import Connection
from sqlalchemy.orm import Session
from sqlalchemy.util import await_only, greenlet_spawn

from ._attempt import Commit
from ._blocking import drive
from ._errors import require_postgresql
from ._holder import SEAL, UNSEAL, Holder, Leave, RollbackError
from ._lock import KeyLock, commit_result, find_isolation_level
from ._schema import describe_translation, read_schema
from ._transaction import Call, Row, T, run_in_loop, run_in_thread
from ._wire import DRIVERS, AsyncpgWire, Wire, open_wire

_OVERRIDDEN = ("_execute_context", "_commit_impl", "_rollback_impl", "close")


async def run_sync(is_async: bool, work: Callable[[], T]) -> T:
    """Runs code that uses SQLAlchemy's synchronous API."""
    return await (run_in_loop(greenlet_spawn(work)) if is_async else run_in_thread(work))


def can_lock(session: Any) -> bool:
    """Reports whether all of a session's work is one plain transaction, on a driver that the guard knows."""
    has_one_bind = type(session).get_bind is Session.get_bind and not (vars(session).get("binds") or vars(session).get("_Session__binds"))
    return (
        has_one_bind and session.bind is not None and session.bind.dialect.driver in DRIVERS and not session.twophase
        and "isolation_level" not in getattr(session, "execution_options", ())
    )


class AutocommitError(TypeError):
    """The connection has no transactions."""


def refuse_autocommit(connection: Any) -> None:
    if getattr(connection.connection, "autocommit", False) is True:  # SQLite's default is -1
        raise AutocommitError("transaction= needs a session with transactions, but its isolation level is AUTOCOMMIT")


def find_connection(session: Any) -> Any:
    """Returns the connection that a session with one bind is using, if any."""
    root = session.get_transaction()
    return root._connections[session.bind][0] if root and session.bind in root._connections else None


def is_nested(session: Any) -> bool:
    """Reports whether the session runs inside a transaction that it cannot commit, as under a test's fixture."""
    if not isinstance(session.bind, Connection) or not session.bind.in_transaction():
        return False
    if not find_connection(session):
        return True
    _, transaction, commits, _ = session.get_transaction()._connections[session.bind]
    return not commits or transaction is not session.bind.get_transaction()


def protect_outer_transaction(session: Any, connection: Any) -> None:
    """Gives a nested session a savepoint. In SQLAlchemy's default mode, its rollback would end the test's transaction."""
    entries = session.get_transaction()._connections
    if not entries[connection][2]:
        # Python's SQLite driver begins only before a write. Releasing a savepoint that came first would commit.
        if connection.dialect.name == "sqlite" and not connection.connection.driver_connection.in_transaction:
            connection.exec_driver_sql("BEGIN")
        entries[connection] = entries[connection.engine] = (connection, connection.begin_nested(), True, False)


async def read_managed_schema(tx: Any) -> tuple[str, str]:
    """Returns the current schema and the translation of a session or connection that a context manager opened."""
    plain = getattr(tx, "sync_session", None) or getattr(tx, "sync_connection", None) or tx

    def read() -> tuple[str, str]:
        connection = plain.connection() if isinstance(plain, Session) else plain
        require_postgresql(connection.dialect.name)
        return read_schema(connection), describe_translation(plain, connection)

    return await run_sync(plain is not tx, read)


class _AdaptedAsyncpgWire(AsyncpgWire):
    """SQLAlchemy's adapter has the isolation level, and the application's settings for prepared statements."""

    def __init__(self, adapter: Any) -> None:
        super().__init__(adapter._connection)
        self._adapter = adapter

    async def _begin(self) -> None:
        if self._adapter._transaction is None:
            await self._adapter._start_transaction()

    async def _end(self, script: str) -> None:
        await self._raw.execute(script)
        self._adapter._transaction = self._raw._top_xact = None
        if hasattr(self._adapter, "_started"):  # before SQLAlchemy 2.1
            self._adapter._started = False

    async def _fetch(self, statement: str, args: Row) -> Row:
        prepared, _ = await self._adapter._prepare(statement, 0)
        return tuple(await prepared.fetchrow(*args))


class WatchedConnection:
    """Call its methods through run_sync, and detach when the request ends."""

    def __init__(
        self, connection: Any, is_nested: bool,
        note_statement: Callable[[object], None] = lambda _: None, check_commit: Callable[[Any], None] = lambda _: None,
    ) -> None:
        refuse_autocommit(connection)
        self.connection, self.is_nested = connection, is_nested
        self.lock: KeyLock | None = None
        self.has_work = True
        """The application may have written since the last rollback."""
        self.must_close = False
        """Nobody but the guard will return the connection to its pool."""
        self.final_calls: Sequence[Call] = ()
        """These are sent with the next commit, whose result becomes final_commit."""
        self.final_commit = Commit.FAILED
        self._note_statement, self._check_commit, self._plain = note_statement, check_commit, type(connection)
        vars(connection).update(zip(_OVERRIDDEN, (self._execute, self._commit, self._roll_back, self._close), strict=True))

    def detach(self) -> None:
        for name in _OVERRIDDEN:
            vars(self.connection).pop(name, None)
        self._forget_lock()

    def _forget_lock(self) -> None:
        self.lock = None
        if self.must_close:
            self.must_close = False
            self._plain.close(self.connection)

    def connect(self) -> Any:
        """Stands in for Engine.connect, so that the session's next transaction has the lock too."""
        self.must_close = False
        return self.connection

    def _call(self, work: Callable[[Wire], Coroutine[Any, Any, T]]) -> T:
        connection = self.connection
        if connection.invalidated:
            raise ConnectionError("the application's connection was lost")
        adapter = getattr(connection.connection, "dbapi_connection", None) or connection.connection.connection
        if not connection.dialect.is_async:
            return drive(work(open_wire(adapter)))
        return await_only(work(_AdaptedAsyncpgWire(adapter) if connection.dialect.driver == "asyncpg" else open_wire(adapter._connection)))

    def _call_or_abort(self, work: Callable[[Wire], Coroutine[Any, Any, T]]) -> T:
        """After an error, the transaction and its lock have ended."""
        try:
            return self._call(work)
        except BaseException as error:
            if not self.is_nested:
                self._abort(error)
            raise

    def _abort(self, error: BaseException) -> None:
        connection = self.connection
        try:
            if isinstance(error, Exception):
                self._call(lambda wire: wire.rollback())
            else:
                connection.invalidate(error)
        except Exception:
            if not connection.invalidated:  # as SQLAlchemy does after a disconnect
                connection.engine.pool._invalidate(connection.connection, error)
                connection.invalidate(error)
        finally:
            self._forget_lock()

    def take(self, lock: KeyLock, following: Sequence[Call] = ()) -> Row:
        row = self._call_or_abort(lambda wire: lock.take(wire, self.is_nested, following))
        if row[0] == "claimed" and not self.is_nested:
            self.lock = lock
        return row

    def send(self, calls: Sequence[Call]) -> None:
        self._call_or_abort(lambda wire: wire.send(calls))

    def undo(self) -> None:
        """Rolls back the application's work. If that fails, the whole transaction has ended, and lock is None."""
        if self.lock and self.has_work:
            with suppress(Exception):
                self._call_or_abort(self.lock.restart)
            self.has_work = False

    def store(self, call: Call) -> Row | None:
        return self._call_or_abort(lambda wire: commit_result(wire, call, self.is_nested))

    def set_options(self, execution_options: Any) -> None:
        """Applies the options of Session.connection. A driver cannot change the isolation level of an open transaction."""
        options = dict(execution_options)
        level = options.pop("isolation_level", "").replace("_", " ")
        if level and not self._set_isolation("SET TRANSACTION ISOLATION LEVEL " + level):
            raise TypeError(f"transaction= needs a session with transactions, but its isolation level is {level}")
        # SQLAlchemy 1.4 returns a copy of the connection.
        self.connection._execution_options = self.connection.execution_options(**options).get_execution_options()

    def _set_isolation(self, statement: object) -> bool:
        """Applies the isolation level that a statement chooses, and reports whether it chooses one."""
        lock, level = self.lock, find_isolation_level(statement)
        if lock and level:
            self._call(lambda wire: lock.set_isolation(wire, level))
        return bool(level)

    def _execute(self, dialect: Any, constructor: Any, statement: Any, *args: Any, **kwargs: Any) -> Any:
        text = getattr(statement, "string", statement)
        self._note_statement(text)
        if self.lock:
            self._set_isolation(text)
            self.lock.is_alone, self.has_work = False, True
        return self._plain._execute_context(self.connection, dialect, constructor, statement, *args, **kwargs)

    def _commit(self, **kwargs: Any) -> None:
        if calls := self.final_calls:
            self.final_calls = ()
            self.connection.dispatch.commit(self.connection)
            self.final_commit = Commit.CONFIRMED if self._call_or_abort(lambda wire: wire.commit(calls)) else Commit.REPORTED
        else:
            self._check_commit(self.connection)
            try:
                self._plain._commit_impl(self.connection, **kwargs)
            except Exception:
                if self.lock:
                    with suppress(Exception):
                        self._call_or_abort(self.lock.retake)
                raise
        self._forget_lock()  # the key has a row now

    def _roll_back(self) -> None:
        if not self.lock:
            self._plain._rollback_impl(self.connection)
            return
        self.connection.dispatch.rollback(self.connection)
        self.has_work = True
        self.undo()

    def _close(self) -> None:
        if self.lock:
            self.must_close = True
        else:
            self._plain.close(self.connection)


class ManagedHolder(Holder):
    """Has the lock in a session or connection that a context manager opened, such as Session.begin."""

    _watched: WatchedConnection

    def __init__(self, tx: Any, lock: KeyLock, leave: Leave) -> None:
        super().__init__(lock, leave)
        self._tx = getattr(tx, "sync_session", None) or getattr(tx, "sync_connection", None) or tx
        self._is_async = self._tx is not tx

    def is_supported(self) -> bool:
        tx = self._tx
        return can_lock(tx) if isinstance(tx, Session) else isinstance(tx, Connection) and tx.dialect.driver in DRIVERS

    async def _take(self) -> Row:
        return await run_sync(self._is_async, self._take_sync)

    def _take_sync(self) -> Row:
        if isinstance(self._tx, Session):
            connection, nested = self._tx.connection(), is_nested(self._tx)
            protect_outer_transaction(self._tx, connection)
        else:
            connection, nested = self._tx, self._tx.in_nested_transaction()
        self._lock.schema_suffix = describe_translation(self._tx, connection)
        self._transaction = connection.get_transaction() or connection.begin()
        self._watched = WatchedConnection(connection, nested)
        try:
            return self._watched.take(self._lock, [SEAL])
        finally:
            if not self._watched.lock:
                self._watched.detach()

    async def commit(self, store: Call) -> Commit:
        watched = self._watched
        if not self._transaction.is_active:
            return Commit.FAILED
        if watched.is_nested:
            await run_sync(self._is_async, lambda: watched.send([UNSEAL, store]))
            await self._leave(None)
            return Commit.CONFIRMED
        watched.final_calls = [UNSEAL, store]
        await self._leave(None)
        if not watched.lock:
            watched.detach()
        return watched.final_commit

    async def undo(self) -> None:
        await self._leave(RollbackError())
        await run_sync(self._is_async, self._watched.undo)

    async def end(self, store: Call) -> Row | None:
        watched = self._watched
        try:
            await self.undo()
            return await run_sync(self._is_async, lambda: watched.store(store)) if watched.lock or watched.is_nested else None
        finally:
            await run_sync(self._is_async, watched.detach)
