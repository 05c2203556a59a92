"""Joins the SQLAlchemy session that the application already has for the request."""

from collections.abc import Callable, Sequence
from contextlib import nullcontext
from functools import partial
from typing import Any

from sqlalchemy import event, exc
from sqlalchemy.engine import Connection
from sqlalchemy.orm import Session, SessionTransactionOrigin

from .._claims.attempt import enclosing
from .._claims.claim import Claim
from .._claims.key import Key
from .._claims.lock import lock_inside
from .._claims.row import claim_apart, claim_here
from .._claims.transaction import Ending, Transaction
from .._core import switch
from .._core.errors import log, require_postgresql
from .._core.private import get_session_connections, wrap_checkout
from .._core.threads import Work
from .._core.wait import count_pool_share
from .._postgres.drivers import Link, Psycopg
from .._postgres.engine import commit_on, find_link, run_sync, wait
from .._postgres.statements import SEAL, Call, Row, fetch_sync, refuse_transaction_end, unwrap_session
from .binds import borrow_connection, find_connection, has_plain_bind, is_nested, protect_outer_transaction, use_engine
from .checkout import Checkout
from .commits import CommitWatch
from .events import Watcher, has_snapshot, watch
from .schema import claim_beside, describe_translation, read_surroundings


class SessionTransaction(Transaction, Watcher):
    """The transaction of the application's session, which the handler may commit itself.

    Before the handler commits, the guard checks that this request still holds the key, and records that it has had effects.
    After the handler has returned, the guard commits whatever is still uncommitted.
    """

    _claim: Claim

    # What the handler has done with the session.
    _is_in_test = False  # the session runs inside a test's transaction, which it cannot commit
    _has_begun = False  # the session has begun a transaction, before the handler or in it
    _is_used = False  # the handler has sent a statement, changed an object, or failed to get a connection
    _has_left = False  # the handler has returned or raised
    _final: Any = None  # the transaction that was open at that moment
    _must_close = False  # the guard must close the session, in place of its dependency or after an error

    # The session's current transaction. _forget_commit resets the first three when it ends.
    _is_connected = False  # it has a connection
    _may_commit = False  # the guard has allowed its commit
    _is_committed = False  # SQLAlchemy has reported its commit
    _has_late_statement = False  # a statement has run since the guard began its own commit

    _was_undone = False  # the handler's work may be lost, so the guard must not commit (see _note_undoing)

    def __init__(self, session: Any, is_dependency: bool) -> None:
        self._given, self._is_dependency = unwrap_session(session), is_dependency
        self._session = getattr(self._given, "sync_session", self._given)  # an AsyncSession's events come from this one
        self._is_async = self._given is not self._session
        self._checkout = Checkout(self._session, self._is_async)
        self._pending_before: set[int] = set()  # the IDs of the objects that had changes before the handler
        self._open: dict[Any, CommitWatch] = {}  # watches each connection's current transaction
        self._watched: list[Any] = []  # the connections whose events come here
        self._unconnected: list[Any] = []  # the transactions whose checkout would be the handler's first
        self._postponed: dict[str, Any] = {}  # each method that leave has replaced, and its object

    async def _run[T](self, work: Callable[[], T]) -> T:
        return await run_sync(self._is_async, work)

    def is_blocking(self) -> bool:
        return not self._is_async

    def reserve_for_job(self, is_async: bool) -> None:
        self._require_session()
        self._require_kind(is_async)
        session = self._session
        is_explicit = (begun := session.get_transaction()) and begun.origin is SessionTransactionOrigin.BEGIN
        if (is_explicit or session.in_nested_transaction()) and not is_nested(session):
            raise TypeError("a job commits its session, so it cannot run inside that session's begin block")
        if "_payonce" in vars(session) or vars(session).setdefault("_payonce_job", self) is not self:
            raise TypeError("this session is the transaction of another guarded route or job, whose work this job would commit")

    def end_job(self) -> None:
        del self._session._payonce_job

    def count_places(self) -> int | None:
        bind = self._session.get_bind()
        return count_pool_share(bind.engine) if isinstance(bind, Connection) or get_session_connections(self._session) else None

    def was_used(self) -> bool:
        return self._is_used and not self._checkout.is_unfinished

    def _require_session(self) -> None:
        if not isinstance(self._session, Session):
            raise TypeError(f"transaction= must provide a SQLAlchemy session, not {type(self._session).__name__}; {switch.HINT}")

    async def claim(self, key: Key) -> Row:
        self._require_session()
        if not key.may_lock:
            self.advice = "; with recovers or durable_claim above READ COMMITTED, the session must not have read anything before the guard"
        return await self._run(lambda: self._claim_key(key))

    def _claim_key(self, key: Key) -> Row:
        session, bind = self._session, self._session.get_bind()
        require_postgresql(bind.dialect.name)
        is_plain, is_in_test, held = has_plain_bind(session), is_nested(session), find_connection(session, bind)
        if is_plain:
            use_engine(key, bind.engine)
        remaining = key.deadline.get_remaining()
        connection, give_back = held, None
        if not held:
            connection, give_back = borrow_connection(session, bind, self._has_begin_listeners(bind))
        key.deadline.set_remaining(remaining)
        try:
            suffix = self.note_translation(describe_translation(session, connection))
            link = find_link(connection) if is_plain and not is_in_test else None
            if link and (not held or link.is_idle()):
                with key.deadline.forbid_repeat() if held else nullcontext():
                    return self._wait(claim_here(key, partial(commit_on, connection, link), suffix))
            is_snapshot_taken = has_snapshot(connection) if held else True
            fetch = link.fetch if link and is_snapshot_taken else self._build_fetch(connection)
            if held and not is_in_test:
                return self._wait(claim_beside(key, fetch, suffix, is_snapshot_taken))
            self._wait(read_surroundings(key, fetch, suffix, is_in_test or bool(is_snapshot_taken)))
        finally:
            if give_back:
                give_back()
        is_inside = is_in_test and key.may_lock
        return self._wait(lock_inside(key, self._build_fetch(bind)) if is_inside else claim_apart(key))

    def _wait[T](self, work: Work[T]) -> T:
        return wait(self._is_async, work)

    def _build_fetch(self, connection: Any) -> Callable[[Call], Any]:
        return lambda call: self._run(lambda: fetch_sync(connection, *call))

    def _has_begin_listeners(self, bind: Any) -> bool:
        return len(self._session.dispatch.after_begin) > 1 or bool(bind.dispatch.begin)  # the guard adds one after_begin listener itself

    async def start(self, claim: Claim) -> None:
        self._require_session()
        session = self._session
        self._claim, claim.tx = claim, self._given
        self._is_in_test, self._has_begun = is_nested(session), session.in_transaction()
        self._pending_before = self._list_pending() if self._has_begun else set()
        self.closing_state = "open" if self._is_in_test else "committing"
        if self._has_begun and (connection := find_connection(session, session.get_bind())):
            if self._is_in_test:
                await self._run(lambda: self._note_connection(None, connection))
            else:
                self._note_connection(None, connection)
            self._open[connection].has_statement = has_snapshot(connection) is not None
        if self._has_begun:
            self._note_transaction(session.get_transaction())
        session._payonce = self

    async def resume(self, claim: Claim, is_open: bool) -> None:
        """Prepares to run the handler again, when an application's decorator retries it after an exception such as a deadlock.

        This does not roll back. The decorator must do that, as it would without the guard.
        """
        self._stop_postponing()
        self._has_left = self._must_close = self._was_undone = self._checkout.is_cancelled = False

    def _list_pending(self) -> set[int]:
        session = self._session
        return {id(item) for group in (session.new, session.dirty, session.deleted) for item in group}

    def _note_transaction(self, transaction: Any) -> None:
        self._has_begun = True
        if self._claim._hold and not (transaction.parent or self._watched):
            wrap_checkout(transaction, self._checkout.run)
            self._unconnected.append(transaction)

    def _note_connection(self, transaction: Any, connection: Any) -> None:
        pooled = connection.connection
        if getattr(pooled, "autocommit", False) is True:  # compare with True, because SQLite's default is -1
            raise TypeError("transaction= needs a session with transactions, but its isolation level is AUTOCOMMIT")
        if self._is_in_test:
            protect_outer_transaction(self._session, connection)
        if connection not in self._open:  # this event also fires for a savepoint
            self._open[connection] = CommitWatch(find_link(connection), pooled)
        watch(connection, self)
        self._watched.append(connection)
        if self._may_commit and not self._is_connected:  # a before_commit listener that runs after the guard's has used the session
            self._record_claim(connection)
        self._is_connected = True

    def note_statement(self, connection: Any, statement: object) -> None:
        self._is_used |= not self._has_left
        self._has_late_statement = True
        self._check_driver(connection)
        refuse_transaction_end(statement)

    def note_result(self, connection: Any) -> None:
        if commits := self._open.get(connection):
            commits.has_statement = True

    def note_end(self, connection: Any, is_commit: bool) -> None:
        self._check_driver(connection)
        # In session.commit(), the guard checks that it still holds the key. A commit directly on the connection would skip that check. So
        # send the statement SEAL, which makes PostgreSQL refuse the COMMIT. SEAL is used instead of an exception, because an exception
        # would stop the commit without rolling back.
        if is_commit and not self._may_commit and connection.dialect.name == "postgresql":
            connection.exec_driver_sql(SEAL)
        self._open.pop(connection, None)

    def _note_undoing(self, *_: object) -> None:
        """Notices that code beside the running handler, such as a timeout, ends its transaction or detaches objects."""
        outer = enclosing.get()  # only the handler's own context has an open attempt
        if self._claim._hold and not (self._has_left or (outer and outer.is_open)):
            self._was_undone = True
            self.advice = "; its session was closed or rolled back outside the handler's context, as by a timeout"

    def _check_driver(self, connection: Any) -> None:
        if commits := self._open.get(connection):
            self.was_bypassed |= commits.was_bypassed()

    def _record_commit(self) -> None:
        if self._session.in_nested_transaction() or self._may_commit:
            return
        self._session.flush()  # flush first, so that the key's row is locked only during the commit
        if self._is_connected:
            self._record_claim(self._session)
        self._may_commit = True

    def _record_claim(self, tx: Any) -> None:
        if self._claim._record_commit:
            self._claim._require(fetch_sync(tx, *self._claim._record_commit)[0])

    def _forget_commit(self, transaction: Any) -> None:
        if not transaction.parent:
            if not self._is_committed:
                self._note_undoing()
            self._is_connected = self._may_commit = self._is_committed = False

    def watch(self, is_task_cancelled: Callable[[], bool]) -> None:
        self._checkout.is_task_cancelled = is_task_cancelled

    def leave(self, error: BaseException | bool) -> None:
        # After an error, close a session that comes from a FastAPI dependency, as the dependency itself would. Unlike a rollback,
        # closing leaves the session's objects readable for error handlers.
        self._must_close |= bool(error) and self._is_dependency
        self._checkout.is_cancelled |= bool(error)
        if self._has_left:
            return
        self._has_left = True
        if not self._is_used:
            self._is_used = bool(self._list_pending() - self._pending_before) or (self._has_begun and _is_failed_checkout(error))
        self._final = self._session.get_transaction()
        # A FastAPI dependency that provides the session may exit before the response exists. That happens in FastAPI 0.106 to 0.117, or
        # with scope="function". Postpone its calls to commit() and close(), so that the response can be stored in this transaction.
        if self._final:
            self._postpone(self._final, "commit", lambda *_, **__: None)
            if not error:
                self._postpone(self._session, "close", lambda: setattr(self, "_must_close", True))

    def _postpone(self, target: Any, name: str, substitute: Callable[..., None]) -> None:
        setattr(target, name, substitute)
        self._postponed[name] = target

    def _stop_postponing(self, names: Sequence[str] = ("commit", "close")) -> None:
        for name in names:
            if (target := self._postponed.pop(name, None)) is not None:
                delattr(target, name)

    async def commit(self, close: Call | None) -> Ending:
        # close stays postponed. If a timeout closed the session now, the response would commit without the rows.
        self._stop_postponing(["commit"])
        had_work = self._final or self._was_undone
        if not (had_work or self._is_in_test or self._session.in_transaction() or self._list_pending()):
            self._detach()
            return Ending.NEEDLESS
        return await self._run(lambda: self._commit(close))

    def _commit(self, close: Call | None) -> Ending:
        session = self._session
        try:
            if self._was_undone:
                self.was_bypassed = True  # a handler that was this slow has often called a provider
                return Ending.FAILED
            if self._final and self._final is not session.get_transaction():
                return Ending.FAILED  # a dependency has rolled the handler's work back
            session.flush()
            link = self._find_final_link() if close else None
            is_direct = bool(link and not link.is_idle())
            is_together = is_direct and isinstance(link, Psycopg) and self._has_plain_commit()
            if close and not is_together:
                row = self._wait(link.fetch(close)) if link and is_direct else fetch_sync(session, *close)
                if row[0] != "completed":
                    return Ending.FAILED
            self._may_commit, self._has_late_statement, self._is_committed = True, False, False
            if not link:
                session.commit()
                # Normally return Ending.REPORTED, so that the guard verifies the commit on another connection. But an application's test
                # may have nested the session in its own transaction, which still locks the key's row. The other connection would wait for
                # that lock, so in that case return Ending.CONFIRMED, which skips the check.
                return Ending.CONFIRMED if self._is_in_test else Ending.REPORTED
            with link.watch_standby() as warnings:
                if close and is_together:
                    self._open.clear()
                    self._wait(link.commit_with(close, "COMMIT"))  # the session then finds nothing left to commit, and runs its hooks
                session.commit()
            # REPORTED makes the guard verify the commit. That is needed in two cases:
            # - PostgreSQL warned that its wait for the synchronous standby was cancelled.
            # - An application's commit listener ran a statement. If that statement failed, COMMIT silently rolled back.
            return Ending.REPORTED if warnings or self._has_late_statement else Ending.CONFIRMED
        except Exception:
            if not (self._is_committed and self._may_commit):
                raise
            log.exception("the handler's transaction has committed, but an after_commit listener raised")
            self._must_close = True  # after commit() has raised, the session can only be closed
            return Ending.REPORTED
        finally:
            self._end()

    def _has_plain_commit(self) -> bool:
        """Reports whether the session's commit would only send COMMIT on one connection, with no other statement before it."""
        session, connections = self._session, list(self._open)
        if len(connections) != 1 or session.in_nested_transaction() or self._list_pending():
            return False
        listeners = len(session.dispatch.before_commit) + len(connections[0].dispatch.commit)  # two are the guard's
        return listeners == 2 and getattr(session.commit, "__func__", None) is Session.commit

    def _note_commit(self) -> None:
        self._is_committed |= not self._session.in_nested_transaction()

    def _find_final_link(self) -> Link | None:
        if self._is_in_test or not has_plain_bind(self._session):
            return None
        connection = find_connection(self._session, self._session.bind) or self._session.connection()
        self._check_driver(connection)
        return find_link(connection)

    async def rollback(self) -> None:
        self._stop_postponing()
        await self._run(self._end)

    def _end(self) -> None:
        self._stop_postponing()
        for connection in self._open:
            self._check_driver(connection)
        self._detach()
        if self._must_close:
            self._session.close()
        if self._session.in_transaction():
            self._session.rollback()

    def _detach(self) -> None:
        vars(self._session).pop("_payonce", None)
        while self._unconnected:
            wrap_checkout(self._unconnected.pop(), None)
        while self._watched:
            watch(self._watched.pop(), None)


def _is_failed_checkout(error: object) -> bool:
    """Reports whether the error came from getting a connection.

    If so, the handler did try to use its session, although no statement ran.
    """
    while isinstance(error, BaseException):
        if isinstance(error, exc.TimeoutError) or (isinstance(error, exc.DBAPIError) and error.statement is None):
            return True
        error = error.__context__
    return False


def _forward_event(name: str, method: Callable[..., None]) -> None:
    """Registers one listener for all sessions, which passes the event to the session's SessionTransaction, if it has one."""

    def forward(session: Session, *args: Any) -> None:
        if transaction := vars(session).get("_payonce"):
            method(transaction, *args)

    event.listen(Session, name, forward)


_forward_event("after_transaction_create", SessionTransaction._note_transaction)
_forward_event("after_begin", SessionTransaction._note_connection)
_forward_event("before_commit", SessionTransaction._record_commit)
_forward_event("after_commit", SessionTransaction._note_commit)
_forward_event("persistent_to_detached", SessionTransaction._note_undoing)
_forward_event("after_transaction_end", SessionTransaction._forget_commit)
