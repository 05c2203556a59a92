"""Joins the SQLAlchemy session that the application already has for the request."""

from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from sqlalchemy import event
from sqlalchemy.orm import Session

from ._attempt import Commit, Transaction
from ._claim import Claim
from ._contract import CONTRACT
from ._transaction import Call, T, fetch_sync, refuse_transaction_end, run_in_thread, unwrap_session


class SessionTransaction(Transaction):
    """A commit by the handler is real: it is fenced, and marks the key as having effects. The guard commits the rest."""

    _claim: Claim
    _session: Session

    def __init__(self, session: Any, is_dependency: bool) -> None:
        self._given, self._is_dependency = unwrap_session(session), is_dependency
        self._listeners, self._postponements = ExitStack(), ExitStack()
        self._pending_before: set[int] = set()
        self._final: Any = None  # the transaction that was open when the handler returned
        self._is_connected = self._may_commit = self._must_close = self._has_left = False

    async def _run(self, work: Callable[[], T]) -> T:
        if self._given is self._session:
            return await run_in_thread(work)
        result: T = await self._given.run_sync(lambda _: work())
        return result

    async def start(self, claim: Claim) -> None:
        session = getattr(self._given, "sync_session", self._given)
        if not isinstance(session, Session):
            raise TypeError(f"transaction= must provide a SQLAlchemy session, not {type(session).__name__}")
        self._claim, self._session, claim.tx = claim, session, self._given
        self._pending_before = self._list_pending()
        if session.in_transaction():
            self._watch_connection(await self._run(session.connection))
        self._listen(session, "after_begin", lambda _, __, connection: self._watch_connection(connection))
        self._listen(session, "before_commit", self._record_commit)
        self._listen(session, "after_transaction_end", self._forget_commit)

    def _listen(self, target: Any, name: str, listener: Callable[..., None]) -> None:
        if not event.contains(target, name, listener):  # a savepoint begins on a known connection
            event.listen(target, name, listener)
            self._listeners.callback(event.remove, target, name, listener)

    def _list_pending(self) -> set[int]:
        return {id(instance) for group in (self._session.new, self._session.dirty, self._session.deleted) for instance in group}

    def _watch_connection(self, connection: Any) -> None:
        if getattr(connection.connection, "autocommit", False):
            raise TypeError("transaction= needs a session with transactions, but its isolation level is AUTOCOMMIT")
        self._is_connected = True
        self._listen(connection, "before_cursor_execute", self._note_statement)
        self._listen(connection, "commit", self._seal_unrecorded_commit)

    def _note_statement(self, connection: Any, cursor: Any, statement: str, *_: Any) -> None:
        self.used |= not self._has_left
        refuse_transaction_end(statement)

    def _record_commit(self, session: Session) -> None:
        if session.in_nested_transaction() or self._may_commit:
            return
        session.flush()  # first, so that the key's row stays locked only for the commit
        if self._is_connected and self._claim._record_commit:
            self._claim._require(fetch_sync(session, *self._claim._record_commit)[0])
        self._may_commit = True

    def _forget_commit(self, session: Session, transaction: Any) -> None:
        if not transaction.parent:
            self._is_connected = self._may_commit = False

    def _seal_unrecorded_commit(self, connection: Any) -> None:
        """Makes PostgreSQL refuse a commit that bypasses the session. An exception here would skip the rollback."""
        if not self._may_commit:
            connection.exec_driver_sql(CONTRACT["statements"]["seal"])

    def leave(self, raised: bool) -> None:
        # The dependency is about to close the session. Unlike a rollback, that leaves its objects readable for error handlers.
        self._must_close |= raised and self._is_dependency
        if self._has_left:
            return
        self._has_left = True
        self.used |= bool(self._list_pending() - self._pending_before)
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
        if not self._final and not self._session.in_transaction() and not self._list_pending():
            self._listeners.close()
            return Commit.NEEDLESS
        return await self._run(lambda: self._commit(close))

    def _commit(self, close: Call | None) -> Commit:
        session = self._session
        try:
            if self._final and self._final is not session.get_transaction():
                return Commit.FAILED  # a dependency has rolled the handler's work back
            session.flush()
            if close and fetch_sync(session, *close)[0] != "completed":
                return Commit.FAILED
            self._may_commit = True
            session.commit()
            return Commit.REPORTED
        finally:
            self._end()

    async def rollback(self) -> None:
        self._postponements.close()
        await self._run(self._end)

    def _end(self) -> None:
        self._listeners.close()
        if self._must_close:
            self._session.close()
        while self._session.in_transaction():  # SQLAlchemy 1.4 rolls back one savepoint at a time
            self._session.rollback()
