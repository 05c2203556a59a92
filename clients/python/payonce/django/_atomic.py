"""Joins Django's transaction.atomic."""

from collections.abc import Callable
from contextlib import ExitStack, nullcontext
from typing import Any

from django.core.signals import got_request_exception
from django.db import connections, transaction

from .._claims.claim import Claim
from .._claims.key import Commit, Key
from .._claims.lock import lock_inside
from .._claims.row import claim_apart, claim_here
from .._claims.transaction import Ending, Transaction
from .._core.errors import log, require_postgresql
from .._core.private import list_django_blocks, unwrap_rest_request
from .._postgres.deadline import Deadline
from .._postgres.drivers import Link, Psycopg, open_link
from .._postgres.statements import Call, Row, fetch_sync, refuse_transaction_end, takes_snapshot
from .._transactions.commits import CommitWatch
from .._transactions.schema import claim_beside, read_surroundings
from ._waits import watch_own_waits


def has_tenants(connection: object) -> bool:
    return hasattr(connection, "set_tenant")


class SnapshotWatch:
    """A Django execute wrapper that records whether the ATOMIC_REQUESTS transaction has taken its snapshot.

    That is the case if a query ran before the guard, for example to authenticate the user.
    """

    has_snapshot: bool | None = None

    def __call__(self, execute: Callable[..., Any], statement: str, parameters: Any, many: bool, context: dict[str, Any]) -> Any:
        if not self.has_snapshot:
            self.has_snapshot = takes_snapshot(statement) if context["connection"].in_atomic_block else None
        elif not context["connection"].in_atomic_block:
            self.has_snapshot = None
        return execute(statement, parameters, many, context)


