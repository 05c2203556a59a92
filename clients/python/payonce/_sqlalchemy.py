"""Joins the SQLAlchemy session that the application already has for the request."""

import copy
import re
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from sqlalchemy import event
from sqlalchemy.engine import Connection
from sqlalchemy.exc import InvalidRequestError
from sqlalchemy.orm import Session

from . import _switch
from ._attempt import Commit, Transaction
from ._claim import Claim
from ._database import Database
from ._errors import log, report_full_pool, require_postgresql
from ._holder import SEAL
from ._internals import has_internals
from ._lock import KeyLock
from ._schema import choose_schema, describe_translation, read_schema, read_search_path
from ._transaction import Call, Row, T, fetch_sync, refuse_transaction_end, unwrap_session
from ._watched import (
    AutocommitError,
    WatchedConnection,
    can_lock,
    find_connection,
    is_nested,
    protect_outer_transaction,
    refuse_autocommit,
    run_sync,
)

_WRITE = re.compile(r"\s*(INSERT|UPDATE|DELETE|MERGE)\b", re.IGNORECASE)


class SessionTransaction(Transaction):
    """A commit by the handler is real: it is fenced, and marks the key as having effects. The guard commits the rest."""

    _claim: Claim

    def __init__(self, session: Any, is_dependency: bool) -> None:
        self._given, self._is_dependency = unwrap_session(session), is_dependency
        self._session = getattr(self._given, "sync_session", self._given)
        self._listeners, self._postponements = ExitStack(), ExitStack()
        self._watched: dict[Any, WatchedConnection] = {}
        self._entered: WatchedConnection | None = None  # the connection that took the key's lock
        self._pending_before: set[int] = set()
        self._final: Any = None  # the transaction that was open when the handler returned
        self._is_connected = self._may_commit = self._must_close = self._has_left = False
        self._is_used = self._is_nested = self._is_undone = self._has_late_write = False

    async def _run(self, work: Callable[[], T]) -> T:
        return await run_sync(self._given is not self._session, work)

    def was_used(self) -> bool:
        return self._is_used

    def _require_session(self) -> None:
        if not isinstance(self._session, Session):
            raise TypeError(f"transaction= must provide a SQLAlchemy session, not {type(self._session).__name__}; {_switch.HINT}")

    async def read_schema(self, database: Database) -> str:
        self._require_session()
        found, translation = await self._run(self._find_schema)
        self.note_translation(translation)
        return await choose_schema(database, found) + translation

    def _find_schema(self) -> tuple[str | list[str], str]:
        session = self._session
        require_postgresql(session.get_bind().dialect.name)
        if not session.in_transaction():
            return self._try_transaction()
        with report_full_pool():
            connection = session.connection()
        return read_search_path(connection), describe_translation(session, connection)

    def _try_transaction(self) -> tuple[str, str]:
        """Returns the schema and the translation of a transaction like the handler's, which the application's listeners have seen begin.

        A copy of the session has it. The handler may want to begin its own, and a rollback would expire the session's objects.
        """
        session, bind = self._session, self._session.get_bind()
        trial = copy.copy(session)
        vars(trial).update(dispatch=session.dispatch, info=dict(session.info), autobegin=True)
        vars(trial).update(_transaction=None, _nested_transaction=None, _trans_context_manager=None)
        with ExitStack() as stack:
            if isinstance(bind, Connection) and bind.in_transaction():  # it is a test's
                savepoint = bind.begin_nested()
                stack.callback(lambda: savepoint.rollback() if savepoint.is_active else None)
            stack.callback(lambda: (root := trial.get_transaction()) and root.close())
            with report_full_pool():
                connection = trial.connection()
            return read_schema(connection), describe_translation(session, connection)

    def _has_begin_listeners(self) -> bool:
        """Applications set a tenant's search path in these events, which come only after the guard has taken its lock."""
        session = self._session
        has_own = any(getattr(listener, "__module__", "") != __name__ for listener in session.dispatch.after_begin)
        return has_own or bool(session.bind.dispatch.begin)

    def _join(self, claim: Claim) -> None:
        self._require_session()
        self._claim, claim.tx = claim, self._given
        self._pending_before, self._is_nested = self._list_pending(), has_internals() and is_nested(self._session)

    async def start(self, claim: Claim) -> None:
        self._join(claim)
        if self._session.in_transaction():
            await self._run(lambda: self._note_connection(None, self._session.connection()))
        self._session._payonce = self

    async def enter(self, claim: Claim, lock: KeyLock) -> Row | None:
        self._join(claim)
        if not can_lock(self._session) or ((self._session.in_nested_transaction() or self._pending_before) and not self._is_nested):
            return None
        return await self._run(lambda: self._enter(lock))

    def _enter(self, lock: KeyLock) -> Row | None:
        session = self._session
        try:
            connection = find_connection(session)
            if not connection and self._has_begin_listeners():
                lock.schema, lock.schema_suffix = self._try_transaction()
            self._entered = self._watch(connection) if connection else self._connect()
            lock.schema_suffix = lock.schema_suffix or describe_translation(session, self._entered.connection)
            self.note_translation(lock.schema_suffix)
            if connection:
                self._note_connection(None, connection)
            row = self._entered.take(lock)
        except AutocommitError:  # the handler may still choose a level when it connects
            return None
        except BaseException:
            self._refuse()
            raise
        if row[0] == "written":
            self._detach()
            self._entered = None
            return None
        if row[0] != "claimed":
            self._refuse()
            return row
        session._payonce = self
        if root := session.get_transaction():
            self._redirect(root)
        return row

    def _refuse(self) -> None:
        self._detach()
        if self._session.in_transaction() and not self._is_nested:
            self._session.expunge_all()  # so that the rollback leaves the login's objects readable
            self._session.rollback()

    def _connect(self) -> WatchedConnection:
        """Takes a connection without beginning the session's transaction, which the handler may want to begin itself."""
        bind = self._session.bind
        if isinstance(bind, Connection):
            return self._watch(bind)
        with report_full_pool():
            connection = bind.connect()
        try:
            watched = self._watch(connection)
        except AutocommitError:
            connection.close()
            raise
        watched.must_close, watched.has_work = True, False
        return watched

    def _redirect(self, transaction: Any) -> None:
        """Makes a transaction of the session use the connection that has the lock."""
        entered, own_bind = self._entered, self._session.bind
        if transaction.parent or not entered or not entered.lock or own_bind in transaction._connections:
            return

        def connect(bind: Any, execution_options: Any) -> Any:
            del transaction._connection_for_bind
            if entered.lock:
                if execution_options and bind is own_bind:
                    entered.set_options(execution_options)
                    execution_options = None
                transaction._connection_for_bind(own_bind if own_bind is entered.connection else entered, None)
            return transaction._connection_for_bind(bind, execution_options)

        transaction._connection_for_bind = connect

    def _list_pending(self) -> set[int]:
        session = self._session
        return {id(item) for group in (session.new, session.dirty, session.deleted) for item in group}

    def _watch(self, connection: Any) -> WatchedConnection:
        if connection not in self._watched:
            self._watched[connection] = WatchedConnection(connection, self._is_nested, self._note_statement, self._seal_unrecorded_commit)
        return self._watched[connection]

    def _listen(self, connection: Any) -> None:
        """Without a lock to keep, SQLAlchemy's public events are enough."""
        refuse_autocommit(connection)
        for name, listener in (("before_cursor_execute", self._note_cursor_statement), ("commit", self._seal_unrecorded_commit)):
            if not event.contains(connection, name, listener):  # a savepoint begins on a known connection
                event.listen(connection, name, listener)
                self._listeners.callback(event.remove, connection, name, listener)

    def _note_cursor_statement(self, connection: Any, cursor: Any, statement: str, *_: Any) -> None:
        self._note_statement(statement)

    def _seal_unrecorded_commit(self, connection: Any) -> None:
        """Makes PostgreSQL refuse a commit that bypasses the session. An exception here would skip the rollback."""
        if not self._may_commit and connection.dialect.name == "postgresql":
            connection.exec_driver_sql(SEAL[0])

    def _note_connection(self, transaction: Any, connection: Any) -> None:
        if self._is_nested:
            protect_outer_transaction(self._session, connection)
        if self._entered:
            self._watch(connection).has_work = True
        else:
            try:
                self._listen(connection)
            except InvalidRequestError:  # SQLAlchemy 1.4 has no events for a connection of engine.execution_options(...)
                self._watch(connection)
        if self._may_commit and not self._is_connected:  # a later before_commit listener has begun to work
            self._record_claim(connection)
        self._is_connected = True

    def _note_statement(self, statement: object) -> None:
        self._is_used |= not self._has_left
        self._has_late_write |= self._is_undone and bool(_WRITE.match(str(statement)))
        refuse_transaction_end(statement)

    def _record_commit(self) -> None:
        if self._session.in_nested_transaction() or self._may_commit:
            return
        self._session.flush()  # first, so that the key's row stays locked only for the commit
        if self._is_connected:
            self._record_claim(self._session)
        self._may_commit = True

    def _record_claim(self, tx: Any) -> None:
        if not self._is_undone and self._claim._record_commit:
            self._claim._require(fetch_sync(tx, *self._claim._record_commit)[0])
        elif self._entered and self._entered.lock:  # an error handler's commit ends the lock, but is no effect of the request
            fetch_sync(tx, *self._entered.lock.build_record(False))

    def _forget_commit(self, transaction: Any) -> None:
        if not transaction.parent:
            self._is_connected = self._may_commit = self._has_late_write = False

    def leave(self, raised: bool) -> None:
        # The dependency is about to close the session. Unlike a rollback, that leaves its objects readable for error handlers.
        self._must_close |= raised and self._is_dependency
        if self._has_left:
            return
        self._has_left = True
        self._is_used |= bool(self._list_pending() - self._pending_before)
        self._final = self._session.get_transaction()
        # FastAPI 0.106 to 0.117, and a dependency with scope="function", commit and close before the response exists.
        if self._final:
            self._postpone(self._final, "commit", lambda *_, **__: None)
            if not raised:
                self._postpone(self._session, "close", lambda: setattr(self, "_must_close", True))

    def _postpone(self, target: Any, name: str, substitute: Callable[..., None]) -> None:
        setattr(target, name, substitute)
        self._postponements.callback(delattr, target, name)

    async def commit(self, close: Call | None) -> Commit:
        self._postponements.close()
        if not (self._final or self._is_nested or self._session.in_transaction() or self._list_pending()):
            if not self._entered:
                self._detach()
            return Commit.NEEDLESS
        return await self._run(lambda: self._commit_and_detach(close))

    def _commit_and_detach(self, close: Call | None) -> Commit:
        keeps_lock = False  # for end, which follows a failure
        try:
            commit = self._commit(close)
            keeps_lock = commit is Commit.FAILED
            return commit
        except Exception:
            keeps_lock = True
            raise
        finally:
            if not (keeps_lock and self._entered):
                self._detach()
                self._reset_session()

    def _commit(self, close: Call | None) -> Commit:
        session = self._session
        if self._final and self._final is not session.get_transaction():
            return Commit.FAILED  # a dependency has rolled the handler's work back
        if close and self._entered and not self._is_nested:
            watched = self._watch(find_connection(session) or session.connection())
            watched.final_calls, self._may_commit = [close], True
            session.commit()
            return watched.final_commit
        session.flush()
        if close and fetch_sync(session, *close)[0] != "completed":
            return Commit.FAILED
        self._may_commit = True
        session.commit()
        # Confirming would wait for the key's row, which the outer transaction keeps locked.
        return Commit.CONFIRMED if self._is_nested else Commit.REPORTED

    async def rollback(self) -> None:
        self._postponements.close()
        self._detach()
        await self._run(self._reset_session)

    async def undo(self) -> None:
        if not self._is_undone:
            await self._run(self._undo)

    def _undo(self) -> None:
        self._postponements.close()
        if not self._is_undone:
            self._reset_session()
            self._is_undone = True
        if self._entered:
            self._entered.undo()

    async def end(self, store: Call) -> Row | None:
        return await self._run(lambda: self._end(store))

    def _end(self, store: Call) -> Row | None:
        vars(self._session).pop("_payonce", None)
        try:
            self._undo()
            if self._entered and self._entered.lock and self._has_late_write:
                log.error("an error handler's writes were rolled back: commit them before it returns, or set durable_claim=True")
            if self._entered and (self._entered.lock or self._is_nested):
                return self._entered.store(store)
            return None if find_connection(self._session) else self._connect().store(store)
        finally:
            self._detach()

    def _detach(self) -> None:
        vars(self._session).pop("_payonce", None)
        self._listeners.close()
        while self._watched:
            self._watched.popitem()[1].detach()

    def _reset_session(self) -> None:
        if self._must_close:
            self._session.close()
        while self._session.in_transaction():  # SQLAlchemy 1.4 rolls back one savepoint at a time
            self._session.rollback()


def _forward_event(name: str, method: Callable[..., None]) -> None:
    """Listens once for all sessions. Adding and removing listeners for each request costs more than the guard's SQL."""

    def forward(session: Session, *args: Any) -> None:
        if transaction := vars(session).get("_payonce"):
            method(transaction, *args)

    event.listen(Session, name, forward)


_forward_event("after_transaction_create", SessionTransaction._redirect)
_forward_event("after_begin", SessionTransaction._note_connection)
_forward_event("before_commit", SessionTransaction._record_commit)
_forward_event("after_transaction_end", SessionTransaction._forget_commit)