class AtomicTransaction(Transaction):
    """An atomic block that lasts from the claim until the middleware has the response. The view's own blocks nest in it.

    With ATOMIC_REQUESTS, the two blocks overlap instead of nesting: Django's enters, this one enters, Django's exits, this one exits.
    That works because Django counts the depth on the connection, not in the blocks. Only the last exit commits, and that is this block's.
    """

    advice = "; a view must not catch a database error outside an atomic block, or call set_rollback, and then succeed"

    closing_state = "committing"

    def __init__(self, using: str, is_nested: bool, request: Any) -> None:
        """is_nested means that the middleware itself runs in a transaction, as under TestCase, so the guard's commit is not final."""
        self._using, self._is_nested, self._connection = using, is_nested, connections[using]
        self._key: Key | None = None
        self._request, self._block = request, ExitStack()
        self._has_left = self._is_used = self._is_key_inside = self._is_committed = self._claims_here = False

    def is_blocking(self) -> bool:
        return True

    def was_used(self) -> bool:
        return self._is_used

    def _find_link(self) -> Link | None:
        state, raw = vars(self._connection), self._connection.connection
        if getattr(state.get("_payonce_link"), "raw", None) is not raw:
            link = state["_payonce_link"] = open_link(raw)
            if isinstance(link, Psycopg):
                link.overrides_threshold = "prepare_threshold" not in self._connection.settings_dict["OPTIONS"]
        return state.get("_payonce_link")

    async def _fetch(self, call: Call) -> Row:
        return fetch_sync(self._connection, *call)

    async def claim(self, key: Key) -> Row:
        connection, self._key = self._connection, key
        require_postgresql(connection.vendor)
        if connection.connection is None or has_tenants(connection):
            connection.cursor().close()  # open a cursor, because django-tenants sets the search path only then
        if self._is_nested and any(list_django_blocks(connection)):
            await read_surroundings(key, self._fetch, "", may_query=True)
            self._is_key_inside = key.may_lock
            return await (lock_inside(key, self._fetch) if key.may_lock else claim_apart(key))
        link = self._find_link()
        if link and link.is_idle():
            self._claims_here = True
            return await claim_here(key, self._commit_call)
        key.close_beside = self._commit_call
        key.may_lock &= not self._is_nested  # a lock would be released before the outer transaction commits
        has_snapshot = next((watch.has_snapshot for watch in connection.execute_wrappers if isinstance(watch, SnapshotWatch)), None)
        return await claim_beside(key, link.fetch if link and has_snapshot else self._fetch, "", has_snapshot)

    def find_commit(self) -> Commit | None:
        return self._commit_call if self._claims_here else None

    async def _commit_call(self, call: Call, deadline: Deadline, role: str | None = None) -> Row:
        link = self._find_link()
        if not (link and link.is_idle()):
            raise ConnectionError("Django's connection is closed, or in a transaction")
        try:
            return await link.commit(call, deadline, role)
        finally:
            if link.is_broken:
                deadline.set_remaining(0)  # do not retry: a new connection would lack the request's settings
                link.close()  # otherwise Django's pool would reuse the broken connection
                self._connection.close()

    async def start(self, claim: Claim) -> None:
        self._block.enter_context(transaction.atomic(self._using, savepoint=self._is_nested))
        # Insert at the front of the list. When an application's execute_wrapper() block ends, Django removes the last entry, so the guard's
        # wrapper must not be last.
        self._connection.execute_wrappers.insert(0, self._note_statement)
        self._block.callback(self._connection.execute_wrappers.remove, self._note_statement)
        self._claim, claim.tx, self._has_left = claim, self._connection, False
        self._watch = CommitWatch(self._find_link())
        if not self._is_nested:  # add no hook inside a test, which may count the on_commit hooks
            transaction.on_commit(lambda: setattr(self, "_is_committed", True), self._using)
        if self._key and len(connections.settings) > 1:
            self._block.callback(watch_own_waits(self._key.database, self._connection))

    def _note_statement(self, execute: Callable[..., Any], statement: str, *args: Any) -> Any:
        self._is_used |= not self._has_left
        self._check_driver()
        refuse_transaction_end(statement)
        result = execute(statement, *args)
        self._watch.has_statement = True
        return result

    def _check_driver(self) -> None:
        self.was_bypassed |= self._watch.was_bypassed()

    def leave(self, error: BaseException | bool) -> None:
        self._has_left = True

    async def commit(self, close: Call | None) -> Ending:
        self._check_driver()
        try:
            return await self._commit(close)
        except Exception:
            if not self._is_committed:
                raise
            log.exception("the view's transaction has committed, but an on_commit hook raised")
            if self._request is not None:
                got_request_exception.send(sender=None, request=unwrap_rest_request(self._request))
            return Ending.REPORTED

    async def _commit(self, close: Call | None) -> Ending:
        link = self._find_link() if close and not self._is_nested else None
        with link.watch_standby() if link else nullcontext(["unknown"]) as warnings, self._block:
            is_failed = transaction.get_rollback(self._using)
            if any(list_django_blocks(self._connection)) and not (is_failed or self._is_key_inside or self._claim._was_held):
                # This transaction belongs to a TestCase and never commits, so a retry would not see a response stored in it. Return
                # Ending.NEEDLESS, which means that there is nothing to commit here. The guard then stores the response through its own
                # pool, where it also committed the claim.
                return Ending.NEEDLESS
            if is_failed:
                return Ending.FAILED
            if link and close:
                await link.commit_with(close, "COMMIT")  # Django then finds nothing left to commit, and runs the on_commit hooks
            elif close:
                await self._fetch(close)
        # A warning may mean that the synchronous standby has not confirmed the commit. In that case, return Ending.REPORTED, so that the
        # guard verifies the commit on another connection. Skip that check inside an outer transaction: the outer transaction still locks
        # the key's row, so the other connection would wait for it.
        return Ending.REPORTED if warnings and not self._is_nested else Ending.CONFIRMED

    async def rollback(self) -> None:
        self._check_driver()
        with self._block:
            transaction.set_rollback(True, self._using)
        if not self._is_nested:
            self._restart_outer_blocks()
        if has_tenants(self._connection):  # set the tenant again: the rollback may have undone django-tenants' SET
            tenants: Any = self._connection
            tenants.set_tenant(tenants.tenant, tenants.include_public_schema)

    def _restart_outer_blocks(self) -> None:
        """Rolls back the atomic blocks around the view, such as ATOMIC_REQUESTS, and opens the same number of new ones.

        Otherwise the transaction would stay marked for rollback, and error handlers could not write.
        """
        depth = 0
        try:
            while self._connection.in_atomic_block:
                transaction.set_rollback(True, self._using)
                depth += 1
                transaction.atomic(self._using).__exit__(None, None, None)
        finally:
            for _ in range(depth):
                transaction.atomic(self._using, savepoint=False).__enter__()
